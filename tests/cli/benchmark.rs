//! Tests `ekssim benchmark`.

mod control_plane;
mod figures;
mod year;

use crate::output_formats::run_study;
use crate::support::TestDir;
use ekssim::studies::Source;
use ekssim::{RunOptions, StoppingRule, study_model};
use scenarios::{Extras, Filenames, Suite, import};
use sim_eks::plan::traffic::Demand;
use std::path::PathBuf;

/// One test case for each benchmark scenario. The fields are the scenario's name, an architecture that meets its
/// objective, an architecture that misses it, and the number of runs needed to tell the two apart.
const PASSING_AND_FAILING_ARCHITECTURES: [(&str, &str, &str, u32); 8] = [
    ("node-lost", "fargate", "auto-mode", 3),
    ("zone-lost", "three-zones", "auto-mode", 2),
    ("two-zones-lost", "three-zones", "two-zones", 1),
    ("spot-wave", "karpenter", "spot", 1),
    ("node-upgrade", "fargate", "karpenter", 3),
    ("peak-sold-out", "karpenter", "three-zones", 1),
    ("peak-nat-lost", "private", "single-nat", 1),
    ("peak-allow-list", "three-zones", "single-nat", 1),
];

/// Returns the options that leave only these incidents in a year. The others are then not simulated.
pub fn year_of(incidents: &[&str]) -> String {
    let all = "zone-outage two-zones-lost zone-cut-off no-new-nodes node-failure node-upgrade node-expiry rollout";
    all.split(' ').filter(|it| !incidents.contains(it)).map(|it| format!(" --rate {it}=0")).collect()
}

/// Returns whether the mean of `runs` runs meets the objective of a benchmark scenario.
fn meets_objective(scenario: &str, architecture: &str, runs: u32) -> bool {
    let path =
        PathBuf::from(format!("{}/scenarios/architectures/{architecture}.toml", crate::support::project().display()));
    let imported = import(&Filenames { paths: &[path], ..Filenames::default() }).unwrap();
    let source = Source { extras: Extras { imported: Some(&imported), ..Extras::default() }, ..Source::default() };
    let model = source.model(scenario, &[]).unwrap();
    let report =
        study_model(model, &RunOptions { runs: StoppingRule::Exactly(runs), ..RunOptions::default() }).unwrap();
    let [objective] = &report.plan.objectives[..] else { panic!("{scenario} has one objective") };
    assert!(objective.measure.starts_with("traffic."), "the objective of {scenario} is about requests");
    let estimate = report.findings.total.iter().find(|estimate| estimate.name == objective.measure).unwrap();
    objective.keeps(estimate.mean.unwrap())
}

#[test]
#[ignore = "slow"]
fn every_suite_2_scenario_distinguishes_two_reference_architectures() {
    assert_eq!(Suite::second().questions.len(), PASSING_AND_FAILING_ARCHITECTURES.len());
    for (scenario, (name, meets, misses, runs)) in
        Suite::second().questions.iter().zip(PASSING_AND_FAILING_ARCHITECTURES)
    {
        assert_eq!(scenario.name, format!("suite-2/{name}"));
        let met = [meets, misses].map(|architecture| meets_objective(scenario.name, architecture, runs));
        assert_eq!(met, [true, false], "{name}: {meets} and {misses}");
    }
}

#[test]
#[ignore = "slow"]
fn suite_2_replaces_its_example_app_with_the_given_workloads() {
    let dir = TestDir::new();
    dir.write("mine.toml", "[[deployments]]\nname = \"front\"\nreplicas = 3\n");
    let (code, shown, errors) = dir.run("show suite-2/spot-wave -f mine.toml");
    assert_eq!(code, 0, "{errors}");
    assert!(shown.contains("front") && !shown.contains("cart"), "{shown}");

    let line = "benchmark --suite 2 three-zones -f mine.toml --traffic front=1/s --set nodes=3 --replications 1";
    let found = run_study(&dir, &format!("{line} --out card {}", year_of(&[])));
    assert_eq!(
        (found["suite"].as_u64(), found["rows"].as_array().unwrap().len()),
        (Some(2), PASSING_AND_FAILING_ARCHITECTURES.len() + 1)
    );
    assert_scorecard_can_be_read_alone(&dir);
}

