//! Attaches routes to the listeners of their Gateways. Source: the Gateway API's `ParentReference`, `AllowedRoutes`,
//! `Listener.hostname` and `ReferenceGrant`. A field that is absent matches, because a snapshot may have dropped it.

use sim_eks::objects::DiagnosticKind;

use super::{Cluster, Gateway, NamespacedName, Objects, Route, qualified_name, resolve_reference};
use crate::read::references::{nodes_at, text_at};
use crate::read::workloads::FieldCursor;
use crate::read::workloads::namespaces::Namespaces;
use crate::read::workloads::selectors::Selector;
use crate::tables::diagnostics::Diagnostics;
use crate::text::yaml::Node;

#[derive(Debug)]
pub(super) struct Listeners {
    all: Vec<Listener>,
}

#[derive(Debug)]
struct Listener {
    section: Section,
    hostname: Option<String>,
    /// The kinds of route that it takes. An empty list allows all.
    kinds: Vec<String>,
    allows_other_namespaces: bool,
    namespace_selector: Option<Selector>,
}

/// The name and port of a listener.
type Section = [Option<String>; 2];

#[derive(Debug)]
pub(super) struct Parents {
    all: Vec<(NamespacedName, Section)>,
    hostnames: Vec<String>,
    has_status: bool,
}

/// The kinds and namespaces of the routes that may refer to Services, and the names of those. `None` is any name.
#[derive(Debug)]
pub(super) struct Grant {
    from: Vec<[Option<String>; 2]>,
    services: Vec<Option<String>>,
}

/// Why a listener does not take a route. A later reason is nearer to a match.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Refusal {
    Section,
    Kind,
    Hostname,
    Namespace,
    UnknownNamespace,
}

/// Returns a text, unless it has a variable that is substituted later.
fn literal(text: Option<&str>) -> Option<String> {
    text.filter(|it| !it.is_empty() && !it.contains(['$', '{'])).map(str::to_owned)
}

impl Listeners {
    pub fn read(gateway: FieldCursor<'_>) -> Listeners {
        let mut all = Vec::new();
        for listener in gateway.items("spec.listeners") {
            let from = listener.one_of("allowedRoutes.namespaces.from", &["All", "Selector", "Same"]);
            let mut kinds = Vec::from_iter(listener.items("allowedRoutes.kinds").filter_map(|it| it.text("kind")));
            if kinds.is_empty() {
                kinds = match listener.text("protocol") {
                    Some("HTTP" | "HTTPS") => vec!["HTTPRoute", "GRPCRoute"],
                    Some("TLS" | "TCP" | "UDP") => vec!["TLSRoute", "TCPRoute", "UDPRoute"],
                    _ => Vec::new(),
                };
            }
            let selector = listener
                .at("allowedRoutes.namespaces.selector")
                .filter(|it| from == Some("Selector") && !it.is_empty());
            all.push(Listener {
                section: ["name", "port"].map(|key| literal(listener.text(key))),
                // Host names are not marked as read, so that a snapshot drops them.
                hostname: literal(text_at(listener.node, "hostname")),
                kinds: kinds.into_iter().map(str::to_owned).collect(),
                allows_other_namespaces: listener.text("allowedRoutes.namespaces.from").is_some_and(|it| it != "Same"),
                namespace_selector: selector.map(Selector::read),
            });
        }
        Listeners { all }
    }
}

impl Parents {
    pub fn read(route: FieldCursor<'_>, namespace: &str) -> Parents {
        let mut all = Vec::new();
        for parent in route.items("spec.parentRefs").filter(|it| it.text("kind").is_none_or(|kind| kind == "Gateway")) {
            let section = ["sectionName", "port"].map(|key| literal(parent.text(key)));
            all.extend(resolve_reference(parent, namespace).map(|(name, _)| (name, section)));
        }
        let hostnames: Option<Vec<String>> =
            nodes_at(route.node, "spec.hostnames").into_iter().map(Node::text).map(literal).collect();
        Parents {
            all,
            hostnames: hostnames.unwrap_or_default(),
            has_status: text_at(route.node, "status.parents.conditions.type").is_some(),
        }
    }
}

impl Grant {
    pub fn read(grant: FieldCursor<'_>) -> Grant {
        let from = grant.items("spec.from").map(|it| ["kind", "namespace"].map(|key| literal(it.text(key))));
        let services = grant.items("spec.to").filter(|it| it.text("kind") == Some("Service"));
        Grant { from: from.collect(), services: services.map(|it| literal(it.text("name"))).collect() }
    }

