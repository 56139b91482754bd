//! Applies `--set` to an eksctl file. A path uses either scenario keys (`cluster.node_groups.general.desired=9`) or
//! eksctl fields (`cluster.managedNodeGroups.general.volumeSize=100`).

use crate::resolve::scenario::eksctl_tables::EKSCTL_FIELDS_BY_NODE_GROUP_KEY;
use crate::tables::set_overrides::{KeyOverride, NODES_KEY, ambiguous_node_group_error};
use crate::tables::tree;
use crate::text::problem::did_you_mean;
use crate::text::yaml::{Entry, Node, Value, truncate_for_message};

/// Maps a scenario's cluster keys to eksctl fields.
const EKSCTL_FIELDS_BY_CLUSTER_KEY: [(&str, &[&str]); 7] = [
    ("name", &["metadata", "name"]),
    ("region", &["metadata", "region"]),
    ("version", &["metadata", "version"]),
    ("zones", &["availabilityZones"]),
    ("zonal_shift", &["zonalShiftConfig", "enabled"]),
    ("fargate_profiles", &["fargateProfiles"]),
    ("node_groups", &[]),
];

/// The eksctl fields that hold lists of node groups.
const NODE_GROUP_LIST_FIELDS: [&str; 2] = ["managedNodeGroups", "nodeGroups"];
/// The fields that hold lists of strings.
const STRING_LIST_FIELDS: [&str; 3] = ["availabilityZones", "instanceTypes", "subnets"];

/// Applies one `--set` override. Its path must either start with `cluster` or be exactly `nodes`.
///
/// # Errors
/// Fails if the path or value is invalid for this file.
pub(super) fn apply(root: &mut Node, set: &KeyOverride) -> Result<(), String> {
    if set.segments[0] == NODES_KEY {
        return set_node_count(root, &set.value);
    }
    let Some((first, rest)) = set.segments[1..].split_first() else {
        return Err("the cluster comes from an eksctl file; set one of its keys, such as cluster.version".to_owned());
    };
    let rest: Vec<&str> = rest.iter().map(String::as_str).collect();
    match EKSCTL_FIELDS_BY_CLUSTER_KEY.iter().find(|(name, _)| name == first) {
        Some((_, [])) => set_node_group_field(root, &rest, &set.value),
        Some((_, fields)) => set_field(root, &[fields, &rest[..]].concat(), &set.value),
        None => set_field(root, &[&[first.as_str()], &rest[..]].concat(), &set.value),
    }
}

/// Sets a field of a node group. `path` starts with the group's name, followed by the key to set.
fn set_node_group_field(root: &mut Node, path: &[&str], value: &str) -> Result<(), String> {
    let [name, key, rest @ ..] = path else {
        return Err("expected cluster.node_groups.NAME.KEY".to_owned());
    };
    let Some(group) = node_groups_mut(root).into_iter().find(|group| name_of(group) == Some(name)) else {
        let groups = node_groups_mut(root);
        let names: Vec<&str> = groups.iter().filter_map(|group| name_of(group)).collect();
        let hint = did_you_mean(name, names.iter().copied());
        let hint = if hint.is_empty() { format!("; expected one of {}", names.join(", ")) } else { hint };
        return Err(format!("unknown node group {}{hint}", truncate_for_message(name)));
    };
    let field = EKSCTL_FIELDS_BY_NODE_GROUP_KEY
        .iter()
        .find(|(scenario_key, _)| scenario_key == key)
        .map_or(*key, |(_, field)| *field);
    match field {
        // `instanceType` and `instanceTypes` are mutually exclusive, so setting one removes the other.
        "instanceType" => remove_field(group, "instanceTypes"),
        "instanceTypes" => remove_field(group, "instanceType"),
        _ => {}
    }
    set_field(group, &[&[field], rest].concat(), value)
}

/// Sets the desired size of the file's only node group. `minSize` is lowered or `maxSize` is raised if the new size
/// requires it.
fn set_node_count(root: &mut Node, value: &str) -> Result<(), String> {
    let desired: i64 =
        value.parse().map_err(|_| format!("expected a node count, found {}", truncate_for_message(value)))?;
    let mut groups = node_groups_mut(root);
    let [group] = &mut groups[..] else {
        let names: Vec<&str> = groups.iter().filter_map(|group| name_of(group)).collect();
        return Err(ambiguous_node_group_error(&names));
    };
    let size = |group: &Node, field| group.get(field).and_then(|entry| entry.node.integer());
    let (min, max) = (size(group, "minSize"), size(group, "maxSize"));
    set_field(group, &["desiredCapacity"], value)?;
    if min.is_some_and(|min| min > desired) {
        set_field(group, &["minSize"], value)?;
    }
    if max.is_some_and(|max| max < desired) {
        set_field(group, &["maxSize"], value)?;
    }
    Ok(())
}

