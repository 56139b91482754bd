//! Turns changes of a model, which are arguments of `--set`, into changes of the user's own files.
//!
//! ```text
//!   --set --editor--> edited copies of the manifests --kustomize--> patches and new resources
//!             |-----> an edited copy of the eksctl file ----------> a unified diff
//!             `-----> a manual step
//! ```
//!
//! Every argument takes exactly one of these ways. Nothing here writes a file.

mod autoscaling;
mod budgets;
mod editor;
mod eksctl;
mod kustomize;
mod load_balancers;
mod manual;
mod policies;
mod secrets;
mod terraform;
mod workload;

use crate::imported::Imported;
use crate::load::{Extras, Request};
pub use crate::manifests::Manifests;
use editor::Editor;
use eksctl::ClusterFile;
pub use kustomize::ObjectPatch;
use sim_eks::Model;
use std::path::PathBuf;

/// The first line of every file that is written, after the file's comment marker.
pub const SIGNATURE: &str = "Written by ekssim advise --patch.";
/// The folder of the kustomize Component.
pub const COMPONENT: &str = "changes";
/// The diff of the eksctl file.
pub const EKSCTL_DIFF: &str = "eksctl.diff";
/// The copy of the user's manifests.
pub const COPY: &str = "manifests.yaml";

/// The changes as files and manual steps.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Patches {
    /// The text of each file, by its path in the output folder.
    pub files: Vec<(String, String)>,
    /// The patched and new Kubernetes objects.
    pub objects: Vec<ObjectPatch>,
    /// The eksctl file, if [`EKSCTL_DIFF`] changes it.
    pub eksctl_file: Option<PathBuf>,
    /// How to give a running cluster the changes in [`EKSCTL_DIFF`].
    pub cluster_steps: Vec<ManualStep>,
    /// What no file can express.
    pub manual_steps: Vec<ManualStep>,
    /// Arguments of `--set` that keep what the import assumed of the old manifests, and would assume otherwise of the new ones.
    pub kept_assumptions: Vec<String>,
    /// What to know before applying the patches, in sentences.
    pub notes: Vec<String>,
    /// The Secrets and secret values that [`COPY`] lacks.
    pub secrets_left_out: usize,
}

/// Something that the user has to do by hand.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ManualStep {
    /// The name of the change that it belongs to.
    pub change: String,
    /// What to do, in sentences.
    pub text: String,
    /// The words of a command that does it; empty if there is none.
    pub command: Vec<String>,
    /// The arguments of `--set` that simulate it.
    pub sets: Vec<String>,
}

impl Patches {
    /// Translates `changes`, each a name and its arguments of `--set`, in their order. `after` is the model with all of them, and
    /// `manifests` were read together with the import in `extras`.
    pub fn new(
        request: &Request<'_>,
        extras: Extras<'_>,
        manifests: &Manifests,
        changes: &[(&str, &[String])],
        after: &Model,
    ) -> Patches {
        let mut patches = Patches::default();
        let mut editor = Editor::new(manifests, extras.imported.map(Imported::tables), after);
        let mut cluster_file = ClusterFile::find(request, extras);
        for (change, set) in changes.iter().flat_map(|(name, sets)| sets.iter().map(move |set| (*name, set))) {
            let setting = editor::Setting::parse(set);
            let step = || terraform::with_address(manual::step(change, &setting, after), &setting, extras.imported);
            if eksctl::is_about_cluster(&setting) {
                let is_edited = cluster_file.as_mut().is_some_and(|file| file.edit(&setting, after).is_some());
                add_step(if is_edited { &mut patches.cluster_steps } else { &mut patches.manual_steps }, step());
            } else if let Err(reason) = editor.edit(&setting) {
                let step = step();
                add_step(&mut patches.manual_steps, ManualStep { text: reason.after(step.text), ..step });
            }
        }
        let edited = editor.finish();
        (patches.notes, patches.kept_assumptions) = (edited.notes, edited.kept_assumptions);
        kustomize::write(manifests, &edited.objects, &mut patches);
        if let Some((path, diff)) = cluster_file.and_then(ClusterFile::into_diff) {
            patches.files.push((EKSCTL_DIFF.to_owned(), diff));
            patches.eksctl_file = Some(path);
        }
        patches
    }
}

/// Adds a step, or joins it to one that says the same.
fn add_step(steps: &mut Vec<ManualStep>, step: ManualStep) {
    match steps.iter_mut().find(|known| known.text == step.text && known.command == step.command) {
        Some(known) => known.sets.extend(step.sets),
        None => steps.push(step),
    }
}
