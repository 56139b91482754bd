//! Reads the metrics of a workload's pods, as metrics-server or an adapter reports them to the HPA controller. The pods
//! are classified as measured, unready or missing, following `groupPods` in
//! `pkg/controller/podautoscaler/replica_calculator.go`.

use super::replica_calculator::LoadReading;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::pod::{Containers, Pod};
use crate::engine::controllers::pod_autoscaler::{MetricSummary, PodMetricSamples};
use crate::engine::controllers::state::Controllers;
use crate::engine::faults::state::Faults;
use crate::engine::kubelet::cpu::CpuModel;
use crate::engine::kubelet::cpu_demand::{first_scrape_offset, last_scrape};
use crate::engine::kubelet::state::Kubelets;
use crate::engine::traffic::load_history::LoadHistory;
use crate::ids::{PodId, WorkloadId};
use crate::model::Model;
use crate::objects::{CPU_INITIALIZATION_PERIOD, Metric, MetricResource};
use sim_kernel::{RunKey, SimDuration, SimTime};

const BYTES_PER_MIB: u64 = 1 << 20;

/// The resource usage of pods, as metrics-server last scraped it.
pub(crate) struct MetricsServer<'a> {
    pub(in crate::engine::controllers) model: &'a Model,
    pub(in crate::engine::controllers) key: RunKey,
    pub(in crate::engine::controllers) faults: &'a Faults,
    pub(in crate::engine::controllers) cluster: &'a ClusterState,
    pub(in crate::engine::controllers) controllers: &'a Controllers,
    pub(in crate::engine::controllers) kubelets: &'a Kubelets,
    pub(in crate::engine::controllers) cpu_model: Option<&'a CpuModel>,
    pub(in crate::engine::controllers) load_history: Option<&'a LoadHistory>,
}

