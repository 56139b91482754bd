//! Renders every study on a small and on a large cluster, at 80 and 100 columns, and checks the rules of a first screen.

use super::{assert_layout, part};
use crate::support::TestDir;
use reports::{StudyResult, Style};
use serde_json::Value;
use std::path::Path;

const CLUSTER: &str = "
apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata: { name: rules, region: eu-west-1, version: '1.35' }
availabilityZones: [eu-west-1a, eu-west-1b, eu-west-1c]
vpc: { nat: { gateway: HighlyAvailable } }
managedNodeGroups: [{ name: general, instanceType: m5.large, desiredCapacity: 6, minSize: 3, maxSize: 9 }]
";
const NAMESPACE: &str = "customer-notification-platform";
const FILES: &str = "-f cluster.yaml -f apps.yaml";
/// Ends `zone-outage` once the lost pods have been replaced.
const SHORT: &str = "--set faults.0.at=6m --set duration=18m";

/// The names differ only in their middle, where a shortened name would lose the difference.
fn name(number: usize) -> String {
    format!("delivery-receipts-{number:02}-api-for-burst-traffic")
}

/// Writes `count` services with one replica each. Only the last one is public.
fn cluster_with_services(count: usize) -> TestDir {
    cluster_with_public_services(count, 1)
}

fn cluster_with_public_services(count: usize, public: usize) -> TestDir {
    let service = |number: usize| {
        let (name, kind) = (name(number), if number + public >= count { "LoadBalancer" } else { "ClusterIP" });
        format!(
            "apiVersion: apps/v1\nkind: Deployment\nmetadata: {{ name: {name}, namespace: {NAMESPACE} }}\nspec:\n  \
             replicas: 1\n  selector: {{ matchLabels: {{ app: {name} }} }}\n  template:\n    metadata: {{ labels: {{ app: \
             {name} }} }}\n    spec: {{ containers: [{{ name: app, image: app, resources: {{ requests: {{ cpu: 100m, \
             memory: 128Mi }} }} }}] }}\n---\napiVersion: v1\nkind: Service\nmetadata: {{ name: {name}, namespace: \
             {NAMESPACE} }}\nspec: {{ type: {kind}, selector: {{ app: {name} }}, ports: [{{ port: 80 }}] }}\n"
        )
    };
    let dir = TestDir::new().with_pages();
    dir.write("cluster.yaml", CLUSTER);
    dir.write("larger.yaml", &CLUSTER.replace("m5.large", "m5.xlarge"));
    dir.write("apps.yaml", &(0..count).map(service).collect::<Vec<_>>().join("---\n"));
    dir
}

/// Runs a command, checks its screens, and returns its stored answer and the words of its screen.
fn checked_answer(dir: &TestDir, command: &str) -> (Value, String) {
    let (code, printed, errors) = dir.run(&format!("{command} --brief --out out"));
    assert!(matches!(code, 0 | 99), "{command}: {errors}");
    let result = StudyResult::from_json(&dir.read("out/result.json")).expect("a result");
    let screens = [80, 100].map(|width| {
        let screen = result.view().to_brief(Style { colour: false, width }, Some(Path::new("out/report.html")));
        assert_layout(&screen, width);
        screen
    });
    // Only the terminal says where `--patch` finds this result.
    assert_eq!(
        printed.replace(" \\\n        --out out\n", "\n").replace(" --out out\n", "\n"),
        screens[1],
        "{command}"
    );
    let (answer, words) = (result.named["short_answer"].clone(), Vec::from_iter(printed.split_whitespace()));
    let is_number = |word: &str| word.parse::<u32>().is_ok();
    let has_odds = words.windows(3).any(|it| {
        is_number(it[0]) && it[1] == "in" && is_number(it[2].trim_end_matches([',', '.', ')'])) && it[0] == "1"
    });
    assert!(!printed.contains('…') && !has_odds, "{printed}");
    let is_cut = |word: &&&str| word.contains("receipts-") && !word.contains("-api-for-burst-traffic");
    assert_eq!(words.iter().find(is_cut), None, "{printed}");
    assert!(answer["verdict"].is_null() || printed.contains("\nDo      "), "{printed}");
    assert_eq!(printed.contains("\nNext    "), answer["next_command"].is_string(), "{printed}");
    assert_eq!(printed.starts_with("MET"), part(&printed, "Judged").contains("This says nothing about "), "{printed}");
    let remarks = answer["remarks"].as_array().expect("remarks").iter().filter_map(|it| it["topic"].as_str());
    for term in remarks.chain(answer["verdict"].as_str()) {
        assert!(dir.run(&format!("explain {term}")).1.contains("(a term)"), "{term}");
    }
    let conclusion = answer["conclusion"].as_array().expect("sentences").iter().filter_map(Value::as_str);
    assert!(conclusion.flat_map(|it| it.split(". ")).all(|it| it.split(' ').count() <= 30), "{printed}");
    (answer, words.join(" "))
}

