//! Derives scenario settings (calls, service times, request rates and CPU usage) from metrics and traces.
//!
//! 1. [`name_matching`] matches the service names in the telemetry with workloads. These become the nodes of the call
//!    [`graph`].
//! 2. [`operations`] estimates calls and service times from traces, and [`calls_from_metrics`] estimates them from
//!    metrics.
//! 3. [`rates`] estimates the request rates, and [`cpu`] estimates the CPU time per request.
//! 4. [`throttling`] removes CPU throttling from the measured times.
//! 5. [`tables`], [`measured`] and [`findings`] write the results.
//!
//! Measured values override the values inferred from manifests, and keys set in scenario files override both.
//!
//! These settings are derived once, during the import. Therefore `--set` can override them, and `ekssim import` saves
//! them.

mod add_ons;
mod api_clients;
mod calls_from_metrics;
mod clustering;
mod concurrency;
mod cpu;
mod distribution;
mod findings;
mod format;
mod graph;
mod inferred_calls;
mod inventory;
mod latency_bands;
mod measured_tables;
mod name_matching;
mod operations;
mod rates;
mod request_counts;
mod request_samples;
mod tables;
mod throttling;
mod usage;

use super::api::ApiMeasurements;
use super::metrics::Metrics;
use super::traces::{ServiceKind, Traces};
use crate::tables::diagnostics::Diagnostics;
use crate::tables::tree::Item;
use findings::Findings;
use graph::{Graph, Node};
pub(super) use inventory::TableEditor;
use inventory::{Inventory, Target};
use measured_tables::{MeasuredPeriods, Measurements};
use name_matching::{NameMatcher, TelemetryName};
use request_samples::TracesWithGraphNodes;
use sim_eks::Parameters;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::{SortedMap, SortedSet};
use std::sync::LazyLock;
use throttling::AvailableCpu;
use usage::UsageByWorkload;

/// The highest plausible CPU usage, as a fraction of the CPU limit. If the measured usage is at least this high, the
/// limit in the manifest was probably not in effect during the measurement. No throttling delay is then subtracted from
/// the measured times.
const CPU_LIMIT_UTILIZATION_MAX: f64 = 0.95;

/// Adds the settings derived from metrics and traces to the scenario tables.
pub(super) fn fit(
    metrics: &Metrics,
    traces: Option<&Traces>,
    api: &ApiMeasurements,
    tables: Item,
    editor: TableEditor,
    diagnostics: &mut Diagnostics,
) -> Item {
    let (mut inventory, mut findings) = (Inventory::new(tables, editor), Findings::default());
    metrics.warnings.iter().for_each(|text| findings.warn(DiagnosticKind::MissingInput, "metrics", text));
    let mut matcher = NameMatcher::new(&names_in_telemetry(metrics, traces), &inventory, &mut findings);
    if !inventory.has_applications() {
        usage::add_workloads_without_manifests(metrics, &matcher, &mut inventory, &mut findings);
    }
    let mut graph = Graph::default();
    let visits =
        traces.map(|traces| add_traced_services(traces, &mut matcher, &mut inventory, &mut graph, &mut findings));
    request_counts::add_request_counts(metrics, &mut matcher, &mut inventory, &mut graph, &mut findings);
    let resolve_call = |call: &Item, inventory: &Inventory| {
        let (from, to) = (
            Target::Workload(inventory.resolve_deployment(call.text("from")?)?),
            inventory.resolve_target(call.text("to")?)?,
        );
        Some((
            matcher.multi_version_service_or_target(from, inventory),
            matcher.multi_version_service_or_target(to, inventory),
        ))
    };
    fit_calls(visits.as_ref(), !metrics.workloads.is_empty(), &resolve_call, &inventory, &mut graph, &mut findings);
    rates::fit(traces, !metrics.service_calls.is_empty(), &mut graph, &mut findings);
    drop_unrelated_services(&mut inventory, &mut graph, &mut findings);
    inferred_calls::reconcile(&resolve_call, &mut inventory, &mut graph, &mut findings);
    let usages = usage::match_usage_to_workloads(metrics, &matcher, &inventory, &mut findings);
    fit_cpu_and_subtract_delays(&usages, &inventory, &mut graph);
    write_usage(&usages, &graph, &mut inventory, &mut findings);
    let mut writer = tables::CallGraphWriter::new(&graph, &mut inventory, &resolve_call);
    graph
        .topological_order
        .iter()
        .map(|id| &graph.nodes[*id])
        .filter(|it| !it.operations.is_empty())
        .for_each(|it| writer.write_service_settings(it));
    writer.write_traffic(&mut findings);
    let periods =
        MeasuredPeriods { metrics: metrics.window, trace_seconds: traces.map(|it| it.recorded_duration.as_secs_f64()) };
    write_measured_tables(metrics, &usages, &graph, &periods, &mut inventory);
    add_ons::add_dns_load(metrics, &mut inventory);
    api_clients::add_clients(api, &mut inventory, &mut findings);
    findings.report(&graph, &inventory, diagnostics);
    inventory.into_tables()
}

