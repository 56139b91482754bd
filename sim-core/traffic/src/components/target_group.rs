//! A target group: registration, target health and target selection.

use std::collections::BTreeMap;

use sim_kernel::{Draw, SimDuration, SimTime};

use super::pool::ConnectionPool;
use crate::ids::{GroupId, NodeId, ServerId, TargetId, ZoneId, ZoneSet};
use crate::layout::{Algorithm, HealthCheck, TargetGroup};
use crate::outcomes::GroupHealth;

/// The pod or node behind a target.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TargetBackend {
    Pod(ServerId),
    Node(NodeId),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TargetHealth {
    Initial,
    Healthy,
    Unhealthy,
    Draining,
}

#[derive(Clone, Debug)]
pub struct TargetState {
    pub group: GroupId,
    pub backend: TargetBackend,
    pub zone: ZoneId,
    /// The health state that the ELB API reports.
    pub health: TargetHealth,
    /// Whether the load balancer nodes treat the target as healthy. This flag lags behind `health`, which the ELB API
    /// reports.
    pub in_rotation: bool,
    /// The zones whose load balancer nodes have detected that they cannot reach the target.
    pub unreachable_from: ZoneSet,
    /// The end of the target's slow start period.
    pub slow_start_end: SimTime,
    /// The last time at which the load balancer reset all its connections to the target.
    pub connections_reset_at: SimTime,
    /// The idle connections of a layer 7 load balancer to the target.
    pub pool: ConnectionPool,
    pub outstanding_requests: u32,
    /// Whether the latest health check that failed did so because it waited behind requests.
    pub was_too_busy: bool,
    /// The number of consecutive health checks whose result differs from `health`.
    checks_toward_health_change: u32,
    /// The number of consecutive health checks that found a different set of unreachable zones than `unreachable_from`.
    checks_toward_reachability_change: u32,
}

impl TargetState {
    pub fn new(group: GroupId, backend: TargetBackend, zone: ZoneId) -> Self {
        Self {
            group,
            backend,
            zone,
            health: TargetHealth::Initial,
            in_rotation: false,
            unreachable_from: ZoneSet::default(),
            slow_start_end: SimTime::ZERO,
            connections_reset_at: SimTime::ZERO,
            pool: ConnectionPool::default(),
            outstanding_requests: 0,
            was_too_busy: false,
            checks_toward_health_change: 0,
            checks_toward_reachability_change: 0,
        }
    }

    /// Returns whether a passed check that cannot reach the target from `zones` would leave its state as it is.
    pub fn is_confirmed_by_passed_check(&self, zones: ZoneSet) -> bool {
        self.health == TargetHealth::Healthy
            && self.unreachable_from == zones
            && (self.checks_toward_health_change, self.checks_toward_reachability_change) == (0, 0)
    }

    /// Records the result of a health check. Returns whether the target's health changed.
    pub fn record_check(&mut self, check: &HealthCheck, passed: bool) -> bool {
        let (threshold, next) = match (self.health, passed) {
            (TargetHealth::Initial, true) => (1, TargetHealth::Healthy),
            (TargetHealth::Unhealthy, true) => (check.healthy_threshold, TargetHealth::Healthy),
            (TargetHealth::Initial | TargetHealth::Healthy, false) => {
                (check.unhealthy_threshold, TargetHealth::Unhealthy)
            }
            _ => {
                self.checks_toward_health_change = 0;
                return false;
            }
        };
        self.checks_toward_health_change += 1;
        let has_changed = self.checks_toward_health_change >= threshold;
        if has_changed {
            (self.health, self.checks_toward_health_change) = (next, 0);
        }
        has_changed
    }

    /// Records the zones from which a health check could not reach the target. `unreachable_from` changes only once the
    /// check's threshold is reached. Returns whether it changed.
    pub fn record_unreachable_zones(&mut self, check: &HealthCheck, zones: ZoneSet) -> bool {
        self.checks_toward_reachability_change =
            if zones == self.unreachable_from { 0 } else { self.checks_toward_reachability_change + 1 };
        let threshold = if zones == ZoneSet::default() { check.healthy_threshold } else { check.unhealthy_threshold };
        let has_changed = self.checks_toward_reachability_change >= threshold.max(1);
        if has_changed {
            (self.unreachable_from, self.checks_toward_reachability_change) = (zones, 0);
        }
        has_changed
    }
}

#[derive(Clone, Debug)]
pub struct TargetGroupState {
    /// The targets according to the ELB API.
    pub registered_targets: BTreeMap<TargetBackend, TargetId>,
    /// The targets that have propagated to the load balancer nodes, whether healthy or not.
    pub propagated_targets: Vec<TargetId>,
    pub health: GroupHealth,
    /// The number of registered targets that are healthy.
    pub healthy_count: u32,
    /// The zones whose balancer nodes have a healthy target.
    pub zones_with_healthy_target: ZoneSet,
    /// For the load balancer node in each zone, the targets that it can choose from and its round-robin position.
    candidates_and_cursor_by_zone: Vec<(Vec<TargetId>, usize)>,
}

