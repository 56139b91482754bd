//! Karpenter's disruption decisions: which nodes are empty, drifted or underutilized, within the NodePools' budgets.
//!
//! Source: `kubernetes-sigs/karpenter pkg/controllers/disruption`.

use crate::engine::cluster::node::{Node, Ready};
use crate::engine::cluster::pod::{Pod, PodObjectState};
use crate::engine::controllers::budget_view::BudgetView;
use crate::engine::node_autoscaling::cluster_view::ClusterView;
use crate::engine::node_autoscaling::karpenter::consolidation::{
    BALANCED_THRESHOLD, Candidate, ConsolidationState, NOTHING, NodeCosts, by_ratio, eviction_cost_with_deletion_cost,
    interleaved, most_together, score,
};
use crate::engine::node_autoscaling::karpenter::node_claim::NodeClaim;
use crate::engine::node_autoscaling::karpenter::provisioning::is_initialized;
use crate::engine::node_autoscaling::karpenter::removal_simulator::RemovalSimulator;
use crate::engine::node_autoscaling::karpenter::state::{ConsolidationCommand, Karpenter, Reason};
use crate::engine::node_autoscaling::simulation::{ClusterSnapshot, count_pods};
use crate::ids::{GroupId, NodeId, PodId};
use crate::objects::DisruptionReason;
use crate::plan::{Amount, Consolidation, WorkloadKind};
use crate::spec::Spec;
use sim_kernel::{SimDuration, SimTime};

/// The nodes that may be consolidated because they are underutilized.
pub(crate) struct ConsolidationCandidates {
    /// The nodes, by descending savings per disruption cost.
    by_savings_ratio: Vec<Candidate>,
    /// The total price and disruption cost of each NodePool, indexed by node group. The totals are computed only if
    /// some NodePool has the `Balanced` policy, and are zero otherwise.
    pool_costs: Vec<NodeCosts>,
}

/// The result of a search for underutilized nodes.
pub(crate) struct ConsolidationPlan {
    pub(super) command: Option<ConsolidationCommand>,
    /// The single-node consolidations that the `Balanced` policy rejected during the search.
    pub(super) rejections: Vec<RejectedConsolidation>,
}

/// A consolidation of one node that the `Balanced` policy rejected.
pub(crate) struct RejectedConsolidation {
    pub(super) node: NodeId,
    /// The savings that the consolidation would bring, in US dollars per hour.
    pub(super) savings_usd_per_hour: f64,
    pub(super) score: f64,
}

/// The savings of a command that the `Balanced` policy rejects, and its lowest score in any NodePool.
struct RejectedScore {
    savings_usd_per_hour: f64,
    score: f64,
}

/// The node counts from which a NodePool's remaining disruption budget follows.
#[derive(Clone, Copy, Default)]
struct BudgetCounts {
    initialized: usize,
    unavailable: usize,
}

impl Karpenter {
    /// Returns whether provisioning may have work to do. That is the case if more pods are pending than the last
    /// provisioning run was unable to place.
    pub(super) fn has_pods_to_provision(&self, view: ClusterView<'_>, now: SimTime) -> bool {
        count_pods(&view.pending_pods(now, SimDuration::ZERO)) > self.homeless
    }

    /// Returns a fingerprint of the cluster. A consolidation search can find something new only if the fingerprint has
    /// changed.
    pub(super) fn cluster_fingerprint(&self, view: ClusterView<'_>) -> ConsolidationState {
        ConsolidationState {
            turns: view.scheduler.cache().change_counters(),
            budgets: self.remaining_disruption_budgets(view, DisruptionReason::Underutilized),
            restless: self.restless.len(),
        }
    }

