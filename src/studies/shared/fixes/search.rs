//! The search of `advise` and `run`. `weaknesses` derives the edits for the harm to services, as an audit does. For the
//! other objectives, such as a latency, it then applies the best change for the main diagnosed cause, diagnoses the result,
//! and repeats. Finally it drops those of them that are unnecessary.
//!
//! All versions of the cluster use the same random numbers and only a few replications. The caller must therefore
//! confirm the result with the full number of replications.

mod change_impact;
mod problems;
mod pruning;
mod questions;
mod weaknesses;

pub(crate) use problems::Retest;
pub(crate) use pruning::MarginalEffect;

use super::derivation::DerivedFix;
use super::goals::Goal;
use super::hypotheses::{Hypotheses, Hypothesis, ProposalBatch, Urgency};
use super::modified_cluster::{
    ClusterRunResults, ModifiedCluster, applicable_part, load_for_objectives_of, set_arguments_of, with_proposal_merged,
};
use super::patch::WeaknessPatch;
use super::prices::Prices;
use crate::runs::Runner;
use crate::runs::trial::Task;
use crate::studies::shared::limits::adds_obstacle;
use crate::studies::shared::remedies::{Effort, PeakDemand, Proposal, Trait};
pub(crate) use change_impact::Alternative;
use change_impact::ChangeImpact;
use reports::diagnosis::cause::RemedyId;
use reports::diagnosis::{Diagnosis, Subject};
use sim_eks::spec::Spec;
use sim_eks::{Collection, Model};
use sim_kernel::{SortedMap, SortedSet};
use sim_study::{Findings, StudyError};
use std::rc::Rc;
use std::sync::Arc;
use weaknesses::{Seen, is_derived};

/// The number of runs for the first test of a single change. The runs are divided among the zones in which the faults
/// are placed.
const SCREENING_RUNS: u32 = 2;
/// The number of runs for testing the accepted changes in combination, and for finding the unnecessary ones among them.
/// The runs are divided among the zones in which the faults are placed.
const COMBINED_TEST_RUNS: u32 = 6;
/// The maximum number of changes that one greedy pass applies.
const APPLIED_CHANGES_MAX: usize = 16;
/// The maximum number of changes that the whole search tests.
const TESTED_CHANGES_MAX: usize = 60;
/// The maximum number of side effects of one change for which the search tests further remedies. For example, a larger
/// CPU request can have the side effect of making pods unschedulable.
const FOLLOW_UP_CAUSES_MAX: usize = 2;

/// Loads the model with additional `--set` arguments, or returns `None` if they are invalid.
pub(crate) type ModelLoader<'a> = &'a dyn Fn(&[String]) -> Option<Model>;

/// Returns a loader whose models are in the quiet hour if `judged` is, so that a search sees the harm that it must remove.
pub(crate) fn loader_at_load_of<'a>(
    judged: &Model,
    load: ModelLoader<'a>,
) -> impl Fn(&[String]) -> Option<Model> + use<'a> {
    let is_quiet = Spec::of(judged).quiet_hour().is_some();
    let on_worst_node = judged.objects.workload_on_worst_node.map(|index| judged.workload_full_name(index));
    move |sets| {
        let mut model = load(sets)?;
        let is_on_worst_node = |index: &usize| Some(model.workload_full_name(*index)) == on_worst_node;
        model.objects.workload_on_worst_node = (0..model.deployments.len()).find(is_on_worst_node);
        if is_quiet {
            scenarios::quiet_hour::scale_in(&mut model);
        }
        Some(model)
    }
}

/// The starting point of a search: the results of running the current version of the cluster with all replications.
pub(crate) struct FullRunResults<'e> {
    pub findings: &'e Findings,
    pub diagnoses: Vec<&'e Diagnosis>,
    /// The services that went down.
    pub services_down: Vec<String>,
}

