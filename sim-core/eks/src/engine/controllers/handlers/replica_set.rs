//! The ReplicaSet controller:
//!
//! ```text
//! watch event -> sync -> CreatePod x 1, 2, 4 ... (each batch after the last has succeeded) -> status update
//!                     -> DeleteReplica for all excess pods                                 -> status update
//! ```

use crate::api_op::ApiOp;
use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::pod::{Object, Pod, PodChange};
use crate::engine::controllers::replica_set::Reconciliation;
use crate::engine::controllers::scale_down::pods_to_delete;
use crate::engine::event::Calendar;
use crate::engine::world::World;
use crate::ids::{Controller, PodId, ReplicaSetId};
use crate::objects::UpdateStrategy;
use sim_kernel::SimTime;

const REPLICA_SETS: Controller = Controller::ReplicaSet;

impl World {
    /// Notifies the ReplicaSet or StatefulSet controller that a set or one of its pods has changed.
    pub(crate) fn replica_set_hears(&mut self, now: SimTime, set: ReplicaSetId, calendar: &mut Calendar) {
        self.controller_hears(now, self.cluster.replica_sets[set.index()].controller(), set.0, calendar);
    }

    /// Syncs a ReplicaSet. Returns whether requests are in flight.
    pub(crate) fn sync_replica_set(&mut self, now: SimTime, set: ReplicaSetId, calendar: &mut Calendar) -> bool {
        let burst = self.model.parameters.controllers.replica_set_burst as u32;
        let pods = &self.cluster.pods;
        self.cluster.replica_sets[set.index()]
            .forgets(|pod| matches!(pods[pod.index()].object(), Object::Gone | Object::Finished));
        let deployment = self.cluster.replica_sets[set.index()].deployment;
        let list_pods = |cluster: &ClusterState| cluster.replica_sets[set.index()].pods().to_vec();
        let waiting = self.await_min_ready(now, deployment, (REPLICA_SETS, set.0), list_pods, calendar);
        self.cluster.replica_sets[set.index()].set_waiting_pods(waiting);
        match self.cluster.replica_sets[set.index()].look(burst) {
            Reconciliation::Content => self.report_replica_set(now, set, calendar),
            Reconciliation::Create => self.create_batch(now, set, calendar),
            Reconciliation::Delete(count) => {
                let cause = self.cluster.cause_of_set(set);
                let pods = pods_to_delete(&self.cluster, self.key, now, set, count);
                self.cluster.replica_sets[set.index()].sends(pods.len() as u32);
                for &pod in &pods {
                    self.order(now, ApiOp::DeleteReplica(pod, set), cause, calendar);
                }
                !pods.is_empty()
            }
        }
    }

    /// Sends the next batch of pod creations of a ReplicaSet or StatefulSet. Returns whether there was one.
    pub(crate) fn create_batch(&mut self, now: SimTime, set: ReplicaSetId, calendar: &mut Calendar) -> bool {
        let cause = self.cluster.cause_of_set(set);
        let state = &mut self.cluster.replica_sets[set.index()];
        let batch = state.next_batch();
        state.sends(batch);
        let op = if state.is_stateful { ApiOp::CreateStatefulPod(set) } else { ApiOp::CreatePod(set) };
        for _ in 0..batch {
            self.order(now, op, cause, calendar);
        }
        batch > 0
    }

    /// Sends a status update of a ReplicaSet or StatefulSet if the status has changed, and returns whether it has.
    pub(crate) fn report_replica_set(&mut self, now: SimTime, set: ReplicaSetId, calendar: &mut Calendar) -> bool {
        let state = &mut self.cluster.replica_sets[set.index()];
        let has_changed = state.must_tell();
        if has_changed {
            let op = if state.is_stateful { ApiOp::ReportStatefulSet(set) } else { ApiOp::ReportReplicaSet(set) };
            let cause = self.cluster.cause_of_set(set);
            self.order(now, op, cause, calendar);
        }
        has_changed
    }

    /// Continues a ReplicaSet or StatefulSet sync after a response: creates the next batch, then updates the status,
    /// then ends the sync.
    pub(crate) fn replica_set_answered(
        &mut self,
        now: SimTime,
        set: ReplicaSetId,
        succeeded: bool,
        calendar: &mut Calendar,
    ) {
        let state = &mut self.cluster.replica_sets[set.index()];
        if !state.ended(succeeded) || self.create_batch(now, set, calendar) {
            return;
        }
        let succeeded = self.cluster.replica_sets[set.index()].has_succeeded();
        // The status is written even if pods were refused, so that a rollout sees those that became available.
        if !self.report_replica_set(now, set, calendar) {
            self.sync_ends(now, self.cluster.replica_sets[set.index()].controller(), set.0, succeeded, calendar);
        }
    }

