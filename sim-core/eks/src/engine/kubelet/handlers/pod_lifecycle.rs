//! The lifecycle of a pod on its node. The capitalized names are variants of `PodStep` and `ApiOp`.
//!
//! ```text
//! bound -> Seen -> sandbox -> (image_pull.rs) -> start, first probe -> Ready -> ReportPodReady -> Published: it serves
//! deleted -> DeletionSeen -> Stopped -> RemovePod: gone;  unready or deleted -> Withdrawn: no new connections
//! node fails -> its containers die immediately, but stay endpoints until a controller notices
//! ```

use crate::api_op::{ApiOp, Caller, Outcome};
use crate::cause::Cause;
use crate::engine::cluster::WatchedObject;
use crate::engine::cluster::pod::{Containers, Pod, PodChange, PodObjectState};
use crate::engine::event::steps::PodStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::{NodeId, PodId};
use crate::record::WaitPhase;
use sim_kernel::{SimDuration, SimTime, StreamId};

const STATUS_RETRY_JITTER_STREAM: StreamId = StreamId::new("pod/report-retry");

impl World {
    /// Handles a step of a pod's lifecycle. A pod's generation changes whenever its containers restart, and
    /// `generation` is the value from when the step was scheduled. If that value is outdated, steps that start or stop
    /// containers are ignored.
    pub(crate) fn handle_pod_event(
        &mut self,
        now: SimTime,
        pod: PodId,
        generation: u32,
        step: PodStep,
        calendar: &mut Calendar,
    ) {
        let is_stale = self.cluster.pods[pod.index()].generation() != generation;
        match step {
            PodStep::Seen | PodStep::DeletionSeen => self.sync_pod(now, pod, calendar),
            PodStep::NeedsImage | PodStep::Started | PodStep::Ready | PodStep::Stopped if is_stale => {}
            PodStep::NeedsImage => self.ensure_image(now, pod, calendar),
            PodStep::Started => self.on_pod_changed(now, pod, PodChange::Started, None, calendar),
            PodStep::FinishSeen => self.delete_finished_trace_pod(now, pod, calendar),
            PodStep::Ungated => self.on_scheduling_gate_removed(now, pod, calendar),
            // Each guard returns true if it has restarted the pod or postponed its readiness.
            PodStep::Ready if self.restart_if_crash_looping(now, pod, calendar) => {}
            PodStep::Ready if self.postpone_cpu_starved_start(now, pod, calendar) => {}
            PodStep::Ready if self.restart_if_probe_fails(now, pod, calendar) => {}
            PodStep::Ready if self.postpone_readiness_if_blocked(now, pod, calendar) => {}
            PodStep::Ready if self.wait_for_credentials(now, pod, calendar) => {}
            PodStep::Ready if self.restart_if_autoscaler_lacks_dns(now, pod, calendar) => {}
            PodStep::Ready => self.on_pod_changed(now, pod, PodChange::Runs, None, calendar),
            PodStep::Stopped => self.on_pod_changed(now, pod, PodChange::Stopped, None, calendar),
            PodStep::Published | PodStep::Withdrawn => self.update_kube_proxy_rules(now, pod),
        }
    }

    /// Syncs a node's pods that have pending changes, after its kubelet has reconnected and relisted.
    pub(crate) fn on_kubelet_relisted(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        self.resync_kube_proxy_rules(now, node, calendar);
        let mut sync_at = now;
        for &pod in self.cluster.nodes[node.index()].pods() {
            let state = &self.cluster.pods[pod.index()];
            if !state.is_at_rest() {
                sync_at += self.model.parameters.kubelet.pod_pace;
                calendar.schedule(sync_at, Event::Pod(pod, state.generation(), PodStep::Seen));
            }
        }
    }

