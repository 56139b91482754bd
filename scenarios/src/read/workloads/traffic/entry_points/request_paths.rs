//! Collects the load balancers, proxies and routes through which requests reach Services, and converts them to scenario
//! tables.

use super::super::{NamespacedName, qualified_name, reserve_unique_name};
use super::routes::{RouteSummary, RouteTarget};
use super::settings::ScenarioKeys;
use super::{Cluster, ClusterWorkload, Routes, TrafficTables};
use crate::read::workloads::buffered_diagnostics::display_name;
use crate::tables::account::{Account, Fate};
use crate::tables::diagnostics::Diagnostics;
use crate::tables::table_builder::Table;
use crate::tables::tree::Line;
use sim_eks::objects::{Defect, DefectKind, Severity};
use sim_kernel::{CompactSort, SortedMap, SortedSet};
use std::cmp::Reverse;

/// The maximum weight of a route's backend in a scenario.
const WEIGHT_MAX: u64 = 1_000_000;

/// The kind of object for which a load balancer was created. If a Service has several load balancers, its traffic uses
/// the one whose origin is listed first in this enum.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum BalancerOrigin {
    TargetGroupBinding,
    Service,
    Ingress,
    Gateway,
    InternalIngress,
    InternalService,
}

/// A load balancer with one target group.
pub(super) struct Balancer {
    pub origin: BalancerOrigin,
    pub name: String,
    pub service: NamespacedName,
    pub line: Line,
    pub scenario_keys: ScenarioKeys,
}

/// A weighted destination of a route.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Backend {
    pub service: NamespacedName,
    /// The target workload, if the route selects only one of the Service's workloads.
    pub workload: Option<NamespacedName>,
    pub weight: u64,
    /// The name or number of the Service's port.
    pub port: Option<String>,
}

impl Backend {
    pub fn new(service: NamespacedName, weight: u64) -> Backend {
        Backend { service, workload: None, weight, port: None }
    }

    pub fn with_port(self, port: Option<&str>) -> Backend {
        Backend { port: port.map(str::to_owned), ..self }
    }

    pub fn to_target(&self) -> RouteTarget {
        RouteTarget::Service(self.service.clone(), self.port.clone())
    }
}

/// A rule of an Ingress, an HTTPRoute or a VirtualService.
pub(super) struct RoutingRule {
    /// The name to give the route if the rule splits requests among several Services by weight.
    pub name: NamespacedName,
    pub line: Line,
    pub backends: Vec<Backend>,
    pub policy: ScenarioKeys,
}

/// A workload that forwards requests.
pub(super) struct Proxy<'a> {
    pub workload: ClusterWorkload<'a>,
    /// The proxy's product name, such as `ingress-nginx`, as shown in notes.
    pub product_name: &'a str,
    pub scenario_keys: ScenarioKeys,
}

/// A load balancer or proxy that is not simulated.
pub(super) struct UnknownEntry {
    /// A noun phrase, such as `Ingress class traefik`.
    description: String,
    fate: Fate,
    /// The reason for its fate, as a clause.
    reason: &'static str,
    /// The name and the severity of its defect, if it is unresolved.
    defect: Option<(String, Severity)>,
}

impl UnknownEntry {
    /// Describes a proxy whose pods are not in the input. `name` is its class or its Gateway.
    pub fn without_pods(description: String, name: &str) -> UnknownEntry {
        let reason = "its proxy is not in the input. Add the manifests of its controller, or use ekssim snapshot";
        UnknownEntry { description, fate: Fate::Unresolved, reason, defect: Some((name.to_owned(), Severity::Open)) }
    }

    /// Describes an entry point whose Gateway is not in the input.
    pub fn without_gateway(description: String, name: &str) -> UnknownEntry {
        let reason = "that Gateway is not in the input. Add its manifest and that of its controller";
        UnknownEntry { reason, ..UnknownEntry::without_pods(description, name) }
    }

    pub fn of_listener_set() -> UnknownEntry {
        let reason = "ListenerSets are not read. Name the Gateway as a parent of the route too";
        UnknownEntry { reason, ..UnknownEntry::without_pods("the Gateway of a ListenerSet".to_owned(), "listener-set") }
    }

