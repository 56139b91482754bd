//! Keeps the short answer in a study's result, and converts the result's labeled sentences and tables to its entries.

use super::{Action, ShortAnswer, Table, TableRow, Topic, Weight};
use crate::study_result::label::{Label, QUESTION, TIER, name_and_text};
use crate::summary::count_with_noun;
use crate::{Cell, Column, Difference, Row, Sentence, StudyResult, VerdictStatus, View};
use serde::Deserialize;

const JSON_KEY: &str = "short_answer";
/// A table with more columns than this leaves out the objectives that every row meets.
const COLUMNS_MAX: usize = 3;

/// The topic and the weight of a sentence with each label.
const TOPICS: [(&str, Topic, Weight); 24] = [
    (Label::Broken.name(), Topic::Broken, Weight::Essential),
    (Label::Unchecked.name(), Topic::Removed, Weight::Essential),
    (Label::Caveat.name(), Topic::But, Weight::Essential),
    (Label::UnhealthyBaseline.name(), Topic::Warning, Weight::Essential),
    (Label::InputToVerify.name(), Topic::Check, Weight::Essential),
    (Label::ServicesDown.name(), Topic::Down, Weight::Essential),
    (Label::RemainingProblem.name(), Topic::Left, Weight::Essential),
    (Label::Change.name(), Topic::Change, Weight::Essential),
    (Label::Fix.name(), Topic::Fix, Weight::Essential),
    (Label::NextStep.name(), Topic::Fix, Weight::Essential),
    (Label::Why.name(), Topic::Cause, Weight::Essential),
    (Label::LimitingFactor.name(), Topic::Cause, Weight::Important),
    (Label::Warning.name(), Topic::Warning, Weight::Important),
    (Label::Dependency.name(), Topic::Down, Weight::Important),
    (Label::PeakLoad.name(), Topic::Load, Weight::Important),
    (Label::Requests.name(), Topic::Requests, Weight::Important),
    (Label::Api.name(), Topic::Api, Weight::Important),
    (TIER, Topic::Tier, Weight::Important),
    (QUESTION, Topic::Question, Weight::Important),
    (Label::Outcome.name(), Topic::Also, Weight::Useful),
    (Label::Headroom.name(), Topic::Margin, Weight::Useful),
    (Label::Stages.name(), Topic::Cause, Weight::Background),
    (Label::OtherZones.name(), Topic::Tested, Weight::Background),
    (Label::CurrentState.name(), Topic::Also, Weight::Background),
];

impl Topic {
    /// Returns the topic and the weight of a sentence, and its text without the label.
    pub(crate) fn of(sentence: &Sentence) -> (Topic, Weight, String) {
        let listed = |(label, text): (&str, &str)| {
            let (_, topic, weight) = TOPICS.iter().find(|(known, ..)| *known == label)?;
            Some((*topic, *weight, text.to_owned()))
        };
        let has_label = sentence.label.is_some() || Label::of(sentence).is_some();
        let weight = if has_label { Weight::Background } else { Weight::Important };
        name_and_text(sentence).and_then(listed).unwrap_or_else(|| (Topic::Also, weight, sentence.told()))
    }
}

