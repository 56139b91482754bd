//! The node lifecycle controller's state: expired heartbeats, the disruption state of each zone, and the nodes to
//! taint.
//!
//! The controller checks all nodes in a monitor pass (`monitorNodeHealth`) every `monitor_period`. A node's grace
//! period starts at the first pass that sees its latest heartbeat. Only a pass can find that the grace period has
//! expired.
//!
//! `heartbeats` finds the nodes whose grace period has expired, and `disruption` decides the state and the eviction
//! rate of each zone.
//!
//! A pass waits for its API requests to complete and then updates the zone states. The next pass starts one
//! `monitor_period` after that.
//!
//! Not modelled: the `node.kubernetes.io/exclude-disruption` label.

mod disruption;
mod heartbeats;

use super::taint_queue::ZoneTaintQueue;
use crate::cause::Cause;
use crate::engine::cluster::node::{Node, Ready};
use crate::ids::NodeId;
use crate::parameters::NodeLifecycleParameters;
use crate::plan::ZoneId;
use crate::record::Balance;
use sim_kernel::{SimDuration, SimTime};

/// The disruption state of a zone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ZoneState {
    /// The zone is neither partially nor fully disrupted.
    Normal,
    /// At least three nodes are NotReady, and the fraction of NotReady nodes has reached `--unhealthy-zone-threshold`.
    Partial,
    /// No node is Ready.
    Full,
}

/// The results of one monitor pass (`monitorNodeHealth`). The caller owns this value and clears it before each pass.
#[derive(Clone, Debug, Default)]
pub struct MonitorPass {
    /// The nodes whose heartbeats have timed out. The caller must set their Ready condition to Unknown.
    pub expired: Vec<NodeId>,
    /// The nodes whose taints the caller must remove. Either the node is Ready again, or all zones are fully disrupted.
    pub reachable: Vec<NodeId>,
    /// Zones whose state changed, with the old and the new state.
    pub zones: Vec<(ZoneId, ZoneState, ZoneState)>,
    /// Whether this pass found that a full disruption of all zones has begun or ended.
    ///
    /// - `Some(true)`: no zone has a Ready node any more, so evictions have stopped.
    /// - `Some(false)`: a zone has a Ready node again, so evictions have resumed.
    /// - `None`: nothing changed, or the cluster had no nodes when evictions stopped.
    pub all_dark: Option<bool>,
}

impl MonitorPass {
    /// Clears the results, for the next pass.
    pub fn clear(&mut self) {
        self.expired.clear();
        self.reachable.clear();
        self.zones.clear();
        self.all_dark = None;
    }

    /// Returns the timeline event that explains a zone's recovery. It is the latest timeline event of a node in that
    /// zone that recovered in this pass.
    pub(super) fn zone_recovery_cause(&self, zone: ZoneId, nodes: &[Node]) -> Cause {
        let mut recovered = self.reachable.iter().filter(|node| nodes[node.index()].zone == zone);
        recovered.find_map(|node| nodes[node.index()].story)
    }
}

/// The link at either end of the list of heartbeats.
const END_OF_LIST: u32 = u32::MAX;

/// The controller's record of a node.
#[derive(Clone, Copy, Debug)]
struct NodeRecord {
    /// The time at which etcd committed the node's last heartbeat. The linked list of nodes is sorted by this time.
    heartbeat_committed_at: SimTime,
    /// The time at which the node's last heartbeat reached the controller's cache.
    heartbeat_observed_at: SimTime,
    older_heartbeat_node: u32,
    newer_heartbeat_node: u32,
    heartbeat_count: u32,
    zone: ZoneId,
    is_in_heartbeat_list: bool,
    /// Whether the node has ever been Ready. If so, the startup grace period no longer applies.
    has_been_ready: bool,
    has_condition_changed: bool,
    /// The Ready condition in the Node object, or `None` if the object does not exist.
    ready_condition: Option<Ready>,
    /// The Ready condition under which `ZoneHealth` counts this node. It lags behind `ready_condition` until the next
    /// monitor pass.
    ready_in_zone_counts: Option<Ready>,
}

