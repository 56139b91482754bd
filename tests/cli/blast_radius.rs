//! Tests the blast radius in a report: which services go down, for how long, and which zone's failure takes them down.

mod charts;

use crate::support::TestDir;
use ekssim::{Report, Simulation};
use reports::diagnosis::blast_radius::DownService;
use reports::{VerdictStatus, verdict};
use serde_json::{Value, json};

/// A scenario with one node per zone and no workloads. The tests add zone faults, most of which begin at 2m and last
/// until the run ends.
const CLUSTER: &str = r#"
duration = "12m"
warm_up = "1m"
[cluster]
name = "shop"
region = "eu-west-1"
version = "1.35"
zones = ["a", "b", "c"]
[[cluster.node_groups]]
name = "general"
instance_type = "m5.large"
min = 3
desired = 3
max = 3
[network]
nat = "HighlyAvailable"
"#;
const POWER_LOSS_IN_EACH_ZONE: &str = "[[faults]]\nkind = \"zone.power_loss\"\nzone = \"every\"\nat = \"2m\"\n";

/// Returns a Deployment whose `app` label has the value `app`. If `zone` is not empty, a node selector pins the pods to
/// that zone.
fn deployment(name: &str, app: &str, replicas: u32, zone: &str) -> Value {
    let labels = json!({"app": app, "name": name});
    let mut spec =
        json!({"containers": [{"name": "app", "image": "app:1", "resources": {"requests": {"cpu": "100m"}}}]});
    if !zone.is_empty() {
        spec["nodeSelector"] = json!({"topology.kubernetes.io/zone": format!("eu-west-1{zone}")});
    }
    json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": {"replicas": replicas,
        "selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": spec}}})
}

fn service(name: &str, selector: Value) -> Value {
    json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name},
        "spec": {"selector": selector, "ports": [{"port": 80}]}})
}

fn scenario_dir(steps: &str, objects: &[Value]) -> TestDir {
    let dir = TestDir::new();
    dir.write("s.toml", &format!("service_limits = false\n{CLUSTER}{steps}"));
    dir.write("app.json", &json!({"apiVersion": "v1", "kind": "List", "items": objects}).to_string());
    dir
}

fn simulation(dir: &TestDir) -> Simulation {
    Simulation::new(dir.path().join("s.toml").to_string_lossy()).file(dir.path().join("app.json")).threads(1)
}

fn run_once(steps: &str, objects: &[Value]) -> Report {
    simulation(&scenario_dir(steps, objects)).replications(1).run().expect("a report")
}

fn metric_mean(report: &Report, metric: &str) -> f64 {
    report.findings.total.iter().find(|estimate| estimate.name == metric).and_then(|it| it.mean).expect(metric)
}

/// Returns the services in the `default` namespace that go down, except those with only a brief outage.
fn down_services(report: &Report) -> Vec<&DownService> {
    report.blast_radius.down.iter().filter(|it| it.name.starts_with("default/") && !it.is_brief()).collect()
}

fn headline_text(report: &Report) -> String {
    report.headline().iter().map(|sentence| sentence.told()).collect::<Vec<_>>().join("\n")
}

#[test]
fn worst_zone_decides_the_verdict_unless_a_zone_is_named() {
    let steps = format!("{POWER_LOSS_IN_EACH_ZONE}[objectives]\n\"workload.cart.downtime\" = \"<= 1m\"\n");
    let dir = scenario_dir(&steps, &[deployment("cart", "cart", 2, "c")]);
    let report = simulation(&dir).run().expect("a report");
    assert!(
        verdict(&report).missed && headline_text(&report).contains("if eu-west-1c fails"),
        "{}",
        headline_text(&report)
    );
    assert_eq!(metric_mean(&report, "workload.replicated_downtime"), 600.0, "from the fault to the end");
    let [cart] = down_services(&report)[..] else { panic!("{}", headline_text(&report)) };
    assert_eq!((&cart.zones[..], cart.is_unfinished), (&["eu-west-1c".to_owned()][..], true));
    let runs: Vec<u32> = report.follow_up.other_zones.iter().map(|zone| zone.runs).collect();
    assert_eq!(
        (report.findings.replications, runs),
        (18, vec![18, 6]),
        "after the missed objective, zone b gets only the minimum number of runs"
    );
    for zone in ["first", "b"] {
        let named = simulation(&dir).set(format!("faults.0.zone={zone}")).replications(1).run().expect("a report");
        assert!(!verdict(&named).missed && named.worst_zone().is_none(), "{}", headline_text(&named));
    }
}

