//! Tests one candidate: decides how many runs it gets, and records its result.

use super::SearchState;
use crate::StoppingRule;
use crate::runs::trial::{Task, Trial, is_external_client_metric};
use crate::studies::shared::experience::Experience;
use crate::studies::size::failing_runs::FailingRuns;
use crate::studies::size::pricing::{run_in_one_zone, run_until_first_fault_or_change};
use crate::studies::size::rejection_reason::RejectionReason;
use crate::studies::size::{output, run_analysis};
use sim_eks::Model;
use sim_study::{StudyError, VerdictStatus};

/// If a size misses a target in a few of its first runs, it gets this many times as many runs to show that it works in
/// 9 runs of 10.
const RARE_FAILURE_RUNS_FACTOR: u32 = 4;

impl SearchState<'_> {
    /// Simulates the candidate at index `at` and records its result. The candidate first gets the minimum number of
    /// runs, which reveals outages and clearly missed objectives. Further runs are added only if the candidate can
    /// still pass and `is_single_batch` is false.
    pub(super) fn evaluate(&mut self, at: usize, is_single_batch: bool) -> Result<Trial, StudyError> {
        let candidate = self.candidate_states[at].candidate;
        let task = self.search.task(candidate, self.runner.options);
        // Without an autoscaler, a short run up to the fault is enough to find unschedulable pods.
        if candidate.model.autoscaler.is_none()
            && let Some(rejection_reason) = self.rejection_reason_for_unschedulable_pods(
                at,
                &run_until_first_fault_or_change(&candidate.model, task.first_batch_size(), self.runner)?,
            )
        {
            let trial = run_in_one_zone(Model::clone(&candidate.model), 1, self.runner)?;
            self.record_result(at, &trial, Some(rejection_reason));
            return Ok(trial);
        }
        let unscreened = Task { checks_for_early_miss: false, ..task.clone().first_batch_only() };
        let has_exemptions = |searcher: &Self| !searcher.size_independent_metrics(at).is_empty();
        let had_exemptions = has_exemptions(self);
        let first_batch = if had_exemptions { unscreened.clone() } else { task.clone().first_batch_only() };
        let (mut trial, rejection_reason) = self.run_first_batch(at, first_batch, task.checks_for_early_miss)?;
        if rejection_reason.is_some() {
            self.record_result(at, &trial, rejection_reason);
            return Ok(trial);
        }
        self.compare_with_larger_sizes(at, &trial)?;
        let may_continue = !is_single_batch
            && task.max_runs() > task.first_batch_size()
            && !run_analysis::are_more_runs_futile(&trial, task.first_batch_size());
        if has_exemptions(self) {
            if !had_exemptions && task.checks_for_early_miss {
                trial = self.run_again(at, trial, &unscreened)?;
            }
            // A larger size misses an objective, so this one is unlikely to pass. It is decided only on request.
            let is_requested = self.runner.options.runs != StoppingRule::default();
            if is_requested && may_continue && trial.verdict == Some(VerdictStatus::Open) {
                trial = self.run_again(at, trial, &task)?;
            }
        } else if may_continue && self.rejection_reason_beyond_objectives(at, &trial).is_none() {
            if self.step_past_if_borderline(at, &trial)? {
                return Ok(trial);
            }
            let known_decisions =
                self.node_independent_decisions.get(&candidate.family_id).cloned().unwrap_or_default();
            trial = self.run_again(at, trial, &Task { known_decisions, ..task.clone() })?;
            let decisions =
                trial.findings.decisions.iter().filter(|it| is_external_client_metric(&it.objective.measure));
            self.node_independent_decisions.insert(candidate.family_id, decisions.cloned().collect());
        }
        let rejection_reason = self
            .rejection_reason_for_missed_objective(at, &trial)
            .or_else(|| self.rejection_reason_beyond_objectives(at, &trial));
        let rejection_reason = match rejection_reason {
            None if may_continue && self.step_past_if_borderline(at, &trial)? => return Ok(trial),
            None if may_continue => self.confirm_failures_are_rare(at, &trial, task)?,
            decided => decided,
        };
        self.record_result(at, &trial, rejection_reason);
        Ok(trial)
    }

    /// Runs the first batch of a candidate. With `may_end_early`, the runs end as soon as they show that the candidate
    /// fails too often and a larger size does not. The second result is then the reason for rejecting it.
    fn run_first_batch(
        &mut self,
        at: usize,
        task: Task,
        may_end_early: bool,
    ) -> Result<(Trial, Option<RejectionReason>), StudyError> {
        if !may_end_early {
            return Ok((self.runner.run_task(&task)?, None));
        }
        let trial = self.runner.run_task(&FailingRuns::limit(task.clone(), &self.metrics_exempt_from_failures(at)))?;
        let is_complete = trial.findings.replications >= task.first_batch_size();
        if is_complete || task.checks_for_early_miss && trial.verdict == Some(VerdictStatus::Missed) {
            return Ok((trial, None));
        }
        let miss = self.counted_failures(at, &trial).and_then(|failing| failing.main_miss(&trial));
        if miss.is_some_and(|miss| !miss.is_size_independent()) {
            self.try_next_sizes(at, &trial)?;
            let failing = self.avoidable_failures(at, &trial);
            if let Some(failing) = failing.filter(|failing| failing.are_frequent_among(task.first_batch_size())) {
                let usual_miss = failing.main_miss(&trial).filter(|_| failing.fraction() > 0.5);
                let rejection_reason = self
                    .rejection_reason_for_missed_objective(at, &trial)
                    .or_else(|| Some(usual_miss?.rejection_reason(self.candidate_states[at].candidate)))
                    .or_else(|| self.rejection_reason_beyond_objectives(at, &trial));
                return Ok((trial, rejection_reason));
            }
        }
        Ok((self.runner.run_task(&task)?, None))
    }

    /// Replaces the results of a candidate with those of a task that has more runs.
    fn run_again(&mut self, at: usize, earlier: Trial, task: &Task) -> Result<Trial, StudyError> {
        drop(earlier); // avoids holding the records in memory twice
        let trial = self.runner.run_task(task)?;
        self.compare_with_larger_sizes(at, &trial)?;
        Ok(trial)
    }

    /// Leaves a candidate inconclusive if it has a few failing runs and the next size has none. Deciding it would take
    /// several times as many runs, and could save only one step. Returns whether it did. A user who sets the number of
    /// runs gets the decision.
    fn step_past_if_borderline(&mut self, at: usize, trial: &Trial) -> Result<bool, StudyError> {
        let is_undecided = trial.verdict != Some(VerdictStatus::Missed);
        let failing = self.avoidable_failures(at, trial).filter(|it| is_undecided && !it.are_shown_to_be_rare());
        let Some(failing) = failing.filter(|_| self.runner.options.runs == StoppingRule::default()) else {
            return Ok(false);
        };
        if !self.does_next_size_work(at)? {
            return Ok(false);
        }
        self.record_result(at, trial, None);
        self.candidate_states[at].is_stepped_past = true;
        self.candidate_states[at].outcome = Some(VerdictStatus::Open);
        if let Some(row) = self.candidate_states[at].row.as_mut().filter(|it| it.outcome != Some(VerdictStatus::Missed))
        {
            (row.outcome, row.why) = (Some(VerdictStatus::Open), Some(failing.describe()));
        }
        Ok(true)
    }

    /// Adds runs if the candidate misses a target in a few runs, and returns a reason to reject the candidate unless
    /// they show that it works in 9 runs of 10.
    fn confirm_failures_are_rare(
        &self,
        at: usize,
        trial: &Trial,
        task: Task,
    ) -> Result<Option<RejectionReason>, StudyError> {
        let is_unproven = |failing: &FailingRuns<'_>| !failing.are_shown_to_be_rare();
        if self.avoidable_failures(at, trial).filter(is_unproven).is_none() {
            return Ok(None);
        }
        let runs = task.first_batch_size().saturating_mul(RARE_FAILURE_RUNS_FACTOR).min(task.max_runs());
        let task =
            Task { checks_for_early_miss: false, ..task.with_verdict_after(runs.max(trial.findings.replications)) };
        let longer = self.runner.run_task(&task)?;
        Ok(self.avoidable_failures(at, &longer).filter(is_unproven).map(|failing| failing.rejection_reason()))
    }

    pub(super) fn record_result(&mut self, at: usize, trial: &Trial, rejection_reason: Option<RejectionReason>) {
        let entry = &mut self.candidate_states[at];
        entry.experience[1] = Some(Experience::during_incident(&trial.findings));
        entry.runs = trial.findings.replications;
        entry.row = Some(output::candidate_row(self.search, entry.candidate, trial, rejection_reason.as_ref()));
        let judged = entry.judged.insert(self.search.judge(&entry.candidate.model, Some(trial)));
        entry.outcome = match judged.evidence().of_runs {
            _ if rejection_reason.is_some() || run_analysis::missed_objectives(trial).next().is_some() => {
                Some(VerdictStatus::Missed)
            }
            Some(VerdictStatus::Met) if judged.evidence().lacks_load() => Some(VerdictStatus::Open),
            of_runs => of_runs,
        };
        entry.rejection_reason = rejection_reason;
    }
}
