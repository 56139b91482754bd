//! API Priority and Fairness metrics over all API servers: rejections and queue waits.

use crate::api_op::Level;
use crate::measures::{count_metric, duration_metric};
use sim_kernel::statistics::Histogram;
use sim_kernel::{SimDuration, SimTime};
use sim_study::Metric;

/// Collects the rejections and queue waits of each priority level after the warm-up.
#[derive(Clone, Debug)]
pub struct FlowControlMetrics {
    is_disabled: bool,
    counted_from: SimTime,
    levels: Vec<PriorityLevelStats>,
}

#[derive(Clone, Debug, Default)]
struct PriorityLevelStats {
    rejected: u64,
    /// The number of requests that did not queue.
    immediate_dispatches: u64,
    /// The queueing times of the requests that had to queue.
    queue_waits: Histogram,
}

impl FlowControlMetrics {
    /// Creates a collector that counts from `counted_from`. It records nothing if `off` is set.
    pub fn new(counted_from: SimTime, off: bool) -> Self {
        FlowControlMetrics { is_disabled: off, counted_from, levels: vec![PriorityLevelStats::default(); Level::COUNT] }
    }

    /// Counts a request that was rejected with 429.
    pub fn record_rejection(&mut self, now: SimTime, level: Level) {
        if !self.is_disabled && now >= self.counted_from {
            self.levels[level.index()].rejected += 1;
        }
    }

    /// Records that `count` requests were dispatched (got their seats) after queueing for `waited`.
    #[inline]
    pub(crate) fn record_dispatches(&mut self, now: SimTime, level: Level, waited: SimDuration, count: u64) {
        if self.is_disabled || now < self.counted_from {
            return;
        }
        let level = &mut self.levels[level.index()];
        if waited == SimDuration::ZERO {
            level.immediate_dispatches += count;
        } else {
            level.queue_waits.record_many(waited, count);
        }
    }

    /// Returns the total number of rejected requests, and the rejections and the p99 queue wait of each priority level.
    pub fn measures(&self) -> Vec<Metric> {
        let mut metrics = vec![count_metric("api.rejected", self.levels.iter().map(|level| level.rejected).sum())];
        for level in Level::ALL.into_iter().filter(|level| !matches!(level, Level::Exempt | Level::CatchAll)) {
            let (name, counts) = (level.name(), &self.levels[level.index()]);
            metrics.push(count_metric(format!("api.rejected.{name}"), counts.rejected));
            metrics.push(duration_metric(format!("api.queue_wait.p99.{name}"), counts.queue_wait_p99()));
        }
        metrics
    }
}

impl PriorityLevelStats {
    fn queue_wait_p99(&self) -> Option<SimDuration> {
        let (waited, all) = (self.queue_waits.count(), self.immediate_dispatches + self.queue_waits.count());
        if all == 0 {
            return None;
        }
        let tail = 0.01 * all as f64; // the number of requests above the 99th percentile
        if tail >= waited as f64 {
            return Some(SimDuration::ZERO);
        }
        self.queue_waits.quantile(1.0 - tail / waited as f64)
    }
}
