//! Extracts request metrics from a saved Prometheus snapshot: the requests to each service, the calls between services,
//! and the external traffic.
//!
//! Several metrics sources, such as Istio and OpenTelemetry, can count the same request. The metrics of each service
//! and of each pair of services are taken from the first of [`SOURCES`] that has them.

use super::snapshot::{PrometheusSnapshot, Row, RowKey};
use super::{Edge, Latency, Metrics, NamespacedName, RequestMetrics, Series, Source};
use sim_kernel::{SortedMap, SortedSet};

/// The metrics sources with their names in the snapshot file, in order of preference. Mesh proxies count every request,
/// while spans may be sampled, an application may count only some of its routes, and ingress-nginx
/// sees only external requests.
const SOURCES: [(&str, Source); 11] = [
    ("istio", Source::Istio),
    ("istio-waypoint", Source::Istio),
    ("linkerd", Source::Linkerd),
    ("span-metrics", Source::SpanMetrics),
    ("service-graph", Source::ServiceGraph),
    ("http-otel", Source::Application),
    ("http-otel-legacy", Source::Application),
    ("http-micrometer", Source::Application),
    ("http-counter", Source::Application),
    ("http-histogram", Source::Application),
    ("ingress-nginx", Source::IngressNginx),
];

/// Requests that no known caller accounts for count as external traffic if they are at least this fraction of a
/// service's requests. A smaller fraction is noise, because callers and callees count requests slightly differently.
const EXTERNAL_FRACTION_MIN: f64 = 0.02;

/// Request metrics, with the fraction of the snapshot's time range for which they have data.
#[derive(Clone)]
struct MeasuredRequests {
    requests: RequestMetrics,
    time_fraction_with_data: f64,
}

/// The requests from one caller to a service. `connection_type` marks calls to a database or a messaging system.
struct Call {
    from: NamespacedName,
    connection_type: Option<String>,
    measured: MeasuredRequests,
}

/// Sets the requests of each service, the calls between services and the external requests in `metrics`.
pub(super) fn add_request_metrics(snapshot: &PrometheusSnapshot, metrics: &mut Metrics) {
    let names = NamespaceByName::from_snapshot(snapshot);
    let mut services: SortedMap<NamespacedName, MeasuredRequests> = SortedMap::new();
    for (id, source) in SOURCES {
        for (key, measured) in requests_of_source(snapshot, id, source) {
            services.entry(names.qualify(&key.name)).or_insert(measured);
        }
    }
    let mut calls = calls_by_destination(snapshot, &names);
    if calls.is_empty() {
        let entries = requests_of_source(snapshot, "ingress-nginx", Source::IngressNginx);
        metrics.external_requests =
            entries.map(|(key, measured)| (names.qualify(&key.name), measured.requests)).collect();
    } else {
        // A database, or a workload outside the service mesh, has no metrics of its own. Use the sum of the calls to
        // it.
        for (to, calls) in &calls {
            services.entry(to.clone()).or_insert_with(|| sum_calls(calls));
        }
        for (to, service) in &services {
            let mut calls = calls.remove(to).unwrap_or_default();
            calls.retain(|call| services.get(&call.from).is_some_and(|caller| caller.mean_rate_over_window() > 0.0));
            metrics
                .external_requests
                .extend(estimate_external_requests(service, &calls).map(|requests| (to.clone(), requests)));
            metrics.service_calls.extend(calls.into_iter().map(|call| Edge {
                requests: call.measured.averaged_over_caller_period(&services[&call.from]),
                from: call.from,
                to: to.clone(),
                connection_type: call.connection_type,
            }));
        }
    }
    metrics.services = services.into_iter().map(|(name, measured)| (name, measured.requests)).collect();
}

/// Maps a service name to its namespace, for metrics sources that do not report namespaces. The value is `None` if the
/// name occurs in several namespaces.
struct NamespaceByName<'s>(SortedMap<&'s str, Option<&'s String>>);

