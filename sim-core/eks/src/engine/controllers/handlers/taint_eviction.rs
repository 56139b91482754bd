//! Taints, and the taint eviction controller:
//!
//! ```text
//! tainted -> the scheduler rejects pods that do not tolerate it -> taint removed: pending pods are retried
//!         -> NoExecute: each pod is deleted when its toleration expires, regardless of disruption budgets
//! ```
//!
//! The controller handles all NoExecute taints. They can be added with kubectl, configured on a node group or imported
//! from a cluster dump. Kubernetes itself defines the not-ready, unreachable and out-of-service taints.

use crate::cause::Cause;
use crate::engine::cluster::node::Ready;
use crate::engine::controllers::taint_eviction::{NOT_READY_TAINT_KEY, UNREACHABLE_TAINT_KEY};
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::{Controller, NodeId, PodId};
use crate::model::Model;
use crate::plan::Taint;
use sim_kernel::{SimDuration, SimTime};

impl World {
    /// Adds a custom taint to a node, as `kubectl taint` does.
    pub(crate) fn add_node_taint(
        &mut self,
        now: SimTime,
        node: NodeId,
        taint: &Taint,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        self.scheduler.cache_mut().taint(node, taint.clone());
        self.controllers.taint_eviction.add_custom_taint(node, taint.clone(), cause);
        let start = staggered_time_for_node(&self.model, now, node);
        self.evict_pods_or_start_toleration_timers(now, start, node, calendar);
    }

    /// Removes a taint from a node, and retries the unschedulable pods.
    pub(crate) fn remove_node_taint(&mut self, now: SimTime, node: NodeId, taint: &Taint, calendar: &mut Calendar) {
        self.scheduler.cache_mut().untaint(node, taint);
        self.controllers.taint_eviction.remove_custom_taint(node, taint);
        self.update_taint_evictions(now, node, calendar);
        self.on_node_schedulable(now, calendar);
        self.queue_missing_daemon_pods(now, node, calendar);
    }

    /// Gives a node the NoExecute taint that matches its Ready condition: not-ready for False, and unreachable for
    /// Unknown (`SwapNodeControllerTaint`). If the node lifecycle controller has decided that the node needs no such
    /// taint, removes both taints instead.
    pub(super) fn sync_ready_condition_taint(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let (state, controller) = (&self.cluster.nodes[node.index()], &mut self.controllers.taint_eviction);
        for key in [NOT_READY_TAINT_KEY, UNREACHABLE_TAINT_KEY] {
            controller.remove_built_in_taint(node, key);
        }
        if state.is_tainted_no_execute() {
            let key = if state.ready() == Some(Ready::Unknown) { UNREACHABLE_TAINT_KEY } else { NOT_READY_TAINT_KEY };
            controller.add_built_in_taint(node, key);
        }
        self.update_taint_evictions(now, node, calendar);
    }

    /// Starts the taint eviction controller on a newly elected controller manager. Every `tolerationSeconds` timer
    /// starts again from zero.
    pub(super) fn start_taint_eviction_controller(&mut self, now: SimTime, calendar: &mut Calendar) {
        for node in (0..self.cluster.node_count()).map(NodeId) {
            self.controllers.taint_eviction.cancel_evictions_on_node(node);
            if !self.cluster.nodes[node.index()].is_deleted() {
                let start = staggered_time_for_node(&self.model, now, node);
                self.evict_pods_or_start_toleration_timers(now, start, node, calendar);
            }
        }
    }

    /// Starts or cancels the taint-based evictions on a node whose taints or pods have changed.
    pub(crate) fn update_taint_evictions(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        self.evict_pods_or_start_toleration_timers(now, now, node, calendar);
    }

    /// Deletes the pods that do not tolerate the node's NoExecute taints. For pods with `tolerationSeconds`, starts
    /// timers that count from `start` (`processPodOnNode`).
    fn evict_pods_or_start_toleration_timers(
        &mut self,
        now: SimTime,
        start: SimTime,
        node: NodeId,
        calendar: &mut Calendar,
    ) {
        let taints =
            self.controllers.taint_eviction.no_execute_taints(&self.model, &self.cluster, &self.scheduler, node);
        if taints.is_empty() || self.api.leader(Controller::TaintEviction.component()).is_none() {
            return self.controllers.taint_eviction.cancel_evictions_on_node(node);
        }
        let mut deadlines = Vec::new();
        for pod in self.cluster.nodes[node.index()].pods().to_vec() {
            let controller = &mut self.controllers.taint_eviction;
            match controller.time_until_eviction(self.cluster.pods[pod.index()].deployment, &taints) {
                None => controller.cancel_eviction(node, pod),
                Some(duration) if duration == SimDuration::ZERO => self.delete_pod_for_taints(now, node, pod, calendar),
                Some(duration) => {
                    let deadline = start + duration;
                    if controller.schedule_eviction(now, node, pod, deadline) {
                        deadlines.push(deadline);
                    }
                }
            }
        }
        deadlines.sort_unstable();
        deadlines.dedup();
        for deadline in deadlines {
            calendar.schedule(deadline, Event::TolerationEnds(node));
        }
    }

    /// Deletes a node's pods whose tolerations have expired.
    pub(crate) fn on_toleration_expired(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let due = self.controllers.taint_eviction.take_pods_due_for_eviction(now, node);
        if self.api.leader(Controller::TaintEviction.component()).is_some() {
            for pod in due {
                self.delete_pod_for_taints(now, node, pod, calendar);
            }
        }
    }

    fn delete_pod_for_taints(&mut self, now: SimTime, node: NodeId, pod: PodId, calendar: &mut Calendar) {
        let cause =
            self.controllers.taint_eviction.latest_custom_taint_cause(node).or(self.cluster.nodes[node.index()].story);
        let state = &mut self.cluster.pods[pod.index()];
        if state.is_active() && !state.is_being_deleted {
            state.is_evicted = true;
            self.request_pod_deletion(now, pod, Controller::TaintEviction, cause, calendar);
        }
    }
}

/// Returns the time at which the controller processes a node. Each node gets a small offset based on its ID, so that
/// tolerations on different nodes do not expire at the same instant.
fn staggered_time_for_node(model: &Model, now: SimTime, node: NodeId) -> SimTime {
    now + model.parameters.controllers.pace * u64::from(node.0)
}
