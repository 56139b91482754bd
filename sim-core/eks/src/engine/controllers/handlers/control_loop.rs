//! The control loop that all controllers share, and the dispatch of committed writes and responses to their handlers:
//!
//! ```text
//! change -> watch event -> work queue -> a worker syncs the key -> request -> client rate limit
//!    ^                         ^---- backoff of the key <- error <- response <- API call
//!    '---------------------------------------------------------- committed <------'
//! ```
//!
//! Some requests, such as taints, evictions and bindings, are not part of a sync. If they fail, they are retried after
//! a delay.

use crate::api_op::{ApiOp, Caller, Outcome};
use crate::cause::Cause;
use crate::engine::api_server::state::ApiLayer;
use crate::engine::cluster::{ClusterState, WatchedObject};
use crate::engine::controllers::state::{Controllers, DelayedSync};
use crate::engine::controllers::timeline_events::EventRecorder;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::{Component, Controller, ReplicaSetId, VolumeId, WorkloadId};
use crate::model::Model;
use sim_kernel::{RunKey, SimTime};

/// The handler that schedules the controllers' periodic checks and delayed syncs, the creation of Jobs and DaemonSets,
/// and the exit of a Job's pods.
pub(crate) struct ControllerTimers<'a> {
    pub(super) model: &'a Model,
    pub(super) key: RunKey,
    pub(super) api: &'a ApiLayer,
    pub(super) cluster: &'a ClusterState,
    pub(super) controllers: &'a mut Controllers,
}

