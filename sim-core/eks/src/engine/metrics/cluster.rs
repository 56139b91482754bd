//! Node, pod and workload metrics: event counts, gauges, recovery times, and the last times at which a node became
//! NotReady, a node was tainted and a pod was evicted.

mod results;

use super::recovery::{AvailabilityWait, FaultTimes, RecoveryTimer, UnrelatedShortfall, WorkloadRecoveryMetrics};
use super::refused_changes::{RefusedChanges, TimedChange};
use super::service_connections::{ServiceReachability, update_count};
use crate::engine::cluster::node::{Node, Ready};
use crate::engine::cluster::pod::{Pod, PodEndpointStatus, PodObjectState};
use crate::engine::cluster::pod_table::Pods;
use crate::engine::controllers::deployment::Deployment;
use crate::engine::metrics::gauge::Gauge;
use crate::ids::{NodeId, PodId, WorkloadId};
use crate::objects::Objects;
use crate::plan::{Plan, ZoneId};
use sim_kernel::{SimDuration, SimTime};
use sim_study::Metric;
use std::collections::BTreeMap;

/// Collects the node, pod and workload metrics.
#[derive(Clone, Debug)]
pub struct ClusterMetrics {
    is_disabled: bool,
    ready_nodes: Gauge,
    serving_pods: Gauge,
    pending_pods: Gauge,
    /// The fraction of desired replicas that are serving.
    replica_availability_gauge: Gauge,
    /// The probability that a new connection to a Service fails.
    connection_failure_rate: Gauge,
    reachability: ServiceReachability,
    endpoint_count: u64,
    serving_pod_count: u64,
    pending_pod_count: u64,
    /// The replica counts of each Deployment.
    replicas_by_workload: Vec<ReplicaCounts>,
    total_replicas: ReplicaCounts,
    /// Whether each initial node has run without interruption.
    has_node_never_stopped: Vec<bool>,
    /// Whether each initial node was marked NotReady although it was running.
    was_node_falsely_not_ready: Vec<bool>,
    counts: ClusterEventCounts,
    last_not_ready_at: Option<SimTime>,
    last_tainted_at: Option<SimTime>,
    last_evicted_at: Option<SimTime>,
    fault_times: FaultTimes,
    recovery: RecoveryTimer,
    unrelated_shortfall: UnrelatedShortfall,
    /// The recovery and availability of each workload.
    workload_recoveries: WorkloadRecoveryMetrics,
    pub(crate) refused_changes: RefusedChanges,
    /// The start time of each workload's scale-up in progress.
    scale_up_start_times: BTreeMap<WorkloadId, SimTime>,
    /// The duration of the longest scale-up.
    longest_scale_up: Option<SimDuration>,
    /// The workload that had the longest scale-up, and the start time of that scale-up.
    longest_scale_up_start: Option<(WorkloadId, SimTime)>,
    /// The names of the duration metrics that are unfinished. A metric is unfinished if the run ended during the
    /// recovery, scale-up or update that it measures.
    unfinished_metrics: Vec<String>,
    longest_rollout: Option<SimDuration>,
    /// The ID and start time of each node group update in progress.
    active_node_group_updates: Vec<(u16, SimTime)>,
    longest_node_group_update: Option<SimDuration>,
    longest_control_plane_update: Option<SimDuration>,
}

/// The replica counts of one Deployment, or their sum over all Deployments.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct ReplicaCounts {
    /// The number of serving pods, capped at the desired replicas.
    serving_up_to_desired: u64,
    desired: u64,
    /// The number of desired replicas whose Service has no endpoints.
    desired_without_endpoints: u64,
}

impl ReplicaCounts {
    fn from_deployment(deployment: &Deployment) -> Self {
        let desired = deployment.desired_replicas();
        let unlisted = if deployment.listed == 0 { desired.into() } else { 0 };
        ReplicaCounts {
            serving_up_to_desired: deployment.serving.min(desired).into(),
            desired: desired.into(),
            desired_without_endpoints: unlisted,
        }
    }

    /// Updates a sum after the counts of one Deployment have changed.
    fn replace_part(&mut self, old: Self, new: Self) {
        self.serving_up_to_desired = self.serving_up_to_desired + new.serving_up_to_desired - old.serving_up_to_desired;
        self.desired = self.desired + new.desired - old.desired;
        self.desired_without_endpoints =
            self.desired_without_endpoints + new.desired_without_endpoints - old.desired_without_endpoints;
    }

