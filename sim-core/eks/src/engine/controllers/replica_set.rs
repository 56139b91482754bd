//! A ReplicaSet's state: its desired replicas, its actual pod counts, its status in the API, and the progress of the
//! current sync. Follows `pkg/controller/replicaset`.
//!
//! A sync creates pods in slow-start batches of 1, 2, 4 and so on, and stops after a batch that fails. With an invalid
//! pod template, a sync therefore sends one failing request, not one for each of up to 500 pods. Excess pods are all
//! deleted at once. The sync ends by updating the status if it has changed.
//!
//! StatefulSets use this type too, for their pod counts, creation batches and status.
//! [`crate::engine::controllers::stateful_set`] decides which StatefulSet pods to create and delete.

use crate::ids::{Controller, PodId, WorkloadId};

/// The number of stale entries that a pod list may always hold, so that a short list is rarely pruned.
const PRUNING_SLACK: usize = 64;

/// The action that one sync of a ReplicaSet decides to take.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reconciliation {
    /// The ReplicaSet has the desired number of replicas, so no pod is created or deleted.
    Content,
    /// Create the missing pods in slow-start batches.
    Create,
    /// Choose and delete this many pods.
    Delete(u32),
}

/// The pod counts in a ReplicaSet's status.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Status {
    /// Pods that exist and are not Terminating.
    pub replicas: u32,
    /// The number of replicas that are Ready.
    pub ready: u32,
}

/// A ReplicaSet.
#[derive(Clone, Debug)]
pub struct ReplicaSet {
    /// The owning Deployment, or the StatefulSet if `is_stateful`.
    pub deployment: WorkloadId,
    /// The revision of the pod template.
    pub revision: u32,
    /// Whether this object tracks the pods of a StatefulSet rather than those of a Deployment revision.
    pub is_stateful: bool,
    /// The ReplicaSet's pods. The list is pruned lazily, so it can include pods that no longer exist.
    pods: Vec<PodId>,
    /// The number of terminating pods.
    terminating_pods: u32,
    desired_replicas: u32,
    /// The number of lost pods that are not replaced, because they had no controller.
    unreplaced_pods: u32,
    current_counts: Status,
    /// The pod counts at the start of the current sync.
    counts_at_sync_start: Status,
    /// The status stored in the API.
    status: Status,
    /// The number of Ready pods that were still within `minReadySeconds` at the start of the sync.
    ready_but_unavailable_at_sync_start: u32,
    /// The number of Ready pods that the stored status does not count as available yet.
    ready_but_unavailable_in_status: u32,
    /// Whether the next sync must write the status even if the pod counts are unchanged.
    is_status_stale: bool,
    /// Whether the current sync has sent its status update.
    is_status_sent: bool,
    pods_to_create: u32,
    next_batch_size: u32,
    requests_in_flight: u32,
    has_failed_request: bool,
}

impl ReplicaSet {
    /// Creates a ReplicaSet without pods.
    pub fn new(deployment: WorkloadId, revision: u32, desired: u32) -> Self {
        ReplicaSet {
            deployment,
            revision,
            is_stateful: false,
            pods: Vec::new(),
            terminating_pods: 0,
            desired_replicas: desired,
            unreplaced_pods: 0,
            current_counts: Status::default(),
            counts_at_sync_start: Status::default(),
            status: Status::default(),
            ready_but_unavailable_at_sync_start: 0,
            ready_but_unavailable_in_status: 0,
            is_status_stale: false,
            is_status_sent: false,
            pods_to_create: 0,
            next_batch_size: 0,
            requests_in_flight: 0,
            has_failed_request: false,
        }
    }

    /// Returns the desired replicas.
    pub fn desired_replicas(&self) -> u32 {
        self.desired_replicas
    }

    /// Sets the desired replicas.
    pub fn set_desired_replicas(&mut self, desired: u32) {
        self.desired_replicas = desired;
    }

    /// Returns the current pod counts, which may be newer than the status stored in the API.
    pub fn current_counts(&self) -> Status {
        self.current_counts
    }

    /// Returns the status stored in the API.
    pub fn status(&self) -> Status {
        self.status
    }

