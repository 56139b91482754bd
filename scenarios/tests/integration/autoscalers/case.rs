//! Reads the test cases in `tests/data/autoscalers`. Each case is loaded as a scenario whose cluster and manifests are
//! imported as with `ekssim -f`.

use super::query::Query;
use scenarios::{Extras, Filenames, Request};
use serde_json::{Map, Value, json};
use sim_eks::Model;
use std::fs;
use toml::de::{DeTable, DeValue};

const DIRECTORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/data/autoscalers");
/// The keys that are allowed in a scenario file, but not in a file that is imported with `-f`.
const SCENARIO_ONLY_KEYS: [&str; 3] = ["duration", "faults", "changes"];

pub struct Case {
    pub name: String,
    /// The file and name of the upstream test that this case recreates.
    pub upstream_test: String,
    /// The outcome that the upstream test expects.
    pub expectations: Vec<Expectation>,
    /// A field that the case uses but ekssim does not simulate. If this is set, the test checks only that a warning
    /// names the field, and ignores the case's expectations.
    pub unsimulated_field: Option<String>,
    manifests: String,
    /// All other keys of the case, which form the scenario. Unknown keys are rejected when the scenario is loaded.
    scenario: Map<String, Value>,
}

pub struct Expectation {
    /// The source text of `query`, such as `pods by zone`.
    pub query_text: String,
    pub query: Query,
    pub expected: Value,
}

impl Case {
    /// Reads all cases in a file. Each case is built from three layers: a base cluster, then the file's `defaults`
    /// table, then the case's own table.
    pub fn read_all(file: &str) -> Vec<Case> {
        let mut tables = read_toml(&format!("{file}.toml"));
        let defaults = tables.remove("defaults").expect("a file has defaults");
        let mut cases = Vec::new();
        for (name, table) in tables {
            let base = table.get("base").unwrap_or(&defaults["base"]).as_str().expect("the name of a base cluster");
            let mut merged = Value::Object(read_toml(&format!("base/{base}.toml")));
            merge(&mut merged, defaults.clone());
            merge(&mut merged, table);
            cases.push(Case::new(name, into_table(merged)));
        }
        cases
    }

    /// Creates a case without expectations by merging `keys` into the base cluster named `base`.
    pub fn from_base_cluster(base: &str, keys: Value) -> Case {
        let mut merged = Value::Object(read_toml(&format!("base/{base}.toml")));
        merge(&mut merged, json!({ "base": base, "source": "generated", "expect": {} }));
        merge(&mut merged, keys);
        Case::new("generated".to_owned(), into_table(merged))
    }

    fn new(name: String, mut keys: Map<String, Value>) -> Case {
        let base = take_text(&mut keys, "base").expect("the base cluster was read");
        let source = take_text(&mut keys, "source").unwrap_or_else(|| panic!("{name} has no source"));
        let mut expect = Vec::new();
        for (key, expected) in into_table(keys.remove("expect").unwrap_or_else(|| panic!("{name} expects nothing"))) {
            let query = Query::parse(&key).unwrap_or_else(|| panic!("{name}: {key:?} is no query"));
            expect.push(Expectation { query_text: key, query, expected });
        }
        let omission = take_text(&mut keys, "omission");
        let mut manifests = take_text(&mut keys, "manifests").unwrap_or_default();
        if let Some(container) = keys.remove("container") {
            manifests += &autoscaler_deployment(&base, &container);
        }
        if let Some(scale) = keys.remove("scale") {
            let changes = keys.entry("changes").or_insert(json!([]));
            changes.as_array_mut().expect("a list of changes").extend(scale_changes(scale));
        }
        Case {
            name,
            upstream_test: source,
            expectations: expect,
            unsimulated_field: omission,
            manifests,
            scenario: keys,
        }
    }

    pub fn load(&self) -> Result<Model, String> {
        let directory = tempfile::tempdir().expect("a directory");
        let write = |name: &str, text: &str| {
            let path = directory.path().join(name);
            fs::write(&path, text).expect("a file");
            path
        };
        let cluster = self.scenario.iter().filter(|(key, _)| !SCENARIO_ONLY_KEYS.contains(&key.as_str()));
        let mut paths = vec![write("cluster.toml", &toml_entries(cluster).join("\n"))];
        if !self.manifests.is_empty() {
            paths.push(write("manifests.yaml", &self.manifests));
        }
        let filenames = Filenames { paths: &paths, ..Filenames::default() };
        let imported = scenarios::import(&filenames).map_err(|errors| errors.to_string())?;
        let scenario = write("case.toml", &toml_entries(&self.scenario).join("\n"));
        let request = Request { scenario: scenario.to_str().expect("UTF-8"), cluster: None, sets: &[], still: false };
        let extras = Extras { imported: Some(&imported), ..Extras::default() };
        scenarios::load_model(&request, extras).map_err(|errors| errors.to_string())
    }
}

