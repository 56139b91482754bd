//! Draws time series charts. The `plotters` crate draws the axes, grid and series. This module supplies the data, and
//! places the labels of the lines and of the marks (highlighted time spans such as faults).
//!
//! All lengths are in image pixels, [`PIXELS_PER_CSS_PIXEL`] per CSS pixel.

use super::paint::{LINE_STYLE_COUNT, PaintRole};
use super::scale::{AxisScale, time_scale, value_scale};
use super::{Chart, Figure, Line, Mark, MarkKind, font};
use crate::results::text::harmless;
use plotters::chart::{ChartBuilder, ChartContext, LabelAreaPosition};
use plotters::coord::Shift;
use plotters::drawing::{DrawingArea, DrawingAreaErrorKind, IntoDrawingArea};
use plotters::element::{PathElement, Polygon, Rectangle};
use plotters::prelude::Cartesian2d;
use plotters::series::LineSeries;
use plotters::style::text_anchor::{HPos, VPos};
use plotters::style::{Color, TRANSPARENT};
use plotters_backend::DrawingBackend;
use sim_kernel::CompactSort;
use std::ops::Range;

/// Image pixels per CSS pixel, so that charts are sharp in print and on high-density screens.
pub const PIXELS_PER_CSS_PIXEL: u32 = 2;

const FIGURE_WIDTH: u32 = 1_800;
const CHART_HEIGHT: u32 = 340;
const CHART_SPACING: u32 = 20;
const MARGIN: u32 = 28;
const FIGURE_TITLE_FONT_SIZE: f64 = 28.0;
const CHART_TITLE_FONT_SIZE: f64 = 24.0;
const SMALL_FONT_SIZE: f64 = 20.0;
const TITLE_HEIGHT: f64 = 36.0;
const MARK_LABEL_ROW_HEIGHT: f64 = 26.0;
const MARK_LABEL_ROWS_MAX: usize = 3;
const AXIS_HEIGHT: f64 = 36.0;
const LABEL_GAP: f64 = 12.0;
/// The number of pixels by which vertically centered text is moved down. `plotters` centers text on its lowercase
/// letters, which makes the text appear too high.
const TEXT_Y_OFFSET: i32 = 2;
const SERIES_STROKE_WIDTH: u32 = 3;
const THIN_STROKE_WIDTH: u32 = 2;

/// The result of a drawing operation on backend `B`.
pub type DrawResult<B, T = ()> = Result<T, DrawingAreaErrorKind<<B as DrawingBackend>::ErrorType>>;
pub(super) type Area<B> = DrawingArea<B, Shift>;
pub(super) type Plot<'a, B> = ChartContext<'a, B, Cartesian2d<AxisScale, AxisScale>>;

/// Returns the width and height of a figure's image.
pub fn figure_size(figure: &Figure) -> (u32, u32) {
    (FIGURE_WIDTH, top_of_chart(figure, figure.charts.len()) + MARGIN)
}

/// Returns the height of the space above the charts, which normally holds the figure's title. That title is omitted if
/// the figure has a single chart whose own title begins with the same text.
fn heading_height(figure: &Figure) -> u32 {
    if shows_figure_title(figure) { 60 } else { 16 }
}

fn shows_figure_title(figure: &Figure) -> bool {
    figure.charts.iter().any(|chart| !chart.title.starts_with(&figure.title)) || figure.charts.len() != 1
}

/// Draws a figure's title and its stacked charts on a backend of [`figure_size`].
pub fn draw_figure<B: DrawingBackend>(figure: &Figure, backend: B) -> DrawResult<B> {
    draw_charts(figure, 0..figure.charts.len(), backend)
}

/// Returns the y coordinate of the top of a figure's chart.
pub(super) fn top_of_chart(figure: &Figure, chart: usize) -> u32 {
    heading_height(figure) + chart as u32 * (CHART_HEIGHT + CHART_SPACING)
}

