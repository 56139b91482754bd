//! The objects of the cluster: what a committed write changes, what follows when a controller's request has ended, and
//! how controllers send their requests.
//!
//! ```text
//! a change -> the controller hears -> its work queue -> a worker syncs the key -> order -> the client's rate limit
//!     ^                                   ^---- back-off of the key <- an error <-  answered  <- call
//!     '---------------------------------------------------------------------------- committed <---'
//! ```
//!
//! What belongs to no key of a work queue (taints, evictions, bindings) is ordered again after a pause.

use crate::api_op::{ApiOp, Caller, Outcome};
use crate::cause::Cause;
use crate::engine::api_server::fleet::Kind;
use crate::engine::cluster::{Clock, Watcher, client_rate};
use crate::engine::conservation::Balance;
use crate::engine::controllers::deployment::Deployment;
use crate::engine::controllers::stateful_set::StatefulSet;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::{Component, Controller, ReplicaSetId, VolumeId, WorkloadId};
use sim_kernel::{Purpose, SimDuration, SimTime};
use sim_study::{Measure, Series};

const PHASE: Purpose = Purpose::new("cluster/phase");

impl World {
    /// What the cluster's half measured.
    pub(crate) fn cluster_measures(&mut self, end: SimTime) -> (Vec<Measure>, Vec<Series>, Vec<Balance>) {
        let stateful = self.cluster.stateful_sets.iter().filter_map(StatefulSet::updating_since);
        let rollout = self.cluster.deployments.iter().filter_map(Deployment::updating_since).chain(stateful).min();
        self.cluster.probe.updates_stay(end, rollout, self.api.fleet.roll().map(|roll| roll.began));
        let mut measures = self.cluster.probe.measures(end, &self.cluster.pods);
        measures.extend(self.cluster.latency.measures());
        measures.extend(self.cluster.scaling.measures(end));
        let series = self.cluster.probe.series(&self.model, end);
        let balances = self.cluster.balances(&self.model);
        (measures, series, balances)
    }

    /// A component begins to act, with its lists and without memory. At time 0 it has been acting for long: its clocks
    /// are somewhere in their rounds.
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

    /// A component ceases to act: what it had still to send is lost.
    pub(crate) fn component_stops(&mut self, component: Component) {
        let is_lost = |of: &Controller| of.component() == component && *of != Controller::Drain;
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

    /// The kind of the instance that a component's leader runs on; while nobody leads, what the control plane is.
    pub(crate) fn kind_of_leader(&self, component: Component) -> Kind {
        self.leader(component).map_or(self.api.fleet.kind(), |(server, _)| self.api.fleet.at(server).kind)
    }

    /// A write of the cluster's half is in etcd.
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
                self.note_why_pods_leave(cause);
                self.pod_is_deleted(now, pod, cause, calendar);
            }
            ApiOp::CreatePod(set) => self.pod_is_created(now, set, cause, calendar),
            ApiOp::CreateJobPod(id) => self.job_pod_is_created(now, id, cause, calendar),
            ApiOp::UntrackPod(_) => {} // its object may go now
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
            ApiOp::NominatePod(_) => {} // the scheduler knows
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

    /// A request of the cluster's half has ended for its caller.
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

    /// A controller's request has ended.
    fn order_answered(&mut self, now: SimTime, op: ApiOp, outcome: Outcome, cause: Cause, calendar: &mut Calendar) {
        let succeeded = outcome == Outcome::Succeeded;
        match op {
            ApiOp::EvictPod(pod) => self.eviction_answered(now, pod, outcome, calendar),
            _ if outcome == Outcome::Abandoned => {} // Nobody waits for it any more.
            ApiOp::CreatePod(set) | ApiOp::DeleteReplica(_, set) | ApiOp::ReportReplicaSet(set) => {
                self.replica_set_answered(now, set, succeeded, calendar);
            }
            ApiOp::CreateStatefulPod(set) | ApiOp::DeleteStatefulPod(_, set) | ApiOp::ReportStatefulSet(set) => {
                self.stateful_set_answered(now, set, succeeded, calendar);
            }
            ApiOp::CreateJobPod(id) | ApiOp::ReportJob(id) | ApiOp::DeleteJob(id) => {
                self.job_answered(now, id, succeeded, calendar);
            }
            ApiOp::AttachVolume(..) | ApiOp::ReportAttached(..) | ApiOp::DetachVolume(..) => {
                self.volume_answered(now, op, succeeded, calendar);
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
            _ => self.repeat(now, op, cause),
        }
    }

    /// A controller has a request to send, as soon as its client lets it. Without a leader it is lost.
    pub(crate) fn order(&mut self, now: SimTime, op: ApiOp, cause: Cause, calendar: &mut Calendar) {
        let controller = op.controller().expect("only controllers order");
        if self.leader(controller.component()).is_some() || controller == Controller::Drain {
            self.cluster.clients[controller.index()].push((op, cause));
            self.send_orders(now, controller, calendar);
        }
    }

    fn repeat(&mut self, now: SimTime, op: ApiOp, cause: Cause) {
        let controller = op.controller().expect("only controllers order");
        if self.leader(controller.component()).is_some() || controller == Controller::Drain {
            self.cluster.clients[controller.index()].repeat(now, (op, cause));
        }
    }

    /// A controller's next request may be sent.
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

    /// A controller will hear of a change, and put the key of its object into its work queue.
    pub(crate) fn controller_hears(&mut self, now: SimTime, controller: Controller, key: u32, calendar: &mut Calendar) {
        let Some((_, generation)) = self.leader(controller.component()) else { return };
        if self.cluster.work[controller.index()].announce(key) {
            let heard = now + self.watch_delay(Watcher::Key(controller, key));
            calendar.schedule(heard, Event::Work(controller, key, generation));
        }
    }

    /// Puts a key into a controller's work queue at a later time, unless an earlier sync is already set (`AddAfter`).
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

    /// A key comes into a controller's work queue.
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

    /// A controller's free workers take the keys that wait.
    pub(crate) fn work(&mut self, now: SimTime, controller: Controller, calendar: &mut Calendar) {
        while let Some(key) = self.cluster.work[controller.index()].take() {
            let waits = match controller {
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
            if !waits {
                self.cluster.work[controller.index()].done(key, true);
            }
        }
    }

    /// The requests of a sync have ended: its worker is free, and the key comes again later if one of them failed.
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
        if let Some(pause) = self.cluster.work[controller.index()].done(key, succeeded) {
            // With the time of a watch, so that keys that fail together do not come again at one instant.
            let again = now + pause + self.watch_delay(Watcher::Key(controller, key));
            self.sync_again_at(now, controller, key, again, calendar);
        }
        self.work(now, controller, calendar);
    }

    /// Whether the leader of a component with that generation acts.
    pub(crate) fn acts(&self, component: Component, generation: u32) -> bool {
        self.leader(component).is_some_and(|(_, acting)| acting == generation)
    }

    /// The first moment of a clock that a component's leader winds up now; at time 0 it has run for long. The clocks
    /// of one leader are some moments apart, so that no two ever strike together.
    pub(crate) fn first_tick(&self, now: SimTime, period: SimDuration, generation: u32, clock: Clock) -> SimTime {
        let phase = self.key.draw(PHASE, clock as u64, u64::from(generation)).uniform();
        let wind_up = self.model.parameters.controllers.wind_up;
        now + if now == SimTime::ZERO { period } else { wind_up.min(period) }.scaled(phase)
    }
}
