//! Reads a scenario's network: overrides of the cluster's VPC, client locations and security group rules.

pub(super) mod creation;
pub(crate) mod facts;
pub(crate) mod routing;
pub(crate) mod subnets;
pub(crate) mod unknown_settings;

use super::cluster::cluster_zone_names;
use crate::tables::fields::{Errors, Fields, LocatedText, unknown_name_message};
use crate::text::problem::quoted;
use ipnet::{IpNet, Ipv4Net, Ipv6Net};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::{
    AwsService, Client, ClientLocation, Cluster, ConnectedNetwork, Connection, EndpointAccess, Family, NatMode,
    Network, NodeGroup, Peer, Rule, Subnet, VpcLayout,
};
use sim_kernel::CompactSort;
use std::net::IpAddr;
use unknown_settings::UnknownSettings;

/// The keywords that a client's `place` key accepts. Any other value names a connected network or a subnet.
const CLIENT_LOCATION_KEYWORDS: [&str; 4] = ["internet", "public-subnet", "private-subnet", "vpc"];

/// The AWS services for which only Karpenter needs a VPC endpoint. The simulator does not model the network paths to
/// these services.
pub(crate) const KARPENTER_ONLY_ENDPOINTS: [&str; 2] = ["sqs", "ssm"];

/// The names of the security groups that every cluster has. The position of each name equals the group's index
/// constant, such as [`Network::CLUSTER_GROUP`].
pub(crate) const BUILT_IN_SECURITY_GROUPS: [&str; 3] =
    ["eks-cluster-sg", "ControlPlaneSecurityGroup", "ClusterSharedNodeSecurityGroup"];

/// Returns the VPC layout for a cluster that the scenario file defines itself, without an eksctl file.
pub(crate) fn read_vpc_layout(network: Option<&Fields>, errors: &mut Errors) -> VpcLayout {
    let mut layout = VpcLayout::default();
    let Some(fields) = network else { return layout };
    if let Some(text) = fields.text("cidr") {
        match text.parse::<Ipv4Net>() {
            Ok(cidr) if (16..=24).contains(&cidr.prefix_len()) || errors.is_from_eksctl(fields.line_of("cidr")) => {
                layout.cidr = cidr.trunc()
            }
            _ => {
                let problem =
                    format!("expected a CIDR block of /16 to /24 such as 10.10.0.0/16, found {}", quoted(text));
                errors.add(fields.line_of("cidr"), fields.key_path("cidr"), problem);
            }
        }
    }
    if fields.text("family").is_some_and(|family| family == "IPv6") {
        layout.family = Family::IPv6;
        layout.access.public_cidrs.push(IpNet::V6(Ipv6Net::default()));
    }
    layout.fully_private = fields.flag("fully_private") == Some(&true);
    if UnknownSettings::of(fields).nat {
        layout.nat = NatMode::HighlyAvailable;
    }
    layout
}

/// Whether the list under `key` contains `name`.
fn list_contains(fields: &Fields, key: &str, name: &str) -> bool {
    fields.texts(key).is_some_and(|names| names.iter().any(|item| item.text == name))
}

/// Whether the table of a subnet or security group lists `group` under `node_pools` or `node_groups`.
///
/// The importer splits a node group into several groups if its nodes differ. The original name stays in the node
/// labels, so this function also compares those labels.
fn references_node_group(fields: &Fields, group: &NodeGroup) -> bool {
    is_node_group_listed(fields, if group.pool.is_some() { "node_pools" } else { "node_groups" }, group)
}

fn is_node_group_listed(fields: &Fields, key: &str, group: &NodeGroup) -> bool {
    let labels = ["eks.amazonaws.com/nodegroup", "alpha.eksctl.io/nodegroup-name"];
    let mut names = labels.iter().filter_map(|label| group.labels.get(*label)).chain([&group.name]);
    names.any(|name| list_contains(fields, key, name))
}

fn warn_about_key(
    kind: DiagnosticKind,
    fields: &Fields,
    key: &str,
    text: &str,
    notes: &mut Vec<Diagnostic>,
    errors: &Errors,
) {
    let (place, field) = (errors.format_position(fields.line_of(key)), fields.key_path(key));
    notes.push(Diagnostic::new(kind, place, field, text));
}

