//! Tests sensitivity analysis, which reruns a scenario with other plausible values for the simulator's assumptions. The
//! tests cover the `--sensitivity` flag and the `check:` lines of the summary.

use crate::support::TestDir;
use scenarios::assumptions::{self, AppliedAssumption};
use scenarios::{Extras, Request};
use serde_json::Value;

/// Returns a scenario that rolls out two pods under light traffic. `kind` is the load balancer type, and `pre_stop` is
/// the duration of the preStop sleep.
fn rollout_scenario(kind: &str, pre_stop: &str) -> String {
    format!(
        r#"duration = "6m"
warm_up = "10s"
cluster = {{ region = "eu-west-1", zones = ["a", "b"], node_groups = [{{ name = "main", instance_type = "m5.large", desired = 2 }}] }}
deployments = [{{ name = "web", replicas = 2, pre_stop = "{pre_stop}", max_surge = "2" }}]
load_balancers = [{{ name = "web", type = "{kind}", readiness_gate = true, cross_zone = true }}]
traffic = [{{ name = "web", rate = "20/s", connections = "per-request" }}]
changes = [{{ kind = "deployment.update", deployment = "web", at = "20s" }}]
objectives = {{ "traffic.failed" = "<= 0" }}
"#
    )
}

/// A zone outage scenario whose input leaves the cluster's NAT gateways unspecified, so the simulator must assume them.
const UNKNOWN_NAT_SCENARIO: &str = r#"duration = "15m"
warm_up = "10s"
cluster = { region = "eu-west-1", zones = ["a", "b", "c"], node_groups = [{ name = "main", instance_type = "m5.large", desired = 3, private = true }] }
network = { unknown = ["nat", "access"] }
deployments = [{ name = "web", replicas = 3, spread_zones = false }]
faults = [{ kind = "zone.power_loss", zone = "b", at = "30s" }]
objectives = { "workload.recovery" = "<= 10m" }
"#;

/// Runs `s.toml`, and returns the exit code and `result.json`.
fn run(dir: &TestDir, options: &str) -> (i32, Value) {
    let (code, _, errors) = dir.run(&format!("run s.toml --quiet --out out {options}"));
    assert!([0, 99].contains(&code), "{errors}");
    (code, serde_json::from_str(&dir.read("out/result.json")).expect("JSON"))
}

fn sensitivity_summary_lines(result: &Value) -> Vec<&str> {
    let sentences = result["answer"].as_array().expect("sentences").iter();
    sentences.filter_map(|sentence| sentence["text"].as_str()?.strip_prefix("check: ")).collect()
}

fn find_assumption<'r>(result: &'r Value, key: &str) -> Option<&'r Value> {
    result["sensitivity"]["assumptions"].as_array()?.iter().find(|assumption| assumption["key"] == key)
}

fn assumption_conclusion<'r>(result: &'r Value, key: &str) -> Option<&'r str> {
    find_assumption(result, key)?["conclusion"].as_str()
}

fn rerun_count(result: &Value) -> u64 {
    let assumptions = result["sensitivity"]["assumptions"].as_array().expect("assumptions");
    let ends = assumptions.iter().flat_map(|assumption| assumption["ends"].as_array().expect("range bounds"));
    ends.filter_map(|end| end["runs"].as_u64()).sum()
}

