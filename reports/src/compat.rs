//! Compatibility wrappers for the API of release 0.1.0, which takes a [`RunResults`] or plain records. Each wrapper
//! calls the matching method of [`Report`]. Unlike a `RunResults`, a `Report` also holds the Kubernetes objects and the
//! details of timeline events.

mod finished_results;

use crate::answer::alternatives::diagnosed_row;
use crate::diagnosis::{Diagnosis, Report};
use crate::formats::terminal::Style;
use crate::formats::write::{WriteError, WriteOptions};
use crate::results::{Row, RunResults, Sentence, StudyResult, TrialSummary};
use sim_eks::record::DetailedRecord;
use sim_eks::{Plan, Record};
use sim_study::{Findings, Objective};
use std::path::{Path, PathBuf};

fn to_report(results: &RunResults) -> Report {
    Report::from(results.clone())
}

fn to_detailed_records(records: &[Record]) -> Vec<DetailedRecord> {
    records.iter().cloned().map(DetailedRecord::from).collect()
}

fn diagnose_records(plan: &Plan, records: &[Record]) -> Vec<Diagnosis> {
    Diagnosis::of_objectives(&plan.clone().into(), &to_detailed_records(records))
}

/// Returns the opening sentences of the run summary. See [`Report::headline`].
pub fn headline(results: &RunResults) -> Vec<Sentence> {
    to_report(results).headline()
}

/// Returns the explanation of an objective's result. See [`Report::why`].
pub fn why(results: &RunResults, objective: &Objective) -> Option<String> {
    to_report(results).why(objective)
}

/// Renders the results as text for a terminal. See [`Report::to_text`].
pub fn terminal(results: &RunResults, style: Style) -> String {
    to_report(results).to_text(style)
}

/// Renders the results as an HTML report. See [`Report::to_html`].
pub fn html(results: &RunResults) -> String {
    to_report(results).to_html()
}

/// Returns a table of the unmodified scenario and the variants with the indices in `order`. See [`Report::choices`].
pub fn choices(results: &RunResults, order: &[usize]) -> StudyResult {
    to_report(results).choices(order)
}

/// Compares the unmodified scenario with its variants. See [`Report::compared`].
pub fn compared(results: &RunResults) -> StudyResult {
    to_report(results).compared()
}

/// Returns a plan's row in a table of alternatives. It runs the root cause analysis on `records`, and passes the result
/// to [`diagnosed_row`].
pub fn row(plan: &Plan, findings: &Findings, records: &[Record], metrics: &[String]) -> Row {
    diagnosed_row(plan, findings, &diagnose_records(plan, records), metrics)
}

/// Writes the result files to `out` and returns their paths. See [`Report::write`].
///
/// # Errors
/// `WriteError` if the output cannot be written. Existing files are then unchanged.
pub fn write_all(results: &RunResults, out: &Path, options: WriteOptions<'_>) -> Result<Vec<PathBuf>, WriteError> {
    to_report(results).write(out, options)
}

impl StudyResult {
    /// Converts the results of a run to a `StudyResult`. See [`Report::answer`].
    pub fn of_run(results: &RunResults) -> StudyResult {
        to_report(results).answer()
    }
}

impl TrialSummary {
    /// Runs the root cause analysis on `records`, and passes the result to [`TrialSummary::diagnosed`].
    pub fn new(name: &str, plan: &Plan, findings: &Findings, records: &[Record]) -> TrialSummary {
        TrialSummary::diagnosed(name, plan, findings, &diagnose_records(plan, records))
    }
}

impl RunResults {
    /// Like [`Report::add_variant`], but takes plain [`Record`]s, which lack the details of timeline events.
    pub fn add_variant(&mut self, name: &str, findings: Findings, records: Vec<Record>) {
        let planned = self.plan.variants.iter().find(|variant| variant.name == name);
        let diagnoses = diagnose_records(planned.map_or(&self.plan, |variant| &variant.plan), &records);
        self.add_variant_results(name, findings, records.into_iter().map(DetailedRecord::from).collect(), &diagnoses);
    }
}
