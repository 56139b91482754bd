//! OOM kills and node-pressure eviction when pods use more memory than they request:
//!
//! ```text
//! container over its limit, or node out of memory -> OOM kill -> restart with exponential backoff
//! node out of memory between two eviction checks, by chance -> the node hangs, like a failed instance
//! low memory -> next eviction check -> MemoryPressure in the next status report; one pod is evicted
//! evicted -> Stopped -> ReportPodFinished: the pod has failed and is replaced -> cleanup -> check again
//! enough free memory for 5 min -> next eviction check -> next status report: no MemoryPressure
//! ```
//!
//! An eviction check is scheduled only when it can evict a pod or change the MemoryPressure condition. If every pod
//! uses exactly its memory request, this module schedules no events.

use crate::cause::Cause;
use crate::engine::cluster::pod::{Containers, Pod};
use crate::engine::event::steps::PodStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::kubelet::memory::{Leak, reach, reach_limit, to_evict, to_kill, used};
use crate::engine::kubelet::node_memory::{MIB, has_running_containers, mib_to_bytes};
use crate::engine::metrics::timeline::InvolvedObjects;
use crate::engine::world::World;
use crate::ids::{NodeId, PodId, WorkloadId};
use crate::record::{EventKind, Weight};
use crate::spec::{Spec, StepSpec};
use sim_kernel::{SimTime, StreamId};
use std::collections::BTreeSet;

const EVICTION_CLEANUP_TIME_STREAM: StreamId = StreamId::new("memory/cleanup");

impl World {
    /// Starts tracking the initial pods that have a configured memory usage, and schedules each kubelet's first
    /// eviction check.
    pub(crate) fn start_memory_tracking(&mut self, calendar: &mut Calendar) {
        // Enable tracking whenever the scenario lists a memory fault, even if the fault never runs. A stop condition
        // can cancel the fault in some replications, and those must still report the same metrics as the others.
        self.kubelets.pod_memory.is_watched =
            Spec::of(&self.model).steps().any(StepSpec::adds_unrequested_memory_usage);
        if self.model.deployments.iter().all(|spec| spec.control.memory.used_mib.is_none()) {
            return;
        }
        self.kubelets.pod_memory.is_watched = true;
        for pod in (0..self.cluster.pods.len() as u32).map(PodId) {
            if self.cluster.pods[pod.index()].containers() == Containers::Running {
                self.kubelets.set_memory_usage(&self.model, self.key, &self.cluster, SimTime::ZERO, pod);
            }
        }
        for node in (0..self.cluster.node_count()).map(NodeId) {
            let check = self.kubelet_view().next_eviction_check_time(node, SimTime::ZERO);
            let generation = self.kubelets.memory_monitor(&self.cluster, node).set_next_check(Some(check));
            calendar.schedule(check, Event::Memory(node, generation));
        }
    }

    /// Starts a memory leak in a workload's running containers. Containers that start later also leak, unless they
    /// belong to a newer revision of the pod template.
    pub(crate) fn start_memory_leak(
        &mut self,
        now: SimTime,
        step_index: u32,
        workload: WorkloadId,
        (per_minute_mib, up_to_mib): (u64, Option<u64>),
        calendar: &mut Calendar,
    ) {
        let name = &self.model.deployments[workload.index()].name;
        let text = || format!("each {name} pod starts leaking {per_minute_mib} MiB of memory per minute");
        let involved = InvolvedObjects::from(workload).with_dedup_key(u64::from(step_index));
        let cause = self.metrics.timeline.record(now, Weight::Turn, None, EventKind::MemoryLeak, involved, text);
        let pods = (0..).map(PodId).zip(self.cluster.pods.iter());
        let members: Vec<(PodId, &Pod)> = pods.filter(|(_, pod)| pod.deployment == workload).collect();
        let revision = members.iter().map(|(_, pod)| pod.revision).max().unwrap_or(0);
        let running: Vec<PodId> =
            members.iter().filter(|(_, pod)| has_running_containers(pod)).map(|(id, _)| *id).collect();
        let (per_second, max_bytes) = (mib_to_bytes(per_minute_mib) / 60, up_to_mib.map_or(u64::MAX, mib_to_bytes));
        self.kubelets.pod_memory.start_leak(workload, Leak { per_second, most: max_bytes, revision, story: cause });
        for &pod in &running {
            self.kubelets.set_memory_usage(&self.model, self.key, &self.cluster, now, pod);
        }
        let nodes = running.iter().filter_map(|pod| self.cluster.pods[pod.index()].node);
        for node in nodes.collect::<BTreeSet<NodeId>>() {
            self.schedule_memory_event(now, node, calendar);
        }
    }

