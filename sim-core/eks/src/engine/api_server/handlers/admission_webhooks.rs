//! Admission webhooks. An API server calls the matching webhooks before it stores a write. The write keeps its API
//! Priority and Fairness seats during these calls.
//!
//! ```text
//! CPU work done -> first webhook -> next webhook ... -> Reviewed -> etcd
//!                    |-> no response, failurePolicy Ignore: on to the next one after the timeout
//!                    |-> no response, failurePolicy Fail -> NotAdmitted: the write is rejected
//! ```
//!
//! An API server reaches a webhook's pods through its network interface in the cluster subnets. The delay of this
//! network path is included in the webhook's latency.
//!
//! A release writes several objects, such as a Deployment, a Service and an Ingress. It calls each webhook that
//! intercepts one of them once. If a call fails, the whole release fails and is not retried.

use crate::api_op::Outcome;
use crate::cause::Cause;
use crate::engine::api_server::webhooks::{Backend, WebhookReply};
use crate::engine::event::Calendar;
use crate::engine::event::steps::RequestStep;
use crate::engine::metrics::timeline::Message;
use crate::engine::world::World;
use crate::fault::Target;
use crate::record::{EventKind, Weight};
use crate::spec::Spec;
use sim_kernel::{SimDuration, SimTime, StreamId};

const WEBHOOK_CALL_STREAM: StreamId = StreamId::new("webhook/call");
const RELEASE_CALL_STREAM: StreamId = StreamId::new("webhook/release");

impl World {
    /// Calls the admission webhooks that match a request. Unless a webhook failure rejects the request, passes the
    /// request on to etcd.
    pub(crate) fn run_admission_webhooks(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let op = self.requests.at(slot).aim;
        let mut latency = SimDuration::ZERO;
        let mut has_called_webhook = false;
        for webhook in 0..self.model.webhooks.len() {
            if !self.api.webhooks.applies_to_request(&self.model, &self.cluster, webhook, op) {
                continue;
            }
            has_called_webhook = true;
            let reply = self.call_webhook(slot, webhook);
            latency += reply.after;
            if reply.answered {
                continue;
            }
            let cause = self.record_webhook_failure(now, webhook);
            let request = self.requests.at_mut(slot);
            request.trouble = request.trouble.or(cause); // recorded now, in case the client times out first
            if !self.model.webhooks[webhook].ignores_failure && !self.model.parameters.webhook.ignore_failures {
                return calendar.schedule(now + latency, self.requests.event_for_step(slot, RequestStep::NotAdmitted));
            }
        }
        if has_called_webhook {
            return calendar.schedule(now + latency, self.requests.event_for_step(slot, RequestStep::Reviewed));
        }
        self.send_etcd_attempt(now, slot, calendar);
    }

    /// Returns whether the webhooks admit the release of a workload, which is the step at `step_index`.
    pub(crate) fn admit_release(&mut self, now: SimTime, step_index: u32, workload: usize) -> bool {
        let rejects = |webhook: &usize| {
            Spec::of(&self.model).release_needs_webhook(workload, &self.model.webhooks[*webhook])
                && !(self.model.creation.is_some() && self.api.webhooks.is_awaiting_first_endpoint(*webhook))
                && !self.answers_release(*webhook, step_index)
        };
        let Some(webhook) = (0..self.model.webhooks.len()).find(rejects) else { return true };
        self.record_webhook_failure(now, webhook);
        self.api.webhooks.reject_release(workload, webhook);
        false
    }

    /// Returns whether a webhook responds in time to the call that a release makes through any API server.
    fn answers_release(&self, webhook: usize, step_index: u32) -> bool {
        let fraction = self.key.draw(RELEASE_CALL_STREAM, u64::from(step_index), webhook as u64).uniform();
        let mut servers = self.api.server_ids();
        let is_reachable = match self.api.webhooks.backend(webhook, fraction) {
            Backend::Outside => true,
            Backend::Nobody => false,
            Backend::Pod(pod) => {
                servers.any(|server| self.network_view().is_webhook_pod_reachable(&self.cluster, webhook, server, pod))
            }
        };
        let delay = self.faults.added_delay(Target::Webhook(webhook));
        self.api.webhooks.call(webhook, delay, self.model.webhooks[webhook].timeout, is_reachable).answered
    }

    fn call_webhook(&self, slot: u32, webhook: usize) -> WebhookReply {
        let request = self.requests.at(slot);
        let mut draw = self.key.draw(WEBHOOK_CALL_STREAM, request.entity, request.ordinal << 8 | webhook as u64);
        let latency = self.model.parameters.webhook.latency.duration(&mut draw)
            + self.faults.added_delay(Target::Webhook(webhook));
        let fraction = draw.uniform();
        let config = &self.model.webhooks[webhook];
        let round_trip = match self.api.webhooks.backend(webhook, fraction) {
            Backend::Outside => Some(SimDuration::ZERO),
            Backend::Nobody => return WebhookReply { answered: false, after: SimDuration::ZERO },
            Backend::Pod(pod)
                if !self.network_view().is_webhook_pod_reachable(&self.cluster, webhook, request.server, pod) =>
            {
                None
            }
            Backend::Pod(pod) => self
                .faults
                .pod_link(&self.cluster, pod)
                .draw_extra_round_trip_time(self.model.parameters.network.rto_min, &mut draw),
        };
        self.api.webhooks.call(webhook, latency + round_trip.unwrap_or_default(), config.timeout, round_trip.is_some())
    }

    /// Records a failed call. Its cause is, in this order: a fault of the webhook, a lost node, the state of the
    /// webhook's workload, or the last change of the VPC.
    fn record_webhook_failure(&mut self, now: SimTime, webhook: usize) -> Cause {
        let deployment = self.model.webhooks[webhook].deployment;
        let backend_cause = deployment.and_then(|index| self.cluster.deployments[index].story);
        let nodes = self.api.webhooks.pods(webhook).iter().filter_map(|pod| self.cluster.pods[pod.index()].node);
        let lost_node = nodes.map(|node| &self.cluster.nodes[node.index()]).find(|node| !node.is_running());
        let active_fault = self.faults.with_target(Target::Webhook(webhook)).next();
        let cause = self
            .api
            .webhooks
            .cause(webhook)
            .or(active_fault.and_then(|fault| fault.cause))
            .or(lost_node.and_then(|node| node.story))
            .or(backend_cause)
            .or(self.network.vpc_change_cause);
        let name = self.model.webhooks[webhook].name.clone();
        let message = || Message::from(format!("API server call to webhook {name} fails")).with_reason(name.as_str());
        self.metrics
            .timeline
            .record(now, Weight::Step, cause, EventKind::WebhookUnanswered, webhook as u64, message)
            .or(cause)
    }

    /// Passes an admitted write on to etcd.
    pub(super) fn on_request_admitted(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        if self.requests.at(slot).is_pending_on_server() {
            self.send_etcd_attempt(now, slot, calendar);
        }
    }

    /// Fails a write because a webhook with `failurePolicy: Fail` did not respond.
    pub(super) fn on_admission_failed(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        if self.requests.at(slot).is_pending_on_server() {
            self.finish_request_on_server(now, slot, Outcome::NotAdmitted, calendar);
        }
    }
}
