//! Determines what each unavailable pod is waiting for, and reports it to the `PodWaitTracker`. Nothing here affects
//! the simulation.

use crate::cause::{Cause, TimelineEventId};
use crate::engine::cluster::node::Ready;
use crate::engine::cluster::pod::{Containers, Pod, PodObjectState};
use crate::engine::metrics::pod_waits::WaitingPod;
use crate::engine::metrics::pod_waits::waiting_pod;
use crate::engine::node_autoscaling::autoscaler::Scaler;
use crate::engine::node_autoscaling::cluster_autoscaler::node_groups::max_size;
use crate::engine::scheduler::framework::LargestNodes;
use crate::engine::scheduler::framework::PodKey;
use crate::engine::world::World;
use crate::ids::{GroupId, NodeId, PodId, WorkloadId};
use crate::objects::UpdateStrategy;
use crate::objects::pod_wait_thresholds::FILTER_RESULT_TTL;
use crate::plan::ZoneId;
use crate::record::{SchedulingFailure, WaitPhase, WorkloadWaits};
use sim_kernel::SimTime;

impl World {
    /// Reports all pods and the desired replicas of all workloads to the wait tracker at time zero.
    pub(crate) fn start_pod_wait_tracking(&mut self) {
        for pod in (0..self.cluster.pods.len() as u32).map(PodId) {
            self.update_pod_wait_phase(SimTime::ZERO, pod);
        }
        for workload in (0..self.cluster.deployments.len() as u32).map(WorkloadId) {
            self.track_desired_replicas(SimTime::ZERO, workload, None);
        }
    }

    pub(crate) fn track_desired_replicas(&mut self, now: SimTime, workload: WorkloadId, cause: Cause) {
        let desired = self.cluster.deployments[workload.index()].desired_replicas();
        self.metrics.pod_wait_reasons.set_desired_replicas(now, workload, desired, cause.map(TimelineEventId::index));
    }

    /// Updates the wait phases of a node's pods after its Ready condition or taints have changed.
    pub(crate) fn update_pod_wait_phases_on_node(&mut self, now: SimTime, node: NodeId) {
        for pod in self.cluster.nodes[node.index()].pods().to_vec() {
            self.update_pod_wait_phase(now, pod);
        }
    }

    /// Updates a pod's wait phase after its state has changed.
    pub(crate) fn update_pod_wait_phase(&mut self, now: SimTime, pod: PodId) {
        let state = &self.cluster.pods[pod.index()];
        if !self.metrics.pod_wait_reasons.is_tracked(state.deployment) {
            return;
        }
        if !state.is_active() {
            let removed_pod = waiting_pod(&self.cluster, pod, self.replacement_wait_phase(state));
            self.metrics.pod_wait_reasons.on_pod_removed(now, &removed_pod);
        } else if is_available(state) {
            let (workload, delayed_by) = (state.deployment, state.way.kept_by.map(TimelineEventId::index));
            self.metrics.pod_wait_reasons.on_pod_serving(now, pod, workload, delayed_by);
        } else {
            let waiting = waiting_pod(&self.cluster, pod, self.classify_pod_wait(pod));
            self.metrics.pod_wait_reasons.on_pod_waiting(now, &waiting);
        }
    }

    /// Records in the wait tracker that the scheduler has found no node for a pod, and why.
    pub(crate) fn track_scheduling_failure(&mut self, now: SimTime, pod: PodId) {
        let state = &self.cluster.pods[pod.index()];
        if !self.metrics.pod_wait_reasons.is_tracked(state.deployment) {
            return;
        }
        let (key, waiting) = (PodKey::of(state), waiting_pod(&self.cluster, pod, WaitPhase::Unschedulable));
        let recent = self.metrics.pod_wait_reasons.recent_scheduling_failure(now, &waiting, FILTER_RESULT_TTL).cloned();
        let mut failure = recent.unwrap_or_else(|| {
            let (filter, rejects_empty_nodes) = self.scheduler.cache().deciding_filter(key, waiting.volume_zone);
            let message = self.scheduler.cache().failed_scheduling_message(key, waiting.volume_zone);
            let failure = SchedulingFailure { filter, rejects_empty_nodes, message, ..SchedulingFailure::default() };
            self.metrics.pod_wait_reasons.cache_scheduling_failure(now, &waiting, failure.clone());
            failure
        });
        failure.groups = self.find_usable_node_groups(&waiting);
        let autoscaled =
            || failure.groups.iter().copied().filter(|group| self.has_autoscaler_for(*group, waiting.workload));
        let first = autoscaled().next();
        failure.limited_group = first.filter(|_| autoscaled().all(|group| self.has_node_group_growth_limit(group)));
        failure.is_autoscaled = first.is_some();
        self.metrics.pod_wait_reasons.on_scheduling_failed(now, &waiting, failure);
    }

