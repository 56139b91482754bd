//! Compares a plan with its variants: selects the metrics to show and classifies each difference.

pub(crate) mod survivor_bias;

use crate::diagnosis::Verdict;
use crate::results::numbers::{MISSING_VALUE, format_difference, show_estimate, without_interval};
use crate::results::text::harmless;
use crate::results::{RunResults, VariantFindings, VerdictStatus, summary};
use sim_eks::Plan;
use sim_eks::plan::WorkloadClient;
use sim_kernel::CompactSort;
use sim_study::{Better, Estimate, Findings};

/// The result of comparing a variant's metric with the base plan's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Change {
    /// The difference is not statistically significant: its confidence interval includes zero, or is unknown.
    Insignificant,
    /// The variant is significantly better than the base plan.
    Better,
    /// The variant is significantly worse than the base plan.
    Worse,
    /// Significantly different, but neither better nor worse. Either the metric has no preferred direction, or it is a
    /// latency that looks lower only because more requests fail (survivor bias).
    Different,
}

/// One metric's values in the base plan and in each variant.
#[derive(serde::Serialize)]
pub struct Row {
    /// The metric's name.
    pub name: String,
    /// The metric's display name.
    pub heading: String,
    /// The metric's definition.
    pub definition: String,
    /// The metric's formatted value in the base plan.
    pub base: String,
    /// One cell for each variant. A cell holds the variant's formatted value, the result of the comparison with the
    /// base plan, and the formatted difference with its confidence interval.
    pub cells: Vec<(String, Change, String)>,
    /// Whether the metric is important enough to appear in the table that compares the variants.
    pub is_shown: bool,
    /// Whether any variant differs significantly from the base plan in this metric. Significance cannot be tested for a
    /// value without a confidence interval, so any difference in such a value counts.
    pub differs: bool,
}

/// Returns the column names: the base plan, then its variants.
pub fn names(results: &RunResults) -> Vec<String> {
    let base = std::iter::once(harmless(&results.plan.base));
    base.chain(results.variants.iter().map(|variant| harmless(&variant.name))).collect()
}

/// Formats the number of objectives that the base plan and each variant meet, such as `2 of 3`. Inconclusive objectives
/// are counted separately, as in `1 of 3, 1 open`. Returns `None` if the plan has no objectives.
pub fn objectives(results: &RunResults) -> Option<Vec<String>> {
    let objectives = &results.plan.objectives;
    let format_met_count = |findings: &Findings| {
        let verdict = Verdict::evaluate(objectives, findings).without_absent_harms();
        let inconclusive = match verdict.count(VerdictStatus::Open) {
            0 => String::new(),
            inconclusive => format!(", {inconclusive} open"),
        };
        format!("{} of {}{inconclusive}", verdict.count(VerdictStatus::Met), verdict.objectives.len())
    };
    let base = std::iter::once(format_met_count(&results.findings));
    let all = base.chain(results.variants.iter().map(|variant| format_met_count(&variant.findings)));
    (!objectives.is_empty()).then(|| all.collect())
}

/// Returns a row for every metric that has a value in the base plan or in at least one variant.
pub fn all_rows(results: &RunResults) -> Vec<Row> {
    (0..results.findings.total.len()).filter_map(|column| comparison_row(results, column)).collect()
}

/// Returns the `limit` most relevant rows. The rows are selected in this order:
///
/// 1. The metrics of the objectives, and API availability.
/// 2. The availability and tail latency of each API client class, if they differ between variants.
/// 3. The other metrics that differ between variants.
///
/// An objective whose metric is 0 everywhere has its row too, but does not count against the limit.
pub fn key_rows(results: &RunResults, limit: usize) -> Vec<Row> {
    let has_objective = |name: &str| results.plan.objectives.iter().any(|objective| objective.measure == name);
    let is_per_class =
        |name: &str| ["api.availability.", "api.latency.p99.", "client."].iter().any(|family| name.starts_with(family));
    let rank = |row: &Row| match row.name.as_str() {
        name if has_objective(name) || name == "api.availability" => Some(0),
        name if !row.differs || !row.is_shown || name.starts_with("api.latency.p50.") => None,
        name if is_superseded(name, &results.findings) => None,
        name if is_per_class(name) => Some(1),
        _ => Some(2),
    };
    let ranked = all_rows(results).into_iter().filter_map(|row| Some((rank(&row)?, row)));
    let mut rows: Vec<(usize, (i32, Row))> = ranked.enumerate().collect();
    rows.compact_sort_by_key(|(at, (rank, _))| (*rank, *at));
    let mut counted = 0;
    rows.retain(|(_, (_, row))| {
        if has_objective(&row.name) && is_zero_in_all(results, &row.name) {
            return true;
        }
        counted += 1;
        counted <= limit
    });
    rows.compact_sort_by_key(|(at, _)| *at);
    rows.into_iter().map(|(_, (_, row))| row).collect()
}

