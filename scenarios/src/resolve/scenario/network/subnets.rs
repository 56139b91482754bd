//! Reads the subnets and NAT gateways that a scenario lists. They replace the default VPC layout of eksctl.

use super::{list_contains, references_node_group, warn_about_key};
use crate::known::catalogue;
use crate::tables::fields::{Errors, Fields, unknown_name_message};
use crate::text::problem::quoted;
use ipnet::{IpNet, Ipv4Net};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::{Cluster, NatGateway, NatMode, Network, NodeGroup, Route, RouteTarget, Subnet, Zone, ZoneId};
use sim_kernel::CompactSort;
use std::net::{IpAddr, Ipv4Addr};

/// The value of `nat_gateway` for a subnet without a default route.
pub(crate) const NO_GATEWAY_KEYWORD: &str = "none";

/// A subnet and the scenario table that declares it. The table is `None` for a default subnet that the scenario did not
/// replace.
type SubnetWithTable<'f> = (Subnet, Option<&'f Fields>);

/// Replaces the cluster's subnets with those in `network.subnets`, and moves the node groups, Fargate profiles and
/// control plane into the new subnets.
pub(super) fn replace_subnets(
    network: &Fields,
    cluster: &mut Cluster,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) {
    let Some(tables) = network.tables("subnets").filter(|tables| !tables.is_empty()) else {
        if network.has("nat_gateways") {
            warn_about_key(
                DiagnosticKind::IgnoredInput,
                network,
                "nat_gateways",
                "has no effect without network.subnets",
                notes,
                errors,
            );
        }
        return;
    };
    let mut listed = read_subnets(tables, cluster, errors);
    warn_about_ignored_subnets(network, tables, &listed, notes, errors);
    set_vpc_cidr(network, &listed, &mut cluster.network, notes, errors);
    keep_default_subnets_in_other_zones(network, &mut listed, cluster, notes, errors);
    let mode = nat_mode(&cluster.network);
    let old = std::mem::take(&mut cluster.network.subnets);
    let vpc = &mut cluster.network;
    let is_control_plane = |table: &Fields| table.flag("control_plane") == Some(&true);
    let flagged: Vec<usize> = (0..listed.len()).filter(|at| listed[*at].1.is_some_and(is_control_plane)).collect();
    vpc.control_plane_subnets = if flagged.is_empty() { (0..listed.len()).collect() } else { flagged };
    let connected = vpc.connected.iter().enumerate();
    let routes: Vec<Route> = connected
        .map(|(at, other)| Route { destination: other.cidr.into(), target: RouteTarget::Connected(at) })
        .collect();
    vpc.subnets = listed.iter().map(|(subnet, _)| Subnet { routes: routes.clone(), ..subnet.clone() }).collect();
    vpc.set_nat(mode);
    set_nat_gateways_and_routes(network, &listed, cluster, errors);
    for group in &mut cluster.node_groups {
        let moved =
            |at: &usize| choose_replacement_subnet(&listed, &old[*at], |table| references_node_group(table, group));
        group.subnets = group.subnets.iter().map(moved).collect();
    }
    for profile in &mut cluster.fargate_profiles {
        let is_listed = |table: &Fields| list_contains(table, "fargate_profiles", &profile.name);
        profile.subnets =
            profile.subnets.iter().map(|at| choose_replacement_subnet(&listed, &old[*at], is_listed)).collect();
        restrict_to_assigned_subnets(tables, &cluster.network, (&mut profile.zones, &mut profile.subnets), is_listed);
    }
}

/// Moves a NodePool into the subnets that name it in their `node_pools` key. A NodePool with `private = true` uses only
/// the private ones, and a NodePool with `private = false` uses only the public ones.
pub(super) fn assign_pool_subnets(file: &Fields, vpc: &Network, pool: &mut NodeGroup) {
    let tables = file.table("network").and_then(|network| network.tables("subnets")).map_or(&[][..], Vec::as_slice);
    let name = &pool.name;
    let pool_table = file.tables("node_pools").into_iter().flatten().find(|table| table.text("name") == Some(name));
    let private = pool_table.filter(|table| table.has("private")).and_then(|table| table.flag("private"));
    let is_listed = |table: &Fields| {
        list_contains(table, "node_pools", name) && (private.is_none() || private != table.flag("public"))
    };
    restrict_to_assigned_subnets(tables, vpc, (&mut pool.zones, &mut pool.subnets), is_listed);
}

