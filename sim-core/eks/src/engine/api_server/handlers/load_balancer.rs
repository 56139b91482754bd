//! Health checks of the API endpoint's load balancer, and the routing and DNS updates that follow them:
//!
//! ```text
//! NLB node fails: its address is checked -> AddressDead -> Published without it
//! each node, each target: CheckBegins -> passes or is refused at once, or waits for the target or etcd -> CheckEnds
//! enough failures -> unhealthy: flows are reset -> Routed; without cross-zone, Published without its zone
//! enough successes -> healthy -> Routed, Published with its zone
//! ```
//!
//! Each DNS update publishes the addresses that are healthy at that moment. Resolvers see the change once their cached
//! record expires.

use crate::engine::api_server::health::{ControlPlaneHealth, HealthCheckResponse, health_check_draw_key};
use crate::engine::api_server::state::ApiLayer;
use crate::engine::event::steps::{NlbStep, TargetStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::state::Faults;
use crate::engine::metrics::timeline::Timeline;
use crate::engine::network::api_endpoint_dns::{AddressOwner, Addresses};
use crate::engine::network::vpc::DnsView;
use crate::engine::network::zones::Zones;
use crate::engine::world::World;
use crate::ids::ApiServerId;
use crate::model::Model;
use crate::plan::ZoneId;
use crate::record::{EventKind, Weight};
use sim_kernel::{RunKey, SimTime, StreamId};

const DNS_HEALTH_CHECK_STREAM: StreamId = StreamId::new("nlb/address-check");
const DNS_UPDATE_DELAY_STREAM: StreamId = StreamId::new("nlb/publication");
const ROUTING_DELAY_STREAM: StreamId = StreamId::new("nlb/routing");
const HEALTH_CHECK_OFFSET_STREAM: StreamId = StreamId::new("nlb/check-phase");
const REGISTRATION_DELAY_STREAM: StreamId = StreamId::new("nlb/registration");
const DEREGISTRATION_DELAY_STREAM: StreamId = StreamId::new("nlb/deregistration");

/// The handler that registers the NLB's targets, starts their health checks and schedules DNS updates.
pub(crate) struct NlbHandler<'a> {
    model: &'a Model,
    key: RunKey,
    zones: &'a Zones,
    api: &'a mut ApiLayer,
    faults: &'a mut Faults,
    timeline: &'a mut Timeline,
}