/// The phase of the monitor loop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum MonitorPhase {
    /// Waiting for the next pass.
    Idle,
    /// The controller's workers are updating the Node objects that the pass has listed in its `MonitorPass`.
    UpdatingNodes,
    /// The pass has updated the zone states. If all zones have become fully disrupted, the controller's workers are
    /// removing the taints of all nodes.
    ZonesUpdated,
}

#[derive(Clone, Copy, Debug)]
struct ZoneHealth {
    ready_nodes: u32,
    not_ready_nodes: u32,
    state: ZoneState,
}

impl ZoneHealth {
    const EMPTY: ZoneHealth = ZoneHealth { ready_nodes: 0, not_ready_nodes: 0, state: ZoneState::Normal };

    fn has_nodes(&self) -> bool {
        self.ready_nodes + self.not_ready_nodes > 0
    }
}

/// The node lifecycle controller.
#[derive(Clone, Debug)]
pub struct NodeLifecycle {
    monitor_period: SimDuration,
    grace_period: SimDuration,
    startup_grace_period: SimDuration,
    unhealthy_zone_threshold: f64,
    eviction_rate: f64,
    secondary_eviction_rate: f64,
    large_zone_threshold: u64,
    taint_poll_period: SimDuration,
    /// The times of past monitor passes. Passes that are exactly one period apart form a series, and each entry holds
    /// the times of the first and the last pass of one series. With a period of 5 s, passes at 0, 5, 10 and 17 s are
    /// stored as `[(0, 10), (17, 17)]`.
    past_pass_ranges: Vec<(SimTime, SimTime)>,
    phase: MonitorPhase,
    /// The work queue keys of the nodes whose update failed. The next monitor pass retries these updates.
    keys_to_retry: Vec<u32>,
    first_taint_poll: SimTime,
    /// The earliest time at which a grace period can start. It is the time of the current leader's first monitor pass,
    /// or the time at which the cluster last recovered from a full disruption of all zones.
    earliest_grace_period_start: SimTime,
    nodes: Vec<NodeRecord>,
    oldest_heartbeat_node: u32,
    newest_heartbeat_node: u32,
    nodes_with_changed_condition: Vec<NodeId>,
    zones: Vec<ZoneHealth>,
    taint_queues: Vec<ZoneTaintQueue>,
    are_all_zones_fully_disrupted: bool,
    /// Whether the cluster had any nodes when evictions stopped.
    had_nodes_when_evictions_stopped: bool,
}

impl NodeLifecycle {
    /// Creates a controller without nodes.
    pub fn new(parameters: &NodeLifecycleParameters, zones: usize) -> Self {
        NodeLifecycle {
            monitor_period: parameters.monitor_period,
            grace_period: parameters.grace_period,
            startup_grace_period: parameters.startup_grace_period,
            unhealthy_zone_threshold: parameters.unhealthy_zone_threshold,
            eviction_rate: parameters.eviction_rate,
            secondary_eviction_rate: parameters.secondary_eviction_rate,
            large_zone_threshold: parameters.large_zone_nodes,
            taint_poll_period: parameters.eviction_poll,
            past_pass_ranges: vec![(SimTime::ZERO, SimTime::ZERO)],
            phase: MonitorPhase::Idle,
            keys_to_retry: Vec::new(),
            first_taint_poll: SimTime::ZERO,
            earliest_grace_period_start: SimTime::ZERO,
            nodes: Vec::new(),
            oldest_heartbeat_node: END_OF_LIST,
            newest_heartbeat_node: END_OF_LIST,
            nodes_with_changed_condition: Vec::new(),
            zones: vec![ZoneHealth::EMPTY; zones],
            taint_queues: vec![ZoneTaintQueue::new(parameters.eviction_rate); zones],
            are_all_zones_fully_disrupted: false,
            had_nodes_when_evictions_stopped: false,
        }
    }

