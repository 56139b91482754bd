//! A plan's traffic with the parameters filled in, as `sim-traffic` takes it.

use super::{ClientPolicy, Demand, LoadBalancer, LoadBalancerKind, Reuse, Server, Source};
use crate::parameters::{AppClientParameters, Parameters};
use crate::plan::Plan;
use sim_kernel::{Law, SimDuration};
use sim_traffic::{
    Algorithm, Balancer, BalancerId, BalancerKind, Call, Capacity, Client, Connections, Controller, Distribution,
    Entry, GroupId, HealthCheck, Layout, Load, Network, RetryBudget, Service, ServiceId, TargetGroup, TargetType,
    ZoneId,
};

impl Plan {
    /// Everything that requests meet, apart from pods and nodes. Services, target groups and sources have the indices of
    /// the plan's servers, load balancers and sources.
    pub fn traffic_layout(&self) -> Layout {
        self.layout_of(&self.traffic)
    }

    /// The same for traffic that has more servers and calls than the plan's.
    pub(crate) fn layout_of(&self, traffic: &super::Traffic) -> Layout {
        let parameters = &self.parameters;
        let zones = (0..).map(ZoneId).zip(&self.cluster.zones).filter(|(_, zone)| zone.in_cluster);
        let zones: Vec<ZoneId> = zones.map(|(id, _)| id).collect();
        let distinct: Vec<&LoadBalancer> = traffic.distinct_load_balancers().collect();
        let group = |own: &LoadBalancer| {
            let shares =
                |first: &&LoadBalancer| std::ptr::eq(*first, own) || own.group.is_some() && first.group == own.group;
            let index = distinct.iter().position(shares).expect("a group has a first entry");
            target_group(own, BalancerId(index as u16), parameters)
        };
        Layout {
            zones: self.cluster.zones.len() as u8,
            window: self.window(),
            network: network(parameters),
            controller: controller(parameters),
            services: traffic.servers.iter().map(|server| service(server, parameters)).collect(),
            balancers: distinct.iter().map(|planned| balancer(planned, &zones, parameters)).collect(),
            groups: traffic.load_balancers.iter().map(group).collect(),
            sources: traffic.sources.iter().map(|planned| source(planned, &parameters.app_client)).collect(),
        }
    }
}

fn network(parameters: &Parameters) -> Network {
    let mean = |law: &Law| SimDuration::from_secs_f64(law.mean());
    Network {
        round_trip_in_zone: mean(&parameters.network.rtt_in_zone),
        round_trip_across_zones: mean(&parameters.network.rtt_between_zones),
        round_trip_outside: parameters.app_client.round_trip,
        retransmission: parameters.network.rto_min,
        proxy_delay: parameters.pod.endpoint_propagation.clone(),
        dns_timeout: parameters.coredns.client_timeout,
        dns_attempts: parameters.coredns.client_attempts as u32,
    }
}

fn controller(parameters: &Parameters) -> Controller {
    let own = &parameters.lb_controller;
    Controller {
        reconcile: own.reconcile_time.clone(),
        workers: own.workers as u32,
        calls_per_second: own.qps,
        burst: own.burst as u32,
        targets_per_call: own.targets_per_call as u32,
    }
}

fn service(server: &Server, parameters: &Parameters) -> Service {
    let (usual, clients) = (&parameters.server, &parameters.app_client);
    let service_time = server.service_time.as_ref().unwrap_or(&usual.service_time).clone();
    let cpu = server.cpu_per_request.unwrap_or(usual.cpu_per_request);
    let call = |call: &super::Call| Call {
        to: ServiceId(call.to as u16),
        fan_out: call.fan_out,
        required: call.required,
        client: client(&call.client, clients.call_timeout, clients),
    };
    Service {
        workers: server.workers.unwrap_or(usual.workers as u32),
        queue: server.queue.unwrap_or(usual.queue as u32),
        cpu_share: (cpu.as_secs_f64() / service_time.mean()).min(1.0),
        service_time,
        holds_worker: server.blocking,
        keep_alive: server.keep_alive,
        distribution: server.distribution.unwrap_or(Distribution::Any),
        bytes: server.bytes.unwrap_or(usual.request_bytes as u32),
        calls: server.calls.iter().map(call).collect(),
    }
}

fn client(policy: &ClientPolicy, timeout: SimDuration, usual: &AppClientParameters) -> Client {
    let backoff = policy.backoff.unwrap_or(usual.backoff);
    Client {
        timeout: policy.timeout.unwrap_or(timeout),
        connect_timeout: usual.connect_timeout,
        connections: match policy.connections {
            Reuse::Pooled => {
                Connections::Pooled { idle_max: usual.idle_connections as u32, idle_timeout: usual.idle_timeout }
            }
            Reuse::PerRequest => Connections::PerRequest,
            Reuse::Multiplexed => Connections::Multiplexed { dead_after: usual.dead_after },
        },
        connection_age_max: None,
        retries: policy.retries.unwrap_or(usual.retries as u32),
        backoff,
        backoff_max: usual.backoff_max.max(backoff),
        jitter: usual.jitter,
        budget: policy.retry_budget.map(|per_request| RetryBudget { per_request, burst: usual.retry_burst }),
    }
}

