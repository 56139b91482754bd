//! Judges the objectives that depend on where the pods run.
//!
//! A real cluster has one placement of its pods and volumes, and any zone can fail. Each replication draws one
//! placement, and repeats it with the faults in every zone. So the value of a placement is its value in the worst zone.
//! The mean of one zone would hide an outage that is certain, such as that of a single database whose volume is in a
//! different zone in each replication.

use super::drawn::{DrawnPlacements, Weights};
use super::zones::MIN_RUNS_PER_ZONE;
use super::{MultipleTestCorrection, ZoneResults};
use reports::diagnosis::verdict::limits::{decide, is_judged_by_placement, is_limit, judged_metric};
use sim_eks::Model;
use sim_eks::record::{PUBLIC_DOWNTIME, SERVICE_DOWNTIME, SERVICES_OVER_LIMIT, is_about_requests};
use sim_kernel::CompactSort;
use sim_study::{Decision, Findings, InterimAnalysis, Objective, VerdictStatus, excess_metric, misses_by_far};
use std::sync::Arc;

/// A zone whose failure costs this many times as much as another's has a different cause. The value is assumed.
const OTHER_CAUSE_LOSS_RATIO: f64 = 4.0;

/// The objectives that are judged by the worst zone of each placement, with their verdicts so far.
#[derive(Clone)]
pub(super) struct PlacementVerdicts<'a> {
    objectives: Vec<Objective>,
    decisions: Vec<Decision>,
    drawn: Option<&'a DrawnPlacements<'a>>,
    /// What the drawn placements added at the latest analysis.
    weights: Option<Arc<Weights>>,
}

impl<'a> PlacementVerdicts<'a> {
    /// Splits the objectives of a model. The second result holds those that are judged for each zone separately. No run
    /// is made or stopped for an objective for information.
    pub fn split_objectives(
        model: &Model,
        drawn: Option<&'a DrawnPlacements<'a>>,
        takes_all: bool,
    ) -> (Self, Vec<Objective>) {
        let (objectives, by_zone) = model
            .objectives
            .iter()
            .filter(|it| it.decides())
            .cloned()
            .partition(|it| takes_all || is_judged_by_placement(it));
        (PlacementVerdicts { objectives, decisions: Vec::new(), drawn, weights: None }, by_zone)
    }

    /// Tests the objectives on the placements that have run in all `zones`. A conclusive verdict is final.
    pub fn analyze(&mut self, zones: &[&Findings], analysis: InterimAnalysis, correction: MultipleTestCorrection) {
        let mut latest = self.decisions_at(zones, analysis, correction);
        if let Some((drawn, worst)) = self.drawn.zip(self.worst_per_placement(zones)) {
            let weights = drawn.weigh(&worst, analysis.is_last);
            let (met, missed) = (correction.met_error_divisor, correction.missed_error_divisor);
            let by_some_runs =
                |objective: &Objective, runs: &Findings| decide(analysis, objective, runs, met, missed).outcome;
            latest = latest.into_iter().map(|it| drawn.correct(it, (&weights, &worst), &by_some_runs)).collect();
            self.weights = Some(Arc::new(weights));
        }
        self.update(latest);
    }

    fn update(&mut self, latest: Vec<Decision>) {
        self.decisions = match std::mem::take(&mut self.decisions) {
            none if none.is_empty() => latest,
            earlier => earlier.into_iter().zip(latest).map(|(earlier, latest)| earlier.then(latest)).collect(),
        };
    }

    /// Tests the objectives before the first batch is complete. These few placements can only show a miss. The
    /// correction allows for one such test, because a second one is made only after a miss.
    pub fn analyze_first_runs(&mut self, zones: &[&Findings], analyses: u32, correction: MultipleTestCorrection) {
        let missed_error_divisor = correction.missed_error_divisor.saturating_mul(2);
        let analysis = InterimAnalysis { runs: 0, of: analyses, is_last: false };
        let mut latest =
            self.decisions_at(zones, analysis, MultipleTestCorrection { missed_error_divisor, ..correction });
        for decision in latest.iter_mut().filter(|decision| decision.outcome == VerdictStatus::Met) {
            decision.outcome = VerdictStatus::Open;
        }
        self.update(latest);
    }

