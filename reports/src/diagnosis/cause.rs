//! The causes that a diagnosis can name. Saved results contain the serialized names, so a released name must not
//! change.

use serde::{Deserialize, Serialize};

/// A setting, limit, client or fault that causes downtime or failed requests. Causes with equal impact are ranked in
/// the order of the variants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Cause {
    /// The workload has one replica.
    SingleReplica,
    /// All replicas run in the failed zone.
    ReplicasInOneZone,
    /// A drain evicts too many replicas at once, because no PodDisruptionBudget prevents it.
    NoDisruptionBudget,
    /// All replicas run on the lost or drained nodes.
    ReplicasOnOneNode,
    /// A PodDisruptionBudget refuses evictions.
    DisruptionBudget,
    /// The rollout's `maxUnavailable`, `maxSurge` or `Recreate` strategy.
    RolloutStrategy,
    /// The time until a node without heartbeats is marked NotReady. Users cannot change this setting on EKS.
    NodeMonitorGracePeriod,
    /// The rate at which unreachable nodes are tainted. Users cannot change this setting on EKS.
    NodeEvictionRate,
    /// `tolerationSeconds` for an unreachable or NotReady node.
    Toleration,
    /// A StatefulSet cannot replace a pod on a failed node until the old pod is deleted.
    StatefulSetPodNotDeleted,
    /// `terminationGracePeriodSeconds` and the preStop hook.
    TerminationGracePeriod,
    /// An EBS volume binds the pod to a zone.
    ZonalVolume,
    /// The time to detach and attach a volume.
    VolumeAttachment,
    /// A `DoNotSchedule` topology spread constraint.
    TopologySpread,
    /// Required pod affinity or anti-affinity.
    PodAffinity,
    /// A node selector, node affinity or missing toleration.
    NodeSelector,
    /// A namespace's ResourceQuota.
    ResourceQuota,
    /// The nodes have no free capacity, and no autoscaler adds nodes.
    NoSpareCapacity,
    /// A node group's maximum size, or a NodePool's limits.
    NodeGroupMaximum,
    /// The node autoscaler is itself down or cannot act.
    AutoscalerUnavailable,
    /// EC2 has no capacity for the allowed instance types, or Fargate has no capacity.
    InstanceCapacity,
    /// An AWS quota or API rate limit.
    AwsQuota,
    /// The usual time to launch a node or Fargate micro-VM.
    NodeLaunchTime,
    /// A subnet has no free IP addresses.
    IpAddresses,
    /// The time to pull an image, which depends on its size.
    ImagePullTime,
    /// A registry is unreachable or throttles pulls.
    ImageRegistry,
    /// The time that containers take to start and pass their probes.
    StartupTime,
    /// A liveness or startup probe kills the container.
    LivenessProbe,
    /// A container is OOM-killed at its limit.
    MemoryLimit,
    /// Pods use more memory than they request, and their node runs out of memory.
    MemoryRequest,
    /// EC2 reclaims Spot Instances.
    SpotInterruption,
    /// The node autoscaler removes or replaces nodes.
    Consolidation,
    /// An Auto Scaling group rebalances its instances across zones.
    ZoneRebalancing,
    /// A container is throttled at its CPU limit.
    CpuLimit,
    /// Pods use more CPU than they request, and their node is saturated.
    NodeCpu,
    /// A burstable instance has no CPU credits left.
    CpuCredits,
    /// The replicas cannot serve the load.
    TooFewReplicas,
    /// A HorizontalPodAutoscaler is at `maxReplicas`.
    HpaMaximum,
    /// A HorizontalPodAutoscaler scales in too early or scales out too late.
    HpaDelay,
    /// Long-lived connections send most requests to a few pods.
    PinnedConnections,
    /// Retries multiply the load.
    RetryStorm,
    /// The time that a pod needs to serve a request.
    ServiceTime,
    /// A terminating pod exits while clients and load balancers still send it requests. A longer preStop hook would
    /// help.
    PreStop,
    /// A rollout proceeds before the load balancer has registered the new pods.
    ReadinessGate,
    /// A pod receives requests before it can serve them, or fails its readiness probe under load.
    ReadinessProbe,
    /// The time that a load balancer takes to detect a dead target.
    HealthCheck,
    /// kube-proxy or another proxy sends requests to dead pods until their endpoints are removed.
    StaleEndpoints,
    /// A load balancer's DNS name still resolves to a failed zone.
    ZoneInDns,
    /// Clients keep connections to a dead peer.
    DeadConnections,
    /// A server's keep-alive timeout is shorter than the idle timeout of the load balancer or client.
    IdleTimeout,
    /// A load balancer closes open connections after its deregistration delay.
    DeregistrationDelay,
    /// A load balancer has not scaled out enough for the traffic.
    LoadBalancerCapacity,
    /// Requests stay in a zone with too few pods: cross-zone load balancing is off, or `trafficDistribution` is set.
    ZonalRouting,
    /// Network round-trip time.
    NetworkLatency,
    /// A node's network bandwidth limit.
    NodeBandwidth,
    /// CoreDNS is down or overloaded.
    ClusterDns,
    /// A dependency is down, and has no standby.
    DependencyOutage,
    /// A dependency fails over.
    DependencyFailover,
    /// Nodes in other zones depend on a NAT gateway that has failed.
    SingleNatGateway,
    /// A private subnet cannot reach an AWS service.
    MissingVpcEndpoint,
    /// The API endpoint's access mode, or its allowed CIDR ranges.
    EndpointAccess,
    /// A security group, network ACL or route blocks a client.
    SecurityGroup,
    /// A client's requests overload the API servers or a priority level.
    ApiClientLoad,
    /// The cluster's own components overload the control plane.
    ControlPlaneCapacity,
    /// A client caches an old address of the API endpoint or of a dependency after the DNS record has changed.
    ClientDnsCache,
    /// Nodes run an older version than the control plane.
    VersionSkew,
    /// Traffic between zones, which AWS charges for.
    CrossZoneTraffic,
    /// The ordinary price of a resource: any line item of the bill other than cross-zone traffic.
    Price,
    /// API servers or etcd members fail over.
    ControlPlaneFailover,
    /// The etcd database is full.
    EtcdQuota,
    /// An admission webhook does not respond, so requests are rejected or delayed.
    AdmissionWebhook,
    /// The scheduler preempts pods to make space for pods with a higher priority.
    Preemption,
    /// A node's disk fills up, and the kubelet evicts pods.
    DiskPressure,
    /// The rate at which the scheduler and the controllers may call the API.
    ControllerRate,
    /// A node group's `updateConfig`, which limits the number of nodes that an update replaces at a time.
    NodeGroupUpdateConfig,
    /// A load balancer has instance targets, which cannot reach pods on Fargate.
    InstanceTargets,
    /// Pods keep the node autoscaler from removing their nodes.
    BlockedScaleDown,
    /// CoreDNS is scaled to zero replicas.
    ScaledToZero,
    /// The time that a load balancer takes to register a new pod and find it healthy.
    TargetRegistration,
    /// A pod has no controller, so nothing replaces it.
    BarePod,
    /// A DaemonSet has lost all the nodes that it runs on.
    DaemonSetNodes,
    /// A primary takes no writes while it cannot renew its lock in the Kubernetes API.
    PrimaryLock,
    /// A load balancer has subnets or targets in only some zones, and those have failed or have no pod.
    LoadBalancerZones,
    /// A pod's memory usage grows until its node runs out, because it has no limit that the node can honor.
    NoMemoryLimit,
    /// A node's root volume is too small for the images and the ephemeral storage of its pods.
    RootVolume,
    /// A pod is evicted because it exceeds its ephemeral storage limit.
    EphemeralStorageLimit,
    /// The zone of a pod's EBS volume is healthy, but has no node and gets none.
    ZoneWithoutNode,
    /// A DaemonSet's pod does not fit on its node, and its priority is too low to preempt other pods.
    DaemonSetPriority,
    /// A container uses nearly all the memory that it can get.
    MemoryMargin,
    /// A container takes nearly as long to start as its startup or liveness probe allows.
    StartupMargin,
    /// A container was recently OOM-killed in the real cluster.
    OomKill,
    /// A container keeps crashing in the real cluster.
    CrashLoop,
    /// A kubelet has recently evicted pods in the real cluster.
    Evicted,
    /// The injected fault itself, as opposed to a setting that made the fault's effect worse.
    Fault,
    /// Any other cause. A cause name that this ekssim version does not know also deserializes to this variant.
    #[serde(other)]
    Other,
}

