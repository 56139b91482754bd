//! The samples that metrics-server has of a workload's pods, sorted as `groupPods` does in upstream's
//! pkg/controller/podautoscaler/replica_calculator.go.

use crate::engine::cluster::pod::{Containers, Pod};
use crate::engine::controllers::pod_autoscaler::{PodGroups, Readings};
use crate::engine::kubelet::load::last_scrape;
use crate::engine::world::World;
use crate::ids::{PodId, WorkloadId};
use crate::objects::{CPU_INITIALIZATION_PERIOD, MetricResource};
use sim_kernel::{SimDuration, SimTime};

impl World {
    /// The samples of the last scrape, for the resources that the workload's autoscaler follows.
    pub(super) fn autoscaler_readings(&self, now: SimTime, workload: WorkloadId) -> Readings {
        let period = self.model.parameters.hpa.metrics_period;
        let scrape = last_scrape(now, period, self.scrape_phase());
        let autoscaler = &self.cluster.autoscalers[workload.index()];
        let mut readings = Readings::default();
        if autoscaler.follows(MetricResource::Cpu) {
            (readings.cpu, readings.sidecar_cpu) = self.cpu_samples(now, workload, scrape);
        }
        if autoscaler.follows(MetricResource::Memory) {
            let sidecars = self.model.containers_of(workload.index()).iter().filter(|container| !container.is_main);
            readings.sidecar_memory = sidecars.filter_map(|container| container.memory_mib).sum();
            readings.memory = self.memory_samples(workload, scrape);
        }
        readings
    }

    /// The pods of a workload that are neither terminating nor failed.
    fn scaled_pods(&self, workload: WorkloadId) -> impl Iterator<Item = (PodId, &Pod)> {
        let sets = self.cluster.deployments[workload.index()].sets().iter();
        let ids = sets.flat_map(|set| self.cluster.replica_sets[set.index()].pods());
        ids.map(|id| (*id, &self.cluster.pods[id.index()])).filter(|(_, pod)| pod.is_active() && !pod.has_failed)
    }

    /// The CPU that the pods got at the last scrape, and the part of it that their sidecars did.
    fn cpu_samples(&self, now: SimTime, workload: WorkloadId, scrape: SimTime) -> (PodGroups, u64) {
        let mut groups = PodGroups::default();
        let Some(cpu) = self.cpu.as_deref().filter(|cpu| cpu.profiles[workload.index()].uses_cpu()) else {
            return (groups, 0);
        };
        let window = self.model.parameters.hpa.metrics_period;
        let (mut total, mut of_sidecars) = (0.0_f64, 0.0_f64);
        for (id, pod) in self.scaled_pods(workload) {
            let is_starting = pod.containers() == Containers::Started;
            let sample = cpu.samples.of(id).filter(|_| is_starting || ran_at(pod, cpu.samples.at()));
            let sampled_at = sample.map(|_| cpu.samples.at()).or(is_starting.then_some(scrape));
            if pod.is_pending() || sampled_at.is_some_and(|at| is_initializing(pod, now, at, window)) {
                groups.unready += 1;
                continue;
            }
            // Rounded so that the samples add up to what the pods use together.
            let before = rounded(total);
            total += sample.map_or(0.0, |sample| sample.main + sample.sidecars);
            of_sidecars += sample.map_or(0.0, |sample| sample.sidecars);
            groups.add(sampled_at.map(|_| rounded(total) - before));
        }
        (groups, rounded(of_sidecars))
    }

    /// Readiness does not matter for memory.
    fn memory_samples(&self, workload: WorkloadId, scrape: SimTime) -> PodGroups {
        let planned = &self.model.deployments[workload.index()];
        let usual = planned.control.memory.used_mib.unwrap_or(planned.requests.memory_mib);
        let mut groups = PodGroups::default();
        for (id, pod) in self.scaled_pods(workload) {
            if pod.is_pending() {
                groups.unready += 1;
                continue;
            }
            let own = self.cluster.memory.usage_of(id).map_or(usual, |usage| usage.at(scrape) >> 20);
            let used = own.saturating_add(self.stress_in(id, scrape).memory_mib);
            groups.add((ran_at(pod, scrape) || pod.containers() == Containers::Started).then_some(used));
        }
        groups
    }
}

/// Whether a pod's containers run, and already did at a scrape. Those on a dead node do not.
fn ran_at(pod: &Pod, scrape: SimTime) -> bool {
    pod.containers() == Containers::Running && pod.way.runs <= scrape
}

/// Whether a CPU sample may show a start instead of load. An older pod counts although it is unready, unless it has never
/// been ready: otherwise overload, which fails readiness probes, would hide itself.
fn is_initializing(pod: &Pod, now: SimTime, scrape: SimTime, window: SimDuration) -> bool {
    if pod.way.bound == SimTime::ZERO {
        return false; // it started long before the run
    }
    if now < pod.way.bound + CPU_INITIALIZATION_PERIOD {
        return !pod.is_ready() || pod.ready_since.is_some_and(|since| scrape < since + window);
    }
    !pod.is_ready() && pod.ready_since.is_none()
}

/// Whole millicores. `f64::round` is a call of some length on processors without SSE 4.1.
fn rounded(milli_cpu: f64) -> u64 {
    (milli_cpu + 0.5) as u64
}
