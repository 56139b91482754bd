//! A store of finished runs, for resuming an interrupted study and for merging shards.
//!
//! Before a run is simulated, it is looked up here by plan hash, seed and replication. To resume a study or to merge
//! shards, ekssim fills the store and then executes the ordinary command. The contents of the store therefore affect
//! only the time that a command takes, and never its result. A run that collects only some metrics has a different key
//! than the same run with all metrics.
//!
//! A shard file has three parts:
//!
//! 1. The first line is the [`Header`], as JSON.
//! 2. Each run has a line with its plan hash, replication and length in bytes. The run's record follows, as compressed
//!    JSON of that length.
//! 3. The last line is a checksum of all runs.

mod journal;

use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use journal::{Journal, RecordPosition};
use reports::formats::write::replace_file;
use serde::{Deserialize, Serialize};
use sim_eks::record::DetailedRecord;
use sim_eks::{Collection, Model};
use sim_kernel::Digest;
use sim_study::RunCache;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// Finished runs, keyed by plan and replication.
#[derive(Debug)]
pub struct Store {
    runs: Mutex<BTreeMap<(String, u32), StoredRecord>>,
    /// The first replications among the runs that finished before the journal started. The search for a fix reuses them.
    unsaved_runs: Mutex<BTreeMap<(String, u32), StoredRecord>>,
    /// The compressed size of the runs that this process has added, in bytes.
    added_bytes: AtomicUsize,
    /// The size limit in bytes. New runs are not stored once `added_bytes` has reached this limit.
    bytes_max: AtomicUsize,
    /// The journal to which new runs are appended.
    journal: Mutex<Option<Journal>>,
}

/// The compressed record of a run.
#[derive(Clone, Debug)]
enum StoredRecord {
    InMemory(Vec<u8>),
    InJournal(RecordPosition),
}

impl StoredRecord {
    fn into_bytes(self) -> io::Result<Vec<u8>> {
        match self {
            StoredRecord::InMemory(record) => Ok(record),
            StoredRecord::InJournal(position) => position.read(),
        }
    }
}

impl Default for Store {
    /// Creates an empty store without a size limit.
    fn default() -> Store {
        let (added_bytes, bytes_max) = (AtomicUsize::new(0), AtomicUsize::new(usize::MAX));
        Store {
            runs: Mutex::default(),
            unsaved_runs: Mutex::default(),
            added_bytes,
            bytes_max,
            journal: Mutex::default(),
        }
    }
}

/// The header of a shard file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Header {
    /// The version of the file format, [`Header::SCHEMA`].
    pub schema: u32,
    /// The name and version of the program that produced the runs, as in [`crate::PROGRAM`].
    pub program: String,
    /// The command's arguments, without those that do not affect the result.
    pub arguments: Vec<String>,
    /// The shard's index, starting at 1, and the number of shards. `[1, 1]` for a single shard.
    pub shard: [u32; 2],
    /// The hash that identifies the whole study, from [`crate::runs::PlannedRuns::hash`]. It is the same in all shards.
    pub study: String,
}

impl Header {
    /// The file format version that this program writes and reads.
    pub const SCHEMA: u32 = 1;
}

/// An error in reading or writing a shard file.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The file cannot be read or written.
    #[error("{}: {problem}", path.display())]
    File {
        /// The path of the file.
        path: PathBuf,
        /// The I/O error.
        problem: io::Error,
    },
    /// The file is corrupt or is not a shard file.
    #[error("{}: {what}", path.display())]
    Damaged {
        /// The path of the file.
        path: PathBuf,
        /// The description of the problem.
        what: String,
    },
}

/// The number of replications of each plan that are kept even before the journal starts.
const REUSED_REPLICATIONS: u32 = 2;
/// The maximum length of a header line, in bytes.
const LINE_BYTES_MAX: u64 = 1 << 20;
/// The maximum size of a record's JSON, in bytes.
const RECORD_BYTES_MAX: u64 = 1 << 30;

