//! The plan: the validated input of a run. Input errors are reported while it is built, never during the run.

mod ami;
mod capacity_buffer;
mod change;
pub mod creation;
mod disturbance;
mod fargate;
mod max_pods;
pub(crate) mod metric_names;
mod network;
mod node_pool;
mod offering;
mod placing;
mod start;
mod stop_condition;
mod storage;
mod support;
pub mod traffic;
mod variant;
mod victims;
mod workload;

use crate::ids::GroupId;
use crate::parameters::Parameters;
pub use ami::AmiFamily;
pub use capacity_buffer::CapacityBuffer;
pub use change::{Change, PartitionTarget, Step, StsTrouble};
pub use creation::{Creation, CreationTask, Wishes, Work};
pub use disturbance::Disturbance;
pub use fargate::{FargateProfile, FargateSelector};
pub(crate) use max_pods::PREFIX;
pub use max_pods::{max_pods, pods_recommended};
pub use network::{
    AwsService, ClientPlace, ConnectedNetwork, Connection, EndpointAccess, Family, NatGateway, NatMode, Network,
    NodeSecurity, Peer, Route, RouteTarget, Rule, SecurityGroup, Subnet, VpcDns, VpcLayout,
};
pub use node_pool::{Consolidation, NodePool};
pub(crate) use offering::OS;
pub use offering::{Mix, Offering};
pub use placing::{NodeRequirement, Operator, Placing, PodTerm, Topology};
use serde::{Deserialize, Serialize};
use sim_kernel::{Digest, SimDuration, SimTime};
pub use sim_study::{Bound, Objective};
pub use start::{Image, Images, InitContainer, PodStart, PodStop, Readiness, Registry};
use std::collections::BTreeMap;
pub use stop_condition::{StopCondition, StopMetric};
pub use storage::{MemberChoice, StorageChange};
pub use support::Support;
pub use variant::Variant;
pub use victims::{NodeChoice, PodChoice, Victims};
pub use workload::{
    Amount, AutoscalerBounds, AutoscalerKind, Client, Control, DaemonSet, Deployment, DisruptionBudget, Expander,
    ExternalClient, Job, NodeAutoscaler, PodMemory, PodTrace, SYSTEM_CLUSTER_CRITICAL, SYSTEM_NODE_CRITICAL, Selection,
    Toleration, TracePod, Webhook, WebhookRules, WebhookTrouble, WorkloadCall, WorkloadClient, WorkloadKind,
};

/// What is to be run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Plan {
    /// The scenario's name, as in `ekssim run NAME`.
    pub scenario: String,
    /// What the scenario is called in reports.
    pub title: String,
    /// The question that it answers, one sentence.
    pub question: String,
    /// Simulated time from the start to the end.
    pub duration: SimDuration,
    /// Time at the start that no measure counts; the timeline and the series show it.
    pub warm_up: SimDuration,
    /// How many replications the scenario asks for by itself.
    pub replications: u32,
    /// The cluster.
    pub cluster: Cluster,
    /// How it comes into being in the run; `None` where it stands from the start.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub creation: Option<Creation>,
    /// What runs on it.
    pub deployments: Vec<Deployment>,
    /// Pods that a client submits, each at its time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pod_trace: Option<PodTrace>,
    /// Pods that a load test has deleted and created each second, both together; 0 for none.
    #[serde(default, skip_serializing_if = "is_none")]
    pub churn: f64,
    /// Administrators and CI systems.
    pub clients: Vec<Client>,
    /// Programs on the nodes that use the API by service accounts.
    #[serde(default)]
    pub workloads: Vec<WorkloadClient>,
    /// Admission webhooks, in the order in which they are asked.
    #[serde(default)]
    pub webhooks: Vec<Webhook>,
    /// What keeps the number of nodes to the pods, if something does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub autoscaler: Option<NodeAutoscaler>,
    /// Room that Karpenter keeps ready for more pods.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub capacity_buffers: Vec<CapacityBuffer>,
    /// The requests of applications.
    #[serde(default, skip_serializing_if = "traffic::Traffic::is_empty")]
    pub traffic: traffic::Traffic,
    /// Faults and changes, in the order of their times.
    pub steps: Vec<Step>,
    /// What ends the faults early.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stop_conditions: Vec<StopCondition>,
    /// What the run must reach.
    pub objectives: Vec<Objective>,
    /// Every parameter.
    pub parameters: Parameters,
    /// The parameters that do not have their default, and who set them.
    pub settings: Vec<Setting>,
    /// What was filled in, what is not modelled, what the user should know.
    pub notes: Vec<Note>,
    /// What the plan itself is called beside its variants.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub base: String,
    /// Plans that differ in something, to be run side by side with this one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub variants: Vec<Variant>,
    /// How the run is carried out; none of it may change a fact, so it is no part of the plan's hash.
    #[serde(skip)]
    pub modes: Modes,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde asks so")]
