//! The StatefulSet controller:
//!
//! ```text
//! watch event -> sync -> CreateStatefulPod (OrderedReady: one at a time) -> status update
//!                     -> DeleteStatefulPod, highest ordinal first        -> status update
//! ```
//!
//! A replacement pod has the same name as the old pod, so the controller cannot create it until the old Pod object is
//! removed. This controller reuses the ReplicaSet controller's code to create pods in batches and to update the status.

use super::deployment::WorkloadUpdater;
use super::replica_set::prune_pod_list;
use crate::api_op::ApiOp;
use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::pod::{Pod, PodObjectState};
use crate::engine::controllers::stateful_set::{Action, StatefulPod};
use crate::engine::event::Calendar;
use crate::engine::world::World;
use crate::ids::{Controller, PodId, ReplicaSetId, WorkloadId};
use crate::spec::Spec;
use sim_kernel::{SimDuration, SimTime};

const STATEFUL_SET_CONTROLLER: Controller = Controller::StatefulSet;

impl World {
    /// Syncs a StatefulSet. Returns `true` if the sync has sent API requests and has to wait for their responses.
    pub(super) fn sync_stateful_set(&mut self, now: SimTime, set: ReplicaSetId, calendar: &mut Calendar) -> bool {
        let workload = self.cluster.replica_sets[set.index()].deployment;
        let index = self.cluster.stateful_set_index(workload).expect("the workload is a StatefulSet");
        prune_pod_list(&mut self.cluster, set);
        let list_pods = |cluster: &ClusterState| cluster.stateful_sets[index].pods().collect();
        let ready_but_unavailable = self.controller_timers().count_ready_but_unavailable_pods(
            now,
            workload,
            (STATEFUL_SET_CONTROLLER, set.0),
            list_pods,
            calendar,
        );
        self.cluster.replica_sets[set.index()].set_ready_but_unavailable_count(ready_but_unavailable);
        let (pods, min_ready) = (&self.cluster.pods, self.controllers.rollout_settings_of(workload).min_ready);
        let action =
            self.cluster.stateful_sets[index].sync(|pod| stateful_pod_state(&pods[pod.index()], now, min_ready));
        let create_count = if let Action::Create(count) = action { count } else { 0 };
        self.cluster.replica_sets[set.index()].start_sync(create_count);
        match action {
            Action::Nothing => self.update_replica_set_or_stateful_set_status(now, set, calendar),
            Action::Create(_) => self.create_replica_batch(now, set, calendar),
            Action::Delete(pods) => {
                let cause = self.cluster.deployments[workload.index()].story;
                self.cluster.replica_sets[set.index()].add_requests_in_flight(pods.len() as u32);
                for pod in pods {
                    self.queue_controller_request(now, ApiOp::DeleteStatefulPod(pod, set), cause, calendar);
                }
                true
            }
        }
    }

    /// Adds a StatefulSet's new pod and its volume claim, once the API server has stored the pod. The pod gets the
    /// lowest missing ordinal. If no ordinal is missing, for example because the previous controller manager leader
    /// already created the pod, nothing is added.
    pub(super) fn on_stateful_pod_created(
        &mut self,
        now: SimTime,
        set: ReplicaSetId,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let workload = self.cluster.replica_sets[set.index()].deployment;
        let stateful_set = self.cluster.stateful_set_mut(workload);
        let Some(ordinal) = stateful_set.first_missing_ordinal() else { return };
        let revision = stateful_set.revision_for_ordinal(ordinal);
        let pod = PodId(self.cluster.pods.len() as u32);
        self.cluster.stateful_set_mut(workload).add_pod(ordinal, pod);
        if Spec::of(&self.model).workload(workload.index()).volume_claim_template_gib().is_some() {
            self.cluster.volumes.claim_for_ordinal(workload, ordinal, pod);
        }
        self.cluster.replica_sets[set.index()].increment_replicas();
        let number = self.cluster.deployments[workload.index()].next_pod_number();
        let mut new = Pod::new(workload, number, cause).created_at(now);
        new.revision = revision;
        self.cluster.pods.push(new);
        self.cluster.replica_sets[set.index()].track_pod(pod);
        self.pod_admission().initialize_new_pod(now, pod, calendar);
        self.metrics.cluster_mut().on_pod_created(now);
        self.notify_scheduler(now, pod, calendar);
        self.notify_replica_set_or_stateful_set_controller(now, set, calendar);
    }

    /// Starts the update of a StatefulSet to a new pod template.
    pub(super) fn start_stateful_set_rollout(
        &mut self,
        now: SimTime,
        workload: WorkloadId,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let rollout = self.controllers.rollout_settings_of(workload).clone();
        self.cluster.stateful_set_mut(workload).set_update_strategy(&rollout);
        self.cluster.stateful_set_mut(workload).start_rollout(now);
        self.cluster.deployments[workload.index()].story = cause;
        let set = self.cluster.deployments[workload.index()].replica_set_of(0);
        // The rolling update is marked complete when a status update is stored. With `partition` set, there may be no
        // pod to replace and so no status change. Force a status update to cover that case.
        self.cluster.replica_sets[set.index()].invalidate_status();
        self.notify_replica_set_or_stateful_set_controller(now, set, calendar);
    }
}

impl WorkloadUpdater<'_> {
    /// Updates a StatefulSet's status once the API server has stored it. Also completes the rolling update if all pods
    /// are Ready and up to date.
    pub(super) fn on_stateful_set_status_updated(&mut self, now: SimTime, set: ReplicaSetId) {
        self.cluster.replica_sets[set.index()].apply_status_update();
        let workload = self.cluster.replica_sets[set.index()].deployment;
        let index = self.cluster.stateful_set_index(workload).expect("the workload is a StatefulSet");
        let (pods, min_ready) = (&self.cluster.pods, self.controllers.rollout_settings_of(workload).min_ready);
        if let Some(since) = self.cluster.stateful_sets[index]
            .finish_rollout_if_complete(|pod| stateful_pod_state(&pods[pod.index()], now, min_ready))
        {
            self.event_recorder().record_rollout_completed(now, workload, since);
        }
    }
}

fn stateful_pod_state(state: &Pod, now: SimTime, min_ready: SimDuration) -> StatefulPod {
    StatefulPod {
        is_ready: state.is_ready() && state.ready_since.is_none_or(|since| since + min_ready <= now),
        is_terminating: state.object() == PodObjectState::Terminating,
        revision: state.revision,
    }
}
