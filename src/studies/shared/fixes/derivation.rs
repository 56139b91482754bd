//! Gives each weakness the remedy of its own cause, for `audit`, `advise` and `run`.
//!
//! Nothing is simulated here, so no edit depends on the seed. Each can be applied alone, but a workload's edit
//! suits the cluster as the other edits leave it: pods are spread over the zones that those add.

use super::modified_cluster::{applicable_part, set_arguments_of, with_proposal_merged};
use super::search::ModelLoader;
use crate::studies::shared::impact::Impact;
use crate::studies::shared::remedies::{EditedObject, PeakDemand, Proposal, Target, Trait, own_remedies};
use crate::studies::shared::root_cause::WeaknessId;
use reports::diagnosis::{Cause, Subject};
use reports::results::audit::Harm;
use sim_eks::Model;
use sim_eks::spec::{ServiceGraph, Spec};
use sim_kernel::{SortedMap, SortedSet};

/// One kind of harm that a weakness does.
pub(crate) struct Symptom<'s> {
    pub weakness: WeaknessId,
    pub harm: Harm,
    pub impacts: Vec<&'s Impact>,
    /// The `--set` arguments of an incident that shows it.
    pub incident: &'s [String],
}

/// The edits for one weakness.
#[derive(Clone)]
pub(crate) struct DerivedFix {
    pub weakness: WeaknessId,
    /// One change, unless the weakness does harm in several ways that need different ones.
    pub changes: Vec<Proposal>,
    /// What the runs with the edits hold against them, as a clause.
    pub objection: Option<String>,
}

impl DerivedFix {
    /// Returns whether only the owner can tell that the edits are safe.
    pub fn has_condition(&self) -> bool {
        self.changes.iter().any(Proposal::is_question)
    }

    /// Returns whether it has a cost that is not simulated.
    pub fn has_other_costs(&self) -> bool {
        self.changes.iter().any(|change| change.kind().has(Trait::UnsimulatedCost))
    }

    pub fn is_recommended(&self) -> bool {
        self.objection.is_none() && !self.has_condition()
    }

    /// Returns whether this is the fix of the weakness `id`, or has a remedy of its cause for one of its `objects`.
    pub fn addresses(&self, id: &WeaknessId, objects: &[Subject]) -> bool {
        let is_remedy = |change: &Proposal| {
            id.kind.info().remedies.contains(&change.remedy)
                && change.edited_objects().iter().any(|it| it.concerns_any(objects) || *it == EditedObject::default())
        };
        self.weakness == *id || self.changes.iter().any(is_remedy)
    }
}

/// Merges fixes into one change for each remedy.
pub(crate) fn merged<'f>(fixes: impl IntoIterator<Item = &'f DerivedFix>) -> Vec<Proposal> {
    let mut all: Vec<Proposal> = fixes.into_iter().flat_map(|fix| fix.changes.clone()).collect();
    let sets = set_arguments_of(&all);
    all.iter_mut().for_each(|change| change.raise_counts_to(&sets));
    all.iter().fold(Vec::new(), |changes, change| with_proposal_merged(&changes, change))
}

