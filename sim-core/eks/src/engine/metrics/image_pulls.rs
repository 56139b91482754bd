//! Image pull metrics: waits, backoffs and throttling.

use crate::measures::{count_metric, duration_metric};
use sim_kernel::statistics::Histogram;
use sim_kernel::{SimDuration, SimTime};
use sim_study::Metric;

/// Collects the image pull metrics.
#[derive(Clone, Debug)]
pub struct ImagePullMetrics {
    is_disabled: bool,
    counted_from: SimTime,
    wait_times: Histogram,
    waiting_pods: u64,
    peak_waiting_pods: u64,
    pods_that_backed_off: u64,
    rate_limited_pulls: u64,
}

impl ImagePullMetrics {
    /// Creates an empty collector.
    pub fn new(counted_from: SimTime, off: bool) -> Self {
        ImagePullMetrics {
            is_disabled: off,
            counted_from,
            wait_times: Histogram::default(),
            waiting_pods: 0,
            peak_waiting_pods: 0,
            pods_that_backed_off: 0,
            rate_limited_pulls: 0,
        }
    }

    /// Counts a pod that starts waiting for an image.
    pub fn on_wait_started(&mut self) {
        self.waiting_pods += 1;
        self.peak_waiting_pods = self.peak_waiting_pods.max(self.waiting_pods);
    }

    /// Records that a pod has stopped waiting for an image, because the pull has finished or the pod was deleted.
    pub fn on_wait_ended(&mut self) {
        self.waiting_pods -= 1;
    }

    /// Records the time that a pod waited for its image.
    pub fn record_wait_time(&mut self, now: SimTime, waited: SimDuration) {
        if !self.is_disabled && now >= self.counted_from {
            self.wait_times.record(waited);
        }
    }

    /// Returns the number of waits for an image that completed after the warm-up.
    pub(super) fn completed_wait_count(&self) -> u64 {
        self.wait_times.count()
    }

    /// Counts a pod's first failed pull.
    pub fn on_first_backoff(&mut self) {
        self.pods_that_backed_off += 1;
    }

    /// Counts a pull that the kubelet's rate limit rejected.
    pub fn on_pull_rate_limited(&mut self) {
        self.rate_limited_pulls += 1;
    }

    /// Returns the metrics. `throttled` is the number of pulls that got a 429 response.
    pub fn measures(&self, throttled: u64) -> Vec<Metric> {
        let wait = |name: &str, quantile| duration_metric(name, self.wait_times.quantile(quantile));
        vec![
            wait("pods.image.p50", 0.5),
            wait("pods.image.p90", 0.9),
            wait("pods.image.p99", 0.99),
            count_metric("pods.without_image.peak", self.peak_waiting_pods),
            count_metric("pods.image_backoff", self.pods_that_backed_off),
            count_metric("registry.throttled", throttled),
            count_metric("kubelet.pulls.refused", self.rate_limited_pulls),
        ]
    }
}
