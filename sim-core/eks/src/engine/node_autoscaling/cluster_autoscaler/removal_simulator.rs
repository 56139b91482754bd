//! Simulates removing nodes one after another, to find out whether their pods may be evicted and fit elsewhere.
//!
//! Source: `kubernetes-sigs/cluster-autoscaler pkg/simulator/cluster.go` and `pkg/simulator/drainability/rules`.

use crate::engine::cluster::pod::{Owner, Pod, PodObjectState};
use crate::engine::controllers::budget_view::BudgetView;
use crate::engine::controllers::budgets::BudgetId;
use crate::engine::node_autoscaling::cluster_autoscaler::scale_up::is_expendable;
use crate::engine::node_autoscaling::cluster_view::ClusterView;
use crate::engine::node_autoscaling::simulation::ClusterSnapshot;
use crate::engine::scheduler::framework::{NodeList, PodKey};
use crate::ids::{NodeId, PodId};
use crate::objects::{BLOCKING_SYSTEM_POD_TIMEOUT, LONG_TERMINATING_EXTRA_THRESHOLD};
use sim_kernel::SimTime;

/// The first Kubernetes minor version in which kube-system pods stop blocking scale-down once they are old enough.
const FIRST_MINOR_WITH_SYSTEM_POD_TIMEOUT: u32 = 33;

/// Simulates the node removals of one scan. Each removal sees the cluster as the earlier successful removals left it.
pub(super) struct RemovalSimulator<'a, 'c> {
    snapshot: &'a mut ClusterSnapshot<'c>,
    pdbs: BudgetView<'a>,
    now: SimTime,
    destinations: NodeList,
    /// The simulated destination of each pod that has moved.
    pod_moves: Vec<(PodId, NodeId)>,
    /// The PodDisruptionBudgets that simulated evictions have used, with one entry per use (upstream:
    /// `RemainingPdbTracker`).
    pdb_uses: Vec<BudgetId>,
}

impl<'a, 'c> RemovalSimulator<'a, 'c> {
    /// Starts a simulation. The caller must have forked `snapshot`, so that the changes are reverted afterwards.
    pub(super) fn new(snapshot: &'a mut ClusterSnapshot<'c>, pdbs: BudgetView<'a>, now: SimTime) -> Self {
        let view = snapshot.view();
        let registered = view.nodes().filter(|(_, node)| node.ready().is_some());
        let destinations = NodeList::new(view.scheduler.cache(), registered.map(|(id, _)| id));
        RemovalSimulator { snapshot, pdbs, now, destinations, pod_moves: Vec::new(), pdb_uses: Vec::new() }
    }

    /// Moves the remaining pods of nodes whose removal has already started. Later removals then cannot count on the
    /// capacity that these pods need (upstream: `currentlyDrainedNodesPodListProcessor`).
    pub(super) fn finish_drains(&mut self, nodes: &[NodeId]) {
        for &node in nodes {
            self.snapshot.placement_mut().simulate_cordon(node);
        }
        for &node in nodes {
            let pods = self.pods_to_move(node);
            self.try_move_pods(node, &pods);
        }
    }

    /// Returns the pods that need another node if `node` is removed. Pods that earlier removals moved to this node must
    /// move again.
    fn pods_to_move(&self, node: NodeId) -> Vec<PodId> {
        let view = self.snapshot.view();
        let received = self.pod_moves.iter().filter(|(_, destination)| *destination == node).map(|(pod, _)| *pod);
        let bound = view.cluster.nodes[node.index()].pods().iter().copied();
        let must_move = |pod: &PodId| {
            let state = &view.cluster.pods[pod.index()];
            let stays = state.is_daemon() || view.disruption_rules_of(*pod).safe_to_evict_on_completion;
            state.is_active() && !stays && !is_expendable(view, state.deployment)
        };
        bound.filter(must_move).chain(received).collect()
    }

    /// Removes a node from the snapshot if all its pods can move, and returns whether the node was removed.
    pub(super) fn try_remove_node(&mut self, node: NodeId) -> bool {
        let pods = self.pods_to_move(node);
        if pods.iter().any(|pod| self.blocks_drain(*pod)) {
            return false;
        }
        let (checkpoint, first_move) = (self.snapshot.placement_mut().checkpoint(), self.pod_moves.len());
        if !self.try_move_pods(node, &pods) {
            self.snapshot.placement_mut().revert(checkpoint);
            self.pod_moves.truncate(first_move);
            return false;
        }
        let view = self.snapshot.view();
        let budgets = |pod: &PodId| self.pdbs.budgets_selecting(view.cluster.pods[pod.index()].deployment);
        self.pdb_uses.extend(pods.iter().flat_map(budgets));
        self.snapshot.placement_mut().simulate_node_deletion(node);
        true
    }

