//! The metrics that show what a plan's faults and changes do.

use sim_eks::plan::{Change, ChaosFault as Fault, StorageChange};
use sim_eks::spec::Spec;

/// The metrics that are reported for a run without faults or changes.
const STEADY_STATE_METRICS: &[&str] =
    &["api.availability", "slo.mutating", "pods.start.p99", "pods.pending.end", "cost.month.total"];

/// Returns the names of the metrics that show the effects of a plan's faults and changes. Each fault or change has its
/// own list of metrics. The lists are interleaved, so the most important metric of every list comes first.
pub(crate) fn effect_metric_names(spec: Spec<'_>) -> Vec<String> {
    let plan = spec.plan();
    let mut lists: Vec<&[&str]> = plan.steps.iter().map(|step| metrics_for_change(&step.change)).collect();
    if spec.steps().any(|step| step.subnet_disruption().is_some()) {
        lists.insert(0, &["workload.recovery", "workload.availability", "nodes.not_ready"]);
    }
    lists.dedup();
    if plan.has_traffic() {
        lists.insert(0, &["traffic.failed", "traffic.error_burst", "traffic.latency.p99"]);
    }
    if lists.is_empty() {
        lists.push(STEADY_STATE_METRICS);
    }
    let longest = lists.iter().map(|list| list.len()).max().unwrap_or(0);
    let mut names: Vec<String> = Vec::new();
    for name in (0..longest).flat_map(|index| lists.iter().filter_map(move |list| list.get(index))) {
        let entries: Vec<String> = match name.contains('*') {
            true => plan.clients.iter().map(|client| name.replace('*', &client.name)).collect(),
            false => vec![(*name).to_owned()],
        };
        let new: Vec<String> = entries.into_iter().filter(|name| !names.contains(name)).collect();
        names.extend(new);
    }
    names
}

/// Returns the metrics that show the effect of a fault or change, the most important first. A `*` in a metric name is a
/// placeholder for the name of each API client.
fn metrics_for_change(change: &Change) -> &'static [&'static str] {
    use Change::*;
    match change {
        ZonePowerLoss { .. } | ZoneCut { .. } => {
            &["workload.recovery", "workload.availability", "client.*.outage", "api.outage.kubelet"]
        }
        NodeLoss { .. }
        | Disturbance { what: Fault::Stop(_), .. }
        | SpotReclaim { .. }
        | OutOfService { .. }
        | ForceDeletePods { .. } => &["workload.recovery", "workload.availability", "nodes.moved", "pods.killed"],
        ApiServerLoss { .. } | ApiServerCrash { .. } | ApiServerTermination { .. } => {
            &["api.outage.kubelet", "controllers.failover", "client.*.outage", "nodes.not_ready_falsely"]
        }
        EtcdMemberLoss { .. } | EtcdPartition { .. } => {
            &["etcd.election", "etcd.writes_lost", "api.outage.kubelet", "api.availability", "controllers.failover"]
        }
        EtcdStorage { what: StorageChange::Fill { .. } | StorageChange::SpaceRepair, .. } => {
            &["etcd.alarm", "api.availability", "ci.jobs.failed", "workload.availability"]
        }
        EtcdStorage { .. } => &["slo.mutating", "slo.read.resource", "api.latency.p99.kubelet", "etcd.election"],
        ZoneImpairment { .. } => {
            &["api.latency.p99.kubelet.struck_zone", "api.latency.p99.kubelet.other_zones", "client.*.latency.p99"]
        }
        StsTrouble { .. }
        | EndpointAccess { .. }
        | SecurityRule { .. }
        | InterfaceLoss { .. }
        | DeleteCluster { .. } => {
            &["client.*.outage", "api.outage.kubelet", "nodes.not_ready", "workload.availability", "pods.evicted"]
        }
        NatLoss { .. } | ServiceEndpointLoss { .. } => &["pods.image_backoff", "api.outage.kubelet", "client.*.outage"],
        ShiftCluster { .. } => &["pods.ready.p99_without_room", "workload.availability"],
        Disturbance { what: Fault::UpstreamDnsLoss, .. } => &["dns.names.failed", "pods.image_backoff"],
        Disturbance { what: Fault::RevokedRole(_), .. } => &["client.*.outage"],
        Disturbance { what: Fault::SlowWebhook(..), .. } => &["slo.mutating", "api.availability"],
        Disturbance { what: Fault::DnsLoss(_) | Fault::DnsErrors(_), .. } => &["dns.names.failed", "dns.delay.worst"],
        Disturbance { what: Fault::SlowDns(_), .. } => &["dns.delay.worst", "dns.names.failed"],
        Disturbance { what: Fault::VcpuQuota { .. }, .. } => &["nodes.limited.capacity", "pods.pending.end"],
        Disturbance { what, .. } if what.takes_memory() => {
            &["memory.evicted", "memory.killed", "workload.availability"]
        }
        TaintNodes { .. } => &["pods.evicted", "workload.recovery", "workload.availability", "pods.pending.end"],
        Disturbance { .. } => &["workload.recovery", "workload.availability", "nodes.not_ready", "pods.pending.end"],
        CapacityShortage { .. } => &["nodes.limited.capacity"],
        UpgradeControlPlane | ChangeTier { .. } | RestartApiServers => {
            &["control_plane.update", "api.availability", "api.latency.p99.admin"]
        }
        ScaleDeployment { .. } | ChangeLoad { .. } | ScaleNodeGroup { .. } => {
            &["workload.growth", "nodes.peak", "cost.total"]
        }
        UpdateDeployment { .. } => &["deployments.rollout", "workload.availability"],
        UpdateNodeGroup { .. } | DrainNodes { .. } | NewAmi { .. } | PatchFargate => {
            &["node_groups.update", "workload.availability", "nodes.drained", "evictions.refused"]
        }
        LeakMemory { .. } => &["memory.evicted", "memory.killed", "workload.availability"],
        StartWorkload { .. } | RestartWorkload { .. } => {
            &["api.availability.workload", "api.rejected", "slo.mutating", "api.availability.kubelet"]
        }
        _ => &["workload.availability", "api.availability"],
    }
}
