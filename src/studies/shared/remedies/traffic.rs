//! Remedies for failed requests: preStop hooks, readiness gates, health checks, connections and retries.

use super::demand::{ASSUMED_RESPONSE_TIME_S, TARGET_UTILIZATION, round_up};
use super::disruption::DEFAULT_GRACE_PERIOD_S;
use super::scenario_queries::{has_node_drains, has_rollout_of};
use super::target::{Workload, workloads_behind_server};
use super::{Caution, Edit, Effort, RemedyKind, Target, Trait, quote_path_segment};
use reports::diagnosis::Subject;
use sim_eks::Model;
use sim_eks::objects::UpdateStrategy;
use sim_eks::plan::WorkloadKind;
use sim_eks::plan::traffic::{ClientPolicy, LoadBalancer, LoadBalancerKind, OnSigterm, Reuse, TargetType};

/// After a pod is deleted, it keeps receiving requests for a random time, until load balancers and proxies stop routing
/// to it. The recommended preStop sleep is longer than this quantile of that time.
const PRE_STOP_DELAY_QUANTILE: f64 = 0.999;
/// The time in seconds for which the load balancer controller has no leader after a drain evicts it: the Lease of 15 s,
/// and the intervals at which a standby reads the Lease.
const CONTROLLER_HANDOVER_S: f64 = 20.0;
/// The longest preStop sleep that is recommended, in seconds. The value is an assumption.
const PRE_STOP_MAX_S: f64 = 60.0;
/// The shortest interval of health checks that AWS allows, in seconds.
const MIN_HEALTH_CHECK_INTERVAL_S: f64 = 5.0;
/// The margin by which the recommended keep-alive timeout of a server exceeds the idle timeouts of its clients, in
/// seconds.
const KEEP_ALIVE_MARGIN_S: f64 = 15.0;

pub(super) const ROUTE_THROUGH_NODES: RemedyKind = RemedyKind {
    title: "route through all nodes (instance targets, externalTrafficPolicy Cluster), with a short preStop sleep, for",
    traits: &[Trait::AppliesToSyntheticRequests],
    effort: Effort::Setting,
    drawback: "The switch interrupts a live load balancer for minutes, and requests take one more hop, often to another zone",
    compute_edits: |target| load_balancer_edits(target, |balancer| route_through_nodes_edit(target, balancer)),
};

pub(super) const IP_TARGETS: RemedyKind = RemedyKind {
    title: "use IP targets, which Fargate needs, for",
    traits: &[Trait::AppliesToSyntheticRequests],
    effort: Effort::Setting,
    drawback: "The target group is replaced, and rollouts then need a readiness gate and a preStop sleep",
    compute_edits: |target| load_balancer_edits(target, |balancer| ip_targets_edit(target.model, balancer)),
};

pub(super) const LOAD_BALANCER_IN_ALL_ZONES: RemedyKind = RemedyKind {
    title: "use subnets and targets in all zones for the load balancer",
    traits: &[Trait::AppliesToSyntheticRequests],
    effort: Effort::Setting,
    drawback: "The load balancer gets an address in each new zone, which clients with a list of allowed addresses must add",
    compute_edits: |target| load_balancer_edits(target, |balancer| all_zones_edit(target.model, balancer)),
};

pub(super) const PRE_STOP: RemedyKind = RemedyKind {
    title: "add a preStop sleep for",
    traits: &[Trait::AppliesToSyntheticRequests],
    effort: Effort::Setting,
    drawback: "Pods take that much longer to terminate, which slows rollouts and node drains",
    compute_edits: |target| {
        target.workload_edits(|workload| {
            pre_stop_edit(target, workload).filter(|_| {
                may_lose_requests_on_termination(target, workload) && !stops_before_its_replacement(workload)
            })
        })
    },
};

pub(super) const READINESS_GATE: RemedyKind = RemedyKind {
    title: "add a readiness gate for",
    traits: &[Trait::AppliesToSyntheticRequests],
    effort: Effort::Setting,
    drawback: "Rollouts take longer, and stall while the AWS Load Balancer Controller is down",
    compute_edits: readiness_gate_edits,
};

