//! Access to the raw YAML of node groups.

use super::schema_validation::join_path;
use crate::text::yaml::{Entry, Node};

/// An unvalidated node group.
pub(super) struct RawNodeGroup<'a> {
    pub node: &'a Node,
    /// The field path, such as `managedNodeGroups[0]`.
    pub path: String,
    pub managed: bool,
}

impl<'a> RawNodeGroup<'a> {
    /// Returns a field of the group, unless it is absent or null.
    pub fn get(&self, field: &str) -> Option<&'a Entry> {
        self.node.get(field)
    }

    /// Returns the full path of a field of the group.
    pub fn path(&self, field: &str) -> String {
        join_path(&self.path, field)
    }

    /// Returns a boolean field, or `None` if it is absent or not a boolean.
    pub fn boolean(&self, field: &str) -> Option<bool> {
        self.get(field).and_then(|entry| entry.node.boolean())
    }
}

/// Returns the managed and self-managed node groups, in file order.
pub(super) fn raw_node_groups(root: &Node) -> Vec<RawNodeGroup<'_>> {
    let mut groups = Vec::new();
    for entry in root.entries() {
        let managed = match entry.key.as_str() {
            "nodeGroups" => false,
            "managedNodeGroups" => true,
            _ => continue,
        };
        for (index, node) in entry.node.items() {
            groups.push(RawNodeGroup { node, path: format!("{}[{index}]", entry.key), managed });
        }
    }
    groups
}
