//! The scorecard of `diff`: what differs before and after the change, and the cost.

use super::{Line, Mark, Picture, ROWS_MAX, cell, cell_text, field};
use crate::results::summary::count_with_noun;
use crate::results::{Cell, Difference, Row, StudyResult, VerdictStatus};
use std::collections::BTreeSet;

pub(super) fn scorecard(result: &StudyResult) -> Picture {
    let differing = Vec::from_iter(result.rows.iter().filter(|row| !row.is_minor));
    let mut picture = Picture {
        title: "What does this change make better or worse, and at what cost?".to_owned(),
        columns: ["before", "after", "result"].map(str::to_owned).into(),
        lines: differing.iter().take(ROWS_MAX - 2).map(|row| line(result, row)).collect(),
        ..Picture::default()
    };
    picture.note_omitted(differing.len(), "other difference");
    let is_passed = |row: &&Row| {
        let is_met = cell(result, row, "result").is_some_and(|cell| cell.outcome == Some(VerdictStatus::Met));
        is_met && differing.iter().all(|other| other.name != row.name)
    };
    let passed = BTreeSet::from_iter(result.rows.iter().filter(is_passed).map(|row| &row.name)).len();
    let noun = if differing.is_empty() { "check" } else { "other check" };
    picture.lines.extend(count_line(passed, noun, Mark::words(Some(VerdictStatus::Met), "no regression")));
    for (name, noun) in [("broken_references", "broken reference"), ("deletions", "deletion")] {
        let count = field(result, name).as_array().map_or(0, Vec::len);
        picture.lines.extend(count_line(count, noun, Mark::words(None, "see below")));
    }
    picture.lines.extend(cost_line(result));
    picture
}

fn line(result: &StudyResult, row: &Row) -> Line {
    let mut marks = ["before", "after", "result"].map(|name| cell(result, row, name).map(Mark::of).unwrap_or_default());
    marks[2].detail = cell_text(result, row, "cause");
    Line { detail: cell_text(result, row, "metric"), ..Line::new(&row.name, marks) }
}

fn count_line(count: usize, noun: &str, outcome: Mark) -> Option<Line> {
    (count > 0).then(|| Line::new(count_with_noun(count as u64, noun), [Mark::default(), Mark::default(), outcome]))
}

fn cost_line(result: &StudyResult) -> Option<Line> {
    let cost = field(result, "cost");
    let (before, after) = (cost["before"].as_f64()?, cost["after"].as_f64()?);
    let difference = Difference::usd(after - before);
    let mut change = Mark::words(None, if difference.is_significant { &difference.text } else { "the same" });
    if cost["exceeds_limit"] == true {
        (change.verdict, change.detail) = (Some(VerdictStatus::Missed), "over the limit".to_owned());
    } else if cost["is_noise"] == true {
        "may be chance".clone_into(&mut change.detail);
    }
    let marks = [Mark::of(&Cell::usd(before)), Mark::of(&Cell::usd(after)), change];
    Some(Line { is_total: true, ..Line::new("monthly cost", marks) })
}
