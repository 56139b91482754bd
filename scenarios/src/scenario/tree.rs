//! A TOML text as a tree whose every part knows its line, in the order of the file.

use super::format::other_name;
use crate::problem::{hint_of_copy, quoted, shortened};
use std::collections::{BTreeMap, BTreeSet};
use toml::de::{DeTable, DeValue};

/// Where something is written: a line of one of the files that a scenario is put together from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Line {
    /// The place of its file among them; 0 is the scenario's own.
    pub file: u32,
    /// The line, from 1; 0 is the whole file.
    pub number: u32,
}

impl From<usize> for Line {
    /// A line of the scenario's own file.
    fn from(number: usize) -> Line {
        Line { file: 0, number: u32::try_from(number).unwrap_or(u32::MAX) }
    }
}

/// A value and where it stands.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Item {
    /// The line of the value; of a table, the line of its header or of its first key.
    pub line: Line,
    /// The value.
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

/// A text that is not TOML: the line (0 if it is the whole text), and why.
#[derive(Debug)]
pub(crate) struct NotToml {
    pub line: usize,
    pub why: String,
}

/// Reads the text of a scenario's own file.
///
/// # Errors
/// The first place where the text is not TOML.
pub(crate) fn parse(text: &str) -> Result<Item, NotToml> {
    parse_file(text, 0)
}

/// Reads the text of one of the files that a scenario is put together from.
///
/// # Errors
/// The first place where the text is not TOML.
pub(crate) fn parse_file(text: &str, file: u32) -> Result<Item, NotToml> {
    let lines = Lines::of(text, file);
    match DeTable::parse(text) {
        Ok(table) => Ok(Item { line: lines.line(0), node: lines.table(table.into_inner()) }),
        Err(error) => {
            let why = error.message().lines().collect::<Vec<_>>().join(", ");
            let Some(span) = error.span() else { return Err(NotToml { line: 0, why }) };
            let line = lines.at(span.start);
            // The text itself is not quoted: a file of credentials looks much like TOML.
            let before = text.get(lines.starts[line - 1]..span.start).unwrap_or_default();
            let why = format!("{why}, at column {}", before.chars().count() + 1);
            let hint = hint_of_copy(text.lines().nth(line - 1).unwrap_or_default());
            Err(NotToml { line, why: why + hint })
        }
    }
}

impl Item {
    /// The entries of a table; nothing for all else.
    pub fn entries(&self) -> &[Entry] {
        if let Node::Table(entries) = &self.node { entries } else { &[] }
    }

    /// The items of a list; nothing for all else.
    pub fn items(&self) -> &[Item] {
        if let Node::List(items) = &self.node { items } else { &[] }
    }

    /// The entry of a key of a table.
    pub fn entry(&self, key: &str) -> Option<&Entry> {
        self.entries().iter().find(|entry| entry.key == key)
    }

    /// The value of a key of a table.
    pub fn get(&self, key: &str) -> Option<&Item> {
        self.entry(key).map(|entry| &entry.item)
    }

    /// The text of a key of a table.
    pub fn text(&self, key: &str) -> Option<&str> {
        match &self.get(key)?.node {
            Node::Text(text) => Some(text),
            _ => None,
        }
    }

    /// The list of a key of a table.
    pub fn list(&self, key: &str) -> Option<&[Item]> {
        match &self.get(key)?.node {
            Node::List(items) => Some(items),
            _ => None,
        }
    }

    /// This item with another laid over it: two tables are laid together key by key, unless they are of two kinds. Else
    /// the other takes its place.
    pub fn under(&self, over: &Item) -> Item {
        match (&self.node, &over.node) {
            (Node::Table(below), Node::Table(above)) if kind(below).zip(kind(above)).is_none_or(|(a, b)| a == b) => {
                Item { line: self.line, node: Node::Table(laid_together(below, above)) }
            }
            _ => over.clone(),
        }
    }
}

