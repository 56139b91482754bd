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
//! for that family is the smallest size that misses only exempt objectives. `larger_sizes` makes these comparisons.

use super::capacity_check::CapacityCheck;
use super::config_edits::{ConfigEdits, NodeGroupDefinitions, ResizePlan};
use super::confirmation::{Auditor, Confirmation};
use super::failing_runs::FailingRuns;
use super::fargate_result::FargateResult;
use super::kept_nodes::KeptNodes;
use super::larger_sizes::FamilyResults;
use super::peak_load::PeakLoad;
use super::pricing::{self, monthly_cost, run_in_one_zone, run_to_measure_cost, run_until_first_fault_or_change};
use super::rejection_reason::{Rejection, RejectionReason};
use super::request_range::SizeRange;
use super::running_nodes::RunningNodes;
use super::size_sequence::has_zone_failure;
use super::{output, run_analysis};
use crate::runs::Runner;
use crate::runs::stopping_rule::is_expensive_to_simulate;
use crate::runs::trial::{MultipleTestCorrection, Task, Trial, is_external_client_metric};
use crate::studies::shared::completeness::Completeness;
use crate::studies::shared::experience::Experience;
use crate::studies::shared::growth::defects_for_capacity;
use crate::studies::shared::limits::exceeded_own_quota;
use crate::studies::shared::missing_requests::MissingRequests;
use crate::studies::shared::observer::{Observer, Phase};
use crate::studies::shared::steady_run::miss_of_survivors;
use crate::{PlannedRuns, RunOptions, StoppingRule};
use reports::internal::{Evidence, Judged, SAME_PRICE_FACTOR, gain_for_users, judge};
use reports::{Row, StudyResult};
use sim_eks::Model;
use sim_eks::objects::Defect;
use sim_eks::record::UnschedulablePods;
use sim_eks::spec::Spec;
use sim_kernel::internal::{CompactSort, SortedMap, SortedSet};
use sim_study::{Decision, StudyError, VerdictStatus};
use std::sync::Arc;

/// The default maximum number of runs for an inconclusive candidate.
const DEFAULT_RUNS_PER_CANDIDATE_MAX: u32 = 16 * StoppingRule::FIRST;
/// After this many inconclusive candidates, the search assumes that more runs would not settle the objective at any
/// size. The remaining candidates then get only the minimum number of runs.
const MAX_INCONCLUSIVE_CANDIDATES: usize = 4;
/// The maximum number of alternatives that are shown next to the chosen size. An alternative is the cheapest size with
/// another instance type or other settings.
const MAX_ALTERNATIVES: usize = 6;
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

/// What a known load says about the replicas.
pub(super) enum ReplicaAdvice {
    /// The candidates have more than today, as this sentence says.
    More(String),
    /// Fewer would do, on this size.
    Fewer { text: String, size: output::ChosenSizeSummary, sets: Vec<String> },
}

/// The replicas that the candidates have.
#[derive(Clone, Copy)]
pub(super) enum Replicas<'a> {
    /// More than today, as this sentence says.
    Raised(&'a str),
    /// Those of today. The function tests fewer, which can wait until the size is known.
    Current(&'a dyn Fn() -> Result<Option<ReplicaAdvice>, StudyError>),
}

impl Replicas<'_> {
    fn known_advice(self) -> Option<ReplicaAdvice> {
        if let Replicas::Raised(text) = self { Some(ReplicaAdvice::More(text.to_owned())) } else { None }
    }

    fn advice(self) -> Result<Option<ReplicaAdvice>, StudyError> {
        if let Replicas::Current(test_fewer) = self { test_fewer() } else { Ok(self.known_advice()) }
    }
}

/// What a size must achieve.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Question {
    Objectives,
    /// Its nodes hold the pods when a zone is lost. Outages only keep the cluster from shrinking.
    Capacity,
}

