//! Notifies all components when a pod changes, in this order:
//!
//! ```text
//! metrics -> node resources -> address, memory, volume -> endpoints -> owner -> kubelet -> unschedulable pods
//! ```

use crate::cause::Cause;
use crate::engine::cluster::WatchedObject;
use crate::engine::cluster::pod::{Owner, Pod, PodChange, PodObjectState};
use crate::engine::event::steps::PodStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::network::pod_link_quality::PodLink;
use crate::engine::scheduler::framework::PodKey;
use crate::engine::scheduler::queue::UnschedulableReasons;
use crate::engine::world::World;
use crate::ids::{NodeId, PodId};
use crate::plan::ZoneId;
use crate::record::{EventKind, Weight};
use crate::spec::Spec;
use sim_kernel::SimTime;

impl World {
    /// Applies a change to a pod, and notifies every component that watches pods. Any new component that watches pods
    /// must be added here.
    ///
    /// The order matters, because some components act immediately. For example, an empty node may be terminated, or
    /// freed resources may go to the next pending pod.
    pub(crate) fn on_pod_changed(
        &mut self,
        now: SimTime,
        pod: PodId,
        change: PodChange,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        // Update the metrics, the workload's count of serving pods, and the endpoints of webhooks and CoreDNS.
        self.update_pod(now, pod, |pod| pod.apply_change(change));
        self.update_pod_statistics_and_gc(now, pod, change);
        let workload = self.cluster.pods[pod.index()].deployment;
        self.controllers.quotas.on_pod_changed(&self.model, now, workload, pod, change);
        // Notify the scheduler, the node autoscalers and drains.
        self.update_node_allocation(now, pod, change, calendar);
        // Acquire or release the pod's IP address, images, memory and volume.
        self.acquire_or_release_pod_resources(now, pod, change, calendar);
        self.update_pod_endpoint(now, pod, change, calendar);
        // Notify the owning controller or client, which may replace the pod.
        self.notify_pod_owner(now, pod, change, cause, calendar);
        if matches!(change, PodChange::Gone(_)) {
            // Release the volume only after notifying the owner. The owner records a timeline event for the loss of the
            // pod, and the volume's timeline events name that event as their cause.
            self.release_volume_of_pod(now, pod, calendar);
        }
        self.notify_kubelet_of_pod(now, pod, change, calendar);
        // Retry the unschedulable pods that may fit now.
        self.requeue_unschedulable_after_pod_change(now, pod, change, calendar);
    }

    /// Sets a pod's Ready condition after a status update or a deletion, and notifies the components if the condition
    /// changes.
    pub(crate) fn set_pod_readiness(
        &mut self,
        now: SimTime,
        pod: PodId,
        is_reported_ready: bool,
        calendar: &mut Calendar,
    ) {
        if let Some(ready) = self.cluster.pods[pod.index()].new_readiness(is_reported_ready) {
            self.on_pod_changed(now, pod, PodChange::Readiness(ready), None, calendar);
        }
    }

