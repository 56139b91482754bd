//! The renewals or reads of a leader lease that one candidate makes without an event, while the control plane is steady.

use super::samples::RequestSample;
use crate::api_op::ApiOp;
use sim_kernel::SimTime;
use std::collections::VecDeque;

/// The tries of a candidate between two of its events.
#[derive(Clone, Debug, Default)]
pub(crate) struct SkippedTries {
    /// The times of those that are still to come.
    due: VecDeque<SimTime>,
    /// The time of the event that follows them.
    event: SimTime,
    /// Those that were made and are not counted yet.
    made: Option<MadeTries>,
    /// The times of events that were replaced by earlier ones.
    canceled: Vec<SimTime>,
}

/// Successful tries of one generation of a candidate, which are counted with the latency of one sample.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MadeTries {
    pub aim: ApiOp,
    pub generation: u32,
    pub sample: RequestSample,
    pub count: u64,
    pub latest: SimTime,
}

impl SkippedTries {
    /// A try at this time has no event.
    pub fn skip(&mut self, at: SimTime) {
        self.due.push_back(at);
    }

    /// The skipped tries follow `first`, and are followed by an event.
    pub fn enclose(&mut self, first: MadeTries, event: SimTime) {
        (self.made, self.event) = (Some(first), event);
    }

    /// The time of the next skipped try.
    pub fn next(&self) -> Option<SimTime> {
        self.due.front().copied()
    }

    /// The tries so far; `None` before the first is skipped.
    pub fn made(&self) -> Option<&MadeTries> {
        self.made.as_ref()
    }

    /// Makes the next skipped try.
    pub fn make_next(&mut self) {
        if let Some((at, made)) = self.due.pop_front().zip(self.made.as_mut()) {
            (made.count, made.latest) = (made.count + 1, at);
        }
    }

    /// Takes the tries that were made since the last call, to count them.
    pub fn take_made(&mut self) -> Option<MadeTries> {
        let made = self.made.as_mut().filter(|made| made.count > 0)?;
        Some(MadeTries { count: std::mem::take(&mut made.count), ..*made })
    }

    /// Gives up the tries that are still to come, and the event after them. Returns when an event is needed instead.
    pub fn cancel(&mut self) -> Option<SimTime> {
        let next = self.next()?;
        self.due.clear();
        self.canceled.push(self.event);
        Some(next)
    }

    /// Whether the event at this time is one that was canceled. Each is reported once.
    pub fn take_canceled(&mut self, now: SimTime) -> bool {
        self.canceled.retain(|at| *at >= now);
        self.canceled.iter().position(|at| *at == now).map(|index| self.canceled.swap_remove(index)).is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn canceling_replaces_the_event_by_one_at_the_next_try() {
        let at = SimTime::from_nanos;
        let mut tries = SkippedTries { event: at(30), ..SkippedTries::default() };
        assert_eq!(tries.cancel(), None);
        tries.skip(at(10));
        tries.skip(at(20));
        tries.make_next();
        assert_eq!((tries.cancel(), tries.next()), (Some(at(20)), None));
        // The candidate may have a new event at the time of the canceled one.
        assert_eq!([20, 30, 30].map(|time| tries.take_canceled(at(time))), [false, true, false]);
    }
}