impl World {
    #[inline]
    pub(crate) fn controller_timers(&mut self) -> ControllerTimers<'_> {
        ControllerTimers {
            model: &self.model,
            key: self.key,
            api: &self.api,
            cluster: &self.cluster,
            controllers: &mut self.controllers,
        }
    }

    /// Starts the controllers of a component that has elected a new leader. The controllers list all objects again, and
    /// inherit no state from the previous leader. At time 0, each periodic timer starts at a random point in its
    /// period.
    pub(crate) fn on_started_leading(&mut self, now: SimTime, component: Component, calendar: &mut Calendar) {
        let Some((_, generation)) = self.api.leader(component) else { return };
        self.controllers.on_stopped_leading(&self.model, &self.api, component);
        match component {
            Component::ControllerManager => {
                self.start_node_lifecycle_controller(now, generation, calendar);
                self.start_deployment_and_replica_set_controllers(now, calendar);
                self.start_daemon_set_controller(now, calendar);
                self.start_endpoint_slice_controller(now, calendar);
                self.controller_timers().start_hpa_controller(now, generation, calendar);
                self.controller_timers().start_pod_gc(now, generation, calendar);
                self.start_attach_detach_controller(now, calendar);
                self.start_job_controller(now, calendar);
                self.controllers.clients[Controller::Drain.index()].cancel_timer();
                self.send_queued_controller_requests(now, Controller::Drain, calendar);
            }
            Component::CloudControllerManager => {
                self.controller_timers().start_cloud_node_controller(now, generation, calendar);
                self.start_fargate_scheduler(now, calendar);
            }
            Component::Scheduler => self.start_scheduler(now, calendar),
        }
    }

    /// Updates the cluster state after etcd has committed a write. The match has no wildcard, so that every new kind of
    /// request must be given its effect here.
    pub(crate) fn on_cluster_write_committed(
        &mut self,
        now: SimTime,
        op: ApiOp,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        match op {
            ApiOp::RenewLease(node) => self.on_heartbeat_committed(now, node),
            ApiOp::CreatePod(_) | ApiOp::CreateStatefulPod(_) | ApiOp::CreateJobPod(_) | ApiOp::CreateDaemonPod(..)
                if self.requeue_if_over_quota(now, op, cause, calendar) => {}
            ApiOp::ReportStatus(node) => {
                self.on_heartbeat_committed(now, node);
                self.on_node_status_updated(now, node, calendar);
                self.on_volumes_in_use_reported(now, node, calendar);
            }
            ApiOp::RegisterNode(node) => {
                self.on_heartbeat_committed(now, node);
                self.on_node_registered(now, node, calendar);
            }
            ApiOp::ReportPodReady(pod) => {
                self.on_pod_start_reported(now, pod);
                self.set_pod_readiness(now, pod, true, calendar);
            }
            ApiOp::ReportPodUnready(pod) => self.set_pod_readiness(now, pod, false, calendar),
            ApiOp::RemovePod(pod) | ApiOp::ForceDeletePod(pod) | ApiOp::DeletePodNow(pod) => {
                self.remove_pod_object(now, pod, cause, calendar)
            }
            ApiOp::MarkNotReady(node) => self.on_node_marked_unknown(now, node, cause, calendar),
            ApiOp::MarkPodNotReady(pod, node) => self.on_pod_marked_not_ready(now, pod, node, calendar),
            ApiOp::RemoveTaints(node) => self.on_node_untainted(now, node, calendar),
            ApiOp::TaintNoExecute(node) => self.on_no_execute_taint_added(now, node, cause, calendar),
            ApiOp::DeletePod(pod, _) | ApiOp::DeleteReplica(pod, _) => {
                self.cluster_autoscaler.on_pod_deleted(&self.model, cause);
                self.mark_pod_deleted(now, pod, cause, calendar);
            }
            ApiOp::CreatePod(set) => self.on_replica_created(now, set, cause, calendar),
            ApiOp::CreateJobPod(id) => self.on_job_pod_created(now, id, cause, calendar),
            ApiOp::UntrackPod(_) => {} // This removes the Job tracking finalizer, which is not modeled.
            ApiOp::ReportJob(id) => self.on_job_status_updated(now, id, calendar),
            ApiOp::DeleteJob(id) => self.on_job_deleted(now, id, cause, calendar),
            ApiOp::CreateStatefulPod(set) => self.on_stateful_pod_created(now, set, cause, calendar),
            ApiOp::DeleteStatefulPod(pod, _) => self.mark_pod_deleted(now, pod, cause, calendar),
            ApiOp::ReportStatefulSet(set) => self.workload_updater().on_stateful_set_status_updated(now, set),
            ApiOp::AttachVolume(id, node) => self.volume_operations().on_attach_requested(now, id, node, calendar),
            ApiOp::ReportAttached(id, node) => self.on_volume_reported_attached(now, id, node, calendar),
            ApiOp::DetachVolume(id, node) => self.volume_operations().on_detach_requested(now, id, node, calendar),
            ApiOp::CreateDaemonPod(id, node) => self.on_daemon_pod_created(now, id, node, calendar),
            ApiOp::ReportDaemonSet(id) => self.workload_updater().on_daemon_set_status_updated(now, id),
            ApiOp::ReportReplicaSet(set) => self.on_replica_set_status_updated(now, set, calendar),
            ApiOp::ScaleReplicaSet(set, size) => self.on_replica_set_scaled(now, set, size, calendar),
            ApiOp::CreateReplicaSet(deployment, size) => self.on_replica_set_created(now, deployment, size, calendar),
            ApiOp::ReportDeployment(deployment) => {
                self.workload_updater().on_deployment_status_updated(now, deployment)
            }
            ApiOp::UpdateEndpointSlice(deployment, slice) => {
                self.on_endpoint_slice_updated(now, deployment, slice, calendar);
            }
            ApiOp::ScaleDeployment(deployment, count) => {
                self.on_hpa_scale_committed(now, deployment, count, cause, calendar)
            }
            ApiOp::CordonNode(node) => self.on_node_cordoned(node),
            ApiOp::UncordonNode(node) => self.on_node_uncordoned(now, node, calendar),
            ApiOp::SetOutOfService(node, is_out_of_service) => {
                self.on_out_of_service_taint_changed(now, node, is_out_of_service, cause, calendar)
            }
            ApiOp::EvictPod(pod) => self.on_pod_evicted(now, pod, cause, calendar),
            ApiOp::DeleteNode(node) => self.on_node_deleted(now, node, cause, calendar),
            ApiOp::BindPod(pod, node) => self.on_pod_bound(now, pod, node, calendar),
            ApiOp::BindToMicroVm(pod, node) => self.on_pod_bound_to_micro_vm(now, pod, node, calendar),
            ApiOp::NominatePod(_) => {} // The scheduler has already recorded the nomination.
            ApiOp::RenewLeadership(..) | ApiOp::ReadLeadership(..) | ApiOp::AcquireLeadership(..) => {}
            ApiOp::ReportPodStarted(pod) => self.on_pod_start_reported(now, pod),
            ApiOp::ReportPodFinished(pod) => self.on_terminal_pod_status_committed(now, pod, calendar),
            ApiOp::SubmitPod(row) => self.create_trace_pod(now, row, cause, calendar),
            ApiOp::DeleteAnyPod(pod) => self.mark_pod_deleted(now, pod, cause, calendar),
            ApiOp::DeleteFinishedPod(pod) => self.remove_pod_object(now, pod, cause, calendar),
            ApiOp::Exec(_)
            | ApiOp::Get(_)
            | ApiOp::List(_)
            | ApiOp::Apply(_)
            | ApiOp::ReadMetrics(_)
            | ApiOp::Workload(..) => {}
            ApiOp::ListWatched(_) | ApiOp::BeginWatches(_) | ApiOp::FillInformers(..) => {}
        }
    }

    /// Passes the outcome of a request to the controller or kubelet that sent it.
    pub(crate) fn on_controller_or_kubelet_response(
        &mut self,
        now: SimTime,
        op: ApiOp,
        outcome: Outcome,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        if let Some(controller) = op.controller() {
            self.controllers.clients[controller.index()].finish_request();
            self.on_controller_response(now, op, outcome, cause, calendar);
            self.send_queued_controller_requests(now, controller, calendar);
        } else if let ApiOp::ReportPodReady(pod)
        | ApiOp::ReportPodUnready(pod)
        | ApiOp::ReportPodStarted(pod)
        | ApiOp::ReportPodFinished(pod)
        | ApiOp::RemovePod(pod) = op
        {
            self.on_pod_status_response(now, pod, outcome, calendar);
        }
    }

    /// Passes the outcome of a controller's request to the sync that sent the request. If the request failed and is not
    /// part of a sync, it is retried.
    fn on_controller_response(
        &mut self,
        now: SimTime,
        op: ApiOp,
        outcome: Outcome,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let succeeded = outcome == Outcome::Succeeded;
        match op {
            ApiOp::EvictPod(pod) => self.on_eviction_response(now, pod, outcome, calendar),
            _ if outcome == Outcome::Abandoned => {} // The caller is no longer waiting.
            ApiOp::CreatePod(set) | ApiOp::DeleteReplica(_, set) | ApiOp::ReportReplicaSet(set) => {
                self.on_replica_set_or_stateful_set_response(now, set, succeeded, calendar);
            }
            ApiOp::CreateStatefulPod(set) | ApiOp::DeleteStatefulPod(_, set) | ApiOp::ReportStatefulSet(set) => {
                self.on_replica_set_or_stateful_set_response(now, set, succeeded, calendar);
            }
            ApiOp::CreateJobPod(id) | ApiOp::ReportJob(id) | ApiOp::DeleteJob(id) => {
                self.on_job_response(now, id, succeeded, calendar);
            }
            ApiOp::AttachVolume(id, _) | ApiOp::ReportAttached(id, _) | ApiOp::DetachVolume(id, _) => {
                self.finish_controller_sync(now, Controller::AttachDetach, id.0, succeeded, calendar);
            }
            ApiOp::ScaleReplicaSet(set, _) => {
                let deployment = self.cluster.replica_sets[set.index()].deployment;
                self.on_deployment_response(now, deployment, succeeded, calendar);
            }
            ApiOp::CreateDaemonPod(..) | ApiOp::ReportDaemonSet(_) => {
                self.on_daemon_set_response(now, op, succeeded, calendar);
            }
            ApiOp::CreateReplicaSet(deployment, _) | ApiOp::ReportDeployment(deployment) => {
                self.on_deployment_response(now, deployment, succeeded, calendar)
            }
            ApiOp::ReadMetrics(deployment) => self.on_hpa_metrics_response(now, deployment, succeeded, calendar),
            ApiOp::ScaleDeployment(deployment, _) => self.finish_hpa_sync(now, deployment, calendar),
            ApiOp::UpdateEndpointSlice(deployment, _) => {
                self.on_endpoint_slice_response(now, deployment, succeeded, calendar)
            }
            ApiOp::MarkNotReady(_) | ApiOp::MarkPodNotReady(..) | ApiOp::RemoveTaints(_) => {
                self.on_node_update_response(now, op, succeeded, calendar);
            }
            _ if succeeded => {}
            ApiOp::TaintNoExecute(node) => {
                self.controllers.node_lifecycle.requeue_for_tainting(node);
                self.controller_timers().schedule_taint_poll(now, calendar);
            }
            ApiOp::BindPod(pod, node) => self.on_binding_failed(now, pod, node, calendar),
            _ => {
                let controller = op.controller().expect("the request is a controller's");
                if is_client_running(&self.api, controller) {
                    self.controllers.clients[controller.index()].retry_after_delay(now, (op, cause));
                }
            }
        }
    }

    /// Queues a request in the API client of the controller that `op` belongs to. The request is dropped if that
    /// controller has no leader.
    pub(crate) fn queue_controller_request(&mut self, now: SimTime, op: ApiOp, cause: Cause, calendar: &mut Calendar) {
        let controller = op.controller().expect("the request is a controller's");
        if is_client_running(&self.api, controller) {
            self.controllers.clients[controller.index()].push((op, cause));
            self.send_queued_controller_requests(now, controller, calendar);
        }
    }

    /// Handles the timer of a controller's API client. Sends as many queued requests as the rate limiter allows.
    pub(crate) fn on_controller_client_timer(
        &mut self,
        now: SimTime,
        controller: Controller,
        generation: u32,
        calendar: &mut Calendar,
    ) {
        if self.api.is_current_leader(controller.component(), generation)
            && self.controllers.clients[controller.index()].take_timer_if_due(now)
        {
            self.send_queued_controller_requests(now, controller, calendar);
        }
    }

    fn send_queued_controller_requests(&mut self, now: SimTime, controller: Controller, calendar: &mut Calendar) {
        let component = controller.component();
        let Some((server, generation)) = self.api.leader(component) else { return };
        while let Some((op, cause)) = self.controllers.clients[controller.index()].next(now) {
            self.send_api_request(now, Caller::Component(component, server), op, cause, calendar);
        }
        if let Some(at) = self.controllers.clients[controller.index()].set_timer(now) {
            calendar.schedule(at, Event::Dispatch(controller, generation));
        }
    }

    /// Sends a watch event to a controller. After the watch delay, `key` is added to the controller's work queue.
    pub(super) fn notify_controller(
        &mut self,
        now: SimTime,
        controller: Controller,
        key: u32,
        calendar: &mut Calendar,
    ) {
        let Some((_, generation)) = self.api.leader(controller.component()) else { return };
        if self.controllers.work_queues[controller.index()].mark_event_in_flight(key) {
            let observed_at = now + self.draw_watch_delay(WatchedObject::WorkQueueKey(controller, key));
            calendar.schedule(observed_at, Event::Work(controller, key, generation));
        }
    }

    /// Adds a key to a controller's work queue, unless the leader has changed since the event was scheduled.
    pub(crate) fn on_work_queue_key_due(
        &mut self,
        now: SimTime,
        controller: Controller,
        key: u32,
        generation: u32,
        calendar: &mut Calendar,
    ) {
        if self.api.is_current_leader(controller.component(), generation) {
            self.controllers.work_queues[controller.index()].add(key);
            self.run_controller_workers(now, controller, calendar);
        }
    }

    /// Syncs queued keys while the controller has a free worker.
    pub(super) fn run_controller_workers(&mut self, now: SimTime, controller: Controller, calendar: &mut Calendar) {
        while let Some(key) = self.controllers.work_queues[controller.index()].take() {
            let has_requests_in_flight = match controller {
                Controller::ReplicaSet => self.sync_replica_set(now, ReplicaSetId(key), calendar),
                Controller::DaemonSet => self.sync_daemon_set(now, WorkloadId(key), calendar),
                Controller::Job => self.sync_job(now, WorkloadId(key), calendar),
                Controller::StatefulSet => self.sync_stateful_set(now, ReplicaSetId(key), calendar),
                Controller::AttachDetach => self.sync_volume(now, VolumeId(key), calendar),
                Controller::NodeLifecycle => self.sync_node_health(now, key, calendar),
                Controller::HorizontalPodAutoscaler => self.sync_hpa(now, WorkloadId(key), calendar),
                Controller::EndpointSlice => self.sync_endpoint_slices(now, WorkloadId(key), calendar),
                Controller::Deployment => self.sync_deployment(now, WorkloadId(key), calendar),
                _ => unreachable!("no other controller has a work queue"),
            };
            if !has_requests_in_flight {
                self.controllers.work_queues[controller.index()].mark_done(key, true);
            }
        }
    }

    /// Ends a sync whose requests have all completed. If any request failed, requeues the key with backoff.
    pub(super) fn finish_controller_sync(
        &mut self,
        now: SimTime,
        controller: Controller,
        key: u32,
        succeeded: bool,
        calendar: &mut Calendar,
    ) {
        if self.api.leader(controller.component()).is_none() {
            return;
        }
        if let Some(backoff) = self.controllers.work_queues[controller.index()].mark_done(key, succeeded) {
            // Add a random watch delay as jitter. Otherwise keys that fail together would be retried at the same
            // instant.
            let retry_at = now + backoff + self.draw_watch_delay(WatchedObject::WorkQueueKey(controller, key));
            self.controller_timers().enqueue_key_at(now, controller, key, retry_at, calendar);
        }
        self.run_controller_workers(now, controller, calendar);
    }

    /// Returns the recorder of the controllers' timeline events.
    pub(super) fn controller_event_recorder(&mut self) -> EventRecorder<'_> {
        EventRecorder {
            model: &self.model,
            cluster: &mut self.cluster,
            controllers: &self.controllers,
            metrics: &mut self.metrics,
        }
    }
}

impl ControllerTimers<'_> {
    /// Schedules `key` to be added to a controller's work queue at the time `at`, like `AddAfter` in client-go. Does
    /// nothing if the key is already scheduled for an earlier time.
    pub(super) fn enqueue_key_at(
        &mut self,
        now: SimTime,
        controller: Controller,
        key: u32,
        at: SimTime,
        calendar: &mut Calendar,
    ) {
        if at <= now {
            return;
        }
        let Some((_, generation)) = self.api.leader(controller.component()) else { return };
        let entry = self.controllers.delayed_syncs.entry((controller.index(), key));
        let next = entry.or_insert(DelayedSync { due_at: now, generation });
        let is_still_scheduled = next.generation == generation && next.due_at > now;
        if !is_still_scheduled || next.due_at > at {
            *next = DelayedSync { due_at: at, generation };
            calendar.schedule(at, Event::Work(controller, key, generation));
        }
    }
}

/// Returns whether a controller's client accepts requests. `kubectl drain` runs without a leader.
fn is_client_running(api: &ApiLayer, controller: Controller) -> bool {
    api.leader(controller.component()).is_some() || controller == Controller::Drain
}
