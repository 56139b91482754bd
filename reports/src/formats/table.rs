//! Terminal tables and text styles.

use crate::formats::terminal::Style;
use crate::results::text::{two_line_width, width, wrap, wrap_breaking_words};
use crate::results::text_table::TextTable;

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
#[derive(Clone, Copy, PartialEq)]
pub enum Align {
    /// Left-aligned, for text.
    Left,
    /// Right-aligned, for numbers.
    Right,
}

impl TextTable {
    pub fn to_table(&self) -> Table {
        let alignments = self.headings.iter().map(|(_, is_text)| if *is_text { Align::Left } else { Align::Right });
        let mut table = Table::new(&alignments.collect::<Vec<_>>());
        table.set_header(self.headings.iter().map(|(heading, _)| heading.clone()).collect());
        self.rows.iter().for_each(|row| table.add_row(row.iter().map(|text| (Tone::Plain, text.clone())).collect()));
        table
    }
}

/// A table with aligned columns. Nothing is cut: a cell that is too wide continues on the next line.
pub struct Table {
    alignments: Vec<Align>,
    rows: Vec<Vec<(Tone, String)>>,
    has_header: bool,
    /// Whether the header is dim, is indented like the rows, and takes at most two lines.
    has_quiet_header: bool,
}

/// The gap before each column, in characters.
const GAP: usize = 2;
/// The width below which a text is wrapped only as a last resort.
const TEXT_WIDTH_MIN: usize = 16;

impl Table {
    /// Creates an empty table with one column for each of `alignments`.
    pub fn new(alignments: &[Align]) -> Table {
        Table { alignments: alignments.to_vec(), rows: Vec::new(), has_header: false, has_quiet_header: false }
    }

    /// Adds the header, whose first cell is the title of the table. Call this method before adding any row.
    pub fn set_header(&mut self, cells: Vec<String>) {
        self.has_header = true;
        self.rows.push(cells.into_iter().map(|cell| (Tone::Strong, cell)).collect());
    }

    /// Adds a header that draws less attention than the rows. Call this method before adding any row.
    pub fn set_quiet_header(&mut self, cells: Vec<String>) {
        (self.has_header, self.has_quiet_header) = (true, true);
        self.rows.push(cells.into_iter().map(|cell| (Tone::Dim, cell)).collect());
    }

    /// Adds a row, with a cell for each column. A cell may have several lines.
    pub fn add_row(&mut self, cells: Vec<(Tone, String)>) {
        self.rows.push(cells);
    }

    /// Returns whether the table fits in `columns` without a wrapped number, a broken word or a very narrow text.
    pub fn fits(&self, columns: usize) -> bool {
        (0..self.alignments.len()).map(|column| GAP + self.width_steps(column)[1]).sum::<usize>() <= columns
    }

    /// Renders the table as lines without trailing spaces.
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
        let outdent = |column: usize| if is_header { self.heading_outdent(column) } else { 0 };
        let wrap_line = |line: &str, columns: usize| match width(line) <= columns {
            true => vec![line.to_owned()],
            false => wrap_breaking_words(line, columns),
        };
        let parts = |(column, (_, cell)): (usize, &(Tone, String))| {
            cell.lines().flat_map(|line| wrap_line(line, widths[column] + outdent(column))).collect()
        };
        let cells: Vec<Vec<String>> = row.iter().enumerate().map(parts).collect();
        let height = cells.iter().map(Vec::len).max().unwrap_or(0);
        let line = |part: usize| {
            let mut line = String::new();
            for (column, cell) in cells.iter().enumerate() {
                // The lines of the headings end on the same line.
                let at = if is_header { (part + cell.len()).checked_sub(height) } else { Some(part) };
                let text = at.and_then(|at| cell.get(at)).map_or("", String::as_str);
                let padding = " ".repeat((widths[column] + outdent(column)).saturating_sub(width(text)));
                let text = row[column].0.paint(text, colour && !text.is_empty());
                line += &" ".repeat(GAP - outdent(column));
                line += &if self.alignments[column] == Align::Left { text + &padding } else { padding + &text };
            }
            line.trim_end().to_owned()
        };
        (0..height).map(line).collect()
    }

    fn heading_outdent(&self, column: usize) -> usize {
        if column == 0 && !self.has_quiet_header { GAP } else { 0 }
    }

    /// Narrows the columns until the table fits in `available` characters, through each of their steps in turn.
    fn column_widths(&self, available: usize) -> Vec<usize> {
        let steps: Vec<[usize; 4]> = (0..self.alignments.len()).map(|column| self.width_steps(column)).collect();
        let mut widths: Vec<usize> = steps.iter().map(|steps| steps[0]).collect();
        // Words are broken only if that makes the table fit.
        let can_fit = steps.iter().map(|steps| GAP + steps[3]).sum::<usize>() <= available;
        for step in [1, 2].into_iter().chain(can_fit.then_some(3)) {
            while widths.iter().map(|width| GAP + width).sum::<usize>() > available {
                // Wrapping a heading takes one line, and wrapping a cell may take one in every row.
                let is_cheap = |at: usize| (self.alignments[at] == Align::Right) == (step == 1);
                let can_shrink = (0..widths.len()).filter(|at| widths[*at] > steps[*at][step]);
                let Some(at) = can_shrink.max_by_key(|at| (is_cheap(*at), widths[*at] - steps[*at][step])) else {
                    break;
                };
                widths[at] -= 1;
            }
        }
        widths
    }

    /// Returns the widths that a column needs: without wrapping, to read well, for whole words, and at the least.
    fn width_steps(&self, column: usize) -> [usize; 4] {
        let mut texts = self.rows.iter().map(|row| row.get(column).map_or("", |(_, text)| text.as_str()));
        let heading = if self.has_header { texts.next().unwrap_or_default() } else { "" };
        let widest = |text: &str| text.lines().map(width).max().unwrap_or(0);
        let longest_word = |text: &str| wrap(text, 0).iter().map(|word| width(word)).max().unwrap_or(0);
        let [title, title_word] =
            [widest(heading), longest_word(heading)].map(|it| it.saturating_sub(self.heading_outdent(column)));
        let cells = texts.clone().map(widest).max().unwrap_or(0);
        let word = texts.map(longest_word).fold(title_word, usize::max);
        let readable = if self.alignments[column] == Align::Right { cells } else { cells.min(TEXT_WIDTH_MIN) };
        let readable = readable.max(word).max(if self.has_quiet_header { two_line_width(heading) } else { 0 });
        [cells.max(title), readable, word, word.min(TEXT_WIDTH_MIN / 2)]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_wraps_before_a_number_and_nothing_is_cut() {
        let row = ["shop/checkout-worker in zone a", "5m [4m–6m]"].map(str::to_owned).to_vec();
        let table = TextTable::of_numbers(["service", "down for"], vec![row]).to_table();
        let lines = |width| table.rows(Style { colour: false, width }).remove(1);
        assert_eq!(lines(34), ["  shop/checkout-worker  5m [4m–6m]", "  in zone a"]);
        assert_eq!(lines(24), ["  shop/checkout       5m", "  -worker        [4m–6m]", "  in zone a"]);
    }
}
