//! Decides whether pods that are unschedulable at the end of a run are about to get a node.
//!
//! An HPA adds a pod by chance at any time. If its node is still starting, the wait shows only when the run ended.

use crate::engine::cluster::node::{Instance, Node};
use crate::model::Model;
use crate::objects::{LAUNCH_TIME_MAX, REACTION_TIME_MAX};
use crate::quantity::Resources;
use crate::record::{PodWait, WorkloadWaits};
use crate::spec::Spec;

/// The instances that were launched after the last fault or change of a run had begun.
pub(super) struct Launches<'m> {
    model: &'m Model,
    /// Whether one has become Ready, which shows that the cluster can still get nodes.
    has_any_joined: bool,
    /// The group and the unreserved resources of each that still awaits its pods. The resources are an upper bound, so
    /// a group that cannot grow any further is left out.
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
            if is_awaiting_pods(node, model) && !is_group_full(node, nodes, model) {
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
            let can_grow = failure.is_autoscaled && failure.limited_group.is_none();
            if wait.lost_on.is_some() || waited >= LAUNCH_TIME_MAX || !can_grow {
                return false;
            }
            let requests = self.model.deployments[waits.workload].requests;
            if !self.reserve(&failure.groups, requests) && waited >= REACTION_TIME_MAX {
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

/// Returns whether a node is starting without being overdue, or has just become Ready and has no pods.
fn is_awaiting_pods(node: &Node, model: &Model) -> bool {
    let is_recent = node.launched.is_some_and(|at| model.end().saturating_since(at) < LAUNCH_TIME_MAX);
    let is_alive = matches!(node.instance(), Instance::Boots | Instance::Runs { .. });
    is_recent && is_alive && !node.is_cordoned() && (!node.has_been_ready() || node.pods().is_empty())
}

/// Returns whether the node group of `node` has its maximum size. A NodePool has none.
fn is_group_full(node: &Node, nodes: &[Node], model: &Model) -> bool {
    let group = &model.cluster.node_groups[node.group.index()];
    let members = nodes.iter().filter(|it| it.group == node.group && it.instance() != Instance::Terminated);
    group.pool.is_none() && members.count() >= group.max as usize
}