pub(crate) struct Search<'a> {
    original_model: Arc<Model>,
    /// The metrics that the caller's runs of the original model have collected, if these are more than a search needs.
    /// Asking for the same metrics lets the search reuse those runs from the store.
    pub original_collection: Option<Collection>,
    load_model: ModelLoader<'a>,
    runner: &'a Runner<'a>,
    pub goals: Vec<Goal>,
    /// Whether the search tests the changes that only the owner can tell are safe, instead of the safe ones.
    pub asks_questions: bool,
    /// The cluster with all changes that the search has accepted so far.
    pub current_version: ModifiedCluster,
    /// The harm in the original cluster.
    seen: Vec<Seen>,
    /// The fix of each weakness.
    derived: Vec<DerivedFix>,
    /// The services that miss a limit for a cause of their own, which has no fix.
    unfixable: Vec<Subject>,
    prices: Prices,
    /// The changes and the questions, each as a patch.
    pub patches: Vec<WeaknessPatch>,
    seed: u64,
    /// The number of runs of a version of the cluster for each zone in which the faults are placed.
    runs_per_zone: u32,
    /// The number of runs that are left for testing changes. The final step, which drops unnecessary changes, may
    /// exceed this budget by a few runs.
    runs_left: u32,
    cached_results: SortedMap<(Vec<String>, u32), Rc<ClusterRunResults>>,
    /// The `--set` arguments of each change that did not help.
    rejected_changes: SortedSet<Vec<String>>,
    /// The name of the last tested change of each kind of remedy, keyed by the kind's remedy.
    pub last_tested_by_kind: SortedMap<RemedyId, String>,
    tested_change_count: usize,
    /// The changes that helped the original cluster on their own, the best first.
    pub alternatives: Vec<Alternative>,
    /// The effect of each change that [`Search::prune`] has kept, keyed by `RemedyKind::remedy`.
    pub effects_by_kind: SortedMap<RemedyId, MarginalEffect>,
    /// The services that went down in the original cluster.
    pub services_down_before: SortedSet<String>,
    /// The services that still go down with the current changes.
    pub services_down_after: SortedSet<String>,
    /// The increase of the monthly cost with the current changes, in US dollars.
    pub added_monthly_cost_usd: f64,
}

/// A candidate step of the search: a version of the cluster with one more change, and the results of its runs.
struct CandidateStep {
    version: ModifiedCluster,
    results: Rc<ClusterRunResults>,
    impact: ChangeImpact,
}

impl<'a> Search<'a> {
    /// Creates a search that may use up to `budget` runs.
    pub fn new(model: &Arc<Model>, load_model: ModelLoader<'a>, runner: &'a Runner<'a>, budget: u32) -> Self {
        Search {
            original_model: Arc::clone(model),
            original_collection: None,
            load_model,
            runner,
            goals: Goal::for_objectives(model),
            asks_questions: false,
            current_version: ModifiedCluster { changes: Vec::new(), model: Arc::clone(model) },
            seed: runner.options.seed,
            seen: Vec::new(),
            derived: Vec::new(),
            unfixable: Vec::new(),
            prices: Prices::default(),
            patches: Vec::new(),
            runs_per_zone: 1,
            runs_left: budget,
            cached_results: SortedMap::new(),
            rejected_changes: SortedSet::new(),
            last_tested_by_kind: SortedMap::new(),
            tested_change_count: 0,
            alternatives: Vec::new(),
            effects_by_kind: SortedMap::new(),
            services_down_before: SortedSet::new(),
            services_down_after: SortedSet::new(),
            added_monthly_cost_usd: 0.0,
        }
    }

    /// Finds the fixes for the problems that `evidence` shows. Returns whether there is any change.
    pub fn find_fixes(&mut self, evidence: &FullRunResults<'_>) -> Result<bool, StudyError> {
        Goal::update_all(&mut self.goals, &self.current_version.model, evidence.findings);
        self.services_down_before.extend(evidence.services_down.iter().cloned());
        if !self.asks_questions {
            self.fix_weaknesses(evidence)?;
        }
        let start = self.current_version.clone();
        let goals = self.goals.clone();
        self.leave_goals_to_questions(evidence)?;
        self.approach_targets(evidence, &start)?;
        self.goals = goals;
        if self.current_version.changes.is_empty() {
            return Ok(false);
        }
        self.runs_left = u32::MAX;
        self.prune(&start.changes)?;
        self.record_overall_effect()?;
        self.add_patches_for_objectives(&start.changes);
        Ok(!self.current_version.changes.is_empty())
    }

