//! The runs of one model in one zone, and what they say of each objective.

use super::{Among, ZoneTrial};
use crate::run_source::RunSource;
use crate::{Runs, Study};
use sim_eks::ModelRun;
use sim_study::{Decision, Findings, Judged, Look, Objective, Replicated, Replications, StudyError, misses_by_far};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

/// A peak CPU utilization that is taken to rule out a rare saturation, as it is for steady traffic. Assumed.
const FAR_FROM_SATURATION: f64 = 0.75;

/// Where runs are carried out, and who hears of them.
pub(crate) struct Executor<'a> {
    study: &'a Study<'a>,
    /// 0 for those of the caller's pool.
    threads: usize,
    done: AtomicU32,
    expected: AtomicU32,
}

impl<'a> Executor<'a> {
    pub fn new(study: &'a Study<'a>, threads: usize) -> Self {
        Executor { study, threads, done: AtomicU32::new(0), expected: AtomicU32::new(0) }
    }

    /// Announces at least so many more runs.
    pub fn expect(&self, runs: u32) {
        self.expected.fetch_max(self.done.load(Relaxed).saturating_add(runs), Relaxed);
    }

    fn count_run(&self) {
        (self.study.progress)(self.done.fetch_add(1, Relaxed) + 1, self.expected.load(Relaxed));
    }
}

pub(super) struct Column<'a> {
    pub source: &'a RunSource<'a>,
    runs: Replicated<'a, ModelRun>,
    pub findings: Findings,
    /// One for each objective; empty before the first look.
    pub decisions: Vec<Decision>,
    /// The number of looks that it has had.
    pub looks: usize,
}

impl<'a> Column<'a> {
    pub fn new(source: &'a RunSource<'a>) -> Self {
        let mut runs = Replicated::new(&source.model, source.seed).beside(Some(source));
        Column { source, findings: runs.findings(), runs, decisions: Vec::new(), looks: 0 }
    }

    /// Brings it to at least a number of runs.
    pub fn run_to(&mut self, count: u32, executor: &Executor<'_>) -> Result<(), StudyError> {
        if count > self.findings.replications {
            executor.expect(count - self.findings.replications);
            let replications = Replications { count, threads: executor.threads };
            self.runs.run_to(replications, &|_, _| executor.count_run(), executor.study.stop)?;
            self.findings = self.runs.findings();
        }
        Ok(())
    }

    /// Judges the objectives, those that are decided already too: they get the newest figures.
    pub fn judge(&mut self, look: Look, among: Among) {
        let objectives = self.source.model.objectives.iter();
        let now = objectives.map(|objective| {
            let look = Look { is_last: look.is_last || is_far_from_saturation(objective, &self.findings), ..look };
            Decision::among(look, objective, &self.findings, among.met_for(objective), among.missed)
        });
        self.decisions = match std::mem::take(&mut self.decisions) {
            none if none.is_empty() => now.collect(),
            earlier => earlier.into_iter().zip(now).map(|(earlier, now)| earlier.then(now)).collect(),
        };
        self.looks += 1;
    }

    /// Whether no more runs are needed.
    pub fn is_enough(&self, runs: Runs) -> bool {
        self.decisions.iter().all(|decision| match runs {
            Runs::UntilPrecise { share, .. } => self.findings.is_precise(&decision.objective.measure, share),
            _ => decision.outcome != Judged::Open,
        })
    }

    /// The verdict on one objective, by its index. It is open before the first look.
    pub fn outcome_of(&self, objective: usize) -> Judged {
        self.decisions.get(objective).map_or(Judged::Open, |decision| decision.outcome)
    }

    pub fn is_missed(&self) -> bool {
        self.decisions.iter().any(|decision| decision.outcome == Judged::Missed)
    }

    /// Whether the few runs so far miss an objective by far; the others then stay open.
    pub fn reject(&mut self, error: f64) -> bool {
        let objectives = self.source.model.objectives.iter();
        let missed: Vec<bool> = objectives.map(|objective| misses_by_far(objective, &self.findings, error)).collect();
        if missed.contains(&true) {
            self.leave_open();
            let rejected = self.decisions.iter_mut().zip(missed).filter(|(_, is_missed)| *is_missed);
            rejected.for_each(|(decision, _)| decision.outcome = Judged::Missed);
        }
        self.is_missed()
    }

    /// Gives the figures of runs that have had no look.
    pub fn leave_open(&mut self) {
        let look = Look { runs: self.findings.replications, of: 1, is_last: false };
        let open = |objective| match Decision::at(look, objective, &self.findings) {
            unknown @ Decision { outcome: Judged::Unknown, .. } => unknown,
            other => Decision { outcome: Judged::Open, ..other },
        };
        self.decisions = self.source.model.objectives.iter().map(open).collect();
    }

    pub fn finish(self) -> ZoneTrial {
        let sim_study::Study { mut findings, records } = self.runs.finish();
        findings.decisions = self.decisions;
        ZoneTrial {
            zone: self.source.zone.clone().unwrap_or_default(),
            model: Arc::clone(&self.source.model),
            findings,
            records,
            diagnoses: self.source.diagnoses(),
        }
    }
}

/// Whether an objective allows some saturation of nodes, and no node came close to it in any run.
///
/// Runs that all give zero do not show how rare an exception is, so they are usually continued. Here the peak utilization
/// shows it.
fn is_far_from_saturation(objective: &Objective, findings: &Findings) -> bool {
    let highest = |metric: &str| Some(findings.total.iter().find(|estimate| estimate.name == metric)?.range?[1]);
    matches!(objective.measure.as_str(), "cpu.starved" | "cpu.saturated")
        && objective.threshold > 0.0
        && findings.replications >= Runs::FIRST
        && highest(&objective.measure) == Some(0.0)
        && highest("cpu.node.peak").is_some_and(|peak| peak <= FAR_FROM_SATURATION)
}

/// What became of all objectives together; `None` without any.
pub(super) fn outcome(decisions: &[Decision]) -> Option<Judged> {
    let ranked = [Judged::Missed, Judged::Unknown, Judged::Open, Judged::Met];
    ranked.into_iter().find(|outcome| decisions.iter().any(|decision| decision.outcome == *outcome))
}
