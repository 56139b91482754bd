//! The settings of Karpenter, its NodePools and the Cluster Autoscaler.

mod autoscaler_pods;
mod instance_labels;
mod node_group_discovery;

use super::{TopologySpread, is_default};
use crate::plan::{Amount, Expander, NodeAutoscaler, NodePool, Taint};
pub use autoscaler_pods::AutoscalerPods;
pub(crate) use autoscaler_pods::LeaseTiming;
pub use instance_labels::{
    INSTANCE_MEMORY_LABEL, LOCAL_NVME_LABEL, canonical_label, instance_label, is_instance_label,
};
pub use node_group_discovery::{GroupDiscovery, NodeTemplate};
use serde::{Deserialize, Serialize};
use sim_kernel::{SimDuration, SimTime};
use std::collections::BTreeMap;
use std::ops::Range;

/// The shortest and the longest time from `SetDesiredCapacity` until Auto Scaling lists the failed activity. The range is
/// an assumption. In the AWS CLI's example of `describe-scaling-activities`, the activity starts after 4 s.
pub(crate) const ACTIVITY_DELAY: [SimDuration; 2] = [SimDuration::from_secs(3), SimDuration::from_secs(15)];

/// Source: `Schedule` in kubernetes-sigs/karpenter, pkg/controllers/provisioning/provisioner.go.
pub(crate) const SCHEDULING_TIMEOUT: SimDuration = SimDuration::from_mins(1);

/// The longest wait for a new node that is no sign of a problem. It is assumed, and about twice the usual one.
pub(crate) const LAUNCH_TIME_MAX: SimDuration = SimDuration::from_mins(3);

/// The duration that represents the value `Never` in a NodePool's settings: ten years.
const NEVER_DURATION: SimDuration = SimDuration::from_mins(87_600 * 60);

impl NodePool {
    /// Returns whether `consolidateAfter` is `Never`, which turns consolidation off.
    pub(crate) fn is_consolidation_disabled(&self) -> bool {
        self.consolidate_after >= NEVER_DURATION
    }
}

/// Karpenter stops waiting for a terminating pod once the pod's deletion timestamp is older than this duration. Source:
/// kubernetes-sigs/karpenter pkg/utils/pod/scheduling.go, `IsStuckTerminating`.
pub(crate) const STUCK_TERMINATING_THRESHOLD: SimDuration = SimDuration::from_mins(1);

/// The Cluster Autoscaler ignores a terminating pod once the pod's deletion timestamp is older than the grace period
/// plus this duration. Source: kubernetes-sigs/cluster-autoscaler pkg/utils/drain/drain.go,
/// `PodLongTerminatingExtraThreshold`.
pub(crate) const LONG_TERMINATING_EXTRA_THRESHOLD: SimDuration = SimDuration::from_secs(30);

/// A drain by the Cluster Autoscaler waits for its pods for the maximum grace period plus this duration. Source:
/// kubernetes-sigs/cluster-autoscaler, `DefaultPodEvictionHeadroom`.
pub(crate) const POD_EVICTION_HEADROOM: SimDuration = SimDuration::from_secs(30);

/// The default of `--blocking-system-pod-distruption-timeout`. A `kube-system` pod without a PodDisruptionBudget blocks
/// the scale-down of its node until the pod reaches this age. For pods that exist at the start of the run, the age is
/// counted from the start of the run.
pub(crate) const BLOCKING_SYSTEM_POD_TIMEOUT: SimDuration = SimDuration::from_mins(60);

