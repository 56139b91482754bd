//! Workload names as they appear in metric names.

use super::{Plan, PlannedWorkload};
use std::collections::BTreeMap;

/// Whether a workload is long-running, that is, not a Job.
fn is_long_running(deployment: &&PlannedWorkload) -> bool {
    deployment.control.job.is_none()
}

/// Returns the name under which each workload appears in metric names. Jobs are skipped. If workloads in several
/// namespaces have the same name, each of them appears as `namespace/name`.
pub(crate) fn workload_names_in_metrics(deployments: &[PlannedWorkload]) -> impl Iterator<Item = String> {
    let mut counts: BTreeMap<&str, u32> = BTreeMap::new();
    deployments.iter().filter(is_long_running).for_each(|deployment| *counts.entry(&deployment.name).or_default() += 1);
    let names = deployments.iter().filter(is_long_running);
    names.map(move |PlannedWorkload { namespace, name, .. }| match counts[name.as_str()] {
        1 => name.clone(),
        _ => format!("{namespace}/{name}"),
    })
}

/// Returns each Deployment and StatefulSet as a pair: its index, and the name under which it appears in metric names.
pub(crate) fn long_running_workloads(plan: &Plan) -> impl Iterator<Item = (usize, String)> {
    let listed = workloads_without_trace_templates(plan);
    (0..listed.len()).filter(|index| is_long_running(&&listed[*index])).zip(workload_names_in_metrics(listed))
}

/// Returns the workloads, excluding the pod templates of a pod trace.
pub(crate) fn workloads_without_trace_templates(plan: &Plan) -> &[PlannedWorkload] {
    &plan.deployments[..plan.pod_trace.as_ref().map_or(plan.deployments.len(), |trace| trace.first_shape as usize)]
}

/// Returns the indices of the workloads whose `namespace/name` is `full_name`. It does not build any name, so it is
/// cheap enough to call once for each workload.
pub fn workloads_with_full_name<'a>(plan: &'a Plan, full_name: &'a str) -> impl Iterator<Item = usize> + 'a {
    let parts = full_name.split_once('/');
    let has_name =
        move |it: &PlannedWorkload| parts.is_some_and(|(space, name)| it.name == name && it.namespace == space);
    plan.deployments.iter().enumerate().filter(move |(_, workload)| has_name(workload)).map(|(index, _)| index)
}
