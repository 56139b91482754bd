//! Tests whether a verdict depends on the simulator's assumptions. An assumption is a value that the user's files do
//! not give, such as the time to pull an image. Each is tested at both ends of its plausible range.
//!
//! The short check ([`Depth::Short`]) spends at most half of the work of the original runs. Work is counted in
//! simulated events and requests instead of wall-clock time, so the result is the same on every machine.
//!
//! The ranges are defined in `scenarios::assumptions`. [`relevance`] selects the assumptions to test, [`reruns`]
//! repeats the runs with changed values, and `reports::diagnosis::sensitivity` writes the `check` lines of the summary.
//!
//! Events that the simulator skips as an optimization still count as work. The budget therefore allows about the same
//! reruns whether or not those optimizations are enabled.
//!
//! # Order and number of reruns
//!
//! The check of assumptions ranks first those that affect a diagnosed cause, and then those whose mechanism occurred in
//! the runs. It tests the top six at both ends and, after MET, the other relevant ones at their worse end.
//!
//! Reruns repeat the worst replication, then the best and the median, in the zone that decided the verdict. A single
//! NAT gateway is placed in that zone. The estimate is the original value plus the mean paired difference, or the mean
//! of the reruns if that is more precise. Its 95 % interval must be on one side of the target. Two reruns can confirm a
//! verdict, three can overturn it, and a borderline result gets up to 18.

mod relevance;
mod reruns;

use super::Source;
use crate::runs::trial::is_external_client_metric;
use crate::{Report, RunOptions, StoppingRule};
use reports::diagnosis::Diagnosis;
use reports::diagnosis::sensitivity::{Sensitivity, TestedAssumption, TestedEnd};
use reports::diagnosis::verdict::judge_deciding;
use reports::{Judgement, Verdict, VerdictStatus};
use reruns::{RangeEndTest, RerunScheduler};
use scenarios::assumptions::{AppliedAssumption, Direction, Mechanism};
use sim_eks::Model;
use sim_eks::record::DetailedRecord;
use sim_kernel::CompactSort;
use sim_study::{Findings, StudyError};

/// The maximum number of assumptions that the short check tests at both ends of their range.
const SHORT_CHECK_ASSUMPTIONS_MAX: usize = 6;
/// The short check is skipped if the user asks for fewer replications than this.
const SHORT_CHECK_REPLICATIONS_MIN: u32 = 6;
/// The fraction of the original runs' simulation work that [`Depth::Short`] may budget for reruns. It is a little below
/// the documented limit of one half, because a rerun can take more work than estimated.
const SHORT_CHECK_BUDGET_FRACTION: f64 = 0.47;

/// The most work that the short check of a miss gets, unless [`MISS_RERUNS_MIN`] reruns take more. It binds from a few
/// thousand requests a second, where each further assumption would add a minute. The value is an assumption.
const MISS_BUDGET_MAX: u64 = 250_000_000;
const MISS_RERUNS_MIN: u64 = 3;

/// The scope of a sensitivity check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Depth {
    /// Tests only the few assumptions that are most likely to affect the verdict, using at most half of the work of the
    /// original runs.
    Short,
    /// Tests every assumption that the run makes, at both ends of its plausible range.
    Full,
}

/// The original runs, whose verdict the sensitivity check tests.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct Baseline<'a> {
    /// The model that was run. If the faults were placed in every zone in turn, this is the model for the zone that
    /// decided the verdict.
    pub model: &'a Model,
    /// The metric estimates from the model's replications.
    pub findings: &'a Findings,
    /// The diagnosis of each objective's metric.
    pub diagnoses: &'a [Diagnosis],
    /// The records of some of the runs.
    pub records: &'a [DetailedRecord],
    /// The total number of runs that were needed for the verdict. The budget of [`Depth::Short`] is proportional to it.
    pub runs: u32,
}

/// A check of whether a verdict still holds when the values that the simulator assumes for the user's cluster are
/// varied.
#[derive(Clone, Copy, Debug)]
pub struct AssumptionCheck<'a> {
    source: Source<'a>,
    scenario: &'a str,
    sets: &'a [String],
}