/// Returns the mean network round-trip time of a simulated call, in seconds. It assumes that pods are spread over three
/// zones.
fn network_round_trip_seconds() -> f64 {
    static SECONDS: LazyLock<f64> = LazyLock::new(|| {
        let network = Parameters::default().network;
        (network.rtt_in_zone.mean() + 2.0 * network.rtt_between_zones.mean()) / 3.0
    });
    *SECONDS
}

/// Returns the namespace and name of every measured workload or service that has a namespace.
fn names_in_telemetry<'t>(metrics: &'t Metrics, traces: Option<&'t Traces>) -> SortedSet<(&'t str, &'t str)> {
    let metric_names = metrics.workloads.keys().chain(metrics.services.keys()).map(|it| (&it.namespace, &it.name));
    let services = traces.into_iter().flat_map(|traces| &traces.services);
    let trace_names =
        services.map(|service| (&service.namespace, service.workload_hints.first().unwrap_or(&service.name)));
    metric_names
        .chain(trace_names)
        .filter_map(|(namespace, name)| Some((namespace.as_deref()?, name.as_str())))
        .collect()
}

fn add_traced_services<'t>(
    traces: &'t Traces,
    matcher: &mut NameMatcher,
    inventory: &mut Inventory,
    graph: &mut Graph,
    findings: &mut Findings,
) -> TracesWithGraphNodes<'t> {
    let mut visits = vec![0.0; traces.services.len()];
    traces.service_requests.iter().for_each(|visit| visits[visit.service] += 1.0);
    let queries = traces.services.iter().zip(visits).map(|(service, requests)| TelemetryName {
        name: &service.name,
        namespace: service.namespace.as_deref(),
        workload_hints: &service.workload_hints,
        is_seen_only_by_callers: service.kind != ServiceKind::Traced,
        pod_count: service.pod_count as u64,
        request_volume: requests,
    });
    let targets = matcher.resolve_targets(&Vec::from_iter(queries), inventory, findings);
    TracesWithGraphNodes {
        traces,
        node_by_service: targets.into_iter().map(|target| graph.get_or_add_node(target)).collect(),
    }
}

/// Estimates the calls and service times of each service in the call graph. Uses traces where available, and metrics
/// otherwise.
fn fit_calls(
    visits: Option<&TracesWithGraphNodes<'_>>,
    has_cpu_usage: bool,
    resolve_call: inferred_calls::CallResolver<'_>,
    inventory: &Inventory,
    graph: &mut Graph,
    findings: &mut Findings,
) {
    let gateways = inventory.gateway_workloads();
    for node in &mut graph.nodes {
        node.is_gateway = inventory.workloads_of(node.target).iter().any(|member| gateways.contains(member));
    }
    match visits {
        Some(visits) => visits.add_counts_to_graph(graph),
        None if graph.edges.is_empty() => inferred_calls::estimate_call_rates(resolve_call, inventory, graph, findings),
        None => {}
    }
    graph.sort_topologically();
    if let Some(visits) = visits {
        let mut visits_by_node = visits.request_samples_by_node(graph, findings);
        let has_limit = |workload: &usize| inventory.workloads[*workload].milli_cpu_limit().is_some();
        let is_throttled =
            |id: usize| has_cpu_usage && inventory.workloads_of(graph.nodes[id].target).iter().any(has_limit);
        latency_bands::assign_latency_bands(&mut visits_by_node, is_throttled);
        operations::fit(visits, &visits_by_node, graph);
    }
    calls_from_metrics::fit(graph, findings);
}

