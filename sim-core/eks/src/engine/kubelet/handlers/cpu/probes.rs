//! Kubelet probes of pods that have a configured CPU demand (`load`) but no simulated traffic. A pod responds to a
//! probe only after finishing its queued CPU work, so the probe can time out when the pod is starved of CPU.

use crate::engine::event::Calendar;
use crate::engine::kubelet::cpu::consumer::Probers;
use crate::engine::world::World;
use crate::record::EventKind;
use sim_kernel::SimTime;

impl World {
    pub(super) fn probe_pods_under_cpu_load(&mut self, now: SimTime, calendar: &mut Calendar) {
        let Some(cpu) = self.cpu.as_deref_mut() else { return };
        let (mut unready, mut to_report, mut to_restart) = (Vec::new(), Vec::new(), Vec::new());
        let active_nodes = cpu.nodes.active_mut().map(|(_, node)| node).filter(|node| !node.is_dormant);
        for consumer in active_nodes.flat_map(|node| &mut node.consumers).filter(|consumer| consumer.probers.is_some())
        {
            let profile = &cpu.workload_profiles[consumer.workload.index()];
            let response_delay = Some(consumer.probe_response_delay());
            let Some(Probers { readiness, liveness }) = &mut consumer.probers else { continue };
            let has_readiness_changed = readiness.run_if_due(now, profile.readiness_probe, || response_delay);
            let is_failing_readiness = readiness.is_failing(profile.readiness_probe);
            if has_readiness_changed && is_failing_readiness {
                unready.push(consumer.workload);
            }
            if has_readiness_changed || is_failing_readiness && self.cluster.pods[consumer.pod.index()].is_ready() {
                to_report.push(consumer.pod);
            }
            let has_liveness_changed = liveness.run_if_due(now, profile.liveness_probe, || response_delay);
            if has_liveness_changed && liveness.is_failing(profile.liveness_probe) {
                to_restart.push((consumer.pod, consumer.workload));
            }
        }
        for workload in unready {
            self.kubelet_events().record_cpu_starvation_probe_failure(
                now,
                workload,
                EventKind::CpuUnready,
                "readiness probe because it is starved of CPU, and becomes unready",
            );
        }
        for pod in to_report {
            self.sync_pod(now, pod, calendar);
        }
        for (pod, workload) in to_restart {
            if self.cluster.pods[pod.index()].node.is_some_and(|node| self.clients.is_kubelet_running(node)) {
                let description = "liveness probe because it is starved of CPU, and is restarted";
                self.cluster.pods[pod.index()].story = self.kubelet_events().record_cpu_starvation_probe_failure(
                    now,
                    workload,
                    EventKind::CpuRestarted,
                    description,
                );
                self.restart_container(now, pod, calendar);
            }
        }
    }
}
