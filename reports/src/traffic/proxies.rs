//! The paths of requests through proxies.

use crate::Report;
use crate::text::harmless;

/// Returns a line for each of the first `limit` sources whose requests pass through a proxy.
pub(crate) fn paths(report: &Report, limit: usize) -> Vec<String> {
    let traffic = &report.plan.traffic;
    let line = |source: &sim_eks::plan::traffic::Source| {
        let path = report.traffic_settings().path_of(traffic, source)?;
        Some(harmless(&format!("Path of {}: {path}", source.name)))
    };
    traffic.sources.iter().filter_map(line).take(limit).collect()
}
