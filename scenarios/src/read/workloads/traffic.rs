//! Imports the objects that determine how requests reach workloads: Services, admission webhooks, load balancers and
//! proxies.
//!
//! The [`entry_points`] module finds the controller that serves a Service, Ingress or Gateway API route, and reads the
//! object's annotations. The [`calls`] module infers calls between workloads from the addresses in their configuration.
//!
//! # What each object becomes
//!
//! - Any Service: a name for the pods of all Deployments and StatefulSets that it selects.
//! - A LoadBalancer Service, Ingress, Gateway API route or TargetGroupBinding: a load balancer, plus a proxy if the
//!   ingress runs in pods.
//! - Their annotations: target type, zones, health checks, cross-zone load balancing, deregistration delay, idle
//!   timeout, algorithm, slow start and zonal shift (off unless `zonal_shift.config.enabled` is true).
//! - `externalTrafficPolicy`, `trafficDistribution`: how kube-proxy selects endpoints.
//! - A pod readiness gate, or the namespace label `elbv2.k8s.aws/pod-readiness-gate-inject` (Auto Mode:
//!   `eks.amazonaws.com/pod-readiness-gate-inject`): `readiness_gate`.
//! - preStop sleep, grace period, CPU limit, HTTP and gRPC probes: the corresponding Deployment keys.
//! - A ServiceAccount with `eks.amazonaws.com/role-arn`, or the variables that EKS injects: `credentials`.
//! - A Service address in environment variables, ConfigMaps or arguments: a guessed call.

mod calls;
mod config_maps;
mod entry_points;
mod released_objects;
mod sticky_sessions;
mod webhooks;

use super::addresses::EXTERNAL_NAME_CHAIN_MAX;
use super::buffered_diagnostics::{BufferedDiagnostics, display_name};
use super::field_cursor::FieldCursor;
use super::registry::{Workload, WorkloadKey};
use super::scenario_tables::{BackendIndex, BackendWorkload};
use super::selectors::Labels;
use super::service_selectors::ServiceSelector;
use crate::tables::diagnostics::{Diagnostics, Impact};
use crate::tables::table_builder::Table;
use crate::tables::tree::Line;
use config_maps::ConfigMaps;
pub(super) use entry_points::TrafficControllerInfo;
pub use entry_points::trim_istio_config;
pub(crate) use entry_points::{RouteSummary, RouteTarget};
use sim_eks::objects::DiagnosticKind;
use sim_kernel::{SortedMap, SortedSet};
pub(crate) use sticky_sessions::is_sticky_annotation;

/// A namespace and a name.
type NamespacedName = (String, String);

/// The workloads behind each Service. Services that select no workload are absent.
type ServiceBackends<'a> = SortedMap<&'a NamespacedName, Vec<&'a BackendWorkload>>;

/// The maximum number of entries in a scenario list, such as `services` or `calls`.
const TABLES_PER_LIST_MAX: usize = 10_000;

/// Words in the name of a Service or of its port which show that it exposes metrics. The list is a heuristic.
const METRICS_WORDS: [&str; 5] = ["metrics", "exporter", "prom", "telemetry", "monitoring"];

/// The Services and related objects imported so far.
#[derive(Debug, Default)]
pub(super) struct TrafficImporter {
    services: SortedMap<NamespacedName, Service>,
    pub entry_points: entry_points::EntryPoints,
    config_maps: ConfigMaps,
    sticky_objects: sticky_sessions::StickyObjects,
    /// The labels of the Namespace objects.
    namespace_labels: SortedMap<String, Labels>,
    /// The admission webhooks, by the kind and name of their MutatingWebhookConfiguration or
    /// ValidatingWebhookConfiguration. Mutating webhooks therefore sort first.
    webhooks: SortedMap<NamespacedName, Vec<webhooks::Webhook>>,
    pub released_objects: released_objects::ReleasedObjects,
    /// The ServiceAccounts that have an IAM role.
    irsa_service_accounts: SortedMap<NamespacedName, Line>,
}

