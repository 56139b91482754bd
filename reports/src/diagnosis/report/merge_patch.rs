//! JSON merge patches (RFC 7386). `record.json` uses them to store only the differences between a variant's objects and
//! the base plan's.

use serde_json::{Map, Value};

/// Returns the patch that turns `base` into `other`.
pub(super) fn diff(base: &Value, other: Value) -> Value {
    let (base, other) = match (base, other) {
        (Value::Object(base), Value::Object(other)) => (base, other),
        (_, other) => return other,
    };
    let removed = base.keys().filter(|key| !other.contains_key(*key));
    let mut patch: Map<String, Value> = removed.map(|key| (key.clone(), Value::Null)).collect();
    for (key, value) in other {
        let before = base.get(&key).unwrap_or(&Value::Null);
        if *before != value {
            patch.insert(key, diff(before, value));
        }
    }
    Value::Object(patch)
}

/// Applies `patch` to `base`.
pub(super) fn apply(base: Value, patch: Value) -> Value {
    let (mut base, patch) = match (base, patch) {
        (Value::Object(base), Value::Object(patch)) => (base, patch),
        (_, patch) => return patch,
    };
    for (key, change) in patch {
        let before = base.remove(&key).unwrap_or(Value::Null);
        if !change.is_null() {
            base.insert(key, apply(before, change));
        }
    }
    Value::Object(base)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn diff_contains_only_changes_and_applying_it_reproduces_the_variant() {
        let base = json!({ "workloads": { "a": { "x": 1 }, "b": { "x": 2 } }, "nodes": [1, 2], "pods": [3] });
        let other = json!({ "workloads": { "a": { "x": 1 }, "b": { "x": 3 }, "c": {} }, "nodes": [1, 2] });
        let patch = diff(&base, other.clone());
        assert_eq!(patch, json!({ "workloads": { "b": { "x": 3 }, "c": {} }, "pods": null }));
        assert_eq!(apply(base, patch), other);
    }
}