    /// Updates the list of nodes that must not be consolidated yet. A node is listed if it had a pod event within
    /// `consolidateAfter`, or if it is nominated to receive the pods of a draining node.
    pub(super) fn update_consolidation_exclusions(
        &mut self,
        snapshot: &mut ClusterSnapshot<'_>,
        pdbs: BudgetView<'_>,
        now: SimTime,
    ) {
        let (view, mut recently_changed) = (snapshot.view(), Vec::new());
        self.disruption_search_time = now;
        for (id, node) in view.node_pool_nodes() {
            // With `consolidateAfter: Never`, a node never counts as recently changed. Consolidation of other NodePools
            // can therefore always move pods to it (upstream: `IsUnderConsolidateAfter`).
            let pool = view.node_pool(node.group).filter(|pool| !pool.is_consolidation_disabled());
            let consolidate_after = pool.map_or(SimDuration::ZERO, |pool| pool.consolidate_after);
            if consolidate_after > SimDuration::ZERO
                && !self.quiet.observe_and_check_unchanged(now, id, pod_fingerprint(view, node), consolidate_after)
            {
                recently_changed.push(id);
            }
        }
        self.quiet.finish_first_pass();
        self.recently_changed_nodes = recently_changed;
        let nominated = match self.disrupting_nodes().is_empty() {
            true => Vec::new(),
            false => self.simulate_removals(snapshot, pdbs, now, |simulator| simulator.nominated_nodes()),
        };
        self.restless = [nominated, self.recently_changed_nodes.clone()].concat();
    }

    /// Returns a command that removes as many empty nodes as the disruption budgets allow.
    pub(super) fn plan_empty_node_removal(
        &self,
        view: ClusterView<'_>,
        pdbs: BudgetView<'_>,
    ) -> Option<ConsolidationCommand> {
        let empty = view.node_pool_nodes().filter(|(id, _)| self.is_emptiness_candidate(view, pdbs, *id));
        let nodes = self.nodes_within_budgets(view, DisruptionReason::Empty, empty.map(|(id, _)| id));
        (!nodes.is_empty()).then_some(ConsolidationCommand { nodes, reason: Reason::Empty, replacement: None })
    }

    /// Checks `nodes` again after the validation period. Returns the nodes that are still empty and can be removed
    /// within the disruption budgets.
    pub(super) fn validate_empty_nodes(
        &self,
        view: ClusterView<'_>,
        pdbs: BudgetView<'_>,
        nodes: Vec<NodeId>,
    ) -> Vec<NodeId> {
        let is_valid = |node: &NodeId| self.is_emptiness_candidate(view, pdbs, *node);
        self.nodes_within_budgets(view, DisruptionReason::Empty, nodes.into_iter().filter(is_valid))
    }

    /// Returns the drifted nodes. Empty nodes come first, so that pods evicted from other drifted nodes are not
    /// scheduled on them.
    pub(super) fn drift_candidates(&self, view: ClusterView<'_>) -> Vec<NodeId> {
        let mut drifted = self.drifted.clone();
        drifted.sort_by_key(|node| reschedulable_pods_on(view, &view.cluster.nodes[node.index()]).next().is_some());
        drifted
    }

    /// Returns the workloads that keep a drifted node from ever being replaced: their PodDisruptionBudget allows no
    /// eviction even if all replicas are healthy, or their pods have `do-not-disrupt`.
    pub(crate) fn drift_blockers(&self, view: ClusterView<'_>, pdbs: BudgetView<'_>, now: SimTime) -> Vec<String> {
        let nodes = self.drifted.iter().map(|node| &view.cluster.nodes[node.index()]);
        let mut blockers = Vec::new();
        for &id in nodes.filter(|node| can_pods_block_drift(view, node)).flat_map(Node::pods) {
            let pod = &view.cluster.pods[id.index()];
            let blocks = view.has_active_do_not_disrupt(id, now)
                || (pdbs.is_never_evictable(pod.deployment) || pdbs.budget_holding_primary(id).is_some())
                    && !view.tolerates_disrupted_taint(pod);
            let is_long_running = || !Spec::of(view.model).workload(pod.deployment.index()).runs_to_completion();
            if pod.is_service_endpoint() && !pod.is_daemon() && pod.is_active() && blocks && is_long_running() {
                let name = view.model.workload_full_name(pod.deployment.index());
                if !blockers.contains(&name) {
                    blockers.push(name);
                }
            }
        }
        blockers
    }

