//! Shrinks a JSON schema by moving each repeated subschema to `$defs`.
//!
//! Variants repeat most of a scenario, and every fault repeats the common keys. A reference replaces only an exact
//! copy and has no sibling keywords, so the result accepts the same files and shows the same descriptions.

use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

/// The length of the shortest JSON text that is worth a reference.
const SHARED_BYTES_MIN: usize = 80;

/// Returns `schema` with a `$ref` in place of every subschema that occurs more than once.
pub(super) fn with_shared_definitions(mut schema: Value) -> Value {
    let mut definitions = Definitions::default();
    definitions.count_within(&mut schema);
    definitions.share_within(&mut schema, "scenario");
    schema["$defs"] = Value::Object(definitions.by_name);
    schema
}

#[derive(Default)]
struct Definitions {
    /// The occurrences of each subschema, by its JSON text. Those inside a repeated subschema count once.
    counts: BTreeMap<String, usize>,
    /// The name of each shared subschema, by its JSON text.
    names: BTreeMap<String, String>,
    by_name: Map<String, Value>,
}

impl Definitions {
    fn count_within(&mut self, schema: &mut Value) {
        for (_, subschema) in subschemas(schema) {
            let count = self.counts.entry(subschema.to_string()).or_default();
            *count += 1;
            if *count == 1 {
                self.count_within(subschema);
            }
        }
    }

    /// Replaces the repeated subschemas of `schema`, which describes the key `own_key`.
    fn share_within(&mut self, schema: &mut Value, own_key: &str) {
        for (key, subschema) in subschemas(schema) {
            let (key, text) = (key.unwrap_or(own_key), subschema.to_string());
            if text.len() < SHARED_BYTES_MIN || self.counts[&text] == 1 {
                self.share_within(subschema, key);
                continue;
            }
            let name = self.names.get(&text).cloned().unwrap_or_else(|| self.define(key, subschema.take(), text));
            *subschema = json!({ "$ref": format!("#/$defs/{name}") });
        }
    }

    /// Adds a definition that is named after its key, and returns the name.
    fn define(&mut self, key: &str, mut schema: Value, text: String) -> String {
        self.share_within(&mut schema, key);
        let mut name = key.to_owned();
        let mut number = 1;
        while self.by_name.contains_key(&name) {
            number += 1;
            name = format!("{key}-{number}");
        }
        self.by_name.insert(name.clone(), schema);
        self.names.insert(text, name.clone());
        name
    }
}

/// Returns the direct subschemas of `schema`. One that describes a property comes with the property's name.
fn subschemas(schema: &mut Value) -> Vec<(Option<&str>, &mut Value)> {
    let mut found = Vec::new();
    for (keyword, value) in schema.as_object_mut().into_iter().flatten() {
        match (keyword.as_str(), value) {
            ("properties", Value::Object(all)) => found.extend(all.iter_mut().map(|(key, it)| (Some(&**key), it))),
            ("patternProperties", Value::Object(all)) => found.extend(all.values_mut().map(|it| (None, it))),
            ("anyOf" | "allOf", Value::Array(all)) => found.extend(all.iter_mut().map(|it| (None, it))),
            ("items" | "additionalProperties", only) => found.push((None, only)),
            _ => {}
        }
    }
    found
}
