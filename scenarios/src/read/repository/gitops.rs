//! Finds what Argo CD and Flux objects deploy from the repository itself, or from a repository of charts.
//!
//! A release that comes from elsewhere, or has a setting that is not understood, is left to [`crate::read::releases`],
//! which reports it as not read. The working tree stands for any revision.

mod application_sets;
mod argo_cd;
mod flux;
mod values_paths;

use super::file_role::Role;
use super::folder::{Folder, normalized, parent};
use super::listing::Listing;
use super::render::Source;
use crate::tables::manifests::value::Value;
use sim_kernel::{SortedMap, SortedSet};
use std::path::{Path, PathBuf};

/// Something that a release deploys.
pub(super) struct Target {
    pub release: String,
    /// The namespace of the objects that have none.
    pub namespace: Option<String>,
    /// The name of the cluster, if the release tells it.
    pub destination: Option<String>,
    pub content: Content,
}

/// Argo CD's name for the cluster on which the controller runs.
pub(super) const LOCAL_CLUSTER: &str = "in-cluster";

/// Returns the name of a destination, which may be the URL of its API server.
pub(super) fn cluster_name(text: &str) -> String {
    let Some((_, rest)) = text.split_once("://") else { return text.to_owned() };
    let host = rest.rsplit('@').next().and_then(|it| it.split(['/', ':']).next()).unwrap_or(rest);
    if host.starts_with("kubernetes.default") { LOCAL_CLUSTER.to_owned() } else { host.to_lowercase() }
}

/// An object that a release refers to. Without a namespace, it is in that of the release.
pub(super) struct Reference<'r> {
    pub kind: &'r str,
    pub name: &'r str,
    pub namespace: Option<&'r str>,
}

pub(super) type ObjectFinder<'f> = dyn Fn(&Reference<'_>) -> Option<Value> + 'f;

#[expect(clippy::large_enum_variant, reason = "a release has few, and most are rendered")]
pub(super) enum Content {
    Rendered(Source),
    /// An index in [`Listing::files`].
    File(usize),
}

/// The paths that exist here, for each repository that a release names. Only one of those repositories can be this one.
#[derive(Default)]
pub(super) struct Repositories(SortedMap<String, SortedSet<String>>);

/// The surroundings of a release.
pub(super) struct Context<'c> {
    pub listing: &'c Listing,
    pub folder: &'c Folder,
    /// The file or source that has the release.
    pub origin: &'c Path,
    pub find_object: &'c ObjectFinder<'c>,
}

impl Repositories {
    pub fn record(&mut self, release: &Value, context: &Context<'_>) {
        for (repository, path) in argo_cd::paths(release, context).into_iter().chain(flux::path(release)) {
            if context.find(&path).is_some() {
                self.0.entry(repository).or_default().insert(path);
            }
        }
    }

    /// Whether a path of a repository, or the lack of it, can be looked up here.
    fn lends(&self, repository: &str, path: &str, context: &Context<'_>) -> bool {
        let has_others = self.0.get(repository).is_some_and(|paths| paths.iter().any(|it| it != path));
        // Of a pattern, its directory is the evidence.
        let fixed = path.find(['*', '?', '[']).map_or(path, |at| &path[..at]);
        self.is_this(repository, path) && (has_others || is_distinctive(path) && context.find(fixed).is_some())
    }

    /// Many repositories have a directory such as `k8s`, so one name alone does not show that this is the right one.
    /// Nor does a longer path that a release also takes from another repository.
    fn is_this(&self, repository: &str, path: &str) -> bool {
        let count = self.0.get(repository).map_or(0, SortedSet::len);
        let is_same_tool =
            |other: &str| other.starts_with(flux::SOURCE_PREFIX) == repository.starts_with(flux::SOURCE_PREFIX);
        let is_rival = |other: &String, paths: &SortedSet<String>| {
            other != repository
                && is_same_tool(other)
                && paths.len() >= count
                && (!is_distinctive(path) || paths.contains(path))
        };
        !self.0.iter().any(|(other, paths)| is_rival(other, paths))
    }
}

fn is_distinctive(path: &str) -> bool {
    normalized(Path::new(path.trim_matches('/'))).iter().count() > 1
}

/// Returns what a release deploys from this repository, and whether that is all of it.
pub(super) fn targets(release: &Value, context: &Context<'_>, repositories: &Repositories) -> (Vec<Target>, bool) {
    let mut targets = Vec::new();
    let is_complete = match release.kind() {
        "Application" | "ApplicationSet" => argo_cd::add_targets(release, context, repositories, &mut targets),
        "Kustomization" => flux::add_kustomization(release, context, repositories, &mut targets).is_some(),
        "HelmRelease" => flux::add_helm_release(release, context, repositories, &mut targets).is_some(),
        _ => false,
    };
    (targets, is_complete)
}

impl Context<'_> {
    /// Returns the directories that may be the root of the release's repository. A checkout can lack `.git`, and the
    /// argument can be above or below its root.
    fn roots(&self) -> impl Iterator<Item = &Path> {
        let between = parent(self.origin).ancestors().take_while(|it| it.starts_with(&self.folder.root));
        let above = self.folder.root.ancestors().take_while(|it| it.starts_with(&self.folder.boundary));
        Vec::from_iter(between).into_iter().rev().chain(above)
    }

    /// Finds a path that is relative to the root of the repository.
    fn find(&self, path: &str) -> Option<PathBuf> {
        let path = normalized(Path::new(path.trim_matches('/')));
        let above =
            self.folder.root.ancestors().map(|it| it.join(&path)).filter(|it| it.starts_with(&self.folder.root));
        let mut candidates = self.roots().map(|root| root.join(&path)).chain(above).map(|it| normalized(&it));
        candidates.find(|it| self.folder.may_read(it) && !self.listing.is_excluded(it))
    }

    /// Returns the manifests below a directory, with their indices. `None` unless an argument covers the directory.
    fn manifests_in(&self, directory: &Path) -> Option<Vec<(usize, &Path)>> {
        self.listing.folders.iter().find(|it| it.is_recursive && directory.starts_with(&it.root))?;
        if self.listing.closed_files.iter().any(|it| directory.starts_with(&it.directory)) {
            return None;
        }
        let files = self.listing.files.iter().enumerate();
        Some(
            files
                .filter(|(_, it)| it.role == Role::Objects && it.path.starts_with(directory))
                .map(|(at, it)| (at, &*it.path))
                .collect(),
        )
    }
}

fn non_empty(value: &Value) -> Option<String> {
    Some(value.text()).filter(|it| !it.is_empty()).map(str::to_owned)
}

fn has_only_keys(value: &Value, keys: &str) -> bool {
    value.entries().iter().all(|(key, _)| keys.split_whitespace().any(|it| it == key))
}

/// Returns the fields `keys` of `settings`.
fn fields_of(settings: &Value, keys: &str) -> Value {
    let is_kept = |(key, value): &&(String, Value)| value.exists() && keys.split_whitespace().any(|it| it == key);
    Value::Map(settings.entries().iter().filter(is_kept).cloned().collect())
}
