//! The control loop that all controllers share, and the dispatch of committed writes and responses to their handlers:
//!
//! ```text
//! change -> watch event -> work queue -> a worker syncs the key -> request -> client rate limit
//!    ^                         ^---- backoff of the key <- error <- response <- API call
//!    '---------------------------------------------------------- committed <------'
//! ```
//!
//! Failed requests that belong to no work queue key (taints, evictions, bindings) are retried after a delay.

use crate::api_op::{ApiOp, Caller, Outcome};
use crate::cause::Cause;
use crate::engine::api_server::fleet::Kind;
use crate::engine::cluster::{Watcher, client_rate};
use crate::engine::controllers::events::EventRecorder;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::{Component, Controller, ReplicaSetId, VolumeId, WorkloadId};
use sim_kernel::SimTime;

impl World {
    /// Starts the controllers of a component's new leader, from fresh lists and without the previous leader's state. At
    /// time 0 their periodic timers start at a random phase.
    pub(crate) fn component_acts(&mut self, now: SimTime, component: Component, calendar: &mut Calendar) {
        let Some((_, generation)) = self.leader(component) else { return };
        self.component_stops(component);
        match component {
            Component::ControllerManager => {
                self.node_lifecycle_begins(now, generation, calendar);
                self.deployments_begin(now, calendar);
                self.daemon_sets_begin(now, calendar);
                self.endpoint_slices_begin(now, calendar);
                self.autoscalers_begin(now, generation, calendar);
                self.pod_gc_begins(now, generation, calendar);
                self.attach_detach_begins(now, calendar);
                self.jobs_begin(now, calendar);
                self.cluster.clients[Controller::Drain.index()].forget_alarm();
                self.send_orders(now, Controller::Drain, calendar);
            }
            Component::CloudControllerManager => {
                self.cloud_nodes_begin(now, generation, calendar);
                self.fargate_begins(now, calendar);
            }
            Component::Scheduler => self.scheduler_begins(now, calendar),
        }
    }

    /// Drops the queued requests and keys of a component that has lost its leader.
    pub(crate) fn component_stops(&mut self, component: Component) {
        let is_lost = |each: &Controller| each.component() == component && *each != Controller::Drain;
        let parameters = self.parameters_of(self.kind_of_leader(component));
        for controller in Controller::ALL.into_iter().filter(is_lost) {
            let (rate, burst) = client_rate(&parameters, controller);
            self.cluster.clients[controller.index()].clear(rate, burst);
            self.cluster.work[controller.index()].clear();
        }
        if component == Component::ControllerManager {
            self.cluster.marking.clear();
        }
    }

    /// Returns the instance kind that a component's leader runs on, or the control plane's kind if there is no leader.
    pub(crate) fn kind_of_leader(&self, component: Component) -> Kind {
        self.leader(component).map_or(self.api.fleet.kind(), |(server, _)| self.api.fleet.at(server).kind)
    }

