//! Finds out what more nodes achieve, by running larger sizes of a candidate's family.
//!
//! The largest size shows which outages and missed objectives no size avoids. But a cluster may also fail for being
//! large, because Kubernetes evicts the nodes of a lost zone at a fixed rate. So a candidate with failing runs is
//! compared with the next sizes instead. And if that rate already slows the candidate, the first size that can lose
//! a zone stands in for the largest, unless that size may still lack capacity or the candidate has outages.

use super::capacity_check::CapacityCheck;
use super::failing_runs::FailingRuns;
use super::run_analysis::{self, MissedObjective};
use super::search::SearchState;
use crate::StoppingRule;
use crate::runs::trial::{Task, Trial};
use sim_study::{StudyError, VerdictStatus};

/// If a smaller size has a rare outage, the largest size gets this many times its usual number of runs. The smaller
/// size is rejected only if these runs show that the largest size avoids the outage.
const RARE_OUTAGE_RUNS_FACTOR: u32 = 4;
/// The next sizes are tried one by one until they have had this many batches of runs in all. Then the steps double.
/// The value is an assumption.
const SINGLE_STEP_BATCHES_MAX: u32 = 3;
/// The number of the largest sizes tried that must all often miss a target before its failing runs stop counting.
/// The value is an assumption.
const SIZES_TO_EXEMPT_TARGET: usize = 3;

/// The results that are shared by a family, which is a set of candidates that differ only in size.
#[derive(Default)]
pub(super) struct FamilyResults {
    /// The index in `SearchState::candidate_states` and the simulation results of the family's largest size or its
    /// stand-in, once it has been run.
    pub largest: Option<(usize, Trial)>,
    /// The metrics whose objectives are missed even at the largest size, for causes that do not depend on size. A
    /// candidate is not rejected for missing these objectives.
    pub size_independent_metrics: Vec<String>,
    /// The metrics whose targets the larger sizes miss in more than 1 run of 10 too. Their failing runs do not count,
    /// because chance would decide between the sizes.
    pub often_missed_metrics: Vec<String>,
    /// The results of the sizes above the first that had failing runs. Their runs end once too many have failed, so they
    /// are discarded when a metric stops counting.
    next_sizes: Option<Vec<Trial>>,
}

impl FamilyResults {
    /// Returns the results of the sizes that were run to see what more nodes achieve.
    fn larger_sizes(&self) -> impl Iterator<Item = &Trial> {
        self.evenly_run_largest().into_iter().chain(self.next_sizes.iter().flatten())
    }

    /// Returns the results of the largest size, if they can give a rate.
    fn evenly_run_largest(&self) -> Option<&Trial> {
        self.largest.as_ref().map(|(_, trial)| trial).filter(|trial| run_analysis::has_equal_runs_per_zone(trial))
    }
}

