//! Builds a table of a scenario, key by key.

use super::format::{IfAbsent, SCENARIO, TableSchema, ValueType};
use super::tree::{Entry, Item, Line, Node};
use sim_kernel::CompactSort;

/// A TOML table of a scenario that is being built. Each key records the input line that its value came from.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Table {
    line: Line,
    entries: Vec<Entry>,
}

impl Table {
    /// Creates an empty table. `line` is the position of the input object that the table describes.
    pub fn new(line: Line) -> Table {
        Table { line, entries: Vec::new() }
    }

    /// Sets a key. A key that is already set keeps its value, because TOML allows each key only once.
    pub fn set(&mut self, key: &str, line: Line, node: Node) -> &mut Self {
        if self.has(key) {
            return self;
        }
        self.entries.push(Entry { key: key.to_owned(), line, item: Item { line, node } });
        self
    }

    /// Sets a key to a string.
    pub fn set_text(&mut self, key: &str, line: Line, text: impl Into<String>) -> &mut Self {
        self.set(key, line, Node::Text(text.into()))
    }

    /// Sets a key to an integer.
    pub fn set_integer(&mut self, key: &str, line: Line, count: u64) -> &mut Self {
        self.set(key, line, Node::Integer(count.to_string()))
    }

    /// Sets a key to true or false.
    pub fn set_flag(&mut self, key: &str, line: Line, flag: bool) -> &mut Self {
        self.set(key, line, Node::Flag(flag))
    }

    /// Sets a key to a list of strings. Does nothing if the list is empty.
    pub fn set_text_list(&mut self, key: &str, line: Line, texts: impl IntoIterator<Item = String>) -> &mut Self {
        let items: Vec<Item> = texts.into_iter().map(|text| Item { line, node: Node::Text(text) }).collect();
        if items.is_empty() { self } else { self.set(key, line, Node::List(items)) }
    }

    /// Sets a key to a table of strings. Does nothing if `texts` is empty.
    pub fn set_text_map(
        &mut self,
        key: &str,
        line: Line,
        texts: impl IntoIterator<Item = (String, String)>,
    ) -> &mut Self {
        let mut map = Table::new(line);
        texts.into_iter().for_each(|(name, text)| _ = map.set_text(&name, line, text));
        if map.entries.is_empty() { self } else { self.set(key, line, Node::Table(map.entries)) }
    }

    /// Sets a key to a list of tables. Does nothing if the list is empty.
    pub fn set_table_list(&mut self, key: &str, line: Line, tables: impl IntoIterator<Item = Table>) -> &mut Self {
        let items: Vec<Item> = tables.into_iter().map(Item::from).collect();
        if items.is_empty() { self } else { self.set(key, line, Node::List(items)) }
    }

    /// Sets a key to a subtable. Does nothing if the subtable is empty.
    pub fn set_subtable(&mut self, key: &str, table: Table) -> &mut Self {
        if table.entries.is_empty() { self } else { self.set(key, table.line, Node::Table(table.entries)) }
    }

    /// Returns the table's source line.
    pub fn line(&self) -> Line {
        self.line
    }

    /// Returns the table with its source line set to `line`.
    pub fn with_line(self, line: Line) -> Table {
        Table { line, ..self }
    }

    /// Removes a key, if it is set.
    pub fn remove(&mut self, key: &str) {
        self.entries.retain(|entry| entry.key != key);
    }

    /// Whether a key is set.
    pub fn has(&self, key: &str) -> bool {
        self.entries.iter().any(|entry| entry.key == key)
    }

    /// Returns the value of a key.
    pub fn get(&self, key: &str) -> Option<&Item> {
        self.entries.iter().find(|entry| entry.key == key).map(|entry| &entry.item)
    }

