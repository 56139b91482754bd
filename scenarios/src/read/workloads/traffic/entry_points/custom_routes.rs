//! Imports the routes that Contour, Traefik, Kong, Emissary, APISIX and F5's NGINX define as custom resources.
//!
//! Only the backends and their weights are read. A mirror gets copies of requests whose responses are discarded, so it
//! is no backend. Sources: Contour's docs/config/request-routing.md; Traefik's reference for its Kubernetes CRDs.
//!
//! # Kinds
//!
//! - Contour: HTTPProxy. `routes` and `tcpproxy`. One without `virtualhost` that nothing includes counts too, with a
//!   warning, unless its status is `orphaned`. The proxy is the Envoy beside a Contour container, or else the one named
//!   `envoy` or `*contour-envoy`.
//! - Traefik: IngressRoute, IngressRouteTCP, IngressRouteUDP, TraefikService. Both API groups. Of a `failover`, only
//!   the main service is read.
//! - Kong: TCPIngress, UDPIngress.
//! - Emissary: Mapping, TCPMapping. Weights are not read.
//! - APISIX: ApisixRoute.
//! - F5's NGINX: VirtualServer, VirtualServerRoute, TransportServer. Each of the `upstreams` is a backend. Weights are
//!   not read.

use super::super::{NamespacedName, qualified_name};
use super::request_paths::{Backend, RequestPaths, RoutingRule, UnknownEntry};
use super::routes::{RouteSummary, RouteTarget};
use super::settings::ScenarioKeys;
use super::{Cluster, matches_kind_and_group, other_proxies};
use crate::read::workloads::buffered_diagnostics::display_name;
use crate::read::workloads::field_cursor::FieldCursor;
use crate::tables::tree::Line;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::{SortedMap, SortedSet};

const TRAEFIK_GROUPS: &[&str] = &["traefik.io", "traefik.containo.us"];

/// The total weight among which the backends of nested TraefikServices are split.
const NESTED_WEIGHT_TOTAL: u64 = 1_000_000;

