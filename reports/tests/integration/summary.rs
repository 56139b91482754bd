//! Tests of the detailed terminal summary.

use crate::common;

use reports::{Style, VerdictStatus, verdict};
use sim_eks::OMISSIONS;

const PLAIN_STYLE: Style = Style { colour: false, width: 100 };

/// Renders the summary of a synthetic run report. The numbers of parameters and of unmodeled features are masked, so
/// the snapshots do not change when the model gains a parameter or a feature.
fn summary(replications: u32) -> String {
    let results = common::synthetic_results(replications);
    let parameters = format!("Assumed: {} parameters", sim_eks::DECLARATIONS.len());
    let left_out = OMISSIONS.iter().filter(|omission| omission.matters_to(&results.plan)).count();
    terminal(&results, PLAIN_STYLE)
        .replace(&parameters, "Assumed: N parameters")
        .replace(&format!("Not modeled: {}.", left_out + 1), "Not modeled: N.")
}

/// Returns the number of lines below the title and headline. Asserts that the title and headline take at most six
/// lines.
fn count_lines_below_headline(text: &str) -> usize {
    let headline_lines = text.lines().take_while(|line| !line.is_empty()).count();
    assert!(headline_lines <= 6, "{text}");
    text.lines().count() - headline_lines
}

fn terminal(results: &reports::RunResults, style: Style) -> String {
    reports::Report::from(results.clone()).to_text(style)
}

#[test]
fn single_run_summary() {
    insta::assert_snapshot!(summary(1));
}

#[test]
fn replicated_summary_lists_cases_and_total() {
    insta::assert_snapshot!(summary(8));
}

#[test]
fn summary_fits_the_screen() {
    for replications in [1, 2, 8] {
        let text = terminal(&common::synthetic_results(replications), PLAIN_STYLE);
        assert!(count_lines_below_headline(&text) <= 42, "{} lines", text.lines().count());
        for width in [60, 80, 100, 200] {
            let text = terminal(&common::synthetic_results(replications), Style { width, ..PLAIN_STYLE });
            let longest = text.lines().map(|line| line.chars().count()).max().expect("the summary is not empty");
            assert!(longest <= width.max(72), "{longest} columns of {width}:\n{text}");
        }
    }
}

#[test]
fn long_names_and_many_objectives_add_few_lines() {
    let mut results = common::synthetic_results(8);
    results.plan.title = "a very long title ".repeat(20);
    results.plan.question = "What would a reader want to know of this, and of that? ".repeat(10);
    results.plan.cluster.name = "organisation-team-environment-".repeat(8);
    results.plan.objectives = results.plan.objectives.iter().cycle().take(40).cloned().collect();
    let cases = results.findings.cases.clone();
    results.findings.cases = cases.iter().cycle().take(9).cloned().collect();
    let others = ["the etcd leader", "the controllers' leader", "another API server", "a follower of etcd"];
    for (case, other) in results.findings.cases.iter_mut().zip(others.into_iter().cycle()) {
        case.case.label = format!("the zone held {other}, an API server, and the scheduler's leader");
    }
    for event in results.records.iter_mut().flat_map(|record| &mut record.timeline) {
        event.text = format!("{} {}", event.text, "and what came of it ".repeat(8));
    }
    let text = terminal(&results, PLAIN_STYLE);
    assert!(count_lines_below_headline(&text) <= 42 + 14, "{} lines:\n{text}", text.lines().count());
    assert!(text.contains("and 34 more: see the report") && text.contains("and 3 rarer cases"), "{text}");
    assert!(text.lines().all(|line| line.chars().count() <= 100), "{text}");
    results.plan.objectives.truncate(2);
    results.findings.cases.truncate(6);
    let text = terminal(&results, PLAIN_STYLE);
    assert!(count_lines_below_headline(&text) <= 42 + 8, "{} lines:\n{text}", text.lines().count());
}

#[test]
fn color_adds_only_escape_codes() {
    let results = common::synthetic_results(8);
    let coloured = terminal(&results, Style { colour: true, ..PLAIN_STYLE });
    let mut bare = String::new();
    let mut rest = coloured.as_str();
    while let Some((before, after)) = rest.split_once('\u{1b}') {
        bare.push_str(before);
        rest = after.split_once('m').expect("an escape sequence ends").1;
    }
    bare.push_str(rest);
    assert!(coloured.contains("\u{1b}[1;31mMISSED"));
    assert_eq!(bare, terminal(&results, PLAIN_STYLE));
}

#[test]
fn names_cannot_inject_escape_codes() {
    let mut results = common::synthetic_results(1);
    results.plan.title = "\u{1b}]0;owned\u{7}\u{1b}[2J".into();
    results.plan.cluster.name = "a\nb\u{9b}31m".into();
    results.records[0].timeline[0].text = "\u{1b}[31mred".into();
    assert!(!terminal(&results, PLAIN_STYLE).contains(['\u{1b}', '\u{7}', '\u{9b}']));
}

#[test]
fn objectives_are_judged_by_the_confidence_interval() {
    let verdict = verdict(&common::synthetic_results(8));
    let outcomes: Vec<_> = verdict.objectives.iter().map(|judgement| judgement.outcome).collect();
    assert_eq!(outcomes, [VerdictStatus::Missed, VerdictStatus::Open, VerdictStatus::Missed, VerdictStatus::Unknown]);
    assert!(verdict.missed);
    let outage = &verdict.objectives[1];
    assert_eq!(outage.missed_runs.0, 3, "an outage must keep its bound in 9 runs of 10, although the mean does");
    assert_eq!(outage.missed_in, [2], "missed only in the run that also lost the etcd leader");
    assert_eq!(outage.missed_runs.1, 8);
}

#[test]
fn threshold_within_the_confidence_interval_makes_the_objective_inconclusive() {
    let mut results = common::synthetic_results(8);
    results.plan.objectives.drain(1..);
    results.plan.objectives[0].threshold = 0.993;
    let judged = verdict(&results);
    assert!(judged.objectives[0].outcome == VerdictStatus::Open && judged.objectives[0].close && !judged.missed);
    let text = terminal(&results, PLAIN_STYLE);
    assert!(text.contains("OPEN: 1 objective; ") && text.contains("inconclusive in 8 runs; about "), "{text}");
}

#[test]
fn objective_on_a_missing_metric_is_unknown() {
    let mut results = common::synthetic_results(1);
    results.plan.objectives.retain(|objective| objective.measure == "api.no-such-thing");
    let judged = verdict(&results);
    assert_eq!(judged.objectives[0].outcome, VerdictStatus::Unknown);
    assert!(!judged.missed);
    assert!(terminal(&results, PLAIN_STYLE).contains("UNKNOWN: 1 objective; "));
}

#[test]
fn unknown_metrics_and_empty_records_render() {
    let mut results = common::synthetic_results(1);
    results.findings.total.truncate(1);
    results.findings.total[0].name = "brand.new".into();
    results.findings.cases.clear();
    results.records.clear();
    assert!(terminal(&results, PLAIN_STYLE).contains("A zone loses power"));
}
