//! The pod garbage collector, which deletes orphaned pods and excess terminated pods. Follows `pkg/controller/podgc`.
//!
//! When a garbage collection pass finds that a Node object is missing, a waiting period starts, which upstream calls
//! the quarantine. The first pass after the quarantine deletes the node's pods. The quarantine repeats as long as the
//! node has pods.
//!
//! If the number of terminated pods exceeds a threshold, the oldest ones are deleted. Unscheduled terminating pods need
//! no collection, because the API server removes an unscheduled pod as soon as it is deleted.

use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::Ready;
use crate::engine::cluster::pod::PodObjectState;
use crate::ids::{NodeId, PodId};
use sim_kernel::{SimDuration, SimTime};
use std::collections::BTreeSet;

/// The pod garbage collector.
#[derive(Clone, Debug)]
pub struct PodGc {
    quarantine_period: SimDuration,
    /// The deleted nodes that may still have pods, each with the start time of its quarantine. The time is `None` until
    /// a garbage collection pass notices that the node is deleted.
    deleted_nodes: Vec<(NodeId, Option<SimTime>)>,
    /// Terminated pods, ordered by creation time.
    terminated_pods: BTreeSet<(SimTime, PodId)>,
    /// Nodes that are tainted out of service.
    out_of_service: BTreeSet<NodeId>,
    /// The pods that the collector has asked to delete, and whose objects still exist.
    pending_deletions: BTreeSet<PodId>,
}

impl PodGc {
    /// Creates a collector. `quarantine` is the time that it waits before deleting the pods of a deleted node.
    pub fn new(quarantine: SimDuration) -> Self {
        PodGc {
            quarantine_period: quarantine,
            deleted_nodes: Vec::new(),
            terminated_pods: BTreeSet::new(),
            out_of_service: BTreeSet::new(),
            pending_deletions: BTreeSet::new(),
        }
    }

    /// Records that a Node object was deleted, so that any pods left on the node are collected.
    pub fn record_node_deletion(&mut self, node: NodeId) {
        if self.deleted_nodes.iter().all(|(deleted, _)| *deleted != node) {
            self.deleted_nodes.push((node, None));
        }
    }

    /// Records a terminated pod whose object still exists.
    pub fn record_terminated_pod(&mut self, pod: PodId, created: SimTime) {
        self.terminated_pods.insert((created, pod));
    }

    /// Returns the oldest terminated pods in excess of `threshold`.
    pub fn excess_terminated_pods(&self, threshold: u64) -> Vec<PodId> {
        let excess = (self.terminated_pods.len() as u64).saturating_sub(threshold);
        self.terminated_pods.iter().take(excess as usize).map(|(_, pod)| *pod).collect()
    }

    /// Records that a node has the out-of-service taint. The next pass deletes the node's terminating pods.
    pub fn mark_out_of_service(&mut self, node: NodeId) {
        self.out_of_service.insert(node);
    }

    /// Records that a node's out-of-service taint was removed.
    pub fn clear_out_of_service(&mut self, node: NodeId) {
        self.out_of_service.remove(&node);
    }

    /// Returns the nodes that are tainted out-of-service.
    pub fn out_of_service(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.out_of_service.iter().copied()
    }

    /// Runs one garbage collection pass, and returns the deleted nodes whose pods are due for deletion because the
    /// quarantine period has passed. Stops tracking deleted nodes that have no pods.
    pub fn take_nodes_past_quarantine(&mut self, now: SimTime, has_pods: impl Fn(NodeId) -> bool) -> Vec<NodeId> {
        let mut expired = Vec::new();
        self.deleted_nodes.retain(|(node, _)| has_pods(*node));
        for (node, since) in &mut self.deleted_nodes {
            if since.is_some_and(|since| now >= since + self.quarantine_period) {
                expired.push(*node);
                *since = None;
            }
            *since = since.or(Some(now));
        }
        expired.sort_unstable();
        expired
    }

