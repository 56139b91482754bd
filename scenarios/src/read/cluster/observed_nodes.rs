//! Converts the Node objects of a cluster dump to the scenario's `observed_nodes` tables. Nodes that differ only in
//! their names share one table.
//!
//! # How existing nodes become groups
//!
//! - All nodes in a group have a label or taint: new nodes in the group get it too.
//! - A group has several instance types: it launches all of them, the most common first.
//! - A group has Spot and On-Demand nodes: it is split into two groups.
//! - A node has a public IP address: its group is in public subnets.
//! - An eksctl file gives a different size: the number of Node objects takes precedence.
//! - `--set`, `size` or `sweep` changes a group's size, types or zones: nodes that no longer match are removed, fullest
//!   zone first, and their pods are rescheduled.
//! - Karpenter nodes have an age: they start as new unless you set `karpenter.fleet_age`. There is a warning if a real
//!   node would probably expire during the run.
//! - A Karpenter node's NodePool is missing: there is a warning. The assumed pool launches the same types, has no
//!   limits and removes only empty nodes.
//! - The Karpenter Deployment is missing: there is a warning, and the Deployment from its Helm chart is assumed.
//!
//! New nodes also get the well-known labels set by the kubelet (including `beta.kubernetes.io/*`), managed node groups,
//! the EBS CSI driver, Karpenter and EKS Auto Mode. Their ephemeral storage matches the group's existing nodes, or is
//! 90 % of the volume minus 1 GiB.

use super::nodes::{Allocatable, Node};
use super::scenario_tables::Zones;
use crate::tables::table_builder::Table;
use sim_eks::objects::ZONE_LABEL;
use sim_kernel::SortedMap;

/// The nodes of one node group or NodePool, with the group's own labels and taints.
pub(super) struct GroupMembers<'n> {
    pub group_name: String,
    pub nodes: Vec<&'n Node>,
    pub labels: SortedMap<String, String>,
    pub taints: Vec<String>,
}

/// The node properties that must be equal for nodes to share one `observed_nodes` table.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct SharedProperties<'n> {
    zone: String,
    instance_type: &'static str,
    spot: bool,
    labels: SortedMap<String, String>,
    taints: Vec<String>,
    state_flags: &'n [&'static str],
    allocatable: &'n Allocatable,
}

/// Returns the `observed_nodes` tables of all groups. The first table has the sizes of the images of all nodes.
pub(super) fn tables(groups: &[GroupMembers<'_>], zones: &Zones, image_sizes: &SortedMap<String, u64>) -> Vec<Table> {
    let mut tables: Vec<Table> = Vec::new();
    for members in groups {
        let mut identical: SortedMap<SharedProperties<'_>, Vec<&Node>> = SortedMap::new();
        for (index, node) in members.nodes.iter().enumerate() {
            identical
                .entry(shared_properties(node, zones.simulated_zone_of_node(node, index), members))
                .or_default()
                .push(node);
        }
        tables.extend(
            identical
                .into_iter()
                .map(|(properties, nodes)| observed_nodes_table(&members.group_name, properties, &nodes)),
        );
    }
    if let Some(first) = tables.first_mut() {
        let sizes = image_sizes.iter().map(|(name, mib)| (name.clone(), format!("{mib}Mi")));
        first.set_text_map("image_sizes", first.line(), sizes);
    }
    tables
}

fn shared_properties<'n>(node: &'n Node, zone: String, members: &GroupMembers<'_>) -> SharedProperties<'n> {
    let mut labels = node.labels.clone();
    labels.retain(|key, value| members.labels.get(key) != Some(value));
    // If the scenario does not have the node's zone, such as a Local Zone, the node is simulated in another zone. Keep
    // the node's real zone label, because the pods' node selectors still refer to that label.
    if let Some(real) = node.zone.as_ref().filter(|real| **real != zone) {
        labels.insert(ZONE_LABEL.to_owned(), real.clone());
    }
    SharedProperties {
        zone,
        instance_type: node.instance_type.name,
        spot: node.spot,
        labels,
        taints: node.taints.iter().filter(|taint| !members.taints.contains(taint)).cloned().collect(),
        state_flags: &node.state_flags,
        allocatable: &node.allocatable,
    }
}

fn observed_nodes_table(group: &str, properties: SharedProperties<'_>, nodes: &[&Node]) -> Table {
    let line = nodes[0].line;
    let mut table = Table::new(line);
    table.set_text("group", line, group).set_text_list("names", line, nodes.iter().map(|node| node.name.clone()));
    table.set_text("zone", line, properties.zone).set_text("instance_type", line, properties.instance_type);
    for key in properties.spot.then_some(&"spot").into_iter().chain(properties.state_flags) {
        table.set_flag(key, line, true);
    }
    table.set_text_map("labels", line, properties.labels).set_text_list("taints", line, properties.taints);
    let Allocatable { milli_cpu, memory_mib, pods, other_resources: others, .. } = properties.allocatable;
    let main = [("cpu", milli_cpu, "m"), ("memory", memory_mib, "Mi"), ("pods", pods, "")];
    let main = main.into_iter().filter(|(_, amount, _)| **amount > 0);
    let main = main.map(|(resource, amount, unit)| (resource.to_owned(), format!("{amount}{unit}")));
    let others = others.iter().map(|(resource, amount)| (resource.clone(), amount.to_string()));
    table.set_text_map("allocatable", line, main.chain(others));
    table
}
