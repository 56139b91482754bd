//! Fargate OS patching, which moves all pods to new micro-VMs, one zone at a time:
//!
//! ```text
//! evict the zone's pods, retrying while a PodDisruptionBudget blocks them -> replacements start on new micro-VMs
//! all pods of the zone are evicted -> delay -> next zone
//! not evicted in time -> EKS announces a deletion date -> next zone; the pods are deleted on that date
//! ```
//!
//! Source: awsdocs/amazon-eks-user-guide, nodes/fargate-pod-patching.

use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::Instance;
use crate::engine::event::steps::PatchStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::{Controller, NodeId};
use crate::model::Model;
use crate::quantity::{counted, show_duration};
use crate::record::{EventKind, Weight};
use sim_kernel::{RunKey, SimTime, StreamId};
use std::collections::BTreeMap;

const DELAY_BETWEEN_ZONES_STREAM: StreamId = StreamId::new("fargate/patch-pause");

impl World {
    /// Starts the OS patching of all micro-VMs. `index` is the index of the planned change that requests the patching.
    #[inline(never)]
    pub(crate) fn start_fargate_patching(&mut self, now: SimTime, index: u32, calendar: &mut Calendar) {
        if self.fargate.patching.is_under_way() {
            return self.metrics.timeline.record_step_without_effect(
                now,
                index,
                "Fargate OS patching is already in progress",
            );
        }
        let mut zones: BTreeMap<_, Vec<NodeId>> = BTreeMap::new();
        for node in (0..self.cluster.node_count()).map(NodeId).filter(|node| is_running_micro_vm(&self.cluster, *node))
        {
            zones.entry(self.cluster.zone_of(node)).or_default().push(node);
        }
        let pods: usize = zones.values().map(Vec::len).sum();
        let message = || format!("Fargate OS patching begins: EKS evicts {}, one zone at a time", counted(pods, "pod"));
        let cause =
            self.metrics.timeline.record(now, Weight::Turn, None, EventKind::FargatePatch, u64::from(index), message);
        self.fargate.patching.start(zones.into_values().collect(), cause);
        self.patch_next_zone(now, calendar);
    }

    /// Handles a step of Fargate OS patching.
    #[inline(never)]
    pub(crate) fn handle_fargate_patch_event(&mut self, now: SimTime, step: PatchStep, calendar: &mut Calendar) {
        match step {
            PatchStep::NextZone => self.patch_next_zone(now, calendar),
            PatchStep::GivesUp(zone_number) => self.on_patch_eviction_timeout(now, zone_number, calendar),
            PatchStep::Deletes(node) => self.delete_unpatched_pod(now, node, calendar),
        }
    }

    fn patch_next_zone(&mut self, now: SimTime, calendar: &mut Calendar) {
        let cause = self.fargate.patching.story;
        let Some((zone_number, nodes)) = self.fargate.patching.next_zone() else {
            let message = || "Fargate OS patching has covered all zones".to_owned();
            self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::FargatePatched, (), message);
            return;
        };
        for &node in &nodes {
            self.cluster.nodes[node.index()].story = cause;
            if let Some(pod) = self.fargate.launcher.pod_of(node) {
                self.request_eviction(now, pod, calendar);
            }
        }
        let eviction_deadline = now + self.model.parameters.fargate.patch_patience;
        calendar.schedule(eviction_deadline, Event::FargatePatch(PatchStep::GivesUp(zone_number)));
    }

    /// Schedules the deletion of the pods that were not evicted in time, and moves on to the next zone.
    fn on_patch_eviction_timeout(&mut self, now: SimTime, zone_number: u32, calendar: &mut Calendar) {
        let remaining = self.fargate.patching.abandon_evictions(zone_number);
        let Some(&last_node) = remaining.last() else { return };
        let (notice, cause) = (self.model.parameters.fargate.patch_notice, self.fargate.patching.story);
        let count = counted(remaining.len(), "pod");
        let message =
            || format!("EKS cannot evict {count} on Fargate and schedules deletion in {}", show_duration(notice));
        self.metrics.timeline.record(
            now,
            Weight::Turn,
            cause,
            EventKind::FargateToBeDeleted,
            u64::from(zone_number),
            message,
        );
        for node in remaining {
            calendar.schedule(now + notice, Event::FargatePatch(PatchStep::Deletes(node)));
        }
        schedule_next_zone_patch(&self.model, self.key, now, last_node, calendar);
    }

    /// Deletes the pod on a micro-VM on the date that EKS announced, regardless of its PodDisruptionBudget.
    fn delete_unpatched_pod(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let Some(pod) = self.fargate.launcher.pod_of(node) else { return };
        let state = &self.cluster.pods[pod.index()];
        if is_running_micro_vm(&self.cluster, node) && state.is_active() && !state.is_being_deleted {
            let cause = self.cluster.nodes[node.index()].story;
            let name = self.model.workload_name(state.deployment.index());
            let message = || format!("Fargate OS patching deletes {name} pod regardless of its PodDisruptionBudget");
            self.metrics.timeline.record(
                now,
                Weight::Step,
                cause,
                EventKind::FargateDeleted,
                state.deployment,
                message,
            );
            self.request_pod_deletion(now, pod, Controller::Drain, cause, calendar);
        }
    }
}

fn is_running_micro_vm(cluster: &ClusterState, node: NodeId) -> bool {
    cluster.is_micro_vm(node) && cluster.nodes[node.index()].instance() != Instance::Terminated
}

/// Schedules the patching of the next zone after a random delay. `last_node` is the last node of the current zone, and
/// serves only to seed that delay.
pub(super) fn schedule_next_zone_patch(
    model: &Model,
    key: RunKey,
    now: SimTime,
    last_node: NodeId,
    calendar: &mut Calendar,
) {
    let distribution = &model.parameters.fargate.patch_pause;
    let delay = distribution.duration(&mut key.draw(DELAY_BETWEEN_ZONES_STREAM, u64::from(last_node.0), 0));
    calendar.schedule(now + delay, Event::FargatePatch(PatchStep::NextZone));
}
