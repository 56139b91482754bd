//! The Cluster Autoscaler's node removal:
//!
//! ```text
//! scan -> utilization at most 50 %, pods fit elsewhere -> unneeded for 10 min -> tainted -> 5 s -> pods evicted
//!     -> node empty -> AWS call: terminate the instance and decrement the desired size
//! a PodDisruptionBudget blocks evictions for 2 min -> the taint is removed, and scale-down pauses
//! ```
//!
//! Up to ten empty nodes are removed at once, while other nodes are removed one at a time. The simulator sends the
//! evictions through one API client that all node drains share.

use crate::api_op::ApiOp;
use crate::engine::cluster::node::Instance;
use crate::engine::cluster::pod::PodObjectState;
use crate::engine::controllers::budget_view::BudgetView;
use crate::engine::event::steps::ClusterAutoscalerStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::timeline::InvolvedObjects;
use crate::engine::node_autoscaling::autoscaler::Scaler;
use crate::engine::node_autoscaling::cluster_autoscaler::node_groups::min_size;
use crate::engine::node_autoscaling::cluster_autoscaler::removal_simulator::is_node_empty;
use crate::engine::node_autoscaling::cluster_autoscaler::scale_down::Phase;
use crate::engine::node_autoscaling::cluster_autoscaler::scale_down_planner::UnneededNode;
use crate::engine::node_autoscaling::cluster_autoscaler::scale_up::is_expendable;
use crate::engine::node_autoscaling::cluster_autoscaler::state::ClusterAutoscaler;
use crate::engine::node_autoscaling::simulation::ClusterSnapshot;
use crate::engine::world::World;
use crate::ids::{NodeId, PodId};
use crate::model::Model;
use crate::objects::POD_EVICTION_HEADROOM;
use crate::record::{EventKind, Weight};
use sim_kernel::{RunKey, SimTime, StreamId};

const TERMINATION_LATENCY_STREAM: StreamId = StreamId::new("cluster-autoscaler/terminate");

impl World {
    /// Finds the unneeded nodes, and starts to remove the nodes that have been unneeded for long enough.
    pub(super) fn run_scale_down(&mut self, now: SimTime, calendar: &mut Calendar) {
        if !self.model.objects.node_autoscaling.cluster_autoscaler.scale_down {
            return;
        }
        let mut snapshot =
            ClusterSnapshot::new(&self.model, &self.cluster, &mut self.scheduler, &self.ec2, &self.node_autoscaler);
        let pdbs = BudgetView::new(&self.model, &self.cluster, &self.controllers, &self.metrics);
        let Some(plan) = self.cluster_autoscaler.plan_scale_down(&mut snapshot, pdbs, now) else { return };
        let (mut started, mut drains) = (0, 0);
        for unneeded in plan.nodes {
            let is_within_limits = started < plan.max_removals && (unneeded.is_empty || drains < plan.drain_limit);
            if is_within_limits && self.start_unneeded_node_removal(now, unneeded, started as u64, calendar) {
                started += 1;
                if !unneeded.is_empty {
                    drains += 1;
                }
            }
        }
    }

    /// Taints a node for removal. Returns false if its group or the cluster is at its minimum size. `nth` is the number
    /// of removals that this scan has already started, and staggers their drains.
    fn start_unneeded_node_removal(
        &mut self,
        now: SimTime,
        unneeded: UnneededNode,
        nth: u64,
        calendar: &mut Calendar,
    ) -> bool {
        let node = unneeded.node;
        let group = self.cluster.nodes[node.index()].group;
        if !self.cluster_autoscaler.can_remove_within_minimums(self.cluster_view(), node) {
            return false;
        }
        self.cluster_autoscaler.scale_in.start_removal(now, node, group, unneeded.is_empty);
        self.cluster_autoscaler.scan_loop.record_scaling_action(now);
        let zone = self.model.zone_name(self.cluster.zone_of(node));
        let name = &self.model.cluster.node_groups[group.index()].name;
        let (kind, description) = if unneeded.is_empty {
            (EventKind::AutoscalerRemovesEmpty, "an empty node")
        } else {
            (EventKind::AutoscalerRemoves, "an underutilized node")
        };
        let cause = self.cluster_autoscaler.scale_in.story;
        let message = || format!("Cluster Autoscaler removes {description} in {zone} from node group {name}");
        let subject = InvolvedObjects::from(group).with_zone(self.cluster.zone_of(node));
        let event = self.metrics.timeline.record(now, Weight::Turn, cause, kind, subject, message);
        self.cluster.nodes[node.index()].story = event.or(cause);
        self.cordon_node_for_removal(now, node, event.or(cause), calendar);
        let parameters = &self.model.parameters;
        let drain_at =
            now + parameters.cluster_autoscaler.node_delete_delay_after_taint + parameters.controllers.pace * nth;
        calendar.schedule(drain_at, Event::ClusterAutoscaler(ClusterAutoscalerStep::Drains(node)));
        true
    }

