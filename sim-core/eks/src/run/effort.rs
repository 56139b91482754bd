//! Counts what this process has simulated, for `--stats`. Runs only add to the totals, and never read them.

use super::Run;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

static RUNS: AtomicU64 = AtomicU64::new(0);
static REQUESTS: AtomicU64 = AtomicU64::new(0);

/// An amount of simulation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Effort {
    /// The finished runs.
    pub runs: u64,
    /// The stated requests and calls that were simulated one by one.
    pub requests: u64,
}

impl Effort {
    /// Returns the effort of all threads so far.
    pub fn of_process() -> Effort {
        Effort { runs: RUNS.load(Relaxed), requests: REQUESTS.load(Relaxed) }
    }

    pub(super) fn add_run(requests: u64) {
        RUNS.fetch_add(1, Relaxed);
        REQUESTS.fetch_add(requests, Relaxed);
    }
}

/// Returns the number of times that a run's stated requests and calls have been retried so far.
pub fn retried_attempts(run: &mut Run) -> u64 {
    let [_, retried, _] = run.sent_retried_and_extrapolated();
    retried
}
