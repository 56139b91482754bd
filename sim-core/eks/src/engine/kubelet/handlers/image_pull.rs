//! The image pulls of a starting pod. The images of the init containers are pulled one by one, and the image of the
//! main container is pulled last.
//!
//! ```text
//! sandbox -> NeedsImage -> (cached: the container starts) -> queued on the node -> request token, manifest, layers
//! downloaded and unpacked -> the container starts -> (init container: completes -> NeedsImage) -> Started
//! error (registryPullQPS, 429, registry unreachable, disk full): ErrImagePull -> ImagePullBackOff -> NeedsImage
//! ```
//!
//! A pod whose images are cached skips these handlers. The VPC CNI pod also skips them: the time that a new node takes
//! to become Ready is a measured value, which already includes pulling the CNI image.

use crate::cause::Cause;
use crate::engine::event::steps::PodStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::handlers::AwsCall;
use crate::engine::kubelet::image_puller::ImagePuller;
use crate::engine::kubelet::image_store::{ImageKey, PullSize, Waiter};
use crate::engine::kubelet::registry_rate_limits::{EcrCalls, PullSource};
use crate::engine::metrics::timeline::Message;
use crate::engine::network::vpc::SiteId;
use crate::engine::world::World;
use crate::ids::{NodeId, PodId};
use crate::model::Model;
use crate::plan::{AwsService, Registry, ZoneId};
use crate::record::{EventKind, Weight};
use sim_kernel::{SimDuration, SimTime, StreamId};

const INIT_CONTAINER_START_TIME_STREAM: StreamId = StreamId::new("pod/init-container");

/// The AWS services that a pull from ECR needs.
const ECR_PULL_SERVICES: [AwsService; 3] = [AwsService::EcrApi, AwsService::EcrDkr, AwsService::S3];

// The keys by which the timeline groups failed pulls. Those of failed NAT gateways count down from `u64::MAX`.
const UNREACHABLE_KEY: u64 = 0;
const PULL_QPS_KEY: u64 = 1;
const ECR_LIMIT_KEY: u64 = 2;
const NODE_LIMIT_KEY: u64 = 3;
const FIRST_NAT_LIMIT_KEY: u64 = 4;

/// The reason why an image pull fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PullError {
    /// The kubelet's `registryPullQPS` is exceeded.
    PullQpsExceeded,
    /// The registry responds with 429.
    TooManyRequests(Registry),
    /// An AWS service is unreachable.
    AwsServiceUnreachable(AwsService),
    /// An API call to ECR or S3 failed. Holds the timeline event that recorded the failure.
    AwsCallFailed(Cause),
    /// The internet cannot be reached.
    InternetUnreachable,
    /// The unpacked image does not fit on the node's root volume.
    NoSpace,
}

