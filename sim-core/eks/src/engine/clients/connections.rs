//! The HTTP/2 connections of clients to API servers. A long-lived client has a `pool`, and an external client opens
//! one per command. A control plane component uses a loopback connection to the API server on its own instance.
//!
//! A connection keeps a list of its requests, which all fail if the connection fails. A client detects a dead network
//! path only through the HTTP/2 health check. After `read_idle` without received data, the client sends a ping and
//! waits `ping_timeout` for the response.
//!
//! Not modelled: the round trip of a successful ping, and HTTP/2 flow control windows.

mod pool;

use crate::api_op::AutoscalerLeaseClient;
use crate::cause::Cause;
use crate::engine::api_server::state::ApiLayer;
use crate::engine::network::api_endpoint_dns::{Address, AddressOwner, Addresses};
use crate::engine::network::vpc::SiteId;
use crate::engine::network::zones::{NetworkLocation, Origin};
use crate::ids::{ApiServerId, Component, ConnectionRef, NodeId};
use crate::parameters::Parameters;
use pool::{Membership, Pool};
use sim_kernel::{SimDuration, SimTime};
use std::collections::BTreeMap;

/// The end marker of a linked list of requests.
pub const NONE: u32 = u32::MAX;

/// The client that owns a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConnectionOwner {
    /// A kubelet. The connection lasts as long as the node.
    Kubelet(NodeId),
    /// A control plane component, which connects over loopback to the API server on its own instance.
    Component(Component, ApiServerId),
    /// A process of an in-cluster API client, such as an operator. The connection lasts as long as the node that the
    /// process runs on.
    Workload(u32),
    /// An external client. The connection lasts for one command.
    External(u32),
    /// The load generator, which submits the pods of a pod trace.
    Submitter,
}

impl ConnectionOwner {
    /// Returns the Cluster Autoscaler or Karpenter pod that owns the connection, or `None` for any other owner. These
    /// pods use their connection for leader election.
    pub(crate) fn autoscaler_pod(self) -> Option<AutoscalerLeaseClient> {
        let ConnectionOwner::Workload(number) = self else { return None };
        AutoscalerLeaseClient::from_caller_id(number)
    }
}

/// The state of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConnectionState {
    /// Not connected. The next request opens the connection.
    Closed,
    /// The endpoint's DNS name is being resolved.
    Resolving {
        /// When the dial began.
        since: SimTime,
    },
    /// The client is connecting to one of the endpoint's addresses.
    Dialing {
        /// When the dial began.
        since: SimTime,
        /// The address being dialed.
        address: Address,
        /// The addresses that have not been tried yet.
        rest: Addresses,
        /// The response that the dial gets from this address.
        far: Peer,
        /// When the first SYN was sent to this address. The retransmission times are counted from this time.
        tried: SimTime,
        /// When the attempt on this address times out. Each address gets a part of the dial timeout.
        until: SimTime,
    },
    /// Open, as far as the client knows.
    Open {
        /// The IP address of the API endpoint that the client is connected to.
        through: Address,
        /// The API server at the remote end.
        server: ApiServerId,
        /// The time and cause of a failure that makes the network path drop all packets. The client has not detected
        /// the failure yet.
        silent: Option<(SimTime, Cause)>,
    },
}

impl ConnectionState {
    /// Returns the same dial with another response from its address. Any other state is returned unchanged.
    pub(super) fn with_peer(mut self, peer: Peer) -> Self {
        if let ConnectionState::Dialing { far, .. } = &mut self {
            *far = peer;
        }
        self
    }
}

/// The response that a client gets when it dials an address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Peer {
    /// An API server that accepts the connection.
    Answers(ApiServerId),
    /// The API server's machine is running but no process listens, so the connection is refused.
    Refuses(ApiServerId),
    /// The address does not respond.
    Silent,
}

/// An HTTP/2 connection to an API server. The field order matters for speed. The fields that are needed to send a
/// request come first, and fit in 128 bytes (two cache lines).
#[derive(Clone, Debug)]
#[repr(C, align(64))]
pub struct Connection {
    /// Whether the connection is closed, being opened, or open.
    pub state: ConnectionState,
    /// When the client last read from the connection.
    pub last_read: SimTime,
    /// When a request was last sent.
    pub last_sent: SimTime,
    /// The location of the client.
    pub origin: Origin,
    /// A counter that increases when the state changes or the table entry is reused. Events with an earlier value are
    /// stale.
    pub generation: u32,
    /// The client that owns the connection.
    pub owner: ConnectionOwner,
    /// The index in the request table of the first request on the connection, or [`NONE`].
    pub first: u32,
    /// The index in the request table of the last request on the connection, or [`NONE`].
    pub last: u32,
    /// The cause of the latest failure, if any.
    pub cause: Cause,
    /// Whether the server has sent GOAWAY. If so, the connection closes after its last request.
    pub retired: bool,
    /// Whether the remote end has reset the connection without the client noticing.
    pub is_forgotten: bool,
    /// The values of two counters at the time when the connection was opened. The first counts the power losses in the
    /// zone of the remote address. The second is the generation of the API server process. If either counter has
    /// changed since, the remote end has lost the connection's state.
    pub met: (u32, u32),
    /// The sequence number of this connection among the connections of its client. It is 0 for the main connection of
    /// a long-lived client.
    pub number: u32,
    /// The number of dials so far. It is part of the seed of each dial's random numbers.
    pub dials: u32,
    /// When the client first sent data that the network path dropped.
    pub unanswered: Option<SimTime>,
    /// When the API server first sent data that the network path dropped.
    pub unheard: Option<SimTime>,
    /// The client's previous connection, if that connection received a GOAWAY while requests were still in flight.
    pub before: Option<ConnectionRef>,
}

