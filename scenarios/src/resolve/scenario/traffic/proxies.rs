//! Reads in-cluster proxies, their routes, and service mesh policies.
//!
//! A gateway, such as ingress-nginx, is simulated like any other workload, and each of its routes becomes a call to a
//! backend. A sidecar proxies the outbound calls of its workload.
//!
//! # Timeouts, policies and paths
//!
//! `try_timeout` starts once the proxy has a connection; until then `connect_timeout` and `timeout` apply. Each pass
//! through a proxy takes 0.5 ms (assumed), of which 0.2 ms is CPU. All requests count as idempotent unless you set
//! `non_idempotent`; nginx does not retry a POST that it has sent. Locality is on for Istio if the Service has a
//! `traffic_distribution`.
//!
//! A route overrides a mesh policy, which overrides the proxy's keys and its preset. Istio gateways use only a mesh
//! policy's DestinationRule settings: the connect timeout, balancing, locality, outlier detection and keep-alive. To
//! chain proxies, use another proxy as a route's backend. `--set` and variants change these tables by name, as in
//! `--set routes.web.retries=0`.
//!
//! Traffic to a proxy itself is spread evenly over its routes. The verdict has a warning if a workload's entry point is
//! not modeled (`[[unknown_entries]]`), if it has both a load balancer and a route, or if it comes from `-f` and no
//! file says how requests reach it.
//!
//! Each backend of a route is a call named `PROXY-BACKEND`, after the two workloads, and has the metrics of calls.
//! Calls through a proxy or a sidecar also record `call.NAME.retries` and `call.NAME.ejections`.

mod calls;
mod entry_points;
mod paths;
mod policy;
mod servers;

use super::tables;
use super::target_directory::{NameIndex, TargetDirectory};
use super::values::{
    HOUR, SECOND, ZERO, optional_str, read_duration_in_range, read_time_distribution, reject, reject_keys_if_set,
};
use crate::resolve::scenario::deployment_index::DeploymentIndex;
use crate::tables::fields::{Errors, Fields, unknown_name_message};
use crate::text::problem::quoted;
pub(super) use paths::PathResolver;
use policy::PolicyOverrides;
use sim_eks::Model;
use sim_eks::objects::{Proxy, ProxyPreset};
use sim_kernel::{CompactSort, SortedMap};

const SIDECAR_PRESET: &str = "istio-sidecar";

/// The proxies, routes and mesh policies of a scenario. Workloads and backends are identified by their index in the
/// [`TargetDirectory`].
#[derive(Default)]
pub(super) struct Proxies<'f> {
    declared: Vec<DeclaredProxy<'f>>,
    proxy_names: NameIndex,
    routes: Vec<Route<'f>>,
    route_names: NameIndex,
    /// The mesh policies, keyed by the [`TargetDirectory`] index of the Service that they apply to.
    mesh_policies: SortedMap<usize, MeshPolicy>,
    /// Maps a workload index to the index of the workload's sidecar in `declared`.
    sidecars: SortedMap<usize, usize>,
}

struct DeclaredProxy<'f> {
    proxy: Proxy,
    /// The workload that runs the proxy; `None` for a sidecar.
    workload: Option<usize>,
    policy_overrides: PolicyOverrides,
    fields: &'f Fields,
}

struct Route<'f> {
    /// The index in [`Proxies::declared`] of the proxy that serves this route.
    proxy: usize,
    /// The workload that runs the proxy.
    proxy_workload: usize,
    /// The backends, by descending weight. Never empty.
    backends: Vec<Backend>,
    policy_overrides: PolicyOverrides,
    fields: &'f Fields,
}

struct MeshPolicy {
    /// The weighted backends. Empty if requests go to the Service's own pods.
    backends: Vec<Backend>,
    policy_overrides: PolicyOverrides,
}

#[derive(Clone, Copy)]
struct Backend {
    target: usize,
    /// The backend's fraction of the requests, above zero.
    traffic_fraction: f64,
}

