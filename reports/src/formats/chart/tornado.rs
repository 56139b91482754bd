//! A tornado chart for sensitivity analysis. Each bar belongs to one assumed parameter, which is set to its lowest and
//! its highest plausible value. The bar shows how far the metric moves as a result.

use super::diagram::draw_verdict_marker;
use super::draw::{Area, DrawResult};
use super::paint::PaintRole;
use super::scale::{AxisScale, linear_scale_for_values};
use super::{Drawable, font};
use crate::results::text::harmless;
use plotters::drawing::IntoDrawingArea;
use plotters::element::{PathElement, Rectangle};
use plotters::style::Color;
use plotters::style::text_anchor::{HPos, VPos};
use plotters_backend::DrawingBackend;
use sim_kernel::CompactSort;
use sim_study::{Unit, VerdictStatus};

/// The chart's dimensions and font sizes, in image pixels.
const WIDTH: i32 = 1_800;
const MARGIN: i32 = 28;
const HEADER_HEIGHT: i32 = 150;
const FOOTER_HEIGHT: i32 = 70;
const ROW_HEIGHT: i32 = 72;
const NAME_COLUMN_WIDTH: i32 = 540;
const PLOT_RIGHT_EDGE: i32 = WIDTH - 70;
const TITLE_FONT_SIZE: f64 = 28.0;
const TEXT_FONT_SIZE: f64 = 22.0;
const SMALL_FONT_SIZE: f64 = 19.0;
/// The maximum number of bars that are drawn. Assumptions beyond this limit appear only in the sensitivity table.
const BARS_MAX: usize = 14;

