//! The queries for the resource use and startup times of workloads, from cAdvisor and kube-state-metrics.
//!
//! Every query first aggregates with `max` or `min` by namespace and pod. A container that is scraped twice therefore
//! counts only once.

use super::query::{
    EvaluationMode, KeyFields, Query, RANGE_PLACEHOLDER, SECONDS_PLACEHOLDER, copy_label, label_replace,
};
use super::selector::Selector;

pub const CPU_METRIC: &str = "container_cpu_usage_seconds_total";
/// Label matchers that exclude the pod-level cgroup, the sandbox container and the node's cgroups.
pub const CONTAINER_FILTER: &str = r#"container!="",container!="POD",pod!="""#;
pub const POD_OWNER_METRIC: &str = "kube_pod_owner";

const WORKLOAD_FIELDS: KeyFields = &[("namespace", &["namespace"]), ("name", &["workload"])];
const CONTAINER_FIELDS: KeyFields =
    &[("namespace", &["namespace"]), ("name", &["workload"]), ("detail", &["container"])];
const KIND_FIELDS: KeyFields = &[("namespace", &["namespace"]), ("name", &["workload"]), ("detail", &["kind"])];

/// The patterns that extract a workload name from a pod name, from the least to the most specific:
///
/// 1. The whole pod name.
/// 2. The name without a StatefulSet ordinal or a random suffix, as in `db-0`.
/// 3. The name without a ReplicaSet hash or CronJob timestamp and a random suffix, as in `web-5d4f8b7c9d-x2k7q`.
///
/// The importer for `kubectl top` output uses the same patterns.
pub const POD_NAME_PATTERNS: [&str; 3] = [
    "(.+)",
    "(.+)-([0-9]{1,4}|[bcdfghj-np-tv-xz24-9]{5})",
    "(.+)-([0-9a-f]{6,10}|[bcdfghj-np-tv-xz24-9]{8,10})-[a-z0-9]{5}",
];

/// Builds the workload queries.
pub struct WorkloadQueryBuilder<'s> {
    pub selector: &'s Selector,
    /// Whether the server has the `kube_pod_owner` metric of kube-state-metrics.
    pub has_pod_owner_metric: bool,
    /// The range to use in PromQL's `rate`, in seconds.
    pub rate_range: i64,
    /// The scrape interval, in seconds.
    pub scrape_interval: i64,
}