    /// Moves pods off a node, and returns whether every pod fits on another node (upstream: `findPlaceFor`).
    fn try_move_pods(&mut self, node: NodeId, pods: &[PodId]) -> bool {
        // Cordon the node instead of deleting it, because a draining node still counts as a topology domain.
        self.snapshot.placement_mut().simulate_cordon(node);
        for pod in pods {
            let key = PodKey::of(&self.snapshot.view().cluster.pods[pod.index()]);
            self.snapshot.placement_mut().simulate_eviction(key, node);
        }
        pods.iter().all(|&pod| {
            let mut pending = self.snapshot.view().single_pod(pod);
            self.snapshot
                .schedule(&mut pending, &self.destinations, |destination| self.pod_moves.push((pod, destination)));
            pending.count == 0
        })
    }

    /// Returns whether a pod prevents the removal of its node. Upstream's drainability rules are checked in order, and
    /// the first matching rule decides.
    fn blocks_drain(&self, pod: PodId) -> bool {
        let view = self.snapshot.view();
        let (state, rules) = (&view.cluster.pods[pod.index()], view.disruption_rules_of(pod));
        let (flags, pdbs) = (&view.model.objects.node_autoscaling.cluster_autoscaler, self.pdbs);
        let budgets = pdbs.budgets_selecting(state.deployment);
        let is_used_up = |budget: &BudgetId| {
            pdbs.disruptions_allowed(*budget) as usize <= self.pdb_uses.iter().filter(|used| *used == budget).count()
        };
        if rules.safe_to_evict == Some(true) {
            // `safe-to-evict: true` skips the PodDisruptionBudget check here. The API server can still refuse the
            // eviction later.
            return false;
        }
        if rules.is_bare_pod || matches!(state.owner(), Owner::Nobody(_)) {
            return true;
        }
        let is_system_pod = view.model.namespace_of(state.deployment.index()) == "kube-system";
        if flags.skip_nodes_with_system_pods && is_system_pod && budgets.is_empty() {
            let timeout = flags.system_pod_timeout.unwrap_or(BLOCKING_SYSTEM_POD_TIMEOUT);
            return view.model.cluster.version.minor < FIRST_MINOR_WITH_SYSTEM_POD_TIMEOUT
                || self.now.saturating_since(state.created) <= timeout;
        }
        rules.safe_to_evict == Some(false)
            || flags.skip_nodes_with_local_storage && rules.has_local_storage
            || budgets.iter().any(is_used_up)
            || pdbs.budget_holding_primary(pod).is_some()
    }
}

/// Returns whether a node needs no drain. Each of its pods must belong to a DaemonSet, have finished, be expendable,
/// or be stuck in Terminating.
pub(super) fn is_node_empty(view: ClusterView<'_>, now: SimTime, node: NodeId) -> bool {
    let mut pods = view.cluster.nodes[node.index()].pods().iter().map(|pod| &view.cluster.pods[pod.index()]);
    pods.all(|pod| {
        pod.is_daemon()
            || pod.object() == PodObjectState::Finished
            || is_expendable(view, pod.deployment)
            || is_long_terminating(view, now, pod)
    })
}

/// Returns whether a node still runs a pod with `safe-to-evict: on-completion`. The node can still count as unneeded,
/// but its removal waits until the pod completes (upstream: `NodesToDelete`).
pub(super) fn has_pod_awaiting_completion(view: ClusterView<'_>, node: NodeId) -> bool {
    view.cluster.nodes[node.index()].pods().iter().any(|pod| {
        let state = &view.cluster.pods[pod.index()];
        view.disruption_rules_of(*pod).safe_to_evict_on_completion && state.is_active() && !state.is_daemon()
    })
}

/// Returns whether a pod is stuck in Terminating (upstream: `IsPodLongTerminating`). A pod is stuck once its deletion
/// timestamp is older than its grace period plus [`LONG_TERMINATING_EXTRA_THRESHOLD`].
pub(super) fn is_long_terminating(view: ClusterView<'_>, now: SimTime, pod: &Pod) -> bool {
    view.deletion_timestamp(pod).is_some_and(|(at, grace)| now > at + grace + LONG_TERMINATING_EXTRA_THRESHOLD)
}
