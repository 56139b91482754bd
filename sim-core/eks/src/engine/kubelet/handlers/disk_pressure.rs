//! Image garbage collection and evictions when images, pods or a fault fill a node's root volume:
//!
//! ```text
//! 85 % used -> next garbage collection -> unused images are deleted, down to 80 %
//! pod over its ephemeral storage limit -> next eviction check -> evicted
//! low disk -> next eviction check -> DiskPressure in the next status report -> tainted: no new pods
//! low disk -> next eviction check -> delete all unused images -> still low: evict one pod -> cleanup -> check again
//! enough free space for 5 min -> next eviction check -> next status report: the taint is removed
//! ```
//!
//! A node is checked only while its volume is nearly full, or while a pod's usage grows.

use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::Instance;
use crate::engine::event::{Calendar, Event};
use crate::engine::kubelet::image_store::ImageKey;
use crate::engine::kubelet::node_memory::has_running_containers;
use crate::engine::metrics::timeline::{InvolvedObjects, Timeline};
use crate::engine::scheduler::framework::disk_pressure;
use crate::engine::world::World;
use crate::ids::{NodeId, PodId};
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

/// The reason why a pod is evicted.
#[derive(Clone, Copy)]
enum DiskEviction {
    OverLimit,
    NodeLow,
}

impl World {
    /// Starts tracking the root volumes of the initial nodes, if images or pods are known to take space.
    pub(crate) fn start_disk_tracking(&mut self, calendar: &mut Calendar) {
        if !self.kubelets.root_volumes.is_watched() {
            return;
        }
        for pod in (0..self.cluster.pods.len() as u32).map(PodId) {
            if has_running_containers(&self.cluster.pods[pod.index()]) {
                self.kubelets.root_volumes.on_pod_started(SimTime::ZERO, pod);
            }
        }
        for node in (0..self.cluster.node_count()).map(NodeId) {
            self.on_disk_usage_raised(SimTime::ZERO, node, calendar);
        }
    }

    /// Tracks the ephemeral storage of a pod whose containers have started.
    #[inline]
    pub(crate) fn track_pod_disk(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        if let Some(node) = self.cluster.pods[pod.index()].node
            && self.kubelets.root_volumes.is_watched()
        {
            self.kubelets.root_volumes.on_pod_started(now, pod);
            self.on_disk_usage_raised(now, node, calendar);
        }
    }

    /// Starts a node's disk checks if a new pod or image pull makes them necessary.
    pub(super) fn on_disk_usage_raised(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if !self.kubelets.root_volumes.is_watched() || self.cluster.is_micro_vm(node) {
            return;
        }
        self.kubelets.root_volumes.track(&self.model, self.cluster.nodes[node.index()].offering);
        if self.kubelets.root_volumes.monitor(node).look.is_none() && self.needs_disk_checks(now, node) {
            self.schedule_disk_pressure_check(now, node, calendar);
        }
    }

    fn needs_disk_checks(&self, now: SimTime, node: NodeId) -> bool {
        self.kubelet_view().disk(now, node).is_some_and(|disk| disk.needs_checks())
    }

    /// Schedules the kubelet's next check for disk pressure. If an evicted pod is being cleaned up, the check runs when
    /// the cleanup ends. Otherwise it runs at the next monitoring interval.
    pub(crate) fn schedule_disk_pressure_check(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let periodic = self.kubelet_view().next_eviction_check_time(node, SimTime::from_nanos(now.as_nanos() + 1));
        let monitor = self.kubelets.root_volumes.monitor(node);
        let check = monitor.cleaned_up.filter(|at| *at > now).unwrap_or(periodic);
        calendar.schedule(check, Event::Disk(node, monitor.set_next_check(Some(check))));
    }

    #[cold]
    pub(crate) fn handle_disk_event(&mut self, now: SimTime, node: NodeId, generation: u32, calendar: &mut Calendar) {
        if !self.kubelets.root_volumes.monitor(node).is_timer_current(generation)
            || self.cluster.nodes[node.index()].instance() == Instance::Terminated
        {
            return;
        }
        let fault = self.faults.disk_pressure_cause(node, self.model.parameters.eviction.disk_free);
        if self.clients.is_kubelet_running(node) {
            self.check_disk(now, node, fault, calendar);
        }
        let has_pressure = self.kubelets.root_volumes.monitor(node).last_short.is_some();
        if fault.is_some() || has_pressure || self.needs_disk_checks(now, node) {
            self.schedule_disk_pressure_check(now, node, calendar);
        } else {
            self.kubelets.root_volumes.monitor(node).set_next_check(None);
        }
    }

