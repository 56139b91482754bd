//! Image pulls of a starting pod, in sequence: first for its init containers, then for its main container.
//!
//! ```text
//! sandbox -> NeedsImage -> (cached: the container starts) -> queued on the node -> request token, manifest, layers
//! downloaded and unpacked -> the container starts -> (init container: completes -> NeedsImage) -> Started
//! error (registryPullQPS, 429, registry unreachable): ErrImagePull -> ImagePullBackOff -> NeedsImage
//! ```
//!
//! A pod whose images are cached skips these handlers. So does the VPC CNI pod, because the measured time from launch
//! to Ready includes its pull.

use crate::cause::Cause;
use crate::engine::event::steps::PodStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::handlers::AwsCall;
use crate::engine::kubelet::image_store::{ImageKey, PullSize, Waiter};
use crate::engine::kubelet::registry::{EcrCalls, Source};
use crate::engine::metrics::timeline::Message;
use crate::engine::network::vpc::SiteId;
use crate::engine::world::World;
use crate::ids::{ImageId, NodeId, PodId};
use crate::plan::{AwsService, Registry};
use crate::quantity::MIB;
use crate::record::{EventKind, Weight};
use sim_kernel::{Purpose, SimDuration, SimTime};

const REQUESTS: Purpose = Purpose::new("image/requests");
const SPEED: Purpose = Purpose::new("image/speed");
const PAUSE: Purpose = Purpose::new("image/back-off");
const INIT: Purpose = Purpose::new("pod/init-container");

/// The AWS services that a pull from ECR needs.
const ECR: [AwsService; 3] = [AwsService::EcrApi, AwsService::EcrDkr, AwsService::S3];

/// The reason why an image pull fails to start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Refusal {
    /// The kubelet's `registryPullQPS` is exceeded.
    Kubelet,
    /// The registry responds with 429.
    TooManyRequests(Registry),
    /// An AWS service is unreachable.
    Unreached(AwsService),
    /// A call to ECR or S3 failed, with the timeline event of the failure.
    Error(Cause),
    /// The internet cannot be reached.
    NoInternet,
}

/// Returns the factor by which a pull is slower than network and disk allow. The slowest 1% of pulls get
/// `slowest_share` of the full speed. The factor is the upper half of a log-normal distribution, because the rates are
/// hard limits.
fn slowdown(slowest_share: f64, normal: f64) -> f64 {
    const Z_99: f64 = 2.326_347_874;
    libm::exp(-libm::log(slowest_share) / Z_99 * normal.max(0.0))
}

impl World {
    /// Returns whether a pod needs no pull or init container, so that its container starts right after the sandbox.
    pub(crate) fn has_all_images(&self, pod: PodId, node: NodeId) -> bool {
        let state = &self.cluster.pods[pod.index()];
        let start = self.model.pod_start(state.deployment);
        let main_image = (self.cluster.images.own(state.deployment), state.revision);
        start.init_containers.is_empty()
            && !start.image.always
            && self.cluster.nodes[node.index()].has_image(main_image)
    }

    /// Returns the first AWS service needed for ECR pulls that is unreachable from `site`.
    pub(crate) fn ecr_unreached(&self, site: SiteId) -> Option<AwsService> {
        self.network_view().first_unreachable(site, &ECR)
    }

    /// Returns the image that a pod needs next, and whether its pull policy is `Always`.
    fn next_image(&self, pod: PodId) -> (ImageKey, bool) {
        let state = &self.cluster.pods[pod.index()];
        let (images, workload) = (&self.cluster.images, state.deployment);
        let init = self.cluster.image_stores.progress_of(pod).inits as usize;
        let main_image = images.own(workload);
        let inits = self.model.pod_start(workload).init_containers.len();
        let id = if init < inits { images.of_init(workload, init) } else { main_image };
        let revision = if id == main_image { state.revision } else { 0 };
        ((id, revision), self.model.pod_start(workload).image.always)
    }

