//! The metrics ("measures") of a run, each with its unit, preferred direction, heading and definition.
//!
//! The metrics collectors supply only a metric's name and value. All other metadata is in this module's table, which
//! objectives, reports, `ekssim explain` and the metrics reference all read.

use sim_kernel::SimDuration;
pub use sim_study::Unit;
use sim_study::{Better, Metric};
use std::collections::BTreeMap;
use std::sync::LazyLock;

/// The metadata of a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MetricDefinition {
    /// The name, in which `*` is a placeholder for a client or workload name.
    pub name: &'static str,
    /// The unit of its values.
    pub unit: Unit,
    /// Whether higher or lower values are better.
    pub better: Better,
    /// The outputs that show the metric: summaries, or only the full list of metrics.
    pub told: MetricVisibility,
    /// A short display name, such as `nodes deleted`.
    pub heading: &'static str,
    /// The definition, in one sentence.
    pub definition: &'static str,
}

/// The outputs that show a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetricVisibility {
    /// The metric is shown in summaries and reports.
    Summary,
    /// The metric is shown only in the full list of metrics.
    List,
}

/// The condition under which a run reports a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetricCondition {
    /// In every run.
    Always,
    /// For each client in the plan.
    EachClient,
    /// In a cluster with Fargate profiles.
    Fargate,
    /// In a cluster with EKS Auto Mode.
    AutoMode,
    /// If pods' memory usage may differ from their requests.
    MemoryUse,
    /// If a NodePool uses the `Balanced` consolidation policy.
    Balanced,
    /// For each Deployment and StatefulSet.
    EachWorkload,
    /// If the plan has traffic.
    Traffic,
    /// For each traffic source.
    EachTraffic,
    /// For each workload that receives requests.
    EachService,
    /// For each call between two workloads.
    EachCall,
}

impl MetricCondition {
    /// Returns the condition as a phrase for the metrics reference.
    pub fn words(self) -> &'static str {
        match self {
            MetricCondition::Always => "in every run",
            MetricCondition::EachClient => "for each client, by name",
            MetricCondition::Fargate => "in clusters with Fargate profiles",
            MetricCondition::AutoMode => "in clusters with EKS Auto Mode",
            MetricCondition::MemoryUse => "if a workload specifies its memory usage",
            MetricCondition::Balanced => "if a NodePool uses the Balanced consolidation policy",
            MetricCondition::Traffic => "if the scenario has traffic",
            MetricCondition::EachTraffic => "for each traffic source, by name",
            MetricCondition::EachService => {
                "for each workload that receives requests (from error_burst on, only if an objective names it)"
            }
            MetricCondition::EachCall => {
                "for each call between workloads (from error_burst on, only if an objective names it)"
            }
            MetricCondition::EachWorkload => "for each Deployment and StatefulSet, by name",
        }
    }
}

/// Declares table rows in the form `name => unit, direction, visibility, heading, definition;`.
macro_rules! rows {
    ($($name:expr => $unit:ident, $better:ident, $told:ident, $heading:expr, $definition:expr;)*) => {
        &[$(MetricDefinition {
            name: $name,
            unit: Unit::$unit,
            better: Better::$better,
            told: MetricVisibility::$told,
            heading: $heading,
            definition: $definition,
        }),*]
    };
}

pub(crate) mod cpu;
pub mod dependency;
pub mod requests;
pub(crate) mod traffic;

/// Declares the API latency and outage metrics of one class of API clients, such as `kubelet`.
macro_rules! class {
    ($class:literal) => {
        rows! {
            concat!("api.latency.p50.", $class) => Seconds, Down, List, concat!("latency p50, ", $class), concat!("Median latency of successful API requests from ", $class, " clients, measured at the client.");
            concat!("api.latency.p90.", $class) => Seconds, Down, List, concat!("latency p90, ", $class), concat!("90th percentile latency of successful API requests from ", $class, " clients, measured at the client.");
            concat!("api.latency.p99.", $class) => Seconds, Down, List, concat!("latency p99, ", $class), concat!("99th percentile latency of successful API requests from ", $class, " clients, measured at the client.");
            concat!("api.outage.", $class) => Seconds, Down, List, concat!("longest outage, ", $class), concat!("Longest period in which all API requests from one ", $class, " client failed. Lists and watches served from a cache are excluded. A client outside the cluster also counts the time in which its host is down. An ongoing outage counts until the end of the run.");
        }
    };
}

/// Declares the API availability metrics: one for all clients, and one for each given class of clients.
macro_rules! availability {
    ($($class:literal)*) => {
        rows! {
            "api.availability" => Share, Up, Summary, "API availability, all clients", "Percentage of the due API requests that were served. One that a blocked client never sent was not served. Covers all clients except the one that submits the pods of a trace.";
            $(concat!("api.availability.", $class) => Share, Up, List, concat!("API availability, ", $class), concat!("Percentage of the due API requests that were served, for client class ", $class, ".");)*
        }
    };
}

/// Declares the API Priority and Fairness metrics of priority levels.
macro_rules! levels {
    ($($level:literal)*) => {
        &[
            rows! { "api.rejected" => Count, Down, List, "API requests rejected", "Requests that API Priority and Fairness rejected with 429, across all priority levels."; },
            $(rows! {
                concat!("api.rejected.", $level) => Count, Down, List, concat!("requests rejected, ", $level), concat!("Requests that API Priority and Fairness rejected with 429 at priority level ", $level, ".");
                concat!("api.queue_wait.p99.", $level) => Seconds, Down, List, concat!("APF queue wait p99, ", $level), concat!("99th percentile of the time that requests at priority level ", $level, " waited in the queue for seats. Rejected requests are excluded.");
            }),*
        ]
    };
}

