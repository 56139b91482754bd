//! Repeats the original replications with changed assumptions, until the budget of simulated events and requests is
//! spent. The reruns happen in parallel rounds. Each round is planned only from completed rounds, so the result does
//! not depend on thread scheduling.

use super::{Baseline, SHORT_CHECK_ASSUMPTIONS_MAX};
use crate::RunOptions;
use crate::runs::Runner;
use crate::runs::run_source::with_metric_collection;
use reports::VerdictStatus;
use reports::diagnosis::sensitivity::{Conclusion, Pair, Reading, Reference, Sensitivity};
use reports::diagnosis::verdict::limits::judged_metric;
use sim_eks::record::DetailedRecord;
use sim_eks::{Collection, Model, ModelRun};
use sim_kernel::CompactSort;
use sim_study::{Findings, RunCache, StudyError, recorded};
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;

/// The minimum number of reruns that is needed to overturn a verdict. When a value is first tested, the budget for this
/// many reruns is reserved.
const MIN_RERUNS_TO_OVERTURN_VERDICT: usize = 3;
/// The maximum number of reruns for a tested value whose effect on the verdict stays inconclusive.
const INCONCLUSIVE_RERUNS_MAX: usize = 6;
/// The maximum number of reruns for a tested value that seems to change the verdict, as long as that change is
/// unconfirmed.
const BORDERLINE_RERUNS_MAX: usize = 18;
/// The maximum number of values that the short check tests in one round. With small rounds, a value that may change the
/// verdict gets its additional reruns before less relevant values use up the budget.
const TESTS_PER_ROUND_MAX: usize = 4;
/// The number of reruns per tested value in the full check. There is one rerun for each way of placing the control
/// plane's instances in the zones.
const FULL_CHECK_RERUNS: usize = 18;
/// The cost of loading a model, as an equivalent number of simulated events: `[fixed, per workload, per node]`. The
/// values were measured on the built-in scenarios and on imported clusters of up to 116 workloads.
const MODEL_LOADING_COST_IN_EVENTS: [u64; 3] = [5_000, 1_500, 200];

/// One value to test, which is the low or the high end of an assumption's range, together with the results of its
/// reruns so far.
pub(super) struct RangeEndTest {
    /// The index of the assumption in `Sensitivity::assumptions`.
    pub assumption_index: usize,
    /// The index of the tested value in that assumption's `ends`.
    pub range_end_index: usize,
    model: Option<Arc<Model>>,
    is_invalid: bool,
    /// The original and the new value of each objective's metric, indexed by rerun and then by objective.
    paired_values: Vec<Vec<Pair>>,
    /// The work of the most expensive rerun, in simulated events and requests.
    max_rerun_work: u64,
}

impl RangeEndTest {
    pub fn new(assumption: usize, end: usize) -> RangeEndTest {
        RangeEndTest {
            assumption_index: assumption,
            range_end_index: end,
            model: None,
            is_invalid: false,
            paired_values: Vec::new(),
            max_rerun_work: 0,
        }
    }
}

/// The state of one sensitivity check: its remaining budget, and the report that it fills in.
pub(super) struct RerunScheduler<'a> {
    baseline: &'a Baseline<'a>,
    sensitivity: &'a mut Sensitivity,
    /// The original runs, as indices into `Findings::runs`, in the order in which they are rerun.
    rerun_order: Vec<usize>,
    remaining_budget: u64,
}

impl<'a> RerunScheduler<'a> {
    pub fn new(baseline: &'a Baseline<'a>, sensitivity: &'a mut Sensitivity, budget: u64) -> Self {
        RerunScheduler {
            baseline,
            rerun_order: rerun_order(baseline.findings, sensitivity),
            sensitivity,
            remaining_budget: budget,
        }
    }

    /// Reruns the candidates in order of priority, and writes their results into the `Sensitivity` report.
    pub fn run(
        mut self,
        mut candidates: Vec<RangeEndTest>,
        load_model: &(dyn Fn(&RangeEndTest) -> Option<Model> + Sync),
        study: &RunOptions<'_>,
    ) -> Result<(), StudyError> {
        let (runner, done) = (Runner::new(study)?, AtomicU32::new(0));
        let metrics = self.sensitivity.objectives.iter().map(|reference| reference.objective.measure.as_str());
        let collection = Collection::for_only(metrics);
        loop {
            let mut round = self.plan_round(&candidates, Self::desired_runs);
            if round.is_empty() {
                round = self.plan_round(&candidates, Self::desired_runs_with_spare_budget);
            }
            if round.is_empty() {
                return Ok(());
            }
            let new: Vec<usize> =
                round.iter().map(|(index, _)| *index).filter(|it| candidates[*it].model.is_none()).collect();
            let models = runner.parallel_map(&new, |index| Ok(load_model(&candidates[*index])))?;
            for (index, model) in new.into_iter().zip(models) {
                self.remaining_budget = self.remaining_budget.saturating_sub(self.model_loading_cost_in_events());
                candidates[index].is_invalid = model.is_none();
                candidates[index].model = model.map(|model| with_metric_collection(Arc::new(model), collection));
            }
            let mut jobs = Vec::new();
            for (index, runs) in round {
                let RangeEndTest { model: Some(model), paired_values: pairs, .. } = &candidates[index] else {
                    continue;
                };
                jobs.extend(
                    self.rerun_order[pairs.len()..runs].iter().map(|run_index| (index, Arc::clone(model), *run_index)),
                );
            }
            let planned = done.load(Relaxed) + jobs.len() as u32;
            let results = runner.parallel_map(&jobs, |(_, model, run_index)| {
                let result = self.rerun(model, *run_index, study);
                (study.progress)(done.fetch_add(1, Relaxed) + 1, planned);
                result
            })?;
            for ((index, _, _), (pairs, work)) in jobs.into_iter().zip(results) {
                self.remaining_budget = self.remaining_budget.saturating_sub(work);
                candidates[index].max_rerun_work = candidates[index].max_rerun_work.max(work);
                candidates[index].paired_values.push(pairs);
                self.record_effects(&candidates[index]);
            }
        }
    }

