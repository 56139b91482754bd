//! Imports the GatewayClasses, Gateways and routes of the Gateway API, and finds the controller that serves each route.

mod attachment;

use super::super::{NamespacedName, qualified_name};
use super::aws::BalancerController;
use super::request_paths::{Backend, Proxy, RequestPaths, RoutingRule, UnknownEntry};
use super::routes::{RouteSummary, RouteTarget};
use super::settings::{PROXY_TIMEOUT_MAX, RETRIES_MAX, ScenarioKeys, Settings, annotations_with_prefix};
use super::{Cluster, ClusterWorkload, Controllers, other_proxies};
use crate::read::workloads::buffered_diagnostics::display_name;
use crate::read::workloads::field_cursor::FieldCursor;
use crate::read::workloads::selectors::Labels;
use crate::tables::tree::Line;
use sim_kernel::{CompactSort, SimDuration, SortedMap, SortedSet};

/// The label that Gateway API implementations put on the pods that they create for a Gateway.
pub(super) const GATEWAY_NAME_LABEL: &str = "gateway.networking.k8s.io/gateway-name";
const ISTIO_CONTROLLER_NAME: &str = "istio.io/gateway-controller";
const WAYPOINT_CONTROLLER_NAME: &str = "istio.io/mesh-controller";
const ENVOY_CONTROLLER_NAME: &str = "gateway.envoyproxy.io/gatewayclass-controller";
/// The controller of Amazon VPC Lattice, and the name of its usual class.
const LATTICE_NAMES: [&str; 2] = ["application-networking.k8s.aws/gateway-api-controller", "amazon-vpc-lattice"];
/// The kinds of backend that stand for something outside the cluster.
const OUTSIDE_KINDS: [&str; 4] = ["ServiceImport", "Backend", "ServiceEntry", "Hostname"];

#[derive(Debug, Default)]
pub(super) struct Objects {
    classes: SortedMap<String, GatewayClass>,
    pub gateways: SortedMap<NamespacedName, Gateway>,
    routes: SortedMap<(NamespacedName, String), Route>,
    grants: SortedMap<NamespacedName, attachment::Grant>,
}

#[derive(Debug)]
struct GatewayClass {
    controller: String,
    parameters_ref: Option<(NamespacedName, Line)>,
}

#[derive(Debug)]
pub(super) struct Gateway {
    pub name: NamespacedName,
    pub line: Line,
    pub class: String,
    pub parameters_ref: Option<(NamespacedName, Line)>,
    /// The annotations that Istio copies to the Deployment and Service that it creates for the Gateway.
    pub annotations: Settings,
    /// The host name in `spec.addresses`. If the gateway's pods are deployed manually, Istio uses this name to find
    /// their Service.
    pub address: Option<String>,
    /// The DNS name of its load balancer, from the status.
    pub hostname: Option<String>,
    listeners: attachment::Listeners,
}

#[derive(Debug)]
pub(super) struct Route {
    pub kind: String,
    pub name: NamespacedName,
    pub line: Line,
    parent_gateways: Vec<NamespacedName>,
    /// The kind of the first entry of `parentRefs` that is not a Gateway. For example, a route in a service mesh has a
    /// Service as its parent.
    non_gateway_parent_kind: Option<String>,
    /// For each rule of the route, its backends and its timeout and retry settings.
    pub rules: Vec<(Vec<Backend>, ScenarioKeys)>,
    /// The backends that are no Services.
    other_targets: Vec<RouteTarget>,
    parents: attachment::Parents,
}

impl Objects {
    pub fn import(&mut self, kind: &str, name: NamespacedName, object: FieldCursor<'_>) {
        match kind {
            "GatewayClass" => {
                let controller = object.text("spec.controllerName").unwrap_or_default().to_owned();
                let parameters = object.at("spec.parametersRef").and_then(|it| resolve_reference(it, &name.0));
                self.classes.insert(name.1, GatewayClass { controller, parameters_ref: parameters });
            }
            "ReferenceGrant" => _ = self.grants.insert(name, attachment::Grant::read(object)),
            "Gateway" => _ = self.gateways.insert(name.clone(), Gateway::read(name, object)),
            _ => _ = self.routes.insert((name.clone(), kind.to_owned()), Route::read(kind, name, object)),
        }
    }

