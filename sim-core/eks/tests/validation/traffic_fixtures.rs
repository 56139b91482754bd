//! Fixtures for the traffic validation tests (groups S1 to S20). Each fixture has one service with the default
//! parameters. The service runs either in a simulated cluster, or on pods whose states the test sets directly.

use crate::harness::{TestScenario, base_scenario};
use crate::table::{Evidence, Row, Tolerance};
use sim_eks::plan::traffic::{ClientPolicy, Demand, LoadBalancer, LoadBalancerKind, Reuse, Server, Source};
use sim_kernel::{RunKey, SimDuration, SimTime};
use sim_traffic::{
    Change, Counts, Endpoint, Layout, Node, NodeId, PodId, Process, ServiceId, Topology, Traffic, ZoneId,
};

pub fn secs(seconds: f64) -> SimDuration {
    SimDuration::from_secs_f64(seconds)
}

pub fn at_second(seconds: f64) -> SimTime {
    SimTime::ZERO + secs(seconds)
}

pub fn default_load_balancer(kind: LoadBalancerKind) -> LoadBalancer {
    LoadBalancer { name: "web".to_owned(), kind, ..LoadBalancer::default() }
}

/// Returns a scenario with Poisson traffic to the `web` workload on six nodes, through a load balancer or the
/// ClusterIP. Each request opens a new connection.
pub fn web_traffic_scenario(rate: f64, front: Option<LoadBalancer>) -> TestScenario {
    let mut scenario = base_scenario(6);
    scenario.plan.warm_up = SimDuration::ZERO;
    let traffic = &mut scenario.plan.traffic;
    traffic.servers.push(Server { name: "web".to_owned(), ..Server::default() });
    traffic.sources.push(Source {
        name: "web".to_owned(),
        server: 0,
        load_balancer: front.is_some().then_some(0),
        demand: Demand::Open {
            rates: vec![(SimDuration::ZERO, rate)],
            period: None,
            poisson: true,
            clients: Some(3000),
        },
        surge: None,
        client: ClientPolicy { connections: Reuse::PerRequest, ..ClientPolicy::default() },
    });
    traffic.load_balancers.extend(front);
    scenario
}

/// Returns only the services, load balancers and clients of [`web_traffic_scenario`], without the cluster.
pub fn web_traffic_layout(rate: f64, load_balancer: Option<LoadBalancer>) -> Layout {
    web_traffic_scenario(rate, load_balancer).plan.traffic_layout()
}

/// Applies the assumptions of queueing formulas: no network latency, no queue limits and no timeouts.
pub fn with_ideal_conditions(mut layout: Layout) -> Layout {
    let network = &mut layout.network;
    (network.round_trip_in_zone, network.round_trip_across_zones, network.round_trip_outside) = Default::default();
    (layout.services[0].queue, layout.sources[0].client.timeout) = (u32::MAX, secs(1e6));
    layout
}

pub fn healthy_node(zone: u8) -> Node {
    Node { zone: ZoneId(zone), reachable: true, watching: true, eligible: true }
}

/// Starts a traffic simulation in which each service has one pod per entry of `zones`. Pod n runs on node n.
pub fn start_traffic_simulation(layout: impl Into<Topology>, zones: &[u8], seed: u64) -> Traffic {
    let topology = layout.into();
    let places =
        (0..topology.layout.services.len() as u16).flat_map(|service| zones.iter().map(move |&zone| (service, zone)));
    let mut traffic = Traffic::of_topology(topology, RunKey::new(seed, 0)).expect("a valid layout");
    let changes = (0..).zip(places).flat_map(|(number, (service, zone))| {
        let pod = PodId(number);
        [
            Change::Node(NodeId(number), healthy_node(zone)),
            Change::PodAdded { pod, service: ServiceId(service), node: NodeId(number), cpu_limit_milli: None },
            Change::Process(pod, Process::Serving),
            Change::Endpoint(pod, Endpoint::Ready),
        ]
    });
    changes.chain([Change::Settled]).for_each(|change| traffic.change(SimTime::ZERO, change));
    traffic
}

pub fn request_counts_until(traffic: &mut Traffic, seconds: f64) -> Counts {
    traffic.at(at_second(seconds)).flows()[0].total()
}

/// Returns the send time of the last failed request, in seconds.
pub fn last_failure_seconds(counts: &Counts) -> f64 {
    counts.losses.iter().map(|loss| loss.last).max().expect("a request failed").as_secs_f64()
}

pub fn mean(values: impl IntoIterator<Item = f64>) -> f64 {
    let (sum, count) = values.into_iter().fold((0.0, 0.0), |(sum, count), value| (sum + value, count + 1.0));
    sum / count
}

/// Returns a validation table row that compares `count / trials` with the `published` fraction. The tolerance is three
/// standard errors, assuming independent trials.
pub fn proportion_row(evidence: Evidence, label: impl Into<String>, published: f64, count: u64, trials: u64) -> Row {
    let error = (published * (1.0 - published) / trials as f64).sqrt();
    evidence.comparison_row(label, published, count as f64 / trials as f64, Tolerance::Absolute(3.0 * error))
}
