//! Node drains:
//!
//! ```text
//! cordon -> EvictPod for each pod -> (refused by a budget: 429, retried after 5 s) -> Terminating -> removed
//! no pods left -> the next node
//! ```
//!
//! The drain client is not part of the controller manager, so its queued requests survive a change of leader.

use crate::api_op::{ApiOp, Outcome};
use crate::cause::Cause;
use crate::engine::cluster::node::{Instance, Node};
use crate::engine::cluster::pod::Owner;
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::timeline::InvolvedObjects;
use crate::engine::world::World;
use crate::ids::{GroupId, NodeId, PodId};
use crate::plan::Change;
use crate::quantity::counted;
use crate::record::{EventKind, Weight};
use crate::spec::Spec;
use sim_kernel::{SimTime, SortedSet, StreamId};

const RETRY_JITTER_STREAM: StreamId = StreamId::new("drain/retry");

impl World {
    /// Cordons the first `count` uncordoned nodes of a group, and drains them one at a time.
    pub(crate) fn drain_nodes(
        &mut self,
        now: SimTime,
        step_index: u32,
        group: GroupId,
        count: u32,
        calendar: &mut Calendar,
    ) {
        let is_drainable =
            |node: &Node| node.group == group && node.instance() != Instance::Terminated && !node.is_cordoned();
        let all = (0..).map(NodeId).zip(&self.cluster.nodes);
        let nodes: Vec<NodeId> =
            all.filter(|(_, node)| is_drainable(node)).map(|(id, _)| id).take(count as usize).collect();
        let name = &self.model.cluster.node_groups[group.index()].name;
        let message = || format!("kubectl drains {} in node group {name}", counted(nodes.len(), "node"));
        let involved = InvolvedObjects::from(group).with_dedup_key(u64::from(step_index));
        let cause = self.metrics.timeline.record(now, Weight::Turn, None, EventKind::NodeDrain, involved, message);
        for node in nodes {
            self.controllers.kubectl_drain.add(node);
            self.cluster.nodes[node.index()].story = cause;
            self.queue_controller_request(now, ApiOp::CordonNode(node), cause, calendar);
        }
        self.drain_next_node(now, calendar);
    }

    /// Cordons a node that is about to be terminated. Unlike a plain cordon, this also removes the node from load
    /// balancers.
    pub(crate) fn cordon_node_for_removal(
        &mut self,
        now: SimTime,
        node: NodeId,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        self.cluster.nodes[node.index()].mark_for_removal();
        self.queue_controller_request(now, ApiOp::CordonNode(node), cause, calendar);
    }

    /// Marks a node unschedulable once etcd has committed its cordon.
    pub(super) fn on_node_cordoned(&mut self, node: NodeId) {
        self.cluster.nodes[node.index()].set_spec_unschedulable();
        self.scheduler.cache_mut().set_schedulable(node, false);
    }

    fn drain_next_node(&mut self, now: SimTime, calendar: &mut Calendar) {
        let Some(node) = self.controllers.kubectl_drain.begin_next() else { return };
        for pod in self.cluster.nodes[node.index()].pods().to_vec() {
            self.request_eviction(now, pod, calendar);
        }
        self.continue_node_drain(now, node, calendar);
    }

    /// Returns whether any component is evicting the pods of a node.
    pub(crate) fn is_being_drained(&self, node: NodeId) -> bool {
        self.controllers.kubectl_drain.current() == Some(node)
            || self.cluster_autoscaler.is_draining(node)
            || self.ec2.is_being_drained_by_group_update(node)
            || self.karpenter.is_evicting_from(node)
            || self.cluster.is_awaiting_termination(node)
            || self.fargate.patching().needs_eviction(node)
    }