/// The input of the search: the candidate cluster sizes, and the requirements that they must meet.
pub(super) struct SizeSearch {
    pub title: String,
    pub candidates: Vec<SizeCandidate>,
    pub notes: Vec<String>,
    /// The workloads whose growth is capped by their HorizontalPodAutoscaler's maximum.
    pub hpa_capped_workloads: Vec<String>,
    /// Sentences on the services that may not bear the growth, whatever the size.
    pub doubts: Vec<String>,
    /// The rules that keep more nodes than today's pods need.
    pub kept_nodes: Vec<KeptNodes>,
    /// For the question of capacity, the applications without a volume that can run in only one zone.
    pub confined_workloads: Vec<String>,
    pub question: Question,
    /// Whether node groups must hold their pods without new nodes when a zone is lost.
    pub needs_spare_nodes: bool,
    /// Whether the candidates have more load than the current cluster.
    pub has_growth: bool,
    /// Whether a size is rejected if replicated services go down more often than at the largest size.
    pub rejects_avoidable_outages: bool,
    pub fargate: Option<FargateOption>,
    pub missing_requests: Option<MissingRequests>,
    /// The searches with each of [`crate::studies::shared::missing_requests::ASSUMED_REQUESTS`], if too many pods lack requests.
    pub request_range: Option<Box<[SizeSearch; 2]>>,
    /// The applications whose manifests have no replica count, and that no autoscaler in the input scales.
    pub assumed_replicas: Vec<String>,
    pub completeness: Completeness,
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
    /// The verdict by the objectives and the requirements of the search alone.
    outcome: Option<VerdictStatus>,
    pub judged: Option<Judged>,
    /// The reason why the candidate is rejected, if it is.
    pub rejection_reason: Option<RejectionReason>,
    pub runs: u32,
    /// What users feel in normal operation and in the incident, once runs have shown it.
    pub experience: [Option<Experience>; 2],
    /// Whether the candidate is left inconclusive because the next size works.
    is_stepped_past: bool,
    /// The pods that were unschedulable before the fault, in the short run that determined the cost.
    unschedulable_pods: Vec<UnschedulablePods>,
}

/// The state and result of a search.
pub(super) struct SearchState<'s> {
    pub search: &'s SizeSearch,
    pub runner: &'s Runner<'s>,
    /// The candidates that were rejected without a run, followed by the others in order of cost.
    pub candidate_states: Vec<CandidateState<'s>>,
    pub families: SortedMap<usize, FamilyResults>,
    /// The index in `entries` and the results of the cheapest candidate that meets every objective. If there is none,
    /// this is the cheapest candidate that misses only objectives that more nodes would not fix.
    pub chosen: Option<(usize, Trial)>,
    /// The cheapest size, if the chosen one is better for users at about its price, and the figure that shows it.
    pub advantage: Option<(usize, String)>,
    /// The target that the pods of the chosen size miss once a zone is lost, as a clause.
    pub miss_of_survivors: Option<String>,
    /// The verdicts on objectives that nodes do not affect, by family. They are decided only once.
    node_independent_decisions: SortedMap<usize, Vec<Decision>>,
}

/// The results that are shown for comparison with the chosen size.
#[derive(Default)]
pub(super) struct ComparisonResults<'s> {
    pub current_cluster: Option<Trial>,
    pub fargate: Option<FargateResult<'s>>,
    pub request_range: Option<SizeRange>,
    /// The results of the chosen size, with one table row for each zone in which the fault was placed.
    pub rows_by_zone: Vec<Row>,
    pub replicas: Option<ReplicaAdvice>,
}

/// What another study needs to know of the size that a search chooses.
pub(crate) struct ChosenSize {
    pub sets: Vec<String>,
    /// Why it misses the objectives, if every size does.
    pub miss: Option<String>,
    /// The sentence on the replicas that it adds.
    pub more_replicas: Option<String>,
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

