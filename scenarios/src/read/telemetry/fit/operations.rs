//! Derives each service's operations (request types) and their processing times from traces.
//!
//! A visit is one traced request to one service. Visits that make the same calls in the same order share an operation.
//! Callees are processed before their callers. Each call can therefore refer to a specific operation of the callee,
//! which preserves the call tree of a request.

use super::clustering::{self, RequestProfile};
use super::distribution::{Distribution, WeightedSample, mean};
use super::graph::{Call, Graph, MeasuredLatency, NodeId, Operation};
use super::inventory::Target;
use super::latency_bands::BAND_COUNT;
use super::request_samples::{ServiceRequestSample, TracesWithGraphNodes};
use sim_kernel::{CompactSort, SortedMap};

/// The maximum number of operations (request types) per service. The scenario format limits the total number of `steps`
/// over all operations of a service. This value stays within that limit even if every operation makes the maximum
/// number of calls.
const OPERATIONS_MAX: usize = 48;
/// The maximum number of operations per latency band (fast, medium or slow requests). It applies instead of
/// [`OPERATIONS_MAX`] if a service has requests in several bands.
const OPERATIONS_PER_LATENCY_BAND_MAX: usize = 32;
/// The minimum number of traced requests that an endpoint, or a group of similarly fast requests, needs to get its own
/// processing time distribution.
const SAMPLES_MIN: usize = 20;
/// The minimum number of calls for estimating the mean queueing time.
const QUEUEING_SAMPLES_MIN: usize = 200;

pub(super) fn fit(visits: &TracesWithGraphNodes<'_>, visits_by_node: &[Vec<ServiceRequestSample>], graph: &mut Graph) {
    let mut operation_of = vec![0; visits.traces.service_requests.len()];
    for id in graph.topological_order.clone().into_iter().rev().filter(|id| !visits_by_node[*id].is_empty()) {
        let in_band =
            |band: usize| visits_by_node[id].iter().filter(|visit| visit.latency_band == band).collect::<Vec<_>>();
        let bands: Vec<Vec<&ServiceRequestSample>> =
            (0..BAND_COUNT).map(in_band).filter(|members| !members.is_empty()).collect();
        let max_operations = if bands.len() > 1 { OPERATIONS_PER_LATENCY_BAND_MAX } else { OPERATIONS_MAX };
        for members in &bands {
            let groups = group_similar_requests(members, max_operations, visits, &operation_of, graph);
            add_operations(id, groups, visits, &mut operation_of, graph);
        }
        let node = &mut graph.nodes[id];
        let failures: Vec<WeightedSample> =
            visits_by_node[id].iter().map(|it| (f64::from(u8::from(it.failed)), it.weight)).collect();
        node.latency = measured_latency(&visits_by_node[id]);
        node.queueing_seconds = queueing_seconds(&visits_by_node[id]);
        node.failed_fraction = mean(&failures).unwrap_or(0.0);
    }
    for node in graph.nodes.iter_mut().filter(|node| node.operations.iter().all(|it| it.weight == 0.0)) {
        node.operations.iter_mut().for_each(|operation| operation.weight = operation.measured_requests);
    }
}

/// Adds one operation (request type) to a service for each of the `groups` of similar requests, together with a
/// processing time distribution. Stores the operation index of each request in `operation_of`.
fn add_operations(
    id: NodeId,
    groups: Vec<RequestGroup<'_>>,
    visits: &TracesWithGraphNodes<'_>,
    operation_of: &mut [usize],
    graph: &mut Graph,
) {
    let (times, time_of) = fit_self_times(&groups.iter().map(|(_, members)| &members[..]).collect::<Vec<_>>());
    for ((stages, members), time) in groups.into_iter().zip(time_of) {
        members.iter().for_each(|visit| operation_of[visit.id] = graph.nodes[id].operations.len());
        add_callee_operation_weights(&stages, &members, visits, operation_of, graph);
        let count = members.iter().map(|visit| visit.weight).sum();
        let weight = members.iter().filter(|visit| visit.is_external).map(|visit| visit.weight).sum();
        let time = graph.nodes[id].self_times.len() + time;
        graph.nodes[id].operations.push(Operation { measured_requests: count, weight, self_time_index: time, stages });
    }
    graph.nodes[id].self_times.extend(times);
}

type RequestGroup<'s> = (Vec<Vec<Call>>, Vec<&'s ServiceRequestSample>);

/// Divides the traced requests to a service into at most `max_operations` groups of similar requests, largest group
/// first. Each group is returned with a list of calls that is typical of the group.
fn group_similar_requests<'s>(
    node_visits: &[&'s ServiceRequestSample],
    max_operations: usize,
    visits: &TracesWithGraphNodes<'_>,
    operation_of: &[usize],
    graph: &Graph,
) -> Vec<RequestGroup<'s>> {
    let speeds = relative_durations_by_span_name(node_visits);
    let mut by_shape: SortedMap<RequestProfile, Vec<&ServiceRequestSample>> = SortedMap::new();
    for &visit in node_visits {
        let stage = |callees: &Vec<usize>| {
            let mut calls: Vec<(NodeId, usize)> =
                callees.iter().map(|it| (visits.node(*it), operation_of[*it])).collect();
            calls.compact_sort();
            calls
        };
        let shape = RequestProfile {
            stages: visit.stages.iter().map(stage).collect(),
            relative_duration_log2: speeds[&visit.span_name_hash],
        };
        by_shape.entry(shape).or_default().push(visit);
    }
    let weight = |members: &[&ServiceRequestSample]| members.iter().map(|visit| visit.weight).sum::<f64>();
    let (shapes, members): (Vec<(RequestProfile, f64)>, Vec<Vec<&ServiceRequestSample>>) =
        by_shape.into_iter().map(|(shape, members)| ((shape, weight(&members)), members)).unzip();
    let class = |cluster: Vec<usize>| {
        let mut stages = clustering::representative_calls(&shapes, &cluster);
        for call in stages.iter_mut().flatten() {
            // Keep the callee's operation index only if the callee has several operations. Also drop it for a Service
            // that selects several workloads, because the scenario defines operations per workload.
            let callee = &graph.nodes[call.callee];
            let is_choice = callee.operations.len() > 1 && !matches!(callee.target, Target::Service(_));
            call.operation = call.operation.filter(|_| is_choice);
        }
        (stages, cluster.iter().flat_map(|shape| members[*shape].iter().copied()).collect())
    };
    let mut groups: Vec<RequestGroup<'_>> =
        clustering::cluster_request_profiles(&shapes, max_operations).into_iter().map(class).collect();
    groups.compact_sort_by(|one, other| weight(&other.1).total_cmp(&weight(&one.1)));
    groups
}

