//! HorizontalPodAutoscalers.

use super::is_default;
use crate::plan::HpaSettings;
use serde::{Deserialize, Serialize};
use sim_kernel::SimDuration;

/// The shortest history that gives a value. A run has none at its start, and the mean of a few seconds is mostly noise.
pub(crate) const LOAD_HISTORY_MIN: SimDuration = SimDuration::from_secs(30);

/// The CPU initialization period of a new pod. During this period, the HPA uses the pod's CPU usage only if the pod was
/// Ready throughout the metric's measurement window. Source: the default of kube-controller-manager's
/// `--horizontal-pod-autoscaler-cpu-initialization-period`.
pub(crate) const CPU_INITIALIZATION_PERIOD: SimDuration = SimDuration::from_mins(5);

/// A HorizontalPodAutoscaler. If the plan has [`HpaSettings`] for the same workload, this object overrides them.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct HorizontalPodAutoscaler {
    /// The file and line that define the autoscaler, such as `web.yaml:12`.
    pub source: String,
    /// The Deployment or StatefulSet to scale, as `namespace/name`.
    pub workload: String,
    /// The minimum number of replicas (`minReplicas`).
    pub min_replicas: u32,
    /// The maximum number of replicas (`maxReplicas`).
    pub max_replicas: u32,
    /// The metrics. The autoscaler computes a replica count for each metric and uses the highest count.
    pub metrics: Vec<Metric>,
    /// `behavior`. An empty `behavior` is not the same as `None`: the HPA controller uses a different algorithm
    /// whenever the field is present.
    #[serde(skip_serializing_if = "is_default")]
    pub behavior: Option<ScalingBehavior>,
}

/// A metric and its target.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Metric {
    /// A metric of type `Resource` or `ContainerResource`.
    Resource {
        /// CPU or memory.
        resource: MetricResource,
        /// The container; `None` for the whole pod.
        container: Option<String>,
        /// The target for the mean usage.
        target: MetricTarget,
    },
    /// A custom or external metric with this name, of which it is not known what it follows. The autoscaler treats it as
    /// unavailable.
    Other(String),
    /// A custom or external metric that follows the requests to the workload.
    Load(LoadMetric),
    /// A metric with this name that has no values in the real cluster either.
    Failed(String),
}

/// A custom or external metric that follows the requests to the autoscaler's workload.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct LoadMetric {
    /// The metric's name.
    pub name: String,
    /// What it measures.
    pub signal: LoadSignal,
    /// Whether `signal` is guessed from the name.
    pub is_guessed: bool,
    /// The target, above zero, in the unit of `signal`.
    pub target: f64,
    /// What the target applies to.
    pub target_kind: LoadTargetKind,
    /// The time over which the metric is averaged.
    pub window: SimDuration,
    /// The time by which the end of the window lags behind.
    #[serde(skip_serializing_if = "super::is_default")]
    pub delay: SimDuration,
    /// The time between two new values; zero if each sync of the HPA gets one.
    #[serde(skip_serializing_if = "super::is_default")]
    pub interval: SimDuration,
    /// The workloads that must all be up for the metric to have a value, as `namespace/name`.
    pub served_by: Vec<String>,
}

/// What a [`LoadMetric`] measures.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum LoadSignal {
    /// The requests that the pods accept per second.
    #[default]
    RequestRate,
    /// The workers that serve a request.
    BusyWorkers,
    /// The requests that wait for a worker.
    QueueLength,
    /// The requests that are served or wait.
    RequestsInFlight,
}

impl LoadSignal {
    /// Every signal.
    pub const ALL: &[LoadSignal] = &[Self::RequestRate, Self::BusyWorkers, Self::QueueLength, Self::RequestsInFlight];

    /// Returns the name in scenario files.
    pub fn name(self) -> &'static str {
        match self {
            Self::RequestRate => "request-rate",
            Self::BusyWorkers => "busy-workers",
            Self::QueueLength => "queue-length",
            Self::RequestsInFlight => "requests-in-flight",
        }
    }
}