impl Cause {
    /// Returns the serialized name, such as `single-replica`.
    pub fn name(self) -> String {
        serde_json::to_value(self).ok().and_then(|name| name.as_str().map(str::to_owned)).unwrap_or_default()
    }

    /// Returns a short label for a table cell.
    pub fn label(self) -> String {
        let label = match self {
            Cause::SingleReplica => "single replica",
            Cause::PrimaryLock => "lock in the Kubernetes API",
            Cause::BarePod => "pod without a controller",
            Cause::DaemonSetNodes => "DaemonSet on too few nodes",
            Cause::DaemonSetPriority => "DaemonSet priority too low",
            Cause::ZoneWithoutNode => "no node in the volume's zone",
            Cause::ReplicasInOneZone => "all replicas in one zone",
            Cause::ReplicasOnOneNode => "all replicas on the affected nodes",
            Cause::NoDisruptionBudget => "no PodDisruptionBudget",
            Cause::DisruptionBudget => "PodDisruptionBudget",
            Cause::StatefulSetPodNotDeleted => "StatefulSet pod on a failed node",
            Cause::ZonalVolume => "EBS volume in the failed zone",
            Cause::ResourceQuota => "ResourceQuota",
            Cause::AwsQuota => "AWS quota",
            Cause::IpAddresses => "no free IP addresses",
            Cause::InstanceCapacity => "no instance capacity",
            Cause::MemoryLimit => "OOM-killed at its limit",
            Cause::MemoryRequest => "uses more memory than it requests",
            Cause::NoMemoryLimit => "no effective memory limit",
            Cause::RootVolume => "root volume too small",
            Cause::SpotInterruption => "Spot interruption",
            Cause::SingleNatGateway => "NAT gateway has failed",
            Cause::MissingVpcEndpoint => "missing VPC endpoint",
            Cause::CpuLimit => "CPU limit",
            Cause::NodeCpu => "node CPU saturated",
            Cause::CpuCredits => "no CPU credits",
            Cause::HpaMaximum => "HPA at maxReplicas",
            Cause::HpaDelay => "HPA scales too late",
            Cause::PreStop => "preStop too short",
            Cause::ZoneInDns => "failed zone still in DNS",
            Cause::ClusterDns => "CoreDNS",
            Cause::ApiClientLoad => "API overloaded by a client",
            Cause::ClientDnsCache => "cached API address",
            Cause::InstanceTargets => "instance targets on Fargate",
            Cause::LoadBalancerZones => "load balancer in too few zones",
            Cause::BlockedScaleDown => "pods block scale-down",
            Cause::OomKill => "recent OOM kill",
            Cause::Fault => "the fault itself",
            _ => return self.name().replace('-', " "),
        };
        label.to_owned()
    }
}
