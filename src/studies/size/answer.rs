//! Builds the first screen of `ekssim size`: the chosen size, and for each other size that matters its price and the
//! reason why it is rejected.

use super::output::format_usd;
use super::search::{CandidateState, SearchState};
use crate::studies::shared::tested::describe_scenario;
use reports::answer::{Answer, Entry};
use reports::results::short_answer::{Place, Table, TableRow, Topic};
use reports::{Cell, Column, Row, StudyResult, VerdictStatus};
use sim_study::Unit;

/// The number of objectives whose values the row of a size that is not rejected gives.
const STATED_OBJECTIVES_MAX: usize = 2;
/// The fewest replications that a size gets by default.
const USUAL_RUNS_MIN: u32 = 6;

pub(super) fn add_sizes(answer: &mut Answer, result: &StudyResult, searcher: &SearchState<'_>) {
    let rows: Vec<&Row> = result.rows.iter().filter(|row| !row.is_minor).collect();
    let chosen = rows.iter().position(|row| row.is_chosen);
    let row = |(index, row): (usize, &&Row)| {
        let is_near = matches!(chosen.unwrap_or(rows.len()).checked_sub(index), Some(0 | 1));
        let place = Place::answer_if(is_near || index + 1 == rows.len());
        let is_unchanged = state_of(row, searcher).is_some_and(|it| it.candidate.changes.display_lines.is_empty());
        let cells = vec![
            row.name.clone() + if is_unchanged { " (today)" } else { "" },
            price(row).map(|it| it.brief().to_owned()).unwrap_or_default(),
            describe(row, searcher),
        ];
        TableRow {
            is_chosen: row.is_chosen && row.outcome == Some(VerdictStatus::Met),
            ..TableRow::new(row.outcome, place, cells)
        }
    };
    answer.screen.add_table(Table::new(
        "size",
        &["size", "monthly cost", "result"],
        1..2,
        rows.iter().enumerate().map(row).collect(),
    ));
    if let Some((at, _)) = &searcher.chosen {
        let state = &searcher.candidate_states[*at];
        answer.screen.figures.push(("chosen size".to_owned(), state.candidate.name.clone()));
        answer.screen.figures.push(("monthly cost".to_owned(), format_usd(state.monthly_cost_usd)));
        if searcher.are_objectives_met() && state.runs < USUAL_RUNS_MIN {
            let text = "with so few runs, the search can overlook a placement of pods that needs more nodes";
            answer.add(Entry::context(Topic::Check, text));
        }
    }
    let is_missed = rows.iter().all(|row| row.outcome == Some(VerdictStatus::Missed));
    let tested =
        searcher.candidate_states.first().map(|it| describe_scenario(&result.title, &it.candidate.model, is_missed));
    answer.add(Entry::context(Topic::Tested, tested.as_ref().unwrap_or(&result.title)));
    answer.screen.not_covered.push("other incidents and loads".to_owned());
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
        .or_else(|| values.reduce(|all, next| format!("{all}; {next}")))
        .unwrap_or_else(|| if row.outcome == Some(VerdictStatus::Met) { "every pod has a node" } else { "" }.to_owned())
}