    /// Starts tracking a new node in `zone`. Nodes must be added in order of their IDs, and may be added before they
    /// register.
    pub fn add(&mut self, zone: ZoneId) {
        self.nodes.push(NodeRecord {
            heartbeat_committed_at: SimTime::ZERO,
            heartbeat_observed_at: SimTime::ZERO,
            older_heartbeat_node: END_OF_LIST,
            newer_heartbeat_node: END_OF_LIST,
            heartbeat_count: 0,
            zone,
            is_in_heartbeat_list: false,
            has_been_ready: false,
            has_condition_changed: false,
            ready_condition: None,
            ready_in_zone_counts: None,
        });
    }

    /// Resets the state for a newly elected controller manager. `first_pass` is the time of its first monitor pass, and
    /// `first_poll` is the time at which it first polls the queues of nodes to taint.
    pub fn reset_for_new_leader(&mut self, first_pass: SimTime, first_poll: SimTime) {
        self.past_pass_ranges.clear();
        self.past_pass_ranges.push((first_pass, first_pass));
        self.phase = MonitorPhase::Idle;
        self.keys_to_retry.clear();
        self.first_taint_poll = first_poll;
        self.earliest_grace_period_start = first_pass;
        self.are_all_zones_fully_disrupted = false;
        self.had_nodes_when_evictions_stopped = false;
        self.nodes_with_changed_condition.clear();
        self.zones.fill(ZoneHealth::EMPTY);
        for taints in &mut self.taint_queues {
            taints.reset_for_new_leader(self.eviction_rate);
        }
        for index in 0..self.nodes.len() {
            let node = &mut self.nodes[index];
            node.ready_in_zone_counts = None;
            node.has_condition_changed = node.ready_condition.is_some();
            let must_monitor =
                !node.is_in_heartbeat_list && matches!(node.ready_condition, Some(Ready::True | Ready::False));
            if node.has_condition_changed {
                self.nodes_with_changed_condition.push(NodeId(index as u32));
            }
            if must_monitor {
                self.prepend_to_heartbeat_list(index as u32);
            }
        }
    }

    /// Increments and returns a node's heartbeat count. The count selects the random numbers for a heartbeat, so that
    /// each heartbeat gets different delays.
    #[inline]
    pub fn next_heartbeat_number(&mut self, node: NodeId) -> u64 {
        let count = &mut self.nodes[node.index()].heartbeat_count;
        *count += 1;
        u64::from(*count)
    }

    /// Records a node's heartbeat. etcd committed the heartbeat at `committed_at`, and the controller's cache receives
    /// it at `observed_at`.
    #[inline]
    pub fn record_heartbeat(&mut self, node: NodeId, committed_at: SimTime, observed_at: SimTime) {
        let index = node.0;
        let record = &mut self.nodes[node.index()];
        record.heartbeat_committed_at = committed_at;
        record.heartbeat_observed_at = observed_at;
        if record.is_in_heartbeat_list && self.newest_heartbeat_node != index {
            self.unlink_from_heartbeat_list(index);
            self.append_to_heartbeat_list(index);
        }
    }

    /// Returns whether the controller expects heartbeats from a node.
    pub fn expects_heartbeats(&self, node: NodeId) -> bool {
        self.nodes[node.index()].is_in_heartbeat_list
    }

    /// Records a node's Ready condition, or `None` if there is no Node object.
    pub fn record_ready_condition(&mut self, node: NodeId, ready: Option<Ready>) {
        let record = &mut self.nodes[node.index()];
        record.ready_condition = ready;
        record.has_been_ready |= ready == Some(Ready::True);
        if !std::mem::replace(&mut record.has_condition_changed, true) {
            self.nodes_with_changed_condition.push(node);
        }
        let is_watched = matches!(ready, Some(Ready::True | Ready::False));
        match (is_watched, self.nodes[node.index()].is_in_heartbeat_list) {
            (true, false) => self.append_to_heartbeat_list(node.0),
            (false, true) => self.remove_from_heartbeat_list(node.0),
            _ => {}
        }
    }

