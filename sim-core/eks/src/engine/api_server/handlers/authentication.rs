//! Authentication, the first step of a request on an API server:
//!
//! ```text
//! Arrives -> service account, OIDC or cached token -> flow control
//!         -> IAM token -> token webhook -> STS -> Authenticated: cached -> flow control
//!                                              -> Refused: 401
//! ```
//!
//! A hit in the token cache takes no time, so no event is scheduled for it. Kubelets renew their token every 14
//! minutes. Administrators and CI systems use a new token for each command, so their tokens are never in the cache.

use crate::api_op::{Caller, Outcome};
use crate::engine::api_server::requests::Request;
use crate::engine::api_server::state::ApiLayer;
use crate::engine::clients::state::Clients;
use crate::engine::etcd::state::EtcdCluster;
use crate::engine::event::Calendar;
use crate::engine::event::steps::RequestStep;
use crate::engine::network::vpc::Vpc;
use crate::engine::world::World;
use crate::ids::ApiServerId;
use crate::model::Model;
use crate::objects::fast_path_limits::MAX_LATENCY;
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};

const STS_LATENCY_STREAM: StreamId = StreamId::new("authentication/sts");

/// Checks the credentials of callers against the token caches of the API servers.
pub(super) struct Authenticator<'a> {
    model: &'a Model,
    key: RunKey,
    vpc: &'a Vpc,
    clients: &'a Clients,
    etcd: &'a EtcdCluster,
    api: &'a mut ApiLayer,
}

impl World {
    #[inline]
    pub(super) fn authenticator(&mut self) -> Authenticator<'_> {
        Authenticator {
            model: &self.model,
            key: self.key,
            vpc: &self.vpc,
            clients: &self.clients,
            etcd: &self.etcd,
            api: &mut self.api,
        }
    }

    /// Authenticates a request that has arrived at its API server.
    pub(super) fn authenticate(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let Request { caller, server, .. } = *self.requests.at(slot);
        if self.authenticator().can_authenticate_without_sts(now, caller, server) {
            return self.enter_flow_control(now, slot, calendar);
        }
        let parameters = &self.model.parameters.authentication;
        let latency =
            parameters.sts_latency.duration(&mut self.requests.rng_for_request(self.key, slot, STS_LATENCY_STREAM));
        let review = self.api.sts.review_token(latency, parameters.webhook_timeout);
        let rejection = self.revoked_credentials_cause(now, caller);
        let cause = rejection.unwrap_or(self.api.sts.cause());
        let request = self.requests.at_mut(slot);
        request.trouble = request.trouble.or(cause);
        let step = if review.known && rejection.is_none() { RequestStep::Authenticated } else { RequestStep::Refused };
        calendar.schedule(now + review.after, self.requests.event_for_step(slot, step));
    }

    /// Caches the token that STS has verified, and passes the request on to flow control.
    pub(super) fn on_authenticated(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        self.api.cache_token(&self.model.parameters, self.key, now, request.caller, request.server);
        self.enter_flow_control(now, slot, calendar);
    }

    /// Responds with 401 to a caller whose token could not be verified.
    pub(super) fn on_authentication_failed(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let cause = self.api.sts.cause();
        let request = self.requests.at_mut(slot);
        request.trouble = request.trouble.or(cause);
        self.send_api_response(now, slot, Outcome::Unauthorized, calendar);
    }
}

impl Authenticator<'_> {
    /// Whether an API server can authenticate a caller without calling STS.
    #[inline]
    fn can_authenticate_without_sts(&self, now: SimTime, caller: Caller, server: ApiServerId) -> bool {
        match caller {
            Caller::Component(..) => true, // a control plane component's credentials are verified by signature
            // A service account token is also verified by signature.
            Caller::Workload(_) | Caller::Submitter(_) | Caller::Churn(_) => true,
            Caller::External(_) => !self.etcd.is_runaway_client(caller) && self.uses_oidc(caller),
            Caller::Kubelet(node) => self.api.token_caches[server.index()].contains(node, now),
        }
    }

    /// Authenticates a request that is not simulated step by step (the fast path), assuming that STS is healthy.
    /// `arrives_at` is the time at which the request reaches its API server. Returns the authentication latency. If the
    /// latency would exceed [`MAX_LATENCY`], returns `None` and changes nothing.
    #[inline]
    pub(super) fn try_authenticate_on_fast_path(
        &mut self,
        arrives_at: SimTime,
        caller: Caller,
        server: ApiServerId,
        (entity, ordinal): (u64, u64),
    ) -> Option<SimDuration> {
        if self.can_authenticate_without_sts(arrives_at, caller, server) {
            return Some(SimDuration::ZERO);
        }
        let mut draw = self.key.draw(STS_LATENCY_STREAM, entity, ordinal);
        let latency = self.model.parameters.authentication.sts_latency.duration(&mut draw);
        if latency > MAX_LATENCY {
            return None;
        }
        self.api.cache_token(&self.model.parameters, self.key, arrives_at + latency, caller, server);
        Some(latency)
    }

    /// Whether a client uses OIDC, whose tokens are verified by signature.
    fn uses_oidc(&self, caller: Caller) -> bool {
        self.clients
            .metrics_index(self.model, self.vpc, caller)
            .is_some_and(|index| self.model.clients.get(index).is_some_and(|client| client.oidc))
    }
}
