//! Lists the files of the directory arguments, each with its role.

use super::Arguments;
use super::environment_file::ENVIRONMENT_FILE;
use super::file_role::{Role, may_be_input_by_name, role_of};
use super::folder::{CHART_FILE, Folder, file_name, kustomization_file, parent};
use super::walk::{Exclusions, Found, IGNORE_FILE};
use crate::text::problem::InputError;
use crate::text::source::describe_io_error;
use sim_kernel::SortedSet;
use std::path::{Path, PathBuf};

/// The most files and directories in one argument.
const ENTRIES_MAX: usize = 1_000_000;
/// The subdirectories of a chart that only Helm can read.
pub(super) const CHART_PARTS: [&str; 3] = ["templates", "charts", "crds"];

#[derive(Clone, Debug)]
pub(super) struct File {
    /// The index in [`Listing::folders`].
    pub folder: usize,
    pub path: PathBuf,
    pub role: Role,
}

#[derive(Default)]
pub(super) struct Listing {
    pub folders: Vec<Folder>,
    pub files: Vec<File>,
    /// The files in directories that are hidden or too deep. A kustomization may still use them.
    pub closed_files: Vec<ClosedFile>,
    pub excluded: SortedSet<PathBuf>,
}

pub(super) struct ClosedFile {
    pub file: File,
    pub directory: PathBuf,
    /// The warning about the directory.
    pub reason: &'static str,
}

impl Listing {
    /// Adds a folder, without the excluded paths, and without the directories `others`.
    pub fn add(&mut self, mut folder: Folder, arguments: &Arguments<'_>, others: &[PathBuf]) -> Result<(), InputError> {
        let mut exclusions = Exclusions::default();
        for pattern in arguments.options.excluded {
            exclusions
                .add_option(&folder.root, pattern)
                .map_err(|it| InputError::new(Path::new("--exclude"), 0, "", it))?;
        }
        let (index, paths) = (self.folders.len(), arguments.paths);
        let mut walker = Walker { index, folder: &folder, paths, exclusions, closed: None, error: None };
        let outer: Vec<&Path> = folder.root.ancestors().take_while(|it| it.starts_with(&folder.boundary)).collect();
        for directory in outer.into_iter().rev() {
            walker.read_ignore_file(directory);
            let path = directory.join(IGNORE_FILE);
            if directory != folder.root && path.is_file() {
                self.files.push(File { folder: walker.index, path, role: Role::IgnoreFile });
            }
        }
        let mut count = 0;
        folder.walk(&folder.root, &mut |path, found| {
            count += 1;
            count <= ENTRIES_MAX && !others.iter().any(|other| other == path) && walker.visit(self, path, found)
        });
        if count > ENTRIES_MAX {
            let problem = format!("has more than {ENTRIES_MAX} files; name a subdirectory, or add --exclude");
            return Err(InputError::new(&folder.given, 0, "", problem));
        }
        let Walker { exclusions, error, .. } = walker;
        error.map_or(Ok(()), Err)?;
        folder.exclusions = exclusions;
        self.folders.push(folder);
        Ok(())
    }

    pub fn is_excluded(&self, path: &Path) -> bool {
        path.ancestors().any(|it| self.excluded.contains(it))
    }

    pub fn with_role<'l>(&'l self, role: &'l Role) -> impl Iterator<Item = &'l File> {
        self.files.iter().filter(move |file| file.role == *role)
    }
}

struct Walker<'f> {
    index: usize,
    folder: &'f Folder,
    /// All arguments.
    paths: &'f [PathBuf],
    exclusions: Exclusions,
    /// The directory that is searched for input but not read, with the reason.
    closed: Option<(PathBuf, &'static str)>,
    error: Option<InputError>,
}

impl Walker<'_> {
    fn read_ignore_file(&mut self, directory: &Path) {
        let file = directory.join(IGNORE_FILE);
        if (!file.is_symlink() || self.folder.may_read(&file))
            && let Err((line, problem)) = self.exclusions.add_file_of(directory)
        {
            self.error = Some(InputError::new(&self.folder.shown(&file), line, "", problem));
        }
    }

    /// Nothing behind the link is opened, so its name decides whether it may hide input.
    fn role_of_forbidden_link(&self, link: &Path) -> Role {
        let may_be_directory = link.is_dir() || !link.exists() && link.extension().is_none();
        let named = self.paths.iter().filter_map(|it| it.canonicalize().ok());
        let mut outside =
            named.filter(|it| !it.starts_with(&self.folder.boundary) && !self.folder.root.starts_with(it));
        let is_named = link.canonicalize().is_ok_and(|target| outside.any(|it| target.starts_with(it)));
        if is_named || !may_be_directory && !may_be_input_by_name(link) {
            return Role::Ignored;
        }
        Role::unread("not read, because it is a link that leaves the repository. Pass its target too, or exclude it")
    }

    fn visit(&mut self, listing: &mut Listing, path: &Path, found: Found<'_>) -> bool {
        self.closed.take_if(|(directory, _)| !path.starts_with(directory));
        if self.exclusions.excludes(path, !matches!(found, Found::File)) && !path.ends_with(IGNORE_FILE) {
            listing.excluded.insert(path.to_owned());
            return false;
        }
        let role = match found {
            Found::Directory => return self.enter(path),
            Found::File if path.ends_with(ENVIRONMENT_FILE) && parent(path) == self.folder.root => Role::Ignored,
            Found::File if path.ends_with(ENVIRONMENT_FILE) => {
                Role::skipped("not read, because it applies only if you pass its directory")
            }
            Found::File => role_of(path),
            Found::ForbiddenLink => self.role_of_forbidden_link(path),
            Found::Unreadable(error) if path == self.folder.root => {
                self.error = Some(InputError::new(&self.folder.given, 0, "", describe_io_error(error)));
                return false;
            }
            Found::Unreadable(error) => {
                Role::unread(format!("not read: {}. If it has no manifests, exclude it", describe_io_error(error)))
            }
        };
        let file = File { folder: self.index, path: path.to_owned(), role };
        match &self.closed {
            _ if file.role == Role::Ignored => {}
            Some((directory, reason)) => {
                listing.closed_files.push(ClosedFile { file, directory: directory.clone(), reason })
            }
            None => listing.files.push(file),
        }
        true
    }

    fn enter(&mut self, directory: &Path) -> bool {
        let name = file_name(directory);
        if CHART_PARTS.contains(&&*name)
            && parent(directory).join(CHART_FILE).metadata().is_ok_and(|it| it.is_file() && it.len() > 0)
        {
            return false;
        }
        // A kustomization or a chart decides by itself which of its subdirectories it uses.
        let is_source =
            || kustomization_file(&self.folder.root).is_some() || self.folder.root.join(CHART_FILE).is_file();
        if self.closed.is_none() && name.starts_with('.') {
            self.closed = Some((directory.to_owned(), "not read, because it is hidden. Pass it too, or exclude it"));
        } else if self.closed.is_none() && !self.folder.is_recursive && !is_source() {
            self.closed = Some((directory.to_owned(), "not read. Add -R to read subdirectories"));
        }
        self.read_ignore_file(directory);
        true
    }
}
