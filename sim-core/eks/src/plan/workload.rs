//! Workloads, autoscalers, admission webhooks and API clients.

use crate::plan::{ClientLocation, NodeRequirement, PodStart, SchedulingConstraints, TaintEffect};
use crate::quantity::Resources;
use serde::{Deserialize, Serialize};
use sim_kernel::{Digest, Distribution, SimDuration, SimTime};
use std::collections::BTreeMap;

/// A DaemonSet, which runs one pod on every matching node.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct DaemonSet {
    /// The name.
    pub name: String,
    /// The resource requests of one pod.
    pub requests: Resources,
    /// Labels that a node must have.
    #[serde(default)]
    pub node_selector: BTreeMap<String, String>,
    /// The required node affinity. A node must meet every requirement in the list.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub node_affinity: Vec<NodeRequirement>,
    /// Tolerations in addition to the default DaemonSet tolerations.
    #[serde(default)]
    pub tolerations: Vec<Toleration>,
    /// Whether the pods use the host network. Such pods can start before the CNI is ready.
    #[serde(default)]
    pub host_network: bool,
    /// Whether the DaemonSet provides pod networking, as the VPC CNI does.
    #[serde(default)]
    pub brings_network: bool,
    /// The creation time; `None` if the DaemonSet exists at the start.
    #[serde(default)]
    pub created: Option<SimTime>,
    /// The priority of its pods.
    #[serde(default)]
    pub priority: i32,
    /// The pods' startup and shutdown settings.
    #[serde(default)]
    pub start: PodStart,
}

impl DaemonSet {
    /// Whether the pods tolerate the `node.kubernetes.io/not-ready:NoSchedule` taint. Such pods are also created on
    /// NotReady nodes.
    pub(crate) fn tolerates_not_ready(&self) -> bool {
        self.tolerations.iter().any(|toleration| {
            let matches_key = toleration.key.as_deref().is_none_or(|key| key == "node.kubernetes.io/not-ready");
            matches_key && toleration.effect.is_none_or(|effect| effect == TaintEffect::NoSchedule)
        })
    }
}

/// A workload (Deployment, StatefulSet or Job) and its Service.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PlannedWorkload {
    /// The namespace.
    pub namespace: String,
    /// The name, unique in its namespace.
    pub name: String,
    /// The desired number of replicas.
    pub replicas: u32,
    /// The resource requests of one pod.
    pub requests: Resources,
    /// Labels that a node must have.
    pub node_selector: BTreeMap<String, String>,
    /// Taints that its pods tolerate.
    pub tolerations: Vec<Toleration>,
    /// Whether the pods must be spread across zones with `maxSkew: 1` and `DoNotSchedule`. Otherwise, spreading is only
    /// preferred.
    pub spread_zones: bool,
    /// All other settings of the workload, such as its kind, scheduling constraints, HPA and PodDisruptionBudget.
    #[serde(default)]
    pub control: WorkloadSettings,
}

impl PlannedWorkload {
    /// Returns the Kubernetes kind.
    pub fn kind_name(&self) -> &'static str {
        match (&self.control.job, self.control.kind) {
            (Some(_), _) => "Job",
            (None, WorkloadKind::Deployment) => "Deployment",
            (None, WorkloadKind::StatefulSet) => "StatefulSet",
        }
    }

    /// Returns the kind and name, such as `StatefulSet db`.
    pub(crate) fn kind_and_name(&self) -> String {
        format!("{} {}", self.kind_name(), self.name)
    }
}

/// Additional workload settings: parts of the pod spec, the rollout strategy, the HPA and the PDB.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct WorkloadSettings {
    /// The workload's kind.
    #[serde(default)]
    pub kind: WorkloadKind,
    /// The PodDisruptionBudget, if any.
    pub budget: Option<DisruptionBudget>,
    /// The HorizontalPodAutoscaler, if any.
    #[serde(default)]
    pub autoscaler: Option<HpaSettings>,
    /// The total CPU usage of the pods, in millicores; `None` if it is not modelled.
    #[serde(default)]
    pub load_milli_cpu: Option<u64>,
    /// The pod priority. Higher-priority pods are scheduled first and may preempt others.
    #[serde(default)]
    pub priority: i32,
    /// The rolling update's `maxUnavailable`, in pods. If this is `None`, the parameter `controllers.max_unavailable`
    /// applies to a Deployment.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_unavailable: Option<u32>,
    /// The rolling update's `maxSurge`, in pods. If this is `None`, the parameter `controllers.max_surge` applies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_surge: Option<u32>,
    /// Whether the pods never preempt others (`preemptionPolicy: Never`).
    #[serde(default)]
    pub never_preempts: bool,
    /// The pods' scheduling constraints, such as node affinity and topology spread.
    #[serde(default)]
    pub placing: SchedulingConstraints,
    /// Labels of its pods.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: BTreeMap<String, String>,
    /// The Job spec, if the workload is a Job. A Job has no desired replicas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub job: Option<Job>,
    /// Whether a StatefulSet starts and stops its pods in parallel instead of in order (`podManagementPolicy:
    /// Parallel`).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_parallel: bool,
    /// The size of each StatefulSet pod's volume claim, in GiB; `None` for no volume.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volume_gib: Option<u64>,
    /// The pods' startup and shutdown settings.
    #[serde(default)]
    pub start: PodStart,
    /// The pods' memory usage and limit.
    #[serde(default, skip_serializing_if = "PodMemory::is_unset")]
    pub memory: PodMemory,
    /// The time for which the pods may stay on an unreachable or NotReady node before they are evicted
    /// (`tolerationSeconds`). If this is `None`, the parameter `node_lifecycle.toleration` applies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub evicted_after: Option<SimDuration>,
}

