//! A cursor into a Kubernetes object, with typed accessors and the source position.
//!
//! Every accessor marks its field as read. A field that no accessor reads is later reported as unsupported. An accessor
//! returns `None` for an absent or invalid value. An invalid value also makes the import fail after all files are read.

use crate::tables::tree::Line;
use crate::text::yaml::{IntOrPercent, Node};
use sim_kernel::SortedMap;

/// A value within a Kubernetes object, together with the file and line at which its key appears.
#[derive(Clone, Copy, Debug)]
pub(super) struct FieldCursor<'a> {
    file_number: u32,
    line_number: usize,
    pub node: &'a Node,
}

impl<'a> FieldCursor<'a> {
    /// Creates a cursor at the root of an object.
    pub fn new(file: u32, node: &'a Node) -> FieldCursor<'a> {
        FieldCursor { file_number: file, line_number: node.line, node }
    }

    /// Returns the source position.
    pub fn line(self) -> Line {
        Line { file: self.file_number, number: u32::try_from(self.line_number).unwrap_or(u32::MAX) }
    }

    /// Returns the value of a key, or `None` if the key is absent or null.
    pub fn get(self, key: &str) -> Option<FieldCursor<'a>> {
        self.node.get(key).map(|entry| FieldCursor {
            file_number: self.file_number,
            line_number: entry.line,
            node: &entry.node,
        })
    }

    /// Returns the value at a dotted path, such as `spec.template`. For the empty path, returns this cursor.
    pub fn at(self, path: &str) -> Option<FieldCursor<'a>> {
        path.split_terminator('.').try_fold(self, FieldCursor::get)
    }

    /// Reads a quoted or unquoted scalar as a string.
    pub fn text(self, path: &str) -> Option<&'a str> {
        self.at(path)?.node.checked_text()
    }

    /// Reads a non-negative integer.
    pub fn count(self, path: &str) -> Option<u64> {
        self.at(path)?.node.checked_count()
    }

    /// Reads an integer.
    pub fn integer(self, path: &str) -> Option<i64> {
        self.at(path)?.node.checked_integer()
    }

    /// Reads a boolean.
    pub fn flag(self, path: &str) -> Option<bool> {
        self.at(path)?.node.checked_bool()
    }

    /// Whether the boolean at `path` is present and true.
    pub fn is_true(self, path: &str) -> bool {
        self.flag(path) == Some(true)
    }

    /// Reads a Kubernetes quantity in milli-units: millicores, or thousandths of a byte.
    pub fn quantity(self, path: &str) -> Option<u128> {
        self.at(path)?.node.checked_quantity()
    }

    /// Reads a string that must be one of `allowed`.
    pub fn one_of(self, path: &str, allowed: &[&'static str]) -> Option<&'static str> {
        self.at(path)?.node.checked_one_of(allowed)
    }

    /// Reads an integer or a percentage.
    pub fn int_or_percent(self, path: &str) -> Option<IntOrPercent> {
        self.at(path)?.node.checked_int_or_percent()
    }

    /// Marks the value as invalid, so that the import fails with `expected {expected}, found ...`.
    pub fn reject(self, expected: &str) {
        self.node.reject(expected);
    }

    /// Marks all fields within this value as read, so that they are not reported as unsupported.
    pub fn mark_all_read(self) {
        self.node.mark_skipped();
    }

    /// Returns the items of the list at a path, if any.
    pub fn items(self, path: &str) -> impl Iterator<Item = FieldCursor<'a>> + use<'a> {
        let file = self.file_number;
        let items = self.at(path).into_iter().flat_map(|list| list.node.items());
        items.map(move |(_, node)| FieldCursor { file_number: file, line_number: node.line, node })
    }

    /// Returns the non-null entries of a mapping.
    pub fn entries(self) -> impl Iterator<Item = (&'a str, FieldCursor<'a>)> {
        let entries = self.node.entries().iter().filter(|entry| !entry.node.is_null());
        entries.map(move |entry| {
            (
                entry.key.as_str(),
                FieldCursor { file_number: self.file_number, line_number: entry.line, node: &entry.node },
            )
        })
    }

    /// Returns the string map at a path, such as labels.
    pub fn string_map(self, path: &str) -> SortedMap<String, String> {
        let entries = self.at(path).into_iter().flat_map(FieldCursor::entries);
        entries.map(|(key, value)| (key.to_owned(), value.text("").unwrap_or_default().to_owned())).collect()
    }

    /// Whether the value is `{}`, `[]` or `""`.
    pub fn is_empty(self) -> bool {
        self.node.is_empty()
    }
}
