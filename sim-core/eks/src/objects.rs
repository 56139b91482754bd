//! Typed Kubernetes objects, with their selectors and source locations.
//!
//! Workloads are identified by the result of [`crate::Plan::workload_full_name`]: `namespace/name`, or just the name
//! for a DaemonSet. Every struct here may gain fields, so start from `Default::default()` and set the fields that you
//! need.

mod api_load;
mod calls;
mod cluster_dump;
mod container;
mod cpu;
mod daily_load;
mod defect;
mod dependency;
pub(crate) mod diagnostic;
mod disruption_budget;
pub(crate) mod fast_path_limits;
mod fault;
pub(crate) mod go_clients;
pub(crate) mod image_gc;
mod instances;
pub(crate) mod measurement_times;
mod measurements;
mod node_autoscaling;
mod node_group_deletion;
mod pod_autoscaler;
pub(crate) mod pod_wait_thresholds;
mod proxy;
mod quota;
mod rollout;
pub(crate) mod run_splitting;
mod scalability;
mod scheduling;
mod scoring_strategy;
mod selector;
mod service;
mod service_limits;
pub(crate) mod setting_group;
mod software;
mod subnet_disruption;
pub(crate) mod target_group_defaults;
mod traffic;
mod volume;
mod vpc;
pub(crate) mod watch_buffers;
mod webhook;

pub use api_load::*;
pub use calls::*;
pub use cluster_dump::*;
pub use container::*;
pub use cpu::*;
pub use daily_load::*;
pub use defect::*;
pub use dependency::*;
pub use diagnostic::{Diagnostic, DiagnosticKind, Effect, Guess, InputOrigin};
pub use disruption_budget::*;
pub use fault::*;
pub use instances::*;
pub use measurements::*;
pub use node_autoscaling::*;
pub use node_group_deletion::*;
pub use pod_autoscaler::*;
pub use proxy::*;
pub use quota::*;
pub use rollout::*;
pub use scalability::*;
pub use scheduling::*;
pub use scoring_strategy::*;
pub use selector::*;
use serde::{Deserialize, Serialize};
pub use service::*;
pub use service_limits::*;
pub use setting_group::SettingGroup;
pub use software::*;
use std::collections::BTreeMap;
pub use subnet_disruption::*;
pub use traffic::*;
pub use volume::*;
pub use vpc::*;
pub use webhook::*;

