//! Tells where the pods, instances and databases of a run are, and which nodes a fault would hit.

use super::Run;
use crate::engine::cluster::node::Instance;
use crate::ids::NodeId;
use crate::model::Model;
use crate::plan::{Offering, ZoneId};
use crate::spec::ServingPod;

/// Returns the pods that serve now, in the order of their IDs.
pub fn serving_pods(run: &Run) -> Vec<ServingPod> {
    run.world().cluster.serving_pods(&run.world().model)
}

/// Returns the index of the node group or NodePool of each instance that exists now, and what was bought.
pub fn instances(run: &Run) -> impl Iterator<Item = (usize, &Offering)> {
    existing_instances(run).map(|node| (node.group.index(), run.world().model.cluster.offering(node.offering)))
}

/// Returns the zone of each instance that exists now.
pub fn instance_zones(run: &Run) -> impl Iterator<Item = ZoneId> {
    existing_instances(run).map(|node| node.zone)
}

fn existing_instances(run: &Run) -> impl Iterator<Item = &crate::engine::cluster::node::Node> {
    let cluster = &run.world().cluster;
    let nodes = (0..).map(NodeId).zip(&cluster.nodes);
    nodes
        .filter(|(id, node)| node.instance() != Instance::Terminated && !cluster.is_micro_vm(*id))
        .map(|(_, node)| node)
}

/// Returns the zone of each dependency's primary, if that is one of the cluster's.
pub fn primary_zones(run: &Run) -> Vec<Option<ZoneId>> {
    run.world().dependencies.iter().map(|it| it.state.primary_zone()).collect()
}

/// Returns the IDs of the nodes that the faults of `model` would select if they began now. It may differ from the run's
/// model only in the zone of its faults.
pub fn nodes_hit_by(run: &Run, model: &Model) -> Vec<u32> {
    run.world().fault_target_selector().nodes_hit_by(model).into_iter().map(|node| node.0).collect()
}
