//! Distributes jobs to threads and aggregates the results in replication order. If a job finishes before an earlier
//! one, its records are buffered, so that its thread can start the next job.

use super::job::Job;
use super::{ReplicationRunner, StudyError};
use crate::model::ReplicableModel;
use std::collections::BTreeMap;
use std::ops::Range;

pub(super) struct Batch<'b, 'a, S: ReplicableModel> {
    jobs: &'b [Job],
    runners: Vec<&'b mut ReplicationRunner<'a, S>>,
    aggregated_job_count: usize,
    /// The jobs that no thread has taken yet.
    unstarted_jobs: Range<usize>,
    /// The records that cannot be aggregated yet, because an earlier job is still running.
    buffered_records: BTreeMap<usize, Vec<S::Record>>,
    errors: BTreeMap<usize, StudyError>,
}

impl<'b, 'a, S: ReplicableModel> Batch<'b, 'a, S> {
    pub fn new(jobs: &'b [Job], runners: &'b mut [&mut ReplicationRunner<'a, S>]) -> Self {
        Batch {
            jobs,
            runners: runners.iter_mut().map(|runner| &mut **runner).collect(),
            aggregated_job_count: 0,
            unstarted_jobs: 0..jobs.len(),
            buffered_records: BTreeMap::new(),
            errors: BTreeMap::new(),
        }
    }

    /// Returns the index of the next job to run, or `None` after an error.
    pub fn take_next_job(&mut self) -> Option<usize> {
        if self.errors.is_empty() { self.unstarted_jobs.next() } else { None }
    }

    pub fn record_result(&mut self, job: usize, records: Result<Vec<S::Record>, StudyError>) {
        match records {
            Ok(records) => _ = self.buffered_records.insert(job, records),
            Err(error) => _ = self.errors.insert(job, error),
        }
        while let Some(records) = self.buffered_records.remove(&self.aggregated_job_count) {
            for (plan, record) in self.jobs[self.aggregated_job_count].plans.iter().zip(records) {
                let runner = &mut self.runners[*plan];
                runner.aggregator.add(runner.input.replication_at(runner.completed_count), record);
                runner.completed_count += 1;
            }
            self.aggregated_job_count += 1;
        }
    }

    /// Returns the error of the first failed job. Jobs start in order, so all earlier jobs have run too. The returned
    /// error therefore does not depend on thread timing.
    pub fn take_first_error(&mut self) -> Option<StudyError> {
        self.errors.pop_first().map(|(_, error)| error)
    }
}
