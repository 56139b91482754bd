//! Checks that the summary statistics in `docs/model/validation.md` match the table in `validation-results.md`.
//! `.ci/run` checks that the table matches the output of the other validation tests.

use std::path::Path;

fn read_docs_page(name: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs/model").join(name))
        .expect("the page")
}

/// The cells of a validation table row that the summary uses.
struct ParsedRow<'a> {
    /// The ID of the validation group without the letter in parentheses, such as `C3` for `C3 (a)`.
    group: &'a str,
    evidence_kind: &'a str,
    /// The absolute error in percent, if the reference is a number other than zero.
    error_percent: Option<f64>,
    is_known_mismatch: bool,
}

fn parse_rows(results: &str) -> Vec<ParsedRow<'_>> {
    let rows = results.lines().filter_map(|line| match line.split(" | ").collect::<Vec<_>>()[..] {
        [group, kind @ ("rule" | "calibration" | "prediction"), _, _, _, error, allowed, _] => Some(ParsedRow {
            group: group.split(' ').nth(1)?,
            evidence_kind: kind,
            error_percent: error.strip_suffix(" %").map(|percent| percent.parse::<f64>().expect("a number").abs()),
            is_known_mismatch: allowed.contains("miss"),
        }),
        _ => None,
    });
    rows.collect()
}

/// Formats the median and the worst error as `docs/model/validation.md` shows them. Uses all rows that have the
/// evidence `kind` and belong to one of `groups`, including rows that are known mismatches.
fn format_error_statistics(rows: &[ParsedRow], kind: &str, groups: &[&str]) -> String {
    let selected = rows.iter().filter(|row| row.evidence_kind == kind && groups.contains(&row.group));
    let mut errors: Vec<f64> = selected.filter_map(|row| row.error_percent).collect();
    assert!(!errors.is_empty(), "no {kind} of {groups:?} has an error in percent");
    errors.sort_by(f64::total_cmp);
    let (median, worst) = ((errors[(errors.len() - 1) / 2] + errors[errors.len() / 2]) / 2.0, errors[errors.len() - 1]);
    let statistics =
        if errors.len() == 1 { format!("{worst:.0} %") } else { format!("{median:.0} %, worst {worst:.0} %") };
    format!("{kind} ({}): {statistics}", groups.join(", "))
}

#[test]
fn summary_statistics_match_the_validation_table() {
    let (summary, results) = (read_docs_page("validation.md"), read_docs_page("validation-results.md"));
    let rows = parse_rows(&results);
    let selections: [(&str, &[&str]); 18] = [
        ("calibration", &["E1"]),
        ("calibration", &["E2"]),
        ("prediction", &["E3"]),
        ("prediction", &["E4"]),
        ("rule", &["C5"]),
        ("prediction", &["S15", "S20"]),
        ("calibration", &["S14", "S16"]),
        ("prediction", &["D2"]),
        ("prediction", &["S18"]),
        ("calibration", &["M1", "M2", "M3"]),
        ("calibration", &["C1"]),
        ("prediction", &["C2"]),
        ("rule", &["S1", "S2", "S3"]),
        ("calibration", &["C4"]),
        ("prediction", &["C4"]),
        ("calibration", &["C6", "D1", "D2"]),
        ("calibration", &["D7"]),
        ("rule", &["D4", "D5", "D6", "D10"]),
    ];
    let mut expected: Vec<String> =
        selections.iter().map(|(kind, groups)| format_error_statistics(&rows, kind, groups)).collect();
    for kind in ["rule", "calibration", "prediction"] {
        let of_kind = || rows.iter().filter(|row| row.evidence_kind == kind);
        expected.push(format!(
            "| {kind} | {} | {} |",
            of_kind().count(),
            of_kind().filter(|row| row.is_known_mismatch).count()
        ));
    }
    expected.extend(rows.iter().filter(|row| row.is_known_mismatch).map(|row| format!("\n| {}: ", row.group)));
    expected.retain(|text| !summary.contains(text.as_str()));
    assert!(expected.is_empty(), "docs/model/validation.md should contain {expected:#?}");
}
