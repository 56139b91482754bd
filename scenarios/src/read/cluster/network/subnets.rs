//! Selects the subnets that the scenario lists, and assigns them to node groups, NodePools and Fargate profiles.
//!
//! The simulation has one subnet per zone for each node group. If a group has several subnets in a zone, the one with
//! the most free addresses is chosen, as Karpenter does.

use super::super::eks::EksResponses;
use super::egress::{DefaultRoute, NatGateways};
use super::subnet_usage::{self, NodeSource};
use super::{Network, join_names, report_assumption};
use crate::known::catalogue;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::table_builder::Table;
use sim_eks::Parameters;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::{SortedMap, SortedSet};

/// The subnets that the scenario lists, and the node groups, NodePools and Fargate profiles that use each subnet.
#[derive(Debug, Default)]
pub(super) struct SubnetLayout<'n> {
    /// The subnet IDs in scenario order. In each zone, the first private and the first public subnet are the defaults
    /// for nodes that have no assigned subnet.
    pub subnet_ids: Vec<&'n String>,
    /// The subnets that nodes use or probably use.
    pub used_by_nodes: SortedSet<&'n String>,
    /// The subnet of each node group, NodePool and Fargate profile in each zone.
    assignments: SortedMap<(NodeSource, &'n String), &'n String>,
}