pub(super) const GRACEFUL_SHUTDOWN: RemedyKind = RemedyKind {
    title: "use a graceful shutdown on SIGTERM in",
    traits: &[Trait::AppliesToSyntheticRequests],
    effort: Effort::Rework,
    drawback: "The application must be changed to finish in-flight requests before it exits",
    compute_edits: |target| {
        target.workload_edits(|it| {
            (it.traffic_server()?.1.on_sigterm != OnSigterm::Drain).then(|| it.edit(["on_sigterm=drain"]))
        })
    },
};

pub(super) const FASTER_HEALTH_CHECKS: RemedyKind = RemedyKind {
    title: "run health checks every 5s for",
    traits: &[Trait::AppliesToSyntheticRequests],
    effort: Effort::Setting,
    drawback: "A pod that is slow for a few seconds is marked unhealthy",
    compute_edits: |target| load_balancer_edits(target, faster_health_checks_edit),
};

pub(super) const CROSS_ZONE_LOAD_BALANCING: RemedyKind = RemedyKind {
    title: "enable cross-zone load balancing for",
    traits: &[Trait::AppliesToSyntheticRequests],
    effort: Effort::Capacity,
    drawback: "AWS bills the traffic that a Network Load Balancer sends across zones",
    compute_edits: |target| {
        let is_zonal = |it: &LoadBalancer| !it.cross_zone.unwrap_or(it.kind == LoadBalancerKind::Alb);
        load_balancer_edits(target, |balancer| is_zonal(balancer).then(|| edit_balancer(balancer, ["cross_zone=true"])))
    },
};

pub(super) const REMOVE_TRAFFIC_DISTRIBUTION: RemedyKind = RemedyKind {
    title: "remove trafficDistribution from",
    traits: &[],
    effort: Effort::Setting,
    drawback: "Cross-zone traffic increases, which AWS bills",
    compute_edits: |target| {
        let edit = |server: usize| service_edit(target.model, server, "traffic_distribution=null");
        target.workload_edits(|it| {
            it.traffic_server().and_then(|(index, server)| server.distribution.map(|_| edit(index)))
        })
    },
};

pub(super) const LONGER_DEREGISTRATION_DELAY: RemedyKind = RemedyKind {
    title: "set a deregistration delay of 300s for",
    traits: &[Trait::AppliesToSyntheticRequests],
    effort: Effort::Setting,
    drawback: "Targets stay in the draining state for longer",
    compute_edits: |target| {
        let is_short = |it: &LoadBalancer| it.deregistration_delay.is_none_or(|delay| delay.as_secs_f64() < 300.0);
        load_balancer_edits(target, |it| is_short(it).then(|| edit_balancer(it, ["deregistration_delay=300s"])))
    },
};

pub(super) const RESERVED_LOAD_BALANCER_CAPACITY: RemedyKind = RemedyKind {
    title: "use reserved capacity for the load balancer",
    traits: &[Trait::UnsimulatedCost],
    effort: Effort::Capacity,
    drawback: "AWS bills the reserved capacity units, which are not included in this cost",
    compute_edits: |target| load_balancer_edits(target, |balancer| reserved_capacity_edit(target.model, balancer)),
};

pub(super) const LONGER_KEEP_ALIVE: RemedyKind = RemedyKind {
    title: "set a longer keep-alive timeout in",
    traits: &[],
    effort: Effort::Setting,
    drawback: "The server holds more idle connections",
    compute_edits: |target| target.workload_edits(longer_keep_alive_edit),
};

pub(super) const KEEP_ALIVE_PINGS: RemedyKind = RemedyKind {
    title: "enable keep-alive pings on gRPC connections",
    traits: &[Trait::AppliesToSyntheticRequests],
    effort: Effort::Rework,
    drawback: "Clients must be configured to send the pings, and servers to permit them",
    compute_edits: |target| vec![keep_alive_pings_edit(target.model)],
};

