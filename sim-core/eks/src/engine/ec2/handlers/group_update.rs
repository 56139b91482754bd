//! EKS updates a managed node group, node by node:
//!
//! ```text
//! set-up -> scale-up: two instances more for each zone -> all new nodes Ready, in every zone -> all old nodes cordoned
//!     -> upgrade, as many old nodes at a time as may be unavailable:
//!        EvictPod for each pod (the budget refuses: again) -> empty -> 60 s -> terminated -> the next one
//!        15 min and not empty -> PodEvictionFailure, or by force deleted
//!     -> scale-down, one instance after another -> done
//! ```
//!
//! The Auto Scaling group launches a new instance for each that is terminated. A failed update leaves everything as it is.

use crate::cause::Cause;
use crate::engine::cluster::node::{Instance, Node, Ready};
use crate::engine::ec2::group_update::{GroupUpdate, Phase};
use crate::engine::event::steps::UpdateStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::timeline::Involved;
use crate::engine::world::World;
use crate::ids::{Controller, GroupId, NodeId};
use crate::quantity::counted;
use crate::record::{EventKind, Weight};
use sim_kernel::{Law, Purpose, SimTime};

const SETUP: Purpose = Purpose::new("update/set-up");
const LOOK: Purpose = Purpose::new("update/look");
const LOT: Purpose = Purpose::new("update/lot");
const TERMINATES: Purpose = Purpose::new("update/terminates");

impl World {
    /// Somebody has a managed node group updated.
    #[inline(never)]
    pub(crate) fn update_node_group(
        &mut self,
        now: SimTime,
        index: u32,
        group: GroupId,
        (max_unavailable, force): (u32, bool),
        calendar: &mut Calendar,
    ) {
        let busy = |update: &GroupUpdate| update.group == group && update.phase() != Phase::Ended;
        if self.cluster.updates.iter().any(busy) {
            return self.no_target(now, index, "node group update is rejected: another update is in progress");
        }
        let stays = |node: &Node| node.group == group && node.instance() != Instance::Terminated && !node.is_cordoned();
        let nodes = (0..).map(NodeId).zip(&self.cluster.nodes);
        let mut old: Vec<NodeId> = nodes.filter(|(_, node)| stays(node)).map(|(id, _)| id).collect();
        old.sort_by_key(|node| self.key.draw(LOT, u64::from(node.0), u64::from(index)).next_u64());
        let name = &self.model.cluster.node_groups[group.index()].name;
        let note = || format!("update of node group {name} begins: {} to replace", counted(old.len(), "node"));
        let involved = Involved::from(group).with_key(u64::from(index));
        let story = self.metrics.timeline.record(now, Weight::Turn, None, EventKind::UpdateBegins, involved, note);
        let before = self.cluster.groups[group.index()].wanted();
        self.cluster.updates.push(GroupUpdate::new(group, before, max_unavailable, force, old, story));
        let update = self.cluster.updates.len() as u16 - 1;
        self.cluster.probe.group_update_begins(now, update);
        let law = self.model.parameters.node_group.update_setup.clone();
        self.update_later(now, update, &law, SETUP, UpdateStep::Looks, calendar);
    }

    fn update_later(
        &mut self,
        now: SimTime,
        update: u16,
        law: &Law,
        purpose: Purpose,
        step: UpdateStep,
        calendar: &mut Calendar,
    ) {
        let looks = self.cluster.updates[usize::from(update)].looks();
        let time = law.duration(&mut self.key.draw(purpose, u64::from(update), u64::from(looks)));
        calendar.schedule(now + time, Event::GroupUpdate(update, step));
    }

    fn update_looks_later(&mut self, now: SimTime, update: u16, calendar: &mut Calendar) {
        let law = self.model.parameters.node_group.update_look.clone();
        self.update_later(now, update, &law, LOOK, UpdateStep::Looks, calendar);
    }

