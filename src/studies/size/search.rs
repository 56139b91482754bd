//! The search for the cheapest cluster size that meets the objectives.
//!
//! Candidates whose nodes cannot hold the pods are rejected without a run. The others are simulated in order of cost,
//! and the first that meets the objectives is chosen. This works even if more nodes make results worse.
//!
//! Two statistical errors are possible. The search may accept a failing candidate, or it may reject the cheapest
//! sufficient one. Each error has a probability of at most 2.5 % for the whole search.
//!
//! A *family* is a set of candidates that differ only in size. If a candidate misses an objective for a cause that
//! seems unrelated to size, the search runs the largest size of the same family. If the largest size also misses the
//! objective for such a cause, more nodes cannot help, and the objective is *exempt* from the requirements. The result
//! for that family is the smallest size that misses only exempt objectives.

use super::capacity_check::CapacityCheck;
use super::config_edits::{ConfigEdits, NodeGroupDefinitions, ResizePlan};
use super::failing_runs::FailingRuns;
use super::fargate_result::FargateResult;
use super::missing_requests::MissingRequests;
use super::output;
use super::pricing::{self, monthly_cost, run_in_one_zone, run_to_measure_cost, run_until_first_fault_or_change};
use super::rejection_reason::RejectionReason;
use super::request_range::SizeRange;
use super::run_analysis::{self, MissedObjective};
use super::running_nodes::RunningNodes;
use super::size_sequence::has_zone_failure;
use crate::stopping_rule::is_expensive_to_simulate;
use crate::studies::Runner;
use crate::trial::{MultipleTestCorrection, Task, Trial};
use crate::{PlannedRuns, RunOptions, StoppingRule};
use reports::{Row, RunWarning, StudyResult};
use sim_eks::Model;
use sim_eks::record::UnschedulablePods;
use sim_kernel::internal::{CompactSort, SortedMap, SortedSet};
use sim_study::{StudyError, VerdictStatus};
use std::sync::Arc;

/// The default maximum number of runs for an inconclusive candidate.
const DEFAULT_RUNS_PER_CANDIDATE_MAX: u32 = 16 * StoppingRule::FIRST;
/// After this many inconclusive candidates, the search assumes that more runs would not settle the objective at any
/// size. The remaining candidates then get only the minimum number of runs.
const MAX_INCONCLUSIVE_CANDIDATES: usize = 4;
/// The maximum number of alternatives that are shown next to the chosen size. An alternative is the cheapest size with
/// another instance type or other settings.
const MAX_ALTERNATIVES: usize = 6;
/// If a smaller size has a rare outage, the largest size gets this many times its usual number of runs. The smaller
/// size is rejected only if these runs show that the largest size avoids the outage.
const RARE_OUTAGE_RUNS_FACTOR: u32 = 4;
/// If a size misses a target in a few of its first runs, it gets this many times as many runs to show that it works in
/// 9 runs of 10.
const RARE_FAILURE_RUNS_FACTOR: u32 = 4;
/// If the cluster has more pods than this, the objectives are tested on Fargate only if Fargate is cheaper than the
/// chosen size. Fargate runs one node for each pod, which is slow to simulate.
const FARGATE_FULL_TEST_PODS_MAX: u64 = 200;

/// A candidate size with its model.
pub(super) struct SizeCandidate {
    pub name: String,
    /// The settings as paths and values, for the result table.
    pub settings: Vec<(String, String)>,
    /// The initial number of nodes in the node groups that are being sized.
    pub nodes: u32,
    pub instance_type: String,
    pub changes: ConfigEdits,
    /// The new node group sizes from which `changes` was derived. Empty if the caller of `Size` supplied the candidate.
    pub resize: ResizePlan,
    pub model: Arc<Model>,
    /// An ID that is shared by all candidates that differ only in size. Such a set of candidates is called a family.
    pub family_id: usize,
    /// The indices of the node groups that are being sized. Their initial nodes must hold their pods, even if an
    /// autoscaler could add more.
    pub sized_groups: Vec<usize>,
}

/// The alternative of replacing all nodes with Fargate.
pub(super) enum FargateOption {
    Candidate(Box<SizeCandidate>),
    /// Fargate cannot run the workloads. The text gives the reason, and can follow "because".
    Impossible(String),
}

