//! Registration and deregistration of targets by the load balancer controller.
//!
//! ```text
//! endpoints or nodes change -> work queue -> reconcile -> rate limit -+-> registered -> propagated -> health checks
//!                                                                     \-> deregistered -> propagated -> reset
//! ```

use std::collections::{BTreeMap, VecDeque};

use sim_kernel::stations::TokenBucket;
use sim_kernel::{SimTime, StreamId};

use super::{ControlEvent, RESET_LEAD_TIME};
use crate::change::Endpoint;
use crate::components::pool::ConnectionPool;
use crate::components::target_group::{TargetBackend, TargetHealth, TargetState};
use crate::ids::{GroupId, TargetId, ZoneId};
use crate::layout::{Balancer, Controller, TargetGroup, TargetType};
use crate::outcomes::{BalancerEvent, Cause, Target, TargetEvent};
use crate::traffic::Traffic;

const RECONCILE_TIME_STREAM: StreamId = StreamId::new("traffic/reconcile");
const REGISTRATION_DELAY_STREAM: StreamId = StreamId::new("traffic/registration");
const DEREGISTRATION_DELAY_STREAM: StreamId = StreamId::new("traffic/deregistration");

/// The targets that a group should have, sorted like its registered ones.
type DesiredTargets = Vec<(TargetBackend, ZoneId)>;

/// Returns a function that tells whether a backend is among the `sorted` ones. It must be asked in ascending order, so that
/// comparing two groups of targets takes one pass.
fn membership_in(sorted: impl Iterator<Item = TargetBackend>) -> impl FnMut(TargetBackend) -> bool {
    let mut rest = sorted.peekable();
    move |backend| {
        while rest.next_if(|next| *next < backend).is_some() {}
        rest.peek() == Some(&backend)
    }
}

/// The work queue and API rate limiter of the AWS Load Balancer Controller.
#[derive(Clone, Debug)]
pub struct TargetGroupReconciler {
    queued_groups: VecDeque<GroupId>,
    /// The target groups that are being reconciled, each with its desired targets as of the start of the reconcile.
    running_reconciles: BTreeMap<GroupId, DesiredTargets>,
    started_reconcile_count: u64,
    rate_limiter: TokenBucket,
}

impl TargetGroupReconciler {
    pub fn new(controller: &Controller) -> Self {
        let rate_limiter = TokenBucket::per_second(controller.calls_per_second, controller.burst.into());
        Self {
            queued_groups: VecDeque::new(),
            running_reconciles: BTreeMap::new(),
            started_reconcile_count: 0,
            rate_limiter,
        }
    }
}

impl Traffic {
    /// Enqueues the target groups that match `is_affected`.
    pub(super) fn enqueue_target_groups(&mut self, is_affected: impl Fn(&TargetGroup) -> bool) {
        for (id, group) in (0..).map(GroupId).zip(&self.layout.groups) {
            if is_affected(group) && !self.reconciler.queued_groups.contains(&id) {
                self.reconciler.queued_groups.push_back(id);
            }
        }
    }

    /// Starts a reconcile for each queued target group while the controller has free workers. A group that needs no API
    /// call is reconciled instantly.
    pub(crate) fn start_reconciles(&mut self, now: SimTime) {
        while self.reconciler.running_reconciles.len() < self.layout.controller.workers as usize {
            let TargetGroupReconciler { queued_groups, running_reconciles, .. } = &mut self.reconciler;
            let first = queued_groups.iter().position(|group| !running_reconciles.contains_key(group));
            let Some(group) = first.and_then(|index| queued_groups.remove(index)) else { return };
            let desired = self.desired_targets(group);
            if self.is_controller_working(group) && self.api_calls_needed(group, &desired) > 0 {
                self.reconciler.started_reconcile_count += 1;
                let mut draw =
                    self.run_key.draw(RECONCILE_TIME_STREAM, group.0.into(), self.reconciler.started_reconcile_count);
                self.reconciler.running_reconciles.insert(group, desired);
                self.control_events.schedule(
                    now + self.layout.controller.reconcile.duration(&mut draw),
                    ControlEvent::TargetDiffComputed(group),
                );
            }
        }
    }