/// Updates the weights of the callees' operations. If a call does not specify the callee's operation, the simulation
/// picks one at random by weight. Each such call in the traces therefore adds weight to the operation that really
/// handled it.
fn add_callee_operation_weights(
    stages: &[Vec<Call>],
    members: &[&ServiceRequestSample],
    visits: &TracesWithGraphNodes<'_>,
    operation_of: &[usize],
    graph: &mut Graph,
) {
    let is_unnamed: SortedMap<NodeId, bool> =
        stages.iter().flatten().map(|it| (it.callee, it.operation.is_none())).collect();
    for visit in members {
        for &callee in visit.stages.iter().flatten().filter(|it| is_unnamed.get(&visits.node(**it)) == Some(&true)) {
            graph.nodes[visits.node(callee)].operations[operation_of[callee]].weight += visit.weight;
        }
    }
}

/// Returns the [`rounded_log2_ratio`] of each endpoint, by span name hash. This separates fast and slow endpoints that
/// make the same calls.
fn relative_durations_by_span_name(node_visits: &[&ServiceRequestSample]) -> SortedMap<u32, i32> {
    let mut by_name: SortedMap<u32, Vec<&ServiceRequestSample>> = SortedMap::new();
    node_visits.iter().for_each(|&visit| by_name.entry(visit.span_name_hash).or_default().push(visit));
    let typical = median_self_time(node_visits.iter().copied());
    let speed_of = |members: Vec<&ServiceRequestSample>| {
        if members.len() < SAMPLES_MIN { 0 } else { rounded_log2_ratio(median_self_time(members), typical) }
    };
    by_name.into_iter().map(|(name, members)| (name, speed_of(members))).collect()
}

/// Fits processing time distributions to groups of traced requests. Returns the distributions, and for each group the
/// index of its distribution. Groups with a similar median time share a distribution.
fn fit_self_times(groups: &[&[&ServiceRequestSample]]) -> (Vec<Distribution>, Vec<usize>) {
    let typical = median_self_time(groups.iter().flat_map(|members| members.iter().copied()));
    let speeds: Vec<i32> =
        groups.iter().map(|members| rounded_log2_ratio(median_self_time(members.iter().copied()), typical)).collect();
    let mut counts: SortedMap<i32, usize> = SortedMap::new();
    groups.iter().zip(&speeds).for_each(|(members, speed)| *counts.entry(*speed).or_default() += members.len());
    let kept: Vec<i32> =
        counts.into_iter().filter(|(_, count)| *count >= SAMPLES_MIN).map(|(speed, _)| speed).collect();
    let nearest = |speed: &i32| (0..kept.len()).min_by_key(|index| kept[*index].abs_diff(*speed)).unwrap_or(0);
    let time_of: Vec<usize> = speeds.iter().map(nearest).collect();
    let mut samples = vec![Vec::new(); kept.len().max(1)];
    for (members, time) in groups.iter().zip(&time_of) {
        samples[*time].extend(members.iter().map(|visit| (visit.self_time, visit.weight)));
    }
    (samples.into_iter().filter_map(Distribution::from_samples).collect(), time_of)
}

fn median_self_time<'s>(visits: impl IntoIterator<Item = &'s ServiceRequestSample>) -> f64 {
    let samples = visits.into_iter().map(|visit| (visit.self_time, visit.weight));
    Distribution::from_samples(samples.collect()).map_or(0.0, |distribution| distribution.quantile(0.5))
}

/// Returns how much slower `seconds` is than `typical`, as a rounded base-2 logarithm: 1 is about twice as slow, and -1
/// about twice as fast.
fn rounded_log2_ratio(seconds: f64, typical: f64) -> i32 {
    libm::log2(seconds / typical).round() as i32
}

fn queueing_seconds(node_visits: &[ServiceRequestSample]) -> Option<f64> {
    let gaps: Vec<WeightedSample> = node_visits
        .iter()
        .filter(|it| it.has_client_span)
        .map(|it| (it.seconds_outside_server_span, it.weight))
        .collect();
    let mean = mean(&gaps).filter(|_| gaps.len() >= QUEUEING_SAMPLES_MIN)?;
    Some((mean - Distribution::from_samples(gaps)?.quantile(0.5)).max(0.0))
}

fn measured_latency(node_visits: &[ServiceRequestSample]) -> Option<MeasuredLatency> {
    let samples: Vec<WeightedSample> = node_visits.iter().map(|visit| (visit.latency, visit.weight)).collect();
    Some(MeasuredLatency {
        mean_seconds: mean(&samples)?,
        distribution: Distribution::from_samples(samples)?,
        sample_count: Some(node_visits.len() as u64),
        is_client_side: 2 * node_visits.iter().filter(|visit| visit.has_client_span).count() > node_visits.len(),
    })
}
