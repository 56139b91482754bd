//! The DaemonSet controller:
//!
//! ```text
//! node registered or schedulable, or pod removed -> watch event -> sync -> CreateDaemonPod x 1, 2, 4 ... -> status
//!     -> the scheduler filters that one node -> BindPod -> the kubelet starts it (hostNetwork: before the CNI)
//! ```
//!
//! DaemonSet pods tolerate a NotReady node, so taint eviction does not delete them. The pods are removed when their
//! Node is deleted.

use super::control_loop::ControllerTimers;
use super::deployment::WorkloadUpdater;
use crate::api_op::ApiOp;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::pod::{Pod, PodObjectState};
use crate::engine::controllers::daemon_set_view::{DaemonSetView, tolerates_ready_condition};
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::timeline::InvolvedObjects;
use crate::engine::world::World;
use crate::ids::{Controller, NodeId, PodId, WorkloadId};
use crate::objects::UpdateStrategy;
use crate::quantity::format_elapsed;
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

const DAEMON_SET_CONTROLLER: Controller = Controller::DaemonSet;

impl World {
    /// Starts the controller after a leader election. The controller checks every node for every DaemonSet.
    pub(super) fn start_daemon_set_controller(&mut self, now: SimTime, calendar: &mut Calendar) {
        for index in 0..self.cluster.daemon_sets.len() {
            let id = self.cluster.daemon_set_id(index);
            self.cluster.daemon_sets[index].reset_for_new_leader();
            for node in (0..self.cluster.node_count()).map(NodeId) {
                if self.daemon_set_view().needs_pod_on_node(id, node) {
                    self.cluster.daemon_sets[index].queue_node_check(node);
                }
                self.delete_orphaned_daemon_pod(now, index, node, calendar);
            }
            if self.cluster.daemon_sets[index].has_nodes_to_check() {
                self.notify_controller(now, DAEMON_SET_CONTROLLER, id.0, calendar);
            }
        }
    }

    /// Creates a DaemonSet and notifies its controller.
    #[cold]
    pub(crate) fn create_daemon_set(&mut self, now: SimTime, id: WorkloadId, calendar: &mut Calendar) {
        let index = self.cluster.daemon_set_index(id);
        self.cluster.daemon_sets[index].exists = true;
        let name = self.model.cluster.daemon_sets[index].name.clone();
        let message = || format!("DaemonSet {name} is created");
        self.metrics.timeline.record(now, Weight::Turn, None, EventKind::DaemonsetCreated, id, message);
        for node in (0..self.cluster.node_count()).map(NodeId) {
            self.queue_daemon_pod_if_missing(now, id, node, calendar);
        }
    }

    /// Checks which DaemonSets need a pod on a new or changed node, and queues a sync for each of them.
    pub(crate) fn queue_missing_daemon_pods(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        for index in 0..self.cluster.daemon_sets.len() {
            self.queue_daemon_pod_if_missing(now, self.cluster.daemon_set_id(index), node, calendar);
        }
    }

    /// Notifies the controller if a DaemonSet needs a pod on a node.
    pub(super) fn queue_daemon_pod_if_missing(
        &mut self,
        now: SimTime,
        id: WorkloadId,
        node: NodeId,
        calendar: &mut Calendar,
    ) {
        if self.daemon_set_view().needs_pod_on_node(id, node) {
            let index = self.cluster.daemon_set_index(id);
            self.cluster.daemon_sets[index].queue_node_check(node);
            self.notify_controller(now, DAEMON_SET_CONTROLLER, id.0, calendar);
        }
    }

    /// Syncs a DaemonSet. Returns whether requests are in flight.
    pub(super) fn sync_daemon_set(&mut self, now: SimTime, id: WorkloadId, calendar: &mut Calendar) -> bool {
        let burst = self.model.parameters.controllers.daemon_set_burst as u32;
        let index = self.cluster.daemon_set_index(id);
        self.cluster.daemon_sets[index].start_sync(burst);
        self.delete_outdated_daemon_pods(now, id, calendar);
        self.create_daemon_pods(now, id, calendar) || self.update_daemon_set_status(now, id, calendar)
    }

    /// Starts the update of a DaemonSet to a new pod template. No node has the new image cached.
    pub(crate) fn start_daemon_set_rollout(
        &mut self,
        now: SimTime,
        step_index: u32,
        index: usize,
        calendar: &mut Calendar,
    ) {
        let (id, name) = (self.cluster.daemon_set_id(index), &self.model.cluster.daemon_sets[index].name);
        let message = || format!("DaemonSet {name} is updated to a new image");
        let involved = InvolvedObjects::from(id).with_dedup_key(u64::from(step_index));
        let cause =
            self.metrics.timeline.record(now, Weight::Turn, None, EventKind::DaemonsetUpdated, involved, message);
        if let Some(serving) = self.cluster.deployments.get_mut(id.index()) {
            serving.story = cause;
        }
        self.cluster.daemon_sets[index].start_rollout(now);
        self.notify_controller(now, DAEMON_SET_CONTROLLER, id.0, calendar);
    }

