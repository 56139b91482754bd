//! Decides whether an omission (a real behaviour that the simulator leaves out) is relevant to a given model.

use crate::fault::Effect::{self, *};
use crate::fault::Target;
use crate::plan::{AmiFamily, AutoscalerKind, Change, Family, Network, NodeGroup, WorkloadSettings};
use crate::spec::{Spec, StepSpec, WorkloadSpec};

/// The condition under which an omission is relevant: a feature or fault that the scenario must contain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RelevanceCondition {
    /// The omission is relevant to every model.
    Always,
    /// A zone or some instances are lost, so their pods must be rescheduled.
    CapacityLoss,
    ClusterAutoscaler,
    /// The cluster is created or deleted.
    ClusterCreationOrDeletion,
    ZonePartitions,
    SubnetDisruptions,
    ChaosFaults,
    /// Faults delay or partition the network of pods or nodes.
    PodNetworkFaults,
    /// Faults consume CPU, memory or disk space.
    ResourceStressFaults,
    /// Some calls to AWS fail, or a quota is reached.
    AwsErrorsOrQuotas,
    /// A fault affects etcd, or a zone with an etcd member.
    EtcdFaults,
    Fargate,
    /// The scenario schedules at least one fault or change.
    FaultsOrChanges,
    /// The cluster has more than three zones, so some zones have no control plane instance.
    MoreThanThreeZones,
    HorizontalPodAutoscalers,
    Ipv6,
    Jobs,
    Karpenter,
    /// A fault affects the AWS Security Token Service.
    StsFaults,
    ZoneImpairments,
    ManagedNodeGroups,
    /// Pods use memory beyond what they request.
    MemoryAboveRequests,
    /// The cluster has at least one node group or NodePool.
    Ec2Nodes,
    /// Pods have affinities, topology spread constraints, GPU requests or scheduling gates.
    SchedulingConstraints,
    /// Pods have priorities.
    PodPriorities,
    /// Nodes reach AWS through NAT gateways or VPC endpoints.
    NatOrVpcEndpoints,
    /// The cluster has security groups other than the three that EKS and eksctl always create, or a security group rule
    /// changes during the run.
    CustomSecurityGroups,
    SelfManagedNodes,
    /// Application requests are simulated.
    ApplicationTraffic,
    NoApplicationTraffic,
    Upgrades,
    Volumes,
    Webhooks,
    WindowsNodes,
    InClusterApiClients,
    /// The scenario enables or starts a zonal shift, or a node group has node auto repair.
    ZonalShiftsOrAutoRepair,
}

