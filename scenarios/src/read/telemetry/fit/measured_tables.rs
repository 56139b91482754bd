//! Writes each workload's `[[measured]]` table. Reports compare the simulated results with the values in this table.

use super::format::{format_as_millis, format_cores, format_memory, format_rate, format_seconds};
use super::graph::Node;
use super::inventory::{DAEMON_SETS, Inventory, WorkloadId};
use super::usage;
use crate::read::telemetry::metrics::{Series, Usage, Window};
use crate::tables::table_builder::Table;

/// The measurements of one workload.
pub(super) struct Measurements<'k> {
    pub workload: WorkloadId,
    pub usage: Option<&'k Usage>,
    /// The call graph node of the service that the workload belongs to, and the fraction of that service's pods that
    /// the workload runs.
    pub node_and_pod_fraction: Option<(&'k Node, f64)>,
}

/// The periods that the telemetry covers.
pub(super) struct MeasuredPeriods {
    pub metrics: Option<Window>,
    pub trace_seconds: Option<f64>,
}

pub(super) fn measurements_table(
    measurements: &Measurements<'_>,
    periods: &MeasuredPeriods,
    inventory: &Inventory,
) -> Table {
    let (workload, line, mut table) =
        (&inventory.workloads[measurements.workload], inventory.editor.source_position, inventory.editor.new_table());
    table.set_text("name", line, &workload.name);
    if workload.list_key != DAEMON_SETS {
        table.set_text("namespace", line, &workload.namespace);
    }
    let node = measurements.node_and_pod_fraction.map(|(node, _)| node);
    let requests = node.and_then(|node| node.request_metrics.as_ref());
    let metric_sources =
        measurements.usage.map(|usage| usage.source).into_iter().chain(requests.map(|requests| requests.source));
    let traced = node.filter(|node| node.traced_requests > 0.0).map(|_| "traces".to_owned());
    let sources = Vec::from_iter(metric_sources.map(|source| source.to_string()).chain(traced));
    if !sources.is_empty() {
        table.set_text("source", line, sources.join(", "));
    }
    let mut series =
        measurements.usage.and_then(|usage| usage.cpu_cores.as_ref()).into_iter().chain(requests.map(|it| &it.rate));
    match periods.metrics.filter(|_| series.any(|series| !series.values.is_empty())) {
        Some(window) => {
            table.set_text("window", line, format_seconds((window.end - window.start) as f64));
            table.set_text("peak_interval", line, format_seconds(window.peak_interval_seconds as f64));
        }
        None if node.is_some_and(|node| node.traced_requests > 0.0) => {
            periods
                .trace_seconds
                .into_iter()
                .for_each(|it| _ = table.set_text("window", line, format_seconds(it.ceil())));
        }
        None => {}
    }
    if let Some(usage) = measurements.usage {
        usage::rounded_pod_count(usage).into_iter().for_each(|pods| _ = table.set_integer("pods", line, pods));
        let counts = usage.pods.iter().filter(|pods| pods.values.len() > 1).flat_map(|pods| &pods.values);
        // An interval without data may have had no pod.
        if let Some(fewest) = counts.map(|pods| pods.unwrap_or(0.0).clamp(0.0, 1e5) as u64).min() {
            table.set_integer("fewest_pods", line, fewest);
        }
        set_mean_and_peak(&mut table, "cpu", usage.cpu_cores.as_ref(), format_cores);
        set_mean_and_peak(&mut table, "memory", usage.pod_memory_bytes.as_ref(), format_memory);
        let containers = usage.container_memory_bytes.iter().filter(|_| usage.container_memory_bytes.len() > 1);
        table.set_text_map("container_memory", line, containers.map(|(name, it)| (name.clone(), format_memory(*it))));
        let startup = usage::Startup::estimate(workload, &usage.startup_seconds);
        if let Some(startup) = startup.filter(|it| it.ready_after_s > it.answers_after_s) {
            table.set_text("ready_after", line, format_seconds(startup.ready_after_s));
        }
    }
    measurements
        .node_and_pod_fraction
        .into_iter()
        .for_each(|(node, pod_fraction)| set_request_measurements(&mut table, node, pod_fraction));
    table
}

fn set_mean_and_peak(table: &mut Table, key: &str, series: Option<&Series>, show: impl Fn(f64) -> String) {
    let Some(series) = series else { return };
    table.set_text(key, table.line(), show(series.mean));
    if !series.values.is_empty() || series.peak > series.mean {
        table.set_text(&format!("peak_{key}"), table.line(), show(series.peak.max(series.mean)));
    }
}

fn set_request_measurements(table: &mut Table, node: &Node, pod_fraction: f64) {
    let line = table.line();
    if let Some(mean) = node.measured_rate {
        let metric_rate =
            node.request_metrics.as_ref().map(|requests| &requests.rate).filter(|series| series.mean > 0.0);
        let series = metric_rate.map(|it| Series { mean, peak: it.peak * mean / it.mean, ..it.clone() });
        set_mean_and_peak(table, "rate", Some(&series.unwrap_or(Series { mean, ..Series::default() })), |it| {
            format_rate(it * pod_fraction)
        });
    }
    if let Some(latency) = &node.latency {
        table.set_text("latency_mean", line, format_as_millis(latency.mean_seconds));
        for (key, level) in [("p50", 0.5), ("p95", 0.95), ("p99", 0.99)] {
            table.set_text(key, line, format_as_millis(latency.distribution.quantile(level)));
        }
        latency.sample_count.into_iter().for_each(|samples| _ = table.set_integer("samples", line, samples));
        table.set_text("latency_seen_by", line, if latency.is_client_side { "caller" } else { "server" });
    }
    if let Some(cpu) = node.cpu {
        table.set_text("cpu_basis", line, if cpu.is_upper_bound { "upper-bound" } else { "measured" });
    }
    table.set_text_list("notes", line, node.notes.iter().cloned());
}
