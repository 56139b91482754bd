//! Sanitizes user-supplied text for terminals and XML. Also measures and wraps text by its width in terminal columns.

use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

/// Sanitizes text for display. Control characters, characters that are invalid in XML, and bidirectional overrides
/// become `�`. Tabs and line breaks become spaces.
pub fn harmless(text: &str) -> String {
    text.chars()
        .map(|c| match c {
            '\t' | '\n' | '\r' => ' ',
            '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{200e}' | '\u{200f}' | '\u{61c}' => '\u{fffd}',
            '\u{fffe}' | '\u{ffff}' => '\u{fffd}',
            c if c.is_control() => '\u{fffd}',
            c => c,
        })
        .collect()
}

/// Returns a JSON error's message without the input string that serde quotes in it. If the user passed the wrong file,
/// that string could be a password.
pub(crate) fn redacted_json_error(error: &serde_json::Error) -> String {
    let message = error.to_string();
    match (message.split_once("string \""), message.rsplit_once("\", expected ")) {
        (Some((before, _)), Some((_, expected))) => format!("{before}string, expected {expected}"),
        _ => message,
    }
}

/// Sanitizes and escapes text for an XML element or quoted attribute.
pub fn escape_xml(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in harmless(text).chars() {
        match c {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '"' => escaped.push_str("&quot;"),
            '\'' => escaped.push_str("&#39;"),
            c => escaped.push(c),
        }
    }
    escaped
}

/// Returns the width of `text` in terminal columns.
pub fn width(text: &str) -> usize {
    text.width()
}

/// Truncates `text` to `columns`, ending with `…` if it was shortened.
pub fn truncate(text: &str, columns: usize) -> String {
    if width(text) <= columns {
        return text.to_owned();
    }
    let mut kept = String::new();
    let mut used_columns = 1;
    for c in text.chars() {
        used_columns += c.width().unwrap_or(0);
        if used_columns > columns {
            break;
        }
        kept.push(c);
    }
    if columns > 0 {
        kept.truncate(kept.trim_end().len());
        kept.push('…');
    }
    kept
}

/// Wraps `text` at spaces into lines of at most `columns` characters. A word that exceeds this width gets its own line.
pub fn wrap(text: &str, columns: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in split_words_keeping_units(text) {
        match lines.last_mut() {
            Some(line) if width(line) + 1 + width(&word) <= columns => {
                line.push(' ');
                line.push_str(&word);
            }
            _ => lines.push(word),
        }
    }
    lines
}

/// Returns the least width at which `text` wraps to at most two lines without a broken word.
pub(crate) fn two_line_width(text: &str) -> usize {
    let words = split_words_keeping_units(text);
    let widths = (0..words.len()).map(|at| width(&words[..at].join(" ")).max(width(&words[at..].join(" "))));
    widths.min().unwrap_or(0)
}

/// Splits text into words, keeping a number together with its unit.
fn split_words_keeping_units(text: &str) -> Vec<String> {
    let mut words: Vec<String> = Vec::new();
    for word in text.split_whitespace() {
        let is_unit = matches!(word.trim_end_matches(['.', ',', ';', ')']), "%" | "s" | "ms" | "USD");
        match words.last_mut().filter(|last| is_unit && last.ends_with(|last_char: char| last_char.is_ascii_digit())) {
            Some(number) => number.extend([" ", word]),
            None => words.push(word.to_owned()),
        }
    }
    words
}

/// Like [`wrap`], but a word that is longer than a line is split across several lines.
pub(crate) fn wrap_breaking_words(text: &str, columns: usize) -> Vec<String> {
    let mut lines = Vec::new();
    for wrapped_line in wrap(text, columns) {
        if width(&wrapped_line) <= columns {
            lines.push(wrapped_line);
            continue;
        }
        let (mut line, mut used_columns) = (String::new(), 0);
        for letter in wrapped_line.chars() {
            // Count a zero-width character as one column. Such a character can widen the preceding one, as an emoji
            // variation selector does.
            let needed = letter.width().unwrap_or(0).max(1);
            if used_columns + needed > columns {
                lines.push(std::mem::take(&mut line));
                used_columns = 0;
            }
            line.push(letter);
            used_columns += needed;
        }
        lines.push(line);
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrap_keeps_a_number_with_its_unit() {
        assert_eq!(wrap("availability is 63.3 %.", 21), ["availability is", "63.3 %."]);
    }

    #[test]
    fn names_cannot_inject_escape_codes_or_markup() {
        assert_eq!(harmless("a\u{1b}[31mb\r\n\u{202e}c"), "a\u{fffd}[31mb  \u{fffd}c");
        assert_eq!(escape_xml("<script>\"x\" & 'y'"), "&lt;script&gt;&quot;x&quot; &amp; &#39;y&#39;");
    }

    #[test]
    fn width_is_measured_in_terminal_columns() {
        assert_eq!(width("東京"), 4);
        assert_eq!(truncate("東京 node", 6), "東京…");
        assert_eq!(truncate("short", 5), "short");
        assert_eq!(wrap("one two three", 7), ["one two", "three"]);
    }
}
