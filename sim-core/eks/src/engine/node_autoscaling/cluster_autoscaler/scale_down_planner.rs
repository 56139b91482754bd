//! The Cluster Autoscaler's scale-down decision: which nodes are unneeded, and which of them to remove now.

use crate::engine::cluster::node::{Instance, Node, Ready};
use crate::engine::controllers::budget_view::BudgetView;
use crate::engine::node_autoscaling::cluster_autoscaler::limits::meets_cluster_minimums;
use crate::engine::node_autoscaling::cluster_autoscaler::node_groups::{is_autoscaled, min_size};
use crate::engine::node_autoscaling::cluster_autoscaler::removal_simulator::{
    RemovalSimulator, has_pod_awaiting_completion, is_long_terminating, is_node_empty,
};
use crate::engine::node_autoscaling::cluster_autoscaler::scale_down::utilisation;
use crate::engine::node_autoscaling::cluster_autoscaler::scale_up::{is_expendable, remove_expendable_pods};
use crate::engine::node_autoscaling::cluster_autoscaler::state::ClusterAutoscaler;
use crate::engine::node_autoscaling::cluster_view::ClusterView;
use crate::engine::node_autoscaling::simulation::ClusterSnapshot;
use crate::ids::NodeId;
use sim_kernel::SimTime;

/// A node that the cluster does not need.
#[derive(Clone, Copy, Debug)]
pub(crate) struct UnneededNode {
    pub(super) node: NodeId,
    pub(super) is_empty: bool,
}

/// The kinds of scale-down candidates, in the order in which their removals are simulated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum CandidateRank {
    Empty,
    AlreadyUnneeded,
    Other,
}

/// The nodes that are due for removal.
pub(crate) struct ScaleDownPlan {
    /// The nodes, in the order in which their removal is attempted. Empty nodes come first.
    pub(super) nodes: Vec<UnneededNode>,
    /// The number of removals that may start.
    pub(super) max_removals: usize,
    /// The number of these removals that may need a drain.
    pub(super) drain_limit: usize,
}

impl ClusterAutoscaler {
    /// Updates the set of unneeded nodes, and returns the nodes that have been unneeded for long enough to be removed.
    /// Returns `None` during a scale-down cooldown.
    pub(super) fn plan_scale_down(
        &mut self,
        snapshot: &mut ClusterSnapshot<'_>,
        pdbs: BudgetView<'_>,
        now: SimTime,
    ) -> Option<ScaleDownPlan> {
        let mut unneeded = self.find_unneeded_nodes(snapshot, pdbs, now);
        let nodes: Vec<NodeId> = unneeded.iter().map(|unneeded| unneeded.node).collect();
        self.scale_in.update_unneeded_nodes(now, &nodes);
        let view = snapshot.view();
        let parameters = &view.model.parameters.cluster_autoscaler;
        if !self.scale_in.may_remove(now, parameters) {
            return None;
        }
        unneeded.retain(|UnneededNode { node, .. }| {
            self.is_due_for_removal(view, now, *node) && !has_pod_awaiting_completion(view, *node)
        });
        let removals = self.scale_in.removals();
        let draining = removals.iter().filter(|removal| !removal.is_empty).count();
        Some(ScaleDownPlan {
            nodes: unneeded,
            max_removals: (parameters.max_empty_bulk_delete as usize).saturating_sub(removals.len()),
            drain_limit: (parameters.max_drain_parallelism as usize).saturating_sub(draining),
        })
    }

    /// Returns the size to which the autoscaler's first scan would reduce each node group, after its waiting times.
    pub(crate) fn sizes_after_scale_down(snapshot: &mut ClusterSnapshot<'_>, pdbs: BudgetView<'_>) -> Vec<u32> {
        let mut sizes: Vec<u32> = snapshot.view().ec2.node_groups().iter().map(|group| group.desired_size()).collect();
        let mut autoscaler = ClusterAutoscaler::new(sizes.len());
        let mut removed = Vec::new();
        for UnneededNode { node, .. } in autoscaler.find_unneeded_nodes(snapshot, pdbs, SimTime::ZERO) {
            let view = snapshot.view();
            let group = view.cluster.nodes[node.index()].group.index();
            if sizes[group] > min_size(view, group)
                && meets_cluster_minimums(view, |other| other != node && !removed.contains(&other))
            {
                sizes[group] -= 1;
                removed.push(node);
            }
        }
        sizes
    }

    /// Returns the unneeded nodes: first the empty nodes, then the nodes whose pods would fit on the remaining ones.
    fn find_unneeded_nodes(
        &mut self,
        snapshot: &mut ClusterSnapshot<'_>,
        pdbs: BudgetView<'_>,
        now: SimTime,
    ) -> Vec<UnneededNode> {
        let parameters = &snapshot.model().parameters.cluster_autoscaler;
        snapshot.simulate_and_revert(|snapshot| {
            remove_expendable_pods(snapshot);
            let eligible = self.ranked_scale_down_candidates(snapshot.view(), now);
            if eligible.is_empty() {
                return Vec::new();
            }
            let mut simulator = RemovalSimulator::new(snapshot, pdbs, now);
            simulator.finish_drains(&self.scale_in.removals().iter().map(|removal| removal.node).collect::<Vec<_>>());
            let (mut unneeded, mut non_empty_checked) = (Vec::new(), 0_u64);
            for (rank, node) in eligible {
                let is_empty = rank == CandidateRank::Empty;
                if !is_empty {
                    non_empty_checked += 1;
                }
                if non_empty_checked > parameters.scale_down_non_empty_candidates {
                    break;
                }
                match simulator.try_remove_node(node) {
                    true => unneeded.push(UnneededNode { node, is_empty }),
                    false => self.scale_in.mark_unremovable(node, now + parameters.unremovable_node_recheck),
                }
            }
            unneeded
        })
    }

