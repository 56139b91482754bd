//! The life cycle of a request on the client side.
//!
//! ```text
//! send -> route -> (pod) -> response
//!   ^        \-> failure | timeout -> failed
//!   \------------ backoff <-/
//! ```

use sim_kernel::{SimDuration, SimTime, StreamId};

use super::routing::RouteError;
use super::{MIN_STEP_DELAY, RequestStep, dialing};
use crate::components::attempts::{Attempt, AttemptPhase, Request, derive_key};
use crate::components::pool::Route;
use crate::ids::{AttemptId, FlowId, ServiceId};
use crate::outcomes::{Cause, Counts, Failure, FailureSummary, Symptom};
use crate::traffic::Traffic;

pub const BACKOFF_JITTER_STREAM: StreamId = StreamId::new("traffic/backoff");

impl Traffic {
    pub(super) fn send_attempt(&mut self, now: SimTime, id: AttemptId) {
        let attempt = &mut self.attempts[id];
        let (key, flow) = (attempt.random_key, attempt.request.flow);
        let sender = &mut self.senders[flow.index()];
        let deadline = now + sender.timeout_and_symptom.0;
        (attempt.phase, attempt.deadline, attempt.failure.at) =
            (AttemptPhase::AwaitingResponse, deadline, sender.service);
        if attempt.request.retry_count == 0 {
            self.flows[flow.index()].count_sent(now, self.layout.window, &mut attempt.request.tally);
            self.aggregator.extrapolated_requests += attempt.request.tally.weight() - 1;
            sender.credit_retry_budget();
        } else {
            self.window_counts_mut(id).retries += self.weight_of(id);
        }
        let outcome = self.route_attempt(now, id);
        self.on_routed(now, id, outcome);
        // The deadline queue holds only attempts with the regular timeout. If routing changed the deadline, the attempt
        // needs a separate timer. Routing has already set that timer, unless a proxy inherited the deadline from its
        // client. In that case, the timer is set when the client disconnects.
        if self.attempts.is_awaiting_response(id, key) && self.attempts[id].deadline == deadline {
            self.enqueue_deadline(flow, id);
        }
    }

    #[inline(always)]
    fn on_routed(&mut self, now: SimTime, id: AttemptId, outcome: Result<(), RouteError>) {
        self.adjust_outstanding_count(id, 1);
        match outcome {
            Ok(()) => self.on_arrival_at_pod(now, id),
            Err(error) => self.on_route_error(now, id, error),
        }
    }

    #[cold]
    pub(super) fn on_route_error(&mut self, now: SimTime, id: AttemptId, error: RouteError) {
        let at = self.senders[self.attempts[id].request.flow.index()].service;
        match error {
            RouteError::FailsAfter(after, symptom, cause) => {
                self.record_possible_timeout_cause(id, cause, after.max(MIN_STEP_DELAY));
                let is_dial_refused = symptom == Symptom::Refused && dialing::is_refused_by_pod(self, id);
                if is_dial_refused && self.try_next_address(now + after.max(MIN_STEP_DELAY), id, cause) {
                    return;
                }
                self.schedule_failure(now + after + self.attempts[id].network_time, id, Failure { symptom, cause, at });
            }
            RouteError::PacketLost(segment, cause) => self.start_retransmitting(now, id, segment, cause),
        }
    }

    /// Sends the pod's response at `at`, which may be in the future.
    #[inline(always)]
    pub(super) fn send_response(&mut self, at: SimTime, id: AttemptId) {
        let attempt = &self.attempts[id];
        let due = at + attempt.network_time;
        let is_certain_to_arrive = due < self.undisturbed_until && self.response_loss_cause(attempt).is_none();
        if is_certain_to_arrive && self.senders[attempt.request.flow.index()].uses_fast_path {
            self.on_response(due, id);
        } else {
            self.request_steps.schedule(due, RequestStep::DeliverResponse(id));
        }
    }

    pub(super) fn deliver_or_delay_response(&mut self, now: SimTime, id: AttemptId) {
        match self.response_loss_cause(&self.attempts[id]) {
            None => self.on_response(now, id),
            Some(cause) => self.delay_response(now, id, cause),
        }
    }

    /// Handles the arrival of a response. `at` may be in the future, so responses can be handled out of order. The
    /// effects of this method must therefore not depend on the order.
    fn on_response(&mut self, at: SimTime, id: AttemptId) {
        self.remove_from_pod(id);
        self.deliver_response(at, id);
    }

