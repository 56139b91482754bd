//! The availability of the AWS Load Balancer Controller. Only its leader updates targets and readiness gates.
//!
//! ```text
//! the leader is evicted, killed or lost -> its Lease expires -> a standby becomes the leader -> targets are updated
//! ```
//!
//! If the model has the controller's pods, they elect their leader as the pods of a node autoscaler do. Otherwise the
//! controller is assumed to have the two replicas of its Helm chart. The leader then runs on a random EC2 node, and a
//! standby is ready on any other node that works.

use crate::engine::event::Calendar;
use crate::engine::node_autoscaling::lease_owner::{LeaseOwner, needs_load_balancer_controller_pods};
use crate::engine::world::World;
use crate::ids::NodeId;
use crate::objects::LeaseTiming;
use crate::plan::AwsService;
use crate::record::{EventKind, Weight};
use sim_kernel::{SimTime, StreamId};

const ASSUMED_LEADER_STREAM: StreamId = StreamId::new("traffic/controller-leader");

impl World {
    pub(super) fn start_lb_controller(&mut self, calendar: &mut Calendar) {
        self.start_autoscaler_election(LeaseOwner::LoadBalancerController, calendar);
        self.update_assumed_lb_leader(SimTime::ZERO);
    }

    /// Returns whether the controller has a leader that can reach both the API server and the ELB API. In EKS Auto
    /// Mode, AWS runs the controller, so only a fault on the controller itself stops it.
    pub(super) fn is_lb_controller_working(&self, now: SimTime) -> bool {
        let Some(traffic) = self.traffic.as_ref().filter(|_| !self.faults.is_lb_controller_stopped()) else {
            return false;
        };
        if !needs_load_balancer_controller_pods(&self.model) {
            return true;
        }
        match (traffic.lb_controller, traffic.assumed_lb_leader) {
            (Some(_), _) => {
                let leader = self.leader_pod(now, LeaseOwner::LoadBalancerController);
                let node = leader.and_then(|pod| self.cluster.pods[pod.index()].node);
                node.is_some_and(|node| self.can_reach_elb_api(node))
            }
            (None, Some((node, _))) => self.can_host_lb_leader(node) && self.can_reach_elb_api(node),
            // Without an EC2 node, the controller runs on Fargate, where each pod has a node of its own.
            (None, None) => (0..self.cluster.node_count())
                .map(NodeId)
                .any(|node| self.can_host_lb_leader(node) && self.can_reach_elb_api(node)),
        }
    }

    /// Simulates leader election if the model lacks the controller's pods. Renews the leader's Lease, or moves the
    /// leader to another node once the Lease has expired.
    pub(super) fn update_assumed_lb_leader(&mut self, now: SimTime) {
        let traffic = self.traffic_state_mut();
        let (has_pods, previous) = (traffic.lb_controller.is_some(), traffic.assumed_lb_leader);
        if has_pods || !needs_load_balancer_controller_pods(&self.model) {
            return;
        }
        // A standby polls the Lease, so it notices both the last renewal and the expiry up to one retry period late.
        let LeaseTiming { lease_duration, retry_period, .. } = LeaseTiming::CONTROLLER_RUNTIME;
        let leader = match previous {
            Some((node, _)) if self.can_host_lb_leader(node) => Some(node),
            Some((_, renewed)) if now < renewed + lease_duration + retry_period => None,
            _ => self.draw_lb_leader_node(previous.map(|(node, _)| node)),
        };
        let Some(leader) = leader else { return };
        self.traffic_state_mut().assumed_lb_leader = Some((leader, now));
        if let Some((old, _)) = previous.filter(|(old, _)| *old != leader) {
            let text =
                || "another AWS Load Balancer Controller pod becomes the leader (its pods are assumed)".to_owned();
            let cause = self.cluster.nodes[old.index()].story;
            self.metrics.timeline.record(now, Weight::Step, cause, EventKind::TrafficControllerElected, (), text);
        }
    }

    /// Picks a random EC2 node for the controller's next leader. Cordoned nodes are the last choice.
    fn draw_lb_leader_node(&self, previous: Option<NodeId>) -> Option<NodeId> {
        let ordinal = previous.map_or(0, |node| u64::from(node.0) + 1);
        let nodes = (0..self.cluster.node_count()).map(NodeId);
        nodes.filter(|node| !self.is_micro_vm(*node) && self.can_host_lb_leader(*node)).min_by_key(|node| {
            let rank = self.key.draw(ASSUMED_LEADER_STREAM, u64::from(node.0), ordinal).next_u64();
            (self.cluster.nodes[node.index()].takes_no_pods(), rank)
        })
    }

    /// Returns whether a pod on `node` would keep running and could renew a Lease.
    fn can_host_lb_leader(&self, node: NodeId) -> bool {
        let state = &self.cluster.nodes[node.index()];
        state.lives() && !state.is_shutting_down() && self.is_kubelet_watching(node) && !self.is_being_drained(node)
    }

    fn can_reach_elb_api(&self, node: NodeId) -> bool {
        let site = self.network_origin_of(node).site;
        self.network_view().first_unreachable_service(site, &[AwsService::Elasticloadbalancing]).is_none()
    }
}
