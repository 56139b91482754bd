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
//!
//! | file | contents |
//! | --- | --- |
//! | `screening` | the capacity check and the cost of every candidate |
//! | `choice` | the order of the tests, and the size that is chosen |
//! | `evaluation` | the runs of one candidate |
//! | `requirements` | the reasons for rejecting a candidate after its runs |
//! | `comparisons` | the results that are shown next to the chosen size |

mod choice;
mod comparisons;
mod evaluation;
mod requirements;
mod screening;

use super::config_edits::{ConfigEdits, NodeGroupDefinitions, ResizePlan};
use super::confirmation::{Auditor, Confirmation};
use super::fargate_result::FargateResult;
use super::kept_nodes::KeptNodes;
use super::larger_sizes::FamilyResults;
use super::output;
use super::peak_load::PeakLoad;
use super::rejection_reason::RejectionReason;
use super::request_range::SizeRange;
use super::size_sequence::has_zone_failure;
use crate::runs::stopping_rule::is_expensive_to_simulate;
use crate::runs::trial::{MultipleTestCorrection, Task, Trial};
use crate::runs::{PlannedRuns, Runner};
use crate::studies::shared::completeness::Completeness;
use crate::studies::shared::experience::Experience;
use crate::studies::shared::growth::defects_for_capacity;
use crate::studies::shared::missing_requests::MissingRequests;
use crate::studies::shared::observer::{Observer, Phase};
use crate::studies::shared::steady_run::miss_of_survivors;
use crate::{RunOptions, StoppingRule};
use reports::diagnosis::judge::{Evidence, Judged, judge};
use reports::{Row, StudyResult};
use sim_eks::Model;
use sim_eks::objects::Defect;
use sim_eks::record::UnschedulablePods;
use sim_eks::spec::Spec;
use sim_kernel::{SortedMap, SortedSet};
use sim_study::{Decision, StudyError, VerdictStatus};
use std::sync::Arc;

/// The default maximum number of runs for an inconclusive candidate.
const DEFAULT_RUNS_PER_CANDIDATE_MAX: u32 = 16 * StoppingRule::FIRST;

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
}

impl CandidateState<'_> {
    pub fn outcome(&self) -> Option<VerdictStatus> {
        self.outcome
    }
}

impl SearchState<'_> {
    /// Returns whether the chosen size meets every objective.
    pub fn are_objectives_met(&self) -> bool {
        self.chosen.as_ref().is_some_and(|(at, _)| self.candidate_states[*at].outcome() == Some(VerdictStatus::Met))
    }
}
