//! Sizes a Deployment's ReplicaSets according to its update strategy, and applies `minReadySeconds`.

use super::control_loop::ControllerTimers;
use crate::engine::cluster::ClusterState;
use crate::engine::controllers::argo_rollout::RolloutSyncInput;
use crate::engine::controllers::deployment::{ReplicaSetSize, Strategy, scale_proportionally};
use crate::engine::event::Calendar;
use crate::engine::metrics::timeline::InvolvedObjects;
use crate::engine::world::World;
use crate::ids::{Controller, PodId, ReplicaSetId, WorkloadId};
use crate::objects::{ProgressiveDelivery, Rollout, UpdateStrategy};
use crate::record::{EventKind, Weight};
use sim_kernel::{SimDuration, SimTime};
use std::sync::Arc;

/// The placeholder id of a ReplicaSet that is still to be created.
pub(super) const PLACEHOLDER_REPLICA_SET_ID: ReplicaSetId = ReplicaSetId(u32::MAX);

/// The ReplicaSets to create or scale, each with its new replica count.
type ReplicaSetResizes = Vec<(ReplicaSetId, u32)>;

impl World {
    /// Returns the ReplicaSets that one sync of a Deployment has to create or scale, each with its new replica count.
    /// Follows `syncDeployment` in `pkg/controller/deployment`.
    pub(super) fn plan_replica_set_resizes(
        &mut self,
        now: SimTime,
        id: WorkloadId,
        mut sizes: Vec<ReplicaSetSize>,
        calendar: &mut Calendar,
    ) -> ReplicaSetResizes {
        let rollouts = Arc::clone(&self.controllers.rollout_settings);
        let rollout = &rollouts[id.index()];
        let state = &mut self.cluster.deployments[id.index()];
        let replicas = state.desired_replicas();
        let previous_replicas = state.swap_replicas_at_last_sync();
        let bounds = Strategy::from_rollout(replicas, rollout);
        if rollout.strategy == UpdateStrategy::RollingUpdate
            && previous_replicas != replicas
            && state.rollout_requested_at().is_some()
        {
            let scaled = proportional_resizes(&sizes, rollout, previous_replicas, replicas);
            if !scaled.is_empty() {
                return scaled;
            }
        }
        let creates_set = state.needs_new_replica_set() && !rollout.paused;
        if creates_set {
            sizes.push(ReplicaSetSize { set: PLACEHOLDER_REPLICA_SET_ID, wanted: 0, available: 0 });
        }
        let old = &sizes[..sizes.len() - 1];
        let has_pods =
            |size: &ReplicaSetSize| self.cluster.replica_sets[size.set.index()].has_pods_or_desired_replicas();
        let mut resizes = ReplicaSetResizes::new();
        match &rollout.strategy {
            // The new ReplicaSet is not scaled up until all old pods are gone, including terminating ones
            // (`rolloutRecreate`).
            UpdateStrategy::Recreate if old.iter().any(has_pods) => {
                return old.iter().filter(|size| size.wanted > 0).map(|size| (size.set, 0)).collect();
            }
            UpdateStrategy::Progressive(delivery)
                if !old.is_empty() && self.controllers.argo_rollout_progress.contains_key(&id) =>
            {
                resizes =
                    changed_sizes(&sizes, |sizes| self.sync_argo_rollout(now, id, (delivery, bounds), sizes, calendar));
            }
            _ => self.cluster.deployments[id.index()].roll(&mut sizes, bounds, |set, size| resizes.push((set, size))),
        }
        // The new ReplicaSet is created even if it gets no pods yet.
        if creates_set && resizes.iter().all(|(set, _)| *set != PLACEHOLDER_REPLICA_SET_ID) {
            resizes.push((PLACEHOLDER_REPLICA_SET_ID, 0));
        }
        resizes
    }