    pub fn run(
        &self,
        study: &RunOptions<'_>,
        auditor: Option<Auditor<'_>>,
        peak: Option<&PeakLoad>,
        replicas: Replicas<'_>,
        observer: Observer<'_>,
    ) -> Result<SearchResult<'_>, StudyError> {
        let runner = Runner::new(study)?;
        observer.start(Phase::TestingSizes);
        let mut searcher = self.search(&runner, auditor)?;
        let chosen = searcher.chosen.as_ref().map(|(at, _)| &searcher.candidate_states[*at].candidate.model);
        if let Some(model) = chosen.filter(|model| searcher.are_objectives_met() && has_zone_failure(model)) {
            searcher.miss_of_survivors = miss_of_survivors(model, &runner)?;
        }
        let empty = StudyResult { title: self.title.clone(), ..study.empty_result("size") };
        // Without the range for missing requests, the answer could claim too much.
        if self.request_range.is_none() {
            let so_far = ComparisonResults { replicas: replicas.known_advice(), ..ComparisonResults::default() };
            observer.preview(|| output::build_result(&searcher, &so_far, peak, empty.clone()));
        }
        observer.start(Phase::TestingOtherChoices);
        searcher.evaluate_alternatives()?;
        let comparisons = ComparisonResults { replicas: replicas.advice()?, ..searcher.run_comparisons()? };
        let study_result = output::build_result(&searcher, &comparisons, peak, empty);
        let entry = searcher
            .chosen
            .as_ref()
            .map(|(at, _)| &searcher.candidate_states[*at])
            .or(searcher.candidate_states.last());
        let candidate =
            entry.and_then(|entry| self.candidates.iter().find(|candidate| std::ptr::eq(*candidate, entry.candidate)));
        let is_met = searcher.are_objectives_met() && searcher.miss_of_survivors.is_none();
        Ok(SearchResult {
            study_result,
            candidate,
            passing_trial: searcher.chosen.filter(|_| is_met).map(|(_, trial)| trial),
        })
    }

    /// Returns the size that [`SizeSearch::run`] would choose.
    pub fn choose(
        &self,
        study: &RunOptions<'_>,
        auditor: Option<Auditor<'_>>,
    ) -> Result<Option<ChosenSize>, StudyError> {
        let runner = Runner::new(study)?;
        let searcher = self.search(&runner, auditor)?;
        let Some((at, _)) = &searcher.chosen else { return Ok(None) };
        let state = &searcher.candidate_states[*at];
        let why = state.row.as_ref().and_then(|row| row.why.clone());
        let miss = (!searcher.are_objectives_met()).then(|| why.unwrap_or_else(|| "it misses an objective".to_owned()));
        Ok(Some(ChosenSize { sets: state.candidate.changes.sets.clone(), miss, more_replicas: None }))
    }

    /// Returns the cheapest size that passes, with its settings.
    pub fn cheapest_sufficient(
        &self,
        study: &RunOptions<'_>,
        auditor: Option<Auditor<'_>>,
    ) -> Result<Option<(output::ChosenSizeSummary, Vec<String>)>, StudyError> {
        let runner = Runner::new(study)?;
        let searcher = self.search(&runner, auditor)?;
        let state = searcher.chosen.as_ref().map(|(at, _)| &searcher.candidate_states[*at]);
        let state = state.filter(|it| searcher.are_objectives_met() && it.judged.as_ref().is_some_and(Judged::passes));
        Ok(output::summarize_chosen_size(&searcher).zip(state.map(|it| it.candidate.changes.sets.clone())))
    }

    /// Judges a model as this question needs it, with its runs if it has any.
    pub fn judge(&self, model: &Model, trial: Option<&Trial>) -> Judged {
        let mut evidence = trial.map_or_else(|| Evidence::of_input(Spec::of(model)), Trial::evidence);
        if self.question == Question::Capacity {
            evidence.defects = defects_for_capacity(model);
        }
        evidence.gaps.extend(self.completeness.gap());
        evidence.defects.extend(self.doubt_about_shrinking(model));
        judge(evidence)
    }

    /// Only `--nodes` can ask for a size that has this doubt.
    pub fn doubt_about_shrinking(&self, model: &Model) -> Option<Defect> {
        self.completeness.doubt_about_shrinking(self.current_model.as_ref()?, model)
    }

    /// Tests the candidates in order of cost until one is sufficient.
    fn search<'s>(
        &'s self,
        runner: &'s Runner<'s>,
        auditor: Option<Auditor<'_>>,
    ) -> Result<SearchState<'s>, StudyError> {
        let candidate_states = self.price_and_sort_candidates(runner)?;
        let mut searcher = SearchState {
            search: self,
            runner,
            candidate_states,
            families: SortedMap::new(),
            chosen: None,
            advantage: None,
            miss_of_survivors: None,
            node_independent_decisions: SortedMap::new(),
        };
        searcher.find_cheapest(Confirmation::new(auditor))?;
        searcher.keep_current_size_if_missed()?;
        Ok(searcher)
    }

    /// Returns the nodes that the groups which `candidate` sizes have today.
    fn current_nodes(&self, candidate: &SizeCandidate) -> Option<u32> {
        let groups = &self.current_model.as_ref()?.cluster.node_groups;
        Some(candidate.sized_groups.iter().map(|group| groups[*group].desired).sum())
    }

    pub fn shrinks(&self, candidate: &SizeCandidate) -> bool {
        self.current_nodes(candidate).is_some_and(|nodes| candidate.nodes < nodes)
    }

    /// Returns whether a candidate takes anything away, even if it has more nodes in all: nodes from a group, capacity from
    /// a node, or replicas or requests from a workload.
    fn removes_capacity(&self, candidate: &SizeCandidate) -> bool {
        let Some(current) = &self.current_model else { return false };
        let is_group_smaller = |group: &usize| {
            let [old, new] = [current, &candidate.model].map(|it| &it.cluster.node_groups[*group]);
            let [old_node, new_node] = [old, new].map(|it| it.preferred().allocatable);
            new.desired < old.desired
                || new_node.milli_cpu < old_node.milli_cpu
                || new_node.memory_mib < old_node.memory_mib
        };
        let mut workloads = current.deployments.iter().zip(&candidate.model.deployments).filter(|_| !self.has_growth);
        candidate.sized_groups.iter().any(is_group_smaller)
            || workloads
                .any(|(old, new)| new.replicas < old.replicas || new.requests.milli_cpu < old.requests.milli_cpu)
    }

    /// Returns whether a candidate is rejected for outages that a larger size avoids.
    pub fn judges_outages(&self, candidate: &SizeCandidate) -> bool {
        self.rejects_avoidable_outages && (self.question == Question::Objectives || self.shrinks(candidate))
    }

    pub fn task(&self, candidate: &SizeCandidate, study: &RunOptions<'_>) -> Task {
        let runs = if is_expensive_to_simulate(&candidate.model) {
            study.runs
        } else {
            study.runs.with_default_limit(DEFAULT_RUNS_PER_CANDIDATE_MAX)
        };
        let families: SortedSet<usize> = self.candidates.iter().map(|candidate| candidate.family_id).collect();
        // With a few fixed runs, the correction would leave the time lost open at any size, and chance would choose one.
        // Whether the pods find a node is judged in every run.
        let is_corrected = self.question == Question::Objectives || !matches!(runs, StoppingRule::Exactly(_));
        let multiplicity = MultipleTestCorrection {
            met_error_divisor: if is_corrected { self.candidates.len() as u32 } else { 1 },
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
        // Node groups must hold their pods without new nodes.
        // A run replaces neither the pods of a StatefulSet nor any pod while all nodes are NotReady, so count them here.
        let after_zone_loss = |(candidate, check): (&SizeCandidate, &CapacityCheck<'_>)| {
            check.shortage_after_zone_loss(&check.configured_node_counts(&candidate.sized_groups))
        };
        // The rule is waived only if no size can meet it, and not because `--nodes` leaves out those that do.
        let is_met_by_some_size = |(candidate, check): (&SizeCandidate, &CapacityCheck<'_>)| {
            after_zone_loss((candidate, check)).is_none()
                || self.has_explicit_node_counts
                    && check.shortage_after_zone_loss(&check.ample_node_counts(&candidate.sized_groups)).is_none()
        };
        let must_hold_pods =
            self.needs_spare_nodes && self.candidates.iter().zip(&checks).rev().any(is_met_by_some_size);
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
                    Rejection::Zones,
                    "all its nodes are in one zone, so an outage of that zone takes every service down",
                )
            };
            unfit
                .or_else(|| check.find_shortage(&node_counts))
                .or_else(|| is_in_one_zone.then(one_zone))
                .or_else(|| must_hold_pods.then(|| after_zone_loss((candidate, check)))?)
                .or_else(|| Some(RejectionReason::new(Rejection::Quota, exceeded_own_quota(&candidate.model)?.text)))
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
                outcome: row.as_ref().map(|_| VerdictStatus::Missed),
                judged: None,
                row,
                rejection_reason,
                runs: 0,
                experience: [None, None],
                is_stepped_past: false,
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
                outcome: row.as_ref().map(|_| VerdictStatus::Missed),
                judged: None,
                experience: [Some(super::user_charts::in_normal_operation(&trial)), None],
                is_stepped_past: false,
                row,
                rejection_reason,
                unschedulable_pods: unschedulable,
            })
        })?;
        // Round to whole cents, so that floating-point noise does not reorder candidates of equal cost. For example, a
        // candidate with a raised NodePool limit must stay after the same candidate with the original limit.
        possible.compact_sort_by_key(|CandidateState { candidate, monthly_cost_usd, .. }| {
            let cents = (monthly_cost_usd.unwrap_or(0.0) * 100.0).round() as u64;
            (cents, !candidate.changes.display_lines.is_empty(), candidate.settings.get(1..))
        });
        rejected.append(&mut possible);
        Ok(rejected)
    }
}