/// Creates the scenario's security groups without rules, so that node groups, clients and rules can refer to the groups
/// by name. `add_security_group_rules` adds the rules later.
pub(crate) fn declare_security_groups(network: Option<&Fields>, vpc: &mut Network, errors: &mut Errors) {
    let mut seen: Vec<&str> = Vec::new();
    for group in network.and_then(|fields| fields.tables("security_groups")).into_iter().flatten() {
        let Some(name) = group.text("name") else { continue };
        if seen.contains(&name.as_str()) {
            let problem = format!("duplicate security group {}", quoted(name));
            errors.add(group.line_of("name"), group.key_path("name"), problem);
        }
        seen.push(name);
        if let Some(index) = group.text("replaces").and_then(|built_in| find_security_group(vpc, built_in)) {
            // This group replaces a built-in group, so drop the built-in group's CIDR rules and self-referencing rules.
            // Keep the rules that allow traffic from another security group. Nodes whose real security groups are
            // unknown stay in the built-in groups, and still need those rules.
            vpc.security_groups[index].inbound.retain(|rule| matches!(rule.peer, Peer::Group(peer) if peer != index));
            if vpc.group(name).is_none() {
                vpc.security_groups[index].name = name.clone();
            }
        }
        if find_security_group(vpc, name).is_none() {
            vpc.ensure_security_group(name);
        }
    }
}

/// Applies the `[network]` table: subnets, connected networks, client locations and VPC overrides.
pub(crate) fn apply_network_table(
    file: &Fields,
    clients: &mut [Client],
    cluster: &mut Cluster,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) {
    let network = file.table("network");
    if let Some(network) = network {
        subnets::replace_subnets(network, cluster, notes, errors);
    }
    add_connected_networks(network, &mut cluster.network, errors);
    assign_client_locations(file, clients, cluster, errors);
    apply_overrides(network, &mut cluster.network, notes, errors);
}

/// Completes the network after the NodePools have been added: assigns subnets to the NodePools, attaches security
/// groups, and warns about the settings that no input file describes.
pub(crate) fn complete_after_node_pools(
    file: &Fields,
    cluster: &mut Cluster,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) {
    notes.retain(|note| note.kind != DiagnosticKind::AssumedNat);
    let Some(network) = file.table("network") else { return };
    let vpc = &mut cluster.network;
    let tables = network.tables("security_groups").map_or(&[][..], Vec::as_slice);
    let index = |table: &Fields| find_security_group(vpc, table.text("name")?);
    for group in &mut cluster.node_groups {
        if group.pool.is_some() {
            subnets::assign_pool_subnets(file, vpc, group);
        }
        let attached: Vec<usize> =
            tables.iter().filter(|table| references_node_group(table, group)).filter_map(index).collect();
        if !attached.is_empty() {
            group.security_groups = attached;
        }
    }
    // Karpenter selects security groups by tag, and its guides tag those of the first nodes.
    let is_karpenter = file.table("autoscaler").and_then(|it| it.text("kind")).is_some_and(|it| it == "karpenter");
    if let Some(first) = cluster.node_groups.iter().find(|it| it.pool.is_none()).map(|it| it.security_groups.clone())
        && is_karpenter
        && !file.has("node_pools")
        && !tables.is_empty()
    {
        for group in cluster.node_groups.iter_mut().filter(|it| it.pool.is_some()) {
            if !tables.iter().any(|table| references_node_group(table, group)) {
                group.security_groups.clone_from(&first);
            }
        }
    }
    let control_plane_tables = tables.iter().filter(|table| table.flag("control_plane") == Some(&true));
    let attached: Vec<usize> =
        control_plane_tables.filter_map(index).filter(|at| !vpc.control_plane_groups.contains(at)).collect();
    vpc.control_plane_groups.extend(attached);
    unknown_settings::apply_assumptions(network, cluster, notes, errors);
}

