//! The Deployment controller:
//!
//! ```text
//! scaled, or a ReplicaSet's status changes -> watch event -> sync -> ScaleReplicaSet -> status update
//! ```

use super::rollout::PLACEHOLDER_REPLICA_SET_ID;
use crate::api_op::ApiOp;
use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::controllers::argo_rollout::RolloutProgress;
use crate::engine::controllers::deployment::ReplicaSetSize;
use crate::engine::controllers::replica_set::{ReplicaSet, Status};
use crate::engine::controllers::state::Controllers;
use crate::engine::controllers::timeline_events::EventRecorder;
use crate::engine::event::Calendar;
use crate::engine::metrics::Metrics;
use crate::engine::metrics::timeline::InvolvedObjects;
use crate::engine::network::zones::Zones;
use crate::engine::world::World;
use crate::ids::{Controller, PodId, ReplicaSetId, WorkloadId};
use crate::model::Model;
use crate::objects::UpdateStrategy;
use crate::quantity::counted;
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

const DEPLOYMENT_CONTROLLER: Controller = Controller::Deployment;

/// The handler that stores the desired replicas and the status of workloads, and completes their rollouts.
pub(super) struct WorkloadUpdater<'a> {
    pub(super) model: &'a Model,
    pub(super) zones: &'a Zones,
    pub(super) cluster: &'a mut ClusterState,
    pub(super) controllers: &'a mut Controllers,
    pub(super) metrics: &'a mut Metrics,
}