/// Returns whether a metric says only that nothing happened in any variant. An availability of zero says more.
fn is_zero_in_all(results: &RunResults, metric: &str) -> bool {
    let all = std::iter::once(&results.findings).chain(results.variants.iter().map(|variant| &variant.findings));
    let mut estimates = all.filter_map(|findings| summary::find_estimate(&findings.total, metric));
    estimates.all(|it| it.mean == Some(0.0) && it.unfinished == 0 && it.better != Better::Up)
}

fn comparison_row(results: &RunResults, column: usize) -> Option<Row> {
    let base = &results.findings.total[column];
    let cells: Vec<_> =
        results.variants.iter().map(|variant| comparison_cell(variant, &results.findings, column)).collect();
    let has_value = base.mean.is_some() || cells.iter().any(|cell| cell.0 != MISSING_VALUE);
    let has_other_value = |variant: &VariantFindings| {
        let value = summary::find_estimate(&variant.findings.total, &base.name);
        let is_point = |estimate: &Estimate| estimate.half_width.is_none();
        value.is_some_and(|value| (is_point(base) || is_point(value)) && value.mean != base.mean)
    };
    has_value.then(|| Row {
        differs: cells.iter().any(|cell| cell.1 != Change::Insignificant)
            || results.variants.iter().any(has_other_value),
        is_shown: is_shown_in_comparison(&results.plan, &base.name),
        name: harmless(&base.name),
        heading: harmless(&summary::metric_heading(&base.name)),
        definition: harmless(&base.definition),
        base: show_estimate(base),
        cells,
    })
}

fn comparison_cell(variant: &VariantFindings, findings: &Findings, column: usize) -> (String, Change, String) {
    let base = &findings.total[column];
    let value = summary::find_estimate(&variant.findings.total, &base.name);
    let difference = variant.differences.get(column).filter(|difference| difference.mean.is_some());
    let shown = value.map_or_else(|| MISSING_VALUE.to_owned(), show_estimate);
    // Ignore a difference that disappears after rounding.
    let is_visible = without_interval(&shown) != without_interval(&show_estimate(base));
    let change = difference.filter(|_| is_visible).map_or(Change::Insignificant, classify_difference);
    let difference = difference.map_or_else(String::new, format_difference);
    match change != Change::Insignificant && survivor_bias::is_biased(&base.name, findings, &variant.findings) {
        true => (shown, Change::Different, format!("{difference}, {}", survivor_bias::NOT_COMPARABLE_REMARK)),
        false => (shown, change, difference),
    }
}

/// Returns whether a metric appears in the table that compares the variants. The table shows the summary metrics and
/// the metrics of each API client class. If the plan defines several API clients, it shows each client's metrics too.
pub(crate) fn is_shown_in_comparison(plan: &Plan, name: &str) -> bool {
    let is_of_client =
        |client: &WorkloadClient| name.strip_prefix("client.").is_some_and(|rest| rest.starts_with(&client.name));
    summary::is_summary_metric(plan, name)
        || !name.contains(".pooled_")
            && !name.ends_with(".excess")
            && (summary::CLIENT_CLASS_METRICS.iter().any(|(family, _)| name.starts_with(family))
                || plan.workloads.len() > 1 && plan.workloads.iter().any(is_of_client))
}

/// Returns whether summaries leave a metric out, because a pooled percentile says the same better.
pub(crate) fn is_superseded(name: &str, findings: &Findings) -> bool {
    name.ends_with(".excess") || name.contains(".latency.p") && findings.pooled_or_same(name) != name
}

fn classify_difference(difference: &Estimate) -> Change {
    let (Some(mean), Some(half_width)) = (difference.mean, difference.half_width) else { return Change::Insignificant };
    match difference.better {
        _ if mean.abs() <= half_width || mean == 0.0 => Change::Insignificant,
        Better::Neither => Change::Different,
        Better::Up if mean > 0.0 => Change::Better,
        Better::Down if mean < 0.0 => Change::Better,
        _ => Change::Worse,
    }
}
