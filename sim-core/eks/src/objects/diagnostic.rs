//! What the readers and checks have to say about the input. Every diagnostic has a kind, and every kind an effect.
//!
//! The released [`Note`]s of a plan are written from the diagnostics, and so is a [`Defect`] for each one that decides.
//!
//! Harm in a dump, measured harm and contradictions are `Defect`s from the start, because their severity depends on the
//! evidence. No run reads the list of defects. The judge applies it to the verdict of every study, the audit makes
//! weaknesses of it, and `diff` keeps what is new.

mod kind;

use super::setting_group::SettingGroup;
use super::{Defect, DefectKind, Severity};
use crate::plan::Note;
pub use kind::{DiagnosticKind, Effect};
use serde::{Deserialize, Serialize};
use sim_kernel::Digest;
use std::collections::BTreeMap;
use std::sync::Arc;

/// One statement about the input.
#[derive(Clone, Debug, PartialEq)]
pub struct Diagnostic {
    /// What kind of statement it is.
    pub kind: DiagnosticKind,
    /// What it is about. With the kind, this identifies it on both sides of a change.
    pub object: String,
    /// The file and line, such as `web.yaml:12`. It may be empty.
    pub place: String,
    /// The object or field with which the message starts.
    pub field: String,
    /// The message, without a final period.
    pub text: String,
    /// The diagnostics that this one summarizes for printing, one for each object.
    pub members: Arc<[Diagnostic]>,
    /// The settings that it leaves unknown. If an unknown setting lists none, it can be any.
    pub settings: Vec<SettingGroup>,
    /// The shell commands after which the missing input can be read.
    pub commands: Vec<String>,
}

/// What an answer says about the user's files. No run reads it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct InputOrigin {
    /// The files that describe the cluster, or an empty list if it is assumed. `None` without input files.
    pub cluster_files: Option<Vec<String>>,
    /// The commands of all diagnostics.
    pub commands: Vec<String>,
    /// The guesses that can cause a miss, but cannot hide one.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub guesses: Vec<Guess>,
}

/// A diagnostic that excuses the misses of some workloads, and takes nothing from a pass.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Guess {
    /// The name of its [`DiagnosticKind`].
    pub kind: String,
    /// The names of the workloads. One without a namespace stands for that name in any.
    pub workloads: Vec<String>,
    /// The message, with its subject.
    pub text: String,
    /// The file and line. It may be empty.
    pub place: String,
}

impl Guess {
    /// Returns `None` for a diagnostic of another kind.
    pub fn of(diagnostic: &Diagnostic) -> Option<Guess> {
        matches!(diagnostic.kind, DiagnosticKind::AssumedVolume | DiagnosticKind::GuessedPairing).then(|| Guess {
            kind: diagnostic.kind.name().to_owned(),
            workloads: diagnostic.each().iter().map(|it| it.object.clone()).collect(),
            text: format!("{}: {}", diagnostic.field, diagnostic.text),
            place: diagnostic.place.clone(),
        })
    }

    /// Returns whether it is about the workload `namespace/name`.
    pub fn is_about(&self, full_name: &str) -> bool {
        self.workloads.iter().any(|it| it == full_name || full_name.rsplit('/').next() == Some(it))
    }
}

/// The name of the kind behind each [`Note`], which is released and cannot hold it. The key is a digest of the note.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct NoteKinds(BTreeMap<String, String>);

/// They describe the notes of the plan, so they make no two sets of objects differ.
impl PartialEq for NoteKinds {
    fn eq(&self, _: &NoteKinds) -> bool {
        true
    }
}

impl NoteKinds {
    fn key(note: &Note) -> String {
        Digest::of_bytes([note.field.as_bytes(), note.text.as_bytes()].join(&0).as_slice()).to_string()
    }

    /// Returns the note of a diagnostic, and keeps its kind.
    pub fn add(&mut self, diagnostic: &Diagnostic) -> Note {
        let note = diagnostic.to_note();
        if !matches!(diagnostic.kind, DiagnosticKind::AppliedDefault | DiagnosticKind::NotModeled) {
            self.0.insert(NoteKinds::key(&note), diagnostic.kind.name().to_owned());
        }
        note
    }

    /// Returns the kind of a note.
    pub fn of(&self, note: &Note) -> DiagnosticKind {
        let kept = self.0.get(&NoteKinds::key(note)).and_then(|name| DiagnosticKind::from_name(name));
        kept.unwrap_or_else(|| DiagnosticKind::of_stored(note))
    }

    /// Returns whether no kind is kept.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl Diagnostic {
    /// Creates a diagnostic about `field`.
    pub fn new(
        kind: DiagnosticKind,
        place: impl Into<String>,
        field: impl Into<String>,
        text: impl Into<String>,
    ) -> Self {
        let field = field.into();
        Diagnostic {
            kind,
            object: field.clone(),
            place: place.into(),
            field,
            text: text.into(),
            members: Arc::default(),
            settings: Vec::new(),
            commands: Vec::new(),
        }
    }