    /// Returns the `availableReplicas` stored in the API.
    pub(super) fn available_replicas(&self) -> u32 {
        self.status.ready.saturating_sub(self.ready_but_unavailable_in_status)
    }

    /// Sets the number of Ready pods that are not available yet, at the start of a sync.
    pub(super) fn set_ready_but_unavailable_count(&mut self, count: u32) {
        self.ready_but_unavailable_at_sync_start = count;
    }

    /// Makes the next sync write the status even if the pod counts are unchanged.
    pub(super) fn invalidate_status(&mut self) {
        self.is_status_stale = true;
    }

    /// Returns whether the ReplicaSet has desired replicas or any pods, including terminating ones (`oldPodsRunning`).
    pub(super) fn has_pods_or_desired_replicas(&self) -> bool {
        self.desired_replicas + self.status.replicas + self.current_counts.replicas + self.terminating_pods > 0
    }

    /// Adds a pod to the list that [`ReplicaSet::pods`] returns, without changing the pod counts.
    pub fn track_pod(&mut self, pod: PodId) {
        self.pods.push(pod);
    }

    /// Removes the pods for which `is_gone` returns `true` from the pod list. To keep the amortized cost constant, this
    /// happens only once the list is more than twice as long as the number of existing pods.
    pub fn prune_pods(&mut self, is_gone: impl Fn(PodId) -> bool) {
        if self.pods.len() > PRUNING_SLACK + 2 * (self.current_counts.replicas + self.terminating_pods) as usize {
            self.pods.retain(|pod| !is_gone(*pod));
        }
    }

    /// Returns the ReplicaSet's pods. The list is pruned lazily, so it can include pods that no longer exist.
    pub fn pods(&self) -> &[PodId] {
        &self.pods
    }

    /// Increments the replica count for a newly created pod.
    pub fn increment_replicas(&mut self) {
        self.current_counts.replicas += 1;
    }

    /// Decrements the replica count for a pod that was deleted or has finished.
    pub fn decrement_replicas(&mut self) {
        self.current_counts.replicas -= 1;
    }

    /// Moves one pod from the replica count to the count of terminating pods.
    pub fn record_pod_terminating(&mut self) {
        self.decrement_replicas();
        self.terminating_pods += 1;
    }

    /// Records that a terminating pod was removed.
    pub fn record_terminating_pod_removed(&mut self) {
        self.terminating_pods -= 1;
    }

    /// Records that a pod became Ready or unready.
    pub fn record_readiness_change(&mut self, ready: bool) {
        self.current_counts.ready = if ready { self.current_counts.ready + 1 } else { self.current_counts.ready - 1 };
    }

    /// Sets the stored status to the current pod counts. Used to set up the cluster at the start of a run.
    pub fn initialize_status(&mut self) {
        self.status = self.current_counts;
    }

    /// Returns the number of pods that are still to be created.
    pub(super) fn missing_pods(&self) -> u32 {
        self.desired_replicas.saturating_sub(self.current_counts.replicas + self.unreplaced_pods)
    }

    /// Records that one lost pod is never replaced.
    pub(super) fn forgo_replacement(&mut self) {
        self.unreplaced_pods += 1;
    }

    /// Starts a sync and returns the action to take. One sync creates or deletes at most `burst` pods.
    pub fn manage_replicas(&mut self, burst: u32) -> Reconciliation {
        self.start_sync(self.missing_pods().min(burst));
        match self.current_counts.replicas.saturating_sub(self.desired_replicas).min(burst) {
            0 if self.pods_to_create == 0 => Reconciliation::Content,
            0 => Reconciliation::Create,
            excess => Reconciliation::Delete(excess),
        }
    }

    /// Starts a sync that creates `count` pods.
    pub fn start_sync(&mut self, count: u32) {
        self.counts_at_sync_start = self.current_counts;
        self.is_status_sent = false;
        self.next_batch_size = 1;
        self.requests_in_flight = 0;
        self.has_failed_request = false;
        self.pods_to_create = count;
    }

