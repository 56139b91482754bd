//! The total CPU demand of a workload's pods over time, and the demand that metrics-server saw at its last scrape.

use crate::cause::Cause;
use crate::model::Model;
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};

const FIRST_SCRAPE_OFFSET_STREAM: StreamId = StreamId::new("autoscaler/scrape");

/// The CPU demand of a workload over time.
#[derive(Clone, Debug, Default)]
pub struct Load {
    /// The timeline event that set the current demand.
    pub story: Cause,
    /// The changes of the demand, as pairs of a time and the new demand in millicores.
    demand_history: Vec<(SimTime, u64)>,
}

impl Load {
    /// Sets the demand to `milli_cpu` from `now` on.
    pub fn set_demand(&mut self, now: SimTime, milli_cpu: u64) {
        self.demand_history.push((now, milli_cpu));
    }

    /// Returns the current demand in millicores.
    pub(super) fn current_milli_cpu(&self) -> u64 {
        self.demand_history.last().map_or(0, |(_, milli_cpu)| *milli_cpu)
    }

    /// Returns the demand in millicores at the last metrics-server scrape, or `None` if no demand was set by then. The
    /// first scrape is `phase` after time zero, and scrapes repeat every `period`.
    #[cfg(test)]
    pub fn demand_at_last_scrape(&self, now: SimTime, period: SimDuration, phase: SimDuration) -> Option<u64> {
        let last = last_scrape(now, period, phase);
        let step = self.demand_history.iter().rev().find(|(at, _)| *at <= last);
        step.map(|(_, milli_cpu)| *milli_cpu)
    }
}

/// Returns the time of the last metrics scrape.
pub fn last_scrape(now: SimTime, period: SimDuration, phase: SimDuration) -> SimTime {
    let scrapes = (now.as_nanos() + period.as_nanos() - phase.as_nanos()) / period.as_nanos();
    SimTime::from_nanos((scrapes * period.as_nanos() + phase.as_nanos()).saturating_sub(period.as_nanos()))
}

/// Returns the random delay from time zero to metrics-server's first periodic scrape.
pub(crate) fn first_scrape_offset(model: &Model, key: RunKey) -> SimDuration {
    model.parameters.hpa.metrics_period.scaled(key.draw(FIRST_SCRAPE_OFFSET_STREAM, 0, 0).uniform())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn load_change_is_visible_from_the_next_scrape() {
        let at = |seconds| SimTime::ZERO + SimDuration::from_secs(seconds);
        let known = |load: &Load, seconds| {
            load.demand_at_last_scrape(at(seconds), SimDuration::from_secs(60), SimDuration::from_secs(20))
        };
        let mut load = Load::default();
        assert_eq!(known(&load, 100), None);
        load.set_demand(at(0), 100);
        load.set_demand(at(90), 500);
        assert_eq!((known(&load, 19), known(&load, 95), known(&load, 139)), (Some(100), Some(100), Some(100)));
        assert_eq!((known(&load, 140), known(&load, 500)), (Some(500), Some(500)));
    }
}
