//! The methods through which other components notify and read the collectors of nodes, pods and Services.

use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::metrics::Metrics;
use crate::engine::metrics::cluster::ClusterMetrics;
use crate::engine::metrics::node_scaling::ScalingMetrics;
use crate::engine::metrics::pod_counts::PodCountMetrics;
use crate::engine::metrics::recovery::AvailabilityWait;
use crate::engine::metrics::service_outages::{ServiceGraphMetrics, ServiceOutageMetrics};
use crate::engine::network::zones::Zones;
use crate::ids::{NodeId, WorkloadId};
use crate::model::Model;
use crate::record::{EventKind, LastPod, Weight};
use sim_kernel::{RunKey, SimDuration, SimTime};
use sim_study::{Metric, Series};

impl Metrics {
    /// Starts the collectors from the cluster at time 0. Also sets each workload's counts of serving and listed pods.
    pub(crate) fn observe_initial_state(
        &mut self,
        model: &Model,
        key: RunKey,
        cluster: &mut ClusterState,
        zones: &Zones,
    ) {
        self.cluster.initialize(&cluster.nodes, &cluster.pods, &mut cluster.deployments);
        self.service_outages = ServiceOutageMetrics::new(model, &cluster.deployments);
        let (collector, workloads) = self.service_graph_and_workloads(cluster, zones);
        *collector = ServiceGraphMetrics::new(model, workloads, key);
    }

    pub(crate) fn cluster(&self) -> &ClusterMetrics {
        &self.cluster
    }

    pub(crate) fn cluster_mut(&mut self) -> &mut ClusterMetrics {
        &mut self.cluster
    }

    pub(crate) fn node_scaling(&self) -> &ScalingMetrics {
        &self.node_scaling
    }

    pub(crate) fn node_scaling_mut(&mut self) -> &mut ScalingMetrics {
        &mut self.node_scaling
    }

    pub(crate) fn service_outages(&self) -> &ServiceOutageMetrics {
        &self.service_outages
    }

    pub(crate) fn service_graph(&self) -> &ServiceGraphMetrics {
        &self.service_graph
    }

    pub(crate) fn pod_counts(&self) -> &PodCountMetrics {
        &self.pod_counts
    }

    /// Records a pod binding. `was_schedulable` is false if the pod was initially unschedulable.
    pub(crate) fn on_pod_bound(&mut self, now: SimTime, created: SimTime, was_schedulable: bool) {
        self.cluster.on_pod_bound();
        self.pod_latency.on_pod_bound(now, created, was_schedulable);
    }

    pub(crate) fn on_pod_started(&mut self, observed_at: SimTime, startup_latency: SimDuration) {
        self.pod_latency.on_pod_started(observed_at, startup_latency);
    }

    pub(crate) fn on_pod_finished(&mut self, now: SimTime) {
        self.pod_latency.on_pod_finished(now);
    }

    pub(crate) fn on_container_restarted(&mut self, pod_entity: u64) {
        self.pod_counts.on_restart(pod_entity);
    }

    pub(crate) fn on_drain_eviction(&mut self) {
        self.pod_counts.on_drain_eviction();
    }

    pub(crate) fn on_node_schedulable(&mut self, now: SimTime, node: NodeId) {
        self.pod_wait_reasons.on_node_schedulable(now, node);
    }

    /// Records that a workload's desired replicas have changed from `before`. Returns whether that ends a recovery.
    pub(crate) fn on_workload_scaled(
        &mut self,
        cluster: &ClusterState,
        zones: &Zones,
        now: SimTime,
        workload: WorkloadId,
        before: u32,
    ) -> bool {
        self.pod_counts.on_scale(workload, before);
        self.service_outages.update(now, workload, &cluster.deployments, None);
        let (collector, workloads) = self.service_graph_and_workloads(cluster, zones);
        collector.on_scaled(now, workload, workloads);
        self.cluster.on_scaled(now, workload, before, &cluster.deployments)
    }

    pub(super) fn set_last_pod_of_longest_wait(&mut self, wait: AvailabilityWait, pod: LastPod) {
        self.last_pod_of_longest_wait.insert(wait, pod);
    }

    pub(crate) fn on_fault_without_traffic(&mut self) {
        self.service_graph.on_fault_without_traffic();
    }

    /// Returns whether a workload or cluster DNS has gone down or recovered since the previous call.
    #[inline]
    pub(crate) fn take_service_graph_change(&mut self) -> bool {
        self.service_graph.take_change()
    }

    /// Returns the metrics and time series of nodes, pods and controllers at the end of a run.
    /// `control_plane_update_start` is the start time of a control plane update that is still in progress, if any.
    pub(crate) fn finish_cluster_metrics(
        &mut self,
        model: &Model,
        cluster: &ClusterState,
        end: SimTime,
        control_plane_update_start: Option<SimTime>,
    ) -> (Vec<Metric>, Vec<Series>) {
        let rollout = cluster
            .unfinished_rollouts()
            .map(|(index, start)| self.cluster.refused_changes.rollout_due_at(WorkloadId(index as u32), start))
            .min();
        self.cluster.close_unfinished_updates(end, rollout, control_plane_update_start);
        let mut metrics = self.cluster.finish_metrics(end, &cluster.pods);
        metrics.extend(self.pod_latency.finish_metrics());
        metrics.extend(self.node_scaling.finish_metrics(end, model.objects.reports_zero_autoscaler_waits));
        (metrics, self.cluster.finish_series(model, end))
    }

    /// Records that all workloads have their desired replicas available again.
    pub(crate) fn record_workloads_recovered(&mut self, now: SimTime, cause: Cause) {
        let text = match self.cluster().replica_availability().is_some_and(|share| share < 1.0) {
            true => "the replicas that the fault took down are available again",
            false => "all workloads have their desired replicas available again",
        };
        self.timeline.record(now, Weight::Outcome, cause, EventKind::WorkloadWhole, (), || text.to_owned());
    }
}
