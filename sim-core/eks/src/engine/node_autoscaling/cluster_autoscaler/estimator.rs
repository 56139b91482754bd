//! The bin-packing estimator, which computes how many new nodes a group needs for the unschedulable pods.
//!
//! Copies of the group's template node are added to the simulated cluster. Pods are placed on the copies one by one,
//! largest first.
//!
//! Source: `kubernetes-sigs/cluster-autoscaler pkg/estimator/binpacking_estimator.go`.

use crate::engine::node_autoscaling::cluster_autoscaler::node_groups::TemplateNode;
use crate::engine::node_autoscaling::simulation::{ClusterSnapshot, EquivalentPods};
use crate::engine::scheduler::framework::{FirstFitCursor, NodeList};
use crate::ids::NodeId;
use sim_kernel::CompactSort;

/// The estimated result of scaling up one node group.
#[derive(Clone, Debug)]
pub(crate) struct ScaleUpEstimate {
    /// The group's template node.
    pub(super) template: TemplateNode,
    /// The number of new nodes that get a pod.
    pub(super) node_count: u32,
    /// The pods that fit on the new nodes.
    pub(super) pods: Vec<EquivalentPods>,
}

/// Adds a copy of a template node to the snapshot, and returns the copy's ID.
pub(super) fn add_template_node(snapshot: &mut ClusterSnapshot<'_>, template: TemplateNode) -> NodeId {
    let offering = snapshot.model().cluster.offering(template.offering);
    let placement = snapshot.placement_mut();
    if !template.is_copy_of_real_node
        && let Some(node) = placement.simulate_tag_template_launch(template.group.index(), offering, template.zone)
    {
        return node;
    }
    placement.simulate_launch(template.offering, offering, template.zone)
}

/// Returns the groups of equivalent pods that can be scheduled on a new copy of `template` (upstream:
/// `SchedulablePodGroups`).
pub(super) fn pods_fitting_template(
    snapshot: &mut ClusterSnapshot<'_>,
    template: TemplateNode,
    pods: &[EquivalentPods],
) -> Vec<EquivalentPods> {
    snapshot.simulate_and_revert(|snapshot| {
        let node = add_template_node(snapshot, template);
        let placement = snapshot.placement_mut();
        pods.iter().copied().filter(|pods| placement.passes_filters(pods.key, pods.volume_zone, node)).collect()
    })
}

/// Estimates how many copies of `template` the pods need, up to `max_nodes`. Returns `None` if no pod would fit.
pub(super) fn estimate_scale_up(
    snapshot: &mut ClusterSnapshot<'_>,
    template: TemplateNode,
    mut pods: Vec<EquivalentPods>,
    max_nodes: u32,
) -> Option<ScaleUpEstimate> {
    let allocatable = snapshot.model().cluster.offering(template.offering).allocatable;
    let placement = snapshot.placement_mut();
    // Sort the pods by size, largest first, like upstream's `DecreasingPodOrderer`.
    let size = |pods: &EquivalentPods| {
        let [milli_cpu, memory_mib, ..] = placement.requests_of(pods.key.workload);
        milli_cpu as f64 / allocatable.milli_cpu.max(1) as f64
            + memory_mib as f64 / allocatable.memory_mib.max(1) as f64
    };
    pods.compact_sort_by(|a, b| size(b).total_cmp(&size(a)));
    let node_count = snapshot.simulate_and_revert(|snapshot| {
        let mut packer = BinPacker { template, max_nodes, nodes: NodeList::default(), used_nodes: 0, empty_node: None };
        for equivalent in &mut pods {
            let mut cursor = FirstFitCursor::default();
            let mut placed = 0;
            while placed < equivalent.count && packer.place_pod(snapshot, equivalent, &mut cursor) {
                placed += 1;
            }
            equivalent.count = placed;
        }
        packer.used_nodes
    });
    (node_count > 0).then_some(ScaleUpEstimate { template, node_count, pods })
}

/// The simulated new nodes onto which the estimator packs pods.
struct BinPacker {
    template: TemplateNode,
    max_nodes: u32,
    nodes: NodeList,
    /// The number of nodes with a pod.
    used_nodes: u32,
    /// The most recently added node, if it has no pod yet.
    empty_node: Option<NodeId>,
}

impl BinPacker {
    /// Places one pod, adding a new node if necessary. Returns whether the pod was placed.
    fn place_pod(
        &mut self,
        snapshot: &mut ClusterSnapshot<'_>,
        pods: &EquivalentPods,
        cursor: &mut FirstFitCursor,
    ) -> bool {
        loop {
            if let Some(node) = snapshot.placement_mut().first_fit(pods.key, pods.volume_zone, &self.nodes, cursor) {
                snapshot.placement_mut().simulate_binding(pods.key, node);
                if self.empty_node == Some(node) {
                    self.empty_node = None;
                    self.used_nodes += 1;
                }
                return true;
            }
            // If the pod does not fit on an empty node, a second empty node will not help. This happens, for example,
            // when the zone has reached `maxSkew`.
            if self.empty_node.is_some() || self.used_nodes == self.max_nodes {
                return false;
            }
            let node = add_template_node(snapshot, self.template);
            self.nodes.push(snapshot.placement_mut(), node);
            self.empty_node = Some(node);
        }
    }
}