    /// Applies `change` to a pod, and updates the metrics and endpoint lists that depend on the pod. Unlike
    /// `on_pod_changed`, this notifies no controller. Use it for changes that affect only the pod's containers or the
    /// kube-proxy rules.
    pub(crate) fn update_pod(&mut self, now: SimTime, pod: PodId, change: impl FnOnce(&mut Pod)) {
        let state = &mut self.cluster.pods[pod.index()];
        let (before, was_healthy) = (state.endpoint_status(), state.is_ready() && state.is_active());
        change(state);
        self.sync_pod_to_traffic(now, pod);
        self.sync_pod_cpu(now, pod);

        // Find out whether faults keep the pod from answering.
        let has_pod_faults = self.faults.can_affect_pods();
        let link = if has_pod_faults { self.faults.pod_link(&self.cluster, pod) } else { PodLink::default() };
        let is_unresponsive =
            has_pod_faults && (self.faults.is_pod_blocked_on_volume(&self.cluster, pod) || link.drops_all_packets());
        let is_behind_acl =
            self.cluster.pods[pod.index()].node.is_some_and(|node| self.node_network().acl_of(node).is_some());
        let state = &mut self.cluster.pods[pod.index()];
        let zone = state.node.map_or(ZoneId(0), |node| self.cluster.nodes[node.index()].zone);
        state.is_cut_off = self.zones.partitioned_zones().contains(zone) || is_behind_acl;
        state.is_unresponsive = is_unresponsive;
        let after = state.endpoint_status();
        self.update_pod_wait_phase(now, pod);

        let state = &self.cluster.pods[pod.index()];
        let timeouts = (self.model.parameters.connection.syn_retry, self.model.parameters.app_client.connect_timeout);
        let link = if is_behind_acl { link.with_added_loss(1.0) } else { link };
        // A node agent, such as kube-proxy, has no clients, so it does not count toward availability.
        let is_agent = state.is_daemon() && !state.is_service_endpoint();
        let failing_fraction = if is_agent { 0.0 } else { link.connection_failure_rate(timeouts) };
        self.metrics.cluster_mut().set_connection_loss(now, pod, (zone, after), failing_fraction);
        let (workload, cause) = (state.deployment, state.story);
        let has_changed = before != after || was_healthy != (state.is_ready() && state.is_active());
        if has_changed && !before.serving && !after.serving {
            self.metrics.on_idle_pod_changed(&self.cluster, &self.zones, now, workload);
        }
        if before == after {
            return;
        }

        // The endpoint status has changed.
        if before.listed != after.listed {
            self.api.webhooks.update_endpoint(workload.index(), pod, after.listed);
            self.network.coredns.update_endpoint(workload, pod, after.listed);
        }
        if is_agent {
            return self.metrics.cluster_mut().on_pending_changed(now, before, after);
        }
        let is_voluntary_disruption = self.cluster.is_voluntarily_disrupted(state);
        self.cluster.update_endpoint_counts(workload, before, after);
        let (deployments, metrics) = (&self.cluster.deployments, self.metrics.cluster_mut());
        metrics.on_endpoint_changed(zone, before, after);
        if metrics.on_pod_status_changed(now, workload, deployments, before, after, is_voluntary_disruption) {
            self.metrics.record_workloads_recovered(now, cause);
        }
        if after.serving != before.serving {
            self.metrics.on_pod_serving_changed(&self.cluster, &self.zones, now, pod, after.serving);
        }
        if after.serving && !before.serving {
            self.metrics.finish_scale_up_during_zonal_shift(&self.network, &self.cluster, now, workload);
            self.metrics.save_startup_times_if_slowest(&self.model, &self.cluster, now, pod);
        }
    }

    /// Updates the pod's timestamps, the latency metrics, the pod count and the pod garbage collector.
    fn update_pod_statistics_and_gc(&mut self, now: SimTime, pod: PodId, change: PodChange) {
        let state = &mut self.cluster.pods[pod.index()];
        let (created, workload) = (state.created, state.deployment);
        // A bare pod has no run time, so it reaches a terminal phase only by failing.
        if matches!(change, PodChange::Deleted | PodChange::Finished | PodChange::Gone(PodObjectState::Bound)) {
            let spec = Spec::of(&self.model).workload(workload.index());
            if spec.has_bare_pods() && spec.runs_to_completion() {
                let node = state.node.map(|node| &self.cluster.nodes[node.index()]);
                let cause = node.filter(|node| node.is_down_or_unschedulable()).map_or(state.story, |node| node.story);
                let text = || format!("the bare pod {} is stopped before it has finished", spec.declared_name());
                self.metrics.timeline.record(now, Weight::Step, cause, EventKind::PodWorkLost, workload, text);
            }
        }
        match change {
            PodChange::Runs => state.way.runs = now,
            PodChange::Readiness(true) => state.ready_since = Some(now),
            PodChange::Bound(_) => {
                state.way.bound = now;
                let was_schedulable = !state.is_unschedulable;
                self.metrics.on_pod_bound(now, created, was_schedulable);
            }
            PodChange::Finished => {
                self.metrics.on_pod_finished(now);
                self.controllers.on_pod_finished(pod, created);
            }
            PodChange::Gone(previous) => {
                self.controllers.on_pod_removed(pod, created);
                self.cluster.record_pod_removal(workload);
                self.metrics.cluster_mut().on_pod_removed(previous == PodObjectState::Pending);
            }
            _ => {}
        }
    }