    /// Ends the current monitor pass and returns the start time of the next one. Returns `None` if no pass is in
    /// progress.
    pub fn finish_monitor_pass(&mut self, now: SimTime) -> Option<SimTime> {
        let before = std::mem::replace(&mut self.phase, MonitorPhase::Idle);
        (before != MonitorPhase::Idle).then(|| now + self.monitor_period)
    }

    /// Updates the disruption state of each zone. Call this after the Node objects have been updated in a monitor pass.
    /// Further calls in the same pass do nothing.
    ///
    /// If all zones become fully disrupted, adds every node to `pass.reachable`, so that the caller removes all taints.
    pub fn update_zone_disruption_states(&mut self, now: SimTime, pass: &mut MonitorPass) {
        if self.phase == MonitorPhase::UpdatingNodes {
            self.phase = MonitorPhase::ZonesUpdated;
            self.handle_disruption(now, pass);
        }
    }

    /// Adds a node that was just marked Unknown to its zone's queue of nodes to taint. Without this call, the next
    /// monitor pass would add the node.
    pub fn queue_for_tainting(&mut self, node: NodeId) {
        let zone = self.nodes[node.index()].zone;
        self.taint_queues[zone.index()].add(node);
    }

    /// Saves the work queue key of a node whose update failed. The next monitor pass retries the update.
    pub fn record_failed_update(&mut self, key: u32) {
        self.keys_to_retry.push(key);
    }

    /// Returns whether a node whose heartbeat has timed out should still be marked Unknown. Call this just before a
    /// worker updates the node. If a heartbeat has arrived since the monitor pass started, returns `false` and resumes
    /// monitoring the node's heartbeats.
    pub fn confirm_heartbeat_timeout(&mut self, node: NodeId, now: SimTime) -> bool {
        let (_, pass_started_at) = self.past_pass_ranges.last().expect("a leader starts with one series of passes");
        let record = self.nodes[node.index()];
        let has_recovered = record.heartbeat_observed_at > *pass_started_at && record.heartbeat_observed_at <= now;
        if has_recovered {
            self.record_ready_condition(node, record.ready_condition);
        }
        !has_recovered
    }

    /// Removes and returns the work queue keys of the nodes whose update failed in earlier monitor passes.
    pub fn take_failed_updates(&mut self) -> Vec<u32> {
        std::mem::take(&mut self.keys_to_retry)
    }

    /// Starts a monitor pass and writes its results to `pass`. The caller must update the nodes that `pass` lists, and
    /// then call [`NodeLifecycle::update_zone_disruption_states`].
    pub fn start_monitor_pass(&mut self, now: SimTime, pass: &mut MonitorPass) {
        self.phase = MonitorPhase::UpdatingNodes;
        let (first, last) = self.past_pass_ranges.last_mut().expect("a leader starts with one series of passes");
        if next_tick(*first, self.monitor_period, now) == now {
            *last = now;
        } else {
            self.past_pass_ranges.push((now, now)); // The previous pass delayed this one, so a new series starts.
        }
        self.apply_condition_changes(pass);
        self.collect_expired_nodes(now, pass);
    }

    /// Dequeues as many nodes as each zone's rate limiter allows, and appends them to `nodes` for the caller to taint.
    /// If tainting a node fails, the caller must call [`NodeLifecycle::requeue_for_tainting`].
    pub fn dequeue_nodes_to_taint(&mut self, now: SimTime, nodes: &mut Vec<NodeId>) {
        for zone in &mut self.taint_queues {
            while let Some(node) = zone.next(now) {
                // As in upstream, a node that has been deleted or has become Ready in the meantime still consumes a
                // rate limiter token.
                if matches!(self.nodes[node.index()].ready_condition, Some(Ready::Unknown | Ready::False)) {
                    nodes.push(node);
                }
            }
        }
    }

