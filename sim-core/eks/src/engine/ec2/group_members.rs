//! Queries on the instances of a node group: which are in service, which to remove, and how many are unhealthy.

use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::{Instance, Node, Ready};
use crate::engine::ec2::state::Ec2;
use crate::ids::{GroupId, NodeId};
use crate::model::Model;
use crate::plan::ZoneId;

/// Returns whether an instance counts toward its group's size: it is neither terminated nor being removed.
pub(super) fn is_in_service(node: &Node) -> bool {
    node.instance() != Instance::Terminated && !node.is_cordoned()
}

/// Chooses the instance that a group removes to scale in.
pub(super) fn choose_instance_to_remove(model: &Model, cluster: &ClusterState, ec2: &Ec2, group: GroupId) -> NodeId {
    let is_member = |node: &Node| node.group == group && is_in_service(node);
    let (zone, spot) = choose_zone_and_capacity_type_to_shrink(model, cluster, ec2, group, is_member);
    let is_match = |node: &Node| {
        let has_capacity_type = || spot.is_none_or(|spot| model.cluster.offering(node.offering).spot == spot);
        node.zone == zone && is_member(node) && has_capacity_type()
    };
    let index = cluster.nodes.iter().position(is_match).expect("the zone with the most instances has one");
    NodeId(index as u32)
}

/// Chooses the zone in which a group removes an instance. For a group with a mixed instances policy, the second value
/// is `Some(true)` to remove a Spot Instance and `Some(false)` to remove an On-Demand Instance. Keeping the configured
/// fraction of On-Demand Instances takes precedence over balancing the zones.
fn choose_zone_and_capacity_type_to_shrink(
    model: &Model,
    cluster: &ClusterState,
    ec2: &Ec2,
    group: GroupId,
    is_member: impl Fn(&Node) -> bool,
) -> (ZoneId, Option<bool>) {
    let balanced = || (ec2.node_groups[group.index()].zone_to_shrink(), None);
    let config = &model.cluster.node_groups[group.index()];
    let Some(mix) = config.mix else { return balanced() };
    let is_spot = |node: &Node| model.cluster.offering(node.offering).spot;
    let instances: Vec<&Node> = cluster.nodes.iter().filter(|node| is_member(node)).collect();
    let on_demand = instances.iter().filter(|node| !is_spot(node)).count();
    let removes_spot = on_demand <= mix.on_demand_of(instances.len().saturating_sub(1) as u32) as usize;
    let count =
        |zone: &ZoneId| instances.iter().filter(|node| node.zone == *zone && is_spot(node) == removes_spot).count();
    let fullest = config.zones.iter().copied().rev().max_by_key(count).filter(|zone| count(zone) > 0);
    fullest.map_or_else(balanced, |zone| (zone, Some(removes_spot)))
}

/// Returns whether a group has too many NotReady nodes for node auto repair. EKS then suspends repairs, because
/// replacing nodes is unlikely to fix such a widespread failure.
pub(super) fn has_too_many_unhealthy_nodes_to_repair(model: &Model, cluster: &ClusterState, group: GroupId) -> bool {
    let parameters = &model.parameters.node_group;
    let is_member = |node: &&Node| node.group == group && node.ready().is_some() && !node.is_cordoned();
    let nodes = || cluster.nodes.iter().filter(is_member);
    let (all, unhealthy) = (nodes().count(), nodes().filter(|node| node.ready() != Some(Ready::True)).count());
    all as u64 > parameters.repair_small_group && unhealthy as f64 > all as f64 * parameters.repair_unhealthy_max
}
