//! Renders charts as SVG: standalone files through plotters' own backend, and inline elements with CSS classes for the
//! HTML report.

use super::diagram::Narrow;
use super::draw::{PIXELS_PER_CSS_PIXEL, alt_text, draw_chart, draw_figure, figure_size, required_margins};
use super::paint::{LINE_STYLE_COUNT, PaintRole, TextMetrics};
use super::{Chart, Drawable, Figure, Gantt};
use crate::results::diagram::Diagram;
use crate::results::text::{escape_xml, harmless};
use plotters::backend::SVGBackend;
use plotters::drawing::IntoDrawingArea;
use plotters::style::Color;
use plotters_backend::text_anchor::HPos;
use plotters_backend::{BackendColor, BackendCoord, BackendStyle, BackendTextStyle, DrawingBackend, DrawingErrorKind};
use std::convert::Infallible;
use std::fmt::Write;

/// Renders a figure as a standalone SVG file.
pub fn svg(figure: &Figure) -> String {
    let mut markup = String::new();
    let (width, height) = figure_size(figure);
    draw_figure(figure, SVGBackend::with_string(&mut markup, (width, height)))
        .expect("writing to a String cannot fail");
    finish_standalone_svg(markup, &figure.title, (width, height))
}

impl Diagram {
    /// Renders the diagram as an inline SVG element, colored by the page's style sheet.
    pub(crate) fn inline_svg(&self) -> String {
        render_inline_svg(self)
    }

    /// Like [`Diagram::inline_svg`], but for a phone. A grid needs its width, so it stays as it is.
    pub(crate) fn narrow_svg(&self) -> String {
        if matches!(self, Diagram::Scatter(_)) { render_inline_svg(&Narrow(self)) } else { self.inline_svg() }
    }
}

/// Renders an image as a standalone SVG file.
pub(crate) fn render_svg_file(chart: &impl Drawable) -> String {
    let mut markup = String::new();
    chart.draw(SVGBackend::with_string(&mut markup, chart.size())).expect("writing to a String cannot fail");
    finish_standalone_svg(markup, chart.title(), chart.size())
}

/// Renders an image as an inline SVG element, colored by the page's style sheet.
pub(crate) fn render_inline_svg(chart: &impl Drawable) -> String {
    render_svg_element(chart, chart.title(), "", "")
}

/// Renders a Gantt chart as an inline SVG element. With `has_cursor`, the element also supports a time cursor, as
/// described for [`inline_svg`].
pub(crate) fn render_inline_gantt(chart: &Gantt, has_cursor: bool) -> String {
    if !has_cursor {
        return render_svg_element(chart, &chart.alt_text(), "", "");
    }
    let [x0, x1, y0, y1] = chart.plot_area().map(css_length);
    let end = chart.end_s;
    let attributes = format!(r#" data-end="{end}" data-x0="{x0}" data-x1="{x1}" data-y0="{y0}" data-y1="{y1}""#);
    render_svg_element(chart, &chart.alt_text(), &attributes, "<path class=\"cursor\" d=\"\"/>\n")
}

fn render_svg_element(chart: &impl Drawable, description: &str, attributes: &str, overlay: &str) -> String {
    let (mut shapes, size) = (String::new(), chart.size());
    chart.draw(InlineSvgBackend { out: &mut shapes, size }).expect("writing to a String cannot fail");
    let (width, height, description) =
        (size.0 / PIXELS_PER_CSS_PIXEL, size.1 / PIXELS_PER_CSS_PIXEL, escape_xml(description));
    format!(
        "<svg class=\"chart\" viewBox=\"0 0 {width} {height}\" role=\"img\" aria-label=\"{description}\"{attributes}>\n\
         {shapes}{overlay}</svg>"
    )
}

/// Post-processes plotters' output: adds dash patterns and a title, and sets the size in CSS pixels.
fn finish_standalone_svg(mut markup: String, title: &str, (width, height): (u32, u32)) -> String {
    // The SVG backend of `plotters` cannot draw dashed lines, so add each dash pattern by searching for the line's
    // color.
    for (paint, dashes) in
        PaintRole::all().map(|paint| (paint, paint.dash_pattern())).filter(|(_, dashes)| !dashes.is_empty())
    {
        let (r, g, b) = paint.colour().rgb();
        let stroke = format!("stroke=\"#{r:02X}{g:02X}{b:02X}\"");
        markup = markup.replace(
            &stroke,
            &format!("{stroke} stroke-dasharray=\"{}\"", dash_array(dashes, |dash| dash.to_string())),
        );
    }
    let shapes = markup.split_once('\n').map_or("", |(_, shapes)| shapes);
    let title = escape_xml(&harmless(title));
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{}\" height=\"{}\" viewBox=\"0 0 {width} {height}\" \
         role=\"img\">\n<title>{title}</title>\n{shapes}",
        width / PIXELS_PER_CSS_PIXEL,
        height / PIXELS_PER_CSS_PIXEL
    )
}

