//! Admission webhooks. An API server calls them before it stores a matching write, while the write holds its seats.
//!
//! ```text
//! CPU work done -> first webhook -> next webhook ... -> Reviewed -> etcd
//!                    |-> no response, failurePolicy Ignore: on to the next one after the timeout
//!                    |-> no response, failurePolicy Fail -> NotAdmitted: the write is rejected
//! ```
//!
//! Calls to a webhook's pods leave through the API server's network interface in the cluster subnets. That network
//! delay is part of the webhook's latency.

use crate::api_op::{ApiOp, Outcome, Work};
use crate::cause::Cause;
use crate::engine::api_server::webhooks::{Backend, Reply};
use crate::engine::event::Calendar;
use crate::engine::event::steps::RequestStep;
use crate::engine::metrics::timeline::Message;
use crate::engine::network::vpc::SiteId;
use crate::engine::world::World;
use crate::fault::{Effect, Target};
use crate::ids::{ApiServerId, PodId, WorkloadId};
use crate::plan::{WebhookRules, WebhookTrouble};
use crate::record::{EventKind, Weight};
use sim_kernel::{Purpose, SimDuration, SimTime};

const WEBHOOK: Purpose = Purpose::new("webhook/call");

impl World {
    /// Calls the webhooks that match a request, and then passes it on to etcd.
    pub(crate) fn admit(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let op = self.requests.at(slot).aim;
        let mut latency = SimDuration::ZERO;
        let mut is_called = false;
        for webhook in 0..self.model.webhooks.len() {
            if !self.webhook_matches(webhook, op) {
                continue;
            }
            is_called = true;
            let reply = self.call_webhook(slot, webhook);
            latency += reply.after;
            if reply.answered {
                continue;
            }
            let cause = self.note_webhook_failure(now, webhook);
            let request = self.requests.at_mut(slot);
            request.trouble = request.trouble.or(cause); // the client may time out first
            if !self.model.webhooks[webhook].ignores_failure && !self.model.parameters.webhook.ignore_failures {
                return calendar.schedule(now + latency, self.at_step(slot, RequestStep::NotAdmitted));
            }
        }
        if is_called {
            return calendar.schedule(now + latency, self.at_step(slot, RequestStep::Reviewed));
        }
        self.ask_etcd(now, slot, calendar);
    }

    /// Initializes the endpoints and exemptions of each webhook at time zero.
    pub(crate) fn webhooks_are_listed(&mut self) {
        self.api.webhooks.set_exempt(self.model.webhook_exemptions());
        for webhook in &self.model.webhooks {
            let Some(deployment) = webhook.deployment else { continue };
            let pods = (0..).map(PodId).zip(self.cluster.pods.iter());
            for (id, _) in pods.filter(|(_, pod)| pod.deployment.index() == deployment && pod.standing().listed) {
                self.api.webhooks.lists(deployment, id, true);
            }
        }
    }

    /// Whether any webhook matches a request.
    #[inline]
    pub(crate) fn has_webhook_for(&self, op: ApiOp) -> bool {
        (0..self.model.webhooks.len()).any(|webhook| self.webhook_matches(webhook, op))
    }

    fn webhook_matches(&self, webhook: usize, op: ApiOp) -> bool {
        // On a new cluster, a webhook is installed after its pods. Otherwise it would block the pods that nodes need.
        if self.model.creation.is_some() && self.api.webhooks.awaits_first_pod(webhook) {
            return false;
        }
        match self.creates_pod_of(op) {
            Some(workload) => self.api.webhooks.intercepts(webhook, workload.index()),
            None => self.model.webhooks[webhook].rules == WebhookRules::All && op.work() == Work::Write,
        }
    }

    /// Returns the workload for which a request creates a pod, if it creates one.
    pub(crate) fn creates_pod_of(&self, op: ApiOp) -> Option<WorkloadId> {
        match op {
            ApiOp::CreatePod(set) | ApiOp::CreateStatefulPod(set) => {
                Some(self.cluster.replica_sets[set.index()].deployment)
            }
            ApiOp::CreateDaemonPod(id, _) | ApiOp::CreateJobPod(id) => Some(id),
            _ => None,
        }
    }

