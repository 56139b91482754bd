//! The ReplicaSet controller:
//!
//! ```text
//! watch event -> sync -> CreatePod x 1, 2, 4 ... (each batch after the last has succeeded) -> status update
//!                     -> DeleteReplica for all excess pods                                 -> status update
//! ```

use super::deployment::WorkloadUpdater;
use crate::api_op::ApiOp;
use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::pod::{Pod, PodChange, PodObjectState};
use crate::engine::controllers::replica_set::Reconciliation;
use crate::engine::controllers::scale_down::pods_to_delete;
use crate::engine::event::Calendar;
use crate::engine::world::World;
use crate::ids::{Controller, PodId, ReplicaSetId};
use crate::objects::UpdateStrategy;
use crate::spec::Spec;
use sim_kernel::SimTime;

const REPLICA_SET_CONTROLLER: Controller = Controller::ReplicaSet;

impl World {
    /// Notifies the ReplicaSet or StatefulSet controller that a set or one of its pods has changed.
    pub(super) fn notify_replica_set_or_stateful_set_controller(
        &mut self,
        now: SimTime,
        set: ReplicaSetId,
        calendar: &mut Calendar,
    ) {
        self.notify_controller(now, self.cluster.replica_sets[set.index()].controller(), set.0, calendar);
    }

    /// Syncs a ReplicaSet. Returns `true` if the sync has sent API requests and has to wait for their responses.
    pub(super) fn sync_replica_set(&mut self, now: SimTime, set: ReplicaSetId, calendar: &mut Calendar) -> bool {
        let burst = self.model.parameters.controllers.replica_set_burst as u32;
        prune_pod_list(&mut self.cluster, set);
        let deployment = self.cluster.replica_sets[set.index()].deployment;
        let list_pods = |cluster: &ClusterState| cluster.replica_sets[set.index()].pods().to_vec();
        let ready_but_unavailable = self.controller_timers().count_ready_but_unavailable_pods(
            now,
            deployment,
            (REPLICA_SET_CONTROLLER, set.0),
            list_pods,
            calendar,
        );
        self.cluster.replica_sets[set.index()].set_ready_but_unavailable_count(ready_but_unavailable);
        match self.cluster.replica_sets[set.index()].manage_replicas(burst) {
            Reconciliation::Content => self.update_replica_set_or_stateful_set_status(now, set, calendar),
            Reconciliation::Create => self.create_replica_batch(now, set, calendar),
            Reconciliation::Delete(count) => {
                let cause = self.cluster.latest_cause_for_replica_set(set);
                let pods = pods_to_delete(&self.cluster, self.key, now, set, count);
                self.cluster.replica_sets[set.index()].add_requests_in_flight(pods.len() as u32);
                for &pod in &pods {
                    self.queue_controller_request(now, ApiOp::DeleteReplica(pod, set), cause, calendar);
                }
                !pods.is_empty()
            }
        }
    }

    /// Sends the next slow-start batch of pod creations for a ReplicaSet or StatefulSet. Returns whether any request
    /// was sent.
    pub(super) fn create_replica_batch(&mut self, now: SimTime, set: ReplicaSetId, calendar: &mut Calendar) -> bool {
        let cause = self.cluster.latest_cause_for_replica_set(set);
        let state = &mut self.cluster.replica_sets[set.index()];
        let batch = state.next_batch();
        state.add_requests_in_flight(batch);
        let op = if state.is_stateful { ApiOp::CreateStatefulPod(set) } else { ApiOp::CreatePod(set) };
        for _ in 0..batch {
            self.queue_controller_request(now, op, cause, calendar);
        }
        batch > 0
    }