    /// Returns the waits of all workloads at the end of the run, or `None` if metrics collection is off.
    pub(crate) fn finish_pod_wait_tracking(&mut self, end: SimTime) -> Option<Vec<WorkloadWaits>> {
        if self.model.modes.probes_off {
            return None;
        }
        let mut pending = vec![0; self.model.deployments.len()];
        for pod in self.metrics.pod_wait_reasons.waiting_pods() {
            self.update_pod_wait_phase(end, pod);
            let state = &self.cluster.pods[pod.index()];
            if let Some(count) = pending.get_mut(state.deployment.index()) {
                *count += u32::from(state.stays_pending(end));
            }
        }
        let pods = &self.cluster.pods;
        let mut records = self.metrics.pod_wait_reasons.finish(end, |pod| pods[pod.index()].deployment);
        for record in &mut records {
            record.pending_at_end = pending[record.workload];
            record.has_disruption_budget =
                !self.budget_view().budgets_selecting(WorkloadId(record.workload as u32)).is_empty();
        }
        Some(records)
    }

    /// Returns the wait phase of an active pod, or `None` if it is available.
    #[inline]
    pub(crate) fn wait_phase_of(&self, id: PodId, pod: &Pod) -> Option<WaitPhase> {
        (!is_available(pod)).then(|| self.classify_pod_wait(id))
    }

    /// Returns the latest FailedScheduling message that applies to the unschedulable pod `id`. The message may come
    /// from another pod with the same workload and the same volume zone.
    pub(crate) fn latest_scheduling_failure_message(&self, now: SimTime, id: PodId) -> Option<&str> {
        let pod = waiting_pod(&self.cluster, id, WaitPhase::Unschedulable);
        let collector = Some(&self.metrics.pod_wait_reasons).filter(|collector| collector.is_tracked(pod.workload))?;
        Some(&collector.recent_scheduling_failure(now, &pod, self.model.end().since_start())?.message)
    }

    /// Returns the wait phase of the pod that will replace `pod`. The phase is `Terminating` if the old pod must
    /// terminate first, as in a StatefulSet or a `Recreate` rollout. Otherwise the phase is `Creation`.
    fn replacement_wait_phase(&self, pod: &Pod) -> WaitPhase {
        let is_stateful = self.cluster.stateful_set_index(pod.deployment).is_some();
        let is_recreated = || self.controllers.rollout_settings_of(pod.deployment).strategy == UpdateStrategy::Recreate;
        let must_terminate_first =
            pod.object() == PodObjectState::Terminating && (is_stateful || !pod.is_evicted && is_recreated());
        if must_terminate_first { WaitPhase::Terminating } else { WaitPhase::Creation }
    }

    fn classify_pod_wait(&self, id: PodId) -> WaitPhase {
        let (pod, current) = (&self.cluster.pods[id.index()], || self.metrics.pod_wait_reasons.phase_of(id));
        let Some(node) = pod.node.filter(|_| pod.object() == PodObjectState::Bound) else {
            return match (self.cluster.pods[id.index()].has_fargate_profile(), pod.is_gated, pod.is_unschedulable) {
                (true, ..) => WaitPhase::NodeLaunch,
                (_, true, _) => WaitPhase::Gated,
                (.., true) => WaitPhase::Unschedulable,
                _ => WaitPhase::Queued,
            };
        };
        let awaits_detection = pod.is_cut_off && !self.network_view().stays_ready_behind_acl(&self.cluster, node);
        let node = &self.cluster.nodes[node.index()];
        let is_unknown = node.ready() == Some(Ready::Unknown);
        if node.is_deleted() {
            return WaitPhase::Orphaned;
        }
        if is_unknown || !node.is_running() || awaits_detection {
            return match (node.is_tainted_no_execute(), is_unknown) {
                (true, _) => WaitPhase::Toleration,
                (false, true) => WaitPhase::TaintQueue,
                (false, false) => WaitPhase::Detection,
            };
        }
        match pod.containers() {
            Containers::Absent => WaitPhase::Attachment,
            Containers::Starting if current() == Some(WaitPhase::ImagePull) => WaitPhase::ImagePull,
            Containers::Started if current() == Some(WaitPhase::Restarting) => WaitPhase::Restarting,
            Containers::Starting | Containers::Started => WaitPhase::Starting,
            Containers::Restarting => WaitPhase::Restarting,
            Containers::Stopping | Containers::Stopped => WaitPhase::Stopping,
            Containers::Running if pod.is_unresponsive || pod.is_cut_off => WaitPhase::Unresponsive,
            Containers::Running if pod.is_left_out => WaitPhase::ShiftedAway,
            Containers::Running if self.is_held_unready(id) => WaitPhase::Unready,
            Containers::Running => WaitPhase::Endpoint,
        }
    }