/// Adds the scenario's connected networks to the VPC.
fn add_connected_networks(network: Option<&Fields>, vpc: &mut Network, errors: &mut Errors) {
    for fields in network.and_then(|fields| fields.tables("connected")).into_iter().flatten() {
        let (Some(name), Some(kind), Some(text)) = (fields.text("name"), fields.text("kind"), fields.text("cidr"))
        else {
            continue;
        };
        if CLIENT_LOCATION_KEYWORDS.contains(&name.as_str()) || vpc.connected.iter().any(|other| other.name == *name) {
            let problem = format!("{} is already the name of a network or place", quoted(name));
            errors.add(fields.line_of("name"), fields.key_path("name"), problem);
        }
        let is_checked = errors.is_from_eksctl(fields.line);
        let mut reject = |problem: String| errors.add(fields.line_of("cidr"), fields.key_path("cidr"), problem);
        let Ok(cidr) = text.parse::<Ipv4Net>().map(|cidr| cidr.trunc()) else {
            reject(format!("expected a CIDR block such as 172.31.0.0/16, found {}", quoted(text)));
            continue;
        };
        let overlaps = |other: Ipv4Net| !is_checked && (other.contains(&cidr) || cidr.contains(&other));
        if overlaps(vpc.cidr) {
            reject(format!("{cidr} overlaps the VPC's CIDR block {}, so it cannot be routed", vpc.cidr));
        } else if let Some(other) = vpc.connected.iter().find(|other| overlaps(other.cidr)) {
            reject(format!("{cidr} overlaps {} of {}, so they cannot both be routed", other.cidr, other.name));
        } else {
            let kind = match kind.as_str() {
                "direct-connect" => Connection::DirectConnect,
                "peering" => Connection::Peering,
                _ => Connection::Vpn,
            };
            let is_private_only = fields.flag("private_only") == Some(&true);
            vpc.connect_from(ConnectedNetwork { name: name.clone(), kind, cidr }, |it| !(is_private_only && it.public));
        }
    }
}

/// Returns the index of the security group called `name`. The default eksctl name of a built-in group always works,
/// even if the user's files give that group another name.
fn find_security_group(vpc: &Network, name: &str) -> Option<usize> {
    vpc.group(name).or_else(|| BUILT_IN_SECURITY_GROUPS.iter().position(|built_in| *built_in == name))
}

/// Applies the scenario's overrides to the VPC.
fn apply_overrides(network: Option<&Fields>, vpc: &mut Network, notes: &mut Vec<Diagnostic>, errors: &mut Errors) {
    let Some(fields) = network else { return };
    let old_nat_addresses: Vec<IpAddr> = vpc.nat_gateways.iter().map(|nat| nat.address).collect();
    if let Some(mode) = fields.text("nat") {
        vpc.set_nat(match mode.as_str() {
            "HighlyAvailable" => NatMode::HighlyAvailable,
            "Regional" => NatMode::Regional,
            "Disable" => NatMode::Disable,
            _ => NatMode::Single,
        });
    }
    if fields.flag("fully_private") == Some(&true) {
        if vpc.nat_gateways.is_empty() {
            vpc.close_private_subnets();
        } else {
            let text =
                "contradicts the NAT gateways, which stay and are billed. To remove them, set network.nat=Disable";
            let place = errors.format_position(fields.line_of("fully_private"));
            notes.push(Diagnostic::new(DiagnosticKind::IgnoredInput, place, "network.fully_private", text));
        }
    }
    if let Some(access) = read_endpoint_access(fields, vpc, notes, errors) {
        vpc.access = access;
    }
    if fields.has("nat") && fields.has("nat_gateways") {
        add_nat_addresses_to_public_cidrs(&old_nat_addresses, vpc);
    }
    if let Some(names) = fields.texts("vpc_endpoints") {
        vpc.vpc_endpoints = read_vpc_endpoint_services(fields, names, errors);
    }
    if let Some(hostnames) = fields.flag("dns_hostnames") {
        vpc.dns.hostnames = *hostnames;
    }
    if let Some(support) = fields.flag("dns_support") {
        vpc.dns.support = *support;
    }
    for cidr in read_cidrs(fields, "extra_cidrs", errors).into_iter().flatten() {
        vpc.allow_extra_cidr(cidr);
    }
    set_free_addresses(fields, vpc, errors);
    add_security_group_rules(fields, vpc, errors);
}

