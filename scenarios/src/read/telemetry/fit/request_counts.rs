//! Adds the request counts from metrics to the nodes and edges of the service call graph.

use super::Findings;
use super::graph::{Graph, NodeId};
use super::inventory::Inventory;
use super::name_matching::{NameMatcher, TelemetryName};
use crate::read::telemetry::metrics::{Edge, Latency, Metrics, NamespacedName, RequestMetrics, Series, Source};
use sim_kernel::{SortedMap, SortedSet};

pub(super) fn add_request_counts(
    metrics: &Metrics,
    matcher: &mut NameMatcher,
    inventory: &mut Inventory,
    graph: &mut Graph,
    findings: &mut Findings,
) {
    let mut by_source: SortedMap<Source, SortedSet<&NamespacedName>> = SortedMap::new();
    let edge_ends =
        metrics.service_calls.iter().flat_map(|edge| [(&edge.from, &edge.requests), (&edge.to, &edge.requests)]);
    for (name, requests) in metrics.services.iter().chain(edge_ends) {
        by_source.entry(requests.source).or_default().insert(name);
    }
    let is_external = |edge: &&Edge| edge.connection_type.as_deref() == Some("database") || edge.to.name.contains('.');
    let mut peers: SortedSet<&NamespacedName> =
        metrics.service_calls.iter().filter(is_external).map(|edge| &edge.to).collect();
    metrics.service_calls.iter().for_each(|edge| _ = peers.remove(&edge.from));
    let mut nodes: SortedMap<&NamespacedName, NodeId> = SortedMap::new();
    for mut names in by_source.into_values() {
        names.retain(|name| !nodes.contains_key(name));
        let rate = |name: &NamespacedName| metrics.services.get(name).map_or(0.0, |requests| requests.rate.mean);
        let queries: Vec<TelemetryName<'_>> = names
            .iter()
            .map(|it| TelemetryName { request_volume: rate(it), ..TelemetryName::from_name(it, peers.contains(it)) })
            .collect();
        let targets = matcher.resolve_targets(&queries, inventory, findings);
        nodes.extend(names.into_iter().zip(targets.into_iter().map(|target| graph.get_or_add_node(target))));
    }
    for (name, requests) in &metrics.services {
        merge_request_metrics(&mut graph.nodes[nodes[name]].request_metrics, requests);
    }
    for (name, entry) in &metrics.external_requests {
        let Some(node) = nodes.get(name).map(|node| &mut graph.nodes[*node]) else { continue };
        if node.request_metrics.as_ref().map(|it| it.source) == metrics.services.get(name).map(|it| it.source) {
            *node.external_rate_from_metrics.get_or_insert(0.0) += entry.rate.mean;
        }
    }
    for edge in metrics.service_calls.iter().filter(|edge| edge.requests.rate.mean > 0.0) {
        let ends = (nodes[&edge.from], nodes[&edge.to]);
        // Skip calls through a message queue, because the producer of a message does not wait for the consumer.
        if edge.connection_type.as_deref() != Some("messaging_system") {
            merge_request_metrics(&mut graph.edges.entry(ends).or_default().request_metrics, &edge.requests);
        }
    }
}

/// Adds `other` to `sum` if both come from the same metrics source, such as Istio. Two different sources count the same
/// requests, so adding them would double the count. In that case `sum` becomes the value from the preferred [`Source`].
pub(super) fn merge_request_metrics(sum: &mut Option<RequestMetrics>, other: &RequestMetrics) {
    match sum {
        Some(current) if current.source < other.source => {}
        Some(current) if current.source == other.source => {
            let weight = other.rate.mean / (current.rate.mean + other.rate.mean).max(f64::MIN_POSITIVE);
            current.error_fraction += (other.error_fraction - current.error_fraction) * weight;
            current.latency = match (&current.latency, &other.latency) {
                (Some(current), Some(other)) => Some(mix_histograms(current, other, weight)),
                (current, other) => current.clone().or_else(|| other.clone()),
            };
            add_series(&mut current.rate, &other.rate);
        }
        _ => *sum = Some(other.clone()),
    }
}

pub(super) fn add_series(sum: &mut Series, other: &Series) {
    let add = |left: Option<f64>, other: Option<f64>| left.into_iter().chain(other).reduce(|left, other| left + other);
    sum.values.resize(sum.values.len().max(other.values.len()), None);
    sum.values.iter_mut().zip(&other.values).for_each(|(left, other)| *left = add(*left, *other));
    (sum.mean, sum.peak, sum.at_busiest_time) =
        (sum.mean + other.mean, sum.peak + other.peak, add(sum.at_busiest_time, other.at_busiest_time));
}

/// Returns the weighted mixture of two latency histograms. `weight` is the fraction of requests that belong to `other`.
/// If the bucket bounds differ, the result has the buckets of the histogram with more requests.
fn mix_histograms(first: &Latency, other: &Latency, weight: f64) -> Latency {
    let mix = |first: f64, other: f64| first + (other - first) * weight;
    let mut both = if weight > 0.5 { other.clone() } else { first.clone() };
    if first.buckets.iter().map(|it| it.0).eq(other.buckets.iter().map(|it| it.0)) {
        both.buckets =
            first.buckets.iter().zip(&other.buckets).map(|(first, other)| (first.0, mix(first.1, other.1))).collect();
    }
    both.mean_seconds = first.mean_seconds.zip(other.mean_seconds).map(|(first, other)| mix(first, other));
    both
}