impl Store {
    /// Sets a size limit. Once the compressed records that this process has added take `bytes` in total, further runs
    /// are not stored.
    pub(crate) fn limit(&self, bytes: usize) {
        self.bytes_max.store(bytes, Ordering::Relaxed);
    }

    /// Returns the number of runs.
    pub fn len(&self) -> usize {
        self.runs().len()
    }

    /// Returns whether the store has no runs.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Loads the runs from the journal files whose paths begin with `path_prefix`, and starts a new journal. A journal is a
    /// file to which each run is appended as soon as it finishes. Returns the number of loaded runs that were not yet
    /// in the store.
    ///
    /// Runs that finish within `delay` of this call are neither written to the journal nor counted.
    pub(crate) fn open_journal(&self, path_prefix: &Path, delay: Duration) -> usize {
        let before = self.len();
        self.runs().extend(
            journal::read_all_entries(path_prefix)
                .into_iter()
                .map(|(run, record)| (run, StoredRecord::InMemory(record))),
        );
        *self.journal() = Some(Journal::new(path_prefix, delay));
        self.len() - before
    }

    /// Stops appending runs to the journal. The journal files are kept.
    ///
    /// # Errors
    /// Returns the message of the I/O error if some runs could not be written to the journal.
    pub(crate) fn close_journal(&self) -> Result<(), String> {
        let journal = self.journal().take();
        journal.as_ref().and_then(Journal::write_error).map_or(Ok(()), |problem| Err(problem.to_owned()))
    }

    /// Removes the journal files whose paths begin with `path_prefix`, except those that a running command is writing. Returns
    /// whether any were removed.
    pub(crate) fn remove_journals(path_prefix: &Path) -> bool {
        journal::remove_unlocked_files(path_prefix)
    }

    fn journal(&self) -> MutexGuard<'_, Option<Journal>> {
        self.journal.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the runs of one model and seed.
    pub(crate) fn runs_of(&self, model: &Model, seed: u64) -> StoredRuns<'_> {
        let key = match model.collection {
            Collection::Everything => format!("{}-{seed}", model.cache_key()),
            partial => format!("{}-{seed}-{partial:?}", model.cache_key()),
        };
        StoredRuns { store: self, key }
    }

    fn runs(&self) -> MutexGuard<'_, BTreeMap<(String, u32), StoredRecord>> {
        self.runs.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn unsaved_runs(&self) -> MutexGuard<'_, BTreeMap<(String, u32), StoredRecord>> {
        self.unsaved_runs.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Writes all runs to a file atomically, by renaming a temporary file.
    ///
    /// # Errors
    /// `StoreError::File` if I/O fails.
    pub(crate) fn write(&self, header: &Header, path: &Path) -> Result<(), StoreError> {
        replace_file(path, |file| self.write_shard_file(header, file))
            .map_err(|problem| StoreError::File { path: path.to_owned(), problem })
    }

    fn write_shard_file(&self, header: &Header, file: &mut dyn Write) -> io::Result<()> {
        writeln!(file, "{}", serde_json::to_string(header)?)?;
        let mut sum = Checksum::default();
        for ((plan, replication), stored) in &*self.runs() {
            let record = &stored.clone().into_bytes()?;
            sum.add(plan, *replication, record);
            writeln!(file, "{plan} {replication} {}", record.len())?;
            file.write_all(record)?;
        }
        writeln!(file, "{}", sum.trailer_line())
    }

    /// Loads all runs of a shard file and returns its header. On an error, no run is loaded.
    ///
    /// # Errors
    /// `StoreError` if the file cannot be read or is not a complete shard file.
    pub(crate) fn read(&self, path: &Path) -> Result<Header, StoreError> {
        let failed = |problem| StoreError::File { path: path.to_owned(), problem };
        let damaged = |what: &str| StoreError::Damaged { path: path.to_owned(), what: what.to_owned() };
        let mut file = BufReader::new(File::open(path).map_err(failed)?);
        let first = read_line(&mut file).map_err(failed)?.unwrap_or_default();
        let header: Header =
            serde_json::from_str(&first).map_err(|_| damaged("is not a shard file written by --shard"))?;
        if header.schema != Header::SCHEMA {
            let what = format!(
                "uses schema version {}, but this version of ekssim reads schema version {}",
                header.schema,
                Header::SCHEMA
            );
            return Err(damaged(&what));
        }
        let (mut runs, mut sum) = (Vec::new(), Checksum::default());
        while let Some(line) = read_line(&mut file).map_err(failed)? {
            if line == sum.trailer_line() {
                self.runs().extend(runs);
                return Ok(header);
            }
            let [plan, replication, length] = line.split(' ').collect::<Vec<_>>()[..] else { break };
            let (Ok(replication), Ok(length)) = (replication.parse(), length.parse()) else { break };
            let mut record = Vec::new();
            (&mut file).take(length).read_to_end(&mut record).map_err(failed)?;
            sum.add(plan, replication, &record);
            runs.push(((plan.to_owned(), replication), StoredRecord::InMemory(record)));
        }
        Err(damaged("is corrupt or truncated. Run this shard again"))
    }
}

