//! Latencies inside the control plane: etcd requests and watch delivery.

use crate::measures::duration_metric;
use sim_kernel::statistics::Histogram;
use sim_kernel::{SimDuration, SimTime};
use sim_study::Metric;

/// Collects etcd request latency and watch lag.
#[derive(Clone, Debug, Default)]
pub struct ControlPlaneLatency {
    is_disabled: bool,
    counted_from: SimTime,
    write_latency: Histogram,
    read_latency: Histogram,
    watch_lag: Histogram,
}

impl ControlPlaneLatency {
    /// Creates an empty collector.
    pub fn new(counted_from: SimTime, off: bool) -> Self {
        ControlPlaneLatency { is_disabled: off, counted_from, ..ControlPlaneLatency::default() }
    }

    /// Records `count` etcd responses with the same latency.
    #[inline(always)]
    pub(crate) fn record_etcd_responses(&mut self, now: SimTime, sent: SimTime, is_write: bool, count: u64) {
        if !self.is_disabled && sent >= self.counted_from {
            let latencies = if is_write { &mut self.write_latency } else { &mut self.read_latency };
            latencies.record_many(now.saturating_since(sent), count);
        }
    }

    /// Records the time that a change took to reach a watcher.
    pub fn record_watch_lag(&mut self, lag: SimDuration) {
        if !self.is_disabled {
            self.watch_lag.record(lag);
        }
    }

    /// Returns the etcd and watch latency metrics.
    pub fn measures(&self) -> [Metric; 4] {
        [
            duration_metric("etcd.write.p50", self.write_latency.quantile(0.5)),
            duration_metric("etcd.write.p99", self.write_latency.quantile(0.99)),
            duration_metric("etcd.read.p99", self.read_latency.quantile(0.99)),
            duration_metric("api.watch_lag.p99", self.watch_lag.quantile(0.99)),
        ]
    }
}
