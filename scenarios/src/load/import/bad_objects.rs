//! Leaves out the objects that were only found in a directory, or rendered from one, and that cannot be read. Each is
//! unjudged, and the rest is judged.
//!
//! An object is bad if it gives the same error alone as among the others. A syntax error in a file stays an error.

use super::input_files::InputFiles;
use crate::read::files::{InputFile, UNSTREAMED_FILE_BYTES_MAX};
use crate::read::references::is_cluster_scoped;
use crate::read::repository::Selection;
use crate::tables::imported::Imported;
use crate::tables::manifests::Manifests;
use crate::tables::manifests::value::Value;
use crate::text::problem::{InputError, InputErrors};
use crate::text::source;
use crate::text::yaml::parse_fragment;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use std::ops::Range;
use std::path::{Path, PathBuf};

/// Errors come in stages, and at most a hundred at once. After this many imports, they are the user's.
const ROUNDS_MAX: usize = 8;
/// The most documents that are tried alone in one round.
const TRIALS_MAX: usize = 2_000;
/// The starts of a value that a tool is meant to replace.
const PLACEHOLDERS: [&str; 5] = ["$", "{{", "<", "__", "%"];

pub(crate) struct BadObject {
    /// The path and the rendered text of its input.
    input: (PathBuf, Option<std::sync::Arc<str>>),
    /// The lines of its document, from zero.
    lines: Range<usize>,
    pub text: String,
    /// The error as a named file would give it.
    pub error: InputError,
    pub has_placeholder: bool,
    diagnostic: Diagnostic,
}

impl BadObject {
    pub fn name(&self) -> String {
        self.diagnostic.object.clone()
    }

    /// Whether this is the same object in another checkout, with the same problem.
    pub fn is_version_of(&self, other: &BadObject) -> bool {
        (&self.diagnostic.field, &self.diagnostic.text) == (&other.diagnostic.field, &other.diagnostic.text)
    }
}

pub(crate) type Import = Result<(Imported, Manifests), InputErrors>;

impl InputFiles<'_> {
    /// Returns the bad objects, and the import of the rest. It reads neither standard input nor a pipe.
    pub(crate) fn find_bad_objects(&self, selection: &Selection, keeps_manifests: bool) -> (Vec<BadObject>, Import) {
        let (mut selection, mut bad) = (selection.clone(), Vec::new());
        selection.inputs.retain(InputFile::can_be_read_twice);
        for round in 1.. {
            let import = self.import_selection(selection.clone(), keeps_manifests);
            let errors = self.errors_of(&import);
            let new = if round < ROUNDS_MAX { self.objects_behind(&errors, &selection) } else { Vec::new() };
            if new.is_empty() {
                return (bad, import);
            }
            leave_out(&new, &mut selection);
            bad.extend(new);
        }
        unreachable!("the last round finds nothing")
    }

    /// Some values, such as a schedule, are only checked when the model is built. A dump has no bad object.
    fn errors_of(&self, import: &Import) -> Vec<InputError> {
        match import {
            Ok((imported, _)) if imported.objects.contains_key("Node") => Vec::new(),
            Ok((imported, _)) => {
                crate::load::validate_objects(imported, self.folders.cluster).err().map_or(Vec::new(), |it| it.0)
            }
            Err(errors) => errors.0.clone(),
        }
    }

    fn objects_behind(&self, errors: &[InputError], selection: &Selection) -> Vec<BadObject> {
        let (mut bad, mut trials) = (Vec::new(), 0);
        for input in selection.inputs.iter().filter(|it| it.is_found_manifest) {
            let errors = Vec::from_iter(errors.iter().filter(|it| it.file == input.path));
            let Some(text) = (!errors.is_empty()).then(|| text_of(input)).flatten() else { continue };
            let lines = Vec::from_iter(text.lines());
            for range in documents(&lines) {
                let is_suspect =
                    input.rendered.is_some() || errors.iter().any(|it| range.contains(&it.line.saturating_sub(1)));
                trials += usize::from(is_suspect);
                if is_suspect && trials <= TRIALS_MAX {
                    bad.extend(self.try_alone(input, &lines, range, &errors));
                }
            }
        }
        bad
    }

    fn try_alone(
        &self,
        input: &InputFile,
        lines: &[&str],
        range: Range<usize>,
        errors: &[&InputError],
    ) -> Option<BadObject> {
        let text = lines[range.clone()].join("\n") + "\n";
        let object = match parse_fragment(&input.path, &text, 0) {
            Ok(documents) => Value::from(documents.roots.first()?),
            Err(_) if input.rendered.is_some() => Value::Null,
            Err(_) => return None,
        };
        // A list or a measurement stands for a dump. What belongs to a cluster may fail only because it is alone.
        if object.get("items").exists()
            || ["ekssim/", "metrics.k8s.io/"].iter().any(|it| object.get("apiVersion").text().starts_with(it))
            || !object.items().is_empty()
            || is_cluster_scoped(object.kind()) && !has_placeholder(&text)
        {
            return None;
        }
        let mut alone = InputFile::found(0, input.path.clone());
        (alone.kept_text, alone.namespace) = (Some(text.as_str().into()), input.namespace.clone());
        let own_errors = self.errors_of(&self.import_selection(Selection::of_input(alone), false));
        let is_same = |own: &InputError, it: &InputError| it.problem.starts_with(&own.problem) || !object.exists();
        let (own, error) =
            own_errors.iter().find_map(|own| Some((own, *errors.iter().find(|it| is_same(own, it))?)))?;
        let line = lines[range.clone()].get(own.line.saturating_sub(1)).copied().unwrap_or_default();
        let place = match input.rendered {
            Some(_) => display(source_file(input, &text, &object, line)),
            None => format!("{}:{}", display(&input.path), range.start + own.line),
        };
        let field = if own.field.is_empty() { String::new() } else { format!("{}: ", own.field) };
        // Reports keep this text, and the value that was found may be a secret.
        let problem =
            own.problem.split_once(", found ").filter(|_| !has_placeholder(line)).map_or(&*own.problem, |it| it.0);
        let (name, reason) = match object.name() {
            // The text of a syntax error may quote a secret.
            _ if !object.exists() => ("an object".to_owned(), "it is not valid YAML".to_owned()),
            "" if object.kind().is_empty() => ("an object".to_owned(), format!("{field}{problem}")),
            name => (format!("{} {name}", object.kind()).trim().to_owned(), format!("{field}{problem}")),
        };
        let remedy = match input.rendered.as_ref().is_some_and(|(_, it)| it.release.is_some()) {
            true => "If a pipeline passes Helm a value, run ekssim init and state it under set",
            false => "Correct it, or exclude its file",
        };
        let diagnostic =
            Diagnostic::new(DiagnosticKind::UnreadObject, &place, &name, format!("not read: {reason}. {remedy}"));
        Some(BadObject {
            input: key_of(input),
            lines: range,
            error: error.clone(),
            has_placeholder: has_placeholder(line)
                || input.rendered.is_some()
                || object.name().is_empty() && has_placeholder(&text),
            diagnostic: if object.name().is_empty() { diagnostic.about(place) } else { diagnostic },
            text,
        })
    }
}