fn is_none(churn: &f64) -> bool {
    *churn == 0.0
}

/// Ways to carry out one and the same run, for those who check the simulator.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Modes {
    /// Measure nothing: the digest must stay the same.
    pub probes_off: bool,
    /// Handle equal times in random order: the facts must stay the same.
    pub shuffle_ties: bool,
    /// Schedule every raft heartbeat instead of eliding those between healthy members.
    pub explicit_heartbeats: bool,
    /// Schedule every HTTP/2 read-idle timer instead of eliding those on healthy paths.
    pub explicit_read_idle: bool,
}

/// The cluster as it stands when the run begins.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Cluster {
    /// Its name.
    pub name: String,
    /// The AWS region: `eu-west-1`.
    pub region: String,
    /// The Kubernetes version.
    pub version: KubernetesVersion,
    /// The zones of the control plane, always three. The cluster's own zones come first.
    pub zones: Vec<Zone>,
    /// The node groups, in the order of the file.
    pub node_groups: Vec<NodeGroup>,
    /// Which pods run on Fargate.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fargate_profiles: Vec<FargateProfile>,
    /// What runs on every node.
    pub daemon_sets: Vec<DaemonSet>,
    /// Whether it may be shifted away from a zone (Amazon Application Recovery Controller).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub zonal_shift: bool,
    /// Its VPC, and the ways to its API.
    pub network: Network,
}

/// A Kubernetes version, `1.33`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct KubernetesVersion {
    /// The number before the point.
    pub major: u32,
    /// The number after the point.
    pub minor: u32,
}

/// An availability zone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Zone {
    /// Its name: `eu-west-1a`.
    pub name: String,
    /// Whether the cluster has subnets in it; the control plane uses three zones in any case.
    pub in_cluster: bool,
}

/// Index of a zone in [`Cluster::zones`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ZoneId(pub u8);

impl ZoneId {
    /// The index into a list by zone.
    pub fn index(self) -> usize {
        self.0 as usize
    }
}

/// Nodes that are launched alike: by an Auto Scaling group, or by Karpenter.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NodeGroup {
    /// Its name, unique in the cluster.
    pub name: String,
    /// Managed by EKS, or self-managed.
    pub managed: bool,
    /// What it may launch, the preferred one first; never empty.
    pub offerings: Vec<Offering>,
    /// How an Auto Scaling group mixes On-Demand instances, which come first among its offerings, with Spot instances.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mix: Option<Mix>,
    /// Old nodes that EKS lets be unavailable at a time when it updates the group (`updateConfig`).
    #[serde(default = "one")]
    pub max_unavailable: u32,
    /// Smallest number of instances.
    pub min: u32,
    /// Instances when the run begins.
    pub desired: u32,
    /// Largest number of instances.
    pub max: u32,
    /// The zones of its subnets, none twice.
    pub zones: Vec<ZoneId>,
    /// The subnet in each of these zones: indices in [`Network::subnets`].
    pub subnets: Vec<usize>,
    /// The security groups of its nodes: indices in [`Network::security_groups`].
    pub security_groups: Vec<usize>,
    /// Labels of its nodes.
    pub labels: BTreeMap<String, String>,
    /// Taints of its nodes.
    pub taints: Vec<Taint>,
    /// Whether EKS replaces its nodes that do not become Ready (node auto repair).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub auto_repair: bool,
    /// Whether its Auto Scaling group leaves uneven zones as they are (AZRebalance is suspended).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stays_uneven: bool,
    /// The image that its nodes boot from.
    #[serde(default, skip_serializing_if = "AmiFamily::is_default")]
    pub ami: AmiFamily,
    /// Size of the root volume of one instance, GiB; `None` for the default.
    #[serde(default)]
    pub volume_gib: Option<u64>,
    /// Whether the file or the image settles how many pods its nodes hold, so that EKS and the VPC CNI's settings do not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub max_pods_given: bool,
    /// What makes it a NodePool of Karpenter, which has no Auto Scaling group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pool: Option<NodePool>,
}

