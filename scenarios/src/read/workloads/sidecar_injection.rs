//! The proxies that the admission webhooks of Istio and Linkerd add to pods.

use super::containers::Container;
use super::namespaces::Namespaces;
use super::pod::{Pod, SourceLine};
use super::resources::{Resources, fill_defaults};
use crate::text::quantity::parse_milli_units;

const ISTIO_INJECT_KEY: &str = "sidecar.istio.io/inject";
const LINKERD_INJECT_KEY: &str = "linkerd.io/inject";

/// The annotations that set a sidecar proxy's resources, in this order: CPU request, memory request, CPU limit, memory
/// limit.
const ISTIO_RESOURCE_ANNOTATIONS: [&str; 4] = [
    "sidecar.istio.io/proxyCPU",
    "sidecar.istio.io/proxyMemory",
    "sidecar.istio.io/proxyCPULimit",
    "sidecar.istio.io/proxyMemoryLimit",
];
const LINKERD_RESOURCE_ANNOTATIONS: [&str; 4] = [
    "config.linkerd.io/proxy-cpu-request",
    "config.linkerd.io/proxy-memory-request",
    "config.linkerd.io/proxy-cpu-limit",
    "config.linkerd.io/proxy-memory-limit",
];

/// The default resources of Istio's proxy, in the order of [`ISTIO_RESOURCE_ANNOTATIONS`]. Source:
/// `global.proxy.resources` in the values.yaml of the istiod chart.
///
/// Linkerd's proxy has no default resources. Source: `proxy.resources` in linkerd/linkerd2,
/// charts/linkerd-control-plane/values.yaml.
const ISTIO_DEFAULT_RESOURCES: [&str; 4] = ["100m", "128Mi", "2", "1Gi"];

/// Namespaces in which neither Istio nor Linkerd injects a proxy.
const SYSTEM_NAMESPACES: [&str; 3] = ["kube-system", "kube-public", "kube-node-lease"];

/// Returns the keys of all Istio and Linkerd injection annotations that the importer reads.
pub(super) fn injection_annotation_keys() -> impl Iterator<Item = &'static str> {
    [ISTIO_INJECT_KEY, LINKERD_INJECT_KEY]
        .into_iter()
        .chain(ISTIO_RESOURCE_ANNOTATIONS)
        .chain(LINKERD_RESOURCE_ANNOTATIONS)
}

/// Adds the sidecar proxy that Istio or Linkerd would inject into a pod. Returns a message about the proxy's assumed
/// requests, or `None` if no proxy is injected.
pub(super) fn inject_mesh_proxy(pod: &mut Pod, namespace: &str, namespaces: &Namespaces) -> Option<&'static str> {
    if pod.containers.host_network || SYSTEM_NAMESPACES.contains(&namespace) {
        return None;
    }
    if !pod.containers.has_container("istio-proxy") && is_istio_injection_enabled(pod, namespace, namespaces) {
        let annotated = ISTIO_RESOURCE_ANNOTATIONS.map(|key| pod.mesh_annotations.get(key).map(String::as_str));
        // If a pod has at least one resource annotation, Istio applies none of its default resources. See `resources`
        // in the istiod chart's injection-template.yaml.
        let resources =
            parse_proxy_resources(if annotated == [None; 4] { ISTIO_DEFAULT_RESOURCES.map(Some) } else { annotated });
        add_proxy(pod, "istio-proxy", resources);
        // Istio also adds disk-backed emptyDir volumes, which the Cluster Autoscaler treats as local storage.
        pod.volumes.has_local_storage = true;
        return Some(
            "Istio injects a proxy, which is assumed to request 100m and 128Mi unless annotations override that",
        );
    }
    let setting = |key: &str| pod.mesh_annotations.get(key).or(namespaces.mesh_annotation(namespace, key));
    let is_enabled = setting(LINKERD_INJECT_KEY).is_some_and(|mode| mode == "enabled" || mode == "ingress");
    if is_enabled && !pod.containers.has_container("linkerd-proxy") && !is_exempt_from_linkerd(namespace, namespaces) {
        let resources = parse_proxy_resources(LINKERD_RESOURCE_ANNOTATIONS.map(|key| setting(key).map(String::as_str)));
        add_proxy(pod, "linkerd-proxy", resources);
        return Some("Linkerd injects a proxy, which is assumed to have no requests unless annotations set them");
    }
    None
}

/// Whether Linkerd's injector skips a namespace. Follows `proxyInjector.namespaceSelector` in the chart's values.
fn is_exempt_from_linkerd(namespace: &str, namespaces: &Namespaces) -> bool {
    let labels = namespaces.labels(namespace);
    let is_disabled = labels.get("config.linkerd.io/admission-webhooks").is_some_and(|value| value == "disabled");
    is_disabled || namespace == "cert-manager"
}

/// Whether Istio injects a sidecar into a pod. Follows the selectors of the istiod chart's
/// MutatingWebhookConfiguration.
fn is_istio_injection_enabled(pod: &Pod, namespace: &str, namespaces: &Namespaces) -> bool {
    let namespace_labels = namespaces.labels(namespace);
    let label = pod.labels.get(ISTIO_INJECT_KEY);
    if label.or(pod.mesh_annotations.get(ISTIO_INJECT_KEY)).is_some_and(|value| value == "false") {
        return false;
    }
    match namespace_labels.get("istio-injection") {
        Some(value) => value == "enabled",
        None => {
            let has_revision =
                [&namespace_labels, &pod.labels].iter().any(|labels| labels.contains_key("istio.io/rev"));
            has_revision || label.is_some_and(|value| value == "true")
        }
    }
}

fn parse_proxy_resources([cpu, memory, cpu_limit, memory_limit]: [Option<&str>; 4]) -> Resources {
    let amounts = |cpu: Option<&str>, memory: Option<&str>| {
        let given = [("cpu", cpu), ("memory", memory)].into_iter();
        given.filter_map(|(resource, text)| Some((resource.to_owned(), parse_milli_units(text?)?.0))).collect()
    };
    let mut resources = Resources { requests: amounts(cpu, memory), limits: amounts(cpu_limit, memory_limit) };
    fill_defaults(&mut resources.requests, &resources.limits);
    resources
}

fn add_proxy(pod: &mut Pod, name: &str, resources: Resources) {
    let origin = SourceLine(pod.scenario_table.line());
    pod.containers.add(Container { name: name.to_owned(), source_line: origin, resources, ..Container::default() });
}