    fn allows(&self, route: &Route, service: &str) -> bool {
        let fits = |allowed: &Option<String>, name: &str| allowed.as_ref().is_none_or(|it| it == name);
        self.from.iter().any(|[kind, namespace]| fits(kind, &route.kind) && fits(namespace, &route.name.0))
            && self.services.iter().any(|it| fits(it, service))
    }
}

/// A wildcard stands for one label or more.
fn covers(pattern: &str, host: &str) -> bool {
    pattern == host || pattern.strip_prefix('*').is_some_and(|suffix| host.ends_with(suffix))
}

impl Listener {
    fn refusal(&self, section: &Section, route: &Route, gateway: &Gateway, cluster: &Cluster<'_>) -> Option<Refusal> {
        let (namespace, hosts) = (&route.name.0, &route.parents.hostnames);
        if self.section.iter().zip(section).any(|(own, meant)| own.is_some() && meant.is_some() && own != meant) {
            return Some(Refusal::Section);
        }
        if !self.kinds.is_empty() && !self.kinds.contains(&route.kind) {
            return Some(Refusal::Kind);
        }
        if let Some(own) = &self.hostname
            && !hosts.is_empty()
            && !hosts.iter().any(|it| covers(own, it) || covers(it, own))
        {
            return Some(Refusal::Hostname);
        }
        // A rendered chart may leave the namespace to the installation.
        let mut is_known = namespace != "default";
        if let Some(selector) = &self.namespace_selector {
            let stated = cluster.traffic.namespace_labels.get(namespace);
            let mut labels = stated.cloned().unwrap_or_default();
            labels.insert(Namespaces::NAME_LABEL.to_owned(), namespace.clone());
            if selector.matches(&labels) {
                return None;
            }
            is_known &= stated.is_some()
                || selector
                    .required_label()
                    .is_some_and(|(key, name)| key == Namespaces::NAME_LABEL && name != namespace);
        } else if self.allows_other_namespaces || *namespace == gateway.name.0 {
            return None;
        } else {
            is_known &= gateway.name.0 != "default";
        }
        Some(if is_known { Refusal::Namespace } else { Refusal::UnknownNamespace })
    }
}

impl Objects {
    /// Reports a route that one of its parents does not take. It is broken if none does.
    pub(super) fn check_attachment(&self, route: &Route, cluster: &Cluster<'_>, notes: &mut Diagnostics) {
        let mut refused = Vec::new();
        for (name, section) in &route.parents.all {
            let Some(gateway) = self.gateways.get(name) else {
                continue;
            };
            let refusals: Option<Vec<Refusal>> =
                gateway.listeners.all.iter().map(|it| it.refusal(section, route, gateway, cluster)).collect();
            refused.extend(refusals.into_iter().flatten().max().map(|nearest| (nearest, name)));
        }
        // What the input does not show, the status settles.
        refused.retain(|(refusal, _)| *refusal != Refusal::UnknownNamespace || !route.parents.has_status);
        let Some(&(refusal, gateway)) = refused.iter().max() else { return };
        let lack = match refusal {
            Refusal::Section => "has the route's sectionName and port (NoMatchingParent)",
            Refusal::Kind => "takes this kind of route (NotAllowedByListeners)",
            Refusal::Hostname => "matches the route's hostnames (NoMatchingListenerHostname)",
            Refusal::Namespace => "allows routes from this namespace (allowedRoutes)",
            Refusal::UnknownNamespace => {
                "allows routes from this namespace (allowedRoutes), as far as the input shows it"
            }
        };
        let is_certain = refused.len() == route.parents.all.len()
            && refusal != Refusal::UnknownNamespace
            && !route.has_listener_set();
        let kind = if is_certain { DiagnosticKind::RouteNotAccepted } else { DiagnosticKind::DoubtfulRoute };
        notes.warn(
            kind,
            route.line,
            route.display_name(),
            format!("no listener of the Gateway {} {lack}", qualified_name(gateway)),
        );
    }

    /// Reports a backend in another namespace that no grant allows. A grant may exist outside the input.
    pub(super) fn check_grants(&self, route: &Route, notes: &mut Diagnostics) {
        if route.parents.has_status || route.parents.all.is_empty() || route.name.0 == "default" {
            return;
        }
        for service in route.rules.iter().flat_map(|(backends, _)| backends).map(|it| &it.service) {
            if service.0 != route.name.0
                && !self.grants.iter().any(|(name, grant)| name.0 == service.0 && grant.allows(route, &service.1))
            {
                let text = format!(
                    "its backend {} is in another namespace, and no ReferenceGrant in the input allows that",
                    qualified_name(service)
                );
                notes.warn(DiagnosticKind::DoubtfulRoute, route.line, route.display_name(), text);
            }
        }
    }
}
