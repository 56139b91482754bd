mod aws_modules;
mod builder;
mod plain_resources;

use super::super::parse_root_module;
use super::super::resources::{InstanceKey, Resource, RootModule};
use super::resolve;
use super::syntax::{ReferenceStep, parse, references};
use serde_json::{Value, json};

#[test]
fn reference_that_is_a_prefix_of_the_previous_one_is_dropped() {
    let listed = ["aws_subnet.a[0].id", "aws_subnet.a[0]", "aws_subnet.a", "aws_subnet.a", "var.ab", "var.a"];
    let expression = json!({ "references": listed });
    assert_eq!(references(&expression), ["aws_subnet.a[0].id", "aws_subnet.a", "var.ab", "var.a"]);
}

#[test]
fn instance_keys_may_contain_dots_brackets_and_quotes() {
    let key = ReferenceStep::Index(InstanceKey::ForEach("a.b]\"".to_owned()));
    assert_eq!(
        parse(r#"var.x["a.b]\""].y"#),
        Some(vec![ReferenceStep::Name("var"), ReferenceStep::Name("x"), key, ReferenceStep::Name("y")])
    );
    for malformed in ["var..x", "var.x[", "var.x[\"a", "var.x[-1]", "var.x[0]y", "."] {
        assert_eq!(parse(malformed), None, "{malformed}");
    }
}

/// Collects the JSON pointers of all descendants of a value.
fn collect_json_pointers(value: &Value, prefix: &str, all: &mut Vec<String>) {
    all.push(prefix.to_owned());
    match value {
        Value::Object(map) => {
            map.iter().for_each(|(key, it)| collect_json_pointers(it, &format!("{prefix}/{key}"), all))
        }
        Value::Array(items) => {
            items.iter().enumerate().for_each(|(at, it)| collect_json_pointers(it, &format!("{prefix}/{at}"), all))
        }
        _ => {}
    }
}

#[test]
fn corrupt_configuration_never_panics_or_changes_known_values() {
    let intact = parse_root_module(&aws_modules::plan_for_new_cluster(20, 3, &json!({}), &["general"]).to_json());
    let mut pointers = Vec::new();
    collect_json_pointers(&intact.configuration, "", &mut pointers);
    let corrupt_values = [
        json!(null),
        json!(7),
        json!([[]]),
        json!({}),
        json!("var.subnet_ids[9]"),
        json!("module.eks[\"é"),
        json!("module.eks"),
    ];
    for (round, pointer) in pointers.iter().enumerate().step_by(2) {
        let mut root: RootModule = intact.clone();
        *root.configuration.pointer_mut(pointer).unwrap() = corrupt_values[round % corrupt_values.len()].clone();
        resolve(&mut root, "new-");
        let keeps = |(before, after): (&Resource, &Resource)| {
            before.attributes.iter().all(|(key, value)| !value.is_string() || after.attributes[key] == *value)
        };
        assert!(intact.resources.iter().zip(&root.resources).all(keeps), "{pointer}");
    }
}