impl TargetGroupState {
    pub fn new(zones: u8) -> Self {
        let (registered_targets, propagated_targets, zones_with_healthy_target) = Default::default();
        Self {
            registered_targets,
            propagated_targets,
            health: GroupHealth::Empty,
            healthy_count: 0,
            zones_with_healthy_target,
            candidates_and_cursor_by_zone: vec![(Vec::new(), 0); zones.into()],
        }
    }

    /// Updates `healthy_count`. Call this after the health of a target has changed.
    pub fn count_healthy_targets(&mut self, targets: &[TargetState]) {
        let healthy = self.propagated_targets.iter().filter(|id| targets[id.index()].health == TargetHealth::Healthy);
        self.healthy_count = healthy.count() as u32;
    }

    /// Recomputes the targets that each load balancer node can choose from. With `fails_open`, a node that has no
    /// healthy target uses all its targets, even those in the zone that a zonal shift excludes. Returns whether the
    /// choices or the health of the group have changed.
    pub fn rebuild_candidates(
        &mut self,
        targets: &[TargetState],
        cross_zone: bool,
        fails_open: bool,
        shift: Option<ZoneId>,
    ) -> bool {
        let (before, mut has_other_candidates) = ((self.health, self.zones_with_healthy_target), false);
        let propagated = self.propagated_targets.iter().map(|&id| (id, &targets[id.index()]));
        for (zone, (candidates, _)) in (0..).map(ZoneId).zip(&mut self.candidates_and_cursor_by_zone) {
            let eligible = propagated.clone().filter(|(_, target)| cross_zone || target.zone == zone);
            let healthy = eligible.clone().filter(|(_, target)| {
                target.in_rotation
                    && !target.unreachable_from.contains(zone)
                    && !(cross_zone && shift == Some(target.zone))
            });
            let previous = std::mem::replace(candidates, Vec::with_capacity(candidates.len() + 1));
            candidates.extend(healthy.map(|(id, _)| id));
            self.zones_with_healthy_target.set(zone, !candidates.is_empty());
            if candidates.is_empty() && fails_open {
                candidates.extend(eligible.map(|(id, _)| id));
            }
            has_other_candidates |= *candidates != previous;
        }
        self.health = match propagated.map(|(_, target)| target.in_rotation).max() {
            Some(true) => GroupHealth::Serving,
            Some(false) => GroupHealth::NoneHealthy,
            None => GroupHealth::Empty,
        };
        has_other_candidates || before != (self.health, self.zones_with_healthy_target)
    }

    /// Returns the candidate targets of the load balancer node in `zone`.
    pub fn candidates(&self, zone: ZoneId) -> &[TargetId] {
        &self.candidates_and_cursor_by_zone[zone.index()].0
    }

    /// Returns the target that the load balancer node in `zone` chooses, as an index into that node's candidates and as
    /// an ID.
    #[inline(always)]
    pub fn choose_target(
        &self,
        now: SimTime,
        zone: ZoneId,
        group: &TargetGroup,
        targets: &[TargetState],
        draw: impl FnOnce() -> Draw,
    ) -> Option<(usize, TargetId)> {
        if group.algorithm != Algorithm::RoundRobin || group.slow_start > SimDuration::ZERO {
            return self.choose_target_with_draw(now, zone, group, targets, draw());
        }
        let (candidates, cursor) = &self.candidates_and_cursor_by_zone[zone.index()];
        let next = if cursor + 1 < candidates.len() { cursor + 1 } else { 0 };
        Some((next, *candidates.get(next)?))
    }

    #[inline(never)]
    fn choose_target_with_draw(
        &self,
        now: SimTime,
        zone: ZoneId,
        group: &TargetGroup,
        targets: &[TargetState],
        mut draw: Draw,
    ) -> Option<(usize, TargetId)> {
        let (ref candidates, mut cursor) = self.candidates_and_cursor_by_zone[zone.index()];
        let count = candidates.len();
        for _ in 0..count {
            let next = if cursor + 1 < count { cursor + 1 } else { 0 };
            cursor = match group.algorithm {
                Algorithm::RoundRobin => next,
                Algorithm::Random => draw.below(count as u64) as usize,
                Algorithm::LeastOutstanding => (next..count)
                    .chain(0..next)
                    .min_by_key(|&index| targets[candidates[index].index()].outstanding_requests)?,
            };
            let ramp_remaining = targets[candidates[cursor].index()].slow_start_end.saturating_since(now);
            if ramp_remaining == SimDuration::ZERO || draw.part_of(group.slow_start) >= ramp_remaining {
                break;
            }
        }
        Some((cursor, *candidates.get(cursor)?))
    }

    /// Sets the round-robin position of the load balancer node in `zone`.
    #[inline(always)]
    pub fn set_cursor(&mut self, zone: ZoneId, cursor: usize) {
        self.candidates_and_cursor_by_zone[zone.index()].1 = cursor;
    }
}
