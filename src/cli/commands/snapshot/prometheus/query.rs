//! A PromQL query, and the mapping from its result to rows of the saved file.

use super::response::Labels;

/// A placeholder in a query's text. It is replaced with the length of the queried period as a plain number of seconds,
/// such as `300`.
pub const SECONDS_PLACEHOLDER: &str = "$seconds";
/// A placeholder in a query's text. It is replaced with the length of the queried period as a PromQL duration, such as
/// `300s`.
pub const RANGE_PLACEHOLDER: &str = "$range";

/// The fields that identify a row in `prometheus.json`. Each field is paired with the Prometheus labels that can supply
/// its value, and takes the first label that is set. An example is `("name", &["deployment", "statefulset"])`.
pub type KeyFields = &'static [(&'static str, &'static [&'static str])];

/// The evaluation mode of a query.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EvaluationMode {
    /// The query is evaluated at every step of the window, and gives time series.
    TimeSeries,
    /// The query is averaged over the whole window, and gives one mean or histogram per row.
    WindowMean,
    /// The query is evaluated over the whole window, and gives a list of values per row. For example, each pod adds its
    /// startup time to the row of its workload.
    ValueList,
}

#[derive(Clone, Debug)]
pub struct Query {
    /// The name of the metrics source in the saved file, such as `cadvisor`.
    pub source: String,
    /// The name of the metric in the saved file, such as `cpu`.
    pub metric: String,
    /// The description for messages, such as `CPU use`.
    pub title: String,
    /// The series selector that the query reads, such as `kube_pod_owner{cluster="prod"}`. It is shown in messages.
    pub series_selector: String,
    pub promql_template: String,
    pub evaluation: EvaluationMode,
    pub key_fields: KeyFields,
    /// The minimum range for PromQL's `rate`, in seconds. A shorter range might contain too few samples.
    pub rate_range: i64,
    /// The factor that converts the query's values to seconds, such as 0.001 for milliseconds. `None` if the values are
    /// not latencies.
    pub seconds_per_unit: Option<f64>,
}

impl Query {
    /// Returns the query text with its placeholders filled in, for a request that covers a period of `seconds`.
    pub fn promql_for_period(&self, seconds: i64) -> String {
        self.promql_template
            .replace(RANGE_PLACEHOLDER, &format!("{}s", seconds.max(self.rate_range)))
            .replace(SECONDS_PLACEHOLDER, &seconds.to_string())
    }

    /// Returns the key of the row that a series belongs to: the values of the query's `key_fields`, or all labels if
    /// the query has no fields. Returns `None` if the series has no value for the `name` or `from` field.
    pub fn row_key(&self, labels: &Labels) -> Option<Labels> {
        if self.key_fields.is_empty() {
            return Some(labels.clone());
        }
        let mut key = Labels::new();
        for (field, names) in self.key_fields {
            // Istio and ingress-nginx report a missing value as `unknown` or `-`.
            let mut values = names.iter().filter_map(|name| labels.get(*name));
            match values.find(|value| !matches!(value.as_str(), "" | "unknown" | "-")) {
                Some(value) => _ = key.insert((*field).to_owned(), value.clone()),
                None if matches!(*field, "name" | "from") => return None,
                None => {}
            }
        }
        Some(key)
    }
}

/// Wraps the PromQL expression `inner` in a `label_replace`. In each series whose `label` matches `pattern`, the label
/// `target` is set to the first capture group.
pub fn label_replace(inner: &str, target: &str, label: &str, pattern: &str) -> String {
    format!(r#"label_replace({inner}, "{target}", "$1", "{label}", "{pattern}")"#)
}

/// Wraps the PromQL expression `inner` so that `label` is copied to the label `target` in the series that have it.
pub fn copy_label(inner: &str, target: &str, label: &str) -> String {
    label_replace(inner, target, label, "(.+)")
}
