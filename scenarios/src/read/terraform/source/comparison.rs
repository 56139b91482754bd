//! What a state has and source lacks for a comparison: IDs that survive a move, and versions of launch templates.

use super::super::parser::PlanOrState;
use super::super::resources::{Resource, split_module_path};
use super::digest_of_resource;
use serde_json::Value;
use sim_kernel::internal::SortedMap;
use std::sync::Arc;

const TEMPLATE_BLOCKS: [[&str; 3]; 2] = [
    ["launch_template", "/0", ""],
    ["mixed_instances_policy", "/0/launch_template/0/launch_template_specification/0", "launch_template_"],
];

/// Gives each group that follows the versions of its launch template a version that changes with that template.
pub(super) fn set_template_versions(resources: &mut [Resource]) {
    let mut versions = SortedMap::new();
    for template in resources.iter().filter(|it| it.type_name == "aws_launch_template") {
        let names = [template.text("id"), template.text("name")].into_iter().flatten();
        versions.extend(names.map(|name| (name.to_owned(), format!("v{:x}", digest_of_resource(template)))));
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

/// Applies the `moved` blocks that a change adds to the addresses and the made-up IDs before it.
pub(in crate::read::terraform) fn apply_moves(before: &mut PlanOrState, moves: &[[String; 2]]) {
    for [from, to] in moves.iter().filter(|it| !before.moves.contains(it)) {
        let rename = |text: &mut String| {
            if text.strip_prefix(from).is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '['])) {
                text.replace_range(..from.len(), to);
            }
        };
        for resource in before.root_module.resources.iter_mut().filter(|it| it.source.is_some()) {
            rename(&mut resource.address);
            resource.module_path = split_module_path(&resource.address).0;
            resource.attributes.values_mut().for_each(|value| for_each_text(value, &rename));
        }
        for (mut address, digest) in std::mem::take(&mut before.unsimulated_digests) {
            rename(&mut address);
            before.unsimulated_digests.insert(address, digest);
        }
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
