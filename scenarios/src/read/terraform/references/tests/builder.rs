//! Builds Terraform plans in the output format of `terraform show -json`.

use super::super::resolve;
use super::super::syntax::{ReferenceStep, parse};
use crate::read::terraform::parse_root_module;
use crate::read::terraform::resources::{InstanceKey, Resource, ResourceWarning};
use serde_json::{Map, Value, json};

/// The marker for a value that is unknown until apply.
pub const UNKNOWN: &str = "(known after apply)";

/// Builds an expression from space-separated references. As in a real plan, a reference such as `a.b.id` is followed by
/// its prefix `a.b`.
pub fn refs(references: &str) -> Value {
    let with_prefixes = |reference: &'_ str| -> Vec<String> {
        let ends = reference.match_indices(['.', '[']).map(|(at, _)| at).chain([reference.len()]);
        let mut all: Vec<String> =
            ends.skip(1 + usize::from(reference.starts_with("data."))).map(|end| reference[..end].to_owned()).collect();
        all.reverse();
        all
    };
    json!({ "references": references.split_whitespace().flat_map(with_prefixes).collect::<Vec<_>>() })
}

/// Builds a `resource` block.
pub fn resource_block(address: &str, expressions: Value) -> Value {
    let (type_name, name) = address.split_once('.').unwrap();
    json!({ "address": address, "mode": "managed", "type": type_name, "name": name, "expressions": expressions })
}

pub fn with_for_each(mut block: Value, references: &str) -> Value {
    block["for_each_expression"] = refs(references);
    block
}

/// Builds a `module` block.
pub fn module_call(module: Value, expressions: Value) -> Value {
    json!({ "module": module, "expressions": expressions })
}

pub fn output_block(references: &str) -> Value {
    json!({ "expression": refs(references) })
}

#[derive(Default)]
pub struct PlanBuilder {
    /// The configuration of the root module.
    pub root_module: Value,
    pub variables: Value,
    pub providers: Value,
    resources: Vec<Value>,
    changes: Vec<Value>,
}

impl PlanBuilder {
    pub fn new(root: Value) -> PlanBuilder {
        PlanBuilder { root_module: root, ..PlanBuilder::default() }
    }

    /// Adds a resource instance to the plan. If `values` has no `id`, the plan creates the resource.
    pub fn add_resource(&mut self, address: &str, mut values: Value) -> &mut PlanBuilder {
        if values.get("id").is_none() {
            values["id"] = UNKNOWN.into();
        }
        let unknown = extract_after_unknown(&mut values);
        let steps = parse(address).unwrap();
        let names: Vec<&str> = steps.iter().filter_map(ReferenceStep::name).collect();
        let [outer @ .., type_name, name] = &names[..] else { panic!("{address}") };
        let mode = if outer.last() == Some(&"data") { "data" } else { "managed" };
        let mut resource = json!({ "address": address, "mode": mode, "type": type_name, "name": name });
        match steps.last() {
            Some(ReferenceStep::Index(InstanceKey::Count(index))) => resource["index"] = json!(index),
            Some(ReferenceStep::Index(InstanceKey::ForEach(key))) => resource["index"] = json!(key),
            _ => {}
        }
        let mut change = resource.clone();
        let action = if unknown["id"] == true { "create" } else { "update" };
        change["change"] = json!({ "actions": [action], "after": values, "after_unknown": unknown });
        resource["values"] = values;
        self.resources.push(resource);
        self.changes.push(change);
        self
    }

    pub fn to_json(&self) -> String {
        let mut plan = json!({
            "format_version": "1.2",
            "variables": self.variables,
            "planned_values": { "root_module": { "resources": self.resources } },
            "resource_changes": self.changes,
        });
        if !self.root_module.is_null() {
            plan["configuration"] = json!({ "provider_config": self.providers, "root_module": self.root_module });
        }
        plan.to_string()
    }

    /// Resolves the plan's references. No placeholder prefix is used, so the ID of a new resource equals its Terraform
    /// address.
    pub fn resolve(&self) -> ResolvedPlan {
        let mut root = parse_root_module(&self.to_json());
        let findings = resolve(&mut root, "");
        ResolvedPlan { resources: root.resources, findings }
    }
}

/// Removes the values that are marked [`UNKNOWN`], and returns the matching `after_unknown` structure.
fn extract_after_unknown(value: &mut Value) -> Value {
    match value {
        Value::Object(map) => {
            let flags: Map<String, Value> =
                map.iter_mut().map(|(key, it)| (key.clone(), extract_after_unknown(it))).collect();
            map.retain(|key, _| flags[key] != true);
            flags.into_iter().filter(|(_, flag)| *flag != false).collect()
        }
        Value::Array(items) => items.iter_mut().map(extract_after_unknown).collect(),
        _ if *value == UNKNOWN => {
            *value = Value::Null;
            Value::Bool(true)
        }
        _ => Value::Bool(false),
    }
}

pub struct ResolvedPlan {
    pub resources: Vec<Resource>,
    pub findings: Vec<ResourceWarning>,
}

impl ResolvedPlan {
    pub fn resource(&self, address: &str) -> &Resource {
        self.resources.iter().find(|it| it.address == address).unwrap_or_else(|| panic!("no {address}"))
    }

    /// Returns the IDs in an attribute, separated by spaces.
    pub fn ids(&self, address: &str, path: &str) -> String {
        let resource = self.resource(address);
        resource.text(path).map_or_else(|| resource.texts(path).join(" "), str::to_owned)
    }

    /// Returns the last letter of the zone of each subnet in an attribute, such as `abc`.
    pub fn subnet_zones(&self, address: &str, path: &str) -> String {
        self.resource(address).texts(path).into_iter().map(|id| self.zone_letter(id)).collect()
    }

    /// Follows the route from each subnet of a node group to its NAT gateway. Returns the last letter of each gateway's
    /// zone, such as `aaa` for a single gateway in us-east-1a.
    pub fn nat_gateway_zones(&self, group: &str) -> String {
        let follow = |type_name: &str, from: &str, id: &str, to: &str| {
            let found = self.resources.iter().find(|it| it.type_name == type_name && it.text(from) == Some(id));
            found.and_then(|it| it.text(to)).unwrap_or_else(|| panic!("no {type_name} with {to} for {id}"))
        };
        let zone = |subnet| {
            let table = follow("aws_route_table_association", "subnet_id", subnet, "route_table_id");
            let gateway = follow("aws_route", "route_table_id", table, "nat_gateway_id");
            self.zone_letter(follow("aws_nat_gateway", "id", gateway, "subnet_id"))
        };
        self.resource(group).texts("subnet_ids").into_iter().map(zone).collect()
    }

    fn zone_letter(&self, subnet: &str) -> char {
        let subnet = self.resources.iter().find(|it| it.text("id") == Some(subnet)).unwrap();
        subnet.text("availability_zone").unwrap().chars().last().unwrap()
    }

    /// Returns all warnings, one per line.
    pub fn warnings(&self) -> String {
        self.findings.iter().map(|it| format!("{}: {}\n", it.address, it.text)).collect()
    }
}
