//! Tells the workloads that users depend on from background work, and from the cluster's own components.

use super::add_ons::is_add_on;
use crate::known::known_software::is_data_store_image;
use crate::known::library::ADD_ON_NAMESPACES;
use sim_eks::Model;
use sim_eks::spec::{ServiceGraph, Spec};

/// The namespaces in which the installation guides of common controllers put them.
const CONTROLLER_NAMESPACES: [&str; 12] = [
    "argocd",
    "calico-system",
    "cert-manager",
    "envoy-gateway-system",
    "external-dns",
    "external-secrets",
    "flux-system",
    "gatekeeper-system",
    "ingress-nginx",
    "istio-system",
    "keda",
    "kyverno",
];

/// Returns whether a service is public, or a public service or an application needs it or probably calls it, at any depth.
/// A known database or broker counts too, because the addresses in its callers are often in Secrets.
pub fn is_user_facing(model: &Model, graph: &ServiceGraph, index: usize) -> bool {
    let (services, service) = (graph.services(), &graph.services()[index]);
    let is_store = |member: &usize| {
        let image = model.deployments.get(*member).and_then(|it| it.control.start.image.name.as_deref());
        image.is_some_and(is_data_store_image) || Spec::of(model).workload(*member).store().is_some()
    };
    // The caller's own callers may be unknown, as when its proxy settings are in an image.
    let is_own = |caller: usize| {
        services[caller].is_public || services[caller].members.iter().any(|it| is_application(model, *it))
    };
    service.is_public
        || service.is_dependency
        || service.members.iter().any(is_store)
        || graph.probably_affected(index).into_iter().chain(graph.dependents(index)).any(is_own)
}

/// Returns whether a workload is part of the user's own application, and neither an add-on nor a Job.
pub fn is_application(model: &Model, workload: usize) -> bool {
    model.deployments.get(workload).is_some_and(|it| it.control.job.is_none()) && !is_add_on(model, workload)
}

/// Returns whether the cluster runs anything but add-ons.
pub fn has_application(model: &Model) -> bool {
    (0..model.deployments.len()).any(|workload| !is_add_on(model, workload))
        || !model.objects.service_map.entry_points.is_empty()
}

pub(crate) fn is_system_namespace(namespace: &str) -> bool {
    ADD_ON_NAMESPACES.contains(&namespace)
        || CONTROLLER_NAMESPACES.contains(&namespace)
        || namespace.starts_with("kube-")
        || namespace.starts_with("amazon-")
}
