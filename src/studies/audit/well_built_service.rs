//! A cluster without an application is judged by what a well-built service on it would go through.

use super::survey::load;
use crate::studies::shared::Source;
use crate::studies::shared::completeness::Completeness;
use scenarios::WELL_BUILT_SERVICE;
use sim_eks::Model;

/// Returns the `--set` arguments that add the service. There are none if `model` has an application, or no place for one.
pub(super) fn settings(source: &Source<'_>, model: &Model) -> Vec<String> {
    if Completeness::of(source, model).has_application() || source.lacks_cluster() {
        return Vec::new();
    }
    let set = |assignment: &str| vec![format!("deployments.{WELL_BUILT_SERVICE}.{assignment}")];
    let selectors = model.cluster.fargate_profiles.iter().flat_map(|profile| &profile.selectors);
    let on_fargate = selectors.map(|it| set(&format!("namespace={}", it.namespace.replace(['*', '?'], "a"))));
    let has_place = |sets: &Vec<String>| {
        let Ok(model) = load(source, sets) else { return false };
        let Some(index) = find(&model) else { return false };
        let has_nodes = |group: &usize| {
            let group = &model.cluster.node_groups[*group];
            group.desired > 0 || group.pool.is_some() || model.autoscaler.is_some() && group.max > 0
        };
        model.cluster.fargate_profile_of(&model.deployments[index]).is_some()
            || sim_eks::preflight::fitting_groups(&model)[index].iter().any(has_nodes)
    };
    [set("replicas=3")].into_iter().chain(on_fargate).find(has_place).unwrap_or_default()
}

/// Returns the setting that has added the service, which is the first of a cluster's.
pub(super) fn settings_among(changes: &[String]) -> Option<String> {
    changes.first().filter(|it| it.starts_with(&format!("deployments.{WELL_BUILT_SERVICE}."))).cloned()
}

pub(super) fn find(model: &Model) -> Option<usize> {
    (0..model.deployments.len()).find(|it| is_named(&model.workload_full_name(*it)))
}

pub(super) fn is_named(full_name: &str) -> bool {
    full_name.rsplit('/').next() == Some(WELL_BUILT_SERVICE)
}