    /// Reschedules the memory events of `nodes` after a memory stress fault has begun or ended.
    pub(crate) fn on_memory_stress_changed(&mut self, now: SimTime, nodes: &BTreeSet<NodeId>, calendar: &mut Calendar) {
        self.kubelets.pod_memory.is_watched = true;
        for &node in nodes {
            if self.cluster.nodes[node.index()].is_running() {
                self.schedule_memory_event(now, node, calendar);
            }
        }
    }

    /// Tracks the memory of a pod whose containers have started.
    #[inline]
    pub(crate) fn track_pod_memory(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        if !self.kubelets.pod_memory.is_watched {
            return;
        }
        let state = &self.cluster.pods[pod.index()];
        let (generation, node) = (state.generation(), state.node);
        if !self.kubelets.pod_memory.has_usage(pod, generation) {
            self.kubelets.pod_memory.clear_usage(pod);
            self.kubelets.set_memory_usage(&self.model, self.key, &self.cluster, now, pod);
        }
        if let Some(node) = node {
            self.schedule_memory_event(now, node, calendar);
        }
    }

    /// Handles a node's memory event: runs any OOM kills and the eviction check that are due.
    #[cold]
    pub(crate) fn handle_memory_event(&mut self, now: SimTime, node: NodeId, generation: u32, calendar: &mut Calendar) {
        let monitor = *self.kubelets.memory_monitor(&self.cluster, node);
        if !monitor.is_timer_current(generation) || !self.cluster.nodes[node.index()].is_running() {
            return;
        }
        while let Some(pod) = self.kubelet_view().oom_victim(now, node) {
            if let Some(culprit) = self.kubelet_view().pod_that_hangs(now, node) {
                return self.hang_node(now, node, culprit, calendar);
            }
            self.oom_kill_with_inferred_reason(now, node, pod, calendar);
        }
        if monitor.look.is_some_and(|check| check <= now) {
            self.check_memory_pressure(now, node, calendar);
        }
        self.schedule_memory_event(now, node, calendar);
    }

    /// Makes a node unresponsive. Its pods stop serving, and its volumes stay attached. The node does not recover, but
    /// it fails its EC2 status checks like any failed instance.
    fn hang_node(&mut self, now: SimTime, node: NodeId, culprit: PodId, calendar: &mut Calendar) {
        let (workload, zone) = (self.cluster.pods[culprit.index()].deployment, self.cluster.zone_of(node));
        let leak = self.kubelets.pod_memory.leak_of(workload).and_then(|leak| leak.story);
        let (name, zone_name) = (self.model.workload_name(workload.index()), self.model.zone_name(zone));
        let text = || format!("node in {zone_name} hangs: {name} uses up its memory before the kubelet can evict it");
        let involved = InvolvedObjects::from(workload).with_zone(zone).with_dedup_key(u64::from(node.0));
        let event = self.metrics.timeline.record(now, Weight::Turn, leak, EventKind::MemoryHang, involved, text);
        self.stop_instances(now, zone, &[node], event, calendar);
    }

