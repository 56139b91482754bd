//! What a cluster pays for before any fault: its instances and its Fargate pods. Prices differ mostly by those.

use reports::results::short_answer::format_names;
use sim_eks::platform::fargate_size;
use sim_eks::run::instances;
use sim_eks::{Model, Run};
use sim_kernel::{CompactSort, SimTime, SortedMap};
use sim_study::ReplicableModel;
use std::cmp::Reverse;
use std::sync::Arc;

/// A sentence names this many kinds, and counts the rest.
const NAMED_KINDS_MAX: usize = 5;

/// The number of each kind of instance and of Fargate pod.
#[derive(PartialEq)]
pub(super) struct Fleet(SortedMap<String, u32>);

impl Fleet {
    pub fn of(model: &Model) -> Fleet {
        let mut counts = SortedMap::new();
        let mut run = Run::of_model(&Arc::new(model.clone()), 1, 0);
        // The runs of the study report such an error.
        if run.run_until(SimTime::ZERO + model.warm_up).is_ok() {
            for (_, offering) in instances(&run) {
                let spot = if offering.spot { " Spot" } else { "" };
                *counts.entry(format!("{}{spot}", offering.instance_type)).or_default() += 1;
            }
        }
        for workload in model.deployments.iter().filter(|it| it.replicas > 0) {
            if model.cluster.fargate_profile_of(workload).is_some()
                && let Some(size) = fargate_size(workload.requests, &model.parameters.cost)
            {
                let (cpu, memory) = (size.milli_cpu as f64 / 1000.0, size.memory_mib as f64 / 1024.0);
                *counts.entry(format!("({cpu} vCPU, {memory} GB)")).or_default() += workload.replicas;
            }
        }
        Fleet(counts)
    }

    pub fn has_same_kinds(&self, other: &Fleet) -> bool {
        self.0.keys().eq(other.0.keys())
    }

    /// Returns a phrase such as `3 × c6a.xlarge and 2 × m5.large`, unless the fleet is empty.
    pub fn describe(&self) -> Option<String> {
        let mut kinds = Vec::from_iter(self.0.iter());
        kinds.compact_sort_by_key(|(_, count)| Reverse(**count));
        let rest: u32 = kinds.iter().skip(NAMED_KINDS_MAX).map(|(_, count)| **count).sum();
        let mut texts =
            Vec::from_iter(kinds.iter().take(NAMED_KINDS_MAX).map(|(kind, count)| format!("{count} × {kind}")));
        texts.extend((rest > 0).then(|| format!("{rest} more")));
        (!texts.is_empty()).then(|| format_names(&texts))
    }
}
