//! A node that the Cluster Autoscaler removes:
//!
//! ```text
//! scan -> requests take less than half of it, its pods would fit elsewhere -> unneeded -> ten minutes of that
//!     -> tainted -> 5 s -> its pods are evicted -> none left -> call to AWS: terminate, and want one less -> gone
//! a budget refuses for two minutes -> the taint is taken back, and nothing is removed for a while
//! ```
//!
//! Empty nodes go ten at a time, others one after another. Who drains stands for its requests, as for all drains.

use crate::api_op::ApiOp;
use crate::cause::Cause;
use crate::engine::cluster::node::{Instance, Node, Ready};
use crate::engine::cluster::pod::{Object, Owner};
use crate::engine::event::steps::ScalerStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::timeline::Involved;
use crate::engine::node_autoscaling::autoscaler::{Demand, Scaler};
use crate::engine::node_autoscaling::cluster_autoscaler::scale_down::{Phase, utilisation};
use crate::engine::world::World;
use crate::ids::{GroupId, NodeId, PodId, WorkloadId};
use crate::record::{EventKind, Weight};
use sim_kernel::{Purpose, SimTime};

const TERMINATE: Purpose = Purpose::new("cluster-autoscaler/terminate");

/// A node that is not needed.
#[derive(Clone, Copy, Debug)]
struct Unneeded {
    node: NodeId,
    is_empty: bool,
}

/// What a look at all nodes has thought out: who would go, who would take pods, and the pods thought elsewhere.
#[derive(Default)]
struct Thought {
    gone: Vec<bool>,
    takes: Vec<bool>,
    moves: Vec<(WorkloadId, NodeId, NodeId)>,
    next: usize,
}

impl World {
    /// The part of a scan that removes nodes.
    pub(crate) fn scale_in(&mut self, now: SimTime, calendar: &mut Calendar) {
        if !self.model.objects.node_autoscaling.cluster_autoscaler.scale_down {
            return;
        }
        let unneeded = self.unneeded_nodes(now);
        let nodes: Vec<NodeId> = unneeded.iter().map(|unneeded| unneeded.node).collect();
        self.cluster.scaler.scale_in.sees(now, &nodes);
        if self.cluster.scaler.scale_in.may_remove(now, &self.model.parameters.cluster_autoscaler) {
            self.remove_unneeded(now, &unneeded, calendar);
        }
    }

    /// The nodes that are not needed: empty ones, and those whose pods would fit on others that stay.
    fn unneeded_nodes(&mut self, now: SimTime) -> Vec<Unneeded> {
        let nodes = self.cluster.nodes.len();
        let mut thought = Thought { gone: vec![false; nodes], takes: vec![false; nodes], ..Thought::default() };
        let (mut unneeded, mut tried) = (Vec::new(), 0);
        for (order, node) in self.removable_nodes(now) {
            let is_empty = order == 0;
            if !is_empty {
                let most = self.model.parameters.cluster_autoscaler.scale_down_non_empty_candidates;
                if tried == most || thought.takes[node.index()] {
                    continue;
                }
                tried += 1;
                if !self.pods_fit_elsewhere(node, &mut thought) {
                    let again = now + self.model.parameters.cluster_autoscaler.unremovable_node_recheck;
                    self.cluster.scaler.scale_in.hold(node, again);
                    continue;
                }
            }
            thought.gone[node.index()] = true;
            unneeded.push(Unneeded { node, is_empty });
        }
        self.think_back(thought.moves);
        unneeded
    }

    /// Nodes that may be removed as far as they themselves go, in the order in which they are tried: the empty ones, those
    /// that were not needed before, the others.
    fn removable_nodes(&self, now: SimTime) -> Vec<(u8, NodeId)> {
        let threshold = self.model.parameters.cluster_autoscaler.scale_down_utilization_threshold;
        let scale_in = &self.cluster.scaler.scale_in;
        let all = (0..).map(NodeId).zip(&self.cluster.nodes);
        let mut found: Vec<(u8, NodeId)> = all
            .filter(|(id, node)| self.is_removable(*id, node) && scale_in.may_look(now, *id))
            .filter(|(id, node)| {
                let placement = &self.cluster.placement;
                node.ready() != Some(Ready::True)
                    || utilisation(placement.capacity_of(*id), placement.free_on(*id)) < threshold
            })
            .map(|(id, node)| match (self.is_without_pods(node), scale_in.unneeded_since(id)) {
                (true, _) => (0, id),
                (false, Some(_)) => (1, id),
                (false, None) => (2, id),
            })
            .collect();
        found.sort_unstable();
        found
    }

