//! Karpenter's provisioning decision. It computes the NodeClaims needed for pending pods, for pods on nodes that are
//! being deleted, and for capacity buffers.
//!
//! Source: `kubernetes-sigs/karpenter pkg/controllers/provisioning/provisioner.go`.

use crate::engine::cluster::node::{Instance, Node, Ready};
use crate::engine::cluster::pod::PodObjectState;
use crate::engine::controllers::budget_view::BudgetView;
use crate::engine::node_autoscaling::cluster_view::ClusterView;
use crate::engine::node_autoscaling::instance_size::InstanceSize;
use crate::engine::node_autoscaling::karpenter::node_claim::NodeClaim;
use crate::engine::node_autoscaling::karpenter::scheduling::{
    AvailableOptionsFn, NodeState, PodGroupAssignment, PodSource, Scheduler, SchedulingCapacity,
};
use crate::engine::node_autoscaling::karpenter::state::Karpenter;
use crate::engine::node_autoscaling::simulation::{ClusterSnapshot, EquivalentPods};
use crate::engine::scheduler::framework::NodeList;
use crate::ids::{GroupId, NodeId, PodId, WorkloadId};
use crate::plan::ZoneId;
use sim_kernel::{Draw, SimDuration, SimTime, StreamId};
use std::cell::OnceCell;

const TOPOLOGY_DOMAIN_STREAM: StreamId = StreamId::new("karpenter/topology-domain");

/// The result of a provisioning run.
pub(crate) struct ProvisioningPlan {
    /// The nodes to launch.
    pub(super) claims: Vec<NodeClaim>,
    assignments: Vec<PodGroupAssignment>,
}

impl ProvisioningPlan {
    /// Returns the number of pods that are assigned to new NodeClaims. Only pods whose [`PodSource`] is in `sources`
    /// are counted.
    pub(super) fn count_pods_on_claims(&self, sources: &[PodSource]) -> usize {
        self.assignments.iter().filter(|pods| sources.contains(&pods.source)).map(|pods| pods.claims.len()).sum()
    }

    /// Returns the number of pods that are assigned to the new NodeClaims of each NodePool.
    pub(super) fn pods_by_pool(&self, pools: usize) -> Vec<usize> {
        let mut counts = vec![0; pools];
        for &claim in self.assignments.iter().flat_map(|pods| &pods.claims) {
            counts[self.claims[claim].pool] += 1;
        }
        counts
    }

    /// Returns the pending pods that are assigned to one of the first `requested` NodeClaims.
    pub(super) fn pending_pods_on_claims(&self, requested: usize) -> Vec<EquivalentPods> {
        let pending = self.assignments.iter().filter(|pods| pods.source == PodSource::Pending);
        let helped = pending.map(|pods| {
            let count = pods.claims.iter().filter(|claim| **claim < requested).count() as u32;
            EquivalentPods { count, ..pods.unscheduled }
        });
        helped.collect()
    }

    /// Returns the number of pods that fit on no node or NodeClaim. The placeholder pods of capacity buffers are not
    /// counted.
    pub(super) fn unscheduled_pod_count(&self) -> u32 {
        self.assignments
            .iter()
            .filter(|pods| pods.source != PodSource::CapacityBuffer)
            .map(|pods| pods.unscheduled.count)
            .sum()
    }

    /// Returns the number of pods that the scheduling simulation has gone through.
    pub(super) fn simulated_pod_count(&self) -> u64 {
        self.assignments
            .iter()
            .map(|it| (it.nodes.len() + it.claims.len()) as u64 + u64::from(it.unscheduled.count))
            .sum()
    }

    /// Returns the existing and in-flight nodes that hold placeholder pods of capacity buffers.
    pub(super) fn buffer_nodes(&self) -> Vec<NodeId> {
        assigned_nodes(self.assignments.iter().filter(|pods| pods.source == PodSource::CapacityBuffer))
    }
}

/// Returns the distinct nodes that pods were assigned to.
pub(super) fn assigned_nodes<'a>(pods: impl Iterator<Item = &'a PodGroupAssignment>) -> Vec<NodeId> {
    let mut nodes: Vec<NodeId> = pods.flat_map(|pods| &pods.nodes).copied().collect();
    nodes.sort_unstable();
    nodes.dedup();
    nodes
}

impl Karpenter {
    /// Plans the nodes for the pending pods, for the pods on nodes that are being deleted, and for the capacity
    /// buffers.
    pub(super) fn plan_provisioning(
        &self,
        snapshot: &mut ClusterSnapshot<'_>,
        pdbs: BudgetView<'_>,
        now: SimTime,
    ) -> ProvisioningPlan {
        let view = snapshot.view();
        let pending = view.pending_pods(now, SimDuration::ZERO);
        let mut pods: Vec<_> =
            pending.into_iter().map(|pods| PodGroupAssignment::new(PodSource::Pending, pods)).collect();
        pods.extend(reschedulable_pods(view, pdbs, now, &self.disrupting_nodes(), PodSource::DeletingNode));
        let avoided_zone = self.avoided_zone(view);
        self.plan_nodes_for(snapshot, pods, self.domain_tie_breaker(now), &|pool| {
            self.available_options(pool, avoided_zone, now)
        })
    }

