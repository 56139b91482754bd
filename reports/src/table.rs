//! Terminal tables and text styles.

use crate::Style;
use crate::numbers::without_range;
use crate::sentence_format::elide_middle;
use crate::text::{truncate, width, wrap, wrap_breaking_words};

/// The emphasis or color of a piece of text.
#[derive(Clone, Copy)]
pub enum Tone {
    /// No emphasis.
    Plain,
    /// Bold, for headings and results.
    Strong,
    /// Dimmed, for secondary information.
    Dim,
    /// Green, for an objective that is met.
    Good,
    /// Red, for an objective that is missed.
    Bad,
    /// Yellow, for an inconclusive objective or a warning.
    Warning,
}

impl Tone {
    /// Wraps `text` in the ANSI escape codes for this tone, if `colour` is set.
    pub fn paint(self, text: &str, colour: bool) -> String {
        let code = match self {
            _ if !colour => return text.to_owned(),
            Tone::Plain => return text.to_owned(),
            Tone::Strong => "1",
            Tone::Dim => "2",
            Tone::Good => "1;32",
            Tone::Bad => "1;31",
            Tone::Warning => "1;33",
        };
        format!("\u{1b}[{code}m{text}\u{1b}[0m")
    }
}

/// The alignment of a column.
#[derive(Clone, Copy)]
pub enum Align {
    /// Left-aligned, for text.
    Left,
    /// Right-aligned, for numbers.
    Right,
}

/// A table with aligned columns.
pub struct Table {
    alignments: Vec<Align>,
    rows: Vec<Vec<(Tone, String)>>,
    has_header: bool,
    wrapping_columns: Vec<usize>,
    /// The indices of the wrapping columns in which words are never truncated.
    untruncated_columns: Vec<usize>,
}

/// The indent of rows, in characters. The header is not indented.
const INDENT: usize = 2;
/// The gap between two cells, in characters.
const GAP: usize = 2;

impl Table {
    /// Creates an empty table with one column for each of `alignments`.
    pub fn new(alignments: &[Align]) -> Table {
        Table {
            alignments: alignments.to_vec(),
            rows: Vec::new(),
            has_header: false,
            wrapping_columns: Vec::new(),
            untruncated_columns: Vec::new(),
        }
    }

    /// Enables line wrapping for a column.
    pub fn enable_wrapping(&mut self, column: usize) {
        self.wrapping_columns.push(column);
    }

    /// Enables line wrapping for a column whose long words, such as Terraform resource addresses, must not be
    /// truncated. If the table is too wide, other columns shrink first. A word that still does not fit continues on the
    /// next line.
    pub(crate) fn enable_wrapping_without_truncation(&mut self, column: usize) {
        self.enable_wrapping(column);
        self.untruncated_columns.push(column);
    }

    /// Adds the header, and enables line wrapping for the first column. Call this method before adding any row.
    pub fn set_header(&mut self, cells: Vec<String>) {
        self.has_header = true;
        self.wrapping_columns.push(0);
        self.rows.push(cells.into_iter().map(|cell| (Tone::Strong, cell)).collect());
    }

    /// Adds a row, with a cell for each column. A cell may have several lines.
    pub fn add_row(&mut self, cells: Vec<(Tone, String)>) {
        self.rows.push(cells);
    }

    /// Renders the table as lines without trailing spaces. Long text wraps in the header and in the columns that were
    /// passed to `enable_wrapping`. Elsewhere, long text is truncated.
    pub fn lines(&self, style: Style) -> Vec<String> {
        self.rows(style).into_iter().flatten().collect()
    }

    /// Renders the lines of each row, starting with the header if there is one.
    pub fn rows(&self, style: Style) -> Vec<Vec<String>> {
        let widths = self.column_widths(style.width);
        let rows = self.rows.iter().enumerate();
        rows.map(|(n, row)| self.render_row(row, self.has_header && n == 0, &widths, style.colour)).collect()
    }

