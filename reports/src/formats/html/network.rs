//! The network section of the HTML report. It shows diagrams of the VPC at key moments, the location and network path
//! of each API client, and the periods in which paths were blocked.

use super::{placement_label, vpc_diagram};
use crate::answer::client_locations::{self, HEADINGS, client_row};
use crate::formats::network_paths;
use crate::results::RunResults;
use crate::results::text::harmless;
use crate::results::text_table::TextTable;
use serde::Serialize;

#[derive(Serialize)]
pub struct NetworkSection {
    properties: Vec<(&'static str, String)>,
    drawings: Vec<TitledDiagram>,
    client_locations: Vec<ClientLocationTable>,
}

#[derive(Serialize)]
struct TitledDiagram {
    title: String,
    svg: String,
    blocked_paths: Vec<String>,
}

/// The table of API clients and their network locations in one run.
#[derive(Serialize)]
struct ClientLocationTable {
    label: String,
    is_expanded: bool,
    table: TextTable,
    blocked_paths: Vec<String>,
}

/// Builds the network section from a run's results; `None` if no run recorded network data.
pub fn network_section(results: &RunResults) -> Option<NetworkSection> {
    let has_data = results.records.iter().any(|record| !record.places.is_empty() || record.network.is_some());
    has_data.then(|| NetworkSection {
        properties: network_paths::network_properties(&results.plan),
        drawings: vpc_diagrams(results),
        client_locations: client_locations(results),
    })
}

fn vpc_diagrams(results: &RunResults) -> Vec<TitledDiagram> {
    let plan = &results.plan;
    let moments = results.records.iter().find_map(|record| record.network.as_ref()).map(|network| &network.moments);
    let to_diagram = |moment: &sim_eks::record::NetworkSnapshot| {
        let drawing = vpc_diagram::draw_vpc_diagram(plan, moment);
        TitledDiagram {
            title: harmless(&format!(
                "At {}, {}: endpoint access {}",
                crate::results::summary::format_clock_time(moment.at),
                moment.called,
                moment.access
            )),
            svg: drawing.svg,
            blocked_paths: drawing.blocked_paths.iter().map(|text| harmless(text)).collect(),
        }
    };
    // If the plan simulates the creation of the cluster, draw only the last snapshot, which shows the final network.
    let skipped =
        if plan.creation.is_some() { moments.map_or(0, |moments| moments.len().saturating_sub(1)) } else { 0 };
    moments.into_iter().flatten().skip(skipped).map(to_diagram).collect()
}

fn client_locations(results: &RunResults) -> Vec<ClientLocationTable> {
    let worst_case = crate::results::summary::worst_placement_index(&results.findings);
    let to_table = |(at, record): (usize, &sim_eks::Record)| ClientLocationTable {
        label: placement_label(results, at),
        is_expanded: at == worst_case,
        table: TextTable::of_numbers(HEADINGS, record.places.iter().map(|it| client_row(it).into()).collect())
            .with_text_in(&HEADINGS),
        blocked_paths: client_locations::describe_blocked_paths(&results.plan, record),
    };
    results.records.iter().enumerate().map(to_table).collect()
}