/// The input of the search: the candidate cluster sizes, and the requirements that they must meet.
pub(super) struct SizeSearch {
    pub title: String,
    pub candidates: Vec<SizeCandidate>,
    pub notes: Vec<String>,
    /// The workloads whose growth is capped by their HorizontalPodAutoscaler's maximum.
    pub hpa_capped_workloads: Vec<String>,
    /// Whether a size is rejected if replicated services go down more often than at the largest size.
    pub rejects_avoidable_outages: bool,
    pub fargate: Option<FargateOption>,
    pub missing_requests: Option<MissingRequests>,
    /// The searches with each of [`super::request_range::ASSUMED_REQUESTS`], if too many pods lack requests.
    pub request_range: Option<Box<[SizeSearch; 2]>>,
    /// The applications whose manifests have no replica count, and that no autoscaler in the input scales.
    pub assumed_replicas: Vec<String>,
    /// Whether there are candidates with less capacity than the current cluster.
    pub has_smaller_candidates: bool,
    /// Whether the user specified the node counts to test, with `--nodes`.
    pub has_explicit_node_counts: bool,
    /// The model of the current cluster, which is run only to report its cost.
    pub current_model: Option<Arc<Model>>,
    /// The node groups as the user's files define them. `None` if the caller of `Size` supplied the candidates.
    pub node_group_definitions: Option<NodeGroupDefinitions>,
}

/// A candidate and its results so far.
pub(super) struct CandidateState<'s> {
    pub candidate: &'s SizeCandidate,
    /// The monthly cost in US dollars; `None` if the candidate was rejected without a run, because its nodes cannot
    /// hold the pods.
    pub monthly_cost_usd: Option<f64>,
    /// The table row, once the candidate has been judged.
    pub row: Option<Row>,
    /// The reason why the candidate is rejected, if it is.
    pub rejection_reason: Option<RejectionReason>,
    pub runs: u32,
    /// The pods that were unschedulable before the fault, in the short run that determined the cost.
    unschedulable_pods: Vec<UnschedulablePods>,
}

/// The results that are shared by a family, which is a set of candidates that differ only in size.
#[derive(Default)]
pub(super) struct FamilyResults {
    /// The index in `SearchState::candidate_states` and the simulation results of the family's largest size, once it
    /// has been run.
    pub largest: Option<(usize, Trial)>,
    /// The metrics whose objectives are missed even at the largest size, for causes that do not depend on size. A
    /// candidate is not rejected for missing these objectives.
    pub size_independent_metrics: Vec<String>,
    /// The results of some sizes below the largest, if the largest size often misses a target.
    intermediate_sizes: Option<Vec<Trial>>,
}

impl FamilyResults {
    /// Returns the results of the sizes that were run to see what more nodes achieve.
    fn larger_sizes(&self) -> impl Iterator<Item = &Trial> {
        self.largest.iter().map(|(_, trial)| trial).chain(self.intermediate_sizes.iter().flatten())
    }

    /// Returns the metrics whose targets all of those sizes miss in more than 1 run of 10.
    pub fn often_missed_metrics(&self) -> Vec<String> {
        let by_size = self.larger_sizes().map(FailingRuns::often_missed_metrics);
        let common = by_size.reduce(|all, missed| all.into_iter().filter(|it| missed.contains(it)).collect());
        common.into_iter().flatten().filter(|metric| !self.size_independent_metrics.contains(metric)).collect()
    }
}

/// The state and result of a search.
pub(super) struct SearchState<'s> {
    pub search: &'s SizeSearch,
    runner: &'s Runner<'s>,
    /// The candidates that were rejected without a run, followed by the others in order of cost.
    pub candidate_states: Vec<CandidateState<'s>>,
    pub families: SortedMap<usize, FamilyResults>,
    /// The index in `entries` and the results of the cheapest candidate that meets every objective. If there is none,
    /// this is the cheapest candidate that misses only objectives that more nodes would not fix.
    pub chosen: Option<(usize, Trial)>,
}

