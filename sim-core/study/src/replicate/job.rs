//! The work that a thread takes at a time: one replication of one plan, or of several plans that start alike.

use super::{RunCache, StudyError};
use crate::model::{Outcome, ReplicableModel};
use sim_kernel::SimTime;
use std::sync::atomic::{AtomicBool, Ordering};

/// The number of replications per thread in one batch. All threads finish a batch before the next batch starts. Results
/// must be aggregated in order, so the batch size limits how many results can wait in memory for a slow earlier
/// replication.
const BATCH_RUNS_PER_THREAD: u32 = 32;

/// The number of times that a run checks the stop flag.
const STOP_CHECKS_PER_RUN: u64 = 100;

/// The past that the runs of several plans have in common.
pub struct SharedStart<S: ReplicableModel> {
    until: SimTime,
    switch_plan: fn(&mut S, &S::Plan),
}

impl<S: ReplicableModel> SharedStart<S> {
    /// Declares that the plans give the same events up to and including `until`. At that time, `switch_plan` must turn
    /// a run of any of the plans into the run of the given plan.
    pub fn new(until: SimTime, switch_plan: fn(&mut S, &S::Plan)) -> Self {
        SharedStart { until, switch_plan }
    }
}

/// A plan with its seed and its completed runs.
pub(super) struct RunInput<'a, S: ReplicableModel> {
    pub plan: &'a S::Plan,
    pub seed: u64,
    pub cache: Option<&'a dyn RunCache<S::Record>>,
    /// See [`super::ReplicationRunner::in_order`].
    pub order: &'a [u32],
}

pub(super) struct Job {
    /// The number of runs of each plan that come before this one.
    position: u32,
    /// The indices of the plans to run.
    pub plans: Vec<usize>,
}

impl Job {
    /// Returns the next jobs that bring each plan from its `completed` replications towards `count`.
    pub fn next_batch(completed: &[u32], count: u32, threads: usize, has_shared_start: bool) -> Vec<Job> {
        let first = completed.iter().copied().min().unwrap_or(count);
        let replications = first..first.saturating_add(BATCH_RUNS_PER_THREAD.saturating_mul(threads as u32)).min(count);
        // An idle thread costs more time than a shared start saves.
        let plans_per_job = if has_shared_start && replications.len() >= threads { completed.len() } else { 1 };
        let mut jobs = Vec::new();
        for position in replications {
            let behind: Vec<usize> = (0..completed.len()).filter(|plan| completed[*plan] <= position).collect();
            jobs.extend(behind.chunks(plans_per_job).map(|plans| Job { position, plans: plans.to_vec() }));
        }
        jobs
    }

    /// Returns the record of each of the job's plans.
    pub fn run<S: ReplicableModel>(
        &self,
        inputs: &[RunInput<'_, S>],
        shared_start: Option<&SharedStart<S>>,
        on_run: &(dyn Fn() + Sync),
        stop: &AtomicBool,
    ) -> Result<Vec<S::Record>, StudyError> {
        let shared_start = shared_start.filter(|_| self.plans.len() > 1);
        let shared_until = shared_start.map_or(SimTime::ZERO, |shared| shared.until);
        let (mut checkpoint, mut records): (Option<S>, _) = (None, Vec::new());
        for plan in &self.plans {
            let input = &inputs[*plan];
            let replication = input.replication_at(self.position);
            let start = || {
                let run = match checkpoint.take().zip(shared_start) {
                    Some((mut run, shared)) => {
                        (shared.switch_plan)(&mut run, input.plan);
                        run
                    }
                    None => input.start(replication, shared_until, stop)?,
                };
                checkpoint = (self.plans.last() != Some(plan)).then(|| run.clone());
                Ok(run)
            };
            records.push(input.record(replication, start, shared_until, stop)?);
            on_run();
        }
        Ok(records)
    }
}

impl<S: ReplicableModel> RunInput<'_, S> {
    pub fn replication_at(&self, position: u32) -> u32 {
        self.order.get(position as usize).copied().unwrap_or(position)
    }

    /// Returns the cached record of a replication. Otherwise, finishes the run that `start` returns, which has been
    /// simulated until `from`.
    pub fn record(
        &self,
        replication: u32,
        start: impl FnOnce() -> Result<S, StudyError>,
        from: SimTime,
        stop: &AtomicBool,
    ) -> Result<S::Record, StudyError> {
        if let Some(record) = self.cache.and_then(|cache| cache.find(replication)) {
            return Ok(record);
        }
        let mut run = start()?;
        advance(&mut run, replication, (from, S::end(self.plan)), stop)?;
        let record = run.finish();
        if let Some(what) = record.contradiction() {
            return Err(StudyError::Contradiction { replication, what });
        }
        self.cache.inspect(|cache| cache.keep(replication, &record));
        Ok(record)
    }

    fn start(&self, replication: u32, until: SimTime, stop: &AtomicBool) -> Result<S, StudyError> {
        let mut run = S::start(self.plan, self.seed, replication);
        if until > SimTime::ZERO {
            advance(&mut run, replication, (SimTime::ZERO, until), stop)?;
        }
        Ok(run)
    }
}

/// Simulates a period in slices, and checks `stop` before each.
fn advance<S: ReplicableModel>(
    run: &mut S,
    replication: u32,
    (from, end): (SimTime, SimTime),
    stop: &AtomicBool,
) -> Result<(), StudyError> {
    let slice_ns = (end - from).as_nanos() / STOP_CHECKS_PER_RUN;
    for until in
        (1..STOP_CHECKS_PER_RUN).map(|slice| SimTime::from_nanos(from.as_nanos() + slice_ns * slice)).chain([end])
    {
        if stop.load(Ordering::Relaxed) {
            return Err(StudyError::Interrupted);
        }
        run.run_until(until).map_err(|stuck| StudyError::Stuck { replication, stuck })?;
    }
    Ok(())
}