impl World {
    #[inline]
    pub(super) fn workload_updater(&mut self) -> WorkloadUpdater<'_> {
        WorkloadUpdater {
            model: &self.model,
            zones: &self.zones,
            cluster: &mut self.cluster,
            controllers: &mut self.controllers,
            metrics: &mut self.metrics,
        }
    }

    /// Scales a workload manually, as `kubectl scale` does.
    pub(crate) fn scale_workload(
        &mut self,
        now: SimTime,
        workload: WorkloadId,
        replicas: u32,
        calendar: &mut Calendar,
    ) {
        // A DaemonSet has no replica count.
        if self.cluster.find_daemon_set(workload).is_some() {
            return;
        }
        let spec = &self.model.deployments[workload.index()];
        let (name, before) = (spec.name.clone(), self.cluster.deployments[workload.index()].desired_replicas());
        let message = || format!("{name} is scaled from {before} to {}", counted(replicas as usize, "pod"));
        let subject = InvolvedObjects::from(workload).with_dedup_key(u64::from(before) << 32 | u64::from(replicas));
        let cause =
            self.metrics.timeline.record(now, Weight::Turn, None, EventKind::DeploymentScaled, subject, message);
        self.set_desired_replicas(now, workload, replicas, cause, calendar);
    }

    /// Applies a committed scale request of a HorizontalPodAutoscaler.
    pub(super) fn on_hpa_scale_committed(
        &mut self,
        now: SimTime,
        workload: WorkloadId,
        replicas: u32,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let name = &self.model.deployments[workload.index()].name;
        let before = self.cluster.deployments[workload.index()].desired_replicas();
        let message = || {
            format!("the HorizontalPodAutoscaler scales {name} from {before} to {}", counted(replicas as usize, "pod"))
        };
        let subject =
            InvolvedObjects::from(workload).with_dedup_key(u64::from(replicas)).with_scale_in(replicas < before);
        let event =
            self.metrics.timeline.record(now, Weight::Step, cause, EventKind::DeploymentAutoscaled, subject, message);
        self.set_desired_replicas(now, workload, replicas, event.or(cause), calendar);
    }

    fn set_desired_replicas(
        &mut self,
        now: SimTime,
        workload: WorkloadId,
        replicas: u32,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        self.workload_updater().record_desired_replicas(now, workload, replicas, cause);
        let set = self.cluster.deployments[workload.index()].replica_set_of(0);
        let state = &mut self.cluster.replica_sets[set.index()];
        if state.is_stateful {
            // A StatefulSet is stored as a single `ReplicaSet` value. That value is scaled directly, without a
            // Deployment sync.
            state.set_desired_replicas(replicas);
            self.cluster.stateful_set_mut(workload).set_desired_replicas(replicas);
            self.notify_replica_set_or_stateful_set_controller(now, set, calendar);
        } else {
            self.notify_controller(now, DEPLOYMENT_CONTROLLER, workload.0, calendar);
        }
    }

    /// Starts a rollout of a new pod template. No node has the new image cached.
    pub(crate) fn start_workload_rollout(
        &mut self,
        now: SimTime,
        step_index: u32,
        workload: WorkloadId,
        calendar: &mut Calendar,
    ) {
        if let Some(index) = self.cluster.find_daemon_set(workload) {
            return self.start_daemon_set_rollout(now, step_index, index, calendar);
        }
        let name = &self.model.deployments[workload.index()].name;
        let rollout = self.controllers.rollout_settings_of(workload);
        let message = || match rollout.strategy {
            _ if rollout.paused => format!("{name} is updated to a new image, but its rollout is paused"),
            UpdateStrategy::OnDelete => {
                format!("{name} is updated to a new image, but only deleted pods are replaced (OnDelete)")
            }
            _ => format!("{name} is updated to a new image"),
        };
        let involved = InvolvedObjects::from(workload).with_dedup_key(u64::from(step_index));
        let cause =
            self.metrics.timeline.record(now, Weight::Turn, None, EventKind::DeploymentUpdated, involved, message);
        let set = self.cluster.deployments[workload.index()].replica_set_of(0);
        if self.cluster.replica_sets[set.index()].is_stateful {
            return self.start_stateful_set_rollout(now, workload, cause, calendar);
        }
        let state = &mut self.cluster.deployments[workload.index()];
        state.start_rollout(now);
        state.story = cause;
        if matches!(rollout.strategy, UpdateStrategy::Progressive(_)) {
            self.controllers.argo_rollout_progress.insert(workload, RolloutProgress::default());
        }
        self.notify_controller(now, DEPLOYMENT_CONTROLLER, workload.0, calendar);
    }

    /// Adds the ReplicaSet of a new revision once its creation is committed.
    pub(super) fn on_replica_set_created(
        &mut self,
        now: SimTime,
        deployment: WorkloadId,
        size: u32,
        calendar: &mut Calendar,
    ) {
        let set = ReplicaSetId(self.cluster.replica_sets.len() as u32);
        let state = &mut self.cluster.deployments[deployment.index()];
        if !state.add_new_replica_set(set) {
            return; // An earlier attempt has already created the ReplicaSet.
        }
        self.cluster.replica_sets.push(ReplicaSet::new(deployment, state.revision(), size));
        self.notify_replica_set_or_stateful_set_controller(now, set, calendar);
        self.notify_controller(now, DEPLOYMENT_CONTROLLER, deployment.0, calendar);
    }

    /// Starts the Deployment and ReplicaSet controllers after a leader election, and queues a sync of all their
    /// objects. Requests that the previous leader had not sent are lost.
    pub(super) fn start_deployment_and_replica_set_controllers(&mut self, now: SimTime, calendar: &mut Calendar) {
        if now == SimTime::ZERO {
            return self.sync_workloads_limited_by_quota(now, calendar);
        }
        for pod in self.cluster.pods.iter_mut() {
            pod.is_being_deleted = false;
        }
        for key in 0..self.cluster.deployments.len() as u32 {
            let set = self.cluster.deployments[key as usize].replica_set_of(0);
            let is_daemon_set = self.cluster.find_daemon_set(WorkloadId(key)).is_some();
            if !self.cluster.replica_sets[set.index()].is_stateful && !is_daemon_set {
                self.notify_controller(now, DEPLOYMENT_CONTROLLER, key, calendar);
            }
        }
        for key in 0..self.cluster.replica_sets.len() as u32 {
            self.notify_replica_set_or_stateful_set_controller(now, ReplicaSetId(key), calendar);
        }
    }

    /// Syncs a Deployment. Returns whether requests are in flight.
    pub(super) fn sync_deployment(&mut self, now: SimTime, deployment: WorkloadId, calendar: &mut Calendar) -> bool {
        let mut sizes: Vec<ReplicaSetSize> = Vec::new();
        let mut sum = Status::default();
        for &set in self.cluster.deployments[deployment.index()].replica_sets() {
            let state = &self.cluster.replica_sets[set.index()];
            sum.replicas += state.status().replicas;
            sum.ready += state.available_replicas();
            sizes.push(ReplicaSetSize { set, wanted: state.desired_replicas(), available: state.available_replicas() });
        }
        self.cluster.deployments[deployment.index()].start_sync(sum);
        let resizes = self.plan_replica_set_resizes(now, deployment, sizes, calendar);
        let state = &mut self.cluster.deployments[deployment.index()];
        state.add_requests_in_flight(resizes.len() as u32);
        let cause = state.story;
        for (set, size) in resizes {
            let op = if set == PLACEHOLDER_REPLICA_SET_ID {
                ApiOp::CreateReplicaSet(deployment, size)
            } else {
                ApiOp::ScaleReplicaSet(set, size)
            };
            self.queue_controller_request(now, op, cause, calendar);
        }
        self.cluster.deployments[deployment.index()].has_requests_in_flight()
            || self.update_deployment_status(now, deployment, calendar)
    }

    /// Sends a status update if the Deployment's status has changed. Returns whether a request was sent.
    fn update_deployment_status(&mut self, now: SimTime, deployment: WorkloadId, calendar: &mut Calendar) -> bool {
        let state = &mut self.cluster.deployments[deployment.index()];
        let has_changed = state.needs_status_update();
        if has_changed {
            state.add_requests_in_flight(1);
            let cause = state.story;
            self.queue_controller_request(now, ApiOp::ReportDeployment(deployment), cause, calendar);
        }
        has_changed
    }

    /// Continues a Deployment's sync after a response. Once all requests have completed, the sync updates the status
    /// and then ends.
    pub(super) fn on_deployment_response(
        &mut self,
        now: SimTime,
        deployment: WorkloadId,
        succeeded: bool,
        calendar: &mut Calendar,
    ) {
        let state = &mut self.cluster.deployments[deployment.index()];
        state.finish_request(succeeded);
        if state.has_requests_in_flight() {
            return;
        }
        let succeeded = state.has_succeeded();
        if !succeeded || !self.update_deployment_status(now, deployment, calendar) {
            self.finish_controller_sync(now, DEPLOYMENT_CONTROLLER, deployment.0, succeeded, calendar);
        }
    }

    /// Sends a controller's request to delete a pod.
    pub(crate) fn request_pod_deletion(
        &mut self,
        now: SimTime,
        pod: PodId,
        controller: Controller,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        self.cluster.pods[pod.index()].is_being_deleted = true;
        self.queue_controller_request(now, ApiOp::DeletePod(pod, controller), cause, calendar);
    }
}