    /// Compares a pod's desired state with the state of its containers, and starts, stops or reports the pod
    /// accordingly. Follows upstream's `SyncPod`.
    pub(crate) fn sync_pod(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        let Some(node) = state.node else { return };
        let host = &self.cluster.nodes[node.index()];
        let has_network = host.has_network() || host.is_running() && self.cluster.uses_host_network(state);
        let has_report_in_flight = state.reports;
        if has_report_in_flight || !has_network || !self.is_kubelet_watching(node) {
            return;
        }
        match (state.object(), state.containers()) {
            (PodObjectState::Bound, Containers::Absent) => self.start_pod(now, pod, node, calendar),
            (PodObjectState::Bound, Containers::Started)
                if !state.is_ready()
                    && self.kubelet_view().pod_startup(pod).is_ready_prematurely()
                    && !self.is_held_unready(pod) =>
            {
                self.report_pod_status(now, pod, node, ApiOp::ReportPodReady(pod), calendar);
            }
            (PodObjectState::Bound, Containers::Started) if !state.is_start_reported() => {
                self.report_pod_status(now, pod, node, ApiOp::ReportPodStarted(pod), calendar);
            }
            (PodObjectState::Bound, Containers::Stopped) => {
                self.report_pod_status(now, pod, node, ApiOp::ReportPodFinished(pod), calendar);
            }
            (PodObjectState::Bound, Containers::Running) if self.is_held_unready(pod) => match state.is_ready() {
                true => self.report_pod_status(now, pod, node, ApiOp::ReportPodUnready(pod), calendar),
                false => self.traffic_link().on_containers_ready(now, pod),
            },
            (PodObjectState::Bound, Containers::Running) if !state.is_ready() => {
                self.report_pod_status(now, pod, node, ApiOp::ReportPodReady(pod), calendar);
            }
            (PodObjectState::Bound, Containers::Restarting) if state.is_ready() => {
                self.report_pod_status(now, pod, node, ApiOp::ReportPodUnready(pod), calendar);
            }
            (PodObjectState::Terminating, Containers::Starting | Containers::Started | Containers::Running) => {
                self.update_pod(now, pod, Pod::stop_containers);
                self.traffic_link().run_pre_stop_hook(now, pod, calendar);
                let state = &self.cluster.pods[pod.index()];
                let generation = state.generation();
                let mut stop = self.model.pod_start(state.deployment).stop;
                stop.grace = state.deletion_grace_period.or(stop.grace);
                let stop_time = stop.takes(self.model.parameters.pod.termination_grace);
                calendar.schedule(now + stop_time, Event::Pod(pod, generation, PodStep::Stopped));
            }
            (PodObjectState::Terminating, Containers::Restarting) => {
                self.update_pod(now, pod, Pod::stop_containers);
                let generation = self.cluster.pods[pod.index()].generation();
                calendar.schedule(now, Event::Pod(pod, generation, PodStep::Stopped));
            }
            (PodObjectState::Terminating, Containers::Absent | Containers::Stopped) => {
                // The kubelet deletes the Pod object only after the pod's volume is unmounted.
                let is_mounted = self.wait_for_volume_unmount(now, pod, node, calendar);
                if !is_mounted {
                    self.report_pod_status(now, pod, node, ApiOp::RemovePod(pod), calendar);
                }
            }
            _ => {}
        }
    }

    /// Mounts a pod's volume, assigns its IP address and creates its sandbox. Returns early if a step has to wait.
    fn start_pod(&mut self, now: SimTime, pod: PodId, node: NodeId, calendar: &mut Calendar) {
        if self.wait_for_volume_mount(now, pod, node, calendar) {
            return;
        }
        if self.daemon_set_view().is_cni_pod(&self.cluster.pods[pod.index()]) {
            return match self.unreachable_aws_service_for_cni(pod, node) {
                Some(service) => self.schedule_pod_start_retry(now, pod, node, service, calendar),
                None => self.node_startup().start_cni_pod(now, pod, node, calendar),
            };
        }
        if !self.ipam().assign_pod_address(now, pod, node, calendar) {
            return;
        }
        let state = &mut self.cluster.pods[pod.index()];
        let workload = state.deployment;
        state.mark_containers_starting();
        self.start_micro_vm_billing(now, workload, node);
        let state = &mut self.cluster.pods[pod.index()];
        state.pulled = SimDuration::ZERO;
        state.way.starts = now;
        let generation = state.generation();
        self.kubelets.clear_pull_progress(&mut self.metrics, pod);
        let sandbox_time = self.kubelet_view().pod_startup(pod).draw_durations().sandbox_creation;
        let sandbox_ready_at = (now + sandbox_time).max(self.cpu_handler().reserve_for_pod_start(now, node));
        self.metrics.track_pod_startup_phase(&self.cluster, now, pod, WaitPhase::ImagePull);
        match self.kubelet_view().can_start_after_sandbox(pod, node) {
            true => self.start_main_container(sandbox_ready_at, pod, calendar),
            false => calendar.schedule(sandbox_ready_at, Event::Pod(pod, generation, PodStep::NeedsImage)),
        }
    }