/// The Kubernetes objects of a cluster that cannot be expressed as fields of a [`crate::Plan`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Objects {
    /// Pod templates and controller settings, by the full name of the workload.
    #[serde(skip_serializing_if = "is_default")]
    pub workloads: BTreeMap<String, Workload>,
    /// PodDisruptionBudgets.
    #[serde(skip_serializing_if = "is_default")]
    pub disruption_budgets: Vec<PodDisruptionBudget>,
    /// HorizontalPodAutoscalers.
    #[serde(skip_serializing_if = "is_default")]
    pub pod_autoscalers: Vec<HorizontalPodAutoscaler>,
    /// Services.
    #[serde(skip_serializing_if = "is_default")]
    pub services: Vec<Service>,
    /// The workloads behind Services and gateways.
    #[serde(skip_serializing_if = "is_default")]
    pub service_map: ServiceMap,
    /// The downtime limit of each service; `None` if the scenario has no service limits.
    #[serde(skip_serializing_if = "is_default")]
    pub service_limits: Option<ServiceLimits>,
    /// The steps that have `zone = "every"`, as indices into [`crate::Plan::steps`] followed by [`Objects::faults`]. A
    /// study simulates these steps once per zone.
    #[serde(skip_serializing_if = "is_default")]
    pub every_zone: Vec<usize>,
    /// The settings of traffic sources, servers, calls and load balancers.
    #[serde(skip_serializing_if = "is_default")]
    pub traffic: TrafficSettings,
    /// The requests to public services that have no other traffic; `None` if there are none.
    #[serde(skip_serializing_if = "is_default")]
    pub synthetic_traffic: Option<SyntheticTraffic>,
    /// How application clients work through the addresses of a load balancer.
    #[serde(skip_serializing_if = "is_default")]
    pub client_dial: ClientDial,
    /// Databases and other services outside the cluster.
    #[serde(skip_serializing_if = "is_default")]
    pub dependencies: Vec<Dependency>,
    /// The calls from workloads to dependencies, ordered by calling workload and then by position among that workload's
    /// calls.
    #[serde(skip_serializing_if = "is_default")]
    pub dependency_calls: Vec<DependencyCall>,
    /// The CPU usage of pods, and the CPU credit and bandwidth limits of instances.
    #[serde(skip_serializing_if = "is_default")]
    pub cpu: CpuSettings,
    /// The scopes of the webhooks that do not intercept all pods.
    #[serde(skip_serializing_if = "is_default")]
    pub webhook_scopes: Vec<WebhookScope>,
    /// ResourceQuotas.
    #[serde(skip_serializing_if = "is_default")]
    pub resource_quotas: Vec<ResourceQuota>,
    /// The faults that [`crate::Plan::steps`] cannot hold.
    #[serde(skip_serializing_if = "is_default")]
    pub faults: Vec<Fault>,
    /// The names of the API clients that the simulator adds because the user's input describes a cluster but not its
    /// clients.
    #[serde(skip_serializing_if = "is_default")]
    pub assumed_clients: Vec<String>,
    /// The durations of faults that a built-in scenario chose, and the user did not. A real fault may last longer.
    #[serde(skip_serializing_if = "is_default")]
    pub assumed_fault_durations: Vec<sim_kernel::SimDuration>,
    /// Whether the cluster is that of a built-in scenario, and not the user's.
    #[serde(skip_serializing_if = "is_default")]
    pub has_example_cluster: bool,
    /// Where the user's input comes from, and what it lacks.
    #[serde(skip_serializing_if = "is_default")]
    pub input: diagnostic::InputOrigin,
    /// In a scenario that the user wrote, what a client without API access does to the verdict. `None` in any other.
    #[serde(skip_serializing_if = "is_default")]
    pub lockout_severity: Option<Severity>,
    /// Whether the node autoscaler's latency metrics are zero, rather than missing, if no pod needs a new node. A
    /// scenario that is adapted to the user's cluster sets this flag, because its new pods may fit on the existing
    /// nodes. With the flag, `autoscaler.latency.max` also has a value if pods wait but the autoscaler never requests a
    /// node.
    #[serde(skip_serializing_if = "is_default")]
    pub reports_zero_autoscaler_waits: bool,
    /// The grace periods of `pod.kill` faults.
    #[serde(skip_serializing_if = "is_default")]
    pub pod_kills: Vec<PodKill>,
    /// The indices of the [`crate::Plan::steps`] that are `node.shutdown` faults. The plan stores such a fault as
    /// [`crate::plan::ChaosFault::Stop`].
    #[serde(skip_serializing_if = "is_default")]
    pub node_shutdowns: Vec<usize>,
    /// The `node.stop` faults that name a workload. Each pair holds the fault's index in [`crate::Plan::steps`] and the
    /// workload's index.
    #[serde(skip_serializing_if = "is_default")]
    pub workload_node_stops: Vec<(usize, usize)>,
    /// Whether the runs take placements as they come, because a benchmark suite or a year reports their means.
    #[serde(skip_serializing_if = "is_default")]
    pub only_measures: bool,
    /// The indices of the [`crate::Plan::steps`] that hit the most exposed node, instead of a random one.
    #[serde(skip_serializing_if = "is_default")]
    pub worst_node_faults: Vec<usize>,
    /// The workload whose node those faults hit, if runs have shown that to be worse than the most exposed one.
    #[serde(skip_serializing_if = "is_default")]
    pub workload_on_worst_node: Option<usize>,
    /// The `etcd.member_loss` faults that leave the machine running, each with its index in [`crate::Plan::steps`].
    #[serde(skip_serializing_if = "is_default")]
    pub etcd_process_faults: Vec<(usize, EtcdFailure)>,
    /// The settings for the replacement and the boot of EC2 instances.
    #[serde(skip_serializing_if = "is_default")]
    pub instances: InstanceSettings,
    /// The steps of the plan that delete a node group.
    #[serde(skip_serializing_if = "is_default")]
    pub node_group_deletions: Vec<NodeGroupDeletion>,
    /// What the first screen calls the base scenario and its variants, by name.
    #[serde(skip_serializing_if = "is_default")]
    pub variant_labels: BTreeMap<String, String>,
    /// The scheduler's scoring strategy.
    #[serde(skip_serializing_if = "is_default")]
    pub scoring_strategy: ScoringStrategy,
    /// Whether pods take their addresses from an overlay network, and not from the VPC.
    #[serde(skip_serializing_if = "is_default")]
    pub has_overlay_network: bool,
    /// The network plugin that runs in place of the Amazon VPC CNI or on top of it, such as `Cilium`. It is empty if none does.
    #[serde(skip_serializing_if = "is_default")]
    pub network_plugin: String,
    /// What the plan's network does not hold.
    #[serde(skip_serializing_if = "is_default")]
    pub vpc: VpcFacts,
    /// The network policies that select simulated pods, as `namespace/name`. They are not evaluated.
    #[serde(skip_serializing_if = "is_default")]
    pub network_policies: Vec<String>,
    /// The active CronJobs, as `namespace/name`, even if they are not due during the run.
    #[serde(skip_serializing_if = "is_default")]
    pub cron_jobs: Vec<String>,
    /// The CronJobs whose `backoffLimit` is 0, as `namespace/name`, even if they are not due during the run.
    #[serde(skip_serializing_if = "is_default")]
    pub cron_jobs_without_retries: Vec<String>,
    /// The replicas that each workload had before `quiet_hour` lowered them, by `namespace/name`.
    #[serde(skip_serializing_if = "is_default")]
    pub replicas_outside_quiet_hour: BTreeMap<String, u32>,
    /// The load over a day, if the run holds one level of it.
    #[serde(skip_serializing_if = "is_default")]
    pub daily_load: DailyLoad,
    /// PersistentVolumeClaims of zonal volumes.
    #[serde(skip_serializing_if = "is_default")]
    pub volume_claims: Vec<VolumeClaim>,
    /// The nodes that are running when the simulation starts, if the input lists them.
    #[serde(skip_serializing_if = "is_default")]
    pub nodes: Vec<Node>,
    /// The pods that exist when the simulation starts, if the input lists them.
    #[serde(skip_serializing_if = "is_default")]
    pub pods: Vec<Pod>,
    /// Settings of NodePools and the Cluster Autoscaler.
    #[serde(skip_serializing_if = "is_default")]
    pub node_autoscaling: NodeAutoscaling,
    /// The kubelet minor version of each node group that is older than the control plane, by group name.
    #[serde(skip_serializing_if = "is_default")]
    pub kubelet_versions: BTreeMap<String, u32>,
    /// Measurements from the real cluster.
    #[serde(skip_serializing_if = "is_default")]
    pub measured: Measurements,
    /// What matters only to how far the cluster scales.
    #[serde(skip_serializing_if = "is_default")]
    pub scalability: Scalability,
    /// What is wrong before any incident, the most severe first.
    #[serde(skip_serializing_if = "is_default")]
    pub defects: Vec<Defect>,
    /// The kinds of the diagnostics behind the plan's notes.
    #[serde(skip_serializing_if = "diagnostic::NoteKinds::is_empty")]
    pub note_kinds: diagnostic::NoteKinds,
    /// Whether the user's workloads get the request rate of a built-in scenario.
    #[serde(skip_serializing_if = "is_default")]
    pub has_assumed_rate: bool,
    /// The parameters that the input sets to their defaults, which [`crate::Plan::settings`] does not list.
    #[serde(skip_serializing_if = "is_default")]
    pub restated_defaults: Vec<String>,
    /// The open-loop requests to the Kubernetes API.
    #[serde(skip_serializing_if = "is_default")]
    pub api_load: ApiLoad,
    /// Whether to simulate every request individually (`--exact`), even where steady load could be extrapolated from a
    /// sample.
    #[serde(skip_serializing_if = "is_default")]
    pub exact: bool,
    /// The workloads, as `namespace/name`, whose initial pods are placed after all comparable pods. Two models that
    /// differ only in these workloads then start with the other pods on the same nodes. Only studies set this field.
    #[serde(skip_serializing_if = "is_default")]
    pub placed_last: Vec<String>,
    /// The steps that never happen, as positions in [`crate::spec::Spec::steps`]. They keep their place, so that the other
    /// steps keep their random numbers, and the metrics their periods. Only studies set this field.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) skipped_steps: Vec<usize>,
}

