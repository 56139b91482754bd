//! A patch of Fargate's operating system: micro-VMs are replaced, zone by zone. Their pods are to be evicted; those that do
//! not go in time are left to a later date.

use crate::cause::Cause;
use crate::ids::NodeId;
use std::collections::VecDeque;

/// The patch that is under way, if one is.
#[derive(Clone, Debug, Default)]
pub struct FargatePatch {
    /// The fact that tells of it.
    pub story: Cause,
    /// The old micro-VMs of each zone whose turn has not come.
    later: VecDeque<Vec<NodeId>>,
    /// Those of the zone whose turn it is that still run.
    current: Vec<NodeId>,
    /// Zones whose turn has come, of all patches.
    turns: u32,
    is_under_way: bool,
}

impl FargatePatch {
    /// A patch begins, with the micro-VMs of each zone that has some.
    pub fn begins(&mut self, zones: Vec<Vec<NodeId>>, story: Cause) {
        assert!(!self.is_under_way, "one patch at a time");
        (self.later, self.story, self.is_under_way) = (zones.into(), story, true);
    }

    /// Whether one is under way.
    pub fn is_under_way(&self) -> bool {
        self.is_under_way
    }

    /// The turn of the next zone: its number, and the micro-VMs whose pods are to go. `None` ends the patch.
    pub fn next_zone(&mut self) -> Option<(u32, Vec<NodeId>)> {
        let Some(zone) = self.later.pop_front() else {
            self.is_under_way = false;
            return None;
        };
        self.turns += 1;
        self.current.clone_from(&zone);
        Some((self.turns, zone))
    }

    /// Whether the pod on a micro-VM is to be evicted now.
    pub fn evicts(&self, node: NodeId) -> bool {
        self.current.contains(&node)
    }

    /// A micro-VM has ended. Whether it was the last one of the zone whose turn it is.
    pub fn is_gone(&mut self, node: NodeId) -> bool {
        let before = self.current.len();
        self.later.iter_mut().chain([&mut self.current]).for_each(|zone| zone.retain(|other| *other != node));
        self.current.len() < before && self.current.is_empty()
    }

    /// The time of a zone is over: the micro-VMs whose pods are still there, if it is still that zone's turn.
    pub fn gives_up(&mut self, turn: u32) -> Vec<NodeId> {
        if turn == self.turns { std::mem::take(&mut self.current) } else { Vec::new() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_zone_comes_after_another_and_what_stays_is_given_up() {
        let [a, b, c] = [0, 1, 2].map(NodeId);
        let mut patch = FargatePatch::default();
        patch.begins(vec![vec![a, b], vec![c]], None);
        assert_eq!(patch.next_zone(), Some((1, vec![a, b])));
        assert!(patch.evicts(a) && !patch.evicts(c));
        assert!(!patch.is_gone(a));
        assert_eq!((patch.gives_up(2), patch.gives_up(1)), (Vec::new(), vec![b]));
        assert!(!patch.is_gone(b), "nobody waits for it any more");
        assert_eq!(patch.next_zone(), Some((2, vec![c])));
        assert!(patch.is_gone(c));
        assert_eq!((patch.next_zone(), patch.is_under_way()), (None, false));
    }
}
