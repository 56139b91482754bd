//! The renewals and reads of a leader lease that are simulated without events while the control plane is steady.

use super::samples::RequestSample;
use crate::api_op::ApiOp;
use sim_kernel::SimTime;
use std::collections::VecDeque;

/// A candidate's attempts between two of its events.
#[derive(Clone, Debug, Default)]
pub(crate) struct SkippedTries {
    /// The times of the attempts that are still due.
    due: VecDeque<SimTime>,
    /// The time of the event that follows them.
    event: SimTime,
    /// The attempts that have been applied but not yet counted in the metrics.
    made: Option<MadeTries>,
    /// The times of events that were replaced by earlier ones.
    canceled: Vec<SimTime>,
}

/// Successful attempts by one generation of a candidate, all counted with the latency of one sample.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MadeTries {
    pub aim: ApiOp,
    pub generation: u32,
    pub sample: RequestSample,
    pub count: u64,
    pub latest: SimTime,
}

impl SkippedTries {
    /// Adds an attempt at `at` that has no event.
    pub fn skip(&mut self, at: SimTime) {
        self.due.push_back(at);
    }

    /// Records the attempt that precedes the skipped ones, and the time of the event that follows them.
    pub fn enclose(&mut self, first: MadeTries, event: SimTime) {
        (self.made, self.event) = (Some(first), event);
    }

    /// Returns the time of the next skipped attempt.
    pub fn next(&self) -> Option<SimTime> {
        self.due.front().copied()
    }

    /// Returns the completed attempts, or `None` if none has been skipped yet.
    pub fn made(&self) -> Option<&MadeTries> {
        self.made.as_ref()
    }

    /// Marks the next skipped attempt as completed.
    pub fn make_next(&mut self) {
        if let Some((at, made)) = self.due.pop_front().zip(self.made.as_mut()) {
            (made.count, made.latest) = (made.count + 1, at);
        }
    }

    /// Takes the attempts that were completed since the last call, to count them.
    pub fn take_made(&mut self) -> Option<MadeTries> {
        let made = self.made.as_mut().filter(|made| made.count > 0)?;
        Some(MadeTries { count: std::mem::take(&mut made.count), ..*made })
    }

    /// Cancels the remaining attempts and the event after them. Returns the time at which an event is needed instead.
    pub fn cancel(&mut self) -> Option<SimTime> {
        let next = self.next()?;
        self.due.clear();
        self.canceled.push(self.event);
        Some(next)
    }

    /// Whether the event at `now` was canceled. Each canceled event is reported once.
    pub fn take_canceled(&mut self, now: SimTime) -> bool {
        self.canceled.retain(|at| *at >= now);
        self.canceled.iter().position(|at| *at == now).map(|index| self.canceled.swap_remove(index)).is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cancel_moves_the_event_to_the_next_attempt() {
        let at = SimTime::from_nanos;
        let mut attempts = SkippedTries { event: at(30), ..SkippedTries::default() };
        assert_eq!(attempts.cancel(), None);
        attempts.skip(at(10));
        attempts.skip(at(20));
        attempts.make_next();
        assert_eq!((attempts.cancel(), attempts.next()), (Some(at(20)), None));
        // The candidate may have a new event at the time of the canceled one.
        assert_eq!([20, 30, 30].map(|time| attempts.take_canceled(at(time))), [false, true, false]);
    }
}
