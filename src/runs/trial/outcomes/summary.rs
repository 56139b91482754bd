//! Reduces the outcomes of each service over all runs.

use super::{ImpairedTime, Outcomes, ServiceOutcome};
use reports::diagnosis::blast_radius::is_comparable_outage;
use sim_kernel::{CompactSort, SortedMap};

/// The outages of one service or dependency. Runs whose outage is much shorter than the longest are left out, because
/// they probably have another cause.
#[derive(Clone, Debug)]
pub(crate) struct Outage {
    pub name: String,
    pub is_dependency: bool,
    /// The desired replicas; 0 if the service lost none.
    pub replicas: u32,
    /// The number of runs with the outage.
    pub runs_down: u32,
    /// The number of runs in the zones whose failure causes the outage.
    pub runs: u32,
    /// The mean downtime of the runs with the outage, in the zone where that mean is highest.
    pub downtime_s: f64,
    /// The mean time with a missing replica, in the same runs as `downtime_s`.
    degraded_s: f64,
    /// Whether the outage outlasted any run.
    pub is_unfinished: bool,
    /// Whether the service had never worked before the outage, in any run.
    pub never_ran: bool,
    /// Whether the service exceeded its limit in any run.
    pub is_over_limit: bool,
}

/// One run in which a service was down.
struct DownRun<'o> {
    zone: usize,
    lost: ImpairedTime,
    outcome: &'o ServiceOutcome,
}

impl Outage {
    /// Returns whether a service that was running goes down for `seconds` or more, or until the end of a run.
    pub fn lasts_at_least(&self, seconds: f64) -> bool {
        !self.never_ran && (self.downtime_s >= seconds || self.is_unfinished)
    }
}

impl Outcomes {
    /// Returns the outage of each service for which `downtime` is above zero in any run, the longest first.
    pub fn outages(&self, downtime: fn(&ServiceOutcome) -> ImpairedTime) -> Vec<Outage> {
        let mut by_service: SortedMap<&str, Vec<DownRun<'_>>> = SortedMap::new();
        for (zone, runs) in self.zones.iter().enumerate() {
            for (service, outcome) in runs.values().flat_map(|run| run.iter()) {
                let lost = downtime(outcome);
                if lost.total.as_nanos() > 0 {
                    by_service.entry(service).or_default().push(DownRun { zone, lost, outcome });
                }
            }
        }
        let mut outages: Vec<Outage> =
            by_service.into_iter().filter_map(|(service, runs)| self.summarize(service, runs)).collect();
        outages
            .compact_sort_by(|a, b| b.downtime_s.total_cmp(&a.downtime_s).then(b.degraded_s.total_cmp(&a.degraded_s)));
        outages
    }

    /// Summarizes the runs of one service, which must be ordered by zone.
    fn summarize(&self, service: &str, mut runs: Vec<DownRun<'_>>) -> Option<Outage> {
        let longest = runs.iter().map(|run| run.lost.total).max()?;
        let is_over_limit = runs.iter().any(|run| run.outcome.is_over_limit());
        runs.retain(|run| is_comparable_outage(run.lost.total.as_secs_f64(), longest.as_secs_f64()));
        let zones = || runs.chunk_by(|a, b| a.zone == b.zone);
        let worst = zones().rev().max_by(|a, b| mean_s(a, |run| run.lost).total_cmp(&mean_s(b, |run| run.lost)))?;
        Some(Outage {
            name: service.to_owned(),
            is_dependency: worst[0].outcome.is_dependency,
            replicas: worst.iter().map(|run| run.outcome.replicas).max()?,
            runs_down: runs.len() as u32,
            runs: zones().map(|zone| self.zones[zone[0].zone].len() as u32).sum(),
            downtime_s: mean_s(worst, |run| run.lost),
            degraded_s: mean_s(worst, |run| run.outcome.degraded),
            is_unfinished: runs.iter().any(|run| run.lost.is_unfinished),
            never_ran: runs.iter().all(|run| run.lost.never_ran),
            is_over_limit,
        })
    }
}

fn mean_s(runs: &[DownRun<'_>], time: fn(&DownRun<'_>) -> ImpairedTime) -> f64 {
    runs.iter().map(|run| time(run).total.as_secs_f64()).sum::<f64>() / runs.len() as f64
}
