//! The part of a sweep's page in which a reader picks a value for each setting, and sees the stored row.
//!
//! The page holds the rows as a table, which is all that a reader without scripts gets. The script only copies from it.

use super::{frame, render_template};
use crate::answer::alternatives::sweep_table::{chosen_row, varied_settings};
use crate::answer::headline::set_flags;
use crate::answer::requests::comparison::LEADING_REQUESTS_KEY;
use crate::answer::study::format_cell;
use crate::results::{Row, StudyResult, VerdictStatus};
use serde::Serialize;
use serde_json::json;
use sim_study::Unit;

/// The field of a sweep's result that has the command for each row.
pub const ROW_COMMANDS_KEY: &str = "row_commands";

#[derive(Serialize)]
struct Selector<'r> {
    path: &'r str,
    values: Vec<&'r str>,
}

#[derive(Serialize)]
struct StoredRow<'r> {
    /// The index of its value in each selector, and the values.
    key: String,
    values: Vec<&'r str>,
    verdict: Option<VerdictStatus>,
    is_chosen: bool,
    figures: Vec<String>,
    why: &'r str,
    command: String,
}

/// Returns `None` for any result but that of a sweep.
pub(super) fn render(result: &StudyResult) -> Option<String> {
    let shown = result.for_display();
    let first = shown.rows.first().filter(|row| result.study == "sweep" && !row.settings.is_empty())?;
    let settings = varied_settings(&shown);
    let mut selectors =
        Vec::from_iter(settings.iter().map(|at| Selector { path: &first.settings[*at].0, values: Vec::new() }));
    let requests =
        shown.details.iter().find(|it| result.named.get(LEADING_REQUESTS_KEY).is_some_and(|name| *name == it.heading));
    let lost = requests.and_then(|it| Some((it, it.columns.iter().position(|column| column.name == "time_lost")?)));
    let mut headings = Vec::from_iter(lost.map(|(table, _)| format!("time lost, {}", table.heading)));
    // A target that every row meets with the same figure says nothing about the settings.
    let is_telling = |at: &usize| {
        let mut cells = shown.rows.iter().filter_map(|row| row.cells.get(*at));
        let first = cells.clone().next().map(format_cell);
        cells.any(|it| {
            it.unit == Some(Unit::Usd) || it.outcome == Some(VerdictStatus::Missed) || Some(format_cell(it)) != first
        })
    };
    let columns = Vec::from_iter((0..shown.columns.len()).filter(is_telling));
    headings.extend(columns.iter().map(|at| shown.columns[*at].heading.clone()));
    let chosen = chosen_row(result);

    let mut rows = Vec::new();
    for (index, row) in shown.rows.iter().enumerate() {
        let values =
            Vec::from_iter(settings.iter().map(|at| row.settings.get(*at).map_or("", |(_, value)| value.as_str())));
        let key = Vec::from_iter(
            selectors.iter_mut().zip(&values).map(|(selector, value)| selector.index_of(value).to_string()),
        );
        let lost = lost.map(|(table, at)| table.rows.get(index).and_then(|it| it.cells.get(at)).map(format_cell));
        let figures = lost
            .map(Option::unwrap_or_default)
            .into_iter()
            .chain(columns.iter().map(|at| row.cells.get(*at).map(format_cell).unwrap_or_default()))
            .collect();
        let why = row.why.as_deref().filter(|_| row.outcome != Some(VerdictStatus::Met)).unwrap_or_default();
        rows.push(StoredRow {
            key: key.join(" "),
            values,
            verdict: row.outcome,
            is_chosen: chosen == Some(index),
            figures,
            why,
            command: command(result, index, row),
        });
    }
    let mut data = frame::sanitized(json!({ "selectors": selectors, "headings": headings, "rows": rows }));
    data["script"] = include_str!("../../../templates/sweep.js").into();
    Some(render_template("sweep.html", include_str!("../../../templates/sweep.html"), &data))
}

impl<'r> Selector<'r> {
    /// Returns the position of a value, which it adds if it is new.
    fn index_of(&mut self, value: &'r str) -> usize {
        self.values.iter().position(|it| *it == value).unwrap_or_else(|| {
            self.values.push(value);
            self.values.len() - 1
        })
    }
}

/// The result of an earlier release or of a program has no commands, so its rows give only their options.
fn command(result: &StudyResult, index: usize, row: &Row) -> String {
    match result.named.get(ROW_COMMANDS_KEY).and_then(|all| all[index].as_str()) {
        Some(command) => command.to_owned(),
        None => set_flags(&Vec::from_iter(row.settings.iter().map(|(path, value)| format!("{path}={value}")))),
    }
}
