//! How far the watches of agents and operators are behind the changes of pods, and when the API server ends one.
//!
//! ```text
//! watch cache -> input channel -> result channel -> CPU time to send -> HTTP/2 window -> the client reads
//! ```
//!
//! A watch is ended when its input channel stays full for longer than the dispatch budget. That happens if the client
//! reads too slowly, or if the server lacks the CPU time to send. A resumed watch first gets the changes that it has
//! missed, while the new ones wait in its input channel. Source: kubernetes/apiserver pkg/storage/cacher.
//!
//! Not modelled: lagging watches of kubelets and controllers, the delay of other watchers by the dispatch budget, and
//! the time that a slow client needs to read a list.

use super::watch_cache::WatchCache;
use crate::api_op::Resource::Pods;
use crate::objects::watch_buffers::{CHANNEL_EVENTS_MIN, DISPATCH_BUDGET, STREAM_WINDOW_BYTES};
use sim_kernel::{SimDuration, SimTime, SortedMap};
use std::collections::VecDeque;

/// Why a watch lags.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LagReason {
    SlowClient,
    /// The API server lacks the CPU time to send the events.
    ServerBehind,
}

/// A client that reads events at a limited rate.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SlowReader {
    time_per_event: SimDuration,
    /// The number of events that fit in its HTTP/2 window.
    window: u64,
    /// The time at which it would have read all changes so far.
    busy_until: SimTime,
}

impl SlowReader {
    pub fn new(time_per_event: SimDuration, event_bytes: u64) -> Self {
        SlowReader { time_per_event, window: STREAM_WINDOW_BYTES.div_ceil(event_bytes), busy_until: SimTime::ZERO }
    }

    fn unread(&self, now: SimTime) -> u64 {
        self.busy_until.saturating_since(now).as_nanos().div_ceil(self.time_per_event.as_nanos().max(1))
    }
}

/// What the client of an ended watch gets.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Delivery {
    /// The time of the last change that it gets.
    pub synced_until: SimTime,
    /// The time at which it has read that change, and sees the end of the watch.
    pub read_at: SimTime,
}

/// An open watch on all pods.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PodWatch {
    /// The number of the first change that passes its input channel.
    first_change: u64,
    channel_size: u64,
    reader: Option<SlowReader>,
}

impl PodWatch {
    /// Creates a watch that starts at `started_at`, for a client that has seen the changes up to `synced_until`.
    pub fn new(started_at: SimTime, synced_until: SimTime, mut reader: Option<SlowReader>, cache: &WatchCache) -> Self {
        if let Some(reader) = &mut reader {
            reader.busy_until = started_at + reader.time_per_event * cache.count_changes_after(Pods, synced_until);
        }
        let first_change = cache.change_count(Pods) - cache.count_changes_after(Pods, started_at);
        PodWatch { first_change, channel_size: cache.channel_size(Pods), reader }
    }

    /// Returns how many of the missed changes after `synced_until` the server sends without waiting for the client.
    pub fn count_replayed(synced_until: SimTime, reader: Option<SlowReader>, cache: &WatchCache) -> u64 {
        if !cache.can_resume(Pods, synced_until) {
            return 0;
        }
        cache.count_changes_after(Pods, synced_until).min(reader.map_or(u64::MAX, |reader| reader.window))
    }

    /// Whether the input channel has overflowed, if only the changes before number `passed` have left it.
    pub fn overflows(&self, now: SimTime, passed: u64, cache: &WatchCache) -> bool {
        let blocked_since = cache.change_time(Pods, passed.max(self.first_change) + self.channel_size);
        blocked_since.is_some_and(|since| since + DISPATCH_BUDGET <= now)
    }

    /// Returns the number of changes that the client has read, or that are in its window or the result channel.
    fn count_passed_to(&self, reader: &SlowReader, now: SimTime, cache: &WatchCache) -> u64 {
        cache.change_count(Pods).saturating_sub(reader.unread(now)) + reader.window + self.channel_size
    }

    /// Returns what the client gets if the server ends the watch now. The events that wait for CPU time count as
    /// delivered, because their work stays on the cores.
    pub fn delivery(&self, now: SimTime, cache: &WatchCache) -> Delivery {
        let Some(reader) = &self.reader else { return Delivery { synced_until: now, read_at: now } };
        let passed = self.count_passed_to(reader, now, cache);
        let dropped = cache.change_count(Pods).saturating_sub(passed);
        Delivery {
            synced_until: cache.change_time(Pods, passed - 1).unwrap_or(now),
            read_at: now + reader.busy_until.saturating_since(now + reader.time_per_event * dropped),
        }
    }

    /// Returns the time of the change that a slow client is reading, or `None` for any other client.
    pub fn read_until(&self, now: SimTime, cache: &WatchCache) -> Option<SimTime> {
        let read = cache.change_count(Pods).saturating_sub(self.reader?.unread(now));
        Some(cache.change_time(Pods, read).unwrap_or(now))
    }
}