impl World {
    #[inline]
    pub(crate) fn nlb_handler(&mut self) -> NlbHandler<'_> {
        NlbHandler {
            model: &self.model,
            key: self.key,
            zones: &self.zones,
            api: &mut self.api,
            faults: &mut self.faults,
            timeline: &mut self.metrics.timeline,
        }
    }

    /// Returns a read-only view for checking the health of API servers and etcd members.
    #[inline]
    pub(crate) fn control_plane_health(&self) -> ControlPlaneHealth<'_> {
        ControlPlaneHealth {
            model: &self.model,
            key: self.key,
            zones: &self.zones,
            api: &self.api,
            etcd: &self.etcd,
            faults: &self.faults,
        }
    }

    fn on_nlb_target_registered(&mut self, now: SimTime, server: ApiServerId, node: ZoneId, calendar: &mut Calendar) {
        if self.api.nlb.nodes_of(server).any(|checker| checker == node) && self.zones.has_power(node) {
            let generation = self.api.nlb.restart_health_checks(node, server);
            self.begin_nlb_health_check(now, server, node, generation, calendar);
        }
    }

    /// Handles an event of an NLB node. Ignores stale events.
    #[cold]
    pub(crate) fn handle_nlb_event(
        &mut self,
        now: SimTime,
        zone: ZoneId,
        generation: u32,
        step: NlbStep,
        calendar: &mut Calendar,
    ) {
        match step {
            NlbStep::AddressDead => {
                if self.zones.outages(zone) == generation && !self.zones.is_reachable_from_internet(zone) {
                    self.api.nlb.mark_node_unreachable(zone);
                    self.nlb_handler().schedule_dns_update(now, zone, calendar);
                }
            }
            NlbStep::Published => self.publish_nlb_addresses(now),
        }
    }

    /// Handles an event of an NLB target. Ignores stale events. `sequence` numbers the status change for `Routed`, and
    /// the series of health checks for `CheckBegins` and `CheckEnds`.
    #[cold]
    pub(crate) fn handle_nlb_target_event(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        node: ZoneId,
        sequence: u32,
        step: TargetStep,
        calendar: &mut Calendar,
    ) {
        match step {
            TargetStep::Routed => self.api.nlb.apply_health_change(node, server, sequence),
            TargetStep::Registered => self.on_nlb_target_registered(now, server, node, calendar),
            TargetStep::Closed => {
                self.api.nlb.close(server);
                if self.api.nlb.has_node(node) {
                    // The server may have been the zone's only target. In that case, the zone's address is removed from
                    // DNS.
                    self.nlb_handler().schedule_dns_update(now, node, calendar);
                }
            }
            TargetStep::Removed => {
                for node in self.api.nlb.zones().collect::<Vec<_>>() {
                    self.reset_nlb_flows(now, node, server, None, calendar);
                }
            }
            _ if !self.api.nlb.is_health_check_current(node, server, sequence) || !self.zones.has_power(node) => {}
            TargetStep::CheckBegins => self.begin_nlb_health_check(now, server, node, sequence, calendar),
            TargetStep::CheckEnds => {
                let timeout = self.model.parameters.nlb.health_check_timeout;
                let started_at = SimTime::ZERO + now.saturating_since(SimTime::ZERO + timeout);
                let is_too_slow = self.control_plane_health().is_health_check_too_slow(started_at, node, server);
                // The target may have recovered during the check, so evaluate the response again. The check can still
                // pass, because TCP retransmits the SYN and `/readyz` retries its etcd call.
                let passed = !is_too_slow
                    && self.control_plane_health().health_check_response(now, node, server)
                        == HealthCheckResponse::Passed;
                self.finish_nlb_health_check(now, server, node, sequence, passed, calendar);
            }
        }
    }

    fn begin_nlb_health_check(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        node: ZoneId,
        generation: u32,
        calendar: &mut Calendar,
    ) {
        let nlb = &self.model.parameters.nlb;
        let timeout = nlb.health_check_timeout;
        let etcd_timeout = timeout.min(self.model.parameters.api_server.readyz_etcd_timeout);
        if !nlb.interval_from_end {
            let next = now + nlb.health_check_interval;
            calendar.schedule(next, Event::Target(server, node, generation, TargetStep::CheckBegins));
        }
        let duration = match self.control_plane_health().health_check_response(now, node, server) {
            _ if self.control_plane_health().is_health_check_too_slow(now, node, server) => timeout,
            HealthCheckResponse::Passed => {
                return self.finish_nlb_health_check(now, server, node, generation, true, calendar);
            }
            HealthCheckResponse::Refused => {
                return self.finish_nlb_health_check(now, server, node, generation, false, calendar);
            }
            HealthCheckResponse::NoResponse => timeout,
            HealthCheckResponse::BlockedOnEtcd => etcd_timeout,
        };
        calendar.schedule(now + duration, Event::Target(server, node, generation, TargetStep::CheckEnds));
    }

    fn finish_nlb_health_check(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        node: ZoneId,
        generation: u32,
        passed: bool,
        calendar: &mut Calendar,
    ) {
        let nlb = &self.model.parameters.nlb;
        if nlb.interval_from_end {
            let next = now + nlb.health_check_interval;
            calendar.schedule(next, Event::Target(server, node, generation, TargetStep::CheckBegins));
        }
        let Some((healthy, change)) = self.api.nlb.record_health_check(node, server, passed) else { return };
        if !healthy {
            self.on_nlb_target_unhealthy(now, server, node, calendar);
        }
        let mut draw = self.key.draw(ROUTING_DELAY_STREAM, health_check_draw_key(node, server), u64::from(change));
        let lag = self.model.parameters.nlb.routing_lag.duration(&mut draw);
        calendar.schedule(now + lag, Event::Target(server, node, change, TargetStep::Routed));
        self.nlb_handler().schedule_dns_update(now, node, calendar);
    }

    fn on_nlb_target_unhealthy(&mut self, now: SimTime, server: ApiServerId, node: ZoneId, calendar: &mut Calendar) {
        let zone = self.api.servers[server.index()].zone;
        let down = self.api.servers[server.index()].down_since();
        let cause = down.or(self.etcd.raft.vacant_since()).and_then(|(_, cause)| cause);
        let name = self.model.zone_name(zone);
        let event = self.metrics.timeline.record(
            now,
            Weight::Turn,
            cause,
            EventKind::NlbUnhealthy,
            u64::from(server.0),
            || format!("the NLB marks the API server in {name} unhealthy"),
        );
        let has_healthy_target = self.api.nlb.targets_of(node).any(|target| self.api.nlb.is_healthy(node, target));
        if !has_healthy_target && self.api.nlb.targets_of(node).count() > 1 {
            let name = self.model.zone_name(node);
            let fail_open_cause = event.or(cause);
            self.metrics.timeline.record(
                now,
                Weight::Turn,
                fail_open_cause,
                EventKind::NlbFailOpen,
                u64::from(node.0),
                || format!("the NLB node in {name} has no healthy target and fails open: it routes to all API servers"),
            );
        }
        if self.model.parameters.nlb.reset_unhealthy_flows {
            self.reset_nlb_flows(now, node, server, event.or(cause), calendar);
        }
    }

    fn publish_nlb_addresses(&mut self, now: SimTime) {
        let (removed, added) = self.network.dns.publish(DnsView::Public, self.api.nlb.dns_addresses());
        for (addresses, kind, change) in [
            (removed, EventKind::DnsWithdrawn, "removed from DNS (cached until the TTL expires)"),
            (added, EventKind::DnsListed, "added to DNS"),
        ] {
            for zone in nlb_zones(addresses) {
                let name = self.model.zone_name(zone);
                let cause = self.faults.latest_cause_by_zone[zone.index()];
                let text = || format!("the NLB address in {name} is {change}");
                self.metrics.timeline.record(now, Weight::Step, cause, kind, zone, text);
            }
        }
    }
}