impl<'a> Baseline<'a> {
    /// Creates a baseline from the runs of one model. Its total number of runs is the replications times the number of
    /// zones in which the faults were placed.
    pub fn new(
        model: &'a Model,
        findings: &'a Findings,
        diagnoses: &'a [Diagnosis],
        records: &'a [DetailedRecord],
    ) -> Baseline<'a> {
        let runs = findings.replications.saturating_mul(model.zones_judged() as u32);
        Baseline { model, findings, diagnoses, records, runs }
    }

    /// Returns the mean work of one run, in simulated events and requests.
    fn mean_events_and_requests_per_run(&self) -> u64 {
        let total: u64 = self.records.iter().map(|record| record.details.work).sum();
        (total / self.records.len().max(1) as u64).max(1)
    }

    fn short_check_budget(&self, verdict: VerdictStatus) -> u64 {
        let per_run = self.mean_events_and_requests_per_run();
        let budget = (per_run as f64 * f64::from(self.runs) * SHORT_CHECK_BUDGET_FRACTION) as u64;
        // Half a run more covers the loading of the models.
        let for_a_miss = MISS_BUDGET_MAX.max(per_run * MISS_RERUNS_MIN + per_run / 2);
        if verdict == VerdictStatus::Missed { budget.min(for_a_miss) } else { budget }
    }

    /// Returns the overall verdict and the result of each objective, starting with the objectives that decide the
    /// verdict. Returns `None` if there is no verdict.
    fn verdict_and_objective_results(&self) -> Option<(VerdictStatus, Vec<Judgement>)> {
        let objectives = judge_deciding(&self.model.objectives, self.findings);
        let verdict = Verdict { missed: objectives.iter().any(|it| it.outcome == VerdictStatus::Missed), objectives };
        let outcome = verdict.outcome().filter(|outcome| *outcome != VerdictStatus::Unknown)?;
        let others = verdict.objectives.iter().filter(|judgement| judgement.outcome != outcome);
        Some((outcome, verdict.deciding().into_iter().chain(others).cloned().collect()))
    }

    /// Returns the name of the zone whose failure decides the verdict, if the faults were placed in every zone in turn.
    fn deciding_zone(&self) -> Option<String> {
        let zone = self.model.struck_zone().filter(|_| self.model.judges_every_zone())?;
        Some(self.model.cluster.zones[zone.index()].name.clone())
    }
}

impl<'a> AssumptionCheck<'a> {
    /// Creates a check for the model that `source` loads for `scenario` with the additional `sets`.
    pub fn new(source: Source<'a>, scenario: &'a str, sets: &'a [String]) -> Self {
        AssumptionCheck { source, scenario, sets }
    }

    /// Runs the check, and stores its result in [`Report::sensitivity`]. The report's variants are not tested.
    ///
    /// # Errors
    /// Returns the same errors as [`crate::study_model`].
    pub fn add_to(&self, report: &mut Report, depth: Depth, study: &RunOptions<'_>) -> Result<(), StudyError> {
        let (model, records) = (report.model().without_variants(), report.detailed_records());
        let mut baseline = Baseline::new(&model, &report.findings, &report.diagnoses, &records);
        let variant_runs = report.variants.iter().map(|variant| variant.findings.replications);
        let other_zone_runs = report.follow_up.other_zones.iter().map(|zone| zone.runs);
        baseline.runs = variant_runs.chain(other_zone_runs).fold(report.findings.replications, u32::saturating_add);
        // Only the main model is rerun, and not its variants. If a variant decides the report's verdict, the reruns say
        // nothing about that verdict, so the short check is skipped.
        let is_own_verdict =
            baseline.verdict_and_objective_results().map(|(outcome, _)| outcome) == reports::verdict(report).outcome();
        if is_own_verdict || depth == Depth::Full {
            report.sensitivity = self.run(&baseline, depth, study)?;
        }
        Ok(())
    }

    /// Reruns the baseline with each assumed value set to the low and high end of its plausible range, using the seed
    /// of `study`. The result is `None` if there is no verdict or no assumption to test.
    ///
    /// # Errors
    /// Returns the same errors as [`crate::study_model`].
    pub fn run(
        &self,
        baseline: &Baseline<'_>,
        depth: Depth,
        study: &RunOptions<'_>,
    ) -> Result<Option<Sensitivity>, StudyError> {
        let has_few_replications =
            study.runs != StoppingRule::default() && baseline.findings.replications < SHORT_CHECK_REPLICATIONS_MIN;
        if baseline.model.modes.probes_off || depth == Depth::Short && has_few_replications {
            return Ok(None);
        }
        let Some((verdict, judgements)) = baseline.verdict_and_objective_results() else { return Ok(None) };
        let Ok(assumed) = self.source.assumptions(self.scenario, self.sets, baseline.model) else { return Ok(None) };
        // A MISSED verdict depends only on the missed objectives. Any other verdict depends on all of them.
        let is_deciding = |judgement: &&Judgement| verdict != VerdictStatus::Missed || judgement.outcome == verdict;
        let deciding: Vec<&Judgement> = judgements.iter().filter(is_deciding).collect();
        let ranked = relevance::rank_assumptions(assumed, &deciding, baseline);
        if !ranked.iter().any(|(_, is_relevant)| *is_relevant || depth == Depth::Full) {
            return Ok(None);
        }
        let mut sensitivity = Sensitivity::new(verdict, &judgements);
        sensitivity.is_full = depth == Depth::Full;
        sensitivity.zone = baseline.deciding_zone();
        sensitivity.assumptions =
            ranked.iter().map(|(assumed, is_relevant)| new_report_entry(assumed, *is_relevant, verdict)).collect();

        let load_model = |candidate: &RangeEndTest| {
            let assumed = &ranked[candidate.assumption_index].0;
            self.load_model_at_range_end(assumed, &assumed.ends[candidate.range_end_index].1, baseline)
        };
        let budget = match depth {
            Depth::Short => baseline.short_check_budget(verdict),
            Depth::Full => u64::MAX,
        };
        let candidates = prioritized_range_ends(&sensitivity);
        RerunScheduler::new(baseline, &mut sensitivity, budget).run(candidates, &load_model, study)?;
        for (tested, (assumed, _)) in sensitivity.assumptions.iter_mut().zip(ranked) {
            for (end, (_, sets)) in tested.ends.iter_mut().zip(assumed.ends).filter(|(end, _)| end.runs > 0) {
                end.sets = sets;
            }
        }
        Ok(Some(sensitivity))
    }