impl MetricsServer<'_> {
    /// Returns the metrics that a workload's HPA uses, unless their source is down.
    pub(in crate::engine::controllers) fn read_samples(&self, now: SimTime, workload: WorkloadId) -> PodMetricSamples {
        let period = self.model.parameters.hpa.metrics_period;
        let scrape = last_scrape(now, period, first_scrape_offset(self.model, self.key));
        let autoscaler = &self.controllers.pod_autoscalers[workload.index()];
        let mut samples = PodMetricSamples::default();
        let mut has_resource_metrics = true;
        for (position, (metric, sources)) in autoscaler.spec.metrics.iter().zip(&autoscaler.sources).enumerate() {
            let failed = sources.iter().copied().find(|source| !self.is_up(*source));
            samples.failed_source = samples.failed_source.or(failed);
            match metric {
                Metric::Resource { .. } => has_resource_metrics = failed.is_none(),
                Metric::Load(load) if failed.is_none() => {
                    let total = self.load_history.and_then(|history| history.read(load));
                    samples.loads.extend(total.map(|total| (position, self.load_reading(workload, total))));
                }
                _ => {}
            }
        }
        if has_resource_metrics && autoscaler.has_metric_for(MetricResource::Cpu) {
            (samples.cpu, samples.sidecar_milli_cpu) = self.cpu_samples(now, workload, scrape);
        }
        if has_resource_metrics && autoscaler.has_metric_for(MetricResource::Memory) {
            let sidecars = self.model.containers_of(workload.index()).iter().filter(|container| !container.is_main);
            samples.sidecar_memory_mib = sidecars.filter_map(|container| container.memory_mib).sum();
            samples.memory = self.memory_samples(workload, scrape);
        }
        samples
    }

    /// Returns whether a workload that serves metrics has a Ready pod on a running node.
    fn is_up(&self, source: WorkloadId) -> bool {
        self.active_pods(source).any(|(_, pod)| pod.is_ready() && self.is_on_running_node(pod))
    }

    fn is_on_running_node(&self, pod: &Pod) -> bool {
        pod.node.is_some_and(|node| self.cluster.nodes[node.index()].is_running())
    }

    /// Returns the pods that report a custom metric, whose sum is `total`. Readiness does not matter to it.
    fn load_reading(&self, workload: WorkloadId, total: f64) -> LoadReading {
        let mut reading = LoadReading::default();
        for (_, pod) in self.active_pods(workload) {
            if pod.is_ready() {
                reading.ready_pods += 1;
            }
            if pod.is_pending() {
                reading.pods.unready_pods += 1;
            } else {
                let reports = pod.containers() == Containers::Running && self.is_on_running_node(pod);
                reading.pods.add_running_pod(reports.then_some(0));
            }
        }
        reading.pods.total_usage = round_milli_units(total * 1e3);
        reading
    }

    /// Returns the pods of a workload that are neither terminating nor failed.
    fn active_pods(&self, workload: WorkloadId) -> impl Iterator<Item = (PodId, &Pod)> {
        let sets = self.cluster.deployments[workload.index()].replica_sets().iter();
        let ids = sets.flat_map(|set| self.cluster.replica_sets[set.index()].pods());
        ids.map(|id| (*id, &self.cluster.pods[id.index()])).filter(|(_, pod)| pod.is_active() && !pod.has_failed)
    }

    /// Returns the CPU usage of a workload's pods at the last scrape. The second value is the part of that usage that
    /// comes from sidecars, in millicores.
    fn cpu_samples(&self, now: SimTime, workload: WorkloadId, scrape: SimTime) -> (MetricSummary, u64) {
        let mut summary = MetricSummary::default();
        let Some(cpu) = self.cpu_model.filter(|cpu| cpu.workload_profiles[workload.index()].uses_cpu()) else {
            return (summary, 0);
        };
        let window = self.model.parameters.hpa.metrics_period;
        let (mut total, mut sidecar_total) = (0.0_f64, 0.0_f64);
        let samples = &cpu.metrics_server_samples;
        for (id, pod) in self.active_pods(workload) {
            let is_starting = pod.containers() == Containers::Started;
            let is_scraped = is_starting || was_running_at_scrape(pod, samples.scraped_at());
            let sample = if is_scraped { samples.sample_of(id) } else { None };
            // A starting pod without a sample counts as measured, with a usage of 0.
            let sampled_at = if sample.is_some() { Some(samples.scraped_at()) } else { is_starting.then_some(scrape) };
            if pod.is_pending() || sampled_at.is_some_and(|at| is_cpu_sample_from_startup(pod, now, at, window)) {
                summary.unready_pods += 1;
                continue;
            }
            total += sample.map_or(0.0, |sample| sample.main_container + sample.sidecars);
            sidecar_total += sample.map_or(0.0, |sample| sample.sidecars);
            summary.add_running_pod(sampled_at.map(|_| 0)); // The usage of all pods is set below.
        }
        // Round the total instead of each sample, so that rounding errors do not accumulate.
        summary.total_usage = round_milli_units(total);
        (summary, round_milli_units(sidecar_total))
    }

    /// Returns the pods' memory usage in MiB. Readiness does not matter for memory.
    fn memory_samples(&self, workload: WorkloadId, scrape: SimTime) -> MetricSummary {
        let spec = &self.model.deployments[workload.index()];
        let default_usage = spec.control.memory.used_mib.unwrap_or(spec.requests.memory_mib);
        let mut summary = MetricSummary::default();
        for (id, pod) in self.active_pods(workload) {
            if pod.is_pending() {
                summary.unready_pods += 1;
                continue;
            }
            let base =
                self.kubelets.pod_memory().usage_of(id).map_or(default_usage, |usage| usage.at(scrape) / BYTES_PER_MIB);
            let used = base.saturating_add(self.faults.pod_stress_demand(self.cluster, id, scrape).memory_mib);
            summary.add_running_pod(
                (was_running_at_scrape(pod, scrape) || pod.containers() == Containers::Started).then_some(used),
            );
        }
        summary
    }
}

/// Returns whether a pod's containers started no later than `scrape` and are still running. Containers on a failed node
/// do not count as running.
fn was_running_at_scrape(pod: &Pod, scrape: SimTime) -> bool {
    pod.containers() == Containers::Running && pod.way.runs <= scrape
}

/// Returns whether the HPA ignores a pod's CPU usage, because the usage may come from startup instead of load.
///
/// After the CPU initialization period, a pod is ignored only if it has never been Ready. If every unready pod were
/// ignored, the HPA would miss an overload that makes pods fail their readiness probes.
fn is_cpu_sample_from_startup(pod: &Pod, now: SimTime, scrape: SimTime, window: SimDuration) -> bool {
    if pod.way.bound == SimTime::ZERO {
        return false; // The pod existed before the simulation began, so it counts as long started.
    }
    if now < pod.way.bound + CPU_INITIALIZATION_PERIOD {
        return !pod.is_ready() || pod.ready_since.is_some_and(|since| scrape < since + window);
    }
    !pod.is_ready() && pod.ready_since.is_none()
}

/// Rounds a value in thousandths, such as millicores. Avoids `f64::round`, which is a slow library call on processors
/// without SSE 4.1.
fn round_milli_units(value: f64) -> u64 {
    (value + 0.5) as u64
}
