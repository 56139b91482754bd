//! A Gantt chart: rows of bars on one time axis. It is used for service outages and recovery stages.
//!
//! A row's labels are normally to the left and right of the bars. In a narrow chart, as on a phone, the labels go above
//! the bars instead.

use super::draw::{Area, DrawResult, PIXELS_PER_CSS_PIXEL};
use super::paint::PaintRole;
use super::scale::time_scale;
use super::{Drawable, Mark, font};
use crate::results::text::harmless;
use plotters::drawing::IntoDrawingArea;
use plotters::element::{PathElement, Polygon, Rectangle};
use plotters::style::Color;
use plotters::style::text_anchor::{HPos, VPos};
use plotters_backend::DrawingBackend;

/// The outer margin and the height of a line of text, in image pixels.
const MARGIN: i32 = 8;
const LINE_HEIGHT: i32 = 32;
/// The height of a row with its labels at the sides, and with its labels above the bars.
const ROW_HEIGHT: i32 = 62;
const STACKED_ROW_HEIGHT: i32 = 70;
/// The distance from the top of a row to the center of its bars, if the labels are above the bars.
const STACKED_BAR_OFFSET: i32 = 50;
const ARROW_WIDTH: i32 = 16;
const GAP: i32 = 20;
const LEGEND_SWATCH_WIDTH: i32 = 36;
const TICK_SPACING: i32 = 110;
/// The minimum bar width in image pixels. It keeps an outage of a few seconds visible on an axis that spans hours.
const BAR_WIDTH_MIN: i32 = 4;
const TITLE_FONT_SIZE: f64 = 26.0;
const TEXT_FONT_SIZE: f64 = 23.0;
const SMALL_FONT_SIZE: f64 = 21.0;

