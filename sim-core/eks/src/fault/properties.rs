//! What the readers of the schedule need to know about each kind of fault.
//!
//! [`Fault::properties`] matches on the target without a wildcard, so a new target cannot compile until it is described.

use super::Effect::*;
use super::{EtcdMemberSelector, Fault, Target};
use crate::plan::ZoneId;

/// The description of a fault for metrics, reports and studies.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct FaultProperties<'f> {
    /// The zone that the fault is limited to.
    pub zone: Option<ZoneId>,
    /// The part of the cluster that it acts on.
    pub layer: Layer,
    /// What a model must have for anything to feel it.
    pub prerequisite: Prerequisite<'f>,
    /// The metrics that show its effect, the most important first. A `*` stands for the name of each API client.
    pub metrics: &'static [&'static str],
}

/// The part of a cluster that a fault acts on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Layer {
    /// The API servers, etcd, and the access to them.
    ControlPlane,
    /// Zones, networks, nodes, webhooks and AWS services. They can affect both the API and the applications.
    Infrastructure,
    /// Pods, their requests and their dependencies. They take no capacity from the API.
    Application,
}

/// What must exist for a fault to have an effect, apart from the nodes, pods or processes that it selects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Prerequisite<'f> {
    /// Nothing else.
    None,
    /// Stated or synthetic requests.
    Requests,
    /// Requests to this workload.
    RequestsTo(usize),
    /// Stated requests to this workload. Synthetic ones are too few to reach a limit.
    StatedRequestsTo(usize),
    /// Requests, DNS queries or webhook calls.
    Packets,
    /// Requests, DNS queries or webhook calls to this workload.
    PacketsTo(usize),
    /// A DNS server, or a service that needs one.
    Lookups,
    /// Pods that use CPU.
    CpuUsage,
    /// Pods that use CPU, or requests to this workload.
    CpuUsageOrRequestsTo(usize),
    /// An autoscaler, or another step, that can launch an instance.
    Launches,
    /// Anything that can start a pod.
    PodStarts,
    /// A Fargate profile, and anything that can start a pod.
    FargatePodStarts,
    /// A load balancer.
    LoadBalancer,
    /// A workload with an EBS volume.
    Volumes,
    /// A call to the dependency with this name.
    CallsTo(&'f str),
}

const LOST_ZONE: &[&str] = &["workload.recovery", "workload.availability", "client.*.outage", "api.outage.kubelet"];
const SLOW_ZONE: &[&str] =
    &["api.latency.p99.kubelet.struck_zone", "api.latency.p99.kubelet.other_zones", "client.*.latency.p99"];
const LOST_NODES: &[&str] = &["workload.recovery", "workload.availability", "nodes.moved", "pods.killed"];
const DISTURBED_PODS: &[&str] = &["workload.recovery", "workload.availability", "nodes.not_ready", "pods.pending.end"];
const MEMORY: &[&str] = &["memory.evicted", "memory.killed", "workload.availability"];
const LOST_API_SERVER: &[&str] =
    &["api.outage.kubelet", "controllers.failover", "client.*.outage", "nodes.not_ready_falsely"];
const LOST_ETCD_MEMBER: &[&str] =
    &["etcd.election", "etcd.writes_lost", "api.outage.kubelet", "api.availability", "controllers.failover"];
const SLOW_ETCD: &[&str] = &["slo.mutating", "slo.read.resource", "api.latency.p99.kubelet", "etcd.election"];
const LOST_EGRESS: &[&str] = &["pods.image_backoff", "api.outage.kubelet", "client.*.outage"];
const FAILED_REQUESTS: &[&str] = &["service.time_lost", "workload.availability"];

impl FaultProperties<'_> {
    /// The metrics for a fault or a change that can take away the access to the API.
    pub const API_ACCESS_METRICS: &'static [&'static str] =
        &["client.*.outage", "api.outage.kubelet", "nodes.not_ready", "workload.availability", "pods.evicted"];
    /// The metrics for the filling and the repair of etcd's database.
    pub const ETCD_SPACE_METRICS: &'static [&'static str] =
        &["etcd.alarm", "api.availability", "ci.jobs.failed", "workload.availability"];
    /// The metrics for pods that are removed at once.
    pub const REMOVED_PODS_METRICS: &'static [&'static str] = LOST_NODES;
}