    /// Delivers a response to the client, unless the attempt has already failed or timed out.
    #[inline(always)]
    pub(super) fn deliver_response(&mut self, at: SimTime, id: AttemptId) {
        let Attempt { phase, deadline, response_error: error, .. } = self.attempts[id];
        if phase != AttemptPhase::AwaitingResponse || at >= deadline {
            return;
        }
        self.release_target_connection(at, id);
        if let Some(failure) = error {
            return self.schedule_failure(at + MIN_STEP_DELAY, id, failure);
        }
        self.release_client_connection(at, id);
        let (attempt, request) = (&self.attempts[id], &self.attempts[id].request);
        let counts = &mut self.flows[request.flow.index()].windows[request.tally.window()];
        self.aggregator.thinning.record_latency(counts, request, at - request.sent_at, attempt.was_held_up());
        self.on_upstream_response(at, id);
        self.finish_request(at, id, None);
    }

    /// Schedules a waiting attempt to fail at `at`, unless it times out first.
    pub(super) fn schedule_failure(&mut self, at: SimTime, id: AttemptId, failure: Failure) {
        let attempt = &mut self.attempts[id];
        if at < attempt.deadline {
            (attempt.phase, attempt.failure) = (AttemptPhase::FailureScheduled, failure);
            self.request_steps.schedule(at, RequestStep::Fail(id));
            self.cancel_forwarded_attempt(at, id);
        }
    }

    /// Resets the connections of the waiting attempts that match `is_affected`.
    pub(super) fn reset_connections_of_attempts(
        &mut self,
        now: SimTime,
        cause: Cause,
        is_affected: impl Fn(&Self, &Attempt) -> bool,
    ) {
        let affected = self
            .attempts
            .iter()
            .filter(|(_, attempt)| attempt.phase == AttemptPhase::AwaitingResponse && is_affected(self, attempt));
        for id in affected.map(|(id, _)| id).collect::<Vec<_>>() {
            let sender = &self.senders[self.attempts[id].request.flow.index()];
            self.schedule_failure(
                now + MIN_STEP_DELAY,
                id,
                Failure { symptom: sender.symptom_of_connection_error(Symptom::Reset), cause, at: sender.service },
            );
        }
    }

    /// Records a delay for an attempt and for all attempts up the call chain that wait for it. If an attempt times out,
    /// the cause of its longest delay is reported as the root cause.
    pub(super) fn record_possible_timeout_cause(&mut self, id: AttemptId, cause: Cause, delay: SimDuration) {
        self.record_possible_timeout_cause_in(
            id,
            self.senders[self.attempts[id].request.flow.index()].service,
            cause,
            delay,
        );
    }

    /// Like `record_possible_timeout_cause`, for a delay in the Service `at`, which may be further down the call chain.
    #[inline]
    pub(super) fn record_possible_timeout_cause_in(
        &mut self,
        mut id: AttemptId,
        at: ServiceId,
        cause: Cause,
        delay: SimDuration,
    ) {
        let delay_us = u32::try_from(delay.as_nanos().div_ceil(1000)).unwrap_or(u32::MAX);
        loop {
            let attempt = &mut self.attempts[id];
            if attempt.phase != AttemptPhase::AwaitingResponse || delay_us <= attempt.longest_delay_us {
                return;
            }
            (attempt.failure.cause, attempt.failure.at, attempt.longest_delay_us) = (cause, at, delay_us);
            if !self.senders[attempt.request.flow.index()].is_service_to_service {
                return;
            }
            id = attempt.request.parent_attempt;
        }
    }

    /// Appends an attempt to the deadline queue of its `RequestSender`. All attempts in that queue have the same
    /// timeout, so the queue stays sorted by deadline and needs only one timer.
    #[inline(always)]
    pub(super) fn enqueue_deadline(&mut self, flow: FlowId, id: AttemptId) {
        let sender = &mut self.senders[flow.index()];
        if sender.deadline_queue.len() == sender.deadline_queue.capacity() {
            sender.deadline_queue.retain(|&(id, key)| self.attempts.is_awaiting_response(id, key));
            sender.deadline_queue.reserve(sender.deadline_queue.len() + 1000);
        }
        sender.deadline_queue.push_back((id, self.attempts[id].random_key));
        if !std::mem::replace(&mut sender.is_deadline_check_scheduled, true) {
            self.request_steps.schedule(self.attempts[id].deadline, RequestStep::CheckDeadlines(flow));
        }
    }

    pub(super) fn time_out_expired_attempts(&mut self, now: SimTime, flow: FlowId) {
        while let Some(&(id, key)) = self.senders[flow.index()].deadline_queue.front() {
            if self.attempts.is_awaiting_response(id, key) {
                if self.attempts[id].deadline > now {
                    return self.request_steps.schedule(self.attempts[id].deadline, RequestStep::CheckDeadlines(flow));
                }
                self.time_out_attempt(now, id);
            }
            self.senders[flow.index()].deadline_queue.pop_front();
        }
        self.senders[flow.index()].is_deadline_check_scheduled = false;
    }

