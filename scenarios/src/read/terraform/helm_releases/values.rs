//! The values of a Helm release: its `values` documents merged in order, then its `set` blocks.

use super::super::resources::{Resource, text_at, value_at};
use crate::text::yaml::{self, Node, parse_fragment};
use serde_json::{Map, Value};
use std::path::Path;

/// The maximum list index and nesting depth in the name of a `set` block.
const SET_PATH_DEPTH_AND_INDEX_MAX: usize = 64;
/// The placeholder for a value that is unknown until apply.
pub(super) const UNKNOWN_PLACEHOLDER: &str = "unknown";
/// The known values of autoscaler settings. They cannot be secrets, so messages may print them.
const PRINTABLE_VALUES: [&str; 13] = [
    "true",
    "false",
    "random",
    "least-waste",
    "least-nodes",
    "most-pods",
    "price",
    "grpc",
    "priority",
    "Respect",
    "Ignore",
    "Strict",
    "BestEffort",
];

pub(super) struct HelmValues {
    root: Value,
    /// Whether every `values` document is known before apply and is valid YAML.
    pub is_fully_known: bool,
}

impl HelmValues {
    pub fn from_release(release: &Resource) -> HelmValues {
        let mut values = HelmValues { root: Value::Null, is_fully_known: !release.is_unknown("values") };
        for document in release.items("values") {
            match document.as_str().and_then(|text| parse_fragment(Path::new(""), text, 0).ok()) {
                Some(read) => read.roots.iter().for_each(|root| merge(&mut values.root, yaml_to_json(root))),
                None => values.is_fully_known = false,
            }
        }
        for set in release.items("set") {
            // A value that is unknown until apply is typically a name or an ARN. The importer only needs to know that
            // such a value is set, so a placeholder is enough.
            let value = text_at(set, "value").unwrap_or(UNKNOWN_PLACEHOLDER);
            if let Some(target) = text_at(set, "name").and_then(|name| get_or_create_value(&mut values.root, name)) {
                *target = parse_scalar(value);
            }
        }
        values
    }

    pub fn get(&self, path: &str) -> Option<&Value> {
        value_at(&self.root, path)
    }

    pub fn remove(&mut self, path: &str) {
        if let Some(value) = self.root.pointer_mut(&format!("/{}", path.replace('.', "/"))) {
            *value = Value::Null;
        }
    }

    pub fn get_u64(&self, path: &str) -> Option<u64> {
        self.get(path)?.as_u64()
    }
}

/// Formats a setting for messages. Anything but a number, a duration or a known word may be a secret and becomes
/// `(hidden)`.
pub(super) fn format_redacted(value: &Value) -> String {
    let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let is_number = text.len() <= 12 && text.chars().all(|letter| letter.is_ascii_digit() || "-.:hms".contains(letter));
    if is_number || text.split(',').all(|word| PRINTABLE_VALUES.contains(&word)) { text } else { "(hidden)".to_owned() }
}

/// Merges maps key by key, as Helm does. Any other value replaces the old one.
pub(super) fn merge(old: &mut Value, new: Value) {
    match (old, new) {
        (Value::Object(old), Value::Object(new)) => {
            new.into_iter().for_each(|(key, value)| merge(old.entry(key).or_insert(Value::Null), value));
        }
        (old, new) => *old = new,
    }
}

fn yaml_to_json(node: &Node) -> Value {
    match &node.value {
        _ if node.is_null() => Value::Null,
        yaml::Value::Scalar { text, plain: true } => parse_scalar(text),
        yaml::Value::Scalar { text, .. } => text.as_str().into(),
        yaml::Value::List(items) => items.iter().map(yaml_to_json).collect(),
        yaml::Value::Map(entries) => {
            entries.iter().map(|entry| (entry.key.clone(), yaml_to_json(&entry.node))).collect()
        }
    }
}

fn parse_scalar(text: &str) -> Value {
    text.parse::<u64>().map_or_else(|_| text.into(), Value::from)
}

/// Returns the value at a Helm `set` path such as `tolerations[0].key` or `nodeSelector.karpenter\.sh/controller`,
/// creating it if needed.
fn get_or_create_value<'v>(root: &'v mut Value, name: &str) -> Option<&'v mut Value> {
    let name = name.replace("\\.", "\0");
    name.split('.').take(SET_PATH_DEPTH_AND_INDEX_MAX).try_fold(root, |parent, step| {
        let (key, index) = step.strip_suffix(']').and_then(|step| step.split_once('[')).unwrap_or((step, ""));
        if !parent.is_object() {
            *parent = Value::Object(Map::new());
        }
        let value = &mut parent[key.replace('\0', ".")];
        if index.is_empty() {
            return Some(value);
        }
        let index = index.parse::<usize>().ok().filter(|index| *index < SET_PATH_DEPTH_AND_INDEX_MAX)?;
        if !value.is_array() {
            *value = Value::Array(Vec::new());
        }
        let items = value.as_array_mut()?;
        items.resize(items.len().max(index + 1), Value::Null);
        items.get_mut(index)
    })
}