    /// Updates the list of pods on a node and the node's free resources. Also notifies the node autoscalers.
    fn update_node_allocation(&mut self, now: SimTime, pod: PodId, change: PodChange, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        let (node, key) = (state.node, PodKey::of(state));
        match (change, node) {
            (PodChange::Bound(node), _) => self.add_pod_to_node(now, pod, node, calendar),
            (PodChange::Runs, _) => self.join_autoscaler_election(now, pod, calendar),
            (PodChange::Readiness(true), _) => self.on_unschedulable_pod_resolved(now, pod, true),
            (PodChange::Deleted, Some(node)) => self.scheduler.cache_mut().mark_terminating(key, node),
            (PodChange::Finished, Some(node)) => {
                self.scheduler.cache_mut().mark_terminating(key, node);
                self.scheduler.release_pod_resources(&self.cluster, &mut self.bill, now, pod, node);
                self.continue_node_drain(now, node, calendar);
            }
            (PodChange::Gone(previous), _) => self.remove_pod_from_node(now, pod, previous, calendar),
            _ => {}
        }
    }

    fn add_pod_to_node(&mut self, now: SimTime, pod: PodId, node: NodeId, calendar: &mut Calendar) {
        self.cluster.nodes[node.index()].add_pod(pod);
        self.update_taint_evictions(now, node, calendar);
        if self.cluster.nodes[node.index()].is_deleted() {
            self.controllers.record_orphaned_pods(node);
        }
    }

    /// Releases the node resources of a removed pod. If the pod was still pending, releases its nominated node instead.
    fn remove_pod_from_node(&mut self, now: SimTime, pod: PodId, previous: PodObjectState, calendar: &mut Calendar) {
        self.schedule_micro_vm_termination(now, pod, calendar);
        if previous == PodObjectState::Pending {
            self.on_pending_pod_removed(now, pod);
        }
        self.on_unschedulable_pod_resolved(now, pod, false);
        let state = &self.cluster.pods[pod.index()];
        let (Some(node), key) = (state.node, PodKey::of(state)) else { return };
        if previous == PodObjectState::Bound {
            self.scheduler.cache_mut().mark_terminating(key, node);
        }
        if previous != PodObjectState::Finished {
            self.scheduler.release_pod_resources(&self.cluster, &mut self.bill, now, pod, node);
        }
        self.cluster.nodes[node.index()].remove_pod(pod);
        self.continue_node_drain(now, node, calendar);
    }

    fn acquire_or_release_pod_resources(
        &mut self,
        now: SimTime,
        pod: PodId,
        change: PodChange,
        calendar: &mut Calendar,
    ) {
        match change {
            PodChange::Bound(_) => self.sync_volume_of_pod(now, pod, calendar),
            PodChange::Started => {
                self.track_pod_memory(now, pod, calendar);
                self.track_pod_disk(now, pod, calendar);
            }
            PodChange::Runs => {
                self.track_pod_memory(now, pod, calendar);
                self.track_pod_disk(now, pod, calendar);
                self.mark_network_ready_if_cni_pod(now, pod, calendar);
            }
            PodChange::Stopped => self.ipam().release_pod_address(now, pod, calendar),
            PodChange::Finished => self.release_volume_of_finished_pod(now, pod, calendar),
            PodChange::Gone(_) => {
                self.ipam().release_pod_address(now, pod, calendar);
                self.kubelets.clear_pull_progress(&mut self.metrics, pod);
                self.kubelets.forget_pod(pod);
            }
            _ => {}
        }
    }