/// Like [`draw_figure`], but draws only the given charts.
pub(super) fn draw_charts<B: DrawingBackend>(figure: &Figure, charts: Range<usize>, backend: B) -> DrawResult<B> {
    let root = backend.into_drawing_area();
    root.fill(&PaintRole::Background.colour())?;
    let width = FIGURE_WIDTH - 2 * MARGIN;
    let inner = root.margin(0, 0, MARGIN, MARGIN);
    if shows_figure_title(figure) && charts.start == 0 {
        let title = font::truncate_to_width(&harmless(&figure.title), FIGURE_TITLE_FONT_SIZE, true, f64::from(width));
        inner.draw_text(
            &title,
            &PaintRole::Foreground.text_style(FIGURE_TITLE_FONT_SIZE, true, HPos::Left, VPos::Top),
            (0, 19),
        )?;
    }
    // Use common margins, so that all plots of a figure are aligned.
    let margins =
        figure.charts.iter().map(required_margins).fold([0.0; 2], |[l, r], [left, right]| [left.max(l), right.max(r)]);
    for n in charts {
        let area = inner.clone().shrink((0, top_of_chart(figure, n)), (width, CHART_HEIGHT));
        draw_chart(&figure.charts[n], &area, margins)?;
    }
    root.present()
}

/// Returns the margins that a chart needs: on the left for tick labels, and on the right for line labels.
pub fn required_margins(chart: &Chart) -> [f64; 2] {
    let ticks = value_scale(chart).ticks;
    let ticks = ticks.iter().map(|(_, text)| font::text_width(text, SMALL_FONT_SIZE, false)).fold(0.0, f64::max);
    let labels = chart
        .lines
        .iter()
        .map(|line| font::text_width(&harmless(&line.label), SMALL_FONT_SIZE, true))
        .fold(0.0, f64::max);
    // Half of the last time label extends past the right edge of the plot.
    [ticks + LABEL_GAP, (labels + LABEL_GAP).max(36.0)]
}

/// Draws one chart, and returns the horizontal and vertical pixel range of its plot area.
pub fn draw_chart<B: DrawingBackend>(
    chart: &Chart,
    area: &Area<B>,
    [left, right]: [f64; 2],
) -> DrawResult<B, (Range<i32>, Range<i32>)> {
    let width = f64::from(area.dim_in_pixel().0);
    let x_range = [left, (width - right).max(left + 40.0)];
    let rows = assign_mark_label_rows(&chart.marks, chart.end_s, x_range);
    let depth = rows.iter().flatten().map(|row| row + 1).max().unwrap_or(0);
    let mut plot: Plot<'_, B> = ChartBuilder::on(area)
        .margin_top((TITLE_HEIGHT + depth as f64 * MARK_LABEL_ROW_HEIGHT) as i32 + 4)
        .margin_right((width - x_range[1]) as i32)
        .y_label_area_size(left as i32)
        .x_label_area_size(AXIS_HEIGHT as i32)
        .build_cartesian_2d(time_scale(chart.end_s, ((x_range[1] - left) / 90.0) as usize), value_scale(chart))?;
    shade_marked_spans(&chart.marks, &mut plot)?;
    draw_axes(&mut plot)?;
    draw_fault_boundaries(&chart.marks, &mut plot)?;
    for (n, line) in chart.lines.iter().enumerate() {
        plot.draw_series(
            confidence_band_polygons(line).map(|outline| Polygon::new(outline, PaintRole::ConfidenceBand(n).colour())),
        )?;
    }
    for (n, line) in chart.lines.iter().enumerate() {
        for run in finite_value_ranges(&line.values) {
            let points = step_line_points(line.window_s, run.start, line.values[run].iter().flatten().copied());
            plot.draw_series(LineSeries::new(points, line_paint(n).line_style(SERIES_STROKE_WIDTH)))?;
        }
    }
    draw_mark_labels(chart, &rows, x_range, area)?;
    draw_line_labels(&chart.lines, &plot, area, x_range[1])?;
    let title = font::truncate_to_width(&harmless(&chart.title), CHART_TITLE_FONT_SIZE, true, width);
    area.draw_text(
        &title,
        &PaintRole::Foreground.text_style(CHART_TITLE_FONT_SIZE, true, HPos::Left, VPos::Top),
        (0, 6),
    )?;
    Ok(plot.plotting_area().get_pixel_range())
}

fn line_paint(index: usize) -> PaintRole {
    if index == LINE_STYLE_COUNT { PaintRole::FaultEdge } else { PaintRole::Series(index) }
}

