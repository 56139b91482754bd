//! The plan, which is the validated input of a run. Input errors are reported while the plan is built, never during the
//! run.

mod ami;
mod capacity_buffer;
mod change;
mod chaos_fault;
pub mod creation;
mod etcd_storage;
mod fargate;
mod fault_targets;
mod max_pods;
pub(crate) mod network;
mod node_pool;
mod offering;
mod pod_lifecycle;
mod scheduling;
mod stop_condition;
pub mod traffic;
mod variant;
mod version_support;
mod workload;
pub(crate) mod workload_names;

use crate::ids::GroupId;
use crate::parameters::Parameters;
pub use ami::AmiFamily;
pub use capacity_buffer::CapacityBuffer;
pub use change::{Change, PartitionTarget, Step, StsFailureMode};
pub use chaos_fault::ChaosFault;
pub use creation::{Creation, CreationAction, CreationOptions, CreationTask};
pub use etcd_storage::{MemberChoice, StorageChange};
pub use fargate::{FargateProfile, FargateSelector};
pub use fault_targets::{FaultTargets, NodeChoice, PodChoice};
pub(crate) use max_pods::ADDRESSES_PER_PREFIX;
pub use max_pods::{max_pods, pods_recommended};
pub use network::unknown_addresses::is_unknown_address;
pub use network::{
    AwsService, ClientLocation, ConnectedNetwork, Connection, EndpointAccess, Family, NatGateway, NatMode, Network,
    NodeSecurity, Peer, Route, RouteTarget, Rule, SecurityGroup, Subnet, VpcDns, VpcLayout,
};
pub use node_pool::{Consolidation, NodePool};
pub(crate) use offering::OS_LABEL;
pub use offering::{CapacityTypeMix, Offering};
pub use pod_lifecycle::{Image, Images, InitContainer, PodStart, PodStop, Readiness, Registry};
pub use scheduling::{NodeRequirement, Operator, PodTerm, SchedulingConstraints, Topology};
use serde::{Deserialize, Serialize};
use sim_kernel::{Digest, SimDuration, SimTime};
pub use sim_study::{Bound, Objective};
use std::collections::BTreeMap;
pub use stop_condition::{StopCondition, StopMetric};
pub use variant::Variant;
pub use version_support::Support;
pub use workload::{
    Amount, AutoscalerKind, Client, DaemonSet, DisruptionBudget, Expander, ExternalClient, HpaSettings, Job,
    NodeAutoscaler, PlannedWorkload, PodMemory, PodTrace, SYSTEM_CLUSTER_CRITICAL, SYSTEM_NODE_CRITICAL, Selection,
    Toleration, TracePod, Webhook, WebhookFailureMode, WebhookRules, WorkloadCall, WorkloadClient, WorkloadKind,
    WorkloadSettings,
};
pub use workload_names::workloads_with_full_name;

/// The validated input of a run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Plan {
    /// The scenario's name, as in `ekssim run NAME`.
    pub scenario: String,
    /// The scenario's title in reports.
    pub title: String,
    /// The question that the scenario answers, in one sentence.
    pub question: String,
    /// Simulated time from the start to the end.
    pub duration: SimDuration,
    /// The initial period that is excluded from the metrics. It still appears in the timeline and the time series.
    pub warm_up: SimDuration,
    /// The default number of replications (independent runs) of the scenario.
    pub replications: u32,
    /// The cluster at the start of the run.
    pub cluster: Cluster,
    /// The tasks that create the cluster during the run; `None` if it exists at the start.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub creation: Option<Creation>,
    /// The workloads, except for DaemonSets.
    pub deployments: Vec<PlannedWorkload>,
    /// A recorded list of bare pods (pods without a controller) to create during the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pod_trace: Option<PodTrace>,
    /// The pod churn of a load test: the number of pod deletions plus pod creations per second. 0 means no churn.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub churn: f64,
    /// The API clients outside the cluster, such as administrators and CI systems.
    pub clients: Vec<Client>,
    /// The API clients inside the cluster, such as operators and agents. The application workloads are in
    /// `deployments`.
    #[serde(default)]
    pub workloads: Vec<WorkloadClient>,
    /// The admission webhooks, in call order.
    #[serde(default)]
    pub webhooks: Vec<Webhook>,
    /// The node autoscaler, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub autoscaler: Option<NodeAutoscaler>,
    /// Karpenter's capacity buffers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub capacity_buffers: Vec<CapacityBuffer>,
    /// The application traffic.
    #[serde(default, skip_serializing_if = "traffic::Traffic::is_empty")]
    pub traffic: traffic::Traffic,
    /// The faults and changes, sorted by time.
    pub steps: Vec<Step>,
    /// The alarms that end the faults early, like the stop conditions of AWS Fault Injection Service.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stop_conditions: Vec<StopCondition>,
    /// The objectives that the run must meet.
    pub objectives: Vec<Objective>,
    /// The values of all parameters.
    pub parameters: Parameters,
    /// The parameters that differ from their defaults. Each entry also records where the value was set.
    pub settings: Vec<Setting>,
    /// Notes on applied defaults, unmodelled settings and warnings.
    pub notes: Vec<Note>,
    /// The label for this plan in reports that compare it with its `variants`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub base: String,
    /// Alternative plans to run side by side with this one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub variants: Vec<Variant>,
    /// The switches for testing the simulator itself. They must not change the events of a run, so the plan's hash
    /// excludes them.
    #[serde(skip)]
    pub modes: Modes,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_zero(churn: &f64) -> bool {
    *churn == 0.0
}