pub(super) const CLIENT_SIDE_ROUND_ROBIN: RemedyKind = RemedyKind {
    title: "use client-side round robin on a headless Service for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "The gRPC client must use the dns:/// resolver, and finds new pods only when it resolves the name again",
    compute_edits: |target| {
        let pinned = target.model.traffic.calls().filter(|call| target.model.is_pinned(call));
        let diagnosed = pinned.filter(|call| target.unproxied_calls().iter().any(|other| other.name == call.name));
        diagnosed.map(|call| Edit::for_list_entry("calls", &call.name, ["balancing=round-robin"])).collect()
    },
};

pub(super) const RETRY_BUDGET: RemedyKind = RemedyKind {
    title: "set a retry budget of 10 % for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "Some requests fail that would have succeeded on a retry",
    compute_edits: |target| {
        let is_unlimited = |client: &ClientPolicy| has_retries(target.model, client) && client.retry_budget.is_none();
        client_edits(target, is_unlimited, &["retry_budget=10%"])
    },
};

pub(super) const DROP_ABANDONED_REQUESTS: RemedyKind = RemedyKind {
    title: "drop requests whose client has timed out in",
    traits: &[],
    effort: Effort::Rework,
    drawback: "The application must be changed to honor deadlines",
    compute_edits: |target| target.workload_edits(drop_abandoned_requests_edit),
};

pub(super) const CLIENT_RETRIES: RemedyKind = RemedyKind {
    title: "retry after 2s in the clients of",
    traits: &[],
    effort: Effort::Workaround,
    drawback: "You must control the clients, their requests must be idempotent, and retries make an overload worse",
    compute_edits: |target| {
        client_edits(target, |client| !has_retries(target.model, client), &["timeout=2s", "retries=3"])
    },
};

pub(super) const PREFER_CLOSE: RemedyKind = RemedyKind {
    title: "set trafficDistribution PreferClose for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "Pods in a zone with many clients receive more load than the others",
    compute_edits: |target| prefer_close_edits(target.model),
};

fn edit_balancer<const N: usize>(balancer: &LoadBalancer, keys: [&str; N]) -> Edit {
    Edit::for_list_entry("load_balancers", &balancer.name, keys)
}

/// Switches a load balancer whose pods run on Fargate to IP targets. Fargate has no instances to register.
fn ip_targets_edit(model: &Model, balancer: &LoadBalancer) -> Option<Edit> {
    let workload = model.deployments.get(model.traffic.servers.get(balancer.server)?.deployment)?;
    let applies = balancer.targets() == TargetType::Instance
        && !balancer.kind.is_in_tree()
        && model.cluster.fargate_profile_of(workload).is_some();
    applies.then(|| edit_balancer(balancer, ["target_type=ip"]))
}

fn all_zones_edit(model: &Model, balancer: &LoadBalancer) -> Option<Edit> {
    let settings = model.limited_zones_of(balancer)?;
    let count = model.cluster.zones.iter().filter(|zone| zone.in_cluster).count();
    let subnets = (!settings.zones.is_empty()).then(|| format!("zone_count={count}"));
    let targets = (!settings.target_zones.is_empty()).then(|| "target_zones=null".to_owned());
    Some(Edit::for_list_entry("load_balancers", &balancer.name, subnets.into_iter().chain(targets)))
}

fn load_balancer_edits(target: &Target<'_>, edit: impl Fn(&LoadBalancer) -> Option<Edit>) -> Vec<Edit> {
    let with_object = |balancer: &LoadBalancer| {
        let backends = workloads_behind_server(target.model, balancer.server);
        Some(edit(balancer)?.of(Subject::LoadBalancer(balancer.name.clone())).serving(target.model, backends))
    };
    target.load_balancers().into_iter().filter_map(with_object).collect()
}

fn service_edit(model: &Model, server: usize, key: &str) -> Edit {
    Edit::for_list_entry("services", &model.traffic.servers[server].name, [key])
        .serving(model, workloads_behind_server(model, server))
}

