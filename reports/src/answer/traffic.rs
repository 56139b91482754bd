//! The table of application requests: success rates and latencies as clients saw them.

pub(crate) mod proxies;

use crate::results::numbers::{MISSING_VALUE, show};
use crate::results::text::harmless;
use crate::results::text_table::TextTable;
use crate::results::{RunResults, summary};
use sim_kernel::CompactSort;
use std::cmp::Reverse;

/// The columns of the request table. Each entry holds the suffix of a metric name and the column heading.
const REQUEST_COLUMNS: [(&str, &str); 6] = [
    ("availability", "success rate"),
    ("failed", "failed"),
    ("worst_minute", "worst minute"),
    ("latency.p50", "p50"),
    ("latency.p95", "p95"),
    ("latency.p99", "p99"),
];
/// The maximum number of traffic sources that the summary lists. The same limit applies separately to called services.
pub(crate) const SUMMARY_ROWS_MAX: usize = 3;

/// Returns the headings and rows of the request table. There is one row per traffic source, one per phase of the run
/// (before, during and after the fault or change), and one per called service. The called services with the most
/// failures come first.
///
/// At most `limit` sources and `limit` services are listed. A run without traffic has no rows.
pub(crate) fn request_table(results: &RunResults, limit: usize) -> TextTable {
    let traffic = &results.plan.traffic;
    let mean = |name: String| {
        summary::find_pooled_estimate(&results.findings.total, &name).and_then(|found| Some((found.unit, found.mean?)))
    };
    let row = |label: String, prefix: &str, phase: &str| {
        mean(format!("{prefix}.failed{phase}"))?;
        let cells = REQUEST_COLUMNS.map(|(suffix, _)| match mean(format!("{prefix}.{suffix}{phase}")) {
            Some((unit, value)) => show(unit, value),
            None => MISSING_VALUE.to_owned(),
        });
        Some(std::iter::once(label).chain(cells).collect())
    };
    let sources = traffic.sources.iter().take(limit).map(|source| {
        let entry_point = source.load_balancer.and_then(|index| traffic.load_balancers.get(index));
        let label =
            format!("{}, {}", harmless(&source.name), entry_point.map_or("ClusterIP", |balancer| balancer.kind.name()));
        row(label, &format!("traffic.{}", source.name), "")
    });
    let phases = ["before", "during", "after"]
        .map(|phase| row(format!("all traffic, {phase}"), "traffic", &format!(".{phase}")));
    let called = traffic.servers.iter().enumerate().filter(|(index, _)| traffic.calls().any(|call| call.to == *index));
    let mut called: Vec<&str> = called.map(|(_, server)| server.name.as_str()).collect();
    let downtimes = results.findings.total.iter().filter_map(|estimate| estimate.name.strip_prefix("dependency."));
    let dependencies = downtimes.filter_map(|name| name.strip_suffix(".downtime"));
    called.extend(dependencies.filter(|name| mean(format!("service.{name}.failed")).is_some()));
    called.compact_sort_by_cached_key(|name| {
        Reverse(mean(format!("service.{name}.failed")).map(|(_, failed)| failed as u64))
    });
    let called = called
        .iter()
        .take(limit)
        .map(|name| row(format!("calls to {}", harmless(name)), &format!("service.{name}"), ""));
    let headings = std::iter::once("Requests (mean of the runs)").chain(REQUEST_COLUMNS.map(|(_, heading)| heading));
    TextTable::of_numbers(headings, sources.chain(phases).chain(called).flatten().collect())
}
