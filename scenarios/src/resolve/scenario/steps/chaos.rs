//! Reads chaos faults: network, CPU, memory, disk and HTTP faults on pods and nodes, and DNS and AWS API errors.

use super::StepContext;
use super::component_faults::{read_aws_service, read_node_targets, read_pod_targets};
use super::targets::{read_positive_fraction, read_target_fraction, resolve_target_deployment, resolve_target_zone};
use crate::resolve::scenario::cluster;
use crate::resolve::scenario::traffic::values::{HOUR, read_duration_in_range, read_with_parser, reject};
use crate::tables::fields::{Errors, Fields};
use sim_eks::plan::{Change, ChaosFault, FaultTargets, PodChoice, TaintEffect};
use sim_eks::quantity::Resources;
use sim_kernel::SimDuration;

/// Reads a chaos fault.
pub(super) fn read(fields: &Fields, context: &StepContext<'_>, errors: &mut Errors) -> Option<ChaosFault> {
    use ChaosFault::*;
    match fields.kind {
        "network.latency" => fault_if_both_valid(
            Latency,
            read_fault_targets(fields, context, errors),
            read_delay(fields, "latency", errors),
        ),
        "network.loss" => fault_if_both_valid(
            PacketLoss,
            read_fault_targets(fields, context, errors),
            read_positive_fraction(fields, "loss", errors),
        ),
        "network.partition" => read_fault_targets(fields, context, errors).map(Partition),
        "network.port_blackhole" => read_pod_targets(fields, context, errors).map(PortBlackhole),
        "zone.slowdown" => {
            let zone = resolve_target_zone(fields, context.cluster, context.cluster.zones.len(), errors);
            fault_if_both_valid(SlowZone, zone, read_delay(fields, "latency", errors))
        }
        "pod.stress" => read_pod_stress(fields, context, errors),
        "node.stress" => read_node_stress(fields, context, errors),
        "pod.oom" => {
            let deployment = resolve_target_deployment(fields, context.deployments, errors)?;
            Some(OomUnderLoad { deployment, in_flight: *fields.count("in_flight")? as u32 })
        }
        "http.fault" => read_http_fault(fields, context, errors),
        "dns.error" => read_target_fraction(fields, errors).map(if fields.text("answer")? == "silent" {
            DnsLoss
        } else {
            DnsErrors
        }),
        "dns.slow" => read_delay(fields, "by", errors).map(SlowDns),
        "disk.fill" => fault_if_both_valid(
            DiskFill,
            read_node_targets(fields, context, errors),
            read_positive_fraction(fields, "used", errors),
        ),
        "volume.pause_io" => read_pods_with_volumes(fields, context, errors).map(PausedVolumes),
        "volume.detach" => read_pods_with_volumes(fields, context, errors).map(DetachedVolumes),
        "cloud_api.error" => {
            fault_if_both_valid(AwsErrors, read_aws_service(fields), read_target_fraction(fields, errors))
        }
        "quota.reached" => Some(VcpuQuota { spot: *fields.flag("spot")?, vcpus: *fields.count("vcpus")? }),
        other => unreachable!("the fault kind {other} has no reader"),
    }
}

pub(super) fn read_taint_fault(
    fields: &Fields,
    context: &StepContext<'_>,
    duration: Option<SimDuration>,
    errors: &mut Errors,
) -> Option<Change> {
    let expected = "key=value:effect or key:effect with the effect NoSchedule or NoExecute";
    let parse = |text: &str| cluster::parse_taint(text).filter(|taint| taint.effect != TaintEffect::PreferNoSchedule);
    let (nodes, taint) =
        (read_node_targets(fields, context, errors), read_with_parser(fields, "taint", expected, parse, errors));
    Some(Change::TaintNodes { nodes: nodes?, taint: taint?, lasts: duration })
}

/// Builds a fault from two values if both are valid. The caller parses both values first, so an error in the first
/// value does not hide an error in the second.
fn fault_if_both_valid<A, B>(fault: fn(A, B) -> ChaosFault, one: Option<A>, other: Option<B>) -> Option<ChaosFault> {
    Some(fault(one?, other?))
}

fn read_fault_targets(fields: &Fields, context: &StepContext<'_>, errors: &mut Errors) -> Option<FaultTargets> {
    if !fields.has("deployment") {
        return read_node_targets(fields, context, errors).map(FaultTargets::Nodes);
    }
    if fields.has("node_group") {
        reject(
            fields,
            "node_group",
            "cannot be set together with deployment; the fault targets either nodes or pods",
            errors,
        );
    }
    read_pod_targets(fields, context, errors).map(FaultTargets::Pods)
}

fn read_pods_with_volumes(fields: &Fields, context: &StepContext<'_>, errors: &mut Errors) -> Option<PodChoice> {
    let pods = read_pod_targets(fields, context, errors)?;
    let planned = &context.deployments[pods.deployment];
    let is_workload_table = |table: &&Fields| {
        table.text("name") == Some(&planned.name) && table.text("namespace") == Some(&planned.namespace)
    };
    let table = context.file.tables("deployments").into_iter().flatten().find(is_workload_table);
    if planned.control.volume_gib.is_none() && !table.is_some_and(|table| table.has("volume_claims")) {
        reject(fields, "deployment", format!("{} has no volume; choose a workload that has one", planned.name), errors);
    }
    Some(pods)
}

fn read_pod_stress(fields: &Fields, context: &StepContext<'_>, errors: &mut Errors) -> Option<ChaosFault> {
    require_either_key(fields, ["cpu", "memory"], errors);
    let [milli_cpu, memory_mib] = ["cpu", "memory"].map(|key| {
        if fields.count(key) == Some(&0) {
            reject(fields, key, "must be greater than 0", errors);
        }
        fields.count(key).copied().unwrap_or(0)
    });
    Some(ChaosFault::PodStress(read_pod_targets(fields, context, errors)?, Resources { milli_cpu, memory_mib }))
}

fn read_node_stress(fields: &Fields, context: &StepContext<'_>, errors: &mut Errors) -> Option<ChaosFault> {
    require_either_key(fields, ["cpu", "memory"], errors);
    let [cpu, memory] = ["cpu", "memory"].map(|key| read_positive_fraction(fields, key, errors).unwrap_or(0.0));
    Some(ChaosFault::NodeStress { nodes: read_node_targets(fields, context, errors)?, cpu, memory })
}

fn read_http_fault(fields: &Fields, context: &StepContext<'_>, errors: &mut Errors) -> Option<ChaosFault> {
    require_either_key(fields, ["abort", "delay"], errors);
    let abort = read_positive_fraction(fields, "abort", errors).unwrap_or(0.0);
    let delay = read_delay(fields, "delay", errors).unwrap_or_default();
    Some(ChaosFault::HttpFault { pods: read_pod_targets(fields, context, errors)?, abort, delay })
}

fn require_either_key(fields: &Fields, [one, other]: [&str; 2], errors: &mut Errors) {
    if !fields.has(one) && !fields.has(other) {
        reject(fields, one, format!("missing required key; set {one}, {other} or both"), errors);
    }
}

fn read_delay(fields: &Fields, key: &str, errors: &mut Errors) -> Option<SimDuration> {
    read_duration_in_range(fields, key, SimDuration::from_micros(1)..=HOUR, errors)
}
