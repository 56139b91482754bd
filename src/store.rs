//! Runs that are finished: those of a study that was interrupted, or of the shards of one.
//!
//! A file of them is a header in JSON on the first line; then, for each run, a line with the hash of its plan, its replication
//! and a length, and the record with its details as compressed JSON of that length. The last line is a checksum of all runs.

mod journal;

use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use journal::{Journal, Position};
use serde::{Deserialize, Serialize};
use sim_eks::record::DetailedRecord;
use sim_eks::{Collection, Model};
use sim_kernel::Digest;
use sim_study::Finished;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, BufWriter, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// Runs by their plans and replications.
#[derive(Debug)]
pub struct Store {
    runs: Mutex<BTreeMap<(String, u32), Kept>>,
    /// Bytes of the runs that were added by this process.
    added: AtomicUsize,
    /// Beyond so many of them further runs are not kept.
    bytes_max: AtomicUsize,
    /// Where new runs are appended.
    journal: Mutex<Option<Journal>>,
}

/// The compressed record of a run.
#[derive(Clone, Debug)]
enum Kept {
    InMemory(Vec<u8>),
    InJournal(Position),
}

impl Kept {
    fn into_bytes(self) -> io::Result<Vec<u8>> {
        match self {
            Kept::InMemory(record) => Ok(record),
            Kept::InJournal(position) => position.read(),
        }
    }
}

impl Default for Store {
    /// An empty store that keeps every run.
    fn default() -> Store {
        let (added, bytes_max) = (AtomicUsize::new(0), AtomicUsize::new(usize::MAX));
        Store { runs: Mutex::default(), added, bytes_max, journal: Mutex::default() }
    }
}

/// What runs a file holds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Header {
    /// The version of this form, [`Header::SCHEMA`].
    pub schema: u32,
    /// The program that ran them.
    pub program: String,
    /// The arguments of its command, without what does not matter to the result.
    pub arguments: Vec<String>,
    /// Which shard of how many this is, from 1; `[1, 1]` where there is but one.
    pub shard: [u32; 2],
    /// The hash of all that is to be run, by all shards.
    pub study: String,
}

impl Header {
    /// The version of the form that this program writes and reads.
    pub const SCHEMA: u32 = 1;
}

/// Why a file of runs is none.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The file cannot be read or written.
    #[error("{}: {problem}", path.display())]
    File {
        /// Where.
        path: PathBuf,
        /// What the system said.
        problem: io::Error,
    },
    /// It holds something else, or is damaged.
    #[error("{}: {what}", path.display())]
    Damaged {
        /// Where.
        path: PathBuf,
        /// What is wrong.
        what: String,
    },
}

/// Most bytes of a line between two records.
const LINE_MAX: u64 = 1 << 20;
/// Most bytes of a record's JSON.
const RECORD_MAX: u64 = 1 << 30;

impl Store {
    /// From now on, new runs are kept only while all new ones together take fewer bytes than this.
    pub fn limit(&self, bytes: usize) {
        self.bytes_max.store(bytes, Ordering::Relaxed);
    }

    /// How many runs there are.
    pub fn len(&self) -> usize {
        self.runs().len()
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Adds the runs in the journal files whose paths begin with `stem`, and returns how many are new. From now on each run is
    /// appended to such a file as it finishes. Runs that finish within `delay` are not kept at all.
    pub fn open_journal(&self, stem: &Path, delay: Duration) -> usize {
        let before = self.len();
        self.runs().extend(journal::read(stem).into_iter().map(|(run, record)| (run, Kept::InMemory(record))));
        *self.journal() = Some(Journal::new(stem, delay));
        self.len() - before
    }

    /// Stops appending runs. The files stay.
    ///
    /// # Errors
    /// Why some runs could not be written.
    pub fn close_journal(&self) -> Result<(), String> {
        let journal = self.journal().take();
        journal.as_ref().and_then(Journal::failure).map_or(Ok(()), |problem| Err(problem.to_owned()))
    }

    /// Removes the journal files of `stem` that no running command writes. Returns whether there were any.
    pub fn remove_journals(stem: &Path) -> bool {
        journal::remove(stem)
    }

    fn journal(&self) -> MutexGuard<'_, Option<Journal>> {
        self.journal.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The runs of one plan.
    pub(crate) fn of(&self, model: &Model, seed: u64) -> OfPlan<'_> {
        let key = match model.collection {
            Collection::Everything => format!("{}-{seed}", model.hash()),
            less => format!("{}-{seed}-{less:?}", model.hash()),
        };
        OfPlan { store: self, key }
    }