#[derive(Debug)]
struct Service {
    line: Line,
    selector: ServiceSelector,
    /// Whether the Service has a selector, but only of labels that controllers add.
    has_only_generated_labels: bool,
    /// Whether the Service only exposes metrics.
    is_for_metrics: bool,
    /// Whether `internalTrafficPolicy` is `Local`, so that a client only reaches the pod on its own node.
    is_node_local: bool,
    /// Maps each Service port to its `targetPort`, which is a number or the name of a container port.
    target_ports: SortedMap<u64, String>,
    traffic_distribution: Option<String>,
    is_grpc: bool,
    /// The line of `clusterIP: None`.
    headless_line: Option<Line>,
    /// The Service to which its `externalName` points, if that is in the cluster.
    alias_of: Option<NamespacedName>,
    waypoint_labels: Labels,
}

/// The routes of the input, and the Services that have simulated pods.
#[derive(Debug, Default)]
pub(crate) struct Routes {
    pub all: Vec<RouteSummary>,
    pub simulated_services: SortedSet<NamespacedName>,
}

/// The kinds that the traffic importer reads, with their API groups.
const KINDS: [(&str, &[&str]); 6] = [
    ("Namespace", &[""]),
    ("ServiceAccount", &[""]),
    ("Service", &[""]),
    ("ConfigMap", &[""]),
    ("MutatingWebhookConfiguration", &["admissionregistration.k8s.io"]),
    ("ValidatingWebhookConfiguration", &["admissionregistration.k8s.io"]),
];

/// The traffic settings to write to a scenario, such as its Services, load balancers and calls.
pub(super) struct TrafficTables {
    pub scenario_lists: Vec<(&'static str, Vec<Table>)>,
    /// The value of the scenario key `sidecar` for each workload that has a sidecar proxy, by workload index.
    pub sidecars: SortedMap<usize, String>,
    /// The indices of the workloads that are ingress or gateway proxies, such as ingress-nginx.
    pub proxy_workloads: SortedSet<usize>,
    /// The indices of the StatefulSets whose clients all use the same pod.
    pub single_pod_workloads: Vec<usize>,
    pub routes: Routes,
}

impl TrafficImporter {
    /// Imports an object that is relevant only to traffic, such as a Service or an Ingress. Returns false for any other
    /// object.
    pub fn import(&mut self, kind: &str, object: FieldCursor<'_>, diagnostics: &mut Diagnostics) -> bool {
        if kind.is_empty() {
            return self.entry_points.import_aws_response(object);
        }
        let is_known = super::matches_kind_and_group(&KINDS, kind, object);
        if is_known && kind.ends_with("WebhookConfiguration") {
            if kind.starts_with("Mutating") {
                self.entry_points.import_webhooks(object);
            }
            let name = object.text("metadata.name").unwrap_or_default();
            self.webhooks.insert((kind.to_owned(), name.to_owned()), webhooks::read(kind, name, object));
            return true;
        }
        let namespace = object.text("metadata.namespace").filter(|name| !name.is_empty()).unwrap_or("default");
        let Some(name) = object.text("metadata.name").filter(|name| is_valid_name(name) && is_valid_name(namespace))
        else {
            return false;
        };
        let name = (namespace.to_owned(), name.to_owned());
        self.sticky_objects.record(kind, &name, object.node);
        let entry = |path: &str, key: &str| object.at(path)?.get(key);
        match kind {
            _ if !is_known => return self.entry_points.import(kind, &name, object),
            "Service" => {
                self.entry_points.import_service(&name, object, diagnostics);
                self.services.insert(name.clone(), Service::read(object, &name, diagnostics));
            }
            "ConfigMap" => self.config_maps.import(name, object),
            "ServiceAccount" => match entry("metadata.annotations", "eks.amazonaws.com/role-arn") {
                Some(role) => _ = self.irsa_service_accounts.insert(name, role.line()),
                None => return false,
            },
            _ => self.namespace_labels.entry(name.1).or_default().extend(object.string_map("metadata.labels")),
        }
        true
    }

    /// Marks a workload as using IRSA if its ServiceAccount has an IAM role.
    pub fn apply_irsa_credentials(&self, key: &WorkloadKey, workload: &mut Workload) {
        let role = self
            .irsa_service_accounts
            .get(&(key.namespace.clone(), workload.pod.traffic_settings.service_account.clone()));
        if let Some(line) = role.filter(|_| !workload.pod.scenario_table.has("credentials")) {
            workload.pod.scenario_table.set_text("credentials", *line, "irsa");
        }
    }

