//! The one form in which the engine, the reports and the studies read a fault: a target, an effect and a duration.
//!
//! A model stores faults in public enums, which have one or more variants for each combination of target and effect, and
//! in side tables. `spec/compile_steps.rs` translates those, and `StepSpec::fault` gives the result. `properties`
//! describes each kind, and `engine/faults` applies it.

// The variants and fields that have no comment are named after what they are.
#![allow(missing_docs)]

mod properties;

use crate::ids::GroupId;
use crate::objects::SubnetDisruption;
use crate::plan::{AwsService, Change, NodeChoice, Offering, PodChoice, Taint, ZoneId};
use crate::quantity::Resources;
pub use properties::{FaultProperties, Layer, Prerequisite};
use sim_kernel::{Distribution, SimDuration, SimTime};

/// A scheduled fault or planned change.
#[derive(Clone, Debug)]
pub(crate) struct FaultOrChange {
    pub start: SimTime,
    pub action: Action,
    /// Whether the step is a fault, rather than an operator's decision.
    pub is_fault: bool,
    /// Whether the step is a write to the Kubernetes API, and so has to wait for an API server.
    pub is_api_write: bool,
    /// The step's description in the timeline, without its duration.
    pub summary: String,
    /// The same text as `summary`, followed by the duration.
    pub description: String,
}

/// The action that a [`FaultOrChange`] performs.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Action {
    /// A fault, or an operator's countermeasure that is undone after a time, such as a zonal shift.
    Fault(Fault),
    /// A change that is never undone, such as a rollout.
    Change(Change),
}

/// An effect on a target for some time.
#[derive(Clone, Debug, PartialEq)]
pub struct Fault {
    pub target: Target,
    pub effect: Effect,
    /// The duration. `None` means that a reversible effect is permanent, and that any other
    /// effect is instantaneous.
    pub duration: Option<SimDuration>,
}

/// The target of a fault. Indices refer to the plan's lists.
#[derive(Clone, Debug, PartialEq)]
pub enum Target {
    // The following targets are resolved to specific objects when the fault begins. Nodes or pods that replace those
    // objects later are not affected.
    Nodes(NodeChoice),
    Kubelets(NodeChoice),
    Pods(PodChoice),
    /// The volumes of the selected pods. The fault also affects any pod that mounts one of these volumes later.
    Volumes(PodChoice),
    /// The API server in a zone; `None` selects the one that hosts the kube-controller-manager leader.
    ApiServer(Option<ZoneId>),
    EtcdMembers(EtcdMemberSelector),

    // The following targets are not resolved when the fault begins.
    Zone(ZoneId),
    /// Subnets of one zone, with everything that is in them or is launched in them later.
    Subnets(SubnetDisruption),
    /// A random selection of the matching nodes, including nodes that join later. Each node is selected with
    /// probability `NodeChoice::share`.
    CurrentAndFutureNodes(NodeChoice),
    /// All pods of a workload, including those that start later.
    Workload(usize),
    /// An external API client: an administrator or a CI system.
    ExternalClient(usize),
    Webhook(usize),
    EtcdDatabase,
    ClusterDns,
    /// The VPC's DNS resolver.
    UpstreamDns,
    /// The NAT gateway in a zone; `None` for all gateways.
    NatGateways(Option<ZoneId>),
    /// The network interfaces that EKS owns in a zone.
    ControlPlaneInterfaces(ZoneId),
    VpcEndpoint(AwsService),
    /// The regional API of an AWS service.
    AwsApi(AwsService),
    Sts,
    /// The image registries on the internet.
    ImageRegistries,
    /// The EBS operations that create, attach and detach volumes in a zone; `None` for all zones.
    Ebs(Option<ZoneId>),
    /// EC2 instance launches that match a filter.
    InstanceLaunches(LaunchFilter),
    /// The launches of Fargate micro-VMs.
    FargateLaunches,
    /// The account's quota of vCPUs for Spot or for On-Demand instances.
    VcpuQuota {
        spot: bool,
    },
    LoadBalancerController,
    /// The health checks of all load balancers that carry application traffic.
    LoadBalancerHealthChecks,
    /// A database or another service outside the cluster, by name.
    Dependency(String),
}

/// The etcd members that a fault targets. The leader and the followers are determined when the fault begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EtcdMemberSelector {
    Leader,
    /// The first running member that is not the leader.
    Follower,
    InZone(ZoneId),
    All,
}

/// A filter for instance launches. The default matches all.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct LaunchFilter {
    pub zone: Option<ZoneId>,
    pub group: Option<GroupId>,
    pub instance_type: Option<String>,
    pub only_spot: bool,
}

/// The effect of a fault. All fractions are between 0 and 1.
#[derive(Clone, Debug, PartialEq)]
pub enum Effect {
    /// The target stops responding, without notifying its peers.
    Stop,
    /// Instances are stopped through the EC2 API. They shut down their operating system, and EC2 reports their state.
    ShutDown,
    /// The target crashes once and starts again by itself. A dependency fails over.
    Restart,
    /// The target crashes at every start.
    CrashLoop,
    /// The target is removed. For a pod, `grace` overrides its grace period.
    Terminate {
        grace: Option<SimDuration>,
    },
    /// EC2 interrupts Spot Instances. If the fault has a duration, EC2 first sends a rebalance recommendation, and
    /// sends the interruption notice when that duration has passed.
    InterruptSpot,
    /// No I/O completes on the target's disk.
    StallDisk,
    /// etcd members are defragmented one at a time. See [`crate::objects::EtcdDefragmentation`].
    Defragment {
        per_member: Option<SimDuration>,
    },

