//! The library entry point of `ekssim advise`. It evaluates the unchanged cluster, searches for changes, and confirms
//! the chosen changes on runs with a different seed.

use super::acceptance::TestedFix;
use super::goals::Goal;
use super::modified_cluster::ModifiedCluster;
use super::paired::{Comparison, Effect, MIN_PAIRS_FOR_INTERVAL};
use super::remedies::{EditedObject, Proposal, Trait};
use super::search::{Alternative, FullRunResults, MarginalEffect, ModelLoader, Search};
use crate::studies::{Runner, StudyDefinition, StudyResult};
use crate::trial::{Outcomes, Task};
use crate::{PlannedRuns, RunOptions, StoppingRule};
use reports::blast_radius::BlastRadius;
use reports::diagnosis::{Cause, Diagnosis};
use reports::internal::answer::{Action, Entry, Label};
use reports::internal::causes::RemedyId;
use reports::{Question, VerdictStatus, judge_all};
use sim_eks::Model;
use sim_eks::record::DetailedRecord;
use sim_kernel::internal::CompactSort;
use sim_study::internal::worst_verdict;
use sim_study::{Estimate, Findings, StudyError};
use std::sync::Arc;

/// The maximum number of rounds. Each round searches for changes and then confirms them.
const SEARCH_ROUNDS_MAX: u64 = 3;
/// The offset between the seeds of successive confirmation runs. The offset is large to avoid the small seeds that
/// users typically choose.
const CONFIRMATION_SEED_OFFSET: u64 = 1_000_003;

/// Searches for changes that make a cluster meet its objectives and keep its services up.
pub struct Advisor<'a> {
    model: Arc<Model>,
    load_variation: ModelLoader<'a>,
}

/// The changes that an [`Advisor`] recommends, and their effect.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Advice {
    /// The assessment of the unchanged cluster.
    pub before: Assessment,
    /// The changes to make together, in the order in which their `--set` arguments must be applied. The list is empty
    /// if no change is needed or no change helps.
    pub changes: Vec<Recommendation>,
    /// Further changes that helped on top of `changes`, but that only the cluster's owner can tell are safe.
    pub questions: Vec<Question>,
    /// The assessment of the cluster with all changes applied. Its runs use a different seed than the search did.
    /// `None` if there are no changes.
    pub after: Option<Assessment>,
    /// The increase of the monthly cost with all changes, in US dollars.
    pub usd_a_month: f64,
    /// The services, as `namespace/name`, that go down without the changes and stay up with them.
    pub kept_up: Vec<String>,
    /// The names of the changes that were tested and rejected.
    pub rejected: Vec<String>,
    /// The significant effect of the changes on each objective. Empty if there are no changes.
    pub(super) effects: Vec<Option<Effect>>,
    /// The paired difference in each objective's metric. Empty if there are no changes.
    pub(super) differences: Vec<Option<Estimate>>,
    pub(super) alternatives: Vec<Alternative>,
    /// The services that still go down with the changes, but no longer exceed their limit.
    pub(super) brought_within_limit: Vec<String>,
    study_result: StudyResult,
}

/// The verdict on one version of the cluster, with its metrics and their diagnoses.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Assessment {
    /// The simulated model. If the faults were tested in every zone, they target the zone with the worst result.
    pub model: Arc<Model>,
    /// The random seed of the runs.
    pub seed: u64,
    /// The verdict on all objectives together.
    pub verdict: Option<VerdictStatus>,
    /// The metrics for a fault in the zone with the worst result.
    pub findings: Findings,
    /// The diagnosis of each objective's metric, for a fault in the zone with the worst result.
    pub diagnoses: Vec<Diagnosis>,
    /// The services that go down for a fault in any of the tested zones.
    pub blast_radius: BlastRadius,
    /// The detailed records of some runs, one for each simulated assignment of the control plane's instances to zones.
    pub records: Vec<DetailedRecord>,
    /// What happened to each service in each run.
    pub(super) outcomes: Outcomes,
    /// The diagnoses for a fault in each of the other zones, which had better results.
    pub(super) other_zone_diagnoses: Vec<Diagnosis>,
    /// The metrics for a fault in each tested zone.
    pub(super) findings_by_zone: Vec<Findings>,
    /// The indices of the objectives that the recommended changes cannot affect. These objectives were not evaluated
    /// again, and their verdicts are copied from the unchanged cluster.
    pub(super) carried_over_objectives: Vec<usize>,
}

