//! The chart font, a subset of DejaVu Sans (see `font/LICENSE`). Embedding the font makes images identical on every
//! machine.

use std::sync::LazyLock;
use ttf_parser::{Face, GlyphId};

static REGULAR: LazyLock<Face<'static>> =
    LazyLock::new(|| parse(include_bytes!("../../../font/DejaVuSans-subset.ttf")));
static BOLD: LazyLock<Face<'static>> =
    LazyLock::new(|| parse(include_bytes!("../../../font/DejaVuSans-Bold-subset.ttf")));

fn parse(bytes: &'static [u8]) -> Face<'static> {
    Face::parse(bytes, 0).expect("the embedded font is valid")
}

/// Returns the bold or regular font face.
pub fn face(bold: bool) -> &'static Face<'static> {
    if bold { &BOLD } else { &REGULAR }
}

/// Returns the glyph for a character, or for `�` if the font lacks it.
pub fn glyph(face: &Face<'_>, c: char) -> GlyphId {
    face.glyph_index(c).or_else(|| face.glyph_index('\u{fffd}')).unwrap_or(GlyphId(0))
}

/// Returns the width of `text` in pixels at a font size.
pub fn text_width(text: &str, size: f64, bold: bool) -> f64 {
    let face = face(bold);
    let units: u32 = text.chars().map(|c| u32::from(face.glyph_hor_advance(glyph(face, c)).unwrap_or(0))).sum();
    f64::from(units) * size / f64::from(face.units_per_em())
}

/// Truncates `text` to a width in pixels, ending with `…` if it was shortened.
pub fn truncate_to_width(text: &str, size: f64, bold: bool, available: f64) -> String {
    if text_width(text, size, bold) <= available {
        return text.to_owned();
    }
    let mut kept = text.to_owned();
    while kept.pop().is_some() {
        let shown = format!("{}…", kept.trim_end());
        if text_width(&shown, size, bold) <= available {
            return shown;
        }
    }
    String::new()
}

/// Shortens `text` to a width in pixels by eliding its middle, because generated names often differ only in their last
/// characters.
pub fn elide_middle(text: &str, size: f64, bold: bool, available: f64) -> String {
    if text_width(text, size, bold) <= available {
        return text.to_owned();
    }
    let ends = text.char_indices().rev().map(|(at, _)| &text[at..]);
    let end = ends.take_while(|end| text_width(end, size, bold) <= available / 2.0).last().unwrap_or_default();
    truncate_to_width(text, size, bold, available - text_width(end, size, bold)) + end
}

/// Word-wraps `text` to a width in pixels. Words that are too long are shortened.
pub fn wrap(text: &str, size: f64, bold: bool, available: f64) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split_whitespace() {
        match lines.last_mut() {
            Some(line) if text_width(&format!("{line} {word}"), size, bold) <= available => {
                *line += &format!(" {word}")
            }
            _ => lines.push(elide_middle(word, size, bold, available)),
        }
    }
    lines
}