/// The results that are shown for comparison with the chosen size.
pub(super) struct ComparisonResults<'s> {
    pub current_cluster: Option<Trial>,
    pub fargate: Option<FargateResult<'s>>,
    pub request_range: Option<SizeRange>,
    /// The results of the chosen size, with one table row for each zone in which the fault was placed.
    pub rows_by_zone: Vec<Row>,
}

/// The result of a search.
pub(super) struct SearchResult<'s> {
    pub study_result: StudyResult,
    /// The candidate that the result describes: the chosen one, or else the most expensive.
    pub candidate: Option<&'s SizeCandidate>,
    /// The simulation results of `choice`, if it meets every objective.
    pub passing_trial: Option<Trial>,
}

impl SizeSearch {
    pub fn planned_runs(&self, study: &RunOptions<'_>) -> PlannedRuns {
        let possible = self
            .candidates
            .iter()
            .zip(self.check_capacity())
            .filter(|(_, rejection_reason)| rejection_reason.is_none());
        PlannedRuns::of_independent_tasks(possible.map(|(candidate, _)| self.task(candidate, study)).collect())
    }

    pub fn run(&self, study: &RunOptions<'_>) -> Result<SearchResult<'_>, StudyError> {
        let runner = Runner::new(study)?;
        let mut searcher = self.search(&runner)?;
        searcher.evaluate_alternatives()?;
        let comparisons = searcher.run_comparisons()?;
        let empty = StudyResult { title: self.title.clone(), ..study.empty_result("size") };
        let trials = searcher.chosen.iter().map(|(_, trial)| trial);
        let warnings: Vec<_> = trials.flat_map(|it| RunWarning::of(&it.model, &it.findings, &it.records)).collect();
        let study_result = output::build_result(&searcher, &comparisons, empty).with_run_warnings(&warnings);
        let entry = searcher
            .chosen
            .as_ref()
            .map(|(at, _)| &searcher.candidate_states[*at])
            .or(searcher.candidate_states.last());
        let candidate =
            entry.and_then(|entry| self.candidates.iter().find(|candidate| std::ptr::eq(*candidate, entry.candidate)));
        let is_met = searcher.are_objectives_met();
        Ok(SearchResult {
            study_result,
            candidate,
            passing_trial: searcher.chosen.filter(|_| is_met).map(|(_, trial)| trial),
        })
    }

    /// Tests the candidates in order of cost until one is sufficient.
    fn search<'s>(&'s self, runner: &'s Runner<'s>) -> Result<SearchState<'s>, StudyError> {
        let candidate_states = self.price_and_sort_candidates(runner)?;
        let mut searcher =
            SearchState { search: self, runner, candidate_states, families: SortedMap::new(), chosen: None };
        searcher.find_cheapest()?;
        Ok(searcher)
    }

    fn task(&self, candidate: &SizeCandidate, study: &RunOptions<'_>) -> Task {
        let runs = if is_expensive_to_simulate(&candidate.model) {
            study.runs
        } else {
            study.runs.with_default_limit(DEFAULT_RUNS_PER_CANDIDATE_MAX)
        };
        let families: SortedSet<usize> = self.candidates.iter().map(|candidate| candidate.family_id).collect();
        let multiplicity = MultipleTestCorrection {
            met_error_divisor: self.candidates.len() as u32,
            missed_error_divisor: 1,
            node_independent_plan_count: families.len() as u32,
        };
        Task { stopping_rule: runs, correction: multiplicity, ..Task::new(&candidate.model, study) }
            .with_early_miss_checks()
    }

    /// Checks without a simulation whether each candidate's nodes can hold the pods. Returns a rejection reason for
    /// each candidate that fails, and `None` for each that passes.
    fn check_capacity(&self) -> Vec<Option<RejectionReason>> {
        let checks: Vec<CapacityCheck<'_>> =
            self.candidates.iter().map(|candidate| CapacityCheck::of(&candidate.model)).collect();
        // Ignore a workload whose pods fit on the nodes of no candidate, because it would cause every candidate to be
        // rejected. The input warnings and the simulation still report that workload.
        let never_fitting = checks
            .iter()
            .map(CapacityCheck::workloads_that_fit_no_node)
            .reduce(|all, unfittable| &all & &unfittable)
            .unwrap_or_default();
        let rejection_reason = |(candidate, check): (&SizeCandidate, &CapacityCheck<'_>)| {
            let node_counts = check.configured_node_counts(&candidate.sized_groups);
            let unfit = check
                .workloads_that_fit_no_node()
                .difference(&never_fitting)
                .next()
                .map(|unfit| check.rejection_reason_for_oversized_pod(*unfit));
            let is_in_one_zone = self.rejects_avoidable_outages
                && has_zone_failure(&candidate.model)
                && check.zones_with_nodes(&node_counts).len() < 2
                && check.can_any_pod_use_several_zones();
            let one_zone = || {
                RejectionReason::new(
                    "zones",
                    "all its nodes are in one zone, so an outage of that zone takes every service down",
                )
            };
            unfit.or_else(|| check.find_shortage(&node_counts)).or_else(|| is_in_one_zone.then(one_zone))
        };
        self.candidates.iter().zip(&checks).map(rejection_reason).collect()
    }

    /// Runs each candidate briefly to find its cost, and returns the candidates cheapest first. Those that are rejected
    /// without a run come before all others.
    fn price_and_sort_candidates(&self, runner: &Runner<'_>) -> Result<Vec<CandidateState<'_>>, StudyError> {
        let (mut rejected, mut possible) = (Vec::new(), Vec::new());
        for (candidate, rejection_reason) in self.candidates.iter().zip(self.check_capacity()) {
            let row = rejection_reason
                .as_ref()
                .map(|rejection_reason| output::row_for_failed_capacity_check(self, candidate, rejection_reason));
            let entries = if rejection_reason.is_some() { &mut rejected } else { &mut possible };
            entries.push(CandidateState {
                candidate,
                monthly_cost_usd: None,
                row,
                rejection_reason,
                runs: 0,
                unschedulable_pods: Vec::new(),
            });
        }
        let candidates: Vec<&SizeCandidate> = possible.iter().map(|entry| entry.candidate).collect();
        possible = runner.parallel_map(&candidates, |&candidate| {
            let trial = run_to_measure_cost(&candidate.model, runner)?;
            let rejection_reason = run_analysis::rejection_reason_for_early_scale_up(candidate, &trial)
                .or_else(|| RunningNodes::of(&trial)?.rejection_reason_for_peak_usage());
            let whole = rejection_reason
                .as_ref()
                .map(|_| run_in_one_zone(Model::clone(&candidate.model), 1, runner))
                .transpose()?;
            let row = whole.map(|whole| output::candidate_row(self, candidate, &whole, rejection_reason.as_ref()));
            let (monthly_cost_usd, unschedulable) =
                (monthly_cost(&trial.findings).or(Some(0.0)), pricing::unschedulable_pods(&trial));
            Ok(CandidateState {
                candidate,
                monthly_cost_usd,
                runs: u32::from(row.is_some()),
                row,
                rejection_reason,
                unschedulable_pods: unschedulable,
            })
        })?;
        // Round to whole cents, so that floating-point noise does not reorder candidates of equal cost. For example, a
        // candidate with a raised NodePool limit must stay after the same candidate with the original limit.
        possible.compact_sort_by_key(|entry| (entry.monthly_cost_usd.unwrap_or(0.0) * 100.0).round() as u64);
        rejected.append(&mut possible);
        Ok(rejected)
    }
}

