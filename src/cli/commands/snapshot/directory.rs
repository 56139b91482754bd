//! The snapshot directory. Its index, `snapshot.json`, lists the files of the snapshot. A file that the index does not
//! list is never replaced or deleted.

use super::MissingResource;
use crate::cli::exit::Failure;
use reports::WriteError;
use reports::formats::write::{FileList, NewFile, OutputDirectory, replace_file, start_of_file};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

const API_VERSION: &str = "ekssim/v1";

/// The output directory of a snapshot in progress.
pub struct SnapshotDirectory {
    directory: OutputDirectory,
    possible_file_names: BTreeSet<String>,
}

/// A Kubernetes `List` that is written object by object.
pub struct ListWriter {
    name: String,
    /// The open file, or the first write error.
    file: io::Result<NewFile>,
    count: usize,
}

struct Index<'a> {
    /// The names of all files that a snapshot can have, except the index.
    possible_file_names: &'a BTreeSet<String>,
    missing: &'a [MissingResource],
    not_installed: &'a [&'a str],
    not_measured: &'a [String],
}

impl FileList for Index<'_> {
    const NAME: &'static str = "snapshot.json";

    fn own_files(&self, directory: &Path) -> Result<Vec<String>, WriteError> {
        let index = serde_json::from_str::<Value>(&start_of_file(&directory.join(Self::NAME), u64::MAX)).ok();
        let index = index.filter(|index| index["apiVersion"] == API_VERSION);
        let listed = index.as_ref().and_then(|index| index["files"].as_array()).map_or(&[][..], Vec::as_slice);
        // Accept only known file names, so that an edited index cannot cause other files to be deleted.
        let names = self.possible_file_names.iter().map(String::as_str).chain(index.is_none().then_some(Self::NAME));
        let existing = names.filter(|name| directory.join(name).symlink_metadata().is_ok());
        let own_file = |name: &str| match listed.iter().any(|listed| listed == name) {
            true => Ok(name.to_owned()),
            false => Err(WriteError::NotOurs { directory: directory.to_owned(), entry: name.into() }),
        };
        existing.map(own_file).collect()
    }

    fn to_text(&self, files: &[String], is_complete: bool) -> String {
        // Every run on an interrupted snapshot then prints a warning.
        let interrupted =
            [MissingResource { what: "some files".to_owned(), reason: "the snapshot was interrupted".to_owned() }];
        let index = json!({
            "apiVersion": API_VERSION,
            "kind": "Snapshot",
            "files": files,
            "missing": if is_complete { self.missing } else { &interrupted },
            "notInstalled": self.not_installed,
            "notMeasured": self.not_measured,
        });
        format!("{index:#}\n")
    }
}

impl SnapshotDirectory {
    /// Opens the snapshot directory, and creates it if needed. `names` lists all files that a snapshot can have.
    ///
    /// # Errors
    /// If the directory cannot be created, or if it already contains a file of `names` that is not part of an earlier
    /// snapshot.
    pub fn open(path: &Path, names: BTreeSet<String>) -> Result<SnapshotDirectory, Failure> {
        let index = Index { possible_file_names: &names, missing: &[], not_installed: &[], not_measured: &[] };
        let directory = OutputDirectory::open(path, &index).map_err(to_failure)?;
        Ok(SnapshotDirectory { directory, possible_file_names: names })
    }

    /// Starts writing a Kubernetes `List` to a temporary file. [`SnapshotDirectory::finish_list`] adds that file to the
    /// snapshot.
    pub fn start_list(&self, name: &str) -> Result<ListWriter, Failure> {
        let mut file = self.directory.create(name).map_err(to_failure)?;
        let started = file.writer.write_all(b"{\"apiVersion\": \"v1\", \"kind\": \"List\", \"items\": [\n");
        Ok(ListWriter { name: name.to_owned(), file: started.map(|()| file), count: 0 })
    }

    pub fn finish_list(&mut self, list: ListWriter) -> Result<(), Failure> {
        let ended = list.file.and_then(|mut file| file.writer.write_all(b"\n]}\n").map(|()| file));
        self.directory.add(&list.name, ended).map_err(to_failure)
    }

    /// Adds a whole file to the snapshot.
    pub fn write(&mut self, name: &str, document: &Value) -> Result<(), Failure> {
        self.write_text(name, &format!("{document:#}\n"))
    }

    /// Adds a whole file to the snapshot that is not JSON.
    pub fn write_text(&mut self, name: &str, text: &str) -> Result<(), Failure> {
        self.directory.write(name, text.as_bytes()).map_err(to_failure)
    }

    /// Replaces the earlier snapshot with the new files.
    pub fn commit(
        self,
        missing: &[MissingResource],
        not_installed: &[&str],
        not_measured: &[String],
    ) -> Result<(), Failure> {
        let index = Index { possible_file_names: &self.possible_file_names, missing, not_installed, not_measured };
        self.directory.commit(&index).map(drop).map_err(to_failure)
    }
}

impl ListWriter {
    /// Appends an object. A write error is stored, and [`SnapshotDirectory::finish_list`] reports it later.
    pub fn push(&mut self, object: &Value) {
        let separator = if self.count == 0 { "" } else { ",\n" };
        if let Ok(file) = &mut self.file
            && let Err(error) = write!(file.writer, "{separator}{object:#}")
        {
            self.file = Err(error);
        }
        self.count += 1;
    }

    pub fn count(&self) -> usize {
        self.count
    }
}

/// A file in the snapshot directory that is replaced independently of the other files, such as `prometheus.json`. The
/// index (`snapshot.json`) does not list such a file. To tell whether `ekssim snapshot` wrote an existing file, its
/// `kind` field is checked instead.
pub struct UnindexedFile {
    folder: PathBuf,
    name: &'static str,
}

impl UnindexedFile {
    /// Checks that `name` can be written in `folder`.
    ///
    /// # Errors
    /// If the directory already has a file of that name with another `kind`.
    pub fn new(folder: &Path, name: &'static str, kind: &str) -> Result<UnindexedFile, Failure> {
        let (path, folder) = (folder.join(name), folder.to_owned());
        if folder.exists() && !folder.is_dir() {
            return Err(to_failure(WriteError::NoDirectory { path: folder }));
        }
        if path.symlink_metadata().is_ok() && !start_of_file(&path, 1 << 10).contains(&format!("\"{kind}\"")) {
            return Err(to_failure(WriteError::NotOurs { directory: folder, entry: name.into() }));
        }
        Ok(UnindexedFile { folder, name })
    }

    pub fn write(self, content: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> Result<(), Failure> {
        let path = self.folder.join(self.name);
        let written = fs::create_dir_all(&self.folder).and_then(|()| replace_file(&path, content));
        written.map_err(|problem| to_failure(WriteError::File { path, problem }))
    }
}

/// Returns whether a directory contains anything other than the file `name`.
pub fn has_other_files(folder: &Path, name: &str) -> bool {
    fs::read_dir(folder).into_iter().flatten().flatten().any(|entry| entry.file_name() != name)
}

fn to_failure(error: WriteError) -> Failure {
    match error {
        WriteError::NoDirectory { path } => {
            Failure::Usage(format!("{} is not a directory. Choose another path with -o", path.display()))
        }
        WriteError::NotOurs { directory, entry } => Failure::Usage(format!(
            "{} was not written by ekssim snapshot and would be overwritten. Move it, or choose another directory with -o",
            directory.join(entry).display()
        )),
        other => Failure::System(other.to_string()),
    }
}
