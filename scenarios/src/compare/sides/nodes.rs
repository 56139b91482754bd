//! Applies a node group change to the group's Node objects from the running cluster. This is needed because the
//! importer derives a group's instance types, zones, labels and size from its nodes.

use super::observed_objects::drop_nodes_of_group;
use super::three_way_merge::{self, is_equivalent_optional, list_items};
use crate::compare::inputs::ObjectsWithFileNumbers;
use crate::read::cluster::kubernetes_taint_effect;
use crate::read::fields::json_to_node;
use crate::read::terraform::{DeclaredObject, text_in};
use crate::tables::imported::Imported;
use crate::tables::tree::Node as Toml;
use crate::text::yaml::Node;
use serde_json::json;
use sim_eks::objects::ZONE_LABEL;
use sim_kernel::{CompactSort, SortedMap};

/// The node group fields that cannot change on running instances.
const FIELDS_REQUIRING_NEW_NODES: [&str; 6] =
    ["instanceTypes", "capacityType", "instancesDistribution", "subnets", "availabilityZones", "maxPods"];

/// The node group of each Node in the running cluster, by node name. The nodes of Auto Scaling groups need this lookup,
/// because no label names their group.
pub(in crate::compare) type GroupByNode = SortedMap<String, String>;

pub(super) fn groups_by_node(imported: &Imported) -> GroupByNode {
    let mut group_by_node = GroupByNode::new();
    for table in imported.tables.list("observed_nodes").unwrap_or_default() {
        for name in table.list("names").unwrap_or_default() {
            if let (Toml::Text(name), Some(group)) = (&name.node, table.text("group")) {
                group_by_node.insert(name.clone(), group.to_owned());
            }
        }
    }
    group_by_node
}

/// Returns the node group of a Node, or `None` for any other object.
pub(super) fn node_group_of<'a>(object: &'a Node, group_by_node: &'a GroupByNode) -> Option<&'a str> {
    let name = text_in(object, &["metadata", "name"]).filter(|_| text_in(object, &["kind"]) == Some("Node"))?;
    let label = |key: &str| text_in(object, &["metadata", "labels", key]);
    let labeled = label("eks.amazonaws.com/nodegroup").or_else(|| label("alpha.eksctl.io/nodegroup-name"));
    labeled.or_else(|| group_by_node.get(name).map(String::as_str))
}

/// Updates or removes the observed nodes of a group to match its new definition.
pub(super) fn apply_node_group_change(
    objects: &mut ObjectsWithFileNumbers,
    group: &str,
    declared: [&DeclaredObject; 2],
    group_by_node: &GroupByNode,
) {
    let [old, new] = declared.map(|declared| declared.object.peek("nodegroup").unwrap_or(&declared.object));
    if FIELDS_REQUIRING_NEW_NODES.iter().any(|key| !is_equivalent_optional(old.peek(key), new.peek(key))) {
        return drop_nodes_of_group(objects, group, group_by_node);
    }
    let [old_part, new_part] = [old, new].map(as_partial_node);
    for (_, node) in objects.iter_mut().filter(|(_, object)| node_group_of(object, group_by_node) == Some(group)) {
        three_way_merge::merge_map(node, Some(&new_part), Some(&old_part));
    }
    let size = |group: &Node, key: &str| text_in(group, &["scalingConfig", key])?.parse::<usize>().ok();
    let changed = |key: &str| size(new, key).filter(|_| size(old, key) != size(new, key));
    if let Some(max_nodes) = changed("desiredSize").into_iter().chain(changed("maxSize")).min() {
        scale_in(objects, group, max_nodes, group_by_node);
    }
}

/// Converts the labels and taints of a node group to a partial Node object.
fn as_partial_node(group: &Node) -> Node {
    let labels = group.peek("labels").map_or(&[][..], Node::peek_entries);
    let labels: SortedMap<&String, Option<&str>> = labels.iter().map(|it| (&it.key, it.node.text())).collect();
    let taint = |taint: &Node| {
        let [key, value, effect] = ["key", "value", "effect"].map(|key| text_in(taint, &[key]));
        json!({ "key": key, "value": value, "effect": effect.map(kubernetes_taint_effect) })
    };
    let taints: Vec<_> = list_items(group.peek("taints")).iter().map(taint).collect();
    json_to_node(&json!({ "metadata": { "labels": labels }, "spec": { "taints": taints } }))
}

/// Removes nodes from a group until at most `max_nodes` remain. As in an Auto Scaling group, each node is removed from
/// the zone with the most nodes.
fn scale_in(objects: &mut ObjectsWithFileNumbers, group: &str, max_nodes: usize, group_by_node: &GroupByNode) {
    let mut in_zone: SortedMap<Option<&str>, usize> = SortedMap::new();
    let mut ranked = Vec::new();
    for (index, (_, node)) in
        objects.iter().enumerate().filter(|(_, (_, it))| node_group_of(it, group_by_node) == Some(group))
    {
        let rank = in_zone.entry(text_in(node, &["metadata", "labels", ZONE_LABEL])).or_default();
        *rank += 1;
        ranked.push((*rank, index));
    }
    ranked.compact_sort();
    let mut is_kept = vec![true; objects.len()];
    ranked.into_iter().skip(max_nodes).for_each(|(_, index)| is_kept[index] = false);
    let mut is_kept = is_kept.into_iter();
    objects.retain(|_| is_kept.next().unwrap_or(true));
}
