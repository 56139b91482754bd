//! Assumptions and warnings for the parts of a real cluster's network that no input file describes.

use crate::tables::fields::{Errors, Fields, unknown_name_message};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::{Cluster, NatMode, is_unknown_address};
use sim_eks::spec::NoteTopic;

const ACCESS_NOTE_FIELD: &str = "network.access";

/// The text of the warning about unknown NAT gateways. Keep this text and `ACCESS_WARNING` short, because the terminal
/// report shows only two lines of a warning.
pub(crate) const NAT_WARNING: &str = "no input file describes the NAT gateways, so one per zone is assumed. With a single gateway, all private nodes lose egress when its zone fails. Try --set network.nat=Single, or run ekssim snapshot";
const ACCESS_WARNING: &str = "no input file describes the endpoint access, so nodes are assumed to reach the API server through their shared NAT gateway. Try --set network.access=public-and-private, or run ekssim snapshot";
const ADDRESSES_WARNING: &str = "nodes can join only if it has the addresses of their NAT gateways, which no file gives. Run ekssim snapshot, or enable private endpoint access";

/// The network settings that no input file describes. A setting is unknown if `network.unknown` lists it and the
/// scenario gives it no value.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct UnknownSettings {
    pub nat: bool,
    endpoint_access: bool,
}

impl UnknownSettings {
    pub(super) fn of(network: &Fields) -> UnknownSettings {
        let is_listed = |part: &str| super::list_contains(network, "unknown", part) && !network.has(part);
        UnknownSettings { nat: is_listed("nat") && !network.has("nat_gateways"), endpoint_access: is_listed("access") }
    }
}

/// Assumes a value for each network setting that is still unknown after `--set`, and adds a note about the assumption.
pub(super) fn apply_assumptions(
    network: &Fields,
    cluster: &mut Cluster,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) {
    let parts = ["nat", "access", "nat_addresses"];
    for item in network.texts("unknown").into_iter().flatten().filter(|it| !parts.contains(&it.text.as_str())) {
        errors.add(item.line, network.key_path("unknown"), unknown_name_message(&item.text, parts.into_iter()));
    }

    let unknown = UnknownSettings::of(network);
    let vpc = &cluster.network;
    let group_subnets = cluster.node_groups.iter().flat_map(|group| &group.subnets);
    let mut used = group_subnets.chain(cluster.fargate_profiles.iter().flat_map(|profile| &profile.subnets));
    let has_private_nodes = used.any(|subnet| !vpc.subnets[*subnet].public);
    let shares_gateway =
        (1..cluster.zones.iter().filter(|zone| zone.in_cluster).count()).contains(&vpc.nat_gateways.len());
    let is_restricted = has_private_nodes && !vpc.access.private && !vpc.access.admits_all();
    let mut addresses = Vec::from_iter(vpc.nat_gateways.iter().map(|nat| nat.address));
    addresses.retain(|it| is_unknown_address(*it) && !vpc.access.public_cidrs.iter().any(|cidr| cidr.contains(it)));
    if is_restricted && !addresses.is_empty() && super::list_contains(network, "unknown", "nat_addresses") {
        cluster.network.access.public_cidrs.extend(addresses.into_iter().map(ipnet::IpNet::from));
        let place = errors.format_position(network.line_of("public_access_cidrs"));
        notes.push(Diagnostic::new(DiagnosticKind::UnknownAddress, place, "publicAccessCidrs", ADDRESSES_WARNING));
    }
    let mut note = |kind, field: &str, text: &str| {
        notes.push(Diagnostic::new(kind, "", field, text));
    };
    if unknown.nat && has_private_nodes {
        note(DiagnosticKind::AssumedNat, NoteTopic::NAT_FIELD, NAT_WARNING);
    } else if unknown.nat {
        // No node needs a NAT gateway. Assume a single gateway, so the cost estimate does not include one per zone.
        cluster.network.set_nat(NatMode::Single);
    }
    // The endpoint access mode matters when zones share a NAT gateway. That gateway is then a single point of failure
    // on the path to the public endpoint. Without any gateway, private nodes must use the private endpoint.
    if unknown.endpoint_access && has_private_nodes && shares_gateway {
        note(DiagnosticKind::AssumedEgress, ACCESS_NOTE_FIELD, ACCESS_WARNING);
    } else if unknown.endpoint_access && has_private_nodes && cluster.network.nat_gateways.is_empty() {
        cluster.network.access.private = true;
        note(
            DiagnosticKind::AppliedDefault,
            ACCESS_NOTE_FIELD,
            "public and private, because no input file sets it and the nodes have no NAT gateway",
        );
    } else if unknown.endpoint_access {
        note(DiagnosticKind::AppliedDefault, ACCESS_NOTE_FIELD, "public, because no input file sets it");
    }
}
