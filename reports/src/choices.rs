//! Alternatives side by side, one in a row: the objectives, what a month costs, and the reason.

use crate::answer::{Answer, Cell, Column, Row};
use crate::numbers::{NONE, show, show_estimate};
use crate::terminal::why_in;
use crate::variants::{Change, telling_rows};
use crate::{Document, Judged, Judgement, Verdict, story};
use sim_eks::{Plan, Record};
use sim_study::{Estimate, Findings, Objective, Unit};

/// Objectives that have a column; the others are judged all the same.
const COLUMNS: usize = 3;
/// Further measures that differ, which are told of each alternative.
const ALSO: usize = 4;

/// A plan and what else was tried, which are the variants of its document. `order` says which variants are told, the best first.
pub fn choices(document: &Document, order: &[usize]) -> Answer {
    let objectives = bounded(&document.plan.objectives);
    let base = month(&document.findings);
    let own = row(&document.plan, &document.findings, &document.records, &[]);
    let first = Row { name: document.plan.base.clone(), ..own };
    let others = order.iter().filter_map(|at| document.variants.get(*at)).map(|variant| {
        let month = month(&variant.findings);
        let more = month.zip(base).map(|(month, base)| difference(month - base));
        let cost = Cell { text: more.unwrap_or_else(|| NONE.to_owned()), value: month, ..Cell::default() };
        let judged = Verdict::of(objectives, &variant.findings).objectives;
        let cells = judged.iter().map(|judgement| {
            let column = variant.differences.iter().find(|of| of.name == judgement.objective.measure);
            beside(cell(judgement), column)
        });
        Row {
            name: variant.name.clone(),
            cells: cells.chain([cost]).collect(),
            why: variant.why.clone(),
            ..Row::default()
        }
    });
    let replications = story::counted(u64::from(document.findings.replications), "replication");
    let note = format!(
        "{replications} of each with the same draws, seed {}; in brackets the difference to {}; green is met, red is missed; the month is that of the cluster as it stands",
        document.seed, document.plan.base
    );
    Answer {
        title: document.plan.title.clone(),
        command: document.command.clone(),
        seed: document.seed,
        columns: columns(objectives, &[]),
        rows: std::iter::once(first).chain(others).collect(),
        notes: also(document, order).chain([note]).collect(),
        ..Answer::default()
    }
}

/// A figure with how much it differs from the first row's.
fn beside(cell: Cell, difference: Option<&Estimate>) -> Cell {
    let Some(difference) = difference.filter(|of| of.mean.is_some_and(|mean| mean != 0.0)) else { return cell };
    let figure = cell.text.split(" ±").next().unwrap_or(&cell.text);
    if difference.mean.zip(difference.half_width).is_some_and(|(mean, half)| mean.abs() <= half) {
        return Cell { text: format!("{figure} (no difference found)"), ..cell };
    }
    Cell { text: format!("{figure} ({})", crate::variants::show_difference(difference)), ..cell }
}

/// What else surely differs in each alternative, what differs most first: what has no column of its own.
fn also(document: &Document, order: &[usize]) -> impl Iterator<Item = String> {
    let is_bounded = |name: &str| document.plan.objectives.iter().any(|objective| objective.measure == name);
    let rows = telling_rows(document, usize::MAX);
    let rows: Vec<_> =
        rows.into_iter().filter(|row| !is_bounded(&row.name) && !row.name.starts_with("cost.")).collect();
    let told = order.iter().filter_map(move |at| {
        let variant = document.variants.get(*at)?;
        let mut found: Vec<(f64, String)> = Vec::new();
        for row in rows.iter().filter(|row| row.cells[*at].1 != Change::Unsure) {
            let [here, there] = [&document.findings, &variant.findings]
                .map(|findings| story::measure(&findings.total, &row.name).and_then(|of| of.mean).unwrap_or(0.0));
            let size = (here - there).abs() / here.abs().max(there.abs()).max(f64::MIN_POSITIVE);
            found.push((size, format!("{} {} instead of {}", row.heading, row.cells[*at].0, row.base)));
        }
        found.sort_by(|(a, _), (b, _)| b.total_cmp(a));
        let more = found.len().saturating_sub(ALSO);
        let mut found: Vec<String> = found.into_iter().take(ALSO).map(|(_, text)| text).collect();
        found.extend((more > 0).then(|| format!("and {more} more")));
        (!found.is_empty()).then(|| format!("{} also changes: {}", variant.name, found.join("; ")))
    });
    told.collect::<Vec<_>>().into_iter()
}

