//! Tests the figures of suites 1 and 2, and the choice that follows from them.

use super::year_of;
use crate::output_formats::run_study;
use crate::support::TestDir;
use ekssim::studies::Source;
use ekssim::{RunOptions, StoppingRule, study_model};
use scenarios::{Extras, Filenames, import};
use serde_json::{Value, json};
use sim_eks::Model;
use sim_eks::spec::{Spec, StepSpec};
use std::path::PathBuf;

fn architecture(name: &str) -> PathBuf {
    format!("{}/scenarios/architectures/{name}.toml", crate::support::project().display()).into()
}

fn model(scenario: &str, on: &str, sets: &[String]) -> Model {
    let imported = import(&Filenames { paths: &[architecture(on)], ..Filenames::default() }).unwrap();
    let source = Source { extras: Extras { imported: Some(&imported), ..Extras::default() }, ..Source::default() };
    source.model(scenario, sets).unwrap()
}

fn samples<'r>(result: &'r Value, scenario: &str, figure: &str) -> &'r Value {
    let rows = result["scorecard"]["rows"].as_array().expect("figures");
    &rows.iter().find(|row| row["scenario"] == scenario && row["figure"] == figure).expect("the figure")["samples"]
}

fn lowest(sample: &Value) -> f64 {
    sample["values"].as_array().expect("runs").iter().filter_map(Value::as_f64).reduce(f64::min).expect("a run")
}

#[test]
#[ignore = "slow"]
fn only_a_case_whose_failed_requests_vary_widely_gets_more_replications() {
    // Every run meets this objective, so that no fix is searched for.
    let options = "--traffic web=1/s --set objectives=null --objective traffic.availability>=0%";
    let result =
        run_study(&TestDir::new(), &format!("benchmark --suite requests auto-mode {options} {}", year_of(&[])));
    let runs = |scenario, figure| samples(&result, scenario, figure)[0]["values"].as_array().expect("runs").len();
    // Auto Mode packs the pods onto few nodes, so the loss of one fails either many requests or none.
    assert_eq!(runs("suite-2/node-lost", "failed requests"), 36);
    assert_eq!(runs("suite-2/node-lost", "time down"), 36);
    assert_eq!(runs("suite-2/node-upgrade", "failed requests"), 18);
}

#[test]
#[ignore = "slow"]
fn one_node_loses_a_zone_outage_and_a_copy_does_not_differ() {
    let dir = TestDir::new().with_pages();
    dir.write("twin.toml", &std::fs::read_to_string(architecture("three-zones")).unwrap());
    let result = run_study(&dir, "benchmark three-zones twin.toml auto-mode two-zones --replications 6 --out card");
    let [down, recovery] = ["time down", "recovery time"].map(|it| samples(&result, "suite-1/zone-lost", it));
    assert!(lowest(&down[2]) > 200.0, "some zone always has the node: {down}");
    assert!(result["rows"][0]["cells"][2]["value"].as_f64() > Some(200.0), "the verdict has the worst zone too");
    assert_eq!(down[0]["mean"]["value"], 0.0);
    assert_eq!(recovery[0]["worse_than"], json!([]));
    assert_eq!(
        samples(&result, "suite-1/two-zones-lost", "time down")[3]["worse_than"],
        json!(["three-zones", "twin"])
    );
    for row in result["scorecard"]["rows"].as_array().expect("figures") {
        assert_eq!(row["samples"][0], row["samples"][1]);
    }
    let years = &result["year"]["architectures"];
    assert_eq!(years[0]["incidents"], years[1]["incidents"]);
    let choice = ["architecture", "decided", "beaten"].map(|key| result["choice"][key].clone());
    assert_eq!(choice, [json!("two-zones"), json!(true), json!([])]);
    assert_eq!(result["choice"]["misses"], false, "the loss of two zones is too rare to be judged");
    assert!(!result["short_answer"].to_string().contains("impaired"));
    assert!(!result["warnings"].to_string().contains("does not complete"), "{}", result["warnings"]);
    let page = dir.read("card/report.html");
    let parts = [
        "choose two-zones",
        "Time lost in a year against cost",
        "<h2>Scorecard",
        "6 m5.large",
        "could reverse",
        "ekssim benchmark",
    ];
    assert!(parts.map(|part| page.find(part).expect(part)).is_sorted());
    assert_compare_pairs_the_runs(&dir, result);
}

