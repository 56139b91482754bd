//! Keeps what `--patch` needs in an audit's `result.json`, and finds that result again.

use crate::PROGRAM;
use crate::cli::arguments::Inputs;
use crate::cli::commands::patch::Change;
use crate::cli::commands::report::read_study_result;
use crate::cli::output::{DEFAULT_OUT_DIR, PATCH_JSON_KEY};
use reports::formats::write::start_of_file;
use reports::results::short_answer::NextStep;
use reports::{Question, StudyResult};
use scenarios::Imported;
use serde::{Deserialize, Serialize};
use sim_kernel::Digest;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

/// The field `patch` of `result.json`.
#[derive(Serialize, Deserialize)]
pub(super) struct StoredPatch {
    /// The digest of the program, the input and the options. `None` if the result must not be used again.
    pub key: Option<String>,
    pub changes: Vec<Change>,
    pub questions: Vec<Question>,
    /// The steps from which the next command is chosen. That choice depends on `--patch`.
    pub next_steps: Vec<NextStep>,
}

impl StoredPatch {
    pub fn add_to(&mut self, result: &mut StudyResult) {
        result.edit_answer(|answer| self.next_steps.clone_from(&answer.screen.next_steps));
        result.named.insert(PATCH_JSON_KEY.to_owned(), serde_json::json!(self));
    }

    /// Finds the audit with `key` in `out`, or else in a directory of [`DEFAULT_OUT_DIR`].
    pub fn find(out: &Path, key: &str) -> Option<(StudyResult, StoredPatch)> {
        let others = fs::read_dir(DEFAULT_OUT_DIR).into_iter().flatten().flatten().map(|entry| entry.path());
        std::iter::once(out.to_owned()).chain(others).find_map(|folder| {
            let file = Some(folder.join("result.json")).filter(|file| file.is_file())?;
            // Searching the text is much quicker than parsing every result.
            let is_candidate =
                start_of_file(&file, 256).contains(PROGRAM) && start_of_file(&file, u64::MAX).contains(key);
            let mut result = is_candidate.then(|| read_study_result(&file).ok())??;
            let patch = StoredPatch::deserialize(result.named.get(PATCH_JSON_KEY)?)
                .ok()
                .filter(|patch| patch.key.as_deref() == Some(key))?;
            result.edit_answer(|answer| answer.screen.next_steps.clone_from(&patch.next_steps));
            Some((result, patch))
        })
    }
}

/// The digest of everything that decides an audit. It holds the bytes since the digest of the earlier ones.
pub(super) struct InputDigest(Vec<u8>);

impl InputDigest {
    const BLOCK_BYTES: usize = 1 << 16;

    /// Reads the input. Call this before loading a model, which fills the cache in `imported`.
    pub fn new(inputs: &Inputs, imported: Option<&Imported>) -> io::Result<InputDigest> {
        let mut digest = InputDigest(PROGRAM.into());
        // This covers what cannot be read again: standard input, pipes and the values of placeholders.
        write!(digest, "{imported:?}")?;
        let others = [&inputs.cluster, &inputs.pods, &inputs.prices].into_iter().flatten();
        for path in imported.into_iter().flat_map(Imported::files).chain(others).filter(|path| path.is_file()) {
            let length = io::copy(&mut File::open(path)?, &mut digest)?;
            write!(digest, " {length} ")?;
        }
        Ok(digest)
    }

    /// Adds the hash of the model, seed and replications, and the command line.
    pub fn finish(mut self, study_hash: &str, command: &str) -> String {
        self.0.extend(format!("{study_hash} {command}").bytes());
        Digest::of_bytes(&self.0).to_string()
    }
}

impl Write for InputDigest {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.0.len() == Self::BLOCK_BYTES {
            self.0 = Digest::of_bytes(&self.0).to_string().into_bytes();
        }
        self.0.write(&bytes[..bytes.len().min(Self::BLOCK_BYTES - self.0.len())])
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