/// Renders a chart of `width` by `height` CSS pixels as an inline SVG element. The shapes have CSS classes (`ink`,
/// `grid`, `s0` ...) instead of colors.
///
/// A script on the page can draw a time cursor into the empty path of class `cursor`. The `data-` attributes give that
/// script the position of the plot area.
pub(crate) fn inline_svg(chart: &Chart, [width, height]: [u32; 2], id: usize) -> String {
    let mut shapes = String::new();
    let area =
        InlineSvgBackend { out: &mut shapes, size: (width * PIXELS_PER_CSS_PIXEL, height * PIXELS_PER_CSS_PIXEL) }
            .into_drawing_area();
    let (x, y) = draw_chart(chart, &area, required_margins(chart)).expect("writing to a String cannot fail");
    drop(area);
    let [x0, x1, y0, y1] = [x.start, x.end, y.start, y.end].map(css_length);
    let description = escape_xml(&alt_text(chart));
    format!(
        "<svg class=\"chart\" viewBox=\"0 0 {width} {height}\" role=\"img\" aria-label=\"{description}\" \
         data-chart=\"{id}\" data-x0=\"{x0}\" data-x1=\"{x1}\" data-y0=\"{y0}\" data-y1=\"{y1}\">\n{shapes}\
         <path class=\"cursor\" d=\"\"/>\n</svg>"
    )
}

/// The plotters backend for inline SVG, which writes CSS classes instead of colors.
struct InlineSvgBackend<'a> {
    out: &'a mut String,
    size: (u32, u32),
}

type BackendResult = Result<(), DrawingErrorKind<Infallible>>;

impl InlineSvgBackend<'_> {
    fn write(&mut self, element: std::fmt::Arguments<'_>) -> BackendResult {
        writeln!(self.out, "{element}").expect("writing to a String cannot fail");
        Ok(())
    }
}

