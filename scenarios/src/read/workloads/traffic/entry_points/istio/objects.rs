//! Reads Istio's Gateways, VirtualServices and DestinationRules.

use super::super::routes::{RouteSummary, RouteTarget};
use super::super::settings::ScenarioKeys;
use super::NamespacedName;
use super::policy::{TrafficPolicy, read_timeout_and_retries};
use crate::read::workloads::buffered_diagnostics::display_name;
use crate::read::workloads::field_cursor::FieldCursor;
use crate::read::workloads::selectors::Labels;
use crate::tables::tree::Line;
use sim_kernel::{CompactSort, SortedMap};

#[derive(Debug, Default)]
pub(in crate::read::workloads::traffic::entry_points) struct IstioObjects {
    /// The pod selector and the line of each Istio Gateway.
    pub(super) gateway_selectors: SortedMap<NamespacedName, (Labels, Line)>,
    pub(super) virtual_services: SortedMap<NamespacedName, VirtualService>,
    pub(super) destination_rules: SortedMap<NamespacedName, DestinationRule>,
}

#[derive(Debug)]
pub(super) struct VirtualService {
    pub name: NamespacedName,
    line: Line,
    pub gateways: Vec<NamespacedName>,
    /// The hosts to which sidecars apply this VirtualService's rules. Empty if the VirtualService applies only to
    /// gateways.
    pub mesh_hosts: Vec<HostPattern>,
    /// The routing rules, ordered from the least specific to the most specific. The importer assumes that most requests
    /// match the first rule.
    pub rules: Vec<RouteRule>,
    /// The VirtualServices to which this one delegates requests.
    delegates: Vec<NamespacedName>,
}

/// One entry in the `http`, `tcp` or `tls` list of a VirtualService.
#[derive(Debug)]
pub(super) struct RouteRule {
    pub line: Line,
    pub destinations: Vec<Destination>,
    pub policy: ScenarioKeys,
}

#[derive(Debug)]
pub(super) struct Destination {
    pub service: NamespacedName,
    port: Option<String>,
    pub subset: Option<String>,
    pub weight: u64,
}

#[derive(Debug)]
pub(super) struct DestinationRule {
    pub line: Line,
    pub host: HostPattern,
    pub policy: TrafficPolicy,
    pub subsets: SortedMap<String, Labels>,
}

/// A `host` value of a VirtualService or DestinationRule: either the name of one Service, or a wildcard such as
/// `*.shop.svc.cluster.local`.
#[derive(Debug)]
pub(super) enum HostPattern {
    Exact(Option<NamespacedName>),
    Suffix(String),
}

impl HostPattern {
    fn new(host: &str, namespace: &str) -> HostPattern {
        match host.strip_prefix('*') {
            Some(suffix) => HostPattern::Suffix(suffix.to_owned()),
            None => HostPattern::Exact(service_of_host(host, namespace)),
        }
    }

    pub fn matches(&self, service: &NamespacedName) -> bool {
        match self {
            HostPattern::Exact(name) => name.as_ref() == Some(service),
            HostPattern::Suffix(suffix) => format!("{}.{}.svc.cluster.local", service.1, service.0).ends_with(suffix),
        }
    }

    pub fn specificity(&self) -> usize {
        match self {
            HostPattern::Exact(_) => usize::MAX,
            HostPattern::Suffix(suffix) => suffix.len(),
        }
    }
}

/// Resolves a host such as `cart` or `cart.shop.svc.cluster.local` to a Service. As in Istio's
/// `ResolveShortnameToFQDN`, only a host without a dot is looked up in `namespace`.
pub(in crate::read::workloads::traffic::entry_points) fn service_of_host(
    host: &str,
    namespace: &str,
) -> Option<NamespacedName> {
    match host.split('.').collect::<Vec<_>>()[..] {
        [name] => Some((namespace.to_owned(), name.to_owned())),
        [name, namespace, "svc", _, ..] => Some((namespace.to_owned(), name.to_owned())),
        _ => None,
    }
}

impl IstioObjects {
    /// Returns the rules of a VirtualService, followed by those of its delegates. Istio does not nest delegation.
    pub(super) fn rules_with_delegates<'a>(&'a self, root: &'a VirtualService) -> impl Iterator<Item = &'a RouteRule> {
        let delegates = root.delegates.iter().filter_map(|name| self.virtual_services.get(name));
        root.rules.iter().chain(delegates.flat_map(|delegate| &delegate.rules))
    }

    pub fn routes(&self) -> impl Iterator<Item = RouteSummary> {
        self.virtual_services.values().map(|root| {
            let destinations =
                self.rules_with_delegates(root).flat_map(|rule| &rule.destinations).filter(|it| it.weight > 0);
            let services = destinations.map(|it| RouteTarget::Service(it.service.clone(), it.port.clone()));
            let missing = root.delegates.iter().filter(|name| !self.virtual_services.contains_key(*name));
            let missing = missing.map(|(namespace, name)| {
                RouteTarget::Unknown(format!("VirtualService {namespace}/{name}, which is not in the input"))
            });
            RouteSummary {
                is_entry_point: !root.gateways.is_empty(),
                gateways: root.gateways.clone(),
                ..RouteSummary::entry_point("VirtualService", &root.name, root.line, services.chain(missing))
            }
        })
    }

