//! Checks that a service's requests decide its availability, that the settings which this rests on are named, and that an
//! answer states only what the record shows.

use crate::support::TestDir;
use crate::sweeps::sweep_length;
use serde_json::Value;

const QUICK: &str = "--replications 2 --sensitivity off";

const GATEWAY_WITHOUT_DNS: &str = r#"
duration = "8m"
cluster.node_groups = [{ name = "main", desired = 3 }]
deployments = [{ name = "gateway", replicas = 3 }, { name = "api", replicas = 3 }]
calls = [{ from = "gateway", to = "api" }]
load_balancers = [{ name = "gateway" }]
traffic = [{ name = "gateway", rate = "10/s" }]
faults = [{ kind = "pod.crash_loop", deployment = "kube-system/coredns", at = "2m", duration = "4m" }]
"#;

const SUBNET_CUT: &str = r#"
duration = "15m"
cluster.node_groups = [{ name = "main", desired = 3, private = true }]
network = { nat = "HighlyAvailable", access = "private" }
deployments = [{ name = "web", replicas = 3 }]
clients = [{ class = "admin", place = "private-subnet", zone = "c", security_groups = ["eks-cluster-sg"] }]
faults = [{ kind = "subnet.disrupt", zone = "a", at = "2m", duration = "12m" }]
parameters = { placement.api_server_zones = "a,b" }
"#;

struct Answer {
    /// The short summary, without its line breaks.
    text: String,
    result: Value,
    record: Value,
}

impl Answer {
    fn of(scenario: &str, options: &str) -> Answer {
        let dir = TestDir::new();
        dir.write("case.toml", scenario);
        Answer::of_command(&dir, &format!("run case.toml {options}"))
    }

    fn of_command(dir: &TestDir, command: &str) -> Answer {
        let (code, out, err) = dir.run(&format!("{command} --brief --out out"));
        assert!(code == 0 || code == 99, "{err}");
        let read = |file| serde_json::from_str(&dir.read(file)).unwrap();
        let record = if command.starts_with("run") { read("out/record.json") } else { Value::Null };
        Answer { text: Vec::from_iter(out.split_whitespace()).join(" "), result: read("out/result.json"), record }
    }

    fn mean(&self, metric: &str) -> f64 {
        let estimates = self.record["findings"]["total"].as_array().unwrap();
        let estimate = estimates.iter().find(|it| it["name"] == metric);
        estimate.and_then(|it| it["mean"].as_f64()).unwrap_or_else(|| panic!("{metric} has no value"))
    }

    fn row(&self, service: &str, figure: &str) -> f64 {
        let rows = self.result["blast_radius"]["users"].as_array().unwrap();
        rows.iter().find(|it| it["name"] == service).unwrap()[figure].as_f64().unwrap()
    }

    #[track_caller]
    fn assert_says(&self, words: &str) {
        assert!(self.text.contains(words), "{}", self.text);
    }
}

fn design() -> TestDir {
    let dir = TestDir::new();
    dir.run("init --zones 3 --replicas 12 --cpu 500m --memory 1Gi --rate 5/s --p99 200ms");
    dir
}

#[test]
fn requests_of_a_public_service_fail_without_dns_and_the_default_is_named() {
    let answer = Answer::of(GATEWAY_WITHOUT_DNS, QUICK);
    assert_eq!(answer.result["verdict"], "missed");
    assert!(answer.mean("traffic.gateway.time_lost") > 230.0);
    assert!((answer.row("default/gateway", "served") - answer.mean("traffic.gateway.availability")).abs() < 0.001);
    answer.assert_says("--set deployments.default/gateway.needs_dns=false");
}

#[test]
fn service_that_needs_no_dns_keeps_serving() {
    let answer = Answer::of(GATEWAY_WITHOUT_DNS, &format!("{QUICK} --set deployments.default/gateway.needs_dns=false"));
    assert!(answer.row("default/gateway", "served") > 0.99);
    assert_eq!(answer.mean("service.gateway.downtime"), 0.0);
}

