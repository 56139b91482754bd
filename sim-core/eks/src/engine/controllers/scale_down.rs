//! The choice of pods that a ReplicaSet deletes in a scale-down. Follows `getPodsToDelete` in
//! `pkg/controller/replicaset` and `ActivePodsWithRanks` in `pkg/controller/controller_utils.go`.
//!
//! Pods on nodes with many replicas are deleted first. The pods are ranked once and not again after each deletion, so
//! one scale-down can delete all replicas on such a node. Topology spread constraints are ignored.
//!
//! # Scale-down order
//!
//! 1. Unscheduled pods, then Pending pods, then pods that are not Ready
//! 2. Pods on the nodes that run the most replicas of the Deployment
//! 3. Pods that have been Ready for the shortest time, on a logarithmic scale
//! 4. The remaining pods, at random

use crate::engine::cluster::ClusterState;
use crate::engine::cluster::pod::{Pod, PodObjectState};
use crate::ids::{NodeId, PodId, ReplicaSetId};
use sim_kernel::{RunKey, SimTime, StreamId};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// The source of the random numbers that replace pod UIDs. The upstream controller compares UIDs to break ties.
const POD_UID_STREAM: StreamId = StreamId::new("pod/uid");

/// The sort key that decides which pods are deleted first. The fields are compared from top to bottom, and the pod with
/// the smallest key is deleted first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct DeletionRank {
    is_bound: bool,
    is_running: bool,
    is_ready: bool,
    /// The number of active pods of the same Deployment on this pod's node.
    replicas_on_same_node: Reverse<u32>,
    /// The number of container restarts of an unready pod. It is 0 for a Ready pod, so that Ready pods are ordered by
    /// `log2_age` instead. The pod's generation, which grows with each restart, stands in for the count.
    restarts: Reverse<u32>,
    /// The base-2 logarithm of how long the pod has been Ready, in nanoseconds. For an unready pod, its age is used
    /// instead (`logarithmicRankDiff`).
    log2_age: u32,
    uid: u64,
}

/// Returns the `count` pods that a ReplicaSet deletes first.
pub(super) fn pods_to_delete(
    cluster: &ClusterState,
    key: RunKey,
    now: SimTime,
    set: ReplicaSetId,
    count: u32,
) -> Vec<PodId> {
    let active_pods = |set: ReplicaSetId| {
        let pods = cluster.replica_sets[set.index()].pods().iter();
        pods.map(|id| (*id, &cluster.pods[id.index()])).filter(|(_, pod)| pod.is_active())
    };
    let deployment = &cluster.deployments[cluster.replica_sets[set.index()].deployment.index()];
    let mut pods_on_node: BTreeMap<Option<NodeId>, u32> = BTreeMap::new();
    for (_, pod) in deployment.replica_sets().iter().flat_map(|related| active_pods(*related)) {
        *pods_on_node.entry(bound_node(pod)).or_default() += 1;
    }
    let rank = |pod: &Pod| {
        let since = if pod.is_ready() { pod.ready_since } else { Some(pod.created).filter(|at| *at > SimTime::ZERO) };
        DeletionRank {
            is_bound: bound_node(pod).is_some(),
            is_running: !pod.is_pending(),
            is_ready: pod.is_ready(),
            replicas_on_same_node: Reverse(pods_on_node[&bound_node(pod)]),
            restarts: Reverse(if pod.is_ready() { 0 } else { pod.generation() }),
            // Pods that exist at the start of the run count as older than all others.
            log2_age: since.map_or(u32::MAX, |since| now.saturating_since(since).as_nanos().max(1).ilog2()),
            uid: key.draw(POD_UID_STREAM, pod.entity(), 0).uniform().to_bits(),
        }
    };
    let mut ranked: Vec<(DeletionRank, PodId)> = active_pods(set).map(|(id, pod)| (rank(pod), id)).collect();
    ranked.sort_unstable();
    ranked.into_iter().take(count as usize).map(|(_, pod)| pod).collect()
}

/// Returns the pod's `spec.nodeName`. Returns `None` if the scheduler has chosen a node but has not bound the pod yet.
fn bound_node(pod: &Pod) -> Option<NodeId> {
    if pod.object() == PodObjectState::Bound { pod.node } else { None }
}