    /// Whether a node is of a group that is scaled, has started, and does not go already. One that somebody has drained is
    /// removed as any other.
    fn is_removable(&self, id: NodeId, node: &Node) -> bool {
        let has_started = node.has_been_ready() && node.ready().is_some();
        let starts = node.ready() == Some(Ready::True) && node.is_tainted();
        let is_updated = self.cluster.updates.iter().any(|update| update.replaces(id));
        let is_leaving = self.cluster.scaler.scale_in.removes(id) || is_updated;
        let goes = node.is_cordoned() || node.instance() == Instance::Terminated || is_leaving;
        let is_protected = self.observed_node(id).is_some_and(|observed| observed.scale_down_disabled);
        self.is_scaled(node.group.index()) && has_started && !starts && !goes && !is_protected
    }

    /// Whether only pods of DaemonSets are on a node, and pods that have done their work.
    pub(crate) fn is_without_pods(&self, node: &Node) -> bool {
        node.pods().iter().all(|pod| {
            let state = &self.cluster.pods[pod.index()];
            state.is_daemon() || state.object() == Object::Finished
        })
    }

    /// Whether the pods of a node may be moved and would fit on others. If so, they are thought to be there.
    fn pods_fit_elsewhere(&mut self, node: NodeId, thought: &mut Thought) -> bool {
        let first = thought.moves.len();
        for pod in self.cluster.nodes[node.index()].pods().to_vec() {
            let state = &self.cluster.pods[pod.index()];
            if state.is_daemon() || !state.is_active() || self.is_expendable(state.deployment) {
                continue;
            }
            let workload = state.deployment;
            let to = if self.blocks_scale_down(pod) { None } else { self.think_away(pod, node, thought) };
            let Some(to) = to else {
                self.think_back(thought.moves.split_off(first));
                return false;
            };
            thought.moves.push((workload, node, to));
        }
        thought.moves[first..].iter().for_each(|(_, _, to)| thought.takes[to.index()] = true);
        true
    }

    /// Thinks away nodes that go together: their pods are on others, as far as there is room. `see` gets those that have none,
    /// and a world that is so; then all is as before.
    pub(crate) fn think_without<T>(&mut self, going: &[NodeId], see: impl FnOnce(&mut Self, Vec<Demand>) -> T) -> T {
        let mut thought = Thought { gone: vec![false; self.cluster.nodes.len()], ..Thought::default() };
        going.iter().chain(&self.cluster.karpenter.going()).for_each(|node| thought.gone[node.index()] = true);
        let (mut homeless, mut lifted): (Vec<Demand>, Vec<(WorkloadId, NodeId)>) = Default::default();
        let pods_of = |node: NodeId| self.cluster.nodes[node.index()].pods().iter().map(move |pod| (*pod, node));
        let pods: Vec<(PodId, NodeId)> = going.iter().copied().flat_map(pods_of).collect();
        for (pod, node) in pods {
            let state = &self.cluster.pods[pod.index()];
            if state.is_daemon() || !state.is_active() {
                continue;
            }
            let demand = self.demand_of(pod);
            let workload = demand.workload;
            // Where one pod found no room, its like finds none.
            let has_like = homeless.iter().any(|like| (like.workload, like.zone) == (workload, demand.zone));
            let to = if has_like { None } else { self.think_away(pod, node, &mut thought) };
            match to {
                Some(to) => thought.moves.push((workload, node, to)),
                None => {
                    demand.join(&mut homeless);
                    self.cluster.placement.lift(workload, node);
                    lifted.push((workload, node));
                }
            }
        }
        let seen = see(self, homeless);
        lifted.into_iter().for_each(|(workload, node)| self.cluster.placement.put(workload, node));
        self.think_back(thought.moves);
        seen
    }

    /// Pods that were thought elsewhere are thought where they are.
    fn think_back(&mut self, moves: Vec<(WorkloadId, NodeId, NodeId)>) {
        for (workload, from, to) in moves.into_iter().rev() {
            self.cluster.placement.lift(workload, to);
            self.cluster.placement.put(workload, from);
        }
    }