impl WorkloadQueryBuilder<'_> {
    /// Returns the queries for cAdvisor metrics.
    pub fn cadvisor_queries(&self) -> Vec<Query> {
        let cores = |by: &str| {
            format!("sum by (namespace, workload{by}) ({})", self.with_workload_label(&self.container_rate(CPU_METRIC)))
        };
        let sample_counts = format!(
            "count_over_time({}[{}s])",
            self.selector.series_selector(CPU_METRIC, CONTAINER_FILTER),
            2 * self.scrape_interval
        );
        let pods = self.with_workload_label(&aggregate_per_pod("max", "", &sample_counts));
        let memory = "container_memory_working_set_bytes";
        let highest =
            format!("max_over_time({}[{RANGE_PLACEHOLDER}])", self.selector.series_selector(memory, CONTAINER_FILTER));
        let bytes = self.with_workload_label(&format!(
            "sum by (namespace, pod) ({})",
            aggregate_per_pod("max", ", container", &highest)
        ));
        let throttled = "container_cpu_cfs_throttled_periods_total";
        // An idle container has no CFS periods, so the ratio is NaN. The `>= 0` filter drops such series.
        let fraction = format!(
            "{} / {} >= 0",
            self.container_rate(throttled),
            self.container_rate("container_cpu_cfs_periods_total")
        );
        let fraction = self.with_workload_label(&format!("max by (namespace, pod) ({fraction})"));
        let series = |saved_name, title, metric, text| {
            self.query("cadvisor", saved_name, title, (metric, CONTAINER_FILTER), text)
        };
        vec![
            series("cpu", "CPU use", CPU_METRIC, cores("")),
            series("pods", "running pods", CPU_METRIC, format!("count by (namespace, workload) ({pods})")),
            series("memory", "memory use", memory, format!("max by (namespace, workload) ({bytes})")),
            series("throttling", "CPU throttling", throttled, format!("avg by (namespace, workload) ({fraction})")),
            Query {
                evaluation: EvaluationMode::WindowMean,
                key_fields: CONTAINER_FIELDS,
                ..series("containerCpu", "CPU use by container", CPU_METRIC, cores(", container"))
            },
        ]
    }

    /// Returns the queries for what CoreDNS receives and forwards. A cache on each node has the same counters.
    pub fn coredns_queries(&self) -> [Query; 2] {
        const NOT_CACHES: &str = r#"job!~".*node-?local.*",pod!~".*node-?local.*""#;
        let total =
            |metric| format!("sum(rate({}[{RANGE_PLACEHOLDER}]))", self.selector.series_selector(metric, NOT_CACHES));
        let query = |saved_name, title, metrics: [&'static str; 2]| {
            let text = format!(r#"label_replace({}, "workload", "coredns", "", "")"#, metrics.map(total).join(" or "));
            self.query("coredns", saved_name, title, (metrics[0], NOT_CACHES), text)
        };
        // CoreDNS renamed the counters in 1.7 and 1.11.
        [
            query("queries", "DNS queries", ["coredns_dns_requests_total", "coredns_dns_request_count_total"]),
            query(
                "forwarded",
                "forwarded DNS queries",
                ["coredns_proxy_request_duration_seconds_count", "coredns_forward_requests_total"],
            ),
        ]
    }

    /// Returns the queries for kube-state-metrics.
    pub fn kube_state_metrics_queries(&self) -> Vec<Query> {
        let ready = "kube_pod_status_ready_time";
        // Take the earliest timestamp, because a pod's ready time is updated if the pod becomes unready and then ready
        // again. Group by UID, because a StatefulSet reuses pod names.
        let first = |metric| {
            aggregate_per_pod(
                "min",
                ", uid",
                &format!("min_over_time({}[{RANGE_PLACEHOLDER}])", self.selector.series_selector(metric, "")),
            )
        };
        let scheduled = format!("({} > time() - {SECONDS_PLACEHOLDER})", first("kube_pod_status_scheduled_time"));
        let startup = self.with_workload_label(&format!("({} - {scheduled} >= 0)", first(ready)));
        let kinds = format!("count by (namespace, workload, kind) ({})", self.pod_owners_query());
        let query =
            |saved_name, title, metric, text| self.query("kube-state-metrics", saved_name, title, (metric, ""), text);
        let owners = Query {
            evaluation: EvaluationMode::WindowMean,
            key_fields: KIND_FIELDS,
            ..query("owners", "the owners of pods", POD_OWNER_METRIC, kinds)
        };
        let startup =
            Query { evaluation: EvaluationMode::ValueList, ..query("startup", "startup times", ready, startup) };
        self.has_pod_owner_metric.then_some(owners).into_iter().chain([startup]).collect()
    }

    fn query(
        &self,
        source: &str,
        saved_name: &str,
        title: &str,
        (metric, filter): (&str, &str),
        text: String,
    ) -> Query {
        Query {
            source: source.to_owned(),
            metric: saved_name.to_owned(),
            title: title.to_owned(),
            series_selector: self.selector.series_selector(metric, filter),
            promql_template: text,
            evaluation: EvaluationMode::TimeSeries,
            key_fields: WORKLOAD_FIELDS,
            rate_range: self.rate_range,
            seconds_per_unit: None,
        }
    }

    /// Returns the PromQL for the rate of a counter in each container. It sums over the `cpu` label, because cAdvisor
    /// can report each core separately.
    fn container_rate(&self, metric: &str) -> String {
        let series = self.selector.series_selector(metric, CONTAINER_FILTER);
        aggregate_per_pod("max", ", container", &format!("sum without (cpu) (rate({series}[{RANGE_PLACEHOLDER}]))"))
    }

    /// Wraps the PromQL expression `pods`, which has per-pod series, so that each series gets a `workload` label. The
    /// label is the name of the pod's owner. If the owner is unknown, the label is derived from the pod's name.
    fn with_workload_label(&self, pods: &str) -> String {
        let by_name = POD_NAME_PATTERNS
            .iter()
            .fold(pods.to_owned(), |inner, pattern| label_replace(&inner, "workload", "pod", pattern));
        if !self.has_pod_owner_metric {
            return by_name;
        }
        let owners = self.pod_owners_query();
        format!("{pods} * on (namespace, pod) group_left (workload) {owners} or on (namespace, pod) {by_name}")
    }

    /// Returns PromQL that maps pods to their owners. The result has one series per pod, with the value 1 and the
    /// labels `workload` and `kind`. It includes pods that terminated within the query's range, because `rate` still
    /// returns values for those pods.
    fn pod_owners_query(&self) -> String {
        let present = |metric, filter: &str| {
            let filter = format!(r#"{filter},owner_is_controller!="false""#);
            format!("max_over_time({}[{RANGE_PLACEHOLDER}])", self.selector.series_selector(metric, &filter))
        };
        let pods = |filter| aggregate_per_pod("max", ", owner_kind, owner_name", &present(POD_OWNER_METRIC, filter));
        let with_owner_labels =
            |inner: &str| copy_label(&copy_label(inner, "workload", "owner_name"), "kind", "owner_kind");
        let replica_sets = present("kube_replicaset_owner", r#"owner_kind!~"<none>|""#);
        let replica_sets = copy_label(
            &with_owner_labels(&copy_label(&replica_sets, "namespace", "exported_namespace")),
            "owner_name",
            "replicaset",
        );
        let replica_set_pods = format!(
            "{} * on (namespace, owner_name) group_left (workload, kind) topk by (namespace, owner_name) (1, {replica_sets})",
            pods(r#"owner_kind="ReplicaSet""#)
        );
        // A CronJob names its Jobs by appending the scheduled time in minutes since 1970. Strip that suffix.
        let jobs = "(.+)-[0-9]{8,10}";
        let others = label_replace(
            &with_owner_labels(&pods(r#"owner_kind!~"ReplicaSet|Node|<none>|""#)),
            "workload",
            "owner_name",
            jobs,
        );
        let others = format!(r#"label_replace({others}, "kind", "CronJob", "owner_name", "{jobs}")"#);
        format!("topk by (namespace, pod) (1, {replica_set_pods} or {others})")
    }
}

/// Returns PromQL that aggregates `inner` by namespace, pod and `extra_labels`.
///
/// The query first copies `exported_namespace` and `exported_pod` to `namespace` and `pod`. Without `honor_labels`,
/// Prometheus gives the original labels the prefix `exported_`, and the plain labels identify the exporter's pod.
fn aggregate_per_pod(aggregation: &str, extra_labels: &str, inner: &str) -> String {
    let restored = copy_label(&copy_label(inner, "namespace", "exported_namespace"), "pod", "exported_pod");
    format!("{aggregation} by (namespace, pod{extra_labels}) ({restored})")
}
