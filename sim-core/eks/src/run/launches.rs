//! Decides whether pods that are unschedulable at the end of a run are about to get a node.
//!
//! An HPA adds a pod by chance at any time. If its node is still starting, the wait shows only when the run ended.

use crate::engine::cluster::node::{Instance, Node};
use crate::model::Model;
use crate::quantity::Resources;
use crate::record::{PodWait, WorkloadWaits};
use crate::spec::Spec;
use sim_kernel::SimDuration;

/// The time in which an autoscaler sees a pod and launches its instance. It is assumed: two scans of the Cluster Autoscaler.
const REACTION_TIME_MAX: SimDuration = SimDuration::from_secs(20);
/// The longest wait for a new node that is no sign of a problem. It is assumed, and about twice the usual one.
const LAUNCH_TIME_MAX: SimDuration = SimDuration::from_mins(3);

/// The instances that were launched after the last fault or change of a run had begun.
pub(super) struct Launches<'m> {
    model: &'m Model,
    /// Whether one has become Ready, which shows that the cluster can still get nodes.
    has_any_joined: bool,
    /// The group and the unreserved resources of each that has no pods yet.
    empty_nodes: Vec<(usize, Resources)>,
}

impl<'m> Launches<'m> {
    pub fn of(model: &'m Model, nodes: &[Node]) -> Self {
        let last_step = Spec::of(model).steps().map(|step| step.start_time()).max();
        let mut launches = Launches { model, has_any_joined: false, empty_nodes: Vec::new() };
        for node in nodes.iter().filter(|node| node.launched > last_step) {
            // A Fargate node has no offering.
            let Some(offering) = model.cluster.find_offering(node.offering) else { continue };
            launches.has_any_joined |= node.has_been_ready();
            let is_alive = matches!(node.instance(), Instance::Boots | Instance::Runs { .. });
            if is_alive && !node.is_cordoned() && node.pods().is_empty() {
                launches.empty_nodes.push((node.group.index(), offering.allocatable));
            }
        }
        launches
    }

    /// Returns whether all `unschedulable` replicas of a workload with an HPA were just added, and are about to get a node.
    /// Either an empty node has capacity for each, which is then reserved, or an autoscaler has had no time to react.
    pub fn reserve_for_scale_up(&mut self, waits: &WorkloadWaits, unschedulable: &[&PodWait]) -> bool {
        let is_each_known = unschedulable.len() >= waits.pending_at_end as usize || waits.unlisted == 0;
        if !self.has_any_joined || !is_each_known || !Spec::of(self.model).workload(waits.workload).has_hpa() {
            return false;
        }
        for wait in unschedulable {
            let Some(index) = wait.steps.last().and_then(|step| step.rejection) else { return false };
            let (failure, waited) = (&waits.rejections[usize::from(index)], wait.until.saturating_since(wait.from()));
            if wait.lost_on.is_some() || waited >= LAUNCH_TIME_MAX {
                return false;
            }
            let awaits_autoscaler =
                waited < REACTION_TIME_MAX && failure.is_autoscaled && failure.limited_group.is_none();
            if !self.reserve(&failure.groups, self.model.deployments[waits.workload].requests) && !awaits_autoscaler {
                return false;
            }
        }
        true
    }

    /// Reserves `requests` on an empty node of one of `groups`. Returns whether any has that much left.
    fn reserve(&mut self, groups: &[usize], requests: Resources) -> bool {
        for (group, free) in &mut self.empty_nodes {
            if groups.contains(group) && free.milli_cpu >= requests.milli_cpu && free.memory_mib >= requests.memory_mib
            {
                free.milli_cpu -= requests.milli_cpu;
                free.memory_mib -= requests.memory_mib;
                return true;
            }
        }
        false
    }
}
