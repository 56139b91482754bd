//! Tests that availability, time down, time slow and latency describe the incident, and that one judge decides.

use crate::support::TestDir;
use serde_json::Value;

const CLUSTER: &str = "cluster = { node_groups = [{ name = \"general\", desired = 3 }] }\n";
const QUORUM_LOSS: &str = r#"duration = "11m"
warm_up = "1m"
clients = [{ class = "operator", name = "sync", does = "update", qps = 5 }]
faults = [{ kind = "etcd.partition", target = "all", at = "3m", duration = "5m" }]
objectives = { "client.sync.latency.p99" = "<= 1s" }
"#;
const LISTER: &str = r#"duration = "90s"
warm_up = "30s"
objectives = { "client.lister.availability" = ">= 99%" }
[[clients]]
class = "operator"
name = "lister"
does = "list"
count = 2
requests = [{ rate = "14/s", resource = "secrets", objects = 10000, object_bytes = 5000 }]
"#;

struct Answer {
    dir: TestDir,
    code: i32,
    /// The first screen, with single spaces between its words.
    screen: String,
}

/// Runs a command in a directory whose `in.toml` has `scenario` on a small cluster.
fn answer(command: &str, scenario: &str) -> Answer {
    answer_in(TestDir::new(), command, scenario)
}

fn answer_in(dir: TestDir, command: &str, scenario: &str) -> Answer {
    dir.write("in.toml", &format!("{CLUSTER}{scenario}"));
    let sensitivity = if command.starts_with("run") && !command.contains("--sens") { "--sensitivity off" } else { "" };
    let (code, out, err) = dir.run(&format!("{command} {sensitivity} --brief --out out"));
    assert!(code == 0 || code == 99, "{command}: {err}");
    Answer { dir, code, screen: out.split_whitespace().collect::<Vec<_>>().join(" ") }
}

impl Answer {
    fn json(&self, file: &str) -> Value {
        serde_json::from_str(&self.dir.read(&format!("out/{file}.json"))).expect("JSON")
    }

    fn estimate(&self, metric: &str) -> Value {
        let record = self.json("record");
        let mut all = record["findings"]["total"].as_array().expect("estimates").iter();
        all.find(|it| it["name"] == metric).unwrap_or_else(|| panic!("no {metric}")).clone()
    }

    #[track_caller]
    fn assert_within(&self, metric: &str, range: std::ops::RangeInclusive<f64>) {
        let value = self.estimate(metric)["mean"].as_f64().expect("a value");
        assert!(range.contains(&value), "{metric} is {value}");
    }

    #[track_caller]
    fn assert_shows(&self, text: &str) {
        assert!(self.screen.contains(text), "{text}: {}", self.screen);
    }
}

#[test]
fn blocked_client_is_not_served_for_as_long_as_it_is_blocked() {
    let run = answer("run in.toml --replications 2", QUORUM_LOSS);
    run.assert_within("client.sync.availability", 0.40..=0.50);
    run.assert_within("client.sync.attempt_success", 0.98..=1.0);
    run.assert_within("client.sync.time_down", 300.0..=360.0);
    run.assert_within("api.time_down.kubelet", 280.0..=320.0);
    run.assert_within("client.sync.latency.p99", 0.0..=0.1);
    assert_eq!(run.code, 99, "an unserved request is over the target");
    run.assert_shows("time lost time down p99 before during p99 after Kubernetes API (sync)");
    run.assert_shows("Why The etcd members are partitioned from each other for 5m");
}

#[test]
fn retries_in_a_hot_loop_are_not_due() {
    let scenario = r#"duration = "11m"
warm_up = "1m"
clients = [{ class = "operator", name = "sync", does = "update", interval = "5s", back_off = false }]
webhooks = [{ name = "policy", reviews = "all" }]
faults = [{ kind = "webhook.down", webhook = "policy", answer = "refuses", at = "3m", duration = "1m" }]
"#;
    answer("run in.toml --replications 1", scenario).assert_within("client.sync.availability", 0.88..=0.92);
}

