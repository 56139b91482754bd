//! The scorecard of `ekssim benchmark`, formatted for display.
//!
//! The stored table has one column for each architecture, and each cell has its own metric and target. Programs rely on
//! that layout. The displayed table has an extra column with each row's metric and target, and follows the figures.

use crate::results::benchmark::Figures;
use crate::results::{Cell, Column, Detail, Row, StudyResult};
use serde_json::json;
use sim_study::{Unit, VerdictStatus};
use std::borrow::Cow;

/// The field that counts the changed figures of two benchmarks. Their table is the first of `details`.
pub(crate) const CHANGED_FIGURES_KEY: &str = "changed_figures";

impl StudyResult {
    pub(crate) fn is_scorecard(&self) -> bool {
        self.study == "benchmark"
    }

    /// Returns the result with the tables that the terminal, Markdown and HTML show.
    pub(crate) fn for_display(&self) -> Cow<'_, StudyResult> {
        if self.study == "availability" {
            let mut shown = self.clone();
            let causes = shown.details.iter_mut().flat_map(|table| &mut table.rows).flat_map(|row| &mut row.cells);
            for name in shown.rows.iter_mut().map(|row| &mut row.name).chain(causes.map(|cell| &mut cell.text)) {
                *name = incident_name(name).to_owned();
            }
            return Cow::Owned(shown);
        }
        if self.named.contains_key(CHANGED_FIGURES_KEY)
            && let Some(Detail { heading, columns, rows }) = self.details.first().cloned()
        {
            return Cow::Owned(StudyResult { heading, columns, rows, details: Vec::new(), ..self.clone() });
        }
        if !self.is_scorecard() {
            let mut shown = self.clone();
            hide_absent_harms(&mut shown.columns, &mut shown.rows);
            for detail in &mut shown.details {
                hide_absent_harms(&mut detail.columns, &mut detail.rows);
            }
            return Cow::Owned(shown);
        }
        let mut shown = self.clone();
        for row in shown.rows.iter_mut().filter(|row| row.is_monthly_cost()) {
            row.name = "monthly cost".to_owned();
        }
        if self.has_breaking_points() {
            return Cow::Owned(shown);
        }
        let columns = std::iter::once(Column::new("target", "target")).chain(self.columns.iter().cloned()).collect();
        let mut rows = Vec::from_iter(shown.rows.iter().map(|row| self.scorecard_row(row)));
        match Figures::of(self) {
            Some(figures) => {
                rows.retain(|row| !row.is_monthly_cost());
                shown.details.insert(0, Detail { heading: "the suite's targets when …".to_owned(), columns, rows });
                shown.rows.retain(Row::is_monthly_cost);
                shown.rows.splice(..0, figures.table_rows());
            }
            None => (shown.columns, shown.rows) = (columns, rows),
        }
        Cow::Owned(shown)
    }

    /// Returns whether this is a benchmark of the control plane's tiers.
    pub(crate) fn has_breaking_points(&self) -> bool {
        self.named.contains_key("breaking_points")
    }

    fn scorecard_row(&self, row: &Row) -> Row {
        let mut targets: Vec<String> = Vec::new();
        for target in row.cells.iter().filter_map(describe_target) {
            if !targets.contains(&target) {
                targets.push(target);
            }
        }
        // Show "n/a" if the scenario passed but its fault did not apply. Such a pass says nothing about the
        // architecture.
        let cells = self.columns.iter().zip(&row.cells).map(|(column, cell)| match cell.outcome {
            Some(VerdictStatus::Met) if self.runs_without_fault(row, column) => {
                Cell { why: cell.why.clone(), ..Cell::words("n/a") }
            }
            _ => cell.clone(),
        });
        Row { cells: std::iter::once(Cell::words(targets.join(", "))).chain(cells).collect(), ..row.clone() }
    }

    fn runs_without_fault(&self, row: &Row, column: &Column) -> bool {
        let listed = self.named.get("not_exposed").and_then(|cells| cells.as_array());
        listed.is_some_and(|cells| cells.contains(&json!({ "row": row.name, "column": column.name })))
    }
}

/// Returns the name that users read for an incident, given the name that `result.json` stores.
pub fn incident_name(stored: &str) -> &str {
    match stored {
        "zone-lost" => "zone-outage",
        "node-lost" => "node-failure",
        "assumed-rollout" => "rollout",
        other => other,
    }
}

impl Row {
    /// Returns whether the row holds prices and no verdicts, like the last row of a scorecard.
    pub(crate) fn is_monthly_cost(&self) -> bool {
        let units = || self.cells.iter().filter_map(|cell| cell.unit);
        units().next().is_some() && units().all(|unit| unit == Unit::Usd)
    }
}

/// Returns a cell's metric and target, such as `success rate >= 99%`.
pub(crate) fn describe_target(cell: &Cell) -> Option<String> {
    Some(format!("{} {}", Column::of_measure(cell.measure.as_ref()?).heading, cell.wanted.as_ref()?))
}

/// Removes the column of each rare harm that no row has.
fn hide_absent_harms(columns: &mut Vec<Column>, rows: &mut [Row]) {
    for index in (0..columns.len()).rev() {
        let cells =
            Vec::from_iter(rows.iter().filter_map(|row| row.cells.get(index)).filter(|it| it.outcome.is_some()));
        let is_absent = !cells.is_empty()
            && cells.iter().all(|it| it.outcome != Some(VerdictStatus::Missed) && it.value == Some(0.0));
        if is_absent && sim_eks::record::HarmKind::is_rare(&columns[index].name) {
            columns.remove(index);
            for row in rows.iter_mut().filter(|row| index < row.cells.len()) {
                row.cells.remove(index);
            }
        }
    }
}