    fn are_all_desired_serving(self) -> bool {
        self.serving_up_to_desired == self.desired
    }
}

#[derive(Clone, Debug, Default)]
struct ClusterEventCounts {
    nodes_not_ready: u64,
    nodes_falsely_not_ready: u64,
    nodes_tainted: u64,
    nodes_deleted: u64,
    instances_launched: u64,
    instances_replaced: u64,
    pods_evicted: u64,
    pods_created: u64,
    daemon_pods_created: u64,
    pods_preempted: u64,
    nodes_drained: u64,
    evictions_refused: u64,
    pods_killed_with_instance: u64,
    instances_rebalanced: u64,
    nodes_repaired: u64,
    instances_terminated: u64,
    nodes_registered: u64,
    instances_at_start: u64,
    nodes_at_start: u64,
    pods: PodAccounting,
}

/// Pod counts for the conservation checks, which verify that every pod is accounted for.
#[derive(Clone, Copy, Debug, Default)]
struct PodAccounting {
    pending_at_start: u64,
    bound_at_start: u64,
    bindings: u64,
    removed_while_pending: u64,
    removed_from_nodes: u64,
}

impl ClusterMetrics {
    /// Creates an empty collector.
    pub fn new(plan: &Plan) -> Self {
        let gauge = || Gauge::new(0.0, plan.window(), SimTime::ZERO + plan.warm_up);
        ClusterMetrics {
            is_disabled: plan.modes.probes_off,
            ready_nodes: gauge(),
            serving_pods: gauge(),
            pending_pods: gauge(),
            replica_availability_gauge: gauge(),
            connection_failure_rate: gauge(),
            reachability: ServiceReachability::new(plan.cluster.zones.len()),
            endpoint_count: 0,
            serving_pod_count: 0,
            pending_pod_count: 0,
            replicas_by_workload: Vec::new(),
            total_replicas: ReplicaCounts::default(),
            has_node_never_stopped: Vec::new(),
            was_node_falsely_not_ready: Vec::new(),
            counts: ClusterEventCounts::default(),
            last_not_ready_at: None,
            last_tainted_at: None,
            last_evicted_at: None,
            fault_times: FaultTimes::from_plan(plan, &Objects::default()),
            recovery: RecoveryTimer::default(),
            unrelated_shortfall: UnrelatedShortfall::default(),
            workload_recoveries: WorkloadRecoveryMetrics::new(plan),
            refused_changes: RefusedChanges::default(),
            scale_up_start_times: BTreeMap::new(),
            longest_scale_up: None,
            longest_scale_up_start: None,
            unfinished_metrics: Vec::new(),
            longest_rollout: None,
            active_node_group_updates: Vec::new(),
            longest_node_group_update: None,
            longest_control_plane_update: None,
        }
    }

    /// Initializes the counters and gauges from the nodes and pods at time zero.
    pub fn initialize(&mut self, nodes: &[Node], pods: &Pods, deployments: &mut [Deployment]) {
        for pod in pods.iter() {
            let status = pod.endpoint_status();
            if let Some(deployment) = deployments.get_mut(pod.deployment.index()) {
                deployment.serving += u32::from(status.serving);
                deployment.listed += u32::from(status.listed);
            }
            self.endpoint_count += u64::from(status.listed);
            self.serving_pod_count += u64::from(status.serving);
            self.pending_pod_count += u64::from(status.pending);
            let zone = pod.node.map_or(ZoneId(0), |node| nodes[node.index()].zone);
            self.reachability.on_endpoint_changed(zone, PodEndpointStatus::default(), status);
        }
        self.has_node_never_stopped = vec![true; nodes.len()];
        self.was_node_falsely_not_ready = vec![false; nodes.len()];
        let registered = nodes.iter().filter(|node| node.ready().is_some()).count() as u64;
        self.counts.instances_at_start = nodes.len() as u64;
        self.counts.nodes_at_start = registered;
        let unbound = pods.iter().filter(|pod| pod.object() == PodObjectState::Pending).count() as u64;
        self.counts.pods.pending_at_start = unbound;
        self.counts.pods.bound_at_start = pods.len() as u64 - unbound;
        self.replicas_by_workload = vec![ReplicaCounts::default(); deployments.len()];
        for index in 0..deployments.len() {
            self.update_replicas(SimTime::ZERO, WorkloadId(index as u32), deployments, None);
        }
        if self.total_replicas.are_all_desired_serving() {
            self.recovery.on_all_replicas_serving(SimTime::ZERO);
        }
        self.ready_nodes.set(SimTime::ZERO, registered as f64);
        self.update_gauges(SimTime::ZERO);
    }