    /// Sets `name` to `text` in the subtable under `key`. Creates the subtable if necessary.
    pub fn set_in_subtable(&mut self, key: &str, name: &str, line: Line, text: &str) {
        if !self.has(key) {
            self.set(key, line, Node::Table(Vec::new()));
        }
        let found = self.entries.iter_mut().find(|entry| entry.key == key);
        if let Some(Node::Table(entries)) = found.map(|entry| &mut entry.item.node) {
            entries.retain(|entry| entry.key != name);
            entries.push(Entry { key: name.to_owned(), line, item: Item { line, node: Node::Text(text.to_owned()) } });
        }
    }

    /// Appends a string to the list under `key`.
    pub fn append_to_text_list(&mut self, key: &str, line: Line, text: impl Into<String>) -> &mut Self {
        let added = Item { line, node: Node::Text(text.into()) };
        match self.entries.iter_mut().find(|entry| entry.key == key) {
            Some(Entry { item: Item { node: Node::List(items), .. }, .. }) => items.push(added),
            _ => _ = self.set(key, line, Node::List(vec![added])),
        }
        self
    }

    /// Normalizes the table for use as an entry of a scenario list such as `jobs`. The keys are sorted in the order of
    /// the format declaration, and keys with default values are dropped.
    ///
    /// Keys that the format does not declare are removed from the table and returned separately.
    pub fn normalize_for_list(self, list: &str) -> (Table, Vec<Entry>) {
        let schema = schema_of_list(list);
        let position = |entry: &Entry| schema.key_names().position(|name| name == entry.key);
        let (mut entries, undeclared): (Vec<Entry>, Vec<Entry>) =
            self.entries.into_iter().partition(|entry| position(entry).is_some());
        entries.retain(|entry| ALWAYS_WRITTEN_KEYS.contains(&entry.key.as_str()) || !is_default(schema, entry));
        entries.compact_sort_by_key(position);
        (Table { line: self.line, entries }, undeclared)
    }

    /// Whether another table has the same content, ignoring source lines.
    pub fn has_same_content(&self, other: &Table) -> bool {
        have_same_entries(&self.entries, &other.entries)
    }
}

/// The workload keys that are written even with their default value, because users expect to see them.
const ALWAYS_WRITTEN_KEYS: [&str; 4] = ["name", "replicas", "cpu", "memory"];

/// Returns the schema of the tables under the top-level scenario key `list`.
fn schema_of_list(list: &str) -> &'static TableSchema {
    let key = SCENARIO.keys.iter().find(|key| key.name == list).expect("a key of the scenario");
    match key.kind {
        ValueType::Tables(schema) | ValueType::Table(schema) => schema,
        _ => unreachable!("{list} is a table of the format, or a list of them"),
    }
}

fn is_default(schema: &TableSchema, entry: &Entry) -> bool {
    let key = schema.keys.iter().find(|key| key.name == entry.key);
    let default = key.and_then(|key| if let IfAbsent::Default(text) = key.if_absent { Some(text) } else { None });
    match &entry.item.node {
        Node::Text(text) | Node::Integer(text) | Node::Float(text) => default == Some(text),
        Node::Flag(flag) => default == Some(if *flag { "true" } else { "false" }),
        _ => false,
    }
}

fn have_same_entries(these: &[Entry], those: &[Entry]) -> bool {
    let pairs = || these.iter().zip(those);
    these.len() == those.len() && pairs().all(|(a, b)| a.key == b.key && is_same_value(&a.item.node, &b.item.node))
}

pub(super) fn is_same_value(this: &Node, that: &Node) -> bool {
    match (this, that) {
        (Node::Table(these), Node::Table(those)) => have_same_entries(these, those),
        (Node::List(these), Node::List(those)) => {
            these.len() == those.len() && these.iter().zip(those).all(|(a, b)| is_same_value(&a.node, &b.node))
        }
        _ => this == that,
    }
}

impl From<Table> for Item {
    fn from(table: Table) -> Item {
        Item { line: table.line, node: Node::Table(table.entries) }
    }
}