impl World {
    pub(super) fn image_puller(&mut self) -> ImagePuller<'_> {
        ImagePuller {
            model: &self.model,
            key: self.key,
            cluster: &mut self.cluster,
            kubelets: &mut self.kubelets,
            metrics: &mut self.metrics,
        }
    }

    /// Schedules a sync of each pod that is bound at time zero and only needs its images in order to start.
    pub(crate) fn start_initial_image_pulls(&mut self, calendar: &mut Calendar) {
        let mut sync_at = SimTime::ZERO;
        for (id, pod) in (0..).map(PodId).zip(self.cluster.pods.iter()) {
            if pod.node.is_some() && pod.is_pending() && !pod.lacks_address {
                sync_at += self.model.parameters.kubelet.pod_pace;
                calendar.schedule(sync_at, Event::Pod(id, pod.generation(), PodStep::Seen));
            }
        }
    }

    /// Returns the first of `ECR_PULL_SERVICES` that is unreachable from the network location `site`.
    pub(super) fn unreachable_ecr_service(&self, site: SiteId) -> Option<AwsService> {
        self.network_view().first_unreachable_service(site, &ECR_PULL_SERVICES)
    }

    /// Starts the pod's next container if its image needs no pull. Otherwise queues a pull. If the node is already
    /// pulling or has queued that image, the pod waits for the existing pull.
    pub(super) fn ensure_image(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        let (Some(node), generation) = (state.node, state.generation()) else { return };
        let (image, always_pulls) = self.kubelet_view().next_required_image(pod);
        let is_cached = self.cluster.nodes[node.index()].has_image(image);
        if is_cached && !always_pulls {
            return self.start_next_container(now, pod, calendar);
        }
        let progress = self.kubelets.image_stores.progress(pod);
        if progress.waits_since.is_none() {
            progress.waits_since = Some(now);
            self.metrics.images.on_wait_started();
        }
        let size = if is_cached { PullSize::default() } else { self.image_puller().draw_pull_size(image.0, pod) };
        self.kubelets.image_stores.of(node).request_pull(image, size, (pod, generation));
        self.start_queued_pulls(now, node, calendar);
        self.on_disk_usage_raised(now, node, calendar);
    }

    /// Starts as many of a node's queued pulls as its limit on parallel pulls allows. Then schedules an event for the
    /// next time that a pull changes phase.
    fn start_queued_pulls(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        while let Some((image, first_waiter)) = self.kubelets.image_stores.of(node).next_queued_pull() {
            match self.start_pull(now, node, image, first_waiter) {
                Ok(until) => self.kubelets.image_stores.of(node).start_pull(now, image, until),
                Err(error) => {
                    let registry = self.kubelet_view().registry_for(first_waiter.0, image);
                    for waiter @ (pod, generation) in self.kubelets.image_stores.of(node).remove_failed_pull(image) {
                        if self.kubelet_view().registry_for(pod, image) == registry {
                            self.on_pull_failed(now, node, waiter, error, calendar);
                        } else {
                            // A pod with another login makes its own attempt.
                            calendar.schedule(now, Event::Pod(pod, generation, PodStep::NeedsImage));
                        }
                    }
                }
            }
        }
        let node_generation = self.cluster.nodes[node.index()].generation();
        if let Some((at, generation)) = self.kubelets.image_stores.of(node).reset_timer() {
            calendar.schedule(at, Event::ImagePullProgress(node, node_generation, generation));
        }
    }

    /// Starts an image pull. Returns the time at which the registry responds, or the reason why the pull fails.
    fn start_pull(
        &mut self,
        now: SimTime,
        node: NodeId,
        image: ImageKey,
        (pod, _): Waiter,
    ) -> Result<SimTime, PullError> {
        if !self.kubelets.image_stores.of(node).try_take_pull_token(now) {
            self.metrics.images.on_pull_rate_limited();
            return Err(PullError::PullQpsExceeded);
        }
        let registry = self.kubelet_view().registry_for(pod, image);
        let is_cached = self.cluster.nodes[node.index()].has_image(image);
        match registry {
            Registry::Ecr => self.request_from_ecr(now, node, is_cached)?,
            Registry::Public => self.request_from_public_registry(now, node, is_cached)?,
            Registry::Internet => _ = self.check_route_to_internet_registries(node)?,
        }
        if !is_cached {
            self.image_puller().record_pull(now, pod, image.0);
            self.bill_image_pull(now, node, image.0);
        }
        Ok(now + self.image_puller().draw_registry_latency(pod))
    }

    fn request_from_ecr(&mut self, now: SimTime, node: NodeId, is_cached: bool) -> Result<(), PullError> {
        let site = self.node_network().origin_of(node).site;
        if let Some(service) = self.unreachable_ecr_service(site) {
            return Err(PullError::AwsServiceUnreachable(service));
        }
        if let Some(error) = self.draw_aws_error(now, AwsCall::PullImage, u64::from(node.0)) {
            return Err(PullError::AwsCallFailed(error));
        }
        let parameters = &self.model.parameters.image;
        let store = self.kubelets.image_stores.of(node);
        let calls = EcrCalls { token: store.token_until <= now, layers: if is_cached { 0 } else { parameters.layers } };
        if !self.network.registry_rate_limiters.try_admit_ecr_pull(now, calls) {
            return Err(PullError::TooManyRequests(Registry::Ecr));
        }
        if calls.token {
            store.token_until = now + parameters.ecr_token_life;
        }
        Ok(())
    }

    /// Returns the NAT gateway, if any, through which a node reaches registries on the internet. Returns an error if
    /// the node cannot reach them.
    fn check_route_to_internet_registries(&self, node: NodeId) -> Result<Option<u8>, PullError> {
        let site = self.node_network().origin_of(node).site;
        let routes = self.vpc.access_of(site);
        let has_internet_route = routes.internet && self.network_view().has_egress(site, routes.nat);
        if has_internet_route && self.faults.registry_outage().is_none() {
            Ok(routes.nat)
        } else {
            Err(PullError::InternetUnreachable)
        }
    }

    /// Requests an image from the public registry. Checking the digest of a cached image does not count as a pull.
    fn request_from_public_registry(&mut self, now: SimTime, node: NodeId, is_cached: bool) -> Result<(), PullError> {
        let nat = self.check_route_to_internet_registries(node)?;
        let source = nat.map_or(PullSource::Node(node.0), PullSource::Nat);
        if is_cached || self.network.registry_rate_limiters.try_admit_public_pull(now, source) {
            return Ok(());
        }
        Err(PullError::TooManyRequests(Registry::Public))
    }

    /// Records a failed pull and schedules the pod's retry after its backoff.
    fn on_pull_failed(
        &mut self,
        now: SimTime,
        node: NodeId,
        (pod, generation): Waiter,
        error: PullError,
        calendar: &mut Calendar,
    ) {
        if self.cluster.pods[pod.index()].generation() != generation {
            return;
        }
        self.cluster.pods[pod.index()].way.kept_by = self.record_pull_error(now, pod, node, error);
        let delay = self.image_puller().count_failure_and_draw_backoff(pod);
        calendar.schedule(now + delay, Event::Pod(pod, generation, PodStep::NeedsImage));
    }

    /// Advances a node's image pulls to `now`, and starts the containers whose images have finished pulling. The event
    /// is ignored if the node's instance (`node_generation`) or the pull timer (`timer_generation`) has changed since
    /// the event was scheduled.
    pub(crate) fn handle_image_pull_event(
        &mut self,
        now: SimTime,
        node: NodeId,
        node_generation: u32,
        timer_generation: u32,
        calendar: &mut Calendar,
    ) {
        if self.cluster.nodes[node.index()].generation() != node_generation
            || !self.kubelets.image_stores.of(node).is_current(timer_generation)
        {
            return;
        }
        while let Some((image, waiters)) = self.kubelets.image_stores.of(node).pop_completed_pull(now) {
            if self.kubelet_view().disk(now, node).is_some_and(|disk| !disk.has_space_for(image)) {
                for waiter in waiters {
                    self.on_pull_failed(now, node, waiter, PullError::NoSpace, calendar);
                }
                continue;
            }
            if !self.cluster.nodes[node.index()].has_image(image) {
                self.kubelets.root_volumes.on_image_pulled(now, node, image);
            }
            self.cluster.nodes[node.index()].add_image(image);
            for (pod, pod_generation) in waiters {
                if self.cluster.pods[pod.index()].generation() == pod_generation {
                    self.on_image_pulled(now, pod, calendar);
                }
            }
        }
        self.start_queued_pulls(now, node, calendar);
    }

    fn on_image_pulled(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        let progress = self.kubelets.image_stores.progress(pod);
        progress.failures = 0;
        let waited = progress.waits_since.take().map_or(SimDuration::ZERO, |since| now.saturating_since(since));
        self.metrics.images.on_wait_ended();
        self.metrics.images.record_wait_time(now, waited);
        self.cluster.pods[pod.index()].pulled += waited;
        self.start_next_container(now, pod, calendar);
    }

    /// Starts the pod's next init container, or else its main container.
    fn start_next_container(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        let workload = self.cluster.pods[pod.index()].deployment;
        let completed_inits = self.kubelets.image_stores.progress_of(pod).inits as usize;
        let Some(init) = self.model.pod_start(workload).init_containers.get(completed_inits) else {
            self.kubelets.clear_pull_progress(&mut self.metrics, pod);
            return self.start_main_container(now, pod, calendar);
        };
        let state = &mut self.cluster.pods[pod.index()];
        let (entity, ordinal, generation) = (state.entity(), state.next_draw(), state.generation());
        let start = self.model.parameters.pod.start_time.duration(&mut self.key.draw(
            INIT_CONTAINER_START_TIME_STREAM,
            entity,
            ordinal,
        ));
        state.pulled += start + init.runs;
        self.kubelets.image_stores.progress(pod).inits += 1;
        calendar.schedule(now + start + init.runs, Event::Pod(pod, generation, PodStep::NeedsImage));
    }

    /// Starts a pod's main container again at time `from`. With the pull policy `Always`, the kubelet first asks the
    /// registry for the image (upstream: `EnsureImageExists` in `startContainer`). Init containers do not run again.
    pub(super) fn restart_main_container(&mut self, from: SimTime, pod: PodId, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        let (start, generation) = (self.model.pod_start(state.deployment), state.generation());
        let (always_pulls, init_count) = (start.image.always, start.init_containers.len() as u32);
        if !always_pulls {
            return self.start_main_container(from, pod, calendar);
        }
        self.kubelets.clear_pull_progress(&mut self.metrics, pod);
        self.kubelets.image_stores.progress(pod).inits = init_count;
        calendar.schedule(from, Event::Pod(pod, generation, PodStep::NeedsImage));
    }

    /// Records a failed pull in the timeline, and returns the event.
    fn record_pull_error(&mut self, now: SimTime, pod: PodId, node: NodeId, error: PullError) -> Cause {
        let mut cause = self.cluster.pods[pod.index()].story;
        let mut failed_nat_zone = None;
        let (dedup_key, reason) = match error {
            PullError::AwsServiceUnreachable(service) => {
                return self.record_unreachable_aws_service(now, node, service);
            }
            PullError::AwsCallFailed(event) => return event,
            PullError::NoSpace => {
                let group = self.cluster.nodes[node.index()].group;
                let text = || "pod is in ImagePullBackOff: no space is left on the node's root volume".to_owned();
                return self.metrics.timeline.record(now, Weight::Step, None, EventKind::DiskFull, group, text);
            }
            PullError::InternetUnreachable => {
                if let Some(outage) = self.faults.registry_outage() {
                    cause = outage.cause;
                } else {
                    let site = self.node_network().origin_of(node).site;
                    failed_nat_zone = self.network_view().failed_nat_zone_for_internet(site);
                }
                describe_unreachable_registry(&self.model, failed_nat_zone)
            }
            PullError::PullQpsExceeded => {
                let qps = self.kubelets.image_stores.settings_of(node).qps;
                (PULL_QPS_KEY, format!("the kubelet limits image pulls to {qps} per second (registryPullQPS)"))
            }
            PullError::TooManyRequests(Registry::Ecr) => {
                (ECR_LIMIT_KEY, "ECR throttles the account's image pulls (429)".to_owned())
            }
            PullError::TooManyRequests(_) => {
                let nat = self.vpc.access_of(self.node_network().origin_of(node).site).nat;
                describe_public_rate_limit(&self.model, nat)
            }
        };
        let message = || {
            Message::from(format!("pod is in ImagePullBackOff: {reason}"))
                .with_reason(&reason)
                .with_failed_nat_zone(failed_nat_zone)
        };
        self.metrics.timeline.record(now, Weight::Step, cause, EventKind::PodNoImage, dedup_key, message)
    }
}

/// Returns the timeline key and the reason of a pull that cannot reach the public registry.
fn describe_unreachable_registry(model: &Model, failed_nat_zone: Option<ZoneId>) -> (u64, String) {
    let Some(zone) = failed_nat_zone else { return (UNREACHABLE_KEY, "the public registry is unreachable".to_owned()) };
    let reason = format!("the public registry is unreachable without the NAT gateway in {}", model.zone_name(zone));
    (u64::MAX - zone.index() as u64, reason)
}

/// Returns the timeline key and the reason of a pull that the public registry throttles.
fn describe_public_rate_limit(model: &Model, nat: Option<u8>) -> (u64, String) {
    let (dedup_key, owner) = match nat {
        Some(nat) => (FIRST_NAT_LIMIT_KEY + u64::from(nat), "the shared NAT gateway"),
        None => (NODE_LIMIT_KEY, "a node"),
    };
    let (pulls, period) = (model.parameters.image.public_pulls, model.parameters.image.public_period);
    (
        dedup_key,
        format!("the public registry rate-limits the IP address of {owner} (429) after {pulls} pulls in {period}"),
    )
}
