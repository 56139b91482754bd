//! The steps of dialing the API endpoint: the DNS lookup, the choice of an API server, and the TCP and TLS handshakes.

use crate::api_op::Caller;
use crate::engine::clients::connections::{Connection, ConnectionOwner, ConnectionState, Connections, Peer};
use crate::engine::clients::rng_keys::rng_key_of_owner;
use crate::engine::cluster::ClusterState;
use crate::engine::network::api_endpoint_dns::{Address, AddressOwner, Addresses};
use crate::engine::network::view::NetworkView;
use crate::engine::network::vpc::{SiteId, Target};
use crate::engine::network::zones::{Leg, Legs, NetworkLocation, Origin, Zones};
use crate::ids::{ApiServerId, NodeId};
use crate::model::Model;
use crate::parameters::Parameters;
use crate::plan::Network;
use sim_kernel::{Draw, RunKey, SimDuration, SimTime, StreamId};

const DIAL_STREAM: StreamId = StreamId::new("connection/dial");

// The substreams of `rng_for_dial`, one for each purpose.
/// The DNS lookup, a dial over loopback, and a handshake whose server has failed.
pub(super) const MAIN_SUBSTREAM: u64 = 0;
/// The attempt on one address. The number of untried addresses is added.
pub(super) const ADDRESS_SUBSTREAMS: u64 = 1;
/// The choice of a `kubernetes` Service endpoint.
pub(super) const ENDPOINT_CHOICE_SUBSTREAM: u64 = 124;
pub(super) const RESET_DELAY_SUBSTREAM: u64 = 125;
const HANDSHAKE_CPU_SUBSTREAM: u64 = 126;
pub(super) const GOAWAY_DELAY_SUBSTREAM: u64 = 127;
/// The attempt on an address that has become reachable again. The number of untried addresses is added.
pub(super) const RESUMED_ADDRESS_SUBSTREAMS: u64 = 128;

