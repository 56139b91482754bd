//! The table of causes: one row for each kind of weakness. The order ranks causes of equal impact.
//!
//! Results and limits files store the names, so a released name must not change.

use super::RemedyId::*;
use super::Trait::*;
use super::{Area, CauseInfo, Role};
use serde::{Deserialize, Serialize};

/// Defines [`Cause`] and [`Cause::info`] from rows of the form `Variant(name, area, role) { fields of CauseInfo }`.
macro_rules! causes {
    ($($(#[$attribute:meta])* $variant:ident($name:literal, $area:ident, $role:ident) {
        meaning: $meaning:literal, fix: $fix:literal, remedies: $remedies:expr, $($field:ident: $value:expr,)*
    })*) => {
        /// A setting, limit, client or fault that causes downtime or failed requests. Causes with equal impact are
        /// ranked in the order of the variants. A name that this version does not know deserializes to `Other`.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        #[non_exhaustive]
        pub enum Cause {
            $(#[doc = $meaning] #[serde(rename = $name)] $(#[$attribute])* $variant,)*
        }

        /// All causes, in the order of the table.
        pub const CAUSES: &[Cause] = &[$(Cause::$variant),*];

        impl Cause {
            /// Returns the cause's row of the table.
            pub fn info(self) -> &'static CauseInfo {
                match self {
                    $(Cause::$variant => &const {
                        CauseInfo {
                            $($field: $value,)*
                            ..CauseInfo::new($name, Area::$area, Role::$role, $meaning, $fix, $remedies)
                        }
                    },)*
                }
            }
        }
    };
}

const SPREAD_FIELDS: &[&str] = &["topologySpreadConstraints", "podAntiAffinity"];

