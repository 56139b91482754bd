//! The workloads whose pods run to completion: Jobs, and the pods of CI runners and workflow engines.

use super::WorkloadSpec;

impl WorkloadSpec<'_> {
    /// Returns the `namespace/name` of the workload, or of the CronJob that creates it.
    pub fn declared_name(&self) -> String {
        match &self.object().rollout.cron_job {
            Some(cron_job) => format!("{}/{}", self.spec.plan.deployments[self.index].namespace, cron_job.name),
            None => self.spec.plan.workload_full_name(self.index),
        }
    }

    /// Returns whether the pods end when their work is done.
    pub fn runs_to_completion(&self) -> bool {
        let is_job = self.spec.plan.deployments.get(self.index).is_some_and(|it| it.control.job.is_some());
        is_job || self.object().template.runs_to_completion
    }

    /// Returns whether a Job replaces an evicted or lost pod without counting it as failed.
    pub fn ignores_disruptions(&self) -> bool {
        self.object().template.ignores_disruptions
    }

    /// Returns whether one eviction loses the work.
    pub fn cannot_retry(&self) -> bool {
        match self.spec.plan.deployments.get(self.index).and_then(|it| it.control.job.as_ref()) {
            Some(job) => job.backoff_limit == 0 && !self.ignores_disruptions(),
            None => self.runs_to_completion(),
        }
    }
}
