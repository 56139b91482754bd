//! Finds the tfvars files that a root module is given with `-var-file`. Each names an environment.

use super::folder::{Folder, file_name, parent};
use super::labels::{Label, SHARED_NAMES, Step, StepKind, usual_name, words};
use super::listing::Listing;
use ekssim_terraform::{Outline, Sources, is_automatic_variables_file};
use sim_kernel::{CompactSort, SortedSet};
use std::path::{Path, PathBuf};

pub(super) struct RootOutline<'p> {
    pub directory: &'p Path,
    pub outline: Outline,
}

pub(super) struct TfvarsFile {
    path: PathBuf,
    /// The variables that it sets. `None` if it cannot be read.
    names: Option<Vec<String>>,
}

pub(super) fn list(listing: &Listing, folder: usize, sources: &mut Sources) -> Vec<TfvarsFile> {
    let mut found = Vec::new();
    for file in listing.files.iter().chain(listing.closed_files.iter().map(|it| &it.file)) {
        let name = listing.folders[folder].name(&file.path);
        let is_other =
            words(&file_name(&file.path)).any(|it| ["backend", "example", "sample", "template"].contains(&it));
        if file.folder == folder && name.trim_end_matches(".json").ends_with(".tfvars") && !is_other {
            found.push(TfvarsFile { path: file.path.clone(), names: sources.variables_in(&file.path) });
        }
    }
    found
}

/// Keeps the files that lie beneath one that `--var-file` names, and that sets `variables`. It goes on top of an
/// environment's own files. Only if it sets what they set can it be the file of an environment itself.
///
/// Returns the file of production, if the named one may as well replace it as change a part of it.
pub(super) fn keep_beneath(
    (named, variables): (&Path, &[String]),
    files: &mut Vec<TfvarsFile>,
    environment: Option<&str>,
    folder: &Folder,
) -> Option<PathBuf> {
    let is_found = files.extract_if(.., |it| it.path.canonicalize().ok() == named.canonicalize().ok()).count() > 0;
    let sets_the_same = |other: &TfvarsFile| {
        !is_automatic_variables_file(&other.path)
            && !is_shared(&other.path)
            && other.names.iter().flatten().any(|it| variables.contains(it))
    };
    if !files.iter().any(sets_the_same) {
        return None;
    }
    let words = Label::new(&if is_found { folder.name(named) } else { file_name(named) }).key;
    if environment.is_some_and(|it| !Label::new(it).key.is_subset(&words)) {
        return None;
    }
    let usual = SortedSet::from_iter(words.iter().filter_map(|it| usual_name(it)));
    // `scale.tfvars` and `prod-scale.tfvars` may change a part of `prod.tfvars`, but `prod-eu.tfvars` none of `prod-us.tfvars`.
    let whole = files.iter().find(|file| {
        usual_names(folder, &file.path).contains("prod")
            && (usual.is_empty() || Label::new(&stem(&file.path)).key.is_subset(&words))
            && file.names.iter().flatten().any(|it| !variables.contains(it))
    });
    let (whole, may_be_environment) = (whole.map(|it| it.path.clone()), is_found && !is_shared(named));
    if may_be_environment && whole.is_none() {
        files.clear();
    } else if !usual.is_empty() {
        files.retain(|it| usual_names(folder, &it.path).is_subset(&usual));
    }
    whole.filter(|it| may_be_environment && environment.is_none() && files.iter().any(|file| file.path == *it))
}

/// Returns the words of a file's name that can name an environment.
fn stem(path: &Path) -> String {
    let is_plain = |word: &&str| ["terraform", "tfvars", "auto", "json", "vars", "variables"].contains(word);
    Vec::from_iter(words(&file_name(path)).filter(|it| !is_plain(it))).join("-")
}

/// Whether a file goes beneath those beside it.
fn is_shared(path: &Path) -> bool {
    SHARED_NAMES.contains(&&*stem(path)) || stem(path).contains("secret")
}

/// Returns the usual names of environments in a path.
fn usual_names(folder: &Folder, path: &Path) -> SortedSet<&'static str> {
    Label::new(&folder.name(path)).key.iter().filter_map(|it| usual_name(it)).collect()
}

