//! Tests `ekssim diff`. A real regression must fail, with its cause named in the output. A harmless change must pass.

mod derived_incidents;
mod reach;
mod references;
mod running_cluster;
mod terraform_plans;
mod trade_offs;
mod transitions;

use crate::output_formats::parse_and_validate_result;
use crate::support::TestDir;
use serde_json::Value;

/// Two services on nodes in three zones. Each zone reaches the public API server endpoint through its own NAT gateway.
const CLUSTER: &str = r#"
[cluster]
region = "eu-west-1"
version = "1.35"

[[cluster.node_groups]]
name = "general"
instance_type = "m5.large"
min = 3
desired = 3
max = 9
private = true

[network]
access = "public"
nat = "HighlyAvailable"

[[deployments]]
name = "web"
replicas = 6
cpu = "250m"

[[deployments]]
name = "cart"
replicas = 3
cpu = "200m"
pdb_max_unavailable = "1"
"#;
const AUTOSCALER: &str = "[autoscaler]\nkind = \"cluster-autoscaler\"\n";
/// A short scenario that is run with a power loss in each zone in turn.
const OUTAGE: &str = "title = \"outage\"\nduration = \"9m\"\nwarm_up = \"30s\"\n\
    [[faults]]\nkind = \"zone.power_loss\"\nzone = \"every\"\nat = \"1m\"\n[objectives]\n\"workload.recovery\" = \"<= 7m30s\"\n";
const OUTAGE_OPTIONS: &str = "--scenario outage.toml --replications 2";

/// Returns a directory with `old.toml`, `new.toml` and `outage.toml`. `new.toml` is `old` with the text replacements in
/// `edits` applied.
fn dir_with_old_and_new_config(old: &str, edits: &[(&str, &str)]) -> TestDir {
    let dir = TestDir::new();
    let edited = |text: String, (from, to): &(&str, &str)| {
        assert!(text.contains(from), "{from}");
        text.replace(from, to)
    };
    dir.write("old.toml", old);
    dir.write("new.toml", &edits.iter().fold(old.to_owned(), edited));
    dir.write("outage.toml", OUTAGE);
    dir
}

/// Runs `ekssim diff` and returns its `result.json`. Asserts that the exit code matches the verdict.
fn run_diff(dir: &TestDir, arguments: &str) -> Value {
    let (code, out, err) = dir.run(&format!("diff {arguments} --format json --out out"));
    assert!(code == 0 || code == 99, "{arguments}: {err}");
    let result = parse_and_validate_result(&out);
    assert_eq!(code == 99, result["verdict"] == "missed", "{out}");
    result
}

/// Returns the table rows whose result column equals `result_text`, such as `worse`. Each row is formatted as `incident
/// | metric | cause`. Rows marked `minor` are skipped, as they are in the terminal output.
fn rows_with_result(result: &Value, result_text: &str) -> Vec<String> {
    let text = |row: &Value, column: usize| row["cells"][column]["text"].as_str().unwrap().to_owned();
    let found =
        result["rows"].as_array().unwrap().iter().filter(|row| row["minor"] != true && text(row, 3) == result_text);
    found.map(|row| format!("{} | {} | {}", row["name"].as_str().unwrap(), text(row, 0), text(row, 4))).collect()
}

fn summary_text(result: &Value) -> String {
    result["answer"].as_array().unwrap().iter().map(|it| format!("{}\n", it["text"].as_str().unwrap())).collect()
}

#[track_caller]
fn assert_has_regression(result: &Value, parts: &[&str]) {
    let worse = rows_with_result(result, "worse");
    let is_found = worse.iter().any(|row| parts.iter().all(|part| row.contains(part)));
    assert!(result["verdict"] == "missed" && is_found, "{parts:?} in {worse:?}: {}", summary_text(result));
}

