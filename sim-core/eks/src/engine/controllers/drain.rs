//! The queue of `kubectl drain`, which cordons all selected nodes and then drains them one at a time.

use crate::ids::NodeId;
use std::collections::VecDeque;

/// The node that `kubectl drain` is draining, and the nodes that it will drain next.
#[derive(Clone, Debug, Default)]
pub struct Drain {
    current: Option<NodeId>,
    queued_nodes: VecDeque<NodeId>,
}

impl Drain {
    /// Queues a node for draining.
    pub fn add(&mut self, node: NodeId) {
        self.queued_nodes.push_back(node);
    }

    /// Returns the node that is being drained.
    pub fn current(&self) -> Option<NodeId> {
        self.current
    }

    /// Starts draining the next queued node, and returns that node. Returns `None` if a drain is in progress or the
    /// queue is empty.
    pub fn begin_next(&mut self) -> Option<NodeId> {
        if self.current.is_some() {
            return None;
        }
        self.current = self.queued_nodes.pop_front();
        self.current
    }

    /// Ends the drain of a node that has no pods left. Returns whether that node was being drained.
    pub fn finish_node(&mut self, node: NodeId) -> bool {
        let is_current = self.current == Some(node);
        if is_current {
            self.current = None;
        }
        is_current
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_are_drained_one_at_a_time() {
        let mut drain = Drain::default();
        (0..2).for_each(|node| drain.add(NodeId(node)));
        assert_eq!([drain.begin_next(), drain.begin_next()], [Some(NodeId(0)), None]);
        assert!(!drain.finish_node(NodeId(1)) && drain.finish_node(NodeId(0)));
        assert_eq!(drain.begin_next(), Some(NodeId(1)));
    }
}
