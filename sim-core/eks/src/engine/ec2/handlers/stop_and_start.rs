//! Instances that are stopped and started through the EC2 API:
//!
//! ```text
//! StopInstances -> Karpenter gets a message -> graceful node shutdown, if the AMI has it -> stopped
//!     -> Auto Scaling or Karpenter terminates the instance
//!     -> or StartInstances -> boots -> the kubelet reports to the same Node object
//! ```

use super::instance::InstanceTimers;
use crate::cause::Cause;
use crate::engine::cluster::node::Instance;
use crate::engine::event::steps::InstanceStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::NodeId;
use sim_kernel::SimTime;

impl World {
    /// Begins to stop an instance. Does nothing if the instance is already down or stopping.
    pub(crate) fn request_instance_stop(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let state = &mut self.cluster.nodes[node.index()];
        if state.instance() == Instance::Dark || state.is_stop_requested {
            return;
        }
        state.is_stop_requested = true;
        self.report_instance_state_change(node);
        if !self.begin_graceful_shutdown(now, node, calendar) {
            self.finish_instance_stop(now, node, calendar);
        }
    }

    /// Stops an instance whose operating system has shut down. If the fault that requested the stop has ended in the
    /// meantime, the instance starts again.
    pub(super) fn finish_instance_stop(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let (zone, cause) = (self.cluster.zone_of(node), self.cluster.nodes[node.index()].story);
        self.stop_instances(now, zone, &[node], cause, calendar);
        self.instance_timers().start_stopped_instance(now, node, cause, calendar);
    }

    /// Adds a message to Karpenter's interruption queue if an instance of a NodePool leaves the EC2 state `running`.
    pub(crate) fn report_instance_state_change(&mut self, node: NodeId) {
        if self.cluster_view().is_node_pool(self.cluster.nodes[node.index()].group) {
            self.karpenter.pending_ec2_state_changes.push(node);
        }
    }
}

impl InstanceTimers<'_> {
    /// Starts a stopped instance, unless it lacks power or a fault keeps it down. Ignores instances in other states.
    pub(crate) fn start_stopped_instance(&mut self, now: SimTime, node: NodeId, cause: Cause, calendar: &mut Calendar) {
        if self.cluster.nodes[node.index()].instance() == Instance::Dark && self.can_boot(node) {
            let state = &mut self.cluster.nodes[node.index()];
            state.returns_by = cause;
            calendar.schedule(now, Event::Instance(node, state.generation(), InstanceStep::PowerReturns));
        }
    }
}