/// Returns the fixes of the weaknesses that have a remedy, in the order of their symptoms. `load` adds settings to
/// `original`. `is_exempt` tells whether an object must not be edited for a cause.
pub(crate) fn derive(
    symptoms: &[Symptom<'_>],
    original: &Model,
    load: ModelLoader<'_>,
    is_exempt: &dyn Fn(Cause, &EditedObject) -> bool,
) -> Vec<DerivedFix> {
    let mut deriver = Deriver { symptoms, original, load, is_exempt, applicable: SortedMap::new() };
    let mut changes = deriver.derive_changes(&[], |_| true);
    let of_nodes =
        changes.iter().flatten().filter(|it| it.edits_cluster() && !it.is_question()).flat_map(Proposal::sets);
    // The network does not decide where pods run.
    let of_nodes = Vec::from_iter(of_nodes.filter(|set| !set.starts_with("network.")));
    if !of_nodes.is_empty() {
        let revised =
            deriver.derive_changes(&of_nodes, |at| changes[at].as_ref().is_some_and(|it| !it.edits_cluster()));
        for (change, revised) in changes.iter_mut().zip(revised) {
            if revised.as_ref().zip(change.as_ref()).is_some_and(|(new, old)| new.remedy == old.remedy) {
                *change = revised;
            }
        }
    }
    for (symptom, change) in symptoms.iter().zip(&mut changes) {
        if Spec::of(original).warning_about_mutation_of(symptom.weakness.kind.info().fields).is_some() {
            change.iter_mut().filter(|it| !it.edits_cluster()).for_each(Proposal::ask_about_policy);
        }
    }
    let mut fixes: Vec<DerivedFix> = Vec::new();
    for (symptom, change) in symptoms.iter().zip(changes) {
        let Some(change) = change else { continue };
        let new = DerivedFix { weakness: symptom.weakness.clone(), changes: vec![change], objection: None };
        match fixes.iter_mut().find(|fix| fix.weakness == new.weakness) {
            Some(known) => known.changes = merged([&*known, &new]),
            None => fixes.push(new),
        }
    }
    fixes
}

struct Deriver<'d> {
    symptoms: &'d [Symptom<'d>],
    original: &'d Model,
    load: ModelLoader<'d>,
    is_exempt: &'d dyn Fn(Cause, &EditedObject) -> bool,
    /// Loading a large cluster is slow, and most symptoms of a weakness have the same edit.
    applicable: SortedMap<(Cause, Vec<String>), Option<Proposal>>,
}

impl Deriver<'_> {
    /// Returns the change for each symptom whose index `is_due`, on the cluster with the settings `base`.
    fn derive_changes(&mut self, base: &[String], is_due: impl Fn(usize) -> bool) -> Vec<Option<Proposal>> {
        let Deriver { symptoms, original, load, is_exempt, .. } = *self;
        let mut by_incident: SortedMap<&[String], Vec<usize>> = SortedMap::new();
        for at in (0..symptoms.len()).filter(|at| is_due(*at)) {
            by_incident.entry(symptoms[at].incident).or_default().push(at);
        }
        let mut changes = vec![None; symptoms.len()];
        for (incident, members) in by_incident {
            let Some(model) = &load(&[incident, base].concat()) else { continue };
            let (graph, demand) = (ServiceGraph::of(model), PeakDemand::estimate(model));
            for at in members {
                let (symptom, objects) = (&symptoms[at], symptoms[at].objects(model, &graph));
                let tags: SortedSet<_> = symptom.impacts.iter().flat_map(|it| it.cause.missing_tags.clone()).collect();
                let missing_tags = &Vec::from_iter(tags);
                let target = Target { missing_tags, ..Target::new(model, &demand, symptom.weakness.kind, &objects) };
                changes[at] = own_remedies(&target, symptom.harm).find_map(|proposal| {
                    let proposal = proposal.without_exempt(is_exempt)?;
                    let check = || applicable_part(&proposal, original, original, load);
                    self.applicable.entry((proposal.cause, proposal.sets())).or_insert_with(check).clone()
                });
            }
        }
        changes
    }
}

impl Symptom<'_> {
    /// Returns the objects that a remedy may edit: that of the weakness, or else the services in which its harm starts.
    fn objects(&self, model: &Model, graph: &ServiceGraph) -> Vec<Subject> {
        let mut objects = SortedSet::from_iter([self.weakness.object.clone()]);
        if !matches!(self.weakness.object, Subject::Workload(_) | Subject::Webhook(_)) {
            objects.extend(self.impacts.iter().map(|impact| Subject::Workload(impact.root.clone())));
        }
        objects.into_iter().flat_map(|object| with_workloads(object, model, graph)).collect()
    }
}

/// Returns an object, followed by its workloads if it is a service.
pub(crate) fn with_workloads(object: Subject, model: &Model, graph: &ServiceGraph) -> Vec<Subject> {
    let service = if let Subject::Workload(name) = &object { graph.find(name) } else { None };
    let members = service.into_iter().flat_map(|index| &graph.services()[index].members);
    let workloads = members.filter(|member| **member < model.deployments.len());
    std::iter::once(object).chain(workloads.map(|it| Subject::Workload(model.workload_full_name(*it)))).collect()
}
