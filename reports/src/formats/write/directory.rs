//! Replaces an output directory atomically: files are written to a staging directory, which is then renamed.

use super::WriteError;
use sim_kernel::internal::CompactSort;
use std::fs;
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};

/// The names of the files and subdirectories that a run writes to its output directory.
const OUTPUT_FILE_NAMES: [&str; 7] =
    ["record.json", "result.json", "results.sarif", "report.html", "summary.txt", "plots", "run.log"];
/// The name prefix of a staging directory inside the output directory.
const INNER_STAGING_PREFIX: &str = ".ekssim-";
/// The maximum number of attempts to rename the staging directory to the output directory. An attempt can fail if
/// another ekssim process writes the same directory.
const SWAP_ATTEMPTS_MAX: usize = 100;

/// Checks that `out` can be replaced: it must be absent, empty, or the output of an earlier run.
///
/// # Errors
/// `WriteError` if `out` contains anything else, or if a file exists where a directory is expected.
pub fn check_place(out: &Path) -> Result<(), WriteError> {
    let ancestors = out.ancestors().filter(|path| !path.as_os_str().is_empty());
    if let Some(file) = ancestors.into_iter().find(|path| path.exists()).filter(|path| !path.is_dir()) {
        return Err(WriteError::NoDirectory { path: file.to_owned() });
    }
    reject_foreign_files(&resolve_links(out))
}

/// Calls `fill` to write files to a staging directory, and then replaces `out` with that directory. `fill` returns the
/// relative paths of the files. This function returns the same paths with `out` as their prefix.
///
/// Normally the staging directory is a sibling of `out`, and is renamed at the end. That is impossible if `out` is a
/// mount point or its parent is not writable. The staging directory is then created inside `out`, and the files are
/// moved one by one.
pub(super) fn replace_directory(
    out: &Path,
    fill: impl Fn(&Path) -> Result<Vec<PathBuf>, WriteError>,
) -> Result<Vec<PathBuf>, WriteError> {
    let target = resolve_links(out);
    check_place(out)?;
    let written = match replace_by_renaming_sibling(&target, out, &fill) {
        Err(WriteError::File { problem, .. }) if target.is_dir() && is_rename_impossible(&problem) => {
            replace_file_by_file(&target, out, &fill)
        }
        other => other,
    }?;
    Ok(written.into_iter().map(|name| out.join(name)).collect())
}

/// Resolves symbolic links in `out`. If `out` is a link, the link is kept and the directory that it points to is
/// replaced.
fn resolve_links(out: &Path) -> PathBuf {
    fs::canonicalize(out).unwrap_or_else(|_| out.to_owned())
}

/// Returns whether an error means that the directory cannot be renamed where it is, for example because it is a mount
/// point or its parent is read-only.
fn is_rename_impossible(problem: &io::Error) -> bool {
    use ErrorKind::{CrossesDevices, PermissionDenied, ReadOnlyFilesystem, ResourceBusy};
    matches!(problem.kind(), ResourceBusy | CrossesDevices | PermissionDenied | ReadOnlyFilesystem)
}

fn replace_by_renaming_sibling(
    target: &Path,
    out: &Path,
    fill: impl Fn(&Path) -> Result<Vec<PathBuf>, WriteError>,
) -> Result<Vec<PathBuf>, WriteError> {
    let name = target
        .file_name()
        .ok_or_else(|| WriteError::io_error_mapper(out)(io::Error::other("the directory must have a name")))?;
    let parent = target.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    // When this guard is dropped, it removes the newly created parent directories that are empty. Locals are dropped in
    // reverse order, so declaring it before `staging` ensures that the staging directory is gone by then.
    let _parents = ParentDirectoriesGuard::create(parent)?;
    let prefix = |role: &str| format!(".{}.{role}-", name.to_string_lossy());
    let sibling = |role: &str| parent.join(format!("{}{}", prefix(role), std::process::id()));
    remove_stale_staging_directories(parent, &[prefix("writing"), prefix("old")]);
    let staging = StagingDirectory::new(sibling("writing"), out)?;
    let written = fill(&staging.path).map_err(|error| error.with_output_path(&staging.path, out))?;
    swap_in_directory(&staging.path, target, &sibling("old")).map_err(|error| error.with_output_path(target, out))?;
    Ok(written)
}

/// A guard that holds newly created parent directories. On drop, it removes those that are still empty.
struct ParentDirectoriesGuard(Vec<PathBuf>);