/// Returns a chart's alternative text, for screen readers.
pub fn alt_text(chart: &Chart) -> String {
    let labels: Vec<_> = chart.lines.iter().map(|line| line.label.as_str()).filter(|label| !label.is_empty()).collect();
    let label_list = if labels.is_empty() { String::new() } else { format!(": {}", labels.join(", ")) };
    harmless(&format!("{}{label_list}, over time", chart.title))
}

/// Assigns each mark's label to one of the text rows above the plot, so that labels do not overlap. Returns the row
/// index for each mark, or `None` if the label fits in no row.
fn assign_mark_label_rows(marks: &[Mark], end_s: f64, x_range: [f64; 2]) -> Vec<Option<usize>> {
    let mut ends = [f64::NEG_INFINITY; MARK_LABEL_ROWS_MAX];
    let mut rows = Vec::new();
    for mark in marks {
        let [from, to] = mark_label_x_range(mark, end_s, x_range);
        let row = ends.iter().position(|end| *end + LABEL_GAP <= from);
        if let Some(row) = row {
            ends[row] = to;
        }
        rows.push(row);
    }
    rows
}

/// Returns the left and right edge of a mark's label. The label starts where the mark starts, but is moved left if it
/// would extend past the plot.
fn mark_label_x_range(mark: &Mark, end_s: f64, [left, right]: [f64; 2]) -> [f64; 2] {
    let width = font::text_width(&harmless(&mark.label), SMALL_FONT_SIZE, false).min(right - left);
    let from = left + (right - left) * (mark.from_s / end_s.max(1e-9)).clamp(0.0, 1.0);
    let from = from.min(right - width);
    [from, from + width]
}

fn draw_mark_labels<B: DrawingBackend>(
    chart: &Chart,
    rows: &[Option<usize>],
    x_range: [f64; 2],
    area: &Area<B>,
) -> DrawResult<B> {
    for (mark, row) in chart.marks.iter().zip(rows) {
        let Some(row) = row else { continue };
        let [from, to] = mark_label_x_range(mark, chart.end_s, x_range);
        let label = font::truncate_to_width(&harmless(&mark.label), SMALL_FONT_SIZE, false, to - from + 1.0);
        let paint = if mark.kind == MarkKind::Fault { PaintRole::FaultEdge } else { PaintRole::MutedForeground };
        let middle = TITLE_HEIGHT + (*row as f64 + 0.5) * MARK_LABEL_ROW_HEIGHT;
        area.draw_text(
            &label,
            &paint.text_style(SMALL_FONT_SIZE, false, HPos::Left, VPos::Center),
            (from as i32, middle as i32 + TEXT_Y_OFFSET),
        )?;
    }
    Ok(())
}

fn shade_marked_spans<B: DrawingBackend>(marks: &[Mark], plot: &mut Plot<'_, B>) -> DrawResult<B> {
    let Range { start: low, end: high } = plot.y_range();
    let spans = marks.iter().filter(|mark| mark.to_s > mark.from_s).map(|mark| {
        let paint = if mark.kind == MarkKind::Fault { PaintRole::FaultArea } else { PaintRole::WarmUpArea };
        Rectangle::new([(mark.from_s, high), (mark.to_s, low)], paint.colour().filled())
    });
    plot.draw_series(spans).map(drop)
}

/// Draws vertical lines at the start and end of each fault.
fn draw_fault_boundaries<B: DrawingBackend>(marks: &[Mark], plot: &mut Plot<'_, B>) -> DrawResult<B> {
    let (Range { start: low, end: high }, end_s) = (plot.y_range(), plot.x_range().end);
    let faults = marks.iter().filter(|mark| mark.kind == MarkKind::Fault);
    let edges = faults.flat_map(|mark| {
        let end = (mark.to_s > mark.from_s && mark.to_s < end_s).then_some(mark.to_s);
        [Some(mark.from_s), end].into_iter().flatten()
    });
    plot.draw_series(
        edges.map(|at| PathElement::new([(at, high), (at, low)], PaintRole::FaultEdge.line_style(THIN_STROKE_WIDTH))),
    )
    .map(drop)
}