    fn runs(&self) -> MutexGuard<'_, BTreeMap<(String, u32), Kept>> {
        self.runs.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Writes all runs into a file: aside first, so that its name stands for a whole one.
    ///
    /// # Errors
    /// [`StoreError::File`] if the system fails.
    pub fn write(&self, header: &Header, path: &Path) -> Result<(), StoreError> {
        let failed = |problem| StoreError::File { path: path.to_owned(), problem };
        let aside = path.with_extension(format!("part{}", std::process::id()));
        let written = self.write_to(header, &aside).and_then(|()| fs::rename(&aside, path));
        written.map_err(|problem| {
            // What is left of it is of no use; that it cannot be removed either changes nothing.
            let _ = fs::remove_file(&aside);
            failed(problem)
        })
    }

    fn write_to(&self, header: &Header, path: &Path) -> io::Result<()> {
        let mut file = BufWriter::new(File::create(path)?);
        writeln!(file, "{}", serde_json::to_string(header)?)?;
        let mut sum = Checksum::default();
        for ((plan, replication), kept) in &*self.runs() {
            let record = &kept.clone().into_bytes()?;
            sum.add(plan, *replication, record);
            writeln!(file, "{plan} {replication} {}", record.len())?;
            file.write_all(record)?;
        }
        writeln!(file, "{}", sum.line())?;
        file.into_inner()?.sync_all()
    }

    /// Adds the runs of a file, all or none.
    ///
    /// # Errors
    /// [`StoreError`] if it cannot be read, or is not a whole file of runs.
    pub fn read(&self, path: &Path) -> Result<Header, StoreError> {
        let failed = |problem| StoreError::File { path: path.to_owned(), problem };
        let damaged = |what: &str| StoreError::Damaged { path: path.to_owned(), what: what.to_owned() };
        let mut file = BufReader::new(File::open(path).map_err(failed)?);
        let first = line(&mut file).map_err(failed)?.unwrap_or_default();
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
        while let Some(line) = line(&mut file).map_err(failed)? {
            if line == sum.line() {
                self.runs().extend(runs);
                return Ok(header);
            }
            let [plan, replication, length] = line.split(' ').collect::<Vec<_>>()[..] else { break };
            let (Ok(replication), Ok(length)) = (replication.parse(), length.parse()) else { break };
            let mut record = Vec::new();
            (&mut file).take(length).read_to_end(&mut record).map_err(failed)?;
            sum.add(plan, replication, &record);
            runs.push(((plan.to_owned(), replication), Kept::InMemory(record)));
        }
        Err(damaged("is corrupt or truncated. Run this shard again"))
    }
}

/// What the runs of a file add up to.
#[derive(Default)]
struct Checksum(String);

impl Checksum {
    fn add(&mut self, plan: &str, replication: u32, record: &[u8]) {
        let so_far = format!("{} {plan} {replication} {}", self.0, Digest::of_bytes(record));
        self.0 = Digest::of_bytes(so_far.as_bytes()).to_string();
    }

    fn line(&self) -> String {
        format!("end:{}", self.0)
    }
}

/// The next line, without its end; `None` at the end of the file.
fn line(file: &mut BufReader<File>) -> io::Result<Option<String>> {
    let mut bytes = Vec::new();
    file.take(LINE_MAX).read_until(b'\n', &mut bytes)?;
    let text = String::from_utf8_lossy(&bytes);
    Ok((!bytes.is_empty()).then(|| text.trim_end_matches('\n').to_owned()))
}

/// The runs of one plan in a store.
pub(crate) struct OfPlan<'s> {
    store: &'s Store,
    key: String,
}

impl Finished<DetailedRecord> for OfPlan<'_> {
    /// A record that cannot be read is run again, which gives the same one.
    fn find(&self, replication: u32) -> Option<DetailedRecord> {
        let kept = self.store.runs().get(&(self.key.clone(), replication)).cloned()?;
        let packed = kept.into_bytes().ok()?;
        let mut json = String::new();
        GzDecoder::new(&packed[..]).take(RECORD_MAX).read_to_string(&mut json).ok()?;
        serde_json::from_str(&json).ok().map(|(record, details)| DetailedRecord::new(record, details))
    }

    fn keep(&self, replication: u32, record: &DetailedRecord) {
        let Store { added, bytes_max, .. } = self.store;
        let is_early = self.store.journal().as_ref().is_some_and(|journal| !journal.has_begun());
        if is_early || added.load(Ordering::Relaxed) >= bytes_max.load(Ordering::Relaxed) {
            return;
        }
        let json = serde_json::to_vec(&(&record.record, &record.details)).expect("a record is plain data");
        let mut packer = GzEncoder::new(Vec::new(), Compression::fast());
        let mut packed = packer.write_all(&json).and_then(|()| packer.finish()).expect("memory takes it");
        packed.shrink_to_fit();
        added.fetch_add(packed.len(), Ordering::Relaxed);
        let position =
            self.store.journal().as_mut().and_then(|journal| journal.append(&self.key, replication, &packed));
        let kept = position.map_or(Kept::InMemory(packed), Kept::InJournal);
        self.store.runs().insert((self.key.clone(), replication), kept);
    }
}
