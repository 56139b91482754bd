//! Queries on a scenario's steps, and the causes that are possible in it.

use reports::diagnosis::Cause;
use sim_eks::plan::{Change, Disturbance, Victims};
use sim_eks::{Model, Plan};

pub(super) fn happens(plan: &Plan, predicate: impl Fn(&Change) -> bool) -> bool {
    plan.steps.iter().any(|step| predicate(&step.change))
}

/// Returns whether a fault affects a zone or its nodes, or the cluster is shifted away from a zone.
pub(super) fn affects_a_zone(plan: &Plan) -> bool {
    happens(plan, |change| change.zone().is_some() || matches!(change, Change::ShiftCluster { .. }))
}

/// Returns the number of zones that have cluster subnets.
pub(super) fn zone_count(plan: &Plan) -> usize {
    plan.cluster.zones.iter().filter(|zone| zone.in_cluster).count()
}

/// Returns the fraction of evenly spread pods or nodes that survive a zone fault, or 1 without such a fault.
pub(super) fn surviving_share(plan: &Plan) -> f64 {
    let zones = zone_count(plan) as f64;
    if affects_a_zone(plan) && zones > 1.0 { 1.0 - 1.0 / zones } else { 1.0 }
}

/// Returns whether nodes may become NotReady while they have pods.
pub(super) fn loses_nodes(plan: &Plan) -> bool {
    use Disturbance::{KubeletStop, NodeCredentials, Partition, Reboot, Stop, Termination};
    happens(plan, |change| match change {
        Change::Disturbance { what, .. } => matches!(
            what,
            Termination(_) | Stop(_) | Reboot(_) | Partition(Victims::Nodes(_)) | KubeletStop(_) | NodeCredentials(..)
        ),
        other => other.zone().is_some() || matches!(other, Change::NatLoss { .. }),
    })
}

/// Returns whether nodes are drained, so that disruption budgets matter.
pub(super) fn drains(plan: &Plan) -> bool {
    use Change::{DrainNodes, NewAmi, PatchFargate, ScaleNodeGroup, SpotReclaim, UpdateNodeGroup};
    happens(plan, |change| {
        matches!(
            change,
            DrainNodes { .. }
                | UpdateNodeGroup { .. }
                | NewAmi { .. }
                | PatchFargate
                | SpotReclaim { .. }
                | ScaleNodeGroup { .. }
        )
    })
}

/// Returns the causes to test when no diagnosis explains a miss.
pub(in crate::studies::advice) fn possible_causes(model: &Model) -> Vec<Cause> {
    use Cause::*;
    let updates = happens(model, |change| matches!(change, Change::UpdateDeployment { .. }));
    let (has_traffic, replaces_pods) = (model.has_traffic(), updates || drains(model));
    let scales = model.deployments.iter().any(|workload| workload.control.autoscaler.is_some());
    let grows = scales || model.pod_trace.is_some() || happens(model, Change::resizes);
    let schedules = model.steps.is_empty() || grows || replaces_pods || loses_nodes(model) || affects_a_zone(model);
    let is_short = happens(model, |change| matches!(change, Change::CapacityShortage { .. }));
    let causes: [(bool, &[Cause]); 15] = [
        (true, &[SingleNatGateway, EndpointAccess, SecurityGroup, MissingVpcEndpoint, AdmissionWebhook]),
        (true, &[ApiClientLoad, LivenessProbe, MemoryLimit, MemoryRequest, ImageRegistry, CrossZoneTraffic]),
        (has_traffic && replaces_pods, &[PreStop, ReadinessGate]),
        (has_traffic, &[PinnedConnections, RetryStorm, CpuLimit, NodeCpu, TooFewReplicas, DependencyOutage]),
        (has_traffic && loses_nodes(model), &[HealthCheck, DeadConnections]),
        (scales, &[HpaMaximum, HpaDelay]),
        (schedules, &[NoSpareCapacity, NodeGroupMaximum, TopologySpread, PodAffinity, ResourceQuota, IpAddresses]),
        (schedules && model.autoscaler.is_some(), &[NodeLaunchTime]),
        (loses_nodes(model), &[Toleration, SingleReplica]),
        (affects_a_zone(model), &[ReplicasInOneZone, AutoscalerUnavailable, ZoneRebalancing, ZoneInDns]),
        (drains(model), &[SingleReplica, NoDisruptionBudget, DisruptionBudget]),
        (updates, &[RolloutStrategy]),
        (is_short, &[InstanceCapacity]),
        (happens(model, |change| matches!(change, Change::SpotReclaim { .. })), &[SpotInterruption]),
        (happens(model, |change| matches!(change, Change::UpdateNodeGroup { .. })), &[NodeGroupUpdateConfig]),
    ];
    causes.into_iter().filter(|(is_possible, _)| *is_possible).flat_map(|(_, causes)| causes).copied().collect()
}

/// Returns the steps that are not faults, in time order. That is usually also the order of the scenario's `changes`.
pub(super) fn changes(plan: &Plan) -> impl Iterator<Item = &Change> {
    plan.steps.iter().map(|step| &step.change).filter(|change| !change.is_fault())
}
