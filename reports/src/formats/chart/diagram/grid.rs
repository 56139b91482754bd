//! Draws a grid of colored tiles: a heat map of values, or a table of verdicts.

use super::{Grid, TEXT_FONT_SIZE, Tile, draw_verdict_marker};
use crate::formats::chart::draw::{Area, DrawResult};
use crate::formats::chart::font;
use crate::formats::chart::paint::PaintRole;
use crate::results::text::harmless;
use plotters::element::Rectangle;
use plotters::style::Color;
use plotters::style::text_anchor::{HPos, VPos};
use plotters_backend::DrawingBackend;
use sim_study::VerdictStatus;

/// The height of a row, in image pixels.
const ROW_HEIGHT: i32 = 52;
/// The maximum number of rows that are drawn.
const ROWS_MAX: usize = 500;
/// The maximum width of the row names, and the width of a tile's verdict marker, in image pixels.
const NAME_WIDTH_MAX: f64 = 620.0;
const MARKER_WIDTH: f64 = 36.0;
/// The number of translucent rectangles that are stacked to color a tile of full intensity.
const TINT_LAYERS_MAX: f64 = 5.0;

pub(super) fn height(grid: &Grid) -> u32 {
    (grid.rows.len().min(ROWS_MAX) as u32 + 1) * ROW_HEIGHT as u32
}

pub(super) fn draw<B: DrawingBackend>(grid: &Grid, area: &Area<B>) -> DrawResult<B> {
    let widest = |names: &mut dyn Iterator<Item = &String>| {
        names.map(|label| font::text_width(label, TEXT_FONT_SIZE, false)).fold(0.0, f64::max)
    };
    let left = widest(&mut grid.rows.iter().map(|(name, _)| name)).min(NAME_WIDTH_MAX) + 20.0;
    let width = (f64::from(area.dim_in_pixel().0) - left) / grid.columns.len().max(1) as f64;
    let edge = |column: usize| (left + width * column as f64) as i32;
    // If the columns are narrow, label only every n-th one.
    let stride = if width < 100.0 { ((widest(&mut grid.columns.iter()) + 16.0) / width).ceil() } else { 1.0 };
    for (column, name) in grid.columns.iter().enumerate().step_by(stride as usize) {
        let name = font::truncate_to_width(&harmless(name), TEXT_FONT_SIZE, false, width * stride - 6.0);
        let style = PaintRole::Foreground.text_style(TEXT_FONT_SIZE, false, HPos::Center, VPos::Center);
        area.draw_text(&name, &style, (edge(column).midpoint(edge(column + 1)), ROW_HEIGHT / 2))?;
    }
    for (row, (name, tiles)) in (1..).zip(grid.rows.iter().take(ROWS_MAX)) {
        let name = font::truncate_to_width(&harmless(name), TEXT_FONT_SIZE, false, NAME_WIDTH_MAX);
        area.draw_text(
            &name,
            &PaintRole::Foreground.text_style(TEXT_FONT_SIZE, false, HPos::Left, VPos::Center),
            (0, row * ROW_HEIGHT + ROW_HEIGHT / 2),
        )?;
        for (column, tile) in tiles.iter().take(grid.columns.len()).enumerate() {
            draw_tile(
                tile,
                [(edge(column) + 2, row * ROW_HEIGHT + 2), (edge(column + 1) - 2, (row + 1) * ROW_HEIGHT - 2)],
                area,
            )?;
        }
    }
    Ok(())
}

fn draw_tile<B: DrawingBackend>(tile: &Tile, corners: [(i32, i32); 2], area: &Area<B>) -> DrawResult<B> {
    let [(left, top), (right, bottom)] = corners;
    let tint = match tile.verdict {
        Some(VerdictStatus::Met) => PaintRole::MetBackground,
        Some(VerdictStatus::Missed) => PaintRole::FaultArea,
        _ => PaintRole::WarmUpArea,
    };
    for _ in 0..=(tile.heat.clamp(0.0, 1.0) * (TINT_LAYERS_MAX - 1.0)).round() as u32 {
        area.draw(&Rectangle::new(corners, tint.colour().filled()))?;
    }
    let (available, middle, text) = (f64::from(right - left), top.midpoint(bottom), harmless(&tile.text));
    if let Some(verdict) = tile.verdict.filter(|_| available >= MARKER_WIDTH) {
        draw_verdict_marker(area, (left + MARKER_WIDTH as i32 / 2, middle), verdict)?;
    }
    let available = available - 8.0 - if tile.verdict.is_some() { MARKER_WIDTH } else { 0.0 };
    match [TEXT_FONT_SIZE, 18.0, 14.0].into_iter().find(|size| font::text_width(&text, *size, false) <= available) {
        Some(size) => area.draw_text(
            &text,
            &PaintRole::Foreground.text_style(size, false, HPos::Right, VPos::Center),
            (right - 8, middle + 2),
        ),
        None => Ok(()),
    }
}
