//! The life cycle of a request on the client side.
//!
//! ```text
//! send -> route -> (pod) -> response
//!   ^        \-> failure | timeout -> failed
//!   \------------ backoff <-/
//! ```

use sim_kernel::{Purpose, SimDuration, SimTime};

use super::routing::Miss;
use super::{Step, TICK};
use crate::components::pool::Route;
use crate::components::tries::{Phase, Request, Try, derived};
use crate::facts::{Cause, Counts, Failure, Loss, Symptom};
use crate::ids::{FlowId, ServiceId, TryId};
use crate::traffic::Traffic;

pub const BACKOFF: Purpose = Purpose::new("traffic/backoff");

impl Traffic {
    pub(super) fn send(&mut self, now: SimTime, id: TryId) {
        let this = &mut self.tries[id];
        let (key, flow) = (this.key, this.request.flow);
        let sender = &mut self.senders[flow.index()];
        let deadline = now + sender.timeout.0;
        (this.phase, this.deadline, this.failure.at) = (Phase::Waiting, deadline, sender.service);
        if this.request.attempt == 0 {
            this.request.window = self.flows[flow.index()].count_sent(now, self.layout.window).0;
            sender.earn();
        } else {
            self.counts(id).retries += 1;
        }
        let outcome = self.route(now, id);
        self.routed(now, id, outcome);
        // An attempt with a changed deadline has its own timer, or gets one when the proxy's client disconnects.
        if self.tries.is_waiting(id, key) && self.tries[id].deadline == deadline {
            self.watch_deadline(flow, id);
        }
    }

    #[inline(always)]
    fn routed(&mut self, now: SimTime, id: TryId, outcome: Result<(), Miss>) {
        self.count_outstanding(id, 1);
        match outcome {
            Ok(()) => self.reach_pod(now, id),
            Err(error) => self.missed(now, id, error),
        }
    }

    #[cold]
    pub(super) fn missed(&mut self, now: SimTime, id: TryId, error: Miss) {
        let at = self.senders[self.tries[id].request.flow.index()].service;
        match error {
            Miss::Fails(after, symptom, cause) => {
                self.blame(id, cause, after.max(TICK));
                self.doom(now + after + self.tries[id].travel, id, Failure { symptom, cause, at });
            }
            Miss::Lost(segment, cause) => self.stall(now, id, segment, cause),
        }
    }

    /// Sends the pod's response at `at`, which may be in the future.
    #[inline(always)]
    pub(super) fn reply(&mut self, at: SimTime, id: TryId) {
        let this = &self.tries[id];
        let due = at + this.travel;
        let is_certain = due < self.horizon && self.lost(this).is_none();
        if is_certain && self.senders[this.request.flow.index()].books_ahead {
            self.answer(due, id);
        } else {
            self.steps.schedule(due, Step::Answer(id));
        }
    }

    pub(super) fn answer_due(&mut self, now: SimTime, id: TryId) {
        match self.lost(&self.tries[id]) {
            None => self.answer(now, id),
            Some(cause) => self.delay_response(now, id, cause),
        }
    }

    /// Handles the arrival of a response. `at` may be in the future, so nothing here may depend on the order of
    /// responses.
    fn answer(&mut self, at: SimTime, id: TryId) {
        self.leave_pod(id);
        self.deliver(at, id);
    }

    /// Delivers a response that has already left its pod to the client.
    #[inline(always)]
    pub(super) fn deliver(&mut self, at: SimTime, id: TryId) {
        let Try { phase, deadline, error, .. } = self.tries[id];
        if phase != Phase::Waiting || at >= deadline {
            return;
        }
        self.keep_target_connection(at, id);
        if let Some(failure) = error {
            return self.doom(at + TICK, id, failure);
        }
        self.keep_client_connection(at, id);
        let latency = at - self.tries[id].request.sent;
        self.counts(id).latencies.record(latency);
        self.upstream_answered(at, id);
        self.conclude(at, id, None);
    }

    /// Schedules a waiting attempt to fail at `at`, unless it times out first.
    pub(super) fn doom(&mut self, at: SimTime, id: TryId, failure: Failure) {
        let this = &mut self.tries[id];
        if at < this.deadline {
            (this.phase, this.failure) = (Phase::Failing, failure);
            self.steps.schedule(at, Step::Fail(id));
            self.abandon_route(at, id);
        }
    }

    /// Resets the connections of the waiting attempts that match `is_struck`.
    pub(super) fn reset(&mut self, now: SimTime, cause: Cause, is_struck: impl Fn(&Self, &Try) -> bool) {
        let struck = self.tries.iter().filter(|(_, this)| this.phase == Phase::Waiting && is_struck(self, this));
        for id in struck.map(|(id, _)| id).collect::<Vec<_>>() {
            let sender = &self.senders[self.tries[id].request.flow.index()];
            self.doom(now + TICK, id, Failure { symptom: sender.sees(Symptom::Reset), cause, at: sender.service });
        }
    }

    /// Records a delay for an attempt and for the attempts that wait for it. A timeout is attributed to the longest
    /// delay.
    pub(super) fn blame(&mut self, id: TryId, cause: Cause, delay: SimDuration) {
        self.blame_service(id, self.senders[self.tries[id].request.flow.index()].service, cause, delay);
    }