#[test]
fn own_rate_limit_or_concurrency_is_no_outage() {
    let scenario = r#"duration = "3m"
warm_up = "30s"
clients = [
    { class = "operator", name = "limited", does = "update", qps = 2, workers = 20 },
    { class = "operator", name = "serial", does = "update", qps = 10000, workers = 1 },
]
faults = [{ kind = "sts.slow", by = "1ms", at = "1m" }]
objectives = { "api.availability.workload" = ">= 100%", "api.time_slow.workload" = "<= 0s" }
"#;
    assert_eq!(answer("run in.toml --replications 2", scenario).json("result")["verdict"], "met");
}

#[test]
fn ever_slower_disk_stays_missed_and_the_sweep_shows_the_figures() {
    let scenario = r#"duration = "2m"
warm_up = "30s"
clients = [{ class = "operator", name = "op", does = "update", rate = "20/s" }]
faults = [{ kind = "etcd.slow_disk", member = "follower", at = "30s", times = 10 }]
objectives = { "client.op.latency.p99" = "<= 1s" }
"#;
    let sweep = answer("sweep in.toml faults.0.times=100,1000,10000 --replications 3", scenario);
    let result = sweep.json("result");
    assert_eq!([0, 1, 2].map(|row| &result["rows"][row]["verdict"]), ["met", "missed", "missed"]);
    sweep.assert_shows("faults.0.times time lost latency p99, op");
    sweep.assert_shows("s ✗ not served");
    sweep.assert_shows("Time lost is for requests from op to the Kubernetes API");
}

#[test]
fn failed_application_requests_are_over_a_latency_target() {
    let scenario = r#"duration = "6m"
warm_up = "1m"
deployments = [{ name = "web", replicas = 3 }]
traffic = [{ name = "web", rate = "20/s" }]
faults = [{ kind = "network.partition", deployment = "web", at = "2m", duration = "1m" }]
objectives = { "traffic.latency.p95" = "<= 1m", "traffic.time_down" = "<= 2m" }
"#;
    let run = answer("run in.toml --replications 2", scenario);
    assert_eq!([0, 1].map(|row| run.json("result")["rows"][row]["verdict"].clone()), ["missed", "met"]);
    run.assert_within("traffic.time_down", 45.0..=65.0);
}

#[test]
#[ignore = "slow"]
fn percentile_is_pooled_over_runs_and_does_not_depend_on_their_length() {
    for duration in ["15m", "2h"] {
        let run =
            answer(&format!("run zone-outage --replications 6 --set faults.0.zone=a --set duration={duration}"), "");
        run.assert_within("api.latency.p99.admin.pooled_during", 14.5..=16.0);
    }
}

#[test]
#[ignore = "slow"]
fn own_scenario_is_judged_by_the_zone_that_holds_its_pod() {
    let scenario = r#"duration = "12m"
warm_up = "1m"
deployments = [{ name = "web", replicas = 1 }]
faults = [{ kind = "zone.power_loss", zone = "every", at = "2m" }]
objectives = { "workload.recovery" = "<= 1h", "workload.web.downtime" = "<= 1h", "workload.web.availability" = ">= 1%" }
"#;
    let run = answer("run in.toml --replications 5", scenario);
    for metric in ["workload.recovery", "workload.web.downtime"] {
        assert!(run.estimate(metric)["range"][0].as_f64() > Some(120.0), "{}", run.estimate(metric));
    }
    run.assert_within("workload.web.availability", 0.0..=0.8);
}

