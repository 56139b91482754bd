//! The rolling update of a managed node group:
//!
//! ```text
//! setup -> scale up by two instances per zone -> new nodes Ready in every zone -> all old nodes cordoned
//!     -> upgrade, `maxUnavailable` old nodes at a time:
//!        evict each pod, retrying while a budget blocks it -> empty -> 60 s -> terminated
//!        not empty after 15 min -> PodEvictionFailure, or the pods are deleted if the update is forced
//!     -> scale down, one instance at a time -> done
//! ```
//!
//! The Auto Scaling group replaces each terminated instance. A failed update is not rolled back.

use crate::cause::Cause;
use crate::engine::api_server::state::ApiLayer;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::{Instance, Node, Ready};
use crate::engine::ec2::boot::termination_delay_of;
use crate::engine::ec2::group_members::is_in_service;
use crate::engine::ec2::group_update::{GroupUpdate, Phase};
use crate::engine::ec2::state::Ec2;
use crate::engine::event::steps::UpdateStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::Metrics;
use crate::engine::metrics::timeline::InvolvedObjects;
use crate::engine::world::World;
use crate::ids::{Controller, GroupId, NodeId};
use crate::model::Model;
use crate::quantity::counted;
use crate::record::{EventKind, Weight};
use sim_kernel::{RunKey, SimTime, StreamId};

const SETUP_TIME_STREAM: StreamId = StreamId::new("update/set-up");
const POLL_DELAY_STREAM: StreamId = StreamId::new("update/look");
const REPLACEMENT_ORDER_STREAM: StreamId = StreamId::new("update/lot");
const TERMINATION_TIME_STREAM: StreamId = StreamId::new("update/terminates");

/// The handler that starts the updates of managed node groups, schedules their polls and records their progress.
pub(crate) struct GroupUpdates<'a> {
    model: &'a Model,
    key: RunKey,
    api: &'a ApiLayer,
    cluster: &'a ClusterState,
    ec2: &'a mut Ec2,
    metrics: &'a mut Metrics,
}

