//! The scheduling loop:
//!
//! ```text
//! created -> watch event -> active queue -> cycle: filter, score -> assumed -> BindPod -> bound
//!                               ^---- backoff <- cluster event <- no feasible node: unschedulable
//! ```
//!
//! One cycle runs at a time. Bindings proceed concurrently, subject to the rate limit of the scheduler's API client. A
//! cycle uses the cluster state from the moment it starts, and takes longer the more nodes it evaluates.

use crate::api_op::ApiOp;
use crate::engine::api_server::state::ApiLayer;
use crate::engine::cluster::pod::{Owner, PodChange, PodObjectState};
use crate::engine::cluster::{ClusterState, LeaderTimer, WatchedObject};
use crate::engine::event::steps::{PodStep, SchedulerTimer};
use crate::engine::event::{Calendar, Event};
use crate::engine::fargate::state::FargateState;
use crate::engine::metrics::timeline::{InvolvedObjects, Message};
use crate::engine::scheduler::cycle::SchedulerContext;
use crate::engine::scheduler::framework::PodKey;
use crate::engine::scheduler::queue::UnschedulableReasons;
use crate::engine::world::World;
use crate::ids::{Component, NodeId, PodId, WorkloadId};
use crate::model::Model;
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

const SCHEDULER: Component = Component::Scheduler;
/// The first Kubernetes minor version that enables `SchedulerPopFromBackoffQ`.
const POP_FROM_BACKOFF_MIN_VERSION: u32 = 33;

/// The handler that gives new pods their Fargate profile, shared volume and scheduling gate.
pub(crate) struct PodAdmission<'a> {
    model: &'a Model,
    fargate: &'a FargateState,
    cluster: &'a mut ClusterState,
}

