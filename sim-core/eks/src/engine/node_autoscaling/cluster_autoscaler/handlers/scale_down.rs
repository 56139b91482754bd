//! The Cluster Autoscaler's node removal:
//!
//! ```text
//! scan -> utilization below 50 %, pods fit elsewhere -> unneeded for 10 min -> tainted -> 5 s -> pods evicted
//!     -> node empty -> AWS call: terminate the instance and decrement the desired size
//! a PodDisruptionBudget blocks evictions for 2 min -> the taint is removed, and scale-down cools down
//! ```
//!
//! Up to ten empty nodes are removed at once, other nodes one at a time. The shared drain client sends the evictions.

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

/// A node that the cluster does not need.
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
    /// Runs the scale-down half of a scan.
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

    /// Returns the unneeded nodes: empty nodes, and nodes whose pods would fit on the remaining ones.
    fn unneeded_nodes(&mut self, now: SimTime) -> Vec<Unneeded> {
        let nodes = self.cluster.nodes.len();
        let mut simulation = Thought { gone: vec![false; nodes], takes: vec![false; nodes], ..Thought::default() };
        let (mut unneeded, mut tried) = (Vec::new(), 0);
        for (rank, node) in self.removable_nodes(now) {
            let is_empty = rank == 0;
            if !is_empty {
                let limit = self.model.parameters.cluster_autoscaler.scale_down_non_empty_candidates;
                if tried == limit || simulation.takes[node.index()] {
                    continue;
                }
                tried += 1;
                if !self.pods_fit_elsewhere(node, &mut simulation) {
                    let recheck_at = now + self.model.parameters.cluster_autoscaler.unremovable_node_recheck;
                    self.cluster.scaler.scale_in.hold(node, recheck_at);
                    continue;
                }
            }
            simulation.gone[node.index()] = true;
            unneeded.push(Unneeded { node, is_empty });
        }
        self.think_back(simulation.moves);
        unneeded
    }

    /// Returns the nodes that are eligible for scale-down, each with its rank, in the order in which they are
    /// simulated: empty nodes (0), previously unneeded nodes (1), then the rest (2).
    fn removable_nodes(&self, now: SimTime) -> Vec<(u8, NodeId)> {
        let threshold = self.model.parameters.cluster_autoscaler.scale_down_utilization_threshold;
        let scale_in = &self.cluster.scaler.scale_in;
        let all = (0..).map(NodeId).zip(&self.cluster.nodes);
        let mut eligible: Vec<(u8, NodeId)> = all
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
        eligible.sort_unstable();
        eligible
    }

    /// Returns whether a node is in an autoscaled group, has finished starting and is not already being removed. A node
    /// that a user has drained is eligible like any other.
    fn is_removable(&self, id: NodeId, node: &Node) -> bool {
        let has_started = node.has_been_ready() && node.ready().is_some();
        let has_startup_taint = node.ready() == Some(Ready::True) && node.is_tainted();
        let is_updated = self.cluster.updates.iter().any(|update| update.replaces(id));
        let is_leaving = self.cluster.scaler.scale_in.removes(id) || is_updated;
        let is_going_away = node.is_cordoned() || node.instance() == Instance::Terminated || is_leaving;
        let is_protected = self.observed_node(id).is_some_and(|observed| observed.scale_down_disabled);
        self.is_scaled(node.group.index()) && has_started && !has_startup_taint && !is_going_away && !is_protected
    }

    /// Returns whether a node runs only DaemonSet pods and finished pods.
    pub(crate) fn is_without_pods(&self, node: &Node) -> bool {
        node.pods().iter().all(|pod| {
            let state = &self.cluster.pods[pod.index()];
            state.is_daemon() || state.object() == Object::Finished
        })
    }

    /// Returns whether all pods of a node are evictable and fit on other nodes. If so, their moves stay in the
    /// simulation.
    fn pods_fit_elsewhere(&mut self, node: NodeId, simulation: &mut Thought) -> bool {
        let first = simulation.moves.len();
        for pod in self.cluster.nodes[node.index()].pods().to_vec() {
            let state = &self.cluster.pods[pod.index()];
            if state.is_daemon() || !state.is_active() || self.is_expendable(state.deployment) {
                continue;
            }
            let workload = state.deployment;
            let to = if self.blocks_scale_down(pod) { None } else { self.think_away(pod, node, simulation) };
            let Some(to) = to else {
                self.think_back(simulation.moves.split_off(first));
                return false;
            };
            simulation.moves.push((workload, node, to));
        }
        simulation.moves[first..].iter().for_each(|(_, _, to)| simulation.takes[to.index()] = true);
        true
    }

    /// Simulates removing `nodes`, in addition to the `disrupting` ones that are already being removed. Calls `inspect`
    /// with the resulting cluster and the pods that fit nowhere, then reverts the simulation.
    pub(crate) fn think_without<T>(
        &mut self,
        nodes: &[NodeId],
        inspect: impl FnOnce(&mut Self, Vec<Demand>) -> T,
    ) -> T {
        let mut simulation = Thought { gone: vec![false; self.cluster.nodes.len()], ..Thought::default() };
        nodes.iter().chain(&self.cluster.karpenter.going()).for_each(|node| simulation.gone[node.index()] = true);
        let (mut unplaced, mut lifted): (Vec<Demand>, Vec<(WorkloadId, NodeId)>) = Default::default();
        let pods_of = |node: NodeId| self.cluster.nodes[node.index()].pods().iter().map(move |pod| (*pod, node));
        let pods: Vec<(PodId, NodeId)> = nodes.iter().copied().flat_map(pods_of).collect();
        for (pod, node) in pods {
            let state = &self.cluster.pods[pod.index()];
            if state.is_daemon() || !state.is_active() {
                continue;
            }
            let demand = self.demand_of(pod);
            let workload = demand.workload;
            // If one pod did not fit, an equivalent pod does not fit either.
            let has_failed_before =
                unplaced.iter().any(|other| (other.workload, other.zone) == (workload, demand.zone));
            let to = if has_failed_before { None } else { self.think_away(pod, node, &mut simulation) };
            match to {
                Some(to) => simulation.moves.push((workload, node, to)),
                None => {
                    demand.join(&mut unplaced);
                    self.cluster.placement.lift(workload, node);
                    lifted.push((workload, node));
                }
            }
        }
        let result = inspect(self, unplaced);
        lifted.into_iter().for_each(|(workload, node)| self.cluster.placement.put(workload, node));
        self.think_back(simulation.moves);
        result
    }

    /// Reverts simulated pod moves.
    fn think_back(&mut self, moves: Vec<(WorkloadId, NodeId, NodeId)>) {
        for (workload, from, to) in moves.into_iter().rev() {
            self.cluster.placement.lift(workload, to);
            self.cluster.placement.put(workload, from);
        }
    }

    /// Returns whether a pod keeps the Cluster Autoscaler from removing its node. Follows the order of the rules in
    /// upstream's
    /// `simulator/drainability/rules`: `safe-to-evict: "true"` overrides all but the PodDisruptionBudget.
    fn blocks_scale_down(&self, pod: PodId) -> bool {
        let (state, rules) = (&self.cluster.pods[pod.index()], self.disruption_rules_of(pod));
        let flags = &self.model.objects.node_autoscaling.cluster_autoscaler;
        let is_bare = rules.is_unmanaged || matches!(state.owner(), Owner::Nobody(_));
        let is_unguarded_system_pod = self.model.namespace_of(state.deployment.index()) == "kube-system"
            && self.budget_view().of(state.deployment).is_empty();
        let is_safe = rules.safe_to_evict.unwrap_or(
            !(is_bare
                || flags.skip_nodes_with_system_pods && is_unguarded_system_pod
                || flags.skip_nodes_with_local_storage && rules.has_local_storage),
        );
        !is_safe || self.budget_view().refuses(ApiOp::EvictPod(pod))
    }

    /// Returns whether a workload's priority is below `--expendable-pods-priority-cutoff`.
    pub(crate) fn is_expendable(&self, workload: WorkloadId) -> bool {
        self.model.priority(workload.index())
            < self.model.objects.node_autoscaling.cluster_autoscaler.expendable_priority_cutoff
    }

    /// Simulates moving a pod to the next node that fits it, in the zone of its volume if it has one.
    fn think_away(&mut self, pod: PodId, from: NodeId, simulation: &mut Thought) -> Option<NodeId> {
        let workload = self.cluster.pods[pod.index()].deployment;
        let (volume_zone, nodes) = (self.cluster.volumes.zone_of(pod), &self.cluster.nodes);
        let placement = &mut self.cluster.placement;
        placement.lift(workload, from);
        let count = placement.nodes();
        let mut order = (0..count).map(|step| (simulation.next + step) % count);
        let fits = |index: &usize| {
            let node = NodeId(*index as u32);
            let admits = || placement.node_admits(workload, node);
            let is_remaining = node != from && !simulation.gone[*index];
            let is_in_volume_zone = volume_zone.is_none_or(|zone| nodes[*index].zone == zone);
            is_remaining
                && is_in_volume_zone
                && placement.is_fit(workload, node)
                && admits().pods.min(admits().per_node) > 0
        };
        let found = order.find(fits);
        match found {
            Some(index) => {
                simulation.next = index;
                placement.put(workload, NodeId(index as u32));
            }
            None => placement.put(workload, from),
        }
        found.map(|index| NodeId(index as u32))
    }

    /// Starts removing nodes that have been unneeded for long enough. Nodes with pods are removed only if no empty node
    /// is due.
    fn remove_unneeded(&mut self, now: SimTime, unneeded: &[Unneeded], calendar: &mut Calendar) {
        let due: Vec<Unneeded> =
            unneeded.iter().copied().filter(|candidate| self.is_ripe(now, candidate.node)).collect();
        let removals = self.cluster.scaler.scale_in.removals();
        let drained = removals.iter().filter(|removal| !removal.is_empty).count();
        let parameters = &self.model.parameters.cluster_autoscaler;
        let free_slots = (parameters.max_empty_bulk_delete as usize).saturating_sub(removals.len());
        let free_drain_slots = (parameters.max_drain_parallelism as usize).saturating_sub(drained);
        let (empty, others): (Vec<Unneeded>, Vec<Unneeded>) = due.into_iter().partition(|candidate| candidate.is_empty);
        let (count, chosen) =
            if empty.is_empty() { (free_slots.min(free_drain_slots), others) } else { (free_slots, empty) };
        let mut started = 0;
        for candidate in chosen {
            if started < count && self.start_removal(now, candidate, started as u64, calendar) {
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

    /// Returns whether a group stays at or above its minimum size if it loses one more node.
    fn may_shrink(&self, group: GroupId) -> bool {
        let state = &self.cluster.groups[group.index()];
        state.wanted() > state.min() + self.cluster.scaler.scale_in.leaving(group)
    }

    /// Taints a node for removal. Returns false if its group is at its minimum size.
    fn start_removal(&mut self, now: SimTime, unneeded: Unneeded, nth: u64, calendar: &mut Calendar) -> bool {
        let node = unneeded.node;
        let group = self.cluster.nodes[node.index()].group;
        if !self.may_shrink(group) {
            return false;
        }
        self.cluster.scaler.scale_in.starts(now, node, group, unneeded.is_empty);
        self.cluster.scaler.scan_loop.acts(now);
        let zone = self.zone_name(self.cluster.zone_of(node));
        let name = &self.model.cluster.node_groups[group.index()].name;
        let (kind, what) = if unneeded.is_empty {
            (EventKind::AutoscalerRemovesEmpty, "an empty node")
        } else {
            (EventKind::AutoscalerRemoves, "an underutilized node")
        };
        let cause = self.cluster.scaler.scale_in.story;
        let note = || format!("Cluster Autoscaler removes {what} in {zone} from node group {name}");
        let subject = Involved::from(group).in_zone(self.cluster.zone_of(node));
        let event = self.metrics.timeline.record(now, Weight::Turn, cause, kind, subject, note);
        self.cluster.nodes[node.index()].story = event.or(cause);
        self.cordon_for_removal(now, node, event.or(cause), calendar);
        let parameters = &self.model.parameters;
        let drain_at =
            now + parameters.cluster_autoscaler.node_delete_delay_after_taint + parameters.controllers.pace * nth;
        calendar.schedule(drain_at, Event::ClusterAutoscaler(ScalerStep::Drains(node)));
        true
    }

    /// Handles the next step of a node removal. The step is postponed while the autoscaler cannot act.
    pub(crate) fn removal(&mut self, now: SimTime, step: ScalerStep, node: NodeId, calendar: &mut Calendar) {
        if self.cluster.nodes[node.index()].instance() == Instance::Terminated {
            return self.cluster.scaler.scale_in.ends(now, node);
        }
        if self.cluster.scaler.scale_in.removal(node).is_none() {
            return;
        }
        if !self.autoscaler_acts(now, Scaler::ClusterAutoscaler) {
            let retry_at = now + self.model.parameters.cluster_autoscaler.scan_interval;
            return calendar.schedule(retry_at, Event::ClusterAutoscaler(step));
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

    /// Returns whether the Cluster Autoscaler is draining a node.
    pub(crate) fn is_drained_by_autoscaler(&self, node: NodeId) -> bool {
        let removals = self.cluster.scaler.scale_in.removals();
        removals.iter().any(|removal| removal.node == node && removal.phase == Phase::Drains)
    }

    /// Terminates a node that the Cluster Autoscaler is draining, if its last pod is gone.
    pub(crate) fn unneeded_node_loses_pod(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if self.is_drained_by_autoscaler(node) && self.is_without_pods(&self.cluster.nodes[node.index()]) {
            self.call_for_end(now, node, calendar);
        }
    }

    /// Calls AWS to terminate the instance of an empty node.
    fn call_for_end(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if let Some(removal) = self.cluster.scaler.scale_in.removal(node) {
            removal.phase = Phase::Terminates;
        }
        let distribution = &self.model.parameters.cluster_autoscaler.cloud_call_time;
        let time = distribution.duration(&mut self.key.draw(TERMINATE, u64::from(node.0), 0));
        calendar.schedule(now + time, Event::ClusterAutoscaler(ScalerStep::Removes(node)));
    }

    /// Handles a drain timeout. The removal fails if a pod is not evicted within `--max-pod-eviction-time`, or has not
    /// terminated within `--max-graceful-termination-sec`.
    fn look_at_drain(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let parameters = &self.model.parameters.cluster_autoscaler;
        let scale_in = &self.cluster.scaler.scale_in;
        let Some(removal) = scale_in.removals().iter().find(|removal| removal.node == node) else { return };
        let deadline = removal.drains_since + parameters.max_graceful_termination;
        let pods = self.cluster.nodes[node.index()].pods().iter();
        let has_unevicted_pod = { pods }.any(|pod| {
            let state = &self.cluster.pods[pod.index()];
            !state.is_daemon() && state.is_active()
        });
        match removal.phase {
            Phase::Drains if has_unevicted_pod || now >= deadline => {
                self.removal_fails(now, node, "its pods could not be evicted", calendar)
            }
            Phase::Drains => calendar.schedule(deadline, Event::ClusterAutoscaler(ScalerStep::DrainEnds(node))),
            Phase::Tainted | Phase::Terminates => {}
        }
    }

    fn removal_fails(&mut self, now: SimTime, node: NodeId, reason: &str, calendar: &mut Calendar) {
        let recheck_at = now + self.model.parameters.cluster_autoscaler.unremovable_node_recheck;
        self.cluster.scaler.scale_in.fails(now, node, recheck_at);
        let (zone, cause) = (self.cluster.zone_of(node), self.cluster.nodes[node.index()].story);
        let name = self.zone_name(zone);
        let note = || format!("Cluster Autoscaler cancels the removal of a node in {name}: {reason}");
        self.metrics.timeline.record(now, Weight::Step, cause, EventKind::AutoscalerKeeps, zone, note);
        self.order(now, ApiOp::UncordonNode(node), cause, calendar);
    }

    pub(crate) fn take_removals_back(&mut self, now: SimTime, calendar: &mut Calendar) {
        for removal in self.cluster.scaler.scale_in.begins() {
            let cause = self.cluster.nodes[removal.node.index()].story;
            self.order(now, ApiOp::UncordonNode(removal.node), cause, calendar);
        }
    }

    /// Makes an uncordoned node schedulable again.
    pub(crate) fn node_is_uncordoned(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        self.cluster.nodes[node.index()].is_made_schedulable();
        self.node_may_open(now, node, calendar);
    }

    /// Completes a removal, unless the group has reached its minimum size in the meantime.
    fn remove_node(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let (group, zone) = (self.cluster.nodes[node.index()].group, self.cluster.zone_of(node));
        let desired = self.cluster.groups[group.index()].wanted();
        if desired <= self.cluster.groups[group.index()].min() {
            return self.removal_fails(now, node, "its node group is at its minimum size", calendar);
        }
        let name = self.zone_name(zone);
        let cause = self.cluster.nodes[node.index()].story;
        let note = || format!("Cluster Autoscaler terminates an unneeded instance in {name}");
        let event = self.metrics.timeline.record(now, Weight::Step, cause, EventKind::InstanceUnneeded, zone, note);
        self.cluster.nodes[node.index()].story = event.or(cause);
        self.cluster.scaling.node_is_removed();
        self.cluster.scaler.scale_in.ends(now, node);
        self.terminate_and_want_less(now, node, calendar);
    }

    /// Terminates an instance and decrements its group's desired size, so that it is not replaced.
    pub(crate) fn terminate_and_want_less(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let (group, zone) = (self.cluster.nodes[node.index()].group, self.cluster.zone_of(node));
        let state = &mut self.cluster.groups[group.index()];
        state.want(state.wanted() - 1);
        state.leaves(zone);
        self.cluster.nodes[node.index()].cordon();
        self.terminate(now, node, calendar);
    }

    /// Remembers the cause of the latest pod deletion, to which the timeline attributes later node removals.
    pub(crate) fn note_why_pods_leave(&mut self, cause: Cause) {
        if self.model.autoscaler.is_some() && cause.is_some() {
            self.cluster.scaler.scale_in.story = cause;
        }
    }
}