#[test]
fn database_that_few_requests_use_costs_only_those() {
    let scenario = r#"
        duration = "6m"
        cluster.node_groups = [{ name = "main", desired = 3 }]
        deployments = [{ name = "web", replicas = 3 }]
        dependencies = [{ name = "db", type = "rds" }]
        calls = [{ from = "web", to = "db", share = "5%" }]
        load_balancers = [{ name = "web" }]
        faults = [{ kind = "dependency.down", dependency = "db", at = "2m", duration = "3m" }]
    "#;
    for traffic in ["", r#"traffic = [{ name = "web", rate = "20/s" }]"#] {
        let answer = Answer::of(&format!("{scenario}{traffic}"), QUICK);
        let lost_s = answer.row("default/web", "time_lost_s");
        assert!((5.0..15.0).contains(&lost_s), "{lost_s} s with {traffic:?}");
        assert_eq!(answer.mean("service.web.downtime"), 0.0);
    }
}

#[test]
fn retry_needs_the_same_calls_as_its_first_attempt() {
    let scenario = r#"
        duration = "6m"
        cluster.node_groups = [{ name = "main", desired = 3 }]
        deployments = [{ name = "web", replicas = 3 }, { name = "api", replicas = 3 }, { name = "cart", replicas = 3 }]
        calls = [{ from = "web", to = "api", retries = 1 }, { from = "api", to = "cart", share = "30%" }]
        traffic = [{ name = "web", rate = "20/s", retries = 1 }]
        faults = [{ kind = "http.fault", deployment = "cart", abort = "100%", at = "2m", duration = "100s" }]
    "#;
    let lost_s = Answer::of(scenario, QUICK).mean("traffic.web.time_lost");
    assert!((26.0..34.0).contains(&lost_s), "{lost_s} s");
}

