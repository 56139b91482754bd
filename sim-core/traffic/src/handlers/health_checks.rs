//! A load balancer's health checks.
//!
//! ```text
//! check -> (success | refusal | timeout) -> threshold -> healthy: in rotation
//!                                                     \-> unhealthy -> ejected -> an NLB resets its connections
//! ```
//!
//! Only one check is simulated per target and interval. The check comes from the target's own zone and represents the
//! checks of all load balancer nodes. A load balancer node that cannot reach the target's zone stops using the target
//! once the unhealthy threshold is reached. Checks put no load on pods.

use sim_kernel::{SimDuration, SimTime, StreamId};

use super::routing::ConnectError;
use super::{ControlEvent, RESET_LEAD_TIME};
use crate::components::pool::Route;
use crate::components::target_group::{TargetBackend, TargetHealth, TargetState};
use crate::ids::{GroupId, PodId, TargetId, ZoneId, ZoneSet};
use crate::layout::{BalancerKind, TargetType};
use crate::outcomes::{BalancerEvent, Cause, GroupHealth, TargetEvent};
use crate::traffic::Traffic;

const HEALTH_CHECK_STREAM: StreamId = StreamId::new("traffic/health-check");
const HEALTH_CHECK_OFFSET_STREAM: StreamId = StreamId::new("traffic/health-check-phase");
const EJECTION_DELAY_STREAM: StreamId = StreamId::new("traffic/ejection");

/// The two parts of the time that a health check takes.
#[derive(Clone, Copy)]
struct CheckTime {
    network: SimDuration,
    /// The wait behind the pod's requests.
    queue: SimDuration,
}

impl Traffic {
    /// Makes a pod fail the HTTP health checks of load balancers from the time `from` until its process exits. The pod
    /// keeps serving requests, and checks before `from` are not affected.
    pub fn fail_health_checks(&mut self, pod: PodId, from: SimTime) {
        if let Some(server) = self.server_ids_by_pod.get(&pod) {
            self.servers[server.index()].fails_checks_from = from;
        }
    }

    pub(super) fn start_health_check(&mut self, now: SimTime, id: TargetId, unchanged_until: SimTime) {
        if self.targets[id.index()].health == TargetHealth::Draining {
            return self.check_draining_target(now, id);
        }
        let check = self.target_group_of(id).check;
        let response = self.perform_health_check(now, id);
        let (after, passed) = match response {
            Ok(time) if time.network + time.queue <= check.timeout => (time.network + time.queue, true),
            Err(ConnectError::Refused(_)) => (SimDuration::ZERO, false),
            _ => (check.timeout, false),
        };
        if !passed {
            self.targets[id.index()].was_too_busy = response.is_ok_and(|time| time.queue > time.network);
        }
        // Most checks only confirm a healthy target. Their result needs no event, unless the cluster can change before
        // it arrives, or the result of an earlier check is still due.
        let changes_nothing = passed
            && now + after < unchanged_until
            && check.timeout < check.interval
            && self.targets[id.index()].is_confirmed_by_passed_check(self.zones_cut_off_from(id));
        if !changes_nothing {
            self.control_events.schedule(now + after, ControlEvent::HealthCheckResult(id, passed));
        }
        self.control_events.schedule(now + check.interval, ControlEvent::HealthCheck(id));
    }

    /// Runs a health check on a draining target. The check fails only if `fail_health_checks` was called for the pod.
    /// This models a pod that fails its checks on purpose, so that it stops receiving traffic before its deregistration
    /// takes effect (aws/containers-roadmap, issue 470).
    fn check_draining_target(&mut self, now: SimTime, id: TargetId) {
        let (check, target) = (self.target_group_of(id).check, &self.targets[id.index()]);
        let TargetBackend::Pod(server) = target.backend else { return };
        let from = self.servers[server.index()].fails_checks_from;
        if !check.http || !target.in_rotation || from == SimTime::MAX {
            return;
        }
        // The first failed check came at most one interval after `from`. Reaching the unhealthy threshold takes one
        // more interval for each further check.
        if now >= from + check.interval * u64::from(check.unhealthy_threshold.saturating_sub(1)) {
            return self.mark_unhealthy(now, id);
        }
        self.control_events.schedule(now + check.interval, ControlEvent::HealthCheck(id));
    }

    fn mark_unhealthy(&mut self, now: SimTime, id: TargetId) {
        self.record_target_event(now, id, TargetEvent::Unhealthy);
        let lag = self.balancer_of(id).ejection.duration(&mut self.run_key.draw(
            EJECTION_DELAY_STREAM,
            id.0.into(),
            now.as_nanos(),
        ));
        self.control_events.schedule(now + lag, ControlEvent::TargetEjected(id));
    }

