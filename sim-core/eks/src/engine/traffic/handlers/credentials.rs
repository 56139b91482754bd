//! The AWS credentials that a pod must get before it can serve requests:
//!
//! ```text
//! started -> IRSA: STS | Pod Identity: agent -> EKS -> STS -> credentials -> its readiness probe passes
//! unreachable, timed out or rejected -> retry after a delay
//! ```

use crate::engine::event::steps::PodStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::timeline::InvolvedObjects;
use crate::engine::world::World;
use crate::ids::PodId;
use crate::plan::AwsService;
use crate::plan::traffic::Credentials;
use crate::record::{EventKind, Weight};
use sim_kernel::{SimTime, StreamId};

const STS_LATENCY_STREAM: StreamId = StreamId::new("traffic/credentials");

impl World {
    /// Requests AWS credentials for a pod that is otherwise ready. Returns whether the pod must wait for them.
    pub(crate) fn wait_for_credentials(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) -> bool {
        let state = &self.cluster.pods[pod.index()];
        let (Some((traffic, server)), Some(node)) = (self.traffic.server_of(state.deployment), state.node) else {
            return false;
        };
        let (kind, model) = (traffic.kind, traffic.model.clone());
        let (generation, config) = (state.generation(), &model.traffic.servers[server]);
        let service = match config.credentials {
            Some(Credentials::Irsa) => AwsService::Sts,
            Some(Credentials::PodIdentity) => AwsService::Eks,
            None => return false,
        };
        if self.traffic[kind].pending_credentials.remove(&(pod, generation)) {
            return false; // The previous request has succeeded.
        }
        let parameters = &self.model.parameters;
        let draw = &mut self.key.draw(STS_LATENCY_STREAM, state.entity(), u64::from(generation));
        let (timeout, retry_delay) = (parameters.server.credentials_timeout, parameters.server.credentials_retry);
        let review = self.api.sts.review_token(parameters.authentication.sts_latency.duration(draw), timeout);
        let site = self.node_network().origin_of(node).site;
        let (delay, failure) = match self.network_view().first_unreachable_service(site, &[service]) {
            Some(_) => (
                timeout + retry_delay,
                Some((self.network.vpc_change_cause, format!("it cannot reach {}", service.name()))),
            ),
            None if review.known => (review.after, None),
            None => (review.after + retry_delay, Some((self.api.sts.cause(), "STS requests fail".to_owned()))),
        };
        calendar.schedule(now + delay, Event::Pod(pod, generation, PodStep::Ready));
        match failure {
            None => _ = self.traffic[kind].pending_credentials.insert((pod, generation)),
            Some((cause, reason)) => {
                let text = || format!("{} pod cannot get AWS credentials and stays unready: {reason}", config.name);
                let subject =
                    InvolvedObjects::from(self.cluster.pods[pod.index()].deployment).with_dedup_key(server as u64);
                let event = self.metrics.timeline.record(
                    now,
                    Weight::Step,
                    cause,
                    EventKind::TrafficNoCredentials,
                    subject,
                    text,
                );
                self.cluster.pods[pod.index()].way.kept_by = event;
            }
        }
        true
    }
}
