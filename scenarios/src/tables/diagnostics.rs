//! The errors, warnings and assumptions that are collected while importing files and calibrating a scenario against
//! telemetry.

use crate::tables::account::Account;
use crate::tables::manifests::{Manifest, RenderedSource};
use crate::tables::tree::Line;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{Defect, Diagnostic, DiagnosticKind, Effect};
use sim_kernel::{SortedMap, SortedSet};
use std::sync::Arc;

/// The errors, warnings and assumptions of an import.
#[derive(Clone, Debug, Default)]
pub(crate) struct Diagnostics {
    /// Defaults that were applied because no file gives a value.
    pub applied_defaults: Vec<Message>,
    /// The warnings, whose places are still line numbers.
    pub warnings: Vec<(Line, Diagnostic)>,
    /// The warnings that apply unless the input has the pods of a running cluster.
    pub warnings_without_live_pods: Vec<(Line, Diagnostic)>,
    pub has_live_pods: bool,
    /// The occurrences that [`Self::add_caveat`] has counted.
    pub caveat_lines: SortedSet<(String, Line)>,
    /// Harm that a dump shows, and contradictions.
    pub defects: Vec<FoundDefect>,
    pub account: Account,
    /// The count and first occurrence of each feature that is not modeled, such as `NetworkPolicy`.
    pub unmodelled_features: SortedMap<String, (u64, Line)>,
    /// The manifest fields and object kinds that every importer ignored, by path.
    pub ignored_fields: SortedMap<String, IgnoredField>,
    /// The impact of features in `unmodelled_features`, by feature name. Only features that can change a verdict have
    /// an entry.
    pub unmodelled_impacts: SortedMap<String, Impact>,
    /// The warnings about databases and caches that the input does not describe, by their object. That is the
    /// `[[notes]]` key which stores the number of `dependencies` with which the warning no longer applies.
    pub unknown_dependency_warnings: SortedMap<String, u64>,
    /// The index of the first file that contains no object, such as an empty kubectl list.
    pub first_empty_file: Option<u32>,
    pub folder: FolderNotes,
    /// Invalid values, each with its field path. Any entry makes the import fail.
    pub errors: Vec<Message>,
    /// Complete copies of the Kubernetes objects. They are collected only if the caller will generate patches for the
    /// manifests.
    pub manifests: Option<Vec<Manifest>>,
}

/// An error or an applied default, with its source line.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Message {
    pub line: Line,
    /// The object or field that the message is about, named as the user knows it, such as `Deployment shop/web`.
    pub subject: String,
    /// The message, without a final period.
    pub text: String,
}

/// A defect whose source is still a line number.
#[derive(Clone, Debug)]
pub(crate) struct FoundDefect {
    pub line: Line,
    pub defect: Defect,
    /// The first minor version of Kubernetes in which it is a defect.
    pub since_version: u32,
}

/// What the reader of directories has chosen, rendered and left out.
#[derive(Clone, Debug, Default)]
pub(crate) struct FolderNotes {
    /// The files that were not read.
    pub diagnostics: Vec<Diagnostic>,
    /// The count of the files of other tools. It is no part of a model, which such a file must not change.
    pub other_files: Option<Diagnostic>,
    /// The environment, the limits file and the rendered sources, as a phrase.
    pub chosen: Option<String>,
    pub unrendered: Vec<UnrenderedSource>,
    /// The kind and name of each Argo CD or Flux object whose sources are all in the repository.
    pub resolved_releases: SortedSet<(String, String)>,
    /// The releases of charts that have not been pulled.
    pub missing_charts: Vec<MissingChart>,
    /// The source of each rendered file, by file number.
    pub rendered_files: Vec<(u32, Arc<RenderedSource>)>,
    /// The tfvars files of the environment, besides those that Terraform reads by itself.
    pub variable_files: Vec<std::path::PathBuf>,
}