/// Restricts a NodePool or Fargate profile to the subnets that name it. `is_listed` tests whether a subnet's table does
/// so. Zones without such a subnet are removed from `zones`, because nodes cannot launch there. If no zone would
/// remain, nothing changes.
fn restrict_to_assigned_subnets(
    tables: &[Fields],
    vpc: &Network,
    (zones, subnets): (&mut Vec<ZoneId>, &mut Vec<usize>),
    is_listed: impl Fn(&Fields) -> bool,
) {
    let names: Vec<&String> = tables.iter().filter(|table| is_listed(table)).filter_map(|it| it.text("name")).collect();
    let subnet_in = |zone: ZoneId| vpc.subnets.iter().position(|it| it.zone == zone && names.contains(&&it.name));
    let placements: Vec<(ZoneId, usize)> = zones.iter().filter_map(|zone| Some((*zone, subnet_in(*zone)?))).collect();
    if !placements.is_empty() {
        (*zones, *subnets) = placements.into_iter().unzip();
    }
}

/// Returns the index of the subnet that replaces `old` in the same zone.
///
/// The function prefers to replace a public subnet with a public one, and a private subnet with a private one. This
/// keeps a node group's `private` key in effect. Among equal candidates, a subnet whose table satisfies `is_listed`
/// wins.
fn choose_replacement_subnet(
    listed: &[SubnetWithTable<'_>],
    old: &Subnet,
    is_listed: impl Fn(&Fields) -> bool,
) -> usize {
    let in_zone = listed.iter().enumerate().filter(|(_, (subnet, _))| subnet.zone == old.zone);
    let best = in_zone.min_by_key(|(_, (subnet, table))| (subnet.public != old.public, !table.is_some_and(&is_listed)));
    best.expect("every zone that had a subnet still has one").0
}

fn read_subnets<'f>(tables: &'f [Fields], cluster: &Cluster, errors: &mut Errors) -> Vec<SubnetWithTable<'f>> {
    let mut listed: Vec<SubnetWithTable<'f>> = Vec::new();
    for table in tables {
        let (Some(name), Some(zone), Some(cidr)) =
            (table.text("name"), read_zone_name(table, cluster, errors), read_subnet_cidr(table, errors))
        else {
            continue;
        };
        if listed.iter().any(|(other, _)| other.name == *name) {
            errors.add(table.line_of("name"), table.key_path("name"), format!("duplicate subnet {}", quoted(name)));
        }
        // Skip subnets outside the cluster's zones, because a VPC may span more zones than the cluster.
        let Some(zone) = cluster.zone(&zone).filter(|zone| cluster.zones[zone.index()].in_cluster) else { continue };
        let public = table.flag("public") == Some(&true);
        let mut subnet = Subnet { name: name.clone(), zone, public, cidr, free: None, routes: Vec::new() };
        if let Some(&available) = table.count("available_addresses") {
            let size = u64::from(subnet.size());
            if available > size {
                let problem = format!("expected 0 to {size}, found {available}");
                errors.add(table.line_of("available_addresses"), table.key_path("available_addresses"), problem);
            }
            // The real cluster's `available_addresses` excludes the addresses that its nodes and pods held. Add those
            // back, because the simulated nodes allocate them again at the start of the run.
            let node_addresses = table.count("node_addresses").copied().unwrap_or(0);
            subnet.free = Some((available + node_addresses).min(size) as u32);
        }
        listed.push((subnet, Some(table)));
    }
    listed
}

