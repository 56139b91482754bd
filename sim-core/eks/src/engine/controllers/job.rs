//! A Job's state: its active, succeeded and failed pods. Follows `pkg/controller/job`.
//!
//! A Job runs `parallelism` pods at a time, or fewer if fewer completions remain. After a pod fails, the Job waits for
//! a backoff that doubles with each consecutive failure. The Job fails once its pod failures exceed `backoffLimit`.
//! Pods are created in slow-start batches of 1, 2, 4 and so on.
//!
//! Left out: indexed Jobs, success policies, active deadlines, and failure policies other than one that ignores
//! disruptions.

use crate::cause::Cause;
use crate::ids::{PodId, WorkloadId};
use crate::model::Model;
use crate::plan::Job as Planned;
use sim_kernel::{SimDuration, SimTime};
use std::collections::BTreeSet;

/// The phase of a Job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// The Job is not created yet, or was deleted.
    Absent,
    /// The Job is running.
    Running,
    /// The Job succeeded at this time, because enough pods had completed.
    Complete(SimTime),
    /// The Job exceeded its backoff limit at this time.
    Failed(SimTime),
}

/// The action that one sync of a Job decides to take.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Change nothing.
    Nothing,
    /// Create the given number of pods.
    Create(u32),
    /// Create no pod before this time, because the Job is backing off after a pod failure.
    Wait(SimTime),
    /// Delete these pods, which are still active.
    Delete(Vec<PodId>),
}

/// The exponential backoff after pod failures.
#[derive(Clone, Copy, Debug)]
pub struct Backoff {
    /// The initial delay.
    pub base: SimDuration,
    /// The maximum delay.
    pub max: SimDuration,
}

/// The pod counts in a Job's status.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct JobStatus {
    active: u32,
    succeeded: u32,
    failed: u32,
}

/// The Job controller's state for one Job.
#[derive(Clone, Debug)]
pub struct Job {
    /// The ID of the Job's workload. Despite the field's name, no Deployment is involved.
    pub deployment: WorkloadId,
    /// The timeline event of the Job's creation. The timeline names that event as the cause of each API request that
    /// the Job controller sends for this Job.
    pub story: Cause,
    /// The time at which the Job was created. For a CronJob's Job, this can be later than the scheduled time.
    pub(super) created_at: SimTime,
    phase: Phase,
    /// The time at which the Job succeeded. Unlike the phase, it outlasts the Job's deletion.
    completed_at: Option<SimTime>,
    completions: u32,
    parallelism: u32,
    backoff_limit: u32,
    active_pod_ids: BTreeSet<PodId>,
    /// Finished pods whose objects still exist.
    finished_pod_ids: BTreeSet<PodId>,
    succeeded_pod_count: u32,
    failed_pod_count: u32,
    /// The number of failures since the last success.
    consecutive_failures: u32,
    last_failure_at: SimTime,
    status_at_sync_start: JobStatus,
    stored_status: JobStatus,
    pods_left_to_create: u32,
    next_batch_size: u32,
    requests_in_flight: u32,
    has_failed_request: bool,
}

impl Job {
    /// Returns a Job in the `Absent` phase, before its object is created.
    pub fn new(workload: WorkloadId, spec: &Planned) -> Self {
        Job {
            deployment: workload,
            story: None,
            created_at: spec.created,
            phase: Phase::Absent,
            completed_at: None,
            completions: spec.completions,
            parallelism: spec.parallelism,
            backoff_limit: spec.backoff_limit,
            active_pod_ids: BTreeSet::new(),
            finished_pod_ids: BTreeSet::new(),
            succeeded_pod_count: 0,
            failed_pod_count: 0,
            consecutive_failures: 0,
            last_failure_at: SimTime::ZERO,
            status_at_sync_start: JobStatus::default(),
            stored_status: JobStatus::default(),
            pods_left_to_create: 0,
            next_batch_size: 0,
            requests_in_flight: 0,
            has_failed_request: false,
        }
    }

    /// Returns the Job's phase.
    pub fn phase(&self) -> Phase {
        self.phase
    }

    /// Returns the time from the Job's creation until it succeeded, or else until `end`, and whether it succeeded.
    /// Returns `None` for a Job that was never created.
    pub(crate) fn completion_time(&self, end: SimTime) -> Option<(SimDuration, bool)> {
        let was_created = self.phase != Phase::Absent || self.succeeded_pod_count + self.failed_pod_count > 0;
        let until = self.completed_at.or(was_created.then_some(end))?;
        Some((until.saturating_since(self.created_at), self.completed_at.is_some()))
    }

    /// Returns the pods that have not finished.
    pub(super) fn active_pods(&self) -> impl Iterator<Item = PodId> {
        self.active_pod_ids.iter().copied()
    }

