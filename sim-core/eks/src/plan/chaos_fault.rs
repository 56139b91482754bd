//! Chaos experiment faults. They target nodes, pods, or the services that the cluster depends on.

mod description;

use crate::plan::{AwsService, FaultTargets, NodeChoice, PodChoice, ZoneId};
use crate::quantity::Resources;
use serde::{Deserialize, Serialize};
use sim_kernel::SimDuration;

/// A chaos experiment fault. It targets nodes, pods, or a service that the cluster depends on, such as DNS or an AWS
/// API.
///
/// A `usize` field is an index into the plan's `clients`, `webhooks` or `deployments`. Fractions range from 0 to 1.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ChaosFault {
    /// The VPC resolver drops all queries for names outside the cluster.
    UpstreamDnsLoss,
    /// All calls to the regional API of an AWS service fail. Running resources are unaffected.
    AwsOutage(AwsService),
    /// Public image registries are down.
    RegistryOutage,
    /// The time from an instance's launch to its kubelet's start grows by this duration.
    SlowLaunch(SimDuration),
    /// Instances launched during the fault never register as nodes, even after the fault ends.
    NeverJoins(NodeChoice),
    /// Nodes launched during the fault register, but their pod network never comes up, even after the fault ends.
    NeverInitialises(NodeChoice),
    /// Instances are terminated without a drain.
    Termination(NodeChoice),
    /// Kubelets stop, but their containers keep running.
    KubeletStop(NodeChoice),
    /// The API servers reject the nodes' credentials. For each node, the rejections begin at a random time within the
    /// given duration from the start of the fault.
    NodeCredentials(NodeChoice, SimDuration),
    /// The API servers reject the IAM role of an external client, given as an index into [`crate::Plan::clients`].
    RevokedRole(usize),
    /// EBS create, attach and detach operations are delayed by this duration. If the zone is `None`, all zones are
    /// affected.
    SlowVolumes(Option<ZoneId>, SimDuration),
    /// EBS create, attach and detach operations hang. If the zone is `None`, all zones are affected.
    StuckVolumes(Option<ZoneId>),
    /// Pods are deleted with their normal grace period, bypassing PodDisruptionBudgets.
    PodKill(PodChoice),
    /// Containers are killed once; their kubelets restart them.
    ContainerKill(PodChoice),
    /// Containers crash, and crash again at each restart while the fault lasts.
    CrashLoop(PodChoice),
    /// An admission webhook's responses are delayed by this duration.
    SlowWebhook(usize, SimDuration),
    /// Instances stop responding, and restart when the fault ends.
    Stop(NodeChoice),
    /// Instances reboot without a drain or a graceful shutdown.
    Reboot(NodeChoice),
    /// Each round trip to or from the targets is delayed by this duration.
    Latency(FaultTargets, SimDuration),
    /// Packets to or from the targets are lost. The `f64` is the fraction of round trips that lose a packet.
    PacketLoss(FaultTargets, f64),
    /// All packets to and from the targets are dropped. Kubelets still reach their own pods, but partitioned nodes
    /// cannot reach the API server.
    Partition(FaultTargets),
    /// Pods drop all packets to the port on which they serve requests, including the kubelet's probes.
    PortBlackhole(PodChoice),
    /// Each round trip of a request within the zone is delayed by this duration.
    SlowZone(ZoneId, SimDuration),
    /// A stress process in each container consumes the given CPU and memory. The process exits when the container does.
    PodStress(PodChoice, Resources),
    /// A stress process on the node, outside all pods, consumes CPU and memory.
    NodeStress {
        /// The target nodes.
        nodes: NodeChoice,
        /// The CPU demand, as a fraction of the allocatable CPU.
        cpu: f64,
        /// The memory usage, as a fraction of the allocatable memory.
        memory: f64,
    },
    /// A workload's containers are OOM-killed whenever they have too many requests in flight.
    OomUnderLoad {
        /// The workload's index in [`crate::Plan::deployments`].
        deployment: usize,
        /// The maximum number of active and queued requests that a container can have without being OOM-killed.
        in_flight: u32,
    },
    /// Pods respond slowly or with errors, but their probes pass.
    HttpFault {
        /// The target pods.
        pods: PodChoice,
        /// The fraction of requests that fail with HTTP 500.
        abort: f64,
        /// The delay added to the pods' responses.
        delay: SimDuration,
    },
    /// This fraction of the cluster DNS queries is dropped.
    DnsLoss(f64),
    /// This fraction of the cluster DNS lookups fails immediately, as with SERVFAIL.
    DnsErrors(f64),
    /// Cluster DNS responses are delayed by this duration.
    SlowDns(SimDuration),
    /// The nodes' root disks are filled to this fraction.
    DiskFill(NodeChoice, f64),
    /// All I/O on the volumes of these pods is paused. Any pod that uses such a volume hangs.
    PausedVolumes(PodChoice),
    /// The volumes of these pods are detached outside of Kubernetes. Any pod that uses such a volume crashes.
    DetachedVolumes(PodChoice),
    /// This fraction of the calls to an AWS service's regional API fails, even after the SDK's retries.
    AwsErrors(AwsService, f64),
    /// EC2 refuses launches that would exceed a quota.
    VcpuQuota {
        /// `true` if the quota applies to Spot Instances, `false` if it applies to On-Demand Instances.
        spot: bool,
        /// The limit on the total vCPUs of the cluster's instances.
        vcpus: u64,
    },
}

