//! Finds unschedulable pods statically, with the scheduler's own filters.

use crate::engine::cluster::initial_state::InitialState;
use crate::engine::cluster::pod::PodObjectState;
use crate::engine::scheduler::framework::{CompiledModel, EmptyNode, LargestNodes, Obstacle, Placement, PodKey};
use crate::ids::{NodeId, WorkloadId};
use crate::model::Model;
use std::collections::BTreeMap;

/// Pods of a workload that stay Pending.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Unschedulable {
    /// The index of the workload in [`crate::Plan::deployments`].
    pub workload: usize,
    /// The number of unschedulable pods.
    pub pods: u32,
    /// kube-scheduler's message: `0/4 nodes are available: 4 Insufficient cpu`.
    pub message: String,
    /// The main reason why the pods cannot be scheduled.
    pub obstacle: Obstacle,
}

/// Returns the workloads whose pods fit on no empty node of any node group or NodePool. Workloads that a Fargate
/// profile selects are omitted.
pub fn fits_no_node(model: &Model) -> Vec<Unschedulable> {
    let groups = NodeGroupTemplates::from_model(model);
    (0..model.deployments.len()).filter_map(|workload| groups.explain_if_no_node_fits(model, workload)).collect()
}

/// Returns, for each workload, the indices of the node groups and NodePools whose empty nodes can run the workload's
/// pods.
pub fn fitting_groups(model: &Model) -> Vec<Vec<usize>> {
    let compute = || {
        let groups = NodeGroupTemplates::from_model(model);
        (0..model.deployments.len()).map(|workload| groups.groups_that_fit(workload).collect()).collect()
    };
    CompiledModel::of(model).fitting_groups.get_or_init(compute).clone()
}

/// Returns the workloads for which the Cluster Autoscaler cannot scale up from zero nodes because of node-template
/// tags. The pods of such a workload would fit the real nodes of some groups. However, the autoscaler tests template
/// nodes that it builds from those groups' tags, and the pods fit none of them. Each result holds the index of the
/// workload and the index of the first such group.
pub fn rejected_by_tag_templates(model: &Model) -> Vec<(usize, usize)> {
    if model.objects.node_autoscaling.groups.values().all(|group| group.template.is_none()) {
        return Vec::new();
    }
    let groups = NodeGroupTemplates::from_model(model);
    let first_group = |workload: usize| {
        let rejects =
            |group| groups.placement.is_rejected_by_tag_template(&model.cluster, group, WorkloadId(workload as u32));
        let first = groups.groups_that_fit(workload).next()?;
        groups.groups_that_fit(workload).all(rejects).then_some((workload, first))
    };
    (0..model.deployments.len()).filter_map(first_group).collect()
}

/// Returns the pods that are Pending at the start of a run and for which no node autoscaler can add a node. To find
/// them, the function builds the initial cluster once, with a fixed seed.
pub fn unschedulable_at_start(model: &Model) -> Vec<Unschedulable> {
    let InitialState { cluster, scheduler, .. } = InitialState::example_steady_state(model);
    let mut pending = BTreeMap::new();
    for (id, pod) in (0..).map(crate::ids::PodId).zip(cluster.pods.iter()) {
        if pod.object() == PodObjectState::Pending && pod.fargate_profile.is_none() {
            let (count, _) = pending.entry(PodKey::of(pod)).or_insert((0, cluster.volumes.zone_of(id)));
            *count += 1;
        }
    }
    if pending.is_empty() {
        return Vec::new();
    }
    let groups = NodeGroupTemplates::from_model(model);
    let mut unschedulable = Vec::new();
    for (pod, (pods, volume_zone)) in pending {
        let workload = pod.workload.index();
        if model.deployments[workload].control.placing.gated_for.is_none() {
            let obstacle = groups
                .explain_if_no_node_fits(model, workload)
                .map_or(Obstacle::Other, |unschedulable| unschedulable.obstacle);
            unschedulable.push(Unschedulable {
                workload,
                pods,
                message: scheduler.cache.failed_scheduling_message(pod, volume_zone),
                obstacle,
            });
        }
    }
    unschedulable
}

/// The empty nodes on which pods are tried: copies of each node group's observed nodes, and its largest new nodes.
pub(crate) struct NodeGroupTemplates {
    pub(super) placement: Placement,
    pub(super) nodes_by_group: Vec<Vec<EmptyNode>>,
}

impl NodeGroupTemplates {
    pub(super) fn from_model(model: &Model) -> NodeGroupTemplates {
        let cluster = &model.cluster;
        let mut placement = Placement::from_model(model);
        let mut nodes = vec![Vec::new(); cluster.node_groups.len()];
        for (index, node) in model.objects.nodes.iter().enumerate() {
            let Some((group, offering, zone)) = model.locate_observed_node(node) else { continue };
            placement.add(zone, offering, cluster.offering(offering));
            placement.initialize_last_node_from_dump(index, node.allocatable);
            nodes[group.index()].push(placement.empty_copy_of(NodeId(placement.nodes() as u32 - 1)));
        }
        let largest = LargestNodes::of(model, &placement);
        for (index, (group, nodes)) in cluster.node_groups.iter().zip(&mut nodes).enumerate() {
            let Some((offering, zone)) = group.offerings.first().zip(group.zones.first()) else { continue };
            // The counts appear in `0/N nodes are available` messages. The first new node stands for all of the group's
            // nodes that are not in the cluster dump.
            let first = placement.empty_new_node(cluster.first_offering(index), offering, *zone);
            nodes.push(first.representing((group.desired.max(1) as usize).saturating_sub(nodes.len())));
            nodes.extend(largest.by_group[index].iter().map(|node| node.clone().representing(0)));
        }
        NodeGroupTemplates { placement, nodes_by_group: nodes }
    }

    fn groups_that_fit(&self, workload: usize) -> impl Iterator<Item = usize> {
        (0..self.nodes_by_group.len()).filter(move |group| {
            self.placement.fits_any_empty_node(WorkloadId(workload as u32), &self.nodes_by_group[*group])
        })
    }

    fn explain_if_no_node_fits(&self, model: &Model, workload: usize) -> Option<Unschedulable> {
        let spec = &model.deployments[workload];
        if self.groups_that_fit(workload).next().is_some() || model.cluster.fargate_profile_of(spec).is_some() {
            return None;
        }
        let (message, obstacle) = self
            .placement
            .explain_rejection_by_empty_nodes(WorkloadId(workload as u32), self.nodes_by_group.iter().flatten());
        Some(Unschedulable { workload, pods: spec.replicas, message, obstacle })
    }
}