    pub fn run_by_aws(description: String, reason: &'static str) -> UnknownEntry {
        UnknownEntry { description, fate: Fate::RunByAws, reason, defect: None }
    }
}

/// The key that identifies and orders the routes. If several routes have the same name, the first route in this order
/// keeps the name and receives the traffic. The other routes get a numeric suffix.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct RouteKey {
    name: NamespacedName,
    /// Whether the route has a single Service and no weights.
    is_unweighted: bool,
    proxy_replicas: Reverse<u64>,
    proxy: NamespacedName,
}

/// The load balancers, proxies and routes collected so far.
#[derive(Default)]
pub(super) struct RequestPaths {
    pub notes: Diagnostics,
    pub account: Account,
    /// The value of each exclusive annotation in each IngressGroup.
    pub group_settings: SortedMap<(String, &'static str), String>,
    /// The unresolved proxies and entry points, by name.
    defects: SortedMap<String, (Line, Defect)>,
    /// The calls that a proxy on the way to a Service stands for.
    pub calls: Vec<Table>,
    pub balancers: Vec<Balancer>,
    /// The scenario's `proxies` tables: one per proxy workload, and one per distinct sidecar configuration.
    pub proxies: SortedMap<NamespacedName, Table>,
    pub mesh_policies: Vec<Table>,
    pub sidecar_names: SortedMap<usize, String>,
    routes: SortedMap<RouteKey, Table>,
    unknown_entry_points: SortedMap<NamespacedName, Table>,
    proxy_workload_indices: SortedSet<usize>,
    workloads_with_rules: SortedSet<usize>,
    /// Whether the input has any Ingress or route for requests from outside.
    has_routes: bool,
}

impl RequestPaths {
    pub fn new(routes: &[RouteSummary]) -> RequestPaths {
        let is_route = |it: &RouteSummary| it.is_entry_point && !["Service", "TargetGroupBinding"].contains(&&*it.kind);
        RequestPaths { has_routes: routes.iter().any(is_route), ..RequestPaths::default() }
    }

    /// Records that requests reach a Service through a load balancer or proxy that is not simulated.
    pub fn add_unknown_entry_point(
        &mut self,
        cluster: &Cluster<'_>,
        service: &NamespacedName,
        entry: &UnknownEntry,
        line: Line,
    ) {
        let (UnknownEntry { description, fate, reason, defect }, service) =
            (entry, cluster.traffic.follow_alias(service));
        self.account.add(description, line, *fate, *reason);
        if let Some((name, severity)) = defect {
            let text = format!("requests to {} pass {description}, but {reason}", qualified_name(service));
            self.add_defect(name, line, *severity, text);
        }
        if cluster.has_workload(service) {
            let mut table = with_name_and_namespace(service, Table::new(line));
            table.set_text("entry", line, description);
            self.unknown_entry_points.entry(service.clone()).or_insert(table);
        }
    }

    /// Names a Gateway or an ingress controller whose routes may be missing. Beside other routes it may merely be unused.
    pub fn add_entry_point_without_routes(&mut self, kind: &str, name: &NamespacedName, line: Line) {
        let (subject, reason) = (display_name(kind, &name.0, &name.1), "has no route in the input");
        let text = format!("{subject} {reason}, so no service counts as public through it. Add its routes");
        let severity = if self.has_routes { Severity::Named } else { Severity::Open };
        self.add_defect(&qualified_name(name), line, severity, text);
        self.account.add(format!("the routes of {subject}"), line, Fate::Unresolved, format!("it {reason}"));
    }

    /// Returns whether a rule passes the workload, even if none of its backends is in the input.
    pub fn is_used_as_proxy(&self, host: ClusterWorkload<'_>) -> bool {
        self.workloads_with_rules.contains(&host.index)
    }

