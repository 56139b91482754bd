//! Infers API clients from the network settings of the user's cluster, and chooses a network location for the clients
//! that a scenario assumes.

use super::examples::AdaptedScenario;
use crate::resolve::scenario::network::BUILT_IN_SECURITY_GROUPS;
use crate::tables::fields::Fields;
use crate::tables::table_builder::Table;
use crate::tables::tree::{Item, Line, Node};
use ipnet::{IpNet, Ipv4Net};
use sim_eks::Model;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::{
    Client, ClientLocation, Cluster, ConnectedNetwork, Connection, ExternalClient, Network, Peer, Rule,
};
use sim_eks::spec::Spec;
use std::net::{IpAddr, Ipv4Addr};

/// The name of the placeholder client for an unrestricted endpoint, used if the files declare no client.
const ANY_INTERNET_CLIENT: &str = "anyone on the internet";
/// The name of the placeholder client for an endpoint that allows only the NAT gateways.
const ANY_VPC_CLIENT: &str = "a host in the VPC";
/// The source position of an inferred client: the user's first file, without a line number.
const USER_FILE: Line = Line { file: 1, number: 0 };
/// The maximum number of CIDR blocks or networks that a message lists.
const LISTED_MAX: usize = 4;
/// The name of the network, and of the security group, that gives assumed clients access to a private endpoint.
const ASSUMED_NETWORK: &str = "assumed private access";
/// The CIDR block of `ASSUMED_NETWORK`. RFC 2544 reserves this block for tests, so no VPC uses it.
const ASSUMED_RANGE: Ipv4Net = Ipv4Net::new_assert(Ipv4Addr::new(198, 18, 0, 0), 24);

/// Returns whether a client is a placeholder, added because the user's files declare no client. The objective fails if
/// a placeholder loses API access, although the placeholder's location is only assumed.
pub fn is_stand_in_client(client: &Client) -> bool {
    [ANY_INTERNET_CLIENT, ANY_VPC_CLIENT].contains(&client.name.as_str())
}

/// Returns the names of the clients that a built-in scenario assumes. Each such client without a location gets one from
/// which the API server is reachable. Even a private or restricted endpoint must have such a location, for its
/// administrators.
pub(crate) fn locate_assumed_clients(
    file: &Fields,
    clients: &mut [Client],
    network: &mut Network,
    notes: &mut Vec<Diagnostic>,
) -> Vec<String> {
    let tables = file.tables("clients").map_or(&[][..], Vec::as_slice);
    let mut assumed = Vec::new();
    let mut location = None;
    for client in clients {
        let table = tables.iter().find(|table| table.text("name").or(table.text("class")) == Some(&client.name));
        let is_from_user = |key: &str| table.is_some_and(|table| table.has(key) && table.line_of(key).file != 0);
        if ["class", "place", "address"].into_iter().any(is_from_user) {
            continue;
        }
        assumed.push(client.name.clone());
        let has_location = table.is_some_and(|table| table.has("place") || table.has("address"));
        if !has_location && !network.access.admits_all() {
            client.place = location.get_or_insert_with(|| allowed_location(network)).clone();
        }
    }
    if location.is_some() {
        let text = "connect from a network that the API endpoint allows; list yours under [[clients]]";
        notes.push(super::note(DiagnosticKind::AppliedDefault, "clients", text));
    }
    assumed
}

/// Returns a location from which the API endpoint is reachable. The location is in no zone, because the failure of an
/// invented host would say nothing about the cluster.
fn allowed_location(network: &mut Network) -> ClientLocation {
    if network.access.public {
        let range = network.access.public_cidrs.iter().find(|range| range.addr().is_ipv4());
        return range.map_or_else(ClientLocation::default, |range| ClientLocation::Internet(range.network()));
    }
    let name = ASSUMED_NETWORK.to_owned();
    let rule = Rule::port(Network::API_PORT, Peer::Cidr(ASSUMED_RANGE.into()));
    let group = network.add_group(name.clone(), vec![rule]);
    // An assumed group must not open the way to webhooks.
    network.security_groups[group].outbound.clear();
    network.control_plane_groups.push(group);
    let index = network.connect(ConnectedNetwork { name, kind: Connection::Peering, cidr: ASSUMED_RANGE });
    let address = ASSUMED_RANGE.hosts().next().expect("a /24 has hosts");
    ClientLocation::Connected { network: index, address: address.into() }
}

