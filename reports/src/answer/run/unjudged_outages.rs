//! Finds the outages in the headline of a MET that no target is about.

use super::services::is_down;
use crate::answer::headline::has_objective;
use crate::answer::requests::services_of;
use crate::diagnosis::Report;
use crate::diagnosis::blast_radius::ServiceFigures;
use crate::results::VerdictStatus;
use sim_eks::record::{PUBLIC_DOWNTIME, PUBLIC_TIME_LOST};

/// The metrics that say how long the public services are down.
const PUBLIC_OUTAGE_METRICS: [&str; 4] = [PUBLIC_DOWNTIME, PUBLIC_TIME_LOST, "traffic.time_down", "traffic.time_lost"];

/// Returns whether the verdict is MET although a service goes down, and no target is about that outage.
pub(super) fn passes_without_downtime_limit(report: &Report) -> bool {
    if report.blast_radius.limits.is_some() {
        return false;
    }
    let mut services = services_of(&report.blast_radius);
    services.retain(|it| !it.is_dependency && is_down(it) && !has_outage_objective(report, it));
    if services.is_empty() || report.outcome() != Some(VerdictStatus::Met) {
        return false;
    }
    // An objective on a workload's pods is enough, unless the whole outage would miss it.
    services.iter().any(|it| !has_objective(report, "workload", &it.name, "downtime"))
        || report.run_warnings().iter().any(|it| it.configuration.is_none() && it.is_met_only_by_pods())
}

/// Returns whether an objective is on the outages of `service` as its users see them.
fn has_outage_objective(report: &Report, service: &ServiceFigures) -> bool {
    let mut objectives = report.plan.objectives.iter().filter(|it| it.variant.is_none());
    has_objective(report, "service", &service.name, "downtime")
        || has_objective(report, "service", &service.name, "time_lost")
        || service.is_public && objectives.any(|it| PUBLIC_OUTAGE_METRICS.contains(&it.measure.as_str()))
}