    /// Records that a Deployment was scaled. `before` is the previous number of desired replicas. Returns whether this
    /// ends a recovery from a fault, which is the case if all desired replicas are serving again.
    pub fn on_scaled(&mut self, now: SimTime, deployment: WorkloadId, before: u32, deployments: &[Deployment]) -> bool {
        self.update_replicas(now, deployment, deployments, None);
        self.update_gauges(now);
        let scaled = &deployments[deployment.index()];
        if scaled.desired_replicas() > before.max(scaled.serving) {
            self.start_scale_up(deployment, self.refused_changes.scale_up_due_at(deployment, now));
        }
        self.try_complete_recovery(now)
    }

    /// Records a change of a pod's endpoint status. Returns whether the change completes a recovery.
    ///
    /// A recovery starts when a desired replica stops serving after the first fault, and ends when all desired replicas
    /// are serving. A planned change (`is_planned`) starts no recovery.
    pub fn on_pod_status_changed(
        &mut self,
        now: SimTime,
        deployment: WorkloadId,
        deployments: &[Deployment],
        before: PodEndpointStatus,
        after: PodEndpointStatus,
        is_planned: bool,
    ) -> bool {
        update_count(&mut self.endpoint_count, before.listed, after.listed);
        update_count(&mut self.serving_pod_count, before.serving, after.serving);
        update_count(&mut self.pending_pod_count, before.pending, after.pending);
        let is_lost = before.serving && !after.serving && !is_planned;
        let fault_time = if is_lost { self.fault_times.last_start_or_end(now) } else { None };
        let has_dropped = self.update_replicas(now, deployment, deployments, fault_time);
        self.update_gauges(now);
        if has_dropped {
            self.recovery.begin(fault_time);
        }
        self.try_complete_recovery(now)
    }

    /// Updates the connection metrics after a change of a pod's endpoint status.
    pub fn on_endpoint_changed(&mut self, zone: ZoneId, before: PodEndpointStatus, after: PodEndpointStatus) {
        self.reachability.on_endpoint_changed(zone, before, after);
    }

    /// Sets the fraction of a pod's incoming connection attempts that fail because of packet loss.
    pub(crate) fn set_connection_loss(
        &mut self,
        now: SimTime,
        pod: PodId,
        endpoint: (ZoneId, PodEndpointStatus),
        failing: f64,
    ) {
        if self.reachability.set_connection_loss(pod, endpoint, failing) {
            self.update_gauges(now);
        }
    }

    /// Returns the fraction of desired replicas that are serving, or `None` if no replicas are desired.
    pub(crate) fn replica_availability(&self) -> Option<f64> {
        (self.total_replicas.desired > 0)
            .then(|| self.total_replicas.serving_up_to_desired as f64 / self.total_replicas.desired as f64)
    }

    /// Recomputes the start and end times of the faults, from which recovery times are measured.
    pub(crate) fn reload_fault_times(&mut self, plan: &Plan, objects: &Objects) {
        self.fault_times = FaultTimes::from_plan(plan, objects);
    }

    /// Returns whether a workload lacks replicas only because of what happened after the last fault had ended.
    pub(crate) fn is_shortfall_unrelated(&self, workload: WorkloadId) -> bool {
        self.unrelated_shortfall.includes(workload.index())
    }

    /// Returns the start and end times of the faults.
    pub(super) fn fault_times(&self) -> &FaultTimes {
        &self.fault_times
    }

    /// Updates which zones can reach each other.
    pub fn set_zone_reachability(&mut self, now: SimTime, reaches: impl Fn(ZoneId, ZoneId) -> bool) {
        self.reachability.set_zone_reachability(reaches);
        self.update_gauges(now);
    }

    /// Returns the start time of the longest recovery or scale-up of the kind `wait`, if it ends at `now`. Returns
    /// `None` if it ended earlier.
    pub(super) fn start_of_longest_wait_ending_at(&self, wait: AvailabilityWait, now: SimTime) -> Option<SimTime> {
        match wait {
            AvailabilityWait::Recovery => self.recovery.longest_started_at(now),
            AvailabilityWait::ScaleUp => self
                .longest_scale_up_start
                .map(|(_, since)| since)
                .filter(|since| self.longest_scale_up == Some(now.saturating_since(*since))),
            AvailabilityWait::WorkloadRecovery(workload) => {
                self.workload_recoveries.longest_recovery_start(workload, now)
            }
        }
    }