/// Replaces the scenario's clients with those that `publicAccessCidrs` and the control plane's security groups imply,
/// if the scenario sets `own_cluster.clients_from_network`. `places_clients` is whether `--set` says where clients are.
pub(super) fn derive_from_network(adapted: &mut AdaptedScenario, model: &Model, places_clients: bool) {
    if !adapted.is_enabled("clients_from_network") {
        return;
    }
    let network = &model.cluster.network;
    let (ranges, peers) = (public_ranges(network), private_peers(&model.cluster));
    let mut clients: Vec<Table> = ranges.iter().map(|range| internet_client(*range)).collect();
    let mut connected = Vec::new();
    // If `publicAccessCidrs` is restricted, a client's access before the endpoint becomes private depends on its public
    // address. That address is unknown for other networks. Hosts in the VPC use the addresses of the NAT gateways.
    let is_open = network.access.admits_all();
    let has_known_path = |peer: &&Peer| is_open || ranges.is_empty() && is_in_vpc(peer, network);
    let declared: Vec<&Client> = model.clients.iter().filter(|it| !Spec::of(model).is_assumed_client(it)).collect();
    let known_peers = peers.iter().filter(has_known_path).filter(|peer| !is_group_of_any(peer, &declared));
    clients.extend(known_peers.filter_map(|peer| private_client(peer, network, &mut connected)));
    // A rule for a private peer does not show that nobody uses the open endpoint any more. Only the user can say so.
    if (is_open || clients.is_empty()) && declared.is_empty() {
        clients.push(if is_open { admin(ANY_INTERNET_CLIENT) } else { host_behind_nat_gateway() });
    }
    let has_class = |class| declared.iter().any(|client| client.class == class);
    let measured =
        [("admin", !clients.is_empty() || has_class(ExternalClient::Admin)), ("ci", has_class(ExternalClient::Ci))];
    for (class, _) in measured.into_iter().filter(|(_, is_measured)| !is_measured) {
        adapted.remove_objective(&format!("api.availability.{class}"));
        adapted.remove_objective(&format!("api.outage.{class}"));
    }
    adapted.scenario.set_node("clients", Node::List(clients.into_iter().map(Item::from).collect()));
    if !connected.is_empty() {
        let mut table = Table::new(USER_FILE);
        let known = network.connected.iter().map(connected_table);
        table.set_table_list("connected", USER_FILE, known.chain(connected.iter().map(connected_table)));
        let added = Item::from(table);
        let merged = adapted.scenario.get("network").map_or_else(|| added.clone(), |old| old.overridden_by(&added));
        adapted.scenario.set("network", merged);
    }
    adapted.subject.push(describe_access(network, &ranges, &peers, places_clients || !declared.is_empty()));
}

/// Returns the ranges of `publicAccessCidrs` that represent clients. This excludes the default range, which identifies
/// no client, and the NAT gateway addresses, which the nodes use.
pub(crate) fn public_ranges(network: &Network) -> Vec<IpNet> {
    let is_nat = |range: &IpNet| network.nat_gateways.iter().any(|nat| IpNet::from(nat.address) == *range);
    let is_private = |range: &IpNet| matches!(range, IpNet::V4(v4) if v4.network().is_private());
    let mut ranges = Vec::new();
    for range in &network.access.public_cidrs {
        if range.prefix_len() > 0 && !is_nat(range) && !is_private(range) && !ranges.contains(range) {
            ranges.push(*range);
        }
    }
    ranges
}

/// Returns the sources that the control plane's security groups allow on the API server's port, apart from the groups
/// of the cluster itself.
fn private_peers(cluster: &Cluster) -> Vec<Peer> {
    let network = &cluster.network;
    let is_own_group = |group: &usize| {
        *group < BUILT_IN_SECURITY_GROUPS.len()
            || network.control_plane_groups.contains(group)
            || cluster.node_groups.iter().any(|nodes| nodes.security_groups.contains(group))
    };
    let rules = network.control_plane_groups.iter().flat_map(|group| &network.security_groups[*group].inbound);
    let mut peers = Vec::new();
    for rule in rules.filter(|rule| rule.has_port(Network::API_PORT)) {
        if !matches!(&rule.peer, Peer::Group(group) if is_own_group(group)) && !peers.contains(&rule.peer) {
            peers.push(rule.peer.clone());
        }
    }
    peers
}

/// Returns whether `peer` is the only security group of one of `clients`. That client then stands for the hosts in the group.
fn is_group_of_any(peer: &Peer, clients: &[&Client]) -> bool {
    let Peer::Group(group) = peer else { return false };
    clients.iter().any(|it| matches!(&it.place, ClientLocation::Subnet { groups, .. } if groups[..] == [*group]))
}

fn admin(name: &str) -> Table {
    let mut table = Table::new(USER_FILE);
    table.set_text("class", USER_FILE, "admin").set_text("name", USER_FILE, name);
    table
}

fn is_in_vpc(peer: &Peer, network: &Network) -> bool {
    match peer {
        Peer::Group(_) => true,
        Peer::Cidr(range) => matches!(range, IpNet::V4(range) if network.cidr.contains(range)),
    }
}