impl CandidateState<'_> {
    pub fn outcome(&self) -> Option<VerdictStatus> {
        self.outcome
    }
}

impl<'s> SearchState<'s> {
    /// Returns whether the chosen size meets every objective.
    pub fn are_objectives_met(&self) -> bool {
        self.chosen.as_ref().is_some_and(|(at, _)| self.candidate_states[*at].outcome() == Some(VerdictStatus::Met))
    }

    /// Once a size meets the objectives, a further one is worth its runs only if it may avoid a defect or a doubt, or if
    /// it is of another family at about the same price.
    fn may_be_better(&self, at: usize) -> bool {
        let (states, candidate) = (&self.candidate_states, self.candidate_states[at].candidate);
        let best = self.chosen.as_ref().filter(|_| self.are_objectives_met());
        let Some(best) = best.and_then(|it| states[it.0].judged.as_ref()) else { return true };
        let (own, met) = (
            self.search.judge(&candidate.model, None),
            states.iter().filter(|it| it.outcome == Some(VerdictStatus::Met)),
        );
        let mut smaller = met.filter(|it| it.candidate.family_id == candidate.family_id);
        (best.is_outranked_by(&own) || self.has_about_lowest_price(at))
            && smaller.all(|it| self.search.judge(&it.candidate.model, None).is_outranked_by(&own))
    }

