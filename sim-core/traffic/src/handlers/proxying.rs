//! Retries and status codes for calls with client-side balancing or a proxy.
//!
//! ```text
//! failure -> counted against the pod -> the proxy retries? -> the application retries? -> the proxy's status code
//! ```
//!
//! Least-request balancing does not avoid a pod that accepts no connections, because Envoy does not count requests that
//! wait for a connection. Each request waits for `connect_timeout`.

use sim_kernel::{SimDuration, SimTime, StreamId};

use super::request::BACKOFF_JITTER_STREAM;
use super::{MIN_STEP_DELAY, RequestStep};
use crate::balancing::{Proxy, RetryOn};
use crate::components::attempts::{Attempt, AttemptPhase, Request, derive_key};
use crate::components::host_list::HostList;
use crate::components::upstream::{RetryHistory, UpstreamState};
use crate::ids::AttemptId;
use crate::outcomes::{Cause, Failure, Symptom};
use crate::traffic::Traffic;

const IDEMPOTENCY_STREAM: StreamId = StreamId::new("traffic/idempotent");

impl Traffic {
    /// Records that a proxy pod has received the attempt `parent` and forwards it as the attempt `id`.
    #[inline(always)]
    pub(super) fn record_forwarding(&mut self, parent: AttemptId, id: AttemptId) {
        if self.forwarding_attempts.len() <= parent.index() {
            self.forwarding_attempts.resize(parent.index() + 1, AttemptId::default());
        }
        self.forwarding_attempts[parent.index()] = id;
    }

    /// Handles a client that disconnects from a proxy at `at`. If the proxy is forwarding the client's attempt `parent`
    /// to a backend, the forwarded attempt is cancelled.
    pub(super) fn cancel_forwarded_attempt(&mut self, at: SimTime, parent: AttemptId) {
        let Some(&id) = self.forwarding_attempts.get(parent.index()) else { return };
        let Attempt { request, phase, deadline, .. } = self.attempts[id];
        let is_gateway_route =
            self.senders[request.flow.index()].upstream.as_ref().is_some_and(|upstream| upstream.is_gateway_route);
        if is_gateway_route
            && request.parent_attempt == parent
            && phase == AttemptPhase::AwaitingResponse
            && at < deadline
        {
            self.set_deadline(id, at + MIN_STEP_DELAY, Symptom::Timeout);
            self.cancel_forwarded_attempt(at + MIN_STEP_DELAY, id);
        }
    }

    /// Updates the caller's per-pod statistics and retry history after a successful response. `at` may be in the
    /// future.
    #[inline(always)]
    pub(super) fn on_upstream_response(&mut self, at: SimTime, id: AttemptId) {
        let Attempt { random_key: key, request, .. } = &self.attempts[id];
        let Some(upstream) = self.senders[request.flow.index()].upstream.as_deref_mut() else { return };
        if upstream.tracks_backend_pods {
            self.peers[request.pool_index].record_success(at);
        }
        if request.retry_count > 0 {
            upstream.retry_histories.remove(key);
        }
    }

    pub(super) fn on_upstream_failure(&mut self, now: SimTime, id: AttemptId) {
        let Attempt { random_key: key, request, .. } = self.attempts[id];
        let history = self.upstream_mut(request.flow).retry_histories.remove(&key);
        let mut history = history.unwrap_or_else(|| RetryHistory::for_application_attempt(request.sent_at, 0));
        let failure = self.failure_to_report(id, &history);
        let upstream = self.upstream(request.flow);
        let has_disconnected = match upstream.application_client() {
            Some(application) => now >= history.application_sent_at + application.timeout,
            None => {
                upstream.is_gateway_route
                    && self.attempts[request.parent_attempt].phase != AttemptPhase::AwaitingResponse
            }
        };
        self.record_backend_failure(now, id, has_disconnected);

        let is_caller_running = self.work_interruption_cause(&self.attempts[request.parent_attempt]).is_none();
        if is_caller_running && !has_disconnected && self.try_admit_proxy_retry(now, id, &history) {
            let client = self.senders[request.flow.index()].client;
            let backoff = client.retry_backoff(
                history.earlier_proxy_attempts,
                self.run_key.draw(BACKOFF_JITTER_STREAM, key, 0).uniform(),
            );
            let timeout = self.upstream(request.flow).overall_timeout();
            let overall_deadline = timeout.map_or(SimTime::MAX, |timeout| history.application_sent_at + timeout);
            history.tried_servers.extend(self.picked_pod(id));
            (history.earlier_proxy_attempts, history.last_failure) =
                (history.earlier_proxy_attempts + 1, Some((failure, now)));
            return self.schedule_upstream_retry(
                (now + backoff.max(MIN_STEP_DELAY)).min(overall_deadline),
                id,
                history,
            );
        }
        if is_caller_running
            && let Some(application) = self.upstream(request.flow).application_client()
            && u32::from(history.earlier_application_attempts) < application.retries
            && self.acquire_retry_token(id)
        {
            let backoff = application.retry_backoff(
                history.earlier_application_attempts,
                self.run_key.draw(BACKOFF_JITTER_STREAM, key, 0).uniform(),
            );
            let at = now + backoff.max(MIN_STEP_DELAY);
            return self.schedule_upstream_retry(
                at,
                id,
                RetryHistory::for_application_attempt(at, history.earlier_application_attempts + 1),
            );
        }
        let symptom = if has_disconnected { Symptom::Timeout } else { self.client_visible_symptom(id) };
        self.fail_call(now, id, Failure { symptom, ..failure });
    }