/// The node autoscaler settings that have no field in [`crate::Plan`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct NodeAutoscaling {
    /// A Cluster Autoscaler that runs in addition to Karpenter or EKS Auto Mode; `None` if the cluster has at most one
    /// node autoscaler.
    #[serde(skip_serializing_if = "is_default")]
    pub second: Option<NodeAutoscaler>,
    /// The flags of the Cluster Autoscaler that have no entry in [`crate::Parameters`].
    #[serde(skip_serializing_if = "is_default")]
    pub cluster_autoscaler: ClusterAutoscalerFlags,
    /// The settings of Karpenter that have no entry in [`crate::Parameters`].
    #[serde(skip_serializing_if = "is_default")]
    pub karpenter: KarpenterSettings,
    /// The settings of the Cluster Autoscaler's own pods.
    #[serde(skip_serializing_if = "is_default")]
    pub cluster_autoscaler_pods: AutoscalerPods,
    /// The settings of Karpenter's own pods.
    #[serde(skip_serializing_if = "is_default")]
    pub karpenter_pods: AutoscalerPods,
    /// The discovery settings of node groups, keyed by group name. A group is listed only if the Cluster Autoscaler
    /// does not discover it, or has incomplete information about it.
    #[serde(skip_serializing_if = "is_default")]
    pub groups: BTreeMap<String, GroupDiscovery>,
    /// The additional settings of each NodePool, keyed by name.
    #[serde(skip_serializing_if = "is_default")]
    pub pools: BTreeMap<String, NodePoolSettings>,
    /// The nominal memory of each instance type, in MiB. The map is empty unless pods select nodes by the label
    /// `karpenter.k8s.aws/instance-memory`.
    #[serde(skip_serializing_if = "is_default")]
    pub instance_memory_mib: BTreeMap<String, u64>,
    /// The node groups whose maximum size is unknown, although the Cluster Autoscaler may resize them.
    #[serde(skip_serializing_if = "is_default")]
    pub groups_with_assumed_maximum: Vec<String>,
}

/// Flags of the Cluster Autoscaler. Source of the defaults: kubernetes/autoscaler, cluster-autoscaler/FAQ.md.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ClusterAutoscalerFlags {
    /// `--scale-down-enabled`: whether unneeded nodes are removed.
    pub scale_down: bool,
    /// `--skip-nodes-with-local-storage`: whether pods with local storage block the removal of their node.
    pub skip_nodes_with_local_storage: bool,
    /// `--skip-nodes-with-system-pods`: whether `kube-system` pods can block the removal of their node.
    pub skip_nodes_with_system_pods: bool,
    /// `--balance-similar-node-groups`: whether a scale-up is split among similar node groups.
    pub balance_similar_node_groups: bool,
    /// `--max-nodes-total`: the maximum number of nodes in the cluster.
    pub max_nodes_total: Option<u32>,
    /// `--expendable-pods-priority-cutoff`: pods of a lower priority cause no scale-up and block no scale-down.
    pub expendable_priority_cutoff: i32,
    /// The expanders in `--expander`, in order. If an expander rates several node groups equally, the next expander
    /// chooses among those groups. If the list is empty, the expander in the plan is used.
    #[serde(skip_serializing_if = "is_default")]
    pub expanders: Vec<ExpanderKind>,
    /// `--cores-total`: the minimum and the maximum number of vCPUs in the cluster.
    #[serde(skip_serializing_if = "is_default")]
    pub cores_total: Option<[u64; 2]>,
    /// `--memory-total`: the minimum and the maximum memory of the cluster, in GiB.
    #[serde(skip_serializing_if = "is_default")]
    pub memory_total_gib: Option<[u64; 2]>,
    /// `--blocking-system-pod-distruption-timeout`, if it is not the default of one hour.
    #[serde(skip_serializing_if = "is_default")]
    pub system_pod_timeout: Option<SimDuration>,
    /// `--max-nodes-per-scaleup`, if it is not the default of 1,000.
    #[serde(skip_serializing_if = "is_default")]
    pub max_nodes_per_scale_up: Option<u32>,
    /// `--ignore-daemonsets-utilization`: whether a node's utilization excludes DaemonSet pods.
    #[serde(skip_serializing_if = "is_default")]
    pub ignores_daemon_set_utilization: bool,
}

/// A strategy by which the Cluster Autoscaler chooses the node group to scale up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum ExpanderKind {
    /// Chooses a group at random.
    Random,
    /// Chooses the group whose new nodes would have the least unrequested CPU and memory.
    LeastWaste,
    /// Chooses the group that needs the fewest new nodes.
    LeastNodes,
    /// Chooses the group whose new nodes would fit the most pending pods.
    MostPods,
    /// Chooses the group with the highest priority.
    Priority,
}