    /// Keeps other edits from standing in for a fix that awaits the owner's decision, and that meets a goal.
    fn leave_goals_to_questions(&mut self, evidence: &FullRunResults<'_>) -> Result<(), StudyError> {
        if self.asks_questions || self.goals.iter().all(|it| !it.needs_improvement || is_derived(it)) {
            return Ok(());
        }
        let Some(agreed) = self.with_conditional_fixes().filter(|it| it.sets() != self.current_version.sets()) else {
            return Ok(());
        };
        self.runs_per_zone =
            COMBINED_TEST_RUNS.div_ceil(agreed.model.zones_judged() as u32).min(evidence.findings.replications.max(1));
        if let Some(sample) = self.run_version(&agreed)? {
            self.goals.iter_mut().for_each(|goal| goal.needs_improvement &= sample.gap_to_goal(goal, 1.0) > 0.0);
        }
        Ok(())
    }

    /// Adds changes to `start` for the missed objectives that are not about harm to services.
    fn approach_targets(&mut self, evidence: &FullRunResults<'_>, start: &ModifiedCluster) -> Result<(), StudyError> {
        let (model, demand) = (&start.model, PeakDemand::estimate(&start.model));
        let hypotheses_for = |goals: &[Goal]| {
            let metrics: Vec<&str> = goals.iter().map(|goal| goal.objective.measure.as_str()).collect();
            Hypotheses::new(model, evidence.diagnoses.iter().copied(), &metrics)
        };
        let mut unreproduced_goals = self.goals.clone();
        unreproduced_goals.retain(|goal| goal.needs_improvement && !is_derived(goal));
        let mut known = hypotheses_for(&unreproduced_goals);
        // The fixes of the weaknesses may have uncovered other causes.
        let has_more_to_see = !start.changes.is_empty() && !unreproduced_goals.is_empty();
        unreproduced_goals.retain(|goal| {
            let batches = hypotheses_for(std::slice::from_ref(goal)).proposal_batches(model, &demand);
            batches.iter().any(|batch| !self.untried_proposals(batch).is_empty())
        });
        if unreproduced_goals.is_empty() && !has_more_to_see {
            return Ok(());
        }
        let (zones, max_runs) = (model.zones_judged() as u32, evidence.findings.replications.max(1));
        let checking = COMBINED_TEST_RUNS.div_ceil(zones).min(max_runs);
        self.runs_per_zone = SCREENING_RUNS.div_ceil(zones).min(max_runs);
        // An objective may be missed in only some runs. So keep adding runs until they reproduce every missed objective
        // that has a remedy to test.
        while let Some(sample) = self.run_version(&self.current_version.clone())? {
            unreproduced_goals.retain(|goal| sample.gap_to_goal(goal, 1.0) == 0.0);
            if !start.changes.is_empty() {
                // A goal may have held only because a weakness kept an operation from starting.
                self.goals.iter_mut().for_each(|goal| goal.needs_improvement |= sample.gap_to_goal(goal, 1.0) > 0.0);
            }
            self.apply_greedily(sample, &mut known)?;
            let has_changed = self.current_version.sets() != start.sets();
            if self.runs_per_zone >= max_runs
                || (self.runs_per_zone >= checking && (unreproduced_goals.is_empty() || has_changed))
            {
                break;
            }
            self.runs_per_zone =
                (3 * self.runs_per_zone).min(if self.runs_per_zone < checking { checking } else { max_runs });
        }
        Ok(())
    }

