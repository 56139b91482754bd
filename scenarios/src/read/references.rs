//! Finds the references between the objects of an input, and checks whether each of them works.
//!
//! The other importers drop unresolved references, because a scenario cannot express them. This module keeps these
//! references, so that `ekssim check` and `ekssim run` can warn about them and `ekssim diff` can compare them.
//!
//! [`declarations`] reads what each object needs and provides, [`components`] knows the controllers and add-ons,
//! [`services`] follows a Service to its pods, [`contradictions`] turns the references that cannot work into defects,
//! with the help of [`listings`], [`validation`] and [`pod_security`], and [`reporting`] warns of the other broken ones.
//! Routes come from the importer of entry points, and [`account`] gives each of their targets a fate.

mod account;
mod components;
mod contradictions;
mod declarations;
mod listings;
mod pod_security;
mod ports;
mod reporting;
mod services;
mod validation;

use super::cluster::DependencyCandidates;
use super::terraform::text_in;
use super::workloads::{PodSet, RouteSummary, RouteTarget, Routes, WorkloadAddress};
use crate::tables::diagnostics::Diagnostics;
use crate::tables::object_references::{Problem, Reference, ReferenceKind, References};
use crate::tables::table_builder::Table;
use crate::tables::tree::Line;
use crate::text::yaml::{Node, parse_fragment};
use components::Component;
use contradictions::Client;
use declarations::{Declaration, Need, ObjectName};
pub(crate) use declarations::{is_cluster_scoped, is_exposed, nodes_at, text_at};
use listings::Listings;
pub(crate) use reporting::warn_of_broken_references;
use services::Services;
use sim_eks::objects::{Defect, Severity};
use sim_kernel::{Digest, SortedMap, SortedSet};
use std::path::Path;

/// An index of the objects read so far, with the objects and software that each one needs or provides.
#[derive(Debug, Default)]
pub(crate) struct ReferenceIndex {
    declarations: SortedMap<ObjectName, Declaration>,
    /// The names of add-ons and Helm charts.
    software: SortedSet<String>,
    eksctl_service_accounts: Vec<ObjectName>,
    terraform_references: Vec<Reference>,
    has_unknown_routes: bool,
    /// The ARNs of the target groups that a TargetGroupBinding fills.
    bound_target_groups: SortedSet<String>,
    listings: Listings,
    /// Whether a webhook or policy may add to the pods' settings.
    has_mutating_admission: bool,
    /// The line of a cluster that is created without the default add-ons.
    bare_cluster: Option<Line>,
    /// Whether a node group is declared, and whether a running node is.
    has_node_groups: bool,
    has_nodes: bool,
}

impl ReferenceIndex {
    /// Records a Kubernetes object or an AWS CLI response. A later definition replaces an earlier one. No field is
    /// marked as read.
    pub fn record_object(&mut self, file: u32, object: &Node) {
        self.software.extend(components::software_in_aws_response(object));
        self.listings.record(object);
        let kind = text_in(object, &["kind"]).unwrap_or_default();
        if text_at(object, "cluster.bootstrapSelfManagedAddons") == Some("false") {
            self.bare_cluster = Some(Line { file, ..Line::from(object.line) });
        }
        self.has_node_groups |= object.peek("nodegroup").is_some();
        self.has_nodes |= kind == "Node";
        self.has_mutating_admission |=
            kind.starts_with("Mutating") || ["Assign", "ClusterPolicy", "Policy"].contains(&kind);
        if let Some((name, mut declaration)) = Declaration::read(file, object) {
            // Several charts may declare one Namespace, whose labels are then merged.
            let earlier = self.declarations.get(&name).and_then(|it| it.enforced_level.clone());
            declaration.enforced_level = declaration.enforced_level.or(earlier);
            declaration.enforced_minor =
                declaration.enforced_minor.or(self.declarations.get(&name).and_then(|it| it.enforced_minor));
            self.declarations.insert(name, declaration);
        }
        self.bound_target_groups.extend(text_in(object, &["spec", "targetGroupARN"]).map(str::to_owned));
    }

    pub fn record_terraform(&mut self, references: Vec<Reference>, has_unknown_routes: bool) {
        (self.terraform_references, self.has_unknown_routes) = (references, has_unknown_routes);
    }

    /// Records the add-ons and ServiceAccounts of an eksctl file. Syntax errors are left to the `eksctl` module.
    pub fn record_eksctl_file(&mut self, text: &str) {
        for root in parse_fragment(Path::new(""), text, 0).map(|read| read.roots).unwrap_or_default() {
            self.software.extend(components::software_in_eksctl_file(&root));
            if components::has_no_default_add_ons(&root) {
                self.bare_cluster = Some(Line::default());
            }
            self.has_node_groups |= ["nodeGroups", "managedNodeGroups"].iter().any(|it| root.peek(it).is_some());
            self.eksctl_service_accounts.extend(declarations::eksctl_service_accounts(&root));
        }
    }