    /// Returns the failure to report as the root cause of a retried request. This is normally the last attempt's
    /// failure.
    ///
    /// An attempt may time out only because earlier attempts used up most of the overall timeout. After a timeout, the
    /// previous attempt's failure is therefore reported if the earlier attempts took at least as long as the last
    /// attempt's longest delay.
    fn failure_to_report(&self, id: AttemptId, history: &RetryHistory) -> Failure {
        let Attempt { failure, longest_delay_us, .. } = self.attempts[id];
        match history.last_failure {
            Some((earlier, ended))
                if failure.symptom == Symptom::Timeout
                    && ended - history.application_sent_at >= SimDuration::from_micros(longest_delay_us.into()) =>
            {
                earlier
            }
            _ => failure,
        }
    }

    /// Counts a failure against the picked pod for outlier detection. As in Envoy, a client disconnect does not count.
    fn record_backend_failure(&mut self, now: SimTime, id: AttemptId, has_disconnected: bool) {
        let Attempt { random_key: key, request, failure, connection_opened_at, .. } = self.attempts[id];
        if self.picked_pod(id).is_none() {
            return;
        }
        if self.upstream(request.flow).resolves_by_dns() && failure.symptom == Symptom::Reset {
            self.host_list_of(id).into_iter().for_each(HostList::request_dns_lookup);
        }
        if !self.upstream(request.flow).tracks_backend_pods {
            return;
        }
        self.peers[request.pool_index].record_failure(key);
        let is_dns_failure = failure.cause == Cause::Dns && connection_opened_at == SimTime::ZERO;
        let balancing = self.upstream(request.flow).balancing.as_ref();
        let Some(detection) = balancing.and_then(|balancing| balancing.outlier_detection) else { return };
        if has_disconnected || is_dns_failure || failure.symptom == Symptom::NameNotResolved {
            return;
        }
        self.refresh_host_list(now, request.flow, request.client);
        if self.peers[request.pool_index].record_error_and_check_limits(
            now,
            failure.symptom != Symptom::Http500,
            &detection,
        ) && let Some(upstream) = self.senders[request.flow.index()].upstream.as_deref_mut()
            && let Some(list) = upstream.host_list_mut(request.client)
            && list.eject(now, request.pool_index, &detection, &mut self.peers)
        {
            upstream.ejections += 1;
        }
    }

    /// Returns whether the proxy retries a failed attempt, following `ngx_http_upstream_next` and Envoy's
    /// `RetryStateImpl`. A client without a proxy retries every failure.
    fn try_admit_proxy_retry(&mut self, now: SimTime, id: AttemptId, history: &RetryHistory) -> bool {
        let flow = self.attempts[id].request.flow;
        let (upstream, elapsed) = (self.upstream(flow), now - history.application_sent_at);
        let is_allowed = u32::from(history.earlier_proxy_attempts) < self.senders[flow.index()].client.retries
            && upstream.overall_timeout().is_none_or(|timeout| elapsed < timeout)
            && upstream.proxy.as_ref().is_none_or(|proxy| {
                proxy.retry_within.is_none_or(|limit| elapsed < limit) && self.is_retriable(id, upstream, proxy)
            });
        is_allowed && (upstream.application_client().is_some() || self.acquire_retry_token(id))
    }

