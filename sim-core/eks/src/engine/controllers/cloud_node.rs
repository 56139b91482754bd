//! The cloud node lifecycle controller, which deletes the Nodes of terminated instances.
//!
//! Only the NotReady nodes with a terminated instance are tracked, so the cost of a sync does not depend on the number
//! of other nodes. A stopped instance still exists, so its Node and pods stay. Left out: the
//! `node.cloudprovider.kubernetes.io/shutdown` taint of such a Node. The taint is redundant, because the Node already
//! accepts no new pods.

use crate::ids::NodeId;

/// The cloud node lifecycle controller.
#[derive(Clone, Debug, Default)]
pub struct CloudNodes {
    nodes_to_delete: Vec<NodeId>,
}

impl CloudNodes {
    /// Adds a NotReady node whose instance is terminated. The next sync deletes the node.
    pub fn queue_deletion(&mut self, node: NodeId) {
        if !self.nodes_to_delete.contains(&node) {
            self.nodes_to_delete.push(node);
        }
    }

    /// Removes and returns the nodes to delete, in order of id.
    pub fn take_nodes_to_delete(&mut self) -> Vec<NodeId> {
        self.nodes_to_delete.sort_unstable();
        std::mem::take(&mut self.nodes_to_delete)
    }

    /// Resets the state for a new leader. The caller must add the NotReady nodes with terminated instances again.
    pub fn reset_for_new_leader(&mut self) {
        self.nodes_to_delete.clear();
    }
}
