//! Groups notes that have the same text, and orders the groups by severity.

use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{Diagnostic, Effect};
use sim_eks::plan::{Note, NoteKind};
use sim_kernel::SortedMap;

/// The maximum number of identical warnings that are reported separately. A larger number of identical warnings is
/// merged into one warning.
const UNMERGED_WARNINGS_MAX: usize = 3;

/// A group of notes that have the same kind and text, but refer to different objects or fields.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Finding<'a> {
    /// The notes of the group, in their original order. The list is never empty.
    pub notes: Vec<&'a Note>,
}

impl Finding<'_> {
    /// Merges the notes into a single note, which has the source position of the first note. The merged note's `field`
    /// names the objects or fields of the first `max_names` notes.
    pub fn summary(&self, max_names: usize) -> Note {
        let subjects: Vec<&str> = self.notes.iter().map(|note| note.field.as_str()).collect();
        Note { field: short_list(&subjects, max_names, ListStyle::Commas), ..self.notes[0].clone() }
    }
}

/// Groups the notes that have the same text. Warnings come first, then applied defaults, then features that are not
/// modeled. Notes of the same kind keep their input order.
///
/// Warnings are not grouped here, because frequently repeated warnings were already merged when the scenario was
/// loaded.
pub fn findings(notes: &[Note]) -> Vec<Finding<'_>> {
    let of_kind = |kind| notes.iter().filter(move |note| note.kind == kind);
    let warnings = of_kind(NoteKind::Warning).map(|note| Finding { notes: vec![note] });
    let groups = [NoteKind::Filled, NoteKind::NotModelled].map(|kind| group_by(of_kind(kind), |it| &it.text));
    warnings.chain(groups.into_iter().flatten().map(|notes| Finding { notes })).collect()
}

/// Groups notes by their text, in the order of each group's first note.
fn group_by<'a, T>(notes: impl Iterator<Item = &'a T>, text: fn(&T) -> &str) -> Vec<Vec<&'a T>> {
    let mut positions: SortedMap<&str, usize> = SortedMap::new();
    let mut groups: Vec<Vec<&T>> = Vec::new();
    for note in notes {
        let position = *positions.entry(text(note)).or_insert(groups.len());
        match groups.get_mut(position) {
            Some(group) => group.push(note),
            None => groups.push(vec![note]),
        }
    }
    groups
}

/// Moves the warnings to the front, and merges each large group of identical warnings into one.
pub(super) fn merge_repeated_warnings(notes: Vec<Diagnostic>) -> Vec<Diagnostic> {
    let (warnings, others): (Vec<_>, Vec<_>) = notes.into_iter().partition(|note| note.kind.is_warning());
    let mut merged = Vec::new();
    for group in group_by(warnings.iter(), |it| &it.text) {
        // The scope of a verdict lists each object that decides it.
        if group.len() > UNMERGED_WARNINGS_MAX && group.iter().all(|it| it.kind.effect() > Effect::Unjudged) {
            let field = short_list(group.iter().map(|it| &it.field), UNMERGED_WARNINGS_MAX, ListStyle::Commas);
            let members = group.iter().flat_map(|it| it.each()).cloned().collect();
            merged.push(Diagnostic { field, members, ..group[0].clone() });
        } else {
            merged.extend(group.into_iter().cloned());
        }
    }
    merged.extend(others);
    merged
}