    /// Describes all `items` at once, and each of them alone. `describe` never gets an empty list.
    pub fn of_each<T>(items: &[T], object: impl Fn(&T) -> String, describe: impl Fn(&[T]) -> Self) -> Option<Self> {
        let members = items.chunks(1).map(|one| describe(one).about(object(&one[0])));
        if items.is_empty() { None } else { Some(Diagnostic { members: members.collect(), ..describe(items) }) }
    }

    /// Sets the object, where `field` does not name it.
    #[must_use]
    pub fn about(self, object: impl Into<String>) -> Self {
        Diagnostic { object: object.into(), ..self }
    }

    /// Says that it leaves only the settings of one group unknown.
    #[must_use]
    pub fn concerning(self, group: SettingGroup) -> Self {
        Diagnostic { settings: vec![group], ..self }
    }

    /// Makes this the summary of the same text about each of `objects`.
    #[must_use]
    pub fn about_each(self, objects: impl IntoIterator<Item = impl Into<String>>) -> Self {
        let members = objects.into_iter().map(|it| Diagnostic::new(self.kind, &self.place, it, &self.text)).collect();
        Diagnostic { members, ..self }
    }

    /// Returns one diagnostic for each object.
    pub fn each(&self) -> &[Diagnostic] {
        if self.members.is_empty() { std::slice::from_ref(self) } else { &self.members }
    }

    /// Returns the released form.
    pub fn to_note(&self) -> Note {
        Note {
            kind: self.kind.note_kind(),
            place: self.place.clone(),
            field: self.field.clone(),
            text: self.text.clone(),
        }
    }

    /// Returns the defect through which the effect reaches the verdict of every study.
    pub fn to_defect(&self) -> Option<Defect> {
        let (kind, severity) = match self.kind.effect() {
            Effect::Broken => (DefectKind::CannotWork, Severity::Missed),
            // The scope of a verdict has a released list of its own for these.
            Effect::Unjudged if self.kind == DiagnosticKind::Unrendered => return None,
            Effect::Unjudged => (DefectKind::NotJudged, Severity::Open),
            Effect::Risk if self.kind == DiagnosticKind::FailedScaler => (DefectKind::CannotWork, Severity::Named),
            Effect::Risk | Effect::Note => return None,
        };
        let defect =
            Defect::new(kind, self.object.replace(' ', "/"), severity, format!("{}: {}", self.field, self.text));
        let (reason, source) = (self.kind.name().to_owned(), self.place.clone());
        Some(Defect { reason, source, settings: self.settings.clone(), ..defect })
    }
}

impl Defect {
    /// Returns the name by which a team accepts a release that was not read. A chart or a kustomization has none: it
    /// is in the repository, so only a tool is missing or has failed, and the next change could hide behind that.
    pub fn name_of_unread_release(kind: &str, name: &str) -> Option<String> {
        let gap = Defect::new(DefectKind::NotJudged, format!("{kind}/{name}").replace(' ', "/"), Severity::Open, "");
        (!matches!(kind, "chart" | "kustomization")).then(|| gap.name())
    }

    /// Returns whether this was written from a diagnostic.
    pub fn is_of_diagnostic(&self) -> bool {
        matches!(self.kind, DefectKind::CannotWork | DefectKind::NotJudged)
    }

    /// Returns whether this was written from a diagnostic of `kind`.
    pub fn is_of(&self, kind: DiagnosticKind) -> bool {
        self.is_of_diagnostic() && self.reason == kind.name()
    }

    /// Returns whether the model may be wrong about the cluster in a way that can also cause a miss.
    pub fn is_gap(&self) -> bool {
        self.kind == DefectKind::ModelGap || self.is_of(DiagnosticKind::UnknownSetting) && self.accepted.is_none()
    }

    /// Returns whether this is about input that was not read, and that may deploy workloads.
    pub fn is_of_unread_workloads(&self) -> bool {
        let is_unread = self.is_of(DiagnosticKind::UnreadFile) || self.is_of(DiagnosticKind::UnreadObject);
        is_unread && (self.settings.is_empty() || self.settings.contains(&SettingGroup::Manifests))
    }

    /// Returns whether an unknown setting can be one of `group`.
    pub fn leaves_unknown(&self, group: SettingGroup) -> bool {
        self.is_of(DiagnosticKind::UnknownSetting) && (self.settings.is_empty() || self.settings.contains(&group))
    }

    /// Returns whether the real cluster may run pods that the model lacks because of this.
    pub fn may_hide_pods(&self) -> bool {
        self.is_of_unread_workloads()
            || self.kind == DefectKind::Unresolved
            || self.is_of(DiagnosticKind::UnreadCluster)
            || self.leaves_unknown(SettingGroup::Manifests)
            || self.leaves_unknown(SettingGroup::Topology)
    }

    /// Returns whether this and a note of `kind` were written from the same diagnostic.
    pub fn is_of_note(&self, note: &Note, kind: DiagnosticKind) -> bool {
        if kind == DiagnosticKind::Stored { self.restates(note) } else { self.is_of(kind) && self.source == note.place }
    }

    /// Returns whether this and a note of an earlier release, which has no kind, were written from the same diagnostic.
    pub(crate) fn restates(&self, note: &Note) -> bool {
        self.is_of_diagnostic() && self.source == note.place && self.text.contains(&note.text)
    }
}