fn check_every_study(dir: &TestDir, outage_sets: &str) {
    for command in [
        "run zone-outage --replications 2 --sensitivity off",
        "run rollout --replications 2 --sensitivity off",
        "advise zone-outage --replications 2",
        "size zone-outage --nodes 3..6 --replications 2",
        "sweep zone-outage nodes=3,6 --replications 2",
        "compare zone-outage --try network.nat=Single --replications 2",
        "headroom --set replications=1",
        "availability --target 99.9% --replications 1",
        "calibrate zone-outage 9m --replications 2",
    ] {
        let sets = if command.contains("zone-outage") { outage_sets } else { "" };
        let (answer, _) = checked_answer(dir, &format!("{command} {sets} {FILES}"));
        assert!(answer["next_command"].as_str().is_none_or(|next| next.contains(FILES)), "{command}: {answer}");
    }
    let (diff, _) =
        checked_answer(dir, "diff cluster.yaml larger.yaml -f apps.yaml --scenario zone-outage --replications 2");
    assert_eq!(diff["input_files"], "cluster.yaml, larger.yaml, apps.yaml");
}

#[test]
#[ignore = "slow"]
fn size_marks_the_size_of_today_and_gives_the_outage_that_no_size_prevents() {
    let command = format!("size zone-outage --nodes 6..6 --replications 2 {SHORT} {FILES}");
    let (_, screen) = checked_answer(&cluster_with_services(2), &command);
    assert!(screen.contains("(today)") && screen.contains(&format!("{} is down for ", name(1))), "{screen}");
}

#[test]
#[ignore = "slow"]
fn size_for_growth_suggests_no_command_that_would_leave_the_growth_out() {
    let command = format!("size zone-outage --nodes 3..6 --replications 2 --traffic-grows 2x {SHORT} {FILES}");
    assert_eq!(checked_answer(&cluster_with_services(2), &command).0["next_command"], Value::Null);
}

#[test]
#[ignore = "slow"]
fn every_study_of_a_small_cluster_follows_the_rules() {
    check_every_study(&cluster_with_services(2), SHORT);
}

#[test]
#[ignore = "many runs at full size"]
fn long_sweep_every_study_of_a_large_cluster_follows_the_rules() {
    check_every_study(&cluster_with_services(24), "");
}

#[test]
#[ignore = "slow"]
fn audit_has_one_entry_for_a_cause_and_leads_with_the_public_service() {
    for count in [2, 12] {
        let dir = cluster_with_services(count);
        let (answer, screen) = checked_answer(&dir, &format!("audit {FILES} --replications 1"));
        let problems = answer["problems"].as_array().expect("problems");
        let is_single_replica =
            |problem: &&Value| problem["title"].to_string().to_lowercase().contains("single replica");
        assert_eq!(problems.iter().filter(is_single_replica).count(), 1, "{screen}");
        assert!(screen.contains(&format!("{NAMESPACE}/{} (public) can go down", name(count - 1))), "{screen}");
        assert!(part(&screen, "Do").starts_with("Run 2 replicas of "), "{screen}");
        assert!(part(&screen, "Do").contains("a retest finds"), "{screen}");
    }
}

#[test]
#[ignore = "slow"]
fn next_commands_lead_from_a_miss_to_its_patch() {
    let dir = cluster_with_services(2);
    let mut command = format!("run zone-outage {FILES} --replications 6 --sensitivity off");
    let apply = format!("git apply fix/manifests.diff && ekssim run zone-outage {FILES} --seed 2");
    let advise = format!("ekssim advise zone-outage {FILES} --patch fix/");
    for expected in [advise, apply] {
        assert_eq!(checked_answer(&dir, &command).0["next_command"], expected);
        command = expected.replace("ekssim ", "");
    }
    assert!(dir.read("fix/README.md").contains(&name(1)));
}

#[test]
#[ignore = "slow"]
fn name_of_a_remedy_lists_every_workload() {
    let dir = cluster_with_public_services(12, 12);
    checked_answer(&dir, &format!("advise zone-outage {FILES} {SHORT} --replications 2"));
    let result: Value = serde_json::from_str(&dir.read("out/result.json")).expect("JSON");
    let remedy = &result["remedies"][0];
    let objects = remedy["objects"].as_array().expect("objects");
    let is_named =
        |object: &Value| remedy["name"].as_str().zip(object.as_str()).is_some_and(|(it, name)| it.contains(name));
    assert!(objects.len() > 8 && objects.iter().all(is_named), "{remedy}");
}

#[test]
#[ignore = "slow"]
fn benchmark_shows_every_architecture() {
    let architectures = ["three-zones", "single-nat", "karpenter", "cluster.yaml", "larger.yaml"];
    let (_, screen) =
        checked_answer(&cluster_with_services(2), &format!("benchmark {} --replications 1", architectures.join(" ")));
    assert!(architectures.iter().all(|it| screen.contains(&format!(" {} ", it.trim_end_matches(".yaml")))), "{screen}");
}

#[test]
#[ignore = "slow"]
fn chance_of_a_miss_counts_the_runs_after_the_objective_was_decided() {
    let dir = cluster_with_services(2);
    let limits = "--set service_limits.public=1h --set service_limits.other=1h";
    dir.run(&format!("run zone-outage {FILES} {SHORT} {limits} --replications 6 --sensitivity off --out out"));
    let mut report = reports::Report::from_json(&dir.read("out/record.json")).expect("a record");
    let chance = |report: &reports::Report| {
        let all = reports::verdict(report).objectives;
        all.iter().find(|it| it.objective.measure == "service.over_limit").expect("the limits").figure()
    };
    assert_eq!(chance(&report), "never");
    let findings = &mut report.document.findings;
    let column = findings.total.iter().position(|it| it.name == "service.over_limit").expect("the metric");
    findings.total[column].range = Some([0.0, 1.0]);
    findings.runs.push(findings.runs[0].clone());
    findings.runs[6].values[column] = Some(1.0);
    assert_eq!(chance(&report), "14 %");
}
