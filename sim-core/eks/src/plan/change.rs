//! What can be made to happen to a cluster while it runs: faults, and what people change.

use crate::plan::traffic::TrafficFault;
use crate::plan::{
    AwsService, Deployment, Disturbance, EndpointAccess, Plan, Rule, StorageChange, WebhookTrouble, ZoneId,
};
use crate::quantity::{Tier, counted};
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
        /// From where: index in [`Plan::clients`].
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
        /// Index in [`Plan::webhooks`].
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
    /// The pods that a workload creates from then on have another priority; those that exist keep theirs.
    SetPriority {
        /// Index in [`Plan::deployments`].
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
        /// Index in [`Plan::deployments`].
        deployment: usize,
        /// Pods wanted from then on.
        replicas: u32,
    },
    /// A Deployment gets another template (a new image): its pods are replaced by a rolling update.
    UpdateDeployment {
        /// Index in [`Plan::deployments`].
        deployment: usize,
    },
    /// The load on a Deployment's pods changes.
    ChangeLoad {
        /// Index in [`Plan::deployments`].
        deployment: usize,
        /// CPU that its pods use together from then on, in thousandths of a core.
        milli_cpu: u64,
    },
    /// The containers of a Deployment begin to use more and more memory, until it gets another template.
    LeakMemory {
        /// Index in [`Plan::deployments`].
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
        /// Index in [`Plan::deployments`].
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
        /// Index in [`Plan::workloads`].
        workload: usize,
    },
    /// All processes of a workload client start anew, together: a rollout without a limit.
    RestartWorkload {
        /// Index in [`Plan::workloads`].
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

    /// Whether the cluster is to be larger or smaller from then on, and with it what it costs.
    pub fn resizes(&self) -> bool {
        matches!(
            self,
            Change::ScaleDeployment { .. }
                | Change::ScaleNodeGroup { .. }
                | Change::ChangeLoad { .. }
                | Change::ChangeTier { .. }
        )
    }

    /// Whether somebody makes it by a write to the Kubernetes API.
    pub fn is_a_write(&self) -> bool {
        matches!(
            self,
            Change::ScaleDeployment { .. }
                | Change::UpdateDeployment { .. }
                | Change::UpdateDaemonSet { .. }
                | Change::DrainNodes { .. }
                | Change::OutOfService { .. }
                | Change::ForceDeletePods { .. }
                | Change::SetPriority { .. }
                | Change::Disturbance { what: Disturbance::PodKill(_), .. }
        )
    }

    /// How long it lasts; `None` for good, and for changes that have no end.
    pub fn lasts(&self) -> Option<SimDuration> {
        match self {
            Change::NatLoss { lasts, .. }
            | Change::CapacityShortage { lasts, .. }
            | Change::InterfaceLoss { lasts, .. }
            | Change::ServiceEndpointLoss { lasts, .. }
            | Change::EtcdPartition { lasts, .. }
            | Change::ZonePowerLoss { lasts, .. }
            | Change::ApiServerLoss { lasts, .. }
            | Change::NodeLoss { lasts, .. }
            | Change::StsTrouble { lasts, .. }
            | Change::ZonalShift { lasts, .. }
            | Change::ShiftCluster { lasts, .. }
            | Change::ZoneImpairment { lasts, .. }
            | Change::ZoneCut { lasts, .. }
            | Change::WebhookTrouble { lasts, .. }
            | Change::Traffic { lasts, .. }
            | Change::EtcdMemberLoss { lasts, .. }
            | Change::OutOfService { lasts, .. }
            | Change::Disturbance { lasts, .. }
            | Change::EtcdStorage { lasts, .. }
            | Change::SpotReclaim { recommended: lasts, .. } => *lasts,
            Change::ApiServerCrash { .. }
            | Change::ApiServerTermination { .. }
            | Change::EndpointAccess { .. }
            | Change::SecurityRule { .. }
            | Change::DeleteCluster { .. }
            | Change::UpgradeControlPlane
            | Change::ChangeTier { .. }
            | Change::RestartApiServers
            | Change::ScaleDeployment { .. }
            | Change::UpdateDeployment { .. }
            | Change::ChangeLoad { .. }
            | Change::LeakMemory { .. }
            | Change::DrainNodes { .. }
            | Change::UpdateNodeGroup { .. }
            | Change::PatchFargate
            | Change::NewAmi { .. }
            | Change::ForceDeletePods { .. }
            | Change::UpdateDaemonSet { .. }
            | Change::StartWorkload { .. }
            | Change::RestartWorkload { .. }
            | Change::SetPriority { .. }
            | Change::SetParameter { .. }
            | Change::ScaleNodeGroup { .. } => None,
        }
    }

    /// The zone that it strikes as a whole, or whose nodes it strikes.
    pub fn zone(&self) -> Option<ZoneId> {
        match self {
            Change::ZonePowerLoss { zone, .. }
            | Change::NodeLoss { zone, .. }
            | Change::ZoneImpairment { zone, .. }
            | Change::ZoneCut { zone, .. } => Some(*zone),
            _ => None,
        }
    }

    /// The same in another zone: what it does to `a` it does to `b`, and the other way round.
    pub fn exchanged(mut self, a: ZoneId, b: ZoneId) -> Change {
        let zone = match &mut self {
            Change::ZonePowerLoss { zone, .. }
            | Change::NodeLoss { zone, .. }
            | Change::ZoneImpairment { zone, .. }
            | Change::ZoneCut { zone, .. }
            | Change::ZonalShift { zone, .. }
            | Change::ShiftCluster { zone, .. }
            | Change::InterfaceLoss { zone, .. }
            | Change::OutOfService { zone, .. } => Some(zone),
            Change::ApiServerLoss { zone, .. }
            | Change::ApiServerCrash { zone }
            | Change::ApiServerTermination { zone }
            | Change::EtcdMemberLoss { zone, .. }
            | Change::NatLoss { zone, .. }
            | Change::CapacityShortage { zone, .. }
            | Change::SpotReclaim { zone, .. } => zone.as_mut(),
            Change::Disturbance { what, .. } => what.zone_mut(),
            _ => None,
        };
        match zone {
            Some(zone) if *zone == a => *zone = b,
            Some(zone) if *zone == b => *zone = a,
            _ => {}
        }
        self
    }

    /// Whether it breaks something, rather than being somebody's will.
    pub fn is_fault(&self) -> bool {
        match self {
            Change::EtcdStorage { what, .. } => what.is_fault(),
            Change::ZonePowerLoss { .. }
            | Change::ApiServerLoss { .. }
            | Change::ApiServerCrash { .. }
            | Change::ApiServerTermination { .. }
            | Change::EtcdMemberLoss { .. }
            | Change::EtcdPartition { .. }
            | Change::NodeLoss { .. }
            | Change::StsTrouble { .. }
            | Change::ZoneImpairment { .. }
            | Change::ZoneCut { .. }
            | Change::NatLoss { .. }
            | Change::InterfaceLoss { .. }
            | Change::SpotReclaim { .. }
            | Change::CapacityShortage { .. }
            | Change::ServiceEndpointLoss { .. }
            | Change::WebhookTrouble { .. }
            | Change::Traffic { .. }
            | Change::Disturbance { .. }
            | Change::LeakMemory { .. } => true,
            Change::ZonalShift { .. }
            | Change::ShiftCluster { .. }
            | Change::EndpointAccess { .. }
            | Change::SecurityRule { .. }
            | Change::DeleteCluster { .. }
            | Change::UpgradeControlPlane
            | Change::ChangeTier { .. }
            | Change::RestartApiServers
            | Change::ScaleDeployment { .. }
            | Change::UpdateDeployment { .. }
            | Change::ChangeLoad { .. }
            | Change::DrainNodes { .. }
            | Change::OutOfService { .. }
            | Change::UpdateDaemonSet { .. }
            | Change::ForceDeletePods { .. }
            | Change::UpdateNodeGroup { .. }
            | Change::NewAmi { .. }
            | Change::PatchFargate
            | Change::StartWorkload { .. }
            | Change::RestartWorkload { .. }
            | Change::SetPriority { .. }
            | Change::SetParameter { .. }
            | Change::ScaleNodeGroup { .. } => false,
        }
    }
}

