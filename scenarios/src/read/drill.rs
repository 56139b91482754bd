//! Reads the files that a team collects after a drill, which is a failure test on a real cluster. Each file is
//! recognized by its content. `docs/guides/drills.md` lists the commands that write the files.
//!
//! This module serves `ekssim calibrate`, and is not part of the API.

mod aws;
mod fields;
mod kubernetes;
mod probes;

use crate::read::files::documents::for_each_object;
use crate::read::repository::is_forbidden_link;
use crate::text::problem::{InputError, InputErrors};
use crate::text::source;
use crate::text::source::table::{ERRORS_MAX, summarize_name_list};
use crate::text::yaml::Node;
use fields::Fields;
use sim_eks::recorder::{Occurrence, Transition};
use sim_kernel::CompactSort;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

const FILE_MIB_MAX: u64 = 1024;
const EXPECTED: &str = "Kubernetes events, nodes, pods or NodeClaims, scaling activities, RDS events, zonal shifts, \
                        an FIS experiment, or a CSV file with the columns time and status";
/// The extensions of data files. When a directory is read, an unreadable file with one of these extensions is an error.
/// Any other unreadable file only causes a warning.
const DATA_EXTENSIONS: [&str; 7] = ["json", "jsonl", "yaml", "yml", "csv", "tsv", "gz"];

/// The observations that were read from the files of a drill. All times are in seconds since 1970.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Observations {
    /// The observed state transitions, such as a node becoming NotReady, including those before and after the drill.
    pub occurrences: Vec<Occurrence>,
    /// The kinds of transition that the files are able to show.
    pub covered: BTreeSet<Transition>,
    /// The latest time in any file.
    pub end_s: f64,
    /// The start of the first action of an FIS experiment.
    pub fault_s: Option<f64>,
    /// The median time between two probe requests, or 0 without probe results.
    pub probe_interval_s: f64,
    /// Warnings about input that was not recognized, and about values that were guessed.
    pub warnings: Vec<String>,
    /// The events that may indicate a new node. A restarted kubelet or controller manager emits the same events.
    possible_registrations: Vec<Occurrence>,
}

impl Observations {
    /// Reads files, and all files in directories.
    ///
    /// # Errors
    /// If a file is damaged, or no file has observations.
    pub fn read(paths: &[PathBuf]) -> Result<Observations, InputErrors> {
        let (mut observations, mut errors) = (Observations::default(), Vec::new());
        for path in paths {
            let files = files_at(path).map_err(InputErrors::from)?;
            for file in files {
                if file != *path && is_forbidden_link(path, &file) {
                    let text = "is not read, because it is a link that leaves the repository. Pass its target too";
                    observations.warnings.push(format!("{} {text}", file.display()));
                    continue;
                }
                let is_data = file.extension().is_some_and(|found| DATA_EXTENSIONS.iter().any(|known| found == *known));
                match observations.read_file(&file) {
                    Ok(()) => {}
                    Err(found) if is_data || file == *path => errors.extend(found),
                    Err(_) => observations.warn_of_unknown_file(&file),
                }
            }
        }
        kubernetes::add_registrations_from_events(&mut observations);
        if errors.is_empty() && observations.covered.is_empty() {
            let error = |path: &PathBuf| InputError::new(path, 0, "", format!("expected {EXPECTED}, found none"));
            errors.extend(paths.iter().map(error));
        }
        if errors.is_empty() { Ok(observations) } else { Err(InputErrors::new(errors)) }
    }

    fn read_file(&mut self, path: &Path) -> Result<(), Vec<InputError>> {
        let text = source::read(path, FILE_MIB_MAX, "the output of kubectl or the AWS CLI, or a CSV file")
            .map_err(|error| vec![InputError::new(path, error.line, "", error.why)])?;
        if let Some(table) = probes::open(path, &text) {
            return probes::read(&table, self).map_err(|error| vec![error]);
        }
        let (mut errors, mut unknown_kinds, mut objects, mut known) = (Vec::new(), BTreeSet::new(), 0, 0);
        let is_list = text.contains("items");
        let parsed = for_each_object(path, text, &mut |node: &Node| {
            // `kubectl get --watch --output-watch-events` wraps each object.
            let object = Fields { path, node: node.peek("object").unwrap_or(node) };
            objects += 1;
            match self.read_object(object) {
                Ok(true) => known += 1,
                Ok(false) => _ = unknown_kinds.insert(object.text("kind").unwrap_or("no kind").to_owned()),
                Err(error) => errors.extend((errors.len() < ERRORS_MAX).then_some(error)),
            }
        });
        errors.extend(parsed.err());
        if !errors.is_empty() {
            return Err(errors);
        }
        if objects == 0 && is_list {
            self.warnings.push(format!("{} is an empty list", path.display()));
        } else if known == 0 {
            self.warn_of_unknown_file(path);
        } else if !unknown_kinds.is_empty() {
            let kinds = summarize_name_list(&Vec::from_iter(unknown_kinds));
            self.warnings.push(format!("{}: objects of these kinds are not used: {kinds}", path.display()));
        }
        Ok(())
    }

    /// Reads an object, and returns whether its kind is known.
    fn read_object(&mut self, object: Fields<'_>) -> Result<bool, InputError> {
        Ok(kubernetes::read(object, self)? || aws::read(object, self)?)
    }

    fn warn_of_unknown_file(&mut self, path: &Path) {
        self.warnings.push(format!("{} is not understood, and is not used. Expected {EXPECTED}", path.display()));
    }

    /// Adds a transition, if it has a time.
    fn add(&mut self, transition: Transition, at_s: Option<f64>, object: &str) {
        self.extend_end_time(at_s);
        self.occurrences.extend(at_s.map(|at_s| Occurrence { transition, at_s, object: object.to_owned() }));
    }

    fn extend_end_time(&mut self, at_s: Option<f64>) {
        self.end_s = self.end_s.max(at_s.unwrap_or_default());
    }
}

/// Returns the path itself, or the entries of a directory in the order of their names.
fn files_at(path: &Path) -> Result<Vec<PathBuf>, InputError> {
    if !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let entries = fs::read_dir(path).and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
    let mut files: Vec<PathBuf> =
        entries.map_err(|error| InputError::new(path, 0, "", source::describe_io_error(&error)))?;
    files.compact_sort();
    Ok(files)
}
