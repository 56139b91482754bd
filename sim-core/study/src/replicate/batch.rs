//! Hands out replications to threads, and folds their records in order as soon as it can, so that no thread waits for another.

use super::StudyError;
use crate::fold::Fold;
use crate::model::Outcome;
use std::collections::BTreeMap;
use std::ops::Range;

pub(super) struct Batch<'a, R> {
    fold: &'a mut Fold<R>,
    /// The number of replications in the fold.
    done: &'a mut u32,
    /// Those that no thread has taken yet.
    left: Range<u32>,
    /// Those that have ended before an earlier one.
    waiting: BTreeMap<u32, R>,
    errors: BTreeMap<u32, StudyError>,
}

impl<'a, R: Outcome> Batch<'a, R> {
    /// The replications from `done` up to `end`.
    pub fn new(fold: &'a mut Fold<R>, done: &'a mut u32, end: u32) -> Self {
        Batch { fold, left: *done..end, done, waiting: BTreeMap::new(), errors: BTreeMap::new() }
    }

    /// The next replication to run; none after an error.
    pub fn take(&mut self) -> Option<u32> {
        if self.errors.is_empty() { self.left.next() } else { None }
    }

    pub fn finish(&mut self, replication: u32, record: Result<R, StudyError>) {
        match record {
            Ok(record) => _ = self.waiting.insert(replication, record),
            Err(error) => _ = self.errors.insert(replication, error),
        }
        while let Some(record) = self.waiting.remove(self.done) {
            self.fold.add(record);
            *self.done += 1;
        }
    }

    /// The error of the first replication that had one. All before it were taken, so it does not depend on the threads.
    pub fn first_error(&mut self) -> Option<StudyError> {
        self.errors.pop_first().map(|(_, error)| error)
    }
}