    pub fn import(&mut self, kind: &str, name: NamespacedName, object: FieldCursor<'_>) {
        match kind {
            "Gateway" => _ = self.gateway_selectors.insert(name, (object.string_map("spec.selector"), object.line())),
            "VirtualService" => _ = self.virtual_services.insert(name.clone(), VirtualService::read(name, object)),
            _ => {
                let subset =
                    |subset: FieldCursor<'_>| Some((subset.text("name")?.to_owned(), subset.string_map("labels")));
                let rule = DestinationRule {
                    line: object.line(),
                    host: HostPattern::new(object.text("spec.host").unwrap_or_default(), &name.0),
                    policy: object.at("spec.trafficPolicy").map(TrafficPolicy::read).unwrap_or_default(),
                    subsets: object.items("spec.subsets").filter_map(subset).collect(),
                };
                self.destination_rules.insert(name, rule);
            }
        }
    }
}

impl VirtualService {
    fn read(name: NamespacedName, object: FieldCursor<'_>) -> VirtualService {
        let texts = |path: &str| -> Vec<&str> { object.items(path).filter_map(|item| item.text("")).collect() };
        let (namespace, gateways) = (name.0.as_str(), texts("spec.gateways"));
        let is_for_mesh = gateways.is_empty() || gateways.contains(&"mesh");
        let hosts = if is_for_mesh { texts("spec.hosts") } else { Vec::new() };
        let mut rules: Vec<FieldCursor<'_>> = object.items("spec.http").collect();
        // The first rule without `match` conditions takes all remaining requests, so later rules are unreachable.
        let catch_all = rules.iter().position(|rule| rule.items("match").next().is_none());
        rules
            .iter()
            .skip(catch_all.map_or(usize::MAX, |index| index + 1))
            .for_each(|unreached| unreached.mark_all_read());
        rules.truncate(catch_all.map_or(usize::MAX, |index| index + 1));
        // Put the least specific rule first. Users list specific rules before general ones, and few requests match on
        // headers.
        rules.reverse();
        rules.compact_sort_by_key(|rule| rule.items("match").any(|condition| condition.get("headers").is_some()));
        rules.extend(object.items("spec.tcp").chain(object.items("spec.tls")));
        let delegate = |rule: &FieldCursor<'_>| {
            Some((
                rule.text("delegate.namespace").unwrap_or(namespace).to_owned(),
                rule.text("delegate.name")?.to_owned(),
            ))
        };
        let delegates = rules.iter().filter_map(delegate).collect();
        let rules = rules.into_iter().map(|rule| RouteRule::read(rule, namespace));
        VirtualService {
            line: object.line(),
            delegates,
            gateways: gateways
                .iter()
                .filter(|it| **it != "mesh")
                .map(|it| parse_gateway_reference(it, namespace))
                .collect(),
            mesh_hosts: hosts.into_iter().map(|host| HostPattern::new(host, namespace)).collect(),
            rules: rules.filter(|rule| !rule.destinations.is_empty()).collect(),
            name,
        }
    }

    pub fn display_name(&self) -> String {
        display_name("VirtualService", &self.name.0, &self.name.1)
    }
}

/// Parses a VirtualService's reference to a Gateway, as Istio's `resolveGatewayName` does. The forms are `name`,
/// `namespace/name` and the legacy `name.namespace.svc.cluster.local`.
fn parse_gateway_reference(reference: &str, default_namespace: &str) -> NamespacedName {
    let mut labels = reference.split('.');
    let (namespace, name) = match reference.split_once('/') {
        Some((".", name)) => (default_namespace, name),
        Some(both) => both,
        None => {
            let name = labels.next().unwrap_or(reference);
            (labels.next().unwrap_or(default_namespace), name)
        }
    };
    (namespace.to_owned(), name.to_owned())
}

impl RouteRule {
    fn read(rule: FieldCursor<'_>, namespace: &str) -> RouteRule {
        let is_only_route = rule.items("route").count() == 1;
        let destination = |route: FieldCursor<'_>| {
            let (host, weight) = (route.text("destination.host")?, route.count("weight"));
            let subset = route.text("destination.subset").filter(|name| !name.is_empty()).map(str::to_owned);
            let port = route.text("destination.port.number").map(str::to_owned);
            // A name with dots stands for a host outside the cluster.
            let service = service_of_host(host, namespace).unwrap_or_else(|| (namespace.to_owned(), host.to_owned()));
            // A single destination gets all requests, regardless of its weight.
            Some(Destination { service, port, subset, weight: if is_only_route { 100 } else { weight.unwrap_or(0) } })
        };
        let destinations = rule.items("route").filter_map(destination).collect();
        RouteRule { line: rule.line(), destinations, policy: read_timeout_and_retries(rule) }
    }
}
