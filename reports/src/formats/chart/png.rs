//! Renders charts as PNG, through a plotters backend that rasterizes with the embedded font.

use super::draw::{draw_charts, figure_size, top_of_chart};
use super::paint::{PaintRole, TextMetrics};
use super::{Figure, font};
use plotters_backend::text_anchor::HPos;
use plotters_backend::{BackendColor, BackendCoord, BackendStyle, BackendTextStyle, DrawingBackend, DrawingErrorKind};
use std::convert::Infallible;
use std::io::Write;
use tiny_skia::{
    FillRule, IntSize, LineCap, Paint as Ink, Path, PathBuilder, Pixmap, Rect, Stroke, StrokeDash, Transform,
};
use ttf_parser::OutlineBuilder;

/// The reason why a figure could not be rendered as a PNG.
#[derive(Debug, thiserror::Error)]
pub enum PngError {
    /// The image would exceed the size limit.
    #[error("an image of {width} x {height} pixels is too large")]
    TooLarge {
        /// The width in pixels.
        width: u32,
        /// The height in pixels.
        height: u32,
    },
    /// The PNG encoder failed.
    #[error("cannot encode the PNG: {0}")]
    Encoding(String),
}

/// Renders a figure as a PNG file, at two pixels per CSS pixel.
///
/// # Errors
/// `PngError` if the figure has too many charts for one image.
pub fn png(figure: &Figure) -> Result<Vec<u8>, PngError> {
    // Rasterize one chart at a time to limit peak memory. The pixels of a whole figure would need more memory than most
    // simulations do.
    let count = figure.charts.len();
    let tops: Vec<u32> = std::iter::once(0).chain((1..count).map(|chart| top_of_chart(figure, chart))).collect();
    encode_strips(figure_size(figure), &tops, |strip, canvas| {
        draw_charts(figure, strip..count.min(strip + 1), canvas).expect("drawing in memory cannot fail");
    })
}

/// Renders an image as a PNG file.
pub(crate) fn render_png(chart: &impl super::Drawable) -> Result<Vec<u8>, PngError> {
    encode_strips(chart.size(), &[0], |_, canvas| chart.draw(canvas).expect("drawing in memory cannot fail"))
}

/// Draws and encodes an opaque image, one horizontal strip at a time. `tops` has the first pixel row of each strip.
fn encode_strips(size: (u32, u32), tops: &[u32], draw: impl Fn(usize, StripCanvas<'_>)) -> Result<Vec<u8>, PngError> {
    let (width, height) = size;
    if height > 30_000 {
        return Err(PngError::TooLarge { width, height });
    }
    let failed = |error: ::png::EncodingError| PngError::Encoding(error.to_string());
    let mut file = Vec::new();
    let mut encoder = ::png::Encoder::new(&mut file, width, height);
    encoder.set_color(::png::ColorType::Rgb);
    encoder.set_compression(::png::Compression::Fast); // the files are small anyway, and a report has many charts
    encoder.set_filter(::png::Filter::Up); // most pixel rows of a chart equal the row above
    let mut writer = encoder.write_header().map_err(failed)?;
    let mut rows = writer.stream_writer_with_size(1 << 16).map_err(failed)?;
    let mut bytes = Vec::new();
    for (strip, &top) in tops.iter().enumerate() {
        let bottom = tops.get(strip + 1).map_or(height, |next| *next);
        let area = IntSize::from_wh(width, bottom - top).ok_or(PngError::TooLarge { width, height })?;
        bytes.clear();
        bytes.resize(4 * width as usize * area.height() as usize, 0);
        let mut pixels = Pixmap::from_vec(bytes, area).ok_or(PngError::TooLarge { width, height })?;
        draw(strip, StripCanvas { pixels: &mut pixels, top_row: top as f32, image_size: size });
        bytes = pixels.take();
        write_without_alpha(&bytes, width as usize, &mut rows).map_err(|error| failed(error.into()))?;
    }
    rows.finish().map_err(failed)?;
    writer.finish().map_err(failed)?;
    Ok(file)
}

/// Writes rows of RGBA pixels as RGB.
fn write_without_alpha(bytes: &[u8], width: usize, out: &mut impl Write) -> std::io::Result<()> {
    /// The number of pixels in a chunk. Each chunk is compared with the chunk above it. Most are equal, and the RGB
    /// bytes of the previous row can then be reused.
    const CHUNK_PIXELS: usize = 64;
    let (mut rgb, mut above) = (vec![0; 3 * width], &[][..]);
    for row in bytes.chunks(4 * width) {
        let mut chunks_above = above.chunks(4 * CHUNK_PIXELS);
        for (from, to) in row.chunks(4 * CHUNK_PIXELS).zip(rgb.chunks_mut(3 * CHUNK_PIXELS)) {
            if chunks_above.next() != Some(from) {
                for ([red, green, blue, _], to) in from.as_chunks().0.iter().zip(to.as_chunks_mut().0) {
                    *to = [*red, *green, *blue];
                }
            }
        }
        out.write_all(&rgb)?;
        above = row;
    }
    Ok(())
}

/// A horizontal strip of the image, as a plotters backend.
struct StripCanvas<'a> {
    pixels: &'a mut Pixmap,
    /// The image row at which the strip starts.
    top_row: f32,
    /// The size of the whole image.
    image_size: (u32, u32),
}