impl<'n> SubnetLayout<'n> {
    /// Selects the scenario's subnets from those in `zones`, or from all subnets if `zones` is `None`.
    pub fn select(
        network: &'n Network,
        eks: &EksResponses,
        zones: Option<&SortedSet<String>>,
        diagnostics: &mut Diagnostics,
    ) -> SubnetLayout<'n> {
        let resources = &network.resources;
        let is_relevant = |id: &&String| {
            let subnet = &resources.subnets[*id];
            subnet.cidr.is_some() && zones.is_none_or(|zones| zones.contains(&subnet.zone))
        };
        let mut layout = SubnetLayout::default();
        let mut with_multiple = SortedSet::new();
        for node_source in network.subnet_usage.node_sources(eks) {
            for id in network.subnet_usage.subnets_of(&node_source, eks, resources).into_iter().filter(is_relevant) {
                let chosen = layout.assignments.entry((node_source.clone(), &resources.subnets[id].zone)).or_insert(id);
                if *chosen != id {
                    with_multiple.insert((
                        network.default_routes[*chosen] != network.default_routes[id],
                        node_source.scenario_key_and_name().1.to_owned(),
                    ));
                }
                if resources.subnets[id].free_address_count() > resources.subnets[*chosen].free_address_count() {
                    *chosen = id;
                }
            }
        }
        report_multiple_subnets_per_zone(&with_multiple, network, diagnostics);
        layout.used_by_nodes = layout.assignments.values().copied().collect();
        let mut defaults: SortedMap<(bool, &String), &String> = SortedMap::new();
        let relevant = || resources.subnets.keys().filter(is_relevant);
        let ranks: SortedMap<&String, _> = relevant().map(|id| (id, layout.default_subnet_rank(network, id))).collect();
        for id in relevant() {
            let is_private = network.default_routes[id] != DefaultRoute::InternetGateway;
            let first = defaults.entry((is_private, &resources.subnets[id].zone)).or_insert(id);
            if ranks[id] > ranks[*first] {
                *first = id;
            }
        }
        layout.assign_default_subnets_to_pools(network, eks, &defaults);
        let has_users = !layout.used_by_nodes.is_empty();
        let is_used = |id: &&String| !has_users || network.subnet_usage.has_node_in(&resources.subnets[*id]);
        layout.used_by_nodes.extend(defaults.values().copied().filter(is_used));
        layout.subnet_ids = defaults.into_values().collect();
        let is_control_plane_subnet =
            |id: &String| eks.cluster.as_ref().is_some_and(|cluster| cluster.subnets.contains(id));
        let others = relevant().filter(|id| {
            (layout.used_by_nodes.contains(id) || is_control_plane_subnet(id)) && !layout.subnet_ids.contains(id)
        });
        layout.subnet_ids.extend(others.collect::<Vec<_>>());
        layout
    }

    /// Ranks a subnet as a default for nodes that have no assigned subnet. The greater the rank, the more likely such
    /// nodes use this subnet.
    fn default_subnet_rank(&self, network: &Network, id: &String) -> ([bool; 5], u64) {
        let subnet = &network.resources.subnets[id];
        let evidence = [
            network.subnet_usage.has_node_in(subnet),
            self.used_by_nodes.contains(id),
            network.eksctl_strings.as_ref().is_some_and(|texts| texts.contains(id)),
            network.default_routes[id] != DefaultRoute::Blackhole,
            subnet.tagged_cluster_names().next().is_some()
                || subnet.tags.keys().any(|key| key.starts_with("kubernetes.io/role/")),
        ];
        (evidence, subnet.free_address_count())
    }

    /// Assigns the default subnet of every zone to each NodePool whose configured subnets are unknown. This includes
    /// zones in which the pool has no nodes yet.
    fn assign_default_subnets_to_pools(
        &mut self,
        network: &Network,
        eks: &EksResponses,
        defaults: &SortedMap<(bool, &'n String), &'n String>,
    ) {
        let pools =
            self.assignments.iter().filter(|((node_source, _), _)| matches!(node_source, NodeSource::NodePool(_)));
        let pools: SortedMap<NodeSource, bool> = pools
            .map(|((node_source, _), id)| {
                (node_source.clone(), network.default_routes[*id] != DefaultRoute::InternetGateway)
            })
            .collect();
        for (pool, is_private) in pools {
            if network.subnet_usage.configured_subnets(&pool, eks, &network.resources).is_empty() {
                for ((_, zone), id) in defaults.iter().filter(|((private, _), _)| *private == is_private) {
                    let id = *self.assignments.entry((pool.clone(), *zone)).or_insert(*id);
                    self.used_by_nodes.insert(id);
                }
            }
        }
    }

    /// Returns the `network.subnets` tables.
    pub fn tables(
        &self,
        network: &Network,
        eks: &EksResponses,
        gateways: &NatGateways,
        parameters: &Parameters,
        diagnostics: &mut Diagnostics,
    ) -> Vec<Table> {
        self.report_unsupported_features(network, parameters, diagnostics);
        let node_addresses = self.node_address_counts(network, eks, parameters);
        let mut taken: SortedMap<String, u32> = SortedMap::new();
        let mut tables = Vec::new();
        for id in &self.subnet_ids {
            let subnet = &network.resources.subnets[*id];
            let (line, is_public) = (subnet.line, network.default_routes[*id] == DefaultRoute::InternetGateway);
            let name = format!("{}-{}", if is_public { "public" } else { "private" }, subnet.zone);
            let count = taken.entry(name.clone()).and_modify(|count| *count += 1).or_insert(1);
            let mut table = Table::new(line);
            table.set_text("name", line, if *count == 1 { name } else { format!("{name}-{count}") });
            table.set_text("zone", line, &subnet.zone).set_text(
                "cidr",
                line,
                subnet.cidr.unwrap_or_default().to_string(),
            );
            // A subnet that Terraform has yet to create has only a placeholder for its ID.
            if id.strip_prefix("subnet-").is_some_and(|digits| digits.chars().all(|digit| digit.is_ascii_hexdigit())) {
                table.set_text("id", line, id.as_str());
            }
            if is_public {
                table.set_flag("public", line, true);
            }
            if let Some(gateway) = gateways.gateway_by_subnet.get(*id) {
                table.set_text("nat_gateway", line, gateway);
            }
            if subnet.available_addresses.is_some() {
                table.set_integer("available_addresses", line, subnet.free_address_count());
                if let Some(addresses) = node_addresses.get(id) {
                    table.set_integer("node_addresses", line, *addresses);
                }
            }
            if eks.cluster.as_ref().is_some_and(|cluster| cluster.subnets.contains(id)) {
                table.set_flag("control_plane", line, true);
            }
            for ((node_source, _), _) in self.assignments.iter().filter(|(_, assigned)| *assigned == id) {
                let (key, name) = node_source.scenario_key_and_name();
                table.append_to_text_list(key, line, name);
            }
            tables.push(table);
        }
        tables
    }

    /// Returns the number of IP addresses that the existing nodes hold in each subnet.
    ///
    /// The free address count that AWS reports already excludes these addresses. The simulation allocates them again
    /// when it starts, so it first adds this number back to the subnet's free addresses. A node whose pods are not in
    /// the input counts as having no pods, which underestimates the free addresses.
    fn node_address_counts(
        &self,
        network: &'n Network,
        eks: &EksResponses,
        parameters: &Parameters,
    ) -> SortedMap<&'n String, u64> {
        let mut addresses: SortedMap<&String, u64> = SortedMap::new();
        for (name, node) in &network.subnet_usage.nodes {
            let assigned = node
                .source
                .clone()
                .zip(node.zone.as_ref())
                .and_then(|assigned| self.assignments.get(&assigned).copied());
            let subnets =
                || self.subnet_ids.iter().copied().find(|id| node.is_in_subnet(&network.resources.subnets[*id]));
            if let Some(id) = assigned.or_else(subnets) {
                *addresses.entry(id).or_default() += network.subnet_usage.address_count_of_node(name, parameters);
            }
        }
        for (name, group) in &eks.node_groups {
            let node_source = NodeSource::NodeGroup(name.clone());
            let has_nodes = network.subnet_usage.nodes.values().any(|node| node.source.as_ref() == Some(&node_source));
            let instance_type = group.instance_types.iter().find_map(|name| catalogue::instance_type(name));
            let Some(instance_type) = instance_type.filter(|_| !has_nodes) else { continue };
            let subnets: Vec<&String> =
                self.assignments.iter().filter(|((other, _), _)| *other == node_source).map(|(_, id)| *id).collect();
            for id in &subnets {
                let nodes = group.min_desired_max[1].min(100_000) / subnets.len() as u64;
                *addresses.entry(id).or_default() +=
                    nodes * subnet_usage::node_address_count(instance_type, 0, parameters);
            }
        }
        addresses
    }

    fn report_unsupported_features(&self, network: &Network, parameters: &Parameters, diagnostics: &mut Diagnostics) {
        let resources = &network.resources;
        let mut route_tables = self.subnet_ids.iter().filter_map(|id| resources.route_table_of(id));
        if let Some((_, table)) = route_tables.find(|(_, table)| table.has_routes_to_other_networks) {
            diagnostics.add_unmodelled("routes to other private networks (see network.connected)", table.line);
        }
        if let Some(id) = self.subnet_ids.first().filter(|_| parameters.vpc_cni.custom_networking) {
            let text = "with custom networking, pods have their own subnets, but the simulation assigns pod IP addresses \
                 from the node subnets";
            diagnostics.warn(DiagnosticKind::Approximation, resources.subnets[*id].line, "subnets", text.to_owned());
        }
    }
}

/// Reports the node groups, NodePools and Fargate profiles that have several subnets in one zone. The report is a
/// warning if the default routes of those subnets differ.
fn report_multiple_subnets_per_zone(
    with_multiple: &SortedSet<(bool, String)>,
    network: &Network,
    diagnostics: &mut Diagnostics,
) {
    if with_multiple.is_empty() {
        return;
    }
    let names: SortedSet<&String> = with_multiple.iter().map(|(_, name)| name).collect();
    let text = format!(
        "{}: when a zone has several subnets, only the one with the most free IP addresses is used",
        join_names(names)
    );
    let line = network.resources.first_response_line.unwrap_or_default();
    match with_multiple.iter().any(|(routes_differ, _)| *routes_differ) {
        true => diagnostics.warn(
            DiagnosticKind::Approximation,
            line,
            "subnets",
            format!("{text}, although their default routes differ"),
        ),
        false => report_assumption(diagnostics, line, "subnets", text),
    }
}
