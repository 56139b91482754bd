//! The study commands, which run several configurations: `size`, `sweep`, `benchmark`, `availability`, `calibrate` and
//! `compare`. Each expected result is calculated by hand or follows from the input.

use crate::output_formats::run_study;
use crate::support::{TestDir, capture_output};
use crate::sweeps::sweep_length;
use serde_json::Value;

/// A zone outage scenario with twelve pods. Two pods fit on a node, so the pods need six nodes. A third of the nodes
/// fail and EC2 cannot launch replacements, so the cluster must start with nine nodes.
pub const ZONE_LOSS_SCENARIO: &str = r#"
title = "A zone is lost, and nothing can be launched"
duration = "16m"
warm_up = "1m"
clients = []
[cluster]
region = "eu-west-1"

[[cluster.node_groups]]
name = "general"
instance_type = "m5.large"
desired = 6

[[deployments]]
name = "web"
replicas = 12
cpu = "800m"
memory = "256Mi"

[[faults]]
kind = "zone.power_loss"
zone = "first"
at = "2m"

[[faults]]
kind = "capacity.shortage"
at = "2m"

[objectives]
"workload.recovery" = "<= 10m"
"#;

pub fn zone_loss_dir() -> TestDir {
    let dir = TestDir::new();
    dir.write("hand.toml", ZONE_LOSS_SCENARIO);
    dir
}

pub fn parse_json(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|error| panic!("{error}: {text}"))
}

#[test]
#[ignore = "slow"]
fn size_matches_the_analytic_result() {
    let dir = zone_loss_dir();
    for seed in 1..=sweep_length(1, 10) {
        let best = &run_study(&dir, &format!("size hand.toml --nodes 7..10 --seed {seed}"))["best"];
        assert_eq!(
            (best["nodes"].as_u64(), best["instance_type"].as_str()),
            (Some(9), Some("m5.large")),
            "seed {seed}"
        );
        assert!(best["usd_a_month"].as_f64().is_some_and(|usd| usd > 800.0), "{best}");
        assert_eq!(best["changes"][0], "hand.toml:12: desired 6 → 9");
    }
}

#[test]
#[ignore = "slow"]
fn more_load_needs_more_nodes_and_instance_types_are_chosen_by_price() {
    let dir = zone_loss_dir();
    let best = |line: &str| {
        parse_json(&dir.run(&format!("size hand.toml {line} --replications 3 --format json")).1)["best"].clone()
    };
    // At 1.5 times the load, there are 18 pods. They need nine nodes after the zone failure, so the cluster must start
    // with 14 nodes. An m5.xlarge fits four pods.
    assert_eq!(best("--nodes 9..15 --traffic-grows 1.5x")["nodes"], 14);
    assert_eq!(best("--nodes 9..15 --load web=1.5")["nodes"], 14);
    let larger = best("--nodes 4..9 --types m5.large,m5.xlarge");
    assert_eq!((larger["nodes"].as_u64(), larger["instance_type"].as_str()), (Some(9), Some("m5.large")), "{larger}");
    let (code, text, _) = dir.run("size hand.toml --nodes 5..7 --replications 3");
    assert!(code == 99 && text.starts_with("None of the 3 candidate sizes meets every objective"), "{text}");
}

#[test]
#[ignore = "slow"]
fn sweep_reports_the_threshold_and_its_cause() {
    let dir = zone_loss_dir();
    let (code, out, _) = dir.run("sweep hand.toml nodes=7..10 --replications 3 --metric nodes.replaced");
    assert_eq!(code, 0);
    let first = out.split("\n\n").next().unwrap_or_default().replace('\n', " ");
    assert!(
        first.starts_with("The objectives are missed up to nodes=8 and met from nodes=9")
            && first.contains("InsufficientInstanceCapacity"),
        "{out}"
    );
    let map = run_study(&dir, "sweep hand.toml deployments.web.replicas=10,12 nodes=7..9 --replications 2");
    assert_eq!([0, 1].map(|line| map["cliffs"][line]["to"].as_str()), [Some("8"), Some("9")], "{map}");
    assert_eq!(map["pictures"][0]["kind"], "grid");
}

#[test]
#[ignore = "slow"]
fn sweep_over_node_counts_does_not_resize_the_example_workload() {
    let dir = TestDir::new();
    let sweep = "sweep az-failure nodes=2,6 network.nat=Single --set faults=null --set duration=11m";
    let found = run_study(&dir, &format!("{sweep} --metric pods.pending.end --replications 1"));
    let columns = found["columns"].as_array().expect("columns");
    let column = columns.iter().position(|column| column["name"] == "pods.pending.end").expect("its column");
    let pending = |row: usize| found["rows"][row]["cells"][column]["value"].as_f64().expect("a number");
    assert!(pending(0) > 0.0 && pending(1) == 0.0, "the pods of six nodes do not fit on two: {found}");
}