impl<'s> NamespaceByName<'s> {
    fn from_snapshot(snapshot: &'s PrometheusSnapshot) -> Self {
        let mut namespaces = SortedMap::new();
        let keys = SOURCES.iter().flat_map(|(id, _)| snapshot.rows(id, "requests").keys());
        for RowKey { name, .. } in keys.filter(|key| key.name.namespace.is_some()) {
            let known = namespaces.entry(name.name.as_str()).or_insert(name.namespace.as_ref());
            if *known != name.namespace.as_ref() {
                *known = None;
            }
        }
        NamespaceByName(namespaces)
    }

    fn qualify(&self, name: &NamespacedName) -> NamespacedName {
        let namespace = name.namespace.as_ref().or_else(|| self.0.get(name.name.as_str()).copied().flatten());
        NamespacedName { namespace: namespace.cloned(), name: name.name.clone() }
    }
}

fn calls_by_destination(
    snapshot: &PrometheusSnapshot,
    names: &NamespaceByName<'_>,
) -> SortedMap<NamespacedName, Vec<Call>> {
    let mut calls: SortedMap<NamespacedName, Vec<Call>> = SortedMap::new();
    let mut known = SortedSet::new();
    for (id, source) in SOURCES {
        let mut added = Vec::new();
        for (key, measured) in requests_of_source(snapshot, &format!("{id}-edges"), source) {
            let Some(from) = key.caller.as_ref().map(|from| names.qualify(from)) else { continue };
            let ends = (from, names.qualify(&key.name));
            if measured.mean_rate_over_window() > 0.0 && !known.contains(&ends) {
                let connection_type = matches!(key.extra_label.as_str(), "database" | "messaging_system")
                    .then(|| key.extra_label.clone());
                calls.entry(ends.1.clone()).or_default().push(Call { from: ends.0.clone(), connection_type, measured });
                added.push(ends);
            }
        }
        known.extend(added);
    }
    calls
}