    /// Records that the collector is about to delete a pod. Returns `false` if the collector has already requested that
    /// deletion.
    pub fn start_pod_deletion(&mut self, pod: PodId) -> bool {
        self.pending_deletions.insert(pod)
    }

    /// Forgets a pod whose object was removed.
    pub fn forget_pod(&mut self, pod: PodId, created: SimTime) {
        self.pending_deletions.remove(&pod);
        self.terminated_pods.remove(&(created, pod));
    }

    /// Resets the collector for a newly elected controller manager. The waiting period of each deleted node starts
    /// again, and deletions that are still in flight are forgotten.
    pub fn reset_for_new_leader(&mut self) {
        self.pending_deletions.clear();
        for (_, since) in &mut self.deleted_nodes {
            *since = None;
        }
    }

    /// Returns the terminating pods on nodes that are NotReady and have the out-of-service taint. Each pod is paired
    /// with its node's latest timeline event, which becomes the cause of the pod's deletion.
    pub(super) fn terminating_pods_on_out_of_service_nodes(&self, cluster: &ClusterState) -> Vec<(PodId, Cause)> {
        let nodes = self.out_of_service();
        let nodes = nodes.map(|node| &cluster.nodes[node.index()]);
        let not_ready = nodes.filter(|node| node.ready().is_some_and(|ready| ready != Ready::True));
        let pods = not_ready.flat_map(|node| node.pods().iter().map(|pod| (*pod, node.story)));
        pods.filter(|(pod, _)| cluster.pods[pod.index()].object() == PodObjectState::Terminating).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(seconds)
    }

    fn collector_with_deleted_node() -> PodGc {
        let mut collector = PodGc::new(SimDuration::from_secs(40));
        collector.record_node_deletion(NodeId(3));
        collector
    }

    #[test]
    fn orphaned_pods_are_deleted_at_the_first_pass_after_the_quarantine() {
        let mut collector = collector_with_deleted_node();
        assert!(collector.take_nodes_past_quarantine(at(20), |_| true).is_empty());
        assert!(collector.take_nodes_past_quarantine(at(40), |_| true).is_empty());
        assert_eq!(collector.take_nodes_past_quarantine(at(60), |_| true), [NodeId(3)]);
        assert!(collector.take_nodes_past_quarantine(at(80), |_| false).is_empty());
        assert!(collector.deleted_nodes.is_empty());
    }

    #[test]
    fn deleted_node_is_quarantined_again_while_it_has_pods() {
        let mut collector = collector_with_deleted_node();
        let passes: Vec<u64> =
            (1..10).filter(|pass| !collector.take_nodes_past_quarantine(at(pass * 20), |_| true).is_empty()).collect();
        assert_eq!(passes, [3, 5, 7, 9], "after each further quarantine");
    }

    #[test]
    fn oldest_terminated_pods_beyond_the_threshold_are_deleted() {
        let mut collector = collector_with_deleted_node();
        for (pod, created) in [(4, 30), (2, 10), (3, 20), (1, 10)] {
            collector.record_terminated_pod(PodId(pod), at(created));
        }
        assert!(collector.excess_terminated_pods(4).is_empty());
        assert_eq!(collector.excess_terminated_pods(1), [PodId(1), PodId(2), PodId(3)]);
        collector.forget_pod(PodId(1), at(10));
        assert_eq!(collector.excess_terminated_pods(2), [PodId(2)]);
    }

    #[test]
    fn new_leader_repeats_pending_deletions_after_a_new_quarantine() {
        let mut collector = collector_with_deleted_node();
        collector.take_nodes_past_quarantine(at(20), |_| true);
        assert_eq!(collector.take_nodes_past_quarantine(at(60), |_| true), [NodeId(3)]);
        assert!(collector.start_pod_deletion(PodId(7)) && !collector.start_pod_deletion(PodId(7)));
        collector.reset_for_new_leader();
        assert!(collector.take_nodes_past_quarantine(at(100), |_| true).is_empty());
        assert_eq!(collector.take_nodes_past_quarantine(at(140), |_| true), [NodeId(3)]);
        assert!(collector.start_pod_deletion(PodId(7)));
    }
}
