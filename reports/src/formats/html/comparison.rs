//! The folded sections on the page of a comparison: the alternatives' charts over time, and their bills.

use super::{frame, render_template};
use crate::formats::chart::{Chart, Line, inline_svg};
use crate::results::comparison::{Comparison, Overlay, OverlayLine};
use crate::results::numbers::show;
use serde_json::json;
use sim_study::Unit;

/// The size of a chart on a desktop and on a phone, in CSS pixels.
const CHART_SIZES: [[u32; 2]; 2] = [[540, 200], [350, 180]];
/// The most alternatives in a chart besides the first, so that each has a line style of its own.
const ALTERNATIVES_MAX: usize = 4;
/// A longer name would leave no space for the plot.
const LABEL_WIDTH_MAX: usize = 28;
/// The start of an incident gets charts of its own, because in those of a long run it is a single stroke.
const CLOSE_UP_S: f64 = 300.0;

pub(super) fn render(comparison: &Comparison) -> String {
    let mut charts = Vec::new();
    for part in 0..comparison.table.rows.len() {
        let mut whole = Vec::new();
        for overlay in &comparison.overlays {
            let Some((first, others)) = overlay.lines.split_first() else { continue };
            let Some(others) = others.chunks(ALTERNATIVES_MAX).nth(part) else { continue };
            let chart = chart(overlay, [first].into_iter().chain(others));
            if overlay.start_s > 0.0 && chart.end_s > 3.0 * CLOSE_UP_S {
                charts.push(close_up(chart.clone()));
            }
            whole.push(chart);
        }
        charts.extend(whole);
    }
    let charts = Vec::from_iter(charts.iter().map(|chart| CHART_SIZES.map(|size| inline_svg(chart, size, 0))));
    let start = comparison.overlays.first().filter(|it| it.start_s > 0.0).map(|it| show(Unit::Seconds, it.start_s));
    let data = json!({ "charts": charts, "start": start, "costs": frame::sanitized(json!(comparison.costs)) });
    render_template("comparison.html", include_str!("../../../templates/comparison.html"), &data)
}

fn close_up(mut chart: Chart) -> Chart {
    for line in &mut chart.lines {
        line.window_s = line.window_s.min(CLOSE_UP_S);
        line.values.truncate((CLOSE_UP_S / line.window_s) as usize);
    }
    Chart { title: format!("{}, first minutes", chart.title), end_s: CLOSE_UP_S, ..chart }
}

fn chart<'a>(overlay: &Overlay, shown: impl Iterator<Item = &'a OverlayLine>) -> Chart {
    let mut lines = Vec::new();
    for OverlayLine { name, window_s, values } in shown {
        // The end of a setting has its value.
        let excess = name.chars().count().saturating_sub(LABEL_WIDTH_MAX);
        let label = if excess > 0 {
            String::from_iter(['…'].into_iter().chain(name.chars().skip(excess)))
        } else {
            name.clone()
        };
        lines.push(Line { label, window_s: *window_s, values: values.clone(), band: None });
    }
    let end_s = lines.iter().map(|it| it.window_s * it.values.len() as f64).fold(1.0, f64::max);
    if let Some(target) = overlay.target {
        let label = format!("target {}", show(overlay.unit, target));
        lines.push(Line { label, window_s: end_s, values: vec![Some(target)], band: None });
    }
    let log = overlay.unit == Unit::Seconds;
    Chart { title: overlay.title.clone(), unit: overlay.unit, log, end_s, lines, marks: Vec::new() }
}
