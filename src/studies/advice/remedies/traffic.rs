//! Remedies for failed requests: preStop hooks, readiness gates, health checks, retries, more pods.

use super::workloads::{for_each, set};
use super::{Remedy, drains, happens, quoted, remedy, strikes_a_zone};
use sim_eks::Model;
use sim_eks::plan::traffic::{Call, LoadBalancer, Reuse, Source, TargetType};
use sim_eks::plan::{Change, Deployment};

/// The quantile of each delay that a preStop hook has to outlast.
const NEARLY_ALL: f64 = 0.999;

/// Pods keep accepting until no traffic arrives any more, and old ones stay until new ones are healthy targets.
pub(super) fn pre_stop_and_gate(plan: &Model) -> Option<Remedy> {
    let with_pods =
        plan.traffic.servers.iter().enumerate().filter(|(index, _)| !plan.traffic.is_shared_service(*index));
    // The hook and the load balancer of a proxy matter only if its own pods leave.
    let is_bystander =
        |server: usize| plan.proxy_of(server).is_some_and(|it| !it.is_sidecar()) && !pods_leave(plan, server);
    let hooks = with_pods.filter(|(index, _)| !is_bystander(*index)).flat_map(|(index, server)| {
        let (of, needed) = (&plan.deployments[server.deployment], seconds_until_traffic_ends(plan, index));
        let stop = of.control.start.stop;
        let grace = stop.grace.unwrap_or(plan.parameters.pod.termination_grace).as_secs_f64();
        let keys = [format!("pre_stop={needed}s"), format!("termination_grace={}s", needed + grace)];
        let keys = keys.into_iter().filter(move |_| stop.pre_stop.as_secs_f64().min(grace) < needed);
        keys.map(|key| set(of, &key)).chain(native_sidecar(plan, index, needed))
    });
    let mut hooks: Vec<String> = hooks.collect();
    let mut seen = std::collections::BTreeSet::new();
    hooks.retain(|hook| seen.insert(hook.clone()));
    let ungated = real_balancers(plan).filter(|it| it.targets() == TargetType::Ip && !it.readiness_gate);
    let ungated = ungated.filter(|it| pods_leave(plan, it.server));
    let gates: Vec<String> = ungated.map(|it| of_balancer(it, "readiness_gate=true")).collect();
    let name = match (hooks.is_empty(), gates.is_empty()) {
        (false, false) => "a preStop sleep and a readiness gate",
        (false, true) => "a longer preStop sleep",
        (true, _) => "a readiness gate",
    };
    let any_leave = drains(plan) || happens(plan, |change| matches!(change, Change::UpdateDeployment { .. }));
    remedy(name, hooks.into_iter().chain(gates)).filter(|_| any_leave)
}

/// Whether a drain or a rollout replaces pods of a server.
fn pods_leave(plan: &Model, server: usize) -> bool {
    let members = plan.service_members().swap_remove(server);
    let is_own =
        |workload: usize| members.iter().chain([&server]).any(|it| plan.traffic.servers[*it].deployment == workload);
    drains(plan)
        || happens(plan, |change| matches!(change, Change::UpdateDeployment { deployment } if is_own(*deployment)))
}

/// The load balancers, without those that stand in for an entry that is not modelled.
fn real_balancers(plan: &Model) -> impl Iterator<Item = &LoadBalancer> {
    let settings = &plan.objects.traffic.load_balancers;
    plan.traffic.load_balancers.iter().filter(|it| !settings.get(&it.name).is_some_and(|own| own.is_stand_in))
}

/// Makes a sidecar native if it would exit before the traffic ends, whatever the application's preStop hook does.
fn native_sidecar(plan: &Model, server: usize, needed_s: f64) -> Option<String> {
    let sidecar = plan.proxy_of(server).filter(|it| it.is_sidecar() && !it.native)?;
    (sidecar.exits_after().as_secs_f64() < needed_s).then(|| format!("proxies.{}.native=true", quoted(&sidecar.name)))
}

/// From a pod's deletion to its last new request, rounded up to 5 s.
fn seconds_until_traffic_ends(plan: &Model, server: usize) -> f64 {
    let layout = plan.traffic_layout();
    let may_select = |service: usize| service == server || plan.traffic.is_shared_service(service);
    let direct =
        layout.groups.iter().filter(|group| may_select(group.service.index()) && group.target_type == TargetType::Ip);
    let reconcile = layout.controller.reconcile.quantile(NEARLY_ALL);
    let times =
        direct.map(|group| reconcile + layout.balancers[group.balancer.index()].deregistration.quantile(NEARLY_ALL));
    let callers = plan.traffic.servers.iter().enumerate();
    let callers = callers.filter(|(_, caller)| caller.calls.iter().any(|call| may_select(call.to)));
    let lags = callers.filter_map(|(index, _)| Some(plan.proxy_of(index)?.endpoint_lag.quantile(NEARLY_ALL)));
    ((times.chain(lags).fold(layout.network.proxy_delay.quantile(NEARLY_ALL), f64::max) + 1.0) / 5.0).ceil() * 5.0
}

