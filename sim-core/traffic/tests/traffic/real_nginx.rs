//! Compares the proxy model with a real nginx. `tests/real-software/` contains the test cases, the measurements and the
//! measurement script.
//!
//! No parameter is fitted to the measurements. `cargo test -p sim-traffic real_nginx -- --nocapture` prints the
//! predicted and measured values.

use serde::Deserialize;
use sim_kernel::{Distribution, RunKey, SimDuration};
use sim_traffic::*;
use std::collections::BTreeMap;

use crate::fixtures::*;

const CASES_JSON: &str = include_str!("../../../../tests/real-software/nginx_cases.json");
const MEASUREMENTS_JSON: &str = include_str!("../../../../tests/real-software/nginx_measured.json");
/// The ID of the nginx pod. The backends are pods 0 to 5.
const NGINX_POD: u32 = 6;

#[derive(Deserialize)]
struct Case {
    name: String,
    seconds: u64,
    rate: f64,
    service_ms: f64,
    tries: u32,
    method: String,
    client_timeout: u64,
    events: Vec<(u64, String, u32)>,
}

#[derive(Clone, Copy, Debug, Deserialize)]
struct Metrics {
    failed: f64,
    throughput: f64,
    p95_ms: f64,
}

fn topology_for_case(case: &Case) -> Topology {
    let mut layout = cluster_ip_layout();
    let loopback = SimDuration::from_micros(50);
    (layout.network.round_trip_in_zone, layout.network.round_trip_across_zones) = (loopback, loopback);
    (layout.services[0].workers, layout.services[0].queue) = (10_000, 10_000);
    let connections = Connections::Pooled { idle_max: 320, idle_timeout: secs(60) };
    add_downstream_service(
        &mut layout,
        Client { timeout: secs(60), retries: case.tries - 1, backoff: ms(0), connections, ..BASE_CLIENT },
    );
    layout.services[0].service_time = Distribution::constant(0.0001);
    layout.services[1].service_time = Distribution::constant(case.service_ms / 1000.0);
    let (end, source) = (secs(case.seconds), &mut layout.sources[0]);
    source.load = Load::Open { rates: vec![(end, case.rate), (end, 0.0)], period: None, poisson: false };
    source.client.timeout = secs(case.client_timeout);

    let mut balancing = Balancing::new(Discovery::Watch, Distribution::constant(0.0));
    balancing.reselections = 10; // nginx's own round robin skips the servers that a request has tried
    let mut proxy = Proxy::new(ProxyRole::Gateway, StatusCodes::NGINX);
    proxy.retry_on = vec![RetryOn::Refused, RetryOn::ConnectTimeout, RetryOn::Reset, RetryOn::Timeout];
    proxy.non_idempotent = f64::from(case.method == "POST");
    let mut topology = Topology::from(layout);
    let route = &mut topology.services[0].calls[0];
    (route.balancing, route.proxy) = (Some(balancing), Some(proxy));
    topology
}

fn simulate(case: &Case) -> Metrics {
    let mut traffic = Traffic::of_topology(topology_for_case(case), RunKey::new(1, 0)).unwrap();
    let listed = (0..3).flat_map(|pod| changes_adding_ready_pod(pod, 1, None));
    let spare = (3..NGINX_POD).flat_map(|pod| changes_adding_ready_pod(pod, 1, None).into_iter().take(2));
    apply_changes(
        &mut traffic,
        0,
        listed.chain(spare).chain(changes_adding_ready_pod(NGINX_POD, 0, None)).chain([Change::Settled]),
    );
    for (second, action, pod) in &case.events {
        let change = match action.as_str() {
            "kill" => Change::Process(PodId(*pod), Process::Down),
            "freeze" => Change::Process(PodId(*pod), Process::Frozen),
            "start" | "resume" => Change::Process(PodId(*pod), Process::Serving),
            "list" => Change::Endpoint(PodId(*pod), Endpoint::Ready),
            "unlist" => Change::Endpoint(PodId(*pod), Endpoint::Absent),
            other => panic!("unknown action {other}"),
        };
        apply_changes(&mut traffic, *second, [change]);
    }
    let counts = source_counts(&mut traffic, case.seconds + case.client_timeout + 1);
    Metrics {
        failed: counts.failed() as f64,
        throughput: counts.answered() as f64 / case.seconds as f64,
        p95_ms: counts.latencies.quantile(0.95).unwrap().as_secs_f64() * 1000.0,
    }
}

#[test]
fn all_metrics_but_one_are_within_25_percent_of_real_nginx() {
    let cases: Vec<Case> = serde_json::from_str(CASES_JSON).unwrap();
    let measured: BTreeMap<String, Metrics> = serde_json::from_str(MEASUREMENTS_JSON).unwrap();
    let mut misses = Vec::new();
    for case in &cases {
        let (model, real) = (simulate(case), measured[&case.name]);
        println!("{}: predicted {model:.1?}, measured {real:?}", case.name);
        let metrics = [
            ("failed", model.failed, real.failed),
            ("throughput", model.throughput, real.throughput),
            ("p95", model.p95_ms, real.p95_ms),
        ];
        let missed = metrics.into_iter().filter(|(_, model, real)| (model - real).abs() > 0.25 * real);
        misses.extend(missed.map(|(metric, ..)| format!("{}: {metric}", case.name)));
    }
    // docs/model/validation.md explains why this one metric deviates.
    assert_eq!(misses, ["all replaced, no retries: p95"]);
}
