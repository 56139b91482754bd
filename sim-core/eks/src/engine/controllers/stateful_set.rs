//! The StatefulSet controller's decisions: which ordinals need a pod, and which pods to delete in a scale-down or a
//! rolling update. Follows `pkg/controller/statefulset/stateful_set_control.go`.
//!
//! With `OrderedReady`, a pod is created only when all pods with lower ordinals are Ready and not terminating. A
//! scale-down deletes one pod at a time, highest ordinal first. With `Parallel`, pods are created and deleted without
//! waiting. Under both policies, an ordinal cannot be reused until its old Pod object is removed.
//!
//! A rolling update replaces one pod at a time, highest ordinal first, and waits for each new pod to become Ready. From
//! Kubernetes 1.37, it replaces up to `maxUnavailable` pods at a time.
//!
//! Pod counts and status are kept in a [`crate::engine::controllers::replica_set::ReplicaSet`].
//!
//! # Updates of StatefulSets
//!
//! An update stops at the `partition`. The default of `maxUnavailable` is 1. A percentage is relative to the current
//! replicas, and is rounded down to at least one pod. A pod is unavailable until it has been Ready for
//! `minReadySeconds`. Unavailable pods below the partition count too.
//!
//! - `OrderedReady`: deletes a batch of pods together, and creates them again one at a time from the lowest ordinal.
//!   The next batch waits until all pods are available.
//! - `Parallel`: deletes another pod whenever fewer than `maxUnavailable` are unavailable. Old pods that are already
//!   unavailable are replaced at once.
//!
//! Before 1.37, the feature gate `MaxUnavailableStatefulSet` is off by default, and you cannot set feature gates on
//! EKS. The field then has no effect, even after a control plane upgrade during the run, and there is a warning. The
//! gate was on in 1.35.0 to 1.35.3, which is not modeled.

use crate::cause::Cause;
use crate::ids::{PodId, WorkloadId};
use crate::objects::{Rollout, UpdateStrategy};
use crate::plan::Amount;
use sim_kernel::SimTime;
use std::collections::BTreeMap;

/// The parts of a pod's state that the StatefulSet controller reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StatefulPod {
    /// Whether the pod has been Ready for `minReadySeconds`.
    pub is_ready: bool,
    /// Whether the pod has a deletion timestamp.
    pub is_terminating: bool,
    /// The revision of the pod's template.
    pub revision: u32,
}

impl StatefulPod {
    fn is_healthy(self) -> bool {
        self.is_ready && !self.is_terminating
    }
}

/// The action that one sync of a StatefulSet decides to take.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Change nothing: the StatefulSet is up to date or has to wait.
    Nothing,
    /// Create this many pods, using the lowest ordinals that have no pod.
    Create(u32),
    /// Delete these pods.
    Delete(Vec<PodId>),
}

/// The time at which a StatefulSet pod failed or was removed, and the cause. The record is kept until the pod's
/// replacement is Ready.
#[derive(Clone, Copy, Debug)]
pub struct PodLoss {
    /// The time at which the pod failed or was removed.
    pub since: SimTime,
    /// The cause of the pod's failure or removal.
    pub cause: Cause,
}

/// A StatefulSet.
#[derive(Clone, Debug)]
pub struct StatefulSet {
    /// The workload that the StatefulSet's pods belong to.
    pub deployment: WorkloadId,
    is_parallel: bool,
    desired_replicas: u32,
    /// The pod for each ordinal, or `None` if the ordinal has no Pod object.
    pods_by_ordinal: Vec<Option<PodId>>,
    ordinals_by_pod: BTreeMap<PodId, u32>,
    /// The ordinals that lost their pod and have no Ready replacement yet.
    unrecovered_pod_losses: BTreeMap<u32, PodLoss>,
    revision: u32,
    rollout_started_at: Option<SimTime>,
    /// The rolling update's `partition`. Pods with a lower ordinal keep the original pod template.
    partition: u32,
    has_on_delete_strategy: bool,
    /// The `maxUnavailable` of a rolling update, or `None` if the feature gate `MaxUnavailableStatefulSet` is off.
    max_unavailable: Option<Amount>,
}

