//! Finds the Services whose clients are kept on one pod. That is not simulated, but suggests sessions in its memory.

use super::{NamespacedName, RouteSummary};
use crate::read::references::{nodes_at, text_at};
use crate::text::yaml::{Node, Value};
use sim_kernel::SortedSet;

/// The fields that turn stickiness on in Gateway API, Traefik and Istio.
const FIELDS: [&str; 4] = [
    "spec.rules.sessionPersistence",
    "spec.routes.services.sticky",
    "spec.trafficPolicy.loadBalancer.consistentHash",
    "spec.subsets.trafficPolicy.loadBalancer.consistentHash",
];
/// Parts of the names of the annotations that do so for an ingress controller.
const ANNOTATION_WORDS: [&str; 5] = ["/affinity", "sticky", "session-cookie", "cookie-persistence", "hash-by"];

/// The kind and name of each Service and route that asks for stickiness.
#[derive(Debug, Default)]
pub(super) struct StickyObjects(SortedSet<(String, NamespacedName)>);

impl StickyObjects {
    /// Marks no field as read.
    pub fn record(&mut self, kind: &str, name: &NamespacedName, object: &Node) {
        if !is_sticky(object) {
            return;
        }
        if kind == "DestinationRule" {
            let mut host = text_at(object, "spec.host").unwrap_or_default().split('.');
            let (service, namespace) = (host.next().unwrap_or_default(), host.next().unwrap_or(&name.0));
            self.0.insert(("Service".to_owned(), (namespace.to_owned(), service.to_owned())));
        } else {
            self.0.insert((kind.to_owned(), name.clone()));
        }
    }

    pub fn services(&self, routes: &[RouteSummary]) -> Vec<NamespacedName> {
        let mut services = Vec::new();
        for (kind, name) in self.0.iter() {
            if kind == "Service" {
                services.push(name.clone());
            }
            for route in routes.iter().filter(|route| route.kind == *kind && route.name == *name) {
                services.extend(route.services().cloned());
            }
        }
        services
    }
}

pub(crate) fn is_sticky_annotation(key: &str, value: &str) -> bool {
    !["", "false", "none"].contains(&value) && ANNOTATION_WORDS.iter().any(|word| key.contains(word))
}

fn is_sticky(object: &Node) -> bool {
    for annotations in nodes_at(object, "metadata.annotations") {
        let Value::Map(entries) = &annotations.value else { continue };
        for entry in entries {
            let value = entry.node.text().unwrap_or_default();
            if is_sticky_annotation(&entry.key, value)
                || entry.key.contains("attributes") && value.replace(' ', "").contains("stickiness.enabled=true")
            {
                return true;
            }
        }
    }
    text_at(object, "spec.sessionAffinity") == Some("ClientIP")
        || nodes_at(object, "spec.routes.loadBalancerPolicy.strategy").iter().any(|it| it.text() == Some("Cookie"))
        || FIELDS.iter().flat_map(|field| nodes_at(object, field)).any(|node| !node.is_null())
}