impl WorkloadUpdater<'_> {
    pub(super) fn event_recorder(&mut self) -> EventRecorder<'_> {
        EventRecorder { model: self.model, cluster: self.cluster, controllers: self.controllers, metrics: self.metrics }
    }

    /// Sets the desired replicas of a workload and updates the metrics. No controller is notified.
    pub(super) fn record_desired_replicas(&mut self, now: SimTime, workload: WorkloadId, replicas: u32, cause: Cause) {
        let state = &mut self.cluster.deployments[workload.index()];
        let before = state.desired_replicas();
        state.set_desired_replicas(replicas);
        state.story = cause;
        self.metrics.track_desired_replicas(self.cluster, now, workload, cause);
        if self.metrics.on_workload_scaled(self.cluster, self.zones, now, workload, before) {
            self.metrics.record_workloads_recovered(now, cause);
        }
    }

    /// Applies a committed status update, and completes the rollout once all pods belong to the new ReplicaSet and are
    /// available.
    pub(super) fn on_deployment_status_updated(&mut self, now: SimTime, deployment: WorkloadId) {
        let state = &mut self.cluster.deployments[deployment.index()];
        state.apply_status_update();
        let (&new, old) = state.replica_sets().split_last().expect("a Deployment has a ReplicaSet");
        let sets = &self.cluster.replica_sets;
        let desired = state.desired_replicas();
        let is_complete = sets[new.index()].status() == Status { replicas: desired, ready: desired }
            && sets[new.index()].available_replicas() == desired
            && old.iter().all(|set| sets[set.index()].status().replicas == 0)
            && self.controllers.argo_rollout_progress.get(&deployment).is_none_or(|progress| progress.is_promoted);
        if is_complete && let Some(since) = state.rollout_since() {
            state.finish_rollout();
            self.controllers.argo_rollout_progress.remove(&deployment);
            self.event_recorder().record_rollout_completed(now, deployment, since);
        }
    }
}
