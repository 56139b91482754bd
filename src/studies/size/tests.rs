//! How `size` chooses among candidates, and how many runs that takes.

use super::config_edits::{ConfigEdits, ResizePlan};
use super::search::{self, SizeCandidate, SizeSearch};
use crate::studies::StudyResult;
use crate::studies::shared::completeness::Completeness;
use crate::studies::shared::observer::Observer;
use crate::{RunOptions, StoppingRule, Store};
use std::sync::Arc;

/// Returns a size whose recovery from a zone outage has a target of its own. The targets stand in for the effects of
/// size.
fn candidate_with_target(nodes: u32, target_s: f64) -> SizeCandidate {
    let scenario = format!(
        "duration = '15m'\nclients = []\nfaults = [{{ kind = 'zone.power_loss', zone = 'a', at = '1m' }}]
objectives = {{ 'workload.recovery' = '<= {target_s:.3}s' }}
deployments = [{{ name = 'web', replicas = 6, toleration_seconds = 100 }}]
cluster = {{ region = 'eu-west-1', node_groups = [{{ name = 'example', desired = {nodes} }}] }}"
    );
    let file = tempfile::Builder::new().suffix(".toml").tempfile().expect("a temporary file");
    std::fs::write(&file, scenario).expect("the file is writable");
    SizeCandidate {
        name: format!("{nodes} nodes"),
        settings: Vec::new(),
        nodes,
        instance_type: "m5.large".to_owned(),
        changes: ConfigEdits { sets: Vec::new(), display_lines: Vec::new() },
        resize: ResizePlan::default(),
        model: Arc::new(crate::Simulation::new(file.path().to_string_lossy()).load().expect("a valid scenario")),
        family_id: 0,
        sized_groups: Vec::new(),
    }
}

/// Chooses among sizes, each given as its nodes and its target. Also returns the number of runs that this simulates.
fn choose_among(sizes: &[(u32, f64)], runs: StoppingRule) -> (StudyResult, usize) {
    let candidates = sizes.iter().map(|&(nodes, target_s)| candidate_with_target(nodes, target_s)).collect();
    let size = SizeSearch {
        title: String::new(),
        candidates,
        notes: Vec::new(),
        hpa_capped_workloads: Vec::new(),
        doubts: Vec::new(),
        kept_nodes: Vec::new(),
        confined_workloads: Vec::new(),
        question: search::Question::Objectives,
        needs_spare_nodes: false,
        has_growth: false,
        rejects_avoidable_outages: false,
        fargate: None,
        missing_requests: None,
        request_range: None,
        assumed_replicas: Vec::new(),
        completeness: Completeness::Complete,
        has_smaller_candidates: true,
        has_explicit_node_counts: true,
        current_model: None,
        node_group_definitions: None,
    };
    let store = Store::default();
    let options = RunOptions { runs, finished: Some(&store), ..RunOptions::default() };
    let found = size.run(&options, None, None, search::Replicas::Current(&|| Ok(None)), Observer::NONE);
    (found.expect("a study result").study_result, store.len())
}

/// Returns the recovery times of the first 18 runs with three nodes.
fn recovery_times_of_three_nodes() -> Vec<f64> {
    let model = Arc::unwrap_or_clone(candidate_with_target(3, 780.0).model);
    let options = RunOptions { runs: StoppingRule::Exactly(18), ..RunOptions::default() };
    let report = crate::study_model(model, &options).expect("a report");
    let column = report.findings.total.iter().position(|it| it.name == "workload.recovery").expect("the metric");
    report.findings.runs.iter().map(|run| run.values[column].expect("a recovery time")).collect()
}

#[test]
#[ignore = "slow"]
fn target_is_judged_on_its_mean_only_if_every_larger_size_often_misses_it() {
    // The smallest size misses the target in a few runs, the largest in all, and the one between them in none.
    let choose = |sizes: &[(u32, f64)]| choose_among(sizes, StoppingRule::Exactly(18)).0;
    assert_eq!(choose(&[(3, 340.0), (4, 780.0), (5, 100.0)]).named["best"]["nodes"], 4);
    let result = choose(&[(3, 340.0), (5, 100.0)]);
    assert_eq!(result.named["best"]["nodes"], 3);
    assert!(result.sentences[1].text.contains("so it is judged only on its mean"), "{:?}", result.sentences);
}

#[test]
#[ignore = "slow"]
fn size_with_too_many_failing_runs_is_rejected_before_its_batch_ends() {
    let mut first_ten = recovery_times_of_three_nodes()[..10].to_vec();
    first_ten.sort_by(f64::total_cmp);
    let missed_twice = first_ten[7].midpoint(first_ten[8]);
    let (result, runs) = choose_among(&[(3, missed_twice), (4, 780.0), (5, 780.0)], StoppingRule::default());
    assert_eq!(result.named["best"]["nodes"], 4);
    assert!(result.rows[0].why.as_ref().is_some_and(|why| why.contains("9 runs of 10")), "{:?}", result.rows[0]);
    // For reference, count the runs when the smallest size is accepted after its first full batch.
    let (_, runs_without_smallest) = choose_among(&[(4, 780.0), (5, 780.0)], StoppingRule::default());
    assert!(runs - runs_without_smallest <= 18 + 10, "18 runs up to the fault, and 10 whole runs: {runs}");
}

#[test]
#[ignore = "slow"]
fn borderline_size_is_left_open_if_the_next_size_works() {
    let mut times = recovery_times_of_three_nodes();
    times.sort_by(f64::total_cmp);
    let sizes = [(3, times[16].midpoint(times[17])), (4, 780.0)];
    let (result, runs) = choose_among(&sizes, StoppingRule::default());
    assert_eq!(result.named["best"]["nodes"], 4);
    let says_so = |text: &str| text.contains("after 18 runs: 3 nodes, which might be enough");
    assert!(result.sentences.iter().any(|sentence| says_so(&sentence.text)), "{:?}", result.sentences);

    let (decided, more_runs) = choose_among(&sizes, StoppingRule::UntilDecided { limit: Some(288) });
    assert_ne!(decided.rows[0].outcome, Some(reports::VerdictStatus::Open));
    assert!(more_runs > runs, "{more_runs} runs to decide it, and {runs} to step past it");
}