/// Adds the addresses of the VPC's current NAT gateways to `publicAccessCidrs`.
///
/// Setting the `nat` key replaces the scenario's gateways with new ones, and `replaced` holds the old addresses. The
/// new addresses are added only if `publicAccessCidrs` allowed all the old addresses.
fn add_nat_addresses_to_public_cidrs(replaced: &[IpAddr], vpc: &mut Network) {
    let is_allowed = |address: &IpAddr| vpc.access.public_cidrs.iter().any(|cidr| cidr.contains(address));
    if replaced.iter().all(is_allowed) {
        let new: Vec<IpAddr> = vpc.nat_gateways.iter().map(|nat| nat.address).filter(|it| !is_allowed(it)).collect();
        vpc.access.public_cidrs.extend(new.into_iter().map(IpNet::from));
    }
}

/// Reads the access settings of the API server endpoint from the keys `access` and `public_access_cidrs`. Returns
/// `None` if both keys are absent or if one has the wrong type.
pub(crate) fn read_endpoint_access(
    fields: &Fields,
    vpc: &Network,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) -> Option<EndpointAccess> {
    if !fields.has("access") && !fields.has("public_access_cidrs") {
        return None;
    }
    let cidrs = read_public_cidrs(fields, vpc, notes, errors);
    if fields.is_invalid("access") || fields.is_invalid("public_access_cidrs") {
        return None;
    }
    let mut access = vpc.access.clone();
    if let Some(mode) = fields.text("access") {
        (access.public, access.private) = enabled_endpoints(mode);
    }
    access.public_cidrs = cidrs.unwrap_or(access.public_cidrs);
    if fields.has("public_access_cidrs")
        && !access.public
        && !errors.is_from_eksctl(fields.line_of("public_access_cidrs"))
    {
        let place = errors.format_position(fields.line_of("public_access_cidrs"));
        let field = fields.key_path("public_access_cidrs");
        let text = "has no effect while public endpoint access is disabled".to_owned();
        notes.push(Diagnostic::new(DiagnosticKind::IgnoredInput, place, field, text));
    }
    Some(access)
}

/// Returns whether the access mode enables the public endpoint and the private endpoint of the API server, in that
/// order.
fn enabled_endpoints(mode: &str) -> (bool, bool) {
    (mode != "private", mode != "public")
}

/// A keyword that may appear in `public_access_cidrs`. It expands to the addresses of all NAT gateways.
pub(crate) const NAT_GATEWAYS_KEYWORD: &str = "nat-gateways";

/// Reads the 1 to 40 CIDR blocks that may use the public endpoint.
fn read_public_cidrs(
    fields: &Fields,
    vpc: &Network,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) -> Option<Vec<IpNet>> {
    let key = "public_access_cidrs";
    let cidrs = read_cidrs_with_keywords(fields, key, errors, |text| {
        let addresses = || vpc.nat_gateways.iter().map(|nat| IpNet::from(nat.address)).collect();
        (text == NAT_GATEWAYS_KEYWORD).then(addresses)
    })?;
    let max = EndpointAccess::CIDRS_MAX;
    if cidrs.is_empty() || cidrs.len() > max {
        let problem =
            format!("expected 1 to {max} CIDR blocks, found {}; remove the key to allow 0.0.0.0/0", cidrs.len());
        errors.add(fields.line_of(key), fields.key_path(key), problem);
        return None;
    }
    let is_private = |cidr: &&IpNet| matches!(cidr, IpNet::V4(net) if net.network().is_private());
    if let Some(cidr) = cidrs.iter().find(is_private) {
        let place = errors.format_position(fields.line_of(key));
        let text = format!(
            "EKS rejects private CIDR blocks such as {cidr}, because clients reach the public endpoint from public addresses"
        );
        notes.push(Diagnostic::new(DiagnosticKind::RejectedSetting, place, fields.key_path(key), text));
    }
    Some(cidrs)
}

/// Reads a list of CIDR blocks. Returns `None` if it is absent or has an invalid entry.
fn read_cidrs(fields: &Fields, key: &str, errors: &mut Errors) -> Option<Vec<IpNet>> {
    read_cidrs_with_keywords(fields, key, errors, |_| None)
}

