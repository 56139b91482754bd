//! The schedule: the faults and planned changes of a model, merged from its `Plan` and its `Objects`.
//!
//! A step is either a [`StepSpec::fault`], with a target and an effect, or a [`StepSpec::planned_change`]. No other module
//! needs to know where or how a step is stored.

use super::{Spec, compile_steps};
use crate::fault::Effect::{self, *};
use crate::fault::{Fault, Layer, Target};
use crate::objects::{
    self, EtcdFailure, FaultKind, NodeGroupDeletion, Objects, PodKill, ScheduledStep, SubnetDisruption,
};
use crate::plan::{Change, ChaosFault, Plan, ZoneId};
use sim_kernel::{SimDuration, SimTime};

/// A fault or a planned change.
#[derive(Clone, Copy, Debug)]
pub struct StepSpec<'m> {
    spec: Spec<'m>,
    index: usize,
    start_time: SimTime,
    stored_step: StoredStep<'m>,
}

/// A reference to a fault or planned change in the model: either a `Change` in the `Plan`, or a `Fault` in the
/// `Objects`.
#[derive(Clone, Copy, Debug)]
pub(crate) enum StoredStep<'m> {
    Change(&'m Change),
    Fault(&'m objects::Fault),
}

impl<'m> Spec<'m> {
    /// Returns all faults and planned changes: first the plan's steps, then [`Objects::faults`]. The result is not
    /// sorted by time. A step's position in this sequence seeds its random numbers, so sorting would change the
    /// simulation's results.
    pub fn steps(self) -> impl Iterator<Item = StepSpec<'m>> + Clone {
        let changes = self.plan.steps.iter().map(|step| (step.at, StoredStep::Change(&step.change)));
        let faults = self.objects.faults.iter().map(|fault| (fault.at, StoredStep::Fault(fault)));
        changes.chain(faults).enumerate().map(move |(index, (at, stored))| StepSpec {
            spec: self,
            index,
            start_time: at,
            stored_step: stored,
        })
    }

    /// Returns the target and effect of each step that has them.
    pub fn faults(self) -> impl Iterator<Item = Fault> + Clone {
        self.steps().filter_map(StepSpec::fault)
    }

    /// Returns the steps that have no target and effect.
    pub fn planned_changes(self) -> impl Iterator<Item = &'m Change> + Clone {
        self.steps().filter_map(StepSpec::planned_change)
    }

    /// Returns the first fault or change that the scenario declares with `zone = "every"`. Such a scenario is simulated
    /// once for each zone, with the step applied to that zone.
    pub fn step_repeated_per_zone(self) -> Option<StepSpec<'m>> {
        self.steps().nth(*self.objects.every_zone.first()?)
    }

    /// Returns the termination grace period of the `pod.kill` fault that affects `workload` at time `at`. Returns
    /// `None` if no such fault overrides the pods' own grace period.
    pub(crate) fn pod_kill_grace_period(self, at: SimTime, workload: usize) -> Option<SimDuration> {
        let mut kills = self.objects.pod_kills.iter().filter(|kill| kill.at == at);
        kills.find(|kill| kill.workload == self.plan.workload_full_name(workload)).map(PodKill::effective_grace_period)
    }

    /// Returns the workload that the `node.stop` fault at `step_index` names, if any. The fault stops that workload's
    /// node.
    pub(crate) fn workload_of_node_stop(self, step_index: usize) -> Option<usize> {
        self.objects.workload_node_stops.iter().find(|(step, _)| *step == step_index).map(|(_, workload)| *workload)
    }

    /// Returns the node group deletion that `change` represents, if any. The plan stores a deletion as a
    /// `ScaleNodeGroup` change to a maximum size of zero. `at` is the time of the change.
    pub(crate) fn node_group_deletion(self, at: SimTime, change: &Change) -> Option<&'m NodeGroupDeletion> {
        let &Change::ScaleNodeGroup { node_group, max: Some(0), .. } = change else { return None };
        let name = &self.plan.cluster.node_groups.get(node_group)?.name;
        self.objects.node_group_deletions.iter().find(|deletion| deletion.at == at && deletion.node_group == *name)
    }
}

