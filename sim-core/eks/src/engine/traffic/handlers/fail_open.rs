//! Nodes that are not Ready may only have lost the API server, so controllers do not empty a load balancer because of them.
//!
//! Sources: kubernetes-sigs/aws-load-balancer-controller, pkg/backend/endpoint_resolver.go (EndpointsFailOpen); for the cloud
//! controller manager, kubernetes/enhancements KEP-3458.

use crate::engine::cluster::node::Ready;
use crate::engine::cluster::pod::Object;
use crate::engine::traffic::state::Gate;
use crate::engine::world::World;
use crate::ids::PodId;
use crate::plan::traffic::TargetType;
use sim_kernel::SimTime;
use sim_traffic::{Endpoint, Process};

impl World {
    /// Keeps pods on nodes with Ready=Unknown as IP targets while their Service has no ready endpoint.
    pub(super) fn pod_targets_fail_open(&mut self, now: SimTime) {
        let Some(serving) = self.serving.as_deref_mut() else { return };
        let mut has_ready = vec![false; self.model.traffic.servers.len()];
        serving.pods.values().for_each(|entry| has_ready[entry.server] |= entry.endpoint == Endpoint::Ready);
        let is_empty = |service: &usize| !serving.backends[*service].iter().any(|backend| has_ready[*backend]);
        let is_needed: Vec<bool> = serving.frontends.iter().map(|services| services.iter().any(is_empty)).collect();
        let mut changed: Vec<(PodId, Endpoint)> = Vec::new();
        for (pod, entry) in &mut serving.pods {
            let is_unknown = || self.cluster.nodes[entry.node.index()].ready() == Some(Ready::Unknown);
            let stays = is_needed[entry.server]
                && (entry.process, entry.gate) == (Process::Serving, Gate::Open)
                && self.cluster.pods[pod.index()].object() == Object::Bound
                && (entry.fails_open || is_unknown());
            let stayed = std::mem::replace(&mut entry.fails_open, stays);
            match entry.endpoint {
                Endpoint::Absent if stays => changed.push((*pod, Endpoint::Gated)),
                Endpoint::Gated if stayed && !stays => changed.push((*pod, Endpoint::Absent)),
                _ => {}
            }
        }
        changed.into_iter().for_each(|(pod, endpoint)| serving.set_endpoint(now, pod, endpoint));
    }

    /// Returns whether nodes with Ready=Unknown stay instance targets: always with the cloud controller manager, and
    /// with the AWS Load Balancer Controller while no node is Ready. A plan with both follows the latter.
    pub(super) fn node_targets_fail_open(&self) -> bool {
        let mut balancers = self.model.traffic.load_balancers.iter();
        balancers.all(|each| each.kind.is_in_tree() || each.targets() == TargetType::Ip)
            || self.cluster.nodes.iter().all(|node| node.ready() != Some(Ready::True))
    }
}