impl CandidateState<'_> {
    pub fn outcome(&self) -> Option<VerdictStatus> {
        self.row.as_ref()?.outcome
    }
}

impl<'s> SearchState<'s> {
    /// Returns whether the chosen size meets every objective.
    pub fn are_objectives_met(&self) -> bool {
        self.chosen.as_ref().is_some_and(|(at, _)| self.candidate_states[*at].outcome() == Some(VerdictStatus::Met))
    }

    fn find_cheapest(&mut self) -> Result<(), StudyError> {
        let (mut inconclusive, mut settled) = (0, SortedSet::new());
        for at in 0..self.candidate_states.len() {
            let family = self.candidate_states[at].candidate.family_id;
            if self.candidate_states[at].rejection_reason.is_some() || settled.contains(&family) {
                continue;
            }
            let is_single_batch =
                inconclusive >= MAX_INCONCLUSIVE_CANDIDATES && self.runner.options.runs == StoppingRule::default();
            let trial = self.evaluate(at, is_single_batch)?;
            match self.candidate_states[at].outcome() {
                _ if self.candidate_states[at].rejection_reason.is_some() => {}
                Some(VerdictStatus::Met) => {
                    self.chosen = Some((at, trial));
                    break;
                }
                // This candidate misses only objectives that more nodes would not fix. Keep it as a fallback and
                // continue, because another instance type or other settings may meet those objectives.
                Some(VerdictStatus::Missed) => {
                    settled.insert(family);
                    self.chosen.get_or_insert((at, trial));
                }
                _ => inconclusive += 1,
            }
        }
        Ok(())
    }

