//! The disruption state of each zone, and the rate at which its nodes are tainted. Follows `handleDisruption` in
//! `pkg/controller/nodelifecycle/node_lifecycle_controller.go`.

use super::{MonitorPass, NodeLifecycle, ZoneHealth, ZoneState};
use crate::engine::cluster::node::Ready;
use crate::ids::NodeId;
use crate::plan::ZoneId;
use sim_kernel::SimTime;

impl ZoneState {
    /// Computes the state of a zone from its node counts (`ComputeZoneState`).
    pub fn of(ready: u32, not_ready: u32, threshold: f64) -> Self {
        let fraction = f64::from(not_ready) / f64::from(ready + not_ready).max(1.0);
        match (ready, not_ready) {
            (0, 1..) => ZoneState::Full,
            (_, 3..) if fraction >= threshold => ZoneState::Partial,
            _ => ZoneState::Normal,
        }
    }

    /// Returns the name used in reports.
    pub fn name(self) -> &'static str {
        match self {
            ZoneState::Normal => "normal",
            ZoneState::Partial => "partial disruption",
            ZoneState::Full => "full disruption",
        }
    }
}

impl NodeLifecycle {
    /// Moves a node to the count of its zone that matches `ready`.
    pub(super) fn update_zone_counts(&mut self, node: NodeId, ready: Option<Ready>) {
        let record = &mut self.nodes[node.index()];
        let zone = &mut self.zones[record.zone.index()];
        match record.ready_in_zone_counts {
            None => {}
            Some(Ready::True) => zone.ready_nodes -= 1,
            Some(_) => zone.not_ready_nodes -= 1,
        }
        match ready {
            None => {}
            Some(Ready::True) => zone.ready_nodes += 1,
            Some(_) => zone.not_ready_nodes += 1,
        }
        record.ready_in_zone_counts = ready;
    }

    pub(super) fn handle_disruption(&mut self, now: SimTime, pass: &mut MonitorPass) {
        let all_disrupted = self.zones.iter().filter(|zone| zone.has_nodes()).all(|zone| {
            ZoneState::of(zone.ready_nodes, zone.not_ready_nodes, self.unhealthy_zone_threshold) == ZoneState::Full
        });
        let was_all_disrupted = std::mem::replace(&mut self.are_all_zones_fully_disrupted, all_disrupted);
        match (was_all_disrupted, all_disrupted) {
            (true, true) => {}
            (false, true) => self.stop_evictions(pass),
            (true, false) => self.resume_evictions(now, pass),
            (false, false) => self.update_zone_states(false, now, pass),
        }
    }

    /// Stops tainting nodes and removes all taints. If every zone appears down, the controller assumes that the control
    /// plane has lost connectivity.
    fn stop_evictions(&mut self, pass: &mut MonitorPass) {
        self.had_nodes_when_evictions_stopped = self.zones.iter().any(ZoneHealth::has_nodes);
        pass.all_dark = self.had_nodes_when_evictions_stopped.then_some(true);
        for index in 0..self.nodes.len() as u32 {
            let record = &mut self.nodes[index as usize];
            if record.ready_condition.is_none() {
                continue;
            }
            pass.reachable.push(NodeId(index));
            // Mark unhealthy nodes as changed, so that the next monitor pass adds them to the taint queue again. They
            // will wait there untainted, because the zone's eviction rate is set to 0 below.
            let is_unhealthy = record.ready_condition != Some(Ready::True);
            if is_unhealthy && !std::mem::replace(&mut record.has_condition_changed, true) {
                self.nodes_with_changed_condition.push(NodeId(index));
            }
        }
        for (index, zone) in self.zones.iter_mut().enumerate() {
            self.taint_queues[index].clear();
            self.taint_queues[index].swap_limiter(SimTime::ZERO, 0.0);
            if zone.has_nodes() && zone.state != ZoneState::Full {
                pass.zones.push((ZoneId(index as u8), zone.state, ZoneState::Full));
                zone.state = ZoneState::Full;
            }
        }
    }

    /// Resumes evictions and restarts every grace period, because a zone has Ready nodes again.
    fn resume_evictions(&mut self, now: SimTime, pass: &mut MonitorPass) {
        pass.all_dark = self.had_nodes_when_evictions_stopped.then_some(false);
        self.earliest_grace_period_start = now;
        self.update_zone_states(true, now, pass);
    }

    /// Stores each zone's new state, and sets the eviction rate of the zones whose state has changed. With
    /// `resets_all_rates`, sets the rate of the other zones too.
    fn update_zone_states(&mut self, resets_all_rates: bool, now: SimTime, pass: &mut MonitorPass) {
        for index in 0..self.zones.len() {
            let ZoneHealth { ready_nodes: ready, not_ready_nodes: not_ready, state } = self.zones[index];
            let new = ZoneState::of(ready, not_ready, self.unhealthy_zone_threshold);
            if new == state && !resets_all_rates {
                continue;
            }
            self.zones[index].state = new;
            let rate = self.eviction_rate_for(new, ready + not_ready);
            self.taint_queues[index].swap_limiter(now, rate);
            if new != state {
                pass.zones.push((ZoneId(index as u8), state, new));
            }
        }
    }

    /// Returns the nodes per second to taint in a zone with `nodes` nodes (`setLimiterInZone`).
    fn eviction_rate_for(&self, state: ZoneState, nodes: u32) -> f64 {
        match state {
            ZoneState::Partial if u64::from(nodes) > self.large_zone_threshold => self.secondary_eviction_rate,
            ZoneState::Partial => 0.0,
            ZoneState::Normal | ZoneState::Full => self.eviction_rate,
        }
    }
}
