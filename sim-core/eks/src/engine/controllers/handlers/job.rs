//! The Job controller:
//!
//! ```text
//! created -> sync -> CreateJobPod x 1, 2, 4 ... -> status update -> the pods are scheduled, run and finish
//! pod finished -> UntrackPod, ReportJob -> the next pod, after a backoff if it failed
//! complete or failed -> (ttlSecondsAfterFinished) -> DeleteJob -> its pods are deleted
//! ```
//!
//! A finished pod uses no node resources. Its object stays until the Job is deleted or the pod garbage collector
//! removes it. Pods that finish within a second of each other are handled in one sync.

use super::control_loop::ControllerTimers;
use crate::api_op::ApiOp;
use crate::cause::Cause;
use crate::engine::cluster::WatchedObject;
use crate::engine::cluster::pod::{Owner, Pod, PodObjectState};
use crate::engine::controllers::job::{Action, Backoff, Phase};
use crate::engine::event::steps::PodStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::{Controller, PodId, WorkloadId};
use crate::record::{EventKind, Weight};
use crate::spec::Spec;
use sim_kernel::{SimTime, StreamId};

const JOB_CONTROLLER: Controller = Controller::Job;
const RUN_TIME_STREAM: StreamId = StreamId::new("job/run-time");
const POD_FAILURE_STREAM: StreamId = StreamId::new("job/fails");

impl World {
    /// Creates a Job and notifies its controller.
    pub(super) fn create_job(&mut self, now: SimTime, id: WorkloadId, calendar: &mut Calendar) {
        let name = self.model.workload_name(id.index());
        let message = || format!("Job {name} is created");
        let cause = self.metrics.timeline.record(now, Weight::Turn, None, EventKind::JobCreated, id, message);
        if let Some(job) = self.cluster.job_mut(id) {
            job.story = cause;
            job.created_at = now;
            job.start();
        }
        self.notify_controller(now, JOB_CONTROLLER, id.0, calendar);
    }

    /// Starts the Job and CronJob controllers after a leader election, and syncs every Job and CronJob.
    pub(super) fn start_job_controller(&mut self, now: SimTime, calendar: &mut Calendar) {
        if now != SimTime::ZERO {
            for index in 0..self.cluster.jobs.len() {
                self.notify_controller(now, JOB_CONTROLLER, self.cluster.jobs[index].deployment.0, calendar);
            }
        }
        for cron_job in 0..self.controllers.cron_jobs.states.len() {
            self.sync_cron_job(now, cron_job, calendar);
        }
    }

    /// Syncs a Job. Returns whether requests are in flight.
    pub(super) fn sync_job(&mut self, now: SimTime, id: WorkloadId, calendar: &mut Calendar) -> bool {
        let parameters = &self.model.parameters.jobs;
        let backoff = Backoff { base: parameters.backoff_base, max: parameters.backoff_max };
        let Some(job) = self.cluster.job_mut(id) else { return false };
        let (action, cause) = (job.sync(now, backoff), job.story);
        match action {
            Action::Create(_) => self.create_job_pods(now, id, calendar),
            Action::Delete(pods) => {
                for pod in pods {
                    if !self.cluster.pods[pod.index()].is_being_deleted {
                        self.request_pod_deletion(now, pod, JOB_CONTROLLER, cause, calendar);
                    }
                }
                self.update_job_status(now, id, calendar)
            }
            Action::Wait(until) => {
                self.controller_timers().enqueue_key_at(now, JOB_CONTROLLER, id.0, until, calendar);
                self.update_job_status(now, id, calendar)
            }
            Action::Nothing => {
                self.update_job_status(now, id, calendar) || self.delete_job_after_ttl(now, id, calendar)
            }
        }
    }

    /// Sends the next slow-start batch of pod creations. Returns whether any request was sent.
    fn create_job_pods(&mut self, now: SimTime, id: WorkloadId, calendar: &mut Calendar) -> bool {
        let Some(job) = self.cluster.job_mut(id) else { return false };
        let (batch, cause) = (job.next_batch(), job.story);
        for _ in 0..batch {
            self.queue_controller_request(now, ApiOp::CreateJobPod(id), cause, calendar);
        }
        batch > 0
    }

