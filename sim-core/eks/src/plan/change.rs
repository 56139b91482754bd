//! What can be made to happen to a cluster while it runs: faults, and what people change.

mod description;
mod properties;

use crate::plan::traffic::TrafficFault;
use crate::plan::{
    AwsService, Disturbance, EndpointAccess, NodeChoice, Rule, StorageChange, Taint, WebhookTrouble, ZoneId,
};
use crate::quantity::Tier;
use serde::{Deserialize, Serialize};
use sim_kernel::{Law, SimDuration, SimTime};

/// A fault or a change at a time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Step {
    /// When, from the start of the run.
    pub at: SimTime,
    /// What happens.
    pub change: Change,
}

/// What can be made to happen.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Change {
    /// A zone loses power silently: everything in it stops at once. It returns after `lasts`, if given.
    ZonePowerLoss {
        /// The zone.
        zone: ZoneId,
        /// How long; `None` is for good.
        lasts: Option<SimDuration>,
    },
    /// The API server of a zone stops silently, alone. Nothing happens if the zone holds none.
    ApiServerLoss {
        /// The zone; `None` takes the zone of the controllers' leader.
        zone: Option<ZoneId>,
        /// How long; `None` is for good.
        lasts: Option<SimDuration>,
    },
    /// The process of an API server crashes; its machine resets its connections, and it starts again by itself.
    ApiServerCrash {
        /// The zone; `None` takes the zone of the controllers' leader.
        zone: Option<ZoneId>,
    },
    /// The instance of an API server is terminated: its connections are reset as it shuts down, and it does not come back.
    ApiServerTermination {
        /// The zone; `None` takes the zone of the controllers' leader.
        zone: Option<ZoneId>,
    },
    /// The etcd member of a zone stops silently, alone.
    EtcdMemberLoss {
        /// The zone; `None` takes the leader.
        zone: Option<ZoneId>,
        /// How long; `None` is for good.
        lasts: Option<SimDuration>,
    },
    /// Members of etcd are cut off from all others, though they live: no message passes between them.
    EtcdPartition {
        /// Who is cut off.
        target: PartitionTarget,
        /// How long; `None` is for good.
        lasts: Option<SimDuration>,
    },
    /// A share of a zone's nodes stops silently; the rest of the zone lives on.
    NodeLoss {
        /// The zone.
        zone: ZoneId,
        /// The share of its living nodes, 0 to 1, rounded to whole nodes; which ones is drawn.
        share: f64,
        /// How long; `None` is for good.
        lasts: Option<SimDuration>,
    },
    /// The Security Token Service is in trouble: API servers can no longer ask whose an IAM token is.
    StsTrouble {
        /// What is wrong.
        trouble: StsTrouble,
        /// How long; `None` is for good.
        lasts: Option<SimDuration>,
    },
    /// A zone becomes slow and lossy: whatever enters or leaves it, apart from what stays inside.
    ZoneImpairment {
        /// The zone.
        zone: ZoneId,
        /// Delay added to a message, each way, seconds.
        latency: Law,
        /// Share of the segments that are lost, 0 to 0.2, each way.
        loss: f64,
        /// How long; `None` is for good.
        lasts: Option<SimDuration>,
    },
    /// A zone lives, but is cut off: nothing passes between it and the other zones, and nothing is reset.
    ZoneCut {
        /// The zone.
        zone: ZoneId,
        /// Whether it is cut off from the internet too.
        internet: bool,
        /// How long; `None` is for good.
        lasts: Option<SimDuration>,
    },
    /// The provider moves the control plane's traffic away from a zone: its address leaves DNS, and returns.
    ZonalShift {
        /// The zone.
        zone: ZoneId,
        /// How long; `None` is for good.
        lasts: Option<SimDuration>,
    },
    /// An administrator shifts the cluster away from a zone: its traffic, new pods and new nodes. What runs there runs on.
    ShiftCluster {
        /// The zone.
        zone: ZoneId,
        /// How long; `None` is for good.
        lasts: Option<SimDuration>,
    },
    /// The API endpoint gets another access mode, or another list of ranges: an update of minutes.
    EndpointAccess {
        /// What it is to be.
        access: EndpointAccess,
    },
    /// A rule inbound of a security group is added or taken away.
    SecurityRule {
        /// Index in [`crate::plan::Network::security_groups`].
        group: usize,
        /// The rule.
        rule: Rule,
        /// Whether it is added.
        allow: bool,
    },
    /// NAT gateways stop silently, alone.
    NatLoss {
        /// The zone of the gateway; `None` takes all of them.
        zone: Option<ZoneId>,
        /// How long; `None` is for good.
        lasts: Option<SimDuration>,
    },
    /// The interfaces that EKS owns in a zone let nothing through; everything else in the zone lives.
    InterfaceLoss {
        /// The zone.
        zone: ZoneId,
        /// How long; `None` is for good.
        lasts: Option<SimDuration>,
    },
    /// EC2 takes back Spot instances, after a notice.
    SpotReclaim {
        /// Where; `None` is everywhere.
        zone: Option<ZoneId>,
        /// Of which node group, by its index; `None` is of all.
        node_group: Option<usize>,
        /// The share of them, 0 to 1, rounded to whole instances; which ones is drawn.
        share: f64,
        /// How long before the notice EC2 recommends to replace them; `None` if it does not.
        #[serde(default)]
        recommended: Option<SimDuration>,
    },
    /// EC2 has no instances to launch: insufficient capacity.
    CapacityShortage {
        /// Where; `None` is everywhere.
        zone: Option<ZoneId>,
        /// For which node group, by its index; `None` is for all.
        node_group: Option<usize>,
        /// Of which instance type; `None` is of all.
        #[serde(default)]
        instance_type: Option<String>,
        /// Whether only Spot instances are short.
        spot: bool,
        /// How long; `None` is for good.
        lasts: Option<SimDuration>,
    },
    /// The VPC's endpoint of an AWS service stops answering.
    ServiceEndpointLoss {
        /// The service.
        service: AwsService,
        /// How long; `None` is for good.
        lasts: Option<SimDuration>,
    },
    /// An administrator deletes the cluster with a tool that needs its API (`eksctl delete cluster`). The run goes on whether it
    /// can or not: what is shown is whether the tool gets through.
    DeleteCluster {
        /// From where: index in [`crate::Plan::clients`].
        client: usize,
    },
    /// The control plane is upgraded to the next minor version: a rolling replacement of its API servers.
    UpgradeControlPlane,
    /// The control plane moves to another tier: a rolling replacement of its API servers.
    ChangeTier {
        /// The tier.
        tier: Tier,
    },
    /// The API servers restart gracefully in their places, one after another.
    RestartApiServers,
    /// Something happens to the storage of etcd.
    EtcdStorage {
        /// What.
        what: StorageChange,
        /// How long; `None` is for good, or has no end.
        lasts: Option<SimDuration>,
    },
    /// An admission webhook stops answering.
    WebhookTrouble {
        /// Index in [`crate::Plan::webhooks`].
        webhook: usize,
        /// What is wrong.
        trouble: WebhookTrouble,
        /// How long; `None` is for good.
        lasts: Option<SimDuration>,
    },
    /// Something goes wrong that only the requests of applications notice.
    Traffic {
        /// What.
        what: TrafficFault,
        /// How long; `None` is for good.
        lasts: Option<SimDuration>,
    },
    /// Something fails that the cluster depends on, or single nodes or pods do.
    Disturbance {
        /// What.
        what: Disturbance,
        /// How long; `None` is for good, or has no end.
        lasts: Option<SimDuration>,
    },
    /// Nodes get a taint.
    TaintNodes {
        /// Which.
        nodes: NodeChoice,
        /// The taint.
        taint: Taint,
        /// How long; `None` is for good.
        lasts: Option<SimDuration>,
    },
    /// The pods that a workload creates from then on have another priority; those that exist keep theirs.
    SetPriority {
        /// Index in [`crate::Plan::deployments`].
        deployment: usize,
        /// The value of their PriorityClass.
        priority: i32,
    },
    /// A parameter has another value from then on.
    SetParameter {
        /// One of [`Change::PARAMETERS`].
        path: String,
        /// The value, as `--set` takes it.
        value: String,
    },
    /// A Deployment is scaled.
    ScaleDeployment {
        /// Index in [`crate::Plan::deployments`].
        deployment: usize,
        /// Pods wanted from then on.
        replicas: u32,
    },
    /// A Deployment gets another template (a new image): its pods are replaced by a rolling update.
    UpdateDeployment {
        /// Index in [`crate::Plan::deployments`].
        deployment: usize,
    },
    /// The load on a Deployment's pods changes.
    ChangeLoad {
        /// Index in [`crate::Plan::deployments`].
        deployment: usize,
        /// CPU that its pods use together from then on, in thousandths of a core.
        milli_cpu: u64,
    },
    /// The containers of a Deployment begin to use more and more memory, until it gets another template.
    LeakMemory {
        /// Index in [`crate::Plan::deployments`].
        deployment: usize,
        /// What each of them uses more with every minute, MiB.
        mib_per_minute: u64,
        /// Beyond what they do not grow, MiB; `None` is without end.
        up_to_mib: Option<u64>,
    },
    /// Nodes of a group are cordoned, then drained one after another.
    DrainNodes {
        /// Index in [`crate::plan::Cluster::node_groups`].
        node_group: usize,
        /// How many of its nodes.
        nodes: u32,
    },
    /// Somebody taints the nodes of a zone that are not Ready as out of service (`node.kubernetes.io/out-of-service`).
    OutOfService {
        /// The zone.
        zone: ZoneId,
        /// After how long somebody takes the taint away again; `None` leaves it.
        lasts: Option<SimDuration>,
    },
    /// A DaemonSet gets another template (a new image): its pods are replaced by a rolling update.
    UpdateDaemonSet {
        /// Index in [`crate::plan::Cluster::daemon_sets`].
        daemon_set: usize,
    },
    /// Somebody deletes the pods of a workload by force that are Terminating (`kubectl delete --force`).
    ForceDeletePods {
        /// Index in [`crate::Plan::deployments`].
        deployment: usize,
    },
    /// EKS updates a managed node group: new nodes come, and the old ones are drained and terminated.
    UpdateNodeGroup {
        /// Index in [`crate::plan::Cluster::node_groups`].
        node_group: usize,
        /// Old nodes that may be on their way out at a time.
        max_unavailable: u32,
        /// Whether pods that do not leave in time are deleted; otherwise the update fails.
        force: bool,
    },
    /// Karpenter finds a new AMI: the nodes of its NodePools have drifted, and are replaced.
    NewAmi {
        /// Of which NodePool, by its index among the node groups; `None` is of all.
        node_pool: Option<usize>,
    },
    /// EKS patches Fargate: the pods there are evicted, zone by zone, and come again on new micro-VMs.
    PatchFargate,
    /// A workload client is deployed: until then none of its processes runs.
    StartWorkload {
        /// Index in [`crate::Plan::workloads`].
        workload: usize,
    },
    /// All processes of a workload client start anew, together: a rollout without a limit.
    RestartWorkload {
        /// Index in [`crate::Plan::workloads`].
        workload: usize,
    },
    /// A node group is scaled, or gets other bounds.
    ScaleNodeGroup {
        /// Index in [`crate::plan::Cluster::node_groups`].
        node_group: usize,
        /// Instances wanted from then on; `None` is as many as before, within the bounds.
        desired: Option<u32>,
        /// The fewest that it may have from then on; `None` leaves that.
        #[serde(default)]
        min: Option<u32>,
        /// The most that it may have from then on; `None` leaves that.
        #[serde(default)]
        max: Option<u32>,
    },
}

/// What is wrong with the Security Token Service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StsTrouble {
    /// Nothing comes back.
    Silent,
    /// Every call fails at once.
    Refuses,
    /// Every call takes so much longer.
    Slow(SimDuration),
}

/// Which members of etcd a partition cuts off from the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PartitionTarget {
    /// The member that leads when the fault strikes.
    Leader,
    /// The member of a zone.
    Zone(ZoneId),
    /// Every member, from every other one.
    All,
}

impl Change {
    /// The parameters that may change during a run: the model reads them anew at each use.
    pub const PARAMETERS: &[&str] = &[
        "api_server.watch_delay",
        "authentication.sts_latency",
        "coredns.names_per_second",
        "image.request_time",
        "node_group.cni_time",
        "node_group.impaired_detection",
        "node_group.launch_time",
        "pod.readiness_delay",
        "pod.sandbox_time",
        "pod.start_time",
        "volumes.attach_time",
        "volumes.detach_time",
        "webhook.latency",
    ];

    /// A node group is scaled, within its bounds.
    pub fn scaled_to(node_group: usize, desired: u32) -> Change {
        Change::ScaleNodeGroup { node_group, desired: Some(desired), min: None, max: None }
    }
}
