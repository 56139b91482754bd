//! Compares two stored results cell by cell, to find the verdicts and values that changed. Both results must come from
//! the same subcommand.

mod figures;

use crate::results::benchmark::Figures;
use crate::results::numbers::show;
use crate::results::summary::count_with_noun;
use crate::results::{Cell, Column, Difference, Row, Sentence, StudyResult};
use serde_json::json;
use sim_study::Mean;

/// The reason why two results cannot be compared.
#[derive(Debug, thiserror::Error)]
pub enum NotComparable {
    /// The results come from different subcommands, whose names the two fields hold.
    #[error("one is a result of {0} and the other of {1}")]
    Studies(String, String),
    /// The results come from different versions of the benchmark suite.
    #[error("they use different benchmark suites")]
    Suites,
    /// The results have no cell in common.
    #[error("their tables have no cell in common")]
    Disjoint,
}

impl StudyResult {
    /// Compares this result with an earlier one. Rows and columns are matched by name. If no column names match,
    /// columns are matched by position. This happens, for example, with benchmark results for two different
    /// architectures.
    ///
    /// # Errors
    /// [`NotComparable`] if the results come from different commands or benchmark suites, or have no cell in common.
    pub fn changes_since(&self, before: &StudyResult) -> Result<StudyResult, NotComparable> {
        if self.study != before.study {
            return Err(NotComparable::Studies(before.study.clone(), self.study.clone()));
        }
        if self.named.get("suite") != before.named.get("suite") {
            return Err(NotComparable::Suites);
        }
        let columns = matched_columns(before, self);
        let earlier = |row: &Row| before.rows.iter().find(|other| other.name == row.name);
        let rows: Vec<(&Row, &Row)> = self.rows.iter().filter_map(|row| Some((earlier(row)?, row))).collect();
        let cell_count = rows.len() * columns.len();
        if cell_count == 0 {
            return Err(NotComparable::Disjoint);
        }
        let mut changed = 0;
        let mut cell = |old: Option<&Cell>, new: Option<&Cell>| {
            let change = old.zip(new).and_then(|(old, new)| cell_if_changed(old, new, 0.05 / cell_count as f64));
            changed += u64::from(change.is_some());
            change.unwrap_or_else(|| Cell::words("no difference"))
        };
        let rows = rows.into_iter().map(|(old, new)| Row {
            name: new.name.clone(),
            cells: columns
                .iter()
                .map(|&(old_index, new_index)| cell(old.cells.get(old_index), new.cells.get(new_index)))
                .collect(),
            ..Row::default()
        });
        let rows = rows.collect();
        let first = match changed {
            0 => format!("there is no difference in any of {}", count_with_noun(cell_count as u64, "cell")),
            _ => format!(
                "the results show {} in {}",
                count_with_noun(changed, "difference"),
                count_with_noun(cell_count as u64, "cell")
            ),
        };
        let mut comparison = StudyResult {
            study: "compare".to_owned(),
            title: format!("{}: what changed", self.title),
            seed: self.seed,
            sentences: vec![Sentence::answer(None, first)],
            named: [("differences".to_owned(), json!(changed))].into(),
            heading: self.heading.clone(),
            columns: columns
                .iter()
                .map(|&(old_index, new_index)| comparison_column(&before.columns[old_index], &self.columns[new_index]))
                .collect(),
            rows,
            notes: comparison_notes(before, self, &columns),
            ..StudyResult::default()
        };
        let figures = Figures::of(before).zip(Figures::of(self));
        if let Some((old, new)) = &figures {
            comparison = figures::with_changes(comparison, [old, new], &columns);
            comparison.edit_answer(|answer| answer.extend(figures::reversed_verdicts(before, self, &columns)));
        }
        comparison.merge_warnings(self);
        // What only the earlier benchmark of the same architectures warns of has been fixed.
        if figures.is_none() || before.columns != self.columns {
            comparison.merge_warnings(before);
        }
        Ok(comparison)
    }
}