    /// Makes the target of each routed ExternalName Service public, if no load balancer or proxy leads to it so far.
    pub fn add_alias_targets(&mut self, cluster: &Cluster<'_>, routes: &[RouteSummary]) {
        let mut reached: SortedSet<NamespacedName> = self.routes.keys().map(|key| key.name.clone()).collect();
        reached.extend(self.balancers.iter().map(|it| it.service.clone()));
        let entry = UnknownEntry::run_by_aws("an ExternalName Service".to_owned(), "it is a name in the cluster's DNS");
        for route in routes.iter().filter(|route| route.is_entry_point) {
            for (alias, target) in route.services().map(|it| (it, cluster.traffic.follow_alias(it))) {
                if alias != target && !reached.contains(target) {
                    self.add_unknown_entry_point(cluster, target, &entry, route.line);
                }
            }
        }
    }

    pub fn add_defect(&mut self, name: &str, line: Line, severity: Severity, text: String) {
        let defect = Defect::new(DefectKind::Unresolved, name, severity, text);
        if self.defects.get(name).is_none_or(|(_, known)| severity < known.severity) {
            self.defects.insert(name.to_owned(), (line, defect));
        }
    }

    /// Adds the routes for one rule of a proxy. Each backend Service gets a route. A rule with several backends also
    /// gets a route that splits the requests by weight.
    pub fn add_rule(&mut self, cluster: &Cluster<'_>, proxy: &Proxy<'_>, mut rule: RoutingRule) {
        let is_itself = |service: &NamespacedName| {
            cluster
                .workloads_behind(service)
                .iter()
                .any(|backend_workload| backend_workload.index == proxy.workload.index)
        };
        self.workloads_with_rules.insert(proxy.workload.index);
        rule.backends.iter_mut().for_each(|it| it.service = cluster.traffic.follow_alias(&it.service).clone());
        rule.backends.retain(|backend| backend.weight > 0 && !is_itself(&backend.service));
        if proxy.workload.service_backend.is_none() {
            let key = proxy.workload.key;
            let entry = UnknownEntry {
                description: format!("{} in the {}", proxy.product_name, key.display_name()),
                fate: Fate::Unresolved,
                reason: "no Service leads to its pods, so they are not simulated as a proxy",
                defect: Some((format!("{}/{}", key.namespace, key.name), Severity::Named)),
            };
            return rule
                .backends
                .iter()
                .for_each(|it| self.add_unknown_entry_point(cluster, &it.service, &entry, rule.line));
        }
        let subject = format!("the proxy in {}", proxy.workload.key.display_name());
        self.account.add(subject, proxy.workload.line(), Fate::Simulated, proxy.product_name);
        let listed = rule.backends.len();
        rule.backends.retain(|backend| cluster.has_workload(&backend.service));
        let services: SortedSet<&NamespacedName> = rule.backends.iter().map(|backend| &backend.service).collect();
        let Some(&first) = services.first() else { return };
        if rule.backends.len() < listed {
            let text = "a weighted backend has no workload in the input, so the other backends get its requests";
            self.notes.add_caveat("route with a missing backend", rule.line, text);
        }
        let name = proxy.workload.name_in_scenario();
        self.proxy_workload_indices.insert(proxy.workload.index);
        self.proxies
            .entry(name.clone())
            .or_insert_with(|| with_name_and_namespace(&name, proxy.scenario_keys.to_table(proxy.workload.line())));
        let is_split = rule.backends.len() > 1 || rule.backends[0].workload.is_some();
        if is_split {
            let mut table = rule.policy.to_table(rule.line);
            table.set_table_list("backends", rule.line, backend_tables(&rule.backends, rule.line));
            self.add_route(if services.len() == 1 { first } else { &rule.name }, false, proxy.workload, table);
        }
        let has_own_route = |service: &&NamespacedName| !is_split || services.len() > 1 && **service != rule.name;
        for service in services.iter().copied().filter(has_own_route) {
            let mut table = rule.policy.to_table(rule.line);
            table.set_text("service", rule.line, qualified_name(service));
            self.add_route(service, true, proxy.workload, table);
        }
    }