/// Declares the metrics for the peak demand on each control plane resource.
macro_rules! limits {
    ($($name:literal $resource:literal)*) => {
        rows! {
            $(concat!("limit.", $name) => Share, Down, List, concat!("peak demand, ", $resource), concat!("Peak demand for the ", $resource, " in any window, as a percentage of capacity. If there are several, the busiest one counts. Above 100 %, requests are queued or rejected.");)*
        }
    };
}

/// Declares two metrics for each cost category: the cost of the run and the projected monthly cost.
macro_rules! costs {
    ($run:ident $month:ident $($part:literal $told:ident $heading:literal $what:literal;)*) => {
        const $run: &[MetricDefinition] = rows! {
            $(concat!("cost.", $part) => Usd, Down, List, $heading, concat!($what, " Covers the run after its warm-up.");)*
        };
        const $month: &[MetricDefinition] = rows! {
            $(concat!("cost.month.", $part) => Usd, Down, $told, concat!("monthly cost, ", $heading), concat!($what, " Projected to a month from the cluster before the first fault or change. If an autoscaler resizes the cluster, the mean rate up to that point is used.");)*
        };
    };
}

costs! { COST_OF_RUN COST_OF_MONTH
    "total" Summary "total" "Sum of all cost components. Idle capacity is included in the instance cost.";
    "control_plane" List "control plane" "Control plane, priced by tier and by standard or extended support.";
    "instances.on_demand" List "On-Demand instances" "On-Demand instances, from launch to termination.";
    "instances.spot" List "Spot instances" "Spot instances, from launch to termination.";
    "volumes" List "EBS volumes" "Instance root volumes and persistent volumes, from their creation.";
    "nat_gateways" List "NAT gateways" "NAT gateway hours and the assumed data processing.";
    "vpc_endpoints" List "VPC endpoints" "Interface endpoints, per zone and hour.";
    "public_addresses" List "public IPv4 addresses" "Public IPv4 addresses of nodes and NAT gateways.";
    "load_balancers" List "load balancers" "Load balancers that receive traffic, including their capacity units, plus any assumed load balancers.";
    "cross_zone" List "cross-zone traffic" "Cross-zone data transfer: simulated requests, assumed pod-to-pod traffic, and assumed traffic from nodes to a NAT gateway in another zone.";
    "idle" Summary "idle capacity" "The part of the instance cost that pays for CPU and memory that no pod requests. It is already included in the instance cost.";
}

costs! { FARGATE_COST FARGATE_COST_OF_MONTH
    "fargate" List "Fargate" "vCPUs and memory of Fargate pods, from image pull to termination.";
}

costs! { AUTO_MODE_COST AUTO_MODE_COST_OF_MONTH
    "auto_mode" List "EKS Auto Mode" "The EKS Auto Mode fee for each instance that it manages, On-Demand or Spot.";
}

