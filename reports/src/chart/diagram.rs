//! Data types for charts that compare configurations: scatter plots of a metric against a varied setting, and heat
//! maps.

mod grid;
mod scatter;

use super::draw::DrawResult;
use super::font;
use super::paint::PaintRole;
use crate::Cell;
use crate::text::harmless;
use plotters::drawing::IntoDrawingArea;
use plotters::style::text_anchor::{HPos, VPos};
use plotters_backend::DrawingBackend;
use serde::{Deserialize, Serialize};
use sim_study::{Objective, Unit, VerdictStatus};

/// The chart's dimensions and font sizes, in image pixels.
const WIDTH: u32 = 1_800;
const NARROW_WIDTH: u32 = 840;
const MARGIN: u32 = 28;
const HEADING_HEIGHT: u32 = 64;
const TITLE_FONT_SIZE: f64 = 28.0;
const TEXT_FONT_SIZE: f64 = 22.0;

/// A chart that compares configurations, such as the values of a parameter sweep.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "lowercase")]
pub enum Diagram {
    /// A scatter or line plot.
    Scatter(Scatter),
    /// A heat map of values, or a table of verdicts.
    Grid(Grid),
}

/// A scatter or line plot.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Scatter {
    /// The plot's title.
    pub title: String,
    /// The horizontal axis.
    pub x: Axis,
    /// The vertical axis.
    pub y: Axis,
    /// The data points, grouped by curve.
    pub curves: Vec<Curve>,
}

/// An axis of a [`Scatter`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Axis {
    /// The axis label; empty if the title makes it redundant.
    pub label: String,
    /// The unit of the values.
    pub unit: Unit,
    /// Tick positions and labels; empty for automatic ticks at round values.
    pub ticks: Vec<(f64, String)>,
    /// A threshold that is drawn as a line, and its label: `target <= 10m`.
    pub limit: Option<(f64, String)>,
}

/// A series of related points.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Curve {
    /// The label in the legend; may be empty.
    pub label: String,
    /// Whether a line joins the points.
    #[serde(rename = "joined")]
    pub is_joined: bool,
    /// The points, from left to right.
    pub dots: Vec<Dot>,
}

/// A point of a [`Curve`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Dot {
    /// The position on the horizontal axis.
    pub x: f64,
    /// The position on the vertical axis. `None` means that the measured event, such as a recovery, never happened.
    /// Such a point is drawn above all others.
    pub y: Option<f64>,
    /// The confidence interval of `y`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub interval: Option<[f64; 2]>,
    /// Whether the objective is met at this point. The verdict determines the marker's shape.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub verdict: Option<VerdictStatus>,
    /// The label, drawn next to the point if there is space.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub label: String,
}

/// A grid of colored tiles: a heat map of values, or a table of verdicts.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Grid {
    /// The grid's title.
    pub title: String,
    /// The names of the columns.
    pub columns: Vec<String>,
    /// Each row's name, with a tile for each column.
    pub rows: Vec<(String, Vec<Tile>)>,
}

/// A cell of a [`Grid`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Tile {
    /// The formatted value that the tile shows.
    pub text: String,
    /// The verdict, which determines the tile's color and marker.
    pub verdict: Option<VerdictStatus>,
    /// The intensity of the tile's color, from 0 to 1.
    pub heat: f64,
}

impl Axis {
    /// Creates an axis with automatic ticks.
    pub fn new(label: impl Into<String>, unit: Unit) -> Axis {
        Axis { label: label.into(), unit, ticks: Vec::new(), limit: None }
    }

    /// Creates the axis for an objective's metric, with a line at the objective's threshold.
    pub fn of_objective(objective: &Objective, unit: Unit) -> Axis {
        Axis { limit: Some((objective.threshold, format!("target {}", objective.text))), ..Axis::new("", unit) }
    }
}

impl Curve {
    /// Creates a curve whose points are joined by a line.
    pub fn line(label: impl Into<String>, dots: Vec<Dot>) -> Curve {
        Curve { label: label.into(), is_joined: true, dots }
    }
}

impl Dot {
    /// Creates a point at `x` from the value of a table cell. Returns `None` if the cell has no value, unless the value
    /// is missing because the measured event never happened.
    pub fn of(x: f64, cell: &Cell) -> Option<Dot> {
        let dot = Dot { x, y: cell.value, interval: cell.interval, verdict: cell.outcome, label: String::new() };
        (cell.value.is_some() || cell.is_unfinished).then_some(dot)
    }
}

impl Tile {
    /// Creates a tile from a cell's value, with a color intensity from 0 to 1.
    pub fn of(cell: &Cell, heat: f64) -> Tile {
        Tile { text: cell.brief().to_owned(), verdict: cell.outcome, heat }
    }
}

impl Diagram {
    /// Returns the title.
    pub fn title(&self) -> &str {
        match self {
            Diagram::Scatter(Scatter { title, .. }) | Diagram::Grid(Grid { title, .. }) => title,
        }
    }
}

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
