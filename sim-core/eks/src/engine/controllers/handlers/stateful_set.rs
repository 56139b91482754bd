//! The StatefulSet controller:
//!
//! ```text
//! watch event -> sync -> CreateStatefulPod (OrderedReady: one at a time) -> status update
//!                     -> DeleteStatefulPod, highest ordinal first        -> status update
//! ```
//!
//! Pod names are unique, so a pod is not replaced until its object is removed. Batches and status updates are shared
//! with the ReplicaSet controller.

use crate::api_op::ApiOp;
use crate::cause::Cause;
use crate::engine::cluster::pod::{Object, Pod};
use crate::engine::controllers::stateful_set::{Action, Member, StatefulSet};
use crate::engine::event::Calendar;
use crate::engine::metrics::timeline::Involved;
use crate::engine::world::World;
use crate::ids::{Controller, PodId, ReplicaSetId, WorkloadId};
use crate::quantity::show_elapsed;
use crate::record::{EventKind, Weight};
use sim_kernel::{SimDuration, SimTime};

const STATEFUL_SETS: Controller = Controller::StatefulSet;

impl World {
    /// Returns the StatefulSet that owns a pod, if any.
    pub(crate) fn stateful_set_of(&mut self, pod: PodId) -> Option<&mut StatefulSet> {
        let at = self.cluster.stateful_index(self.cluster.pods[pod.index()].deployment)?;
        Some(&mut self.cluster.stateful_sets[at])
    }

    fn stateful_set(&mut self, deployment: WorkloadId) -> &mut StatefulSet {
        let at = self.cluster.stateful_index(deployment).expect("each StatefulSet of the plan is in the table");
        &mut self.cluster.stateful_sets[at]
    }

    /// Syncs a StatefulSet. Returns whether requests are in flight.
    pub(crate) fn sync_stateful_set(&mut self, now: SimTime, set: ReplicaSetId, calendar: &mut Calendar) -> bool {
        let deployment = self.cluster.replica_sets[set.index()].deployment;
        let at = self.cluster.stateful_index(deployment).expect("each StatefulSet of the plan is in the table");
        let own_pods = |world: &World| world.cluster.stateful_sets[at].pods().collect();
        let waiting = self.await_min_ready(now, deployment, (STATEFUL_SETS, set.0), own_pods, calendar);
        self.cluster.replica_sets[set.index()].set_waiting_pods(waiting);
        let (pods, min_ready) = (&self.cluster.pods, self.controllers.rollout(deployment).min_ready);
        let action = self.cluster.stateful_sets[at].sync(|pod| member(&pods[pod.index()], now, min_ready));
        let creates = if let Action::Create(count) = action { count } else { 0 };
        self.cluster.replica_sets[set.index()].begins(creates);
        match action {
            Action::Nothing => self.report_stateful_set(now, set, calendar),
            Action::Create(_) => self.create_stateful_pods(now, set, calendar),
            Action::Delete(pods) => {
                let cause = self.cluster.deployments[deployment.index()].story;
                self.cluster.replica_sets[set.index()].sends(pods.len() as u32);
                for pod in pods {
                    self.order(now, ApiOp::DeleteStatefulPod(pod, set), cause, calendar);
                }
                true
            }
        }
    }

    /// Orders the next batch of pods. Whether there is one.
    fn create_stateful_pods(&mut self, now: SimTime, set: ReplicaSetId, calendar: &mut Calendar) -> bool {
        let state = &mut self.cluster.replica_sets[set.index()];
        let (batch, deployment) = (state.next_batch(), state.deployment);
        state.sends(batch);
        let cause = self.cluster.deployments[deployment.index()].story;
        for _ in 0..batch {
            self.order(now, ApiOp::CreateStatefulPod(set), cause, calendar);
        }
        batch > 0
    }

    /// Orders the status of a StatefulSet, if it has changed. Whether it has.
    fn report_stateful_set(&mut self, now: SimTime, set: ReplicaSetId, calendar: &mut Calendar) -> bool {
        let state = &mut self.cluster.replica_sets[set.index()];
        let (must_tell, deployment) = (state.must_tell(), state.deployment);
        if must_tell {
            let cause = self.cluster.deployments[deployment.index()].story;
            self.order(now, ApiOp::ReportStatefulSet(set), cause, calendar);
        }
        must_tell
    }

    /// A request of a sync has ended: the next batch follows, then the status, then the worker is free.
    pub(crate) fn stateful_set_answered(
        &mut self,
        now: SimTime,
        set: ReplicaSetId,
        succeeded: bool,
        calendar: &mut Calendar,
    ) {
        let state = &mut self.cluster.replica_sets[set.index()];
        if !state.ended(succeeded) || self.create_stateful_pods(now, set, calendar) {
            return;
        }
        let succeeded = self.cluster.replica_sets[set.index()].has_succeeded();
        if !self.report_stateful_set(now, set, calendar) {
            self.sync_ends(now, STATEFUL_SETS, set.0, succeeded, calendar);
        }
    }

