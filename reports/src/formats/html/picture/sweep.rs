//! The picture of `sweep`: the metric that tells the values apart, as bars for one setting and as a grid for several.

use super::{Line, Mark, Picture, ROWS_MAX, cell_text, keep_foremost, unmet_objectives};
use crate::answer::alternatives::by_interest;
use crate::answer::alternatives::grid::SweepGrid;
use crate::results::diagram::Diagram;
use crate::results::sentence_format::capitalized;
use crate::results::{Row, StudyResult};

pub(super) fn picture(result: &StudyResult) -> Option<Picture> {
    let columns = result.rows.iter().map(|row| row.cells.len()).fold(result.columns.len(), usize::min);
    let column = *by_interest(columns, result.rows.iter()).first()?;
    let has_objectives = result.rows.iter().any(|row| row.outcome.is_some());
    let title = if has_objectives { "Which values meet the objectives?" } else { "How does the result change?" };
    Some(Picture {
        title: title.to_owned(),
        subtitle: format!("{}. Shown: {}.", capitalized(&result.heading), result.columns[column].heading),
        ..grid(result, column).unwrap_or_else(|| bars(result, column))
    })
}

/// The mark has the verdict on all objectives, so it names any other that is not met.
fn mark(result: &StudyResult, row: &Row, column: usize) -> Mark {
    let mut details = vec![format!("{} a month", cell_text(result, row, "usd_a_month"))];
    details.extend(unmet_objectives(result, row, Some(column)));
    Mark { verdict: row.outcome, detail: details.join("; "), ..Mark::of(&row.cells[column]) }
}

/// Of many values, the bars show those on either side of a change of the verdict, and evenly spaced others.
fn bars(result: &StudyResult, column: usize) -> Picture {
    let (all, last) = (&result.rows, result.rows.len().saturating_sub(1));
    let rows = keep_foremost(Vec::from_iter(all), |index, row| {
        let is_edge = all[index.saturating_sub(1)..=last.min(index + 1)].iter().any(|it| it.outcome != row.outcome);
        (!is_edge, index != last && index % all.len().div_ceil(ROWS_MAX - 3) != 0)
    });
    let target = match result.pictures.first() {
        Some(Diagram::Scatter(chart)) if chart.title == result.columns[column].heading => chart.y.limit.clone(),
        _ => None,
    };
    let mut picture = Picture {
        lines: rows.into_iter().map(|row| Line::new(&row.name, [mark(result, row, column)])).collect(),
        threshold: target.map(|(value, label)| Mark::number(value, label)),
        ..Picture::default()
    };
    picture.note_omitted(all.len(), "other value");
    picture
}

/// Returns `None` for a single setting.
fn grid(result: &StudyResult, column: usize) -> Option<Picture> {
    let SweepGrid { paths: [down, across], columns, lines } = SweepGrid::of(&result.rows)?;
    let mut picture = Picture::default();
    for values in &columns {
        let pairs = Vec::from_iter(across.split(", ").zip(values.splitn(across.split(", ").count(), ", ")));
        picture.columns.push(Vec::from_iter(pairs.iter().map(|(path, value)| format!("{path}={value}"))).join(" "));
    }
    for (value, rows) in lines {
        let marks = rows.iter().map(|at| mark(result, &result.rows[*at], column));
        picture.lines.push(Line::new(format!("{down}={value}"), marks));
    }
    Some(picture)
}