impl Fault {
    /// Describes the fault.
    pub fn properties(&self) -> FaultProperties<'_> {
        use Layer::{Application, ControlPlane, Infrastructure};
        use Prerequisite as Needs;
        let effect = &self.effect;
        let of_pods = if effect.consumes_memory() { MEMORY } else { DISTURBED_PODS };
        let (zone, layer, prerequisite, metrics): (_, _, _, &[&str]) = match &self.target {
            &Target::Zone(zone) => {
                let (prerequisite, metrics): (_, &[&str]) = match effect {
                    ImpairZoneBoundary { .. } => (Needs::None, SLOW_ZONE),
                    Delay(_) => (Needs::Requests, DISTURBED_PODS),
                    ApiEndpointZonalShift => (Needs::None, &["api.availability", "workload.availability"]),
                    ClusterZonalShift => (Needs::None, &["pods.ready.p99_without_room", "workload.availability"]),
                    TaintOutOfService => (Needs::None, LOST_NODES),
                    _ => (Needs::None, LOST_ZONE),
                };
                (Some(zone), Infrastructure, prerequisite, metrics)
            }
            Target::Subnets(disruption) => (Some(disruption.zone), Infrastructure, Needs::None, DISTURBED_PODS),

            Target::Nodes(nodes) => {
                let (prerequisite, metrics): (_, &[&str]) = match effect {
                    Stop | ShutDown | InterruptSpot => (Needs::None, LOST_NODES),
                    Taint(_) => (
                        Needs::None,
                        &["pods.evicted", "workload.recovery", "workload.availability", "pods.pending.end"],
                    ),
                    Delay(_) | PacketLoss(_) => (Needs::Packets, DISTURBED_PODS),
                    StressNode { memory: 0.0, .. } => (Needs::CpuUsage, DISTURBED_PODS),
                    _ => (Needs::None, of_pods),
                };
                (nodes.zone, Infrastructure, prerequisite, metrics)
            }
            Target::Kubelets(nodes) | Target::CurrentAndFutureNodes(nodes) => {
                (nodes.zone, Infrastructure, Needs::None, DISTURBED_PODS)
            }

            Target::Pods(pods) | Target::Volumes(pods) => {
                let prerequisite = match effect {
                    DegradeRequests { .. } => Needs::RequestsTo(pods.deployment),
                    StressContainers(_) if !effect.consumes_memory() => Needs::CpuUsageOrRequestsTo(pods.deployment),
                    Delay(_) | PacketLoss(..1.0) => Needs::PacketsTo(pods.deployment),
                    _ => Needs::None,
                };
                (pods.zone, Application, prerequisite, of_pods)
            }
            &Target::Workload(workload) => match effect {
                DegradeRequests { .. } => (None, Application, Needs::RequestsTo(workload), FAILED_REQUESTS),
                Limit(_) => (None, Application, Needs::StatedRequestsTo(workload), MEMORY),
                _ => (None, Application, Needs::None, MEMORY),
            },
            Target::LoadBalancerController | Target::LoadBalancerHealthChecks => {
                (None, Application, Needs::LoadBalancer, FAILED_REQUESTS)
            }
            Target::Dependency(name) => {
                (None, Application, Needs::CallsTo(name), &["dependency.downtime", "service.time_lost"])
            }
            Target::ClusterDns => match effect {
                Delay(_) => (None, Application, Needs::Lookups, &["dns.delay.worst", "dns.names.failed"]),
                _ => (None, Application, Needs::Lookups, &["dns.names.failed", "dns.delay.worst"]),
            },

            &Target::ApiServer(zone) => (zone, ControlPlane, Needs::None, LOST_API_SERVER),
            Target::EtcdMembers(members) => {
                let zone = if let &EtcdMemberSelector::InZone(zone) = members { Some(zone) } else { None };
                let metrics = if matches!(effect, Stop | Partition) { LOST_ETCD_MEMBER } else { SLOW_ETCD };
                (zone, ControlPlane, Needs::None, metrics)
            }
            Target::EtcdDatabase => (None, ControlPlane, Needs::None, FaultProperties::ETCD_SPACE_METRICS),
            Target::Sts => (None, ControlPlane, Needs::None, FaultProperties::API_ACCESS_METRICS),
            Target::ExternalClient(_) => (None, ControlPlane, Needs::None, &["client.*.outage"]),
            &Target::ControlPlaneInterfaces(zone) => {
                (Some(zone), ControlPlane, Needs::None, FaultProperties::API_ACCESS_METRICS)
            }

            Target::Webhook(_) => match effect {
                Delay(_) => (None, Infrastructure, Needs::None, &["slo.mutating", "api.availability"]),
                _ => (None, Infrastructure, Needs::None, &["workload.availability", "api.availability"]),
            },
            Target::UpstreamDns => (None, Infrastructure, Needs::None, &["dns.names.failed", "pods.image_backoff"]),
            &Target::NatGateways(zone) => (zone, Infrastructure, Needs::None, LOST_EGRESS),
            Target::VpcEndpoint(_) => (None, Infrastructure, Needs::None, LOST_EGRESS),
            Target::AwsApi(_) => (None, Infrastructure, Needs::None, DISTURBED_PODS),
            Target::ImageRegistries => (None, Infrastructure, Needs::PodStarts, DISTURBED_PODS),
            &Target::Ebs(zone) => (zone, Application, Needs::Volumes, DISTURBED_PODS),
            Target::InstanceLaunches(launches) => match effect {
                Delay(_) => (launches.zone, Infrastructure, Needs::Launches, DISTURBED_PODS),
                _ => (launches.zone, Infrastructure, Needs::Launches, &["nodes.limited.capacity"]),
            },
            Target::FargateLaunches => (None, Infrastructure, Needs::FargatePodStarts, DISTURBED_PODS),
            Target::VcpuQuota { .. } => {
                (None, Infrastructure, Needs::Launches, &["nodes.limited.capacity", "pods.pending.end"])
            }
        };
        FaultProperties { zone, layer, prerequisite, metrics }
    }
}