    /// Returns the NodeClaims that replace a drifted node, or `None` if the node cannot be replaced now. A pod that
    /// cannot be evicted prevents the replacement, unless the NodePool has a `terminationGracePeriod`.
    pub(super) fn plan_drift_replacement(
        &self,
        snapshot: &mut ClusterSnapshot<'_>,
        pdbs: BudgetView<'_>,
        now: SimTime,
        node: NodeId,
    ) -> Option<Vec<NodeClaim>> {
        let view = snapshot.view();
        let state = &view.cluster.nodes[node.index()];
        if !self.is_disruptable(view, node)
            || (can_pods_block_drift(view, state) && !are_pods_evictable(view, pdbs, now, state))
        {
            return None;
        }
        if view.model.static_pool_size(state.group).is_some() {
            return Some(vec![self.claim_for_static_pool(state.group)]);
        }
        self.simulate_removals(snapshot, pdbs, now, |simulator| simulator.plan_drift_replacement(node))
    }

    /// Returns the candidates for consolidation. `priority_of` gives the priority that a pod was admitted with.
    pub(super) fn consolidation_candidates(
        &self,
        view: ClusterView<'_>,
        pdbs: BudgetView<'_>,
        priority_of: impl Fn(&Pod) -> i32,
    ) -> ConsolidationCandidates {
        let costs_of = |node: &Node| {
            let pods = node.pods().iter().map(|id| (*id, &view.cluster.pods[id.index()]));
            let evicted = pods.filter(|(_, pod)| pod.is_active() && !pod.is_daemon());
            let costs = evicted.map(|(id, pod)| {
                eviction_cost_with_deletion_cost(priority_of(pod), view.disruption_rules_of(id).deletion_cost)
            });
            NodeCosts::with_eviction_costs(self.pools.price_of(node.offering), costs.sum())
        };
        let nodes = view.node_pool_nodes().filter(|(id, _)| self.is_underutilization_candidate(view, pdbs, *id));
        let candidates = nodes.map(|(id, node)| Candidate { node: id, group: node.group, stakes: costs_of(node) });
        let mut pool_costs = vec![NOTHING; view.ec2.node_groups().len()];
        if view.model.weighs_consolidation() {
            for (_, node) in view.node_pool_nodes() {
                let pool = &mut pool_costs[node.group.index()];
                *pool = pool.and(costs_of(node));
            }
        }
        ConsolidationCandidates { by_savings_ratio: by_ratio(candidates.collect()), pool_costs }
    }

    /// Tries multi-node consolidation, then single-node consolidation.
    pub(super) fn plan_consolidation(
        &self,
        snapshot: &mut ClusterSnapshot<'_>,
        pdbs: BudgetView<'_>,
        now: SimTime,
        candidates: &ConsolidationCandidates,
    ) -> ConsolidationPlan {
        if candidates.by_savings_ratio.is_empty() {
            return ConsolidationPlan { command: None, rejections: Vec::new() };
        }
        self.simulate_removals(snapshot, pdbs, now, |simulator| {
            match self.consolidate_multiple_nodes(simulator, candidates) {
                Some(command) => ConsolidationPlan { command: Some(command), rejections: Vec::new() },
                None => self.consolidate_single_node(simulator, candidates),
            }
        })
    }

    /// Finds the largest set of nodes that can be consolidated together. The set is a prefix of the sorted candidates
    /// that the disruption budgets allow.
    fn consolidate_multiple_nodes(
        &self,
        simulator: &mut RemovalSimulator<'_, '_>,
        candidates: &ConsolidationCandidates,
    ) -> Option<ConsolidationCommand> {
        let view = simulator.view();
        let nodes = candidates.by_savings_ratio.iter().map(|candidate| candidate.node);
        let within_budget = self.nodes_within_budgets(view, DisruptionReason::Underutilized, nodes);
        let allowed: Vec<Candidate> = candidates
            .by_savings_ratio
            .iter()
            .copied()
            .filter(|candidate| within_budget.contains(&candidate.node))
            .collect();
        let limit = allowed.len().min(view.model.parameters.karpenter.candidates as usize);
        most_together(limit, |count| {
            let prefix = &allowed[..count];
            let command = simulator.try_consolidate(prefix.iter().map(|candidate| candidate.node).collect())?;
            self.rejection_by_balanced_policy(simulator.view(), prefix, &command, candidates)
                .is_none()
                .then_some(command)
        })
    }

