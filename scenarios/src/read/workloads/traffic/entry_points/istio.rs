//! Imports Istio's gateways, routes and sidecars, and the traffic policies of the Services in the mesh.
//!
//! Source: istio/istio, pilot/pkg/networking/core; istio/api.
//!
//! # What each object becomes
//!
//! - A Gateway with its VirtualServices: routes of the workloads that the Gateway selects.
//! - A Gateway API Gateway of class `istio` with its routes: the same. If its pods are not in the input, the Deployment
//!   (1 replica) and the Service that istiod would create are added.
//! - `istio.io/use-waypoint` on a Service or its Namespace: a call from its workloads to the waypoint, whose Deployment
//!   is added like a Gateway's. For a public Service the call is guessed, unless it has
//!   `istio.io/ingress-use-waypoint`.
//! - A pod that has or would get `istio-proxy`: `sidecar`. It is native if a running pod,
//!   `sidecar.istio.io/nativeSidecar` or istiod's `ENABLE_NATIVE_SIDECARS` says so, else from Istio 1.27.
//! - istiod of the pod's revision: `control_plane`.
//! - `timeout`, `retries`, weights and subsets of a VirtualService: the keys of a route or of a mesh policy.
//! - A DestinationRule's balancing, connect and idle timeouts, and outlier detection: a mesh policy. Outlier detection
//!   enables `locality`.
//! - The ConfigMap `istio`, and the annotation `proxy.istio.io/config`: default retries, traffic policy and connect
//!   timeout; `terminationDrainDuration` as `drain_time`, `drainDuration` as `accept_time`.
//! - Fault injection, mirroring, delegation, circuit breakers, consistent hashing, policies of a port or subset,
//!   ztunnel: a warning.
//!
//! Simulated requests have no path or headers, so all requests to a Service follow one rule. For a VirtualService, that
//! is the last rule that can match, preferring rules without header conditions.

mod config;
mod objects;
mod policy;

use super::super::{NamespacedName, qualified_name, reserve_unique_name};
use super::request_paths::{
    Backend, Proxy, RequestPaths, RoutingRule, UnknownEntry, backend_tables, with_name_and_namespace,
};
use super::settings::ScenarioKeys;
use super::{Cluster, ClusterWorkload};
use crate::read::workloads::containers::ContainerRole;
use crate::read::workloads::selectors::{Labels, Selector};
use crate::tables::diagnostics::Diagnostics;
use crate::tables::table_builder::Table;
use crate::tables::tree::Item;
use config::ControlPlanes;
pub use config::trim_istio_config;
use objects::{Destination, DestinationRule, RouteRule, VirtualService};
pub(super) use objects::{IstioObjects, service_of_host};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_kernel::SortedSet;

const SIDECAR_CONTAINER_NAME: &str = "istio-proxy";

pub(super) struct Mesh<'a> {
    objects: &'a IstioObjects,
    cluster: &'a Cluster<'a>,
    control_planes: ControlPlanes<'a>,
}

