//! Combines the Node objects and the AWS CLI responses into scenario tables.

use super::eks::EksResponses;
use super::nodes::{Node, Nodes};
use super::{Cluster, node_groups, observed_nodes};
use crate::known::catalogue::{self, Region};
use crate::tables::diagnostics::{Diagnostics, Message};
use crate::tables::object_references::{Problem, Reference, ReferenceKind};
use crate::tables::table_builder::Table;
use crate::tables::tree::Line;
use sim_kernel::SortedSet;

/// Writes the cluster's tables to `scenario`. Returns the RDS databases and ElastiCache caches in the input, which
/// workloads may depend on, and the node groups and NodePools whose subnets do not work.
pub(super) fn write_cluster_tables(
    cluster: Cluster,
    scenario: &mut Table,
    diagnostics: &mut Diagnostics,
) -> (super::DependencyCandidates, Vec<Reference>) {
    let Cluster {
        mut eks,
        mut network,
        mut nodes,
        mut pools,
        fargate,
        dependencies,
        service_quotas,
        auto_scaling_groups,
        platform,
    } = cluster;
    auto_scaling_groups.add_to(&mut eks, &mut nodes, diagnostics);
    service_quotas.write(scenario);
    let vpc = network.select_vpc(&mut eks, diagnostics);
    node_groups::assign_nodes_to_self_managed_groups(&eks, &mut nodes);
    node_groups::assume_capacity_types(&eks, &mut nodes, diagnostics);
    let described = eks.cluster.as_ref();
    pools.auto_mode |= nodes.has_auto_mode_nodes || described.is_some_and(|cluster| cluster.auto_mode);
    let is_known =
        described.is_some() || !eks.node_groups.is_empty() || !nodes.by_name.is_empty() || !fargate.is_empty();
    let pool_members = pools.assign_nodes(&nodes, diagnostics);
    let mut observed = Vec::new();
    let line = first_source_line(&eks, &nodes);
    let zones = is_known.then(|| Zones::infer(&eks, &nodes, line, diagnostics));
    if let Some(zones) = &zones {
        let mut table = Table::new(line);
        write_basic_cluster_settings(&eks, &nodes, zones, line, &mut table);
        let (groups, mut members) = node_groups::node_group_tables(&eks, &nodes, pools.names(), zones, diagnostics);
        table.set_table_list("node_groups", line, groups);
        members.extend(pool_members);
        observed = observed_nodes::tables(&members, zones, &nodes.image_sizes);
        table.set_table_list("fargate_profiles", line, fargate.into_tables(diagnostics));
        eks.coredns.iter().for_each(|coredns| _ = table.set_subtable("coredns", coredns.clone()));
        scenario.set_subtable("cluster", table);
    }
    let mut network_table = network.to_scenario_table(&eks, zones.as_ref().map(|zones| &zones.names), diagnostics);
    platform.write_plugin(&mut network_table, diagnostics);
    scenario.set_subtable("network", network_table);
    let parameters = described.into_iter().flat_map(|cluster| cluster.model_parameters.clone());
    let parameters = parameters
        .chain(eks.vpc_cni.non_default_settings())
        .chain(eks.autoshift_setting())
        .chain(platform.dns_cache_setting(diagnostics));
    scenario.set_text_map("parameters", line, parameters);
    if let Some(cluster) = described {
        scenario.set_subtable("scoring_strategy", cluster.scoring_strategy.clone());
    }
    let without_subnets = network.node_pools_without_subnets(&eks, diagnostics);
    let problems = without_subnets.iter().map(|(pool, line)| (format!("NodePool {pool}"), *line, Problem::NoSubnets));
    let without_addresses = network.node_sources_without_public_addresses(&eks, diagnostics).into_iter();
    let references = problems
        .chain(without_addresses.map(|(name, line)| (name, line, Problem::NoPublicAddress)))
        .map(|(name, line, problem)| Reference::new(&name, line, ReferenceKind::Subnets, name.clone(), Some(problem)))
        .chain(network.route_references(&eks))
        .collect();
    pools.mark_pools_without_subnets(without_subnets);
    pools.write_tables(scenario, diagnostics);
    scenario.set_table_list("observed_nodes", line, observed);
    (dependencies.finish(vpc, diagnostics), references)
}

/// Returns the earliest source line among the `describe-cluster` response, the `describe-nodegroup` responses and the
/// Node objects.
fn first_source_line(eks: &EksResponses, nodes: &Nodes) -> Line {
    let groups = eks.node_groups.values().map(|group| group.line);
    let known = eks.cluster.iter().map(|cluster| cluster.line).chain(groups);
    known.chain(nodes.by_name.values().map(|node| node.line)).min().unwrap_or_default()
}

