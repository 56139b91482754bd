//! A Deployment's state, and the rolling update from its old ReplicaSets to the new one.
//!
//! A rolling update follows `pkg/controller/deployment/rolling.go`. The new ReplicaSet grows as far as `maxSurge`
//! allows. The old ReplicaSets shrink as far as `maxUnavailable` allows, starting with their unavailable pods.
//!
//! Left out: rollbacks and the progress deadline.
//!
//! If a Deployment is scaled during a rolling update, its old and new ReplicaSets scale proportionally.

use super::replica_set::Status;
use crate::cause::Cause;
use crate::ids::ReplicaSetId;
use crate::objects::Rollout;
use sim_kernel::SimTime;

/// A Deployment. Workloads of other kinds use this type too, for their desired replicas and their endpoint counts.
#[derive(Clone, Debug)]
pub struct Deployment {
    /// The number of pods that kube-proxies send traffic to.
    pub listed: u32,
    /// The number of pods that kube-proxies send traffic to and that respond.
    pub serving: u32,
    /// The timeline event of the latest pod loss, scaling or update. The controllers' requests name it as their cause.
    pub story: Cause,
    desired_replicas: u32,
    /// The desired replicas at the last sync.
    replicas_at_last_sync: u32,
    /// The ReplicaSets, indexed by revision. The last ReplicaSet has the current pod template.
    replica_sets: Vec<ReplicaSetId>,
    status: Status,
    status_at_sync_start: Status,
    /// Whether the status must be written even if the pod counts are unchanged, for example after a rollout step.
    is_status_stale: bool,
    requests_in_flight: u32,
    has_failed_request: bool,
    needs_new_replica_set: bool,
    rollout_started_at: Option<SimTime>,
    /// The number of pods ever created.
    created_pod_count: u32,
}

/// The size of one ReplicaSet, as a Deployment's sync sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaSetSize {
    /// The ID of the ReplicaSet.
    pub set: ReplicaSetId,
    /// The desired replicas.
    pub wanted: u32,
    /// The available replicas, according to the ReplicaSet's status.
    pub available: u32,
}

/// The bounds of a rolling update, in pods.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Strategy {
    /// The maximum number of pods above the desired replicas.
    pub max_surge: u32,
    /// The maximum number of desired replicas that may be unavailable.
    pub max_unavailable: u32,
}

impl Strategy {
    /// Raises `max_unavailable` to 1 if both bounds are 0, because the rollout could otherwise replace no pod.
    fn allowing_progress(max_surge: u32, max_unavailable: u32) -> Self {
        let is_stuck = max_surge == 0 && max_unavailable == 0;
        Strategy { max_surge, max_unavailable: if is_stuck { 1 } else { max_unavailable } }
    }

    /// Converts a rollout's `maxSurge` and `maxUnavailable` to numbers of pods (`ResolveFenceposts`).
    pub(super) fn from_rollout(replicas: u32, rollout: &Rollout) -> Self {
        let max_surge = rollout.max_surge.map(|amount| amount.to_pod_count(replicas, f64::ceil));
        let max_unavailable = rollout.max_unavailable.map(|amount| amount.to_pod_count(replicas, f64::floor));
        Strategy::allowing_progress(max_surge.unwrap_or(0), max_unavailable.unwrap_or(0))
    }
}

impl Deployment {
    /// Creates a Deployment with its first ReplicaSet.
    pub fn new(replicas: u32, set: ReplicaSetId) -> Self {
        Deployment {
            listed: 0,
            serving: 0,
            story: None,
            desired_replicas: replicas,
            replicas_at_last_sync: replicas,
            is_status_stale: false,
            replica_sets: vec![set],
            status: Status::default(),
            status_at_sync_start: Status::default(),
            requests_in_flight: 0,
            has_failed_request: false,
            needs_new_replica_set: false,
            rollout_started_at: None,
            created_pod_count: 0,
        }
    }

    /// Returns the desired replicas.
    pub fn desired_replicas(&self) -> u32 {
        self.desired_replicas
    }

    /// Sets the desired replicas.
    pub fn set_desired_replicas(&mut self, replicas: u32) {
        self.desired_replicas = replicas;
    }

