//! The state of each CronJob: its latest Job, and the Job that is due but not created yet.
//!
//! A CronJob creates the Jobs `NAME-1`, `NAME-2` and so on, according to its `schedule`, `concurrency_policy` and
//! `starting_deadline`. `@every` counts whole minutes from the start of the run.

use crate::ids::WorkloadId;
use crate::model::Model;
use crate::objects::CronJob;
use crate::spec::Spec;
use std::collections::BTreeMap;

/// The state of one CronJob.
#[derive(Clone, Debug)]
pub(crate) struct CronJobState {
    pub(super) spec: CronJob,
    /// The most recently created Job.
    pub(super) latest_job: Option<WorkloadId>,
    /// The Job whose scheduled time has arrived, but that has not been created yet. If several scheduled times were
    /// missed, only the most recent one counts (`mostRecentScheduleTime` upstream).
    pub(super) due_job: Option<WorkloadId>,
}

/// All CronJobs.
#[derive(Clone, Debug, Default)]
pub(crate) struct CronJobs {
    pub(super) states: Vec<CronJobState>,
    owner_index_by_job: BTreeMap<WorkloadId, usize>,
}

impl CronJobs {
    pub(super) fn new(model: &Model) -> Self {
        let mut cron_jobs = CronJobs::default();
        let mut by_name = BTreeMap::new();
        let jobs = model.deployments.iter().enumerate().filter(|(_, workload)| workload.control.job.is_some());
        for (index, job) in jobs {
            let Some(spec) = Spec::of(model).workload(index).cron_job() else { continue };
            let owner = *by_name.entry((&job.namespace, &spec.name)).or_insert_with(|| {
                cron_jobs.states.push(CronJobState { spec: spec.clone(), latest_job: None, due_job: None });
                cron_jobs.states.len() - 1
            });
            cron_jobs.owner_index_by_job.insert(WorkloadId(index as u32), owner);
        }
        cron_jobs
    }

    /// Returns the index of the CronJob that creates a Job.
    pub(super) fn owner_of_job(&self, job: WorkloadId) -> Option<usize> {
        self.owner_index_by_job.get(&job).copied()
    }
}
