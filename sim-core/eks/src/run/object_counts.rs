//! Counts the nodes and pods in a run's current state. Tests use the counts to check invariants.

use crate::engine::cluster::node::Instance;
use crate::engine::cluster::pod::PodObjectState;
use crate::engine::world::World;
use crate::ids::NodeId;
use crate::run::Run;

/// A snapshot of the node and pod counts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObjectCounts {
    /// Instance counts by node group: minimum, desired, maximum and current.
    pub groups: Vec<[u32; 4]>,
    /// Nodes whose pods exceed the allocatable resources or the pod limit.
    pub overfull: Vec<NodeId>,
    /// The total number of pods created.
    pub created: usize,
    /// The numbers of pending, bound and finished pods.
    pub living: [usize; 3],
    /// The number of deleted pods. The engine counts deletions separately, so tests can check that `created` equals
    /// this number plus the sum of `living`.
    pub deleted: usize,
}

impl Run {
    /// Returns the current numbers of instances and pods, for checking invariants.
    pub fn books(&self) -> ObjectCounts {
        let world = self.world();
        let cluster = &world.cluster;
        let count_pods =
            |object: &[PodObjectState]| cluster.pods.iter().filter(|pod| object.contains(&pod.object())).count();
        let groups = world.ec2.node_groups().iter();
        ObjectCounts {
            groups: groups
                .map(|group| [group.min(), group.desired_size(), group.max(), group.instance_count()])
                .collect(),
            overfull: (0..)
                .map(NodeId)
                .take(cluster.nodes.len())
                .filter(|node| exceeds_node_capacity(world, *node))
                .collect(),
            created: cluster.pods.len(),
            living: [
                count_pods(&[PodObjectState::Pending]),
                count_pods(&[PodObjectState::Bound, PodObjectState::Terminating]),
                count_pods(&[PodObjectState::Finished]),
            ],
            deleted: cluster.removed_pod_count(),
        }
    }
}

/// Whether a node's pods exceed its allocatable resources or its pod limit.
fn exceeds_node_capacity(world: &World, node: NodeId) -> bool {
    let state = &world.cluster.nodes[node.index()];
    let Some(offering) = world.model.cluster.find_offering(state.offering) else {
        return state.pods().len() > 1; // a Fargate micro-VM is sized for its single pod
    };
    let mut used = [0; 4];
    for pod in state.pods().iter().map(|pod| &world.cluster.pods[pod.index()]) {
        if !matches!(pod.object(), PodObjectState::Finished | PodObjectState::Gone) {
            let requests = world.scheduler.cache().requests_of(pod.deployment);
            used.iter_mut().zip(requests).for_each(|(used, request)| *used += request);
        }
    }
    let allocatable = [offering.allocatable.milli_cpu, offering.allocatable.memory_mib, u64::from(offering.gpus)];
    let capacity = |kind: usize| i64::try_from(allocatable[kind]).unwrap_or(i64::MAX);
    let is_full = (0..3).any(|kind| used[kind] > capacity(kind)) || used[3] > i64::from(offering.max_pods);
    state.instance() != Instance::Terminated && is_full
}
