//! Node scaling metrics. These include how long an unschedulable pod waits until the autoscaler requests a node, and
//! how long the pod takes to become Ready.

use crate::engine::cluster::node::StartupStage;
use crate::engine::ec2::auto_scaling_group::ScaleUpLimit;
use crate::measures::{count_metric, duration_metric};
use crate::plan::Plan;
use sim_kernel::statistics::Histogram;
use sim_kernel::{SimDuration, SimTime};
use sim_study::Metric;

/// The total time for which a condition was true.
#[derive(Clone, Copy, Debug, Default)]
struct ConditionTimer {
    since: Option<SimTime>,
    total: SimDuration,
}

impl ConditionTimer {
    fn set(&mut self, now: SimTime, is_true: bool, counted_from: SimTime) {
        if is_true {
            self.since.get_or_insert(now);
        } else if let Some(since) = self.since.take() {
            self.total += now.saturating_since(since.max(counted_from));
        }
    }
}

/// Collects the node scaling metrics.
#[derive(Clone, Debug)]
pub struct ScalingMetrics {
    counted_from: SimTime,
    /// The time from a pod's scheduling failure until the autoscaler requests a node for the pod.
    scale_up_latency: Histogram,
    /// The time from creation to readiness of initially unschedulable pods.
    pod_ready_latency: Histogram,
    /// The start of the current period in which pods are unschedulable and the autoscaler cannot act.
    autoscaler_blocked_since: Option<SimTime>,
    /// The longest period in which pods were unschedulable and the autoscaler could not act.
    longest_autoscaler_blocked_time: SimDuration,
    instances_launched: u64,
    nodes_removed: u64,
    /// The time from an instance's launch to each stage of its node's startup.
    node_startup_latency: [Histogram; 3],
    /// For each `ScaleUpLimit`, the total time during which that limit prevented node groups from growing.
    scale_up_limit_timers: [ConditionTimer; 3],
    /// The number of pods that were once unschedulable and have not yet become Ready or been deleted.
    pub waiting_pods: u64,
}

impl ScalingMetrics {
    /// Creates an empty collector.
    pub fn new(plan: &Plan) -> Self {
        ScalingMetrics {
            counted_from: SimTime::ZERO + plan.warm_up,
            scale_up_latency: Histogram::default(),
            pod_ready_latency: Histogram::default(),
            autoscaler_blocked_since: None,
            longest_autoscaler_blocked_time: SimDuration::ZERO,
            instances_launched: 0,
            nodes_removed: 0,
            node_startup_latency: Default::default(),
            scale_up_limit_timers: Default::default(),
            waiting_pods: 0,
        }
    }

    /// Records that a node launched at `launched` has reached `stage`.
    pub fn on_node_reached_stage(&mut self, now: SimTime, launched: SimTime, stage: StartupStage) {
        if launched >= self.counted_from {
            self.node_startup_latency[stage as usize].record(now.saturating_since(launched));
        }
    }

    /// Sets whether `limit` currently prevents node groups from growing.
    pub fn set_limit_active(&mut self, now: SimTime, limit: ScaleUpLimit, is_limiting: bool) {
        self.scale_up_limit_timers[limit as usize].set(now, is_limiting, self.counted_from);
    }

    /// Counts a launched instance.
    pub fn on_instance_launched(&mut self) {
        self.instances_launched += 1;
    }

    /// Counts a node that the Cluster Autoscaler has removed.
    pub fn on_node_removed(&mut self) {
        self.nodes_removed += 1;
    }

    /// Records an autoscaler iteration: whether pods were unschedulable, and whether the autoscaler could act.
    pub fn on_autoscaler_iteration(&mut self, now: SimTime, has_pending_pods: bool, can_act: bool) {
        if has_pending_pods && !can_act {
            self.autoscaler_blocked_since.get_or_insert(now);
        } else if let Some(since) = self.autoscaler_blocked_since.take() {
            self.longest_autoscaler_blocked_time =
                self.longest_autoscaler_blocked_time.max(now.saturating_since(since.max(self.counted_from)));
        }
    }

