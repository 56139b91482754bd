//! Reads the fields of an object by their paths.

use crate::text::problem::{InputError, expected_found_message};
use crate::text::source::parse_time;
use crate::text::yaml::{Node, Value};
use std::path::Path;

/// An object, or a part of one, and the file that it comes from.
#[derive(Clone, Copy)]
pub(super) struct Fields<'a> {
    pub path: &'a Path,
    pub node: &'a Node,
}

impl<'a> Fields<'a> {
    /// Returns the value of a field such as `metadata.name`.
    pub fn at(self, field: &str) -> Option<Fields<'a>> {
        let node = field.split('.').try_fold(self.node, |node, key| node.peek(key))?;
        Some(Fields { node, ..self })
    }

    pub fn text(self, field: &str) -> Option<&'a str> {
        self.at(field)?.node.text()
    }

    /// Returns the items of a list, or the values of a mapping.
    pub fn items(self, field: &str) -> Vec<Fields<'a>> {
        match self.at(field).map(|found| &found.node.value) {
            Some(Value::List(items)) => items.iter().map(|node| Fields { node, ..self }).collect(),
            Some(Value::Map(entries)) => entries.iter().map(|entry| Fields { node: &entry.node, ..self }).collect(),
            _ => Vec::new(),
        }
    }

    /// Returns the time in the first of `fields` that is present, in seconds since 1970. Version 1 of the AWS CLI
    /// prints some times as Unix timestamps.
    pub fn time(self, fields: &[&str]) -> Result<Option<f64>, InputError> {
        let Some((field, found)) = fields.iter().find_map(|field| Some((*field, self.at(field)?))) else {
            return Ok(None);
        };
        let text = found.node.text().unwrap_or_default();
        let number = text.parse::<f64>().ok().filter(|seconds| (1e9..3e9).contains(seconds));
        match number.or_else(|| parse_time(text).map(|seconds| seconds as f64)) {
            Some(seconds) => Ok(Some(seconds)),
            None => {
                let problem =
                    expected_found_message("a time such as 2026-03-01T12:00:00Z", found.node.describe_value());
                Err(InputError::new(self.path, found.node.line, field, problem))
            }
        }
    }
}
