//! The answer by the suite's targets: the verdicts of every architecture, and an entry for each scenario in which one
//! misses an objective. It leads only in suite 3, which has no figures.

use reports::answer::{Answer, Entry};
use reports::results::sentence_format::capitalized;
use reports::results::short_answer::{Place, Problem, Table, TableRow, Topic};
use reports::results::study_result::label::Label;
use reports::{Cell, Column, Row, StudyResult, VerdictStatus};
use serde_json::json;
use sim_eks::quantity::counted;
use sim_kernel::CompactSort;

/// The last row of `result` must hold the prices. After a `leading` answer, the verdicts stay off the first screen.
pub(super) fn build(
    result: &StudyResult,
    leading: Option<Answer>,
    study: &reports::diagnosis::judge::Judged,
) -> Answer {
    let Some((prices, scenarios)) = result.rows.split_last() else { return Answer::default() };
    let (conclusion, is_leading) = (conclusion(&result.columns, scenarios), leading.is_none());
    let mut answer = leading.unwrap_or_else(|| Answer::new(study.headline(conclusion.clone()).without_target()));
    if !is_leading {
        answer.add(Entry::also(conclusion).only_in_account());
    }
    let placed = |entry: Entry| if is_leading { entry } else { entry.only_in_account() };
    // A pass in a scenario whose fault does not apply says nothing about the architecture.
    let outcome = |row: &Row, column: usize| {
        let cell = json!({ "row": row.name, "column": result.columns[column].name });
        let is_spared = result.named["not_exposed"].as_array().is_some_and(|cells| cells.contains(&cell));
        row.cells[column].outcome.filter(|outcome| !(is_spared && *outcome == VerdictStatus::Met))
    };
    let row = |(column, architecture): (usize, &Column)| {
        let count = |verdicts: &[VerdictStatus]| {
            scenarios
                .iter()
                .filter(|row| outcome(row, column).is_some_and(|it| verdicts.contains(&it)))
                .count()
                .to_string()
        };
        let cells = vec![
            architecture.name.clone(),
            count(&[VerdictStatus::Missed]),
            count(&[VerdictStatus::Open, VerdictStatus::Unknown]),
            count(&[VerdictStatus::Met]),
            prices.cells[column].brief().to_owned(),
        ];
        TableRow::new(None, Place::answer_if(is_leading), cells)
    };
    let rows = result.columns.iter().enumerate().map(row).collect();
    let noun = if is_leading { "architecture" } else { "verdict count" };
    answer
        .screen
        .tables
        .insert(0, Table::new(noun, &["architecture", "missed", "open", "met", "monthly cost"], 1..5, rows));
    let tally = |column: usize, verdict| scenarios.iter().filter(|row| outcome(row, column) == Some(verdict)).count();
    let beats = |one: usize, other: usize| {
        tally(one, VerdictStatus::Missed) < tally(other, VerdictStatus::Missed)
            && tally(one, VerdictStatus::Met) > tally(other, VerdictStatus::Met)
    };
    let all = 0..result.columns.len();
    let best = all.clone().find(|one| all.len() > 1 && all.clone().all(|other| other == *one || beats(*one, other)));
    answer.extend(best.map(|best| {
        placed(Entry::conclusion(format!("The most scenarios are met with {}", result.columns[best].name)))
    }));
    let mut missed: Vec<&Row> = scenarios.iter().filter(|row| has(row, VerdictStatus::Missed)).collect();
    missed.compact_sort_by_key(|row| !has(row, VerdictStatus::Met));
    for (index, row) in missed.into_iter().enumerate() {
        answer.add(placed(Entry::problem(problem(row, &result.columns))));
        let mut cells = row.cells.iter().zip(&result.columns);
        let fix = cells.find_map(|(cell, column)| Some(format!("For {}: {}", column.name, cell.fix.as_ref()?)));
        answer.extend(fix.map(|text| Label::Fix.entry(text).under(Topic::Fix).about(index)).map(placed));
    }
    let undecided = scenarios.iter().filter(|row| has(row, VerdictStatus::Open) || has(row, VerdictStatus::Unknown));
    let undecided = undecided.map(|row| row.name.clone()).reduce(|all, next| format!("{all}; {next}"));
    answer.extend(
        undecided.map(|names| Entry::also(format!("Some results are inconclusive when: {names}")).only_in_account()),
    );
    answer
}

fn has(row: &Row, verdict: VerdictStatus) -> bool {
    row.cells.iter().any(|cell| cell.outcome == Some(verdict))
}

fn conclusion(architectures: &[Column], scenarios: &[Row]) -> String {
    let missed = || scenarios.iter().filter(|row| has(row, VerdictStatus::Missed));
    let all = counted(scenarios.len(), "scenario");
    match (architectures, missed().count(), missed().filter(|row| has(row, VerdictStatus::Met)).count()) {
        ([only], 0, _) => format!("{} misses no objective in {all}", only.name),
        ([only], missed, _) => format!("{} misses an objective in {missed} of {all}", only.name),
        (_, 0, _) => format!("No architecture misses an objective in {all}"),
        (_, missed, 0) => {
            format!("Objectives are missed in {missed} of {all}, and no architecture is shown to avoid that")
        }
        (_, missed, differing) => format!(
            "Objectives are missed in {missed} of {all}, and the choice of architecture decides {differing} of them"
        ),
    }
}

/// Gives the value of each architecture that misses the objective, and that of the first one that meets it.
fn problem(row: &Row, architectures: &[Column]) -> Problem {
    let with = |verdict| row.cells.iter().zip(architectures).filter(move |(cell, _)| cell.outcome == Some(verdict));
    let first = with(VerdictStatus::Missed).next().and_then(|(cell, _)| metric_and_target(cell));
    let value = |(cell, architecture): (&Cell, &Column)| match metric_and_target(cell)
        .filter(|own| Some(own) != first.as_ref())
    {
        Some([metric, target]) => format!("{} with {} ({metric}, target {target})", cell.brief(), architecture.name),
        None => format!("{} with {}", cell.brief(), architecture.name),
    };
    let misses = Vec::from_iter(with(VerdictStatus::Missed).map(value)).join(", ");
    let passing = with(VerdictStatus::Met).find(|(cell, _)| metric_and_target(cell) == first);
    let passing = passing.map_or_else(String::new, |it| format!(", but {}", value(it)));
    let harm = match &first {
        Some([metric, target]) => format!("{} (target {target}): {misses}{passing}", capitalized(metric)),
        None => format!("Missed: {misses}{passing}"),
    };
    Problem { title: capitalized(&row.name), source: String::new(), harm }
}

fn metric_and_target(cell: &Cell) -> Option<[String; 2]> {
    Some([Column::of_measure(cell.measure.as_ref()?).heading, cell.wanted.clone()?])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn inconclusive_result_is_summarized_as_neither_missed_nor_met() {
        use VerdictStatus::{Met, Missed, Open};
        let conclude = |outcomes: [VerdictStatus; 2]| {
            let cells = outcomes.map(|outcome| Cell { outcome: Some(outcome), ..Cell::default() }).into();
            conclusion(&["one", "other"].map(|name| Column::new(name, name)), &[Row { cells, ..Row::default() }])
        };
        assert!(conclude([Missed, Open]).ends_with("1 of 1 scenario, and no architecture is shown to avoid that"));
        assert!(conclude([Missed, Met]).ends_with("the choice of architecture decides 1 of them"));
        assert_eq!(conclude([Met, Open]), "No architecture misses an objective in 1 scenario");
    }
}