    /// Marks the Job as created and running.
    pub fn start(&mut self) {
        self.phase = Phase::Running;
    }

    /// Marks the Job as deleted, and returns its pods for the caller to delete.
    pub fn mark_deleted(&mut self) -> Vec<PodId> {
        self.phase = Phase::Absent;
        self.active_pod_ids.iter().chain(&self.finished_pod_ids).copied().collect()
    }

    /// Returns whether the Job needs more pods: it is running and has fewer active pods than desired.
    pub fn needs_pods(&self) -> bool {
        self.phase == Phase::Running && (self.active_pod_ids.len() as u32) < self.desired_active_pods()
    }

    /// Adds a newly created pod to the Job's active pods.
    pub fn add_pod(&mut self, pod: PodId) {
        self.active_pod_ids.insert(pod);
    }

    /// Records that a pod has succeeded or failed. A pod that is deleted before it finishes counts as failed. Returns
    /// `false` if the pod's end was already recorded.
    pub fn record_pod_result(&mut self, now: SimTime, pod: PodId, succeeded: bool) -> bool {
        if !self.active_pod_ids.remove(&pod) {
            return false;
        }
        self.finished_pod_ids.insert(pod);
        if self.phase != Phase::Running {
            return true; // A finished Job deletes its remaining pods and does not count them.
        }
        if succeeded {
            self.succeeded_pod_count += 1;
            self.consecutive_failures = 0;
        } else {
            self.failed_pod_count += 1;
            self.consecutive_failures += 1;
            self.last_failure_at = now;
        }
        if self.succeeded_pod_count >= self.completions {
            self.phase = Phase::Complete(now);
            self.completed_at = Some(now);
        } else if self.failed_pod_count > self.backoff_limit {
            self.phase = Phase::Failed(now);
        }
        true
    }

    /// Records the end of a pod that the `podFailurePolicy` ignores. Returns `false` if its end was already recorded.
    pub(super) fn ignore_failure(&mut self, pod: PodId) -> bool {
        self.active_pod_ids.remove(&pod) && self.finished_pod_ids.insert(pod)
    }

    /// Stops tracking a pod whose object was removed.
    pub fn forget_pod(&mut self, pod: PodId) {
        self.finished_pod_ids.remove(&pod);
    }

    /// Starts a sync of the Job and returns the action to take.
    pub fn sync(&mut self, now: SimTime, backoff: Backoff) -> Action {
        self.status_at_sync_start = JobStatus {
            active: self.active_pod_ids.len() as u32,
            succeeded: self.succeeded_pod_count,
            failed: self.failed_pod_count,
        };
        self.pods_left_to_create = 0;
        self.next_batch_size = 1;
        self.requests_in_flight = 0;
        self.has_failed_request = false;
        match self.phase {
            Phase::Absent => Action::Nothing,
            Phase::Complete(_) | Phase::Failed(_) if self.active_pod_ids.is_empty() => Action::Nothing,
            Phase::Complete(_) | Phase::Failed(_) => Action::Delete(self.active_pod_ids.iter().copied().collect()),
            Phase::Running => {
                let missing = self.desired_active_pods().saturating_sub(self.active_pod_ids.len() as u32);
                let until = self.last_failure_at + self.backoff_delay(backoff);
                if missing == 0 {
                    Action::Nothing
                } else if self.consecutive_failures > 0 && now < until {
                    Action::Wait(until)
                } else {
                    self.pods_left_to_create = missing;
                    Action::Create(missing)
                }
            }
        }
    }

    /// Returns the desired number of active pods.
    fn desired_active_pods(&self) -> u32 {
        self.parallelism.min(self.completions.saturating_sub(self.succeeded_pod_count))
    }

    fn backoff_delay(&self, backoff: Backoff) -> SimDuration {
        // The limit of 32 doublings only keeps the shift from overflowing.
        let doublings = self.consecutive_failures.saturating_sub(1).min(32);
        let doubled = backoff.base.as_nanos().saturating_mul(1 << doublings);
        SimDuration::from_nanos(doubled).min(backoff.max)
    }

    /// Returns the number of pods to create in the next slow-start batch, and counts their API requests as in flight.
    /// Returns 0 if no pod is left to create or a request has failed.
    pub fn next_batch(&mut self) -> u32 {
        let batch = if self.has_failed_request { 0 } else { self.next_batch_size.min(self.pods_left_to_create) };
        self.pods_left_to_create -= batch;
        self.next_batch_size = self.next_batch_size.saturating_mul(2);
        self.requests_in_flight += batch;
        batch
    }

    /// Adds `requests` to the number of requests that the current sync has in flight.
    pub fn add_requests_in_flight(&mut self, requests: u32) {
        self.requests_in_flight += requests;
    }

