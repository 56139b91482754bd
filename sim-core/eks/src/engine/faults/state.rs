//! The schedule of faults and changes, and the active faults.
//!
//! Components either query this state, or recompute their own state from it when a fault begins or ends. Faults may
//! therefore overlap: ending one fault leaves the others active.

use crate::cause::Cause;
use crate::engine::cluster::pod::Pod;
use crate::engine::event::steps::ControlPlaneProcess;
use crate::engine::faults::alarm::StopConditionAlarm;
use crate::engine::faults::scale_order::ScaleOrder;
use crate::fault::{Effect, Fault, FaultOrChange, Target};
use crate::ids::{ApiServerId, MemberId, NodeId, VolumeId, WorkloadId};
use crate::model::Model;
use crate::spec::compile_steps;
use sim_kernel::{SimDuration, SimTime};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The state of all faults and changes.
#[derive(Clone)]
pub(crate) struct Faults {
    plan_steps: Arc<Vec<FaultOrChange>>,
    /// The indices of the planned faults and changes in `plan_steps`, ordered by start time.
    step_order: Arc<[u32]>,
    /// The active faults, ordered by start time.
    active: Vec<ActiveFault>,

    has_any_fault_begun: bool,
    scale_order: ScaleOrder,
    /// The first timeline event that the most recent fault, change or traffic surge recorded.
    pub latest_cause: Cause,
    /// The latest major timeline event of each zone. Later failures in the zone refer to it as their cause.
    pub latest_cause_by_zone: Vec<Cause>,
    /// The alarm of each stop condition.
    pub(super) stop_condition_alarms: Vec<StopConditionAlarm>,
    /// Whether a stop condition has cancelled the faults.
    is_cancelled: bool,

    // The fields below keep their state after the fault or change that set them has ended.
    /// The API servers whose instances were terminated.
    pub(super) terminated_api_servers: BTreeSet<ApiServerId>,
    /// The nodes whose bootstrap has failed permanently.
    pub(super) failed_bootstraps: BTreeSet<NodeId>,
    /// The time at which a bootstrap stops waiting for the EC2 API, by node and by the generation of its instance.
    pub(super) bootstrap_deadlines: BTreeMap<(NodeId, u32), SimTime>,
    /// The time, workload and new value of each change of a priority, in time order. Each change applies only to the
    /// pods that are created after it.
    pub priority_changes: Vec<(SimTime, WorkloadId, i32)>,
}

/// A fault that has begun, with its selected targets.
#[derive(Clone, Debug)]
pub(crate) struct ActiveFault {
    pub step_index: u32,
    pub target: Target,
    pub effect: Effect,
    pub(super) started_at: SimTime,
    pub ends_at: Option<SimTime>,
    /// The timeline event of the fault's start.
    pub cause: Cause,
    /// The target nodes. The value is the generation of the node's instance when the fault began. A reboot changes the
    /// generation.
    pub nodes: BTreeMap<NodeId, u32>,
    /// The target pods, keyed by `Pod::entity`. The value is the generation of the pod's container when the fault
    /// began. A restart changes the generation.
    pub(super) pods: BTreeMap<u64, u32>,
    pub(super) volumes: BTreeSet<VolumeId>,
    /// The target API servers or etcd members.
    pub control_plane_processes: Vec<ControlPlaneProcess>,
}

impl ActiveFault {
    /// Creates a fault with no targets selected yet.
    pub(super) fn new(step: u32, fault: &Fault, started_at: SimTime, ends_at: Option<SimTime>) -> Self {
        ActiveFault {
            step_index: step,
            target: fault.target.clone(),
            effect: fault.effect.clone(),
            started_at,
            ends_at,
            cause: None,
            nodes: BTreeMap::new(),
            pods: BTreeMap::new(),
            volumes: BTreeSet::new(),
            control_plane_processes: Vec::new(),
        }
    }

    /// Returns whether the fault affects a pod, the pod's volume, or the network, CPU, memory or disk of the pod's
    /// node.
    pub(super) fn affects_pod(&self, pod: &Pod, volume: Option<VolumeId>) -> bool {
        self.pods.contains_key(&pod.entity())
            || volume.is_some_and(|volume| self.volumes.contains(&volume))
            || pod.node.is_some_and(|node| self.impairs_node(node))
    }

    /// Returns whether the fault affects the network, CPU, memory or disk of a node.
    pub(super) fn impairs_node(&self, node: NodeId) -> bool {
        self.has_node_impairment() && self.nodes.contains_key(&node)
    }

    /// Returns whether the fault can [affect](Self::affects_pod) any pod.
    pub(super) fn can_affect_pods(&self) -> bool {
        !self.pods.is_empty() || !self.volumes.is_empty() || self.has_node_impairment()
    }