impl ChaosFault {
    /// Whether the fault is instantaneous.
    pub fn is_momentary(self) -> bool {
        matches!(self, Self::Termination(_) | Self::Reboot(_) | Self::PodKill(_) | Self::ContainerKill(_))
    }

    /// Returns the nodes or pods that the fault selects when it starts. Returns `None` if the fault targets no nodes or
    /// pods, or if it affects nodes only later, as [`ChaosFault::NeverJoins`] does.
    pub(crate) fn victims(mut self) -> Option<FaultTargets> {
        match self {
            Self::NeverJoins(_) | Self::NeverInitialises(_) | Self::NodeCredentials(..) => None,
            _ => {
                self.nodes_mut().copied().map(FaultTargets::Nodes).or(self.pods_mut().copied().map(FaultTargets::Pods))
            }
        }
    }

    /// Returns a mutable reference to the zone that the fault is limited to, if any.
    pub(super) fn zone_mut(&mut self) -> Option<&mut ZoneId> {
        let targets_nodes = self.nodes_mut().is_some();
        match self {
            Self::SlowVolumes(zone, _) | Self::StuckVolumes(zone) => zone.as_mut(),
            Self::SlowZone(zone, _) => Some(zone),
            _ if targets_nodes => self.nodes_mut()?.zone.as_mut(),
            _ => self.pods_mut()?.zone.as_mut(),
        }
    }

    fn nodes_mut(&mut self) -> Option<&mut NodeChoice> {
        match self {
            Self::NeverJoins(nodes)
            | Self::NeverInitialises(nodes)
            | Self::Termination(nodes)
            | Self::Stop(nodes)
            | Self::Reboot(nodes)
            | Self::KubeletStop(nodes)
            | Self::NodeCredentials(nodes, _)
            | Self::NodeStress { nodes, .. }
            | Self::DiskFill(nodes, _)
            | Self::Latency(FaultTargets::Nodes(nodes), _)
            | Self::PacketLoss(FaultTargets::Nodes(nodes), _)
            | Self::Partition(FaultTargets::Nodes(nodes)) => Some(nodes),
            _ => None,
        }
    }

    fn pods_mut(&mut self) -> Option<&mut PodChoice> {
        match self {
            Self::PodKill(pods)
            | Self::ContainerKill(pods)
            | Self::CrashLoop(pods)
            | Self::PortBlackhole(pods)
            | Self::PodStress(pods, _)
            | Self::HttpFault { pods, .. }
            | Self::PausedVolumes(pods)
            | Self::DetachedVolumes(pods)
            | Self::Latency(FaultTargets::Pods(pods), _)
            | Self::PacketLoss(FaultTargets::Pods(pods), _)
            | Self::Partition(FaultTargets::Pods(pods)) => Some(pods),
            _ => None,
        }
    }
}
