//! The table of outcomes: what happened to each service, in each replication and with the faults in each zone.
//!
//! ```text
//! Record -> RunOutcomes -> Outcomes[zone, replication, service] -> every study
//! ```
//!
//! Studies read outages only here, so they agree on what "down" means. It is the service graph's answer, whether or not
//! the scenario has service limits. The table is sparse: a service has an entry only in the runs that impair it.
//!
//! `run` reads one record, `summary` reduces the runs of each service, and `roots` splits an outage by root cause.
//!
//! `BlastRadius` is the summary that reports store.

mod roots;
mod run;
mod summary;

pub(crate) use roots::outages_by_root;
pub(crate) use run::{ImpairedTime, RunOutcomes, ServiceOutcome};
pub(crate) use summary::Outage;

use reports::diagnosis::blast_radius::{BlastRadius, ServiceResult};
use sim_eks::record::LimitStatus;
use sim_kernel::SortedMap;
use std::sync::Arc;

/// The runs whose faults target the same zone, by replication.
pub(crate) type ZoneOutcomes = SortedMap<u32, Arc<RunOutcomes>>;

/// The outcomes of all runs of one model.
#[derive(Clone, Debug)]
pub(crate) struct Outcomes {
    zones: Vec<ZoneOutcomes>,
    results: Vec<ServiceResult>,
}

impl Outcomes {
    /// Creates the table. `results` must describe the same runs as `zones`.
    pub fn new(zones: Vec<ZoneOutcomes>, results: Vec<ServiceResult>) -> Outcomes {
        Outcomes { zones, results }
    }

    /// Returns all runs, zone by zone and in the order of their replications.
    pub fn runs(&self) -> impl Iterator<Item = &RunOutcomes> {
        self.zones.iter().flat_map(|zone| zone.values()).map(|run| &**run)
    }

    /// Returns the runs of each zone: first the worst zone of the trial, and then its other zones.
    pub fn by_zone(&self) -> &[ZoneOutcomes] {
        &self.zones
    }

    /// Returns each service and dependency that was down in any run, with its cause and as reports show it. The most
    /// harmful outage comes first.
    pub fn results(&self) -> &[ServiceResult] {
        &self.results
    }

    /// Returns the entry of [`Outcomes::results`] for one service.
    pub fn result_of(&self, service: &str) -> Option<&ServiceResult> {
        self.results.iter().find(|result| result.name == service)
    }

    /// Returns the services that exceed their limit in some run, the most harmful outage first.
    pub fn over_limit(&self) -> impl Iterator<Item = &ServiceResult> {
        self.results.iter().filter(|result| is_over_limit(result))
    }

    /// Returns the outages that are worth preventing, the longest first: those that exceed a limit, and those that stop
    /// a running service for more than a brief time.
    pub fn significant_outages(&self) -> Vec<Outage> {
        let mut outages = self.outages(|outcome| outcome.down);
        outages.retain(|outage| {
            outage.is_over_limit || !outage.is_dependency && outage.lasts_at_least(BlastRadius::BRIEF_S)
        });
        outages
    }

    /// Returns the names of the services in [`Outcomes::significant_outages`].
    pub fn services_down(&self) -> Vec<String> {
        self.significant_outages().into_iter().map(|outage| outage.name).collect()
    }
}

/// The services that a report shows as down. A report may come from a file, so it has no table of outcomes.
pub(crate) struct ReportedOutages {
    /// The counterpart of [`Outcomes::services_down`].
    pub down: Vec<String>,
    /// The names in [`Outcomes::over_limit`].
    pub over_limit: Vec<String>,
}

impl ReportedOutages {
    /// Reads a report's summary. Without service limits, that has only the services without a serving pod.
    pub fn of(summary: &BlastRadius) -> ReportedOutages {
        let Some(limits) = &summary.limits else {
            let down = summary.down.iter().filter(|service| !service.never_served && !service.is_brief());
            return ReportedOutages { down: down.map(|it| it.name.clone()).collect(), over_limit: Vec::new() };
        };
        let is_significant = |result: &ServiceResult| {
            let is_lasting = result.downtime_s >= BlastRadius::BRIEF_S || result.is_unfinished;
            is_over_limit(result) || is_lasting && !result.is_dependency && !result.never_ran
        };
        let names = |is_listed: fn(&ServiceResult) -> bool| {
            limits.services.iter().filter(|result| is_listed(result)).map(|result| result.name.clone()).collect()
        };
        ReportedOutages { down: names(is_significant), over_limit: names(is_over_limit) }
    }
}

fn is_over_limit(result: &ServiceResult) -> bool {
    result.status == LimitStatus::Over
}
