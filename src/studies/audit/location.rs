//! Finds the file and line of the setting that causes a weakness.

use super::harm::RootCause;
use super::survey::Cluster;
use crate::studies::Source;
use crate::studies::cluster_incidents::{SCENARIO, autoscaler_workloads};
use reports::diagnosis::Cause;
use scenarios::internal::{place_of_nat_gateways, place_of_workload, place_with_directory};
use scenarios::{Request, place_of_pool_key};

/// Returns the path and line of a cause. For a setting that the cluster's file leaves at its default, only the file is
/// known.
pub(super) fn locate(cause: &RootCause, cluster: &Cluster, source: &Source<'_>) -> Option<String> {
    let Cluster { model, graph, .. } = cluster;
    let (request, extras) =
        (Request { scenario: SCENARIO, cluster: source.cluster, sets: &[], still: false }, source.extras);
    let object = cause.object.as_deref();
    let service = object.and_then(|name| graph.find(name)).map(|index| &graph.services()[index]);
    let member = service.filter(|service| !service.is_dependency).map(|service| service.members[0]);
    let autoscaler =
        || autoscaler_workloads(model).next().filter(|_| cause.kind == Cause::AutoscalerUnavailable.name());
    let of_webhook = || model.webhooks.iter().find(|webhook| Some(&webhook.name[..]) == object)?.deployment;
    let workload = member.or_else(autoscaler).or_else(of_webhook).map(|index| model.workload_full_name(index));
    let of_workload = workload.as_deref().or(object).and_then(|name| place_of_workload(&request, extras, name));
    if let Some(place) = &cause.source {
        return Some(place_with_directory(extras, place, of_workload.as_deref()));
    }
    let of_group = |name: &str| source.size_of_group(SCENARIO, name).into_iter().next();
    let of_nat = || place_of_nat_gateways(&request, extras).filter(|_| cause.kind == Cause::SingleNatGateway.name());
    of_workload
        .or_else(of_nat)
        .or_else(|| of_group(object?).map(|size| format!("{}:{}", size.file.display(), size.line)))
        .or_else(|| place_of_pool_key(&request, extras, object?, "name"))
        .or_else(|| Some(of_group(&model.cluster.node_groups.first()?.name)?.file.display().to_string()))
}
