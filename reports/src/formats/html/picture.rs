//! The picture that opens the page of a study: bars on one scale, or a scorecard. It is derived from the stored result,
//! so the results of earlier releases get one too. It is HTML rather than SVG, so that its text wraps on a phone.
//!
//! | Command | Picture |
//! | --- | --- |
//! | `audit` | the longest downtimes by service and incident; a finding opens its cause and fix |
//! | `run` | the replay |
//! | `headroom` | the growth that each limit allows |
//! | `size` | each size's cost, and why it is rejected |
//! | `benchmark` | cost against downtime, and then the scorecard; for the tiers, the load that each serves |
//! | `compare` | each alternative's cost |
//! | `diff`, `advise` | a scorecard with cost |
//! | `sweep`, `availability`, `calibrate` | results against the target or measurement |

mod alternatives;
mod availability;
mod benchmark;
mod calibrate;
mod diff;
mod headroom;
mod size;
mod sweep;

pub(super) use benchmark::with_choice_marked;

use super::{frame, render_template};
use crate::results::benchmark::Figures;
use crate::results::comparison::Comparison;
use crate::results::summary::count_with_noun;
use crate::results::{Cell, Row, StudyResult, VerdictStatus};
use serde::Serialize;
use serde_json::{Value, json};
use sim_kernel::CompactSort;

/// The number of rows that fit on the first screen.
const ROWS_MAX: usize = 9;

#[derive(Default, Serialize)]
struct Picture {
    title: String,
    /// How to read the picture.
    subtitle: String,
    /// The headings of a scorecard. Without any, the first mark of each line is drawn as a bar.
    columns: Vec<String>,
    lines: Vec<Line>,
    /// A value that is drawn across all bars, such as a target.
    threshold: Option<Mark>,
    notes: Vec<String>,
}

/// A row of a picture.
#[derive(Default, Serialize)]
struct Line {
    name: String,
    detail: String,
    /// Why this line is the answer, such as `recommended`.
    tag: &'static str,
    is_total: bool,
    marks: Vec<Mark>,
}

/// A bar, or a tile of a scorecard.
#[derive(Default, Serialize)]
struct Mark {
    text: String,
    detail: String,
    verdict: Option<VerdictStatus>,
    value: Option<f64>,
    /// Whether the true value is larger. Without a value, such a bar fills the scale.
    is_lower_bound: bool,
    /// Whether another mark of its line is shown to be better.
    is_beaten: bool,
    /// The length of the bar, as a percentage of the scale.
    length: Option<f64>,
}

/// Renders the picture of a study. Returns `None` if the result has nothing to draw.
pub(super) fn render(result: &StudyResult) -> Option<String> {
    let picture = match result.study.as_str() {
        "advise" => alternatives::with_changes(&result.for_display()),
        "availability" => availability::bars(result)?,
        "benchmark" => benchmark::scorecard(result),
        "calibrate" => calibrate::bars(result)?,
        "compare" if result.named.contains_key("differences") => alternatives::changed_cells(&result.for_display()),
        "compare" => alternatives::scorecard(&result.for_display()),
        "diff" => diff::scorecard(result),
        "headroom" => headroom::bars(result)?,
        "size" => size::cost_steps(result),
        "sweep" => sweep::picture(result)?,
        _ => return None,
    };
    render_section(result.short_answer().verdict, picture, "picture")
}

/// Renders the figures of a benchmark, which follow its opening chart.
pub(super) fn render_figures(result: &StudyResult, figures: &Figures) -> Option<String> {
    render_section(result.short_answer().verdict, benchmark::figures(result, figures), "scorecard")
}

pub(super) fn render_comparison(comparison: &Comparison, verdict: Option<VerdictStatus>) -> Option<String> {
    render_section(verdict, alternatives::cost_bars(comparison), "picture")
}

fn render_section(verdict: Option<VerdictStatus>, mut picture: Picture, id: &str) -> Option<String> {
    if picture.lines.is_empty() {
        return None;
    }
    if picture.columns.is_empty() {
        scale(picture.lines.iter_mut().flat_map(|line| &mut line.marks).chain(&mut picture.threshold));
    }
    let verdicts = picture.lines.iter().flat_map(|line| &line.marks).filter_map(|mark| mark.verdict);
    let data = json!({
        "id": id,
        "is_folded": id != "picture",
        "picture": picture,
        "verdicts": Vec::from_iter(verdicts),
        "unexplained": verdict.filter(|verdict| picture.looks_better_than(*verdict)),
    });
    Some(render_template("picture.html", include_str!("../../../templates/picture.html"), &frame::sanitized(data)))
}