/// Draws the horizontal grid lines with their values, and the time axis with its ticks.
pub(super) fn draw_axes<B: DrawingBackend>(plot: &mut Plot<'_, B>) -> DrawResult<B> {
    let text = |h_pos, v_pos| PaintRole::MutedForeground.text_style(SMALL_FONT_SIZE, false, h_pos, v_pos);
    plot.configure_mesh()
        .disable_x_mesh()
        .disable_x_axis()
        .axis_style(TRANSPARENT)
        .bold_line_style(PaintRole::GridLine.line_style(THIN_STROKE_WIDTH))
        .y_label_style(text(HPos::Right, VPos::Center))
        .y_label_offset(TEXT_Y_OFFSET)
        .set_tick_mark_size(LabelAreaPosition::Left, LABEL_GAP as i32 / 2)
        .draw()?;
    plot.configure_mesh()
        .disable_mesh()
        .disable_y_axis()
        .axis_style(PaintRole::MutedForeground.line_style(THIN_STROKE_WIDTH))
        .x_label_style(text(HPos::Center, VPos::Top))
        .set_tick_mark_size(LabelAreaPosition::Bottom, LABEL_GAP as i32 / 2)
        .draw()
}

/// Returns the polygons of a line's confidence band.
fn confidence_band_polygons(line: &Line) -> impl Iterator<Item = Vec<(f64, f64)>> {
    let bands =
        line.band.iter().flat_map(|band| finite_value_ranges(&band.low).into_iter().map(move |run| (band, run)));
    let outlines = bands.map(|(band, run)| {
        let edge = |side: &[Option<f64>]| {
            let known = |at: usize| side.get(at).copied().flatten().unwrap_or(f64::NAN);
            step_line_points(line.window_s, run.start, run.clone().map(known))
        };
        let mut outline = edge(&band.high);
        outline.extend(edge(&band.low).into_iter().rev());
        outline
    });
    outlines.filter(|outline| outline.iter().all(|(_, value)| value.is_finite()))
}

/// Converts a series with one value per time window to the points of a step line. `first` is the index of the first
/// window. Consecutive equal values are merged.
fn step_line_points(window_s: f64, first: usize, values: impl Iterator<Item = f64>) -> Vec<(f64, f64)> {
    let mut points: Vec<(f64, f64)> = Vec::new();
    for (n, value) in values.enumerate() {
        let [from, to] = [first + n, first + n + 1].map(|at| at as f64 * window_s);
        match points.last_mut() {
            Some(last) if last.1 == value => last.0 = to,
            _ => points.extend([(from, value), (to, value)]),
        }
    }
    points
}

/// Draws each line's label at the right end of the line. Labels that would overlap are moved apart vertically.
fn draw_line_labels<B: DrawingBackend>(
    lines: &[Line],
    plot: &Plot<'_, B>,
    area: &Area<B>,
    right: f64,
) -> DrawResult<B> {
    let above = area.get_base_pixel().1;
    let to_y = |value: f64| f64::from(plot.backend_coord(&(0.0, value)).1 - above);
    let Range { start: low, end: high } = plot.y_range();
    let named = lines.iter().enumerate().filter(|(_, line)| !line.label.is_empty());
    let last = |line: &Line| line.values.iter().rev().flatten().next().copied();
    let mut names: Vec<(f64, usize)> = named.filter_map(|(n, line)| Some((to_y(last(line)?), n))).collect();
    names.compact_sort_by(|a, b| a.0.total_cmp(&b.0));
    let mut lowest = to_y(high) - SMALL_FONT_SIZE;
    for (y, _) in &mut names {
        *y = y.max(lowest + SMALL_FONT_SIZE + 4.0);
        lowest = *y;
    }
    let overflow = (lowest - to_y(low)).max(0.0);
    for (y, n) in names {
        let style = line_paint(n).text_style(SMALL_FONT_SIZE, true, HPos::Left, VPos::Center);
        area.draw_text(
            &harmless(&lines[n].label),
            &style,
            ((right + LABEL_GAP) as i32, (y - overflow) as i32 + TEXT_Y_OFFSET),
        )?;
    }
    Ok(())
}

/// Returns the index ranges of consecutive finite values.
fn finite_value_ranges(values: &[Option<f64>]) -> Vec<Range<usize>> {
    let mut runs: Vec<Range<usize>> = Vec::new();
    for at in (0..values.len()).filter(|&at| values[at].is_some_and(f64::is_finite)) {
        match runs.last_mut() {
            Some(run) if run.end == at => run.end = at + 1,
            _ => runs.push(at..at + 1),
        }
    }
    runs
}
