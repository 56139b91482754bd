//! The lifecycle of a client's connection to the API:
//!
//! ```text
//! Closed -> DNS lookup -> dial an address -> (timeout or refusal: the next address) -> Open -> requests
//!                                            (the path fails) -> health check timeout or TCP reset -> Closed
//! ```
//!
//! To open a connection, a client queries DNS and tries the addresses in random order. Each address gets a part of the
//! dial timeout. `connections/pool.rs` decides when a client dials again or opens a further connection.
//!
//! The periodic pings of the HTTP/2 health check are not simulated as individual events. Instead, when a fault breaks a
//! network path, the time at which the health check would fail is computed and scheduled.

use crate::api_op::Outcome;
use crate::cause::Cause;
use crate::engine::api_server::cores::CpuJob;
use crate::engine::clients::connections::{ConnectionOwner, ConnectionState, Peer};
use crate::engine::clients::connections::{Connections, NONE};
use crate::engine::clients::dial::{
    ENDPOINT_CHOICE_SUBSTREAM, GOAWAY_DELAY_SUBSTREAM, RESET_DELAY_SUBSTREAM, dns_resolver_index,
    next_syn_retransmission, rng_key_of_owner,
};
use crate::engine::event::steps::ConnectionStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::timeline::Message;
use crate::engine::network::api_endpoint_dns::{Address, AddressOwner, Addresses};
use crate::engine::network::state::Network;
use crate::engine::network::view::NetworkView;
use crate::engine::network::vpc::Vpc;
use crate::engine::network::zones::{NetworkLocation, Origin, Zones};
use crate::engine::world::World;
use crate::ids::{ApiServerId, Component, ConnectionRef};
use crate::model::Model;
use crate::plan::ZoneId;
use crate::record::{EventKind, Weight};
use sim_kernel::{Draw, RunKey, SimTime, StreamId};
use sim_traffic::Dial;

const SERVER_CHOICE_STREAM: StreamId = StreamId::new("connection/target");
const INITIAL_CONNECTION_STREAM: StreamId = StreamId::new("connection/first");

/// Looks up the addresses of the API endpoint for a client, and updates the cache of the client's DNS resolver.
pub(crate) struct EndpointResolver<'a> {
    model: &'a Model,
    key: RunKey,
    zones: &'a Zones,
    vpc: &'a Vpc,
    connections: &'a Connections,
    network: &'a mut Network,
}