/// A pod's memory usage and limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PodMemory {
    /// The memory usage, in MiB; `None` if it equals the request.
    pub used_mib: Option<u64>,
    /// The memory limit above which the container is OOM-killed, in MiB; `None` for no limit.
    pub limit_mib: Option<u64>,
}

impl PodMemory {
    /// Whether neither the usage nor the limit is set.
    fn is_unset(&self) -> bool {
        *self == PodMemory::default()
    }
}

/// A Job, whose pods run to completion.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Job {
    /// The required number of successful pods.
    pub completions: u32,
    /// The maximum number of active pods.
    pub parallelism: u32,
    /// The `backoffLimit`: the Job fails once more than this many pods have failed.
    pub backoff_limit: u32,
    /// The run time of a pod, in seconds.
    pub run_time: Distribution,
    /// The fraction of pods that exit with an error, 0 to 1.
    pub failures: f64,
    /// The `ttlSecondsAfterFinished`; `None` keeps the Job forever.
    pub ttl: Option<SimDuration>,
    /// The time at which the Job is created.
    pub created: SimTime,
}

/// The priority of the class `system-cluster-critical`.
pub const SYSTEM_CLUSTER_CRITICAL: i32 = 2_000_000_000;

/// The priority of the class `system-node-critical`.
pub const SYSTEM_NODE_CRITICAL: i32 = 2_000_001_000;

/// The kinds of workloads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WorkloadKind {
    /// Pods are interchangeable, and a lost pod is replaced immediately.
    #[default]
    Deployment,
    /// Pods have stable identities, and a pod is replaced only after its Pod object has been removed from the API.
    StatefulSet,
}

/// A node autoscaler.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeAutoscaler {
    /// The Deployment that runs the autoscaler, as an index into [`crate::plan::Plan::deployments`]; `None` if EKS runs
    /// the autoscaler (Auto Mode).
    pub deployment: Option<usize>,
    /// The autoscaler's kind.
    pub kind: AutoscalerKind,
}

/// A kind of node autoscaler.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AutoscalerKind {
    /// Cluster Autoscaler, which resizes the node groups whose maximum size exceeds their minimum.
    ClusterAutoscaler {
        /// The strategy for choosing a group to scale up.
        expander: Expander,
        /// The priority of each node group, for [`Expander::Priority`].
        priorities: Vec<i32>,
    },
    /// Karpenter, which launches EC2 instances for its NodePools without Auto Scaling groups.
    Karpenter,
}

impl NodeAutoscaler {
    /// Returns the display name.
    pub fn name(&self) -> &'static str {
        match (&self.kind, self.deployment) {
            (AutoscalerKind::ClusterAutoscaler { .. }, _) => "Cluster Autoscaler",
            (AutoscalerKind::Karpenter, Some(_)) => "Karpenter",
            (AutoscalerKind::Karpenter, None) => "EKS Auto Mode",
        }
    }
}

/// Cluster Autoscaler's strategy for choosing a node group to scale up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Expander {
    /// Picks a group at random.
    Random,
    /// Picks the group that leaves the least idle capacity.
    LeastWaste,
    /// Picks the group that schedules the most pods.
    MostPods,
    /// Picks the group with the highest priority.
    Priority,
}

/// The settings of a HorizontalPodAutoscaler that scales on CPU utilization.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct HpaSettings {
    /// The minimum number of replicas.
    pub min: u32,
    /// The maximum number of replicas.
    pub max: u32,
    /// The target CPU utilization, as a fraction of the pods' CPU requests.
    pub target: f64,
}

/// A PodDisruptionBudget.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DisruptionBudget {
    /// The number of pods that must stay Ready.
    MinAvailable(Amount),
    /// The number of desired pods that may be unavailable.
    MaxUnavailable(Amount),
}

/// A pod count, or a fraction of the desired replicas.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Amount {
    /// A pod count.
    Pods(u32),
    /// A fraction of the desired replicas, 0 to 1.
    Share(f64),
}

/// A list of bare pods that is read from a trace file. Each pod is created at its arrival time, runs for its duration
/// and is then deleted.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PodTrace {
    /// The name of the trace file.
    pub file: String,
    /// The hash of `rows`. A saved run contains only this hash, and not the rows.
    pub digest: Digest,
    /// The index of the trace's first pod template in [`crate::plan::Plan::deployments`]. The trace's templates are the
    /// last entries of that list. Each is stored as a Deployment with zero replicas.
    pub first_shape: u32,
    /// The pods, in the order of their arrival.
    #[serde(skip)]
    pub rows: Vec<TracePod>,
}