/// What the target of a [`LoadMetric`] applies to. The HPA has a formula for each.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum LoadTargetKind {
    /// The mean of the pods that report a metric of type `Pods`.
    #[default]
    Pods,
    /// An `Object` or `External` metric, divided by the replicas.
    AverageValue,
    /// An `Object` or `External` metric as it is.
    Value,
}

/// A resource that metrics-server measures.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum MetricResource {
    /// CPU, in millicores.
    Cpu,
    /// Memory, in MiB.
    Memory,
}

/// The target value of a resource metric. It must be above zero.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum MetricTarget {
    /// The mean usage, as a percentage of the resource request.
    Utilization(f64),
    /// The mean usage per pod, in millicores for CPU and in MiB for memory.
    AverageValue(u64),
}

/// The reason why an autoscaler cannot compute a metric.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum MetricProblem {
    /// The metric has a utilization target, but a container has no request for the resource. The field names that
    /// container, or is `None` if no container of the pod has a request.
    NoRequest(Option<String>),
    /// The pod has no container of this name.
    NoContainer(String),
    /// The metric is not the resource usage of the pod or of its main container.
    NotSimulated,
}

/// The scaling rates and stabilization windows of an autoscaler.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ScalingBehavior {
    /// The rules for adding replicas (`scaleUp`).
    pub scale_up: ScalingRules,
    /// The rules for removing replicas (`scaleDown`).
    pub scale_down: ScalingRules,
}

/// The rules for scaling up or for scaling down. An unset field takes its value from the Kubernetes defaults or from
/// the `hpa.*` parameters.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ScalingRules {
    /// The period in which past recommendations still limit scaling (`stabilizationWindowSeconds`).
    pub stabilization_window: Option<SimDuration>,
    /// The rule for choosing among the policies (`selectPolicy`).
    pub select_policy: SelectPolicy,
    /// The limits on the change in replicas per period (`policies`).
    pub policies: Vec<ScalingPolicy>,
    /// The deviation of a metric that causes no scaling (`tolerance`), as a fraction of the target.
    pub tolerance: Option<f64>,
}

/// The rule that selects among several scaling policies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum SelectPolicy {
    /// The policy that allows the largest change.
    #[default]
    Max,
    /// The policy that allows the smallest change.
    Min,
    /// No policy: the autoscaler does not scale in this direction.
    Disabled,
}

/// A limit on how much the replica count may change within a period.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum ScalingPolicy {
    /// The replica count may change by this number of pods per period.
    Pods(u32, SimDuration),
    /// The replica count may change by this percentage per period, relative to the count at the start of the period.
    Percent(u32, SimDuration),
}

impl From<HpaSettings> for HorizontalPodAutoscaler {
    /// Converts [`HpaSettings`] to a HorizontalPodAutoscaler with a CPU target. The `workload` field stays empty.
    fn from(settings: HpaSettings) -> Self {
        // Rounding removes the floating-point error, so that a target of 0.55 is exactly 55 %.
        let target = MetricTarget::Utilization((settings.target * 1e8).round() / 1e6);
        HorizontalPodAutoscaler {
            min_replicas: settings.min,
            max_replicas: settings.max,
            metrics: vec![Metric::Resource { resource: MetricResource::Cpu, container: None, target }],
            ..HorizontalPodAutoscaler::default()
        }
    }
}

impl HorizontalPodAutoscaler {
    /// Returns the metrics that follow the workload's requests.
    pub(crate) fn load_metrics(&self) -> impl Iterator<Item = &LoadMetric> {
        self.metrics.iter().filter_map(|metric| if let Metric::Load(load) = metric { Some(load) } else { None })
    }
}

impl MetricResource {
    /// Returns the resource name in Kubernetes.
    pub fn name(self) -> &'static str {
        match self {
            MetricResource::Cpu => "cpu",
            MetricResource::Memory => "memory",
        }
    }
}
