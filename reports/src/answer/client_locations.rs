//! Reports on Kubernetes API clients by network location. For each client, the report shows the results of its requests
//! and its network path to the API server. For a blocked path, it gives the reason.

use crate::diagnosis::analysis::events::failed_zones;
use crate::results::numbers::{MISSING_VALUE, show};
use crate::results::summary::{count_with_noun, format_clock_time};
use crate::results::text::harmless;
use sim_eks::plan::{ClientLocation, Plan};
use sim_eks::record::{BlockedPath, ClientReachability, EndpointPath};
use sim_eks::spec::Spec;
use sim_eks::{NodeGroupInZone, Record};
use sim_kernel::SimTime;
use sim_study::Unit;

/// The column headings of the table.
pub const HEADINGS: [&str; 8] = [
    "Client",
    "Location",
    "Path at the start",
    "Path at the end",
    "Requests",
    "Availability",
    "p50, p99",
    "Longest outage",
];

/// Returns the table row for a client.
pub fn client_row(client: &ClientReachability) -> [String; 8] {
    let completed = client.succeeded + client.failed;
    let name = if client.count == 1 { client.name.clone() } else { format!("{} ({})", client.name, client.count) };
    let latency = |[p50, p99]: [f64; 2]| format!("{}, {}", show(Unit::Seconds, p50), show(Unit::Seconds, p99));
    let at_end = if client.way_at_end == client.way_at_start {
        "unchanged".to_owned()
    } else {
        describe_path(&client.way_at_end)
    };
    [
        name,
        client.place.clone(),
        describe_path(&client.way_at_start),
        at_end,
        show(Unit::Count, completed as f64),
        if completed == 0 {
            MISSING_VALUE.to_owned()
        } else {
            show(Unit::Share, client.succeeded as f64 / completed as f64)
        },
        client.latency_s.map_or_else(|| MISSING_VALUE.to_owned(), latency),
        if completed == 0 { MISSING_VALUE.to_owned() } else { show(Unit::Seconds, client.outage_s) },
    ]
    .map(|cell| harmless(&cell))
}

fn describe_path(path: &EndpointPath) -> String {
    match (path.open, path.round_trip_s) {
        (true, Some(time)) => format!("{}, {}", path.text, show(Unit::Seconds, time)),
        (true, None) => path.text.clone(),
        (false, _) => format!("blocked: {}. To fix it, {}", path.text, path.opened_by),
    }
}

/// Returns whether the summary should list the API clients by location. This is the case if any of these holds:
///
/// - A network path was blocked.
/// - There are more than two client locations.
/// - A client connects from somewhere other than the internet.
pub fn should_list_clients(plan: &Plan, record: &Record) -> bool {
    let is_blocked = |client: &ClientReachability| !client.way_at_start.open || !client.way_at_end.open;
    let has_typical_clients = record.places.len() <= 2
        && plan.clients.iter().all(|client| matches!(client.place, ClientLocation::Internet(_)));
    !record.places.is_empty()
        && (!has_typical_clients || record.places.iter().any(is_blocked) || !record.closed_ways.is_empty())
}

/// Returns a sentence for each blocked network path. Paths that were blocked at the same times for the same reason
/// share one sentence.
pub fn describe_blocked_paths(plan: &Plan, record: &Record) -> Vec<String> {
    let mut groups: Vec<(&BlockedPath, Vec<&BlockedPath>)> = Vec::new();
    for path in &record.closed_ways {
        let is_same_outage = |known: &&mut (&BlockedPath, Vec<&BlockedPath>)| {
            let nodes = known.0.nodes.is_some() == path.nodes.is_some();
            let zones_failed = starts_in_failed_zone(plan, known.0) && starts_in_failed_zone(plan, path);
            nodes && known.0.closed == path.closed && (zones_failed || known.0.why == path.why)
        };
        match groups.iter_mut().find(is_same_outage) {
            Some((_, others)) => others.push(path),
            None => groups.push((path, vec![path])),
        }
    }
    groups.into_iter().map(|(path, all)| harmless(&describe_blocked_path_group(plan, path, &all))).collect()
}

/// Returns whether a network path starts at nodes whose zone fails during the scenario.
fn starts_in_failed_zone(plan: &Plan, path: &BlockedPath) -> bool {
    path.nodes.as_ref().is_some_and(|nodes| failed_zones(Spec::of_plan(plan)).any(|lost| lost == nodes.zone))
}

fn zone_name<'a>(plan: &'a Plan, nodes: &NodeGroupInZone) -> &'a str {
    plan.cluster.zones.get(nodes.zone.index()).map_or("?", |zone| zone.name.as_str())
}

fn describe_blocked_path_group(plan: &Plan, path: &BlockedPath, all: &[&BlockedPath]) -> String {
    let source = match all {
        [_] => path.from.clone(),
        paths if path.nodes.is_some() => describe_source_nodes(plan, paths),
        paths => paths.iter().map(|path| path.from.as_str()).collect::<Vec<_>>().join(", "),
    };
    let why = if all.iter().all(|other| other.why == path.why) { path.why.as_str() } else { "their zones have failed" };
    let span = |(from, to): &(SimTime, Option<SimTime>)| match to {
        Some(to) => format!("from {} to {}", format_clock_time(*from), format_clock_time(*to)),
        None => format!("from {} to the end", format_clock_time(*from)),
    };
    let spans: Vec<String> = path.closed.iter().take(4).map(span).collect();
    let more = match path.closed.len().saturating_sub(4) {
        0 => String::new(),
        more => format!(" and {}", count_with_noun(more as u64, "more time")),
    };
    format!("{source}: API server unreachable {}{more}: {why}", spans.join(", "))
}

fn describe_source_nodes(plan: &Plan, paths: &[&BlockedPath]) -> String {
    let mut groups: Vec<&str> = Vec::new();
    let mut zones: Vec<&str> = Vec::new();
    for nodes in paths.iter().filter_map(|path| path.nodes.as_ref()) {
        if !groups.contains(&nodes.group.as_str()) {
            groups.push(&nodes.group);
        }
        if !zones.contains(&zone_name(plan, nodes)) {
            zones.push(zone_name(plan, nodes));
        }
    }
    let groups = if groups.len() > 3 { count_with_noun(groups.len() as u64, "group") } else { groups.join(", ") };
    format!("nodes of {groups} in {}", zones.join(", "))
}
