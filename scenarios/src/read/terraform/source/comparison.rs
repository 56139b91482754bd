//! What a state has and source lacks for a comparison: which resources are moved, replaced or left as they are.

use super::super::digest;
use super::super::parser::PlanOrState;
use super::super::prior_state::Action;
use super::super::resources::{Resource, split_module_path};
use serde_json::Value;
use sim_kernel::internal::{SortedMap, SortedSet};
use std::sync::Arc;

/// The simulated attributes whose change replaces a resource. They are assumed: no recorded plan shows a replacement.
const IMMUTABLE_ATTRIBUTES: [(&str, &str); 10] = [
    ("aws_eks_cluster", "region kubernetes_network_config.ip_family"),
    (
        "aws_eks_node_group",
        "node_group_name node_group_name_prefix instance_types capacity_type ami_type disk_size subnet_ids launch_template.id launch_template.name",
    ),
    ("aws_eks_fargate_profile", "fargate_profile_name subnet_ids selector"),
    ("aws_autoscaling_group", "name_prefix"),
    ("aws_launch_template", "name"),
    ("aws_vpc", "cidr_block"),
    ("aws_subnet", "vpc_id cidr_block availability_zone availability_zone_id"),
    ("aws_nat_gateway", "subnet_id connectivity_type"),
    ("aws_db_instance", "engine availability_zone"),
    ("aws_rds_cluster", "engine engine_mode availability_zones"),
];
const TEMPLATE_BLOCKS: [[&str; 3]; 2] = [
    ["launch_template", "/0", ""],
    ["mixed_instances_policy", "/0/launch_template/0/launch_template_specification/0", "launch_template_"],
];

/// Gives each group that follows the versions of its launch template a version that changes with that template.
pub(super) fn set_template_versions(resources: &mut [Resource]) {
    let mut versions = SortedMap::new();
    for template in resources.iter().filter(|it| it.type_name == "aws_launch_template") {
        let names = [template.text("id"), template.text("name")].into_iter().flatten();
        versions.extend(
            names.map(|name| (name.to_owned(), template.text("latest_version").unwrap_or_default().to_owned())),
        );
    }
    for group in resources {
        for [attribute, pointer, prefix] in TEMPLATE_BLOCKS {
            let Some(block) = group.attributes.get_mut(attribute).and_then(|it| it.pointer_mut(pointer)) else {
                continue;
            };
            let version = ["id", "name"].iter().find_map(|key| versions.get(block[format!("{prefix}{key}")].as_str()?));
            if let Some(version) = version.filter(|_| block["version"].is_null() || block["version"] == "$Latest") {
                block["version"] = version.as_str().into();
            }
        }
    }
}

/// Returns what Terraform does to a resource that is on both sides.
pub(in crate::read::terraform) fn action_of(old: &Resource, new: &Resource) -> Action {
    let is_known = |it: &Resource, path: &str| path == "disk_size" || !it.is_unknown(path);
    let differs = |path: &str| {
        is_known(old, path)
            && is_known(new, path)
            && old.get(path).map(digest::of_value) != new.get(path).map(digest::of_value)
    };
    let rows = IMMUTABLE_ATTRIBUTES.iter().filter(|(type_name, _)| *type_name == new.type_name);
    match rows.flat_map(|(_, paths)| paths.split_whitespace()).chain(["id"]).any(differs) {
        true if new.source.as_ref().is_some_and(|it| it.is_created_first) => Action::CreateBeforeDestroy,
        true => Action::Replace,
        false => Action::Update,
    }
}