/// Reads a list of CIDR blocks that may contain keywords. `expand_keyword` returns the CIDR blocks that an entry stands
/// for, or `None` if the entry is not a keyword.
fn read_cidrs_with_keywords(
    fields: &Fields,
    key: &str,
    errors: &mut Errors,
    expand_keyword: impl Fn(&str) -> Option<Vec<IpNet>>,
) -> Option<Vec<IpNet>> {
    let (mut ranges, mut is_valid) = (Vec::new(), true);
    for (index, item) in fields.texts(key)?.iter().enumerate() {
        match expand_keyword(&item.text).or_else(|| parse_cidr_or_address(&item.text).map(|range| vec![range])) {
            Some(found) => ranges.extend(found),
            None => {
                let problem = format!("expected a CIDR block such as 203.0.113.0/24, found {}", quoted(&item.text));
                errors.add(item.line, format!("{}[{index}]", fields.key_path(key)), problem);
                is_valid = false;
            }
        }
    }
    is_valid.then_some(ranges)
}

/// Parses a CIDR block or a single address.
fn parse_cidr_or_address(text: &str) -> Option<IpNet> {
    let range = text.parse::<IpNet>().ok().map(|range| range.trunc());
    range.or_else(|| text.parse::<IpAddr>().ok().map(IpNet::from))
}

fn read_vpc_endpoint_services(fields: &Fields, names: &[LocatedText], errors: &mut Errors) -> Vec<AwsService> {
    let mut services = Vec::new();
    for (index, item) in names.iter().enumerate() {
        match AwsService::ALL.into_iter().find(|service| service.name() == item.text) {
            Some(service) => services.push(service),
            None if KARPENTER_ONLY_ENDPOINTS.contains(&item.text.as_str()) => {}
            None => {
                let known = AwsService::ALL.map(AwsService::name).into_iter().chain(KARPENTER_ONLY_ENDPOINTS);
                let problem = unknown_name_message(&item.text, known);
                errors.add(item.line, format!("{}[{index}]", fields.key_path("vpc_endpoints")), problem);
            }
        }
    }
    services.compact_sort();
    services.dedup();
    services
}

fn set_free_addresses(fields: &Fields, vpc: &mut Network, errors: &mut Errors) {
    for leaf in fields.leaves("free_addresses").into_iter().flatten() {
        let field = format!("{}.{}", fields.key_path("free_addresses"), leaf.path);
        let Some(index) = vpc.subnets.iter().position(|subnet| subnet.name == leaf.path) else {
            let known = vpc.subnets.iter().map(|subnet| subnet.name.as_str());
            errors.add(leaf.line, field, unknown_name_message(&leaf.path, known));
            continue;
        };
        let max = Subnet { free: None, ..vpc.subnets[index].clone() }.usable();
        match leaf.text.parse::<u32>() {
            Ok(free) if free <= max => vpc.subnets[index].free = Some(free),
            _ => errors.add(leaf.line, field, format!("expected 0 to {max}, found {}", leaf.text)),
        }
    }
}

fn add_security_group_rules(fields: &Fields, vpc: &mut Network, errors: &mut Errors) {
    for group in fields.tables("security_groups").into_iter().flatten() {
        let Some(name) = group.text("name") else { continue };
        let Some(index) = find_security_group(vpc, name) else {
            let known = vpc.security_groups.iter().map(|group| group.name.as_str());
            errors.add(group.line_of("name"), group.key_path("name"), unknown_name_message(name, known));
            continue;
        };
        if let Some(rules) = read_rules(group, "inbound", "from", vpc, errors) {
            vpc.security_groups[index].inbound.extend(rules);
        }
        if let Some(rules) = read_rules(group, "outbound", "to", vpc, errors) {
            vpc.security_groups[index].outbound = rules;
        }
    }
}

fn read_rules(fields: &Fields, key: &str, direction: &str, vpc: &Network, errors: &mut Errors) -> Option<Vec<Rule>> {
    let texts = fields.texts(key)?;
    let mut rules = Vec::new();
    for (index, item) in texts.iter().enumerate() {
        match parse_rule(&item.text, direction, vpc, &[]) {
            Ok(rule) => rules.push(rule),
            Err(problem) => errors.add(item.line, format!("{}[{index}]", fields.key_path(key)), problem),
        }
    }
    Some(rules)
}

