//! The `--patch` directory. It may hold only patches, so that writing them never changes a user's file.

use crate::arguments::ScenarioArgs;
use crate::exit::Failure;
use scenarios::patch::{COMPONENT, SIGNATURE};
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Write};
use std::path::{Component, Path, PathBuf};

/// The default directory for results and unfinished runs.
const DEFAULT_OUT: &str = "ekssim-out";

fn usage_error(folder: &Path, problem: &str) -> Failure {
    Failure::Usage(format!("--patch {}: {problem}. Use a new or empty directory", folder.display()))
}

/// Returns an absolute path with symlinks resolved, even if it does not exist yet.
fn resolved(path: &Path) -> PathBuf {
    let mut resolved = PathBuf::new();
    for part in std::path::absolute(path).unwrap_or_else(|_| path.to_owned()).components() {
        if part == Component::ParentDir {
            resolved.pop();
        } else {
            resolved.push(part);
            resolved = fs::canonicalize(&resolved).unwrap_or(resolved);
        }
    }
    resolved
}

/// Rejects a directory that overlaps the inputs or the results.
pub(super) fn check_location(folder: &Path, scenario_args: &ScenarioArgs, out: Option<&Path>) -> Result<(), Failure> {
    let (location, inputs) = (resolved(folder), &scenario_args.inputs);
    let others = [&inputs.cluster, &inputs.pods, &inputs.prices].into_iter().flatten().cloned();
    let input_paths: Vec<PathBuf> =
        others.chain(inputs.given.filenames.clone()).chain([scenario_args.scenario.clone().into()]).collect();
    check_inputs(folder, &input_paths)?;
    let mut read = inputs.given.filenames.iter().filter(|_| inputs.given.recursive);
    if let Some(input) = read.find(|input| location.starts_with(resolved(input))) {
        return Err(usage_error(
            folder,
            &format!("the directory is inside {}, which -R reads as input", input.display()),
        ));
    }
    let overlaps_out = out.map(resolved).is_some_and(|out| out.starts_with(&location) || location.starts_with(&out));
    if overlaps_out || resolved(Path::new(DEFAULT_OUT)).starts_with(&location) {
        return Err(usage_error(folder, "the directory is also used for the results"));
    }
    Ok(())
}

/// Rejects a directory that is or contains one of `inputs`.
pub(super) fn check_inputs(folder: &Path, inputs: &[PathBuf]) -> Result<(), Failure> {
    let location = resolved(folder);
    match inputs.iter().find(|input| input.exists() && resolved(input).starts_with(&location)) {
        Some(input) => Err(usage_error(
            folder,
            &format!("the directory contains the input {}, which is never changed", input.display()),
        )),
        None => Ok(()),
    }
}

/// Returns the files that an earlier `--patch` wrote into the directory. Fails if it contains anything else.
pub(super) fn earlier_files(folder: &Path) -> Result<Vec<PathBuf>, Failure> {
    let (mut files, mut folders) = (Vec::new(), vec![folder.to_owned()]);
    while let Some(next) = folders.pop() {
        let entries = match fs::read_dir(&next).and_then(Iterator::collect::<io::Result<Vec<_>>>) {
            Ok(entries) => entries,
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            Err(error) if error.kind() == ErrorKind::NotADirectory => {
                return Err(usage_error(folder, "not a directory"));
            }
            Err(error) => return Err(failure(&next, &error)),
        };
        for entry in entries {
            let path = entry.path();
            match entry.file_type() {
                Ok(kind) if kind.is_dir() && path == folder.join(COMPONENT) => folders.push(path),
                Ok(kind) if kind.is_file() && is_signed(&path) => files.push(path),
                _ => {
                    return Err(usage_error(
                        folder,
                        &format!("the directory contains {}, which ekssim did not write", path.display()),
                    ));
                }
            }
        }
    }
    Ok(files)
}

fn is_signed(path: &Path) -> bool {
    let mut start = Vec::new();
    let read = File::open(path).and_then(|file| file.take(64).read_to_end(&mut start));
    read.is_ok() && String::from_utf8_lossy(&start).lines().next().is_some_and(|line| line.contains(SIGNATURE))
}

fn failure(path: &Path, error: &io::Error) -> Failure {
    Failure::System(format!("cannot write {}: {error}", path.display()))
}

/// Replaces the earlier files with `files`, given as relative paths and contents.
pub(super) fn write(folder: &Path, files: &[(String, String)]) -> Result<(), Failure> {
    for path in earlier_files(folder)? {
        fs::remove_file(&path).map_err(|error| failure(&path, &error))?;
    }
    // The directory may not exist.
    let _ = fs::remove_dir(folder.join(COMPONENT));
    for (name, text) in files {
        let path = folder.join(name);
        let mut file = fs::create_dir_all(path.parent().unwrap_or(folder))
            .and_then(|()| File::create_new(&path))
            .map_err(|error| failure(&path, &error))?;
        file.write_all(text.as_bytes()).map_err(|error| {
            // A partial file would block the next attempt.
            let _ = fs::remove_file(&path);
            failure(&path, &error)
        })?;
    }
    Ok(())
}