    /// Returns the name of a Gateway's controller. Istio's classes are recognized even without a GatewayClass in the
    /// input, because istiod creates those itself.
    fn controller_name<'a>(&'a self, gateway: &'a Gateway) -> &'a str {
        match self.classes.get(&gateway.class) {
            Some(class) => &class.controller,
            None if gateway.class == "istio" => ISTIO_CONTROLLER_NAME,
            None if gateway.class == "istio-waypoint" => WAYPOINT_CONTROLLER_NAME,
            None => &gateway.class,
        }
    }

    pub fn is_istio_gateway(&self, gateway: &Gateway) -> bool {
        self.controller_name(gateway) == ISTIO_CONTROLLER_NAME
    }

    pub fn is_waypoint(&self, gateway: &Gateway) -> bool {
        self.controller_name(gateway) == WAYPOINT_CONTROLLER_NAME
    }

    pub fn is_envoy_gateway(&self, gateway: &Gateway) -> bool {
        self.controller_name(gateway) == ENVOY_CONTROLLER_NAME
    }

    /// Returns the reference to the parameters of a Gateway's class.
    pub fn class_parameters(&self, gateway: &Gateway) -> Option<&(NamespacedName, Line)> {
        self.classes.get(&gateway.class)?.parameters_ref.as_ref()
    }

    pub fn routes(&self) -> impl Iterator<Item = RouteSummary> {
        self.routes.values().map(|route| {
            let services = route.rules.iter().flat_map(|(backends, _)| backends).map(Backend::to_target);
            let targets = services.chain(route.other_targets.iter().cloned());
            RouteSummary {
                is_entry_point: self.entry_gateways(route).next().is_some() || route.has_listener_set(),
                gateways: route.parent_gateways.clone(),
                ..RouteSummary::entry_point(&route.kind, &route.name, route.line, targets)
            }
        })
    }

    /// Returns the parents of a route through which requests enter the cluster. A waypoint is inside the mesh.
    fn entry_gateways<'a>(&'a self, route: &'a Route) -> impl Iterator<Item = &'a NamespacedName> {
        route.parent_gateways.iter().filter(|name| !self.gateways.get(*name).is_some_and(|it| self.is_waypoint(it)))
    }

    pub fn add_request_paths(&self, controllers: &Controllers<'_>, cluster: &Cluster<'_>, paths: &mut RequestPaths) {
        for route in self.routes.values() {
            self.check_attachment(route, cluster, &mut paths.notes);
            self.check_grants(route, &mut paths.notes);
            if let Some(kind) = &route.non_gateway_parent_kind {
                paths.notes.add_unmodelled_setting(&format!("{} with a {kind} as its parent", route.kind), route.line);
            }
            if route.has_listener_set() && route.parent_gateways.is_empty() {
                route.add_unknown_entry_points(&UnknownEntry::of_listener_set(), cluster, paths);
            }
            for name in self.entry_gateways(route) {
                match self.gateways.get(name) {
                    Some(gateway) => self.add_route(gateway, route, controllers, cluster, paths),
                    None => {
                        let name = qualified_name(name);
                        let entry = UnknownEntry::without_gateway(format!("Gateway {name}"), &name);
                        route.add_unknown_entry_points(&entry, cluster, paths);
                    }
                }
            }
        }
        let used: SortedSet<&NamespacedName> = self.routes.values().flat_map(|route| &route.parent_gateways).collect();
        for gateway in self.gateways.values().filter(|it| !used.contains(&&it.name) && !self.is_waypoint(it)) {
            paths.add_entry_point_without_routes("Gateway", &gateway.name, gateway.line);
        }
    }

