//! The JSON schema of the scenario format, which `ekssim schema` prints for editors. It is generated from the
//! declarations of the scenario keys and the parameters.

use crate::resolve::scenario::parameter_values::{group_of, parameter_groups};
use crate::tables::format::{COMMON_STEP_KEYS, IfAbsent, Key, SCENARIO, TableSchema, ValueType};
use crate::write::explain::confidence_name;
use serde_json::{Map, Value, json};
use sim_eks::quantity::Tier;
use sim_eks::record::{
    AUTO_MODE_MEASURES, BALANCED_MEASURES, CLIENT_MEASURES, FARGATE_MEASURES, MEASURES, MEMORY_MEASURES,
    REPLICA_MEASURES, SERVICE_MEASURES, WORKLOAD_MEASURES,
};
use sim_eks::{DECLARATIONS, Declaration, measures};
use sim_kernel::SortedSet;

const DURATION_PATTERN: &str = r"^\s*([Pp][0-9DdTtHhMmSs.]+|0|(([0-9]+\.?[0-9]*|\.[0-9]+)\s*[A-Za-zµμ]+\s*)+)$";
const CPU_PATTERN: &str = r"^\s*[0-9.][0-9., ]*([eE][+-]?[0-9]+|[A-Za-z]+)?\s*$";
const MEMORY_PATTERN: &str =
    r"^\s*[0-9.][0-9., ]*([eE][+-]?[0-9]+|[kKMgGtTPE][iI]?[bB]?|m[iI][bB]?|m[bB])\s*$|^\s*(0|[0-9]{7,})\s*$";
const THRESHOLD_PATTERN: &str = r"^\s*(>=|<=|>|<)\s*[0-9.]";

/// Returns the JSON schema of a scenario file, in draft 7, which TOML editors support. The schema rejects unknown keys
/// and wrong types. Only `ekssim check` validates constraints that involve several keys.
pub fn schema() -> Value {
    let mut schema = table_schema(&SCENARIO);
    schema["$schema"] = json!("http://json-schema.org/draft-07/schema#");
    schema["title"] = json!("ekssim scenario");
    schema
}

fn table_schema(definition: &TableSchema) -> Value {
    let properties: Map<String, Value> = definition.keys.iter().flat_map(key_properties).collect();
    let required = definition.keys.iter().filter(|key| matches!(key.if_absent, IfAbsent::Required));
    let (aliased, required): (Vec<&Key>, Vec<&Key>) = required.partition(|key| key.alias.is_some());
    let mut table = json!({
        "type": "object",
        "description": definition.description,
        "properties": properties,
        "required": required.iter().map(|key| key.name).collect::<Vec<_>>(),
        "additionalProperties": false,
    });
    if !aliased.is_empty() {
        let either = |key: &Key| key.name_and_alias().map(|name| json!({ "required": [name] })).collect::<Vec<_>>();
        table["allOf"] = aliased.into_iter().map(|key| json!({ "anyOf": either(key) })).collect();
    }
    table
}

/// Returns the schema properties of a key and its alias.
fn key_properties(key: &Key) -> impl Iterator<Item = (String, Value)> + use<> {
    let alias = key.alias.map(|alias| {
        let mut property = value_schema(&key.kind);
        property["description"] = json!(format!("Alias of `{}`.", key.name));
        (alias.to_owned(), property)
    });
    std::iter::once((key.name.to_owned(), key_schema(key))).chain(alias)
}

fn key_schema(key: &Key) -> Value {
    let mut property = value_schema(&key.kind);
    let description = match key.if_absent {
        IfAbsent::Derived(default) => format!("{} Default: {default}.", key.description),
        IfAbsent::Required | IfAbsent::Default(_) => key.description.to_owned(),
    };
    property["description"] = json!(description);
    if let IfAbsent::Default(text) = key.if_absent {
        property["default"] = match key.kind {
            ValueType::Count(..) | ValueType::Flag | ValueType::Table(_) => {
                serde_json::from_str(text).unwrap_or_else(|_| json!(text))
            }
            _ => json!(text),
        };
    }
    property
}

