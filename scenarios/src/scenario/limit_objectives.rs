//! Enables the service downtime limits for the built-in scenarios, and adds the objectives that check those limits.

use super::fields::Fields;
use super::set_overrides::KeyOverride;
use super::{ScenarioSource, objectives};
use crate::library::library;
use sim_eks::Model;
use sim_eks::plan::Change;
use sim_eks::record::{
    DEADLOCKED_ROLLOUTS, FAILED_NODE_GROUP_UPDATES, LOCKED_OUT_CLIENTS, SERVICES_OVER_LIMIT, STRANDED_PODS,
};
use sim_eks::spec::{Spec, StepSpec};
use sim_study::internal::FAILING_FRACTION_MAX;

/// Gives a scenario in `library()` the default service limits. Then adds the objectives to any scenario with limits.
pub(super) fn resolve(file: &Fields, source: &ScenarioSource, overrides: &[KeyOverride], model: &mut Model) {
    let is_in_library = library().iter().any(|built_in| built_in.text == source.text);
    let replaces_defaults = |set: &KeyOverride| {
        !set.is_addition() && (set.segments == ["objectives"] || set.segments == ["service_limits"])
    };
    if is_in_library && !overrides.iter().any(replaces_defaults) {
        model.objects.service_limits.get_or_insert_default();
    }
    if model.objects.service_limits.is_none() {
        return;
    }
    for metric in metrics_needing_objectives(file, model) {
        if model.objectives.iter().all(|objective| objective.measure != metric) {
            let target = format!("<= 0 in {:.0}% of runs", 100.0 * (1.0 - FAILING_FRACTION_MAX));
            let objective = objectives::parse_objective(metric, &target).expect("the target is valid");
            model.plan.objectives.push(objective);
        }
    }
}

/// Returns the metrics that get an objective: the number of services over their downtime limit, followed by a failure
/// metric for each kind of change that the scenario makes, and one for the lasting damage that it can do.
fn metrics_needing_objectives(file: &Fields, model: &Model) -> Vec<&'static str> {
    let changes = || Spec::of(model).steps().filter(|step| !step.is_fault()).filter_map(StepSpec::as_change);
    let has_declared_client =
        file.has("clients") && model.clients.iter().any(|client| !Spec::of(model).is_assumed_client(client));
    let changes_access = changes().any(|it| matches!(it, Change::EndpointAccess { .. } | Change::SecurityRule { .. }));
    [
        (SERVICES_OVER_LIMIT, true),
        (DEADLOCKED_ROLLOUTS, changes().any(|change| matches!(change, Change::UpdateDeployment { .. }))),
        (FAILED_NODE_GROUP_UPDATES, changes().any(|change| matches!(change, Change::UpdateNodeGroup { .. }))),
        (STRANDED_PODS, can_strand_pods(model)),
        (LOCKED_OUT_CLIENTS, changes_access && has_declared_client),
    ]
    .into_iter()
    .filter_map(|(metric, applies)| applies.then_some(metric))
    .collect()
}

/// Returns whether a step can replace nodes, and some pods can neither move to another zone nor preempt other pods.
fn can_strand_pods(model: &Model) -> bool {
    /// The priority of `system-cluster-critical`.
    const CRITICAL_PRIORITY: i32 = 2_000_000_000;
    let spec = Spec::of(model);
    let has_volume = spec.workloads().take(model.deployments.len()).any(|workload| workload.has_zonal_volume());
    let has_ordinary_daemon =
        model.cluster.daemon_sets.iter().any(|set| (0..CRITICAL_PRIORITY).contains(&set.priority));
    (has_volume || has_ordinary_daemon) && spec.steps().any(|it| it.can_make_nodes_not_ready() || it.can_drain_nodes())
}
