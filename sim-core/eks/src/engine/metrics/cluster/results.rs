//! The metrics, time series and conservation checks of nodes and pods at the end of a run.

use super::{ClusterEventCounts, ClusterMetrics, PodAccounting};
use crate::engine::cluster::node::{Instance, Node};
use crate::engine::cluster::pod::PodObjectState;
use crate::engine::cluster::pod_table::Pods;
use crate::measures::{build_metric, count_metric, duration_metric};
use crate::plan::Plan;
use crate::record::Balance;
use sim_kernel::SimTime;
use sim_study::{Metric, Series, Unit};

impl ClusterMetrics {
    /// Returns the metrics of a run that ends at `end`.
    pub fn finish_metrics(&mut self, end: SimTime, pods: &Pods) -> Vec<Metric> {
        self.close_unfinished_waits(end, pods);
        [self.finish_node_metrics(end), self.pod_metrics(end, pods), self.finish_workload_metrics(end)].concat()
    }

    fn finish_node_metrics(&mut self, end: SimTime) -> Vec<Metric> {
        let (peak, at_end) = (self.ready_nodes.compute_max(end) as u64, self.ready_nodes.value() as u64);
        let counts = &self.counts;
        let uninterrupted = self.has_node_never_stopped.iter().filter(|alive| **alive).count();
        let falsely = self
            .has_node_never_stopped
            .iter()
            .zip(&self.was_node_falsely_not_ready)
            .filter(|(alive, falsely)| **alive && **falsely);
        let falsely_share = (uninterrupted > 0).then(|| falsely.count() as f64 / uninterrupted as f64);
        vec![
            count_metric("nodes.not_ready", counts.nodes_not_ready),
            count_metric("nodes.not_ready_falsely", counts.nodes_falsely_not_ready),
            build_metric("nodes.not_ready_falsely.share", falsely_share),
            count_metric("nodes.tainted", counts.nodes_tainted),
            count_metric("nodes.deleted", counts.nodes_deleted),
            count_metric("nodes.replaced", counts.instances_replaced),
            self.time_since_first_fault("nodes.last_not_ready", self.last_not_ready_at),
            self.time_since_first_fault("nodes.last_tainted", self.last_tainted_at),
            self.time_since_first_fault("pods.last_evicted", self.last_evicted_at),
            count_metric("nodes.repaired", counts.nodes_repaired),
            count_metric("nodes.moved", counts.instances_rebalanced),
            count_metric("nodes.drained", counts.nodes_drained),
            count_metric("nodes.peak", peak),
            count_metric("nodes.end", at_end),
        ]
    }

    fn pod_metrics(&self, end: SimTime, pods: &Pods) -> Vec<Metric> {
        let counts = &self.counts;
        let pending = pods.iter().filter(|pod| pod.stays_pending(end)).count() as u64;
        vec![
            count_metric("evictions.refused", counts.evictions_refused),
            count_metric("pods.killed", counts.pods_killed_with_instance),
            duration_metric("deployments.rollout", self.longest_rollout),
            duration_metric("node_groups.update", self.longest_node_group_update),
            duration_metric("control_plane.update", self.longest_control_plane_update),
            count_metric("pods.evicted", counts.pods_evicted),
            count_metric("pods.preempted", counts.pods_preempted),
            count_metric("pods.daemons", counts.daemon_pods_created),
            count_metric("pods.recreated", counts.pods_created - counts.daemon_pods_created),
            count_metric("pods.pending.end", pending),
        ]
    }

    fn finish_workload_metrics(&mut self, end: SimTime) -> Vec<Metric> {
        let availability = self.replica_availability_gauge.compute_average(end);
        let failure_rate = self.connection_failure_rate.compute_average(end);
        let available = (self.total_replicas.desired > 0).then_some(availability);
        vec![
            build_metric("workload.availability", available),
            build_metric("workload.connections.failed", Some(failure_rate)),
            duration_metric("workload.recovery", self.recovery.longest_duration()),
            duration_metric("workload.growth", self.longest_scale_up),
        ]
    }

    /// Returns the time series of a run that ends at `end`.
    pub fn finish_series(&mut self, plan: &Plan, end: SimTime) -> Vec<Series> {
        let window_s = plan.window().as_secs_f64();
        let series = |name: &str, unit, values, definition: &str| Series {
            name: name.to_owned(),
            unit,
            window_s,
            values,
            definition: definition.to_owned(),
        };
        vec![
            series(
                "nodes.ready",
                Unit::Count,
                self.ready_nodes.compute_window_averages(end),
                "Nodes with the Ready condition.",
            ),
            series(
                "pods.serving",
                Unit::Count,
                self.serving_pods.compute_window_averages(end),
                "Pods that are Service endpoints and respond to requests.",
            ),
            series(
                "pods.pending",
                Unit::Count,
                self.pending_pods.compute_window_averages(end),
                "Pods in the Pending phase: not scheduled yet, or with containers that have not started.",
            ),
            series(
                "workload.connections.failed",
                Unit::Share,
                self.connection_failure_rate.compute_window_averages(end),
                "Probability that a new connection to a Service fails.",
            ),
        ]
    }

    /// Returns the conservation checks for instances, Nodes and pods. Each check verifies that the number created minus
    /// the number removed equals the number that remain.
    pub fn conservation_checks(&self, nodes: &[Node], pods: &Pods) -> Vec<Balance> {
        let balance = |station: &str, arrived: u64, left: u64, lost: u64, inside: usize| {
            let (station, refused, inside) = (station.to_owned(), 0, inside as u64);
            Balance { station, arrived, left, refused, lost, inside }
        };
        let ClusterEventCounts {
            instances_launched: launched,
            instances_terminated: terminated,
            nodes_registered: registered,
            nodes_deleted: deleted,
            pods_created: created,
            ..
        } = self.counts;
        let ClusterEventCounts { instances_at_start, nodes_at_start, .. } = self.counts;
        let PodAccounting {
            pending_at_start,
            bound_at_start,
            bindings: bound,
            removed_while_pending: gone_pending,
            removed_from_nodes: gone_from_nodes,
        } = self.counts.pods;
        let instances = nodes.iter().filter(|node| node.instance() != Instance::Terminated).count();
        let objects = nodes.iter().filter(|node| node.ready().is_some()).count();
        let all = pods.iter().filter(|pod| pod.object() != PodObjectState::Gone).count();
        let pending = pods.iter().filter(|pod| pod.object() == PodObjectState::Pending).count();
        let on_nodes = nodes.iter().map(|node| node.pods().len()).sum();
        let arrived_pending = pending_at_start + created;
        vec![
            balance("instances", instances_at_start + launched, terminated, 0, instances),
            balance("Nodes", nodes_at_start + registered, deleted, 0, objects),
            balance("pods", arrived_pending + bound_at_start, gone_pending + gone_from_nodes, 0, all),
            balance("pods without a node", arrived_pending, bound, gone_pending, pending),
            balance("pods on nodes", bound_at_start + bound, gone_from_nodes, 0, on_nodes),
        ]
    }

    fn time_since_first_fault(&self, name: &str, at: Option<SimTime>) -> Metric {
        duration_metric(
            name,
            at.zip(self.fault_times.first_start(SimTime::MAX)).map(|(at, fault)| at.saturating_since(fault)),
        )
    }
}