    /// Adds the pod of the lowest free ordinal, with its volume claim. Does nothing if a previous leader's request has
    /// already created it.
    pub(crate) fn stateful_pod_is_created(
        &mut self,
        now: SimTime,
        set: ReplicaSetId,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let deployment = self.cluster.replica_sets[set.index()].deployment;
        let stateful_set = self.stateful_set(deployment);
        let Some(ordinal) = stateful_set.lacks() else { return };
        let revision = stateful_set.revision_at(ordinal);
        let pod = PodId(self.cluster.pods.len() as u32);
        self.stateful_set(deployment).gains(ordinal, pod);
        if self.claims_volumes(deployment) {
            self.cluster.volumes.is_claimed(deployment, ordinal, pod);
        }
        self.cluster.replica_sets[set.index()].gains_a_pod();
        let number = self.cluster.deployments[deployment.index()].gains_a_pod();
        let mut new = Pod::new(deployment, number, cause).created_at(now);
        new.revision = revision;
        self.cluster.pods.push(new);
        self.gate_may_be_set(now, pod, calendar);
        self.cluster.probe.pod_is_created(now);
        self.scheduler_hears(now, pod, calendar);
        self.replica_set_hears(now, set, calendar);
    }

    /// A StatefulSet wants another number of pods.
    pub(crate) fn scale_stateful_set(&mut self, deployment: WorkloadId, replicas: u32) {
        self.stateful_set(deployment).want(replicas);
    }

    /// Starts the update of a StatefulSet to a new pod template.
    pub(crate) fn update_stateful_set(
        &mut self,
        now: SimTime,
        deployment: WorkloadId,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let rollout = self.controllers.rollout(deployment).clone();
        self.stateful_set(deployment).set_strategy(&rollout);
        self.stateful_set(deployment).wants_another_template(now);
        self.cluster.deployments[deployment.index()].story = cause;
        let set = self.cluster.deployments[deployment.index()].set(0);
        // A partition may leave no pod to replace; the new status then ends the update.
        self.cluster.replica_sets[set.index()].invalidate_status();
        self.replica_set_hears(now, set, calendar);
    }

    /// Applies a committed status update, and completes the rolling update once all pods have the new revision.
    pub(crate) fn stateful_set_is_reported(&mut self, now: SimTime, set: ReplicaSetId) {
        self.cluster.replica_sets[set.index()].tells();
        let deployment = self.cluster.replica_sets[set.index()].deployment;
        let at = self.cluster.stateful_index(deployment).expect("each StatefulSet of the plan is in the table");
        let (pods, min_ready) = (&self.cluster.pods, self.controllers.rollout(deployment).min_ready);
        if let Some(since) =
            self.cluster.stateful_sets[at].rollout_ends(|pod| member(&pods[pod.index()], now, min_ready))
        {
            self.note_rollout(now, deployment, now.saturating_since(since));
        }
    }

    /// Records the loss of a pod if a StatefulSet owns it.
    pub(crate) fn stateful_pod_is_missed(&mut self, now: SimTime, pod: PodId, cause: Cause) {
        if !self.cluster.stateful_sets.is_empty()
            && let Some(set) = self.stateful_set_of(pod)
        {
            set.misses(pod, now, cause);
        }
    }

    /// Records the recovery of a StatefulSet pod that is Ready again after its ordinal lost one.
    pub(crate) fn stateful_pod_is_ready(&mut self, now: SimTime, pod: PodId) {
        if self.cluster.stateful_sets.is_empty() {
            return;
        }
        let Some(set) = self.stateful_set_of(pod) else { return };
        let Some(ordinal) = set.ordinal_of(pod) else { return };
        let Some(loss) = set.is_back(ordinal) else { return };
        let state = &self.cluster.pods[pod.index()];
        let volume = self.cluster.volumes.of(pod).and_then(|id| self.cluster.volumes.at(id).story);
        let cause = volume.max(state.story).or(loss.cause);
        let zone = state.node.map_or_else(String::new, |node| self.zone_name(self.cluster.zone_of(node)).to_string());
        let name = self.model.workload_name(state.deployment.index());
        let downtime = show_elapsed(now.saturating_since(loss.since));
        let text = || format!("{name}-{ordinal} is Ready again in {zone}, {downtime} after it was lost");
        let subject = Involved::from(state.deployment).with_key(u64::from(ordinal));
        self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::StatefulBack, subject, text);
    }

    /// A pod's object is gone: its ordinal is free.
    pub(crate) fn stateful_pod_is_gone(&mut self, pod: PodId) {
        if self.cluster.stateful_sets.is_empty() {
            return;
        }
        if let Some(set) = self.stateful_set_of(pod) {
            set.loses(pod);
        }
    }
}

fn member(state: &Pod, now: SimTime, min_ready: SimDuration) -> Member {
    Member {
        is_ready: state.is_ready() && state.ready_since.is_none_or(|since| since + min_ready <= now),
        is_terminating: state.object() == Object::Terminating,
        revision: state.revision,
    }
}