    /// Records a scale-up request for a pod that became unschedulable at `since`.
    pub fn on_scale_up_requested(&mut self, now: SimTime, since: SimTime) {
        if since >= self.counted_from {
            self.scale_up_latency.record(now.saturating_since(since));
        }
    }

    /// Records that an initially unschedulable pod has become Ready.
    pub fn on_pod_ready(&mut self, now: SimTime, created: SimTime) {
        if created >= self.counted_from {
            self.pod_ready_latency.record(now.saturating_since(created));
        }
    }

    /// Returns the number of initially unschedulable pods that have become Ready.
    pub(super) fn ready_after_unschedulable_count(&self) -> u64 {
        self.pod_ready_latency.count()
    }

    /// Returns the number of launched nodes that have reached `stage`.
    pub(super) fn node_count_reaching_stage(&self, stage: StartupStage) -> u64 {
        self.node_startup_latency[stage as usize].count()
    }

    /// Returns the mean time that pods waited for the autoscaler to request a node. The mean includes the waits in
    /// `unfinished`, which are still in progress. Returns `None` unless there are both finished and unfinished waits.
    pub(super) fn mean_scale_up_latency_with_unfinished(&self, unfinished: &[SimDuration]) -> Option<SimDuration> {
        if unfinished.is_empty() {
            return None;
        }
        let finished_seconds = self.scale_up_latency.mean()?.as_secs_f64() * self.scale_up_latency.count() as f64;
        let total = finished_seconds + unfinished.iter().map(|wait| wait.as_secs_f64()).sum::<f64>();
        Some(SimDuration::from_secs_f64(total / (self.scale_up_latency.count() as f64 + unfinished.len() as f64)))
    }

    /// Returns whether any scale-up was requested.
    pub(super) fn has_requested_scale_up(&self) -> bool {
        self.scale_up_latency.count() > 0
    }

    /// Returns the metrics of a run that ends at `end`. If `reports_zero_waits` is set and no pod is still waiting,
    /// `autoscaler.latency.max` and `pods.ready.p99_without_room` are reported as zero when they have no samples.
    pub fn finish_metrics(&mut self, end: SimTime, reports_zero_waits: bool) -> Vec<Metric> {
        let no_wait = (reports_zero_waits && self.waiting_pods == 0).then_some(SimDuration::ZERO);
        self.on_autoscaler_iteration(end, false, true);
        let [registered, initialised, ready] = &self.node_startup_latency;
        let limited = self.scale_up_limit_timers.map(|mut timer| {
            timer.set(end, false, self.counted_from);
            Some(timer.total)
        });
        vec![
            count_metric("nodes.launched", self.instances_launched),
            count_metric("nodes.removed", self.nodes_removed),
            duration_metric("autoscaler.latency.mean", self.scale_up_latency.mean()),
            duration_metric("autoscaler.latency.max", self.scale_up_latency.max().or(no_wait)),
            duration_metric("autoscaler.idle.max", Some(self.longest_autoscaler_blocked_time)),
            duration_metric("pods.ready.p99_without_room", self.pod_ready_latency.quantile(0.99).or(no_wait)),
            duration_metric("nodes.start.registered", registered.quantile(0.5)),
            duration_metric("nodes.start.initialised", initialised.quantile(0.5)),
            duration_metric("nodes.start.p50", ready.quantile(0.5)),
            duration_metric("nodes.start.p99", ready.quantile(0.99)),
            duration_metric("nodes.limited.capacity", limited[ScaleUpLimit::Capacity as usize]),
            duration_metric("nodes.limited.throttling", limited[ScaleUpLimit::Throttling as usize]),
            duration_metric("nodes.limited.size", limited[ScaleUpLimit::Size as usize]),
        ]
    }
}
