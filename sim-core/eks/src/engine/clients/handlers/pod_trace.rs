//! Replays a pod trace, which lists the arrival time and duration of each pod. One client in the cluster submits the
//! pods:
//!
//! ```text
//! arrival -> SubmitPod -> created -> scheduled -> started -> (its duration) -> Stopped -> ReportPodFinished
//!               ^-- backoff -- error
//! the client observes the finished pod -> DeleteFinishedPod: removed
//! ```
//!
//! The pods are bare: they have no controller, Service or readiness probe. The client has no rate limit.

use crate::api_op::{ApiOp, Caller, Outcome};
use crate::cause::Cause;
use crate::engine::clients::connections::ConnectionOwner;
use crate::engine::clients::load_generator::pod_submitter_origin;
use crate::engine::cluster::pod::{Owner as PodOwner, Pod, PodChange, PodObjectState};
use crate::engine::event::steps::PodStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::{PodId, WorkloadId};
use sim_kernel::{SimTime, StreamId};

const RETRY_JITTER_STREAM: StreamId = StreamId::new("submitter/retry");

impl World {
    /// Connects the client that submits the pod trace, and schedules the arrival of the first pod.
    pub(crate) fn start_pod_trace(&mut self, calendar: &mut Calendar) {
        let model = self.model.clone();
        let Some(trace) = &model.pod_trace else { return };
        let Some(first) = trace.rows.first() else { return };
        let connection =
            self.open_initial_connection(ConnectionOwner::Submitter, pod_submitter_origin(&self.model), calendar);
        self.clients.load_generator.initialize(connection, trace.rows.len());
        calendar.schedule(first.arrival, Event::PodArrives(0));
    }

    /// Submits the pod of a trace row, and schedules the next arrival.
    pub(crate) fn on_trace_pod_arrival(&mut self, now: SimTime, row: u32, calendar: &mut Calendar) {
        let model = self.model.clone();
        let rows = model.pod_trace.as_ref().map_or(&[][..], |trace| &trace.rows);
        if let Some(next) = rows.get(row as usize + 1) {
            calendar.schedule(next.arrival, Event::PodArrives(row + 1));
        }
        self.submit_trace_pod(now, row, None, calendar);
    }

    /// Sends the request that creates the pod of a trace row.
    pub(crate) fn submit_trace_pod(&mut self, now: SimTime, row: u32, cause: Cause, calendar: &mut Calendar) {
        self.send_api_request(now, Caller::Submitter(row), ApiOp::SubmitPod(row), cause, calendar);
    }

    /// Creates the pod of a trace row. Does nothing if the pod was already created, which happens when the client
    /// retries a request that had in fact been committed.
    pub(crate) fn create_trace_pod(&mut self, now: SimTime, row: u32, cause: Cause, calendar: &mut Calendar) {
        if !self.clients.load_generator.mark_created(row) {
            return;
        }
        let Some(trace) = &self.model.pod_trace else { return };
        let trace_row = &trace.rows[row as usize];
        let pod = PodId(self.cluster.pods.len() as u32);
        let workload = WorkloadId(trace.first_shape + trace_row.shape);
        self.cluster.pods.push(Pod::bare(workload, row, now, cause));
        self.pod_admission().initialize_new_pod(now, pod, calendar);
        self.metrics.cluster_mut().on_pod_created(now);
        self.notify_scheduler(now, pod, calendar);
    }

    /// Schedules the completion of a bare pod or Job pod that has started.
    pub(crate) fn schedule_pod_completion(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        if state.owner() == PodOwner::Job {
            return self.controller_timers().on_job_pod_running(now, pod, calendar);
        }
        let Some(row) = state.row() else { return };
        let Some(trace) = &self.model.pod_trace else { return };
        let finishes_at = now + trace.rows[row as usize].duration;
        calendar.schedule(finishes_at, Event::Pod(pod, state.generation(), PodStep::Stopped));
    }

    /// Applies the committed final status of a pod that has completed, or that its kubelet has evicted. Frees the pod's
    /// resources and notifies the pod's owner.
    ///
    /// If the pod belongs to a StatefulSet or DaemonSet, it is deleted instead, because these controllers must delete a
    /// failed pod before they can replace it.
    pub(crate) fn on_terminal_pod_status_committed(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        let (workload, cause) = (state.deployment, state.story);
        if state.object() != PodObjectState::Bound {
            return;
        }
        if state.is_daemon() || self.cluster.stateful_set_index(workload).is_some() {
            return self.mark_pod_deleted(now, pod, cause, calendar);
        }
        self.on_pod_changed(now, pod, PodChange::Finished, cause, calendar);
    }

    /// Sends the request to delete a finished pod of the pod trace. This runs when the submitting client observes that
    /// the pod has finished, and again after each failed deletion.
    pub(crate) fn delete_finished_trace_pod(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        let (PodObjectState::Finished, Some(row)) = (state.object(), state.row()) else { return };
        self.send_api_request(now, Caller::Submitter(row), ApiOp::DeleteFinishedPod(pod), None, calendar);
    }

    /// Handles the outcome of a request from the client that submits the pod trace. A failed request is retried after a
    /// backoff.
    pub(crate) fn on_load_generator_response(
        &mut self,
        now: SimTime,
        caller: Caller,
        op: ApiOp,
        outcome: Outcome,
        calendar: &mut Calendar,
    ) {
        if !outcome.is_error() || matches!(caller, Caller::Churn(_)) {
            return; // the load test client that deletes pods does not retry
        }
        let (entity, ordinal) = self.callers().next_request_rng_key(caller);
        let jitter = self.key.draw(RETRY_JITTER_STREAM, entity, ordinal).uniform();
        let retry_at = now + self.model.parameters.pod_trace.retry_backoff.scaled(1.0 + jitter);
        match op {
            ApiOp::SubmitPod(row) => calendar.schedule(retry_at, Event::ResubmitTracePod(row)),
            ApiOp::DeleteFinishedPod(pod) => {
                let generation = self.cluster.pods[pod.index()].generation();
                calendar.schedule(retry_at, Event::Pod(pod, generation, PodStep::FinishSeen));
            }
            _ => {}
        }
    }
}
