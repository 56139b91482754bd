//! Tests reading the files that are recorded during a failure drill on a real cluster.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use scenarios::InputErrors;
use scenarios::drill::Observations;
use sim_eks::recorder::Transition::{self, *};

/// 2026-03-01T12:00:00Z.
const NOON_S: f64 = 1_772_366_400.0;
const WATCH_STREAM: &str = r#"{"type": "ADDED", "object": {"kind": "Event", "reason": "FailedScheduling",
  "regarding": {"kind": "Pod", "namespace": "shop", "name": "web-a"}, "eventTime": "2026-03-01T12:00:05.250000Z",
  "series": {"count": 4, "lastObservedTime": "2026-03-01T12:00:50.000000Z"}}}
{"kind": "Event", "reason": "SuccessfulCreate", "involvedObject": {"kind": "StatefulSet", "name": "db"},
  "message": "create Pod db-0 in StatefulSet db successful", "firstTimestamp": "2026-03-01T12:00:07Z"}"#;
const PROBES: &str = "time,status\n1772366400,200\n1772366401,000\n1772366402,503\n1772366403,200\n1772366900,error\n";

fn read(text: &str) -> Result<Observations, InputErrors> {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let path = dir.path().join("file");
    std::fs::write(&path, text).expect("the directory is writable");
    Observations::read(&[path])
}

fn transitions(text: &str) -> Vec<(Transition, f64)> {
    let observations = read(text).unwrap_or_else(|errors| panic!("{errors}"));
    observations.occurrences.iter().map(|found| (found.transition, found.at_s - NOON_S)).collect()
}

#[test]
fn each_format_is_recognized_by_its_content() {
    assert_eq!(transitions(WATCH_STREAM), [(PodUnschedulable, 5.0), (PodUnschedulable, 50.0), (PodCreated, 7.0)]);
    assert_eq!(transitions(PROBES), [(RequestFailed, 1.0), (RequestFailed, 2.0)]);
    let claim = "kind: NodeClaim\nstatus:\n  conditions:\n  - {type: Launched, status: 'True', lastTransitionTime: '2026-03-01T12:00:09Z'}";
    assert_eq!(transitions(claim), [(InstanceLaunched, 9.0)]);
    let pod = "kind: Pod\nmetadata: {name: web-a, creationTimestamp: '2026-03-01T12:00:08Z'}";
    assert_eq!(transitions(pod), [(PodCreated, 8.0)]);
    let shifts = r#"{"items": [{"awayFrom": "euw1-az1", "startTime": "2026-03-01T13:05:00+01:00"}]}"#;
    assert_eq!(transitions(shifts), [(ZonalShiftStarted, 300.0)]);
    let aurora = r#"{"Events": [{"Message": "Completed failover to DB instance: b", "Date": 1772366430}]}"#;
    assert_eq!(transitions(aurora), [(DatabaseFailedOver, 30.0)]);
    let failed_launch = r#"[{"ActivityId": "1", "StartTime": "2026-03-01T12:01:00Z", "StatusCode": "Failed",
        "Description": "Launching a new EC2 instance.  Status Reason: insufficient capacity"}]"#;
    assert_eq!(transitions(failed_launch), []);
}

#[test]
fn probe_files_may_use_other_common_headers_and_statuses() {
    let probes = "ts,response_code,ms\n1772366400,200,5\n1772366401,,5\n1772366402,-1,5\n1772366403,timed out,5\n";
    assert_eq!(transitions(probes), [(RequestFailed, 1.0), (RequestFailed, 2.0), (RequestFailed, 3.0)]);
}

#[test]
fn events_alone_show_a_launch_and_which_node_is_new() {
    let event = |(second, kind, name, reason): (u32, &str, &str, &str)| {
        format!(
            "kind: Event\nreason: {reason}\ninvolvedObject: {{kind: {kind}, name: {name}}}\n\
             firstTimestamp: '2026-03-01T12:00:{second}Z'\n"
        )
    };
    let events = [
        (10, "NodeClaim", "claim", "Launched"),
        (20, "Node", "old", "RegisteredNode"),
        (30, "Node", "new", "RegisteredNode"),
        (40, "Node", "new", "NodeReady"),
    ];
    let found = transitions(&events.map(event).join("---\n"));
    assert_eq!(found, [(InstanceLaunched, 10.0), (NodeReady, 40.0), (NodeRegistered, 30.0)]);
}

#[test]
fn invalid_input_is_reported_with_its_line_and_field() {
    for (text, message) in [
        ("kind: Event\nfirstTimestamp: yesterday\n", "file:2: firstTimestamp: expected a time"),
        ("time,status\n1772366400,maybe\n", "file:2: status: expected an HTTP status"),
        ("time,status\n0,200\n", "file:2: time: expected a Unix time"),
        ("apiVersion: v1\nitems:\n- kind: Event\n", "may be truncated"),
        ("kind: ConfigMap\n", "expected Kubernetes events"),
    ] {
        let errors = read(text).expect_err(text).to_string();
        assert!(errors.contains(message), "{errors}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn damaged_file_is_read_or_named_in_an_error(is_csv: bool, at in 0_usize..500, inserted in "\\PC{0,4}") {
        let text = if is_csv { PROBES } else { WATCH_STREAM };
        let (before, after) = text.split_at(at % text.len());
        match read(&format!("{before}{inserted}{}", &after[1..])) {
            Ok(observations) => prop_assert!(!observations.covered.is_empty()),
            Err(errors) => prop_assert!(errors.to_string().contains("file")),
        }
    }
}