    fn add_route(
        &self,
        gateway: &Gateway,
        route: &Route,
        controllers: &Controllers<'_>,
        cluster: &Cluster<'_>,
        paths: &mut RequestPaths,
    ) {
        let controller = self.controller_name(gateway);
        for (owner, prefix) in [
            (BalancerController::SelfManaged, "gateway.k8s.aws/"),
            (BalancerController::AutoMode, "eks.amazonaws.com/gateway-"),
        ] {
            if let Some(kind @ ("alb" | "nlb")) = controller.strip_prefix(prefix) {
                return controllers.aws.add_gateway_route(
                    owner,
                    kind,
                    self.class_parameters(gateway),
                    gateway,
                    route,
                    paths,
                );
            }
        }
        let description = format!("Gateway class {}", gateway.class);
        if LATTICE_NAMES.contains(&controller) {
            return route.add_unknown_entry_points(
                &UnknownEntry::run_by_aws(description, "VPC Lattice"),
                cluster,
                paths,
            );
        }
        let proxy: Option<Proxy<'_>> = match gateway.workload(cluster) {
            Some(host) if controller == ISTIO_CONTROLLER_NAME => {
                Some(controllers.istio.gateway_proxy(host, &mut paths.notes))
            }
            Some(host) if controller == ENVOY_CONTROLLER_NAME => {
                Some(Proxy { workload: host, product_name: "Envoy Gateway", scenario_keys: ScenarioKeys::default() })
            }
            Some(host) => Some(other_proxies::generic_proxy(host, controller, &mut paths.notes)),
            None => other_proxies::find_controller_proxy(controller, cluster, &mut paths.notes),
        };
        let Some(proxy) = proxy else {
            return route.add_unknown_entry_points(
                &UnknownEntry::without_pods(description, &gateway.class),
                cluster,
                paths,
            );
        };
        for (backends, policy) in &route.rules {
            let (backends, policy) = (backends.clone(), policy.clone());
            paths.add_rule(
                cluster,
                &proxy,
                RoutingRule { name: route.name.clone(), line: route.line, backends, policy },
            );
        }
    }
}

/// Returns the namespace and name that an object reference points to, and the reference's source line. `namespace`
/// applies if the reference has none.
fn resolve_reference(reference: FieldCursor<'_>, namespace: &str) -> Option<(NamespacedName, Line)> {
    let namespace = reference.text("namespace").unwrap_or(namespace);
    Some(((namespace.to_owned(), reference.text("name")?.to_owned()), reference.line()))
}

impl Gateway {
    fn read(name: NamespacedName, object: FieldCursor<'_>) -> Gateway {
        let is_host = |address: &FieldCursor<'_>| address.text("type") == Some("Hostname");
        let address = object.items("spec.addresses").find(is_host).and_then(|address| address.text("value"));
        // Istio copies `spec.infrastructure.annotations` to the objects that it creates. If that field is absent, Istio
        // copies the Gateway's `metadata.annotations`.
        let annotations = match object.at("spec.infrastructure.annotations") {
            Some(given) => given.string_map("").into_iter().map(|(key, value)| (key, (value, given.line()))).collect(),
            None => annotations_with_prefix(object, ""),
        };
        Gateway {
            line: object.line(),
            class: object.text("spec.gatewayClassName").unwrap_or_default().to_owned(),
            parameters_ref: object
                .at("spec.infrastructure.parametersRef")
                .and_then(|it| resolve_reference(it, &name.0)),
            annotations,
            address: address.map(str::to_owned),
            hostname: object.items("status.addresses").find(is_host).and_then(|it| it.text("value")).map(str::to_owned),
            listeners: attachment::Listeners::read(object),
            name,
        }
    }

    pub fn display_name(&self) -> String {
        display_name("Gateway", &self.name.0, &self.name.1)
    }

    /// Whether pods with these labels were created for this Gateway.
    pub fn owns_pods(&self, namespace: &str, labels: &Labels) -> bool {
        let has = |label: &str, value: &String| labels.get(label) == Some(value);
        let (gateway_namespace, name) = &self.name;
        namespace == gateway_namespace && (has(GATEWAY_NAME_LABEL, name) || has("istio.io/gateway-name", name))
            || has("gateway.envoyproxy.io/owning-gateway-name", name)
                && has("gateway.envoyproxy.io/owning-gateway-namespace", gateway_namespace)
            || has("gateway.envoyproxy.io/owning-gatewayclass", &self.class)
    }

    /// Returns the workload that runs the Gateway's proxy.
    pub fn workload<'a>(&self, cluster: &Cluster<'a>) -> Option<ClusterWorkload<'a>> {
        ClusterWorkload::with_most_replicas(
            cluster.long_running_workloads().filter(|it| self.is_implemented_by(*it, cluster)),
        )
    }

    fn is_implemented_by(&self, host: ClusterWorkload<'_>, cluster: &Cluster<'_>) -> bool {
        let service = self.address.as_ref().map(|address| super::istio::service_of_host(address, &self.name.0));
        self.owns_pods(&host.key.namespace, &host.workload.pod.labels)
            || service
                .flatten()
                .is_some_and(|it| cluster.workloads_behind(&it).iter().any(|backend| backend.index == host.index))
    }
}

