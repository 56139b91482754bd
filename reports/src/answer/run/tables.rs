//! The tables in the short answer of a run: its variants, API clients or requests, and its objectives.

use crate::answer::alternatives::{self, metric_comparison_cells};
use crate::answer::headline::focus::{Focus, Subject, longest_outage_per_client};
use crate::answer::headline::{self, conclusion};
use crate::answer::study::format_cell;
use crate::diagnosis::explaining_run::run_explaining_verdict;
use crate::diagnosis::verdict::limits::{is_limit, judged_metric};
use crate::diagnosis::{Judgement, Report, Verdict, variants};
use crate::results::numbers::{MISSING_VALUE, show_estimate, without_interval};
use crate::results::sentence_format::capitalized;
use crate::results::short_answer::{ShortAnswer, Table, TableRow, Weight};
use crate::results::{Cell, VerdictStatus, summary};
use sim_eks::plan::ClientLocation;
use sim_eks::record::SERVICES_OVER_LIMIT;
use sim_kernel::internal::CompactSort;
use sim_study::{Estimate, Findings};

/// The maximum number of metrics on which variants are compared.
const COMPARED_METRICS_MAX: usize = 2;
/// The number of rows of clients or requests that are part of the answer. Further rows are context.
const IMPORTANT_ROWS_MAX: usize = 3;

pub(super) fn add_tables(answer: &mut ShortAnswer, report: &Report, verdict: &Verdict, focus: &Focus<'_>) {
    let is_over_limit = focus.unmet_objective().is_some_and(|unmet| unmet.objective.measure == SERVICES_OVER_LIMIT);
    match focus.subject {
        _ if !report.variants.is_empty() => answer.add_table(variants_table(report, focus)),
        _ if is_over_limit => {}
        Subject::Api => answer.add_table(api_clients_table(report)),
        Subject::Requests => answer.add_table(requests_table(report)),
        Subject::Services => {}
    }
    answer.add_table(objectives_table(report, verdict, focus));
}

fn ranked_row((index, cells): (usize, Vec<String>)) -> TableRow {
    TableRow::new(None, if index < IMPORTANT_ROWS_MAX { Weight::Important } else { Weight::Useful }, cells)
}

/// Formats a mean without its interval.
fn format_mean(estimate: Option<&Estimate>) -> String {
    estimate.map_or_else(|| MISSING_VALUE.to_owned(), |estimate| without_interval(&show_estimate(estimate)).to_owned())
}

fn requests_table(report: &Report) -> Table {
    let crate::results::text_table::TextTable { headings, rows } =
        crate::answer::traffic::request_table(report, IMPORTANT_ROWS_MAX);
    // The name, the success rate, the failures, p50 and p99.
    let pick = |cells: &[String]| [0, 1, 2, 4, 6].map(|at| cells.get(at).cloned().unwrap_or_default());
    let [_, success, failed, median, tail] = pick(&Vec::from_iter(headings.into_iter().map(|(text, _)| text)));
    let rows = rows.iter().map(|cells| pick(cells).to_vec()).enumerate().map(ranked_row).collect();
    Table::new("row", &["requests", &success, &failed, &median, &tail], 1..5, rows)
}

/// Returns the table of API clients. The client with the longest outage comes first.
fn api_clients_table(report: &Report) -> Table {
    let client_locations = run_explaining_verdict(report).map_or(&[][..], |(record, _)| &record.places);
    let cells = |(name, outage): (&str, &Estimate)| {
        let metric = |suffix: &str| match outage.name.strip_prefix("api.outage.") {
            Some(class) => format!("api.{suffix}.{class}"),
            None if is_only_client_of_class(report, name) => format!("api.{suffix}.{name}"),
            None => format!("client.{name}.{suffix}"),
        };
        let value = |suffix| format_mean(summary::find_estimate(&report.findings.total, &metric(suffix)));
        let location = client_locations.iter().find(|client| client.name == name);
        let access = location.map_or("", |client| match (client.way_at_start.open, client.way_at_end.open) {
            (_, true) => "",
            (true, false) => "locked out",
            (false, false) => "never had access",
        });
        vec![name.to_owned(), format_mean(Some(outage)), value("availability"), value("latency.p99"), access.to_owned()]
    };
    let rows = longest_outage_per_client(&report.findings).into_iter().map(cells).enumerate().map(ranked_row);
    let headings = ["API client", "longest outage", "success rate", "latency p99", "at the end"];
    Table::new("client", &headings, 1..4, rows.collect())
}