    /// Plans the next round of reruns within the remaining budget. Returns the index of each selected candidate, and
    /// the total number of reruns that it will have after the round.
    fn plan_round(
        &self,
        candidates: &[RangeEndTest],
        desired: fn(&Self, &RangeEndTest) -> usize,
    ) -> Vec<(usize, usize)> {
        let (mut left, mut round) = (self.remaining_budget, Vec::new());
        for (index, candidate) in candidates.iter().enumerate().filter(|(_, candidate)| !candidate.is_invalid) {
            let (done, desired) = (candidate.paired_values.len(), desired(self, candidate).min(self.rerun_order.len()));
            let (loading_work, per_run) = match done {
                0 => (self.model_loading_cost_in_events(), self.baseline.mean_events_and_requests_per_run()),
                _ => (0, candidate.max_rerun_work.max(1)),
            };
            let affordable = usize::try_from(left.saturating_sub(loading_work) / per_run).unwrap_or(usize::MAX);
            let runs = desired.min(done.saturating_add(affordable));
            // Skip a candidate that needs no more reruns. Also skip an untested candidate if the budget does not cover
            // all of its initial reruns, because fewer reruns would be inconclusive.
            if runs <= done || done == 0 && runs < desired {
                continue;
            }
            let reserved = (runs.max(MIN_RERUNS_TO_OVERTURN_VERDICT) - done) as u64;
            left = left.saturating_sub(loading_work + reserved * per_run);
            round.push((index, runs));
            if round.len() == TESTS_PER_ROUND_MAX && !self.sensitivity.is_full {
                break;
            }
        }
        round
    }

    /// Returns the total number of reruns that a candidate should have, given its results so far.
    fn desired_runs(&self, candidate: &RangeEndTest) -> usize {
        let (done, assumption) =
            (candidate.paired_values.len(), &self.sensitivity.assumptions[candidate.assumption_index]);
        if self.sensitivity.is_full {
            let has_effect = candidate.paired_values.iter().flatten().any(|[original, rerun]| original != rerun);
            return if assumption.is_relevant || has_effect {
                FULL_CHECK_RERUNS
            } else {
                MIN_RERUNS_TO_OVERTURN_VERDICT
            };
        }
        let one_run_can_confirm = |reference: &Reference| {
            reference.result.outcome == VerdictStatus::Missed && reference.allows_no_exception()
        };
        let end = &assumption.ends[candidate.range_end_index];
        match self.sensitivity.conclusion_at(end) {
            Conclusion::NotTested if self.sensitivity.objectives.iter().any(one_run_can_confirm) => 1,
            Conclusion::NotTested => 2,
            Conclusion::Holds if self.sensitivity.verdict == VerdictStatus::Open => MIN_RERUNS_TO_OVERTURN_VERDICT,
            Conclusion::Decides | Conclusion::Holds => done,
            _ if done < MIN_RERUNS_TO_OVERTURN_VERDICT => MIN_RERUNS_TO_OVERTURN_VERDICT,
            Conclusion::MayDecide => (done + MIN_RERUNS_TO_OVERTURN_VERDICT).min(BORDERLINE_RERUNS_MAX),
            _ if end.could_flip => INCONCLUSIVE_RERUNS_MAX,
            _ => done,
        }
    }

    /// Returns the total number of reruns that a candidate should have if budget is left over.
    ///
    /// The spare budget is used only if the verdict is MET and an objective allows no failure at all. A run without
    /// failures does not show how close it came to failing, so such a verdict may be fragile. The values that could
    /// overturn it therefore get more reruns.
    fn desired_runs_with_spare_budget(&self, candidate: &RangeEndTest) -> usize {
        let sensitivity = &self.sensitivity;
        let end = &sensitivity.assumptions[candidate.assumption_index].ends[candidate.range_end_index];
        let has_no_margin = sensitivity.verdict == VerdictStatus::Met
            && sensitivity.objectives.iter().any(Reference::allows_no_exception);
        let is_doubtful = has_no_margin && end.could_flip && sensitivity.conclusion_at(end) == Conclusion::Holds;
        if is_doubtful && candidate.assumption_index < SHORT_CHECK_ASSUMPTIONS_MAX {
            INCONCLUSIVE_RERUNS_MAX
        } else {
            0
        }
    }

