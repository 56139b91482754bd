//! Karpenter's scheduling simulation, which provisioning, consolidation and drift share.
//!
//! Pods are placed one by one, largest first. A pod first tries the existing and in-flight nodes, then the NodeClaims
//! that this simulation has created, and then a new NodeClaim of the first NodePool that fits. If all of these fail,
//! one of the pod's scheduling preferences is dropped and the pod tries again.
//!
//! Source: `kubernetes-sigs/karpenter pkg/controllers/provisioning/scheduling/scheduler.go`.
//!
//! Left out: the time limit of a simulation. Unlike upstream, this simulation knows the volume limits of new nodes.

mod open_claim;
mod topology;

use crate::engine::node_autoscaling::instance_size::InstanceSize;
use crate::engine::node_autoscaling::karpenter::node_claim::NodeClaim;
use crate::engine::node_autoscaling::karpenter::node_pool::NodePool;
use crate::engine::node_autoscaling::karpenter::node_pools::NodePools;
use crate::engine::node_autoscaling::karpenter::option_set::OptionSet;
use crate::engine::node_autoscaling::simulation::EquivalentPods;
use crate::engine::scheduler::framework::{FirstFitCursor, NodeList, Placement, PodRequirements, RejectionScope};
use crate::ids::NodeId;
use open_claim::{IncomingPod, OpenClaim};
use sim_kernel::Draw;
use std::cell::OnceCell;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use topology::Topology;

/// The reason why pods need a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PodSource {
    Pending,
    /// The pods' node is already being removed.
    DeletingNode,
    /// The pods' node is a candidate for disruption.
    DisruptionCandidate,
    /// The pods are the placeholders of a capacity buffer.
    CapacityBuffer,
}

/// A group of equivalent pods, and the nodes and NodeClaims that the scheduling simulation has assigned them to.
#[derive(Clone, Debug)]
pub(super) struct PodGroupAssignment {
    pub(super) source: PodSource,
    /// The pods that fit nowhere so far.
    pub(super) unscheduled: EquivalentPods,
    /// The assigned node of each pod that was placed on an existing or in-flight node.
    pub(super) nodes: Vec<NodeId>,
    /// The index of the assigned NodeClaim of each pod that needs a new node.
    pub(super) claims: Vec<usize>,
}

impl PodGroupAssignment {
    pub(super) fn new(source: PodSource, pods: EquivalentPods) -> Self {
        PodGroupAssignment { source, unscheduled: pods, nodes: Vec::new(), claims: Vec::new() }
    }
}

/// The state of an existing node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum NodeState {
    #[default]
    Initialized,
    /// The node has been launched, but is not Ready yet or still has startup taints.
    InFlight,
    /// The node had a pod event within `consolidateAfter`. Consolidation moves no pods to such a node.
    RecentlyChanged,
}

/// A function that returns the launch options of a NodePool that can be used now.
pub(super) type AvailableOptionsFn<'a> = dyn Fn(&NodePool) -> OptionSet + 'a;

/// The nodes and NodePools that a scheduling simulation can use.
pub(super) struct SchedulingCapacity<'a> {
    pub(super) pools: &'a NodePools,
    /// The initialized nodes, then those in flight.
    pub(super) nodes: NodeList,
    /// The state of each node, indexed by node ID.
    pub(super) node_states: Vec<NodeState>,
    pub(super) find_available_options: &'a AvailableOptionsFn<'a>,
    /// The result of `find_available_options` for each NodePool that a pod has tried.
    pub(super) available_options: Vec<OnceCell<OptionSet>>,
    /// The total size of each NodePool's nodes.
    pub(super) pool_usage: Vec<InstanceSize>,
    /// Whether `MIN_VALUES_POLICY` is `BestEffort`.
    pub(super) relaxes_min_values: bool,
}

/// One scheduling simulation. It binds pods in the simulated kube-scheduler's cache, and the caller must revert these
/// bindings afterwards.
pub(super) struct Scheduler<'a> {
    placement: &'a mut Placement,
    capacity: &'a SchedulingCapacity<'a>,
    pool_usage: Vec<InstanceSize>,
    claims: Vec<OpenClaim>,
    topology: Topology,
    tie_breaker: Draw,
    /// The price below which each NodeClaim must keep a launch option.
    max_usd_per_hour: Option<f64>,
}

