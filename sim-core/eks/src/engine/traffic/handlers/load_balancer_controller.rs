//! The availability of the AWS Load Balancer Controller. Only its leader updates targets and readiness gates.
//!
//! ```text
//! the leader is evicted, killed or lost -> its Lease expires -> a standby becomes the leader -> targets are updated
//! ```
//!
//! If the model has the controller's pods, they elect their leader as the pods of a node autoscaler do. Otherwise the
//! controller is assumed to have the two replicas of its Helm chart. The leader then runs on a random EC2 node, and a
//! standby is ready on any other node that works. Synthetic requests alone start no election, because it would load the
//! API server. The leader is then any of the controller's running pods.

use crate::engine::cluster::pod::Containers;
use crate::engine::node_autoscaling::lease_owner::{LeaseOwner, needs_load_balancer_controller_pods};
use crate::engine::traffic::simulations::TrafficKind;
use crate::engine::world::World;
use crate::ids::NodeId;
use crate::objects::LeaseTiming;
use crate::plan::AwsService;
use crate::record::{EventKind, Weight};
use sim_kernel::{SimTime, StreamId};

const ASSUMED_LEADER_STREAM: StreamId = StreamId::new("traffic/controller-leader");

impl World {
    /// Returns whether the controller has a leader that can reach both the API server and the ELB API. In EKS Auto
    /// Mode, AWS runs the controller, so only a fault on the controller itself stops it.
    pub(super) fn is_lb_controller_working(&self, now: SimTime, kind: TrafficKind) -> bool {
        let traffic = &self.traffic[kind];
        if self.faults.is_lb_controller_stopped() {
            return false;
        }
        if !needs_load_balancer_controller_pods(&traffic.model) {
            return true;
        }
        if self.traffic.elects_lb_leader() {
            let leader = self.node_autoscaler.leader_pod(&self.cluster, now, LeaseOwner::LoadBalancerController);
            let node = leader.and_then(|pod| self.cluster.pods[pod.index()].node);
            return node.is_some_and(|node| self.can_reach_elb_api(node));
        }
        let can_lead = |node| self.can_host_lb_leader(kind, node) && self.can_reach_elb_api(node);
        match traffic.assumed_lb_leader {
            Some((node, _)) => can_lead(node),
            // Without an EC2 node, the controller runs on Fargate, where each pod has a node of its own.
            None => (0..self.cluster.node_count()).map(NodeId).any(can_lead),
        }
    }

    /// Stands in for the election if that is not simulated. Renews the leader's Lease, or moves the leader to another
    /// node once the Lease has expired.
    pub(super) fn update_assumed_lb_leader(&mut self, now: SimTime, kind: TrafficKind) {
        let previous = self.traffic[kind].assumed_lb_leader;
        if self.traffic.elects_lb_leader() || !needs_load_balancer_controller_pods(&self.traffic[kind].model) {
            return;
        }
        // A standby polls the Lease, so it notices both the last renewal and the expiry up to one retry period late.
        let LeaseTiming { lease_duration, retry_period, .. } = LeaseTiming::CONTROLLER_RUNTIME;
        let leader = match previous {
            Some((node, _)) if self.can_host_lb_leader(kind, node) => Some(node),
            Some((_, renewed)) if now < renewed + lease_duration + retry_period => None,
            _ => self.draw_lb_leader_node(kind, previous.map(|(node, _)| node)),
        };
        let Some(leader) = leader else { return };
        self.traffic[kind].assumed_lb_leader = Some((leader, now));
        if let Some((old, _)) = previous.filter(|(old, _)| *old != leader) {
            let remark = if self.traffic[kind].lb_controller.is_none() { " (its pods are assumed)" } else { "" };
            let text = || format!("another AWS Load Balancer Controller pod becomes the leader{remark}");
            let cause = self.cluster.nodes[old.index()].story;
            self.metrics.timeline.record(now, Weight::Step, cause, EventKind::TrafficControllerElected, (), text);
        }
    }

    /// Picks a random EC2 node for the controller's next leader. Cordoned nodes are the last choice.
    fn draw_lb_leader_node(&self, kind: TrafficKind, previous: Option<NodeId>) -> Option<NodeId> {
        let ordinal = previous.map_or(0, |node| u64::from(node.0) + 1);
        let nodes = (0..self.cluster.node_count()).map(NodeId);
        nodes.filter(|node| !self.cluster.is_micro_vm(*node) && self.can_host_lb_leader(kind, *node)).min_by_key(
            |node| {
                let rank = self.key.draw(ASSUMED_LEADER_STREAM, u64::from(node.0), ordinal).next_u64();
                (self.cluster.nodes[node.index()].is_cordoned_or_out_of_service(), rank)
            },
        )
    }

    /// Returns whether a controller pod on `node` would keep running and could renew a Lease.
    fn can_host_lb_leader(&self, kind: TrafficKind, node: NodeId) -> bool {
        let state = &self.cluster.nodes[node.index()];
        let mut pods = state.pods().iter().map(|pod| &self.cluster.pods[pod.index()]);
        let has_pod = match self.traffic[kind].lb_controller {
            Some(workload) => pods.any(|pod| {
                pod.deployment == workload && pod.containers() == Containers::Running && !pod.is_unresponsive
            }),
            None => !self.is_being_drained(node),
        };
        has_pod && state.is_running() && !state.is_shutting_down() && self.is_kubelet_watching(node)
    }

    fn can_reach_elb_api(&self, node: NodeId) -> bool {
        let site = self.node_network().origin_of(node).site;
        self.network_view().first_unreachable_service(site, &[AwsService::Elasticloadbalancing]).is_none()
    }
}
