//! A pod on its node, and its way into and out of the services:
//!
//! ```text
//! bound -> Seen -> sandbox -> (its images: image_pull.rs) -> start, first probe -> Ready -> ReportPodReady -> Published: it serves
//! deleted -> DeletionSeen -> Stopped -> RemovePod: gone       not ready, deleted -> Withdrawn: no new connections
//! node dies -> its containers are dead at once; it stays listed until somebody notices
//! ```

use crate::api_op::{ApiOp, Caller, Outcome};
use crate::cause::Cause;
use crate::engine::cluster::Watcher;
use crate::engine::cluster::pod::{Containers, Object, Pod, PodChange};
use crate::engine::event::steps::PodStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::{NodeId, PodId};
use crate::record::{EventKind, WaitPhase, Weight};
use sim_kernel::{Purpose, SimDuration, SimTime};

const START: Purpose = Purpose::new("pod/start");
const REPORT_RETRY: Purpose = Purpose::new("pod/report-retry");

/// What a start of a pod takes of time.
pub(crate) struct StartTimes {
    sandbox: SimDuration,
    /// Until the registry has answered for its first image, if that is pulled.
    pub(crate) registry: SimDuration,
    /// To create and start its own container.
    start: SimDuration,
    /// From there to its first passed readiness probe.
    pub(crate) probe: SimDuration,
}

impl World {
    /// A pod has come a step further.
    pub(crate) fn pod(&mut self, now: SimTime, pod: PodId, life: u32, step: PodStep, calendar: &mut Calendar) {
        let is_stale = self.cluster.pods[pod.index()].life() != life;
        match step {
            PodStep::Seen | PodStep::DeletionSeen => self.kubelet_turns_to(now, pod, calendar),
            PodStep::NeedsImage | PodStep::Started | PodStep::Ready | PodStep::Stopped if is_stale => {}
            PodStep::NeedsImage => self.pod_needs_image(now, pod, calendar),
            PodStep::Started => self.pod_changes(now, pod, PodChange::Started, None, calendar),
            PodStep::FinishSeen => self.finish_is_seen(now, pod, calendar),
            PodStep::Ungated => self.gate_is_lifted(now, pod, calendar),
            PodStep::Ready if self.crashes_again(now, pod, calendar) => {}
            PodStep::Ready if self.start_lacks_cpu(now, pod, calendar) => {}
            PodStep::Ready if self.restart_if_probe_fails(now, pod, calendar) => {}
            PodStep::Ready if self.start_is_held_up(now, pod, calendar) => {}
            PodStep::Ready if self.waits_for_credentials(now, pod, calendar) => {}
            PodStep::Ready => self.pod_changes(now, pod, PodChange::Runs, None, calendar),
            PodStep::Stopped => self.pod_changes(now, pod, PodChange::Stopped, None, calendar),
            PodStep::Published | PodStep::Withdrawn => self.rules_change(now, pod),
        }
    }

    /// A kubelet has a new connection and lists its pods: it learns what it missed, and reports what it could not.
    pub(crate) fn kubelet_listed(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        self.rules_follow(now, node, calendar);
        let mut turn = now;
        for &pod in self.cluster.nodes[node.index()].pods() {
            let state = &self.cluster.pods[pod.index()];
            if !state.is_at_rest() {
                turn += self.model.parameters.kubelet.pod_pace;
                calendar.schedule(turn, Event::Pod(pod, state.life(), PodStep::Seen));
            }
        }
    }