#[test]
#[ignore = "slow"]
fn outage_that_only_the_repair_ends_misses_any_limit_unless_the_duration_is_stated() {
    let manifest = |selector: &str| {
        format!(
            "{{apiVersion: apps/v1, kind: Deployment, metadata: {{name: web}}, spec: {{replicas: 2, selector: {{matchLabels: \
             {{app: web}}}}, template: {{metadata: {{labels: {{app: web}}}}, spec: {{nodeSelector: {{{selector}}}, \
             containers: [{{name: web, image: web}}]}}}}}}}}"
        )
    };
    let dir = TestDir::new();
    dir.write("pinned.yaml", &manifest("topology.kubernetes.io/zone: eu-west-1a"));
    dir.write("free.yaml", &manifest(""));
    let run = "run zone-outage --set faults.0.zone=a --set service_limits.other=1h --replications 3 --sensitivity off";
    for (more, is_over) in
        [("-f pinned.yaml", true), ("-f free.yaml", false), ("-f pinned.yaml --set faults.0.duration=30m", false)]
    {
        let (_, out, err) = dir.run(&format!("{run} {more} --out out"));
        assert_eq!(out.contains("over limit:"), is_over, "{more}: {out}{err}");
        assert_eq!(dir.read("out/result.json").contains("down until the zone returns"), is_over, "{more}: {out}");
    }
}

#[test]
fn two_processes_share_an_api_server_in_some_runs() {
    let range = answer("run in.toml --replications 5", LISTER).estimate("client.lister.rate")["range"].clone();
    assert!(range[0].as_f64() < Some(10.0), "{range}");
    assert!(range[1].as_f64() > Some(13.0), "{range}");
}

#[test]
#[ignore = "slow"]
fn headroom_gives_a_process_one_api_server() {
    assert_eq!(answer("headroom in.toml --set clients.0.count=1", LISTER).code, 99);
    assert_eq!(answer("headroom in.toml --set clients.0.count=200", LISTER).code, 0);
}

#[test]
#[ignore = "slow"]
fn zone_outage_opens_with_its_clients_and_components() {
    let run = answer_in(TestDir::new().with_pages(), "run zone-outage --replications 18 --set faults.0.zone=a", "");
    for text in [
        "Kubernetes API (admin)",
        "Kubernetes API (kubelets)",
        "on an example cluster",
        "API server is lost in 12 of 18 runs",
        "etcd keeps its quorum",
        " pods are lost",
    ] {
        run.assert_shows(text);
    }
    assert_eq!(run.json("result")["short_answer"]["conclusion"].as_array().map(Vec::len), Some(1));
    let page = run.dir.read("out/report.html");
    let parts = ["id=\"replay\"", "id=\"findings\"", "admin: availability", "admin: latency"];
    assert!(parts.map(|part| page.find(part).expect(part)).is_sorted());
}

#[test]
#[ignore = "slow"]
fn endpoint_switch_takes_its_time_and_shows_each_path() {
    for (replaces, kubelets) in [(false, "private, once restarted"), (true, "private ")] {
        let sets = format!("--set endpoint.update_time=2m --set endpoint.update_replaces_servers={replaces}");
        let run = answer(&format!("run private-endpoint-switch --replications 2 {sets}"), "");
        run.assert_within("control_plane.update", 120.0..=120.0);
        run.assert_shows("bastion public private ");
        run.assert_shows(&format!("kubelets public {kubelets}"));
        assert!(!run.screen.contains("never resolve"), "{}", run.screen);
    }
}

#[test]
#[ignore = "slow"]
fn verdict_of_a_switch_is_tested_with_kubelets_that_move() {
    let scenario = r#"duration = "30m"
changes = [{ kind = "endpoint.access", access = "public-and-private", at = "5m" }]
faults = [{ kind = "nat.loss", zone = "a", at = "25m" }]
objectives = { "api.outage.kubelet" = "<= 5s" }
"#;
    let run =
        answer("run in.toml --replications 6 --set cluster.node_groups.0.private=true --sensitivity auto", scenario);
    assert_eq!(run.code, 99);
    run.assert_shows("kubelets move");
}

