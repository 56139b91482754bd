//! Estimates the peak resource demand of each workload in a scenario. The remedies use the estimates to choose values
//! such as CPU requests and replica counts.

use super::scenario_queries::{cpu_load_changes, memory_peaks_under_faults, surviving_fraction};
use super::target::Workload;
pub(super) use scenarios::growth::ASSUMED_RESPONSE_TIME_S;
use scenarios::growth::RequestLoad;
use sim_eks::Model;
use sim_eks::objects::{HorizontalPodAutoscaler, Metric, MetricResource, MetricTarget};
use sim_eks::spec::{Spec, StepSpec};

/// The utilization of a pod's CPU and worker threads that the remedies aim for. The value is an assumption, chosen
/// because queues grow quickly at higher utilization.
pub(super) const TARGET_UTILIZATION: f64 = 0.7;
/// One core, in millicores. A pod without a CPU limit is assumed to get at least this much CPU.
const ONE_CORE_MILLICORES: f64 = 1000.0;

/// The peak demand of a model's Deployments and StatefulSets, indexed by workload.
pub(crate) struct PeakDemand {
    pub(super) pod_autoscalers: Vec<Option<HorizontalPodAutoscaler>>,
    /// For each workload, the indices of the node groups and NodePools that its pods fit on.
    pub(super) eligible_node_groups: Vec<Vec<usize>>,
    /// The model's service graph, once a remedy has needed it.
    pub(super) service_graph: std::cell::OnceCell<sim_eks::spec::ServiceGraph>,
    /// For each workload, the peak CPU usage of all its pods together, in millicores.
    milli_cpu: Vec<f64>,
    /// For each workload, the number of pods that its peak request rate would keep fully busy. A pod is fully busy when
    /// all its worker threads are handling requests.
    fully_busy_pods: Vec<f64>,
}

impl PeakDemand {
    pub fn estimate(model: &Model) -> PeakDemand {
        let requests = RequestLoad::of_workloads(model);
        let milli_cpu =
            requests.iter().enumerate().map(|(index, it)| peak_cpu_load(model, index) as f64 + it.milli_cpu);
        let (autoscalers, fitting_groups) = (model.pod_autoscalers(), sim_eks::preflight::fitting_groups(model));
        PeakDemand {
            pod_autoscalers: autoscalers,
            eligible_node_groups: fitting_groups,
            service_graph: std::cell::OnceCell::new(),
            milli_cpu: milli_cpu.collect(),
            fully_busy_pods: requests.iter().map(|load| load.busy_pods).collect(),
        }
    }
}

fn peak_cpu_load(model: &Model, index: usize) -> u64 {
    cpu_load_changes(model, index).chain(model.deployments[index].control.load_milli_cpu).max().unwrap_or(0)
}

impl Workload<'_> {
    /// Returns the peak CPU usage of one pod, in millicores.
    pub fn peak_cpu_millicores(self) -> f64 {
        let constant = self.model.objects.cpu.workloads.get(&self.full_name()).map_or(0, |usage| usage.main_milli);
        self.demand.milli_cpu[self.index] / f64::from(self.peak_replicas().max(1)) + constant as f64
    }

    /// Returns the peak memory usage of one pod, in MiB. A memory leak that grows without bound is ignored.
    pub fn peak_memory_mib(self) -> u64 {
        let usual = self.control.memory.used_mib.unwrap_or(self.requests.memory_mib);
        memory_peaks_under_faults(self.model, self.index, usual).fold(usual, u64::max)
    }

    /// Returns the highest replica count that the scenario or the HorizontalPodAutoscaler sets.
    pub fn peak_replicas(self) -> u32 {
        let scalings = Spec::of(self.model).steps().filter_map(StepSpec::scaled_workload_and_replicas);
        let scaled = scalings.filter(|(workload, _)| *workload == self.index).map(|(_, replicas)| replicas);
        let autoscaled = self.hpa().map(|hpa| self.uncapped_hpa_replicas().min(hpa.max_replicas));
        scaled.chain(autoscaled).fold(self.replicas, u32::max)
    }

    /// Returns the number of replicas that the HorizontalPodAutoscaler would set at peak load if it had no
    /// `maxReplicas`. Returns 0 if the workload is not autoscaled on CPU utilization.
    pub fn uncapped_hpa_replicas(self) -> u32 {
        let per_pod = self.hpa_target_utilization().map(|target| target * self.requests.milli_cpu as f64);
        per_pod.filter(|cpu| *cpu > 0.0).map_or(0, |cpu| (self.demand.milli_cpu[self.index] / cpu).ceil() as u32)
    }

    /// Returns the HorizontalPodAutoscaler's target CPU utilization, as a fraction of the request.
    pub fn hpa_target_utilization(self) -> Option<f64> {
        self.hpa()?.metrics.iter().find_map(|metric| match metric {
            Metric::Resource { resource: MetricResource::Cpu, target: MetricTarget::Utilization(target), .. } => {
                Some(*target)
            }
            _ => None,
        })
    }

    /// Returns the number of replicas that the peak load needs. It includes spare replicas for those that are lost if
    /// the scenario has a zone failure.
    pub fn needed_replicas(self) -> u32 {
        let cpu =
            self.cpu_limit().map_or(ONE_CORE_MILLICORES.max(self.requests.milli_cpu as f64), |limit| limit as f64);
        let pods = (self.demand.milli_cpu[self.index] / cpu).max(self.demand.fully_busy_pods[self.index]);
        (pods / TARGET_UTILIZATION / surviving_fraction(self.model)).ceil() as u32
    }
}

/// Rounds up to a multiple of `step`.
pub(super) fn round_up(value: f64, step: u64) -> u64 {
    ((value / step as f64).ceil() as u64).saturating_mul(step)
}
