//! The rule that a size must work in 9 runs of 10.
//!
//! Most objectives apply to the mean over all runs. A real cluster has only one outage, so a size that meets a target
//! on average and misses it in every fourth run is not good enough.

use super::rejection_reason::{Rejection, RejectionReason};
use super::run_analysis::{MissedObjective, results_by_zone};
use crate::runs::trial::{FailureLimit, Task, Trial, is_external_client_metric, replications_that_miss};
use reports::Column;
use reports::diagnosis::Diagnosis;
use sim_eks::Model;
use sim_kernel::SortedSet;
use sim_study::{FAILING_FRACTION_MAX, Objective, is_frequent, share};

/// The runs in which a size misses a target. A run fails if it misses a target with the fault in any zone.
pub(super) struct FailingRuns<'t> {
    failing: u32,
    runs: u32,
    /// The objective whose target the most runs miss.
    objective: &'t Objective,
}

impl<'t> FailingRuns<'t> {
    /// Counts the failing runs, or returns `None` if there are none.
    pub fn of(trial: &'t Trial, exempt_metrics: &[String]) -> Option<FailingRuns<'t>> {
        let objectives = counted_objectives(&trial.model, exempt_metrics);
        let by_objective: Vec<(&Objective, SortedSet<u32>)> = objectives
            .map(|objective| {
                let zones = results_by_zone(trial);
                (objective, zones.flat_map(|(findings, _)| replications_that_miss(objective, findings)).collect())
            })
            .collect();
        let failing: SortedSet<u32> = by_objective.iter().flat_map(|(_, runs)| runs.iter().copied()).collect();
        let (objective, _) = by_objective.iter().rev().max_by_key(|(_, runs)| runs.len())?;
        let runs = results_by_zone(trial).map(|(findings, _)| findings.replications).max()?;
        (!failing.is_empty()).then(|| FailingRuns { failing: failing.len() as u32, runs, objective })
    }

    /// Makes a task end early once more than a tenth of its first batch has failed.
    pub fn limit(task: Task, exempt_metrics: &[String]) -> Task {
        let objectives = counted_objectives(&task.plan, exempt_metrics).cloned().collect();
        let failing_runs_max = (FAILING_FRACTION_MAX * f64::from(task.first_batch_size())) as usize;
        Task { failure_limit: Some(FailureLimit { objectives, failing_runs_max }), ..task }
    }

    /// Returns the objective whose target the most runs miss, with the results of the zone in which they do.
    pub fn main_miss(&self, trial: &'t Trial) -> Option<MissedObjective<'t>> {
        let objective = self.objective;
        let by_zone = results_by_zone(trial).map(|zone| (replications_that_miss(objective, zone.0).len(), zone));
        let (_, (findings, diagnoses)) = by_zone.reduce(|worst, zone| if zone.0 > worst.0 { zone } else { worst })?;
        let diagnosis = Diagnosis::find(diagnoses, &objective.measure);
        Some(MissedObjective { objective, findings, diagnosis, model: &trial.model, outcomes: &trial.outcomes })
    }

    /// Returns the metrics whose targets are each missed in more than 1 run of 10.
    pub fn often_missed_metrics(trial: &Trial) -> Vec<String> {
        let metrics = || trial.model.objectives.iter().map(|objective| objective.measure.clone());
        let is_often_missed = |metric: &String| {
            let others: Vec<String> = metrics().filter(|other| other != metric).collect();
            FailingRuns::of(trial, &others).is_some_and(|failing| failing.are_frequent())
        };
        metrics().filter(is_often_missed).collect()
    }

    /// Returns the metric whose target the most runs miss.
    pub fn metric(&self) -> &str {
        &self.objective.measure
    }

    pub fn fraction(&self) -> f64 {
        f64::from(self.failing) / f64::from(self.runs)
    }

    /// Returns whether more than 1 run in 10 fails.
    pub fn are_frequent(&self) -> bool {
        self.are_frequent_among(self.runs)
    }

    /// Returns whether more than 1 in 10 of `runs` runs would fail, even if all that remain pass.
    pub fn are_frequent_among(&self, runs: u32) -> bool {
        is_frequent(f64::from(self.failing) / f64::from(runs))
    }

    /// Returns whether the 95 % confidence interval shows that at most 1 run in 10 fails.
    pub fn are_shown_to_be_rare(&self) -> bool {
        let [_, upper_bound] = share(self.failing, self.runs);
        upper_bound <= FAILING_FRACTION_MAX
    }

    /// Returns a clause such as `the recovery time misses its target (<= 10m) in 4 of 18 runs`.
    pub fn describe(&self) -> String {
        let heading = Column::of_measure(&self.objective.measure).heading;
        format!("the {heading} misses its target ({}) in {} of {} runs", self.objective.text, self.failing, self.runs)
    }

    pub fn rejection_reason(&self) -> RejectionReason {
        let rule = match self.are_frequent() {
            true => "and a size must work in 9 runs of 10",
            false => "which is too close to 1 in 10",
        };
        RejectionReason::new(Rejection::FailingRuns, format!("{}, {rule}", self.describe()))
    }
}

/// Returns the objectives whose targets count. Three kinds are left out: those that set their own fraction of runs,
/// those on API clients outside the cluster, which nodes do not affect, and those on `exempt_metrics`.
fn counted_objectives<'m>(model: &'m Model, exempt_metrics: &[String]) -> impl Iterator<Item = &'m Objective> {
    model.objectives.iter().filter(|objective| {
        objective.share_of_runs.is_none()
            && !is_external_client_metric(&objective.measure)
            && !exempt_metrics.contains(&objective.measure)
    })
}
