//! Runs the replications of one plan on several threads and aggregates them in order.

mod batch;

use crate::findings::Findings;
use crate::fold::Fold;
use crate::model::{Outcome, Subject};
use batch::Batch;
use rayon::ThreadPoolBuilder;
use rayon::prelude::*;
use sim_kernel::{SimTime, Stuck};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Mutex, PoisonError};

/// How often a run is replicated, and on how many threads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Replications {
    /// Number of replications.
    pub count: u32,
    /// Threads to use; 0 takes those of the caller's rayon pool, by default one for each core. 1 is the
    /// calling thread.
    pub threads: usize,
}

/// What a study hands out.
#[derive(Clone, Debug, PartialEq)]
pub struct Study<R> {
    /// What the replications tell together.
    pub findings: Findings,
    /// One full record for each case, in the order of [`Findings::cases`]: that of the first replication that drew it.
    pub records: Vec<R>,
}

/// Why a study came to no end.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StudyError {
    /// Simulated time stood still in one of the replications.
    #[error("replication {replication}: {stuck}")]
    Stuck {
        /// The first replication that it happened to.
        replication: u32,
        /// Where.
        stuck: Stuck,
    },
    /// The record of a replication contradicts itself: a mistake of the model.
    #[error("replication {replication}: {what}")]
    Contradiction {
        /// The first replication that it happened to.
        replication: u32,
        /// What cannot be.
        what: String,
    },
    /// The stop flag was raised.
    #[error("interrupted")]
    Interrupted,
    /// The machine gives no threads.
    #[error("cannot start worker threads: {0}")]
    Threads(String),
}

/// Replications for each thread after which all threads wait for the slowest. It bounds the records that wait for an earlier one.
const RUNS_PER_THREAD: u32 = 32;

/// Parts of a run between which the stop flag is looked at.
const PARTS: u64 = 100;

/// Runs `plan` with the keys `(seed, 0)`, `(seed, 1)`, ... and folds the records in this order, so that the result is
/// the same, byte by byte, for any number of threads.
///
/// `progress` is told how many replications are done, of how many; it is called from any of the threads. If `stop` is
/// raised the study ends within a hundredth of a run.
///
/// Memory: one record for each case, and those that have ended before an earlier one, at most 32 for each thread.
///
/// # Errors
/// [`StudyError::Stuck`] if simulated time stands still in a replication, [`StudyError::Contradiction`] if the record of
/// one contradicts itself, [`StudyError::Interrupted`] if `stop` was
/// raised, [`StudyError::Threads`] if the threads cannot be had.
pub fn replicate<S: Subject>(
    plan: &S::Plan,
    seed: u64,
    replications: Replications,
    progress: &(dyn Fn(u32, u32) + Sync),
    stop: &AtomicBool,
) -> Result<Study<S::Record>, StudyError> {
    let mut replicated = Replicated::<S>::new(plan, seed);
    replicated.run_to(replications, progress, stop)?;
    Ok(replicated.finish())
}

/// Runs of one plan that were carried out before, or by another process, and a place for new ones.
pub trait Finished<R>: Sync {
    /// The record of a replication; `None` if it has to be run.
    fn find(&self, replication: u32) -> Option<R>;

    /// Is told of a replication that was just run.
    fn keep(&self, replication: u32, record: &R);
}

/// The replications of one plan so far. More can be added: the result is that of as many at once.
pub struct Replicated<'a, S: Subject> {
    plan: &'a S::Plan,
    seed: u64,
    done: u32,
    fold: Fold<S::Record>,
    finished: Option<&'a dyn Finished<S::Record>>,
}

impl<'a, S: Subject> Replicated<'a, S> {
    /// None yet.
    pub fn new(plan: &'a S::Plan, seed: u64) -> Self {
        Replicated { plan, seed, done: 0, fold: Fold::new(), finished: None }
    }

    /// The same, but what is finished is not run again.
    pub fn beside(self, finished: Option<&'a dyn Finished<S::Record>>) -> Self {
        Replicated { finished, ..self }
    }

    /// Adds replications until there are `replications.count`, as [`replicate`] does.
    ///
    /// # Errors
    /// Those of [`replicate`]. What was there before stays.
    pub fn run_to(
        &mut self,
        replications: Replications,
        progress: &(dyn Fn(u32, u32) + Sync),
        stop: &AtomicBool,
    ) -> Result<(), StudyError> {
        let own =
            (replications.threads > 1).then(|| ThreadPoolBuilder::new().num_threads(replications.threads).build());
        let pool = own.transpose().map_err(|error| StudyError::Threads(error.to_string()))?;
        let done = AtomicU32::new(self.done);
        let (of, finished) = ((self.plan, self.seed), self.finished);
        let run = |replication: u32| {
            let record = recorded::<S>(of, replication, finished, stop)?;
            progress(done.fetch_add(1, Ordering::Relaxed) + 1, replications.count);
            Ok(record)
        };
        let threads = match replications.threads {
            0 => rayon::current_num_threads(),
            threads => threads,
        };
        while self.done < replications.count {
            let end = self.done.saturating_add(RUNS_PER_THREAD.saturating_mul(threads as u32)).min(replications.count);
            let batch = Mutex::new(Batch::new(&mut self.fold, &mut self.done, end));
            let lock = || batch.lock().unwrap_or_else(PoisonError::into_inner);
            let work = |_| {
                for replication in std::iter::from_fn(|| lock().take()) {
                    let record = run(replication);
                    lock().finish(replication, record);
                }
            };
            let side_by_side = || (0..threads).into_par_iter().with_max_len(1).for_each(work);
            match &pool {
                Some(pool) => pool.install(side_by_side),
                // A further thread would have a heap of its own, which the caller could not use afterwards.
                None if threads == 1 => work(0),
                None => side_by_side(),
            }
            lock().first_error().map_or(Ok(()), Err)?;
        }
        Ok(())
    }

    /// What they tell together.
    pub fn findings(&mut self) -> Findings {
        self.fold.findings()
    }

    /// What they tell together, and a record for each case.
    pub fn finish(mut self) -> Study<S::Record> {
        Study { findings: self.fold.findings(), records: self.fold.into_records() }
    }
}

/// The record of one replication of a plan with a seed: from `finished`, or run now and handed to it.
///
/// # Errors
/// Those of [`replicate`].
pub fn recorded<S: Subject>(
    (plan, seed): (&S::Plan, u64),
    replication: u32,
    finished: Option<&dyn Finished<S::Record>>,
    stop: &AtomicBool,
) -> Result<S::Record, StudyError> {
    if let Some(record) = finished.and_then(|finished| finished.find(replication)) {
        return Ok(record);
    }
    let record = run_one::<S>(plan, seed, replication, stop)?;
    finished.inspect(|finished| finished.keep(replication, &record));
    Ok(record)
}

fn run_one<S: Subject>(
    plan: &S::Plan,
    seed: u64,
    replication: u32,
    stop: &AtomicBool,
) -> Result<S::Record, StudyError> {
    let mut run = S::start(plan, seed, replication);
    let end = S::end(plan);
    for part in 1..=PARTS {
        if stop.load(Ordering::Relaxed) {
            return Err(StudyError::Interrupted);
        }
        let until = if part == PARTS { end } else { SimTime::from_nanos(end.as_nanos() / PARTS * part) };
        run.run_until(until).map_err(|stuck| StudyError::Stuck { replication, stuck })?;
    }
    let record = run.finish();
    match record.contradiction() {
        Some(what) => Err(StudyError::Contradiction { replication, what }),
        None => Ok(record),
    }
}
