//! Converts a plan's traffic settings to a `Layout`, which configures the traffic simulation (the `sim-traffic` crate).
//! Settings that the plan omits get their defaults from `Parameters`.

use super::{ClientPolicy, Demand, LoadBalancer, LoadBalancerKind, Reuse, Server, Source};
use crate::parameters::{AppClientParameters, Parameters};
use crate::plan::Plan;
use sim_kernel::{Distribution, SimDuration};
use sim_traffic::{
    Algorithm, Balancer, BalancerId, BalancerKind, Call, Capacity, Client, Connections, Controller, Entry, GroupId,
    HealthCheck, Layout, Load, Network, RetryBudget, Service, ServiceId, TargetGroup, TargetType, TrafficDistribution,
    ZoneId,
};

impl Plan {
    /// Returns the configuration of the traffic simulation. The configuration contains no pods or nodes.
    ///
    /// Indices are preserved: the plan's server `i` becomes service `i`, its load balancer `i` becomes target group
    /// `i`, and its traffic source `i` becomes source `i`.
    pub fn traffic_layout(&self) -> Layout {
        self.traffic_layout_for(&self.traffic)
    }

    /// Works like [`Plan::traffic_layout`], but converts the `traffic` argument instead of the plan's own settings.
    /// Callers pass a copy of those settings to which servers and service-to-service calls have been added.
    pub(crate) fn traffic_layout_for(&self, traffic: &super::Traffic) -> Layout {
        let parameters = &self.parameters;
        let zones = (0..).map(ZoneId).zip(&self.cluster.zones).filter(|(_, zone)| zone.in_cluster);
        let zones: Vec<ZoneId> = zones.map(|(id, _)| id).collect();
        let distinct: Vec<&LoadBalancer> = traffic.distinct_load_balancers().collect();
        let target_group = |entry: &LoadBalancer| {
            let is_same_load_balancer = |first: &&LoadBalancer| {
                std::ptr::eq(*first, entry) || entry.group.is_some() && first.group == entry.group
            };
            let index = distinct.iter().position(is_same_load_balancer).expect("a group has a first entry");
            build_target_group(entry, BalancerId(index as u16), parameters)
        };
        Layout {
            zones: self.cluster.zones.len() as u8,
            window: self.window(),
            network: build_network(parameters),
            controller: build_controller(parameters),
            services: traffic.servers.iter().map(|server| build_service(server, parameters)).collect(),
            balancers: distinct.iter().map(|planned| build_load_balancer(planned, &zones, parameters)).collect(),
            groups: traffic.load_balancers.iter().map(target_group).collect(),
            sources: traffic.sources.iter().map(|planned| build_source(planned, &parameters.app_client)).collect(),
        }
    }
}

fn build_network(parameters: &Parameters) -> Network {
    let mean = |distribution: &Distribution| SimDuration::from_secs_f64(distribution.mean());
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

fn build_controller(parameters: &Parameters) -> Controller {
    let settings = &parameters.lb_controller;
    Controller {
        reconcile: settings.reconcile_time.clone(),
        workers: settings.workers as u32,
        calls_per_second: settings.qps,
        burst: settings.burst as u32,
        targets_per_call: settings.targets_per_call as u32,
    }
}

fn build_service(server: &Server, parameters: &Parameters) -> Service {
    let (default, clients) = (&parameters.server, &parameters.app_client);
    let service_time = server.service_time.as_ref().unwrap_or(&default.service_time).clone();
    let cpu = server.cpu_per_request.unwrap_or(default.cpu_per_request);
    let call = |call: &super::Call| Call {
        to: ServiceId(call.to as u16),
        fan_out: call.fan_out,
        required: call.required,
        client: build_client(&call.client, clients.call_timeout, clients),
    };
    Service {
        workers: server.workers.unwrap_or(default.workers as u32),
        queue: server.queue.unwrap_or(default.queue as u32),
        cpu_share: (cpu.as_secs_f64() / service_time.mean()).min(1.0),
        service_time,
        holds_worker: server.blocking,
        keep_alive: server.keep_alive,
        distribution: server.distribution.unwrap_or(TrafficDistribution::Any),
        bytes: server.bytes.unwrap_or(default.request_bytes as u32),
        calls: server.calls.iter().map(call).collect(),
    }
}

fn build_client(policy: &ClientPolicy, timeout: SimDuration, default: &AppClientParameters) -> Client {
    let backoff = policy.backoff.unwrap_or(default.backoff);
    Client {
        timeout: policy.timeout.unwrap_or(timeout),
        connect_timeout: default.connect_timeout,
        connections: match policy.connections {
            Reuse::Pooled => {
                Connections::Pooled { idle_max: default.idle_connections as u32, idle_timeout: default.idle_timeout }
            }
            Reuse::PerRequest => Connections::PerRequest,
            Reuse::Multiplexed => Connections::Multiplexed { dead_after: default.dead_after },
        },
        connection_age_max: None,
        retries: policy.retries.unwrap_or(default.retries as u32),
        backoff,
        backoff_max: default.backoff_max.max(backoff),
        jitter: default.jitter,
        budget: policy.retry_budget.map(|per_request| RetryBudget { per_request, burst: default.retry_burst }),
    }
}

fn build_source(source: &Source, default: &AppClientParameters) -> sim_traffic::Source {
    let (load, clients) = match source.demand.clone() {
        Demand::Open { rates, period, poisson, clients } => {
            (Load::Open { rates, period, poisson }, clients.unwrap_or(default.clients as u32))
        }
        Demand::Closed { users, think, pace } => (Load::Closed { think, pace }, users),
    };
    let entry = match source.load_balancer {
        Some(index) => Entry::Balancer(GroupId(index as u16)),
        None => Entry::ClusterIp(ServiceId(source.server as u16)),
    };
    let client = Client {
        connection_age_max: Some(default.connection_age),
        ..build_client(&source.client, default.timeout, default)
    };
    sim_traffic::Source { entry, load, clients, client, dns_cache: default.dns_cache }
}

/// The default settings of a load balancer type.
struct LoadBalancerDefaults<'p> {
    kind: BalancerKind,
    health_check: HealthCheck,
    cross_zone: bool,
    idle_timeout: SimDuration,
    registration_time: &'p Distribution,
    deregistration_time: &'p Distribution,
    ejection_time: &'p Distribution,
    deregistration_delay: Option<SimDuration>,
}