impl From<Expander> for ExpanderKind {
    fn from(expander: Expander) -> Self {
        match expander {
            Expander::Random => ExpanderKind::Random,
            Expander::LeastWaste => ExpanderKind::LeastWaste,
            Expander::MostPods => ExpanderKind::MostPods,
            Expander::Priority => ExpanderKind::Priority,
        }
    }
}

impl Default for ClusterAutoscalerFlags {
    fn default() -> Self {
        ClusterAutoscalerFlags {
            scale_down: true,
            skip_nodes_with_local_storage: true,
            skip_nodes_with_system_pods: true,
            balance_similar_node_groups: false,
            max_nodes_total: None,
            expendable_priority_cutoff: -10,
            expanders: Vec::new(),
            cores_total: None,
            memory_total_gib: None,
            system_pod_timeout: None,
            max_nodes_per_scale_up: None,
            ignores_daemon_set_utilization: false,
        }
    }
}

/// Settings of Karpenter, and the VPC endpoints that only Karpenter uses.
/// Source: aws/karpenter-provider-aws, reference/settings.md and Getting Started, Private Clusters.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct KarpenterSettings {
    /// Whether `INTERRUPTION_QUEUE` is unset. Karpenter then receives no Spot interruption notices.
    pub lacks_interruption_queue: bool,
    /// Whether `CLUSTER_ENDPOINT` is set. Karpenter then does not call the EKS API to look up the cluster endpoint.
    pub knows_cluster_endpoint: bool,
    /// Whether the VPC has an endpoint for Systems Manager, where Karpenter looks up default AMIs.
    pub has_ssm_endpoint: bool,
    /// Whether the VPC has an endpoint for SQS, which hosts the interruption queue.
    pub has_sqs_endpoint: bool,
    /// Whether `PREFERENCE_POLICY` is `Ignore`. Preferred affinities and `ScheduleAnyway` constraints then have no
    /// effect on launches and consolidation.
    #[serde(skip_serializing_if = "is_default")]
    pub ignores_preferences: bool,
    /// Whether `MIN_VALUES_POLICY` is `BestEffort`. Karpenter then launches a node even if `minValues` cannot be met.
    #[serde(skip_serializing_if = "is_default")]
    pub relaxes_min_values: bool,
    /// The `defaultConstraints` of `SCHEDULER_CONFIG`. Karpenter applies them to pods that have no topology spread
    /// constraints. The `selector` field of each entry is ignored.
    #[serde(skip_serializing_if = "is_default")]
    pub default_spread: Vec<TopologySpread>,
    /// The time that Karpenter's scheduling simulation takes for each pod; `None` for `Self::DEFAULT_TIME_PER_POD`.
    #[serde(skip_serializing_if = "is_default")]
    pub time_per_pod: Option<SimDuration>,
}

impl KarpenterSettings {
    /// An assumption: the slowest that upstream's benchmark accepts. Source: `MinPodsPerSec` in kubernetes-sigs/karpenter,
    /// pkg/controllers/provisioning/scheduling/scheduling_benchmark_test.go.
    pub(crate) const DEFAULT_TIME_PER_POD: SimDuration = SimDuration::from_millis(10);
}