/// One recommended change.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Recommendation {
    /// The description, such as `add a NAT gateway in each zone`.
    pub name: String,
    /// The `--set` arguments that apply the change.
    pub sets: Vec<String>,
    /// The diagnosed cause that the change addresses.
    pub cause: Cause,
    /// The increase of the monthly cost, in US dollars.
    pub usd_a_month: f64,
    /// Whether the change also has a cost that is not simulated, such as a database standby.
    pub has_other_costs: bool,
    /// The drawback, as a sentence without a final period.
    pub drawback: String,
    /// The names of all objects that the change edits.
    pub objects: Vec<String>,
    /// The checks and preparations to complete before making the change. Each entry names all workloads that it applies
    /// to.
    pub check_first: Vec<String>,
    /// Whether the change is needed to meet an objective. If false, the change only prevents service outages.
    pub serves_objectives: bool,
    remedy: RemedyId,
    pub(in crate::studies) edited: Vec<EditedObject>,
    /// The same as `name`, unless that lists very many objects.
    short_name: String,
}

impl Recommendation {
    /// Returns whether this kind of change can remove `cause`.
    pub(in crate::studies) fn is_remedy_for(&self, cause: Cause) -> bool {
        cause.info().remedies.contains(&self.remedy)
    }

    /// Returns the change as it is on a first screen.
    pub(in crate::studies) fn to_action(&self) -> Action {
        let cost = super::format_cost(self.usd_a_month, self.has_other_costs);
        Action { text: self.short_name.clone(), cost, check: self.drawback.clone(), ..Action::default() }
    }

    /// Returns the entry for `action`, which is this change. Its account names every object.
    pub(in crate::studies) fn entry(&self, action: Action) -> Entry {
        let in_full = format!("{}, {}. {}", self.name, action.cost, action.check);
        Entry::action(Label::Fix, action).in_full(in_full)
    }
}

impl<'a> Advisor<'a> {
    /// Creates an advisor for `model`. `resolve` loads the same model with additional `--set` arguments, as
    /// [`crate::studies::Source::model_variation`] does. `resolve` must return `None` if the arguments are invalid.
    pub fn new(model: Model, resolve: &'a dyn Fn(&[String]) -> Option<Model>) -> Self {
        Advisor { model: Arc::new(model.without_variants()), load_variation: resolve }
    }