/// Sets `keys` on each client whose policy satisfies `applies`. The clients considered are all traffic sources, and the
/// direct callers of the diagnosed workloads.
fn client_edits(target: &Target<'_>, applies: impl Fn(&ClientPolicy) -> bool, keys: &[&str]) -> Vec<Edit> {
    let sources = target.model.traffic.sources.iter().filter(|source| applies(&source.client));
    let calls = target.unproxied_calls().into_iter().filter(|call| applies(&call.client));
    let sources = sources.map(|source| {
        Edit::for_list_entry("traffic", &source.name, keys)
            .of(Subject::Client(source.name.clone()))
            .serving(target.model, workloads_behind_server(target.model, source.server))
    });
    sources.chain(calls.map(|call| Edit::for_list_entry("calls", &call.name, keys))).collect()
}

fn has_retries(model: &Model, client: &ClientPolicy) -> bool {
    client.retries.map_or(model.parameters.app_client.retries, u64::from) > 0
}

/// Returns whether a workload may lose requests when its pods terminate. This is assumed if the diagnosis names any
/// object, or if the scenario drains nodes or rolls out the workload.
fn may_lose_requests_on_termination(target: &Target<'_>, workload: Workload<'_>) -> bool {
    !target.diagnosed_subjects.is_empty()
        || has_node_drains(target.model)
        || has_rollout_of(target.model, workload.index)
}

/// Returns whether a lone pod must exit before the next one starts. A sleep would only lengthen that outage.
fn stops_before_its_replacement(workload: Workload<'_>) -> bool {
    let spec = workload.spec();
    workload.peak_replicas() == 1
        && (spec.has_zonal_volume()
            || workload.control.kind == WorkloadKind::StatefulSet
            || spec.rollout_settings().strategy == UpdateStrategy::Recreate)
}

/// Adds a preStop sleep, so that the pod and its sidecar keep serving until no new requests arrive.
fn pre_stop_edit(target: &Target<'_>, workload: Workload<'_>) -> Option<Edit> {
    let (model, (server, _)) = (workload.model, workload.traffic_server()?);
    let (needed, stop) = (seconds_until_traffic_ends(model, server), workload.control.start.stop);
    let sleep = stop.pre_stop.as_secs_f64().ceil().max(needed);
    let grace = stop.grace.unwrap_or(model.parameters.pod.termination_grace).as_secs_f64();
    let mut keys = Vec::from_iter((stop.pre_stop.as_secs_f64() < needed).then(|| format!("pre_stop={sleep}s")));
    // An owner who has set both a sleep and a grace period has chosen the time for the shutdown.
    let present = stop.pre_stop.as_secs_f64();
    let chosen = (stop.grace.is_some() && 0.0 < present && present < grace).then(|| (grace - present).floor().max(1.0));
    let shutdown = chosen.unwrap_or(DEFAULT_GRACE_PERIOD_S);
    if grace < sleep + chosen.unwrap_or(DEFAULT_GRACE_PERIOD_S / 2.0) {
        keys.push(format!("termination_grace={}s", sleep + shutdown));
    }
    let sidecar = model.proxy_of(server).filter(|proxy| proxy.is_sidecar() && !proxy.native);
    let exits_early = sidecar.filter(|sidecar| sidecar.exits_after().as_secs_f64() < needed);
    let native = exits_early.map(|sidecar| format!("proxies.{}.native=true", quote_path_segment(&sidecar.name)));
    if keys.is_empty() && native.is_none() {
        return None;
    }
    // Without a readiness gate, an old pod occasionally exits before the load balancer considers its replacement
    // healthy. A few runs may not show that, so the gate always comes with the hook.
    let gates: Vec<String> = (target.load_balancers().into_iter())
        .filter(|balancer| balancer.server == server && lacks_readiness_gate(balancer))
        .map(|balancer| format!("load_balancers.{}.readiness_gate=true", quote_path_segment(&balancer.name)))
        .collect();
    let extras = [(native.is_some(), ", with a native sidecar"), (!gates.is_empty(), ", with a readiness gate")];
    let extras: String = extras.into_iter().filter(|(is_set, _)| *is_set).map(|(_, text)| text).collect();
    let extras = if present > 0.0 && present < needed { format!(" instead of {present}s{extras}") } else { extras };
    let edit = workload.edit(keys).with_sets(native).with_sets(gates).with_display_value(format!("{sleep}s{extras}"));
    Some(edit.with_caution_if(needed > PRE_STOP_MAX_S, Caution::LongSleep, workload))
}

