//! A directory argument: the names of the paths in it, and the repository that nothing in it may leave.

use super::remote_charts::STORE;
use super::walk::{Exclusions, Found, walk};
pub(super) use ekssim_terraform::normalized;
use ekssim_terraform::{Access, is_configuration_file};
use std::path::{Component, Path, PathBuf};

pub(super) const KUSTOMIZATION_FILES: [&str; 3] = ["kustomization.yaml", "kustomization.yml", "Kustomization"];
pub(super) const CHART_FILE: &str = "Chart.yaml";

#[derive(Clone, Debug)]
pub(super) struct Folder {
    /// The position among all arguments.
    pub argument: usize,
    /// The path as the user gave it.
    pub given: PathBuf,
    /// The canonical path. Every path inside a [`super::Repository`] is absolute.
    pub root: PathBuf,
    /// The canonical path of the repository.
    pub boundary: PathBuf,
    pub is_recursive: bool,
    /// The directories that may have pulled charts, its own first.
    pub chart_stores: Vec<PathBuf>,
    /// The patterns of `--exclude` and of the ignore files, once the folder is listed.
    pub exclusions: Exclusions,
}

impl Folder {
    pub fn new(argument: usize, given: &Path, is_recursive: bool) -> std::io::Result<Folder> {
        let root = given.canonicalize()?;
        let working = Path::new(".").canonicalize().ok();
        let chart_stores = [&root].into_iter().chain(&working).map(|it| it.join(STORE)).collect();
        let (given, boundary, exclusions) = (given.to_owned(), boundary_of(&root), Exclusions::default());
        Ok(Folder { argument, given, boundary, root, is_recursive, chart_stores, exclusions })
    }

    /// Returns where a path leads that a file of the repository refers to.
    pub fn access(&self, path: &Path) -> Access {
        // A store that is a link is no prefix of any canonical path.
        let store = self.chart_stores.iter().find(|it| path.starts_with(it) && !it.starts_with(&self.boundary));
        Access::of(path, std::slice::from_ref(store.unwrap_or(&self.boundary)))
    }

    pub fn may_read(&self, path: &Path) -> bool {
        matches!(self.access(path), Access::Allowed(_))
    }

    /// Without Git, `envs/prod` may still use the Terraform source in the working directory.
    pub fn module_boundary(&self) -> Option<PathBuf> {
        let working = Path::new(".").canonicalize().ok()?;
        (self.root.starts_with(&working) && !self.boundary.join(".git").exists()).then_some(working)
    }

    /// Returns whether a link stays within the repository.
    pub fn may_follow(&self, link: &Path) -> bool {
        if !link.exists() {
            let (Ok(directory), Ok(target)) = (parent(link).canonicalize(), link.read_link()) else { return false };
            return normalized(&directory.join(target)).starts_with(&self.boundary);
        }
        self.may_read(link)
            || is_configuration_file(link)
                && matches!(Access::of(link, self.module_boundary().as_slice()), Access::Allowed(real) if is_configuration_file(&real))
    }

    /// Walks through a directory without leaving the repository. See [`walk`].
    pub fn walk(&self, directory: &Path, visit: &mut dyn FnMut(&Path, Found<'_>) -> bool) {
        walk(directory, &|link| self.may_follow(link), visit);
    }

    /// Returns the path from this folder, which is the same in every checkout.
    pub fn relative(&self, path: &Path) -> PathBuf {
        let shared = self.root.components().zip(path.components()).take_while(|(a, b)| a == b).count();
        let up = self.root.components().skip(shared).map(|_| Component::ParentDir);
        up.chain(path.components().skip(shared)).collect()
    }

    /// Like [`Self::relative`], for a message.
    pub fn name(&self, path: &Path) -> String {
        let relative = self.relative(path);
        if relative.as_os_str().is_empty() { ".".to_owned() } else { relative.to_string_lossy().into_owned() }
    }

    /// Returns the path from the working directory.
    pub fn shown(&self, path: &Path) -> PathBuf {
        let relative = self.relative(path);
        if relative.as_os_str().is_empty() { self.given.clone() } else { self.given.join(relative) }
    }

    /// Returns a path as one word of a shell command.
    pub fn word(&self, path: &Path) -> String {
        // Helm would take a path without a leading dot for the chart of a repository.
        shell_word(&Path::new(".").join(normalized(&self.shown(path))).to_string_lossy())
    }
}

/// Returns the root of the Git checkout. Without one, an overlay that is named by its path may use the bases in the
/// working directory, and any other directory only itself.
fn boundary_of(root: &Path) -> PathBuf {
    if let Some(checkout) = root.ancestors().find(|it| it.join(".git").exists()) {
        return checkout.to_owned();
    }
    let is_source = kustomization_file(root).is_some() || root.join(CHART_FILE).is_file();
    match Path::new(".").canonicalize() {
        Ok(working) if is_source && root.strip_prefix(&working).is_ok_and(|it| it.iter().count() > 1) => working,
        _ => root.to_owned(),
    }
}

pub(super) fn kustomization_file(directory: &Path) -> Option<PathBuf> {
    KUSTOMIZATION_FILES.iter().map(|name| directory.join(name)).find(|file| file.is_file())
}

pub(super) fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

pub(super) fn parent(path: &Path) -> &Path {
    path.parent().unwrap_or(path)
}

/// Returns a text as one word of a shell command on one line.
pub(super) fn shell_word(text: &str) -> String {
    let text = text.replace(char::is_control, "?");
    match text.chars().all(|letter| letter.is_alphanumeric() || "/._-+@=".contains(letter)) {
        true => text,
        false => format!("'{}'", text.replace('\'', "'\\''")),
    }
}
