//! What reports say about proxies: the paths through them, and their part in failures.

use crate::Report;
use crate::text::harmless;
use sim_eks::record::{DetailedRecord, EventKind, Fact, FailedRequests, FailureCause};

/// A line for each of the first `most` sources whose requests pass a proxy.
pub(crate) fn paths(report: &Report, most: usize) -> Vec<String> {
    let traffic = &report.plan.traffic;
    let line = |source: &sim_eks::plan::traffic::Source| {
        let path = report.traffic_settings().path_of(traffic, source)?;
        Some(harmless(&format!("Path of {}: {path}", source.name)))
    };
    traffic.sources.iter().filter_map(line).take(most).collect()
}

/// What a sentence calls a server.
pub(super) fn title(record: &DetailedRecord, server: usize, name: &str) -> String {
    if record.details.gateways.contains(&server) { format!("the proxy {name}") } else { name.to_owned() }
}

/// The event in a proxy that explains these failures, if there is one: its endpoints were stale, or it had exited.
pub(super) fn explanation<'r>(record: &'r DetailedRecord, failed: &FailedRequests) -> Option<&'r Fact> {
    use FailureCause::{NoEndpoint, NodeUnreachable, PodGone, PodKilled, PortClosed, ZoneDark};
    let kinds: &[EventKind] = match failed.cause {
        PortClosed | PodKilled => &[EventKind::TrafficSidecarExited, EventKind::TrafficEndpointsFrozen],
        PodGone | NodeUnreachable | ZoneDark | NoEndpoint => &[EventKind::TrafficEndpointsFrozen],
        _ => &[],
    };
    let is_at_gateway = record.details.gateways.contains(&failed.at);
    let explains = |fact: &&Fact| fact.first <= failed.last && kinds.iter().any(|kind| fact.is(*kind));
    record.timeline.iter().find(explains).filter(|_| !is_at_gateway)
}
