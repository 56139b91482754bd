//! What a state has and source lacks for a comparison: which resources are moved, replaced or left as they are.

use super::super::digest;
use super::super::parser::PlanOrState;
use super::super::prior_state::Action;
use super::super::resources::{Resource, split_module_path, without_root};
use ekssim_terraform::{Change, Omitted, attributes_of};
use serde_json::Value;
use sim_kernel::{SortedMap, SortedSet};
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

/// Whether a change of an attribute replaces its resource.
#[derive(Clone, Copy, PartialEq)]
pub(in crate::read::terraform) enum Replacement {
    No,
    /// It depends on a value that only the state has.
    Possible,
    Certain,
}

/// Whether source omits an attribute, and not the whole block that would hold it.
fn omits(resource: &Resource, path: &str) -> bool {
    let has_block = path.rsplit_once('.').is_none_or(|(block, _)| resource.get(block).is_some());
    resource.source.is_some() && has_block && resource.get(path).is_none() && !resource.is_unknown(path)
}

fn replacement_by(old: &Resource, new: &Resource, path: &str, omitted: Omitted) -> Replacement {
    let is_computed = matches!(omitted, Omitted::Computed(_));
    let [before, after] = [old, new].map(|it| it.get(path).map_or(0, digest::of_value));
    let is_unknown =
        |it: &Resource| it.is_unknown(path) || path.split_once('.').is_some_and(|(block, _)| it.is_unknown(block));
    if is_unknown(old) || is_unknown(new) || is_computed && omits(new, path) {
        return Replacement::No;
    }
    if omitted == Omitted::TrueWithoutBlock {
        let has_block = |it: &Resource| path.split_once('.').is_some_and(|(block, _)| it.get(block).is_some());
        let is_on = |it: &Resource| !has_block(it) || it.flag(path) == Some(true);
        return if has_block(new) && is_on(old) != is_on(new) { Replacement::Certain } else { Replacement::No };
    }
    if is_computed && omits(old, path) {
        return match omitted.computed_values() {
            Some(values) if values.iter().all(|it| digest::of_value(it) != after) => Replacement::Certain,
            Some(values) if values.len() == 1 => Replacement::No,
            _ => Replacement::Possible,
        };
    }
    // A literal, a reference and a data source may all name the same thing.
    let kinds = [old, new].map(|it| it.text(path).map(|text| (text.starts_with("arn:"), text.contains("data."))));
    match kinds {
        _ if before == after => Replacement::No,
        [Some(one), Some(other)] if one != other || one.1 => Replacement::Possible,
        _ => Replacement::Certain,
    }
}

/// Returns the attributes that the change edits, and that replace the resource with this certainty.
pub(in crate::read::terraform) fn replacing_attributes(
    old: &Resource,
    new: &Resource,
    certainty: Replacement,
) -> Vec<&'static str> {
    let replacing = attributes_of(&new.type_name).filter(|it| it.2 == Change::Replaces);
    replacing
        .filter(|(path, omitted, _)| replacement_by(old, new, path, *omitted) == certainty)
        .map(|it| it.0)
        .collect()
}

/// Returns what Terraform does to a resource that is on both sides.
pub(in crate::read::terraform) fn action_of(old: &Resource, new: &Resource) -> Action {
    let has_new_id = replacement_by(old, new, "id", Omitted::Unset) == Replacement::Certain;
    match has_new_id || !replacing_attributes(old, new, Replacement::Certain).is_empty() {
        true if new.source.as_ref().is_some_and(|it| it.is_created_first) => Action::CreateBeforeDestroy,
        true => Action::Replace,
        false => Action::Update,
    }
}

fn pointer_of(path: &str) -> String {
    format!("/{}", path.replace('.', "/0/"))
}

fn set(resource: &mut Resource, path: &str, value: Value) {
    let (pointer, mut attributes) = (pointer_of(path), Value::Object(std::mem::take(&mut resource.attributes)));
    if let Some((block, key)) = pointer.rsplit_once('/')
        && let Some(Value::Object(block)) = attributes.pointer_mut(block)
    {
        block.insert(key.to_owned(), value);
    }
    if let Value::Object(attributes) = attributes {
        resource.attributes = attributes;
    }
}

/// Gives both sides of an update the same value for each computed attribute that one omits and that does not change.
pub(in crate::read::terraform) fn keep_computed_values(old: &mut Resource, new: &mut Resource) {
    // A NAT gateway in source has an address only on the side whose nodes depend on an allow list.
    if let Some(address) = new.get("public_ip").or(old.get("public_ip")).filter(|_| new.source.is_some()).cloned() {
        for side in [&mut *old, &mut *new] {
            side.attributes.entry("public_ip").or_insert(address.clone());
        }
    }
    for (path, omitted, _) in attributes_of(&new.type_name.clone()).filter(|it| matches!(it.1, Omitted::Computed(_))) {
        let default = omitted.computed_values().filter(|it| it.len() == 1).and_then(|mut it| it.pop());
        if let Some(value) = old.get(path).cloned().filter(|_| omits(new, path)) {
            if let Some(lines) = new.source.as_mut().filter(|_| default.as_ref() != Some(&value)) {
                Arc::make_mut(lines).kept_values.push(path.to_owned());
            }
            set(new, path, value);
        } else if let Some(value) = default.filter(|it| omits(old, path) && new.get(path) == Some(it)) {
            set(old, path, value);
        }
    }
}

