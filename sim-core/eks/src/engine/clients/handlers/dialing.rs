//! How a client opens a connection to the API:
//!
//! ```text
//! Closed -> DNS lookup -> dial an address -> TCP and TLS round trips -> the server's CPU time for TLS -> Open
//!                           ^-- timeout or refusal: the next address
//! ```
//!
//! A client tries the addresses in random order. Each address gets a part of the dial timeout, as in Go's `net.Dialer`.
//! `connections/pool.rs` decides when a client dials again or opens a further connection.

use super::connection::start_read_idle_timer;
use crate::api_op::Outcome;
use crate::engine::api_server::cores::CpuJob;
use crate::engine::clients::connections::{ConnectionOwner, ConnectionState, Connections, NONE, Peer};
use crate::engine::clients::dial::{
    ADDRESS_SUBSTREAMS, ENDPOINT_CHOICE_SUBSTREAM, MAIN_SUBSTREAM, RESUMED_ADDRESS_SUBSTREAMS, dns_resolver_index,
    next_syn_retransmission, pick_address,
};
use crate::engine::clients::rng_keys::rng_key_of_owner;
use crate::engine::event::steps::ConnectionStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::timeline::Message;
use crate::engine::network::api_endpoint_dns::{Address, Addresses};
use crate::engine::network::state::Network;
use crate::engine::network::vpc::Vpc;
use crate::engine::network::zones::{NetworkLocation, Origin, Zones};
use crate::engine::world::World;
use crate::ids::{ApiServerId, ConnectionRef};
use crate::model::Model;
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
            let address = pick_address(addresses, &mut draw)?;
            match self.network_view().dial_result(origin, address, &mut draw) {
                Peer::Answers(server) => Some((address, server)),
                _ => None,
            }
        };
        let to_preferred =
            preferred.and_then(|preferred| (0..ATTEMPTS_MAX).filter_map(attempt).find(|(_, it)| *it == preferred));
        let Some((address, server)) = to_preferred.or_else(|| attempt(0)) else { return slot };
        let restart_counts = (0, 0); // nothing has failed at time zero
        let reference = self.connections.open(slot, address, server, restart_counts);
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

    /// Dials one of the `untried` addresses. If no address is left, the dial fails with `last_outcome`, which is the
    /// outcome of the previous attempt. `since` is the time at which the dial began.
    pub(super) fn try_next_address(
        &mut self,
        now: SimTime,
        slot: u32,
        since: SimTime,
        untried: Addresses,
        last_outcome: Outcome,
        calendar: &mut Calendar,
    ) {
        let mut draw = self.connections.rng_for_dial(self.key, slot, ADDRESS_SUBSTREAMS + untried.len());
        let Some(address) = pick_address(untried, &mut draw) else {
            return self.fail_dial(now, slot, last_outcome, calendar);
        };
        let origin = self.connections.at(slot).origin;
        let mut server_draw = self.key.draw(SERVER_CHOICE_STREAM, draw.next_u64(), 0);
        let peer = self.network_view().dial_result(origin, address, &mut server_draw);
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
        let mut draw = self.connections.rng_for_dial(self.key, slot, MAIN_SUBSTREAM);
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
            let state = self.connections.at(slot).state;
            let ConnectionState::Dialing {
                address,
                rest: untried,
                far: Peer::Silent,
                tried: first_syn_at,
                until: times_out_at,
                ..
            } = state
            else {
                continue;
            };
            let mut draw = self.connections.rng_for_dial(self.key, slot, RESUMED_ADDRESS_SUBSTREAMS + untried.len());
            let origin = self.connections.at(slot).origin;
            let mut server_draw = self.key.draw(SERVER_CHOICE_STREAM, draw.next_u64(), 0);
            let peer = self.network_view().dial_result(origin, address, &mut server_draw);
            let retransmitted_at = next_syn_retransmission(&self.model.parameters, first_syn_at, now);
            if peer != Peer::Silent && retransmitted_at < times_out_at {
                self.schedule_dial_result(retransmitted_at, slot, state.with_peer(peer), &mut draw, calendar);
            }
        }
    }

    #[cold]
    pub(super) fn on_dial_timeout(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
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

    pub(super) fn on_dial_refused(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let ConnectionState::Dialing { since, rest: untried, far: Peer::Refuses(server), .. } =
            self.connections.at(slot).state
        else {
            return;
        };
        let process = &self.api.servers[server.index()];
        let (zone, cause) = (process.zone, process.down_since().and_then(|(_, cause)| cause));
        self.connections.at_mut(slot).cause = cause;
        let name = self.model.zone_name(zone);
        let is_loopback = matches!(self.connections.at(slot).owner, ConnectionOwner::Component(..));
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
    pub(super) fn on_handshake_round_trips_done(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let state = self.connections.at(slot).state;
        let ConnectionState::Dialing { address, far: Peer::Answers(server), .. } = state else {
            return;
        };
        let is_reachable = self.network_view().is_path_up(self.connections.at(slot).origin, address, server);
        if !is_reachable || !self.api.servers[server.index()].listens() {
            let peer = if is_reachable { Peer::Refuses(server) } else { Peer::Silent };
            let mut draw = self.connections.rng_for_dial(self.key, slot, MAIN_SUBSTREAM);
            return self.schedule_dial_result(now, slot, state.with_peer(peer), &mut draw, calendar);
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
        if let Some(opened) = self.connections.admit(slot) {
            let restart_counts = self.network_view().remote_restart_counts(address, server);
            let reference = self.connections.open(opened, address, server, restart_counts);
            let connection = self.connections.at_mut(opened);
            connection.last_read = now;
            connection.cause = None;
            start_read_idle_timer(&self.model, now, reference, calendar);
            for request in self.requests.indices_on_connection(&self.connections, opened) {
                self.send_request_on_connection(now, request, calendar);
            }
        }
        send_waiting_requests(self, now, slot, calendar);
    }

    /// Fails a dial whose TLS handshake has timed out. The remaining addresses are not tried.
    pub(super) fn on_handshake_timeout(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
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
}

impl EndpointResolver<'_> {
    /// Returns the addresses to dial. A pod gets a single address, because the kube-proxy rules on its node pick one
    /// endpoint of the `kubernetes` Service.
    pub(super) fn resolve_dial_addresses(&mut self, now: SimTime, slot: u32) -> Addresses {
        let connection = self.connections.at(slot);
        if matches!(connection.owner, ConnectionOwner::Workload(_)) {
            let endpoints = self.network.interfaces.endpoints();
            let draw = &mut self.connections.rng_for_dial(self.key, slot, ENDPOINT_CHOICE_SUBSTREAM);
            let chosen = pick_address(endpoints, draw);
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
    let mut unused = (!world.connections.is_open(dialed)).then_some(dialed);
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