    /// Loads the model with the `--set` arguments `sets`, which move an assumed value to one end of its range. Returns
    /// `None` if that value is invalid for the cluster.
    ///
    /// The faults hit the same zone as in the original runs. If `sets` removes NAT gateways, they hit the zone of the
    /// remaining gateway instead.
    fn load_model_at_range_end(
        &self,
        assumed: &AppliedAssumption,
        sets: &[String],
        baseline: &Baseline<'_>,
    ) -> Option<Model> {
        let sets = [self.sets, sets, &["variants=null".to_owned()]].concat();
        let mut model = self.source.model_variation(self.scenario, &sets).ok()?;
        // Copy the settings in which the original runs may differ from a freshly loaded model. A study may have added
        // objectives, and variants may have changed the default warm-up.
        model.objectives.clone_from(&baseline.model.objectives);
        // A rerun is compared with one original run, so it needs no run splitting. Only an objective on an external
        // client enables that, and the metric is collected without the objective too.
        model.objectives.retain(|objective| !is_external_client_metric(&objective.measure));
        model.warm_up = baseline.model.warm_up;
        model.modes = baseline.model.modes;
        // If the cluster is assumed to have a single NAT gateway, its real zone is unknown. Test the worst case by
        // moving the fault to the gateway's zone.
        let gateways = &model.cluster.network.nat_gateways;
        let has_lost_gateways = assumed.assumption.mechanism == Mechanism::Egress
            && gateways.len() < baseline.model.cluster.network.nat_gateways.len();
        let gateway_zone = gateways.first().filter(|_| has_lost_gateways).map(|gateway| gateway.zone);
        if let Some(zone) = gateway_zone.or(baseline.model.struck_zone()) {
            model.move_faults_to(zone);
        }
        let Some(zone) = gateway_zone else { return Some(model) };
        let moved = model.elsewhere().into_iter().find(|(name, _)| *name == model.cluster.zones[zone.index()].name);
        Some(moved.map_or(model, |(_, moved)| moved))
    }
}

/// Creates the report entry for an assumption before any rerun.
fn new_report_entry(assumed: &AppliedAssumption, is_relevant: bool, verdict: VerdictStatus) -> TestedAssumption {
    let AppliedAssumption { assumption, value, ends, .. } = assumed;
    let mut tested = TestedAssumption::default();
    tested.key = assumption.key.to_owned();
    tested.title = assumption.title.to_owned();
    tested.assumed = assumption.with_unit(value);
    tested.source = assumption.source.to_owned();
    tested.look_up = assumption.look_up.to_owned();
    tested.is_relevant = is_relevant;
    for (end, _) in ends {
        let mut tested_end = TestedEnd::default();
        tested_end.value = assumption.with_unit(end.value);
        tested_end.could_flip = !matches!(
            (verdict, end.direction),
            (VerdictStatus::Met, Direction::Better) | (VerdictStatus::Missed, Direction::Worse)
        );
        tested.ends.push(tested_end);
    }
    tested
}

/// Returns the tests to run, in order of priority. Each sets one assumption to one end of its range.
///
/// Wrongly reporting MET is the most harmful error. So for a MET verdict, all tests that could overturn the verdict run
/// before the others. For other verdicts, the user also wants to know how much each assumption affects the result. A
/// test that cannot overturn such a verdict is therefore moved back by only three places in the ranking of the
/// assumptions.
fn prioritized_range_ends(sensitivity: &Sensitivity) -> Vec<RangeEndTest> {
    let is_met = sensitivity.verdict == VerdictStatus::Met;
    let rank_penalty = if is_met { sensitivity.assumptions.len() } else { 3 };
    let mut ends: Vec<(usize, usize, usize)> = Vec::new();
    for (rank, assumption) in sensitivity.assumptions.iter().enumerate() {
        for (index, end) in assumption.ends.iter().enumerate() {
            if sensitivity.is_full
                || assumption.is_relevant && (rank < SHORT_CHECK_ASSUMPTIONS_MAX || is_met && end.could_flip)
            {
                ends.push((if end.could_flip { rank } else { rank + rank_penalty }, rank, index));
            }
        }
    }
    ends.compact_sort();
    ends.into_iter().map(|(_, assumption, end)| RangeEndTest::new(assumption, end)).collect()
}