    /// Marks the objectives that the first few placements clearly miss, and returns whether there are any.
    /// `error_probability` is the allowed probability of a false MISSED verdict.
    pub fn mark_clear_misses(&mut self, zones: &[&Findings], error_probability: f64) -> bool {
        let Some(worst) = self.worst_per_placement(zones) else { return false };
        let is_missed = |objective: &Objective| {
            let measure = judged_metric(&objective.measure, &worst).to_owned();
            misses_by_far(&Objective { measure, ..objective.clone() }, &worst, error_probability)
        };
        let missed: Vec<bool> = self.objectives.iter().map(is_missed).collect();
        if missed.contains(&true) {
            self.mark_inconclusive(zones);
            let rejected = self.decisions.iter_mut().zip(missed).filter(|(_, is_missed)| *is_missed);
            rejected.for_each(|(decision, _)| decision.outcome = VerdictStatus::Missed);
        }
        self.has_missed_objective()
    }

    /// Returns whether no objective is judged by placement.
    pub fn is_empty(&self) -> bool {
        self.objectives.is_empty()
    }

    pub fn has_missed_objective(&self) -> bool {
        self.decisions.iter().any(|decision| decision.outcome == VerdictStatus::Missed)
    }

    /// Returns whether more placements could decide an objective. They cannot if most runs end too early to tell,
    /// or if the drawn placements have told all that they can.
    pub fn needs_more_runs(&self, zones: &[&Findings]) -> bool {
        let Some(worst) = self.worst_per_placement(zones) else { return false };
        let is_cut_off = |decision: &Decision| {
            let metric = judged_metric(&decision.objective.measure, &worst);
            let estimate = worst.total.iter().find(|estimate| estimate.name == metric);
            worst.replications >= crate::StoppingRule::FIRST && estimate.is_some_and(|it| 2 * it.unfinished > it.n)
        };
        let is_borderline = |decision: &Decision| {
            decision.objective.measure == SERVICES_OVER_LIMIT
                && self.weights.as_ref().is_some_and(|it| it.is_borderline())
        };
        self.decisions.is_empty()
            || self
                .decisions
                .iter()
                .any(|it| it.outcome == VerdictStatus::Open && !is_cut_off(it) && !is_borderline(it))
    }

    /// Returns whether the interval of each objective's metric is within `share` of its mean. An objective on a
    /// fraction of the runs has no such interval.
    pub fn is_precise(&self, zones: &[&Findings], share: f64) -> bool {
        let Some(worst) = self.worst_per_placement(zones) else { return true };
        let mut on_means = self.objectives.iter().filter(|objective| objective.share_of_runs.is_none());
        on_means.all(|objective| worst.is_precise(judged_metric(&objective.measure, &worst), share))
    }

    /// Returns the index of the zone in which a missed objective's metric has the worst mean, or `None` if no
    /// objective is missed.
    pub fn worst_zone_for_missed_objective(&self, zones: &[&Findings]) -> Option<usize> {
        let missed = self.decisions.iter().rfind(|decision| decision.outcome == VerdictStatus::Missed)?;
        worst_zone_for(&missed.objective, zones)
    }

    /// Returns the drawn placements, and what they added to the latest analysis.
    pub fn weights(&self) -> Option<(&'a DrawnPlacements<'a>, Arc<Weights>)> {
        self.drawn.zip(self.weights.clone())
    }

    /// Returns the estimates and verdicts over all placements, or `None` if no objective is judged by placement.
    pub fn into_findings(mut self, zones: &[&Findings]) -> Option<Findings> {
        if self.decisions.is_empty() {
            self.mark_inconclusive(zones);
        }
        let worst = self.worst_per_placement(zones)?;
        Some(Findings { decisions: self.decisions, ..worst })
    }

    fn mark_inconclusive(&mut self, zones: &[&Findings]) {
        let analysis = InterimAnalysis { runs: 0, of: 1, is_last: false };
        self.decisions = self.decisions_at(zones, analysis, MultipleTestCorrection::SINGLE_PLAN);
        for decision in self.decisions.iter_mut().filter(|decision| decision.outcome != VerdictStatus::Unknown) {
            decision.outcome = VerdictStatus::Open;
        }
    }

    fn decisions_at(
        &self,
        zones: &[&Findings],
        analysis: InterimAnalysis,
        correction: MultipleTestCorrection,
    ) -> Vec<Decision> {
        let Some(worst) = self.worst_per_placement(zones) else { return Vec::new() };
        let analysis = InterimAnalysis { runs: worst.replications, ..analysis };
        let (met, missed) = (correction.met_error_divisor, correction.missed_error_divisor);
        self.objectives.iter().map(|objective| decide(analysis, objective, &worst, met, missed)).collect()
    }

    fn worst_per_placement(&self, zones: &[&Findings]) -> Option<Findings> {
        let first = zones.first().filter(|_| !self.objectives.is_empty())?;
        let judged = self.objectives.iter().map(|objective| judged_metric(&objective.measure, first));
        let metrics: Vec<&str> = judged.chain([SERVICES_OVER_LIMIT, SERVICE_DOWNTIME, PUBLIC_DOWNTIME]).collect();
        Findings::worst_per_replication(zones, &metrics)
    }
}