impl World {
    #[inline]
    pub(crate) fn pod_admission(&mut self) -> PodAdmission<'_> {
        PodAdmission { model: &self.model, fargate: &self.fargate, cluster: &mut self.cluster }
    }

    /// Starts the scheduler on a newly elected leader. It queues all unscheduled pods and forgets the pods that the
    /// previous leader had assumed.
    pub(crate) fn start_scheduler(&mut self, now: SimTime, calendar: &mut Calendar) {
        let Some((server, generation)) = self.api.leader(SCHEDULER) else { return };
        let flush_period = self.model.parameters.scheduler.backoff_flush;
        let flush_origin =
            LeaderTimer::SchedulerQueueFlush.first_tick_time(&self.model, self.key, now, flush_period, generation);
        let version = self.api.fleet.at(server).kind.minor;
        let pops_backoff = self.model.parameters.scheduler.pops_backoff.holds(version, POP_FROM_BACKOFF_MIN_VERSION);
        self.scheduler.queue.reset_for_new_leader(flush_origin, pops_backoff);
        for pod in (0..self.cluster.pods.len() as u32).map(PodId) {
            let state = &self.cluster.pods[pod.index()];
            if state.object() == PodObjectState::Pending && !state.has_fargate_profile() {
                self.scheduler.forget_assumed_pod(&mut self.cluster, &mut self.bill, now, pod);
                self.scheduler.enqueue(&self.model, &self.cluster, &self.faults, now, pod);
            }
        }
        self.schedule_next_pod(now, calendar);
    }

    /// Sends the scheduler, or Fargate's scheduler, a watch event for an unscheduled pod.
    pub(crate) fn notify_scheduler(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        self.update_pod_wait_phase(now, pod);
        if self.cluster.pods[pod.index()].has_fargate_profile() {
            return self.on_fargate_pod_created(now, pod, calendar);
        }
        if let Some((_, generation)) = self.api.leader(SCHEDULER) {
            let observed_at = now + self.draw_watch_delay(WatchedObject::Pod(pod));
            calendar.schedule(observed_at, Event::UnscheduledPodObserved(pod, generation));
        }
    }

    /// Queues a pod when its watch event arrives. An event that was sent to a previous leader is ignored, because the
    /// new leader already queued the pod when it started.
    pub(crate) fn handle_scheduler_watch_event(
        &mut self,
        now: SimTime,
        pod: PodId,
        generation: u32,
        calendar: &mut Calendar,
    ) {
        if self.api.is_current_leader(SCHEDULER, generation)
            && self.cluster.pods[pod.index()].object() == PodObjectState::Pending
        {
            self.scheduler.enqueue(&self.model, &self.cluster, &self.faults, now, pod);
            self.schedule_next_pod(now, calendar);
        }
    }

    /// Removes a pod's scheduling gate, and notifies the scheduler.
    pub(crate) fn on_scheduling_gate_removed(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        if self.cluster.pods[pod.index()].object() == PodObjectState::Pending {
            self.scheduler.forget_gated_pod(&self.cluster, pod);
            self.cluster.pods[pod.index()].is_gated = false;
            self.notify_scheduler(now, pod, calendar);
        }
    }

    /// Requeues all unschedulable pods, after a node has become schedulable.
    pub(crate) fn on_node_schedulable(&mut self, now: SimTime, calendar: &mut Calendar) {
        self.requeue_unschedulable_pods(
            now,
            UnschedulableReasons::ROOM.and(UnschedulableReasons::NODE).and(UnschedulableReasons::PODS),
            calendar,
        );
    }

    /// Requeues the unschedulable pods that a cluster event of kind `change` may make schedulable.
    pub(crate) fn requeue_unschedulable_pods(
        &mut self,
        now: SimTime,
        change: UnschedulableReasons,
        calendar: &mut Calendar,
    ) {
        if self.api.leader(SCHEDULER).is_some() {
            let flush_at = self.scheduler.queue.move_all_to_active_or_backoff(now, change);
            schedule_queue_flush(&self.api, flush_at, calendar);
            self.schedule_next_pod(now, calendar);
        }
    }

    /// Handles a scheduler timer: the flush of the backoff and unschedulable queues, or the end of a scheduling cycle.
    pub(crate) fn handle_scheduler_event(
        &mut self,
        now: SimTime,
        generation: u32,
        timer: SchedulerTimer,
        calendar: &mut Calendar,
    ) {
        if !self.api.is_current_leader(SCHEDULER, generation) {
            return;
        }
        // Flush the queues whichever timer has fired. If both timers are due at the same instant, the result then does
        // not depend on their order.
        let flush_at = self.scheduler.queue.flush_if_due(now);
        schedule_queue_flush(&self.api, flush_at, calendar);
        if timer == SchedulerTimer::Next {
            self.finish_scheduling_cycle(now, calendar);
        }
        self.schedule_next_pod(now, calendar);
    }

    /// Starts the next pod's cycle, unless one is in progress.
    fn schedule_next_pod(&mut self, now: SimTime, calendar: &mut Calendar) {
        let Some((_, generation)) = self.api.leader(SCHEDULER) else { return };
        while let Some(queued) = self.scheduler.queue.pop(now) {
            let state = &self.cluster.pods[queued.pod.index()];
            if state.object() != PodObjectState::Pending || state.node.is_some() {
                self.scheduler.queue.finish_cycle(); // The pod was deleted while it was queued.
                continue;
            }
            let time = self.scheduler_context().run_cycle(queued.pod);
            self.scheduler.queue.add_busy_time(time);
            calendar.schedule(now + time, Event::Scheduler(generation, SchedulerTimer::Next));
        }
    }

    /// Acts on the cycle's result: assumes and binds the pod, or else marks it as unschedulable and preempts for it.
    fn finish_scheduling_cycle(&mut self, now: SimTime, calendar: &mut Calendar) {
        let queued = self.scheduler.queue.finish_cycle().expect("a cycle is in progress");
        let pod = queued.pod;
        let state = &self.cluster.pods[pod.index()];
        let workload = state.deployment;
        if state.object() != PodObjectState::Pending || state.node.is_some() {
            return; // The pod was deleted during its cycle.
        }
        let Some(node) = self.scheduler.cycle_result.node else {
            let reasons = self.scheduler.cache.requeue_events(workload);
            let flush_at = self.scheduler.queue.add_unschedulable(now, queued, reasons);
            schedule_queue_flush(&self.api, flush_at, calendar);
            self.on_scheduling_failed(now, pod, workload, calendar);
            self.track_scheduling_failure(now, pod);
            if let Some(candidate) = self.scheduler.preemption_candidate.take() {
                self.preempt(now, pod, &candidate, calendar);
            }
            return;
        };
        self.scheduler_context().clear_nomination(pod);
        self.scheduler.reserve_pod_resources(&self.cluster, &mut self.bill, now, pod, node);
        let state = &mut self.cluster.pods[pod.index()];
        state.node = Some(node);
        let cause = state.story;
        if !self.volume_operations().wait_for_provisioning(now, pod, node, calendar) {
            self.queue_controller_request(now, ApiOp::BindPod(pod, node), cause, calendar);
        }
        let flush_at = self.scheduler.queue.move_all_to_active_or_backoff(now, UnschedulableReasons::PODS);
        schedule_queue_flush(&self.api, flush_at, calendar);
    }

    /// Records a pod's first FailedScheduling event, and reports the pod to the node autoscaler.
    fn on_scheduling_failed(&mut self, now: SimTime, pod: PodId, workload: WorkloadId, calendar: &mut Calendar) {
        let state = &mut self.cluster.pods[pod.index()];
        if std::mem::replace(&mut state.is_unschedulable, true) {
            return;
        }
        let (cause, key, owner) = (state.story, PodKey::of(state), state.owner());
        let volume_zone = self.cluster.volumes.zone_of(pod);
        let kind = if volume_zone.is_some() { EventKind::PodBoundToZone } else { EventKind::PodNoRoom };
        let message = || {
            let reason = match owner {
                Owner::DaemonSet(node) => self.scheduler.cache.failed_scheduling_message_for_node(key, node),
                _ => self.scheduler.cache.failed_scheduling_message(key, volume_zone),
            };
            let context = match volume_zone {
                Some(zone) => format!(" (its volume is in {})", self.model.cluster.zones[zone.index()].name),
                None if self.model.cluster.fargate_profiles.is_empty() => String::new(),
                None => " (no Fargate profile selects it)".to_owned(),
            };
            let name = self.model.workload_name(workload.index());
            Message::from(format!("{name} pod is unschedulable{context}: {reason}")).with_reason(reason)
        };
        let involved = InvolvedObjects::from(workload).with_zone(volume_zone);
        self.metrics.timeline.record(now, Weight::Step, cause, kind, involved, message);
        self.on_pod_unschedulable(now, pod, calendar);
    }

    /// Marks a pod as bound to a node after the API server has committed the binding.
    pub(crate) fn on_pod_bound(&mut self, now: SimTime, pod: PodId, node: NodeId, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        if state.object() != PodObjectState::Pending {
            return; // An earlier leader has bound the pod, or it was deleted in the meantime.
        }
        if state.node != Some(node) {
            self.scheduler.forget_assumed_pod(&mut self.cluster, &mut self.bill, now, pod);
            self.scheduler.reserve_pod_resources(&self.cluster, &mut self.bill, now, pod, node);
        }
        self.on_pod_changed(now, pod, PodChange::Bound(node), None, calendar);
    }

    /// Forgets the assumed node of a pod whose binding failed, and retries the pod after a backoff.
    pub(crate) fn on_binding_failed(&mut self, now: SimTime, pod: PodId, node: NodeId, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        if state.object() == PodObjectState::Pending && state.node == Some(node) && self.api.leader(SCHEDULER).is_some()
        {
            self.scheduler.forget_assumed_pod(&mut self.cluster, &mut self.bill, now, pod);
            let priority = self.faults.pod_priority(&self.model, &self.cluster.pods[pod.index()]);
            let flush_at = self.scheduler.queue.back_off(now, pod, priority);
            schedule_queue_flush(&self.api, flush_at, calendar);
        }
    }

    /// Releases the assumed node, the nomination and the scheduling gate of a pod that was removed before it was bound.
    pub(crate) fn on_pending_pod_removed(&mut self, now: SimTime, pod: PodId) {
        self.scheduler.forget_assumed_pod(&mut self.cluster, &mut self.bill, now, pod);
        self.scheduler_context().clear_nomination(pod);
        self.scheduler.forget_gated_pod(&self.cluster, pod);
    }

    #[inline]
    pub(super) fn scheduler_context(&mut self) -> SchedulerContext<'_> {
        SchedulerContext {
            model: &self.model,
            key: self.key,
            cluster: &mut self.cluster,
            scheduler: &mut self.scheduler,
            controllers: &self.controllers,
            metrics: &self.metrics,
            faults: &self.faults,
        }
    }
}

