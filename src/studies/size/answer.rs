//! Builds the short answer of `ekssim size`: the chosen size, and for each other size that matters its price and the
//! reason why it is rejected.

use super::output::format_usd;
use super::search::{CandidateState, SearchState};
use reports::internal::Label;
use reports::internal::answer::{ShortAnswer, Table, TableRow, Topic, Weight};
use reports::{Cell, Column, Row, Sentence, StudyResult, VerdictStatus};
use sim_study::Unit;

/// The number of objectives whose values the row of a size that is not rejected gives.
const STATED_OBJECTIVES_MAX: usize = 2;

/// `rejection` is the sentence on the next smaller size, which the table replaces.
pub(super) fn build(result: &StudyResult, searcher: &SearchState<'_>, rejection: Option<&Sentence>) -> ShortAnswer {
    let mut answer = ShortAnswer::new(result.verdict, result.sentences.first().map(|first| first.text.clone()));
    let rows: Vec<&Row> = result.rows.iter().filter(|row| !row.is_minor).collect();
    let chosen = rows.iter().position(|row| row.is_chosen);
    let row = |(index, row): (usize, &&Row)| {
        let weight = match chosen.unwrap_or(rows.len()).checked_sub(index) {
            Some(0 | 1) => Weight::Essential,
            _ if index + 1 == rows.len() => Weight::Important,
            _ => Weight::Useful,
        };
        let is_unchanged = state_of(row, searcher).is_some_and(|it| it.candidate.changes.display_lines.is_empty());
        let cells = vec![
            row.name.clone() + if is_unchanged { " (today)" } else { "" },
            price(row).map(|it| it.brief().to_owned()).unwrap_or_default(),
            describe(row, searcher),
        ];
        TableRow { is_chosen: row.is_chosen, ..TableRow::new(row.outcome, weight, cells) }
    };
    answer.add_table(Table::new(
        "size",
        &["size", "a month", "result"],
        1..2,
        rows.iter().enumerate().map(row).collect(),
    ));
    for sentence in result.sentences.iter().skip(1).filter(|sentence| Some(*sentence) != rejection) {
        match Label::of(sentence) {
            // Fargate has its row, unless it is the best choice and needs an explanation.
            Some(Label::Fargate) if result.named.get("fargate").is_some_and(|it| it["is_cheapest"] == true) => {
                answer.add(Topic::Also, Weight::Essential, sentence.told());
            }
            _ => answer.add_sentences([sentence]),
        }
    }
    if let Some((at, _)) = &searcher.chosen {
        let state = &searcher.candidate_states[*at];
        answer.figures.push(("chosen size".to_owned(), state.candidate.name.clone()));
        answer.figures.push(("monthly cost".to_owned(), format_usd(state.monthly_cost_usd)));
    }
    answer.add(Topic::Tested, Weight::Important, &result.title);
    answer.not_covered.push("other incidents and loads".to_owned());
    answer
}

fn state_of<'s, 'c>(row: &Row, searcher: &'s SearchState<'c>) -> Option<&'s CandidateState<'c>> {
    searcher.candidate_states.iter().find(|state| state.candidate.name == row.name)
}

fn price(row: &Row) -> Option<&Cell> {
    row.cells.iter().rfind(|cell| cell.unit == Some(Unit::Usd))
}

/// Returns why a size is rejected or, if it is not, the values of its first objectives.
fn describe(row: &Row, searcher: &SearchState<'_>) -> String {
    let is_shown = |cell: &&Cell| match row.outcome {
        Some(VerdictStatus::Met) => cell.outcome.is_some() && cell.unit != Some(Unit::Count),
        outcome => cell.outcome == outcome,
    };
    let value = |cell: &Cell| Some(format!("{}: {}", Column::of_measure(cell.measure.as_ref()?).heading, cell.brief()));
    let values = row.cells.iter().filter(is_shown).filter_map(value).take(STATED_OBJECTIVES_MAX);
    let reason = state_of(row, searcher).and_then(|state| Some(state.rejection_reason.as_ref()?.brief.clone()));
    reason
        .or_else(|| row.why.clone())
        .filter(|_| !row.is_chosen)
        .unwrap_or_else(|| values.collect::<Vec<_>>().join("; "))
}