    /// Finds the first candidate that can be consolidated by itself. Skips the NodePools whose disruption budget is
    /// used up.
    fn consolidate_single_node(
        &self,
        simulator: &mut RemovalSimulator<'_, '_>,
        candidates: &ConsolidationCandidates,
    ) -> ConsolidationPlan {
        let budgets = self.remaining_disruption_budgets(simulator.view(), DisruptionReason::Underutilized);
        let mut rejections = Vec::new();
        for candidate in interleaved(&candidates.by_savings_ratio)
            .into_iter()
            .filter(|candidate| budgets[candidate.group.index()] > 0)
        {
            let Some(command) = simulator.try_consolidate(vec![candidate.node]) else { continue };
            match self.rejection_by_balanced_policy(simulator.view(), &[candidate], &command, candidates) {
                Some(RejectedScore { savings_usd_per_hour, score }) => {
                    rejections.push(RejectedConsolidation { node: candidate.node, savings_usd_per_hour, score })
                }
                None => return ConsolidationPlan { command: Some(command), rejections },
            }
        }
        ConsolidationPlan { command: None, rejections }
    }

    /// Returns whether a consolidation command is still valid.
    pub(super) fn is_consolidation_still_valid(
        &self,
        snapshot: &mut ClusterSnapshot<'_>,
        pdbs: BudgetView<'_>,
        now: SimTime,
        command: &ConsolidationCommand,
    ) -> bool {
        let view = snapshot.view();
        let valid = command.nodes.iter().copied().filter(|node| self.is_underutilization_candidate(view, pdbs, *node));
        self.nodes_within_budgets(view, DisruptionReason::Underutilized, valid).len() == command.nodes.len()
            && self.simulate_removals(snapshot, pdbs, now, |simulator| simulator.validate_command(command))
    }

    /// Returns the hourly savings and the score of a command if a NodePool with the `Balanced` policy rejects it, and
    /// `None` otherwise. If the command removes nodes of several NodePools, the savings are split among them in
    /// proportion to the price of their removed nodes.
    fn rejection_by_balanced_policy(
        &self,
        view: ClusterView<'_>,
        removed_nodes: &[Candidate],
        command: &ConsolidationCommand,
        candidates: &ConsolidationCandidates,
    ) -> Option<RejectedScore> {
        if !view.model.weighs_consolidation() {
            return None;
        }
        let total = removed_nodes.iter().fold(NOTHING, |sum, candidate| sum.and(candidate.stakes));
        let new = command.replacement.as_ref().and_then(|claim| claim.options(&self.pools[claim.pool]).next());
        let savings = total.price - new.map_or(0.0, |new| new.usd_per_hour);
        let scores = candidates.pool_costs.iter().enumerate().filter_map(|(group, pool)| {
            let group = GroupId(group as u16);
            let is_balanced = view.node_pool(group).is_some_and(|pool| pool.consolidation == Consolidation::Balanced);
            let removed = removed_nodes.iter().filter(|candidate| is_balanced && candidate.group == group);
            let removed = removed.map(|candidate| candidate.stakes).reduce(NodeCosts::and)?;
            let fraction = if total.price > 0.0 { removed.price / total.price } else { 1.0 };
            Some(score(savings * fraction, removed.disruption, *pool))
        });
        let lowest = scores.min_by(f64::total_cmp)?;
        (lowest < BALANCED_THRESHOLD).then_some(RejectedScore { savings_usd_per_hour: savings, score: lowest })
    }

    /// Returns whether a node's own state and annotations allow voluntary disruption (`ValidateNodeDisruptable`). A
    /// cordoned or NotReady node qualifies.
    fn is_disruptable(&self, view: ClusterView<'_>, id: NodeId) -> bool {
        let node = &view.cluster.nodes[id.index()];
        let is_unaffected =
            !self.is_part_of_replacement(id) && !self.is_draining(id) && self.avoided_zone(view) != Some(node.zone);
        let is_protected = || {
            view.node_from_dump(id).is_some_and(|observed| observed.do_not_disrupt)
                || view.model.pool_settings(node.group).is_some_and(|settings| settings.do_not_disrupt)
        };
        is_initialized(node)
            && node.ready().is_some()
            && is_unaffected
            && view.is_node_pool(node.group)
            && !is_protected()
    }

