//! The exporters that report request rates and latencies, such as Istio and ingress-nginx, and the queries for their
//! metrics.

use super::query::{EvaluationMode, KeyFields, Query, RANGE_PLACEHOLDER, label_replace};
use super::response::Labels;
use super::selector::Selector;
use super::workload_metrics::POD_NAME_PATTERNS;

/// The labels that differ when the same process is scraped twice, by two scrape jobs or by two Prometheus replicas.
const SCRAPER_LABELS: &str = "job, service, endpoint, container, prometheus, prometheus_replica, replica, __replica__, \
     receive_replica";
/// The `label_replace` pattern that captures a label's whole value. It does not match an unset label.
const WHOLE: &str = "(.+)";
const SECONDS_PER_MILLISECOND: f64 = 1e-3;

/// A request counter and its latency histogram.
#[derive(Clone, Debug)]
pub struct RequestMetric {
    /// The name of the metric's source in the saved file, such as `istio`.
    pub source_name: String,
    pub title: String,
    pub counter: String,
    pub label_matchers: String,
    /// The counters of failed requests. Each is paired with label matchers that apply in addition to `filter`.
    failure_counters: Vec<(String, &'static str)>,
    /// The name of the latency histogram without `_bucket`, and the factor that converts its values to seconds.
    histogram: Option<(String, f64)>,
    /// The labels to copy before aggregating, as `(target label, source label, pattern)`. A later copy takes precedence.
    label_copies: &'static [(&'static str, &'static str, &'static str)],
    fields: KeyFields,
}

/// A source of request metrics, such as Istio. `per_service` counts the requests that each service receives.
/// `per_call_edge` counts the calls between each pair of services, if the source identifies callers.
#[derive(Clone, Debug)]
pub struct RequestMetricSource {
    pub per_service: RequestMetric,
    pub per_call_edge: Option<RequestMetric>,
}

impl RequestMetric {
    fn new(id: &str, title: &str, counter: &str, filter: &str, fields: KeyFields) -> RequestMetric {
        let [id, title, counter, filter] = [id, title, counter, filter].map(str::to_owned);
        RequestMetric {
            source_name: id,
            title,
            counter,
            label_matchers: filter,
            failure_counters: Vec::new(),
            histogram: None,
            label_copies: &[],
            fields,
        }
    }

    fn with_failure_filter(mut self, filter: &'static str) -> RequestMetric {
        self.failure_counters.push((self.counter.clone(), filter));
        self
    }

    fn with_histogram(self, histogram: &str, seconds_per_unit: f64) -> RequestMetric {
        RequestMetric { histogram: Some((histogram.to_owned(), seconds_per_unit)), ..self }
    }

    /// Returns a copy of this metric that counts the calls between each caller and callee. `filter` and `fields`
    /// replace the metric's label matchers and key fields.
    fn grouped_by_caller(&self, filter: &str, fields: KeyFields) -> RequestMetric {
        let (id, title) = (format!("{}-edges", self.source_name), format!("{} call edges", self.title));
        RequestMetric { source_name: id, title, label_matchers: filter.to_owned(), fields, ..self.clone() }
    }
}

/// Returns the sources in the order in which the importer prefers them.
pub fn sources(span_metrics: Option<RequestMetric>) -> Vec<RequestMetricSource> {
    let spans = span_metrics.map(|services| RequestMetricSource { per_service: services, per_call_edge: None });
    let sidecars = istio("istio", "Istio", "destination", "source");
    let waypoints = istio("istio-waypoint", "Istio waypoint", "waypoint", "waypoint");
    let traces = spans.into_iter().chain([service_graph()]);
    [sidecars, waypoints, linkerd()].into_iter().chain(traces).chain(http_servers()).chain([ingress_nginx()]).collect()
}