/// A plan as a row of an answer: what became of its objectives, what a month costs, further measures, and why.
pub fn row(plan: &Plan, findings: &Findings, records: &[Record], measures: &[String]) -> Row {
    let month = month(findings).map_or_else(|| Cell::words(NONE), |usd| Cell::figure(usd, show(Unit::Usd, usd)));
    let judged = Verdict::of(bounded(&plan.objectives), findings).objectives;
    let others = measures.iter().map(|name| measured(story::measure(&findings.total, name)));
    let why = decisive(plan, findings).and_then(|objective| why_in(plan, records, objective)).map(|why| why.cause);
    Row { cells: judged.iter().map(cell).chain([month]).chain(others).collect(), why, ..Row::default() }
}

/// The columns of such rows: one for each objective, one for the price, and the further measures.
pub fn columns(objectives: &[Objective], measures: &[String]) -> Vec<Column> {
    let column = |name: &String| {
        let heading = story::heading(name);
        Column::new(name, if heading.is_empty() { name.clone() } else { heading })
    };
    let objectives = bounded(objectives).iter().map(|objective| column(&objective.measure));
    objectives.chain([Column::new("usd_a_month", "a month")]).chain(measures.iter().map(column)).collect()
}

/// The objectives that have a column.
fn bounded(objectives: &[Objective]) -> &[Objective] {
    &objectives[..objectives.len().min(COLUMNS)]
}

/// The objective whose reason stands for all: one that is missed before one that is not.
fn decisive<'p>(plan: &'p Plan, findings: &Findings) -> Option<&'p Objective> {
    let judged = Verdict::of(&plan.objectives, findings).objectives;
    let missed = judged.iter().position(|judgement| judgement.outcome == Judged::Missed);
    let told = crate::document::told_by(plan);
    // Of several that are missed, the one that is told of anyway.
    let is_told_missed = told.is_some_and(|told| {
        judged.iter().any(|judgement| judgement.objective == *told && judgement.outcome == Judged::Missed)
    });
    if is_told_missed { told } else { missed.map(|at| &plan.objectives[at]).or(told) }
}

/// What a month of the cluster as it stands costs, in US dollars.
fn month(findings: &Findings) -> Option<f64> {
    story::measure(&findings.total, "cost.month.total").and_then(|found| found.mean)
}

/// What became of an objective, as a cell.
fn cell(judgement: &Judgement) -> Cell {
    Cell { outcome: Some(judgement.outcome), ..measured(judgement.estimate.as_ref()) }
}

/// A measure as a cell.
fn measured(estimate: Option<&Estimate>) -> Cell {
    Cell {
        text: estimate.map_or_else(|| NONE.to_owned(), show_estimate),
        value: estimate.and_then(|of| of.mean),
        interval: estimate.and_then(|of| Some([of.mean? - of.half_width?, of.mean? + of.half_width?])),
        outcome: None,
    }
}

/// What a month costs more or less.
fn difference(usd: f64) -> String {
    match usd {
        usd if usd.abs() < 0.5 => "+ 0 USD".to_owned(),
        usd if usd > 0.0 => format!("+ {usd:.0} USD"),
        usd => format!("- {:.0} USD", -usd),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_month_is_told_as_a_difference() {
        assert_eq!([82.4, -30.0, 0.1].map(difference), ["+ 82 USD", "- 30 USD", "+ 0 USD"]);
    }
}
