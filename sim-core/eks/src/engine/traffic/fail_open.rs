//! Fail-open rules for load balancer targets. A node that is not Ready may have lost only its connection to the API
//! server, and may still serve traffic. Controllers therefore keep the node's targets registered if the load balancer
//! would otherwise have no targets.
//!
//! Sources: kubernetes-sigs/aws-load-balancer-controller, pkg/backend/endpoint_resolver.go (EndpointsFailOpen); for the
//! cloud controller manager, kubernetes/enhancements KEP-3458.

use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::Ready;
use crate::engine::cluster::pod::PodObjectState;
use crate::engine::traffic::state::{ReadinessGate, TrafficState};
use crate::ids::PodId;
use crate::model::Model;
use crate::plan::traffic::TargetType;
use sim_kernel::SimTime;
use sim_traffic::{Endpoint, Process};

impl TrafficState {
    /// Keeps the pods on nodes with Ready=Unknown registered as IP targets, as long as the pods' Service has no ready
    /// endpoint.
    pub(super) fn update_fail_open_targets(&mut self, now: SimTime, cluster: &ClusterState) {
        if !self.has_fail_open_targets && !cluster.nodes.iter().any(|node| node.ready() == Some(Ready::Unknown)) {
            return;
        }
        let should_fail_open = self.servers_that_fail_open();
        if !self.has_fail_open_targets && !should_fail_open.contains(&true) {
            return;
        }
        self.has_fail_open_targets = false;
        let mut changed: Vec<(PodId, Endpoint)> = Vec::new();
        for (pod, entry) in &mut self.pods {
            let is_unknown = || cluster.nodes[entry.node.index()].ready() == Some(Ready::Unknown);
            let is_kept = should_fail_open[entry.server_index]
                && (entry.process, entry.readiness_gate) == (Process::Serving, ReadinessGate::Open)
                && cluster.pods[pod.index()].object() == PodObjectState::Bound
                && (entry.is_kept_by_fail_open || is_unknown());
            let was_kept = std::mem::replace(&mut entry.is_kept_by_fail_open, is_kept);
            self.has_fail_open_targets |= is_kept;
            match entry.endpoint {
                Endpoint::Absent if is_kept => changed.push((*pod, Endpoint::Gated)),
                Endpoint::Gated if was_kept && !is_kept => changed.push((*pod, Endpoint::Absent)),
                _ => {}
            }
        }
        for (pod, endpoint) in changed {
            self.set_endpoint_state(now, pod, endpoint);
        }
    }

    /// Returns, for each entry of `traffic.servers`, whether one of the Services of its pods has no ready endpoint.
    fn servers_that_fail_open(&self) -> Vec<bool> {
        let mut has_ready = vec![false; self.frontends.len()];
        let mut without_ready = self.frontends.len();
        for entry in self.pods.values().filter(|entry| entry.endpoint == Endpoint::Ready) {
            if !has_ready[entry.server_index] {
                has_ready[entry.server_index] = true;
                without_ready -= 1;
            }
            if without_ready == 0 {
                break;
            }
        }
        let has_no_ready_endpoint =
            |service: &usize| !self.backends[*service].iter().any(|backend| has_ready[*backend]);
        self.frontends.iter().map(|services| services.iter().any(has_no_ready_endpoint)).collect()
    }
}

/// Returns whether nodes with Ready=Unknown stay registered as instance targets. The cloud controller manager always
/// keeps these nodes. The AWS Load Balancer Controller keeps them only while no node is Ready. If a plan uses both
/// controllers, the rule of the AWS Load Balancer Controller applies.
pub(super) fn should_keep_unknown_nodes_as_targets(model: &Model, cluster: &ClusterState) -> bool {
    let mut balancers = model.traffic.load_balancers.iter();
    balancers.all(|balancer| balancer.kind.is_in_tree() || balancer.targets() == TargetType::Ip)
        || cluster.nodes.iter().all(|node| node.ready() != Some(Ready::True))
}
