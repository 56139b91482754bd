//! The result of a run or a study: sentences, tables, charts and notes. It is stored as `result.json`, and all other
//! formats are rendered from it.
//!
//! Each output format has its own submodule, including the pull request comment of `ekssim diff`. The HTML page is in
//! `html/study.rs`, its charts are in `chart/diagram/`, and the JSON schema is `templates/result.schema.json`.

mod cell;
mod json;
pub mod label;
pub mod scorecard;
mod sentence;

pub use cell::{Cell, Difference};
pub use json::{RESULT_SCHEMA, ResultError};
pub use sentence::Sentence;

use crate::results::diagram::Diagram;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sim_eks::list_format::{ListStyle, short_list};
use sim_study::VerdictStatus;
use std::collections::BTreeMap;
use std::ops::Not;

/// The result of a run or a study, independent of the output format.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct StudyResult {
    /// The name and version of the program that produced the result: `ekssim 0.1.0`.
    pub program: String,
    /// The subcommand: `run`, `size`, `sweep`.
    pub study: String,
    /// The title, which states the scenario or the question of the study.
    pub title: String,
    /// The command line that reproduces the result.
    pub command: String,
    /// The random seed.
    pub seed: u64,
    /// The overall verdict, if the study has a single one. It determines the exit code.
    pub verdict: Option<VerdictStatus>,
    /// The sentences that summarize the result. The main conclusion comes first, followed by its reasons and caveats.
    #[serde(rename = "answer")]
    pub sentences: Vec<Sentence>,
    /// Additional top-level fields of `result.json`, such as `best`, keyed by field name. Other formats omit these
    /// fields.
    #[serde(flatten)]
    pub named: BTreeMap<String, Value>,
    /// The heading of the main table's first column, which holds the row names.
    pub heading: String,
    /// The columns of the main table.
    pub columns: Vec<Column>,
    /// The rows of the main table, such as one for each alternative plan or for each objective.
    pub rows: Vec<Row>,
    /// Additional tables.
    pub details: Vec<Detail>,
    /// Footnotes to the tables.
    pub notes: Vec<String>,
    /// The charts in `plots/`. The HTML report shows those that add to its opening picture.
    pub pictures: Vec<Diagram>,
}

/// An additional table of a [`StudyResult`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Detail {
    /// The heading of the first column, which holds the row names.
    pub heading: String,
    /// The columns after the first, which hold the cells.
    pub columns: Vec<Column>,
    /// The table's rows.
    pub rows: Vec<Row>,
}

/// A column of a table.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Column {
    /// The machine-readable name: a metric name or a keyword.
    pub name: String,
    /// The column's display name.
    pub heading: String,
}

/// A row of a table.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Row {
    /// The row's name, shown in the first column.
    pub name: String,
    /// The settings of this row's plan, as pairs of key path and value: `[("nodes", "8")]`. In a study that varies
    /// settings, such as `ekssim sweep`, all rows have the same keys.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub settings: Vec<(String, String)>,
    /// The verdict on all objectives of the row's plan.
    #[serde(rename = "verdict", skip_serializing_if = "Option::is_none")]
    pub outcome: Option<VerdictStatus>,
    /// A cell for each column.
    pub cells: Vec<Cell>,
    /// The explanation of the row's values.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub why: Option<String>,
    /// Whether the study recommends this row.
    #[serde(rename = "chosen", default, skip_serializing_if = "Not::not")]
    pub is_chosen: bool,
    /// Whether the row is omitted from terminal and Markdown output, and appears only in the HTML report and the data
    /// files.
    #[serde(rename = "minor", default, skip_serializing_if = "Not::not")]
    pub is_minor: bool,
}

/// A borrowed view of the main table or of an additional one, for the renderers.
#[derive(Clone, Copy)]
pub(crate) struct BorrowedTable<'a> {
    pub heading: &'a str,
    pub columns: &'a [Column],
    pub rows: &'a [Row],
}

impl StudyResult {
    /// Returns the non-empty tables, the main one first.
    pub(crate) fn tables(&self) -> impl Iterator<Item = BorrowedTable<'_>> {
        let main = BorrowedTable { heading: &self.heading, columns: &self.columns, rows: &self.rows };
        let others = self.details.iter().map(|detail| BorrowedTable {
            heading: &detail.heading,
            columns: &detail.columns,
            rows: &detail.rows,
        });
        std::iter::once(main).chain(others).filter(|table| !table.rows.is_empty())
    }
}

impl<'a> BorrowedTable<'a> {
    /// Returns the rows that the terminal and Markdown output show, which are those without `is_minor`.
    pub fn summary_rows(self) -> impl Iterator<Item = &'a Row> {
        self.rows.iter().filter(|row| !row.is_minor)
    }

    /// Returns whether any row has its own verdict.
    pub fn has_verdicts(self) -> bool {
        self.rows.iter().any(|row| row.outcome.is_some())
    }

    /// Returns whether a column holds text, which is left-aligned, rather than numbers.
    pub fn is_text_column(self, column: usize) -> bool {
        let mut cells = self.rows.iter().filter_map(|row| row.cells.get(column));
        cells.all(|cell| cell.value.is_none() && cell.unit.is_none())
    }

    /// Returns the `why` texts of the rows, skipping rows with `is_minor`. Rows with the same text share one entry, in
    /// the form `row a, row b: text`.
    pub fn row_explanations(self) -> Vec<String> {
        group_names_by_text(self.summary_rows().filter_map(|row| Some((row.name.as_str(), row.why.clone()?))))
    }

    /// Returns the explanations and suggested fixes of a row's cells. Cells with the same text share one entry, in the
    /// form `column a, column b: text`.
    pub fn cell_explanations(self, row: &Row) -> Vec<String> {
        let cells = self.columns.iter().zip(&row.cells);
        group_names_by_text(
            cells.filter_map(|(column, cell)| Some((column.heading.as_str(), cell.explanation_and_fix()?))),
        )
    }
}

/// A list of names that is longer than this many bytes is shortened to its first two names and a count of the others.
const NAME_LIST_BYTES_MAX: usize = 160;

/// Groups the names that have the same text, and formats each group as `a, b: text`.
fn group_names_by_text<'n>(texts: impl Iterator<Item = (&'n str, String)>) -> Vec<String> {
    let mut groups: Vec<(Vec<&str>, String)> = Vec::new();
    for (name, text) in texts {
        match groups.iter_mut().find(|(_, other)| *other == text) {
            Some((names, _)) => names.push(name),
            None => groups.push((vec![name], text)),
        }
    }
    let format_names = |names: &[&str]| match names.join(", ") {
        all if all.len() <= NAME_LIST_BYTES_MAX || names.len() < 4 => all,
        _ => short_list(names, 2, ListStyle::Commas),
    };
    groups.into_iter().map(|(names, text)| format!("{}: {text}", format_names(&names))).collect()
}

impl Column {
    /// Creates a column from its machine-readable name and its heading.
    pub fn new(name: impl Into<String>, heading: impl Into<String>) -> Column {
        Column { name: name.into(), heading: heading.into() }
    }

    /// Creates the column for a metric.
    pub fn of_measure(name: &str) -> Column {
        let heading = crate::results::summary::metric_heading(name);
        Column::new(name, if heading.is_empty() { name } else { &heading })
    }
}