/// Rows of bars on one time axis that starts at zero.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Gantt {
    pub title: String,
    /// A description of the runs that the chart shows.
    pub subtitle: String,
    /// The chart's width, in CSS pixels.
    pub width: u32,
    /// The end of the time axis, in seconds.
    pub end_s: f64,
    /// The highlighted time spans, such as the faults or an objective's time limit. Each span is drawn across all rows.
    /// Only the first span is labeled.
    pub marks: Vec<Mark>,
    pub rows: Vec<GanttRow>,
    /// The legend text for each bar style. Styles that no bar uses are not drawn.
    pub legend: Vec<(BarStyle, &'static str)>,
    /// The legend text for the arrow that ends an unfinished bar.
    pub arrow_legend_label: &'static str,
    /// The notes that are drawn below the chart.
    pub notes: Vec<String>,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct GanttRow {
    pub name: String,
    /// Text that follows the name. It is omitted if it does not fit.
    pub annotation: String,
    /// One or two formatted durations, shown at the right edge.
    pub duration_labels: Vec<String>,
    pub is_bold: bool,
    /// The bars, in drawing order.
    pub bars: Vec<GanttBar>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct GanttBar {
    pub from_s: f64,
    pub to_s: f64,
    pub style: BarStyle,
    /// Whether the span was ongoing when the run ended. The bar then ends in an arrow.
    pub is_unfinished: bool,
}

/// The style of a bar. Styles that share a chart differ in thickness as well as in color.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BarStyle {
    Down,
    Degraded,
    MainStage,
    Stage,
    Total,
    Predicted,
    PredictedRange,
    Observed,
    ObservedDifference,
}

impl BarStyle {
    /// Returns the bar's color and half of its thickness, in image pixels.
    fn paint_and_half_thickness(self) -> (PaintRole, i32) {
        match self {
            BarStyle::Down => (PaintRole::MissedMarker, 12),
            BarStyle::Degraded => (PaintRole::Series(1), 4),
            BarStyle::MainStage => (PaintRole::Series(0), 13),
            BarStyle::Stage => (PaintRole::MutedForeground, 7),
            BarStyle::Total => (PaintRole::Foreground, 7),
            BarStyle::Predicted => (PaintRole::MutedForeground, 8),
            BarStyle::PredictedRange => (PaintRole::MutedForeground, 1),
            BarStyle::Observed => (PaintRole::Series(0), 8),
            BarStyle::ObservedDifference => (PaintRole::MissedMarker, 12),
        }
    }

    /// Returns how far the bar is below the center of its row, in image pixels.
    fn vertical_offset(self) -> i32 {
        match self {
            BarStyle::Predicted | BarStyle::PredictedRange => -12,
            BarStyle::Observed | BarStyle::ObservedDifference => 12,
            _ => 0,
        }
    }
}

/// A legend entry. The entry whose `style` is `None` explains the arrow at the end of an unfinished bar.
struct LegendEntry {
    style: Option<BarStyle>,
    label: &'static str,
    left: i32,
    line_index: i32,
}

/// The position of the rows, in image pixels.
#[derive(Clone, Copy)]
struct GanttLayout {
    has_labels_above_bars: bool,
    /// The x coordinates of the left and right ends of the time axis.
    left: i32,
    right: i32,
    top: i32,
    bottom: i32,
    end_s: f64,
}

impl GanttLayout {
    fn x_of_time(&self, seconds: f64) -> i32 {
        let fraction = (seconds / self.end_s.max(1e-9)).clamp(0.0, 1.0);
        self.left + libm::round(fraction * f64::from(self.right - self.left)) as i32
    }

    /// Returns the top of each row and the vertical center of its bars.
    fn row_positions(&self) -> impl Iterator<Item = (i32, i32)> {
        let (height, bar_offset) = if self.has_labels_above_bars {
            (STACKED_ROW_HEIGHT, STACKED_BAR_OFFSET)
        } else {
            (ROW_HEIGHT, ROW_HEIGHT / 2)
        };
        (self.top..self.bottom).step_by(height as usize).map(move |top| (top, top + bar_offset))
    }
}

impl Gantt {
    /// The width of a chart in an image file, in CSS pixels.
    pub const IMAGE_FILE_WIDTH: u32 = 900;

    /// Returns the whole chart as text, for screen readers.
    pub(super) fn alt_text(&self) -> String {
        let rows: Vec<String> =
            self.rows.iter().map(|row| format!("{}: {}", row.name, row.duration_labels.join(", "))).collect();
        harmless(&format!("{}. {} {}. {}", self.title, self.subtitle, rows.join("; "), self.notes.join(" ")))
    }

    /// Returns the left, right, top and bottom edge of the rows.
    pub(super) fn plot_area(&self) -> [i32; 4] {
        let GanttLayout { left, right, top, bottom, .. } = self.layout();
        [left, right, top, bottom]
    }

    fn layout(&self) -> GanttLayout {
        let header = self.title_lines().len() + self.wrap_small_text(&self.subtitle).len() + self.marks.len().min(1);
        let top = MARGIN + LINE_HEIGHT * header as i32 + 8;
        let (mut names, mut values) = (0, 0);
        for row in &self.rows {
            let width = |text: &str| font::text_width(&harmless(text), TEXT_FONT_SIZE, row.is_bold) as i32;
            names = names
                .max(width(&row.name))
                .max(font::text_width(&harmless(&row.annotation), SMALL_FONT_SIZE, false) as i32);
            values = row.duration_labels.iter().map(|value| width(value)).fold(values, i32::max);
        }
        let is_stacked = 2 * (names + values) > self.right_edge();
        let (left, right, height) = match is_stacked {
            true => (MARGIN, self.right_edge() - ARROW_WIDTH, STACKED_ROW_HEIGHT),
            false => (MARGIN + names + GAP, self.right_edge() - values - ARROW_WIDTH - GAP / 2, ROW_HEIGHT),
        };
        GanttLayout {
            has_labels_above_bars: is_stacked,
            left,
            right,
            top,
            bottom: top + height * self.rows.len() as i32,
            end_s: self.end_s,
        }
    }

    fn right_edge(&self) -> i32 {
        (self.width * PIXELS_PER_CSS_PIXEL) as i32 - MARGIN
    }

    fn title_lines(&self) -> Vec<String> {
        font::wrap(&harmless(&self.title), TITLE_FONT_SIZE, true, f64::from(self.right_edge() - MARGIN))
    }

    fn wrap_small_text(&self, text: &str) -> Vec<String> {
        font::wrap(&harmless(text), SMALL_FONT_SIZE, false, f64::from(self.right_edge() - MARGIN))
    }

    fn legend_entries(&self) -> Vec<LegendEntry> {
        let spans = || self.rows.iter().flat_map(|row| &row.bars);
        let used = self.legend.iter().filter(|(style, _)| spans().any(|span| span.style == *style));
        let arrow = spans().any(|span| span.is_unfinished).then_some((None, self.arrow_legend_label));
        let (mut left, mut line, mut entries) = (MARGIN, 0, Vec::new());
        for (style, label) in used.map(|(style, label)| (Some(*style), *label)).chain(arrow) {
            let width = LEGEND_SWATCH_WIDTH + 10 + font::text_width(label, SMALL_FONT_SIZE, false) as i32;
            if left > MARGIN && left + width > self.right_edge() {
                (left, line) = (MARGIN, line + 1);
            }
            entries.push(LegendEntry { style, label, left, line_index: line });
            left += width + 2 * GAP;
        }
        entries
    }

    /// Returns the y coordinates at which the legend and the notes start.
    fn legend_and_notes_tops(&self) -> (i32, i32) {
        let legend = self.layout().bottom + LINE_HEIGHT + 14;
        (legend, legend + LINE_HEIGHT * self.legend_entries().last().map_or(0, |entry| entry.line_index + 1))
    }

    fn draw_title_and_notes<B: DrawingBackend>(&self, area: &Area<B>) -> DrawResult<B> {
        let write = |lines: Vec<String>, top: i32, paint: PaintRole, size: f64| -> DrawResult<B, i32> {
            let style = paint.text_style(size, size == TITLE_FONT_SIZE, HPos::Left, VPos::Center);
            for (index, line) in (0..).zip(&lines) {
                area.draw_text(line, &style, (MARGIN, top + LINE_HEIGHT * index + LINE_HEIGHT / 2))?;
            }
            Ok(top + LINE_HEIGHT * lines.len() as i32)
        };
        let below_title = write(self.title_lines(), MARGIN, PaintRole::Foreground, TITLE_FONT_SIZE)?;
        write(self.wrap_small_text(&self.subtitle), below_title, PaintRole::MutedForeground, SMALL_FONT_SIZE)?;
        write(
            self.wrap_small_text(&self.notes.join(" ")),
            self.legend_and_notes_tops().1,
            PaintRole::MutedForeground,
            SMALL_FONT_SIZE,
        )
        .map(drop)
    }

    fn draw_marks<B: DrawingBackend>(&self, layout: GanttLayout, area: &Area<B>) -> DrawResult<B> {
        let GanttLayout { top, bottom, .. } = layout;
        // If the labels are above the bars, draw each vertical line in segments, with gaps for the labels.
        let segments: Vec<[i32; 2]> = match layout.has_labels_above_bars {
            true => layout.row_positions().map(|(_, y)| [y - 16, y + 20]).chain([[top - 8, top + 2]]).collect(),
            false => vec![[top - 8, bottom]],
        };
        for mark in &self.marks {
            let (from, to) = (layout.x_of_time(mark.from_s), layout.x_of_time(mark.to_s));
            area.draw(&Rectangle::new([(from, top), (to, bottom)], PaintRole::FaultArea.colour().filled()))?;
            for x in [from].into_iter().chain((to > from && mark.to_s < self.end_s).then_some(to)) {
                for [above, below] in &segments {
                    area.draw(&PathElement::new([(x, *above), (x, *below)], PaintRole::FaultEdge.line_style(2)))?;
                }
            }
        }
        let Some(first) = self.marks.first() else { return Ok(()) };
        let more = if self.marks.len() > 1 { format!(" (and {} more)", self.marks.len() - 1) } else { String::new() };
        let available = f64::from(self.right_edge() - MARGIN) - font::text_width(&more, SMALL_FONT_SIZE, false);
        let label = font::truncate_to_width(&harmless(&first.label), SMALL_FONT_SIZE, false, available) + &more;
        let left = layout
            .x_of_time(first.from_s)
            .min(self.right_edge() - font::text_width(&label, SMALL_FONT_SIZE, false) as i32);
        area.draw_text(
            &label,
            &PaintRole::FaultEdge.text_style(SMALL_FONT_SIZE, false, HPos::Left, VPos::Center),
            (left, top - 22),
        )
    }

    fn draw_axis<B: DrawingBackend>(&self, layout: GanttLayout, area: &Area<B>) -> DrawResult<B> {
        let GanttLayout { left, right, bottom, .. } = layout;
        area.draw(&PathElement::new([(left, bottom), (right, bottom)], PaintRole::MutedForeground.line_style(2)))?;
        for (seconds, text) in time_scale(self.end_s, ((right - left) / TICK_SPACING) as usize).ticks {
            let (x, half) = (layout.x_of_time(seconds), font::text_width(&text, SMALL_FONT_SIZE, false) as i32 / 2);
            area.draw(&PathElement::new([(x, bottom), (x, bottom + 6)], PaintRole::MutedForeground.line_style(2)))?;
            let center = x.max(half + 2).min(self.right_edge() - half);
            area.draw_text(
                &text,
                &PaintRole::MutedForeground.text_style(SMALL_FONT_SIZE, false, HPos::Center, VPos::Center),
                (center, bottom + 24),
            )?;
        }
        Ok(())
    }

    /// Draws a row's labels on one line above its bars.
    fn draw_labels_above_bars<B: DrawingBackend>(&self, row: &GanttRow, y: i32, area: &Area<B>) -> DrawResult<B> {
        let style = |h_pos| PaintRole::Foreground.text_style(TEXT_FONT_SIZE, row.is_bold, h_pos, VPos::Center);
        let mut values = row.duration_labels.join(", ");
        // If the text is too wide, drop the second duration rather than shorten the name. The length of the bar still
        // shows that duration.
        if font::text_width(&format!("{}    {values}", row.name), TEXT_FONT_SIZE, row.is_bold)
            > f64::from(self.right_edge() - MARGIN)
        {
            values = row.duration_labels.first().cloned().unwrap_or_default();
        }
        area.draw_text(&values, &style(HPos::Right), (self.right_edge(), y))?;
        let available =
            f64::from(self.right_edge() - MARGIN - GAP) - font::text_width(&values, TEXT_FONT_SIZE, row.is_bold);
        let name = font::elide_middle(&harmless(&row.name), TEXT_FONT_SIZE, row.is_bold, available);
        area.draw_text(&name, &style(HPos::Left), (MARGIN, y))?;
        let (used, remark) =
            (font::text_width(&name, TEXT_FONT_SIZE, row.is_bold) + f64::from(GAP), harmless(&row.annotation));
        if remark.is_empty() || used + font::text_width(&remark, SMALL_FONT_SIZE, false) > available {
            return Ok(());
        }
        area.draw_text(
            &remark,
            &PaintRole::MutedForeground.text_style(SMALL_FONT_SIZE, false, HPos::Left, VPos::Center),
            (MARGIN + used as i32, y),
        )
    }

    /// Draws a row's name to the left of the bars and its durations to the right, each on one or two lines.
    fn draw_labels_beside_bars<B: DrawingBackend>(&self, row: &GanttRow, middle: i32, area: &Area<B>) -> DrawResult<B> {
        let y = |line: usize, lines: usize| middle + 2 + 13 * (2 * line as i32 + 1 - lines as i32);
        let style = |h_pos| PaintRole::Foreground.text_style(TEXT_FONT_SIZE, row.is_bold, h_pos, VPos::Center);
        for (line, value) in row.duration_labels.iter().enumerate() {
            area.draw_text(value, &style(HPos::Right), (self.right_edge(), y(line, row.duration_labels.len())))?;
        }
        if row.annotation.is_empty() {
            return area.draw_text(&harmless(&row.name), &style(HPos::Left), (MARGIN, y(0, 1)));
        }
        area.draw_text(&harmless(&row.name), &style(HPos::Left), (MARGIN, y(0, 2)))?;
        let muted = PaintRole::MutedForeground.text_style(SMALL_FONT_SIZE, false, HPos::Left, VPos::Center);
        area.draw_text(&harmless(&row.annotation), &muted, (MARGIN, y(1, 2)))
    }

    fn draw_rows<B: DrawingBackend>(&self, layout: GanttLayout, area: &Area<B>) -> DrawResult<B> {
        for (row, (top, middle)) in self.rows.iter().zip(layout.row_positions()) {
            area.draw(&PathElement::new([(MARGIN, top), (self.right_edge(), top)], PaintRole::GridLine.line_style(2)))?;
            match layout.has_labels_above_bars {
                true => self.draw_labels_above_bars(row, top + 21, area)?,
                false => self.draw_labels_beside_bars(row, middle, area)?,
            }
            for span in &row.bars {
                let from = layout.x_of_time(span.from_s);
                let to = layout.x_of_time(span.to_s).max(from + BAR_WIDTH_MIN);
                draw_bar(area, span.style, [from, to], middle + span.style.vertical_offset())?;
                if span.is_unfinished {
                    draw_arrow(area, span.style.paint_and_half_thickness().0, (to, middle))?;
                }
            }
        }
        Ok(())
    }

    fn draw_legend<B: DrawingBackend>(&self, area: &Area<B>) -> DrawResult<B> {
        for LegendEntry { style, label, left, line_index: line } in self.legend_entries() {
            let middle = self.legend_and_notes_tops().0 + LINE_HEIGHT * line + LINE_HEIGHT / 2;
            match style {
                Some(style) => draw_bar(area, style, [left, left + LEGEND_SWATCH_WIDTH], middle)?,
                None => {
                    draw_arrow(area, PaintRole::MutedForeground, (left + LEGEND_SWATCH_WIDTH - ARROW_WIDTH, middle))?
                }
            }
            area.draw_text(
                label,
                &PaintRole::MutedForeground.text_style(SMALL_FONT_SIZE, false, HPos::Left, VPos::Center),
                (left + LEGEND_SWATCH_WIDTH + 10, middle),
            )?;
        }
        Ok(())
    }
}

impl Drawable for Gantt {
    fn title(&self) -> &str {
        &self.title
    }

    fn size(&self) -> (u32, u32) {
        let notes = self.wrap_small_text(&self.notes.join(" ")).len() as i32;
        (self.width * PIXELS_PER_CSS_PIXEL, (self.legend_and_notes_tops().1 + LINE_HEIGHT * notes + MARGIN) as u32)
    }

    fn draw<B: DrawingBackend>(&self, backend: B) -> DrawResult<B> {
        let area = backend.into_drawing_area();
        area.fill(&PaintRole::Background.colour())?;
        self.draw_title_and_notes(&area)?;
        let layout = self.layout();
        self.draw_marks(layout, &area)?;
        self.draw_axis(layout, &area)?;
        self.draw_rows(layout, &area)?;
        self.draw_legend(&area)?;
        area.present()
    }
}

fn draw_bar<B: DrawingBackend>(area: &Area<B>, style: BarStyle, [from, to]: [i32; 2], middle: i32) -> DrawResult<B> {
    let (paint, half) = style.paint_and_half_thickness();
    area.draw(&Rectangle::new([(from, middle - half), (to, middle + half)], paint.colour().filled()))
}

fn draw_arrow<B: DrawingBackend>(area: &Area<B>, paint: PaintRole, (x, y): (i32, i32)) -> DrawResult<B> {
    area.draw(&Polygon::new([(x + 3, y - 12), (x + ARROW_WIDTH + 3, y), (x + 3, y + 12)], paint.colour()))
}
