//! The recent load on the workloads whose HPA has a custom or external metric, as a monitoring system would store it.

use crate::objects::{LOAD_HISTORY_MIN, LoadMetric, LoadSignal};
use sim_kernel::{SimDuration, SimTime};
use std::collections::VecDeque;

/// The load on all pods of a workload at one sync.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LoadSample {
    /// The requests that were accepted since the previous sample.
    pub accepted: u64,
    pub busy_workers: u64,
    pub queued: u64,
}

/// The samples of one workload.
#[derive(Clone, Debug)]
pub(crate) struct LoadHistory {
    retention: SimDuration,
    /// Each sample with its time. The first one only marks the start of the second.
    samples: VecDeque<(SimTime, LoadSample)>,
}

impl LoadHistory {
    pub(super) fn new(retention: SimDuration) -> LoadHistory {
        LoadHistory { retention, samples: VecDeque::new() }
    }

    pub(super) fn record(&mut self, now: SimTime, sample: LoadSample) {
        self.samples.push_back((now, sample));
        while self.samples.get(1).is_some_and(|(at, _)| *at + self.retention <= now) {
            self.samples.pop_front();
        }
    }

    /// Returns the value that the source of a metric reports now. The load before the run is taken to be that of its
    /// start.
    pub fn read(&self, metric: &LoadMetric) -> Option<f64> {
        let ((first, _), (now, _)) = (*self.samples.front()?, *self.samples.back()?);
        // The source reports with a delay, and only at multiples of its interval.
        let delayed = now.as_nanos().saturating_sub(metric.delay.as_nanos());
        let until = SimDuration::from_nanos(delayed - delayed % metric.interval.as_nanos().max(1));
        self.mean(metric.signal, metric.window, (SimTime::ZERO + until).max(first + LOAD_HISTORY_MIN))
    }

    /// Returns the mean of a signal over the `window` that ends with the first sample from `until`, for all pods
    /// together.
    fn mean(&self, signal: LoadSignal, window: SimDuration, until: SimTime) -> Option<f64> {
        let last = self.samples.partition_point(|(at, _)| *at < until).min(self.samples.len().checked_sub(1)?);
        let (end, _) = self.samples[last];
        let (mut start, mut sum) = (end, 0.0);
        for index in (1..=last).rev() {
            let ((at, sample), (before, _)) = (self.samples[index], self.samples[index - 1]);
            let seconds = (at - before).as_secs_f64();
            sum += match signal {
                LoadSignal::RequestRate => sample.accepted as f64,
                LoadSignal::BusyWorkers => sample.busy_workers as f64 * seconds,
                LoadSignal::QueueLength => sample.queued as f64 * seconds,
                LoadSignal::RequestsInFlight => (sample.busy_workers + sample.queued) as f64 * seconds,
            };
            start = before;
            if end - start >= window {
                break;
            }
        }
        (end - start >= LOAD_HISTORY_MIN.min(window)).then(|| sum / (end - start).as_secs_f64())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: SimDuration = SimDuration::from_mins(1);

    /// Returns a history in which the load doubles after 100 s.
    fn history_until(end_s: u64) -> LoadHistory {
        let mut history = LoadHistory::new(MINUTE * 3);
        for second in 0..=end_s {
            let factor = if second > 100 { 2 } else { 1 };
            let sample = LoadSample { accepted: 10 * factor, busy_workers: 4 * factor, queued: factor };
            history.record(SimTime::ZERO + SimDuration::from_secs(second), sample);
        }
        history
    }

    fn metric(signal: LoadSignal) -> LoadMetric {
        LoadMetric { signal, window: MINUTE, ..LoadMetric::default() }
    }

    #[test]
    fn delayed_metric_shows_only_finished_periods() {
        let metric = LoadMetric { delay: MINUTE, interval: MINUTE, ..metric(LoadSignal::RequestRate) };
        let rates = [40, 179, 180, 239, 240].map(|end_s| history_until(end_s).read(&metric).map(f64::round));
        assert_eq!(rates, [10.0, 10.0, 13.0, 13.0, 20.0].map(Some));
    }

    #[test]
    fn mean_follows_a_step_over_its_window() {
        let rates = [100, 130, 160].map(|end_s| history_until(end_s).read(&metric(LoadSignal::RequestRate)));
        assert_eq!(rates, [Some(10.0), Some(15.0), Some(20.0)]);
    }

    #[test]
    fn requests_in_flight_are_served_or_queued() {
        let signals = [LoadSignal::BusyWorkers, LoadSignal::QueueLength, LoadSignal::RequestsInFlight];
        assert_eq!(signals.map(|it| history_until(100).read(&metric(it))), [Some(4.0), Some(1.0), Some(5.0)]);
    }

    #[test]
    fn short_history_has_no_mean() {
        assert_eq!(history_until(10).read(&metric(LoadSignal::RequestRate)), None);
    }
}