/// Returns whether a load balancer lacks a readiness gate and can have one, which requires IP targets.
fn lacks_readiness_gate(balancer: &LoadBalancer) -> bool {
    balancer.targets() == TargetType::Ip && !balancer.readiness_gate
}

/// Returns how many seconds a pod may still receive new requests after it is deleted, rounded up to a multiple of 5.
fn seconds_until_traffic_ends(model: &Model, server: usize) -> f64 {
    let layout = model.traffic_layout();
    let may_select = |service: usize| service == server || model.traffic.is_shared_service(service);
    let direct =
        layout.groups.iter().filter(|group| may_select(group.service.index()) && group.target_type == TargetType::Ip);
    // The sleep must hold in drains too, whichever incident has shown the need for it.
    let handover = if model.has_auto_mode() { 0.0 } else { CONTROLLER_HANDOVER_S };
    let reconcile = handover + layout.controller.reconcile.quantile(PRE_STOP_DELAY_QUANTILE);
    let times = direct.map(|group| {
        reconcile + layout.balancers[group.balancer.index()].deregistration.quantile(PRE_STOP_DELAY_QUANTILE)
    });
    let callers = model.traffic.servers.iter().enumerate();
    let callers = callers.filter(|(_, caller)| caller.calls.iter().any(|call| may_select(call.to)));
    let lags =
        callers.filter_map(|(index, _)| Some(model.proxy_of(index)?.endpoint_lag.quantile(PRE_STOP_DELAY_QUANTILE)));
    ((times.chain(lags).fold(layout.network.proxy_delay.quantile(PRE_STOP_DELAY_QUANTILE), f64::max) + 1.0) / 5.0)
        .ceil()
        * 5.0
}

fn readiness_gate_edits(target: &Target<'_>) -> Vec<Edit> {
    let traffic = &target.model.traffic;
    let is_needed = |balancer: &LoadBalancer| {
        let behind = traffic.servers[balancer.server].deployment;
        let is_replaced = target
            .all_workloads()
            .any(|workload| workload.index == behind && may_lose_requests_on_termination(target, workload));
        lacks_readiness_gate(balancer) && is_replaced
    };
    load_balancer_edits(target, |balancer| {
        is_needed(balancer).then(|| edit_balancer(balancer, ["readiness_gate=true"]))
    })
}

fn faster_health_checks_edit(balancer: &LoadBalancer) -> Option<Edit> {
    let is_slow = balancer.check_interval.is_none_or(|interval| interval.as_secs_f64() > MIN_HEALTH_CHECK_INTERVAL_S)
        || balancer.unhealthy_threshold.is_some_and(|checks| checks > 2);
    is_slow.then(|| edit_balancer(balancer, ["check_interval=5s", "check_timeout=2s", "unhealthy_threshold=2"]))
}

fn reserved_capacity_edit(model: &Model, balancer: &LoadBalancer) -> Option<Edit> {
    let sources = model.traffic.sources.iter();
    let balancer_sources =
        sources.filter(|it| it.load_balancer.is_some_and(|at| model.traffic.load_balancers[at].name == balancer.name));
    let peak = round_up(
        balancer_sources.map(|source| source.demand.rates(ASSUMED_RESPONSE_TIME_S)[1]).sum::<f64>()
            / TARGET_UTILIZATION,
        10,
    );
    (balancer.capacity? < peak as f64).then(|| {
        edit_balancer(balancer, [&format!("capacity={peak}/s")]).with_display_value(format!("{peak} requests/s"))
    })
}

