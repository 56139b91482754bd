//! Simulates removing nodes, to find out whether their pods fit elsewhere and which nodes would replace them.
//!
//! Source: `kubernetes-sigs/karpenter pkg/controllers/disruption/helpers.go`, `SimulateScheduling`.
//!
//! Left out: pending pods, which upstream places in the same simulation. Consolidation waits for them instead.

use crate::engine::controllers::budget_view::BudgetView;
use crate::engine::node_autoscaling::cluster_view::ClusterView;
use crate::engine::node_autoscaling::karpenter::node_claim::{NodeClaim, ReplacedNode};
use crate::engine::node_autoscaling::karpenter::provisioning::{assigned_nodes, reschedulable_pods};
use crate::engine::node_autoscaling::karpenter::scheduling::{
    NodeState, PodGroupAssignment, PodSource, Scheduler, SchedulingCapacity,
};
use crate::engine::node_autoscaling::karpenter::state::{ConsolidationCommand, Karpenter, Reason};
use crate::engine::node_autoscaling::simulation::ClusterSnapshot;
use crate::ids::NodeId;
use sim_kernel::SimTime;

/// Simulates node removals. In its cluster snapshot, the pods on nodes that are already being deleted have moved to
/// other nodes.
pub(super) struct RemovalSimulator<'a, 'c> {
    karpenter: &'a Karpenter,
    snapshot: &'a mut ClusterSnapshot<'c>,
    pdbs: BudgetView<'a>,
    capacity: SchedulingCapacity<'a>,
    pods_from_deleting_nodes: Vec<PodGroupAssignment>,
    now: SimTime,
}

impl Karpenter {
    /// Calls `simulate` with a simulator of the current cluster.
    ///
    /// The pods on nodes that are already being deleted are moved to other nodes once, before the call. Upstream moves
    /// them again for each consolidation candidate. The result is the same, because Karpenter nominates the nodes that
    /// receive these pods, and never chooses a nominated node as a candidate.
    pub(super) fn simulate_removals<'c, T>(
        &self,
        snapshot: &mut ClusterSnapshot<'c>,
        pdbs: BudgetView<'_>,
        now: SimTime,
        simulate: impl FnOnce(&mut RemovalSimulator<'_, 'c>) -> T,
    ) -> T {
        let mut moved =
            reschedulable_pods(snapshot.view(), pdbs, now, &self.disrupting_nodes(), PodSource::DeletingNode);
        let avoided_zone = self.avoided_zone(snapshot.view());
        let available_options = |pool: &_| self.available_options(pool, avoided_zone, now);
        snapshot.simulate_and_revert(|snapshot| {
            let capacity = self.prepare_scheduling_capacity(snapshot, &available_options);
            let scheduler = Scheduler::new(
                snapshot.placement_mut(),
                &capacity,
                capacity.pool_usage.clone(),
                self.domain_tie_breaker(now),
            );
            // Discard the resulting NodeClaims, because provisioning launches the nodes that these pods need.
            scheduler.solve(&mut moved, usize::MAX);
            simulate(&mut RemovalSimulator {
                karpenter: self,
                snapshot,
                pdbs,
                capacity,
                pods_from_deleting_nodes: moved,
                now,
            })
        })
    }
}

