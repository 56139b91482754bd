//! The options that all runs of a study share.

use super::{StoppingRule, Store};
use crate::PROGRAM;
use sim_eks::Model;
use std::sync::atomic::AtomicBool;

/// The options for running a plan's replications: seed, stopping rule, threads, progress reporting and cancellation.
#[derive(Clone, Copy)]
pub struct RunOptions<'a> {
    /// The seed for all random draws.
    pub seed: u64,
    /// The stopping rule, which determines the number of replications.
    pub runs: StoppingRule,
    /// The number of threads; `None` for one per core. The result does not depend on it.
    pub threads: Option<usize>,
    /// The progress callback, called from any thread with the finished and total numbers of runs. The total grows while
    /// objectives are inconclusive. The follow-up runs and the sensitivity check count each of their steps from zero.
    pub progress: &'a (dyn Fn(u32, u32) + Sync),
    /// The cancellation flag. Each run checks it after every 1 % of its simulated time.
    pub stop: &'a AtomicBool,
    /// A cache of finished runs. A run that is in the cache is not simulated again, and each new run is added to the
    /// cache. `None` disables caching.
    pub finished: Option<&'a Store>,
}

/// A cancellation flag that is never set.
static NEVER_CANCELLED: AtomicBool = AtomicBool::new(false);

impl Default for RunOptions<'_> {
    fn default() -> Self {
        let runs = StoppingRule::UntilDecided { limit: None };
        RunOptions { seed: 1, runs, threads: None, progress: &|_, _| {}, stop: &NEVER_CANCELLED, finished: None }
    }
}

impl RunOptions<'_> {
    /// Returns the number of threads to use for `plan`. This is the thread limit, or the size of the first batch of
    /// replications if that is smaller.
    pub(crate) fn thread_count_for(&self, plan: &Model) -> usize {
        let first = self.runs.interim_analyses(plan).iter().next().map_or(1, |analysis| analysis.runs);
        self.max_threads().min(first as usize)
    }

    /// Creates an empty study result. `study` names the kind of study, such as `sweep`.
    pub(crate) fn empty_result(&self, study: &str) -> reports::StudyResult {
        reports::StudyResult {
            program: PROGRAM.to_owned(),
            study: study.to_owned(),
            seed: self.seed,
            ..Default::default()
        }
    }

    /// Returns the maximum number of threads.
    pub(crate) fn max_threads(&self) -> usize {
        self.threads.unwrap_or_else(|| std::thread::available_parallelism().map_or(1, usize::from))
    }
}
