//! A hypothetical cluster that exists only in the scheduler's cache. The `size` command uses it to compute how many
//! nodes the pods need.

use super::simulation::Checkpoint;
use super::{FirstFitCursor, NodeList, Placement};
use crate::engine::scheduler::capacity::Capacity;
use crate::engine::scheduler::preemption::covers;
use crate::ids::{NodeId, WorkloadId};
use crate::model::Model;
use crate::plan::ZoneId;

/// Hypothetical nodes, on which pods are placed one by one with the scheduler's filters.
///
/// The pods' requests and the nodes' free resources come from a [`Capacity`], which the caller may have adjusted.
#[derive(Clone, Debug)]
pub struct Packing<'m> {
    model: &'m Model,
    capacity: &'m Capacity,
    placement: Placement,
    /// The index in [`Capacity::nodes`] of each node.
    node_kinds: Vec<usize>,
    /// For each entry of [`Capacity::nodes`], the class (labels and taints) of each matching node in the cluster dump.
    observed_classes: Vec<Vec<Option<u32>>>,
}

impl<'m> Packing<'m> {
    /// Creates a cluster without nodes.
    pub fn new(model: &'m Model, capacity: &'m Capacity) -> Self {
        let mut placement = Placement::from_model(model);
        for (template, pods) in placement.templates.iter_mut().zip(&capacity.pods) {
            template.requests = pods.needs;
        }
        let mut observed_classes = vec![Vec::new(); capacity.nodes.len()];
        for (index, node) in model.objects.nodes.iter().enumerate() {
            let Some((group, _, zone)) = model.locate_observed_node(node) else { continue };
            if let Some(kind) = capacity.nodes.iter().position(|it| (it.group, it.zone) == (group.index(), zone)) {
                observed_classes[kind].push(placement.classes.class_of_observed_node(index));
            }
        }
        Packing { model, capacity, placement, node_kinds: Vec::new(), observed_classes }
    }

    /// Returns the number of nodes.
    pub fn nodes(&self) -> usize {
        self.node_kinds.len()
    }

    /// Adds a node group's `number`th node, counting from 0, unless the node would be in `failed_zone`. Nodes are
    /// assigned to the group's zones in round-robin order. The first nodes in each zone get the labels of that zone's
    /// nodes in the cluster dump.
    pub fn add_node(&mut self, group: usize, number: u32, failed_zone: Option<ZoneId>) {
        let cluster = &self.model.cluster;
        let zones = cluster.node_groups[group].zones.len();
        let kind = self.capacity.nodes.partition_point(|node| node.group < group) + number as usize % zones;
        let (zone, free) = (self.capacity.nodes[kind].zone, self.capacity.nodes[kind].free);
        if failed_zone == Some(zone) {
            return;
        }
        let offering = cluster.offering_of_instance(group, number);
        let node = match self.observed_classes[kind].get(number as usize / zones) {
            Some(&Some(class)) => self.placement.simulate_launch_of_class(class, zone, free),
            _ => self.placement.simulate_launch(offering, cluster.offering(offering), zone),
        };
        self.placement.nodes[node.index()].free = free;
        self.node_kinds.push(kind);
    }

    /// Binds up to `pods` pods of a workload, each to the first node that passes the filters, and returns their zones.
    /// Skips the nodes before `first_node` and those in the zone `excluded_zone`.
    pub fn place(
        &mut self,
        workload: usize,
        pods: u32,
        first_node: usize,
        excluded_zone: Option<ZoneId>,
    ) -> Vec<ZoneId> {
        let (pod_kind, placement) = (&self.capacity.pods[workload], &mut self.placement);
        let is_candidate = |index: &usize| {
            let node = &placement.nodes[*index];
            covers(node.free, pod_kind.needs)
                && Some(node.zone) != excluded_zone
                && pod_kind.fits.binary_search(&self.node_kinds[*index]).is_ok()
        };
        let candidates = (first_node..self.node_kinds.len()).filter(is_candidate).map(|index| NodeId(index as u32));
        let nodes = NodeList::new(placement, candidates);
        let (pod, mut cursor) = (placement.newest_pod_key(WorkloadId(workload as u32)), FirstFitCursor::default());
        let mut zones = Vec::new();
        while zones.len() < pods as usize
            && let Some(node) = placement.first_fit(pod, None, &nodes, &mut cursor)
        {
            placement.simulate_binding(pod, node);
            zones.push(placement.nodes[node.index()].zone);
        }
        zones
    }

    /// Returns whether a required topology spread, pod affinity or anti-affinity restricts a workload's pods.
    pub fn depends_on_pods(&self, workload: usize) -> bool {
        self.placement.templates[workload].has_required_topology_rules()
    }

    /// Returns whether a workload's pods have required affinity to the pods of other workloads.
    pub fn needs_other_pods(&self, workload: usize) -> bool {
        self.placement.has_affinity_to_other_workloads(WorkloadId(workload as u32))
    }

    /// Removes the required pod affinity of a workload, and returns whether it had any. [`Self::revert`] does not
    /// restore the affinity.
    pub fn drop_pod_affinity(&mut self, workload: usize) -> bool {
        !std::mem::take(&mut self.placement.templates[workload].affinity).is_empty()
    }

    /// Returns a checkpoint of the current nodes and pods, for [`Self::revert`].
    pub fn checkpoint(&self) -> Checkpoint {
        self.placement.checkpoint()
    }

    /// Removes the nodes and pods that were added since a checkpoint.
    pub fn revert(&mut self, checkpoint: Checkpoint) {
        self.placement.revert(checkpoint);
        self.node_kinds.truncate(self.placement.nodes());
    }
}
