//! Collects the importer's notes about load balancers, ingress controllers and gateways. Each note is reported once,
//! even if the note applies to many routes.

use crate::read::workloads::aggregated_notes::AggregatedNotes;
use crate::tables::diagnostics::{Diagnostics, IgnoredField, Impact};
use crate::tables::tree::Line;
use sim_kernel::internal::{SortedMap, SortedSet};

#[derive(Debug, Default)]
pub(super) struct Notes {
    aggregated: AggregatedNotes,
    /// The warnings about what is assumed or not simulated, keyed by subject. Each value is a tuple of the
    /// note's text, the first input line that caused the note, and all input lines that caused it.
    caveats: SortedMap<String, (String, Line, SortedSet<Line>)>,
}

impl Notes {
    /// Reports a likely misconfiguration.
    pub fn warn(&mut self, subject: &str, line: Line, text: &str) {
        self.aggregated.warn(line, subject, text);
    }

    /// Reports an assumption.
    pub fn add_assumption(&mut self, subject: &str, line: Line, text: &str) {
        self.aggregated.note_assumption(line, subject, text);
    }

    /// Reports an assumption that can change a verdict. Assumptions with the same
    /// `subject` are reported once.
    pub fn add_caveat(&mut self, subject: &str, line: Line, text: &str) {
        let caveat =
            self.caveats.entry(subject.to_owned()).or_insert_with(|| (text.to_owned(), line, SortedSet::new()));
        caveat.2.insert(line);
    }

    /// Reports that a feature is not simulated, which can change a verdict.
    pub fn add_unmodelled(&mut self, feature: &str, line: Line) {
        self.add_caveat(feature, line, &IgnoredField::not_modelled(feature, Impact::Warn, line).text);
    }

    pub fn report(self, diagnostics: &mut Diagnostics) {
        self.aggregated.flush_to(diagnostics);
        for (subject, (text, line, lines)) in self.caveats {
            diagnostics.add_ignored_field(
                subject,
                IgnoredField { impact: Impact::Warn, text, count: lines.len() as u64, line },
            );
        }
    }
}
