//! Writes runs to disk as soon as they finish, so that they survive a killed process.
//!
//! Each process appends to its own file, `STEM.N.journal`, and keeps that file locked. An entry starts with a line that
//! has the plan's key, the replication, the record's length and a checksum. The compressed record follows.
//!
//! The file is never fsynced, because the page cache survives a killed process. A power loss can damage an entry. That
//! entry then fails its checksum, and its replication is simulated again.

use super::read_line;
use sim_kernel::Digest;
use std::fs::{self, File};
use std::io::{self, BufReader, ErrorKind, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

const EXTENSION: &str = "journal";
/// The maximum number of journal files per study. Each interrupted or concurrent command for the study adds one file.
const FILES_MAX: u32 = 10_000;

/// A journal entry, as `((plan key, replication index), compressed record)`.
pub(super) type Entry = ((String, u32), Vec<u8>);

/// The journal file of this process.
#[derive(Debug)]
pub(super) struct Journal {
    path_prefix: PathBuf,
    /// Runs that finish before this time are not stored.
    saves_runs_from: Instant,
    state: State,
}

#[derive(Debug)]
enum State {
    /// No file exists yet. It is created when the first run is appended.
    Unopened,
    Open {
        file: File,
        /// A second file handle, for reading records back. It holds no lock, so the lock is released when the journal
        /// is dropped, even if a [`RecordPosition`] still uses this handle.
        reader: Arc<Mutex<File>>,
        length: u64,
    },
    /// A write has failed with this error. Nothing more is appended, because reading stops at a partly written entry.
    Failed(String),
}

/// The position of a run's compressed record in a journal.
#[derive(Clone, Debug)]
pub(super) struct RecordPosition {
    reader: Arc<Mutex<File>>,
    offset: u64,
    length: usize,
}

impl RecordPosition {
    pub fn read(&self) -> io::Result<Vec<u8>> {
        let mut file = self.reader.lock().unwrap_or_else(PoisonError::into_inner);
        let mut record = vec![0; self.length];
        file.seek(SeekFrom::Start(self.offset))?;
        file.read_exact(&mut record)?;
        Ok(record)
    }
}

#[expect(clippy::disallowed_methods, reason = "wall time decides only whether a run is kept, never its result")]
fn now() -> Instant {
    Instant::now()
}

impl Journal {
    pub fn new(path_prefix: &Path, delay: Duration) -> Journal {
        Journal { path_prefix: path_prefix.to_owned(), saves_runs_from: now() + delay, state: State::Unopened }
    }

    pub fn has_started(&self) -> bool {
        now() >= self.saves_runs_from
    }

    /// Returns the error message if a write has failed.
    pub fn write_error(&self) -> Option<&str> {
        if let State::Failed(problem) = &self.state { Some(problem) } else { None }
    }

    /// Appends a run and returns its position. A write error does not stop the study: this method returns `None`, and
    /// [`Journal::write_error`] reports the error later.
    pub fn append(&mut self, plan: &str, replication: u32, record: &[u8]) -> Option<RecordPosition> {
        let failed = |error: io::Error| State::Failed(format!("{}: {error}", parent_dir(&self.path_prefix).display()));
        if let State::Unopened = self.state {
            self.state = create_journal_file(&self.path_prefix).unwrap_or_else(failed);
        }
        let State::Open { file, reader, length } = &mut self.state else { return None };
        let head = format!("{plan} {replication} {} {}\n", record.len(), checksum(plan, replication, record));
        if let Err(error) = file.write_all(&[head.as_bytes(), record].concat()) {
            self.state = failed(error);
            return None;
        }
        let offset = *length + head.len() as u64;
        *length = offset + record.len() as u64;
        Some(RecordPosition { reader: Arc::clone(reader), offset, length: record.len() })
    }
}

fn checksum(plan: &str, replication: u32, record: &[u8]) -> String {
    Digest::of_bytes(format!("{plan} {replication} {}", Digest::of_bytes(record)).as_bytes()).to_string()
}

fn parent_dir(path_prefix: &Path) -> &Path {
    path_prefix.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Creates and locks the journal file with the lowest unused number.
fn create_journal_file(path_prefix: &Path) -> io::Result<State> {
    for number in 1..=FILES_MAX {
        fs::create_dir_all(parent_dir(path_prefix))?;
        let mut path = path_prefix.as_os_str().to_owned();
        path.push(format!(".{number}.{EXTENSION}"));
        match File::create_new(&path).and_then(|file| Ok((file, File::open(&path)?))) {
            Ok((file, reader)) => {
                // Ignore the error, because the file system may not support locks. Without the lock, a concurrent
                // command for the same study could delete this file. That command does so only after completing the
                // study, so the runs are no longer needed.
                let _ = file.lock();
                return Ok(State::Open { file, reader: Arc::new(Mutex::new(reader)), length: 0 });
            }
            // Try the next number if the file already exists. Also try again if another command has just removed the
            // empty directory.
            Err(error) if matches!(error.kind(), ErrorKind::AlreadyExists | ErrorKind::NotFound) => {}
            Err(error) => return Err(error),
        }
    }
    Err(io::Error::other("contains too many journal files. Remove it"))
}

/// Returns the journal files of a study.
fn journal_files(path_prefix: &Path) -> Vec<PathBuf> {
    let is_journal = |path: &PathBuf| {
        path.extension().is_some_and(|extension| extension == EXTENSION)
            && path.file_stem().and_then(|numbered| Path::new(numbered).file_stem()) == path_prefix.file_name()
            && path.is_file()
    };
    fs::read_dir(parent_dir(path_prefix))
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path())
        .filter(is_journal)
        .collect()
}

/// Reads the runs in all journals of a study. Each file is read up to its first torn or damaged entry.
pub(super) fn read_all_entries(path_prefix: &Path) -> Vec<Entry> {
    let opened = journal_files(path_prefix).into_iter().filter_map(|path| File::open(path).ok()).map(BufReader::new);
    opened.flat_map(|mut file| std::iter::from_fn(move || next_entry(&mut file))).collect()
}

fn next_entry(file: &mut BufReader<File>) -> Option<Entry> {
    let head = read_line(file).ok()??;
    let [plan, replication, length, sum] = head.split(' ').collect::<Vec<_>>()[..] else { return None };
    let (replication, mut record) = (replication.parse().ok()?, Vec::new());
    let read = file.take(length.parse().ok()?).read_to_end(&mut record).ok()?;
    (length.parse() == Ok(read) && checksum(plan, replication, &record) == sum)
        .then(|| ((plan.to_owned(), replication), record))
}

/// Removes the journals of a study, except those that a running command is writing. Returns whether any were removed.
pub(super) fn remove_unlocked_files(path_prefix: &Path) -> bool {
    let is_locked = |file: File| matches!(file.try_lock(), Err(fs::TryLockError::WouldBlock));
    let unused = journal_files(path_prefix).into_iter().filter(|path| !File::open(path).is_ok_and(is_locked));
    unused.filter(|path| fs::remove_file(path).is_ok()).count() > 0
}

#[cfg(test)]
mod tests {
    use super::*;

    fn journaled_replications(path_prefix: &Path) -> Vec<u32> {
        let mut found: Vec<u32> =
            read_all_entries(path_prefix).iter().map(|((_, replication), _)| *replication).collect();
        found.sort_unstable();
        found
    }

    #[test]
    fn journal_is_read_up_to_a_torn_or_damaged_entry() {
        let folder = tempfile::tempdir().expect("a temporary directory");
        let (path_prefix, path) = (folder.path().join("study"), folder.path().join("study.1.journal"));
        let mut journal = Journal::new(&path_prefix, Duration::ZERO);
        journal.append("plan", 0, b"first\nrecord");
        let first = fs::read(&path).expect("written at once").len();
        journal.append("plan", 1, b"second");
        let whole = fs::read(&path).expect("written at once");
        assert_eq!(journaled_replications(&path_prefix), [0, 1]);
        for at in first..whole.len() {
            fs::write(&path, &whole[..at]).expect("writable");
            assert_eq!(
                read_all_entries(&path_prefix),
                [(("plan".to_owned(), 0), b"first\nrecord".to_vec())],
                "cut at {at}"
            );
            let mut damaged = whole.clone();
            damaged[at] ^= 1;
            fs::write(&path, damaged).expect("writable");
            assert_eq!(journaled_replications(&path_prefix), [0], "damaged at {at}");
        }
    }

    #[test]
    fn records_are_read_back_without_keeping_the_journal_locked() {
        let folder = tempfile::tempdir().expect("a temporary directory");
        let path_prefix = folder.path().join("study");
        let mut journal = Journal::new(&path_prefix, Duration::ZERO);
        let records = [&b"first\nrecord"[..], b"", b"third"];
        let positions = records.map(|record| journal.append("plan", 0, record).expect("written"));
        drop(journal);
        assert!(remove_unlocked_files(&path_prefix));
        for at in [2, 0, 1] {
            assert_eq!(positions[at].read().expect("readable"), records[at]);
        }
    }

    #[test]
    fn concurrent_commands_keep_their_own_journals() {
        let folder = tempfile::tempdir().expect("a temporary directory");
        let path_prefix = folder.path().join("study");
        let [mut first, mut second] = [(); 2].map(|()| Journal::new(&path_prefix, Duration::ZERO));
        first.append("plan", 0, b"a");
        second.append("plan", 1, b"b");
        first.append("plan", 2, b"c");
        Journal::new(&folder.path().join("other"), Duration::ZERO).append("plan", 3, b"d");
        assert_eq!(journaled_replications(&path_prefix), [0, 1, 2]);
        drop(first);
        assert!(remove_unlocked_files(&path_prefix));
        assert_eq!(journaled_replications(&path_prefix), [1]);
        assert_eq!(journaled_replications(&folder.path().join("other")), [3]);
    }
}
