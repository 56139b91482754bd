//! Tests that the same plan and seed give the same results, regardless of the thread count and of execution modes such
//! as `--shuffle-ties`.

use crate::support::TestDir;
use crate::sweeps::sweep_length;
use serde_json::Value;

/// Runs a few replications of `az-failure` and returns `record.json`.
fn run_and_read_record(options: &str) -> String {
    let replications = sweep_length(3, 8);
    let dir = TestDir::new();
    let (code, _, err) = dir.run(&format!("run az-failure --replications {replications} --quiet --out out {options}"));
    assert!(code == 0 || code == 99, "{options}: {err}");
    dir.read("out/record.json")
}

fn record_json(options: &str) -> Value {
    serde_json::from_str(&run_and_read_record(options)).expect("a record is JSON")
}

/// Returns `record.json` without the event digests and event counts. Those differ between execution modes such as
/// `--explicit heartbeats`, while the timelines and metrics must stay the same.
fn mode_independent_results(options: &str) -> Value {
    // The sensitivity check reruns the scenario until it has used a fixed number of simulated events. Execution modes
    // differ in the number of events per run, so they would get different numbers of reruns. The check is therefore
    // turned off.
    let mut json = record_json(&format!("{options} --sensitivity off"));
    for record in json["records"].as_array_mut().expect("a list of records") {
        record["digest"].take();
    }
    for details in json["details"].as_object_mut().expect("details by replication").values_mut() {
        details["work"].take();
    }
    for replay in json["replays"].as_array_mut().expect("a list of replays") {
        replay["run"]["digest"].take();
    }
    json
}

fn event_digests(options: &str) -> Vec<Value> {
    let json = record_json(&format!("{options} --sensitivity off"));
    let records = json["records"].as_array().expect("a list of records");
    records.iter().map(|record| record["digest"].clone()).collect()
}

/// Asserts that two JSON values are equal. A failure reports only the path of the first difference, because a whole
/// record is too long to read.
fn assert_json_eq(found: &Value, expected: &Value, path: &str) {
    match (found, expected) {
        (Value::Object(a), Value::Object(b)) => {
            assert!(a.keys().eq(b.keys()), "{path}");
            a.iter().for_each(|(key, value)| assert_json_eq(value, &b[key], &format!("{path}.{key}")));
        }
        (Value::Array(a), Value::Array(b)) => {
            a.iter().zip(b).enumerate().for_each(|(i, (a, b))| assert_json_eq(a, b, &format!("{path}[{i}]")));
            assert_eq!(a.len(), b.len(), "{path}");
        }
        _ => assert_eq!(found, expected, "{path}"),
    }
}

#[test]
#[ignore = "slow"]
fn thread_count_and_output_options_do_not_change_the_record() {
    let one = run_and_read_record("--threads 1");
    for options in ["--threads 2", "--threads 8 --stats --format json"] {
        assert!(run_and_read_record(options) == one, "{options}");
    }
}

#[test]
#[ignore = "slow"]
fn seed_changes_the_events_and_metric_collection_does_not() {
    let events = event_digests("--seed 1 --probes on");
    assert_ne!(event_digests("--seed 2 --probes on"), events);
    assert_eq!(event_digests("--seed 1 --probes off"), events);
}

#[test]
#[ignore = "slow"]
fn shuffling_simultaneous_events_or_simulating_every_timer_gives_the_same_results() {
    let expected = mode_independent_results("");
    for mode in ["--shuffle-ties", "--explicit heartbeats", "--explicit read-idle"] {
        assert_json_eq(&mode_independent_results(mode), &expected, &format!("{mode}: "));
    }
}

#[test]
#[ignore = "slow"]
fn exact_flag_is_recorded_and_accepted_by_every_simulating_command() {
    let dir = TestDir::new();
    let [fast, exact] = ["", "--exact"].map(|flag| {
        let options = "--set duration=8m --replications 1 --sensitivity off --quiet --out out";
        let (code, _, err) = dir.run(&format!("run steady-state {options} {flag}"));
        assert!(code == 0 || code == 99, "{err}");
        serde_json::from_str::<Value>(&dir.read("out/record.json")).expect("a record is JSON")
    });
    assert_eq!((&fast["objects"]["exact"], &exact["objects"]["exact"]), (&Value::Null, &Value::Bool(true)));
    assert_ne!(fast["plan_hash"], exact["plan_hash"]);
    assert_ne!(fast["records"][0]["digest"], exact["records"][0]["digest"]);
    assert!(exact["command"].as_str().expect("a command").contains("exact=true"));
    for command in ["advise", "size", "sweep", "benchmark", "availability", "calibrate", "create"] {
        assert!(dir.run(&format!("{command} --help")).1.contains("--exact"), "{command}");
    }
}
