//! Karpenter's node termination:
//!
//! ```text
//! disrupted, expired or interrupted -> tainted -> pods evicted -> empty -> instance terminated -> Node deleted
//! `terminationGracePeriod` almost over -> the remaining pods are deleted -> the period ends -> instance terminated
//! not registered in time, or NotReady for too long with node repair -> instance terminated without a drain
//! ```
//!
//! Without a `terminationGracePeriod`, a PodDisruptionBudget can block a drain forever. The simulator sends the
//! evictions through one API client that all node drains share.
//!
//! Karpenter's nodes belong to no Auto Scaling group. A NotReady node on a healthy instance is therefore replaced only
//! if node repair is enabled.
//!
//! Left out: the order of evictions. Upstream evicts critical pods only after all other pods are gone.

use crate::api_op::ApiOp;
use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::{Instance, Node, Ready};
use crate::engine::cluster::pod::PodObjectState;
use crate::engine::ec2::state::Ec2;
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::timeline::{InvolvedObjects, Timeline};
use crate::engine::node_autoscaling::autoscaler::Scaler;
use crate::engine::node_autoscaling::cluster_view::ClusterView;
use crate::engine::node_autoscaling::karpenter::state::Karpenter;
use crate::engine::world::World;
use crate::ids::{Controller, NodeId};
use crate::model::Model;
use crate::objects::STUCK_TERMINATING_THRESHOLD;
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

/// The handler that records why Karpenter removes or keeps a node, and forgets the nodes that are terminated.
pub(crate) struct KarpenterRemovals<'a> {
    pub(super) model: &'a Model,
    pub(super) cluster: &'a mut ClusterState,
    pub(super) ec2: &'a mut Ec2,
    pub(super) karpenter: &'a mut Karpenter,
    pub(super) timeline: &'a mut Timeline,
}