impl ParentDirectoriesGuard {
    fn create(parent: &Path) -> Result<ParentDirectoriesGuard, WriteError> {
        let missing = parent.ancestors().take_while(|path| !path.as_os_str().is_empty() && !path.exists());
        let made = ParentDirectoriesGuard(missing.map(Path::to_owned).collect());
        fs::create_dir_all(parent).map_err(WriteError::io_error_mapper(parent))?;
        Ok(made)
    }
}

impl Drop for ParentDirectoriesGuard {
    fn drop(&mut self) {
        // `remove_dir` fails on a non-empty directory, so parents that hold the output or any other file are kept.
        let _ = self.0.iter().try_for_each(fs::remove_dir);
    }
}

/// Renames `new` to `target`. The previous output is first renamed to `old`, and then removed.
fn swap_in_directory(new: &Path, target: &Path, old: &Path) -> Result<(), WriteError> {
    for _ in 0..SWAP_ATTEMPTS_MAX {
        // Check the contents again, because another ekssim process may have written to `target` since the last check.
        reject_foreign_files(target)?;
        let had_old = match fs::rename(target, old) {
            Ok(()) => true,
            Err(problem) if problem.kind() == ErrorKind::NotFound => false,
            Err(problem) => return Err(WriteError::io_error_mapper(target)(problem)),
        };
        let _old_lock = lock_directory(old);
        let Err(problem) = fs::rename(new, target) else {
            // The new output is in place, so a failure to remove the old one is harmless.
            let _ = fs::remove_dir_all(old);
            return Ok(());
        };
        let lost_race = matches!(problem.kind(), ErrorKind::DirectoryNotEmpty | ErrorKind::AlreadyExists);
        if had_old && lost_race {
            let _ = fs::remove_dir_all(old);
        } else if had_old {
            // Restore the earlier output. If this rename fails too, the earlier output is still intact in `old`.
            let _ = fs::rename(old, target);
        }
        if !lost_race {
            return Err(WriteError::io_error_mapper(target)(problem));
        }
    }
    Err(WriteError::io_error_mapper(target)(io::Error::other("other runs keep writing to it")))
}

fn replace_file_by_file(
    target: &Path,
    out: &Path,
    fill: impl Fn(&Path) -> Result<Vec<PathBuf>, WriteError>,
) -> Result<Vec<PathBuf>, WriteError> {
    remove_stale_staging_directories(target, &[INNER_STAGING_PREFIX.to_owned()]);
    let staging = StagingDirectory::new(target.join(format!("{INNER_STAGING_PREFIX}{}", std::process::id())), out)?;
    let written = fill(&staging.path).map_err(|error| error.with_output_path(&staging.path, out))?;
    for name in OUTPUT_FILE_NAMES {
        let (new, old) = (staging.path.join(name), target.join(name));
        let removed = match () {
            () if old.is_dir() => fs::remove_dir_all(&old),
            // An existing file needs no removal, because the rename replaces it atomically.
            () if old.exists() && !new.exists() => fs::remove_file(&old),
            () => Ok(()),
        };
        let moved = removed.and_then(|()| if new.exists() { fs::rename(&new, &old) } else { Ok(()) });
        moved.map_err(WriteError::io_error_mapper(&out.join(name)))?;
    }
    Ok(written)
}

/// Locks a directory to mark it as in use. The lock is held until the returned file is closed. Returns `None` if the
/// directory cannot be opened or locked.
fn lock_directory(directory: &Path) -> Option<fs::File> {
    fs::File::open(directory).ok().filter(|directory| directory.lock().is_ok())
}

/// Removes the staging directories that killed ekssim processes left behind. Such a directory is not locked, and its
/// name is one of `prefixes` followed by a process ID.
fn remove_stale_staging_directories(directory: &Path, prefixes: &[String]) {
    let is_number = |rest: &str| !rest.is_empty() && rest.bytes().all(|byte| byte.is_ascii_digit());
    let is_staging_name =
        |name: &str| prefixes.iter().any(|prefix| name.strip_prefix(prefix.as_str()).is_some_and(is_number));
    for name in sorted_entry_names(directory).unwrap_or_default() {
        let path = directory.join(&name);
        if is_staging_name(&name.to_string_lossy())
            && let Ok(leftover) = fs::File::open(&path)
            && leftover.try_lock().is_ok()
        {
            let _ = fs::remove_dir_all(&path);
        }
    }
}

/// A staging directory, which is removed on drop unless it was renamed.
struct StagingDirectory {
    path: PathBuf,
    _lock: Option<fs::File>,
}

