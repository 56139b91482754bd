//! What the model leaves out, and what that does to results: printed in every report. Whoever fills a gap deletes its
//! line here.

mod concern;

use crate::plan::Plan;
use concern::Concern;
use serde::Serialize;

/// One thing that the real system does and the model does not.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Omission {
    /// Which plans it matters to.
    #[serde(skip)]
    concern: Concern,
    /// What is left out.
    pub what: &'static str,
    /// What that does to results.
    pub effect: &'static str,
}

impl Omission {
    /// Whether a plan has what this is about: a cluster without Fargate misses nothing of Fargate.
    pub fn matters_to(&self, plan: &Plan) -> bool {
        self.concern.is_of(plan)
    }
}

/// Everything that is known to be left out.
pub const OMISSIONS: &[Omission] = &[
    Omission {
        concern: Concern::Rules,
        what: "traffic between pods, to CoreDNS, and ssh: what rules say of it is shown by `ekssim paths` and has no effect on a run",
        effect: "a rule that parts the nodes from each other hurts no workload",
    },
    Omission {
        concern: Concern::Creation,
        what: "in the creation of a cluster: API servers that are born, Karpenter's Helm chart, access entries, log retention, pods of add-ons beside CoreDNS, the VPC CNI and kube-proxy; what quotas refuse",
        effect: "the control plane's machines stand from the start and are asked once its API answers; add-ons take a drawn time; eksctl ends sooner than with Karpenter",
    },
    Omission {
        concern: Concern::Rules,
        what: "network ACLs, UDP, and rules that name some of a subnet's nodes only",
        effect: "security groups and routes alone decide who reaches whom, and nodes of a group in a subnet are let in all or none",
    },
    Omission {
        concern: Concern::PrivateNodes,
        what: "the latency, bandwidth and port limits of NAT gateways and VPC endpoints; zones and security groups of VPC endpoints",
        effect: "a NAT gateway is never full; a VPC endpoint outlives every zone and lets in whoever may send to it",
    },
    Omission {
        concern: Concern::PrivateNodes,
        what: "the change from zonal NAT gateways to a regional one, and regional ones whose zones are added by hand",
        effect: "nothing resets the open connections of a VPC that changes to a regional NAT gateway",
    },
    Omission {
        concern: Concern::Faults,
        what: "kube-proxies of single nodes that know older rules than the others of their zone",
        effect: "a node that alone has lost the API is taken to know the endpoints that all others know",
    },
    Omission {
        concern: Concern::Ipv6,
        what: "the 0.3 s before a client of both families tries IPv4",
        effect: "in an IPv6 cluster, where only the IPv4 rules of a security group or of publicAccessCidrs let somebody in, each dial is as quick as elsewhere, and a pod's is taken to get through where its node's does",
    },
    Omission {
        concern: Concern::Nodes,
        what: "where in a subnet addresses are free, and which of a node's addresses a pod has; a subnet of their own for pods; security groups for pods",
        effect: "a prefix is to be had as long as 16 addresses are free, and custom networking changes what a node holds but not whose addresses run out",
    },
    Omission {
        concern: Concern::Nodes,
        what: "the VPC CNI's calls that only read, and the quota of network interfaces of a region",
        effect: "EC2 throttles the calls for addresses and interfaces only",
    },
    Omission {
        concern: Concern::EtcdFaults,
        what: "restoring etcd from a backup; the time in which a change of its members reaches each of them",
        effect: "a quorum that is lost for good never returns, and a removed or promoted member counts so for all from the same moment",
    },
    Omission {
        concern: Concern::FourthZone,
        what: "a control plane in other than the first three zones of the cluster",
        effect: "in a cluster over more than three zones the loss of the fourth spares the control plane",
    },
    Omission {
        concern: Concern::Everything,
        what: "the share of an API server's cores that garbage collection takes, and memory that it has not freed yet",
        effect: "under large LISTs a server is slower, and is killed for its memory sooner",
    },
    Omission {
        concern: Concern::Everything,
        what: "informers that begin, end and fail one by one: all of a node, its kube-proxy's too, share a connection, a request and a pause, and so do those of a controllers' leader",
        effect: "a storm of reconnecting nodes costs the API servers the CPU time of all their lists and watches, but comes in fewer and longer requests, which take seats for their own answers alone",
    },
    Omission {
        concern: Concern::WorkloadClients,
        what: "pods of agents and operators; their move to another node when theirs dies",
        effect: "a workload client is gone as long as its node, and its restart costs no pod writes",
    },
    Omission {
        concern: Concern::EtcdFaults,
        what: "flow control of etcd's appends, and the part of a catch-up that had arrived when it broke off",
        effect: "a member whose catch-up breaks off begins it anew",
    },
    Omission {
        concern: Concern::Webhooks,
        what: "what a webhook changes in an object; selectors for other writes than the creation of pods; the way to a webhook outside the cluster",
        effect: "no write is reviewed twice, and a webhook outside the cluster is reached as long as it has no trouble of its own",
    },
    Omission {
        concern: Concern::Logins,
        what: "limits of STS, requests that share one question to it, remembered refusals; the renewal of credentials from IRSA and Pod Identity",
        effect: "a storm of logins is not throttled by STS, and its outage hurts only new pods that get traffic and need credentials",
    },
    Omission {
        concern: Concern::Everything,
        what: "etcd's memory; the API server's limit of 3 MiB for a request, and its second try of what etcd finds too large without the managed fields",
        effect: "a member is never killed for its memory; an object of more than 3 MiB is refused by etcd with 500 and not by the API server with 413",
    },
    Omission {
        concern: Concern::NoTraffic,
        what: "application requests and load balancers of services, unless --traffic is given; what unanswered DNS queries do to programs, the caches of nodes and programs, the add-on's autoscaler of CoreDNS",
        effect: "workloads are judged by pods that serve and by endpoints that are dead, not by their users' latency",
    },
    Omission {
        concern: Concern::Traffic,
        what: "in pods that serve: CPU use that no key states, starvation of the kubelet, memory for each request, warm-up, a grace period after a failed liveness probe",
        effect: "a pod without traffic, load or cpu_use takes no CPU, so nodes look less busy than they are, and overload ends in an out-of-memory kill only under the fault pod.oom",
    },
    Omission {
        concern: Concern::Traffic,
        what: "in proxies: matching of hosts and paths, circuit breakers, rate limits, reloads, a sidecar's own CPU limit; TLS, sticky sessions, pods of DaemonSets and Jobs as endpoints, security groups and network policies on the way of requests",
        effect: "the requests of one source take one route to the pods of Deployments and StatefulSets, and no rule or limit blocks them",
    },
    Omission {
        concern: Concern::Traffic,
        what: "in calls: deadlines that are passed down, jitter of the maximum connection age, health checks of a target that is being deregistered; of databases and caches: limits on connections and throughput, reader endpoints",
        effect: "calls go on after their client has left, and a dependency is never overloaded and fails for readers and writers alike",
    },
    Omission {
        concern: Concern::Traffic,
        what: "of load balancers: their creation, the addresses that they take, anomaly mitigation, their controller's leader election and API requests; a kube-proxy with a connection of its own",
        effect: "load balancers exist from the start in every zone of the cluster; their controller works while it has a pod and any node reaches the API; kube-proxy gets updates while its kubelet does",
    },
    Omission {
        concern: Concern::Traffic,
        what: "clients that try a second address of a load balancer, cancel work that has timed out, or retry only some failures; passive health checks; bandwidth",
        effect: "each new connection takes one address at random, so the errors at a dead address follow the rate of new connections (app_client.clients, app_client.connection_age)",
    },
    Omission {
        concern: Concern::Traffic,
        what: "answers from DNS caches while CoreDNS is down, the memory that CoreDNS needs for each pod, its limits in your files, the add-on's autoscaler of CoreDNS",
        effect: "each new connection in the cluster needs an answer from CoreDNS, whose CPU and memory are parameters; a cache on the node only lowers its load",
    },
    Omission {
        concern: Concern::PodNetworks,
        what: "in network faults of pods and nodes: direction, single peers, a share of the flows, jitter, congestion; latency and partial loss on the way to the API servers; partial loss in the health checks of load balancers; a struck pod's own DNS queries and calls to AWS",
        effect: "a fault strikes every request of its targets alike, a lost packet costs a whole retransmission time-out, and a node turns NotReady only when it is cut off",
    },
    Omission {
        concern: Concern::PodNetworks,
        what: "the kubelet's probes of pods without traffic, once they have started",
        effect: "such a pod stays Ready while it answers nobody",
    },
    Omission {
        concern: Concern::Stress,
        what: "under stress or with a full disk: a slow kubelet, slow CoreDNS, failing writes, the eviction of DaemonSet pods",
        effect: "the node stays Ready; a server competes with stress in its container as one thread, and on a stressed node gets no more than what is left or what it requests, so it may look slower than it is",
    },
    Omission {
        concern: Concern::AwsLimits,
        what: "errors of single operations or roles, the SDK's own retries; vCPU quotas by instance family",
        effect: "a failed call waits for its caller's next try, and all instance types share one quota for On-Demand and one for Spot",
    },
    Omission {
        concern: Concern::Disturbances,
        what: "in faults of dependencies: the name of the API endpoint when outside names fail, Fargate in an outage of EC2, slow I/O of volumes, a graceful shutdown before a reboot, a node's other calls to AWS once its credentials are gone; the kube-proxy and agents that outlive a stopped kubelet",
        effect: "kubelets keep finding the API, a volume works at full speed or not at all, pods die at once in a reboot, and nodes without credentials still pull images",
    },
    Omission {
        concern: Concern::Volumes,
        what: "the EBS CSI driver as pods on nodes, with its requests and EC2's limits; volumes of other kinds; maxUnavailable of StatefulSets",
        effect: "a volume is created, attached and detached whenever its zone has power, however many others are; the claims of one pod move as one EBS volume",
    },
    Omission {
        concern: Concern::WorkloadClients,
        what: "watches of agents and operators by namespace, label or node",
        effect: "whatever agents and operators watch is all pods",
    },
    Omission {
        concern: Concern::Everything,
        what: "finalizers of pods, but for those that a Job takes from its pods; dynamic resource allocation",
        effect: "no deleted pod stays for a finalizer, and devices are a number of GPUs that is placed as fast as CPU",
    },
    Omission {
        concern: Concern::Priorities,
        what: "the wait of a scheduling cycle for the end of its victims before Kubernetes 1.33, and the note in each pod that there is no room for it",
        effect: "an older scheduler that preempts is slower, and many pods without room cost the scheduler's client no requests",
    },
    Omission {
        concern: Concern::Placing,
        what: "the scheduler's ImageLocality score, dynamic resource allocation, and tolerations of a cordon",
        effect: "a node that has a pod's image is not preferred, and a cordoned node takes only DaemonSet pods",
    },
    Omission {
        concern: Concern::Jobs,
        what: "indexed Jobs, activeDeadlineSeconds, success and failure policies, the time zones of CronJobs",
        effect: "a Job's pods are alike, a Job that hangs is never stopped, and the finished pods of a deleted Job go at the rate of the pod garbage collector",
    },
    Omission {
        concern: Concern::Everything,
        what: "maxSurge of DaemonSets; rollbacks, and the analysis and traffic weights of Argo Rollouts; the delay of a disruption budget's status; the garbage collector's own requests and the namespace controller",
        effect: "a DaemonSet deletes an old pod before it creates the new one, no rollout is aborted, evictions see the pods as they are at that instant, and deleted owners leave nothing to clear away",
    },
    Omission {
        concern: Concern::HorizontalAutoscalers,
        what: "the values of custom and external metrics, the resource use of sidecars, scaling to zero, and a metrics-server that runs on nodes",
        effect: "such a metric counts as unavailable, and autoscaling goes on as long as the API and the controllers' leader do",
    },
    Omission {
        concern: Concern::ClusterAutoscaler,
        what: "how pods are spread over nodes that the Cluster Autoscaler has ordered and that are on their way; the Cluster Autoscaler's own watches, lease requests and AWS tokens; the types of a group beyond its first, by which alone it estimates new nodes; what it knew of idle nodes before the run",
        effect: "its requests cost nothing, and a short outage of STS that its cached token outlasts stops it only where STS has no way; no node goes in the first 10 minutes; with a zone skew, a group may get nodes that prove empty, and where hosts are spread as well it may stop short of what is needed",
    },
    Omission {
        concern: Concern::Karpenter,
        what: "changes of a NodePool's requirements, its minValues and startup taints, the schedules of its budgets, the time that it computes, its own requests; how it shares the last of a NodePool's cpu_limit among zones; in EKS Auto Mode the system pods that become processes of the node",
        effect: "nodes drift only when there is a new AMI, and then all of a pool; a large cluster is consolidated as fast as a small one; where the limit is nearly used up, pods that spread over zones may get nodes in one zone that a strict skew keeps them off, and stay Pending; Auto Mode's nodes hold the DaemonSets of other nodes",
    },
    Omission {
        concern: Concern::Capacity,
        what: "a run on the surviving zones, or on one type of Spot instance, that exhausts their capacity by itself",
        effect: "capacity comes as fast as instances boot, unless a fault of the scenario makes it short",
    },
    Omission {
        concern: Concern::Nodes,
        what: "instances that fail by themselves, at a rate of their own",
        effect: "a node fails only by a fault of the scenario",
    },
    Omission {
        concern: Concern::ManagedGroups,
        what: "warm pools of managed node groups",
        effect: "every instance boots from nothing; one from a warm pool would be Ready somewhat sooner, and much sooner where its start takes minutes",
    },
    Omission {
        concern: Concern::Windows,
        what: "pods that run on Windows, and their images",
        effect: "Windows nodes boot, join and are billed, and only pods that select kubernetes.io/os=windows run there, as if they were Linux pods",
    },
    Omission {
        concern: Concern::Fargate,
        what: "on Fargate: shortage of capacity in a zone that has power, profiles that are created in a run (other than by a creation) or deleted, several subnets in one zone, ephemeral storage; the lease of its scheduler, which acts where the cloud controller manager does",
        effect: "a micro-VM lives as long as its pod unless a fault or a patch strikes it, the next one is had as soon as the account's limits allow, and a failover of the Fargate scheduler takes as long as that of the cloud controller manager",
    },
    Omission {
        concern: Concern::Memory,
        what: "memory that Jobs, DaemonSets, bare pods and the node's own programs use beyond their requests, page cache, soft eviction thresholds, the end of a Fargate micro-VM's memory, the request that taints a node for its memory pressure",
        effect: "a node runs short only by stress and by what the pods of Deployments and StatefulSets use, a pod on Fargate has a memory limit or none, and a node is tainted as soon as its kubelet says so",
    },
    Omission {
        concern: Concern::Everything,
        what: "what images and pods take of a node's disk and its process ids, and the removal of unused images; layers that images share, pods of several containers, sidecars; what a registry's servers and the internet can bring",
        effect: "no disk is full but by the fault disk.fill; a pod that has room for its CPU, memory and pod slot, an address and its image always starts, an image is pulled whole, and pulls are bound by the node's network and disk and by the registry's limits of requests",
    },
    Omission {
        concern: Concern::Nodes,
        what: "the request that takes the NoSchedule taint from a node that has become Ready",
        effect: "a booting node takes pods a few milliseconds early, or more where many boot at once",
    },
    Omission {
        concern: Concern::SelfManagedNodes,
        what: "lifecycle hooks of one's own, and programs on self-managed nodes that drain them when EC2 gives notice",
        effect: "pods of a self-managed node get the time that their kubelet gives them: up to 150 s with Amazon Linux 2023 from Kubernetes 1.34 on, none with other images and versions",
    },
    Omission {
        concern: Concern::LossyZones,
        what: "a message as more than one TCP segment: congestion windows, fast retransmissions, messages that wait behind a lost one",
        effect: "in a lossy zone a large answer is as fast as a small one, and a busy connection repairs a loss only after TCP's time-out; loss beyond 20 % is refused, since then TCP's pauses outlast the clients' own",
    },
    Omission {
        concern: Concern::LossyZones,
        what: "heartbeats between etcd's members that a lossy zone loses; entries, votes and questions of readers are repeated as TCP does it",
        effect: "a member in a lossy zone keeps its leader, where in truth it might now and then ask for votes that it does not get",
    },
    Omission {
        concern: Concern::CutZones,
        what: "in a zone that is cut off: launches and status checks of instances",
        effect: "instances there count as healthy, and new ones boot there as elsewhere",
    },
    Omission {
        concern: Concern::LossyZones,
        what: "the impairment of a zone on the way from etcd to the API servers' watch caches",
        effect: "controllers see changes that cross the border of a slow zone some tens of milliseconds too early",
    },
    Omission {
        concern: Concern::Everything,
        what: "ports and passive checks of the load balancer, the load of its health checks",
        effect: "more than 55,000 connections to one target do not fail",
    },
    Omission {
        concern: Concern::ZonalShifts,
        what: "in a zonal shift of the cluster: shifts of single load balancers, practice runs, Services whose last pods elsewhere go while it lasts; in node auto repair: the node monitoring agent, limits and actions of one's own",
        effect: "a shift moves all load balancers or none, a Service that loses its other pods during a shift is without endpoints until one of its pods changes, and only nodes that are not Ready are repaired",
    },
    Omission {
        concern: Concern::Upgrades,
        what: "what a new version changes in the controllers, but for what `ekssim explain` calls `auto`, and in what older kubelets and clients find of the API; the request by which a lease is given back; the database's size as a signal of growth",
        effect: "an upgrade is a change of API servers alone; a control plane with a large database grows later than it would",
    },
    Omission {
        concern: Concern::Upgrades,
        what: "the rollback of a control plane to the version before, which EKS allows for seven days after an upgrade",
        effect: "after an upgrade there is none but the next",
    },
    Omission {
        concern: Concern::Everything,
        what: "IOPS and throughput beyond a volume's baseline, volumes that are not gp3; addresses of load balancers and their capacity units for open connections and rules, bytes through VPC endpoints, to the internet and to the control plane, logs; Reserved Instances; Spot prices by zone and day",
        effect: "the bill has the cluster's standing costs; traffic that is not simulated is an assumption of two parameters, and an instance that is reserved costs what others do unless its price is given",
    },
];
