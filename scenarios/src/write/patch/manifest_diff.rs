//! Writes the changes to plain manifests as one unified diff of the user's own files.
//!
//! The diff has all changes to an object or none. A new object is left out if the changes to its workload are.

mod file;
mod shown_lines;

use super::eksctl::EksctlFileEditor;
use super::{Patches, SIGNATURE, sources, unified_diff};
use crate::tables::manifests::value::Value;
use crate::tables::manifests::{Manifest, Manifests};
use file::ManifestFile;
use sim_kernel::internal::SortedMap;
use std::path::{Path, PathBuf};

/// The name of the output file that holds the unified diff for the user's plain manifests.
pub const MANIFESTS_DIFF: &str = "manifests.diff";
/// A file that marks the directory of `ekssim snapshot`.
const SNAPSHOT_MARKER: &str = "snapshot.json";

/// What the unified diffs of a patch cover.
#[derive(Clone, Debug, Default)]
pub struct Diffs {
    /// The output files that `git apply` takes in the working directory, in the order in which to apply them.
    pub for_git: Vec<&'static str>,
    /// Whether `git apply` needs `--unidiff-zero`.
    pub lacks_context: bool,
    /// Whether a hunk may match several places. The diffs are then right only for files whose lines have not moved.
    pub is_ambiguous: bool,
    /// The objects that [`MANIFESTS_DIFF`] lacks, as indices in [`Patches::objects`].
    pub remaining: Vec<(usize, NoDiff)>,
}

/// The reason why the changes to an object are not in the diff.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NoDiff {
    /// The source is standard input, a pipe, or a file that is compressed or not UTF-8.
    NotATextFile,
    /// The source is a dump, a snapshot, or the output of Helm or kustomize.
    Generated,
    /// `git apply` cannot reach the file.
    OutsideWorkingDirectory,
    /// The edited text does not give the expected object.
    Unsupported,
    /// The diff would show a comment or a value that is not on the allow-list.
    MayShowSecret,
}

/// A changed or new object.
struct Change<'m> {
    /// The index in [`Patches::objects`].
    index: usize,
    /// The object's manifest, or that of a new object's workload.
    manifest: &'m Manifest,
    after: &'m Value,
    is_new: bool,
}

/// Adds [`MANIFESTS_DIFF`] to `patches`. `edited` has the objects in the order of `manifests`, and then the new ones.
pub(super) fn add_diff(
    (manifests, paths): (&Manifests, &[PathBuf]),
    edited: &[Value],
    cluster_file: Option<&EksctlFileEditor>,
    patches: &mut Patches,
) {
    let diffs = &mut patches.diffs;
    let mut by_file: SortedMap<u32, Vec<Change<'_>>> = SortedMap::new();
    let pairs = edited.iter().enumerate().map(|(at, after)| (manifests.objects.get(at), after));
    for (index, (own, after)) in pairs.filter(|(own, after)| own.is_none_or(|it| it.object != **after)).enumerate() {
        match own.or_else(|| workload_of(after, manifests)).filter(|it| sources::is_plain(it, manifests)) {
            Some(manifest) => {
                by_file.entry(manifest.line.file).or_default().push(Change {
                    index,
                    manifest,
                    after,
                    is_new: own.is_none(),
                });
            }
            None => diffs.remaining.push((index, NoDiff::Generated)),
        }
    }
    let mut diff = String::new();
    for (number, changes) in by_file {
        let is_dump = manifests.objects.iter().any(|it| it.line.file == number && is_from_cluster(&it.object));
        let path = paths.get(number as usize - 1).filter(|_| !is_dump).ok_or(NoDiff::Generated);
        match path.and_then(|path| diff_of_file(path, &changes, cluster_file, diffs)) {
            Ok(text) => diff.push_str(&text),
            Err(reason) => diffs.remaining.extend(changes.iter().map(|change| (change.index, reason))),
        }
    }
    if !diff.is_empty() {
        patches.files.push((MANIFESTS_DIFF.to_owned(), format!("# {SIGNATURE}\n{diff}")));
        patches.diffs.for_git.push(MANIFESTS_DIFF);
    }
}

/// Returns the workload that a new object follows.
fn workload_of<'m>(new: &Value, manifests: &'m Manifests) -> Option<&'m Manifest> {
    let target = new.at_path(&["spec", "scaleTargetRef"]);
    let mut workloads = manifests.objects.iter().filter(|it| it.object.pod_labels().exists());
    workloads.find(|Manifest { object, .. }| {
        object.namespace() == new.namespace()
            && match target.exists() {
                true => (object.kind(), object.name()) == (target.kind(), target.get("name").text()),
                false => new.at_path(&["spec", "selector"]).selects(object.pod_labels()),
            }
    })
}

fn is_from_cluster(object: &Value) -> bool {
    ["uid", "resourceVersion", "creationTimestamp"].iter().any(|key| object.at_path(&["metadata", key]).exists())
        || ["observedGeneration", "readyReplicas"].iter().any(|key| object.at_path(&["status", key]).exists())
}

/// Returns the diff of one file, and records in `diffs` what it lacks.
fn diff_of_file(
    path: &Path,
    changes: &[Change<'_>],
    cluster_file: Option<&EksctlFileEditor>,
    diffs: &mut Diffs,
) -> Result<String, NoDiff> {
    // A pipe cannot be read a second time.
    let text = path.is_file().then(|| std::fs::read_to_string(path).ok()).flatten().ok_or(NoDiff::NotATextFile)?;
    if path.with_file_name(SNAPSHOT_MARKER).exists() {
        return Err(NoDiff::Generated);
    }
    let name = unified_diff::name_for_git(path).ok_or(NoDiff::OutsideWorkingDirectory)?;
    // The diff of a ClusterConfig in the same file is applied first, and moves the lines.
    let mut file = ManifestFile::new(cluster_file.and_then(|file| file.edited_text_of(path)).unwrap_or(&text));
    let mut failed: Vec<(&Change<'_>, NoDiff)> = Vec::new();
    for change in changes {
        let result = match failed.iter().find(|(it, _)| !it.is_new && std::ptr::eq(it.manifest, change.manifest)) {
            Some((_, reason)) => Err(*reason),
            None if change.is_new => file.add_after(&change.manifest.object, change.after),
            None => file.replace(&change.manifest.object, change.after),
        };
        failed.extend(result.err().map(|reason| (change, reason)));
    }
    diffs.remaining.extend(failed.iter().map(|(change, reason)| (change.index, *reason)));
    if failed.len() == changes.len() {
        return Ok(String::new());
    }
    let (diff, is_ambiguous) = file.to_diff(&name);
    diffs.is_ambiguous |= is_ambiguous;
    Ok(diff)
}