    fn is_controller_working(&self, group: GroupId) -> bool {
        self.balancers[self.layout.groups[group.index()].balancer.index()].is_controller_working
    }

    fn desired_targets(&self, id: GroupId) -> DesiredTargets {
        let group = &self.layout.groups[id.index()];
        let mut desired: DesiredTargets = if group.target_type == TargetType::Ip {
            let slice_entries = self.services[group.service.index()].endpoints.slice_entries.iter();
            let ready = slice_entries.filter(|(_, state)| matches!(state, Endpoint::Ready | Endpoint::Gated));
            ready.map(|(entry, _)| (TargetBackend::Pod(entry.server), entry.zone)).collect()
        } else {
            let eligible = self.fabric.nodes().filter(|(_, node)| node.eligible);
            eligible.map(|(id, node)| (TargetBackend::Node(id), node.zone)).collect()
        };
        let (enabled, selected) =
            (self.balancers[group.balancer.index()].zones, &self.group_options[id.index()].target_zones);
        desired.retain(|(_, zone)| enabled.contains(*zone) && (selected.is_empty() || selected.contains(zone)));
        desired.sort_unstable_by_key(|(backend, _)| *backend);
        desired
    }

    fn api_calls_needed(&self, group: GroupId, desired: &DesiredTargets) -> usize {
        let registered = &self.target_groups[group.index()].registered_targets;
        let mut is_desired = membership_in(desired.iter().map(|(backend, _)| *backend));
        let unchanged_count = registered.keys().filter(|backend| is_desired(**backend)).count();
        let per_call = self.layout.controller.targets_per_call as usize;
        (registered.len() - unchanged_count).div_ceil(per_call) + (desired.len() - unchanged_count).div_ceil(per_call)
    }

    pub(super) fn on_target_diff_computed(&mut self, now: SimTime, group: GroupId) {
        let calls = self.api_calls_needed(group, &self.reconciler.running_reconciles[&group]);
        let last_call = (0..calls).map(|_| self.reconciler.rate_limiter.reserve(now)).max();
        self.control_events.schedule(last_call.unwrap_or(now), ControlEvent::Reconciled(group));
    }

    pub(super) fn on_reconciled(&mut self, now: SimTime, group: GroupId) {
        let desired = self.reconciler.running_reconciles.remove(&group).expect("a reconcile ends once");
        if self.is_controller_working(group) {
            self.remove_undesired_targets(group, &desired).into_iter().for_each(|id| self.on_deregistered(now, id));
            for id in self.add_desired_targets(group, desired) {
                self.record_target_event(now, id, TargetEvent::Registered);
                let group_delay = self.group_options[group.index()].registration.as_ref();
                let delay = group_delay.unwrap_or(&self.balancer_of(id).registration).duration(&mut self.run_key.draw(
                    REGISTRATION_DELAY_STREAM,
                    id.0.into(),
                    0,
                ));
                self.control_events.schedule(now + delay, ControlEvent::RegistrationPropagated(id));
            }
        }
        self.start_reconciles(now);
    }

    /// Sets a target group to its desired targets immediately, skipping the registration and health check delays.
    pub(super) fn set_steady_state_targets(&mut self, now: SimTime, group: GroupId) {
        let desired = self.desired_targets(group);
        self.reconciler.running_reconciles.entry(group).and_modify(|snapshot| snapshot.clone_from(&desired));
        self.remove_undesired_targets(group, &desired);
        self.add_desired_targets(group, desired);
        let state = &mut self.target_groups[group.index()];
        let registered: Vec<TargetId> = state.registered_targets.values().copied().collect();
        let propagated = std::mem::replace(&mut state.propagated_targets, registered.clone());
        registered.into_iter().for_each(|id| self.set_steady_state_health(now, id, propagated.contains(&id)));
        self.rebuild_target_group(now, group);
    }

    fn remove_undesired_targets(&mut self, group: GroupId, desired: &DesiredTargets) -> Vec<TargetId> {
        let (mut is_desired, mut removed) = (membership_in(desired.iter().map(|(backend, _)| *backend)), Vec::new());
        self.target_groups[group.index()].registered_targets.retain(|backend, id| {
            let stays = is_desired(*backend);
            removed.extend((!stays).then_some(*id));
            stays
        });
        removed.iter().for_each(|id| self.targets[id.index()].health = TargetHealth::Draining);
        self.target_groups[group.index()].count_healthy_targets(&self.targets);
        removed
    }

