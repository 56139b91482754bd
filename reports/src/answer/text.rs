//! An answer on the terminal.

use super::{Answer, Cell, Row};
use crate::Style;
use crate::table::{Side, Table, Tone};
use crate::terminal::{Screen, first_lines, tone_of};
use crate::text::{harmless, wrap};

/// Lines of a sentence.
const SENTENCE: usize = 4;
/// What stands before the row that the answer names.
const CHOSEN: &str = "→ ";

impl Answer {
    /// The answer for a terminal. Lines end with `\n`.
    pub fn to_text(&self, style: Style) -> String {
        let mut screen = Screen::new(style);
        for sentence in &self.sentences {
            for line in first_lines(&harmless(&sentence.told()), screen.style.width, SENTENCE) {
                screen.line(sentence.outcome.map_or(Tone::Strong, tone_of), &line);
            }
        }
        if !self.sentences.is_empty() {
            screen.blank();
        }
        if !self.rows.is_empty() {
            screen.table(&self.table());
        }
        self.reasons(&mut screen);
        let room = screen.style.width.saturating_sub(2);
        for line in self.notes.iter().flat_map(|note| wrap(&harmless(note), room)).collect::<Vec<_>>() {
            screen.line(Tone::Quiet, &format!("  {line}"));
        }
        screen.text
    }

    fn table(&self) -> Table {
        let is_word = |column: usize| self.rows.iter().all(|row| row.cells.get(column).is_none_or(Cell::is_word));
        let side = |column| if is_word(column) { Side::Left } else { Side::Right };
        let sides = std::iter::once(Side::Left).chain((0..self.columns.len()).map(side));
        let mut table = Table::new(&sides.collect::<Vec<_>>());
        (0..self.columns.len()).filter(|column| is_word(*column)).for_each(|column| table.wrap(column + 1));
        let headings = self.columns.iter().map(|column| harmless(&column.heading));
        table.head(std::iter::once(harmless(&self.title)).chain(headings).collect());
        let has_choice = self.rows.iter().any(|row| row.is_chosen);
        let mark = |row: &Row| match (has_choice, row.is_chosen) {
            (false, _) => "",
            (_, true) => CHOSEN,
            _ => "  ",
        };
        for row in &self.rows {
            let name = (Tone::Strong, format!("{}{}", mark(row), harmless(&row.name)));
            let cell = |cell: &Cell| (cell.outcome.map_or(Tone::Plain, tone_of), harmless(&cell.text));
            table.row(std::iter::once(name).chain(row.cells.iter().map(cell)).collect());
        }
        table
    }

    /// Why each row is what it is; rows that follow each other for one reason share a line.
    fn reasons(&self, screen: &mut Screen) {
        let mut told: Vec<(Vec<&str>, &str)> = Vec::new();
        for (name, why) in self.rows.iter().filter_map(|row| Some((row.name.as_str(), row.why.as_deref()?))) {
            match told.iter_mut().find(|(_, other)| *other == why) {
                Some((names, _)) => names.push(name),
                None => told.push((vec![name], why)),
            }
        }
        if !told.is_empty() {
            screen.line(Tone::Strong, "Why");
        }
        let room = screen.style.width.saturating_sub(2);
        for (names, why) in told {
            for line in wrap(&harmless(&format!("{}: {why}", names.join(", "))), room) {
                screen.line(Tone::Plain, &format!("  {line}"));
            }
        }
    }
}

impl Cell {
    fn is_word(&self) -> bool {
        self.value.is_none() && self.text.chars().any(char::is_alphabetic)
    }
}