/// Reads the security group and the inbound rule of a `security_group.allow` or `security_group.revoke` change. If the
/// rule's source is the name of an API client, the rule applies to that client's IP address.
pub(crate) fn read_security_rule_change(
    fields: &Fields,
    vpc: &Network,
    clients: &[Client],
    errors: &mut Errors,
) -> Option<(usize, Rule)> {
    let (name, text) = (fields.text("group"), fields.text("rule"));
    let group = name.and_then(|name| {
        let found = find_security_group(vpc, name);
        if found.is_none() {
            let known = vpc.security_groups.iter().map(|group| group.name.as_str());
            errors.add(fields.line_of("group"), fields.key_path("group"), unknown_name_message(name, known));
        }
        found
    });
    let rule = text.and_then(|text| {
        let read = parse_rule(text, "from", vpc, clients);
        read.map_err(|problem| errors.add(fields.line_of("rule"), fields.key_path("rule"), problem)).ok()
    });
    Some((group?, rule?))
}

/// Parses a security group rule. Examples: `443 from 10.0.0.0/8`, `all from web` and
/// `1025-65535 from ControlPlaneSecurityGroup`. A name may contain spaces, as in `443 from admin host`.
fn parse_rule(text: &str, direction: &str, vpc: &Network, clients: &[Client]) -> Result<Rule, String> {
    let syntax_error = || {
        format!(
            "expected a rule such as \"443 {direction} 10.0.0.0/8\", \"1025-65535 {direction} eks-cluster-sg\" or \"all {direction} eks-cluster-sg\", found {}",
            quoted(text)
        )
    };
    let (ports, peer) = text.split_once(&format!(" {direction} ")).ok_or_else(syntax_error)?;
    let (ports, peer) = (ports.trim(), peer.trim());
    let port = |text: &str| text.trim().parse::<u16>().ok();
    let bounds = match ports.split_once('-') {
        _ if ports == "all" => Some((0, u16::MAX)),
        Some((from, to)) => port(from).zip(port(to)).filter(|(from, to)| from <= to),
        None => port(ports).map(|port| (port, port)),
    };
    let (from_port, to_port) = bounds.ok_or_else(syntax_error)?;
    let client = clients.iter().find(|client| client.name == peer).map(|client| client.place.address());
    let peer = match (parse_cidr_or_address(peer), find_security_group(vpc, peer), client) {
        (Some(range), ..) => Peer::Cidr(range),
        (None, Some(group), _) => Peer::Group(group),
        (None, None, Some(address)) => Peer::Cidr(address.into()),
        (None, None, None) => {
            let groups = vpc.security_groups.iter().map(|group| group.name.as_str());
            let known = groups.chain(clients.iter().map(|client| client.name.as_str()));
            let or_client = if clients.is_empty() { "" } else { ", a client" };
            return Err(format!(
                "{} (a rule can name a security group{or_client} or a CIDR block)",
                unknown_name_message(peer, known)
            ));
        }
    };
    Ok(Rule { from_port, to_port, peer })
}

/// Formats an inbound rule in the scenario syntax.
pub(crate) fn format_inbound_rule(rule: &Rule, vpc: &Network) -> String {
    let ports = match (rule.from_port, rule.to_port) {
        (0, u16::MAX) => "all".to_owned(),
        (from, to) if from == to => from.to_string(),
        (from, to) => format!("{from}-{to}"),
    };
    let peer = match &rule.peer {
        Peer::Cidr(cidr) => cidr.to_string(),
        Peer::Group(group) => vpc.security_groups[*group].name.clone(),
    };
    format!("{ports} from {peer}")
}

