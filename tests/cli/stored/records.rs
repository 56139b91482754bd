//! Records from the first release: every command that opens a stored record can read them in full.
//!
//! The records were written with `ekssim run FILE`. `plain`, `changed` (`--seed 2 --set
//! kubelet.lease_renew_interval=5s`), `variants` and `pods` (`--pods pods.csv`) have two replications of a small
//! cluster that loses a zone. `steps` and `everything` have one replication of the scenarios here, which cover every
//! fault and change. `reports/tests/records` has records of built-in scenarios.

use super::file;
use crate::support::TestDir;
use flate2::read::GzDecoder;
use serde_json::Value;
use std::fs::{self, File};

/// The name of each record, and the exit code of its report in the first release.
const RECORDS: [(&str, i32); 6] =
    [("plain", 0), ("changed", 0), ("variants", 0), ("pods", 0), ("steps", 0), ("everything", 99)];

#[test]
#[ignore = "slow"]
fn report_of_a_released_record_loses_no_data() {
    let dir = stored().with_pages();
    for (name, verdict) in RECORDS {
        let before: Value = serde_json::from_str(&dir.read(&format!("{name}/record.json"))).expect("JSON");
        let (code, after, err) = dir.run(&format!("report {name} --out again --format json"));
        assert_eq!((code, err.as_str()), (verdict, ""), "{name}");
        let after = serde_json::from_str(&after).expect("JSON");
        assert_eq!(lost("", &before, &after), None, "{name}");
        let title = before["plan"]["title"].as_str().expect("a title");
        assert!(dir.read("again/report.html").contains(title), "{name}");
        let (code, summary, _) = dir.run(&format!("report {name}/record.json"));
        assert!(code == verdict && summary.starts_with(title), "{name}: {summary}");
        let (code, short, _) = dir.run(&format!("report {name} --brief"));
        assert!(
            code == verdict
                && short.lines().all(|line| line.chars().count() <= 100)
                && short.contains("More: --verbose"),
            "{name}: {short}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn released_records_can_be_compared_with_each_other_and_with_current_ones() {
    let dir = stored();
    let (code, out, err) = dir.run("compare plain changed variants pods steps everything");
    assert_eq!((code, err.as_str()), (0, ""));
    assert!(out.contains("kubelet.lease_renew_interval = 5s"), "{out}");
    dir.run(&format!("run '{}' --replications 2 --quiet --out today", file("question.toml")));
    for pair in ["plain today", "today plain"] {
        let (code, out, err) = dir.run(&format!("compare {pair}"));
        assert!(code == 0 && err.is_empty() && out.contains("availability"), "{pair}: {out}{err}");
    }
}

#[test]
#[ignore = "slow"]
fn run_overwrites_a_released_result() {
    let dir = stored();
    let (code, _, err) = dir.run(&format!("run '{}' --replications 1 --quiet --out plain", file("question.toml")));
    assert_eq!((code, err.as_str()), (0, ""));
    assert!(dir.read("plain/record.json").contains("A question of then"));
}

/// Returns a test directory with each record in its own subdirectory, as `ekssim run` writes it.
fn stored() -> TestDir {
    let dir = TestDir::new();
    for (name, _) in RECORDS {
        let packed = File::open(file(&format!("records/{name}.json.gz"))).expect("a stored record");
        let record = std::io::read_to_string(GzDecoder::new(packed)).expect("text in a gzip file");
        fs::create_dir(dir.path().join(name)).expect("writable");
        dir.write(&format!("{name}/record.json"), &record);
    }
    dir
}

/// Returns the first value in `before` that is missing or different in `after`. Extra values in `after` are ignored.
fn lost(path: &str, before: &Value, after: &Value) -> Option<String> {
    match (before, after) {
        (Value::Object(before), Value::Object(after)) => before
            .iter()
            .find_map(|(key, value)| lost(&format!("{path}/{key}"), value, after.get(key).unwrap_or(&Value::Null))),
        (Value::Array(before), Value::Array(after)) if before.len() == after.len() => {
            let mut pairs = before.iter().zip(after).enumerate();
            pairs.find_map(|(index, (before, after))| lost(&format!("{path}/{index}"), before, after))
        }
        _ => (before != after).then(|| format!("{path}: {before:.80} is {after:.80}")),
    }
}
