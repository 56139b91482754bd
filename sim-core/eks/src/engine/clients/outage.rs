//! Per-client outages: periods in which all of a client's requests failed.

use crate::api_op::Outcome;
use sim_kernel::{SimDuration, SimTime};

/// Tracks the outages of one client: the time of its latest successful request, and the start of its current outage.
#[derive(Clone, Copy, Debug, Default)]
pub struct OutageTracker {
    last_success: SimTime,
    outage_start: Option<SimTime>,
    /// The duration of the longest outage that was cut short because the client stopped running.
    longest_interrupted_outage: SimDuration,
}

impl OutageTracker {
    /// Records the outcome of a request that started at `started_at`. If the request ends an outage, returns the
    /// duration of that outage.
    pub fn record_outcome(&mut self, now: SimTime, started_at: SimTime, outcome: Outcome) -> Option<SimDuration> {
        match outcome {
            Outcome::Succeeded | Outcome::Withheld => return self.record_success(now),
            Outcome::Abandoned => self.on_client_stopped(now),
            _ => self.record_failure(started_at),
        }
        None
    }

    /// Records a successful request. Returns the duration of the outage that the request ends, if any.
    pub fn record_success(&mut self, now: SimTime) -> Option<SimDuration> {
        self.last_success = now;
        self.outage_start.take().map(|since| now.saturating_since(since))
    }

    /// Records a failed request. The outage begins when the request started, at `started_at`. If another request has
    /// succeeded since then, the outage begins at the time of that success instead.
    pub fn record_failure(&mut self, started_at: SimTime) {
        let since = started_at.max(self.last_success);
        self.outage_start = Some(self.outage_start.map_or(since, |earlier| earlier.min(since)));
    }

    /// Ends the current outage because the client has stopped.
    pub fn on_client_stopped(&mut self, now: SimTime) {
        let duration = self.outage_start.take().map_or(SimDuration::ZERO, |since| now.saturating_since(since));
        self.longest_interrupted_outage = self.longest_interrupted_outage.max(duration);
    }

    /// Returns the duration of the longest outage that no successful request has ended. Such an outage is either
    /// ongoing at `now`, or was cut short when the client stopped. Returns `None` if there is no such outage.
    pub fn longest_unresolved_outage(&self, now: SimTime) -> Option<SimDuration> {
        let cut_short = Some(self.longest_interrupted_outage).filter(|duration| *duration > SimDuration::ZERO);
        self.outage_start.map(|since| now.saturating_since(since)).max(cut_short)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(seconds)
    }

    #[test]
    fn outage_is_a_period_without_any_success() {
        let mut outage = OutageTracker::default();
        outage.record_success(at(10));
        outage.record_failure(at(5)); // this request started before the success at 10 s, and failed after it
        assert_eq!(outage.longest_unresolved_outage(at(12)), Some(SimDuration::from_secs(2)));
        outage.record_failure(at(11));
        assert_eq!(outage.record_success(at(15)), Some(SimDuration::from_secs(5)));
        assert_eq!((outage.record_success(at(16)), outage.longest_unresolved_outage(at(20))), (None, None));
        outage.record_failure(at(20));
        outage.on_client_stopped(at(27)); // the client's node fails
        assert_eq!(outage.longest_unresolved_outage(at(90)), Some(SimDuration::from_secs(7)));
    }
}
