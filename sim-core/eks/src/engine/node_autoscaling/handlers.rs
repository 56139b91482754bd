//! Event handlers that both node autoscalers share. They start the autoscalers and track unschedulable pods.
//!
//! ```text
//! unschedulable pod -> the Cluster Autoscaler and Karpenter are notified -> new nodes -> the pod is Ready or deleted
//! ```

mod connectivity;
mod election;

use crate::engine::cluster::ClusterState;
use crate::engine::event::steps::ClusterAutoscalerStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::Metrics;
use crate::engine::node_autoscaling::autoscaler::{DisruptionRules, NodeAutoscaler, Scaler};
use crate::engine::node_autoscaling::cluster_view::ClusterView;
use crate::engine::node_autoscaling::simulation::EquivalentPods;
use crate::engine::scheduler::framework::PodKey;
use crate::engine::world::World;
use crate::ids::{NodeId, PodId};
use crate::record::{EventKind, Weight};
use sim_kernel::{SimTime, SortedMap, StreamId};

const FIRST_SCAN_OFFSET_STREAM: StreamId = StreamId::new("cluster-autoscaler/phase");

impl World {
    /// Returns the read-only view of the cluster that the autoscalers' decisions use.
    pub(crate) fn cluster_view(&self) -> ClusterView<'_> {
        ClusterView::new(&self.model, &self.cluster, &self.scheduler, &self.ec2, &self.node_autoscaler)
    }

    /// Starts the node autoscalers. The autoscalers are assumed to have been running for a long time, so each periodic
    /// timer first fires at a random point of its period.
    pub(crate) fn start_node_autoscalers(&mut self, calendar: &mut Calendar) {
        if self.model.autoscaler.is_none() {
            return;
        }
        let rules =
            (0..self.model.workload_count()).map(|index| self.model.workload(index).map(DisruptionRules::of_workload));
        self.node_autoscaler.disruption_rules = rules.map(Option::unwrap_or_default).collect();
        if Scaler::ClusterAutoscaler.config(&self.model).is_some() {
            let phase = self.key.draw(FIRST_SCAN_OFFSET_STREAM, 0, 0).uniform();
            let first = SimTime::ZERO + self.model.parameters.cluster_autoscaler.scan_interval.scaled(phase);
            self.cluster_autoscaler.scan_loop.set_first_scan_end(first);
            calendar.schedule(first, Event::ClusterAutoscaler(ClusterAutoscalerStep::Scans));
        }
        for scaler in Scaler::ALL {
            self.start_autoscaler_election(scaler.into(), calendar);
        }
        if Scaler::Karpenter.config(&self.model).is_some() {
            self.start_karpenter(calendar);
        }
    }

    /// Reports an unschedulable pod to the autoscalers. Each autoscaler may add a node for the pod, unaware of the
    /// other autoscaler.
    pub(crate) fn on_pod_unschedulable(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        if self.model.autoscaler.is_none() || self.cluster.pods[pod.index()].is_daemon() {
            return;
        }
        self.node_autoscaler.add_unschedulable_pod(now, pod);
        self.metrics.node_scaling_mut().waiting_pods += 1;
        if Scaler::Karpenter.config(&self.model).is_some() {
            self.karpenter.trigger_provisioning(&self.model, now, calendar);
        }
        if Scaler::ClusterAutoscaler.config(&self.model).is_some()
            && let Some(scan) = self.cluster_autoscaler.trigger_scan(&self.model, now)
        {
            calendar.schedule(scan, Event::ClusterAutoscaler(ClusterAutoscalerStep::Scans));
        }
    }

    /// Stops tracking a previously unschedulable pod after the pod has become Ready or was deleted.
    pub(crate) fn on_unschedulable_pod_resolved(&mut self, now: SimTime, pod: PodId, is_ready: bool) {
        if self.cluster.pods[pod.index()].has_fargate_profile() {
            return self.fargate_queue().on_pod_ready_or_deleted(now, pod, is_ready);
        }
        let state = &mut self.cluster.pods[pod.index()];
        if self.model.autoscaler.is_none() || state.is_daemon() || !state.is_unschedulable {
            return;
        }
        state.is_unschedulable = false;
        let (created, cause) = (state.created, state.story);
        self.metrics.node_scaling_mut().waiting_pods -= 1;
        if is_ready {
            self.metrics.node_scaling_mut().on_pod_ready(now, created);
        }
        if self.metrics.node_scaling().waiting_pods == 0 {
            let text = || "all previously unschedulable pods are Ready or deleted".to_owned();
            self.metrics.timeline.record(now, Weight::Outcome, cause, EventKind::PodsPlaced, (), text);
        }
    }

    /// Makes an uncordoned node schedulable again.
    pub(crate) fn on_node_uncordoned(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        self.cluster.nodes[node.index()].clear_spec_unschedulable();
        self.update_node_schedulability(now, node, calendar);
    }
}

/// Marks `pod_groups` as having a node requested for them, and records how long they waited for the request. Within a
/// group of equivalent pods, the oldest pods are marked first.
pub(super) fn mark_node_requested_for_pods(
    autoscaler: &mut NodeAutoscaler,
    cluster: &ClusterState,
    metrics: &mut Metrics,
    now: SimTime,
    pod_groups: &[EquivalentPods],
) {
    let mut unmarked: SortedMap<_, u32> =
        pod_groups.iter().map(|pods| ((pods.key, pods.volume_zone), pods.count)).collect();
    for (since, pod, is_requested) in autoscaler.unschedulable.iter_mut().filter(|(_, _, is_requested)| !is_requested) {
        let equivalence_key = (PodKey::of(&cluster.pods[pod.index()]), cluster.volumes.zone_of(*pod));
        if let Some(count) = unmarked.get_mut(&equivalence_key)
            && *count > 0
        {
            *count -= 1;
            *is_requested = true;
            metrics.node_scaling_mut().on_scale_up_requested(now, *since);
        }
    }
}
