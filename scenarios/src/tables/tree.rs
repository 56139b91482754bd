//! A parsed TOML document that keeps the line number of every value and the original order of the keys.

use crate::known::former_names::other_name_of_key;
use crate::text::problem::{copy_paste_hint, quoted, truncated_input};
use sim_kernel::{CompactSort, SortedMap, SortedSet};
use toml::de::{DeTable, DeValue};

/// A source position: a line in one of the scenario's files.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Line {
    /// The index of the file. Index 0 is the main scenario file.
    pub file: u32,
    /// The line number, starting at 1. 0 means the whole file.
    pub number: u32,
}

impl From<usize> for Line {
    /// Converts a line number in the main scenario file to a position.
    fn from(number: usize) -> Line {
        Line { file: 0, number: u32::try_from(number).unwrap_or(u32::MAX) }
    }
}

/// A value and its source position.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Item {
    /// The value's line. For a table, the line of its header or first key.
    pub line: Line,
    pub node: Node,
}

/// A TOML value. Numbers keep the user's spelling, so that `0.3` stays exact.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Node {
    Text(String),
    Integer(String),
    Float(String),
    Flag(bool),
    Date(String),
    List(Vec<Item>),
    Table(Vec<Entry>),
}

/// A key of a table with its value.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Entry {
    pub key: String,
    /// The line of the key.
    pub line: Line,
    pub item: Item,
}

/// A TOML syntax error, with its line (0 for the whole text).
#[derive(Debug)]
pub(crate) struct SyntaxError {
    pub line: usize,
    pub message: String,
}

/// Parses the main scenario file, which has the file index 0.
///
/// # Errors
/// Returns the first syntax error.
pub(crate) fn parse(text: &str) -> Result<Item, SyntaxError> {
    parse_file(text, 0)
}

/// Parses one of the scenario's TOML files. `file` is the file index to record in each [`Line`].
///
/// # Errors
/// Returns the first syntax error.
pub(crate) fn parse_file(text: &str, file: u32) -> Result<Item, SyntaxError> {
    let lines = LineIndex::new(text, file);
    match DeTable::parse(text) {
        Ok(table) => Ok(Item { line: lines.position_at(0), node: lines.convert_table(table.into_inner()) }),
        Err(error) => {
            let why = error.message().lines().collect::<Vec<_>>().join(", ");
            let Some(span) = error.span() else { return Err(SyntaxError { line: 0, message: why }) };
            let line = lines.line_number(span.start);
            // Do not show the line's text in the error: the file may be a credentials file, which looks much like TOML.
            let before = text.get(lines.line_start_offsets[line - 1]..span.start).unwrap_or_default();
            let why = format!("{why}, at column {}", before.chars().count() + 1);
            let hint = copy_paste_hint(text.lines().nth(line - 1).unwrap_or_default());
            Err(SyntaxError { line, message: why + hint })
        }
    }
}

impl Item {
    /// Returns a table's entries, or an empty slice for any other value.
    pub fn entries(&self) -> &[Entry] {
        if let Node::Table(entries) = &self.node { entries } else { &[] }
    }

    /// Returns a list's items, or an empty slice for any other value.
    pub fn items(&self) -> &[Item] {
        if let Node::List(items) = &self.node { items } else { &[] }
    }

    /// Returns a table's entry for `key`.
    pub fn entry(&self, key: &str) -> Option<&Entry> {
        self.entries().iter().find(|entry| entry.key == key)
    }

    /// Returns a table's value for `key`.
    pub fn get(&self, key: &str) -> Option<&Item> {
        self.entry(key).map(|entry| &entry.item)
    }

    /// Returns a table's entries for editing, or an empty slice for any other value.
    pub fn entries_mut(&mut self) -> &mut [Entry] {
        if let Node::Table(entries) = &mut self.node { entries } else { &mut [] }
    }

    /// Returns a table's value for `key`, for editing.
    pub fn get_mut(&mut self, key: &str) -> Option<&mut Item> {
        self.entries_mut().iter_mut().find(|entry| entry.key == key).map(|entry| &mut entry.item)
    }

    /// Removes `key` from a table.
    pub fn remove(&mut self, key: &str) {
        if let Node::Table(entries) = &mut self.node {
            entries.retain(|entry| entry.key != key);
        }
    }

    /// Sets a table's value for `key`, replacing any existing one.
    pub fn set(&mut self, key: &str, item: Item) {
        self.remove(key);
        if let Node::Table(entries) = &mut self.node {
            entries.push(Entry { key: key.to_owned(), line: item.line, item });
        }
    }

    /// Like [`Item::set`], for a value that has no source position of its own. The value gets the table's position.
    pub fn set_node(&mut self, key: &str, node: Node) {
        self.set(key, Item { line: self.line, node });
    }

    /// Returns a table's string for `key`.
    pub fn text(&self, key: &str) -> Option<&str> {
        match &self.get(key)?.node {
            Node::Text(text) => Some(text),
            _ => None,
        }
    }

    /// Returns a table's list for `key`.
    pub fn list(&self, key: &str) -> Option<&[Item]> {
        match &self.get(key)?.node {
            Node::List(items) => Some(items),
            _ => None,
        }
    }

