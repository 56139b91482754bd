//! Lays out an answer for a terminal.

pub(super) mod table;

use super::{Style, verdict_tone};
use crate::answer::composition::{Composition, Part};
use crate::formats::table::Tone;
use crate::results::View;
use crate::results::text::{harmless, width, wrap_breaking_words};
use std::path::Path;

/// The least and the greatest width of the screen, in columns.
const WIDTHS: [usize; 2] = [40, 100];
/// The width of a heading with its gap.
const HEADING_WIDTH: usize = 8;

struct Screen {
    answer: Composition,
    style: Style,
}

impl View {
    /// Renders the short summary in at most 100 columns. `page` is the path of the HTML report, if one was written.
    /// Lines end with `\n`.
    pub fn to_brief(&self, style: Style, page: Option<&Path>) -> String {
        let screen = Screen::new(self, style);
        screen.text(screen.footer_lines(page))
    }
}

/// Renders the short summary without its closing lines, for a result that is not complete yet.
pub fn brief_without_footer(view: &View, style: Style) -> String {
    let mut screen = Screen::new(view, style);
    // The search for a fix has not run yet.
    screen.answer.parts.retain(|part| part.heading != "Do");
    screen.text(Vec::new())
}

impl Screen {
    fn new(view: &View, style: Style) -> Screen {
        Screen { answer: view.0.compose(), style: Style { width: style.width.clamp(WIDTHS[0], WIDTHS[1]), ..style } }
    }

    fn text(&self, footer: Vec<String>) -> String {
        let table = self.answer.table.as_ref().map(|it| table::lines(it, self.style)).unwrap_or_default();
        let parts = self.answer.parts.iter().flat_map(|part| self.part_lines(part)).collect();
        let mut blocks = vec![self.headline_lines(), table, parts, footer];
        blocks.retain(|block| !block.is_empty());
        blocks.join(&String::new()).into_iter().map(|line| line + "\n").collect()
    }

    fn headline_lines(&self) -> Vec<String> {
        let word = self.answer.verdict.map(|verdict| verdict.word().to_uppercase()).unwrap_or_default();
        let indent = if word.is_empty() { 0 } else { word.len() + 2 };
        let lines = wrap_breaking_words(&harmless(&self.answer.headline), self.style.width - indent);
        let lines = lines.iter().map(|line| Tone::Strong.paint(line, self.style.colour)).collect();
        self.with_heading(&word, self.answer.verdict.map_or(Tone::Plain, verdict_tone), indent, lines)
    }

    fn part_lines(&self, part: &Part) -> Vec<String> {
        let mut lines = Vec::new();
        for paragraph in &part.paragraphs {
            let number = paragraph.number.map(|number| format!("{number}.")).unwrap_or_default();
            let indent = if number.is_empty() { 0 } else { number.len() + 1 };
            let tone = if paragraph.is_caveat { Tone::Warning } else { Tone::Plain };
            let text = wrap_breaking_words(&harmless(&paragraph.text), self.style.width - HEADING_WIDTH - indent);
            let text = text.iter().map(|line| tone.paint(line, self.style.colour)).collect();
            lines.extend(self.with_heading(&number, Tone::Strong, indent, text));
        }
        self.with_heading(part.heading, Tone::Strong, HEADING_WIDTH, lines)
    }

    /// Indents `lines`, and puts the heading before the first.
    fn with_heading(&self, heading: &str, tone: Tone, indent: usize, mut lines: Vec<String>) -> Vec<String> {
        for (index, line) in lines.iter_mut().enumerate() {
            let heading = if index == 0 { heading } else { "" };
            let painted = tone.paint(heading, self.style.colour && !heading.is_empty());
            *line = format!("{painted}{}{line}", " ".repeat(indent - heading.len()));
        }
        lines
    }

    fn footer_lines(&self, page: Option<&Path>) -> Vec<String> {
        let columns = self.style.width - HEADING_WIDTH;
        let note = self.answer.next_note.iter().flat_map(|it| wrap_breaking_words(&harmless(it), columns));
        let command = self.answer.next_command.iter().flat_map(|it| wrap_command(&harmless(it), columns));
        let mut lines = self.with_heading("Next", Tone::Strong, HEADING_WIDTH, note.chain(command).collect());
        let more = "More: --verbose";
        let hint = Tone::Dim.paint(more, self.style.colour);
        let Some(path) = page.map(|page| harmless(&page.to_string_lossy())) else {
            return [lines, vec![hint]].concat();
        };
        let report =
            if width(&path) + 4 + more.len() <= columns { vec![format!("{path}    {hint}")] } else { vec![path, hint] };
        lines.extend(self.with_heading("Report", Tone::Strong, HEADING_WIDTH, report));
        lines
    }
}

/// Wraps a command so that it can be pasted into a shell. An option stays with its value, and no word is broken.
pub(super) fn wrap_command(command: &str, columns: usize) -> Vec<String> {
    let (mut parts, mut is_quoted, mut is_escaped) = (vec![String::new()], false, false);
    for letter in command.chars() {
        let Some(part) = parts.last_mut() else { break };
        match letter {
            ' ' if !is_quoted && (!part.starts_with('-') || part.contains(' ')) => parts.push(String::new()),
            _ => part.push(letter),
        }
        is_quoted ^= letter == '\'' && !is_escaped;
        is_escaped = letter == '\\' && !is_quoted;
    }
    let mut lines: Vec<String> = Vec::new();
    for part in parts {
        match lines.last_mut() {
            Some(line) if width(line) + width(&part) + "  \\".len() <= columns => *line += &format!(" {part}"),
            Some(line) => {
                *line += " \\";
                lines.push(part);
            }
            None => lines.push(part),
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_wraps_between_options_and_never_inside_quotes() {
        let command = r"ekssim run 'my zone'\''s end.toml' -f cluster.yaml --set 'a=b c'";
        let lines = [r"ekssim run \", r"'my zone'\''s end.toml' \", r"-f cluster.yaml \", "--set 'a=b c'"];
        assert_eq!(wrap_command(command, 20), lines);
    }
}