/// The metrics that every run reports, in the order in which its `Record` lists them.
pub(crate) const ALWAYS_REPORTED: &[&[MetricDefinition]] = &[
    availability! { "kubelet" "controllers" "admin" "ci" "workload" "submitter" },
    class!("kubelet"),
    class!("controllers"),
    class!("admin"),
    class!("ci"),
    class!("workload"),
    class!("submitter"),
    rows! {
        "slo.mutating" => Seconds, Down, Summary, "API write latency p99", "Latency of single-object mutating calls, measured at the API server. It is the 99th percentile over the run of the five-minute 99th percentiles, for the worst verb and resource. The Kubernetes SLO is 1s.";
        "slo.read.resource" => Seconds, Down, Summary, "API read latency p99", "Latency of single-object reads at the API server, measured like slo.mutating. The Kubernetes SLO is 1s.";
        "slo.read.cluster" => Seconds, Down, Summary, "API list latency p99", "Latency of namespace-wide and cluster-wide reads at the API server, measured like slo.mutating. The Kubernetes SLO is 30s.";
        "api.latency.p99.kubelet.struck_zone" => Seconds, Down, List, "latency p99, kubelets in affected zones", "99th percentile latency of successful kubelet requests in the zones that a fault targets. It has no value if no fault targets a zone.";
        "api.latency.p99.kubelet.other_zones" => Seconds, Down, List, "latency p99, kubelets in other zones", "99th percentile latency of successful kubelet requests in the zones that no fault targets. It has no value if no fault targets a zone.";
    },
    PRIORITY_LEVELS[0],
    PRIORITY_LEVELS[1],
    PRIORITY_LEVELS[2],
    PRIORITY_LEVELS[3],
    PRIORITY_LEVELS[4],
    PRIORITY_LEVELS[5],
    PRIORITY_LEVELS[6],
    limits! {
        "api_server.cpu" "API server CPU"
        "api_server.seats" "priority level concurrency (seats)"
        "api_server.memory" "API server memory for the watch cache and lists"
        "etcd.cpu" "etcd member CPU"
        "scheduler.cycles" "scheduler throughput"
        "scheduler.qps" "scheduler client rate limit"
        "controllers.qps" "controller client rate limit"
    },
    rows! {
        "pods.without_address" => Count, Down, List, "pods that waited for an IP address", "Pods that waited in ContainerCreating because their node had no free IP address.";
        "pods.without_address.peak" => Count, Down, List, "peak pods without an IP address", "Maximum number of pods waiting in ContainerCreating at the same time because their node had no free IP address.";
        "subnet.free.min" => Count, Up, List, "minimum free IP addresses in a subnet", "Minimum number of free IP addresses, at any time, in any subnet with nodes.";
        "nodes.addresses.max" => Count, Down, List, "peak IP addresses per node", "Maximum number of IP addresses that one node held, including those of its network interfaces, its pods and its warm pool.";
        "ec2.throttled" => Count, Down, List, "EC2 calls throttled", "VPC CNI calls for IP addresses and network interfaces that EC2 throttled.";
        "pods.image.p50" => Seconds, Down, List, "image pull p50", "Median time that a pod waited for an image that was not cached on its node, including retries.";
        "pods.image.p90" => Seconds, Down, List, "image pull p90", "90th percentile of the time that a pod waited for an image that was not cached on its node.";
        "pods.image.p99" => Seconds, Down, List, "image pull p99", "99th percentile of the time that a pod waited for an image that was not cached on its node.";
        "pods.without_image.peak" => Count, Down, List, "peak pods waiting for an image", "Maximum number of pods waiting for an image at the same time.";
        "pods.image_backoff" => Count, Down, List, "pods in ImagePullBackOff", "Pods that entered ImagePullBackOff, or whose node could not reach a service that it needs to start them.";
        "registry.throttled" => Count, Down, List, "image pulls throttled", "Image pulls that a registry rejected with 429.";
        "kubelet.pulls.refused" => Count, Down, List, "image pulls refused by kubelets", "Image pulls that a kubelet rejected because they exceeded its rate limit (registryPullQPS).";
        "dns.utilization.peak" => Share, Down, List, "peak demand, CoreDNS", "Peak demand on a CoreDNS replica in any window, as a percentage of its query capacity.";
        "dns.names.failed" => Count, Down, List, "failed DNS lookups", "DNS lookups by pods that failed after all retries, at the assumed lookup rate.";
        "dns.delay.worst" => Seconds, Down, List, "longest DNS delay", "Mean delay that lost queries and CoreDNS faults added to a lookup, in the worst window.";
        "dns.resolver.dropped" => Count, Down, List, "DNS packets dropped", "CoreDNS packets that the VPC resolver dropped, because they exceeded its limit per network interface or during an outage.";
        "etcd.write.p50" => Seconds, Down, List, "etcd write latency p50", "Median time from when a successful write reaches an etcd member until the API server receives the response.";
        "etcd.write.p99" => Seconds, Down, List, "etcd write latency p99", "99th percentile latency of etcd writes, measured like etcd.write.p50.";
        "etcd.read.p99" => Seconds, Down, List, "etcd read latency p99", "99th percentile latency of linearizable etcd reads, measured like etcd.write.p50.";
        "api.watch_lag.p99" => Seconds, Down, List, "watch lag p99", "99th percentile of the time for a change to reach a controller or kubelet over a healthy watch. It includes the warm-up and excludes heartbeats.";
        "etcd.election" => Seconds, Down, Summary, "time without an etcd leader", "Longest period without an etcd leader that is in contact with a quorum of members.";
        "etcd.writes_lost" => Count, Down, Summary, "writes lost in etcd", "Writes that were lost with a failed etcd leader or in transit to it. Their clients get an error after the etcd request timeout.";
        "controllers.failover" => Seconds, Down, Summary, "controller manager failover time", "Longest time from the failure of the kube-controller-manager leader until a new leader takes over.";
        "etcd.database_gb" => Count, Down, List, "etcd database size in GB", "Maximum size of the etcd database file on any member, in GB.";
        "etcd.alarm" => Seconds, Down, List, "etcd NOSPACE alarm duration", "Total time during which the etcd NOSPACE alarm was active and writes were rejected.";
        "nodes.versions_behind" => Count, Down, List, "kubelet version skew", "Number of minor versions by which the oldest kubelet is behind the API servers at the end of the run.";
        "ci.jobs.failed" => Count, Down, List, "CI jobs failed", "CI jobs that failed after their last attempt.";
        "exec.failed" => Count, Down, List, "kubectl exec: commands failed", "kubectl exec commands that reached an API server but failed because it could not reach the kubelet.";
        "exec.broken" => Count, Down, List, "kubectl exec: streams broken", "kubectl exec sessions that were disconnected before the user had finished.";
        "exec.hang.longest" => Seconds, Down, List, "kubectl exec: longest hang", "Longest time that a kubectl exec session hung before the user saw it fail.";
        "nodes.not_ready" => Count, Down, List, "nodes marked NotReady", "Number of times that the node lifecycle controller marked a node NotReady. Nodes drained and terminated by scale-in are excluded.";
        "nodes.not_ready_falsely" => Count, Down, Summary, "healthy nodes marked NotReady", "Number of times that a node was marked NotReady although its instance and kubelet were running.";
        "nodes.not_ready_falsely.share" => Share, Down, Summary, "percentage of healthy nodes NotReady", "Percentage of nodes that were marked NotReady at least once, among the initial nodes that were never stopped or terminated.";
        "nodes.tainted" => Count, Down, List, "nodes tainted unreachable", "Number of times that a node got the unreachable taint with effect NoExecute, which evicts its pods. Nodes drained and terminated by scale-in are excluded.";
        "nodes.deleted" => Count, Down, Summary, "nodes deleted", "Node objects that were deleted because their instance no longer existed.";
        "nodes.replaced" => Count, Neither, Summary, "nodes replaced", "Instances that Auto Scaling groups launched to replace lost instances.";
        "nodes.last_not_ready" => Seconds, Down, List, "time until the last node is NotReady", "Time from the first fault until the last node was marked NotReady.";
        "nodes.last_tainted" => Seconds, Down, List, "time until the last node is tainted", "Time from the first fault until the last node got its NoExecute taint.";
        "pods.last_evicted" => Seconds, Down, List, "time until the last eviction", "Time from the first fault until taint-based eviction deleted the last pod.";
        "nodes.repaired" => Count, Neither, List, "nodes repaired", "Nodes that EKS node auto repair replaced because they had been NotReady for 30 minutes.";
        "nodes.moved" => Count, Neither, List, "instances launched to rebalance zones", "Instances that Auto Scaling groups launched to rebalance their zones. The same number of instances was terminated.";
        "nodes.drained" => Count, Neither, List, "nodes drained", "Nodes that were fully drained on request.";
        "nodes.peak" => Count, Neither, Summary, "peak node count", "Maximum number of nodes that were Ready at the same time.";
        "nodes.end" => Count, Neither, List, "final node count", "Nodes that were Ready when the run ended.";
        "evictions.refused" => Count, Down, List, "evictions refused", "Evictions that a PodDisruptionBudget blocked. Each one is retried later.";
        "pods.killed" => Count, Down, List, "serving pods killed by scale-in", "Pods that were still serving when an Auto Scaling group terminated their instance to scale in or to rebalance zones.";
        "deployments.rollout" => Seconds, Down, Summary, "Deployment rollout time", "Longest time from a Deployment's image update until its rolling update completed. It counts from when it was due, even if the API refuses it. An unfinished rollout counts until the end of the run.";
        "node_groups.update" => Seconds, Down, Summary, "node group update time", "Duration of the longest managed node group update. A failed or unfinished update counts until the end of the run.";
        "control_plane.update" => Seconds, Down, Summary, "control plane update time", "Longest time from the start of a control plane update (version, tier or size) until only new API servers remained, or until an endpoint access update completed. An unfinished update counts until the end of the run.";
        "pods.evicted" => Count, Down, Summary, "pods evicted by taints", "Pods deleted by taint-based eviction, for example from an unreachable node. Drains are counted in pods.drained.";
        "pods.preempted" => Count, Down, List, "pods preempted", "Pods that the scheduler preempted for a higher-priority pod.";
        "pods.daemons" => Count, Neither, List, "pods created by DaemonSets", "Pods that DaemonSets created during the run, one for each new matching node.";
        "pods.recreated" => Count, Neither, List, "pods created by ReplicaSets", "Pods that ReplicaSets created during the run.";
        "pods.pending.end" => Count, Down, Summary, "pods pending at the end", "Pods in the Pending phase at the end of the run: not scheduled yet, or with containers that had not started. A pod that is starting normally does not count in its first minute.";
        "workload.availability" => Share, Up, Summary, "replica availability", "Percentage of desired replicas that were serving, averaged over time. Surplus pods are excluded, and so are pods in a zone that is partitioned or under a zonal shift. This metric tracks capacity: requests do not necessarily fail when it drops.";
        "workload.connections.failed" => Share, Down, Summary, "connection failure rate", "Probability that a new connection to a Service fails, averaged over time. It fails if there is no endpoint, or if the endpoint is down, partitioned or drops every SYN. Clients are distributed like the pods across the zones that are not partitioned, and use any endpoint that kube-proxy lists in their zone.";
        "workload.recovery" => Seconds, Down, Summary, "recovery time", "Longest time from the start or end of a fault that took down serving pods until every Deployment had all desired replicas serving again. An unfinished recovery counts until the end of the run. It is 0 if only scaling removed serving pods and no pod was unschedulable. It does not wait for a recovered workload that is drained after the last fault has ended, as in zone rebalancing.";
        "workload.growth" => Seconds, Down, Summary, "scale-out time", "Longest time from an increase in a Deployment's replicas until all of them were serving, apart from Ready pods in a shifted zone. A planned change counts from when it was due, even if the API refuses it. An unfinished scale-out counts until the end of the run.";
        "pods.start.p50" => Seconds, Down, Summary, "pod startup p50", "Median time from a pod's creation until a watcher sees all its containers started, excluding image pulls. Pods that were initially unschedulable are excluded.";
        "pods.start.p90" => Seconds, Down, List, "pod startup p90", "90th percentile of pod startup time, measured like pods.start.p50.";
        "pods.start.p99" => Seconds, Down, Summary, "pod startup p99", "99th percentile of pod startup time, measured like pods.start.p50.";
        "pods.start.p99.worst" => Seconds, Down, List, "pod startup p99, worst five minutes", "Highest 99th percentile of pod startup time in any five-minute window. The Kubernetes SLO is 5s.";
        "scheduler.latency.p50" => Seconds, Down, List, "scheduling latency p50", "Median time from a pod's creation until it is bound to a node. Pods that were initially unschedulable are excluded.";
        "scheduler.latency.p90" => Seconds, Down, List, "scheduling latency p90", "90th percentile of scheduling latency, measured like scheduler.latency.p50.";
        "scheduler.latency.p99" => Seconds, Down, List, "scheduling latency p99", "99th percentile of scheduling latency, measured like scheduler.latency.p50.";
        "scheduler.throughput" => Count, Neither, List, "mean pods scheduled per second", "Mean number of pods bound per second, over the seconds in which at least one pod was bound.";
        "scheduler.throughput.most" => Count, Neither, List, "peak pods scheduled per second", "Maximum number of pods bound in one second.";
        "pods.finished" => Count, Neither, Summary, "completed trace pods", "Pods from a trace that ran to completion.";
        "nodes.launched" => Count, Neither, List, "instances launched", "Instances that Auto Scaling groups launched, including replacements.";
        "nodes.removed" => Count, Neither, List, "nodes removed by scale-in", "Nodes that the Cluster Autoscaler removed.";
        "autoscaler.latency.mean" => Seconds, Down, List, "mean wait for the autoscaler", "Mean time from when a pod became unschedulable until the Cluster Autoscaler requested a node for it.";
        "autoscaler.latency.max" => Seconds, Down, Summary, "longest wait for the autoscaler", "Longest time from when a pod became unschedulable until the Cluster Autoscaler requested a node for it.";
        "autoscaler.idle.max" => Seconds, Down, List, "longest time without a working autoscaler", "Longest period in which pods were unschedulable and no node autoscaler pod was able to act.";
        "pods.ready.p99_without_room" => Seconds, Down, Summary, "unschedulable pod time to Ready p99", "99th percentile of the time from creation to Ready for pods that were initially unschedulable, with a Cluster Autoscaler.";
        "nodes.start.registered" => Seconds, Down, List, "node time to registration p50", "Median time from instance launch until the kubelet has registered the node.";
        "nodes.start.initialised" => Seconds, Down, List, "node time to network ready p50", "Median time from instance launch until the node's network is ready.";
        "nodes.start.p50" => Seconds, Down, Summary, "node time to Ready p50", "Median time from instance launch until the node is Ready.";
        "nodes.start.p99" => Seconds, Down, List, "node time to Ready p99", "99th percentile of the time from instance launch until the node is Ready.";
        "nodes.limited.capacity" => Seconds, Down, List, "time with insufficient EC2 capacity", "Time during which a node group was below its desired size because EC2 had insufficient capacity, a quota was reached, or its subnets had no free IP address.";
        "nodes.limited.throttling" => Seconds, Down, List, "time with throttled EC2 launches", "Time during which a node group was below its desired size because EC2 throttled or failed its launches.";
        "nodes.limited.size" => Seconds, Down, List, "time with node groups at maximum size", "Time during which pods were unschedulable and every node group that could run them was at its maximum size, as seen by the Cluster Autoscaler.";
    },
    COST_OF_RUN,
    rows! {
        "cost.incident" => Usd, Down, List, "cost of faults and changes", "Cost that the run's faults and changes add, compared with running the unchanged cluster for the same time.";
        "cost.incident.saved" => Usd, Up, List, "savings from faults and changes", "Cost that the run's faults and changes save, for example through missing instances, compared with running the unchanged cluster for the same time.";
    },
    COST_OF_MONTH,
    rows! {
        "workload.downtime" => Seconds, Down, List, "longest service downtime", "Longest total time that any one service was completely down, with desired replicas but none serving. A service is a Service that spans several workloads, or else a Deployment or StatefulSet. An ongoing outage counts until the end of the run.";
        "workload.replicated_downtime" => Seconds, Down, List, "longest downtime of a replicated service", "Like workload.downtime, but only for services with at least two replicas.";
        "workload.degraded" => Seconds, Down, List, "longest degraded time of a service", "Longest total time that any one service was missing a replica that it had lost, including its downtime. Scale-ups and rolling updates do not count unless they take the service down.";
        "workload.down" => Count, Down, List, "services that go down", "Number of services that were completely down at some point.";
        "service.over_limit" => Count, Down, List, "services over their limit", "Number of services and dependencies that were down for longer, or lost more time, than [service_limits] allows. It has no value if the scenario has no service limits.";
        "service.downtime" => Seconds, Down, List, "longest time that a service did not work", "The highest service.NAME.downtime of any service or dependency.";
        "service.public_downtime" => Seconds, Down, List, "longest time that a public service did not work", "The highest service.NAME.downtime of any public service. A service is public if a load balancer, Ingress or route leads to it.";
        "service.recovery" => Seconds, Down, List, "time to restore replicas", "Like workload.recovery, but without the replicas that wait for a zonal volume in a failed zone, or are ordered behind such a replica, while their service works.";
        "service.synthetic_loss" => Seconds, Down, List, "loss of synthetic requests", "The most synthetic requests that any public service lost through a load balancer, in seconds of its traffic. Losing half of them for a minute gives 30 s. Unlike time lost, it counts a request that waits for a dead target of an NLB. It has no value if no synthetic requests are sent.";
        "pods.drained" => Count, Neither, Summary, "pods evicted by drains", "Pods that were evicted through the Eviction API to drain, update, consolidate or remove their node.";
        "pods.restarts.max" => Count, Down, Summary, "maximum restarts per pod", "Highest container restart count of any pod, from crashes, OOM kills and failed probes. Several restarts indicate a crash loop.";
    },
];

