//! The built-in scenarios.
//!
//! The scenario files are in the crate's `library/` folder. A submodule holds the scenarios of the `benchmark` and
//! `availability` commands, whose files are in `suite/`, `architectures/` and `incidents/`.
//!
//! A released benchmark suite never changes, because results must stay comparable across releases. A new benchmark
//! scenario therefore needs a new suite.

mod benchmarks;

pub(crate) use benchmarks::ADD_ON_NAMESPACES;
pub use benchmarks::{
    Architecture, SUITE, Suite, applications, change_of, fitted, node_upgrade_setting, settings_of_incident,
};

/// A built-in scenario.
#[derive(Clone, Copy, Debug)]
pub struct BuiltIn {
    /// The name, as in `ekssim run NAME`.
    pub name: &'static str,
    /// The title in reports.
    pub title: &'static str,
    /// The question that the scenario answers.
    pub question: &'static str,
    /// The TOML source.
    pub text: &'static str,
}

macro_rules! built_in {
    ($name:literal, $title:literal, $question:literal) => {
        BuiltIn {
            name: $name,
            title: $title,
            question: $question,
            text: include_str!(concat!("../../library/", $name, ".toml")),
        }
    };
}

const ZONE_OUTAGE: BuiltIn = built_in!(
    "zone-outage",
    "A zone loses power",
    "One of three Availability Zones is down for 30 minutes. Which services and API clients are affected, and for how long?"
);