    /// Simulates the candidate at index `at` and records its result. The candidate first gets the minimum number of
    /// runs, which reveals outages and clearly missed objectives. Further runs are added only if the candidate can
    /// still pass and `is_single_batch` is false.
    fn evaluate(&mut self, at: usize, is_single_batch: bool) -> Result<Trial, StudyError> {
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
        let mut trial =
            self.runner.run_task(&if had_exemptions { unscreened.clone() } else { task.clone().first_batch_only() })?;
        self.compare_with_largest(at, &trial)?;
        let may_continue = !is_single_batch
            && task.max_runs() > task.first_batch_size()
            && !run_analysis::are_more_runs_futile(&trial, task.first_batch_size());
        let next = if has_exemptions(self) {
            (!had_exemptions && task.checks_for_early_miss).then_some(unscreened)
        } else {
            (may_continue && self.rejection_reason_beyond_objectives(at, &trial).is_none()).then(|| task.clone())
        };
        if let Some(next) = next {
            drop(trial); // avoids holding the records in memory twice
            trial = self.runner.run_task(&next)?;
            self.compare_with_largest(at, &trial)?;
        }
        let rejection_reason = self
            .rejection_reason_for_missed_objective(at, &trial)
            .or_else(|| self.rejection_reason_beyond_objectives(at, &trial));
        let rejection_reason = match rejection_reason {
            None if may_continue => self.confirm_failures_are_rare(at, &trial, task)?,
            decided => decided,
        };
        self.record_result(at, &trial, rejection_reason);
        Ok(trial)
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
        let task = Task { checks_for_early_miss: false, ..task.with_exact_runs(runs.max(trial.findings.replications)) };
        let longer = self.runner.run_task(&task)?;
        Ok(self.avoidable_failures(at, &longer).filter(is_unproven).map(|failing| failing.rejection_reason()))
    }