/// The API Priority and Fairness metrics: the total over all priority levels, followed by those of each level.
const PRIORITY_LEVELS: &[&[MetricDefinition]] =
    levels! { "leader-election" "node-high" "system" "workload-high" "workload-low" "global-default" };

/// The metrics of each of the plan's clients.
const EACH_CLIENT: &[MetricDefinition] = rows! {
    "client.*.availability" => Share, Up, List, "availability", "Percentage of the client's due requests that were served. One that it never sent, because it was blocked or its host had no power, was not served.";
    "client.*.latency.p99" => Seconds, Down, List, "latency p99", "99th percentile latency of the client's successful requests.";
    "client.*.outage" => Seconds, Down, List, "longest outage", "Longest period in which all of the client's requests failed or its host had no power. An ongoing outage counts until the end of the run.";
};

const FARGATE_LAUNCHES: &[MetricDefinition] = rows! {
    "fargate.micro_vms" => Count, Neither, List, "Fargate micro-VMs", "Fargate micro-VMs that ran or were launched, one per pod, including those running at the start.";
    "fargate.vcpus.max" => Count, Neither, List, "peak Fargate vCPUs", "Maximum number of vCPUs running on Fargate at the same time.";
    "fargate.throttled" => Count, Down, List, "Fargate launches throttled", "Fargate launches that were delayed because the cluster or the account exceeded its launch rate.";
    "fargate.wait.max" => Seconds, Down, List, "longest wait for a Fargate launch", "Longest time that a throttled Fargate launch waited.";
    "fargate.refused" => Count, Down, List, "Fargate launches refused", "Fargate launches that were rejected because of the vCPU quota or because no zone had capacity. Each one is retried.";
    "fargate.placed.max" => Seconds, Down, List, "longest time to a Fargate node", "Longest time from a pod's creation until it was bound to a Fargate node.";
    "fargate.ready.p99" => Seconds, Down, List, "Fargate pod time to Ready p99", "99th percentile of the time from creation to Ready for Fargate pods created after the warm-up.";
};