/// Execution modes for testing the simulator itself.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Modes {
    /// Disables metrics collection. The hash of the run's events must be the same whether or not metrics are collected.
    pub probes_off: bool,
    /// Processes simultaneous events in random order, to check that the run's timeline does not depend on their order.
    pub shuffle_ties: bool,
    /// Simulates every Raft heartbeat as an event. By default, heartbeats between healthy etcd members are skipped.
    pub explicit_heartbeats: bool,
    /// Simulates every HTTP/2 read-idle timer as an event. By default, the timers of connections on healthy network
    /// paths are skipped.
    pub explicit_read_idle: bool,
}

/// The cluster at the start of the run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Cluster {
    /// The cluster's name.
    pub name: String,
    /// The AWS region, such as `eu-west-1`.
    pub region: String,
    /// The Kubernetes version.
    pub version: KubernetesVersion,
    /// The availability zones. There are at least three, because the control plane spans three. The zones in which the
    /// cluster has subnets come first.
    pub zones: Vec<Zone>,
    /// The node groups, in the order of the cluster config file.
    pub node_groups: Vec<NodeGroup>,
    /// The Fargate profiles.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fargate_profiles: Vec<FargateProfile>,
    /// The DaemonSets.
    pub daemon_sets: Vec<DaemonSet>,
    /// Whether zonal shift is enabled (Amazon Application Recovery Controller).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub zonal_shift: bool,
    /// The VPC and the API endpoint access.
    pub network: Network,
}

/// A Kubernetes version, such as `1.33`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct KubernetesVersion {
    /// The major version.
    pub major: u32,
    /// The minor version.
    pub minor: u32,
}

/// An availability zone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Zone {
    /// The name, such as `eu-west-1a`.
    pub name: String,
    /// Whether the cluster has subnets in the zone. If the cluster uses fewer than three zones, the remaining zones of
    /// the control plane are listed with this field set to false.
    pub in_cluster: bool,
}

/// Index of a zone in [`Cluster::zones`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ZoneId(pub u8);

impl ZoneId {
    /// Returns the ID as an index into a per-zone list.
    pub fn index(self) -> usize {
        self.0 as usize
    }
}

/// An Auto Scaling group or a Karpenter NodePool.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NodeGroup {
    /// The name, unique in the cluster.
    pub name: String,
    /// Whether this is an EKS managed node group.
    pub managed: bool,
    /// The offerings (pairs of instance type and capacity type) that the group can launch. The list is never empty, and
    /// the preferred offering comes first.
    pub offerings: Vec<Offering>,
    /// The split between On-Demand and Spot Instances. The On-Demand offerings come first in `offerings`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mix: Option<CapacityTypeMix>,
    /// The maximum number of unavailable nodes during an update (`updateConfig`).
    #[serde(default = "default_max_unavailable")]
    pub max_unavailable: u32,
    /// The minimum number of instances.
    pub min: u32,
    /// The number of instances at the start of the run.
    pub desired: u32,
    /// The maximum number of instances.
    pub max: u32,
    /// The distinct zones of the group's subnets.
    pub zones: Vec<ZoneId>,
    /// The group's subnet in each of its `zones`, as indices into [`Network::subnets`].
    pub subnets: Vec<usize>,
    /// The security groups of the group's nodes, as indices into [`Network::security_groups`].
    pub security_groups: Vec<usize>,
    /// The labels of the group's nodes.
    pub labels: BTreeMap<String, String>,
    /// The taints of the group's nodes.
    pub taints: Vec<Taint>,
    /// Whether node auto repair is enabled. If so, EKS replaces nodes that stay NotReady.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub auto_repair: bool,
    /// Whether the Auto Scaling group's AZRebalance process is suspended, so that the group does not even out its
    /// instances across zones.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stays_uneven: bool,
    /// The AMI family.
    #[serde(default, skip_serializing_if = "AmiFamily::is_default")]
    pub ami: AmiFamily,
    /// The size of each instance's root volume, in GiB; `None` for the default.
    #[serde(default)]
    pub volume_gib: Option<u64>,
    /// Whether the cluster config or the AMI sets `maxPods` explicitly. Otherwise, `maxPods` is derived from the VPC
    /// CNI settings.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub max_pods_given: bool,
    /// The NodePool settings, if this is a Karpenter NodePool rather than an Auto Scaling group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pool: Option<NodePool>,
}