fn has_placeholder(text: &str) -> bool {
    let values = text.lines().filter_map(|line| line.split_once(':')).map(|(_, value)| value);
    values
        .into_iter()
        .any(|value| PLACEHOLDERS.iter().any(|it| value.split([' ', '"', '\'']).any(|word| word.starts_with(it))))
}

fn key_of(input: &InputFile) -> (PathBuf, Option<std::sync::Arc<str>>) {
    (input.path.clone(), input.rendered.as_ref().map(|(text, _)| text.clone()))
}

/// A record stores no path outside the working directory.
fn display(path: &Path) -> String {
    let shown = if path.is_absolute() {
        path.file_name().map_or(path, Path::new)
    } else {
        path.strip_prefix(".").unwrap_or(path)
    };
    shown.display().to_string()
}

fn text_of(input: &InputFile) -> Option<String> {
    match input.text() {
        Some(text) => Some(text.to_string()),
        None => source::read(&input.path, UNSTREAMED_FILE_BYTES_MAX >> 20, "manifests").ok(),
    }
}

/// Returns the lines of each document, from its `---`.
fn documents(lines: &[&str]) -> Vec<Range<usize>> {
    let mut starts = vec![0];
    starts.extend((1..lines.len()).filter(|at| lines[*at].starts_with("---")).chain([lines.len()]));
    starts.windows(2).map(|pair| pair[0]..pair[1]).collect()
}

/// Returns the template that Helm names, or the file of a kustomization that has the bad line or the object's name.
fn source_file<'i>(input: &'i InputFile, text: &str, object: &Value, line: &str) -> &'i Path {
    let template = text.lines().find_map(|it| Some(it.strip_prefix("# Source: ")?.trim().split_once('/')?.1));
    if let Some(template) = template {
        let files = input.source_files.iter().filter(|it| it.ends_with(template));
        return files.min_by_key(|it| it.iter().count()).unwrap_or(&input.path);
    }
    let value = line.split_once(':').map_or(line, |(_, value)| value).trim().trim_matches(['"', '\'']);
    let score = |file: &&PathBuf| {
        let text = source::read(file, 1, "YAML").unwrap_or_default();
        [value, object.name(), object.kind()].map(|it| !it.is_empty() && text.contains(it))
    };
    input.source_files.iter().max_by_key(score).unwrap_or(&input.path)
}

/// Blanks the lines of the objects, so that the others keep their numbers.
pub(crate) fn leave_out(bad: &[BadObject], selection: &mut Selection) {
    for input in &mut selection.inputs {
        let own = Vec::from_iter(bad.iter().filter(|it| input.is_found_manifest && it.input == key_of(input)));
        let Some(text) = (!own.is_empty()).then(|| text_of(input)).flatten() else { continue };
        let is_bad = |at: usize| own.iter().any(|it| it.lines.contains(&at));
        let kept = text.lines().enumerate().flat_map(|(at, line)| [if is_bad(at) { "" } else { line }, "\n"]);
        input.kept_text = Some(kept.collect::<String>().into());
    }
    selection.inputs.retain(|it| it.kept_text.as_ref().is_none_or(|text| text.contains("kind")));
    selection.notes.diagnostics.extend(bad.iter().map(|it| it.diagnostic.clone()));
}
