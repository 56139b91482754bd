//! The node groups of a cluster, from their nodes and from `aws eks describe-nodegroup`.

use super::eks::{DescribedNodeGroup, EksResponses};
use super::nodes::{Node, NodeOrigin, Nodes, common_labels, common_taints, is_spot, is_temporary_taint};
use super::observed_nodes::GroupMembers;
use super::scenario_tables::Zones;
use crate::known::catalogue;
use crate::tables::diagnostics::{Diagnostics, Message};
use crate::tables::table_builder::Table;
use crate::tables::tree::Line;
use sim_eks::objects::DiagnosticKind;
use sim_eks::plan::CapacityTypeMix;
use sim_kernel::{CompactSort, SortedMap, SortedSet};
use std::cmp::Reverse;

/// The properties by which nodes are partitioned into scenario node groups.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct GroupKey<'n> {
    origin: &'n NodeOrigin,
    /// Whether the nodes are Spot Instances. Always false if the group has a mixed instances policy, so that its Spot
    /// and On-Demand nodes stay in one group.
    spot: bool,
    /// The instance type and taints of the nodes. Set only for nodes whose node group is unknown, which are grouped by
    /// instance type and taints.
    instance_type_and_taints: Option<(&'static str, Vec<&'n String>)>,
}

/// Assigns each node without a node group label to a self-managed group with the same instance type and compatible
/// taints and labels. Among several such groups, the one with the most matching taints and labels wins.
pub(super) fn assign_nodes_to_self_managed_groups(eks: &EksResponses, nodes: &mut Nodes) {
    for node in nodes.by_name.values_mut().filter(|node| node.origin == NodeOrigin::Unknown) {
        let fits = |group: &DescribedNodeGroup| {
            !group.is_managed
                && group.instance_types.iter().any(|name| name == node.instance_type.name)
                && group
                    .labels
                    .iter()
                    .all(|(key, value)| node.labels.get(key).is_none_or(|node_value| node_value == value))
                && group.taints.iter().all(|taint| node.taints.contains(taint))
        };
        let rank = |group: &DescribedNodeGroup| {
            let mut subnet_zones = group.subnets.iter().filter_map(|id| Some(&eks.subnets.get(id)?.zone));
            let is_in_zone =
                node.zone.as_ref().is_some_and(|zone| group.zones.contains(zone) || subnet_zones.any(|it| it == zone));
            (group.taints.len(), group.labels.keys().filter(|key| node.labels.contains_key(*key)).count(), is_in_zone)
        };
        let best = eks.node_groups.iter().filter(|(_, group)| fits(group)).max_by_key(|(_, group)| rank(group));
        if let Some((name, _)) = best {
            node.origin = NodeOrigin::SelfManaged(name.clone());
        }
    }
}

/// Decides which nodes of self-managed groups are Spot Instances. These nodes have no capacity type label unless their
/// user data adds one.
pub(super) fn assume_capacity_types(eks: &EksResponses, nodes: &mut Nodes, diagnostics: &mut Diagnostics) {
    for (name, group) in
        eks.node_groups.iter().filter(|(_, group)| group.spot || group.on_demand_distribution.is_some())
    {
        let origin = NodeOrigin::SelfManaged(name.clone());
        let mut members: Vec<&mut Node> = nodes.by_name.values_mut().filter(|node| node.origin == origin).collect();
        if members.is_empty() || members.iter().any(|node| is_spot(&node.labels).is_some()) {
            continue;
        }
        let mix = group.on_demand_distribution.map(|(base, percent)| CapacityTypeMix {
            base: base.min(u32::MAX.into()) as u32,
            percent: percent.min(100) as u32,
        });
        let on_demand = mix.map_or(0, |mix| mix.on_demand_of(members.len() as u32)) as usize;
        // Auto Scaling spreads each capacity type over the zones, so order the nodes round-robin by zone.
        let mut in_zone: SortedMap<Option<String>, usize> = SortedMap::new();
        members.compact_sort_by_cached_key(|node| {
            *in_zone.entry(node.zone.clone()).and_modify(|rank| *rank += 1).or_default()
        });
        members.iter_mut().skip(on_demand).for_each(|node| node.spot = true);
        let text = format!(
            "no label shows the capacity type of its nodes, so {} of {} are assumed to be Spot Instances",
            members.len().saturating_sub(on_demand),
            members.len()
        );
        diagnostics.applied_defaults.push(Message { line: group.line, subject: format!("node group {name}"), text });
    }
}

