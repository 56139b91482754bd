//! A HorizontalPodAutoscaler: its desired replicas and its scaling rate limits.
//!
//! The rules follow `reconcileAutoscaler` in upstream's `pkg/controller/podautoscaler/horizontal.go`. Not modelled:
//! scaling to zero.
//!
//! # Metrics and scaling rules
//!
//! The value of each metric:
//!
//! - CPU: the workload's `load` (changed with `workload.load`) divided among its Ready pods, plus traffic, `cpu_use`
//!   and stress faults. Only CPU that the pod actually gets counts.
//! - Memory: each pod's `memory_used`, plus leaks and stress faults.
//! - `ContainerResource` of the main container: CPU excluding the sidecars' `cpu_use`, and memory excluding their
//!   requests.
//! - `Pods`, `Object` and `External`, and KEDA triggers other than `cpu` and `memory`: the request rate, busy workers,
//!   queue length or requests in flight of the stated traffic, averaged over the metric's window.
//! - Such a metric that follows none of these, and `ContainerResource` of a sidecar: unavailable, with a warning.
//!
//! A metric is also unavailable while metrics-server, or a workload that serves it, has no Ready pod on a running node.
//!
//! ekssim reads `load` and `memory_used` from the HPA's status in a cluster dump. Without a status, it assumes that the
//! pods are at the target. If that exceeds 80 % (assumed) of the main container's CPU limit, the load is reduced to
//! what that container can use.
//!
//! The rules:
//!
//! - Ratio: desired replicas = ceil(pods × use / target), unless the ratio is within the tolerance (10 %).
//! - Several metrics: the largest recommendation is used. While one metric is unavailable, the others can only scale
//!   up.
//! - Minimum and maximum: they apply to every metric, and a run starts within them. A workload with 0 replicas is not
//!   scaled.
//! - Missing request: a utilization target is unavailable if any container that it covers has no request, with a
//!   warning.
//! - Starting pods: pending pods count as idle when scaling up. For CPU, so do pods under 5 minutes old that have not
//!   been Ready for a full sample.
//! - Unready pods: older pods count with their actual usage, so an overload that fails readiness probes still triggers
//!   a scale-up.
//! - Pods without metrics, as on a failed node: they count as idle when scaling up, and as 100 % of their request when
//!   scaling down.
//! - Without `behavior`: each sync uses the highest recommendation from the last 5 minutes, limited to twice the
//!   replicas or 4.
//! - With `behavior`: `stabilizationWindowSeconds`, `policies`, `selectPolicy` and, from Kubernetes 1.35, `tolerance`.
//!   The defaults: up by 4 pods or 100 % in 15 s, down after 5 minutes.
//!
//! A ScaledObject is simulated as the HPA that KEDA creates, with its replica limits, its triggers
//! and its `behavior`. The minimum is at least 1. A paused ScaledObject does not scale.

mod metrics_server;
mod normalizer;
mod replica_calculator;

use crate::ids::WorkloadId;
use crate::objects::{HorizontalPodAutoscaler, Metric, MetricResource};
use crate::parameters::Parameters;
pub(crate) use metrics_server::MetricsServer;
use normalizer::ScalingHistory;
pub(crate) use replica_calculator::MetricSummary;
use replica_calculator::{LoadReading, Tolerances, desired_replicas, desired_replicas_for_load};
use sim_kernel::{SimDuration, SimTime};
use std::sync::Arc;

/// A HorizontalPodAutoscaler, with the recent recommendations and scale events that the controller remembers for it.
#[derive(Clone, Debug, Default)]
pub struct Autoscaler {
    spec: Arc<HorizontalPodAutoscaler>,
    /// For each metric, the amount of the measured resource that one pod requests. Utilization is usage divided by this
    /// request. An entry is `None` if the request cannot be computed.
    resource_requests: Vec<Option<u64>>,
    /// For each metric, the workloads that serve it.
    sources: Vec<Vec<WorkloadId>>,
    history: ScalingHistory,
    /// The scale request that the current sync has sent, if any.
    pending_scale: Option<ScaleRequest>,
}

