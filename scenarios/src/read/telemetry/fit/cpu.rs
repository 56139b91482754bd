//! Splits a service's CPU usage into a time per request and a constant baseline.

use super::graph::Node;
use super::inventory::{Inventory, Workload};
use super::request_counts::add_series;
use super::usage::{UsageByWorkload, sidecar_cpu_cores};
use crate::read::telemetry::metrics::Series;
use sim_eks::objects::{Proxy, ProxyPreset};
use sim_kernel::CompactSort;

/// The minimum number of time intervals that a regression of CPU usage on request rate needs. The value is an
/// assumption.
const REGRESSION_INTERVALS_MIN: usize = 12;
/// The regression needs a varying load: the 90th percentile of the request rate per pod must exceed the 10th percentile
/// by this factor. The value is an assumption.
const P90_TO_P10_RATE_RATIO_MIN: f64 = 1.5;
/// The minimum R-squared for accepting the regression. The value is an assumption.
const R_SQUARED_MIN: f64 = 0.7;
/// The longest CPU time per request that a scenario accepts, in seconds.
const CPU_SECONDS_PER_REQUEST_MAX: f64 = 3600.0;

/// The CPU usage of a service's main containers.
#[derive(Clone, Copy, Debug)]
pub(super) struct CpuFit {
    pub seconds_per_request: f64,
    /// The coefficient of variation of the CPU time per request (standard deviation divided by mean).
    pub coefficient_of_variation: f64,
    /// Whether `seconds_per_request` is only an upper bound, because it includes idle usage.
    pub is_upper_bound: bool,
    /// The baseline usage per pod, in cores, which does not depend on the simulated requests.
    pub baseline_cores: f64,
    pub mean_pod_count: f64,
}

/// Fits the CPU time per request and the baseline usage of a service. Returns `None` unless both its CPU usage and its
/// request rate were measured.
pub(super) fn fit(node: &Node, usages: &UsageByWorkload<'_>, inventory: &Inventory) -> Option<CpuFit> {
    let (mut cores, mut pods, mut others) = (Series::default(), Series::default(), 0.0);
    for member in inventory.workloads_of(node.target) {
        let Some((usage, member_cores)) = usages.get(&member).and_then(|it| Some((it, it.cpu_cores.as_ref()?))) else {
            continue;
        };
        let workload = &inventory.workloads[member];
        let replicas = Series { mean: workload.replicas() as f64, ..Series::default() };
        add_series(&mut cores, member_cores);
        add_series(&mut pods, usage.pods.as_ref().unwrap_or(&replicas));
        others += sidecar_cpu_cores(workload, usage).map(|(_, cores)| cores).sum::<f64>();
    }
    let rate = node.measured_rate.filter(|rate| *rate > 0.0 && pods.mean > 0.0)?;
    let sidecar_cores = sidecar_and_passes_per_request(node, inventory)
        .map_or(0.0, |(proxy, passes)| passes * proxy.cpu_per_request.as_secs_f64());
    let main = (cores.mean - others - sidecar_cores * node.simulated_rate).max(0.0);
    let pod_counts = (!pods.values.is_empty()).then_some(&pods);
    let slope = node.request_metrics.as_ref().and_then(|requests| regression_slope(&cores, pod_counts, &requests.rate));
    let seconds_per_request = match slope {
        Some(slope) => slope * main / cores.mean,
        // Cap the CPU time per request at the mean latency. CPU usage beyond that is probably background work, which
        // dominates in a nearly idle service.
        None => (main / rate).min(node.latency.as_ref().map_or(f64::INFINITY, |latency| latency.mean_seconds)),
    };
    let seconds_per_request = seconds_per_request.min(CPU_SECONDS_PER_REQUEST_MAX);
    let constant_cores = (main - seconds_per_request * node.simulated_rate).max(0.0) / pods.mean;
    Some(CpuFit {
        seconds_per_request,
        coefficient_of_variation: 1.0,
        is_upper_bound: slope.is_none(),
        baseline_cores: constant_cores,
        mean_pod_count: pods.mean,
    })
}

/// Returns a service's sidecar proxy and the mean number of times that the proxy is used per request: once for the
/// request itself, and once for each outgoing call.
pub(super) fn sidecar_and_passes_per_request(node: &Node, inventory: &Inventory) -> Option<(Proxy, f64)> {
    let has_sidecar = |workload: &Workload| workload.table.text("sidecar").is_some();
    let has_sidecar =
        inventory.workloads_of(node.target).iter().any(|member| has_sidecar(&inventory.workloads[*member]));
    has_sidecar.then(|| (ProxyPreset::IstioSidecar.proxy(String::new()), 1.0 + node.calls_per_request()))
}

/// Returns the regression slope of per-pod CPU usage on per-pod request rate, in CPU seconds per request. Returns
/// `None` if there are too few intervals, the rate varies too little, or the fit is poor.
fn regression_slope(cores: &Series, pods: Option<&Series>, rate: &Series) -> Option<f64> {
    let point = |index: usize| {
        let value = |series: &Series| series.values.get(index).copied().flatten();
        let pods = pods.map_or(Some(1.0), value).filter(|pods| *pods > 0.0)?;
        Some((value(rate)? / pods, value(cores)? / pods))
    };
    let mut points: Vec<(f64, f64)> = (0..cores.values.len()).filter_map(point).collect();
    points.compact_sort_by(|one, other| one.0.total_cmp(&other.0));
    let count = points.len();
    if count < REGRESSION_INTERVALS_MIN
        || points[count - 1 - count / 10].0 <= P90_TO_P10_RATE_RATIO_MIN * points[count / 10].0
    {
        return None;
    }
    let mean = |term: &dyn Fn(&(f64, f64)) -> f64| points.iter().map(term).sum::<f64>() / count as f64;
    let (mean_rate, mean_cores) = (mean(&|point| point.0), mean(&|point| point.1));
    let covariance = mean(&|(rate, cores)| (rate - mean_rate) * (cores - mean_cores));
    let rate_variance = mean(&|(rate, _)| (rate - mean_rate) * (rate - mean_rate));
    let cores_variance = mean(&|(_, cores)| (cores - mean_cores) * (cores - mean_cores));
    let is_explained = covariance > 0.0 && covariance * covariance >= R_SQUARED_MIN * rate_variance * cores_variance;
    // Cap the slope, because a steeper line would imply a negative idle usage.
    is_explained.then(|| (covariance / rate_variance).min(mean_cores / mean_rate))
}
