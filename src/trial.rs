//! One plan, run as often as its objectives need.

use crate::run_source::RunSource;
use crate::{Runs, Study};
use reports::diagnosis::Diagnosis;
use sim_eks::record::DetailedRecord;
use sim_eks::{Model, ModelRun, Plan};
use sim_study::{Decision, Findings, Judged, Look, Replicated, Replications, StudyError, misses_by_far};
use std::sync::Arc;

/// A plan or one of its variants: its runs, and what they say of each objective.
pub(crate) struct Column<'a> {
    source: &'a RunSource<'a>,
    runs: Replicated<'a, ModelRun>,
    findings: Option<Findings>,
    decisions: Vec<Decision>,
}

/// Among how many plans a verdict is given: each has its part of the error.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Among {
    /// Plans of which one that meets is wanted.
    pub met: u32,
    /// Plans of which none may be called missed wrongly.
    pub missed: u32,
}

impl Among {
    /// A plan that is asked about by itself.
    pub const ALONE: Among = Among { met: 1, missed: 1 };
}

/// What became of one plan.
pub(crate) struct Trial {
    /// For all objectives together; `None` without any.
    pub outcome: Option<Judged>,
    /// What all runs tell, with the decisions.
    pub findings: Findings,
    /// One record for each case.
    pub records: Vec<DetailedRecord>,
    /// The causes of each objective's metric, over all runs.
    pub diagnoses: Vec<Diagnosis>,
}

impl<'a> Column<'a> {
    pub fn new(source: &'a RunSource<'a>) -> Self {
        let runs = Replicated::new(source.model, source.seed).beside(Some(source));
        Column { source, runs, findings: None, decisions: Vec::new() }
    }

    /// Brings it to a number of runs; `progress` hears of all that are done.
    pub fn run_to(
        &mut self,
        runs: u32,
        study: &Study<'_>,
        threads: usize,
        progress: &(dyn Fn(u32, u32) + Sync),
    ) -> Result<(), StudyError> {
        self.runs.run_to(Replications { count: runs, threads }, progress, study.stop)
    }

    /// Judges the objectives of a plan, those that are decided already too: they get the newest figures.
    pub fn judge(&mut self, plan: &Plan, look: Look, among: Among) {
        let findings = self.runs.findings();
        let now = plan
            .objectives
            .iter()
            .map(|objective| Decision::among(look, objective, &findings, among.met, among.missed));
        self.decisions = match std::mem::take(&mut self.decisions) {
            none if none.is_empty() => now.collect(),
            earlier => earlier.into_iter().zip(now).map(|(earlier, now)| earlier.then(now)).collect(),
        };
        self.findings = Some(findings);
    }

    /// Whether no more runs are needed.
    pub fn is_enough(&self, runs: Runs) -> bool {
        match (runs, &self.findings) {
            (Runs::UntilPrecise { share, .. }, Some(findings)) => {
                self.decisions.iter().all(|decision| findings.is_precise(&decision.objective.measure, share))
            }
            _ => self.decisions.iter().all(|decision| decision.outcome != Judged::Open),
        }
    }

    /// What became of all objectives together; `None` without any.
    fn outcome(&self) -> Option<Judged> {
        let ranked = [Judged::Missed, Judged::Unknown, Judged::Open, Judged::Met];
        ranked.into_iter().find(|outcome| self.decisions.iter().any(|decision| decision.outcome == *outcome))
    }

    /// Whether the few runs so far miss an objective by far; the others then stay open.
    fn reject(&mut self, plan: &Plan, error: f64) -> bool {
        let findings = self.runs.findings();
        let look = Look { runs: findings.replications, of: 1, is_last: false };
        let decide = |objective| {
            let outcome = if misses_by_far(objective, &findings, error) { Judged::Missed } else { Judged::Open };
            Decision { outcome, ..Decision::at(look, objective, &findings) }
        };
        self.decisions = plan.objectives.iter().map(decide).collect();
        self.outcome() == Some(Judged::Missed)
    }

    pub fn into_trial(self) -> Trial {
        let outcome = self.outcome();
        let sim_study::Study { mut findings, records } = self.runs.finish();
        findings.decisions = self.decisions;
        Trial { outcome, findings, records, diagnoses: self.source.diagnoses() }
    }
}

impl Trial {
    /// The row of its plan in a study, with further measures.
    pub fn row(&self, plan: &Plan, measures: &[String]) -> reports::Row {
        reports::detailed_row(plan, &self.findings, &self.records, measures)
    }
}

/// Runs a plan until it is known whether it meets its objectives.
pub(crate) fn ask(plan: &Arc<Model>, study: &Study<'_>, among: Among) -> Result<Trial, StudyError> {
    Task { among, ..Task::new(plan, study) }.run(study, study.useful_threads(plan))
}

/// A plan, and how it is run until it is known whether it meets its objectives. One that is missed is enough for a no.
#[derive(Clone, Debug)]
pub(crate) struct Task {
    pub plan: Arc<Model>,
    pub seed: u64,
    pub runs: Runs,
    pub among: Among,
    /// Whether a miss by far ends it before the first look.
    pub is_screened: bool,
}

/// Runs after which a screened plan may be rejected.
const SCREENINGS: [u32; 4] = [2, 4, 6, 10];
/// Screening and the looks each get half of the 2.5 % in which a plan that meets may be called missed.
const SCREENING_ERROR: f64 = 0.0125;

impl Task {
    pub fn new(plan: &Arc<Model>, study: &Study<'_>) -> Task {
        Task { plan: Arc::clone(plan), seed: study.seed, runs: study.runs, among: Among::ALONE, is_screened: false }
    }

    pub fn exactly(self, runs: u32) -> Task {
        Task { runs: Runs::Exactly(runs), ..self }
    }

    /// With its first look only.
    pub fn briefly(self) -> Task {
        Task { runs: Runs::Exactly(self.first_look()), ..self }
    }

    /// Screened, unless the user has asked for a number of runs or a precision.
    pub fn screened(self) -> Task {
        Task { is_screened: matches!(self.runs, Runs::UntilDecided { .. }), ..self }
    }

    pub fn first_look(&self) -> u32 {
        self.runs.looks(&self.plan).iter().next().map_or(0, |look| look.runs)
    }

    pub fn last_look(&self) -> u32 {
        self.runs.looks(&self.plan).iter().last().map_or(0, |look| look.runs)
    }

    /// Runs it on so many threads; 0 for those of the caller's pool.
    pub fn run(&self, study: &Study<'_>, threads: usize) -> Result<Trial, StudyError> {
        let plan = &self.plan;
        let source = RunSource::new(plan, self.seed, study);
        let mut column = Column::new(&source);
        let chances = self.among.missed.saturating_mul(plan.objectives.len().max(1) as u32);
        for runs in SCREENINGS.into_iter().filter(|runs| self.is_screened && *runs < self.first_look()) {
            column.run_to(runs, study, threads, study.progress)?;
            if column.reject(plan, SCREENING_ERROR / f64::from(chances)) {
                return Ok(column.into_trial());
            }
        }
        let among = Among { missed: chances.saturating_mul(1 + u32::from(self.is_screened)), ..self.among };
        for look in self.runs.looks(plan).iter() {
            column.run_to(look.runs, study, threads, study.progress)?;
            column.judge(plan, look, among);
            let is_lost = column.outcome() == Some(Judged::Missed) && matches!(self.runs, Runs::UntilDecided { .. });
            if is_lost || column.is_enough(self.runs) {
                break;
            }
        }
        Ok(column.into_trial())
    }
}
