//! Manual recovery from permanently failed nodes (non-graceful node shutdown):
//!
//! ```text
//! out-of-service taint -> taint eviction deletes the pods immediately -> Terminating
//!     -> the next pod GC pass removes them -> their volumes are force-detached immediately
//! kubectl delete --force -> a Terminating pod is removed; its volume still waits for the unmount
//! ```
//!
//! Pods that tolerate the out-of-service taint are not deleted. The aws-node and kube-proxy pods tolerate it.

use crate::api_op::ApiOp;
use crate::cause::Cause;
use crate::engine::cluster::node::{Node, Ready};
use crate::engine::cluster::pod::PodObjectState;
use crate::engine::controllers::taint_eviction::OUT_OF_SERVICE_TAINT_KEY;
use crate::engine::event::Calendar;
use crate::engine::metrics::timeline::InvolvedObjects;
use crate::engine::world::World;
use crate::ids::{NodeId, PodId, WorkloadId};
use crate::plan::ZoneId;
use crate::quantity::counted;
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

impl World {
    /// Adds the out-of-service taint to a zone's NotReady nodes, or removes the taint from all of the zone's nodes if
    /// `add` is false. `step_index` identifies the scenario step that does this.
    pub(crate) fn set_out_of_service_taint_in_zone(
        &mut self,
        now: SimTime,
        step_index: u32,
        zone: ZoneId,
        add: bool,
        calendar: &mut Calendar,
    ) {
        let is_target = |node: &Node| match add {
            true => node.ready().is_some_and(|ready| ready != Ready::True) && !node.is_out_of_service(),
            false => node.is_out_of_service(),
        };
        let all = (0..).map(NodeId).zip(&self.cluster.nodes);
        let nodes: Vec<NodeId> =
            all.filter(|(_, node)| node.zone == zone && is_target(node)).map(|(id, _)| id).collect();
        let (name, count) = (self.model.zone_name(zone), nodes.len());
        if count == 0 {
            // Report that no node matches only when adding the taint. By the time the taint is removed, the tainted
            // nodes may have been replaced already.
            if add {
                self.metrics.timeline.record_step_without_effect(
                    now,
                    step_index,
                    "the out-of-service taint is not applied: the zone has no matching NotReady node",
                );
            }
            return;
        }
        let action = if add { "adds the out-of-service taint to" } else { "removes the out-of-service taint from" };
        let message = || format!("an administrator {action} {} in {name}", counted(count, "node"));
        let subject = u64::from(step_index) << 1 | u64::from(add);
        let cause =
            self.metrics.timeline.record(now, Weight::Turn, None, EventKind::NodeOutOfService, subject, message);
        for node in nodes {
            self.queue_controller_request(now, ApiOp::SetOutOfService(node, add), cause, calendar);
        }
    }

    /// Adds or removes a node's out-of-service taint, once the API server has stored the change.
    pub(super) fn on_out_of_service_taint_changed(
        &mut self,
        now: SimTime,
        node: NodeId,
        is_tainted: bool,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        self.cluster.nodes[node.index()].set_out_of_service_taint(is_tainted);
        self.controllers.taint_eviction.remove_built_in_taint(node, OUT_OF_SERVICE_TAINT_KEY);
        if !self.cluster.nodes[node.index()].is_out_of_service() {
            self.controllers.pod_gc.clear_out_of_service(node);
            self.update_taint_evictions(now, node, calendar);
            return self.update_node_schedulability(now, node, calendar);
        }
        self.cluster.nodes[node.index()].story = cause;
        self.scheduler.cache_mut().set_schedulable(node, false);
        self.controllers.pod_gc.mark_out_of_service(node);
        self.controllers.taint_eviction.add_built_in_taint(node, OUT_OF_SERVICE_TAINT_KEY);
        self.update_taint_evictions(now, node, calendar);
        self.sync_volumes_on_node(now, node, calendar);
    }

    /// Force-deletes the terminating pods of a workload.
    pub(crate) fn force_delete_terminating_pods(
        &mut self,
        now: SimTime,
        step_index: u32,
        workload: WorkloadId,
        calendar: &mut Calendar,
    ) {
        let pods = (0..self.cluster.pods.len() as u32).map(PodId);
        let is_target = |pod: &PodId| {
            let state = &self.cluster.pods[pod.index()];
            state.deployment == workload && state.object() == PodObjectState::Terminating
        };
        let pods: Vec<PodId> = pods.filter(is_target).collect();
        if pods.is_empty() {
            return self.metrics.timeline.record_step_without_effect(
                now,
                step_index,
                "force deletion has no effect: no pod is Terminating",
            );
        }
        let (name, count) = (self.model.workload_name(workload.index()), pods.len());
        let message =
            || format!("an administrator force-deletes {}", counted(count, &format!("Terminating {name} pod")));
        let involved = InvolvedObjects::from(workload).with_dedup_key(u64::from(step_index));
        let cause =
            self.metrics.timeline.record(now, Weight::Turn, None, EventKind::PodForceDeleted, involved, message);
        for pod in pods {
            self.queue_controller_request(now, ApiOp::DeletePodNow(pod), cause, calendar);
        }
    }
}