const MEMORY_USE: &[MetricDefinition] = rows! {
    "memory.evicted" => Count, Down, Summary, "pods evicted for memory pressure", "Pods that kubelets evicted because their node was low on memory.";
    "memory.killed" => Count, Down, Summary, "containers OOMKilled", "Containers that the kernel killed because they exceeded their memory limit or their node ran out of memory.";
};

const REJECTED_CONSOLIDATIONS: &[MetricDefinition] = rows! {
    "consolidation.refused" => Count, Neither, List, "nodes kept by the Balanced policy", "Nodes that the Balanced consolidation policy kept, because removing or replacing them would have saved too little to justify disrupting their pods.";
    "consolidation.unsaved" => Usd, Down, List, "savings forgone by the Balanced policy", "Cost that the rejected consolidations would have saved after the warm-up, counting the largest one at each moment.";
};

const EACH_WORKLOAD: &[MetricDefinition] = rows! {
    "workload.*.availability" => Share, Up, List, "replica availability", "Like workload.availability, for this workload only.";
    "workload.*.recovery" => Seconds, Down, List, "recovery time", "Like workload.recovery, for this workload only.";
    "workload.*.serving" => Share, Up, List, "minimum replica availability", "Lowest percentage of the workload's desired replicas that were serving at any time. An objective can say \">= 2 of 3\". Reported for StatefulSets, and for Deployments that an objective names.";
    "workload.*.quorum" => Share, Up, List, "time with a quorum", "Percentage of time during which more than half of the workload's desired replicas were serving. Reported for StatefulSets, and for Deployments that an objective names.";
};