    /// Returns the selectors of the Services through which clients reach any one pod. A Service that is headless,
    /// node-local or only for metrics leads to each pod separately, unless an entry point leads to that Service.
    pub fn services_with_clients(&self) -> Vec<&ServiceSelector> {
        let public = self.public_services();
        let has_clients = |(name, service): &(&NamespacedName, &Service)| {
            public.contains(*name)
                || service.headless_line.is_none() && !service.is_node_local && !service.is_for_metrics
        };
        self.services.iter().filter(has_clients).map(|(_, service)| &service.selector).collect()
    }

    /// Returns the selectors of the Services whose clients are kept on one pod.
    pub fn sticky_services(&self) -> Vec<&ServiceSelector> {
        let names = self.sticky_objects.services(&self.routes());
        names.iter().filter_map(|name| Some(&self.services.get(name)?.selector)).collect()
    }

    fn public_services(&self) -> SortedSet<NamespacedName> {
        let node_ports = self.entry_points.node_port_services(self).map(|(name, _)| name.clone());
        self.routed_services().into_iter().chain(node_ports).collect()
    }

    /// Returns all routes. One that names an ExternalName Service leads to that Service's target too.
    pub fn routes(&self) -> Vec<RouteSummary> {
        let mut routes: Vec<RouteSummary> = self.entry_points.routes().collect();
        for route in &mut routes {
            let is_alias = |name: &NamespacedName| self.services.get(name).is_some_and(|it| it.alias_of.is_some());
            let target = |end: &NamespacedName| match is_alias(end) {
                true => RouteTarget::Unknown("ExternalName Services that end in no pods".to_owned()),
                false => RouteTarget::Service(end.clone(), None),
            };
            let aliases = route.services().filter(|name| is_alias(name));
            let followed: Vec<_> = aliases.map(|name| target(self.follow_alias(name))).collect();
            route.targets.extend(followed);
        }
        routes
    }

    /// Returns the Services that a load balancer, Ingress or route leads to.
    fn routed_services(&self) -> SortedSet<NamespacedName> {
        self.routes().iter().filter(|route| route.is_entry_point).flat_map(RouteSummary::services).cloned().collect()
    }

    /// Returns the Service for which an ExternalName Service stands, and any other Service unchanged.
    fn follow_alias<'a>(&'a self, name: &'a NamespacedName) -> &'a NamespacedName {
        let chain = std::iter::successors(Some(name), |name| self.services.get(*name)?.alias_of.as_ref());
        chain.take(EXTERNAL_NAME_CHAIN_MAX + 1).last().unwrap_or(name)
    }

    /// Returns the StatefulSets with several replicas whose clients all use the same pod. The clients are the entry
    /// points, or else the Services with a cluster IP. Notes any other Service for one pod as an assumption.
    fn single_pod_workloads(
        &self,
        service_backends: &ServiceBackends<'_>,
        workloads: &[(WorkloadKey, Workload)],
        diagnostics: &mut Diagnostics,
    ) -> Vec<usize> {
        let public = self.public_services();
        let mut by_workload: SortedMap<usize, Vec<(bool, &Service)>> = SortedMap::new();
        for (name, backends) in service_backends {
            let (is_public, service) = (public.contains(*name), &self.services[*name]);
            let replicated = backends.iter().filter(|backend| workloads[backend.index].1.replicas > Some(1));
            for backend in replicated.filter(|_| is_public || service.headless_line.is_none()) {
                by_workload.entry(backend.index).or_default().push((is_public, service));
            }
        }
        let mut single = Vec::new();
        for (index, mut services) in by_workload {
            let has_entry_point = services.iter().any(|(is_public, _)| *is_public);
            services.retain(|(is_public, _)| *is_public == has_entry_point);
            let Some((_, first)) = services.iter().find(|(_, it)| it.selector.ordinal.is_some()) else { continue };
            let is_single = services.iter().all(|(_, other)| other.selector.ordinal == first.selector.ordinal);
            let text = match is_single {
                true => "its Service selects one pod, so it is down while that pod is, unless its software is known",
                false => "a Service selects one of its pods, but is assumed to work while the StatefulSet does",
            };
            let mut remarks = BufferedDiagnostics::new(workloads[index].0.display_name());
            remarks.warn(DiagnosticKind::CommonWeakness, first.line, text);
            remarks.flush_to(diagnostics);
            single.extend(is_single.then_some(index));
        }
        single
    }

