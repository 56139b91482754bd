//! The measured resource usage and request load of workloads, from Prometheus, `kubectl top` and the Metrics API.
//!
//! Each value is taken from a single [`Source`], so nothing is counted twice. An absent value means "not measured", not
//! zero.

mod kubectl_top;
mod reader;
mod readings;
mod requests;
mod snapshot;
mod unsupported_formats;
mod usage;

pub(crate) use kubectl_top::{is_top_output, is_top_pods_output, read_top, starts_with_timestamp};
pub(crate) use reader::Reader;
pub(crate) use readings::Reading;
use sim_kernel::SortedMap;
use std::fmt;
pub(crate) use unsupported_formats::unsupported_format_error;

/// The measurements of one or more files.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Metrics {
    /// The measured period. `None` if there are only point-in-time readings, such as from `kubectl top`.
    pub window: Option<Window>,
    /// Resource use by workload.
    pub workloads: SortedMap<NamespacedName, Usage>,
    /// The requests that each service receives from all callers. The key is a workload name for Istio and Linkerd, a
    /// Service name for ingress-nginx, and the `service.name` attribute for OpenTelemetry.
    pub services: SortedMap<NamespacedName, RequestMetrics>,
    /// The calls between pairs of `services`. The latency of a call is the one measured by the caller, if the metrics
    /// source provides it.
    pub service_calls: Vec<Edge>,
    /// The requests to each service that come from a gateway or from an unmeasured caller. These requests are not in
    /// `service_calls`. Empty if no metrics source identifies callers.
    pub external_requests: SortedMap<NamespacedName, RequestMetrics>,
    /// Requests to the Kubernetes API server.
    pub api_server_load: Vec<ApiLoad>,
    /// The peak rates at which CoreDNS receives and forwards queries.
    pub dns_per_s: [Option<f64>; 2],
    /// Warnings about gaps in the data that could change whether an objective is met.
    pub warnings: Vec<String>,
}

/// The namespace and name of a workload or service.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct NamespacedName {
    /// The namespace. `None` for `kubectl top` without `-A`, and for most OpenTelemetry metrics.
    pub namespace: Option<String>,
    pub name: String,
}

/// The time range that the metrics cover, in seconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Window {
    pub start: i64,
    pub end: i64,
    /// The averaging interval for peak values, in seconds. It is 300 unless the time range is short or the scrape
    /// interval is long.
    pub peak_interval_seconds: i64,
    /// The end time of the busiest interval of `peak_interval_seconds` seconds. The busiest interval has the highest
    /// request rate, or the highest CPU usage if requests were not measured.
    pub busiest_time: Option<i64>,
}

/// A time series over the measured window. Point-in-time readings, such as from `kubectl top`, have only a mean and a
/// peak.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Series {
    /// The mean of each interval, oldest first. All series of a window have the same intervals.
    pub values: Vec<Option<f64>>,
    /// The mean over the intervals that have data.
    pub mean: f64,
    /// The highest average over an interval of [`Window::peak_interval_seconds`] seconds. Two series may peak at
    /// different times.
    pub peak: f64,
    /// The value at [`Window::busiest_time`], which is the same moment for all series.
    pub at_busiest_time: Option<f64>,
}

/// The system that provides a measurement. If two sources measure the same thing, the one that is listed first here is
/// used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Source {
    Cadvisor,
    MetricsApi,
    KubectlTop,
    Istio,
    Linkerd,
    /// OpenTelemetry span metrics. They count spans, so the rates are too low if traces are sampled before they reach
    /// the collector.
    SpanMetrics,
    /// OpenTelemetry service graph metrics. Like span metrics, they are affected by trace sampling.
    ServiceGraph,
    /// An application's own HTTP metrics.
    Application,
    IngressNginx,
}

/// The resource use of a workload.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Usage {
    /// The source of the CPU and memory measurements.
    pub source: Source,
    /// `Deployment`, `StatefulSet` and so on. `None` if the workload was inferred from the names of its pods.
    pub kind: Option<String>,
    /// Cores in use by all pods together, sidecars included.
    pub cpu_cores: Option<Series>,
    /// The number of running pods over time.
    pub pods: Option<Series>,
    /// The fraction of CFS periods in which a container was throttled.
    pub throttled_fraction: Option<Series>,
    /// The working set of the largest pod, in bytes.
    pub pod_memory_bytes: Option<Series>,
    /// The mean CPU usage of each container in cores, summed over all pods. Empty if the source does not report
    /// individual containers.
    pub container_cpu_cores: SortedMap<String, f64>,
    /// The highest working set of each container in any pod, in bytes. Empty likewise.
    pub container_memory_bytes: SortedMap<String, f64>,
    /// The seconds from scheduling to readiness of each pod that started in the measured period, in ascending order.
    /// The source is kube-state-metrics.
    pub startup_seconds: Vec<f64>,
}

/// The rate, error fraction and latency of the requests to a service, or of the calls between two services.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct RequestMetrics {
    pub source: Source,
    /// Requests per second over time, including failed requests.
    pub rate: Series,
    /// The fraction of requests that failed in the measured period. A failure is a 5xx response, a missing response, or
    /// a span with an error.
    pub error_fraction: f64,
    /// The latency distribution over the whole measured period.
    pub latency: Option<Latency>,
}

/// A latency distribution.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Latency {
    /// The exact mean in seconds, from the histogram's sum and count.
    pub mean_seconds: Option<f64>,
    /// The histogram buckets in ascending order. Each is a finite upper bound in seconds and the fraction of requests
    /// at or below that bound. The last fraction is below 1 if some requests exceeded every bound.
    pub buckets: Vec<(f64, f64)>,
}

/// The calls from one service to another.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Edge {
    pub from: NamespacedName,
    pub to: NamespacedName,
    /// The `connection_type` label of OpenTelemetry's service graph metrics, if it is `database` or `messaging_system`.
    pub connection_type: Option<String>,
    pub requests: RequestMetrics,
}

/// The API requests with one verb, resource and scope, summed over the API servers that were scraped.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ApiLoad {
    /// The verb as the API server reports it: `GET`, `LIST`, `WATCH`, `PUT`, `POST`.
    pub verb: String,
    pub resource: String,
    /// The `scope` label of the API server's metrics: `resource`, `namespace` or `cluster`.
    pub scope: String,
    /// Requests per second over time.
    pub rate: Series,
    /// The mean latency; `None` for `WATCH` and `CONNECT`, which stay open.
    pub mean_latency_seconds: Option<f64>,
}

impl fmt::Display for NamespacedName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.namespace {
            Some(namespace) => write!(f, "{namespace}/{}", self.name),
            None => f.write_str(&self.name),
        }
    }
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Source::Cadvisor => "cAdvisor",
            Source::MetricsApi => "the Metrics API",
            Source::KubectlTop => "kubectl top",
            Source::Istio => "Istio",
            Source::Linkerd => "Linkerd",
            Source::SpanMetrics => "span metrics",
            Source::ServiceGraph => "the service graph",
            Source::Application => "application metrics",
            Source::IngressNginx => "ingress-nginx",
        })
    }
}

#[cfg(test)]
mod tests;
