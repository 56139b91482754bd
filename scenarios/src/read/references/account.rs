//! Gives each target of a public route its fate. A target is simulated only if the model has its pods. Every other one is
//! harmless for a known reason, or a defect.
//!
//! A redirect, a fixed response and a route to a workload with 0 replicas are harmless. Routes with one name, no
//! namespace and different hosts are unresolved, because they belong to several environments. A Gateway or proxy
//! without routes is only named if others have some.

use super::contradictions::{self, Client};
use super::declarations::ObjectName;
use super::{ReferenceIndex, Resolver, RouteSummary, RouteTarget, Routes};
use crate::read::workloads::PodSet;
use crate::tables::account::Fate;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::object_references::Problem;
use sim_eks::objects::{Defect, DefectKind, Severity};

/// The fate of one target.
enum Outcome {
    Simulated,
    /// The reason is a clause.
    Harmless(&'static str),
    /// The target is in the input, and another defect says that it cannot work.
    Contradiction(Problem),
    /// The text follows the target's name.
    Outside(&'static str),
    /// The text follows the target's name, and says which input would resolve it.
    Unresolved(String),
}

/// Returns the name of a route in references, such as `Ingress shop/web`.
pub(super) fn name_of(route: &RouteSummary) -> String {
    let name = ObjectName::new(&route.kind, &route.name.0, &route.name.1);
    if route.kind == "Service" { format!("the load balancer of {name}") } else { name.to_string() }
}

/// Returns whether the name of a route's Service stands for a host outside the cluster. No Service has a dot in its name.
pub(super) fn is_outside_host(name: &str) -> bool {
    name.contains('.')
}

pub(super) fn add_route(route: &RouteSummary, routes: &Routes, resolver: &Resolver<'_>, diagnostics: &mut Diagnostics) {
    let (source, line) = (name_of(route), route.line);
    if !route.is_entry_point {
        return;
    } else if route.targets.is_empty() {
        return diagnostics.account.add(source, line, Fate::Harmless, "it sends no requests to a backend");
    }
    for target in &route.targets {
        let mut object = format!("{}/{}", route.name.0, route.name.1);
        let (name, outcome) = match target {
            RouteTarget::Outside(name) => (name.clone(), Outcome::Outside(", outside the cluster")),
            RouteTarget::Unknown(name) => (name.clone(), Outcome::Unresolved(String::new())),
            RouteTarget::Service((_, host), _) if is_outside_host(host) => {
                (crate::text::yaml::truncate_for_message(host), Outcome::Outside(", outside the cluster"))
            }
            RouteTarget::Service(name, port) => {
                let service = ObjectName::new("Service", &name.0, &name.1);
                object = service.short_name();
                let is_simulated = routes.simulated_services.contains(name);
                (service.to_string(), of_service(&service, port.as_deref(), is_simulated, Client::of(route), resolver))
            }
        };
        let mut defect = |kind, severity, rest: &str| {
            diagnostics
                .add_defect(line, Defect::new(kind, &object, severity, format!("{source} leads to {name}{rest}")));
            (Fate::Unresolved, rest.trim_start_matches(", ").to_owned())
        };
        let (fate, reason) = match outcome {
            Outcome::Simulated => (Fate::Simulated, String::new()),
            Outcome::Harmless(reason) => (Fate::Harmless, reason.to_owned()),
            Outcome::Contradiction(problem) => (Fate::Unresolved, format!("which {}", problem.predicate())),
            Outcome::Outside(rest) => defect(DefectKind::UnknownDependency, Severity::Named, rest),
            Outcome::Unresolved(rest) => defect(DefectKind::Unresolved, Severity::Open, &rest),
        };
        diagnostics.account.add(format!("{source} -> {name}"), line, fate, reason);
    }
}

fn of_service(
    service: &ObjectName,
    port: Option<&str>,
    is_simulated: bool,
    client: Client,
    resolver: &Resolver<'_>,
) -> Outcome {
    let (services, selected) = (&resolver.services, resolver.services.selected_by(service));
    let problem = services.problem(service).or_else(|| services.port_problem(service, port));
    if let Some(problem) =
        problem.filter(|it| contradictions::of_backend(*it, (service, port), client, resolver.index).is_some())
    {
        return Outcome::Contradiction(problem);
    }
    let Some(declaration) = resolver.index.declarations.get(service) else {
        let mut declarations = resolver.index.declarations.iter();
        let remedy = match declarations.find(|(it, _)| it.kind == service.kind && it.name == service.name) {
            Some((_, namesake)) if namesake.lacks_namespace => namespace_remedy(service),
            Some((other, _)) => format!("Add its manifest, or check the namespace of {other}"),
            None => "Add its manifest, or use ekssim snapshot if an operator creates it".to_owned(),
        };
        return Outcome::Unresolved(format!(", which is not in the input. {remedy}"));
    };
    let is_autoscaler = |pods: &&PodSet| pods.kind == "Deployment" && pods.name_in_deployments.is_none();
    match selected.iter().find_map(|pods| pods.owner_with_roles.as_ref()) {
        Some(owner) => Outcome::Unresolved(format!(
            ", whose pods have different roles in {owner}. State which needs which in [[calls]], and accept this"
        )),
        None if problem == Some(Problem::NoReplicas) => Outcome::Harmless("its workloads have 0 replicas"),
        None if is_simulated => Outcome::Simulated,
        None if declaration.is_alias => Outcome::Harmless("it is another name for a Service"),
        None if !declaration.has_selector => {
            Outcome::Outside(", whose addresses are not those of pods that it selects")
        }
        None if selected.iter().any(is_autoscaler) => Outcome::Harmless("it leads to the node autoscaler"),
        None if !selected.is_empty() => Outcome::Unresolved(", whose pods are not simulated as a service".to_owned()),
        None => {
            let is_misplaced = |pods: &PodSet| {
                let workload = resolver.index.declarations.get(&ObjectName::new(pods.kind, "default", &pods.name));
                pods.namespace == "default"
                    && workload.is_some_and(|it| it.lacks_namespace)
                    && declaration.selector.iter().all(|(key, value)| pods.labels.get(key) == Some(value))
            };
            let remedy = match !declaration.selector.is_empty() && services.pod_sets.iter().any(is_misplaced) {
                true => namespace_remedy(service),
                false => "Add their manifest, or use ekssim snapshot if an operator creates them".to_owned(),
            };
            Outcome::Unresolved(format!(", which selects no pods in the input. {remedy}"))
        }
    }
}

/// Reports the calls that lead nowhere only because the Service of that name has no namespace.
pub(super) fn add_misplaced_callees(caller: &PodSet, index: &ReferenceIndex, diagnostics: &mut Diagnostics) {
    for address in caller.addresses.iter().filter(|it| it.service.is_none() && it.port.is_some()) {
        let mut labels = address.host.split('.');
        let (name, namespace) = (labels.next().unwrap_or_default(), labels.next().unwrap_or(&caller.namespace));
        let namesake = index.declarations.get(&ObjectName::new("Service", "default", name));
        if namespace == caller.namespace && namespace != "default" && namesake.is_some_and(|it| it.lacks_namespace) {
            let (service, source) = (ObjectName::new("Service", namespace, name), caller.display_name());
            let reason = format!("which is not in the input. {}", namespace_remedy(&service));
            let text = format!("{source} calls {service}, {reason}");
            diagnostics.add_defect(
                address.line,
                Defect::new(DefectKind::Unresolved, service.short_name(), Severity::Open, text),
            );
            diagnostics.account.add(format!("{source} -> {service}"), address.line, Fate::Unresolved, reason);
        }
    }
}

fn namespace_remedy(service: &ObjectName) -> String {
    format!("Some objects have no namespace, so add --namespace {}", service.namespace)
}
