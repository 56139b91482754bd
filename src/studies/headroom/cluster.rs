//! A cluster at any growth, by arithmetic: today's, or that after a fix.

use super::workload_limits::WorkloadLimits;
use crate::studies::shared::dependency_load;
use crate::studies::shared::limits::data_plane::DataPlane;
use crate::studies::shared::limits::limit::{Limit, Usage};
use scenarios::growth::{GrowingWorkloads, RequestLoad, WorkloadGrowth};
use sim_eks::Model;
use sim_eks::preflight::ClusterSize;
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

pub(super) struct GrowingCluster {
    /// The cluster before it grows, at its measured peak if there is one.
    pub model: Model,
    pub growing: GrowingWorkloads,
    pub data_plane: DataPlane,
    pub workloads: WorkloadLimits,
    /// The number of runs for each growth, if the user has set it.
    pub stated_runs: Option<u32>,
    /// The runs of each growth if the user states none; `None` to go by the number of pods.
    pub usual_runs: Option<u32>,
    /// Whether it is the cluster after a fix.
    pub is_changed: bool,
    /// The sizes that were computed, by the bits of the growth. Every tier asks for the same ones.
    sizes: Mutex<BTreeMap<u64, ClusterSize>>,
}

impl GrowingCluster {
    /// Prepares `model`, which is the cluster `today` with any changes.
    pub fn new(today: &Model, model: Model) -> GrowingCluster {
        let (growing, data_plane) = (GrowingWorkloads::as_configured(&model), DataPlane::after_change(today, &model));
        let size = data_plane.size(&model, &growing.replicas(&model, 1.0), 1.0);
        let workloads = WorkloadLimits::of(&model, &growing, size);
        GrowingCluster {
            model,
            growing,
            data_plane,
            workloads,
            stated_runs: None,
            usual_runs: None,
            is_changed: false,
            sizes: Mutex::default(),
        }
    }

    pub fn with_stated_runs(self, stated_runs: Option<u32>) -> GrowingCluster {
        GrowingCluster { stated_runs, ..self }
    }

    /// Prepares `model`, which is this cluster after a fix.
    pub fn after_fix(&self, model: Model) -> GrowingCluster {
        GrowingCluster {
            is_changed: true,
            ..GrowingCluster::new(&self.model, model).with_stated_runs(self.stated_runs)
        }
    }

    pub fn size_at(&self, growth: f64) -> ClusterSize {
        let size = || self.data_plane.size(&self.model, &self.growing.replicas(&self.model, growth), growth);
        *self.sizes.lock().unwrap_or_else(PoisonError::into_inner).entry(growth.to_bits()).or_insert_with(size)
    }

    /// Returns the use of every limit but those of the control plane after `growth`, always in the same order.
    pub fn usage_at(&self, growth: f64) -> Vec<Usage> {
        let replicas = self.growing.replicas(&self.model, growth);
        let (size, mut usage) = self.data_plane.usage(&self.model, &replicas, growth);
        usage.extend(self.workloads.usage(&self.model, &self.growing, &replicas, size));
        usage.extend(dependency_load::usage(&self.model, growth));
        usage
    }

    /// Returns the names of the workloads whose replicas the growth multiplies, although nothing scales them.
    pub fn multiplied_workloads(&self) -> Vec<String> {
        let is_multiplied = |it: &usize| {
            self.growing.kinds()[*it] == WorkloadGrowth::Replicas && self.model.deployments[*it].replicas > 0
        };
        (0..self.model.deployments.len()).filter(is_multiplied).map(|it| self.model.workload_full_name(it)).collect()
    }

    /// Returns the workloads that get requests, and whose HPA can add pods.
    pub fn autoscaled_servers(&self) -> Vec<usize> {
        let mut workloads = Vec::new();
        for (index, kind) in self.growing.kinds().iter().enumerate().take(self.model.deployments.len()) {
            let can_scale = matches!(kind, WorkloadGrowth::Autoscaled { bounds: [min, max], .. } if min < max);
            if can_scale && self.model.traffic.servers.iter().any(|server| server.deployment == index) {
                workloads.push(index);
            }
        }
        workloads
    }

    /// Returns the workload with a known load whose pods are busiest after `growth`, and their utilization.
    pub fn busiest_workload(&self, growth: f64) -> Option<(usize, f64)> {
        self.busiest_with(&self.growing.replicas(&self.model, growth), growth)
    }

    /// Likewise with given replicas.
    pub fn busiest_with(&self, replicas: &[u32], growth: f64) -> Option<(usize, f64)> {
        let known = RequestLoad::of_workloads(&self.model).into_iter().enumerate().filter(|(_, load)| load.is_known);
        let utilizations = known.map(|(index, load)| {
            (index, load.fully_used_pods(&self.model, index) * growth / f64::from(replicas[index].max(1)))
        });
        utilizations.max_by(|a, b| a.1.total_cmp(&b.1))
    }

    /// Returns those limits, the nearest first.
    pub fn estimate_limits(&self, horizon: f64) -> Vec<Limit> {
        let mut limits = Limit::find_all(&|growth| self.usage_at(growth), horizon);
        Limit::sort(&mut limits);
        limits
    }
}
