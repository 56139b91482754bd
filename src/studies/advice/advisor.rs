//! The library entry point of `ekssim advise`. It evaluates the unchanged cluster, searches for changes, and confirms
//! the chosen changes on runs with a different seed.

use crate::runs::trial::Task;
use crate::runs::{PlannedRuns, Runner};
use crate::studies::shared::fixes::acceptance::TestedFix;
use crate::studies::shared::fixes::goals::Goal;
use crate::studies::shared::fixes::modified_cluster::ModifiedCluster;
use crate::studies::shared::fixes::paired::{Comparison, Effect, MIN_PAIRS_FOR_INTERVAL};
use crate::studies::shared::fixes::recommendation::recommendations;
use crate::studies::shared::fixes::search::{Alternative, ModelLoader, Search, loader_at_load_of};
use crate::studies::shared::fixes::{Assessment, Recommendation, WeaknessPatch};
use crate::studies::shared::observer::Observer;
use crate::studies::{StudyDefinition, StudyResult};
use crate::{RunOptions, StoppingRule};
use reports::diagnosis::Diagnosis;
use reports::{Question, VerdictStatus, judge_all};
use sim_eks::Model;
use sim_eks::spec::Spec;
use sim_kernel::CompactSort;
use sim_study::{Estimate, StudyError, worst_verdict};
use std::sync::Arc;

/// The offset of the seed of the confirming runs. It is large to avoid the small seeds that users typically choose.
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
    pub(super) patches: Vec<WeaknessPatch>,
    pub(super) alternatives: Vec<Alternative>,
    /// The services that still go down with the changes, but no longer exceed their limit.
    pub(super) brought_within_limit: Vec<String>,
    study_result: StudyResult,
}

impl<'a> Advisor<'a> {
    /// Creates an advisor for `model`. `resolve` loads the same model with additional `--set` arguments, as
    /// [`crate::studies::shared::Source::model_variation`] does. `resolve` must return `None` if the arguments are invalid.
    pub fn new(model: Model, resolve: &'a dyn Fn(&[String]) -> Option<Model>) -> Self {
        Advisor { model: Arc::new(reports::diagnosis::scope::base_scenario(model)), load_variation: resolve }
    }

    /// Searches for changes, confirms them, and returns the advice.
    ///
    /// # Errors
    /// Fails in the same cases as [`crate::study_model`].
    pub fn advise(&self, options: &RunOptions<'_>) -> Result<Advice, StudyError> {
        let runner = Runner::new(options)?;
        let before = Assessment::evaluate(&self.model, options.seed, &runner)?;
        let quiet =
            Spec::of(&before.model).quiet_hour().and_then(|_| scenarios::quiet_hour::in_quiet_hour(&self.model));
        let on_worst_node = before.model.objects.workload_on_worst_node;
        let judged = Arc::new(crate::runs::trial::with_node_of(quiet.as_ref().unwrap_or(&self.model), on_worst_node));
        let load = loader_at_load_of(&judged, self.load_variation);
        let mut search = Search::new(&judged, &load, &runner, u32::MAX);
        let (mut after, mut unchanged) = (None, None);
        if search.find_fixes(&before.evidence())? {
            let changed = evaluate_changes(&search, &before, confirmation_seed(options.seed), &runner)?;
            let without = self.run_without_changes(&before, &changed, &search, &runner)?;
            let is_missed_without = [&before, &without].iter().any(|it| it.verdict == Some(VerdictStatus::Missed));
            match (TestedFix { model: &changed.model, is_missed_without, verdict: changed.verdict, helps: true })
                .accept()
            {
                Some(fix) => (after, unchanged) = (Some(Assessment { verdict: fix.verdict, ..changed }), Some(without)),
                None => search.object_to_all(&changed.describe_new_miss()),
            }
        }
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
            patches: std::mem::take(&mut search.patches),
            usd_a_month: search.added_monthly_cost_usd,
            kept_up,
            effects,
            differences,
            alternatives: search.alternatives.clone(),
            brought_within_limit,
            rejected: search
                .last_tested_by_kind
                .iter()
                .filter(|(remedy, _)| search.current_version.changes.iter().all(|it| it.remedy != **remedy))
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
pub(super) fn confirmation_seed(seed: u64) -> u64 {
    seed.wrapping_add(CONFIRMATION_SEED_OFFSET)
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
    // The changes must hold for every node, and not only for the one that showed the miss.
    let mut with_fewer_objectives = crate::runs::trial::with_node_of(model, None);
    with_fewer_objectives.objectives = to_judge.iter().map(|index| model.objectives[*index].clone()).collect();
    let mut after = Assessment::evaluate(&Arc::new(with_fewer_objectives), seed, runner)?;
    Arc::make_mut(&mut after.model).objectives.clone_from(&model.objectives);
    if carried_over.iter().any(|index| judgements[*index].outcome == VerdictStatus::Missed) {
        // Assumed replica counts must explain the misses that are carried over, and any others too.
        let (earlier, names) = (&before.blast_radius.assumed_replicas, &mut after.blast_radius.assumed_replicas);
        match earlier.is_empty() || names.is_empty() && after.verdict == Some(VerdictStatus::Missed) {
            true => names.clear(),
            false => names.clone_from(earlier),
        }
    }
    for judgement in carried_over.iter().map(|index| &judgements[*index]) {
        after.findings.decisions.push(judgement.decision.clone());
        after.diagnoses.extend(Diagnosis::find(&before.diagnoses, &judgement.objective.measure).cloned());
    }
    after.verdict = worst_verdict(
        reports::diagnosis::verdict::judge_deciding(&model.objectives, &after.findings).iter().map(|it| it.outcome),
    );
    Ok(Assessment { carried_over_objectives: carried_over, ..after })
}

impl StudyDefinition for Advisor<'_> {
    /// Returns the runs of the unchanged cluster. The runs of the search are not known in advance, because they depend
    /// on the diagnosis of the unchanged cluster.
    fn work(&self, options: &RunOptions<'_>) -> PlannedRuns {
        PlannedRuns::of_independent_tasks(vec![Task::new(&self.model, options)])
    }

    fn answer(&self, options: &RunOptions<'_>, _: Observer<'_>) -> Result<StudyResult, StudyError> {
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

    /// Returns the verdict with the changes applied, as [`crate::Report::outcome`] defines it.
    pub fn verdict(&self) -> Option<VerdictStatus> {
        super::output::judged(self.result()).verdict()
    }

    /// Returns the advice as a study result, which every output format can render.
    pub fn answer(&self) -> StudyResult {
        self.study_result.clone()
    }
}
