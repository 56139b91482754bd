//! Draining at the end of a run. Every request in flight is simulated until it succeeds or fails, so the results
//! include all requests.

use sim_kernel::{SimDuration, SimTime};

use crate::components::attempts::AttemptPhase;
use crate::ids::SourceId;
use crate::outcomes::{Failure, FailureSummary, Flow, Symptom};
use crate::traffic::Traffic;

/// The time after the end of the run at which requests that are still in flight count as timed out.
const MAX_DRAIN_TIME: SimDuration = SimDuration::from_secs(2 * 3600);

impl Traffic {
    /// Returns the request counts as they will be once every request and call in flight at `now` has succeeded or
    /// failed. During that wait, pods, nodes and the network stay unchanged, and sources send no new requests. The wait
    /// is simulated on a copy, so `self` stays at `now`.
    pub fn drained_flows(&mut self, now: SimTime) -> Vec<Flow> {
        if self.at(now).in_flight() == 0 && self.requests_paused_at().is_none() && self.intermittent.is_none() {
            return self.flows.clone();
        }
        self.clone().take_drained_flows(now)
    }

    /// Like [`Traffic::drained_flows`], but without the copy. The simulation must not be used afterwards.
    pub fn take_drained_flows(&mut self, now: SimTime) -> Vec<Flow> {
        self.catch_up(now);
        self.stop_aggregating(now);
        (self.is_draining, self.aggregator.next_tick_at) = (true, None);
        (0..self.arrivals.len() as u16).for_each(|source| self.count_failures_of_pause(now, SourceId(source)));
        for arrivals in &mut self.arrivals {
            arrivals.set_rate(now, arrivals.configured_rate, 0.0);
        }
        let mut waited = SimDuration::from_millis(100);
        while self.at(now + waited).in_flight() > 0 && waited < MAX_DRAIN_TIME {
            waited = (waited * 2).min(MAX_DRAIN_TIME);
        }
        self.time_out_remaining_requests();
        std::mem::take(&mut self.flows)
    }

    fn time_out_remaining_requests(&mut self) {
        for (_, attempt) in self.attempts.iter().filter(|(_, attempt)| attempt.is_in_flight()) {
            let at = self.senders[attempt.request.flow.index()].service;
            let failure = match attempt.phase {
                AttemptPhase::FailureScheduled => attempt.failure,
                AttemptPhase::AwaitingResponse => Failure { symptom: Symptom::Timeout, ..attempt.failure },
                _ => Failure { symptom: Symptom::Timeout, at, ..attempt.failure },
            };
            let (request, sent) = (attempt.request, attempt.request.sent_at);
            let counts = &mut self.flows[request.flow.index()].windows[request.tally.window()];
            counts.add_failures(FailureSummary { failure, count: request.tally.weight(), first: sent, last: sent });
        }
    }
}
