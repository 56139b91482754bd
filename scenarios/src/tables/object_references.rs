//! The references between the objects of an input, such as from an Ingress to its Service, and whether they resolve.
//!
//! An input rarely has all objects of a cluster, so a missing target is not necessarily an error. An error is very
//! likely, however, if the same reference resolved before a change. `ekssim diff` looks for that case.

use crate::tables::tree::Line;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::DiagnosticKind;
use sim_kernel::{SortedMap, SortedSet};

/// The maximum number of referring objects that are listed in a message about a broken reference.
pub(crate) const LISTED_SOURCES_MAX: usize = 3;

/// All references of one input. Objects are identified by their display names, such as `Service shop/cart`.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct References {
    pub all: Vec<Reference>,
    /// Whether a working route or call leads to each workload, by the workload's display name.
    pub workload_reachability: SortedMap<String, bool>,
    /// The Services that have a selector.
    pub selecting_services: SortedSet<String>,
    /// Those among them that clients outside the cluster can reach.
    pub exposed_services: SortedSet<String>,
    /// The workloads that each Ingress, route or load balancer leads to.
    pub workloads_by_entry_point: SortedMap<String, SortedSet<String>>,
    /// Whether a Terraform plan has routes that are unknown until apply.
    pub has_unknown_routes: bool,
}

/// A reference from one object to another that it depends on.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Reference {
    pub source: String,
    pub line: Line,
    pub kind: ReferenceKind,
    pub target: String,
    /// The identifier by which the source refers to the target. For a network address this is a digest, because a word
    /// that looks like a host name may be a secret.
    pub key: String,
    /// `None` if the reference works.
    pub problem: Option<Problem>,
    /// Whether the problem is reported as a defect.
    pub is_contradiction: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ReferenceKind {
    /// From a route, a load balancer or a webhook to a Service.
    Backend,
    BackendPort,
    /// From a workload to a Service or a database whose address is in its configuration.
    Call,
    CallPort,
    /// From a Service, a PodDisruptionBudget, an Istio Gateway or an autoscaler to its workload.
    Selection,
    /// From one field of a workload to another.
    Internal,
    /// To another object by name. The string is that object's kind.
    Object(&'static str),
    /// To a controller or an add-on.
    Component,
    /// From a node group or a NodePool to its subnets.
    Subnets,
    /// From the nodes of a subnet to its route table.
    Route,
    /// From the NAT gateways or public load balancers of a subnet to its route to the internet.
    InternetRoute,
    /// From one Terraform resource to another, by its ID.
    Resource,
    /// From a listener to the targets of a target group.
    Targets,
}

/// The reason why a reference does not work, or may not work.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Problem {
    /// The target is not in the input, but may be defined elsewhere.
    NotInInput,
    /// The target is not in the input, although the input describes its namespace.
    Missing,
    /// An address matches the name of a workload, but the input has no Service of that name.
    NoService,
    NoPods,
    NoReplicas,
    NoSuchPort,
    /// A `targetPort` names none of the containers' ports.
    NoNamedPort,
    /// No container declares the `targetPort`. A container may still listen on it.
    UndeclaredPort,
    NoSubnets,
    NoPublicAddress,
    /// A probe names none of its container's ports.
    NoProbePort,
    /// A workload's selector does not match its own pod template.
    SelectorMismatch,
    /// No route table in the input applies to a subnet.
    UnknownRoute,
    /// A public subnet has no route to an internet gateway.
    NoInternetRoute,
    /// Nothing is attached to a target group for instances.
    NoTargets,
    /// Nothing in the input fills a target group, but something else may.
    UnknownTargets,
}

impl Reference {
    pub fn new(source: &str, line: Line, kind: ReferenceKind, target: String, problem: Option<Problem>) -> Reference {
        Reference {
            source: source.to_owned(),
            line,
            kind,
            key: target.clone(),
            target,
            problem,
            is_contradiction: false,
        }
    }
}

impl Problem {
    /// Returns how every command reports the problem, unless the input proves it to be a contradiction.
    pub fn diagnostic_kind(self, reference: ReferenceKind) -> Option<DiagnosticKind> {
        use ReferenceKind::{Backend, BackendPort, Call, CallPort, Internal, Subnets};
        Some(match (reference, self) {
            (Subnets, Problem::NoPublicAddress) => DiagnosticKind::NodesCannotJoin,
            (Backend | Call, Problem::NoPods)
            | (CallPort, Problem::NoSuchPort)
            | (BackendPort | CallPort, Problem::NoNamedPort) => DiagnosticKind::DoubtfulRoute,
            (Backend, Problem::Missing | Problem::NoReplicas)
            | (Call, Problem::NoService | Problem::NoReplicas)
            | (BackendPort, Problem::NoSuchPort)
            | (BackendPort | CallPort, Problem::UndeclaredPort)
            | (Internal, Problem::NoProbePort | Problem::SelectorMismatch) => DiagnosticKind::SuspectReference,
            _ => return None,
        })
    }

    /// Whether the reference is broken even if the input is incomplete.
    pub fn is_certain(self) -> bool {
        matches!(
            self,
            Problem::NoSuchPort
                | Problem::NoNamedPort
                | Problem::NoSubnets
                | Problem::NoPublicAddress
                | Problem::NoProbePort
                | Problem::SelectorMismatch
        )
    }

    pub fn is_absence(self) -> bool {
        matches!(self, Problem::NotInInput | Problem::Missing | Problem::NoService)
    }

    /// Describes the problem as a phrase that follows the target's name, such as `does not exist`.
    pub fn predicate(self) -> &'static str {
        match self {
            Problem::NotInInput | Problem::Missing | Problem::NoService => "is not in the input",
            Problem::NoPods => "selects no pods in the input",
            Problem::NoReplicas => "selects only workloads with 0 replicas",
            Problem::NoSuchPort => "does not exist",
            Problem::NoNamedPort | Problem::UndeclaredPort => "has a targetPort that no container declares",
            Problem::NoProbePort => "names a port that its container does not declare",
            Problem::SelectorMismatch => "does not match its pod template",
            Problem::UnknownRoute => "no longer has a known route table",
            Problem::NoInternetRoute => "has no route to an internet gateway",
            Problem::NoTargets | Problem::UnknownTargets => "has no targets in the input",
            Problem::NoSubnets => "has a node class that selects no subnet, so it launches no nodes",
            Problem::NoPublicAddress => {
                "uses a public subnet that assigns no public IP addresses, so its nodes cannot join the cluster"
            }
        }
    }
}

/// Appends the referring objects, `sources`, to `predicate`, as in `selects no pods, but Ingress shop/web needs it`.
pub(crate) fn with_sources(predicate: &str, sources: &SortedSet<&str>) -> String {
    let names = short_list(sources.iter().copied(), LISTED_SOURCES_MAX, ListStyle::AndAllowingOneExtra);
    match sources.len() {
        0 => predicate.to_owned(),
        1 => format!("{predicate}, but {names} needs it"),
        _ => format!("{predicate}, but {names} need it"),
    }
}