impl Connection {
    /// Returns the time since the last packet. The result is at most `read_idle`, because an idle client then sends a
    /// ping.
    pub fn silent_for(&self, now: SimTime, read_idle: SimDuration) -> SimDuration {
        now.saturating_since(self.last_read.max(self.last_sent)).min(read_idle)
    }

    /// Returns the time at which the client closes a connection whose network path has dropped all packets since
    /// `since`. The client closes the connection `read_idle + ping_timeout` after its last read or successful ping.
    pub fn health_check_deadline(&self, since: SimTime, read_idle: SimDuration, ping_timeout: SimDuration) -> SimTime {
        let idle = since.saturating_since(self.last_read).as_nanos();
        let answered_pings = idle.checked_div(read_idle.as_nanos()).unwrap_or(0);
        self.last_read + read_idle * answered_pings + read_idle + ping_timeout
    }
}

/// The table of all connections of a run. A connection's index in the table is its slot, which is reused after removal.
#[derive(Clone, Debug, Default)]
pub struct Connections {
    table: Vec<Connection>,
    memberships: Vec<Membership>,
    /// The pools of the clients with several connections, by main connection.
    pools: BTreeMap<u32, Pool>,
    free_slots: Vec<u32>,
}

impl Connections {
    /// Adds a closed connection and returns its index in the table.
    pub fn add(&mut self, owner: ConnectionOwner, origin: Origin) -> u32 {
        let new_connection = |generation| Connection {
            generation,
            owner,
            origin,
            state: ConnectionState::Closed,
            last_read: SimTime::ZERO,
            last_sent: SimTime::ZERO,
            number: 0,
            dials: 0,
            met: (0, 0),
            is_forgotten: false,
            unanswered: None,
            unheard: None,
            cause: None,
            first: NONE,
            last: NONE,
            retired: false,
            before: None,
        };
        if let Some(slot) = self.free_slots.pop() {
            let entry = &mut self.table[slot as usize];
            *entry = new_connection(entry.generation);
            self.memberships[slot as usize] = Membership::default();
            return slot;
        }
        self.table.push(new_connection(0));
        self.memberships.push(Membership::default());
        self.table.len() as u32 - 1
    }

    /// Handles a GOAWAY: marks the connection to be closed after its last request, and adds a replacement connection.
    /// Returns the index of the replacement.
    pub fn retire(&mut self, slot: u32) -> u32 {
        let Connection { owner, origin, dials, .. } = *self.at(slot);
        let retired_connection = self.handle_of(slot);
        self.at_mut(slot).retired = true;
        let next = self.add(owner, origin);
        let entry = self.at_mut(next);
        entry.dials = dials;
        entry.before = Some(retired_connection);
        next
    }

    /// Whether a connection has received a GOAWAY and has no requests left.
    pub fn is_drained(&self, slot: u32) -> bool {
        let entry = self.at(slot);
        entry.retired && entry.first == NONE
    }

    /// Removes a connection, which must have no requests.
    pub fn remove(&mut self, slot: u32) {
        let entry = self.at_mut(slot);
        assert_eq!(entry.first, NONE, "a connection outlives its requests");
        entry.state = ConnectionState::Closed;
        entry.generation += 1;
        self.free_slots.push(slot);
    }

    /// Returns the connection at index `slot`.
    pub fn at(&self, slot: u32) -> &Connection {
        &self.table[slot as usize]
    }

    /// Returns the connection at index `slot`, mutably.
    pub fn at_mut(&mut self, slot: u32) -> &mut Connection {
        &mut self.table[slot as usize]
    }

    /// Returns a handle to the connection at index `slot`. Events carry this handle, which expires when the
    /// connection's generation changes.
    pub fn handle_of(&self, slot: u32) -> ConnectionRef {
        ConnectionRef { slot, generation: self.at(slot).generation }
    }

    /// Whether a handle is still valid, which means that the connection's generation has not changed.
    pub fn is_current(&self, connection: ConnectionRef) -> bool {
        self.at(connection.slot).generation == connection.generation
    }

    /// Sets the state of a connection and increments its generation. Events already scheduled for the connection become
    /// stale.
    pub fn transition(&mut self, slot: u32, state: ConnectionState) -> ConnectionRef {
        let entry = self.at_mut(slot);
        entry.state = state;
        entry.generation += 1;
        self.handle_of(slot)
    }

