//! Finds the nodes that have sent no heartbeat for `--node-monitor-grace-period`.
//!
//! To save time, the simulator does not visit every node in a pass. The nodes are kept in a linked list that is sorted
//! by last heartbeat, and a pass reads only the nodes with the oldest heartbeats. The start of a grace period is not
//! stored, but computed from the times of past passes.

use super::{END_OF_LIST, MonitorPass, NodeLifecycle, NodeRecord, next_tick};
use crate::engine::cluster::node::Ready;
use crate::ids::NodeId;
use sim_kernel::{SimDuration, SimTime};

impl NodeLifecycle {
    /// Adds the nodes whose grace period has ended to `pass.expired`, and stops monitoring them.
    pub(super) fn collect_expired_nodes(&mut self, now: SimTime, pass: &mut MonitorPass) {
        let mut index = self.oldest_heartbeat_node;
        while index != END_OF_LIST {
            let record = self.nodes[index as usize];
            if record.heartbeat_committed_at + self.grace_period > now {
                break;
            }
            if self.grace_period_start(record.heartbeat_observed_at) + self.grace_period_of(&record) <= now {
                self.remove_from_heartbeat_list(index);
                self.update_zone_counts(NodeId(index), Some(Ready::Unknown));
                pass.expired.push(NodeId(index));
            }
            index = record.newer_heartbeat_node;
        }
        pass.expired.sort_unstable();
    }

    /// Returns the time at which a node's grace period starts, if the controller's cache received the node's last
    /// heartbeat at `observed_at`.
    fn grace_period_start(&self, observed_at: SimTime) -> SimTime {
        self.first_pass_at_or_after(observed_at).max(self.earliest_grace_period_start)
    }

    /// Returns the time of the first monitor pass at or after `observed_at`.
    pub(super) fn first_pass_at_or_after(&self, observed_at: SimTime) -> SimTime {
        let series = self.past_pass_ranges.partition_point(|(first, _)| *first <= observed_at).saturating_sub(1);
        let (first, last) = self.past_pass_ranges[series];
        let pass = next_tick(first, self.monitor_period, observed_at);
        self.past_pass_ranges.get(series + 1).map_or(pass, |(next, _)| if pass > last { *next } else { pass })
    }

    fn grace_period_of(&self, record: &NodeRecord) -> SimDuration {
        if record.has_been_ready { self.grace_period } else { self.grace_period.max(self.startup_grace_period) }
    }

    pub(super) fn append_to_heartbeat_list(&mut self, index: u32) {
        let last = self.newest_heartbeat_node;
        let record = &mut self.nodes[index as usize];
        record.older_heartbeat_node = last;
        record.newer_heartbeat_node = END_OF_LIST;
        record.is_in_heartbeat_list = true;
        self.newest_heartbeat_node = index;
        match last {
            END_OF_LIST => self.oldest_heartbeat_node = index,
            _ => self.nodes[last as usize].newer_heartbeat_node = index,
        }
    }

    pub(super) fn prepend_to_heartbeat_list(&mut self, index: u32) {
        let first = self.oldest_heartbeat_node;
        let record = &mut self.nodes[index as usize];
        record.older_heartbeat_node = END_OF_LIST;
        record.newer_heartbeat_node = first;
        record.is_in_heartbeat_list = true;
        self.oldest_heartbeat_node = index;
        match first {
            END_OF_LIST => self.newest_heartbeat_node = index,
            _ => self.nodes[first as usize].older_heartbeat_node = index,
        }
    }

    pub(super) fn remove_from_heartbeat_list(&mut self, index: u32) {
        self.unlink_from_heartbeat_list(index);
        self.nodes[index as usize].is_in_heartbeat_list = false;
    }

    #[inline]
    pub(super) fn unlink_from_heartbeat_list(&mut self, index: u32) {
        let NodeRecord { older_heartbeat_node: older, newer_heartbeat_node: newer, .. } = self.nodes[index as usize];
        match older {
            END_OF_LIST => self.oldest_heartbeat_node = newer,
            _ => self.nodes[older as usize].newer_heartbeat_node = newer,
        }
        match newer {
            END_OF_LIST => self.newest_heartbeat_node = older,
            _ => self.nodes[newer as usize].older_heartbeat_node = older,
        }
    }
}