impl World {
    #[inline]
    pub(crate) fn endpoint_resolver(&mut self) -> EndpointResolver<'_> {
        EndpointResolver {
            model: &self.model,
            key: self.key,
            zones: &self.zones,
            vpc: &self.vpc,
            connections: &self.connections,
            network: &mut self.network,
        }
    }

    /// Adds a long-lived connection at time zero. The connection starts open, unless its client cannot reach an API
    /// server.
    pub(crate) fn open_initial_connection(
        &mut self,
        owner: ConnectionOwner,
        origin: Origin,
        calendar: &mut Calendar,
    ) -> u32 {
        self.open_initial_connection_to(None, owner, origin, calendar)
    }

    /// Like [`World::open_initial_connection`]. The connection leads to the API server `preferred` if a few attempts
    /// get there.
    pub(super) fn open_initial_connection_to(
        &mut self,
        preferred: Option<ApiServerId>,
        owner: ConnectionOwner,
        origin: Origin,
        calendar: &mut Calendar,
    ) -> u32 {
        const ATTEMPTS_MAX: u64 = 64;
        let slot = self.connections.add(owner, origin);
        let addresses = self.network_view().api_addresses_for_client(owner, origin);
        let attempt = |number| {
            let mut draw = self.key.draw(INITIAL_CONNECTION_STREAM, rng_key_of_owner(owner), number);
            let address = (!addresses.is_empty()).then(|| addresses.nth(draw.below(addresses.len())))??;
            match self.network_view().dial_result(origin, address, &mut draw) {
                Peer::Answers(server) => Some((address, server)),
                _ => None,
            }
        };
        let to_preferred =
            preferred.and_then(|preferred| (0..ATTEMPTS_MAX).filter_map(attempt).find(|(_, it)| *it == preferred));
        let Some((address, server)) = to_preferred.or_else(|| attempt(0)) else { return slot };
        let reference = self.connections.open(slot, address, server, (0, 0));
        start_read_idle_timer(&self.model, SimTime::ZERO, reference, calendar);
        slot
    }

    /// Starts to open a connection. The first step is a DNS lookup, except for a loopback connection.
    pub(crate) fn dial(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        if let ConnectionOwner::Component(_, server) = self.connections.at(slot).owner {
            return self.dial_loopback(now, slot, server, calendar);
        }
        let reference = self.connections.transition(slot, ConnectionState::Resolving { since: now });
        self.connections.at_mut(slot).dials += 1;
        let lookup = self.network_view().dns_lookup_time(self.key, &self.connections, now, slot);
        calendar.schedule(now + lookup, Event::Connection(reference, ConnectionStep::Resolved));
    }

    /// Handles an event of a connection. Ignores the event if the connection has changed state since the event was
    /// scheduled.
    pub(crate) fn handle_connection_event(
        &mut self,
        now: SimTime,
        connection: ConnectionRef,
        step: ConnectionStep,
        calendar: &mut Calendar,
    ) {
        if !self.connections.is_current(connection) {
            return;
        }
        let slot = connection.slot;
        match step {
            ConnectionStep::Resolved => {
                let addresses = self.endpoint_resolver().resolve_dial_addresses(now, slot);
                self.try_next_address(now, slot, now, addresses, Outcome::DialFailed, calendar);
            }
            ConnectionStep::AddressSilent => self.on_dial_timeout(now, slot, calendar),
            ConnectionStep::AddressRefused => self.on_dial_refused(now, slot, calendar),
            ConnectionStep::Opened => self.on_handshake_round_trips_done(now, slot, calendar),
            ConnectionStep::HandshakeSilent => self.on_handshake_timeout(now, slot, calendar),
            ConnectionStep::ReadIdle => self.connections.on_read_idle_timer(&self.model, now, slot, calendar),
            ConnectionStep::GivenUp => self.close_dead_connection(
                now,
                slot,
                EventKind::ConnectionGivenUp,
                "is closed after an HTTP/2 health check timeout",
                calendar,
            ),
            ConnectionStep::Reset => {
                self.close_dead_connection(now, slot, EventKind::ConnectionReset, "is reset", calendar)
            }
            ConnectionStep::GoAway => self.on_goaway(now, slot, calendar),
            ConnectionStep::Resumed => self.resume_connection(now, slot, true, calendar),
        }
    }

    /// Dials one of the `untried` addresses. If no address is left, the dial fails with `last_outcome`, which is the
    /// outcome of the previous attempt. `since` is the time at which the dial began.
    fn try_next_address(
        &mut self,
        now: SimTime,
        slot: u32,
        since: SimTime,
        untried: Addresses,
        last_outcome: Outcome,
        calendar: &mut Calendar,
    ) {
        let mut draw = self.connections.rng_for_dial(self.key, slot, 1 + untried.len());
        let Some(address) = (!untried.is_empty()).then(|| untried.nth(draw.below(untried.len()))).flatten() else {
            return self.fail_dial(now, slot, last_outcome, calendar);
        };
        let origin = self.connections.at(slot).origin;
        let peer = self.network_view().dial_result(
            origin,
            address,
            &mut self.key.draw(SERVER_CHOICE_STREAM, draw.next_u64(), 0),
        );
        let deadline = since + self.model.parameters.connection.dial_timeout;
        let times_out_at = now + Dial::Sequential.address_timeout(deadline.saturating_since(now), untried.len() - 1);
        let state = ConnectionState::Dialing {
            since,
            address,
            rest: untried.without(address),
            far: peer,
            tried: now,
            until: times_out_at,
        };
        self.schedule_dial_result(now, slot, state, &mut draw, calendar);
    }

    /// Schedules the result of dialing an address: success, a refusal or a timeout.
    fn schedule_dial_result(
        &mut self,
        now: SimTime,
        slot: u32,
        state: ConnectionState,
        draw: &mut Draw,
        calendar: &mut Calendar,
    ) {
        let ConnectionState::Dialing { address, far: peer, until: times_out_at, .. } = state else { return };
        let reference = self.connections.transition(slot, state);
        let origin = self.connections.at(slot).origin;
        let (at, step) = match peer {
            Peer::Answers(server) => {
                let opens = now + self.network_view().handshake_time(origin, address, server, draw);
                let in_time = opens < times_out_at.max(now);
                if in_time {
                    (opens, ConnectionStep::Opened)
                } else {
                    (times_out_at.max(now), ConnectionStep::AddressSilent)
                }
            }
            Peer::Refuses(server) => (
                now + self.network_view().one_way_delay(origin, address, server, draw) * 2,
                ConnectionStep::AddressRefused,
            ),
            Peer::Silent => (times_out_at.max(now), ConnectionStep::AddressSilent),
        };
        calendar.schedule(at, Event::Connection(reference, step));
    }

    /// Dials over loopback from a control plane component to the API server on the same instance.
    fn dial_loopback(&mut self, now: SimTime, slot: u32, server: ApiServerId, calendar: &mut Calendar) {
        self.connections.at_mut(slot).dials += 1;
        let process = &self.api.servers[server.index()];
        let (address, is_listening) = (Address::balancer(process.zone), process.listens());
        let peer = if is_listening { Peer::Answers(server) } else { Peer::Refuses(server) };
        let untried = Addresses::default();
        let state = ConnectionState::Dialing { since: now, address, rest: untried, far: peer, tried: now, until: now };
        let reference = self.connections.transition(slot, state);
        let parameters = &self.model.parameters;
        let mut draw = self.connections.rng_for_dial(self.key, slot, 0);
        let round_trip = parameters.network.loopback.duration(&mut draw) * 2;
        let (time, step) = match is_listening {
            true => (round_trip * (1 + parameters.connection.tls_round_trips), ConnectionStep::Opened),
            false => (round_trip, ConnectionStep::AddressRefused),
        };
        calendar.schedule(now + time, Event::Connection(reference, step));
    }

    /// Resumes the dials that hang on an address that has become reachable again. Such a dial continues at its next SYN
    /// retransmission, unless the dial times out first.
    pub(crate) fn resume_hanging_dials(&mut self, now: SimTime, calendar: &mut Calendar) {
        self.update_exec_streams(now, None, calendar);
        for slot in 0..self.connections.slots() {
            let ConnectionState::Dialing {
                since,
                address,
                rest: untried,
                far: Peer::Silent,
                tried: first_syn_at,
                until: times_out_at,
            } = self.connections.at(slot).state
            else {
                continue;
            };
            let mut draw = self.connections.rng_for_dial(self.key, slot, 128 + untried.len());
            let origin = self.connections.at(slot).origin;
            let peer = self.network_view().dial_result(
                origin,
                address,
                &mut self.key.draw(SERVER_CHOICE_STREAM, draw.next_u64(), 0),
            );
            let retransmitted_at = next_syn_retransmission(&self.model.parameters, first_syn_at, now);
            if peer != Peer::Silent && retransmitted_at < times_out_at {
                let state = ConnectionState::Dialing {
                    since,
                    address,
                    rest: untried,
                    far: peer,
                    tried: first_syn_at,
                    until: times_out_at,
                };
                self.schedule_dial_result(retransmitted_at, slot, state, &mut draw, calendar);
            }
        }
    }

    #[cold]
    fn on_dial_timeout(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let ConnectionState::Dialing { since, address, rest: untried, .. } = self.connections.at(slot).state else {
            return;
        };
        let origin = self.connections.at(slot).origin;
        self.metrics.api_failure_causes.unresponsive_addresses.insert(origin.site, address);
        let is_blocked = !self.vpc.allows_connection(origin.site, address);
        let cause = if is_blocked {
            self.network.cause_of_unreachable_endpoint(origin.site)
        } else {
            self.network_view().unreachable_address_cause(origin, address)
        };
        self.connections.at_mut(slot).cause = cause;
        let (kind, subject) = match is_blocked {
            true => (EventKind::DialClosed, u64::from(origin.site.0)),
            false => (EventKind::DialSilent, address.number()),
        };
        // The timeline discards most of these events as duplicates, so a closure builds the message lazily. The
        // timeline is moved out of `self` temporarily, so that the closure can borrow `self`.
        let mut timeline = std::mem::take(&mut self.metrics.timeline);
        timeline.record(now, Weight::Step, cause, kind, subject, || {
            let text = if is_blocked {
                self.network_view().blocked_connection_message(origin.site, address)
            } else {
                self.network_view().connection_timeout_message(origin, address)
            };
            Message::from(text).with_failed_nat_zone(self.network_view().failed_nat_zone_for_address(origin, address))
        });
        self.metrics.timeline = timeline;
        self.try_next_address(now, slot, since, untried, Outcome::DialFailed, calendar);
    }

    fn on_dial_refused(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let ConnectionState::Dialing { since, rest: untried, far: Peer::Refuses(server), .. } =
            self.connections.at(slot).state
        else {
            return;
        };
        let process = &self.api.servers[server.index()];
        let (zone, cause) = (process.zone, process.down_since().and_then(|(_, cause)| cause));
        self.connections.at_mut(slot).cause = cause;
        let (name, is_loopback) =
            (self.model.zone_name(zone), matches!(self.connections.at(slot).owner, ConnectionOwner::Component(..)));
        let (kind, problem) = match is_loopback {
            true => (EventKind::LoopbackRefused, "refuses connections from the controllers on its instance"),
            false => (EventKind::DialRefused, "refuses new connections"),
        };
        self.metrics
            .timeline
            .record(now, Weight::Step, cause, kind, u64::from(server.0), || format!("API server in {name} {problem}"));
        self.try_next_address(now, slot, since, untried, Outcome::Refused, calendar);
    }

    /// Queues the API server's CPU work for a TLS handshake, once the handshake's network round trips are done. If the
    /// server has failed in the meantime, the dial times out or is refused instead.
    fn on_handshake_round_trips_done(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let state = self.connections.at(slot).state;
        let ConnectionState::Dialing {
            since,
            address,
            rest: untried,
            far: Peer::Answers(server),
            tried: first_syn_at,
            until: times_out_at,
        } = state
        else {
            return;
        };
        let is_reachable = self.network_view().is_path_up(self.connections.at(slot).origin, address, server);
        if !is_reachable || !self.api.servers[server.index()].listens() {
            let peer = if is_reachable { Peer::Refuses(server) } else { Peer::Silent };
            let state = ConnectionState::Dialing {
                since,
                address,
                rest: untried,
                far: peer,
                tried: first_syn_at,
                until: times_out_at,
            };
            let mut draw = self.connections.rng_for_dial(self.key, slot, 0);
            return self.schedule_dial_result(now, slot, state, &mut draw, calendar);
        }
        let reference = self.connections.handle_of(slot);
        let parameters = &self.model.parameters.connection;
        let cpu = self.connections.draw_handshake_cpu_time(&self.model.parameters, self.key, slot);
        calendar.schedule(now + parameters.tls_timeout, Event::Connection(reference, ConnectionStep::HandshakeSilent));
        self.api.submit_cpu_job(now, server, CpuJob::Handshake(reference), cpu, calendar);
    }

    /// Opens a connection once the API server has done the CPU work of the TLS handshake, and sends the waiting
    /// requests. Does nothing if the client has already timed out.
    pub(crate) fn on_connection_established(
        &mut self,
        now: SimTime,
        connection: ConnectionRef,
        calendar: &mut Calendar,
    ) {
        let slot = connection.slot;
        if !self.connections.is_current(connection) {
            return;
        }
        let ConnectionState::Dialing { address, far: Peer::Answers(server), .. } = self.connections.at(slot).state
        else {
            return;
        };
        if let Some(slot) = self.connections.admit(slot) {
            let reference = self.connections.open(
                slot,
                address,
                server,
                self.network_view().remote_restart_counts(address, server),
            );
            let connection = self.connections.at_mut(slot);
            connection.last_read = now;
            connection.cause = None;
            start_read_idle_timer(&self.model, now, reference, calendar);
            for request in self.requests.indices_on_connection(&self.connections, slot) {
                self.send_request_on_connection(now, request, calendar);
            }
        }
        send_waiting_requests(self, now, slot, calendar);
    }

    /// Fails a dial whose TLS handshake has timed out. The remaining addresses are not tried.
    fn on_handshake_timeout(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let ConnectionState::Dialing { far: Peer::Answers(server), .. } = self.connections.at(slot).state else {
            return;
        };
        let process = &self.api.servers[server.index()];
        let (zone, cause) = (process.zone, process.down_since().and_then(|(_, cause)| cause));
        self.connections.at_mut(slot).cause = cause;
        let name = self.model.zone_name(zone);
        self.metrics.timeline.record(now, Weight::Step, cause, EventKind::DialHandshake, u64::from(server.0), || {
            format!("TLS handshake with the API server in {name} timed out")
        });
        self.fail_dial(now, slot, Outcome::DialFailed, calendar);
    }

    fn fail_dial(&mut self, now: SimTime, slot: u32, outcome: Outcome, calendar: &mut Calendar) {
        self.connections.close(slot);
        for request in self.requests.indices_on_connection(&self.connections, slot) {
            self.finish_request_on_client(now, request, outcome, calendar);
        }
    }

    /// Closes a connection after a TCP reset or a health check timeout. The requests and watches on the connection
    /// fail.
    fn close_dead_connection(
        &mut self,
        now: SimTime,
        slot: u32,
        kind: EventKind,
        description: &str,
        calendar: &mut Calendar,
    ) {
        let connection = self.connections.at_mut(slot);
        let ConnectionState::Open { silent, .. } = connection.state else { return };
        let cause = silent.and_then(|(_, cause)| cause).or(connection.cause);
        let owner = connection.owner;
        let (client_label, dedup_key) = client_label_and_dedup_key(owner);
        self.metrics.timeline.record(now, Weight::Step, cause, kind, dedup_key, || {
            format!("API connection from {client_label} {description}")
        });
        let has_watches = self.connections.main_of(slot) == slot;
        self.connections.at_mut(slot).cause = cause;
        self.connections.close(slot);
        for request in self.requests.indices_on_connection(&self.connections, slot) {
            self.finish_request_on_client(now, request, Outcome::ConnectionLost, calendar);
        }
        let was_reset = kind == EventKind::ConnectionReset;
        if has_watches {
            self.end_watches_on_lost_connection(now, owner, silent.map(|(since, _)| since), was_reset, calendar);
        }
    }

    /// Marks every open connection whose network path has failed as unresponsive. The client notices the failure only
    /// when a timeout expires.
    pub(crate) fn mark_connections_on_failed_paths(&mut self, now: SimTime, cause: Cause, calendar: &mut Calendar) {
        self.update_exec_streams(now, cause, calendar);
        for slot in 0..self.connections.slots() {
            let connection = self.connections.at(slot);
            let ConnectionState::Open { through: address, server, silent: None } = connection.state else { continue };
            if matches!(connection.owner, ConnectionOwner::Component(..))
                || self.network_view().is_path_up(connection.origin, address, server)
            {
                continue; // a loopback connection fails only with its API server
            }
            let connection = self.connections.at_mut(slot);
            connection.state = ConnectionState::Open { through: address, server, silent: Some((now, cause)) };
            connection.cause = cause;
            if !self.model.modes.explicit_read_idle {
                let timers = &self.model.parameters.connection;
                let at = connection.health_check_deadline(now, timers.read_idle, timers.ping_timeout);
                calendar.schedule(at, Event::Connection(self.connections.handle_of(slot), ConnectionStep::GivenUp));
            }
        }
    }

    /// Resets the open connections that go through the NLB node in `nlb_zone` to the API server `target`.
    pub(crate) fn reset_nlb_flows(
        &mut self,
        now: SimTime,
        nlb_zone: ZoneId,
        target: ApiServerId,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        self.reset_connections(
            now,
            cause,
            |address, server| address == Address::balancer(nlb_zone) && server == target,
            calendar,
        );
    }

    /// Sends TCP resets on the connections of an API server process that has exited, as the operating system does. A
    /// client receives the reset only if the network path works.
    pub(crate) fn reset_server_connections(
        &mut self,
        now: SimTime,
        target: ApiServerId,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        self.update_exec_streams(now, cause, calendar);
        let zone = self.api.servers[target.index()].zone;
        let reset_reaches =
            |endpoint_zone: ZoneId| self.zones.has_power(endpoint_zone) && self.zones.reaches(endpoint_zone, zone);
        // For each zone, whether a reset from the server reaches the endpoint addresses in that zone.
        let is_zone_reached: Vec<bool> = (0..self.model.cluster.zones.len() as u8)
            .map(|endpoint_zone| reset_reaches(ZoneId(endpoint_zone)))
            .collect();
        let interface_zones: Vec<ZoneId> = self.network.interfaces.all().map(|(_, interface)| interface.zone).collect();
        let zone_of = |address: Address| match address.of() {
            AddressOwner::Balancer(zone) => zone,
            AddressOwner::Interface(interface_index) => interface_zones[interface_index],
        };
        self.reset_connections(
            now,
            cause,
            |through, server| server == target && is_zone_reached[zone_of(through).index()],
            calendar,
        );
        for slot in 0..self.connections.slots() {
            let ConnectionState::Dialing {
                since,
                address,
                rest: untried,
                far: peer,
                tried: first_syn_at,
                until: times_out_at,
            } = self.connections.at(slot).state
            else {
                continue;
            };
            if peer == Peer::Answers(target) && is_zone_reached[zone_of(address).index()] {
                let state = ConnectionState::Dialing {
                    since,
                    address,
                    rest: untried,
                    far: Peer::Refuses(target),
                    tried: first_syn_at,
                    until: times_out_at,
                };
                let reference = self.connections.transition(slot, state);
                calendar.schedule(now, Event::Connection(reference, ConnectionStep::AddressRefused));
            }
        }
        for component in Component::ALL {
            let slot = self.api.loopback_connections[component.index()][target.index()];
            if matches!(self.connections.at(slot).state, ConnectionState::Open { .. }) {
                self.connections.at_mut(slot).cause = cause;
                calendar.schedule(now, Event::Connection(self.connections.handle_of(slot), ConnectionStep::Reset));
            }
        }
    }

    /// Sends a TCP reset on the connections that `is_selected` accepts. Each reset arrives after the network delay of
    /// its connection.
    fn reset_connections(
        &mut self,
        now: SimTime,
        cause: Cause,
        is_selected: impl Fn(Address, ApiServerId) -> bool,
        calendar: &mut Calendar,
    ) {
        for slot in 0..self.connections.slots() {
            let connection = self.connections.at(slot);
            let ConnectionState::Open { through: address, server, .. } = connection.state else { continue };
            if matches!(connection.owner, ConnectionOwner::Component(..)) || !is_selected(address, server) {
                continue;
            }
            let origin = connection.origin;
            let draw = &mut self.connections.rng_for_dial(self.key, slot, RESET_DELAY_SUBSTREAM);
            let delay = self.network_view().one_way_delay(origin, address, server, draw);
            let is_reachable = self.network_view().can_reach_address(origin, address);
            let connection = self.connections.at_mut(slot);
            (connection.cause, connection.is_forgotten) = (cause, true);
            if is_reachable {
                calendar
                    .schedule(now + delay, Event::Connection(self.connections.handle_of(slot), ConnectionStep::Reset));
            }
        }
    }

    /// Handles a GOAWAY from the API server. The client opens a new connection immediately, because the GOAWAY ends its
    /// watches. Requests in flight finish on the old connection.
    pub(crate) fn on_goaway(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let connection = self.connections.at(slot);
        let is_open = matches!(connection.state, ConnectionState::Open { .. });
        if !is_open || connection.retired {
            return;
        }
        let current = match (connection.owner, connection.owner.autoscaler_pod()) {
            (ConnectionOwner::Kubelet(node), _) => &mut self.clients.kubelets[node.index()].connection,
            (_, Some(client)) => &mut self.node_autoscaler.leader_candidate_mut(client).connection,
            _ => return,
        };
        if connection.first != NONE {
            *current = self.connections.retire(slot);
        }
        let next = *current;
        self.dial(now, next, calendar);
    }

    /// Closes the connections of a client that has died, and abandons the client's requests. This includes requests that
    /// are still finishing on an earlier connection after a GOAWAY.
    pub(crate) fn abandon_connection(&mut self, now: SimTime, slot: u32) {
        let previous = self.connections.at_mut(slot).before.take();
        for other in self.connections.others_of(slot) {
            self.abandon_connection(now, other);
        }
        self.connections.close(slot);
        for request in self.requests.indices_on_connection(&self.connections, slot) {
            self.detach_request_and_record_outcome(now, request, Outcome::Abandoned);
        }
        if let Some(previous) = previous.filter(|previous| self.connections.at(previous.slot).retired) {
            self.abandon_connection(now, previous.slot);
        }
    }
}

