//! Remedies for clients and nodes that cannot reach the API server.
//!
//! No remedy enables the public endpoint, undoes a switch that the scenario rehearses, or admits a client at a place
//! that is only assumed. An address appears in a remedy only if the user's input has that address.

use super::scenario_queries::endpoint_access_changes;
use super::{Edit, Effort, RemedyKind, Target, Trait, format_names, quote_path_segment};
use reports::diagnosis::Subject;
use scenarios::scenario::own_cluster::clients::is_stand_in_client;
use sim_eks::Model;
use sim_eks::plan::{Client, ClientLocation, EndpointAccess, Network, Peer, Rule, Subnet, is_unknown_address};
use sim_eks::spec::Spec;
use std::net::IpAddr;

pub(super) const API_SERVER_INBOUND_RULE: RemedyKind = RemedyKind {
    title: "add an inbound rule for port 443 in the control plane's security group for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "Any host in that address range can reach the API server, although it must still authenticate",
    compute_edits: |target| Vec::from_iter(add_inbound_rule(target.model)),
};

pub(super) const PUBLIC_ACCESS_CIDRS: RemedyKind = RemedyKind {
    title: "enable public access to the API endpoint for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "The list must be kept up to date when these addresses change",
    compute_edits: |target| vec![extend_public_access_cidrs(target)],
};

pub(super) const CLIENTS_IN_VPC: RemedyKind = RemedyKind {
    title: "move {} into the VPC, and allow port 443 from that subnet",
    traits: &[Trait::UnsimulatedCost],
    effort: Effort::Rework,
    drawback: "First set up a bastion host or a VPN there; the rule admits the whole subnet",
    compute_edits: |target| Vec::from_iter(move_clients_into_vpc(target.model)),
};

pub(super) const PRIVATE_ACCESS: RemedyKind = RemedyKind {
    title: "enable private access in addition to public access",
    traits: &[],
    effort: Effort::Workaround,
    drawback: "Hosts in the VPC then use the private endpoint, so its security groups must allow them",
    compute_edits: |target| {
        let is_public_only = |access: &EndpointAccess| access.public && !access.private;
        let model = target.model;
        let applies = is_public_only(&model.cluster.network.access)
            && endpoint_access_changes(model).all(|(_, access)| is_public_only(access));
        vec![Edit::for_cluster(applies.then_some("network.access=public-and-private"))]
    },
};

fn declared_clients(model: &Model) -> impl Iterator<Item = &Client> {
    model.clients.iter().filter(move |client| !Spec::of(model).is_assumed_client(client) && !is_stand_in_client(client))
}

fn host_cidr(address: IpAddr) -> String {
    format!("{address}/{}", if address.is_ipv4() { 32 } else { 128 })
}

/// Returns the range to allow for a host in a subnet. A host without an `address` key gets one of the subnet's last
/// addresses. Such an address is not the real one, so the range is then the whole subnet.
fn range_of_host(model: &Model, subnet: &Subnet, address: IpAddr) -> String {
    let first_allocated = u32::from(subnet.cidr.broadcast()).saturating_sub(model.clients.len() as u32);
    match address {
        IpAddr::V4(address) if u32::from(address) >= first_allocated => subnet.cidr.to_string(),
        _ => host_cidr(address),
    }
}

/// Returns the `--set` argument that allows `ranges` in the control plane's security group, in addition to the ranges
/// that the group already allows.
fn allow_ranges(network: &Network, ranges: &[String]) -> Option<String> {
    let rules = network.security_groups.get(Network::CONTROL_PLANE_GROUP)?.inbound.iter();
    let present = rules.filter(|rule| rule.has_port(Network::API_PORT)).filter_map(|rule| match &rule.peer {
        Peer::Cidr(cidr) => Some(cidr.to_string()),
        Peer::Group(_) => None,
    });
    let all: Vec<String> = present.filter(|range| !ranges.contains(range)).chain(ranges.iter().cloned()).collect();
    Some(format!("network.extra_cidrs={}", all.join(",")))
}

/// Returns the rules of the control plane's security groups for the API server's port.
fn api_rules(network: &Network) -> Vec<&Rule> {
    let rules = network.control_plane_groups.iter().flat_map(|group| &network.security_groups[*group].inbound);
    rules.filter(|rule| rule.has_port(Network::API_PORT)).collect()
}

