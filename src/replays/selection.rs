//! Selects the replications that the HTML report replays: the median one and the worst one. If an objective is
//! missed, both are chosen among the runs that miss it.

use crate::trial::Trial;
use reports::internal::reported_metric;
use reports::{Judgement, Verdict, judge_all};
use sim_eks::Model;
use sim_kernel::internal::CompactSort;
use sim_study::internal::RunStatus;
use sim_study::{Better, Estimate, Findings, Objective, Unit, VerdictStatus};
use std::sync::Arc;

/// The metrics that rank the replications if the plan has no objective. The first metric that has values is used.
const DEFAULT_METRICS: [&str; 4] = ["traffic.availability", "workload.recovery", "workload.growth", "api.availability"];
/// The minimum relative difference between the worst and the median value of the metric. At or below it, the worst run
/// is normally not replayed.
const RELATIVE_DIFFERENCE_THRESHOLD: f64 = 0.1;

pub(super) struct ReplaySelection<'t> {
    /// The model of the selected runs. Its faults target the zone that failed in those runs.
    pub model: &'t Arc<Model>,
    /// The metric that ranks the runs.
    pub ranking_metric: Option<String>,
    /// The replication with the median value. If the number of replications is even, this is the worse of the two
    /// middle ones.
    pub median_replication: u32,
    /// The replication with the worst value, or `None` if that value is close to the median.
    pub worst_replication: Option<u32>,
}

/// The runs among which the replays are chosen.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Candidates {
    All,
    /// The runs whose value misses the objective.
    Misses,
}

/// The value of the ranking metric in one replication.
#[derive(Clone, Copy)]
struct ReplicationValue {
    replication: u32,
    value: f64,
    is_unfinished: bool,
}

impl<'t> ReplaySelection<'t> {
    pub fn from_trial(trial: &'t Trial) -> ReplaySelection<'t> {
        let verdict = Verdict { objectives: judge_all(&trial.model.objectives, &trial.findings), missed: false };
        let deciding = verdict.deciding();
        let select_by_objective = |judgement: &&Judgement| {
            let objective = &judgement.objective;
            let reported = trial.model_and_findings_for_metric(Some(&objective.measure));
            // The verdict uses the worst zone of each pod placement, so the run that misses the objective may be in
            // another zone than the reported one.
            let others = trial.other_zones.iter().map(|zone| (&zone.model, &zone.findings));
            let mut zones = std::iter::once(reported).chain(others);
            let select = |zone, runs| ReplaySelection::from_metric(&objective.measure, Some(objective), zone, runs);
            let miss = (judgement.outcome == VerdictStatus::Missed)
                .then(|| zones.find_map(|zone| select(zone, Candidates::Misses)));
            miss.flatten().or_else(|| select(reported, Candidates::All))
        };
        let select_by_metric =
            |metric| ReplaySelection::from_metric(metric, None, (&trial.model, &trial.findings), Candidates::All);
        let selection = deciding.iter().find_map(select_by_objective);
        selection.or_else(|| DEFAULT_METRICS.into_iter().find_map(select_by_metric)).unwrap_or(ReplaySelection {
            model: &trial.model,
            ranking_metric: None,
            median_replication: 0,
            worst_replication: None,
        })
    }

    /// Ranks the replications of one zone by a metric, and selects the median and the worst replication. Returns `None`
    /// if no candidate has a value for the metric.
    fn from_metric(
        metric: &str,
        objective: Option<&Objective>,
        (model, findings): (&'t Arc<Model>, &Findings),
        candidates: Candidates,
    ) -> Option<ReplaySelection<'t>> {
        let metric = reported_metric(metric, findings);
        let column = findings.total.iter().position(|estimate| estimate.name == metric)?;
        let estimate = &findings.total[column];
        let is_lower_better = objective.map_or(estimate.better != Better::Up, Objective::is_upper);
        let mut values: Vec<ReplicationValue> = Vec::new();
        for run in &findings.runs {
            let (replication, is_unfinished) = (run.replication, run.unfinished.contains(&(column as u32)));
            values.extend(run.values[column].map(|value| ReplicationValue { replication, value, is_unfinished }));
        }
        if candidates == Candidates::Misses {
            // A duration that is still ongoing at the end of the run misses the objective. A count of services that is
            // not final by then is only inconclusive.
            let never_ends = |run: &ReplicationValue| run.is_unfinished && estimate.unit == Unit::Seconds;
            values.retain(|run| objective.is_some_and(|it| RunStatus::of(it, run.value, never_ends(run)).is_miss()));
        }
        let badness = |run: &ReplicationValue| if is_lower_better { run.value } else { -run.value };
        values.compact_sort_by(|a, b| a.is_unfinished.cmp(&b.is_unfinished).then(badness(a).total_cmp(&badness(b))));
        let (median, worst) = (*values.get(values.len() / 2)?, *values.last()?);
        let differs = median.is_unfinished != worst.is_unfinished
            || objective.is_some_and(|it| it.keeps(median.value) != it.keeps(worst.value))
            || differs_materially(estimate, median.value, worst.value);
        let worst = differs.then_some(worst.replication);
        Some(ReplaySelection {
            model,
            ranking_metric: Some(metric.to_owned()),
            median_replication: median.replication,
            worst_replication: worst,
        })
    }
}

/// Returns whether `worst` differs from `median` by more than [`RELATIVE_DIFFERENCE_THRESHOLD`]. Success rates are
/// first converted to failure rates, because 99 % means ten times as many failures as 99.9 %.
fn differs_materially(estimate: &Estimate, median: f64, worst: f64) -> bool {
    let is_success_rate = estimate.unit == Unit::Share && estimate.better == Better::Up;
    let [median, worst] = [median, worst].map(|value| if is_success_rate { 1.0 - value } else { value });
    (worst - median).abs() > RELATIVE_DIFFERENCE_THRESHOLD * worst.abs().max(median.abs())
}
