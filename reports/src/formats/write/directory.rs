//! Writes the files of a directory: results, patches or a snapshot.
//!
//! All files are written under temporary names first, and renamed at the end. So a failed or interrupted command leaves
//! the earlier output intact. The directory has a list of its files, and only a listed file is replaced or deleted.

use super::WriteError;
use super::file::{NewFile, TemporaryFile};
use sim_kernel::CompactSort;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

/// The end of a temporary file's name. `-f DIR` does not read such a file.
const TEMPORARY_SUFFIX: &str = ".ekssim-partial";
/// The start of the list's name, and of the temporary directories that earlier releases may have left behind.
const RESERVED_PREFIX: &str = ".ekssim-";
/// What Finder, Windows Explorer and Dolphin leave in a directory that is opened.
const FILE_MANAGER_FILES: [&str; 4] = [".DS_Store", "Thumbs.db", "desktop.ini", ".directory"];

/// The file in which a directory lists what ekssim wrote there.
pub trait FileList {
    /// The name of that file.
    const NAME: &'static str;

    /// Returns the relative paths of the files in `directory` that may be replaced or deleted.
    ///
    /// # Errors
    /// [`WriteError::NotOurs`] if another file is in the way.
    fn own_files(&self, directory: &Path) -> Result<Vec<String>, WriteError>;

    /// Returns the text that lists `files`. Until `is_complete`, they are a mix of the earlier files and the new ones.
    fn to_text(&self, files: &[String], is_complete: bool) -> String;
}

/// The list of a directory that may contain nothing but ekssim's files. It has one relative path on each line.
pub struct ExclusiveList {
    /// Returns whether a file, given by its directory and relative path, is still ekssim's. The last argument tells
    /// whether the list has the file. If not, the directory has no list, because an earlier release wrote it.
    pub is_generated: fn(&Path, &str, bool) -> bool,
}

impl FileList for ExclusiveList {
    const NAME: &'static str = ".ekssim-files";

    fn own_files(&self, directory: &Path) -> Result<Vec<String>, WriteError> {
        let list = directory.join(Self::NAME).is_file().then(|| start_of_file(&directory.join(Self::NAME), u64::MAX));
        // The paths come from the directory and not from the list, so an edited list cannot lead outside it.
        let (mut files, mut folders) = (Vec::new(), vec![String::new()]);
        while let Some(folder) = folders.pop() {
            for name in entry_names(&directory.join(&folder))? {
                if name.starts_with(RESERVED_PREFIX) || is_temporary(&name) || FILE_MANAGER_FILES.contains(&&*name) {
                    continue;
                }
                let name = format!("{folder}{name}");
                let is_listed = list.as_ref().is_some_and(|list| list.lines().any(|line| line == name));
                let is_own = || (is_listed || list.is_none()) && (self.is_generated)(directory, &name, is_listed);
                match directory.join(&name).symlink_metadata() {
                    Ok(entry) if entry.is_dir() => folders.push(name + "/"),
                    Ok(entry) if entry.is_file() && is_own() => files.push(name),
                    _ => return Err(WriteError::NotOurs { directory: directory.to_owned(), entry: name.into() }),
                }
            }
        }
        Ok(files)
    }

    fn to_text(&self, files: &[String], _: bool) -> String {
        files.iter().map(|name| format!("{name}\n")).collect()
    }
}

/// A directory that is being written. Dropping it without [`OutputDirectory::commit`] leaves everything as it was.
pub struct OutputDirectory {
    path: PathBuf,
    /// The finished files, with their relative paths.
    files: Vec<(String, TemporaryFile)>,
    /// The directories that did not exist before, the innermost first.
    created: Vec<PathBuf>,
    lock: Option<File>,
}

