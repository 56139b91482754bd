//! Collects the errors of a scenario, each with its file, line and field.

use crate::tables::terraform_addresses::TerraformAddresses;
use crate::tables::tree::Line;
use crate::text::problem::{InputError, InputErrors, quoted};
use sim_eks::quantity::counted;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Collects the errors of a scenario.
#[derive(Debug)]
pub(crate) struct Errors {
    /// The scenario's source files. The first is the scenario file itself.
    files: Vec<PathBuf>,
    addresses: Arc<TerraformAddresses>,
    collected: Vec<InputError>,
    /// The number of errors beyond [`ERRORS_MAX`], which are dropped.
    dropped_count: usize,
    /// The number of the eksctl file whose tables are part of the scenario.
    eksctl_file: Option<u32>,
}

/// The maximum number of errors that [`Errors`] keeps. The limit prevents malformed input from exhausting memory.
const ERRORS_MAX: usize = 100;

impl Errors {
    /// Creates an empty error collector. `files` lists the scenario file, followed by the other input files.
    ///
    /// # Panics
    /// If `files` is empty.
    pub fn new(files: &[PathBuf]) -> Errors {
        assert!(!files.is_empty(), "a scenario has at least one file");
        Errors {
            files: files.to_vec(),
            addresses: Arc::default(),
            collected: Vec::new(),
            dropped_count: 0,
            eksctl_file: None,
        }
    }

    /// Sets the Terraform resource addresses. An error in a Terraform plan then shows the resource's address instead of
    /// a line number.
    pub fn with_addresses(self, addresses: Option<&TerraformAddresses>) -> Errors {
        Errors { addresses: Arc::new(addresses.cloned().unwrap_or_default()), ..self }
    }

    /// Returns a new, empty error collector for the same files. Use the new collector for a trial read whose errors may
    /// be discarded.
    pub fn empty_copy(&self) -> Errors {
        Errors { addresses: Arc::clone(&self.addresses), eksctl_file: self.eksctl_file, ..Errors::new(&self.files) }
    }

    /// Adds the eksctl file to the sources, and returns its number.
    pub fn add_eksctl_file(&mut self, path: &Path) -> u32 {
        self.files.push(path.to_owned());
        *self.eksctl_file.insert(self.files.len() as u32 - 1)
    }

    /// Returns whether a value is from the eksctl file, whose reader has checked it under eksctl's own names.
    pub fn is_from_eksctl(&self, line: Line) -> bool {
        self.eksctl_file == Some(line.file)
    }

    pub fn first_problem(&self) -> Option<&str> {
        self.collected.first().map(|error| error.problem.as_str())
    }

    /// Adds an error. `line` is 0 for an error about the whole file, and `field` may be empty.
    pub fn add(&mut self, line: impl Into<Line>, field: impl Into<String>, problem: impl Into<String>) {
        let (line, field): (Line, String) = (line.into(), field.into());
        let (number, problem) = match self.addresses.describe(line, field.rsplit('.').next().unwrap_or_default()) {
            Some(address) => (0, format!("{} (in {address})", problem.into())),
            None => (line.number as usize, problem.into()),
        };
        let error = InputError::new(self.file_of(line), number, field, problem);
        let is_rendered = self.addresses.rendered_files.contains_key(&line.file);
        self.push_within_limit(if is_rendered { error.in_rendered_output() } else { error });
    }

    /// Adds an error from a source other than the scenario's files, such as `--set`.
    pub fn add_in_file(&mut self, file: &Path, line: usize, field: impl Into<String>, problem: impl Into<String>) {
        self.push_within_limit(InputError::new(file, line, field, problem));
    }

    /// Adds the errors that were found in another file, such as an eksctl file.
    pub fn merge(&mut self, others: InputErrors) {
        others.0.into_iter().for_each(|error| self.push_within_limit(error));
    }

    /// Adds the errors of the scenario variant `name`. Errors that the base scenario also has are skipped.
    pub fn merge_variant(&mut self, name: &str, variant_errors: Errors) {
        self.dropped_count += variant_errors.dropped_count;
        for error in variant_errors.collected {
            if !self.collected.contains(&error) {
                let problem = format!("{} (in the variant {})", error.problem, quoted(name));
                self.push_within_limit(InputError { problem, ..error });
            }
        }
    }

    /// Whether an error was reported for the field with this path, or for a field nested in it.
    pub fn has_error_under(&self, field: &str) -> bool {
        self.collected.iter().any(|error| error.field.starts_with(field))
    }

    /// Whether there are no errors.
    pub fn is_empty(&self) -> bool {
        self.collected.is_empty()
    }

    /// Returns the first error.
    pub fn first(&self) -> Option<&InputError> {
        self.collected.first()
    }

    /// Whether the collector already holds [`ERRORS_MAX`] errors. Further errors are dropped, so callers can skip
    /// computing "did you mean" hints.
    pub fn is_full(&self) -> bool {
        self.collected.len() >= ERRORS_MAX
    }

    fn push_within_limit(&mut self, error: InputError) {
        if self.is_full() { self.dropped_count += 1 } else { self.collected.push(error) }
    }

    /// Returns `value` if there are no errors, and the errors otherwise.
    pub fn into_result<T>(self, value: T) -> Result<T, InputErrors> {
        if self.collected.is_empty() {
            return Ok(value);
        }
        let mut errors = InputErrors::new(self.collected);
        if self.dropped_count > 0 {
            errors.0.push(InputError::new(
                &self.files[0],
                0,
                "",
                format!("and {}", counted(self.dropped_count, "more error")),
            ));
        }
        Err(errors)
    }

    /// Formats a source position, such as `web.yaml:12`.
    pub fn format_position(&self, line: Line) -> String {
        self.addresses.format_position(&base_name(self.file_of(line)), line)
    }

    fn file_of(&self, line: Line) -> &Path {
        &self.files[line.file as usize]
    }
}

/// Returns a file's name without the directory. The name appears in the plan's notes, and the plan must be the same on
/// every machine.
fn base_name(file: &Path) -> String {
    file.file_name().unwrap_or(file.as_os_str()).to_string_lossy().into_owned()
}