    /// Whether a pod keeps the Cluster Autoscaler from removing its node. Follows the order of the rules in upstream's
    /// `simulator/drainability/rules`: `safe-to-evict: "true"` overrides all but the PodDisruptionBudget.
    fn blocks_scale_down(&self, pod: PodId) -> bool {
        let (state, rules) = (&self.cluster.pods[pod.index()], self.disruption_rules_of(pod));
        let flags = &self.model.objects.node_autoscaling.cluster_autoscaler;
        let is_bare = rules.is_unmanaged || matches!(state.owner(), Owner::Nobody(_));
        let is_unguarded_system_pod = self.model.namespace_of(state.deployment.index()) == "kube-system"
            && self.budgets_of(state.deployment).is_empty();
        let is_safe = rules.safe_to_evict.unwrap_or(
            !(is_bare
                || flags.skip_nodes_with_system_pods && is_unguarded_system_pod
                || flags.skip_nodes_with_local_storage && rules.has_local_storage),
        );
        !is_safe || self.budget_refuses(ApiOp::EvictPod(pod))
    }

    /// Whether the Cluster Autoscaler ignores the pods of a workload for their low priority.
    pub(crate) fn is_expendable(&self, workload: WorkloadId) -> bool {
        self.model.priority(workload.index())
            < self.model.objects.node_autoscaling.cluster_autoscaler.expendable_priority_cutoff
    }

    /// Thinks a pod away from its node, to the next node with room for it, in the zone of its volume if it has one.
    fn think_away(&mut self, pod: PodId, from: NodeId, thought: &mut Thought) -> Option<NodeId> {
        let workload = self.cluster.pods[pod.index()].deployment;
        let (pinned, nodes) = (self.cluster.volumes.zone_of(pod), &self.cluster.nodes);
        let placement = &mut self.cluster.placement;
        placement.lift(workload, from);
        let count = placement.nodes();
        let mut order = (0..count).map(|step| (thought.next + step) % count);
        let takes = |index: &usize| {
            let node = NodeId(*index as u32);
            let admits = || placement.node_admits(workload, node);
            let stays = node != from && !thought.gone[*index];
            let has_volume = pinned.is_none_or(|zone| nodes[*index].zone == zone);
            stays && has_volume && placement.is_fit(workload, node) && admits().pods.min(admits().per_node) > 0
        };
        let found = order.find(takes);
        match found {
            Some(index) => {
                thought.next = index;
                placement.put(workload, NodeId(index as u32));
            }
            None => placement.put(workload, from),
        }
        found.map(|index| NodeId(index as u32))
    }

    /// Removes nodes that have been unneeded for long enough: empty ones together, else one other.
    fn remove_unneeded(&mut self, now: SimTime, unneeded: &[Unneeded], calendar: &mut Calendar) {
        let ripe: Vec<Unneeded> = unneeded.iter().copied().filter(|found| self.is_ripe(now, found.node)).collect();
        let removals = self.cluster.scaler.scale_in.removals();
        let drained = removals.iter().filter(|removal| !removal.is_empty).count();
        let parameters = &self.model.parameters.cluster_autoscaler;
        let room = (parameters.max_empty_bulk_delete as usize).saturating_sub(removals.len());
        let drains = (parameters.max_drain_parallelism as usize).saturating_sub(drained);
        let (empty, others): (Vec<Unneeded>, Vec<Unneeded>) = ripe.into_iter().partition(|found| found.is_empty);
        let (count, chosen) = if empty.is_empty() { (room.min(drains), others) } else { (room, empty) };
        let mut started = 0;
        for found in chosen {
            if started < count && self.start_removal(now, found, started as u64, calendar) {
                started += 1;
            }
        }
    }

    fn is_ripe(&self, now: SimTime, node: NodeId) -> bool {
        let parameters = &self.model.parameters.cluster_autoscaler;
        let time = match self.cluster.nodes[node.index()].ready() {
            Some(Ready::True) => parameters.scale_down_unneeded_time,
            _ => parameters.scale_down_unready_time,
        };
        self.cluster.scaler.scale_in.unneeded_since(node).is_some_and(|since| now >= since + time)
    }

