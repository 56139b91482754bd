//! The replica recommendation for one metric. Follows upstream's `pkg/controller/podautoscaler/replica_calculator.go`.

use crate::objects::{LoadMetric, LoadTargetKind, MetricTarget};

/// A workload's pods, counted by whether they have a usable measurement of one metric. Follows upstream's `groupPods`.
/// Terminating and failed pods are not counted.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct MetricSummary {
    /// The number of pods with a usable measurement.
    pub(super) sampled_pods: u32,
    /// The total usage of the pods with a usable measurement, in millicores or MiB.
    pub(super) total_usage: u64,
    /// The number of Pending pods. For CPU, this includes pods that are still initializing.
    pub(super) unready_pods: u32,
    /// The number of running pods for which metrics-server has no measurement.
    pub(super) pods_without_metrics: u32,
}

impl MetricSummary {
    /// Counts a running pod. `sample` is the pod's measured usage, or `None` if metrics-server has no measurement.
    pub(super) fn add_running_pod(&mut self, sample: Option<u64>) {
        match sample {
            Some(usage) => {
                self.sampled_pods += 1;
                self.total_usage = self.total_usage.saturating_add(usage);
            }
            None => self.pods_without_metrics += 1,
        }
    }
}

/// The value of a custom or external metric.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LoadReading {
    /// The pods that report the metric. Their usage is the metric's total, in thousandths as in upstream.
    pub(super) pods: MetricSummary,
    pub(super) ready_pods: u32,
}

/// The HPA's tolerances for scaling up and down. The HPA does not scale while the ratio of usage to target is between
/// `1 - down` and `1 + up`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Tolerances {
    pub(super) up: f64,
    pub(super) down: f64,
}

impl Tolerances {
    fn is_within_tolerance(self, ratio: f64) -> bool {
        (1.0 - self.down..=1.0 + self.up).contains(&ratio)
    }
}

/// Returns the replica count that brings a metric to its target, or `None` if no pod has a measurement. `request` is
/// one pod's request for the measured resource.
pub(super) fn desired_replicas(
    current: u32,
    pods: MetricSummary,
    target: MetricTarget,
    request: u64,
    tolerances: Tolerances,
) -> Option<u32> {
    if pods.sampled_pods == 0 {
        return None;
    }
    // Upstream rounds the average utilization down to a whole percent.
    let ratio_of = |usage: f64, count: u32| match target {
        MetricTarget::Utilization(percent) => (usage * 100.0 / (request as f64 * f64::from(count))).floor() / percent,
        MetricTarget::AverageValue(value) => (usage / f64::from(count)).floor() / value as f64,
    };
    let replicas_for = |ratio: f64, count: u32| (ratio * f64::from(count)).ceil() as u32;
    let ratio = ratio_of(pods.total_usage as f64, pods.sampled_pods);
    if pods.pods_without_metrics == 0 && (pods.unready_pods == 0 || ratio <= 1.0) {
        return Some(if tolerances.is_within_tolerance(ratio) {
            current
        } else {
            replicas_for(ratio, pods.sampled_pods)
        });
    }

    // Some pods have no usable measurement. Assume a usage for them that makes the scaling step smaller. In a scale-up,
    // unready pods and pods without metrics count as idle. In a scale-down, pods without metrics count as fully used.
    let (mut usage, mut count) = (pods.total_usage as f64, pods.sampled_pods);
    if ratio > 1.0 {
        count += pods.pods_without_metrics + pods.unready_pods;
    } else if ratio < 1.0 {
        let assumed_usage = match target {
            MetricTarget::Utilization(percent) => request as f64 * percent.max(100.0) / 100.0,
            MetricTarget::AverageValue(value) => value as f64,
        };
        usage += assumed_usage * f64::from(pods.pods_without_metrics);
        count += pods.pods_without_metrics;
    }
    let adjusted_ratio = ratio_of(usage, count);
    let desired = replicas_for(adjusted_ratio, count);
    let reverses_direction = (ratio < 1.0) != (adjusted_ratio < 1.0) || (adjusted_ratio < 1.0) != (desired < current);
    Some(if tolerances.is_within_tolerance(adjusted_ratio) || reverses_direction { current } else { desired })
}