impl Objects {
    /// Returns whether there are no objects. In that case, the plan alone describes the model.
    pub fn is_empty(&self) -> bool {
        is_default(self)
    }

    /// Returns a copy without the fields that do not affect a run: source locations, measurements, defects,
    /// `scalability`, `every_zone`, and those that say what is stated or assumed.
    pub(crate) fn without_metadata(&self) -> Objects {
        let mut objects = Objects { every_zone: Vec::new(), measured: Measurements::default(), ..self.clone() };
        objects.assumed_clients.clear();
        objects.has_example_cluster = false;
        objects.input = diagnostic::InputOrigin::default();
        objects.lockout_severity = None;
        objects.defects.clear();
        objects.note_kinds = diagnostic::NoteKinds::default();
        objects.network_policies.clear();
        objects.cron_jobs.clear();
        objects.vpc.routed_ports.clear();
        objects.vpc.called_ports.clear();
        objects.has_assumed_rate = false;
        objects.daily_load.declared_replicas.clear();
        objects.daily_load.declared_nodes.clear();
        objects.daily_load.judges_quiet_hour = false;
        objects.restated_defaults.clear();
        objects.variant_labels.clear();
        objects.scalability = Scalability::default();
        let sources = (objects.workloads.values_mut().map(|each| &mut each.source))
            .chain(objects.disruption_budgets.iter_mut().map(|each| &mut each.source))
            .chain(objects.pod_autoscalers.iter_mut().map(|each| &mut each.source))
            .chain(objects.services.iter_mut().map(|each| &mut each.source))
            .chain(objects.synthetic_traffic.iter_mut().flat_map(|it| &mut it.services).map(|each| &mut each.source))
            .chain(objects.dependencies.iter_mut().map(|each| &mut each.source))
            .chain(objects.resource_quotas.iter_mut().map(|each| &mut each.source))
            .chain(objects.volume_claims.iter_mut().map(|each| &mut each.source))
            .chain(objects.nodes.iter_mut().map(|each| &mut each.source));
        sources.for_each(String::clear);
        let synthetic = objects.synthetic_traffic.iter_mut().map(|it| &mut it.settings);
        for settings in synthetic.chain([&mut objects.traffic]) {
            settings.load_balancers.values_mut().for_each(|each| each.source.clear());
        }
        objects
    }
}

