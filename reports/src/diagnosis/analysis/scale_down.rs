//! Explains why a node autoscaler keeps underutilized nodes.

use super::fallback::NODE_ADDITION_EVENTS;
use super::metrics::{metric_value, scale_to_total, workload_part};
use crate::diagnosis::{Cause, Part, Stage};
use sim_eks::Model;
use sim_eks::plan::NodeGroup;
use sim_eks::record::{DetailedRecord, EventKind, NodeGroupUse};
use sim_eks::spec::Spec;

/// Returns the workloads that keep the node autoscaler from removing nodes, for `nodes.end` and `nodes.removed`.
/// Returns an empty list if the cluster has no spare nodes or has grown since the last scaling, or if an objective
/// favors keeping nodes.
pub(super) fn diagnose_metric(model: &Model, record: &DetailedRecord, metric: &str, value: f64) -> Vec<Part> {
    let mut objectives = model.objectives.iter().filter(|objective| objective.measure == metric);
    let wants_more_nodes = objectives.any(|objective| objective.is_upper() == (metric == "nodes.removed"));
    if wants_more_nodes || has_grown_since_last_scaling(record) {
        return Vec::new();
    }
    let usage = record.details.baseline.iter().flat_map(|baseline| &baseline.node_groups);
    let groups = model.cluster.node_groups.iter().zip(usage);
    let underutilized: Vec<usize> = (groups.enumerate())
        .filter(|(_, (group, used))| is_underutilized(model, group, used))
        .map(|(index, _)| index)
        .collect();
    let minimum: u32 = model.cluster.node_groups.iter().map(|group| group.min).sum();
    if underutilized.is_empty() || metric_value(record, "nodes.end") <= Some(f64::from(minimum.max(1))) {
        return Vec::new();
    }
    let mut parts = Vec::new();
    for (workload, fitting) in
        sim_eks::preflight::fitting_groups(model).iter().enumerate().take(model.deployments.len())
    {
        let planned = &model.deployments[workload];
        if planned.replicas == 0 || model.cluster.fargate_profile_of(planned).is_some() {
            continue;
        }
        let mut groups = fitting.iter().filter(|group| underutilized.contains(group));
        let text = groups.find_map(|group| describe_blocker(model, workload, &model.cluster.node_groups[*group]));
        let part = text.map(|text| workload_part(model, workload, Stage::Other, Cause::BlockedScaleDown, text));
        parts.extend(part.map(|part| part.scaled(f64::from(planned.replicas))));
    }
    // A cause with the amount 0 would disappear from the report, although 0 removed nodes is the value to explain.
    scale_to_total(value.max(1.0), parts)
}

/// Returns whether nodes were added after the last change of a replica count. The pods then need those nodes.
fn has_grown_since_last_scaling(record: &DetailedRecord) -> bool {
    let last = |kinds: &[EventKind]| record.timeline.iter().filter(|it| it.is_any(kinds)).map(|it| it.last).max();
    last(NODE_ADDITION_EVENTS) > last(&[EventKind::DeploymentScaled, EventKind::DeploymentAutoscaled])
}

/// Returns whether a group's pods request less CPU and memory than the Cluster Autoscaler's threshold for scale-down.
fn is_underutilized(model: &Model, group: &NodeGroup, used: &NodeGroupUse) -> bool {
    let threshold = model.parameters.cluster_autoscaler.scale_down_utilization_threshold;
    let mut cpu_and_memory = used.requested.iter().zip(used.allocatable).take(2);
    used.nodes() > group.min
        && cpu_and_memory.all(|(requested, allocatable)| (*requested as f64) < threshold * allocatable as f64)
}

/// Describes the setting of a workload that blocks the scale-down of its nodes in `group`. Follows the Cluster
/// Autoscaler's drainability rules, and Karpenter's `ValidatePodsDisruptable`.
fn describe_blocker(model: &Model, workload: usize, group: &NodeGroup) -> Option<String> {
    let (spec, object) = (Spec::of(model), model.workload(workload)?);
    let name = model.workload_full_name(workload);
    if spec.is_dynamic_node_pool(group) {
        let text = format!("Karpenter never consolidates a node that runs {name} pods (karpenter.sh/do-not-disrupt)");
        return object.template.do_not_disrupt.then_some(text);
    }
    let skips_local_storage = model.objects.node_autoscaling.cluster_autoscaler.skip_nodes_with_local_storage;
    let reason = match object.template.safe_to_evict {
        _ if !spec.is_scaled_by_cluster_autoscaler(group) => return None,
        Some(true) => return None,
        Some(false) => "they have the annotation safe-to-evict: false",
        None if object.rollout.is_unmanaged => "they have no controller",
        None if object.template.has_local_storage && skips_local_storage => {
            "they have an emptyDir or hostPath volume, and no safe-to-evict annotation"
        }
        None => return None,
    };
    Some(format!("the Cluster Autoscaler never removes a node that runs {name} pods, because {reason}"))
}
