//! What suites 1 and 2 measure in each scenario, in the worst zone of each replication.

use super::Case;
use crate::StoppingRule;
use crate::runs::Runner;
use crate::runs::trial::{RunOutcomes, Task, Trial};
use crate::studies::shared::Source;
use crate::studies::shared::year::application_services;
use reports::Cell;
use reports::results::benchmark::Sample;
use scenarios::add_ons::is_add_on;
use sim_kernel::SortedSet;
use sim_study::{Findings, StudyError, Unit};
use std::sync::Arc;

/// The half-width of the interval of the failed requests above which a case gets twice the replications. It is assumed.
const FAILED_SHARE_MARGIN_MAX: f64 = 0.05;

/// The total to which a figure adds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Total {
    Down,
    Impaired,
    Failed,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Quantity {
    /// The longest downtime of any service that is no add-on.
    ApplicationDowntime,
    Duration(&'static str),
    FailedRequests,
}

/// One figure of a scenario.
#[derive(Clone, Copy, Debug)]
pub(super) struct Figure {
    pub name: &'static str,
    pub total: Option<Total>,
    quantity: Quantity,
    /// Whether a replication has the mean over the zones, instead of the worst.
    is_averaged: bool,
}

impl Figure {
    /// Returns the figures of a scenario, the gravest first. Suite 3 has none.
    pub fn all_of(scenario: &str, has_traffic: bool) -> Vec<Figure> {
        use Quantity::{ApplicationDowntime, Duration, FailedRequests};
        let figure = |name, quantity, total| Figure { name, quantity, total, is_averaged: false };
        let (name, metric) = match scenario.split_once('/') {
            Some(("suite-1", "nat-lost" | "spike")) => ("scale-out time", "workload.growth"),
            Some(("suite-1", "rollout")) => ("rollout time", "deployments.rollout"),
            Some(("suite-1", "people-outside")) => ("API time down, admin", "api.time_down.admin"),
            Some(("suite-1", "allow-list")) => ("API time down, kubelets", "api.time_down.kubelet"),
            // Unlike the kubelets, the controllers are as many on every architecture.
            Some(("suite-1", "zone-grey")) => ("API time slow, controllers", "api.time_slow.controllers"),
            Some(("suite-1", "api-server-lost" | "upgrade")) => ("API time slow, kubelets", "api.time_slow.kubelet"),
            Some(("suite-1", _)) => ("recovery time", "workload.recovery"),
            Some(("suite-2", _)) => ("time slow", "traffic.time_slow"),
            _ => return Vec::new(),
        };
        let downtime =
            if scenario.starts_with("suite-2/") { Duration("traffic.time_down") } else { ApplicationDowntime };
        let down = figure("time down", downtime, Some(Total::Down));
        // Some pair of zones has both replicas of whatever has two, so the worst pair alone says little.
        let mut figures = match scenario.ends_with("/two-zones-lost") {
            true => vec![
                Figure { total: None, ..down },
                Figure { name: "time down, average pair", is_averaged: true, ..down },
            ],
            false => vec![down],
        };
        if has_traffic {
            figures.push(figure("failed requests", FailedRequests, Some(Total::Failed)));
        }
        figures.push(figure(name, Duration(metric), Some(Total::Impaired)));
        figures
    }

    fn metric(&self) -> Option<&'static str> {
        match self.quantity {
            Quantity::ApplicationDowntime => None,
            Quantity::Duration(metric) => Some(metric),
            Quantity::FailedRequests => Some("traffic.availability"),
        }
    }

    /// Measures the replications that ran in all zones.
    pub fn measure(&self, trial: &Trial) -> Sample {
        let zones = self.values_by_zone(trial);
        let mut runs = Vec::new();
        for replication in 0..zones.iter().map(Vec::len).min().unwrap_or(0) {
            let values = zones.iter().map(|zone| zone[replication].0);
            let value =
                if self.is_averaged { values.sum::<f64>() / zones.len() as f64 } else { values.fold(0.0, f64::max) };
            runs.push((value, zones.iter().any(|zone| zone[replication].1)));
        }
        let mut sample =
            Sample::new(if self.quantity == Quantity::FailedRequests { Unit::Share } else { Unit::Seconds }, &runs);
        if self.quantity == Quantity::Duration("workload.recovery") && sample.mean.value == Some(0.0) {
            sample.mean.text = "no pod lost".to_owned();
        }
        sample
    }

    /// Returns the value of each run, and whether it is only a lower bound.
    fn values_by_zone(&self, trial: &Trial) -> Vec<Vec<(f64, bool)>> {
        let Some(metric) = self.metric() else {
            let applications = application_services(&trial.model);
            let zones = trial.outcomes.by_zone().iter();
            return zones.map(|runs| runs.values().map(|run| longest_downtime(run, &applications)).collect()).collect();
        };
        let by_zone = std::iter::once(&trial.findings).chain(trial.other_zones.iter().map(|zone| &zone.findings));
        let mut zones = Vec::from_iter(by_zone.map(|findings| values_of(findings, metric)));
        if self.quantity == Quantity::FailedRequests {
            zones.iter_mut().flatten().for_each(|(value, _)| *value = 1.0 - *value);
        }
        zones
    }
}

