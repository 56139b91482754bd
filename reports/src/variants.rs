//! A plan and its variants side by side: which measures are told, and how each variant differs.

pub(crate) mod survivors;

use crate::document::VariantFindings;
use crate::numbers::{NONE, amount, show, show_estimate, with_interval};
use crate::story;
use crate::text::harmless;
use crate::{Document, Judged, Verdict};
use sim_eks::Plan;
use sim_eks::plan::WorkloadClient;
use sim_study::{Better, Estimate, Findings};

/// How a variant's measure compares with the plan's own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    /// The interval of the difference holds zero, or there is none.
    Unsure,
    /// Surely better.
    Better,
    /// Surely worse.
    Worse,
    /// Surely different, of a measure that has no good side, or of a latency that leaves out more failures on its faster side.
    Different,
}

/// One measure, in the plan itself and in each variant.
pub struct Row {
    /// The measure's name, or what stands for it.
    pub name: String,
    /// What people call it.
    pub heading: String,
    /// What the measure is.
    pub definition: String,
    /// The plan's own figure.
    pub base: String,
    /// A cell for each variant: its figure, how it compares, and the difference with its interval.
    pub cells: Vec<(String, Change, String)>,
    /// Whether a comparison has a line for it.
    pub is_told: bool,
    /// Whether a variant differs: surely, or by a figure that has no interval.
    pub differs: bool,
}

/// The names of the columns: the plan itself, then its variants.
pub fn names(document: &Document) -> Vec<String> {
    let base = std::iter::once(harmless(&document.plan.base));
    base.chain(document.variants.iter().map(|variant| harmless(&variant.name))).collect()
}

/// How many objectives each column meets: `2 of 3`, `1 of 3, 1 open`; nothing if there are none.
pub fn objectives(document: &Document) -> Option<Vec<String>> {
    let objectives = &document.plan.objectives;
    let met = |findings: &Findings| {
        let verdict = Verdict::of(objectives, findings);
        let open = match verdict.count(Judged::Open) {
            0 => String::new(),
            open => format!(", {open} open"),
        };
        format!("{} of {}{open}", verdict.count(Judged::Met), objectives.len())
    };
    let base = std::iter::once(met(&document.findings));
    let all = base.chain(document.variants.iter().map(|variant| met(&variant.findings)));
    (!objectives.is_empty()).then(|| all.collect())
}

/// Every measure that has a value somewhere.
pub fn all_rows(document: &Document) -> Vec<Row> {
    (0..document.findings.total.len()).filter_map(|column| row(document, column)).collect()
}

/// What a reader wants to see first, at most `most` rows: the measures of the objectives and the availability of the API,
/// then what differs, availability and tail latency by client class before the rest.
pub fn telling_rows(document: &Document, most: usize) -> Vec<Row> {
    let bounded = |name: &str| document.plan.objectives.iter().any(|objective| objective.measure == name);
    let of_class =
        |name: &str| ["api.availability.", "api.latency.p99.", "client."].iter().any(|family| name.starts_with(family));
    let rank = |row: &Row| match row.name.as_str() {
        name if bounded(name) || name == "api.availability" => Some(0),
        name if !row.differs || !row.is_told || name.starts_with("api.latency.p50.") => None,
        name if of_class(name) => Some(1),
        _ => Some(2),
    };
    let ranked = all_rows(document).into_iter().filter_map(|row| Some((rank(&row)?, row)));
    let mut rows: Vec<(usize, (i32, Row))> = ranked.enumerate().collect();
    rows.sort_by_key(|(at, (rank, _))| (*rank, *at));
    rows.truncate(most);
    rows.sort_by_key(|(at, _)| *at);
    rows.into_iter().map(|(_, (_, row))| row).collect()
}

fn row(document: &Document, column: usize) -> Option<Row> {
    let base = &document.findings.total[column];
    let cells: Vec<_> = document.variants.iter().map(|variant| cell(variant, &document.findings, column)).collect();
    let told = base.mean.is_some() || cells.iter().any(|cell| cell.0 != NONE);
    let has_other_figure = |variant: &VariantFindings| {
        let figure = story::measure(&variant.findings.total, &base.name);
        let is_point = |estimate: &Estimate| estimate.half_width.is_none();
        figure.is_some_and(|figure| (is_point(base) || is_point(figure)) && figure.mean != base.mean)
    };
    told.then(|| Row {
        differs: cells.iter().any(|cell| cell.1 != Change::Unsure) || document.variants.iter().any(has_other_figure),
        is_told: is_told(&document.plan, &base.name),
        name: harmless(&base.name),
        heading: harmless(&story::heading(&base.name)),
        definition: harmless(&base.definition),
        base: show_estimate(base),
        cells,
    })
}

fn cell(variant: &VariantFindings, findings: &Findings, column: usize) -> (String, Change, String) {
    let base = &findings.total[column];
    let figure = story::measure(&variant.findings.total, &base.name);
    let difference = variant.differences.get(column).filter(|difference| difference.mean.is_some());
    let shown = figure.map_or_else(|| NONE.to_owned(), show_estimate);
    // A difference that nobody can see is none.
    let is_seen = amount(&shown) != amount(&show_estimate(base));
    let change = difference.filter(|_| is_seen).map_or(Change::Unsure, change);
    let difference = difference.map_or_else(String::new, show_difference);
    match change != Change::Unsure && survivors::is_biased(&base.name, findings, &variant.findings) {
        true => (shown, Change::Different, format!("{difference}, {}", survivors::REMARK)),
        false => (shown, change, difference),
    }
}

/// Whether a comparison has a line for a measure: what summaries tell, and what each class of clients or each of several
/// agents and operators saw.
pub(crate) fn is_told(plan: &Plan, name: &str) -> bool {
    let is_of =
        |workload: &WorkloadClient| name.strip_prefix("client.").is_some_and(|own| own.starts_with(&workload.name));
    story::is_told(plan, name)
        || story::CLASS_FAMILIES.iter().any(|(family, _)| name.starts_with(family))
        || plan.workloads.len() > 1 && plan.workloads.iter().any(is_of)
}

fn change(difference: &Estimate) -> Change {
    let (Some(mean), Some(half)) = (difference.mean, difference.half_width) else { return Change::Unsure };
    match difference.better {
        _ if mean.abs() <= half || mean == 0.0 => Change::Unsure,
        Better::Neither => Change::Different,
        Better::Up if mean > 0.0 => Change::Better,
        Better::Down if mean < 0.0 => Change::Better,
        _ => Change::Worse,
    }
}

/// `+3.2 s ±0.4`, `-0.11 % ±0.02`.
pub(crate) fn show_difference(difference: &Estimate) -> String {
    let Some(mean) = difference.mean else { return String::new() };
    let sign = if mean < 0.0 { "−" } else { "+" };
    // A run that did not end its wait makes the difference a bound.
    let at_least = if difference.unfinished > 0 { "at least " } else { "" };
    match difference.half_width.filter(|half| half.is_finite() && mean.is_finite()) {
        Some(half) => format!("{at_least}{sign}{}", with_interval(difference.unit, mean.abs(), half)),
        None => format!("{at_least}{sign}{}", show(difference.unit, mean.abs())),
    }
}
