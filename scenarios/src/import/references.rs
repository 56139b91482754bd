//! Finds the references between the objects of an input, and checks whether each of them works.
//!
//! The other importers drop unresolved references, because a scenario cannot express them. This module keeps these
//! references, so that `ekssim check` and `ekssim run` can warn about them and `ekssim diff` can compare them.
//!
//! [`declarations`] reads what each object needs and provides, [`components`] knows the controllers and add-ons,
//! [`services`] follows a Service to its pods, and [`reporting`] turns broken references into warnings.

mod components;
mod declarations;
mod reporting;
mod services;

use super::cluster::DependencyCandidates;
use super::terraform::text_in;
use super::workloads::{PodSet, WorkloadAddress};
use crate::object_references::{Problem, Reference, ReferenceKind, References};
use crate::scenario::table_builder::Table;
use crate::scenario::tree::Line;
use crate::yaml::{Node, parse_fragment};
use components::Component;
pub(super) use declarations::is_cluster_scoped;
use declarations::{Declaration, Need, ObjectName};
pub(super) use reporting::warn_of_broken_references;
use services::Services;
use sim_kernel::Digest;
use sim_kernel::internal::{SortedMap, SortedSet};
use std::path::Path;

/// An index of the objects read so far, with the objects and software that each one needs or provides.
#[derive(Debug, Default)]
pub(super) struct ReferenceIndex {
    declarations: SortedMap<ObjectName, Declaration>,
    /// The names of add-ons and Helm charts.
    software: SortedSet<String>,
    eksctl_service_accounts: Vec<ObjectName>,
    terraform_references: Vec<Reference>,
    has_unknown_routes: bool,
    /// The ARNs of the target groups that a TargetGroupBinding fills.
    bound_target_groups: SortedSet<String>,
}

impl ReferenceIndex {
    /// Records a Kubernetes object or an AWS CLI response. A later definition replaces an earlier one. No field is
    /// marked as read.
    pub fn record_object(&mut self, file: u32, object: &Node) {
        self.software.extend(components::software_in_aws_response(object));
        self.declarations.extend(Declaration::read(file, object));
        self.bound_target_groups.extend(text_in(object, &["spec", "targetGroupARN"]).map(str::to_owned));
    }

    pub fn record_terraform(&mut self, references: Vec<Reference>, has_unknown_routes: bool) {
        (self.terraform_references, self.has_unknown_routes) = (references, has_unknown_routes);
    }

    /// Records the add-ons and ServiceAccounts of an eksctl file. Syntax errors are left to the `eksctl` module.
    pub fn record_eksctl_file(&mut self, text: &str) {
        for root in parse_fragment(Path::new(""), text, 0).map(|read| read.roots).unwrap_or_default() {
            self.software.extend(components::software_in_eksctl_file(&root));
            self.eksctl_service_accounts.extend(declarations::eksctl_service_accounts(&root));
        }
    }

    pub fn record_helm_chart(&mut self, chart: &str) {
        self.software.insert(components::chart_name(chart).to_owned());
    }

    /// Resolves all references. Also returns an `unknown_entries` table for each workload whose routes are all broken.
    pub fn resolve(&self, pod_sets: &[PodSet], databases: &DependencyCandidates) -> (References, Vec<Table>) {
        let provided = self.declarations.values().flat_map(|declaration| &declaration.provides);
        let installed = self.declarations.values().flat_map(|declaration| &declaration.software);
        let mut resolver = Resolver {
            services: Services::new(&self.declarations, pod_sets),
            objects: self.declarations.keys().chain(provided).chain(&self.eksctl_service_accounts).collect(),
            components: Component::provided_by(installed.chain(&self.software).map(String::as_str)),
            databases: databases.names_by_host(),
            references: References::default(),
            broken_routes: Vec::new(),
        };
        resolver.references.workload_reachability = pod_sets.iter().map(|pods| (pods.display_name(), false)).collect();
        for (source, component) in Component::ALWAYS_NEEDED {
            resolver.add_component(source, Line::default(), component);
        }
        for (name, declaration) in &self.declarations {
            resolver.add_declaration(name, declaration);
        }
        for caller in pod_sets.iter().filter(|pods| pods.has_replicas) {
            caller.addresses.iter().for_each(|address| resolver.add_call(caller, address));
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
    broken_routes: Vec<(&'a ObjectName, Reference)>,
}

impl<'a> Resolver<'a> {
    fn add(&mut self, source: &str, line: Line, kind: ReferenceKind, target: String, problem: Option<Problem>) {
        self.references.all.push(Reference::new(source, line, kind, target, problem));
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
                    self.add(&source, line, ReferenceKind::Object(kind), target.to_string(), problem);
                }
                Need::ConfigMapKey { config_map, key } if self.objects.contains(&config_map) => {
                    let problem = (!self.objects.contains(&key)).then_some(Problem::Missing);
                    self.add(&source, line, ReferenceKind::Object("ConfigMap key"), key.to_string(), problem);
                }
                Need::ConfigMapKey { .. } => {}
                Need::Internal { field, problem } => {
                    self.add(&source, line, ReferenceKind::Internal, format!("{field} of {source}"), *problem);
                }
                Need::Component(component) => self.add_component(&source, line, *component),
                Need::Workload(target) => {
                    let target = target.to_string();
                    let exists = self.references.workload_reachability.contains_key(&target);
                    self.add(&source, line, ReferenceKind::Selection, target, (!exists).then_some(Problem::Missing));
                }
                Need::Backend { service, port, is_entry_point } => {
                    self.add_backend(&source, line, service, port.as_deref(), *is_entry_point);
                }
                Need::LoadBalancer => {
                    self.add_backend(&format!("the load balancer of {source}"), line, name, None, true)
                }
            }
        }
        if !declaration.selector.is_empty() {
            self.add_selection(name, line);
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
        self.add(&source, line, ReferenceKind::BackendPort, source.clone(), self.services.port_problem(name, None));
    }

    fn add_backend(&mut self, source: &str, line: Line, service: &'a ObjectName, port: Option<&str>, is_entry: bool) {
        let mut reference =
            Reference::new(source, line, ReferenceKind::Backend, service.to_string(), self.services.problem(service));
        if reference.problem.is_none() {
            self.references.all.push(reference);
            let problem = self.services.port_problem(service, port);
            reference = Reference::new(source, line, ReferenceKind::BackendPort, port_name(service, port), problem);
        }
        let is_broken = reference.problem.is_some_and(|problem| problem != Problem::UndeclaredPort);
        let reached = if is_broken { Vec::new() } else { self.mark_as_reached(service) };
        if is_entry {
            self.references.workloads_by_entry_point.entry(source.to_owned()).or_default().extend(reached);
            self.broken_routes.extend(is_broken.then(|| (service, reference.clone())));
        }
        self.references.all.push(reference);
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
            self.add(&source, address.line, ReferenceKind::CallPort, port_name(&service, port.as_deref()), problem);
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