#[test]
#[ignore = "slow"]
fn reuse_of_connections_is_named_if_it_decides() {
    let scenario = r#"
        duration = "30m"
        service_limits = true
        cluster.node_groups = [{ name = "main", desired = 6, private = true }]
        network.nat = "Single"
        deployments = [{ name = "web", replicas = 6, spread_zones = true }, { name = "api", replicas = 6, spread_zones = true }]
        calls = [{ from = "web", to = "api" }]
        load_balancers = [{ name = "web" }]
        traffic = [{ name = "web", rate = "2/s" }]
        faults = [{ kind = "zone.power_loss", zone = "a", at = "3m", duration = "20m" }]
        objectives = { "traffic.availability" = ">= 95%" }
    "#;
    Answer::of(scenario, "--replications 6 --sensitivity auto")
        .assert_says(r#"connections is assumed to be "pooled". If it is "per-request", the verdict is MISSED"#);
}

#[test]
#[ignore = "slow"]
fn comparison_names_coredns_and_the_default_that_rejects_a_row() {
    let answer = Answer::of_command(
        &design(),
        "compare zone-outage design.toml --try fargate,deployments.kube-system/coredns.replicas=2 --replications 3",
    );
    answer.assert_says("default/web is assumed to need DNS, so it fails while CoreDNS is down");
}

#[test]
#[ignore = "slow"]
fn assumed_api_client_decides_no_verdict_of_a_design() {
    let dir = design();
    for seed in 1..=sweep_length(3, 12) {
        let answer = Answer::of_command(&dir, &format!("run zone-outage design.toml {QUICK} --seed {seed}"));
        assert_eq!(answer.result["verdict"], "met", "seed {seed}: {}", answer.text);
        let objectives = answer.record["plan"]["objectives"].as_array().unwrap();
        assert!(objectives.iter().any(|it| it["measure"] == "api.availability.admin"));
    }
}

#[test]
fn design_that_locks_out_the_assumed_client_is_open() {
    let change = "--change endpoint.access,access=private,at=20m";
    let answer = Answer::of_command(&design(), &format!("run zone-outage design.toml {QUICK} {change}"));
    assert_eq!(answer.result["verdict"], "open", "{}", answer.text);
    answer.assert_says("locked out of the Kubernetes API");
}

#[test]
fn users_who_wait_for_responses_hide_no_outage() {
    let scenario = r#"
        duration = "12h"
        cluster.node_groups = [{ name = "main", desired = 3 }]
        deployments = [{ name = "web", replicas = 3 }]
        dependencies = [{ name = "db", type = "rds" }]
        calls = [{ from = "web", to = "db" }]
        load_balancers = [{ name = "web" }]
        traffic = [{ name = "web", users = 3, think_time = "1s" }]
        faults = [{ kind = "dependency.down", dependency = "db", at = "4020s", duration = "130s" }]
    "#;
    assert!(Answer::of(scenario, QUICK).mean("service.web.downtime") > 120.0);
}

#[test]
fn requests_that_bypass_a_proxy_do_not_hide_its_outage() {
    let scenario = r#"
        duration = "8m"
        cluster.node_groups = [{ name = "main", desired = 3 }]
        deployments = [{ name = "web", replicas = 3 }, { name = "ingress-nginx", replicas = 2 }]
        proxies = [{ name = "ingress-nginx" }]
        routes = [{ name = "web" }]
        load_balancers = [{ name = "ingress-nginx", type = "nlb" }]
        traffic = [{ name = "web", rate = "10/s", via = "cluster-ip" }]
        synthetic_requests = false
        faults = [{ kind = "pod.crash_loop", deployment = "ingress-nginx", at = "2m", duration = "5m" }]
    "#;
    assert!(Answer::of(scenario, QUICK).mean("service.web.downtime") > 290.0);
}

#[test]
fn subnet_cut_withdraws_the_network_interface_and_loses_no_api_server() {
    let answer = Answer::of(SUBNET_CUT, QUICK);
    assert!((30.0..300.0).contains(&answer.mean("api.time_slow.admin")));
    assert!(answer.mean("api.latency.p99.kubelet.struck_zone") > 0.0);
    answer.assert_says("no API server is lost");
    answer.assert_says("etcd keeps its quorum and its leader");
}

#[test]
fn election_after_a_partition_is_no_lost_quorum() {
    let options = "--replications 6 --sensitivity off --set faults.0.kind=zone.cut_off --set duration=5m";
    Answer::of(SUBNET_CUT, options).assert_says("etcd keeps its quorum, but has no leader for");
}

#[test]
fn auto_repair_replaces_an_instance_that_never_joins() {
    let scenario = r#"
        duration = "50m"
        cluster.node_groups = [{ name = "main", desired = 3, auto_repair = true }]
        deployments = [{ name = "web", replicas = 3, cpu = "1200m" }]
        faults = [{ kind = "node.never_joins", at = "2m", duration = "12m" }, { kind = "node.terminate", count = 1, at = "3m" }]
    "#;
    assert!((1800.0..2400.0).contains(&Answer::of(scenario, QUICK).mean("workload.recovery")));
}

#[test]
#[ignore = "slow"]
fn year_counts_the_outage_behind_a_guessed_call_and_gives_both_figures() {
    let dir = design();
    let store = r#"
        [[deployments]]
        name = "store"
        replicas = 1
        [[calls]]
        from = "web"
        to = "store"
        guessed = true
    "#;
    dir.write("design.toml", &(dir.read("design.toml") + store));
    let answer = Answer::of_command(&dir, "benchmark design.toml --suite requests --replications 2");
    let year = &answer.result["year"]["architectures"][0];
    let [with, without] = [&year["time_lost"]["mean"]["value"], &year["time_lost_without_guesses_s"]];
    assert!(with.as_f64().unwrap() > without.as_f64().unwrap() + 60.0, "{year}");
    answer.assert_says("Without them");
}
