//! A pod changes, and all who follow pods hear of it:
//!
//! ```text
//! who counts pods or lists them -> its node -> what it has there -> endpoints -> its owner -> its kubelet -> pods without room
//! ```

use crate::cause::Cause;
use crate::engine::cluster::Watcher;
use crate::engine::cluster::pod::{Object, Owner, Pod, PodChange};
use crate::engine::event::steps::PodStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::recovery::Wait;
use crate::engine::network::pod_link::PodLink;
use crate::engine::scheduler::framework::PodKey;
use crate::engine::world::World;
use crate::ids::{NodeId, PodId};
use crate::plan::ZoneId;
use crate::record::{EventKind, LastPod, Weight};
use sim_kernel::SimTime;

impl World {
    /// A pod changes, and all who follow pods hear of it. A new follower gets a line here. The order matters, since some act at
    /// once: a node without pods may be terminated, and free room goes to the next pod.
    pub(crate) fn pod_changes(
        &mut self,
        now: SimTime,
        pod: PodId,
        change: PodChange,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        // Measures, the Deployment's count of who serves, webhooks, CoreDNS.
        self.change_pod(now, pod, |pod| pod.becomes(change));
        self.pod_is_counted(now, pod, change);
        let workload = self.cluster.pods[pod.index()].deployment;
        self.controllers.quotas.on_pod_changed(&self.model, now, workload, pod, change);
        // Scheduler, autoscalers, drains: the room that it takes or waits for.
        self.room_changes(now, pod, change, calendar);
        // Its address, images, memory and volume.
        self.belongings_change(now, pod, change, calendar);
        // EndpointSlices, for all who send traffic to pods.
        self.endpoint_changes(now, pod, change, calendar);
        // ReplicaSet, StatefulSet, DaemonSet, Job, or the client that submitted it: they may replace it.
        self.owner_hears(now, pod, change, cause, calendar);
        if matches!(change, PodChange::Gone(_)) {
            // After the owner, which names the cause that the volume takes over.
            self.volume_is_released(now, pod, calendar);
        }
        self.kubelet_hears_of_pod(now, pod, change, calendar);
        // The pods that the scheduler has found no room for.
        self.room_may_appear(now, pod, change, calendar);
    }

    /// What the API holds of a pod's readiness may change, by a report or because the pod ends.
    pub(crate) fn readiness_changes(&mut self, now: SimTime, pod: PodId, reported: bool, calendar: &mut Calendar) {
        if let Some(ready) = self.cluster.pods[pod.index()].new_readiness(reported) {
            self.pod_changes(now, pod, PodChange::Readiness(ready), None, calendar);
        }
    }

    /// Changes a pod, and tells those who count pods or list their addresses. Nobody else has to know when only its containers
    /// change, or what kube-proxies know of it.
    pub(crate) fn change_pod(&mut self, now: SimTime, pod: PodId, change: impl FnOnce(&mut Pod)) {
        let state = &mut self.cluster.pods[pod.index()];
        let before = state.standing();
        change(state);
        self.traffic_follows_pod(now, pod);
        self.cpu_follows_pod(now, pod);
        let is_disturbed = self.faults.touch_pods();
        let link = if is_disturbed { self.link_of(pod) } else { PodLink::default() };
        let is_unresponsive = is_disturbed && (self.hangs(pod) || link.is_cut());
        let state = &mut self.cluster.pods[pod.index()];
        let zone = state.node.map_or(ZoneId(0), |node| self.cluster.nodes[node.index()].zone);
        state.is_cut_off = self.cluster.cut_off.contains(zone);
        state.is_unresponsive = is_unresponsive;
        let after = state.standing();
        self.observe_pod(now, pod);
        let state = &self.cluster.pods[pod.index()];
        let timeouts = (self.model.parameters.connection.syn_retry, self.model.parameters.app_client.connect_timeout);
        let unconnected = if state.is_daemon() { 0.0 } else { link.failing_connections(timeouts) };
        self.cluster.probe.link_changes(now, pod, (zone, after), unconnected);
        if before == after {
            return;
        }
        let (deployment, cause) = (state.deployment, state.story);
        if before.listed != after.listed {
            self.api.webhooks.lists(deployment.index(), pod, after.listed);
            self.network.coredns.lists(deployment, pod, after.listed);
        }
        if state.is_daemon() {
            return self.cluster.probe.waiting_changes(now, before, after);
        }
        let is_planned = state.node.is_some_and(|node| self.cluster.nodes[node.index()].is_emptied_by_will());
        let of = &mut self.cluster.deployments[deployment.index()];
        of.serving = of.serving + u32::from(after.serving) - u32::from(before.serving);
        of.listed = of.listed + u32::from(after.listed) - u32::from(before.listed);
        let (deployments, probe) = (&self.cluster.deployments, &mut self.cluster.probe);
        probe.endpoint_changes(zone, before, after);
        if probe.standing_changes(now, deployment, deployments, before, after, is_planned) {
            self.note_whole(now, cause);
        }
        if after.serving != before.serving {
            self.on_serving_change(now, pod, after.serving);
        }
        if after.serving && !before.serving {
            self.waits_may_end(now, pod);
        }
    }