impl TfvarsFile {
    fn belongs_to(&self, root: &RootOutline<'_>, modules: &SortedSet<PathBuf>, folder: &Folder) -> bool {
        let names = self.names.as_deref().unwrap_or_default();
        let declared = names.iter().filter(|name| root.outline.variables.iter().any(|it| it.name == **name)).count();
        let is_backend = ["bucket", "key"].iter().all(|key| names.iter().any(|it| it == key)) && declared < names.len();
        let [own, its] = [&*self.path, root.directory].map(|path| usual_names(folder, path));
        if self.names.is_some() && declared == 0 || is_backend || !own.is_empty() && !its.is_subset(&own) {
            return false;
        }
        let is_named_after = |module: &Path| {
            stem(module) == stem(&self.path)
                || module.file_name() == parent(&self.path).file_name() && usual_name(&file_name(module)).is_none()
        };
        match self.path.ancestors().find(|it| *it == root.directory || modules.contains(*it)) {
            Some(module) if module == root.directory => true,
            Some(module) if module == parent(&self.path) || !root.directory.starts_with(module) => false,
            _ if is_shared(&self.path) || is_named_after(root.directory) => true,
            _ if own.iter().all(|it| usual_name(&stem(&self.path)) != Some(it))
                && modules.iter().any(|it| is_named_after(it)) =>
            {
                false
            }
            _ => declared * 2 > names.len() || root.directory.starts_with(parent(&self.path)),
        }
    }
}

/// Returns the files of each environment of a root module, the strongest last. There is at least one environment.
pub(super) fn combinations(
    root: &RootOutline<'_>,
    all: &[TfvarsFile],
    modules: &SortedSet<PathBuf>,
    folder: &Folder,
) -> Vec<Vec<PathBuf>> {
    let own = all.iter().filter(|it| it.belongs_to(root, modules, folder));
    let (automatic, mut given): (Vec<&TfvarsFile>, Vec<_>) =
        own.partition(|it| parent(&it.path) == root.directory && is_automatic_variables_file(&it.path));
    given.compact_sort_by_key(|it| (it.path.iter().count(), !is_shared(&it.path)));
    // `prod/network.tfvars` and `prod/eks.tfvars` are parts of one environment.
    let is_part = |path: &Path| {
        let siblings = given.iter().filter(|it| parent(&it.path) == parent(path) && !is_shared(&it.path));
        let mut seen = SortedSet::new();
        let is_in_environment =
            Label::of_path(&Step::of_path(&folder.relative(parent(path)), StepKind::Directory)).is_some();
        is_in_environment && siblings.flat_map(|it| it.names.iter().flatten()).all(|name| seen.insert(name))
    };
    let is_beneath = |lower: &Path, upper: &Path| {
        (is_shared(lower) || lower < upper && !is_shared(upper) && parent(lower) == parent(upper) && is_part(lower))
            && lower != upper
            && upper.starts_with(parent(lower))
            && usual_names(folder, lower).is_subset(&usual_names(folder, upper))
    };
    let mut combinations = Vec::new();
    for (at, TfvarsFile { path, .. }) in given.iter().enumerate() {
        let is_covered = given
            .iter()
            .enumerate()
            .any(|(other, it)| is_beneath(path, &it.path) && (other > at || !is_shared(&it.path)));
        if !is_covered {
            let lower = given.iter().map(|it| &it.path).filter(|it| is_beneath(it, path));
            combinations.push(Vec::from_iter(lower.chain([path]).cloned()));
        }
    }
    // The root module may also be applied as it is, unless it then lacks a value that one of the files has.
    let sets =
        |files: &[&TfvarsFile], name: &String| files.iter().any(|it| it.names.iter().flatten().any(|it| it == name));
    let lacks_value = root
        .outline
        .variables
        .iter()
        .any(|it| !it.has_default && !sets(&automatic, &it.name) && sets(&given, &it.name));
    let is_replaced = |files: &Vec<PathBuf>| {
        let names = usual_names(folder, &files[files.len() - 1]);
        names.contains("prod") && automatic.is_empty()
            || steps_of(root.directory, files).iter().all(|it| it.name.is_empty())
            || !names.is_empty() && names == usual_names(folder, root.directory)
    };
    if combinations.is_empty() || !lacks_value && !combinations.iter().any(is_replaced) {
        combinations.insert(0, Vec::new());
    }
    combinations
}

/// Returns the end of the name of a root module with these files.
pub(super) fn steps_of(root: &Path, files: &[PathBuf]) -> Vec<Step> {
    let Some(file) = files.last() else { return vec![Step::new("", StepKind::Values)] };
    let shared = root.iter().zip(file.iter()).take_while(|(one, other)| one == other).count();
    let mut steps = Step::of_path(&parent(file).iter().skip(shared).collect::<PathBuf>(), StepKind::Directory);
    steps.push(Step::new(&if is_shared(file) { String::new() } else { stem(file) }, StepKind::Values));
    steps
}