fn value_schema(kind: &ValueType) -> Value {
    match kind {
        ValueType::Text => json!({ "type": "string", "pattern": r"\S" }),
        ValueType::Count(low, high) => json!({ "type": "integer", "minimum": low, "maximum": high }),
        ValueType::Flag => json!({ "type": "boolean" }),
        ValueType::Duration => json!({ "type": "string", "pattern": DURATION_PATTERN }),
        ValueType::Seconds => {
            json!({ "anyOf": [{ "type": "integer", "minimum": 0 }, { "type": "string", "pattern": DURATION_PATTERN }] })
        }
        ValueType::Cpu => {
            json!({ "anyOf": [{ "type": "number", "minimum": 0 }, { "type": "string", "pattern": CPU_PATTERN }] })
        }
        ValueType::Memory => json!({ "type": "string", "pattern": MEMORY_PATTERN }),
        ValueType::Texts => json!({ "type": "array", "items": { "type": "string", "pattern": r"\S" } }),
        ValueType::Zones => {
            json!({ "anyOf": [value_schema(&ValueType::Texts), value_schema(&ValueType::Count(2, 6))] })
        }
        ValueType::TextMap => json!({ "type": "object", "additionalProperties": { "type": "string" } }),
        ValueType::OneOf(words) => json!({ "type": "string", "enum": words }),
        ValueType::IntegerMap => {
            json!({ "type": "object", "additionalProperties": { "type": "integer", "minimum": 0 } })
        }
        ValueType::Table(definition) => table_schema(definition),
        ValueType::Tables(definition) => json!({ "type": "array", "items": table_schema(definition) }),
        ValueType::TaggedTables(variants) => json!({ "type": "array", "items": tagged_table_schema(variants) }),
        ValueType::FlagOrTable(definition) => json!({ "anyOf": [{ "type": "boolean" }, table_schema(definition)] }),
        ValueType::PathOrTable(definition) => {
            json!({ "anyOf": [{ "type": "string", "pattern": r"\S" }, table_schema(definition)] })
        }
        ValueType::Parameters => parameters_schema(),
        ValueType::Objectives => objectives_schema(""),
    }
}

/// Returns the schema of a table whose allowed keys depend on the value of its `kind` key, such as a fault.
fn tagged_table_schema(variants: &[(&str, &TableSchema)]) -> Value {
    let variant = |(name, definition): &(&str, &TableSchema)| {
        let mut table = table_schema(definition);
        for key in COMMON_STEP_KEYS {
            table["properties"][key.name] = key_schema(key);
        }
        table["properties"]["kind"] =
            json!({ "type": "string", "enum": [name], "description": definition.description });
        table["required"].as_array_mut().expect("`required` is an array").push(json!("kind"));
        table
    };
    json!({ "anyOf": variants.iter().map(variant).collect::<Vec<_>>() })
}

/// Returns whether a metric needs a separate `patternProperties` entry, because none of the fixed lists of metric names
/// in [`objectives_schema`] contains it.
fn needs_pattern_property(name: &str) -> bool {
    let has_own_pattern = ["service.*.busiest_pod", "service.*.downtime", "call.*.ejections"].contains(&name);
    has_own_pattern || ["cpu.", "network.", "dependency."].iter().any(|family| name.starts_with(family))
}