#[test]
#[ignore = "slow"]
fn nlb_rollout_verdict_is_reported_as_sensitive_to_deregistration_time() {
    let dir = TestDir::new();
    dir.write("s.toml", &rollout_scenario("nlb", "20s"));
    let (code, result) = run(&dir, "--replications 12 --threads 1");
    assert_eq!(code, 99);
    let claim = "if the NLB's deregistration time is 10s (assumed: ";
    let first = sensitivity_summary_lines(&result)[0];
    assert!(first.starts_with(claim) && first.contains("), the verdict is MET"), "{first}");
    assert!(first.ends_with("--set service_nlb.deregistration_time=VALUE"), "{first}");
    assert!(rerun_count(&result) <= 6, "at most half of 12 runs: {}", rerun_count(&result));

    let record = dir.read("out/record.json");
    run(&dir, "--replications 12 --threads 3");
    assert!(dir.read("out/record.json") == record, "the record depends on the thread count");
    let report = ekssim::Report::from_json(&record).expect("a record");
    let study_result = report.answer();
    for text in [dir.read("out/summary.txt"), study_result.to_markdown(), study_result.to_junit()] {
        assert!(text.contains("deregistration time is 10s"), "{text}");
    }
    assert!(
        report.to_html().contains("deregistration time is assumed to be about 2m. If it is 10s, the verdict is MET")
    );
    let row = "assumption,service_nlb.deregistration_time = 10s,traffic.failed,traffic.failed,0,";
    assert!(study_result.to_csv().contains(row), "{}", study_result.to_csv());

    let mut sensitivity = report.sensitivity.expect("a check");
    sensitivity.zone = Some("eu-west-1a".to_owned());
    let first = &sensitivity.sentences()[0].text;
    assert!(first.contains("the verdict is MET for eu-west-1a, the only zone that was rerun"), "{first}");
}

#[test]
#[ignore = "slow"]
fn sensitivity_check_first_tries_the_value_that_could_flip_a_met_verdict() {
    let dir = TestDir::new();
    dir.write("s.toml", &rollout_scenario("alb", "15s"));
    let (code, result) = run(&dir, "--replications 6");
    assert_eq!(code, 0, "the exit code is that of the verdict");
    assert!(
        ["is 25s (assumed: ", "the verdict is MISSED"]
            .iter()
            .all(|part| sensitivity_summary_lines(&result)[0].contains(part)),
        "{:?}",
        sensitivity_summary_lines(&result)
    );
    assert!(
        sensitivity_summary_lines(&result)[1].starts_with("no reruns tested "),
        "{:?}",
        sensitivity_summary_lines(&result)
    );
}

#[test]
#[ignore = "slow"]
fn sensitivity_check_places_an_assumed_nat_gateway_in_the_failed_zone() {
    let dir = TestDir::new();
    dir.write("s.toml", UNKNOWN_NAT_SCENARIO);
    let (code, result) = run(&dir, "--replications 9");
    assert_eq!(
        (code, assumption_conclusion(&result, "network.nat")),
        (0, Some("decides")),
        "{:?}",
        sensitivity_summary_lines(&result)
    );
    assert!(sensitivity_summary_lines(&result)[0].contains("aws ec2 describe-nat-gateways"));
}

#[test]
#[ignore = "slow"]
fn full_analysis_tests_every_assumption_and_draws_a_tornado_chart() {
    let dir = TestDir::new().with_pages();
    dir.write("s.toml", &rollout_scenario("alb", "15s").replace("\"6m\"", "\"2m\""));
    let (_, result) = run(&dir, "--replications 2 --sensitivity full");
    let assumptions = result["sensitivity"]["assumptions"].as_array().expect("assumptions");
    assert!(assumptions.len() > 15 && assumptions.iter().all(|it| it["conclusion"] != "not-tested"), "{assumptions:?}");
    assert_eq!(assumption_conclusion(&result, "alb.registration_time"), Some("holds"));
    assert!(result["command"].as_str().expect("a command").ends_with("--sensitivity full"));
    assert!(dir.read("out/summary.txt").contains("missed  alb.deregistration_time = 25s"));
    assert!(dir.read("out/plots/tornado.svg").contains("alb.deregistration_time"));
    assert!(dir.read("out/report.html").contains("at the ends of each plausible range"));

    let (code, _, errors) = dir.run(
        "run s.toml --set objectives=null --set traffic=null --set deployments.web.pre_stop=null --sensitivity full",
    );
    assert!(code == 2 && errors.contains("has no objective"), "{errors}");
}

#[test]
fn sensitivity_check_can_be_turned_off() {
    let dir = TestDir::new();
    dir.write("s.toml", &rollout_scenario("alb", "15s").replace("\"6m\"", "\"1m\""));
    let (_, result) = run(&dir, "--replications 6 --sensitivity off");
    assert!(sensitivity_summary_lines(&result).is_empty() && result.get("sensitivity").is_none());
}

