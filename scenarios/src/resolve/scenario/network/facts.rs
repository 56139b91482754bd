//! Reads what `[network]` says beyond the plan: the security groups of VPC endpoints, ports, and what is assumed.

use sim_eks::objects::VpcFacts;
use sim_eks::plan::{Cluster, Network};

use super::{find_security_group, is_node_group_listed, read_vpc_endpoint_services};
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;

pub(crate) fn resolve(file: &Fields, cluster: &Cluster, errors: &mut Errors) -> VpcFacts {
    let (mut facts, vpc) = (VpcFacts::default(), &cluster.network);
    let Some(network) = file.table("network") else { return facts };
    let mut described = Vec::new();
    for table in network.tables("security_groups").into_iter().flatten() {
        let Some(group) = table.text("name").and_then(|name| find_security_group(vpc, name)) else { continue };
        if let Some(names) = table.texts("vpc_endpoints") {
            facts
                .endpoint_groups
                .extend(read_vpc_endpoint_services(table, names, errors).into_iter().map(|it| (it, group)));
        }
        if table.flag("incomplete") == Some(&true) {
            facts.incomplete_groups.push(group);
        } else {
            described.push(group);
        }
    }
    // An eksctl file has the IDs of existing groups, but not their rules.
    for (index, group) in vpc.security_groups.iter().enumerate() {
        let is_users_own = index == Network::CLUSTER_GROUP || index == Network::SHARED_NODE_GROUP;
        let is_users_own = is_users_own && network.flag("shared_node_rules") == Some(&false);
        if (group.name.starts_with("sg-") || is_users_own)
            && !described.contains(&index)
            && !facts.incomplete_groups.contains(&index)
        {
            facts.incomplete_groups.push(index);
        }
    }
    for (index, group) in cluster.node_groups.iter().enumerate() {
        // A default NodePool has no node class in the input, so its security groups are a guess.
        let is_default_pool = group.pool.is_some() && !file.has("node_pools");
        let is_guess = is_default_pool && !described.is_empty();
        if is_guess || is_node_group_listed(network, "assumed_members", group) {
            facts.assumed_members.push(index);
        }
    }
    for table in network.tables("subnets").into_iter().flatten() {
        let (Some(name), Some(free)) = (table.text("name"), table.count("available_addresses")) else { continue };
        if network.leaves("free_addresses").into_iter().flatten().all(|it| it.path != *name) {
            facts
                .free_addresses
                .extend(vpc.subnets.iter().position(|it| it.name == *name).map(|it| (it, *free as u32)));
        }
    }
    for table in network.tables("ports").into_iter().flatten() {
        let Some(name) = table.text("name") else { continue };
        facts.routed_ports.insert(name.clone(), read_ports(table, "routed", errors));
        facts.called_ports.insert(name.clone(), read_ports(table, "called", errors));
    }
    facts
}

fn read_ports(table: &Fields, key: &str, errors: &mut Errors) -> Vec<u16> {
    let mut ports = Vec::new();
    for item in table.texts(key).into_iter().flatten() {
        match item.text.parse() {
            Ok(port) => ports.push(port),
            Err(_) => errors.add(
                item.line,
                table.key_path(key),
                format!("expected a port of 0 to 65535, found {}", quoted(&item.text)),
            ),
        }
    }
    ports
}