    fn call_webhook(&self, slot: u32, webhook: usize) -> Reply {
        let request = self.requests.at(slot);
        let mut draw = self.key.draw(WEBHOOK, request.entity, request.ordinal << 8 | webhook as u64);
        let latency =
            self.model.parameters.webhook.latency.duration(&mut draw) + self.faults.delay(Target::Webhook(webhook));
        let fraction = draw.uniform();
        let planned = &self.model.webhooks[webhook];
        let round_trip = match self.api.webhooks.backend(webhook, fraction) {
            Backend::Outside => Some(SimDuration::ZERO),
            Backend::Nobody => return Reply { answered: false, after: SimDuration::ZERO },
            Backend::Pod(pod) if !self.webhook_hears(webhook, request.server, pod) => None,
            Backend::Pod(pod) => self.link_of(pod).round_trip(self.model.parameters.network.rto_min, &mut draw),
        };
        self.api.webhooks.call(webhook, latency + round_trip.unwrap_or_default(), planned.timeout, round_trip.is_some())
    }

    /// Whether a webhook pod is serving, and reachable from an API server.
    fn webhook_hears(&self, webhook: usize, server: ApiServerId, pod: PodId) -> bool {
        let pod = &self.cluster.pods[pod.index()];
        let site = pod.node.map(|node| self.origin_of(node).site);
        pod.standing().serving && site.is_some_and(|site| self.webhook_is_reached(webhook, server, site))
    }

    /// Whether an API server can reach a webhook's pods on the nodes of a site. That depends on its network interface,
    /// the links between the zones, and the security group rules.
    pub(crate) fn webhook_is_reached(&self, webhook: usize, server: ApiServerId, site: SiteId) -> bool {
        let interface =
            self.network.interfaces.of(server).filter(|place| self.network_view().can_interface_reach(*place, site));
        interface.is_some() && self.vpc.admits_webhook(webhook, site)
    }

    fn note_webhook_failure(&mut self, now: SimTime, webhook: usize) -> Cause {
        let deployment = self.model.webhooks[webhook].deployment;
        let backend_cause = deployment.and_then(|index| self.cluster.deployments[index].story);
        let slow = self.faults.on(Target::Webhook(webhook)).next();
        let cause = self
            .api
            .webhooks
            .cause(webhook)
            .or(slow.and_then(|fault| fault.cause))
            .or(backend_cause)
            .or(self.network.vpc_story);
        let name = self.model.webhooks[webhook].name.clone();
        let note = || Message::from(format!("API server call to webhook {name} fails")).with_reason(name.as_str());
        self.metrics
            .timeline
            .record(now, Weight::Step, cause, EventKind::WebhookUnanswered, webhook as u64, note)
            .or(cause)
    }

    /// Passes an admitted write on to etcd.
    pub(crate) fn reviewed(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        if self.requests.at(slot).is_in_hand() {
            self.ask_etcd(now, slot, calendar);
        }
    }

    /// Fails a write because a webhook with `failurePolicy: Fail` did not respond.
    pub(crate) fn not_admitted(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        if self.requests.at(slot).is_in_hand() {
            self.leave_server(now, slot, Outcome::NotAdmitted, calendar);
        }
    }

    /// Updates a webhook's state from its active faults. A hang takes precedence over refusals.
    pub(crate) fn webhook_follows_faults(&mut self, webhook: usize) {
        let failure = |effect, trouble| Some((trouble, self.faults.find(Target::Webhook(webhook), effect)?.cause));
        match failure(Effect::Stop, WebhookTrouble::Silent).or(failure(Effect::OUTAGE, WebhookTrouble::Refuses)) {
            Some((trouble, cause)) => self.api.webhooks.fails(webhook, trouble, cause),
            None => self.api.webhooks.recovers(webhook),
        }
    }
}