    /// Starts the pod's next container if its image is cached. Otherwise starts or joins a pull.
    pub(crate) fn pod_needs_image(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        let (Some(node), life) = (state.node, state.life()) else { return };
        let (image, always) = self.next_image(pod);
        let is_cached = self.cluster.nodes[node.index()].has_image(image);
        if is_cached && !always {
            return self.container_starts(now, pod, calendar);
        }
        let progress = self.cluster.image_stores.progress(pod);
        if progress.waits_since.is_none() {
            progress.waits_since = Some(now);
            self.metrics.images.pod_waits();
        }
        let size = if is_cached { PullSize::default() } else { self.pull_size(image.0, pod) };
        self.cluster.image_stores.of(node).wants(image, size, (pod, life));
        self.pulls_go_on(now, node, calendar);
    }

    /// Draws the size of a pull. A slow pull is modelled as a larger one.
    fn pull_size(&mut self, image: ImageId, pod: PodId) -> PullSize {
        let state = &mut self.cluster.pods[pod.index()];
        let mut draw = self.key.draw(SPEED, state.entity(), state.next_draw());
        let parameters = &self.model.parameters.image;
        let mib = self.cluster.images.image(image).size_mib.unwrap_or(parameters.size_mib);
        let slower = slowdown(parameters.slowest_share, draw.normal());
        let (download, layers) = (mib as f64 * MIB * slower, parameters.layers as f64);
        let unpacked = download * parameters.unpacked;
        PullSize { download, unpack: unpacked * (layers - 1.0) / layers, last: unpacked / layers }
    }

    /// Starts the queued pulls that may run on a node, and schedules the next progress event.
    fn pulls_go_on(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        while let Some((image, first)) = self.cluster.image_stores.of(node).next_turn() {
            match self.pull_begins(now, node, image, first) {
                Ok(until) => self.cluster.image_stores.of(node).begins(now, image, until),
                Err(refusal) => {
                    for waiter in self.cluster.image_stores.of(node).fails(image) {
                        self.pull_fails(now, node, waiter, refusal, calendar);
                    }
                }
            }
        }
        let life = self.cluster.nodes[node.index()].life();
        if let Some((at, generation)) = self.cluster.image_stores.of(node).foresees() {
            calendar.schedule(at, Event::Images(node, life, generation));
        }
    }

    /// Requests an image. Returns when the registry will have responded, or the error.
    fn pull_begins(
        &mut self,
        now: SimTime,
        node: NodeId,
        image: ImageKey,
        (pod, _): Waiter,
    ) -> Result<SimTime, Refusal> {
        if !self.cluster.image_stores.of(node).may_begin(now) {
            self.metrics.images.kubelet_refuses();
            return Err(Refusal::Kubelet);
        }
        let registry = self.cluster.images.image(image.0).registry;
        let is_cached = self.cluster.nodes[node.index()].has_image(image);
        match registry {
            Registry::Ecr => self.ask_ecr(now, node, is_cached)?,
            Registry::Public => self.ask_public_registry(now, node, is_cached)?,
            Registry::Internet => _ = self.way_to_registries(node)?,
        }
        if !is_cached {
            self.note_pull(now, pod, image.0);
            self.bill_pull(now, node, image.0);
        }
        Ok(now + self.registry_takes(pod))
    }

    /// Returns the registry's response time. A pod's first request uses its start times, and later ones are drawn
    /// separately.
    fn registry_takes(&mut self, pod: PodId) -> SimDuration {
        let progress = self.cluster.image_stores.progress_of(pod);
        if progress.failures == 0 && progress.inits == 0 {
            return self.start_times(pod).registry;
        }
        let state = &mut self.cluster.pods[pod.index()];
        let (entity, ordinal) = (state.entity(), state.next_draw());
        self.model.parameters.image.request_time.duration(&mut self.key.draw(REQUESTS, entity, ordinal))
    }

    fn ask_ecr(&mut self, now: SimTime, node: NodeId, is_cached: bool) -> Result<(), Refusal> {
        let site = self.origin_of(node).site;
        if let Some(service) = self.ecr_unreached(site) {
            return Err(Refusal::Unreached(service));
        }
        if let Some(error) = self.aws_call_fails(now, AwsCall::Image, u64::from(node.0)) {
            return Err(Refusal::Error(error));
        }
        let parameters = &self.model.parameters.image;
        let store = self.cluster.image_stores.of(node);
        let calls = EcrCalls { token: store.token_until <= now, layers: if is_cached { 0 } else { parameters.layers } };
        if !self.network.registries.ask_ecr(now, calls) {
            return Err(Refusal::TooManyRequests(Registry::Ecr));
        }
        if calls.token {
            store.token_until = now + parameters.ecr_token_life;
        }
        Ok(())
    }

