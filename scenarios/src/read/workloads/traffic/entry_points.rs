//! Imports the entry points through which requests reach the cluster. An entry point is a load balancer, or a proxy
//! that runs in pods, such as ingress-nginx.
//!
//! All objects are read first, because other objects determine which controller serves a Service, Ingress or route.
//! Each Service, Ingress and route is then passed to the submodule for its controller. That submodule adds load
//! balancers, proxies and routes to [`RequestPaths`].

mod aws;
mod controller_detection;
mod custom_routes;
mod gateway_api;
mod gateway_workloads;
mod ingress;
mod istio;
mod nginx;
mod other_proxies;
mod request_paths;
mod routes;
mod settings;
mod waypoints;

use super::super::matches_kind_and_group;
use super::super::registry::{Workload, WorkloadKey, WorkloadRegistry};
use super::super::scenario_tables::{BackendIndex, BackendWorkload};
use super::{Diagnostics, FieldCursor, NamespacedName, Routes, ServiceBackends, Table, TrafficImporter, TrafficTables};
use crate::text::yaml::Node;
pub(in crate::read::workloads) use controller_detection::TrafficControllerInfo;
use controller_detection::TrafficControllerKind;
pub use istio::trim_istio_config;
use request_paths::{RequestPaths, UnknownEntry};
pub(crate) use routes::{RouteSummary, RouteTarget};
use sim_kernel::SortedSet;
pub(super) use waypoints::waypoint_labels;

const GATEWAY_API_GROUPS: &[&str] = &["gateway.networking.k8s.io"];
const ISTIO_API_GROUPS: &[&str] = &["networking.istio.io"];
/// The API groups of the AWS Load Balancer Controller and of EKS Auto Mode.
const LOAD_BALANCER_API_GROUPS: &[&str] = &["elbv2.k8s.aws", "eks.amazonaws.com"];

/// The kinds that describe entry points, with their API groups.
const KINDS: [(&str, &[&str]); 17] = [
    ("Ingress", &["networking.k8s.io", "extensions"]),
    ("IngressClass", &["networking.k8s.io"]),
    ("IngressClassParams", LOAD_BALANCER_API_GROUPS),
    ("TargetGroupBinding", LOAD_BALANCER_API_GROUPS),
    ("GatewayClass", GATEWAY_API_GROUPS),
    ("Gateway", &["gateway.networking.k8s.io", "networking.istio.io"]),
    ("HTTPRoute", GATEWAY_API_GROUPS),
    ("GRPCRoute", GATEWAY_API_GROUPS),
    ("TCPRoute", GATEWAY_API_GROUPS),
    ("TLSRoute", GATEWAY_API_GROUPS),
    ("UDPRoute", GATEWAY_API_GROUPS),
    ("ReferenceGrant", GATEWAY_API_GROUPS),
    ("LoadBalancerConfiguration", &["gateway.k8s.aws"]),
    ("TargetGroupConfiguration", &["gateway.k8s.aws"]),
    ("EnvoyProxy", &["gateway.envoyproxy.io"]),
    ("VirtualService", ISTIO_API_GROUPS),
    ("DestinationRule", ISTIO_API_GROUPS),
];

/// The objects that describe load balancers, ingresses and gateways.
#[derive(Debug, Default)]
pub(in crate::read::workloads) struct EntryPoints {
    aws: aws::Objects,
    ingresses: ingress::Objects,
    gateway_api: gateway_api::Objects,
    istio: istio::IstioObjects,
    custom_routes: custom_routes::Objects,
    envoy_proxies: gateway_workloads::EnvoyProxies,
}

impl EntryPoints {
    /// Imports an object that configures a load balancer or proxy, such as an Ingress or a Gateway. Returns false for
    /// any other object.
    pub(super) fn import(&mut self, kind: &str, name: &NamespacedName, object: FieldCursor<'_>) -> bool {
        if !matches_kind_and_group(&KINDS, kind, object) {
            return self.custom_routes.import(kind, name, object);
        }
        let name = name.clone();
        match kind {
            "Ingress" | "IngressClass" => self.ingresses.import(kind, name, object),
            "EnvoyProxy" => self.envoy_proxies.import(name, object),
            "VirtualService" | "DestinationRule" => self.istio.import(kind, name, object),
            "Gateway" if object.text("apiVersion").is_some_and(|version| version.starts_with(ISTIO_API_GROUPS[0])) => {
                self.istio.import(kind, name, object);
            }
            _ if kind.starts_with("Gateway") || kind.ends_with("Route") || kind == "ReferenceGrant" => {
                self.gateway_api.import(kind, name, object)
            }
            _ => self.aws.import(kind, name, object),
        }
        true
    }