/// Returns the scenario tables and the member nodes of all node groups. `taken_names` holds the NodePool names, which a node
/// group must not reuse.
pub(super) fn node_group_tables<'n>(
    eks: &EksResponses,
    nodes: &'n Nodes,
    mut taken_names: SortedSet<String>,
    zones: &Zones,
    diagnostics: &mut Diagnostics,
) -> (Vec<Table>, Vec<GroupMembers<'n>>) {
    let mut groups: SortedMap<GroupKey<'_>, Vec<&Node>> = SortedMap::new();
    for node in nodes.by_name.values().filter(|node| !matches!(node.origin, NodeOrigin::NodePool(_))) {
        let kind =
            || (node.instance_type.name, node.taints.iter().filter(|taint| !is_temporary_taint(taint)).collect());
        let has_mixed_policy = matches!(&node.origin, NodeOrigin::SelfManaged(name) if eks.node_groups.get(name).is_some_and(|it| it.on_demand_distribution.is_some()));
        let key = GroupKey {
            origin: &node.origin,
            spot: node.spot && !has_mixed_policy,
            instance_type_and_taints: (node.origin == NodeOrigin::Unknown).then(kind),
        };
        groups.entry(key).or_default().push(node);
    }
    let mut groups: Vec<Vec<&Node>> = groups.into_values().collect();
    // A node group with both Spot and On-Demand nodes is split in two. Sort the larger part first, so that it keeps the
    // group's name and scaling configuration.
    groups.compact_sort_by_key(|nodes| (nodes[0].origin.clone(), Reverse(nodes.len())));
    let mut described: SortedMap<&String, &DescribedNodeGroup> = eks.node_groups.iter().collect();
    let (mut tables, mut all_members) = (Vec::new(), Vec::new());
    for nodes in groups {
        let (group, description) = match &nodes[0].origin {
            NodeOrigin::Managed(name) => {
                (reserve_unique_name(name, nodes[0], &mut taken_names), described.remove(name))
            }
            NodeOrigin::SelfManaged(name) if described.get(name).is_some_and(|group| !group.is_managed) => {
                (reserve_unique_name(name, nodes[0], &mut taken_names), described.remove(name))
            }
            NodeOrigin::SelfManaged(name) | NodeOrigin::NodePool(name) => {
                (reserve_unique_name(name, nodes[0], &mut taken_names), None)
            }
            NodeOrigin::Unknown => {
                (reserve_unique_name(&nodes[0].instance_type.name.replace('.', "-"), nodes[0], &mut taken_names), None)
            }
        };
        let mut members =
            GroupMembers { group_name: group, labels: common_labels(&nodes), taints: common_taints(&nodes), nodes };
        if let Some(description) = description {
            // If the nodes have a taint that the node group's definition lacks, the taint was added after they
            // launched. New nodes would not have it.
            members.taints.retain(|taint| description.taints.contains(taint));
        }
        tables.push(table_from_nodes(&members, description, eks, zones, diagnostics));
        all_members.push(members);
    }
    tables.extend(
        described.into_iter().map(|(name, group)| table_from_description(name, group, eks, zones, diagnostics)),
    );
    (tables, all_members)
}

/// Returns a free group name and adds it to `taken_names`. If `name` is taken, appends the node's instance type and, if
/// necessary, a number.
fn reserve_unique_name(name: &str, node: &Node, taken_names: &mut SortedSet<String>) -> String {
    let with_type = format!("{name}-{}", node.instance_type.name.replace('.', "-"));
    let numbered = (2..).map(|number| format!("{with_type}-{number}"));
    let mut candidates = [name.to_owned(), with_type.clone()].into_iter().chain(numbered);
    let name = candidates.find(|name| !taken_names.contains(name)).expect("the numbered candidates are unbounded");
    taken_names.insert(name.clone());
    name
}