/// The state of the search for a node for a group of equivalent pods. It tracks the nodes and NodeClaims that have not
/// rejected the pods yet. The pods get one such search with all of their scheduling preferences, and another after each
/// preference that is dropped.
#[derive(Default)]
struct PlacementAttempt {
    node_cursor: FirstFitCursor,
    /// The NodeClaims to try, as (pod count, index), with the fewest pods first. A pod count can be stale, and is
    /// updated when its entry is popped.
    claims: BinaryHeap<Reverse<(u32, usize)>>,
    queued_claim_count: usize,
    /// The NodePools in which no launch option fits the pods, regardless of topology constraints.
    ruled_out_pools: Vec<usize>,
}

impl PlacementAttempt {
    /// Starts the search for another group of pods, and keeps the allocated memory.
    fn restart(&mut self) {
        self.node_cursor.restart();
        self.claims.clear();
        self.queued_claim_count = 0;
        self.ruled_out_pools.clear();
    }
}

impl<'a> Scheduler<'a> {
    /// Starts a simulation. `usage` is the capacity that already counts toward each NodePool's limits. `draw` breaks
    /// ties between topology domains.
    pub(super) fn new(
        placement: &'a mut Placement,
        capacity: &'a SchedulingCapacity<'a>,
        usage: Vec<InstanceSize>,
        draw: Draw,
    ) -> Self {
        Scheduler {
            placement,
            capacity,
            pool_usage: usage,
            claims: Vec::new(),
            topology: Topology::default(),
            tie_breaker: draw,
            max_usd_per_hour: None,
        }
    }

    /// Makes [`Scheduler::solve`] give up once a NodeClaim has no option below a price. More pods never make it
    /// cheaper.
    pub(super) fn with_price_limit(self, max_usd_per_hour: Option<f64>) -> Self {
        Scheduler { max_usd_per_hour, ..self }
    }

    fn exceeds_price_limit(&self) -> bool {
        self.max_usd_per_hour
            .is_some_and(|limit| self.claims.iter().any(|it| it.costs_at_least(self.capacity.pools, limit)))
    }

    /// Assigns the pods to nodes, and returns the new NodeClaims that the pods need (upstream: `Solve`). Returns `None`
    /// as soon as more than `max_claims` NodeClaims are needed, or a NodeClaim exceeds the price limit.
    pub(super) fn solve(mut self, pods: &mut [PodGroupAssignment], max_claims: usize) -> Option<Vec<NodeClaim>> {
        pods.sort_by_key(|pods| {
            let [milli_cpu, memory_mib, ..] = self.placement.requests_of(pods.unscheduled.key.workload);
            Reverse((milli_cpu, memory_mib))
        });
        // Retry the unplaced pods as long as other pods are being placed. An unplaced pod may have affinity to a pod
        // that is placed later.
        let mut attempts = Vec::new();
        let mut has_progressed = true;
        while has_progressed {
            has_progressed = false;
            for pods in pods.iter_mut().filter(|pods| pods.unscheduled.count > 0) {
                if pods.source == PodSource::Pending && self.placement.is_ignored_by_karpenter(pods.unscheduled.key) {
                    continue;
                }
                let all_steps = self.placement.relaxation_steps(pods.unscheduled.key);
                // The last step tolerates PreferNoSchedule taints, so it is skipped if no NodePool has one.
                let steps = match all_steps.split_last() {
                    Some((_, earlier)) if !self.capacity.pools.has_prefer_no_schedule_taint() => earlier,
                    _ => &all_steps[..],
                };
                attempts.resize_with(steps.len().max(attempts.len()), PlacementAttempt::default);
                attempts.iter_mut().for_each(PlacementAttempt::restart);
                while pods.unscheduled.count > 0
                    && steps.iter().zip(&mut attempts).any(|(step, attempt)| self.try_place_pod(pods, step, attempt))
                {
                    pods.unscheduled.count -= 1;
                    has_progressed = true;
                    if self.claims.len() > max_claims || self.exceeds_price_limit() {
                        return None;
                    }
                }
            }
        }
        Some(self.claims.into_iter().map(|claim| claim.finish(self.capacity.pools)).collect())
    }