    /// Builds the scenario tables for Services, load balancers, proxies, routes, mesh policies and calls.
    pub fn build_tables(
        &self,
        workloads: &[(WorkloadKey, Workload)],
        all: &BackendIndex,
        diagnostics: &mut Diagnostics,
    ) -> TrafficTables {
        let service_backends = self
            .services
            .iter()
            .filter_map(|(name, service)| Some((name, service.selected_workloads(name, all, diagnostics)?)));
        let service_backends: ServiceBackends<'_> = service_backends.collect();
        let services = self.service_tables(&service_backends);
        let cluster =
            entry_points::Cluster { traffic: self, service_backends: &service_backends, workloads, backend_index: all };
        let mut tables = self.entry_points.build_tables(&cluster, diagnostics);
        tables.single_pod_workloads = self.single_pod_workloads(&service_backends, workloads, diagnostics);
        let mut calls = calls::inferred_call_tables(
            self,
            &service_backends,
            (workloads, all),
            &tables.proxy_workloads,
            diagnostics,
        );
        for line in self.services.values().filter_map(|service| service.headless_line) {
            diagnostics.add_unmodelled("Service.spec.clusterIP: None", line);
        }
        tables
            .scenario_lists
            .iter_mut()
            .filter(|(list, _)| *list == "calls")
            .for_each(|(_, all)| all.append(&mut calls));
        tables.scenario_lists.push(("services", services));
        let simulated_services = service_backends.keys().map(|name| (*name).clone()).collect();
        tables.routes = Routes { all: self.routes(), simulated_services };
        for (list, tables) in &mut tables.scenario_lists {
            for table in tables.drain(tables.len().min(TABLES_PER_LIST_MAX)..) {
                diagnostics.add_unmodelled_with_impact(
                    Impact::Gap,
                    format!("{list} beyond the first {TABLES_PER_LIST_MAX}"),
                    table.line(),
                );
            }
            *tables = tables.drain(..).map(|table| table.normalize_for_list(list).0).collect();
        }
        tables
    }

    /// Returns the entries of the scenario's `services` list.
    ///
    /// A scenario gives each workload a default Service with the workload's name, so an imported Service that equals
    /// this default is left out. It is kept if the workload also shares a Service with other workloads, or would not
    /// count as a service without it.
    fn service_tables(&self, service_backends: &ServiceBackends<'_>) -> Vec<Table> {
        let several = service_backends.iter().filter(|(_, backends)| backends.len() > 1);
        let shared: SortedSet<(&String, &String)> =
            several.flat_map(|(name, backends)| backends.iter().map(|backend| (&name.0, &backend.name))).collect();
        let table = |(name, backends): (&&NamespacedName, &Vec<&BackendWorkload>)| {
            self.services[*name].to_table(name, backends, shared.contains(&(&name.0, &name.1)))
        };
        service_backends.iter().filter_map(table).collect()
    }
}

fn is_valid_name(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|letter| letter.is_ascii_alphanumeric() || "-._".contains(letter))
}

fn qualified_name((namespace, name): &NamespacedName) -> String {
    format!("{namespace}/{name}")
}

/// Returns a name that is unique within `scope`, and adds it to `taken`. If `name` is already taken, a number is
/// appended, as in `web-2`.
fn reserve_unique_name(name: &str, scope: &str, taken: &mut SortedSet<NamespacedName>) -> String {
    let mut names = std::iter::once(name.to_owned()).chain((2..).map(|number| format!("{name}-{number}")));
    names.find(|name| taken.insert((scope.to_owned(), name.clone()))).expect("the numbered candidates are unbounded")
}

/// Returns the Service that a name such as `web.shop.svc.cluster.local` stands for.
fn service_of_full_name(host: &str) -> Option<NamespacedName> {
    match host.split('.').collect::<Vec<_>>()[..] {
        [name, namespace, "svc", ..] => Some((namespace.to_owned(), name.to_owned())),
        _ => None,
    }
}

fn names_metrics(name: &str) -> bool {
    name.split('-').any(|word| METRICS_WORDS.contains(&word))
}

fn read_port_and_target_port(port: FieldCursor<'_>) -> Option<(u64, String)> {
    Some((port.count("port")?, port.get("targetPort")?.node.text()?.to_owned()))
}

