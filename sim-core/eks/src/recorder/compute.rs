//! Adds node groups, workloads and services to a replay, and samples node states and replica counts.

use crate::engine::cluster::node::{Instance, Ready};
use crate::engine::world::World;
use crate::ids::{GroupId, NodeId};
use crate::model::Model;
use crate::replay::{
    Node, NodeCount, NodeGroup, NodeGroupKind, NodeState, NodeStatus, Replay, Replicas, Service, Track, Workload,
    WorkloadKind,
};
use crate::spec::Spec;
use std::collections::{BTreeMap, BTreeSet};

/// Adds the model's node groups, workloads and services to the replay.
pub(super) fn add_groups_and_workloads(world: &World, replay: &mut Replay) {
    let (plan, cluster) = (&world.model, &world.model.cluster);
    for (id, group) in (0..).map(GroupId).zip(&cluster.node_groups) {
        let kind =
            if world.cluster_view().is_node_pool(id) { NodeGroupKind::NodePool } else { NodeGroupKind::NodeGroup };
        replay.groups.push(NodeGroup { name: group.name.clone(), kind });
    }
    for profile in &cluster.fargate_profiles {
        replay.groups.push(NodeGroup { name: profile.name.clone(), kind: NodeGroupKind::Fargate });
    }
    for index in 0..plan.workload_count() {
        let name = format!("{}/{}", plan.namespace_of(index), plan.workload_name(index));
        replay.workloads.push(Workload { name, kind: workload_kind(plan, index), replicas: Track::default() });
    }
    let services = plan.monitored_services().into_iter().filter(|service| service.is_service);
    replay.services = services.map(|service| Service { name: service.name, workloads: service.workloads }).collect();
}

/// Returns the indices of the workloads that back a service with an objective. For example, an objective on
/// `workload.web.downtime` selects the workloads behind the service `web`.
pub(super) fn workloads_with_objectives(model: &Model) -> BTreeSet<usize> {
    let has_objective = |metric_name: &str| {
        let infix = format!(".{metric_name}.");
        model.objectives.iter().any(|objective| objective.measure.contains(&infix))
    };
    let named = model.monitored_services().into_iter().filter(|service| has_objective(&service.metric_name));
    named.flat_map(|service| service.workloads).collect()
}

fn workload_kind(model: &Model, index: usize) -> WorkloadKind {
    let Some(planned) = model.deployments.get(index) else { return WorkloadKind::DaemonSet };
    match planned.control.kind {
        _ if Spec::of(model).workload(index).serves_daemon_set() => WorkloadKind::DaemonSet,
        _ if model.is_bare(index) => WorkloadKind::Pods,
        _ if planned.control.job.is_some() => WorkloadKind::Job,
        crate::plan::WorkloadKind::Deployment => WorkloadKind::Deployment,
        crate::plan::WorkloadKind::StatefulSet => WorkloadKind::StatefulSet,
    }
}

pub(super) fn sample_replicas(world: &World, ms: u64, replay: &mut Replay) {
    for (state, workload) in world.cluster.deployments.iter().zip(&mut replay.workloads) {
        if matches!(workload.kind, WorkloadKind::Deployment | WorkloadKind::StatefulSet) {
            workload.replicas.set(ms, Replicas { desired: state.desired_replicas(), serving: state.serving });
        } else if workload.kind == WorkloadKind::DaemonSet {
            workload
                .replicas
                .set(ms, Replicas { desired: state.desired_replicas().max(state.listed), serving: state.serving });
        }
    }
}

#[derive(Default)]
pub(super) struct NodeRecorder {
    /// The total number of nodes, including deleted ones, when the state was last sampled.
    known_node_count: usize,
    /// The nodes that still exist, each with its last recorded state.
    existing_nodes: Vec<(NodeId, Option<NodeState>)>,
    /// Maps a node group, zone and node state to its row in [`Replay::node_counts`].
    count_row_indices: BTreeMap<(usize, usize, NodeState), usize>,
}

impl NodeRecorder {
    pub fn sample(&mut self, world: &World, ms: u64, replay: &mut Replay) {
        for id in (self.known_node_count as u32..world.cluster.nodes.len() as u32).map(NodeId) {
            self.existing_nodes.push((id, None));
            if !replay.is_aggregated {
                replay.nodes.push(build_replay_node(world, id, &replay.groups));
            }
        }
        self.known_node_count = world.cluster.nodes.len();
        let mut nodes = std::mem::take(&mut self.existing_nodes);
        nodes.retain_mut(|(id, last)| {
            let state = node_state(world, *id);
            if *last != Some(state) {
                let node = &world.cluster.nodes[id.index()];
                let changes = last.replace(state).map(|before| (before, -1)).into_iter().chain([(state, 1)]);
                for (state, delta) in changes.filter(|(state, _)| state.status != NodeStatus::Gone) {
                    self.node_count_track_mut((node.group.index(), node.zone.index(), state), replay).add(ms, delta);
                }
                if !replay.is_aggregated {
                    replay.nodes[id.index()].states.set(ms, state);
                }
            }
            state.status != NodeStatus::Gone
        });
        self.existing_nodes = nodes;
    }

    fn node_count_track_mut<'r>(
        &mut self,
        key: (usize, usize, NodeState),
        replay: &'r mut Replay,
    ) -> &'r mut Track<u32> {
        let row = *self.count_row_indices.entry(key).or_insert_with(|| {
            let (group, zone, state) = key;
            replay.node_counts.push(NodeCount { group, zone, state, counts: Track::default() });
            replay.node_counts.len() - 1
        });
        &mut replay.node_counts[row].counts
    }
}

fn build_replay_node(world: &World, id: NodeId, groups: &[NodeGroup]) -> Node {
    let node = &world.cluster.nodes[id.index()];
    let (group, zone) = (node.group.index(), node.zone.index());
    let (instance_type, is_spot) = if groups[group].kind == NodeGroupKind::Fargate {
        let size = world.fargate.launcher().size_on(id).unwrap_or_default();
        (format!("{} vCPU, {} GB", size.milli_cpu as f64 / 1000.0, size.memory_mib as f64 / 1024.0), false)
    } else {
        let offering = world.model.cluster.offering(node.offering);
        (offering.instance_type.clone(), offering.spot)
    };
    let observed = world.scheduler.index_in_cluster_dump(id).map(|index| world.model.objects.nodes[index].name.clone());
    let name = observed.unwrap_or_else(|| format!("{}-{}", groups[group].name, id.0));
    Node { name, group, zone, instance_type, is_spot, states: Track::default() }
}

fn node_state(world: &World, id: NodeId) -> NodeState {
    let node = &world.cluster.nodes[id.index()];
    let (is_ready, is_terminated) = (node.ready() == Some(Ready::True), node.instance() == Instance::Terminated);
    let status = if is_terminated && node.ready().is_none() {
        return NodeState { status: NodeStatus::Gone, ..NodeState::default() };
    } else if node.is_retired() && node.is_voluntarily_disrupted() {
        NodeStatus::Terminating
    } else if is_ready {
        let is_reachable = node.is_running()
            && !world.zones.partitioned_zones().contains(node.zone)
            && !world.faults.is_node_isolated(id)
            && world.node_network().acl_of(id).is_none();
        if is_reachable { NodeStatus::Ready } else { NodeStatus::Failed }
    } else if !node.has_been_ready() && !is_terminated && node.instance() != Instance::Dark {
        NodeStatus::Launching
    } else {
        NodeStatus::NotReady
    };
    NodeState { status, is_ready, is_cordoned: node.is_cordoned_or_out_of_service() }
}
