//! The view model for the top of a run's or a study's report.
//!
//! A [`View`] holds a headline, a few tables and labeled notes, in order of importance. It does not depend on the
//! output width. The short summary and the top of the HTML reports of runs and studies are rendered from a view. The
//! texts in a view are not escaped, so each renderer must escape them.
//!
//! The short summary drops the least important rows and notes until the text fits its size limit, and reports how many
//! were dropped. A note that could invalidate the verdict is always shown or counted. The `summary_focus` module
//! selects a scenario's key metrics, and the `headline_sentence` module writes the one-sentence result.

mod headline_sentence;
mod notes;
mod own_cluster;
mod run;
pub(crate) mod sentence_format;
mod study;
mod summary_focus;
mod tables;

pub(crate) use sentence_format::capitalized;
pub(crate) use study::strip_verdict_prefix;

pub(crate) use notes::importance_of;

use crate::VerdictStatus;
use crate::study_result::label::Label;

/// The key results of a run or a study, as the short summary and the top of the HTML report show them.
///
/// [`Report::view`](crate::Report::view) and [`StudyResult::view`](crate::StudyResult::view) build a view.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct View {
    /// The overall verdict, or `None` if the result has none.
    pub(crate) verdict: Option<VerdictStatus>,
    /// The headline: one sentence, without the leading verdict such as `MET`.
    pub(crate) headline: String,
    /// The non-empty tables.
    pub(crate) tables: Vec<ViewTable>,
    /// The notes, in display order.
    pub(crate) notes: Vec<Note>,
}

/// The subject of a table's rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TableKind {
    /// Services and dependencies that go down or lose replicas.
    ServiceOutages,
    /// One line each on the services within their limits, the Kubernetes API and the requests. It has no headings.
    Overview,
    /// Application requests, by traffic source.
    Requests,
    /// Clients of the Kubernetes API.
    ApiClients,
    /// The metrics that show the effects of a run's faults and changes.
    EffectMetrics,
    /// A run's objectives. The short summary shows this table without column headings.
    Objectives,
    /// The variants of a run, or the main table of a study.
    Alternatives,
}

impl TableKind {
    pub fn has_headings(self) -> bool {
        !matches!(self, TableKind::Objectives | TableKind::Overview)
    }
}

/// A table whose first column names the rows.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ViewTable {
    pub kind: TableKind,
    pub columns: Vec<ViewColumn>,
    /// The rows, in display order.
    pub rows: Vec<ViewRow>,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ViewColumn {
    pub heading: String,
    /// Whether the column is numeric, and therefore right-aligned.
    pub is_numeric: bool,
    /// The order in which columns are dropped if the table is too wide. The highest value is dropped first.
    pub drop_priority: usize,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct ViewRow {
    pub verdict: Option<VerdictStatus>,
    /// Whether the study recommends this row.
    pub is_recommended: bool,
    /// Whether the row is that of a service that exceeds its limit.
    pub is_over_limit: bool,
    /// One text for each column.
    pub cells: Vec<String>,
    /// The order in which rows are dropped if the table is too long. The highest value is dropped first. Among rows
    /// with equal values, the last row is dropped first.
    pub drop_priority: usize,
}

/// The importance of a note to the verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Importance {
    /// The note could invalidate the verdict. Every output format shows such a note, or says that it was omitted.
    Caveat,
    /// The note gives the cause, the fix, or a part of the conclusion.
    KeyFinding,
    /// Background information, shown only if there is space.
    Background,
}

/// A labeled paragraph below the tables.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Note {
    /// The label of the report sentence from which this note was built, if that sentence has a label.
    pub sentence_label: Option<Label>,
    /// The heading, one capitalized word: `Cause`, `Fix`, `Check`, `Warning`.
    pub heading: String,
    /// The text of the note. It consists of whole sentences, with the most important sentence first.
    pub text: String,
    pub importance: Importance,
    /// The number of warnings or remarks that the note stands for. It is 1, except in a note such as "5 more warnings".
    pub warning_count: usize,
    /// Whether the short summary shows this note before all other caveats.
    pub is_pinned: bool,
}

impl ViewColumn {
    fn new_text(heading: impl Into<String>, drop_priority: usize) -> ViewColumn {
        ViewColumn { heading: heading.into(), is_numeric: false, drop_priority }
    }

    fn new_numeric(heading: impl Into<String>, drop_priority: usize) -> ViewColumn {
        ViewColumn { heading: heading.into(), is_numeric: true, drop_priority }
    }
}

impl ViewTable {
    /// Creates a table and removes its empty columns. Returns `None` if there are no rows.
    fn new(kind: TableKind, mut columns: Vec<ViewColumn>, mut rows: Vec<ViewRow>) -> Option<ViewTable> {
        rows.iter_mut().for_each(|row| row.cells.resize(columns.len(), String::new()));
        for column in (1..columns.len()).rev() {
            if rows.iter().all(|row| row.cells[column].is_empty()) {
                columns.remove(column);
                rows.iter_mut().for_each(|row| _ = row.cells.remove(column));
            }
        }
        (!rows.is_empty()).then_some(ViewTable { kind, columns, rows })
    }
}