/// Returns the scenario table of a node group that has nodes in the input. `described` is the output of `aws eks
/// describe-nodegroup` for the group, if the input has it.
fn table_from_nodes(
    members: &GroupMembers<'_>,
    described: Option<&DescribedNodeGroup>,
    eks: &EksResponses,
    zones: &Zones,
    diagnostics: &mut Diagnostics,
) -> Table {
    let (name, nodes) = (&members.group_name, &members.nodes);
    let (line, count, is_managed) =
        (nodes[0].line, nodes.len() as u64, matches!(nodes[0].origin, NodeOrigin::Managed(_)));
    let mut table = Table::new(line);
    table.set_text("name", line, name);
    match &instance_types_by_frequency(nodes, described)[..] {
        [one] => table.set_text("instance_type", line, one),
        several => table.set_text_list("instance_types", line, several.to_vec()),
    };
    match described {
        Some(described) => {
            let [min, desired, max] = described.min_desired_max;
            write_scaling_config(described.line, [min, desired.max(count), max], &mut table);
        }
        None => {
            table.set_integer("desired", line, count).set_flag("max_assumed", line, true);
            if is_managed {
                let text = "the minimum and maximum size are assumed to equal the current node count; add the output of aws \
                     eks describe-nodegroup";
                diagnostics.applied_defaults.push(Message {
                    line,
                    subject: format!("node group {name}"),
                    text: text.to_owned(),
                });
            }
        }
    }
    let subnets = described.into_iter().flat_map(|group| &group.subnets).filter_map(|id| eks.subnets.get(id));
    let mut group_zones = zones.filter_to_cluster_zones(subnets.map(|subnet| &subnet.zone));
    group_zones.extend(nodes.iter().enumerate().map(|(index, node)| zones.simulated_zone_of_node(node, index)));
    if group_zones != zones.names && !zones.names.is_empty() {
        table.set_text_list("zones", line, group_zones);
    }
    table.set_text_map("labels", line, members.labels.clone()).set_text_list("taints", line, members.taints.clone());
    write_allocatable(nodes, &mut table);
    let by_routes = described.and_then(|described| described.is_private);
    let is_private = by_routes.unwrap_or_else(|| !nodes.iter().any(|node| node.has_public_address));
    write_non_default_flags(
        &mut table,
        line,
        nodes[0].spot && described.is_none_or(|it| it.on_demand_distribution.is_none()),
        is_managed,
        is_private,
    );
    if let Some(described) = described {
        described.write_settings(eks, &mut table);
    }
    table
}

/// Returns the instance types of the nodes, most frequent first, followed by the node group's other types.
fn instance_types_by_frequency(nodes: &[&Node], described: Option<&DescribedNodeGroup>) -> Vec<String> {
    let mut counts: SortedMap<&str, usize> = SortedMap::new();
    nodes.iter().for_each(|node| *counts.entry(node.instance_type.name).or_default() += 1);
    let mut types: Vec<&str> = counts.keys().copied().collect();
    types.compact_sort_by_key(|name| Reverse(counts[name]));
    let listed = described.into_iter().flat_map(|group| &group.instance_types).map(String::as_str);
    types.extend(listed.filter(|name| !counts.contains_key(name) && catalogue::instance_type(name).is_some()));
    types.into_iter().map(str::to_owned).collect()
}