#[test]
fn zones_no_worse_than_the_first_get_only_one_batch_of_runs() {
    let steps = format!("{POWER_LOSS_IN_EACH_ZONE}[objectives]\n\"nodes.drained\" = \"<= 0\"\n");
    let dir = scenario_dir(&steps, &[deployment("cart", "cart", 1, "")]);
    let report = simulation(&dir).set("duration=3m").run().expect("a report");
    let runs: Vec<u32> = report.follow_up.other_zones.iter().map(|zone| zone.runs).collect();
    assert_eq!((report.findings.replications, runs), (72, vec![18, 18]));
    assert_eq!((verdict(&report).outcome(), report.worst_zone()), (Some(VerdictStatus::Met), Some("eu-west-1a")));
    let cart = down_services(&report)[0];
    assert_eq!((cart.runs, cart.downtime_s), (108, 60.0), "unaffected runs do not reduce the service's downtime");
    assert_eq!(cart.share_of_placements, Some(1.0), "some zone always holds the pod");
}

#[test]
fn objectives_missed_in_different_zones_are_both_reported() {
    let objectives = "[objectives]\n\"workload.cart.downtime\" = \"<= 1m\"\n\"workload.search.downtime\" = \"<= 1m\"\n";
    let workloads = [deployment("cart", "cart", 1, "b"), deployment("search", "search", 1, "c")];
    let report = run_once(&format!("{POWER_LOSS_IN_EACH_ZONE}{objectives}"), &workloads);
    assert_eq!(verdict(&report).count(VerdictStatus::Missed), 2);
    let text = headline_text(&report);
    assert!(text.contains("cart has a single replica") && text.contains("search has a single replica"), "{text}");
}

#[test]
fn short_outages_in_other_zones_do_not_lower_the_reported_downtime() {
    let partition = "[[faults]]\nkind = \"zone.cut_off\"\nzone = \"c\"\nat = \"1m\"\nlasts = \"31s\"\n";
    let report = run_once(&format!("{POWER_LOSS_IN_EACH_ZONE}{partition}"), &[deployment("cart", "cart", 1, "c")]);
    let cart = down_services(&report)[0];
    assert_eq!((&cart.zones[..], cart.runs_down, cart.runs_shorter), (&["eu-west-1c".to_owned()][..], 1, 2));
    assert!(cart.downtime_s > 600.0, "{cart:?}");
}

#[test]
fn variant_verdict_uses_the_variants_own_worst_zone() {
    let rest = r#"
[[deployments]]
name = "cart"
replicas = 1
node_selector = { "topology.kubernetes.io/zone" = "eu-west-1b" }
[objectives]
"workload.cart.downtime" = "<= 1m"
[[variants]]
name = "moved"
deployments = [{ name = "cart", node_selector = { "topology.kubernetes.io/zone" = "eu-west-1c" } }]
"#;
    let dir = scenario_dir(&format!("{POWER_LOSS_IN_EACH_ZONE}{rest}"), &[]);
    let simulation = Simulation::new(dir.path().join("s.toml").to_string_lossy());
    let report = simulation.replications(1).run().expect("a report");
    assert_eq!(report.variants[0].findings.decisions[0].outcome, VerdictStatus::Missed);
    assert_eq!(report.variant_blast_radii[0].down[0].zones, ["eu-west-1c"]);
}

