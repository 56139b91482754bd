//! Finds the weaknesses that one scenario shows, and tests their fixes in the placements that showed them.

use super::{FullRunResults, MarginalEffect, Search};
use crate::runs::run_source::with_metric_collection;
use crate::runs::trial::{RunOutcomes, Task, replications_that_miss};
use crate::studies::shared::fixes::derivation::{DerivedFix, Symptom, derive, merged, with_workloads};
use crate::studies::shared::fixes::goals::Goal;
use crate::studies::shared::fixes::objections::{
    CONFLICT, NOT_ENOUGH, SMALLER_HARM_FRACTION, blame, is_new, predates_every_fix,
};
use crate::studies::shared::fixes::patch::WeaknessPatch;
use crate::studies::shared::fixes::prices::Prices;
use crate::studies::shared::impact::Impact;
use crate::studies::shared::naming::{Disruption, Layout, name_by_configuration};
use crate::studies::shared::remedies::has_node_drains;
use crate::studies::shared::root_cause::WeaknessId;
use reports::diagnosis::Subject;
use sim_eks::record::{DetailedRecord, HarmKind};
use sim_eks::spec::ServiceGraph;
use sim_eks::{Model, ModelRun};
use sim_kernel::{SortedMap, SortedSet};
use sim_study::{RunCache, StudyError, recorded};
use std::sync::Arc;

/// The harmful placements in which weaknesses are looked for. More follow while a service's outage is not among them.
const SURVEYED_PLACEMENTS: usize = 6;
const SURVEYED_PLACEMENTS_MAX: usize = 18;
/// The placements in which the fix of each weakness is tested.
const TESTED_PLACEMENTS: usize = 2;

/// An impact in one run.
pub(super) struct Seen {
    replication: u32,
    pub impact: Impact,
    /// Whether it misses a limit. The others are long outages that no limit forbids.
    pub is_miss: bool,
}

impl Seen {
    /// Returns whether a weakness did not show in `before` because another one harmed the same service for longer.
    fn was_hidden_in(&self, before: &[Seen]) -> bool {
        let hides = |other: &Seen| {
            (other.replication, &other.impact.service) == (self.replication, &self.impact.service)
                && other.is_miss
                && other.impact.harm == self.impact.harm
                && other.impact.harm_s() > self.impact.harm_s()
        };
        let id = &self.impact.cause.id;
        predates_every_fix(id.kind) && with_cause(before, id).next().is_none() && before.iter().any(hides)
    }
}

/// Returns whether a goal is about harm to services.
pub(super) fn is_derived(goal: &Goal) -> bool {
    HarmKind::ALL.iter().any(|harm| harm.metric() == goal.objective.measure)
}

fn with_cause<'s>(seen: &'s [Seen], id: &'s WeaknessId) -> impl Iterator<Item = &'s Seen> {
    seen.iter().filter(move |it| it.impact.cause.id == *id)
}