/// The replica counts before and after a scale request.
#[derive(Clone, Copy, Debug)]
struct ScaleRequest {
    from: u32,
    to: u32,
}

/// The HPA controller's cluster-wide defaults, which apply where an HPA's `behavior` sets no value.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HpaDefaults {
    tolerance: f64,
    scale_down_stabilization_window: SimDuration,
    /// The period of the default scale-up and scale-down policies.
    policy_period: SimDuration,
}

impl HpaDefaults {
    pub(super) fn from_parameters(parameters: &Parameters) -> HpaDefaults {
        let hpa = &parameters.hpa;
        HpaDefaults {
            tolerance: hpa.tolerance,
            scale_down_stabilization_window: hpa.scale_down_stabilization,
            policy_period: hpa.scale_up_period,
        }
    }
}

/// The metrics of a workload's pods, as read by one HPA sync. It holds no samples of a metric whose request failed.
#[derive(Clone, Debug, Default)]
pub(crate) struct PodMetricSamples {
    cpu: MetricSummary,
    memory: MetricSummary,
    /// The memory of each pod's sidecar containers, in MiB.
    sidecar_memory_mib: u64,
    /// The part of `cpu.total_usage` that sidecar containers use, in millicores.
    sidecar_milli_cpu: u64,
    /// The custom and external metrics that have a value, each with its position among the HPA's metrics.
    loads: Vec<(usize, LoadReading)>,
    /// The first source of metrics that is down.
    pub(super) failed_source: Option<WorkloadId>,
}

impl PodMetricSamples {
    /// Returns the CPU or memory samples of the pods. With `excludes_sidecars`, the usage of sidecars is subtracted.
    fn for_resource(&self, resource: MetricResource, excludes_sidecars: bool) -> MetricSummary {
        match resource {
            MetricResource::Cpu if excludes_sidecars => {
                MetricSummary { total_usage: self.cpu.total_usage.saturating_sub(self.sidecar_milli_cpu), ..self.cpu }
            }
            MetricResource::Cpu => self.cpu,
            MetricResource::Memory if excludes_sidecars => {
                let sidecar_usage = self.sidecar_memory_mib.saturating_mul(self.memory.sampled_pods.into());
                MetricSummary { total_usage: self.memory.total_usage.saturating_sub(sidecar_usage), ..self.memory }
            }
            MetricResource::Memory => self.memory,
        }
    }
}

impl Autoscaler {
    /// Creates an autoscaler that has not synced yet. `requests` holds one pod's resource request for each metric in
    /// `spec`.
    pub(super) fn new(spec: HorizontalPodAutoscaler, requests: Vec<Option<u64>>) -> Self {
        Autoscaler { spec: Arc::new(spec), resource_requests: requests, ..Autoscaler::default() }
    }

    /// Makes each metric depend on the workloads at its position in `sources`.
    pub(super) fn served_by(self, sources: Vec<Vec<WorkloadId>>) -> Self {
        Autoscaler { sources, ..self }
    }

    /// Returns whether any of the autoscaler's metrics measures the given resource.
    fn has_metric_for(&self, metric_resource: MetricResource) -> bool {
        self.spec
            .metrics
            .iter()
            .any(|metric| matches!(metric, Metric::Resource { resource, .. } if *resource == metric_resource))
    }

    /// Runs one sync and returns the workload's new replica count. A workload with zero replicas is not scaled.
    pub(super) fn sync(&mut self, now: SimTime, current: u32, samples: PodMetricSamples, defaults: HpaDefaults) -> u32 {
        self.history.record_initial_recommendation(now, current);
        let bounded = current.min(self.spec.max_replicas).max(self.spec.min_replicas);
        let replicas = if current == 0 {
            0
        } else if bounded != current {
            bounded
        } else {
            let desired = self.desired_replicas(current, &samples, defaults);
            desired.map_or(current, |desired| {
                self.history.normalize_desired_replicas(now, &self.spec, current, desired, defaults)
            })
        };
        self.pending_scale = (replicas != current).then_some(ScaleRequest { from: current, to: replicas });
        replicas
    }

