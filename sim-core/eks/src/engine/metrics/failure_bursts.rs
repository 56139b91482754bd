//! Groups the failed requests of one traffic source into bursts. A burst ends when no request has failed for some time.

use crate::cause::Cause;
use sim_kernel::{SimDuration, SimTime};
use sim_traffic::{Failure, ServiceId};
use std::collections::{BTreeMap, BTreeSet};

/// A kind of request failure: its cause, and the service at which it occurs.
pub(crate) type FailureKey = (sim_traffic::Cause, ServiceId);

/// The failed requests of one traffic source, grouped into bursts.
#[derive(Clone, Debug, Default)]
pub(crate) struct FailureBursts {
    /// Whether the source's traffic spike or ramp has been recorded in the timeline.
    pub is_surge_recorded: bool,
    total_failures: u64,
    counts_by_kind: BTreeMap<FailureKey, u64>,
    /// The first timeline event of each kind of failure.
    first_events: BTreeMap<FailureKey, Cause>,
    /// The kinds of failure that have occurred in the current burst.
    current_burst_failure_kinds: BTreeSet<FailureKey>,
    /// The first timeline event of the current burst.
    current_burst_event: Cause,
    /// The time of the latest failure.
    last_failure_at: SimTime,
}

impl FailureBursts {
    /// Returns whether a burst is in progress.
    pub fn is_burst_in_progress(&self) -> bool {
        !self.current_burst_failure_kinds.is_empty()
    }

    /// Stores the latest cumulative failure counts, given in `cumulative_counts`. Returns the kinds of failure that
    /// have just occurred for the first time in the current burst.
    pub fn update_failure_counts(
        &mut self,
        now: SimTime,
        cumulative_counts: impl Iterator<Item = (Failure, u64)> + Clone,
    ) -> Vec<FailureKey> {
        let total_failures = cumulative_counts.clone().map(|(_, count)| count).sum();
        if std::mem::replace(&mut self.total_failures, total_failures) == total_failures {
            return Vec::new();
        }
        self.last_failure_at = now;
        let before = std::mem::take(&mut self.counts_by_kind);
        for (failure, count) in cumulative_counts {
            *self.counts_by_kind.entry((failure.cause, failure.at)).or_default() += count;
        }
        let increased = self.counts_by_kind.iter().filter(|(kind, count)| before.get(kind) != Some(count));
        increased.map(|(kind, _)| *kind).filter(|kind| self.current_burst_failure_kinds.insert(*kind)).collect()
    }

    /// Stores `event` as the first timeline event of a kind of failure, and of the current burst. An event that is
    /// already stored is kept.
    pub fn set_first_event(&mut self, kind: FailureKey, event: Cause) {
        self.first_events.entry(kind).or_insert(event);
        self.current_burst_event = self.current_burst_event.or(event);
    }

    /// Returns the first timeline event of a failure kind.
    pub(super) fn first_event(&self, kind: FailureKey) -> Cause {
        self.first_events.get(&kind).copied().flatten()
    }

    /// Ends the current burst if no request has failed for `quiet_time`, and returns the burst's first timeline event.
    pub fn end_burst_if_quiet(&mut self, now: SimTime, quiet_time: SimDuration) -> Option<Cause> {
        (self.is_burst_in_progress() && self.last_failure_at + quiet_time <= now).then(|| {
            self.current_burst_failure_kinds.clear();
            self.current_burst_event.take()
        })
    }
}
