//! The pods of a trace, as one client in the cluster submits them:
//!
//! ```text
//! its time -> SubmitPod -> created -> scheduled -> started -> (its duration) -> Stopped -> ReportPodFinished: its room
//!                ^-- a pause -- an error                                                     is free
//!          the client hears -> DeleteFinishedPod: gone
//! ```
//!
//! The pods are bare: nobody replaces one that is lost, no service stands in front of them, and they have no readiness
//! probe. The client has one connection for all its requests, and does not hold back.

use crate::api_op::{ApiOp, Caller, Outcome};
use crate::cause::Cause;
use crate::engine::clients::connections::Owner;
use crate::engine::cluster::pod::{Object, Owner as PodOwner, Pod, PodChange};
use crate::engine::event::steps::PodStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::{PodId, WorkloadId};
use sim_kernel::{Purpose, SimTime};

const RETRY: Purpose = Purpose::new("submitter/retry");

impl World {
    /// The client waits for the time of the first pod.
    pub(crate) fn pod_trace_begins(&mut self, calendar: &mut Calendar) {
        let plan = self.model.clone();
        let Some(first) = plan.pod_trace.as_ref().and_then(|trace| trace.rows.first()) else { return };
        let connection = self.open_from_start(Owner::Submitter, self.origin_of_submitter(), calendar);
        self.clients.submitter.begins(connection, plan.pod_trace.as_ref().map_or(0, |trace| trace.rows.len()));
        calendar.schedule(first.arrival, Event::PodArrives(0));
    }

    /// The time of a row of the trace has come.
    pub(crate) fn pod_arrives(&mut self, now: SimTime, row: u32, calendar: &mut Calendar) {
        let plan = self.model.clone();
        let rows = plan.pod_trace.as_ref().map_or(&[][..], |trace| &trace.rows);
        if let Some(next) = rows.get(row as usize + 1) {
            calendar.schedule(next.arrival, Event::PodArrives(row + 1));
        }
        self.submit(now, row, None, calendar);
    }

    /// The client submits the pod of a row, for the first time or again.
    pub(crate) fn submit(&mut self, now: SimTime, row: u32, cause: Cause, calendar: &mut Calendar) {
        self.call(now, Caller::Submitter(row), ApiOp::SubmitPod(row), cause, calendar);
    }

    /// The pod of a row is created, unless an earlier try that seemed to fail has created it.
    pub(crate) fn pod_is_submitted(&mut self, now: SimTime, row: u32, cause: Cause, calendar: &mut Calendar) {
        if !self.clients.submitter.creates(row) {
            return;
        }
        let Some(trace) = &self.model.pod_trace else { return };
        let planned = &trace.rows[row as usize];
        let pod = PodId(self.cluster.pods.len() as u32);
        let deployment = WorkloadId(trace.first_shape + planned.shape);
        self.cluster.pods.push(Pod::bare(deployment, row, now, cause));
        self.gate_may_be_set(now, pod, calendar);
        self.cluster.probe.pod_is_created(now);
        self.scheduler_hears(now, pod, calendar);
    }

    /// A bare pod runs, or a Job's: it will have done its work after its duration.
    pub(crate) fn work_begins(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        if state.owner() == PodOwner::Job {
            return self.job_work_begins(now, pod, calendar);
        }
        let Some(row) = state.row() else { return };
        let Some(trace) = &self.model.pod_trace else { return };
        let done = now + trace.rows[row as usize].duration;
        calendar.schedule(done, Event::Pod(pod, state.life(), PodStep::Stopped));
    }

    /// The API knows that a pod has done its work, or that its kubelet has evicted it: its room is free, and whoever made it
    /// will hear of it. A StatefulSet and a DaemonSet delete a pod that has failed before they make another.
    pub(crate) fn pod_has_finished(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        let (deployment, story) = (state.deployment, state.story);
        if state.object() != Object::Bound {
            return;
        }
        if state.is_daemon() || self.cluster.stateful_index(deployment).is_some() {
            return self.pod_is_deleted(now, pod, story, calendar);
        }
        self.pod_changes(now, pod, PodChange::Finished, story, calendar);
    }

    /// The client has heard that a pod of its is done, or tries again: it deletes it.
    pub(crate) fn finish_is_seen(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        let (Object::Finished, Some(row)) = (state.object(), state.row()) else { return };
        self.call(now, Caller::Submitter(row), ApiOp::DeleteFinishedPod(pod), None, calendar);
    }

    /// A request of the client has ended; one that failed is sent again after a pause.
    pub(crate) fn submitter_answered(
        &mut self,
        now: SimTime,
        caller: Caller,
        op: ApiOp,
        outcome: Outcome,
        calendar: &mut Calendar,
    ) {
        if !outcome.is_error() || matches!(caller, Caller::Churn(_)) {
            return; // a load test goes on with the next pod
        }
        let (entity, ordinal) = self.identity(caller);
        let share = self.key.draw(RETRY, entity, ordinal).uniform();
        let again = now + self.model.parameters.pod_trace.retry_backoff.scaled(1.0 + share);
        match op {
            ApiOp::SubmitPod(row) => calendar.schedule(again, Event::SubmitAgain(row)),
            ApiOp::DeleteFinishedPod(pod) => {
                let life = self.cluster.pods[pod.index()].life();
                calendar.schedule(again, Event::Pod(pod, life, PodStep::FinishSeen));
            }
            _ => {}
        }
    }
}
