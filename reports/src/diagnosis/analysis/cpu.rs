//! Diagnoses CPU starvation of pods: a CPU limit, a saturated node, or exhausted CPU credits.

use super::faults;
use super::metrics::{scale_to_total, workload_part};
use crate::diagnosis::cpu::{
    CpuShortageCause, baseline_cpu_if_out_of_credits, describe_bandwidth, describe_node_cpu_usage,
    describe_surplus_credits,
};
use crate::diagnosis::{Cause, Part, Stage, Subject};
use sim_eks::Model;
use sim_eks::record::{DetailedRecord, NodeLoad, WorkloadLoad};
use sim_kernel::SimTime;

/// A workload counts as a noisy neighbor on a saturated node only if its CPU usage exceeds this multiple of its CPU
/// request.
const NOISY_NEIGHBOR_FACTOR: f64 = 1.2;

/// Splits a CPU or bandwidth metric by cause. The amounts of the `Part`s are in the unit of the metric.
pub(super) fn diagnose_metric(model: &Model, record: &DetailedRecord, metric: &str, value: f64) -> Vec<Part> {
    let Some(cpu) = &record.details.cpu else { return Vec::new() };
    let node_by = |key: fn(&NodeLoad) -> f64| cpu.nodes.iter().max_by(|one, other| key(one).total_cmp(&key(other)));
    let worst_workload = |key: fn(&WorkloadLoad) -> f64| {
        let usage = cpu.workloads.iter().max_by(|one, other| key(one).total_cmp(&key(other)))?;
        Some(cpu_shortage_causes(model, record, workload_index_of(model, usage)?, CpuShortageCause::of(cpu, usage)?))
    };
    let cluster_part = |cause, text| vec![Part::new(Stage::Serving, cause, Subject::Cluster, 1.0, text)];
    let parts = match metric {
        "cpu.node.mean" => node_by(|node| node.utilization).map(|node| node_usage_by_consumer(model, node)),
        "cpu.node.peak" | "cpu.saturated" => cpu.nodes.first().map(|node| node_usage_by_consumer(model, node)),
        "cpu.throttled" => worst_workload(|usage| usage.throttled),
        "cpu.starved" => worst_workload(|usage| usage.starved),
        "cpu.surplus_cost" => describe_surplus_credits(cpu).map(|text| cluster_part(Cause::CpuCredits, text)),
        "network.node.peak" => node_by(NodeLoad::network_utilization)
            .map(|node| cluster_part(Cause::NodeBandwidth, describe_bandwidth(node))),
        _ => None,
    };
    scale_to_total(value, parts.unwrap_or_default())
}

/// Returns the CPU usage of a workload's pods.
pub(super) fn workload_cpu_usage<'r>(
    model: &Model,
    record: &'r DetailedRecord,
    workload: usize,
) -> Option<&'r WorkloadLoad> {
    let name = model.workload_full_name(workload);
    record.details.cpu.as_ref()?.workloads.iter().find(|usage| usage.workload == name)
}

fn workload_index_of(model: &Model, usage: &WorkloadLoad) -> Option<usize> {
    (0..model.workload_count()).find(|index| model.workload_full_name(*index) == usage.workload)
}

/// Returns the cause of a workload's CPU starvation. The `Part` has amount 1, and the caller scales it.
pub(super) fn cpu_shortage_cause(model: &Model, record: &DetailedRecord, workload: usize) -> Option<Part> {
    let shortage = CpuShortageCause::of(record.details.cpu.as_ref()?, workload_cpu_usage(model, record, workload)?)?;
    cpu_shortage_causes(model, record, workload, shortage).into_iter().next()
}