/// The cluster's Region and Availability Zones.
pub(super) struct Zones {
    region: Option<&'static Region>,
    /// The zones of the subnets and nodes; empty if no file names any.
    pub names: SortedSet<String>,
    /// The zones that have nodes but are not part of the scenario, such as Local Zones. Sorted by name.
    unsupported_zones: Vec<String>,
}

impl Zones {
    fn infer(eks: &EksResponses, nodes: &Nodes, line: Line, diagnostics: &mut Diagnostics) -> Zones {
        let mut assume =
            |text: String| diagnostics.applied_defaults.push(Message { line, subject: "cluster".to_owned(), text });
        let used = eks.subnets_in_use();
        let subnets = eks.subnets.iter().filter(|(id, _)| used.is_empty() || used.contains(id));
        let mut names: SortedSet<String> = subnets.map(|(_, subnet)| subnet.zone.clone()).collect();
        names.extend(nodes.zones().into_iter().cloned());
        names.extend(eks.node_groups.values().flat_map(|group| group.zones.clone()));
        let zone_region = names.first().and_then(|zone| catalogue::region_names().find(|name| zone.starts_with(name)));
        let named = eks.cluster.as_ref().and_then(|cluster| cluster.region.as_deref());
        let name = named.or(nodes.region.as_deref()).or(zone_region);
        let region = name.and_then(catalogue::region);
        if region.is_none() {
            let found =
                name.map_or("the input has no region".to_owned(), |name| format!("{name} is not an AWS region"));
            assume(format!("{found}, so eu-west-1 with three zones is assumed"));
            names.clear();
        }
        let local: Vec<String> =
            names.iter().filter(|name| region.is_some_and(|it| !it.has_zone(name))).cloned().collect();
        if !local.is_empty() {
            assume(format!(
                "the nodes in {} are simulated in zones of the region, because Local Zones are not imported",
                local.join(", ")
            ));
            names.retain(|name| !local.contains(name));
        }
        if names.is_empty() && !used.is_empty() && region.is_some() {
            assume(
                "the zones of the subnets are unknown, so the first three are assumed; add the output of aws ec2 \
                 describe-subnets"
                    .to_owned(),
            );
        }
        if let (1, Some(region)) = (names.len(), region) {
            let second = region.eligible_zones().into_iter().find(|zone| !names.contains(zone));
            let second = second.expect("a Region has at least two zones");
            assume(format!("the input has only one zone and EKS requires two, so {second} is assumed as the second"));
            names.insert(second);
        }
        let unsupported = nodes.zones().into_iter().filter(|zone| !names.contains(*zone)).cloned().collect();
        Zones { region, names, unsupported_zones: unsupported }
    }

    /// Returns the zone in which a node is simulated. If the scenario does not have the node's zone, all nodes of that
    /// zone move to the same substitute zone. Nodes without a zone are assigned round-robin by `index`.
    pub fn simulated_zone_of_node(&self, node: &Node, index: usize) -> String {
        let zone_index = match &node.zone {
            Some(zone) if self.names.contains(zone) => return zone.clone(),
            Some(zone) => self.unsupported_zones.iter().position(|unsupported| unsupported == zone).unwrap_or(index),
            None => index,
        };
        if let Some(zone) = self.names.iter().nth(zone_index % self.names.len().max(1)) {
            return zone.clone();
        }
        let region = self.region.or_else(|| catalogue::region("eu-west-1")).expect("the default region is known");
        let first: Vec<String> = region.eligible_zones().into_iter().take(3).collect();
        first[zone_index % first.len()].clone()
    }

    /// Returns those of `zones` that belong to the cluster.
    pub fn filter_to_cluster_zones<'z>(&self, zones: impl IntoIterator<Item = &'z String>) -> SortedSet<String> {
        zones.into_iter().filter(|zone| self.names.contains(*zone)).cloned().collect()
    }
}

fn write_basic_cluster_settings(eks: &EksResponses, nodes: &Nodes, zones: &Zones, line: Line, table: &mut Table) {
    let described = eks.cluster.as_ref();
    let line = described.map_or(line, |cluster| cluster.line);
    if let Some(name) = described.and_then(|cluster| cluster.name.as_ref()) {
        table.set_text("name", line, name);
    }
    if let Some(region) = zones.region {
        table.set_text("region", line, region.name);
    }
    let kubelet_version = || nodes.newest_kubelet_minor.map(|minor| format!("1.{minor}"));
    let group_version = || eks.node_groups.values().filter_map(|group| group.version.clone()).max();
    if let Some(version) =
        described.and_then(|cluster| cluster.version.clone()).or_else(kubelet_version).or_else(group_version)
    {
        table.set_text("version", line, version);
    }
    table.set_text_list("zones", line, zones.names.iter().cloned());
    if described.is_some_and(|cluster| cluster.zonal_shift) {
        table.set_flag("zonal_shift", line, true);
    }
}