fn assumptions_of(scenario: &str, sets: &[&str]) -> Vec<AppliedAssumption> {
    let sets: Vec<String> = sets.iter().map(|set| (*set).to_owned()).chain(["variants=null".to_owned()]).collect();
    let request = Request { scenario, cluster: None, sets: &sets, still: false };
    let model = scenarios::load_model(&request, Extras::default()).unwrap_or_else(|errors| panic!("{errors}"));
    assumptions::of_model(&model, &request, Extras::default()).expect("the scenario is valid")
}

#[test]
fn explicitly_set_default_is_not_an_assumption() {
    let keys = ["app_client.clients", "deployments.NAME.on_sigterm", "load_balancers.NAME.target_type"];
    let count = |sets| assumptions_of("rollout", sets).iter().filter(|it| keys.contains(&it.assumption.key)).count();
    assert_eq!(count(&[]), 3);
    assert_eq!(
        count(&["app_client.clients=100", "deployments.web.on_sigterm=drain", "load_balancers.web.target_type=ip"]),
        0
    );
}

#[test]
fn instance_type_is_assumed_where_the_files_do_not_give_it() {
    let dir = TestDir::new();
    let group = "nodegroup:\n  nodegroupName: general\n  scalingConfig: {minSize: 2, maxSize: 4, desiredSize: 3}\n";
    dir.write("group.yaml", group);
    dir.write("s.toml", &dir.run("import -f group.yaml").1);
    let assumes_instance_type = |scenario: &str| {
        assumptions_of(scenario, &["duration=1m"]).iter().any(|it| it.assumption.key.ends_with("instance_type"))
    };
    assert!(
        assumes_instance_type(&dir.path().join("s.toml").to_string_lossy()) && !assumes_instance_type("steady-state")
    );
}

#[test]
fn both_bounds_of_every_plausible_range_are_valid_settings() {
    for assumption in assumptions::all().filter(|assumption| assumption.assumed_input().is_none()) {
        for end in assumption.ends {
            let set = sim_eks::Parameters::default().set(assumption.key, end.value);
            assert!(set.is_ok(), "{}={}: {set:?}", assumption.key, end.value);
        }
    }
    let unknowns = [
        "dependencies.database.type=aurora",
        "dependencies.database.standbys=1",
        "dependencies.database.zone=null",
        "calls.query.guessed=true",
        "deployments.web.pre_stop_script=true",
    ];
    let mut inputs = assumptions_of("zone-loss-with-database", &unknowns);
    inputs.retain(|it| it.assumption.assumed_input().is_some());
    let all_inputs = assumptions::all().filter(|assumption| assumption.assumed_input().is_some()).count();
    assert_eq!(inputs.len(), all_inputs - 4, "all but NAT gateways, endpoint access, instance type and Karpenter");
    for (_, sets) in inputs.iter().flat_map(|input| &input.ends) {
        let sets: Vec<&str> = unknowns.into_iter().chain(sets.iter().map(String::as_str)).collect();
        assert_eq!(
            assumptions_of("zone-loss-with-database", &sets)
                .iter()
                .filter(|it| it.assumption.assumed_input().is_some())
                .count(),
            inputs.len() - 1,
            "{sets:?}"
        );
    }
}

#[test]
fn explain_shows_the_plausible_range() {
    let dir = TestDir::new();
    assert!(dir.run("explain service_nlb.deregistration_time").1.contains("plausible   10s to 3m"));
    assert!(dir.run("explain deployments.web.on_sigterm").1.contains("plausible   ignore, or exit"));
}

#[test]
#[ignore = "slow"]
fn instance_replacement_is_not_rerun_if_no_node_fails() {
    let dir = TestDir::new();
    dir.write(
        "grow.toml",
        "duration = '5m'\ncluster.node_groups = [{ name = 'main', desired = 2 }]
deployments = [{ name = 'web', replicas = 2, cpu = '1' }]
changes = [{ kind = 'deployment.scale', deployment = 'web', replicas = 9, at = '1m' }]
objectives = { 'pods.pending.end' = '<= 0' }",
    );
    let (code, out, err) = dir.run("run grow.toml");
    let text = out.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(code == 99 && text.contains("check: ") && !text.contains("a failed instance"), "{out}{err}");
}
