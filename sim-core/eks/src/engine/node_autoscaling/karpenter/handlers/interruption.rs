//! The messages in Karpenter's interruption queue:
//!
//! ```text
//! Spot interruption notice -> the offering is marked as unavailable -> the node is drained and replaced
//! an instance is stopping or shutting down -> the next poll -> the node is tainted and its pods are evicted
//!     -> a stopped instance is terminated once it is drained
//! ```
//!
//! An instance that fails or loses power keeps its EC2 state, so no message is sent for it. A state change message is
//! handled at the disruption controller's next poll. That wait stands in for the message's delivery delay.
//!
//! Source: aws/karpenter-provider-aws pkg/controllers/interruption/utils.go, `handleNodeClaim`.

use crate::engine::event::Calendar;
use crate::engine::world::World;
use crate::ids::NodeId;
use crate::record::EventKind;
use sim_kernel::SimTime;

impl World {
    /// Handles the Spot interruption notice for a node of a NodePool.
    pub(crate) fn on_spot_interruption_message(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if !self.check_karpenter_can_handle_interruption(now) {
            return;
        }
        let state = &self.cluster.nodes[node.index()];
        let (instance_type, cause) = (&self.model.cluster.offering(state.offering).instance_type, state.story);
        let until = now + self.model.parameters.karpenter.unavailable_time;
        self.karpenter.mark_spot_unavailable(instance_type, state.zone, until);
        self.drain_karpenter_node(now, node, (EventKind::KarpenterInterrupted, cause), calendar);
        self.karpenter.trigger_provisioning(&self.model, now, calendar);
    }

    /// Evicts the pods of the instances that EC2 reports as stopping or shutting down. While Karpenter cannot read its
    /// interruption queue, the messages stay in the queue.
    pub(super) fn handle_instance_state_changes(&mut self, now: SimTime, calendar: &mut Calendar) {
        let nodes = &self.cluster.nodes;
        self.karpenter.stopped_nodes.retain(|node| !nodes[node.index()].is_deleted());
        if self.karpenter.pending_ec2_state_changes.is_empty() || !self.check_karpenter_can_handle_interruption(now) {
            return;
        }
        for node in std::mem::take(&mut self.karpenter.pending_ec2_state_changes) {
            if self.cluster.nodes[node.index()].ready().is_none() || self.karpenter.is_evicting_from(node) {
                continue;
            }
            // An instance that was only stopped still exists, so Karpenter must terminate it.
            let state = &self.cluster.nodes[node.index()];
            if !state.is_taken_back {
                self.drain_karpenter_node(now, node, (EventKind::KarpenterInstanceStops, None), calendar);
                self.karpenter.trigger_provisioning(&self.model, now, calendar);
                continue;
            }
            let reason = "EC2 reports that its instance is shutting down";
            self.karpenter_removals().record(now, node, EventKind::KarpenterInstanceStops, None, reason);
            self.karpenter.stopped_nodes.push(node);
            self.taint_and_evict(now, node, calendar);
        }
    }
}