    /// Schedules a node's next possible OOM kill or eviction check, if there is one.
    fn schedule_memory_event(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let view = self.kubelet_view();
        let consumers = view.memory_consumers(node);
        let thresholds = view.memory_thresholds(node);
        let usage = used(&consumers, now);
        let oom_kill_at = match view.oom_victim(now, node) {
            Some(_) => Some(now),
            None if usage < thresholds.oom_kill => reach(&consumers, now, thresholds.oom_kill),
            None => None,
        };
        let pressure_at = match usage > thresholds.eviction {
            true => Some(SimTime::from_nanos(now.as_nanos() + 1)),
            false => reach(&consumers, now, thresholds.eviction.saturating_add(1)),
        };
        let monitor = *self.kubelets.memory_monitor(&self.cluster, node);
        let pressure_ends_at = monitor.last_short.map(|last| last + self.model.parameters.eviction.transition);
        let periodic = [pressure_at, pressure_ends_at]
            .into_iter()
            .flatten()
            .min()
            .map(|from| self.kubelet_view().next_eviction_check_time(node, from));
        let check = monitor.cleaned_up.or(periodic);
        let generation = self.kubelets.memory_monitor(&self.cluster, node).set_next_check(check);
        if let Some(at) = [oom_kill_at, reach_limit(&consumers, now), check].into_iter().flatten().min() {
            calendar.schedule(at, Event::Memory(node, generation));
        }
    }

    /// OOM-kills a pod's container. The recorded reason is the container's memory limit if the container exceeds it.
    /// Otherwise the reason is that the node is out of memory.
    fn oom_kill_with_inferred_reason(&mut self, now: SimTime, node: NodeId, pod: PodId, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        let workload = state.deployment;
        let view = self.kubelet_view();
        let limit = view.memory_limit(workload).filter(|limit| view.memory_usage(pod).at(now) > *limit);
        let cause = self.kubelets.find_memory_shortage_cause(&self.cluster, &self.faults, node, pod);
        let (kind, reason) = match limit {
            Some(limit) => (EventKind::MemoryLimit, format!("it exceeded its memory limit of {} MiB", limit / MIB)),
            None => (EventKind::MemoryNoneLeft, "its node ran out of memory".to_owned()),
        };
        self.oom_kill_container(now, pod, cause, (kind, &reason), calendar);
    }

    /// Records and counts an OOM kill, and restarts the container.
    pub(crate) fn oom_kill_container(
        &mut self,
        now: SimTime,
        pod: PodId,
        cause: Cause,
        (kind, reason): (EventKind, &str),
        calendar: &mut Calendar,
    ) {
        let workload = self.cluster.pods[pod.index()].deployment;
        let name = self.model.workload_name(workload.index());
        let text = || format!("{name} container is OOMKilled: {reason}");
        self.metrics.timeline.record(now, Weight::Step, cause, kind, workload, text);
        // The pod's later OOM kills reuse this cause, so the timeline groups them in one entry.
        self.cluster.pods[pod.index()].story = cause;
        self.kubelets.pod_memory.killed += 1;
        self.restart_container(now, pod, calendar);
    }

    /// Kills a pod's container and restarts it with exponential backoff.
    pub(crate) fn restart_container(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        self.metrics.on_container_restarted(self.cluster.pods[pod.index()].entity());
        self.update_pod(now, pod, Pod::mark_containers_crashed);
        let parameters = &self.model.parameters.pod;
        let (base, max) = (parameters.restart_backoff_base, parameters.restart_backoff_max);
        let backoff = self.kubelets.pod_memory.next_restart_backoff(now, pod, base, max);
        self.restart_main_container(now + backoff, pod, calendar);
        self.sync_pod(now, pod, calendar);
    }

