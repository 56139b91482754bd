//! A DaemonSet's state: which nodes have a pod, which need one, and the progress of the current sync.
//!
//! A sync creates pods in slow-start batches of 1, 2, 4 and so on, and then writes the status if the status has
//! changed. A sync handles only the nodes that needed a pod when the sync started. Other nodes wait for the next sync
//! (`manage` in `pkg/controller/daemon/daemon_controller.go`). A terminating pod is replaced only after its removal.
//! A sync does not iterate over all nodes. It checks only the nodes that have been marked as changed.
//!
//! A rolling update deletes the pods of old revisions. Unready pods are deleted immediately. Ready pods are deleted
//! only as far as `maxUnavailable` allows. The regular sync creates the replacements. Left out: `maxSurge`.

use crate::ids::{NodeId, PodId};
use sim_kernel::SimTime;
use std::collections::{BTreeSet, VecDeque};

/// The state of a DaemonSet's pod on one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum NodePodState {
    /// The node has no pod. The controller has already checked the node, and the node has not changed since.
    NoPod,
    /// The node has no pod, and the next sync checks whether it needs one.
    NeedsCheck,
    /// The request that creates the node's pod is in flight.
    Creating,
    /// The node has this pod.
    HasPod(PodId),
}

/// The pod counts in a DaemonSet's status.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct DaemonSetStatus {
    pods: u32,
    ready: u32,
}

/// A DaemonSet.
#[derive(Clone, Debug)]
pub struct DaemonSet {
    /// Whether the DaemonSet object exists.
    pub exists: bool,
    pod_state_by_node: Vec<NodePodState>,
    nodes_to_check: VecDeque<NodeId>,
    /// The number of nodes that the current sync still has to handle. They are at the front of `nodes_to_check`.
    nodes_left_in_sync: usize,
    /// The number of nodes that should run a pod.
    desired_pod_count: u32,
    revision: u32,
    /// Nodes with an outdated pod whose deletion has not been requested yet.
    nodes_with_outdated_pod: BTreeSet<NodeId>,
    /// Nodes whose outdated pod is being deleted.
    nodes_with_deleting_pod: BTreeSet<NodeId>,
    rollout_started_at: Option<SimTime>,
    current_counts: DaemonSetStatus,
    counts_at_sync_start: DaemonSetStatus,
    status: DaemonSetStatus,
    created_pod_count: u32,
    creations_left_in_sync: u32,
    batch_size: u32,
    requests_in_flight: u32,
    has_failed_request: bool,
}

impl DaemonSet {
    /// Creates a DaemonSet without pods.
    pub fn new(exists: bool) -> Self {
        DaemonSet {
            exists,
            pod_state_by_node: Vec::new(),
            nodes_to_check: VecDeque::new(),
            nodes_left_in_sync: 0,
            desired_pod_count: 0,
            revision: 0,
            nodes_with_outdated_pod: BTreeSet::new(),
            nodes_with_deleting_pod: BTreeSet::new(),
            rollout_started_at: None,
            current_counts: DaemonSetStatus::default(),
            counts_at_sync_start: DaemonSetStatus::default(),
            status: DaemonSetStatus::default(),
            created_pod_count: 0,
            creations_left_in_sync: 0,
            batch_size: 0,
            requests_in_flight: 0,
            has_failed_request: false,
        }
    }

    /// Adds an entry for the next node id. The node may not have registered yet.
    pub fn add_node(&mut self) {
        self.pod_state_by_node.push(NodePodState::NoPod);
    }

    /// Marks a node that may need a pod. The next sync checks the node.
    pub fn queue_node_check(&mut self, node: NodeId) {
        if matches!(self.pod_state_by_node[node.index()], NodePodState::NoPod | NodePodState::Creating) {
            self.set_desired_pod_state(node, NodePodState::NeedsCheck);
            self.nodes_to_check.push_back(node);
        }
    }

    /// Sets the state of a node that should run a pod. The node counts as desired from when it leaves `NoPod`.
    fn set_desired_pod_state(&mut self, node: NodeId, state: NodePodState) {
        if std::mem::replace(&mut self.pod_state_by_node[node.index()], state) == NodePodState::NoPod {
            self.desired_pod_count += 1;
        }
    }

