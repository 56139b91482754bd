//! Lays out a table of the short answer. Texts wrap between words. A table that still does not fit becomes a list, so
//! that no column is dropped and no name is cut.

use crate::Style;
use crate::short_answer::{Table, TableRow};
use crate::table::Tone;
use crate::terminal::verdict_tone;
use crate::text::{harmless, width, wrap, wrap_breaking_words};

/// The gap before each column, in characters.
const GAP: usize = 2;
/// The width below which a text is not wrapped, and to which a heading may widen a column of numbers.
const TEXT_WIDTH_MIN: usize = 16;

pub(super) fn lines(table: &Table, rows: &[&TableRow], style: Style) -> Vec<String> {
    let margin = rows.iter().filter_map(|row| Some(GAP + row.verdict?.word().len())).max().unwrap_or(0);
    let widths = column_widths(table, rows, style.width - margin);
    let mut lines = Vec::new();
    if let Some(widths) = widths.as_ref().filter(|_| table.has_headings() && !rows.is_empty()) {
        let headings: Vec<String> = table.columns.iter().map(|(heading, _)| harmless(heading)).collect();
        let heading = grid_lines(table, &headings, widths, true);
        lines.extend(heading.iter().map(|line| " ".repeat(margin) + &Tone::Dim.paint(line, style.colour)));
    }
    for row in rows {
        let cells: Vec<String> = (0..table.columns.len()).map(|column| row.text(column)).collect();
        let texts = match &widths {
            Some(widths) => grid_lines(table, &cells, widths, false),
            None => list_lines(table, &cells, style.width - margin),
        };
        let tone = if row.is_chosen { Tone::Strong } else { Tone::Plain };
        for (index, text) in texts.iter().enumerate() {
            let start = match row.verdict.filter(|_| index == 0) {
                Some(it) => verdict_tone(it).paint(&format!("  {:1$}", it.word(), margin - GAP), style.colour),
                None => " ".repeat(margin),
            };
            lines.push(start + &tone.paint(text, style.colour));
        }
    }
    lines
}

/// Returns the width of each column, or `None` if the table does not fit in `available` characters.
fn column_widths(table: &Table, rows: &[&TableRow], available: usize) -> Option<Vec<usize>> {
    let longest_word = |text: &str| wrap(text, 0).iter().map(|word| width(word)).max().unwrap_or(0);
    let (mut widths, mut least) = (Vec::new(), Vec::new());
    for (column, (heading, is_numeric)) in table.columns.iter().enumerate() {
        let texts: Vec<String> = rows.iter().map(|row| row.text(column)).collect();
        let widest = texts.iter().map(|text| width(text)).max().unwrap_or(0);
        let word = texts.iter().chain([heading]).map(|text| longest_word(text)).max().unwrap_or(0);
        let folded_heading = width(heading).div_ceil(2).clamp(width(heading).min(TEXT_WIDTH_MIN / 2), TEXT_WIDTH_MIN);
        widths.push(widest.max(width(heading)));
        least.push(word.max(folded_heading).max(if *is_numeric { widest } else { widest.min(TEXT_WIDTH_MIN) }));
    }
    while widths.iter().map(|width| GAP + width).sum::<usize>() > available {
        // Wrapping a heading takes one line, and wrapping a text may take one in every row.
        let can_shrink = (0..widths.len()).filter(|at| widths[*at] > least[*at]);
        let widest = can_shrink.max_by_key(|at| (table.columns[*at].1, widths[*at] - least[*at]))?;
        widths[widest] -= 1;
    }
    Some(widths)
}

/// Renders one row. The lines of a heading end on the same line.
fn grid_lines(table: &Table, cells: &[String], widths: &[usize], is_heading: bool) -> Vec<String> {
    let wrapped: Vec<Vec<String>> = cells.iter().zip(widths).map(|(cell, width)| wrap(cell, *width)).collect();
    let height = wrapped.iter().map(Vec::len).max().unwrap_or(0);
    let line = |index: usize| {
        let mut line = String::new();
        for (column, parts) in wrapped.iter().enumerate() {
            let at = if is_heading { (index + parts.len()).checked_sub(height) } else { Some(index) };
            let text = at.and_then(|at| parts.get(at)).map_or("", String::as_str);
            let padding = " ".repeat(widths[column].saturating_sub(width(text)));
            line += &if table.columns[column].1 { format!("  {padding}{text}") } else { format!("  {text}{padding}") };
        }
        line.trim_end().to_owned()
    };
    (0..height).map(line).collect()
}

/// Renders one row as its name, followed by each value with its heading.
fn list_lines(table: &Table, cells: &[String], available: usize) -> Vec<String> {
    let values = table.columns.iter().zip(cells).skip(1).filter(|(_, cell)| !cell.is_empty());
    let values: Vec<String> = values.map(|((heading, _), cell)| format!("{}: {cell}", harmless(heading))).collect();
    let indented = |text: &str, indent: usize| {
        wrap_breaking_words(text, available - indent).into_iter().map(move |line| " ".repeat(indent) + &line)
    };
    indented(cells.first().map_or("", String::as_str), GAP).chain(indented(&values.join("; "), 2 * GAP)).collect()
}
