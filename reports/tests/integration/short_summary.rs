//! Tests that the short summary fits the terminal for any input, and cuts nothing.

use crate::common;
use reports::{Cell, Column, Report, Row, Sentence, StudyResult, Style, VerdictStatus, View};
use sim_eks::plan::{Note, NoteKind};
use std::path::Path;
use unicode_width::UnicodeWidthStr;

const WIDTHS: [usize; 6] = [1, 40, 60, 80, 100, 500];

/// Returns the summary with single spaces between its words.
fn render_within_limits(view: &View, width: usize) -> String {
    let text = view.to_brief(Style { colour: false, width }, Some(Path::new("out/report.html")));
    assert!(!text.contains("(not shown"), "{text}");
    assert!(text.lines().all(|line| line.width() <= width.clamp(40, 100)), "{width} columns:\n{text}");
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn labeled_sentence(label: &'static str, text: impl Into<String>) -> Sentence {
    Sentence { label: Some(label), text: text.into(), outcome: None }
}

fn study_result(sentences: Vec<Sentence>) -> StudyResult {
    let first = Sentence::answer(Some(VerdictStatus::Met), "MET: the cluster is large enough");
    let sentences = [vec![first], sentences].concat();
    StudyResult { verdict: Some(VerdictStatus::Met), sentences, ..StudyResult::default() }
}

#[test]
fn each_miss_among_hundreds_of_objectives_is_stated() {
    let mut results = common::synthetic_results(8);
    results.plan.objectives = results.plan.objectives.iter().cycle().take(400).cloned().collect();
    let view = Report::from(results).view();
    for width in WIDTHS {
        let text = render_within_limits(&view, width);
        assert!(text.starts_with("MISSED "), "{text}");
        assert!(text.contains("at least 99.95 % of API requests succeed"), "{text}");
        assert!(text.contains("restoring all replicas takes at most 5m, but the result is 7m42s"), "{text}");
        assert!(text.matches(" requires that ").count() < 10, "a repeated objective is no further miss: {text}");
    }
}

#[test]
fn first_of_hundreds_of_warnings_are_shown_whole_and_check_lists_the_others() {
    let mut results = common::synthetic_results(8);
    results.plan.objectives.clear();
    let warning = |number| Note {
        kind: NoteKind::Warning,
        place: format!("web.yaml:{number}"),
        field: "東京".repeat(30),
        text: format!("setting {number} is ignored"),
    };
    results.plan.notes = (0..300).map(warning).collect();
    let view = Report::from(results).view();
    for width in WIDTHS {
        let text = render_within_limits(&view, width);
        assert!(text.contains("setting 0 is ignored"), "{text}");
        assert_eq!(text.matches("東").count(), 30 * text.matches(" is ignored").count(), "{text}");
        assert!(text.contains("further warnings, which `ekssim check` lists"), "{text}");
    }
}

#[test]
fn long_table_keeps_the_recommended_row_and_every_column() {
    let row = |number: usize| Row {
        name: format!("a-node-group-whose-name-is-much-longer-than-usual-{number}"),
        outcome: Some(if number < 250 { VerdictStatus::Missed } else { VerdictStatus::Met }),
        cells: (0..6).map(|column| Cell::usd(f64::from(column) * 1e3)).collect(),
        is_chosen: number == 250,
        ..Row::default()
    };
    let columns = (0..6).map(|number| Column::new("price", format!("architecture-{number}"))).collect();
    let study = StudyResult { columns, rows: (0..500).map(row).collect(), ..study_result(Vec::new()) };
    for width in [60, 80, 100] {
        let text = render_within_limits(&study.view(), width);
        assert!(text.contains("architecture-5: 5,000 USD") && !text.contains('…'), "{text}");
        assert!(text.contains(&format!("missed: {} ", study.rows[249].name)), "{text}");
        assert!(text.contains("The report has further rows."), "{text}");
    }
    assert!(render_within_limits(&study.view(), 80).contains(&format!("met: → {}", study.rows[250].name)));
}

#[test]
fn fix_keeps_its_drawback_and_is_not_displaced_by_caveats() {
    let caveats =
        (0..40).map(|number| labeled_sentence("but", format!("caveat {number} has two sentences. This one too")));
    let study = study_result(caveats.chain([Sentence::fix("add a node. It costs more")]).collect());
    let text = render_within_limits(&study.view(), 80);
    assert!(text.contains("Do Add a node. It costs more. Judged "), "{text}");
    assert_eq!(text.matches("has two sentences. This one too.").count(), 40, "{text}");
}

#[test]
fn result_of_an_earlier_release_and_later_sentences_reach_the_summary() {
    let mut study = study_result(vec![Sentence::why("the zone is down")]).with_input_warnings(&[]);
    study.sentences.push(labeled_sentence("but", "a smaller size may be enough"));
    let text = render_within_limits(&study.view(), 80);
    assert!(
        text.starts_with("MET The cluster is large enough. Why The zone is down. Do Nothing. Judged A smaller size"),
        "{text}"
    );
    study.named.clear();
    assert_eq!(render_within_limits(&StudyResult::from_json(&study.to_json()).expect("a result").view(), 80), text);
}

#[test]
fn long_path_stays_whole_and_control_characters_are_replaced() {
    let path = format!("{}/\u{1b}[31m/report.html", "folder/".repeat(30));
    let text = study_result(Vec::new()).view().to_brief(Style { colour: false, width: 80 }, Some(Path::new(&path)));
    assert!(text.contains(&path.replace('\u{1b}', "\u{fffd}")) && !text.contains('\u{1b}'), "{text}");
}