    /// Sends a status update if the status of a ReplicaSet or StatefulSet has changed. Returns whether a request was
    /// sent.
    pub(super) fn update_replica_set_or_stateful_set_status(
        &mut self,
        now: SimTime,
        set: ReplicaSetId,
        calendar: &mut Calendar,
    ) -> bool {
        let state = &mut self.cluster.replica_sets[set.index()];
        let has_changed = state.start_status_update_if_needed();
        if has_changed {
            let op = if state.is_stateful { ApiOp::ReportStatefulSet(set) } else { ApiOp::ReportReplicaSet(set) };
            let cause = self.cluster.latest_cause_for_replica_set(set);
            self.queue_controller_request(now, op, cause, calendar);
        }
        has_changed
    }

    /// Continues a ReplicaSet or StatefulSet sync after an API response. Once all requests have completed, the sync
    /// creates the next batch of pods. After the last batch, it updates the status and ends.
    pub(super) fn on_replica_set_or_stateful_set_response(
        &mut self,
        now: SimTime,
        set: ReplicaSetId,
        succeeded: bool,
        calendar: &mut Calendar,
    ) {
        let state = &mut self.cluster.replica_sets[set.index()];
        if !state.finish_request(succeeded) || self.create_replica_batch(now, set, calendar) {
            return;
        }
        let succeeded = self.cluster.replica_sets[set.index()].has_succeeded();
        // The status is written even if pod creations failed, so that a rollout sees the pods that have become
        // available.
        if !self.update_replica_set_or_stateful_set_status(now, set, calendar) {
            let controller = self.cluster.replica_sets[set.index()].controller();
            self.finish_controller_sync(now, controller, set.0, succeeded, calendar);
        }
    }

    /// Updates a ReplicaSet's status once the API server has stored it, and notifies the Deployment controller.
    pub(super) fn on_replica_set_status_updated(&mut self, now: SimTime, set: ReplicaSetId, calendar: &mut Calendar) {
        let state = &mut self.cluster.replica_sets[set.index()];
        state.apply_status_update();
        let deployment = state.deployment;
        self.notify_controller(now, Controller::Deployment, deployment.0, calendar);
    }

    /// Sets a ReplicaSet's desired replicas once the API server has stored the change, and notifies the controllers.
    pub(super) fn on_replica_set_scaled(
        &mut self,
        now: SimTime,
        set: ReplicaSetId,
        size: u32,
        calendar: &mut Calendar,
    ) {
        let state = &mut self.cluster.replica_sets[set.index()];
        state.set_desired_replicas(size);
        let deployment = state.deployment;
        self.notify_replica_set_or_stateful_set_controller(now, set, calendar);
        self.notify_controller(now, Controller::Deployment, deployment.0, calendar);
    }

    /// Adds a ReplicaSet's new pod to the cluster, once the API server has stored the pod.
    pub(super) fn on_replica_created(
        &mut self,
        now: SimTime,
        set: ReplicaSetId,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let pod = PodId(self.cluster.pods.len() as u32);
        let state = &mut self.cluster.replica_sets[set.index()];
        let (deployment, revision) = (state.deployment, state.revision);
        state.increment_replicas();
        let number = self.cluster.deployments[deployment.index()].next_pod_number();
        let mut new = Pod::new(deployment, number, cause).created_at(now);
        new.revision = revision;
        self.cluster.pods.push(new);
        self.cluster.replica_sets[set.index()].track_pod(pod);
        self.pod_admission().initialize_new_pod(now, pod, calendar);
        self.metrics.cluster_mut().on_pod_created(now);
        self.notify_scheduler(now, pod, calendar);
        self.notify_replica_set_or_stateful_set_controller(now, set, calendar);
    }

