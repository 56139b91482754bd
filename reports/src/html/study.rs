//! The HTML report of a study, such as a parameter sweep. It shows the conclusion, the charts and the full tables. For
//! each setting that the study varies, an input control selects the value to show.

use super::{STYLESHEET, render_template};
use crate::audit::AuditData;
use crate::chart::render_inline_gantt;
use crate::drill_timeline;
use crate::study_result::{BorrowedTable, Cell, Row, StudyResult};
use crate::text::harmless;
use serde::Serialize;
use sim_kernel::internal::CompactSort;
use sim_study::VerdictStatus;

#[derive(Serialize)]
struct StudyPage {
    style: &'static str,
    script: &'static str,
    program: String,
    study: String,
    title: String,
    command: String,
    seed: String,
    /// The HTML of the overview at the top of the page.
    answer: String,
    /// The HTML of an audit's matrix and weaknesses; empty for other studies.
    audit: String,
    charts: Vec<(String, String)>,
    controls: Vec<SettingControl>,
    tables: Vec<Table>,
    notes: Vec<String>,
}

/// An input control that selects one value of a setting that the study varies.
#[derive(Serialize)]
struct SettingControl {
    path: String,
    values: Vec<String>,
}

#[derive(Serialize)]
struct Table {
    heading: String,
    has_verdicts: bool,
    has_reasons: bool,
    /// The heading of each column, with a flag that is true if the column is numeric.
    columns: Vec<(String, bool)>,
    rows: Vec<TableRow>,
}

#[derive(Serialize)]
struct TableRow {
    name: String,
    /// The key by which the page's script selects this row. The key is a comma-separated list with one number for each
    /// `SettingControl`. That number is the index of the row's value among the control's values.
    key: String,
    verdict: &'static str,
    is_chosen: bool,
    is_minor: bool,
    cells: Vec<TableCell>,
    why: String,
    remarks: Vec<String>,
}

#[derive(Serialize)]
struct TableCell {
    text: String,
    verdict: &'static str,
    difference: String,
}

impl StudyResult {
    /// Renders the result as a single HTML page that works offline.
    pub fn to_html(&self) -> String {
        let setting_controls = build_setting_controls(&self.rows);
        // A scorecard has one table, so the page repeats it neither in the overview nor as a chart.
        let (mut view, mut charts) = (self.view(), &self.pictures[..]);
        if self.is_scorecard() {
            view.tables.clear();
            charts = &[];
        }
        let pictures = charts.iter().map(|picture| (harmless(picture.title()), picture.inline_svg()));
        let timeline =
            drill_timeline::chart(self).map(|chart| (chart.title.clone(), render_inline_gantt(&chart, false)));
        let audit = AuditData::of(self);
        // Omit an audit's notes, because the audit section has the same content.
        let notes = self.notes.iter().filter(|_| audit.is_none()).cloned();
        let page = StudyPage {
            style: STYLESHEET,
            script: concat!(include_str!("../../templates/columns.js"), include_str!("../../templates/study.js")),
            program: harmless(&self.program),
            study: harmless(&self.study),
            title: harmless(&self.title),
            command: harmless(&self.command),
            seed: self.seed.to_string(),
            answer: super::overview::render_overview(&view),
            audit: audit.as_ref().map(super::audit::render_audit_section).unwrap_or_default(),
            charts: pictures.chain(timeline).collect(),
            tables: self.for_display().tables().map(|table_ref| build_table(table_ref, &setting_controls)).collect(),
            controls: setting_controls,
            notes: self.omitted_warnings().chain(notes).map(|note| harmless(&note)).collect(),
        };
        render_template("study.html", include_str!("../../templates/study.html"), &page)
    }
}

/// Returns the settings that identify a row, as pairs of path and value. If a row has a verdict but no settings, its
/// name is returned as the value of a setting called `alternative`.
fn row_settings(row: &Row) -> Vec<(String, String)> {
    match &row.settings[..] {
        [] if row.outcome.is_some() => vec![("alternative".to_owned(), harmless(&row.name))],
        settings => settings.iter().map(|(path, value)| (harmless(path), harmless(value))).collect(),
    }
}

fn build_setting_controls(rows: &[Row]) -> Vec<SettingControl> {
    let mut setting_controls: Vec<SettingControl> = Vec::new();
    for (path, value) in rows.iter().flat_map(row_settings) {
        match setting_controls.iter_mut().find(|control| control.path == path) {
            Some(control) if control.values.contains(&value) => {}
            Some(control) => control.values.push(value),
            None => setting_controls.push(SettingControl { path, values: vec![value] }),
        }
    }
    setting_controls.retain(|control| control.values.len() > 1);
    setting_controls
        .iter_mut()
        .for_each(|control| control.values.compact_sort_by_key(|value| value.parse::<u64>().ok()));
    setting_controls
}

fn build_table(table_ref: BorrowedTable<'_>, setting_controls: &[SettingControl]) -> Table {
    let line = |row: &Row| TableRow {
        name: harmless(&row.name),
        key: row_key(row, setting_controls),
        verdict: verdict_label(row.outcome),
        is_chosen: row.is_chosen,
        is_minor: row.is_minor,
        cells: row.cells.iter().take(table_ref.columns.len()).map(table_cell).collect(),
        why: harmless(row.why.as_deref().unwrap_or_default()),
        remarks: table_ref.cell_explanations(row).iter().map(|remark| harmless(remark)).collect(),
    };
    Table {
        heading: harmless(table_ref.heading),
        has_verdicts: table_ref.has_verdicts(),
        has_reasons: table_ref.rows.iter().any(|row| row.why.is_some()),
        columns: table_ref
            .columns
            .iter()
            .enumerate()
            .map(|(index, column)| (harmless(&column.heading), !table_ref.is_text_column(index)))
            .collect(),
        rows: table_ref.rows.iter().map(line).collect(),
    }
}

fn row_key(row: &Row, setting_controls: &[SettingControl]) -> String {
    let settings = row_settings(row);
    let position = |control: &SettingControl| {
        let (_, value) = settings.iter().find(|(path, _)| *path == control.path)?;
        Some(control.values.iter().position(|other| other == value)?.to_string())
    };
    setting_controls.iter().filter_map(position).collect::<Vec<_>>().join(",")
}

fn table_cell(cell: &Cell) -> TableCell {
    TableCell {
        text: harmless(&format!("{}{}", cell.verdict_symbol(), cell.text)),
        verdict: verdict_label(cell.outcome),
        difference: cell.difference.as_ref().map_or_else(String::new, |difference| harmless(&difference.text)),
    }
}

fn verdict_label(verdict: Option<VerdictStatus>) -> &'static str {
    verdict.map_or("", VerdictStatus::word)
}
