//! The CronJob controller. Follows `syncCronJob` in `pkg/controller/cronjob/cronjob_controllerv2.go`.
//!
//! ```text
//! scheduled time -> no active Job, or Allow: the Job is created
//!                -> Forbid: delayed until the active Job ends; skipped at its deadline or the next scheduled time
//!                -> Replace: the active Job is deleted first
//! ```

use crate::engine::controllers::job::Phase;
use crate::engine::event::Calendar;
use crate::engine::world::World;
use crate::ids::{Component, WorkloadId};
use crate::objects::ConcurrencyPolicy;
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

impl World {
    /// Handles a Job whose scheduled time has arrived. A standalone Job is created immediately. For a Job of a CronJob,
    /// the CronJob is synced.
    pub(crate) fn on_job_due(&mut self, now: SimTime, job: WorkloadId, calendar: &mut Calendar) {
        let Some(owner) = self.controllers.cron_jobs.owner_of_job(job) else {
            return self.create_job(now, job, calendar);
        };
        self.controllers.cron_jobs.states[owner].due_job = Some(job);
        self.sync_cron_job(now, owner, calendar);
    }

    /// Creates the Job for a CronJob's most recent scheduled time, if the `concurrencyPolicy` and
    /// `startingDeadlineSeconds` allow it.
    pub(super) fn sync_cron_job(&mut self, now: SimTime, index: usize, calendar: &mut Calendar) {
        let state = &self.controllers.cron_jobs.states[index];
        let Some(due) = state.due_job else { return };
        if self.api.leader(Component::ControllerManager).is_none() {
            return;
        }
        let policy = state.spec.concurrency_policy;
        let scheduled = self.model.job_spec(due).map_or(now, |spec| spec.created);
        if state.spec.starting_deadline.is_some_and(|deadline| now > scheduled + deadline) {
            self.controllers.cron_jobs.states[index].due_job = None;
            return;
        }
        let latest = state.latest_job;
        let active = latest.filter(|job| self.cluster.job_mut(*job).is_some_and(|job| job.phase() == Phase::Running));
        match (active, policy) {
            (Some(active), ConcurrencyPolicy::Forbid) => {
                return self.controller_event_recorder().record_job_delayed_by_forbid_policy(now, due, active);
            }
            (Some(active), ConcurrencyPolicy::Replace) => self.delete_replaced_job(now, active, calendar),
            _ => {}
        }
        let state = &mut self.controllers.cron_jobs.states[index];
        state.latest_job = Some(due);
        state.due_job = None;
        self.create_job(now, due, calendar);
    }

    fn delete_replaced_job(&mut self, now: SimTime, job: WorkloadId, calendar: &mut Calendar) {
        let text = || format!("Job {} is deleted (concurrencyPolicy Replace)", self.model.workload_name(job.index()));
        let cause = self.metrics.timeline.record(now, Weight::Step, None, EventKind::JobReplaced, job, text);
        self.on_job_deleted(now, job, cause, calendar);
    }
}
