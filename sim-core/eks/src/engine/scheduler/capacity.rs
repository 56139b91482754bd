//! Pod requests and the free capacity of new nodes, computed statically with the scheduler's filters.

use super::unschedulable::NodeGroupTemplates;
use crate::engine::controllers::volumes::Volumes;
use crate::ids::WorkloadId;
use crate::model::Model;
use crate::plan::ZoneId;
use crate::spec::Spec;

/// The free capacity of a new node in each node group and zone, and the workloads whose pods fit on such a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Capacity {
    /// One entry for each zone of each node group and NodePool, in plan order.
    pub nodes: Vec<NodeKind>,
    /// One entry for each of [`crate::Plan::deployments`].
    pub pods: Vec<PodKind>,
}

/// The capacity of a new node of one node group in one zone.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct NodeKind {
    /// The node group's index in [`crate::plan::Cluster::node_groups`].
    pub group: usize,
    /// The zone of the new node.
    pub zone: ZoneId,
    /// The CPU in millicores, memory in MiB, GPUs and pod capacity that the DaemonSet pods leave free. If the group has
    /// several instance types, each value is the maximum over those types.
    pub free: [i64; 4],
}

/// The resource requests and placement constraints of one workload's pods.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct PodKind {
    /// The number of replicas that the ResourceQuotas admit.
    pub replicas: u32,
    /// The requests of one pod: CPU in millicores, memory in MiB, GPUs, and 1 for the node's pod limit.
    pub needs: [i64; 4],
    /// The ascending indices into [`Capacity::nodes`] of the nodes that can run one of these pods when they are empty.
    pub fits: Vec<usize>,
    /// Whether required anti-affinity or a host port allows only one pod per node.
    pub is_alone: bool,
    /// Whether the pods mount zonal volumes, and so cannot move to another zone.
    pub has_volume: bool,
}

impl Capacity {
    /// Computes the capacity of one new node for each node group and zone. The number of nodes in a group is ignored.
    pub fn of(model: &Model) -> Capacity {
        let groups = NodeGroupTemplates::from_model(model);
        let volumes = Volumes::from_model(model);
        let (mut nodes, mut empty_nodes) = (Vec::new(), Vec::new());
        for (group, (node_group, empty)) in model.cluster.node_groups.iter().zip(&groups.nodes_by_group).enumerate() {
            for &zone in &node_group.zones {
                let in_zone: Vec<_> = empty.iter().filter(|node| node.zone == zone).cloned().collect();
                let free = std::array::from_fn(|kind| in_zone.iter().map(|node| node.free[kind]).fold(0, i64::max));
                nodes.push(NodeKind { group, zone, free });
                empty_nodes.push(in_zone);
            }
        }
        let pod_kind = |(index, replicas): (usize, u32)| {
            let workload = WorkloadId(index as u32);
            let volume_zone = volumes.known_zone_for_new_pod(workload, None);
            let fits_pod = |kind: &usize| {
                volume_zone.is_none_or(|zone| zone == nodes[*kind].zone)
                    && groups.placement.fits_any_empty_node(workload, &empty_nodes[*kind])
            };
            let spec = Spec::of(model).workload(index);
            PodKind {
                replicas,
                needs: groups.placement.requests_of(workload),
                fits: (0..nodes.len()).filter(fits_pod).collect(),
                is_alone: !spec.host_ports().is_empty() || groups.placement.has_self_anti_affinity(workload),
                has_volume: spec.has_zonal_volume(),
            }
        };
        let pods = model.replicas_within_quotas().into_iter().enumerate().map(pod_kind).collect();
        Capacity { nodes, pods }
    }
}