pub(super) fn retry_budget(plan: &Model) -> Option<Remedy> {
    let unlimited = plan.traffic.sources.iter().filter(|it| retries(plan, it) && it.client.retry_budget.is_none());
    remedy("a retry budget of 10 %", unlimited.map(|it| of_source(it, "retry_budget=10%")))
}

pub(super) fn client_retries(plan: &Model) -> Option<Remedy> {
    let without = plan.traffic.sources.iter().filter(|it| strikes_a_zone(plan) && !retries(plan, it));
    remedy(
        "clients that retry after 2 s",
        without.flat_map(|it| ["timeout=2s", "retries=3"].map(|key| of_source(it, key))),
    )
}

pub(super) fn faster_checks(plan: &Model) -> Option<Remedy> {
    let keys = ["check_interval=5s", "check_timeout=2s", "unhealthy_threshold=2"];
    let usual = real_balancers(plan).filter(|it| strikes_a_zone(plan) && it.check_interval.is_none());
    remedy("health checks every 5 s", usual.flat_map(|it| keys.map(|key| of_balancer(it, key))))
}

pub(super) fn keep_alive_pings(plan: &Model) -> Option<Remedy> {
    let has_grpc = plan.traffic.calls().any(|call| call.client.connections == Reuse::Multiplexed);
    let applies = has_grpc && strikes_a_zone(plan) && plan.parameters.app_client.dead_after.as_secs_f64() > 30.0;
    remedy("keep-alive pings on gRPC connections", applies.then_some("app_client.dead_after=30s"))
}

/// The calls whose long-lived connections leave some pods without work.
fn pinned_calls(plan: &Model) -> impl Iterator<Item = &Call> {
    let servers = plan.traffic.servers.iter();
    servers.flat_map(|server| server.calls.iter().filter(|call| plan.pinned_pods(server, call).is_some()))
}

pub(super) fn balanced_calls(plan: &Model) -> Option<Remedy> {
    let sets = pinned_calls(plan).map(|call| format!("calls.{}.balancing=round-robin", quoted(&call.name)));
    remedy("client-side round robin of gRPC calls, on a headless Service", sets)
}

/// Not for a workload that only pinned calls reach: its new pods would get none.
pub(super) fn twice_the_pods(plan: &Model) -> Option<Remedy> {
    let traffic = &plan.traffic;
    let has_idle_pods = |server: usize| {
        let pinned = pinned_calls(plan).filter(|call| call.to == server).count();
        let senders = traffic.calls().map(|call| call.to).chain(traffic.sources.iter().map(|source| source.server));
        pinned == 1 && senders.filter(|target| *target == server).count() == 1
    };
    let serves = |of: &Deployment| {
        let mut servers = traffic.servers.iter().enumerate();
        servers.any(|(index, server)| std::ptr::eq(&plan.deployments[server.deployment], of) && !has_idle_pods(index))
    };
    for_each(plan, "twice the replicas of", serves, |of| {
        let twice = of.replicas * 2;
        let bounds = of
            .control
            .autoscaler
            .iter()
            .flat_map(|hpa| [format!("hpa_min={twice}"), format!("hpa_max={}", hpa.max.max(twice))]);
        bounds.chain([format!("replicas={twice}")]).collect()
    })
}

/// Where an objective is about cost.
pub(super) fn prefer_close(plan: &Model) -> Option<Remedy> {
    let traffic = &plan.traffic;
    let is_proxied = |index: usize| {
        traffic.calls().any(|call| call.to == index)
            || traffic.load_balancers.iter().any(|it| it.server == index && it.targets() == TargetType::Instance)
    };
    let servers = traffic
        .servers
        .iter()
        .enumerate()
        .filter(|(index, server)| server.distribution.is_none() && is_proxied(*index));
    let sets = servers.map(|(_, server)| format!("services.{}.traffic_distribution=PreferClose", quoted(&server.name)));
    remedy("trafficDistribution: PreferClose", sets)
        .filter(|_| plan.objectives.iter().any(|it| it.measure.starts_with("cost.")))
}

fn retries(plan: &Model, source: &Source) -> bool {
    source.client.retries.map_or(plan.parameters.app_client.retries, u64::from) > 0
}

fn of_source(source: &Source, key: &str) -> String {
    format!("traffic.{}.{key}", quoted(&source.name))
}

fn of_balancer(balancer: &LoadBalancer, key: &str) -> String {
    format!("load_balancers.{}.{key}", quoted(&balancer.name))
}
