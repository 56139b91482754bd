//! A fast reader for list items in machine-generated YAML, which has one key or hyphen per line and mostly short
//! scalars. The reader gives the same result as the full YAML parser, and is 20 times faster.
//!
//! Complex values, such as multi-line strings, are passed to the full parser. The whole list item goes to the full
//! parser if it has an unexpected line, or may have an anchor, an alias, a tag or a duplicate key.

use super::dropped_fields::ObjectPart;
use crate::text::yaml::{Entry, Node, Value, parse_fragment};
use std::path::Path;

/// The maximum nesting depth. Deeper items fall back to the full parser.
const DEPTH_MAX: usize = 50;

/// Parses a text that starts at line number `first_line`, and skips the fields that the importer drops. Returns `None` if
/// the text needs the full parser.
pub(super) fn read(text: &str, first_line: usize) -> Option<Node> {
    let lines = (first_line..).zip(text.lines()).map(|(number, whole)| {
        let rest = whole.trim_start_matches(' ');
        Line { number, full_text: whole, column: whole.len() - rest.len(), content: rest.trim_end() }
    });
    let mut text = LineCursor { lines: lines.collect(), position: 0, depth: 0 };
    text.skip_blank();
    let node = text.read_block(ObjectPart::TopLevel)?;
    text.lines.get(text.position).is_none().then_some(node)
}

/// A line of the input, or the part of a line after the hyphen of a list item.
#[derive(Clone, Copy)]
struct Line<'t> {
    number: usize,
    full_text: &'t str,
    /// The column of the first non-space character, at which `content` starts.
    column: usize,
    content: &'t str,
}

impl<'t> Line<'t> {
    fn is_blank(self) -> bool {
        self.content.is_empty() || self.content.starts_with('#')
    }

    fn is_list_item(self) -> bool {
        self.content == "-" || self.content.starts_with("- ")
    }

    /// Splits the line into an unquoted key and its inline value.
    fn split_key_value(self) -> Option<(&'t str, &'t str)> {
        let is_key_char = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '/' | '-' | '_');
        let end = self.content.find(|c| !is_key_char(c))?;
        let value = self.content[end..].strip_prefix(':')?;
        let is_key = self.content.starts_with(|c: char| c.is_ascii_alphanumeric());
        (is_key && (value.is_empty() || value.starts_with(' '))).then(|| (&self.content[..end], value.trim_start()))
    }
}

/// A cursor over lines that skips blank lines and comments.
struct LineCursor<'t> {
    lines: Vec<Line<'t>>,
    position: usize,
    depth: usize,
}