    /// Returns the ReplicaSets by revision.
    pub fn replica_sets(&self) -> &[ReplicaSetId] {
        &self.replica_sets
    }

    /// Returns the ReplicaSet of a revision.
    pub fn replica_set_of(&self, revision: u32) -> ReplicaSetId {
        self.replica_sets[revision as usize]
    }

    /// Returns the revision of the newest ReplicaSet.
    pub fn revision(&self) -> u32 {
        (self.replica_sets.len() - 1) as u32
    }

    /// Starts a rollout of a new pod template, whose ReplicaSet does not exist yet.
    pub fn start_rollout(&mut self, now: SimTime) {
        self.needs_new_replica_set = true;
        self.rollout_started_at = Some(now);
    }

    /// Returns whether the ReplicaSet of the current template is still to be created.
    pub fn needs_new_replica_set(&self) -> bool {
        self.needs_new_replica_set
    }

    /// Adds the ReplicaSet of the current pod template. Returns `false` if that template already has a ReplicaSet.
    pub fn add_new_replica_set(&mut self, set: ReplicaSetId) -> bool {
        let was_missing = std::mem::replace(&mut self.needs_new_replica_set, false);
        if was_missing {
            self.replica_sets.push(set);
        }
        was_missing
    }

    /// Returns the start time of the rollout in progress, once its new ReplicaSet exists.
    pub fn rollout_since(&self) -> Option<SimTime> {
        if self.needs_new_replica_set { None } else { self.rollout_started_at }
    }

    /// Returns the start time of the rollout in progress, even if its new ReplicaSet does not exist yet.
    pub(crate) fn rollout_requested_at(&self) -> Option<SimTime> {
        self.rollout_started_at
    }

    /// Returns the desired replicas at the previous sync, and saves the current value for the next sync.
    pub(super) fn swap_replicas_at_last_sync(&mut self) -> u32 {
        std::mem::replace(&mut self.replicas_at_last_sync, self.desired_replicas)
    }

    /// Makes the sync write the status even if the pod counts are unchanged.
    pub(super) fn force_status_update(&mut self) {
        self.is_status_stale = true;
    }

    /// Marks the rollout as complete.
    pub fn finish_rollout(&mut self) {
        self.rollout_started_at = None;
    }

    /// Counts a new pod, and returns its sequence number within the Deployment.
    pub fn next_pod_number(&mut self) -> u32 {
        self.created_pod_count += 1;
        self.created_pod_count
    }

    /// Starts a sync. `observed` is the sum of the statuses of the Deployment's ReplicaSets.
    pub fn start_sync(&mut self, observed: Status) {
        self.status_at_sync_start = observed;
        self.requests_in_flight = 0;
        self.has_failed_request = false;
    }

    /// Adds `requests` to the number of requests that the current sync has in flight.
    pub fn add_requests_in_flight(&mut self, requests: u32) {
        self.requests_in_flight += requests;
    }

    /// Returns whether a request of the sync is in flight.
    pub fn has_requests_in_flight(&self) -> bool {
        self.requests_in_flight > 0
    }

    /// Records that a request of the current sync has completed.
    pub fn finish_request(&mut self, succeeded: bool) {
        self.has_failed_request |= !succeeded;
        self.requests_in_flight = self.requests_in_flight.saturating_sub(1);
    }

    /// Returns whether the sync has to update the Deployment's status.
    pub fn needs_status_update(&self) -> bool {
        self.status_at_sync_start != self.status || self.is_status_stale
    }

    /// Applies a committed status update, which holds the pod counts from the start of the sync.
    pub fn apply_status_update(&mut self) {
        self.status = self.status_at_sync_start;
        self.is_status_stale = false;
    }

    /// Returns whether all requests of the sync have succeeded so far.
    pub fn has_succeeded(&self) -> bool {
        !self.has_failed_request
    }