    /// Checks that a node reaches registries on the internet. Returns the NAT gateway on the route, if any.
    fn way_to_registries(&self, node: NodeId) -> Result<Option<u8>, Refusal> {
        let ways = self.vpc.ways(self.origin_of(node).site);
        let is_open = ways.internet && self.network_view().has_egress(self.cluster.zone_of(node), ways.nat);
        if is_open && self.outage_of_registries().is_none() { Ok(ways.nat) } else { Err(Refusal::NoInternet) }
    }

    /// Requests an image from the public registry. Checking the digest of a cached image does not count as a pull.
    fn ask_public_registry(&mut self, now: SimTime, node: NodeId, is_cached: bool) -> Result<(), Refusal> {
        let nat = self.way_to_registries(node)?;
        let source = nat.map_or(Source::Node(node.0), Source::Nat);
        if is_cached || self.network.registries.ask_public(now, source) {
            return Ok(());
        }
        Err(Refusal::TooManyRequests(Registry::Public))
    }

    /// Records a failed pull and schedules the pod's retry after its backoff.
    fn pull_fails(
        &mut self,
        now: SimTime,
        node: NodeId,
        (pod, life): Waiter,
        refusal: Refusal,
        calendar: &mut Calendar,
    ) {
        if self.cluster.pods[pod.index()].life() != life {
            return;
        }
        self.note_refusal(now, pod, node, refusal);
        let delay = self.image_back_off(pod);
        calendar.schedule(now + delay, Event::Pod(pod, life, PodStep::NeedsImage));
    }

    /// Counts a failed pod start and returns the retry delay: whole pod syncs until the exponential backoff has
    /// expired.
    pub(crate) fn image_back_off(&mut self, pod: PodId) -> SimDuration {
        let progress = self.cluster.image_stores.progress(pod);
        let doublings = u32::from(progress.failures).min(20);
        progress.failures = progress.failures.saturating_add(1);
        if progress.failures == 1 {
            self.metrics.images.pod_backs_off();
        }
        let kubelet = &self.model.parameters.kubelet;
        let back_off = kubelet.image_backoff_base.scaled(f64::from(1u32 << doublings)).min(kubelet.image_backoff_max);
        let state = &mut self.cluster.pods[pod.index()];
        let (entity, ordinal) = (state.entity(), state.next_draw());
        let mut draw = self.key.draw(PAUSE, entity, ordinal);
        let mut delay = kubelet.sandbox_retry.duration(&mut draw) + kubelet.pod_pace;
        while delay < back_off {
            delay += kubelet.sandbox_retry.duration(&mut draw) + kubelet.pod_pace;
        }
        delay
    }

    /// Advances a node's pulls and starts the containers whose images are complete.
    pub(crate) fn images_arrive(
        &mut self,
        now: SimTime,
        node: NodeId,
        life: u32,
        generation: u32,
        calendar: &mut Calendar,
    ) {
        if self.cluster.nodes[node.index()].life() != life || !self.cluster.image_stores.of(node).is_current(generation)
        {
            return;
        }
        while let Some((image, waiters)) = self.cluster.image_stores.of(node).arrived(now) {
            self.cluster.nodes[node.index()].gains_image(image);
            for (pod, life) in waiters {
                if self.cluster.pods[pod.index()].life() == life {
                    self.image_is_there(now, pod, calendar);
                }
            }
        }
        self.pulls_go_on(now, node, calendar);
    }

    fn image_is_there(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        let progress = self.cluster.image_stores.progress(pod);
        progress.failures = 0;
        let waited = progress.waits_since.take().map_or(SimDuration::ZERO, |since| now.saturating_since(since));
        self.metrics.images.pod_waits_no_more();
        self.metrics.images.pod_has_waited(now, waited);
        self.cluster.pods[pod.index()].pulled += waited;
        self.container_starts(now, pod, calendar);
    }

