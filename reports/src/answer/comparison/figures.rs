//! Compares the figures of two benchmarks, run by run.

use crate::answer::{Answer, Entry};
use crate::results::benchmark::{FigureRow, Figures, Order, Sample};
use crate::results::short_answer::{Place, Table, TableRow};
use crate::results::study_result::scorecard::CHANGED_FIGURES_KEY;
use crate::results::summary::count_with_noun;
use crate::results::{Cell, Column, Detail, Difference, Row, StudyResult, VerdictStatus};

const METHOD: &str = "A figure has changed if its paired runs differ beyond chance (95 % over each row), and by at least 10 % and \
    5 s or 0.1 % of the requests. It is undecided if its mean moved that far, but more replications are needed to tell.";

/// Makes the changed figures the answer of `comparison`. `columns` pairs the columns of both benchmarks.
pub(super) fn with_changes(
    mut comparison: StudyResult,
    [before, after]: [&Figures; 2],
    columns: &[(usize, usize)],
) -> StudyResult {
    let (mut rows, mut lines, mut orders) = (Vec::new(), Vec::new(), Vec::new());
    for new in &after.rows {
        let is_same = |old: &&FigureRow| (&old.scenario, &old.figure) == (&new.scenario, &new.figure);
        let Some(old) = before.rows.iter().find(is_same) else { continue };
        let mut row = Row { name: new.name(), ..Row::default() };
        for (&(from, to), column) in columns.iter().zip(&comparison.columns) {
            let (old, new) = (&old.samples[from], &new.samples[to]);
            let order = new.compare(old, columns.len());
            orders.push(order);
            let (change, place) = match order {
                Order::Worse => ("worse", Place::Answer),
                Order::Better => ("better", Place::Answer),
                Order::MaybeBetter | Order::MaybeWorse => ("undecided", Place::Details),
                Order::Close | Order::Unknown => {
                    row.cells.push(Cell::words(if order == Order::Close { "no difference" } else { "n/a" }));
                    continue;
                }
            };
            row.cells.push(changed_cell(old, new, order, change));
            let texts = [&row.name, &column.heading, old.mean.brief(), new.mean.brief(), change];
            lines.push(TableRow::new(None, place, texts.map(str::to_owned).into()));
        }
        rows.push(row);
    }
    if orders.is_empty() {
        return comparison;
    }
    let count = |order| orders.iter().filter(|it| **it == order).count();
    let (better, worse) = (count(Order::Better), count(Order::Worse));
    let undecided = count(Order::MaybeBetter) + count(Order::MaybeWorse);
    let all = count_with_noun((orders.len() - count(Order::Unknown)) as u64, "figure");
    let mut answer = Answer::new(match better + worse + undecided {
        0 => format!("there is no difference in any of {all} beyond 10 %"),
        _ => format!(
            "the paired runs show {better} of {all} to be better and {worse} to be worse, and leave {undecided} undecided"
        ),
    });
    answer.screen.add_table(Table::new(
        "figure",
        &["when …", "architecture", "before", "after", "change"],
        2..4,
        lines,
    ));
    let mut samples = before.rows.iter().chain(&after.rows).flat_map(|row| &row.samples);
    if undecided > 0 || samples.any(|it| (1..Sample::PAIRS_MIN).contains(&it.values.len())) {
        answer.screen.next_note = Some("To tell more, repeat both benchmarks with more --replications.".to_owned());
    }
    if let Some(costs) = comparison.rows.last() {
        answer.extend(costs.cells.iter().zip(&comparison.columns).filter_map(changed_cost));
        rows.push(Row { name: "monthly cost".to_owned(), ..costs.clone() });
    }
    comparison.named.insert(CHANGED_FIGURES_KEY.to_owned(), (better + worse).into());
    comparison.details =
        vec![Detail { heading: comparison.heading.clone(), columns: comparison.columns.clone(), rows }];
    comparison.notes.pop();
    comparison.notes.push(METHOD.to_owned());
    comparison.with_answer(answer)
}

/// Names the verdicts that went from met to missed or back, which a small change of a figure can do. One that is open
/// on either side may have changed by chance.
pub(super) fn reversed_verdicts(before: &StudyResult, after: &StudyResult, columns: &[(usize, usize)]) -> Vec<Entry> {
    let mut entries = Vec::new();
    for (old, new) in before.rows.iter().zip(&after.rows) {
        for &(from, to) in columns {
            let Some((was, is)) = old.cells.get(from).zip(new.cells.get(to)) else { continue };
            let verb = match (was.outcome, is.outcome) {
                (Some(VerdictStatus::Met), Some(VerdictStatus::Missed)) => "now misses",
                (Some(VerdictStatus::Missed), Some(VerdictStatus::Met)) => "now meets",
                (Some(_), None) => "is no longer judged by",
                _ => continue,
            };
            let (name, was, is) = (&after.columns[to].heading, was.brief(), is.brief());
            entries.push(Entry::also(format!("when {}, {name} {verb} the suite's target: {is}, was {was}", new.name)));
        }
    }
    entries
}

fn changed_cost((cell, column): (&Cell, &Column)) -> Option<Entry> {
    let change = Difference::usd(cell.difference.as_ref()?.value).text;
    let text = format!("the monthly cost of {} is {} ({change})", column.heading, cell.brief());
    Some(Entry::also(text))
}

fn changed_cell(old: &Sample, new: &Sample, order: Order, change: &str) -> Cell {
    let difference = Difference {
        text: format!("{change}, was {}", old.mean.brief()),
        value: new.value() - old.value(),
        interval: None,
        is_significant: matches!(order, Order::Better | Order::Worse),
    };
    Cell { difference: Some(difference), ..new.mean.clone() }
}