    /// Ends a sync. `replicas` is the workload's replica count after the sync. A change counts toward the rate limits
    /// in `behavior` only if the scale request succeeded.
    pub(super) fn finish_sync(&mut self, now: SimTime, replicas: u32, defaults: HpaDefaults) {
        if let Some(ScaleRequest { from, to }) = self.pending_scale.take()
            && to == replicas
            && let Some(behavior) = &self.spec.behavior
        {
            self.history.record_scale_event(now, i64::from(to) - i64::from(from), behavior, defaults);
        }
    }

    /// Returns the largest replica count that any metric recommends (`computeReplicasForMetrics`). Returns `None` if no
    /// metric is available. Also returns `None` if one metric is unavailable and the others recommend a scale-down.
    fn desired_replicas(&self, current: u32, samples: &PodMetricSamples, defaults: HpaDefaults) -> Option<u32> {
        let behavior = self.spec.behavior.as_ref();
        let tolerances = Tolerances {
            up: behavior.and_then(|behavior| behavior.scale_up.tolerance).unwrap_or(defaults.tolerance),
            down: behavior.and_then(|behavior| behavior.scale_down.tolerance).unwrap_or(defaults.tolerance),
        };
        let (mut largest, mut all_available) = (None, true);
        for (position, (metric, request)) in self.spec.metrics.iter().zip(&self.resource_requests).enumerate() {
            let proposal = match (metric, *request) {
                (Metric::Resource { resource, container, target }, Some(request)) => desired_replicas(
                    current,
                    samples.for_resource(*resource, container.is_some()),
                    *target,
                    request,
                    tolerances,
                ),
                (Metric::Load(load), _) => {
                    let reading = samples.loads.iter().find(|(own, _)| *own == position);
                    reading.and_then(|(_, reading)| desired_replicas_for_load(current, *reading, load, tolerances))
                }
                _ => None,
            };
            all_available &= proposal.is_some();
            largest = largest.max(proposal);
        }
        largest.filter(|largest| all_available || *largest >= current)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::objects::{ScalingBehavior, ScalingPolicy, ScalingRules, SelectPolicy};
    use crate::plan::HpaSettings;

    const fn seconds(count: u64) -> SimDuration {
        SimDuration::from_secs(count)
    }

    const DEFAULTS: HpaDefaults =
        HpaDefaults { tolerance: 0.1, scale_down_stabilization_window: seconds(300), policy_period: seconds(15) };

    /// Returns an HPA with 1 to 100 replicas and a CPU utilization target of 50 %. Each pod requests 100m of CPU.
    fn autoscaler_with_behavior(behavior: Option<ScalingBehavior>) -> Autoscaler {
        let bounds = HpaSettings { min: 1, max: 100, target: 0.5 };
        Autoscaler::new(HorizontalPodAutoscaler { behavior, ..bounds.into() }, vec![Some(100)])
    }

    fn autoscaler_with_scale_up_rules(scale_up: ScalingRules) -> Autoscaler {
        autoscaler_with_behavior(Some(ScalingBehavior { scale_up, ..ScalingBehavior::default() }))
    }

    fn autoscaler_with_scale_down_rules(scale_down: ScalingRules) -> Autoscaler {
        autoscaler_with_behavior(Some(ScalingBehavior { scale_down, ..ScalingBehavior::default() }))
    }

    /// Runs an HPA for ten minutes at a constant total CPU `usage`. Returns each scaling step as its time in seconds
    /// and the new replica count.
    fn simulate_replica_changes(mut autoscaler: Autoscaler, mut replicas: u32, usage: u64) -> Vec<(u64, u32)> {
        let mut changes = Vec::new();
        for second in (0..600).step_by(15) {
            let (now, cpu) = (
                SimTime::ZERO + seconds(second),
                MetricSummary { sampled_pods: replicas, total_usage: usage, ..MetricSummary::default() },
            );
            let next =
                autoscaler.sync(now, replicas, PodMetricSamples { cpu, ..PodMetricSamples::default() }, DEFAULTS);
            autoscaler.finish_sync(now, next, DEFAULTS);
            changes.extend((next != replicas).then_some((second, next)));
            replicas = next;
        }
        changes
    }

    #[test]
    fn scale_up_limit_depends_on_whether_spec_behavior_is_set() {
        assert_eq!(simulate_replica_changes(autoscaler_with_behavior(None), 1, 600), [(0, 4), (15, 8), (30, 12)]);
        assert_eq!(
            simulate_replica_changes(autoscaler_with_scale_up_rules(ScalingRules::default()), 1, 600),
            [(0, 5), (15, 10), (30, 12)]
        );
    }

    #[test]
    fn stabilization_windows_delay_scale_up_and_scale_down() {
        let window = |length| ScalingRules { stabilization_window: Some(seconds(length)), ..ScalingRules::default() };
        assert_eq!(simulate_replica_changes(autoscaler_with_behavior(None), 10, 200), [(300, 4)]);
        assert_eq!(simulate_replica_changes(autoscaler_with_scale_down_rules(window(60)), 10, 200), [(60, 4)]);
        assert_eq!(simulate_replica_changes(autoscaler_with_scale_up_rules(window(90)), 2, 200), [(90, 4)]);
    }

    #[test]
    fn select_policy_picks_the_largest_or_smallest_change_or_disables_scaling() {
        let policies = vec![ScalingPolicy::Pods(4, seconds(120)), ScalingPolicy::Percent(10, seconds(120))];
        let rules =
            |select_policy| ScalingRules { select_policy, policies: policies.clone(), ..ScalingRules::default() };
        assert_eq!(
            simulate_replica_changes(autoscaler_with_scale_down_rules(rules(SelectPolicy::Max)), 80, 500),
            [(300, 72), (420, 64), (540, 57)]
        );
        assert_eq!(
            simulate_replica_changes(autoscaler_with_scale_down_rules(rules(SelectPolicy::Min)), 80, 500),
            [(300, 76), (420, 72), (540, 68)]
        );
        assert_eq!(
            simulate_replica_changes(autoscaler_with_scale_up_rules(rules(SelectPolicy::Max)), 2, 500),
            [(0, 6), (120, 10)]
        );
        assert_eq!(simulate_replica_changes(autoscaler_with_scale_up_rules(rules(SelectPolicy::Disabled)), 2, 500), []);
    }

    #[test]
    fn scale_up_and_scale_down_have_separate_tolerances() {
        let strict = ScalingRules { tolerance: Some(0.01), ..ScalingRules::default() };
        assert_eq!(simulate_replica_changes(autoscaler_with_scale_up_rules(strict.clone()), 20, 1040), [(0, 21)]);
        assert_eq!(simulate_replica_changes(autoscaler_with_scale_down_rules(strict), 20, 1040), []);
    }

    #[test]
    fn unavailable_metric_blocks_scale_down_only() {
        let mut mixed = autoscaler_with_behavior(None);
        Arc::make_mut(&mut mixed.spec).metrics.push(Metric::Other("queue".to_owned()));
        mixed.resource_requests.push(None);
        assert_eq!(simulate_replica_changes(mixed.clone(), 10, 200), []);
        assert_eq!(simulate_replica_changes(mixed.clone(), 2, 200), [(0, 4)]);
        assert_eq!(simulate_replica_changes(mixed, 120, 200), [(0, 100)], "the bounds hold without metrics");
    }
}
