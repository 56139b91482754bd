//! The typed fields of a scenario table, from which the model is resolved.
//!
//! `validation` converts a parsed table to [`Fields`]. `errors` collects what is wrong with it, and `messages` has
//! the wording.

mod errors;
mod messages;
mod validation;

pub(crate) use errors::Errors;
pub(crate) use messages::{type_name, unknown_key_hint, unknown_name_message, unknown_top_level_key_hint};
pub(crate) use validation::{normalize_whitespace, validate_table};

use super::tree::Line;
use crate::text::problem::{expected_found_message, quoted};
use sim_kernel::SimDuration;

/// A validated TOML value, converted to the type that the scenario format declares for the key.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Value {
    Text(String),
    Count(u64),
    Flag(bool),
    Duration(SimDuration),
    Texts(Vec<LocatedText>),
    FlattenedEntries(Vec<FlattenedEntry>),
    Table(Fields),
    Tables(Vec<Fields>),
}

/// A string and its source position.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct LocatedText {
    pub line: Line,
    pub text: String,
}

/// A scalar value from a table with free-form keys, such as `parameters` or `labels`. Nested tables are flattened into
/// dotted paths.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct FlattenedEntry {
    pub line: Line,
    /// The value's key within the table. The keys of nested tables are joined by dots.
    pub path: String,
    /// The value as text.
    pub text: String,
}

/// The valid fields of one table.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Fields {
    /// The source line of the table.
    pub line: Line,
    /// The table's path, such as `cluster.node_groups[0]`. It is empty for the top-level table.
    pub path: String,
    /// The value of the `kind` key if the table is a fault or a change, and otherwise empty.
    pub kind: &'static str,
    values: Vec<(&'static str, Line, Value)>,
    /// Keys that were absent and got their default.
    defaulted_keys: Vec<&'static str>,
    /// Keys that have an invalid value, or are required but missing.
    invalid_keys: Vec<&'static str>,
    /// The keys that the user wrote under their alias instead of their main name, each with that alias. Error messages
    /// show the alias for these keys.
    aliased_keys: Vec<(&'static str, &'static str)>,
    /// The amounts of memory that were rounded up to 1Mi, as Kubernetes quantities.
    tiny_memory: Vec<(&'static str, String)>,
}

macro_rules! getter {
    ($(#[$doc:meta])+ $name:ident, $variant:ident, $type:ty) => {
        $(#[$doc])+
        pub fn $name(&self, key: &str) -> Option<&$type> {
            match self.value(key) {
                Some(Value::$variant(value)) => Some(value),
                _ => None,
            }
        }
    };
}

impl Fields {
    getter! {
        /// Returns the string at `key`.
        text, Text, String
    }
    getter! {
        /// Returns an integer value, or a quantity of CPU (millicores) or memory (MiB).
        count, Count, u64
    }
    getter! {
        /// Returns the boolean at `key`.
        flag, Flag, bool
    }
    getter! {
        /// Returns the duration at `key`.
        duration, Duration, SimDuration
    }
    getter! {
        /// Returns the list of strings at `key`.
        texts, Texts, Vec<LocatedText>
    }
    getter! {
        /// Returns the flattened entries of a table with free-form keys, such as `parameters` or `labels`.
        leaves, FlattenedEntries, Vec<FlattenedEntry>
    }
    getter! {
        /// Returns the subtable at `key`.
        table, Table, Fields
    }
    getter! {
        /// Returns the list of tables at `key`.
        tables, Tables, Vec<Fields>
    }

    /// Parses the string value of `key` as a signed integer. Reports an error if the string is not an integer.
    pub fn integer(&self, key: &str, errors: &mut Errors) -> Option<i32> {
        let text = self.text(key)?;
        let report =
            |_| errors.add(self.line_of(key), self.key_path(key), expected_found_message("an integer", quoted(text)));
        text.parse::<i32>().map_err(report).ok()
    }

    /// Whether the input sets the key, or an error was reported for the key. A key that only has its default value does
    /// not count.
    pub fn has(&self, key: &str) -> bool {
        self.value(key).is_some() && !self.defaulted_keys.contains(&key) || self.invalid_keys.contains(&key)
    }

    /// Returns a copy with only some keys. The others appear to be absent.
    pub fn only(&self, keys: &[&str]) -> Fields {
        let kept = |list: &[&'static str]| list.iter().copied().filter(|key| keys.contains(key)).collect();
        Fields {
            path: self.path.clone(),
            values: self.values.iter().filter(|(key, ..)| keys.contains(key)).cloned().collect(),
            defaulted_keys: kept(&self.defaulted_keys),
            invalid_keys: kept(&self.invalid_keys),
            aliased_keys: self.aliased_keys.iter().filter(|(key, _)| keys.contains(key)).copied().collect(),
            tiny_memory: self.tiny_memory.iter().filter(|(key, _)| keys.contains(key)).cloned().collect(),
            ..*self
        }
    }

    /// Whether the key is invalid, or required but missing. In both cases, an error has already been reported.
    pub fn is_invalid(&self, key: &str) -> bool {
        self.invalid_keys.contains(&key)
    }

    /// Returns the line of a key, or of the table if the key is absent.
    pub fn line_of(&self, key: &str) -> Line {
        self.values.iter().find(|(name, _, _)| *name == key).map_or(self.line, |(_, line, _)| *line)
    }

    /// Returns the full path of a key for error messages, using the name or alias that the user wrote.
    pub fn key_path(&self, key: &str) -> String {
        let key = self.aliased_keys.iter().find(|(name, _)| *name == key).map(|(_, alias)| *alias).unwrap_or(key);
        if self.path.is_empty() { key.to_owned() } else { format!("{}.{key}", self.path) }
    }

    /// Returns each key whose amount of memory was rounded up to 1Mi, with that amount. Those from manifests are left
    /// out, because their reader has checked them.
    pub fn tiny_memory(&self) -> &[(&'static str, String)] {
        &self.tiny_memory
    }

    /// Returns each table directly in this one, also those in lists, with its key.
    pub fn subtables(&self) -> Vec<(&'static str, &Fields)> {
        let mut all = Vec::new();
        for (key, _, value) in &self.values {
            match value {
                Value::Table(table) => all.push((*key, table)),
                Value::Tables(tables) => all.extend(tables.iter().map(|table| (*key, table))),
                _ => {}
            }
        }
        all
    }

    fn value(&self, key: &str) -> Option<&Value> {
        self.values.iter().find(|(name, _, _)| *name == key).map(|(_, _, value)| value)
    }
}