static LIBRARY: &[BuiltIn] = &[
    ZONE_OUTAGE,
    built_in!("steady-state", "Steady state", "Does every workload start, stay up and serve its requests?"),
    built_in!(
        "apiserver-crash",
        "An API server hangs",
        "The API server on the controller manager leader's instance hangs for 15 minutes. Which clients are affected, for how long, and do healthy nodes become NotReady?"
    ),
    built_in!(
        "etcd-leader-loss",
        "etcd loses its leader",
        "The etcd leader stops. How long do writes fail, and how many are lost?"
    ),
    built_in!(
        "etcd-quorum-loss",
        "etcd loses quorum",
        "Two of the three etcd members stop, and one returns after ten minutes. What still works without quorum, and how soon does the cluster recover?"
    ),
    built_in!(
        "etcd-slow-disk",
        "An etcd member has a slow disk",
        "The etcd leader's disk is slow for ten minutes, and later a follower's disk. How does each affect API clients?"
    ),
    built_in!(
        "etcd-full",
        "etcd reaches its storage quota",
        "A runaway client fills the etcd database to its quota. What stops working, are services affected, and how does the cluster recover?"
    ),
    built_in!(
        "sts-outage",
        "AWS STS is unavailable",
        "The Region's AWS STS endpoint does not respond for 30 minutes. Which clients can still use the API, do nodes become NotReady, and are services affected?"
    ),
    built_in!(
        "grey-zone",
        "A zone has a gray failure",
        "One of three zones has high latency and packet loss for 30 minutes, but passes its health checks. Which requests slow down, and by how much?"
    ),
    built_in!(
        "two-zones-lost",
        "Two zones lose power",
        "Two of three zones are down for 20 minutes, so etcd has no quorum. What still works, and what happens when they return?"
    ),
    built_in!(
        "nodegroup-upgrade",
        "Managed node groups are updated",
        "Two managed node groups are updated to a new version, and a PodDisruptionBudget in one of them allows no disruptions. How long does the update take, and are services affected?"
    ),
    built_in!(
        "create-managed",
        "A cluster is created with a managed node group",
        "eksctl creates a cluster with a managed node group of two nodes. How long does each step take, and when are the first pods running?"
    ),
    built_in!(
        "create-fargate",
        "A cluster is created on Fargate",
        "eksctl creates a cluster whose pods all run on Fargate. How long does each step take, and when is CoreDNS running?"
    ),
    built_in!(
        "control-plane-upgrade",
        "The control plane is upgraded",
        "The control plane is upgraded to the next minor version. Are API clients affected, and how long does the upgrade take?"
    ),
    built_in!(
        "end-of-support",
        "Extended support for the Kubernetes version ends",
        "Extended support for a cluster's version ends today. How does the forced control plane upgrade affect clients and nodes, and what has the delay cost, compared with upgrading on time?"
    ),
    built_in!(
        "upgrade-meets-fault",
        "A zone fails during a control plane upgrade",
        "A zone loses power during a control plane upgrade. Does the upgrade complete or roll back, and how are clients affected?"
    ),
    built_in!(
        "tier-choice",
        "Choosing a control plane tier for a burst of pods",
        "A Deployment with thousands of pods is created. How soon is it Ready with a standard control plane and with each provisioned tier, and what does each cost?"
    ),
    built_in!(
        "list-storm",
        "A storm of LIST requests",
        "An agent on each of 2,000 nodes lists all pods, and all agents restart together. Do the API servers recover, and what decides that?"
    ),
    built_in!(
        "operator-hot-loop",
        "An operator is stuck in a hot loop",
        "One service account floods the API servers with writes. Are kubelets, controllers, administrators and another operator still served?"
    ),
    built_in!(
        "scale-out-10x",
        "A tenfold scale-out with the Cluster Autoscaler",
        "A Deployment is scaled from 40 to 400 pods. How long until all of them are Ready, where does the time go, and how much does the Cluster Autoscaler's scan interval add before version 1.35?"
    ),
    built_in!(
        "two-or-three-zones",
        "Two zones or three",
        "The same services run on the same number of nodes in three zones or in two. One zone fails while EC2 has no capacity. How are services affected in each, and what does the third zone cost?"
    ),
    built_in!(
        "zone-loss-no-capacity",
        "A zone fails, and EC2 has no capacity",
        "A zone is down for an hour, and EC2 has no capacity in the other two zones for 20 and 35 minutes. How long are the pods from the failed zone unschedulable?"
    ),
    built_in!(
        "zone-loss-at-peak",
        "A zone fails at peak traffic",
        "Traffic grows fourfold, and minutes later a zone fails while EC2 has no capacity. How much of the load is served, and when does the service recover?"
    ),
    built_in!(
        "healers-in-the-dead-zone",
        "The Cluster Autoscaler is in the failed zone",
        "The zone that runs the only Cluster Autoscaler pod fails just as a Deployment needs more nodes. How long do the new pods wait?"
    ),
    built_in!(
        "asg-rebalance",
        "An Auto Scaling group rebalances its zones",
        "A zone's nodes fail and are replaced in other zones. When the zone has capacity again, which pods does AZRebalance terminate, and does a PodDisruptionBudget help?"
    ),
    built_in!(
        "zone-return",
        "A failed zone returns",
        "A zone returns after 40 minutes in which half of its nodes were down and half were cut off. What happens to the old nodes, which pods does rebalancing terminate, and when is the cluster stable again?"
    ),
    built_in!(
        "zonal-shift-drill",
        "A zonal shift practice run",
        "A zonal shift moves the cluster away from one of three zones for 30 minutes while traffic grows. Are two zones enough, and how long are pods unschedulable?"
    ),
    built_in!(
        "webhook-down",
        "An admission webhook hangs",
        "A webhook that reviews every new pod hangs for 30 minutes, and a zone loses its nodes meanwhile. When do services recover, with failurePolicy Fail and with Ignore?"
    ),
    built_in!(
        "api-away",
        "The API server is down for 30 minutes",
        "Every API server hangs for 30 minutes. What keeps running, and what happens when all clients reconnect together?"
    ),
    built_in!(
        "private-endpoint-switch",
        "A planned switch to a private endpoint",
        "The API endpoint becomes private during working hours. Which clients lose access, for how long, and are the nodes affected?"
    ),
    built_in!(
        "private-endpoint-lockout",
        "A private endpoint locks out the admin host",
        "The API endpoint becomes private, and no control plane security group allows the admin host. Which clients lose access, and how is it restored?"
    ),
    built_in!(
        "public-cidr-mistake",
        "The public endpoint's allow list omits the nodes",
        "publicAccessCidrs is set to the administrator's address only. What happens to nodes that reach the API through a NAT gateway, and to their pods?"
    ),
    built_in!(
        "single-nat-zone-loss",
        "The zone with the only NAT gateway fails",
        "All private subnets share one NAT gateway, and its zone is down for 30 minutes. What happens to the nodes in the other zones, with and without private endpoint access?"
    ),
    built_in!(
        "nat-loss-private-cluster",
        "A private cluster loses its NAT gateway",
        "The NAT gateway of a cluster with a private endpoint fails for 30 minutes while CoreDNS scales out. What still works, with and without VPC endpoints?"
    ),
    built_in!(
        "eni-zone-loss",
        "The EKS network interface in one zone fails",
        "With private endpoint access enabled, the EKS-managed network interface in one zone drops all traffic for 20 minutes. Which clients are affected, and for how long?"
    ),
    built_in!(
        "bastion-private",
        "A bastion host is the only access to the API",
        "The API endpoint is private, and administrators use a bastion host in a private subnet. What happens when its zone fails, and does a second bastion help?"
    ),
    built_in!(
        "stateful-zone-loss",
        "A StatefulSet loses a zone, then two nodes",
        "A StatefulSet with EBS volumes loses a zone for 30 minutes, then a node, then another node that an administrator marks out of service. When does each pod recover, and what does it wait for?"
    ),
    built_in!(
        "endpoint-modes",
        "A zone failure in each endpoint access mode",
        "How does a zone failure affect nodes, clients and workloads with a public, a public and private, or a private API endpoint?"
    ),
    built_in!(
        "fargate-outage",
        "Fargate cannot launch pods",
        "Fargate cannot launch pods for 20 minutes. Meanwhile, half of a service's pods are deleted. Does it stay up, and when are they replaced?"
    ),
    built_in!(
        "scale-out-fargate",
        "A scale-out to 3,500 pods on Fargate",
        "A Deployment on Fargate is scaled to 3,500 pods. How long until all of them are Ready, and what limits the rate?"
    ),
    built_in!(
        "scale-out-karpenter",
        "A scale-out to 3,500 pods with Karpenter",
        "A Deployment is scaled to 3,500 pods, and Karpenter launches nodes for them. How long until all of them are Ready, on which instance types, and at what cost?"
    ),
    built_in!(
        "three-ways-to-scale",
        "3,500 pods: Cluster Autoscaler, Karpenter or Fargate",
        "A Deployment is scaled to 3,500 pods. How long until all of them are Ready with the Cluster Autoscaler, Karpenter and Fargate, and what does each cost?"
    ),
    built_in!(
        "capacity-buffer",
        "A capacity buffer with Karpenter",
        "A Deployment is scaled out by 40 pods. How much sooner are they Ready if Karpenter keeps spare capacity for them, and what does that cost?"
    ),
    built_in!(
        "karpenter-drift",
        "Karpenter replaces its nodes",
        "Karpenter replaces all nodes of a NodePool, either gradually because of a new AMI or together because they expire. How long does it take, and are services affected?"
    ),
    built_in!(
        "spot-reclaim-wave",
        "EC2 reclaims half of the Spot Instances",
        "EC2 reclaims half of the Spot Instances within two minutes, and has no Spot capacity for 20 minutes. How are services affected, and which setup recovers?"
    ),
    built_in!(
        "memory-leak",
        "A workload leaks memory",
        "One workload leaks memory, and another uses slightly more than it requests. Which pods are evicted, and do a memory limit or accurate requests help?"
    ),
    built_in!(
        "image-pull-storm",
        "Every node pulls a large image at the same time",
        "A DaemonSet with a 3 GiB image is rolled out just before a service with a 200 MiB image scales out. How long do the service's pods wait, and do serial pulls or faster volumes help?"
    ),
    built_in!(
        "registry-throttle",
        "Replacement nodes hit a registry's rate limit",
        "A zone fails and its nodes are replaced. All images come through one NAT gateway from a public registry that allows 100 pulls per IP address in six hours. When do all pods run again?"
    ),
    built_in!(
        "ip-exhaustion",
        "The subnets run out of IP addresses",
        "A service more than doubles in subnets with 59 IP addresses each. Which pods start, and do WARM_IP_TARGET or prefix delegation help?"
    ),
    built_in!(
        "rollout",
        "A rolling update under traffic",
        "A Deployment behind a load balancer gets a new image while it serves traffic. Do any requests fail?"
    ),
    built_in!(
        "rollout-by-preStop",
        "How long should preStop sleep?",
        "The same rolling update runs with preStop hooks of different lengths, behind an ALB and an NLB. Which setups lose no requests?"
    ),
    built_in!(
        "rollout-behind-nginx",
        "A rolling update behind ingress-nginx",
        "The same rolling update runs behind ingress-nginx and directly behind an ALB. Which setup loses requests?"
    ),
    built_in!(
        "zone-loss-behind-alb",
        "A zone loses power behind a load balancer",
        "One of three zones fails under a service that has enough spare capacity. How many requests fail behind an ALB or an NLB, and for how long?"
    ),
    built_in!(
        "zone-loss-with-database",
        "The database's zone fails",
        "The zone with the primary database instance fails. How long do requests fail with Single-AZ, Multi-AZ or Aurora, and with a client that keeps dead connections?"
    ),
    built_in!(
        "noisy-neighbour",
        "A noisy neighbor takes the CPU",
        "A batch workload shares its nodes with a web service, and suddenly needs more CPU than they have. Is the web service affected?"
    ),
    built_in!(
        "node-update-with-traffic",
        "Nodes are replaced under traffic",
        "EKS updates a managed node group while its pods serve requests. Is a PodDisruptionBudget enough to avoid failed requests?"
    ),
    built_in!(
        "retry-storm",
        "A retry storm",
        "Traffic doubles for 30 seconds, and clients retry requests that time out. Does the service recover after the peak?"
    ),
    built_in!(
        "cold-scale-out",
        "Traffic grows faster than the autoscalers",
        "Traffic grows fivefold within a minute, and the new pods need new nodes. How long do requests fail before the capacity is ready?"
    ),
    built_in!(
        "cross-zone-bill",
        "The cost of cross-zone traffic",
        "In a three-zone cluster, one service calls another for each request. What does the cross-zone data transfer cost, and how much does zone-local routing save?"
    ),
    built_in!(
        "stale-targets",
        "The load balancer's targets go stale",
        "The AWS Load Balancer Controller cannot update targets for ten minutes, and a rollout replaces the pods meanwhile. How many requests fail?"
    ),
    built_in!(
        "flapping-health-checks",
        "NLB health checks flap",
        "An NLB's health checks fail at random for ten minutes although its targets are healthy. How many requests fail, and do spare pods help?"
    ),
    built_in!(
        "botched-node-rollover",
        "A node rollover removes every node",
        "The old nodes are terminated while the new ones cannot join the cluster. A second attempt follows nine minutes later. How long do requests fail?"
    ),
    built_in!(
        "dns-outage",
        "CoreDNS is down",
        "All CoreDNS replicas are down for five minutes while every other pod stays Ready. Which requests still succeed?"
    ),
    built_in!(
        "dns-overload",
        "Retries overload CoreDNS",
        "A backend fails for 20 seconds, and every retry repeats the DNS lookup. Does CoreDNS survive?"
    ),
    built_in!(
        "dns-needs-the-api",
        "An overloaded API server breaks DNS",
        "A new agent on every node overloads the API servers. When do application requests start to fail?"
    ),
    built_in!(
        "balancer-without-addresses",
        "The load balancer cannot scale",
        "Nodes added before a traffic peak take the last IP addresses in the subnets. Can the load balancer still scale?"
    ),
];

static FORMER_ZONE_OUTAGE: BuiltIn = BuiltIn { name: super::former_names::ZONE_OUTAGE, ..ZONE_OUTAGE };

/// Returns the built-in scenarios that `ekssim scenarios` lists, each once.
pub fn library() -> &'static [BuiltIn] {
    LIBRARY
}

/// Looks up a built-in scenario by its exact name.
pub fn find_built_in(name: &str) -> Option<&'static BuiltIn> {
    let study_scenarios = [
        &benchmarks::SUITE_1,
        &benchmarks::SUITE_2,
        &benchmarks::SUITE_3,
        &benchmarks::SUITE_4,
        &benchmarks::INCIDENT_SCENARIOS,
        &benchmarks::GROWTH,
    ]
    .into_iter()
    .flat_map(|list| list.iter());
    LIBRARY.iter().chain([&FORMER_ZONE_OUTAGE]).chain(study_scenarios).find(|built_in| built_in.name == name)
}
