//! Runs the replications of one plan on several threads and aggregates them in order.

mod batch;
mod job;

pub use job::SharedStart;

use crate::aggregator::ReplicationAggregator;
use crate::findings::Findings;
use crate::model::ReplicableModel;
use batch::Batch;
use job::{Job, RunInput};
use rayon::ThreadPoolBuilder;
use rayon::prelude::*;
use sim_kernel::{LivelockError, SimTime};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Mutex, PoisonError};

/// The number of replications to run, and the number of threads to use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Replications {
    /// Number of replications.
    pub count: u32,
    /// The number of threads. With 0, the replications run in the caller's rayon pool, which by default has one thread
    /// per core. With 1, they run on the calling thread.
    pub threads: usize,
}

/// The results of all replications of one simulation input.
#[derive(Clone, Debug, PartialEq)]
pub struct ReplicationResults<R> {
    /// The aggregated results.
    pub findings: Findings,
    /// One example run for each [`Case`](crate::Case) (stratum), in the order of [`Findings::cases`]. Each is the
    /// result of the first replication that had the case.
    pub records: Vec<R>,
}

/// The reason why a study did not complete.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StudyError {
    /// Simulated time stopped advancing in a replication.
    #[error("replication {replication}: {stuck}")]
    Stuck {
        /// The index of the first replication in which time stopped advancing.
        replication: u32,
        /// The kernel's error, with the simulated time.
        stuck: LivelockError,
    },
    /// The results of a replication are inconsistent, which indicates a bug in the model.
    #[error("replication {replication}: {what}")]
    Contradiction {
        /// The index of the first replication with inconsistent results.
        replication: u32,
        /// A description of the inconsistency.
        what: String,
    },
    /// The stop flag was set.
    #[error("interrupted")]
    Interrupted,
    /// The worker threads could not be started.
    #[error("cannot start worker threads: {0}")]
    Threads(String),
}

/// Runs replications 0, 1, 2, ... of `plan` with the given `seed`. Their results are aggregated in that order, so the
/// outcome is identical for any number of threads.
///
/// `progress` receives the completed and total numbers of replications, and may be called from any thread. Each run
/// checks `stop` after every 1 % of its simulated time.
///
/// The function keeps the full record of one run per [`Case`](crate::Case) in memory. It also holds up to 32 records
/// per thread while they wait for earlier replications.
///
/// # Errors
/// [`StudyError::Stuck`] if simulated time stops advancing, [`StudyError::Contradiction`] if a record is inconsistent,
/// [`StudyError::Interrupted`] if `stop` is set, and [`StudyError::Threads`] if the threads cannot be started.
pub fn replicate<S: ReplicableModel>(
    plan: &S::Plan,
    seed: u64,
    replications: Replications,
    progress: &(dyn Fn(u32, u32) + Sync),
    stop: &AtomicBool,
) -> Result<ReplicationResults<S::Record>, StudyError> {
    let mut runner = ReplicationRunner::<S>::new(plan, seed);
    runner.run_to(replications, progress, stop)?;
    Ok(runner.finish())
}

/// A cache of the completed runs of one plan, including those from earlier or concurrent processes.
pub trait RunCache<R>: Sync {
    /// Returns the cached record of a replication, or `None` if it has to be run.
    fn find(&self, replication: u32) -> Option<R>;

    /// Stores the record of a replication that has just completed.
    fn keep(&self, replication: u32, record: &R);
}

/// Runs the replications of one plan incrementally. Adding replications in steps gives the same result as running them
/// all at once.
pub struct ReplicationRunner<'a, S: ReplicableModel> {
    input: RunInput<'a, S>,
    completed_count: u32,
    aggregator: ReplicationAggregator<S::Record>,
}

impl<S: ReplicableModel<Record: Clone>> Clone for ReplicationRunner<'_, S> {
    fn clone(&self) -> Self {
        ReplicationRunner { input: RunInput { ..self.input }, aggregator: self.aggregator.clone(), ..*self }
    }
}

impl<'a, S: ReplicableModel> ReplicationRunner<'a, S> {
    /// Creates a runner that has not run any replications yet.
    pub fn new(plan: &'a S::Plan, seed: u64) -> Self {
        let input = RunInput { plan, seed, cache: None, order: &[] };
        ReplicationRunner { input, completed_count: 0, aggregator: ReplicationAggregator::new() }
    }