impl NetworkView<'_> {
    /// Returns the API addresses that a client can dial. Pods use the endpoints of the `kubernetes` Service. All other
    /// clients use the DNS records of the cluster's API endpoint.
    pub(super) fn api_addresses_for_client(&self, owner: ConnectionOwner, origin: Origin) -> Addresses {
        match owner {
            ConnectionOwner::Workload(_) => self.network.interfaces.endpoints(),
            _ => self.network.dns.published(self.vpc.view(origin.site)),
        }
    }

    /// Draws the duration of a DNS lookup. If the zone's resolver must send a query over a link with packet loss, the
    /// duration includes the retries of lost queries.
    pub(super) fn dns_lookup_time(
        &self,
        key: RunKey,
        connections: &Connections,
        now: SimTime,
        slot: u32,
    ) -> SimDuration {
        let dns = &self.model.parameters.dns;
        let mut draw = connections.rng_for_dial(key, slot, MAIN_SUBSTREAM);
        let time = dns.lookup_time.duration(&mut draw);
        let connection = connections.at(slot);
        if matches!(connection.owner, ConnectionOwner::Workload(_)) {
            // a pod uses the Service's IP, without DNS
            return self.model.parameters.network.loopback.duration(&mut draw);
        }
        let NetworkLocation::Zone(zone) = connection.origin.place else { return time };
        if !self.zones.is_impaired() || !self.network.dns.is_stale(zone.index(), now + time) {
            return time;
        }
        let hops = [(NetworkLocation::Internet(0), zone); 2]; // one hop each for the query and the response
        let round_trip = time + self.zones.added_latency(&hops, &mut draw);
        round_trip + self.zones.draw_retransmission_delay(self.zones.loss(&hops), dns.retry, &mut draw)
    }

    /// Returns the response that a client gets when it dials an address. The client gets no response if security rules
    /// or routes block the network path. The same applies if any part of the path is down or partitioned.
    pub(crate) fn dial_result(&self, origin: Origin, address: Address, draw: &mut Draw) -> Peer {
        if !self.vpc.allows_connection(origin.site, address) {
            return Peer::Silent;
        }
        let Some(server) = self.pick_server_behind_address(address, draw) else { return Peer::Silent };
        if !self.is_path_up(origin, address, server) {
            return Peer::Silent;
        }
        if self.api.servers[server.index()].listens() { Peer::Answers(server) } else { Peer::Refuses(server) }
    }

    /// Picks the API server that gets a new connection to an address.
    fn pick_server_behind_address(&self, address: Address, draw: &mut Draw) -> Option<ApiServerId> {
        match address.of() {
            AddressOwner::Balancer(zone) if self.zones.has_power(zone) => self.api.nlb.choose(zone, draw),
            AddressOwner::Balancer(_) => None,
            AddressOwner::Interface(_) if self.model.parameters.endpoint.behind_balancer => {
                let targets = self.api.nlb.choices_anywhere();
                (!targets.is_empty()).then(|| targets[draw.below(targets.len() as u64) as usize])
            }
            AddressOwner::Interface(interface_index) => Some(self.network.interfaces.at(interface_index).server),
        }
    }

    /// Returns the API servers that a client may reach by dialing any of `addresses`. Returns an empty list if any of
    /// these dials could fail.
    pub(crate) fn reliably_reachable_servers(&self, origin: Origin, addresses: Addresses) -> Vec<ApiServerId> {
        let mut servers = Vec::new();
        for address in addresses.iter() {
            let targets = self.api_servers_behind(address);
            let is_reached = |server: &ApiServerId| self.is_path_up(origin, address, *server);
            if !self.vpc.allows_connection(origin.site, address)
                || targets.is_empty()
                || !targets.iter().all(is_reached)
            {
                return Vec::new();
            }
            servers.extend(targets);
        }
        servers
    }

    /// Draws the one-way network delay to the API server behind an address. Latency and packet loss from faults are
    /// excluded.
    pub(super) fn one_way_delay(
        &self,
        origin: Origin,
        address: Address,
        server: ApiServerId,
        draw: &mut Draw,
    ) -> SimDuration {
        let hops = self.path_segments(origin, address, server);
        draw_message_delay(&self.model.parameters, self.zones, &hops, address, draw)
    }

    /// Draws the duration of the TCP and TLS handshakes.
    pub(super) fn handshake_time(
        &self,
        origin: Origin,
        address: Address,
        server: ApiServerId,
        draw: &mut Draw,
    ) -> SimDuration {
        let hops = self.path_segments(origin, address, server);
        let one_way = draw_message_delay(&self.model.parameters, self.zones, &hops, address, draw);
        draw_handshake_duration(&self.model.parameters, self.zones, &hops, one_way, draw)
    }

    /// Returns two counters: the number of power losses in the zone of `address`, and the generation of the API server
    /// process. If either counter changes, the remote end has lost the state of its connections.
    pub(crate) fn remote_restart_counts(&self, address: Address, server: ApiServerId) -> (u32, u32) {
        (
            self.zones.power_failure_count(self.network.zone_of_address(address)),
            self.api.servers[server.index()].generation(),
        )
    }

    /// Returns the network hops from an API server, through its network interface, to a kubelet.
    pub(super) fn hops_to_kubelet(&self, cluster: &ClusterState, server: ApiServerId, node: NodeId) -> Legs {
        let zone = self.api.servers[server.index()].zone;
        let interface_zone =
            self.network.interfaces.of(server).map_or(zone, |place| self.network.interfaces.at(place).zone);
        let to = cluster.zone_of(node);
        let zones = [interface_zone, to];
        Legs::over(NetworkLocation::Zone(zone), if interface_zone == zone { &zones[1..] } else { &zones })
    }

    /// Draws the one-way network delay between a client and an API server. Control plane components use loopback, and
    /// all other clients connect to the endpoint address `address`.
    pub(crate) fn draw_client_server_delay(
        &self,
        caller: Caller,
        origin: Origin,
        address: Address,
        server: ApiServerId,
        draw: &mut Draw,
    ) -> SimDuration {
        if let Caller::Component(..) = caller {
            return self.model.parameters.network.loopback.duration(draw);
        }
        let legs = self.path_segments(origin, address, server);
        let delay = draw_message_delay(&self.model.parameters, self.zones, &legs, address, draw);
        self.zones.impaired(delay, &legs, draw)
    }

    /// Returns the reason why an API server cannot open a connection to a kubelet, or `None` if the server can connect.
    pub(super) fn describe_kubelet_dial_failure(
        &self,
        cluster: &ClusterState,
        server: ApiServerId,
        node: NodeId,
    ) -> Option<String> {
        let site = self.node_network(cluster).origin_of(node).site;
        if let Some(closed) =
            self.vpc.trace_connection(SiteId::CONTROL_PLANE, Target::Host(site, Network::KUBELET_PORT)).closed
        {
            return Some(closed.to_string());
        }
        self.describe_kubelet_path_failure(cluster, server, node)
    }

    /// Describes the failure or network partition between an API server and a kubelet. Returns `None` if the path
    /// works.
    pub(super) fn describe_kubelet_path_failure(
        &self,
        cluster: &ClusterState,
        server: ApiServerId,
        node: NodeId,
    ) -> Option<String> {
        let (zone, node_zone) = (self.model.zone_name(self.api.servers[server.index()].zone), cluster.zone_of(node));
        let Some(interface) = self.network.interfaces.of(server).filter(|interface| self.is_interface_up(*interface))
        else {
            return Some(format!("the network interface of the API server in {zone} is unreachable"));
        };
        let name = self.model.zone_name(node_zone);
        if !cluster.nodes[node.index()].is_running() {
            return Some(format!("the node in {name} is down"));
        }
        if let Some(acl) = self.acl_denying_interface(interface, self.node_network(cluster).origin_of(node).site) {
            return Some(format!("a network ACL in {} drops the packets", self.model.zone_name(acl.disruption.zone)));
        }
        let reaches = self.zones.reaches(self.network.interfaces.at(interface).zone, node_zone);
        (!reaches).then(|| format!("a network partition isolates {name}"))
    }

    pub(crate) fn mean_connection_delay(&self, connection: &Connection) -> SimDuration {
        let ConnectionState::Open { through, server, .. } = connection.state else { return SimDuration::ZERO };
        self.path_segments(connection.origin, through, server).iter().map(|leg| self.zones.mean_of(*leg)).sum()
    }
}