impl World {
    #[inline]
    pub(crate) fn karpenter_removals(&mut self) -> KarpenterRemovals<'_> {
        KarpenterRemovals {
            model: &self.model,
            cluster: &mut self.cluster,
            ec2: &mut self.ec2,
            karpenter: &mut self.karpenter,
            timeline: &mut self.metrics.timeline,
        }
    }

    /// Taints a node and evicts its pods, so that the node can be terminated.
    pub(crate) fn drain_karpenter_node(
        &mut self,
        now: SimTime,
        node: NodeId,
        (kind, cause): (EventKind, Cause),
        calendar: &mut Calendar,
    ) {
        let is_gone = self.cluster.nodes[node.index()].instance() == Instance::Terminated;
        if is_gone || self.karpenter.is_draining(node) {
            return;
        }
        let reason = match kind {
            EventKind::KarpenterInterrupted => "EC2 is interrupting its Spot Instance",
            EventKind::KarpenterInstanceStops => "EC2 reports that its instance is stopping",
            EventKind::KarpenterReplacesDrifted => "it has drifted from its NodePool",
            EventKind::KarpenterRemovesEmpty => "it is empty",
            EventKind::KarpenterReplacesUnderutilized => "a cheaper node replaces it",
            EventKind::KarpenterExpired => "it has expired (expireAfter)",
            EventKind::KarpenterRemovesSurplus => "its static NodePool has more nodes than replicas",
            _ => "its pods fit on other nodes",
        };
        self.karpenter_removals().record(now, node, kind, cause, reason);
        self.karpenter.leaving.push((node, now));
        self.taint_and_evict(now, node, calendar);
        self.terminate_karpenter_node_if_drained(now, node, calendar);
    }

    /// Taints a node and evicts its pods. A pod with `karpenter.sh/do-not-disrupt` is not evicted (upstream:
    /// `IsEvictable`). Such a pod stays until it exits, the annotation expires, or the NodePool's
    /// `terminationGracePeriod` ends. A pod that tolerates the taint is never evicted.
    pub(super) fn taint_and_evict(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        self.cordon_node_for_removal(now, node, self.cluster.nodes[node.index()].story, calendar);
        for pod in self.cluster.nodes[node.index()].pods().to_vec() {
            if self.cluster_view().tolerates_disrupted_taint(&self.cluster.pods[pod.index()]) {
                continue;
            }
            if !self.cluster_view().has_active_do_not_disrupt(pod, now) {
                self.request_eviction(now, pod, calendar);
            } else if let Some(end) = self.cluster_view().do_not_disrupt_expiry(pod) {
                calendar.schedule(end, Event::Evict(pod));
            }
        }
    }

    /// Terminates a node that Karpenter is draining, if its last pod is gone.
    pub(crate) fn terminate_karpenter_node_if_drained(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let is_empty = || is_drained(self.cluster_view(), now, node);
        let can_terminate = self.karpenter.avoided_zone(self.cluster_view()) != Some(self.cluster.zone_of(node));
        if self.karpenter.is_draining(node) && can_terminate && is_empty() {
            self.metrics.node_scaling_mut().on_node_removed();
            self.terminate_karpenter_node(now, node, calendar);
        }
    }

    /// Enforces the NodePool's `terminationGracePeriod` on draining nodes. The node is terminated when that period
    /// ends. Its remaining pods are deleted earlier, so that they still get their own grace period.
    ///
    /// Also terminates the nodes whose forceful termination is due, and retries the termination of nodes that are
    /// already drained.
    pub(super) fn enforce_termination_grace_periods(&mut self, now: SimTime, calendar: &mut Calendar) {
        for (node, since) in self.karpenter.leaving.clone() {
            if let Some(deadline) = self.karpenter.forced_end(node) {
                if now >= deadline {
                    self.terminate_karpenter_node(now, node, calendar);
                }
                continue;
            }
            self.terminate_karpenter_node_if_drained(now, node, calendar);
            if !self.karpenter.is_draining(node) {
                continue;
            }
            let state = &self.cluster.nodes[node.index()];
            let Some(grace_period) =
                self.cluster_view().node_pool(state.group).and_then(|pool| pool.termination_grace_period)
            else {
                continue;
            };
            let deadline = since + grace_period;
            if now >= deadline {
                self.terminate_karpenter_node(now, node, calendar);
            } else {
                self.delete_pods_before_deadline(now, node, deadline, calendar);
            }
        }
    }

    /// Deletes each pod of a draining node whose own grace period would otherwise end after `deadline`. The deletion
    /// ignores PodDisruptionBudgets, and the pod gets only the remaining time (upstream: `needsForceDelete`).
    fn delete_pods_before_deadline(&mut self, now: SimTime, node: NodeId, deadline: SimTime, calendar: &mut Calendar) {
        let cause = self.cluster.nodes[node.index()].story;
        for pod in self.cluster.nodes[node.index()].pods().to_vec() {
            let (view, state) = (self.cluster_view(), &self.cluster.pods[pod.index()]);
            let is_due = state.is_active() && !state.is_being_deleted && now + view.grace_period(state) >= deadline;
            if is_due && !state.is_daemon() && !view.tolerates_disrupted_taint(state) {
                self.cluster.pods[pod.index()].deletion_grace_period = Some(deadline.saturating_since(now));
                self.request_pod_deletion(now, pod, Controller::Drain, cause, calendar);
            }
        }
    }

    /// Terminates the instances that did not register as nodes in time. A later provisioning run launches new nodes for
    /// the pods that are still pending.
    pub(super) fn terminate_unregistered_nodes(&mut self, now: SimTime, calendar: &mut Calendar) {
        let view = ClusterView::new(&self.model, &self.cluster, &self.scheduler, &self.ec2, &self.node_autoscaler);
        for node in self.karpenter.find_registration_timeouts(view, now) {
            let reason = "it did not register in time";
            self.karpenter_removals().record(now, node, EventKind::KarpenterNeverJoined, None, reason);
            self.terminate_instance(now, node, calendar);
        }
    }

    /// Terminates nodes that have been NotReady for too long, if node repair is enabled and most of their NodePool is
    /// healthy.
    pub(super) fn repair_karpenter_nodes(&mut self, now: SimTime, calendar: &mut Calendar) {
        let parameters = &self.model.parameters.karpenter;
        if !parameters.node_repair && !self.model.has_auto_mode() {
            return;
        }
        let (toleration, max_fraction) = (parameters.repair_after, parameters.repair_share);
        let is_unhealthy =
            |node: &Node| node.has_been_ready() && node.ready().is_some_and(|ready| ready != Ready::True);
        let unhealthy = self
            .cluster_view()
            .node_pool_nodes()
            .filter(|(_, node)| is_unhealthy(node))
            .map(|(id, _)| id)
            .collect::<Vec<_>>();
        for node in self.karpenter.update_and_find_unhealthy_nodes(now, toleration, &unhealthy) {
            let group = self.cluster.nodes[node.index()].group;
            let is_in_pool = |id: &&NodeId| self.cluster.nodes[id.index()].group == group;
            let unhealthy_in_pool = unhealthy.iter().filter(is_in_pool).count();
            let pool_size = self.ec2.node_groups()[group.index()].instance_count();
            if unhealthy_in_pool as f64 <= (max_fraction * f64::from(pool_size)).ceil() {
                let reason = "it has been NotReady for too long (node repair)";
                self.karpenter_removals().record(now, node, EventKind::KarpenterRepairs, None, reason);
                self.terminate_karpenter_node(now, node, calendar);
            }
        }
    }

    /// Terminates an instance and deletes its Node object. Does nothing while a zonal shift avoids the node's zone.
    /// Karpenter retries the termination until the shift ends.
    fn terminate_karpenter_node(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if self.karpenter.avoided_zone(self.cluster_view()) == Some(self.cluster.zone_of(node)) {
            return;
        }
        self.terminate_instance(now, node, calendar);
        if self.cluster.node_object_exists(node) {
            let cause = self.cluster.nodes[node.index()].story;
            self.queue_controller_request(now, ApiOp::DeleteNode(node), cause, calendar);
        }
    }
}

