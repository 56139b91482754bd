//! Finds the file and line of the setting that causes a weakness.

use super::survey::Cluster;
use crate::studies::shared::Source;
use crate::studies::shared::cluster_incidents::SCENARIO;
use crate::studies::shared::root_cause::RootCause;
use reports::diagnosis::{Cause, Subject};
use scenarios::scenario::node_pools::declared_name;
use scenarios::{Request, place_of_nat_gateways, place_of_pool_key, place_of_workload, place_with_directory};
use sim_eks::spec::Spec;

/// Returns the path and line of a cause. For a setting that the cluster's file leaves at its default, only the file is
/// known.
pub(super) fn locate(cause: &RootCause, cluster: &Cluster, source: &Source<'_>) -> Option<String> {
    let Cluster { model, graph, .. } = cluster;
    let (request, extras) =
        (Request { scenario: SCENARIO, cluster: source.cluster, sets: &[], still: false }, source.extras);
    let workload = match &cause.id.object {
        Subject::Workload(name) => graph.find(name).map(|index| graph.services()[index].members[0]),
        Subject::Webhook(name) => model.webhooks.iter().find(|it| it.name == *name).and_then(|it| it.deployment),
        _ => None,
    };
    let autoscaler =
        || Spec::of(model).node_autoscaler_workloads().next().filter(|_| cause.id.kind == Cause::AutoscalerUnavailable);
    let workload = workload.or_else(autoscaler).map(|index| model.workload_full_name(index));
    let workload =
        workload.as_deref().or(cause.id.service().filter(|_| matches!(cause.id.object, Subject::Workload(_))));
    let of_workload = workload.and_then(|name| place_of_workload(&request, extras, name));
    let group = if let Subject::NodeGroup(name) = &cause.id.object { Some(&name[..]) } else { None };
    if let Some(place) = &cause.source {
        return Some(place_with_directory(extras, place, of_workload.as_deref()));
    }
    let of_group = |name: &str| {
        let group = model.cluster.node_groups.iter().find(|group| group.name == name)?;
        source.size_of_group(SCENARIO, declared_name(group)).into_iter().next().filter(|_| group.pool.is_none())
    };
    let of_nat = || place_of_nat_gateways(&request, extras).filter(|_| cause.id.kind == Cause::SingleNatGateway);
    of_workload
        .or_else(of_nat)
        .or_else(|| of_group(group?).map(|size| format!("{}:{}", size.file.display(), size.line)))
        .or_else(|| place_of_pool_key(&request, extras, group?, "name"))
        .or_else(|| Some(of_group(&model.cluster.node_groups.first()?.name)?.file.display().to_string()))
}
