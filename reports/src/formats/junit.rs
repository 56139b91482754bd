//! Renders a result as JUnit XML, with one test case per verdict. A missed objective is a failed test. An
//! inconclusive one is skipped, unless it keeps a gate from passing.

use crate::formats::html::render_template;
use crate::results::text::harmless;
use crate::results::{Cell, Column, Row, Sentence, StudyResult};
use serde::Serialize;
use sim_study::VerdictStatus;

#[derive(Serialize)]
struct TestSuite {
    name: String,
    program: String,
    command: String,
    cases: Vec<TestCase>,
    /// The verdicts of the cases that fail.
    failing: Vec<VerdictStatus>,
    failures: usize,
    skipped: usize,
    /// The result's summary sentences and warnings.
    answer: Vec<String>,
}

#[derive(Serialize)]
struct TestCase {
    class: String,
    name: String,
    verdict: VerdictStatus,
    message: String,
    why: String,
}

impl StudyResult {
    /// Returns whether this is the result of a command that can fail a pipeline. The others explore alternatives, so a
    /// miss is an answer to their question.
    pub fn is_of_gate(&self) -> bool {
        !["compare", "sweep", "advise", "benchmark", "availability"].contains(&self.study.as_str())
    }

    /// Renders the result as JUnit XML, as its command does by default.
    pub fn to_junit(&self) -> String {
        self.to_junit_with(self.is_of_gate())
    }

    /// Renders the result as JUnit XML. With `fails_on_open`, the cases behind an OPEN or UNKNOWN verdict fail.
    pub fn to_junit_with(&self, fails_on_open: bool) -> String {
        let cases = self.junit_cases();
        let verdict = self.verdict.or_else(|| self.sentences.first()?.outcome);
        let undecided = verdict.filter(|it| matches!(it, VerdictStatus::Open | VerdictStatus::Unknown));
        let failing = Vec::from_iter(undecided.filter(|_| fails_on_open).into_iter().chain([VerdictStatus::Missed]));
        let count = |verdicts: &[VerdictStatus]| cases.iter().filter(|case| verdicts.contains(&case.verdict)).count();
        let suite = TestSuite {
            name: harmless(&self.title),
            program: harmless(&self.program),
            command: harmless(&self.command),
            failures: count(&failing),
            skipped: cases.len() - count(&failing) - count(&[VerdictStatus::Met]),
            failing,
            answer: self
                .sentences
                .iter()
                .map(Sentence::told)
                .chain(self.omitted_warnings())
                .map(|line| harmless(&line))
                .collect(),
            cases,
        };
        render_template("junit.xml", include_str!("../../templates/junit.xml"), &suite) + "\n"
    }

    /// Returns a test case for each verdict in the main table. If the study recommends a row, the other rows are
    /// omitted, so that rejected alternatives do not fail the build.
    fn junit_cases(&self) -> Vec<TestCase> {
        if self.is_diff() {
            return self.junit_diff_cases();
        }
        let has_recommendation = self.rows.iter().any(|row| row.is_chosen);
        let rows = self.rows.iter().filter(|row| row.is_chosen || !has_recommendation);
        let cells =
            rows.flat_map(|row| self.columns.iter().zip(&row.cells).map(move |(column, cell)| (row, column, cell)));
        let cases: Vec<TestCase> =
            cells.filter_map(|(row, column, cell)| self.junit_cell_case(row, column, cell)).collect();
        // The cases of the objectives alone would hide a defect, or that part of the question was not answered.
        let is_hidden = self.verdict.is_some_and(|verdict| cases.iter().all(|case| case.verdict != verdict));
        let has_gaps = !self.scope().missing.is_empty() && self.verdict != Some(VerdictStatus::Missed);
        let needs_overall = cases.is_empty() || is_hidden || has_gaps;
        let overall = self.sentences.first().filter(|_| needs_overall).map(|first| self.junit_overall_case(first));
        overall.into_iter().chain(cases).collect()
    }

    /// Returns the test cases for `ekssim diff`: one for the whole change, then one for each row. An objective that is missed both before and after the change is not a regression.
    fn junit_diff_cases(&self) -> Vec<TestCase> {
        let case = |row: &Row| {
            let [metric, before, after, result, cause] = &row.cells[..] else { return None };
            let (name, message) = match metric.text.as_str() {
                "" => (row.name.clone(), result.text.clone()),
                metric => (
                    format!("{}: {metric}", row.name),
                    format!("{}: {} before, {} after", result.text, before.text, after.text),
                ),
            };
            let why = [cause.text.as_str(), row.why.as_deref().unwrap_or_default()];
            let why = why.into_iter().filter(|text| !text.is_empty()).collect::<Vec<_>>().join(": ");
            let [name, message, why] = [name, message, why].map(|text| harmless(&text));
            Some(TestCase {
                class: self.junit_class_name(),
                name,
                verdict: result.outcome.unwrap_or(VerdictStatus::Unknown),
                message,
                why,
            })
        };
        self.sentences
            .iter()
            .take(1)
            .map(|first| self.junit_overall_case(first))
            .chain(self.rows.iter().filter_map(case))
            .collect()
    }

    fn junit_cell_case(&self, row: &Row, column: &Column, cell: &Cell) -> Option<TestCase> {
        let target = cell.wanted.as_ref().map_or_else(String::new, |target| format!(", target {target}"));
        let name = if self.columns.len() > 1 { format!("{}: {}", row.name, column.heading) } else { row.name.clone() };
        Some(TestCase {
            class: self.junit_class_name(),
            name: harmless(&name),
            verdict: cell.outcome?,
            message: harmless(&format!("{}{target}", cell.text)),
            why: harmless(&cell.explanation_and_fix().or_else(|| row.why.clone()).unwrap_or_default()),
        })
    }

    /// Returns a test case for the result as a whole. Without it, the report of a study with no objectives would be
    /// empty, and CI servers reject empty reports.
    fn junit_overall_case(&self, first: &Sentence) -> TestCase {
        let (name, message) = (harmless(&self.title), harmless(&first.told()));
        TestCase {
            class: self.junit_class_name(),
            name,
            verdict: first.outcome.unwrap_or(VerdictStatus::Unknown),
            message,
            why: String::new(),
        }
    }

    fn junit_class_name(&self) -> String {
        harmless(&format!("ekssim.{}.{}", self.study, self.title))
    }
}