fn load_balancer_defaults(kind: LoadBalancerKind, parameters: &Parameters) -> LoadBalancerDefaults<'_> {
    macro_rules! from_parameters {
        ($group:expr, $kind:ident, $delay:expr) => {
            LoadBalancerDefaults {
                kind: BalancerKind::$kind,
                health_check: HealthCheck {
                    http: kind == LoadBalancerKind::Alb,
                    interval: $group.check_interval,
                    timeout: $group.check_timeout,
                    healthy_threshold: $group.healthy_threshold as u32,
                    unhealthy_threshold: $group.unhealthy_threshold as u32,
                },
                cross_zone: $group.cross_zone,
                idle_timeout: $group.idle_timeout,
                registration_time: &$group.registration_time,
                deregistration_time: &$group.deregistration_time,
                ejection_time: &$group.ejection_time,
                deregistration_delay: $delay,
            }
        };
    }
    let Parameters { alb, service_nlb, classic_lb, .. } = parameters;
    match kind {
        LoadBalancerKind::Alb => from_parameters!(alb, Application, Some(alb.deregistration_delay)),
        LoadBalancerKind::Nlb | LoadBalancerKind::NlbInTree => from_parameters!(service_nlb, Network, None),
        LoadBalancerKind::Classic => from_parameters!(classic_lb, ClassicTcp, Some(classic_lb.deregistration_delay)),
        LoadBalancerKind::ClassicHttp => {
            from_parameters!(classic_lb, ClassicHttp, Some(classic_lb.deregistration_delay))
        }
    }
}

fn build_load_balancer(planned: &LoadBalancer, zones: &[ZoneId], parameters: &Parameters) -> Balancer {
    let (default, elb) = (load_balancer_defaults(planned.kind, parameters), &parameters.elb);
    Balancer {
        kind: default.kind,
        zones: zones.to_vec(),
        idle_timeout: planned.idle_timeout.unwrap_or(default.idle_timeout),
        connect_timeout: elb.connect_timeout,
        registration: default.registration_time.clone(),
        deregistration: default.deregistration_time.clone(),
        ejection: default.ejection_time.clone(),
        zone_detection: elb.zone_detection.clone(),
        dns_ttl: elb.dns_ttl,
        capacity: planned.capacity.map(|initial| Capacity { initial, growth: elb.growth, period: elb.growth_period }),
    }
}

fn build_target_group(planned: &LoadBalancer, balancer: BalancerId, parameters: &Parameters) -> TargetGroup {
    let default = load_balancer_defaults(planned.kind, parameters);
    let algorithm = match default.kind {
        BalancerKind::Application | BalancerKind::ClassicTcp => Algorithm::RoundRobin,
        BalancerKind::Network => Algorithm::Random,
        BalancerKind::ClassicHttp => Algorithm::LeastOutstanding,
    };
    TargetGroup {
        balancer,
        service: ServiceId(planned.server as u16),
        target_type: planned.targets(),
        algorithm: planned.algorithm.unwrap_or(algorithm),
        cross_zone: planned.cross_zone.unwrap_or(default.cross_zone),
        check: build_health_check(planned, default.health_check, parameters),
        deregistration_delay: planned.deregistration_delay.or(default.deregistration_delay),
        slow_start: planned.slow_start,
    }
}

/// Returns a load balancer's health check settings. The defaults for an NLB depend on which controller manages the NLB,
/// and on `externalTrafficPolicy`.
fn build_health_check(planned: &LoadBalancer, default: HealthCheck, parameters: &Parameters) -> HealthCheck {
    let nlb = &parameters.service_nlb;
    let threshold = nlb.local_threshold as u32;
    let local = HealthCheck { healthy_threshold: threshold, unhealthy_threshold: threshold, ..default };
    let default = match (planned.kind, planned.targets()) {
        (LoadBalancerKind::Nlb, TargetType::InstanceLocal) => HealthCheck { timeout: nlb.local_check_timeout, ..local },
        (LoadBalancerKind::NlbInTree, TargetType::InstanceLocal) => local,
        (LoadBalancerKind::NlbInTree, _) => HealthCheck { interval: nlb.in_tree_check_interval, ..default },
        _ => default,
    };
    HealthCheck {
        http: planned.check_http.unwrap_or(default.http),
        interval: planned.check_interval.unwrap_or(default.interval),
        timeout: planned.check_timeout.unwrap_or(default.timeout),
        healthy_threshold: planned.healthy_threshold.unwrap_or(default.healthy_threshold),
        unhealthy_threshold: planned.unhealthy_threshold.unwrap_or(default.unhealthy_threshold),
    }
}