    /// Returns the earliest time at which a queued node can be tainted, rounded up to the controller's next poll of its
    /// queues. Returns `None` if no node is queued in a zone with an eviction rate above 0.
    pub fn next_taint(&self, now: SimTime) -> Option<SimTime> {
        let due = self.taint_queues.iter().filter_map(|zone| zone.due(now)).min()?;
        Some(next_tick(self.first_taint_poll, self.taint_poll_period, due))
    }

    /// Queues a node again after the API request to taint it has failed, unless the node is Ready or deleted.
    pub fn requeue_for_tainting(&mut self, node: NodeId) {
        let record = self.nodes[node.index()];
        if matches!(record.ready_condition, Some(Ready::Unknown | Ready::False)) {
            self.taint_queues[record.zone.index()].requeue(node);
        }
    }

    /// Returns a zone's disruption state, as the last monitor pass computed it.
    #[cfg(test)]
    pub fn zone_state(&self, zone: ZoneId) -> ZoneState {
        self.zones[zone.index()].state
    }

    /// Returns how many nodes have entered a zone's taint queue, have left it and are still in it. The counts are used
    /// to check that no node goes missing. `queue_name` is the queue's name in the result.
    pub fn taint_balance(&self, zone: ZoneId, queue_name: String) -> Balance {
        self.taint_queues[zone.index()].balance(queue_name)
    }

    fn apply_condition_changes(&mut self, pass: &mut MonitorPass) {
        // Sort by node ID. etcd may have committed these changes in one batch, so their arrival order is arbitrary.
        self.nodes_with_changed_condition.sort_unstable();
        for node in std::mem::take(&mut self.nodes_with_changed_condition) {
            let record = &mut self.nodes[node.index()];
            record.has_condition_changed = false;
            let (zone, ready, counted) = (record.zone, record.ready_condition, record.ready_in_zone_counts);
            self.update_zone_counts(node, ready);
            match ready {
                Some(Ready::Unknown | Ready::False) => self.taint_queues[zone.index()].add(node),
                Some(Ready::True) if counted != Some(Ready::True) => {
                    self.taint_queues[zone.index()].remove(node);
                    pass.reachable.push(node);
                }
                _ => {}
            }
        }
    }
}