    /// Returns the runs in which the candidate misses a target. Objectives that no size meets are left out.
    pub fn failing_runs<'t>(&self, at: usize, trial: &'t Trial) -> Option<FailingRuns<'t>> {
        FailingRuns::of(trial, self.size_independent_metrics(at))
    }

    /// Returns the candidate's failing runs, unless every larger size that was tried fails as often. A target that all of
    /// them often miss is left out, because chance would then decide between the sizes.
    fn avoidable_failures<'t>(&self, at: usize, trial: &'t Trial) -> Option<FailingRuns<'t>> {
        let family = self.families.get(&self.candidate_states[at].candidate.family_id)?;
        let (largest, _) = family.largest.as_ref()?;
        let exempt = [self.size_independent_metrics(at), &family.often_missed_metrics()[..]].concat();
        let fraction = |larger: &Trial| FailingRuns::of(larger, &exempt).map_or(0.0, |failing| failing.fraction());
        let unavoidable = family.larger_sizes().map(fraction).fold(1.0, f64::min);
        FailingRuns::of(trial, &exempt).filter(|failing| *largest != at && failing.fraction() > unavoidable)
    }

    /// Runs sizes between the candidate and the largest size, if both have failing runs. The largest size may fail
    /// because it is large: for example, Kubernetes evicts the nodes of a lost zone at a fixed rate. The steps double,
    /// and stop at the first size that works in every run.
    fn try_intermediate_sizes(&mut self, at: usize, trial: &Trial) -> Result<(), StudyError> {
        let candidate = self.candidate_states[at].candidate;
        let Some(family) = self.families.get(&candidate.family_id) else { return Ok(()) };
        let Some((largest, largest_trial)) = &family.largest else { return Ok(()) };
        let fails = |trial: &Trial| self.failing_runs(at, trial).is_some();
        if family.intermediate_sizes.is_some() || !fails(trial) || !fails(largest_trial) {
            return Ok(());
        }
        let between = self.candidate_states.iter().take(*largest).skip(at + 1);
        let sizes = between.filter(|it| it.candidate.family_id == candidate.family_id && it.rejection_reason.is_none());
        let mut trials = Vec::new();
        for (_, size) in (1_u32..).zip(sizes).filter(|(step, _)| step.is_power_of_two()) {
            let runs = self.search.task(size.candidate, self.runner.options).first_batch_size();
            let task = Task::new(&size.candidate.model, self.runner.options).with_exact_runs(runs);
            let mut larger = self.runner.run_task(&task)?;
            larger.records.clear(); // only the metrics are compared
            trials.push(larger);
            if !trials.last().is_some_and(fails) {
                break;
            }
        }
        self.families.entry(candidate.family_id).or_default().intermediate_sizes = Some(trials);
        Ok(())
    }

    /// Returns the metrics whose objectives the candidate's family misses at any size.
    fn size_independent_metrics(&self, at: usize) -> &[String] {
        let family = self.families.get(&self.candidate_states[at].candidate.family_id);
        family.map_or(&[][..], |family| &family.size_independent_metrics)
    }

    fn record_result(&mut self, at: usize, trial: &Trial, rejection_reason: Option<RejectionReason>) {
        let entry = &mut self.candidate_states[at];
        entry.monthly_cost_usd = monthly_cost(&trial.findings).or(entry.monthly_cost_usd);
        entry.runs = trial.findings.replications;
        entry.row = Some(output::candidate_row(self.search, entry.candidate, trial, rejection_reason.as_ref()));
        entry.rejection_reason = rejection_reason;
    }

    /// Checks whether more nodes would fix the missed targets or outages in `trial`, by running the largest
    /// candidate with the same instance type and settings. If both sizes miss an objective for a cause that does not
    /// depend on size, its metric is added to `Family::size_independent_metrics`.
    fn compare_with_largest(&mut self, at: usize, trial: &Trial) -> Result<(), StudyError> {
        let family_id = self.candidate_states[at].candidate.family_id;
        let size_independent: Vec<MissedObjective<'_>> =
            run_analysis::missed_objectives(trial).filter(MissedObjective::is_size_independent).collect();
        // If the candidate will be rejected anyway, its outages need not be compared with those of the largest size.
        if size_independent.is_empty()
            && (run_analysis::missed_objectives(trial).next().is_some()
                || self.rejection_reason_for_unschedulable_pods(at, trial).is_some())
        {
            return Ok(());
        }
        let has_outages = self.search.rejects_avoidable_outages && !run_analysis::services_down(trial, true).is_empty();
        if size_independent.is_empty() && !has_outages && self.failing_runs(at, trial).is_none() {
            return Ok(());
        }
        let largest = self.largest_of_family(at);
        let task = self.search.task(self.candidate_states[largest].candidate, self.runner.options);
        let family = self.families.entry(family_id).or_default();
        // If the outage is rare, the largest size needs more runs to show whether it has the outage too. Those runs are
        // skipped if the largest size has already had an outage.
        let is_rare = has_outages && run_analysis::are_outages_rare(trial);
        let runs = task
            .first_batch_size()
            .saturating_mul(if is_rare { RARE_OUTAGE_RUNS_FACTOR } else { 1 })
            .min(task.max_runs());
        let is_known = |(_, known): &(usize, Trial)| {
            known.findings.replications >= runs || !run_analysis::services_down(known, true).is_empty()
        };
        if !family.largest.as_ref().is_some_and(is_known) {
            let task =
                Task::new(&self.candidate_states[largest].candidate.model, self.runner.options).with_exact_runs(runs);
            family.largest = Some((largest, self.runner.run_task(&task)?));
        }
        for miss in family
            .largest
            .iter()
            .flat_map(|(_, trial)| run_analysis::missed_objectives(trial))
            .filter(MissedObjective::is_size_independent)
        {
            let metric = &miss.objective.measure;
            if !family.size_independent_metrics.contains(metric)
                && size_independent.iter().any(|suspect| suspect.objective.measure == *metric)
            {
                family.size_independent_metrics.push(metric.clone());
            }
        }
        self.try_intermediate_sizes(at, trial)
    }

    /// Returns the reason for rejecting the candidate because of its first missed objective. Objectives on the metrics
    /// in `Family::size_independent_metrics` are skipped, because more nodes would not fix them.
    fn rejection_reason_for_missed_objective(&self, at: usize, trial: &Trial) -> Option<RejectionReason> {
        let candidate = self.candidate_states[at].candidate;
        let exempt = self.size_independent_metrics(at);
        run_analysis::missed_objectives(trial)
            .find(|miss| !exempt.contains(&miss.objective.measure))
            .map(|miss| miss.rejection_reason(candidate))
    }

    /// Returns a reason to reject the candidate even though no objective requires it. Examples are pods that are
    /// unschedulable before the fault, and waits for capacity or outages that the largest size avoids.
    fn rejection_reason_beyond_objectives(&self, at: usize, trial: &Trial) -> Option<RejectionReason> {
        let candidate = self.candidate_states[at].candidate;
        let one_zone =
            || run_analysis::rejection_reason_for_single_zone(trial).filter(|_| self.search.rejects_avoidable_outages);
        if let Some(rejection_reason) = run_analysis::rejection_reason_for_early_scale_up(candidate, trial)
            .or_else(one_zone)
            .or_else(|| self.rejection_reason_for_unschedulable_pods(at, trial))
        {
            return Some(rejection_reason);
        }
        let family = self.families.get(&candidate.family_id)?;
        let (_, largest) = family.largest.as_ref()?;
        let always_waiting = run_analysis::objects_waiting_for_node_capacity(largest, &family.size_independent_metrics);
        let mut waiting =
            run_analysis::objects_waiting_for_node_capacity(trial, &family.size_independent_metrics).into_iter();
        if let Some((_, part)) = waiting.find(|(subject, _)| !always_waiting.contains_key(subject)) {
            return Some(run_analysis::rejection_reason_for_capacity_wait(candidate, trial, part));
        }
        let outages = run_analysis::rejection_reason_for_outages(trial, largest);
        outages
            .filter(|_| self.search.rejects_avoidable_outages)
            .or_else(|| run_analysis::rejection_reason_for_limits(trial, largest))
            .or_else(|| Some(self.avoidable_failures(at, trial).filter(FailingRuns::are_frequent)?.rejection_reason()))
    }

    /// Returns the index of the most expensive candidate that differs from the one at `at` only in size. Candidates
    /// that failed the capacity check are ignored.
    fn largest_of_family(&self, at: usize) -> usize {
        let family = self.candidate_states[at].candidate.family_id;
        let is_possible =
            |entry: &CandidateState<'_>| entry.candidate.family_id == family && entry.monthly_cost_usd.is_some();
        self.candidate_states.iter().rposition(is_possible).unwrap_or(at)
    }

    /// Returns a reason to reject the candidate if pods are unschedulable before the fault, unless they are
    /// unschedulable at the largest size too.
    fn rejection_reason_for_unschedulable_pods(&self, at: usize, trial: &Trial) -> Option<RejectionReason> {
        let largest = Some(self.largest_of_family(at)).filter(|largest| *largest != at)?;
        let always = &self.candidate_states[largest].unschedulable_pods;
        let mut pending = run_analysis::unschedulable_before_fault(trial).into_values();
        pending
            .find(|pods| always.iter().all(|other| other.workload != pods.workload))
            .map(run_analysis::rejection_reason_for_unschedulable)
    }

    /// Finds alternatives to show next to the chosen size. For each of the next few instance types and settings, the
    /// sizes are tested in order of cost until one is not rejected. Each size gets only the minimum number of runs.
    fn evaluate_alternatives(&mut self) -> Result<(), StudyError> {
        let Some(best) = self.chosen.as_ref().map(|(at, _)| *at).filter(|_| self.are_objectives_met()) else {
            return Ok(());
        };
        let mut is_found = SortedMap::from([(self.candidate_states[best].candidate.family_id, true)]);
        for at in best + 1..self.candidate_states.len() {
            let family = self.candidate_states[at].candidate.family_id;
            if is_found.len() <= MAX_ALTERNATIVES {
                is_found.entry(family).or_insert(false);
            }
            if is_found.get(&family) == Some(&false) && self.candidate_states[at].rejection_reason.is_none() {
                self.evaluate(at, true)?;
                is_found.insert(family, self.candidate_states[at].rejection_reason.is_none());
            }
        }
        Ok(())
    }

    /// Simulates the workloads on Fargate with the minimum number of runs. Further runs are added only if the verdict
    /// is inconclusive and Fargate may be the cheapest sufficient option.
    fn evaluate_fargate(&self) -> Result<Option<FargateResult<'s>>, StudyError> {
        let Some(FargateOption::Candidate(choice)) = &self.search.fargate else { return Ok(None) };
        let requires_services_up = self.search.rejects_avoidable_outages;
        let best = self.chosen.as_ref().filter(|_| self.are_objectives_met());
        let best_ec2_cost_usd = best.and_then(|(at, _)| self.candidate_states[*at].monthly_cost_usd);
        if choice.model.deployments.iter().map(|workload| u64::from(workload.replicas)).sum::<u64>()
            > FARGATE_FULL_TEST_PODS_MAX
        {
            let trial = run_to_measure_cost(&choice.model, self.runner)?;
            if best_ec2_cost_usd.is_some_and(|nodes| monthly_cost(&trial.findings) >= Some(nodes)) {
                return Ok(Some(FargateResult {
                    candidate: choice,
                    trial,
                    best_ec2_cost_usd,
                    requires_services_up,
                    has_untested_objectives: true,
                }));
            }
        }
        let task =
            Task { correction: MultipleTestCorrection::SINGLE_PLAN, ..self.search.task(choice, self.runner.options) };
        let mut result = FargateResult {
            candidate: choice,
            trial: self.runner.run_task(&task.clone().first_batch_only())?,
            best_ec2_cost_usd,
            requires_services_up,
            has_untested_objectives: false,
        };
        if result.may_be_best() && !result.is_best() && task.max_runs() > task.first_batch_size() {
            result.trial = self.runner.run_task(&task)?;
        }
        Ok(Some(result))
    }

    fn find_request_range(&self) -> Result<Option<SizeRange>, StudyError> {
        let Some([low, high]) = self.search.request_range.as_deref() else { return Ok(None) };
        let (low, high) = (low.search(self.runner)?, high.search(self.runner)?);
        Ok(Some(SizeRange([output::summarize_chosen_size(&low), output::summarize_chosen_size(&high)])))
    }

    fn run_comparisons(&self) -> Result<ComparisonResults<'s>, StudyError> {
        let runner = self.runner;
        let first_batch = |model: &Arc<Model>| {
            runner.run_task(&Task::new(model, runner.options).with_early_miss_checks().first_batch_only())
        };
        let fargate = self.evaluate_fargate()?;
        let current = self.search.current_model.as_ref().map(|model| run_to_measure_cost(model, runner)).transpose()?;
        let request_range = self.find_request_range()?;
        let Some((at, trial)) = &self.chosen else {
            return Ok(ComparisonResults {
                current_cluster: current,
                fargate,
                request_range,
                rows_by_zone: Vec::new(),
            });
        };
        let model = &self.candidate_states[*at].candidate.model;
        let judged = trial.other_zones.iter().map(|zone| Row {
            name: zone.zone.clone(),
            ..reports::diagnosed_row(&zone.model, &zone.findings, &zone.diagnoses, &[])
        });
        let worst = trial.worst_zone.iter().map(|zone| Row { name: zone.clone(), ..trial.table_row(model, &[]) });
        let mut zones: Vec<Row> = worst.chain(judged).collect();
        for (zone, moved) in model.elsewhere() {
            zones.push(Row { name: zone, ..first_batch(&Arc::new(moved))?.table_row(model, &[]) });
        }
        zones.compact_sort_by(|a, b| a.name.cmp(&b.name));
        Ok(ComparisonResults { current_cluster: current, fargate, request_range, rows_by_zone: zones })
    }
}
