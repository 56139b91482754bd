//! Runs the plans of a study in parallel, and counts their runs for the progress bar.

use crate::RunOptions;
use crate::runs::trial::{Task, Trial};
use rayon::prelude::*;
use sim_study::StudyError;
use std::sync::Mutex;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;

/// The thread pool that a study's plans and replications share.
pub(crate) struct Runner<'s> {
    pub options: &'s RunOptions<'s>,
    /// The thread pool; `None` if everything runs on the caller's thread.
    pool: Option<rayon::ThreadPool>,
    completed_runs: AtomicU32,
    expected_runs: AtomicU32,
}

impl<'s> Runner<'s> {
    pub fn new(study: &'s RunOptions<'s>) -> Result<Self, StudyError> {
        let build = || rayon::ThreadPoolBuilder::new().num_threads(study.max_threads()).stack_size(16 << 20).build();
        let pool = (study.max_threads() != 1)
            .then(build)
            .transpose()
            .map_err(|error| StudyError::Threads(error.to_string()))?;
        Ok(Runner { options: study, pool, completed_runs: AtomicU32::new(0), expected_runs: AtomicU32::new(0) })
    }

    /// Adds the first runs of `tasks` to the total of the progress bar.
    pub fn expect(&self, tasks: &[Task]) {
        self.expected_runs.fetch_add(first_runs_of_all(tasks), Relaxed);
    }

    /// Reverts [`Runner::expect`].
    pub fn withdraw(&self, tasks: &[Task]) {
        self.expected_runs.fetch_sub(first_runs_of_all(tasks), Relaxed);
    }

    /// Runs one task.
    pub fn run_task(&self, task: &Task) -> Result<Trial, StudyError> {
        self.expected_runs.fetch_add(first_runs(task), Relaxed);
        match &self.pool {
            Some(pool) => pool.install(|| self.run_with_progress(task)),
            None => self.run_with_progress(task),
        }
    }

    /// Runs all tasks in parallel, and calls `read` on the results of each task. Returns the values of `read` in the
    /// order of `tasks`.
    pub fn run_tasks<T: Send>(
        &self,
        tasks: &[Task],
        read: impl Fn(&Task, Trial) -> T + Sync,
    ) -> Result<Vec<T>, StudyError> {
        self.expect(tasks);
        self.parallel_map(tasks, |task| Ok(read(task, self.run_with_progress(task)?)))
    }

    /// Runs the first batch of all tasks in parallel, and returns the results of each task in each zone.
    pub fn run_tasks_in_each_zone(&self, tasks: &[Task]) -> Result<Vec<Vec<Trial>>, StudyError> {
        self.expect(tasks);
        let progress = |_, _| {
            (self.options.progress)(self.completed_runs.fetch_add(1, Relaxed) + 1, self.expected_runs.load(Relaxed));
        };
        let options = RunOptions { progress: &progress, ..*self.options };
        self.parallel_map(tasks, |task| task.run_each_zone(&options, usize::from(self.pool.is_none())))
    }

    /// Calls `work` for each item in parallel. If several calls fail, returns the error for the item that comes first
    /// in `items`, so the result does not depend on thread scheduling.
    pub fn parallel_map<I: Sync, T: Send>(
        &self,
        items: &[I],
        work: impl Fn(&I) -> Result<T, StudyError> + Sync,
    ) -> Result<Vec<T>, StudyError> {
        let work = |item| if self.options.stop.load(Relaxed) { Err(StudyError::Interrupted) } else { work(item) };
        let Some(pool) = &self.pool else { return items.iter().map(work).collect() };
        let results: Vec<_> = items.iter().map(|_| Mutex::new(None)).collect();
        for_each_index(pool, items.len(), &|index| {
            let result = work(&items[index]);
            *results[index].lock().expect("no other thread uses this slot") = Some(result);
        });
        results.into_iter().map(|slot| slot.into_inner().ok().flatten().expect("each item has a result")).collect()
    }

    fn run_with_progress(&self, task: &Task) -> Result<Trial, StudyError> {
        let (planned, done) = (AtomicU32::new(first_runs(task)), AtomicU32::new(0));
        let progress = |run: u32, total: u32| {
            done.fetch_max(run, Relaxed);
            let total = total.max(run);
            let extra_runs = total.saturating_sub(planned.fetch_max(total, Relaxed));
            let expected = self.expected_runs.fetch_add(extra_runs, Relaxed).saturating_add(extra_runs);
            (self.options.progress)(self.completed_runs.fetch_add(1, Relaxed) + 1, expected);
        };
        let trial = task.run(&RunOptions { progress: &progress, ..*self.options }, usize::from(self.pool.is_none()))?;
        // A task stops early if its first few runs clearly miss an objective. Count the skipped runs as completed, so
        // that the progress bar reaches its end.
        self.completed_runs.fetch_add(planned.into_inner().saturating_sub(done.into_inner()), Relaxed);
        Ok(trial)
    }
}

/// Returns the runs of a task's first batch in all zones.
fn first_runs(task: &Task) -> u32 {
    task.first_batch_size().saturating_mul(task.plan.zones_judged() as u32)
}

fn first_runs_of_all(tasks: &[Task]) -> u32 {
    tasks.iter().map(first_runs).fold(0, u32::saturating_add)
}

/// Calls `work` for each index below `count` in parallel. It is not generic, so rayon's code is compiled only once.
fn for_each_index(pool: &rayon::ThreadPool, count: usize, work: &(dyn Fn(usize) + Sync)) {
    pool.install(|| (0..count).into_par_iter().with_max_len(1).for_each(work));
}
