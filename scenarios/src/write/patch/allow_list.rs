//! Keeps the user's secrets out of the patch directory, with the allow-list of `ekssim snapshot` ([`crate::write::redact`]).
//!
//! The directory's copy of the user's manifests has only the values that the importer needs. A patch may repeat a value
//! from the manifests only if that copy has the value too.

use crate::tables::manifests::Manifests;
use crate::tables::manifests::value::Value;
use crate::write::redact::{REDACTED, Redactor, is_boolean_or_numeric, redact_config_map, redact_probe_or_hook};
use serde_json::Value as Json;

/// The fields below which every scalar is a string, even if it is not quoted.
const STRING_FIELDS: [&str; 5] = ["annotations", "args", "command", "data", "env"];

/// Returns each object reduced to its allow-listed fields, in the order of `manifests`.
pub(super) fn allowed_objects(manifests: &Manifests) -> Vec<Value> {
    let objects = || manifests.objects.iter().map(|manifest| &manifest.object);
    let mut redactor = Redactor::default();
    for object in objects().filter(|object| ["Service", "ConfigMap"].contains(&object.kind())) {
        redactor.add_address_source(&to_json(object, false));
    }
    let mut allowed: Vec<Value> = objects().map(|object| allowed_part(object, &mut redactor)).collect();
    // A second pass is needed, because the ConfigMaps that controllers use are known only after all workloads have been
    // redacted.
    for (object, allowed) in objects().zip(&mut allowed).filter(|(object, _)| object.kind() == "ConfigMap") {
        if redactor.controller_config_maps().contains(&(object.namespace().to_owned(), object.name().to_owned())) {
            *allowed = from_json(&redact_config_map(&to_json(object, false)), object);
        }
    }
    allowed
}

pub(super) fn allowed_part(object: &Value, redactor: &mut Redactor) -> Value {
    let mut json = to_json(object, false);
    redactor.redact_and_trim(&mut json);
    from_json(&json, object)
}

/// Whether a probe or lifecycle hook handler has only allow-listed values, such as `{tcpSocket: {port: 80}}`.
pub(super) fn allows_handler(handler: &Value) -> bool {
    let original = to_json(handler, false);
    let mut allowed = original.clone();
    redact_probe_or_hook(&mut allowed);
    allowed == original
}

/// Whether `patch`, which turns `before` into `after`, repeats a value that is not on the allow-list. This can happen
/// because a patch replaces most lists as a whole.
pub(super) fn repeats_redacted_value(before: &Value, after: &Value, patch: &Value) -> bool {
    let mut replaced = Vec::new();
    add_replaced_strings(before, after, &mut replaced);
    let written = strings_of(patch);
    replaced.retain(|text| written.contains(text));
    if replaced.is_empty() {
        return false;
    }
    let allowed = allowed_part(before, &mut Redactor::default());
    let allowed = strings_of(&allowed);
    replaced.iter().any(|text| !allowed.contains(text))
}

fn add_replaced_strings<'v>(before: &'v Value, after: &Value, found: &mut Vec<&'v str>) {
    match (before, after) {
        _ if before == after => {}
        (Value::Map(old), _) => {
            for (key, old) in old {
                match (old, after.get(key)) {
                    (Value::List(old), Value::List(new)) if super::kustomize::is_merged_by_name(key) => {
                        old.iter().zip(new).for_each(|(old, new)| add_replaced_strings(old, new, found));
                    }
                    (_, new) => add_replaced_strings(old, new, found),
                }
            }
        }
        (Value::List(_), _) => found.extend(strings_of(before)),
        _ => {}
    }
}

/// Returns the number of strings in `object` that are missing from its redacted copy, `allowed`.
pub(super) fn omitted_string_count(object: &Value, allowed: &Value) -> usize {
    let allowed = strings_of(allowed);
    strings_of(object).iter().filter(|text| !allowed.contains(text)).count()
}