    /// Returns whether anything installs metrics-server, if an eksctl file leaves it out and no dump shows the cluster.
    /// Input that was not read leaves that open.
    pub fn has_metrics_server(&self, diagnostics: &Diagnostics) -> Option<bool> {
        self.bare_cluster.filter(|line| *line == Line::default() && !self.has_nodes)?;
        let installed = self.declarations.values().flat_map(|declaration| &declaration.software);
        let components = Component::provided_by(installed.chain(&self.software).map(String::as_str));
        let is_installed = components.contains(&Component::MetricsServer);
        (is_installed || components::is_all_read(diagnostics)).then_some(is_installed)
    }

    pub fn record_helm_chart(&mut self, chart: &str) {
        self.software.insert(components::chart_name(chart).to_owned());
    }

    /// Resolves all references. Also returns an `unknown_entries` table for each workload whose routes are all broken.
    pub fn resolve(
        &self,
        (pod_sets, routes): (&[PodSet], &Routes),
        databases: &DependencyCandidates,
        diagnostics: &mut Diagnostics,
    ) -> (References, Vec<Table>) {
        let provided = self.declarations.values().flat_map(|declaration| &declaration.provides);
        let installed = self.declarations.values().flat_map(|declaration| &declaration.software);
        let mut resolver = Resolver {
            services: Services::new(&self.declarations, pod_sets),
            objects: self.declarations.keys().chain(provided).chain(&self.eksctl_service_accounts).collect(),
            components: Component::provided_by(installed.chain(&self.software).map(String::as_str)),
            databases: databases.names_by_host(),
            references: References::default(),
            broken_routes: Vec::new(),
            index: self,
            defects: Vec::new(),
        };
        resolver.references.workload_reachability = pod_sets.iter().map(|pods| (pods.display_name(), false)).collect();
        for (source, component) in Component::ALWAYS_NEEDED {
            resolver.add_component(source, Line::default(), component);
        }
        if let Some(line) = self.bare_cluster.filter(|_| !self.has_nodes) {
            components::report_missing(&resolver.components, self.has_node_groups, line, diagnostics);
        }
        for (name, declaration) in &self.declarations {
            resolver.add_declaration(name, declaration);
            contradictions::report_rejections(name, self, diagnostics);
        }
        // No file declares the Service that a Gateway's controller creates.
        let is_generated = |it: &&RouteSummary| {
            it.kind == "Service" && !self.declarations.contains_key(&ObjectName::new("Service", &it.name.0, &it.name.1))
        };
        for route in routes.all.iter().filter(|it| !is_generated(it)) {
            resolver.add_route(route);
            account::add_route(route, routes, &resolver, diagnostics);
        }
        for caller in pod_sets.iter().filter(|pods| pods.has_replicas) {
            caller.addresses.iter().for_each(|address| resolver.add_call(caller, address));
            account::add_misplaced_callees(caller, self, diagnostics);
        }
        resolver.references.has_unknown_routes = self.has_unknown_routes;
        for reference in &self.terraform_references {
            let is_bound =
                reference.kind == ReferenceKind::Targets && self.bound_target_groups.contains(&reference.key);
            resolver
                .references
                .all
                .push(Reference { problem: reference.problem.filter(|_| !is_bound), ..reference.clone() });
        }
        let used: SortedSet<&String> = resolver
            .defects
            .iter()
            .filter(|(_, it)| it.severity == Severity::Missed)
            .map(|(_, it)| &it.object)
            .collect();
        for (line, defect) in
            resolver.defects.iter().filter(|(_, it)| it.severity == Severity::Missed || !used.contains(&&it.object))
        {
            diagnostics.add_defect(*line, defect.clone());
        }
        let entries = reporting::broken_entry_tables(&resolver.broken_routes, &resolver.services, &resolver.references);
        (resolver.references, entries)
    }
}

struct Resolver<'a> {
    services: Services<'a>,
    objects: SortedSet<&'a ObjectName>,
    components: SortedSet<Component>,
    databases: SortedMap<&'a str, String>,
    references: References,
    /// The broken references of entry points, each with the Service that it names.
    broken_routes: Vec<(ObjectName, Reference)>,
    index: &'a ReferenceIndex,
    defects: Vec<(Line, Defect)>,
}

impl<'a> Resolver<'a> {
    fn add(&mut self, source: &str, line: Line, kind: ReferenceKind, target: String, problem: Option<Problem>) {
        self.references.all.push(Reference::new(source, line, kind, target, problem));
    }