    /// A kubelet compares what the API wants of a pod with what runs, and does the next thing.
    pub(crate) fn kubelet_turns_to(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        let Some(node) = state.node else { return };
        let host = &self.cluster.nodes[node.index()];
        let has_network = host.has_network() || host.lives() && self.is_in_host_network(state);
        if state.reports || !has_network || !self.kubelet_hears(node) {
            return;
        }
        match (state.object(), state.containers()) {
            (Object::Bound, Containers::Absent) => self.start_pod(now, pod, node, calendar),
            (Object::Bound, Containers::Started) if !state.start_is_told() => {
                self.report(now, pod, node, ApiOp::ReportPodStarted(pod), calendar);
            }
            (Object::Bound, Containers::Stopped) => {
                self.report(now, pod, node, ApiOp::ReportPodFinished(pod), calendar);
            }
            (Object::Bound, Containers::Running) if self.is_kept_unready(pod) => match state.is_ready() {
                true => self.report(now, pod, node, ApiOp::ReportPodUnready(pod), calendar),
                false => self.containers_are_ready(now, pod),
            },
            (Object::Bound, Containers::Running) if !state.is_ready() => {
                self.report(now, pod, node, ApiOp::ReportPodReady(pod), calendar);
            }
            (Object::Bound, Containers::Restarting) if state.is_ready() => {
                self.report(now, pod, node, ApiOp::ReportPodUnready(pod), calendar);
            }
            (Object::Terminating, Containers::Starting | Containers::Started | Containers::Running) => {
                self.change_pod(now, pod, Pod::stops);
                self.pre_stop_begins(now, pod, calendar);
                let state = &self.cluster.pods[pod.index()];
                let life = state.life();
                let mut stop = self.model.pod_start(state.deployment).stop;
                stop.grace = state.deletion_grace.or(stop.grace);
                let takes = stop.takes(self.model.parameters.pod.termination_grace);
                calendar.schedule(now + takes, Event::Pod(pod, life, PodStep::Stopped));
            }
            (Object::Terminating, Containers::Restarting) => {
                self.change_pod(now, pod, Pod::stops);
                let life = self.cluster.pods[pod.index()].life();
                calendar.schedule(now, Event::Pod(pod, life, PodStep::Stopped));
            }
            (Object::Terminating, Containers::Absent | Containers::Stopped) => {
                self.confirm_end(now, pod, node, calendar);
            }
            _ => {}
        }
    }

    /// A kubelet confirms that a pod is gone, once nothing of it is left on the node.
    fn confirm_end(&mut self, now: SimTime, pod: PodId, node: NodeId, calendar: &mut Calendar) {
        if !self.keeps_volume(now, pod, node, calendar) {
            self.report(now, pod, node, ApiOp::RemovePod(pod), calendar);
        }
    }

    fn start_pod(&mut self, now: SimTime, pod: PodId, node: NodeId, calendar: &mut Calendar) {
        if self.lacks_volume(now, pod, node, calendar) {
            return;
        }
        if self.brings_network(&self.cluster.pods[pod.index()]) {
            return match self.unmet_need(pod, node) {
                Some(service) => self.pod_waits(now, pod, node, service, calendar),
                None => self.start_network(now, pod, node, calendar),
            };
        }
        if !self.pod_takes_address(now, pod, node, calendar) {
            return;
        }
        let state = &mut self.cluster.pods[pod.index()];
        let workload = state.deployment;
        state.starts();
        self.micro_vm_is_billed(now, workload, node);
        let state = &mut self.cluster.pods[pod.index()];
        state.pulled = SimDuration::ZERO;
        state.way.starts = now;
        let life = state.life();
        self.start_needs_no_more(pod);
        let sandbox = (now + self.start_times(pod).sandbox).max(self.node_has_cpu_for_start(now, node));
        self.observe_start(now, pod, WaitPhase::ImagePull);
        match self.has_all_images(pod, node) {
            true => self.own_container_starts(sandbox, pod, calendar),
            false => calendar.schedule(sandbox, Event::Pod(pod, life, PodStep::NeedsImage)),
        }
    }

    /// When the vCPUs of a node have done their part of one more start. What is known of micro-VMs includes that.
    fn node_has_cpu_for_start(&mut self, now: SimTime, node: NodeId) -> SimTime {
        if self.is_micro_vm(node) {
            return now;
        }
        let work = self.model.parameters.pod.start_cpu;
        let share = self.runtime_takes_cpu(node, work);
        let state = &mut self.cluster.nodes[node.index()];
        let milli_cpu = share.min(self.model.cluster.offering(state.offering).allocatable.milli_cpu as f64).max(1.0);
        state.starts_pod(now, work.scaled(1000.0 / milli_cpu))
    }

    /// A pod's own container begins to start at `from`.
    pub(crate) fn own_container_starts(&mut self, from: SimTime, pod: PodId, calendar: &mut Calendar) {
        self.observe_start(from, pod, WaitPhase::Starting);
        let times = self.start_times(pod);
        let state = &self.cluster.pods[pod.index()];
        let (life, started) = (state.life(), from + times.start);
        let probe = if state.is_served() {
            self.time_until_ready_or_killed(pod, times.probe, SimDuration::ZERO)
        } else {
            SimDuration::ZERO
        };
        if probe == SimDuration::ZERO {
            return calendar.schedule(started, Event::Pod(pod, life, PodStep::Ready));
        }
        calendar.schedule(started, Event::Pod(pod, life, PodStep::Started));
        calendar.schedule(started + probe, Event::Pod(pod, life, PodStep::Ready));
    }

