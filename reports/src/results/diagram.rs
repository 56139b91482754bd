//! Data types for charts that compare configurations: scatter plots of a metric against a varied setting, and heat
//! maps.

use super::Cell;
use serde::{Deserialize, Serialize};
use sim_study::{Objective, Unit, VerdictStatus};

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
    pub(crate) fn title(&self) -> &str {
        match self {
            Diagram::Scatter(Scatter { title, .. }) | Diagram::Grid(Grid { title, .. }) => title,
        }
    }
}