    /// Adds a reference to a Service or one of its ports.
    fn add_to_service(&mut self, mut reference: Reference, target: (&ObjectName, Option<&str>), client: Client) {
        if let Some(problem) = reference.problem
            && let Some(severity) = contradictions::of_backend(problem, target, client, self.index)
        {
            reference.is_contradiction = true;
            let service = self.index.declarations.get(target.0).filter(|_| problem != Problem::NoSuchPort);
            let defect = contradictions::to_defect(&reference, problem, target.0, severity);
            self.defects.push((service.map_or(reference.line, |it| it.line), defect));
        }
        self.references.all.push(reference);
    }

    /// Adds a reference of the workload or other object `name`.
    fn add_need(
        &mut self,
        name: &ObjectName,
        line: Line,
        kind: ReferenceKind,
        target: String,
        problem: Option<Problem>,
    ) {
        let mut reference = Reference::new(&name.to_string(), line, kind, target, problem);
        if let Some(problem) =
            problem.filter(|_| contradictions::stops_pods(&reference, name, self.index, &self.services))
        {
            reference.is_contradiction = true;
            // A Job is no service, so it is only named, as it is when a dump shows that it fails.
            let severity = if name.kind.ends_with("Job") { Severity::Named } else { Severity::Missed };
            self.defects.push((line, contradictions::to_defect(&reference, problem, name, severity)));
        }
        self.references.all.push(reference);
    }

    fn add_component(&mut self, source: &str, line: Line, component: Component) {
        let problem = (!self.components.contains(&component)).then_some(Problem::NotInInput);
        self.add(source, line, ReferenceKind::Component, component.name().to_owned(), problem);
    }

    fn add_declaration(&mut self, name: &'a ObjectName, declaration: &'a Declaration) {
        let (source, line) = (name.to_string(), declaration.line);
        for need in &declaration.needs {
            match need {
                Need::Object(kind, target) => {
                    let problem = (!self.objects.contains(&target)).then_some(Problem::NotInInput);
                    self.add_need(name, line, ReferenceKind::Object(kind), target.to_string(), problem);
                }
                Need::ConfigMapKey { config_map, key } if self.objects.contains(&config_map) => {
                    // A controller may fill an empty ConfigMap.
                    let is_filled = self.index.declarations.get(config_map).is_some_and(|it| !it.provides.is_empty());
                    let absence = if is_filled { Problem::Missing } else { Problem::NotInInput };
                    let problem = (!self.objects.contains(&key)).then_some(absence);
                    self.add_need(name, line, ReferenceKind::Object("ConfigMap key"), key.to_string(), problem);
                }
                Need::ConfigMapKey { .. } => {}
                Need::Internal { field, problem } => {
                    self.add_need(name, line, ReferenceKind::Internal, format!("{field} of {source}"), *problem);
                }
                Need::Component(component) => self.add_component(&source, line, *component),
                Need::Workload(target) => {
                    let target = target.to_string();
                    let exists = self.references.workload_reachability.contains_key(&target);
                    self.add(&source, line, ReferenceKind::Selection, target, (!exists).then_some(Problem::Missing));
                }
                Need::Backend { service, port } => {
                    self.add_backend(&source, line, service, port.as_deref(), Client::Internal)
                }
            }
        }
        if !declaration.selector.is_empty() {
            self.references.exposed_services.extend(declaration.is_exposed.then_some(source));
            self.add_selection(name, line);
        }
    }

    fn add_route(&mut self, route: &RouteSummary) {
        let (source, line) = (account::name_of(route), route.line);
        for (namespace, name) in &route.gateways {
            let gateway = ObjectName::new("Gateway", namespace, name);
            let problem = (!self.objects.contains(&&gateway)).then_some(Problem::NotInInput);
            self.add(&source, line, ReferenceKind::Object("Gateway"), gateway.to_string(), problem);
        }
        for target in &route.targets {
            if let RouteTarget::Service((namespace, name), port) = target
                && !account::is_outside_host(name)
            {
                self.add_backend(
                    &source,
                    line,
                    &ObjectName::new("Service", namespace, name),
                    port.as_deref(),
                    Client::of(route),
                );
            }
        }
    }

    /// Adds a reference from a Service, PodDisruptionBudget or Gateway to each workload that it selects.
    fn add_selection(&mut self, name: &ObjectName, line: Line) {
        let source = name.to_string();
        self.references.selecting_services.extend((name.kind == "Service").then(|| source.clone()));
        let selected = self.services.selected_by(name);
        if selected.is_empty() {
            return self.add(&source, line, ReferenceKind::Selection, source.clone(), Some(Problem::NoPods));
        }
        selected.iter().for_each(|pods| self.add(&source, line, ReferenceKind::Selection, pods.display_name(), None));
        let problem = self.services.port_problem(name, None);
        let reference = Reference::new(&source, line, ReferenceKind::BackendPort, source.clone(), problem);
        self.add_to_service(reference, (name, None), Client::Unknown);
    }