    /// Tries to place one pod under `requirements`. Returns whether the pod was placed.
    fn try_place_pod(
        &mut self,
        pods: &mut PodGroupAssignment,
        requirements: &PodRequirements,
        attempt: &mut PlacementAttempt,
    ) -> bool {
        let EquivalentPods { key, volume_zone, .. } = pods.unscheduled;
        let constraints = self.topology.constraints_for_pod(self.placement, self.capacity.pools, key, requirements);
        let pools = self.capacity.pools.matching(self.placement, requirements.node);
        let pod = IncomingPod { key, volume_zone, requirements: requirements.node, pools, constraints };
        if let Some(node) = self.find_existing_node(&pod, pods.source, &mut attempt.node_cursor) {
            self.placement.simulate_binding(key, node);
            pods.nodes.push(node);
            return true;
        }
        let Some(claim) = self.add_to_open_claim(&pod, attempt).or_else(|| self.add_to_new_claim(&pod, attempt)) else {
            return false;
        };
        self.topology.record_pod(self.placement.selectors_matching(key), self.claims[claim].allowed_domains());
        pods.claims.push(claim);
        true
    }

    fn find_existing_node(
        &self,
        pod: &IncomingPod<'_>,
        source: PodSource,
        cursor: &mut FirstFitCursor,
    ) -> Option<NodeId> {
        let check_node = self.placement.node_check(pod.key, pod.volume_zone);
        self.capacity.nodes.find(cursor, self.placement.class_filter(pod.requirements), |node| {
            let state = self.capacity.node_states[node.index()];
            if state == NodeState::RecentlyChanged && source == PodSource::DisruptionCandidate {
                return Err(RejectionScope::ThisNode);
            }
            check_node(node, state == NodeState::InFlight)?;
            pod.constraints.check_node(self.placement, node)
        })
    }

    /// Adds a pod to a NodeClaim that this simulation has already created. Among the NodeClaims that fit the pod, picks
    /// the one with the fewest pods.
    fn add_to_open_claim(&mut self, pod: &IncomingPod<'_>, attempt: &mut PlacementAttempt) -> Option<usize> {
        let new_claims = std::mem::replace(&mut attempt.queued_claim_count, self.claims.len())..self.claims.len();
        attempt.claims.extend(new_claims.map(|index| Reverse((self.claims[index].pod_count(), index))));
        let (mut found, mut still_eligible) = (None, Vec::new());
        while found.is_none()
            && let Some(Reverse((pods, index))) = attempt.claims.pop()
        {
            let claim = &mut self.claims[index];
            if claim.pod_count() != pods {
                attempt.claims.push(Reverse((claim.pod_count(), index)));
                continue;
            }
            match claim.try_add_pod(self.placement, self.capacity.pools, pod, &mut self.tie_breaker) {
                Ok(()) => {
                    found = Some(index);
                    attempt.claims.push(Reverse((claim.pod_count(), index)));
                }
                Err(RejectionScope::NodesWithSameLabels) => still_eligible.push(Reverse((pods, index))),
                Err(RejectionScope::ThisNode) => {}
            }
        }
        attempt.claims.extend(still_eligible);
        found
    }

    /// Creates a NodeClaim for a pod. Uses the first NodePool that can launch a suitable node without exceeding the
    /// NodePool's limits.
    fn add_to_new_claim(&mut self, pod: &IncomingPod<'_>, attempt: &mut PlacementAttempt) -> Option<usize> {
        let SchedulingCapacity { pools, find_available_options, available_options, relaxes_min_values, .. } =
            self.capacity;
        for &(index, _) in &pod.pools.options {
            let (pool, usage) = (&pools[index], &mut self.pool_usage[index]);
            if attempt.ruled_out_pools.contains(&index) || !pod.constraints.allows_any_domain_of(&pool.topology_domains)
            {
                continue;
            }
            let mut options = available_options[index].get_or_init(|| find_available_options(pool)).clone();
            pool.retain_within_limits(&mut options, *usage);
            let mut claim = OpenClaim::new(pools, index, options, *relaxes_min_values);
            match claim.try_add_pod(self.placement, pools, pod, &mut self.tie_breaker) {
                Ok(()) => {
                    // EC2 has not chosen an instance type yet, so the largest possible type counts toward the
                    // NodePool's limits (upstream: `subtractMax`).
                    *usage = *usage + claim.largest_limited_size(pool);
                    self.claims.push(claim);
                    return Some(self.claims.len() - 1);
                }
                Err(RejectionScope::ThisNode) => attempt.ruled_out_pools.push(index),
                Err(RejectionScope::NodesWithSameLabels) => {}
            }
        }
        None
    }
}