/// Applies the moves of a change to the addresses and the made-up IDs before it.
pub(in crate::read::terraform) fn apply_moves(before: &mut PlanOrState, after: &PlanOrState) {
    let mut moves = Vec::from_iter(after.moves.iter().filter(|it| !before.moves.contains(it)));
    // A chain starts with the move that no other one leads to.
    while let Some(at) = moves.iter().position(|[from, _]| moves.iter().all(|[_, to]| to != from)) {
        let [from, to] = moves.remove(at);
        rename(before, from, to);
    }
    // Terraform moves a resource by itself when it gains or loses its `count`.
    let [old, new] = [&*before, after].map(|side| {
        SortedSet::from_iter(
            side.root_module.resources.iter().filter(|it| it.source.is_some()).map(|it| it.address.clone()),
        )
    });
    for from in old.difference(&new) {
        let to = from.strip_suffix("[0]").map_or_else(|| format!("{from}[0]"), str::to_owned);
        if new.contains(&to) {
            rename(before, from, &to);
        }
    }
}

fn rename(document: &mut PlanOrState, from: &str, to: &str) {
    let rename = |text: &mut String| {
        if text.strip_prefix(from).is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '['])) {
            text.replace_range(..from.len(), to);
        }
    };
    for resource in document.root_module.resources.iter_mut().filter(|it| it.source.is_some()) {
        rename(&mut resource.address);
        resource.module_path = split_module_path(&resource.address).0;
        resource.attributes.values_mut().for_each(|value| for_each_text(value, &rename));
    }
    for (mut address, digest) in std::mem::take(&mut document.unsimulated_digests) {
        rename(&mut address);
        document.unsimulated_digests.insert(address, digest);
    }
}

fn for_each_text(value: &mut Value, change: &dyn Fn(&mut String)) {
    match value {
        Value::String(text) => change(text),
        Value::Array(items) => items.iter_mut().for_each(|it| for_each_text(it, change)),
        Value::Object(fields) => fields.values_mut().for_each(|it| for_each_text(it, change)),
        _ => {}
    }
}

/// Makes the messages about a changed resource name the line of an attribute that differs.
pub(in crate::read::terraform) fn point_to_edit(old: &Resource, new: &mut Resource) {
    let edited = new.source.iter().flat_map(|it| it.attributes.iter()).find(|(path, _)| old.get(path) != new.get(path));
    if let Some((place, lines)) = edited.map(|(_, place)| place.clone()).zip(new.source.as_mut()) {
        Arc::make_mut(lines).declaration = place;
    }
}

/// Returns a resource as an update leaves it: with the old values of the attributes in its `ignore_changes`.
pub(in crate::read::terraform) fn without_ignored_edits(old: &Resource, new: &Resource) -> Option<Resource> {
    let mut lines = new.source.as_deref().filter(|it| !it.ignored_changes.is_empty())?.clone();
    let [before, mut after] = [old, new].map(|it| Value::Object(it.attributes.clone()));
    let all = old.attributes.keys().chain(new.attributes.keys()).filter(|_| lines.ignored_changes == ["all"]);
    for path in lines.ignored_changes.iter().chain(all) {
        let pointer = format!("/{}", path.replace('.', "/0/"));
        let ((block, key), value) = (pointer.rsplit_once('/')?, before.pointer(&pointer));
        if let Some(Value::Object(block)) = after.pointer_mut(block).filter(|it| it.get(key) != value) {
            block.remove(key);
            block.extend(value.map(|it| (key.to_owned(), it.clone())));
            lines.ignored_edits.push(path.clone());
        }
    }
    Some(Resource { attributes: after.as_object()?.clone(), source: Some(lines.into()), ..new.clone() })
}

/// Returns the line that declares the first instance of a `count` from which `address` is deleted.
pub(in crate::read::terraform) fn line_of_remaining_instances(
    address: &str,
    after: &[(u32, PlanOrState)],
) -> Option<String> {
    let first = format!("{}[0]", address.strip_suffix(']')?.rsplit_once('[')?.0);
    let remaining = after.iter().flat_map(|(_, it)| &it.root_module.resources).find(|it| it.address == first)?;
    Some(remaining.source.as_ref()?.declaration.clone())
}
