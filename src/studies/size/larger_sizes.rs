//! Finds out what more nodes achieve, by running larger sizes of a candidate's family.
//!
//! The largest size shows which outages and missed objectives no size avoids. It cannot show the same for failing
//! runs, because a cluster may fail for being large: Kubernetes evicts the nodes of a lost zone at a fixed rate. So a
//! candidate with failing runs is compared with the next sizes instead.

use super::failing_runs::FailingRuns;
use super::run_analysis::{self, MissedObjective};
use super::search::SearchState;
use crate::trial::{Task, Trial};
use sim_study::{StudyError, VerdictStatus};

/// If a smaller size has a rare outage, the largest size gets this many times its usual number of runs. The smaller
/// size is rejected only if these runs show that the largest size avoids the outage.
const RARE_OUTAGE_RUNS_FACTOR: u32 = 4;
/// The next sizes are tried one by one until they have had this many batches of runs in all. Then the steps double.
const SINGLE_STEP_BATCHES_MAX: u32 = 3;

/// The results that are shared by a family, which is a set of candidates that differ only in size.
#[derive(Default)]
pub(super) struct FamilyResults {
    /// The index in `SearchState::candidate_states` and the simulation results of the family's largest size, once it
    /// has been run.
    pub largest: Option<(usize, Trial)>,
    /// The metrics whose objectives are missed even at the largest size, for causes that do not depend on size. A
    /// candidate is not rejected for missing these objectives.
    pub size_independent_metrics: Vec<String>,
    /// The results of the sizes above the first that had failing runs.
    next_sizes: Option<Vec<Trial>>,
}

impl FamilyResults {
    /// Returns the results of the sizes that were run to see what more nodes achieve.
    fn larger_sizes(&self) -> impl Iterator<Item = &Trial> {
        self.largest.iter().map(|(_, trial)| trial).chain(self.next_sizes.iter().flatten())
    }

    /// Returns the metrics whose targets all of those sizes miss in more than 1 run of 10.
    pub fn often_missed_metrics(&self) -> Vec<String> {
        let by_size = self.larger_sizes().map(FailingRuns::often_missed_metrics);
        let common = by_size.reduce(|all, missed| all.into_iter().filter(|it| missed.contains(it)).collect());
        common.into_iter().flatten().filter(|metric| !self.size_independent_metrics.contains(metric)).collect()
    }
}