    /// Deletes the next outdated pods of a rolling update.
    fn delete_outdated_daemon_pods(&mut self, now: SimTime, id: WorkloadId, calendar: &mut Calendar) {
        let index = self.cluster.daemon_set_index(id);
        let (set, rollout) = (&self.cluster.daemon_sets[index], self.controllers.rollout_settings_of(id));
        if !set.has_outdated_pods() || rollout.strategy == UpdateStrategy::OnDelete {
            return;
        }
        // If `maxUnavailable` is a percentage, a DaemonSet rounds up (`UnavailableCount` upstream). A Deployment rounds
        // down.
        let max_unavailable = rollout
            .max_unavailable
            .map_or(1, |amount| amount.to_pod_count(set.desired_number_scheduled(), f64::ceil).max(1));
        let list_pods = |cluster: &ClusterState| cluster.daemon_sets[index].pods().collect();
        // Pods that are Ready, but have not been Ready for `minReadySeconds` yet, also count as unavailable.
        let not_yet_available = self.controller_timers().count_ready_but_unavailable_pods(
            now,
            id,
            (DAEMON_SET_CONTROLLER, id.0),
            list_pods,
            calendar,
        );
        let max_unavailable = max_unavailable.saturating_sub(not_yet_available);
        let ClusterState { daemon_sets, pods, .. } = &mut self.cluster;
        let outdated = daemon_sets[index].next_outdated(max_unavailable, |pod| pods[pod.index()].is_ready());
        for pod in outdated {
            self.request_pod_deletion(now, pod, DAEMON_SET_CONTROLLER, None, calendar);
        }
    }

    /// Sends the next slow-start batch of pod creations. Returns whether any request was sent.
    fn create_daemon_pods(&mut self, now: SimTime, id: WorkloadId, calendar: &mut Calendar) -> bool {
        let index = self.cluster.daemon_set_index(id);
        let spec = &self.model.cluster.daemon_sets[index];
        let ClusterState { daemon_sets, nodes, .. } = &mut self.cluster;
        let cache = self.scheduler.cache();
        let should_run = |node: NodeId| {
            tolerates_ready_condition(spec, &nodes[node.index()]) && cache.matches_labels_and_taints(id, node)
        };
        let batch = daemon_sets[index].next_batch(should_run);
        for &node in &batch {
            let cause = self.cluster.nodes[node.index()].story;
            self.queue_controller_request(now, ApiOp::CreateDaemonPod(id, node), cause, calendar);
        }
        !batch.is_empty()
    }

    /// Sends a status update if the DaemonSet's status has changed. Returns whether a request was sent.
    fn update_daemon_set_status(&mut self, now: SimTime, id: WorkloadId, calendar: &mut Calendar) -> bool {
        let index = self.cluster.daemon_set_index(id);
        let has_changed = self.cluster.daemon_sets[index].start_status_update_if_needed();
        if has_changed {
            self.queue_controller_request(now, ApiOp::ReportDaemonSet(id), None, calendar);
        }
        has_changed
    }

    /// Continues a DaemonSet's sync after a response. The sync creates the remaining batches of pods, updates the
    /// status, and then ends.
    pub(super) fn on_daemon_set_response(&mut self, now: SimTime, op: ApiOp, succeeded: bool, calendar: &mut Calendar) {
        let id = match op {
            ApiOp::CreateDaemonPod(id, node) => {
                if !succeeded && self.daemon_set_view().needs_pod_on_node(id, node) {
                    let index = self.cluster.daemon_set_index(id);
                    self.cluster.daemon_sets[index].queue_node_check(node);
                }
                id
            }
            ApiOp::ReportDaemonSet(id) => id,
            _ => unreachable!("not a request of a DaemonSet sync"),
        };
        let index = self.cluster.daemon_set_index(id);
        if !self.cluster.daemon_sets[index].finish_request(succeeded) || self.create_daemon_pods(now, id, calendar) {
            return;
        }
        let succeeded = self.cluster.daemon_sets[index].has_succeeded();
        if succeeded && self.update_daemon_set_status(now, id, calendar) {
            return;
        }
        if succeeded && self.cluster.daemon_sets[index].has_nodes_to_check() {
            // The sync has reached its limit of pod creations, so another sync handles the remaining nodes.
            self.notify_controller(now, DAEMON_SET_CONTROLLER, id.0, calendar);
        }
        self.finish_controller_sync(now, DAEMON_SET_CONTROLLER, id.0, succeeded, calendar);
    }