/// One pod in a [`PodTrace`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TracePod {
    /// The time at which the pod is created.
    pub arrival: SimTime,
    /// The run time of the containers.
    pub duration: SimDuration,
    /// The index of the pod's template among the templates of the trace. Adding [`PodTrace::first_shape`] gives the
    /// template's index among the plan's workloads.
    pub shape: u32,
}

/// A toleration of a pod.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Toleration {
    /// The taint key; `None` tolerates every key.
    pub key: Option<String>,
    /// The taint value; `None` tolerates every value (`operator: Exists`).
    pub value: Option<String>,
    /// The taint effect; `None` tolerates every effect.
    pub effect: Option<TaintEffect>,
}

/// An API client outside the cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Client {
    /// The name in reports.
    pub name: String,
    /// The kind of client. Each kind has its own parameters that set the request rate, such as `admin.interval`.
    pub class: ExternalClient,
    /// The client's network location.
    pub place: ClientLocation,
    /// The number of identical clients.
    pub count: u32,
    /// Whether the client authenticates with an OIDC token. An API server verifies the token's signature locally,
    /// without calling STS.
    #[serde(default)]
    pub oidc: bool,
}

/// The kinds of API clients outside the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ExternalClient {
    /// An administrator who runs one `kubectl get` after another.
    Admin,
    /// A CI system whose jobs apply objects and retry on failure.
    Ci,
    /// A user who runs one `kubectl exec` after another. Each command opens a streaming connection to a pod.
    Exec,
}

/// An admission webhook.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Webhook {
    /// The name in reports.
    pub name: String,
    /// The writes that the webhook intercepts.
    pub rules: WebhookRules,
    /// The backing Deployment, as an index into [`crate::plan::Plan::deployments`]; `None` if the webhook runs outside
    /// the cluster.
    pub deployment: Option<usize>,
    /// The pod port that the API servers connect to.
    #[serde(default = "default_webhook_port")]
    pub port: u16,
    /// Whether the webhook's own pods are exempt from the webhook, so that they can be created while it is down.
    pub exempts_itself: bool,
    /// The call timeout.
    pub timeout: SimDuration,
    /// Whether `failurePolicy` is `Ignore`. Otherwise, writes are rejected when the call fails.
    pub ignores_failure: bool,
}

/// The writes that a webhook intercepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WebhookRules {
    /// The creation of pods.
    Pods,
    /// Every write, including lease and status updates.
    All,
}

/// A failure mode of a webhook.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WebhookFailureMode {
    /// The webhook hangs, so calls to it time out.
    Silent,
    /// Every call to the webhook fails immediately.
    Refuses,
}

/// An API client that runs in the cluster, such as an operator or a node agent. All its processes share one service
/// account.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct WorkloadClient {
    /// The name in reports.
    pub name: String,
    /// The number of client processes. A count of `n` places the processes on the first `n` nodes of the cluster.
    /// `None` means one process per node, as for a DaemonSet.
    pub replicas: Option<u32>,
    /// The number of workers per process. Each worker has at most one request in flight.
    pub workers: u32,
    /// The request that each worker repeats.
    pub does: WorkloadCall,
    /// The time that a worker waits after a response before it sends its next request.
    pub interval: SimDuration,
    /// The client-side rate limit per process, in requests per second.
    pub qps: u64,
    /// The burst size of the client-side rate limit.
    pub burst: u64,
    /// Whether failed requests are retried with exponential backoff rather than immediately.
    pub back_off: bool,
    /// Whether the service account is in kube-system. API Priority and Fairness gives the requests of such accounts a
    /// higher priority.
    pub system: bool,
    /// The selector of the client's LIST requests.
    #[serde(default)]
    pub selection: Selection,
}

/// The pod selector of a LIST request. The default selects all pods.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Selection {
    /// The namespace; `None` for all namespaces.
    pub namespace: Option<String>,
    /// The required labels.
    pub labels: BTreeMap<String, String>,
    /// Whether only pods on the client's own node are selected (`spec.nodeName`).
    pub own_node: bool,
}

impl Selection {
    /// Whether the selector covers `namespace`.
    pub fn is_in_namespace(&self, namespace: &str) -> bool {
        self.namespace.as_ref().is_none_or(|selected| selected == namespace)
    }

    /// Whether `labels` includes all required labels.
    pub fn has_labels(&self, labels: &BTreeMap<String, String>) -> bool {
        self.labels.iter().all(|(key, value)| labels.get(key) == Some(value))
    }
}

/// The request that an in-cluster API client repeats.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WorkloadCall {
    /// Lists all pods.
    List,
    /// Watches all pods with an informer.
    Watch,
    /// Reads one object.
    Get,
    /// Changes one object.
    Apply,
    /// Creates one object and never deletes it, so the etcd database grows.
    Create,
    /// Replaces one object (PUT).
    Update,
}

fn default_webhook_port() -> u16 {
    443
}