    /// Handles the next step of a node removal. The step is postponed while the autoscaler has no working leader or
    /// cannot reach AWS.
    pub(super) fn handle_node_removal_step(
        &mut self,
        now: SimTime,
        step: ClusterAutoscalerStep,
        node: NodeId,
        calendar: &mut Calendar,
    ) {
        if self.cluster.nodes[node.index()].instance() == Instance::Terminated {
            return self.cluster_autoscaler.scale_in.finish_removal(now, node);
        }
        if self.cluster_autoscaler.scale_in.removal(node).is_none() {
            return;
        }
        if !self.check_autoscaler_can_scale(now, Scaler::ClusterAutoscaler) {
            let retry_at = now + self.model.parameters.cluster_autoscaler.scan_interval;
            return calendar.schedule(retry_at, Event::ClusterAutoscaler(step));
        }
        match step {
            ClusterAutoscalerStep::Drains(_) => self.drain_unneeded_node(now, node, calendar),
            ClusterAutoscalerStep::DrainEnds(_) => self.on_scale_down_drain_timeout(now, node, calendar),
            _ => self.complete_node_removal(now, node, calendar),
        }
    }

    fn drain_unneeded_node(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if is_node_empty(self.cluster_view(), now, node) {
            return self.cluster_autoscaler.request_node_termination(&self.model, self.key, now, node, calendar);
        }
        if let Some(removal) = self.cluster_autoscaler.scale_in.removal(node) {
            removal.phase = Phase::Drains;
            removal.drains_since = now;
        }
        for pod in self.cluster.nodes[node.index()].pods().to_vec() {
            // The autoscaler does not see expendable pods, so they stop with their node.
            if !is_expendable(self.cluster_view(), self.cluster.pods[pod.index()].deployment) {
                self.request_eviction(now, pod, calendar);
            }
        }
        let deadline = now + self.model.parameters.cluster_autoscaler.max_pod_eviction_time;
        calendar.schedule(deadline, Event::ClusterAutoscaler(ClusterAutoscalerStep::DrainEnds(node)));
    }

    /// Shortens the grace period of a pod that the Cluster Autoscaler evicts to `--max-graceful-termination-sec`
    /// (upstream: `evictPod`).
    pub(crate) fn limit_scale_down_grace_period(&mut self, pod: PodId) {
        let state = &self.cluster.pods[pod.index()];
        if state.node.is_some_and(|node| self.cluster_autoscaler.is_draining(node)) {
            let limit = self.model.parameters.cluster_autoscaler.max_graceful_termination;
            let grace = self.cluster_view().grace_period(state).min(limit);
            self.cluster.pods[pod.index()].deletion_grace_period = Some(grace);
        }
    }

    /// Terminates a node that the Cluster Autoscaler is draining, if its last pod is gone.
    pub(crate) fn terminate_unneeded_node_if_drained(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if self.cluster_autoscaler.is_draining(node) && is_node_empty(self.cluster_view(), now, node) {
            self.cluster_autoscaler.request_node_termination(&self.model, self.key, now, node, calendar);
        }
    }