impl Route {
    fn read(kind: &str, name: NamespacedName, object: FieldCursor<'_>) -> Route {
        let (mut gateways, mut other_parent) = (Vec::new(), None);
        for parent in object.items("spec.parentRefs") {
            match parent.text("kind").unwrap_or("Gateway") {
                "Gateway" => gateways.extend(resolve_reference(parent, &name.0).map(|(name, _)| name)),
                other => other_parent = other_parent.or(Some(crate::text::yaml::truncate_for_message(other))),
            }
        }
        // `parentRefs` may list the same Gateway several times, once per listener. Remove the duplicates.
        gateways.compact_sort();
        gateways.dedup();
        let backend = |reference: FieldCursor<'_>| {
            let (service, _) = resolve_reference(reference, &name.0)?;
            let backend =
                Backend::new(service, reference.count("weight").unwrap_or(1)).with_port(reference.text("port"));
            (reference.text("kind").unwrap_or("Service") == "Service" && backend.weight > 0).then_some(backend)
        };
        let mut rules: Vec<FieldCursor<'_>> = object.items("spec.rules").collect();
        // Move the rules that match on headers to the end, because most requests do not match such rules.
        rules.compact_sort_by_key(|rule| rule.items("matches").any(|each| each.get("headers").is_some()));
        let rule = |rule: FieldCursor<'_>| {
            (rule.items("backendRefs").filter_map(backend).collect(), read_timeouts_and_retries(rule))
        };
        let references = rules.iter().flat_map(|rule| rule.items("backendRefs"));
        let other_target = |reference: FieldCursor<'_>| {
            let kind =
                reference.text("kind").filter(|kind| *kind != "Service" && reference.count("weight") != Some(0))?;
            let name = crate::text::yaml::truncate_for_message(&format!("{kind} {}", reference.text("name")?));
            Some(match OUTSIDE_KINDS.contains(&kind) {
                true => RouteTarget::Outside(name),
                false => RouteTarget::Unknown(format!("{name}, whose kind is not simulated")),
            })
        };
        let other_targets = references.filter_map(other_target).collect();
        let rules = rules.into_iter().map(rule).collect();
        Route {
            kind: kind.to_owned(),
            line: object.line(),
            parent_gateways: gateways,
            non_gateway_parent_kind: other_parent,
            rules,
            other_targets,
            parents: attachment::Parents::read(object, &name.0),
            name,
        }
    }

    pub fn display_name(&self) -> String {
        display_name(&self.kind, &self.name.0, &self.name.1)
    }

    /// Whether the route's parent is a ListenerSet, which adds listeners to a Gateway.
    fn has_listener_set(&self) -> bool {
        self.non_gateway_parent_kind.as_ref().is_some_and(|kind| kind.ends_with("ListenerSet"))
    }

    fn add_unknown_entry_points(&self, entry: &UnknownEntry, cluster: &Cluster<'_>, paths: &mut RequestPaths) {
        for backend in self.rules.iter().flat_map(|(backends, _)| backends) {
            paths.add_unknown_entry_point(cluster, &backend.service, entry, self.line);
        }
    }
}

/// Reads the `timeouts` and `retry` of a rule.
fn read_timeouts_and_retries(rule: FieldCursor<'_>) -> ScenarioKeys {
    let mut keys = ScenarioKeys::default();
    keys.copy_duration("timeout", rule, "timeouts.request", SimDuration::ZERO..=PROXY_TIMEOUT_MAX);
    keys.copy_duration("try_timeout", rule, "timeouts.backendRequest", SimDuration::ZERO..=PROXY_TIMEOUT_MAX);
    let Some(retry) = rule.get("retry") else { return keys };
    keys.copy_duration("backoff", retry, "backoff", SimDuration::ZERO..=PROXY_TIMEOUT_MAX);
    let codes = retry.items("codes").filter_map(|code| match code.count("")? {
        500 => Some("500"),
        502 => Some("502"),
        504 => Some("504"),
        503 => Some("503"),
        _ => None,
    });
    keys.set_retry_on(retry.line(), codes.chain(["connect-failure"]));
    if let Some(attempts) = retry.count("attempts") {
        keys.set_integer("retries", retry.line(), attempts.min(RETRIES_MAX));
    }
    keys
}
