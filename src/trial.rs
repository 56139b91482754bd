//! One plan, run as often as its objectives need.

use crate::store::OfPlan;
use crate::{Runs, Study};
use sim_eks::{Plan, Record, Run};
use sim_study::{Decision, Findings, Finished, Judged, Look, Replicated, Replications, StudyError};
use std::sync::Arc;

/// A plan or one of its variants: its runs, and what they say of each objective.
pub(crate) struct Column<'a> {
    runs: Replicated<'a, Run>,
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
    pub records: Vec<Record>,
}

impl<'a> Column<'a> {
    pub fn new(plan: &'a Arc<Plan>, seed: u64, finished: Option<&'a OfPlan<'a>>) -> Self {
        let runs = Replicated::new(plan, seed).beside(finished.map(|finished| finished as &dyn Finished<Record>));
        Column { runs, findings: None, decisions: Vec::new() }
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

    pub fn finish(self) -> sim_study::Study<Record> {
        let mut study = self.runs.finish();
        study.findings.decisions = self.decisions;
        study
    }
}

/// Runs a plan until it is known whether it meets its objectives: one that is missed is enough for a no.
pub(crate) fn ask(plan: &Arc<Plan>, study: &Study<'_>, among: Among) -> Result<Trial, StudyError> {
    let finished = study.finished.map(|store| store.of(plan, study.seed));
    let mut column = Column::new(plan, study.seed, finished.as_ref());
    let missed = among.missed.saturating_mul(plan.objectives.len().max(1) as u32);
    for look in study.runs.looks(plan).iter() {
        column.run_to(look.runs, study, study.threads_for(plan), study.progress)?;
        column.judge(plan, look, Among { missed, ..among });
        if column.is_enough(study.runs) || column.outcome() == Some(Judged::Missed) {
            break;
        }
    }
    let outcome = column.outcome();
    let sim_study::Study { findings, records } = column.finish();
    Ok(Trial { outcome, findings, records })
}
