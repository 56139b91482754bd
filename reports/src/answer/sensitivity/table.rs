//! Renders the results of a sensitivity analysis as a table, as JSON, and as tornado charts.

use crate::diagnosis::sensitivity::{Conclusion, Effect, Reference, Sensitivity, TestedAssumption, TestedEnd};
use crate::results::{Cell, Column, Detail, Row, StudyResult};
use serde_json::{Value, json};
use sim_kernel::CompactSort;
use sim_study::Unit;

/// A table row is omitted from terminal and Markdown output if the verdict holds and every objective's value changes by
/// less than this fraction. The HTML report and the data files still have the row.
const NEGLIGIBLE_RELATIVE_CHANGE: f64 = 0.05;

impl StudyResult {
    /// Adds a sensitivity analysis to this result, as summary sentences, a table and a JSON entry. The analysis must be
    /// for the configuration that the study recommends.
    #[must_use]
    pub fn with_sensitivity(mut self, sensitivity: &Sensitivity) -> StudyResult {
        self.edit_answer(|answer| answer.extend(sensitivity.entries(true)));
        self.add_sensitivity_details(sensitivity);
        self
    }

    /// Adds the table and the JSON of a sensitivity analysis.
    pub(crate) fn add_sensitivity_details(&mut self, sensitivity: &Sensitivity) {
        self.details.push(sensitivity.table());
        self.named.insert("sensitivity".to_owned(), sensitivity.to_json());
    }
}

impl Sensitivity {
    /// Returns a table with one row for the original run, and one row for each changed value that was rerun. If only
    /// some assumptions were tested, every row gets `is_minor`, so terminal and Markdown output omit the table.
    pub(crate) fn table(&self) -> Detail {
        let column = |reference: &Reference| {
            Column::new(&reference.objective.measure, format!("{} {}", reference.heading(), reference.objective.text))
        };
        let original = Row {
            name: "as assumed".to_owned(),
            outcome: Some(self.verdict),
            cells: self
                .objectives
                .iter()
                .map(|reference| reference.result_cell(&reference.result))
                .chain([Cell::words("")])
                .collect(),
            is_minor: !self.is_full,
            ..Row::default()
        };
        let ends = self
            .assumptions_by_importance()
            .into_iter()
            .flat_map(|tested| tested.ends.iter().map(move |end| (tested, end)));
        let rows = ends.filter(|(_, end)| end.runs > 0).map(|(assumption, end)| self.range_end_row(assumption, end));
        Detail {
            heading: "assumption".to_owned(),
            columns: self.objectives.iter().map(column).chain([Column::new("reruns", "reruns")]).collect(),
            rows: std::iter::once(original).chain(rows).collect(),
        }
    }

    fn range_end_row(&self, assumption: &TestedAssumption, end: &TestedEnd) -> Row {
        let values = self.objectives.iter().zip(&end.effects).map(|(reference, effect)| reference.result_cell(effect));
        let is_negligible = self.conclusion_at(end) == Conclusion::Holds
            && self.largest_relative_change(end) < NEGLIGIBLE_RELATIVE_CHANGE;
        Row {
            name: format!("{} = {}", assumption.key, end.value),
            outcome: end.verdict(),
            cells: values.chain([Cell::figure(Unit::Count, f64::from(end.runs), end.runs.to_string())]).collect(),
            is_minor: !self.is_full || is_negligible,
            ..Row::default()
        }
    }

    /// Returns the largest relative change of any objective's value in the reruns at `end`.
    fn largest_relative_change(&self, end: &TestedEnd) -> f64 {
        self.objectives
            .iter()
            .zip(&end.effects)
            .map(|(reference, effect)| reference.relative_change(effect))
            .fold(0.0, f64::max)
    }

    /// Returns the assumptions with the most serious `Conclusion` first. Ties go to the assumption with the larger
    /// effect.
    pub(crate) fn assumptions_by_importance(&self) -> Vec<&TestedAssumption> {
        let change = |assumption: &TestedAssumption| {
            assumption.ends.iter().map(|end| self.largest_relative_change(end)).fold(0.0, f64::max)
        };
        let mut all: Vec<&TestedAssumption> = self.assumptions.iter().collect();
        all.compact_sort_by(|a, b| self.conclusion(a).cmp(&self.conclusion(b)).then(change(b).total_cmp(&change(a))));
        all
    }

    /// Returns the analysis as it is stored in `record.json`, with the conclusion added to each assumption.
    fn to_json(&self) -> Value {
        let mut all = json!(self);
        for (index, assumption) in self.assumptions.iter().enumerate() {
            all["assumptions"][index]["conclusion"] = json!(self.conclusion(assumption));
        }
        all
    }
}

impl Reference {
    fn result_cell(&self, effect: &Effect) -> Cell {
        Cell {
            measure: Some(self.objective.measure.clone()),
            value: effect.value,
            unit: Some(self.unit),
            interval: effect.interval,
            is_unfinished: effect.is_unfinished,
            wanted: Some(self.objective.text.clone()),
            outcome: Some(effect.outcome),
            ..Cell::words(self.format_effect(effect))
        }
    }
}