    /// Returns the DaemonSet's pod on a node.
    pub fn pod_on(&self, node: NodeId) -> Option<PodId> {
        match self.pod_state_by_node[node.index()] {
            NodePodState::HasPod(pod) => Some(pod),
            _ => None,
        }
    }

    /// Returns the pods in node order.
    pub(super) fn pods(&self) -> impl Iterator<Item = PodId> {
        (0..self.pod_state_by_node.len() as u32).filter_map(|node| self.pod_on(NodeId(node)))
    }

    pub(super) fn ready_pod_count(&self) -> u32 {
        self.current_counts.ready
    }

    /// Returns the number of nodes that should run a pod.
    pub(super) fn desired_number_scheduled(&self) -> u32 {
        self.desired_pod_count
    }

    pub(super) fn has_outdated_pods(&self) -> bool {
        !self.nodes_with_outdated_pod.is_empty()
    }

    /// Allocates and returns the next pod's sequence number, which seeds the pod's random draws.
    pub fn next_pod_number(&mut self) -> u32 {
        self.created_pod_count += 1;
        self.created_pod_count
    }

    /// Records a pod that was created for a node.
    pub fn add_pod(&mut self, node: NodeId, pod: PodId) {
        self.set_desired_pod_state(node, NodePodState::HasPod(pod));
        self.current_counts.pods += 1;
    }

    /// Records that the pod on a node was removed.
    pub fn remove_pod(&mut self, node: NodeId) {
        self.pod_state_by_node[node.index()] = NodePodState::NoPod;
        self.desired_pod_count -= 1;
        self.nodes_with_outdated_pod.remove(&node);
        self.nodes_with_deleting_pod.remove(&node);
        self.current_counts.pods -= 1;
    }

    /// Records that a pod became Ready or unready.
    pub fn record_readiness_change(&mut self, ready: bool) {
        self.current_counts.ready = if ready { self.current_counts.ready + 1 } else { self.current_counts.ready - 1 };
    }

    /// Sets the DaemonSet's status to the current pod counts. This is used at the start of a run.
    pub fn initialize_status(&mut self) {
        self.status = self.current_counts;
    }

    /// Resets the state after a change of leader, and drops all pending pod creations. The caller must then mark each
    /// node that needs a pod, by calling [`DaemonSet::queue_node_check`].
    pub fn reset_for_new_leader(&mut self) {
        self.nodes_to_check.clear();
        self.nodes_left_in_sync = 0;
        self.nodes_with_outdated_pod.append(&mut self.nodes_with_deleting_pod);
        for state in &mut self.pod_state_by_node {
            if matches!(state, NodePodState::NeedsCheck | NodePodState::Creating) {
                *state = NodePodState::NoPod;
                self.desired_pod_count -= 1;
            }
        }
    }

    /// Starts a sync that creates at most `burst` pods.
    pub fn start_sync(&mut self, burst: u32) {
        self.counts_at_sync_start = self.current_counts;
        self.nodes_left_in_sync = self.nodes_to_check.len();
        self.creations_left_in_sync = burst;
        self.batch_size = 1;
        self.requests_in_flight = 0;
        self.has_failed_request = false;
    }

    /// Returns the nodes that get a pod in the next slow-start batch. Nodes for which `should_run` is false are
    /// skipped. The batch is empty once all pods are created or a request has failed.
    pub fn next_batch(&mut self, should_run: impl Fn(NodeId) -> bool) -> Vec<NodeId> {
        let size = if self.has_failed_request { 0 } else { self.batch_size.min(self.creations_left_in_sync) };
        self.batch_size = self.batch_size.saturating_mul(2);
        let mut nodes = Vec::new();
        while (nodes.len() as u32) < size
            && let Some(node) = self.pop_node_to_check()
        {
            if self.pod_state_by_node[node.index()] != NodePodState::NeedsCheck {
                continue;
            }
            if should_run(node) {
                self.pod_state_by_node[node.index()] = NodePodState::Creating;
                nodes.push(node);
            } else {
                self.pod_state_by_node[node.index()] = NodePodState::NoPod;
                self.desired_pod_count -= 1;
            }
        }
        self.creations_left_in_sync -= nodes.len() as u32;
        self.requests_in_flight += nodes.len() as u32;
        nodes
    }