impl<'f> Proxies<'f> {
    /// Reads `proxies`, `routes`, `mesh_policies` and the `sidecar` of each workload.
    pub fn read(file: &'f Fields, directory: &TargetDirectory, model: &Model, errors: &mut Errors) -> Self {
        let mut all = Proxies::default();
        for fields in tables(file, "proxies") {
            all.proxy_names.add(fields, all.declared.len(), errors);
            all.declared.push(read_proxy(fields, directory, model, errors));
        }
        for fields in tables(file, "routes") {
            if let Some(route) = all.read_route(fields, directory, errors) {
                all.route_names.add(fields, all.routes.len(), errors);
                all.routes.push(route);
            }
        }
        let mut policy_names = NameIndex::default();
        for fields in tables(file, "mesh_policies") {
            let policy = MeshPolicy {
                backends: read_backends(fields, directory, errors),
                policy_overrides: policy::read(fields, errors),
            };
            if let Some(target) = directory.resolve_service(fields, "name", errors) {
                policy_names.add(fields, target, errors);
                all.mesh_policies.entry(target).or_insert(policy);
            }
        }
        let index = DeploymentIndex::of(&model.deployments);
        for fields in tables(file, "deployments").iter().filter(|fields| fields.has("sidecar")) {
            if let (Some(workload), Some(sidecar)) = (index.find_table(fields), all.resolve_sidecar(fields, errors)) {
                all.sidecars.insert(workload, sidecar);
            }
        }
        all
    }

    /// Returns the pair `(gateway workload, backend)` for each backend of each route. Both values are
    /// [`TargetDirectory`] indices.
    pub fn gateway_backend_pairs(&self) -> impl Iterator<Item = (usize, usize)> {
        self.routes.iter().flat_map(|route| route.backends.iter().map(|backend| (route.proxy_workload, backend.target)))
    }

    fn read_route(&self, fields: &'f Fields, directory: &TargetDirectory, errors: &mut Errors) -> Option<Route<'f>> {
        let (policy_overrides, mut backends) = (policy::read(fields, errors), read_backends(fields, directory, errors));
        if fields.has("backends") {
            reject_keys_if_set(fields, &["service"], "cannot be set together with backends", errors);
        } else {
            let target =
                directory.resolve_service(fields, if fields.has("service") { "service" } else { "name" }, errors);
            backends.extend(target.map(|target| Backend { target, traffic_fraction: 1.0 }));
        }
        let proxy = if fields.has("proxy") {
            self.resolve_proxy(fields, "proxy", errors)?
        } else {
            self.default_gateway(fields, errors)?
        };
        if self.declared[proxy].proxy.is_sidecar() {
            reject(fields, "proxy", "a sidecar has no routes; use mesh_policies", errors);
        }
        let workload = self.declared[proxy].workload?;
        (!backends.is_empty()).then_some(Route { proxy, proxy_workload: workload, backends, policy_overrides, fields })
    }

    /// Returns the proxy for a route that has no `proxy` key. The scenario must have exactly one proxy that is not a
    /// sidecar.
    fn default_gateway(&self, route: &Fields, errors: &mut Errors) -> Option<usize> {
        let gateways: Vec<usize> =
            (0..self.declared.len()).filter(|it| !self.declared[*it].proxy.is_sidecar()).collect();
        if let [only] = gateways[..] {
            return Some(only);
        }
        reject(
            route,
            "proxy",
            format!("missing required key; {} proxies could serve this route", gateways.len()),
            errors,
        );
        None
    }

    /// Resolves a workload's `sidecar` key to a proxy index. The value `istio-sidecar` needs no entry in `proxies`.
    fn resolve_sidecar(&mut self, fields: &'f Fields, errors: &mut Errors) -> Option<usize> {
        if optional_str(fields, "sidecar")? == SIDECAR_PRESET && self.proxy_names.find(SIDECAR_PRESET, None).is_empty()
        {
            let proxy = ProxyPreset::IstioSidecar.proxy(SIDECAR_PRESET.to_owned());
            self.declared.push(DeclaredProxy {
                proxy,
                workload: None,
                policy_overrides: PolicyOverrides::default(),
                fields,
            });
            return Some(self.declared.len() - 1);
        }
        let index = self.resolve_proxy(fields, "sidecar", errors)?;
        if !self.declared[index].proxy.is_sidecar() {
            reject(fields, "sidecar", format!("expected a proxy with the preset \"{SIDECAR_PRESET}\""), errors);
            return None;
        }
        Some(index)
    }

    /// Returns the index of the proxy whose name is the value of `key`.
    fn resolve_proxy(&self, fields: &Fields, key: &str, errors: &mut Errors) -> Option<usize> {
        let name = fields.text(key)?;
        let problem = match self.proxy_names.find(name, optional_str(fields, "namespace"))[..] {
            [only] => return Some(only),
            [] if self.declared.is_empty() => {
                format!("unknown proxy {}; the scenario has no [[proxies]]", quoted(name))
            }
            [] => unknown_name_message(name, self.declared.iter().map(|listed| listed.proxy.name.as_str())),
            _ => format!("{} exists in several namespaces; use NAMESPACE/NAME", quoted(name)),
        };
        reject(fields, key, problem, errors);
        None
    }

    /// Returns the index of the gateway proxy that a workload runs, if any.
    fn gateway_of_workload(&self, workload: usize) -> Option<usize> {
        self.declared.iter().position(|listed| listed.workload == Some(workload))
    }
}

fn read_proxy<'f>(
    fields: &'f Fields,
    directory: &TargetDirectory,
    model: &Model,
    errors: &mut Errors,
) -> DeclaredProxy<'f> {
    let name = optional_str(fields, "name").unwrap_or_default();
    let preset = match optional_str(fields, "preset").unwrap_or(name) {
        "ingress-nginx" => ProxyPreset::IngressNginx,
        "istio-gateway" => ProxyPreset::IstioGateway,
        SIDECAR_PRESET => ProxyPreset::IstioSidecar,
        _ => ProxyPreset::Generic,
    };
    let mut proxy = preset.proxy(name.to_owned());
    proxy.control_plane =
        directory.resolve_deployment(fields, "control_plane", errors).map(|it| model.workload_full_name(it));
    proxy.endpoint_lag = read_time_distribution(fields, "endpoint_lag", errors).unwrap_or(proxy.endpoint_lag);
    proxy.shutdown_delay =
        read_duration_in_range(fields, "shutdown_delay", ZERO..=HOUR, errors).unwrap_or(proxy.shutdown_delay);
    proxy.drain_time = read_duration_in_range(fields, "drain_time", ZERO..=HOUR, errors).unwrap_or(proxy.drain_time);
    proxy.accept_time = read_duration_in_range(fields, "accept_time", ZERO..=HOUR, errors).unwrap_or(proxy.accept_time);
    proxy.native = fields.flag("native") == Some(&true);
    proxy.latency = read_duration_in_range(fields, "latency", ZERO..=SECOND, errors).unwrap_or(proxy.latency);
    proxy.cpu_per_request =
        read_duration_in_range(fields, "cpu_per_request", ZERO..=SECOND, errors).unwrap_or(proxy.cpu_per_request);
    let workload = if proxy.is_sidecar() {
        reject_keys_if_set(
            fields,
            &["deployment"],
            "does not apply to a sidecar; set sidecar on the workload instead",
            errors,
        );
        None
    } else {
        reject_keys_if_set(fields, &["native"], "applies only to a sidecar", errors);
        directory.resolve_deployment(fields, if fields.has("deployment") { "deployment" } else { "name" }, errors)
    };
    DeclaredProxy { proxy, workload, policy_overrides: policy::read(fields, errors), fields }
}

