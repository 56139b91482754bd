//! What each kind of weakness means, and how to fix it. Every cause of a diagnosis can be a weakness of an audit.

use super::entry::{Group, entry};

pub(super) const INTRODUCTION: &str = "\
An [audit](../guides/audit.md) names a weakness by its kind and, if it has one, its object: `single-replica:shop/payments`.
The same kinds are the causes of a [diagnosis](../guides/diagnosis.md). `ekssim explain NAME` prints an entry.

These are the usual fixes. `audit` and [`advise`](../guides/advise.md) test on your cluster whether a fix helps, and say what to check first.
";

pub(super) static GROUPS: &[Group] = &[
    (
        "Replicas and their nodes",
        &[
            entry(
                "single-replica",
                "The workload has one pod. A failure or drain of its node takes it down until a replacement is Ready.",
                "Run 2 replicas in different zones, if the software can run twice. If it cannot, raise its limit or \
                 accept the weakness.",
            ),
            entry(
                "replicas-in-one-zone",
                "All replicas can run in one zone, so that zone's failure takes them down together. The scheduler's \
                 default spread is only a preference.",
                "Add a topology spread constraint on `topology.kubernetes.io/zone`, and remove any fixed zone. With \
                 Karpenter, use `ScheduleAnyway`. A spread moves no running pod and no volume.",
            ),
            entry(
                "replicas-on-one-node",
                "All replicas can run on the nodes that fail or are drained.",
                "Spread them over zones or nodes. Replicas that share an EBS volume need a volume each first.",
            ),
            entry(
                "nodes-in-one-zone",
                "A node group has all its nodes in one zone, or only one node. Every service that can run nowhere \
                 else fails with that zone.",
                "Give the group nodes in more zones, or add a group for each zone. Existing volumes stay where they \
                 are.",
            ),
            entry(
                "one-node-group",
                "All replicas run in one node group, so the loss of that group takes them down. This decides an \
                 audit only with `--fail-on-pairs`.",
                "Let the pods run in a second group, and spread them over both.",
            ),
            entry(
                "bare-pod",
                "The pod has no controller, so nothing replaces it after a failure or an eviction.",
                "Run it as a Deployment or StatefulSet.",
            ),
            entry(
                "daemon-set-nodes",
                "A DaemonSet that serves requests can lose all the nodes that it runs on.",
                "Let it run on nodes in several zones.",
            ),
            entry(
                "daemon-set-priority",
                "Other pods fill a new node before a DaemonSet's pod is scheduled, so that pod stays Pending.",
                "Give the DaemonSet a PriorityClass above the applications, such as `system-node-critical`.",
            ),
            entry(
                "scaled-to-zero",
                "CoreDNS is scaled to zero replicas, so cluster DNS does not respond.",
                "Run at least 2 replicas.",
            ),
        ],
    ),
    (
        "Rollouts and drains",
        &[
            entry(
                "no-disruption-budget",
                "No PodDisruptionBudget covers the workload, so a drain can evict all its replicas at once.",
                "Add a PodDisruptionBudget with `maxUnavailable: 1`. Drains then take longer.",
            ),
            entry(
                "disruption-budget",
                "A PodDisruptionBudget refuses evictions, so drains wait and node upgrades can fail.",
                "Allow one disruption, with `maxUnavailable: 1` or one more replica. If unready pods block the \
                 drain, set `unhealthyPodEvictionPolicy: AlwaysAllow`.",
            ),
            entry(
                "rollout-strategy",
                "The update strategy stops too many pods at once, or keeps the rollout from finishing.",
                "Use `RollingUpdate` with `maxUnavailable: 0` and a `maxSurge` of at least 1, if two versions may \
                 run together. A ReadWriteOnce volume needs `Recreate`.",
            ),
            entry(
                "termination-grace-period",
                "The grace period ends before the pod has finished its requests, or is so long that it delays the \
                 replacement.",
                "Set `terminationGracePeriodSeconds` to the preStop hook plus the time that the application needs \
                 to stop.",
            ),
            entry(
                "pre-stop",
                "A terminating pod exits while load balancers and clients still send it requests.",
                "Add a preStop sleep that outlasts deregistration, and a grace period that covers it.",
            ),
            entry(
                "readiness-gate",
                "A rollout stops old pods before the load balancer uses the new ones.",
                "Enable the AWS Load Balancer Controller's pod readiness gate for the namespace. It needs IP targets.",
            ),
            entry(
                "target-registration",
                "A new pod is Ready, but gets no requests until the load balancer has registered it and found it \
                 healthy.",
                "Keep another replica serving meanwhile, with a second replica, a PodDisruptionBudget and a \
                 readiness gate.",
            ),
            entry(
                "deregistration-delay",
                "The load balancer closes open connections when its deregistration delay ends.",
                "Raise the delay above the longest request. AWS's default is 300 s.",
            ),
            entry(
                "node-group-update-config",
                "A managed node group replaces few nodes at a time, so its update is slow.",
                "Raise `updateConfig.maxUnavailable`.",
            ),
            entry(
                "consolidation",
                "The node autoscaler removes or replaces nodes, and evicts their pods.",
                "Add a PodDisruptionBudget, mark the pods `do-not-disrupt` or `safe-to-evict: false`, or \
                 consolidate only empty nodes.",
            ),
            entry(
                "zone-rebalancing",
                "An Auto Scaling group terminates healthy instances to even out its zones.",
                "Suspend AZRebalance, or use one group for each zone.",
            ),
            entry(
                "version-skew",
                "Nodes run an older Kubernetes version than the control plane.",
                "Update the nodes after each control plane upgrade.",
            ),
        ],
    ),
    (
        "Replacing a pod",
        &[
            entry(
                "node-monitor-grace-period",
                "Kubernetes waits for missed heartbeats before it marks a node NotReady. Until then, its pods stay \
                 endpoints.",
                "EKS does not let you change this time. Keep replicas on other nodes, and let clients retry.",
            ),
            entry(
                "node-eviction-rate",
                "Kubernetes taints unreachable nodes at a limited rate, and more slowly when much of a zone is \
                 unhealthy.",
                "EKS does not let you change this rate. Keep enough replicas in the other zones.",
            ),
            entry(
                "toleration",
                "Pods stay on an unreachable node for `tolerationSeconds`, by default 5 minutes, before they are \
                 replaced.",
                "Tolerate `node.kubernetes.io/unreachable` and `not-ready` for 30 s, if the pod may briefly run \
                 twice.",
            ),
            entry(
                "stateful-set-pod-not-deleted",
                "A StatefulSet replaces a pod only once it is deleted, and the kubelet of a failed node cannot \
                 confirm that.",
                "Enable node auto repair, or mark the node out of service once you know that it is off.",
            ),
            entry(
                "zonal-volume",
                "The pod's EBS volume is in the failed zone, so the pod cannot start anywhere else.",
                "Replicate the data to another zone in the application, or use regional storage.",
            ),
            entry(
                "zone-without-node",
                "The zone of a pod's EBS volume is healthy, but has no node and gets none, so the pod stays Pending.",
                "Give the node group at least as many nodes as zones, or run one group in each zone.",
            ),
            entry(
                "volume-attachment",
                "The replacement pod waits until its volume is detached from the old node and attached to the new \
                 one.",
                "Keep a replica with its own volume. For a rollout on a ReadWriteOnce claim, use `Recreate`.",
            ),
            entry(
                "image-pull-time",
                "The replacement pod waits for its image.",
                "Use a smaller image, ECR, or `imagePullPolicy: IfNotPresent`.",
            ),
            entry(
                "image-registry",
                "A registry is unreachable or throttles pulls, so new pods cannot start.",
                "Copy the image to ECR, and use `imagePullPolicy: IfNotPresent`.",
            ),
            entry(
                "startup-time",
                "Containers take long to start and pass their probes.",
                "Shorten the startup or the readiness probe's initial delay, or keep more replicas.",
            ),
            entry(
                "liveness-probe",
                "A liveness or startup probe kills a container that is starting or busy.",
                "Add a startup probe that covers the slowest start, or raise the probe's timeout and failure \
                 threshold.",
            ),
            entry(
                "readiness-probe",
                "A pod gets requests that it cannot serve, or fails its readiness probe under load and leaves its \
                 requests to the others.",
                "Add a readiness probe, or make it tolerate load.",
            ),
        ],
    ),
    (
        "Scheduling and capacity",
        &[
            entry(
                "topology-spread",
                "A `DoNotSchedule` spread constraint leaves the pod Pending, often because it still counts the \
                 failed zone.",
                "Set `nodeTaintsPolicy: Honor`, or use `ScheduleAnyway`. With Karpenter, only the latter helps.",
            ),
            entry(
                "pod-affinity",
                "Required pod affinity or anti-affinity leaves the pod no node.",
                "Make the rule preferred, or add nodes.",
            ),
            entry(
                "node-selector",
                "No remaining node matches the pod's node selector, node affinity or tolerations.",
                "Add matching nodes in other zones, or relax the rule.",
            ),
            entry(
                "resource-quota",
                "The namespace's ResourceQuota refuses new pods.",
                "Raise the quota, so that it also covers surge and replacement pods.",
            ),
            entry(
                "no-spare-capacity",
                "The remaining nodes are full, and no autoscaler adds any.",
                "Add nodes or a node autoscaler. `ekssim size` finds the cheapest size that is enough.",
            ),
            entry(
                "node-group-maximum",
                "The node group is at its maximum size, or the NodePool at its limits.",
                "Raise the maximum, also in the Cluster Autoscaler's flags.",
            ),
            entry(
                "autoscaler-unavailable",
                "The node autoscaler is down or cannot act, so Pending pods get no nodes.",
                "Run a standby replica in another zone, set its `dnsPolicy: Default`, or keep spare nodes.",
            ),
            entry(
                "instance-capacity",
                "EC2 has no capacity for the allowed instance types, or Fargate has none.",
                "Allow more instance types and On-Demand, or keep spare nodes.",
            ),
            entry(
                "aws-quota",
                "An AWS quota or API rate limit delays or refuses launches.",
                "Request a higher quota before you need it.",
            ),
            entry(
                "node-launch-time",
                "Pods wait for a new node or Fargate micro-VM.",
                "Keep spare nodes or a capacity buffer.",
            ),
            entry(
                "ip-addresses",
                "A subnet or node has no free IP addresses for pods, nodes or load balancers.",
                "Keep fewer warm addresses, or use larger subnets. If `maxPods` exceeds a node's addresses, lower \
                 it or use prefix delegation.",
            ),
            entry(
                "spot-interruption",
                "EC2 reclaims the Spot Instances that the pods run on.",
                "Handle interruption notices, allow more instance types, or keep some replicas On-Demand.",
            ),
            entry(
                "preemption",
                "The scheduler deletes the pods to fit others with a higher priority.",
                "Give the workload a higher PriorityClass, or add capacity.",
            ),
            entry(
                "blocked-scale-down",
                "Pods keep the node autoscaler from removing underused nodes.",
                "Remove the `do-not-disrupt` or `safe-to-evict` annotation, or loosen the PodDisruptionBudget.",
            ),
        ],
    ),
    (
        "CPU, memory and disks",
        &[
            entry(
                "memory-limit",
                "A container reaches its memory limit, and is OOM-killed.",
                "Raise the limit above the container's peak usage.",
            ),
            entry(
                "memory-request",
                "Pods use more memory than they request, so their node runs out and the kubelet evicts pods.",
                "Set requests that match usage.",
            ),
            entry(
                "no-memory-limit",
                "A pod's memory grows without a limit that its node can honor, so the node evicts pods or hangs.",
                "Set a request and a limit above the peak usage, on nodes that are large enough.",
            ),
            entry(
                "root-volume",
                "Images and ephemeral storage fill a node's root volume, so pulls fail and the kubelet evicts pods.",
                "Use a larger root volume.",
            ),
            entry(
                "ephemeral-storage-limit",
                "A pod writes more than its `ephemeral-storage` limit or its `emptyDir` allows, and is evicted.",
                "Raise the limit, or write less.",
            ),
            entry(
                "disk-pressure",
                "A node's disk fills up, and the kubelet evicts pods.",
                "Use a larger volume, or set `ephemeral-storage` requests and limits.",
            ),
            entry("cpu-limit", "A container is throttled at its CPU limit.", "Raise the limit, or remove it."),
            entry(
                "node-cpu",
                "Pods use more CPU than they request, and saturate their node.",
                "Set requests that match usage, limit the noisy neighbor, or add nodes.",
            ),
            entry(
                "cpu-credits",
                "A burstable instance has spent its CPU credits, and drops to its baseline.",
                "Use unlimited credits, or an instance type with fixed performance.",
            ),
        ],
    ),
    (
        "Margins, and failures in a snapshot",
        &[
            entry(
                "memory-margin",
                "A container's measured memory usage can grow by less than 5 % before it reaches its limit, or fills \
                 its node.",
                "Raise the limit, and the request with it, as far as a node can hold them. If the node is full, raise \
                 the request to the usage.",
            ),
            entry(
                "startup-margin",
                "A container's start can take less than 10 % longer before its startup or liveness probe kills it.",
                "Add a startup probe, or raise its `failureThreshold`.",
            ),
            entry(
                "oom-kill",
                "A container was OOM-killed in the 7 days before the snapshot, and its limit has not been raised since.",
                "Raise the limit. A leak needs a fix in the application. With a fixed heap, leave room beside the heap.",
            ),
            entry(
                "crash-loop",
                "A container keeps crashing in the snapshot, and neither its memory nor a probe explains that.",
                "Read its last output with `kubectl logs --previous`.",
            ),
            entry(
                "evicted",
                "A kubelet evicted pods in the 7 days before the snapshot, because its node ran out of memory, disk \
                 space or inodes.",
                "Raise the requests of the pods that use the most, or give the nodes a larger root volume. Then delete \
                 the failed pods.",
            ),
        ],
    ),
    (
        "Load",
        &[
            entry(
                "too-few-replicas",
                "The serving replicas cannot handle the load.",
                "Run enough replicas to carry the peak without one zone.",
            ),
            entry("hpa-maximum", "The HorizontalPodAutoscaler is at `maxReplicas`.", "Raise `maxReplicas`."),
            entry(
                "hpa-delay",
                "The HorizontalPodAutoscaler scales out too late, or scales in too early.",
                "Lower its target, use the default scale-up policy, or lengthen its scale-down window.",
            ),
            entry(
                "pinned-connections",
                "Long-lived connections, such as those of gRPC, send most requests to a few pods.",
                "Balance in the client, with round robin on a headless Service.",
            ),
            entry(
                "retry-storm",
                "Retries multiply the load, so the service stays overloaded after the peak.",
                "Give clients a retry budget, and drop requests whose client has timed out.",
            ),
            entry(
                "service-time",
                "The time that a pod needs for a request exceeds the timeout or the latency target.",
                "Raise the timeout, or make the request faster. Check that `service_time` is measured.",
            ),
        ],
    ),
    (
        "Load balancers and the network",
        &[
            entry(
                "health-check",
                "The load balancer sends requests to a dead target until its health checks fail.",
                "Check every 5 s, with a timeout of 2 s and an unhealthy threshold of 2.",
            ),
            entry(
                "stale-endpoints",
                "kube-proxy or another proxy sends requests to dead pods until their endpoints are removed.",
                "Give the call a short timeout and retries.",
            ),
            entry(
                "zone-in-dns",
                "The load balancer's name still resolves to its address in the failed zone.",
                "Enable zonal autoshift, and let clients retry and resolve the name again.",
            ),
            entry(
                "dead-connections",
                "Clients keep using connections to a peer that has failed.",
                "Enable keepalive pings, or set a socket timeout.",
            ),
            entry(
                "idle-timeout",
                "The server closes idle connections before the load balancer or client does, so a request can meet \
                 a closed one.",
                "Make the server's keep-alive timeout longer than its clients' idle timeout.",
            ),
            entry(
                "load-balancer-capacity",
                "Traffic grows faster than the load balancer scales.",
                "Reserve capacity before the peak.",
            ),
            entry(
                "load-balancer-zones",
                "The load balancer has subnets or targets in only some zones, and those have failed or have no pod.",
                "Give it a subnet in every zone of the cluster.",
            ),
            entry(
                "instance-targets",
                "The load balancer has instance targets, which cannot reach pods on Fargate.",
                "Use IP targets.",
            ),
            entry(
                "zonal-routing",
                "Requests stay in a zone that has too few pods.",
                "Enable cross-zone load balancing, or remove `trafficDistribution`.",
            ),
            entry(
                "network-latency",
                "Network round trips make up the latency.",
                "Make fewer calls in sequence, reuse connections, or move the client closer.",
            ),
            entry(
                "node-bandwidth",
                "A node reaches its instance's network bandwidth.",
                "Use an instance type with more bandwidth, or spread the pods over more nodes.",
            ),
            entry(
                "cluster-dns",
                "CoreDNS is down or overloaded, so lookups fail.",
                "Give CoreDNS more replicas or memory, or run NodeLocal DNSCache.",
            ),
            entry(
                "client-dns-cache",
                "A client keeps an old address of the API endpoint or a database after its DNS record has changed.",
                "Let the client honor the record's TTL.",
            ),
            entry(
                "single-nat-gateway",
                "Nodes in several zones share one NAT gateway. When it fails, healthy nodes lose the registries and \
                 a public API endpoint.",
                "Use a NAT gateway in each zone. Private endpoint access and VPC endpoints remove most of the need \
                 for one.",
            ),
            entry(
                "missing-vpc-endpoint",
                "A private subnet has no route to an AWS service that nodes or pods need.",
                "Add the VPC endpoint. `ekssim paths --closed` shows what is missing.",
            ),
            entry(
                "security-group",
                "A security group, network ACL or route blocks a client.",
                "Add the rule that `ekssim paths --closed` names.",
            ),
        ],
    ),
    (
        "Databases and other stores",
        &[
            entry(
                "quorum",
                "The service can lose the majority of its voters.",
                "Run three voters in three zones. Two zones cannot keep a majority through the loss of either.",
            ),
            entry(
                "write-copies",
                "A shard can lose the copies that a write needs.",
                "Keep more copies than a write needs, and place them in different zones with the store's rack or \
                 zone awareness.",
            ),
            entry(
                "fixed-primary",
                "One pod is always the primary, and no replica takes over from it.",
                "Use an operator or Sentinel that fails over, or a managed database. More replicas alone do not help.",
            ),
            entry(
                "slow-failover",
                "A replica takes over from the primary, but later than the service's limit allows.",
                "Shorten the store's failure detection. Check that `failover_time` matches your setup.",
            ),
            entry(
                "failover-trigger",
                "A primary that is cut off from its clients still reaches the Kubernetes API, so its operator \
                 starts no failover.",
                "Plan a manual failover for such a partition, or accept the weakness. More replicas do not help.",
            ),
            entry(
                "primary-lock",
                "The primary turns read-only while it cannot renew its lock in the Kubernetes API.",
                "Enable Patroni's `failsafe_mode`.",
            ),
            entry(
                "ephemeral-data",
                "A database or broker keeps its only copy of the data in its pod, so every replacement starts \
                 empty. This does not decide an audit.",
                "Give it a persistent volume, or accept the weakness if the data need not last.",
            ),
            entry(
                "dependency-outage",
                "A database or other dependency outside the cluster is down, and has no standby.",
                "Use Multi-AZ, or give the call a fallback.",
            ),
            entry(
                "dependency-failover",
                "Calls fail while a database or cache fails over.",
                "Use a Multi-AZ DB cluster, which fails over sooner. Give clients a socket timeout, and no DNS cache.",
            ),
        ],
    ),
    (
        "The Kubernetes API",
        &[
            entry(
                "endpoint-access",
                "The API endpoint's access mode or allowed CIDR blocks shut out nodes or clients.",
                "Enable private access as well, allow the client's address, or move the client into the VPC.",
            ),
            entry(
                "admission-webhook",
                "An admission webhook does not respond, so pod creations or releases are rejected or delayed.",
                "Run 2 replicas, exempt the webhook's own pods, and let the control plane reach its port. \
                 `failurePolicy: Ignore` also helps, but skips the check.",
            ),
            entry(
                "api-client-load",
                "One client's requests overload the API servers or a priority level.",
                "Let it watch instead of list, select only its own node's objects, or limit its rate.",
            ),
            entry(
                "control-plane-capacity",
                "The cluster's own components overload the control plane.",
                "Use the next control plane tier. `ekssim headroom` says which one is enough.",
            ),
            entry(
                "control-plane-failover",
                "Requests fail while API servers or etcd members fail over.",
                "EKS manages this. Let clients time out and retry.",
            ),
            entry(
                "controller-rate",
                "The scheduler and the controllers may call the API only at a limited rate, which delays large \
                 changes.",
                "Change fewer pods at once, or compare control plane tiers.",
            ),
            entry(
                "etcd-quota",
                "The etcd database is full, so writes are rejected.",
                "Stop the client that fills it, and delete its objects.",
            ),
        ],
    ),
    (
        "Costs and other causes",
        &[
            entry(
                "cross-zone-traffic",
                "AWS charges for traffic between zones.",
                "Set `trafficDistribution: PreferClose`, if every zone has enough pods.",
            ),
            entry(
                "price",
                "The ordinary price of a resource makes up the cost.",
                "`ekssim size` compares node counts and instance types.",
            ),
            entry(
                "fault",
                "The injected fault itself explains the result. No setting made it worse.",
                "Check that the objective allows for the fault's duration.",
            ),
            entry(
                "unavailable",
                "The service goes down, and no single setting explains it.",
                "Run the finding's command, and open the replay in its report.",
            ),
            entry(
                "other",
                "The diagnosis found no known cause, or a later version of ekssim wrote the result.",
                "Run the scenario with `--verbose`, and read the timeline in its report.",
            ),
        ],
    ),
];