/// Returns the first time `origin + n * period` at or after `at`, or `origin` if `at` is earlier.
fn next_tick(origin: SimTime, period: SimDuration, at: SimTime) -> SimTime {
    let steps = at.saturating_since(origin).as_nanos().div_ceil(period.as_nanos());
    origin + period * steps
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parameters::Parameters;

    fn at_millis(millis: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_millis(millis)
    }

    fn controller_with_ready_nodes(nodes: &[(u8, u32)]) -> NodeLifecycle {
        let mut controller = NodeLifecycle::new(&Parameters::default().node_lifecycle, nodes.len());
        for &(zone, count) in nodes {
            for _ in 0..count {
                controller.add(ZoneId(zone));
                controller.record_ready_condition(NodeId(controller.nodes.len() as u32 - 1), Some(Ready::True));
            }
        }
        controller.reset_for_new_leader(at_millis(2_000), at_millis(2_000));
        run_monitor_pass(&mut controller, at_millis(2_000));
        controller
    }

    fn run_monitor_pass(controller: &mut NodeLifecycle, now: SimTime) -> MonitorPass {
        let mut pass = MonitorPass::default();
        controller.start_monitor_pass(now, &mut pass);
        controller.update_zone_disruption_states(now, &mut pass);
        pass
    }

    #[test]
    fn zone_state_matches_upstream() {
        let state = |ready, not_ready| ZoneState::of(ready, not_ready, 0.55);
        assert_eq!(state(0, 0), ZoneState::Normal);
        assert_eq!(state(0, 1), ZoneState::Full);
        assert_eq!(state(1, 2), ZoneState::Normal, "two are too few");
        assert_eq!(state(2, 3), ZoneState::Partial);
        assert_eq!(state(46, 54), ZoneState::Normal);
        assert_eq!(state(45, 55), ZoneState::Partial);
    }

    #[test]
    fn grace_period_starts_at_the_first_pass_that_observes_the_heartbeat() {
        let mut controller = controller_with_ready_nodes(&[(0, 2)]);
        controller.record_heartbeat(NodeId(0), at_millis(11_950), at_millis(11_990));
        controller.record_heartbeat(NodeId(1), at_millis(11_980), at_millis(12_010));
        assert!(run_monitor_pass(&mut controller, at_millis(57_000)).expired.is_empty());
        assert_eq!(run_monitor_pass(&mut controller, at_millis(62_000)).expired, [NodeId(0)], "seen at 12 s, 50 s ago");
        assert_eq!(run_monitor_pass(&mut controller, at_millis(67_000)).expired, [NodeId(1)], "seen at 17 s");
    }

    /// A monitor pass that waits for slow API requests delays the next pass. A heartbeat that arrives in the meantime
    /// is observed late, so the node's grace period starts late too.
    #[test]
    fn slow_pass_delays_the_observation_of_heartbeats() {
        let mut controller = controller_with_ready_nodes(&[(0, 2), (1, 1)]);
        controller.record_heartbeat(NodeId(1), at_millis(6_500), at_millis(6_500));
        controller.record_heartbeat(NodeId(2), at_millis(40_000), at_millis(40_000));
        run_monitor_pass(&mut controller, at_millis(7_000));
        run_monitor_pass(&mut controller, at_millis(33_000));
        assert_eq!(run_monitor_pass(&mut controller, at_millis(58_000)).expired, [NodeId(0), NodeId(1)]);
        let mut late = controller.clone();
        assert_eq!(controller.first_pass_at_or_after(at_millis(6_900)), at_millis(7_000));
        assert_eq!(controller.first_pass_at_or_after(at_millis(7_100)), at_millis(33_000));
        assert_eq!(late.finish_monitor_pass(at_millis(60_000)), Some(at_millis(65_000)));
        assert_eq!(late.finish_monitor_pass(at_millis(60_000)), None);
    }

    #[test]
    fn node_that_reports_not_ready_is_queued_for_tainting() {
        let mut controller = controller_with_ready_nodes(&[(0, 1), (1, 1)]);
        controller.record_ready_condition(NodeId(0), Some(Ready::False));
        run_monitor_pass(&mut controller, at_millis(7_000));
        let mut nodes = Vec::new();
        controller.dequeue_nodes_to_taint(at_millis(7_000), &mut nodes);
        assert_eq!(nodes, [NodeId(0)]);
    }

    #[test]
    fn node_queued_during_a_pass_is_tainted_before_the_zone_state_changes() {
        let mut controller = controller_with_ready_nodes(&[(0, 5), (1, 1)]);
        controller.record_heartbeat(NodeId(4), at_millis(50_000), at_millis(50_000));
        controller.record_heartbeat(NodeId(5), at_millis(50_000), at_millis(50_000));
        let mut pass = MonitorPass::default();
        controller.start_monitor_pass(at_millis(52_000), &mut pass);
        assert_eq!(pass.expired.len(), 4);
        for node in pass.expired.clone() {
            controller.record_ready_condition(node, Some(Ready::Unknown));
            controller.queue_for_tainting(node);
        }
        assert_eq!(controller.next_taint(at_millis(52_010)), Some(at_millis(52_100)), "the next poll of the queues");
        let mut nodes = Vec::new();
        controller.dequeue_nodes_to_taint(at_millis(52_100), &mut nodes);
        assert_eq!(nodes, [NodeId(0)]);
        controller.update_zone_disruption_states(at_millis(52_200), &mut pass);
        assert_eq!(controller.zone_state(ZoneId(0)), ZoneState::Partial);
        assert_eq!(controller.next_taint(at_millis(52_200)), None, "a small zone that is partly disrupted");
        run_monitor_pass(&mut controller, at_millis(57_200));
        assert_eq!(controller.taint_balance(ZoneId(0), "queue".to_owned()).arrived, 4, "no node is queued twice");
    }

    /// Before Kubernetes 1.34, one monitor pass marks a node Unknown, and only the next pass queues the node for
    /// tainting.
    #[test]
    fn unknown_node_is_tainted_after_the_next_pass() {
        let mut controller = controller_with_ready_nodes(&[(0, 1), (1, 1)]);
        controller.record_heartbeat(NodeId(1), at_millis(50_000), at_millis(50_000));
        assert_eq!(run_monitor_pass(&mut controller, at_millis(52_000)).expired, [NodeId(0)]);
        controller.record_ready_condition(NodeId(0), Some(Ready::Unknown));
        assert_eq!(controller.next_taint(at_millis(52_100)), None, "not queued before the next pass");
        run_monitor_pass(&mut controller, at_millis(57_000));
        assert_eq!(controller.next_taint(at_millis(57_000)), Some(at_millis(57_000)));
        let mut nodes = Vec::new();
        controller.dequeue_nodes_to_taint(at_millis(57_000), &mut nodes);
        assert_eq!(nodes, [NodeId(0)]);
    }

    #[test]
    fn recovered_node_is_removed_from_the_taint_queue() {
        let mut controller = controller_with_ready_nodes(&[(0, 1), (1, 1)]);
        controller.record_ready_condition(NodeId(0), Some(Ready::Unknown));
        run_monitor_pass(&mut controller, at_millis(57_000));
        controller.record_ready_condition(NodeId(0), Some(Ready::True));
        assert_eq!(run_monitor_pass(&mut controller, at_millis(62_000)).reachable, [NodeId(0)]);
        assert_eq!(controller.next_taint(at_millis(62_000)), None);
    }

    #[test]
    fn tainting_stops_during_full_disruption_and_grace_periods_restart_afterwards() {
        let mut controller = controller_with_ready_nodes(&[(0, 1), (1, 2)]);
        for node in 0..2 {
            controller.record_ready_condition(NodeId(node), Some(Ready::Unknown));
        }
        controller.record_heartbeat(NodeId(2), at_millis(3_000), at_millis(3_000));
        let disrupted = run_monitor_pass(&mut controller, at_millis(57_000));
        assert_eq!((disrupted.all_dark, disrupted.expired), (Some(true), vec![NodeId(2)]));
        controller.record_ready_condition(NodeId(2), Some(Ready::Unknown));
        run_monitor_pass(&mut controller, at_millis(62_000));
        assert_eq!(controller.next_taint(at_millis(62_000)), None);

        controller.record_ready_condition(NodeId(2), Some(Ready::True));
        controller.record_heartbeat(NodeId(2), at_millis(61_000), at_millis(61_000));
        assert_eq!(run_monitor_pass(&mut controller, at_millis(67_000)).all_dark, Some(false));
        let due = controller.next_taint(at_millis(67_000)).expect("nodes 0 and 1 are still Unknown");
        assert_eq!(due, at_millis(77_000), "the new limiter is drained, since the old one had a rate of 0");
        assert!(
            run_monitor_pass(&mut controller, at_millis(112_000)).expired.is_empty(),
            "61 s, but its grace period restarted at 67 s"
        );
        assert_eq!(run_monitor_pass(&mut controller, at_millis(117_000)).expired, [NodeId(2)]);
    }

    #[test]
    fn new_leader_restarts_every_grace_period() {
        let mut controller = controller_with_ready_nodes(&[(0, 2)]);
        controller.record_heartbeat(NodeId(1), at_millis(30_000), at_millis(30_000));
        assert_eq!(
            run_monitor_pass(&mut controller, at_millis(52_000)).expired,
            [NodeId(0)],
            "its NotReady never reached the API"
        );
        controller.reset_for_new_leader(at_millis(60_000), at_millis(60_000));
        for pass in 12..22 {
            assert!(run_monitor_pass(&mut controller, at_millis(pass * 5_000)).expired.is_empty());
        }
        assert_eq!(run_monitor_pass(&mut controller, at_millis(110_000)).expired, [NodeId(0), NodeId(1)]);
    }
}
