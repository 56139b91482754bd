//! Selects the replications that the HTML report replays: the median one and the worst one. If an objective is
//! missed, both are chosen among the runs that miss it. If the conclusion states an outage, the median run has it. Among
//! the runs that remain, the median is that of the most common case.

use crate::runs::trial::Trial;
use reports::answer::leading_outage::leading_outage;
use reports::diagnosis::verdict::limits::reported_metric;
use reports::{Verdict, judge_all};
use sim_eks::Model;
use sim_eks::record::DetailedRecord;
use sim_eks::spec::Spec;
use sim_kernel::CompactSort;
use sim_study::{Better, Estimate, Findings, Objective, RunStatus, Unit, VerdictStatus};
use std::sync::Arc;

/// The metrics that rank the replications if the plan has no objective. The first metric that has values is used.
const DEFAULT_METRICS: [&str; 4] = ["traffic.availability", "workload.recovery", "workload.growth", "api.availability"];
/// The minimum relative difference between the worst and the median value of the metric. At or below it, the worst run
/// is normally not replayed.
const RELATIVE_DIFFERENCE_THRESHOLD: f64 = 0.1;
/// A run shows the outage that the conclusion states if it lasts at least this fraction of the stated time.
const STATED_OUTAGE_FRACTION_MIN: f64 = 0.8;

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
    /// Whether the median run shows the outage that the conclusion states.
    shows_outage: bool,
}

/// The runs among which the replays are chosen.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Candidates {
    All,
    /// The runs whose value misses the objective.
    Misses,
}

/// The runs whose faults target one zone.
struct ZoneRuns<'t> {
    model: &'t Arc<Model>,
    findings: &'t Findings,
    /// One run of each case.
    records: &'t [DetailedRecord],
    /// The replications that show the outage that the conclusion states.
    with_outage: Vec<u32>,
}

/// The value of the ranking metric in one replication.
#[derive(Clone, Copy)]
struct ReplicationValue {
    replication: u32,
    case: usize,
    value: f64,
    is_unfinished: bool,
}

impl<'t> ReplaySelection<'t> {
    /// Selects among the runs of the plan that decides the verdict, and returns its index too. `trials` has the base
    /// plan and then its variants.
    pub fn from_trials(trials: &'t [Trial]) -> (usize, ReplaySelection<'t>) {
        let (mut plans, mut verdict) = (Vec::new(), Verdict { objectives: Vec::new(), missed: false });
        for (plan, trial) in trials.iter().enumerate() {
            let mut judgements = judge_all(&trial.model.objectives, &trial.findings);
            judgements.retain(|it| plan == 0 || it.objective.variant.is_some() && it.outcome != VerdictStatus::Met);
            plans.extend(judgements.iter().map(|it| (it.objective.variant.clone(), plan)));
            verdict.objectives.extend(judgements);
        }
        for judgement in verdict.deciding() {
            let objective = &judgement.objective;
            let plan = plans.iter().find(|(variant, _)| *variant == objective.variant).map_or(0, |(_, plan)| *plan);
            let zones = zones_of(&trials[plan], &objective.measure, verdict.outcome());
            let select = |runs| ReplaySelection::from_zones(&objective.measure, Some(objective), &zones, runs);
            let miss = (judgement.outcome == VerdictStatus::Missed).then(|| select(Candidates::Misses));
            if let Some(selection) = miss.flatten().or_else(|| select(Candidates::All)) {
                return (plan, selection);
            }
        }
        let by_default = DEFAULT_METRICS.into_iter().find_map(|metric| {
            ReplaySelection::from_zones(metric, None, &zones_of(&trials[0], metric, verdict.outcome()), Candidates::All)
        });
        let first_run = ReplaySelection {
            model: &trials[0].model,
            ranking_metric: None,
            median_replication: 0,
            worst_replication: None,
            shows_outage: false,
        };
        (0, by_default.unwrap_or(first_run))
    }

    /// Selects in the first zone that shows the stated outage, or else in the first that has a candidate. The verdict
    /// uses the worst zone of each pod placement, so that may be another zone than the reported one.
    fn from_zones(
        metric: &str,
        objective: Option<&Objective>,
        zones: &[ZoneRuns<'t>],
        candidates: Candidates,
    ) -> Option<ReplaySelection<'t>> {
        let selections =
            zones.iter().filter_map(|zone| ReplaySelection::from_metric(metric, objective, zone, candidates));
        selections.min_by_key(|selection| !selection.shows_outage)
    }