/// Puts the estimates and verdicts over all placements into the `findings` of the reported zone. The zone's per-run
/// values are kept, so that each run can still be reproduced.
pub(super) fn merge_into(findings: &mut Findings, placements: Findings, objectives: &[Objective]) {
    for estimate in placements.total {
        if let Some(in_zone) = findings.total.iter_mut().find(|in_zone| in_zone.name == estimate.name) {
            *in_zone = estimate;
        }
    }
    findings.decisions.extend(placements.decisions);
    findings.decisions.compact_sort_by_key(|decision| objectives.iter().position(|it| *it == decision.objective));
}

/// Tests each latency objective on application requests again, with the worst zone of each placement. The percentile of
/// one zone pools the placements that its failure hits with those that it does not, so it can meet a target that every
/// placement misses. A verdict can only get worse, and the worst placement's percentile is then reported.
pub(super) fn retest_percentiles(reported: &mut Findings, others: &[ZoneResults]) {
    if others.is_empty() {
        return;
    }
    for at in 0..reported.decisions.len() {
        let Decision { objective, outcome, .. } = &reported.decisions[at];
        if *outcome == VerdictStatus::Missed
            || !is_about_requests(&objective.measure)
            || objective.measure.ends_with("before")
        {
            continue;
        }
        let zones = Vec::from_iter(others.iter().map(|zone| &zone.findings).chain([&*reported]));
        let (percentile, excess) = (judged_metric(&objective.measure, reported).to_owned(), excess_metric(objective));
        let Some(worst) = Findings::worst_per_replication(&zones, &[&percentile, &excess]) else { continue };
        let range_of = |metric: &str| worst.total.iter().find(|it| it.name == metric).and_then(|it| it.range);
        let is_on_share_of_runs = objective.share_of_runs.is_some();
        let can_miss = is_on_share_of_runs || range_of(&excess).is_some_and(|[_, highest]| highest > 0.0);
        if !can_miss || worst.replications < MIN_RUNS_PER_ZONE {
            continue;
        }
        let analysis = InterimAnalysis { runs: worst.replications, of: 1, is_last: true };
        let decision = decide(analysis, objective, &worst, 1, 1);
        if decision.outcome == *outcome || !matches!(decision.outcome, VerdictStatus::Open | VerdictStatus::Missed) {
            continue;
        }
        if is_on_share_of_runs {
            reported.decisions[at] = decision;
            continue;
        }
        let range = range_of(&percentile);
        let value = range.map(|[_, highest]| highest);
        reported.decisions[at] = Decision { value, interval: None, ..decision };
        if let Some(estimate) = reported.total.iter_mut().find(|it| it.name == percentile) {
            (estimate.mean, estimate.half_width, estimate.range) = (value, None, range);
        }
    }
}

/// Returns the index of the zone in which an objective's metric has the worst mean. The first wins a tie.
fn worst_zone_for(objective: &Objective, zones: &[&Findings]) -> Option<usize> {
    (0..zones.len()).rev().max_by(|a, b| mean_loss(objective, zones[*a]).total_cmp(&mean_loss(objective, zones[*b])))
}

fn mean_loss(objective: &Objective, zone: &Findings) -> f64 {
    let metric = judged_metric(&objective.measure, zone);
    let mean = zone.total.iter().find(|estimate| estimate.name == metric).and_then(|it| it.mean);
    if objective.is_upper() { mean.unwrap_or(0.0) } else { 1.0 - mean.unwrap_or(1.0) }
}

/// Gives the `reported` zone the diagnosis of another zone, for each objective that its own failure hardly harms.
pub(super) fn adopt_diagnoses(reported: &mut ZoneResults, others: &[ZoneResults]) {
    let zones: Vec<&Findings> = others.iter().map(|zone| &zone.findings).collect();
    for objective in reported.model.objectives.iter().filter(|it| is_judged_by_placement(it) && !is_limit(it)) {
        let Some(worst) = worst_zone_for(objective, &zones) else { continue };
        if mean_loss(objective, zones[worst]) > OTHER_CAUSE_LOSS_RATIO * mean_loss(objective, &reported.findings) {
            reported.diagnoses.retain(|diagnosis| diagnosis.metric != objective.measure);
            reported
                .diagnoses
                .extend(others[worst].diagnoses.iter().filter(|it| it.metric == objective.measure).cloned());
        }
    }
}