    /// Applies a write that etcd has committed to the cluster state.
    pub(crate) fn cluster_committed(&mut self, now: SimTime, op: ApiOp, cause: Cause, calendar: &mut Calendar) {
        match op {
            ApiOp::RenewLease(node) => self.heartbeat(now, node),
            ApiOp::CreatePod(_) | ApiOp::CreateStatefulPod(_) | ApiOp::CreateJobPod(_) | ApiOp::CreateDaemonPod(..)
                if self.quota_was_taken(now, op, cause, calendar) => {}
            ApiOp::ReportStatus(node) => {
                self.heartbeat(now, node);
                self.node_reports(now, node, calendar);
                self.volumes_in_use_are_told(now, node, calendar);
            }
            ApiOp::RegisterNode(node) => {
                self.heartbeat(now, node);
                self.node_registers(now, node, calendar);
            }
            ApiOp::ReportPodReady(pod) => {
                self.start_is_reported(now, pod);
                self.readiness_changes(now, pod, true, calendar);
            }
            ApiOp::ReportPodUnready(pod) => self.readiness_changes(now, pod, false, calendar),
            ApiOp::RemovePod(pod) | ApiOp::ForceDeletePod(pod) | ApiOp::DeletePodNow(pod) => {
                self.pod_goes(now, pod, cause, calendar)
            }
            ApiOp::MarkNotReady(node) => self.node_is_given_up(now, node, cause, calendar),
            ApiOp::MarkPodNotReady(pod, node) => self.pod_is_marked(now, pod, node, calendar),
            ApiOp::RemoveTaints(node) => self.node_is_untainted(now, node, calendar),
            ApiOp::TaintNoExecute(node) => self.node_is_tainted(now, node, cause, calendar),
            ApiOp::DeletePod(pod, _) | ApiOp::DeleteReplica(pod, _) => {
                self.cluster_autoscaler.on_pod_deleted(&self.model, cause);
                self.pod_is_deleted(now, pod, cause, calendar);
            }
            ApiOp::CreatePod(set) => self.pod_is_created(now, set, cause, calendar),
            ApiOp::CreateJobPod(id) => self.job_pod_is_created(now, id, cause, calendar),
            ApiOp::UntrackPod(_) => {} // This removes the finalizer, which is not modeled.
            ApiOp::ReportJob(id) => self.job_is_reported(now, id, calendar),
            ApiOp::DeleteJob(id) => self.job_is_deleted(now, id, cause, calendar),
            ApiOp::CreateStatefulPod(set) => self.stateful_pod_is_created(now, set, cause, calendar),
            ApiOp::DeleteStatefulPod(pod, _) => self.pod_is_deleted(now, pod, cause, calendar),
            ApiOp::ReportStatefulSet(set) => self.stateful_set_is_reported(now, set),
            ApiOp::AttachVolume(id, node) => self.volume_is_to_attach(now, id, node, calendar),
            ApiOp::ReportAttached(id, node) => self.volume_is_told(now, id, node, calendar),
            ApiOp::DetachVolume(id, node) => self.volume_is_to_detach(now, id, node, calendar),
            ApiOp::CreateDaemonPod(id, node) => self.daemon_is_created(now, id, node, calendar),
            ApiOp::ReportDaemonSet(id) => self.daemon_set_is_reported(now, id),
            ApiOp::ReportReplicaSet(set) => self.replica_set_is_reported(now, set, calendar),
            ApiOp::ScaleReplicaSet(set, size) => self.replica_set_is_scaled(now, set, size, calendar),
            ApiOp::CreateReplicaSet(deployment, size) => self.replica_set_is_created(now, deployment, size, calendar),
            ApiOp::ReportDeployment(deployment) => self.deployment_is_reported(now, deployment),
            ApiOp::UpdateEndpointSlice(deployment, slice) => {
                self.endpoint_slice_is_written(now, deployment, slice, calendar);
            }
            ApiOp::ScaleDeployment(deployment, count) => {
                self.deployment_is_scaled(now, deployment, count, cause, calendar)
            }
            ApiOp::CordonNode(node) => self.node_is_cordoned(node),
            ApiOp::UncordonNode(node) => self.node_is_uncordoned(now, node, calendar),
            ApiOp::SetOutOfService(node, out) => self.node_is_put_out(now, node, out, cause, calendar),
            ApiOp::EvictPod(pod) => self.pod_is_evicted(now, pod, cause, calendar),
            ApiOp::DeleteNode(node) => self.node_is_deleted(now, node, cause, calendar),
            ApiOp::BindPod(pod, node) => self.pod_is_bound(now, pod, node, calendar),
            ApiOp::BindToMicroVm(pod, node) => self.pod_is_bound_to_micro_vm(now, pod, node, calendar),
            ApiOp::NominatePod(_) => {} // The scheduler has already recorded the nomination.
            ApiOp::RenewLeadership(..) | ApiOp::ReadLeadership(..) | ApiOp::AcquireLeadership(..) => {}
            ApiOp::ReportPodStarted(pod) => self.start_is_reported(now, pod),
            ApiOp::ReportPodFinished(pod) => self.pod_has_finished(now, pod, calendar),
            ApiOp::SubmitPod(row) => self.pod_is_submitted(now, row, cause, calendar),
            ApiOp::DeleteAnyPod(pod) => self.pod_is_deleted(now, pod, cause, calendar),
            ApiOp::DeleteFinishedPod(pod) => self.pod_goes(now, pod, cause, calendar),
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
    pub(crate) fn cluster_answered(
        &mut self,
        now: SimTime,
        op: ApiOp,
        outcome: Outcome,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        if let Some(controller) = op.controller() {
            self.cluster.clients[controller.index()].ended();
            self.order_answered(now, op, outcome, cause, calendar);
            self.send_orders(now, controller, calendar);
        } else if let ApiOp::ReportPodReady(pod)
        | ApiOp::ReportPodUnready(pod)
        | ApiOp::ReportPodStarted(pod)
        | ApiOp::ReportPodFinished(pod)
        | ApiOp::RemovePod(pod) = op
        {
            self.pod_report_ended(now, pod, outcome, calendar);
        }
    }

    /// Passes the outcome of a controller's request to its sync, or retries the request.
    fn order_answered(&mut self, now: SimTime, op: ApiOp, outcome: Outcome, cause: Cause, calendar: &mut Calendar) {
        let succeeded = outcome == Outcome::Succeeded;
        match op {
            ApiOp::EvictPod(pod) => self.eviction_answered(now, pod, outcome, calendar),
            _ if outcome == Outcome::Abandoned => {} // The caller is no longer waiting.
            ApiOp::CreatePod(set) | ApiOp::DeleteReplica(_, set) | ApiOp::ReportReplicaSet(set) => {
                self.replica_set_answered(now, set, succeeded, calendar);
            }
            ApiOp::CreateStatefulPod(set) | ApiOp::DeleteStatefulPod(_, set) | ApiOp::ReportStatefulSet(set) => {
                self.replica_set_answered(now, set, succeeded, calendar);
            }
            ApiOp::CreateJobPod(id) | ApiOp::ReportJob(id) | ApiOp::DeleteJob(id) => {
                self.job_answered(now, id, succeeded, calendar);
            }
            ApiOp::AttachVolume(id, _) | ApiOp::ReportAttached(id, _) | ApiOp::DetachVolume(id, _) => {
                self.sync_ends(now, Controller::AttachDetach, id.0, succeeded, calendar);
            }
            ApiOp::ScaleReplicaSet(set, _) => {
                let deployment = self.cluster.replica_sets[set.index()].deployment;
                self.deployment_answered(now, deployment, succeeded, calendar);
            }
            ApiOp::CreateDaemonPod(..) | ApiOp::ReportDaemonSet(_) => {
                self.daemon_set_answered(now, op, succeeded, calendar);
            }
            ApiOp::CreateReplicaSet(deployment, _) | ApiOp::ReportDeployment(deployment) => {
                self.deployment_answered(now, deployment, succeeded, calendar)
            }
            ApiOp::ReadMetrics(deployment) => self.metrics_answered(now, deployment, succeeded, calendar),
            ApiOp::ScaleDeployment(deployment, _) => self.autoscaler_answered(now, deployment, calendar),
            ApiOp::UpdateEndpointSlice(deployment, _) => {
                self.endpoint_slice_answered(now, deployment, succeeded, calendar)
            }
            ApiOp::MarkNotReady(_) | ApiOp::MarkPodNotReady(..) | ApiOp::RemoveTaints(_) => {
                self.node_answered(now, op, succeeded, calendar);
            }
            _ if succeeded => {}
            ApiOp::TaintNoExecute(node) => {
                self.cluster.lifecycle.repeat(node);
                self.await_taints(now, calendar);
            }
            ApiOp::BindPod(pod, node) => self.binding_failed(now, pod, node, calendar),
            _ => {
                let controller = op.controller().expect("the request is a controller's");
                if self.leader(controller.component()).is_some() || controller == Controller::Drain {
                    self.cluster.clients[controller.index()].repeat(now, (op, cause));
                }
            }
        }
    }

    /// Queues a request in its controller's client. Without a leader the request is dropped.
    pub(crate) fn order(&mut self, now: SimTime, op: ApiOp, cause: Cause, calendar: &mut Calendar) {
        let controller = op.controller().expect("the request is a controller's");
        if self.leader(controller.component()).is_some() || controller == Controller::Drain {
            self.cluster.clients[controller.index()].push((op, cause));
            self.send_orders(now, controller, calendar);
        }
    }

    /// Handles the timer of a controller's client, which can send its next request now.
    pub(crate) fn dispatch(&mut self, now: SimTime, controller: Controller, generation: u32, calendar: &mut Calendar) {
        if self.acts(controller.component(), generation) && self.cluster.clients[controller.index()].rings(now) {
            self.send_orders(now, controller, calendar);
        }
    }

    fn send_orders(&mut self, now: SimTime, controller: Controller, calendar: &mut Calendar) {
        let component = controller.component();
        let Some((server, generation)) = self.leader(component) else { return };
        while let Some((op, cause)) = self.cluster.clients[controller.index()].next(now) {
            self.call(now, Caller::Component(component, server), op, cause, calendar);
        }
        if let Some(at) = self.cluster.clients[controller.index()].alarm(now) {
            calendar.schedule(at, Event::Dispatch(controller, generation));
        }
    }

    /// Sends a controller a watch event, which adds the object's key to its work queue after the watch delay.
    pub(crate) fn controller_hears(&mut self, now: SimTime, controller: Controller, key: u32, calendar: &mut Calendar) {
        let Some((_, generation)) = self.leader(controller.component()) else { return };
        if self.cluster.work[controller.index()].announce(key) {
            let observed_at = now + self.watch_delay(Watcher::Key(controller, key));
            calendar.schedule(observed_at, Event::Work(controller, key, generation));
        }
    }

    /// Adds a key to a controller's work queue at a later time, unless an earlier sync is already scheduled
    /// (`AddAfter`).
    pub(crate) fn sync_again_at(
        &mut self,
        now: SimTime,
        controller: Controller,
        key: u32,
        at: SimTime,
        calendar: &mut Calendar,
    ) {
        let Some((_, generation)) = self.leader(controller.component()).filter(|_| at > now) else { return };
        let next = self.controllers.delayed_syncs.entry((controller.index(), key)).or_insert((now, generation));
        if next.1 != generation || next.0 <= now || next.0 > at {
            *next = (at, generation);
            calendar.schedule(at, Event::Work(controller, key, generation));
        }
    }

    /// Adds a key to a controller's work queue, unless the leader has changed.
    pub(crate) fn work_comes(
        &mut self,
        now: SimTime,
        controller: Controller,
        key: u32,
        generation: u32,
        calendar: &mut Calendar,
    ) {
        if self.acts(controller.component(), generation) {
            self.cluster.work[controller.index()].add(key);
            self.work(now, controller, calendar);
        }
    }

    /// Lets a controller's free workers sync the queued keys.
    pub(crate) fn work(&mut self, now: SimTime, controller: Controller, calendar: &mut Calendar) {
        while let Some(key) = self.cluster.work[controller.index()].take() {
            let is_in_flight = match controller {
                Controller::ReplicaSet => self.sync_replica_set(now, ReplicaSetId(key), calendar),
                Controller::DaemonSet => self.sync_daemon_set(now, WorkloadId(key), calendar),
                Controller::Job => self.sync_job(now, WorkloadId(key), calendar),
                Controller::StatefulSet => self.sync_stateful_set(now, ReplicaSetId(key), calendar),
                Controller::AttachDetach => self.sync_volume(now, VolumeId(key), calendar),
                Controller::NodeLifecycle => self.sync_node(now, key, calendar),
                Controller::HorizontalPodAutoscaler => self.sync_autoscaler(now, WorkloadId(key), calendar),
                Controller::EndpointSlice => self.sync_service(now, WorkloadId(key), calendar),
                Controller::Deployment => self.sync_deployment(now, WorkloadId(key), calendar),
                _ => unreachable!("no other controller has a work queue"),
            };
            if !is_in_flight {
                self.cluster.work[controller.index()].done(key, true);
            }
        }
    }

    /// Ends a sync whose requests have completed, and requeues the key with backoff if one of them failed.
    pub(crate) fn sync_ends(
        &mut self,
        now: SimTime,
        controller: Controller,
        key: u32,
        succeeded: bool,
        calendar: &mut Calendar,
    ) {
        if self.leader(controller.component()).is_none() {
            return;
        }
        if let Some(backoff) = self.cluster.work[controller.index()].done(key, succeeded) {
            // The watch delay acts as jitter, so that keys that fail together are not retried at the same instant.
            let retry_at = now + backoff + self.watch_delay(Watcher::Key(controller, key));
            self.sync_again_at(now, controller, key, retry_at, calendar);
        }
        self.work(now, controller, calendar);
    }

    /// Returns whether `generation` identifies a component's current leader.
    pub(crate) fn acts(&self, component: Component, generation: u32) -> bool {
        self.leader(component).is_some_and(|(_, current)| current == generation)
    }

    /// Returns the recorder of the controllers' timeline events.
    pub(crate) fn controller_events(&mut self) -> EventRecorder<'_> {
        EventRecorder {
            model: &self.model,
            cluster: &mut self.cluster,
            controllers: &self.controllers,
            timeline: &mut self.metrics.timeline,
        }
    }
}