    fn pop_node_to_check(&mut self) -> Option<NodeId> {
        self.nodes_left_in_sync = self.nodes_left_in_sync.checked_sub(1)?;
        self.nodes_to_check.pop_front()
    }

    /// Returns the revision of new pods.
    pub fn revision(&self) -> u32 {
        self.revision
    }

    /// Starts an update to a new pod template, which makes all existing pods outdated.
    pub fn start_rollout(&mut self, now: SimTime) {
        self.revision += 1;
        self.rollout_started_at = Some(now);
        let nodes = (0..).map(NodeId).zip(&self.pod_state_by_node);
        self.nodes_with_outdated_pod =
            nodes.filter(|(_, state)| matches!(state, NodePodState::HasPod(_))).map(|(node, _)| node).collect();
    }

    /// Returns the pods that a rolling update deletes next: all unready outdated pods, and as many Ready ones as
    /// `max_unavailable` allows.
    pub fn next_outdated(&mut self, max_unavailable: u32, is_ready: impl Fn(PodId) -> bool) -> Vec<PodId> {
        if self.nodes_with_outdated_pod.is_empty() {
            return Vec::new();
        }
        let states = &self.pod_state_by_node;
        let still_ready = |node: &&NodeId| matches!(states[node.index()], NodePodState::HasPod(pod) if is_ready(pod));
        let unavailable = self.desired_pod_count - self.current_counts.ready
            + self.nodes_with_deleting_pod.iter().filter(still_ready).count() as u32;
        let mut budget = max_unavailable.saturating_sub(unavailable);
        let mut pods = Vec::new();
        self.nodes_with_outdated_pod.retain(|node| {
            let NodePodState::HasPod(pod) = states[node.index()] else { return false };
            if is_ready(pod) {
                if budget == 0 {
                    return true;
                }
                budget -= 1;
            }
            pods.push(pod);
            self.nodes_with_deleting_pod.insert(*node);
            false
        });
        pods
    }

    /// Ends the rolling update if every node has a Ready pod of the new revision. Returns the update's start time if
    /// this call ends it.
    pub fn finish_rollout_if_complete(&mut self) -> Option<SimTime> {
        let is_complete = self.nodes_with_outdated_pod.is_empty()
            && self.nodes_with_deleting_pod.is_empty()
            && self.status == DaemonSetStatus { pods: self.desired_pod_count, ready: self.desired_pod_count };
        if is_complete { self.rollout_started_at.take() } else { None }
    }

    /// Returns whether any nodes are waiting for a sync to check whether they need a pod.
    pub fn has_nodes_to_check(&self) -> bool {
        !self.nodes_to_check.is_empty()
    }

    /// Records that a request of the sync has completed. Returns whether no other request is in flight.
    pub fn finish_request(&mut self, succeeded: bool) -> bool {
        self.has_failed_request |= !succeeded;
        self.requests_in_flight = self.requests_in_flight.saturating_sub(1);
        self.requests_in_flight == 0
    }

    /// Returns whether the sync has to update the DaemonSet's status. If so, the status update is counted as in flight.
    pub fn start_status_update_if_needed(&mut self) -> bool {
        let has_changed = self.counts_at_sync_start != self.status;
        if has_changed {
            self.requests_in_flight += 1;
        }
        has_changed
    }

    /// Applies a committed status update, which holds the pod counts from the start of the sync.
    pub fn apply_status_update(&mut self) {
        self.status = self.counts_at_sync_start;
    }

