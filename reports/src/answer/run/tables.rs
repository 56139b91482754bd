//! The tables in the short answer of a run: its variants and its objectives.

use crate::answer::alternatives::{self, metric_comparison_cells};
use crate::answer::headline::focus::Focus;
use crate::answer::headline::{self, conclusion};
use crate::answer::study::format_cell;
use crate::diagnosis::verdict::limits::{is_limit, judged_metric};
use crate::diagnosis::{Judgement, Report, Verdict, variants};
use crate::results::sentence_format::capitalized;
use crate::results::short_answer::{ShortAnswer, Table, TableRow, Weight};
use crate::results::{Cell, VerdictStatus};
use sim_eks::record::SERVICES_OVER_LIMIT;
use sim_kernel::internal::CompactSort;
use sim_study::Findings;

pub(super) const VARIANT_NOUN: &str = "variant";
/// The maximum number of metrics on which variants are compared.
const COMPARED_METRICS_MAX: usize = 2;

pub(super) fn add_tables(answer: &mut ShortAnswer, report: &Report, verdict: &Verdict, focus: &Focus<'_>) {
    if !report.variants.is_empty() {
        answer.add_table(variants_table(report, focus));
    }
    answer.add_table(objectives_table(report, verdict, focus));
}

/// Returns the table that compares the base plan with its variants, on the metrics that differ and on the cost.
fn variants_table(report: &Report, focus: &Focus<'_>) -> Table {
    let all: Vec<&Findings> =
        std::iter::once(&report.findings).chain(report.variants.iter().map(|variant| &variant.findings)).collect();
    let judged = report.choices(&Vec::from_iter(0..report.variants.len())).rows;
    let row = |(index, name): (usize, String)| {
        let verdict = judged[index].outcome;
        let is_essential = index < 2 || verdict != judged[0].outcome;
        TableRow::new(verdict, if is_essential { Weight::Essential } else { Weight::Important }, vec![name])
    };
    let rows = variants::names(report).into_iter().enumerate().map(row).collect();
    let mut table = Table::new(VARIANT_NOUN, &[VARIANT_NOUN], 0..0, rows);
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
    table.require_rows();
    table
}

/// Returns a sentence for each objective that is stated nowhere else, the unmet ones first.
fn objectives_table(report: &Report, verdict: &Verdict, focus: &Focus<'_>) -> Table {
    let has_limits = report.blast_radius.limits.is_some();
    let listed = verdict.without_absent_harms();
    let is_stated = |judgement: &&Judgement| {
        let is_implied =
            is_limit(&judgement.objective) || has_limits && judgement.objective.measure == "api.availability.admin";
        focus.stated_objective().is_some_and(|stated| std::ptr::eq(stated, *judgement))
            || is_implied && judgement.outcome == VerdictStatus::Met
            || !listed.objectives.iter().any(|it| it.objective == judgement.objective)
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