impl Search<'_> {
    /// Gives each weakness in `evidence` its fix, and makes the recommended ones the current changes.
    pub(super) fn fix_weaknesses(&mut self, evidence: &FullRunResults<'_>) -> Result<(), StudyError> {
        let mut before = self.survey(evidence)?;
        let mut fixes = self.fixes_for(&before);
        let mut left = self.test(&mut fixes, false, &before)?;
        let hidden = Vec::from_iter(left.extract_if(.., |it| it.was_hidden_in(&before)));
        if !hidden.is_empty() {
            before.extend(hidden);
            fixes = self.fixes_for(&before);
            left = self.test(&mut fixes, false, &before)?;
        }
        let after = [left, self.test(&mut fixes, true, &before)?];
        self.prices = Prices::of(&fixes, &|sets| self.load(sets), self.runner)?;
        for fix in &fixes {
            let worst = with_cause(&before, &fix.weakness).map(|it| &it.impact);
            let Some(worst) = worst.max_by(|a, b| a.harm_s().total_cmp(&b.harm_s())) else { continue };
            let problem = format!("{}, so {}", worst.cause.text, worst.describe());
            let effect = fix
                .objection
                .clone()
                .unwrap_or_else(|| describe_effect(worst, &after[usize::from(fix.has_condition())]));
            WeaknessPatch::new(fix, problem, effect, self.prices.of_fix(&fix.weakness)).add_to(&mut self.patches);
        }
        let recommended = || fixes.iter().filter(|fix| fix.is_recommended());
        if let Some(version) = self.load_version(merged(recommended())) {
            for change in &version.changes {
                let mut own = recommended().filter(|fix| fix.changes.iter().any(|it| it.remedy == change.remedy));
                let effect = MarginalEffect {
                    added_monthly_cost_usd: self.prices.by_remedy[&change.remedy],
                    is_required_by_objective: own.any(|fix| with_cause(&before, &fix.weakness).any(|it| it.is_miss))
                        || self
                            .goals
                            .iter()
                            .any(|it| it.needs_improvement && !is_derived(it) && it.is_affected_by(&change.sets())),
                };
                self.effects_by_kind.insert(change.remedy, effect);
                self.record_derived_alternative(change);
            }
            self.current_version = version;
        }
        let own = before.iter().filter(|it| it.is_miss && it.impact.is_caused_by_root()).map(|it| &it.impact.cause.id);
        self.unfixable =
            own.filter(|id| fixes.iter().all(|fix| fix.weakness != **id)).map(|id| id.object.clone()).collect();
        (self.derived, self.seen) = (fixes, before);
        Ok(())
    }

    fn fixes_for(&self, seen: &[Seen]) -> Vec<DerivedFix> {
        let mut by_harm: SortedMap<_, Vec<&Impact>> = SortedMap::new();
        for Seen { impact, is_miss, .. } in seen {
            by_harm.entry((!is_miss, impact.cause.id.clone(), impact.harm)).or_default().push(impact);
        }
        let symptom = |((_, weakness, harm), impacts)| Symptom { weakness, harm, impacts, incident: &[] };
        let symptoms = Vec::from_iter(by_harm.into_iter().map(symptom));
        derive(&symptoms, &self.original_model, &|sets| self.load(sets), &|_, _| false)
    }

    /// Reads the harm in the caller's runs, which the store has.
    fn survey(&self, evidence: &FullRunResults<'_>) -> Result<Vec<Seen>, StudyError> {
        let mut harmful = SortedSet::new();
        for goal in self.goals.iter().filter(|goal| goal.needs_improvement && is_derived(goal)) {
            harmful.extend(
                replications_that_miss(&goal.objective, evidence.findings).into_iter().take(SURVEYED_PLACEMENTS),
            );
        }
        let mut seen = self.harm_in(&self.original_model, &harmful)?;
        let replications = evidence.findings.runs.iter().map(|run| run.replication);
        for other in replications.take(SURVEYED_PLACEMENTS_MAX).filter(|it| !harmful.contains(it)) {
            if evidence.services_down.iter().any(|service| seen.iter().all(|it| it.impact.service != *service)) {
                seen.extend(self.harm_in(&self.original_model, &SortedSet::from_iter([other]))?);
            }
        }
        seen.retain(|it| it.is_miss || evidence.services_down.contains(&it.impact.service));
        Ok(seen)
    }

    /// Runs the fixes with a condition, on top of the recommended ones, or only those without. Adds their objections,
    /// and returns the harm that is left.
    fn test(&self, fixes: &mut [DerivedFix], has_condition: bool, before: &[Seen]) -> Result<Vec<Seen>, StudyError> {
        let changes = merged(fixes.iter().filter(|it| it.is_recommended() || has_condition && it.has_condition()));
        let is_fixed =
            |id: &WeaknessId| has_condition && fixes.iter().any(|it| it.is_recommended() && it.weakness == *id);
        let known = Vec::from_iter(
            before.iter().filter(|it| it.is_miss && !is_fixed(&it.impact.cause.id)).map(|it| &it.impact),
        );
        let mut tested: Vec<&mut DerivedFix> =
            fixes.iter_mut().filter(|it| it.has_condition() == has_condition).collect();
        let mut placements = SortedSet::new();
        for fix in &tested {
            let harmful: SortedSet<u32> = with_cause(before, &fix.weakness).map(|it| it.replication).collect();
            placements.extend(harmful.into_iter().take(TESTED_PLACEMENTS));
        }
        let Some(version) = self.load_version(changes) else {
            tested.iter_mut().for_each(|fix| fix.objection = Some(CONFLICT.to_owned()));
            return Ok(Vec::new());
        };
        let (after, graph) = (self.harm_in(&version.model, &placements)?, ServiceGraph::of(&version.model));
        for Seen { impact, .. } in after.iter().filter(|it| it.is_miss) {
            if is_new(impact, has_node_drains(&version.model), known.iter().copied()) {
                let objects = with_workloads(Subject::Workload(impact.root.clone()), &version.model, &graph);
                blame(&mut tested, impact, &objects, &impact.describe());
            }
        }
        for fix in tested {
            let [old, left] = [before, &after].map(|seen| {
                let own = with_cause(seen, &fix.weakness).filter(|it| placements.contains(&it.replication));
                own.map(|it| it.impact.harm_s()).sum::<f64>()
            });
            if left >= SMALLER_HARM_FRACTION * old {
                fix.objection.get_or_insert_with(|| NOT_ENOUGH.to_owned());
            }
        }
        Ok(after)
    }

    /// Returns the harm in some placements, with the faults in each zone.
    fn harm_in(&self, model: &Arc<Model>, placements: &SortedSet<u32>) -> Result<Vec<Seen>, StudyError> {
        let (options, seed) = (self.runner.options, self.seed);
        let collection = self.original_collection.filter(|_| Arc::ptr_eq(model, &self.original_model));
        let model = with_metric_collection(
            Arc::clone(model),
            collection.unwrap_or(Task::new(model, options).metric_collection),
        );
        let zones = match model.judges_every_zone() {
            true => model.in_every_zone().iter().map(|(_, model)| model.struck_zone()).collect(),
            false => vec![model.struck_zone()],
        };
        let layout = Layout {
            model: &model,
            graph: &ServiceGraph::of(&model),
            fitting_groups: &sim_eks::preflight::fitting_groups(&model),
        };
        let runs: Vec<_> = placements.iter().flat_map(|it| zones.iter().map(|zone| (*it, *zone))).collect();
        let seen = self.runner.parallel_map(&runs, |&(replication, zone)| {
            let mut model = Arc::clone(&model);
            zone.into_iter().for_each(|zone| Arc::make_mut(&mut model).move_faults_to(zone));
            let stored = options.finished.map(|store| store.runs_of(&model, seed));
            let cache = stored.as_ref().map(|stored| stored as &dyn RunCache<DetailedRecord>);
            let record = recorded::<ModelRun>((&model, seed), replication, cache, options.stop)?;
            let (outcomes, mut seen) = (RunOutcomes::of(&record, model.end()), Vec::new());
            let misses = Impact::all(&model, layout.graph, &record, &outcomes);
            let others = Impact::of_tolerated_outages(&model, layout.graph, &record, &outcomes);
            for (mut impact, is_miss) in
                misses.into_iter().map(|it| (it, true)).chain(others.into_iter().map(|it| (it, false)))
            {
                name_by_configuration(&mut impact, Disruption::of_scenario(&model), layout);
                seen.push(Seen { replication, impact, is_miss });
            }
            Ok(seen)
        })?;
        Ok(seen.into_iter().flatten().collect())
    }
}

fn describe_effect(before: &Impact, after: &[Seen]) -> String {
    let same = after.iter().map(|it| &it.impact).filter(|it| it.cause.id == before.cause.id || it.root == before.root);
    match same.max_by_key(|it| (it.cause.id == before.cause.id, it.harm_s() as u64)) {
        None => "gone".to_owned(),
        Some(left) if left.cause.id == before.cause.id => format!("it remains: {}", left.describe()),
        Some(next) => format!("gone, but {}, because {}", next.describe(), next.cause.text),
    }
}