type BackendResult = Result<(), DrawingErrorKind<Infallible>>;

impl DrawingBackend for StripCanvas<'_> {
    type ErrorType = Infallible;

    fn get_size(&self) -> (u32, u32) {
        self.image_size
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
        filled: bool,
    ) -> BackendResult {
        let area =
            Rect::from_ltrb(from.0 as f32, from.1 as f32 - self.top_row, to.0 as f32, to.1 as f32 - self.top_row);
        if let Some(area) = area.filter(|_| filled) {
            self.fill_rectangle(area, style.color());
        }
        Ok(())
    }

    fn draw_line<S: BackendStyle>(&mut self, from: BackendCoord, to: BackendCoord, style: &S) -> BackendResult {
        self.draw_path([from, to], style)
    }

    fn draw_path<S: BackendStyle, I: IntoIterator<Item = BackendCoord>>(
        &mut self,
        points: I,
        style: &S,
    ) -> BackendResult {
        let dash = PaintRole::from_color(style.color()).dash_pattern().iter().map(|dash| *dash as f32).collect();
        let stroke = Stroke {
            width: style.stroke_width() as f32,
            line_cap: LineCap::Butt,
            dash: StrokeDash::new(dash, 0.0),
            ..Stroke::default()
        };
        // A line of odd width is sharp only if it is centered on a pixel.
        let middle = f32::from(u8::from(style.stroke_width() % 2 == 1)) / 2.0;
        if let Some(path) = build_polyline(points, false).filter(|_| style.color().alpha > 0.0) {
            self.pixels.stroke_path(
                &path,
                &skia_paint(style.color()),
                &stroke,
                Transform::from_translate(middle, middle - self.top_row),
                None,
            );
        }
        Ok(())
    }

    fn fill_polygon<S: BackendStyle, I: IntoIterator<Item = BackendCoord>>(
        &mut self,
        points: I,
        style: &S,
    ) -> BackendResult {
        self.fill_path(build_polyline(points, true), style.color());
        Ok(())
    }

    fn draw_text<S: BackendTextStyle>(&mut self, text: &str, style: &S, (x, y): BackendCoord) -> BackendResult {
        let TextMetrics { size, bold, baseline_offset } = TextMetrics::of(style);
        let before = match style.anchor().h_pos {
            HPos::Left => 0.0,
            HPos::Center => font::text_width(text, size, bold) / 2.0,
            HPos::Right => font::text_width(text, size, bold),
        };
        self.fill_path(
            text_outline(text, [f64::from(x) - before, f64::from(y) + baseline_offset], size, bold),
            style.color(),
        );
        Ok(())
    }
}