    fn add_backend(&mut self, source: &str, line: Line, service: &ObjectName, port: Option<&str>, client: Client) {
        let mut reference =
            Reference::new(source, line, ReferenceKind::Backend, service.to_string(), self.services.problem(service));
        if reference.problem.is_none() {
            self.references.all.push(reference);
            let problem = self.services.port_problem(service, port);
            reference = Reference::new(source, line, ReferenceKind::BackendPort, port_name(service, port), problem);
        }
        let is_broken = reference.problem.is_some_and(|problem| problem != Problem::UndeclaredPort);
        let reached = if is_broken { Vec::new() } else { self.mark_as_reached(service) };
        if client != Client::Internal {
            self.references.workloads_by_entry_point.entry(source.to_owned()).or_default().extend(reached);
            self.broken_routes.extend(is_broken.then(|| (service.clone(), reference.clone())));
        }
        self.add_to_service(reference, (service, port), client);
    }

    /// Marks the workloads behind a Service as reachable, and returns their display names.
    fn mark_as_reached(&mut self, service: &ObjectName) -> Vec<String> {
        let names: Vec<String> = self.services.selected_by(service).iter().map(|pods| pods.display_name()).collect();
        self.references.workload_reachability.extend(names.iter().map(|name| (name.clone(), true)));
        names
    }

    fn add_call(&mut self, caller: &PodSet, address: &WorkloadAddress) {
        let source = caller.display_name();
        let call = |host: &str, target, problem| Reference {
            key: format!("{:?}", Digest::of_bytes(format!("{}/{host}", caller.namespace).as_bytes())),
            ..Reference::new(&source, address.line, ReferenceKind::Call, target, problem)
        };
        if let Some((host, (namespace, name))) = &address.external_name_service {
            self.references.all.push(call(host, ObjectName::new("Service", namespace, name).to_string(), None));
        }
        let Some((namespace, name)) = &address.service else {
            let (target, problem) = match self.databases.get(address.host.as_str()) {
                Some(database) => (database.clone(), None),
                None => {
                    let (target, problem) = self.describe_unknown_host(caller, address);
                    (target, Some(problem))
                }
            };
            return self.references.all.push(call(&address.host, target, problem));
        };
        let service = ObjectName::new("Service", namespace, name);
        let problem = self.services.problem(&service);
        self.references.all.push(call(&address.host, service.to_string(), problem));
        if problem.is_some() || self.services.selected_by(&service).iter().any(|pods| std::ptr::eq(*pods, caller)) {
            return;
        }
        self.mark_as_reached(&service);
        // Skip the port check for a headless Service, whose clients connect directly to the pods on any port.
        if !address.is_headless {
            let port = address.port.map(|port| port.to_string());
            let problem = self.services.port_problem(&service, port.as_deref());
            let target = port_name(&service, port.as_deref());
            let reference = Reference::new(&source, address.line, ReferenceKind::CallPort, target, problem);
            self.add_to_service(reference, (&service, port.as_deref()), Client::Internal);
        }
    }

    /// Returns a display name for an unknown host, and a `Problem` that says whether the input should have a Service
    /// for the host. A value without a port or scheme may not be a host at all, as in `CACHE_BACKEND=memory`. The value
    /// may also be a secret, so the display name includes it only if a workload has the same name.
    fn describe_unknown_host(&self, caller: &PodSet, address: &WorkloadAddress) -> (String, Problem) {
        let unnamed = |problem| (format!("the host of a new address in {}", caller.display_name()), problem);
        let mut labels = address.host.split('.');
        let (name, namespace) = (labels.next().unwrap_or_default(), labels.next().unwrap_or(&caller.namespace));
        let is_service_name = labels.next().is_none_or(|label| label == "svc") && address.host != "localhost";
        if !is_service_name || address.port.is_none() {
            return unnamed(Problem::NotInInput);
        }
        let is_named = |pods: &PodSet| pods.name == name && pods.namespace == namespace && !std::ptr::eq(pods, caller);
        match self.services.problem_if_missing_from(namespace) {
            Problem::Missing if self.services.pod_sets.iter().any(is_named) => {
                (ObjectName::new("Service", namespace, name).to_string(), Problem::NoService)
            }
            problem => unnamed(problem),
        }
    }
}

fn port_name(service: &ObjectName, port: Option<&str>) -> String {
    port.map_or_else(|| service.to_string(), |port| format!("port {port} of {service}"))
}
