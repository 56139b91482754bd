//! Judges an incident in the quiet hour too, where an HPA can leave few pods. The worse result decides.

use super::{Task, Trial};
use crate::RunOptions;
use sim_study::{Findings, StudyError, VerdictStatus, worst_verdict};
use std::sync::Arc;

impl Task {
    /// Returns the results of the quiet hour if their verdict is worse than that of `at_peak`.
    pub fn worse_quiet_hour(
        &self,
        at_peak: &Trial,
        options: &RunOptions<'_>,
        threads: usize,
    ) -> Result<Option<Trial>, StudyError> {
        let Some(verdict) = at_peak.verdict.filter(|it| *it != VerdictStatus::Missed) else { return Ok(None) };
        let Some(quiet) = scenarios::quiet_hour::in_quiet_hour(&self.plan) else { return Ok(None) };
        let mut trial = Task { plan: Arc::new(quiet), ..self.clone() }.run_at_own_load(options, threads)?;
        keep_monthly_cost(&mut trial.findings, &at_peak.findings);
        Ok((worst_verdict(trial.verdict.into_iter().chain([verdict])) != Some(verdict)).then_some(trial))
    }
}

/// Gives the results of the quiet hour the monthly cost of the cluster, which its few pods do not show.
pub(crate) fn keep_monthly_cost(quiet: &mut Findings, at_peak: &Findings) {
    for estimate in quiet.total.iter_mut().filter(|it| it.name.starts_with("cost.month.")) {
        if let Some(usual) = at_peak.total.iter().find(|it| it.name == estimate.name) {
            estimate.clone_from(usual);
        }
    }
}