    /// Sends a status update if the Job's status has changed. Returns whether a request was sent.
    fn update_job_status(&mut self, now: SimTime, id: WorkloadId, calendar: &mut Calendar) -> bool {
        let Some(job) = self.cluster.job_mut(id) else { return false };
        let (has_changed, cause) = (job.start_status_update_if_needed(), job.story);
        if has_changed {
            self.queue_controller_request(now, ApiOp::ReportJob(id), cause, calendar);
        }
        has_changed
    }

    /// Deletes a finished Job whose `ttlSecondsAfterFinished` has expired. Returns whether it sent the request.
    fn delete_job_after_ttl(&mut self, now: SimTime, id: WorkloadId, calendar: &mut Calendar) -> bool {
        let Some(ttl) = self.model.job_spec(id).and_then(|spec| spec.ttl) else { return false };
        let Some(job) = self.cluster.job_mut(id) else { return false };
        let (Phase::Complete(since) | Phase::Failed(since)) = job.phase() else { return false };
        if now < since + ttl {
            self.controller_timers().enqueue_key_at(now, JOB_CONTROLLER, id.0, since + ttl, calendar);
            return false;
        }
        job.add_requests_in_flight(1);
        let cause = job.story;
        self.queue_controller_request(now, ApiOp::DeleteJob(id), cause, calendar);
        true
    }

    /// Continues a Job's sync after a response. The sync creates the remaining batches of pods, updates the status, and
    /// then ends.
    pub(super) fn on_job_response(&mut self, now: SimTime, id: WorkloadId, succeeded: bool, calendar: &mut Calendar) {
        let Some(job) = self.cluster.job_mut(id) else { return };
        if !job.finish_request(succeeded) || self.create_job_pods(now, id, calendar) {
            return;
        }
        let succeeded = self.cluster.job_mut(id).is_some_and(|job| job.has_succeeded());
        if !succeeded || !self.update_job_status(now, id, calendar) {
            self.finish_controller_sync(now, JOB_CONTROLLER, id.0, succeeded, calendar);
        }
    }

    /// Adds a Job's pod once its creation is committed, unless the Job already has enough active pods.
    pub(super) fn on_job_pod_created(&mut self, now: SimTime, id: WorkloadId, cause: Cause, calendar: &mut Calendar) {
        let pod = PodId(self.cluster.pods.len() as u32);
        let Some(job) = self.cluster.job_mut(id).filter(|job| job.needs_pods()) else { return };
        job.add_pod(pod);
        let number = self.cluster.deployments[id.index()].next_pod_number();
        self.cluster.pods.push(Pod::of_job(id, number, cause).created_at(now));
        self.pod_admission().initialize_new_pod(now, pod, calendar);
        self.metrics.cluster_mut().on_pod_created(now);
        self.notify_scheduler(now, pod, calendar);
    }

    /// Applies a committed update of a Job's status, and triggers another sync of the Job.
    pub(super) fn on_job_status_updated(&mut self, now: SimTime, id: WorkloadId, calendar: &mut Calendar) {
        if let Some(job) = self.cluster.job_mut(id) {
            job.apply_status_update();
        }
        self.notify_controller(now, JOB_CONTROLLER, id.0, calendar);
    }

    /// Applies the deletion of a Job, and deletes its pods.
    pub(super) fn on_job_deleted(&mut self, now: SimTime, id: WorkloadId, cause: Cause, calendar: &mut Calendar) {
        let pods = self.cluster.job_mut(id).map(|job| job.mark_deleted()).unwrap_or_default();
        for pod in pods {
            match self.cluster.pods[pod.index()].object() {
                PodObjectState::Pending | PodObjectState::Bound => {
                    self.request_pod_deletion(now, pod, JOB_CONTROLLER, cause, calendar)
                }
                _ => self.queue_controller_request(now, ApiOp::ForceDeletePod(pod), cause, calendar),
            }
        }
    }