    /// Handles a step of an update; one that has ended does nothing.
    #[inline(never)]
    pub(crate) fn group_update(&mut self, now: SimTime, update: u16, step: UpdateStep, calendar: &mut Calendar) {
        let state = &self.cluster.updates[usize::from(update)];
        match (step, state.phase()) {
            (_, Phase::Ended) => {}
            (UpdateStep::Looks, Phase::SetUp) => self.update_scales_up(now, update, calendar),
            (UpdateStep::Looks, Phase::ScaleUp) => self.update_looks_for_new_nodes(now, update, calendar),
            (UpdateStep::Looks, Phase::Upgrade) => self.update_goes_on(now, update, calendar),
            (UpdateStep::Looks, Phase::ScaleDown) => self.update_scales_down(now, update, calendar),
            (UpdateStep::GivesUp, Phase::ScaleUp) => {
                self.update_fails(now, update, "NodeCreationFailure: new nodes did not join the cluster in every zone");
            }
            (UpdateStep::DrainLimit(node), _) if state.drains(node) => {
                self.drain_takes_too_long(now, update, node, calendar)
            }
            (UpdateStep::Settled(node), _) => {
                let law = self.model.parameters.node_group.terminate_time.clone();
                let time = law.duration(&mut self.key.draw(TERMINATES, u64::from(node.0), u64::from(update)));
                calendar.schedule(now + time, Event::GroupUpdate(update, UpdateStep::Terminated(node)));
            }
            (UpdateStep::Terminated(node), _) => {
                if self.cluster.nodes[node.index()].instance() != Instance::Terminated {
                    self.terminate(now, node, calendar);
                }
                self.cluster.updates[usize::from(update)].is_gone(node);
                self.update_looks_later(now, update, calendar);
            }
            (UpdateStep::GivesUp | UpdateStep::DrainLimit(_), _) => {}
        }
    }

    fn note_update_of_group(&mut self, now: SimTime, update: u16, kind: EventKind, what: &str) -> Cause {
        let state = &self.cluster.updates[usize::from(update)];
        let (story, name) = (state.story, &self.model.cluster.node_groups[state.group.index()].name);
        let note = || format!("update of node group {name} {what}");
        let involved = Involved::from(state.group).with_key(u64::from(update));
        let noted = self.metrics.timeline.record(now, Weight::Turn, story, kind, involved, note).or(story);
        self.cluster.updates[usize::from(update)].story = noted;
        noted
    }

    fn update_scales_up(&mut self, now: SimTime, update: u16, calendar: &mut Calendar) {
        let state = &mut self.cluster.updates[usize::from(update)];
        let group = state.group;
        let surge = state.surge(self.model.cluster.node_groups[group.index()].zones.len() as u32);
        state.surplus = surge;
        state.turns(Phase::ScaleUp);
        let what = format!("scales up by {}", counted(surge as usize, "instance"));
        let story = self.note_update_of_group(now, update, EventKind::UpdateScaleUp, &what);
        self.cluster.groups[group.index()].surges(surge, story);
        self.node_group(now, group, calendar);
        let limit = now + self.model.parameters.creation.group_join_limit;
        calendar.schedule(limit, Event::GroupUpdate(update, UpdateStep::GivesUp));
        self.update_looks_later(now, update, calendar);
    }

    /// With new nodes in every zone that has old ones, and all of them Ready, the old ones are cordoned.
    fn update_looks_for_new_nodes(&mut self, now: SimTime, update: u16, calendar: &mut Calendar) {
        let state = &self.cluster.updates[usize::from(update)];
        let is_new = |(id, node): &(NodeId, &Node)| {
            let stays = !node.is_cordoned() && node.instance() != Instance::Terminated;
            node.group == state.group && stays && !state.replaces(*id)
        };
        let new = || (0..).map(NodeId).zip(&self.cluster.nodes).filter(is_new).map(|(_, node)| node);
        let is_there = |zone| new().any(|node| node.zone == zone);
        let all_ready = new().all(|node| node.ready() == Some(Ready::True));
        let stays = |node: &&NodeId| self.cluster.nodes[node.index()].instance() != Instance::Terminated;
        if !all_ready || !state.old().iter().filter(stays).all(|node| is_there(self.cluster.zone_of(*node))) {
            return self.update_looks_later(now, update, calendar);
        }
        let old = state.old().to_vec();
        self.cluster.updates[usize::from(update)].turns(Phase::Upgrade);
        let story = self.note_update_of_group(
            now,
            update,
            EventKind::UpdateUpgrade,
            "cordons the old nodes: the new nodes are Ready",
        );
        for node in old {
            self.cluster.nodes[node.index()].story = story;
            self.cordon_for_removal(now, node, story, calendar);
        }
        let wait = now + self.model.parameters.node_group.update_wait;
        self.update_looks_later(wait, update, calendar);
    }

