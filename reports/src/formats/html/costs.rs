//! The cost section of the HTML report. It shows the mean of each cost item over all replications, and the itemized
//! bill of one run.

use super::placement_label;
use crate::answer::cost::{cost_item_heading, format_cost_estimate, monthly_cost_items};
use crate::results::numbers::{MISSING_VALUE, show, significant};
use crate::results::text::harmless;
use crate::results::text_table::TextTable;
use crate::results::{RunResults, summary};
use serde::Serialize;
use sim_eks::record::BillLine;
use sim_study::Unit;

#[derive(Serialize)]
pub struct CostSection {
    parts: Vec<CostRow>,
    total: CostRow,
    /// The name of the run whose bill is listed.
    run: String,
    bill: TextTable,
}

#[derive(Serialize)]
struct CostRow {
    heading: String,
    name: String,
    definition: String,
    run: String,
    month: String,
}

/// Builds the cost section of the HTML report; `None` if the run's results have no cost metrics.
pub fn cost_section(results: &RunResults) -> Option<CostSection> {
    let findings = &results.findings;
    let cost_row = |name: &str| {
        let find_metric = |name: &str| summary::find_estimate(&findings.total, name);
        let (run, month) = (find_metric(&format!("cost.{name}")), find_metric(&format!("cost.month.{name}")));
        Some(CostRow {
            heading: harmless(&cost_item_heading(name)),
            name: harmless(&format!("cost.{name}")),
            definition: harmless(&month.or(run)?.definition),
            run: run.map_or_else(|| MISSING_VALUE.to_owned(), format_cost_estimate),
            month: month.map_or_else(|| MISSING_VALUE.to_owned(), format_cost_estimate),
        })
    };
    let is_nonzero = |usd: Option<f64>| usd != Some(0.0);
    let listed =
        monthly_cost_items(findings).filter(|(_, month)| is_nonzero(month.mean)).filter_map(|(name, _)| cost_row(name));
    let has_cost = |name: &&str| {
        let cost = summary::find_estimate(&findings.total, &format!("cost.{name}"));
        cost.is_some_and(|cost| cost.mean.is_some_and(|usd| usd != 0.0))
    };
    let incident = ["incident", "incident.saved"].into_iter().filter(has_cost);
    let worst_case = summary::worst_placement_index(findings);
    let record = results.records.get(worst_case);
    let headings = ["Category", "Item", "Quantity", "Price", "USD", "Price source"];
    let lines = record.iter().flat_map(|record| &record.bill).map(bill_row).collect();
    Some(CostSection {
        parts: listed.chain(incident.filter_map(cost_row)).collect(),
        total: cost_row("total")?,
        run: record.map_or_else(String::new, |_| placement_label(results, worst_case)),
        bill: TextTable::of_numbers(headings, lines).with_text_in(&["Item", "Price source"]),
    })
}

fn bill_row(line: &BillLine) -> Vec<String> {
    vec![
        harmless(&cost_item_heading(&line.part)),
        harmless(&line.what),
        format!("{} {}", significant(line.quantity, 4), harmless(&line.unit)),
        line.usd_per_unit.map_or_else(|| MISSING_VALUE.to_owned(), |usd| format!("{} USD", significant(usd, 6))),
        line.usd().map_or_else(|| MISSING_VALUE.to_owned(), |usd| show(Unit::Usd, usd)),
        harmless(&line.source),
    ]
}