/// Returns whether the client `name` is on the internet, is the only client of its class, and has the name of that
/// class. The client and its class then have equivalent metrics. The class's estimates are more precise, and the
/// objectives use them.
fn is_only_client_of_class(report: &Report, name: &str) -> bool {
    let clients = &report.plan.clients;
    clients.iter().find(|client| client.name == name).is_some_and(|client| {
        matches!(client.place, ClientLocation::Internet(_))
            && clients.iter().filter(|other| other.class == client.class).count() == 1
            && summary::find_estimate(&report.findings.total, &format!("api.availability.{name}")).is_some()
    })
}

/// Returns the table that compares the base plan with its variants, on the metrics that differ and on the cost.
fn variants_table(report: &Report, focus: &Focus<'_>) -> Table {
    let all: Vec<&Findings> =
        std::iter::once(&report.findings).chain(report.variants.iter().map(|variant| &variant.findings)).collect();
    let verdict_of = |findings| Verdict::evaluate(&report.plan.objectives, findings).outcome();
    let row = |(index, name): (usize, String)| {
        let verdict = verdict_of(all[index]);
        let is_essential = index < 2 || verdict != verdict_of(all[0]);
        TableRow::new(verdict, if is_essential { Weight::Essential } else { Weight::Important }, vec![name])
    };
    let rows = variants::names(report).into_iter().enumerate().map(row).collect();
    let mut table = Table::new("variant", &["variant"], 0..0, rows);
    let mut add = |heading: String, cells: Vec<Cell>| {
        table.columns.push((heading, true));
        table.rows.iter_mut().zip(&cells).for_each(|(row, cell)| row.cells.push(format_cell(cell)));
    };
    let metrics = focus
        .comparison_metrics(report)
        .into_iter()
        .filter(|it| !["cost.month.total", SERVICES_OVER_LIMIT].contains(it));
    for metric in metrics.take(COMPARED_METRICS_MAX) {
        let cells = metric_comparison_cells(report, report.variants.iter(), judged_metric(metric, &report.findings));
        add(headline::metric_display_name(metric), cells);
    }
    let prices: Vec<Cell> = all.iter().map(|findings| alternatives::price(findings)).collect();
    if prices.iter().any(|price| price.text != prices[0].text) {
        add("monthly cost".to_owned(), prices);
    }
    let final_prices: Option<Vec<f64>> =
        all.iter().map(|findings| Cell::measured(findings, "cost.month.end").value).collect();
    if let Some(prices) = final_prices.filter(|prices| prices.iter().any(|price| (price - prices[0]).abs() >= 1.0)) {
        add("monthly cost after".to_owned(), prices.into_iter().map(Cell::usd).collect());
    }
    table
}

/// Returns a sentence for each objective that is stated nowhere else, the unmet ones first.
fn objectives_table(report: &Report, verdict: &Verdict, focus: &Focus<'_>) -> Table {
    let has_api_remark = report.blast_radius.limits.is_some();
    let is_stated = |judgement: &&Judgement| {
        let is_implied =
            is_limit(&judgement.objective) || has_api_remark && judgement.objective.measure == "api.availability.admin";
        focus.stated_objective().is_some_and(|stated| std::ptr::eq(stated, *judgement))
            || is_implied && judgement.outcome == VerdictStatus::Met
    };
    let row = |judgement: &Judgement| {
        let weight = match (judgement.outcome, verdict.outcome()) {
            (VerdictStatus::Missed, _) => Weight::Essential,
            (VerdictStatus::Met, Some(VerdictStatus::Missed)) => Weight::Useful,
            _ => Weight::Important,
        };
        let text = capitalized(&conclusion::describe_objective(report, judgement)) + ".";
        TableRow::new(Some(judgement.outcome), weight, vec![text])
    };
    let mut rows: Vec<TableRow> = verdict.objectives.iter().filter(|it| !is_stated(it)).map(row).collect();
    rows.compact_sort_by_key(|row| (row.weight, row.verdict == Some(VerdictStatus::Met)));
    let met = rows.iter().filter(|row| row.weight == Weight::Useful).count();
    if met > 1 {
        rows.truncate(rows.len() - met);
        rows.push(TableRow {
            folded: met - 1,
            ..TableRow::new(Some(VerdictStatus::Met), Weight::Useful, vec![format!("{met} other objectives")])
        });
    }
    Table::new("objective", &[""], 0..0, rows)
}