    /// Runs one eviction check, in the order of upstream's `synchronize`. The condition is set before any image is
    /// deleted, so a node has DiskPressure for the transition period even if that frees enough. `fault` is the event of
    /// a fault that fills the disk.
    fn check_disk(&mut self, now: SimTime, node: NodeId, fault: Option<Cause>, calendar: &mut Calendar) {
        let collected = self.kubelet_view().disk(now, node).map(|disk| disk.collected_images());
        delete_images(&mut self.cluster, &mut self.metrics.timeline, now, node, &collected.unwrap_or_default());
        let is_low = self.is_disk_low(now, node, fault);
        let transition = self.model.parameters.eviction.transition;
        if let Some(has_pressure) = self.kubelets.root_volumes.monitor(node).update_condition(now, is_low, transition) {
            self.on_disk_pressure_changed(now, node, has_pressure, fault, calendar);
        }
        let over_limit = self.kubelet_view().disk(now, node).map(|disk| disk.pods_over_limit()).unwrap_or_default();
        for &pod in &over_limit {
            self.evict_for_disk(now, node, pod, DiskEviction::OverLimit, calendar);
        }
        if !is_low || !over_limit.is_empty() {
            return;
        }
        let unused = self.kubelet_view().disk(now, node).map(|disk| disk.unused_images());
        delete_images(&mut self.cluster, &mut self.metrics.timeline, now, node, &unused.unwrap_or_default());
        let victim = self.kubelet_view().disk_eviction_victim(now, node);
        if let Some(pod) = victim
            && self.is_disk_low(now, node, fault)
        {
            self.evict_for_disk(now, node, pod, DiskEviction::NodeLow, calendar);
        }
    }

    fn is_disk_low(&self, now: SimTime, node: NodeId, fault: Option<Cause>) -> bool {
        fault.is_some() || self.kubelet_view().disk(now, node).is_some_and(|disk| disk.is_low())
    }

    /// Adds or removes the disk-pressure taint to match the node status stored in the API.
    pub(super) fn sync_disk_taint(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        match self.kubelets.root_volumes.report_pressure(node) {
            Some(true) => self.scheduler.cache_mut().taint(node, disk_pressure()),
            Some(false) => self.remove_node_taint(now, node, &disk_pressure(), calendar),
            None => {}
        }
    }

    /// Records a change of the DiskPressure condition. The event names the node's group unless a fault filled the disk.
    fn on_disk_pressure_changed(
        &mut self,
        now: SimTime,
        node: NodeId,
        has_pressure: bool,
        fault: Option<Cause>,
        calendar: &mut Calendar,
    ) {
        let (cause, kind, text) = match has_pressure {
            true => (fault.flatten(), EventKind::DiskPressure, "node reports DiskPressure and accepts no new pods"),
            false => {
                let pressure = self.kubelets.root_volumes.monitor(node).story;
                (pressure, EventKind::DiskRelief, "node no longer reports DiskPressure")
            }
        };
        let group = (has_pressure && fault.is_none()).then(|| self.cluster.nodes[node.index()].group);
        let involved = group.map(InvolvedObjects::from).unwrap_or_default();
        let event = self.metrics.timeline.record(now, Weight::Step, cause, kind, involved, || text.to_owned());
        self.kubelets.root_volumes.monitor(node).story = event;
        self.on_node_status_outdated(now, node, event, calendar);
    }

    fn evict_for_disk(
        &mut self,
        now: SimTime,
        node: NodeId,
        pod: PodId,
        eviction: DiskEviction,
        calendar: &mut Calendar,
    ) {
        let (cause, kind, reason) = match eviction {
            DiskEviction::OverLimit => (None, EventKind::DiskLimit, "it exceeds its ephemeral storage limit"),
            DiskEviction::NodeLow => {
                let pressure = self.kubelets.root_volumes.monitor(node).story;
                (pressure, EventKind::DiskEvicted, "the node is low on disk space")
            }
        };
        let workload = self.cluster.pods[pod.index()].deployment;
        let text = || format!("kubelet evicts {} pod: {reason}", self.model.workload_name(workload.index()));
        let event = self.metrics.timeline.record(now, Weight::Step, cause, kind, workload, text);
        self.kubelets.root_volumes.evicted += 1;
        self.kubelets.clear_pull_progress(&mut self.metrics, pod);
        let cleaned_up = self.evict_for_node_pressure(now, pod, event, calendar);
        self.kubelets.root_volumes.monitor(node).cleaned_up = Some(cleaned_up);
    }
}

fn delete_images(cluster: &mut ClusterState, timeline: &mut Timeline, now: SimTime, node: NodeId, images: &[ImageKey]) {
    if images.is_empty() {
        return;
    }
    let state = &mut cluster.nodes[node.index()];
    state.delete_images(images);
    let text = || "kubelet deletes unused images to free disk space".to_owned();
    timeline.record(now, Weight::Step, None, EventKind::DiskImagesDeleted, state.group, text);
}
