//! Takes every kind of fault from the scenario format, so that a new kind is tested without an entry here.

use crate::support::TestDir;
use serde_json::Value;

/// A cluster in which every fault has a valid target, but nothing sends requests, has a volume or calls the database.
const IDLE_CLUSTER: &str = r#"
duration = "3m"
warm_up = "20s"
service_limits = true
cluster.node_groups = [{ name = "main", desired = 3, private = true }]
network = { nat = "HighlyAvailable", vpc_endpoints = ["ec2"] }
deployments = [{ name = "web", replicas = 3 }]
dependencies = [{ name = "db", type = "rds-multi-az" }]
webhooks = [{ name = "policy" }]
"#;
const ADMIN: &str = r#"{ class = "admin", name = "admin" }"#;
const FLOOD: &str =
    r#"{ class = "operator", name = "reporter", does = "list", requests = [{ rate = "100/s", objects = 5000 }] }"#;

/// A value for each key that some kind requires.
const REQUIRED_VALUES: &[(&str, &str)] = &[
    ("zone", r#""a""#),
    ("deployment", r#""web""#),
    ("dependency", r#""db""#),
    ("webhook", r#""policy""#),
    ("client", r#""admin""#),
    ("service", r#""ec2""#),
    ("taint", r#""chaos:NoExecute""#),
    ("by", r#""2s""#),
    ("latency", r#""200ms""#),
    ("duration", r#""20s""#),
    ("share", r#""50%""#),
    ("loss", r#""15%""#),
    ("per_second", "10"),
    ("per_minute", r#""8Gi""#),
    ("in_flight", "2"),
];
/// The kinds that need one of several keys.
const CHOICES: &[(&str, &str)] = &[
    ("zone.impair", r#"latency = "200ms""#),
    ("deployment.impair", r#"errors = "50%""#),
    ("etcd.slow_disk", "times = 100"),
    ("pod.stress", r#"cpu = "2""#),
    ("node.stress", r#"cpu = "90%""#),
    ("http.fault", r#"abort = "50%""#),
];

/// Returns the name of each kind, with a fault of it that starts at `at`.
fn every_fault(at: &str) -> Vec<(String, String)> {
    let (_, reference, _) = TestDir::new().run("reference scenario");
    let (_, kinds) = reference.split_once("## `[[faults]]`").expect("the section on faults");
    let (kinds, _) = kinds.split_once("## `[[changes]]`").expect("the section on changes");
    let mut faults = Vec::new();
    for section in kinds.split("### `").skip(1) {
        let (kind, keys) = section.split_once('`').expect("the name of a kind");
        let mut fields = vec![format!("kind = \"{kind}\""), format!("at = \"{at}\"")];
        for line in keys.lines().filter(|line| line.ends_with("Required.")) {
            let key = line.split('`').nth(1).expect("the name of a key");
            let known = REQUIRED_VALUES.iter().find(|(name, _)| *name == key);
            fields.push(format!("{key} = {}", known.unwrap_or_else(|| panic!("{kind} needs a value for {key}")).1));
        }
        fields.extend(CHOICES.iter().filter(|(name, _)| *name == kind).map(|(_, field)| (*field).to_owned()));
        faults.push((kind.to_owned(), format!("{{ {} }}", fields.join(", "))));
    }
    assert!(faults.len() > 50, "{} kinds", faults.len());
    faults
}

struct Outcome {
    verdict: String,
    headline: String,
    /// The mean of each metric.
    means: Vec<(Value, Value)>,
}

fn run(clients: &str, fault: &str, options: &str) -> Outcome {
    let dir = TestDir::new();
    // The input is refused if a fault names a workload's volumes, and it has none.
    let cluster = match fault.contains("volume.") && fault.contains("deployment") {
        true => IDLE_CLUSTER.replace("replicas = 3", r#"replicas = 3, kind = "StatefulSet", volume = "1Gi""#),
        false => IDLE_CLUSTER.to_owned(),
    };
    dir.write("case.toml", &format!("{cluster}clients = [{clients}]\nfaults = [{fault}]\n"));
    let (code, out, err) =
        dir.run(&format!("run case.toml --replications 1 --sensitivity off --brief --out out {options}"));
    assert!(code == 0 || code == 99, "{fault}: {err}");
    let read = |file| serde_json::from_str::<Value>(&dir.read(file)).unwrap();
    let (result, record) = (read("out/result.json"), read("out/record.json"));
    let estimates = record["findings"]["total"].as_array().unwrap();
    Outcome {
        verdict: result["verdict"].as_str().unwrap_or_default().to_owned(),
        headline: out.lines().next().unwrap().to_owned(),
        means: estimates.iter().map(|it| (it["name"].clone(), it["mean"].clone())).collect(),
    }
}

#[test]
#[ignore = "slow"]
fn every_kind_of_fault_leads_with_a_metric_of_its_own() {
    let steady = run(ADMIN, "", "--set service_limits=false").headline;
    let (subject, _) = steady.split_once(" is ").expect("a figure");
    let mut wrong = Vec::new();
    for (kind, fault) in every_fault("1m") {
        let headline = run(ADMIN, &fault, "--set service_limits=false").headline;
        // The latency of API writes is the very effect of these.
        let slows_writes = kind.starts_with("etcd.") || kind == "webhook.slow";
        if headline.starts_with(subject) && !slows_writes {
            wrong.push(format!("{kind}: {headline}"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
#[ignore = "slow"]
fn fault_that_nothing_can_feel_is_never_met() {
    let steady = run(ADMIN, "", "");
    assert_eq!(steady.verdict, "met");
    let mut wrong = Vec::new();
    for (kind, fault) in every_fault("1m") {
        let outcome = run(ADMIN, &fault, "");
        let has_value = |mean: &Value| mean.as_f64().is_some_and(|it| it != 0.0);
        let differs = |(name, mean): &(Value, Value)| {
            steady.means.iter().any(|(other, before)| other == name && has_value(before) && before != mean)
                || has_value(mean) && steady.means.contains(&(name.clone(), Value::from(0.0)))
        };
        if outcome.verdict == "met" && !outcome.means.iter().any(differs) {
            wrong.push(format!("{kind}: {}", outcome.headline));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
#[ignore = "slow"]
fn no_kind_of_fault_hides_an_overloaded_control_plane() {
    let mut wrong = Vec::new();
    for (kind, fault) in every_fault("80s") {
        let outcome = run(&format!("{ADMIN}, {FLOOD}"), &fault, "--set duration=110s");
        if outcome.verdict == "met" {
            wrong.push(format!("{kind}: {}", outcome.headline));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