    /// Returns whether a node's NodePool, its recent pod events and its pods' annotations allow consolidation.
    fn is_consolidatable(&self, view: ClusterView<'_>, id: NodeId, node: &Node) -> bool {
        let is_static = view.model.static_pool_size(node.group).is_some();
        let is_enabled = !is_static && view.node_pool(node.group).is_some_and(|pool| !pool.is_consolidation_disabled());
        is_enabled && !self.restless.contains(&id) && !has_do_not_disrupt_pod(view, self.disruption_search_time, node)
    }

    /// Returns whether a node counts as empty, holds no placeholder pods, and may be consolidated.
    fn is_emptiness_candidate(&self, view: ClusterView<'_>, pdbs: BudgetView<'_>, id: NodeId) -> bool {
        let node = &view.cluster.nodes[id.index()];
        self.is_disruptable(view, id)
            && counts_as_empty(view, node)
            && !self.spare_on.contains(&id)
            && self.is_consolidatable(view, id, node)
            && are_pods_evictable(view, pdbs, self.disruption_search_time, node)
    }

    /// Returns whether a node may be consolidated as underutilized. The node must have pods, all of its pods must be
    /// evictable, and its NodePool's policy must not be `WhenEmpty`.
    fn is_underutilization_candidate(&self, view: ClusterView<'_>, pdbs: BudgetView<'_>, id: NodeId) -> bool {
        let node = &view.cluster.nodes[id.index()];
        let consolidates =
            view.node_pool(node.group).is_some_and(|pool| pool.consolidation != Consolidation::WhenEmpty);
        let may_consolidate = consolidates && self.is_consolidatable(view, id, node);
        may_consolidate
            && self.is_disruptable(view, id)
            && !counts_as_empty(view, node)
            && are_pods_evictable(view, pdbs, self.disruption_search_time, node)
    }

    /// Returns how many nodes of a NodePool with `nodes` nodes its disruption budgets allow to be unavailable.
    fn disruption_budget(
        &self,
        view: ClusterView<'_>,
        group: GroupId,
        nodes: usize,
        reason: DisruptionReason,
    ) -> usize {
        let Some(pool) = view.node_pool(group) else { return 0 };
        // Round up, but do not let a floating-point error turn 10 % of 70 nodes into 8.
        let nodes_for = |fraction: f64| (fraction * nodes as f64 - 1e-9).ceil() as usize;
        let listed = view.model.pool_settings(group).into_iter().flat_map(|settings| &settings.budgets);
        let listed = listed.filter(|budget| budget.is_active_for(reason, self.disruption_search_time));
        let allowed = listed.map(|budget| match budget.nodes {
            Amount::Pods(count) => count as usize,
            Amount::Share(fraction) => nodes_for(fraction),
        });
        allowed.fold(nodes_for(pool.budget), usize::min)
    }

    /// Returns how many more nodes may be disrupted for `reason`, indexed by node group. Nodes that have never been
    /// Ready are not counted.
    pub(super) fn remaining_disruption_budgets(&self, view: ClusterView<'_>, reason: DisruptionReason) -> Vec<usize> {
        let mut counts = vec![BudgetCounts::default(); view.ec2.node_groups().len()];
        for (id, node) in view.node_pool_nodes().filter(|(_, node)| node.has_been_ready() && !node.has_startup_taints) {
            // A node that is only cordoned does not count against the budget (upstream:
            // `BuildDisruptionBudgetMapping`).
            let is_ready =
                node.ready() == Some(Ready::True) && view.node_from_dump(id).is_none_or(|observed| !observed.not_ready);
            let pool = &mut counts[node.group.index()];
            pool.initialized += 1;
            if !is_ready || self.is_draining(id) || self.is_awaiting_replacement(id) {
                pool.unavailable += 1;
            }
        }
        let remaining = |(group, BudgetCounts { initialized, unavailable })| {
            self.disruption_budget(view, GroupId(group), initialized, reason).saturating_sub(unavailable)
        };
        (0..).zip(counts).map(remaining).collect()
    }

