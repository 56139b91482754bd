//! Finds the pods that stay Pending indefinitely at the end of a run, with or without a node.
//! Nothing here affects the simulation.
//!
//! Only pods that cannot go elsewhere count: those of a DaemonSet, and those with a zonal volume. Nothing moves other
//! pods out of their way. The pod of a Job that can never run also counts, because no downtime shows it.
//! A pod does not count while a fault lasts, or while a node may still come for it.

use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::{Instance, Node};
use crate::engine::cluster::pod::{Containers, Owner, PodObjectState};
use crate::engine::metrics::Metrics;
use crate::engine::network::zones::Zones;
use crate::engine::world::World;
use crate::ids::{PodId, WorkloadId};
use crate::model::Model;
use crate::objects::pod_wait_thresholds::{BLOCKED_AFTER, PROGRESS_DEADLINE};
use crate::plan::ZoneId;
use crate::record::{EventKind, StrandedPods, StrandingReason, Weight};
use crate::spec::Spec;
use sim_kernel::{SimTime, SortedMap};

impl World {
    /// Returns the pods that are stranded at `end`, ordered by workload.
    pub(crate) fn stranded_pods(&self, end: SimTime) -> Vec<StrandedPods> {
        let mut hopeless_jobs: SortedMap<usize, bool> = SortedMap::new();
        let mut counts: SortedMap<(usize, StrandingReason), u32> = SortedMap::new();
        for (id, pod) in (0..).map(PodId).zip(self.cluster.pods.iter()) {
            let is_blocked = pod.is_unschedulable
                && pod.object() == PodObjectState::Pending
                && end.saturating_since(pod.created) >= BLOCKED_AFTER;
            if !is_blocked {
                continue;
            }
            let stranded = match (pod.owner(), self.cluster.volumes.zone_of(id)) {
                (Owner::DaemonSet(node), _) if is_in_service(&self.cluster.nodes[node.index()]) => {
                    let set = self.model.deployments.len() + self.cluster.daemon_set_index(pod.deployment);
                    Some((set, StrandingReason::FullNode))
                }
                (Owner::Set, Some(zone)) if has_recovered(&self.model, &self.zones, zone, end) => {
                    self.lasting_shortage_in(zone, pod.deployment).map(|reason| (pod.deployment.index(), reason))
                }
                (Owner::Job, _) => {
                    let job = pod.deployment.index();
                    let is_hopeless = *hopeless_jobs.entry(job).or_insert_with(|| self.never_gets_node(pod.deployment));
                    is_hopeless.then_some((job, StrandingReason::NoNode))
                }
                _ => None,
            };
            // A negative priority says that the pods should give way.
            if let Some(key) = stranded.filter(|(workload, _)| self.model.priority(*workload) >= 0) {
                *counts.entry(key).or_default() += 1;
            }
        }
        counts.into_iter().map(|((workload, reason), pods)| StrandedPods { workload, pods, reason }).collect()
    }

    /// Returns whether every group that fits a workload has never had a node, and has no autoscaler that would add one.
    fn never_gets_node(&self, workload: WorkloadId) -> bool {
        let may_run = |group: usize| {
            self.has_autoscaler_for(group, workload) && self.model.cluster.node_groups[group].max > 0
                || self.cluster.nodes.iter().any(|it| it.group.index() == group)
        };
        self.fargate.launcher().profile_of(workload).is_none()
            && !self
                .scheduler
                .node_groups_fitting_workload(&self.model, workload)
                .into_iter()
                .any(|(group, _)| may_run(group))
    }

    /// Returns why `zone` has no free capacity for `workload`. Returns `None` if a node may still be added or
    /// repaired there, or if the pod fits no node in any zone.
    fn lasting_shortage_in(&self, zone: ZoneId, workload: WorkloadId) -> Option<StrandingReason> {
        let fitting = self.scheduler.node_groups_fitting_workload(&self.model, workload);
        let in_zone: Vec<usize> = fitting.iter().filter(|(_, it)| *it == zone).map(|(group, _)| *group).collect();
        let is_gone = |node: &Node| node.instance() == Instance::Terminated && node.ready().is_none();
        let nodes = || self.cluster.nodes.iter().filter(|it| in_zone.contains(&it.group.index()) && !is_gone(it));
        if !nodes().all(is_in_service) || in_zone.iter().any(|group| self.may_launch_node(*group, workload)) {
            return None;
        }
        if nodes().any(|node| node.zone == zone) {
            return Some(StrandingReason::FullZone(zone));
        }
        let groups = &self.model.cluster.node_groups;
        // Blame the group that the fewest new nodes would give one in each of its zones.
        let missing_nodes = |group: usize| groups[group].zones.len().saturating_sub(groups[group].desired as usize);
        let too_small = in_zone.iter().min_by_key(|group| (missing_nodes(**group) == 0, missing_nodes(**group)));
        let node_group = too_small.or(fitting.first().map(|(group, _)| group)).copied()?;
        Some(StrandingReason::EmptyZone { zone, node_group })
    }

    /// Returns whether a node group or NodePool will probably launch a node for a pod of `workload` in a zone that
    /// lacks one. The Cluster Autoscaler cannot choose the zone of a group that has several.
    fn may_launch_node(&self, group: usize, workload: WorkloadId) -> bool {
        let (planned, state) = (&self.model.cluster.node_groups[group], &self.ec2.node_groups()[group]);
        let can_scale = self.has_autoscaler_for(group, workload) && !self.cluster_view().has_growth_limit(group);
        if planned.pool.is_some() {
            return can_scale;
        }
        let rebalances = self.model.parameters.node_group.rebalance && !planned.stays_uneven && state.is_uneven();
        state.instance_count() != state.size() || rebalances || can_scale && planned.zones.len() == 1
    }
}

impl Metrics {
    /// Records the pods of DaemonSets that still lack their image or address at `end`, although their node works.
    pub(crate) fn record_blocked_daemon_pods(&mut self, model: &Model, cluster: &ClusterState, end: SimTime) {
        let faults = Spec::of(model).steps().filter(|step| step.is_fault());
        let healed_at = faults.map(|it| it.start_time() + it.duration().unwrap_or_default()).max().unwrap_or_default();
        for pod in cluster.pods.iter() {
            let Owner::DaemonSet(node) = pod.owner() else { continue };
            let is_blocked = pod.object() == PodObjectState::Bound
                && matches!(pod.containers(), Containers::Absent | Containers::Starting)
                && (pod.way.kept_by.is_some() || pod.lacks_address)
                && end.saturating_since(pod.created.max(healed_at)) >= PROGRESS_DEADLINE
                && is_in_service(&cluster.nodes[node.index()]);
            if is_blocked {
                let set = model.deployments.len() + cluster.daemon_set_index(pod.deployment);
                let text = || format!("a pod of the DaemonSet {} cannot start", model.workload_name(set));
                let (cause, set) = (pod.way.kept_by, WorkloadId(set as u32));
                self.timeline.record(end, Weight::Step, cause, EventKind::DaemonsetBlocked, set, text);
            }
        }
    }
}

fn is_in_service(node: &Node) -> bool {
    node.is_running() && node.is_schedulable()
}

/// Returns whether a zone works, and every fault and change has been over for long enough to request a node.
fn has_recovered(model: &Model, zones: &Zones, zone: ZoneId, end: SimTime) -> bool {
    let mut ends = Spec::of(model).steps().map(|it| it.start_time() + it.duration().unwrap_or_default());
    zones.has_power(zone)
        && !zones.partitioned_zones().contains(zone)
        && ends.all(|step_end| end.saturating_since(step_end) >= BLOCKED_AFTER)
}
