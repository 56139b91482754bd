//! Event handlers for node heartbeats, the pod lifecycle, image pulls, probes, CPU and node-pressure eviction.

mod cpu;
mod disk_pressure;
mod graceful_shutdown;
mod heartbeat;
mod image_pull;
mod memory;
mod pod_lifecycle;
mod startup_probes;
mod unreachable_aws_services;

use crate::engine::kubelet::timeline_events::KubeletEvents;
use crate::engine::kubelet::view::KubeletView;
use crate::engine::world::World;

impl World {
    #[inline]
    fn kubelet_events(&mut self) -> KubeletEvents<'_> {
        KubeletEvents {
            model: &self.model,
            cluster: &self.cluster,
            kubelets: &self.kubelets,
            faults: &self.faults,
            metrics: &mut self.metrics,
        }
    }

    #[inline]
    fn kubelet_view(&self) -> KubeletView<'_> {
        KubeletView {
            model: &self.model,
            key: self.key,
            cluster: &self.cluster,
            kubelets: &self.kubelets,
            scheduler: &self.scheduler,
            fargate: &self.fargate,
            faults: &self.faults,
        }
    }
}