/// Returns a pair for each column that both results have: the column's index in `before`, and its index in `after`.
fn matched_columns(before: &StudyResult, after: &StudyResult) -> Vec<(usize, usize)> {
    let earlier = |column: &Column| before.columns.iter().position(|other| other.name == column.name);
    let by_name: Vec<_> =
        after.columns.iter().zip(0..).filter_map(|(column, index)| Some((earlier(column)?, index))).collect();
    if by_name.is_empty() { (0..before.columns.len()).zip(0..after.columns.len()).collect() } else { by_name }
}

fn comparison_column(old: &Column, new: &Column) -> Column {
    if old.name == new.name {
        new.clone()
    } else {
        Column::new(&new.name, format!("{} → {}", old.heading, new.heading))
    }
}

/// Returns the new cell annotated with the old value, if the verdict changed or the value changed significantly.
fn cell_if_changed(old: &Cell, new: &Cell, significance_level: f64) -> Option<Cell> {
    let difference = unpaired_difference(old, new, significance_level);
    let differs = difference.as_ref().map_or(old.brief() != new.brief(), |found| found.is_significant);
    let was = format!("was {}{}", old.verdict_symbol(), old.brief());
    (differs || old.outcome != new.outcome).then(|| match difference {
        Some(found) => {
            Cell { difference: Some(Difference { text: format!("{was}, {}", found.text), ..found }), ..new.clone() }
        }
        None => Cell { text: format!("{}, {was}", new.brief()), difference: None, ..new.clone() },
    })
}

/// Computes the difference between two cells, treating their values as statistically independent. If both results used
/// the same random numbers, the confidence interval is wider than necessary but still valid.
fn unpaired_difference(old: &Cell, new: &Cell, significance_level: f64) -> Option<Difference> {
    let (unit, value) = (new.unit.filter(|_| old.measure == new.measure)?, new.value? - old.value?);
    let half = match old.error.zip(new.error) {
        Some(((a, freedom_a), (b, freedom_b))) => {
            let freedom = if a > b { freedom_a } else { freedom_b }.clamp(1, 10_000);
            Mean { value, error: libm::hypot(a, b), freedom, skewness: 0.0 }
                .half_width(significance_level)
                .unwrap_or(0.0)
        }
        None => 0.0,
    };
    let interval_suffix = if half > 0.0 { format!(" ±{}", show(unit, half)) } else { String::new() };
    Some(Difference {
        text: format!("{}{}{interval_suffix}", if value < 0.0 { "−" } else { "+" }, show(unit, value.abs())),
        value,
        interval: Some([value - half, value + half]),
        is_significant: value.abs() > half && old.brief() != new.brief(),
    })
}

fn comparison_notes(before: &StudyResult, after: &StudyResult, matched: &[(usize, usize)]) -> Vec<String> {
    let (old_index, new_index): (Vec<usize>, Vec<usize>) = matched.iter().copied().unzip();
    let mut notes = Vec::new();
    for (word, one, other, matched) in [("Before", before, after, old_index), ("After", after, before, new_index)] {
        let columns =
            (0..one.columns.len()).filter(|index| !matched.contains(index)).map(|index| &*one.columns[index].heading);
        let rows = one.rows.iter().map(|row| &*row.name).filter(|name| other.rows.iter().all(|row| row.name != *name));
        let unmatched = columns.chain(rows).collect::<Vec<_>>().join(", ");
        let unmatched =
            if unmatched.is_empty() { unmatched } else { format!("; not in the other result: {unmatched}") };
        notes.push(format!("{word}: {} ({}, seed {}){unmatched}.", one.command, one.program, one.seed));
    }
    notes.push(
        "A cell differs if its verdict changed, or if its value changed significantly (95 % over all cells together)."
            .to_owned(),
    );
    notes
}
