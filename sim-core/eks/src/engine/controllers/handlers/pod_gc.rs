//! The pod garbage collector, which force-deletes the pods of deleted and out-of-service nodes, and excess terminated
//! pods.

use super::control_loop::ControllerTimers;
use crate::api_op::ApiOp;
use crate::engine::cluster::LeaderTimer;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::{Component, NodeId};
use sim_kernel::SimTime;

const CONTROLLER_MANAGER: Component = Component::ControllerManager;

impl World {
    /// Runs one garbage collection pass. The pass force-deletes excess terminated pods, terminating pods on
    /// out-of-service nodes, and the pods of deleted nodes.
    #[cold]
    pub(crate) fn handle_pod_gc_event(&mut self, now: SimTime, generation: u32, calendar: &mut Calendar) {
        if !self.api.is_current_leader(CONTROLLER_MANAGER, generation) {
            return;
        }
        calendar.schedule(now + self.model.parameters.controllers.pod_gc_period, Event::PodGcTick(generation));
        let threshold = self.model.parameters.controllers.terminated_pod_threshold;
        for pod in self.controllers.pod_gc.excess_terminated_pods(threshold) {
            if self.controllers.pod_gc.start_pod_deletion(pod) {
                self.queue_controller_request(now, ApiOp::ForceDeletePod(pod), None, calendar);
            }
        }
        for (pod, cause) in self.controllers.pod_gc.terminating_pods_on_out_of_service_nodes(&self.cluster) {
            if self.controllers.pod_gc.start_pod_deletion(pod) {
                self.queue_controller_request(now, ApiOp::ForceDeletePod(pod), cause, calendar);
            }
        }
        let has_pods = |node: NodeId| !self.cluster.nodes[node.index()].pods().is_empty();
        for node in self.controllers.pod_gc.take_nodes_past_quarantine(now, has_pods) {
            let cause = self.cluster.nodes[node.index()].story;
            let mut pods = self.cluster.nodes[node.index()].pods().to_vec();
            pods.retain(|pod| self.controllers.pod_gc.start_pod_deletion(*pod));
            for pod in pods {
                self.queue_controller_request(now, ApiOp::ForceDeletePod(pod), cause, calendar);
            }
        }
    }
}

impl ControllerTimers<'_> {
    /// Starts the pod garbage collector on a newly elected controller manager. The collector waits for a quarantine
    /// period before it deletes the pods of a deleted node. The new leader restarts that period for every deleted node.
    pub(super) fn start_pod_gc(&mut self, now: SimTime, generation: u32, calendar: &mut Calendar) {
        self.controllers.pod_gc.reset_for_new_leader();
        let period = self.model.parameters.controllers.pod_gc_period;
        let first = LeaderTimer::PodGc.first_tick_time(self.model, self.key, now, period, generation);
        calendar.schedule(first, Event::PodGcTick(generation));
    }
}