impl Connections {
    /// Resets the unresponsive connections to a load balancer node or API server that has recovered. The remote end has
    /// lost the state of these connections, so it responds to their packets with a TCP reset.
    pub(crate) fn reset_to_recovered_peers(
        &self,
        view: NetworkView<'_>,
        now: SimTime,
        has_recovered: impl Fn(Address, ApiServerId) -> bool,
        calendar: &mut Calendar,
    ) {
        for slot in 0..self.slots() {
            let connection = self.at(slot);
            let ConnectionState::Open { through: address, server, silent: Some(_) } = connection.state else {
                continue;
            };
            if has_recovered(address, server) && view.is_path_up(connection.origin, address, server) {
                calendar.schedule(now, Event::Connection(self.handle_of(slot), ConnectionStep::Reset));
            }
        }
    }

    /// Sends GOAWAY on all connections of an API server that has stopped listening.
    pub(crate) fn send_goaway(
        &self,
        view: NetworkView<'_>,
        key: RunKey,
        now: SimTime,
        target: ApiServerId,
        calendar: &mut Calendar,
    ) {
        for slot in 0..self.slots() {
            let connection = self.at(slot);
            let ConnectionState::Open { through: address, server, silent: None } = connection.state else { continue };
            if matches!(connection.owner, ConnectionOwner::Component(..)) || server != target {
                continue;
            }
            let draw = &mut self.rng_for_dial(key, slot, GOAWAY_DELAY_SUBSTREAM);
            let delay = view.one_way_delay(connection.origin, address, server, draw);
            calendar.schedule(now + delay, Event::Connection(self.handle_of(slot), ConnectionStep::GoAway));
        }
    }