    /// Searches for changes, confirms them, and returns the advice.
    ///
    /// # Errors
    /// Fails in the same cases as [`crate::study`].
    pub fn advise(&self, options: &RunOptions<'_>) -> Result<Advice, StudyError> {
        let runner = Runner::new(options)?;
        let before = Assessment::evaluate(&self.model, options.seed, &runner)?;
        let mut search = Search::new(&self.model, self.load_variation, &runner, u32::MAX);
        let mut after: Option<Assessment> = None;
        for attempt in 1..=SEARCH_ROUNDS_MAX {
            let last = after.as_ref().unwrap_or(&before);
            if !search.find_fixes(&last.evidence(), last.seed)? {
                break;
            }
            after = Some(evaluate_changes(&search, &before, confirmation_seed(options.seed, attempt), &runner)?);
        }
        let run_unchanged = |after: &Option<Assessment>, search: &Search<'_>| {
            after.as_ref().map(|after| self.run_without_changes(&before, after, search, &runner)).transpose()
        };
        let mut unchanged = run_unchanged(&after, &search)?;
        if let (Some(without), Some(changed)) = (&unchanged, &after)
            && search.drop_unconfirmed_changes(&Comparison { unchanged: without, changed })?
        {
            let seed = confirmation_seed(options.seed, SEARCH_ROUNDS_MAX + 1);
            after = (!search.current_version.changes.is_empty())
                .then(|| evaluate_changes(&search, &before, seed, &runner))
                .transpose()?;
            unchanged = run_unchanged(&after, &search)?;
        }
        if let Some(changed) = &mut after {
            let is_missed_without = before.verdict == Some(VerdictStatus::Missed);
            // The changes whose benefit was not confirmed are already dropped.
            let fix = TestedFix { model: &changed.model, is_missed_without, verdict: changed.verdict, helps: true };
            match fix.accept() {
                Some(accepted) => changed.verdict = accepted.verdict,
                None => {
                    search.discard_changes();
                    after = None;
                }
            }
        }
        let is_applied = |remedy: &RemedyId| search.current_version.changes.iter().any(|it| it.remedy == *remedy);
        let (mut effects, mut kept_up, mut brought_within_limit) = (Vec::new(), Vec::new(), Vec::new());
        let mut differences = Vec::new();
        if let (Some(unchanged), Some(changed)) = (&unchanged, &after) {
            let comparison = Comparison { unchanged, changed };
            effects = self.model.objectives.iter().map(|objective| comparison.effect_on(objective)).collect();
            differences = self.model.objectives.iter().map(|objective| comparison.difference_in(objective)).collect();
            // Credit the changes only for outages that occur with both seeds. An outage that occurs with only one seed
            // may have disappeared by chance.
            let down_before = before.outcomes.services_down();
            let was_down = |name: &String| search.services_down_before.contains(name) || down_before.contains(name);
            kept_up = comparison.kept_up();
            kept_up.retain(|name| was_down(name) && !search.services_down_after.contains(name));
            kept_up.compact_sort();
            brought_within_limit = comparison.brought_within_limit();
            brought_within_limit.retain(|name| was_down(name) && !kept_up.contains(name));
        }
        let last = after.as_ref().unwrap_or(&before);
        let mut advice = Advice {
            questions: search.find_questions(&last.evidence(), last.seed, u32::MAX)?,
            changes: recommendations(&search),
            usd_a_month: search.added_monthly_cost_usd,
            kept_up,
            effects,
            differences,
            alternatives: search.alternatives.clone(),
            brought_within_limit,
            rejected: search
                .last_tested_by_kind
                .iter()
                .filter(|(remedy, _)| !is_applied(remedy))
                .map(|(_, name)| name.clone())
                .collect(),
            study_result: StudyResult::default(),
            before,
            after,
        };
        advice.rejected.compact_sort();
        advice.study_result = super::output::build_result(&advice);
        Ok(advice)
    }

    /// Runs the unchanged cluster with the seed of `after`, for a paired comparison. A few runs are enough if every
    /// pair confirms the effect of the changes. Otherwise it runs one batch, which is enough because most of the noise
    /// cancels out within a pair.
    fn run_without_changes(
        &self,
        before: &Assessment,
        after: &Assessment,
        search: &Search<'_>,
        runner: &Runner<'_>,
    ) -> Result<Assessment, StudyError> {
        let batch = after.findings.replications.clamp(1, StoppingRule::FIRST);
        if batch > MIN_PAIRS_FOR_INTERVAL && matches!(runner.options.runs, StoppingRule::UntilDecided { .. }) {
            let unchanged = after.repeat_without_changes(&self.model, MIN_PAIRS_FOR_INTERVAL, runner)?;
            let sets = search.current_version.sets();
            let goals: Vec<&Goal> = search.goals.iter().filter(|goal| goal.is_affected_by(&sets)).collect();
            if (Comparison { unchanged: &unchanged, changed: after }).confirms_all_changes_since(before, &goals) {
                return Ok(unchanged);
            }
        }
        after.repeat_without_changes(&self.model, batch, runner)
    }
}

/// Returns a new seed for the runs that confirm the search's changes. Reusing a seed would overstate the benefit,
/// because the search has chosen the changes that did best with that seed.
pub(super) fn confirmation_seed(seed: u64, attempt: u64) -> u64 {
    seed.wrapping_add(attempt * CONFIRMATION_SEED_OFFSET)
}

/// Evaluates the cluster with the search's current changes, using the full number of replications.
///
/// An objective keeps its verdict from `before` if that verdict is conclusive and the changes cannot affect the
/// objective. This saves time, because an objective such as API availability often needs many runs.
fn evaluate_changes(
    search: &Search<'_>,
    before: &Assessment,
    seed: u64,
    runner: &Runner<'_>,
) -> Result<Assessment, StudyError> {
    let (ModifiedCluster { model, .. }, sets) = (&search.current_version, search.current_version.sets());
    let judgements = judge_all(&model.objectives, &before.findings);
    let can_carry_over = |index: &usize| {
        matches!(judgements[*index].outcome, VerdictStatus::Met | VerdictStatus::Missed)
            && !search.goals[*index].is_affected_by(&sets)
    };
    let (mut carried_over, mut to_judge): (Vec<usize>, Vec<usize>) = (0..judgements.len()).partition(can_carry_over);
    if to_judge.is_empty() {
        std::mem::swap(&mut carried_over, &mut to_judge);
    }
    let mut with_fewer_objectives = Model::clone(model);
    with_fewer_objectives.objectives = to_judge.iter().map(|index| model.objectives[*index].clone()).collect();
    let mut after = Assessment::evaluate(&Arc::new(with_fewer_objectives), seed, runner)?;
    Arc::make_mut(&mut after.model).objectives.clone_from(&model.objectives);
    for judgement in carried_over.iter().map(|index| &judgements[*index]) {
        after.findings.decisions.push(judgement.decision.clone());
        after.diagnoses.extend(Diagnosis::find(&before.diagnoses, &judgement.objective.measure).cloned());
    }
    after.verdict = worst_verdict(judge_all(&model.objectives, &after.findings).iter().map(|it| it.outcome));
    Ok(Assessment { carried_over_objectives: carried_over, ..after })
}