/// Sets the network location of each API client that runs outside the cluster. `clients` is in the order of the
/// scenario's `[[clients]]` list.
fn assign_client_locations(file: &Fields, clients: &mut [Client], cluster: &mut Cluster, errors: &mut Errors) {
    let client_tables = file.tables("clients").into_iter().flatten();
    for fields in client_tables {
        let name = fields.text("name").or_else(|| fields.text("class"));
        let client = name.and_then(|name| clients.iter().position(|client| client.name == *name));
        let Some(index) = client else { continue };
        if let Some(location) = read_client_location(fields, &clients[index].name, index as u32, cluster, errors) {
            clients[index].place = location;
        }
    }
}

fn read_client_location(
    fields: &Fields,
    client: &str,
    client_index: u32,
    cluster: &mut Cluster,
    errors: &mut Errors,
) -> Option<ClientLocation> {
    let name = fields.text("place")?.clone();
    let address = read_address(fields, errors)?;
    let subnet = find_client_subnet(fields, &name, cluster, errors);
    let reject = |key: &str, problem: &str, errors: &mut Errors| {
        if fields.has(key) {
            errors.add(fields.line_of(key), fields.key_path(key), problem);
        }
    };
    if !CLIENT_LOCATION_KEYWORDS[1..].contains(&name.as_str()) {
        reject("zone", "applies only if place is public-subnet, private-subnet or vpc", errors);
    }
    if let Some(subnet) = subnet {
        return read_subnet_location(fields, client, client_index, subnet?, address, &mut cluster.network, errors);
    }
    let location = read_location_outside_vpc(fields, &name, address, &cluster.network, errors)?;
    reject("security_groups", "applies only to a client in the VPC", errors);
    Some(location)
}

/// Reads a table's `address` key. Returns `Some(None)` if the key is absent, and `None` if the address is invalid.
fn read_address(fields: &Fields, errors: &mut Errors) -> Option<Option<IpAddr>> {
    let Some(text) = fields.text("address") else { return (!fields.is_invalid("address")).then_some(None) };
    let address = text.parse::<IpAddr>().ok();
    if address.is_none() {
        let problem = format!("expected an IP address such as 203.0.113.7, found {}", quoted(text));
        errors.add(fields.line_of("address"), fields.key_path("address"), problem);
    }
    address.map(Some)
}

/// Resolves a client's `place` key to a subnet index. Returns `None` if the key does not refer to a subnet, and
/// `Some(None)` after reporting an error.
fn find_client_subnet(fields: &Fields, name: &str, cluster: &Cluster, errors: &mut Errors) -> Option<Option<usize>> {
    if !CLIENT_LOCATION_KEYWORDS[1..].contains(&name) {
        let is_outside =
            name == CLIENT_LOCATION_KEYWORDS[0] || cluster.network.connected.iter().any(|network| network.name == name);
        let found = cluster.network.subnets.iter().position(|subnet| subnet.name == name);
        return found.filter(|_| !is_outside).map(Some);
    }
    let public = name == CLIENT_LOCATION_KEYWORDS[1];
    let zone = fields.text("zone").map_or("first", String::as_str);
    let found = cluster.zone(zone);
    let Some(zone) = found.filter(|zone| zone.index() < cluster.zones.len()) else {
        let names = cluster_zone_names(cluster);
        let problem = format!("unknown zone {}; expected one of {names}, \"first\" or \"second\"", quoted(zone));
        errors.add(fields.line_of("zone"), fields.key_path("zone"), problem);
        return Some(None);
    };
    let public_fallback =
        (name == CLIENT_LOCATION_KEYWORDS[3]).then(|| cluster.network.subnet_in(zone, true)).flatten();
    let subnet = cluster.network.subnet_in(zone, public).or(public_fallback);
    if subnet.is_none() {
        let kind = if public { "public" } else { "private" };
        let subnets: Vec<&str> = cluster.network.subnets.iter().map(|subnet| subnet.name.as_str()).collect();
        let zone = &cluster.zones[zone.index()].name;
        let problem = format!("the VPC has no {kind} subnet in {zone}; its subnets are {}", subnets.join(", "));
        errors.add(fields.line_of("place"), fields.key_path("place"), problem);
    }
    Some(subnet)
}

