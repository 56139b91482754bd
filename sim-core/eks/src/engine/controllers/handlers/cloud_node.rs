//! The end of a Node whose instance is gone, the second and faster clock to rescheduling:
//!
//! ```text
//! instance terminated, Node NotReady -> a look of the cloud controller manager -> DeleteNode -> pod GC
//! ```

use crate::api_op::Aim;
use crate::cause::Cause;
use crate::engine::cluster::Clock;
use crate::engine::cluster::node::{Instance, Ready};
use crate::engine::event::{Event, Future};
use crate::engine::world::World;
use crate::ids::{Component, NodeId};
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

const CLOUD: Component = Component::CloudControllerManager;

impl World {
    /// The cloud controller manager begins, and finds every Node without its instance anew.
    pub(crate) fn cloud_nodes_begin(&mut self, now: SimTime, generation: u32, future: &mut Future) {
        self.cluster.cloud_nodes.begins();
        for (index, node) in self.cluster.nodes.iter().enumerate() {
            if node.instance() == Instance::Terminated && node.ready().is_some_and(|ready| ready != Ready::True) {
                self.cluster.cloud_nodes.notice(NodeId(index as u32));
            }
        }
        let period = self.plan.parameters.controllers.cloud_node_period;
        let first = self.first_tick(now, period, generation, Clock::CloudNodes);
        future.schedule(first, Event::CloudNodeTick(generation));
    }

    /// It looks at NotReady nodes.
    #[cold]
    pub(crate) fn cloud_node_tick(&mut self, now: SimTime, generation: u32, future: &mut Future) {
        if !self.acts(CLOUD, generation) {
            return;
        }
        future.schedule(now + self.plan.parameters.controllers.cloud_node_period, Event::CloudNodeTick(generation));
        for node in self.cluster.cloud_nodes.look() {
            let cause = self.cluster.nodes[node.index()].story;
            self.order(now, Aim::DeleteNode(node), cause, future);
        }
    }

    /// A Node is deleted: its pods are left to the pod garbage collector, without waiting for taint and toleration.
    pub(crate) fn node_is_deleted(&mut self, now: SimTime, node: NodeId, cause: Cause, future: &mut Future) {
        let was = self.cluster.nodes[node.index()].ready();
        if !self.cluster.nodes[node.index()].object_goes() {
            return;
        }
        self.cluster.lifecycle.condition(node, None);
        self.cluster.placement.exists(node, false);
        self.cluster.placement.set_open(node, false);
        self.topology_changes(now, future);
        self.cluster.probe.node_is_deleted(now, was);
        self.observe_pods_on(now, node);
        let zone = self.cluster.zone_of(node);
        let name = self.zone_name(zone);
        let state = &self.cluster.nodes[node.index()];
        let is_over = state.is_tainted_no_execute() || state.is_cordoned() || self.is_without_pods(state);
        let (kind, how) = match is_over {
            _ if self.is_micro_vm(node) => (EventKind::NodeFargateDeleted, "its micro-VM has stopped"),
            true => (EventKind::NodeDeleted, "its instance was terminated"),
            false => (EventKind::NodeDeletedEarly, "its instance was terminated before the node was tainted"),
        };
        let story = self
            .probes
            .timeline
            .record(now, Weight::Step, cause, kind, zone, || format!("Node object in {name} is deleted: {how}"));
        self.cluster.nodes[node.index()].story = story.or(cause);
        self.cluster.pod_gc.is_deleted(node);
        self.volumes_of_node_change(now, node, future);
        self.daemons_lose_their_node(now, node, future);
        // A zone without Nodes no longer counts for a strict spread.
        self.room_appears(now, future);
    }
}
