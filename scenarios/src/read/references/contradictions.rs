//! Tells a contradiction from a target that is merely absent, and reports it as a defect.
//!
//! A reference contradicts the input if both of its ends are there and disagree, or if a snapshot shows that its target
//! does not exist. It decides a verdict if pods cannot start or a route cannot serve.

use super::declarations::{Declaration, ObjectName};
use super::validation::{Rejection, is_placeholder};
use super::{ReferenceIndex, RouteSummary, Services};
use crate::tables::diagnostics::{Diagnostics, FoundDefect};
use crate::tables::object_references::{Problem, Reference, ReferenceKind};
use sim_eks::objects::{Defect, DefectKind, Severity};

/// What refers to a Service.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Client {
    /// A route or load balancer. It can name a Service's port by its `targetPort`, as ingress-nginx allows, or not.
    EntryPoint { knows_target_ports: bool },
    /// A workload, whose port is only a guess, a webhook or a route of a mesh.
    Internal,
    /// The Service itself, which nothing may use.
    Unknown,
}

impl Client {
    pub fn of(route: &RouteSummary) -> Client {
        match route.is_entry_point {
            true => Client::EntryPoint { knows_target_ports: route.knows_target_ports },
            false => Client::Internal,
        }
    }
}

/// Returns whether a broken reference of the workload `name` keeps its pods from starting.
pub(super) fn stops_pods(
    reference: &Reference,
    name: &ObjectName,
    index: &ReferenceIndex,
    services: &Services<'_>,
) -> bool {
    let declaration = &index.declarations[name];
    declaration.creates_pods
        && !is_placeholder(&reference.target)
        && match (reference.kind, reference.problem) {
            (ReferenceKind::Object(_), Some(Problem::Missing)) => true,
            (ReferenceKind::Object(kind), Some(Problem::NotInInput)) => {
                kind != "Service" && index.listings.is_complete(kind)
            }
            (_, Some(Problem::SelectorMismatch)) => true,
            (_, Some(Problem::NoProbePort)) => declaration.lacks_port_for_readiness && !services.has_ready_pod(name),
            _ => false,
        }
}

/// Returns the severity of a broken reference to a port of `service`, if it is a contradiction.
pub(super) fn of_backend(
    problem: Problem,
    (service, port): (&ObjectName, Option<&str>),
    client: Client,
    index: &ReferenceIndex,
) -> Option<Severity> {
    let declaration = index.declarations.get(service);
    let ports = declaration.map_or(&[][..], |it| &it.service_ports);
    let is_certain = match (problem, client) {
        (Problem::NoNamedPort, _) => !ports.iter().any(|it| is_placeholder(&it.target)),
        (Problem::NoSuchPort, Client::EntryPoint { knows_target_ports }) => {
            // Earlier snapshots lack the names of some ports.
            let may_be_unnamed = index.listings.has_snapshot() && port.is_some_and(|it| it.parse::<u16>().is_err());
            !port.is_some_and(is_placeholder)
                && !ports.iter().any(|it| {
                    knows_target_ports && Some(it.target.as_str()) == port
                        || may_be_unnamed && it.name.is_none()
                        || is_placeholder(&it.number)
                })
        }
        (Problem::Missing | Problem::NotInInput, Client::EntryPoint { .. }) => index.listings.is_complete("Service"),
        (Problem::NoPods, Client::EntryPoint { .. }) => {
            declaration.is_some_and(|it| index.listings.selects_no_pod(&service.namespace, &it.selector))
        }
        _ => false,
    };
    is_certain.then_some(if client == Client::Unknown { Severity::Named } else { Severity::Missed })
}

/// Returns the defect of a contradiction, whose harm falls on `object`.
pub(super) fn to_defect(reference: &Reference, problem: Problem, object: &ObjectName, severity: Severity) -> Defect {
    let Reference { source, target, .. } = reference;
    let predicate = match problem {
        Problem::NoPods => "selects no pods",
        _ if problem.is_absence() => "does not exist",
        _ => problem.predicate(),
    };
    let text = match source.ends_with(target.as_str()) || target.ends_with(source.as_str()) {
        true => format!("{target} {predicate}"),
        false => format!("{target} {predicate}, but {source} needs it"),
    };
    Defect::new(DefectKind::BrokenReference, object.short_name(), severity, text)
}

/// Reports why the API server would reject an object or its pods.
pub(super) fn report_rejections(name: &ObjectName, index: &ReferenceIndex, diagnostics: &mut Diagnostics) {
    let Declaration { line, rejections, creates_pods, violations, .. } = &index.declarations[name];
    let namespace = index.declarations.get(&ObjectName::new("Namespace", "", &name.namespace));
    // A snapshot drops the security contexts.
    let is_complete = !index.listings.has_snapshot() && !index.has_mutating_admission;
    let violation = namespace.filter(|_| *creates_pods).and_then(|it| it.enforced_level.as_ref()).and_then(|level| {
        let setting = violations.at_level(level, namespace?.enforced_minor, is_complete)?;
        let predicate =
            format!("gets no pods, because its Namespace enforces the {level} level, which forbids {setting}");
        Some(Rejection { predicate, since_version: 0 })
    });
    for Rejection { predicate, since_version } in rejections.iter().chain(&violation) {
        let defect =
            Defect::new(DefectKind::InvalidObject, name.short_name(), Severity::Missed, format!("{name} {predicate}"));
        diagnostics.defects.push(FoundDefect { line: *line, defect, since_version: *since_version });
    }
}