    fn time_out_attempt(&mut self, now: SimTime, id: AttemptId) {
        let attempt = &self.attempts[id];
        let sender = &self.senders[attempt.request.flow.index()];
        let is_balancer_unreachable =
            sender.frontend.is_some() && self.fabric.path_to_balancer(attempt.route.entry_zone).is_err();
        self.attempts[id].failure.symptom =
            if is_balancer_unreachable { Symptom::Timeout } else { sender.timeout_and_symptom.1 };
        self.fail_attempt(now, id);
    }

    pub(super) fn fail_attempt(&mut self, now: SimTime, id: AttemptId) {
        self.aggregator.failed_attempts += 1;
        let Attempt { random_key: key, request, failure, .. } = self.attempts[id];
        if matches!(failure.symptom, Symptom::Http500 | Symptom::Http502 | Symptom::Http503 | Symptom::Http504) {
            self.release_client_connection(now, id);
        }
        self.cancel_forwarded_attempt(now, id);
        self.convert_to_sidecar_503(id);
        if self.senders[request.flow.index()].upstream.is_some() {
            return self.on_upstream_failure(now, id);
        }
        let failure = self.attempts[id].failure;
        if self.try_admit_retry(id) {
            let uniform = self.run_key.draw(BACKOFF_JITTER_STREAM, key, 0).uniform();
            let backoff = self.senders[request.flow.index()].client.retry_backoff(request.retry_count, uniform);
            self.end_attempt(id);
            let retry =
                self.attempts.add(derive_key(key, 1), Request { retry_count: request.retry_count + 1, ..request });
            return self.request_steps.schedule(now + backoff.max(MIN_STEP_DELAY), RequestStep::Send(retry));
        }
        self.count_failed_request(id, failure);
        self.finish_request(now, id, Some(failure));
    }

    /// Counts a request as failed after its last attempt.
    pub(super) fn count_failed_request(&mut self, id: AttemptId, failure: Failure) {
        let Request { sent_at: sent, flow, tally, .. } = self.attempts[id].request;
        let summary = FailureSummary { failure, count: tally.weight(), first: sent, last: sent };
        self.window_counts_mut(id).add_failures(summary);
        self.failure_totals[flow.index()].add_failures(summary);
    }

    fn try_admit_retry(&mut self, id: AttemptId) -> bool {
        let request = self.attempts[id].request;
        let sender = &self.senders[request.flow.index()];
        let is_caller_halted = sender.is_service_to_service
            && self.work_interruption_cause(&self.attempts[request.parent_attempt]).is_some();
        u32::from(request.retry_count) < sender.client.retries && !is_caller_halted && self.acquire_retry_token(id)
    }

    /// Takes a token from the retry budget and returns whether the retry is allowed.
    pub(super) fn acquire_retry_token(&mut self, id: AttemptId) -> bool {
        let is_allowed = self.senders[self.attempts[id].request.flow.index()].try_spend_retry_budget();
        self.window_counts_mut(id).retries_denied += u64::from(!is_allowed);
        is_allowed
    }

    /// Ends a request after its last attempt. A closed-loop user then schedules its next request, and a calling pod
    /// continues with its own request.
    #[inline(always)]
    pub(super) fn finish_request(&mut self, at: SimTime, id: AttemptId, failure: Option<Failure>) {
        let Attempt { random_key: key, request, .. } = self.attempts[id];
        self.end_attempt(id);
        let sender = &self.senders[request.flow.index()];
        match sender.is_service_to_service {
            true => self.on_call_ended(at, request.parent_attempt, failure.filter(|_| sender.is_call_required)),
            false => self.schedule_next_user_request(at, key, request),
        }
    }

    #[inline(always)]
    fn end_attempt(&mut self, id: AttemptId) {
        self.adjust_outstanding_count(id, -1);
        self.attempts.release_from_client(id);
    }

    /// Adds `change` to the outstanding requests of the attempt's target. Does nothing unless the load balancer routes
    /// by least outstanding requests.
    #[inline(always)]
    pub(super) fn adjust_outstanding_count(&mut self, id: AttemptId, change: i32) {
        let Attempt { request, route, .. } = &self.attempts[id];
        if self.senders[request.flow.index()].uses_least_outstanding() && route.target != Route::NO_TARGET {
            let outstanding = &mut self.targets[route.target.index()].outstanding_requests;
            *outstanding = outstanding.checked_add_signed(change).expect("an attempt is counted before it ends");
        }
    }

    /// Returns the counts of the time window in which the attempt's request was first sent.
    #[inline(always)]
    pub(super) fn window_counts_mut(&mut self, id: AttemptId) -> &mut Counts {
        let request = &self.attempts[id].request;
        &mut self.flows[request.flow.index()].windows[request.tally.window()]
    }

    /// Returns the number of requests that an attempt stands for.
    #[inline(always)]
    pub(super) fn weight_of(&self, id: AttemptId) -> u64 {
        self.attempts[id].request.tally.weight()
    }
}