/// Warns if nodes use a subnet that is outside the cluster's zones. This can happen when an eksctl file is out of date.
fn warn_about_ignored_subnets(
    network: &Fields,
    tables: &[Fields],
    listed: &[SubnetWithTable<'_>],
    notes: &mut Vec<Diagnostic>,
    errors: &Errors,
) {
    let has_users =
        |table: &&Fields| ["node_groups", "node_pools", "fargate_profiles"].iter().any(|key| table.has(key));
    let names = tables.iter().filter(has_users).filter_map(|table| table.text("name")).map(String::as_str);
    let ignored: Vec<&str> = names.filter(|name| listed.iter().all(|(subnet, _)| subnet.name != *name)).collect();
    if !ignored.is_empty() {
        let text = format!(
            "the subnets in {} are ignored because the cluster is not in these zones, although nodes use them",
            ignored.join(", ")
        );
        warn_about_key(DiagnosticKind::Drift, network, "subnets", &text, notes, errors);
    }
}

/// Returns the full name of the zone in a table's `zone` key. Any zone of the cluster's Region is valid, even a zone
/// that the cluster does not use.
fn read_zone_name(table: &Fields, cluster: &Cluster, errors: &mut Errors) -> Option<String> {
    let text = table.text("zone")?;
    if let Some(zone) = cluster.zone(text) {
        return Some(cluster.zones[zone.index()].name.clone());
    }
    let region = catalogue::region(&cluster.region);
    let is_known = |name: &String| region.is_some_and(|it| it.has_zone(name) || it.has_local_zone_form(name));
    let found = [text.clone(), format!("{}{text}", cluster.region)].into_iter().find(is_known);
    if found.is_none() {
        let problem = format!(
            "{} is not a zone of the cluster's Region {}; add the files that describe the cluster",
            quoted(text),
            cluster.region
        );
        errors.add(table.line_of("zone"), table.key_path("zone"), problem);
    }
    found
}

fn read_subnet_cidr(table: &Fields, errors: &mut Errors) -> Option<Ipv4Net> {
    let text = table.text("cidr")?;
    let cidr = text.parse::<Ipv4Net>().ok().filter(|cidr| (16..=28).contains(&cidr.prefix_len()));
    if cidr.is_none() {
        let problem = format!("expected a CIDR block of /16 to /28 such as 10.0.32.0/19, found {}", quoted(text));
        errors.add(table.line_of("cidr"), table.key_path("cidr"), problem);
    }
    cidr.map(|cidr| cidr.trunc())
}

/// Chooses the VPC's primary CIDR block. The block must contain at least one subnet. The remaining subnets may be in
/// secondary CIDR blocks.
fn set_vpc_cidr(
    network: &Fields,
    listed: &[SubnetWithTable<'_>],
    vpc: &mut Network,
    notes: &mut Vec<Diagnostic>,
    errors: &Errors,
) {
    let Some((first, _)) = listed.first() else { return };
    if network.has("cidr") && errors.is_from_eksctl(network.line_of("cidr")) {
        return;
    }
    let contains_subnet = |cidr: &Ipv4Net| listed.iter().any(|(subnet, _)| cidr.contains(&subnet.cidr));
    let configured = network.text("cidr").and_then(|text| text.parse::<Ipv4Net>().ok()).map(|cidr| cidr.trunc());
    if configured.is_some_and(|cidr| !contains_subnet(&cidr)) {
        warn_about_key(
            DiagnosticKind::IgnoredInput,
            network,
            "cidr",
            "ignored because it contains none of network.subnets, which keep their sizes",
            notes,
            errors,
        );
    }
    let first_subnet_supernet = Ipv4Net::new(first.cidr.network(), 16).expect("a valid prefix").trunc();
    vpc.cidr = configured.into_iter().chain([vpc.cidr]).find(contains_subnet).unwrap_or(first_subnet_supernet);
}

/// Adds the cluster's existing subnets to `listed` for each zone in which `network.subnets` lists no subnet.
fn keep_default_subnets_in_other_zones(
    network: &Fields,
    listed: &mut Vec<SubnetWithTable<'_>>,
    cluster: &Cluster,
    notes: &mut Vec<Diagnostic>,
    errors: &Errors,
) {
    let is_unlisted = |subnet: &&Subnet| listed.iter().all(|(other, _)| other.zone != subnet.zone);
    let kept: Vec<Subnet> = cluster.network.subnets.iter().filter(is_unlisted).cloned().collect();
    let mut zones: Vec<&str> = kept.iter().map(|subnet| cluster.zones[subnet.zone.index()].name.as_str()).collect();
    zones.compact_sort();
    zones.dedup();
    if !zones.is_empty() {
        let text = format!(
            "the cluster uses {}, but no subnet is listed there, so default subnets are assumed",
            zones.join(", ")
        );
        warn_about_key(DiagnosticKind::Assumption, network, "subnets", &text, notes, errors);
    }
    listed.extend(kept.into_iter().map(|subnet| (subnet, None)));
}

fn nat_mode(vpc: &Network) -> NatMode {
    match vpc.nat_gateways.len() {
        _ if vpc.regional_nat => NatMode::Regional,
        0 => NatMode::Disable,
        1 => NatMode::Single,
        _ => NatMode::HighlyAvailable,
    }
}

/// Installs the NAT gateways from `network.nat_gateways`, and sets the default route of each private subnet.
fn set_nat_gateways_and_routes(
    network: &Fields,
    listed: &[SubnetWithTable<'_>],
    cluster: &mut Cluster,
    errors: &mut Errors,
) {
    let tables = network.tables("nat_gateways").map_or(&[][..], Vec::as_slice);
    let (names, gateways) = read_nat_gateways(tables, cluster, errors);
    let vpc = &mut cluster.network;
    if !tables.is_empty() {
        vpc.nat_gateways = gateways;
        vpc.regional_nat = tables.iter().all(|table| table.flag("regional") == Some(&true));
    }
    let default_destination = IpNet::V4(Ipv4Net::default());
    let mut is_used = false;
    for (subnet, (_, table)) in vpc.subnets.iter_mut().zip(listed).filter(|(subnet, _)| !subnet.public) {
        let nearest = vpc.nat_gateways.iter().position(|nat| nat.zone == subnet.zone);
        let gateway = match table.and_then(|table| Some((table, table.text("nat_gateway")?))) {
            None => nearest.or((!vpc.nat_gateways.is_empty()).then_some(0)),
            Some((_, name)) if name == NO_GATEWAY_KEYWORD => None,
            Some((table, name)) => {
                let found = names.iter().position(|known| known == name);
                if found.is_none() {
                    let problem =
                        unknown_name_message(name, names.iter().map(String::as_str).chain([NO_GATEWAY_KEYWORD]));
                    errors.add(table.line_of("nat_gateway"), table.key_path("nat_gateway"), problem);
                }
                found
            }
        };
        is_used |= gateway.is_some();
        subnet.routes.retain(|route| route.destination != default_destination);
        subnet
            .routes
            .splice(0..0, gateway.map(|at| Route { destination: default_destination, target: RouteTarget::Nat(at) }));
    }
    if tables.is_empty() && !is_used {
        vpc.nat_gateways.clear();
        vpc.regional_nat = false;
    }
}

/// Reads the listed NAT gateways and their names. A gateway's zone is added to the cluster's zones if it is missing.
fn read_nat_gateways(tables: &[Fields], cluster: &mut Cluster, errors: &mut Errors) -> (Vec<String>, Vec<NatGateway>) {
    /// The simulator stores a gateway's index in one byte.
    const GATEWAYS_MAX: usize = 200;
    let (mut names, mut gateways) = (Vec::new(), Vec::new());
    if let Some(table) = tables.get(GATEWAYS_MAX) {
        errors.add(table.line, table.path.clone(), format!("expected at most {GATEWAYS_MAX} NAT gateways"));
    }
    for (number, table) in (1..).zip(tables.iter().take(GATEWAYS_MAX)) {
        let (Some(name), Some(zone)) = (table.text("name"), read_zone_name(table, cluster, errors)) else { continue };
        if names.contains(name) || name == NO_GATEWAY_KEYWORD {
            errors.add(
                table.line_of("name"),
                table.key_path("name"),
                format!("the name {} is already in use", quoted(name)),
            );
        }
        let zone = cluster.zone(&zone).unwrap_or_else(|| {
            cluster.zones.push(Zone { name: zone, in_cluster: false });
            ZoneId((cluster.zones.len() - 1) as u8)
        });
        // The default address is in a range that RFC 5737 reserves for documentation.
        let assumed = IpAddr::V4(Ipv4Addr::new(203, 0, 113, number));
        let address = super::read_address(table, errors).flatten().unwrap_or(assumed);
        let subnet = cluster.network.subnet_in(zone, true).filter(|_| table.flag("regional") != Some(&true));
        names.push(name.clone());
        gateways.push(NatGateway { subnet, zone, address });
    }
    (names, gateways)
}