    pub(super) fn import_service(
        &mut self,
        name: &NamespacedName,
        object: FieldCursor<'_>,
        diagnostics: &mut Diagnostics,
    ) {
        self.aws.import_service(name, object, diagnostics);
    }

    pub(super) fn import_webhooks(&mut self, object: FieldCursor<'_>) {
        self.aws.import_webhooks(object);
    }

    pub(super) fn import_aws_response(&mut self, response: FieldCursor<'_>) -> bool {
        self.aws.import_response(response)
    }

    /// Records what an eksctl file says about load balancers. Syntax errors are ignored here, because the eksctl
    /// importer reports them.
    pub fn record_eksctl_file(&mut self, root: &Node) {
        self.aws.import_eksctl_file(root);
    }

    /// Records whether the imported cluster uses EKS Auto Mode.
    pub fn detect_auto_mode_in_cluster(&mut self, scenario: &Table) {
        let autoscaler = scenario.get("autoscaler").and_then(|table| table.text("kind"));
        self.aws.is_auto_mode |= autoscaler == Some("auto-mode");
    }

    /// Returns the objects that a controller would create for each Gateway, unless they are already in the input. Each object
    /// is paired with the number of the input file that defines its Gateway.
    pub fn generated_objects(&self, registry: &WorkloadRegistry, diagnostics: &mut Diagnostics) -> Vec<(u32, Node)> {
        gateway_workloads::generate(&self.gateway_api, &self.envoy_proxies, registry, diagnostics)
    }

    /// Returns all routes, Ingresses and load balancers.
    pub(super) fn routes(&self) -> impl Iterator<Item = RouteSummary> {
        let of_gateways = self.gateway_api.routes().chain(self.istio.routes());
        self.aws.routes().chain(self.ingresses.routes()).chain(of_gateways).chain(self.custom_routes.routes())
    }

    /// Returns the Services that clients outside the cluster reach at the nodes' addresses, each with its line. Those
    /// that only expose metrics are left out.
    pub(super) fn node_port_services<'a>(
        &'a self,
        traffic: &'a TrafficImporter,
    ) -> impl Iterator<Item = (&'a NamespacedName, super::Line)> {
        let is_for_metrics = |name| traffic.services.get(name).is_some_and(|service| service.is_for_metrics);
        self.aws
            .node_port_services(!traffic.routed_services().is_empty())
            .filter(move |(name, _)| !is_for_metrics(*name))
    }

    /// Treats each NodePort as the target of a load balancer that is managed outside the cluster, unless another entry
    /// point leads to its workloads.
    fn add_node_ports(&self, cluster: &Cluster<'_>, paths: &mut RequestPaths) {
        let routed = cluster.traffic.routed_services();
        let public: SortedSet<usize> =
            routed.iter().flat_map(|service| cluster.workloads_behind(service)).map(|it| it.index).collect();
        for (name, line) in self.node_port_services(cluster.traffic) {
            if cluster.workloads_behind(name).iter().any(|workload| !public.contains(&workload.index)) {
                let text = "it has a NodePort or external IP address, so it is assumed to be public. If it is not, list \
                     it in service_limits.internal_services";
                paths.notes.note_assumption(line, super::display_name("Service", &name.0, &name.1), text);
                let entry =
                    UnknownEntry::run_by_aws("a NodePort".to_owned(), "a load balancer is assumed in front of it");
                paths.add_unknown_entry_point(cluster, name, &entry, line);
            }
        }
    }

    pub(super) fn build_tables(&self, cluster: &Cluster<'_>, diagnostics: &mut Diagnostics) -> TrafficTables {
        let routes: Vec<RouteSummary> = self.routes().collect();
        let mut paths = RequestPaths::new(&routes);
        let controllers = Controllers {
            aws: aws::Controllers::find(&self.aws, &self.ingresses, cluster, &mut paths.notes),
            nginx: nginx::NginxController::find_all(cluster, &mut paths.notes),
            istio: istio::Mesh::from_cluster(&self.istio, cluster, &mut paths.notes),
        };
        controllers.aws.add_service_load_balancers(&mut paths);
        self.ingresses.add_request_paths(&controllers, cluster, &mut paths);
        self.gateway_api.add_request_paths(&controllers, cluster, &mut paths);
        self.custom_routes.add_request_paths(cluster, &mut paths);
        controllers.aws.add_target_groups_from_bindings(&mut paths);
        self.add_node_ports(cluster, &mut paths);
        controllers.istio.add_request_paths(&mut paths);
        paths.add_alias_targets(cluster, &routes);
        let public = cluster.traffic.public_services();
        other_proxies::name_those_without_routes(&public, cluster, &mut paths);
        waypoints::add_calls(&self.gateway_api, &public, cluster, &mut paths);
        paths.into_tables(diagnostics)
    }
}

