//! Keeps an answer in a study's result, and converts the result's tables for the first screen.

use super::{Answer, Entry};
use crate::results::short_answer::{Place, ShortAnswer, Table, TableRow};
use crate::results::{Cell, Column, Difference, Row, StudyResult, VerdictStatus, View};
use serde::Deserialize;

const JSON_KEY: &str = "short_answer";
/// A table with more columns than this leaves out the objectives that every row meets.
const COLUMNS_MAX: usize = 3;
/// The most rows of which an answer has all.
const ROWS_MAX: usize = 40;

impl ShortAnswer {
    /// Adds the rows of a result's table that are not minor, without their confidence intervals. `noun` says what a row
    /// stands for.
    pub fn add_rows(&mut self, noun: &str, heading: &str, columns: &[Column], rows: &[Row]) {
        let rows: Vec<&Row> = rows.iter().filter(|row| !row.is_minor).collect();
        let cells = |column: usize| rows.iter().filter_map(move |row| row.cells.get(column));
        let is_met = |column: &usize| cells(*column).all(|cell| cell.outcome == Some(VerdictStatus::Met));
        let is_objective =
            |column: &usize| cells(*column).any(|cell| cell.measure.as_ref() == Some(&columns[*column].name));
        let mut settled: Vec<usize> = (0..columns.len()).filter(|at| is_objective(at) && is_met(at)).collect();
        // How latency grows is the point of a load sweep, whether or not it is met.
        settled.retain(|at| !columns[*at].name.contains(".latency.") && !columns[*at].name.starts_with("slo."));
        settled.drain(..settled.len().saturating_sub(columns.len().saturating_sub(COLUMNS_MAX)));
        let shown: Vec<usize> = (0..columns.len()).filter(|at| !settled.contains(at)).collect();
        let column = |at: &usize| (columns[*at].heading.clone(), cells(*at).any(|cell| cell.unit.is_some()));
        let row = |(index, row): (usize, &&Row)| {
            let texts = shown.iter().map(|at| row.cells.get(*at).map(format_cell).unwrap_or_default());
            let name = if row.name == super::alternatives::UNCHANGED { "today" } else { &row.name };
            let texts = std::iter::once(name.to_owned()).chain(texts).collect();
            TableRow { is_chosen: row.is_chosen, ..TableRow::new(row.outcome, row_place(&rows, index), texts) }
        };
        self.add_table(Table {
            note: String::new(),
            noun: noun.to_owned(),
            columns: std::iter::once((heading.to_owned(), false)).chain(shown.iter().map(column)).collect(),
            rows: rows.iter().enumerate().map(row).collect(),
        });
    }
}

/// Formats a cell's value without its confidence interval, and marks it unless it meets its target.
pub fn format_cell(cell: &Cell) -> String {
    match cell.outcome {
        // A latency can look lower only because more requests fail, and the full text says so.
        _ if cell.difference.as_ref().is_some_and(Difference::has_survivor_bias_remark) => cell.display_text(),
        Some(VerdictStatus::Met) => cell.brief().to_owned(),
        Some(VerdictStatus::Open) => format!("{} (unsure)", cell.brief()),
        _ => format!("{}{}", cell.verdict_symbol(), cell.brief()),
    }
}

/// Of very many rows, an answer has the first, the last, the recommended one and those beside a change of the verdict.
pub(crate) fn row_place(rows: &[&Row], index: usize) -> Place {
    let (row, neighbors) = (rows[index], &rows[index.saturating_sub(1)..rows.len().min(index + 2)]);
    let is_edge = index == 0 || index + 1 == rows.len() || neighbors.iter().any(|it| it.outcome != row.outcome);
    Place::answer_if(rows.len() <= ROWS_MAX || row.is_chosen || is_edge)
}

impl StudyResult {
    /// Returns the key results, for the short summary and the top of the HTML report.
    pub fn view(&self) -> View {
        View(self.short_answer())
    }

    /// Returns the stored answer, with the sentences that were added since. A result that stores none, such as one of
    /// an earlier release, gets an answer from its sentences and its main table.
    pub(crate) fn short_answer(&self) -> ShortAnswer {
        let stored = self.named.get(JSON_KEY).and_then(|stored| ShortAnswer::deserialize(stored).ok());
        let stored = stored.filter(|answer| self.verdict.is_none() || self.verdict == answer.verdict);
        let mut answer = stored.unwrap_or_else(|| self.conclusion_and_main_table());
        self.sentences.iter().skip(answer.covered_sentences).for_each(|it| answer.show(Entry::of_sentence(it)));
        ShortAnswer { covered_sentences: self.sentences.len(), ..answer }
    }

    /// Stores an answer.
    #[must_use]
    pub fn with_answer(mut self, answer: Answer) -> StudyResult {
        self.store(answer);
        self
    }

    /// Changes the stored answer.
    pub fn edit_answer(&mut self, change: impl FnOnce(&mut Answer)) {
        let mut answer = Answer { screen: self.short_answer(), account: std::mem::take(&mut self.sentences) };
        change(&mut answer);
        self.store(answer);
    }

    fn store(&mut self, Answer { screen, account }: Answer) {
        let screen = ShortAnswer { covered_sentences: account.len(), ..screen };
        self.named.insert(JSON_KEY.to_owned(), serde_json::json!(screen));
        self.sentences = account;
    }

    /// Stores an answer whose first screen has the first `count` tables.
    #[must_use]
    pub fn with_answer_and_tables(self, mut answer: Answer, count: usize) -> StudyResult {
        self.add_tables(&mut answer.screen, count);
        self.with_answer(answer)
    }

    pub(crate) fn add_tables(&self, screen: &mut ShortAnswer, count: usize) {
        self.for_display().tables().take(count).for_each(|it| screen.add_rows("row", it.heading, it.columns, it.rows));
    }

    fn conclusion_and_main_table(&self) -> ShortAnswer {
        let Some(first) = self.sentences.first() else { return ShortAnswer::default() };
        // A study without objectives, such as a calibration, has no verdict.
        let verdict = self.verdict.or(first.outcome.filter(|_| self.rows.iter().any(|row| row.outcome.is_some())));
        // Earlier releases stored the verdict only as a prefix of the sentence.
        let text = first.told();
        let rest = verdict.and_then(|verdict| text.strip_prefix(&format!("{}: ", verdict.word().to_uppercase())));
        let mut answer = ShortAnswer::new(verdict, [rest.unwrap_or(&text).to_owned()]);
        answer.covered_sentences = 1;
        // If compared runs have no objectives in common, only the second table shows how they differ.
        let count = if self.study == "compare" && verdict.is_none() { 2 } else { 1 };
        self.add_tables(&mut answer, count);
        answer
    }
}
