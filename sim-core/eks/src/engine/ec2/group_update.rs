//! The state of a managed node group update: its phase, and the old nodes that are waiting, draining or terminating.

use crate::cause::Cause;
use crate::ids::{GroupId, NodeId};
use sim_kernel::{Distribution, RunKey, SimDuration, StreamId};

/// The phase of an update.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// EKS creates a new launch template version.
    SetUp,
    /// The group launches additional instances.
    ScaleUp,
    /// Old nodes are drained and terminated.
    Upgrade,
    /// The group returns to its original size.
    ScaleDown,
    /// The update has completed or failed.
    Ended,
}

/// A managed node group update.
#[derive(Clone, Debug)]
pub struct GroupUpdate {
    /// The node group that is being updated.
    pub group: GroupId,
    /// The update's latest timeline event.
    pub story: Cause,
    /// Whether the update is forced. A forced update deletes the pods that could not be evicted within the drain
    /// timeout.
    pub force: bool,
    /// The group's desired size before the update.
    pub before: u32,
    /// The number of surge instances that are still to be removed.
    pub surplus: u32,
    /// The group's desired size just after the update last removed a surge instance, or `None` before the first
    /// removal. If the desired size later exceeds this value, an autoscaler has scaled the group up.
    pub left: Option<u32>,
    max_unavailable: u32,
    phase: Phase,
    /// The old nodes that are not being drained yet, in replacement order.
    undrained_old_nodes: Vec<NodeId>,
    draining_nodes: Vec<NodeId>,
    terminating_nodes: Vec<NodeId>,
    poll_count: u32,
}

impl GroupUpdate {
    /// Creates an update that replaces the `old` nodes in the given order. `before` is the group's desired size before
    /// the update.
    pub fn new(group: GroupId, before: u32, max_unavailable: u32, force: bool, old: Vec<NodeId>, cause: Cause) -> Self {
        GroupUpdate {
            group,
            story: cause,
            force,
            before,
            surplus: 0,
            left: None,
            max_unavailable,
            phase: Phase::SetUp,
            undrained_old_nodes: old,
            draining_nodes: Vec::new(),
            terminating_nodes: Vec::new(),
            poll_count: 0,
        }
    }

    /// Returns the number of surge instances: two per zone or `maxUnavailable`, whichever is more.
    pub fn surge(&self, zones: u32) -> u32 {
        self.max_unavailable.max(zones * 2)
    }

    /// Returns the current phase.
    pub fn phase(&self) -> Phase {
        self.phase
    }

    /// Moves the update to `phase`.
    pub fn set_phase(&mut self, phase: Phase) {
        self.phase = phase;
        if phase == Phase::Ended {
            self.draining_nodes.clear();
        }
    }

    /// Increments the number of times that EKS has checked the update's progress, and returns the new count.
    pub fn next_poll_number(&mut self) -> u32 {
        self.poll_count += 1;
        self.poll_count
    }

    /// Returns the old nodes that are not being drained yet.
    pub fn old(&self) -> &[NodeId] {
        &self.undrained_old_nodes
    }

    /// Returns whether `node` is an old node that the update has not terminated yet.
    pub fn is_replacing(&self, node: NodeId) -> bool {
        [&self.undrained_old_nodes, &self.draining_nodes, &self.terminating_nodes]
            .iter()
            .any(|nodes| nodes.contains(&node))
    }

    /// Starts draining the next old node and returns it, unless `maxUnavailable` nodes are already draining or
    /// terminating.
    pub fn start_next_drain(&mut self) -> Option<NodeId> {
        let unavailable = self.draining_nodes.len() + self.terminating_nodes.len();
        if self.phase != Phase::Upgrade
            || self.undrained_old_nodes.is_empty()
            || unavailable >= self.max_unavailable as usize
        {
            return None;
        }
        let node = self.undrained_old_nodes.remove(0);
        self.draining_nodes.push(node);
        Some(node)
    }

    /// Returns whether a node is being drained.
    pub fn is_draining(&self, node: NodeId) -> bool {
        self.draining_nodes.contains(&node)
    }

    /// Records that a node has been drained and is waiting for termination. Returns `false` if the update was not
    /// draining that node.
    pub fn mark_drained(&mut self, node: NodeId) -> bool {
        let was_draining = self.is_draining(node);
        if was_draining {
            self.draining_nodes.retain(|other| *other != node);
            self.terminating_nodes.push(node);
        }
        was_draining
    }

    /// Stops tracking an old node that has been terminated.
    pub fn forget_node(&mut self, node: NodeId) {
        for nodes in [&mut self.undrained_old_nodes, &mut self.draining_nodes, &mut self.terminating_nodes] {
            nodes.retain(|other| *other != node);
        }
    }

    /// Returns whether all old nodes are terminated.
    pub fn has_replaced_all(&self) -> bool {
        self.undrained_old_nodes.is_empty() && self.draining_nodes.is_empty() && self.terminating_nodes.is_empty()
    }

    /// Returns a random delay until EKS next checks the update's progress. `index` identifies the update, so that
    /// different updates get different delays.
    pub(super) fn draw_poll_delay(
        &mut self,
        key: RunKey,
        index: u16,
        distribution: &Distribution,
        stream: StreamId,
    ) -> SimDuration {
        let poll = self.next_poll_number();
        distribution.duration(&mut key.draw(stream, u64::from(index), u64::from(poll)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn update_in_upgrade_phase(max_unavailable: u32) -> GroupUpdate {
        let nodes = (0..3).map(NodeId).collect();
        let mut update = GroupUpdate::new(GroupId(0), 3, max_unavailable, false, nodes, None);
        update.set_phase(Phase::Upgrade);
        update
    }

    /// This is the example in the EKS user guide. With five zones, an update adds 10 surge instances if
    /// `maxUnavailable` is 1, and 20 surge instances if it is 20.
    #[test]
    fn surge_is_the_larger_of_twice_the_zone_count_and_max_unavailable() {
        assert_eq!(
            [
                update_in_upgrade_phase(1).surge(5),
                update_in_upgrade_phase(20).surge(5),
                update_in_upgrade_phase(1).surge(3)
            ],
            [10, 20, 6]
        );
    }

    #[test]
    fn update_drains_at_most_max_unavailable_nodes() {
        let mut update = update_in_upgrade_phase(2);
        assert_eq!(
            [update.start_next_drain(), update.start_next_drain(), update.start_next_drain()],
            [Some(NodeId(0)), Some(NodeId(1)), None]
        );
        assert!(update.mark_drained(NodeId(0)) && !update.mark_drained(NodeId(0)));
        assert_eq!(update.start_next_drain(), None, "the drained instance is not terminated yet");
        update.forget_node(NodeId(0));
        assert_eq!(update.start_next_drain(), Some(NodeId(2)));
        (1..3).map(NodeId).for_each(|node| update.forget_node(node));
        assert!(update.has_replaced_all());
    }
}
