//! Tells the warnings that a change introduces from those that were there before, by their kind and object.

use super::Diff;
use super::incidents::IncidentKind;
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::spec::NoteTopic;
use sim_kernel::SortedMap;

type ByKindAndObject<'m> = SortedMap<(DiagnosticKind, &'m str), Vec<&'m Diagnostic>>;

/// The warnings of the models that have been seen.
#[derive(Default)]
struct Known<'m>(ByKindAndObject<'m>);

impl<'m> Known<'m> {
    /// Adds the warnings of a model, and returns those that were not known. A summary stays one if all of it is new.
    fn add(&mut self, model: &'m Model) -> Vec<Diagnostic> {
        let warnings = model.diagnostics.iter().filter(|it| it.kind.is_warning());
        let mut grown = ByKindAndObject::new();
        for warning in warnings.clone().flat_map(Diagnostic::each) {
            grown.entry((warning.kind, &warning.object)).or_default().push(warning);
        }
        // A general kind can occur several times for an object.
        grown.retain(|key, all| all.len() > self.0.get(key).map_or(0, Vec::len));
        let is_new = |it: &&'m Diagnostic| {
            let key = (it.kind, it.object.as_str());
            grown.contains_key(&key) && self.0.get(&key).into_iter().flatten().all(|old| old.text != it.text)
        };
        let mut new = Vec::new();
        for warning in warnings {
            let added = Vec::from_iter(warning.each().iter().filter(is_new).cloned());
            new.extend(if added.len() == warning.each().len() { vec![warning.clone()] } else { added });
        }
        self.0.extend(grown);
        new
    }
}

impl Diff<'_> {
    fn compared_models(&self) -> impl Iterator<Item = [&Model; 2]> {
        let incidents = self.incidents.iter().filter(|it| !matches!(it.kind, IncidentKind::Transition(_)));
        incidents.filter_map(|it| Some([it.models[0].as_deref().ok()?, it.models[1].as_deref().ok()?]))
    }

    /// Returns the input warnings that the change introduces.
    pub(super) fn new_warnings(&self) -> Vec<Diagnostic> {
        let mut known = Known::default();
        for [before, _] in self.compared_models() {
            known.add(before);
        }
        self.compared_models().flat_map(|[_, after]| known.add(after)).collect()
    }

    /// Returns the model of the changed cluster in normal operation, with the input warnings from all incidents added
    /// to its `notes`. Warnings that the change introduces are left out, because they are reported separately.
    pub(super) fn model_with_preexisting_warnings(&self) -> Option<Model> {
        let at_rest = self.incidents.first()?.models[1].as_ref().ok()?;
        let (mut model, mut known) = (Model::clone(at_rest), Known::default());
        known.add(at_rest);
        let faults = self.incidents.iter().filter(|it| it.kind == IncidentKind::Fault && it.needs_simulation());
        for warning in faults.flat_map(|incident| &incident.models[1]).flat_map(|model| known.add(model)) {
            model.plan.notes.push(model.objects.note_kinds.add(&warning));
        }
        let new = Vec::from_iter(self.new_warnings().iter().map(Diagnostic::to_note));
        let runs_own_scenario =
            self.incidents.iter().any(|it| it.kind == IncidentKind::Fault && it.pinned_scenario.is_none());
        model.plan.notes.retain(|note| match NoteTopic::new(model.objects.note_kinds.of(note), note) {
            // If the compared files are scenarios, their faults and changes are simulated after all.
            NoteTopic::IgnoredSteps if runs_own_scenario => false,
            // The judge reads these notes.
            NoteTopic::Unrendered(..) => true,
            _ => !new.contains(note),
        });
        Some(model)
    }
}
