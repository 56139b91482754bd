//! Writes to stdout and stderr, which may be a terminal, a file or a closed pipe.

use crate::cli::arguments::Color;
use crate::cli::exit::Failure;
use anstream::ColorChoice;
use std::io::{ErrorKind, IsTerminal, Write};

/// Applies `--color` to all later output.
pub fn set_color_mode(color: Color) {
    match color {
        Color::Auto => ColorChoice::Auto,
        Color::Always => ColorChoice::Always,
        Color::Never => ColorChoice::Never,
    }
    .write_global();
}

/// Prints to stdout. A closed pipe (`| head -1`) is not an error.
///
/// # Errors
/// Fails if stdout cannot be written for a reason other than a closed pipe, such as a full disk.
pub fn print(text: &str) -> Result<(), Failure> {
    let mut stdout = anstream::stdout().lock();
    match stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush()) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(Failure::System(format!("stdout: {error}"))),
        _ => Ok(()),
    }
}

/// Prints a line to stderr, ignoring write errors.
pub fn print_stderr(line: &str) {
    let _ = writeln!(anstream::stderr(), "{line}");
}

/// Removes terminal control characters from multi-line text that contains user-supplied names.
pub fn strip_control_characters(text: &str) -> String {
    text.split('\n').map(reports::harmless).collect::<Vec<_>>().join("\n")
}

/// Prints a failure to stderr, one line per error, with control characters removed.
pub fn print_error(failure: &Failure) {
    let one_line = |line: &str| elide_middle(&reports::harmless(line));
    let input_error = |error: &scenarios::InputError| match error.field == scenarios::INVENTORY_FIELD {
        true => error.to_string().lines().map(one_line).collect::<Vec<_>>().join("\n  "),
        false => one_line(&error.to_string()),
    };
    let errors = match failure {
        Failure::Input(errors) => errors.0.iter().map(input_error).collect(),
        other => vec![one_line(&other.to_string())],
    };
    for error in errors {
        print_stderr(&format!("\u{1b}[1m\u{1b}[31merror\u{1b}[0m: {error}"));
    }
}

/// Cuts the middle out of a very long error line. Both ends are kept, because the line begins with the error's location
/// and ends with the expected value.
fn elide_middle(line: &str) -> String {
    const ENDS: usize = 600;
    let count = line.chars().count();
    if count <= 2 * ENDS + 100 {
        return line.to_owned();
    }
    let (first, last) = (line.chars().take(ENDS), line.chars().skip(count - ENDS));
    format!("{} [{} more characters] {}", first.collect::<String>(), count - 2 * ENDS, last.collect::<String>())
}

/// Returns whether stdout uses color.
pub fn stdout_has_color() -> bool {
    let choice = anstream::AutoStream::choice(&std::io::stdout());
    choice != ColorChoice::Never
}

/// Returns the terminal width in columns, capped at 120 for readability. Returns 100 if stdout is not a terminal.
pub fn width() -> usize {
    width_capped_at(120)
}

/// Returns the terminal width in columns, capped at `max_width`. Returns 100 if stdout is not a terminal. Each renderer
/// enforces its own minimum width.
pub fn width_capped_at(max_width: usize) -> usize {
    let found = terminal_size::terminal_size_of(std::io::stdout());
    found.map_or(100, |(columns, _)| usize::from(columns.0).min(max_width))
}

/// Returns whether stdout is a terminal.
pub fn stdout_is_terminal() -> bool {
    std::io::stdout().is_terminal()
}

/// Returns whether stderr is a terminal.
pub fn stderr_is_terminal() -> bool {
    std::io::stderr().is_terminal()
}

/// Wraps text at word boundaries into lines of at most `width` characters.
pub fn wrap_words(text: &str, width: usize) -> Vec<String> {
    let mut lines = vec![String::new()];
    for word in text.split_whitespace() {
        let line = lines.last_mut().expect("there is always a line");
        if line.is_empty() {
            line.push_str(word);
        } else if line.chars().count() + 1 + word.chars().count() <= width {
            line.push(' ');
            line.push_str(word);
        } else {
            lines.push(word.to_owned());
        }
    }
    lines
}

/// Wraps the lines that are wider than `width`, and indents what continues them. Lines with colors are kept.
pub fn wrap_lines(text: &str, width: usize) -> String {
    let mut wrapped = String::new();
    for line in text.lines() {
        let indent = &line[..line.len() - line.trim_start().len()];
        if line.chars().count() <= width || line.contains('\u{1b}') {
            wrapped += line;
        } else {
            wrapped += indent;
            wrapped += &wrap_words(line, width.saturating_sub(indent.len() + 2)).join(&format!("\n{indent}  "));
        }
        wrapped.push('\n');
    }
    wrapped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_long_lines_wrap_and_continue_indented() {
        assert_eq!(wrap_lines("a   b\n  one two three\n", 11), "a   b\n  one two\n    three\n");
    }

    #[test]
    fn lines_break_between_words() {
        assert_eq!(wrap_words("one two three", 7), ["one two", "three"]);
        assert_eq!(wrap_words("unbreakable", 3), ["unbreakable"]);
        assert_eq!(wrap_words("", 3), [""]);
    }
}