    /// Each round trip or operation is delayed by this duration.
    Delay(SimDuration),
    /// This fraction of round trips loses a packet.
    PacketLoss(f64),
    /// This fraction of calls fails immediately.
    ErrorRate(f64),
    /// The target runs, but is partitioned from its peers. The kubelet's probes still reach a pod.
    Partition,
    /// A zone is partitioned from the other zones, but not from the internet.
    PartitionFromZones,
    /// Each message into or out of a zone is delayed, and may be lost.
    ImpairZoneBoundary {
        latency: Distribution,
        loss: f64,
    },
    /// The pods take `slowdown` times as long to process a request, and add `delay` to each response. They also fail
    /// the fraction `errors` of requests with HTTP 500.
    DegradeRequests {
        slowdown: f64,
        delay: SimDuration,
        errors: f64,
    },

    /// A process in each container uses these resources, until that container ends.
    StressContainers(Resources),
    /// A process outside all pods uses these fractions of a node's allocatable resources.
    StressNode {
        cpu: f64,
        memory: f64,
    },
    /// Containers use more memory every minute, until a rollout replaces their pod template.
    LeakMemory {
        mib_per_minute: u64,
        up_to_mib: Option<u64>,
    },
    /// The root disk is filled to this fraction.
    FillDisk(f64),
    /// An fsync takes a time drawn from the distribution, multiplied by `times`. See
    /// [`crate::plan::StorageChange::SlowDisk`].
    SlowFsync {
        distribution: Option<Distribution>,
        times: u32,
    },
    /// A client creates large objects at this rate.
    CreateObjects {
        per_second: u32,
        object_bytes: u32,
    },
    /// A limit whose meaning depends on the target. For a quota, it is the number of vCPUs. For a workload, it is the
    /// number of requests in flight above which a container is OOM-killed.
    Limit(u64),

    Taint(Taint),
    /// New instances never register as nodes, even after the fault has ended.
    NeverJoin,
    /// New nodes register, but their network never becomes ready, even after the fault has ended.
    NeverInitialise,
    /// The API servers reject the target's credentials. The rejections start at a random time, at most `within` after
    /// the fault begins.
    RevokeCredentials {
        within: SimDuration,
    },

    /// AWS shifts the API endpoint's traffic away from a zone.
    ApiEndpointZonalShift,
    /// An administrator starts a zonal shift of the cluster away from a zone.
    ClusterZonalShift,
    /// An administrator adds the out-of-service taint to a zone's NotReady nodes.
    TaintOutOfService,
}

impl FaultOrChange {
    /// Returns whether the step is a fault that can make the launch of an instance fail.
    pub fn restricts_launches(&self) -> bool {
        let Action::Fault(fault) = &self.action else { return false };
        matches!(fault.target, Target::InstanceLaunches(_) | Target::VcpuQuota { .. } | Target::AwsApi(AwsService::Ec2))
    }
}

impl Fault {
    /// Returns whether the fault stays active for some time, rather than being instantaneous.
    pub(crate) fn lasts(&self) -> bool {
        self.effect.is_reversible() || self.duration.is_some()
    }

    /// Returns the target and the effect, for matching on both.
    pub fn parts(&self) -> (&Target, &Effect) {
        (&self.target, &self.effect)
    }

    /// Returns the workload whose pods or volumes are the only target.
    pub fn workload(&self) -> Option<usize> {
        match &self.target {
            Target::Pods(pods) | Target::Volumes(pods) => Some(pods.deployment),
            Target::Workload(workload) => Some(*workload),
            _ => None,
        }
    }

    /// Returns whether the fault delays or drops the packets of pods, nodes or a whole zone, which keep running.
    pub(crate) fn impairs_packets(&self) -> bool {
        matches!(
            self.parts(),
            (Target::Pods(_) | Target::Nodes(_), Effect::Delay(_) | Effect::PacketLoss(_) | Effect::Partition)
                | (Target::Zone(_), Effect::Delay(_))
        )
    }
}

impl Effect {
    /// The effect of a complete outage, in which every call fails.
    pub const OUTAGE: Effect = Effect::ErrorRate(1.0);

    /// Returns whether the end of the fault reverts the effect.
    pub(crate) fn is_reversible(&self) -> bool {
        use Effect::{Defragment, InterruptSpot, LeakMemory, Restart, Terminate};
        !matches!(self, Restart | Terminate { .. } | InterruptSpot | LeakMemory { .. } | Defragment { .. })
    }

    /// Returns whether the effect makes pods or nodes use memory that no pod has requested.
    pub(crate) fn consumes_memory(&self) -> bool {
        match self {
            Effect::StressContainers(uses) => uses.memory_mib > 0,
            Effect::StressNode { memory, .. } => *memory > 0.0,
            _ => false,
        }
    }

    /// Returns whether the effect makes pods or nodes use CPU that no pod has requested.
    pub fn consumes_cpu(&self) -> bool {
        match self {
            Effect::StressContainers(uses) => uses.milli_cpu > 0,
            Effect::StressNode { cpu, .. } => *cpu > 0.0,
            _ => false,
        }
    }
}

impl LaunchFilter {
    /// Returns whether the filter matches a launch of `offering` by the node group `group` in `zone`.
    pub(crate) fn matches(&self, group: GroupId, zone: ZoneId, offering: &Offering) -> bool {
        (offering.spot || !self.only_spot)
            && self.instance_type.as_ref().is_none_or(|required| *required == offering.instance_type)
            && self.matches_group_and_zone(group, zone)
    }

    /// Returns whether the filter matches a node group and a zone. The instance type and capacity type are ignored.
    pub(crate) fn matches_group_and_zone(&self, group: GroupId, zone: ZoneId) -> bool {
        self.zone.is_none_or(|required| required == zone) && self.group.is_none_or(|required| required == group)
    }
}