/// Returns the addresses in the source of one side.
fn addresses_in(side: &[(u32, PlanOrState)]) -> SortedSet<String> {
    let resources = side.iter().flat_map(|(_, it)| &it.root_module.resources);
    resources.filter(|it| it.source.is_some()).map(|it| it.address.clone()).collect()
}

/// Whether an address is `outer` or inside it.
pub(in crate::read::terraform) fn is_within(address: &str, outer: &str) -> bool {
    address
        .strip_prefix(outer)
        .is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']) || outer.ends_with('/'))
}

/// Applies the moves of a change to the addresses and the made-up IDs before it.
pub(in crate::read::terraform) fn apply_moves(before: &mut [(u32, PlanOrState)], after: &[(u32, PlanOrState)]) {
    let new = addresses_in(after);
    for [from, to] in renamed_roots(&addresses_in(before), &new) {
        rename(before, &from, &to);
    }
    let is_new = |it: &&[String; 2]| before.iter().all(|(_, old)| !old.moves.contains(it));
    let mut moves = Vec::from_iter(after.iter().flat_map(|(_, it)| &it.moves).filter(is_new));
    // A chain starts with the move that no other one leads to.
    while let Some(at) = moves.iter().position(|[from, _]| moves.iter().all(|[_, to]| to != from)) {
        let [from, to] = moves.remove(at);
        rename(before, from, to);
    }
    let old = addresses_in(before);
    for from in old.difference(&new) {
        // Terraform moves a resource by itself when it gains or loses its `count`.
        let counted = from.strip_suffix("[0]").map_or_else(|| format!("{from}[0]"), str::to_owned);
        let is_forgotten = after.iter().flat_map(|(_, it)| &it.forgotten).any(|it| is_within(from, it));
        let is_imported = |to: &&String| {
            let mut imported = after.iter().flat_map(|(_, it)| &it.imported);
            is_forgotten && without_root(to) == without_root(from) && imported.any(|it| is_within(to, it))
        };
        if let Some(to) = new.contains(&counted).then_some(&counted).or(new.difference(&old).find(is_imported)) {
            rename(before, from, to);
        }
    }
}

/// Returns the old and the new directory of each root module that keeps its resources under another name.
fn renamed_roots(old: &SortedSet<String>, new: &SortedSet<String>) -> Vec<[String; 2]> {
    let [old, new] = [old, new].map(|addresses| {
        let mut by_root: SortedMap<&str, Vec<&str>> = SortedMap::new();
        for address in addresses {
            let (root, inner) = address.split_at(address.len() - without_root(address).len());
            by_root.entry(root).or_default().push(inner);
        }
        by_root
    });
    let mut renamed = Vec::new();
    for (from, addresses) in old.iter().filter(|(root, _)| !root.is_empty() && !new.contains_key(*root)) {
        let same = new.iter().find(|(root, own)| *own == addresses && !old.contains_key(*root));
        renamed.extend(same.map(|(to, _)| [from, to].map(|it| (*it).to_owned())));
    }
    renamed
}

fn rename(side: &mut [(u32, PlanOrState)], from: &str, to: &str) {
    // A made-up ARN has no brackets.
    let [plain_from, plain_to] = [from, to].map(|it| it.replace(['"', ']'], "").replace('[', "."));
    let rename = |text: &mut String| {
        if is_within(text, from) && !(text.ends_with(".arn") && plain_to != to) {
            text.replace_range(..from.len(), to);
        } else if is_within(text, &plain_from) {
            text.replace_range(..plain_from.len(), &plain_to);
        }
    };
    for (_, document) in side {
        for resource in document.root_module.resources.iter_mut().filter(|it| it.source.is_some()) {
            rename(&mut resource.address);
            resource.module_path = split_module_path(&resource.address).0;
            resource.attributes.values_mut().for_each(|value| for_each_text(value, &rename));
        }
        for (mut address, digest) in std::mem::take(&mut document.unsimulated_digests) {
            rename(&mut address);
            document.unsimulated_digests.insert(address, digest);
        }
        document.moves.iter_mut().flatten().filter(|_| from.ends_with('/')).for_each(rename);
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
        let pointer = pointer_of(path);
        let ((block, key), value) = (pointer.rsplit_once('/')?, before.pointer(&pointer));
        if let Some(Value::Object(block)) = after.pointer_mut(block).filter(|it| it.get(key) != value) {
            block.remove(key);
            block.extend(value.map(|it| (key.to_owned(), it.clone())));
            lines.ignored_edits.push(path.clone());
        }
    }
    let (ignoring, earlier) = (lines.clone(), old.source.as_ref()?);
    lines.discarded.retain(|path, _| !ignoring.ignores_changes_of(path));
    lines.discarded.extend(earlier.discarded.clone().into_iter().filter(|it| ignoring.ignores_changes_of(&it.0)));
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