    /// Returns the node groups that could launch a suitable node for `pod`. Only healthy zones are considered.
    fn find_usable_node_groups(&mut self, pod: &WaitingPod) -> Vec<usize> {
        let cached = self.metrics.pod_wait_reasons.fitting_node_groups_cache_mut(pod.workload).take();
        let fitting = cached.unwrap_or_else(|| self.node_groups_fitting_workload(pod.workload));
        let is_usable = |zone: ZoneId| {
            let is_up = self.zones.has_power(zone) && !self.zones.partitioned_zones().contains(zone);
            is_up && pod.volume_zone.is_none_or(|volume_zone| volume_zone == zone)
        };
        let mut groups: Vec<usize> =
            fitting.iter().filter(|(_, zone)| is_usable(*zone)).map(|(group, _)| *group).collect();
        groups.dedup();
        *self.metrics.pod_wait_reasons.fitting_node_groups_cache_mut(pod.workload) = Some(fitting);
        groups
    }

    pub(super) fn node_groups_fitting_workload(&self, workload: WorkloadId) -> Vec<(usize, ZoneId)> {
        let (cluster, placement) = (&self.model.cluster, self.scheduler.cache());
        let (largest, mut fitting) = (LargestNodes::of(&self.model, placement), Vec::new());
        for (index, group) in cluster.node_groups.iter().enumerate() {
            for &zone in &group.zones {
                let fits = placement
                    .fits_any_empty_node(workload, largest.by_group[index].iter().filter(|it| it.zone == zone));
                fitting.extend(fits.then_some((index, zone)));
            }
        }
        fitting
    }

    pub(super) fn has_autoscaler_for(&self, group: usize, workload: WorkloadId) -> bool {
        let (view, id) = (self.cluster_view(), GroupId(group as u16));
        if view.is_node_pool(id) {
            return Scaler::Karpenter.config(&self.model).is_some() && !self.model.pool_cannot_launch(id);
        }
        Scaler::ClusterAutoscaler.config(&self.model).is_some()
            && self.cluster_autoscaler.considers_group_for_workload(view, group, workload)
    }

    /// Returns whether a size limit may stop a node group or a Karpenter NodePool from growing. A node group is limited
    /// if it is at its maximum size. A NodePool counts as limited if it has any limit configured.
    pub(super) fn has_node_group_growth_limit(&self, group: usize) -> bool {
        let id = GroupId(group as u16);
        match self.cluster_view().node_pool(id) {
            Some(pool) => {
                let others = self
                    .model
                    .pool_settings(id)
                    .map(|settings| settings.memory_limit_mib.or(settings.node_limit).or(settings.gpu_limit));
                pool.cpu_limit.or(others.flatten()).is_some() || self.model.static_pool_size(id).is_some()
            }
            None => self.ec2.node_groups()[group].instance_count() >= max_size(self.cluster_view(), group),
        }
    }
}

/// Returns whether a pod is available. A pod behind a Service must be serving requests. Any other pod only needs to
/// have started.
fn is_available(pod: &Pod) -> bool {
    match pod.is_service_endpoint() {
        true => pod.endpoint_status().serving,
        false => matches!(pod.containers(), Containers::Running | Containers::Stopping | Containers::Stopped),
    }
}