impl<'m> StepSpec<'m> {
    /// Returns the position in [`Spec::steps`].
    pub fn index(self) -> usize {
        self.index
    }

    /// Returns the start time.
    pub fn start_time(self) -> SimTime {
        self.start_time
    }

    /// Returns the duration, or `None` for a step that is instantaneous or permanent.
    pub fn duration(self) -> Option<SimDuration> {
        match self.stored_step {
            StoredStep::Change(change) => change.lasts(),
            StoredStep::Fault(fault) => fault.duration(),
        }
    }

    /// Returns whether the step is a fault, rather than an operator's decision.
    pub fn is_fault(self) -> bool {
        self.as_change().is_none_or(Change::is_fault)
    }

    /// Returns the target and effect of a fault, or of a countermeasure that can be undone, such as a zonal shift.
    pub fn fault(self) -> Option<Fault> {
        compile_steps::fault_of_step(self.spec, self)
    }

    /// Returns whether the step has a target and an effect for which `test` holds.
    pub fn is(self, test: impl FnOnce((&Target, &Effect)) -> bool) -> bool {
        self.fault().is_some_and(|fault| test(fault.parts()))
    }

    /// Returns the change if the step has no [`StepSpec::fault`], as a rollout has none.
    pub fn planned_change(self) -> Option<&'m Change> {
        self.as_change().filter(|change| compile_steps::is_planned_change(self.spec, change))
    }

    /// Returns whether the step is a fault of a database or another service outside the cluster.
    pub fn is_dependency_fault(self) -> bool {
        self.is(|it| matches!(it, (Target::Dependency(_), _)))
    }

    /// Returns the targets of a `node.shutdown` fault, or `None` for any other step.
    pub(crate) fn node_shutdown_targets(self) -> Option<crate::plan::NodeChoice> {
        let &Change::Disturbance { what: ChaosFault::Stop(nodes), .. } = self.as_change()? else { return None };
        self.spec.objects.node_shutdowns.contains(&self.index).then_some(nodes)
    }

    /// Returns how the member of an `etcd.member_loss` fault fails.
    pub(crate) fn etcd_failure(self) -> EtcdFailure {
        let found = self.spec.objects.etcd_process_faults.iter().find(|(step, _)| *step == self.index);
        found.map_or(EtcdFailure::Silent, |(_, failure)| *failure)
    }

    /// Describes a fault with settings that its [`Change`] cannot hold, without its duration. Returns `None` for any
    /// other step.
    pub(crate) fn detailed_summary(self) -> Option<String> {
        if let Some(Change::EtcdMemberLoss { zone, .. }) = self.as_change() {
            let member =
                zone.map_or("leader".to_owned(), |zone| format!("member in {}", self.spec.plan.zone_name(zone)));
            return match self.etcd_failure() {
                EtcdFailure::Silent => None,
                EtcdFailure::Killed => Some(format!("the etcd {member} is killed and stays down")),
                EtcdFailure::Frozen => Some(format!("the etcd {member} freezes")),
            };
        }
        if let Some(workload) = self.spec.workload_of_node_stop(self.index) {
            return Some(format!("a node of {} stops", self.spec.plan.workload_full_name(workload)));
        }
        Some(format!("EC2 stops {}", self.node_shutdown_targets()?.describe("instance", self.spec.plan)))
    }

    /// Returns a description of the step and its duration, for reports.
    pub fn description(self) -> String {
        if let Some(summary) = self.detailed_summary() {
            return match self.duration() {
                Some(duration) => format!("{summary} for {}", crate::quantity::show_duration(duration)),
                None => format!("{summary} permanently"),
            };
        }
        match self.stored_step {
            StoredStep::Change(change) => match self.spec.node_group_deletion(self.start_time, change) {
                Some(deletion) => format!("node group {} is deleted", deletion.node_group),
                None => self.spec.plan.describe(change),
            },
            StoredStep::Fault(fault) => fault.description(&self.spec.plan.cluster),
        }
    }

    pub(crate) fn stored_step(self) -> StoredStep<'m> {
        self.stored_step
    }

    /// Returns the step as [`Plan::steps`] stores it, or `None` for a fault in [`Objects::faults`]. [`StepSpec::fault`] and
    /// [`StepSpec::planned_change`] cover every step.
    pub(crate) fn as_change(self) -> Option<&'m Change> {
        match self.stored_step {
            StoredStep::Change(change) => Some(change),
            StoredStep::Fault(_) => None,
        }
    }

    /// Returns the settings of a `subnet.disrupt` fault, or `None` for any other step.
    pub fn subnet_disruption(self) -> Option<&'m SubnetDisruption> {
        match self.stored_step {
            StoredStep::Fault(objects::Fault { kind: FaultKind::SubnetDisruption(disruption), .. }) => Some(disruption),
            _ => None,
        }
    }

    /// Returns the zone of a step that affects a whole zone, disrupts its subnets or stops nodes in it.
    pub fn zone_of_zonal_step(self) -> Option<ZoneId> {
        let is_zonal = self.is(|it| {
            matches!(
                it,
                (Target::Zone(_), Stop | Partition | PartitionFromZones | ImpairZoneBoundary { .. })
                    | (Target::Subnets(_), _)
                    | (Target::Nodes(_), Stop | ShutDown)
            )
        });
        if is_zonal { self.affected_zone() } else { None }
    }

    /// Returns the zone that the step is limited to. Unlike [`Self::zone_of_zonal_step`], this method also covers
    /// faults of a single resource in a zone, such as a NAT gateway failure or a capacity shortage.
    pub fn affected_zone(self) -> Option<ZoneId> {
        self.fault()?.properties().zone
    }

    /// Returns the zone that loses power or is partitioned, or in which the subnets of the nodes are disrupted.
    pub fn failed_zone(self) -> Option<ZoneId> {
        match self.fault()?.parts() {
            (&Target::Zone(zone), Stop | Partition | PartitionFromZones) => Some(zone),
            (Target::Subnets(disruption), _) => {
                (!disruption.node_subnet_indices(&self.spec.plan.cluster).is_empty()).then_some(disruption.zone)
            }
            _ => None,
        }
    }

    /// Returns whether the step makes all nodes in a zone fail.
    pub fn fails_whole_zone(self) -> bool {
        self.failed_zone().is_some() || matches!(self.as_change(), Some(Change::NodeLoss { share: 1.0.., .. }))
    }

    /// Returns whether the step can make nodes NotReady while pods are still running on them.
    pub fn can_make_nodes_not_ready(self) -> bool {
        self.zone_of_zonal_step().is_some()
            || self.is(|it| {
                matches!(
                    it,
                    (Target::Nodes(_), Terminate { .. } | Stop | ShutDown | Restart | Partition)
                        | (Target::Kubelets(_) | Target::NatGateways(_), _)
                        | (Target::CurrentAndFutureNodes(_), RevokeCredentials { .. })
                )
            })
    }

    /// Returns whether the step acts on the API servers, etcd, their clients or the access to them.
    pub fn acts_on_control_plane(self) -> bool {
        use Change::{EtcdStorage, RestartApiServers, RestartWorkload, SecurityRule, StartWorkload};
        self.updates_control_plane()
            || self.fault().is_some_and(|fault| fault.properties().layer == Layer::ControlPlane)
            || matches!(
                self.planned_change(),
                Some(
                    RestartApiServers
                        | EtcdStorage { .. }
                        | SecurityRule { .. }
                        | StartWorkload { .. }
                        | RestartWorkload { .. }
                )
            )
    }

    /// Returns whether the step is node maintenance: a drain, a node group update, a new AMI or a Fargate patch.
    pub fn is_node_maintenance(self) -> bool {
        use Change::{DrainNodes, NewAmi, PatchFargate, UpdateNodeGroup};
        matches!(self.planned_change(), Some(DrainNodes { .. } | UpdateNodeGroup { .. } | NewAmi { .. } | PatchFargate))
    }

    /// Returns whether the step can drain nodes. PodDisruptionBudgets can delay or block such a step.
    pub fn can_drain_nodes(self) -> bool {
        self.is_node_maintenance()
            || matches!(self.planned_change(), Some(Change::ScaleNodeGroup { .. }))
            || self.is(|it| matches!(it, (_, InterruptSpot)))
    }

    /// Returns whether the step changes the access to the API endpoint.
    pub fn changes_endpoint_access(self) -> bool {
        matches!(self.planned_change(), Some(Change::EndpointAccess { .. }))
    }

    /// Returns whether EKS updates the control plane: its version, its tier or its endpoint access.
    pub fn updates_control_plane(self) -> bool {
        use Change::{ChangeTier, EndpointAccess, UpgradeControlPlane};
        matches!(self.planned_change(), Some(UpgradeControlPlane | ChangeTier { .. } | EndpointAccess { .. }))
    }

    /// Returns whether the step makes pods or nodes use memory that no pod has requested, as a memory leak does.
    pub fn adds_unrequested_memory_usage(self) -> bool {
        self.is(|(target, effect)| {
            effect.consumes_memory() || matches!((target, effect), (Target::Workload(_), LeakMemory { .. } | Limit(_)))
        })
    }

    /// Returns the index of the workload whose pod template the step updates. Returns `None` for all other steps,
    /// including DaemonSet updates.
    pub fn updated_workload(self) -> Option<usize> {
        match *self.planned_change()? {
            Change::UpdateDeployment { deployment } => Some(deployment),
            _ => None,
        }
    }

    /// Returns the index of the workload that the step scales, and its new replica count.
    pub fn scaled_workload_and_replicas(self) -> Option<(usize, u32)> {
        match *self.planned_change()? {
            Change::ScaleDeployment { deployment, replicas } => Some((deployment, replicas)),
            _ => None,
        }
    }

    /// Returns the index of the one workload whose requests the step slows or fails, while its pods keep running.
    pub fn workload_with_degraded_requests(self) -> Option<usize> {
        let fault = self.fault()?;
        let degrades_requests = matches!(fault.effect, Delay(_) | PacketLoss(..1.0) | DegradeRequests { .. });
        if degrades_requests { fault.workload() } else { None }
    }

    /// Returns whether the step can affect the pods of `workload`. The result is false only for a fault that targets
    /// the pods of another workload, and leaks no memory on their nodes.
    pub fn may_affect_workload(self, workload: usize) -> bool {
        let Some(fault) = self.fault() else { return true };
        matches!(fault.effect, LeakMemory { .. }) || fault.workload().is_none_or(|target| target == workload)
    }
}

impl Objects {
    /// Returns the steps of `plan` together with [`Objects::faults`], in chronological order.
    pub fn schedule(&self, plan: &Plan) -> Vec<ScheduledStep> {
        let steps = Spec::of_plan_and_objects(plan, self).steps().map(|step| ScheduledStep {
            at: step.start_time(),
            lasts: step.duration(),
            is_fault: step.is_fault(),
            description: step.description(),
        });
        let mut schedule: Vec<ScheduledStep> = steps.collect();
        schedule.sort_by_key(|step| step.at);
        schedule
    }

    /// Returns the time of the earliest fault or planned change.
    pub fn first_step(&self, plan: &Plan) -> Option<SimTime> {
        Spec::of_plan_and_objects(plan, self).steps().map(StepSpec::start_time).min()
    }
}
