//! Describes the proxies that application requests pass through.

use crate::diagnosis::Report;
use crate::results::text::harmless;

/// Returns one line for each traffic source whose requests pass through a proxy. The line describes the request path.
/// At most `limit` lines are returned.
pub(crate) fn describe_paths(report: &Report, limit: usize) -> Vec<String> {
    let traffic = &report.plan.traffic;
    let line = |source: &sim_eks::plan::traffic::Source| {
        let path = report.traffic_settings().path_of(traffic, source)?;
        Some(harmless(&format!("Path of {}: {path}", source.name)))
    };
    traffic.sources.iter().filter_map(line).take(limit).collect()
}