impl OutputDirectory {
    /// Checks that [`OutputDirectory::open`] would accept `path`, without creating it.
    ///
    /// # Errors
    /// If a file exists where a directory is expected, or if `list` rejects the contents.
    pub fn check(path: &Path, list: &impl FileList) -> Result<(), WriteError> {
        if let Some(file) = path.ancestors().find(|path| path.exists()).filter(|path| !path.is_dir()) {
            return Err(WriteError::NoDirectory { path: file.to_owned() });
        }
        if !path.exists() {
            return Ok(());
        }
        let _lock = lock_directory(path);
        list.own_files(path).map(drop)
    }

    /// Creates the directory if needed, and waits until no other process writes to it.
    ///
    /// # Errors
    /// Like [`OutputDirectory::check`], or if I/O fails.
    pub fn open(path: &Path, list: &impl FileList) -> Result<OutputDirectory, WriteError> {
        OutputDirectory::check(path, list)?;
        let created = path.ancestors().take_while(|path| !path.exists()).map(Path::to_owned).collect();
        let mut directory = OutputDirectory { path: path.to_owned(), files: Vec::new(), created, lock: None };
        fs::create_dir_all(path).map_err(WriteError::io_error_mapper(path))?;
        directory.lock = lock_directory(path);
        // This process holds the lock and is the only writer, so any temporary file is from a killed process.
        for name in entry_names(path)?.iter().filter(|name| is_temporary(name) && directory.lock.is_some()) {
            _ = fs::remove_file(path.join(name));
        }
        Ok(directory)
    }

    /// Starts the file with the relative path `name`. It is kept only if it is passed to [`OutputDirectory::add`].
    ///
    /// # Errors
    /// If I/O fails.
    pub fn create(&self, name: &str) -> Result<NewFile, WriteError> {
        let path = self.path.join(name);
        NewFile::create(&path, &self.path, TEMPORARY_SUFFIX).map_err(WriteError::io_error_mapper(&path))
    }

    /// Adds a file that [`OutputDirectory::create`] started with this `name`.
    ///
    /// # Errors
    /// If `file` is the error of a write, or if I/O fails.
    pub fn add(&mut self, name: &str, file: io::Result<NewFile>) -> Result<(), WriteError> {
        let finished = file.and_then(NewFile::finish).map_err(WriteError::io_error_mapper(&self.path.join(name)))?;
        self.files.push((name.to_owned(), finished));
        Ok(())
    }

    /// Adds a whole file.
    ///
    /// # Errors
    /// If I/O fails.
    pub fn write(&mut self, name: &str, bytes: &[u8]) -> Result<(), WriteError> {
        let mut file = self.create(name)?;
        self.add(name, file.writer.write_all(bytes).map(|()| file))
    }

    /// Replaces the earlier files with the new ones, and returns the paths of those in the order of writing.
    ///
    /// # Errors
    /// If `list` rejects the contents, which may have changed in the meantime, or if I/O fails.
    pub fn commit(mut self, list: &impl FileList) -> Result<Vec<PathBuf>, WriteError> {
        let written: Vec<String> = self.files.iter().map(|(name, _)| name.clone()).collect();
        let mut obsolete = list.own_files(&self.path)?;
        obsolete.retain(|name| !written.contains(name));
        let final_list = self.write_list(list, written.clone(), true)?;
        // A provisional list names the files of both outputs, in case the process is killed between two renames.
        self.move_into_place(self.write_list(list, [&written[..], &obsolete].concat(), false)?)?;
        for file in std::mem::take(&mut self.files) {
            self.move_into_place(file)?;
        }
        for name in &obsolete {
            let path = self.path.join(name);
            fs::remove_file(&path).map_err(WriteError::io_error_mapper(&path))?;
            _ = path.ancestors().skip(1).take_while(|folder| *folder != self.path).try_for_each(fs::remove_dir);
        }
        self.move_into_place(final_list)?;
        Ok(written.iter().map(|name| self.path.join(name)).collect())
    }

