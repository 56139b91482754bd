//! The cloud node lifecycle controller, which deletes the Nodes of terminated instances.
//!
//! It tracks only nodes that are NotReady with a terminated instance, so a sync costs nothing for the others. Left out:
//! the taint for instances that are only shut down.

use crate::ids::NodeId;

/// The cloud node lifecycle controller.
#[derive(Clone, Debug, Default)]
pub struct CloudNodes {
    orphaned: Vec<NodeId>,
}

impl CloudNodes {
    /// Adds a NotReady node whose instance is terminated.
    pub fn notice(&mut self, node: NodeId) {
        if !self.orphaned.contains(&node) {
            self.orphaned.push(node);
        }
    }

    /// Removes and returns the nodes to delete, in order of id.
    pub fn look(&mut self) -> Vec<NodeId> {
        self.orphaned.sort_unstable();
        std::mem::take(&mut self.orphaned)
    }

    /// Resets the state for a new leader. The caller adds the affected nodes again.
    pub fn begins(&mut self) {
        self.orphaned.clear();
    }
}
