//! Estimates calls and service times from metrics, for services that have no traces.
//!
//! The number of calls per request is the rate of calls divided by the caller's request rate (the forced flow law of
//! queueing theory). A service's self time is the time that it does not spend waiting for calls. The mean self time is
//! the mean latency minus the mean time in calls, and its distribution has the shape of the latency histogram.

use super::distribution::{Distribution, subtract_delay};
use super::graph::{Call, Graph, MeasuredLatency, NodeId, Operation, calls_for_mean_count};
use super::inventory::Target;
use super::request_counts::merge_request_metrics;
use super::request_samples::CALLS_MAX;
use super::{Findings, network_round_trip_seconds};
use crate::read::telemetry::metrics::RequestMetrics;

/// The calls from one service to one callee, as measured by metrics.
struct OutgoingCallMetrics {
    callee: NodeId,
    calls_per_request: f64,
    /// The mean duration of a call in seconds, as observed by the caller. It is 0 if no latency was measured.
    mean_call_seconds: f64,
}

pub(super) fn fit(graph: &mut Graph, findings: &mut Findings) {
    let is_traced: Vec<bool> = graph.nodes.iter().map(|node| !node.operations.is_empty()).collect();
    let mut calls_to: Vec<Option<RequestMetrics>> = vec![None; graph.nodes.len()];
    for ((_, callee), edge) in &graph.edges {
        edge.request_metrics.iter().for_each(|requests| merge_request_metrics(&mut calls_to[*callee], requests));
    }
    for (id, calls_to) in calls_to.into_iter().enumerate() {
        let is_dependency = matches!(graph.nodes[id].target, Target::Dependency(_));
        if graph.nodes[id].request_metrics.is_none() {
            graph.nodes[id].request_metrics.clone_from(&calls_to);
        }
        if graph.nodes[id].is_gateway || graph.nodes[id].request_metrics.is_none() {
            continue;
        }
        let flows = outgoing_call_metrics(id, &is_traced, graph, findings);
        if !is_traced[id] {
            fit_latency(id, calls_to.as_ref(), is_dependency, graph);
        }
        add_calls(id, &flows, graph);
    }
}

/// Returns a service's outgoing calls according to the metrics. Calls between two traced services are skipped, because
/// the traces cover them.
fn outgoing_call_metrics(
    id: NodeId,
    is_traced: &[bool],
    graph: &Graph,
    findings: &mut Findings,
) -> Vec<OutgoingCallMetrics> {
    let rate = graph.nodes[id].request_metrics.as_ref().map_or(0.0, |requests| requests.rate.mean);
    let (mut flows, mut left) = (Vec::new(), CALLS_MAX as f64);
    for (callee, edge) in graph.edges_from(id).filter(|(callee, _)| graph.can_simulate_call(id, *callee)) {
        let Some(requests) = edge.request_metrics.as_ref().filter(|_| rate > 0.0) else { continue };
        if is_traced[id] && is_traced[callee] {
            continue;
        }
        let per_request = (requests.rate.mean / rate).min(left);
        findings.nodes_with_truncated_calls.extend((per_request == left).then_some(id));
        left = (left - per_request.ceil()).max(0.0);
        let seconds = mean_latency(requests).or_else(|| mean_latency(graph.nodes[callee].request_metrics.as_ref()?));
        flows.push(OutgoingCallMetrics {
            callee,
            calls_per_request: per_request,
            mean_call_seconds: seconds.unwrap_or(0.0),
        });
    }
    flows
}

fn mean_latency(requests: &RequestMetrics) -> Option<f64> {
    let latency = requests.latency.as_ref()?;
    latency.mean_seconds.or_else(|| Some(Distribution::from_histogram(latency)?.mean()))
}

/// Gives a service without traces a single operation (request type). The service's processing time is set to the whole
/// measured latency, and `add_calls` later subtracts the time spent in calls.
///
/// The latency is normally the one that the service measured. The latency that its callers measured is used instead if
/// it is higher and covers over 90% of the requests.
fn fit_latency(id: NodeId, calls_to: Option<&RequestMetrics>, is_dependency: bool, graph: &mut Graph) {
    let node = &mut graph.nodes[id];
    node.operations = vec![Operation { measured_requests: 1.0, weight: 1.0, ..Operation::default() }];
    let Some(requests) = &node.request_metrics else { return };
    node.failed_fraction = requests.error_fraction;
    let is_slower = |calls: &&RequestMetrics| mean_latency(calls) > mean_latency(requests);
    let client_side = calls_to.filter(|calls| calls.rate.mean > 0.9 * requests.rate.mean).filter(is_slower);
    let Some(distribution) = client_side.unwrap_or(requests).latency.as_ref().and_then(Distribution::from_histogram)
    else {
        return;
    };
    let is_seen_by_caller = is_dependency || client_side.is_some();
    node.self_times =
        vec![distribution.shifted_by(if is_seen_by_caller { -network_round_trip_seconds() } else { 0.0 })];
    let mean_seconds = distribution.mean();
    node.latency =
        Some(MeasuredLatency { distribution, mean_seconds, sample_count: None, is_client_side: is_seen_by_caller });
}

/// Adds the calls in `flows` to each of a service's operations, and subtracts their duration from the service's
/// processing time. The calls are assumed to be sequential if their total duration fits in that time, and parallel
/// otherwise.
fn add_calls(id: NodeId, flows: &[OutgoingCallMetrics], graph: &mut Graph) {
    if flows.is_empty() {
        return;
    }
    let node = &mut graph.nodes[id];
    let in_sequence: f64 = flows.iter().map(|flow| flow.calls_per_request * flow.mean_call_seconds).sum();
    let self_time = node.overall_self_time().map(|time| time.mean());
    let is_parallel = self_time.is_some_and(|self_time| in_sequence > self_time);
    let calls: Vec<Call> =
        flows.iter().flat_map(|it| calls_for_mean_count(it.callee, None, it.calls_per_request)).collect();
    let stages = if is_parallel { vec![calls] } else { calls.into_iter().map(|call| vec![call]).collect() };
    node.operations.iter_mut().for_each(|operation| operation.stages.extend(stages.iter().cloned()));
    node.notes.push("metrics do not show the order of its calls, or how their number varies".to_owned());
    let Some(self_time) = self_time else { return };
    let slowest = flows.iter().map(|flow| flow.calls_per_request.min(1.0) * flow.mean_call_seconds).fold(0.0, f64::max);
    let factor = subtract_delay(self_time, if is_parallel { slowest } else { in_sequence }) / self_time;
    node.self_times.iter_mut().for_each(|time| *time = time.scaled_to_mean(time.mean() * factor));
}