    /// Whether a group may lose one more.
    fn may_shrink(&self, group: GroupId) -> bool {
        let state = &self.cluster.groups[group.index()];
        state.wanted() > state.min() + self.cluster.scaler.scale_in.leaving(group)
    }

    /// A node is to go: it is tainted. Whether its group is still above its smallest size.
    fn start_removal(&mut self, now: SimTime, found: Unneeded, nth: u64, calendar: &mut Calendar) -> bool {
        let node = found.node;
        let group = self.cluster.nodes[node.index()].group;
        if !self.may_shrink(group) {
            return false;
        }
        self.cluster.scaler.scale_in.starts(now, node, group, found.is_empty);
        self.cluster.scaler.scan_loop.acts(now);
        let zone = self.zone_name(self.cluster.zone_of(node));
        let name = &self.model.cluster.node_groups[group.index()].name;
        let (kind, what) = if found.is_empty {
            (EventKind::AutoscalerRemovesEmpty, "an empty node")
        } else {
            (EventKind::AutoscalerRemoves, "an underutilized node")
        };
        let cause = self.cluster.scaler.scale_in.story;
        let note = || format!("Cluster Autoscaler removes {what} in {zone} from node group {name}");
        let subject = Involved::from(group).in_zone(self.cluster.zone_of(node));
        let story = self.metrics.timeline.record(now, Weight::Turn, cause, kind, subject, note);
        self.cluster.nodes[node.index()].story = story.or(cause);
        self.cordon_for_removal(now, node, story.or(cause), calendar);
        let parameters = &self.model.parameters;
        let drains =
            now + parameters.cluster_autoscaler.node_delete_delay_after_taint + parameters.controllers.pace * nth;
        calendar.schedule(drains, Event::ClusterAutoscaler(ScalerStep::Drains(node)));
        true
    }

    /// A node on its way out has come a step further. While nothing acts, it waits.
    pub(crate) fn removal(&mut self, now: SimTime, step: ScalerStep, node: NodeId, calendar: &mut Calendar) {
        if self.cluster.nodes[node.index()].instance() == Instance::Terminated {
            return self.cluster.scaler.scale_in.ends(now, node);
        }
        if self.cluster.scaler.scale_in.removal(node).is_none() {
            return;
        }
        if !self.autoscaler_acts(now, Scaler::ClusterAutoscaler) {
            let again = now + self.model.parameters.cluster_autoscaler.scan_interval;
            return calendar.schedule(again, Event::ClusterAutoscaler(step));
        }
        match step {
            ScalerStep::Drains(_) => self.drain_unneeded(now, node, calendar),
            ScalerStep::DrainEnds(_) => self.look_at_drain(now, node, calendar),
            _ => self.remove_node(now, node, calendar),
        }
    }

    fn drain_unneeded(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if self.is_without_pods(&self.cluster.nodes[node.index()]) {
            return self.call_for_end(now, node, calendar);
        }
        if let Some(removal) = self.cluster.scaler.scale_in.removal(node) {
            (removal.phase, removal.drains_since) = (Phase::Drains, now);
        }
        for pod in self.cluster.nodes[node.index()].pods().to_vec() {
            self.evict(now, pod, calendar);
        }
        let ends = now + self.model.parameters.cluster_autoscaler.max_pod_eviction_time;
        calendar.schedule(ends, Event::ClusterAutoscaler(ScalerStep::DrainEnds(node)));
    }

    /// Whether the Cluster Autoscaler drains a node now.
    pub(crate) fn is_drained_by_autoscaler(&self, node: NodeId) -> bool {
        let removals = self.cluster.scaler.scale_in.removals();
        removals.iter().any(|removal| removal.node == node && removal.phase == Phase::Drains)
    }

    /// A node that is drained has lost a pod.
    pub(crate) fn unneeded_node_loses_pod(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if self.is_drained_by_autoscaler(node) && self.is_without_pods(&self.cluster.nodes[node.index()]) {
            self.call_for_end(now, node, calendar);
        }
    }

    /// The node is empty: AWS is told to terminate its instance.
    fn call_for_end(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if let Some(removal) = self.cluster.scaler.scale_in.removal(node) {
            removal.phase = Phase::Terminates;
        }
        let law = &self.model.parameters.cluster_autoscaler.cloud_call_time;
        let time = law.duration(&mut self.key.draw(TERMINATE, u64::from(node.0), 0));
        calendar.schedule(now + time, Event::ClusterAutoscaler(ScalerStep::Removes(node)));
    }

