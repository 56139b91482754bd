//! Aggregates warnings and assumptions that apply to many objects. Each text is reported once, with the number of
//! affected objects.

use crate::tables::diagnostics::{Diagnostic, Diagnostics};
use crate::tables::tree::Line;
use sim_eks::internal::{ListStyle, short_list};
use sim_kernel::internal::SortedMap;

/// Warnings and assumptions, grouped by their text. The outer key is `(is_warning, text)`. The inner map holds the name
/// and source line of each affected object.
#[derive(Debug, Default)]
pub(super) struct AggregatedNotes(SortedMap<(bool, String), SortedMap<String, Line>>);

impl AggregatedNotes {
    /// Records that the warning `text` applies to an object.
    pub fn warn(&mut self, line: Line, object_name: &str, text: &str) {
        self.0.entry((true, text.to_owned())).or_default().entry(object_name.to_owned()).or_insert(line);
    }

    /// Records that the assumption `text` applies to an object.
    pub fn note_assumption(&mut self, line: Line, object_name: &str, text: &str) {
        self.0.entry((false, text.to_owned())).or_default().entry(object_name.to_owned()).or_insert(line);
    }

    /// Adds each warning and assumption to `diagnostics` once. The message names the alphabetically first affected
    /// object, and counts the others.
    pub fn flush_to(self, diagnostics: &mut Diagnostics) {
        for ((is_warning, text), objects) in self.0 {
            let Some(line) = objects.values().next() else { continue };
            let object_name = short_list(objects.keys(), 1, ListStyle::Commas);
            let list = if is_warning { &mut diagnostics.warnings } else { &mut diagnostics.applied_defaults };
            list.push(Diagnostic { line: *line, subject: object_name, text });
        }
    }
}