    /// Notifies the EndpointSlice controller of readiness changes, and marks a deleted or finished pod as unready.
    fn update_pod_endpoint(&mut self, now: SimTime, pod: PodId, change: PodChange, calendar: &mut Calendar) {
        match change {
            PodChange::Readiness(_) if self.cluster.pods[pod.index()].is_service_endpoint() => {
                self.on_endpoint_changed(now, pod, calendar);
            }
            PodChange::Deleted | PodChange::Finished | PodChange::Gone(_) => {
                self.set_pod_readiness(now, pod, false, calendar);
            }
            _ => {}
        }
    }

    fn notify_pod_owner(&mut self, now: SimTime, pod: PodId, change: PodChange, cause: Cause, calendar: &mut Calendar) {
        match (self.cluster.pods[pod.index()].owner(), change) {
            (Owner::Set, _) => self.on_replica_changed(now, pod, change, cause, calendar),
            (Owner::DaemonSet(_), PodChange::Readiness(ready)) => {
                self.on_daemon_pod_readiness_changed(now, pod, ready, calendar)
            }
            (Owner::DaemonSet(node), PodChange::Gone(_)) => self.on_daemon_pod_removed(now, pod, node, calendar),
            (Owner::Job | Owner::Nobody(_), PodChange::Runs) => self.schedule_pod_completion(now, pod, calendar),
            (Owner::Job, PodChange::Finished) => self.on_job_pod_finished(now, pod, calendar),
            (Owner::Job, PodChange::Deleted | PodChange::Gone(_)) => self.on_job_pod_deleted(now, pod, calendar),
            (Owner::Nobody(_), PodChange::Finished) => {
                self.schedule_pod_watch_delivery(now, pod, PodStep::FinishSeen, calendar)
            }
            _ => {}
        }
    }

    /// Notifies a pod's kubelet of a change. The kubelet handles a change of the containers immediately. It learns of a
    /// change of the API object through its watch. A disconnected kubelet learns of that change at its next relist.
    fn notify_kubelet_of_pod(&mut self, now: SimTime, pod: PodId, change: PodChange, calendar: &mut Calendar) {
        let step = match change {
            PodChange::Started | PodChange::Runs | PodChange::Stopped => {
                return self.sync_pod(now, pod, calendar);
            }
            PodChange::Bound(_) => PodStep::Seen,
            PodChange::Deleted => PodStep::DeletionSeen,
            _ => return,
        };
        if self.cluster.pods[pod.index()].node.is_some_and(|node| self.is_kubelet_watching(node)) {
            self.schedule_pod_watch_delivery(now, pod, step, calendar);
        }
    }

    /// Schedules the event at which a watcher observes a change of the pod, after the watch delay.
    fn schedule_pod_watch_delivery(&mut self, now: SimTime, pod: PodId, step: PodStep, calendar: &mut Calendar) {
        let observed_at = now + self.draw_watch_delay(WatchedObject::Pod(pod));
        calendar.schedule(observed_at, Event::Pod(pod, self.cluster.pods[pod.index()].generation(), step));
    }

    /// Requeues the unschedulable pods that may fit now because `pod` has finished or was removed.
    fn requeue_unschedulable_after_pod_change(
        &mut self,
        now: SimTime,
        pod: PodId,
        change: PodChange,
        calendar: &mut Calendar,
    ) {
        let frees_resources = match change {
            PodChange::Finished => true,
            PodChange::Gone(previous) => previous != PodObjectState::Finished,
            _ => false,
        };
        if !frees_resources {
            return;
        }
        match self.cluster.pods[pod.index()].node {
            Some(node) if self.scheduler.cache().is_schedulable(node) => {
                self.requeue_unschedulable_pods(now, UnschedulableReasons::ROOM, calendar)
            }
            Some(_) => self.requeue_unschedulable_pods(now, UnschedulableReasons::PODS, calendar),
            None => {}
        }
    }
}
