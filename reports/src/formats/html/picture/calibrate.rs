//! The picture of `calibrate` with one measurement: the drill, the simulation, and the parameters that close the gap.

use super::{Line, Mark, Picture, ROWS_MAX, cell, cell_text, field};
use crate::results::diagram::Diagram;
use crate::results::numbers::show;
use crate::results::{Column, StudyResult};

pub(super) fn bars(result: &StudyResult) -> Option<Picture> {
    let Diagram::Scatter(runs) = result.pictures.last()? else { return None };
    let (unit, measured) = (runs.y.unit, field(result, "measured").as_f64()?);
    let simulated = field(result, "simulated").as_f64().map_or(Mark::words(None, "no value"), |value| {
        let side = if value < measured { "below" } else { "above" };
        let detail = format!("{} {side} the drill", show(unit, (value - measured).abs()));
        Mark { detail, ..Mark::number(value, show(unit, value)) }
    });
    let mut lines = vec![
        Line::new("the real drill", [Mark::number(measured, show(unit, measured))]),
        Line { tag: "as it is", ..Line::new("the simulation", [simulated]) },
    ];
    for row in result.rows.iter().take(ROWS_MAX - lines.len()) {
        let detail = format!("would close {} of the gap", cell_text(result, row, "explained"));
        let name = format!("with {} {}", row.name, cell_text(result, row, "factor"));
        lines.push(Line::new(name, [Mark { detail, ..Mark::of(cell(result, row, "simulated")?) }]));
    }
    let metric = result.rows.iter().flat_map(|row| &row.cells).find_map(|cell| cell.measure.as_deref());
    Some(Picture {
        title: "How close is the simulation to the drill?".to_owned(),
        subtitle: metric.map(|it| format!("The bars show: {}.", Column::of_measure(it).heading)).unwrap_or_default(),
        lines,
        threshold: Some(Mark::number(measured, "measured")),
        ..Picture::default()
    })
}
