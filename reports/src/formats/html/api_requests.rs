//! The API requests section of the HTML report. It shows request counts and outcomes for each kind of API client. There
//! is one table for each stored run.

use super::placement_label;
use crate::results::numbers::{MISSING_VALUE, show};
use crate::results::text::harmless;
use crate::results::text_table::TextTable;
use crate::results::{RunResults, summary};
use serde::Serialize;
use sim_eks::record::{Balance, ClientRecord};
use sim_study::Unit;

#[derive(Serialize)]
pub struct ApiRequestTable {
    label: String,
    is_expanded: bool,
    verbs: TextTable,
    /// The counts of each component, and whether they add up.
    accounting: TextTable,
}

const VERB_HEADINGS: [&str; 12] =
    ["Client", "Verb", "Sent", "Succeeded", "Failed", "Errors", "Abandoned", "In flight", "Mean", "p50", "p99", "Max"];
const ACCOUNTING_HEADINGS: [&str; 7] = ["Component", "Arrived", "Completed", "Rejected", "Lost", "In flight", "Check"];

/// Builds one table of API requests for each stored run. The table for the control plane placement with the worst
/// results starts expanded.
pub fn api_request_tables(results: &RunResults) -> Vec<ApiRequestTable> {
    let worst_case = summary::worst_placement_index(&results.findings);
    let requests = results.records.iter().enumerate().map(|(at, record)| ApiRequestTable {
        label: placement_label(results, at),
        is_expanded: at == worst_case,
        verbs: TextTable::of_numbers(VERB_HEADINGS, record.clients.iter().flat_map(verb_rows).collect())
            .with_text_in(&["Verb", "Errors"]),
        accounting: TextTable::of_numbers(ACCOUNTING_HEADINGS, record.balances.iter().map(accounting_row).collect())
            .with_text_in(&["Check"]),
    });
    requests.collect()
}

fn format_count(count: u64) -> String {
    show(Unit::Count, count as f64)
}

fn verb_rows(client: &ClientRecord) -> impl Iterator<Item = Vec<String>> {
    client.verbs.iter().map(|verb| {
        let failed = verb.failed.iter().map(|(_, failures)| failures).sum();
        let errors = verb.failed.iter().map(|(error, count)| format!("{} × {}", format_count(*count), harmless(error)));
        let latency = verb.latency_s.map(|all| all.map(|seconds| show(Unit::Seconds, seconds)));
        let mut row = vec![harmless(&client.class), harmless(&verb.verb)];
        row.extend([verb.sent, verb.succeeded, failed].map(format_count));
        row.extend([errors.collect::<Vec<_>>().join("; "), format_count(verb.abandoned), format_count(verb.inside)]);
        row.extend(latency.unwrap_or([MISSING_VALUE; 4].map(str::to_owned)));
        row
    })
}

fn accounting_row(balance: &Balance) -> Vec<String> {
    let counts = [balance.arrived, balance.left, balance.refused, balance.lost, balance.inside].map(format_count);
    let check = if balance.holds() { "passed" } else { "FAILED" };
    [harmless(&balance.station)].into_iter().chain(counts).chain([check.to_owned()]).collect()
}