const EACH_SCALED_WORKLOAD: &[MetricDefinition] = rows! {
    "workload.*.replicas.peak" => Count, Neither, List, "peak replicas", "Highest desired replica count of this workload. Reported for workloads that have an autoscaler or that an objective names.";
    "workload.*.replicas.end" => Count, Neither, List, "final replicas", "Desired replica count of this workload at the end of the run. Reported for the same workloads as workload.NAME.replicas.peak.";
};

const EACH_MONITORED_SERVICE: &[MetricDefinition] = rows! {
    "workload.*.downtime" => Seconds, Down, List, "downtime", "Total time during which no pod was serving in this workload, or in the Service with this name that spans several workloads. Outages of its gateway or dependencies are excluded.";
    "workload.*.degraded" => Seconds, Down, List, "degraded time", "Like workload.degraded, for this workload or Service only.";
    "service.*.downtime" => Seconds, Down, List, "time not working", "Total time during which this service had no serving pod, no quorum or no primary, failed most of its requests, or something that it needs did not work. An ongoing outage counts until the end of the run.";
};

/// Estimates of API availability that vary less between replications than the `api.availability.*` metrics. A run
/// reports these estimates if it has an objective on the mean availability of the admin or CI clients.
pub const EXPECTED: &[MetricDefinition] = rows! {
    "api.availability.admin.expected" => Share, Up, List, "expected API availability, admin", "Like api.availability.admin, with the requests around the first fault averaged over several copies of the run. It has the same mean and varies less, so that mean and its interval are taken from it.";
    "api.availability.ci.expected" => Share, Up, List, "expected API availability, ci", "Like api.availability.admin.expected, for client class ci.";
};

