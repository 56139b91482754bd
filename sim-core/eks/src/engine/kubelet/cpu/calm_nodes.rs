//! In a large cluster, adding up each pod's CPU every second takes longer than all else. A node that serves requests
//! with CPU to spare is *calm*: its allocation does not depend on the usage, so its counters can be read less often.
//! Most syncs skip it, until it changes or a request waits for CPU anywhere. `--exact` skips none.

use super::CpuModel;
use super::usage::PEAK_WINDOW_SECONDS;
use crate::model::Model;
use sim_kernel::{SimDuration, SimTime};

/// A smaller cluster would gain too little. The value is an assumption.
const MIN_NODES: usize = 50;
/// The utilization up to which a node can be calm. The value is an assumption.
pub(super) const MAX_CALM_UTILIZATION: f64 = 0.6;

impl CpuModel {
    /// Returns whether the sync at `now` may skip the calm nodes. `long_wait_at` is when a request last waited for CPU.
    pub(in crate::engine::kubelet) fn can_skip_calm_nodes(
        &self,
        now: SimTime,
        model: &Model,
        long_wait_at: Option<SimTime>,
    ) -> bool {
        if model.objects.exact || !model.has_traffic() || self.nodes.active_count() < MIN_NODES {
            return false;
        }
        let (previous, next) = (self.sync_schedule.last_sync_at, now + self.sync_schedule.period);
        // Every node is read once for each window in which a peak is measured.
        let interval = SimDuration::from_secs_f64(PEAK_WINDOW_SECONDS);
        let interval_of = |time: SimTime| time.as_nanos() / interval.as_nanos();
        let ends_warm_up = (previous..now).contains(&self.sync_schedule.warm_up_end);
        // An autoscaler must see the usage as late as it would without this shortcut.
        let next_scrape = self.metrics_server_samples.scraped_at() + model.parameters.hpa.metrics_period;
        interval_of(previous) == interval_of(now)
            && !ends_warm_up
            && (!self.has_hpa || next < next_scrape)
            && next < model.end()
            && long_wait_at.is_none_or(|at| now - at > interval)
    }
}