/// A chart, kustomization or helmfile that was not rendered, or only in part.
#[derive(Clone, Debug)]
pub(crate) struct UnrenderedSource {
    pub kind: &'static str,
    pub name: String,
    /// The Helm release whose objects can stand in for the source.
    pub release: Option<String>,
    /// The reason and the remedy.
    pub text: String,
    /// The command after which it can be rendered.
    pub command: Option<String>,
}

#[derive(Clone, Debug)]
pub(crate) struct MissingChart {
    /// The kind and name of the object that releases it.
    pub object: (String, String),
    pub namespace: Option<String>,
    pub pull_command: String,
}

impl FolderNotes {
    /// Returns the warnings about input that was not read.
    pub fn unread(&self) -> impl Iterator<Item = &Diagnostic> {
        self.diagnostics.iter().filter(|it| it.kind == DiagnosticKind::UnreadFile)
    }

    pub fn add_chosen(&mut self, phrase: &str) {
        self.chosen = Some(self.chosen.take().map_or_else(|| phrase.to_owned(), |it| format!("{it}; {phrase}")));
    }

    pub fn merge(&mut self, others: FolderNotes) {
        self.variable_files.extend(others.variable_files);
        self.diagnostics.extend(others.diagnostics);
        self.chosen = match (self.chosen.take(), others.chosen) {
            (Some(shared), Some(own)) => Some(format!("{own}; in -f: {shared}")),
            (one, other) => one.or(other),
        };
        self.other_files = self.other_files.take().or(others.other_files);
        self.unrendered.extend(others.unrendered);
        self.missing_charts.extend(others.missing_charts);
        self.resolved_releases.extend(others.resolved_releases);
        self.rendered_files.extend(others.rendered_files);
    }
}

impl Diagnostics {
    /// Adds a warning about an object or a field.
    pub fn warn(&mut self, kind: DiagnosticKind, line: Line, subject: impl Into<String>, text: impl Into<String>) {
        self.warnings.push((line, Diagnostic::new(kind, "", subject, text)));
    }

    #[cfg(test)]
    pub(crate) fn warning_messages(&self) -> Vec<Message> {
        self.warnings
            .iter()
            .map(|(line, it)| Message { line: *line, subject: it.field.clone(), text: it.text.clone() })
            .collect()
    }

    /// Adds a default that was applied.
    pub fn note_assumption(&mut self, line: Line, subject: impl Into<String>, text: impl Into<String>) {
        self.applied_defaults.push(Message { line, subject: subject.into(), text: text.into() });
    }

    /// Reports a setting that is assumed or not simulated. Each line counts once, however many routes it applies to.
    pub fn add_caveat(&mut self, subject: &str, line: Line, text: &str) {
        if self.caveat_lines.insert((subject.to_owned(), line)) {
            let field = IgnoredField { impact: Impact::Warn, text: text.to_owned(), count: 1, line };
            self.add_ignored_field(subject.to_owned(), field);
        }
    }

    /// Like [`Self::add_caveat`], for a setting that is not modeled.
    pub fn add_unmodelled_setting(&mut self, name: &str, line: Line) {
        self.add_caveat(name, line, &IgnoredField::not_modelled(name, Impact::Warn, line).text);
    }

    /// Moves everything to `all`. What is the same for several objects is summarized, unless it decides a verdict.
    pub fn flush_grouped_to(mut self, all: &mut Diagnostics) {
        let mut groups: SortedMap<_, SortedMap<String, (Line, String)>> = SortedMap::new();
        for Message { line, subject, text } in std::mem::take(&mut self.applied_defaults) {
            self.warn(DiagnosticKind::AppliedDefault, line, subject, text);
        }
        for (line, it) in self.warnings.drain(..) {
            groups.entry((it.text, it.kind, it.settings)).or_default().entry(it.object).or_insert((line, it.field));
        }
        for ((text, kind, settings), objects) in groups {
            let about = |field| Diagnostic { settings: settings.clone(), ..Diagnostic::new(kind, "", field, &text) };
            let Some(&(line, _)) = objects.values().next() else { continue };
            let names = short_list(objects.keys(), 1, ListStyle::Commas);
            if !kind.is_warning() {
                all.note_assumption(line, names, text.clone());
            } else if objects.len() > 1 && kind.effect() > Effect::Unjudged {
                all.warnings.push((line, about(names).about_each(objects.keys())));
            } else {
                for (object, (line, field)) in objects {
                    all.warnings.push((line, about(field).about(object)));
                }
            }
        }
        all.merge(self);
    }