    /// Every Deployment serves in full again.
    pub(crate) fn note_whole(&mut self, now: SimTime, cause: Cause) {
        self.metrics.timeline.record(now, Weight::Outcome, cause, EventKind::WorkloadWhole, (), || {
            "all workloads have their desired replicas available again".to_owned()
        });
    }

    /// A pod begins to serve. If that ends the longest wait of a kind so far, the record keeps its way.
    fn waits_may_end(&mut self, now: SimTime, pod: PodId) {
        let workload = self.cluster.pods[pod.index()].deployment.index();
        for wait in [Wait::Recovery, Wait::Growth, Wait::RecoveryOf(workload)] {
            if let Some(since) = self.cluster.probe.longest_since(wait, now) {
                let way = self.way_of(&self.cluster.pods[pod.index()], since);
                self.cluster.last_pods.insert(wait, LastPod { serves: Some(now), ..way });
            }
        }
    }

    /// Latencies, pods in the API, and the list of the pod garbage collector.
    fn pod_is_counted(&mut self, now: SimTime, pod: PodId, change: PodChange) {
        let state = &mut self.cluster.pods[pod.index()];
        let (created, deployment) = (state.created, state.deployment);
        match change {
            PodChange::Runs => state.way.runs = now,
            PodChange::Readiness(true) => state.ready_since = Some(now),
            PodChange::Bound(_) => {
                state.way.bound = now;
                let found_room = !state.is_unschedulable;
                self.cluster.probe.pod_is_bound();
                self.cluster.latency.pod_is_bound(now, created, found_room);
            }
            PodChange::Finished => {
                self.cluster.latency.pod_finishes(now);
                self.cluster.pod_gc.is_finished(pod, created);
            }
            PodChange::Gone(was) => {
                self.cluster.pod_gc.is_gone(pod, created);
                self.cluster.forget_pod(deployment, was == Object::Pending);
            }
            _ => {}
        }
    }

    fn room_changes(&mut self, now: SimTime, pod: PodId, change: PodChange, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        let (node, key) = (state.node, PodKey::of(state));
        match (change, node) {
            (PodChange::Bound(node), _) => self.node_gains_pod(now, pod, node, calendar),
            (PodChange::Readiness(true), _) => self.pod_without_room_ends(now, pod, true),
            (PodChange::Deleted, Some(node)) => self.cluster.placement.terminate(key, node),
            (PodChange::Finished, Some(node)) => {
                self.cluster.placement.terminate(key, node);
                self.free_room(now, pod, node);
            }
            (PodChange::Gone(was), _) => self.room_is_left(now, pod, was, calendar),
            _ => {}
        }
    }

    fn node_gains_pod(&mut self, now: SimTime, pod: PodId, node: NodeId, calendar: &mut Calendar) {
        self.cluster.nodes[node.index()].binds(pod);
        self.evict_for_taints(now, node, calendar);
        if self.cluster.nodes[node.index()].is_deleted() {
            self.cluster.pod_gc.is_deleted(node);
        }
    }

    /// A pod is gone: it leaves its node, or whatever was reserved for it.
    fn room_is_left(&mut self, now: SimTime, pod: PodId, was: Object, calendar: &mut Calendar) {
        self.micro_vm_may_lose(now, pod, calendar);
        if was == Object::Pending {
            self.on_pending_pod_removed(now, pod);
        }
        self.pod_without_room_ends(now, pod, false);
        let state = &self.cluster.pods[pod.index()];
        let (Some(node), key) = (state.node, PodKey::of(state)) else { return };
        if was == Object::Bound {
            self.cluster.placement.terminate(key, node);
        }
        if was != Object::Finished {
            self.free_room(now, pod, node);
        }
        self.cluster.nodes[node.index()].loses(pod);
        self.node_may_be_empty(now, node, calendar);
    }

