//! Collects the errors and warnings about an experiment, and removes account IDs and role ARNs from them.

use super::document::Text;
use crate::text::problem::{InputError, InputErrors, abbreviate_message};
use regex_lite::Regex;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use std::cell::RefCell;
use std::path::Path;
use std::sync::LazyLock;

/// The errors and warnings about one file.
pub(super) struct Findings<'a> {
    path: &'a Path,
    errors: RefCell<Vec<InputError>>,
    warnings: RefCell<Vec<Diagnostic>>,
}

impl<'a> Findings<'a> {
    pub fn new(path: &'a Path) -> Self {
        Findings { path, errors: RefCell::default(), warnings: RefCell::default() }
    }

    pub fn reject(&self, at: &Text, problem: impl AsRef<str>) {
        self.reject_line(at.line, &at.field, problem.as_ref());
    }

    pub fn reject_line(&self, line: usize, field: &str, problem: &str) {
        let [field, problem] = [field, problem].map(|text| abbreviate_message(&redact(text)));
        self.errors.borrow_mut().push(InputError::new(self.path, line, field, problem));
    }

    /// Rejects an experiment that would meet every objective only because nothing happens in it.
    pub fn reject_experiment_without_faults(&self) {
        let warnings = self.warnings.take();
        let reasons = warnings.iter().filter(|note| note.field.starts_with("actions."));
        let reasons: String = reasons.map(|note| format!("; {}", note.text)).collect();
        self.reject_line(0, "actions", &format!("no action injects a fault into this cluster{reasons}"));
    }

    /// Adds a warning. A target that several actions share gets each warning once.
    pub fn warn(&self, kind: DiagnosticKind, at: &Text, text: impl AsRef<str>) {
        let file = self.path.file_name().unwrap_or_default().to_string_lossy();
        let place = if at.line == 0 { String::new() } else { format!("{file}:{}", at.line) };
        let [field, text] = [at.field.as_str(), text.as_ref()].map(|text| abbreviate_message(&redact(text)));
        let note = Diagnostic::new(kind, place, field, text);
        if !self.warnings.borrow().contains(&note) {
            self.warnings.borrow_mut().push(note);
        }
    }

    pub fn has_errors(&self) -> bool {
        !self.errors.borrow().is_empty()
    }

    /// Returns the warnings, or all errors if there are any.
    pub fn finish(self) -> Result<Vec<Diagnostic>, InputErrors> {
        if self.has_errors() { Err(InputErrors::new(self.errors.into_inner())) } else { Ok(self.warnings.into_inner()) }
    }
}

/// Replaces the IAM ARNs and the account IDs in a text.
pub(super) fn redact(text: &str) -> String {
    static PRIVATE: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r#"arn:[\w-]+:(iam|sts):[^\s",;]*|\b\d{12}\b"#).expect("the pattern is valid"));
    PRIVATE.replace_all(text, "***").into_owned()
}