#[test]
#[ignore = "slow"]
fn fargate_scale_out_has_its_cost_and_its_real_limit() {
    let scenario = r#"duration = "6m"
deployments = [{ name = "web", replicas = 0 }]
changes = [{ kind = "deployment.scale", deployment = "web", replicas = 100, at = "1m" }]
cluster = { fargate_profiles = [{ name = "all", selectors = [{ namespace = "*" }] }] }
"#;
    let dir = TestDir::new();
    dir.write("in.toml", scenario);
    for command in ["sweep in.toml changes.0.replicas=1,100", "compare in.toml --try changes.0.replicas=1"] {
        let (_, out, err) = dir.run(&format!("{command} --replications 1 --format csv"));
        assert!(out.contains("usd_a_month_after"), "{out}{err}");
    }
    dir.run("run in.toml --replications 1 --out out");
    assert!(dir.read("out/record.json").contains("7.8 per second: fargate.cluster_rate"));
}

#[test]
#[ignore = "slow"]
fn client_that_is_lost_with_its_host_is_down() {
    let scenario = r#"duration = "8m"
warm_up = "1m"
clients = [{ class = "operator", name = "sync", does = "update", qps = 5 }]
faults = [
    { kind = "zone.power_loss", zone = "a", at = "2m", duration = "2m" },
    { kind = "zone.power_loss", zone = "b", at = "2m", duration = "2m" },
]
parameters = { placement.api_server_zones = "a,b" }
"#;
    let run = answer("run in.toml --replications 1", scenario);
    run.assert_within("client.sync.time_down", 115.0..=360.0);
    run.assert_within("api.time_down.controllers", 115.0..=360.0);
    let late = answer("run in.toml --replications 1", &scenario.replace("\"2m\", duration = \"2m\"", "\"450s\""));
    late.assert_within("api.time_down.controllers", 25.0..=35.0);
}

#[test]
#[ignore = "slow"]
fn outage_at_the_end_of_the_run_meets_no_limit() {
    let scenario =
        QUORUM_LOSS.replace("qps = 5", "rate = \"5/s\"").replace("latency.p99\" = \"<= 1s", "time_down\" = \"<= 1h");
    for duration in ["5m", "5m1s", "5m7s"] {
        assert_eq!(
            answer(&format!("run in.toml --replications 2 --set duration={duration}"), &scenario).code,
            99,
            "{duration}"
        );
    }
}

#[test]
fn diff_does_not_take_unserved_requests_for_quick_ones() {
    let dir = TestDir::new();
    dir.write("brief.toml", &format!("{CLUSTER}{}", QUORUM_LOSS.replace("\"5m\"", "\"10ms\"")));
    dir.write("long.toml", &format!("{CLUSTER}{QUORUM_LOSS}"));
    let (code, out, err) = dir.run("diff brief.toml long.toml --replications 6 --out out");
    assert_eq!(code, 99, "{out}{err}");
    assert!(!dir.read("out/result.json").contains("000000000.0"));
}

const PUBLIC_WEB: &str = r#"duration = "10m"
warm_up = "1m"
deployments = [{ name = "web", replicas = 3 }, { name = "back", replicas = 3 }]
load_balancers = [{ name = "web" }]
faults = [{ kind = "http.fault", deployment = "web", abort = "50%", at = "2m", duration = "4m" }]
"#;

#[test]
#[ignore = "slow"]
fn partial_loss_misses_a_default_limit_and_leaves_a_stated_one_open() {
    let command = "run in.toml --replications 6";
    let run = |limits: &str| answer(command, &format!("{PUBLIC_WEB}service_limits = {limits}"));
    let default = answer_in(TestDir::new().with_pages(), command, &format!("{PUBLIC_WEB}service_limits = true"));
    default.assert_shows("MISSED Some requests to default/web fail, as many as in a full outage of ");
    default.assert_shows("requests served time lost p99 before p99 during default/web");
    default.assert_within("service.web.time_lost", 110.0..=130.0);
    assert_eq!(default.json("result")["blast_radius"]["users"][0]["time_down_s"], 0.0);
    assert!(default.dir.read("out/report.html").contains("default/web: assumed latency"));
    run("{ public = '1m' }").assert_shows("OPEN Service default/web loses over 60 s of requests");
    assert_eq!(run("{ public = '1m', time_lost.public = '3m' }").json("result")["verdict"], "met");
    assert_eq!(run("{ public = '5m', time_lost.services.web = '1m' }").code, 99);
}

