//! Extracts the resource usage of workloads and the API server load from a saved Prometheus snapshot.

use super::snapshot::PrometheusSnapshot;
use super::{ApiLoad, NamespacedName, Series, Source, Usage};
use sim_kernel::{CompactSort, SortedMap};

const CADVISOR: &str = "cadvisor";
const KUBE_STATE_METRICS: &str = "kube-state-metrics";
const API_SERVER: &str = "api-server";

impl Usage {
    /// Creates a resource usage record with no measurements.
    pub(super) fn new(source: Source) -> Usage {
        Usage {
            source,
            kind: None,
            cpu_cores: None,
            pods: None,
            throttled_fraction: None,
            pod_memory_bytes: None,
            container_cpu_cores: SortedMap::new(),
            container_memory_bytes: SortedMap::new(),
            startup_seconds: Vec::new(),
        }
    }
}

pub(super) fn workloads(snapshot: &PrometheusSnapshot) -> SortedMap<NamespacedName, Usage> {
    let mut workloads = SortedMap::new();
    let mut fill = |source, metric, set: fn(&mut Usage, &str, &Series)| {
        for (key, row) in snapshot.rows(source, metric) {
            let usage = workloads.entry(key.name.clone()).or_insert_with(|| Usage::new(Source::Cadvisor));
            set(usage, &key.extra_label, &row.series);
        }
    };
    fill(CADVISOR, "cpu", |usage, _, series| usage.cpu_cores = Some(series.clone()));
    fill(CADVISOR, "pods", |usage, _, series| usage.pods = Some(series.clone()));
    fill(CADVISOR, "throttling", |usage, _, series| usage.throttled_fraction = Some(series.clone()));
    fill(CADVISOR, "memory", |usage, _, series| usage.pod_memory_bytes = Some(series.clone()));
    fill(CADVISOR, "containerCpu", |usage, container, series| {
        usage.container_cpu_cores.insert(container.to_owned(), series.mean);
    });
    fill(KUBE_STATE_METRICS, "startup", |usage, _, series| {
        usage.startup_seconds = series.values.iter().flatten().copied().collect();
        usage.startup_seconds.compact_sort_by(f64::total_cmp);
    });
    for key in snapshot.rows(KUBE_STATE_METRICS, "owners").keys() {
        if let Some(usage) = workloads.get_mut(&key.name) {
            usage.kind.get_or_insert_with(|| key.extra_label.clone());
        }
    }
    workloads.values_mut().for_each(normalize_container_cpu);
    workloads
}

/// Scales the containers' mean CPU usage to add up to the workload's mean. The two can differ, because periods without
/// pods count as zero in the container means but are left out of the workload's mean.
fn normalize_container_cpu(usage: &mut Usage) {
    let sum: f64 = usage.container_cpu_cores.values().sum();
    if let Some(cpu) = usage.cpu_cores.as_ref().filter(|_| sum > 0.0) {
        usage.container_cpu_cores.values_mut().for_each(|cores| *cores = *cores / sum * cpu.mean);
    }
}

pub(super) fn api_load(snapshot: &PrometheusSnapshot) -> Vec<ApiLoad> {
    let rates = snapshot.rows(API_SERVER, "requests");
    let (sums, counts) = (snapshot.rows(API_SERVER, "latencySum"), snapshot.rows(API_SERVER, "latencyCount"));
    // Prometheus has no counter for a kind of request until the first such request. So if one series has a gap while
    // other series have data, its rate during the gap is zero.
    let coverage = rates.values().map(|row| row.time_fraction_with_data).fold(0.0, f64::max);
    let loads = rates.iter().filter(|(_, row)| row.series.peak > 0.0).map(|(key, row)| {
        let stays_open = key.extra_label.starts_with("WATCH") || key.extra_label == "CONNECT";
        let mean =
            sums.get(key).zip(counts.get(key)).map(|(sum, count)| sum.mean_over_window() / count.mean_over_window());
        ApiLoad {
            verb: key.extra_label.clone(),
            resource: key.name.name.clone(),
            scope: key.scope.clone(),
            rate: Series { mean: row.mean_over_window() / coverage, ..row.series.clone() },
            mean_latency_seconds: mean.filter(|mean| mean.is_finite() && !stays_open),
        }
    });
    loads.collect()
}

/// Returns the peak rates at which CoreDNS receives and forwards queries.
pub(super) fn dns_load(snapshot: &PrometheusSnapshot) -> [Option<f64>; 2] {
    ["queries", "forwarded"]
        .map(|metric| snapshot.rows("coredns", metric).values().map(|it| it.series.peak).reduce(f64::max))
}