    /// Returns the workload that had the longest scale-up.
    pub(super) fn workload_with_longest_scale_up(&self) -> Option<WorkloadId> {
        self.longest_scale_up_start.map(|(workload, _)| workload)
    }

    fn try_complete_recovery(&mut self, now: SimTime) -> bool {
        self.total_replicas.serving_up_to_desired + self.unrelated_shortfall.total() == self.total_replicas.desired
            && self.recovery.on_all_replicas_serving(now)
    }

    /// Ends any recovery or scale-up that is still in progress at the end of the run, and marks its metric as
    /// unfinished.
    fn close_unfinished_waits(&mut self, end: SimTime, pods: &Pods) {
        let unschedulable = self.oldest_unschedulable_pod_times(pods);
        let oldest_unschedulable = unschedulable.iter().copied().flatten().min();
        if self.total_replicas.desired > 0 && self.recovery.finish(end, &self.fault_times, oldest_unschedulable) {
            self.unfinished_metrics.push("workload.recovery".to_owned());
        }
        if let Some((workload, due_at)) = self.refused_changes.oldest_pending(TimedChange::ScaleUp) {
            self.start_scale_up(workload, due_at);
        }
        if let Some((&workload, _)) = self.scale_up_start_times.iter().min_by_key(|(_, since)| **since) {
            self.unfinished_metrics.push("workload.growth".to_owned());
            self.finish_scale_up(end, workload);
            self.scale_up_start_times.clear();
        }
    }

    /// Returns the creation time of each Deployment's oldest unschedulable pod.
    pub(crate) fn oldest_unschedulable_pod_times(&self, pods: &Pods) -> Vec<Option<SimTime>> {
        let mut since: Vec<Option<SimTime>> = vec![None; self.replicas_by_workload.len()];
        let is_unschedulable = |pod: &&Pod| {
            pod.object() == PodObjectState::Pending
                && pod.is_unschedulable
                && pod.is_service_endpoint()
                && !pod.is_daemon()
        };
        for pod in pods.iter().filter(is_unschedulable) {
            if let Some(since) = since.get_mut(pod.deployment.index()) {
                *since = Some(since.map_or(pod.created, |earliest| earliest.min(pod.created)));
            }
        }
        since
    }

    /// Returns the names of the duration metrics that are unfinished. A metric is unfinished if the run ended during
    /// the recovery, scale-up or update that it measures.
    pub fn unfinished_metrics(&self) -> &[String] {
        &self.unfinished_metrics
    }

    /// Returns the metrics of the individual workloads.
    pub fn finish_per_workload_metrics(&mut self, end: SimTime, pods: &Pods) -> Vec<Metric> {
        let unschedulable = self.oldest_unschedulable_pod_times(pods);
        let (metrics, unfinished) = self.workload_recoveries.finish_metrics(end, &self.fault_times, &unschedulable);
        self.unfinished_metrics.extend(unfinished);
        metrics
    }

    /// Returns whether a workload has been scaled up, and still waits for its new replicas.
    pub(crate) fn is_scaling_up(&self, workload: WorkloadId) -> bool {
        self.scale_up_start_times.contains_key(&workload)
    }

    fn start_scale_up(&mut self, workload: WorkloadId, due_at: SimTime) {
        let start = self.scale_up_start_times.entry(workload).or_insert(due_at);
        *start = due_at.min(*start);
    }

    /// Records the duration of a workload's scale-up, if one is in progress.
    pub(crate) fn finish_scale_up(&mut self, now: SimTime, workload: WorkloadId) {
        let Some(since) = self.scale_up_start_times.remove(&workload) else { return };
        let duration = Some(now.saturating_since(since));
        if duration > self.longest_scale_up {
            self.longest_scale_up = duration;
            self.longest_scale_up_start = Some((workload, since));
        }
    }

    /// Returns the number of Service endpoints whose pod is not serving.
    pub fn dead_endpoints(&self) -> u64 {
        self.endpoint_count - self.serving_pod_count
    }

    /// Records that an instance has stopped or was terminated.
    pub fn on_node_stopped(&mut self, node: NodeId) {
        if let Some(alive) = self.has_node_never_stopped.get_mut(node.index()) {
            *alive = false;
        }
    }