causes! {
    SingleReplica("single-replica", Replicas, Root) {
        meaning: "The workload has one pod. A failure or drain of its node takes it down until a replacement is \
            Ready.",
        fix: "Run 2 replicas in different zones, if the software can run twice. If it cannot, raise its limit or \
            accept the weakness.",
        remedies: &[SecondReplica, SecondReplicaOnFargate, ThreeVoters, Standby],
        traits: &[IndependentOfNodes, NeedsReplicas, DependsOnReplicas],
        fields: &["replicas"],
        obstacle: "A StatefulSet, a database or a pod with a volume must replicate its data before it can run a second \
            replica",
    }
    ReplicasInOneZone("replicas-in-one-zone", Replicas, Root) {
        meaning: "All replicas can run in one zone, so that zone's failure takes them down together. The scheduler's \
            default spread is only a preference.",
        fix: "Add a topology spread constraint on `topology.kubernetes.io/zone`, and remove any fixed zone. \
            `matchLabelKeys: [pod-template-hash]` makes it last. With Karpenter, use `ScheduleAnyway`. A spread moves no running pod and no volume.",
        remedies: &[RemoveZoneConstraint, PreferredZoneSpread, ZoneSpread, ThreeVoters, NodesInAllZones],
        label: "all replicas in one zone",
        traits: &[DependsOnReplicas],
        fields: SPREAD_FIELDS,
    }
    TwoZones("two-zones", Replicas, Root) {
        meaning: "The nodes are in two zones, so a zone's failure takes half of the replicas, however they are spread.",
        fix: "Add a third zone, which `--try three-zones` prices, or run enough replicas to do without half of them.",
        remedies: &[NodesInAllZones, MoreReplicas],
    }
    NoDisruptionBudget("no-disruption-budget", Rollouts, Root) {
        meaning: "No PodDisruptionBudget covers the workload, so a drain can evict all its replicas at once.",
        fix: "Add a PodDisruptionBudget with `maxUnavailable: 1`. Drains then take longer.",
        remedies: &[AddDisruptionBudget],
        label: "no PodDisruptionBudget",
        traits: &[FixedByDraining, DependsOnReplicas],
        fields: &["PodDisruptionBudget"],
    }
    ReplicasOnOneNode("replicas-on-one-node", Replicas, Root) {
        meaning: "All replicas can run on the nodes that fail or are drained.",
        fix: "Run a replica in every zone, each on its own node. Replicas that share an EBS volume need a volume each first.",
        remedies: &[PreferredZoneSpread, ZoneSpread, NodeSpread, ThreeVoters],
        label: "all replicas on the affected nodes",
        traits: &[DependsOnReplicas],
        fields: SPREAD_FIELDS,
    }
    DisruptionBudget("disruption-budget", Rollouts, Root) {
        meaning: "A PodDisruptionBudget refuses evictions, so drains wait and node upgrades can fail.",
        fix: "Allow one disruption, with `maxUnavailable: 1` or one more replica. If unready pods block the drain, set \
            `unhealthyPodEvictionPolicy: AlwaysAllow`.",
        remedies: &[Standby, SecondReplica, AlwaysEvictUnhealthyPods, LooserDisruptionBudget],
        label: "PodDisruptionBudget",
        fields: &["PodDisruptionBudget", "replicas"],
        traits: &[DependsOnReplicas],
    }
    RolloutStrategy("rollout-strategy", Rollouts, Root) {
        meaning: "The update strategy stops too many pods at once, or keeps the rollout from finishing.",
        fix: "Use `RollingUpdate` with `maxUnavailable: 0` and a `maxSurge` of at least 1, if two versions may run \
            together. A ReadWriteOnce volume needs `maxSurge: 0`.",
        remedies: &[ZeroMaxUnavailable, FasterRollout, Recreate, ParallelPodManagement],
        fields: &["strategy"],
        traits: &[DependsOnReplicas],
    }
    NodeMonitorGracePeriod("node-monitor-grace-period", Replacement, Root) {
        meaning: "Kubernetes waits for missed heartbeats before it marks a node NotReady. Until then, its pods stay \
            endpoints.",
        fix: "EKS does not let you change this time. Keep replicas on other nodes, and let clients retry.",
        remedies: &[],
        obstacle: "EKS manages this setting, and you cannot change it",
        traits: &[DependsOnReplicas],
    }
    NodeEvictionRate("node-eviction-rate", Replacement, Root) {
        meaning: "Kubernetes taints unreachable nodes at a limited rate, and more slowly when much of a zone is \
            unhealthy.",
        fix: "EKS does not let you change this rate. Keep enough replicas in the other zones.",
        remedies: &[],
        obstacle: "EKS manages this setting, and you cannot change it",
        traits: &[DependsOnReplicas],
    }
    Toleration("toleration", Replacement, Root) {
        meaning: "Pods stay on an unreachable node for `tolerationSeconds`, by default 5 minutes, before they are \
            replaced.",
        fix: "Tolerate `node.kubernetes.io/unreachable` and `not-ready` for 30 s, if the pod may briefly run twice.",
        remedies: &[ShorterToleration],
        fields: &["tolerations"],
        traits: &[DependsOnReplicas],
    }
    StatefulSetPodNotDeleted("stateful-set-pod-not-deleted", Replacement, Root) {
        meaning: "A StatefulSet replaces a pod only once it is deleted, and the kubelet of a failed node cannot \
            confirm that.",
        fix: "Enable node auto repair, or mark the node out of service once you know that it is off.",
        remedies: &[NodeAutoRepair],
        label: "StatefulSet pod on a failed node",
        obstacle: "Kubernetes replaces such a pod only after its node is deleted or tainted \
            node.kubernetes.io/out-of-service",
        traits: &[DependsOnReplicas],
    }
    TerminationGracePeriod("termination-grace-period", Rollouts, Root) {
        meaning: "The grace period ends before the pod has finished its requests, or is so long that it delays the \
            replacement.",
        fix: "Set `terminationGracePeriodSeconds` to the preStop hook plus the time that the application needs to \
            stop.",
        remedies: &[ShorterGracePeriod, PreStop],
        traits: &[FixedByDraining],
        fields: &["terminationGracePeriodSeconds"],
    }
    ZonalVolume("zonal-volume", Replacement, Root) {
        meaning: "The pod's EBS volume is in the failed zone, so the pod cannot start anywhere else.",
        fix: "Replicate the data to another zone in the application, or use regional storage.",
        remedies: &[ThreeVoters, Standby, ThirdZone],
        label: "EBS volume in the failed zone",
        traits: &[WaitsForLostNode, DependsOnReplicas],
        obstacle: "An EBS volume cannot move to another zone. Replicate the data in the application, or move it to EFS \
            or a Multi-AZ database",
    }
    VolumeAttachment("volume-attachment", Replacement, Root) {
        meaning: "The replacement pod waits until its volume is detached from the old node and attached to the new \
            one.",
        fix: "Keep a replica with its own volume. For a rollout on a ReadWriteOnce claim, use `maxSurge: 0`.",
        remedies: &[Recreate],
        obstacle: "A ReadWriteOnce volume attaches to one node at a time",
        traits: &[DependsOnReplicas],
    }
    TopologySpread("topology-spread", Scheduling, Root) {
        meaning: "A `DoNotSchedule` spread constraint leaves the pod Pending, often because it still counts the failed \
            zone.",
        fix: "Set `nodeTaintsPolicy: Honor`, or use `ScheduleAnyway`. With Karpenter, only the latter helps.",
        remedies: &[HonorTaintsInSpread, OneUnavailable, ScheduleAnyway, MoreNodes],
        traits: &[WaitsForLostNode, HoldsInAnyCluster],
        fields: SPREAD_FIELDS,
    }
    PodAffinity("pod-affinity", Scheduling, Root) {
        meaning: "Required pod affinity or anti-affinity leaves the pod no node.",
        fix: "Make the rule preferred, or add nodes.",
        remedies: &[OneUnavailable, PreferredAffinity, MoreNodes],
        traits: &[WaitsForLostNode],
        fields: SPREAD_FIELDS,
    }
    NodeSelector("node-selector", Scheduling, Root) {
        meaning: "No remaining node matches the pod's node selector, node affinity or tolerations.",
        fix: "Add matching nodes in other zones, or relax the rule.",
        remedies: &[RemoveZoneConstraint, TolerateTaints, RemoveNodeConstraints],
        traits: &[WaitsForLostNode],
        fields: &["nodeSelector", "nodeAffinity", "tolerations"],
    }
    ResourceQuota("resource-quota", Scheduling, Root) {
        meaning: "The namespace's ResourceQuota refuses new pods.",
        fix: "Raise the quota, so that it also covers surge and replacement pods.",
        remedies: &[HigherResourceQuota],
        label: "ResourceQuota",
        traits: &[HoldsInAnyCluster],
        fields: &["requests", "limits"],
    }
    NoSpareCapacity("no-spare-capacity", Scheduling, Root) {
        meaning: "The remaining nodes are full, and no autoscaler adds any.",
        fix: "Add nodes or a node autoscaler. `ekssim size` finds the cheapest size that is enough.",
        remedies: &[ClusterAutoscalerTags, OneUnavailable, LargerNodes, ClusterAutoscaler, MoreNodes, NodesInAllZones, ThirdZone],
        traits: &[WaitsForLostNode, DependsOnReplicas, DependsOnMaximum],
        fields: &["requests", "priorityClassName"],
    }
    NodeGroupMaximum("node-group-maximum", Scheduling, Root) {
        meaning: "The node group is at its maximum size, or the NodePool at its limits.",
        fix: "Raise the maximum, also in the Cluster Autoscaler's flags.",
        remedies: &[NoClusterWideLimits, HigherMaxSize],
        traits: &[WaitsForLostNode, DependsOnReplicas, DependsOnMaximum],
    }
    AutoscalerUnavailable("autoscaler-unavailable", Scheduling, Root) {
        meaning: "The node autoscaler is down or cannot act, so Pending pods get no nodes.",
        fix: "Run a standby replica in another zone, set its `dnsPolicy: Default`, or keep spare nodes.",
        remedies: &[StandbyAutoscaler, NodeDns, NodesInAllZones, MoreNodes, CapacityBuffer],
        traits: &[DependsOnReplicas],
    }
    InstanceCapacity("instance-capacity", Scheduling, Root) {
        meaning: "EC2 has no capacity for the allowed instance types, or Fargate has none.",
        fix: "Allow more instance types and On-Demand, or keep spare nodes.",
        remedies: &[SecondInstanceType, NodesInAllZones, MoreNodes, CapacityBuffer, OnDemandInsteadOfSpot],
        label: "no instance capacity",
        obstacle: "Only a Capacity Reservation or nodes that are already running guarantee capacity",
        traits: &[DependsOnReplicas],
    }
    AwsQuota("aws-quota", Scheduling, Root) {
        meaning: "An AWS quota or API rate limit delays or refuses launches.",
        fix: "Request a higher quota before you need it.",
        remedies: &[MoreNodes],
        label: "AWS quota",
        obstacle: "Request a quota increase in Service Quotas",
    }
    NodeLaunchTime("node-launch-time", Scheduling, Root) {
        meaning: "Pods wait for a new node or Fargate micro-VM.",
        fix: "Keep spare nodes or a capacity buffer.",
        remedies: &[MoreNodes, CapacityBuffer],
        traits: &[DependsOnReplicas],
    }
    IpAddresses("ip-addresses", Scheduling, Root) {
        meaning: "A subnet or node has no free IP addresses for pods, nodes or load balancers.",
        fix: "Keep fewer warm addresses, or use larger subnets. If `maxPods` exceeds a node's addresses, lower it or \
            use prefix delegation.",
        remedies: &[PrefixDelegation, LowerPodLimit, FewerWarmIpAddresses, LargerVpc],
        label: "no free IP addresses",
    }
    ImagePullTime("image-pull-time", Replacement, ReplacementStage) {
        meaning: "The replacement pod waits for its image.",
        fix: "Use a smaller image, ECR, or `imagePullPolicy: IfNotPresent`.",
        remedies: &[PullIfNotPresent, SmallerImage],
        traits: &[DependsOnReplicas],
    }
    ImageRegistry("image-registry", Replacement, Root) {
        meaning: "A registry is unreachable or throttles pulls, so new pods cannot start.",
        fix: "Copy the image to ECR, and use `imagePullPolicy: IfNotPresent`.",
        remedies: &[PullIfNotPresent, ImagesFromEcr],
        traits: &[DependsOnReplicas],
    }
    StartupTime("startup-time", Replacement, ReplacementStage) {
        meaning: "Containers take long to start and pass their probes.",
        fix: "Shorten the startup or the readiness probe's initial delay, or keep more replicas.",
        remedies: &[EarlierReadinessProbe, ParallelPodManagement],
        obstacle: "Only a change to the application can shorten this",
        traits: &[DependsOnReplicas],
    }
    LivenessProbe("liveness-probe", Replacement, Symptom) {
        meaning: "A liveness or startup probe kills a container that is starting or busy.",
        fix: "Add a startup probe that covers the slowest start, or raise the probe's timeout and failure threshold.",
        remedies: &[StartupProbe, LongerStartupProbe, TolerantLivenessProbe, PatientProbe],
        fields: &["livenessProbe"],
        traits: &[IndependentOfNodes],
    }
    MemoryLimit("memory-limit", Resources, Root) {
        meaning: "A container reaches its memory limit, and is OOM-killed.",
        fix: "Raise the limit above the container's peak usage.",
        remedies: &[HigherMemoryLimit],
        label: "OOM-killed at its limit",
        traits: &[IndependentOfNodes, HoldsInAnyCluster],
        fields: &["limits"],
    }
    MemoryRequest("memory-request", Resources, Root) {
        meaning: "Pods use more memory than they request, so their node runs out and the kubelet evicts pods.",
        fix: "Set requests that match usage.",
        remedies: &[MemoryRequestAndLimit, HigherMemoryRequest],
        label: "uses more memory than it requests",
        fields: &["requests"],
    }
    SpotInterruption("spot-interruption", Scheduling, Root) {
        meaning: "EC2 reclaims the Spot Instances that the pods run on.",
        fix: "Handle interruption notices, allow more instance types, or keep some replicas On-Demand.",
        remedies: &[InterruptionQueue, OnDemandInsteadOfSpot],
        label: "Spot interruption",
        traits: &[DependsOnReplicas],
    }
    Consolidation("consolidation", Rollouts, Root) {
        meaning: "The node autoscaler removes or replaces nodes, and evicts their pods.",
        fix: "Add a PodDisruptionBudget, mark the pods `do-not-disrupt` or `safe-to-evict: false`, or consolidate only \
            empty nodes.",
        remedies: &[AddDisruptionBudget, DoNotDisrupt, NotSafeToEvict, ConsolidateEmptyOnly],
        traits: &[DependsOnReplicas],
    }
    ZoneRebalancing("zone-rebalancing", Rollouts, Root) {
        meaning: "An Auto Scaling group terminates healthy instances to even out its zones.",
        fix: "Suspend AZRebalance, or use one group for each zone.",
        remedies: &[SuspendAzRebalance],
        traits: &[DependsOnReplicas],
    }
    CpuLimit("cpu-limit", Resources, Root) {
        meaning: "A container is throttled at its CPU limit.",
        fix: "Raise the limit, or remove it.",
        remedies: &[HigherCpuLimit, NoCpuLimit],
        label: "CPU limit",
        fields: &["limits"],
        traits: &[DependsOnReplicas, HoldsInAnyCluster],
    }
    NodeCpu("node-cpu", Resources, Root) {
        meaning: "Pods use more CPU than they request, and saturate their node.",
        fix: "Set requests that match usage, limit the noisy neighbor, or add nodes.",
        remedies: &[HigherCpuRequest, NoisyNeighborLimit, MoreNodes, LargerNodes],
        label: "node CPU saturated",
        fields: &["requests"],
        traits: &[DependsOnReplicas],
    }
    CpuCredits("cpu-credits", Resources, Root) {
        meaning: "A burstable instance has spent its CPU credits, and drops to its baseline.",
        fix: "Use unlimited credits, or an instance type with fixed performance.",
        remedies: &[UnlimitedCpuCredits],
        label: "no CPU credits",
    }
    TooFewReplicas("too-few-replicas", Load, Root) {
        meaning: "The serving replicas cannot handle the load.",
        fix: "Run enough replicas to carry the peak without one zone.",
        remedies: &[MoreReplicas],
        traits: &[NeedsReplicas, DependsOnReplicas],
        fields: &["replicas"],
    }
    BusyTargets("busy-targets", Load, Symptom) {
        meaning: "Health checks time out behind requests, so the load balancer gives a busy pod's share to the others.",
        fix: "Run more replicas, or answer health checks outside the queue of requests. Faster checks make it worse.",
        remedies: &[MoreReplicas],
    }
    HpaMaximum("hpa-maximum", Load, Root) {
        meaning: "The HorizontalPodAutoscaler is at `maxReplicas`.",
        fix: "Raise `maxReplicas`.",
        remedies: &[HigherHpaMaxReplicas, MoreReplicas],
        label: "HPA at maxReplicas",
        traits: &[NeedsReplicas],
    }
    HpaDelay("hpa-delay", Load, Root) {
        meaning: "The HorizontalPodAutoscaler scales out too late, or scales in too early.",
        fix: "Lower its target, use the default scale-up policy, or lengthen its scale-down window.",
        remedies: &[DefaultHpaScaleUp, LowerHpaCpuTarget, LongerHpaStabilization, MoreReplicas],
        label: "HPA scales too late",
        traits: &[NeedsReplicas],
    }
    HpaMetrics("hpa-metrics", Load, Root) {
        meaning: "The HorizontalPodAutoscaler gets no metrics, so it keeps the replicas that it has.",
        fix: "Run 2 replicas of metrics-server or the metrics adapter in different zones, or raise `minReplicas` to \
            carry the peak.",
        remedies: &[MoreReplicas],
        label: "HPA without metrics",
        traits: &[NeedsReplicas],
    }
    WarmUp("warm-up", Load, Root) {
        meaning: "New pods are slow until they have warmed up, and get their full share of the requests at once.",
        fix: "Warm a pod up before it becomes Ready, give it more CPU, or keep more replicas.",
        remedies: &[MoreReplicas],
        label: "new pods are cold",
        traits: &[NeedsReplicas],
    }
    PinnedConnections("pinned-connections", Load, Root) {
        meaning: "Long-lived connections, such as those of gRPC, send most requests to a few pods.",
        fix: "Balance in the client, with round robin on a headless Service.",
        remedies: &[ClientSideRoundRobin],
    }
    RetryStorm("retry-storm", Load, Root) {
        meaning: "Retries multiply the load, so the service stays overloaded after the peak.",
        fix: "Give clients a retry budget, and drop requests whose client has timed out.",
        remedies: &[RetryBudget, DropAbandonedRequests],
        traits: &[DependsOnReplicas],
    }
    ServiceTime("service-time", Load, Root) {
        meaning: "The time that a pod needs for a request exceeds the timeout or the latency target.",
        fix: "Raise the timeout, or make the request faster. Check that `service_time` is measured.",
        remedies: &[],
        obstacle: "Only a change to the application can shorten this",
    }
    PreStop("pre-stop", Rollouts, Root) {
        meaning: "A terminating pod exits while load balancers and clients still send it requests.",
        fix: "Add a preStop sleep that outlasts deregistration, and a grace period that covers it. Behind an NLB that \
            takes minutes, so prefer instance targets with `externalTrafficPolicy: Cluster`.",
        remedies: &[RouteThroughNodes, PreStop, GracefulShutdown],
        label: "preStop too short",
        traits: &[IndependentOfNodes, FixedByDraining],
        fields: &["preStop"],
    }
    ReadinessGate("readiness-gate", Rollouts, ReplacementStage) {
        meaning: "A rollout stops old pods before the load balancer uses the new ones.",
        fix: "Enable the AWS Load Balancer Controller's pod readiness gate for the namespace. It needs IP targets.",
        remedies: &[ReadinessGate],
        traits: &[IndependentOfNodes, FixedByDraining, DependsOnReplicas],
    }
    ReadinessProbe("readiness-probe", Replacement, Symptom) {
        meaning: "A pod gets requests that it cannot serve, or fails its readiness probe under load and leaves its \
            requests to the others.",
        fix: "Add a readiness probe, or make it tolerate load.",
        remedies: &[ReadinessProbe, TolerantReadinessProbe, PatientProbe, EarlierReadinessProbe],
        fields: &["readinessProbe"],
        traits: &[DependsOnReplicas],
    }
    HealthCheck("health-check", Network, Symptom) {
        meaning: "The load balancer sends requests to a dead target until its health checks fail.",
        fix: "Check every 5 s, with a timeout of 2 s and an unhealthy threshold of 2.",
        remedies: &[FasterHealthChecks, ClientRetries, ZonalAutoshift],
        traits: &[DependsOnReplicas],
    }
    StaleEndpoints("stale-endpoints", Network, Root) {
        meaning: "kube-proxy or another proxy sends requests to dead pods until their endpoints are removed.",
        fix: "Let the callers or their proxy time out soon and retry.",
        remedies: &[ClientRetries, ZonalAutoshift],
        traits: &[DependsOnReplicas],
    }
    ZoneInDns("zone-in-dns", Network, Root) {
        meaning: "The load balancer's name still resolves to its address in the failed zone.",
        fix: "Enable zonal autoshift, and let clients retry and resolve the name again.",
        remedies: &[CrossZoneLoadBalancing, ClientRetries, ZonalAutoshift],
        label: "failed zone still in DNS",
        traits: &[DependsOnReplicas],
    }
    DeadConnections("dead-connections", Network, Root) {
        meaning: "Clients keep using connections to a peer that has failed.",
        fix: "Enable keepalive pings, or set a socket timeout.",
        remedies: &[KeepAlivePings, ClientRetries, FasterReconnection],
    }
    IdleTimeout("idle-timeout", Network, Root) {
        meaning: "The server closes idle connections before the load balancer or client does, so a request can meet a \
            closed one.",
        fix: "Make the server's keep-alive timeout longer than its clients' idle timeout.",
        remedies: &[LongerKeepAlive],
    }
    DeregistrationDelay("deregistration-delay", Rollouts, Root) {
        meaning: "The load balancer closes open connections when its deregistration delay ends.",
        fix: "Raise the delay above the longest request. AWS's default is 300 s.",
        remedies: &[LongerDeregistrationDelay],
        traits: &[IndependentOfNodes, FixedByDraining],
    }
    LoadBalancerCapacity("load-balancer-capacity", Network, Root) {
        meaning: "Traffic grows faster than the load balancer scales.",
        fix: "Reserve capacity before the peak.",
        remedies: &[ReservedLoadBalancerCapacity],
    }
    ZonalRouting("zonal-routing", Network, Root) {
        meaning: "Requests stay in a zone that has too few pods.",
        fix: "Enable cross-zone load balancing, or remove `trafficDistribution`.",
        remedies: &[CrossZoneLoadBalancing, RemoveTrafficDistribution],
    }
    NetworkLatency("network-latency", Network, Root) {
        meaning: "Network round trips make up the latency.",
        fix: "Make fewer calls in sequence, reuse connections, or move the client closer.",
        remedies: &[],
    }
    NodeBandwidth("node-bandwidth", Network, Root) {
        meaning: "A node reaches its instance's network bandwidth.",
        fix: "Use an instance type with more bandwidth, or spread the pods over more nodes.",
        remedies: &[],
    }
    ClusterDns("cluster-dns", Network, Root) {
        meaning: "CoreDNS is down or overloaded, so lookups fail.",
        fix: "Give CoreDNS more replicas or memory, or run NodeLocal DNSCache.",
        remedies: &[MoreCorednsReplicas, HigherCorednsMemoryLimit, NodeLocalDns],
        label: "CoreDNS",
    }
    DependencyOutage("dependency-outage", Stores, Root) {
        meaning: "A database or other dependency outside the cluster is down, and has no standby.",
        fix: "Use Multi-AZ, or give the call a fallback.",
        remedies: &[StandbyDatabase],
    }
    DependencyFailover("dependency-failover", Stores, Root) {
        meaning: "Calls fail while a database or cache fails over.",
        fix: "Use a Multi-AZ DB cluster, which fails over sooner. Give clients a socket timeout, and no DNS cache.",
        remedies: &[FasterReconnection, MultiAzDbCluster],
        obstacle: "AWS determines the failover time, so clients must retry or work without the dependency",
    }
    DependencyCapacity("dependency-capacity", Stores, Root) {
        meaning: "Calls queue at a database or other dependency, and the workers of its callers wait for them.",
        fix: "Give the dependency more capacity, or call it less. More replicas of the caller do not help.",
        remedies: &[],
        obstacle: "Only more capacity in the dependency, or fewer calls to it, can shorten this",
    }
    SingleNatGateway("single-nat-gateway", Network, SharedRoot) {
        meaning: "Nodes in several zones share one NAT gateway. When it fails, healthy nodes lose the registries and a \
            public API endpoint.",
        fix: "Use a NAT gateway in each zone. Private endpoint access and VPC endpoints remove most of the need for \
            one.",
        remedies: &[NatInEachZone, PrivateAccess, VpcEndpoints],
        label: "NAT gateway has failed",
    }
    MissingVpcEndpoint("missing-vpc-endpoint", Network, Root) {
        meaning: "A private subnet has no route to an AWS service that nodes or pods need.",
        fix: "Add the VPC endpoint. `ekssim paths --closed` shows what is missing.",
        remedies: &[VpcEndpoints],
        label: "missing VPC endpoint",
    }
    EndpointAccess("endpoint-access", Api, SharedRoot) {
        meaning: "The API endpoint's access mode or allowed CIDR blocks shut out nodes or clients.",
        fix: "Enable private access as well, allow the client's address, or move the client into the VPC.",
        remedies: &[PublicAccessCidrs, ClientsInVpc, PrivateAccess],
        obstacle: "Check first who connects: each client needs a route, such as a VPN or a bastion host, and a rule \
            that allows it. List your real clients, with their addresses, under [[clients]]",
    }
    SecurityGroup("security-group", Network, Root) {
        meaning: "A security group, network ACL or route blocks a client.",
        fix: "Add the rule that `ekssim paths --closed` names.",
        remedies: &[ApiServerInboundRule, WebhookInboundRule, ClientsInVpc],
        obstacle: "Check first who connects: each client needs a route, such as a VPN or a bastion host, and a rule \
            that allows it. List your real clients, with their addresses, under [[clients]]",
    }
    ApiClientLoad("api-client-load", Api, Root) {
        meaning: "One client's requests overload the API servers or a priority level.",
        fix: "Let it watch instead of list, select only its own node's objects, or limit its rate.",
        remedies: &[NodeNameFieldSelector, ClientRateLimit, WatchInsteadOfList, LargerControlPlaneTier],
        label: "API overloaded by a client",
    }
    ControlPlaneCapacity("control-plane-capacity", Api, Root) {
        meaning: "The cluster's own components overload the control plane.",
        fix: "Use the next control plane tier. `ekssim headroom` says which one is enough.",
        remedies: &[LargerControlPlaneTier],
    }
    ClientDnsCache("client-dns-cache", Network, Root) {
        meaning: "A client keeps an old address of the API endpoint or a database after its DNS record has changed.",
        fix: "Let the client honor the record's TTL.",
        remedies: &[FasterReconnection],
        label: "cached API address",
    }
    VersionSkew("version-skew", Rollouts, Root) {
        meaning: "Nodes run an older Kubernetes version than the control plane. EKS refuses an upgrade that would leave a \
            managed node group over three versions behind.",
        fix: "Update the nodes after each control plane upgrade.",
        remedies: &[UpdateNodeVersion],
    }
    CrossZoneTraffic("cross-zone-traffic", Rest, Root) {
        meaning: "AWS charges for traffic between zones.",
        fix: "Set `trafficDistribution: PreferClose`, if every zone has enough pods.",
        remedies: &[PreferClose],
    }
    Price("price", Rest, Root) {
        meaning: "The ordinary price of a resource makes up the cost.",
        fix: "`ekssim size` compares node counts and instance types.",
        remedies: &[],
    }
    ControlPlaneFailover("control-plane-failover", Api, Root) {
        meaning: "Requests fail while API servers or etcd members fail over.",
        fix: "EKS manages this. Let clients time out and retry.",
        remedies: &[],
        obstacle: "AWS manages the control plane, and you cannot change how it fails over",
    }
    EtcdQuota("etcd-quota", Api, Root) {
        meaning: "The etcd database is full, so writes are rejected.",
        fix: "Stop the client that fills it, and delete its objects.",
        remedies: &[LargerControlPlaneTier],
    }
    AdmissionWebhook("admission-webhook", Api, Root) {
        meaning: "An admission webhook does not respond, so pod creations or releases are rejected or delayed.",
        fix: "Run 2 replicas, exempt the webhook's own pods, and let the control plane reach its port. `failurePolicy: \
            Ignore` also helps, but skips the check.",
        remedies: &[WebhookInboundRule, WebhookExemptsItself, SecondReplica, SecondReplicaOnFargate, WebhookFailsOpen],
        traits: &[NeedsReplicas, DependsOnReplicas, HoldsInAnyCluster],
    }
    Preemption("preemption", Scheduling, Root) {
        meaning: "The scheduler deletes the pods to fit others with a higher priority.",
        fix: "Give the workload a higher PriorityClass, or add capacity.",
        remedies: &[MoreNodes],
        fields: &["priorityClassName"],
    }
    DiskPressure("disk-pressure", Resources, Root) {
        meaning: "A node's disk fills up, and the kubelet evicts pods.",
        fix: "Use a larger volume, or set `ephemeral-storage` requests and limits.",
        remedies: &[LargerRootVolume],
    }
    ControllerRate("controller-rate", Api, Root) {
        meaning: "The scheduler and the controllers may call the API only at a limited rate, which delays large \
            changes.",
        fix: "Change fewer pods at once, or compare control plane tiers.",
        remedies: &[LargerControlPlaneTier],
        obstacle: "EKS manages this setting, and you cannot change it",
    }
    NodeGroupUpdateConfig("node-group-update-config", Rollouts, Root) {
        meaning: "A managed node group replaces few nodes at a time, so its update is slow.",
        fix: "Raise `updateConfig.maxUnavailable`.",
        remedies: &[FasterNodeGroupUpdate],
    }
    InstanceTargets("instance-targets", Network, Root) {
        meaning: "The load balancer has instance targets, which cannot reach pods on Fargate.",
        fix: "Use IP targets.",
        remedies: &[IpTargets],
        label: "instance targets on Fargate",
    }
    BlockedScaleDown("blocked-scale-down", Scheduling, Root) {
        meaning: "Pods keep the node autoscaler from removing underused nodes.",
        fix: "Remove the `do-not-disrupt` or `safe-to-evict` annotation, or loosen the PodDisruptionBudget.",
        remedies: &[],
        label: "pods block scale-down",
    }
    ScaledToZero("scaled-to-zero", Replicas, Root) {
        meaning: "CoreDNS is scaled to zero replicas, so cluster DNS does not respond.",
        fix: "Run at least 2 replicas of CoreDNS.",
        remedies: &[],
        traits: &[IndependentOfNodes],
    }
    TargetRegistration("target-registration", Rollouts, ReplacementStage) {
        meaning: "A new pod is Ready, but gets no requests until the load balancer has registered it and found it \
            healthy.",
        fix: "Keep another replica serving meanwhile, with a second replica, a PodDisruptionBudget and a readiness \
            gate.",
        remedies: &[RouteThroughNodes],
        traits: &[DependsOnReplicas],
    }
    BarePod("bare-pod", Replicas, Root) {
        meaning: "The pod has no controller, so nothing replaces it after a failure or an eviction.",
        fix: "Run it as a Deployment or StatefulSet.",
        remedies: &[],
        label: "pod without a controller",
        traits: &[IndependentOfNodes, RemainsWithMoreZones],
    }
    DaemonSetNodes("daemon-set-nodes", Replicas, Root) {
        meaning: "A DaemonSet that serves requests can lose all the nodes that it runs on.",
        fix: "Let it run on nodes in several zones.",
        remedies: &[],
        label: "DaemonSet on too few nodes",
    }
    PrimaryLock("primary-lock", Stores, Root) {
        meaning: "The primary turns read-only while it cannot renew its lock in the Kubernetes API.",
        fix: "Enable Patroni's `failsafe_mode`.",
        remedies: &[FailsafeMode],
        label: "lock in the Kubernetes API",
        traits: &[IndependentOfNodes],
    }
    LoadBalancerZones("load-balancer-zones", Network, Root) {
        meaning: "The load balancer has subnets or targets in only some zones, and those have failed or have no pod.",
        fix: "Give it a subnet in every zone of the cluster.",
        remedies: &[LoadBalancerInAllZones],
        label: "load balancer in too few zones",
        traits: &[RemainsWithMoreZones],
        by_hand: "add subnets and targets in other zones to the load balancer {}",
    }
    NoMemoryLimit("no-memory-limit", Resources, Root) {
        meaning: "A pod's memory grows without a limit that its node can honor, so the node evicts pods or hangs.",
        fix: "Set a request and a limit above the peak usage, on nodes that are large enough.",
        remedies: &[MemoryRequestAndLimit, HigherMemoryRequest],
        label: "no effective memory limit",
        fields: &["limits"],
    }
    RootVolume("root-volume", Resources, Root) {
        meaning: "Images and ephemeral storage fill a node's root volume, so pulls fail and the kubelet evicts pods.",
        fix: "Use a larger root volume.",
        remedies: &[LargerRootVolume],
        label: "root volume too small",
    }
    EphemeralStorageLimit("ephemeral-storage-limit", Resources, Root) {
        meaning: "A pod writes more than its `ephemeral-storage` limit or its `emptyDir` allows, and is evicted.",
        fix: "Raise the limit, or write less.",
        remedies: &[],
        fields: &["limits"],
    }
    ZoneWithoutNode("zone-without-node", Replacement, Root) {
        meaning: "The zone of a pod's EBS volume is healthy, but has no node and gets none, so the pod stays \
            Pending.",
        fix: "Give the node group at least as many nodes as zones, or run one group in each zone.",
        remedies: &[NodeInEachZone],
        label: "no node in the volume's zone",
        by_hand: "add a node group like {} for the zone of each volume, with at least one node",
    }
    DaemonSetPriority("daemon-set-priority", Replicas, Root) {
        meaning: "Other pods fill a new node before a DaemonSet's pod is scheduled, so that pod stays Pending.",
        fix: "Give the DaemonSet a PriorityClass above the applications, such as `system-node-critical`.",
        remedies: &[DaemonSetPriority],
        label: "DaemonSet priority too low",
        fields: &["priorityClassName"],
    }
    AmiFamily("ami-family", Rollouts, Root) {
        meaning: "A node group runs Amazon Linux 2, whose AMIs end at Kubernetes 1.32, so it cannot follow an upgrade.",
        fix: "Replace it with a group that runs Amazon Linux 2023 or Bottlerocket.",
        remedies: &[NewerAmiFamily],
        label: "no AMI for the version",
    }
    EvictedWork("evicted-work", Rollouts, Root) {
        meaning: "A Job or bare pod loses its work when its pod is evicted or lost, because it has no retry left. That \
            fails an audit if a simulated incident does it.",
        fix: "Run it as a Job with enough retries, or whose `podFailurePolicy` ignores `DisruptionTarget`. Against a node \
            autoscaler, annotate the pods with `do-not-disrupt` or `safe-to-evict: false`.",
        remedies: &[ProtectWorkFromKarpenter, ProtectWorkFromClusterAutoscaler, RetryAfterDisruption],
    }
    NoReadinessProbe("no-readiness-probe", Rollouts, Root) {
        meaning: "New pods are Ready before they can answer, so a rollout or drain stops the old ones too early. This \
            decides an audit only if the startup time is known.",
        fix: "Add a readiness probe.",
        remedies: &[ProbeForStartup],
        fields: &["readinessProbe"],
        traits: &[IndependentOfNodes],
    }
    ToleratesCordon("tolerates-cordon", Rollouts, Root) {
        meaning: "Pods tolerate every taint, so they can return to the node that an update drains, until it fails. That \
            depends on chance, is not simulated, and does not decide.",
        fix: "Tolerate only the taints that the pods need.",
        remedies: &[],
        fields: &["tolerations"],
    }
    SpreadDecay("spread-decay", Rollouts, Root) {
        meaning: "A zone spread counts the old pods during a rollout, so all new replicas can end in one zone.",
        fix: "Add `matchLabelKeys: [pod-template-hash]` to the constraint.",
        remedies: &[SpreadByRevision],
        fields: SPREAD_FIELDS,
    }
    LaunchInFailedZone("launch-in-failed-zone", Scheduling, Root) {
        meaning: "Karpenter keeps asking a failed zone for nodes, because the pods' topology spread prefers that zone.",
        fix: "Enable zonal autoshift for the cluster, and zonal shift in Karpenter.",
        remedies: &[ZonalShiftInKarpenter, CapacityBuffer],
        traits: &[DependsOnReplicas],
    }
    GuessedCall("guessed-call", Replicas, Root) {
        meaning: "A public service probably needs one that is down for longer than the public limit. The call is only \
            guessed, so the verdict is at best OPEN.",
        fix: "State the call in `[[calls]]`, or accept the weakness if the caller works without it.",
        remedies: &[],
    }
    MemoryMargin("memory-margin", Margins, Margin) {
        meaning: "A container's measured memory usage can grow by less than 5 % before it reaches its limit, or fills \
            its node.",
        fix: "Raise the limit, and the request with it, as far as a node can hold them. If the node is full, raise the \
            request to the usage.",
        remedies: &[WiderMemoryMargin, HigherRequestOnFullNode],
        by_hand: "give {} a memory request and limit above its peak usage, and nodes that are large enough for them",
        fields: &["limits"],
    }
    StartupMargin("startup-margin", Margins, Margin) {
        meaning: "A container's start can take less than 10 % longer before its startup or liveness probe kills it.",
        fix: "Add a startup probe, or raise its `failureThreshold`.",
        remedies: &[WiderStartupMargin],
        fields: &["livenessProbe"],
    }
    OomKill("oom-kill", Margins, Margin) {
        meaning: "A container was OOM-killed in the 7 days before the snapshot, and its limit has not been raised \
            since.",
        fix: "Raise the limit. A leak needs a fix in the application. With a fixed heap, leave memory beside the heap.",
        remedies: &[WiderMemoryMargin],
        label: "recent OOM kill",
        by_hand: "give {} a memory request and limit above its peak usage, and nodes that are large enough for them",
    }
    CrashLoop("crash-loop", Margins, Margin) {
        meaning: "A container keeps crashing in the snapshot, and neither its memory nor a probe explains that.",
        fix: "Read its last output with `kubectl logs --previous`.",
        remedies: &[],
        by_hand: "no setting explains it, so read the logs of {} with kubectl logs --previous",
    }
    Evicted("evicted", Margins, Margin) {
        meaning: "A kubelet evicted pods in the 7 days before the snapshot, because its node ran out of memory, disk \
            space or inodes.",
        fix: "Raise the requests of the pods that use the most, or give the nodes a larger root volume. Then delete \
            the failed pods.",
        remedies: &[],
    }
    NodesInOneZone("nodes-in-one-zone", Replicas, SharedRoot) {
        meaning: "A node group has all its nodes in one zone, or only one node. Every service that can run nowhere \
            else fails with that zone.",
        fix: "Give the group nodes in more zones, or add a group for each zone. Existing volumes stay where they \
            are.",
        remedies: &[NodesInAllZones],
        by_hand: "add a node group like {} in each other zone",
    }
    OneNodeGroup("one-node-group", Replicas, Root) {
        meaning: "All replicas run in one node group, so the loss of that group takes them down. This decides an audit \
            only with `--fail-on-pairs`.",
        fix: "Let the pods run in a second group, and spread them over both.",
        remedies: &[],
        fields: &["nodeSelector", "nodeAffinity", "tolerations"],
    }
    Quorum("quorum", Stores, Root) {
        meaning: "The service can lose the majority of its voters.",
        fix: "Run three voters in three zones. Two zones cannot keep a majority through the loss of either.",
        remedies: &[ThreeVoters, ThirdZone, NodesInAllZones, PreferredZoneSpread, ZoneSpread, AddDisruptionBudget],
        fields: &["replicas", "topologySpreadConstraints", "podAntiAffinity"],
    }
    WriteCopies("write-copies", Stores, Root) {
        meaning: "A shard can lose the copies that a write needs.",
        fix: "Keep more copies than a write needs, and place them in different zones with the store's rack or zone \
            awareness.",
        remedies: &[],
        traits: &[IndependentOfNodes],
        by_hand: "{} needs more copies than a write waits for, and must keep them in different zones",
        fields: &["replicas", "topologySpreadConstraints", "podAntiAffinity"],
    }
    FixedPrimary("fixed-primary", Stores, Root) {
        meaning: "One pod is always the primary, and no replica takes over from it.",
        fix: "Use an operator or Sentinel that fails over, or a managed database. More replicas alone do not help.",
        remedies: &[],
        traits: &[IndependentOfNodes],
    }
    SlowFailover("slow-failover", Stores, Root) {
        meaning: "A replica takes over from the primary, but later than the service's limit allows.",
        fix: "Shorten the store's failure detection. Check that `failover_time` matches your setup.",
        remedies: &[],
        traits: &[IndependentOfNodes],
    }
    FailoverTrigger("failover-trigger", Stores, Root) {
        meaning: "A primary that is cut off from its clients still reaches the Kubernetes API, so its operator starts \
            no failover.",
        fix: "Plan a manual failover for such a partition, or accept the weakness. More replicas do not help.",
        remedies: &[],
        by_hand: "no setting changes that, so alert on failed writes to {} and promote a replica by hand",
        traits: &[IndependentOfNodes],
    }
    EphemeralData("ephemeral-data", Stores, Root) {
        meaning: "A database or broker keeps its only copy of the data in its pod, so every replacement starts empty.",
        fix: "Give it a persistent volume, or accept the weakness if the data need not last.",
        remedies: &[],
        traits: &[IndependentOfNodes],
    }
    Unavailable("unavailable", Rest, Unexplained) {
        meaning: "The service goes down, and no single setting explains it.",
        fix: "Run the finding's command, and open the replay in its report.",
        remedies: &[],
    }
    NotReady("not-ready", Defects, Defect) {
        meaning: "Pods in the dump are not Ready, and are not merely starting. It decides if a service has no Ready pod.",
        fix: "Read the pods' events with `kubectl describe pod`.",
        remedies: &[],
        by_hand: "read the events of its pods with kubectl describe pod",
    }
    PendingPods("pending-pods", Defects, Defect) {
        meaning: "Pods in the dump have had no node for over 10 minutes. It decides if a service has no Ready pod.",
        fix: "Read the scheduler's message with `kubectl describe pod`. Add nodes that fit, or relax the constraint.",
        remedies: &[],
        by_hand: "add nodes that fit its pods, or relax the constraint that kubectl describe pod names",
    }
    FailedCreate("failed-create", Defects, Defect) {
        meaning: "A controller in the dump cannot create pods. It decides if a service has no Ready pod.",
        fix: "Read the message of the condition `ReplicaFailure` with `kubectl get deployment -o yaml`.",
        remedies: &[],
        by_hand: "correct what that error names, such as a missing ServiceAccount or a full quota",
    }
    FailedJob("failed-job", Defects, Defect) {
        meaning: "A Job, or the newest Job of a CronJob, has failed in the dump. It does not decide.",
        fix: "Read its output with `kubectl logs job/NAME`, or delete the Job if it is obsolete.",
        remedies: &[],
        by_hand: "read its output with kubectl logs",
    }
    BrokenReference("broken-reference", Defects, Defect) {
        meaning: "Two objects disagree on a port, a key or a label, or a snapshot shows that a needed object does not \
            exist. It decides if pods cannot start or a route cannot serve.",
        fix: "Correct the name on either side, or delete what is no longer used.",
        remedies: &[],
        by_hand: "correct the reference or its target",
    }
    InvalidObject("invalid-object", Defects, Defect) {
        meaning: "The API server would reject an object for its name or API version, or its pods for a LimitRange or \
            the Pod Security Standards.",
        fix: "Correct the manifest. If a chart chooses its API versions, give `helm template` the cluster's \
            `--kube-version` and `--api-versions`.",
        remedies: &[],
        by_hand: "correct the manifest",
    }
    ApiRejections("api-rejections", Defects, Defect) {
        meaning: "API Priority and Fairness rejected measured requests with 429. It decides from 1 % of a priority \
            level's requests.",
        fix: "Slow the client down, give it a priority level with more seats, or use a larger control plane tier.",
        remedies: &[],
        by_hand: "limit the client's rate, or give its priority level more seats",
    }
    ApiErrors("api-errors", Defects, Defect) {
        meaning: "Measured API requests failed with a server error or a timeout. It decides from 1 % of the reads or \
            the writes.",
        fix: "Check the admission webhooks and etcd's size, and read the API server's log.",
        remedies: &[],
        by_hand: "check the admission webhooks and etcd's size",
    }
    SlowApi("slow-api", Defects, Defect) {
        meaning: "Over 1 % of the measured reads or writes of single objects took more than 1 s.",
        fix: "Reduce the busiest client's load, or use a larger control plane tier.",
        remedies: &[],
        by_hand: "reduce the busiest client's load, or use a larger control plane tier",
    }
    DnsFailures("dns-failures", Defects, Defect) {
        meaning: "A CoreDNS pod answered measured queries with SERVFAIL. It decides from 1 % of its queries.",
        fix: "Read CoreDNS's log. For timeouts of the VPC resolver, add replicas or NodeLocal DNSCache.",
        remedies: &[],
        by_hand: "read CoreDNS's log, and for timeouts add replicas or NodeLocal DNSCache",
    }
    BlockedUpgrade("blocked-upgrade", Defects, Defect) {
        meaning: "An EKS upgrade insight is in `ERROR`, or an object has an API version that the next Kubernetes \
            version removes. It decides an audit, and a run or change with an upgrade.",
        fix: "Follow `aws eks describe-insight`, or migrate the object.",
        remedies: &[],
        by_hand: "resolve that before the upgrade",
    }
    ThinMargin("thin-margin", Defects, Defect) {
        meaning: "The use of a subnet, an AWS quota, CoreDNS or the control plane can grow by less than 5 %. For the \
            control plane, whose use is estimated, that gives OPEN.",
        fix: "Lower the use or raise the limit. `ekssim headroom` lists every limit.",
        remedies: &[],
        by_hand: "lower the use or raise the limit",
    }
    ModelGap("model-gap", Defects, Defect) {
        meaning: "Pods that run in the dump cannot run in the model, or a miss rests on the unknown maximum of a node \
            group. That gives OPEN.",
        fix: "Add the input or the setting that the message names.",
        remedies: &[],
    }
    CannotWork("cannot-work", Defects, Defect) {
        meaning: "The input shows that an object cannot work, such as a load balancer without targets. The runs use a \
            repaired object.",
        fix: "Correct what the message names. If the object is unused, accept it.",
        remedies: &[],
        by_hand: "correct that, or accept it",
    }
    NotJudged("not-judged", Defects, Defect) {
        meaning: "The input makes harm likely that the simulation leaves out, or something that is not in the input \
            decides whether an object works. That gives OPEN.",
        fix: "Correct or add the input that the message names. If you have judged it yourself, accept it.",
        remedies: &[],
        by_hand: "correct or complete that input",
    }
    Unresolved("unresolved", Defects, Defect) {
        meaning: "A public route leads to something that is not simulated, or passes a proxy whose pods are unknown. \
            That gives OPEN.",
        fix: "Add the input that the message names. If the route is unused, or you have judged it yourself, accept it.",
        remedies: &[],
    }
    UnknownDependency("unknown-dependency", Defects, Defect) {
        meaning: "A user-facing service mounts storage whose zones are unknown, or a route leaves the cluster. It does \
            not decide.",
        fix: "Add its StorageClass or its server, or list it in `[[dependencies]]` and `[[calls]]`.",
        remedies: &[],
    }
    Fault("fault", Rest, Unexplained) {
        meaning: "The injected fault itself explains the result. No setting made it worse.",
        fix: "Check that the objective allows for the fault's duration.",
        remedies: &[ZonalAutoshift],
        label: "the fault itself",
        obstacle: "This lasts as long as the fault",
    }
    #[serde(other)]
    Other("other", Rest, Unexplained) {
        meaning: "The diagnosis found no known cause, or a later version of ekssim wrote the result.",
        fix: "Run the scenario with `--verbose`, and read the timeline in its report.",
        remedies: &[],
    }
}
