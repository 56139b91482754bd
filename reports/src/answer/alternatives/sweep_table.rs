//! The table in the answer of a sweep: a row for each combination, with its verdict, its figures and its cost.

use super::{by_interest, short_heading};
use crate::answer::study::{format_cell, row_place};
use crate::diagnosis::verdict::limits::RECOVERY;
use crate::results::short_answer::{Place, Table, TableRow};
use crate::results::{Cell, StudyResult, VerdictStatus};
use sim_study::Objective;

/// The field of a sweep's result that has the index of its cheapest passing row.
pub const CHOSEN_ROW_KEY: &str = "cheapest_row";

/// A column of figures, with a cell for each row of the sweep.
pub(crate) type Figure = (String, Vec<Cell>);

/// Returns the table. `requests` are the columns on the most relevant requests.
pub(crate) fn build(result: &StudyResult, objectives: &[Objective], requests: Vec<Figure>) -> Table {
    let rows = Vec::from_iter(&result.rows);
    let settings = varied_settings(result);
    let figures = [requests, deciding_figures(result, objectives)].concat();
    let mut table = Table::new("row", &[], 0..0, Vec::new());
    for &at in &settings {
        let path = &rows[0].settings[at].0;
        let heading = if settings.len() == 1 { path.clone() } else { last_two_keys(path) };
        table.columns.push((heading, !table.columns.is_empty()));
    }
    table.columns.extend(figures.iter().map(|(heading, _)| (heading.clone(), true)));
    let chosen = chosen_row(result);
    for (index, row) in rows.iter().enumerate() {
        let values =
            settings.iter().map(|at| row.settings.get(*at).map(|(_, value)| value.clone()).unwrap_or_default());
        let cells = values.chain(figures.iter().map(|(_, cells)| format_cell(&cells[index])));
        let is_chosen = chosen == Some(index);
        let place = if is_chosen { Place::Answer } else { row_place(&rows, index) };
        table.rows.push(TableRow { is_chosen, ..TableRow::new(row.outcome, place, cells.collect()) });
    }
    if table.rows.iter().any(|row| row.place == Place::Details) {
        table.note = format!("These are the rows at which the verdict changes. The report has all {}.", rows.len());
    }
    table
}

/// Returns the index of the row that a sweep recommends.
pub(crate) fn chosen_row(result: &StudyResult) -> Option<usize> {
    usize::try_from(result.named.get(CHOSEN_ROW_KEY)?.as_u64()?).ok()
}

/// Returns the indices of the settings that have several values, or else of all.
pub(crate) fn varied_settings(result: &StudyResult) -> Vec<usize> {
    let Some(first) = result.rows.first() else { return Vec::new() };
    let all = 0..first.settings.len();
    let varies = |at: &usize| result.rows.iter().any(|row| row.settings.get(*at) != first.settings.get(*at));
    Some(Vec::from_iter(all.clone().filter(varies))).filter(|it| !it.is_empty()).unwrap_or_else(|| all.collect())
}

/// The headline has the whole path of a setting, for which several columns have no room.
fn last_two_keys(path: &str) -> String {
    let keys = Vec::from_iter(path.split('.'));
    keys[keys.len().saturating_sub(2)..].join(" ")
}

fn heading(result: &StudyResult, objectives: &[Objective], column: usize) -> String {
    match objectives.get(column) {
        Some(objective) if objective.measure == RECOVERY => "replicas back after".to_owned(),
        Some(objective) => short_heading(objective),
        None => result.columns[column].heading.clone(),
    }
}

/// Returns the most telling objective, each that explains a further miss, those on latency, the requested metrics and the cost.
fn deciding_figures(result: &StudyResult, objectives: &[Objective]) -> Vec<Figure> {
    let (rows, mut chosen) = (&result.rows, Vec::new());
    let mut unexplained = Vec::from_iter(rows.iter().filter(|row| row.outcome == Some(VerdictStatus::Missed)));
    for at in by_interest(result.columns.len(), rows.iter()) {
        let (before, name) = (unexplained.len(), &result.columns[at].name);
        unexplained.retain(|row| row.cells[at].outcome != Some(VerdictStatus::Missed));
        // How latency grows is the point of a load sweep, whether or not it is met.
        let is_latency = name.contains(".latency.") || name.starts_with("slo.");
        let is_requested = rows.iter().all(|row| row.cells[at].outcome.is_none()) && objectives.get(at).is_none();
        if chosen.is_empty() || unexplained.len() < before || is_latency || is_requested {
            chosen.push(at);
        }
    }
    let figure =
        |at: usize| (heading(result, objectives, at), Vec::from_iter(rows.iter().map(|row| row.cells[at].clone())));
    (0..result.columns.len()).filter(|at| chosen.contains(at)).map(figure).collect()
}
