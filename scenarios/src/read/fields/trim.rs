//! Trims an object to the fields that an import uses.

use super::MappingSchema;
use super::ignored_fields::has_skipped_containers;
use crate::read::files::drop_bulky_and_secret_fields;
use crate::tables::diagnostics::Impact;
use crate::text::yaml::{Entry, Node, ReadStatus, Value};
use serde_json::Value as Json;

/// Removes the fields that `import` neither reads nor reports. That function returns whether it knows the object.
pub(crate) fn trim_unread(object: &mut Json, import: impl FnOnce(&Node) -> bool) {
    drop_image_digests(object);
    let mut node = json_to_node(object);
    drop_bulky_and_secret_fields(&mut node);
    let is_supported = import(&node);
    for key in ["apiVersion", "kind"] {
        node.get(key);
    }
    if let Some(metadata) = node.get("metadata") {
        for key in ["name", "namespace"] {
            metadata.node.get(key);
        }
    }
    let schema = if is_supported && !has_skipped_containers(&node) {
        MappingSchema::of_object(&node)
    } else {
        schema_that_reports_nothing()
    };
    retain_needed_fields(object, &node, schema);
}

/// Removes the digests of the images in a Node's status that also have a tag, by which the importer knows them.
fn drop_image_digests(object: &mut Json) {
    let images = object.pointer_mut("/status/images").and_then(Json::as_array_mut);
    for names in images.into_iter().flatten().filter_map(|image| image.get_mut("names")?.as_array_mut()) {
        let is_tag = |name: &Json| name.as_str().is_some_and(|name| !name.contains('@'));
        if names.iter().any(is_tag) {
            names.retain(is_tag);
        }
    }
}

fn schema_that_reports_nothing() -> MappingSchema {
    MappingSchema { fields: None, inherited_impact: Impact::Ignore, is_root: false }
}

pub(crate) fn json_to_node(json: &Json) -> Node {
    let value = match json {
        Json::String(text) => Value::Scalar { text: text.clone(), plain: false },
        Json::Array(items) => Value::List(items.iter().map(json_to_node).collect()),
        Json::Object(map) => Value::Map(
            map.iter().map(|(key, value)| Entry { key: key.clone(), line: 1, node: json_to_node(value) }).collect(),
        ),
        other => Value::Scalar { text: other.to_string(), plain: true },
    };
    Node::new(1, value)
}

/// Removes the unneeded fields from `json`. `node` is a copy of `json` in which the importer has marked the values that
/// it read.
fn retain_needed_fields(json: &mut Json, node: &Node, schema: MappingSchema) {
    let schema = if node.read_status() == ReadStatus::Skipped { schema_that_reports_nothing() } else { schema };
    match (json, &node.value) {
        (Json::Array(items), Value::List(nodes)) => {
            items.iter_mut().zip(nodes).for_each(|(item, node)| retain_needed_fields(item, node, schema));
        }
        (Json::Object(map), Value::Map(_)) => map.retain(|key, value| {
            let Some(child) = node.peek(key) else { return false };
            let field = schema.field(key);
            let is_reported = field.is_none_or(|field| field.impact != Impact::Ignore && !field.is_default(child));
            let is_read = child.read_status() != ReadStatus::Unread;
            match field {
                _ if !is_read && !is_reported => return false,
                Some(field) if is_read || field.type_name.is_some() => {
                    retain_needed_fields(value, child, MappingSchema::of_field(field))
                }
                _ => redact(value),
            }
            true
        }),
        _ => {}
    }
}

/// Replaces all strings in `json` with `redacted`. Used for fields that are kept only so that an import can report that
/// it ignores them. Their strings may hold secrets, for example in EC2 user data.
fn redact(json: &mut Json) {
    match json {
        Json::String(text) => *text = "redacted".to_owned(),
        Json::Array(items) => items.iter_mut().for_each(redact),
        Json::Object(map) => map.values_mut().for_each(redact),
        _ => {}
    }
}
