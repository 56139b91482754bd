//! The lifecycle of a client's connection to the API:
//!
//! ```text
//! Closed -> `dialing.rs` -> Open -> the path fails -> health check timeout -> Closed
//!                                -> the API server exits -> TCP reset -> Closed
//!                                -> GOAWAY -> the client dials again, and the requests in flight finish
//! ```
//!
//! The periodic pings of the HTTP/2 health check are not simulated as individual events. Instead, when a fault breaks a
//! network path, the time at which the health check would fail is computed and scheduled.

use crate::api_op::Outcome;
use crate::cause::Cause;
use crate::engine::clients::connections::{ConnectionOwner, ConnectionState, Connections, NONE, Peer};
use crate::engine::clients::dial::{GOAWAY_DELAY_SUBSTREAM, RESET_DELAY_SUBSTREAM};
use crate::engine::event::steps::ConnectionStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::network::api_endpoint_dns::{Address, AddressOwner};
use crate::engine::network::view::NetworkView;
use crate::engine::world::World;
use crate::ids::{ApiServerId, Component, ConnectionRef};
use crate::model::Model;
use crate::plan::ZoneId;
use crate::record::{EventKind, Weight};
use sim_kernel::{RunKey, SimTime};

impl World {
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
            let state = self.connections.at(slot).state;
            let ConnectionState::Dialing { address, far: peer, .. } = state else {
                continue;
            };
            if peer == Peer::Answers(target) && is_zone_reached[zone_of(address).index()] {
                let reference = self.connections.transition(slot, state.with_peer(Peer::Refuses(target)));
                calendar.schedule(now, Event::Connection(reference, ConnectionStep::AddressRefused));
            }
        }
        for component in Component::ALL {
            let slot = self.api.loopback_connections[component.index()][target.index()];
            if self.connections.is_open(slot) {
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
            connection.cause = cause;
            connection.is_forgotten = true;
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
        if !self.connections.is_open(slot) || connection.retired {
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

    /// Closes the connections of a client that has died, and abandons the client's requests. This includes requests
    /// that are still finishing on an earlier connection after a GOAWAY.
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