/// The parts of a Deployment, StatefulSet, Job or DaemonSet that the plan does not hold.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Workload {
    /// The file and line that define the workload, such as `web.yaml:12`.
    #[serde(skip_serializing_if = "is_default")]
    pub source: String,
    /// The namespace of a DaemonSet. Other workloads have their namespace in the plan.
    #[serde(skip_serializing_if = "is_default")]
    pub namespace: Option<String>,
    /// The pod template.
    #[serde(skip_serializing_if = "is_default")]
    pub template: PodTemplate,
    /// The settings of the workload's controller, such as the update strategy.
    #[serde(skip_serializing_if = "is_default")]
    pub rollout: Rollout,
    /// The software that the pods run.
    #[serde(skip_serializing_if = "is_default")]
    pub software: Software,
    /// Whether the manifest has no `spec.replicas`, so that the replica count is an assumption.
    #[serde(skip_serializing_if = "is_default")]
    pub replicas_assumed: bool,
    /// Whether the workload is a placeholder that serves requests for a DaemonSet. Such a workload does not exist in
    /// the user's cluster.
    #[serde(skip_serializing_if = "is_default")]
    pub serves_daemon_set: bool,
    /// The name of that DaemonSet. The workload's pods are then the DaemonSet's pods, and no ReplicaSet creates any.
    #[serde(skip_serializing_if = "is_default")]
    pub daemon_set: Option<String>,
}