/// A taint of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Taint {
    /// Its key.
    pub key: String,
    /// Its value, empty if none.
    pub value: String,
    /// What it does to pods that do not tolerate it.
    pub effect: TaintEffect,
}

/// As kubectl writes it: `key=value:NoSchedule`.
impl std::fmt::Display for Taint {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let equals = if self.value.is_empty() { "" } else { "=" };
        write!(out, "{}{equals}{}:{:?}", self.key, self.value, self.effect)
    }
}

/// What a taint does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TaintEffect {
    /// Keeps new pods away.
    NoSchedule,
    /// Keeps new pods away where there is another place.
    PreferNoSchedule,
    /// Keeps new pods away and evicts the running ones.
    NoExecute,
}

/// A parameter that does not have its declared default.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Setting {
    /// The parameter's path.
    pub path: String,
    /// Its value, as a user would write it.
    pub value: String,
    /// Who set it: `--set`, `az-failure.toml:12`, `Kubernetes 1.29`.
    pub origin: String,
}

/// Something that the reader of a report must know of the input.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Note {
    /// What kind of note it is.
    pub kind: NoteKind,
    /// The file and line, `cluster.yaml:12`; empty where there is none.
    pub place: String,
    /// The field, `managedNodeGroups[0].desiredCapacity`.
    pub field: String,
    /// What was done, and why.
    pub text: String,
}

/// The kinds of notes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NoteKind {
    /// Read, understood, and of no effect on the run.
    NotModelled,
    /// Left out by the user, filled in.
    Filled,
    /// Accepted, but the real tool or service would object.
    Warning,
}

impl Plan {
    /// Most windows that a series may have.
    pub const WINDOWS_MAX: u64 = 600;

    /// Returns the name of a zone.
    pub(crate) fn zone_name(&self, zone: ZoneId) -> String {
        self.cluster.zones[zone.index()].name.clone()
    }

    /// The window over which the Kubernetes service levels take their percentile.
    pub const SLO_WINDOW: SimDuration = SimDuration::from_mins(5);
    /// The Kubernetes service level of a list (sig-scalability/slos/api_call_latency.md).
    pub(crate) const SLO_LIST_LATENCY: SimDuration = SimDuration::from_secs(30);
    /// That of any other API call.
    pub(crate) const SLO_CALL_LATENCY: SimDuration = SimDuration::from_secs(1);

    /// Whether a Deployment is the shape of a trace's pods, which no controller owns.
    pub fn is_bare(&self, deployment: usize) -> bool {
        let shapes = self.pod_trace.as_ref().map(|trace| trace.first_shape as usize..self.deployments.len());
        shapes.is_some_and(|shapes| shapes.contains(&deployment))
    }

    /// The priority of the pods of a workload, by its index: Deployments first, then DaemonSets.
    pub fn priority(&self, index: usize) -> i32 {
        match self.deployments.get(index) {
            Some(deployment) => deployment.control.priority,
            None => self.cluster.daemon_sets.get(index - self.deployments.len()).map_or(0, |set| set.priority),
        }
    }

    /// Whether the pods of a workload may take the room of others.
    pub fn preempts(&self, index: usize) -> bool {
        self.deployments.get(index).is_none_or(|deployment| !deployment.control.never_preempts)
    }

    /// The name of what pods belong to, by its index: Deployments first, then DaemonSets.
    pub fn workload_name(&self, index: usize) -> &str {
        let daemon_set = || self.cluster.daemon_sets.get(index - self.deployments.len()).map(|set| &set.name);
        self.deployments.get(index).map(|deployment| &deployment.name).or_else(daemon_set).map_or("?", String::as_str)
    }

    /// The name of a workload with its namespace; of a DaemonSet its name alone.
    pub fn workload_full_name(&self, index: usize) -> String {
        let namespace = self.deployments.get(index).map(|deployment| format!("{}/", deployment.namespace));
        namespace.unwrap_or_default() + self.workload_name(index)
    }

    /// Whether the provider runs Karpenter: EKS Auto Mode.
    pub fn has_auto_mode(&self) -> bool {
        let is_providers = |planned: &NodeAutoscaler| planned.deployment.is_none();
        self.autoscaler.as_ref().is_some_and(is_providers)
    }

