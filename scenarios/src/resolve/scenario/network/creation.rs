//! The choices that are made when a cluster and its node groups are created, such as their security groups.

use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use sim_eks::plan::{Network, NodeSecurity, Peer};

/// Applies the keys of `[network]` that shape a new VPC.
pub(crate) fn apply(network: &Fields, vpc: &mut Network, errors: &mut Errors) {
    if let Some(text) = network.text("service_cidr") {
        match super::parse_cidr_or_address(text) {
            Some(cidr) => vpc.service_cidr = cidr,
            None => {
                let problem = format!("expected a CIDR block such as 10.100.0.0/16, found {}", quoted(text));
                errors.add(network.line_of("service_cidr"), network.key_path("service_cidr"), problem);
            }
        }
    }
    if network.flag("control_plane_private") == Some(&true) {
        vpc.control_plane_subnets.retain(|at| !vpc.subnets[*at].public);
    }
    if let Some([first, others @ ..]) = network.texts("control_plane_security_groups").map(Vec::as_slice) {
        vpc.security_groups[Network::CONTROL_PLANE_GROUP].name.clone_from(&first.text);
        let others = Vec::from_iter(others.iter().map(|it| vpc.ensure_security_group(&it.text)));
        vpc.control_plane_groups.extend(others);
    }
    let (cluster, shared) = (Network::CLUSTER_GROUP, Network::SHARED_NODE_GROUP);
    if let Some(name) = network.text("shared_node_security_group") {
        vpc.security_groups[shared].name.clone_from(name);
    }
    if network.flag("shared_node_rules") == Some(&false) {
        vpc.security_groups[cluster].inbound.retain(|rule| rule.peer != Peer::Group(shared));
        vpc.security_groups[shared].inbound.retain(|rule| rule.peer != Peer::Group(cluster));
    }
}

/// Adds the security groups that eksctl would create for a node group, and returns all of its groups.
pub(crate) fn secure_nodes(group: &Fields, name: &str, managed: bool, vpc: &mut Network) -> Vec<usize> {
    let texts = |key| group.texts(key).into_iter().flatten().map(|it| it.text.as_str());
    let attached = texts("attached_security_groups").map(|name| vpc.ensure_security_group(name)).collect();
    let ssh = texts("ssh_from")
        .map(|it| it.parse().map_or_else(|_| Peer::Group(vpc.ensure_security_group(it)), Peer::Cidr))
        .collect();
    let [with_shared, with_local] =
        ["shared_security_group", "local_security_group"].map(|key| group.flag(key) != Some(&false));
    vpc.secure_nodes(name, &NodeSecurity { managed, attached, with_shared, with_local, ssh })
}