/// The metrics that tell whether a planned change can never succeed, or a step does lasting damage. A run reports each metric only if an objective
/// refers to that metric.
pub const BLOCKED_CHANGES: &[MetricDefinition] = rows! {
    "deployments.deadlocked" => Count, Down, List, "deadlocked rollouts", "Rollouts that an admission webhook rejects, or that are unfinished at the end of the run and make no progress: a new pod has waited 3 minutes to be created, scheduled or attached, or has failed to start or to pull its image for that long, or none becomes Ready within 10 minutes.";
    "node_groups.failed_updates" => Count, Down, List, "failed node group updates", "Managed node group updates that fail, for example because a PodDisruptionBudget blocks a drain.";
    "nodes.drain_blockers" => Count, Down, List, "workloads that block drains", "Workloads that can never be evicted from a node group that is drained or updated, or from a drifted Karpenter node, because of a PodDisruptionBudget or a do-not-disrupt annotation.";
    "pods.stranded" => Count, Down, List, "stranded pods", "Pods that stay Pending indefinitely: those of a DaemonSet whose node is full, and those whose volume is in a healthy zone that has no free capacity for them and gets no new node.";
    "api.locked_out" => Count, Down, List, "clients locked out", "Declared API clients that can reach the API endpoint at the start of the run, but not at the end. Assumed clients do not count.";
    "dns.overloads" => Count, Down, List, "DNS overloads", "Periods of over a minute in which lookups fail because CoreDNS or the VPC resolver gets too many queries, and OOM kills of CoreDNS under load.";
    "jobs.failed" => Count, Down, List, "failed Jobs", "Jobs that fail permanently. A Job does not count if its CronJob completes a later one.";
    "pods.lost_work" => Count, Down, List, "bare pods that lose their work", "Bare pods that run to completion, and that are evicted or lost before they finish.";
    "daemon_sets.blocked_pods" => Count, Down, List, "DaemonSet pods that cannot start", "Pods of DaemonSets on working nodes that lack an image or an address at the end of the run, 10 minutes or more after their creation and after the last fault.";
    "operations.refused" => Count, Down, List, "refused operations", "Operations that EKS refuses or rolls back, and node groups that have no AMI for the version of an upgrade.";
};

/// The metrics of capacity planning. A run reports each where its definition says, or if an objective refers to it.
pub const CAPACITY: &[MetricDefinition] = rows! {
    "client.*.offered" => Count, Neither, List, "requests offered per second", "Requests per second that an in-cluster client sends at a fixed rate, or would send if every response came at once. Reported for a fixed rate, and from 1 a second.";
    "client.*.rate" => Count, Up, List, "requests served per second", "Successful requests per second of an in-cluster client. Reported with client.NAME.offered.";
    "client.*.server_time" => Seconds, Down, List, "mean latency at the API server", "Mean time from the arrival of an in-cluster client's request at the API server until its response. Reported with client.NAME.offered.";
    "etcd.time_to_quota" => Seconds, Up, List, "time until etcd is full", "Time from the end of the run until the etcd database reaches its quota, if it keeps growing at the same rate, and at most ten years. Reported if it can grow.";
    "cost.month.end" => Usd, Down, List, "monthly cost at the end", "Cost of a month of what runs at the end of the run, without the cost of simulated requests. Reported if a change scales a workload, and after any change in a run without traffic.";
    "disk.evicted" => Count, Down, List, "pods evicted for disk space", "Pods that kubelets evicted for DiskPressure, or for exceeding their ephemeral storage limit. Reported if the size of an image or a pod's use of ephemeral storage is known.";
    "jobs.completion_time" => Seconds, Down, List, "completion time of the slowest Job", "Longest time from the creation of a Job until it has all its completions. For a Job that fails or still runs, the time until the end of the run is a lower bound. Reported if the run has a Job.";
    "pods.over_quota" => Count, Down, List, "pods refused by quotas", "Replicas that ResourceQuotas do not admit at the start of the run, or after a scale-out during the warm-up.";
    "pods.without_capacity" => Count, Down, List, "pods without node capacity", "Pods of services that are Pending at the end of the run, and that more nodes in the healthy zones would start. Pods that wait for a volume, or for a zone that their constraints require, do not count, nor does a node autoscaler's standby after the loss of a zone. Neither do replicas that a workload with an HPA has gained in the last three minutes, if all of them get a node in the next three. A copy of the run continues to find that out, unless a fault would end in that time.";
};

/// The metrics of a cluster with Fargate profiles.
pub(crate) const FARGATE: &[&[MetricDefinition]] = &[FARGATE_LAUNCHES, FARGATE_COST, FARGATE_COST_OF_MONTH];
/// The metrics of a cluster with EKS Auto Mode.
pub(crate) const AUTO_MODE: &[&[MetricDefinition]] = &[AUTO_MODE_COST, AUTO_MODE_COST_OF_MONTH];
/// The metrics of a run in which pods' memory usage may differ from their requests.
pub(crate) const MEMORY: &[&[MetricDefinition]] = &[MEMORY_USE];
/// The metrics of a cluster in which a NodePool uses the `Balanced` consolidation policy.
pub(crate) const BALANCED_CONSOLIDATION: &[&[MetricDefinition]] = &[REJECTED_CONSOLIDATIONS];

/// All metrics, in the order in which a `Record` lists them. Each group of metrics is paired with the condition under
/// which a run reports that group.
pub(crate) const TABLE: &[(MetricCondition, &[&[MetricDefinition]])] = &[
    (MetricCondition::Always, ALWAYS_REPORTED),
    (MetricCondition::EachClient, &[EACH_CLIENT]),
    (MetricCondition::Fargate, FARGATE),
    (MetricCondition::AutoMode, AUTO_MODE),
    (MetricCondition::MemoryUse, MEMORY),
    (MetricCondition::Balanced, BALANCED_CONSOLIDATION),
    (MetricCondition::EachWorkload, &[EACH_WORKLOAD, EACH_MONITORED_SERVICE, EACH_SCALED_WORKLOAD]),
    (MetricCondition::Traffic, traffic::ALL_SOURCES),
    (MetricCondition::EachTraffic, traffic::EACH_SOURCE),
    (MetricCondition::EachCall, traffic::EACH_CALL),
    (MetricCondition::EachCall, &[traffic::EJECTIONS]),
    (MetricCondition::EachService, traffic::EACH_SERVICE),
    (MetricCondition::Traffic, &[cpu::CLUSTER_WIDE]),
    (MetricCondition::EachService, &[cpu::EACH_SERVICE]),
];

