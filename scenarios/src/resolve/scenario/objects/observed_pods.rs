//! Reads `observed_pods`: the pods that were in the real cluster, and the nodes they ran on. A run starts with these
//! pods.

use super::WorkloadTable;
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind, Pod};
use sim_eks::plan::{PlannedWorkload, WorkloadKind};
use sim_eks::quantity::counted;
use sim_kernel::{CompactSort, SortedMap, SortedSet};

/// Adds the pods from `observed_pods` to the model. The nodes from `observed_nodes` must already be in the model.
pub(super) fn resolve(file: &Fields, workloads: &[WorkloadTable<'_>], model: &mut Model, errors: &mut Errors) {
    let mut tables: SortedMap<String, &Fields> = SortedMap::new();
    for table in workloads {
        let observed = table.fields.table("observed_pods");
        tables.extend(table.full_names.first().cloned().zip(observed));
    }
    for autoscaler in ["autoscaler", "second_autoscaler"].into_iter().filter_map(|key| file.table(key)) {
        let name = autoscaler.text("kind");
        let namespace = autoscaler.text("namespace").map_or("kube-system", String::as_str);
        tables.extend(name.map(|name| format!("{namespace}/{name}")).zip(autoscaler.table("observed_pods")));
    }
    let known: SortedSet<&str> = model.objects.nodes.iter().map(|node| node.name.as_str()).collect();
    let (mut pods, mut unplaced) = (Vec::new(), Vec::new());
    for planned in &model.plan.deployments {
        let full_name = format!("{}/{}", planned.namespace, planned.name);
        let Some(fields) = tables.get(&full_name) else { continue };
        for mut pod in read_workload_pods(fields, planned, errors) {
            match pod.node.as_ref().filter(|node| !known.contains(node.as_str())) {
                Some(node) => unplaced.push((node.clone(), fields.line)),
                None => {
                    pod.workload.clone_from(&full_name);
                    pods.push(pod);
                }
            }
        }
    }
    model.objects.pods = pods;
    if let Some((node, line)) = unplaced.iter().min() {
        let text = format!(
            "the scheduler places {} again because observed nodes such as {node} are not in the cluster",
            counted(unplaced.len(), "pod")
        );
        let (place, field) = (errors.format_position(*line), "observed_pods".to_owned());
        model.diagnostics.push(Diagnostic::new(DiagnosticKind::AppliedDefault, place, field, text));
    }
}

fn observed_pod(node: Option<&str>, ordinal: Option<u32>, is_crash_looping: bool) -> Pod {
    let mut pod = Pod::default();
    (pod.node, pod.ordinal, pod.is_crash_looping) = (node.map(str::to_owned), ordinal, is_crash_looping);
    pod
}

/// Returns the pods in a workload's `observed_pods` table, up to the workload's replica count. If the table lists too
/// many pods, pending and crash-looping pods are dropped first, as in a scale-down.
fn read_workload_pods(fields: &Fields, planned: &PlannedWorkload, errors: &mut Errors) -> Vec<Pod> {
    let mut pods = read_pods_by_ordinal(fields, planned, errors);
    let taken: SortedSet<u32> = pods.iter().filter_map(|pod| pod.ordinal).collect();
    let running = fields.texts("nodes").into_iter().flatten().map(|node| (Some(node.text.as_str()), false));
    let crashing = fields.texts("crash_looping").into_iter().flatten().map(|node| (Some(node.text.as_str()), true));
    let pending = std::iter::repeat_n((None, false), fields.count("pending").map_or(0, |count| *count as usize));
    let free = (0..planned.replicas).filter(|ordinal| !taken.contains(ordinal));
    let is_stateful = planned.control.kind == WorkloadKind::StatefulSet;
    for ((node, is_crash_looping), ordinal) in running.chain(crashing).chain(pending).zip(free) {
        pods.push(observed_pod(node, is_stateful.then_some(ordinal), is_crash_looping));
    }
    pods.compact_sort_by_key(|pod| pod.ordinal);
    for node in fields.texts("starting").into_iter().flatten() {
        let is_match = |pod: &&mut Pod| pod.node.as_ref() == Some(&node.text) && !pod.is_starting;
        if let Some(pod) = pods.iter_mut().rfind(is_match) {
            pod.is_starting = true;
        }
    }
    pods
}

/// Reads the StatefulSet pods that are listed by ordinal.
fn read_pods_by_ordinal(fields: &Fields, planned: &PlannedWorkload, errors: &mut Errors) -> Vec<Pod> {
    let mut pods = SortedMap::new();
    for (key, is_crash_looping) in [("ordinals", false), ("crash_looping_ordinals", true)] {
        let Some(leaves) = fields.leaves(key) else { continue };
        if planned.control.kind != WorkloadKind::StatefulSet {
            errors.add(fields.line_of(key), fields.key_path(key), "applies only to a StatefulSet");
            continue;
        }
        for leaf in leaves {
            let problem = match leaf.path.parse::<u32>() {
                Ok(ordinal) if pods.contains_key(&ordinal) => format!("duplicate ordinal {ordinal}"),
                Ok(ordinal) => {
                    pods.insert(ordinal, observed_pod(Some(&leaf.text), Some(ordinal), is_crash_looping));
                    continue;
                }
                Err(_) => format!("expected an ordinal such as 0, found {}", quoted(&leaf.path)),
            };
            errors.add(leaf.line, fields.key_path(key), problem);
        }
    }
    pods.into_iter().filter(|(ordinal, _)| *ordinal < planned.replicas).map(|(_, pod)| pod).collect()
}