/// What the key `kind` of a table says.
fn kind(entries: &[Entry]) -> Option<&str> {
    entries.iter().find(|entry| entry.key == "kind").and_then(|entry| match &entry.item.node {
        Node::Text(kind) => Some(kind.as_str()),
        _ => None,
    })
}

/// The keys of two tables. Those of the upper one come last: of a parameter that is written in two ways, as `"a.b"` and
/// as `a.b`, the last stands.
fn laid_together(below: &[Entry], above: &[Entry]) -> Vec<Entry> {
    let ours: BTreeMap<&str, &Entry> = below.iter().map(|entry| (entry.key.as_str(), entry)).collect();
    let spellings = above.iter().flat_map(|entry| [Some(entry.key.as_str()), other_name(&entry.key)]);
    let theirs: BTreeSet<&str> = spellings.flatten().collect();
    let kept = below.iter().filter(|entry| !theirs.contains(entry.key.as_str())).cloned();
    let laid = above.iter().map(|entry| match ours.get(entry.key.as_str()) {
        Some(below) => Entry { item: below.item.under(&entry.item), ..entry.clone() },
        None => entry.clone(),
    });
    kept.chain(laid).collect()
}

impl Node {
    /// The value as an error shows it: `"a"`, `3`, `a list`.
    pub fn describe(&self) -> String {
        match self {
            Node::Text(text) => quoted(text),
            Node::Integer(number) | Node::Float(number) => shortened(number),
            Node::Flag(flag) => flag.to_string(),
            Node::Date(date) => format!("the date {date}"),
            Node::List(_) => "a list".to_owned(),
            Node::Table(_) => "a table".to_owned(),
        }
    }
}

/// Where the lines of a text begin.
struct Lines {
    file: u32,
    starts: Vec<usize>,
}

impl Lines {
    fn of(text: &str, file: u32) -> Lines {
        let breaks = text.bytes().enumerate().filter(|(_, byte)| *byte == b'\n').map(|(at, _)| at + 1);
        Lines { file, starts: std::iter::once(0).chain(breaks).collect() }
    }

    /// The line of a byte offset.
    fn line(&self, offset: usize) -> Line {
        Line { file: self.file, ..Line::from(self.at(offset)) }
    }

    /// The number of a byte offset's line, from 1.
    fn at(&self, offset: usize) -> usize {
        self.starts.partition_point(|start| *start <= offset)
    }

    fn table(&self, table: DeTable<'_>) -> Node {
        let mut entries: Vec<(usize, Entry)> = table
            .into_iter()
            .map(|(key, value)| {
                let start = key.span().start;
                let item = self.item(value.span().start, value.into_inner());
                (start, Entry { line: self.line(start), key: key.into_inner().into_owned(), item })
            })
            .collect();
        entries.sort_by_key(|(start, _)| *start);
        Node::Table(entries.into_iter().map(|(_, entry)| entry).collect())
    }

    fn item(&self, start: usize, value: DeValue<'_>) -> Item {
        let node = match value {
            DeValue::String(text) => Node::Text(text.into_owned()),
            DeValue::Integer(number) => Node::Integer(decimal(number.as_str(), number.radix())),
            DeValue::Float(number) => Node::Float(number.as_str().to_owned()),
            DeValue::Boolean(flag) => Node::Flag(flag),
            DeValue::Datetime(date) => Node::Date(date.to_string()),
            DeValue::Array(items) => Node::List(
                items
                    .into_iter()
                    .map(|item| {
                        let start = item.span().start;
                        self.item(start, item.into_inner())
                    })
                    .collect(),
            ),
            DeValue::Table(table) => self.table(table),
        };
        Item { line: self.line(start), node }
    }
}

/// An integer's digits in base ten; what does not fit stays as it was written, and is refused later as out of range.
fn decimal(digits: &str, radix: u32) -> String {
    if radix == 10 {
        return digits.strip_prefix('+').unwrap_or(digits).to_owned();
    }
    u64::from_str_radix(digits, radix).map_or_else(|_| digits.to_owned(), |number| number.to_string())
}
