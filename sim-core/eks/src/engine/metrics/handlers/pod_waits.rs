//! Determines what each unavailable pod is waiting for, and reports it to the `PodWaitTracker`. Nothing here affects
//! the simulation.

use crate::cause::TimelineEventId;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::Ready;
use crate::engine::cluster::pod::{Containers, Pod, PodObjectState};
use crate::engine::controllers::state::Controllers;
use crate::engine::metrics::pod_waits::waiting_pod;
use crate::engine::node_autoscaling::autoscaler::Scaler;
use crate::engine::scheduler::framework::PodKey;
use crate::engine::world::World;
use crate::ids::{GroupId, NodeId, PodId, WorkloadId};
use crate::objects::UpdateStrategy;
use crate::objects::pod_wait_thresholds::FILTER_RESULT_TTL;
use crate::record::{SchedulingFailure, WaitPhase, WorkloadWaits};
use sim_kernel::SimTime;

impl World {
    /// Reports all pods and the desired replicas of all workloads to the wait tracker at time zero.
    pub(crate) fn start_pod_wait_tracking(&mut self) {
        for pod in (0..self.cluster.pods.len() as u32).map(PodId) {
            self.update_pod_wait_phase(SimTime::ZERO, pod);
        }
        for workload in (0..self.cluster.deployments.len() as u32).map(WorkloadId) {
            self.metrics.track_desired_replicas(&self.cluster, SimTime::ZERO, workload, None);
        }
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
            let removed_pod =
                waiting_pod(&self.cluster, pod, replacement_wait_phase(&self.cluster, &self.controllers, state));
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
        failure.groups = self.metrics.find_usable_node_groups(&self.model, &self.zones, &self.scheduler, &waiting);
        let autoscaled =
            || failure.groups.iter().copied().filter(|group| self.has_autoscaler_for(*group, waiting.workload));
        let first = autoscaled().next();
        let are_all_limited = first.is_some() && autoscaled().all(|group| self.cluster_view().has_growth_limit(group));
        failure.limited_group = if are_all_limited { first } else { None };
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

    fn classify_pod_wait(&self, id: PodId) -> WaitPhase {
        let pod = &self.cluster.pods[id.index()];
        let current = || self.metrics.pod_wait_reasons.phase_of(id);
        let node = match pod.node {
            Some(node) if pod.object() == PodObjectState::Bound => node,
            _ if pod.has_fargate_profile() => return WaitPhase::NodeLaunch,
            _ if pod.is_gated => return WaitPhase::Gated,
            _ if pod.is_unschedulable => return WaitPhase::Unschedulable,
            _ => return WaitPhase::Queued,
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

    pub(super) fn has_autoscaler_for(&self, group: usize, workload: WorkloadId) -> bool {
        let (view, id) = (self.cluster_view(), GroupId(group as u16));
        if view.is_node_pool(id) {
            return Scaler::Karpenter.config(&self.model).is_some() && !self.model.pool_cannot_launch(id);
        }
        Scaler::ClusterAutoscaler.config(&self.model).is_some()
            && self.cluster_autoscaler.considers_group_for_workload(view, group, workload)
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

/// Returns the wait phase of the pod that will replace `pod`. The phase is `Terminating` if the old pod must
/// terminate first, as in a StatefulSet or a `Recreate` rollout. Otherwise the phase is `Creation`.
fn replacement_wait_phase(cluster: &ClusterState, controllers: &Controllers, pod: &Pod) -> WaitPhase {
    let is_stateful = cluster.stateful_set_index(pod.deployment).is_some();
    let is_recreated = || controllers.rollout_settings_of(pod.deployment).strategy == UpdateStrategy::Recreate;
    let must_terminate_first =
        pod.object() == PodObjectState::Terminating && (is_stateful || !pod.is_evicted && is_recreated());
    if must_terminate_first { WaitPhase::Terminating } else { WaitPhase::Creation }
}