    fn render_row(&self, row: &[(Tone, String)], is_header: bool, widths: &[usize], colour: bool) -> Vec<String> {
        let indent = if is_header { 0 } else { INDENT };
        let available = |column: usize| if column == 0 { widths[0] + INDENT - indent } else { widths[column] };
        let parts = |(column, (_, cell)): (usize, &(Tone, String))| match is_header
            || self.wrapping_columns.contains(&column)
        {
            true if !is_header && self.untruncated_columns.contains(&column) => {
                cell.lines().flat_map(|line| wrap_breaking_words(line, available(column))).collect()
            }
            true => cell.lines().flat_map(|line| wrap(line, available(column))).collect(),
            false => cell.split('\n').map(str::to_owned).collect(),
        };
        let cells: Vec<Vec<String>> = row.iter().enumerate().map(parts).collect();
        let height = cells.iter().map(Vec::len).max().unwrap_or(0);
        let line = |part: usize| {
            let mut line = " ".repeat(indent);
            for (column, cell) in cells.iter().enumerate() {
                // Align multi-line headings at the bottom.
                let at = if is_header { (part + cell.len()).checked_sub(height) } else { Some(part) };
                let text = at.and_then(|at| cell.get(at)).map_or("", String::as_str);
                line.push_str(&self.render_cell(text, row[column].0, column, available(column), colour));
            }
            line.trim_end().to_owned()
        };
        (0..height).map(line).collect()
    }

    fn render_cell(&self, text: &str, tone: Tone, column: usize, available: usize, colour: bool) -> String {
        let text = match width(text) > available {
            // Objects of one namespace differ only in the end of their names.
            true if column == 0 && text.contains('/') && !text.contains(' ') => elide_middle(text, available),
            true => truncate(&without_range(text), available),
            false => text.to_owned(),
        };
        let pad = " ".repeat(available.saturating_sub(width(&text)));
        let shown = if text.is_empty() { text } else { tone.paint(&text, colour) };
        let gap = " ".repeat(GAP);
        match self.alignments[column] {
            Align::Left => format!("{shown}{pad}{gap}"),
            Align::Right => format!("{pad}{shown}{gap}"),
        }
    }

    /// Returns the width of each table column for a terminal that is `terminal_width` characters wide. If the table is too
    /// wide, each heading is first wrapped to the width of its longest word. Next, the widest column that allows
    /// wrapping is narrowed. Finally, the widest of all columns is narrowed.
    fn column_widths(&self, terminal_width: usize) -> Vec<usize> {
        let available = terminal_width.saturating_sub(INDENT + GAP * self.alignments.len().saturating_sub(1));
        let mut widths = self.unwrapped_column_widths(max_line_width);
        if widths.iter().sum::<usize>() > available {
            widths = self.unwrapped_column_widths(|heading| heading.split_whitespace().map(width).max().unwrap_or(0));
        }
        let whole_words: Vec<usize> =
            (0..widths.len()).map(|column| self.longest_untruncated_word_width(column)).collect();
        while widths.iter().sum::<usize>() > available {
            let columns = || widths.iter().copied().enumerate().map(|(column, width)| (width, column));
            let wraps = columns().filter(|(width, column)| *width > 14 && self.wrapping_columns.contains(column));
            let wraps = wraps.max_by_key(|&(width, column)| (width > whole_words[column], width, column));
            match wraps.or_else(|| columns().max().filter(|(width, _)| *width > 8)) {
                Some((_, widest)) => widths[widest] -= 1,
                None => break,
            }
        }
        widths
    }

    /// Returns the width of the longest word in a column. Returns 0 for a column that is not in `untruncated_columns`.
    fn longest_untruncated_word_width(&self, column: usize) -> usize {
        let cells =
            self.rows.iter().filter(|_| self.untruncated_columns.contains(&column)).filter_map(|row| row.get(column));
        cells.flat_map(|(_, cell)| cell.split_whitespace()).map(width).max().unwrap_or(0)
    }

    /// Returns the width that each column needs without wrapping its cells. `heading_width` measures the headings.
    fn unwrapped_column_widths(&self, heading_width: impl Fn(&str) -> usize) -> Vec<usize> {
        let mut widths = vec![0; self.alignments.len()];
        for (n, row) in self.rows.iter().enumerate() {
            for (column, (_, cell)) in row.iter().enumerate() {
                let natural = match self.has_header && n == 0 {
                    true if column == 0 => heading_width(cell).saturating_sub(INDENT),
                    true => heading_width(cell),
                    false => max_line_width(cell),
                };
                widths[column] = widths[column].max(natural);
            }
        }
        widths
    }
}

fn max_line_width(cell: &str) -> usize {
    cell.lines().map(width).max().unwrap_or(0)
}