    /// Runs one step of a rolling update, and calls `scale` for each ReplicaSet whose size changes. The new ReplicaSet
    /// must be the last element of `replica_sets`. Follows `rolloutRolling`.
    pub fn roll(
        &self,
        replica_sets: &mut [ReplicaSetSize],
        strategy: Strategy,
        mut scale: impl FnMut(ReplicaSetId, u32),
    ) {
        let Some((new, old)) = replica_sets.split_last_mut() else { return };
        let total = new.wanted + sum_over_replica_sets(old, |replica_set| replica_set.wanted);
        let has_old_replicas = old.iter().any(|replica_set| replica_set.wanted > 0);
        let size = if has_old_replicas && new.wanted < self.desired_replicas {
            let headroom = self.desired_replicas.saturating_add(strategy.max_surge).saturating_sub(total);
            new.wanted + headroom.min(self.desired_replicas - new.wanted)
        } else {
            self.desired_replicas
        };
        if size != new.wanted {
            return scale(new.set, size); // The next sync scales down the old ReplicaSets.
        }
        self.scale_down_old_replica_sets(*new, old, strategy, &mut scale);
    }

    fn scale_down_old_replica_sets(
        &self,
        new: ReplicaSetSize,
        old: &mut [ReplicaSetSize],
        strategy: Strategy,
        scale: &mut impl FnMut(ReplicaSetId, u32),
    ) {
        let total = new.wanted + sum_over_replica_sets(old, |replica_set| replica_set.wanted);
        let min_available = self.desired_replicas.saturating_sub(strategy.max_unavailable);
        // `maxScaledDown` in `reconcileOldReplicaSets`. New pods that are not available yet reduce this limit.
        let mut unavailable_to_remove = total.saturating_sub(min_available + new.wanted.saturating_sub(new.available));
        if unavailable_to_remove == 0 {
            return;
        }
        let available =
            new.available + sum_over_replica_sets(old, |replica_set| replica_set.available.min(replica_set.wanted));
        let mut available_to_remove = available.saturating_sub(min_available);
        for replica_set in old {
            let before = replica_set.wanted;
            let unavailable = replica_set.wanted.saturating_sub(replica_set.available).min(unavailable_to_remove);
            replica_set.wanted -= unavailable;
            unavailable_to_remove -= unavailable;
            let removable = replica_set.wanted.min(available_to_remove);
            replica_set.wanted -= removable;
            available_to_remove -= removable;
            if replica_set.wanted != before {
                scale(replica_set.set, replica_set.wanted);
            }
        }
    }
}

/// Scales the ReplicaSets of a Deployment whose replicas change during a rollout, in proportion to their sizes.
/// `previous_max_total` and `max_total` are the Deployment's replicas plus `maxSurge`, before and after the change.
/// Follows `scale` in `pkg/controller/deployment/sync.go`.
pub(super) fn scale_proportionally(
    replica_sets: &mut [ReplicaSetSize],
    replicas: u32,
    previous_max_total: u32,
    max_total: u32,
) {
    let newest = replica_sets.len().saturating_sub(1);
    let mut active: Vec<usize> = (0..replica_sets.len()).filter(|index| replica_sets[*index].wanted > 0).collect();
    if active.len() <= 1 {
        if let Some(only) = replica_sets.get_mut(active.first().copied().unwrap_or(newest)) {
            only.wanted = replicas;
        }
        return;
    }
    let max_total = if replicas == 0 { 0 } else { max_total };
    let mut remaining =
        i64::from(max_total) - i64::from(sum_over_replica_sets(replica_sets, |replica_set| replica_set.wanted));
    // The largest ReplicaSet is scaled first. Among equal sizes, a scale-up starts with the newest and a scale-down
    // with the oldest.
    let is_growing = remaining > 0;
    if is_growing {
        active.reverse();
    }
    active.sort_by_key(|index| std::cmp::Reverse(replica_sets[*index].wanted));
    let resized = |size: u32, change: i64| (i64::from(size) + change).max(0) as u32;
    for &index in &active {
        let size = replica_sets[index].wanted;
        let proportional_size = f64::from(size) * f64::from(max_total) / f64::from(previous_max_total.max(1));
        let proportional_change = proportional_size.round() as i64 - i64::from(size);
        let change = match remaining {
            0 => 0,
            _ if is_growing => proportional_change.min(remaining),
            _ => proportional_change.max(remaining),
        };
        replica_sets[index].wanted = resized(size, change);
        remaining -= change;
    }
    // The largest ReplicaSet takes what the rounding has left over.
    replica_sets[active[0]].wanted = resized(replica_sets[active[0]].wanted, remaining);
}