impl World {
    #[inline]
    pub(crate) fn group_updates(&mut self) -> GroupUpdates<'_> {
        GroupUpdates {
            model: &self.model,
            key: self.key,
            api: &self.api,
            cluster: &self.cluster,
            ec2: &mut self.ec2,
            metrics: &mut self.metrics,
        }
    }

    /// Handles a step of an update. Does nothing if the update has ended.
    #[inline(never)]
    pub(crate) fn handle_group_update_event(
        &mut self,
        now: SimTime,
        update: u16,
        step: UpdateStep,
        calendar: &mut Calendar,
    ) {
        let state = &self.ec2.node_group_updates[usize::from(update)];
        match (step, state.phase()) {
            (_, Phase::Ended) => {}
            (UpdateStep::Looks, Phase::SetUp) => self.launch_surge_instances(now, update, calendar),
            (UpdateStep::Looks, Phase::ScaleUp) => self.cordon_old_nodes_if_surge_ready(now, update, calendar),
            (UpdateStep::Looks, Phase::Upgrade) => self.drain_next_old_nodes(now, update, calendar),
            (UpdateStep::Looks, Phase::ScaleDown) => self.remove_next_surge_instance(now, update, calendar),
            (UpdateStep::GivesUp, Phase::ScaleUp) => {
                let reason = "NodeCreationFailure: new nodes did not join the cluster in every zone";
                self.group_updates().fail(now, update, reason);
            }
            (UpdateStep::DrainLimit(node), _) if state.is_draining(node) => {
                self.on_group_update_drain_timeout(now, update, node, calendar)
            }
            (UpdateStep::Settled(node), _) => {
                let distribution = self.model.parameters.node_group.terminate_time.clone();
                let time = distribution.duration(&mut self.key.draw(
                    TERMINATION_TIME_STREAM,
                    u64::from(node.0),
                    u64::from(update),
                ));
                let terminated_at = now + time + termination_delay_of(&self.model, &self.cluster, node);
                calendar.schedule(terminated_at, Event::GroupUpdate(update, UpdateStep::Terminated(node)));
            }
            (UpdateStep::Terminated(node), _) => {
                if self.cluster.nodes[node.index()].instance() != Instance::Terminated {
                    self.terminate_instance(now, node, calendar);
                }
                self.ec2.node_group_updates[usize::from(update)].forget_node(node);
                self.group_updates().schedule_poll(now, update, calendar);
            }
            (UpdateStep::GivesUp | UpdateStep::DrainLimit(_), _) => {}
        }
    }

    fn launch_surge_instances(&mut self, now: SimTime, update: u16, calendar: &mut Calendar) {
        let state = &mut self.ec2.node_group_updates[usize::from(update)];
        let group = state.group;
        let surge = state.surge(self.model.cluster.node_groups[group.index()].zones.len() as u32);
        state.surplus = surge;
        state.set_phase(Phase::ScaleUp);
        let progress = format!("scales up by {}", counted(surge as usize, "instance"));
        let cause = self.group_updates().record_progress(now, update, EventKind::UpdateScaleUp, &progress);
        self.ec2.node_groups[group.index()].add_surge(surge, cause);
        self.reconcile_node_group(now, group, calendar);
        let limit = now + self.model.parameters.creation.group_join_limit;
        calendar.schedule(limit, Event::GroupUpdate(update, UpdateStep::GivesUp));
        self.group_updates().schedule_poll(now, update, calendar);
    }

    /// Cordons the old nodes if the surge is complete, and otherwise checks again later. The surge is complete when all
    /// new nodes are Ready, and every zone that has an old node also has a new node.
    fn cordon_old_nodes_if_surge_ready(&mut self, now: SimTime, update: u16, calendar: &mut Calendar) {
        let state = &self.ec2.node_group_updates[usize::from(update)];
        let is_new =
            |(id, node): &(NodeId, &Node)| node.group == state.group && is_in_service(node) && !state.is_replacing(*id);
        let new = || (0..).map(NodeId).zip(&self.cluster.nodes).filter(is_new).map(|(_, node)| node);
        let has_new_node = |zone| new().any(|node| node.zone == zone);
        let all_ready = new().all(|node| node.ready() == Some(Ready::True));
        let exists = |node: &&NodeId| self.cluster.nodes[node.index()].instance() != Instance::Terminated;
        if !all_ready || !state.old().iter().filter(exists).all(|node| has_new_node(self.cluster.zone_of(*node))) {
            return self.group_updates().schedule_poll(now, update, calendar);
        }
        let old = state.old().to_vec();
        self.ec2.node_group_updates[usize::from(update)].set_phase(Phase::Upgrade);
        let cause = self.group_updates().record_progress(
            now,
            update,
            EventKind::UpdateUpgrade,
            "cordons the old nodes: the new nodes are Ready",
        );
        for node in old {
            self.cluster.nodes[node.index()].story = cause;
            self.cordon_node_for_removal(now, node, cause, calendar);
        }
        let wait_ends_at = now + self.model.parameters.node_group.update_wait;
        self.group_updates().schedule_poll(wait_ends_at, update, calendar);
    }

    /// Starts draining more old nodes, with at most `maxUnavailable` unavailable at a time. Starts the scale-down phase
    /// once all old nodes are terminated.
    fn drain_next_old_nodes(&mut self, now: SimTime, update: u16, calendar: &mut Calendar) {
        while let Some(node) = self.ec2.node_group_updates[usize::from(update)].start_next_drain() {
            if self.cluster.nodes[node.index()].instance() == Instance::Terminated {
                self.ec2.node_group_updates[usize::from(update)].forget_node(node);
                continue;
            }
            let limit = now + self.model.parameters.node_group.update_drain_limit;
            calendar.schedule(limit, Event::GroupUpdate(update, UpdateStep::DrainLimit(node)));
            for pod in self.cluster.nodes[node.index()].pods().to_vec() {
                self.request_eviction(now, pod, calendar);
            }
            self.terminate_old_node_if_drained(now, node, calendar);
        }
        if self.ec2.node_group_updates[usize::from(update)].has_replaced_all() {
            self.ec2.node_group_updates[usize::from(update)].set_phase(Phase::ScaleDown);
            let group = self.ec2.node_group_updates[usize::from(update)].group;
            self.ec2.node_groups[group.index()].kubelet = self.api.fleet.spec().minor;
            self.group_updates().record_progress(
                now,
                update,
                EventKind::UpdateScaleDown,
                "scales down: all old nodes are replaced",
            );
            self.group_updates().schedule_poll(now, update, calendar);
        }
    }

    /// Schedules the termination of a node that an update is draining, if only DaemonSet and finished pods remain.
    pub(crate) fn terminate_old_node_if_drained(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let Some(update) = self.ec2.node_group_updates.iter().position(|update| update.is_draining(node)) else {
            return;
        };
        let is_empty = self.cluster_view().is_node_empty(&self.cluster.nodes[node.index()]);
        if !is_empty || !self.ec2.node_group_updates[update].mark_drained(node) {
            return;
        }
        self.metrics.cluster_mut().on_node_drained();
        let (zone, cause) = (self.cluster.zone_of(node), self.ec2.node_group_updates[update].story);
        let name = self.model.zone_name(zone);
        let message = || format!("node in {name} is drained");
        self.metrics.timeline.record(now, Weight::Step, cause, EventKind::NodeEmptied, zone, message);
        let terminate_at = now + self.model.parameters.node_group.update_settle;
        calendar.schedule(terminate_at, Event::GroupUpdate(update as u16, UpdateStep::Settled(node)));
    }

    /// Fails the update after a drain timeout, or deletes the remaining pods if the update is forced.
    fn on_group_update_drain_timeout(&mut self, now: SimTime, update: u16, node: NodeId, calendar: &mut Calendar) {
        if !self.ec2.node_group_updates[usize::from(update)].force {
            let reason = "PodEvictionFailure: a PodDisruptionBudget kept pods on a node past the drain timeout";
            return self.group_updates().fail(now, update, reason);
        }
        let cause = self.group_updates().record_progress(
            now,
            update,
            EventKind::UpdateForce,
            "force-deletes the pods that could not be evicted",
        );
        for pod in self.cluster.nodes[node.index()].pods().to_vec() {
            let state = &self.cluster.pods[pod.index()];
            if state.is_active() && !state.is_being_deleted && !state.is_daemon() {
                self.request_pod_deletion(now, pod, Controller::Drain, cause, calendar);
            }
        }
    }

    /// Removes the next surge instance, or completes the update if none is left. Each removal waits until the previous
    /// node is drained, but not until its instance is terminated. As on EKS, the update completes early if an
    /// autoscaler scales the group up in the meantime.
    fn remove_next_surge_instance(&mut self, now: SimTime, update: u16, calendar: &mut Calendar) {
        let state = &self.ec2.node_group_updates[usize::from(update)];
        let (group, original_size, surplus, last_desired_size) = (state.group, state.before, state.surplus, state.left);
        let is_being_removed =
            |node: &&Node| node.group == group && node.is_cordoned() && node.instance() != Instance::Terminated;
        if self.cluster.nodes.iter().filter(is_being_removed).any(|node| !self.cluster_view().is_node_empty(node)) {
            return self.group_updates().schedule_poll(now, update, calendar);
        }
        let is_scaling_up =
            last_desired_size.is_some_and(|size| self.ec2.node_groups[group.index()].desired_size() > size);
        if surplus == 0 || is_scaling_up {
            let progress = if is_scaling_up {
                "completes without scaling down further, because the group is scaling up"
            } else {
                "completes"
            };
            self.group_updates().record_progress(now, update, EventKind::UpdateEnds, progress);
            self.metrics.cluster_mut().on_group_update_completed(now, update);
            return self.ec2.node_group_updates[usize::from(update)].set_phase(Phase::Ended);
        }
        let cause = self.ec2.node_group_updates[usize::from(update)].story;
        self.ec2.node_groups[group.index()].decrement_surge(original_size, cause);
        let state = &mut self.ec2.node_group_updates[usize::from(update)];
        state.surplus = surplus - 1;
        state.left = Some(self.ec2.node_groups[group.index()].desired_size());
        self.reconcile_node_group(now, group, calendar);
        self.group_updates().schedule_poll(now, update, calendar);
    }
}

