//! The pictures of `compare` and `advise`: the cost of each alternative, or a scorecard of its objectives.

use super::{Line, Mark, Picture, field, headings, keep_foremost, monthly_cost};
use crate::answer::alternatives::{RESIZED, RESIZED_LABEL};
use crate::results::comparison::Comparison;
use crate::results::sentence_format::capitalized;
use crate::results::{Cell, Row, StudyResult, VerdictStatus};

/// The number of metrics that stand in for objectives, if there are none.
const METRICS_MAX: usize = 3;
const CHANGES_MAX: usize = 5;
/// The columns of a table of requests that the scorecard repeats, with their headings there.
const REQUEST_COLUMNS: [(&str, &str); 5] = [
    ("served", "served"),
    ("time_lost", "time lost"),
    ("time_slow", "time slow"),
    ("p99", "p99"),
    ("p99_before", "p99 before"),
];

/// Returns a bar for the monthly cost of each alternative. The answer above it has their other figures.
pub(super) fn cost_bars(Comparison { table, .. }: &Comparison) -> Picture {
    let price = table.columns.iter().position(|column| column.name == "usd_a_month");
    let mut lines = Vec::new();
    for row in &table.rows {
        let Some(cell) = price.and_then(|at| row.cells.get(at)) else { continue };
        let detail = row.why.clone().filter(|_| row.outcome != Some(VerdictStatus::Met)).unwrap_or_default();
        let name = if row.name == RESIZED { RESIZED_LABEL } else { &row.name };
        let tag = if row.is_chosen { "chosen" } else { "" };
        lines.push(Line { tag, ..Line::new(name, [Mark { verdict: row.outcome, detail, ..Mark::of(cell) }]) });
    }
    let subtitle = "A bar is the monthly cost, and its color says whether the alternative meets every target.";
    Picture {
        title: "What does each alternative cost?".to_owned(),
        subtitle: subtitle.to_owned(),
        lines,
        ..Picture::default()
    }
}

/// Returns the scorecard of a result that stores no [`Comparison`].
pub(super) fn scorecard(result: &StudyResult) -> Picture {
    let passing = result.rows.iter().enumerate().filter(|(_, row)| row.outcome == Some(VerdictStatus::Met));
    let cheapest = passing.min_by_key(|(_, row)| monthly_cost(result, row).map(|usd| usd as i64)).map(|(at, _)| at);
    let has_objectives = result.rows.iter().any(|row| row.outcome.is_some());
    // This table has a row for each metric, and a column for each alternative.
    let others = result.details.first().filter(|_| !has_objectives);
    let metrics = Vec::from_iter(others.iter().flat_map(|table| &table.rows).take(METRICS_MAX));
    let (mut columns, requests): (Vec<_>, Vec<_>) = request_columns(result).into_iter().unzip();
    columns.extend(metrics.iter().map(|metric| metric.name.clone()).chain(headings(result)));
    let mut lines = Vec::new();
    for (index, row) in result.rows.iter().enumerate() {
        let cells = metrics.iter().filter_map(|metric| metric.cells.get(index)).chain(&row.cells);
        let cells = requests.iter().filter_map(|column| column.get(index).copied()).chain(cells);
        let tag = if Some(index) == cheapest { "best choice" } else { "" };
        lines.push(Line { tag, detail: describe_verdict(row), ..Line::new(&row.name, cells.map(Mark::of)) });
    }
    let question =
        if has_objectives { "Which alternative meets the objectives" } else { "How do the alternatives differ" };
    let mut picture = Picture {
        title: format!("{question}, and at what cost?"),
        subtitle: format!("{}. Small figures are differences from the first row.", capitalized(&result.heading)),
        columns,
        lines: keep_foremost(lines, |_, line| line.tag.is_empty()),
        ..Picture::default()
    };
    picture.note_omitted(result.rows.len(), "other alternative");
    picture
}

/// Returns the headings and cells of the most relevant requests' availability and latency.
fn request_columns(result: &StudyResult) -> Vec<(String, Vec<&Cell>)> {
    let on_screen = result.view().0.tables.into_iter().find(|it| it.noun == crate::answer::requests::ROW_NOUN);
    let name = on_screen.as_ref().and_then(|table| table.columns.first()).map(|(heading, _)| heading);
    let table = result.details.iter().find(|table| Some(&table.heading) == name);
    let Some(table) = table else { return Vec::new() };
    let mut columns = Vec::new();
    for (name, heading) in REQUEST_COLUMNS {
        if let Some(at) = table.columns.iter().position(|column| column.name == name) {
            let cells = table.rows.iter().filter_map(|row| row.cells.get(at)).collect();
            columns.push((format!("{}: {heading}", table.heading), cells));
        }
    }
    columns
}

fn describe_verdict(row: &Row) -> String {
    let objectives = row.cells.iter().filter_map(|cell| cell.outcome);
    let met = objectives.clone().filter(|outcome| *outcome == VerdictStatus::Met).count();
    row.outcome.map_or_else(String::new, |_| format!("objectives met: {met} of {}", objectives.count()))
}

/// Returns the scorecard of `advise`, which names the changes below it.
pub(super) fn with_changes(result: &StudyResult) -> Picture {
    let mut picture = scorecard(result);
    picture.lines.iter_mut().for_each(|line| line.tag = "");
    let Some(changed) = picture.lines.get_mut(1) else {
        return Picture { title: "The cluster as it is: no change is recommended".to_owned(), ..picture };
    };
    (changed.name, changed.tag) = ("with the changes".to_owned(), "recommended");
    let remedies = field(result, "remedies").as_array().into_iter().flatten();
    let names = Vec::from_iter(remedies.filter_map(|remedy| remedy["name"].as_str()));
    for (name, number) in names.iter().zip(1..=CHANGES_MAX) {
        picture.notes.push(format!("Change {number} of {}: {name}.", names.len()));
    }
    Picture { title: "What do the changes achieve, and at what cost?".to_owned(), ..picture }
}

/// Returns the scorecard of two stored studies. Of many rows, it keeps the cost and those that differ.
pub(super) fn changed_cells(result: &StudyResult) -> Picture {
    let is_changed = |cell: &Cell| cell.unit.is_some() || cell.outcome.is_some();
    let mut lines = Vec::new();
    for row in keep_foremost(Vec::from_iter(&result.rows), |_, row| {
        (!row.is_monthly_cost(), !row.cells.iter().any(is_changed))
    }) {
        let name = if row.is_monthly_cost() { "monthly cost" } else { &row.name };
        lines.push(Line::new(name, row.cells.iter().map(changed_cell)));
    }
    let mut picture = Picture {
        title: "What changed since the earlier result?".to_owned(),
        subtitle: "A tile has the new value, and below it the earlier one.".to_owned(),
        columns: headings(result),
        lines,
        ..Picture::default()
    };
    picture.note_omitted(result.rows.len(), "other row");
    picture
}

/// A verdict can change without a significant difference, so the earlier value is always shown.
fn changed_cell(cell: &Cell) -> Mark {
    match &cell.difference {
        Some(difference) => Mark { detail: difference.text.clone(), ..Mark::of(cell) },
        None => Mark { text: cell.text.clone(), ..Mark::of(cell) },
    }
}
