//! The scorecard of `benchmark`: each architecture in each scenario, below its cost.

use super::{Line, Mark, Picture, headings, scale};
use crate::results::benchmark::{Figures, Sample};
use crate::results::study_result::scorecard::describe_target;
use crate::results::{Row, StudyResult, VerdictStatus};

pub(super) fn figures(result: &StudyResult, figures: &Figures) -> Picture {
    let mark = |Sample { mean, worse_than, .. }: &Sample| Mark {
        detail: mean.text.strip_prefix(mean.brief()).unwrap_or_default().trim().to_owned(),
        is_beaten: !worse_than.is_empty(),
        ..Mark::of(mean)
    };
    let mut lines = Vec::new();
    for costs in result.rows.iter().filter(|row| row.is_monthly_cost()) {
        lines.push(Line { is_total: true, ..Line::new("monthly cost", costs.cells.iter().map(Mark::of)) });
    }
    for row in figures.shown_rows() {
        lines.push(Line { detail: row.figure.clone(), ..Line::new(&row.when, row.samples.iter().map(mark)) });
    }
    let subtitle = "Means with their 95 % intervals. Less is better. ! marks a figure that another architecture beats in paired \
        runs, and > one that some runs cut short. No mark does not mean equal. A time down that is under 5 s for all is left out.";
    Picture {
        title: "Scorecard".to_owned(),
        subtitle: subtitle.to_owned(),
        columns: result.columns.iter().map(|it| with_choice_marked(result, &it.heading)).collect(),
        lines,
        ..Picture::default()
    }
}

/// Returns the name of an architecture, with a mark if the benchmark chooses it.
pub(in crate::formats::html) fn with_choice_marked(result: &StudyResult, name: &str) -> String {
    let choice = super::field(result, "choice");
    match (
        choice["architecture"] == name && result.columns.len() > 1 && choice["misses"] != true,
        choice["decided"] == true,
    ) {
        (true, true) => format!("{name} (chosen)"),
        (true, false) => format!("{name} (looks best)"),
        (false, _) => name.to_owned(),
    }
}

/// Draws a result without [`Figures`]: the loads of the tiers, or verdicts.
pub(super) fn scorecard(result: &StudyResult) -> Picture {
    let has_loads = result.has_breaking_points();
    let mut lines = Vec::from_iter(result.for_display().rows.iter().map(|row| line(row, !has_loads)));
    let costs = lines.pop_if(|line| line.is_total);
    let totals = (!has_loads).then(|| totals(&lines, result.columns.len()));
    let mut lines = Vec::from_iter(costs.into_iter().chain(lines));
    for line in lines.iter_mut().filter(|line| has_loads || line.is_total) {
        scale(line.marks.iter_mut());
    }
    lines.splice(..0, totals);
    let (title, subtitle) = match has_loads {
        true => (
            "How much load does each control plane tier bear, and at what cost?",
            "A figure with * rests on an assumed size or rate. One with † is arithmetic, and was not simulated.",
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
fn line(row: &Row, has_targets: bool) -> Line {
    // The first cell of a displayed row lists all its targets.
    let cells = row.cells.get(usize::from(has_targets)..).unwrap_or_default();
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
        let all = verdicts.count();
        Mark { length: Some((100 * met / all.max(1)) as f64), ..Mark::number(met as f64, format!("{met} of {all}")) }
    });
    Line { is_total: true, ..Line::new("scenarios met", marks) }
}
