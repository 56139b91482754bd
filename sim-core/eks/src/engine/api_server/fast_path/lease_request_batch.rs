//! Batches of leader Lease renewals and reads. While the control plane is healthy and lightly loaded, these requests
//! get no simulation events of their own.

use super::samples::RequestSample;
use crate::api_op::ApiOp;
use sim_kernel::SimTime;
use std::collections::VecDeque;

/// A batch of Lease renewals or reads by one leader election candidate. No event is scheduled for these requests. Their
/// effects are applied together, at the latest when the candidate's next timer fires.
#[derive(Clone, Debug, Default)]
pub(crate) struct LeaseRequestBatch {
    /// The times of the requests that have not been applied to the Lease yet.
    pending_request_times: VecDeque<SimTime>,
    /// The time of the candidate's next timer event, which follows the last request of the batch.
    next_timer_at: SimTime,
    /// The requests that have been applied to the Lease but not yet counted in the metrics.
    completed_requests: Option<CompletedLeaseRequests>,
    /// The times of canceled timer events. These events stay in the event queue, so they must be ignored when they
    /// fire.
    canceled_timer_times: Vec<SimTime>,
}

/// A batch of successful Lease requests by one leader election candidate. The metrics count every request of the batch
/// with the latency of `sample`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CompletedLeaseRequests {
    pub(in crate::engine::api_server) op: ApiOp,
    pub(in crate::engine::api_server) generation: u32,
    pub(in crate::engine::api_server) sample: RequestSample,
    pub(in crate::engine::api_server) count: u64,
    pub(in crate::engine::api_server) last_request_at: SimTime,
}

impl LeaseRequestBatch {
    /// Adds a Lease request at time `at` to the batch, instead of scheduling an event for it.
    pub(in crate::engine::api_server) fn add_request(&mut self, at: SimTime) {
        self.pending_request_times.push_back(at);
    }

    /// Starts a batch. `first` is the completed request that precedes the batch. `timer_at` is the time of the timer
    /// event that follows the batch.
    pub(in crate::engine::api_server) fn begin_batch(&mut self, first: CompletedLeaseRequests, timer_at: SimTime) {
        self.completed_requests = Some(first);
        self.next_timer_at = timer_at;
    }

    /// Returns the time of the batch's next Lease request that has not been applied yet.
    pub(in crate::engine::api_server) fn next_request_at(&self) -> Option<SimTime> {
        self.pending_request_times.front().copied()
    }

    /// Returns the completed Lease requests, or `None` if the candidate has never started a batch.
    pub(in crate::engine::api_server) fn completed_requests(&self) -> Option<&CompletedLeaseRequests> {
        self.completed_requests.as_ref()
    }

    /// Marks the batch's next Lease request as completed.
    pub(in crate::engine::api_server) fn complete_next(&mut self) {
        if let Some((at, completed)) = self.pending_request_times.pop_front().zip(self.completed_requests.as_mut()) {
            completed.count += 1;
            completed.last_request_at = at;
        }
    }

    /// Takes the requests that were completed since the last call, so that the caller can count them in the metrics.
    pub(in crate::engine::api_server) fn take_completed(&mut self) -> Option<CompletedLeaseRequests> {
        let completed = self.completed_requests.as_mut().filter(|completed| completed.count > 0)?;
        Some(CompletedLeaseRequests { count: std::mem::take(&mut completed.count), ..*completed })
    }

    /// Cancels the rest of the batch and the timer event that follows it. Returns the time of the first canceled Lease
    /// request. The caller must schedule an event at that time.
    pub(in crate::engine::api_server) fn cancel(&mut self) -> Option<SimTime> {
        let next = self.next_request_at()?;
        self.pending_request_times.clear();
        self.canceled_timer_times.push(self.next_timer_at);
        Some(next)
    }

    /// Returns whether a timer event at `now` was canceled. If so, removes the cancellation, so that only one event is
    /// ignored.
    pub(in crate::engine::api_server) fn take_timer_cancellation(&mut self, now: SimTime) -> bool {
        self.canceled_timer_times.retain(|at| *at >= now);
        let Some(index) = self.canceled_timer_times.iter().position(|at| *at == now) else { return false };
        self.canceled_timer_times.swap_remove(index);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cancel_returns_next_request_time_and_ignores_the_old_timer_once() {
        let at = SimTime::from_nanos;
        let mut attempts = LeaseRequestBatch { next_timer_at: at(30), ..LeaseRequestBatch::default() };
        assert_eq!(attempts.cancel(), None);
        attempts.add_request(at(10));
        attempts.add_request(at(20));
        attempts.complete_next();
        assert_eq!((attempts.cancel(), attempts.next_request_at()), (Some(at(20)), None));
        // The canceled event was due at 30. The candidate may schedule a new event for the same time, so only the first
        // event at 30 is ignored.
        assert_eq!([20, 30, 30].map(|time| attempts.take_timer_cancellation(at(time))), [false, true, false]);
    }
}