    /// Counts a terminated instance.
    pub fn on_instance_terminated(&mut self, node: NodeId) {
        self.counts.instances_terminated += 1;
        self.on_node_stopped(node);
    }

    /// Records that a node's Ready condition became Unknown. Nodes that were drained and terminated on purpose are not
    /// counted.
    pub fn on_node_unknown(&mut self, now: SimTime, id: NodeId, node: &Node, previous: Option<Ready>) {
        if previous == Some(Ready::True) {
            self.adjust_ready_nodes(now, -1.0);
        }
        if node.is_retired() {
            return;
        }
        self.counts.nodes_not_ready += 1;
        self.last_not_ready_at = Some(now);
        if node.is_running() {
            self.counts.nodes_falsely_not_ready += 1;
            if let Some(falsely) = self.was_node_falsely_not_ready.get_mut(id.index()) {
                *falsely = true;
            }
        }
    }

    /// Records a change of the Ready condition in a node's status report.
    pub fn on_node_status(&mut self, now: SimTime, previous: Ready, current: Ready) {
        let delta = match (previous == Ready::True, current == Ready::True) {
            (false, true) => 1.0,
            (true, false) => -1.0,
            _ => 0.0,
        };
        self.adjust_ready_nodes(now, delta);
    }

    /// Counts a node registration.
    pub fn on_node_registered(&mut self) {
        self.counts.nodes_registered += 1;
    }

    /// Counts a NoExecute taint on a node.
    pub fn on_node_tainted(&mut self, now: SimTime) {
        self.counts.nodes_tainted += 1;
        self.last_tainted_at = Some(now);
    }

    /// Counts a deleted Node object.
    pub fn on_node_deleted(&mut self, now: SimTime, previous: Option<Ready>) {
        self.counts.nodes_deleted += 1;
        if previous == Some(Ready::True) {
            self.adjust_ready_nodes(now, -1.0);
        }
    }

    /// Counts a launched instance.
    pub fn on_instance_launched(&mut self, replaces: bool) {
        self.counts.instances_launched += 1;
        self.counts.instances_replaced += u64::from(replaces);
    }

    /// Counts a pod that the taint eviction controller has deleted.
    pub fn on_pod_evicted(&mut self, now: SimTime) {
        self.counts.pods_evicted += 1;
        self.last_evicted_at = Some(now);
    }

    /// Counts an eviction that a PodDisruptionBudget has refused.
    pub fn on_eviction_refused(&mut self) {
        self.counts.evictions_refused += 1;
    }

    /// Counts a node that EKS replaced because it did not become Ready.
    pub fn on_node_repaired(&mut self) {
        self.counts.nodes_repaired += 1;
    }

    /// Counts instances that an Auto Scaling group replaces with instances in other zones.
    pub fn on_instances_moved(&mut self, instances: u32) {
        self.counts.instances_rebalanced += u64::from(instances);
    }

    /// Counts the serving pods on an instance that an Auto Scaling group has terminated.
    pub fn on_pods_killed(&mut self, pods: u64) {
        self.counts.pods_killed_with_instance += pods;
    }

    /// Counts a drained node.
    pub fn on_node_drained(&mut self) {
        self.counts.nodes_drained += 1;
    }

    /// Records the duration of a completed rolling update.
    pub fn on_rollout_completed(&mut self, duration: SimDuration) {
        self.longest_rollout = self.longest_rollout.max(Some(duration));
    }

    /// Records the start of a managed node group update.
    pub fn on_group_update_started(&mut self, now: SimTime, update: u16) {
        self.active_node_group_updates.push((update, now));
    }

    /// Records the completion of a managed node group update.
    pub fn on_group_update_completed(&mut self, now: SimTime, update: u16) {
        if let Some(index) = self.active_node_group_updates.iter().position(|(id, _)| *id == update) {
            let (_, started_at) = self.active_node_group_updates.swap_remove(index);
            self.longest_node_group_update = self.longest_node_group_update.max(Some(now.saturating_since(started_at)));
        }
    }