/// Returns the replica count that brings a custom or external metric to its target. Follows `GetMetricReplicas`,
/// `GetExternalPerPodMetricReplicas` and `getUsageRatioReplicaCount`.
pub(super) fn desired_replicas_for_load(
    current: u32,
    LoadReading { pods, ready_pods }: LoadReading,
    metric: &LoadMetric,
    tolerances: Tolerances,
) -> Option<u32> {
    let target = (metric.target * 1e3).round().max(1.0);
    let total_ratio = pods.total_usage as f64 / target;
    let (ratio, replicas) = match metric.target_kind {
        LoadTargetKind::Pods => {
            return desired_replicas(current, pods, MetricTarget::AverageValue(target as u64), 0, tolerances);
        }
        LoadTargetKind::AverageValue => (total_ratio / f64::from(current), total_ratio),
        LoadTargetKind::Value => (total_ratio, total_ratio * f64::from(ready_pods)),
    };
    Some(if tolerances.is_within_tolerance(ratio) { current } else { replicas.ceil() as u32 })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_of_target_has_its_own_formula() {
        // Four of six pods are Ready, and get 120 requests a second against a target of 10.
        let pods = MetricSummary { sampled_pods: 4, total_usage: 120_000, unready_pods: 2, pods_without_metrics: 0 };
        let replicas = [LoadTargetKind::Pods, LoadTargetKind::AverageValue, LoadTargetKind::Value].map(|target_kind| {
            let metric = LoadMetric { target: 10.0, target_kind, ..LoadMetric::default() };
            desired_replicas_for_load(
                6,
                LoadReading { pods, ready_pods: 4 },
                &metric,
                Tolerances { up: 0.1, down: 0.1 },
            )
        });
        assert_eq!(replicas, [Some(12), Some(12), Some(48)]);
    }

    /// Returns the desired replicas for pods that each request 100 millicores, with a target utilization of 50 %.
    fn desired_replicas_for_50_percent_target(
        current: u32,
        measured: u32,
        usage: u64,
        unready: u32,
        missing: u32,
    ) -> Option<u32> {
        let (pods, tolerances) = (
            MetricSummary {
                sampled_pods: measured,
                total_usage: usage,
                unready_pods: unready,
                pods_without_metrics: missing,
            },
            Tolerances { up: 0.1, down: 0.1 },
        );
        desired_replicas(current, pods, MetricTarget::Utilization(50.0), 100, tolerances)
    }

    #[test]
    fn replicas_scale_with_the_usage_ratio_outside_the_tolerance() {
        let replicas = [1000, 559, 560, 240].map(|usage| desired_replicas_for_50_percent_target(10, 10, usage, 0, 0));
        assert_eq!(replicas, [20, 10, 12, 5].map(Some));
        assert_eq!(desired_replicas_for_50_percent_target(10, 0, 0, 4, 6), None);
    }

    #[test]
    fn unready_pods_count_as_idle_in_scale_up_and_are_ignored_in_scale_down() {
        assert_eq!(desired_replicas_for_50_percent_target(20, 10, 1000, 10, 0), Some(20));
        assert_eq!(desired_replicas_for_50_percent_target(20, 10, 700, 10, 0), Some(20), "the direction would reverse");
        assert_eq!(desired_replicas_for_50_percent_target(20, 10, 200, 10, 0), Some(4));
    }

    #[test]
    fn pods_without_metrics_count_as_idle_in_scale_up_and_busy_in_scale_down() {
        assert_eq!(desired_replicas_for_50_percent_target(4, 2, 400, 0, 2), Some(8));
        assert_eq!(desired_replicas_for_50_percent_target(10, 8, 100, 0, 2), Some(6));
    }
}
