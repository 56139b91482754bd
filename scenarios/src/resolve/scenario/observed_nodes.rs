//! Reads `observed_nodes`: the nodes that were imported from a dump of the real cluster. A run starts with these nodes.
//!
//! A node is dropped if it conflicts with the settings of its node group or NodePool. This lets `--set` and scenario
//! variants change an imported cluster, for example its instance types.

use super::cluster::{read_taints, string_map_of};
use super::node_pools;
use crate::known::catalogue;
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::{did_you_mean, quoted};
use crate::text::quantity::parse_milli_units;
use crate::text::typed_quantity::{kubernetes_cpu, kubernetes_memory};
use sim_eks::objects::{Diagnostic, DiagnosticKind, Node};
use sim_eks::plan::{Cluster, NodeGroup, Offering};
use sim_eks::quantity::{Resources, counted};
use sim_kernel::{CompactSort, SortedMap, SortedSet};

const SCALED_IN: &str = "the group's desired size is smaller";

/// Reads `observed_nodes`. Every returned node has a zone, instance type and capacity type that its group can launch.
pub(super) fn resolve(
    file: &Fields,
    cluster: &mut Cluster,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) -> Vec<Node> {
    if file.flag("created") == Some(&true) {
        return Vec::new();
    }
    let mut by_group: SortedMap<String, Vec<Node>> = SortedMap::new();
    let mut dropped: SortedMap<(String, &str), usize> = SortedMap::new();
    let mut names = SortedSet::new();
    for fields in file.tables("observed_nodes").into_iter().flatten() {
        let (Some(mut node), Some(node_names)) = (read_node(fields, errors), fields.texts("names")) else { continue };
        if let Err(reason) = match_node_to_group(&mut node, (file, fields), cluster, errors) {
            *dropped.entry((node.group, reason)).or_default() += node_names.len();
            continue;
        }
        for name in node_names {
            if !names.insert(&name.text) {
                errors.add(name.line, fields.key_path("names"), format!("duplicate node {}", quoted(&name.text)));
            }
            node.name.clone_from(&name.text);
            by_group.entry(node.group.clone()).or_default().push(node.clone());
        }
    }
    for group in cluster.node_groups.iter_mut().filter(|group| group.pool.is_none()) {
        if let Some(nodes) = by_group.get_mut(&group.name).filter(|nodes| nodes.len() > group.desired as usize) {
            dropped.insert((group.name.clone(), SCALED_IN), nodes.len() - group.desired as usize);
            scale_in(nodes, group.desired as usize);
        }
    }
    let is_what_if = errors.is_from_eksctl(file.line_of("cluster")) && !file.has("observed_cluster");
    for ((name, reason), count) in dropped {
        let is_group = cluster.node_groups.iter().any(|group| group.name == name && group.pool.is_none());
        let kind = if is_group && (!is_what_if || reason == SCALED_IN) {
            DiagnosticKind::AppliedDefault
        } else {
            DiagnosticKind::Drift
        };
        let text = format!("ignored {} of {name} because {reason}. Their pods are rescheduled", counted(count, "node"));
        notes.push(Diagnostic::new(kind, "", "observed_nodes", text));
    }
    by_group.into_values().flatten().collect()
}

/// Reads the node properties in an `[[observed_nodes]]` table. The caller fills in the name, because one table can
/// describe several nodes.
fn read_node(fields: &Fields, errors: &mut Errors) -> Option<Node> {
    let instance_type = fields.text("instance_type")?;
    if catalogue::instance_type(instance_type).is_none() {
        let hint = did_you_mean(instance_type, catalogue::instance_type_names());
        let problem = format!("unknown EC2 instance type {}{hint}", quoted(instance_type));
        errors.add(fields.line_of("instance_type"), fields.key_path("instance_type"), problem);
        return None;
    }
    let mut node = Node::default();
    node.source = errors.format_position(fields.line);
    node.group.clone_from(fields.text("group")?);
    node.zone.clone_from(fields.text("zone")?);
    node.instance_type.clone_from(instance_type);
    node.spot = *fields.flag("spot")?;
    node.labels = string_map_of(fields, "labels");
    node.taints = read_taints(fields, errors)?;
    node.unschedulable = *fields.flag("unschedulable")?;
    node.not_ready = *fields.flag("not_ready")?;
    node.do_not_disrupt = *fields.flag("do_not_disrupt")?;
    node.scale_down_disabled = *fields.flag("scale_down_disabled")?;
    Some(node)
}

