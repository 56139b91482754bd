//! The values that telemetry would report for each workload: pods, requests, CPU usage and latency.

use crate::engine::kubelet::cpu::CpuModel;
use crate::engine::metrics::cpu::pod_usage_by_workload;
use crate::engine::metrics::traffic::windows_overlapping;
use crate::engine::network::zones::Zones;
use crate::engine::traffic::simulations::TrafficSimulations;
use crate::engine::traffic::state::TrafficState;
use crate::model::Model;
use crate::objects::LatencySummary;
use crate::plan::ZoneId;
use sim_kernel::{SimDuration, SimTime};
use sim_traffic::Counts;
use std::collections::BTreeMap;

/// The usage of one workload after the warm-up. Rates and CPU usage are summed over its pods.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct WorkloadUsage {
    /// The mean number of running pods.
    pub pods: f64,
    /// The accepted requests per second.
    pub requests_per_s: f64,
    /// The CPU usage in millicores.
    pub milli_cpu: f64,
    /// The fraction of pod time in which a CPU limit delayed work.
    pub throttled: f64,
    /// The fraction of pod time in which a saturated node delayed work.
    pub starved: f64,
    /// The fraction of requests to the workload's Services that failed.
    pub failed: f64,
    /// The latency of successful requests, as callers see it.
    pub latency: LatencySummary,
    /// The part of the mean `latency` that is spent on the network inside the cluster, in seconds.
    pub network_s: f64,
    /// The mean time that a request waits in a pod for a free worker, in seconds.
    pub queued_s: f64,
}

/// Returns the request counts of each workload, summed over the Services that select the workload. If a Service selects
/// several workloads, each workload is credited with all requests to that Service.
fn requests_by_workload(model: &Model, traffic: Option<&mut TrafficState>, now: SimTime) -> BTreeMap<usize, Counts> {
    let mut by_workload: BTreeMap<usize, Counts> = BTreeMap::new();
    let Some(traffic) = traffic else { return by_workload };
    let first = windows_overlapping(model, SimTime::ZERO + model.warm_up, now).start;
    for flow in traffic.simulation.drained_flows(now) {
        let counts: Counts = flow.windows.iter().skip(first).sum();
        // An external dependency has no backing workload, so `get` skips it.
        let members = traffic.backends.get(flow.service.index()).into_iter().flatten();
        for server in members.filter_map(|member| model.traffic.servers.get(*member)) {
            by_workload.entry(server.deployment).or_default().merge(&counts);
        }
    }
    by_workload
}

fn usage_from_request_counts(zones: &Zones, counts: &Counts) -> WorkloadUsage {
    let quantile = |rank| counts.latencies.quantile(rank).map(SimDuration::as_secs_f64);
    // Round trips. All pairs of zones are taken to be as far apart as the first two.
    let [in_zone, across_zones] = [0, 1].map(|zone| 2.0 * zones.mean(ZoneId(0), ZoneId(zone)).as_secs_f64());
    let cross_zone_bytes = counts.bytes_across_zones_balancer + counts.bytes_across_zones_cluster;
    WorkloadUsage {
        failed: counts.failed() as f64 / counts.sent.max(1) as f64,
        latency: LatencySummary {
            samples: Some(counts.answered()),
            mean_s: counts.latencies.mean().map(SimDuration::as_secs_f64),
            p50_s: quantile(0.5),
            p95_s: quantile(0.95),
            p99_s: quantile(0.99),
        },
        network_s: in_zone + (across_zones - in_zone) * cross_zone_bytes as f64 / counts.bytes.max(1) as f64,
        queued_s: counts.queued_us as f64 / 1e6 / counts.sent.max(1) as f64,
        ..WorkloadUsage::default()
    }
}

/// Returns the usage by full workload name. Workloads without CPU usage or requests have no entry.
pub(crate) fn collect_workload_usage(
    model: &Model,
    zones: &Zones,
    traffic: &mut TrafficSimulations,
    mut cpu: Option<&mut CpuModel>,
    now: SimTime,
) -> BTreeMap<String, WorkloadUsage> {
    let mut usage: BTreeMap<usize, WorkloadUsage> = BTreeMap::new();
    for (workload, counts) in requests_by_workload(model, traffic.stated.as_deref_mut(), now) {
        usage.insert(workload, usage_from_request_counts(zones, &counts));
    }
    let seconds = now.saturating_since(SimTime::ZERO + model.warm_up).as_secs_f64();
    if let Some(cpu) = &mut cpu {
        cpu.catch_up_dormant_nodes();
    }
    for (workload, pods) in cpu.as_deref().map(pod_usage_by_workload).unwrap_or_default() {
        let entry = usage.entry(workload.index()).or_default();
        let pod_seconds: f64 = pods.iter().map(|pod| pod.measured_seconds).sum();
        if seconds <= 0.0 || pod_seconds <= 0.0 {
            continue;
        }
        for pod in &pods {
            entry.pods += pod.measured_seconds / seconds;
            entry.requests_per_s += pod.request_count as f64 / seconds;
            entry.milli_cpu += pod.used_milli_cpu_seconds / seconds;
            entry.throttled += pod.throttled_seconds / pod_seconds;
            entry.starved += pod.starved_seconds / pod_seconds;
        }
    }
    usage.into_iter().map(|(workload, usage)| (model.workload_full_name(workload), usage)).collect()
}