impl DrawingBackend for InlineSvgBackend<'_> {
    type ErrorType = Infallible;

    fn get_size(&self) -> (u32, u32) {
        self.size
    }

    fn ensure_prepared(&mut self) -> BackendResult {
        Ok(())
    }

    fn present(&mut self) -> BackendResult {
        Ok(())
    }

    fn draw_pixel(&mut self, at: BackendCoord, colour: BackendColor) -> BackendResult {
        self.draw_rect(at, (at.0 + 1, at.1 + 1), &colour, true)
    }

    fn draw_rect<S: BackendStyle>(
        &mut self,
        from: BackendCoord,
        to: BackendCoord,
        style: &S,
        _: bool,
    ) -> BackendResult {
        let [x, y, w, h] = [from.0, from.1, to.0 - from.0, to.1 - from.1].map(css_length);
        let class = css_class(PaintRole::from_color(style.color()));
        self.write(format_args!("<rect x=\"{x}\" y=\"{y}\" width=\"{w}\" height=\"{h}\" class=\"f {class}\"/>"))
    }

    fn draw_line<S: BackendStyle>(&mut self, from: BackendCoord, to: BackendCoord, style: &S) -> BackendResult {
        self.draw_path([from, to], style)
    }

    fn draw_path<S: BackendStyle, I: IntoIterator<Item = BackendCoord>>(
        &mut self,
        points: I,
        style: &S,
    ) -> BackendResult {
        if style.color().alpha == 0.0 {
            return Ok(());
        }
        let paint = PaintRole::from_color(style.color());
        let dashes = match paint.dash_pattern() {
            [] => String::new(),
            dashes => format!(" stroke-dasharray=\"{}\"", dash_array(dashes, |dash| css_length(dash as i32))),
        };
        let (path, class, width) = (svg_path_data(points), css_class(paint), css_length(style.stroke_width() as i32));
        self.write(format_args!("<path d=\"{path}\" class=\"l {class}\" stroke-width=\"{width}\"{dashes}/>"))
    }

    fn fill_polygon<S: BackendStyle, I: IntoIterator<Item = BackendCoord>>(
        &mut self,
        points: I,
        style: &S,
    ) -> BackendResult {
        self.write(format_args!(
            "<path d=\"{}z\" class=\"f {}\"/>",
            svg_path_data(points),
            css_class(PaintRole::from_color(style.color()))
        ))
    }

    fn draw_text<S: BackendTextStyle>(&mut self, text: &str, style: &S, (x, y): BackendCoord) -> BackendResult {
        let TextMetrics { size, bold, baseline_offset } = TextMetrics::of(style);
        let anchor = match style.anchor().h_pos {
            HPos::Left => "",
            HPos::Center => " text-anchor=\"middle\"",
            HPos::Right => " text-anchor=\"end\"",
        };
        let weight = if bold { " font-weight=\"bold\"" } else { "" };
        let (x, y, size) =
            (css_length(x), css_length(y + libm::round(baseline_offset) as i32), css_length(size as i32));
        let (class, text) = (css_class(PaintRole::from_color(style.color())), escape_xml(text));
        self.write(format_args!(
            "<text x=\"{x}\" y=\"{y}\" font-size=\"{size}\"{anchor}{weight} class=\"f {class}\">{text}</text>"
        ))
    }
}

/// Returns the CSS class for a shape's role.
fn css_class(paint: PaintRole) -> String {
    match paint {
        PaintRole::Foreground => "ink".to_owned(),
        PaintRole::MutedForeground => "muted".to_owned(),
        PaintRole::GridLine => "grid".to_owned(),
        PaintRole::Series(n) => format!("s{}", n % LINE_STYLE_COUNT),
        PaintRole::ConfidenceBand(n) => format!("band s{}", n % LINE_STYLE_COUNT),
        PaintRole::FaultArea => "fault area".to_owned(),
        PaintRole::FaultEdge => "fault".to_owned(),
        PaintRole::WarmUpArea => "muted area".to_owned(),
        PaintRole::MetMarker => "good".to_owned(),
        PaintRole::MetBackground => "good area".to_owned(),
        PaintRole::MissedMarker => "bad".to_owned(),
        PaintRole::Background => "paper".to_owned(),
    }
}

/// Returns SVG path data for `points`, using the short forms for horizontal and vertical segments.
fn svg_path_data(points: impl IntoIterator<Item = BackendCoord>) -> String {
    let mut out = String::new();
    let mut last: Option<BackendCoord> = None;
    let mut points = points.into_iter().peekable();
    while let Some((x, y)) = points.next() {
        let is_redundant =
            |(from, to): (BackendCoord, &BackendCoord)| from.1 == y && to.1 == y && (x - from.0) * (to.0 - x) >= 0;
        // Skip points in the middle of a horizontal segment.
        if last.zip(points.peek()).is_some_and(is_redundant) {
            continue;
        }
        match last {
            None => out.push_str(&format!("M{} {}", css_length(x), css_length(y))),
            Some(last) if last == (x, y) => {}
            Some((_, before)) if before == y => out.push_str(&format!("H{}", css_length(x))),
            Some((before, _)) if before == x => out.push_str(&format!("V{}", css_length(y))),
            Some(_) => out.push_str(&format!("L{} {}", css_length(x), css_length(y))),
        }
        last = Some((x, y));
    }
    out
}

/// Converts a length from image pixels to CSS pixels.
fn css_length(value: i32) -> String {
    (f64::from(value) / f64::from(PIXELS_PER_CSS_PIXEL)).to_string()
}

fn dash_array(dashes: &[u32], format_dash: impl Fn(u32) -> String) -> String {
    dashes.iter().map(|dash| format_dash(*dash)).collect::<Vec<_>>().join(" ")
}
