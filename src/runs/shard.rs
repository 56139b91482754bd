//! Splits a study into shards that separate processes can run.

use crate::runs::Runner;
use crate::runs::run_source::models_per_fault_zone;
use crate::runs::trial::Task;
use crate::{PROGRAM, RunOptions, Store};
use sim_eks::{Model, ModelRun};
use sim_kernel::Digest;
use sim_study::{StudyError, recorded};
use std::str::FromStr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

/// One of several equal parts of a study.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shard {
    /// The shard's index, starting at 1.
    pub number: u32,
    /// The total number of shards.
    pub of: u32,
}

impl FromStr for Shard {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Shard, Self::Err> {
        let parts = text.split_once('/').and_then(|(number, count)| Some((number.parse().ok()?, count.parse().ok()?)));
        match parts {
            Some((number, count)) if (1..=count).contains(&number) && count <= 100_000 => {
                Ok(Shard { number, of: count })
            }
            _ => Err("expected INDEX/COUNT, such as 3/16, with an index from 1 and at most 100000 shards"),
        }
    }
}

/// The runs of a study that are known before any result is available. Their order depends only on the study's plans, so
/// every shard computes the same list.
pub struct PlannedRuns {
    tasks: Vec<Task>,
}

impl PlannedRuns {
    /// Returns the runs for a model and its variants.
    ///
    /// Normally, replications stop once every objective is met or missed. A shard cannot apply that rule, because it
    /// sees only some of the replications. Each model therefore gets a fixed number of replications, which is the most
    /// that the stopping rule allows for the first model.
    pub fn of_models(models: &[Arc<Model>], options: &RunOptions<'_>) -> PlannedRuns {
        let runs = models.first().map_or(0, |first| Task::new(first, options).max_runs());
        let task = |model: &Arc<Model>| Task {
            metric_collection: model.collection,
            ..Task::new(model, options).with_exact_runs(runs)
        };
        PlannedRuns { tasks: models.iter().map(task).collect() }
    }

    /// Returns the runs for plans that are evaluated independently. The replications of each plan stop as soon as that
    /// plan has a verdict.
    pub(crate) fn of_independent_tasks(tasks: Vec<Task>) -> PlannedRuns {
        PlannedRuns { tasks }
    }

    /// Returns the runs of several studies together.
    pub fn concat(all: impl IntoIterator<Item = PlannedRuns>) -> PlannedRuns {
        PlannedRuns { tasks: all.into_iter().flat_map(|runs| runs.tasks).collect() }
    }

    /// Returns a hash that identifies the planned runs and the program version.
    pub fn hash(&self) -> String {
        let describe = |task: &Task| {
            format!(" {} {} {:?} {:?}", task.plan.hash(), task.seed, task.stopping_rule, task.plan.objects.every_zone)
        };
        let each = self.tasks.iter().map(describe);
        Digest::of_bytes(each.fold(PROGRAM.to_owned(), |all, task| all + &task).as_bytes()).to_string()
    }

    /// Executes the runs that belong to `shard`, and saves them in `store`.
    ///
    /// Runs are assigned to shards round-robin. If a plan has a fixed number of replications, they are spread over the
    /// shards. If the number depends on the plan's verdict, one shard executes all replications of that plan.
    ///
    /// # Errors
    /// Fails in the same cases as [`crate::study_model`].
    pub fn run(&self, shard: Shard, store: &Store, options: &RunOptions<'_>) -> Result<(), StudyError> {
        let options = RunOptions { finished: Some(store), ..*options };
        let runner = Runner::new(&options)?;
        let is_fixed = |task: &&Task| !task.checks_for_early_miss && task.first_batch_size() == task.max_runs();
        let (fixed, sequential): (Vec<&Task>, Vec<&Task>) = self.tasks.iter().partition(is_fixed);
        runner.run_tasks(&shard.select_assigned_items(sequential.into_iter().cloned()), |_, _| ())?;
        let in_zones = |task: &Task| -> Vec<Task> {
            models_per_fault_zone(&task.plan, task.metric_collection)
                .into_iter()
                .map(|plan| Task { plan, ..task.clone() })
                .collect()
        };
        let fixed: Vec<Task> = fixed.into_iter().flat_map(in_zones).collect();
        let stored: Vec<_> = fixed.iter().map(|task| (task, store.runs_of(&task.plan, task.seed))).collect();
        let runs = shard.select_assigned_items(
            stored.iter().flat_map(|entry| (0..entry.0.max_runs()).map(move |run| (entry, run))),
        );
        let done = AtomicU32::new(0);
        runner.parallel_map(&runs, |((task, stored), run)| {
            recorded::<ModelRun>((&task.plan, task.seed), *run, Some(stored), options.stop)?;
            (options.progress)(done.fetch_add(1, Ordering::Relaxed) + 1, runs.len() as u32);
            Ok(())
        })?;
        Ok(())
    }
}

impl Shard {
    /// The single shard that covers a whole study.
    pub const WHOLE: Shard = Shard { number: 1, of: 1 };

    fn select_assigned_items<T>(self, all: impl Iterator<Item = T>) -> Vec<T> {
        all.skip(self.number.saturating_sub(1) as usize).step_by(self.of.max(1) as usize).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shard_index_must_be_within_the_count() {
        assert_eq!("3/16".parse(), Ok(Shard { number: 3, of: 16 }));
        for text in ["0/4", "5/4", "4", "a/b", "1/0", "-1/4", "1/100001"] {
            assert!(text.parse::<Shard>().is_err(), "{text}");
        }
    }
}