/// The load balancer, ingress and service mesh controllers that run in the cluster, with their settings.
struct Controllers<'a> {
    aws: aws::Controllers<'a>,
    nginx: Vec<nginx::NginxController<'a>>,
    istio: istio::Mesh<'a>,
}

/// The imported Services and workloads, to which load balancers and proxies can send requests.
#[derive(Clone, Copy)]
pub(super) struct Cluster<'a> {
    pub traffic: &'a TrafficImporter,
    pub service_backends: &'a ServiceBackends<'a>,
    pub workloads: &'a [(WorkloadKey, Workload)],
    pub backend_index: &'a BackendIndex,
}

/// A workload that may run a proxy or a controller.
#[derive(Clone, Copy)]
struct ClusterWorkload<'a> {
    index: usize,
    key: &'a WorkloadKey,
    workload: &'a Workload,
    /// The workload's entry in the index of Service backends. `None` for a DaemonSet, whose requests go to its second
    /// entry.
    service_backend: Option<&'a BackendWorkload>,
}

impl<'a> Cluster<'a> {
    fn workload_at(&self, index: usize) -> ClusterWorkload<'a> {
        let (key, workload) = &self.workloads[index];
        ClusterWorkload { index, key, workload, service_backend: self.backend_index.get(index) }
    }

    /// Returns all workloads except Jobs.
    fn long_running_workloads(&self) -> impl Iterator<Item = ClusterWorkload<'a>> + use<'a> {
        let cluster = *self;
        (0..self.workloads.len())
            .map(move |index| cluster.workload_at(index))
            .filter(|host| host.key.kind.scenario_list_key() != "jobs")
    }

    fn workloads_running(
        &self,
        software: TrafficControllerKind,
    ) -> impl Iterator<Item = ClusterWorkload<'a>> + use<'a> {
        self.long_running_workloads().filter(move |host| host.traffic_controller().kind == Some(software))
    }

    /// Returns the workloads that a Service selects.
    fn workloads_behind(&self, service: &NamespacedName) -> &'a [&'a BackendWorkload] {
        self.service_backends.get(service).map_or(&[], Vec::as_slice)
    }

    fn has_workload(&self, service: &NamespacedName) -> bool {
        !self.workloads_behind(service).is_empty()
    }

    fn namespace_label(&self, namespace: &str, label: &str) -> Option<&'a str> {
        self.traffic.namespace_labels.get(namespace)?.get(label).map(String::as_str)
    }
}

impl<'a> ClusterWorkload<'a> {
    fn traffic_controller(self) -> &'a TrafficControllerInfo {
        &self.workload.pod.entry_program
    }

    fn label(self, key: &str) -> Option<&'a str> {
        self.workload.pod.labels.get(key).map(String::as_str)
    }

    fn line(self) -> super::Line {
        self.workload.pod.scenario_table.line()
    }

    /// Returns the workload's namespace and its name in the scenario.
    fn name_in_scenario(self) -> NamespacedName {
        let name = self.service_backend.and_then(|backend| backend.name.rsplit('/').next()).unwrap_or(&self.key.name);
        (self.key.namespace.clone(), name.to_owned())
    }

    /// Returns the workload with the most replicas. A DaemonSet is chosen only if there is no Deployment or
    /// StatefulSet.
    fn with_most_replicas(hosts: impl Iterator<Item = ClusterWorkload<'a>>) -> Option<ClusterWorkload<'a>> {
        hosts.min_by_key(|host| {
            (host.service_backend.is_none(), std::cmp::Reverse(host.workload.replicas.unwrap_or(1)), host.key)
        })
    }
}