    fn has_about_lowest_price(&self, at: usize) -> bool {
        let cheapest = self.advantage.as_ref().map(|it| it.0).or(self.chosen.as_ref().map(|it| it.0));
        let lowest = cheapest.and_then(|it| self.candidate_states[it].monthly_cost_usd);
        self.candidate_states[at].monthly_cost_usd <= lowest.map(|usd| SAME_PRICE_FACTOR * usd)
    }

    /// Chooses a size unless the one so far, which is no more expensive, is as good.
    fn choose_if_better(&mut self, at: usize, trial: Trial) {
        if let Some((best, of_best)) = &self.chosen {
            let [old, new] = [*best, at].map(|it| &self.candidate_states[it]);
            let [was_met, is_met] = [old, new].map(|it| it.outcome == Some(VerdictStatus::Met));
            let (Some(old), Some(new)) = (&old.judged, &new.judged) else { return };
            let is_rival = is_met && !new.is_outranked_by(old) && self.has_about_lowest_price(at);
            self.advantage = match gain_for_users(&trial.model, &trial.findings, &of_best.findings).filter(|_| is_rival)
            {
                _ if was_met && !is_met => return,
                _ if is_met && !was_met || old.is_outranked_by(new) => None,
                Some(gain) => self.advantage.take().or(Some((*best, gain))),
                None => return,
            };
        }
        self.chosen = Some((at, trial));
    }

    fn find_cheapest(&mut self, mut confirmation: Confirmation<'_>) -> Result<(), StudyError> {
        let (mut inconclusive, mut settled) = (0, SortedSet::new());
        for at in 0..self.candidate_states.len() {
            let family = self.candidate_states[at].candidate.family_id;
            if self.candidate_states[at].rejection_reason.is_some()
                || settled.contains(&family)
                || !self.may_be_better(at)
            {
                continue;
            }
            let is_single_batch =
                inconclusive >= MAX_INCONCLUSIVE_CANDIDATES && self.runner.options.runs == StoppingRule::default();
            let trial = self.evaluate(at, is_single_batch)?;
            let candidate = self.candidate_states[at].candidate;
            if self.candidate_states[at].outcome() == Some(VerdictStatus::Met)
                && self.search.rejects_avoidable_outages
                && self.search.removes_capacity(candidate)
                && let Some(reason) = confirmation.objection(&candidate.changes.sets, self.runner.options)?
            {
                self.record_result(at, &trial, Some(reason));
            }
            match self.candidate_states[at].outcome() {
                _ if self.candidate_states[at].rejection_reason.is_some() => {}
                Some(VerdictStatus::Met) => self.choose_if_better(at, trial),
                // This candidate misses only objectives that more nodes would not fix. Keep it as a fallback and
                // continue, because another instance type or other settings may meet those objectives.
                Some(VerdictStatus::Missed) => {
                    settled.insert(family);
                    self.choose_if_better(at, trial);
                }
                _ if self.candidate_states[at].is_stepped_past => {}
                _ => inconclusive += 1,
            }
        }
        Ok(())
    }