    fn has_node_impairment(&self) -> bool {
        use Effect::{Delay, FillDisk, PacketLoss, Partition, StressNode};
        !self.nodes.is_empty()
            && matches!(self.effect, Delay(_) | PacketLoss(_) | Partition | StressNode { .. } | FillDisk(_))
    }

    /// Returns whether the fault isolates its nodes from the network.
    pub(super) fn isolates_nodes(&self) -> bool {
        matches!((&self.target, &self.effect), (Target::Nodes(_), Effect::Partition))
    }

    /// Returns the selected etcd members.
    pub fn etcd_members(&self) -> impl Iterator<Item = MemberId> {
        self.control_plane_processes.iter().filter_map(|process| match process {
            ControlPlaneProcess::EtcdMember(member) => Some(*member),
            ControlPlaneProcess::ApiServer(_) => None,
        })
    }
}

/// Methods that manage the schedule of faults and changes.
impl Faults {
    /// Builds the schedule from a model's faults and changes. No fault is active yet.
    pub fn new(model: &Model) -> Self {
        let steps = compile_steps(model);
        let mut order: Vec<u32> = (0..steps.len() as u32).collect();
        order.retain(|index| !model.objects.skipped_steps.contains(&(*index as usize)));
        // Start capacity shortages first, so that they also block the replacements of a simultaneous Spot reclaim.
        order.sort_by_key(|index| (steps[*index as usize].start, !steps[*index as usize].restricts_launches()));
        Faults {
            plan_steps: Arc::new(steps),
            step_order: order.into(),
            active: Vec::new(),
            has_any_fault_begun: false,
            scale_order: ScaleOrder::default(),
            latest_cause: None,
            latest_cause_by_zone: vec![None; model.cluster.zones.len()],
            stop_condition_alarms: vec![StopConditionAlarm::default(); model.stop_conditions.len()],
            is_cancelled: false,
            terminated_api_servers: BTreeSet::new(),
            failed_bootstraps: BTreeSet::new(),
            bootstrap_deadlines: BTreeMap::new(),
            priority_changes: Vec::new(),
        }
    }

    /// Replaces the planned steps with those of a model that has the same kinds of steps at the same times.
    pub fn replace_planned_steps(&mut self, model: &Model) {
        let planned = compile_steps(model);
        Arc::make_mut(&mut self.plan_steps).splice(..planned.len(), planned);
    }

    pub fn step(&self, index: u32) -> &FaultOrChange {
        &self.plan_steps[index as usize]
    }

    /// Returns the indices of the planned faults and changes, in the order of their start times.
    pub(super) fn step_indices_by_start(&self) -> &[u32] {
        &self.step_order
    }

    /// Queues a step that is due, and returns whether it must wait for an earlier one.
    pub(super) fn enqueue_step(&mut self, index: u32) -> bool {
        self.scale_order.enqueue(index, &self.plan_steps[index as usize])
    }

    /// Records that a queued step is about to be applied.
    pub(super) fn on_step_accepted(&mut self, index: u32) {
        self.scale_order.on_applied(index);
        self.has_any_fault_begun |= self.step(index).is_fault;
    }

    pub(super) fn has_any_fault_begun(&self) -> bool {
        self.has_any_fault_begun
    }

    pub(super) fn is_cancelled(&self) -> bool {
        self.is_cancelled
    }

    /// Adds a fault or change that is not in the plan, and returns its index in `plan_steps`.
    pub(super) fn add_step(&mut self, step: FaultOrChange) -> u32 {
        Arc::make_mut(&mut self.plan_steps).push(step);
        self.plan_steps.len() as u32 - 1
    }

    pub(super) fn activate(&mut self, fault: ActiveFault) {
        self.active.push(fault);
    }

    /// Removes the active fault with the index `step`. Used for a fault that turns out to have no effect.
    pub(super) fn discard(&mut self, step: u32) {
        self.active.retain(|fault| fault.step_index != step);
    }

    /// Removes and returns one expired fault. Of several expired faults, the one that comes first in `plan_steps` is
    /// taken.
    pub(super) fn take_expired(&mut self, now: SimTime) -> Option<ActiveFault> {
        let expired = self.active.iter().enumerate().filter(|(_, fault)| fault.ends_at.is_some_and(|end| end <= now));
        let (position, _) = expired.min_by_key(|(_, fault)| fault.step_index)?;
        Some(self.active.remove(position))
    }

    /// Makes all reversible faults expire at `now`. Mitigations such as zonal shifts continue. Crash loops that were
    /// imported from a cluster snapshot also continue.
    pub(super) fn cancel_reversible_faults(&mut self, now: SimTime) {
        self.is_cancelled = true;
        for fault in &mut self.active {
            if fault.effect.is_reversible()
                && self.plan_steps.get(fault.step_index as usize).is_some_and(|step| step.is_fault)
            {
                fault.ends_at = Some(now);
            }
        }
    }

