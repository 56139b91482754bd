//! Estimates the rate of external requests to each service. Request counters in the metrics take precedence over
//! traces, because traces are usually sampled.

use super::Findings;
use super::format::format_rate;
use super::graph::{Graph, Node};
use super::inventory::Target;
use crate::read::telemetry::metrics::Source;
use crate::read::telemetry::traces::Traces;
use sim_eks::objects::DiagnosticKind;

/// A service that is called by other services gets external traffic only if that traffic is at least this fraction of
/// its requests. A smaller fraction is attributed to health checks and measurement noise.
const EXTERNAL_FRACTION_MIN: f64 = 0.05;

/// Sets the measured, external and total request rate of every service. `metrics_identify_callers` is true if the
/// metrics distinguish calls between services from external requests.
pub(super) fn fit(traces: Option<&Traces>, metrics_identify_callers: bool, graph: &mut Graph, findings: &mut Findings) {
    for (&(caller, callee), edge) in &graph.edges {
        if let Some(counted) = edge.request_metrics.as_ref().filter(|_| graph.nodes[caller].is_gateway) {
            *graph.nodes[callee].external_rate_from_metrics.get_or_insert(0.0) += counted.rate.mean;
        }
    }
    let per_visit = traces.and_then(|traces| rate_per_traced_request(traces, graph, findings));
    for node in &mut graph.nodes {
        let traced = per_visit.map(|rate| rate * node.traced_requests).filter(|rate| *rate > 0.0);
        node.measured_rate = match &node.request_metrics {
            Some(counted) if counted.source == Source::IngressNginx => {
                Some(counted.rate.mean.max(traced.unwrap_or(0.0)))
            }
            Some(counted) => Some(counted.rate.mean),
            None => traced,
        };
    }
    graph.propagate_rates(|_, node, internal_rate| {
        let (total, entry) =
            (node.measured_rate.unwrap_or(0.0), estimate_external_rate(node, internal_rate, metrics_identify_callers));
        let is_noise =
            internal_rate > 0.0 && entry < EXTERNAL_FRACTION_MIN * total && node.traced_external_requests == 0.0;
        if is_noise || node.is_gateway || matches!(node.target, Target::Dependency(_)) { 0.0 } else { entry }
    });
}

fn estimate_external_rate(node: &Node, internal_rate: f64, metrics_identify_callers: bool) -> f64 {
    let total = node.measured_rate.unwrap_or(0.0);
    match node.external_rate_from_metrics {
        Some(counted) => counted,
        None if metrics_identify_callers && node.request_metrics.is_some() => 0.0,
        None if node.traced_requests > 0.0 => total * node.traced_external_requests / node.traced_requests,
        None => (total - internal_rate).max(0.0),
    }
}

/// Returns the factor that converts a number of traced requests to a rate per second. If some services have both traces
/// and request counters, the factor is the ratio of the two, which corrects for trace sampling.
fn rate_per_traced_request(traces: &Traces, graph: &Graph, findings: &mut Findings) -> Option<f64> {
    let (mut counted, mut traced) = (0.0, 0.0);
    for node in &graph.nodes {
        let Some(requests) = &node.request_metrics else { continue };
        let visits =
            if requests.source == Source::IngressNginx { node.traced_external_requests } else { node.traced_requests };
        if visits > 0.0 {
            (counted, traced) = (counted + requests.rate.mean, traced + visits);
        }
    }
    if counted > 0.0 {
        return Some(counted / traced);
    }
    let Some(total) = traces.rate(&traces.requests) else {
        findings.warn(
            DiagnosticKind::MissingInput,
            "traffic",
            "the traces are too few to give a request rate. Set it with --traffic NAME=RATE",
        );
        return None;
    };
    if traces.requests.iter().any(|request| request.sampling_probability.is_none()) {
        let text = format!(
            "the rate of {} counts traces, which do not state their sampling. If they are sampled, the real rate is \
             higher: add metrics from `ekssim snapshot --prometheus`, or set --traffic NAME=RATE",
            format_rate(total)
        );
        findings.warn(DiagnosticKind::Assumption, "traffic", text);
    }
    Some(traces.recorded_duration.as_secs_f64().recip())
}
