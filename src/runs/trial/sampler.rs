//! Runs replications of a model whose faults target one zone, and decides from those runs whether each objective is
//! met.

use super::{MultipleTestCorrection, ZoneResults};
use crate::runs::run_source::RunSource;
use crate::{RunOptions, StoppingRule};
use reports::diagnosis::verdict::limits::decide;
use sim_eks::ModelRun;
use sim_study::{
    Decision, Findings, InterimAnalysis, Objective, ReplicationRunner, Replications, StudyError, VerdictStatus,
    misses_by_far,
};
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;

/// The highest peak CPU utilization of a node that is considered safe. If no run exceeds it, further runs are assumed
/// not to saturate the CPU either. This value is an assumption for steady traffic.
const SAFE_PEAK_CPU_UTILIZATION: f64 = 0.75;

/// The shared context for executing runs: the number of threads, and the counters for the progress bar.
pub(crate) struct RunContext<'a> {
    options: &'a RunOptions<'a>,
    /// The number of threads to run on, or 0 to use the caller's thread pool.
    threads: usize,
    completed_runs: AtomicU32,
    expected_runs: AtomicU32,
}

impl<'a> RunContext<'a> {
    pub fn new(options: &'a RunOptions<'a>, threads: usize) -> Self {
        RunContext { options, threads, completed_runs: AtomicU32::new(0), expected_runs: AtomicU32::new(0) }
    }

    /// Raises the progress bar's total, if necessary, to the number of completed runs plus `runs`.
    pub fn extend_progress_total(&self, runs: u32) {
        self.expected_runs.fetch_max(self.completed_runs.load(Relaxed).saturating_add(runs), Relaxed);
    }

    fn report_completed_run(&self) {
        (self.options.progress)(self.completed_runs.fetch_add(1, Relaxed) + 1, self.expected_runs.load(Relaxed));
    }
}

/// The runs of a model whose faults target one particular zone, with the verdicts from those runs so far.
#[derive(Clone)]
pub(super) struct ZoneSampler<'a> {
    pub source: &'a RunSource<'a>,
    /// The objectives that are judged for each zone separately.
    objectives: Vec<Objective>,
    runner: ReplicationRunner<'a, ModelRun>,
    pub findings: Findings,
    /// The current decision on each objective. The list is empty until the objectives are first tested.
    pub decisions: Vec<Decision>,
    /// The verdicts that are taken from the runs of another plan.
    pub known_decisions: Vec<Decision>,
    /// The number of completed interim analyses. An interim analysis tests the objectives after a batch of runs.
    pub analyses_done: usize,
}

impl<'a> ZoneSampler<'a> {
    pub fn new(
        source: &'a RunSource<'a>,
        order: &'a [u32],
        objectives: Vec<Objective>,
        keeps_case_details: bool,
    ) -> Self {
        let mut runs = ReplicationRunner::new(&source.model, source.seed)
            .beside(Some(source))
            .in_order(order)
            .with_case_details(keeps_case_details);
        ZoneSampler {
            source,
            objectives,
            findings: runs.findings(),
            runner: runs,
            decisions: Vec::new(),
            known_decisions: Vec::new(),
            analyses_done: 0,
        }
    }

    /// Runs more replications until the total is at least `count`.
    pub fn run_replications_up_to(&mut self, count: u32, context: &RunContext<'_>) -> Result<(), StudyError> {
        Self::run_together([self], count, context)
    }