/// The running checksum of a file's runs.
#[derive(Default)]
struct Checksum(String);

impl Checksum {
    fn add(&mut self, plan: &str, replication: u32, record: &[u8]) {
        let so_far = format!("{} {plan} {replication} {}", self.0, Digest::of_bytes(record));
        self.0 = Digest::of_bytes(so_far.as_bytes()).to_string();
    }

    fn trailer_line(&self) -> String {
        format!("end:{}", self.0)
    }
}

/// Reads the next line without its newline. Returns `None` at the end of the file.
fn read_line(file: &mut BufReader<File>) -> io::Result<Option<String>> {
    let mut bytes = Vec::new();
    file.take(LINE_BYTES_MAX).read_until(b'\n', &mut bytes)?;
    let text = String::from_utf8_lossy(&bytes);
    Ok((!bytes.is_empty()).then(|| text.trim_end_matches('\n').to_owned()))
}

/// The runs of one plan in a store.
pub(crate) struct StoredRuns<'s> {
    store: &'s Store,
    key: String,
}

impl RunCache<DetailedRecord> for StoredRuns<'_> {
    /// Returns a stored run. Returns `None` if the record is missing or unreadable, and the caller then simulates the
    /// replication again.
    fn find(&self, replication: u32) -> Option<DetailedRecord> {
        let key = (self.key.clone(), replication);
        let saved = self.store.runs().get(&key).cloned();
        let stored = saved.or_else(|| self.store.unsaved_runs().get(&key).cloned())?;
        let compressed = stored.into_bytes().ok()?;
        let mut json = String::new();
        GzDecoder::new(&compressed[..]).take(RECORD_BYTES_MAX).read_to_string(&mut json).ok()?;
        serde_json::from_str(&json).ok().map(|(record, details)| DetailedRecord::new(record, details))
    }

    fn keep(&self, replication: u32, record: &DetailedRecord) {
        let Store { added_bytes, bytes_max, .. } = self.store;
        let is_early = self.store.journal().as_ref().is_some_and(|journal| !journal.has_started());
        if is_early && replication >= REUSED_REPLICATIONS
            || added_bytes.load(Ordering::Relaxed) >= bytes_max.load(Ordering::Relaxed)
        {
            return;
        }
        let json = serde_json::to_vec(&(&record.record, &record.details)).expect("a record serializes to JSON");
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        let mut compressed =
            encoder.write_all(&json).and_then(|()| encoder.finish()).expect("writing to a Vec cannot fail");
        compressed.shrink_to_fit();
        added_bytes.fetch_add(compressed.len(), Ordering::Relaxed);
        if is_early {
            self.store.unsaved_runs().insert((self.key.clone(), replication), StoredRecord::InMemory(compressed));
            return;
        }
        let position =
            self.store.journal().as_mut().and_then(|journal| journal.append(&self.key, replication, &compressed));
        let stored = position.map_or(StoredRecord::InMemory(compressed), StoredRecord::InJournal);
        self.store.runs().insert((self.key.clone(), replication), stored);
    }
}