/// A pod template. Each rollout creates a new revision of the template, and selectors can distinguish the revisions
/// with `matchLabelKeys`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct PodTemplate {
    /// The pod labels of a DaemonSet. Other workloads have their labels in the plan.
    #[serde(skip_serializing_if = "is_default")]
    pub labels: BTreeMap<String, String>,
    /// The long-running containers, including native sidecars. The list is empty if the pod has a single container,
    /// because the plan describes that container. The plan always holds the total requests of the pod.
    #[serde(skip_serializing_if = "is_default")]
    pub containers: Vec<Container>,
    /// Scheduling constraints, in addition to those that the workload has in the plan.
    #[serde(skip_serializing_if = "is_default")]
    pub scheduling: Scheduling,
    /// Tolerations with `tolerationSeconds`.
    #[serde(skip_serializing_if = "is_default")]
    pub timed_tolerations: Vec<TimedToleration>,
    /// The names of the PersistentVolumeClaims that all pods mount, in the workload's namespace. See
    /// [`Objects::volume_claims`].
    #[serde(skip_serializing_if = "is_default")]
    pub volume_claims: Vec<String>,
    /// The annotation `karpenter.sh/do-not-disrupt`.
    #[serde(skip_serializing_if = "is_default")]
    pub do_not_disrupt: bool,
    /// The duration in the annotation `karpenter.sh/do-not-disrupt`, if it has one. The duration counts from the start
    /// of each pod.
    #[serde(skip_serializing_if = "is_default")]
    pub do_not_disrupt_for: Option<sim_kernel::SimDuration>,
    /// The annotation `controller.kubernetes.io/pod-deletion-cost`.
    #[serde(skip_serializing_if = "is_default")]
    pub deletion_cost: i32,
    /// The annotation `cluster-autoscaler.kubernetes.io/safe-to-evict`.
    #[serde(skip_serializing_if = "is_default")]
    pub safe_to_evict: Option<bool>,
    /// Whether the annotation `cluster-autoscaler.kubernetes.io/safe-to-evict` is `on-completion`.
    #[serde(skip_serializing_if = "is_default")]
    pub safe_to_evict_on_completion: bool,
    /// Whether the pods have a `restartPolicy` other than `Always`, although no Job owns them.
    #[serde(skip_serializing_if = "is_default")]
    pub runs_to_completion: bool,
    /// Whether the `podFailurePolicy` of the pods' Job ignores the condition `DisruptionTarget`.
    #[serde(skip_serializing_if = "is_default")]
    pub ignores_disruptions: bool,
    /// Whether the pods have neither a readiness probe nor a startup probe, and so are Ready once their containers run.
    #[serde(skip_serializing_if = "is_default")]
    pub lacks_readiness_probe: bool,
    /// Whether the pod has an `emptyDir` on disk or a `hostPath` that `safe-to-evict-local-volumes` does not list.
    #[serde(skip_serializing_if = "is_default")]
    pub has_local_storage: bool,
    /// What each pod writes to its node's root volume.
    #[serde(skip_serializing_if = "is_default")]
    pub ephemeral_storage: EphemeralStorage,
}

/// A pod's use of its node's root volume: logs, writable container layers and `emptyDir` volumes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct EphemeralStorage {
    /// The usage of a pod that has just started, in MiB.
    pub used_mib: u64,
    /// The growth of the usage, in MiB per hour.
    pub mib_per_hour: u64,
    /// The usage above which the kubelet evicts the pod, in MiB.
    pub limit_mib: Option<u64>,
}

impl EphemeralStorage {
    /// Returns whether a pod writes anything.
    pub(crate) fn is_used(&self) -> bool {
        self.used_mib > 0 || self.mib_per_hour > 0
    }
}

/// Returns whether a value equals its type's default. Serialization skips such values.
pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
