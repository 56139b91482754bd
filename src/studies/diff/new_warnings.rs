//! Tells the warnings that a change introduces from those that were there before, by their kind and object.
//!
//! A stored note has only a field and a text, and may be about several workloads. So its objects are the workloads that
//! it names, and its kind is what remains without them.

use super::Diff;
use super::incidents::IncidentKind;
use scenarios::internal::new_single_replica_warnings;
use sim_eks::Model;
use sim_eks::internal::NoteTopic;
use sim_eks::plan::{Note, NoteKind};
use sim_eks::spec::Spec;
use sim_kernel::internal::SortedSet;

/// The number of words at the end of a warning that tell it from others on the same field. The end has the advice, which
/// does not depend on how many objects there are.
const DISTINCTIVE_WORDS: usize = 3;

/// A kind of warning and its object, which is empty if it names no workload.
type WarningId = (String, String);

/// The workloads of both sides, with and without their namespaces.
struct WorkloadNames(SortedSet<String>);

fn words(text: &str) -> impl DoubleEndedIterator<Item = &str> {
    text.split([' ', ',', ';', ':', '(', ')', '"'])
        .map(|word| word.trim_end_matches('.'))
        .filter(|word| !word.is_empty())
}

impl WorkloadNames {
    fn of(models: [&Model; 2]) -> WorkloadNames {
        let full = models.into_iter().flat_map(|model| Spec::of(model).workloads().map(|it| it.declared_name()));
        WorkloadNames(full.flat_map(|name| [name.rsplit('/').next().unwrap_or_default().to_owned(), name]).collect())
    }

    fn ids_of(&self, note: &Note) -> Vec<WarningId> {
        let is_name = |word: &&str| self.0.contains(*word);
        let is_of_kind =
            |word: &&str| !is_name(word) && word.parse::<f64>().is_err() && !["and", "more"].contains(word);
        let mut objects: Vec<&str> = words(&note.field).chain(words(&note.text)).filter(is_name).collect();
        let length = if objects.is_empty() { usize::MAX } else { DISTINCTIVE_WORDS };
        let kind = words(&note.field).filter(is_of_kind).chain(words(&note.text).rev().filter(is_of_kind).take(length));
        let kind: String = kind.flat_map(str::chars).filter(|letter| !letter.is_ascii_digit()).collect();
        objects.extend(objects.is_empty().then_some(""));
        objects.into_iter().map(|object| (kind.clone(), object.to_owned())).collect()
    }
}

fn input_warnings(model: &Model) -> impl Iterator<Item = &Note> {
    model.notes.iter().filter(|note| note.kind == NoteKind::Warning)
}

impl Diff<'_> {
    fn compared_models(&self) -> impl Iterator<Item = [&Model; 2]> {
        let incidents = self.incidents.iter().filter(|it| !matches!(it.kind, IncidentKind::Transition(_)));
        incidents.filter_map(|it| Some([it.models[0].as_deref().ok()?, it.models[1].as_deref().ok()?]))
    }

    /// Returns the input warnings that the change introduces. One that also lists older objects starts with the new ones.
    pub(super) fn new_warnings(&self) -> Vec<Note> {
        let Some(at_rest) = self.compared_models().next() else { return Vec::new() };
        let names = WorkloadNames::of(at_rest);
        let earlier = self.compared_models().flat_map(|[before, _]| input_warnings(before));
        let mut known: SortedSet<WarningId> = earlier.flat_map(|note| names.ids_of(note)).collect();
        let old_kinds: SortedSet<String> = known.iter().map(|(kind, _)| kind.clone()).collect();
        let mut new = Vec::new();
        for note in self.compared_models().flat_map(|[_, after]| input_warnings(after)) {
            let ids = names.ids_of(note);
            // A shortened list can start to show an object that it only counted before.
            let may_be_new = |(kind, object): &&WarningId| !old_kinds.contains(kind) || self.may_have_edited(object);
            let added: SortedSet<&str> =
                ids.iter().filter(|id| !known.contains(*id)).filter(may_be_new).map(|id| &*id.1).collect();
            if !added.is_empty() && NoteTopic::of(note) != NoteTopic::SingleReplicas {
                let is_all_new = ids.iter().all(|(_, object)| added.contains(&object.as_str()));
                let field = if is_all_new { note.field.clone() } else { Vec::from_iter(added).join(", ") };
                new.push(Note { field, ..note.clone() });
            }
            known.extend(ids);
        }
        new.extend(new_single_replica_warnings(at_rest));
        new
    }

    fn may_have_edited(&self, object: &str) -> bool {
        let is_object = |name: &String| name == object || name.rsplit('/').next() == Some(object);
        self.at_rest.as_ref().is_some_and(|it| it.reach.is_cluster_wide || it.reach.workloads.iter().any(is_object))
    }

    /// Returns the model of the changed cluster in normal operation, with the input warnings from all incidents added
    /// to its `notes`. Warnings that the change introduces are left out, because they are reported separately.
    pub(super) fn model_with_preexisting_warnings(&self) -> Option<Model> {
        let mut model = Model::clone(self.incidents.first()?.models[1].as_ref().ok()?);
        let names = WorkloadNames::of([&model, &model]);
        let mut known: SortedSet<Vec<WarningId>> = input_warnings(&model).map(|note| names.ids_of(note)).collect();
        let faults = self.incidents.iter().filter(|it| it.kind == IncidentKind::Fault && it.needs_simulation());
        let fault_warnings = faults.flat_map(|incident| &incident.models[1]).flat_map(|model| input_warnings(model));
        model.notes.extend(fault_warnings.filter(|note| known.insert(names.ids_of(note))).cloned());
        let new = self.new_warnings();
        let runs_own_scenario =
            self.incidents.iter().any(|it| it.kind == IncidentKind::Fault && it.pinned_scenario.is_none());
        // If the compared files are scenarios, their faults and changes are simulated after all.
        let is_outdated = |note: &Note| runs_own_scenario && NoteTopic::of(note) == NoteTopic::IgnoredSteps;
        model.notes.retain(|note| !new.contains(note) && !is_outdated(note));
        Some(model)
    }
}