    /// Starts a pod's main container at time `from`.
    pub(super) fn start_main_container(&mut self, from: SimTime, pod: PodId, calendar: &mut Calendar) {
        self.metrics.track_pod_startup_phase(&self.cluster, from, pod, WaitPhase::Starting);
        let startup = self.kubelet_view().pod_startup(pod);
        let times = startup.draw_durations();
        let state = &self.cluster.pods[pod.index()];
        let (generation, started) = (state.generation(), from + times.container_start);
        let probe_delay = if state.is_service_endpoint() {
            startup.time_until_ready_or_killed(times.time_to_ready, SimDuration::ZERO)
        } else if state.is_daemon() && self.model.pod_start(state.deployment).readiness.is_some() {
            times.time_to_ready
        } else {
            SimDuration::ZERO
        };
        if probe_delay == SimDuration::ZERO {
            return calendar.schedule(started, Event::Pod(pod, generation, PodStep::Ready));
        }
        calendar.schedule(started, Event::Pod(pod, generation, PodStep::Started));
        calendar.schedule(started + probe_delay, Event::Pod(pod, generation, PodStep::Ready));
    }

    fn report_pod_status(&mut self, now: SimTime, pod: PodId, node: NodeId, op: ApiOp, calendar: &mut Calendar) {
        let state = &mut self.cluster.pods[pod.index()];
        state.reports = true;
        let cause = state.story;
        self.send_api_request(now, Caller::Kubelet(node), op, cause, calendar);
    }

    /// Handles the response to a pod status report. A report that was lost to a broken connection is not retried here,
    /// because the kubelet syncs the pod again after it reconnects.
    pub(crate) fn on_pod_status_response(
        &mut self,
        now: SimTime,
        pod: PodId,
        outcome: Outcome,
        calendar: &mut Calendar,
    ) {
        let state = &mut self.cluster.pods[pod.index()];
        state.reports = false;
        let generation = state.generation();
        match outcome {
            Outcome::Abandoned => {}
            Outcome::Succeeded => self.sync_pod(now, pod, calendar),
            _ => {
                // Jitter keeps reports that fail together from being retried at the same instant.
                let (entity, ordinal) = (state.entity(), state.next_draw());
                let jitter = self.key.draw(STATUS_RETRY_JITTER_STREAM, entity, ordinal).uniform();
                let parameters = &self.model.parameters.kubelet;
                let retry_at = now + parameters.report_retry + parameters.pod_pace.scaled(jitter);
                calendar.schedule(retry_at, Event::Pod(pod, generation, PodStep::Seen));
            }
        }
    }

    /// Marks a pod's containers as started in the API. Records the pod's startup latency as a client that watches the
    /// pod would measure it, excluding image pulls and init containers.
    pub(crate) fn on_pod_start_reported(&mut self, now: SimTime, pod: PodId) {
        let mut is_new = false;
        self.update_pod(now, pod, |pod| is_new = pod.record_start_report());
        let state = &self.cluster.pods[pod.index()];
        let is_counted = state.object() == PodObjectState::Bound && !state.is_unschedulable && !state.is_daemon();
        if is_new && is_counted {
            let (created, pulled) = (state.created, state.pulled);
            let observed_at = now + self.draw_watch_delay(WatchedObject::Pod(pod));
            let latency = SimDuration::from_nanos(observed_at.saturating_since(created + pulled).as_nanos());
            self.metrics.on_pod_started(now, latency);
        }
    }

    /// Sets a pod's deletion timestamp. The ReplicaSet then stops counting the pod, the pod's endpoint is removed, and
    /// the kubelet stops the containers.
    pub(crate) fn mark_pod_deleted(&mut self, now: SimTime, pod: PodId, cause: Cause, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        match (state.object(), state.node) {
            (PodObjectState::Bound, Some(node)) => {
                let cause = self.kubelet_events().record_taint_eviction(now, pod, node, cause);
                if self.cluster.pods[pod.index()].is_evicted {
                    self.cluster.record_stateful_pod_loss(now, pod, cause);
                }
                self.cluster.pods[pod.index()].deleted_at = now;
                self.on_pod_changed(now, pod, PodChange::Deleted, cause, calendar);
            }
            (PodObjectState::Pending, _) => self.remove_pod_object(now, pod, cause, calendar),
            _ => {}
        }
    }

    /// Removes a pod object and frees its resources.
    pub(crate) fn remove_pod_object(&mut self, now: SimTime, pod: PodId, cause: Cause, calendar: &mut Calendar) {
        let previous = self.cluster.pods[pod.index()].object();
        if previous != PodObjectState::Gone {
            self.on_pod_changed(now, pod, PodChange::Gone(previous), cause, calendar);
            self.cluster.pods.free_if_removed(pod);
        }
    }
}