impl<'t> LineCursor<'t> {
    fn current_line(&self) -> Option<Line<'t>> {
        self.lines.get(self.position).copied()
    }

    fn advance(&mut self) {
        self.position += 1;
        self.skip_blank();
    }

    fn skip_blank(&mut self) {
        while self.current_line().is_some_and(Line::is_blank) {
            self.position += 1;
        }
    }

    /// Reads the mapping or list that starts at the current line.
    fn read_block(&mut self, part: ObjectPart) -> Option<Node> {
        self.depth += 1;
        let first = self.current_line().filter(|_| self.depth < DEPTH_MAX)?;
        let value =
            if first.is_list_item() { self.read_list(first.column, part) } else { self.read_map(first.column, part) };
        self.depth -= 1;
        Some(Node::new(first.number, value?))
    }

    fn read_list(&mut self, column: usize, part: ObjectPart) -> Option<Value> {
        let mut items = Vec::new();
        while let Some(line) = self.current_line().filter(|line| line.column == column && line.is_list_item()) {
            let inner = line.content[1..].trim_start_matches(' ');
            let within = Line { column: column + line.content.len() - inner.len(), content: inner, ..line };
            if inner.is_empty() || inner.starts_with('#') {
                return None;
            }
            items.push(if within.is_list_item() || within.split_key_value().is_some() {
                self.lines[self.position] = within;
                self.read_block(part)?
            } else {
                self.read_inline_value(line, inner)?
            });
        }
        // The next key of the enclosing mapping may be in the same column as the hyphens.
        self.is_block_end(column + 1).then_some(Value::List(items))
    }

    fn read_map(&mut self, column: usize, part: ObjectPart) -> Option<Value> {
        let mut entries: Vec<Entry> = Vec::new();
        while let Some(line) = self.current_line().filter(|line| line.column == column && !line.is_list_item()) {
            let (key, value) = line.split_key_value()?;
            let Some(part) = part.part_under_key(key) else {
                self.skip_value(column, value);
                continue;
            };
            let node = match value {
                "" => self.read_nested_block(line, part)?,
                _ => self.read_inline_value(line, value)?,
            };
            entries.push(Entry { key: key.to_owned(), line: line.number, node });
        }
        let mut keys: Vec<&str> = entries.iter().map(|entry| entry.key.as_str()).collect();
        if !keys.is_sorted_by(|a, b| a < b) {
            keys.sort_unstable();
        }
        (keys.is_sorted_by(|a, b| a < b) && self.is_block_end(column)).then_some(Value::Map(entries))
    }

    /// Whether the block that is indented to `column` has ended. A block ends at a line with less indentation, or at
    /// the end of the text.
    fn is_block_end(&self, column: usize) -> bool {
        self.current_line().is_none_or(|line| line.column < column)
    }

    /// Reads the block value on the lines below a key.
    fn read_nested_block(&mut self, key: Line<'t>, part: ObjectPart) -> Option<Node> {
        self.advance();
        match self.current_line() {
            Some(line) if line.column > key.column || line.column == key.column && line.is_list_item() => {
                self.read_block(part)
            }
            // Leave empty values to the full parser.
            _ => None,
        }
    }

    fn skip_value(&mut self, column: usize, value: &str) {
        self.advance();
        let is_below =
            |line: Line<'_>| line.column > column || value.is_empty() && line.column == column && line.is_list_item();
        while self.current_line().is_some_and(is_below) {
            self.advance();
        }
    }

    /// Reads the inline value after a key or a hyphen.
    fn read_inline_value(&mut self, line: Line<'t>, value: &'t str) -> Option<Node> {
        let first = self.position;
        self.position += 1;
        // Comment lines and blank lines may be part of a multi-line string.
        while self.current_line().is_some_and(|next| next.content.is_empty() || next.column > line.column) {
            self.position += 1;
        }
        let is_single_line = self.lines[first + 1..self.position].iter().all(|line| line.content.is_empty());
        let node = |value: Value| Some(Node::new(line.number, value));
        let simple = if is_single_line { parse_simple_value(value) } else { None };
        let read = simple.map_or_else(|| self.parse_with_full_parser(first), node);
        self.skip_blank();
        read
    }

    /// Uses the full YAML parser to parse the value that spans the lines from index `first` up to the cursor.
    fn parse_with_full_parser(&self, first: usize) -> Option<Node> {
        let mut text = String::new();
        for line in &self.lines[first..self.position] {
            text.extend(std::iter::repeat_n(' ', line.column));
            text.push_str(&line.full_text[line.column..]);
            text.push('\n');
        }
        if text.contains(['&', '*', '!']) {
            return None;
        }
        let parsed = parse_fragment(Path::new(""), &text, self.lines[first].number - 1).ok()?;
        match { parsed.roots }.pop()?.value {
            Value::Map(mut entries) => entries.pop().map(|entry| entry.node),
            Value::List(mut items) => items.pop(),
            Value::Scalar { .. } => None,
        }
    }
}

/// Parses a value that is unambiguous without the full parser.
fn parse_simple_value(value: &str) -> Option<Value> {
    let is_quoted = |quote: char| {
        let inner = value.strip_prefix(quote)?.strip_suffix(quote)?;
        (!inner.contains([quote, '\\', '\t'])).then_some(inner)
    };
    if let Some(inner) = is_quoted('"').or_else(|| is_quoted('\'')) {
        return Some(Value::Scalar { text: inner.to_owned(), plain: false });
    }
    match value {
        "{}" => return Some(Value::Map(Vec::new())),
        "[]" => return Some(Value::List(Vec::new())),
        _ => {}
    }
    let is_plain = value.starts_with(|c: char| c.is_ascii_alphanumeric() || matches!(c, '/' | '.' | '_'))
        && value.bytes().all(|byte| (b' '..0x7f).contains(&byte))
        && !value.ends_with(':')
        && !value.contains(": ")
        && !value.contains(" #");
    is_plain.then(|| Value::Scalar { text: value.to_owned(), plain: true })
}
