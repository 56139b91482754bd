//! The scorecard of `benchmark`: each architecture in each scenario, below its total and its cost.

use super::{Line, Mark, Picture, headings, scale};
use crate::results::study_result::scorecard::describe_target;
use crate::results::{Row, StudyResult, VerdictStatus};

pub(super) fn scorecard(result: &StudyResult) -> Picture {
    let mut lines = Vec::from_iter(result.for_display().rows.iter().map(line));
    let costs = lines.pop_if(|line| line.is_total);
    let has_loads = result.named.contains_key("breaking_points");
    let totals = (!has_loads).then(|| totals(&lines, result.columns.len()));
    let mut lines = Vec::from_iter(totals.into_iter().chain(costs).chain(lines));
    for line in lines.iter_mut().filter(|line| has_loads || line.is_total) {
        scale(line.marks.iter_mut());
    }
    let (title, subtitle) = match has_loads {
        true => (
            "How much load does each control plane tier bear, and at what cost?",
            "A tile has the load at which an SLO breaks. A figure with * may be off by a factor of two.",
        ),
        false => (
            "Which architecture meets the most scenarios, and at what cost?",
            "A scenario that does not apply (n/a) is not counted.",
        ),
    };
    Picture {
        title: title.to_owned(),
        subtitle: subtitle.to_owned(),
        columns: headings(result),
        lines,
        ..Picture::default()
    }
}

/// The line states the most common target. A tile states its own if another objective decides it.
fn line(row: &Row) -> Line {
    // The first cell of a displayed row lists all its targets.
    let cells = row.cells.get(1..).unwrap_or_default();
    let targets = Vec::from_iter(cells.iter().map(describe_target));
    let common = targets.iter().flatten().max_by_key(|one| targets.iter().flatten().filter(|it| it == one).count());
    let marks = cells.iter().zip(&targets).map(|(cell, target)| Mark {
        detail: target.clone().filter(|it| Some(it) != common).unwrap_or_default(),
        ..Mark::of(cell)
    });
    Line { detail: common.cloned().unwrap_or_default(), is_total: row.is_monthly_cost(), ..Line::new(&row.name, marks) }
}

fn totals(scenarios: &[Line], columns: usize) -> Line {
    let marks = (0..columns).map(|column| {
        let verdicts = scenarios.iter().filter_map(|line| line.marks.get(column)?.verdict);
        let met = verdicts.clone().filter(|verdict| *verdict == VerdictStatus::Met).count();
        Mark::number(met as f64, format!("{met} of {}", verdicts.count()))
    });
    Line { is_total: true, ..Line::new("scenarios met", marks) }
}