impl NlbHandler<'_> {
    /// Starts all NLB health checks at time zero, each at a random offset within its interval.
    pub(crate) fn start_health_checks(&mut self, calendar: &mut Calendar) {
        for node in self.api.nlb.zones().collect::<Vec<_>>() {
            self.start_node_checks(SimTime::ZERO, node, calendar);
        }
    }

    /// Starts an NLB node's health checks of all its targets.
    fn start_node_checks(&mut self, now: SimTime, node: ZoneId, calendar: &mut Calendar) {
        for server in self.api.nlb.targets_of(node).collect::<Vec<_>>() {
            self.start_target_checks(now, node, server, calendar);
        }
    }

    /// Starts an NLB node's health checks of one target, at a random offset within the interval.
    fn start_target_checks(&mut self, now: SimTime, node: ZoneId, server: ApiServerId, calendar: &mut Calendar) {
        let generation = self.api.nlb.restart_health_checks(node, server);
        let offset = self
            .key
            .draw(HEALTH_CHECK_OFFSET_STREAM, health_check_draw_key(node, server), u64::from(generation))
            .uniform();
        let first = now + self.model.parameters.nlb.health_check_interval.scaled(offset);
        calendar.schedule(first, Event::Target(server, node, generation, TargetStep::CheckBegins));
    }

    /// Registers an API server as an NLB target. After the registration delay, each NLB node that may route to the
    /// server starts its health checks. If the server's zone had no NLB node, one is added. That new node also starts
    /// to check the other targets.
    pub(super) fn register_target(&mut self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        let zone = self.api.servers[server.index()].zone;
        let is_new = !self.api.nlb.has_node(zone);
        self.api.nlb.register(server, zone);
        for node in self.api.nlb.nodes_of(server).collect::<Vec<_>>() {
            let targets: Vec<ApiServerId> =
                if is_new && node == zone { self.api.nlb.targets_of(node).collect() } else { vec![server] };
            for target in targets {
                let draw = &mut self.key.draw(REGISTRATION_DELAY_STREAM, health_check_draw_key(node, target), 0);
                let delay = self.model.parameters.nlb.registration.duration(draw);
                calendar.schedule(now + delay, Event::Target(target, node, 0, TargetStep::Registered));
            }
        }
    }

    /// Deregisters an API server from the NLB. The server stops getting new connections after a propagation delay. If
    /// connection termination is enabled, the server's open connections are reset after the deregistration delay.
    pub(super) fn deregister_target(&mut self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        let nlb = &self.model.parameters.nlb;
        let zone = self.api.servers[server.index()].zone;
        let lag =
            nlb.deregistration_lag.duration(&mut self.key.draw(DEREGISTRATION_DELAY_STREAM, u64::from(server.0), 0));
        calendar.schedule(now + lag, Event::Target(server, zone, 0, TargetStep::Closed));
        if nlb.deregistration_terminates {
            calendar.schedule(now + nlb.deregistration_delay, Event::Target(server, zone, 0, TargetStep::Removed));
        }
    }

    /// Starts a zonal shift of the control plane if `is_shifted_away` is true, and ends the shift otherwise. During a
    /// shift, the zone's NLB address is removed from DNS.
    pub(crate) fn set_zonal_shift(
        &mut self,
        now: SimTime,
        zone: ZoneId,
        is_shifted_away: bool,
        calendar: &mut Calendar,
    ) {
        let name = self.model.zone_name(zone);
        match self.api.nlb.shifted() {
            Some(other) if is_shifted_away && other != zone => {
                let other = self.model.zone_name(other);
                self.timeline.record(now, Weight::Turn, None, EventKind::NlbShiftRefused, zone, || {
                    format!("zonal shift away from {name} is rejected: a shift away from {other} is already active")
                });
                return;
            }
            shifted if !is_shifted_away && shifted != Some(zone) => return, // no shift away from this zone is active
            _ => {}
        }
        let (kind, text) =
            if is_shifted_away { (EventKind::NlbShifted, "away from") } else { (EventKind::NlbShiftEnds, "back to") };
        let event = self
            .timeline
            .record(now, Weight::Turn, None, kind, zone, || format!("EKS shifts control plane traffic {text} {name}"));
        self.faults.latest_cause_by_zone[zone.index()] = event;
        self.api.nlb.shift(zone, is_shifted_away);
        if self.api.nlb.has_node(zone) {
            self.schedule_dns_update(now, zone, calendar);
        }
    }

    /// Schedules the DNS health check that detects a failed NLB node.
    pub(crate) fn on_node_down(&mut self, now: SimTime, zone: ZoneId, calendar: &mut Calendar) {
        let outages = self.zones.outages(zone);
        let mut draw = self.key.draw(DNS_HEALTH_CHECK_STREAM, u64::from(zone.0), u64::from(outages));
        let check = self.model.parameters.nlb.address_check.duration(&mut draw);
        calendar.schedule(now + check, Event::Nlb(zone, outages, NlbStep::AddressDead));
    }

    /// Restarts the health checks of an NLB node that is reachable again, and schedules a DNS update.
    pub(crate) fn on_node_up(&mut self, now: SimTime, zone: ZoneId, calendar: &mut Calendar) {
        if !self.zones.is_reachable_from_internet(zone) {
            return;
        }
        self.api.nlb.mark_node_reachable(zone);
        self.start_node_checks(now, zone, calendar);
        self.schedule_dns_update(now, zone, calendar);
    }

    fn schedule_dns_update(&mut self, now: SimTime, zone: ZoneId, calendar: &mut Calendar) {
        let ordinal = self.api.nlb.count_dns_update(zone);
        let mut draw = self.key.draw(DNS_UPDATE_DELAY_STREAM, u64::from(zone.0), u64::from(ordinal));
        let delay = self.model.parameters.nlb.publication.duration(&mut draw);
        calendar.schedule(now + delay, Event::Nlb(zone, 0, NlbStep::Published));
    }
}

/// Returns the zones of the NLB addresses in a DNS answer.
fn nlb_zones(answer: Addresses) -> impl Iterator<Item = ZoneId> {
    answer.iter().filter_map(|address| match address.of() {
        AddressOwner::Balancer(zone) => Some(zone),
        AddressOwner::Interface(_) => None,
    })
}