impl RemovalSimulator<'_, '_> {
    pub(super) fn view(&self) -> ClusterView<'_> {
        self.snapshot.view()
    }

    /// Returns the nodes that will receive pods from the nodes that are being deleted.
    pub(super) fn nominated_nodes(&self) -> Vec<NodeId> {
        assigned_nodes(self.pods_from_deleting_nodes.iter())
    }

    /// Returns the NodeClaims that replace a drifted node. The replacements may cost more than the node.
    pub(super) fn plan_drift_replacement(&mut self, node: NodeId) -> Option<Vec<NodeClaim>> {
        // Consolidation moves no pods to a node whose `consolidateAfter` period is still running, but drift replacement
        // may.
        for state in self.capacity.node_states.iter_mut().filter(|state| **state == NodeState::RecentlyChanged) {
            *state = NodeState::Initialized;
        }
        self.simulate_removal(&[node], usize::MAX, None)
    }

    /// Returns the command that consolidates `nodes`, if their pods fit on the other nodes plus at most one cheaper
    /// node (`computeConsolidation`).
    pub(super) fn try_consolidate(&mut self, nodes: Vec<NodeId>) -> Option<ConsolidationCommand> {
        let price_of = |node: &NodeId| self.capacity.pools.price_of(self.view().cluster.nodes[node.index()].offering);
        let usd_per_hour = nodes.iter().map(price_of).sum();
        let replacement = match self.simulate_removal(&nodes, 1, Some(usd_per_hour))?.pop() {
            Some(claim) => Some(self.restrict_to_cheaper(&nodes, claim)?),
            None => None,
        };
        Some(ConsolidationCommand { nodes, reason: Reason::Underutilized, replacement })
    }

    /// Returns whether a consolidation command is still valid (upstream: `validateCommand`). The command's nodes must
    /// still be removable, and every instance type of the replacement must still fit the evicted pods.
    pub(super) fn validate_command(&mut self, command: &ConsolidationCommand) -> bool {
        match (self.simulate_removal(&command.nodes, 1, None).map(|mut claims| claims.pop()), &command.replacement) {
            (Some(None), None) => true,
            (Some(Some(recomputed)), Some(claim)) if recomputed.pool == claim.pool => {
                let pool = &self.capacity.pools[claim.pool];
                let options_of = |instance_type: u32| &pool.options_by_instance_type[instance_type as usize];
                claim.options(pool).all(|option| recomputed.allows_any(options_of(option.instance_type_id)))
            }
            _ => false,
        }
    }

    /// Simulates the removal of `nodes`, and returns the NodeClaims that their pods need. Returns `None` if more than
    /// `max_claims` NodeClaims are needed. Also returns `None` if a pod fits nowhere or is placed on a node that is
    /// still starting.
    fn simulate_removal(
        &mut self,
        nodes: &[NodeId],
        max_claims: usize,
        max_usd_per_hour: Option<f64>,
    ) -> Option<Vec<NodeClaim>> {
        // The pods of the nodes that are already being deleted must fit too (upstream: `AllNonPendingPodsScheduled`).
        if self.pods_from_deleting_nodes.iter().any(|pods| pods.unscheduled.count > 0) {
            return None;
        }
        let view = self.snapshot.view();
        let mut pods = reschedulable_pods(view, self.pdbs, self.now, nodes, PodSource::DisruptionCandidate);
        pods.extend(self.karpenter.placeholder_pods(view));
        let mut usage = self.capacity.pool_usage.clone();
        for node in nodes.iter().map(|node| &view.cluster.nodes[node.index()]) {
            let pool = self.karpenter.pools.index_of(node.group);
            usage[pool] = usage[pool] - view.instance_size_of(node);
        }
        let claims = self.snapshot.simulate_and_revert(|snapshot| {
            let placement = snapshot.placement_mut();
            for &node in nodes {
                placement.simulate_node_deletion(node);
            }
            Scheduler::new(placement, &self.capacity, usage, self.karpenter.domain_tie_breaker(self.now))
                .with_price_limit(max_usd_per_hour)
                .solve(&mut pods, max_claims)
        })?;
        let is_in_flight = |node: &NodeId| self.capacity.node_states[node.index()] == NodeState::InFlight;
        // Only the evicted pods must find a node. The placeholder pods of capacity buffers count as pending pods, which
        // never block a disruption.
        let mut evicted = pods.iter().filter(|pods| pods.source == PodSource::DisruptionCandidate);
        evicted.all(|pods| pods.unscheduled.count == 0 && !pods.nodes.iter().any(is_in_flight)).then_some(claims)
    }

    fn restrict_to_cheaper(&self, nodes: &[NodeId], claim: NodeClaim) -> Option<NodeClaim> {
        let (view, pool) = (self.view(), &self.capacity.pools[claim.pool]);
        let cluster = &view.model.cluster;
        let describe = |node: &NodeId| {
            let id = view.cluster.nodes[node.index()].offering;
            let offering = cluster.offering(id);
            ReplacedNode {
                usd_per_hour: self.capacity.pools.price_of(id),
                is_spot: offering.spot,
                may_match_replacement_type: nodes.len() > 1
                    && claim.allows_any(pool.options_of_instance_type(&offering.instance_type)),
            }
        };
        let replaced: Vec<ReplacedNode> = nodes.iter().map(describe).collect();
        claim.restrict_to_cheaper_than(pool, &replaced, &view.model.parameters.karpenter)
    }
}
