//! The baseline: a snapshot of the pods just before the first fault or planned change. Reports use the baseline to
//! distinguish existing problems from the effects of the fault.

use crate::engine::cluster::node::Ready;
use crate::engine::world::World;
use crate::ids::{NodeId, WorkloadId};
use crate::model::Model;
use crate::record::{Baseline, EventDetails, EventKind, NodeGroupUse, TimelineEvent, UnschedulablePods};
use sim_kernel::SimTime;
use std::collections::BTreeMap;

/// The pods of Deployments and StatefulSets at one moment.
#[derive(Clone, Debug)]
pub(super) struct PodSnapshot {
    at: SimTime,
    pods_by_zone: Vec<u32>,
    unschedulable_by_workload: BTreeMap<WorkloadId, u32>,
    node_groups: Vec<NodeGroupUse>,
}

/// Returns the time of the baseline snapshot: one nanosecond before the first fault or change. A run without faults or
/// changes uses the end of the warm-up instead.
///
/// Returns `None` if the snapshot would precede time zero, if the run creates the cluster, or if metrics collection is
/// off.
pub(super) fn baseline_snapshot_time_of(model: &Model) -> Option<SimTime> {
    let first = model.objects.first_step(model).unwrap_or(SimTime::ZERO + model.warm_up);
    let before = first.as_nanos().checked_sub(1).map(SimTime::from_nanos);
    before.filter(|_| model.creation.is_none() && !model.modes.probes_off)
}

/// Summarizes the Ready nodes of each node group: their instance types, zones, and allocatable and requested resources.
/// Fargate micro-VMs are in no node group and are skipped.
fn node_group_usage(world: &World) -> Vec<NodeGroupUse> {
    let (cluster, placement) = (&world.model.cluster, world.scheduler.cache());
    let names = cluster.node_groups.iter().map(|group| group.name.clone());
    let mut groups: Vec<NodeGroupUse> = names.map(|name| NodeGroupUse { name, ..NodeGroupUse::default() }).collect();
    for (id, node) in (0..).map(NodeId).zip(&world.cluster.nodes) {
        let Some(group) = groups.get_mut(node.group.index()).filter(|_| node.ready() == Some(Ready::True)) else {
            continue;
        };
        *group.types.entry(cluster.offering(node.offering).instance_type.clone()).or_default() += 1;
        *group.zones.entry(cluster.zones[node.zone.index()].name.clone()).or_default() += 1;
        for (kind, (capacity, free)) in placement.capacity_of(id).into_iter().zip(placement.free_on(id)).enumerate() {
            group.allocatable[kind] += capacity;
            group.requested[kind] += capacity - free;
        }
    }
    groups
}

impl PodSnapshot {
    pub(super) fn capture(world: &World, at: SimTime) -> PodSnapshot {
        let pods_by_zone = vec![0; world.model.cluster.zones.len()];
        let mut snapshot = PodSnapshot {
            at,
            pods_by_zone,
            unschedulable_by_workload: BTreeMap::new(),
            node_groups: node_group_usage(world),
        };
        for pod in world.cluster.pods.iter().filter(|pod| pod.is_service_endpoint() && pod.is_active()) {
            match pod.node {
                Some(node) => snapshot.pods_by_zone[world.cluster.zone_of(node).index()] += 1,
                None if pod.is_unschedulable => {
                    *snapshot.unschedulable_by_workload.entry(pod.deployment).or_default() += 1
                }
                None => {}
            }
        }
        snapshot
    }

    /// Converts the snapshot to a [`Baseline`]: resolves IDs to names, and adds the peak size that each node group
    /// reached in the finished run.
    pub(super) fn to_baseline(&self, world: &World, timeline: &[TimelineEvent], events: &[EventDetails]) -> Baseline {
        let plan = &world.model;
        let groups = self.node_groups.iter().zip(world.ec2.node_groups());
        let zones = plan.cluster.zones.iter().zip(&self.pods_by_zone).filter(|(zone, _)| zone.in_cluster);
        let unschedulable = self.unschedulable_by_workload.iter().map(|(workload, pods)| {
            let workload = plan.workload_full_name(workload.index());
            let reason = self.latest_scheduler_message(&workload, timeline, events);
            UnschedulablePods { workload, pods: *pods, reason }
        });
        Baseline {
            at: self.at,
            pods_by_zone: zones.map(|(zone, pods)| (zone.name.clone(), *pods)).collect(),
            unschedulable: unschedulable.collect(),
            node_groups: groups
                .map(|(before, group)| NodeGroupUse { peak: group.peak_instances(), ..before.clone() })
                .collect(),
        }
    }

    /// Returns the scheduler's message for the unschedulable pods of `workload`. The message comes from the last such
    /// timeline event before the snapshot.
    fn latest_scheduler_message(
        &self,
        workload: &str,
        timeline: &[TimelineEvent],
        events: &[EventDetails],
    ) -> Option<String> {
        let is_rejection = |details: &&EventDetails| {
            let event = &timeline[details.id as usize];
            event.first <= self.at && event.is_any(&[EventKind::PodNoRoom, EventKind::PodBoundToZone])
        };
        let workload_events = events.iter().filter(|details| details.workload.as_deref() == Some(workload));
        workload_events.rev().find(is_rejection)?.reason.clone()
    }
}
