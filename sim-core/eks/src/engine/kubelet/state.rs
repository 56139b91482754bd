//! The state of all kubelets: images, and the memory, disk and CPU that pods use.

use crate::cause::Cause;
use crate::engine::kubelet::cpu_demand::Load;
use crate::engine::kubelet::image_store::ImageStores;
use crate::engine::kubelet::memory::Memory;
use crate::engine::kubelet::root_volume::RootVolumes;
use crate::engine::metrics::Metrics;
use crate::engine::settings::image_pull_settings;
use crate::ids::{GroupId, NodeId, PodId, WorkloadId};
use crate::model::Model;
use crate::plan::{Images, Plan};
use sim_kernel::SimTime;

/// The state of all kubelets, apart from their API clients.
#[derive(Clone)]
pub(crate) struct Kubelets {
    /// The images of the workloads.
    pub(super) images: Images,
    /// The image pulls of each node, and the pods that wait for them.
    pub(super) image_stores: ImageStores,
    /// The memory usage of the pods that use more or less memory than they request.
    pub(super) pod_memory: Memory,
    pub(super) root_volumes: RootVolumes,
    /// The CPU load on each workload.
    pub(super) cpu_loads: Vec<Load>,
}

impl Kubelets {
    pub(crate) fn new(model: &Model) -> Self {
        Kubelets {
            images: Images::of(model),
            image_stores: ImageStores::new(image_pull_settings(&model.parameters.image)),
            pod_memory: Memory::default(),
            root_volumes: RootVolumes::new(model),
            cpu_loads: model.deployments.iter().map(initial_cpu_load).collect(),
        }
    }

    pub(crate) fn images(&self) -> &Images {
        &self.images
    }

    pub(crate) fn image_stores(&self) -> &ImageStores {
        &self.image_stores
    }

    pub(crate) fn pod_memory(&self) -> &Memory {
        &self.pod_memory
    }

    pub(crate) fn root_volumes(&self) -> &RootVolumes {
        &self.root_volumes
    }

    /// Sets up the kubelet of a new EC2 instance. EKS Auto Mode has its own limit on the rate of image pulls.
    pub(crate) fn on_instance_added(&mut self, plan: &Plan, node: NodeId, group: GroupId) {
        if plan.is_of_auto_mode(group) {
            let parameters = &plan.parameters.karpenter;
            let (qps, burst) = (parameters.auto_mode_registry_qps, parameters.auto_mode_registry_burst);
            self.image_stores.set_pull_rate_limit(node, qps, burst);
        }
    }

    pub(crate) fn limit_image_unpacking(&mut self, node: NodeId, bytes_per_second: f64) {
        self.image_stores.limit_unpacking(node, bytes_per_second);
    }

    pub(crate) fn discard_image_pulls(&mut self, node: NodeId) {
        self.image_stores.discard_pulls(node);
    }

    /// Forgets the memory and disk usage of a pod that was removed.
    pub(crate) fn forget_pod(&mut self, pod: PodId) {
        self.pod_memory.forget_pod(pod);
        self.root_volumes.forget(pod);
    }

    /// Sets the total CPU load on a workload's pods, in millicores.
    pub(crate) fn set_cpu_load(&mut self, now: SimTime, workload: WorkloadId, milli_cpu: u64, cause: Cause) {
        let load = &mut self.cpu_loads[workload.index()];
        load.set_demand(now, milli_cpu);
        load.story = cause;
    }

    /// Returns the timeline event that last changed the CPU load on the workload with this index.
    pub(crate) fn cpu_load_cause(&self, workload: usize) -> Cause {
        self.cpu_loads[workload].story
    }

    pub(crate) fn set_cpu_load_cause(&mut self, workload: usize, cause: Cause) {
        self.cpu_loads[workload].story = cause;
    }

    /// Clears a pod's pull progress. Call this when the main container starts, and when the pod is restarted or
    /// deleted.
    pub(crate) fn clear_pull_progress(&mut self, metrics: &mut Metrics, pod: PodId) {
        let progress = self.image_stores.forget(pod);
        if progress.is_some_and(|progress| progress.waits_since.is_some()) {
            metrics.images.on_wait_ended();
        }
    }
}

fn initial_cpu_load(planned: &crate::plan::PlannedWorkload) -> Load {
    let mut load = Load::default();
    if let Some(milli_cpu) = planned.control.load_milli_cpu {
        load.set_demand(SimTime::ZERO, milli_cpu);
    }
    load
}
