//! The settings, retry budget and pending timeouts of a group of clients. The group is either the clients of one
//! traffic source, or the pods that make one service-to-service call.

use std::collections::VecDeque;

use sim_kernel::{SimDuration, SimTime};

use super::service::HandlerSettings;
use super::upstream::UpstreamState;
use crate::ids::{AttemptId, BalancerId, GroupId, ServiceId};
use crate::layout::{Algorithm, BalancerKind, Call, Client, Connections, Entry, Layout, Load, Source};
use crate::outcomes::Symptom;
use crate::topology::CallOptions;

#[derive(Clone, Debug)]
pub struct RequestSender {
    pub client: Client,
    pub service: ServiceId,
    pub handler: HandlerSettings,
    pub frontend: Option<BalancerFrontend>,
    /// The state of client-side balancing or of a proxy, if the call has either.
    pub upstream: Option<Box<UpstreamState>>,
    /// Whether the clients are pods that call another Service. If false, they belong to a traffic source.
    pub is_service_to_service: bool,
    /// Whether a failed call fails the calling request.
    pub is_call_required: bool,
    /// Whether the clients belong to an open-loop traffic source, which sends without waiting for responses.
    pub is_open_loop: bool,
    /// For a traffic source, the index of the first client's connection pool. The other clients' pools follow
    /// consecutively. Unused for service-to-service calls, where each calling pod owns its pools.
    pub first_pool: u32,
    /// The timeout of an attempt, and the error that the client sees when the timeout expires. The timeout is the
    /// shorter of the client's own timeout and the load balancer's idle timeout.
    pub timeout_and_symptom: (SimDuration, Symptom),
    /// The idle time after which a connection is no longer reused.
    pub connection_idle_limit: SimDuration,
    /// The age after which a connection is no longer reused.
    pub connection_age_limit: SimDuration,
    /// The time by which each client has replaced the connections that it had when the run started.
    pub first_renewals_end: SimTime,
    /// The attempts that may time out, ordered by deadline. Attempt IDs are reused, so each entry also holds the
    /// attempt's key. Attempts that have ended are removed lazily.
    pub deadline_queue: VecDeque<(AttemptId, u64)>,
    /// Whether a timeout check is scheduled at or before the earliest deadline in `deadline_queue`.
    pub is_deadline_check_scheduled: bool,
    /// Whether attempts may take the fast path, which computes a healthy request in one step. False, for example, if
    /// routing depends on the order of responses or if the connection pools are too large.
    pub uses_fast_path: bool,
    retry_tokens: f64,
}

/// The load balancer through which the clients reach their Service.
#[derive(Clone, Copy, Debug)]
pub struct BalancerFrontend {
    pub balancer: BalancerId,
    pub group: GroupId,
    pub kind: BalancerKind,
    pub idle_timeout: SimDuration,
    /// Whether target selection depends on the number of outstanding requests.
    pub uses_least_outstanding: bool,
    /// Whether the load balancer has a limited capacity.
    pub has_capacity_limit: bool,
}

impl RequestSender {
    pub fn for_call(call: &Call, options: &CallOptions, handlers: &[HandlerSettings]) -> Self {
        let (upstream, mut client) = (UpstreamState::new(options), call.client);
        if let Some(upstream) = &upstream {
            client.timeout = client.timeout.min(upstream.overall_timeout().unwrap_or(SimDuration::MAX));
            client.budget = upstream.application_client().map_or(client.budget, |application| application.budget);
        }
        Self {
            is_service_to_service: true,
            is_call_required: call.required,
            upstream,
            ..Self::new(client, call.to, None, handlers)
        }
    }

    pub fn for_source(layout: &Layout, source: &Source, handlers: &[HandlerSettings], first_pool: u32) -> Self {
        let (service, frontend) = match source.entry {
            Entry::ClusterIp(service) => (service, None),
            Entry::Balancer(id) => {
                let group = &layout.groups[id.index()];
                let balancer = &layout.balancers[group.balancer.index()];
                let frontend = BalancerFrontend {
                    balancer: group.balancer,
                    group: id,
                    kind: balancer.kind,
                    idle_timeout: balancer.idle_timeout,
                    uses_least_outstanding: group.algorithm == Algorithm::LeastOutstanding,
                    has_capacity_limit: balancer.capacity.is_some(),
                };
                (group.service, Some(frontend))
            }
        };
        let is_open_loop = matches!(source.load, Load::Open { .. });
        let first_renewals_end = SimTime::ZERO + source.client.connection_age_max.unwrap_or_default();
        Self { is_open_loop, first_pool, first_renewals_end, ..Self::new(source.client, service, frontend, handlers) }
    }

    fn new(
        client: Client,
        service: ServiceId,
        frontend: Option<BalancerFrontend>,
        handlers: &[HandlerSettings],
    ) -> Self {
        let timeout = match frontend.filter(|frontend| frontend.idle_timeout < client.timeout) {
            Some(frontend) if frontend.kind.routes_requests() => (frontend.idle_timeout, Symptom::Http504),
            Some(frontend) => (frontend.idle_timeout, Symptom::Reset),
            None => (client.timeout, Symptom::Timeout),
        };
        let idle_limit = match client.connections {
            Connections::Pooled { idle_max: 0, .. } => SimDuration::ZERO,
            Connections::Pooled { idle_timeout, .. } => idle_timeout,
            _ => SimDuration::MAX,
        };
        let retry_tokens = client.budget.map_or(0.0, |budget| budget.burst);
        Self {
            client,
            service,
            handler: handlers[service.index()].clone(),
            frontend,
            upstream: None,
            is_service_to_service: false,
            is_call_required: true,
            is_open_loop: false,
            first_pool: 0,
            timeout_and_symptom: timeout,
            connection_idle_limit: frontend.map_or(idle_limit, |frontend| frontend.idle_timeout.min(idle_limit)),
            connection_age_limit: client.connection_age_max.unwrap_or(SimDuration::MAX),
            first_renewals_end: SimTime::ZERO,
            deadline_queue: VecDeque::new(),
            is_deadline_check_scheduled: false,
            uses_fast_path: frontend.is_none_or(|frontend| !frontend.uses_least_outstanding),
            retry_tokens,
        }
    }

    /// Returns whether a layer 7 load balancer terminates the clients' connections and opens its own to the targets.
    #[inline]
    pub fn is_behind_layer_7_balancer(&self) -> bool {
        self.frontend.is_some_and(|frontend| frontend.kind.routes_requests())
    }

    #[inline]
    pub fn uses_connection_pool(&self) -> bool {
        matches!(self.client.connections, Connections::Pooled { .. })
    }

    #[inline]
    pub fn uses_least_outstanding(&self) -> bool {
        self.frontend.is_some_and(|frontend| frontend.uses_least_outstanding)
    }

    /// Returns the symptom that the client sees when the connection to the pod is refused or reset.
    pub fn symptom_of_connection_error(&self, symptom: Symptom) -> Symptom {
        if self.is_behind_layer_7_balancer() { Symptom::Http502 } else { symptom }
    }

    /// Adds the tokens that one new request earns to the retry budget.
    #[inline]
    pub fn credit_retry_budget(&mut self) {
        if let Some(budget) = self.client.budget {
            self.retry_tokens = (self.retry_tokens + budget.per_request).min(budget.burst);
        }
    }

    /// Takes a token from the retry budget. Returns whether the retry is allowed.
    pub fn try_spend_retry_budget(&mut self) -> bool {
        let has_token = self.retry_tokens >= 1.0;
        self.retry_tokens -= f64::from(has_token);
        has_token || self.client.budget.is_none()
    }
}