    /// Advances an Argo Rollout through its steps, and writes the new replica counts of its ReplicaSets to `sizes`.
    fn sync_argo_rollout(
        &mut self,
        now: SimTime,
        id: WorkloadId,
        (delivery, bounds): (&ProgressiveDelivery, Strategy),
        sizes: &mut [ReplicaSetSize],
        calendar: &mut Calendar,
    ) {
        let replicas = self.cluster.deployments[id.index()].desired_replicas();
        let input = RolloutSyncInput {
            strategy: delivery,
            replicas,
            rolling_update_limits: bounds,
            stable_replica_set_index: self.controllers.stable_revision(id) as usize,
        };
        let progress = self.controllers.argo_rollout_progress.entry(id).or_default();
        let before = *progress;
        progress.sync(now, input, sizes);
        let after = *progress;
        if let Some(until) = after.pause_until {
            self.controller_timers().enqueue_key_at(now, Controller::Deployment, id.0, until, calendar);
        }
        if (after.step_index, after.is_promoted) == (before.step_index, before.is_promoted) {
            return;
        }
        let state = &mut self.cluster.deployments[id.index()];
        state.force_status_update();
        let (name, cause, steps) = (self.model.workload_name(id.index()), state.story, delivery.steps.len());
        let text = || match after.is_promoted {
            true => format!("Rollout {name} promotes its new pods"),
            false => format!("Rollout {name} has completed {} of {steps} steps", after.step_index),
        };
        let involved =
            InvolvedObjects::from(id).with_dedup_key(after.step_index as u64 * 2 + u64::from(after.is_promoted));
        self.metrics.timeline.record(now, Weight::Step, cause, EventKind::DeploymentStep, involved, text);
        if after.is_promoted {
            self.controllers.stable_revisions.insert(id, sizes.len() as u32 - 1);
            if delivery.switches_service {
                self.switch_service_to_promoted_revision(now, id, calendar);
            }
        }
    }

    /// Switches the Service of a blue-green Argo Rollout to the pods of the newly promoted revision.
    fn switch_service_to_promoted_revision(&mut self, now: SimTime, id: WorkloadId, calendar: &mut Calendar) {
        let newest_first = self.cluster.deployments[id.index()].replica_sets().iter().rev();
        let pods = newest_first.flat_map(|set| self.cluster.replica_sets[set.index()].pods()).copied();
        let ready: Vec<PodId> = pods.filter(|pod| self.cluster.pods[pod.index()].is_ready()).collect();
        for pod in ready {
            self.on_endpoint_changed(now, pod, calendar);
        }
    }
}

impl ControllerTimers<'_> {
    /// Counts the pods that are Ready but not yet available because of `minReadySeconds`. Also schedules another sync
    /// for when the next such pod becomes available.
    pub(super) fn count_ready_but_unavailable_pods(
        &mut self,
        now: SimTime,
        workload: WorkloadId,
        (controller, key): (Controller, u32),
        list_pods: impl FnOnce(&ClusterState) -> Vec<PodId>,
        calendar: &mut Calendar,
    ) -> u32 {
        if self.controllers.rollout_settings_of(workload).min_ready == SimDuration::ZERO {
            return 0;
        }
        let available_at = |pod: PodId| self.controllers.pod_available_at(now, &self.cluster.pods[pod.index()]);
        let times: Vec<SimTime> = list_pods(self.cluster).into_iter().filter_map(available_at).collect();
        if let Some(&next) = times.iter().min() {
            self.enqueue_key_at(now, controller, key, next, calendar);
        }
        times.len() as u32
    }
}

/// Returns the resizes that spread a change of a Deployment's replicas over its ReplicaSets during a rolling update.
fn proportional_resizes(sizes: &[ReplicaSetSize], rollout: &Rollout, before: u32, after: u32) -> ReplicaSetResizes {
    let max_total = |replicas: u32| replicas.saturating_add(Strategy::from_rollout(replicas, rollout).max_surge);
    changed_sizes(sizes, |sizes| scale_proportionally(sizes, after, max_total(before), max_total(after)))
}

/// Applies `resize` to a copy of `sizes`, and returns the ReplicaSets whose size has changed, with their new sizes.
fn changed_sizes(sizes: &[ReplicaSetSize], resize: impl FnOnce(&mut [ReplicaSetSize])) -> ReplicaSetResizes {
    let mut resized = sizes.to_vec();
    resize(&mut resized);
    let changed = resized.iter().zip(sizes).filter(|(after, before)| after.wanted != before.wanted);
    changed.map(|(replica_set, _)| (replica_set.set, replica_set.wanted)).collect()
}
