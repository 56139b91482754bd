//! Filters a drill's observations to the pods of simulated workloads.

use scenarios::drill::Observations;
use sim_eks::Model;
use sim_eks::quantity::counted;
use sim_eks::recorder::Occurrence;
use sim_eks::recorder::Transition::{PodCreated, PodLost, PodReady};
use std::collections::BTreeSet;

/// Removes the pods whose names do not start with the name of a simulated workload. If that would remove every new pod,
/// the scenario must use different names, so all pods are kept.
pub(super) fn keep_simulated_pods(observations: &Observations, model: &Model) -> Observations {
    let names = (0..model.plan.deployments.len()).map(|index| model.plan.workload_name(index));
    let prefixes = Vec::from_iter(names.map(|name| format!("{}-", without_namespace(name))));
    let is_unrelated = |found: &Occurrence| {
        (PodLost..=PodReady).contains(&found.transition)
            && !prefixes.iter().any(|prefix| without_namespace(&found.object).starts_with(prefix.as_str()))
    };
    let created = || observations.occurrences.iter().filter(|found| found.transition == PodCreated);
    let mut kept = observations.clone();
    if created().all(is_unrelated) {
        return kept;
    }
    kept.occurrences.retain(|found| !is_unrelated(found));
    let ignored = BTreeSet::from_iter(created().filter(|found| is_unrelated(found)).map(|found| found.object.as_str()));
    kept.warnings.extend(ignored.first().map(|example| {
        format!("ignored {} of workloads that are not simulated, such as {example}", counted(ignored.len(), "pod"))
    }));
    kept
}

fn without_namespace(name: &str) -> &str {
    name.rsplit('/').next().unwrap_or(name)
}
