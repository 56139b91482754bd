//! Lays out a table of the short answer. A table that does not fit becomes a list, so that no name is broken.

use crate::formats::table::{self, Align, Tone};
use crate::formats::terminal::{Style, verdict_tone};
use crate::results::short_answer::{Table, TableRow};
use crate::results::text::{harmless, width, wrap_breaking_words};

/// The indent of the values in a list, in characters.
const LIST_INDENT: usize = 4;
/// The width to which a name of several words wraps.
const WRAPPED_NAME_WIDTH: usize = 16;

pub(in crate::formats::terminal) fn lines(table: &Table, style: Style) -> Vec<String> {
    let has_figures = table.columns.iter().skip(1).all(|(_, is_numeric)| *is_numeric);
    let aligned =
        if has_figures { figure_lines(table.clone(), style) } else { grid(table, style).map(|it| it.lines(style)) };
    let mut lines =
        aligned.unwrap_or_else(|| table.rows.iter().flat_map(|row| list_lines(table, row, style)).collect());
    if !table.note.is_empty() {
        let note = wrap_breaking_words(&harmless(&table.note), style.width.saturating_sub(LIST_INDENT / 2));
        lines.extend(note.iter().map(|line| format!("  {}", Tone::Dim.paint(line, style.colour))));
    }
    lines
}

/// Lays out a table of figures. The names that leave too little room for the figures get a line of their own.
fn figure_lines(table: Table, style: Style) -> Option<Vec<String>> {
    let mut table = table.without_empty_columns()?;
    let mut moved = vec![String::new(); table.rows.len() + 1];
    let grid = loop {
        if let Some(grid) = grid(&table, style) {
            break grid;
        }
        let names = [&mut table.columns[0].0].into_iter().chain(table.rows.iter_mut().map(|row| &mut row.cells[0]));
        let names = names.enumerate().filter(|(_, it)| !it.is_empty());
        let (index, longest) =
            names.max_by_key(|(_, it)| it.split(' ').map(width).max().max(Some(width(it).min(WRAPPED_NAME_WIDTH))))?;
        moved[index] = harmless(&std::mem::take(longest));
    };
    let mut lines = Vec::new();
    for (name, row) in moved.iter().zip(grid.rows(style)) {
        if !name.is_empty() {
            lines.extend(wrap_breaking_words(name, style.width - LIST_INDENT / 2).iter().map(|it| format!("  {it}")));
        }
        lines.extend(row);
    }
    Some(lines)
}

/// Returns the table with aligned columns, if it fits.
fn grid(table: &Table, style: Style) -> Option<table::Table> {
    let rows = &table.rows;
    let verdict_column = rows.iter().any(|row| row.verdict.is_some()).then_some((String::new(), false));
    let columns = || verdict_column.iter().chain(&table.columns);
    let alignments = columns().map(|(_, is_numeric)| if *is_numeric { Align::Right } else { Align::Left });
    let mut grid = table::Table::new(&alignments.collect::<Vec<_>>());
    if table.has_headings() {
        grid.set_quiet_header(columns().map(|(heading, _)| harmless(heading)).collect());
    }
    for row in rows {
        let verdict = row.verdict.map_or((Tone::Plain, String::new()), |it| (verdict_tone(it), it.word().to_owned()));
        let tone = if row.is_chosen { Tone::Strong } else { Tone::Plain };
        let cells = (0..table.columns.len()).map(|column| (tone, row.text(column)));
        grid.add_row(verdict_column.as_ref().map(|_| verdict).into_iter().chain(cells).collect());
    }
    grid.fits(style.width).then_some(grid)
}

/// Renders one row as its verdict and its name, followed by each value with its heading.
fn list_lines(table: &Table, row: &TableRow, style: Style) -> Vec<String> {
    let values = table.columns.iter().enumerate().skip(1).filter(|(at, _)| !row.text(*at).is_empty());
    let values: Vec<String> = values.map(|(at, (name, _))| format!("{}: {}", harmless(name), row.text(at))).collect();
    let indented = |text: &str, indent: usize| {
        wrap_breaking_words(text, style.width - indent).into_iter().map(move |line| " ".repeat(indent) + &line)
    };
    let name = row.verdict.map_or_else(String::new, |verdict| format!("{}: ", verdict.word())) + &row.text(0);
    let tone = if row.is_chosen { Tone::Strong } else { row.verdict.map_or(Tone::Plain, verdict_tone) };
    indented(&name, LIST_INDENT / 2)
        .map(|line| tone.paint(&line, style.colour))
        .chain(indented(&values.join("; "), LIST_INDENT))
        .collect()
}