    /// Updates the owning ReplicaSet or StatefulSet after a pod has changed.
    pub(crate) fn on_replica_changed(
        &mut self,
        now: SimTime,
        pod: PodId,
        change: PodChange,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        match change {
            PodChange::Runs if self.cluster.pods[pod.index()].is_ready() => {
                // The containers restarted so quickly that the pod was never marked unready. A StatefulSet pod's
                // recovery is normally recorded when the pod becomes Ready again. That will not happen, so record the
                // recovery here.
                self.controller_event_recorder().record_stateful_pod_recovery(now, pod);
            }
            PodChange::Readiness(ready) => {
                let set = self.cluster.replica_set_of(pod);
                self.cluster.replica_sets[set.index()].record_readiness_change(ready);
                self.notify_replica_set_or_stateful_set_controller(now, set, calendar);
                if ready {
                    self.controller_event_recorder().record_stateful_pod_recovery(now, pod);
                }
            }
            PodChange::Gone(PodObjectState::Terminating) => {
                self.on_terminating_replica_removed(now, pod, cause, calendar)
            }
            PodChange::Deleted
            | PodChange::Finished
            | PodChange::Gone(PodObjectState::Pending | PodObjectState::Bound) => {
                self.on_replica_deleted_or_finished(now, pod, cause, calendar);
            }
            _ => {}
        }
        if matches!(change, PodChange::Gone(_))
            && let Some(set) = self.cluster.stateful_set_of(pod)
        {
            set.remove_pod(pod);
        }
    }

    /// Removes a deleted or finished pod from its owner's replica count, and notifies the controller to replace the
    /// pod. A bare pod is not replaced.
    fn on_replica_deleted_or_finished(&mut self, now: SimTime, pod: PodId, cause: Cause, calendar: &mut Calendar) {
        let (deployment, set) = (self.cluster.pods[pod.index()].deployment, self.cluster.replica_set_of(pod));
        let state = &mut self.cluster.replica_sets[set.index()];
        if self.cluster.pods[pod.index()].object() == PodObjectState::Terminating {
            state.record_pod_terminating();
        } else {
            state.decrement_replicas();
        }
        self.cluster.deployments[deployment.index()].story = cause;
        if self.controllers.rollout_settings_of(deployment).is_unmanaged {
            self.workload_updater().give_up_bare_pod(now, set, cause);
        }
        self.notify_replica_set_or_stateful_set_controller(now, set, calendar);
    }

    /// Handles the removal of a terminating pod's object. A StatefulSet or a `Recreate` rollout waits for this removal
    /// before it creates a new pod.
    fn on_terminating_replica_removed(&mut self, now: SimTime, pod: PodId, cause: Cause, calendar: &mut Calendar) {
        let (deployment, set) = (self.cluster.pods[pod.index()].deployment, self.cluster.replica_set_of(pod));
        self.cluster.replica_sets[set.index()].record_terminating_pod_removed();
        if self.cluster.replica_sets[set.index()].is_stateful {
            let last_cause = &mut self.cluster.deployments[deployment.index()].story;
            *last_cause = cause.or(*last_cause);
            self.notify_replica_set_or_stateful_set_controller(now, set, calendar);
        } else if self.controllers.rollout_settings_of(deployment).strategy == UpdateStrategy::Recreate {
            self.notify_controller(now, Controller::Deployment, deployment.0, calendar);
        }
    }
}

impl WorkloadUpdater<'_> {
    /// Keeps a ReplicaSet from replacing a lost bare pod. The pod stays missing if it has clients. Otherwise it is no
    /// longer desired, so that a lost debug pod does not prolong a recovery for ever.
    fn give_up_bare_pod(&mut self, now: SimTime, set: ReplicaSetId, cause: Cause) {
        let state = &mut self.cluster.replica_sets[set.index()];
        let workload = state.deployment;
        if state.missing_pods() == 0 {
            return;
        }
        if Spec::of(self.model).workload(workload.index()).has_clients() {
            return state.forgo_replacement();
        }
        state.set_desired_replicas(state.desired_replicas() - 1);
        let desired = self.cluster.deployments[workload.index()].desired_replicas().saturating_sub(1);
        self.record_desired_replicas(now, workload, desired, cause);
    }
}

/// Lets a ReplicaSet or StatefulSet drop the pods that are gone or finished from its pod list.
pub(super) fn prune_pod_list(cluster: &mut ClusterState, set: ReplicaSetId) {
    let pods = &cluster.pods;
    cluster.replica_sets[set.index()]
        .prune_pods(|pod| matches!(pods[pod.index()].object(), PodObjectState::Gone | PodObjectState::Finished));
}
