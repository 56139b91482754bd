//! Compares the downtime according to the service graph with the downtime that simulated requests observe, on random
//! clusters. `EKSSIM_GRAPH_CLUSTERS=200` checks more clusters, and `--nocapture` prints each disagreement.

use crate::manifest_helpers::{load, metric};
use crate::service_graph::run_detailed;
use sim_eks::record::DetailedRecord;
use sim_kernel::{Draw, RunKey, StreamId};

const DEFAULT_CLUSTERS: u32 = 20;
const TOLERANCE_S: f64 = 30.0;
/// The success rate below which a window of requests counts as an outage. While dead pods are still endpoints, a
/// service that works loses a part of its requests at each hop, so its success rate can be far below 100 %.
const OUTAGE_SUCCESS_RATE: f64 = 0.02;

fn pick<'a>(draw: &mut Draw, choices: &[&'a str]) -> &'a str {
    choices[draw.below(choices.len() as u64) as usize]
}

fn stateless(draw: &mut Draw, name: &str) -> String {
    let replicas = pick(draw, &["replicas = 1", "replicas = 1", "replicas = 2", "replicas = 3, spread_zones = true"]);
    format!(r#"{{ name = "{name}", {replicas} }}"#)
}

fn store(draw: &mut Draw) -> String {
    let kind = pick(
        draw,
        &[
            "replicas = 1",
            r#"replicas = 2, availability = "quorum""#,
            r#"replicas = 3, availability = "quorum""#,
            r#"replicas = 2, availability = "failover", failover_time = "90s""#,
            r#"replicas = 2, availability = "fixed-primary""#,
        ],
    );
    format!(r#"{{ name = "store", kind = "StatefulSet", volume = "1Gi", {kind} }}"#)
}

/// Returns a scenario in which the public service `web` is behind up to two proxies, and starts a chain of calls.
fn random_scenario(draw: &mut Draw) -> String {
    let mut path = ["edge", "inner"][..draw.below(3) as usize].to_vec();
    let proxies: Vec<String> = path.iter().map(|name| format!(r#"{{ name = "{name}" }}"#)).collect();
    path.push("web");
    let routes: Vec<String> =
        path.windows(2).map(|hop| format!(r#"{{ name = "{}", proxy = "{}" }}"#, hop[1], hop[0])).collect();
    let mut chain = ["web", "api", "orders"][..=draw.below(3) as usize].to_vec();
    let mut deployments: Vec<String> = path.iter().chain(&chain[1..]).map(|name| stateless(draw, name)).collect();
    deployments.push(store(draw));
    deployments.push(format!(r#"{{ name = "coredns", namespace = "kube-system", replicas = {} }}"#, 1 + draw.below(3)));
    chain.push(pick(draw, &["store", "store", "db"]));
    let call = |hop: &[&str]| {
        let required = hop[0] == "web" || draw.chance(0.8);
        let client = r#"timeout = "1s", connections = "per-request""#;
        format!(r#"{{ from = "{}", to = "{}", required = {required}, {client} }}"#, hop[0], hop[1])
    };
    let calls: Vec<String> = chain.windows(2).map(call).collect();
    let fault = pick(
        draw,
        &[
            r#"kind = "zone.power_loss", duration = "8m""#,
            r#"kind = "zone.power_loss", duration = "3m""#,
            r#"kind = "node.terminate", count = 1"#,
            r#"kind = "node.reboot", count = 2"#,
        ],
    );
    format!(
        r#"duration = "15m"
warm_up = "30s"
cluster = {{ region = "eu-west-1", zones = ["a", "b", "c"], node_groups = [{{ name = "main", desired = 6 }}] }}
deployments = [{}]
proxies = [{}]
routes = [{}]
calls = [{}]
load_balancers = [{{ name = "{}" }}]
dependencies = [{{ name = "db", type = "{}" }}]
traffic = [{{ name = "web", rate = "5/s", arrivals = "even", retries = 0 }}]
faults = [{{ {fault}, zone = "{}", at = "1m" }}]"#,
        deployments.join(", "),
        proxies.join(", "),
        routes.join(", "),
        calls.join(", "),
        path[0],
        pick(draw, &["rds", "rds-multi-az"]),
        pick(draw, &["a", "b", "c"]),
    )
}

/// Returns the total length in seconds of the windows in which nearly all requests failed.
fn outage_of_requests(record: &DetailedRecord) -> f64 {
    let series = record.series.iter().find(|series| series.name == "traffic.availability").expect("traffic");
    series.values.iter().flatten().filter(|rate| **rate < OUTAGE_SUCCESS_RATE).count() as f64 * series.window_s
}

#[test]
fn downtime_of_a_public_service_agrees_with_its_requests() {
    let clusters = std::env::var("EKSSIM_GRAPH_CLUSTERS").map_or(DEFAULT_CLUSTERS, |it| it.parse().expect("a number"));
    let (mut disagreements, mut outages) = (0, 0);
    for cluster in 0..clusters {
        let scenario = random_scenario(&mut RunKey::new(1, cluster).draw(StreamId::new("test/cluster"), 0, 0));
        let record = run_detailed(&load(&[], &scenario), cluster);
        let (graph, requests) = (metric(&record, "service.web.downtime"), outage_of_requests(&record));
        outages += u32::from(graph > TOLERANCE_S);
        if (graph - requests).abs() > TOLERANCE_S {
            disagreements += 1;
            let periods = record.details.downtime_of("default/web").map(|downtime| &downtime.periods);
            println!("cluster {cluster}: graph {graph:.0} s, requests {requests:.0} s\n{periods:?}\n{scenario}\n");
        }
    }
    println!("{disagreements} of {clusters} clusters disagree, and {outages} have an outage");
    assert!(outages * 4 >= clusters, "only {outages} of {clusters} clusters have an outage");
    assert!(disagreements * 20 <= clusters, "{disagreements} of {clusters} clusters disagree");
}