/// Returns every metric with the condition under which a run reports it.
pub fn all() -> impl Iterator<Item = (MetricCondition, &'static MetricDefinition)> {
    TABLE.iter().flat_map(|(condition, groups)| groups.iter().copied().flatten().map(|row| (*condition, row)))
}

/// Looks up a metric by name, such as `nodes.deleted` or `client.admin.outage`.
pub fn find(name: &str) -> Option<&'static MetricDefinition> {
    static INDEX: LazyLock<MetricIndex> = LazyLock::new(MetricIndex::new);
    let by_pattern =
        || INDEX.patterns.iter().find(|(around, _)| wildcard_match(name, *around).is_some()).map(|(_, row)| *row);
    INDEX.by_name.get(name).copied().or_else(by_pattern)
}

/// An index of the metric table by name. Lookups must be fast, because a run with many workloads has thousands of
/// metrics.
struct MetricIndex {
    by_name: BTreeMap<&'static str, &'static MetricDefinition>,
    /// The definitions whose names contain a `*` placeholder, in table order. Each is stored with the text before and
    /// after the `*`.
    patterns: Vec<((&'static str, &'static str), &'static MetricDefinition)>,
}

impl MetricIndex {
    fn new() -> MetricIndex {
        let rows: Vec<&MetricDefinition> = all()
            .map(|(_, row)| row)
            .chain(dependency::rows())
            .chain(EXPECTED)
            .chain(BLOCKED_CHANGES)
            .chain(CAPACITY)
            .chain(requests::rows())
            .collect();
        MetricIndex {
            by_name: rows.iter().rev().map(|row| (row.name, *row)).collect(),
            patterns: rows.iter().filter_map(|row| Some((row.name.split_once('*')?, *row))).collect(),
        }
    }
}

fn wildcard_match<'a>(name: &'a str, (before, after): (&str, &str)) -> Option<&'a str> {
    name.strip_prefix(before)?.strip_suffix(after).filter(|subject| !subject.is_empty())
}

/// Returns a metric's heading, including its client or workload, such as `longest outage, admin`.
pub fn heading(name: &str) -> Option<String> {
    let row = find(name)?;
    if let Some(percentile) = row.placeholder_value(name).filter(|_| row.name == "*.pooled") {
        return Some(format!("pooled {}", heading(percentile)?));
    }
    Some(
        row.placeholder_value(name)
            .map_or_else(|| row.heading.to_owned(), |subject| format!("{}, {subject}", row.heading)),
    )
}

impl MetricDefinition {
    /// Returns the part of `metric_name` that matches the `*` placeholder in this definition's name, if any.
    fn placeholder_value<'a>(&self, metric_name: &'a str) -> Option<&'a str> {
        wildcard_match(metric_name, self.name.split_once('*')?)
    }
}

/// Builds a metric from a value and the metadata in the metric table. A `value` of `None` means that the run produced
/// no value.
///
/// # Panics
/// Panics if the table has no such metric.
pub(crate) fn build_metric(name: impl Into<String>, value: Option<f64>) -> Metric {
    let name = name.into();
    let Some(row) = find(&name) else { panic!("measure {name} has no row in the table of measures") };
    Metric { name, unit: row.unit, better: row.better, value, definition: row.definition.to_owned() }
}

/// Builds a count metric.
pub(crate) fn count_metric(name: impl Into<String>, value: u64) -> Metric {
    build_metric(name, Some(value as f64))
}

/// Builds a duration metric, in seconds.
pub(crate) fn duration_metric(name: impl Into<String>, value: Option<SimDuration>) -> Metric {
    build_metric(name, value.map(SimDuration::as_secs_f64))
}

/// Returns the names of all metrics in `groups`, at compile time. `N` must equal the number of metrics.
pub(crate) const fn metric_names<const N: usize>(groups: &[&[MetricDefinition]]) -> [&'static str; N] {
    let mut names = [""; N];
    let (mut group, mut at) = (0, 0);
    while group < groups.len() {
        let mut row = 0;
        while row < groups[group].len() {
            names[at] = groups[group][row].name;
            (row, at) = (row + 1, at + 1);
        }
        group += 1;
    }
    assert!(at == N, "N must equal the number of metrics");
    names
}

/// Returns the total number of metrics in `groups`.
pub(crate) const fn metric_count(groups: &[&[MetricDefinition]]) -> usize {
    let (mut group, mut rows) = (0, 0);
    while group < groups.len() {
        (group, rows) = (group + 1, rows + groups[group].len());
    }
    rows
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn each_metric_has_one_row_a_heading_and_a_definition() {
        let mut names = BTreeSet::new();
        for (_, row) in all() {
            assert!(names.insert(row.name), "{} twice", row.name);
            assert!(!row.heading.is_empty() && !row.heading.ends_with('.'), "{}", row.name);
            assert!(row.definition.ends_with('.') && row.definition.len() > 20, "{}", row.name);
        }
    }

    #[test]
    fn heading_includes_the_client_or_workload_name() {
        assert_eq!(heading("client.admin.outage").as_deref(), Some("longest outage, admin"));
        assert_eq!(heading("workload.shop/web.recovery").as_deref(), Some("recovery time, shop/web"));
        assert_eq!(heading("workload.recovery").as_deref(), Some("recovery time"));
        assert_eq!(heading("client..outage"), None);
        assert_eq!(find("workload.a.b.recovery").map(|row| row.name), Some("workload.*.recovery"));
    }
}