impl StagingDirectory {
    /// Creates and locks the directory. `out` is the path to report in errors.
    fn new(path: PathBuf, out: &Path) -> Result<StagingDirectory, WriteError> {
        loop {
            // If the directory already exists, a killed process with the same process ID left it behind.
            let _ = fs::remove_dir_all(&path);
            fs::create_dir(&path).map_err(WriteError::io_error_mapper(out))?;
            let _lock = lock_directory(&path);
            // Before the lock was taken, another process may have mistaken the new directory for a leftover and removed
            // it. In that case, create it again.
            if path.is_dir() {
                return Ok(StagingDirectory { path, _lock });
            }
        }
    }
}

impl Drop for StagingDirectory {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.path);
    }
}

/// Returns an error if `target` contains anything that this program did not write.
fn reject_foreign_files(target: &Path) -> Result<(), WriteError> {
    let foreign_file_error = |entry: PathBuf| WriteError::NotOurs { directory: target.to_owned(), entry };
    if !target.exists() {
        return Ok(());
    }
    let mut names = sorted_entry_names(target)?;
    names.retain(|name| !name.to_string_lossy().starts_with(INNER_STAGING_PREFIX));
    if let Some(name) =
        names.iter().find(|name| !OUTPUT_FILE_NAMES.iter().any(|entry| Path::new(entry) == name.as_path()))
    {
        return Err(foreign_file_error(name.clone()));
    }
    // A study that simulates several plans writes `result.json` but no `record.json`, so either file identifies ekssim
    // output.
    let has_ekssim_output = || {
        ["record.json", "result.json"]
            .iter()
            .map(|name| target.join(name))
            .find(|path| path.exists())
            .is_some_and(|path| is_ekssim_file(&path))
    };
    // Check twice, because another ekssim process may replace the directory during the first check.
    if !names.is_empty() && !has_ekssim_output() && target.exists() && !has_ekssim_output() {
        return Err(foreign_file_error(names[0].clone()));
    }
    if !target.join("plots").is_dir() {
        return Ok(());
    }
    let is_image = |name: &PathBuf| name.extension().is_some_and(|extension| extension == "svg" || extension == "png");
    match sorted_entry_names(&target.join("plots"))?.into_iter().find(|name| !is_image(name)) {
        Some(name) => Err(foreign_file_error(Path::new("plots").join(name))),
        None => Ok(()),
    }
}

/// Returns the sorted names of the entries in a directory. The list is empty if the directory does not exist, because
/// another ekssim process may have just renamed it.
fn sorted_entry_names(directory: &Path) -> Result<Vec<PathBuf>, WriteError> {
    let names = || -> io::Result<Vec<PathBuf>> {
        let mut names =
            fs::read_dir(directory)?.map(|entry| Ok(entry?.file_name().into())).collect::<io::Result<Vec<_>>>()?;
        names.compact_sort();
        Ok(names)
    };
    match names() {
        Err(problem) if problem.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        other => other.map_err(WriteError::io_error_mapper(directory)),
    }
}