impl RelevanceCondition {
    /// Returns whether the scenario in `spec` meets this condition.
    pub fn is_met_by(self, spec: Spec<'_>) -> bool {
        let plan = spec.plan();
        let has_change = |predicate: fn(&Change) -> bool| spec.planned_changes().any(predicate);
        let has_fault = |test: fn((&Target, &Effect)) -> bool| spec.steps().any(|step| step.is(test));
        let has_node_group = |predicate: fn(&NodeGroup) -> bool| plan.cluster.node_groups.iter().any(predicate);
        let has_workload = |predicate: fn(&WorkloadSettings) -> bool| {
            plan.deployments.iter().any(|deployment| predicate(&deployment.control))
        };
        let network = &plan.cluster.network;
        match self {
            RelevanceCondition::Always => true,
            RelevanceCondition::CapacityLoss => has_fault(causes_capacity_loss),
            RelevanceCondition::SubnetDisruptions => has_fault(|it| matches!(it, (Target::Subnets(_), _))),
            RelevanceCondition::ClusterAutoscaler => plan.autoscaler.as_ref().is_some_and(|scaler| {
                // If the cluster also runs Karpenter, `plan.autoscaler` describes Karpenter. The Cluster Autoscaler can
                // then be recognized only by its Deployment.
                matches!(scaler.kind, AutoscalerKind::ClusterAutoscaler { .. })
                    || plan.deployments.iter().any(|deployment| deployment.name == "cluster-autoscaler")
            }),
            RelevanceCondition::ClusterCreationOrDeletion => {
                plan.creation.is_some() || has_change(|change| matches!(change, Change::DeleteCluster { .. }))
            }
            RelevanceCondition::ZonePartitions => {
                has_fault(|it| matches!(it, (Target::Zone(_), Partition | PartitionFromZones)))
            }
            RelevanceCondition::ChaosFaults => has_fault(is_of_chaos_tools),
            RelevanceCondition::PodNetworkFaults => spec.faults().any(|fault| fault.impairs_packets()),
            RelevanceCondition::ResourceStressFaults => has_fault(consumes_resources),
            RelevanceCondition::AwsErrorsOrQuotas => {
                has_fault(|it| matches!(it, (Target::AwsApi(_), ErrorRate(..1.0)) | (Target::VcpuQuota { .. }, _)))
            }
            RelevanceCondition::EtcdFaults => has_fault(affects_etcd),
            RelevanceCondition::Fargate => !plan.cluster.fargate_profiles.is_empty(),
            RelevanceCondition::FaultsOrChanges => spec.steps().next().is_some(),
            RelevanceCondition::MoreThanThreeZones => plan.cluster.zones.len() > 3,
            RelevanceCondition::HorizontalPodAutoscalers => spec.workloads().any(|workload| workload.has_hpa()),
            RelevanceCondition::Ipv6 => network.family == Family::IPv6,
            RelevanceCondition::Jobs => has_workload(|settings| settings.job.is_some()),
            RelevanceCondition::Karpenter => has_node_group(|group| group.pool.is_some()),
            RelevanceCondition::StsFaults => has_fault(|it| matches!(it, (Target::Sts, _))),
            RelevanceCondition::ZoneImpairments => has_fault(|it| matches!(it, (_, ImpairZoneBoundary { .. }))),
            RelevanceCondition::ManagedNodeGroups => has_node_group(|group| group.managed && group.pool.is_none()),
            RelevanceCondition::MemoryAboveRequests => {
                spec.steps().any(StepSpec::adds_unrequested_memory_usage)
                    || has_workload(|settings| settings.memory.used_mib.is_some())
            }
            RelevanceCondition::Ec2Nodes => has_node_group(|_| true),
            RelevanceCondition::SchedulingConstraints => {
                let mut workloads = spec.workloads().filter(|workload| !workload.is_daemon_set());
                workloads.any(|workload| has_scheduling_constraints(&workload))
            }
            RelevanceCondition::PodPriorities => has_workload(|settings| settings.priority != 0),
            RelevanceCondition::NatOrVpcEndpoints => {
                network.regional_nat || !network.nat_gateways.is_empty() || !network.vpc_endpoints.is_empty()
            }
            RelevanceCondition::CustomSecurityGroups => {
                network.security_groups.len() > Network::SHARED_NODE_GROUP + 1
                    || has_change(|change| matches!(change, Change::SecurityRule { .. }))
            }
            RelevanceCondition::SelfManagedNodes => has_node_group(|group| !group.managed && group.pool.is_none()),
            RelevanceCondition::ApplicationTraffic => plan.has_traffic(),
            RelevanceCondition::NoApplicationTraffic => !plan.has_traffic(),
            RelevanceCondition::Upgrades => {
                has_change(|change| matches!(change, Change::UpgradeControlPlane | Change::UpdateNodeGroup { .. }))
            }
            RelevanceCondition::Volumes => spec.workloads().any(|workload| workload.has_zonal_volume()),
            RelevanceCondition::Webhooks => !plan.webhooks.is_empty(),
            RelevanceCondition::WindowsNodes => has_node_group(|group| group.ami == AmiFamily::Windows),
            RelevanceCondition::InClusterApiClients => !plan.workloads.is_empty(),
            RelevanceCondition::ZonalShiftsOrAutoRepair => {
                plan.cluster.zonal_shift
                    || has_node_group(|group| group.auto_repair)
                    || has_fault(|it| matches!(it, (_, ClusterZonalShift)))
            }
        }
    }
}

fn has_scheduling_constraints(workload: &WorkloadSpec<'_>) -> bool {
    workload.topology_spread().next().is_some()
        || workload.pod_affinity_terms().next().is_some()
        || workload.node_affinity_by_setting_path().next().is_some()
        || workload.preferred_node_affinity_terms().next().is_some()
        || workload.gpu_request() > 0
        || workload.has_scheduling_gate()
}

fn causes_capacity_loss(fault: (&Target, &Effect)) -> bool {
    matches!(
        fault,
        (Target::Zone(_), Stop | Partition | PartitionFromZones | ClusterZonalShift)
            | (Target::Nodes(_), Stop | ShutDown | InterruptSpot)
            | (Target::Subnets(_), _)
    )
}

/// Returns whether a fault is of a kind that chaos tools inject into nodes, pods, DNS or the calls to AWS.
fn is_of_chaos_tools((target, effect): (&Target, &Effect)) -> bool {
    match target {
        Target::Nodes(_) => !matches!(effect, InterruptSpot | Taint(_)),
        Target::Zone(_) | Target::Webhook(_) | Target::InstanceLaunches(_) => matches!(effect, Delay(_)),
        Target::Workload(_) => matches!(effect, Limit(_)),
        Target::Kubelets(_) | Target::CurrentAndFutureNodes(_) | Target::Pods(_) | Target::Volumes(_) => true,
        Target::ClusterDns | Target::UpstreamDns | Target::ExternalClient(_) | Target::ImageRegistries => true,
        Target::AwsApi(_) | Target::FargateLaunches | Target::VcpuQuota { .. } | Target::Ebs(_) => true,
        _ => false,
    }
}

fn consumes_resources(fault: (&Target, &Effect)) -> bool {
    matches!(fault, (_, StressContainers(_) | StressNode { .. } | FillDisk(_)) | (Target::Workload(_), Limit(_)))
}

fn affects_etcd(fault: (&Target, &Effect)) -> bool {
    matches!(
        fault,
        (Target::Zone(_), Stop | Partition | PartitionFromZones | ImpairZoneBoundary { .. })
            | (Target::EtcdMembers(_) | Target::EtcdDatabase, _)
    )
}
