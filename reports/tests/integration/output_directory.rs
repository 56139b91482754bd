//! Tests of `record.json` and of writing the output directory.

use crate::common;

use crate::common::html;
use reports::{Report, RunResults, WriteError, WriteOptions};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

#[test]
fn record_round_trip_preserves_json_and_html() {
    let results = common::synthetic_results(8);
    let json = results.to_json();
    let again = RunResults::from_json(&json).expect("a valid record");
    assert_eq!(again.to_json(), json);
    assert_eq!(html(&again), html(&results));
}

#[test]
fn other_schemas_and_corrupt_records_are_rejected() {
    let json = common::synthetic_results(1).to_json();
    let newer = json.replacen("\"schema\":2", "\"schema\":7", 1).replacen("ekssim 0.1.0", "ekssim 3.0.0", 1);
    let error = RunResults::from_json(&newer).expect_err("schema 7").to_string();
    assert_eq!(error, "the record has schema 7 (written by ekssim 3.0.0), but this version reads schema 2");
    let damaged = json.replacen("\"seed\":1", "\"seed\":\"one\"", 1);
    let error = RunResults::from_json(&damaged).expect_err("a non-numeric seed").to_string();
    assert!(error.starts_with("corrupt record:"), "{error}");
    let mut empty = common::synthetic_results(1);
    empty.records.clear();
    let error = RunResults::from_json(&empty.to_json()).expect_err("no records").to_string();
    assert_eq!(error, "corrupt record: it has no records");
    for other in ["", "[]", "{}", "{\"schema\": \"x\"}", "<html>"] {
        let error = RunResults::from_json(other).expect_err(other).to_string();
        assert!(error.starts_with("not an ekssim record:"), "{error}");
    }
}

#[test]
fn oversized_record_is_reduced_and_lists_what_was_dropped() {
    let mut results = common::synthetic_results(8);
    let row = results.findings.runs[0].clone();
    results.findings.runs = vec![row; 60_000];
    let (reduced, json) = results.fitted();
    assert!(json.len() <= RunResults::BYTES_MAX, "{} bytes", json.len());
    assert_eq!(reduced.left_out, ["the results of 60000 individual replications"]);
    assert_eq!(reduced.records, results.records, "detailed records are kept if they fit");
    assert!(html(&reduced).contains("the results of 60000 individual replications"));
}

#[test]
#[ignore = "slow"]
fn size_limit_holds_for_large_series_and_timelines() {
    let mut results = common::synthetic_results(8);
    let series = results.records[0].series[0].clone();
    let event = results.records[0].timeline[0].clone();
    for record in &mut results.records {
        record.series = vec![series.clone(); 4_000];
        record.timeline = (0..2_000)
            .map(|id| sim_eks::record::TimelineEvent { id, text: "x".repeat(4_000), ..event.clone() })
            .collect();
    }
    let (reduced, json) = results.fitted();
    assert!(json.len() <= RunResults::BYTES_MAX, "{} bytes", json.len());
    assert!(!reduced.left_out.is_empty());
    assert_eq!(RunResults::from_json(&json).expect("a valid record").left_out, reduced.left_out);
}

fn write_all(results: &RunResults, out: &Path) -> Result<Vec<PathBuf>, WriteError> {
    Report::from(results.clone()).write(out, WriteOptions::default())
}

fn read_files_recursively(directory: &Path) -> BTreeMap<String, Vec<u8>> {
    let mut found = BTreeMap::new();
    for entry in fs::read_dir(directory).expect("readable") {
        let path = entry.expect("readable").path();
        if path.is_dir() {
            found.extend(read_files_recursively(&path));
        } else {
            found.insert(path.display().to_string(), fs::read(&path).expect("readable"));
        }
    }
    found
}

#[test]
#[ignore = "slow"]
fn write_creates_all_files_and_replaces_earlier_output() {
    let parent = tempfile::tempdir().expect("a temporary directory");
    let out = parent.path().join("az-failure-1");
    let written = write_all(&common::synthetic_results(8), &out).expect("the output is written");
    assert!(written.iter().all(|path| path.is_file()));
    for name in ["record.json", "report.html", "summary.txt", "plots/api-latency.svg", "plots/case-3-nodes.png"] {
        assert!(written.contains(&out.join(name)), "{name}");
    }
    let first = read_files_recursively(&out);
    assert_eq!(first.len(), written.len() + 1, "the files and their list");
    write_all(&common::synthetic_results(1), &out).expect("an earlier output");
    assert!(!out.join("plots/case-3-nodes.png").exists(), "stale files are removed");
    write_all(&common::synthetic_results(8), &out).expect("an earlier output");
    assert_eq!(read_files_recursively(&out), first);
    assert_eq!(fs::read_dir(parent.path()).expect("readable").count(), 1, "no staging directory remains");
}

#[test]
fn output_directory_with_a_user_file_is_not_replaced() {
    let parent = tempfile::tempdir().expect("a temporary directory");
    let out = parent.path().join("out");
    write_all(&common::synthetic_results(1), &out).expect("the output is written");
    for name in ["notes.md", "plots/mine.txt", "plots/slide.png", "plots/tornado.svg", "result.json"] {
        fs::write(out.join(name), "mine").expect("writable");
        let error = write_all(&common::synthetic_results(1), &out).expect_err("user files must not be overwritten");
        assert!(matches!(error, WriteError::NotOurs { .. }), "{error}");
        assert!(error.to_string().contains(name), "{error}");
        fs::remove_file(out.join(name)).expect("the file still exists");
    }
}

#[test]
fn files_that_only_have_the_names_of_results_are_not_replaced() {
    for name in ["record.json", "report.html"] {
        let out = tempfile::tempdir().expect("a temporary directory");
        fs::write(out.path().join(name), "mine").expect("writable");
        assert!(matches!(reports::check_place(out.path()), Err(WriteError::NotOurs { .. })), "{name}");
    }
}

#[test]
fn write_error_names_the_unwritable_path() {
    let parent = tempfile::tempdir().expect("a temporary directory");
    let file = parent.path().join("file");
    fs::write(&file, "").expect("writable");
    let error = write_all(&common::synthetic_results(1), &file.join("out")).expect_err("its parent is a file");
    assert_eq!(error.to_string(), format!("{}: is not a directory; choose another path", file.display()));
}

#[test]
fn run_log_is_written_last() {
    let parent = tempfile::tempdir().expect("a temporary directory");
    let out = parent.path().join("out");
    let log = || "took 1 s".to_owned();
    let written = Report::from(common::synthetic_results(1))
        .write(&out, WriteOptions { log: Some(&log), ..WriteOptions::default() });
    assert_eq!(written.expect("the output is written").last(), Some(&out.join("run.log")));
    assert_eq!(fs::read_to_string(out.join("run.log")).expect("written"), "took 1 s");
}

#[test]
fn stop_flag_cancels_writing_and_leaves_no_files() {
    let parent = tempfile::tempdir().expect("a temporary directory");
    let stop = AtomicBool::new(false);
    let set_stop_flag = || {
        stop.store(true, Ordering::SeqCst);
        String::new()
    };
    for log in [None, Some(&set_stop_flag as &dyn Fn() -> String)] {
        stop.store(log.is_none(), Ordering::SeqCst);
        let options = WriteOptions { log, stop: Some(&stop), skips_page: false };
        let result = Report::from(common::synthetic_results(1)).write(&parent.path().join("out"), options);
        assert!(matches!(result, Err(WriteError::Stopped)));
        assert_eq!(fs::read_dir(parent.path()).expect("readable").count(), 0);
    }
}