#[test]
#[ignore = "slow"]
fn accepted_service_does_not_fail_through_the_count_of_services_over_their_limit() {
    let edits = [("replicas = 3", "replicas = 1"), ("replicas = 6", "replicas = 1")];
    for (edited, is_missed) in [(1, false), (2, true)] {
        let dir = dir_with_old_and_new_config(CLUSTER, &edits[..edited]);
        let faults = OUTAGE.split("[objectives]").next().unwrap_or_default();
        dir.write("outage.toml", &format!("{faults}[service_limits]\nother = '2m'\n"));
        let accept = "--accept regression:outage:default/cart";
        let result = run_diff(&dir, &format!("old.toml new.toml --scenario outage.toml --replications 4 {accept}"));
        assert_eq!(result["verdict"] == "missed", is_missed, "{}", result["notes"]);
    }
}

#[test]
#[ignore = "slow"]
fn common_regressions_are_found_and_named() {
    let with_laptop = format!("{CLUSTER}[[clients]]\nname = \"laptop\"\nclass = \"admin\"\n");
    let with_autoscaler = format!("{CLUSTER}{AUTOSCALER}");
    let cases = [
        (CLUSTER, ("replicas = 3", "replicas = 1"), "zone-lost", ["downtime, cart", "replicas"]),
        (CLUSTER, ("\"1\"", "\"0\""), "node-upgrade", ["blocks drains, default/cart", "cart"]),
        (CLUSTER, ("private = true", "private = true\nzones = [\"a\"]"), "zone-lost", ["success rate", "zones"]),
        (CLUSTER, ("private = true", "private = true\nspot = true"), "spot-wave", ["Spot Instances", "general"]),
        (&with_laptop, ("\"public\"", "\"private\""), "spot-wave", ["normal operation | API availability, ", "access"]),
        (CLUSTER, ("\"200m\"", "\"3\""), "spot-wave", ["normal operation | unschedulable pods, default/cart", "cpu"]),
        (&with_autoscaler, ("max = 9", "max = 3"), "", ["the workloads triple | pods pending", "max"]),
    ];
    for (old, edit, scenario, parts) in cases {
        let chosen = if scenario.is_empty() { String::new() } else { format!("--scenario suite-2/{scenario}") };
        let arguments = format!("old.toml new.toml {chosen} --traffic web=1/s --replications 1");
        assert_has_regression(&run_diff(&dir_with_old_and_new_config(old, &[edit]), &arguments), &parts);
    }
}

/// The database keeps serving pods in every run, and stays within its limit of 10 minutes.
#[test]
#[ignore = "slow"]
fn longer_failover_is_a_regression() {
    let database = "[[deployments]]\nname = \"db\"\nkind = \"StatefulSet\"\nreplicas = 3\nzone_skew = 1\n\
        availability = \"failover\"\nfailover_time = \"1m\"\n";
    let dir = dir_with_old_and_new_config(&format!("{CLUSTER}{database}"), &[("\"1m\"", "\"5m\"")]);
    for scenario in ["suite-2/zone-lost", "outage.toml"] {
        let result = run_diff(&dir, &format!("old.toml new.toml --scenario {scenario} --replications 2"));
        assert_has_regression(&result, &["time not working, db", "failover_time"]);
    }
}

/// If a cluster has more than 50 workloads, runs record no per-workload metrics. `ekssim diff` must find the regression
/// anyway.
#[test]
fn regression_in_one_of_many_services_is_found_although_another_never_recovers() {
    let small = (0..60).map(|at| format!("[[deployments]]\nname = \"small-{at}\"\nreplicas = 1\ncpu = \"10m\"\n"));
    let old = format!("{CLUSTER}{}kind = \"StatefulSet\"\nvolume = \"1Gi\"\n", small.collect::<String>());
    let dir = dir_with_old_and_new_config(&old, &[("replicas = 3", "replicas = 1")]);
    assert_has_regression(
        &run_diff(&dir, "old.toml new.toml --scenario outage.toml --replications 1"),
        &["downtime, cart"],
    );
}

