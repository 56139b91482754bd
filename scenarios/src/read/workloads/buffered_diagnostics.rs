//! Buffers the warnings and assumptions about one imported object. They are reported only if the object becomes part of
//! the scenario.

use crate::tables::diagnostics::{Diagnostics, Impact};
use crate::tables::tree::Line;
use sim_eks::objects::DiagnosticKind;

/// The buffered diagnostics of one object.
#[derive(Debug, Default)]
pub(super) struct BufferedDiagnostics {
    /// The object's name for messages, such as `Deployment shop/web`.
    pub display_name: String,
    diagnostics: Diagnostics,
}

impl BufferedDiagnostics {
    /// Creates an empty buffer for an object.
    pub fn new(display_name: impl Into<String>) -> BufferedDiagnostics {
        BufferedDiagnostics { display_name: display_name.into(), diagnostics: Diagnostics::default() }
    }

    /// Records an assumption.
    pub fn note_assumption(&mut self, line: Line, text: impl Into<String>) {
        self.diagnostics.note_assumption(line, &self.display_name, text);
    }

    /// Records a likely misconfiguration.
    pub fn warn(&mut self, kind: DiagnosticKind, line: Line, text: impl Into<String>) {
        self.diagnostics.warn(kind, line, &self.display_name, text);
    }

    /// Records that the object uses a feature that is not modeled. Each feature is counted once per object.
    pub fn add_unmodelled_feature(&mut self, name: impl Into<String>, line: Line) {
        self.diagnostics.unmodelled_features.entry(name.into()).or_insert((1, line));
    }

    /// Records a feature that is not modeled, like [`Self::add_unmodelled_feature`]. Also records how the missing
    /// feature affects the simulation results.
    pub fn add_unmodelled_with_impact(&mut self, impact: Impact, name: impl Into<String>, line: Line) {
        let name = name.into();
        self.diagnostics.unmodelled_impacts.insert(name.clone(), impact);
        self.add_unmodelled_feature(name, line);
    }

    /// Moves the buffered messages to `diagnostics`.
    pub fn flush_to(self, diagnostics: &mut Diagnostics) {
        diagnostics.merge(self.diagnostics);
    }
}

/// Formats an object's name for messages. The namespace `default` is omitted.
pub(super) fn display_name(kind: &str, namespace: &str, name: &str) -> String {
    match namespace {
        "default" => format!("{kind} {name}"),
        _ => format!("{kind} {namespace}/{name}"),
    }
}