/// A taint of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Taint {
    /// The key.
    pub key: String,
    /// The value, empty if none.
    pub value: String,
    /// The effect on pods that do not tolerate the taint.
    pub effect: TaintEffect,
}

/// Formats the taint as kubectl does: `key=value:NoSchedule`.
impl std::fmt::Display for Taint {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let equals = if self.value.is_empty() { "" } else { "=" };
        write!(out, "{}{equals}{}:{:?}", self.key, self.value, self.effect)
    }
}

/// The effect of a taint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TaintEffect {
    /// Prevents new pods from being scheduled.
    NoSchedule,
    /// Makes the scheduler prefer other nodes.
    PreferNoSchedule,
    /// Prevents new pods from being scheduled, and evicts running ones.
    NoExecute,
}

/// A parameter whose value differs from its default.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Setting {
    /// The parameter's path.
    pub path: String,
    /// The value, as a user would write it.
    pub value: String,
    /// The source of the value, such as `--set`, `zone-outage.toml:12` or `Kubernetes 1.29`.
    pub origin: String,
}

/// A note about the input, shown in reports.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Note {
    /// The note's kind.
    pub kind: NoteKind,
    /// The file and line, such as `cluster.yaml:12`; empty if the note has no source location.
    pub place: String,
    /// The input field that the note is about, such as `managedNodeGroups[0].desiredCapacity`.
    pub field: String,
    /// The text of the note.
    pub text: String,
}

/// The kinds of notes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NoteKind {
    /// A recognized setting that does not affect the run.
    NotModelled,
    /// An omitted setting for which a default was applied.
    Filled,
    /// A setting that the simulator accepts, but that the real tool or service would reject or warn about.
    Warning,
}

impl Plan {
    /// The maximum number of data points in a time series.
    pub(crate) const WINDOWS_MAX: u64 = 600;

    /// Returns the name of a zone.
    pub(crate) fn zone_name(&self, zone: ZoneId) -> String {
        self.cluster.zones[zone.index()].name.clone()
    }

    /// The window over which the Kubernetes SLOs compute their percentiles.
    pub(crate) const SLO_WINDOW: SimDuration = SimDuration::from_mins(5);
    /// The Kubernetes latency SLO for LIST calls (sig-scalability/slos/api_call_latency.md).
    pub(crate) const SLO_LIST_LATENCY: SimDuration = SimDuration::from_secs(30);
    /// The Kubernetes latency SLO for all other API calls.
    pub(crate) const SLO_NON_LIST_LATENCY: SimDuration = SimDuration::from_secs(1);

    /// Returns whether the pods of `deployments[deployment]` are bare pods, which have no controller. Such an entry is
    /// not a real workload. It only serves as a pod template for the pods in [`Plan::pod_trace`].
    pub fn is_bare(&self, deployment: usize) -> bool {
        let templates = self.pod_trace.as_ref().map(|trace| trace.first_shape as usize..self.deployments.len());
        templates.is_some_and(|templates| templates.contains(&deployment))
    }

    /// Returns the priority of a workload's pods. `index` counts [`Plan::deployments`] first, then the DaemonSets.
    pub fn priority(&self, index: usize) -> i32 {
        match self.deployments.get(index) {
            Some(deployment) => deployment.control.priority,
            None => self.cluster.daemon_sets.get(index - self.deployments.len()).map_or(0, |set| set.priority),
        }
    }

    /// Whether a workload's pods may preempt other pods.
    pub(crate) fn preempts(&self, index: usize) -> bool {
        self.deployments.get(index).is_none_or(|deployment| !deployment.control.never_preempts)
    }

    /// Returns a workload's name. `index` counts [`Plan::deployments`] first, then the DaemonSets.
    pub fn workload_name(&self, index: usize) -> &str {
        let daemon_set = || self.cluster.daemon_sets.get(index - self.deployments.len()).map(|set| &set.name);
        self.deployments.get(index).map(|deployment| &deployment.name).or_else(daemon_set).map_or("?", String::as_str)
    }