    /// Applies the best change repeatedly, until the runs show no more problems or no change helps.
    fn apply_greedily(&mut self, mut sample: Rc<ClusterRunResults>, known: &mut Hypotheses) -> Result<(), StudyError> {
        for _ in 0..APPLIED_CHANGES_MAX {
            let mut hypotheses = self.suspected_causes(&sample);
            hypotheses.add_affected_objects_from(known);
            let batches = hypotheses.proposal_batches(&sample.model, sample.demand());
            let Some(step) = self.find_next_step(&batches, &sample)? else { break };
            // `known` has the causes that were suspected from the full set of replications. Drop each cause that an
            // applied change addresses, because that change was already applied to all objects affected by the cause.
            known.retain(|hypothesis| step.version.changes.iter().all(|change| change.cause != hypothesis.cause));
            for goal in &mut self.goals {
                goal.needs_improvement |=
                    sample.gap_to_goal(goal, 1.0) == 0.0 && step.results.gap_to_goal(goal, 1.0) > 0.0;
            }
            (self.current_version, sample) = (step.version, step.results);
        }
        Ok(())
    }

    /// Returns whether an edit for `metric` would stand in for a service's fix that is a question, or does not exist.
    fn is_left_to_owner(&self, service: &Subject, metric: &str) -> bool {
        let has_question = self.derived.iter().any(|fix| fix.has_condition() && fix.weakness.object == *service);
        self.unfixable.contains(service) || has_question && !self.asks_questions && metric.ends_with("downtime")
    }

    fn suspected_causes(&self, sample: &ClusterRunResults) -> Hypotheses {
        let missed = self
            .goals
            .iter()
            .filter(|goal| goal.needs_improvement && !is_derived(goal) && sample.gap_to_goal(goal, 1.0) > 0.0);
        let mut metrics: Vec<&str> = missed.map(|goal| goal.objective.measure.as_str()).collect();
        for diagnosis in &sample.diagnoses {
            if diagnosis
                .causes()
                .first()
                .is_some_and(|main| main.parts.iter().all(|it| self.is_left_to_owner(&it.subject, &diagnosis.metric)))
            {
                metrics.retain(|metric| *metric != diagnosis.metric);
            }
        }
        Hypotheses::new(&sample.model, sample.diagnoses.iter(), &metrics)
    }

    /// Finds the next change to apply. Each batch has the proposals for one suspected cause, and the batches are tested
    /// in order. Returns the best proposal of the first batch that contains an improvement.
    ///
    /// If no proposal helps alone, several are tested together. The last resort is a proposal that unblocks a stalled
    /// update.
    fn find_next_step(
        &mut self,
        batches: &[ProposalBatch],
        sample: &ClusterRunResults,
    ) -> Result<Option<CandidateStep>, StudyError> {
        let (from, mut failed, mut unblocking) = (self.current_version.clone(), Vec::new(), None);
        for batch in batches {
            let proposals = self.untried_proposals(batch);
            let mut steps = self.try_each(&from, &proposals, &batch.hypothesis, sample)?;
            if let Some(best) = change_impact::best_step_index(&steps) {
                return Ok(Some(steps.swap_remove(best)));
            }
            if let Some(step) = steps.iter().find(|step| step.impact.has_harmful_side_effect())
                && let Some(further) = self.try_follow_up_changes(step, &batch.hypothesis, sample)?
            {
                return Ok(Some(further));
            }
            self.rejected_changes.extend(proposals.iter().map(Proposal::sets));
            if unblocking.is_none() {
                let unblocks = |step: &CandidateStep| {
                    step.impact.unblocks_update(
                        step.version.changes.last().is_some_and(|it| it.kind().has(Trait::CausesDowntime)),
                    )
                };
                unblocking = steps.iter().position(unblocks).map(|at| steps.remove(at));
            }
            let is_harmless = |step: &CandidateStep| !step.impact.is_harmful();
            let first = steps.into_iter().find(is_harmless).and_then(|mut step| step.version.changes.pop());
            let is_diagnosed = matches!(batch.hypothesis.urgency, Urgency::MissedObjective | Urgency::NormalBehavior);
            failed.extend(first.filter(|it| is_diagnosed && it.kind().effort != Effort::Workaround));
        }
        Ok(self.try_together(&failed, sample)?.or(unblocking))
    }