/// Returns whether a file starts like ekssim's `record.json` or `result.json`, in any schema version.
fn is_ekssim_file(path: &Path) -> bool {
    let mut head = [0u8; 64];
    let read = fs::File::open(path).and_then(|mut file| file.read(&mut head));
    read.is_ok_and(|length| {
        let head = String::from_utf8_lossy(&head[..length]).replace(' ', "");
        head.starts_with("{\n\"schema\":") && head.contains("\"program\":\"ekssim")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const SAMPLE_RECORD: &[u8] = b"{\n\"schema\":1,\n\"program\":\"ekssim 0.1.0\"}";

    fn entry_names(directory: &Path) -> Vec<PathBuf> {
        sorted_entry_names(directory).expect("readable")
    }

    fn write_sample_output(staging: &Path) -> Result<Vec<PathBuf>, WriteError> {
        fs::write(staging.join("record.json"), SAMPLE_RECORD).expect("writable");
        fs::create_dir(staging.join("plots")).expect("writable");
        fs::write(staging.join("plots/a.png"), "a").expect("writable");
        Ok(vec!["record.json".into()])
    }

    #[test]
    fn failed_write_leaves_only_the_earlier_output() {
        let parent = tempfile::tempdir().expect("a temporary directory");
        let out = parent.path().join("out");
        replace_directory(&out, write_sample_output).expect("the output is written");
        let error = replace_directory(&out, |staging| {
            let path = staging.join("report.html");
            fs::write(&path, "half").expect("writable");
            Err(WriteError::File { path, problem: ErrorKind::StorageFull.into() })
        })
        .expect_err("the disk is full");
        assert_eq!(error.to_string(), format!("cannot write {}: no storage space", out.join("report.html").display()));
        assert_eq!(entry_names(parent.path()), [PathBuf::from("out")]);
        assert_eq!(entry_names(&out), [PathBuf::from("plots"), "record.json".into()]);
        let ended = replace_directory(&parent.path().join("a/b/out"), |_| Err(WriteError::Stopped));
        assert!(ended.is_err());
        assert_eq!(entry_names(parent.path()), [PathBuf::from("out")], "no parent is left either");
    }

    #[test]
    fn files_not_written_by_ekssim_are_never_replaced() {
        let parent = tempfile::tempdir().expect("a temporary directory");
        for name in ["notes.md", "record.json", "report.html"] {
            let out = parent.path().join(format!("with-{name}"));
            fs::create_dir(&out).expect("writable");
            fs::write(out.join(name), "mine").expect("writable");
            let error = replace_directory(&out, |_| Ok(vec![])).expect_err("the directory contains a user file");
            assert!(error.to_string().contains("which ekssim did not write"), "{error}");
            assert!(out.join(name).exists());
        }
        let file = parent.path().join("file");
        fs::write(&file, "mine").expect("writable");
        for out in [file.clone(), file.join("out"), file.join("a/b")] {
            let error = replace_directory(&out, |_| Ok(vec![])).expect_err("a file");
            assert_eq!(error.to_string(), format!("{}: is not a directory; choose another path", file.display()));
        }
    }

    #[test]
    fn empty_directory_and_missing_parent_are_accepted() {
        let parent = tempfile::tempdir().expect("a temporary directory");
        let out = parent.path().join("a/b/out");
        replace_directory(&out, |_| Ok(vec![])).expect("parent directories are created");
        replace_directory(&out, |_| Ok(vec![])).expect("an empty directory can be replaced");
    }

    #[test]
    fn output_in_a_mount_point_is_replaced_file_by_file() {
        let parent = tempfile::tempdir().expect("a temporary directory");
        let out = parent.path().join("out");
        fs::create_dir_all(out.join(format!("{INNER_STAGING_PREFIX}0"))).expect("writable");
        replace_file_by_file(&out, &out, write_sample_output).expect("the output is written");
        fs::write(out.join("run.log"), "took 1 s").expect("writable");
        fs::write(out.join("plots/b.png"), "b").expect("writable");
        check_place(&out).expect("earlier output and leftovers are accepted");
        replace_file_by_file(&out, &out, write_sample_output).expect("an earlier output");
        assert_eq!(entry_names(&out.join("plots")), [PathBuf::from("a.png")]);
        assert!(!out.join("run.log").exists(), "stale files are removed");
        assert_eq!(entry_names(parent.path()), [PathBuf::from("out")]);
    }

    #[test]
    fn cleanup_removes_only_leftovers_of_killed_runs() {
        let parent = tempfile::tempdir().expect("a temporary directory");
        let left = [".out.writing-1", ".out.old-1", ".out.writing-2", ".out.writing-x", ".other.writing-1"];
        for name in left {
            fs::create_dir(parent.path().join(name)).expect("writable");
            fs::write(parent.path().join(name).join("record.json"), "half").expect("writable");
        }
        let _alive = lock_directory(&parent.path().join(".out.writing-2")).expect("locks");
        replace_directory(&parent.path().join("out"), write_sample_output).expect("the output is written");
        let stay = [".other.writing-1", ".out.writing-2", ".out.writing-x", "out"].map(PathBuf::from);
        assert_eq!(entry_names(parent.path()), stay);
    }

    #[test]
    fn concurrent_writers_leave_one_complete_output() {
        let parent = tempfile::tempdir().expect("a temporary directory");
        let out = parent.path().join("out");
        std::thread::scope(|scope| {
            for run in 0..8 {
                let (parent, out) = (parent.path(), &out);
                scope.spawn(move || {
                    for _ in 0..20 {
                        let [new, old] = ["new", "old"].map(|role| parent.join(format!("{role}-{run}")));
                        fs::create_dir(&new).expect("writable");
                        write_sample_output(&new).expect("writable");
                        swap_in_directory(&new, out, &old).expect("the swap succeeds after retries");
                    }
                });
            }
        });
        assert_eq!(entry_names(parent.path()), [PathBuf::from("out")]);
        assert_eq!(entry_names(&out), [PathBuf::from("plots"), "record.json".into()]);
    }
}