    /// Evictions have been tried for as long as they may, or pods have had the longest grace: the removal fails, unless
    /// all pods are Terminating within it.
    fn look_at_drain(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let parameters = &self.model.parameters.cluster_autoscaler;
        let scale_in = &self.cluster.scaler.scale_in;
        let Some(removal) = scale_in.removals().iter().find(|removal| removal.node == node) else { return };
        let last = removal.drains_since + parameters.max_graceful_termination;
        let pods = self.cluster.nodes[node.index()].pods().iter();
        let stays = { pods }.any(|pod| {
            let state = &self.cluster.pods[pod.index()];
            !state.is_daemon() && state.is_active()
        });
        match removal.phase {
            Phase::Drains if stays || now >= last => {
                self.removal_fails(now, node, "its pods could not be evicted", calendar)
            }
            Phase::Drains => calendar.schedule(last, Event::ClusterAutoscaler(ScalerStep::DrainEnds(node))),
            Phase::Tainted | Phase::Terminates => {}
        }
    }

    fn removal_fails(&mut self, now: SimTime, node: NodeId, why: &str, calendar: &mut Calendar) {
        let again = now + self.model.parameters.cluster_autoscaler.unremovable_node_recheck;
        self.cluster.scaler.scale_in.fails(now, node, again);
        let (zone, cause) = (self.cluster.zone_of(node), self.cluster.nodes[node.index()].story);
        let name = self.zone_name(zone);
        let note = || format!("Cluster Autoscaler cancels the removal of a node in {name}: {why}");
        self.metrics.timeline.record(now, Weight::Step, cause, EventKind::AutoscalerKeeps, zone, note);
        self.order(now, ApiOp::UncordonNode(node), cause, calendar);
    }

    /// The nodes that a pod of the Cluster Autoscaler had begun to remove are taken back by the one that follows.
    pub(crate) fn take_removals_back(&mut self, now: SimTime, calendar: &mut Calendar) {
        for removal in self.cluster.scaler.scale_in.begins() {
            let cause = self.cluster.nodes[removal.node.index()].story;
            self.order(now, ApiOp::UncordonNode(removal.node), cause, calendar);
        }
    }

    /// A node takes pods again.
    pub(crate) fn node_is_uncordoned(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        self.cluster.nodes[node.index()].is_made_schedulable();
        self.node_may_open(now, node, calendar);
    }

    /// AWS terminates the instance, and the group wants one less.
    fn remove_node(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let (group, zone) = (self.cluster.nodes[node.index()].group, self.cluster.zone_of(node));
        let wanted = self.cluster.groups[group.index()].wanted();
        if wanted <= self.cluster.groups[group.index()].min() {
            return self.removal_fails(now, node, "its node group is at its minimum size", calendar);
        }
        let name = self.zone_name(zone);
        let cause = self.cluster.nodes[node.index()].story;
        let note = || format!("Cluster Autoscaler terminates an unneeded instance in {name}");
        let story = self.metrics.timeline.record(now, Weight::Step, cause, EventKind::InstanceUnneeded, zone, note);
        self.cluster.nodes[node.index()].story = story.or(cause);
        self.cluster.scaling.node_is_removed();
        self.cluster.scaler.scale_in.ends(now, node);
        self.terminate_and_want_less(now, node, calendar);
    }

    /// AWS is told to terminate an instance in such a way that its group does not replace it.
    pub(crate) fn terminate_and_want_less(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let (group, zone) = (self.cluster.nodes[node.index()].group, self.cluster.zone_of(node));
        let state = &mut self.cluster.groups[group.index()];
        state.want(state.wanted() - 1);
        state.leaves(zone);
        self.cluster.nodes[node.index()].cordon();
        self.terminate(now, node, calendar);
    }

    /// Where nodes are looked after, the last fact that had a pod deleted is why a node is not needed.
    pub(crate) fn note_why_pods_leave(&mut self, cause: Cause) {
        if self.model.autoscaler.is_some() && cause.is_some() {
            self.cluster.scaler.scale_in.story = cause;
        }
    }
}