    fn belongings_change(&mut self, now: SimTime, pod: PodId, change: PodChange, calendar: &mut Calendar) {
        match change {
            PodChange::Bound(_) => self.volume_may_move(now, pod, calendar),
            PodChange::Started => self.memory_is_taken(now, pod, calendar),
            PodChange::Runs => {
                self.memory_is_taken(now, pod, calendar);
                self.network_may_come(now, pod, calendar);
            }
            PodChange::Stopped => self.pod_returns_address(now, pod, calendar),
            PodChange::Finished => self.release_volume_of_finished(now, pod, calendar),
            PodChange::Gone(_) => {
                self.pod_returns_address(now, pod, calendar);
                self.start_needs_no_more(pod);
                self.cluster.memory.forgets(pod);
            }
            _ => {}
        }
    }

    /// A pod that ends is not ready any more.
    fn endpoint_changes(&mut self, now: SimTime, pod: PodId, change: PodChange, calendar: &mut Calendar) {
        match change {
            PodChange::Readiness(_) if self.cluster.pods[pod.index()].is_served() => {
                self.service_changes(now, pod, calendar);
            }
            PodChange::Deleted | PodChange::Finished | PodChange::Gone(_) => {
                self.readiness_changes(now, pod, false, calendar);
            }
            _ => {}
        }
    }

    fn owner_hears(&mut self, now: SimTime, pod: PodId, change: PodChange, cause: Cause, calendar: &mut Calendar) {
        match (self.cluster.pods[pod.index()].owner(), change) {
            (Owner::Set, _) => self.replica_changes(now, pod, change, cause, calendar),
            (Owner::DaemonSet(_), PodChange::Readiness(ready)) => {
                self.daemon_readiness_changes(now, pod, ready, calendar)
            }
            (Owner::DaemonSet(node), PodChange::Gone(_)) => self.daemon_is_gone(now, pod, node, calendar),
            (Owner::Job | Owner::Nobody(_), PodChange::Runs) => self.work_begins(now, pod, calendar),
            (Owner::Job, PodChange::Finished) => self.job_pod_has_ended(now, pod, calendar),
            (Owner::Job, PodChange::Deleted | PodChange::Gone(_)) => self.job_pod_is_lost(now, pod, calendar),
            (Owner::Nobody(_), PodChange::Finished) => self.pod_watch_tells(now, pod, PodStep::FinishSeen, calendar),
            _ => {}
        }
    }

    /// A kubelet does the next thing at once when it has changed the pod itself. Of the API's changes it hears if its connection
    /// lives; it lists its pods later otherwise.
    fn kubelet_hears_of_pod(&mut self, now: SimTime, pod: PodId, change: PodChange, calendar: &mut Calendar) {
        let step = match change {
            PodChange::Started | PodChange::Runs | PodChange::Stopped => {
                return self.kubelet_turns_to(now, pod, calendar);
            }
            PodChange::Bound(_) => PodStep::Seen,
            PodChange::Deleted => PodStep::DeletionSeen,
            _ => return,
        };
        if self.cluster.pods[pod.index()].node.is_some_and(|node| self.kubelet_hears(node)) {
            self.pod_watch_tells(now, pod, step, calendar);
        }
    }

    /// A client's watch tells it of a pod's change.
    fn pod_watch_tells(&mut self, now: SimTime, pod: PodId, step: PodStep, calendar: &mut Calendar) {
        let heard = now + self.watch_delay(Watcher::Pod(pod));
        calendar.schedule(heard, Event::Pod(pod, self.cluster.pods[pod.index()].life(), step));
    }

    fn room_may_appear(&mut self, now: SimTime, pod: PodId, change: PodChange, calendar: &mut Calendar) {
        let leaves_room = match change {
            PodChange::Finished => true,
            PodChange::Gone(was) => was != Object::Finished,
            _ => false,
        };
        let node = self.cluster.pods[pod.index()].node.filter(|_| leaves_room);
        match node {
            Some(node) if self.cluster.placement.is_open(node) => self.room_appears(now, calendar),
            Some(_) => self.topology_changes(now, calendar),
            None => {}
        }
    }
}
