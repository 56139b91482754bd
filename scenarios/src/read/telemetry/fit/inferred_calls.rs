//! Reconciles the calls that were inferred from manifests with those that telemetry shows.
//!
//! If both services of an inferred call have telemetry, the call is either confirmed or removed. An inferred call to a
//! target without telemetry, such as a cache without spans, is kept, because a failure of that target can still fail
//! requests. The duration of such a call is already included in the caller's measured time.

use super::format::{format_as_millis, name_list};
use super::graph::{Graph, NodeId};
use super::inventory::{Inventory, Target, is_flag_set};
use super::{Findings, network_round_trip_seconds};
use crate::read::telemetry::metrics::{RequestMetrics, Series};
use crate::tables::tree::Item;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::{SortedMap, SortedSet};

/// The assumed service time of a call target without telemetry, in seconds. The value is large enough to include the
/// default CPU time per request.
const UNMEASURED_SERVICE_SECONDS: f64 = 200e-6;

/// A function that resolves a `[[calls]]` table to its caller and callee. A workload that is one version of a Service,
/// such as a canary, resolves to that Service.
pub(super) type CallResolver<'e> = &'e dyn Fn(&Item, &Inventory) -> Option<(Target, Target)>;

/// Estimates the rate of each inferred call, for metrics that do not identify callers. A service's requests are split
/// among its inferred callers in proportion to the callers' own request rates.
pub(super) fn estimate_call_rates(
    resolve_call: CallResolver<'_>,
    inventory: &Inventory,
    graph: &mut Graph,
    findings: &mut Findings,
) {
    let rate = |node: NodeId| graph.nodes[node].request_metrics.as_ref().map_or(0.0, |requests| requests.rate.mean);
    let (exposed, mut callers) = (inventory.exposed_workloads(), SortedMap::<NodeId, SortedSet<NodeId>>::new());
    for (from, to) in
        inventory.calls.iter().filter(|it| is_flag_set(it, "guessed")).filter_map(|it| resolve_call(it, inventory))
    {
        let is_entry = inventory.workloads_of(to).iter().any(|member| exposed.contains(member));
        let Some((from, to)) = graph.find(from).zip(graph.find(to)).filter(|_| !is_entry) else { continue };
        if from != to && rate(from) > 0.0 && graph.nodes[to].external_rate_from_metrics.is_none() {
            callers.entry(to).or_default().insert(from);
        }
    }
    let mut edges = Vec::new();
    for (&callee, callers) in &callers {
        let (Some(requests), total) =
            (&graph.nodes[callee].request_metrics, callers.iter().map(|it| rate(*it)).sum::<f64>())
        else {
            continue;
        };
        for &caller in callers {
            let rate = Series { mean: requests.rate.mean * rate(caller) / total, ..Series::default() };
            edges.push(((caller, callee), RequestMetrics { rate, ..requests.clone() }));
        }
    }
    if !edges.is_empty() {
        let text = "the metrics do not say who calls whom, so calls are guessed from addresses in the manifests, and \
            only their rates are measured. Add traces to confirm them";
        findings.warn(DiagnosticKind::Assumption, "calls", text);
    }
    edges
        .into_iter()
        .for_each(|(ends, requests)| graph.edges.entry(ends).or_default().request_metrics = Some(requests));
}

/// Removes the inferred calls that telemetry contradicts. For each call to a target without telemetry, also subtracts
/// the call's assumed duration from the caller's processing time.
pub(super) fn reconcile(
    resolve_call: CallResolver<'_>,
    inventory: &mut Inventory,
    graph: &mut Graph,
    findings: &mut Findings,
) {
    let measured = |target: Target| graph.find(target).filter(|node| !graph.nodes[*node].operations.is_empty());
    let (mut unconfirmed, mut unmeasured) = (SortedSet::new(), SortedMap::<Target, SortedSet<Target>>::new());
    let mut calls = std::mem::take(&mut inventory.calls);
    calls.retain(|call| {
        let Some((from, to)) = resolve_call(call, inventory).filter(|_| is_flag_set(call, "guessed")) else {
            return true;
        };
        let Some((caller, callee)) = measured(from).zip(measured(to)).filter(|_| !graph.edges.is_empty()) else {
            unmeasured.entry(from).or_default().extend(measured(to).is_none().then_some(to));
            return true;
        };
        unconfirmed.extend((!graph.edges.contains_key(&(caller, callee))).then_some((caller, callee)));
        graph.nodes[caller].calls().any(|call| call.callee == callee)
    });
    inventory.calls = calls;
    let mut listed = Vec::new();
    for (caller, callee) in unconfirmed {
        let [from, to] = [caller, callee].map(|node| inventory.reference_name(graph.nodes[node].target));
        graph.nodes[caller].notes.push(format!("telemetry shows no call to {to}, whose address it has"));
        listed.push(format!("{from} to {to}"));
    }
    if !listed.is_empty() {
        let text = format!(
            "the manifests suggest calls that telemetry does not show, which are left out: {}",
            name_list(&listed)
        );
        findings.note_assumption("calls", text);
    }
    subtract_unmeasured_calls(&unmeasured, inventory, graph);
}

fn subtract_unmeasured_calls(
    unmeasured: &SortedMap<Target, SortedSet<Target>>,
    inventory: &mut Inventory,
    graph: &mut Graph,
) {
    let (mut pending, mut unmeasured_targets) = (Vec::new(), SortedSet::new());
    for node in graph.nodes.iter_mut().filter(|node| !node.self_times.is_empty()) {
        let Some(targets) = unmeasured.get(&node.target) else { continue };
        let seconds = targets.len() as f64 * (UNMEASURED_SERVICE_SECONDS + network_round_trip_seconds());
        node.self_times.iter_mut().for_each(|time| *time = time.shifted_by(-seconds));
        pending.extend(targets);
    }
    while let Some(target) = pending.pop() {
        if unmeasured_targets.insert(target) {
            pending.extend(unmeasured.get(&target).into_iter().flatten());
        }
    }
    for target in unmeasured_targets {
        let (line, mut table) = (inventory.editor.source_position, inventory.editor.new_table());
        let key = if matches!(target, Target::Dependency(_)) { "latency" } else { "service_time" };
        table.set_text(key, line, format_as_millis(UNMEASURED_SERVICE_SECONDS));
        inventory.set_measured_values(target, &table);
    }
}
