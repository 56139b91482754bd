//! How much a run collects. Studies read a few metrics of many runs, and draw no run over time.

/// The one time series that every run keeps: `size` quotes its peak.
const PENDING_PODS: &str = "pods.pending";

/// What the record of a run holds. This changes no event, and the value of no metric that is collected.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Collection {
    /// All metrics and time series.
    #[default]
    Everything,
    /// All metrics, and of the time series only `pods.pending`.
    Metrics,
    /// The same, but latency percentiles of the API and of etcd have no value. They cost several histograms per request.
    MetricsWithoutApiLatency,
}

impl Collection {
    /// The least that gives these metrics their values.
    pub fn for_metrics<'m>(metrics: impl IntoIterator<Item = &'m str>) -> Collection {
        match metrics.into_iter().any(is_api_latency) {
            true => Collection::Metrics,
            false => Collection::MetricsWithoutApiLatency,
        }
    }

    pub(crate) fn has_api_latency(self) -> bool {
        self != Collection::MetricsWithoutApiLatency
    }

    pub(crate) fn has_series(self, name: &str) -> bool {
        self == Collection::Everything || name == PENDING_PODS
    }
}

/// Whether a metric is a latency percentile of API requests, of their watches or of etcd.
pub(crate) fn is_api_latency(metric: &str) -> bool {
    let families = ["api.latency.", "api.queue_wait.", "api.watch_lag.", "etcd.write.", "etcd.read.", "slo."];
    families.into_iter().any(|family| metric.starts_with(family))
        || metric.starts_with("client.") && metric.ends_with(".latency.p99")
}