    /// What a start of a pod takes of time, but for what its images take to come.
    pub(crate) fn start_times(&self, pod: PodId) -> StartTimes {
        let state = &self.cluster.pods[pod.index()];
        let mut draw = self.key.draw(START, state.entity(), u64::from(state.life()));
        let parameters = &self.model.parameters.pod;
        let sandbox = parameters.sandbox_time.duration(&mut draw);
        let registry = self.model.parameters.image.request_time.duration(&mut draw);
        let start = parameters.start_time.duration(&mut draw);
        let usual = parameters.readiness_delay.duration(&mut draw);
        let own = self.model.pod_start(state.deployment).readiness;
        StartTimes { sandbox, registry, start, probe: own.map_or(usual, |own| own.passes_after()) }
    }

    fn report(&mut self, now: SimTime, pod: PodId, node: NodeId, op: ApiOp, calendar: &mut Calendar) {
        let state = &mut self.cluster.pods[pod.index()];
        state.reports = true;
        let cause = state.story;
        self.call(now, Caller::Kubelet(node), op, cause, calendar);
    }

    /// A kubelet's report about a pod has ended. One whose connection is broken goes on when it lists again.
    pub(crate) fn pod_report_ended(&mut self, now: SimTime, pod: PodId, outcome: Outcome, calendar: &mut Calendar) {
        let state = &mut self.cluster.pods[pod.index()];
        state.reports = false;
        let life = state.life();
        match outcome {
            Outcome::Abandoned => {}
            Outcome::Succeeded => self.kubelet_turns_to(now, pod, calendar),
            _ => {
                // Drawn in part, so that reports that fail together are not repeated at one instant.
                let (entity, ordinal) = (state.entity(), state.next_draw());
                let share = self.key.draw(REPORT_RETRY, entity, ordinal).uniform();
                let parameters = &self.model.parameters.kubelet;
                let again = now + parameters.report_retry + parameters.pod_pace.scaled(share);
                calendar.schedule(again, Event::Pod(pod, life, PodStep::Seen));
            }
        }
    }

    /// The API knows that a pod's containers have started, and those who watch it learn of it.
    pub(crate) fn start_is_reported(&mut self, now: SimTime, pod: PodId) {
        let mut is_new = false;
        self.change_pod(now, pod, |pod| is_new = pod.tells_start());
        let state = &self.cluster.pods[pod.index()];
        let counts = state.object() == Object::Bound && !state.is_unschedulable && !state.is_daemon();
        if is_new && counts {
            let (created, pulled) = (state.created, state.pulled);
            let seen = now + self.watch_delay(Watcher::Pod(pod));
            let took = SimDuration::from_nanos(seen.saturating_since(created + pulled).as_nanos());
            self.cluster.latency.pod_starts(now, took);
        }
    }

    /// A pod gets a deletion time: its ReplicaSet no longer counts it, its endpoint goes, its kubelet is to stop it.
    pub(crate) fn pod_is_deleted(&mut self, now: SimTime, pod: PodId, cause: Cause, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        match (state.object(), state.node) {
            (Object::Bound, Some(node)) => {
                let cause = self.note_eviction(now, pod, node, cause);
                if self.cluster.pods[pod.index()].is_evicted {
                    self.stateful_pod_is_missed(now, pod, cause);
                }
                self.pod_changes(now, pod, PodChange::Deleted, cause, calendar);
            }
            (Object::Pending, _) => self.pod_goes(now, pod, cause, calendar),
            _ => {}
        }
    }

    fn note_eviction(&mut self, now: SimTime, pod: PodId, node: NodeId, cause: Cause) -> Cause {
        if !self.cluster.pods[pod.index()].is_evicted {
            return cause;
        }
        self.cluster.probe.pod_is_evicted(now);
        let zone = self.cluster.zone_of(node);
        let name = self.zone_name(zone);
        let note = || format!("pod is evicted from a tainted node in {name}");
        self.metrics.timeline.record(now, Weight::Step, cause, EventKind::PodEvicted, zone, note).or(cause)
    }

    /// A pod's object goes, and with it its claim to room.
    pub(crate) fn pod_goes(&mut self, now: SimTime, pod: PodId, cause: Cause, calendar: &mut Calendar) {
        let was = self.cluster.pods[pod.index()].object();
        if was != Object::Gone {
            self.pod_changes(now, pod, PodChange::Gone(was), cause, calendar);
            self.cluster.pods.free_if_over(pod);
        }
    }
}