    fn write_list<List: FileList>(
        &self,
        list: &List,
        mut files: Vec<String>,
        is_complete: bool,
    ) -> Result<(String, TemporaryFile), WriteError> {
        files.compact_sort();
        let mut file = self.create(List::NAME)?;
        let finished = file.writer.write_all(list.to_text(&files, is_complete).as_bytes()).and_then(|()| file.finish());
        Ok((List::NAME.to_owned(), finished.map_err(WriteError::io_error_mapper(&self.path.join(List::NAME)))?))
    }

    fn move_into_place(&self, (name, file): (String, TemporaryFile)) -> Result<(), WriteError> {
        let path = self.path.join(name);
        let moved = fs::create_dir_all(path.parent().unwrap_or(&self.path)).and_then(|()| file.rename());
        moved.map_err(WriteError::io_error_mapper(&path))
    }
}

impl Drop for OutputDirectory {
    fn drop(&mut self) {
        self.files.clear();
        // `remove_dir` fails on a directory that holds the output or any other file.
        _ = self.created.iter().try_for_each(fs::remove_dir);
    }
}

/// Returns at most `length` bytes from the start of a regular file as text, or an empty string if it cannot be read.
pub fn start_of_file(path: &Path, length: u64) -> String {
    let mut start = Vec::new();
    if path.is_file() {
        _ = File::open(path).and_then(|file| file.take(length).read_to_end(&mut start));
    }
    String::from_utf8_lossy(&start).into_owned()
}

/// Waits for the lock of a directory, which is held until the file is closed. Returns `None` if the file system has
/// no locks.
fn lock_directory(path: &Path) -> Option<File> {
    File::open(path).ok().filter(|directory| directory.lock().is_ok())
}

fn is_temporary(name: &str) -> bool {
    name.starts_with('.') && name.ends_with(TEMPORARY_SUFFIX)
}