    /// Returns `namespace/name` for a workload, or only the name for a DaemonSet.
    pub fn workload_full_name(&self, index: usize) -> String {
        match self.deployments.get(index) {
            Some(deployment) => [&deployment.namespace, "/", self.workload_name(index)].concat(),
            None => self.workload_name(index).to_owned(),
        }
    }

    /// Whether the cluster uses EKS Auto Mode, in which EKS runs Karpenter.
    pub fn has_auto_mode(&self) -> bool {
        let is_run_by_eks = |autoscaler: &NodeAutoscaler| autoscaler.deployment.is_none();
        self.autoscaler.as_ref().is_some_and(is_run_by_eks)
    }

    /// Returns whether any NodePool uses the `Balanced` consolidation policy, which weighs savings against pod
    /// disruption.
    pub(crate) fn weighs_consolidation(&self) -> bool {
        let mut pools = self.cluster.node_groups.iter().filter_map(|group| group.pool.as_ref());
        pools.any(|pool| pool.consolidation == Consolidation::Balanced)
    }

    /// Whether EKS Auto Mode launches the nodes of a group.
    pub(crate) fn is_of_auto_mode(&self, group: GroupId) -> bool {
        self.has_auto_mode() && self.cluster.node_groups.get(group.index()).is_some_and(|group| group.pool.is_some())
    }

    /// Returns an offering's hourly list price in US dollars, or infinity if the price is unknown. Node autoscalers
    /// choose instance types by list price. Discounts and Savings Plans affect only the bill.
    pub fn price_of(&self, offering: &Offering) -> f64 {
        let cost = &self.parameters.cost;
        let on_demand = cost.quote_instance(offering, &self.cluster.region);
        on_demand.usd().unwrap_or(f64::INFINITY) * if offering.spot { cost.spot_share_of(offering) } else { 1.0 }
    }

    /// Returns the simulated time at which the run ends.
    pub fn end(&self) -> SimTime {
        SimTime::ZERO + self.duration
    }

    /// Returns the time between two data points of a time series. It is the smallest multiple of 10 s that gives at
    /// most `Plan::WINDOWS_MAX` data points, or 1 s for a run of up to 100 s.
    pub fn window(&self) -> SimDuration {
        if self.duration <= SimDuration::from_secs(100) {
            return SimDuration::from_secs(1);
        }
        let ten_seconds = SimDuration::from_secs(10);
        let multiple = self.duration.as_nanos().div_ceil(Self::WINDOWS_MAX * ten_seconds.as_nanos()).max(1);
        ten_seconds * multiple
    }

    /// Returns a hash of everything that determines the results: plans with equal hashes give equal results. The hash
    /// excludes `notes` and the `origin` of each setting, because they contain input file locations.
    pub fn hash(&self) -> Digest {
        let bytes = serde_json::to_vec(&self.without_source_locations()).expect("a plan serializes to JSON");
        Digest::of_bytes(&bytes)
    }

    fn without_source_locations(&self) -> Plan {
        let mut plan = self.clone();
        plan.notes.clear();
        plan.settings.iter_mut().for_each(|setting| setting.origin.clear());
        plan.variants.iter_mut().for_each(|variant| variant.plan = variant.plan.without_source_locations());
        plan
    }

    /// Looks up a zone by its name or last letter, ignoring case.
    pub(crate) fn zone(&self, name: &str) -> Option<ZoneId> {
        self.cluster.zone(name)
    }
}

impl Cluster {
    /// Looks up a zone by its name (`eu-west-1a`), last letter (`a`) or position (`first`, `second`), ignoring case.
    pub fn zone(&self, name: &str) -> Option<ZoneId> {
        let query = name.to_ascii_lowercase();
        let ordinal = ["first", "second"].iter().position(|word| *word == query).filter(|at| *at < self.zones.len());
        let found =
            ordinal.or_else(|| self.zones.iter().position(|zone| zone.name == query || zone.letter() == query))?;
        Some(ZoneId(found as u8))
    }

    /// Returns the number of nodes at the start of the run.
    pub fn nodes(&self) -> u32 {
        self.node_groups.iter().map(|group| group.desired).sum()
    }
}

impl Zone {
    /// Returns the zone's letter, the suffix after the last digit of its name.
    pub fn letter(&self) -> &str {
        let digits_end = self.name.rfind(|c: char| c.is_ascii_digit()).map_or(0, |at| at + 1);
        &self.name[digits_end..]
    }
}

fn default_max_unavailable() -> u32 {
    1
}
