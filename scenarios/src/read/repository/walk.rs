//! The one walk through a directory tree. It follows links, but not in circles or out of the checkout, and never
//! opens a pipe or a device.

use super::file_role::start_of;
use super::folder::{normalized, parent};
use crate::text::source;
use glob::{MatchOptions, Pattern};
use sim_kernel::SortedMap;
use std::io;
use std::path::{Path, PathBuf};
use walkdir::WalkDir;

/// The file that lists the paths to leave out, as `.gitignore` does.
pub(super) const IGNORE_FILE: &str = ".ekssimignore";
/// The most links that may lead to one directory. Links that fan out would otherwise take exponential time.
const LINKS_TO_A_DIRECTORY_MAX: u32 = 64;
/// The directories of tools and dependencies, and ekssim's default for its results.
const SKIPPED_DIRECTORIES: [&str; 7] =
    [".git", ".terraform", ".terragrunt-cache", ".venv", "node_modules", "ekssim-out", super::remote_charts::STORE];

/// What the walk finds at a path.
pub(crate) enum Found<'a> {
    File,
    Directory,
    Unreadable(&'a io::Error),
    /// A link that may not be followed, whether or not its target exists.
    ForbiddenLink,
}

/// Calls `visit` for everything below `root`, in the order of the names. It returns whether to enter a directory.
pub(crate) fn walk(root: &Path, may_follow: &dyn Fn(&Path) -> bool, visit: &mut dyn FnMut(&Path, Found<'_>) -> bool) {
    let mut entries = WalkDir::new(root).follow_links(true).sort_by_file_name().min_depth(1).into_iter();
    let mut links: SortedMap<PathBuf, u32> = SortedMap::new();
    while let Some(entry) = entries.next() {
        let entry = match entry {
            Ok(entry) => entry,
            Err(error) => {
                // A link that loops, or dangles within the checkout, hides nothing.
                let Some((path, cause)) = error.path().zip(error.io_error()) else { continue };
                if path.is_symlink() && !may_follow(path) {
                    if !has_skipped_name(path) {
                        visit(path, Found::ForbiddenLink);
                    }
                } else if cause.kind() == io::ErrorKind::PermissionDenied || path.exists() {
                    visit(path, Found::Unreadable(cause));
                }
                continue;
            }
        };
        let path = entry.path();
        let target = entry.path_is_symlink().then(|| path.canonicalize().ok()).flatten();
        let is_circle =
            target.as_ref().is_some_and(|it| parent(path).canonicalize().is_ok_and(|own| own.starts_with(it)));
        if is_circle || entry.path_is_symlink() && !may_follow(path) {
            if !is_circle && !has_skipped_name(path) {
                visit(path, Found::ForbiddenLink);
            }
            if entry.file_type().is_dir() {
                entries.skip_current_dir();
            }
            continue;
        }
        // In a submodule or a linked worktree, `.git` is a file.
        if entry.file_type().is_file() && entry.file_name() != ".git" {
            visit(path, Found::File);
        } else if entry.file_type().is_dir() {
            let mut is_new = !has_skipped_name(path) && !is_written_by_patch(path);
            if let Some(target) = target {
                let count = links.entry(target).or_default();
                *count += 1;
                is_new &= *count <= LINKS_TO_A_DIRECTORY_MAX;
            }
            if !is_new || !visit(path, Found::Directory) {
                entries.skip_current_dir();
            }
        }
    }
}

fn has_skipped_name(path: &Path) -> bool {
    SKIPPED_DIRECTORIES.iter().any(|name| path.ends_with(name))
}

/// `--patch` writes no links, so none is opened.
fn is_written_by_patch(directory: &Path) -> bool {
    let starts_with = |file: PathBuf, mark: &str| !file.is_symlink() && start_of(&file, 64).starts_with(mark);
    starts_with(directory.join("kustomization.yaml"), "# Written by ekssim ")
        || starts_with(directory.join("README.md"), "<!-- Written by ekssim ")
}

/// The patterns of `--exclude` and of the ignore files. The last one that matches decides.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Exclusions {
    of_files: Vec<Rule>,
    of_options: Vec<Rule>,
}