fn assert_scorecard_can_be_read_alone(dir: &TestDir) {
    let (_, shown, errors) = dir.run("report card --format markdown");
    let spot_row = shown.lines().find(|line| line.starts_with("| EC2 reclaims Spot Instances |")).expect(&errors);
    assert!(spot_row.contains("success rate") && spot_row.contains("99%") && spot_row.ends_with("| n/a |"), "{shown}");
    for text in ["it has no Spot Instances", "| monthly cost |", "| p99 of successful requests when"] {
        assert!(shown.contains(text), "{text}: {shown}");
    }
}

#[test]
fn unknown_suite_is_rejected() {
    let (code, _, errors) = TestDir::new().run("benchmark --suite 5");
    assert!(code == 2 && errors.contains("--suite: expected 1, 2, 3 or 4, found 5"), "{code} {errors}");
}

#[test]
#[ignore = "slow"]
fn controller_handover_is_named_as_the_cause_of_lost_requests() {
    let cluster = format!("{}/scenarios/architectures/three-zones.toml", crate::support::project().display());
    let (_, shown, errors) = TestDir::new().run(&format!("run suite-2/node-upgrade -f {cluster} --replications 1"));
    assert!(shown.contains("the load balancer controller loses its leader"), "{shown}{errors}");
}

#[test]
#[ignore = "slow"]
fn suite_3_shows_that_only_a_provisioned_tier_delivers_a_high_churn() {
    // The scheduler's rate does not depend on the pods that run already, or on the add-ons.
    let light = "--set workload.pods_per_node=3 --set add_on_load=false --set duration=50s";
    let (_, out, errors) =
        TestDir::new().run(&format!("benchmark standard xl --suite 3 {light} --replications 1 --format json"));
    let result = crate::studies::parse_json(&out);
    let mut rows = result["rows"].as_array().into_iter().flatten();
    let row = rows.find(|row| row["name"].as_str().is_some_and(|name| name.contains("churn 100/s"))).expect(&errors);
    assert_eq!(row.to_string().matches("asks for 50.0 new pods a second").count(), 1, "{row}");
}

#[test]
fn first_image_pulls_of_a_short_run_are_not_billed_for_a_month() {
    let line = "run suite-3/100-nodes --replications 1 --sensitivity off --set cluster.node_groups.general.private=true \
                --set network.family=IPv4 --objective cost.month.total<=35000";
    let (code, out, errors) = TestDir::new().run(line);
    assert_eq!(code, 0, "{out}{errors}");
}

#[test]
#[ignore = "slow"]
fn image_pulls_in_the_minute_before_a_fault_are_not_billed_for_a_month() {
    let dir = TestDir::new();
    dir.write("design.toml", include_str!("../../examples/three-tier/design.toml"));
    // In this run, an image is pulled before the fault. Three gateways and their assumed data cost 140 USD a month.
    let line = "run suite-2/peak-nat-lost design.toml --set architecture=karpenter --replications 1 --sensitivity off";
    let record = crate::studies::parse_json(&dir.run(&format!("{line} --format json")).1);
    let mut estimates = record["findings"]["total"].as_array().expect("a list").iter();
    let cost = estimates.find(|it| it["name"] == "cost.month.nat_gateways").expect("the metric");
    assert_eq!(cost["mean"].as_f64().map(f64::round), Some(140.0));
}

#[test]
fn surge_of_a_built_in_scenario_starts_from_the_peak_of_a_daily_curve() {
    let path = PathBuf::from(format!("{}/examples/three-tier/design.toml", crate::support::project().display()));
    let imported = import(&Filenames { paths: &[path], ..Filenames::default() }).unwrap();
    let source = Source { extras: Extras { imported: Some(&imported), ..Extras::default() }, ..Source::default() };
    for scenario in ["suite-2/peak-sold-out", "suite-2/peak-nat-lost", "suite-2/peak-allow-list"] {
        let model = source.model(scenario, &[]).unwrap();
        let Demand::Open { rates, period: None, .. } = &model.traffic.sources[0].demand else { panic!("{scenario}") };
        assert_eq!(Vec::from_iter(rates.iter().map(|(_, rate)| *rate)), [15.0, 45.0], "{scenario}");
    }
    source.model("retry-storm", &[]).unwrap();
    for (set, peak) in [("traffic.web.peak=30/s", 30.0), ("traffic.web.rate=8/s", 15.0)] {
        let model = source.model("suite-2/peak-sold-out", &[set.to_owned()]).unwrap();
        let Demand::Open { rates, .. } = &model.traffic.sources[0].demand else { panic!("{set}") };
        assert_eq!(Vec::from_iter(rates.iter().map(|(_, rate)| *rate)), [peak, 3.0 * peak], "{set}");
    }
}