    /// Returns whether all requests of the sync have succeeded so far.
    pub fn has_succeeded(&self) -> bool {
        !self.has_failed_request
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn daemon_set_with_nodes(nodes: u32) -> DaemonSet {
        let mut set = DaemonSet::new(true);
        for node in 0..nodes {
            set.add_node();
            set.queue_node_check(NodeId(node));
        }
        set
    }

    #[test]
    fn rolling_update_deletes_unready_pods_first_and_honors_max_unavailable() {
        let mut set = DaemonSet::new(true);
        for node in 0..4 {
            set.add_node();
            set.queue_node_check(NodeId(node));
        }
        set.start_sync(250);
        while !set.next_batch(|_| true).is_empty() {}
        (0..4).for_each(|node| set.add_pod(NodeId(node), PodId(node)));
        (0..3).for_each(|_| set.record_readiness_change(true));
        set.start_rollout(SimTime::ZERO);
        let is_ready = |pod: PodId| pod != PodId(3);
        assert_eq!(set.next_outdated(1, is_ready), [PodId(3)], "one pod is not Ready, so no other may be deleted");
        set.remove_pod(NodeId(3));
        set.add_pod(NodeId(3), PodId(9));
        assert!(set.next_outdated(1, |_| true).is_empty(), "the new one is not Ready yet");
        set.record_readiness_change(true);
        assert_eq!(set.next_outdated(1, |_| true), [PodId(0)]);
        assert!(set.next_outdated(1, |_| true).is_empty(), "the deletion is not committed yet");
        set.record_readiness_change(false);
        assert!(set.next_outdated(1, |_| true).is_empty());
        assert_eq!(set.next_outdated(3, |pod| pod != PodId(0)), [PodId(1), PodId(2)], "three may be unavailable");
        assert_eq!(set.finish_rollout_if_complete(), None, "the status is not updated yet");
    }

    #[test]
    fn creation_batches_double_and_pods_beyond_the_burst_limit_wait_for_the_next_sync() {
        let mut set = daemon_set_with_nodes(300);
        set.start_sync(250);
        let batches: Vec<_> =
            std::iter::repeat_with(|| set.next_batch(|_| true).len()).take_while(|batch| *batch > 0).collect();
        assert_eq!(batches, [1, 2, 4, 8, 16, 32, 64, 123]);
        assert!(set.has_nodes_to_check());
    }

    #[test]
    fn node_added_during_a_sync_waits_for_the_next_sync() {
        let mut set = daemon_set_with_nodes(2);
        set.start_sync(250);
        assert_eq!(set.next_batch(|_| true), [NodeId(0)]);
        set.add_node();
        set.queue_node_check(NodeId(2));
        assert_eq!(set.next_batch(|_| true), [NodeId(1)]);
        assert!(set.next_batch(|_| true).is_empty() && set.has_nodes_to_check());
        set.start_sync(250);
        assert_eq!(set.next_batch(|_| true), [NodeId(2)]);
    }

    #[test]
    fn ineligible_node_is_not_checked_again_until_it_changes() {
        let mut set = daemon_set_with_nodes(2);
        set.start_sync(250);
        assert_eq!(set.next_batch(|node| node.0 == 1), [NodeId(1)]);
        assert!(!set.has_nodes_to_check());
        set.queue_node_check(NodeId(0));
        set.start_sync(250);
        assert_eq!(set.next_batch(|_| true), [NodeId(0)]);
    }

    #[test]
    fn failed_creation_is_retried_and_a_node_gets_only_one_pod() {
        let mut set = daemon_set_with_nodes(1);
        set.start_sync(250);
        assert_eq!(set.next_batch(|_| true), [NodeId(0)]);
        assert!(set.finish_request(false) && !set.has_succeeded());
        set.queue_node_check(NodeId(0));
        set.start_sync(250);
        assert_eq!(set.next_batch(|_| true), [NodeId(0)]);
        set.add_pod(NodeId(0), PodId(7));
        set.queue_node_check(NodeId(0));
        assert!(!set.has_nodes_to_check() && set.pod_on(NodeId(0)) == Some(PodId(7)));
        set.remove_pod(NodeId(0));
        set.queue_node_check(NodeId(0));
        assert!(set.has_nodes_to_check());
    }

    #[test]
    fn new_leader_has_no_pending_creations() {
        let mut set = daemon_set_with_nodes(2);
        set.start_sync(250);
        set.next_batch(|_| true);
        set.reset_for_new_leader();
        assert!(!set.has_nodes_to_check());
        set.queue_node_check(NodeId(0));
        set.start_sync(250);
        assert_eq!(set.next_batch(|_| true), [NodeId(0)]);
    }
}
