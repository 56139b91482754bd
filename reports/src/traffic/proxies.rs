//! The paths of requests through proxies.

use crate::Report;
use crate::text::harmless;

/// A line for each of the first `most` sources whose requests pass a proxy.
pub(crate) fn paths(report: &Report, most: usize) -> Vec<String> {
    let traffic = &report.plan.traffic;
    let line = |source: &sim_eks::plan::traffic::Source| {
        let path = report.traffic_settings().path_of(traffic, source)?;
        Some(harmless(&format!("Path of {}: {path}", source.name)))
    };
    traffic.sources.iter().filter_map(line).take(most).collect()
}