/// The sensitivity of one metric to each assumption.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct TornadoChart {
    pub title: String,
    pub unit: Unit,
    /// The metric's value under the original assumptions, and its label.
    pub original_value: (f64, String),
    /// The objective's threshold, and its label.
    pub threshold: (f64, String),
    /// The bars, widest first.
    pub bars: Vec<TornadoBar>,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct TornadoBar {
    pub name: String,
    pub ends: Vec<BarEnd>,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct BarEnd {
    pub value: f64,
    pub label: String,
    pub verdict: VerdictStatus,
}

impl TornadoBar {
    /// Returns the width of the range that covers the bar's ends and the original value.
    pub fn value_range_width(&self, original: f64) -> f64 {
        let values = || self.ends.iter().map(|end| end.value);
        values().fold(original, f64::max) - values().fold(original, f64::min)
    }
}

impl TornadoChart {
    fn visible_bars(&self) -> &[TornadoBar] {
        &self.bars[..self.bars.len().min(BARS_MAX)]
    }

    fn plot_bottom(&self) -> i32 {
        HEADER_HEIGHT + ROW_HEIGHT * self.visible_bars().len() as i32
    }

    fn draw_axis<B: DrawingBackend>(&self, scale: &AxisScale, area: &Area<B>) -> DrawResult<B> {
        let vertical =
            |value: f64, top: i32| [(x_of_value(scale, value), top), (x_of_value(scale, value), self.plot_bottom())];
        for (value, text) in &scale.ticks {
            area.draw(&PathElement::new(vertical(*value, HEADER_HEIGHT), PaintRole::GridLine.line_style(2)))?;
            let style = PaintRole::MutedForeground.text_style(TEXT_FONT_SIZE, false, HPos::Center, VPos::Center);
            area.draw_text(text, &style, (x_of_value(scale, *value), self.plot_bottom() + 28))?;
        }
        let lines = [
            (&self.threshold, PaintRole::FaultEdge, HEADER_HEIGHT - 44),
            (&self.original_value, PaintRole::Foreground, HEADER_HEIGHT - 12),
        ];
        for ((value, label), paint, top) in lines {
            area.draw(&PathElement::new(vertical(*value, top), paint.line_style(2)))?;
            let (label, x) =
                (font::truncate_to_width(&harmless(label), TEXT_FONT_SIZE, false, 700.0), x_of_value(scale, *value));
            let half = font::text_width(&label, TEXT_FONT_SIZE, false) as i32 / 2;
            let style = paint.text_style(TEXT_FONT_SIZE, false, HPos::Center, VPos::Center);
            let center = x.min(WIDTH - MARGIN - half);
            area.draw(&Rectangle::new(
                [(center - half, top - 30), (center + half, top - 2)],
                PaintRole::Background.colour().filled(),
            ))?;
            area.draw_text(&label, &style, (center, top - 16))?;
        }
        Ok(())
    }

    /// Draws a bar. The labels of the two ends go above the bar, with the label of the lower value on the left.
    fn draw_bar<B: DrawingBackend>(
        &self,
        bar: &TornadoBar,
        top: i32,
        scale: &AxisScale,
        area: &Area<B>,
    ) -> DrawResult<B> {
        let (middle, origin) = (top + 50, x_of_value(scale, self.original_value.0));
        let name = font::truncate_to_width(
            &harmless(&bar.name),
            TEXT_FONT_SIZE,
            false,
            f64::from(NAME_COLUMN_WIDTH - MARGIN - 24),
        );
        area.draw_text(
            &name,
            &PaintRole::Foreground.text_style(TEXT_FONT_SIZE, false, HPos::Left, VPos::Center),
            (MARGIN, middle),
        )?;
        let mut ends: Vec<&BarEnd> = bar.ends.iter().collect();
        ends.compact_sort_by(|one, other| one.value.total_cmp(&other.value));
        let labels: Vec<String> = ends
            .iter()
            .map(|end| font::truncate_to_width(&harmless(&end.label), SMALL_FONT_SIZE, false, 560.0))
            .collect();
        let widths: Vec<i32> =
            labels.iter().map(|label| font::text_width(label, SMALL_FONT_SIZE, false) as i32 + 28).collect();
        let mut free_from = NAME_COLUMN_WIDTH;
        for (index, end) in ends.iter().enumerate() {
            let x = x_of_value(scale, end.value);
            let corners = [(x.min(origin), middle - 13), (x.max(origin), middle + 13)];
            area.draw(&Rectangle::new(corners, PaintRole::ConfidenceBand(0).colour().filled()))?;
            let last_start = WIDTH - widths[index..].iter().sum::<i32>();
            let left = (x - widths[index] / 2 + 14).max(free_from).min(last_start);
            let behind = [(left - 4, top + 9), (left + widths[index] - 24, top + 33)];
            area.draw(&Rectangle::new(behind, PaintRole::Background.colour().filled()))?;
            area.draw_text(
                &labels[index],
                &PaintRole::MutedForeground.text_style(SMALL_FONT_SIZE, false, HPos::Left, VPos::Center),
                (left, top + 22),
            )?;
            free_from = left + widths[index];
        }
        ends.iter().try_for_each(|end| draw_verdict_marker(area, (x_of_value(scale, end.value), middle), end.verdict))
    }
}

impl Drawable for TornadoChart {
    fn title(&self) -> &str {
        &self.title
    }

    fn size(&self) -> (u32, u32) {
        (WIDTH as u32, (self.plot_bottom() + FOOTER_HEIGHT) as u32)
    }

    fn draw<B: DrawingBackend>(&self, backend: B) -> DrawResult<B> {
        let area = backend.into_drawing_area();
        area.fill(&PaintRole::Background.colour())?;
        let title =
            font::truncate_to_width(&harmless(&self.title), TITLE_FONT_SIZE, true, f64::from(WIDTH - 2 * MARGIN));
        area.draw_text(
            &title,
            &PaintRole::Foreground.text_style(TITLE_FONT_SIZE, true, HPos::Left, VPos::Top),
            (MARGIN, 19),
        )?;
        for (x, verdict) in
            (MARGIN + 10..).step_by(140).zip([VerdictStatus::Met, VerdictStatus::Missed, VerdictStatus::Open])
        {
            draw_verdict_marker(&area, (x, HEADER_HEIGHT - 60), verdict)?;
            let style = PaintRole::MutedForeground.text_style(TEXT_FONT_SIZE, false, HPos::Left, VPos::Center);
            area.draw_text(verdict.word(), &style, (x + 20, HEADER_HEIGHT - 58))?;
        }
        let values = self.visible_bars().iter().flat_map(|bar| &bar.ends).map(|end| end.value);
        let scale = linear_scale_for_values(self.unit, values.chain([self.original_value.0, self.threshold.0]));
        self.draw_axis(&scale, &area)?;
        for (row, bar) in (0..).zip(self.visible_bars()) {
            self.draw_bar(bar, HEADER_HEIGHT + ROW_HEIGHT * row, &scale, &area)?;
        }
        area.present()
    }
}

/// Returns the x coordinate of a value.
fn x_of_value(scale: &AxisScale, value: f64) -> i32 {
    let fraction = ((value - scale.low) / (scale.high - scale.low)).clamp(0.0, 1.0);
    NAME_COLUMN_WIDTH + (fraction * f64::from(PLOT_RIGHT_EDGE - NAME_COLUMN_WIDTH)) as i32
}