impl Service {
    fn read(object: FieldCursor<'_>, (namespace, name): &NamespacedName, diagnostics: &mut Diagnostics) -> Service {
        let mut remarks = BufferedDiagnostics::new(display_name("Service", namespace, name));
        let headless_line =
            object.at("spec.clusterIP").filter(|ip| ip.node.text() == Some("None")).map(FieldCursor::line);
        for (path, value, impact) in [
            ("spec.sessionAffinity", "ClientIP", Impact::Warn),
            ("spec.internalTrafficPolicy", "Local", Impact::Warn),
            ("spec.publishNotReadyAddresses", "true", Impact::Gap),
        ] {
            if let Some(part) = object.at(path).filter(|part| part.node.text() == Some(value)) {
                // On a headless Service, these fields only affect how the pods find each other.
                let impact = if headless_line.is_some() { Impact::Note } else { impact };
                remarks.add_unmodelled_with_impact(impact, format!("Service.{path}: {value}"), part.line());
            }
        }
        let mut annotations = object.at("metadata.annotations").into_iter().flat_map(FieldCursor::entries);
        if let Some((_, hint)) = annotations.find(|(key, _)| key.starts_with("service.kubernetes.io/topology-")) {
            remarks.add_unmodelled_with_impact(Impact::Warn, "Service with topology-aware hints", hint.line());
        }
        let is_known = |word: &&str| ["PreferClose", "PreferSameZone", "PreferSameNode"].contains(word);
        let protocol =
            object.items("spec.ports").next().and_then(|port| port.text("appProtocol").or(port.text("name")));
        let declared = object.string_map("spec.selector");
        let selector = ServiceSelector::new(namespace, &declared);
        let ports: Vec<&str> = object.items("spec.ports").map(|port| port.text("name").unwrap_or_default()).collect();
        let service = Service {
            line: object.line(),
            headless_line,
            alias_of: object.text("spec.externalName").and_then(service_of_full_name),
            waypoint_labels: entry_points::waypoint_labels(object.string_map("metadata.labels")),
            has_only_generated_labels: selector.is_empty() && !declared.is_empty(),
            selector,
            is_for_metrics: name.rsplit('-').next().is_some_and(names_metrics)
                || !ports.is_empty() && ports.into_iter().all(names_metrics),
            is_node_local: object.text("spec.internalTrafficPolicy") == Some("Local"),
            target_ports: object.items("spec.ports").filter_map(read_port_and_target_port).collect(),
            traffic_distribution: object.text("spec.trafficDistribution").filter(is_known).map(str::to_owned),
            is_grpc: protocol.is_some_and(|protocol| protocol.starts_with("grpc") || protocol.ends_with("h2c")),
        };
        remarks.flush_to(diagnostics);
        service
    }

    /// Returns the workloads that the Service selects, if any.
    fn selected_workloads<'h>(
        &self,
        name: &NamespacedName,
        all: &'h BackendIndex,
        diagnostics: &mut Diagnostics,
    ) -> Option<Vec<&'h BackendWorkload>> {
        if self.has_only_generated_labels {
            let mut remarks = BufferedDiagnostics::new(display_name("Service", &name.0, &name.1));
            remarks.warn(
                DiagnosticKind::Assumption,
                self.line,
                "its selector has only labels that controllers add, so its workload is unknown",
            );
            remarks.flush_to(diagnostics);
        }
        let selected = all.matching_selector(&self.selector);
        if selected.is_empty() {
            diagnostics.add_unmodelled("Service without a Deployment or StatefulSet in the input", self.line);
            return None;
        }
        Some(selected)
    }

    /// Converts the Service to an entry of the scenario's `services` list.
    ///
    /// Returns `None` if no entry is needed. That is the case if the Service selects one workload, has that workload's
    /// name and sets no `trafficDistribution`, because a scenario creates such a Service by default. `is_shared` forces
    /// an entry: it means that the workload also shares a Service with other workloads.
    fn to_table(
        &self,
        (namespace, name): &NamespacedName,
        backends: &[&BackendWorkload],
        is_shared: bool,
    ) -> Option<Table> {
        let (line, mut table) = (self.line, Table::new(self.line));
        table.set_text("name", line, name).set_text("namespace", line, namespace);
        let is_plain = self.traffic_distribution.is_none() && !is_shared;
        match backends {
            [only] if only.name == *name && is_plain && !only.needs_listed_service => return None,
            [only] => table.set_text("deployment", line, &only.name),
            _ => table.set_text_map("selector", line, self.selector.template_labels.clone()),
        };
        if let Some(distribution) = &self.traffic_distribution {
            table.set_text("traffic_distribution", line, distribution);
        }
        Some(table)
    }
}
