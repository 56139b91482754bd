//! A canary or blue-green rollout of Argo Rollouts: its current step, and the sizes of its ReplicaSets.
//!
//! Follows `utils/replicaset/canary.go`, `rollout/canary.go` and `rollout/bluegreen.go` in `argoproj/argo-rollouts`.
//! Left out: analysis, experiments and aborts.
//!
//! # Strategies of Argo Rollouts
//!
//! - `Canary`: each `weight` splits the replicas between old and new pods, within `max_surge` and `max_unavailable`,
//!   and ends when they are available.
//! - `Canary` with `keep_stable` (`trafficRouting`): new pods are added to the stable ones, which are removed
//!   `scale_down_delay` after the last step.
//! - `BlueGreen`: `preview_replicas` start and wait for `promotion_delay`. When all new pods are available, the Service
//!   switches to them, and the old ones are removed after `scale_down_delay`.
//!
//! A pause for manual promotion is imported as one minute, with a note. A Rollout with a `workloadRef` replaces that
//! Deployment.

use super::deployment::{ReplicaSetSize, Strategy};
use crate::objects::{ProgressiveDelivery, RolloutStep};
use sim_kernel::SimTime;

/// The progress of a rollout.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct RolloutProgress {
    /// The index of the current step. It equals the number of steps once all steps are complete.
    pub(super) step_index: usize,
    /// The time at which the current pause step ends. After the new ReplicaSet is promoted, this field holds the time
    /// at which the old ReplicaSets are scaled down.
    pub(super) pause_until: Option<SimTime>,
    /// Whether the new ReplicaSet has become the stable one.
    pub(super) is_promoted: bool,
}

/// The desired replicas of the new ReplicaSet, and of all old ReplicaSets combined.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct TargetReplicas {
    new: u32,
    old: u32,
}

/// The inputs of a Rollout's sync.
#[derive(Clone, Copy, Debug)]
pub(super) struct RolloutSyncInput<'a> {
    pub(super) strategy: &'a ProgressiveDelivery,
    pub(super) replicas: u32,
    pub(super) rolling_update_limits: Strategy,
    /// The index of the stable ReplicaSet.
    pub(super) stable_replica_set_index: usize,
}

impl RolloutProgress {
    /// Advances past completed steps, and resizes the ReplicaSets towards the targets of the current step. The new
    /// ReplicaSet must be the last of `replica_sets`.
    pub(super) fn sync(&mut self, now: SimTime, input: RolloutSyncInput<'_>, replica_sets: &mut [ReplicaSetSize]) {
        let Some((new, old)) = replica_sets.split_last_mut() else { return };
        while self.advance_if_step_complete(now, input, *new, old) {}
        let targets = self.target_replicas(now, input);
        if input.strategy.keeps_stable {
            new.wanted = targets.new;
            resize_old_replica_sets(old, input.stable_replica_set_index, targets.old);
        } else {
            scale_towards_targets(input, targets, new, old);
        }
    }

    /// Advances to the next step if the current one is complete (`completedCurrentCanaryStep`).
    fn advance_if_step_complete(
        &mut self,
        now: SimTime,
        input: RolloutSyncInput<'_>,
        new: ReplicaSetSize,
        old: &[ReplicaSetSize],
    ) -> bool {
        let targets = self.target_replicas(now, input);
        let is_new_at_target = new.wanted == targets.new && new.available == targets.new;
        let is_old_at_target = input.strategy.keeps_stable
            || (total_replicas(old) == targets.old
                && old.iter().all(|replica_set| replica_set.available == replica_set.wanted));
        let is_complete = match input.strategy.steps.get(self.step_index) {
            Some(RolloutStep::Pause(duration)) => now >= *self.pause_until.get_or_insert(now + *duration),
            Some(_) => is_new_at_target && is_old_at_target,
            None => {
                if is_new_at_target && !self.is_promoted {
                    self.is_promoted = true;
                    self.pause_until = input.strategy.keeps_stable.then(|| now + input.strategy.scale_down_delay);
                }
                false
            }
        };
        if is_complete {
            self.step_index += 1;
            self.pause_until = None;
        }
        is_complete
    }

    fn target_replicas(&self, now: SimTime, input: RolloutSyncInput<'_>) -> TargetReplicas {
        let RolloutSyncInput { strategy, replicas, rolling_update_limits, .. } = input;
        // During a pause, the canary keeps the size from the most recent step that was not a pause
        // (`GetCurrentSetWeight` upstream).
        let sizing_step = match strategy.steps.get(..=self.step_index) {
            Some(started_steps) => {
                started_steps.iter().rev().find(|step| !matches!(step, RolloutStep::Pause(_))).copied()
            }
            None => Some(RolloutStep::Weight(100)),
        };
        let may_scale_down_old = self.is_promoted && self.pause_until.is_none_or(|until| now >= until);
        let old_replicas = if may_scale_down_old { 0 } else { replicas };
        match sizing_step {
            Some(RolloutStep::Weight(weight)) if strategy.keeps_stable => TargetReplicas {
                new: (u64::from(replicas) * u64::from(weight)).div_ceil(100) as u32,
                old: old_replicas,
            },
            Some(RolloutStep::Weight(weight)) => split_by_weight(replicas, weight, rolling_update_limits.max_surge > 0),
            Some(RolloutStep::Replicas(new)) => TargetReplicas { new, old: old_replicas },
            _ => TargetReplicas { new: 0, old: old_replicas },
        }
    }
}