/// Returns the schema of the objectives whose metric names start with `prefix`. The schema accepts a name both as one
/// quoted key (`"api.availability"`) and as nested keys (`api.availability`).
fn objectives_schema(prefix: &str) -> Value {
    let optional =
        || FARGATE_MEASURES.iter().chain(&AUTO_MODE_MEASURES).chain(&MEMORY_MEASURES).chain(&BALANCED_MEASURES);
    let classes = sim_eks::api_op::ClientClass::ALL.map(measures::requests::Requester::Class);
    let of_classes: Vec<String> = classes.into_iter().flat_map(|class| class.metric_names()).collect();
    let suffixes = || {
        MEASURES
            .iter()
            .chain(optional())
            .copied()
            .chain(sim_eks::record::cpu_measures())
            .chain(measures::CAPACITY.iter().map(|row| row.name).filter(|name| !name.contains('*')))
            .map(|name| -> &str { name })
            .chain(of_classes.iter().map(String::as_str))
            .chain(["api.attempt_success"])
            .filter_map(|name| name.strip_prefix(prefix))
    };
    let mut properties = Map::new();
    for rest in suffixes() {
        properties.insert(rest.to_owned(), json!({ "type": "string", "pattern": THRESHOLD_PATTERN }));
    }
    let mut seen = SortedSet::new();
    let firsts = suffixes().filter_map(|rest| rest.split_once('.')).map(|(first, _)| first);
    for first in firsts.filter(|first| seen.insert(*first)) {
        // A metric name such as `api.availability` is also a prefix of other metric names. The value of such a key may
        // be either a threshold or a nested table.
        let nested = objectives_schema(&format!("{prefix}{first}."));
        let both = suffixes().any(|rest| rest == first);
        let threshold = json!({ "type": "string", "pattern": THRESHOLD_PATTERN });
        properties.insert(first.to_owned(), if both { json!({ "anyOf": [threshold, nested] }) } else { nested });
    }
    let mut schema = json!({ "type": "object", "properties": properties, "additionalProperties": false });
    if prefix.is_empty() {
        // These metric names contain a user-defined client or workload name, so they are matched by regular
        // expressions.
        let quoted = |family_name: &str, measures: &[&str]| {
            format!("^{family_name}\\..+\\.({})$", measures.join("|").replace('.', "\\."))
        };
        let threshold = json!({ "type": "string", "pattern": THRESHOLD_PATTERN });
        let request_metrics: Vec<String> =
            sim_eks::record::request_measures().map(|end| end.replace('.', "\\.")).collect();
        schema["patternProperties"] = json!({
            (quoted("client", &CLIENT_MEASURES)): threshold,
            (format!("^(traffic|(traffic|service|call)\\..+)\\.({})$", request_metrics.join("|"))): threshold,
            (quoted("workload", &[&WORKLOAD_MEASURES[..], &SERVICE_MEASURES, &REPLICA_MEASURES].concat())): threshold,
        });
        let rows = measures::all().map(|(_, row)| row).chain(measures::dependency::rows());
        let names = rows.map(|row| row.name).filter(|name| needs_pattern_property(name));
        let names = names.chain(
            measures::requests::rows()
                .map(|row| row.name)
                .filter(|name| name.starts_with("client.") || name.starts_with("traffic.")),
        );
        for name in names.chain(measures::CAPACITY.iter().map(|row| row.name)) {
            let pattern = format!("^{}$", name.replace('.', "\\.").replace('*', ".+"));
            schema["patternProperties"][pattern] = threshold.clone();
        }
        for family in ["client", "traffic", "service", "call", "cpu", "network", "dependency"] {
            schema["properties"][family] = json!({ "type": "object" });
        }
    }
    if prefix == "workload." {
        let threshold = json!({ "type": "string", "pattern": THRESHOLD_PATTERN });
        let workload_metrics: Map<String, Value> = WORKLOAD_MEASURES
            .iter()
            .chain(&SERVICE_MEASURES)
            .map(|measure| ((*measure).to_owned(), threshold.clone()))
            .collect();
        schema["additionalProperties"] =
            json!({ "type": "object", "properties": workload_metrics, "additionalProperties": false });
    }
    schema
}

/// Returns the schema of all parameters, by group.
fn parameters_schema() -> Value {
    let group = |group: &'static str| {
        let members = DECLARATIONS.iter().filter(|declared| group_of(declared.path) == group);
        let names = members.map(|declared| (declared.path[group.len() + 1..].to_owned(), parameter_schema(declared)));
        let properties: Map<String, Value> = names.collect();
        (group.to_owned(), json!({ "type": "object", "properties": properties, "additionalProperties": false }))
    };
    let properties: Map<String, Value> = parameter_groups().into_iter().map(group).collect();
    json!({ "type": "object", "properties": properties, "additionalProperties": false })
}

fn parameter_schema(declared: &Declaration) -> Value {
    let mut schema = match declared.kind {
        "duration" => json!({ "type": "string", "pattern": DURATION_PATTERN }),
        "count" => json!({ "type": "integer", "minimum": 0 }),
        "number" | "number or auto" => json!({ "type": ["number", "string"] }),
        "flag" => json!({ "type": "boolean" }),
        "auto or flag" => json!({ "enum": [true, false, "auto", "true", "false"] }),
        "tier" => json!({ "enum": Tier::ALL.map(|(_, name)| name) }),
        "placement" => json!({ "type": ["string", "array"], "items": { "type": "string" } }),
        _ => json!({ "type": "string" }),
    };
    if let (Some((low, high)), "count" | "number") = (declared.range.split_once(".."), declared.kind) {
        let bound = |text: &str| serde_json::from_str::<Value>(text).unwrap_or(Value::Null);
        schema["minimum"] = bound(low);
        schema["maximum"] = bound(high);
    }
    let plain = matches!(declared.kind, "count" | "number" | "flag");
    let default = serde_json::from_str(declared.default).ok().filter(|_| plain);
    schema["default"] = default.unwrap_or_else(|| json!(declared.default));
    let range = if declared.range.is_empty() { String::new() } else { format!(" Range: {}.", declared.range) };
    let confidence = confidence_name(declared.confidence);
    schema["description"] = json!(format!("{}{range} Source ({confidence}): {}.", declared.governs, declared.source));
    schema
}