    /// Updates the MemoryPressure condition, and evicts one pod if memory is low.
    fn check_memory_pressure(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let view = self.kubelet_view();
        let consumers = view.memory_consumers(node);
        let is_low = used(&consumers, now) > view.memory_thresholds(node).eviction;
        let victim = if is_low { to_evict(&view.evictable_pods(node), now) } else { None };
        let transition = self.model.parameters.eviction.transition;
        let monitor = self.kubelets.memory_monitor(&self.cluster, node);
        if let Some(has_pressure) = monitor.update_condition(now, is_low, transition) {
            let (zone, last_change) = (self.cluster.zone_of(node), monitor.story);
            // The timeline blames the pod whose usage is furthest above its request. The kubelet may evict a different
            // pod, because it also considers priority.
            let pod_cause = match to_kill(&consumers, now, has_pressure) {
                Some(pod) => self.kubelets.find_memory_shortage_cause(&self.cluster, &self.faults, node, pod),
                None => last_change,
            };
            let cause = pod_cause.max(self.faults.memory_stress_cause(node));
            let (kind, description) = match has_pressure {
                true => (EventKind::MemoryPressure, "reports MemoryPressure"),
                false => (EventKind::MemoryRelief, "no longer reports MemoryPressure"),
            };
            let name = self.model.zone_name(zone);
            let text = || format!("node in {name} {description}");
            let event = self.metrics.timeline.record(now, Weight::Step, cause, kind, zone, text).or(cause);
            self.kubelets.memory_monitor(&self.cluster, node).story = event;
            self.on_node_status_outdated(now, node, event, calendar);
        }
        if let Some(pod) = victim {
            self.evict_for_memory_pressure(now, node, pod, calendar);
        }
    }

    fn evict_for_memory_pressure(&mut self, now: SimTime, node: NodeId, pod: PodId, calendar: &mut Calendar) {
        let workload = self.cluster.pods[pod.index()].deployment;
        let cause = self.kubelets.memory_monitor(&self.cluster, node).story;
        let name = self.model.workload_name(workload.index());
        let text = || format!("kubelet evicts {name} pod: the node is low on memory");
        let subject = InvolvedObjects::from(workload);
        let event =
            self.metrics.timeline.record(now, Weight::Step, cause, EventKind::MemoryEvicted, subject, text).or(cause);
        self.kubelets.pod_memory.evicted += 1;
        let cleaned_up = self.evict_for_node_pressure(now, pod, event, calendar);
        self.kubelets.memory_monitor(&self.cluster, node).cleaned_up = Some(cleaned_up);
    }

    /// Evicts a pod with a minimal grace period. Returns the time at which the pod's resources will have been cleaned
    /// up. The kubelet evicts no other pod before that time.
    pub(super) fn evict_for_node_pressure(
        &mut self,
        now: SimTime,
        pod: PodId,
        cause: Cause,
        calendar: &mut Calendar,
    ) -> SimTime {
        self.cluster.record_stateful_pod_loss(now, pod, cause);
        self.update_pod(now, pod, Pod::stop_containers);
        let state = &mut self.cluster.pods[pod.index()];
        state.story = cause;
        state.has_failed = true;
        let (generation, entity) = (state.generation(), state.entity());
        let stopped = now + self.model.parameters.eviction.grace;
        calendar.schedule(stopped, Event::Pod(pod, generation, PodStep::Stopped));
        let cleanup = self.model.parameters.eviction.cleanup_time.duration(&mut self.key.draw(
            EVICTION_CLEANUP_TIME_STREAM,
            entity,
            0,
        ));
        stopped + cleanup
    }

    /// Adds or removes the memory-pressure taint, which repels BestEffort pods, to match the node status stored in the
    /// API.
    #[inline]
    pub(super) fn sync_memory_taint(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if !self.kubelets.pod_memory.is_watched {
            return;
        }
        let Some(has_pressure) = self.kubelets.memory_monitor(&self.cluster, node).apply_status_update() else {
            return;
        };
        self.scheduler.cache_mut().set_memory_pressure_taint(node, has_pressure);
        if !has_pressure && self.scheduler.cache().is_schedulable(node) {
            self.on_node_schedulable(now, calendar);
        }
    }
}