impl<'a> Mesh<'a> {
    pub fn from_cluster(objects: &'a IstioObjects, cluster: &'a Cluster<'a>, notes: &mut Diagnostics) -> Mesh<'a> {
        Mesh { objects, cluster, control_planes: ControlPlanes::from_cluster(cluster, notes) }
    }

    /// Describes the workload `host` as an Istio gateway proxy, with the settings from its mesh config and annotations.
    pub fn gateway_proxy<'h>(&self, host: ClusterWorkload<'h>, notes: &mut Diagnostics) -> Proxy<'h> {
        let mut keys = self.control_planes.proxy_keys(host, notes);
        keys.set_text("preset", host.line(), "istio-gateway");
        Proxy { workload: host, product_name: "an Istio gateway", scenario_keys: keys }
    }

    /// Returns the gateway that serves Ingresses of the Istio class.
    pub fn ingress_gateway(&self, notes: &mut Diagnostics) -> Option<Proxy<'a>> {
        Some(self.gateway_proxy(self.default_gateway()?, notes))
    }

    fn default_gateway(&self) -> Option<ClusterWorkload<'a>> {
        let selector = Labels::from([("istio".to_owned(), "ingressgateway".to_owned())]);
        ClusterWorkload::with_most_replicas(self.workloads_matching(&selector))
    }

    /// Returns the workloads, in any namespace, that match a Gateway's selector. An empty selector matches none.
    fn workloads_matching(&self, selector: &Labels) -> impl Iterator<Item = ClusterWorkload<'a>> + use<'a> {
        let (is_empty, selector) = (selector.is_empty(), Selector::from_labels(selector.clone()));
        self.cluster
            .long_running_workloads()
            .filter(move |host| !is_empty && selector.matches(&host.workload.pod.labels))
    }

    pub fn add_request_paths(&self, paths: &mut RequestPaths) {
        for service in self.objects.virtual_services.values() {
            for gateway in &service.gateways {
                self.add_gateway_routes(gateway, service, paths);
            }
        }
        let used: SortedSet<&NamespacedName> =
            self.objects.virtual_services.values().flat_map(|it| &it.gateways).collect();
        for (name, (_, line)) in self.objects.gateway_selectors.iter().filter(|(name, _)| !used.contains(name)) {
            paths.add_entry_point_without_routes("Gateway", name, *line);
        }
        let gateway = self.default_gateway().filter(|_| self.objects.gateway_selectors.is_empty());
        if let Some(host) = gateway.filter(|host| !paths.is_used_as_proxy(*host)) {
            paths.add_entry_point_without_routes("the Istio gateway", &host.name_in_scenario(), host.line());
        }
        self.add_sidecars(paths);
        let is_gateway = |table: &Table| Item::from(table.clone()).text("preset") == Some("istio-gateway");
        if !paths.sidecar_names.is_empty() || paths.proxies.values().any(is_gateway) {
            self.cluster.service_backends.keys().for_each(|service| self.add_mesh_policy(service, paths));
        }
    }

    fn add_gateway_routes(&self, name: &NamespacedName, service: &VirtualService, paths: &mut RequestPaths) {
        let selector = self.objects.gateway_selectors.get(name);
        let hosts: Vec<ClusterWorkload<'_>> =
            selector.into_iter().flat_map(|(selector, _)| self.workloads_matching(selector)).collect();
        let rules = Vec::from_iter(self.objects.rules_with_delegates(service));
        for (index, rule) in rules.iter().enumerate() {
            let backends = self.weighted_backends(rule, index + 1 == rules.len(), &mut paths.notes);
            if hosts.is_empty() {
                let describe =
                    if selector.is_some() { UnknownEntry::without_pods } else { UnknownEntry::without_gateway };
                let entry = describe(format!("the Istio Gateway {}", qualified_name(name)), &qualified_name(name));
                backends
                    .iter()
                    .for_each(|it| paths.add_unknown_entry_point(self.cluster, &it.service, &entry, rule.line));
            }
            for host in &hosts {
                let proxy = self.gateway_proxy(*host, &mut paths.notes);
                let (backends, policy) = (backends.clone(), rule.policy.clone());
                paths.add_rule(
                    self.cluster,
                    &proxy,
                    RoutingRule { name: service.name.clone(), line: rule.line, backends, policy },
                );
            }
        }
    }

    fn weighted_backends(&self, rule: &RouteRule, is_last: bool, notes: &mut Diagnostics) -> Vec<Backend> {
        let mut backends = Vec::new();
        for destination in rule.destinations.iter().filter(|destination| destination.weight > 0) {
            let service_backend = Backend::new(destination.service.clone(), destination.weight);
            let Some(members) = self.subset_workloads(destination, rule, is_last, notes) else {
                backends.push(service_backend);
                continue;
            };
            // Split a subset's weight among its workloads in proportion to their replicas.
            let replicas = |host: &ClusterWorkload<'_>| host.workload.replicas.unwrap_or(1).max(1);
            let total = members.iter().map(replicas).fold(0, u64::saturating_add);
            backends.extend(members.iter().map(|host| Backend {
                workload: Some(host.name_in_scenario()),
                weight: (service_backend.weight.saturating_mul(replicas(host)) / total).max(1),
                ..service_backend.clone()
            }));
        }
        backends
    }

    /// Returns the workloads in the DestinationRule subset that a destination names. Returns `None` if the requests go
    /// to all workloads of the Service.
    fn subset_workloads(
        &self,
        destination: &Destination,
        rule: &RouteRule,
        is_last: bool,
        notes: &mut Diagnostics,
    ) -> Option<Vec<ClusterWorkload<'a>>> {
        let (name, service_workloads) =
            (destination.subset.as_ref()?, self.cluster.workloads_behind(&destination.service));
        let labels = self.destination_rule(&destination.service).and_then(|rule| rule.subsets.get(name));
        let selector = labels.map(|labels| Selector::from_labels(labels.clone()));
        let is_member =
            |host: &ClusterWorkload<'_>| selector.as_ref().is_some_and(|it| it.matches(&host.workload.pod.labels));
        let members: Vec<ClusterWorkload<'a>> =
            service_workloads.iter().map(|backend| self.cluster.workload_at(backend.index)).filter(is_member).collect();
        if members.is_empty() && !service_workloads.is_empty() {
            let text = format!(
                "no DestinationRule selects any pods for the subset {name} of {}, so Istio would return 503; the \
                 whole Service is simulated instead",
                qualified_name(&destination.service)
            );
            // An earlier rule may be for an idle canary. Istio merges the DestinationRules of a host, which may also be
            // elsewhere, and Argo Rollouts selects by a label that no template has.
            let rules = self.objects.destination_rules.values().filter(|it| it.host.matches(&destination.service));
            let is_certain = is_last
                && rules.count() == 1
                && labels.is_none_or(|labels| labels.keys().all(|key| !key.ends_with("pod-template-hash")));
            let kind = if is_certain { DiagnosticKind::EmptySubset } else { DiagnosticKind::DoubtfulRoute };
            let subset = format!("{}/{name}", qualified_name(&destination.service));
            notes.warnings.push((rule.line, Diagnostic::new(kind, "", "VirtualService", text).about(subset)));
        }
        (!members.is_empty() && members.len() < service_workloads.len()).then_some(members)
    }

    /// Returns the DestinationRule that applies to a Service.
    ///
    /// As in Istio's `PushContext.destinationRule`, a rule in the Service's namespace takes precedence over a rule in
    /// the root namespace. Among the remaining rules, the most specific host wins. Istio applies a rule from any other
    /// namespace only to the callers in that namespace. The simulator applies such a rule to all callers.
    fn destination_rule(&self, service: &NamespacedName) -> Option<&'a DestinationRule> {
        let matching = self.objects.destination_rules.iter().filter(|(_, rule)| rule.host.matches(service));
        let best = matching.max_by_key(|((namespace, _), rule)| {
            (*namespace == service.0, self.control_planes.is_root_namespace(namespace), rule.host.specificity())
        });
        best.map(|(_, rule)| rule)
    }

    /// Records the sidecar of each workload whose pods have an `istio-proxy` container, either listed or injected.
    /// Workloads with equal sidecar settings share one entry in the scenario's `proxies` list.
    fn add_sidecars(&self, paths: &mut RequestPaths) {
        let mut taken: SortedSet<NamespacedName> = paths.proxies.keys().cloned().collect();
        let mut shared: Vec<(NamespacedName, Table)> = Vec::new();
        for host in self.cluster.long_running_workloads().filter(|host| host.service_backend.is_some()) {
            let containers = &host.workload.pod.containers;
            self.report_unmodelled_meshes(host, &mut paths.notes);
            let Some(sidecar) = containers.long_running().find(|container| container.name == SIDECAR_CONTAINER_NAME)
            else {
                continue;
            };
            // Skip gateways: they also run the `istio-proxy` container, often as their only container.
            if containers.long_running().count() == 1 || paths.proxies.contains_key(&host.name_in_scenario()) {
                continue;
            }
            // If the sidecar is already injected, the manifest shows whether it is a native sidecar. Otherwise, the
            // injector's settings decide.
            let is_injected =
                sidecar.role == ContainerRole::NativeSidecar || !sidecar.image.is_empty() && sidecar.image != "auto";
            let is_native = match is_injected {
                true => sidecar.role == ContainerRole::NativeSidecar,
                false => self.control_planes.injects_native_sidecar(host, &mut paths.notes),
            };
            let mut keys = self.control_planes.proxy_keys(host, &mut paths.notes);
            keys.set_text("preset", host.line(), "istio-sidecar");
            keys.set_bool("native", host.line(), is_native);
            let table = keys.to_table(host.line());
            let known = shared.iter().find(|(_, known)| known.has_same_content(&table)).map(|(name, _)| name.clone());
            let name = known.unwrap_or_else(|| {
                let name = (
                    host.key.namespace.clone(),
                    reserve_unique_name(SIDECAR_CONTAINER_NAME, &host.key.namespace, &mut taken),
                );
                shared.push((name.clone(), table));
                name
            });
            paths.sidecar_names.insert(host.index, qualified_name(&name));
        }
        paths
            .proxies
            .extend(shared.into_iter().map(|(name, table)| (name.clone(), with_name_and_namespace(&name, table))));
    }

    fn report_unmodelled_meshes(&self, host: ClusterWorkload<'_>, notes: &mut Diagnostics) {
        const MODE: &str = "istio.io/dataplane-mode";
        let containers = &host.workload.pod.containers;
        let mode = host.label(MODE).or(self.cluster.namespace_label(&host.key.namespace, MODE));
        if mode == Some("ambient") && !containers.has_container(SIDECAR_CONTAINER_NAME) {
            notes.add_unmodelled_setting("ztunnel of Istio's ambient mode", host.line());
        }
        if containers.has_container("linkerd-proxy") {
            notes.add_unmodelled_setting("Linkerd's proxy", host.line());
        }
    }

    fn add_mesh_policy(&self, service: &NamespacedName, paths: &mut RequestPaths) {
        let object = &self.cluster.traffic.services[service];
        let rule = self.destination_rule(service);
        let mut keys: ScenarioKeys = self.control_planes.traffic_policy_keys(rule.map(|rule| &rule.policy));
        let mut line = rule.map_or(object.line, |rule| rule.line);
        let mut backends = Vec::new();
        let mesh_service =
            self.objects.virtual_services.values().find(|it| it.mesh_hosts.iter().any(|host| host.matches(service)));
        if let Some((virtual_service, first)) = mesh_service.and_then(|it| Some((it, it.rules.first()?))) {
            line = first.line;
            keys.extend(&first.policy);
            backends = self.weighted_backends(first, virtual_service.rules.len() == 1, &mut paths.notes);
            backends.retain(|backend| self.cluster.has_workload(&backend.service));
            if virtual_service.rules.len() > 1 {
                let text =
                    "there are several rules, and all calls in the mesh are assumed to follow the least specific one";
                paths.notes.note_assumption(line, virtual_service.display_name(), text);
            }
        }
        if matches!(&backends[..], [only] if only.service == *service && only.workload.is_none()) {
            backends.clear();
        }
        if !keys.is_empty() || !backends.is_empty() {
            let mut table = with_name_and_namespace(service, keys.to_table(line));
            table.set_table_list("backends", line, backend_tables(&backends, line));
            paths.mesh_policies.push(table);
        }
    }
}