    /// If no size meets the objectives, goes back to the current size: always from a smaller one, and from a larger one
    /// unless the added nodes clearly help.
    fn keep_current_size_if_missed(&mut self) -> Result<(), StudyError> {
        let Some((at, other)) = self.chosen.as_ref().filter(|_| !self.are_objectives_met()) else { return Ok(()) };
        let chosen = self.candidate_states[*at].candidate;
        let Some(nodes) = self.search.current_nodes(chosen).filter(|nodes| *nodes != chosen.nodes) else {
            return Ok(());
        };
        let shrinks = chosen.nodes < nodes;
        let is_current = |state: &CandidateState<'_>| {
            let is_possible = state.monthly_cost_usd.is_some() && (shrinks || state.runs > 0);
            is_possible && state.candidate.family_id == chosen.family_id && state.candidate.nodes == nodes
        };
        let Some(current) = self.candidate_states.iter().position(is_current) else { return Ok(()) };
        let candidate = self.candidate_states[current].candidate;
        let task = Task::new(&candidate.model, self.runner.options).with_exact_runs(other.findings.replications);
        let trial = self.runner.run_task(&task)?;
        if run_analysis::rejection_reason_for_early_scale_up(candidate, &trial).is_none()
            && (shrinks || !run_analysis::is_clearly_worse(&trial, other))
        {
            self.record_result(current, &trial, None);
            self.chosen = Some((current, trial));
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
        let task = Task { checks_for_early_miss: false, ..task.with_exact_runs(runs.max(trial.findings.replications)) };
        let longer = self.runner.run_task(&task)?;
        Ok(self.avoidable_failures(at, &longer).filter(is_unproven).map(|failing| failing.rejection_reason()))
    }