    /// Runs more replications until each sampler has at least `count`. The samplers' models must differ only in the
    /// zone of their faults, because their runs share the time before the first fault.
    pub fn run_together<'s>(
        samplers: impl IntoIterator<Item = &'s mut Self>,
        count: u32,
        context: &RunContext<'_>,
    ) -> Result<(), StudyError>
    where
        'a: 's,
    {
        let mut behind: Vec<&mut Self> = samplers.into_iter().filter(|it| it.findings.replications < count).collect();
        let Some(first) = behind.first() else { return Ok(()) };
        let shared_start = ModelRun::shared_start_of_zones(&first.source.model);
        context.extend_progress_total(
            behind.iter().map(|it| count - it.findings.replications).fold(0, u32::saturating_add),
        );
        ReplicationRunner::run_together(
            &mut behind.iter_mut().map(|sampler| &mut sampler.runner).collect::<Vec<_>>(),
            Replications { count, threads: context.threads },
            shared_start.as_ref(),
            &|| context.report_completed_run(),
            context.options.stop,
        )?;
        behind.into_iter().for_each(|sampler| sampler.findings = sampler.runner.findings());
        Ok(())
    }

    /// Returns whether the runs so far suggest that an objective will be missed.
    pub fn is_heading_for_a_miss(&self) -> bool {
        let analysis = InterimAnalysis { runs: self.findings.replications, of: 1, is_last: true };
        self.objectives.iter().any(|objective| {
            Decision::at(analysis, objective, &self.findings).value.is_some_and(|value| match objective.share_of_runs {
                Some(required) => value < required,
                None => !objective.keeps(value),
            })
        })
    }

    /// Performs an interim analysis, which tests each objective against the runs so far. If an earlier analysis has
    /// decided an objective, the verdict stays the same and only the metric values are updated.
    pub fn run_interim_analysis(&mut self, analysis: InterimAnalysis, multiplicity: MultipleTestCorrection) {
        let objectives = self.objectives.iter();
        let latest = objectives.map(|objective| {
            let analysis = InterimAnalysis {
                is_last: analysis.is_last
                    || is_far_from_saturation(objective, &self.findings)
                    || is_flawless_beforehand(objective, &self.findings),
                ..analysis
            };
            let latest = decide(
                analysis,
                objective,
                &self.findings,
                multiplicity.met_error_divisor_for(objective),
                multiplicity.missed_error_divisor,
            );
            match self.known_decisions.iter().find(|known| known.objective == *objective) {
                Some(known) if latest.outcome == VerdictStatus::Open => known.clone().then(latest),
                _ => latest,
            }
        });
        // A verdict from another plan never hides a miss in this plan's own runs.
        let update = |(earlier, latest): (Decision, Decision)| {
            let is_adopted = self.known_decisions.contains(&earlier);
            if is_adopted && latest.outcome == VerdictStatus::Missed { latest } else { earlier.then(latest) }
        };
        self.decisions = match std::mem::take(&mut self.decisions) {
            none if none.is_empty() => latest.collect(),
            earlier => earlier.into_iter().zip(latest).map(update).collect(),
        };
        self.analyses_done += 1;
    }

    /// Returns whether no more runs are needed.
    pub fn has_enough_runs(&self, stopping_rule: StoppingRule) -> bool {
        self.decisions.iter().all(|decision| match stopping_rule {
            StoppingRule::UntilPrecise { share, .. } => self.findings.is_precise(&decision.objective.measure, share),
            _ => decision.outcome != VerdictStatus::Open,
        })
    }

    /// Returns the verdict on the objective at index `objective`. The verdict is inconclusive until the objectives are
    /// first tested.
    pub fn verdict_on(&self, objective: usize) -> VerdictStatus {
        self.decisions.get(objective).map_or(VerdictStatus::Open, |decision| decision.outcome)
    }

    pub fn has_missed_objective(&self) -> bool {
        self.decisions.iter().any(|decision| decision.outcome == VerdictStatus::Missed)
    }

    /// Checks whether the first few runs clearly miss any objective, and returns whether they do. If so, marks those
    /// objectives as missed and the others as inconclusive. `error_probability` is the allowed probability of a false MISSED
    /// verdict.
    pub fn mark_clear_misses(&mut self, error_probability: f64) -> bool {
        let objectives = self.objectives.iter();
        let missed: Vec<bool> =
            objectives.map(|objective| misses_by_far(objective, &self.findings, error_probability)).collect();
        if missed.contains(&true) {
            self.mark_inconclusive();
            let rejected = self.decisions.iter_mut().zip(missed).filter(|(_, is_missed)| *is_missed);
            rejected.for_each(|(decision, _)| decision.outcome = VerdictStatus::Missed);
        }
        self.has_missed_objective()
    }

    /// Marks each objective as inconclusive and records the current values of its metric. If a metric has no value, the
    /// verdict on its objective is `Unknown` instead. Callers use this for a zone whose runs stop before the first
    /// interim analysis.
    pub fn mark_inconclusive(&mut self) {
        let analysis = InterimAnalysis { runs: self.findings.replications, of: 1, is_last: false };
        let inconclusive = |objective| match Decision::at(analysis, objective, &self.findings) {
            unknown @ Decision { outcome: VerdictStatus::Unknown, .. } => unknown,
            other => Decision { outcome: VerdictStatus::Open, ..other },
        };
        self.decisions = self.objectives.iter().map(inconclusive).collect();
    }

    pub fn into_results(self) -> ZoneResults {
        let sim_study::ReplicationResults { mut findings, records } = self.runner.finish();
        findings.decisions = self.decisions;
        ZoneResults {
            zone: self.source.fault_zone.clone().unwrap_or_default(),
            model: Arc::clone(&self.source.model),
            findings,
            records,
            diagnoses: self.source.diagnoses(),
        }
    }
}

/// Returns whether `objective` allows some CPU saturation, and no node came close to saturation in any run.
///
/// Normally, a metric that is zero in every run needs more runs, because a rare nonzero value may not have occurred
/// yet. For CPU saturation, a low peak utilization shows that the nodes had ample headroom, so more runs are not
/// needed.
fn is_far_from_saturation(objective: &Objective, findings: &Findings) -> bool {
    let highest = |metric: &str| Some(findings.total.iter().find(|estimate| estimate.name == metric)?.range?[1]);
    matches!(objective.measure.as_str(), "cpu.starved" | "cpu.saturated")
        && objective.threshold > 0.0
        && findings.replications >= StoppingRule::FIRST
        && highest(&objective.measure) == Some(0.0)
        && highest("cpu.node.peak").is_some_and(|peak| peak <= SAFE_PEAK_CPU_UTILIZATION)
}

/// Returns whether no request has failed before the incident. Identical runs usually go on, to find a rare outcome of
/// the incident, which cannot affect that time.
fn is_flawless_beforehand(objective: &Objective, findings: &Findings) -> bool {
    objective.measure.ends_with(".availability.before")
        && findings.total.iter().any(|it| it.name == objective.measure && it.range == Some([1.0; 2]))
}