    /// Returns the eligible nodes within `--scale-down-utilization-threshold`, sorted by rank.
    fn ranked_scale_down_candidates(&self, view: ClusterView<'_>, now: SimTime) -> Vec<(CandidateRank, NodeId)> {
        let threshold = view.model.parameters.cluster_autoscaler.scale_down_utilization_threshold;
        let scale_in = &self.scale_in;
        let mut eligible: Vec<(CandidateRank, NodeId)> = view
            .nodes()
            .filter(|(id, node)| {
                self.is_eligible_for_scale_down(view, *id, node) && scale_in.is_due_for_recheck(now, *id)
            })
            .filter(|(id, _)| node_utilization(view, now, *id) <= threshold)
            .map(|(id, _)| match (is_node_empty(view, now, id), scale_in.unneeded_since(id)) {
                (true, _) => (CandidateRank::Empty, id),
                (false, Some(_)) => (CandidateRank::AlreadyUnneeded, id),
                (false, None) => (CandidateRank::Other, id),
            })
            .collect();
        eligible.sort_unstable();
        eligible
    }

    /// Returns whether a node has finished starting, is not already being removed, and is in an autoscaled group above
    /// its minimum size (upstream: `GetScaleDownCandidates`). A node that a user has drained is eligible too.
    fn is_eligible_for_scale_down(&self, view: ClusterView<'_>, id: NodeId, node: &Node) -> bool {
        let has_started = node.has_been_ready() && node.ready().is_some();
        let has_startup_taint = node.ready() == Some(Ready::True) && node.is_tainted();
        let is_being_replaced = view.ec2.node_group_updates().iter().any(|update| update.is_replacing(id));
        let is_being_removed = self.scale_in.is_being_removed(id) || is_being_replaced;
        let is_going_away = node.is_cordoned() || node.instance() == Instance::Terminated || is_being_removed;
        let is_protected = view.node_from_dump(id).is_some_and(|observed| observed.scale_down_disabled);
        let group = node.group.index();
        let can_shrink =
            is_autoscaled(view, group) && view.ec2.node_groups()[group].desired_size() > min_size(view, group);
        can_shrink && has_started && !has_startup_taint && !is_going_away && !is_protected
    }

    /// Returns whether a node has been unneeded for `--scale-down-unneeded-time` or `--scale-down-unready-time`.
    fn is_due_for_removal(&self, view: ClusterView<'_>, now: SimTime, node: NodeId) -> bool {
        let parameters = &view.model.parameters.cluster_autoscaler;
        let required_time = match view.cluster.nodes[node.index()].ready() {
            Some(Ready::True) => parameters.scale_down_unneeded_time,
            _ => parameters.scale_down_unready_time,
        };
        self.scale_in.unneeded_since(node).is_some_and(|since| now >= since + required_time)
    }

    /// Returns whether a node can be removed without taking its node group or the cluster below a minimum size.
    pub(super) fn can_remove_within_minimums(&self, view: ClusterView<'_>, node: NodeId) -> bool {
        let group = view.cluster.nodes[node.index()].group;
        let state = &view.ec2.node_groups()[group.index()];
        state.desired_size() > min_size(view, group.index()) + self.scale_in.removal_count(group)
            && meets_cluster_minimums(view, |other| other != node && !self.scale_in.is_being_removed(other))
    }
}

/// Returns the fraction of a node's resources that pods request. Pods that are stuck in Terminating are not counted.
fn node_utilization(view: ClusterView<'_>, now: SimTime, node: NodeId) -> f64 {
    let (placement, state) = (view.scheduler.cache(), &view.cluster.nodes[node.index()]);
    let mut free = placement.free_on(node);
    // Pods get stuck in Terminating only if their kubelet is not reporting, so a Ready node needs no check.
    let pods = if state.ready() == Some(Ready::True) { &[] } else { state.pods() };
    for pod in pods.iter().map(|pod| &view.cluster.pods[pod.index()]).filter(|pod| is_long_terminating(view, now, pod))
    {
        for (amount, request) in free.iter_mut().zip(placement.requests_of(pod.deployment)) {
            *amount += request;
        }
    }
    let mut capacity = placement.capacity_of(node);
    if view.model.objects.node_autoscaling.cluster_autoscaler.ignores_daemon_set_utilization {
        // Like upstream's `CalculateUtilizationOfResource`, subtract the DaemonSet pods' requests from the node's
        // allocatable resources too.
        let pods = state.pods().iter().map(|pod| &view.cluster.pods[pod.index()]);
        for pod in pods.filter(|pod| pod.is_daemon() && !is_expendable(view, pod.deployment)) {
            for (amount, request) in capacity.iter_mut().zip(placement.requests_of(pod.deployment)) {
                *amount -= request;
            }
        }
    }
    utilisation(capacity, free)
}