impl StripCanvas<'_> {
    /// Fills a pixel-aligned rectangle.
    ///
    /// Shaded areas cover most of a chart, so blending every pixel would be slow. If a pixel row has the same
    /// background as the row above, the blended result is copied from the row above.
    fn fill_rectangle(&mut self, area: Rect, colour: BackendColor) {
        let (width, height) = (self.pixels.width() as usize, self.pixels.height() as usize);
        let columns = 4 * (area.left() as usize).min(width)..4 * (area.right() as usize).min(width);
        let mut before = Vec::new();
        for y in (area.top() as usize).min(height)..(area.bottom() as usize).min(height) {
            let row = 4 * width * y + columns.start..4 * width * y + columns.end;
            let data = self.pixels.data_mut();
            if !before.is_empty() && (colour.alpha >= 1.0 || data[row.clone()] == before) {
                data.copy_within(row.start - 4 * width..row.end - 4 * width, row.start);
            } else if let Some(line) = Rect::from_ltrb(area.left(), y as f32, area.right(), y as f32 + 1.0) {
                before = data[row].to_vec();
                self.pixels.fill_rect(line, &skia_paint(colour), Transform::identity(), None);
            }
        }
    }

    fn fill_path(&mut self, path: Option<Path>, colour: BackendColor) {
        if let Some(path) = path {
            self.pixels.fill_path(
                &path,
                &skia_paint(colour),
                FillRule::Winding,
                Transform::from_translate(0.0, -self.top_row),
                None,
            );
        }
    }
}

fn skia_paint(BackendColor { alpha, rgb: (r, g, b) }: BackendColor) -> Ink<'static> {
    let mut ink = Ink::default();
    ink.set_color_rgba8(r, g, b, (alpha * 255.0).round() as u8);
    ink.anti_alias = true;
    ink
}

fn build_polyline(points: impl IntoIterator<Item = BackendCoord>, closed: bool) -> Option<Path> {
    let mut builder = PathBuilder::new();
    for (n, (x, y)) in points.into_iter().enumerate() {
        let (x, y) = (x as f32, y as f32);
        if n == 0 { builder.move_to(x, y) } else { builder.line_to(x, y) }
    }
    if closed {
        builder.close();
    }
    builder.finish()
}

/// Returns the outline of a line of text whose baseline starts at `[x, y]`.
fn text_outline(text: &str, [x, y]: [f64; 2], size: f64, bold: bool) -> Option<Path> {
    let face = font::face(bold);
    let scale = size as f32 / f32::from(face.units_per_em());
    let mut pen = GlyphPathBuilder { builder: PathBuilder::new(), x: x as f32, y: y as f32, scale };
    for c in text.chars() {
        let glyph = font::glyph(face, c);
        face.outline_glyph(glyph, &mut pen);
        pen.x += f32::from(face.glyph_hor_advance(glyph).unwrap_or(0)) * scale;
    }
    pen.builder.finish()
}

/// Converts glyph outlines, whose y axis points up, to image coordinates, whose y axis points down.
struct GlyphPathBuilder {
    builder: PathBuilder,
    x: f32,
    y: f32,
    scale: f32,
}

impl GlyphPathBuilder {
    fn to_image_coordinates(&self, x: f32, y: f32) -> (f32, f32) {
        (self.x + x * self.scale, self.y - y * self.scale)
    }
}

impl OutlineBuilder for GlyphPathBuilder {
    fn move_to(&mut self, x: f32, y: f32) {
        let (x, y) = self.to_image_coordinates(x, y);
        self.builder.move_to(x, y);
    }
    fn line_to(&mut self, x: f32, y: f32) {
        let (x, y) = self.to_image_coordinates(x, y);
        self.builder.line_to(x, y);
    }
    fn quad_to(&mut self, x1: f32, y1: f32, x: f32, y: f32) {
        let ((x1, y1), (x, y)) = (self.to_image_coordinates(x1, y1), self.to_image_coordinates(x, y));
        self.builder.quad_to(x1, y1, x, y);
    }
    fn curve_to(&mut self, x1: f32, y1: f32, x2: f32, y2: f32, x: f32, y: f32) {
        let ((x1, y1), (x2, y2), (x, y)) =
            (self.to_image_coordinates(x1, y1), self.to_image_coordinates(x2, y2), self.to_image_coordinates(x, y));
        self.builder.cubic_to(x1, y1, x2, y2, x, y);
    }
    fn close(&mut self) {
        self.builder.close();
    }
}