#[test]
fn already_unhealthy_cluster_gives_an_inconclusive_verdict() {
    let dir = dir_with_old_and_new_config(&CLUSTER.replace("\"250m\"", "\"3\""), &[("max = 9", "max = 12")]);
    let result = run_diff(&dir, "old.toml new.toml --scenario suite-2/spot-wave --traffic web=1/s --replications 1");
    let text = summary_text(&result);
    assert!(result["verdict"] == "open" && text.contains("success rate is only 0 % before the change"), "{text}");
}

#[test]
#[ignore = "slow"]
fn regression_cause_is_found_among_harmless_changes_with_any_thread_count() {
    let edits = [("replicas = 3", "replicas = 1"), ("max = 9", "max = 12"), ("\"250m\"", "\"260m\"")];
    let dir = dir_with_old_and_new_config(CLUSTER, &edits).with_pages();
    let result = run_diff(&dir, &format!("old.toml new.toml {OUTAGE_OPTIONS} --threads 1"));
    let [row] = &rows_with_result(&result, "worse")[..] else { panic!("{result}") };
    assert!(row.contains("cart") && row.contains("replicas") && !row.contains("max") && !row.contains("web"), "{row}");
    assert_eq!(result["changes"].as_array().unwrap().len(), 3);
    let files = || ["result.json", "report.html"].map(|file| dir.read(&format!("out/{file}")));
    let single_threaded = files();
    run_diff(&dir, &format!("old.toml new.toml {OUTAGE_OPTIONS} --threads 3"));
    assert!(files() == single_threaded);

    let reverted = run_diff(&dir, &format!("new.toml old.toml {OUTAGE_OPTIONS}"));
    assert!(
        reverted["verdict"] == "met" && rows_with_result(&reverted, "better")[0].contains("replicas"),
        "{reverted}"
    );
}

#[test]
fn changes_that_regress_only_in_combination_are_named_together() {
    let old = CLUSTER.replace("min = 3", "min = 2");
    let dir = dir_with_old_and_new_config(&old, &[("desired = 3", "desired = 2"), ("\"200m\"", "\"800m\"")]);
    let result = run_diff(&dir, "old.toml new.toml --scenario suite-2/spot-wave --traffic web=1/s --replications 1");
    assert_has_regression(&result, &["normal operation", "only in combination", "general", "cart"]);
}

#[test]
#[ignore = "slow"]
fn diff_tolerates_an_already_missed_objective_but_fails_above_the_cost_limit() {
    let dir = dir_with_old_and_new_config(CLUSTER, &[("m5.large", "m5.xlarge")]);
    dir.write("outage.toml", &OUTAGE.replace("7m30s", "1m"));
    let result = run_diff(&dir, &format!("old.toml new.toml {OUTAGE_OPTIONS} --max-cost-increase 1000"));
    assert!(result["verdict"] == "met" && result["notes"].to_string().contains("Missed before and after"), "{result}");
    let cost_increase = result["cost"]["difference"].as_f64().unwrap();
    // Each of the three m5.xlarge instances costs 0.107 USD more per hour than an m5.large, and a month has 730 hours.
    assert!(
        (cost_increase - 234.0).abs() < 2.0
            && summary_text(&result).starts_with("This change costs 234 USD more a month")
    );
    let junit = dir.run("report out --format junit").1;
    assert!(junit.contains("failures=\"0\"") && junit.contains("outage: recovery time"), "{junit}");

    let result = run_diff(&dir, &format!("old.toml new.toml {OUTAGE_OPTIONS} --max-cost-increase 10%"));
    assert!(result["verdict"] == "missed" && result["regressions"] == 0, "{result}");
    assert!(summary_text(&result).contains("(the limit is 10 %)"));
    assert!(dir.run("report out --format junit").1.contains("failures=\"1\""));
}

#[test]
#[ignore = "slow"]
fn regression_below_the_threshold_passes_unless_it_misses_an_objective() {
    let dir = dir_with_old_and_new_config(CLUSTER, &[("replicas = 3", "replicas = 1")]);
    let lenient = format!("old.toml new.toml {OUTAGE_OPTIONS} --threshold 1000%");
    assert_eq!(run_diff(&dir, &lenient)["verdict"], "met");
    assert_has_regression(
        &run_diff(&dir, &format!("{lenient} --objective workload.cart.downtime<=0s")),
        &["downtime, cart"],
    );
}

