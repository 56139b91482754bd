//! Hypothetical changes to the scheduler's cache. The node autoscalers use these changes to test their decisions.
//!
//! Copying the cache for each scheduling simulation would cost more than the simulation. A simulation therefore changes
//! the cache itself and records each change in a journal, like `Fork` and `Revert` of the Cluster Autoscaler's
//! `ClusterSnapshot`. The changes are reverted before the next event is handled.

use super::{Placement, PodKey, ResourceAmounts, SystemTaints, resource_amounts};
use crate::ids::{NodeId, OfferingId, WorkloadId};
use crate::plan::{Offering, ZoneId};

/// One simulated change, with the data that is needed to undo it.
#[derive(Clone, Copy, Debug)]
pub(super) enum SimulatedChange {
    PodCount { pod: PodKey, node: NodeId, added: i32 },
    NodeExistence { node: NodeId, existed: bool },
    Taints { node: NodeId, before: SystemTaints },
    NewNode,
}

/// A state of the cache that `Placement::revert` can return to.
#[derive(Clone, Copy, Debug)]
#[must_use]
pub struct Checkpoint(usize);

impl Placement {
    /// Returns a checkpoint of the cache's current state, for [`Self::revert`].
    pub(crate) fn checkpoint(&self) -> Checkpoint {
        Checkpoint(self.journal.len())
    }

    /// Undoes all simulated changes since a checkpoint.
    pub(crate) fn revert(&mut self, checkpoint: Checkpoint) {
        while self.journal.len() > checkpoint.0 {
            match self.journal.pop().expect("the journal is not empty") {
                SimulatedChange::PodCount { pod, node, added } => self.assume(pod, node, -added),
                SimulatedChange::NodeExistence { node, existed } => _ = self.set_exists(node, existed),
                SimulatedChange::Taints { node, before } => self.nodes[node.index()].taints = before,
                SimulatedChange::NewNode => _ = self.pop_node(),
            }
        }
    }

    /// Simulates binding a pod to a node.
    pub(crate) fn simulate_binding(&mut self, pod: PodKey, node: NodeId) {
        self.simulate_pod_count_change(pod, node, 1);
    }

    /// Simulates evicting an active pod from its node.
    pub(crate) fn simulate_eviction(&mut self, pod: PodKey, node: NodeId) {
        self.simulate_pod_count_change(pod, node, -1);
    }

    fn simulate_pod_count_change(&mut self, pod: PodKey, node: NodeId, added: i32) {
        self.assume(pod, node, added);
        self.journal.push(SimulatedChange::PodCount { pod, node, added });
    }

    /// Simulates deleting a Node. Topology spread and pod affinity then ignore the node's pods.
    pub(crate) fn simulate_node_deletion(&mut self, node: NodeId) {
        self.simulate_node_existence(node, false);
    }

    /// Simulates cordoning a node. No pod can be placed on the node, but topology spread still takes the node into
    /// account.
    pub(crate) fn simulate_cordon(&mut self, node: NodeId) {
        self.simulate_taints(node, SystemTaints::CORDONED);
    }

    /// Simulates that a starting node is Ready. Also binds a pod of each DaemonSet that may run there and for which
    /// `is_missing` returns true.
    pub(crate) fn simulate_node_ready(&mut self, node: NodeId, is_missing: impl Fn(WorkloadId) -> bool) {
        self.simulate_node_existence(node, true);
        self.simulate_taints(node, SystemTaints::default());
        for index in 0..self.daemon_set_ids.len() {
            let set = self.daemon_set_ids[index];
            if self.class_allows(&self.templates[set.index()], self.nodes[node.index()].class) && is_missing(set) {
                self.simulate_binding(self.newest_pod_key(set), node);
            }
        }
    }

    /// Simulates a new Ready node with its DaemonSet pods. The returned id is valid only until this change is reverted.
    pub(crate) fn simulate_launch(&mut self, id: OfferingId, offering: &Offering, zone: ZoneId) -> NodeId {
        let capacity = resource_amounts(offering.allocatable, offering.gpus, offering.max_pods);
        self.simulate_launch_of_class(self.classes.class_of_new_node(id, zone), zone, capacity)
    }

    /// Like [`Self::simulate_launch`], but adds the template node that the Cluster Autoscaler builds from a group's
    /// tags. Returns `None` if the group has no such template.
    pub(crate) fn simulate_tag_template_launch(
        &mut self,
        group: usize,
        offering: &Offering,
        zone: ZoneId,
    ) -> Option<NodeId> {
        let capacity = resource_amounts(offering.allocatable, offering.gpus, offering.max_pods);
        Some(self.simulate_launch_of_class(self.classes.tag_template_classes[group]?, zone, capacity))
    }

    /// Like [`Self::simulate_launch`], but takes the node's labels and taints from `class`.
    pub(super) fn simulate_launch_of_class(&mut self, class: u32, zone: ZoneId, capacity: ResourceAmounts) -> NodeId {
        let node = NodeId(self.nodes.len() as u32);
        self.add_node(class, zone, capacity);
        self.journal.push(SimulatedChange::NewNode);
        self.simulate_node_ready(node, |_| true);
        node
    }

    fn simulate_node_existence(&mut self, node: NodeId, exists: bool) {
        if self.set_exists(node, exists) {
            self.journal.push(SimulatedChange::NodeExistence { node, existed: !exists });
        }
    }

    fn simulate_taints(&mut self, node: NodeId, taints: SystemTaints) {
        let before = std::mem::replace(&mut self.nodes[node.index()].taints, taints);
        self.journal.push(SimulatedChange::Taints { node, before });
    }
}