/// Returns the location of an API client whose host is in a subnet. If the client's table has no `security_groups` key,
/// a dedicated security group named `CLIENT-sg` is added to the VPC for the host.
fn read_subnet_location(
    fields: &Fields,
    client: &str,
    client_index: u32,
    subnet: usize,
    address: Option<IpAddr>,
    vpc: &mut Network,
    errors: &mut Errors,
) -> Option<ClientLocation> {
    let cidr = vpc.subnets[subnet].cidr;
    // Allocate client addresses from the end of the subnet, because nodes and EKS network interfaces get their
    // addresses from the start of the subnet.
    let last = u32::from(cidr.broadcast()) - 1;
    let address = address.unwrap_or_else(|| IpAddr::V4(last.saturating_sub(client_index).into()));
    let usable = vpc.subnets[subnet].address(0)..=IpAddr::V4(last.into());
    if !usable.contains(&address) {
        let name = &vpc.subnets[subnet].name;
        let problem = format!(
            "{address} is not a usable address of {name} ({cidr}); expected {} to {}",
            usable.start(),
            usable.end()
        );
        errors.add(fields.line_of("address"), fields.key_path("address"), problem);
        return None;
    }
    let groups = match fields.texts("security_groups") {
        _ if fields.is_invalid("security_groups") => return None,
        Some(names) => resolve_security_groups(fields, names, vpc, errors)?,
        None => vec![vpc.ensure_security_group(&format!("{client}-sg"))],
    };
    Some(ClientLocation::Subnet { subnet, address, groups })
}

/// Converts security group names to indices into `vpc.security_groups`. An unknown name or an empty list is an error.
pub(crate) fn resolve_security_groups(
    fields: &Fields,
    names: &[LocatedText],
    vpc: &Network,
    errors: &mut Errors,
) -> Option<Vec<usize>> {
    let mut groups = Vec::new();
    for (index, item) in names.iter().enumerate() {
        match find_security_group(vpc, &item.text) {
            Some(group) => groups.push(group),
            None => {
                let known = vpc.security_groups.iter().map(|group| group.name.as_str());
                let field = format!("{}[{index}]", fields.key_path("security_groups"));
                errors.add(item.line, field, unknown_name_message(&item.text, known));
            }
        }
    }
    if names.is_empty() {
        let problem = "the list is empty; add a security group or remove the key";
        errors.add(fields.line_of("security_groups"), fields.key_path("security_groups"), problem);
    }
    (groups.len() == names.len() && !groups.is_empty()).then_some(groups)
}

/// Returns the location of an API client that is on the internet or in a connected network.
fn read_location_outside_vpc(
    fields: &Fields,
    name: &str,
    address: Option<IpAddr>,
    vpc: &Network,
    errors: &mut Errors,
) -> Option<ClientLocation> {
    let mut reject = |key: &str, problem: String| errors.add(fields.line_of(key), fields.key_path(key), problem);
    if name == CLIENT_LOCATION_KEYWORDS[0] {
        let ClientLocation::Internet(default) = ClientLocation::default() else { return None };
        let address = address.unwrap_or(default);
        if matches!(address, IpAddr::V4(v4) if v4.is_private()) {
            reject("address", format!("{address} is a private address, but the client is on the internet"));
            return None;
        }
        return Some(ClientLocation::Internet(address));
    }
    let Some(network) = vpc.connected.iter().position(|other| other.name == name) else {
        let connected = vpc.connected.iter().map(|other| other.name.as_str());
        let subnets = vpc.subnets.iter().map(|subnet| subnet.name.as_str());
        reject(
            "place",
            unknown_name_message(name, CLIENT_LOCATION_KEYWORDS.into_iter().chain(connected).chain(subnets)),
        );
        return None;
    };
    let cidr = vpc.connected[network].cidr;
    let default = || IpAddr::V4((u32::from(cidr.network()) | (10 & u32::from(cidr.hostmask()))).into());
    let address = address.unwrap_or_else(default);
    if !IpNet::V4(cidr).contains(&address) {
        reject("address", format!("{address} is not in the CIDR block of {name} ({cidr})"));
        return None;
    }
    Some(ClientLocation::Connected { network, address })
}

/// The `[[clients]]` keys for network location and authentication. They apply only to clients outside the cluster.
pub(crate) const EXTERNAL_CLIENT_KEYS: [&str; 5] = ["place", "zone", "address", "security_groups", "login"];
