//! Event handlers for node heartbeats, the pod lifecycle, image pulls, probes, CPU and node-pressure eviction.

pub(crate) mod aws_services;
pub(crate) mod cpu;
pub(crate) mod disk_pressure;
pub(crate) mod graceful_shutdown;
pub(crate) mod heartbeat;
pub(crate) mod image_pull;
pub(crate) mod memory;
pub(crate) mod pod_lifecycle;
pub(crate) mod startup_probes;

use crate::engine::kubelet::view::KubeletView;
use crate::engine::world::World;

impl World {
    #[inline]
    fn kubelet_view(&self) -> KubeletView<'_> {
        KubeletView { model: &self.model, key: self.key, cluster: &self.cluster, faults: &self.faults }
    }
}
