//! Faults of what a cluster depends on, and of single nodes and pods: the vocabulary of chaos experiments.

mod description;

use crate::plan::{AwsService, NodeChoice, PodChoice, Victims, ZoneId};
use crate::quantity::Resources;
use serde::{Deserialize, Serialize};
use sim_kernel::SimDuration;

/// What fails. Indices are those of the plan's lists; shares are 0 to 1.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Disturbance {
    /// The VPC's resolver answers no query for a name outside the cluster.
    UpstreamDnsLoss,
    /// The regional API of an AWS service fails every call; what runs is not touched.
    AwsOutage(AwsService),
    /// The registries on the internet serve no image.
    RegistryOutage,
    /// Instances take so much longer from their launch to their kubelet's start.
    SlowLaunch(SimDuration),
    /// New instances never register, not even after the fault.
    NeverJoins(NodeChoice),
    /// New nodes register, but their network never comes up, not even after the fault.
    NeverInitialises(NodeChoice),
    /// Instances are terminated without a drain.
    Termination(NodeChoice),
    /// Kubelets stop; their containers run on.
    KubeletStop(NodeChoice),
    /// The API servers refuse the credentials of nodes, each from a moment that is drawn within this time.
    NodeCredentials(NodeChoice, SimDuration),
    /// The API servers refuse the IAM role of a client.
    RevokedRole(usize),
    /// EBS takes so much longer to create, attach and detach volumes, in a zone or everywhere.
    SlowVolumes(Option<ZoneId>, SimDuration),
    /// EBS creates, attaches and detaches no volume, in a zone or everywhere.
    StuckVolumes(Option<ZoneId>),
    /// Pods are deleted with their usual grace, whatever their disruption budget says.
    PodKill(PodChoice),
    /// Containers are killed once; their kubelets restart them.
    ContainerKill(PodChoice),
    /// Containers crash, and crash again at each restart while the fault lasts.
    CrashLoop(PodChoice),
    /// An admission webhook takes so much longer.
    SlowWebhook(usize, SimDuration),
    /// Instances stop silently, and start again when the fault ends.
    Stop(NodeChoice),
    /// Instances reboot without a drain or a graceful shutdown.
    Reboot(NodeChoice),
    /// Each round trip to or from some pods takes so much longer.
    Latency(Victims, SimDuration),
    /// This share of the round trips to or from some pods loses a packet.
    PacketLoss(Victims, f64),
    /// No packet passes. Kubelets still reach their own pods; those of partitioned nodes lose the API server.
    Partition(Victims),
    /// Pods drop all packets to the port that they serve, the kubelet's probes included.
    PortBlackhole(PodChoice),
    /// Each round trip of a request that stays inside a zone takes so much longer.
    SlowZone(ZoneId, SimDuration),
    /// A process in each container wants so much CPU and memory. It ends with the container.
    PodStress(PodChoice, Resources),
    /// A process outside all pods takes CPU and memory.
    NodeStress {
        /// Where.
        nodes: NodeChoice,
        /// The share of the allocatable CPU that it wants.
        cpu: f64,
        /// The share of the allocatable memory that it takes.
        memory: f64,
    },
    /// Any container of a workload runs out of memory when it holds too many requests.
    OomUnderLoad {
        /// The workload.
        deployment: usize,
        /// The most requests that a container survives, in service and queued.
        in_flight: u32,
    },
    /// Pods answer late, or with errors; their probes pass.
    HttpFault {
        /// Which.
        pods: PodChoice,
        /// The share of requests that end in a 500.
        abort: f64,
        /// The added delay.
        delay: SimDuration,
    },
    /// This share of the queries to the cluster's DNS gets no answer.
    DnsLoss(f64),
    /// This share of the look-ups in the cluster fails at once, as with SERVFAIL.
    DnsErrors(f64),
    /// The cluster's DNS answers so much later.
    SlowDns(SimDuration),
    /// The root disks of nodes are full to this share.
    DiskFill(NodeChoice, f64),
    /// The volumes of these pods complete no I/O: any pod that uses one hangs.
    PausedVolumes(PodChoice),
    /// The volumes of these pods are detached behind Kubernetes' back: any pod that uses one crashes.
    DetachedVolumes(PodChoice),
    /// The regional API of an AWS service fails this share of the calls, after the SDK's own retries.
    AwsErrors(AwsService, f64),
    /// EC2 refuses launches that would exceed a quota.
    VcpuQuota {
        /// Whether it is the quota of Spot instances, or that of On-Demand ones.
        spot: bool,
        /// The vCPUs that the cluster's instances may have together.
        vcpus: u64,
    },
}

impl Disturbance {
    /// Whether it happens at one moment, and has no end.
    pub fn is_momentary(self) -> bool {
        matches!(self, Self::Termination(_) | Self::Reboot(_) | Self::PodKill(_) | Self::ContainerKill(_))
    }

    /// The nodes or pods that it draws when it begins, if it draws any.
    pub fn victims(mut self) -> Option<Victims> {
        match self {
            Self::NeverJoins(_) | Self::NeverInitialises(_) | Self::NodeCredentials(..) => None,
            _ => self.nodes_mut().copied().map(Victims::Nodes).or(self.pods_mut().copied().map(Victims::Pods)),
        }
    }

    /// Whether it can make requests slow without failing them.
    pub fn slows_requests(self) -> bool {
        match self {
            Self::Latency(..) | Self::PacketLoss(..) | Self::SlowZone(..) | Self::DnsLoss(_) | Self::SlowDns(_) => true,
            Self::HttpFault { delay, .. } => delay > SimDuration::ZERO,
            Self::PodStress(_, uses) => uses.milli_cpu > 0,
            Self::NodeStress { cpu, .. } => cpu > 0.0,
            _ => false,
        }
    }

    /// Whether it makes pods or nodes use memory that no pod has requested.
    pub fn takes_memory(self) -> bool {
        match self {
            Self::PodStress(_, uses) => uses.memory_mib > 0,
            Self::NodeStress { memory, .. } => memory > 0.0,
            Self::OomUnderLoad { .. } => true,
            _ => false,
        }
    }

    /// The zone that it is confined to.
    pub(super) fn zone_mut(&mut self) -> Option<&mut ZoneId> {
        let is_of_nodes = self.nodes_mut().is_some();
        match self {
            Self::SlowVolumes(zone, _) | Self::StuckVolumes(zone) => zone.as_mut(),
            Self::SlowZone(zone, _) => Some(zone),
            _ if is_of_nodes => self.nodes_mut()?.zone.as_mut(),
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
            | Self::Latency(Victims::Nodes(nodes), _)
            | Self::PacketLoss(Victims::Nodes(nodes), _)
            | Self::Partition(Victims::Nodes(nodes)) => Some(nodes),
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
            | Self::Latency(Victims::Pods(pods), _)
            | Self::PacketLoss(Victims::Pods(pods), _)
            | Self::Partition(Victims::Pods(pods)) => Some(pods),
            _ => None,
        }
    }
}
