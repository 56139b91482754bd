//! Configures the workloads that run a gateway or a sidecar proxy, using the defaults of that proxy's preset.

use super::{DeclaredProxy, PathResolver};
use crate::resolve::scenario::traffic::note_assumption;
use crate::tables::fields::Errors;
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind, PROXY_WORKERS, Proxy, RetryOn};
use sim_eks::plan::PodStop;
use sim_eks::plan::traffic::{OnSigterm, Server};
use sim_kernel::Distribution;

impl<'f> PathResolver<'_, 'f> {
    /// Returns the proxy of a workload that is a gateway, such as an ingress controller. Returns `None` for other
    /// workloads.
    fn gateway_proxy_of(&self, workload: usize) -> Option<&DeclaredProxy<'f>> {
        let route = self.sources_by_route.range((workload, 0)..(workload + 1, 0)).next().map(|((_, route), _)| *route);
        let index =
            route.map(|route| self.proxies.routes[route].proxy).or_else(|| self.proxies.gateway_of_workload(workload));
        index.map(|index| &self.proxies.declared[index])
    }

    fn sidecar_proxy_of(&self, workload: usize) -> Option<&DeclaredProxy<'f>> {
        self.proxies.sidecars.get(&workload).map(|index| &self.proxies.declared[*index])
    }

    /// Gives each gateway the service time, CPU cost and shutdown behavior of its proxy preset. Values that the
    /// gateway's workload sets explicitly are kept.
    pub(in crate::resolve::scenario::traffic) fn configure_servers(&self, model: &mut Model) {
        let plan = &mut model.plan;
        for index in plan.traffic.workload_servers().into_iter().rev() {
            let servers = &mut plan.traffic.servers;
            let backend_bytes = servers[index].calls.iter().filter_map(|call| servers.get(call.to)?.bytes).max();
            let server = &mut servers[index];
            let stop = &mut plan.deployments[server.deployment].control.start.stop;
            if let Some(gateway) = self.gateway_proxy_of(server.deployment) {
                configure_gateway(server, stop, &gateway.proxy);
                server.bytes = server.bytes.or(backend_bytes);
            } else if let Some(sidecar) = self.sidecar_proxy_of(server.deployment).filter(|it| !it.proxy.native) {
                // The pod keeps its IP address until its last container, which may be the sidecar, has exited.
                let after_hook = sidecar.proxy.exits_after().max(stop.pre_stop) - stop.pre_stop;
                let assumed = (server.on_sigterm != OnSigterm::Ignore).then_some(PodStop::ASSUMED_EXIT_TIME);
                stop.ends_after = stop.ends_after.or(assumed).map(|own| own.max(after_hook));
            }
        }
    }

    /// Stores each server's proxy in the model, and adds notes about proxy behavior that is not simulated. Proxies are
    /// stored by server name, so call this after all servers have been renamed.
    pub(in crate::resolve::scenario::traffic) fn store_proxies(&self, model: &mut Model, errors: &Errors) {
        for index in model.traffic.workload_servers() {
            let Server { name, deployment, .. } = model.traffic.servers[index].clone();
            let (gateway, sidecar) = (self.gateway_proxy_of(deployment), self.sidecar_proxy_of(deployment));
            let Some(listed) = gateway.or(sidecar) else { continue };
            model.objects.traffic.servers.entry(name.clone()).or_default().proxy = Some(listed.proxy.clone());
            let note = |kind, text| Diagnostic::new(kind, errors.format_position(listed.fields.line), "proxies", text);
            if gateway.is_some() && sidecar.is_some() {
                model.diagnostics.push(note(
                    DiagnosticKind::NotModeled,
                    format!("the sidecar of {name}, because that workload is itself a proxy"),
                ));
            }
            if gateway.is_some() && retries_assume_idempotency(model, index) {
                let text =
                    format!("0% for {name}, so it may retry any request that it has sent, as if none were a POST");
                note_assumption(&mut model.diagnostics, "non_idempotent", text);
            }
            if let Some(call) = gateway.and_then(|_| find_direct_call_to_gateway(model, index)) {
                let text = format!("the call {call} ends at the proxy {name}; call the workload behind it instead");
                model.diagnostics.push(note(DiagnosticKind::Approximation, text));
            }
        }
    }
}

/// Returns whether a route of the gateway retries after a connection reset and treats all requests as idempotent.
fn retries_assume_idempotency(model: &Model, gateway: usize) -> bool {
    let mut policies = model.traffic.servers[gateway].calls.iter().filter_map(|call| model.proxy_policy(&call.name));
    policies
        .any(|policy| policy.retries > 0 && policy.non_idempotent == 0.0 && policy.retry_on.contains(&RetryOn::Reset))
}

/// Returns the name of a call from an application to the gateway, if there is one. The gateway does not forward such a
/// call, because its routes apply only to requests from `traffic` entries.
fn find_direct_call_to_gateway(model: &Model, gateway: usize) -> Option<String> {
    let is_route = |name: &str| model.objects.traffic.calls.get(name).is_some_and(super::calls::is_gateway_route);
    model.traffic.calls().find(|call| call.to == gateway && !is_route(&call.name)).map(|call| call.name.clone())
}

fn configure_gateway(server: &mut Server, stop: &mut PodStop, proxy: &Proxy) {
    server.workers.get_or_insert(PROXY_WORKERS);
    let cpu = *server.cpu_per_request.get_or_insert(proxy.cpu_per_request);
    server.service_time.get_or_insert_with(|| Distribution::constant(proxy.latency.max(cpu).as_secs_f64()));
    if proxy.closes_after().is_none() && server.on_sigterm == OnSigterm::Drain {
        server.on_sigterm = OnSigterm::Ignore;
    }
    stop.ends_after.get_or_insert(proxy.exits_after());
}