/// Returns the Deployment manifest of the autoscaler. The fields in `container`, such as `args` or `env`, are added to
/// the autoscaler's container.
fn autoscaler_deployment(base: &str, container: &Value) -> String {
    let fields = container.as_object().expect("container is a table");
    let fields: Vec<String> = fields.iter().map(|(key, value)| format!("{key}: {value}")).collect();
    read(&format!("base/{base}.yaml")).replace("# container", &fields.join("\n        "))
}

/// Expands a case's `scale` shorthand to `deployment.scale` changes. For example, `{ 5s = { web = 3 } }` scales `web`
/// to 3 replicas at 5 s.
fn scale_changes(scale: Value) -> Vec<Value> {
    let mut changes = Vec::new();
    for (at, deployments) in into_table(scale) {
        for (name, replicas) in into_table(deployments) {
            changes.push(json!({ "kind": "deployment.scale", "at": at, "deployment": name, "replicas": replicas }));
        }
    }
    changes
}

/// Merges `overrides` into `base`. Tables are merged by key, and lists of tables are merged by each table's `name`. Any
/// other value, including an empty list, replaces the value in `base`.
fn merge(base: &mut Value, overrides: Value) {
    match (base, overrides) {
        (Value::Object(base), Value::Object(overrides)) => {
            for (key, value) in overrides {
                merge(base.entry(key).or_insert(Value::Null), value);
            }
        }
        (Value::Array(base), Value::Array(items)) if items.first().is_some_and(|item| item["name"].is_string()) => {
            for item in items {
                match base.iter_mut().find(|existing| existing["name"] == item["name"]) {
                    Some(existing) => merge(existing, item),
                    None => base.push(item),
                }
            }
        }
        (base, value) => *base = value,
    }
}

fn take_text(keys: &mut Map<String, Value>, key: &str) -> Option<String> {
    keys.remove(key).map(|value| value.as_str().unwrap_or_else(|| panic!("{key} must be a string")).to_owned())
}

fn into_table(value: Value) -> Map<String, Value> {
    let Value::Object(table) = value else { panic!("expected a table, found {value}") };
    table
}

fn read(file: &str) -> String {
    fs::read_to_string(format!("{DIRECTORY}/{file}")).unwrap_or_else(|error| panic!("{file}: {error}"))
}

fn read_toml(file: &str) -> Map<String, Value> {
    let text = read(file);
    let table = DeTable::parse(&text).unwrap_or_else(|error| panic!("{file}: {error}"));
    into_table(from_toml(&DeValue::Table(table.into_inner())))
}

fn from_toml(value: &DeValue<'_>) -> Value {
    match value {
        DeValue::String(text) => json!(text),
        DeValue::Integer(number) => number.as_str().parse().expect("a decimal integer"),
        DeValue::Float(number) => number.as_str().parse().expect("a decimal number"),
        DeValue::Boolean(flag) => json!(flag),
        DeValue::Datetime(date) => json!(date.to_string()),
        DeValue::Array(items) => items.iter().map(|item| from_toml(item.get_ref())).collect(),
        DeValue::Table(table) => table.iter().map(|(key, item)| (key.to_string(), from_toml(item.get_ref()))).collect(),
    }
}

fn toml_entries<'a>(entries: impl IntoIterator<Item = (&'a String, &'a Value)>) -> Vec<String> {
    entries.into_iter().map(|(key, value)| format!("{key:?} = {}", to_toml(value))).collect()
}

fn to_toml(value: &Value) -> String {
    match value {
        Value::Object(table) => format!("{{ {} }}", toml_entries(table).join(", ")),
        Value::Array(items) => format!("[{}]", items.iter().map(to_toml).collect::<Vec<_>>().join(", ")),
        // Strings, numbers and booleans have the same syntax in JSON and TOML.
        _ => value.to_string(),
    }
}