    fn record_result(&mut self, at: usize, trial: &Trial, rejection_reason: Option<RejectionReason>) {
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

    /// Returns the reason for rejecting the candidate because of its first missed objective. Objectives on the metrics
    /// in `FamilyResults::size_independent_metrics` are skipped, because more nodes would not fix them.
    fn rejection_reason_for_missed_objective(&self, at: usize, trial: &Trial) -> Option<RejectionReason> {
        let candidate = self.candidate_states[at].candidate;
        let exempt = self.size_independent_metrics(at);
        run_analysis::missed_objectives(trial)
            .find(|miss| !exempt.contains(&miss.objective.measure))
            .map(|miss| miss.rejection_reason(candidate))
    }

    /// Returns a reason to reject the candidate even though no objective requires it. Examples are pods that are
    /// unschedulable before the fault, and waits for capacity or outages that the largest size avoids.
    pub fn rejection_reason_beyond_objectives(&self, at: usize, trial: &Trial) -> Option<RejectionReason> {
        let candidate = self.candidate_states[at].candidate;
        let one_zone =
            || run_analysis::rejection_reason_for_single_zone(trial).filter(|_| self.search.rejects_avoidable_outages);
        if let Some(rejection_reason) = run_analysis::rejection_reason_for_early_scale_up(candidate, trial)
            .or_else(one_zone)
            .or_else(|| self.rejection_reason_for_unschedulable_pods(at, trial))
        {
            return Some(rejection_reason);
        }
        let frequent_failures = || self.avoidable_failures(at, trial).filter(FailingRuns::are_frequent);
        self.rejection_reason_from_largest(at, trial).or_else(|| Some(frequent_failures()?.rejection_reason()))
    }

    /// Returns a reason to reject the candidate if it has waits for capacity or outages that the largest size avoids.
    fn rejection_reason_from_largest(&self, at: usize, trial: &Trial) -> Option<RejectionReason> {
        let (candidate, family) = (self.candidate_states[at].candidate, self.family_of(at)?);
        let (_, largest) = family.largest.as_ref()?;
        let always_waiting = run_analysis::objects_waiting_for_node_capacity(largest, &family.size_independent_metrics);
        let mut waiting =
            run_analysis::objects_waiting_for_node_capacity(trial, &family.size_independent_metrics).into_iter();
        if let Some((_, part)) = waiting.find(|(subject, _)| !always_waiting.contains_key(subject)) {
            return Some(run_analysis::rejection_reason_for_capacity_wait(candidate, trial, part));
        }
        // If no size meets the objectives, it can be chance which services go down. More nodes must then reduce them.
        if !family.size_independent_metrics.is_empty() && !run_analysis::has_more_outages(trial, largest) {
            return None;
        }
        let outages = run_analysis::rejection_reason_for_outages(trial, largest);
        outages
            .filter(|_| self.search.judges_outages(candidate))
            .or_else(|| run_analysis::rejection_reason_for_limits(trial, largest))
    }

    /// Returns the index of the most expensive candidate that differs from the one at `at` only in size. Candidates
    /// that failed the capacity check are ignored.
    pub fn largest_of_family(&self, at: usize) -> usize {
        let family = self.candidate_states[at].candidate.family_id;
        let is_possible =
            |entry: &CandidateState<'_>| entry.candidate.family_id == family && entry.monthly_cost_usd.is_some();
        self.candidate_states.iter().rposition(is_possible).unwrap_or(at)
    }

    /// Returns a reason to reject the candidate if pods are unschedulable before the fault, unless they are
    /// unschedulable at the largest size too.
    pub fn rejection_reason_for_unschedulable_pods(&self, at: usize, trial: &Trial) -> Option<RejectionReason> {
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
        let met = self.candidate_states.iter().filter(|it| it.outcome == Some(VerdictStatus::Met));
        let mut is_found = SortedMap::from_iter(met.map(|it| (it.candidate.family_id, true)));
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
        let added_defect =
            self.search.current_model.as_ref().and_then(|today| reports::internal::added_defect(today, &choice.model));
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
                    added_defect,
                }));
            }
        }
        let task =
            Task { correction: MultipleTestCorrection::SINGLE_PLAN, ..self.search.task(choice, self.runner.options) };
        let first_batch = task.clone().first_batch_only();
        let first_batch = if task.checks_for_early_miss { FailingRuns::limit(first_batch, &[]) } else { first_batch };
        let mut result = FargateResult {
            candidate: choice,
            trial: self.runner.run_task(&first_batch)?,
            best_ec2_cost_usd,
            requires_services_up,
            has_untested_objectives: false,
            added_defect,
        };
        if result.may_be_best() && !result.is_best() && task.max_runs() > task.first_batch_size() {
            result.trial = self.runner.run_task(&task)?;
        }
        Ok(Some(result))
    }

    fn find_request_range(&self) -> Result<Option<SizeRange>, StudyError> {
        let Some([low, high]) = self.search.request_range.as_deref() else { return Ok(None) };
        let (low, high) = (low.search(self.runner, None)?, high.search(self.runner, None)?);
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
                replicas: None,
            });
        };
        let model = &self.candidate_states[*at].candidate.model;
        let evidence = self.search.judge(model, Some(trial)).evidence().clone();
        let mut zones = Vec::new();
        let mut add = |name: &String, findings: &_, diagnoses: &[_]| {
            let row = Row { name: name.clone(), ..reports::diagnosed_row(model, findings, diagnoses, &[]) };
            zones.push(judge(Evidence { of_runs: row.outcome, ..evidence.clone() }).row(row));
        };
        trial.worst_zone.iter().for_each(|zone| add(zone, &trial.findings, &trial.diagnoses));
        trial.other_zones.iter().for_each(|it| add(&it.zone, &it.findings, &it.diagnoses));
        for (zone, moved) in model.elsewhere() {
            zones.push(Row { name: zone, ..first_batch(&Arc::new(moved))?.table_row(model, &[]) });
        }
        zones.compact_sort_by(|a, b| a.name.cmp(&b.name));
        Ok(ComparisonResults { current_cluster: current, fargate, request_range, rows_by_zone: zones, replicas: None })
    }
}