    /// Plans the nodes for `pods` and the capacity buffers.
    pub(super) fn plan_nodes_for(
        &self,
        snapshot: &mut ClusterSnapshot<'_>,
        mut pods: Vec<PodGroupAssignment>,
        draw: Draw,
        available_options: &AvailableOptionsFn<'_>,
    ) -> ProvisioningPlan {
        pods.extend(self.placeholder_pods(snapshot.view()));
        let claims = snapshot.simulate_and_revert(|snapshot| {
            let capacity = self.prepare_scheduling_capacity(snapshot, available_options);
            Scheduler::new(snapshot.placement_mut(), &capacity, capacity.pool_usage.clone(), draw)
                .solve(&mut pods, usize::MAX)
        });
        ProvisioningPlan { claims: claims.expect("the number of NodeClaims is not limited"), assignments: pods }
    }

    /// Returns the nodes and NodePools that a scheduling simulation can use. Also prepares the forked snapshot: removes
    /// the nodes that are being deleted, and marks in-flight nodes as Ready.
    pub(super) fn prepare_scheduling_capacity<'a>(
        &'a self,
        snapshot: &mut ClusterSnapshot<'_>,
        find_available_options: &'a AvailableOptionsFn<'a>,
    ) -> SchedulingCapacity<'a> {
        let mut is_deleting = vec![false; snapshot.view().cluster.nodes.len()];
        for node in self.disrupting_nodes() {
            is_deleting[node.index()] = true;
            snapshot.placement_mut().simulate_node_deletion(node);
        }
        let view = snapshot.view();
        let mut states = vec![NodeState::Initialized; is_deleting.len()];
        for node in &self.recently_changed_nodes {
            states[node.index()] = NodeState::RecentlyChanged;
        }
        let mut usage = vec![InstanceSize::default(); self.pools.len()];
        let mut in_flight: Vec<(NodeId, Vec<WorkloadId>)> = Vec::new();
        for (id, node) in view.node_pool_nodes().filter(|(id, _)| !is_deleting[id.index()]) {
            let pool = self.pools.index_of(node.group);
            usage[pool] = usage[pool] + view.instance_size_of(node);
            if !is_initialized(node) && !node.is_cordoned_or_out_of_service() && !node.is_deleted() {
                states[id.index()] = NodeState::InFlight;
                in_flight.push((id, node.pods().iter().map(|pod| view.cluster.pods[pod.index()].deployment).collect()));
            }
        }
        let placement = view.scheduler.cache();
        let is_usable = |node: &NodeId| placement.has_node_object(*node) && states[node.index()] != NodeState::InFlight;
        let initialized = view.nodes().map(|(id, _)| id).filter(is_usable);
        let nodes = NodeList::new(placement, initialized.chain(in_flight.iter().map(|(node, _)| *node)));
        for (node, workloads) in in_flight {
            snapshot.placement_mut().simulate_node_ready(node, |daemon_set| !workloads.contains(&daemon_set));
        }
        SchedulingCapacity {
            pools: &self.pools,
            nodes,
            node_states: states,
            find_available_options,
            available_options: vec![OnceCell::new(); self.pools.len()],
            pool_usage: usage,
            relaxes_min_values: snapshot.model().objects.node_autoscaling.karpenter.relaxes_min_values,
        }
    }

    /// Returns the random number generator that breaks ties between topology domains.
    pub(super) fn domain_tie_breaker(&self, now: SimTime) -> Draw {
        self.key.draw(TOPOLOGY_DOMAIN_STREAM, 0, now.as_nanos())
    }

    /// Returns the zone that Karpenter avoids because of a zonal shift.
    pub(super) fn avoided_zone(&self, view: ClusterView<'_>) -> Option<ZoneId> {
        let zone = self.shifted?;
        (view.model.parameters.karpenter.zonal_shift || view.model.has_auto_mode()).then_some(zone)
    }

    /// Returns a NodeClaim for a static NodePool. The NodeClaim allows all offerings and zones of the NodePool.
    pub(super) fn claim_for_static_pool(&self, group: GroupId) -> NodeClaim {
        let pool = self.pools.index_of(group);
        NodeClaim::new(&self.pools, pool, self.pools[pool].all_options())
    }
}

/// Returns whether a node is initialized: it has become Ready, and its startup taints have been removed.
pub(super) fn is_initialized(node: &Node) -> bool {
    // A Ready node keeps its not-ready taint for a few seconds.
    let awaits_untainting = node.ready() == Some(Ready::True) && node.is_tainted();
    node.has_been_ready() && node.instance() != Instance::Terminated && !awaits_untainting && !node.has_startup_taints
}

/// Returns the pods that need another node if `nodes` are removed (upstream: `IsCurrentlyReschedulable`). Pods that can
/// never be evicted are left out. A terminating StatefulSet pod is included, so that a new node is launched before the
/// pod is recreated.
pub(super) fn reschedulable_pods(
    view: ClusterView<'_>,
    pdbs: BudgetView<'_>,
    now: SimTime,
    nodes: &[NodeId],
    source: PodSource,
) -> Vec<PodGroupAssignment> {
    let needs_node = |pod: &PodId| {
        let state = &view.cluster.pods[pod.index()];
        let is_never_evictable = || {
            view.has_active_do_not_disrupt(*pod, now)
                || pdbs.is_never_evictable(state.deployment) && !view.tolerates_disrupted_taint(state)
        };
        let awaits_recreation = state.object() == PodObjectState::Terminating
            && view.cluster.stateful_set_index(state.deployment).is_some();
        state.is_active() && !state.is_daemon() && !is_never_evictable() || awaits_recreation
    };
    let pods = nodes.iter().flat_map(|node| view.cluster.nodes[node.index()].pods()).copied().filter(needs_node);
    view.group_equivalent_pods(pods).into_iter().map(|pods| PodGroupAssignment::new(source, pods)).collect()
}