/// Returns the metrics of Istio. Both the client's and the server's proxy report each call, so each query must select
/// one value of the `reporter` label. The query for requests per service selects `receiver`, and the query for calls
/// between services selects `sender`.
fn istio(id: &str, title: &str, receiver: &str, sender: &str) -> RequestMetricSource {
    const SERVICE: KeyFields =
        &[("namespace", &["destination_workload_namespace"]), ("name", &["destination_workload"])];
    const EDGE: KeyFields = &[
        ("fromNamespace", &["source_workload_namespace"]),
        ("from", &["source_workload"]),
        ("namespace", &["destination_workload_namespace", "destination_service_namespace"]),
        ("name", &["destination_workload", "destination_service_name"]),
    ];
    let services = RequestMetric::new(id, title, "istio_requests_total", &format!(r#"reporter="{receiver}""#), SERVICE)
        .with_failure_filter(r#"response_code=~"0|5..""#)
        // These are the gRPC status codes that OpenTelemetry's semantic conventions count as server errors.
        .with_failure_filter(r#"grpc_response_status=~"2|4|12|13|14|15""#)
        .with_histogram("istio_request_duration_milliseconds", SECONDS_PER_MILLISECOND);
    RequestMetricSource {
        per_call_edge: Some(services.grouped_by_caller(&format!(r#"reporter="{sender}""#), EDGE)),
        per_service: services,
    }
}

fn linkerd() -> RequestMetricSource {
    const OWNERS: &[&str] = &["deployment", "statefulset", "daemonset", "cronjob"];
    const SERVICE: KeyFields = &[("namespace", &["namespace"]), ("name", OWNERS)];
    const EDGE: KeyFields = &[
        ("fromNamespace", &["namespace"]),
        ("from", OWNERS),
        ("namespace", &["dst_namespace"]),
        ("name", &["dst_deployment", "dst_statefulset", "dst_daemonset", "dst_service"]),
    ];
    // Exclude Prometheus's scrapes of the proxy's admin port, and the kubelet's probes.
    let inbound = r#"direction="inbound",target_port!="4191",authz_name!="probe",route_name!="probe""#;
    let services = RequestMetric::new("linkerd", "Linkerd", "response_total", inbound, SERVICE)
        .with_failure_filter(r#"classification="failure""#)
        .with_histogram("response_latency_ms", SECONDS_PER_MILLISECOND);
    RequestMetricSource {
        per_call_edge: Some(services.grouped_by_caller(r#"direction="outbound""#, EDGE)),
        per_service: services,
    }
}

fn service_graph() -> RequestMetricSource {
    const EDGE: KeyFields = &[("from", &["client"]), ("name", &["server"]), ("detail", &["connection_type"])];
    const SERVICE: KeyFields = &[("name", &["server"])];
    let services = RequestMetric {
        failure_counters: vec![("traces_service_graph_request_failed_total".to_owned(), "")],
        ..RequestMetric::new("service-graph", "service graph", "traces_service_graph_request_total", "", SERVICE)
    };
    let edges = services.grouped_by_caller("", EDGE).with_histogram("traces_service_graph_request_client_seconds", 1.0);
    RequestMetricSource {
        per_service: services.with_histogram("traces_service_graph_request_server_seconds", 1.0),
        per_call_edge: Some(edges),
    }
}

/// Returns the HTTP metrics that applications export themselves. They do not identify callers.
///
/// Sources: OpenTelemetry's semantic conventions for HTTP metrics, from 1.21 and before; Micrometer's
/// `http.server.requests`; and the names in Prometheus's guide to metric naming.
fn http_servers() -> [RequestMetricSource; 5] {
    const OTEL: &[&str] = &[r#"http_response_status_code=~"5..""#, r#"http_status_code=~"5..""#];
    const OTHERS: &[&str] = &[r#"status=~"5..""#, r#"code=~"5..""#, r#"status_code=~"5..""#];
    const DURATION: &str = "http_request_duration_seconds";
    let metrics = [
        ("http-otel", None, "http_server_request_duration_seconds", 1.0, OTEL),
        ("http-otel-legacy", None, "http_server_duration_milliseconds", SECONDS_PER_MILLISECOND, OTEL),
        ("http-micrometer", None, "http_server_requests_seconds", 1.0, OTHERS),
        ("http-counter", Some("http_requests_total"), DURATION, 1.0, OTHERS),
        ("http-histogram", None, DURATION, 1.0, OTHERS),
    ];
    metrics.map(|(id, counter, histogram, unit, failures)| {
        let counter = counter.map_or_else(|| format!("{histogram}_count"), str::to_owned);
        let metric = http_server_metric(id, &counter).with_histogram(histogram, unit);
        let per_service = failures.iter().copied().fold(metric, RequestMetric::with_failure_filter);
        RequestMetricSource { per_service, per_call_edge: None }
    })
}

fn http_server_metric(id: &str, counter: &str) -> RequestMetric {
    const SERVICE: KeyFields = &[("namespace", &["serving_namespace"]), ("name", &["serving_workload"])];
    const PROBES: &str = "(?i)(.*/)?(health|healthz|healthcheck|ready|readyz|livez|ping|metrics|actuator)(/.*)?";
    // A scraped series has the labels of its pod. A series that came through OTLP has the job `NAMESPACE/SERVICE` or
    // `SERVICE`. If a collector exports the series, the labels `pod` and `namespace` identify the collector, so an
    // empty capture group clears them.
    const LABEL_COPIES: &[(&str, &str, &str)] = &[
        ("serving_pod", "kubernetes_pod_name", WHOLE),
        ("serving_pod", "pod", WHOLE),
        ("serving_workload", "job", WHOLE),
        ("serving_workload", "service", WHOLE),
        ("serving_workload", "serving_pod", POD_NAME_PATTERNS[0]),
        ("serving_workload", "serving_pod", POD_NAME_PATTERNS[1]),
        ("serving_workload", "serving_pod", POD_NAME_PATTERNS[2]),
        ("serving_workload", "exported_job", "(?:.*/)?(.+)"),
        ("serving_workload", "service_name", WHOLE),
        ("serving_workload", "k8s_statefulset_name", WHOLE),
        ("serving_workload", "k8s_deployment_name", WHOLE),
        ("serving_workload", "serving_workload", ".*/(.+)"),
        ("serving_namespace", "kubernetes_namespace", WHOLE),
        ("serving_namespace", "namespace", WHOLE),
        ("serving_namespace", "exported_job", "().+"),
        ("serving_namespace", "k8s_namespace_name", WHOLE),
    ];
    let filter = ["http_route", "uri", "handler", "route", "path"].map(|label| format!(r#"{label}!~"{PROBES}""#));
    let title = format!("applications ({})", counter.trim_end_matches("_count"));
    RequestMetric { label_copies: LABEL_COPIES, ..RequestMetric::new(id, &title, counter, &filter.join(","), SERVICE) }
}

fn ingress_nginx() -> RequestMetricSource {
    const BACKEND: KeyFields = &[("namespace", &["backend_namespace"]), ("name", &["backend"])];
    let services =
        RequestMetric::new("ingress-nginx", "ingress-nginx", "nginx_ingress_controller_requests", "", BACKEND)
            .with_failure_filter(r#"status=~"5..""#)
            .with_histogram("nginx_ingress_controller_response_duration_seconds", 1.0);
    // Without `honor_labels`, the labels `namespace` and `service` identify the controller, and Prometheus renames the
    // backend's labels with the prefix `exported_`. Copy the `exported_` labels last, so that they take precedence if
    // they exist.
    let copies = &[
        ("backend_namespace", "namespace", WHOLE),
        ("backend_namespace", "exported_namespace", WHOLE),
        ("backend", "service", WHOLE),
        ("backend", "exported_service", WHOLE),
    ];
    RequestMetricSource { per_service: RequestMetric { label_copies: copies, ..services }, per_call_edge: None }
}

pub fn api_server_metric() -> RequestMetric {
    const FIELDS: KeyFields = &[("name", &["resource"]), ("detail", &["verb"]), ("scope", &["scope"])];
    RequestMetric::new(API_SERVER_SOURCE, "API server", "apiserver_request_total", "", FIELDS)
        .with_histogram("apiserver_request_duration_seconds", 1.0)
}

pub const API_SERVER_SOURCE: &str = "api-server";
const SERVER_SPAN_MATCHER: &str = r#"span_kind="SPAN_KIND_SERVER""#;

/// Returns the query that discovers the names of OpenTelemetry's span metrics, and the series selector of that query.
/// The names vary, because their prefix and unit are configurable.
///
/// The query adds the label `collector` to each series that has a `service_name` label. This identifies the producer:
/// the OpenTelemetry Collector sets `service_name`, and Tempo does not.
pub fn span_metric_names_query(selector: &Selector) -> (String, String) {
    let names = r#"__name__=~"(.+_)?(calls(_total)?|(duration|latency)(_milliseconds|_seconds)?(_count)?)""#;
    let series = selector.series_selector("", &format!("{names},{SERVER_SPAN_MATCHER}"));
    let marked = format!(r#"label_replace({series}, "collector", "true", "service_name", ".+")"#);
    (format!("count by (__name__, collector) ({marked})"), series)
}

/// Chooses the request counter and the latency histogram among the span metrics in `found`. `found` holds the results
/// of [`span_metric_names_query`], with the preferred ones first. If nothing matches, the default names of
/// OpenTelemetry's `spanmetrics` connector are used.
pub fn select_span_metric(found: &[&Labels]) -> RequestMetric {
    const SERVICE: KeyFields = &[("namespace", &["k8s_namespace_name"]), ("name", &["traced_service"])];
    const PROBES: &str =
        "(?i)(.*[ /])?(grpc.health.v1.Health/.+|health|healthz|healthcheck|ready|readyz|livez|metrics)";
    let names =
        || found.iter().filter_map(|labels| Some((labels.get("__name__")?.as_str(), labels.contains_key("collector"))));
    let calls = names().find_map(|(name, _)| Some((name, name.trim_end_matches("_total").strip_suffix("calls")?)));
    let (counter, prefix) = calls.unwrap_or(("traces_span_metrics_calls_total", "traces_span_metrics_"));
    let histogram = names().find_map(|(name, is_collector)| {
        let base = name.trim_end_matches("_count");
        let unit = match base.strip_prefix(prefix)? {
            "duration_seconds" | "latency_seconds" => 1.0,
            "latency" if !is_collector => 1.0,
            "duration_milliseconds" | "latency_milliseconds" | "duration" | "latency" => SECONDS_PER_MILLISECOND,
            _ => return None,
        };
        Some((base.to_owned(), unit))
    });
    let filter = format!(r#"{SERVER_SPAN_MATCHER},span_name!~"{PROBES}",operation!~"{PROBES}""#);
    RequestMetric {
        histogram: histogram.or_else(|| Some((format!("{prefix}duration_milliseconds"), SECONDS_PER_MILLISECOND))),
        label_copies: &[("traced_service", "service", WHOLE), ("traced_service", "service_name", WHOLE)],
        ..RequestMetric::new("span-metrics", "span metrics", counter, &filter, SERVICE)
            .with_failure_filter(r#"status_code="STATUS_CODE_ERROR""#)
    }
}

/// Builds the queries for one request metric.
pub struct RequestQueryBuilder<'s> {
    pub metric: &'s RequestMetric,
    pub selector: &'s Selector,
    /// The range to use in PromQL's `rate`, in seconds.
    pub rate_range: i64,
}

impl RequestQueryBuilder<'_> {
    pub fn request_rate_query(&self) -> Query {
        let series = self.selector.series_selector(&self.metric.counter, &self.metric.label_matchers);
        self.query("requests", "requests", EvaluationMode::TimeSeries, self.deduplicated_sum(&rate(&series)), series)
    }

    pub fn error_rate_query(&self) -> Option<Query> {
        let series = self.metric.failure_counters.iter().map(|(counter, filter)| {
            let filters = [self.metric.label_matchers.as_str(), filter];
            self.selector.series_selector(counter, filters.join(",").trim_matches(','))
        });
        let series: Vec<String> = series.collect();
        let rates: Vec<String> = series.iter().map(|series| rate(series)).collect();
        let text = self.deduplicated_sum(&rates.join(" or "));
        Some(self.query("errors", "failed requests", EvaluationMode::WindowMean, text, series.into_iter().next()?))
    }

    /// Returns the queries for the count, sum and buckets of a classic histogram. These queries need no deduplication:
    /// scraping a target twice doubles all three values, and only their ratios are used.
    pub fn classic_histogram_queries(&self) -> Vec<Query> {
        let parts = [("Count", "_count"), ("Sum", "_sum"), ("Buckets", "_bucket")];
        // Skip the buckets of the API server's histogram. They can be hundreds of thousands of series, and the importer
        // uses only the API server's mean latency.
        let parts =
            parts.into_iter().filter(|(part, _)| *part != "Buckets" || self.metric.source_name != API_SERVER_SOURCE);
        parts.filter_map(|(part, suffix)| self.histogram_query(part, suffix)).collect()
    }

    pub fn native_histogram_query(&self) -> Option<Query> {
        self.histogram_query("Native", "").filter(|_| self.metric.source_name != API_SERVER_SOURCE)
    }

    fn histogram_query(&self, part: &str, suffix: &str) -> Option<Query> {
        let (name, unit) = self.metric.histogram.as_ref()?;
        let series = self.selector.series_selector(&format!("{name}{suffix}"), &self.metric.label_matchers);
        let bound = if suffix == "_bucket" { ", le" } else { "" };
        let text = format!("sum by ({}{bound}) ({})", self.grouping_labels(), self.with_label_copies(&rate(&series)));
        let query = self.query(&format!("latency{part}"), "latency", EvaluationMode::WindowMean, text, series);
        Some(Query { seconds_per_unit: (suffix != "_count").then_some(*unit), ..query })
    }

    fn query(
        &self,
        metric: &str,
        title: &str,
        evaluation: EvaluationMode,
        text: String,
        series_selector: String,
    ) -> Query {
        Query {
            source: self.metric.source_name.clone(),
            metric: metric.to_owned(),
            title: format!("{title} of {}", self.metric.title),
            series_selector,
            promql_template: text,
            evaluation,
            key_fields: self.metric.fields,
            rate_range: self.rate_range,
            seconds_per_unit: None,
        }
    }

    /// Returns PromQL that sums `rates`, and counts a host only once even if several scrape jobs or Prometheus replicas
    /// scrape it. The query has three steps:
    ///
    /// 1. Sum the series of each host separately for each scraper.
    /// 2. Take the maximum over the scrapers of each host.
    /// 3. Sum over the hosts.
    ///
    /// This also works with labels that the user has added, and with a sharded Prometheus.
    fn deduplicated_sum(&self, rates: &str) -> String {
        let (labels, hosts) = (
            self.grouping_labels(),
            label_replace(&self.with_label_copies(rates), "scraped", "instance", "(.*?)(:[0-9]+)?"),
        );
        format!(
            "sum by ({labels}) (max by ({labels}, scraped) (sum by ({labels}, scraped, {SCRAPER_LABELS}) ({hosts})))"
        )
    }

    fn with_label_copies(&self, inner: &str) -> String {
        self.metric
            .label_copies
            .iter()
            .fold(inner.to_owned(), |inner, (target, label, pattern)| label_replace(&inner, target, label, pattern))
    }

    fn grouping_labels(&self) -> String {
        self.metric.fields.iter().flat_map(|(_, labels)| labels.iter().copied()).collect::<Vec<_>>().join(", ")
    }
}

fn rate(series: &str) -> String {
    format!("rate({series}[{RANGE_PLACEHOLDER}])")
}
