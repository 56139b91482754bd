//! The `--patch` directory. It may contain only files that ekssim generated, so that writing patches never overwrites a
//! user's file.

use crate::cli::arguments::ScenarioArgs;
use crate::cli::exit::Failure;
use crate::cli::output::DEFAULT_OUT_DIR;
use reports::WriteError;
use reports::formats::write::{ExclusiveList, OutputDirectory, start_of_file};
use scenarios::patch::manifest_diff::MANIFESTS_DIFF;
use scenarios::patch::{BY_SOURCE, COMPONENT, COPY, EKSCTL_DIFF, HELM_VALUES, POST_RENDERER, SIGNATURE};
use std::fs;
use std::io::Write;
use std::path::{Component, Path, PathBuf};

const PATCH_FILES: ExclusiveList = ExclusiveList { is_generated };

fn usage_error(folder: &Path, problem: &str) -> Failure {
    Failure::Usage(format!("--patch {}: {problem}. Use a new or empty directory", folder.display()))
}

/// Returns `path` as an absolute path with symlinks resolved. The path need not exist.
fn resolve_path(path: &Path) -> PathBuf {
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

/// Rejects a patch directory that contains an input, or overlaps the output directory. It may be inside an input
/// directory, whose listing skips it.
pub(super) fn check_no_overlap(folder: &Path, scenario_args: &ScenarioArgs, out: Option<&Path>) -> Result<(), Failure> {
    let (location, inputs) = (resolve_path(folder), &scenario_args.inputs);
    let others = [&inputs.cluster, &inputs.pods, &inputs.prices].into_iter().flatten().cloned();
    let input_paths: Vec<PathBuf> =
        others.chain(inputs.input_files.filenames.clone()).chain([scenario_args.scenario.clone().into()]).collect();
    check_contains_no_input(folder, &input_paths)?;
    let overlaps_out =
        out.map(resolve_path).is_some_and(|out| out.starts_with(&location) || location.starts_with(&out));
    if overlaps_out || resolve_path(Path::new(DEFAULT_OUT_DIR)).starts_with(&location) {
        return Err(usage_error(folder, "the directory is also used for the results"));
    }
    Ok(())
}

/// Fails if `folder` is one of `inputs` or contains one of them.
pub(super) fn check_contains_no_input(folder: &Path, inputs: &[PathBuf]) -> Result<(), Failure> {
    let location = resolve_path(folder);
    match inputs.iter().find(|input| input.exists() && resolve_path(input).starts_with(&location)) {
        Some(input) => Err(usage_error(
            folder,
            &format!("the directory contains the input {}, which is never changed", input.display()),
        )),
        None => Ok(()),
    }
}

/// Fails if `folder` contains a file that no earlier `--patch` wrote.
pub(super) fn check_contents(folder: &Path) -> Result<(), Failure> {
    OutputDirectory::check(folder, &PATCH_FILES).map_err(|error| to_failure(folder, error))
}

/// See [`ExclusiveList::is_generated`]. A generated file says so in its first line, apart from that of a script.
fn is_generated(folder: &Path, name: &str, is_listed: bool) -> bool {
    let start = start_of_file(&folder.join(name), 64);
    let is_signed = start.lines().find(|line| !line.starts_with("#!")).is_some_and(|line| line.contains(SIGNATURE));
    is_signed && (is_listed || is_in_instructions(&start_of_file(&folder.join("README.md"), u64::MAX), name))
}

/// Returns whether a file belongs to the patch that `readme` describes. A user's copy of a generated file does not.
fn is_in_instructions(readme: &str, name: &str) -> bool {
    let has_patch = |file: &str| readme.contains(&format!("/{COMPONENT}/{file}"));
    match name.split('/').collect::<Vec<_>>()[..] {
        ["README.md" | "kustomization.yaml" | COPY | EKSCTL_DIFF | MANIFESTS_DIFF]
        | [COMPONENT, "kustomization.yaml"] => true,
        [COMPONENT, file] => has_patch(file),
        [BY_SOURCE, source, file] => {
            readme.contains(&format!("/{BY_SOURCE}/{source} "))
                && (["kustomization.yaml", "plugin.yaml", HELM_VALUES, POST_RENDERER].contains(&file)
                    || has_patch(file))
        }
        _ => false,
    }
}

fn to_failure(folder: &Path, error: WriteError) -> Failure {
    match error {
        WriteError::NotOurs { entry, .. } => {
            let path = folder.join(entry);
            usage_error(folder, &format!("the directory contains {}, which ekssim did not write", path.display()))
        }
        WriteError::NoDirectory { .. } => usage_error(folder, "not a directory"),
        other => Failure::System(other.to_string()),
    }
}

/// Replaces the files of an earlier `--patch` with `files`, given as relative paths and contents.
pub(super) fn replace_generated_files(folder: &Path, files: &[(String, String)]) -> Result<(), Failure> {
    let written = OutputDirectory::open(folder, &PATCH_FILES).and_then(|mut directory| {
        for (name, text) in files {
            let mut file = directory.create(name)?;
            let written = file.writer.write_all(text.as_bytes()).and_then(|()| match name.ends_with(POST_RENDERER) {
                #[cfg(unix)]
                true => file.writer.get_ref().set_permissions(std::os::unix::fs::PermissionsExt::from_mode(0o755)),
                _ => Ok(()),
            });
            directory.add(name, written.map(|()| file))?;
        }
        directory.commit(&PATCH_FILES)
    });
    written.map(drop).map_err(|error| to_failure(folder, error))
}
