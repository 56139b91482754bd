//! The limits of single workloads: an HPA's maximum, the load that pods can serve, and the memory of add-ons.

use crate::runs::prepared_cluster::PreparedCluster;
use crate::studies::shared::limits::limit::{Kind, Usage};
use crate::studies::shared::margins::{Bound, Evidence, Margin, Resource, load_margins};
use scenarios::add_ons::{Watched, watched_by};
use scenarios::growth::{GrowingWorkloads, WorkloadGrowth};
use sim_eks::Model;
use sim_eks::preflight::ClusterSize;
use sim_eks::quantity::counted;
use std::sync::Arc;

/// The memory of a controller in an empty cluster, in MiB. Source: external-dns and the VPA recommender at 120 pods, in
/// <https://github.com/mitodl/ol-infrastructure/issues/5326>.
const IDLE_CONTROLLER_MIB: f64 = 30.0;

pub(super) struct WorkloadLimits {
    /// The load margin of each workload whose load grows, if it has one.
    loads: Vec<Option<Margin>>,
    add_ons: Vec<(Margin, Watched)>,
    today: ClusterSize,
}

impl WorkloadLimits {
    pub fn of(model: &Model, growing: &GrowingWorkloads, today: ClusterSize) -> WorkloadLimits {
        let (cluster, mut loads) = (PreparedCluster::of(&Arc::new(model.clone())), vec![None; model.deployments.len()]);
        for mut margin in load_margins(model) {
            let workload = margin.workload;
            if cluster.rests_on_replicas(&model.workload_full_name(workload), margin.cause(), false) {
                margin.evidence = Evidence::Estimated;
            }
            loads[workload] = (growing.kinds()[workload] != WorkloadGrowth::None).then_some(margin);
        }
        let is_cache = |it: &Margin| {
            it.resource == Resource::Memory && !it.is_sidecar && !matches!(it.bound, Bound::SharedNode(_))
        };
        let margins = Margin::all(model).into_iter().filter(|margin| is_cache(margin) && !margin.is_thin());
        let add_ons = margins.map(|margin| (watched_by(model, margin.workload), margin));
        let add_ons =
            add_ons.filter(|(watched, _)| *watched != Watched::Settings).map(|(it, margin)| (margin, it)).collect();
        WorkloadLimits { loads, add_ons, today }
    }

    pub fn load_of(&self, workload: usize) -> Option<&Margin> {
        self.loads[workload].as_ref()
    }

    pub fn add_on(&self, position: usize) -> &Margin {
        &self.add_ons[position].0
    }

    /// Returns whether a limit stands for this margin.
    pub fn covers(&self, margin: &Margin) -> bool {
        margin.resource == Resource::Load && self.loads[margin.workload].is_some()
            || self.add_ons.iter().any(|(own, _)| own == margin)
    }

    pub fn usage(&self, model: &Model, growing: &GrowingWorkloads, replicas: &[u32], size: ClusterSize) -> Vec<Usage> {
        let mut usage = Vec::new();
        for (index, (kind, load)) in growing.kinds().iter().zip(&self.loads).enumerate() {
            if let WorkloadGrowth::Autoscaled { wanted, bounds: [_, max] } = *kind {
                usage.push(hpa_usage(model, index, wanted * size.growth, max, load.as_ref(), size.growth));
            } else if let Some(load) = load {
                let ceiling = load.ceiling * f64::from(replicas[index]) / f64::from(model.deployments[index].replicas);
                let of_load = Usage::new(
                    Kind::ServiceLoad(index),
                    load.title(model),
                    load.need * size.growth,
                    ceiling,
                    load.symptom(),
                );
                usage.push(of_load.assumed_if(load.evidence != Evidence::Measured));
            }
        }
        for (position, (margin, watched)) in self.add_ons.iter().enumerate() {
            let (today, grown, mib_max) = match *watched {
                Watched::Pods(mib) => (self.today.pods as f64, size.pods as f64, mib),
                Watched::Nodes(mib) => (self.today.nodes as f64, size.nodes as f64, mib),
                Watched::Settings => continue,
            };
            let slope = ((margin.need - IDLE_CONTROLLER_MIB) / today.max(1.0)).clamp(0.0, mib_max);
            let (kind, need) = (Kind::AddOnMemory(position), margin.need + slope * (grown - today));
            usage.push(Usage::new(kind, margin.title(model), need, margin.ceiling, margin.symptom()).assumed_if(true));
        }
        usage
    }
}

/// With a known load and a CPU limit or workers, the maximum breaks when its pods cannot serve the load. Otherwise it is
/// assumed to break when the HPA wants more.
fn hpa_usage(model: &Model, index: usize, wanted: f64, max: u32, load: Option<&Margin>, growth: f64) -> Usage {
    let (kind, max) = (Kind::Hpa(index), max.max(model.deployments[index].replicas));
    let name = format!("HPA of {}, {}", model.workload_full_name(index), counted(max as usize, "pod"));
    match load.filter(|load| load.bound != Bound::NodeCpu) {
        Some(load) => {
            let busy_pods = load.need * growth / load.ceiling * f64::from(max);
            let usage = Usage::new(kind, name, busy_pods, max.into(), load.symptom());
            Usage { needed: busy_pods.max(wanted), ..usage }.assumed_if(load.evidence != Evidence::Measured)
        }
        // Rounding the assumed load must not break the limit today.
        None => Usage::new(kind, name, wanted.min(f64::from(max) * growth), max.into(), "no more pods are added")
            .assumed_if(true),
    }
}