impl SearchState<'_> {
    /// Returns the metrics whose objectives the candidate's family misses at any size.
    pub fn size_independent_metrics(&self, at: usize) -> &[String] {
        self.family_of(at).map_or(&[][..], |family| &family.size_independent_metrics)
    }

    /// Returns the metrics whose failing runs do not count against the candidate. A target that all larger sizes often
    /// miss is among them, because chance would otherwise decide between the sizes.
    pub fn metrics_exempt_from_failures(&self, at: usize) -> Vec<String> {
        let often_missed = self.family_of(at).map(FamilyResults::often_missed_metrics).unwrap_or_default();
        [self.size_independent_metrics(at), &often_missed].concat()
    }

    /// Returns the runs in which the candidate misses a target. Objectives that no size meets are left out.
    pub fn failing_runs<'t>(&self, at: usize, trial: &'t Trial) -> Option<FailingRuns<'t>> {
        FailingRuns::of(trial, self.size_independent_metrics(at))
    }

    /// Returns the candidate's failing runs, unless every larger size that was tried fails as often.
    pub fn avoidable_failures<'t>(&self, at: usize, trial: &'t Trial) -> Option<FailingRuns<'t>> {
        let exempt = self.metrics_exempt_from_failures(at);
        let fraction = |larger: &Trial| FailingRuns::of(larger, &exempt).map_or(0.0, |failing| failing.fraction());
        let unavoidable = self.family_of(at)?.larger_sizes().map(fraction).fold(1.0, f64::min);
        let is_largest = self.larger_candidates(at).is_empty();
        FailingRuns::of(trial, &exempt).filter(|failing| !is_largest && failing.fraction() > unavoidable)
    }

    /// Checks whether more nodes would fix the missed objectives, outages or failing runs in `trial`.
    pub fn compare_with_larger_sizes(&mut self, at: usize, trial: &Trial) -> Result<(), StudyError> {
        let suspects = run_analysis::missed_objectives(trial).filter(MissedObjective::is_size_independent);
        let suspects: Vec<&String> = suspects.map(|miss| &miss.objective.measure).collect();
        // If the candidate will be rejected anyway, it need not be compared.
        if suspects.is_empty()
            && (run_analysis::missed_objectives(trial).next().is_some()
                || self.rejection_reason_for_unschedulable_pods(at, trial).is_some())
        {
            return Ok(());
        }
        let has_outages = self.search.rejects_avoidable_outages && !run_analysis::services_down(trial, true).is_empty();
        if has_outages || !suspects.is_empty() {
            self.run_largest(at, has_outages && run_analysis::are_outages_rare(trial))?;
            self.exempt_if_missed_by_largest(at, &suspects);
        }
        match self.failing_runs(at, trial) {
            Some(_) => self.try_next_sizes(at),
            None => Ok(()),
        }
    }

    /// Runs the largest size of the candidate's family, unless its earlier runs are enough. To show that it avoids a
    /// rare outage, it needs more runs than usual.
    fn run_largest(&mut self, at: usize, is_outage_rare: bool) -> Result<(), StudyError> {
        let largest = self.largest_of_family(at);
        let candidate = self.candidate_states[largest].candidate;
        let task = self.search.task(candidate, self.runner.options);
        let batches = if is_outage_rare { RARE_OUTAGE_RUNS_FACTOR } else { 1 };
        let runs = task.first_batch_size().saturating_mul(batches).min(task.max_runs());
        let is_known = |(_, known): &(usize, Trial)| {
            known.findings.replications >= runs || !run_analysis::services_down(known, true).is_empty()
        };
        let family = self.families.entry(candidate.family_id).or_default();
        if !family.largest.as_ref().is_some_and(is_known) {
            let task = Task::new(&candidate.model, self.runner.options).with_exact_runs(runs);
            family.largest = Some((largest, self.runner.run_task(&task)?));
        }
        Ok(())
    }

    /// Exempts each of the `suspects` whose objective the largest size misses for a cause that does not depend on size.
    fn exempt_if_missed_by_largest(&mut self, at: usize, suspects: &[&String]) {
        let family = self.families.entry(self.candidate_states[at].candidate.family_id).or_default();
        let misses = family.largest.iter().flat_map(|(_, trial)| run_analysis::missed_objectives(trial));
        for miss in misses.filter(MissedObjective::is_size_independent) {
            let metric = &miss.objective.measure;
            if suspects.contains(&metric) && !family.size_independent_metrics.contains(metric) {
                family.size_independent_metrics.push(metric.clone());
                // Their runs may have been ended for failures that no longer count.
                family.next_sizes = None;
            }
        }
    }

    /// Runs the sizes above the candidate, up to the first that works in every run. This happens once for each family,
    /// and not at all if the largest size is known to work in every run.
    pub fn try_next_sizes(&mut self, at: usize) -> Result<(), StudyError> {
        let is_flawless = |(_, largest): &(usize, Trial)| self.failing_runs(at, largest).is_none();
        if self.family_of(at).is_some_and(|it| it.next_sizes.is_some() || it.largest.as_ref().is_some_and(is_flawless))
        {
            return Ok(());
        }
        let (sizes, mut trials) = (self.larger_candidates(at), Vec::new());
        let candidate = self.candidate_states[at].candidate;
        let mut runs_left =
            SINGLE_STEP_BATCHES_MAX * self.search.task(candidate, self.runner.options).first_batch_size();
        for (step, size) in (1_usize..).zip(&sizes) {
            if runs_left == 0 && !step.is_power_of_two() && step < sizes.len() {
                continue;
            }
            let mut larger = self.run_until_it_fails_often(*size)?;
            larger.records.clear(); // only the metrics are compared
            runs_left = runs_left.saturating_sub(larger.findings.replications);
            let is_flawless = self.failing_runs(at, &larger).is_none();
            trials.push(larger);
            if is_flawless {
                break;
            }
        }
        self.families.entry(candidate.family_id).or_default().next_sizes = Some(trials);
        Ok(())
    }

    /// Returns whether the next larger size meets every objective in every run of its first batch.
    pub fn does_next_size_work(&self, at: usize) -> Result<bool, StudyError> {
        let Some(&next) = self.larger_candidates(at).first() else { return Ok(false) };
        let trial = self.run_until_it_fails_often(next)?;
        Ok(trial.verdict == Some(VerdictStatus::Met)
            && self.failing_runs(next, &trial).is_none()
            && self.rejection_reason_beyond_objectives(next, &trial).is_none())
    }

    /// Runs the first batch of a size, or fewer runs if more than a tenth of the batch fails.
    fn run_until_it_fails_often(&self, at: usize) -> Result<Trial, StudyError> {
        let candidate = self.candidate_states[at].candidate;
        let runs = self.search.task(candidate, self.runner.options).first_batch_size();
        let task = Task::new(&candidate.model, self.runner.options).with_exact_runs(runs);
        self.runner.run_task(&FailingRuns::limit(task, self.size_independent_metrics(at)))
    }

    /// Returns the indices of the more expensive candidates of the same family that are not rejected.
    fn larger_candidates(&self, at: usize) -> Vec<usize> {
        let family = self.candidate_states[at].candidate.family_id;
        let is_possible = |index: &usize| {
            let state = &self.candidate_states[*index];
            state.candidate.family_id == family && state.rejection_reason.is_none()
        };
        (at + 1..self.candidate_states.len()).filter(is_possible).collect()
    }

    pub fn family_of(&self, at: usize) -> Option<&FamilyResults> {
        self.families.get(&self.candidate_states[at].candidate.family_id)
    }
}
