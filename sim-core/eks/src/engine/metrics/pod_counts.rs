//! Counts of drain evictions, container restarts and desired replicas.

use crate::engine::controllers::deployment::Deployment;
use crate::ids::WorkloadId;
use crate::measures::count_metric;
use crate::model::Model;
use crate::plan::workload_names::long_running_workloads;
use crate::record::replica_metric_names;
use crate::spec::Spec;
use sim_study::Metric;
use std::collections::BTreeMap;

/// The pod counts of a run.
#[derive(Clone, Debug, Default)]
pub(crate) struct PodCountMetrics {
    drain_evictions: u64,
    /// The restart count of each pod, keyed by `Pod::entity`.
    restarts: BTreeMap<u64, u64>,
    /// The highest number of desired replicas that each workload had before its last scaling. The current number may be
    /// higher.
    past_peak_replicas: BTreeMap<usize, u32>,
}

impl PodCountMetrics {
    /// Counts an eviction that the API has accepted.
    pub fn on_drain_eviction(&mut self) {
        self.drain_evictions += 1;
    }

    /// Counts a restart of a pod's container.
    pub fn on_restart(&mut self, pod_entity: u64) {
        *self.restarts.entry(pod_entity).or_default() += 1;
    }

    /// Records a workload's desired replicas before it is scaled.
    pub fn on_scale(&mut self, workload: WorkloadId, before: u32) {
        let peak = self.past_peak_replicas.entry(workload.index()).or_default();
        *peak = before.max(*peak);
    }

    /// Returns the number of drain evictions and the highest restart count of any pod.
    pub fn cluster_wide_metrics(&self) -> [Metric; 2] {
        let restarts = self.restarts.values().copied().max().unwrap_or(0);
        [count_metric("pods.drained", self.drain_evictions), count_metric("pods.restarts.max", restarts)]
    }

    /// Returns the peak and final replica counts of selected workloads. A workload is included if it has an autoscaler,
    /// or if the scenario has an objective on its replica count.
    pub fn replica_metrics(&self, model: &Model, deployments: &[Deployment]) -> Vec<Metric> {
        let mut metrics = Vec::new();
        for (index, name) in long_running_workloads(model) {
            let names = replica_metric_names(&name);
            let has_objective = model.objectives.iter().any(|objective| names.contains(&objective.measure));
            if has_objective || Spec::of(model).workload(index).has_hpa() {
                let at_end = deployments[index].desired_replicas();
                let peak = self.past_peak_replicas.get(&index).map_or(at_end, |peak| at_end.max(*peak));
                metrics.extend(
                    names.into_iter().zip([peak, at_end]).map(|(name, value)| count_metric(name, value.into())),
                );
            }
        }
        metrics
    }
}