    /// Sets a cache of completed runs. A replication that is in the cache is not run again.
    pub fn beside(self, cache: Option<&'a dyn RunCache<S::Record>>) -> Self {
        ReplicationRunner { input: RunInput { cache, ..self.input }, ..self }
    }

    /// Sets the replications to run first, instead of 0, 1, 2 and so on. Runners that run together need the same order.
    pub fn in_order(self, order: &'a [u32]) -> Self {
        ReplicationRunner { input: RunInput { order, ..self.input }, ..self }
    }

    /// Sets whether each [`Case`](crate::Case) gets its own estimates and an example record, as it does by default.
    /// These take most of the memory.
    pub fn with_case_details(mut self, keeps_case_details: bool) -> Self {
        self.aggregator.keeps_case_details = keeps_case_details;
        self
    }

    /// Adds replications until there are `replications.count`, as [`replicate`] does.
    ///
    /// # Errors
    /// See [`replicate`]. Replications that were already aggregated are kept.
    pub fn run_to(
        &mut self,
        replications: Replications,
        progress: &(dyn Fn(u32, u32) + Sync),
        stop: &AtomicBool,
    ) -> Result<(), StudyError> {
        let completed = AtomicU32::new(self.completed_count);
        let on_run = || progress(completed.fetch_add(1, Ordering::Relaxed) + 1, replications.count);
        Self::run_together(&mut [self], replications, None, &on_run, stop)
    }

    /// Adds replications to several runners with the same seed, until each has `replications.count`. With a
    /// `shared_start`, the common past of their plans is simulated once per replication. The results are the same
    /// without it. `on_run` is called after each run.
    ///
    /// # Errors
    /// See [`replicate`]. Replications that were already aggregated are kept.
    pub fn run_together(
        runners: &mut [&mut Self],
        replications: Replications,
        shared_start: Option<&SharedStart<S>>,
        on_run: &(dyn Fn() + Sync),
        stop: &AtomicBool,
    ) -> Result<(), StudyError> {
        let dedicated_pool =
            (replications.threads > 1).then(|| ThreadPoolBuilder::new().num_threads(replications.threads).build());
        let pool = dedicated_pool.transpose().map_err(|error| StudyError::Threads(error.to_string()))?;
        let threads = match replications.threads {
            0 => rayon::current_num_threads(),
            threads => threads,
        };
        let inputs: Vec<RunInput<'_, S>> = runners.iter().map(|runner| RunInput { ..runner.input }).collect();
        loop {
            let completed: Vec<u32> = runners.iter().map(|runner| runner.completed_count).collect();
            let jobs = Job::next_batch(&completed, replications.count, threads, shared_start.is_some());
            if jobs.is_empty() {
                return Ok(());
            }
            let batch = Mutex::new(Batch::new(&jobs, runners));
            let lock = || batch.lock().unwrap_or_else(PoisonError::into_inner);
            let work = |_| {
                for index in std::iter::from_fn(|| lock().take_next_job()) {
                    let records = jobs[index].run(&inputs, shared_start, on_run, stop);
                    lock().record_result(index, records);
                }
            };
            let run_in_parallel = || (0..threads).into_par_iter().with_max_len(1).for_each(work);
            match &pool {
                Some(pool) => pool.install(run_in_parallel),
                // Runs on the calling thread to save memory. A worker thread would allocate from its own malloc arena,
                // and the caller could not reuse that memory afterwards.
                None if threads == 1 => work(0),
                None => run_in_parallel(),
            }
            lock().take_first_error().map_or(Ok(()), Err)?;
        }
    }

    /// Returns the aggregated results so far.
    pub fn findings(&mut self) -> Findings {
        self.aggregator.findings()
    }

    /// Returns the aggregated results, and one example run for each [`Case`](crate::Case) (stratum).
    pub fn finish(mut self) -> ReplicationResults<S::Record> {
        ReplicationResults { findings: self.aggregator.findings(), records: self.aggregator.into_example_records() }
    }
}

/// Returns the result of one replication. If `cache` does not have the result, runs the replication and stores the
/// result in `cache`.
///
/// # Errors
/// See [`replicate`].
pub fn recorded<S: ReplicableModel>(
    (plan, seed): (&S::Plan, u64),
    replication: u32,
    cache: Option<&dyn RunCache<S::Record>>,
    stop: &AtomicBool,
) -> Result<S::Record, StudyError> {
    RunInput::<S> { plan, seed, cache, order: &[] }.record(
        replication,
        || Ok(S::start(plan, seed, replication)),
        SimTime::ZERO,
        stop,
    )
}