/// Reads the `backends` of a route or mesh policy, sorted by descending weight. Backends with weight 0 are left out. A
/// backend name is looked up in the namespace of `parent` first.
fn read_backends(parent: &Fields, directory: &TargetDirectory, errors: &mut Errors) -> Vec<Backend> {
    let (listed, namespace) = (tables(parent, "backends"), optional_str(parent, "namespace"));
    let weight = |fields: &Fields| fields.count("weight").map_or(1.0, |weight| *weight as f64);
    let total: f64 = listed.iter().map(weight).sum();
    if parent.tables("backends").is_some() && total == 0.0 {
        reject(parent, "backends", "expected at least one backend with a weight above 0", errors);
    }
    let mut backends = Vec::new();
    for fields in listed {
        if fields.has("service") == fields.has("deployment") {
            reject(fields, "service", "expected exactly one of service and deployment", errors);
        } else if let Some(target) =
            directory.resolve_backend(fields, namespace, errors).filter(|_| weight(fields) > 0.0)
        {
            backends.push(Backend { target, traffic_fraction: weight(fields) / total });
        }
    }
    backends.compact_sort_by(|one, other| other.traffic_fraction.total_cmp(&one.traffic_fraction));
    backends
}

/// Whether at least one workload serves both destinations. `one` and `other` are [`TargetDirectory`] indices.
fn has_common_workload(one: usize, other: usize, directory: &TargetDirectory) -> bool {
    let others = directory.workloads_of(other);
    directory.workloads_of(one).iter().any(|workload| others.contains(workload))
}
