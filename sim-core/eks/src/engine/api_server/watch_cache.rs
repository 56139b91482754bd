//! The watch cache of an API server. The cache keeps the recent changes of each resource, so that an interrupted watch
//! can resume without a relist.
//!
//! The history of a resource is resized when it is full. The capacity doubles if the oldest change is younger than the
//! target age. The capacity halves if most changes are older than the target age. Source: kubernetes/apiserver
//! pkg/storage/cacher.

use crate::api_op::Resource;
use crate::objects::watch_buffers::{CHANNEL_EVENTS_MAX, CHANNEL_EVENTS_MIN};
use crate::parameters::WatchCacheParameters;
use sim_kernel::{SimDuration, SimTime};
use std::collections::VecDeque;

/// The watch cache of one API server.
#[derive(Clone, Debug)]
pub struct WatchCache {
    histories: [ChangeHistory; Resource::COUNT],
    min_capacity: usize,
    max_capacity: usize,
    target_history_duration: SimDuration,
    is_initialized: bool,
    /// The time before which the cache has no history.
    history_start: SimTime,
}

/// A buffer with the times of the latest changes of one resource.
#[derive(Clone, Debug, Default)]
struct ChangeHistory {
    capacity: usize,
    /// The number of changes since the start of the run. A change's number is that of the changes before it.
    count: u64,
    changes: VecDeque<SimTime>,
    last_evicted_change_time: Option<SimTime>,
}

impl WatchCache {
    /// Creates an initialized cache with a complete history.
    pub fn new(parameters: &WatchCacheParameters) -> Self {
        let min_capacity = parameters.window_min as usize;
        WatchCache {
            histories: Resource::ALL.map(|_| ChangeHistory { capacity: min_capacity, ..ChangeHistory::default() }),
            min_capacity,
            max_capacity: parameters.window_max.max(parameters.window_min) as usize,
            target_history_duration: parameters.window_time,
            is_initialized: true,
            history_start: SimTime::ZERO,
        }
    }

    /// Empties the cache, as when the process starts.
    pub fn reset(&mut self, now: SimTime) {
        self.is_initialized = false;
        self.history_start = now;
        for history in &mut self.histories {
            *history = ChangeHistory { capacity: self.min_capacity, count: history.count, ..ChangeHistory::default() };
        }
    }

    /// Marks the cache as initialized.
    pub fn mark_initialized(&mut self) {
        self.is_initialized = true;
    }

    /// Whether the cache is initialized and can serve LISTs.
    pub fn is_filled(&self) -> bool {
        self.is_initialized
    }

    /// Appends a change to the history of `resource`. A full history is resized or drops its oldest changes.
    pub fn record_change(&mut self, now: SimTime, resource: Resource) {
        let history = &mut self.histories[resource as usize];
        if history.changes.len() >= history.capacity {
            history.resize(now, self.min_capacity, self.max_capacity, self.target_history_duration);
        }
        while history.changes.len() >= history.capacity {
            history.last_evicted_change_time = history.changes.pop_front();
        }
        history.changes.push_back(now);
        history.count += 1;
    }

    pub(super) fn change_count(&self, resource: Resource) -> u64 {
        self.histories[resource as usize].count
    }

    /// Returns the number of changes after `since` that the history still has.
    pub(super) fn count_changes_after(&self, resource: Resource, since: SimTime) -> u64 {
        let changes = &self.histories[resource as usize].changes;
        (changes.len() - changes.partition_point(|change| *change <= since)) as u64
    }

    /// Returns the time of the change with this number, or `None` if it has not happened yet. A change that has left
    /// the history has the time zero, from which no watch can resume.
    pub(super) fn change_time(&self, resource: Resource, number: u64) -> Option<SimTime> {
        let history = &self.histories[resource as usize];
        match number.checked_sub(history.count - history.changes.len() as u64) {
            Some(index) => history.changes.get(index as usize).copied(),
            None => Some(SimTime::ZERO),
        }
    }

    /// Returns the size of each channel of a new watch, which is meant to hold a second of changes. Mirrors
    /// upstream's `suggestedWatchChannelSize`.
    pub(super) fn channel_size(&self, resource: Resource) -> u64 {
        let per_second = self.histories[resource as usize].capacity as f64 / self.target_history_duration.as_secs_f64();
        (per_second.ceil() as u64).clamp(CHANNEL_EVENTS_MIN, CHANNEL_EVENTS_MAX)
    }

    /// Whether a watch that has seen all changes up to `since` can resume. Otherwise the watch's resource version is
    /// too old, and the client must relist.
    pub fn can_resume(&self, resource: Resource, since: SimTime) -> bool {
        since >= self.history_start
            && self.histories[resource as usize].last_evicted_change_time.is_none_or(|evicted| evicted <= since)
    }
}

impl ChangeHistory {
    /// Mirrors upstream's `resizeCacheLocked`.
    fn resize(&mut self, now: SimTime, min_capacity: usize, max_capacity: usize, target_age: SimDuration) {
        let is_recent =
            |at: usize| self.changes.get(at).is_none_or(|change| now.saturating_since(*change) < target_age);
        if is_recent(0) {
            self.capacity = (self.capacity * 2).min(max_capacity);
        } else if !is_recent(self.changes.len() - self.capacity / 4) {
            self.capacity = (self.capacity / 2).max(min_capacity);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parameters::Parameters;

    fn at_ms(ms: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_millis(ms)
    }

    #[test]
    fn history_grows_to_cover_75_seconds_unless_limited_by_maximum_capacity() {
        let mut parameters = Parameters::default().watch_cache;
        let resumes_after_60_s = |parameters: &WatchCacheParameters| {
            let mut cache = WatchCache::new(parameters);
            for change in 0..100_000 {
                cache.record_change(at_ms(2 * change), Resource::Leases); // 500 changes per second
            }
            (cache.can_resume(Resource::Leases, at_ms(140_000)), cache.can_resume(Resource::Leases, at_ms(1_000)))
        };
        assert_eq!(resumes_after_60_s(&parameters), (true, false));
        parameters.window_max = 10_000;
        assert_eq!(resumes_after_60_s(&parameters), (false, false), "20 s of changes");
    }

    #[test]
    fn rarely_changed_resource_keeps_its_history_until_a_restart() {
        let mut cache = WatchCache::new(&Parameters::default().watch_cache);
        for change in 0..90 {
            cache.record_change(at_ms(60_000 * change), Resource::Pods);
        }
        assert!(cache.can_resume(Resource::Pods, at_ms(0)), "a hundred changes are kept, however old");
        cache.reset(at_ms(6_000_000));
        assert!(!cache.can_resume(Resource::Pods, at_ms(5_999_000)) && !cache.is_filled());
        cache.mark_initialized();
        assert!(cache.can_resume(Resource::Pods, at_ms(6_000_000)) && cache.is_filled());
    }
}
