//! The table of each client's path to the API endpoint before and after a change, with its worst outage.

use crate::diagnosis::Report;
use crate::diagnosis::blast_radius::format_outage_duration;
use crate::diagnosis::explaining_run::run_explaining_verdict;
use crate::results::numbers::show;
use crate::results::short_answer::{Place, Table, TableRow, format_names};
use crate::results::summary::find_estimate;
use sim_eks::Record;
use sim_study::Unit;

const PUBLIC: &str = "public";
const PRIVATE: &str = "private";
const LOCKED_OUT: &str = "locked out";
const KUBELET_OUTAGE: &str = "api.outage.kubelet";

/// Returns whether the scenario changes the endpoint access.
pub(super) fn is_switched(report: &Report) -> bool {
    report.spec().steps().any(|step| step.changes_endpoint_access())
}

/// Says who loses access in a change of endpoint access, and for how long.
pub(super) fn describe_switch(report: &Report) -> Option<String> {
    let (record, _) = run_explaining_verdict(report).filter(|_| is_switched(report))?;
    let (mut locked_out, mut interrupted) = (Vec::new(), Vec::new());
    for client in record.places.iter().filter(|it| it.way_at_start.open) {
        let outage = worst_outage_s(report, &format!("client.{}.outage", client.name));
        match client.way_at_end.open {
            true => interrupted.extend(outage.map(|seconds| (client.name.as_str(), seconds))),
            false => locked_out.push(client.name.as_str()),
        }
    }
    match are_nodes_locked_out(record) {
        true => locked_out.push("kubelets"),
        false => interrupted.extend(worst_outage_s(report, KUBELET_OUTAGE).map(|seconds| ("kubelets", seconds))),
    }
    if !locked_out.is_empty() {
        return Some(format!("the change locks {} out of the Kubernetes API", format_names(&locked_out)));
    }
    // The answer's table is then that of the requests, whose figures the headline must have.
    if report.blast_radius.exceeds_a_limit() {
        return None;
    }
    interrupted.retain(|(_, seconds)| *seconds > 0.0);
    let Some(longest) = interrupted.iter().map(|(_, seconds)| *seconds).reduce(f64::max) else {
        return Some("no client loses access to the Kubernetes API".to_owned());
    };
    let names = format_names(&Vec::from_iter(interrupted.iter().map(|(name, _)| *name)));
    Some(format!("access to the Kubernetes API is interrupted for up to {} for {names}", show(Unit::Seconds, longest)))
}

fn are_nodes_locked_out(record: &Record) -> bool {
    record.closed_ways.iter().any(|it| it.nodes.is_some() && it.closed.last().is_some_and(|it| it.1.is_none()))
}

fn worst_outage_s(report: &Report, metric: &str) -> Option<f64> {
    Some(find_estimate(&report.findings.total, metric)?.range?[1].ceil())
}

/// Returns the table if the endpoint access changes, or a client has no path at the end.
pub(super) fn table(report: &Report, place: Place) -> Option<Table> {
    let (record, _) = run_explaining_verdict(report)?;
    let is_switched = is_switched(report);
    let lost = if report.spec().steps().all(|step| step.is_fault()) { "unreachable" } else { LOCKED_OUT };
    // Older records do not say which endpoint a client starts on.
    let details = report.details_of(record).filter(|details| details.kubelet_connections.is_some());
    let endpoint = |is_private: Option<bool>| is_private.map_or("open", |it| if it { PRIVATE } else { PUBLIC });
    let mut rows = Vec::new();
    for (index, client) in record.places.iter().enumerate().filter(|(_, it)| is_switched || !it.way_at_end.open) {
        let before = match client.way_at_start.open {
            true => endpoint(details.map(|it| it.initial_private_clients.contains(&index))),
            false => "none",
        };
        let after = match (client.way_at_start.open, client.way_at_end.open) {
            (_, true) => endpoint(details.map(|it| it.private_clients.contains(&index))),
            (true, false) => lost,
            (false, false) => "never had access",
        };
        rows.push(row(report, [&client.name, before, after], &format!("client.{}.outage", client.name), place));
    }
    if let Some(connections) = details.and_then(|it| it.kubelet_connections).filter(|_| is_switched) {
        let latest = report.records.iter().find_map(|it| it.network.as_ref()?.moments.last());
        let was_private = report.plan.cluster.network.access.private;
        let is_private = latest.map_or(was_private, |network| network.access.private);
        let is_locked_out = are_nodes_locked_out(record);
        let after = match connections {
            (0, 0) if is_locked_out => LOCKED_OUT,
            _ if is_locked_out => "some locked out",
            (1.., _) if is_private => "private, once restarted",
            (_, 1..) if !is_private => "public, once restarted",
            _ => endpoint(Some(is_private)),
        };
        rows.push(row(report, ["kubelets", endpoint(Some(was_private)), after], KUBELET_OUTAGE, place));
    }
    Some(Table::new("path", &["API client", "endpoint before", "endpoint after", "longest outage"], 3..4, rows))
}

fn row(report: &Report, texts: [&str; 3], outage_metric: &str, place: Place) -> TableRow {
    let is_unfinished = find_estimate(&report.findings.total, outage_metric).is_some_and(|it| it.unfinished > 0);
    let worst = worst_outage_s(report, outage_metric).map(|seconds| format_outage_duration(seconds, is_unfinished));
    TableRow::new(None, place, texts.map(str::to_owned).into_iter().chain([worst.unwrap_or_default()]).collect())
}