    fn on_read_idle_timer(&mut self, model: &Model, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let timers = &model.parameters.connection;
        let reference = self.handle_of(slot);
        let connection = self.at_mut(slot);
        let ConnectionState::Open { silent, .. } = connection.state else { return };
        if now < connection.last_read + timers.read_idle {
            let next = connection.last_read + timers.read_idle;
            return calendar.schedule(next, Event::Connection(reference, ConnectionStep::ReadIdle));
        }
        if silent.is_some() {
            return calendar.schedule(now + timers.ping_timeout, Event::Connection(reference, ConnectionStep::GivenUp));
        }
        connection.last_read = now; // the ping succeeds
        calendar.schedule(now + timers.read_idle, Event::Connection(reference, ConnectionStep::ReadIdle));
    }
}

impl EndpointResolver<'_> {
    /// Returns the addresses to dial. A pod gets a single address, because the kube-proxy rules on its node pick one
    /// endpoint of the `kubernetes` Service.
    fn resolve_dial_addresses(&mut self, now: SimTime, slot: u32) -> Addresses {
        let connection = self.connections.at(slot);
        if matches!(connection.owner, ConnectionOwner::Workload(_)) {
            let endpoints = self.network.interfaces.endpoints();
            let draw = &mut self.connections.rng_for_dial(self.key, slot, ENDPOINT_CHOICE_SUBSTREAM);
            let chosen = (!endpoints.is_empty()).then(|| endpoints.nth(draw.below(endpoints.len()))).flatten();
            return chosen.map_or(Addresses::default(), |address| Addresses::default().with(address));
        }
        self.resolve(now, connection.owner, connection.origin)
    }

    /// Resolves the endpoint's DNS name with a client's resolver.
    pub(crate) fn resolve(
        &mut self,
        now: SimTime,
        owner: ConnectionOwner,
        Origin { place: location, site, .. }: Origin,
    ) -> Addresses {
        let is_isolated =
            matches!(location, NetworkLocation::Zone(zone) if !self.zones.passes((NetworkLocation::Internet(0), zone)));
        let (resolver, view) = (dns_resolver_index(self.model, owner, location), self.vpc.view(site));
        self.network.dns.resolve(resolver, now, view, is_isolated)
    }
}