impl KarpenterRemovals<'_> {
    /// Records on the timeline why Karpenter removes a node.
    pub(super) fn record(&mut self, now: SimTime, node: NodeId, kind: EventKind, cause: Cause, reason: &str) {
        let state = &self.cluster.nodes[node.index()];
        let (zone, cause) = (self.model.zone_name(state.zone), cause.or(state.story));
        let subject = InvolvedObjects::from(state.zone);
        let name = Scaler::Karpenter.display_name(self.model);
        let message = || format!("{name} removes a node in {zone}: {reason}");
        let event = self.timeline.record(now, Weight::Step, cause, kind, subject, message);
        self.cluster.nodes[node.index()].story = event.or(cause);
    }

    /// Stops tracking a terminated instance. If the instance was the last drifted node, records in the timeline that
    /// all drifted nodes have been replaced.
    pub(crate) fn on_instance_terminated(&mut self, now: SimTime, node: NodeId) {
        let had_drifted = self.karpenter.drifted.contains(&node);
        self.karpenter.forget_node(node);
        if had_drifted {
            self.karpenter.update_kubelet_versions(self.model, self.cluster, self.ec2);
            if self.karpenter.drifted.is_empty() {
                let cause = self.cluster.nodes[node.index()].story;
                let message = || "Karpenter has replaced all drifted nodes".to_owned();
                self.timeline.record(now, Weight::Turn, cause, EventKind::KarpenterNoDrift, now.as_nanos(), message);
            }
        }
    }
}

/// Returns whether a node's drain is complete. A drain does not wait for pods that are stuck in Terminating, or for
/// pods that tolerate Karpenter's taint (upstream: `IsWaitingEviction`).
fn is_drained(view: ClusterView<'_>, now: SimTime, node: NodeId) -> bool {
    view.cluster.nodes[node.index()].pods().iter().all(|pod| {
        let pod = &view.cluster.pods[pod.index()];
        let is_stuck = || view.deletion_timestamp(pod).is_some_and(|(at, _)| now > at + STUCK_TERMINATING_THRESHOLD);
        pod.is_daemon() || pod.object() == PodObjectState::Finished || is_stuck() || view.tolerates_disrupted_taint(pod)
    })
}