impl Connections {
    /// Returns a random number generator for a connection's latest dial. Different values of `substream` give
    /// independent random numbers.
    pub(super) fn rng_for_dial(&self, key: RunKey, slot: u32, substream: u64) -> Draw {
        let connection = self.at(slot);
        let dial = u64::from(connection.dials);
        let number = u64::from(connection.number);
        key.draw(DIAL_STREAM, rng_key_of_owner(connection.owner), number << 24 | dial << 8 | substream)
    }

    /// Returns the API server's CPU time for the TLS handshake of a connection's latest dial.
    pub(crate) fn draw_handshake_cpu_time(&self, parameters: &Parameters, key: RunKey, slot: u32) -> SimDuration {
        parameters.connection.tls_cpu.duration(&mut self.rng_for_dial(key, slot, HANDSHAKE_CPU_SUBSTREAM))
    }
}

/// Draws the delay of one message over the network hops in `hops`. The delay includes the load balancer's latency, but
/// excludes latency and packet loss from faults.
pub(crate) fn draw_message_delay(
    parameters: &Parameters,
    zones: &Zones,
    hops: &[Leg],
    address: Address,
    draw: &mut Draw,
) -> SimDuration {
    let first_hop_delay = zones.clear_delay(hops[0], draw);
    let load_balancer_delay = match address.of() {
        AddressOwner::Balancer(_) => parameters.nlb.added_latency.duration(draw),
        AddressOwner::Interface(_) => SimDuration::ZERO,
    };
    hops[1..].iter().fold(first_hop_delay + load_balancer_delay, |delay, hop| delay + zones.clear_delay(*hop, draw))
}

/// Draws the duration of the TCP and TLS handshakes over the network hops in `hops`. `one_way` is the one-way delay
/// over these hops when no fault affects them.
pub(crate) fn draw_handshake_duration(
    parameters: &Parameters,
    zones: &Zones,
    hops: &[Leg],
    one_way: SimDuration,
    draw: &mut Draw,
) -> SimDuration {
    let parameters = &parameters.connection;
    let messages = 2 * parameters.tls_round_trips;
    if !zones.is_impaired() {
        return one_way * (2 + messages);
    }
    let delivery_rate = 1.0 - zones.loss(hops); // the SYN is retransmitted if it or the SYN-ACK is lost
    let syn = zones.draw_retransmission_delay(1.0 - delivery_rate * delivery_rate, parameters.syn_retry, draw);
    let tcp = one_way * 2 + zones.added_latency(hops, draw) + zones.added_latency(hops, draw);
    syn + tcp + (0..messages).map(|_| zones.impaired(one_way, hops, draw)).sum()
}

/// Returns the time of the next retransmission of a SYN that was first sent at `first_sent`. The interval doubles each
/// time.
pub(super) fn next_syn_retransmission(parameters: &Parameters, first_sent: SimTime, now: SimTime) -> SimTime {
    let mut interval = parameters.connection.syn_retry;
    let mut next = first_sent + interval;
    while next < now {
        interval = interval * 2;
        next += interval;
    }
    next
}

/// Returns the index of a client's DNS resolver. A node uses the resolver of its zone. An external client has its own
/// resolver.
pub(super) fn dns_resolver_index(model: &Model, owner: ConnectionOwner, location: NetworkLocation) -> usize {
    match (owner, location) {
        (ConnectionOwner::External(client), _) | (_, NetworkLocation::Internet(client)) => {
            model.cluster.zones.len() + client as usize
        }
        (_, NetworkLocation::Zone(zone)) => zone.index(),
    }
}

/// Picks one of `addresses` at random. Draws nothing if there are none.
pub(super) fn pick_address(addresses: Addresses, draw: &mut Draw) -> Option<Address> {
    if addresses.is_empty() { None } else { addresses.nth(draw.below(addresses.len())) }
}