#[test]
#[ignore = "slow"]
fn objective_on_time_lost_gives_its_service_requests() {
    let zone = "faults = [{ kind = 'zone.power_loss', zone = 'a', at = '2m' }]";
    let scenario = format!("duration = '10m'\ndeployments = [{{ name = 'web', replicas = 3, zone_skew = 1 }}]\n{zone}");
    answer("run in.toml --objective service.web.time_lost<=2s --replications 4", &scenario)
        .assert_shows("MISSED Service web loses");
}

#[test]
#[ignore = "slow"]
fn row_of_a_service_is_down_for_as_long_as_the_headline_says() {
    let scenario = PUBLIC_WEB.replace(r#""http.fault", deployment = "web", abort = "50%""#, r#""dns.error""#);
    let run = answer("run in.toml --set service_limits=true --traffic web=5/s --replications 6", &scenario);
    let radius = &run.json("result")["blast_radius"];
    assert_eq!(radius["limits"]["services"][0]["downtime_s"], 240.0);
    assert_eq!(radius["users"][0]["time_down_s"], 240.0);
    run.assert_within("service.web.served", 0.5..=0.6);
}

#[test]
fn optional_call_does_not_make_a_guessed_one_certain() {
    let scenario = PUBLIC_WEB
        .replace(r#""web", abort = "50%""#, r#""back", abort = "100%""#)
        .replace("3 }]", "3 }, { name = 'api' }]");
    let calls = "calls = [{ from = 'web', to = 'api', guessed = true }, { from = 'api', to = 'back' }, \
                 { from = 'web', to = 'back', required = false }]";
    let run = answer("run in.toml --set service_limits=true --replications 6", &format!("{scenario}{calls}"));
    run.assert_shows("OPEN Service default/web is down for too long if it needs default/back");
}

/// Returns a directory in which `web` probably calls `back`, which has the replicas in the name of each file.
fn guessed_backends() -> TestDir {
    let dir = TestDir::new();
    for replicas in [1, 3] {
        let workloads = format!(
            "network.nat = 'HighlyAvailable'\nload_balancers = [{{ name = 'web' }}]\n\
             deployments = [{{ name = 'web', replicas = 3, zone_skew = 1 }}, {{ name = 'back', replicas = {replicas}, zone_skew = 1 }}]\n"
        );
        dir.write(&format!("alone-{replicas}.toml"), &format!("{CLUSTER}{workloads}"));
        dir.write(
            &format!("{replicas}.toml"),
            &format!("{CLUSTER}{workloads}calls = [{{ from = 'web', to = 'back', guessed = true }}]"),
        );
    }
    dir
}

#[test]
#[ignore = "slow"]
fn diff_is_open_for_a_new_guessed_call_only_if_it_would_decide() {
    let dir = guessed_backends();
    for (replicas, has_doubt) in [(1, true), (3, false)] {
        let (_, out, err) =
            dir.run(&format!("diff alone-{replicas}.toml {replicas}.toml --replications 3 --format json"));
        assert!(out.contains("scope"), "{err}");
        assert_eq!(out.contains("undecided_limit"), has_doubt, "{out}");
    }
}

#[test]
#[ignore = "slow"]
fn stated_limit_on_time_lost_applies_to_a_guessed_callee_with_or_without_a_rate() {
    let run = "run zone-outage -f 3.toml --set service_limits.time_lost.other=2s --set duration=20m --replications 6 \
               --sensitivity off --brief";
    for rate in ["", "--traffic web=2/s"] {
        let (_, out, _) = guessed_backends().run(&format!("{run} {rate}"));
        assert!(out.starts_with("MISSED  If a zone fails, some requests to default/back fail"), "{out}");
    }
}