/// Splits the replicas between the canary and the stable ReplicaSet, with as close to `weight` percent in the canary as
/// possible. Adds one surge pod if that gives a closer match. Both ReplicaSets keep at least one pod if possible.
/// Follows `approximateWeightedCanaryStableReplicaCounts`.
fn split_by_weight(replicas: u32, weight: u32, may_surge: bool) -> TargetReplicas {
    if weight == 0 || weight >= 100 || replicas == 0 {
        let new = if weight == 0 { 0 } else { replicas };
        return TargetReplicas { new, old: replicas - new };
    }
    let exact = u64::from(replicas) * u64::from(weight);
    let (ceiling, floor) = (exact.div_ceil(100) as u32, (exact / 100) as u32);
    let totals = std::iter::once(replicas).chain(may_surge.then_some(replicas + 1));
    let options = totals.flat_map(|total| [(ceiling, total), (floor, total)]);
    let may_be_empty = replicas == 1 && !may_surge;
    let error = |&(new, total): &(u32, u32)| (f64::from(new) * 100.0 / f64::from(total) - f64::from(weight)).abs();
    let best = options
        .filter(|&(new, total)| may_be_empty || (new > 0 && new < total))
        .min_by(|a, b| error(a).total_cmp(&error(b)));
    best.map_or(TargetReplicas { new: replicas, old: 0 }, |(new, total)| TargetReplicas { new, old: total - new })
}

/// Resizes the ReplicaSets towards the targets, as far as `maxSurge` and `maxUnavailable` allow in one sync
/// (`CalculateReplicaCountsForBasicCanary`).
fn scale_towards_targets(
    input: RolloutSyncInput<'_>,
    targets: TargetReplicas,
    new: &mut ReplicaSetSize,
    old: &mut [ReplicaSetSize],
) {
    let mut old_size = total_replicas(old);
    // Unavailable old pods are counted as available. Otherwise broken old pods would never be scaled down, and would
    // leave the canary no room to grow within `maxSurge`.
    let assumed_available = new.available.min(new.wanted).min(targets.new) + old_size;
    let removable =
        assumed_available.saturating_sub(input.replicas.saturating_sub(input.rolling_update_limits.max_unavailable));
    let max_total = input.replicas.saturating_add(input.rolling_update_limits.max_surge).max(targets.new + targets.old);
    let mut headroom = max_total.saturating_sub(new.wanted + old_size);
    if old_size < targets.old {
        let added = headroom.min(targets.old - old_size);
        old_size += added;
        headroom -= added;
    } else {
        old_size -= removable.min(old_size - targets.old);
    }
    new.wanted = targets.new.min(new.wanted + headroom);
    resize_old_replica_sets(old, input.stable_replica_set_index, old_size);
}

/// Resizes the old ReplicaSets to `size` pods in total. Only the stable ReplicaSet may grow. The other old ReplicaSets
/// shrink before the stable one does.
fn resize_old_replica_sets(old: &mut [ReplicaSetSize], stable: usize, size: u32) {
    let Some(last) = old.len().checked_sub(1) else { return };
    let stable = stable.min(last);
    let mut remaining = size.saturating_sub(old[stable].wanted);
    let mut others = 0;
    for (_, replica_set) in old.iter_mut().enumerate().filter(|(index, _)| *index != stable) {
        replica_set.wanted = replica_set.wanted.min(remaining);
        remaining -= replica_set.wanted;
        others += replica_set.wanted;
    }
    old[stable].wanted = size - others;
}

fn total_replicas(replica_sets: &[ReplicaSetSize]) -> u32 {
    replica_sets.iter().map(|replica_set| replica_set.wanted).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn canary_weight_is_approximated_with_at_least_one_canary_and_one_stable_pod() {
        for (replicas, weight, may_surge, new, old) in [
            (5, 20, true, 1, 4),
            (10, 41, true, 4, 6),
            (10, 5, false, 1, 9),
            (10, 5, true, 1, 10),
            (1, 5, true, 1, 1),
            (1, 95, false, 1, 0),
            (4, 100, true, 4, 0),
        ] {
            assert_eq!(
                split_by_weight(replicas, weight, may_surge),
                TargetReplicas { new, old },
                "{weight} % of {replicas}"
            );
        }
    }
}
