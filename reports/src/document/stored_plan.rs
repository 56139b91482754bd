//! The stored form of a plan, in which each variant holds only the fields that differ from the base scenario.

use serde::de::Error as _;
use serde::ser::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value};
use sim_eks::Plan;

/// A JSON object.
type Fields = Map<String, Value>;

/// Serializes a plan.
pub fn serialize<S: Serializer>(plan: &Plan, serializer: S) -> Result<S::Ok, S::Error> {
    if plan.variants.is_empty() {
        return plan.serialize(serializer);
    }
    let whole = serde_json::to_value(plan).map_err(S::Error::custom)?;
    each_variant(whole, remove_inherited).serialize(serializer)
}

/// Deserializes a plan.
pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Plan, D::Error> {
    let stored = Value::deserialize(deserializer)?;
    serde_json::from_value(each_variant(stored, restore_inherited)).map_err(D::Error::custom)
}

/// Applies `change` to each variant's plan, passing it the base scenario's fields.
fn each_variant(mut plan: Value, change: fn(&Fields, &mut Fields)) -> Value {
    let Some(scenario) = plan.as_object_mut() else { return plan };
    let Some(mut variants) = scenario.remove("variants") else { return plan };
    let variant_plan =
        variants.as_array_mut().into_iter().flatten().filter_map(|variant| variant.get_mut("plan")?.as_object_mut());
    variant_plan.for_each(|variant_plan| change(scenario, variant_plan));
    scenario.insert("variants".to_owned(), variants);
    plan
}

/// Removes the fields that equal the scenario's. A field that only the scenario has becomes `null`.
fn remove_inherited(scenario: &Fields, variant: &mut Fields) {
    for (key, value) in scenario {
        match variant.get(key) {
            None => drop(variant.insert(key.clone(), Value::Null)),
            Some(variant_value) if variant_value == value => drop(variant.remove(key)),
            Some(_) => {}
        }
    }
}

/// Reverses [`remove_inherited`].
fn restore_inherited(scenario: &Fields, variant: &mut Fields) {
    for (key, value) in scenario {
        match variant.get(key) {
            None => drop(variant.insert(key.clone(), value.clone())),
            Some(Value::Null) => drop(variant.remove(key)),
            Some(_) => {}
        }
    }
}