    /// Adds a defect that holds in every version of Kubernetes.
    pub fn add_defect(&mut self, line: Line, defect: Defect) {
        self.defects.push(FoundDefect { line, defect, since_version: 0 });
    }

    /// Counts an occurrence of a feature that is not modeled.
    pub fn add_unmodelled(&mut self, name: impl Into<String>, line: Line) {
        self.unmodelled_features.entry(name.into()).or_insert((0, line)).0 += 1;
    }

    /// Like [`Self::add_unmodelled`], for a feature that can change a verdict.
    pub fn add_unmodelled_with_impact(&mut self, impact: Impact, name: impl Into<String>, line: Line) {
        let name = name.into();
        self.unmodelled_impacts.insert(name.clone(), impact);
        self.add_unmodelled(name, line);
    }

    /// Records a manifest field or an object kind that every importer ignored. Occurrences with the same `path` are
    /// counted together.
    pub fn add_ignored_field(&mut self, path: String, ignored: IgnoredField) {
        self.ignored_fields.entry(path).and_modify(|known| known.count += ignored.count).or_insert(ignored);
    }

    /// Merges other diagnostics into these.
    pub fn merge(&mut self, others: Diagnostics) {
        self.applied_defaults.extend(others.applied_defaults);
        self.warnings.extend(others.warnings);
        self.warnings_without_live_pods.extend(others.warnings_without_live_pods);
        self.has_live_pods |= others.has_live_pods;
        self.defects.extend(others.defects);
        self.account.merge(others.account);
        self.errors.extend(others.errors);
        self.folder.merge(others.folder);
        self.first_empty_file = self.first_empty_file.or(others.first_empty_file);
        self.unmodelled_impacts.extend(others.unmodelled_impacts);
        for (path, ignored) in others.ignored_fields {
            self.add_ignored_field(path, ignored);
        }
        for (name, (count, line)) in others.unmodelled_features {
            self.unmodelled_features.entry(name).or_insert((0, line)).0 += count;
        }
    }
}

/// The impact on the result of ignoring a manifest field or an object kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Impact {
    /// The field or kind has no effect on the simulation.
    Ignore,
    /// Ignoring the field or kind is unlikely to change a verdict.
    Note,
    /// Ignoring the field or kind can change a verdict.
    Warn,
    /// The field or kind affects where pods run, or when they become Ready or stop. Ignoring it prevents MET.
    Gap,
}

impl Impact {
    /// Returns the kind of diagnostic that reports the field or kind.
    pub fn diagnostic_kind(self) -> DiagnosticKind {
        match self {
            Impact::Ignore | Impact::Note => DiagnosticKind::NotModeled,
            Impact::Warn => DiagnosticKind::UnreadField,
            Impact::Gap => DiagnosticKind::UnsimulatedField,
        }
    }
}

/// A manifest field or an object kind that every importer ignored, with the number of its occurrences.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct IgnoredField {
    pub impact: Impact,
    /// The message, without a final period.
    pub text: String,
    pub count: u64,
    /// The file and line of the first occurrence.
    pub line: Line,
}

impl IgnoredField {
    /// Creates the entry for a valid field or object kind that is not modeled. If the field can change a verdict, the
    /// message includes `name`. Without the name, warnings about different fields would have the same text, and reports
    /// would merge them.
    pub(crate) fn not_modelled(name: &str, impact: Impact, line: Line) -> IgnoredField {
        let text = match impact {
            Impact::Ignore | Impact::Note => "not modeled".to_owned(),
            Impact::Warn | Impact::Gap => format!("not modeled, and {name} can change the result"),
        };
        IgnoredField { impact, text, count: 1, line }
    }
}
