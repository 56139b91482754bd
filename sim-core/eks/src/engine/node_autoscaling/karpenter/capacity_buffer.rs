//! CapacityBuffers: spare capacity that Karpenter keeps for pods that do not exist yet.
//!
//! A buffer consists of placeholder pods that exist only in Karpenter's scheduling simulation, where they count as
//! pending pods. kube-scheduler does not see the placeholders, so real pods start on the spare capacity immediately.
//! Karpenter restores the spare capacity when it next resizes the buffers.
//!
//! A node with placeholder pods does not count as empty. Karpenter may still disrupt the node for other reasons if the
//! placeholders fit elsewhere.

use crate::engine::fargate::state::FargateState;
use crate::engine::node_autoscaling::cluster_view::ClusterView;
use crate::engine::node_autoscaling::karpenter::scheduling::{PodGroupAssignment, PodSource};
use crate::engine::node_autoscaling::karpenter::state::Karpenter;
use crate::engine::node_autoscaling::simulation::EquivalentPods;
use crate::ids::WorkloadId;
use crate::plan::CapacityBuffer;

impl Karpenter {
    /// Resizes the capacity buffers to follow the desired replicas of their workloads.
    pub(super) fn resize_capacity_buffers(&mut self, view: ClusterView<'_>, fargate: &FargateState) {
        let buffers = view.model.capacity_buffers.iter();
        let size = |buffer: &CapacityBuffer| match fargate.launcher().profile_of(WorkloadId(buffer.deployment as u32)) {
            Some(_) => 0,
            None => buffer.pods(
                view.cluster.deployments[buffer.deployment].desired_replicas(),
                view.model.deployments[buffer.deployment].requests,
            ),
        };
        self.buffers = buffers.map(size).collect();
    }

    /// Returns the placeholder pods of all capacity buffers.
    pub(super) fn placeholder_pods(&self, view: ClusterView<'_>) -> Vec<PodGroupAssignment> {
        let buffers = view.model.capacity_buffers.iter().zip(&self.buffers).filter(|(_, count)| **count > 0);
        let placeholders = |(buffer, &count): (&CapacityBuffer, &u32)| {
            let pod = view.scheduler.cache().newest_pod_key(WorkloadId(buffer.deployment as u32));
            PodGroupAssignment::new(PodSource::CapacityBuffer, EquivalentPods { key: pod, volume_zone: None, count })
        };
        buffers.map(placeholders).collect()
    }
}