/// Drops the measured services and requests that are unrelated to the workloads in the user's manifests. The telemetry
/// may cover other applications too.
fn drop_unrelated_services(inventory: &mut Inventory, graph: &mut Graph, findings: &mut Findings) {
    if inventory.has_applications() {
        let mut is_related = vec![false; graph.nodes.len()];
        for &id in graph.topological_order.iter().rev() {
            let node = &graph.nodes[id];
            let is_described =
                inventory.workloads_of(node.target).iter().any(|it| !inventory.workloads[*it].is_telemetry_only);
            is_related[id] = is_described || node.calls().any(|call| is_related[call.callee]);
        }
        graph.propagate_rates(|id, node, _| if is_related[id] { node.external_rate } else { 0.0 });
        let mut is_kept = vec![false; graph.nodes.len()];
        for &id in &graph.topological_order {
            let node = &mut graph.nodes[id];
            if is_kept[id] || is_related[id] {
                node.calls().for_each(|call| is_kept[call.callee] = true);
            } else {
                let is_service = !matches!(node.target, Target::Dependency(_));
                findings.unrelated_services.extend(is_service.then(|| inventory.reference_name(node.target)));
                (node.operations, node.self_times, node.traced_requests) = (Vec::new(), Vec::new(), 0.0);
                inventory
                    .workloads_of(node.target)
                    .into_iter()
                    .for_each(|member| inventory.workloads[member].is_dropped = true);
            }
        }
    }
    for node in graph.nodes.iter().filter(|node| node.operations.is_empty()) {
        if let Target::Dependency(index) = node.target {
            inventory.drop_dependency(index);
        }
    }
}

/// Estimates the CPU time per request. Also subtracts sidecar latency and CPU throttling from the measured times,
/// because the simulation adds these delays again.
fn fit_cpu_and_subtract_delays(usages: &UsageByWorkload<'_>, inventory: &Inventory, graph: &mut Graph) {
    for node in graph.nodes.iter_mut().filter(|node| !node.operations.is_empty()) {
        node.cpu = cpu::fit(node, usages, inventory);
        if let Some((proxy, passes)) = cpu::sidecar_and_passes_per_request(node, inventory) {
            node.self_times.iter_mut().for_each(|time| *time = time.shifted_by(-passes * proxy.latency.as_secs_f64()));
        }
    }
    let limits: Vec<Option<AvailableCpu>> =
        graph.nodes.iter().map(|node| cpu_limit_during_measurement(node, inventory)).collect();
    throttling::remove_throttling(&limits, graph);
}

fn cpu_limit_during_measurement(node: &Node, inventory: &Inventory) -> Option<AvailableCpu> {
    let (cpu, members) = (node.cpu?, inventory.workloads_of(node.target));
    let cores = inventory.workloads[*members.first()?].milli_cpu_limit()? as f64 / 1e3 - cpu.baseline_cores;
    let is_plausible =
        cpu.seconds_per_request * node.simulated_rate < CPU_LIMIT_UTILIZATION_MAX * cores * cpu.mean_pod_count;
    let (milli, pods) = ((cores * 1e3) as u64, cpu.mean_pod_count.round().max(1.0) as u64);
    is_plausible.then_some(AvailableCpu { millicores: milli, pods })
}

/// Maps each workload to its node in the call graph. Workloads without a node are left out.
fn nodes_by_workload<'g>(graph: &'g Graph, inventory: &Inventory) -> SortedMap<usize, &'g Node> {
    let members = |node: &'g Node| inventory.workloads_of(node.target).into_iter().map(move |member| (member, node));
    graph.nodes.iter().flat_map(members).filter(|(member, _)| !inventory.workloads[*member].is_dropped).collect()
}

fn write_usage(usages: &UsageByWorkload<'_>, graph: &Graph, inventory: &mut Inventory, findings: &mut Findings) {
    let nodes = nodes_by_workload(graph, inventory);
    for (&workload, usage) in usages {
        let cpu_fit = nodes.get(&workload).filter(|node| node.simulated_rate > 0.0).and_then(|node| node.cpu);
        usage::write_workload_usage(workload, usage, cpu_fit, inventory, findings);
    }
}

fn write_measured_tables(
    metrics: &Metrics,
    usages: &UsageByWorkload<'_>,
    graph: &Graph,
    periods: &MeasuredPeriods,
    inventory: &mut Inventory,
) {
    let nodes = nodes_by_workload(graph, inventory);
    let replicas = |workload: usize| inventory.workloads[workload].replicas().max(1) as f64;
    let tables = usages.keys().chain(nodes.keys()).collect::<SortedSet<_>>().into_iter().map(|&workload| {
        let pod_fraction = |node: &Node| {
            replicas(workload) / inventory.workloads_of(node.target).into_iter().map(replicas).sum::<f64>()
        };
        let node = nodes.get(&workload).map(|node| (*node, pod_fraction(node)));
        measured_tables::measurements_table(
            &Measurements { workload, usage: usages.get(&workload).copied(), node_and_pod_fraction: node },
            periods,
            inventory,
        )
    });
    let (line, mut fitted) = (inventory.editor.source_position, inventory.editor.new_table());
    fitted.set_table_list("measured", line, tables.chain(add_ons::autoscaler_tables(metrics, inventory)));
    inventory.add_as_defaults(fitted);
}