/// Adds a minute to each run of one figure, and an hour to one run of another.
fn assert_compare_pairs_the_runs(dir: &TestDir, mut later: Value) {
    for (column, added) in [[60.0; 6], [3600.0, 0.0, 0.0, 0.0, 0.0, 0.0]].into_iter().enumerate() {
        let sample = &mut later["scorecard"]["rows"][1]["samples"][column];
        let values = Vec::from_iter((0..6).map(|at| sample["values"][at].as_f64().expect("a run") + added[at]));
        sample["mean"]["value"] = json!(values.iter().sum::<f64>() / 6.0);
        sample["values"] = json!(values);
    }
    dir.write("later.json", &later.to_string());
    let changes = run_study(dir, "compare card later.json");
    assert_eq!(changes["changed_figures"], 1);
    assert_eq!(changes["details"][0]["rows"][1]["cells"][1]["difference"]["significant"], false);
}

#[test]
#[ignore = "slow"]
fn requests_are_judged_by_the_zone_that_has_the_node() {
    let line = "benchmark auto-mode --suite requests --traffic web=1/s --replications 2";
    let result = run_study(&TestDir::new(), &format!("{line} {}", year_of(&[])));
    assert!(lowest(&samples(&result, "suite-2/zone-lost", "time down")[0]) > 200.0);
    assert_eq!(result["rows"][1]["cells"][0]["verdict"], "missed");
    assert_eq!(samples(&result, "suite-2/spot-wave", "time down")[0]["mean"]["text"], "not exposed");
}

#[test]
fn loss_of_two_zones_visits_each_pair_once() {
    let zones =
        |model: &Model| Vec::from_iter(Spec::of(model).steps().filter_map(StepSpec::affected_zone).map(|it| it.0));
    let repeated = model("suite-1/two-zones-lost", "three-zones", &[]).with_faults_in_each_zone();
    assert_eq!(Vec::from_iter(repeated.in_every_zone().iter().map(|(_, it)| zones(it))), [[0, 1], [0, 2], [1, 2]]);
    let four = ["cluster.region=us-east-1", r#"cluster.zones=["a","b","c","d"]"#].map(str::to_owned);
    assert_eq!(model("suite-1/two-zones-lost", "three-zones", &four).with_faults_in_each_zone().zones_judged(), 6);
    assert_eq!(model("suite-1/two-zones-lost", "two-zones", &[]).with_faults_in_each_zone().zones_judged(), 1);
}

#[test]
#[ignore = "slow"]
fn rebalancing_leaves_no_recovery_unfinished() {
    for on in ["three-zones", "karpenter"] {
        let model = model("suite-1/two-zones-lost", on, &[]);
        let report =
            study_model(model, &RunOptions { runs: StoppingRule::Exactly(18), ..RunOptions::default() }).unwrap();
        assert!(!reports::Cell::measured(&report.findings, "workload.recovery").is_unfinished, "{on}");
    }
}

#[test]
fn autoscaler_has_the_priority_of_its_chart_unless_its_deployment_is_given() {
    for on in ["three-zones", "karpenter"] {
        let priority =
            |sets: &[String]| model("suite-1/zone-lost", on, sets).deployments.last().unwrap().control.priority;
        assert_eq!([priority(&[]), priority(&["autoscaler.image=mine".to_owned()])], [2_000_000_000, 0]);
    }
}

#[test]
#[ignore = "slow"]
fn cause_of_a_miss_is_what_the_fault_took_away() {
    for (scenario, on, cause) in [
        ("suite-2/peak-nat-lost", "private", "NAT gateway"),
        ("suite-2/peak-nat-lost", "single-nat", "NAT gateway"),
        ("suite-2/two-zones-lost", "two-zones", "every zone"),
        ("suite-1/zone-lost-no-capacity", "three-zones", "for any type"),
    ] {
        let options = RunOptions { runs: StoppingRule::Exactly(3), ..RunOptions::default() };
        let report = study_model(model(scenario, on, &[]), &options).unwrap();
        let diagnosis = report.diagnoses.iter().find(|it| it.metric == report.plan.objectives[0].measure).unwrap();
        let found = diagnosis.main_cause().unwrap().text();
        assert!(found.contains(cause), "{scenario} on {on}: {found}");
    }
}