impl ShortAnswer {
    /// Adds each sentence as a remark, under the topic of its label.
    pub fn add_sentences<'s>(&mut self, sentences: impl IntoIterator<Item = &'s Sentence>) {
        for (topic, weight, text) in sentences.into_iter().map(Topic::of) {
            match topic {
                Topic::Fix => self.actions.push(Action { text, ..Action::default() }),
                _ => self.add(topic, weight, text),
            }
        }
    }

    /// Adds the rows of a result's table that are not minor, without their confidence intervals. `noun` says what a row
    /// stands for.
    pub fn add_rows(&mut self, noun: &str, heading: &str, columns: &[Column], rows: &[Row]) {
        let rows: Vec<&Row> = rows.iter().filter(|row| !row.is_minor).collect();
        let cells = |column: usize| rows.iter().filter_map(move |row| row.cells.get(column));
        let is_met = |column: &usize| cells(*column).all(|cell| cell.outcome == Some(VerdictStatus::Met));
        let is_objective =
            |column: &usize| cells(*column).any(|cell| cell.measure.as_ref() == Some(&columns[*column].name));
        let mut settled: Vec<usize> = (0..columns.len()).filter(|at| is_objective(at) && is_met(at)).collect();
        settled.drain(..settled.len().saturating_sub(columns.len().saturating_sub(COLUMNS_MAX)));
        if !settled.is_empty() {
            let others = count_with_noun(settled.len() as u64, "other objective");
            self.add(Topic::Also, Weight::Important, format!("every row meets {others}"));
        }
        let shown: Vec<usize> = (0..columns.len()).filter(|at| !settled.contains(at)).collect();
        let column = |at: &usize| (columns[*at].heading.clone(), cells(*at).any(|cell| cell.unit.is_some()));
        let row = |(index, row): (usize, &&Row)| {
            let texts = shown.iter().map(|at| row.cells.get(*at).map(format_cell).unwrap_or_default());
            let texts = std::iter::once(row.name.clone()).chain(texts).collect();
            TableRow { is_chosen: row.is_chosen, ..TableRow::new(row.outcome, row_weight(&rows, index), texts) }
        };
        self.add_table(Table {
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
        _ => format!("{}{}", cell.verdict_symbol(), cell.brief()),
    }
}

/// The first row, the recommended one and those on either side of a change of the verdict are essential.
fn row_weight(rows: &[&Row], index: usize) -> Weight {
    let (row, neighbors) = (rows[index], &rows[index.saturating_sub(1)..rows.len().min(index + 2)]);
    let has_result = |cell: &Cell| cell.difference.is_some() || cell.outcome.is_some_and(|it| it != VerdictStatus::Met);
    match () {
        () if row.is_chosen || index == 0 || neighbors.iter().any(|it| it.outcome != row.outcome) => Weight::Essential,
        () if row.cells.iter().any(has_result) || index < COLUMNS_MAX => Weight::Important,
        () => Weight::Useful,
    }
}

impl StudyResult {
    /// Returns the key results, for the short summary and the top of the HTML report.
    pub fn view(&self) -> View {
        View(self.short_answer())
    }

    /// Returns the stored answer, with the sentences that were added since. A result that stores none, such as one of
    /// an earlier release, gets an answer from its sentences and its main table.
    #[doc(hidden)]
    pub fn short_answer(&self) -> ShortAnswer {
        let stored = self.named.get(JSON_KEY).and_then(|stored| ShortAnswer::deserialize(stored).ok());
        let stored = stored.filter(|answer| self.verdict.is_none() || self.verdict == answer.verdict);
        let mut answer = stored.unwrap_or_else(|| self.conclusion_and_main_table());
        answer.add_sentences(self.sentences.iter().skip(answer.covered_sentences));
        ShortAnswer { covered_sentences: self.sentences.len(), ..answer }
    }

    /// Stores the answer of the result as it is now.
    #[doc(hidden)]
    #[must_use]
    pub fn with_short_answer(mut self, answer: ShortAnswer) -> StudyResult {
        self.store_answer(answer);
        self
    }

    /// Changes the result and its answer together. The answer must account for the sentences that `change` adds.
    #[doc(hidden)]
    pub fn edit_with_answer(&mut self, change: impl FnOnce(&mut StudyResult, &mut ShortAnswer)) {
        let mut answer = self.short_answer();
        change(self, &mut answer);
        self.store_answer(answer);
    }

    fn store_answer(&mut self, answer: ShortAnswer) {
        let answer = ShortAnswer { covered_sentences: self.sentences.len(), ..answer };
        self.named.insert(JSON_KEY.to_owned(), serde_json::json!(answer));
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
        for table in self.for_display().tables().take(count) {
            answer.add_rows("row", table.heading, table.columns, table.rows);
        }
        answer
    }
}
