//! Writes the changes to plain manifests and to the values of charts as one unified diff of the user's own files.
//!
//! The diff has all changes to an object or none. A new object is left out if the changes to its workload are.

mod file;
mod shown_lines;

use super::eksctl::EksctlFileEditor;
use super::sources::{ValuesEdit, ValuesPatch};
use super::yaml_rewrite::parse_values;
use super::{Patches, SIGNATURE, sources, unified_diff};
use crate::tables::manifests::value::Value;
use crate::tables::manifests::{Manifest, Manifests, ValuesPlace};
use file::ManifestFile;
use sim_kernel::SortedMap;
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

/// A changed or new object, or the changed values of a release.
struct Change {
    /// The indices in [`Patches::objects`], and for values that in [`Patches::sources`].
    objects: Vec<usize>,
    source: Option<usize>,
    /// The document in the file, or that of a new object's workload.
    before: Value,
    after: Value,
    is_new: bool,
}

/// Adds [`MANIFESTS_DIFF`] to `patches`. `edited` has the objects in the order of `manifests`, and then the new ones.
pub(super) fn add_diff(
    (manifests, paths): (&Manifests, &[PathBuf]),
    (edited, values): (&[Value], &[ValuesEdit]),
    cluster_file: Option<&EksctlFileEditor>,
    patches: &mut Patches,
) {
    let diffs = &mut patches.diffs;
    // A file is known by its number among the input, if it has one.
    let mut by_file: SortedMap<(usize, PathBuf), Vec<Change>> = SortedMap::new();
    for edit in values {
        let Some((path, before, after)) = edited_document(edit) else { continue };
        let number = paths.iter().position(|it| it.canonicalize().ok() == path.canonicalize().ok());
        let changes = by_file.entry(number.map_or((paths.len(), path), |at| (at, paths[at].clone()))).or_default();
        changes.push(Change { objects: edit.objects.clone(), source: Some(edit.source), before, after, is_new: false });
    }
    let in_values = Vec::from_iter(by_file.values().flatten().flat_map(|it| it.objects.clone()));
    let pairs = edited.iter().enumerate().map(|(at, after)| (manifests.objects.get(at), after));
    for (index, (own, after)) in pairs.filter(|(own, after)| own.is_none_or(|it| it.object != **after)).enumerate() {
        let manifest = own.or_else(|| workload_of(after, manifests)).filter(|it| sources::is_plain(it, manifests));
        let is_dump = |file| manifests.objects.iter().any(|it| it.line.file == file && is_from_cluster(&it.object));
        match manifest
            .filter(|it| !is_dump(it.line.file))
            .and_then(|it| Some((it, paths.get(it.line.file as usize - 1)?)))
        {
            Some((manifest, path)) => {
                let (before, after) = (manifest.object.clone(), after.clone());
                let change = Change { objects: vec![index], source: None, before, after, is_new: own.is_none() };
                by_file.entry((manifest.line.file as usize - 1, path.clone())).or_default().push(change);
            }
            None if in_values.contains(&index) => {}
            None => diffs.remaining.push((index, NoDiff::Generated)),
        }
    }
    let mut diff = String::new();
    for ((_, path), changes) in by_file {
        match diff_of_file(&path, &changes, cluster_file, diffs) {
            Ok(text) => diff.push_str(&text),
            Err(reason) => diffs.remaining.extend(changes.iter().flat_map(|it| &it.objects).map(|at| (*at, reason))),
        }
        for change in changes.iter().filter(|it| diffs.remaining.iter().all(|(at, _)| !it.objects.contains(at))) {
            change.source.into_iter().for_each(|source| patches.sources[source].values = ValuesPatch::InDiff);
        }
    }
    if !diff.is_empty() {
        patches.files.push((MANIFESTS_DIFF.to_owned(), format!("# {SIGNATURE}\n{diff}")));
        patches.diffs.for_git.push(MANIFESTS_DIFF);
    }
}

/// Returns the file that has the values of a release, and its document before and after the edit.
fn edited_document(ValuesEdit { place, values, .. }: &ValuesEdit) -> Option<(PathBuf, Value, Value)> {
    let (file, identity, path) = match place {
        ValuesPlace::File(file) => (file, None, &[][..]),
        ValuesPlace::Object { file, kind, name, path } => {
            (file.as_ref()?, Some((kind.as_str(), name.as_str())), &path[..])
        }
    };
    let mut documents = parse_values(&crate::text::source::read(file, 4, "YAML").ok()?)?;
    documents.retain(|it| identity.is_none_or(|own| own == (it.kind(), it.name())));
    let [before] = &documents[..] else { return None };
    let mut after = before.clone();
    let mut inner = &mut after;
    for key in path {
        inner = match (key.parse::<usize>(), inner) {
            (Ok(index), Value::List(items)) => items.get_mut(index)?,
            (_, other) => other.get_or_insert_path(&[key]),
        };
    }
    inner.merge(values);
    // In a file, a key without a value would be removed, and the chart's default would apply again.
    (!has_null(values)).then(|| (file.clone(), before.clone(), after))
}

fn has_null(values: &Value) -> bool {
    !values.exists() || values.entries().iter().any(|(_, it)| has_null(it))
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
    changes: &[Change],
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
    let mut failed: Vec<(&Change, NoDiff)> = Vec::new();
    for (at, change) in changes.iter().enumerate() {
        // Two sources of one Application would each undo the other's edit.
        let is_rival = |it: &Change| it.source.is_some() && it.before == change.before && it.after != change.after;
        let result = match failed.iter().find(|(it, _)| !it.is_new && it.before == change.before) {
            Some((_, reason)) => Err(*reason),
            None if changes[..at].iter().any(is_rival) => Err(NoDiff::Unsupported),
            None if change.is_new => file.add_after(&change.before, &change.after),
            None => file.replace(&change.before, &change.after, change.source.is_some()),
        };
        failed.extend(result.err().map(|reason| (change, reason)));
    }
    diffs.remaining.extend(failed.iter().flat_map(|(change, reason)| change.objects.iter().map(|at| (*at, *reason))));
    if failed.len() == changes.len() {
        return Ok(String::new());
    }
    let (diff, is_ambiguous) = file.to_diff(&name);
    diffs.is_ambiguous |= is_ambiguous;
    diffs.lacks_context |= file.lacks_context;
    Ok(diff)
}