/// Matches an imported node to a zone and an offering of its node group or NodePool. If the group could not have
/// launched the node, the error gives the reason.
fn match_node_to_group(
    node: &mut Node,
    (file, fields): (&Fields, &Fields),
    cluster: &mut Cluster,
    errors: &mut Errors,
) -> Result<(), &'static str> {
    let zone = cluster.zone(&node.zone);
    let group = cluster.node_groups.iter_mut().find(|group| group.name == node.group);
    let group = group.ok_or("the cluster has no node group or NodePool with that name")?;
    let zone = zone.filter(|zone| group.zones.contains(zone)).ok_or("the group does not use their zone")?;
    node.zone.clone_from(&cluster.zones[zone.index()].name);
    let matches_node = |offering: &Offering| offering.instance_type == node.instance_type && offering.spot == node.spot;
    let index = match group.offerings.iter().position(matches_node) {
        Some(index) => index,
        None => add_offering_to_node_pool(node, group, file, errors)
            .ok_or("the group does not launch their instance type or capacity type")?,
    };
    node.taints.retain(|taint| !group.taints.contains(taint));
    let pods = read_allocatable(fields, node, group.offerings[index].allocatable, errors);
    if let Some(pods) = pods.filter(|_| !group.max_pods_given) {
        let same_type = group.offerings.iter_mut().filter(|offering| offering.instance_type == node.instance_type);
        same_type.for_each(|offering| offering.max_pods = pods);
    }
    Ok(())
}

/// Adds the offering (instance type and capacity type) of an imported node to the node's NodePool, and returns the
/// index of the offering.
///
/// The NodePool's list can lack an offering that its requirements allow, for example because the price is unknown.
/// Returns `None` if the requirements exclude the offering, or if `group` is not a NodePool.
fn add_offering_to_node_pool(node: &Node, group: &mut NodeGroup, file: &Fields, errors: &mut Errors) -> Option<usize> {
    group.pool.as_ref()?;
    let known = catalogue::instance_type(&node.instance_type)?;
    let offering = known.offering(known.max_pods, node.spot);
    // If a node's real instance type is not in the catalogue, the importer substitutes a known type. That substitute
    // need not meet the NodePool's requirements.
    let is_substitute = node.labels.contains_key("node.kubernetes.io/instance-type");
    if !is_substitute && !node_pools::allows_offering(file, &group.name, &offering, errors) {
        return None;
    }
    group.offerings.push(offering);
    Some(group.offerings.len() - 1)
}

/// Reads `allocatable` into the node, and returns its allocatable pod count.
fn read_allocatable(fields: &Fields, node: &mut Node, default: Resources, errors: &mut Errors) -> Option<u32> {
    let (mut observed, mut pods) = (default, None);
    for leaf in fields.leaves("allocatable").into_iter().flatten() {
        let text = if leaf.path == "cpu" { kubernetes_cpu(&leaf.text) } else { kubernetes_memory(&leaf.text) };
        let Some((thousandths, _)) = parse_milli_units(&text) else {
            let problem = format!("expected a quantity such as 1930m or 7Gi, found {}", quoted(&leaf.text));
            errors.add(leaf.line, format!("{}.{}", fields.key_path("allocatable"), leaf.path), problem);
            continue;
        };
        let in_units_of = |unit: u128, max: u64| (thousandths / unit).min(u128::from(max)) as u64;
        match leaf.path.as_str() {
            "cpu" => observed.milli_cpu = in_units_of(1, u32::MAX.into()),
            "memory" => observed.memory_mib = in_units_of(1_000 << 20, u32::MAX.into()),
            "pods" => pods = Some(in_units_of(1_000, u32::MAX.into()) as u32),
            _ => _ = node.other_allocatable.insert(leaf.path.clone(), in_units_of(1_000, u64::MAX >> 1)),
        }
    }
    node.allocatable = (observed != default).then_some(observed);
    pods
}

/// Removes nodes until `count` remain. Like an Auto Scaling group, this function always removes a node from the zone
/// with the most nodes.
fn scale_in(nodes: &mut Vec<Node>, count: usize) {
    let mut in_zone: SortedMap<String, usize> = SortedMap::new();
    let rank = |node: Node| {
        let rank = in_zone.entry(node.zone.clone()).or_default();
        *rank += 1;
        (*rank, node)
    };
    let mut ranked: Vec<(usize, Node)> = nodes.drain(..).map(rank).collect();
    ranked.compact_sort_by_key(|(rank, _)| *rank);
    nodes.extend(ranked.into_iter().take(count).map(|(_, node)| node));
}
