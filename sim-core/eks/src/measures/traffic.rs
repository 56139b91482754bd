//! The metrics of application requests. The same metrics exist for the traffic as a whole, and for each traffic source,
//! service and call between workloads.
//!
//! # Phases of traffic metrics
//!
//! Availability, failures and latency are also reported `.before`, `.during` and `.after`. A rolling update ends with
//! the last change to a serving pod or target. Any other step without a `duration` ends with the run. A request counts
//! in the time window in which it was first sent, and phases are rounded to whole windows (10 s in runs of up to
//! 100 min).

use super::{Better, MetricDefinition, MetricVisibility, Unit};

/// Declares the metrics of the requests sent before, during or after the run's faults.
macro_rules! phase {
    ($of:literal $whose:literal $phase:literal $when:literal) => {
        rows! {
            concat!($of, "availability.", $phase) => Share, Up, List, concat!("request success rate ", $phase), concat!("Success rate of the requests ", $whose, " sent ", $when, ".");
            concat!($of, "failed.", $phase) => Count, Down, List, concat!("failed requests ", $phase), concat!("Failed requests ", $whose, " sent ", $when, ".");
            concat!($of, "latency.p50.", $phase) => Seconds, Down, List, concat!("request latency p50 ", $phase), concat!("Median latency of the successful requests ", $whose, " sent ", $when, ".");
            concat!($of, "latency.p95.", $phase) => Seconds, Down, List, concat!("request latency p95 ", $phase), concat!("95th percentile latency of the successful requests ", $whose, " sent ", $when, ".");
            concat!($of, "latency.p99.", $phase) => Seconds, Down, List, concat!("request latency p99 ", $phase), concat!("99th percentile latency of the successful requests ", $whose, " sent ", $when, ".");
        }
    };
}

/// Declares the metrics of a set of requests, in several groups. The first group is always recorded. For services and
/// calls, the other groups are recorded only if an objective refers to them.
macro_rules! requests {
    ($of:literal $whose:literal $told:ident) => {
        &[
            rows! {
                concat!($of, "availability") => Share, Up, $told, "request success rate", concat!("Percentage of the requests ", $whose, " that succeeded, with or without retries. Requests in flight at the end of the run succeed or fail according to the cluster's final state.");
                concat!($of, "answered") => Count, Up, List, "successful requests", concat!("Requests ", $whose, " that succeeded.");
                concat!($of, "failed") => Count, Down, $told, "failed requests", concat!("Requests ", $whose, " whose last attempt failed.");
                concat!($of, "worst_minute") => Share, Up, List, "worst-minute success rate", concat!("Lowest success rate of the requests ", $whose, " in any minute, or in any window if windows are longer.");
                concat!($of, "latency.p50") => Seconds, Down, List, "request latency p50", concat!("Median latency of the successful requests ", $whose, ", from the first attempt to the response.");
                concat!($of, "latency.p95") => Seconds, Down, List, "request latency p95", concat!("95th percentile latency of the successful requests ", $whose, ".");
                concat!($of, "latency.p99") => Seconds, Down, $told, "request latency p99", concat!("99th percentile latency of the successful requests ", $whose, ".");
                concat!($of, "queued") => Share, Down, List, "attempts that waited for a worker", concat!("Percentage of the attempts ", $whose, " that waited for a worker.");
                concat!($of, "throttled") => Share, Down, List, "attempts that waited for CPU", concat!("Percentage of the attempts ", $whose, " that a pod's CPU limit or a busy node delayed.");
            },
            rows! {
                concat!($of, "error_burst") => Seconds, Down, $told, "longest error burst", concat!("Longest period of failing requests ", $whose, ", by the time they were sent. A gap of app_client.quiet_time without failures ends the period.");
                concat!($of, "retries") => Count, Down, List, "request retries", concat!("Attempts ", $whose, ", excluding the first attempt of each request.");
                concat!($of, "open_at_end") => Count, Neither, List, "requests in flight at the end", concat!("Requests ", $whose, " that were in flight at the end of the run. They count with the outcome that they would have if the cluster stayed in its final state.");
                concat!($of, "failed.http_500") => Count, Down, List, "requests failed with 500", concat!("Requests ", $whose, " that ended in a 500: the application or one of its calls failed.");
                concat!($of, "failed.http_502") => Count, Down, List, "requests failed with 502", concat!("Requests ", $whose, " that ended in a 502: the target refused or reset the connection.");
                concat!($of, "failed.http_503") => Count, Down, List, "requests failed with 503", concat!("Requests ", $whose, " that ended in a 503: no target, no capacity, or a full queue.");
                concat!($of, "failed.http_504") => Count, Down, List, "requests failed with 504", concat!("Requests ", $whose, " that ended in a 504: the load balancer timed out waiting for the target.");
                concat!($of, "failed.connection") => Count, Down, List, "requests refused or reset", concat!("Requests ", $whose, " whose connection was refused or reset.");
                concat!($of, "failed.timeout") => Count, Down, List, "requests timed out", concat!("Requests ", $whose, " whose client timed out waiting for the connection or the response.");
                concat!($of, "failed.dns") => Count, Down, List, "requests failed in DNS", concat!("Requests ", $whose, " whose DNS name did not resolve.");
            },
            phase!($of $whose "before" "before the first fault, change, spike or ramp"),
            phase!($of $whose "during" "from the first fault, change, spike or ramp to the end of the last"),
            phase!($of $whose "after" "after every fault and spike has ended"),
        ]
    };
}

/// The additional metrics of a call that goes through sidecar proxies.
pub(super) const EJECTIONS: &[MetricDefinition] = rows! {
    "call.*.ejections" => Count, Down, List, "pods ejected as outliers", "Number of times that a proxy making this call ejected a pod as an outlier, including during the warm-up. Reported for every call through a proxy, along with its retries.";
};

/// The metrics of the requests from all traffic sources together.
pub(crate) const ALL_SOURCES: &[&[MetricDefinition]] = requests!("traffic." "from all traffic sources" Summary);
pub(super) const EACH_SOURCE: &[&[MetricDefinition]] = requests!("traffic.*." "from this traffic source" List);
pub(super) const EACH_SERVICE: &[&[MetricDefinition]] = requests!("service.*." "to this workload" List);
pub(super) const EACH_CALL: &[&[MetricDefinition]] = requests!("call.*." "for this call" List);
