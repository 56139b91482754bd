//! Inspects the faults and changes that a scenario schedules, to decide which remedies could apply.

use reports::diagnosis::Cause;
use sim_eks::plan::{Change, ChaosFault, EndpointAccess};
use sim_eks::spec::{Spec, StepSpec};
use sim_eks::{Model, Plan};

fn has_scheduled_change(model: &Model, predicate: impl Fn(&Change) -> bool) -> bool {
    Spec::of(model).steps().filter_map(StepSpec::as_change).any(predicate)
}

/// Returns whether the scenario has a fault that affects a zone or its nodes, or has a zonal shift of the cluster.
pub(super) fn affects_a_zone(model: &Model) -> bool {
    Spec::of(model).steps().any(|step| step.zone_of_zonal_step().is_some())
        || has_scheduled_change(model, |change| matches!(change, Change::ShiftCluster { .. }))
}

/// Returns the number of zones that have cluster subnets.
pub(super) fn zone_count(plan: &Plan) -> usize {
    plan.cluster.zones.iter().filter(|zone| zone.in_cluster).count()
}

/// Returns the fraction of evenly spread pods or nodes that survive the failure of one zone. Returns 1 if the scenario
/// affects no zone, or if the cluster has only one.
pub(super) fn surviving_fraction(model: &Model) -> f64 {
    let zones = zone_count(model) as f64;
    if affects_a_zone(model) && zones > 1.0 { 1.0 - 1.0 / zones } else { 1.0 }
}

/// Returns whether the scenario can make nodes NotReady while pods run on them.
pub(crate) fn can_lose_nodes(model: &Model) -> bool {
    Spec::of(model).steps().any(StepSpec::can_make_nodes_not_ready)
}

/// Returns whether the scenario drains nodes. PodDisruptionBudgets matter only if it does.
pub(crate) fn has_node_drains(model: &Model) -> bool {
    Spec::of(model).steps().any(StepSpec::can_drain_nodes)
}

/// Returns whether the scenario rolls out a new pod template for a workload.
pub(super) fn has_rollout_of(model: &Model, workload: usize) -> bool {
    Spec::of(model).steps().any(|step| step.updated_workload() == Some(workload))
}

/// Returns whether the scenario adds pods.
pub(super) fn scales_out(model: &Model) -> bool {
    model.pod_trace.is_some() || has_scheduled_change(model, Change::resizes)
}

/// Returns whether a fault degrades or partitions the network of a zone.
pub(super) fn impairs_zone_network(model: &Model) -> bool {
    has_scheduled_change(model, |change| matches!(change, Change::ZoneImpairment { .. } | Change::ZoneCut { .. }))
        || Spec::of(model).steps().any(|step| step.subnet_disruption().is_some())
}

/// Returns whether the scenario has an EC2 capacity shortage that affects only `instance_type`.
pub(super) fn has_capacity_shortage_of(model: &Model, instance_type: &str) -> bool {
    has_scheduled_change(
        model,
        |change| matches!(change, Change::CapacityShortage { instance_type: Some(short), .. } if short == instance_type),
    )
}

/// Returns whether the pods of a workload leak memory.
pub(super) fn leaks_memory(model: &Model, workload: usize) -> bool {
    has_scheduled_change(
        model,
        |change| matches!(change, Change::LeakMemory { deployment, .. } if *deployment == workload),
    )
}

/// Returns a pod's peak memory usage, in MiB, for each memory leak or memory stress fault on the workload. `usual_mib`
/// is the pod's usage without a fault.
pub(super) fn memory_peaks_under_faults(model: &Model, workload: usize, usual_mib: u64) -> impl Iterator<Item = u64> {
    Spec::of(model).steps().filter_map(move |step| match step.as_change()? {
        Change::LeakMemory { deployment, up_to_mib, .. } if *deployment == workload => *up_to_mib,
        Change::Disturbance { what: ChaosFault::PodStress(pods, extra), .. } if pods.deployment == workload => {
            Some(usual_mib + extra.memory_mib)
        }
        _ => None,
    })
}

/// Returns each new CPU load that a scheduled change of the scenario gives to a workload, in millicores.
pub(super) fn cpu_load_changes(model: &Model, workload: usize) -> impl Iterator<Item = u64> {
    non_fault_changes(model).filter_map(move |change| match *change {
        Change::ChangeLoad { deployment, milli_cpu } if deployment == workload => Some(milli_cpu),
        _ => None,
    })
}