/// Returns the sorted names of a directory's entries.
fn entry_names(directory: &Path) -> Result<Vec<String>, WriteError> {
    let name_of = |entry: io::Result<fs::DirEntry>| Ok(entry?.file_name().to_string_lossy().into_owned());
    let names = fs::read_dir(directory).and_then(|entries| entries.map(name_of).collect::<io::Result<Vec<_>>>());
    let mut names = names.map_err(WriteError::io_error_mapper(directory))?;
    names.compact_sort();
    Ok(names)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::ErrorKind;

    const LIST: ExclusiveList = ExclusiveList { is_generated: |_, _, is_listed| is_listed };

    fn open_with(out: &Path, names: &[&str], text: &str) -> Result<OutputDirectory, WriteError> {
        let mut directory = OutputDirectory::open(out, &LIST)?;
        names.iter().try_for_each(|name| directory.write(name, text.as_bytes()))?;
        Ok(directory)
    }

    fn write(out: &Path, names: &[&str], text: &str) -> Result<Vec<PathBuf>, WriteError> {
        open_with(out, names, text)?.commit(&LIST)
    }

    fn read(path: PathBuf) -> String {
        fs::read_to_string(path).unwrap()
    }

    #[test]
    fn obsolete_files_and_their_folders_are_removed() {
        let parent = tempfile::tempdir().unwrap();
        let out = parent.path().join("new/out");
        write(&out, &["b", "x/y/c"], "first").unwrap();
        assert_eq!(write(&out, &["b", "a"], "second").unwrap(), [out.join("b"), out.join("a")]);
        assert_eq!(entry_names(&out).unwrap(), [".ekssim-files", "a", "b"]);
        assert_eq!(read(out.join(".ekssim-files")), "a\nb\n");
        assert_eq!(read(out.join("b")), "second");
    }

    #[test]
    fn abandoned_write_leaves_only_the_earlier_output() {
        let parent = tempfile::tempdir().unwrap();
        let out = parent.path().join("out");
        write(&out, &["a"], "first").unwrap();
        let mut directory = open_with(&out, &["a", "x/b"], "second").unwrap();
        let error = directory.add("c", Err(ErrorKind::StorageFull.into())).unwrap_err();
        assert_eq!(error.to_string(), format!("cannot write {}: no storage space", out.join("c").display()));
        drop(directory);
        assert_eq!(entry_names(&out).unwrap(), [".ekssim-files", "a"]);
        assert_eq!(read(out.join("a")), "first");

        drop(open_with(&parent.path().join("x/y/out"), &["a"], "second").unwrap());
        assert_eq!(entry_names(parent.path()).unwrap(), ["out"]);
    }

    #[test]
    fn file_that_appears_during_the_write_is_not_replaced() {
        let out = tempfile::tempdir().unwrap();
        let directory = open_with(out.path(), &["a"], "ours").unwrap();
        fs::write(out.path().join("a"), "mine").unwrap();
        assert!(matches!(directory.commit(&LIST), Err(WriteError::NotOurs { .. })));
        assert_eq!(read(out.path().join("a")), "mine");
    }

    #[test]
    fn write_that_fails_between_two_renames_can_be_repeated() {
        let out = tempfile::tempdir().unwrap();
        write(out.path(), &["old"], "first").unwrap();
        fs::create_dir(out.path().join("blocked")).unwrap();
        assert!(matches!(write(out.path(), &["new", "blocked"], "second"), Err(WriteError::File { .. })));
        write(out.path(), &["last"], "third").unwrap();
        assert_eq!(entry_names(out.path()).unwrap(), [".ekssim-files", "blocked", "last"]);
    }

    #[test]
    fn edited_list_does_not_lead_outside_the_directory() {
        let parent = tempfile::tempdir().unwrap();
        let (out, mine) = (parent.path().join("out"), parent.path().join("mine"));
        write(&out, &["a"], "first").unwrap();
        fs::write(&mine, "mine").unwrap();
        fs::write(out.join(".ekssim-files"), format!("a\n../mine\n{}\n", mine.display())).unwrap();
        write(&out, &["b"], "second").unwrap();
        assert_eq!(read(mine), "mine");
    }

    #[cfg(unix)]
    #[test]
    fn link_to_the_directory_is_followed_and_links_inside_it_are_not() {
        use std::os::unix::fs::symlink;
        let parent = tempfile::tempdir().unwrap();
        let [out, link, mine] = ["out", "link", "mine"].map(|name| parent.path().join(name));
        write(&out, &["x/a"], "first").unwrap();
        symlink(&out, &link).unwrap();
        write(&link, &["x/a"], "second").unwrap();
        assert_eq!(read(out.join("x/a")), "second");

        fs::rename(out.join("x"), &mine).unwrap();
        symlink(&mine, out.join("x")).unwrap();
        assert!(matches!(write(&out, &["b"], "third"), Err(WriteError::NotOurs { .. })));
        assert_eq!(read(mine.join("a")), "second");
    }

    #[test]
    fn leftovers_of_a_killed_process_are_removed() {
        let out = tempfile::tempdir().unwrap();
        let mut killed = open_with(out.path(), &["a"], "half").unwrap();
        killed.lock = None;
        std::mem::forget(killed);
        write(out.path(), &["b"], "whole").unwrap();
        assert_eq!(entry_names(out.path()).unwrap(), [".ekssim-files", "b"]);
    }

    #[test]
    fn concurrent_writers_leave_one_complete_output() {
        let parent = tempfile::tempdir().unwrap();
        let out = &parent.path().join("out");
        std::thread::scope(|scope| {
            for writer in 0..8 {
                let name = format!("x/{writer}");
                scope.spawn(move || (0..5).for_each(|_| drop(write(out, &["a", &name], &name).unwrap())));
            }
        });
        assert_eq!(LIST.own_files(out).unwrap(), ["a".to_owned(), read(out.join("a"))]);
    }
}
