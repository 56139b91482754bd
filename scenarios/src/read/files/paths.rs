//! Expands the arguments of `-f` into files, as kubectl does.

use super::directory::{DirectoryListing, is_toml};
use super::repository::Repository;
use crate::tables::diagnostics::{Diagnostics, SkippedFile};
use crate::text::problem::InputError;
use sim_kernel::internal::SortedSet;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

/// The name of standard input in messages.
pub(crate) const STDIN_NAME: &str = "stdin";
/// The maximum directory depth, which bounds symlink loops.
const DEPTH_MAX: usize = 32;

/// An input file, or standard input.
#[derive(Debug, PartialEq)]
pub(super) struct InputFile {
    /// The path, or `stdin`, as shown in messages.
    pub path: PathBuf,
    /// The text after `#` in the argument, which selects a cluster in a Terraform file.
    pub cluster_selector: Option<String>,
    /// The text of a settings file that was found in a directory. See [`DirectoryListing::optional_settings`].
    pub optional_settings: Option<String>,
    is_stdin: bool,
}

impl InputFile {
    /// Opens the input. Pipes are allowed, for process substitution such as `<(kubectl get ...)`.
    pub fn open<'a>(&self, stdin: &'a mut dyn Read) -> io::Result<Box<dyn Read + 'a>> {
        if self.is_stdin {
            return Ok(Box::new(stdin));
        }
        Ok(Box::new(File::open(&self.path)?))
    }

    /// Returns whether the file alone exceeds the limit on the size of the input.
    pub fn is_too_large(&self) -> bool {
        !self.is_stdin && self.path.metadata().is_ok_and(|metadata| metadata.len() > super::TOTAL_INPUT_BYTES_MAX)
    }
}

/// Returns the inputs in argument order, without duplicates. The files of a directory are sorted by name. Settings
/// files found in a directory are placed before all other TOML files, so the other files take precedence. Files that
/// are skipped in a directory are added to `diagnostics`.
pub(super) fn expand_arguments(
    paths: &[PathBuf],
    recursive: bool,
    diagnostics: &mut Diagnostics,
) -> (Vec<InputFile>, Vec<InputError>) {
    let (mut inputs, mut errors, mut seen) = (Vec::new(), Vec::new(), SortedSet::new());
    let (mut settings, mut skipped): (Vec<(PathBuf, String)>, Vec<SkippedFile>) = (Vec::new(), Vec::new());
    let mut unrelated: Vec<PathBuf> = Vec::new();
    let canonical = |file: &Path| file.canonicalize().unwrap_or_else(|_| file.to_owned());
    for path in paths {
        let stdin_selector = path.to_str().and_then(|text| text.strip_prefix("-#"));
        if path.as_os_str() == "-" || stdin_selector.is_some() {
            if seen.insert(PathBuf::from("-")) {
                inputs.push(InputFile {
                    path: STDIN_NAME.into(),
                    cluster_selector: stdin_selector.map(str::to_owned),
                    optional_settings: None,
                    is_stdin: true,
                });
            }
            continue;
        }
        let (path, selector) = split_selector(path);
        match input_files_at(path, recursive) {
            Ok(found) => {
                let is_new = |file: &PathBuf| seen.insert(canonical(file));
                inputs.extend(found.files.into_iter().filter(is_new).map(|path| InputFile {
                    path,
                    cluster_selector: selector.map(str::to_owned),
                    optional_settings: None,
                    is_stdin: false,
                }));
                settings.extend(found.optional_settings);
                skipped.extend(found.skipped);
                unrelated.extend(found.unrelated);
            }
            Err(error) => errors.push(error),
        }
    }
    settings.retain(|(path, _)| seen.insert(canonical(path)));
    let first_toml = inputs.iter().position(|input| is_toml(&input.path)).unwrap_or(inputs.len());
    let settings = settings.into_iter().map(|(path, text)| InputFile {
        path,
        cluster_selector: None,
        optional_settings: Some(text),
        is_stdin: false,
    });
    inputs.splice(first_toml..first_toml, settings);
    unrelated.retain(|path| seen.insert(canonical(path)));
    if let Some(first) = unrelated.first() {
        let others = if unrelated.len() > 1 { format!(", like {} more", unrelated.len() - 1) } else { String::new() };
        let text = format!("not read{others}, because it has neither apiVersion nor kind");
        diagnostics.skipped_files.push(SkippedFile::new(first.clone(), text));
    }
    for file in skipped {
        let path = canonical(&file.path);
        // Do not report a file or subdirectory as skipped if another argument names it or a file inside it.
        if !seen.iter().any(|read| read.starts_with(&path)) {
            seen.insert(path);
            diagnostics.skipped_files.push(file);
        }
    }
    (inputs, errors)
}

/// Splits `FILE#ADDRESS` into the file and the Terraform address. Does not split the path if a file exists whose name
/// includes the `#`.
fn split_selector(path: &Path) -> (&Path, Option<&str>) {
    let text = path.to_str().filter(|_| !path.exists()).unwrap_or_default();
    let mut splits = text.match_indices('#').map(|(at, _)| (Path::new(&text[..at]), Some(&text[at + 1..])));
    splits.find(|(file, _)| file.is_file()).unwrap_or((path, None))
}

/// Returns the path itself if it is a file, or the input files of a directory.
fn input_files_at(path: &Path, recursive: bool) -> Result<DirectoryListing, InputError> {
    let error = |problem: String| InputError::new(path, 0, "", problem);
    if !path.is_dir() {
        return Ok(DirectoryListing { files: vec![path.to_owned()], ..DirectoryListing::default() });
    }
    let found = DirectoryListing::read(path, if recursive { DEPTH_MAX } else { 0 }).map_err(error)?;
    let is_empty = found.files.is_empty() && found.optional_settings.is_empty();
    if found.has_unrendered_subdirectories || is_empty {
        let repository = Repository::scan(path);
        if found.has_unrendered_subdirectories || repository.has_sources() && !found.has_terraform_sources {
            return Err(repository.inventory(path));
        }
    }
    let is_yaml = |file: &PathBuf| file.extension().is_some_and(|extension| extension == "yaml" || extension == "yml");
    if found.has_terraform_sources && (path.join(".terraform").is_dir() || !found.files.iter().any(is_yaml)) {
        return Err(error(format!(
            "expected manifests, plans or states, found a Terraform working directory; run: terraform -chdir={} show \
             -json > state.json. A state has few workloads, so add their manifests, or use ekssim snapshot",
            path.display()
        )));
    }
    if !is_empty {
        return Ok(found);
    }
    let missing = match found.unrelated.len() {
        0 => "no manifests (.yaml, .yml or .json files)",
        _ => "no manifests (.yaml, .yml or .json files with apiVersion and kind)",
    };
    Err(error(match found.has_subdirectories && !recursive {
        true => format!("the directory contains {missing}, only subdirectories; add -R to read them"),
        false => format!("the directory contains {missing}"),
    }))
}
