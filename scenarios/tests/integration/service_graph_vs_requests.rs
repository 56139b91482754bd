//! Compares the downtime of a public service without traffic, which comes from the service graph and from synthetic
//! requests, with its downtime at 20 requests a second, on random clusters with ample capacity.
//! `EKSSIM_GRAPH_CLUSTERS=200` checks more clusters, and `--nocapture` prints each disagreement.

use crate::manifest_helpers::{load, metric};
use crate::service_graph::run_detailed;
use sim_eks::record::DetailedRecord;
use sim_kernel::{Draw, RunKey, StreamId};

const DEFAULT_CLUSTERS: u32 = 20;
const TOLERANCE_S: f64 = 15.0;
const TRAFFIC: &str = r#"traffic = [{ name = "web", rate = "20/s" }]"#;
/// The success rate below which a window of requests counts as an outage, as in the default limits.
const OUTAGE_SUCCESS_RATE: f64 = 0.25;
/// The tolerance for a downtime that is counted in whole windows, where each outage can add or lose one.
const WINDOW_TOLERANCE_S: f64 = 30.0;

fn pick<'a>(draw: &mut Draw, choices: &[&'a str]) -> &'a str {
    choices[draw.below(choices.len() as u64) as usize]
}

fn stateless(draw: &mut Draw, name: &str) -> String {
    let replicas = pick(draw, &["replicas = 1", "replicas = 1", "replicas = 2", "replicas = 3, spread_zones = true"]);
    let pre_stop = pick(draw, &["0s", "0s", "5s", "25s"]);
    format!(r#"{{ name = "{name}", {replicas}, pre_stop = "{pre_stop}" }}"#)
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

fn load_balancer(draw: &mut Draw) -> &'static str {
    pick(
        draw,
        &[
            r#"type = "alb""#,
            r#"type = "alb", readiness_gate = true"#,
            r#"type = "alb", target_type = "instance""#,
            r#"type = "nlb""#,
            r#"type = "nlb", readiness_gate = true, cross_zone = true"#,
            r#"type = "nlb", target_type = "instance", external_traffic_policy = "Local""#,
            r#"type = "classic""#,
        ],
    )
}

/// Returns a fault or a routine operation. `workload` is on the path of the requests.
fn incident(draw: &mut Draw, workload: &str) -> String {
    let step = pick(
        draw,
        &[
            r#"faults = [{ kind = "zone.power_loss", zone = "ZONE", duration = "8m""#,
            r#"faults = [{ kind = "zone.power_loss", zone = "ZONE", duration = "3m""#,
            r#"faults = [{ kind = "node.terminate", zone = "ZONE", count = 1"#,
            r#"faults = [{ kind = "node.reboot", zone = "ZONE", count = 2"#,
            r#"faults = [{ kind = "pod.kill", deployment = "WORKLOAD""#,
            r#"faults = [{ kind = "network.loss", deployment = "WORKLOAD", loss = "99%", duration = "4m""#,
            r#"changes = [{ kind = "deployment.update", deployment = "WORKLOAD""#,
            r#"changes = [{ kind = "node.drain", node_group = "main", nodes = 3"#,
        ],
    );
    step.replace("ZONE", pick(draw, &["a", "b", "c"])).replace("WORKLOAD", workload) + r#", at = "1m" }]"#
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
    let workload = pick(draw, &path);
    format!(
        r#"duration = "15m"
warm_up = "30s"
cluster = {{ region = "eu-west-1", zones = ["a", "b", "c"], node_groups = [{{ name = "main", desired = 6 }}] }}
deployments = [{}]
proxies = [{}]
routes = [{}]
calls = [{}]
load_balancers = [{{ name = "{}", {} }}]
dependencies = [{{ name = "db", type = "{}" }}]
{}"#,
        deployments.join(", "),
        proxies.join(", "),
        routes.join(", "),
        calls.join(", "),
        path[0],
        load_balancer(draw),
        pick(draw, &["rds", "rds-multi-az"]),
        incident(draw, workload),
    )
}

/// Returns the total length in seconds of the windows in which most requests failed.
fn outage_of_requests(record: &DetailedRecord) -> f64 {
    let series = record.series.iter().find(|series| series.name == "traffic.availability").expect("traffic");
    series.values.iter().flatten().filter(|rate| **rate < OUTAGE_SUCCESS_RATE).count() as f64 * series.window_s
}

#[test]
#[ignore = "slow"]
fn downtime_without_traffic_agrees_with_that_of_20_requests_a_second() {
    let clusters = std::env::var("EKSSIM_GRAPH_CLUSTERS").map_or(DEFAULT_CLUSTERS, |it| it.parse().expect("a number"));
    let (mut disagreements, mut window_disagreements, mut outages) = (0, 0, 0);
    for cluster in 0..clusters {
        let scenario = random_scenario(&mut RunKey::new(1, cluster).draw(StreamId::new("test/cluster"), 0, 0));
        let records = ["", TRAFFIC].map(|traffic| run_detailed(&load(&[], &format!("{scenario}\n{traffic}")), cluster));
        let [synthetic, stated] = records.each_ref().map(|record| metric(record, "service.web.downtime"));
        // This measure shares no code with the other two.
        let windows = outage_of_requests(&records[1]);
        let (differs, windows_differ) =
            ((synthetic - stated).abs() > TOLERANCE_S, (synthetic - windows).abs() > WINDOW_TOLERANCE_S);
        outages += u32::from(stated > TOLERANCE_S);
        disagreements += u32::from(differs);
        window_disagreements += u32::from(windows_differ);
        if differs || windows_differ {
            let periods = records.each_ref().map(|it| it.details.downtime_of("default/web").map(|it| &it.periods));
            println!("cluster {cluster}: synthetic {synthetic:.0} s, stated {stated:.0} s, windows {windows:.0} s");
            println!("{:?}\n{:?}\n{scenario}\n", periods[0], periods[1]);
        }
    }
    println!("of {clusters} clusters, {outages} have an outage, {disagreements} disagree with the stated traffic");
    println!("and {window_disagreements} with its windows");
    assert!(outages * 4 >= clusters, "only {outages} of {clusters} clusters have an outage");
    assert!(disagreements * 20 <= clusters, "{disagreements} of {clusters} clusters disagree");
    assert!(window_disagreements * 20 <= clusters, "{window_disagreements} of {clusters} disagree with the windows");
}

#[test]
fn downtime_in_a_crash_loop_agrees_with_that_of_20_requests_a_second() {
    for balancer in [r#"type = "alb", readiness_gate = true"#, r#"type = "nlb", target_type = "instance""#] {
        let scenario = format!(
            r#"duration = "15m"
warm_up = "30s"
cluster = {{ region = "eu-west-1", zones = ["a", "b", "c"], node_groups = [{{ name = "main", desired = 3 }}] }}
deployments = [{{ name = "web", replicas = 2 }}]
load_balancers = [{{ name = "web", {balancer} }}]
faults = [{{ kind = "pod.crash_loop", deployment = "web", at = "1m", duration = "4m" }}]"#
        );
        let [synthetic, stated] = ["", TRAFFIC].map(|traffic| {
            let record = run_detailed(&load(&[], &format!("{scenario}\n{traffic}")), 0);
            metric(&record, "service.web.downtime")
        });
        assert!(synthetic >= 240.0, "{balancer}: {synthetic}");
        assert!((synthetic - stated).abs() <= TOLERANCE_S, "{balancer}: {synthetic} and {stated}");
    }
}
