//! Renders sentences, tables and notes for the detailed terminal output of runs and studies.

use super::Style;
use super::short_answer::wrap_command;
use crate::answer::Entry;
use crate::formats::table::{Table, Tone};
use crate::results::short_answer::Place;
use crate::results::text::{harmless, truncate, wrap, wrap_breaking_words};
use crate::results::{Sentence, VerdictStatus};

/// The minimum width of the detailed output, in terminal columns. The output has this width even on a narrower
/// terminal.
const WIDTH_MIN: usize = 60;
/// The hanging indent of a paragraph, in columns.
const HANGING_INDENT: usize = 2;

/// A buffer of terminal output, with the width and color settings that apply to it.
pub(super) struct TerminalBuffer {
    pub style: Style,
    pub text: String,
}

impl TerminalBuffer {
    pub fn new(style: Style) -> TerminalBuffer {
        TerminalBuffer { style: Style { width: style.width.max(WIDTH_MIN), ..style }, text: String::new() }
    }

    /// Writes a line in a single color and weight (`tone`), truncated to the screen width.
    pub fn write_line(&mut self, tone: Tone, text: &str) {
        let shown = tone.paint(&truncate(text, self.style.width), self.style.colour);
        self.text.push_str(&shown);
        self.text.push('\n');
    }

    pub fn write_newline(&mut self) {
        self.text.push('\n');
    }

    /// Writes at most `max_lines` lines of `text`. If text is dropped, the last line ends with an ellipsis.
    pub fn write_wrapped(&mut self, tone: Tone, text: &str, max_lines: usize) {
        let mut lines = wrap(&harmless(text), self.style.width);
        if lines.len() > max_lines {
            lines[max_lines - 1] = format!("{} …", truncate(&lines[max_lines - 1], self.style.width - 2).trim_end());
        }
        lines.iter().take(max_lines).for_each(|line| self.write_line(tone, line));
    }

    /// Writes a wrapped paragraph with a hanging indent.
    pub fn write_paragraph(&mut self, tone: Tone, indent: usize, text: &str) {
        let (text, columns) = (harmless(text), self.style.width - indent);
        let Some(first) = wrap(&text, columns).into_iter().next() else { return };
        let rest: Vec<&str> = text.split_whitespace().skip(first.split_whitespace().count()).collect();
        wrap_breaking_words(&first, columns)
            .iter()
            .for_each(|line| self.write_line(tone, &(" ".repeat(indent) + line)));
        for line in wrap_breaking_words(&rest.join(" "), columns - HANGING_INDENT) {
            self.write_line(tone, &(" ".repeat(indent + HANGING_INDENT) + &line));
        }
    }

    /// Writes sentences, each with its label.
    pub fn write_sentences<'s>(&mut self, sentences: impl IntoIterator<Item = &'s Sentence>) {
        for sentence in sentences {
            let tone = match Entry::of_sentence(sentence) {
                entry if entry.is_caveat() => Tone::Warning,
                entry if entry.place == Place::Answer => Tone::Strong,
                _ => Tone::Plain,
            };
            self.write_paragraph(sentence.outcome.map_or(tone, verdict_tone), 0, &sentence.told());
        }
    }

    /// Writes the command to run next, so that it can be pasted.
    pub fn write_next_command(&mut self, command: Option<&str>) {
        let command = command.map(|command| format!("Next: {}", harmless(command)));
        let lines = command.iter().flat_map(|command| wrap_command(command, self.style.width));
        self.text.extend(lines.map(|line| line + "\n"));
    }

    /// Writes the footnotes below the tables.
    pub fn write_footnotes(&mut self, notes: &[String]) {
        notes.iter().for_each(|note| self.write_paragraph(Tone::Dim, 0, note));
    }

    pub fn write_table(&mut self, table: &Table) {
        self.text.extend(table.lines(self.style).into_iter().map(|line| line + "\n"));
    }
}

pub(super) fn verdict_tone(outcome: VerdictStatus) -> Tone {
    match outcome {
        VerdictStatus::Met => Tone::Good,
        VerdictStatus::Missed => Tone::Bad,
        VerdictStatus::Open | VerdictStatus::Unknown => Tone::Warning,
    }
}