    /// Ranks the replications of one zone by a metric, and selects the median and the worst replication. Returns `None`
    /// if no candidate has a value for the metric.
    fn from_metric(
        metric: &str,
        objective: Option<&Objective>,
        zone @ ZoneRuns { model, findings, with_outage, .. }: &ZoneRuns<'t>,
        candidates: Candidates,
    ) -> Option<ReplaySelection<'t>> {
        let metric = findings.pooled_or_same(reported_metric(metric, findings));
        let column = findings.total.iter().position(|estimate| estimate.name == metric)?;
        let estimate = &findings.total[column];
        let is_lower_better = objective.map_or(estimate.better != Better::Up, Objective::is_upper);
        let mut values: Vec<ReplicationValue> = Vec::new();
        for run in &findings.runs {
            let (replication, is_unfinished) = (run.replication, run.unfinished.contains(&(column as u32)));
            values.extend(run.values[column].map(|value| ReplicationValue {
                replication,
                case: run.case,
                value,
                is_unfinished,
            }));
        }
        if candidates == Candidates::Misses {
            // A duration that is still ongoing at the end of the run misses the objective. A count of services that is
            // not final by then is only inconclusive.
            let never_ends = |run: &ReplicationValue| run.is_unfinished && estimate.unit == Unit::Seconds;
            values.retain(|run| objective.is_some_and(|it| RunStatus::of(it, run.value, never_ends(run)).is_miss()));
        }
        let badness = |run: &ReplicationValue| if is_lower_better { run.value } else { -run.value };
        values.compact_sort_by(|a, b| a.is_unfinished.cmp(&b.is_unfinished).then(badness(a).total_cmp(&badness(b))));
        let worst = *values.last()?;
        let shows_outage = values.iter().any(|run| with_outage.contains(&run.replication));
        values.retain(|run| !shows_outage || with_outage.contains(&run.replication));
        let ranks = zone.case_ranks();
        let most_common = values.iter().map(|run| ranks[run.case]).max()?;
        values.retain(|run| ranks[run.case] == most_common);
        let median = *values.get(values.len() / 2)?;
        let differs = median.is_unfinished != worst.is_unfinished
            || objective.is_some_and(|it| it.keeps(median.value) != it.keeps(worst.value))
            || differs_materially(estimate, median.value, worst.value);
        let worst = differs.then_some(worst.replication);
        Some(ReplaySelection {
            model,
            ranking_metric: Some(metric.to_owned()),
            median_replication: median.replication,
            worst_replication: worst,
            shows_outage,
        })
    }
}

impl ZoneRuns<'_> {
    /// Ranks the cases, the most common highest. With two or more API servers, most zone failures take one. The leaders
    /// split those runs into several cases, none of which is more probable than the one without a server.
    fn case_ranks(&self) -> Vec<(bool, u32)> {
        let failed = Spec::of(self.model).steps().filter_map(|step| step.failed_zone());
        let failed = Vec::from_iter(failed.map(|zone| &self.model.cluster.zones[zone.index()].name));
        let mut ranks = Vec::new();
        for case in self.findings.cases.iter().map(|it| &it.case) {
            let record = self.records.iter().find(|record| record.case.label == case.label);
            let servers = record.map_or(&[][..], |record| &record.placement.api_servers);
            let loses_server = servers.len() > 1 && servers.iter().any(|zone| failed.contains(&zone));
            ranks.push((loses_server, (case.probability * 1e6).round() as u32));
        }
        ranks
    }
}

/// Returns the runs of each zone, starting with the zone for which `metric` is reported.
fn zones_of<'t>(trial: &'t Trial, metric: &str, verdict: Option<VerdictStatus>) -> Vec<ZoneRuns<'t>> {
    let others = trial.other_zones.iter().map(|zone| (&zone.model, &zone.findings, &zone.records));
    let all = std::iter::once((&trial.model, &trial.findings, &trial.records)).chain(others);
    let stated = leading_outage(&trial.blast_radius, verdict);
    let mut zones = Vec::new();
    for ((model, findings, records), runs) in all.zip(trial.outcomes.by_zone()) {
        let with_outage = runs.iter().filter_map(|(replication, run)| {
            let (service, stated_s) = stated?;
            let down_s = run.get(service)?.down.total.as_secs_f64();
            (down_s >= STATED_OUTAGE_FRACTION_MIN * stated_s).then_some(*replication)
        });
        zones.push(ZoneRuns { model, findings, records, with_outage: with_outage.collect() });
    }
    let (reported, _) = trial.model_and_findings_for_metric(Some(metric));
    zones.compact_sort_by_key(|zone| !Arc::ptr_eq(zone.model, reported));
    zones
}

/// Returns whether `worst` differs from `median` by more than [`RELATIVE_DIFFERENCE_THRESHOLD`]. Success rates are
/// first converted to failure rates, because 99 % means ten times as many failures as 99.9 %.
fn differs_materially(estimate: &Estimate, median: f64, worst: f64) -> bool {
    let is_success_rate = estimate.unit == Unit::Share && estimate.better == Better::Up;
    let [median, worst] = [median, worst].map(|value| if is_success_rate { 1.0 - value } else { value });
    (worst - median).abs() > RELATIVE_DIFFERENCE_THRESHOLD * worst.abs().max(median.abs())
}