fn sum_over_replica_sets(replica_sets: &[ReplicaSetSize], amount: impl Fn(&ReplicaSetSize) -> u32) -> u32 {
    replica_sets.iter().map(amount).sum()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::Amount;

    fn strategy_of(replicas: u32, max_surge: f64, max_unavailable: f64) -> Strategy {
        let [max_surge, max_unavailable] = [max_surge, max_unavailable].map(|share| Some(Amount::Share(share)));
        Strategy::from_rollout(replicas, &Rollout { max_surge, max_unavailable, ..Rollout::default() })
    }

    fn rolling_update_step(replicas: u32, strategy: Strategy, replica_sets: &[(u32, u32)]) -> Vec<(u32, u32)> {
        let deployment = Deployment::new(replicas, ReplicaSetId(0));
        let replica_set = |(set, &(replicas, available)): (usize, &(u32, u32))| ReplicaSetSize {
            set: ReplicaSetId(set as u32),
            wanted: replicas,
            available,
        };
        let mut replica_sets: Vec<ReplicaSetSize> = replica_sets.iter().enumerate().map(replica_set).collect();
        let mut scaled = Vec::new();
        deployment.roll(&mut replica_sets, strategy, |set, size| scaled.push((set.0, size)));
        scaled
    }

    /// Checks the example from the Kubernetes documentation. With 10 replicas, 25 % means a `maxSurge` of 3 and a
    /// `maxUnavailable` of 2.
    #[test]
    fn max_surge_rounds_up_and_max_unavailable_rounds_down() {
        assert_eq!(strategy_of(10, 0.25, 0.25), Strategy { max_surge: 3, max_unavailable: 2 });
        assert_eq!(strategy_of(3, 0.25, 0.25), Strategy { max_surge: 1, max_unavailable: 0 });
        assert_eq!(strategy_of(2, 0.0, 0.25), Strategy { max_surge: 0, max_unavailable: 1 });
    }

    #[test]
    fn rolling_update_honors_max_surge_and_max_unavailable() {
        let strategy = strategy_of(10, 0.25, 0.25);
        assert_eq!(rolling_update_step(10, strategy, &[(10, 10), (0, 0)]), [(1, 3)], "13 in all");
        assert_eq!(rolling_update_step(10, strategy, &[(10, 10), (3, 0)]), [(0, 8)], "8 stay available");
        assert_eq!(rolling_update_step(10, strategy, &[(8, 8), (3, 0)]), [(1, 5)], "13 in all again");
        assert_eq!(rolling_update_step(10, strategy, &[(8, 8), (5, 0)]), [], "8 pods must stay available");
        assert_eq!(rolling_update_step(10, strategy, &[(8, 8), (5, 2)]), [(0, 6)]);
        assert_eq!(rolling_update_step(10, strategy, &[(1, 1), (10, 9)]), [(0, 0)]);
    }

    /// Checks the example from the Kubernetes documentation. A Deployment with 8 old pods, 5 new pods and a `maxSurge`
    /// of 3 is scaled from 10 to 15 replicas.
    #[test]
    fn scaling_during_a_rollout_is_proportional() {
        let mut replica_sets =
            [8, 5].map(|replicas| ReplicaSetSize { set: ReplicaSetId(0), wanted: replicas, available: 0 });
        scale_proportionally(&mut replica_sets, 15, 13, 18);
        assert_eq!(replica_sets.map(|replica_set| replica_set.wanted), [11, 7]);
    }

    #[test]
    fn unavailable_old_pods_are_removed_first() {
        let strategy = strategy_of(10, 0.0, 0.2);
        assert_eq!(
            rolling_update_step(10, strategy, &[(10, 7), (0, 0)]),
            [(0, 8)],
            "two of the three unavailable pods are removed"
        );
        assert_eq!(rolling_update_step(10, strategy, &[(4, 0), (6, 6), (0, 0)]), [(0, 2)], "the oldest first");
    }

    #[test]
    fn new_replica_set_gets_all_replicas_when_no_old_pods_remain() {
        let strategy = strategy_of(4, 0.25, 0.25);
        assert_eq!(rolling_update_step(4, strategy, &[(9, 9)]), [(0, 4)]);
        assert_eq!(rolling_update_step(4, strategy, &[(4, 4)]), []);
    }
}