/// The watches on all pods that one API server serves.
#[derive(Clone, Debug, Default)]
pub(crate) struct PodWatches {
    by_worker: SortedMap<u32, PodWatch>,
    slow_reader_count: usize,
    /// For each fan-out job on the cores, the number of pod changes when it was submitted. Jobs end in about this
    /// order.
    jobs: VecDeque<u64>,
    /// The number of pod changes that have been sent, while there are jobs.
    sent: u64,
}

impl PodWatches {
    pub fn open(&mut self, worker: u32, watch: PodWatch) {
        self.slow_reader_count += usize::from(watch.reader.is_some());
        self.by_worker.insert(worker, watch);
    }

    pub fn close(&mut self, worker: u32) {
        let watch = self.by_worker.remove(&worker).expect("only an open watch is closed");
        self.slow_reader_count -= usize::from(watch.reader.is_some());
    }

    pub fn of_worker(&self, worker: u32) -> &PodWatch {
        self.by_worker.get(&worker).expect("the worker has an open watch")
    }

    pub fn on_fan_out_submitted(&mut self, cache: &WatchCache) {
        if self.jobs.is_empty() {
            self.sent = cache.change_count(Pods);
        }
        self.jobs.push_back(cache.change_count(Pods));
    }

    pub fn on_fan_out_done(&mut self) {
        self.sent = self.jobs.pop_front().expect("each fan-out job was submitted");
    }

    pub fn on_crash(&mut self) {
        self.jobs.clear();
    }

    /// Passes the latest change in `cache` to the watches. Appends the workers whose watches must end to `lagging`.
    pub fn dispatch(&mut self, now: SimTime, cache: &WatchCache, lagging: &mut Vec<(u32, LagReason)>) {
        let changes = cache.change_count(Pods);
        let sent = if self.jobs.is_empty() { changes } else { self.sent };
        // No watch can overflow while its two channels have room for all unsent changes.
        if self.slow_reader_count == 0 && changes - sent <= 2 * CHANNEL_EVENTS_MIN {
            return;
        }
        for (&worker, watch) in self.by_worker.iter_mut() {
            if let Some(reader) = &mut watch.reader {
                reader.busy_until = reader.busy_until.max(now) + reader.time_per_event;
            }
            if let Some(reader) = &watch.reader
                && watch.overflows(now, watch.count_passed_to(reader, now, cache), cache)
            {
                lagging.push((worker, LagReason::SlowClient));
            } else if watch.overflows(now, sent.max(watch.first_change) + watch.channel_size, cache) {
                lagging.push((worker, LagReason::ServerBehind));
            }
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

    /// Changes a pod every 20 ms for a minute. Returns when and why the watch is ended, and what its client gets.
    fn first_end(ms_per_event: Option<u64>, has_cpu: bool) -> Option<(SimTime, LagReason, Delivery)> {
        let (mut cache, mut watches) = (WatchCache::new(&Parameters::default().watch_cache), PodWatches::default());
        let reader = ms_per_event.map(|ms| SlowReader::new(SimDuration::from_millis(ms), STREAM_WINDOW_BYTES / 64));
        watches.open(0, PodWatch::new(SimTime::ZERO, SimTime::ZERO, reader, &cache));
        let mut lagging = Vec::new();
        for now in (1..3000).map(|change| at_ms(20 * change)) {
            cache.record_change(now, Pods);
            watches.on_fan_out_submitted(&cache);
            watches.dispatch(now, &cache, &mut lagging);
            if let Some((_, reason)) = lagging.pop() {
                return Some((now, reason, watches.of_worker(0).delivery(now, &cache)));
            }
            if has_cpu {
                watches.on_fan_out_done();
            }
        }
        None
    }

    #[test]
    fn watch_that_keeps_up_is_never_ended() {
        assert_eq!([first_end(None, true), first_end(Some(20), true)], [None, None]);
    }

    /// The window holds 64 events and each channel 10. The 85th blocks at 1.7 s, and the budget is 0.1 s.
    #[test]
    fn slow_client_is_ended_when_its_buffers_are_full_and_loses_the_input_channel() {
        let delivery = Delivery { synced_until: at_ms(74 * 20), read_at: at_ms(20 + 74 * 10_000) };
        assert_eq!(first_end(Some(10_000), true), Some((at_ms(1800), LagReason::SlowClient, delivery)));
    }

    #[test]
    fn server_without_cpu_ends_a_watch_when_both_channels_are_full() {
        let (at, reason, _) = first_end(None, false).expect("the watch is ended");
        assert_eq!((at, reason), (at_ms(22 * 20 + 100), LagReason::ServerBehind));
    }
}
