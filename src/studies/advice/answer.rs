//! Builds the short answer of `ekssim advise`: the objectives before and after, each change, and what is left.

use super::Advice;
use reports::internal::Label;
use reports::internal::answer::{ShortAnswer, Table, TableRow, Topic, Weight, format_cell, format_grouped_names};
use reports::{Cell, Report, StudyResult, VerdictStatus};

/// `before` is the report of the cluster as it is, and `conclusion` the first sentence without its figures.
pub(super) fn build(advice: &Advice, before: &Report, result: &StudyResult, conclusion: String) -> ShortAnswer {
    let (today, mut answer) =
        (before.short_answer(), ShortAnswer::new(result.verdict.or(advice.verdict()), [conclusion]));
    if advice.before.verdict != Some(VerdictStatus::Met) {
        let verdict = advice.before.verdict.map_or_else(String::new, |it| format!(" {}", it.word().to_uppercase()));
        answer.conclusion.extend(today.conclusion.first().map(|first| format!("Today{verdict}: {first}")));
    }
    answer.add_table(objectives_table(advice, result));
    let helped = format_grouped_names(&[&advice.brought_within_limit[..], &advice.kept_up].concat());
    for change in super::output::changes_by_need(advice) {
        let mut action = change.to_action();
        if advice.changes.len() == 1 {
            action.protects.clone_from(&helped);
        }
        if !change.serves_objectives {
            action.cost += " (no objective needs it)";
            action.weight = if answer.actions.is_empty() { Weight::Essential } else { Weight::Important };
        }
        answer.actions.push(action);
    }
    advice.questions.iter().for_each(|question| question.add_to(&mut answer));
    let outages = super::output::describe_remaining_outages(advice);
    for sentence in result.sentences.iter().skip(1) {
        match Label::of(sentence) {
            Some(Label::RemainingProblem) => {
                let weight = match outages.iter().position(|outage| outage == sentence) {
                    None => Weight::Essential,
                    Some(0) => Weight::Important,
                    Some(_) => Weight::Useful,
                };
                answer.add(Topic::Left, weight, &sentence.text);
            }
            Some(Label::Change) => answer.add(Topic::Change, Weight::Background, &sentence.text),
            Some(Label::UnhealthyBaseline | Label::Caveat) => answer.add_sentences([sentence]),
            _ => {}
        }
    }
    answer.remarks.extend(
        today.remarks.into_iter().filter(|it| matches!(it.topic, Topic::Cause | Topic::Tested | Topic::Limits)),
    );
    let change = format!("{}{}", if advice.usd_a_month >= 0.5 { "+" } else { "" }, Cell::usd(advice.usd_a_month).text);
    answer.figures = vec![
        ("changes to make".to_owned(), advice.changes.len().to_string()),
        ("a month for the changes".to_owned(), change),
    ];
    let mut incidents = today.incidents;
    incidents.iter_mut().flat_map(|table| &mut table.rows).for_each(|row| row.cells[0] += ", today");
    ShortAnswer { not_covered: today.not_covered, incidents, ..answer }
}

/// Returns a row for each objective that is not met both before and after the changes.
fn objectives_table(advice: &Advice, result: &StudyResult) -> Table {
    let row = |column: usize| {
        let cells: Vec<&Cell> = result.rows.iter().map(|row| &row.cells[column]).collect();
        let [name, target] = super::output::name_and_target(advice.before.model.objectives.get(column)?);
        let has = |verdict| cells.iter().any(|cell| cell.outcome == Some(verdict));
        let is_open = cells.last()?.outcome != Some(VerdictStatus::Met);
        let weight =
            if has(VerdictStatus::Missed) { Weight::Essential } else { is_open.then_some(Weight::Important)? };
        let values = cells.iter().map(|cell| format_cell(cell)).chain([String::new()]).take(2);
        Some(TableRow::new(None, weight, [name].into_iter().chain(values).chain([target]).collect()))
    };
    let rows = (0..result.columns.len()).filter_map(row).collect();
    Table::new("objective", &["objective", "today", "with the changes", "target"], 1..3, rows)
}
