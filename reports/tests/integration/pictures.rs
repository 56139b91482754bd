//! The opening pictures of studies in unusual cases. `tests/browser` compares the usual ones with their data.

use reports::{Cell, Column, Row, Sentence, StudyResult, VerdictStatus};
use serde_json::json;
use sim_study::Unit;

/// Returns a result whose rows cost more and more, and meet their objective from the row `first_met` on.
fn result(study: &str, rows: u32, first_met: u32) -> StudyResult {
    let row = |number: u32| {
        let outcome = Some(if number < first_met { VerdictStatus::Missed } else { VerdictStatus::Met });
        let cells = vec![Cell { outcome, ..Cell::figure(Unit::Seconds, 5.0, "5 s") }, Cell::usd(number.into())];
        Row { name: format!("n{number}"), outcome, cells, is_chosen: number == first_met, ..Row::default() }
    };
    StudyResult {
        study: study.to_owned(),
        sentences: vec![Sentence::answer(None, "the conclusion")],
        columns: ["breaks_at", "usd_a_month"].map(|name| Column::new(name, name)).into(),
        rows: (0..rows).map(row).collect(),
        named: [("headroom".to_owned(), json!({ "required_growth": 1, "horizon": 10 }))].into(),
        ..StudyResult::default()
    }
}

fn picture(result: &StudyResult) -> String {
    let page = result.to_html();
    let (_, rest) = page.split_once("<section id=\"picture\"").expect("a picture");
    rest.split_once("</section>").expect("its end").0.to_owned()
}

#[test]
fn picture_of_many_rows_keeps_the_answer_and_counts_the_rest() {
    for study in ["size", "sweep", "compare"] {
        let picture = picture(&result(study, 200, 131));
        assert!(picture.contains("<b>n131</b>"), "{study}: {picture}");
        assert!(picture.contains("191 other"), "{study}: {picture}");
    }
}

#[test]
fn picture_states_a_verdict_that_its_marks_do_not_explain() {
    for study in ["size", "headroom", "diff"] {
        let with = |verdict| picture(&StudyResult { verdict: Some(verdict), ..result(study, 2, 0) });
        assert!(with(VerdictStatus::Open).contains("The verdict is OPEN"), "{study}");
        assert!(with(VerdictStatus::Missed).contains("The verdict is MISSED"), "{study}");
        assert!(!with(VerdictStatus::Met).contains("The verdict is"), "{study}");
    }
}

#[test]
fn picture_shows_markup_as_text() {
    for study in ["advise", "benchmark", "compare", "diff", "headroom", "size", "sweep"] {
        let mut result = result(study, 2, 1);
        result.rows[0].name = "\"><img src=x>\u{1b}".to_owned();
        result.columns[0].heading.clone_from(&result.rows[0].name);
        let picture = picture(&result);
        assert!(picture.contains("&lt;img"), "{study}");
        assert!(!picture.contains("<img") && !picture.contains('\u{1b}'), "{study}");
    }
}
