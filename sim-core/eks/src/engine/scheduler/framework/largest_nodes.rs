//! The largest new nodes of each node group. They decide whether a pod can fit on any new node of the group.

use super::{EmptyNode, NewNodesId, Placement};
use crate::model::Model;
use sim_kernel::SortedMap;
use std::sync::Arc;

/// For each node group, its empty new nodes, except those for which another node with the same labels and taints has at
/// least as much of every resource. That leaves a few dozen of a NodePool's thousands.
pub(crate) struct LargestNodes {
    source: NewNodesId,
    pub(crate) by_group: Vec<Vec<EmptyNode>>,
}

impl LargestNodes {
    /// Returns the largest nodes of a model. They are computed only if no related model has the same new nodes.
    pub(crate) fn of(model: &Model, placement: &Placement) -> Arc<LargestNodes> {
        let source = placement.new_nodes_id();
        let compute = |_: &_| {
            let groups = 0..model.cluster.node_groups.len();
            let by_group = groups.map(|group| largest_nodes(model, placement, group)).collect();
            LargestNodes { source: placement.new_nodes_id(), by_group }
        };
        model.memo.get_or_compute(|known: &LargestNodes| known.source == source, compute)
    }
}

fn largest_nodes(model: &Model, placement: &Placement, group: usize) -> Vec<EmptyNode> {
    let (config, mut by_class) = (&model.cluster.node_groups[group], SortedMap::<u32, Vec<EmptyNode>>::new());
    for (id, offering) in model.cluster.offering_ids(group).zip(&config.offerings) {
        for node in config.zones.iter().map(|zone| placement.empty_new_node(id, offering, *zone)) {
            let largest = by_class.entry(node.class).or_default();
            if !largest.iter().any(|other| is_at_least(other, &node)) {
                largest.retain(|other| !is_at_least(&node, other));
                largest.push(node);
            }
        }
    }
    by_class.into_values().flatten().collect()
}

fn is_at_least(node: &EmptyNode, other: &EmptyNode) -> bool {
    (0..node.resource_count()).all(|resource| node.free_amount(resource) >= other.free_amount(resource))
}