    /// Returns `nodes` in order, without the nodes that would exceed their NodePool's disruption budget.
    fn nodes_within_budgets(
        &self,
        view: ClusterView<'_>,
        reason: DisruptionReason,
        nodes: impl IntoIterator<Item = NodeId>,
    ) -> Vec<NodeId> {
        // The budgets are computed on first use, because `nodes` is usually empty.
        let mut budgets = None;
        let mut allowed = Vec::new();
        for node in nodes {
            let budgets = budgets.get_or_insert_with(|| self.remaining_disruption_budgets(view, reason));
            let remaining = &mut budgets[view.cluster.nodes[node.index()].group.index()];
            if *remaining > 0 {
                *remaining -= 1;
                allowed.push(node);
            }
        }
        allowed
    }
}

/// Returns the number of a node's active pods, and the last of them. The `consolidateAfter` timer restarts when this
/// changes: when a pod is bound, starts terminating or finishes. DaemonSet pods do not restart it.
/// Source: `nodeclaim/podevents/controller.go`.
fn pod_fingerprint(view: ClusterView<'_>, node: &Node) -> (usize, Option<PodId>) {
    let is_counted = |pod: &PodId| {
        let state = &view.cluster.pods[pod.index()];
        state.is_active() && !state.is_daemon()
    };
    node.pods().iter().copied().filter(is_counted).fold((0, None), |(count, _), pod| (count + 1, Some(pod)))
}

/// Returns whether a pod that cannot be evicted prevents the replacement of a drifted node. It does, unless the node's
/// NodePool has a `terminationGracePeriod`.
fn can_pods_block_drift(view: ClusterView<'_>, node: &Node) -> bool {
    view.node_pool(node.group).is_some_and(|pool| pool.termination_grace_period.is_none())
}

/// Returns whether none of a node's reschedulable pods has an eviction cost (upstream: `Candidate.IsEmpty`). A pod has
/// no cost if its priority or its `pod-deletion-cost` is very low.
fn counts_as_empty(view: ClusterView<'_>, node: &Node) -> bool {
    reschedulable_pods_on(view, node).all(|pod| {
        let priority = view.model.priority(view.cluster.pods[pod.index()].deployment.index());
        eviction_cost_with_deletion_cost(priority, view.disruption_rules_of(pod).deletion_cost) <= 0.0
    })
}

/// Returns the reschedulable pods on a node. A terminating pod counts only if it belongs to a StatefulSet.
/// Source: kubernetes-sigs/karpenter pkg/utils/pod/scheduling.go, IsReschedulable.
fn reschedulable_pods_on(view: ClusterView<'_>, node: &Node) -> impl Iterator<Item = PodId> {
    node.pods().iter().copied().filter(move |pod| {
        let state = &view.cluster.pods[pod.index()];
        let awaits_recreation = || {
            let set = view.model.deployments.get(state.deployment.index());
            state.object() == PodObjectState::Terminating
                && set.is_some_and(|set| set.control.kind == WorkloadKind::StatefulSet)
        };
        !state.is_daemon() && (state.is_active() || awaits_recreation())
    })
}

/// Returns whether an active pod on a node, DaemonSet pods included, has `karpenter.sh/do-not-disrupt`. Follows
/// `ValidatePodsDisruptable`.
fn has_do_not_disrupt_pod(view: ClusterView<'_>, now: SimTime, node: &Node) -> bool {
    let blocks = |pod: &PodId| view.has_active_do_not_disrupt(*pod, now) && view.cluster.pods[pod.index()].is_active();
    node.pods().iter().any(blocks)
}

/// Returns whether neither a PodDisruptionBudget nor `do-not-disrupt` blocks the eviction of a node's pods.
fn are_pods_evictable(view: ClusterView<'_>, pdbs: BudgetView<'_>, now: SimTime, node: &Node) -> bool {
    let is_blocked = |pod: &PodId| {
        let state = &view.cluster.pods[pod.index()];
        !state.is_daemon() && pdbs.eviction_refusal(*pod).is_some() && !view.tolerates_disrupted_taint(state)
    };
    !has_do_not_disrupt_pod(view, now, node) && !node.pods().iter().any(is_blocked)
}
