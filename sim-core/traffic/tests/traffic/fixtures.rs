//! Test fixtures: layouts with round numbers, and a cluster in which pod n runs on node n in zone n modulo 3.

use sim_kernel::{Distribution, RunKey, SimDuration, SimTime};
use sim_traffic::*;

pub const fn ms(millis: u64) -> SimDuration {
    SimDuration::from_millis(millis)
}

pub const fn secs(seconds: u64) -> SimDuration {
    SimDuration::from_secs(seconds)
}

pub fn at(seconds: u64) -> SimTime {
    SimTime::ZERO + secs(seconds)
}

pub const POOLED_CONNECTIONS: Connections = Connections::Pooled { idle_max: 100, idle_timeout: secs(90) };

pub const BASE_CLIENT: Client = Client {
    timeout: secs(70),
    connect_timeout: secs(5),
    connections: Connections::PerRequest,
    connection_age_max: None,
    retries: 0,
    backoff: ms(50),
    backoff_max: secs(1),
    jitter: 1.0,
    budget: None,
};

/// A client with ingress-nginx's timeouts and retries.
pub const NGINX_CLIENT: Client =
    Client { timeout: secs(60), connections: POOLED_CONNECTIONS, retries: 2, backoff: ms(0), ..BASE_CLIENT };

/// Returns a proxy with `proxy_next_upstream error timeout`.
pub fn nginx_proxy() -> Proxy {
    let mut proxy = Proxy::new(ProxyRole::Gateway, StatusCodes::NGINX);
    proxy.retry_on = vec![RetryOn::Refused, RetryOn::Reset, RetryOn::ConnectTimeout, RetryOn::Timeout];
    proxy
}

pub fn constant_load(rate: f64, poisson: bool) -> Load {
    Load::Open { rates: vec![(secs(0), rate)], period: None, poisson }
}

/// Returns a layout with 120 evenly spaced requests per second to a ClusterIP, each taking 10 ms.
pub fn cluster_ip_layout() -> Layout {
    Layout {
        zones: 3,
        window: secs(1),
        network: Network {
            round_trip_in_zone: SimDuration::from_micros(200),
            round_trip_across_zones: ms(1),
            round_trip_outside: ms(2),
            retransmission: ms(200),
            proxy_delay: Distribution::constant(2.0),
            dns_timeout: secs(5),
            dns_attempts: 2,
        },
        controller: Controller {
            reconcile: Distribution::constant(1.0),
            workers: 3,
            calls_per_second: 4.0,
            burst: 20,
            targets_per_call: 200,
        },
        services: vec![Service {
            workers: 50,
            queue: 100,
            service_time: Distribution::constant(0.01),
            cpu_share: 1.0,
            holds_worker: false,
            keep_alive: None,
            distribution: sim_traffic::TrafficDistribution::Any,
            bytes: 1000,
            calls: Vec::new(),
        }],
        balancers: Vec::new(),
        groups: Vec::new(),
        sources: vec![Source {
            entry: Entry::ClusterIp(ServiceId(0)),
            load: constant_load(120.0, false),
            clients: 60,
            client: BASE_CLIENT,
            dns_cache: secs(0),
        }],
    }
}

/// Returns the layout of [`cluster_ip_layout`] behind a load balancer.
pub fn balancer_layout(kind: BalancerKind, target_type: TargetType) -> Layout {
    let mut layout = cluster_ip_layout();
    layout.sources[0].entry = Entry::Balancer(GroupId(0));
    layout.balancers.push(Balancer {
        kind,
        zones: (0..3).map(ZoneId).collect(),
        idle_timeout: secs(60),
        connect_timeout: secs(10),
        registration: Distribution::constant(8.0),
        deregistration: Distribution::constant(5.0),
        ejection: Distribution::constant(0.0),
        zone_detection: Distribution::constant(40.0),
        dns_ttl: secs(60),
        capacity: None,
    });
    let http = kind.routes_requests();
    layout.groups.push(TargetGroup {
        balancer: BalancerId(0),
        service: ServiceId(0),
        target_type,
        algorithm: Algorithm::RoundRobin,
        cross_zone: true,
        check: HealthCheck { http, interval: secs(15), timeout: secs(5), healthy_threshold: 2, unhealthy_threshold: 2 },
        deregistration_delay: Some(secs(300)),
        slow_start: secs(0),
    });
    layout
}

pub fn alb_layout() -> Layout {
    balancer_layout(BalancerKind::Application, TargetType::Ip)
}

/// Appends a copy of the last service, and adds a call from the original to the copy.
pub fn add_downstream_service(layout: &mut Layout, client: Client) {
    let last = layout.services.len() - 1;
    layout.services.push(layout.services[last].clone());
    layout.services[last].calls.push(Call { to: ServiceId(last as u16 + 1), fan_out: 1.0, required: true, client });
}

pub fn healthy_node(number: u32) -> Node {
    Node { zone: ZoneId((number % 3) as u8), reachable: true, watching: true, eligible: true }
}

pub fn changes_adding_ready_pod(number: u32, service: u16, cpu_limit_milli: Option<u64>) -> [Change; 4] {
    let pod = PodId(number);
    [
        Change::Node(NodeId(number), healthy_node(number)),
        Change::PodAdded { pod, service: ServiceId(service), node: NodeId(number), cpu_limit_milli },
        Change::Process(pod, Process::Serving),
        Change::Endpoint(pod, Endpoint::Ready),
    ]
}

pub fn apply_changes(traffic: &mut Traffic, second: u64, changes: impl IntoIterator<Item = Change>) {
    changes.into_iter().for_each(|change| traffic.change(at(second), change));
}

/// Returns a traffic simulation in steady state, with `pods` ready pods per service.
pub fn start_traffic(layout: Layout, pods: u32) -> Traffic {
    start_traffic_from_topology(layout.into(), pods)
}

pub fn with_one_address(layout: Layout) -> Topology {
    let mut topology = Topology::from(layout);
    topology.dial = Dial::OneAddress;
    topology
}

pub fn start_traffic_from_topology(topology: Topology, pods: u32) -> Traffic {
    let all = topology.layout.services.len() as u32 * pods;
    let mut traffic = Traffic::of_topology(topology, RunKey::new(1, 0)).unwrap();
    apply_changes(
        &mut traffic,
        0,
        (0..all).flat_map(|pod| changes_adding_ready_pod(pod, (pod / pods) as u16, None)).chain([Change::Settled]),
    );
    traffic
}

/// Returns the counts of the first source up to `second`.
pub fn source_counts(traffic: &mut Traffic, second: u64) -> Counts {
    traffic.at(at(second)).flows()[0].total()
}

pub fn accepted_requests(traffic: &mut Traffic, second: u64, pod: u32) -> u64 {
    traffic.at(at(second)).pod(PodId(pod)).unwrap().accepted
}

pub fn failure_kinds(counts: &Counts) -> Vec<(Symptom, Cause)> {
    counts.losses.iter().map(|loss| (loss.failure.symptom, loss.failure.cause)).collect()
}

/// Returns the send time of the last failed request, in seconds.
pub fn last_failure_time_s(counts: &Counts) -> f64 {
    counts.losses.iter().map(|loss| loss.last).max().expect("a request failed").as_secs_f64()
}

#[track_caller]
pub fn assert_within<T: PartialOrd + std::fmt::Debug>(found: T, allowed: std::ops::RangeInclusive<T>) {
    assert!(allowed.contains(&found), "{found:?} is not within {allowed:?}");
}