#[derive(Clone, Debug, PartialEq)]
struct Rule {
    /// The directory to which the pattern is relative.
    base: PathBuf,
    pattern: Pattern,
    is_negated: bool,
    needs_directory: bool,
}

impl Exclusions {
    /// Adds a pattern of `--exclude`. It is relative to the folder `root`, or is a path from the working directory.
    pub fn add_option(&mut self, root: &Path, pattern: &str) -> Result<(), String> {
        self.add_pattern(root, pattern)?;
        if let Ok(working) = Path::new(".").canonicalize()
            && let Ok(inner) = normalized(&working.join(pattern)).strip_prefix(root)
        {
            self.of_options.extend(Rule::parse(root, &format!("/{}", inner.display()))?);
        }
        Ok(())
    }

    /// Adds a pattern that is relative to `root`.
    pub fn add_pattern(&mut self, root: &Path, pattern: &str) -> Result<(), String> {
        let pattern = pattern.strip_prefix('.').filter(|it| it.starts_with('/')).unwrap_or(pattern);
        self.of_options.extend(Rule::parse(root, pattern)?);
        Ok(())
    }

    /// Returns the patterns, which are the same in every checkout.
    pub fn patterns(&self) -> impl Iterator<Item = String> {
        self.of_options.iter().map(|it| format!("{}{}{}", it.is_negated, it.pattern, it.needs_directory))
    }

    /// Whether a path or one of its directories is excluded.
    pub fn covers(&self, path: &Path) -> bool {
        path.ancestors().any(|it| self.excludes(it, it != path || path.is_dir()))
    }

    /// Adds the ignore file of a directory, if it has one. An error has its line.
    pub fn add_file_of(&mut self, directory: &Path) -> Result<(), (usize, String)> {
        let file = directory.join(IGNORE_FILE);
        if file.is_file() {
            let text = source::read(&file, 1, "a list of paths").map_err(|error| (error.line, error.why))?;
            for (number, line) in (1..).zip(text.lines()) {
                self.of_files.extend(Rule::parse(directory, line).map_err(|problem| (number, problem))?);
            }
        }
        Ok(())
    }

    pub fn excludes(&self, path: &Path, is_directory: bool) -> bool {
        let options = MatchOptions { require_literal_separator: true, ..MatchOptions::new() };
        for rule in self.of_files.iter().chain(&self.of_options).rev() {
            if (is_directory || !rule.needs_directory)
                && path
                    .strip_prefix(&rule.base)
                    .is_ok_and(|it| it != Path::new("") && rule.pattern.matches_with(&it.to_string_lossy(), options))
            {
                return !rule.is_negated;
            }
        }
        false
    }
}

impl Rule {
    fn parse(base: &Path, line: &str) -> Result<Option<Rule>, String> {
        let line = line.trim();
        let text = line.trim_start_matches('!').trim_end_matches('/');
        if text.is_empty() || line.starts_with('#') {
            return Ok(None);
        }
        let anchored = if text.contains('/') { text.trim_start_matches('/').to_owned() } else { format!("**/{text}") };
        let pattern =
            Pattern::new(&anchored).map_err(|it| format!("expected a pattern such as docs/ or *.json: {}", it.msg))?;
        let (is_negated, needs_directory) = (line.starts_with('!'), line.ends_with('/'));
        Ok(Some(Rule { base: base.to_owned(), pattern, is_negated, needs_directory }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_match_as_in_gitignore() {
        let rules = ["# note", "*.json", "!keep.json", "/docs", "old/", "apps/*/test", "ci/**/*.yaml"];
        let of_files = rules.iter().filter_map(|line| Rule::parse(Path::new("/r"), line).expect("valid")).collect();
        let exclusions = Exclusions { of_files, ..Exclusions::default() };
        for (path, is_directory, is_excluded) in [
            ("/r/a/b.json", false, true),
            ("/r/a/keep.json", false, false),
            ("/r/docs", true, true),
            ("/r/a/docs", true, false),
            ("/r/a/old", true, true),
            ("/r/a/old", false, false),
            ("/r/apps/web/test", true, true),
            ("/r/apps/web/v1/test", true, false),
            ("/r/ci/a.yaml", false, true),
            ("/other/b.json", false, false),
        ] {
            assert_eq!(exclusions.excludes(Path::new(path), is_directory), is_excluded, "{path}");
        }
    }
}
