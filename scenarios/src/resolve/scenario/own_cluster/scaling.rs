//! Sizes a scenario's scale-outs by `own_cluster.factor`, because the example's numbers mean nothing on another cluster.

use super::examples::AdaptedScenario;
use super::steps_mut;
use crate::tables::set_overrides::KeyOverride;
use crate::tables::tree::Node;
use sim_eks::Model;
use sim_eks::objects::MoreReplicas;
use sim_eks::record::replica_measures;
use sim_eks::spec::Spec;

/// The metrics for how long pods wait for a node autoscaler to add nodes.
const AUTOSCALER_WAIT_METRICS: [&str; 2] = ["autoscaler.latency.max", "pods.ready.p99_without_room"];

/// Rewrites the scenario's scale-outs to grow the target workload and the first node group by `own_cluster.factor`.
pub(super) fn apply_factor(adapted: &mut AdaptedScenario, model: &Model, sets: &[KeyOverride]) {
    let Some(Node::Integer(factor)) = adapted.settings.get("factor").map(|item| &item.node) else { return };
    let Ok(factor) = factor.parse::<u32>() else { return };
    let sets_size = |set: &KeyOverride| {
        set.segments[0] == "changes" && set.segments.get(2).is_none_or(|key| key == "replicas" || key == "desired")
    };
    let is_size_set = sets.iter().any(sets_size);
    if !is_size_set {
        scale_target(adapted, model, factor);
    }
    let description = scale_node_group(adapted, model, factor);
    adapted.subject.extend(description.filter(|_| !is_size_set));
}

/// Removes the objectives on the wait for new nodes if the cluster has no node autoscaler. Their metrics would have no
/// value.
pub(super) fn remove_unmeasured_objectives(adapted: &mut AdaptedScenario, model: &Model) {
    if model.autoscaler.is_none() {
        AUTOSCALER_WAIT_METRICS.into_iter().for_each(|metric| adapted.remove_objective(metric));
    }
}

/// Returns whether the model has both a node autoscaler and an objective on the wait for new nodes.
pub(super) fn has_autoscaler_wait_objective(model: &Model) -> bool {
    model.autoscaler.is_some()
        && model.objectives.iter().any(|it| AUTOSCALER_WAIT_METRICS.contains(&it.measure.as_str()))
}

/// Makes the scenario scale the target workload by `factor`. The replica count is capped at the `maxReplicas` of the
/// workload's HPA, because the HPA would remove any further replicas.
fn scale_target(adapted: &mut AdaptedScenario, model: &Model, factor: u32) {
    let Some(index) = adapted.target_index(model) else { return };
    let current = model.deployments[index].replicas;
    let wanted = current.max(1).saturating_mul(factor);
    let limit = Spec::of(model).workload(index).hpa_max_replicas().filter(|max| *max < wanted);
    let mut is_scaled = false;
    for step in steps_mut(&mut adapted.scenario).filter(|step| step.text("kind") == Some("deployment.scale")) {
        step.set_node("replicas", Node::Integer(limit.unwrap_or(wanted).to_string()));
        is_scaled = true;
    }
    match limit {
        _ if !is_scaled => {}
        None => adapted.subject.push(format!("The workload grows from {current} to {wanted} replicas")),
        Some(max) => {
            let text = format!("Its HPA has maxReplicas {max}, so it cannot grow from {current} to {wanted} replicas");
            adapted.subject.push(text);
            require_replicas(adapted, model, index, wanted, max > current);
        }
    }
    if is_scaled && Spec::of(model).workload(index).software().more_replicas == MoreReplicas::Unsafe {
        adapted.subject.push("Its software cannot safely run more replicas, so this tests only capacity".to_owned());
    }
}

/// Adds the objective that a workload reaches `replicas`, if the scenario has an objective on the scale-out time
/// (`workload.growth`). Without the new objective, a scale-out that stops at the HPA's limit would count as complete. A
/// workload that cannot grow at all has no scale-out time, so the `workload.growth` objective is then removed.
fn require_replicas(adapted: &mut AdaptedScenario, model: &Model, index: usize, replicas: u32, can_grow: bool) {
    let workload = &model.deployments[index];
    let metrics = replica_measures(&model.deployments);
    let names = [format!("{}/{}", workload.namespace, workload.name), workload.name.clone()];
    let metric = names.map(|name| format!("workload.{name}.replicas.peak")).into_iter().find(|it| metrics.contains(it));
    let objectives = adapted.scenario.get_mut("objectives").filter(|table| table.get("workload.growth").is_some());
    if let (Some(objectives), Some(metric)) = (objectives, metric) {
        objectives.set_node(&metric, Node::Text(format!(">= {replicas}")));
        if !can_grow {
            objectives.remove("workload.growth");
        }
    }
}

/// Makes the scenario scale the first node group by `factor`. Returns a sentence that gives the new size, or `None` if
/// the scenario scales no node group.
fn scale_node_group(adapted: &mut AdaptedScenario, model: &Model, factor: u32) -> Option<String> {
    let group = model.cluster.node_groups.iter().find(|group| group.pool.is_none())?;
    let mut is_scaled = false;
    let desired = group.desired.max(1).saturating_mul(factor);
    for step in steps_mut(&mut adapted.scenario).filter(|step| step.text("kind") == Some("node_group.scale")) {
        step.set_node("node_group", Node::Text(group.name.clone()));
        for (key, size) in [("desired", desired), ("min", group.min), ("max", group.max.max(desired))] {
            step.set_node(key, Node::Integer(size.to_string()));
        }
        is_scaled = true;
    }
    is_scaled.then(|| format!("The node group {} is scaled to {desired} nodes", group.name))
}
