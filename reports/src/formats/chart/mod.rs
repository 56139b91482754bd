//! Time series charts, and diagrams that compare configurations.
//!
//! The chart types are plain data, and the `plotters` crate draws them. SVG files use the SVG backend of `plotters`.
//! PNG files and the inline SVG of the HTML report each use a custom backend.
//!
//! Charts must be readable in grayscale and in print: lines have distinct dash patterns and are labeled at their ends,
//! axes have units, and no information is conveyed by color alone.
//!
//! ```
//! use reports::chart::{Chart, Figure, Line, svg};
//! use sim_study::Unit;
//!
//! let values = vec![Some(1.0), Some(0.4), None, Some(1.0)];
//! let line = Line { label: String::new(), window_s: 10.0, values, band: None };
//! let chart = Chart {
//!     title: "kubelet: availability".into(),
//!     unit: Unit::Share,
//!     log: false,
//!     end_s: 40.0,
//!     lines: vec![line],
//!     marks: vec![],
//! };
//! let figure = Figure { name: "availability".into(), title: "API availability".into(), charts: vec![chart] };
//! assert!(svg(&figure).contains(">\n100 %\n</text>"));
//! ```

mod diagram;
mod draw;
mod font;
mod gantt;
mod paint;
mod png;
mod scale;
mod svg;
mod tornado;

pub use crate::results::diagram::{Axis, Curve, Diagram, Dot, Grid, Scatter, Tile};
pub(crate) use gantt::{BarStyle, Gantt, GanttBar, GanttRow};
pub(crate) use png::render_png;
pub use png::{PngError, png};
pub use svg::svg;
pub(crate) use svg::{inline_svg, render_inline_gantt, render_inline_svg, render_svg_file};
pub(crate) use tornado::{BarEnd, TornadoBar, TornadoChart};

use plotters_backend::DrawingBackend;
use sim_study::Unit;

/// A fixed-size image that any backend can draw.
pub(crate) trait Drawable {
    /// Returns the title.
    fn title(&self) -> &str;

    /// Returns the width and height in pixels.
    fn size(&self) -> (u32, u32);

    /// Draws the image on a backend whose size is [`Drawable::size`].
    fn draw<B: DrawingBackend>(&self, backend: B) -> draw::DrawResult<B>;
}

/// A time series plot with one vertical axis.
#[derive(Clone, Debug, PartialEq)]
pub struct Chart {
    /// The title above the plot: `kubelet`.
    pub title: String,
    /// The unit of every line.
    pub unit: Unit,
    /// Whether the vertical axis is logarithmic; values of zero or less are then not shown.
    pub log: bool,
    /// The end of the time axis, in seconds. It starts at zero.
    pub end_s: f64,
    /// The lines. There are six line styles, so further lines look like earlier ones.
    pub lines: Vec<Line>,
    /// The highlighted time spans and instants.
    pub marks: Vec<Mark>,
}

/// A time series with one value per time window. The windows have equal lengths and start at time zero.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Line {
    /// The label at the end of the line; empty if the chart's title already names it.
    pub label: String,
    /// The window length, in seconds.
    pub window_s: f64,
    /// One value per window; `None` for a window without data.
    pub values: Vec<Option<f64>>,
    /// The confidence band around the values.
    pub band: Option<Band>,
}

/// The confidence band around a line.
#[derive(Clone, Debug, PartialEq)]
pub struct Band {
    /// The lower bounds, one per window.
    pub low: Vec<Option<f64>>,
    /// The upper bounds, one per window.
    pub high: Vec<Option<f64>>,
}

/// A highlighted time span or instant, such as a fault.
#[derive(Clone, Debug, PartialEq)]
pub struct Mark {
    /// The start time, in seconds.
    pub from_s: f64,
    /// The end, in seconds; equal to the start for an instant.
    pub to_s: f64,
    /// A short description of the marked span or instant.
    pub label: String,
    /// Whether the mark shows a fault or the warm-up period.
    pub kind: MarkKind,
}

/// The type of period or event that a [`Mark`] highlights.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MarkKind {
    /// A fault or a planned change.
    Fault,
    /// The warm-up period at the start of a run, which does not count toward any metric.
    WarmUp,
}

/// A vertical stack of charts with a common title and time axis.
#[derive(Clone, Debug, PartialEq)]
pub struct Figure {
    /// The file name, without extension: `availability`.
    pub name: String,
    /// The common title: `API availability by client class`.
    pub title: String,
    /// The charts, top to bottom.
    pub charts: Vec<Chart>,
}
