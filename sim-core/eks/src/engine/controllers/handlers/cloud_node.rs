//! The cloud node lifecycle controller, which deletes the Node of a terminated instance. The node's pods are then
//! replaced sooner than taint eviction would replace them:
//!
//! ```text
//! instance terminated, Node NotReady -> periodic sync of the cloud controller manager -> DeleteNode -> pod GC
//! ```

use super::control_loop::ControllerTimers;
use crate::api_op::ApiOp;
use crate::cause::Cause;
use crate::engine::cluster::LeaderTimer;
use crate::engine::cluster::node::{Instance, Ready};
use crate::engine::event::{Calendar, Event};
use crate::engine::scheduler::queue::UnschedulableReasons;
use crate::engine::world::World;
use crate::ids::{Component, NodeId};
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

const CLOUD_CONTROLLER_MANAGER: Component = Component::CloudControllerManager;

impl World {
    /// Deletes the NotReady Nodes whose instance is terminated, and schedules the next sync.
    #[cold]
    pub(crate) fn on_cloud_node_sync_due(&mut self, now: SimTime, generation: u32, calendar: &mut Calendar) {
        if !self.api.is_current_leader(CLOUD_CONTROLLER_MANAGER, generation) {
            return;
        }
        calendar.schedule(now + self.model.parameters.controllers.cloud_node_period, Event::CloudNodeTick(generation));
        for node in self.controllers.cloud_node_controller.take_nodes_to_delete() {
            let cause = self.cluster.nodes[node.index()].story;
            self.queue_controller_request(now, ApiOp::DeleteNode(node), cause, calendar);
        }
    }

    /// Applies the committed deletion of a Node. The pod garbage collector then deletes the node's pods, regardless of
    /// their tolerations.
    pub(super) fn on_node_deleted(&mut self, now: SimTime, node: NodeId, cause: Cause, calendar: &mut Calendar) {
        let previous = self.cluster.nodes[node.index()].ready();
        if !self.cluster.nodes[node.index()].delete_object() {
            return;
        }
        self.controllers.node_lifecycle.record_ready_condition(node, None);
        self.scheduler.cache_mut().set_has_node_object(node, false);
        self.scheduler.cache_mut().set_schedulable(node, false);
        self.requeue_unschedulable_pods(now, UnschedulableReasons::PODS, calendar);
        self.metrics.cluster_mut().on_node_deleted(now, previous);
        self.update_pod_wait_phases_on_node(now, node);
        let zone = self.cluster.zone_of(node);
        let name = self.model.zone_name(zone);
        let state = &self.cluster.nodes[node.index()];
        let is_expected =
            state.is_tainted_no_execute() || state.is_cordoned() || self.cluster_view().is_node_empty(state);
        let (kind, reason) = if self.cluster.is_micro_vm(node) {
            (EventKind::NodeFargateDeleted, "its micro-VM has stopped")
        } else if is_expected {
            (EventKind::NodeDeleted, "its instance was terminated")
        } else {
            (EventKind::NodeDeletedEarly, "its instance was terminated before the node was tainted")
        };
        let message = || format!("Node object in {name} is deleted: {reason}");
        let event = self.metrics.timeline.record(now, Weight::Step, cause, kind, zone, message);
        self.cluster.nodes[node.index()].story = event.or(cause);
        self.controllers.pod_gc.record_node_deletion(node);
        self.sync_volumes_on_node(now, node, calendar);
        for index in 0..self.cluster.daemon_sets.len() {
            self.delete_orphaned_daemon_pod(now, index, node, calendar);
        }
        // If this was the zone's last Node, `DoNotSchedule` topology spread constraints stop counting the zone. Pending
        // pods may then fit in the other zones.
        self.requeue_unschedulable_pods(now, UnschedulableReasons::ROOM, calendar);
    }
}

impl ControllerTimers<'_> {
    /// Starts the controller after a leader election. The controller begins by listing the NotReady Nodes whose
    /// instance is terminated.
    pub(super) fn start_cloud_node_controller(&mut self, now: SimTime, generation: u32, calendar: &mut Calendar) {
        self.controllers.cloud_node_controller.reset_for_new_leader();
        for (index, node) in self.cluster.nodes.iter().enumerate() {
            if node.instance() == Instance::Terminated && node.ready().is_some_and(|ready| ready != Ready::True) {
                self.controllers.cloud_node_controller.queue_deletion(NodeId(index as u32));
            }
        }
        let period = self.model.parameters.controllers.cloud_node_period;
        let first = LeaderTimer::CloudNodeSync.first_tick_time(self.model, self.key, now, period, generation);
        calendar.schedule(first, Event::CloudNodeTick(generation));
    }
}