fn requests_of_source<'s>(
    snapshot: &'s PrometheusSnapshot,
    id: &str,
    source: Source,
) -> impl Iterator<Item = (&'s RowKey, MeasuredRequests)> + use<'s> {
    let errors = snapshot.rows(id, "errors");
    let histogram = ["latencyBuckets", "latencySum", "latencyCount", "latencyNative"].map(|it| snapshot.rows(id, it));
    snapshot.rows(id, "requests").iter().map(move |(key, row)| {
        let failed = errors.get(key).map_or(0.0, Row::mean_over_window);
        let requests = RequestMetrics {
            source,
            rate: row.series.clone(),
            error_fraction: if failed > 0.0 { (failed / row.mean_over_window()).min(1.0) } else { 0.0 },
            latency: latency_from_histogram(histogram.map(|rows| rows.get(key))),
        };
        (key, MeasuredRequests { requests, time_fraction_with_data: row.time_fraction_with_data })
    })
}

/// Builds a latency distribution from the query results for a Prometheus histogram. A native histogram has a single
/// result row, which holds the buckets and stores the histogram's sum in its `mean` field.
fn latency_from_histogram([buckets, sum, count, native]: [Option<&Row>; 4]) -> Option<Latency> {
    let (buckets, sum, count) = match native {
        Some(_) if buckets.is_none() => (native, native, None),
        _ => (buckets, sum, count),
    };
    let buckets = buckets.map_or(&[][..], |row| &row.buckets);
    // Without the +Inf bucket, the other buckets cannot be converted to fractions.
    let all = buckets.last().filter(|(bound, rate)| bound.is_infinite() && *rate > 0.0).map(|&(_, rate)| rate);
    let count = count.map(Row::mean_over_window).or(all);
    let mean_seconds =
        sum.zip(count).map(|(sum, count)| sum.mean_over_window() / count).filter(|mean| mean.is_finite());
    let finite = buckets.iter().filter(|(bound, _)| bound.is_finite());
    let buckets: Vec<_> = finite.filter_map(|&(bound, rate)| Some((bound, rate / all?))).collect();
    (mean_seconds.is_some() || !buckets.is_empty()).then_some(Latency { mean_seconds, buckets })
}

impl MeasuredRequests {
    /// Returns the mean rate over the snapshot's whole time range, counting gaps in the data as zero.
    fn mean_rate_over_window(&self) -> f64 {
        self.requests.rate.mean * self.time_fraction_with_data
    }

    /// Returns the metrics of these calls, with the rate averaged over the time in which `caller` has data. Prometheus
    /// has no counter for a call until the first call is made. So if the caller has data for an interval and the calls
    /// have none, the call rate in that interval is zero.
    fn averaged_over_caller_period(self, caller: &MeasuredRequests) -> RequestMetrics {
        let (edge, callers) = (&self.requests.rate, &caller.requests.rate);
        let zero_at = |index: usize| callers.values.get(index)?.map(|_| 0.0);
        let rate = Series {
            values: edge.values.iter().enumerate().map(|(index, value)| value.or_else(|| zero_at(index))).collect(),
            mean: self.mean_rate_over_window() / self.time_fraction_with_data.max(caller.time_fraction_with_data),
            peak: edge.peak,
            at_busiest_time: edge.at_busiest_time.or(callers.at_busiest_time.map(|_| 0.0)),
        };
        RequestMetrics { rate, ..self.requests }
    }
}

/// Sums the calls from all callers of one service. `calls` must not be empty. The peak is the sum of the callers'
/// peaks, which is an upper bound. The latency is taken from the busiest caller.
fn sum_calls(calls: &[Call]) -> MeasuredRequests {
    let all_measured = || calls.iter().map(|call| &call.measured);
    let busiest = all_measured()
        .fold(&calls[0].measured, |a, b| if b.mean_rate_over_window() > a.mean_rate_over_window() { b } else { a });
    let total: f64 = all_measured().map(MeasuredRequests::mean_rate_over_window).sum();
    let coverage = all_measured().map(|measured| measured.time_fraction_with_data).fold(0.0, f64::max);
    let peak = all_measured().map(|measured| measured.requests.rate.peak).sum::<f64>();
    let rate = Series {
        values: (0..busiest.requests.rate.values.len()).map(|index| total_rate_at(calls, index)).collect(),
        mean: total / coverage,
        peak,
        at_busiest_time: total_rate_at_peak(calls),
    };
    let failed: f64 =
        all_measured().map(|measured| measured.mean_rate_over_window() * measured.requests.error_fraction).sum();
    MeasuredRequests {
        requests: RequestMetrics { rate, error_fraction: failed / total, ..busiest.requests.clone() },
        time_fraction_with_data: coverage,
    }
}

fn total_rate_at(calls: &[Call], index: usize) -> Option<f64> {
    calls.iter().filter_map(|call| *call.measured.requests.rate.values.get(index)?).reduce(|a, b| a + b)
}

fn total_rate_at_peak(calls: &[Call]) -> Option<f64> {
    calls.iter().filter_map(|call| call.measured.requests.rate.at_busiest_time).reduce(|a, b| a + b)
}

/// Returns a service's external requests, which are its total requests minus the `calls` from known callers.
fn estimate_external_requests(service: &MeasuredRequests, calls: &[Call]) -> Option<RequestMetrics> {
    let fraction = 1.0
        - calls.iter().map(|call| call.measured.mean_rate_over_window()).sum::<f64>() / service.mean_rate_over_window();
    if fraction.is_nan() || fraction < EXTERNAL_FRACTION_MIN {
        return None;
    }
    let all = &service.requests.rate;
    let less = |value: Option<f64>, called: Option<f64>| Some((value? - called.unwrap_or(0.0)).max(0.0));
    let values: Vec<_> =
        all.values.iter().enumerate().map(|(at, value)| less(*value, total_rate_at(calls, at))).collect();
    let at_peak = less(all.at_busiest_time, total_rate_at_peak(calls));
    // The snapshot has no peak for the difference of two series, so use the highest of several estimates.
    let called_peak: f64 = calls.iter().map(|call| call.measured.requests.rate.peak).sum();
    let estimates = values.iter().copied().chain([at_peak, Some(all.peak - called_peak)]).flatten();
    let peak = estimates.fold(all.peak * fraction, f64::max);
    Some(RequestMetrics {
        rate: Series { values, mean: all.mean * fraction, peak, at_busiest_time: at_peak },
        ..service.requests.clone()
    })
}
