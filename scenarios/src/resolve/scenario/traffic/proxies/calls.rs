//! Builds the calls that proxies make: gateway routes, and the calls of workloads with a sidecar.

use super::{Backend, DeclaredProxy, MeshPolicy, PathResolver};
use crate::resolve::scenario::traffic::calls::DeclaredCall;
use sim_eks::objects::{Alternative, CallSettings, ProxyPolicy};
use sim_eks::plan::traffic::{Call, ClientPolicy, Reuse};
use sim_kernel::SortedSet;

/// The name of the `one_of` group that holds a gateway's routes. Each request takes exactly one route of the group,
/// chosen among the routes that apply to the request's traffic source.
const ROUTE_GROUP_NAME: &str = "routes of the proxy";

impl<'f> PathResolver<'_, 'f> {
    /// Routes the calls of workloads through their sidecars.
    pub(in crate::resolve::scenario::traffic) fn route_calls_through_sidecars(
        &self,
        calls: &mut Vec<DeclaredCall<'f>>,
    ) {
        let mut names: SortedSet<String> = calls.iter().map(|listed| listed.call.name.clone()).collect();
        for listed in std::mem::take(calls) {
            let sidecar = self
                .proxies
                .sidecars
                .get(&listed.caller)
                .filter(|_| self.directory.dependency_index(listed.call.to).is_none());
            match sidecar.filter(|_| self.proxies.gateway_of_workload(listed.caller).is_none()) {
                Some(sidecar) => {
                    calls.extend(self.calls_through_sidecar(&listed, &self.proxies.declared[*sidecar], &mut names))
                }
                None => calls.push(listed),
            }
        }
    }

    /// Adds a call from the gateway to each backend, for every route that some traffic source uses.
    pub(in crate::resolve::scenario::traffic) fn add_route_calls(&self, calls: &mut Vec<DeclaredCall<'f>>) {
        // Drop the calls to or from a gateway that the importer guessed from addresses in manifests. An address in a
        // proxy's configuration points to the proxy's control plane or default backend, and does not indicate an
        // application call.
        calls.retain(|listed| !(listed.settings.guessed && self.involves_gateway(listed)));
        let mut names: SortedSet<String> = calls.iter().map(|listed| listed.call.name.clone()).collect();
        for (&(from, route), sources) in &self.sources_by_route {
            let route = &self.proxies.routes[route];
            let proxy = &self.proxies.declared[route.proxy];
            for &Backend { target, traffic_fraction: share } in &route.backends {
                let mut policy = self.proxy_policy(proxy, target, false);
                if let Some(mesh) = self.mesh_policy(target).filter(|_| proxy.proxy.preset.is_istio()) {
                    mesh.policy_overrides.apply_destination_rule(&mut policy);
                }
                route.policy_overrides.apply(&mut policy);
                let mut settings = CallSettings::default();
                (settings.sources, settings.proxy) = (Some(sources.clone()), Some(policy));
                settings.alternative = Some(Alternative::new(ROUTE_GROUP_NAME, share));
                let name = reserve_unique_name(
                    &format!("{}-{}", self.directory.name(from), self.directory.name(target)),
                    &mut names,
                );
                let call = Call { name, to: target, fan_out: 1.0, required: true, client: ClientPolicy::default() };
                calls.push(DeclaredCall { caller: from, call, settings, fields: route.fields });
            }
        }
    }

    fn involves_gateway(&self, listed: &DeclaredCall<'_>) -> bool {
        let mut workloads = self.directory.workloads_of(listed.call.to).into_iter().chain([listed.caller]);
        workloads.any(|workload| self.proxies.gateway_of_workload(workload).is_some())
    }

    /// Returns the calls that replace `listed` when the caller has a sidecar. If a VirtualService splits the callee's
    /// traffic, there is one alternative call per backend. Otherwise there is a single call.
    fn calls_through_sidecar(
        &self,
        listed: &DeclaredCall<'f>,
        sidecar: &DeclaredProxy<'_>,
        names: &mut SortedSet<String>,
    ) -> Vec<DeclaredCall<'f>> {
        let host = listed.call.to;
        let mesh = self.proxies.mesh_policies.get(&host);
        let host_only = [Backend { target: host, traffic_fraction: 1.0 }];
        let backends = mesh.map(|mesh| &mesh.backends[..]).filter(|all| !all.is_empty()).unwrap_or(&host_only);
        let mut calls = Vec::new();
        for &Backend { target, traffic_fraction: share } in backends {
            let mut policy = self.proxy_policy(sidecar, host, listed.call.client.connections == Reuse::Multiplexed);
            mesh.into_iter().for_each(|mesh| mesh.policy_overrides.apply(&mut policy));
            self.mesh_policy(target)
                .into_iter()
                .for_each(|mesh_policy| mesh_policy.policy_overrides.apply_destination_rule(&mut policy));
            let (mut call, mut settings) = (Call { to: target, ..listed.call.clone() }, listed.settings.clone());
            (settings.proxy, settings.balancing) = (Some(policy), None);
            if backends.len() > 1 {
                call.name =
                    reserve_unique_name(&format!("{}-{}", listed.call.name, self.directory.name(target)), names);
                let new_group = || Alternative::new(format!("backends of {}", listed.call.name), 1.0);
                settings.alternative.get_or_insert_with(new_group).weight *= share;
            }
            calls.push(DeclaredCall { caller: listed.caller, call, settings, fields: listed.fields });
        }
        calls
    }

    /// Returns the settings, such as timeouts and retries, that a proxy uses for requests to `target`. Istio maps a
    /// Service's `trafficDistribution` to locality load balancing.
    fn proxy_policy(&self, listed: &DeclaredProxy<'_>, target: usize, is_grpc: bool) -> ProxyPolicy {
        let preset = listed.proxy.preset;
        let mut policy = preset.policy(is_grpc);
        policy.locality = preset.is_istio() && self.directory.traffic_distributions.contains_key(&target);
        listed.policy_overrides.apply(&mut policy);
        policy
    }

    /// Returns the mesh policy of `target`. If `target` has none, a broader Service may select all workloads of
    /// `target`, and the policy of that Service is returned.
    fn mesh_policy(&self, target: usize) -> Option<&MeshPolicy> {
        let (policies, subset) = (&self.proxies.mesh_policies, self.directory.workloads_of(target));
        let selects_all_workloads = |host: usize| {
            subset.iter().all(|workload| self.directory.shared_service_workloads(host).contains(workload))
        };
        policies
            .get(&target)
            .or_else(|| policies.iter().find(|(host, _)| selects_all_workloads(**host)).map(|(_, policy)| policy))
    }
}

/// Returns a call name that is not in `names` yet, and adds it to `names`. A suffix such as `-2` is appended if needed.
pub(super) fn reserve_unique_name(name: &str, names: &mut SortedSet<String>) -> String {
    let (mut candidate, mut number) = (name.to_owned(), 1);
    while !names.insert(candidate.clone()) {
        number += 1;
        candidate = format!("{name}-{number}");
    }
    candidate
}

/// Whether a call is a route of a gateway.
pub(super) fn is_gateway_route(settings: &CallSettings) -> bool {
    settings.alternative.as_ref().is_some_and(|alternative| alternative.group == ROUTE_GROUP_NAME)
}