#[test]
fn scenario_that_the_change_makes_invalid_is_reported() {
    let dir = dir_with_old_and_new_config(CLUSTER, &[("\"cart\"", "\"basket\"")]);
    dir.write(
        "kill.toml",
        "duration = \"3m\"\n[[changes]]\nkind = \"deployment.update\"\ndeployment = \"cart\"\nat = \"1m\"\n",
    );
    let result = run_diff(&dir, "old.toml new.toml --scenario kill.toml --scenario suite-2/spot-wave --replications 1");
    let text = summary_text(&result);
    assert!(result["verdict"] == "open" && text.contains("cannot be run after the change"), "{text}");
    assert!(text.contains("stops default/cart, starts default/basket"), "{text}");
}

#[test]
#[ignore = "slow"]
fn traffic_target_stays_the_same_when_another_workload_becomes_the_largest() {
    let old = CLUSTER.replace("\"web\"", "\"front\"");
    let dir = dir_with_old_and_new_config(&old, &[("replicas = 6", "replicas = 1")]);
    let result = run_diff(&dir, "old.toml new.toml --scenario suite-2/zone-lost --replications 1");
    assert_has_regression(&result, &["request success rate", "front"]);
    assert!(summary_text(&result).contains("new with this change: default/front has a single replica"));
}

#[test]
#[ignore = "slow"]
fn invalid_arguments_are_rejected() {
    let dir = dir_with_old_and_new_config(CLUSTER, &[("replicas = 3", "replicas = \"three\"")]);
    for (arguments, message) in [
        ("old.toml new.toml", "replicas: expected an integer"),
        ("old.toml", "old.toml"),
        ("old.toml missing.toml", "missing.toml"),
        ("old.toml old.toml old.toml", "old.toml"),
        ("--before old.toml", "--after"),
        ("- -f -", "standard input can be read only once"),
        ("old.toml old.toml --scenario zone-outag", "zone-outage"),
        ("old.toml old.toml --cluster old.toml", "would replace the cluster on both sides"),
        ("old.toml old.toml --threshold 0.5", "expected a percentage"),
        ("old.toml old.toml --max-cost-increase -3", "expected USD a month or a percentage"),
        ("old.toml old.toml --suite 4", "expected 1, 2 or 3"),
    ] {
        let (code, _, err) = dir.run(&format!("diff {arguments}"));
        assert!(code == 2 && err.contains(message), "{arguments}: {err}");
    }
}

/// Adding a node is harmless, but it changes pod placement and the random numbers that the pods get. The results before
/// and after the change therefore differ by chance. Set `EKSSIM_DIFF_SEEDS=100` to measure the false positive rate.
#[test]
#[ignore = "slow"]
fn harmless_change_fails_for_at_most_one_seed_in_twenty() {
    let seeds: usize = std::env::var("EKSSIM_DIFF_SEEDS").map_or(2, |seeds| seeds.parse().expect("a number"));
    let old = CLUSTER.replace("replicas = 3", "replicas = 1").replace("pdb_max_unavailable = \"1\"", "");
    let dir = dir_with_old_and_new_config(&old, &[("desired = 3", "desired = 4")]);
    let results =
        (1..=seeds).map(|seed| run_diff(&dir, &format!("old.toml new.toml --scenario outage.toml --seed {seed}")));
    let verdicts: Vec<Value> = results.map(|mut result| result["verdict"].take()).collect();
    let count = |verdict: &str| verdicts.iter().filter(|it| *it == verdict).count();
    println!("{} passed, {} inconclusive, {} failed", count("met"), count("open"), count("missed"));
    assert!(count("missed") * 20 <= seeds && count("met") * 2 >= seeds, "{verdicts:?}");
}
