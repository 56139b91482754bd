//! Tests that the short summary stays within its size limits for any input, and that it reports the number of omitted
//! caveats.

use crate::common;
use reports::{Cell, Column, Report, Row, Sentence, StudyResult, Style, VerdictStatus, View};
use sim_eks::plan::{Note, NoteKind};
use std::path::Path;
use unicode_width::UnicodeWidthStr;

fn render_within_limits(view: &View, width: usize) -> String {
    let text = view.to_brief(Style { colour: false, width }, Some(Path::new("out/report.html")));
    assert!(text.lines().count() <= 25, "{text}");
    assert!(text.lines().all(|line| line.width() <= width.clamp(40, 100)), "{width} columns:\n{text}");
    text
}

fn collapse_whitespace(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn labeled_sentence(label: &'static str, text: impl Into<String>) -> Sentence {
    Sentence { label: Some(label), text: text.into(), outcome: None }
}

fn study_result(sentences: Vec<Sentence>) -> StudyResult {
    let first = Sentence::answer(Some(VerdictStatus::Met), "MET: the cluster is large enough");
    StudyResult {
        verdict: Some(VerdictStatus::Met),
        sentences: [vec![first], sentences].concat(),
        ..StudyResult::default()
    }
}

#[test]
fn summary_of_hundreds_of_objectives_and_warnings_counts_omitted_items() {
    let mut results = common::synthetic_results(8);
    results.plan.objectives = results.plan.objectives.iter().cycle().take(400).cloned().collect();
    let warning = |number| Note {
        kind: NoteKind::Warning,
        place: format!("web.yaml:{number}"),
        field: "東京".repeat(30),
        text: format!("setting {number} is ignored"),
    };
    results.plan.notes = (0..300).map(warning).collect();
    let view = Report::from(results).view();
    for width in [1, 40, 60, 80, 100, 500] {
        let text = render_within_limits(&view, width);
        assert!(text.starts_with("MISSED  ") && text.contains("more warnings"), "{text}");
    }
    let text = render_within_limits(&view, 100);
    let shown = text.lines().filter(|line| line.contains("  target ")).count();
    assert!(
        text.contains(&format!("and {} more ({} missed, 100 unknown, 100 met)", 400 - shown, 200 - shown)),
        "{text}"
    );
    assert!(text.contains(&format!("{} more warnings", 300 - text.matches(" is ignored").count())), "{text}");
}

#[test]
fn study_with_hundreds_of_rows_and_columns_keeps_the_recommended_row() {
    let row = |number: usize| Row {
        name: format!("{}-{number}", "東京\u{1b}[2J".repeat(40)),
        outcome: Some(if number < 250 { VerdictStatus::Missed } else { VerdictStatus::Met }),
        is_chosen: number == 250,
        cells: vec![Cell::usd(number as f64); 100],
        ..Row::default()
    };
    let long = ["but", "why", "fix", "check", "Warning"].into_iter().cycle().take(200);
    let study = StudyResult {
        columns: (0..100).map(|number| Column::new("usd", format!("{} {number}", "heading".repeat(20)))).collect(),
        rows: (0..300).map(row).collect(),
        ..study_result(long.map(|label| labeled_sentence(label, "x".repeat(1000))).collect())
    };
    for width in [40, 60, 80, 100] {
        let text = render_within_limits(&study.view(), width);
        assert!(!text.contains('\u{1b}') && text.contains("more warnings"), "{text}");
    }
    let text = render_within_limits(&study.view(), 100);
    assert!(text.contains("→ 東京") && text.contains("-250 ") && text.contains("columns not shown"), "{text}");
}

#[test]
fn many_warnings_do_not_displace_other_caveats_or_the_cause_and_fix() {
    let filler = "and more words ".repeat(10);
    let mut sentences: Vec<Sentence> =
        (0..30).map(|number| labeled_sentence("Warning", format!("w{number} {filler}"))).collect();
    sentences.extend([
        labeled_sentence("stages", "detection 48 s"),
        labeled_sentence("why", "the zone is down"),
        labeled_sentence("fix", "add a replica"),
        labeled_sentence("unhealthy", "2 web pods are unschedulable before the fault"),
        labeled_sentence("but", "another zone is worse"),
        labeled_sentence("down", "db goes down completely"),
        labeled_sentence("check", "the boot time decides the verdict"),
    ]);
    let study = study_result(sentences);
    let text = render_within_limits(&study.view(), 100);
    assert!(text.starts_with("MET  The cluster is large enough.\n"), "{text}");
    let expected =
        ["But Another zone", "unschedulable", "Down db", "Check The boot", "Cause The zone", "Fix Add", "w0 "];
    assert!(expected.iter().all(|part| collapse_whitespace(&text).contains(part)), "{text}");
    assert_eq!(render_within_limits(&StudyResult::from_json(&study.to_json()).expect("a result").view(), 100), text);
}

#[test]
fn long_note_is_shortened_at_sentence_boundaries() {
    let sentence = format!("The zone is down{}.", " and stays down".repeat(14));
    let notes = (0..6).map(|_| labeled_sentence("why", [sentence.as_str(); 5].join(" ")));
    let text = collapse_whitespace(&render_within_limits(&study_result(notes.collect()).view(), 100));
    assert!(!text.contains('…'), "{text}");
    assert_eq!(text.matches("The zone is down").count(), text.matches(&sentence).count());
}

#[test]
fn long_report_path_is_truncated_at_its_start() {
    let path = Path::new(&"results/".repeat(40)).join("report.html");
    let text = study_result(Vec::new()).view().to_brief(Style { colour: false, width: 100 }, Some(&path));
    assert!(text.lines().all(|line| line.width() <= 100) && text.contains("results/report.html\n"), "{text}");
}

#[test]
fn long_fix_is_abridged_only_to_make_space_and_then_points_to_its_drawbacks() {
    let names = "a-workload-with-a-long-name, ".repeat(16);
    let fix = format!("run 2 replicas of {names}for 102 USD a month more. Check first that {names}can run twice");
    let with_other_fixes = |count: usize| {
        let mut sentences = vec![labeled_sentence("fix", fix.as_str())];
        sentences.extend((0..count).map(|_| labeled_sentence("fix", "add a node to a group ".repeat(12))));
        sentences.extend((0..9).map(|number| labeled_sentence("Warning", format!("w{number} is ignored"))));
        collapse_whitespace(&render_within_limits(&study_result(sentences).view(), 100))
    };
    let roomy = with_other_fixes(0);
    assert!(roomy.contains("can run twice") && !roomy.contains("Before you apply"), "{roomy}");
    let crowded = with_other_fixes(4);
    let parts = ["Fix Run 2 replicas", "for 102 USD a month more. Before you apply this", "w0 is ignored"];
    assert!(parts.iter().all(|part| crowded.contains(part)), "{crowded}");
}