    fn add_route(&mut self, name: &NamespacedName, is_plain: bool, proxy: ClusterWorkload<'_>, table: Table) {
        let proxy_replicas = Reverse(proxy.workload.replicas.unwrap_or(1));
        let key =
            RouteKey { name: name.clone(), is_unweighted: is_plain, proxy_replicas, proxy: proxy.name_in_scenario() };
        let known = self.routes.entry(key).or_insert_with(|| table.clone());
        if !known.has_same_content(&table) {
            let text = "several rules with different timeouts, retries or weights route to it, and all requests follow the \
                 first";
            self.notes.note_assumption(known.line(), display_name("Service", &name.0, &name.1), text);
        }
    }

    pub fn into_tables(mut self, diagnostics: &mut Diagnostics) -> TrafficTables {
        let balancers = self.balancer_tables();
        let mut taken = SortedSet::new();
        let routes = self.routes.into_iter().map(|(RouteKey { name: (namespace, name), proxy, .. }, mut table)| {
            table.set_text("proxy", table.line(), qualified_name(&proxy));
            let name = reserve_unique_name(&name, &namespace, &mut taken);
            with_name_and_namespace(&(namespace, name), table)
        });
        let lists = vec![
            ("load_balancers", balancers),
            ("proxies", self.proxies.into_values().collect()),
            ("routes", routes.collect()),
            ("mesh_policies", self.mesh_policies),
            ("unknown_entries", self.unknown_entry_points.into_values().collect()),
            ("calls", self.calls),
        ];
        self.notes.flush_grouped_to(diagnostics);
        diagnostics.account.merge(self.account);
        self.defects.into_values().for_each(|(line, defect)| diagnostics.add_defect(line, defect));
        TrafficTables {
            scenario_lists: lists,
            sidecars: self.sidecar_names,
            proxy_workloads: self.proxy_workload_indices,
            single_pod_workloads: Vec::new(),
            routes: Routes::default(),
        }
    }

    fn balancer_tables(&mut self) -> Vec<Table> {
        self.balancers.compact_sort_by_key(|balancer| balancer.origin);
        let (mut tables, mut taken, mut first_origins) = (Vec::new(), SortedSet::new(), SortedMap::new());
        for Balancer { origin, name, service, line, scenario_keys: keys } in &self.balancers {
            let first = *first_origins.entry(service).or_insert(*origin);
            if first != *origin && *name == service.1 {
                // Traffic uses the load balancer named after its Service, so reserve that name for the preferred one.
                taken.insert(service.clone());
            }
            let name = reserve_unique_name(name, &service.0, &mut taken);
            let mut table = with_name_and_namespace(&(service.0.clone(), name), keys.to_table(*line));
            table.set_text("service", *line, qualified_name(service));
            table.set_flag("secondary", *line, first != *origin);
            tables.push(table);
            if first != *origin {
                let kind = match first {
                    BalancerOrigin::TargetGroupBinding => "its TargetGroupBinding",
                    BalancerOrigin::Service | BalancerOrigin::InternalService => "the Service itself",
                    BalancerOrigin::Ingress | BalancerOrigin::InternalIngress => "its Ingress",
                    BalancerOrigin::Gateway => "its Gateway",
                };
                let text = format!(
                    "the Service has several load balancers, so traffic uses that of {kind} unless the scenario \
                     selects another"
                );
                self.notes.note_assumption(*line, display_name("Service", &service.0, &service.1), &text);
            }
        }
        tables
    }
}

/// Adds `name` and `namespace` to a table.
pub(super) fn with_name_and_namespace((namespace, name): &NamespacedName, mut table: Table) -> Table {
    let line = table.line();
    table.set_text("name", line, name).set_text("namespace", line, namespace);
    table
}

pub(super) fn backend_tables(backends: &[Backend], line: Line) -> Vec<Table> {
    let largest = backends.iter().map(|backend| backend.weight).max().unwrap_or(1);
    let divisor = largest.div_ceil(WEIGHT_MAX).max(1);
    let table = |backend: &Backend| {
        let mut table = Table::new(line);
        match &backend.workload {
            Some(workload) => table.set_text("deployment", line, qualified_name(workload)),
            None => table.set_text("service", line, qualified_name(&backend.service)),
        };
        table.set_integer("weight", line, backend.weight / divisor);
        table
    };
    backends.iter().map(table).collect()
}