    /// Returns the number of pods to create in the next slow-start batch. Returns 0 if no pod is left to create or an
    /// API request has failed.
    pub fn next_batch(&mut self) -> u32 {
        let batch = if self.has_failed_request { 0 } else { self.next_batch_size.min(self.pods_to_create) };
        self.pods_to_create -= batch;
        self.next_batch_size = self.next_batch_size.saturating_mul(2);
        batch
    }

    /// Records that the current sync has sent `requests` more API requests.
    pub fn add_requests_in_flight(&mut self, requests: u32) {
        self.requests_in_flight += requests;
    }

    /// Records that an API request of the current sync has completed. Returns whether it was the last one in flight.
    pub fn finish_request(&mut self, succeeded: bool) -> bool {
        self.has_failed_request |= !succeeded;
        self.requests_in_flight = self.requests_in_flight.saturating_sub(1);
        self.requests_in_flight == 0
    }

    /// Returns whether the current sync must send a status update. If it must, this call also counts that update as an
    /// API request in flight. Returns `true` at most once per sync.
    pub fn start_status_update_if_needed(&mut self) -> bool {
        let has_changed = self.counts_at_sync_start != self.status
            || self.ready_but_unavailable_at_sync_start != self.ready_but_unavailable_in_status
            || self.is_status_stale;
        let must_update = has_changed && !self.is_status_sent;
        if must_update {
            self.is_status_sent = true;
            self.requests_in_flight += 1;
        }
        must_update
    }

    /// Sets the status to the pod counts from the start of the sync. Call this once the API server has stored the
    /// status update.
    pub fn apply_status_update(&mut self) {
        self.status = self.counts_at_sync_start;
        self.ready_but_unavailable_in_status = self.ready_but_unavailable_at_sync_start;
        self.is_status_stale = false;
    }

    /// Returns whether all requests of the sync have succeeded so far.
    pub fn has_succeeded(&self) -> bool {
        !self.has_failed_request
    }

    /// Returns the controller that syncs this set.
    pub(super) fn controller(&self) -> Controller {
        if self.is_stateful { Controller::StatefulSet } else { Controller::ReplicaSet }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn creation_batch_sizes(set: &mut ReplicaSet, burst: u32) -> Vec<u32> {
        assert_eq!(set.manage_replicas(burst), Reconciliation::Create);
        std::iter::repeat_with(|| set.next_batch()).take_while(|batch| *batch > 0).collect()
    }

    #[test]
    fn creation_batches_double_until_their_total_reaches_the_burst_limit() {
        let mut set = ReplicaSet::new(WorkloadId(0), 0, 1000);
        assert_eq!(creation_batch_sizes(&mut set, 500), [1, 2, 4, 8, 16, 32, 64, 128, 245]);
        set.set_desired_replicas(6);
        assert_eq!(creation_batch_sizes(&mut set, 500), [1, 2, 3]);
    }

    #[test]
    fn failed_creation_stops_the_slow_start() {
        let mut set = ReplicaSet::new(WorkloadId(0), 0, 100);
        set.manage_replicas(500);
        let first = set.next_batch();
        set.add_requests_in_flight(first);
        assert!(set.finish_request(true));
        let second = set.next_batch();
        set.add_requests_in_flight(second);
        assert_eq!((first, second, set.finish_request(false), set.finish_request(true)), (1, 2, false, true));
        assert_eq!((set.next_batch(), set.has_succeeded()), (0, false));
    }

    #[test]
    fn excess_pods_are_deleted_and_status_reflects_the_start_of_the_sync() {
        let mut set = ReplicaSet::new(WorkloadId(0), 0, 1);
        (0..3).for_each(|_| set.increment_replicas());
        set.record_readiness_change(true);
        assert_eq!(set.manage_replicas(500), Reconciliation::Delete(2));
        assert!(set.start_status_update_if_needed());
        set.decrement_replicas();
        set.apply_status_update();
        assert_eq!(set.status(), Status { replicas: 3, ready: 1 }, "as it was when the sync began");
        assert_eq!(set.manage_replicas(500), Reconciliation::Delete(1));
        assert!(set.start_status_update_if_needed());
    }
}
