//! The state of Fargate OS patching: the micro-VMs that are still to be replaced, by zone.

use crate::cause::Cause;
use crate::ids::NodeId;
use std::collections::VecDeque;

/// The OS patching in progress, if any.
#[derive(Clone, Debug, Default)]
pub struct FargatePatch {
    /// The timeline event that reports the start of the patching.
    pub story: Cause,
    /// The unpatched micro-VMs of each zone that is still to be patched.
    remaining_zones: VecDeque<Vec<NodeId>>,
    /// The unpatched micro-VMs that still run in the zone being patched.
    unpatched_in_current_zone: Vec<NodeId>,
    /// The number of zones whose patching has started. This is also the sequence number of the current zone.
    zones_started: u32,
    is_under_way: bool,
}

impl FargatePatch {
    /// Starts patching. `zones` lists the micro-VMs by zone, omitting empty zones.
    pub fn start(&mut self, zones: Vec<Vec<NodeId>>, cause: Cause) {
        assert!(!self.is_under_way, "one patch at a time");
        self.remaining_zones = zones.into();
        self.story = cause;
        self.is_under_way = true;
    }

    /// Returns whether patching is in progress.
    pub fn is_under_way(&self) -> bool {
        self.is_under_way
    }

    /// Starts to patch the next zone, and returns that zone's sequence number and micro-VMs. If no zone is left, ends
    /// the patching and returns `None`.
    pub fn next_zone(&mut self) -> Option<(u32, Vec<NodeId>)> {
        // A zone ends with its last micro-VM, so a zone that has already lost all of them would never end.
        self.remaining_zones.retain(|zone| !zone.is_empty());
        let Some(zone) = self.remaining_zones.pop_front() else {
            self.is_under_way = false;
            return None;
        };
        self.zones_started += 1;
        self.unpatched_in_current_zone.clone_from(&zone);
        Some((self.zones_started, zone))
    }

    /// Returns whether a micro-VM is unpatched and in the zone being patched, which means that its pod must be evicted.
    pub fn needs_eviction(&self, node: NodeId) -> bool {
        self.unpatched_in_current_zone.contains(&node)
    }

    /// Removes a terminated micro-VM from the micro-VMs to patch. Returns whether it was the last unpatched micro-VM in
    /// the current zone.
    pub fn forget_micro_vm(&mut self, node: NodeId) -> bool {
        let before = self.unpatched_in_current_zone.len();
        for zone in self.remaining_zones.iter_mut().chain([&mut self.unpatched_in_current_zone]) {
            zone.retain(|other| *other != node);
        }
        self.unpatched_in_current_zone.len() < before && self.unpatched_in_current_zone.is_empty()
    }

    /// Abandons the evictions in the zone with the sequence number `zone_number`, and returns the zone's unpatched
    /// micro-VMs. Returns an empty list if patching has already moved on to a later zone.
    pub fn abandon_evictions(&mut self, zone_number: u32) -> Vec<NodeId> {
        if zone_number == self.zones_started { std::mem::take(&mut self.unpatched_in_current_zone) } else { Vec::new() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zones_are_patched_in_order_and_a_timeout_returns_the_remaining_nodes() {
        let [a, b, c] = [0, 1, 2].map(NodeId);
        let mut patch = FargatePatch::default();
        patch.start(vec![vec![a, b], vec![c]], None);
        assert_eq!(patch.next_zone(), Some((1, vec![a, b])));
        assert!(patch.needs_eviction(a) && !patch.needs_eviction(c));
        assert!(!patch.forget_micro_vm(a));
        assert_eq!((patch.abandon_evictions(2), patch.abandon_evictions(1)), (Vec::new(), vec![b]));
        assert!(!patch.forget_micro_vm(b), "the zone has already timed out");
        assert_eq!(patch.next_zone(), Some((2, vec![c])));
        assert!(patch.forget_micro_vm(c));
        assert_eq!((patch.next_zone(), patch.is_under_way()), (None, false));
    }

    #[test]
    fn zone_whose_micro_vms_end_before_its_turn_is_skipped() {
        let [a, b, c, d] = [0, 1, 2, 3].map(NodeId);
        let mut patch = FargatePatch::default();
        patch.start(vec![vec![a], vec![b], vec![c], vec![d]], None);
        patch.next_zone();
        for node in [b, d, a] {
            patch.forget_micro_vm(node);
        }
        assert_eq!(patch.next_zone(), Some((2, vec![c])));
        patch.forget_micro_vm(c);
        assert_eq!((patch.next_zone(), patch.is_under_way()), (None, false));
    }
}