impl GroupUpdates<'_> {
    /// Starts the update of a managed node group for the scenario step `index`.
    #[inline(never)]
    pub(crate) fn start(
        &mut self,
        now: SimTime,
        index: u32,
        group: GroupId,
        (max_unavailable, force): (u32, bool),
        calendar: &mut Calendar,
    ) {
        let is_in_progress = |update: &GroupUpdate| update.group == group && update.phase() != Phase::Ended;
        if self.ec2.node_group_updates.iter().any(is_in_progress) {
            return self.metrics.timeline.record_step_without_effect(
                now,
                index,
                "node group update is rejected: another update is in progress",
            );
        }
        if self.ec2.record_missing_ami(self.model, &mut self.metrics.timeline, now, group, self.api.fleet.spec().minor)
        {
            return;
        }
        let is_member = |node: &Node| node.group == group && is_in_service(node);
        let nodes = (0..).map(NodeId).zip(&self.cluster.nodes);
        let mut old: Vec<NodeId> = nodes.filter(|(_, node)| is_member(node)).map(|(id, _)| id).collect();
        old.sort_by_key(|node| self.key.draw(REPLACEMENT_ORDER_STREAM, u64::from(node.0), u64::from(index)).next_u64());
        let name = &self.model.cluster.node_groups[group.index()].name;
        let message = || format!("update of node group {name} begins: {} to replace", counted(old.len(), "node"));
        let involved = InvolvedObjects::from(group).with_dedup_key(u64::from(index));
        let cause = self.metrics.timeline.record(now, Weight::Turn, None, EventKind::UpdateBegins, involved, message);
        let before = self.ec2.node_groups[group.index()].desired_size();
        self.ec2.node_group_updates.push(GroupUpdate::new(group, before, max_unavailable, force, old, cause));
        let update = self.ec2.node_group_updates.len() as u16 - 1;
        self.metrics.cluster_mut().on_group_update_started(now, update);
        let setup = &self.model.parameters.node_group.update_setup;
        let delay = self.ec2.node_group_updates[usize::from(update)].draw_poll_delay(
            self.key,
            update,
            setup,
            SETUP_TIME_STREAM,
        );
        calendar.schedule(now + delay, Event::GroupUpdate(update, UpdateStep::Looks));
    }

    fn schedule_poll(&mut self, now: SimTime, update: u16, calendar: &mut Calendar) {
        let interval = &self.model.parameters.node_group.update_look;
        let delay = self.ec2.node_group_updates[usize::from(update)].draw_poll_delay(
            self.key,
            update,
            interval,
            POLL_DELAY_STREAM,
        );
        calendar.schedule(now + delay, Event::GroupUpdate(update, UpdateStep::Looks));
    }

    /// Records an update's progress on the timeline. Returns the new timeline event, which the caller passes on as the
    /// cause of later events.
    fn record_progress(&mut self, now: SimTime, update: u16, kind: EventKind, progress: &str) -> Cause {
        let state = &mut self.ec2.node_group_updates[usize::from(update)];
        let name = &self.model.cluster.node_groups[state.group.index()].name;
        let message = || format!("update of node group {name} {progress}");
        let involved = InvolvedObjects::from(state.group).with_dedup_key(u64::from(update));
        state.story =
            self.metrics.timeline.record(now, Weight::Turn, state.story, kind, involved, message).or(state.story);
        state.story
    }

    fn fail(&mut self, now: SimTime, update: u16, reason: &str) {
        self.record_progress(now, update, EventKind::UpdateFails, &format!("fails with {reason}"));
        self.ec2.node_group_updates[usize::from(update)].set_phase(Phase::Ended);
    }
}