    /// Removes a replaced etcd member from the targets of the active faults whose effect satisfies `matches`.
    pub fn remove_member_from_targets(&mut self, member: MemberId, matches: impl Fn(&Effect) -> bool) {
        for fault in self.active.iter_mut().filter(|fault| matches(&fault.effect)) {
            fault.control_plane_processes.retain(|process| *process != ControlPlaneProcess::EtcdMember(member));
        }
    }
}

/// Queries over the active faults.
impl Faults {
    pub fn active(&self) -> std::slice::Iter<'_, ActiveFault> {
        self.active.iter()
    }

    /// Returns the active faults whose target equals `target`. Use this for a target that is named directly, such as
    /// STS. It does not find the faults on a randomly selected node or pod.
    pub fn with_target(&self, target: Target) -> impl Iterator<Item = &ActiveFault> {
        self.active.iter().filter(move |fault| fault.target == target)
    }

    /// Returns the oldest active fault with this target and effect.
    pub fn find(&self, target: Target, effect: Effect) -> Option<&ActiveFault> {
        self.with_target(target).find(|fault| fault.effect == effect)
    }

    /// Returns whether an active fault has the same target and effect as the fault `ended`.
    pub(super) fn has_same_fault_active(&self, ended: &ActiveFault) -> bool {
        self.find(ended.target.clone(), ended.effect.clone()).is_some()
    }

    /// Returns the total delay that the active faults add to a target.
    pub fn added_delay(&self, target: Target) -> SimDuration {
        self.with_target(target)
            .filter_map(|fault| if let Effect::Delay(by) = fault.effect { Some(by) } else { None })
            .sum()
    }

    /// Returns the fraction of the calls to `target` that fail. The errors of several faults are treated as
    /// independent.
    pub fn error_rate(&self, target: Target) -> f64 {
        let success_rate =
            |fault: &ActiveFault| if let Effect::ErrorRate(rate) = fault.effect { 1.0 - rate } else { 1.0 };
        1.0 - self.with_target(target).map(success_rate).product::<f64>()
    }

    /// Returns whether any active fault can affect a pod. If this is false, callers need not check individual pods.
    pub fn can_affect_pods(&self) -> bool {
        self.active.iter().any(ActiveFault::can_affect_pods)
    }

    /// Returns whether any active fault may make a running container fail its probes. A crash loop cannot, because the
    /// kubelet sees the container exit.
    pub fn can_fail_probes(&self) -> bool {
        let is_crash_loop =
            |fault: &ActiveFault| matches!((&fault.target, &fault.effect), (Target::Pods(_), Effect::CrashLoop));
        self.active.iter().any(|fault| fault.can_affect_pods() && !is_crash_loop(fault))
    }

    /// Returns whether a fault keeps an API server or etcd member down.
    pub fn is_process_held_down(&self, process: ControlPlaneProcess) -> bool {
        matches!(process, ControlPlaneProcess::ApiServer(server) if self.terminated_api_servers.contains(&server))
            || self.faults_with_stop_effect().any(|fault| fault.control_plane_processes.contains(&process))
    }

    /// Returns whether a fault keeps an instance down.
    pub fn is_instance_held_down(&self, node: NodeId) -> bool {
        self.faults_with_stop_effect()
            .any(|fault| matches!(fault.target, Target::Nodes(_)) && fault.nodes.contains_key(&node))
    }

    /// Returns whether a fault keeps a node's kubelet stopped. `generation` is the current generation of the node's
    /// instance. A reboot changes the generation, and so ends the fault's effect on that node.
    pub(super) fn is_kubelet_held_down(&self, node: NodeId, generation: u32) -> bool {
        self.faults_with_stop_effect()
            .any(|fault| matches!(fault.target, Target::Kubelets(_)) && fault.nodes.get(&node) == Some(&generation))
    }

    fn faults_with_stop_effect(&self) -> impl Iterator<Item = &ActiveFault> {
        self.active.iter().filter(|fault| matches!(fault.effect, Effect::Stop | Effect::ShutDown))
    }

    /// Returns the partitions between etcd members, oldest first.
    pub fn etcd_partitions(&self) -> impl Iterator<Item = &ActiveFault> {
        self.active
            .iter()
            .filter(|fault| fault.effect == Effect::Partition && !fault.control_plane_processes.is_empty())
    }

    /// Returns the timeline event of the fault that keeps an external dependency down, if any.
    pub fn dependency_outage_cause(&self, name: &str) -> Option<Cause> {
        self.faults_with_stop_effect()
            .find(|fault| matches!(&fault.target, Target::Dependency(target) if target == name))
            .map(|fault| fault.cause)
    }
}