    /// Records each update that is still in progress as if it finished at `end`, and marks its metric as unfinished.
    /// `rollout` is the start time of an unfinished Deployment rollout, and `control_plane` is the start time of an
    /// unfinished control plane update.
    pub fn close_unfinished_updates(&mut self, end: SimTime, rollout: Option<SimTime>, control_plane: Option<SimTime>) {
        let refused = self.refused_changes.oldest_pending(TimedChange::Rollout).map(|(_, due_at)| due_at);
        let rollout = rollout.into_iter().chain(refused).min();
        let group = self.active_node_group_updates.iter().map(|(_, started_at)| *started_at).min();
        for (name, since, duration) in [
            ("deployments.rollout", rollout, &mut self.longest_rollout),
            ("node_groups.update", group, &mut self.longest_node_group_update),
            ("control_plane.update", control_plane, &mut self.longest_control_plane_update),
        ] {
            if let Some(since) = since {
                *duration = (*duration).max(Some(end.saturating_since(since)));
                self.unfinished_metrics.push(name.to_owned());
            }
        }
    }

    /// Records the duration of a completed control plane update.
    pub fn on_control_plane_updated(&mut self, duration: SimDuration) {
        self.longest_control_plane_update = self.longest_control_plane_update.max(Some(duration));
    }

    /// Counts a created pod.
    pub fn on_pod_created(&mut self, now: SimTime) {
        self.counts.pods_created += 1;
        self.pending_pod_count += 1;
        self.update_gauges(now);
    }

    /// Counts a pod that a DaemonSet has created.
    pub fn on_daemon_pod_created(&mut self, now: SimTime) {
        self.on_pod_created(now);
        self.counts.daemon_pods_created += 1;
    }

    /// Updates the pending count for a pod that belongs to no Deployment.
    pub fn on_pending_changed(&mut self, now: SimTime, before: PodEndpointStatus, after: PodEndpointStatus) {
        update_count(&mut self.pending_pod_count, before.pending, after.pending);
        self.update_gauges(now);
    }

    /// Counts a pod that the scheduler has preempted.
    pub fn on_pod_preempted(&mut self) {
        self.counts.pods_preempted += 1;
    }

    /// Counts a pod binding.
    pub fn on_pod_bound(&mut self) {
        self.counts.pods.bindings += 1;
    }

    /// Counts a removed pod object.
    pub fn on_pod_removed(&mut self, was_pending: bool) {
        match was_pending {
            true => self.counts.pods.removed_while_pending += 1,
            false => self.counts.pods.removed_from_nodes += 1,
        }
    }

    /// Updates a Deployment's replica counts. Returns whether the number of serving replicas has dropped, ignoring
    /// replicas above the desired count. If a fault caused the drop, `fault_time` is the time at which that fault
    /// started or ended.
    fn update_replicas(
        &mut self,
        now: SimTime,
        deployment: WorkloadId,
        deployments: &[Deployment],
        fault_time: Option<SimTime>,
    ) -> bool {
        let new = ReplicaCounts::from_deployment(&deployments[deployment.index()]);
        let old = std::mem::replace(&mut self.replicas_by_workload[deployment.index()], new);
        self.total_replicas.replace_part(old, new);
        if new.are_all_desired_serving() {
            self.finish_scale_up(now, deployment);
        }
        let has_dropped = new.serving_up_to_desired < old.serving_up_to_desired;
        if (new.serving_up_to_desired, new.desired) != (old.serving_up_to_desired, old.desired) {
            let missing = [old, new].map(|counts| counts.desired - counts.serving_up_to_desired);
            self.unrelated_shortfall.update(now, &self.fault_times, deployment.index(), missing, fault_time.is_some());
            self.workload_recoveries.update(
                now,
                deployment.index(),
                (new.serving_up_to_desired, new.desired),
                if has_dropped { fault_time } else { None },
            );
        }
        has_dropped
    }

    fn update_gauges(&mut self, now: SimTime) {
        if self.is_disabled {
            return;
        }
        self.serving_pods.set(now, self.serving_pod_count as f64);
        self.pending_pods.set(now, self.pending_pod_count as f64);
        self.replica_availability_gauge
            .set(now, self.total_replicas.serving_up_to_desired as f64 / self.total_replicas.desired.max(1) as f64);
        let has_services = self.endpoint_count > 0 || self.total_replicas.desired > 0;
        // Services receive connections in proportion to their desired replicas. A Service without endpoints refuses all
        // connections.
        let refused = self.total_replicas.desired_without_endpoints as f64 / self.total_replicas.desired.max(1) as f64;
        let failing = refused + (1.0 - refused) * self.reachability.failure_probability().unwrap_or(1.0);
        self.connection_failure_rate.set(now, if has_services { failing } else { 0.0 });
    }

    fn adjust_ready_nodes(&mut self, now: SimTime, delta: f64) {
        if !self.is_disabled {
            self.ready_nodes.add(now, delta);
        }
    }
}