pub(super) fn recommendations(search: &Search<'_>) -> Vec<Recommendation> {
    let changes = search.current_version.changes.iter();
    changes.map(|change| recommendation(change, search.effects_by_kind.get(&change.remedy))).collect()
}

pub(super) fn recommendation(change: &Proposal, effect: Option<&MarginalEffect>) -> Recommendation {
    Recommendation {
        name: change.description(),
        short_name: change.short_description(),
        sets: change.sets(),
        cause: change.cause,
        usd_a_month: effect.map_or(0.0, |effect| effect.added_monthly_cost_usd),
        has_other_costs: change.kind().has(Trait::UnsimulatedCost),
        drawback: change.drawback(),
        objects: change.object_names(),
        check_first: change.cautions(|names| names.join(", ")),
        serves_objectives: effect.is_none_or(|effect| effect.is_required_by_objective),
        remedy: change.remedy,
        edited: change.edited_objects(),
    }
}

impl StudyDefinition for Advisor<'_> {
    /// Returns the runs of the unchanged cluster. The runs of the search are not known in advance, because they depend
    /// on the diagnosis of the unchanged cluster.
    fn work(&self, options: &RunOptions<'_>) -> PlannedRuns {
        PlannedRuns::of_independent_tasks(vec![Task::new(&self.model, options)])
    }

    fn answer(&self, options: &RunOptions<'_>) -> Result<StudyResult, StudyError> {
        Ok(self.advise(options)?.answer())
    }
}

impl Advice {
    /// Returns the `--set` arguments of all changes, in order.
    pub fn sets(&self) -> Vec<String> {
        self.changes.iter().flat_map(|change| change.sets.iter().cloned()).collect()
    }

    /// Returns the assessment of the cluster with the changes applied, or of the unchanged cluster if there are none.
    pub fn result(&self) -> &Assessment {
        self.after.as_ref().unwrap_or(&self.before)
    }

    /// Returns the verdict with the changes applied.
    pub fn verdict(&self) -> Option<VerdictStatus> {
        self.result().verdict
    }

    /// Returns the advice as a study result, which every output format can render.
    pub fn answer(&self) -> StudyResult {
        self.study_result.clone()
    }
}

impl Assessment {
    fn evaluate(model: &Arc<Model>, seed: u64, runner: &Runner<'_>) -> Result<Assessment, StudyError> {
        Assessment::of_task(&Task { seed, ..Task::new(model, runner.options) }, runner)
    }

    /// Runs `original`, which is the cluster without the changes, with the seed and the objectives of this
    /// assessment's own runs.
    pub(super) fn repeat_without_changes(
        &self,
        original: &Arc<Model>,
        runs: u32,
        runner: &Runner<'_>,
    ) -> Result<Assessment, StudyError> {
        let mut model = Model::clone(original);
        for index in self.carried_over_objectives.iter().rev() {
            model.objectives.remove(*index);
        }
        let task = Task { seed: self.seed, ..Task::new(&Arc::new(model), runner.options) };
        Assessment::of_task(&task.with_exact_runs(runs).without_case_details(), runner)
    }

    pub(super) fn of_task(task: &Task, runner: &Runner<'_>) -> Result<Assessment, StudyError> {
        let trial = runner.run_task(task)?;
        let zones = std::iter::once(&trial.findings).chain(trial.other_zones.iter().map(|zone| &zone.findings));
        let mut findings_by_zone: Vec<Findings> = zones.cloned().collect();
        // The estimates for each placement of the control plane are large, and comparisons do not use them.
        findings_by_zone.iter_mut().flat_map(|zone| &mut zone.cases).for_each(|case| case.measures = Vec::new());
        Ok(Assessment {
            model: trial.model,
            seed: task.seed,
            findings_by_zone,
            verdict: trial.verdict,
            findings: trial.findings,
            diagnoses: trial.diagnoses,
            blast_radius: trial.blast_radius,
            outcomes: trial.outcomes,
            records: trial.records,
            other_zone_diagnoses: trial.other_zones.into_iter().flat_map(|zone| zone.diagnoses).collect(),
            carried_over_objectives: Vec::new(),
        })
    }

    pub(super) fn evidence(&self) -> FullRunResults<'_> {
        FullRunResults {
            findings: &self.findings,
            diagnoses: self.diagnoses.iter().chain(&self.other_zone_diagnoses).collect(),
            services_down: self.outcomes.services_down(),
        }
    }
}
