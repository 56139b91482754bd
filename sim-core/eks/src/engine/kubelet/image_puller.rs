//! The random parts of an image pull: its speed, the registry's latency, and the backoff after a failure.

use super::image_store::PullSize;
use super::pod_startup::PodStartup;
use crate::engine::cluster::ClusterState;
use crate::engine::kubelet::state::Kubelets;
use crate::engine::metrics::Metrics;
use crate::ids::{ImageId, PodId};
use crate::model::Model;
use crate::quantity::BYTES_PER_MIB;
use crate::record::{EventKind, Weight};
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};

const REGISTRY_LATENCY_STREAM: StreamId = StreamId::new("image/requests");
const PULL_SPEED_STREAM: StreamId = StreamId::new("image/speed");
const BACKOFF_STREAM: StreamId = StreamId::new("image/back-off");
/// A bound that keeps the factor of the exponential backoff from overflowing.
const MAX_BACKOFF_DOUBLINGS: u32 = 20;

/// A helper that draws the random speed, registry latency and retry delay of image pulls, and records the pulls.
pub(crate) struct ImagePuller<'a> {
    pub(super) model: &'a Model,
    pub(super) key: RunKey,
    pub(super) cluster: &'a mut ClusterState,
    pub(super) kubelets: &'a mut Kubelets,
    pub(super) metrics: &'a mut Metrics,
}

impl ImagePuller<'_> {
    /// Draws the number of bytes that a pull transfers. All pulls are simulated at full speed, so a slow pull is
    /// represented by increasing its size.
    pub(super) fn draw_pull_size(&mut self, image: ImageId, pod: PodId) -> PullSize {
        let state = &mut self.cluster.pods[pod.index()];
        let mut draw = self.key.draw(PULL_SPEED_STREAM, state.entity(), state.next_draw());
        let parameters = &self.model.parameters.image;
        let mib = self.kubelets.images.image(image).size_mib.unwrap_or(parameters.size_mib);
        let slowdown_factor = pull_slowdown_factor(parameters.slowest_share, draw.normal());
        let (download, layers) = (mib as f64 * BYTES_PER_MIB * slowdown_factor, parameters.layers as f64);
        let unpacked = download * parameters.unpacked;
        PullSize { download, unpack: unpacked * (layers - 1.0) / layers, last: unpacked / layers }
    }

    /// Returns the registry's response time for a pod's image pull. The pod's first pull uses
    /// `StartupDurations::registry_latency`. A retry, or a pull that follows an init container, draws a new random
    /// value.
    pub(super) fn draw_registry_latency(&mut self, pod: PodId) -> SimDuration {
        let progress = self.kubelets.image_stores.progress_of(pod);
        if progress.failures == 0 && progress.inits == 0 {
            return PodStartup { model: self.model, key: self.key, pod: &self.cluster.pods[pod.index()] }
                .draw_durations()
                .registry_latency;
        }
        let state = &mut self.cluster.pods[pod.index()];
        let (entity, ordinal) = (state.entity(), state.next_draw());
        self.model.parameters.image.request_time.duration(&mut self.key.draw(REGISTRY_LATENCY_STREAM, entity, ordinal))
    }

    /// Counts a failed attempt to start a pod, and returns the delay until the next attempt. The kubelet retries at its
    /// first sync of the pod after the exponential backoff has expired.
    pub(super) fn count_failure_and_draw_backoff(&mut self, pod: PodId) -> SimDuration {
        let progress = self.kubelets.image_stores.progress(pod);
        let doublings = u32::from(progress.failures).min(MAX_BACKOFF_DOUBLINGS);
        progress.failures = progress.failures.saturating_add(1);
        if progress.failures == 1 {
            self.metrics.images.on_first_backoff();
        }
        let kubelet = &self.model.parameters.kubelet;
        let backoff = kubelet.image_backoff_base.scaled(f64::from(1u32 << doublings)).min(kubelet.image_backoff_max);
        let state = &mut self.cluster.pods[pod.index()];
        let (entity, ordinal) = (state.entity(), state.next_draw());
        let mut draw = self.key.draw(BACKOFF_STREAM, entity, ordinal);
        let mut delay = kubelet.sandbox_retry.duration(&mut draw) + kubelet.pod_pace;
        while delay < backoff {
            delay += kubelet.sandbox_retry.duration(&mut draw) + kubelet.pod_pace;
        }
        delay
    }

    /// Records a pull in the timeline, if the image has a configured size.
    pub(super) fn record_pull(&mut self, now: SimTime, pod: PodId, image: ImageId) {
        let details = self.kubelets.images.image(image);
        let Some(size) = details.size_mib else { return };
        let state = &self.cluster.pods[pod.index()];
        let name =
            details.name.clone().unwrap_or_else(|| self.model.workload_name(state.deployment.index()).to_owned());
        let text = || format!("node pulls image {name} ({size} MiB)");
        self.metrics.timeline.record(now, Weight::Step, state.story, EventKind::ImagePull, u64::from(image.0), text);
    }
}

/// Converts the standard normal value `normal` to the slowdown factor of an image pull. A factor of 1 means that the
/// pull runs as fast as the network and the disk allow.
///
/// The factor is log-normal, with a lower bound of 1. At the 99th percentile, a pull runs at the fraction
/// `slowest_share` of the full speed.
fn pull_slowdown_factor(slowest_share: f64, normal: f64) -> f64 {
    const Z_99: f64 = 2.326_347_874;
    libm::exp(-libm::log(slowest_share) / Z_99 * normal.max(0.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slowest_one_percent_of_pulls_run_at_a_quarter_of_full_speed() {
        assert!((pull_slowdown_factor(0.25, 2.326_347_874) - 4.0).abs() < 1e-9);
        assert_eq!((pull_slowdown_factor(0.25, 0.0), pull_slowdown_factor(1.0, 3.0)), (1.0, 1.0));
        assert_eq!(pull_slowdown_factor(0.25, -2.0), 1.0, "no pull is faster than the disk");
    }
}
