//! Lists what an experiment can take away, and builds the model without it.

use super::harm::CLEARLY_LESS;
use crate::studies::shared::fixes::modified_cluster::{applicable_part, load_for_objectives_of};
use crate::studies::shared::fixes::search::ModelLoader;
use crate::studies::shared::remedies::{PeakDemand, Target, own_remedies};
use reports::diagnosis::cause::{RemedyId, Role};
use reports::diagnosis::experiment::{CauseTrial, Effect, Suspect, Trigger};
use reports::diagnosis::{Diagnosis, RankedCause};
use reports::results::audit::Harm;
use reports::significant;
use sim_eks::Model;
use sim_eks::plan::traffic::Demand;
use sim_eks::spec::{Spec, StepSpec};
use sim_kernel::CompactSort;
use std::sync::Arc;

/// The most triggers that are taken away one by one.
const TRIGGERS_MAX: usize = 12;
/// The most recorded causes whose remedies are tried.
const SETTINGS_MAX: usize = 2;
/// The least fraction of the harm that the record must give a cause for it to be tried.
const RECORDED_FRACTION_MIN: f64 = 0.02;

/// A model without a suspect.
pub(super) struct Removal {
    pub suspect: Suspect,
    pub model: Arc<Model>,
}

/// The faults, planned changes and rises in traffic of a scenario.
pub(super) struct Triggers<'m> {
    model: &'m Model,
    /// Each trigger, with its traffic source if it is a rise in traffic.
    all: Vec<(Trigger, Option<usize>)>,
}

impl<'m> Triggers<'m> {
    pub fn of(model: &'m Model) -> Triggers<'m> {
        let mut steps = Vec::from_iter(Spec::of(model).steps().filter(|step| step.start_time() < model.end()));
        steps.compact_sort_by_key(|step| (!step.is_fault(), step.start_time()));
        let mut all = Vec::new();
        while let Some(&first) = steps.first() {
            let is_repetition = |step: &mut StepSpec<'_>| {
                (step.fault(), step.planned_change()) == (first.fault(), first.planned_change())
            };
            let steps = Vec::from_iter(steps.extract_if(.., is_repetition).map(StepSpec::index));
            let text = match steps.len() {
                1 => first.description(),
                times => format!("{}, {times} times", first.description()),
            };
            all.push((Trigger { text, steps }, None));
        }
        for (index, source) in model.traffic.sources.iter().enumerate() {
            let [first, peak] = source.demand.rates(0.0);
            if peak > first {
                let [first, peak] = [first, peak].map(|rate| significant(rate, 3));
                let text = format!("the traffic to {} rises from {first} to {peak} requests/s", source.name);
                all.push((Trigger { text, steps: Vec::new() }, Some(index)));
            }
        }
        Triggers { model, all }
    }

    pub fn count(&self) -> usize {
        self.all.len()
    }

    pub fn untested(&self) -> usize {
        self.count().saturating_sub(TRIGGERS_MAX)
    }

    pub fn each(&self) -> Vec<Removal> {
        let tested = self.all.iter().take(TRIGGERS_MAX).enumerate();
        tested.map(|(at, (it, _))| self.without(Suspect::Trigger(it.clone()), |other| other == at)).collect()
    }

    pub fn all(&self) -> Removal {
        self.without(Suspect::AllTriggers, |_| true)
    }

    pub fn all_but_each(&self) -> Vec<Removal> {
        let tested = self.all.iter().take(TRIGGERS_MAX).enumerate();
        tested.map(|(at, (it, _))| self.without(Suspect::OtherTriggers(it.clone()), |other| other != at)).collect()
    }

    fn without(&self, suspect: Suspect, is_removed: impl Fn(usize) -> bool) -> Removal {
        let mut model = self.model.clone();
        for (_, (trigger, source)) in self.all.iter().enumerate().filter(|(at, _)| is_removed(*at)) {
            model.skip_steps(&trigger.steps);
            if let Some(source) = source
                && let Demand::Open { rates, .. } = &mut model.plan.traffic.sources[*source].demand
            {
                let first = rates[0].1;
                rates.iter_mut().for_each(|(_, rate)| *rate = rate.min(first));
            }
        }
        Removal { suspect, model: Arc::new(model) }
    }
}

/// Returns the settings that the record blames, those with the most harm first.
pub(super) fn recorded_causes(diagnosis: &Diagnosis) -> Vec<RankedCause<'_>> {
    let mut causes = diagnosis.causes();
    // A short delay that every cluster has is not worth a run.
    causes.retain(|it| it.share > if it.is_ordinary { 1.0 - CLEARLY_LESS } else { RECORDED_FRACTION_MIN });
    // More replicas end any overload, so their success says nothing about one of its symptoms.
    causes.retain(|it| !(it.cause.is(Role::Symptom) && it.cause.info().remedies == [RemedyId::MoreReplicas]));
    causes.retain(|it| !it.cause.is(Role::Unexplained));
    causes
}

/// Returns the model with a remedy for each of the first `causes` that have one. After `earlier` trials, it is the next
/// remedy of each cause whose first one has not helped.
pub(super) fn settings(
    causes: &[RankedCause<'_>],
    earlier: &[&CauseTrial],
    model: &Model,
    load: ModelLoader<'_>,
) -> Vec<Removal> {
    let load = |sets: &[String]| load_for_objectives_of(model, load, sets);
    let (demand, mut removals) = (PeakDemand::estimate(model), Vec::new());
    for ranked in causes {
        let tried = Vec::from_iter(earlier.iter().filter(|trial| trial.is_about(ranked)));
        if !earlier.is_empty() && (tried.len() != 1 || tried[0].effect == Effect::Helps) {
            continue;
        }
        let subjects = Vec::from_iter(ranked.subjects().into_iter().cloned());
        let missing_tags = Vec::from_iter(ranked.parts.iter().flat_map(|part| part.missing_tags.clone()));
        let target = Target { missing_tags: &missing_tags, ..Target::new(model, &demand, ranked.cause, &subjects) };
        let remedy = own_remedies(&target, Harm::Outage)
            .filter_map(|it| applicable_part(&it, model, model, &load))
            .nth(tried.len());
        let Some((remedy, changed)) = remedy.and_then(|it| load(&it.sets()).map(|changed| (it, changed))) else {
            continue;
        };
        let change = (!remedy.is_question()).then(|| remedy.short_description());
        // A remedy that several causes share counts for the one with the most recorded harm.
        let owner = causes.iter().find(|it| it.cause.info().remedies.contains(&remedy.remedy)).unwrap_or(ranked);
        let subjects = Vec::from_iter(owner.subjects().into_iter().cloned());
        let suspect = Suspect::Setting { cause: owner.cause, subjects, change };
        removals.push((remedy.kind().effort, Removal { suspect, model: Arc::new(changed) }));
        if removals.len() == SETTINGS_MAX {
            break;
        }
    }
    // Of two remedies that help equally, a plain setting names the cause better than more capacity does.
    removals.compact_sort_by_key(|(effort, _)| *effort);
    removals.into_iter().map(|(_, removal)| removal).collect()
}