/// Returns the placeholder client for an endpoint whose `publicAccessCidrs` lists only the NAT gateways.
fn host_behind_nat_gateway() -> Table {
    let mut table = admin(ANY_VPC_CLIENT);
    table.set_text("place", USER_FILE, "vpc");
    table
}

/// Returns whether the model has an objective on CI clients, but no such client.
pub(super) fn has_ci_objective_without_client(model: &Model) -> bool {
    let is_about_ci = |metric: &str| metric.starts_with("api.") && metric.ends_with(".ci");
    model.objectives.iter().any(|objective| is_about_ci(&objective.measure))
        && model.clients.iter().all(|client| client.class != ExternalClient::Ci)
}

fn internet_client(range: IpNet) -> Table {
    let mut table = admin(&range.to_string());
    table.set_text("address", USER_FILE, range.network().to_string());
    table
}

/// Returns a client located in `peer`, which is the source of a security group rule. Returns `None` for a CIDR block
/// without a usable IPv4 address in the VPC's subnets, a connected network or a private range.
///
/// A private CIDR block outside the VPC and its known connected networks is added to `connected`, because the rule
/// would be useless without a route from that block.
fn private_client(peer: &Peer, network: &Network, connected: &mut Vec<ConnectedNetwork>) -> Option<Table> {
    let mut client = admin(&peer_name(peer, network));
    let range = match peer {
        Peer::Group(_) => {
            client.set_text("place", USER_FILE, "vpc");
            client.set_text_list("security_groups", USER_FILE, [peer_name(peer, network)]);
            return Some(client);
        }
        Peer::Cidr(IpNet::V4(range)) => range.trunc(),
        Peer::Cidr(IpNet::V6(_)) => return None,
    };
    let overlaps = |other: &Ipv4Net| other.contains(&range) || range.contains(other);
    let last_common_host = |other: Ipv4Net| if range.contains(&other) { other } else { range }.hosts().next_back();
    let (place, address) = if overlaps(&network.cidr) {
        let subnets = network.subnets.iter().filter(|subnet| overlaps(&subnet.cidr));
        let subnet = subnets.min_by_key(|subnet| subnet.public)?;
        let host = last_common_host(subnet.cidr)?;
        let is_usable = IpAddr::V4(host) >= subnet.address(0) && host != subnet.cidr.broadcast();
        (subnet.name.clone(), is_usable.then_some(host)?)
    } else if let Some(known) = network.connected.iter().chain(connected.iter()).find(|it| overlaps(&it.cidr)) {
        (known.name.clone(), last_common_host(known.cidr)?)
    } else if range.network().is_private() {
        connected.push(ConnectedNetwork { name: range.to_string(), kind: Connection::Peering, cidr: range });
        (range.to_string(), last_common_host(range)?)
    } else {
        return None;
    };
    client.set_text("place", USER_FILE, place).set_text("address", USER_FILE, address.to_string());
    Some(client)
}

fn connected_table(network: &ConnectedNetwork) -> Table {
    let kind = match network.kind {
        Connection::Vpn => "vpn",
        Connection::DirectConnect => "direct-connect",
        Connection::Peering => "peering",
    };
    let mut table = Table::new(USER_FILE);
    table.set_text("name", USER_FILE, &network.name).set_text("kind", USER_FILE, kind);
    table.set_text("cidr", USER_FILE, network.cidr.to_string());
    table
}

fn peer_name(peer: &Peer, network: &Network) -> String {
    match peer {
        Peer::Cidr(range) => range.to_string(),
        Peer::Group(group) => network.security_groups[*group].name.clone(),
    }
}

/// Describes which clients lose access to the public endpoint, and which can use the private one.
fn describe_access(network: &Network, ranges: &[IpNet], peers: &[Peer], are_clients_stated: bool) -> String {
    let list = |names: Vec<String>| short_list(names.iter().map(String::as_str), LISTED_MAX, ListStyle::Commas);
    let losers = match (network.access.admits_all(), ranges.is_empty()) {
        (true, _) if are_clients_stated => {
            "Your clients connect from where you state, and any on the internet lose access".to_owned()
        }
        (true, _) => {
            "Your endpoint allows 0.0.0.0/0, so laptops and CI may use it (or list your [[clients]])".to_owned()
        }
        (false, true) => "Your publicAccessCidrs lists no client outside the VPC".to_owned(),
        (false, false) => format!(
            "The clients in publicAccessCidrs ({}) lose access",
            list(ranges.iter().map(IpNet::to_string).collect())
        ),
    };
    let allowed = match peers.is_empty() {
        true => "Only your nodes can reach the private endpoint".to_owned(),
        false => format!(
            "Your security groups allow {} to reach the private endpoint, if routed to the VPC",
            list(peers.iter().map(|peer| peer_name(peer, network)).collect())
        ),
    };
    format!("{losers}. {allowed}")
}