/// Returns the scalars in a value, except numbers and Booleans.
fn strings_of(value: &Value) -> Vec<&str> {
    match value {
        Value::List(items) => items.iter().flat_map(strings_of).collect(),
        Value::Map(entries) => entries.iter().flat_map(|(_, value)| strings_of(value)).collect(),
        _ => Some(value.text()).filter(|text| !text.is_empty() && !is_boolean_or_numeric(text)).into_iter().collect(),
    }
}

/// Adds placeholders to `allowed` for the omitted fields that the patch from `before` to `after` needs. A JSON patch
/// fails if its path does not exist.
pub(super) fn add_patched_paths(before: &Value, after: &Value, allowed: &mut Value) {
    match (before, after) {
        _ if before == after => {}
        (Value::Map(old), Value::Map(_)) => {
            if !allowed.exists() {
                *allowed = Value::Map(Vec::new());
            }
            for (key, old) in old.iter().filter(|(key, old)| old.exists() && old != after.get(key)) {
                add_patched_paths(old, after.get(key), allowed.get_or_insert_path(&[key]));
            }
        }
        (Value::List(old), Value::List(new)) if old.len() == new.len() && !old.is_empty() => {
            let items = allowed.list_mut(&[]);
            items.resize(old.len(), Value::Map(Vec::new()));
            old.iter().zip(new).zip(items).for_each(|((old, new), item)| add_patched_paths(old, new, item));
        }
        _ if !allowed.exists() => *allowed = REDACTED.into(),
        _ => {}
    }
}

fn to_json(value: &Value, is_string: bool) -> Json {
    match value {
        Value::Null => Json::Null,
        Value::UnquotedScalar(text) if !is_string => match text.to_ascii_lowercase().as_str() {
            "true" | "yes" | "on" => true.into(),
            "false" | "no" | "off" => false.into(),
            _ => text.parse().map_or_else(|_| text.as_str().into(), Json::Number),
        },
        Value::Text(text) | Value::UnquotedScalar(text) => text.as_str().into(),
        Value::List(items) => items.iter().map(|item| to_json(item, is_string)).collect(),
        Value::Map(entries) => {
            let entry = |(key, value): &(String, Value)| {
                (key.clone(), to_json(value, is_string || STRING_FIELDS.contains(&key.as_str())))
            };
            Json::Object(entries.iter().map(entry).collect())
        }
    }
}

/// Converts `json`, the redacted copy of `original`, back to a YAML value. Restores the original key order and the
/// original spelling of scalars.
fn from_json(json: &Json, original: &Value) -> Value {
    match json {
        Json::Null => Value::Null,
        Json::Array(items) => {
            let originals = Some(original.items()).filter(|all| all.len() == items.len()).unwrap_or_default();
            let item = |(index, item)| from_json(item, originals.get(index).unwrap_or(&Value::Null));
            items.iter().enumerate().map(item).collect()
        }
        Json::Object(fields) => {
            let known = original.entries().iter().map(|(key, _)| key);
            let added = fields.keys().filter(|key| original.entries().iter().all(|(known, _)| known != *key));
            let entry = |key: &String| {
                let value = from_json(fields.get(key)?, original.get(key));
                value.exists().then(|| (key.clone(), with_merge_keys(key, value, original.get(key))))
            };
            Value::Map(known.chain(added).filter_map(entry).collect())
        }
        _ if [false, true].into_iter().any(|is_string| to_json(original, is_string) == *json) => original.clone(),
        Json::String(text) => Value::Text(text.clone()),
        _ => Value::UnquotedScalar(json.to_string()),
    }
}

/// Gives each volume and container port its strategic merge key (`name` or `containerPort`). When Kustomize patches an
/// object, it drops the list items that lack their merge key.
fn with_merge_keys(field: &str, mut value: Value, original: &Value) -> Value {
    if let Value::List(items) = &mut value {
        for (index, (item, original)) in items.iter_mut().zip(original.items()).enumerate() {
            let port = original.get("containerPort");
            match field {
                "volumes" if !item.get("name").exists() => {
                    item.set(&["name"], Value::Text(format!("{REDACTED}-{index}")));
                }
                "ports" if is_boolean_or_numeric(port.text()) => item.set(&["containerPort"], port.clone()),
                _ => {}
            }
        }
    }
    value
}