    /// Returns a copy of this item with `over` merged in. Two tables are merged key by key, unless they have different
    /// values for the key `kind`. In all other cases the result is `over`.
    pub fn overridden_by(&self, over: &Item) -> Item {
        match (&self.node, &over.node) {
            (Node::Table(base), Node::Table(overrides))
                if kind_value(base).zip(kind_value(overrides)).is_none_or(|(a, b)| a == b) =>
            {
                Item { line: self.line, node: Node::Table(merge_entries(base, overrides)) }
            }
            _ => over.clone(),
        }
    }
}

/// Returns the value of a table's `kind` key.
fn kind_value(entries: &[Entry]) -> Option<&str> {
    entries.iter().find(|entry| entry.key == "kind").and_then(|entry| match &entry.item.node {
        Node::Text(kind) => Some(kind.as_str()),
        _ => None,
    })
}

/// Merges the entries of two tables, and puts the overrides last. If one table uses the quoted key `"a.b"` and the
/// other uses the nested key `a.b`, both entries are kept. The override comes later, so it takes precedence when the
/// table is read.
fn merge_entries(base: &[Entry], overrides: &[Entry]) -> Vec<Entry> {
    let base_by_key: SortedMap<&str, &Entry> = base.iter().map(|entry| (entry.key.as_str(), entry)).collect();
    let spellings = overrides.iter().flat_map(|entry| [Some(entry.key.as_str()), other_name_of_key(&entry.key)]);
    let overridden: SortedSet<&str> = spellings.flatten().collect();
    let kept = base.iter().filter(|entry| !overridden.contains(entry.key.as_str())).cloned();
    let merged = overrides.iter().map(|entry| match base_by_key.get(entry.key.as_str()) {
        Some(base) => Entry { item: base.item.overridden_by(&entry.item), ..entry.clone() },
        None => entry.clone(),
    });
    kept.chain(merged).collect()
}

/// Replaces every source line in `item` with the result of `map_line`.
pub(crate) fn map_source_lines(item: &mut Item, map_line: &dyn Fn(Line) -> Line) {
    item.line = map_line(item.line);
    match &mut item.node {
        Node::List(items) => items.iter_mut().for_each(|item| map_source_lines(item, map_line)),
        Node::Table(entries) => entries.iter_mut().for_each(|Entry { line, item, .. }| {
            *line = map_line(*line);
            map_source_lines(item, map_line);
        }),
        _ => {}
    }
}

impl Node {
    /// Describes the value for an error message, for example as `"a"`, `3` or `a list`.
    pub fn describe(&self) -> String {
        match self {
            Node::Text(text) => quoted(text),
            Node::Integer(number) | Node::Float(number) => truncated_input(number),
            Node::Flag(flag) => flag.to_string(),
            Node::Date(date) => format!("the date {date}"),
            Node::List(_) => "a list".to_owned(),
            Node::Table(_) => "a table".to_owned(),
        }
    }
}

/// The byte offset at which each line of a text starts.
struct LineIndex {
    file: u32,
    line_start_offsets: Vec<usize>,
}

impl LineIndex {
    fn new(text: &str, file: u32) -> LineIndex {
        let breaks = text.bytes().enumerate().filter(|(_, byte)| *byte == b'\n').map(|(at, _)| at + 1);
        LineIndex { file, line_start_offsets: std::iter::once(0).chain(breaks).collect() }
    }

    /// Returns the position of a byte offset.
    fn position_at(&self, offset: usize) -> Line {
        Line { file: self.file, ..Line::from(self.line_number(offset)) }
    }

    /// Returns the 1-based line number of a byte offset.
    fn line_number(&self, offset: usize) -> usize {
        self.line_start_offsets.partition_point(|start| *start <= offset)
    }

    fn convert_table(&self, table: DeTable<'_>) -> Node {
        let mut entries: Vec<(usize, Entry)> = table
            .into_iter()
            .map(|(key, value)| {
                let start = key.span().start;
                let item = self.convert_value(value.span().start, value.into_inner());
                (start, Entry { line: self.position_at(start), key: key.into_inner().into_owned(), item })
            })
            .collect();
        entries.compact_sort_by_key(|(start, _)| *start);
        Node::Table(entries.into_iter().map(|(_, entry)| entry).collect())
    }

    fn convert_value(&self, start: usize, value: DeValue<'_>) -> Item {
        let node = match value {
            DeValue::String(text) => Node::Text(text.into_owned()),
            DeValue::Integer(number) => Node::Integer(to_decimal_digits(number.as_str(), number.radix())),
            DeValue::Float(number) => Node::Float(number.as_str().to_owned()),
            DeValue::Boolean(flag) => Node::Flag(flag),
            DeValue::Datetime(date) => Node::Date(date.to_string()),
            DeValue::Array(items) => Node::List(
                items
                    .into_iter()
                    .map(|item| {
                        let start = item.span().start;
                        self.convert_value(start, item.into_inner())
                    })
                    .collect(),
            ),
            DeValue::Table(table) => self.convert_table(table),
        };
        Item { line: self.position_at(start), node }
    }
}

/// Converts an integer literal to decimal digits. A literal that overflows is kept as written, and is rejected later as
/// out of range.
fn to_decimal_digits(digits: &str, radix: u32) -> String {
    if radix == 10 {
        return digits.strip_prefix('+').unwrap_or(digits).to_owned();
    }
    u64::from_str_radix(digits, radix).map_or_else(|_| digits.to_owned(), |number| number.to_string())
}