/// Returns whether a share of failed requests is too uncertain to report, as when some runs fail many and others none.
pub(super) fn is_imprecise(sample: &Sample) -> bool {
    let Some([low, high]) = sample.mean.interval else { return false };
    sample.mean.unit == Some(Unit::Share) && (high - sample.value()).max(sample.value() - low) > FAILED_SHARE_MARGIN_MAX
}

/// Returns nothing if no run has the metric. In a single run without it, nothing happened.
fn values_of(findings: &Findings, metric: &str) -> Vec<(f64, bool)> {
    let Some(column) = findings.total.iter().position(|it| it.name == metric && it.n > 0) else { return Vec::new() };
    let unharmed = if findings.total[column].unit == Unit::Share { 1.0 } else { 0.0 };
    let runs = findings.runs.iter();
    runs.map(|run| (run.values[column].unwrap_or(unharmed), run.unfinished.contains(&(column as u32)))).collect()
}

fn longest_downtime(run: &RunOutcomes, services: &SortedSet<String>) -> (f64, bool) {
    let (mut seconds, mut is_unfinished) = (0.0, false);
    for (_, outcome) in run.iter().filter(|(name, _)| services.contains(*name)) {
        seconds = outcome.down.total.as_secs_f64().max(seconds);
        is_unfinished |= outcome.down.is_unfinished;
    }
    (seconds, is_unfinished)
}

/// Returns the price that `run` gives the user's workloads, if the suite sends them requests that they do not state.
pub(super) fn price_without_assumed_traffic(case: &Case<'_>, runner: &Runner<'_>) -> Result<Option<Cell>, StudyError> {
    if !case.model.as_ref().is_ok_and(|model| model.objects.has_assumed_rate) {
        return Ok(None);
    }
    let sets = Vec::from_iter(case.source.sets.iter().filter(|set| !Source::is_of_scenario(set)).cloned());
    let until_fault = ["duration=301s".to_owned()];
    let Ok(model) = (Source { sets: &sets, ..case.source }).model("incidents/capacity", &until_fault) else {
        return Ok(None);
    };
    let runs = if let StoppingRule::Exactly(runs) = runner.options.runs { runs } else { Sample::PAIRS_MIN as u32 };
    let task = Task::new(&Arc::new(model.in_this_zone()), runner.options).with_exact_runs(runs);
    Ok(Some(reports::price(&runner.run_task(&task)?.findings)))
}

/// Returns whether most runs have application pods that are unschedulable before the fault.
pub(super) fn lacks_capacity(trial: &Trial) -> bool {
    let model = &trial.model;
    let applications = (0..model.deployments.len()).filter(|at| !is_add_on(model, *at));
    let names = SortedSet::from_iter(applications.map(|at| model.workload_full_name(at)));
    let is_short = |run: &&RunOutcomes| run.iter().any(|(name, it)| it.unschedulable_pods > 0 && names.contains(name));
    2 * trial.outcomes.runs().filter(is_short).count() > trial.outcomes.runs().count()
}