    /// Adds a DaemonSet's pod once its creation is committed. Does nothing if a previous leader's request has already
    /// created a pod for the node.
    pub(super) fn on_daemon_pod_created(
        &mut self,
        now: SimTime,
        id: WorkloadId,
        node: NodeId,
        calendar: &mut Calendar,
    ) {
        let index = self.cluster.daemon_set_index(id);
        if self.cluster.daemon_sets[index].pod_on(node).is_some() {
            return;
        }
        let pod = PodId(self.cluster.pods.len() as u32);
        let set = &mut self.cluster.daemon_sets[index];
        set.add_pod(node, pod);
        let (number, revision) = (set.next_pod_number(), set.revision());
        let cause = self.cluster.nodes[node.index()].story;
        let mut new = Pod::of_daemon_set(id, number, node, cause).created_at(now);
        new.revision = revision;
        // Only a DaemonSet behind a Service has an entry in `deployments`. With a pod, it desires one replica.
        let desired = self.cluster.deployments.get(id.index()).map(|serving| serving.desired_replicas());
        self.cluster.pods.push(if desired.is_some() { new.behind_service() } else { new });
        self.metrics.cluster_mut().on_daemon_pod_created(now);
        if desired == Some(0) {
            self.workload_updater().record_desired_replicas(now, id, 1, cause);
        }
        self.notify_scheduler(now, pod, calendar);
        self.notify_controller(now, DAEMON_SET_CONTROLLER, id.0, calendar);
        self.delete_orphaned_daemon_pod(now, index, node, calendar);
    }

    /// Updates a DaemonSet's count of Ready pods after one of its pods became Ready or unready.
    pub(crate) fn on_daemon_pod_readiness_changed(
        &mut self,
        now: SimTime,
        pod: PodId,
        ready: bool,
        calendar: &mut Calendar,
    ) {
        let id = self.cluster.pods[pod.index()].deployment;
        let index = self.cluster.daemon_set_index(id);
        self.cluster.daemon_sets[index].record_readiness_change(ready);
        if ready && let Some(node) = self.cluster.pods[pod.index()].node {
            self.remove_startup_taints(now, node, calendar);
        }
        self.notify_controller(now, DAEMON_SET_CONTROLLER, id.0, calendar);
    }

    /// Handles the removal of a DaemonSet pod, which is replaced if its node still exists.
    pub(crate) fn on_daemon_pod_removed(&mut self, now: SimTime, pod: PodId, node: NodeId, calendar: &mut Calendar) {
        let id = self.cluster.pods[pod.index()].deployment;
        let index = self.cluster.daemon_set_index(id);
        self.cluster.daemon_sets[index].remove_pod(node);
        self.notify_controller(now, DAEMON_SET_CONTROLLER, id.0, calendar);
        self.queue_daemon_pod_if_missing(now, id, node, calendar);
    }

    /// Deletes a DaemonSet's pod if the pod is still unscheduled and its target Node has been deleted.
    pub(super) fn delete_orphaned_daemon_pod(
        &mut self,
        now: SimTime,
        index: usize,
        node: NodeId,
        calendar: &mut Calendar,
    ) {
        let Some(pod) = self.cluster.daemon_sets[index].pod_on(node) else { return };
        let is_pending = self.cluster.pods[pod.index()].object() == PodObjectState::Pending;
        if is_pending && self.cluster.nodes[node.index()].is_deleted() {
            let cause = self.cluster.nodes[node.index()].story;
            self.request_pod_deletion(now, pod, DAEMON_SET_CONTROLLER, cause, calendar);
        }
    }

    /// Returns a read-only view of the DaemonSets together with the current nodes and pods.
    #[inline]
    pub(crate) fn daemon_set_view(&self) -> DaemonSetView<'_> {
        DaemonSetView { model: &self.model, cluster: &self.cluster, scheduler: &self.scheduler }
    }
}

impl ControllerTimers<'_> {
    /// Schedules the creation of the DaemonSets that do not exist yet at the start of the run.
    pub(crate) fn schedule_daemon_set_creations(&mut self, calendar: &mut Calendar) {
        for (index, spec) in self.model.cluster.daemon_sets.iter().enumerate() {
            if let Some(at) = spec.created {
                calendar.schedule(at, Event::DaemonSet(self.cluster.daemon_set_id(index)));
            }
        }
    }
}

impl WorkloadUpdater<'_> {
    /// Applies a committed update of a DaemonSet's status. If the rolling update is complete, records a timeline event.
    pub(super) fn on_daemon_set_status_updated(&mut self, now: SimTime, id: WorkloadId) {
        let index = self.cluster.daemon_set_index(id);
        self.cluster.daemon_sets[index].apply_status_update();
        if let Some(since) = self.cluster.daemon_sets[index].finish_rollout_if_complete() {
            let name = &self.model.cluster.daemon_sets[index].name;
            let duration = format_elapsed(now.saturating_since(since));
            let message = || format!("rolling update of DaemonSet {name} completes after {duration}");
            self.metrics.timeline.record(now, Weight::Turn, None, EventKind::DaemonsetRolledOut, id, message);
        }
    }
}
