//! The stored form of a plan, in which each variant holds only the fields that differ from the base scenario.

use serde::de::Error as _;
use serde::ser::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value};
use sim_eks::Plan;

type JsonObject = Map<String, Value>;

/// Serializes a plan. A variant's field is omitted if it has the same value as in the base scenario.
pub fn serialize<S: Serializer>(plan: &Plan, serializer: S) -> Result<S::Ok, S::Error> {
    if plan.variants.is_empty() {
        return plan.serialize(serializer);
    }
    let full_plan = serde_json::to_value(plan).map_err(S::Error::custom)?;
    transform_variants(full_plan, remove_inherited_fields).serialize(serializer)
}

/// Deserializes a plan, and fills in the fields that each variant inherits from the base scenario.
pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Plan, D::Error> {
    let stored = Value::deserialize(deserializer)?;
    serde_json::from_value(transform_variants(stored, restore_inherited_fields)).map_err(D::Error::custom)
}

/// Calls `change` for each variant, with the base scenario's fields and the variant's fields.
fn transform_variants(mut plan: Value, change: fn(&JsonObject, &mut JsonObject)) -> Value {
    let Some(scenario) = plan.as_object_mut() else { return plan };
    let Some(mut variants) = scenario.remove("variants") else { return plan };
    let variant_plan =
        variants.as_array_mut().into_iter().flatten().filter_map(|variant| variant.get_mut("plan")?.as_object_mut());
    variant_plan.for_each(|variant_plan| change(scenario, variant_plan));
    scenario.insert("variants".to_owned(), variants);
    plan
}

/// Removes the variant's fields that equal the base scenario's. A field that only the base scenario has is set to
/// `null` in the variant.
fn remove_inherited_fields(scenario: &JsonObject, variant: &mut JsonObject) {
    for (key, value) in scenario {
        match variant.get(key) {
            None => drop(variant.insert(key.clone(), Value::Null)),
            Some(variant_value) if variant_value == value => drop(variant.remove(key)),
            Some(_) => {}
        }
    }
}

/// Restores the variant's fields from the base scenario, reversing [`remove_inherited_fields`].
fn restore_inherited_fields(scenario: &JsonObject, variant: &mut JsonObject) {
    for (key, value) in scenario {
        match variant.get(key) {
            None => drop(variant.insert(key.clone(), value.clone())),
            Some(Value::Null) => drop(variant.remove(key)),
            Some(_) => {}
        }
    }
}
