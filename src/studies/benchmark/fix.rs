//! Finds the cheapest fix for a scenario whose objective an architecture misses.

use super::{Case, task_in_each_zone};
use crate::runs::Runner;
use crate::runs::trial::Task;
use crate::studies::shared::fixes::TestedFix;
use crate::studies::shared::remedies::Remedy;
use reports::judge_all;
use sim_kernel::CompactSort;
use sim_study::{StudyError, VerdictStatus};
use std::sync::Arc;

/// The number of runs in the first, quick test of a remedy. The remedy is tested further only if it meets every
/// objective in all of these runs.
const SCREENING_RUNS: u32 = 2;
/// The maximum number of remedies that get a full test after passing the quick test. The cheapest are tested first.
const FULLY_TESTED_REMEDIES_MAX: usize = 3;

/// The placements in which a remedy for a zonal fault is tested, in every zone. It gets a whole batch if they disagree.
pub(super) const ZONAL_PLACEMENTS: u32 = 5;

impl Case<'_> {
    /// Tests `remedies`, and returns the name and added cost of the cheapest one that meets all objectives. If none
    /// does, the returned text says so.
    pub(super) fn find_cheapest_fix(
        &self,
        remedies: &[Remedy],
        monthly_cost_usd: f64,
        runner: &Runner<'_>,
    ) -> Result<String, StudyError> {
        let load_remedy = |remedy: Remedy| {
            let changed = self.source.model_variation(self.scenario.name, &remedy.sets).ok()?;
            reports::diagnosis::judge::added_defect(self.model.as_ref().ok()?, &changed)
                .is_none()
                .then(|| (Arc::new(changed), remedy))
        };
        let mut finalists = Vec::new();
        for (plan, remedy) in remedies.iter().cloned().filter_map(load_remedy) {
            let task = task_in_each_zone(&plan, runner.options);
            // The scenario's own zone is enough to reject most remedies.
            let quick = Task::new(&plan, runner.options).with_exact_runs(SCREENING_RUNS.min(task.first_batch_size()));
            let findings = runner.run_task(&quick)?.findings;
            if judge_all(&plan.objectives, &findings).iter().all(|judgement| judgement.missed_runs.0 == 0) {
                finalists.push((reports::month(&findings).unwrap_or(0.0), task, remedy));
            }
        }
        finalists.compact_sort_by(|a, b| a.0.total_cmp(&b.0));
        for (_, task, remedy) in finalists.into_iter().take(FULLY_TESTED_REMEDIES_MAX) {
            let runs =
                task.first_batch_size().min(if task.judges_all_by_placement { ZONAL_PLACEMENTS } else { u32::MAX });
            let task = task.with_early_miss_checks();
            let mut trial = runner.run_task(&task.clone().with_exact_runs(runs))?;
            if trial.verdict == Some(VerdictStatus::Open) && runs < task.first_batch_size() {
                trial = runner.run_task(&task.first_batch_only())?;
            }
            let helps = trial.verdict == Some(VerdictStatus::Met);
            let fix = TestedFix { model: &trial.model, is_missed_without: true, verdict: trial.verdict, helps };
            if fix.accept().is_some_and(|accepted| accepted.verdict == Some(VerdictStatus::Met)) {
                let added_usd = reports::month(&trial.findings).unwrap_or(0.0) - monthly_cost_usd;
                return Ok(format!("{} ({} a month)", remedy.name, reports::Difference::usd(added_usd).text));
            }
        }
        Ok("none of the tested changes is shown to be enough on its own".to_owned())
    }
}
