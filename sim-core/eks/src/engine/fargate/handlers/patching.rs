//! EKS patches Fargate: whatever runs there moves to new micro-VMs.
//!
//! ```text
//! the pods of a zone: EvictPod -> (the budget refuses: again) -> gone, its micro-VM with it -> its pod's heir comes on a new one
//! the zone is empty -> a pause -> the next zone
//! not gone in time -> an event that names the day of its end -> the next zone ... DeletePod on that day
//! ```
//!
//! Source: awsdocs/amazon-eks-user-guide, nodes/fargate-pod-patching.

use crate::engine::cluster::node::Instance;
use crate::engine::event::steps::PatchStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::{Controller, NodeId};
use crate::quantity::{counted, show_duration};
use crate::record::{EventKind, Weight};
use sim_kernel::{Purpose, SimTime};
use std::collections::BTreeMap;

const PAUSE: Purpose = Purpose::new("fargate/patch-pause");

impl World {
    /// A patch of all micro-VMs begins.
    #[inline(never)]
    pub(crate) fn patch_fargate(&mut self, now: SimTime, index: u32, calendar: &mut Calendar) {
        if self.cluster.patch.is_under_way() {
            return self.no_target(now, index, "Fargate OS patching is already in progress");
        }
        let mut zones: BTreeMap<_, Vec<NodeId>> = BTreeMap::new();
        for node in (0..self.cluster.node_count()).map(NodeId).filter(|node| self.micro_vm_runs(*node)) {
            zones.entry(self.cluster.zone_of(node)).or_default().push(node);
        }
        let pods: usize = zones.values().map(Vec::len).sum();
        let note = || format!("Fargate OS patching begins: EKS evicts {}, one zone at a time", counted(pods, "pod"));
        let story =
            self.metrics.timeline.record(now, Weight::Turn, None, EventKind::FargatePatch, u64::from(index), note);
        self.cluster.patch.begins(zones.into_values().collect(), story);
        self.patch_next_zone(now, calendar);
    }

    fn micro_vm_runs(&self, node: NodeId) -> bool {
        self.is_micro_vm(node) && self.cluster.nodes[node.index()].instance() != Instance::Terminated
    }

    /// Handles a step of a patch.
    #[inline(never)]
    pub(crate) fn fargate_patch(&mut self, now: SimTime, step: PatchStep, calendar: &mut Calendar) {
        match step {
            PatchStep::NextZone => self.patch_next_zone(now, calendar),
            PatchStep::GivesUp(turn) => self.patch_gives_up(now, turn, calendar),
            PatchStep::Deletes(node) => self.patch_deletes(now, node, calendar),
        }
    }

    fn patch_next_zone(&mut self, now: SimTime, calendar: &mut Calendar) {
        let story = self.cluster.patch.story;
        let Some((turn, nodes)) = self.cluster.patch.next_zone() else {
            let note = || "Fargate OS patching has covered all zones".to_owned();
            self.metrics.timeline.record(now, Weight::Turn, story, EventKind::FargatePatched, (), note);
            return;
        };
        for &node in &nodes {
            self.cluster.nodes[node.index()].story = story;
            if let Some(pod) = self.cluster.fargate.pod_of(node) {
                self.evict(now, pod, calendar);
            }
        }
        let limit = now + self.model.parameters.fargate.patch_patience;
        calendar.schedule(limit, Event::FargatePatch(PatchStep::GivesUp(turn)));
    }

    /// A micro-VM has ended; with the last one of a zone, the next zone has its turn after a pause.
    pub(crate) fn patch_may_go_on(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if self.cluster.patch.is_gone(node) {
            self.patch_pauses(now, node, calendar);
        }
    }

    fn patch_pauses(&mut self, now: SimTime, last: NodeId, calendar: &mut Calendar) {
        let law = &self.model.parameters.fargate.patch_pause;
        let pause = law.duration(&mut self.key.draw(PAUSE, u64::from(last.0), 0));
        calendar.schedule(now + pause, Event::FargatePatch(PatchStep::NextZone));
    }

    /// Pods that could not be evicted are told when they are deleted.
    fn patch_gives_up(&mut self, now: SimTime, turn: u32, calendar: &mut Calendar) {
        let left = self.cluster.patch.gives_up(turn);
        let Some(&last) = left.last() else { return };
        let (notice, story) = (self.model.parameters.fargate.patch_notice, self.cluster.patch.story);
        let count = counted(left.len(), "pod");
        let note =
            || format!("EKS cannot evict {count} on Fargate and schedules deletion in {}", show_duration(notice));
        self.metrics.timeline.record(now, Weight::Turn, story, EventKind::FargateToBeDeleted, u64::from(turn), note);
        for node in left {
            calendar.schedule(now + notice, Event::FargatePatch(PatchStep::Deletes(node)));
        }
        self.patch_pauses(now, last, calendar);
    }

    /// The day of a pod that could not be evicted has come. Its budget is not asked any more.
    fn patch_deletes(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let Some(pod) = self.cluster.fargate.pod_of(node).filter(|_| self.micro_vm_runs(node)) else { return };
        let state = &self.cluster.pods[pod.index()];
        if state.is_active() && !state.is_being_deleted {
            let story = self.cluster.nodes[node.index()].story;
            let name = self.model.workload_name(state.deployment.index());
            let note = || format!("Fargate OS patching deletes {name} pod regardless of its PodDisruptionBudget");
            self.metrics.timeline.record(now, Weight::Step, story, EventKind::FargateDeleted, state.deployment, note);
            self.order_deletion(now, pod, Controller::Drain, story, calendar);
        }
    }
}