    /// Returns the names of the workloads that permanently block a drain, a node group update or Karpenter's drift
    /// replacement. A drain stalls at the first blocked node, so all nodes of the affected groups are checked.
    pub(crate) fn drain_blockers(&self, now: SimTime) -> Vec<String> {
        let is_maintained = |group: usize| {
            Spec::of(&self.model).planned_changes().any(|change| match *change {
                Change::DrainNodes { node_group, .. } | Change::UpdateNodeGroup { node_group, force: false, .. } => {
                    node_group == group
                }
                _ => false,
            })
        };
        let nodes = self.cluster.nodes.iter().filter(|node| is_maintained(node.group.index()));
        let pods = nodes.flat_map(|node| node.pods()).map(|pod| &self.cluster.pods[pod.index()]);
        let workloads: SortedSet<_> =
            pods.filter(|pod| pod.owner() == Owner::Set && pod.is_active()).map(|pod| pod.deployment).collect();
        let blocking = workloads.iter().filter(|workload| self.budget_view().is_never_evictable(**workload));
        let mut names = self.karpenter.drift_blockers(self.cluster_view(), self.budget_view(), now);
        for name in blocking.map(|workload| self.model.workload_full_name(workload.index())) {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        names
    }

    /// Requests the eviction of a pod. Does nothing if the pod has finished or is terminating, or if its node is no
    /// longer being drained.
    pub(crate) fn request_eviction(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        let Some(node) = state.node else { return };
        if state.is_active() && !state.is_daemon() && self.is_being_drained(node) {
            let cause = self.cluster.nodes[node.index()].story;
            self.queue_controller_request(now, ApiOp::EvictPod(pod), cause, calendar);
        }
    }

    /// Applies a committed eviction, unless a concurrent eviction has used up the disruption budget.
    pub(super) fn on_pod_evicted(&mut self, now: SimTime, pod: PodId, cause: Cause, calendar: &mut Calendar) {
        if !self.budget_view().is_refused_eviction(ApiOp::EvictPod(pod)) {
            if self.cluster.pods[pod.index()].is_active() {
                self.metrics.on_drain_eviction();
                self.limit_scale_down_grace_period(pod);
            }
            self.mark_pod_deleted(now, pod, cause, calendar);
        }
    }

    /// Handles the response to an eviction. Schedules a retry unless the pod has finished or is being deleted.
    pub(super) fn on_eviction_response(&mut self, now: SimTime, pod: PodId, outcome: Outcome, calendar: &mut Calendar) {
        if outcome == Outcome::Withheld {
            self.metrics.cluster_mut().on_eviction_refused();
            self.controller_event_recorder().record_refused_eviction(now, pod);
        }
        let state = &mut self.cluster.pods[pod.index()];
        if state.is_active() {
            // Add jitter. Otherwise evictions that were refused together would be retried at the same instant.
            let jitter = self.key.draw(RETRY_JITTER_STREAM, state.entity(), state.next_draw()).uniform();
            let controllers = &self.model.parameters.controllers;
            let is_scale_down = state.node.is_some_and(|node| self.cluster_autoscaler.is_draining(node));
            let delay = if is_scale_down {
                self.model.parameters.cluster_autoscaler.eviction_retry
            } else {
                controllers.eviction_retry
            };
            let retry_at = now + delay + controllers.wind_up.scaled(jitter);
            calendar.schedule(retry_at, Event::Evict(pod));
        }
    }

    /// Continues the drain of a node after one of its pods has finished or was removed. Every component that drains
    /// nodes checks whether it is waiting for this node to become empty.
    pub(crate) fn continue_node_drain(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        self.terminate_unneeded_node_if_drained(now, node, calendar);
        self.terminate_old_node_if_drained(now, node, calendar);
        self.terminate_karpenter_node_if_drained(now, node, calendar);
        self.terminate_cordoned_node_if_drained(now, node, calendar);
        let is_empty = self.cluster_view().is_node_empty(&self.cluster.nodes[node.index()]);
        if !is_empty || !self.controllers.kubectl_drain.finish_node(node) {
            return;
        }
        self.metrics.cluster_mut().on_node_drained();
        let zone = self.cluster.zone_of(node);
        let name = self.model.zone_name(zone);
        let cause = self.cluster.nodes[node.index()].story;
        let message = || format!("node in {name} is drained");
        self.metrics.timeline.record(now, Weight::Step, cause, EventKind::NodeEmptied, zone, message);
        self.drain_next_node(now, calendar);
    }
}
