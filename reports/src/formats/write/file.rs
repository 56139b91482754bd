//! Replaces a file by renaming a temporary one, so that a failed write leaves the earlier content intact.

use std::fs::{self, File};
use std::io::{self, BufWriter, ErrorKind, Write};
use std::path::{Path, PathBuf};

/// Creates or replaces the file `path`, which keeps its permissions. A symbolic link is replaced, not followed.
///
/// # Errors
/// If `write` or I/O fails. The file is then unchanged.
pub fn replace_file(path: &Path, write: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> io::Result<()> {
    let mut file = NewFile::create(path, path.parent().unwrap_or(path), ".ekssim-new")?;
    write(&mut file.writer)?;
    file.finish()?.rename()
}

/// A file that is being written under a temporary name. Dropping it discards what was written.
pub struct NewFile {
    /// Receives the content.
    pub writer: BufWriter<File>,
    temporary: TemporaryFile,
}

impl NewFile {
    /// Creates a hidden file in `directory`, whose name ends with `suffix`, to become `target` later.
    pub(super) fn create(target: &Path, directory: &Path, suffix: &str) -> io::Result<NewFile> {
        let (name, mut number) = (target.file_name().unwrap_or_default().display(), 0_u64);
        let (file, path) = loop {
            let path = directory.join(format!(".{name}.{number}{suffix}"));
            match File::create_new(&path) {
                Err(error) if error.kind() == ErrorKind::AlreadyExists => number += 1,
                created => break (created?, path),
            }
        };
        // Some file systems have no permissions, and only root may change the owner. So neither failure is an error.
        if let Some(earlier) = target.symlink_metadata().ok().filter(fs::Metadata::is_file) {
            #[cfg(unix)]
            {
                use std::os::unix::fs::{MetadataExt, fchown};
                _ = fchown(&file, Some(earlier.uid()), Some(earlier.gid()));
            }
            _ = file.set_permissions(earlier.permissions());
        }
        Ok(NewFile { writer: BufWriter::new(file), temporary: TemporaryFile { path, target: target.to_owned() } })
    }

    pub(super) fn finish(self) -> io::Result<TemporaryFile> {
        // A full or failed disk may not report an error until the data is synced.
        self.writer.into_inner()?.sync_data()?;
        Ok(self.temporary)
    }
}

/// A file under a temporary name, which is removed on drop unless it was renamed.
pub(super) struct TemporaryFile {
    path: PathBuf,
    target: PathBuf,
}

impl TemporaryFile {
    pub fn rename(mut self) -> io::Result<()> {
        fs::rename(&self.path, &self.target)?;
        // Another process may take the temporary name from now on.
        self.path.clear();
        Ok(())
    }
}

impl Drop for TemporaryFile {
    fn drop(&mut self) {
        _ = fs::remove_file(&self.path);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failed_write_leaves_only_the_earlier_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("limits.toml");
        fs::write(&path, "whole").unwrap();
        let error = replace_file(&path, |file| file.write_all(b"ha").and(Err(ErrorKind::StorageFull.into())));
        assert_eq!(error.unwrap_err().kind(), ErrorKind::StorageFull);
        assert_eq!(fs::read_to_string(&path).unwrap(), "whole");
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
    }

    #[test]
    fn overlapping_writes_do_not_mix() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("limits.toml");
        let overlapping = |outer: &mut dyn Write| {
            replace_file(&path, |inner| inner.write_all(b"the first to finish"))?;
            outer.write_all(b"the last")
        };
        replace_file(&path, overlapping).unwrap();
        assert_eq!(fs::read_to_string(&path).unwrap(), "the last");
    }
}