    /// Records the response to one API request of the current sync. Returns `true` if no other request is in flight.
    pub fn finish_request(&mut self, succeeded: bool) -> bool {
        self.has_failed_request |= !succeeded;
        self.requests_in_flight = self.requests_in_flight.saturating_sub(1);
        self.requests_in_flight == 0
    }

    /// Returns whether the current sync has to send an update of the Job's status. If it does, this call also counts
    /// that update as an API request in flight.
    pub fn start_status_update_if_needed(&mut self) -> bool {
        let has_changed = self.status_at_sync_start != self.stored_status;
        if has_changed {
            self.requests_in_flight += 1;
        }
        has_changed
    }

    /// Sets the Job's status to the pod counts from the start of the sync. Call this once the API server has stored the
    /// status update.
    pub fn apply_status_update(&mut self) {
        self.stored_status = self.status_at_sync_start;
    }

    /// Returns whether all requests of the sync have succeeded so far.
    pub fn has_succeeded(&self) -> bool {
        !self.has_failed_request
    }
}

impl Model {
    /// Returns a workload's Job spec, or `None` if the workload is not a Job.
    pub(super) fn job_spec(&self, id: WorkloadId) -> Option<&Planned> {
        self.deployments.get(id.index()).and_then(|workload| workload.control.job.as_ref())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_kernel::Distribution;

    const BACKOFF: Backoff = Backoff { base: SimDuration::from_secs(10), max: SimDuration::from_secs(360) };

    fn at(seconds: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(seconds)
    }

    fn running_job(completions: u32, parallelism: u32, backoff_limit: u32) -> Job {
        let run_time = Distribution::constant(60.0);
        let spec = Planned {
            completions,
            parallelism,
            backoff_limit,
            run_time,
            failures: 0.0,
            ttl: None,
            created: SimTime::ZERO,
        };
        let mut job = Job::new(WorkloadId(0), &spec);
        assert_eq!(job.sync(at(0), BACKOFF), Action::Nothing, "it is not created yet");
        job.start();
        job
    }

    #[test]
    fn active_pods_are_limited_by_parallelism_and_remaining_completions() {
        let mut job = running_job(5, 3, 6);
        assert_eq!(job.sync(at(0), BACKOFF), Action::Create(3));
        assert_eq!([job.next_batch(), job.next_batch(), job.next_batch()], [1, 2, 0]);
        (0..3).for_each(|pod| job.add_pod(PodId(pod)));
        (0..3).for_each(|pod| assert!(job.record_pod_result(at(60), PodId(pod), true)));
        assert_eq!(job.sync(at(60), BACKOFF), Action::Create(2), "two are left of five");
        (3..5).for_each(|pod| job.add_pod(PodId(pod)));
        (3..5).for_each(|pod| assert!(job.record_pod_result(at(120), PodId(pod), true)));
        assert_eq!((job.phase(), job.sync(at(120), BACKOFF)), (Phase::Complete(at(120)), Action::Nothing));
        assert!(!job.record_pod_result(at(130), PodId(4), false), "a pod ends once");
    }

    #[test]
    fn backoff_doubles_with_each_failure_up_to_six_minutes() {
        let mut job = running_job(1, 1, 100);
        let mut now = 0;
        let mut delays = Vec::new();
        for pod in 0..8 {
            job.add_pod(PodId(pod));
            job.record_pod_result(at(now), PodId(pod), false);
            let Action::Wait(until) = job.sync(at(now), BACKOFF) else { panic!("it does not wait") };
            delays.push(until.saturating_since(at(now)).as_secs_f64() as u64);
            now += delays[delays.len() - 1];
            assert_eq!(job.sync(at(now), BACKOFF), Action::Create(1));
        }
        assert_eq!(delays, [10, 20, 40, 80, 160, 320, 360, 360]);
        job.add_pod(PodId(9));
        job.record_pod_result(at(now), PodId(9), true);
        assert_eq!(job.phase(), Phase::Complete(at(now)));
    }

    #[test]
    fn exceeding_the_backoff_limit_fails_the_job_and_deletes_its_pods() {
        let mut job = running_job(10, 2, 1);
        (0..2).for_each(|pod| job.add_pod(PodId(pod)));
        job.record_pod_result(at(1), PodId(0), false);
        assert_eq!(job.phase(), Phase::Running);
        job.add_pod(PodId(2));
        job.record_pod_result(at(2), PodId(2), false);
        assert_eq!(job.phase(), Phase::Failed(at(2)));
        assert_eq!(job.sync(at(2), BACKOFF), Action::Delete(vec![PodId(1)]));
        assert!(job.start_status_update_if_needed());
        job.apply_status_update();
        assert!(!job.start_status_update_if_needed());
    }
}
