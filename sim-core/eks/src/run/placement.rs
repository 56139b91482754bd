//! Lists the serving pods of a run with their current nodes and zones, and its instances.

use super::Run;
use crate::engine::cluster::node::Instance;
use crate::ids::{NodeId, PodId};
use crate::plan::ZoneId;

/// A serving pod of a Deployment or StatefulSet, and its node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ServingPod {
    /// The index of the workload.
    pub workload: usize,
    /// The ID of the node.
    pub node: u32,
    /// The zone of the node.
    pub zone: ZoneId,
    /// The index of the node's group or NodePool; `None` on Fargate.
    pub node_group: Option<usize>,
    /// Whether the node is a Spot Instance.
    pub is_on_spot: bool,
}

/// Returns the pods that serve now, in the order of their IDs.
pub fn serving_pods(run: &Run) -> Vec<ServingPod> {
    serving_pods_with_ordinals(run).into_iter().map(|(pod, _)| pod).collect()
}

/// Like [`serving_pods`], with each pod's ordinal in its StatefulSet, or its number in its Deployment.
pub fn serving_pods_with_ordinals(run: &Run) -> Vec<(ServingPod, u32)> {
    let world = run.world();
    let serving = (0..)
        .map(PodId)
        .zip(world.cluster.pods.iter())
        .filter(|(_, pod)| pod.is_service_endpoint() && pod.endpoint_status().serving);
    serving
        .filter_map(|(pod_id, pod)| {
            let id = pod.node?;
            let (node, is_instance) = (&world.cluster.nodes[id.index()], !world.cluster.is_micro_vm(id));
            let serving = ServingPod {
                workload: pod.deployment.index(),
                node: id.0,
                zone: node.zone,
                node_group: is_instance.then(|| node.group.index()),
                is_on_spot: is_instance && world.model.cluster.offering(node.offering).spot,
            };
            Some((serving, world.cluster.ordinal_of(pod_id).unwrap_or(pod.number())))
        })
        .collect()
}

/// Returns the index of the node group or NodePool of each instance that exists now, and what was bought.
pub fn instances(run: &Run) -> impl Iterator<Item = (usize, &crate::plan::Offering)> {
    let world = run.world();
    let nodes = (0..).map(NodeId).zip(&world.cluster.nodes);
    nodes
        .filter(|(id, node)| node.instance() != Instance::Terminated && !world.cluster.is_micro_vm(*id))
        .map(|(_, node)| (node.group.index(), world.model.cluster.offering(node.offering)))
}