/// Admits the clients in the VPC or in a connected network that the control plane's security groups block.
fn add_inbound_rule(model: &Model) -> Option<Edit> {
    let network = &model.cluster.network;
    let rules = api_rules(network);
    let (mut names, mut ranges) = (Vec::new(), Vec::new());
    for client in declared_clients(model) {
        let (range, groups) = match &client.place {
            ClientLocation::Internet(_) => continue,
            ClientLocation::Connected { network: index, .. } => (network.connected[*index].cidr.to_string(), &[][..]),
            ClientLocation::Subnet { subnet, address, groups } => {
                (range_of_host(model, &network.subnets[*subnet], *address), &groups[..])
            }
        };
        let admits = |rule: &&Rule| match &rule.peer {
            Peer::Cidr(cidr) => cidr.contains(&client.place.address()),
            Peer::Group(group) => groups.contains(group),
        };
        if !rules.iter().any(admits) {
            names.push(client.name.clone());
            if !ranges.contains(&range) {
                ranges.push(range);
            }
        }
    }
    let set = allow_ranges(network, &ranges).filter(|_| !names.is_empty())?;
    Some(Edit::for_object(&format_names(&names), [set]).with_display_value(ranges.join(", ")))
}

/// Moves the clients on the internet to a subnet, if the endpoint is private or becomes private. That is where a bastion
/// host, a CI runner or the interface of a Client VPN endpoint connects from. The placeholder for all of them moves too.
fn move_clients_into_vpc(model: &Model) -> Option<Edit> {
    let network = &model.cluster.network;
    let is_private = !network.access.public || endpoint_access_changes(model).any(|(_, access)| !access.public);
    let subnet = network.subnets.iter().min_by_key(|subnet| subnet.public).filter(|_| is_private)?;
    let (mut names, mut sets) = (Vec::new(), Vec::new());
    let on_internet = model.clients.iter().filter(|client| matches!(client.place, ClientLocation::Internet(_)));
    for client in on_internet.filter(|client| !Spec::of(model).is_assumed_client(client)) {
        let path = format!("clients.{}", quote_path_segment(&client.name));
        sets.extend((client.place != ClientLocation::default()).then(|| format!("{path}.address=null")));
        sets.push(format!("{path}.place={}", subnet.name));
        names.push(if is_stand_in_client(client) { "administrators and CI" } else { &client.name }.to_owned());
    }
    if names.is_empty() {
        return None;
    }
    let is_allowed = |rule: &Rule| matches!(&rule.peer, Peer::Cidr(cidr) if cidr.contains(&IpAddr::V4(subnet.cidr.network())) && cidr.prefix_len() <= subnet.cidr.prefix_len());
    if !api_rules(network).into_iter().any(is_allowed) {
        sets.push(allow_ranges(network, &[subnet.cidr.to_string()])?);
    }
    Some(Edit::for_object(&format_names(&names), sets))
}

/// Extends `publicAccessCidrs`, both at the start and in each change that the scenario makes to the endpoint.
fn extend_public_access_cidrs(target: &Target<'_>) -> Edit {
    let initial = ("network".to_owned(), &target.model.cluster.network.access);
    let all = std::iter::once(initial).chain(endpoint_access_changes(target.model));
    let edits = all.filter_map(|(table, access)| {
        let (ranges, names) = extended_ranges(target, access)?;
        Some((format!("{table}.public_access_cidrs={ranges}"), names))
    });
    let (sets, names): (Vec<String>, Vec<String>) = edits.unzip();
    Edit::for_object(names.first().map_or("", String::as_str), sets)
}

/// Returns the public access CIDRs with the blocked addresses added, and the names of the clients at those addresses.
///
/// The NAT gateways are added if nodes reach the API server through them. An internet client with a known address is
/// added if the diagnosis names it, or if the scenario has an objective on an `api.*` or `ci.*` metric.
fn extended_ranges(target: &Target<'_>, access: &EndpointAccess) -> Option<(String, String)> {
    let model = target.model;
    let is_refused = |address: IpAddr| access.public && !access.public_cidrs.iter().any(|cidr| cidr.contains(&address));
    let gateways = &model.cluster.network.nat_gateways;
    let is_placeholder = |address| is_unknown_address(address) && gateways.iter().any(|nat| nat.address == address);
    let known = access.public_cidrs.iter().filter(|cidr| !is_placeholder(cidr.addr()));
    let (mut names, mut ranges) = (Vec::new(), Vec::from_iter(known.map(ToString::to_string)));
    if !access.private && gateways.iter().any(|nat| is_refused(nat.address)) {
        names.push("the NAT gateways".to_owned());
    }
    if !names.is_empty() || ranges.len() < access.public_cidrs.len() {
        ranges.push("nat-gateways".to_owned());
    }
    let has_api_objective =
        model.objectives.iter().any(|it| it.measure.starts_with("api.") || it.measure.starts_with("ci."));
    for client in declared_clients(model).filter(|client| client.place != ClientLocation::default()) {
        let is_named = has_api_objective || target.diagnosed_subjects.contains(&Subject::Client(client.name.clone()));
        if let ClientLocation::Internet(address) = client.place
            && is_named
            && is_refused(address)
            && !ranges.contains(&host_cidr(address))
        {
            names.push(client.name.clone());
            ranges.push(host_cidr(address));
        }
    }
    (!names.is_empty()).then(|| (ranges.join(","), format_names(&names)))
}