impl PodAdmission<'_> {
    /// Assigns a new pod its Fargate profile, shared volume and scheduling gate, if the pod's workload has them.
    pub(crate) fn initialize_new_pod(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        self.fargate.launcher().assign_profile(&mut self.cluster.pods[pod.index()]);
        let state = &mut self.cluster.pods[pod.index()];
        self.cluster.volumes.claim_shared_volume(state.deployment, pod);
        let spec = self.model.deployments.get(state.deployment.index());
        let Some(time) = spec.and_then(|spec| spec.control.placing.gated_for) else { return };
        state.is_gated = true;
        calendar.schedule(now + time, Event::Pod(pod, state.generation(), PodStep::Ungated));
    }

    /// Gates the initial Pending pods of workloads with a scheduling gate, and schedules the removal of the gates.
    pub(crate) fn start_scheduling_gates(&mut self, calendar: &mut Calendar) {
        let is_gated = |spec: &crate::plan::PlannedWorkload| spec.control.placing.gated_for.is_some();
        if self.model.deployments.iter().any(is_gated) {
            for pod in (0..self.cluster.pods.len() as u32).map(PodId) {
                if self.cluster.pods[pod.index()].object() == PodObjectState::Pending {
                    self.initialize_new_pod(SimTime::ZERO, pod, calendar);
                }
            }
        }
    }
}

fn schedule_queue_flush(api: &ApiLayer, flush_at: Option<SimTime>, calendar: &mut Calendar) {
    if let (Some(at), Some((_, generation))) = (flush_at, api.leader(SCHEDULER)) {
        calendar.schedule(at, Event::Scheduler(generation, SchedulerTimer::Look));
    }
}