/// Returns each scheduled change to the access settings of the API endpoint, with the `--set` path of that change.
pub(super) fn endpoint_access_changes(model: &Model) -> impl Iterator<Item = (String, &EndpointAccess)> {
    non_fault_changes(model).enumerate().filter_map(|(index, change)| match change {
        Change::EndpointAccess { access } => Some((format!("changes.{index}"), access)),
        _ => None,
    })
}

/// Finds the scenario's first update of a node group. Returns the update's index in the scenario's `changes` list, and
/// its `maxUnavailable`.
pub(super) fn find_node_group_update(model: &Model, group: &str) -> Option<(usize, u32)> {
    non_fault_changes(model).enumerate().find_map(|(index, change)| match *change {
        Change::UpdateNodeGroup { node_group, max_unavailable, .. } => {
            (model.cluster.node_groups[node_group].name == group).then_some((index, max_unavailable))
        }
        _ => None,
    })
}

/// Returns the causes of a missed objective that are possible in this scenario. If no diagnosis explains a missed
/// objective, the search tests the remedies for these causes.
pub(crate) fn possible_causes(model: &Model) -> Vec<Cause> {
    use Cause::*;
    let has_rollout = Spec::of(model).steps().any(|step| step.updated_workload().is_some());
    let (has_traffic, replaces_pods) = (model.has_traffic(), has_rollout || has_node_drains(model));
    let has_hpa = Spec::of(model).workloads().any(|workload| workload.has_hpa());
    let grows = has_hpa || scales_out(model);
    // If only external dependencies fail, no pod has to be rescheduled. But scheduling can still explain the missed
    // objective, because pods may be unschedulable from the start.
    let has_only_dependency_faults = Spec::of(model).steps().all(StepSpec::is_dependency_fault);
    let depends_on_scheduling =
        has_only_dependency_faults || grows || replaces_pods || can_lose_nodes(model) || affects_a_zone(model);
    let has_capacity_shortage = has_scheduled_change(model, |change| matches!(change, Change::CapacityShortage { .. }));
    let causes: [(bool, &[Cause]); 15] = [
        (true, &[SingleNatGateway, EndpointAccess, SecurityGroup, MissingVpcEndpoint, AdmissionWebhook]),
        (true, &[ApiClientLoad, LivenessProbe, MemoryLimit, MemoryRequest, ImageRegistry, CrossZoneTraffic]),
        (has_traffic && replaces_pods, &[PreStop, ReadinessGate]),
        (has_traffic, &[PinnedConnections, RetryStorm, CpuLimit, NodeCpu, TooFewReplicas, DependencyOutage]),
        (has_traffic && can_lose_nodes(model), &[HealthCheck, DeadConnections]),
        (has_hpa, &[HpaMaximum, HpaDelay]),
        (
            depends_on_scheduling,
            &[NoSpareCapacity, NodeGroupMaximum, TopologySpread, PodAffinity, ResourceQuota, IpAddresses],
        ),
        (depends_on_scheduling && model.autoscaler.is_some(), &[NodeLaunchTime]),
        (can_lose_nodes(model), &[Toleration, SingleReplica]),
        (
            affects_a_zone(model),
            &[ReplicasInOneZone, AutoscalerUnavailable, ZoneRebalancing, ZoneInDns, LoadBalancerZones],
        ),
        (has_node_drains(model), &[SingleReplica, NoDisruptionBudget, DisruptionBudget]),
        (has_rollout, &[RolloutStrategy]),
        (has_capacity_shortage, &[InstanceCapacity]),
        (has_scheduled_change(model, |change| matches!(change, Change::SpotReclaim { .. })), &[SpotInterruption]),
        (
            has_scheduled_change(model, |change| matches!(change, Change::UpdateNodeGroup { .. })),
            &[NodeGroupUpdateConfig],
        ),
    ];
    causes.into_iter().filter(|(is_possible, _)| *is_possible).flat_map(|(_, causes)| causes).copied().collect()
}

/// Returns the scheduled changes that are not faults, in time order. The scenario file's `changes` list usually has the
/// same order.
fn non_fault_changes(model: &Model) -> impl Iterator<Item = &Change> {
    Spec::of(model).steps().filter_map(StepSpec::as_change).filter(|change| !change.is_fault())
}