    /// Tests the combination of changes that had no effect individually. Pruning later drops its unnecessary parts.
    fn try_together(
        &mut self,
        proposals: &[Proposal],
        before: &ClusterRunResults,
    ) -> Result<Option<CandidateStep>, StudyError> {
        let changes =
            proposals.iter().fold(self.current_version.changes.clone(), |all, it| with_proposal_merged(&all, it));
        let Some(version) = (proposals.len() > 1).then(|| self.load_version(changes)).flatten() else {
            return Ok(None);
        };
        let Some(results) = self.run_version(&version)? else { return Ok(None) };
        let impact = self.measure_impact(before, &results, &set_arguments_of(proposals), None);
        Ok(impact.is_improvement().then_some(CandidateStep { version, results, impact }))
    }

    /// Returns the proposals of a batch that have not been rejected and can affect a failing metric.
    fn untried_proposals(&self, batch: &ProposalBatch) -> Vec<Proposal> {
        let can_help = |sets: &[String]| self.goals.iter().any(|it| it.needs_improvement && it.is_affected_by(sets));
        let is_new =
            |proposal: &&Proposal| !self.rejected_changes.contains(&proposal.sets()) && can_help(&proposal.sets());
        // A question may unmask a problem that a safe change solves.
        let allows_safe = !self.asks_questions || !self.current_version.changes.is_empty();
        let to_test = |proposal: &Proposal| {
            // A weakness whose fix awaits the owner's decision gets no other edit for the same cause.
            let proposal = proposal.without_exempt(&|cause, edited| {
                let mut asked = self.derived.iter().filter(|fix| fix.has_condition() && fix.weakness.kind == cause);
                asked.any(|fix| edited.concerns_any(std::slice::from_ref(&fix.weakness.object)))
            })?;
            let question = proposal.part(true).filter(|_| self.asks_questions);
            question.or_else(|| proposal.part(false).filter(|_| allows_safe))
        };
        batch.proposals.iter().filter_map(to_test).filter(|it| is_new(&it)).collect()
    }

    /// Tests remedies for the side effects of the change in `step`, on top of that change. For example, a larger
    /// resource request can make pods unschedulable.
    fn try_follow_up_changes(
        &mut self,
        step: &CandidateStep,
        hypothesis: &Hypothesis,
        before: &ClusterRunResults,
    ) -> Result<Option<CandidateStep>, StudyError> {
        let missed = self.goals.iter().filter(|goal| step.results.gap_to_goal(goal, 1.0) > 0.0);
        let metrics: Vec<&str> = missed.map(|goal| goal.objective.measure.as_str()).collect();
        let mut hypotheses = Hypotheses::new(&step.results.model, step.results.diagnoses.iter(), &metrics);
        hypotheses
            .retain(|new| new.attributed_loss(&step.results.diagnoses) > 2.0 * new.attributed_loss(&before.diagnoses));
        for batch in
            hypotheses.proposal_batches(&step.results.model, step.results.demand()).iter().take(FOLLOW_UP_CAUSES_MAX)
        {
            let mut steps = self.try_each(&step.version, &batch.proposals, hypothesis, before)?;
            if let Some(best) = change_impact::best_step_index(&steps) {
                return Ok(Some(steps.swap_remove(best)));
            }
        }
        Ok(None)
    }