#[test]
fn service_with_several_deployments_is_down_only_if_no_pod_serves() {
    let mut objects = ["a", "b", "c"].map(|zone| deployment(&format!("reviews-{zone}"), "reviews", 1, zone)).to_vec();
    objects.extend([service("reviews", json!({"app": "reviews"})), deployment("idle", "idle", 0, "")]);
    let report = run_once(&POWER_LOSS_IN_EACH_ZONE.replace("every", "a"), &objects);
    assert!(down_services(&report).is_empty(), "{}", headline_text(&report));
    assert_eq!(metric_mean(&report, "workload.reviews.degraded"), 600.0);
    assert_eq!(metric_mean(&report, "workload.reviews-a.downtime"), 600.0);
    assert_eq!(metric_mean(&report, "workload.idle.downtime"), 0.0);

    objects.push(service("reviews-b", json!({"name": "reviews-b"})));
    let report = run_once(POWER_LOSS_IN_EACH_ZONE, &objects);
    let names: Vec<&str> = down_services(&report).iter().map(|service| service.name.as_str()).collect();
    assert_eq!(names, ["default/reviews-b"], "a workload with its own Service is reported");
}

#[test]
fn pods_in_a_partitioned_zone_stop_serving_immediately() {
    let partition = "[[faults]]\nkind = \"zone.cut_off\"\nzone = \"b\"\nat = \"2m\"\nlasts = \"10s\"\n";
    let report = run_once(partition, &[deployment("cart", "cart", 1, "b")]);
    assert_eq!(metric_mean(&report, "workload.cart.downtime"), 10.0);
    assert!(headline_text(&report).contains("is down only briefly"), "{}", headline_text(&report));
}

#[test]
fn recreate_strategy_causes_an_outage_but_a_rolling_update_does_not() {
    let update = "[[changes]]\nkind = \"deployment.update\"\ndeployment = \"web\"\nat = \"2m\"\n";
    for (replicas, strategy, is_down) in
        [(1, "RollingUpdate", false), (8, "RollingUpdate", false), (2, "Recreate", true)]
    {
        let mut web = deployment("web", "web", replicas, "");
        web["spec"]["strategy"] = json!({"type": strategy});
        let report = run_once(update, &[web]);
        for metric in ["workload.downtime", "workload.degraded"] {
            assert_eq!(metric_mean(&report, metric) > 0.0, is_down, "{metric}, {replicas} replicas, {strategy}");
        }
    }
}

#[test]
fn gateways_and_dependencies_that_are_down_are_named() {
    let more = "[[proxies]]\nname = \"edge\"\n[[routes]]\nname = \"cart\"\n[[routes]]\nname = \"search\"\n\
        [[dependencies]]\nname = \"orders\"\ntype = \"rds\"\nzone = \"c\"\n";
    let workloads = [("edge", "a"), ("cart", "b"), ("search", "b")].map(|(name, zone)| deployment(name, name, 1, zone));
    let report = run_once(&format!("{POWER_LOSS_IN_EACH_ZONE}{more}"), &workloads);
    let edge =
        down_services(&report).into_iter().find(|service| service.name == "default/edge").expect("the service is down");
    assert_eq!(edge.dependents, ["default/cart", "default/search"]);
    assert_eq!(report.blast_radius.dependencies[0].zones, ["eu-west-1c"]);
}

#[test]
fn met_verdict_names_the_services_that_go_down_in_every_format() {
    let steps = format!("{POWER_LOSS_IN_EACH_ZONE}[objectives]\n\"nodes.end\" = \">= 1\"\n");
    let report = run_once(&steps, &[deployment("cart", "cart", 1, ""), deployment("lost", "lost", 1, "f")]);
    let [cart, lost] = down_services(&report)[..] else { panic!("{}", headline_text(&report)) };
    assert!(!verdict(&report).missed && !cart.never_served && lost.never_served);
    assert!(
        headline_text(&report).contains("default/lost is not running even before the fault"),
        "{}",
        headline_text(&report)
    );
    let stored = Report::from_json(&report.to_json()).expect("a record");
    let (result, style) = (stored.answer(), reports::Style { colour: false, width: 100 });
    assert_eq!(result.named["blast_radius"]["down"][0]["name"], "default/cart");
    assert!(result.to_junit().contains("cart (") && result.to_csv().contains("service,default/cart,downtime"));
    for text in [stored.to_text(style), result.to_markdown(), stored.to_html()] {
        assert!(text.contains("down for"), "{text}");
    }
}

