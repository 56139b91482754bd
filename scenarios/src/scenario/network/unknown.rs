//! Assumptions and warnings for the parts of a real cluster's network that no input file describes.

use super::super::fields::{Errors, Fields, not_one_of};
use sim_eks::plan::{Cluster, NatMode, Note, NoteKind};

/// The subject of the NAT gateway warning. An import also has this warning, and a run replaces it with the one that
/// still applies.
pub(crate) const NAT: &str = "network.nat";
const ACCESS: &str = "network.access";

/// The warnings are short, because the terminal shows only two lines of each.
pub(crate) const NAT_WARNING: &str = "no input file describes the NAT gateways, so one per zone is assumed. With a single gateway, all private nodes lose egress when its zone fails. Try --set network.nat=Single, or run ekssim snapshot";
const ACCESS_WARNING: &str = "no input file describes the endpoint access, so nodes are assumed to reach the API server through their shared NAT gateway. Try --set network.access=public-and-private, or run ekssim snapshot";

/// The parts that are still unknown. A key that is set counts as known.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Unknown {
    pub nat: bool,
    access: bool,
}

impl Unknown {
    pub(super) fn of(network: &Fields) -> Unknown {
        let is_listed = |part: &str| super::lists(network, "unknown", part) && !network.has(part);
        Unknown { nat: is_listed("nat") && !network.has("nat_gateways"), access: is_listed("access") }
    }
}

/// Replaces the import's warning with the one that applies after `--set`. An eksctl file has defaults of its own.
pub(super) fn apply_assumptions(
    network: &Fields,
    is_from_eksctl: bool,
    cluster: &mut Cluster,
    notes: &mut Vec<Note>,
    errors: &mut Errors,
) {
    let parts = ["nat", "access"];
    for item in network.texts("unknown").into_iter().flatten().filter(|it| !parts.contains(&it.text.as_str())) {
        errors.add(item.line, network.field("unknown"), not_one_of(&item.text, parts.into_iter()));
    }
    if is_from_eksctl {
        return;
    }
    let unknown = Unknown::of(network);
    let vpc = &cluster.network;
    let group_subnets = cluster.node_groups.iter().flat_map(|group| &group.subnets);
    let mut used = group_subnets.chain(cluster.fargate_profiles.iter().flat_map(|profile| &profile.subnets));
    let has_private_nodes = used.any(|subnet| !vpc.subnets[*subnet].public);
    let shares_gateway =
        (1..cluster.zones.iter().filter(|zone| zone.in_cluster).count()).contains(&vpc.nat_gateways.len());
    let mut note = |kind, field: &str, text: &str| {
        notes.push(Note { kind, place: String::new(), field: field.to_owned(), text: text.to_owned() });
    };
    if unknown.nat && has_private_nodes {
        note(NoteKind::Warning, NAT, NAT_WARNING);
    } else if unknown.nat {
        // No node needs a gateway, so the bill should not have one per zone.
        cluster.network.set_nat(NatMode::Single);
    }
    // With a gateway per zone, endpoint access changes little. Without any, private nodes need a private endpoint.
    if unknown.access && has_private_nodes && shares_gateway {
        note(NoteKind::Warning, ACCESS, ACCESS_WARNING);
    } else if unknown.access && has_private_nodes && cluster.network.nat_gateways.is_empty() {
        cluster.network.access.private = true;
        note(
            NoteKind::Filled,
            ACCESS,
            "public and private, because no input file sets it and the nodes have no NAT gateway",
        );
    } else if unknown.access {
        note(NoteKind::Filled, ACCESS, "public, because no input file sets it");
    }
}
