//! Settings for how many metrics a run collects. A study, such as `ekssim size`, reads only a few metrics from each of
//! many runs. It saves time by not collecting the others.

/// The only time series that every run keeps, because `ekssim size` reports its peak.
const PENDING_PODS_SERIES: &str = "pods.pending";

/// The metrics and time series that a run collects. The choice affects neither the simulated events nor the value of
/// any collected metric.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Collection {
    /// All metrics and time series.
    #[default]
    Everything,
    /// All metrics, but only the time series `pods.pending`.
    Metrics,
    /// Like `Metrics`, but without the latency percentiles of the API and etcd. These percentiles are expensive,
    /// because each request updates several histograms. Of [`crate::measures::requests`], runs report only the share of
    /// attempts, the metrics of stated traffic, and the time that services are down and lose.
    MetricsWithoutApiLatency,
    /// Like `Metrics`, for a study that reads no cost. Its runs do not simulate a whole day to price a traffic curve, so
    /// their monthly costs are those of the run's own load.
    MetricsWithoutDailyCost,
    /// Without both the latency percentiles and the price of a whole day.
    MetricsWithoutApiLatencyOrDailyCost,
}

impl Collection {
    /// Returns the cheapest setting that still collects all of `metrics`.
    pub fn for_metrics<'m>(metrics: impl IntoIterator<Item = &'m str>) -> Collection {
        match metrics.into_iter().any(is_api_latency_metric) {
            true => Collection::Metrics,
            false => Collection::MetricsWithoutApiLatency,
        }
    }

    /// Like [`Collection::for_metrics`], for a study that shows no price besides them.
    pub fn for_only<'m>(metrics: impl IntoIterator<Item = &'m str> + Clone) -> Collection {
        match Collection::for_metrics(metrics.clone()) {
            collection if metrics.into_iter().any(|metric| metric.starts_with("cost.")) => collection,
            Collection::Metrics => Collection::MetricsWithoutDailyCost,
            _ => Collection::MetricsWithoutApiLatencyOrDailyCost,
        }
    }

    pub(crate) fn collects_api_latency(self) -> bool {
        !matches!(self, Collection::MetricsWithoutApiLatency | Collection::MetricsWithoutApiLatencyOrDailyCost)
    }

    pub(crate) fn prices_whole_day(self) -> bool {
        !matches!(self, Collection::MetricsWithoutDailyCost | Collection::MetricsWithoutApiLatencyOrDailyCost)
    }

    pub(crate) fn collects_series(self, name: &str) -> bool {
        self == Collection::Everything || name == PENDING_PODS_SERIES
    }
}

/// Whether a metric is a latency percentile of API requests, watch events, etcd requests or the users of a service, or needs their latencies.
pub(crate) fn is_api_latency_metric(metric: &str) -> bool {
    let prefixes = [
        "api.latency.",
        "api.queue_wait.",
        "api.watch_lag.",
        "etcd.write.",
        "etcd.read.",
        "slo.",
        "api.time_",
        "api.served_",
    ];
    prefixes.into_iter().any(|prefix| metric.starts_with(prefix))
        || metric.starts_with("client.") && [".latency.p", ".time_", ".served_"].iter().any(|it| metric.contains(it))
        || metric.starts_with("service.")
            && [".user_latency.p", ".time_slow", ".served"].iter().any(|it| metric.contains(it))
}
