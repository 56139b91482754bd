//! Parses `prometheus.json`, which `ekssim snapshot --prometheus` writes. `docs/guides/measured-load.md` describes
//! its fields.
//!
//! A validation error is recorded on the YAML node of the invalid value. The import later reports the error with its
//! line and field path.

use super::{NamespacedName, Series, Window};
use crate::text::yaml::Node;
use sim_kernel::SortedMap;

/// The newest supported version of the `prometheus.json` format.
const VERSION: u64 = 1;
/// The latest accepted timestamp: the year 10000, in seconds since 1970.
const TIMESTAMP_MAX: u64 = 253_402_300_800;
/// The largest accepted metric value: far beyond any measurement, and small enough that sums stay finite.
const VALUE_MAX: f64 = 1e18;

const SOURCES: &[&str] = &[
    "cadvisor",
    "kube-state-metrics",
    "istio",
    "istio-edges",
    "istio-waypoint",
    "istio-waypoint-edges",
    "linkerd",
    "linkerd-edges",
    "span-metrics",
    "service-graph",
    "service-graph-edges",
    "http-otel",
    "http-otel-legacy",
    "http-micrometer",
    "http-counter",
    "http-histogram",
    "ingress-nginx",
    "api-server",
    "coredns",
];
const METRIC_NAMES: &[&str] = &[
    "survey",
    "cpu",
    "containerCpu",
    "pods",
    "memory",
    "throttling",
    "owners",
    "startup",
    "requests",
    "errors",
    "latencyCount",
    "latencySum",
    "latencyBuckets",
    "latencyNative",
    "queries",
    "forwarded",
];

/// The parsed content of `prometheus.json`.
#[derive(Debug)]
pub(super) struct PrometheusSnapshot {
    pub window: Window,
    pub warnings: Vec<String>,
    /// The result rows of each query, by source and metric.
    query_results: SortedMap<(String, String), Rows>,
}

pub(super) type Rows = SortedMap<RowKey, Row>;

/// The labels that identify a result row.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RowKey {
    pub name: NamespacedName,
    pub caller: Option<NamespacedName>,
    /// A label whose meaning depends on the query: a container name, a workload kind, a connection type or an API verb.
    pub extra_label: String,
    /// The `scope` label of the API server's request metrics.
    pub scope: String,
}

/// One time series of a query result. Durations are in seconds.
#[derive(Clone, Debug, Default)]
pub(super) struct Row {
    pub series: Series,
    /// The fraction of the snapshot's time range in which the series has data.
    pub time_fraction_with_data: f64,
    /// The histogram buckets in ascending order. Each is an upper bound and the rate of requests at or below that
    /// bound.
    pub buckets: Vec<(f64, f64)>,
}

impl Row {
    /// Returns the mean over the whole window, counting gaps as zero.
    pub fn mean_over_window(&self) -> f64 {
        self.series.mean * self.time_fraction_with_data
    }
}

impl PrometheusSnapshot {
    /// Reads a snapshot. Returns `None` if it is invalid.
    pub fn read(object: &Node) -> Option<PrometheusSnapshot> {
        let version = required_field(object, "version")?;
        if version.checked_count()? != VERSION {
            version.reject_with_hint(&format!("version {VERSION}"), "; upgrade ekssim, or take the snapshot again");
            return None;
        }
        let window = read_window(required_field(object, "window")?)?;
        let warnings = list_items(object, "warnings").filter_map(Node::checked_text).map(str::to_owned).collect();
        required_field(object, "queries")?;
        let query_results = list_items(object, "queries").filter_map(read_query_result).collect();
        Some(PrometheusSnapshot { window, warnings, query_results })
    }

    pub fn rows(&self, source: &str, metric: &str) -> &Rows {
        static NONE: Rows = Rows::new();
        self.query_results.get(&(source.to_owned(), metric.to_owned())).unwrap_or(&NONE)
    }
}

pub(super) fn required_field<'n>(node: &'n Node, key: &str) -> Option<&'n Node> {
    let value = node.get(key).map(|entry| &entry.node);
    if value.is_none() {
        node.reject_with_message(format!("missing required field {key}"));
    }
    value
}