impl Picture {
    /// Returns whether the verdict has a reason that no mark shows, such as missing input.
    fn looks_better_than(&self, verdict: VerdictStatus) -> bool {
        let has_tag = self.lines.iter().any(|line| !line.tag.is_empty());
        let mut marks = self.lines.iter().filter(|line| !(has_tag && line.tag.is_empty())).flat_map(|line| &line.marks);
        matches!(verdict, VerdictStatus::Missed | VerdictStatus::Open) && marks.all(|it| it.verdict != Some(verdict))
    }

    /// Counts the rows that only the tables have.
    fn note_omitted(&mut self, all: usize, noun: &str) {
        let omitted = all.saturating_sub(self.lines.len()) as u64;
        self.notes
            .extend((omitted > 0).then(|| format!("The table of all results has {}.", count_with_noun(omitted, noun))));
    }
}

impl Line {
    fn new(name: impl Into<String>, marks: impl IntoIterator<Item = Mark>) -> Line {
        Line { name: name.into(), marks: marks.into_iter().collect(), ..Line::default() }
    }
}

impl Mark {
    fn of(cell: &Cell) -> Mark {
        let difference = cell.difference.as_ref().filter(|difference| difference.is_significant);
        Mark {
            text: cell.brief().to_owned(),
            detail: difference.map(|difference| difference.text.clone()).unwrap_or_default(),
            verdict: cell.outcome,
            value: cell.value,
            is_lower_bound: cell.is_unfinished,
            ..Mark::default()
        }
    }

    fn number(value: f64, text: impl Into<String>) -> Mark {
        Mark { value: Some(value), ..Mark::words(None, text) }
    }

    fn words(verdict: Option<VerdictStatus>, text: impl Into<String>) -> Mark {
        Mark { text: text.into(), verdict, ..Mark::default() }
    }
}

/// Gives the marks their lengths, on a scale from zero to the largest value.
fn scale<'m>(marks: impl Iterator<Item = &'m mut Mark>) {
    let marks = Vec::from_iter(marks);
    let largest = marks.iter().filter_map(|mark| mark.value).fold(f64::MIN_POSITIVE, f64::max);
    // What never ends must look longer than all that does.
    let has_endless = marks.iter().any(|mark| mark.is_lower_bound && mark.value.is_none());
    let end = if has_endless { 1.25 * largest } else { largest };
    for mark in marks {
        let value = mark.value.or(mark.is_lower_bound.then_some(end));
        mark.length = value.map(|value| ((value / end).clamp(0.0, 1.0) * 1000.0).round() / 10.0);
    }
}

/// Keeps the [`ROWS_MAX`] items with the lowest rank, in their order.
fn keep_foremost<T, R: Ord>(items: Vec<T>, rank: impl Fn(usize, &T) -> R) -> Vec<T> {
    let mut numbered = Vec::from_iter(items.into_iter().enumerate());
    numbered.compact_sort_by_key(|(index, item)| rank(*index, item));
    numbered.truncate(ROWS_MAX);
    numbered.compact_sort_by_key(|(index, _)| *index);
    numbered.into_iter().map(|(_, item)| item).collect()
}

fn cell<'r>(result: &StudyResult, row: &'r Row, column: &str) -> Option<&'r Cell> {
    row.cells.get(result.columns.iter().position(|it| it.name == column)?)
}

fn cell_text(result: &StudyResult, row: &Row, column: &str) -> String {
    cell(result, row, column).map(|cell| cell.brief().to_owned()).unwrap_or_default()
}

/// Returns the monthly cost of an alternative, in whole dollars.
fn monthly_cost(result: &StudyResult, row: &Row) -> Option<f64> {
    cell(result, row, "usd_a_month")?.value.map(f64::round)
}

/// Returns a top-level field of `result.json`, or null.
fn field<'r>(result: &'r StudyResult, name: &str) -> &'r Value {
    result.named.get(name).unwrap_or(&Value::Null)
}

fn headings(result: &StudyResult) -> Vec<String> {
    result.columns.iter().map(|column| column.heading.clone()).collect()
}

/// Lists the objectives that a row misses or leaves open, with their values, except that of the column `drawn`.
fn unmet_objectives(result: &StudyResult, row: &Row, drawn: Option<usize>) -> Vec<String> {
    let mut unmet = Vec::new();
    for (index, (column, cell)) in result.columns.iter().zip(&row.cells).enumerate() {
        if Some(index) != drawn && matches!(cell.outcome, Some(VerdictStatus::Missed | VerdictStatus::Open)) {
            unmet.push(format!("{}{}: {}", cell.verdict_symbol(), column.heading, cell.brief()));
        }
    }
    unmet
}