/// Gives the requests that wait for dials the free streams of their client, after the dial `dialed` has completed.
fn send_waiting_requests(world: &mut World, now: SimTime, dialed: u32, calendar: &mut Calendar) {
    let main = world.connections.main_of(dialed);
    let mut unused = Some(dialed).filter(|dialed| !world.connections.is_open(*dialed));
    while let Some(dial) = unused.take().or_else(|| world.connections.oldest_dial(main)) {
        let request = world.connections.at(dial).first;
        if request != NONE {
            let is_limited = world.clients.has_stream_limit(&world.model, world.requests.at(request).caller);
            let Some(open) = world.connections.with_free_stream(main, is_limited) else {
                // Each of the remaining requests would dial again. One dial stands for them all.
                let next = world.connections.add_dial(main);
                return world.dial(now, next, calendar);
            };
            world.requests.move_to_connection(&mut world.connections, request, open);
            world.send_request_on_connection(now, request, calendar);
        }
        world.connections.close(dial);
    }
}

/// Returns the label for a kind of client in timeline messages, and the key that deduplicates these messages.
fn client_label_and_dedup_key(owner: ConnectionOwner) -> (&'static str, u64) {
    match owner {
        ConnectionOwner::Kubelet(_) => ("a kubelet", 0),
        ConnectionOwner::Component(..) => ("a controller", 1),
        ConnectionOwner::External(_) => ("an external client", 2),
        ConnectionOwner::Submitter => ("the pod trace client", 3),
        ConnectionOwner::Workload(_) if owner.autoscaler_pod().is_some() => ("a node autoscaler", 5),
        ConnectionOwner::Workload(_) => ("a workload", 4),
    }
}

/// Starts the HTTP/2 read-idle timer of a connection, if the run simulates these timers explicitly.
pub(crate) fn start_read_idle_timer(model: &Model, now: SimTime, reference: ConnectionRef, calendar: &mut Calendar) {
    if model.modes.explicit_read_idle {
        calendar.schedule(
            now + model.parameters.connection.read_idle,
            Event::Connection(reference, ConnectionStep::ReadIdle),
        );
    }
}
