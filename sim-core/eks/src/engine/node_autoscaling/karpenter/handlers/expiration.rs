//! Nodes of a NodePool that are too old, and what becomes of pods that do not leave a node that is to go:
//!
//! ```text
//! a node is as old as its pool lets it become -> it is drained at once, whatever the disruption budget of the pool says
//!     -> for its pods other nodes are launched meanwhile (karpenter.rs)
//! the time that a pool gives pods to leave is nearly over -> those that are left are deleted -> over: the node goes
//! ```
//!
//! Pods with a disruption budget leave one after another; without a `terminationGracePeriod` of the pool they may keep a
//! node for good.

use crate::engine::cluster::pod::Object;
use crate::engine::event::Calendar;
use crate::engine::world::World;
use crate::ids::{Controller, NodeId, PodId};
use crate::record::EventKind;
use sim_kernel::{Purpose, SimDuration, SimTime};

const AGE: Purpose = Purpose::new("karpenter/age");

impl World {
    /// Sets the expiration times of the initial nodes, which were launched over `fleet_spread`, `fleet_age` ago. A
    /// fleet older than `expireAfter` has been replaced in the meantime.
    pub(crate) fn fleet_has_an_age(&mut self) {
        let parameters = &self.model.parameters.karpenter;
        let (age, spread) = (parameters.fleet_age.as_nanos(), parameters.fleet_spread);
        let expiration_of = |id: NodeId, lifetime: SimDuration| {
            let remaining = SimDuration::from_nanos(lifetime.as_nanos() - age % lifetime.as_nanos());
            SimTime::ZERO + remaining + spread.scaled(self.key.draw(AGE, u64::from(id.0), 0).uniform())
        };
        let nodes = self.pool_nodes().filter_map(|(id, node)| Some((id, self.pool(node.group)?.expire_after)));
        let ends: Vec<(NodeId, SimTime)> = nodes.map(|(id, lifetime)| (id, expiration_of(id, lifetime))).collect();
        ends.into_iter().for_each(|(node, at)| self.cluster.karpenter.expires(node, at));
    }

    pub(crate) fn end_old_nodes(&mut self, now: SimTime, calendar: &mut Calendar) {
        for node in self.cluster.karpenter.expired(now) {
            self.karpenter_ends(now, node, (EventKind::KarpenterExpired, None), calendar);
            self.karpenter_hears(now, calendar);
        }
    }

    /// Enforces `terminationGracePeriod`: deletes the remaining pods early enough for their own grace period, then
    /// terminates the node. Also completes forceful terminations, and retries those of empty nodes.
    pub(crate) fn end_patience(&mut self, now: SimTime, calendar: &mut Calendar) {
        let grace = self.model.parameters.pod.termination_grace;
        for (node, since) in self.cluster.karpenter.leaving.clone() {
            if let Some(ends) = self.cluster.karpenter.forced_end(node) {
                if now >= ends {
                    self.karpenter_finishes(now, node, calendar);
                }
                continue;
            }
            self.karpenter_node_may_be_empty(now, node, calendar);
            if !self.cluster.karpenter.is_leaving(node) {
                continue;
            }
            let state = &self.cluster.nodes[node.index()];
            let Some(grace_period) = self.pool(state.group).and_then(|pool| pool.termination_grace_period) else {
                continue;
            };
            let (ends, cause) = (since + grace_period, state.story);
            if now >= ends {
                self.karpenter_finishes(now, node, calendar);
            } else if now + grace >= ends {
                for pod in state.pods().to_vec() {
                    let state = &self.cluster.pods[pod.index()];
                    if state.is_active() && !state.is_being_deleted && !state.is_daemon() {
                        self.order_deletion(now, pod, Controller::Drain, cause, calendar);
                    }
                }
            }
        }
    }

    /// Returns the pods on draining nodes that need a new node, except those that can never be evicted. A terminating
    /// StatefulSet pod counts too, so that its node is launched before the pod is recreated.
    pub(crate) fn pods_on_leaving_nodes(&self) -> impl Iterator<Item = PodId> {
        let nodes = self.cluster.karpenter.leaving.iter().map(|(node, _)| &self.cluster.nodes[node.index()]);
        nodes.flat_map(|node| node.pods()).copied().filter(|pod| {
            let state = &self.cluster.pods[pod.index()];
            let awaits_recreation =
                state.object() == Object::Terminating && self.cluster.stateful_index(state.deployment).is_some();
            (state.is_active() && !state.is_daemon() && !self.is_kept_for_good(*pod)) || awaits_recreation
        })
    }

    fn is_kept_for_good(&self, pod: PodId) -> bool {
        self.disruption_rules_of(pod).do_not_disrupt
            || self.budget_view().is_never_evictable(self.cluster.pods[pod.index()].deployment)
    }
}
