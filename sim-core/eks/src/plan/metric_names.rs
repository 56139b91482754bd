//! The names that workloads have in metrics.

use super::{Deployment, Plan};
use std::collections::BTreeMap;

/// Whether a workload serves: a Job does not.
fn is_served(deployment: &&Deployment) -> bool {
    deployment.control.job.is_none()
}

/// The names of the workloads that serve, as their measures have them: with the namespace where another one has the same.
pub(crate) fn workload_names(deployments: &[Deployment]) -> impl Iterator<Item = String> {
    let mut times: BTreeMap<&str, u32> = BTreeMap::new();
    deployments.iter().filter(is_served).for_each(|deployment| *times.entry(&deployment.name).or_default() += 1);
    let names = deployments.iter().filter(is_served);
    names.map(move |Deployment { namespace, name, .. }| match times[name.as_str()] {
        1 => name.clone(),
        _ => format!("{namespace}/{name}"),
    })
}

/// The Deployments and StatefulSets of a plan, by their indices and their names in metrics.
pub(crate) fn served_workloads(plan: &Plan) -> impl Iterator<Item = (usize, String)> {
    let listed = listed_workloads(plan);
    (0..listed.len()).filter(|index| is_served(&&listed[*index])).zip(workload_names(listed))
}

/// The workloads without the shapes of a trace's pods.
pub(crate) fn listed_workloads(plan: &Plan) -> &[Deployment] {
    &plan.deployments[..plan.pod_trace.as_ref().map_or(plan.deployments.len(), |trace| trace.first_shape as usize)]
}
