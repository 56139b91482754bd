//! The detailed terminal output of a study.

use super::{Style, TerminalBuffer, verdict_tone};
use crate::formats::table::{Align, Table, Tone};
use crate::results::study_result::BorrowedTable;
use crate::results::text::{harmless, width};
use crate::results::{Cell, Row, StudyResult};
use std::ops::Range;

/// The minimum and maximum width that is reserved for the row names, in terminal columns.
const NAME_WIDTH_LIMITS: [usize; 2] = [18, 44];
/// The width in characters at which the text in a column wraps. A column with a longer word is as wide as that word.
const TEXT_WRAP_WIDTH: usize = 24;

impl StudyResult {
    /// Renders the result for a terminal. Lines end with `\n`.
    pub fn to_text(&self, style: Style) -> String {
        let mut screen = TerminalBuffer::new(style);
        screen.write_sentences(&self.sentences);
        for source in self.for_display().tables().filter(|source| source.summary_rows().next().is_some()) {
            write_study_table(&mut screen, source);
            let reasons = source.row_explanations();
            if !reasons.is_empty() {
                screen.text.push('\n');
                screen.write_line(Tone::Strong, "Why");
            }
            reasons.iter().for_each(|reason| screen.write_paragraph(Tone::Plain, 2, reason));
        }
        let timeline = crate::formats::drill_timeline::text_lines(self, screen.style.width);
        if !timeline.is_empty() {
            screen.text.push('\n');
            screen.write_line(Tone::Strong, "Timeline");
            screen.text.extend(timeline.into_iter().map(|line| line + "\n"));
        }
        screen.text.push('\n');
        screen.write_footnotes(&self.notes);
        let answer = self.short_answer();
        screen.write_footnotes(answer.next_note.as_slice());
        screen.write_next_command(answer.next_command.as_deref());
        screen.text
    }
}

/// Writes a table, with each row's remarks below that row. A table that is too wide is split into several tables, each
/// with some of the columns. Confidence intervals are omitted if the columns then fit into fewer tables. Values are
/// never truncated.
fn write_study_table(screen: &mut TerminalBuffer, source: BorrowedTable<'_>) {
    let [with_intervals, without_intervals] = [true, false].map(|has_intervals| TableLayout { source, has_intervals });
    let available = screen.style.width;
    let layout = if without_intervals.column_groups(available).len() < with_intervals.column_groups(available).len() {
        without_intervals
    } else {
        with_intervals
    };
    for part in layout.column_groups(available) {
        screen.text.push('\n');
        let is_last = part.end == source.columns.len();
        let remarks = source.summary_rows().map(|row| if is_last { source.cell_explanations(row) } else { Vec::new() });
        let rows = layout.table(part).rows(screen.style);
        for (lines, remarks) in rows.into_iter().zip(std::iter::once(Vec::new()).chain(remarks)) {
            screen.text.extend(lines.into_iter().filter(|line| !line.is_empty()).map(|line| line + "\n"));
            remarks.iter().for_each(|remark| screen.write_paragraph(Tone::Dim, 6, remark));
        }
    }
}

#[derive(Clone, Copy)]
struct TableLayout<'a> {
    source: BorrowedTable<'a>,
    has_intervals: bool,
}

impl TableLayout<'_> {
    /// Splits the columns into as few groups as possible. Each group must fit into `available` characters together with
    /// the row names.
    fn column_groups(self, available: usize) -> Vec<Range<usize>> {
        let names = self
            .source
            .summary_rows()
            .map(|row| longest_word_width(&row.name))
            .max()
            .unwrap_or(0)
            .clamp(NAME_WIDTH_LIMITS[0], NAME_WIDTH_LIMITS[1]);
        let available =
            available.saturating_sub(2 + names + if self.source.has_verdicts() { "  missed".len() } else { 0 });
        let (mut parts, mut used) = (Vec::<Range<usize>>::new(), 0);
        for column in 0..self.source.columns.len() {
            let width = 2 + self.column_width(column);
            match parts.last_mut() {
                Some(part) if used + width <= available => (part.end, used) = (column + 1, used + width),
                _ => {
                    parts.push(column..column + 1);
                    used = width;
                }
            }
        }
        parts
    }

    fn column_width(self, column: usize) -> usize {
        let [heading, target] = self.heading_lines(column);
        let lines =
            self.source.summary_rows().filter_map(|row| row.cells.get(column)).flat_map(|cell| self.cell_lines(cell));
        let is_text = self.source.is_text_column(column);
        let needed = |line: String| {
            if is_text { width(&line).min(TEXT_WRAP_WIDTH).max(longest_word_width(&line)) } else { width(&line) }
        };
        let widest = lines.map(needed).max().unwrap_or(0);
        widest.max(longest_word_width(&heading)).max(width(&target))
    }

    /// Splits a column's heading into two lines: the metric's name, and the objective's target, such as `<= 5m`.
    fn heading_lines(self, column: usize) -> [String; 2] {
        let heading = &self.source.columns[column].heading;
        let target = self.source.rows[0].cells.get(column).and_then(|cell| cell.wanted.as_deref()).unwrap_or_default();
        heading.strip_suffix(target).map_or([heading, ""], |rest| [rest.trim_end(), target]).map(harmless)
    }

    /// Returns the two lines of a cell: its value, and its difference from the baseline, if any.
    fn cell_lines(self, cell: &Cell) -> [String; 2] {
        let value = if self.has_intervals && cell.difference.is_none() { &cell.text } else { cell.brief() };
        let difference = cell.difference.as_ref().map_or_else(String::new, |found| format!("({})", found.text));
        [format!("{}{value}", cell.verdict_symbol()), difference].map(|line| harmless(&line))
    }

    fn table(self, part: Range<usize>) -> Table {
        let source = self.source;
        let leading_columns = 1 + usize::from(source.has_verdicts());
        let alignments =
            part.clone().map(|index| if source.is_text_column(index) { Align::Left } else { Align::Right });
        let mut table =
            Table::new(&vec![Align::Left; leading_columns].into_iter().chain(alignments).collect::<Vec<_>>());
        let headings = part.clone().map(|index| self.heading_lines(index).join("\n"));
        table.set_header(
            [harmless(source.heading), String::new()].into_iter().take(leading_columns).chain(headings).collect(),
        );
        for row in source.summary_rows() {
            let cells = row.cells.get(part.clone()).unwrap_or_default().iter();
            let cells =
                cells.map(|cell| (cell.outcome.map_or(Tone::Plain, verdict_tone), self.cell_lines(cell).join("\n")));
            table.add_row(name_and_verdict(row).into_iter().take(leading_columns).chain(cells).collect());
        }
        table
    }
}

fn name_and_verdict(row: &Row) -> [(Tone, String); 2] {
    let name = harmless(&row.name);
    let name = if row.is_chosen { (Tone::Strong, format!("→ {name}")) } else { (Tone::Plain, name) };
    [name, row.outcome.map_or((Tone::Plain, String::new()), |found| (verdict_tone(found), found.word().to_owned()))]
}

fn longest_word_width(text: &str) -> usize {
    text.split_whitespace().map(width).max().unwrap_or(0)
}