    fn add_desired_targets(&mut self, group: GroupId, mut desired: DesiredTargets) -> Vec<TargetId> {
        let (first, registered) =
            (self.targets.len() as u32, &mut self.target_groups[group.index()].registered_targets);
        let mut is_registered = membership_in(registered.keys().copied());
        desired.retain(move |(backend, _)| !is_registered(*backend));
        for (backend, zone) in desired {
            registered.insert(backend, TargetId(self.targets.len() as u32));
            self.targets.push(TargetState::new(group, backend, zone));
        }
        (first..self.targets.len() as u32).map(TargetId).collect()
    }

    pub(super) fn on_registration_propagated(&mut self, now: SimTime, id: TargetId) {
        let TargetState { group, health, .. } = self.targets[id.index()];
        if health == TargetHealth::Initial {
            // The target group need not be rebuilt here. It is rebuilt when the target's first health check has a
            // result.
            self.target_groups[group.index()].propagated_targets.push(id);
            self.start_health_check(now, id, now);
        }
    }

    fn on_deregistered(&mut self, now: SimTime, id: TargetId) {
        self.record_target_event(now, id, TargetEvent::Deregistered);
        let lag = self.balancer_of(id).deregistration.duration(&mut self.run_key.draw(
            DEREGISTRATION_DELAY_STREAM,
            id.0.into(),
            0,
        ));
        self.control_events.schedule(now + lag, ControlEvent::DeregistrationPropagated(id));
        if let Some(delay) = self.target_group_of(id).deregistration_delay {
            self.schedule_connection_reset(now + delay.max(lag).max(RESET_LEAD_TIME), id);
        }
    }

    pub(super) fn on_deregistration_propagated(&mut self, now: SimTime, id: TargetId) {
        let target = &mut self.targets[id.index()];
        let group = target.group;
        target.pool = ConnectionPool::default();
        if std::mem::take(&mut target.in_rotation) {
            self.record_target_event(now, id, TargetEvent::OutOfRotation);
        }
        self.target_groups[group.index()].propagated_targets.retain(|&propagated| propagated != id);
        self.rebuild_target_group(now, group);
    }

    /// Schedules a reset of a target's connections. `at` must be at least [`RESET_LEAD_TIME`] in the future.
    pub(super) fn schedule_connection_reset(&mut self, at: SimTime, id: TargetId) {
        self.connection_reset_times.insert(at);
        self.control_events.schedule(at, ControlEvent::ResetConnections(id));
    }

    pub(super) fn reset_target_connections(&mut self, now: SimTime, id: TargetId) {
        self.connection_reset_times.remove(&now);
        // A reset that affects traffic ends the steady state, so extrapolation of request counts must stop. A layer 7
        // load balancer has already closed its idle connections to the target, so its reset affects traffic only if a
        // request is in flight.
        let is_in_use = self.attempts.iter().any(|(_, attempt)| attempt.route.target == id && attempt.is_in_flight());
        if is_in_use || !self.balancer_of(id).kind.routes_requests() {
            self.restart_wait_for_steady_state(now);
        }
        self.targets[id.index()].connections_reset_at = now;
        self.reset_connections_of_attempts(now, Cause::ConnectionCut, |traffic, attempt| {
            attempt.route.target == id && traffic.fabric.path_to_balancer(attempt.route.entry_zone).is_ok()
        });
    }

    pub(super) fn record_target_event(&mut self, now: SimTime, id: TargetId, event: TargetEvent) {
        let state = &self.targets[id.index()];
        let target = match state.backend {
            TargetBackend::Pod(server) => Target::Pod(self.servers[server.index()].pod),
            TargetBackend::Node(node) => Target::Node(node),
        };
        self.balancer_events.push((now, BalancerEvent::Target(state.group, target, event)));
    }

    pub(super) fn target_group_of(&self, id: TargetId) -> &TargetGroup {
        &self.layout.groups[self.targets[id.index()].group.index()]
    }

    pub(super) fn balancer_of(&self, id: TargetId) -> &Balancer {
        &self.layout.balancers[self.target_group_of(id).balancer.index()]
    }
}
