//! The container images on the nodes when a run starts.
//!
//! A node has the images of its initial pods. A node without a route to the internet can have pulled only from Amazon
//! ECR, so a pod that needs another registry has not started there.

use crate::engine::cluster::initial_state::InitialState;
use crate::engine::network::vpc::Vpc;
use crate::ids::{PodId, WorkloadId};
use crate::model::Model;
use crate::plan::Registry;
use crate::spec::Spec;

/// Returns, for each workload, whether its initial pods can start only on nodes with a route to the internet.
///
/// If a cluster dump shows a running pod of a workload, the workload can get its images, perhaps from a mirror.
/// DaemonSets are assumed to run if the dump has nodes. The image pull of the CNI plugin is not simulated.
pub fn workloads_needing_internet(model: &Model) -> Vec<bool> {
    let has_public_image = |workload: usize| {
        let start = model.pod_start(WorkloadId(workload as u32));
        let init_images = start.init_containers.iter().filter_map(|init| init.image.as_ref());
        init_images.chain([&start.image]).any(|image| image.registry != Registry::Ecr)
    };
    let mut needs_internet: Vec<bool> = (0..model.deployments.len()).map(has_public_image).collect();
    for (index, set) in (model.deployments.len()..).zip(&model.cluster.daemon_sets) {
        needs_internet.push(has_public_image(index) && !set.brings_network && model.objects.nodes.is_empty());
    }
    for (own, workload) in (model.deployments.len()..).zip(Spec::of(model).daemon_pod_workloads()) {
        needs_internet[workload] = needs_internet[own];
    }
    if needs_internet.contains(&true) && !model.objects.pods.is_empty() {
        let index = model.label_index();
        let running = model.objects.pods.iter().filter(|pod| pod.node.is_some() && !pod.is_starting);
        for workload in running.filter_map(|pod| index.find(&pod.workload)) {
            needs_internet[workload] = false;
        }
    }
    needs_internet
}

impl InitialState {
    /// Adds the images of each initial pod to its node. If the node cannot pull the images, the pod is put back into
    /// ContainerCreating. `needs_internet` comes from [`workloads_needing_internet`].
    pub(crate) fn pull_initial_images(&mut self, model: &Model, vpc: &Vpc, needs_internet: &[bool]) {
        for pod in (0..self.cluster.pods.len() as u32).map(PodId) {
            let state = &self.cluster.pods[pod.index()];
            let (workload, is_pending) = (state.deployment, state.is_pending());
            let Some(node) = state.node else { continue };
            let host = &mut self.cluster.nodes[node.index()];
            if !needs_internet[workload.index()] || vpc.access_of_nodes(model, host.group.index(), host.zone).internet {
                for image in self.kubelets.images.needed_by(workload).iter() {
                    host.add_image((*image, 0));
                }
            } else if !is_pending {
                self.reset_to_container_creating(pod);
            }
        }
    }
}