    fn model_loading_cost_in_events(&self) -> u64 {
        let ([fixed, per_workload, per_node], model) = (MODEL_LOADING_COST_IN_EVENTS, self.baseline.model);
        fixed + per_workload * model.workload_count() as u64 + per_node * u64::from(model.cluster.nodes())
    }

    /// Reruns the original run with index `run_index` on `model`. Returns the original and the new value of each objective's
    /// metric, and the work that the rerun took.
    fn rerun(
        &self,
        model: &Arc<Model>,
        run_index: usize,
        study: &RunOptions<'_>,
    ) -> Result<(Vec<Pair>, u64), StudyError> {
        let findings = self.baseline.findings;
        // Store the runs only for the full check, which takes long enough to be worth resuming after an interruption.
        let stored = study.finished.filter(|_| self.sensitivity.is_full).map(|store| store.runs_of(model, study.seed));
        let finished = stored.as_ref().map(|stored| stored as &dyn RunCache<DetailedRecord>);
        let record =
            recorded::<ModelRun>((model, study.seed), findings.runs[run_index].replication, finished, study.stop)?;
        let metrics = self.sensitivity.objectives.iter().map(|it| judged_metric(&it.objective.measure, findings));
        let pairs = metrics.map(|metric| {
            [metric_value_in_original_run(findings, run_index, metric), metric_value_in_rerun(&record, metric)]
        });
        Ok((pairs.collect(), record.details.work))
    }

    fn record_effects(&mut self, candidate: &RangeEndTest) {
        let of_objective = |index: usize| candidate.paired_values.iter().map(|run| run[index]).collect::<Vec<Pair>>();
        let objectives = self.sensitivity.objectives.iter().enumerate();
        let effects = objectives.map(|(index, reference)| reference.effect(&of_objective(index))).collect();
        let end = &mut self.sensitivity.assumptions[candidate.assumption_index].ends[candidate.range_end_index];
        (end.runs, end.effects) = (candidate.paired_values.len() as u32, effects);
    }
}

fn metric_value_in_rerun(record: &DetailedRecord, metric: &str) -> Option<Reading> {
    let value = record.measures.iter().find(|measure| measure.name == metric)?.value?;
    Some(Reading::new(value, record.unfinished.iter().any(|name| name == metric)))
}

fn metric_value_in_original_run(findings: &Findings, run_index: usize, metric: &str) -> Option<Reading> {
    let column = findings.total.iter().position(|estimate| estimate.name == metric)?;
    let run = &findings.runs[run_index];
    Some(Reading::new((*run.values.get(column)?)?, run.unfinished.contains(&(column as u32))))
}

/// Returns the indices of the original runs, in the order in which to rerun them. The worst run for each of the first
/// two deciding objectives comes first. Next are the best and the median run for the first of those objectives. The
/// other runs follow.
///
/// With this order, a rare failure is retested immediately. Two or three reruns also cover the whole range of results,
/// so they are unlikely to agree by chance.
fn rerun_order(findings: &Findings, sensitivity: &Sensitivity) -> Vec<usize> {
    let best_first = |reference: &Reference| {
        let sign = if reference.objective.is_upper() { 1.0 } else { -1.0 };
        let with_value = |run_index| {
            Some((
                run_index,
                sign * metric_value_in_original_run(
                    findings,
                    run_index,
                    judged_metric(&reference.objective.measure, findings),
                )?
                .value,
            ))
        };
        let mut rows: Vec<(usize, f64)> = (0..findings.runs.len()).filter_map(with_value).collect();
        rows.compact_sort_by(|(_, one), (_, other)| one.total_cmp(other));
        let varies = rows.first().map(|(_, value)| value) != rows.last().map(|(_, value)| value);
        varies.then(|| rows.into_iter().map(|(run_index, _)| run_index).collect::<Vec<usize>>())
    };
    let is_missed = sensitivity.verdict == VerdictStatus::Missed;
    let deciding = sensitivity.objectives.iter().filter(|it| !is_missed || it.result.outcome == VerdictStatus::Missed);
    let sorted: Vec<Vec<usize>> = deciding.filter_map(best_first).take(2).collect();
    let worst = sorted.iter().filter_map(|rows| rows.last().copied());
    let best_and_median = sorted.first().into_iter().flat_map(|rows| [rows[0], rows[rows.len() / 2]]);
    let mut order = Vec::new();
    for run_index in worst.chain(best_and_median).chain(0..findings.runs.len().min(FULL_CHECK_RERUNS)) {
        if !order.contains(&run_index) {
            order.push(run_index);
        }
    }
    order
}