    /// Whether a NodePool weighs what a consolidation saves against the pods that it disturbs.
    pub fn weighs_consolidation(&self) -> bool {
        let mut pools = self.cluster.node_groups.iter().filter_map(|group| group.pool.as_ref());
        pools.any(|pool| pool.consolidation == Consolidation::Balanced)
    }

    /// Whether EKS Auto Mode launches the nodes of a group.
    pub fn is_of_auto_mode(&self, group: GroupId) -> bool {
        self.has_auto_mode() && self.cluster.node_groups.get(group.index()).is_some_and(|group| group.pool.is_some())
    }

    /// What an instance costs in an hour by AWS's price list, US dollars; without end where no price is known. Agreements and
    /// Savings Plans change the bill, not what autoscalers compare.
    pub fn price_of(&self, offering: &Offering) -> f64 {
        let cost = &self.parameters.cost;
        let on_demand = cost.quote_instance(offering, &self.cluster.region);
        on_demand.usd().unwrap_or(f64::INFINITY) * if offering.spot { cost.spot_share_of(offering) } else { 1.0 }
    }

    /// The end of the run.
    pub fn end(&self) -> SimTime {
        SimTime::ZERO + self.duration
    }

    /// Length of one window of the series: 10 s, or as much more as keeps them at [`Plan::WINDOWS_MAX`], in whole
    /// multiples of 10 s. A run shorter than 100 s has windows of a second.
    pub fn window(&self) -> SimDuration {
        if self.duration <= SimDuration::from_secs(100) {
            return SimDuration::from_secs(1);
        }
        let ten = SimDuration::from_secs(10);
        let tens = self.duration.as_nanos().div_ceil(Self::WINDOWS_MAX * ten.as_nanos()).max(1);
        ten * tens
    }

    /// The same plan with another zone struck, for each other zone of the cluster; none if no step strikes a zone, or several
    /// zones are struck. With the name of the zone.
    pub fn elsewhere(&self) -> Vec<(String, Plan)> {
        let mut struck: Vec<ZoneId> = self.steps.iter().filter_map(|step| step.change.zone()).collect();
        struck.dedup();
        let [struck] = struck[..] else { return Vec::new() };
        let zones = self.cluster.zones.iter().enumerate().filter(|(at, zone)| zone.in_cluster && *at != struck.index());
        let in_zone = |(at, zone): (usize, &Zone)| {
            let mut plan = Plan { variants: Vec::new(), ..self.clone() };
            let other = ZoneId(at as u8);
            plan.steps.iter_mut().for_each(|step| step.change = step.change.clone().exchanged(struck, other));
            (zone.name.clone(), plan)
        };
        zones.map(in_zone).collect()
    }

    /// The hash of everything that decides the results: two plans with the same hash give the same records. In which file and
    /// line something stands decides nothing.
    pub fn hash(&self) -> Digest {
        let bytes = serde_json::to_vec(&self.without_places()).expect("a plan is plain data");
        Digest::of_bytes(&bytes)
    }

    fn without_places(&self) -> Plan {
        let mut plan = self.clone();
        plan.notes.clear();
        plan.settings.iter_mut().for_each(|setting| setting.origin.clear());
        plan.variants.iter_mut().for_each(|variant| variant.plan = variant.plan.without_places());
        plan
    }

    /// Looks up a zone by its name or its last letter, in any case.
    pub fn zone(&self, name: &str) -> Option<ZoneId> {
        self.cluster.zone(name)
    }
}

impl Cluster {
    /// Looks up a zone by its name (`eu-west-1a`), its last letter (`a`) or its place (`first`, `second`), in any case.
    pub fn zone(&self, name: &str) -> Option<ZoneId> {
        let wanted = name.to_ascii_lowercase();
        let place = ["first", "second"].iter().position(|word| *word == wanted).filter(|at| *at < self.zones.len());
        let found =
            place.or_else(|| self.zones.iter().position(|zone| zone.name == wanted || zone.letter() == wanted))?;
        Some(ZoneId(found as u8))
    }

    /// Nodes when the run begins.
    pub fn nodes(&self) -> u32 {
        self.node_groups.iter().map(|group| group.desired).sum()
    }
}

impl Zone {
    /// The zone's letter: what its name has beyond the region's digits.
    pub fn letter(&self) -> &str {
        let digits_end = self.name.rfind(|c: char| c.is_ascii_digit()).map_or(0, |at| at + 1);
        &self.name[digits_end..]
    }
}

fn one() -> u32 {
    1
}