impl Change {
    /// What happens to the storage of etcd, if that is what happens.
    pub fn storage(&self) -> Option<&StorageChange> {
        match self {
            Change::EtcdStorage { what, .. } => Some(what),
            _ => None,
        }
    }
}

impl Plan {
    /// What a change does, for people: `zone eu-west-1a loses power for 30m`. Names that the plan lacks show as `?`.
    pub fn describe(&self, change: &Change) -> String {
        let zone = |id: &ZoneId| self.cluster.zones.get(id.index()).map_or("?", |zone| zone.name.as_str());
        let place = |at: &Option<ZoneId>| at.as_ref().map_or(String::new(), |id| format!(" in {}", zone(id)));
        let group = |word: &str, index: &Option<usize>| {
            let found = index.and_then(|index| self.cluster.node_groups.get(index));
            found.map_or(String::new(), |group| format!(" {word} node group {}", group.name))
        };
        let what = match change {
            Change::EtcdStorage { what, .. } => what.describe(&self.cluster),
            Change::ZonePowerLoss { zone: id, .. } => format!("zone {} loses power", zone(id)),
            Change::ApiServerLoss { zone: Some(id), .. } => format!("the API server in {} stops silently", zone(id)),
            Change::ApiServerLoss { zone: None, .. } => {
                "the API server beside the controllers' leader stops silently".to_owned()
            }
            Change::ApiServerCrash { zone: Some(id) } => format!("the API server in {} crashes", zone(id)),
            Change::ApiServerCrash { zone: None } => "the API server beside the controllers' leader crashes".to_owned(),
            Change::ApiServerTermination { zone: id } => {
                let which = id.map_or("beside the controllers' leader".to_owned(), |id| format!("in {}", zone(&id)));
                format!("the instance of the API server {which} is terminated")
            }
            Change::EtcdMemberLoss { zone: Some(id), .. } => format!("the etcd member in {} stops silently", zone(id)),
            Change::EtcdMemberLoss { zone: None, .. } => "the etcd leader stops silently".to_owned(),
            Change::EtcdPartition { target: PartitionTarget::Leader, .. } => {
                "the etcd leader is cut off from the other members".to_owned()
            }
            Change::EtcdPartition { target: PartitionTarget::Zone(id), .. } => {
                format!("the etcd member in {} is cut off from the others", zone(id))
            }
            Change::EtcdPartition { target: PartitionTarget::All, .. } => {
                "the etcd members are cut off from each other".to_owned()
            }
            Change::NodeLoss { zone: id, share, .. } => {
                format!("{:.0} % of the nodes in {} stop silently", share * 100.0, zone(id))
            }
            Change::StsTrouble { trouble: StsTrouble::Silent, .. } => "STS does not answer".to_owned(),
            Change::StsTrouble { trouble: StsTrouble::Refuses, .. } => "STS refuses every call".to_owned(),
            Change::StsTrouble { trouble: StsTrouble::Slow(more), .. } => {
                format!("STS takes {} longer", crate::quantity::show_duration(*more))
            }
            Change::ZoneImpairment { zone: id, latency, loss, .. } => {
                let latency = crate::quantity::show_duration(SimDuration::from_secs_f64(latency.median()));
                format!("zone {} is slow and lossy, by {latency} each way and {:.1} %", zone(id), loss * 100.0)
            }
            Change::ZoneCut { zone: id, internet: false, .. } => {
                format!("zone {} is cut off from the other zones", zone(id))
            }
            Change::ZoneCut { zone: id, internet: true, .. } => {
                format!("zone {} is cut off from the other zones and the internet", zone(id))
            }
            Change::ZonalShift { zone: id, .. } => {
                format!("the provider shifts the control plane's traffic away from {}", zone(id))
            }
            Change::ShiftCluster { zone: id, .. } => format!("the cluster is shifted away from {}", zone(id)),
            Change::EndpointAccess { access } => format!("the endpoint's access becomes {access}"),
            Change::SecurityRule { group, rule, allow } => self.cluster.network.describe_rule(*group, rule, *allow),
            Change::NatLoss { zone: None, .. } => "the NAT gateways stop silently".to_owned(),
            Change::NatLoss { zone: Some(id), .. } => format!("the NAT gateway in {} stops silently", zone(id)),
            Change::InterfaceLoss { zone: id, .. } => {
                format!("the interfaces of EKS in {} let nothing through", zone(id))
            }
            Change::CapacityShortage { zone: at, node_group, instance_type, spot, .. } => {
                let (what, place) = (if *spot { "Spot capacity" } else { "capacity" }, place(at));
                let of = instance_type.as_ref().map_or_else(String::new, |short| format!(" of {short}"));
                format!("EC2 has insufficient {what}{of}{place}{}", group("for", node_group))
            }
            Change::SpotReclaim { zone: at, node_group, share, recommended } => {
                let does = if recommended.is_some() { "recommends to replace, then takes back," } else { "takes back" };
                let (percent, place) = (share * 100.0, place(at));
                format!("EC2 {does} {percent:.0} % of the Spot instances{place}{}", group("of", node_group))
            }
            Change::ServiceEndpointLoss { service, .. } => {
                format!("the VPC endpoint of {} does not answer", service.name())
            }
            Change::DeleteCluster { client } => {
                let name = self.clients.get(*client).map_or("?", |found| found.name.as_str());
                format!("{name} deletes the cluster")
            }
            Change::UpgradeControlPlane => "the control plane is upgraded to the next minor version".to_owned(),
            Change::ChangeTier { tier } => format!("the control plane moves to the tier {tier}"),
            Change::RestartApiServers => "the API servers restart one after another".to_owned(),
            Change::ScaleDeployment { deployment, replicas } => {
                let name =
                    self.deployments.get(*deployment).map_or("Deployment ?".to_owned(), Deployment::kind_and_name);
                format!("{name} is scaled to {}", counted(*replicas as usize, "pod"))
            }
            Change::UpdateDeployment { deployment } => {
                let name =
                    self.deployments.get(*deployment).map_or("Deployment ?".to_owned(), Deployment::kind_and_name);
                format!("{name} gets a new image")
            }
            Change::ChangeLoad { deployment, milli_cpu } => {
                let name = self.deployments.get(*deployment).map_or("?", |found| found.name.as_str());
                format!("the load on {name} becomes {milli_cpu}m of CPU")
            }
            Change::LeakMemory { deployment, mib_per_minute, up_to_mib } => {
                let name = self.deployments.get(*deployment).map_or("?", |found| found.name.as_str());
                let most = up_to_mib.map_or(String::new(), |most| format!(", up to {most} MiB"));
                format!("each pod of {name} begins to leak {mib_per_minute} MiB of memory a minute{most}")
            }
            Change::UpdateNodeGroup { node_group, max_unavailable, force } => {
                let name = self.cluster.node_groups.get(*node_group).map_or("?", |group| group.name.as_str());
                let how = if *force { ", by force" } else { "" };
                format!("managed node group {name} is updated, {max_unavailable} of its nodes at a time{how}")
            }
            Change::Traffic { what, .. } => what.describe(self),
            Change::Disturbance { what, .. } if what.is_momentary() => return what.describe(self),
            Change::Disturbance { what, .. } => what.describe(self),
            Change::SetPriority { deployment, priority } => {
                format!("new pods of {} get the priority {priority}", self.workload_name(*deployment))
            }
            Change::SetParameter { path, value } => format!("{path} becomes {value}"),
            Change::PatchFargate => "EKS patches Fargate, zone by zone".to_owned(),
            Change::NewAmi { node_pool } => format!("Karpenter finds a new AMI{}", group("for", node_pool)),
            Change::DrainNodes { node_group, nodes } => {
                let name = self.cluster.node_groups.get(*node_group).map_or("?", |found| found.name.as_str());
                format!("kubectl drains {} of {name}", counted(*nodes as usize, "node"))
            }
            Change::OutOfService { zone: id, .. } => {
                format!("an administrator puts the nodes in {} that are not Ready out of service", zone(id))
            }
            Change::UpdateDaemonSet { daemon_set } => {
                let name = self.cluster.daemon_sets.get(*daemon_set).map_or("?", |found| found.name.as_str());
                format!("DaemonSet {name} gets a new image")
            }
            Change::ForceDeletePods { deployment } => {
                let name = self.deployments.get(*deployment).map_or("?", |found| found.name.as_str());
                format!("an administrator deletes the Terminating pods of {name} by force")
            }
            Change::WebhookTrouble { webhook, trouble, .. } => {
                let name = self.webhooks.get(*webhook).map_or("?", |found| found.name.as_str());
                match trouble {
                    WebhookTrouble::Silent => format!("webhook {name} does not answer"),
                    WebhookTrouble::Refuses => format!("webhook {name} refuses every call"),
                }
            }
            Change::StartWorkload { workload } => {
                let name = self.workloads.get(*workload).map_or("?", |found| found.name.as_str());
                format!("{name} starts")
            }
            Change::RestartWorkload { workload } => {
                let name = self.workloads.get(*workload).map_or("?", |found| found.name.as_str());
                format!("every process of {name} starts anew")
            }
            Change::ScaleNodeGroup { node_group, desired, min, max } => {
                let name = self.cluster.node_groups.get(*node_group).map_or("?", |found| found.name.as_str());
                let sizes = [("", desired), ("at least ", min), ("at most ", max)];
                let sizes = sizes.iter().filter_map(|(what, size)| size.map(|size| format!("{what}{size}")));
                format!("node group {name} is scaled to {} nodes", sizes.collect::<Vec<_>>().join(", "))
            }
        };
        match change.lasts() {
            Some(span) if matches!(change, Change::SpotReclaim { .. }) => {
                format!("{what} with {} between the two", crate::quantity::show_duration(span))
            }
            Some(span) => format!("{what} for {}", crate::quantity::show_duration(span)),
            None if change.is_fault()
                && !matches!(
                    change,
                    Change::ApiServerCrash { .. }
                        | Change::ApiServerTermination { .. }
                        | Change::SpotReclaim { .. }
                        | Change::LeakMemory { .. }
                ) =>
            {
                format!("{what} for good")
            }
            None => what,
        }
    }
}
