//! Charts of alternatives: each objective's metric against the monthly cost.

use crate::results::diagram::{Axis, Curve, Diagram, Dot, Scatter};
use crate::results::{Column, Row};
use sim_kernel::CompactSort;
use sim_study::{Objective, Unit, VerdictStatus};

/// The maximum number of table rows for which the chart labels every point. In a larger table, rows with `is_minor` set
/// get no label.
const LABELED_ROWS_MAX: usize = 12;

/// Returns one chart for each objective, which plots the objective's metric against the monthly cost. The most
/// informative chart comes first. `rows` must come from [`diagnosed_row`](super::diagnosed_row). No line joins the
/// points, because nothing between two alternatives was tested.
pub fn frontiers(objectives: &[Objective], rows: &[Row]) -> Vec<Diagram> {
    let order = by_interest(objectives.len(), rows.iter());
    order.into_iter().filter_map(|index| cost_chart(&objectives[index], [index, objectives.len()], rows)).collect()
}

/// Ranks the first `columns` columns of a table by how informative they are, and returns their indices in that order.
///
/// Columns in which some rows meet the objective and others miss it come first. The other columns with a missed
/// objective follow. Within each group, durations come first and prices last.
pub fn by_interest<'r>(columns: usize, rows: impl Iterator<Item = &'r Row> + Clone) -> Vec<usize> {
    let mut order: Vec<usize> = (0..columns).collect();
    order.compact_sort_by_key(|&column| {
        let cells = || rows.clone().map(move |row| &row.cells[column]);
        let [met, missed] = [VerdictStatus::Met, VerdictStatus::Missed]
            .map(|outcome| cells().any(|cell| cell.outcome == Some(outcome)));
        let [is_time, is_price] = [Unit::Seconds, Unit::Usd].map(|unit| cells().any(|cell| cell.unit == Some(unit)));
        (!(met && missed), !missed, !is_time, is_price)
    });
    order
}

fn cost_chart(objective: &Objective, [column, price]: [usize; 2], rows: &[Row]) -> Option<Diagram> {
    let dot = |row: &Row| {
        let label = if rows.len() <= LABELED_ROWS_MAX || !row.is_minor { row.name.clone() } else { String::new() };
        let dot = Dot::of(row.cells[price].value?, &row.cells[column])?;
        // A row can be rejected although its point is on the good side of the target.
        let is_surprising = row.outcome == Some(VerdictStatus::Missed) && dot.y.is_some_and(|y| objective.keeps(y));
        let label = if is_surprising { format!("{} (misses another check)", row.name) } else { label };
        Some(Dot { label, verdict: row.outcome.or(dot.verdict), ..dot })
    };
    let mut dots: Vec<Dot> = rows.iter().filter_map(dot).collect();
    dots.compact_sort_by(|a, b| a.x.total_cmp(&b.x));
    let heading = Column::of_measure(&objective.measure).heading;
    Some(Diagram::Scatter(Scatter {
        title: format!("{heading} by monthly cost"),
        x: Axis::new("monthly cost", Unit::Usd),
        y: Axis::of_objective(objective, rows.iter().find_map(|row| row.cells[column].unit)?),
        curves: vec![Curve { label: String::new(), is_joined: false, dots }],
    }))
}