impl SearchState<'_> {
    /// Returns the metrics whose objectives the candidate's family misses at any size.
    pub fn size_independent_metrics(&self, at: usize) -> &[String] {
        self.family_of(at).map_or(&[][..], |family| &family.size_independent_metrics)
    }

    /// Returns the metrics whose failing runs do not count against the candidate.
    pub fn metrics_exempt_from_failures(&self, at: usize) -> Vec<String> {
        let often_missed = self.family_of(at).map_or(&[][..], |family| &family.often_missed_metrics);
        [self.size_independent_metrics(at), often_missed].concat()
    }

    /// Returns the runs in which the candidate misses a target that counts.
    pub fn counted_failures<'t>(&self, at: usize, trial: &'t Trial) -> Option<FailingRuns<'t>> {
        FailingRuns::of(trial, &self.metrics_exempt_from_failures(at))
    }

    /// Returns the candidate's failing runs, unless every larger size that was tried fails as often.
    pub fn avoidable_failures<'t>(&self, at: usize, trial: &'t Trial) -> Option<FailingRuns<'t>> {
        let fraction = |larger: &Trial| self.counted_failures(at, larger).map_or(0.0, |failing| failing.fraction());
        let unavoidable = self.family_of(at)?.larger_sizes().map(fraction).fold(1.0, f64::min);
        let is_largest = self.larger_candidates(at).is_empty();
        self.counted_failures(at, trial).filter(|failing| !is_largest && failing.fraction() > unavoidable)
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
        let has_outages = self.search.judges_outages(self.candidate_states[at].candidate)
            && !run_analysis::avoidable_outages(trial).is_empty();
        if has_outages || !suspects.is_empty() {
            let metrics = Vec::from_iter(suspects.iter().copied().cloned());
            // Only a full batch in every zone shows whether the largest size waits too.
            let has_waits = !run_analysis::objects_waiting_for_node_capacity(trial, &metrics).is_empty();
            if has_outages
                || !self.try_smaller_stand_in_for_largest(at, trial)?
                    && (has_waits || !self.test_largest_for_misses(at, &suspects)?)
            {
                self.run_largest(self.largest_of_family(at), has_outages && run_analysis::are_outages_rare(trial))?;
            }
            self.exempt_if_missed_by_largest(at, &suspects);
        }
        self.try_next_sizes(at, trial)
    }

    /// If more nodes slow the candidate's recovery, runs the first larger size that can lose a zone in place of the
    /// largest. Returns whether that size has enough capacity to stand in for it.
    fn try_smaller_stand_in_for_largest(&mut self, at: usize, trial: &Trial) -> Result<bool, StudyError> {
        let can_lose_a_zone = |index: &usize| {
            let candidate = self.candidate_states[*index].candidate;
            let check = CapacityCheck::of(&candidate.model);
            check.shortage_after_zone_loss(&check.configured_node_counts(&candidate.sized_groups)).is_none()
        };
        let larger = if run_analysis::is_slowed_by_its_size(trial) { self.larger_candidates(at) } else { Vec::new() };
        let Some(size) = larger.into_iter().find(can_lose_a_zone) else { return Ok(false) };
        self.run_largest(size, false)?;
        let result = self.family_of(at).and_then(|family| family.largest.as_ref());
        Ok(result.is_some_and(|(_, trial)| !run_analysis::may_lack_capacity(trial)))
    }

    /// Returns whether the largest size misses all `suspects` in the runs that `ekssim run` would make, for causes that
    /// do not depend on size. If runs are costly, the other zones then need no full batch.
    fn test_largest_for_misses(&mut self, at: usize, suspects: &[&String]) -> Result<bool, StudyError> {
        let (largest, options) = (self.largest_of_family(at), self.runner.options);
        let candidate = self.candidate_states[largest].candidate;
        if !options.runs.ends_at_first_miss(&candidate.model) {
            return Ok(false);
        }
        let stopping_rule = StoppingRule::UntilDecided { limit: Some(self.first_batch_size(largest)) };
        let task = Task { stopping_rule, ..Task::new(&candidate.model, options) }.without_case_details();
        let family = self.families.entry(candidate.family_id).or_default();
        let trial = match family.largest.take_if(|(size, _)| *size == largest) {
            Some((_, known)) => known,
            None => self.runner.run_task(&task)?,
        };
        let misses = || run_analysis::missed_objectives(&trial).filter(MissedObjective::is_size_independent);
        let misses_all = suspects.iter().all(|metric| misses().any(|miss| miss.objective.measure == **metric));
        family.largest = Some((largest, trial));
        Ok(misses_all)
    }

    /// Runs the size `largest`, unless the family's earlier runs are enough. To show that it avoids a rare outage, it
    /// needs more runs than usual.
    fn run_largest(&mut self, largest: usize, is_outage_rare: bool) -> Result<(), StudyError> {
        let candidate = self.candidate_states[largest].candidate;
        let task = self.search.task(candidate, self.runner.options);
        let batches = if is_outage_rare { RARE_OUTAGE_RUNS_FACTOR } else { 1 };
        let runs = task.first_batch_size().saturating_mul(batches).min(task.max_runs());
        let is_known = |(size, known): &(usize, Trial)| {
            let is_complete = run_analysis::results_by_zone(known).all(|(findings, _)| findings.replications >= runs);
            let shows_outages =
                run_analysis::has_equal_runs_per_zone(known) && !run_analysis::avoidable_outages(known).is_empty();
            *size >= largest && (is_complete || shows_outages)
        };
        let family = self.families.entry(candidate.family_id).or_default();
        if !family.largest.as_ref().is_some_and(is_known) {
            let task = Task::new(&candidate.model, self.runner.options).with_verdict_after(runs);
            family.largest = Some((largest, self.runner.run_task(&task.without_case_details())?));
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
                family.next_sizes = None;
            }
        }
    }

    /// Finds out whether larger sizes avoid the failing runs in `trial`, unless that is known.
    pub fn try_next_sizes(&mut self, at: usize, trial: &Trial) -> Result<(), StudyError> {
        while self.counted_failures(at, trial).is_some() {
            let always_works = |largest: &Trial| self.counted_failures(at, largest).is_none();
            let is_known =
                |it: &FamilyResults| it.next_sizes.is_some() || it.evenly_run_largest().is_some_and(always_works);
            if self.family_of(at).is_some_and(is_known) {
                break;
            }
            let trials = self.run_next_sizes(at)?;
            let often_missed = self.metric_that_all_often_miss(at, &trials);
            let family = self.families.entry(self.candidate_states[at].candidate.family_id).or_default();
            family.next_sizes = often_missed.is_none().then_some(trials);
            family.often_missed_metrics.extend(often_missed);
        }
        Ok(())
    }

    /// Returns a metric that still counts, and that the last few of `trials` and all complete ones often miss. A trial
    /// that ended early shows nothing about the targets that it did not miss, so only the most widely missed one is
    /// returned.
    fn metric_that_all_often_miss(&self, at: usize, trials: &[Trial]) -> Option<String> {
        let (batch, exempt) = (self.first_batch_size(at), self.metrics_exempt_from_failures(at));
        let missed: Vec<Vec<String>> = trials.iter().map(FailingRuns::often_missed_metrics).collect();
        let is_avoided = |metric: &String| {
            let mut largest_first = trials.iter().zip(&missed).rev().enumerate();
            largest_first.any(|(rank, (trial, missed))| {
                (rank < SIZES_TO_EXEMPT_TARGET || trial.findings.replications >= batch) && !missed.contains(metric)
            })
        };
        let unavoided = missed.last()?.iter().filter(|metric| !exempt.contains(metric) && !is_avoided(metric));
        unavoided.max_by_key(|metric| missed.iter().filter(|missed| missed.contains(metric)).count()).cloned()
    }

    /// Runs the sizes above the candidate, up to the first that works in every run, or until several fail for being
    /// too large.
    fn run_next_sizes(&self, at: usize) -> Result<Vec<Trial>, StudyError> {
        let (sizes, batch) = (self.larger_candidates(at), self.first_batch_size(at));
        let (mut runs_left, mut trials, mut rarely_failing) = (SINGLE_STEP_BATCHES_MAX * batch, Vec::new(), Vec::new());
        let is_too_large = |trial: &Trial| {
            let failing = self.counted_failures(at, trial).filter(FailingRuns::are_frequent);
            run_analysis::is_slowed_by_its_size(trial)
                && failing.and_then(|failing| failing.main_miss(trial)).is_some_and(|miss| miss.is_size_independent())
        };
        for (step, &size) in (1_usize..).zip(&sizes) {
            if runs_left == 0 && !step.is_power_of_two() && step < sizes.len() {
                continue;
            }
            let larger = self.runner.run_task(&self.task_until_it_fails_often(size, batch).without_case_details())?;
            runs_left = runs_left.saturating_sub(larger.findings.replications);
            let fails_often = self.counted_failures(at, &larger).map(|failing| failing.are_frequent());
            rarely_failing.extend((fails_often == Some(false)).then_some((trials.len(), size)));
            trials.push(larger);
            if fails_often.is_none() {
                return Ok(trials);
            }
            if trials.last_chunk::<SIZES_TO_EXEMPT_TARGET>().is_some_and(|last| last.iter().all(is_too_large)) {
                break;
            }
        }
        // Among many sizes that fail often, one may have been lucky.
        if let [(index, size)] = rarely_failing[..] {
            let task = self.search.task(self.candidate_states[size].candidate, self.runner.options);
            let longer = self.task_until_it_fails_often(size, batch.saturating_mul(2).min(task.max_runs()));
            trials[index] = self.runner.run_task(&longer.without_case_details())?;
        }
        Ok(trials)
    }

    /// Returns whether the next larger size meets every objective, without a failing run.
    pub fn does_next_size_work(&self, at: usize) -> Result<bool, StudyError> {
        let Some(&next) = self.larger_candidates(at).first() else { return Ok(false) };
        let works = |trial: Trial| {
            trial.verdict == Some(VerdictStatus::Met)
                && self.counted_failures(next, &trial).is_none()
                && self.rejection_reason_beyond_objectives(next, &trial).is_none()
        };
        let until_decided = self.search.task(self.candidate_states[next].candidate, self.runner.options);
        let first_batch = self.task_until_it_fails_often(next, until_decided.first_batch_size());
        Ok(works(self.runner.run_task(&first_batch)?) && works(self.runner.run_task(&until_decided)?))
    }

    /// Returns a task that runs a size `runs` times, or less often if more than a tenth of that number fail.
    fn task_until_it_fails_often(&self, at: usize, runs: u32) -> Task {
        let task = Task::new(&self.candidate_states[at].candidate.model, self.runner.options).with_verdict_after(runs);
        FailingRuns::limit(task, &self.metrics_exempt_from_failures(at))
    }

    fn first_batch_size(&self, at: usize) -> u32 {
        self.search.task(self.candidate_states[at].candidate, self.runner.options).first_batch_size()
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