    /// Performs a health check and returns its duration if the target responds successfully.
    fn perform_health_check(&self, now: SimTime, id: TargetId) -> Result<CheckTime, ConnectError> {
        let (TargetState { backend, zone, .. }, group) = (&self.targets[id.index()], self.target_group_of(id));
        let mut draw = self.run_key.draw(HEALTH_CHECK_STREAM, id.0.into(), now.as_nanos());
        if draw.chance(self.balancers[group.balancer.index()].spurious_check_failure_rate) {
            return Err(ConnectError::Dropped(Cause::Network));
        }
        // The check comes from the target's own zone. If a network ACL blocks that path, the check comes from any load
        // balancer node that is not blocked.
        let mut origins = std::iter::once(*zone).chain(self.balancers[group.balancer.index()].zones.iter());
        let from = origins.find(|from| !self.is_target_denied(*from, &self.targets[id.index()]));
        let from = from.ok_or(ConnectError::Dropped(Cause::Network))?;
        if let (TargetBackend::Node(node), TargetType::InstanceLocal) = (*backend, group.target_type) {
            // kube-proxy itself serves the Service's healthCheckNodePort.
            let path = self.fabric.path_to_node(from, node).map_err(ConnectError::Dropped)?;
            let has_endpoint = !self.kube_proxy_view(now, group.service, node).ready_on_node(*zone, node).is_empty();
            let time = CheckTime { network: path.round_trip * 2, queue: SimDuration::ZERO };
            return if has_endpoint { Ok(time) } else { Err(ConnectError::Refused(Cause::NoEndpoint)) };
        }
        let server = self.pick_pod_behind_target(now, from, id, &mut draw)?;
        let path = self.check_handshake(Route { entry_zone: from, target: id, server })?;
        if !group.check.http {
            return Ok(CheckTime { network: path.round_trip, queue: SimDuration::ZERO });
        }
        if now >= self.servers[server.index()].fails_checks_from {
            return Err(ConnectError::Refused(Cause::Application));
        }
        let wait = self.probe_wait(&self.servers[server.index()]).ok_or(ConnectError::Dropped(Cause::PodFrozen))?;
        Ok(CheckTime { network: path.round_trip * 2, queue: wait })
    }

    /// Returns the zones whose load balancer nodes the network separates from a target.
    fn zones_cut_off_from(&self, id: TargetId) -> ZoneSet {
        let target = &self.targets[id.index()];
        let is_cut_off = |&from: &ZoneId| {
            matches!(self.fabric.path(from, target.zone), Err(Cause::Network)) || self.is_target_denied(from, target)
        };
        self.balancers[self.target_group_of(id).balancer.index()].zones.iter().filter(is_cut_off).collect()
    }

    pub(super) fn on_health_check_result(&mut self, now: SimTime, id: TargetId, passed: bool) {
        let (check, partitioned) = (self.target_group_of(id).check, self.zones_cut_off_from(id));
        let target = &mut self.targets[id.index()];
        let (group, was_new) = (target.group, target.health == TargetHealth::Initial);
        let reachability_changed = target.record_unreachable_zones(&check, partitioned);
        let health_changed = target.record_check(&check, passed);
        if health_changed && passed {
            self.admit_to_rotation(now, id);
        } else if health_changed {
            self.mark_unhealthy(now, id);
        }
        if was_new || reachability_changed || health_changed {
            self.rebuild_target_group(now, group);
        }
    }

    /// Starts routing traffic to a healthy target. Slow start applies only if another healthy target has already
    /// finished its own slow start.
    fn admit_to_rotation(&mut self, now: SimTime, id: TargetId) {
        self.record_target_event(now, id, TargetEvent::Healthy);
        let propagated_targets = self.target_groups[self.targets[id.index()].group.index()].propagated_targets.iter();
        let has_warm_target = propagated_targets
            .map(|other| &self.targets[other.index()])
            .any(|other| other.in_rotation && other.slow_start_end <= now);
        let slow_start_end = if has_warm_target { now + self.target_group_of(id).slow_start } else { now };
        let target = &mut self.targets[id.index()];
        (target.in_rotation, target.slow_start_end) = (true, slow_start_end);
    }

    pub(super) fn on_target_ejected(&mut self, now: SimTime, id: TargetId) {
        let target = &mut self.targets[id.index()];
        let (group, is_draining) = (target.group, target.health == TargetHealth::Draining);
        if target.health == TargetHealth::Healthy || !std::mem::take(&mut target.in_rotation) {
            return;
        }
        self.record_target_event(now, id, TargetEvent::OutOfRotation);
        self.rebuild_target_group(now, group);
        // An NLB resets the connections to an unhealthy target, unless it fails open. A draining target is skipped,
        // because its connections are reset when its deregistration delay ends.
        if self.balancer_of(id).kind == BalancerKind::Network
            && !is_draining
            && self.target_groups[group.index()].health == GroupHealth::Serving
        {
            self.schedule_connection_reset(now + RESET_LEAD_TIME, id);
        }
    }

    /// Sets a target's health immediately from a single check, ignoring the thresholds. If periodic checks are not
    /// running yet, schedules the first check at a random time within the check interval.
    pub(super) fn set_steady_state_health(&mut self, now: SimTime, id: TargetId, is_being_checked: bool) {
        let passed = self.perform_health_check(now, id).is_ok();
        let target = &mut self.targets[id.index()];
        (target.health, target.in_rotation) =
            (if passed { TargetHealth::Healthy } else { TargetHealth::Unhealthy }, passed);
        if !is_being_checked {
            let phase = self
                .run_key
                .draw(HEALTH_CHECK_OFFSET_STREAM, id.0.into(), 0)
                .part_of(self.target_group_of(id).check.interval);
            self.control_events.schedule(now + phase, ControlEvent::HealthCheck(id));
        }
    }

    /// Applies the current state of a group's targets to routing and DNS.
    pub(super) fn rebuild_target_group(&mut self, now: SimTime, id: GroupId) {
        self.resume_sources_of(now, self.layout.groups[id.index()].service);
        let (group, state) = (&self.layout.groups[id.index()], &mut self.target_groups[id.index()]);
        let (before, kind) = (state.health, self.layout.balancers[group.balancer.index()].kind);
        state.count_healthy_targets(&self.targets);
        let has_other_routes = state.rebuild_candidates(
            &self.targets,
            group.cross_zone,
            kind.fails_open(),
            self.zonal_shift.filter(|_| kind.can_shift()),
        );
        if state.health != before {
            self.balancer_events.push((now, BalancerEvent::Group(id, state.health)));
        }
        let balancer = group.balancer;
        if has_other_routes {
            self.restart_wait_for_steady_state(now);
        }
        self.publish_addresses(now, balancer);
    }
}
