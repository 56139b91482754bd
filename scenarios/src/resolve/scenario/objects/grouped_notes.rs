//! Merges identical notes about many workloads into one note that lists the workloads.

use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{Diagnostic, DiagnosticKind};

/// Maximum number of workloads that a note lists by name.
const LISTED_WORKLOADS_MAX: usize = 3;

/// Notes grouped by their text, in the order in which they were first added. Each note is paired with the workloads
/// that it applies to.
#[derive(Default)]
pub(super) struct GroupedNotes(Vec<(Diagnostic, Vec<String>)>);

impl GroupedNotes {
    /// Adds a workload to the note that has this `text`. `subject` is the workload's name, with any details. If no note
    /// has this `text` yet, one is created with the source position `place`.
    pub fn add(&mut self, kind: DiagnosticKind, field: &str, text: &str, place: &str, subject: String) {
        match self.0.iter_mut().find(|(note, _)| note.text == text) {
            Some((_, subjects)) => subjects.push(subject),
            None => {
                let note = Diagnostic::new(kind, place, field, text);
                self.0.push((note, vec![subject]));
            }
        }
    }

    /// Appends the notes to `notes`. The text of each note is followed by its workloads: `text: a, b, c and 4 more`.
    pub fn append_to(self, notes: &mut Vec<Diagnostic>) {
        for (note, subjects) in self.0 {
            notes.extend(Diagnostic::of_each(&subjects, String::clone, |subjects| {
                let text = format!("{}: {}", note.text, short_list(subjects, LISTED_WORKLOADS_MAX, ListStyle::Commas));
                Diagnostic { text, ..note.clone() }
            }));
        }
    }
}
