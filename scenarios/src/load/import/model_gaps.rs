//! Compares the start of a simulation with the dump that it comes from. A pod that runs in the dump and not in the model
//! shows a gap of the model, for which the cluster is not to blame.

use crate::load::load_at_rest;
use crate::tables::imported::Imported;
use sim_eks::Run;
use sim_eks::objects::{Defect, DefectKind, Severity};
use sim_eks::quantity::counted;
use sim_eks::run::serving_pods;
use sim_kernel::{SortedMap, SortedSet};
use std::sync::Arc;

/// Returns a defect for each workload that has fewer Ready pods in the model than in the dump. Errors in the input are
/// left to the command, which loads it too.
pub(super) fn find(dump: &Imported) -> Vec<Defect> {
    let Ok(model) = load_at_rest(dump, &[], None).map(Arc::new) else { return Vec::new() };
    let lost_nodes: SortedSet<&String> =
        model.objects.nodes.iter().filter(|it| it.not_ready).map(|it| &it.name).collect();
    let mut observed: SortedMap<&str, usize> = SortedMap::new();
    for pod in model.objects.pods.iter().filter(|pod| !pod.is_crash_looping && !pod.is_starting) {
        *observed.entry(&pod.workload).or_default() +=
            usize::from(pod.node.as_ref().is_some_and(|it| !lost_nodes.contains(&it)));
    }
    let mut simulated = vec![0; model.workload_count()];
    serving_pods(&Run::of_model(&model, 1, 0)).iter().for_each(|pod| simulated[pod.workload] += 1);
    let mut gaps = Vec::new();
    for (index, &simulated) in simulated.iter().enumerate().take(model.deployments.len()) {
        let name = model.workload_full_name(index);
        if let Some(&running) = observed.get(&name.as_str()).filter(|running| **running > simulated) {
            gaps.push((name, running, simulated));
        }
    }
    let gap = |(name, running, simulated): (String, usize, usize)| {
        let text = format!(
            "{name} has {} in the dump but {simulated} in the model, whose nodes cannot hold or start them (compare ekssim \
             show with the cluster)",
            counted(running, "running pod")
        );
        Defect::new(DefectKind::ModelGap, name, Severity::Open, text)
    };
    gaps.into_iter().map(gap).collect()
}
