//! Tests that verdicts are consistent across seeds. If the runs cannot show whether an objective is met, the verdict
//! must be inconclusive.

use crate::support::{TestDir, data};
use serde_json::Value;

/// Runs a scenario whose mean recovery time is close to the threshold of its objective. Returns the exit code, the
/// printed summary and `record.json`.
fn run_near_threshold(options: &str) -> (i32, String, Value) {
    let dir = TestDir::new();
    let (code, out, err) =
        dir.run(&format!("run '{}' --sensitivity off --quiet --out out {options}", data("nine.toml")));
    assert_eq!(err, "", "{options}");
    (code, out, serde_json::from_str(&dir.read("out/record.json")).expect("a record is JSON"))
}

/// Returns the outcome, the number of runs and the mean value for the first objective in `record`.
fn first_objective_result(record: &Value) -> (&str, u64, f64) {
    let decision = &record["findings"]["decisions"][0];
    let outcome = decision["outcome"].as_str().expect("a string");
    (outcome, decision["runs"].as_u64().expect("a number"), decision["value"].as_f64().expect("a mean"))
}

/// Simply comparing the mean with the threshold would give MET for some seeds and MISSED for others. Verdicts account
/// for sampling error, so no two seeds may give opposite verdicts.
#[test]
#[ignore = "a long sweep"]
fn long_sweep_verdicts_near_the_threshold_do_not_contradict_each_other_across_ten_seeds() {
    let records: Vec<Value> =
        (1..=10).map(|seed| run_near_threshold(&format!("--seed {seed} --max-replications 36")).2).collect();
    let outcomes: Vec<&str> = records.iter().map(|record| first_objective_result(record).0).collect();
    assert!(!(outcomes.contains(&"met") && outcomes.contains(&"missed")), "{outcomes:?}");
    let is_met = |record: &Value| first_objective_result(record).2 <= 360.0;
    assert!(records.iter().any(is_met) && !records.iter().all(is_met), "the threshold is near the mean");
}

#[test]
#[ignore = "slow"]
fn result_near_the_threshold_is_inconclusive_at_the_run_limit_with_exit_code_0() {
    let (code, out, record) = run_near_threshold("--max-replications 40");
    assert_eq!(
        (code, first_objective_result(&record).0, first_objective_result(&record).1),
        (0, "open", 36),
        "every placement gets the same number of runs"
    );
    assert!(out.contains("OPEN: 1 of 2 objectives; ") && out.contains("inconclusive in 36 runs;"), "{out}");
}

#[test]
#[ignore = "slow"]
fn objective_far_from_its_threshold_is_decided_at_the_first_interim_analysis() {
    for (objective, code, outcome) in [("<= 20m", 0, "met"), ("<= 2m", 99, "missed")] {
        let (found, _, record) = run_near_threshold(&format!("--set 'objectives.\"workload.recovery\"={objective}'"));
        assert_eq!(
            (found, first_objective_result(&record).0, first_objective_result(&record).1),
            (code, outcome, 18),
            "{objective}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn replications_flag_sets_the_exact_number_of_runs() {
    for runs in [1, 7, 20] {
        let (_, _, record) = run_near_threshold(&format!("--replications {runs}"));
        assert_eq!(
            (record["findings"]["replications"].as_u64(), first_objective_result(&record).1),
            (Some(runs), runs)
        );
    }
}

#[test]
#[ignore = "slow"]
fn sequential_runs_match_a_single_batch_with_any_thread_count() {
    let (.., added) = run_near_threshold("--max-replications 36 --threads 1");
    let (.., again) = run_near_threshold("--max-replications 36 --threads 3");
    let (.., at_once) = run_near_threshold("--replications 36");
    let findings_without = |mut record: Value, key: &str| {
        record["findings"][key].take();
        record["findings"].take()
    };
    assert_eq!(added["findings"], again["findings"]);
    assert_eq!(
        findings_without(added, "decisions"),
        findings_without(at_once, "decisions"),
        "only the verdict depends on the number of sequential tests"
    );
}

#[test]
#[ignore = "slow"]
fn precision_flag_narrows_the_confidence_interval() {
    let (_, _, record) = run_near_threshold("--precision 5%");
    let recovery = record["findings"]["total"].as_array().expect("metrics");
    let recovery = recovery.iter().find(|estimate| estimate["name"] == "workload.recovery").expect("a metric");
    let value = |key: &str| recovery[key].as_f64().expect("a number");
    assert!(value("half_width") <= 0.05 * value("mean"), "{recovery}");
    let (code, _, err) = TestDir::new().run("run az-failure --precision 2% --replications 3");
    assert!(code == 2 && err.contains("cannot be used with"), "{err}");
}

#[test]
#[ignore = "slow"]
fn objective_can_apply_to_a_percentage_of_runs() {
    let (code, out, record) = run_near_threshold("--set 'objectives.\"workload.recovery\"=<= 8m in 90% of runs'");
    assert_eq!((code, first_objective_result(&record).0, first_objective_result(&record).1), (0, "met", 72));
    assert!(out.contains("100 % of runs ("), "{out}");
}
