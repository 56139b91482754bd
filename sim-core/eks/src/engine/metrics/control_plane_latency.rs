//! Latencies inside the control plane: of etcd alone, and of watches.

use crate::measures::time;
use sim_kernel::statistics::Histogram;
use sim_kernel::{SimDuration, SimTime};
use sim_study::Measure;

/// What is seen of them.
#[derive(Clone, Debug, Default)]
pub struct InnerProbe {
    off: bool,
    counted_from: SimTime,
    writes: Histogram,
    reads: Histogram,
    watches: Histogram,
}

impl InnerProbe {
    /// A probe that has seen nothing.
    pub fn new(counted_from: SimTime, off: bool) -> Self {
        InnerProbe { off, counted_from, ..InnerProbe::default() }
    }

    /// An API server has etcd's answer to a request that reached its member at `asked`.
    #[inline]
    pub fn etcd_answers(&mut self, now: SimTime, asked: SimTime, is_write: bool) {
        self.etcd_answers_many(now, asked, is_write, 1);
    }

    /// The same for `count` equal requests.
    #[inline(always)]
    pub(crate) fn etcd_answers_many(&mut self, now: SimTime, asked: SimTime, is_write: bool, count: u64) {
        if !self.off && asked >= self.counted_from {
            let latencies = if is_write { &mut self.writes } else { &mut self.reads };
            latencies.record_many(now.saturating_since(asked), count);
        }
    }

    /// A change takes so long to reach a watcher.
    pub fn watcher_hears(&mut self, lag: SimDuration) {
        if !self.off {
            self.watches.record(lag);
        }
    }

    /// What it tells.
    pub fn measures(&self) -> [Measure; 4] {
        [
            time("etcd.write.p50", self.writes.quantile(0.5)),
            time("etcd.write.p99", self.writes.quantile(0.99)),
            time("etcd.read.p99", self.reads.quantile(0.99)),
            time("api.watch_lag.p99", self.watches.quantile(0.99)),
        ]
    }
}