    /// Applies a committed status update, and notifies the Deployment controller.
    pub(crate) fn replica_set_is_reported(&mut self, now: SimTime, set: ReplicaSetId, calendar: &mut Calendar) {
        let state = &mut self.cluster.replica_sets[set.index()];
        state.tells();
        let deployment = state.deployment;
        self.controller_hears(now, Controller::Deployment, deployment.0, calendar);
    }

    /// Applies a committed change of a ReplicaSet's replicas.
    pub(crate) fn replica_set_is_scaled(
        &mut self,
        now: SimTime,
        set: ReplicaSetId,
        size: u32,
        calendar: &mut Calendar,
    ) {
        let state = &mut self.cluster.replica_sets[set.index()];
        state.want(size);
        let deployment = state.deployment;
        self.replica_set_hears(now, set, calendar);
        self.controller_hears(now, Controller::Deployment, deployment.0, calendar);
    }

    /// Adds a ReplicaSet's pod once its creation is committed.
    pub(crate) fn pod_is_created(&mut self, now: SimTime, set: ReplicaSetId, cause: Cause, calendar: &mut Calendar) {
        let pod = PodId(self.cluster.pods.len() as u32);
        let state = &mut self.cluster.replica_sets[set.index()];
        let (deployment, revision) = (state.deployment, state.revision);
        state.gains_a_pod();
        let number = self.cluster.deployments[deployment.index()].gains_a_pod();
        let mut new = Pod::new(deployment, number, cause).created_at(now);
        new.revision = revision;
        self.cluster.pods.push(new);
        self.cluster.replica_sets[set.index()].keeps_in_mind(pod);
        self.gate_may_be_set(now, pod, calendar);
        self.cluster.probe.pod_is_created(now);
        self.scheduler_hears(now, pod, calendar);
        self.replica_set_hears(now, set, calendar);
    }

    /// Updates the owning ReplicaSet or StatefulSet after a pod has changed.
    pub(crate) fn replica_changes(
        &mut self,
        now: SimTime,
        pod: PodId,
        change: PodChange,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        match change {
            PodChange::Runs if self.cluster.pods[pod.index()].is_ready() => {
                // The API never saw the pod as unready.
                self.controller_events().record_stateful_pod_recovery(now, pod);
            }
            PodChange::Readiness(ready) => {
                let set = self.cluster.set_of(pod);
                self.cluster.replica_sets[set.index()].readiness_changes(ready);
                self.replica_set_hears(now, set, calendar);
                if ready {
                    self.controller_events().record_stateful_pod_recovery(now, pod);
                }
            }
            PodChange::Gone(Object::Terminating) => self.terminated_replica_is_gone(now, pod, cause, calendar),
            PodChange::Deleted | PodChange::Finished | PodChange::Gone(Object::Pending | Object::Bound) => {
                self.replica_is_lost(now, pod, cause, calendar);
            }
            _ => {}
        }
        if matches!(change, PodChange::Gone(_))
            && let Some(set) = self.cluster.stateful_set_of(pod)
        {
            set.loses(pod);
        }
    }

    /// Stops counting a deleted or finished pod, and triggers its replacement.
    fn replica_is_lost(&mut self, now: SimTime, pod: PodId, cause: Cause, calendar: &mut Calendar) {
        let (deployment, set) = (self.cluster.pods[pod.index()].deployment, self.cluster.set_of(pod));
        let state = &mut self.cluster.replica_sets[set.index()];
        if self.cluster.pods[pod.index()].object() == Object::Terminating {
            state.terminates_a_pod();
        } else {
            state.loses_a_pod();
        }
        self.cluster.deployments[deployment.index()].story = cause;
        self.replica_set_hears(now, set, calendar);
    }

    /// Handles the removal of a terminating pod, which StatefulSets and Recreate rollouts wait for.
    fn terminated_replica_is_gone(&mut self, now: SimTime, pod: PodId, cause: Cause, calendar: &mut Calendar) {
        let (deployment, set) = (self.cluster.pods[pod.index()].deployment, self.cluster.set_of(pod));
        self.cluster.replica_sets[set.index()].is_rid_of_a_pod();
        if self.cluster.replica_sets[set.index()].is_stateful {
            let last_cause = &mut self.cluster.deployments[deployment.index()].story;
            *last_cause = cause.or(*last_cause);
            self.replica_set_hears(now, set, calendar);
        } else if self.controllers.rollout(deployment).strategy == UpdateStrategy::Recreate {
            self.controller_hears(now, Controller::Deployment, deployment.0, calendar);
        }
    }
}