/// Returns all node groups of a file.
fn node_groups_mut(root: &mut Node) -> Vec<&mut Node> {
    let Value::Map(entries) = &mut root.value else { return Vec::new() };
    let lists = entries.iter_mut().filter(|entry| NODE_GROUP_LIST_FIELDS.contains(&entry.key.as_str()));
    let items = lists.filter_map(|entry| match &mut entry.node.value {
        Value::List(items) => Some(items),
        _ => None,
    });
    items.flatten().collect()
}

fn name_of(node: &Node) -> Option<&str> {
    node.get("name").and_then(|entry| entry.node.text())
}

fn remove_field(node: &mut Node, field: &str) {
    if let Value::Map(entries) = &mut node.value {
        entries.retain(|entry| entry.key != field);
    }
}

/// Sets the field at `path`, creating missing parent mappings.
fn set_field(node: &mut Node, path: &[&str], value: &str) -> Result<(), String> {
    let (field, rest) = path.split_first().expect("a path is not empty");
    let line = node.line;
    if node.is_null() {
        node.value = Value::Map(Vec::new());
    }
    if let Value::List(items) = &mut node.value {
        let named = items.iter().position(|item| name_of(item) == Some(field));
        let index = named.or_else(|| field.parse().ok()).filter(|index| *index < items.len());
        let item = index.map(|index| &mut items[index]);
        let item = item.ok_or_else(|| format!("the list in the file has no entry {}", truncate_for_message(field)))?;
        return match rest {
            [] => Err("the path refers to a whole list entry; add the name of a field".to_owned()),
            rest => set_field(item, rest, value),
        };
    }
    let Value::Map(entries) = &mut node.value else {
        return Err(format!(
            "the path continues below a scalar value, which has no field {}",
            truncate_for_message(field)
        ));
    };
    if rest.is_empty() {
        entries.retain(|entry| entry.key != *field);
        entries.push(Entry { key: (*field).to_owned(), line, node: parse_value(field, value, line) });
        return Ok(());
    }
    let index = entries.iter().position(|entry| entry.key == *field).unwrap_or_else(|| {
        let node = Node::new(line, Value::Map(Vec::new()));
        entries.push(Entry { key: (*field).to_owned(), line, node });
        entries.len() - 1
    });
    set_field(&mut entries[index].node, rest, value)
}

/// Parses a `--set` value as a YAML node.
fn parse_value(field: &str, value: &str, line: usize) -> Node {
    let scalar = |text: &str| Node::new(line, Value::Scalar { text: text.trim().to_owned(), plain: true });
    let parsed = value.starts_with('[').then(|| tree::parse(&format!("list = {value}")).ok()).flatten();
    if let Some(list) = parsed.as_ref().and_then(|parsed| parsed.get("list")) {
        return toml_to_yaml(list, line);
    }
    match STRING_LIST_FIELDS.contains(&field) {
        true => Node::new(line, Value::List(value.trim_matches(['{', '}']).split(',').map(scalar).collect())),
        false => scalar(value),
    }
}

/// Converts a TOML value, such as a list of Fargate profiles, to a YAML node.
fn toml_to_yaml(item: &tree::Item, line: usize) -> Node {
    let entry = |entry: &tree::Entry| Entry { key: entry.key.clone(), line, node: toml_to_yaml(&entry.item, line) };
    let value = match &item.node {
        tree::Node::List(items) => Value::List(items.iter().map(|item| toml_to_yaml(item, line)).collect()),
        tree::Node::Table(entries) => Value::Map(entries.iter().map(entry).collect()),
        tree::Node::Text(text) | tree::Node::Date(text) => Value::Scalar { text: text.clone(), plain: false },
        tree::Node::Integer(text) | tree::Node::Float(text) => Value::Scalar { text: text.clone(), plain: true },
        tree::Node::Flag(flag) => Value::Scalar { text: flag.to_string(), plain: true },
    };
    Node::new(line, value)
}
