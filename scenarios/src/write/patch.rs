//! Translates model changes, given as `--set` arguments, into changes to the user's own files.
//!
//! ```text
//!   --set --editor--> edited copies of the manifests --kustomize--> patches and new resources
//!             |                  `--manifest_diff-----------------> a unified diff of plain manifests and of values
//!             |-----> an edited copy of the eksctl file ----------> a unified diff
//!             `-----> a manual step
//! ```
//!
//! Each `--set` argument takes exactly one of these three branches. This module only returns the text of the files,
//! and writes nothing to disk.

mod allow_list;
mod autoscaling;
mod chart_values;
mod comments;
mod disruption_budgets;
mod editor;
mod eksctl;
mod helm_values;
mod kustomize;
mod load_balancers;
pub mod manifest_diff;
mod manual_steps;
mod policies;
pub mod sources;
mod terraform;
mod unified_diff;
mod workload;
mod yaml_rewrite;

use crate::load::{Extras, Request};
use crate::tables::imported::Imported;
pub use crate::tables::manifests::Manifests;
use editor::ManifestEditor;
use eksctl::EksctlFileEditor;
pub use kustomize::ObjectPatch;
use sim_eks::Model;
pub use sources::SourcePatches;
use std::path::PathBuf;

/// The comment in the first line of every generated file, without the leading `#`.
pub const SIGNATURE: &str = "Written by ekssim advise --patch.";
/// The name of the output subdirectory that holds the Kustomize Component with the patches.
pub const COMPONENT: &str = "changes";
/// The name of the output subdirectory that holds one Component for each Helm release or kustomization.
pub const BY_SOURCE: &str = "by-source";
/// The name of the script, in the directory of a Helm release, that applies the release's Component.
pub const POST_RENDERER: &str = "post-render.sh";
/// The name of the file, in the directory of a Helm release, that has the changes as values.
pub const HELM_VALUES: &str = "values.yaml";
/// The name of the output file that holds the unified diff for the user's eksctl file.
pub const EKSCTL_DIFF: &str = "eksctl.diff";
/// The name of the output file that holds the simulated fields of the user's manifests.
pub const COPY: &str = "manifests.yaml";

/// The patch files and manual steps that apply a set of changes to the user's cluster.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Patches {
    /// The generated files. Each entry is a path relative to the output directory, and the file's contents.
    pub files: Vec<(String, String)>,
    /// The patched and new Kubernetes objects.
    pub objects: Vec<ObjectPatch>,
    /// The same objects by Helm release or kustomization. Empty if they all belong to one kustomization.
    pub sources: Vec<SourcePatches>,
    /// The path of the user's eksctl file, if the diff in [`EKSCTL_DIFF`] changes that file.
    pub eksctl_file: Option<PathBuf>,
    /// The steps that apply the changes in [`EKSCTL_DIFF`] to a running cluster.
    pub cluster_steps: Vec<ManualStep>,
    /// The steps for the changes that cannot be written as a patch.
    pub manual_steps: Vec<ManualStep>,
    /// The `--set` arguments to use when simulating the patched manifests. The importer estimates CPU load and memory
    /// usage from the manifests, so a patch would change the estimates. These arguments keep the original estimates.
    /// They also keep existing volumes in their zones.
    pub kept_assumptions: Vec<String>,
    /// Notes that the user should read before applying the patches.
    pub notes: Vec<String>,
    /// The number of Secrets, and of values that may be secret, omitted from [`COPY`].
    pub secrets_left_out: usize,
    /// What the unified diffs cover.
    pub diffs: manifest_diff::Diffs,
}

/// A step that the user has to perform by hand.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ManualStep {
    /// The name of the change that requires this step, as passed to [`Patches::new`].
    pub change: String,
    /// The instructions for the user.
    pub text: String,
    /// A command line that performs the step, split into words. Empty if there is no such command.
    pub command: Vec<String>,
    /// The `--set` arguments that simulate the step.
    pub sets: Vec<String>,
}

impl Patches {
    /// Generates the patches and manual steps for `changes`, in order.
    ///
    /// Each change consists of a name and a list of `--set` arguments. `after` is the model with all changes applied.
    /// `manifests` and `extras.imported` must come from the same import.
    pub fn new(
        request: &Request<'_>,
        extras: Extras<'_>,
        manifests: &Manifests,
        changes: &[(&str, &[String])],
        after: &Model,
    ) -> Patches {
        Patches::generate(request, extras, manifests, changes, after, true)
    }

    /// Like [`Patches::new`], without [`COPY`] and the kustomization that uses it.
    pub fn without_copy(
        request: &Request<'_>,
        extras: Extras<'_>,
        manifests: &Manifests,
        changes: &[(&str, &[String])],
        after: &Model,
    ) -> Patches {
        Patches::generate(request, extras, manifests, changes, after, false)
    }

    fn generate(
        request: &Request<'_>,
        extras: Extras<'_>,
        manifests: &Manifests,
        changes: &[(&str, &[String])],
        after: &Model,
        has_copy: bool,
    ) -> Patches {
        let mut patches = Patches::default();
        let mut editor = ManifestEditor::new(manifests, extras.imported.map(Imported::tables), after);
        let mut cluster_file = EksctlFileEditor::find(request, extras);
        for (change, argument) in
            changes.iter().flat_map(|(name, sets)| sets.iter().map(move |argument| (*name, argument)))
        {
            let setting = editor::SetArgument::parse(argument);
            let step = || {
                terraform::with_terraform_address(
                    manual_steps::manual_step(change, &setting, after),
                    &setting,
                    extras.imported,
                    after,
                )
            };
            if let Some(first) = manual_steps::prerequisite(change, &setting, after) {
                add_or_merge_step(&mut patches.manual_steps, first);
            }
            if setting.path().last() == Some(&"volume_zones") {
                // This states where the volumes are, and is not a change.
                patches.kept_assumptions.push(argument.clone());
            } else if eksctl::is_cluster_setting(&setting) {
                let is_edited = cluster_file.as_mut().is_some_and(|file| file.edit(&setting, after).is_some());
                add_or_merge_step(
                    if is_edited { &mut patches.cluster_steps } else { &mut patches.manual_steps },
                    step(),
                );
            } else if let Err(reason) = editor.edit(&setting) {
                let step = editor.readiness_gate_step(change, &setting).unwrap_or_else(|| {
                    let step = step();
                    ManualStep { text: reason.append_to(step.text), ..step }
                });
                add_or_merge_step(&mut patches.manual_steps, step);
            }
        }
        let edited = editor.finish();
        patches.notes = edited.notes;
        patches.kept_assumptions.extend(edited.original_load_overrides);
        let values = kustomize::add_kustomize_files(manifests, &edited.objects, &mut patches);
        if has_copy {
            kustomize::add_copy(manifests, &edited.objects, &mut patches);
        }
        if let Some(file) = &cluster_file {
            file.add_diff(&mut patches);
        }
        let paths = extras.imported.map_or(&[][..], Imported::files);
        manifest_diff::add_diff((manifests, paths), (&edited.objects, &values), cluster_file.as_ref(), &mut patches);
        patches
    }
}

/// Adds a step, or merges it into an existing step with the same text and command.
fn add_or_merge_step(steps: &mut Vec<ManualStep>, step: ManualStep) {
    match steps.iter_mut().find(|known| known.text == step.text && known.command == step.command) {
        Some(known) => known.sets.extend(step.sets),
        None => steps.push(step),
    }
}