#[test]
#[ignore = "slow"]
fn yearly_downtime_is_the_sum_of_its_incidents() {
    let dir = zone_loss_dir();
    let year = |line: &str| {
        let none = "--rate no-new-nodes=0 --rate zone-cut-off=0 --rate zone-lost=0";
        run_study(
            &dir,
            &format!("availability -f hand.toml --metric workload.web.availability --replications 1 {none} {line}"),
        )
    };
    let number = |value: &Value| value.as_f64().expect("a number");
    let never = year("--rate node-lost=0");
    assert_eq!([&never["chance"]["value"], &never["bad_year_minutes"]].map(number), [1.0, 0.0]);
    // A node failure takes down 2 of the 12 pods for 2 to 10 minutes.
    let often = year("--rate node-lost=600 --target 99.99%");
    assert!((200.0..1_000.0).contains(&number(&often["minutes_a_year"]["value"])), "{often}");
    assert!(often["rows"][0]["name"] == "node-lost" && number(&often["chance"]["value"]) < 0.001, "{often}");
    // With three nodes, half of the pods are always unschedulable. That counts as half a year of downtime per year,
    // even without incidents.
    let full = year("--rate node-lost=0 --set nodes=3");
    assert!((number(&full["minutes_a_year"]["value"]) - 525_960.0 / 2.0).abs() < 1.0, "{full}");
}

/// One zone has both pods of `checkout`, beside 30 times as many pods of `web` in all zones.
const SMALL_SERVICE_IN_ONE_ZONE: &str = r#"
[cluster]
region = "eu-west-1"
node_groups = [{ name = "general", desired = 6 }]
[[deployments]]
name = "checkout"
replicas = 2
node_selector = { "topology.kubernetes.io/zone" = "eu-west-1a" }
[[deployments]]
name = "web"
replicas = 60
cpu = "50m"
"#;

/// Returns the result of a year whose only incident is one loss of two zones, which lasts 135 minutes.
fn year_with_one_outage(options: &str) -> Value {
    let dir = TestDir::new();
    dir.write("shop.toml", SMALL_SERVICE_IN_ONE_ZONE);
    let rates = ekssim::studies::INCIDENTS.map(|name| format!("--rate {name}={}", u8::from(name == "two-zones-lost")));
    run_study(&dir, &format!("availability -f shop.toml --replications 1 {} {options}", rates.join(" ")))
}

#[test]
fn yearly_downtime_is_that_of_the_worst_service() {
    let year = year_with_one_outage("");
    assert_eq!(year["service"], "default/checkout");
    // Two of the three pairs of zones include that of checkout, which then needs a few minutes to start.
    let minutes = year["minutes_a_year"]["value"].as_f64().expect("a number");
    assert!((90.0..100.0).contains(&minutes), "{minutes}");
    let rows = year["details"][0]["rows"].as_array().expect("a row for each service");
    assert_eq!(rows.len(), 3);
    assert_eq!(rows[0]["name"], "default/checkout");
    assert_eq!(rows[0]["cells"][0]["value"], year["chance"]["value"]);
}

#[test]
#[ignore = "slow"]
fn yearly_downtime_says_what_its_metric_leaves_out() {
    let answer = year_with_one_outage("--metric api.availability.admin")["answer"].to_string();
    assert!(answer.contains("no incident originates in the control plane"), "{answer}");
    // A tenth of the requests fail, which takes no service down.
    let errors = "--traffic web=1/s --fault deployment.impair,deployment=web,errors=10%";
    let answer = year_with_one_outage(errors)["answer"].to_string();
    assert!(answer.contains("--metric traffic.availability"), "{answer}");
}

#[test]
fn service_without_endpoints_counts_as_failed_in_proportion_to_its_replicas() {
    // The 12 `web` pods are too large for any node, and only the 2 CoreDNS pods run. The metric weights each workload
    // by its desired replicas, so 12/14 of the connections fail.
    let sweep =
        "sweep incidents/none -f hand.toml deployments.web.cpu=3 --metric workload.connections.failed --replications 1";
    let failed = run_study(&zone_loss_dir(), sweep)["rows"][0]["cells"][2]["value"].as_f64();
    assert!(failed.is_some_and(|failed| (failed - 12.0 / 14.0).abs() < 1e-9), "{failed:?}");
}

#[test]
#[ignore = "slow"]
fn benchmark_scores_an_architecture_and_scorecards_can_be_compared() {
    let dir = zone_loss_dir();
    let found = run_study(&dir, "benchmark private --replications 1 --out private");
    let rows = found["rows"].as_array().expect("rows");
    assert_eq!((found["suite"].as_u64(), rows.len()), (Some(1), 13), "twelve checks and the price");
    assert!(rows[..12].iter().all(|row| row["cells"][0]["verdict"].as_str().is_some_and(|word| word != "unknown")));
    let outside = rows.iter().position(|row| row["name"] == "people work from outside").expect("the row of the check");
    let cell = &rows[outside]["cells"][0];
    assert!(
        cell["verdict"] == "missed" && cell["fix"].as_str().is_some_and(|fix| fix.contains("into the VPC")),
        "{cell}"
    );

    assert!(dir.run("compare private private").1.starts_with("there is no difference in any of 25 figures"));
    let mut later = found.clone();
    later["rows"][outside]["cells"][0]["verdict"] = "met".into();
    dir.write("later.json", &later.to_string());
    assert_eq!(run_study(&dir, "compare private later.json")["differences"], 1);
    assert!(dir.run("compare private later.json").1.contains("private now meets"));
    later["suite"] = 2.into();
    dir.write("later.json", &later.to_string());
    assert!(dir.run("compare private later.json").2.contains("different benchmark suites"));
}