/// Returns an edit that makes the server's keep-alive timeout longer than the idle timeout of every client and load
/// balancer.
fn longer_keep_alive_edit(workload: Workload<'_>) -> Option<Edit> {
    let (model, (index, server)) = (workload.model, workload.traffic_server()?);
    let balancers = model.traffic.load_balancers.iter().filter(|balancer| balancer.server == index);
    let balancer_timeouts =
        balancers.map(|balancer| balancer.idle_timeout.unwrap_or(model.parameters.alb.idle_timeout));
    let calls = model.traffic.calls().filter(|call| call.to == index);
    let proxy_timeouts = calls.filter_map(|call| model.proxy_policy(&call.name)?.keep_alive);
    let longest = balancer_timeouts.chain(proxy_timeouts).fold(model.parameters.app_client.idle_timeout, Ord::max);
    let seconds = longest.as_secs_f64().ceil() + KEEP_ALIVE_MARGIN_S;
    let is_short = server.keep_alive?.as_secs_f64() < seconds;
    is_short.then(|| workload.edit([format!("keep_alive={seconds}s")]).with_display_value(format!("{seconds}s")))
}

fn keep_alive_pings_edit(model: &Model) -> Edit {
    let calls = model.traffic.calls().map(|call| &call.client);
    let mut clients = calls.chain(model.traffic.sources.iter().map(|source| &source.client));
    let has_grpc = clients.any(|client| client.connections == Reuse::Multiplexed);
    let is_slow = model.parameters.app_client.dead_after.as_secs_f64() > 30.0;
    Edit::for_cluster((has_grpc && is_slow).then_some("app_client.dead_after=30s"))
}

fn drop_abandoned_requests_edit(workload: Workload<'_>) -> Option<Edit> {
    let (index, server) = workload.traffic_server()?;
    let drops =
        workload.model.objects.traffic.servers.get(&server.name).is_some_and(|settings| settings.drops_abandoned);
    let is_gateway = workload.model.proxy_of(index).is_some_and(|proxy| !proxy.is_sidecar());
    (!drops && !is_gateway).then(|| workload.edit(["drops_abandoned=true"]))
}

/// Sets `trafficDistribution: PreferClose` on the Services whose traffic kube-proxy routes. Returns no edits unless the
/// scenario has a cost objective.
fn prefer_close_edits(model: &Model) -> Vec<Edit> {
    let traffic = &model.traffic;
    let has_cost_objective = model.objectives.iter().any(|objective| objective.measure.starts_with("cost."));
    let uses_kube_proxy = |index: usize| {
        traffic.calls().any(|call| call.to == index)
            || traffic.load_balancers.iter().any(|it| it.server == index && it.targets() == TargetType::Instance)
    };
    let servers = traffic.servers.iter().enumerate();
    let servers =
        servers.filter(|(index, it)| has_cost_objective && it.distribution.is_none() && uses_kube_proxy(*index));
    servers.map(|(index, _)| service_edit(model, index, "traffic_distribution=PreferClose")).collect()
}

/// An NLB keeps sending to a pod, or to a node that has lost its pod, for up to minutes. kube-proxy stops within seconds.
fn route_through_nodes_edit(target: &Target<'_>, balancer: &LoadBalancer) -> Option<Edit> {
    let index = target.model.traffic.servers.get(balancer.server)?.deployment;
    let has_nodes = target.model.cluster.fargate_profile_of(target.model.deployments.get(index)?).is_none();
    let key = match balancer.targets() {
        _ if !has_nodes || !matches!(balancer.kind, LoadBalancerKind::Nlb | LoadBalancerKind::NlbInTree) => {
            return None;
        }
        TargetType::Instance => return None,
        TargetType::InstanceLocal => None,
        TargetType::Ip => Some("target_type=instance"),
    };
    let mut model = target.model.clone();
    model.plan.traffic.load_balancers.iter_mut().find(|it| it.name == balancer.name)?.target_type =
        Some(TargetType::Instance);
    let sleep =
        pre_stop_edit(&Target { model: &model, ..*target }, Workload { model: &model, demand: target.demand, index });
    let gate = balancer.readiness_gate.then_some("readiness_gate=null");
    let keys = key.into_iter().chain(gate).chain(["external_traffic_policy=Cluster"]);
    let edit = Edit::for_list_entry("load_balancers", &balancer.name, keys).with_caution(Caution::HidesClientAddress);
    Some(sleep.into_iter().fold(edit, Edit::followed_by))
}