pub(super) fn list_items<'n>(node: &'n Node, key: &str) -> impl Iterator<Item = &'n Node> + use<'n> {
    node.get(key).into_iter().flat_map(|entry| entry.node.items()).map(|(_, item)| item)
}

pub(super) fn non_empty_text_field<'n>(node: &'n Node, key: &str) -> Option<&'n str> {
    node.get(key)?.node.checked_text().filter(|text| !text.is_empty())
}

fn read_window(node: &Node) -> Option<Window> {
    let seconds = |value: &Node| {
        let seconds = Some(value.checked_count()?).filter(|seconds| (1..TIMESTAMP_MAX).contains(seconds));
        if seconds.is_none() {
            value.reject("a positive number of seconds");
        }
        seconds.map(|seconds| seconds as i64)
    };
    let field = |key| seconds(required_field(node, key)?);
    let peak_at = node.get("peakAt").and_then(|entry| seconds(&entry.node));
    let (start, end) = (field("start")?, field("end")?);
    if end <= start {
        required_field(node, "end")?.reject("a time after start");
        return None;
    }
    Some(Window { start, end, peak_interval_seconds: field("resolution")?, busiest_time: peak_at })
}

fn read_query_result(query: &Node) -> Option<((String, String), Rows)> {
    let name = |key, allowed| required_field(query, key)?.checked_one_of(allowed).map(str::to_owned);
    let unit = read_number_field(query, "secondsPerUnit").unwrap_or(1.0);
    let rows = list_items(query, "result").filter_map(|node| Some((read_row_key(node), read_row(node, unit)?)));
    Some(((name("source", SOURCES)?, name("measure", METRIC_NAMES)?), rows.collect()))
}

fn read_row_key(node: &Node) -> RowKey {
    let owned = |key| non_empty_text_field(node, key).map(str::to_owned);
    RowKey {
        name: NamespacedName { namespace: owned("namespace"), name: owned("name").unwrap_or_default() },
        caller: owned("from").map(|name| NamespacedName { namespace: owned("fromNamespace"), name }),
        extra_label: owned("detail").unwrap_or_default(),
        scope: owned("scope").unwrap_or_default(),
    }
}

fn read_row(node: &Node, unit: f64) -> Option<Row> {
    required_field(node, "mean")?;
    let mean = read_number_field(node, "mean")? * unit;
    let values = parse_word_list(node, "values", "numbers of 0 or more, and _ for a gap", |word| match word {
        "_" => Some(None),
        _ => parse_metric_value(word).map(Some),
    });
    let buckets = parse_word_list(node, "buckets", "pairs such as 0.25:12.5", |word| {
        let (bound, rate) = word.split_once(':')?;
        Some((
            if bound == "+Inf" { f64::INFINITY } else { parse_metric_value(bound)? * unit },
            parse_metric_value(rate)?,
        ))
    });
    if !buckets.is_sorted_by(|a, b| a.0 <= b.0 && a.1 <= b.1) {
        required_field(node, "buckets")?.reject("ascending bounds and rates");
        return None;
    }
    let peak = read_number_field(node, "peak").map_or(mean, |peak| peak.max(mean));
    let series = Series { values, mean, peak, at_busiest_time: read_number_field(node, "atPeak") };
    Some(Row {
        series,
        time_fraction_with_data: read_number_field(node, "coverage").map_or(1.0, |it| it.clamp(1e-6, 1.0)),
        buckets,
    })
}

fn parse_metric_value(text: &str) -> Option<f64> {
    text.parse().ok().filter(|number| (0.0..=VALUE_MAX).contains(number))
}

fn read_number_field(node: &Node, key: &str) -> Option<f64> {
    let value = &node.get(key)?.node;
    let number = value.text().and_then(parse_metric_value);
    if number.is_none() {
        value.reject("a number of 0 or more");
    }
    number
}

/// Parses a whitespace-separated list in a string field.
fn parse_word_list<T>(node: &Node, key: &str, expected: &str, parse: impl Fn(&str) -> Option<T>) -> Vec<T> {
    let items: Option<Vec<T>> =
        non_empty_text_field(node, key).unwrap_or_default().split_whitespace().map(parse).collect();
    if let (None, Some(entry)) = (&items, node.get(key)) {
        entry.node.reject(expected);
    }
    items.unwrap_or_default()
}
