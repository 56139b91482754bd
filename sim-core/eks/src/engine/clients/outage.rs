//! Per-client outages: periods in which all of a client's requests failed.

use crate::api_op::Outcome;
use sim_kernel::{SimDuration, SimTime};

/// One client's latest success, and its outage if it has one.
#[derive(Clone, Copy, Debug, Default)]
pub struct Outage {
    last_success: SimTime,
    since: Option<SimTime>,
    /// The longest that its own end cut short.
    cut_short: SimDuration,
}

impl Outage {
    /// A request that began at `begun` has ended: how long the outage was that this ends, if it ends one.
    pub fn hears(&mut self, now: SimTime, begun: SimTime, outcome: Outcome) -> Option<SimDuration> {
        match outcome {
            Outcome::Succeeded | Outcome::Withheld => return self.succeeded(now),
            Outcome::Abandoned => self.ends(now),
            _ => self.failed(begun),
        }
        None
    }

    /// A request succeeded: how long the outage was that this ends.
    pub fn succeeded(&mut self, now: SimTime) -> Option<SimDuration> {
        self.last_success = now;
        self.since.take().map(|since| now.saturating_since(since))
    }

    /// A request that began at `begun` failed: an outage since then, or since the latest success if that is later.
    pub fn failed(&mut self, begun: SimTime) {
        let since = begun.max(self.last_success);
        self.since = Some(self.since.map_or(since, |earlier| earlier.min(since)));
    }

    /// The client is gone: it misses nothing any more.
    pub fn ends(&mut self, now: SimTime) {
        let lasted = self.since.take().map_or(SimDuration::ZERO, |since| now.saturating_since(since));
        self.cut_short = self.cut_short.max(lasted);
    }

    /// The longest outage that no success has ended by `now`, if there is one.
    pub fn lasts(&self, now: SimTime) -> Option<SimDuration> {
        let cut_short = Some(self.cut_short).filter(|lasted| *lasted > SimDuration::ZERO);
        self.since.map(|since| now.saturating_since(since)).max(cut_short)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(seconds)
    }

    #[test]
    fn an_outage_is_a_time_without_any_success() {
        let mut outage = Outage::default();
        outage.succeeded(at(10));
        outage.failed(at(5)); // began before that success, and failed later
        assert_eq!(outage.lasts(at(12)), Some(SimDuration::from_secs(2)));
        outage.failed(at(11));
        assert_eq!(outage.succeeded(at(15)), Some(SimDuration::from_secs(5)));
        assert_eq!((outage.succeeded(at(16)), outage.lasts(at(20))), (None, None));
        outage.failed(at(20));
        outage.ends(at(27)); // its node dies
        assert_eq!(outage.lasts(at(90)), Some(SimDuration::from_secs(7)));
    }
}