    /// Starts the pod's next init container, or else its main container.
    fn container_starts(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        let workload = self.cluster.pods[pod.index()].deployment;
        let done = self.cluster.image_stores.progress_of(pod).inits as usize;
        let Some(init) = self.model.pod_start(workload).init_containers.get(done) else {
            self.start_needs_no_more(pod);
            return self.own_container_starts(now, pod, calendar);
        };
        let state = &mut self.cluster.pods[pod.index()];
        let (entity, ordinal, life) = (state.entity(), state.next_draw(), state.life());
        let start = self.model.parameters.pod.start_time.duration(&mut self.key.draw(INIT, entity, ordinal));
        state.pulled += start + init.runs;
        self.cluster.image_stores.progress(pod).inits += 1;
        calendar.schedule(now + start + init.runs, Event::Pod(pod, life, PodStep::NeedsImage));
    }

    /// Clears a pod's pull progress when its main container starts, or the pod restarts or is deleted.
    pub(crate) fn start_needs_no_more(&mut self, pod: PodId) {
        let progress = self.cluster.image_stores.forget(pod);
        if progress.is_some_and(|progress| progress.waits_since.is_some()) {
            self.metrics.images.pod_waits_no_more();
        }
    }

    /// Records a pull in the timeline, if the image has a configured size.
    fn note_pull(&mut self, now: SimTime, pod: PodId, image: ImageId) {
        let details = self.cluster.images.image(image);
        let Some(size) = details.size_mib else { return };
        let state = &self.cluster.pods[pod.index()];
        let name =
            details.name.clone().unwrap_or_else(|| self.model.workload_name(state.deployment.index()).to_owned());
        let note = || format!("node pulls image {name} ({size} MiB)");
        self.metrics.timeline.record(now, Weight::Step, state.story, EventKind::ImagePull, u64::from(image.0), note);
    }

    fn note_refusal(&mut self, now: SimTime, pod: PodId, node: NodeId, refusal: Refusal) {
        let outage = self.outage_of_registries().filter(|_| refusal == Refusal::NoInternet);
        let cause = outage.map_or(self.cluster.pods[pod.index()].story, |outage| outage.cause);
        let parameters = &self.model.parameters.image;
        let (subject, text) = match refusal {
            Refusal::Unreached(service) => {
                self.cluster.pods[pod.index()].way.kept_by = self.note_no_service(now, node, service);
                return;
            }
            Refusal::Error(event) => {
                self.cluster.pods[pod.index()].way.kept_by = event;
                return;
            }
            Refusal::NoInternet => (0, "the public registry is unreachable".to_owned()),
            Refusal::Kubelet => {
                let qps = self.cluster.image_stores.settings_of(node).qps;
                (1, format!("the kubelet limits image pulls to {qps} per second (registryPullQPS)"))
            }
            Refusal::TooManyRequests(Registry::Ecr) => (2, "ECR throttles the account's image pulls (429)".to_owned()),
            Refusal::TooManyRequests(_) => {
                let nat = self.vpc.ways(self.origin_of(node).site).nat;
                let owner = nat.map_or("a node", |_| "the shared NAT gateway");
                let (pulls, period) = (parameters.public_pulls, parameters.public_period);
                let text = format!(
                    "the public registry rate-limits the IP address of {owner} (429) after {pulls} pulls in {period}"
                );
                (3 + nat.map_or(0, |nat| 1 + u64::from(nat)), text)
            }
        };
        let note = || Message::from(format!("pod is in ImagePullBackOff: {text}")).with_reason(&text);
        let kept_by = self.metrics.timeline.record(now, Weight::Step, cause, EventKind::PodNoImage, subject, note);
        self.cluster.pods[pod.index()].way.kept_by = kept_by;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slowest_percentile_of_pulls_has_a_quarter_of_the_speed() {
        assert!((slowdown(0.25, 2.326_347_874) - 4.0).abs() < 1e-9);
        assert_eq!((slowdown(0.25, 0.0), slowdown(1.0, 3.0)), (1.0, 1.0));
        assert_eq!(slowdown(0.25, -2.0), 1.0, "no pull is faster than the disk");
    }
}