    /// Handles the timeout of a node drain. The removal fails if a pod is not evicted within `--max-pod-eviction-time`.
    /// It also fails if a pod still exists shortly after the longest allowed grace period.
    fn on_scale_down_drain_timeout(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let parameters = &self.model.parameters.cluster_autoscaler;
        let scale_in = &self.cluster_autoscaler.scale_in;
        let Some(removal) = scale_in.removals().iter().find(|removal| removal.node == node) else { return };
        let pods = self.cluster.nodes[node.index()].pods().iter().map(|pod| &self.cluster.pods[pod.index()]);
        let pods = pods.filter(|pod| !pod.is_daemon() && !is_expendable(self.cluster_view(), pod.deployment));
        let has_unevicted_pod = pods.clone().any(|pod| pod.is_active());
        let terminating = pods.filter(|pod| pod.object() == PodObjectState::Terminating);
        let last_eviction = terminating.map(|pod| pod.deleted_at).fold(removal.drains_since, SimTime::max);
        let deadline = last_eviction + parameters.max_graceful_termination + POD_EVICTION_HEADROOM;
        match removal.phase {
            Phase::Drains if has_unevicted_pod || now >= deadline => {
                self.cancel_node_removal(now, node, "its pods could not be evicted", calendar)
            }
            Phase::Drains => {
                calendar.schedule(deadline, Event::ClusterAutoscaler(ClusterAutoscalerStep::DrainEnds(node)))
            }
            Phase::Tainted | Phase::Terminates => {}
        }
    }

    fn cancel_node_removal(&mut self, now: SimTime, node: NodeId, reason: &str, calendar: &mut Calendar) {
        let recheck_at = now + self.model.parameters.cluster_autoscaler.unremovable_node_recheck;
        self.cluster_autoscaler.scale_in.fail_removal(now, node, recheck_at);
        let (zone, cause) = (self.cluster.zone_of(node), self.cluster.nodes[node.index()].story);
        let name = self.model.zone_name(zone);
        let message = || format!("Cluster Autoscaler cancels the removal of a node in {name}: {reason}");
        self.metrics.timeline.record(now, Weight::Step, cause, EventKind::AutoscalerKeeps, zone, message);
        self.queue_controller_request(now, ApiOp::UncordonNode(node), cause, calendar);
    }

    /// Terminates the instance of a drained node. Cancels the removal instead if the node group has reached its minimum
    /// size in the meantime.
    fn complete_node_removal(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let (group, zone) = (self.cluster.nodes[node.index()].group, self.cluster.zone_of(node));
        let desired = self.ec2.node_groups()[group.index()].desired_size();
        if desired <= min_size(self.cluster_view(), group.index()) {
            return self.cancel_node_removal(now, node, "its node group is at its minimum size", calendar);
        }
        let name = self.model.zone_name(zone);
        let cause = self.cluster.nodes[node.index()].story;
        let message = || format!("Cluster Autoscaler terminates an unneeded instance in {name}");
        let event = self.metrics.timeline.record(now, Weight::Step, cause, EventKind::InstanceUnneeded, zone, message);
        self.cluster.nodes[node.index()].story = event.or(cause);
        self.metrics.node_scaling_mut().on_node_removed();
        self.cluster_autoscaler.scale_in.finish_removal(now, node);
        self.terminate_and_decrement_desired_size(now, node, calendar);
    }

    /// Terminates an instance and decrements its group's desired size, so that the Auto Scaling group launches no
    /// replacement.
    pub(super) fn terminate_and_decrement_desired_size(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let group = self.cluster.nodes[node.index()].group;
        self.ec2.set_desired_size(group, self.ec2.node_groups()[group.index()].desired_size() - 1);
        self.ec2.stop_counting_instance(&self.cluster.nodes[node.index()]);
        self.cluster.nodes[node.index()].cordon();
        self.terminate_instance(now, node, calendar);
    }
}

impl ClusterAutoscaler {
    /// Calls AWS to terminate the instance of an empty node.
    fn request_node_termination(
        &mut self,
        model: &Model,
        key: RunKey,
        now: SimTime,
        node: NodeId,
        calendar: &mut Calendar,
    ) {
        if let Some(removal) = self.scale_in.removal(node) {
            removal.phase = Phase::Terminates;
        }
        let distribution = &model.parameters.cluster_autoscaler.cloud_call_time;
        let time = distribution.duration(&mut key.draw(TERMINATION_LATENCY_STREAM, u64::from(node.0), 0));
        calendar.schedule(now + time, Event::ClusterAutoscaler(ClusterAutoscalerStep::Removes(node)));
    }
}