/// Writes the allocatable resources of new nodes: the minimum among the existing nodes of each instance type.
fn write_allocatable(nodes: &[&Node], table: &mut Table) {
    let (line, gpus) = (nodes[0].line, nodes.iter().map(|node| node.allocatable.gpus).min().unwrap_or(0));
    let has_default_gpus =
        |node: &&Node| u64::from(node.instance_type.offering(0, false).gpus) == node.allocatable.gpus;
    if !nodes.iter().all(has_default_gpus) {
        table.set_integer("gpus", line, gpus.min(64));
    }
    let mut minimums: SortedMap<&str, [u64; 3]> = SortedMap::new();
    for node in nodes.iter().filter(|node| node.allocatable.milli_cpu > 0 && node.allocatable.memory_mib > 0) {
        let amounts = [node.allocatable.milli_cpu, node.allocatable.memory_mib, node.allocatable.pods];
        let known = minimums.entry(node.instance_type.name).or_insert(amounts);
        *known = std::array::from_fn(|index| known[index].min(amounts[index]));
    }
    let texts = minimums.into_iter().map(|(name, [milli_cpu, memory_mib, pods])| {
        let pods = if pods > 0 { format!(",pods={pods}") } else { String::new() };
        (name.to_owned(), format!("cpu={milli_cpu}m,memory={memory_mib}Mi{pods}"))
    });
    table.set_text_map("allocatable", line, texts);
}

/// Returns the table of a group that has no nodes in the input.
fn table_from_description(
    name: &str,
    group: &DescribedNodeGroup,
    eks: &EksResponses,
    zones: &Zones,
    diagnostics: &mut Diagnostics,
) -> Table {
    let line = group.line;
    let mut table = Table::new(line);
    table.set_text("name", line, name);
    let known = group.instance_types.iter().filter(|name| catalogue::instance_type(name).is_some());
    let known: Vec<String> = known.cloned().collect();
    if let Some(pods) = group.max_pods {
        table.set_text_map("allocatable", line, known.iter().map(|name| (name.clone(), format!("pods={pods}"))));
    }
    match &known[..] {
        [] => {
            let found = group.instance_types.first().map_or("the instance type in its launch template", String::as_str);
            let text = format!(
                "{found} is unknown, so m5.large is assumed, which determines how many pods fit and what the nodes \
                 cost"
            );
            diagnostics.warn(DiagnosticKind::Assumption, line, format!("node group {name}"), text);
        }
        [one] => _ = table.set_text("instance_type", line, one),
        _ => _ = table.set_text_list("instance_types", line, known),
    }
    write_scaling_config(line, group.min_desired_max, &mut table);
    let subnets: Vec<_> = group.subnets.iter().filter_map(|id| eks.subnets.get(id)).collect();
    let group_zones = zones.filter_to_cluster_zones(subnets.iter().map(|subnet| &subnet.zone).chain(&group.zones));
    if group_zones != zones.names {
        table.set_text_list("zones", line, group_zones);
    }
    let mut labels = group.labels.clone();
    if group.is_managed {
        labels.entry("eks.amazonaws.com/nodegroup".to_owned()).or_insert_with(|| name.to_owned());
    }
    if group.is_windows() {
        labels.insert("kubernetes.io/os".to_owned(), "windows".to_owned());
    }
    table.set_text_map("labels", line, labels).set_text_list("taints", line, group.taints.clone());
    write_non_default_flags(&mut table, line, group.spot, group.is_managed, eks.is_assumed_private(group));
    if subnets.is_empty() {
        let text = "its subnets are not in the input, so they were assumed to be private".to_owned();
        diagnostics.applied_defaults.push(Message { line, subject: format!("node group {name}"), text });
    }
    group.write_settings(eks, &mut table);
    table
}

fn write_scaling_config(line: Line, [min, desired, max]: [u64; 3], table: &mut Table) {
    table.set_integer("min", line, min).set_integer("desired", line, desired).set_integer(
        "max",
        line,
        max.max(desired),
    );
}

/// Writes the flags that differ from their defaults.
fn write_non_default_flags(table: &mut Table, line: Line, spot: bool, managed: bool, private: bool) {
    for (key, flag, default) in [("spot", spot, false), ("managed", managed, true), ("private", private, false)] {
        if flag != default {
            table.set_flag(key, line, flag);
        }
    }
}