    /// As many old nodes are drained as may be unavailable; when the last is gone, the group shrinks again.
    fn update_goes_on(&mut self, now: SimTime, update: u16, calendar: &mut Calendar) {
        while let Some(node) = self.cluster.updates[usize::from(update)].next_to_go() {
            if self.cluster.nodes[node.index()].instance() == Instance::Terminated {
                self.cluster.updates[usize::from(update)].is_gone(node);
                continue;
            }
            let limit = now + self.model.parameters.node_group.update_drain_limit;
            calendar.schedule(limit, Event::GroupUpdate(update, UpdateStep::DrainLimit(node)));
            for pod in self.cluster.nodes[node.index()].pods().to_vec() {
                self.evict(now, pod, calendar);
            }
            self.updated_node_may_be_empty(now, node, calendar);
        }
        if self.cluster.updates[usize::from(update)].has_replaced_all() {
            self.cluster.updates[usize::from(update)].turns(Phase::ScaleDown);
            let group = self.cluster.updates[usize::from(update)].group;
            self.cluster.groups[group.index()].kubelet = self.api.fleet.kind().minor;
            self.note_update_of_group(
                now,
                update,
                EventKind::UpdateScaleDown,
                "scales down: all old nodes are replaced",
            );
            self.update_looks_later(now, update, calendar);
        }
    }

    /// Whether an update drains a node.
    pub(crate) fn is_drained_by_update(&self, node: NodeId) -> bool {
        self.cluster.updates.iter().any(|update| update.drains(node))
    }

    /// A node that an update drains may have lost its last pod.
    pub(crate) fn updated_node_may_be_empty(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let Some(update) = self.cluster.updates.iter().position(|update| update.drains(node)) else { return };
        let pods = self.cluster.nodes[node.index()].pods().iter();
        let is_empty = { pods }.all(|pod| self.cluster.pods[pod.index()].is_daemon());
        if !is_empty || !self.cluster.updates[update].is_empty_now(node) {
            return;
        }
        self.cluster.probe.node_is_drained();
        let (zone, story) = (self.cluster.zone_of(node), self.cluster.updates[update].story);
        let name = self.zone_name(zone);
        let note = || format!("node in {name} is drained");
        self.metrics.timeline.record(now, Weight::Step, story, EventKind::NodeEmptied, zone, note);
        let settled = now + self.model.parameters.node_group.update_settle;
        calendar.schedule(settled, Event::GroupUpdate(update as u16, UpdateStep::Settled(node)));
    }

    /// A node's pods have not left in time.
    fn drain_takes_too_long(&mut self, now: SimTime, update: u16, node: NodeId, calendar: &mut Calendar) {
        if !self.cluster.updates[usize::from(update)].force {
            let why = "PodEvictionFailure: a PodDisruptionBudget kept pods on a node past the drain timeout";
            return self.update_fails(now, update, why);
        }
        let story = self.note_update_of_group(
            now,
            update,
            EventKind::UpdateForce,
            "force-deletes the pods that could not be evicted",
        );
        for pod in self.cluster.nodes[node.index()].pods().to_vec() {
            let state = &self.cluster.pods[pod.index()];
            if state.is_active() && !state.is_being_deleted && !state.is_daemon() {
                self.order_deletion(now, pod, Controller::Drain, story, calendar);
            }
        }
    }

    fn update_fails(&mut self, now: SimTime, update: u16, why: &str) {
        self.note_update_of_group(now, update, EventKind::UpdateFails, &format!("fails with {why}"));
        self.cluster.updates[usize::from(update)].turns(Phase::Ended);
    }

    /// One node after another is drained until there are as many as before. Nobody waits for the end of its instance: the
    /// group no longer counts it. If an autoscaler has the group grow meanwhile, EKS leaves it as it is.
    fn update_scales_down(&mut self, now: SimTime, update: u16, calendar: &mut Calendar) {
        let state = &self.cluster.updates[usize::from(update)];
        let (group, before, surplus, left) = (state.group, state.before, state.surplus, state.left);
        let leaves =
            |node: &&Node| node.group == group && node.is_cordoned() && node.instance() != Instance::Terminated;
        if self.cluster.nodes.iter().filter(leaves).any(|node| !self.is_without_pods(node)) {
            return self.update_looks_later(now, update, calendar);
        }
        let grows = left.is_some_and(|left| self.cluster.groups[group.index()].wanted() > left);
        if surplus == 0 || grows {
            let what = if grows {
                "completes without scaling down further, because the group is scaling up"
            } else {
                "completes"
            };
            self.note_update_of_group(now, update, EventKind::UpdateEnds, what);
            self.cluster.probe.group_update_ends(now, update);
            return self.cluster.updates[usize::from(update)].turns(Phase::Ended);
        }
        let story = self.cluster.updates[usize::from(update)].story;
        self.cluster.groups[group.index()].gives_one_back(before, story);
        let state = &mut self.cluster.updates[usize::from(update)];
        (state.surplus, state.left) = (surplus - 1, Some(self.cluster.groups[group.index()].wanted()));
        self.node_group(now, group, calendar);
        self.update_looks_later(now, update, calendar);
    }
}