#[test]
fn unknown_service_and_overlapping_zones_are_rejected() {
    let overlap = "[[faults]]\nkind = \"zone.power_loss\"\nzone = \"b\"\nat = \"3m\"\n";
    let objective = "[objectives]\n\"workload.crat.downtime\" = \"<= 1m\"\n";
    for (more, problem) in [(overlap, "overlaps faults[0]"), (objective, "did you mean workload.cart.downtime")] {
        let dir = scenario_dir(&format!("{POWER_LOSS_IN_EACH_ZONE}{more}"), &[deployment("cart", "cart", 1, "")]);
        let (_, _, err) = dir.run("run s.toml -f app.json");
        assert!(err.split_whitespace().collect::<Vec<_>>().join(" ").contains(problem), "{err}");
    }
}

/// The only `cart` pod runs on one of the four nodes in zone b. The fault terminates a random node, so it hits the pod
/// in one run out of four. The mean downtime of `cart` is 2.6 s, which is close to the objective of 2 s.
#[test]
#[ignore = "slow"]
fn rare_outage_in_one_zone_makes_the_verdict_inconclusive() {
    let dir = TestDir::new();
    let scenario = "duration = '90s'
        warm_up = '5s'
        cluster = { region = 'eu-west-1', zones = ['a', 'b'], node_groups = [
            { name = 'a', zones = ['a'], desired = 1 }, { name = 'b', zones = ['b'], desired = 4 }] }
        deployments = [{ name = 'cart', replicas = 1, node_selector = { 'topology.kubernetes.io/zone' = 'eu-west-1b' } }]
        faults = [{ kind = 'node.terminate', zone = 'every', share = '25%', at = '10s' }]
        objectives = { 'workload.cart.downtime' = '<= 2s' }";
    dir.write("s.toml", scenario);
    for seed in [1, 2] {
        let (_, out, errors) = dir.run(&format!("run s.toml --seed {seed} --replications 18 --sensitivity off"));
        let out = out.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(out.contains("OPEN: ") && out.contains("why: cart has a single replica"), "{out}{errors}");
    }
}

#[test]
fn headline_reports_the_longer_downtime_in_another_zone() {
    let steps = format!("{POWER_LOSS_IN_EACH_ZONE}lasts = '1m'\n[objectives]\n'workload.cart.downtime' = '<= 20m'\n");
    let report = run_once(&steps, &[deployment("cart", "cart", 1, "b")]);
    let first = report.headline()[0].told();
    assert!(first.contains("service cart is down for 1") && first.ends_with(", if eu-west-1b fails"), "{first}");
}

/// A node is replaced in about one run of seven. After 18 runs, the second zone's mean meets the target and is no worse
/// than the first zone's. Its interval is within the target with seed 4, and crosses it with seed 1.
#[test]
fn zone_takes_the_verdict_of_the_first_only_if_its_own_interval_meets_the_target() {
    let dir = TestDir::new();
    let scenario = "duration = '40s'
        warm_up = '5s'
        clients = []
        cluster = { region = 'eu-west-1', zones = ['a', 'b'], node_groups = [{ name = 'n', desired = 2 }] }
        faults = [{ kind = 'node.terminate', zone = 'every', count = 1, at = '10s' }]
        objectives = { 'nodes.replaced' = '<= 0.3' }";
    dir.write("s.toml", scenario);
    for (seed, runs) in [(4, 18), (1, 36)] {
        let (_, _, errors) =
            dir.run(&format!("run s.toml --seed {seed} --max-replications 36 --sensitivity off --out out"));
        let record: Value = serde_json::from_str(&dir.read("out/record.json")).expect(&errors);
        assert_eq!(record["follow_up"]["other_zones"][0]["runs"], runs, "seed {seed}");
    }
}
