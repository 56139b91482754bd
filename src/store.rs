//! Runs that are finished: those of a study that was interrupted, or of the shards of one.
//!
//! A file of them is a header in JSON on the first line; then, for each run, a line with the hash of its plan, its replication
//! and a length, and the record in so many bytes of compressed JSON.

use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use serde::{Deserialize, Serialize};
use sim_eks::{Plan, Record};
use sim_study::Finished;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, BufWriter, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

/// Runs by their plans and replications.
#[derive(Debug, Default)]
pub struct Store {
    /// Compressed records.
    runs: Mutex<BTreeMap<(String, u32), Vec<u8>>>,
    /// Whether nothing may be run beside what is here.
    is_closed: bool,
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

impl Store {
    /// A store with the runs of all shards of a study: what it lacks may not be run.
    pub fn closed(self) -> Store {
        Store { is_closed: true, ..self }
    }

    /// How many runs there are.
    pub fn len(&self) -> usize {
        self.runs().len()
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The runs of one plan.
    pub(crate) fn of(&self, plan: &Plan, seed: u64) -> OfPlan<'_> {
        OfPlan { store: self, key: format!("{}-{seed}", plan.hash()) }
    }

    fn runs(&self) -> std::sync::MutexGuard<'_, BTreeMap<(String, u32), Vec<u8>>> {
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
        for ((plan, replication), record) in &*self.runs() {
            writeln!(file, "{plan} {replication} {}", record.len())?;
            file.write_all(record)?;
        }
        file.into_inner()?.sync_all()
    }

    /// Adds the runs of a file.
    ///
    /// # Errors
    /// [`StoreError`] if it cannot be read, or is not a whole file of runs.
    pub fn read(&self, path: &Path) -> Result<Header, StoreError> {
        let failed = |problem| StoreError::File { path: path.to_owned(), problem };
        let damaged = |what: &str| StoreError::Damaged { path: path.to_owned(), what: what.to_owned() };
        let mut file = BufReader::new(File::open(path).map_err(failed)?);
        let first = line(&mut file).map_err(failed)?.unwrap_or_default();
        let header: Header =
            serde_json::from_str(&first).map_err(|_| damaged("is no file of runs, as --shard writes them"))?;
        if header.schema != Header::SCHEMA {
            let what = format!("holds runs in schema {}; this program reads schema {}", header.schema, Header::SCHEMA);
            return Err(damaged(&what));
        }
        while let Some(line) = line(&mut file).map_err(failed)? {
            let parts: Vec<&str> = line.split(' ').collect();
            let [plan, replication, length] = parts[..] else { return Err(damaged("is damaged")) };
            let (Ok(replication), Ok(length)) = (replication.parse(), length.parse::<u64>()) else {
                return Err(damaged("is damaged"));
            };
            let mut record = Vec::new();
            (&mut file).take(length).read_to_end(&mut record).map_err(failed)?;
            if record.len() as u64 != length {
                return Err(damaged("ends before its end: it was cut off"));
            }
            self.runs().insert((plan.to_owned(), replication), record);
        }
        Ok(header)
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

impl Finished<Record> for OfPlan<'_> {
    fn find(&self, replication: u32) -> Result<Option<Record>, String> {
        let found = self.store.runs().get(&(self.key.clone(), replication)).cloned();
        match found {
            Some(bytes) => unpacked(&bytes).map(Some).map_err(|error| format!("its record is damaged: {error}")),
            None if self.store.is_closed => Err("no shard has it: what the study asks has changed since".to_owned()),
            None => Ok(None),
        }
    }

    fn keep(&self, replication: u32, record: &Record) {
        let packed = packed(record);
        self.store.runs().insert((self.key.clone(), replication), packed);
    }
}

fn packed(record: &Record) -> Vec<u8> {
    let mut packer = GzEncoder::new(Vec::new(), Compression::fast());
    serde_json::to_writer(&mut packer, record).expect("a record is plain data, and memory takes it");
    packer.finish().expect("memory takes it")
}

fn unpacked(bytes: &[u8]) -> Result<Record, serde_json::Error> {
    let mut json = Vec::new();
    GzDecoder::new(bytes).read_to_end(&mut json).map_err(serde_json::Error::io)?;
    serde_json::from_slice(&json)
}
