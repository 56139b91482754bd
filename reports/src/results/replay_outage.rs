//! The outages of a replayed run. A replay has only the pods, but a service with running pods is down too if it lacks
//! a quorum or something that it needs.

use serde::{Deserialize, Serialize};
use sim_eks::record::{DetailedRecord, ServiceDowntime};
use sim_kernel::SimTime;

/// The time in which one service or dependency did not work.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ReplayOutage {
    pub(crate) service: String,
    pub(crate) down_s: f64,
    pub(crate) limit_s: Option<f64>,
    pub(crate) is_unfinished: bool,
    /// The start of each of the longest periods, and its end unless the run ends first.
    pub(crate) periods_ms: Vec<(u64, Option<u64>)>,
}

impl ReplayOutage {
    /// Returns the outages of a run.
    pub fn all_of(record: &DetailedRecord) -> Vec<ReplayOutage> {
        record.details.service_downtimes.iter().filter(|it| !it.periods.is_empty()).map(ReplayOutage::of).collect()
    }

    fn of(downtime: &ServiceDowntime) -> ReplayOutage {
        let millis = |time: SimTime| time.as_nanos() / 1_000_000;
        ReplayOutage {
            service: downtime.service.clone(),
            down_s: downtime.down.as_secs_f64(),
            limit_s: downtime.limit.map(|limit| limit.as_secs_f64()),
            is_unfinished: downtime.is_down_at_end,
            periods_ms: downtime.periods.iter().map(|period| (millis(period.from), period.until.map(millis))).collect(),
        }
    }
}
