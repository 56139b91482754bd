//! The HTML report of a study: the result, its charts, and all table cells, with a control for each varied setting.

use super::{STYLE, render};
use crate::answer::{Answer, Cell, Row, TableRef};
use crate::text::harmless;
use serde::Serialize;
use sim_kernel::internal::CompactSort;
use sim_study::Judged;

#[derive(Serialize)]
struct Page {
    style: &'static str,
    script: &'static str,
    program: String,
    study: String,
    title: String,
    command: String,
    seed: String,
    answer: String,
    pictures: Vec<(String, String)>,
    knobs: Vec<Control>,
    tables: Vec<Table>,
    notes: Vec<String>,
}

/// A varied setting and its values, shown as a control.
#[derive(Serialize)]
struct Control {
    path: String,
    values: Vec<String>,
}

#[derive(Serialize)]
struct Table {
    heading: String,
    is_judged: bool,
    has_reasons: bool,
    /// Each heading, and whether its column is numeric.
    columns: Vec<(String, bool)>,
    rows: Vec<Line>,
}

#[derive(Serialize)]
struct Line {
    name: String,
    /// The position of each control at which this row is shown.
    key: String,
    verdict: &'static str,
    is_chosen: bool,
    is_minor: bool,
    cells: Vec<Figure>,
    why: String,
    remarks: Vec<String>,
}

#[derive(Serialize)]
struct Figure {
    text: String,
    verdict: &'static str,
    difference: String,
}

impl Answer {
    /// Renders the result as a single HTML page that works offline.
    pub fn to_html(&self) -> String {
        let knobs = controls(&self.rows);
        let page = Page {
            style: STYLE,
            script: concat!(include_str!("../../templates/columns.js"), include_str!("../../templates/study.js")),
            program: harmless(&self.program),
            study: harmless(&self.study),
            title: harmless(&self.title),
            command: harmless(&self.command),
            seed: self.seed.to_string(),
            answer: super::answer::section(&self.view()),
            pictures: self.pictures.iter().map(|picture| (harmless(picture.title()), picture.inline_svg())).collect(),
            tables: self.tables().map(|sheet| table(sheet, &knobs)).collect(),
            knobs,
            notes: self.further_warnings().chain(self.notes.iter().cloned()).map(|note| harmless(&note)).collect(),
        };
        render("study.html", include_str!("../../templates/study.html"), &page)
    }
}

/// Returns the settings that identify a row, or else the name of its plan.
fn settings(row: &Row) -> Vec<(String, String)> {
    match &row.settings[..] {
        [] if row.outcome.is_some() => vec![("alternative".to_owned(), harmless(&row.name))],
        settings => settings.iter().map(|(path, value)| (harmless(path), harmless(value))).collect(),
    }
}

fn controls(rows: &[Row]) -> Vec<Control> {
    let mut knobs: Vec<Control> = Vec::new();
    for (path, value) in rows.iter().flat_map(settings) {
        match knobs.iter_mut().find(|knob| knob.path == path) {
            Some(knob) if knob.values.contains(&value) => {}
            Some(knob) => knob.values.push(value),
            None => knobs.push(Control { path, values: vec![value] }),
        }
    }
    knobs.retain(|knob| knob.values.len() > 1);
    knobs.iter_mut().for_each(|knob| knob.values.compact_sort_by_key(|value| value.parse::<u64>().ok()));
    knobs
}

fn table(sheet: TableRef<'_>, knobs: &[Control]) -> Table {
    let line = |row: &Row| Line {
        name: harmless(&row.name),
        key: key(row, knobs),
        verdict: word(row.outcome),
        is_chosen: row.is_chosen,
        is_minor: row.is_minor,
        cells: row.cells.iter().take(sheet.columns.len()).map(figure).collect(),
        why: harmless(row.why.as_deref().unwrap_or_default()),
        remarks: sheet.remarks(row).iter().map(|remark| harmless(remark)).collect(),
    };
    Table {
        heading: harmless(sheet.heading),
        is_judged: sheet.has_verdicts(),
        has_reasons: sheet.rows.iter().any(|row| row.why.is_some()),
        columns: sheet
            .columns
            .iter()
            .enumerate()
            .map(|(at, column)| (harmless(&column.heading), !sheet.is_text_column(at)))
            .collect(),
        rows: sheet.rows.iter().map(line).collect(),
    }
}

fn key(row: &Row, knobs: &[Control]) -> String {
    let settings = settings(row);
    let position = |knob: &Control| {
        let (_, value) = settings.iter().find(|(path, _)| *path == knob.path)?;
        Some(knob.values.iter().position(|other| other == value)?.to_string())
    };
    knobs.iter().filter_map(position).collect::<Vec<_>>().join(",")
}

fn figure(cell: &Cell) -> Figure {
    Figure {
        text: harmless(&format!("{}{}", cell.mark(), cell.text)),
        verdict: word(cell.outcome),
        difference: cell.difference.as_ref().map_or_else(String::new, |difference| harmless(&difference.text)),
    }
}

fn word(verdict: Option<Judged>) -> &'static str {
    verdict.map_or("", Judged::word)
}