/// The settings of a NodePool and its EC2NodeClass that have no field in [`crate::Plan`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct NodePoolSettings {
    /// Whether the EC2NodeClass selects no subnet. The NodePool is then not Ready, and launches no nodes.
    #[serde(skip_serializing_if = "is_default")]
    pub lacks_subnets: bool,
    /// Whether the status of the pool or its node class says that it launches nothing.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_not_ready: bool,
    /// The limit on the total memory of the pool's nodes (`limits.memory`), in MiB.
    #[serde(skip_serializing_if = "is_default")]
    pub memory_limit_mib: Option<u64>,
    /// The limit on the number of nodes in the pool (`limits.nodes`).
    #[serde(skip_serializing_if = "is_default")]
    pub node_limit: Option<u64>,
    /// The limit on the total number of GPUs (`nvidia.com/gpu`) in the pool.
    #[serde(skip_serializing_if = "is_default")]
    pub gpu_limit: Option<u64>,
    /// The disruption budgets that apply in addition to [`crate::plan::NodePool::budget`]. The strictest budget wins.
    #[serde(skip_serializing_if = "is_default")]
    pub budgets: Vec<NodeBudget>,
    /// The fixed number of nodes of a static NodePool. Karpenter does not add nodes to such a pool for pending pods,
    /// and does not consolidate it.
    #[serde(skip_serializing_if = "is_default")]
    pub replicas: Option<u32>,
    /// The combinations of custom label values that Karpenter can choose from for a new node. The NodePool's list of
    /// offerings (instance type and capacity type) contains one copy of every offering for each combination, in the
    /// order of this list.
    #[serde(skip_serializing_if = "is_default")]
    pub label_choices: Vec<BTreeMap<String, String>>,
    /// Whether all nodes of the pool have the annotation `karpenter.sh/do-not-disrupt`.
    #[serde(skip_serializing_if = "is_default")]
    pub do_not_disrupt: bool,
    /// Whether the EC2NodeClass selects AMIs by ID, name or tag. Such AMIs do not change with the Kubernetes version,
    /// so Karpenter does not mark the nodes as drifted after a control plane upgrade.
    #[serde(skip_serializing_if = "is_default")]
    pub has_custom_ami: bool,
    /// Whether the EC2NodeClass has an alias with `@latest`, so that each new AMI replaces the nodes.
    #[serde(skip_serializing_if = "is_default")]
    pub has_latest_ami: bool,
    /// The `minValues` of the NodePool's requirements, keyed by label. The keys are normalized with
    /// [`canonical_label`].
    #[serde(skip_serializing_if = "is_default")]
    pub min_values: BTreeMap<String, u32>,
    /// The `startupTaints` that are still on a node after it has booted.
    #[serde(skip_serializing_if = "is_default")]
    pub startup_taints: Vec<StartupTaint>,
}

/// A taint that the new nodes of a NodePool start with. Karpenter expects the taint to be removed, so it launches nodes
/// even for pods that do not tolerate the taint.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct StartupTaint {
    /// The taint that new nodes start with.
    pub taint: Taint,
    /// The names of the DaemonSets that remove the taint from a node once their pods on that node are Ready. If a node
    /// runs none of these DaemonSets, it keeps the taint.
    pub removed_by: Vec<String>,
}

impl StartupTaint {
    /// Creates a startup taint that the named DaemonSets remove.
    pub fn new(taint: Taint, removed_by: Vec<String>) -> Self {
        StartupTaint { taint, removed_by }
    }
}

/// A disruption budget of a NodePool.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct NodeBudget {
    /// The maximum number of nodes that may be terminating or NotReady at the same time. A percentage is rounded up.
    pub nodes: Amount,
    /// The disruption reasons that the budget applies to. An empty list means all reasons.
    pub reasons: Vec<DisruptionReason>,
    /// The periods in which the budget is active according to its `schedule`; `None` if the budget is always active.
    #[serde(default, skip_serializing_if = "is_default")]
    pub active: Option<Vec<Range<SimTime>>>,
}

impl NodeBudget {
    /// Creates a budget that applies to `reasons`. An empty list means all reasons.
    pub fn new(nodes: Amount, reasons: Vec<DisruptionReason>) -> Self {
        NodeBudget { nodes, reasons, active: None }
    }

    /// Returns whether the budget covers `reason`, and has no schedule.
    pub(crate) fn always_applies_to(&self, reason: DisruptionReason) -> bool {
        self.active.is_none() && self.is_active_for(reason, SimTime::ZERO)
    }

    /// Returns whether the budget covers `reason` and is active at `now` (Karpenter's `IsActive`).
    pub(crate) fn is_active_for(&self, reason: DisruptionReason, now: SimTime) -> bool {
        (self.reasons.is_empty() || self.reasons.contains(&reason))
            && self.active.as_ref().is_none_or(|periods| periods.iter().any(|period| period.contains(&now)))
    }
}

/// The reason for a voluntary disruption by Karpenter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum DisruptionReason {
    /// The node has no pods to reschedule.
    Empty,
    /// The node no longer matches its NodePool.
    Drifted,
    /// The node's pods fit on other nodes or on a cheaper one.
    Underutilized,
}
