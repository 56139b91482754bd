//! Draws the charts that compare configurations.

mod grid;
mod scatter;

use super::draw::DrawResult;
use super::font;
use super::paint::PaintRole;
use crate::results::diagram::{Axis, Curve, Diagram, Dot, Grid, Scatter, Tile};
use crate::results::text::harmless;
use plotters::drawing::IntoDrawingArea;
use plotters::style::text_anchor::{HPos, VPos};
use plotters_backend::DrawingBackend;
use sim_study::VerdictStatus;

/// The chart's dimensions and font sizes, in image pixels.
const WIDTH: u32 = 1_800;
const NARROW_WIDTH: u32 = 840;
const MARGIN: u32 = 28;
const HEADING_HEIGHT: u32 = 64;
const TITLE_FONT_SIZE: f64 = 28.0;
const TEXT_FONT_SIZE: f64 = 22.0;

impl super::Drawable for Diagram {
    fn title(&self) -> &str {
        Diagram::title(self)
    }

    fn size(&self) -> (u32, u32) {
        let height = match self {
            Diagram::Scatter(_) => scatter::HEIGHT,
            Diagram::Grid(grid) => grid::height(grid),
        };
        (WIDTH, HEADING_HEIGHT + height + MARGIN)
    }

    fn draw<B: DrawingBackend>(&self, backend: B) -> DrawResult<B> {
        let root = backend.into_drawing_area();
        root.fill(&PaintRole::Background.colour())?;
        let available = f64::from(root.dim_in_pixel().0 - 2 * MARGIN);
        let title = font::truncate_to_width(&harmless(self.title()), TITLE_FONT_SIZE, true, available);
        root.draw_text(
            &title,
            &PaintRole::Foreground.text_style(TITLE_FONT_SIZE, true, HPos::Left, VPos::Top),
            (MARGIN as i32, 19),
        )?;
        let area = root.margin(HEADING_HEIGHT, MARGIN, MARGIN, MARGIN);
        match self {
            Diagram::Scatter(scatter) => scatter::draw(scatter, &area)?,
            Diagram::Grid(grid) => grid::draw(grid, &area)?,
        }
        root.present()
    }
}

/// A diagram at the width of a phone's screen.
pub(super) struct Narrow<'a>(pub &'a Diagram);

impl super::Drawable for Narrow<'_> {
    fn title(&self) -> &str {
        self.0.title()
    }

    fn size(&self) -> (u32, u32) {
        (NARROW_WIDTH, self.0.size().1)
    }

    fn draw<B: DrawingBackend>(&self, backend: B) -> DrawResult<B> {
        self.0.draw(backend)
    }
}

/// Draws a verdict marker centered on a point: a disc for met, a cross for missed, a ring for inconclusive.
pub(super) fn draw_verdict_marker<B: DrawingBackend>(
    area: &super::draw::Area<B>,
    (x, y): (i32, i32),
    verdict: VerdictStatus,
) -> DrawResult<B> {
    use plotters::element::{PathElement, Polygon};
    const OCTAGON: [(i32, i32); 9] = [(4, 9), (9, 4), (9, -4), (4, -9), (-4, -9), (-9, -4), (-9, 4), (-4, 9), (4, 9)];
    let round = OCTAGON.map(|(dx, dy)| (x + dx, y + dy));
    match verdict {
        VerdictStatus::Met => area.draw(&Polygon::new(round, PaintRole::MetMarker.colour())),
        VerdictStatus::Missed => [8, -8].into_iter().try_for_each(|dy| {
            area.draw(&PathElement::new([(x - 8, y - dy), (x + 8, y + dy)], PaintRole::MissedMarker.line_style(4)))
        }),
        VerdictStatus::Open => area.draw(&PathElement::new(round, PaintRole::Foreground.line_style(3))),
        VerdictStatus::Unknown => Ok(()),
    }
}