/// Reads the backends of each rule from an object's `spec`. The second argument is the object's namespace.
type RuleReader = fn(FieldCursor<'_>, &str) -> Vec<Vec<Target>>;

/// Each kind of route with its API groups, the keyword of its proxy, and its reader.
const ROUTE_KINDS: [(&str, &[&str], &str, RuleReader); 12] = [
    ("HTTPProxy", &["projectcontour.io"], "contour", read_contour),
    ("IngressRoute", TRAEFIK_GROUPS, "traefik", read_traefik),
    ("IngressRouteTCP", TRAEFIK_GROUPS, "traefik", read_traefik),
    ("IngressRouteUDP", TRAEFIK_GROUPS, "traefik", read_traefik),
    ("TCPIngress", &["configuration.konghq.com"], "kong", read_kong),
    ("UDPIngress", &["configuration.konghq.com"], "kong", read_kong),
    ("Mapping", &["getambassador.io"], "ambassador", read_emissary),
    ("TCPMapping", &["getambassador.io"], "ambassador", read_emissary),
    ("ApisixRoute", &["apisix.apache.org"], "apisix", read_apisix),
    ("VirtualServer", &["k8s.nginx.org"], "nginx", read_f5_nginx),
    ("VirtualServerRoute", &["k8s.nginx.org"], "nginx", read_f5_nginx),
    ("TransportServer", &["k8s.nginx.org"], "nginx", read_f5_nginx),
];

#[derive(Debug, Default)]
pub(super) struct Objects {
    routes: SortedMap<(NamespacedName, &'static str), Route>,
    traefik_services: SortedMap<NamespacedName, Vec<Target>>,
    /// The HTTPProxies that other HTTPProxies include.
    included_proxies: SortedSet<NamespacedName>,
}

#[derive(Debug)]
struct Route {
    line: Line,
    proxy_keyword: &'static str,
    /// Whether this is an HTTPProxy without a virtual host, which works only if another one includes it.
    needs_parent: bool,
    rules: Vec<Vec<Target>>,
    /// The HTTPProxies that it includes, or the VirtualServerRoutes to which it delegates.
    includes: Vec<NamespacedName>,
}

/// A weighted Service or TraefikService.
#[derive(Clone, Debug)]
struct Target {
    name: NamespacedName,
    port: Option<String>,
    is_traefik_service: bool,
    weight: u64,
}

impl Target {
    fn service(namespace: &str, name: &str, weight: u64) -> Target {
        Target { name: (namespace.to_owned(), name.to_owned()), port: None, is_traefik_service: false, weight }
    }

    fn with_port_of(self, reference: FieldCursor<'_>) -> Target {
        Target { port: reference.text("port").map(str::to_owned), ..self }
    }
}

impl Objects {
    /// Imports a route or a TraefikService. Returns false for any other object.
    pub fn import(&mut self, kind: &str, name: &NamespacedName, object: FieldCursor<'_>) -> bool {
        let spec = || object.get("spec").unwrap_or(object);
        if matches_kind_and_group(&[("TraefikService", TRAEFIK_GROUPS)], kind, object) {
            self.traefik_services.insert(name.clone(), read_traefik_service(spec(), &name.0));
            return true;
        }
        let mut known = ROUTE_KINDS.into_iter();
        let found = known.find(|(known, groups, ..)| matches_kind_and_group(&[(known, groups)], kind, object));
        let Some((kind, _, proxy_keyword, read_rules)) = found else { return false };
        let (spec, is_contour) = (spec(), kind == "HTTPProxy");
        let mut includes = Vec::new();
        if is_contour {
            let tcp = ["tcpproxy.include", "tcpproxy.includes"].into_iter().filter_map(|path| spec.at(path));
            for include in spec.items("includes").chain(tcp) {
                let namespace = include.text("namespace").unwrap_or(&name.0).to_owned();
                includes.extend(include.text("name").map(|name| (namespace, name.to_owned())));
            }
            self.included_proxies.extend(includes.iter().cloned());
        }
        if kind == "VirtualServer" {
            let delegates = spec.items("routes").filter_map(|route| route.text("route"));
            let split = |it: &str| it.split_once('/').map(|(namespace, name)| (namespace.to_owned(), name.to_owned()));
            includes.extend(delegates.map(|it| split(it).unwrap_or_else(|| (name.0.clone(), it.to_owned()))));
        }
        // Contour gives this status to an HTTPProxy that no root includes.
        let is_orphaned = is_contour && object.text("status.currentStatus") == Some("orphaned");
        let rules = if is_orphaned { Vec::new() } else { read_rules(spec, &name.0) };
        let needs_parent = is_contour && !is_orphaned && spec.get("virtualhost").is_none();
        self.routes
            .insert((name.clone(), kind), Route { line: object.line(), proxy_keyword, needs_parent, rules, includes });
        true
    }

    pub fn routes(&self) -> impl Iterator<Item = RouteSummary> {
        self.routes.iter().map(|((name, kind), route)| {
            let absent = |kind: &str, name: &NamespacedName| {
                RouteTarget::Unknown(format!("{kind} {}, which is not in the input", qualified_name(name)))
            };
            let child = if *kind == "VirtualServer" { "VirtualServerRoute" } else { "HTTPProxy" };
            let included = route.includes.iter().filter(|it| !self.routes.contains_key(&((*it).clone(), child)));
            let mut targets: Vec<RouteTarget> = included.map(|name| absent(child, name)).collect();
            for (backends, missing) in route.rules.iter().map(|rule| self.resolve(rule)) {
                targets.extend(backends.iter().map(Backend::to_target));
                targets.extend(missing.iter().map(|name| absent("TraefikService", name)));
            }
            RouteSummary::entry_point(kind, name, route.line, targets)
        })
    }

    pub fn add_request_paths(&self, cluster: &Cluster<'_>, paths: &mut RequestPaths) {
        let mut proxies = SortedMap::new();
        for ((name, kind), route) in &self.routes {
            let (subject, line) = (display_name(kind, &name.0, &name.1), route.line);
            if route.needs_parent && !self.included_proxies.contains(name) {
                let text = "it has no virtualhost, and no HTTPProxy in the input includes it; it is simulated anyway";
                paths.notes.warn(DiagnosticKind::DoubtfulRoute, line, &subject, text);
            }
            let proxy = &*proxies.entry(route.proxy_keyword).or_insert_with(|| {
                other_proxies::find_controller_proxy(route.proxy_keyword, cluster, &mut paths.notes)
            });
            for targets in &route.rules {
                let (backends, _) = self.resolve(targets);
                let Some(proxy) = proxy else {
                    let entry = UnknownEntry::without_pods(subject.clone(), route.proxy_keyword);
                    backends.iter().for_each(|it| paths.add_unknown_entry_point(cluster, &it.service, &entry, line));
                    continue;
                };
                let policy = ScenarioKeys::default();
                paths.add_rule(cluster, proxy, RoutingRule { name: name.clone(), line, backends, policy });
            }
        }
    }

    /// Replaces the TraefikServices among the targets of a rule with their Services. Returns the backends, and the
    /// TraefikServices that are not in the input.
    fn resolve(&self, targets: &[Target]) -> (Vec<Backend>, Vec<NamespacedName>) {
        let is_nested = targets.iter().any(|target| target.is_traefik_service);
        let mut pending = if is_nested { share_out(targets, NESTED_WEIGHT_TOTAL) } else { targets.to_vec() };
        pending.retain(|target| target.weight > 0);
        pending.reverse();
        let (mut backends, mut missing, mut expanded) = (Vec::<Backend>::new(), Vec::new(), SortedSet::new());
        while let Some(Target { name, port, is_traefik_service, weight }) = pending.pop() {
            if !is_traefik_service {
                match backends.iter_mut().find(|backend| backend.service == name) {
                    Some(backend) => backend.weight = backend.weight.saturating_add(weight),
                    None => backends.push(Backend::new(name, weight).with_port(port.as_deref())),
                }
                continue;
            }
            // Each TraefikService is expanded once, so that a cycle ends.
            match self.find_traefik_service(&name) {
                Some(inner) if expanded.insert(name.clone()) => {
                    pending.extend(share_out(inner, weight).into_iter().rev())
                }
                Some(_) => {}
                None => missing.push(name),
            }
        }
        (backends, missing)
    }

    /// Finds a TraefikService by its name, or by Traefik's own name for it, `NAMESPACE-NAME@kubernetescrd`.
    fn find_traefik_service(&self, name: &NamespacedName) -> Option<&Vec<Target>> {
        let Some(joined) = name.1.strip_suffix("@kubernetescrd") else { return self.traefik_services.get(name) };
        let mut all = self.traefik_services.iter();
        all.find(|((namespace, name), _)| format!("{namespace}-{name}") == joined).map(|(_, targets)| targets)
    }
}

/// Returns the targets that get requests, with their weights scaled to add up to about `total`.
fn share_out(targets: &[Target], total: u64) -> Vec<Target> {
    let sum = targets.iter().map(|target| u128::from(target.weight)).sum::<u128>().max(1);
    let share = |target: &Target| ((u128::from(target.weight) * u128::from(total) / sum) as u64).max(1);
    targets.iter().filter(|it| it.weight > 0).map(|target| Target { weight: share(target), ..target.clone() }).collect()
}

/// A Service without a weight gets no requests, unless no Service of its rule has a weight.
fn read_contour(spec: FieldCursor<'_>, namespace: &str) -> Vec<Vec<Target>> {
    let mut rules = Vec::new();
    for route in spec.items("routes").chain(spec.get("tcpproxy")) {
        let services = route.items("services").filter(|service| !service.is_true("mirror"));
        let target = |it: FieldCursor<'_>| {
            Some(Target::service(namespace, it.text("name")?, it.count("weight").unwrap_or(0)).with_port_of(it))
        };
        let mut targets: Vec<Target> = services.filter_map(target).collect();
        if targets.iter().all(|target| target.weight == 0) {
            targets.iter_mut().for_each(|target| target.weight = 1);
        }
        rules.push(targets);
    }
    rules
}

fn read_traefik(spec: FieldCursor<'_>, namespace: &str) -> Vec<Vec<Target>> {
    let targets =
        |route: FieldCursor<'_>| route.items("services").filter_map(|it| read_traefik_target(it, namespace)).collect();
    spec.items("routes").map(targets).collect()
}

/// Of a failover, only the main service is read. It gets all requests in normal operation.
fn read_traefik_service(spec: FieldCursor<'_>, namespace: &str) -> Vec<Target> {
    let weighted = spec.items("weighted.services").chain(spec.items("highestRandomWeight.services"));
    let single = ["mirroring", "failover.service"].into_iter().filter_map(|path| spec.at(path));
    weighted.chain(single).filter_map(|target| read_traefik_target(target, namespace)).collect()
}

/// Returns `None` for a service of Traefik itself, such as `api@internal`. One of another provider is never in the input.
fn read_traefik_target(target: FieldCursor<'_>, namespace: &str) -> Option<Target> {
    let name = target.text("name").filter(|name| !name.ends_with("@internal"))?;
    let service =
        Target::service(target.text("namespace").unwrap_or(namespace), name, target.count("weight").unwrap_or(1));
    let is_traefik_service = target.text("kind") == Some("TraefikService") || name.contains('@');
    Some(Target { is_traefik_service, ..service.with_port_of(target) })
}

fn read_kong(spec: FieldCursor<'_>, namespace: &str) -> Vec<Vec<Target>> {
    let names = spec.items("rules").filter_map(|rule| rule.text("backend.serviceName"));
    names.map(|name| vec![Target::service(namespace, name, 1)]).collect()
}

/// The service has the form `[SCHEME://]NAME[.NAMESPACE[.svc...]][:PORT]`.
fn read_emissary(spec: FieldCursor<'_>, namespace: &str) -> Vec<Vec<Target>> {
    let address = spec.text("service").filter(|_| !spec.is_true("shadow") && !spec.is_true("host_redirect"));
    let host = address.and_then(|address| address.rsplit("://").next()?.rsplit('@').next()?.split([':', '/']).next());
    match host.map(|host| host.split('.').collect::<Vec<_>>()).as_deref() {
        Some([name]) => vec![vec![Target::service(namespace, name, 1)]],
        Some([name, namespace] | [name, namespace, "svc", ..]) if !["com", "org", "net", "io"].contains(namespace) => {
            vec![vec![Target::service(namespace, name, 1)]]
        }
        // A name with dots stands for a host outside the cluster.
        _ => host.map(|host| vec![Target::service(namespace, host, 1)]).into_iter().collect(),
    }
}

fn read_apisix(spec: FieldCursor<'_>, namespace: &str) -> Vec<Vec<Target>> {
    const DEFAULT_WEIGHT: u64 = 100;
    let target = |it: FieldCursor<'_>| {
        Some(Target::service(namespace, it.text("serviceName")?, it.count("weight").unwrap_or(DEFAULT_WEIGHT)))
    };
    let targets =
        |rule: FieldCursor<'_>| rule.items("backends").chain(rule.get("backend")).filter_map(target).collect();
    spec.items("http").chain(spec.items("stream")).map(targets).collect()
}

/// Each upstream is taken as a rule of its own, so `splits` have no effect.
fn read_f5_nginx(spec: FieldCursor<'_>, namespace: &str) -> Vec<Vec<Target>> {
    let names = spec.items("upstreams").filter_map(|upstream| upstream.text("service"));
    names.map(|name| vec![Target::service(namespace, name, 1)]).collect()
}