    /// Applies each proposal separately to the version `from`, simulates that cluster, and compares the results with
    /// `before`.
    fn try_each(
        &mut self,
        from: &ModifiedCluster,
        proposals: &[Proposal],
        hypothesis: &Hypothesis,
        before: &ClusterRunResults,
    ) -> Result<Vec<CandidateStep>, StudyError> {
        let mut versions: Vec<ModifiedCluster> = Vec::new();
        for proposal in proposals.iter().take(TESTED_CHANGES_MAX.saturating_sub(self.tested_change_count)) {
            let Some(version) = self.apply_proposal(from, proposal) else { continue };
            if versions.iter().all(|other| other.sets() != version.sets()) {
                versions.push(version);
            }
        }
        let (samples, earlier) = (self.run_versions(&versions)?, self.current_version.sets());
        let mut steps = Vec::new();
        for (version, sample) in versions.into_iter().zip(samples) {
            self.last_tested_by_kind.extend(version.changes.last().map(|change| (change.remedy, change.description())));
            self.tested_change_count += 1;
            let new: Vec<String> = version.sets().into_iter().filter(|set| !earlier.contains(set)).collect();
            let progress = self.measure_impact(before, &sample, &new, Some(hypothesis));
            if let ([only], true) = (&version.changes[..], from.changes.is_empty()) {
                self.record_alternative(only, progress);
            }
            steps.push(CandidateStep { version, results: sample, impact: progress });
        }
        Ok(steps)
    }

    /// Returns the version `from` with `proposal` applied. If the user's files reject some of the proposal's settings,
    /// applies only the others. Returns `None` if the model stays the same.
    fn apply_proposal(&self, from: &ModifiedCluster, proposal: &Proposal) -> Option<ModifiedCluster> {
        let proposal = if self.asks_questions { proposal.clone() } else { proposal.part(false)? };
        let load = |sets: &[String]| self.load(&[&from.sets(), sets].concat());
        let proposal = applicable_part(&proposal, &self.original_model, &from.model, &load)?;
        self.load_version(with_proposal_merged(&from.changes, &proposal))
    }

    fn load(&self, sets: &[String]) -> Option<Model> {
        load_for_objectives_of(&self.original_model, self.load_model, sets)
    }

    fn load_version(&self, changes: Vec<Proposal>) -> Option<ModifiedCluster> {
        if changes.is_empty() {
            return Some(ModifiedCluster { changes, model: Arc::clone(&self.original_model) });
        }
        let model = self.load(&set_arguments_of(&changes)).filter(|it| !adds_obstacle(&self.original_model, it))?;
        Some(ModifiedCluster { model: Arc::new(model), changes })
    }

    fn task_for(&self, version: &ModifiedCluster) -> Task {
        let task =
            Task::new(&version.model, self.runner.options).with_exact_runs(self.runs_per_zone).without_case_details();
        let collection = self.original_collection.filter(|_| version.changes.is_empty());
        Task { seed: self.seed, metric_collection: collection.unwrap_or(task.metric_collection), ..task }
    }

    /// Returns the results of running a version, or `None` if too few runs are left in the budget.
    fn run_version(&mut self, version: &ModifiedCluster) -> Result<Option<Rc<ClusterRunResults>>, StudyError> {
        Ok(self.run_versions(std::slice::from_ref(version))?.pop())
    }

    /// Returns the results of running each of `versions`, in order, and caches them. If the run budget is exhausted,
    /// the results of the last versions are missing.
    fn run_versions(&mut self, versions: &[ModifiedCluster]) -> Result<Vec<Rc<ClusterRunResults>>, StudyError> {
        let (mut keys, mut missing, mut tasks) = (Vec::new(), Vec::new(), Vec::new());
        for version in versions {
            let key = (version.sets(), self.runs_per_zone);
            if !self.cached_results.contains_key(&key) {
                let cost = self.runs_per_zone.saturating_mul(version.model.zones_judged() as u32);
                let Some(left) = self.runs_left.checked_sub(cost) else { break };
                self.runs_left = left;
                missing.push(key.clone());
                tasks.push(self.task_for(version));
            }
            keys.push(key);
        }
        let taken = ClusterRunResults::run_all(&tasks, self.runner)?;
        self.cached_results.extend(missing.into_iter().zip(taken.into_iter().map(Rc::new)));
        Ok(keys.iter().map(|key| Rc::clone(&self.cached_results[key])).collect())
    }
}