    fn is_retriable(&self, id: AttemptId, upstream: &UpstreamState, proxy: &Proxy) -> bool {
        let Attempt { request, failure, connection_opened_at, .. } = self.attempts[id];
        let retries_on = |condition| proxy.retry_on.contains(&condition);
        let matches_retry_on = match failure.symptom {
            Symptom::Refused => retries_on(RetryOn::Refused) && !is_host_list_empty(upstream, failure),
            Symptom::ConnectTimeout => retries_on(RetryOn::ConnectTimeout),
            Symptom::Reset => {
                let is_reset_before_request = matches!(failure.cause, Cause::IdleClosed | Cause::PortClosed);
                retries_on(RetryOn::Reset) || is_reset_before_request && retries_on(RetryOn::ResetBeforeRequest)
            }
            Symptom::Timeout => retries_on(RetryOn::Timeout),
            Symptom::Http500 => retries_on(RetryOn::Http500),
            Symptom::Http502 => retries_on(RetryOn::Http502),
            Symptom::Http503 => retries_on(RetryOn::Http503),
            Symptom::Http504 => retries_on(RetryOn::Http504),
            Symptom::NameNotResolved => false,
        };
        // `connection_opened_at` stays zero until the attempt has a connection. Zero is never a real opening time,
        // because no call is made at time zero.
        let was_sent = connection_opened_at > SimTime::ZERO;
        let mut idempotency_draw = self.run_key.draw(
            IDEMPOTENCY_STREAM,
            self.attempts[request.parent_attempt].random_key,
            request.flow.0.into(),
        );
        matches_retry_on && !(was_sent && idempotency_draw.chance(proxy.non_idempotent))
    }

    fn schedule_upstream_retry(&mut self, at: SimTime, id: AttemptId, history: RetryHistory) {
        let Attempt { random_key: key, request, .. } = self.attempts[id];
        // The retry picks a pod again, so it starts with the caller's default connection pool instead of the failed
        // pod's pool.
        let caller = &self.servers[request.client as usize];
        let pool =
            caller.first_pool + u32::from(request.flow.0 - self.handler_settings[caller.service.index()].first_flow.0);
        let key = derive_key(key, 1);
        self.attempts.release_from_client(id);
        let retry = self
            .attempts
            .add(key, Request { retry_count: request.retry_count.saturating_add(1), pool_index: pool, ..request });
        self.upstream_mut(request.flow).retry_histories.insert(key, history);
        self.request_steps.schedule(at, RequestStep::Send(retry));
    }

    /// Returns the error that the client sees when an attempt fails. A proxy translates connection errors and timeouts
    /// into HTTP status codes.
    fn client_visible_symptom(&self, id: AttemptId) -> Symptom {
        let Attempt { request, failure, .. } = self.attempts[id];
        let upstream = self.upstream(request.flow);
        let Some(Proxy { codes, .. }) = &upstream.proxy else { return failure.symptom };
        match failure.symptom {
            Symptom::Refused if is_host_list_empty(upstream, failure) => codes.no_endpoint,
            Symptom::Refused | Symptom::Reset => codes.reset,
            Symptom::ConnectTimeout => codes.connect_timeout,
            Symptom::Timeout => codes.timeout,
            unchanged => unchanged,
        }
    }

    fn fail_call(&mut self, now: SimTime, id: AttemptId, failure: Failure) {
        let request = self.attempts[id].request;
        self.count_failed_request(id, failure);
        if self.upstream(request.flow).is_gateway_route && self.senders[request.flow.index()].is_call_required {
            // The proxy's client must see this status code, not the 500 that an application returns after a failed
            // call. Setting the error here achieves that, because an attempt keeps its first error.
            self.attempts[request.parent_attempt].response_error.get_or_insert(failure);
        }
        self.finish_request(now, id, Some(failure));
    }
}

/// Returns whether a failure was due to an empty host list. A caller that connects to a ClusterIP has no host list. For
/// such a caller, a Service without endpoints just refuses the connection.
fn is_host_list_empty(upstream: &UpstreamState, failure: Failure) -> bool {
    upstream.balancing.is_some() && failure.cause == Cause::NoEndpoint
}
