//! Collects the load balancers, proxies and routes through which requests reach Services, and converts them to scenario
//! tables.

use super::super::{NamespacedName, qualified_name, reserve_unique_name};
use super::notes::Notes;
use super::settings::ScenarioKeys;
use super::{Cluster, ClusterWorkload, TrafficTables};
use crate::diagnostics::Diagnostics;
use crate::import::workloads::buffered_diagnostics::display_name;
use crate::scenario::table_builder::Table;
use crate::scenario::tree::Line;
use sim_kernel::internal::{CompactSort, SortedMap, SortedSet};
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
}

impl Backend {
    pub fn new(service: NamespacedName, weight: u64) -> Backend {
        Backend { service, workload: None, weight }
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
    pub notes: Notes,
    pub balancers: Vec<Balancer>,
    /// The scenario's `proxies` tables: one per proxy workload, and one per distinct sidecar configuration.
    pub proxies: SortedMap<NamespacedName, Table>,
    pub mesh_policies: Vec<Table>,
    pub sidecar_names: SortedMap<usize, String>,
    routes: SortedMap<RouteKey, Table>,
    unknown_entry_points: SortedMap<NamespacedName, Table>,
    proxy_workload_indices: SortedSet<usize>,
}

impl RequestPaths {
    /// Returns whether the input has a workload behind this Service. Adds a note if there is no such workload.
    pub fn check_has_workload(&mut self, cluster: &Cluster<'_>, service: &NamespacedName, line: Line) -> bool {
        let is_served = !cluster.workloads_behind(service).is_empty();
        if !is_served {
            let text = "its Service has no Deployment or StatefulSet in the input, so it gets no requests";
            self.notes.add_assumption(&display_name("backend", &service.0, &service.1), line, text);
        }
        is_served
    }

    /// Records that requests reach a Service through a load balancer or proxy that is not simulated. `entry` describes
    /// that load balancer or proxy.
    pub fn add_unknown_entry_point(
        &mut self,
        cluster: &Cluster<'_>,
        service: &NamespacedName,
        entry: &str,
        line: Line,
    ) {
        if self.check_has_workload(cluster, service, line) {
            let mut table = with_name_and_namespace(service, Table::new(line));
            table.set_text("entry", line, entry);
            self.unknown_entry_points.entry(service.clone()).or_insert(table);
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
        rule.backends.retain(|backend| backend.weight > 0 && !is_itself(&backend.service));
        if proxy.workload.service_backend.is_none() {
            let entry = format!("{} in the {}", proxy.product_name, proxy.workload.key.display_name());
            return rule
                .backends
                .iter()
                .for_each(|it| self.add_unknown_entry_point(cluster, &it.service, &entry, rule.line));
        }
        let listed = rule.backends.len();
        rule.backends.retain(|backend| self.check_has_workload(cluster, &backend.service, rule.line));
        let services: SortedSet<&NamespacedName> = rule.backends.iter().map(|backend| &backend.service).collect();
        let Some(&first) = services.first() else { return };
        if rule.backends.len() < listed {
            let text = "a weighted backend has no workload in the input, so the other backends get its requests";
            self.notes.add_traffic_caveat("route with a missing backend", rule.line, text);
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
            self.notes.add_assumption(&display_name("Service", &name.0, &name.1), known.line(), text);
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
        ];
        self.notes.report(diagnostics);
        TrafficTables {
            scenario_lists: lists,
            sidecars: self.sidecar_names,
            proxy_workloads: self.proxy_workload_indices,
            single_pod_workloads: Vec::new(),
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
            tables.push(table);
            if first != *origin {
                let kind = match first {
                    BalancerOrigin::TargetGroupBinding => "its TargetGroupBinding",
                    BalancerOrigin::Service | BalancerOrigin::InternalService => "the Service itself",
                    BalancerOrigin::Ingress => "its Ingress",
                    BalancerOrigin::Gateway => "its Gateway",
                };
                let text = format!(
                    "the Service has several load balancers, so traffic uses that of {kind} unless the scenario \
                     selects another"
                );
                self.notes.add_assumption(&display_name("Service", &service.0, &service.1), *line, &text);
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