    /// Marks a connection as open to `server` at `address`. `generations` is stored in [`Connection::met`].
    pub fn open(&mut self, slot: u32, address: Address, server: ApiServerId, generations: (u32, u32)) -> ConnectionRef {
        let connection = self.at_mut(slot);
        connection.met = generations;
        connection.is_forgotten = false;
        connection.unanswered = None;
        connection.unheard = None;
        self.transition(slot, ConnectionState::Open { through: address, server, silent: None })
    }

    /// Whether the remote end still has the state of a connection. `generations` are the current values of the counters
    /// in [`Connection::met`].
    pub fn is_known(&self, slot: u32, generations: (u32, u32)) -> bool {
        let connection = self.at(slot);
        connection.met == generations && !connection.is_forgotten
    }

    /// Returns the number of entries in the table, including free ones.
    pub fn slots(&self) -> u32 {
        self.table.len() as u32
    }

    /// Counts the open connections of one kind of client, such as `"kubelet"`. Returns two counts: the connections
    /// through the load balancer, and the connections through EKS network interfaces.
    pub(crate) fn count_open_by_endpoint_type(&self, class: &str) -> (usize, usize) {
        let mut through_balancer = 0;
        let mut through_interface = 0;
        for slot in 0..self.slots() {
            let connection = self.at(slot);
            let ConnectionState::Open { through: address, .. } = connection.state else { continue };
            if client_class_name(connection.owner) == class {
                match address.of() {
                    AddressOwner::Balancer(_) => through_balancer += 1,
                    AddressOwner::Interface(_) => through_interface += 1,
                }
            }
        }
        (through_balancer, through_interface)
    }

    /// Updates the last send time of a connection. Returns whether the load balancer had already dropped the
    /// connection as idle.
    pub(crate) fn record_send_and_detect_idle_timeout(
        &mut self,
        parameters: &Parameters,
        now: SimTime,
        slot: u32,
    ) -> bool {
        let connection = self.at_mut(slot);
        let idle = connection.silent_for(now, parameters.connection.read_idle);
        connection.last_sent = now;
        let ConnectionState::Open { through: address, .. } = connection.state else { return false };
        let is_through_nlb = matches!(address.of(), AddressOwner::Balancer(_))
            && !matches!(connection.owner, ConnectionOwner::Component(..));
        is_through_nlb && idle > parameters.nlb.idle_timeout
    }

    /// Opens the loopback connection of a component on an API server instance.
    pub(crate) fn add_loopback(&mut self, api: &ApiLayer, component: Component, server: ApiServerId) -> u32 {
        let zone = api.servers[server.index()].zone;
        let origin = Origin::new(NetworkLocation::Zone(zone), SiteId::CONTROL_PLANE);
        let slot = self.add(ConnectionOwner::Component(component, server), origin);
        let address = Address::balancer(zone);
        self.transition(slot, ConnectionState::Open { through: address, server, silent: None });
        slot
    }

    /// Opens a control plane component's localhost connection to the API server on the same instance, if that server is
    /// up. `slot` is the connection's index.
    pub(crate) fn connect_loopback(&mut self, api: &ApiLayer, slot: u32, server: ApiServerId) {
        let process = &api.servers[server.index()];
        let open = ConnectionState::Open { through: Address::balancer(process.zone), server, silent: None };
        let state = if process.is_up() { open } else { ConnectionState::Closed };
        self.transition(slot, state);
    }
}

fn client_class_name(owner: ConnectionOwner) -> &'static str {
    match owner {
        ConnectionOwner::Kubelet(_) => "kubelet",
        ConnectionOwner::Component(..) => "component",
        ConnectionOwner::Workload(_) if owner.autoscaler_pod().is_some() => "autoscaler",
        ConnectionOwner::Workload(_) => "workload",
        ConnectionOwner::External(_) => "external",
        ConnectionOwner::Submitter => "submitter",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::network::vpc::SiteId;
    use crate::engine::network::zones::NetworkLocation;

    const INTERNET_ORIGIN: Origin = Origin::new(NetworkLocation::Internet(0), SiteId(1));

    fn at_secs(seconds: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(seconds)
    }

    #[test]
    fn dead_connection_closes_45_seconds_after_the_last_read_or_successful_ping() {
        let mut connections = Connections::default();
        let slot = connections.add(ConnectionOwner::External(0), INTERNET_ORIGIN);
        let connection = connections.at_mut(slot);
        connection.last_read = at_secs(100);
        let (idle, ping) = (SimDuration::from_secs(30), SimDuration::from_secs(15));
        assert_eq!(connection.health_check_deadline(at_secs(105), idle, ping), at_secs(145));
        assert_eq!(
            connection.health_check_deadline(at_secs(165), idle, ping),
            at_secs(205),
            "pings at 130 and 160 were answered"
        );
    }

    #[test]
    fn table_entry_is_reused_with_a_new_generation() {
        let mut connections = Connections::default();
        let slot = connections.add(ConnectionOwner::External(0), INTERNET_ORIGIN);
        let first = connections.handle_of(slot);
        connections.remove(slot);
        assert_eq!(connections.add(ConnectionOwner::External(1), INTERNET_ORIGIN), slot);
        assert!(!connections.is_current(first) && connections.is_current(connections.handle_of(slot)));
    }
}