fn source(source: &Source, usual: &AppClientParameters) -> sim_traffic::Source {
    let (load, clients) = match source.demand.clone() {
        Demand::Open { rates, period, poisson, clients } => {
            (Load::Open { rates, period, poisson }, clients.unwrap_or(usual.clients as u32))
        }
        Demand::Closed { users, think, pace } => (Load::Closed { think, pace }, users),
    };
    let entry = match source.load_balancer {
        Some(index) => Entry::Balancer(GroupId(index as u16)),
        None => Entry::ClusterIp(ServiceId(source.server as u16)),
    };
    let client =
        Client { connection_age_max: Some(usual.connection_age), ..client(&source.client, usual.timeout, usual) };
    sim_traffic::Source { entry, load, clients, client, dns_cache: usual.dns_cache }
}

/// The parameters that each type of load balancer has.
struct Defaults<'p> {
    kind: BalancerKind,
    check: HealthCheck,
    cross_zone: bool,
    idle_timeout: SimDuration,
    registration: &'p Law,
    deregistration: &'p Law,
    ejection: &'p Law,
    deregistration_delay: Option<SimDuration>,
}

fn defaults(kind: LoadBalancerKind, parameters: &Parameters) -> Defaults<'_> {
    macro_rules! of {
        ($group:expr, $kind:ident, $delay:expr) => {
            Defaults {
                kind: BalancerKind::$kind,
                check: HealthCheck {
                    http: kind == LoadBalancerKind::Alb,
                    interval: $group.check_interval,
                    timeout: $group.check_timeout,
                    healthy_threshold: $group.healthy_threshold as u32,
                    unhealthy_threshold: $group.unhealthy_threshold as u32,
                },
                cross_zone: $group.cross_zone,
                idle_timeout: $group.idle_timeout,
                registration: &$group.registration_time,
                deregistration: &$group.deregistration_time,
                ejection: &$group.ejection_time,
                deregistration_delay: $delay,
            }
        };
    }
    let Parameters { alb, service_nlb, classic_lb, .. } = parameters;
    match kind {
        LoadBalancerKind::Alb => of!(alb, Application, Some(alb.deregistration_delay)),
        LoadBalancerKind::Nlb | LoadBalancerKind::NlbInTree => of!(service_nlb, Network, None),
        LoadBalancerKind::Classic => of!(classic_lb, ClassicTcp, Some(classic_lb.deregistration_delay)),
        LoadBalancerKind::ClassicHttp => of!(classic_lb, ClassicHttp, Some(classic_lb.deregistration_delay)),
    }
}

fn balancer(planned: &LoadBalancer, zones: &[ZoneId], parameters: &Parameters) -> Balancer {
    let (usual, elb) = (defaults(planned.kind, parameters), &parameters.elb);
    Balancer {
        kind: usual.kind,
        zones: zones.to_vec(),
        idle_timeout: planned.idle_timeout.unwrap_or(usual.idle_timeout),
        connect_timeout: elb.connect_timeout,
        registration: usual.registration.clone(),
        deregistration: usual.deregistration.clone(),
        ejection: usual.ejection.clone(),
        zone_detection: elb.zone_detection.clone(),
        dns_ttl: elb.dns_ttl,
        capacity: planned.capacity.map(|initial| Capacity { initial, growth: elb.growth, period: elb.growth_period }),
    }
}

fn target_group(planned: &LoadBalancer, balancer: BalancerId, parameters: &Parameters) -> TargetGroup {
    let usual = defaults(planned.kind, parameters);
    let algorithm = match usual.kind {
        BalancerKind::Application | BalancerKind::ClassicTcp => Algorithm::RoundRobin,
        BalancerKind::Network => Algorithm::Random,
        BalancerKind::ClassicHttp => Algorithm::LeastOutstanding,
    };
    TargetGroup {
        balancer,
        service: ServiceId(planned.server as u16),
        target_type: planned.targets(),
        algorithm: planned.algorithm.unwrap_or(algorithm),
        cross_zone: planned.cross_zone.unwrap_or(usual.cross_zone),
        check: health_check(planned, usual.check, parameters),
        deregistration_delay: planned.deregistration_delay.or(usual.deregistration_delay),
        slow_start: planned.slow_start,
    }
}

/// The defaults of an NLB's check depend on its controller and on `externalTrafficPolicy`.
fn health_check(planned: &LoadBalancer, usual: HealthCheck, parameters: &Parameters) -> HealthCheck {
    let nlb = &parameters.service_nlb;
    let threshold = nlb.local_threshold as u32;
    let local = HealthCheck { healthy_threshold: threshold, unhealthy_threshold: threshold, ..usual };
    let usual = match (planned.kind, planned.targets()) {
        (LoadBalancerKind::Nlb, TargetType::InstanceLocal) => HealthCheck { timeout: nlb.local_check_timeout, ..local },
        (LoadBalancerKind::NlbInTree, TargetType::InstanceLocal) => local,
        (LoadBalancerKind::NlbInTree, _) => HealthCheck { interval: nlb.in_tree_check_interval, ..usual },
        _ => usual,
    };
    HealthCheck {
        http: planned.check_http.unwrap_or(usual.http),
        interval: planned.check_interval.unwrap_or(usual.interval),
        timeout: planned.check_timeout.unwrap_or(usual.timeout),
        healthy_threshold: planned.healthy_threshold.unwrap_or(usual.healthy_threshold),
        unhealthy_threshold: planned.unhealthy_threshold.unwrap_or(usual.unhealthy_threshold),
    }
}
