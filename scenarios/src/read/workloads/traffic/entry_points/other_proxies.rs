//! Imports the ingress controllers and gateways for which the simulator has no built-in defaults, such as Traefik and
//! Kong. If the pods of such a controller are in the input, the controller is simulated as a generic proxy with Envoy's
//! defaults.

use super::request_paths::{Proxy, RequestPaths};
use super::settings::ScenarioKeys;
use super::{Cluster, ClusterWorkload, NamespacedName};
use crate::known::known_software::strip_image_tag;
use crate::tables::diagnostics::Diagnostics;
use sim_kernel::SortedSet;

struct KnownProxy {
    product_name: &'static str,
    /// A word that identifies the product in the controller name of an IngressClass or GatewayClass. The class name
    /// usually contains the word too.
    name_keyword: &'static str,
    /// The last path segments of the product's container images, such as `kong-gateway`.
    image_suffixes: &'static [&'static str],
}

const KNOWN_PROXIES: [KnownProxy; 7] = [
    KnownProxy { product_name: "Traefik", name_keyword: "traefik", image_suffixes: &["traefik"] },
    KnownProxy {
        product_name: "HAProxy",
        name_keyword: "haproxy",
        image_suffixes: &["haproxy-ingress", "haproxytech/kubernetes-ingress"],
    },
    KnownProxy { product_name: "Kong", name_keyword: "kong", image_suffixes: &["kong", "kong-gateway"] },
    // Contour's proxy pods run Envoy, and so do many other pods. A pod therefore counts as a Contour proxy only if it
    // also has a container with the Contour image, which runs Contour's shutdown manager, or is named like it.
    KnownProxy { product_name: "Contour", name_keyword: "contour", image_suffixes: &["envoy"] },
    KnownProxy {
        product_name: "Emissary",
        name_keyword: "ambassador",
        image_suffixes: &["emissary", "ambassador", "datawire/aes"],
    },
    KnownProxy { product_name: "APISIX", name_keyword: "apisix", image_suffixes: &["apisix"] },
    KnownProxy {
        product_name: "F5 NGINX",
        name_keyword: "nginx",
        image_suffixes: &["nginx-ingress", "nginx-plus-ingress"],
    },
];

/// Whether the name of an IngressClass or GatewayClass suggests a proxy that runs inside the cluster, such as Istio or
/// Traefik.
pub(super) fn is_proxy_class(class: &str) -> bool {
    class.contains("istio") || KNOWN_PROXIES.iter().any(|known| class.contains(known.name_keyword))
}

/// Finds the workload that runs the proxy of an ingress or gateway controller. `controller` is the controller name or
/// the class name.
pub(super) fn find_controller_proxy<'a>(
    controller: &str,
    cluster: &Cluster<'a>,
    notes: &mut Diagnostics,
) -> Option<Proxy<'a>> {
    let known = KNOWN_PROXIES.iter().find(|known| {
        controller.contains(known.name_keyword) && controller != super::nginx::DEFAULT_CONTROLLER_CLASS
    })?;
    let hosts = || {
        cluster.long_running_workloads().filter(|host| known.image_suffixes.iter().any(|name| has_image(host, name)))
    };
    let host = match known.name_keyword {
        "contour" => ClusterWorkload::with_most_replicas(hosts().filter(|host| has_image(host, "contour")))
            .or_else(|| ClusterWorkload::with_most_replicas(hosts().filter(is_named_like_contour_proxy))),
        _ => ClusterWorkload::with_most_replicas(hosts()),
    };
    Some(generic_proxy(host?, known.product_name, notes))
}

/// Names each public workload that runs a known proxy, and that no route passes.
pub(super) fn name_those_without_routes(
    public: &SortedSet<NamespacedName>,
    cluster: &Cluster<'_>,
    paths: &mut RequestPaths,
) {
    let backends = public.iter().flat_map(|service| cluster.workloads_behind(service));
    for host in backends.map(|backend| cluster.workload_at(backend.index)) {
        // Envoy alone is often a sidecar, or has its routes in a file.
        let runs = |known: &&KnownProxy| match known.name_keyword {
            "contour" => has_image(&host, "envoy") && has_image(&host, "contour"),
            _ => known.image_suffixes.iter().any(|name| has_image(&host, name)),
        };
        if let Some(known) = KNOWN_PROXIES.iter().find(runs).filter(|_| !paths.is_used_as_proxy(host)) {
            paths.add_entry_point_without_routes(known.product_name, &host.name_in_scenario(), host.line());
        }
    }
}

fn has_image(host: &ClusterWorkload<'_>, name: &str) -> bool {
    let mut images = host.workload.pod.containers.long_running().map(|container| strip_image_tag(&container.image));
    images.any(|image| image == name || image.ends_with(&format!("/{name}")))
}

/// Whether a workload has the name that Contour's manifests or its Helm chart give the proxy.
fn is_named_like_contour_proxy(host: &ClusterWorkload<'_>) -> bool {
    host.key.name == "envoy" || host.key.name.ends_with("contour-envoy")
}

/// Describes the workload `host` as a proxy with Envoy's default settings. `title` is the product name to show in
/// notes.
pub(super) fn generic_proxy<'a>(host: ClusterWorkload<'a>, title: &'a str, notes: &mut Diagnostics) -> Proxy<'a> {
    if host.service_backend.is_some() {
        let text = format!(
            "{title} has no preset, so it is simulated with Envoy's defaults, and its own timeouts and retries are \
             not read"
        );
        notes.add_caveat(&host.workload.pod.diagnostics.display_name, host.line(), &text);
    }
    Proxy { workload: host, product_name: title, scenario_keys: ScenarioKeys::default() }
}