    /// Draws at random whether a finished Job pod has succeeded, and records the result in its Job.
    pub(crate) fn on_job_pod_finished(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        let (id, entity, was_evicted) = (state.deployment, state.entity(), state.has_failed);
        let failure_probability = self.model.job_spec(id).map_or(0.0, |spec| spec.failures);
        let succeeded = !was_evicted && self.key.draw(POD_FAILURE_STREAM, entity, 0).uniform() >= failure_probability;
        self.record_job_pod_result(now, pod, succeeded, calendar);
    }

    /// Counts a Job pod as failed if it is deleted before it finishes.
    pub(crate) fn on_job_pod_deleted(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        if self.cluster.pods[pod.index()].owner() == Owner::Job {
            self.record_job_pod_result(now, pod, false, calendar);
            if self.cluster.pods[pod.index()].object() == PodObjectState::Gone {
                let id = self.cluster.pods[pod.index()].deployment;
                if let Some(job) = self.cluster.job_mut(id) {
                    job.forget_pod(pod);
                }
            }
        }
    }

    /// Counts a pod's success or failure in its Job, once. If that ends the Job, also syncs the Job's CronJob.
    fn record_job_pod_result(&mut self, now: SimTime, pod: PodId, succeeded: bool, calendar: &mut Calendar) {
        let id = self.cluster.pods[pod.index()].deployment;
        let state = &self.cluster.pods[pod.index()];
        let pod_cause = state.story;
        let is_disrupted = !succeeded && (state.has_failed || state.object() != PodObjectState::Finished);
        let is_ignored = is_disrupted && Spec::of(&self.model).workload(id.index()).ignores_disruptions();
        let node = state.node.map(|node| &self.cluster.nodes[node.index()]);
        let node_cause = match node {
            Some(node) if is_disrupted && node.is_down_or_unschedulable() => node.story,
            _ => None,
        };
        let Some(job) = self.cluster.job_mut(id) else { return };
        let previous_phase = job.phase();
        let is_new = if is_ignored { job.ignore_failure(pod) } else { job.record_pod_result(now, pod, succeeded) };
        if !is_new {
            return;
        }
        let (phase, cause) = (job.phase(), node_cause.or(job.story));
        if phase != previous_phase {
            self.controller_event_recorder().record_job_finished(now, id, phase, cause);
            if let Some(cron_job) = self.controllers.cron_jobs.owner_of_job(id) {
                self.sync_cron_job(now, cron_job, calendar);
            }
        }
        self.queue_controller_request(now, ApiOp::UntrackPod(pod), pod_cause, calendar);
        self.notify_job_controller_batched(now, id, calendar);
    }

    /// Notifies the Job controller after the delay `jobs.batch_period`. The delay lets one sync handle several pod
    /// changes.
    fn notify_job_controller_batched(&mut self, now: SimTime, id: WorkloadId, calendar: &mut Calendar) {
        let Some((_, generation)) = self.api.leader(JOB_CONTROLLER.component()) else { return };
        if self.controllers.work_queues[JOB_CONTROLLER.index()].mark_event_in_flight(id.0) {
            let observed_at = now + self.draw_watch_delay(WatchedObject::WorkQueueKey(JOB_CONTROLLER, id.0));
            calendar.schedule(
                observed_at + self.model.parameters.jobs.batch_period,
                Event::Work(JOB_CONTROLLER, id.0, generation),
            );
        }
    }
}

impl ControllerTimers<'_> {
    /// Schedules the creation of every Job.
    pub(crate) fn schedule_job_creations(&mut self, calendar: &mut Calendar) {
        for job in &self.cluster.jobs {
            if let Some(spec) = self.model.job_spec(job.deployment) {
                calendar.schedule(spec.created, Event::Job(job.deployment));
            }
        }
    }

    /// Schedules the exit of a Job pod's containers, which have just started to run.
    pub(crate) fn on_job_pod_running(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        let Some(spec) = self.model.job_spec(state.deployment) else { return };
        let mut draw = self.key.draw(RUN_TIME_STREAM, state.entity(), u64::from(state.generation()));
        let finishes_at = now + spec.run_time.duration(&mut draw);
        calendar.schedule(finishes_at, Event::Pod(pod, state.generation(), PodStep::Stopped));
    }
}