/// Converts a CPU shortage to a `Part` with amount 1. If a noisy neighbor caused the shortage, the result has a second
/// `Part` that blames the neighbor as a `Stage::Precondition`.
pub(super) fn cpu_shortage_causes(
    model: &Model,
    record: &DetailedRecord,
    workload: usize,
    shortage: CpuShortageCause<'_>,
) -> Vec<Part> {
    let name = model.workload_name(workload);
    let part = |cause, text| workload_part(model, workload, Stage::Queueing, cause, text);
    let CpuShortageCause::SaturatedNode(node) = shortage else {
        return vec![part(Cause::CpuLimit, shortage.describe(name, 0))];
    };
    if let Some(baseline) = baseline_cpu_if_out_of_credits(node) {
        let instance = node.instance_type.as_deref().unwrap_or("burstable");
        let text = format!("the {instance} nodes of {name} have no CPU credits left and are throttled to {baseline}m");
        return vec![part(Cause::CpuCredits, text).with_detail(describe_node_cpu_usage(node))];
    }
    let is_stressed = node.users.first().is_some_and(|user| user.workload.is_none());
    let stress =
        faults::active_faults_cause(model, record, (SimTime::ZERO, model.end()), Stage::Queueing, faults::slows_pods);
    if let Some(fault) = stress.filter(|_| is_stressed) {
        return vec![fault.with_detail(describe_node_cpu_usage(node))];
    }
    let victim = format!("{name} {}", describe_cpu_request(workload_cpu_usage(model, record, workload)));
    let Some((neighbour, usage)) = noisy_neighbor(model, record, node, name) else {
        let text = format!("{victim}, and the pods on its node need more CPU than the node has");
        return vec![part(Cause::NodeCpu, text).with_detail(describe_node_cpu_usage(node))];
    };
    let limit = usage.limit_milli.map_or_else(|| "has no limit".to_owned(), |limit| format!("has a limit of {limit}m"));
    let (other, request) = (model.workload_name(neighbour), describe_cpu_request(Some(usage)));
    let text = format!("{other}, which {request} and {limit}, saturates a node on which {victim}");
    let neighbour_part = workload_part(model, neighbour, Stage::Precondition, Cause::NodeCpu, text.clone());
    [part(Cause::NodeCpu, text), neighbour_part].map(|part| part.with_detail(describe_node_cpu_usage(node))).into()
}

fn describe_cpu_request(usage: Option<&WorkloadLoad>) -> String {
    match usage.map_or(0, |usage| usage.request_milli) {
        0 => "has no CPU request".to_owned(),
        milli => format!("requests {milli}m of CPU"),
    }
}

/// Returns the noisy neighbor of the workload `victim` on `node`, if there is one. A noisy neighbor is the node's
/// largest CPU consumer. Its usage must exceed both its own request and the usage of `victim` by
/// `NOISY_NEIGHBOR_FACTOR`.
fn noisy_neighbor<'r>(
    model: &Model,
    record: &'r DetailedRecord,
    node: &NodeLoad,
    victim: &str,
) -> Option<(usize, &'r WorkloadLoad)> {
    let (largest, victim_use) =
        (node.users.first()?, node.users.iter().find(|user| user.workload.as_deref() == Some(victim)));
    let index = workload_index_by_name(model, largest.workload.as_deref().filter(|name| *name != victim)?)?;
    let usage = workload_cpu_usage(model, record, index)?;
    let fair_use = (usage.request_milli as f64).max(victim_use.map_or(0.0, |victim_use| victim_use.milli_cpu));
    (largest.milli_cpu > NOISY_NEIGHBOR_FACTOR * fair_use).then_some((index, usage))
}

fn workload_index_by_name(model: &Model, name: &str) -> Option<usize> {
    (0..model.workload_count()).find(|index| model.workload_name(*index) == name)
}

/// Splits the CPU usage of a node into one `Part` for each consumer. Amounts are in millicores.
fn node_usage_by_consumer(model: &Model, node: &NodeLoad) -> Vec<Part> {
    let cause = if baseline_cpu_if_out_of_credits(node).is_some() { Cause::CpuCredits } else { Cause::NodeCpu };
    let to_part = |user: &sim_eks::record::CpuUser| {
        let part = match user.workload.as_deref().and_then(|name| workload_index_by_name(model, name)) {
            Some(index) => {
                let text = format!("{} uses the CPU of the busiest node", model.workload_name(index));
                workload_part(model, index, Stage::Serving, cause, text)
            }
            None => Part::new(
                Stage::Serving,
                Cause::Fault,
                Subject::Cluster,
                1.0,
                "the injected stress uses the CPU of the busiest node",
            ),
        };
        let part = part.scaled(user.milli_cpu).with_detail(describe_node_cpu_usage(node));
        if node.was_saturated() { part } else { part.into_ordinary() }
    };
    node.users.iter().map(to_part).collect()
}