    /// Records a delay that occurred in the Service `at`, which the attempt may have called.
    #[inline]
    pub(super) fn blame_service(&mut self, mut id: TryId, at: ServiceId, cause: Cause, delay: SimDuration) {
        let delay_us = u32::try_from(delay.as_nanos().div_ceil(1000)).unwrap_or(u32::MAX);
        loop {
            let this = &mut self.tries[id];
            if this.phase != Phase::Waiting || delay_us <= this.blamed_us {
                return;
            }
            (this.failure.cause, this.failure.at, this.blamed_us) = (cause, at, delay_us);
            if !self.senders[this.request.flow.index()].is_call {
                return;
            }
            id = this.request.parent;
        }
    }

    #[inline(always)]
    pub(super) fn watch_deadline(&mut self, flow: FlowId, id: TryId) {
        let sender = &mut self.senders[flow.index()];
        if sender.deadlines.len() == sender.deadlines.capacity() {
            sender.deadlines.retain(|&(id, key)| self.tries.is_waiting(id, key));
            sender.deadlines.reserve(sender.deadlines.len() + 1000);
        }
        sender.deadlines.push_back((id, self.tries[id].key));
        if !std::mem::replace(&mut sender.is_watching, true) {
            self.steps.schedule(self.tries[id].deadline, Step::Deadline(flow));
        }
    }

    pub(super) fn deadline(&mut self, now: SimTime, flow: FlowId) {
        while let Some(&(id, key)) = self.senders[flow.index()].deadlines.front() {
            if self.tries.is_waiting(id, key) {
                if self.tries[id].deadline > now {
                    return self.steps.schedule(self.tries[id].deadline, Step::Deadline(flow));
                }
                self.time_out(now, id);
            }
            self.senders[flow.index()].deadlines.pop_front();
        }
        self.senders[flow.index()].is_watching = false;
    }

    fn time_out(&mut self, now: SimTime, id: TryId) {
        let this = &self.tries[id];
        let sender = &self.senders[this.request.flow.index()];
        let is_cut_off = sender.front.is_some() && self.fabric.path_to_balancer(this.route.from).is_err();
        self.tries[id].failure.symptom = if is_cut_off { Symptom::Timeout } else { sender.timeout.1 };
        self.fail(now, id);
    }

    pub(super) fn fail(&mut self, now: SimTime, id: TryId) {
        self.aggregator.failures += 1;
        let Try { key, request, failure, .. } = self.tries[id];
        if matches!(failure.symptom, Symptom::Http500 | Symptom::Http502 | Symptom::Http503 | Symptom::Http504) {
            self.keep_client_connection(now, id);
        }
        self.abandon_route(now, id);
        self.answer_for_application(id);
        if self.senders[request.flow.index()].upstream.is_some() {
            return self.upstream_failed(now, id);
        }
        let failure = self.tries[id].failure;
        if self.may_retry(id) {
            let uniform = self.run.draw(BACKOFF, key, 0).uniform();
            let backoff = self.senders[request.flow.index()].client.pause(request.attempt, uniform);
            self.end_try(id);
            let retry = self.tries.add(derived(key, 1), Request { attempt: request.attempt + 1, ..request });
            return self.steps.schedule(now + backoff.max(TICK), Step::Send(retry));
        }
        self.count_failed(id, failure);
        self.conclude(now, id, Some(failure));
    }

    /// Counts a request as failed after its last attempt.
    pub(super) fn count_failed(&mut self, id: TryId, failure: Failure) {
        let Request { sent, flow, .. } = self.tries[id].request;
        let loss = Loss { failure, count: 1, first: sent, last: sent };
        self.counts(id).lose(loss);
        self.losses[flow.index()].lose(loss);
    }

    fn may_retry(&mut self, id: TryId) -> bool {
        let request = self.tries[id].request;
        let sender = &self.senders[request.flow.index()];
        let is_caller_halted = sender.is_call && self.halted(&self.tries[request.parent]).is_some();
        u32::from(request.attempt) < sender.client.retries && !is_caller_halted && self.pay_for_retry(id)
    }

    /// Takes a token from the retry budget and returns whether the retry is allowed.
    pub(super) fn pay_for_retry(&mut self, id: TryId) -> bool {
        let is_allowed = self.senders[self.tries[id].request.flow.index()].spend();
        self.counts(id).retries_denied += u64::from(!is_allowed);
        is_allowed
    }

    /// Ends a request with this attempt, and lets the user or the calling pod continue.
    #[inline(always)]
    pub(super) fn conclude(&mut self, at: SimTime, id: TryId, failure: Option<Failure>) {
        let Try { key, request, .. } = self.tries[id];
        self.end_try(id);
        let sender = &self.senders[request.flow.index()];
        match sender.is_call {
            true => self.call_ended(at, request.parent, failure.filter(|_| sender.required)),
            false => self.user_continues(at, key, request),
        }
    }

    #[inline(always)]
    fn end_try(&mut self, id: TryId) {
        self.count_outstanding(id, -1);
        self.tries.end(id);
    }

    /// Updates the load balancer's count of outstanding requests for the attempt's target, if it keeps one.
    #[inline(always)]
    pub(super) fn count_outstanding(&mut self, id: TryId, change: i32) {
        let Try { request, route, .. } = &self.tries[id];
        if self.senders[request.flow.index()].counts_outstanding() && route.target != Route::NO_TARGET {
            let outstanding = &mut self.targets[route.target.index()].outstanding;
            *outstanding = outstanding.checked_add_signed(change).expect("a try is counted before it ends");
        }
    }

    #[inline(always)]
    pub(super) fn counts(&mut self, id: TryId) -> &mut Counts {
        let request = &self.tries[id].request;
        &mut self.flows[request.flow.index()].windows[request.window as usize]
    }
}
