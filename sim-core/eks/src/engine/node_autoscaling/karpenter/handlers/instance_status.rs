//! Karpenter's handling of failed EC2 status checks:
//!
//! ```text
//! an instance stops -> its status checks fail -> a poll, once a minute, finds that they have failed for 2 min
//!     -> its pods are deleted regardless of their budgets, and new nodes are launched for them
//!     -> 1 min later the pods are still terminating -> the instance is terminated -> Node deleted -> pod GC
//! ```
//!
//! This handling needs neither the NodeRepair feature gate nor an interruption queue. Node repair stops when too many
//! nodes are unhealthy, but this handling has no such limit.
//!
//! Source: aws/karpenter-provider-aws pkg/controllers/interruption/instancestatus_controller.go and utils.go;
//! kubernetes-sigs/karpenter pkg/controllers/node/termination.

use crate::api_op::ApiOp;
use crate::engine::cluster::node::Instance;
use crate::engine::ec2::boot::termination_delay_of;
use crate::engine::event::steps::KarpenterStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::node_autoscaling::autoscaler::Scaler;
use crate::engine::world::World;
use crate::ids::{Controller, NodeId};
use crate::record::EventKind;
use sim_kernel::{SimTime, StreamId};

const TERMINATION_TIME_STREAM: StreamId = StreamId::new("karpenter/terminate");

impl World {
    /// Polls EC2 for instances with failed status checks, and forcefully terminates their nodes.
    pub(super) fn poll_instance_status(&mut self, now: SimTime, calendar: &mut Calendar) {
        let parameters = &self.model.parameters.karpenter;
        let threshold = parameters.status_check_threshold;
        calendar.schedule(now + parameters.status_check_interval, Event::Karpenter(KarpenterStep::ChecksInstances));
        if !parameters.status_checks || !self.check_autoscaler_can_scale(now, Scaler::Karpenter) {
            return;
        }
        let nodes = &self.cluster.nodes;
        let is_still_down = |node: NodeId, generation: u32| {
            nodes[node.index()].generation() == generation && nodes[node.index()].instance() == Instance::Dark
        };
        for node in self.karpenter.take_impaired_nodes(now, threshold, is_still_down) {
            self.force_terminate_impaired_node(now, node, calendar);
        }
    }

    /// Deletes a node's pods immediately and schedules the termination of the node's instance. The kubelet is down, so
    /// the pods stay in Terminating. Karpenter waits until the pods count as stuck before it terminates the instance.
    fn force_terminate_impaired_node(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let reason = "its instance fails EC2 status checks";
        self.karpenter_removals().record(now, node, EventKind::KarpenterStatusCheck, None, reason);
        let cause = self.cluster.nodes[node.index()].story;
        self.queue_controller_request(now, ApiOp::CordonNode(node), cause, calendar);
        if !self.karpenter.is_draining(node) {
            self.karpenter.leaving.push((node, now));
        }
        let is_empty = self.cluster_view().is_node_empty(&self.cluster.nodes[node.index()]);
        for pod in self.cluster.nodes[node.index()].pods().to_vec() {
            let state = &self.cluster.pods[pod.index()];
            if state.is_active() && !state.is_being_deleted && !state.is_daemon() {
                self.request_pod_deletion(now, pod, Controller::Drain, cause, calendar);
            }
        }
        let parameters = &self.model.parameters;
        let drain_time =
            if is_empty { parameters.karpenter.drain_time_min } else { parameters.karpenter.stuck_pod_time };
        let distribution = &parameters.node_group.terminate_time;
        let termination_time = distribution.duration(&mut self.key.draw(TERMINATION_TIME_STREAM, u64::from(node.0), 0));
        self.karpenter.record_forced_termination(
            node,
            now + drain_time + termination_time + termination_delay_of(&self.model, &self.cluster, node),
        );
        self.karpenter.trigger_provisioning(&self.model, now, calendar);
    }
}