#[test]
fn benchmark_scenario_applies_its_changes_to_user_defined_workloads() {
    let dir = zone_loss_dir();
    let record = parse_json(
        &dir.run("run suite-1/spike -f hand.toml --set deployments.web.replicas=2 --replications 1 --format json").1,
    );
    assert_eq!(record["plan"]["steps"][0]["change"]["scale-deployment"]["replicas"], 6);
    assert_eq!(record["plan"]["objectives"].as_array().map(Vec::len), Some(1));
}

#[test]
#[ignore = "slow"]
fn calibrated_setting_reproduces_the_observed_value() {
    let dir = zone_loss_dir();
    let drill = "hand.toml --set nodes=9 --set duration=6m --replications 1";
    let found = run_study(&dir, &format!("calibrate {drill} nodes.last_not_ready=100s"));
    let set = found["explanations"][0][0].as_str().unwrap_or_else(|| panic!("{found}"));
    let record = parse_json(&dir.run(&format!("run {drill} --set '{set}' --format json")).1);
    let estimates = record["findings"]["total"].as_array().expect("metrics");
    let mean = estimates
        .iter()
        .find(|estimate| estimate["name"] == "nodes.last_not_ready")
        .and_then(|estimate| estimate["mean"].as_f64());
    assert!(mean.is_some_and(|mean| (mean - 100.0).abs() < 12.0), "{set}: {mean:?}");
}

#[test]
fn compare_sorts_alternatives_by_difference_and_compares_each_pair() {
    let found = run_study(
        &zone_loss_dir(),
        "compare hand.toml --set nodes=9 --try cost.discount=10% --try nodes=6 --pairs --replications 3",
    );
    let rows = &found["rows"];
    assert_eq!([0, 1, 2].map(|at| rows[at]["name"].as_str()), ["as it is", "nodes=6", "cost.discount=10%"].map(Some));
    assert_eq!([0, 1, 2].map(|at| rows[at]["verdict"].as_str()), ["met", "missed", "met"].map(Some));
    assert_eq!(rows[2]["cells"][0]["difference"]["text"], "no difference");
    assert!(rows[1]["cells"][0]["text"] == "never" && rows[1]["cells"][0]["value"].is_null());
    assert_eq!(found["details"][0]["rows"].as_array().map(Vec::len), Some(3), "three pairs");
    assert!(found["details"][1].to_string().contains("pods.pending.end"), "{found}");
}

#[test]
#[ignore = "slow"]
fn invalid_ranges_and_names_are_rejected_before_anything_runs() {
    let dir = zone_loss_dir();
    for (line, message) in [
        ("size hand.toml --nodes 9..6", "--nodes 9..6: expected an ascending range"),
        ("size hand.toml --group other", "--group other: no such node group. The node groups are general"),
        ("size hand.toml --load wep=2x", "--load wep: the cluster has no workload with this name"),
        ("size hand.toml --types m5.huge", "m5.huge"),
        ("sweep hand.toml nodes", "nodes: expected PATH=A..B"),
        ("sweep hand.toml nodess=1..3", "did you mean nodes"),
        (
            "sweep hand.toml nodes=1..200 cluster.version=1.30,1.31,1.32,1.33,1.34,1.35",
            "expected at most 1000 combinations, found 1200",
        ),
        ("availability --rate comet=1", "unknown incident; expected one of zone-lost"),
        ("availability --metric workload.recovery", "or an availability metric"),
        ("availability --target 0.9995", "a percentage from 50 to 100"),
        ("calibrate hand.toml soon", "workload.recovery: expected a value in the metric's unit"),
        ("sweep hand.toml nodes=1..3 --metric nodes.peek", "did you mean nodes.peak"),
        ("sweep hand.toml nodes=1..3 nodes=4", "nodes: specified more than once"),
        ("benchmark hand.toml -f hand.toml", "would replace every architecture"),
        ("benchmark nowhere.yaml", "nowhere.yaml"),
        ("run hand.toml --shard 3/2", "expected INDEX/COUNT, such as 3/16"),
    ] {
        let (code, out, err) = capture_output(dir.ekssim(line));
        assert_eq!((code, out.as_str()), (2, ""), "{line}: {err}");
        assert!(err.contains(message), "{line}: {err}");
    }
}