impl StatefulSet {
    /// Creates a StatefulSet without pods.
    pub fn new(workload: WorkloadId, desired: u32, is_parallel: bool) -> Self {
        StatefulSet {
            deployment: workload,
            is_parallel,
            desired_replicas: desired,
            pods_by_ordinal: Vec::new(),
            ordinals_by_pod: BTreeMap::new(),
            unrecovered_pod_losses: BTreeMap::new(),
            revision: 0,
            rollout_started_at: None,
            partition: 0,
            has_on_delete_strategy: false,
            max_unavailable: None,
        }
    }

    /// Returns whether the `podManagementPolicy` is `OrderedReady`.
    pub(crate) fn is_ordered_ready(&self) -> bool {
        !self.is_parallel
    }

    /// Sets the desired replicas.
    pub fn set_desired_replicas(&mut self, desired: u32) {
        self.desired_replicas = desired;
    }

    /// Returns the revision of a new pod with this ordinal (`newVersionedStatefulSetPod`).
    pub(super) fn revision_for_ordinal(&self, ordinal: u32) -> u32 {
        if ordinal < self.partition { 0 } else { self.revision }
    }

    /// Sets the `updateStrategy`.
    pub(super) fn set_update_strategy(&mut self, rollout: &Rollout) {
        self.partition = rollout.partition;
        self.has_on_delete_strategy = rollout.strategy == UpdateStrategy::OnDelete;
        self.max_unavailable = rollout.max_unavailable;
    }

    /// Returns the start time of the update in progress.
    pub(crate) fn rollout_start_time(&self) -> Option<SimTime> {
        self.rollout_started_at
    }

    /// Starts an update to a new pod template.
    pub fn start_rollout(&mut self, now: SimTime) {
        self.revision += 1;
        self.rollout_started_at = Some(now);
    }

    /// Returns the lowest ordinal that needs a pod, or `None` if every ordinal below the desired replica count has one.
    pub fn first_missing_ordinal(&self) -> Option<u32> {
        (0..self.desired_replicas).find(|ordinal| self.pod_at(*ordinal).is_none())
    }

    /// Assigns a new pod to an ordinal.
    pub fn add_pod(&mut self, ordinal: u32, pod: PodId) {
        let index = ordinal as usize;
        if self.pods_by_ordinal.len() <= index {
            self.pods_by_ordinal.resize(index + 1, None);
        }
        self.pods_by_ordinal[index] = Some(pod);
        self.ordinals_by_pod.insert(pod, ordinal);
    }

    /// Frees the ordinal of a pod whose object was removed.
    pub fn remove_pod(&mut self, pod: PodId) {
        if let Some(ordinal) = self.ordinals_by_pod.remove(&pod) {
            self.pods_by_ordinal[ordinal as usize] = None;
        }
    }

    /// Returns the ordinal of a pod.
    pub fn ordinal_of(&self, pod: PodId) -> Option<u32> {
        self.ordinals_by_pod.get(&pod).copied()
    }

