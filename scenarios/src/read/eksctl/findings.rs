//! Collects the errors and notes of one eksctl file, each with its line.

use crate::text::problem::{InputError, InputErrors, abbreviate_message};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_kernel::CompactSort;
use std::path::Path;

/// The maximum number of errors that are reported. A file with more errors is probably not a ClusterConfig.
const ERRORS_MAX: usize = 100;

/// The errors and notes found so far.
pub(super) struct Findings<'a> {
    file: &'a Path,
    errors: Vec<InputError>,
    notes: Vec<(usize, Diagnostic)>,
}

impl<'a> Findings<'a> {
    pub fn new(file: &'a Path) -> Self {
        Findings { file, errors: Vec::new(), notes: Vec::new() }
    }

    /// Whether the error limit is reached.
    pub fn is_at_error_limit(&self) -> bool {
        self.errors.len() >= ERRORS_MAX
    }

    /// Adds an error, unless the field already has one. A template placeholder or a wrong type would otherwise cause
    /// follow-up errors on the same field.
    pub fn add_error(&mut self, line: usize, field: impl Into<String>, problem: impl Into<String>) {
        let error = InputError::new(self.file, line, field, abbreviate_message(&problem.into()));
        let is_duplicate = |earlier: &InputError| earlier.line == line && earlier.field == error.field;
        if !self.is_at_error_limit() && !self.errors.iter().any(is_duplicate) {
            self.errors.push(error);
        }
    }

    /// Adds errors that were found before validation, such as duplicate YAML keys.
    pub fn add_errors(&mut self, errors: Vec<InputError>) {
        self.errors.extend(errors.into_iter().take(ERRORS_MAX));
    }

    /// Adds a note that a default was applied.
    pub fn note_applied_default(&mut self, line: usize, field: impl Into<String>, text: impl Into<String>) {
        self.add_note(DiagnosticKind::AppliedDefault, line, field, text);
    }

    /// Adds a note that the simulation does not use a setting.
    pub fn note_not_modelled(&mut self, line: usize, field: impl Into<String>, text: impl Into<String>) {
        self.add_note(DiagnosticKind::NotModeled, line, field, text);
    }

    /// Adds a diagnostic of any kind.
    pub fn add_note(&mut self, kind: DiagnosticKind, line: usize, field: impl Into<String>, text: impl Into<String>) {
        let place = match line {
            0 => self.file.display().to_string(),
            _ => format!("{}:{line}", self.file.display()),
        };
        self.notes.push((line, Diagnostic::new(kind, place, field, abbreviate_message(&text.into()))));
    }

    /// Returns all errors, if there are any.
    pub fn check(&mut self) -> Result<(), InputErrors> {
        if self.errors.is_empty() { Ok(()) } else { Err(InputErrors::new(std::mem::take(&mut self.errors))) }
    }

    /// Returns the diagnostics, sorted by line.
    pub fn into_notes(mut self) -> Vec<Diagnostic> {
        self.notes.compact_sort_by_key(|(line, _)| *line);
        self.notes.into_iter().map(|(_, note)| note).collect()
    }
}
