//! Lists the pods that serve, with their nodes.

use super::ClusterState;
use crate::ids::PodId;
use crate::model::Model;
use crate::spec::ServingPod;

impl ClusterState {
    /// Returns the pods that serve now, in the order of their IDs.
    pub(crate) fn serving_pods(&self, model: &Model) -> Vec<ServingPod> {
        let mut serving = Vec::new();
        for (pod_id, pod) in (0..).map(PodId).zip(self.pods.iter()) {
            let Some(id) = pod.node.filter(|_| pod.is_service_endpoint() && pod.endpoint_status().serving) else {
                continue;
            };
            let (node, is_instance) = (&self.nodes[id.index()], !self.is_micro_vm(id));
            serving.push(ServingPod {
                workload: pod.deployment.index(),
                ordinal: self.ordinal_of(pod_id).unwrap_or(pod.number()),
                node: id.0,
                zone: node.zone,
                node_group: is_instance.then(|| node.group.index()),
                is_on_spot: is_instance && model.cluster.offering(node.offering).spot,
            });
        }
        serving
    }
}