    /// Returns the pods in ordinal order.
    pub fn pods(&self) -> impl Iterator<Item = PodId> + '_ {
        self.pods_by_ordinal.iter().flatten().copied()
    }

    /// Records when and why a pod failed or was removed. If the pod's ordinal already has such a record, the earlier
    /// record is kept.
    pub fn record_pod_loss(&mut self, pod: PodId, since: SimTime, cause: Cause) {
        if let Some(ordinal) = self.ordinal_of(pod).filter(|ordinal| *ordinal < self.desired_replicas) {
            self.unrecovered_pod_losses.entry(ordinal).or_insert(PodLoss { since, cause });
        }
    }

    /// Removes and returns the record of when and why an ordinal lost its pod. Call this when the ordinal has a Ready
    /// pod again.
    pub fn take_pod_loss(&mut self, ordinal: u32) -> Option<PodLoss> {
        self.unrecovered_pod_losses.remove(&ordinal)
    }

    /// Ends the rolling update if it is complete, and returns the time at which it started. Returns `None` if no update
    /// is in progress or the update is incomplete. An update is complete when all pods are Ready, and all pods with an
    /// ordinal of at least `partition` have the newest revision.
    pub fn finish_rollout_if_complete(&mut self, state_of: impl Fn(PodId) -> StatefulPod) -> Option<SimTime> {
        self.rollout_started_at?;
        let is_done = |(pod, ordinal): (&PodId, &u32)| {
            state_of(*pod).is_healthy() && state_of(*pod).revision >= self.revision_for_ordinal(*ordinal)
        };
        let is_complete = self.first_missing_ordinal().is_none() && self.ordinals_by_pod.iter().all(is_done);
        if is_complete { self.rollout_started_at.take() } else { None }
    }

    /// Returns the action that a sync has to take. `state_of` looks up the state of a pod.
    pub fn sync(&self, state_of: impl Fn(PodId) -> StatefulPod) -> Action {
        if self.is_parallel { self.sync_in_parallel(&state_of) } else { self.sync_ordered_ready(&state_of) }
    }

    fn sync_in_parallel(&self, state_of: &impl Fn(PodId) -> StatefulPod) -> Action {
        let missing = (0..self.desired_replicas).filter(|ordinal| self.pod_at(*ordinal).is_none()).count() as u32;
        if missing > 0 {
            return Action::Create(missing);
        }
        let condemned: Vec<PodId> = self.condemned_pods().filter(|pod| !state_of(*pod).is_terminating).collect();
        if condemned.is_empty() { self.next_update_action(state_of) } else { Action::Delete(condemned) }
    }

    fn sync_ordered_ready(&self, state_of: &impl Fn(PodId) -> StatefulPod) -> Action {
        for ordinal in 0..self.desired_replicas {
            match self.pod_at(ordinal) {
                None => return Action::Create(1),
                Some(pod) if !state_of(pod).is_healthy() => return Action::Nothing,
                Some(_) => {}
            }
        }
        let lowest_unhealthy = self.condemned_pods().filter(|pod| !state_of(*pod).is_healthy()).last();
        match self.condemned_pods().next() {
            None => self.next_update_action(state_of),
            Some(pod) if state_of(pod).is_terminating || lowest_unhealthy.is_some_and(|lowest| lowest != pod) => {
                Action::Nothing
            }
            Some(pod) => Action::Delete(vec![pod]),
        }
    }

    /// Returns the next step of a rolling update.
    fn next_update_action(&self, state_of: &impl Fn(PodId) -> StatefulPod) -> Action {
        if self.has_on_delete_strategy {
            return Action::Nothing;
        }
        if let Some(limit) = self.max_unavailable {
            return self.next_batched_update_action(limit, state_of);
        }
        for pod in self.pods_in_update_order() {
            let state = state_of(pod);
            if self.needs_replacement(state) {
                return Action::Delete(vec![pod]);
            }
            if !state.is_healthy() {
                return Action::Nothing;
            }
        }
        Action::Nothing
    }

    /// Returns the next step of a rolling update with `maxUnavailable` (`updateStatefulSetAfterInvariantEstablished`).
    ///
    /// With `OrderedReady`, this function is called only when all pods are available. Each batch of pods is therefore
    /// deleted only after the previous batch has been replaced.
    fn next_batched_update_action(&self, limit: Amount, state_of: &impl Fn(PodId) -> StatefulPod) -> Action {
        // `getStatefulSetMaxUnavailable` rounds down, but allows at least one pod.
        let limit = limit.to_pod_count(self.desired_replicas, f64::floor).max(1) as usize;
        // Unavailable pods count toward `maxUnavailable` even if their ordinal is below `partition`.
        let replicas = (0..self.desired_replicas).filter_map(|ordinal| self.pod_at(ordinal));
        let unavailable = replicas.filter(|pod| !state_of(*pod).is_healthy()).count();
        let outdated = self.pods_in_update_order().filter(|pod| self.needs_replacement(state_of(*pod)));
        // An outdated pod that is already unavailable is deleted regardless of the limit. This lets a new update
        // replace the pods of a broken revision.
        let (available, mut deleted): (Vec<PodId>, Vec<PodId>) = outdated.partition(|pod| state_of(*pod).is_ready);
        deleted.extend(available.into_iter().take(limit.saturating_sub(unavailable)));
        if deleted.is_empty() { Action::Nothing } else { Action::Delete(deleted) }
    }

    /// Returns the pods that a rolling update may replace, from the highest ordinal down to the `partition`.
    fn pods_in_update_order(&self) -> impl Iterator<Item = PodId> + '_ {
        (self.partition..self.desired_replicas).rev().filter_map(|ordinal| self.pod_at(ordinal))
    }

    fn needs_replacement(&self, pod: StatefulPod) -> bool {
        pod.revision != self.revision && !pod.is_terminating
    }

    /// Returns the pods that a scale-down has to delete, highest ordinal first.
    fn condemned_pods(&self) -> impl Iterator<Item = PodId> + '_ {
        self.pods_by_ordinal.iter().skip(self.desired_replicas as usize).rev().flatten().copied()
    }

    pub(crate) fn pod_at(&self, ordinal: u32) -> Option<PodId> {
        self.pods_by_ordinal.get(ordinal as usize).copied().flatten()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEALTHY: StatefulPod = StatefulPod { is_ready: true, is_terminating: false, revision: 0 };
    const STARTING: StatefulPod = StatefulPod { is_ready: false, ..HEALTHY };
    const TERMINATING: StatefulPod = StatefulPod { is_terminating: true, ..HEALTHY };

    /// Returns a StatefulSet with `pods` pods. Each pod's ID equals its ordinal.
    fn stateful_set_with_pods(pods: u32, desired: u32, is_parallel: bool) -> StatefulSet {
        let mut set = StatefulSet::new(WorkloadId(0), desired, is_parallel);
        (0..pods).for_each(|ordinal| set.add_pod(ordinal, PodId(ordinal)));
        set
    }

    /// Returns a pod state lookup that yields `state` for the pod `exception`, and a healthy state for all other pods.
    fn healthy_except(exception: u32, state: StatefulPod) -> impl Fn(PodId) -> StatefulPod {
        move |pod| if pod == PodId(exception) { state } else { HEALTHY }
    }

    #[test]
    fn ordered_ready_waits_for_lower_ordinals() {
        let set = stateful_set_with_pods(2, 4, false);
        assert_eq!(set.sync(|_| HEALTHY), Action::Create(1));
        for waiting in [STARTING, TERMINATING] {
            assert_eq!(set.sync(healthy_except(0, waiting)), Action::Nothing);
            assert_eq!(
                stateful_set_with_pods(2, 4, true).sync(healthy_except(0, waiting)),
                Action::Create(2),
                "Parallel does not wait"
            );
        }
    }

    #[test]
    fn terminating_pod_holds_its_ordinal() {
        for is_parallel in [false, true] {
            let mut set = stateful_set_with_pods(3, 3, is_parallel);
            assert_eq!(set.sync(healthy_except(1, TERMINATING)), Action::Nothing);
            set.remove_pod(PodId(1));
            assert_eq!((set.first_missing_ordinal(), set.sync(|_| HEALTHY)), (Some(1), Action::Create(1)));
            set.add_pod(1, PodId(9));
            assert_eq!((set.ordinal_of(PodId(9)), set.first_missing_ordinal()), (Some(1), None));
        }
    }

    #[test]
    fn scale_down_deletes_highest_ordinal_first() {
        let mut set = stateful_set_with_pods(5, 2, false);
        assert_eq!(set.sync(|_| HEALTHY), Action::Delete(vec![PodId(4)]));
        assert_eq!(set.sync(healthy_except(4, TERMINATING)), Action::Nothing);
        set.remove_pod(PodId(4));
        assert_eq!(set.sync(|_| HEALTHY), Action::Delete(vec![PodId(3)]));
        assert_eq!(set.sync(healthy_except(2, STARTING)), Action::Nothing, "a lower ordinal is unhealthy");
        assert_eq!(
            set.sync(healthy_except(3, STARTING)),
            Action::Delete(vec![PodId(3)]),
            "the unhealthy pod is the one to delete"
        );
        let all = stateful_set_with_pods(5, 2, true).sync(|_| HEALTHY);
        assert_eq!(all, Action::Delete(vec![PodId(4), PodId(3), PodId(2)]));
    }

    #[test]
    fn rolling_update_replaces_one_pod_at_a_time_from_highest_ordinal() {
        for is_parallel in [false, true] {
            let mut set = stateful_set_with_pods(3, 3, is_parallel);
            set.start_rollout(SimTime::ZERO);
            assert_eq!(set.sync(|_| HEALTHY), Action::Delete(vec![PodId(2)]));
            set.remove_pod(PodId(2));
            assert_eq!(set.sync(|_| HEALTHY), Action::Create(1));
            set.add_pod(2, PodId(7));
            let new = |is_ready| StatefulPod { is_ready, is_terminating: false, revision: 1 };
            assert_eq!(set.sync(healthy_except(7, new(false))), Action::Nothing, "the new one is not Ready yet");
            assert_eq!(set.sync(healthy_except(7, new(true))), Action::Delete(vec![PodId(1)]));
            assert_eq!(set.finish_rollout_if_complete(healthy_except(7, new(true))), None);
            assert_eq!(set.finish_rollout_if_complete(|_| new(true)), Some(SimTime::ZERO));
            assert_eq!(set.finish_rollout_if_complete(|_| new(true)), None, "the end is reported once");
        }
    }

    /// Returns a StatefulSet that has six pods of revision 0 and has just been given a new pod template.
    fn stateful_set_with_new_template(max_unavailable: Amount, partition: u32, is_parallel: bool) -> StatefulSet {
        let mut set = stateful_set_with_pods(6, 6, is_parallel);
        set.set_update_strategy(&Rollout { max_unavailable: Some(max_unavailable), partition, ..Rollout::default() });
        set.start_rollout(SimTime::ZERO);
        set
    }

    fn delete_action(ordinals: &[u32]) -> Action {
        Action::Delete(ordinals.iter().copied().map(PodId).collect())
    }

    #[test]
    fn max_unavailable_rounds_down_to_at_least_one_pod() {
        for is_parallel in [false, true] {
            let first_batch = |limit| stateful_set_with_new_template(limit, 0, is_parallel).sync(|_| HEALTHY);
            assert_eq!(first_batch(Amount::Pods(3)), delete_action(&[5, 4, 3]));
            assert_eq!(first_batch(Amount::Share(0.45)), delete_action(&[5, 4]));
            assert_eq!(first_batch(Amount::Share(0.1)), delete_action(&[5]));
            assert_eq!(first_batch(Amount::Pods(9)), delete_action(&[5, 4, 3, 2, 1, 0]));
        }
    }

    #[test]
    fn max_unavailable_stops_at_the_partition_but_counts_the_pods_below_it() {
        assert_eq!(stateful_set_with_new_template(Amount::Pods(3), 4, false).sync(|_| HEALTHY), delete_action(&[5, 4]));
        assert_eq!(
            stateful_set_with_new_template(Amount::Pods(2), 2, true).sync(healthy_except(0, STARTING)),
            delete_action(&[5])
        );
        assert_eq!(
            stateful_set_with_new_template(Amount::Pods(1), 2, true).sync(healthy_except(0, STARTING)),
            Action::Nothing
        );
    }

    #[test]
    fn ordered_ready_waits_for_the_whole_batch_and_parallel_does_not() {
        for unavailable in [StatefulPod { revision: 1, ..STARTING }, TERMINATING] {
            assert_eq!(
                stateful_set_with_new_template(Amount::Pods(3), 0, false).sync(healthy_except(5, unavailable)),
                Action::Nothing
            );
            assert_eq!(
                stateful_set_with_new_template(Amount::Pods(3), 0, true).sync(healthy_except(5, unavailable)),
                delete_action(&[4, 3])
            );
        }
    }

    #[test]
    fn parallel_update_replaces_unavailable_old_pods_first() {
        assert_eq!(
            stateful_set_with_new_template(Amount::Pods(2), 0, true).sync(healthy_except(1, STARTING)),
            delete_action(&[1, 5])
        );
        assert_eq!(
            stateful_set_with_new_template(Amount::Pods(1), 0, true).sync(|_| STARTING),
            delete_action(&[5, 4, 3, 2, 1, 0])
        );
    }
}
