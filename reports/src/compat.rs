//! The functions of release 0.1.0 that take a [`Document`] or plain records. Each calls its counterpart on [`Report`],
//! which also holds the Kubernetes objects and the details of timeline events.

use crate::diagnosis::Diagnosis;
use crate::{Answer, Document, Report, Row, Sentence, Style, TrialSummary, WriteError, WriteOptions, diagnosed_row};
use sim_eks::record::DetailedRecord;
use sim_eks::{Plan, Record};
use sim_study::{Findings, Objective};
use std::path::{Path, PathBuf};

fn report(document: &Document) -> Report {
    Report::from(document.clone())
}

fn without_details(records: &[Record]) -> Vec<DetailedRecord> {
    records.iter().cloned().map(DetailedRecord::from).collect()
}

fn diagnoses(plan: &Plan, records: &[Record]) -> Vec<Diagnosis> {
    Diagnosis::of_objectives(&plan.clone().into(), &without_details(records))
}

/// [`Report::headline`] for a document.
pub fn headline(document: &Document) -> Vec<Sentence> {
    report(document).headline()
}

/// [`Report::why`] for a document.
pub fn why(document: &Document, objective: &Objective) -> Option<String> {
    report(document).why(objective)
}

/// [`Report::to_text`] for a document.
pub fn terminal(document: &Document, style: Style) -> String {
    report(document).to_text(style)
}

/// [`Report::to_html`] for a document.
pub fn html(document: &Document) -> String {
    report(document).to_html()
}

/// [`Report::choices`] for a document.
pub fn choices(document: &Document, order: &[usize]) -> Answer {
    report(document).choices(order)
}

/// [`Report::compared`] for a document.
pub fn compared(document: &Document) -> Answer {
    report(document).compared()
}

/// [`diagnosed_row`] with the diagnosis of some stored records.
pub fn row(plan: &Plan, findings: &Findings, records: &[Record], measures: &[String]) -> Row {
    diagnosed_row(plan, findings, &diagnoses(plan, records), measures)
}

/// [`Report::write`] for a document.
///
/// # Errors
/// `WriteError` if the output cannot be written. Existing files are then unchanged.
pub fn write_all(document: &Document, out: &Path, writing: WriteOptions<'_>) -> Result<Vec<PathBuf>, WriteError> {
    report(document).write(out, writing)
}

impl Answer {
    /// [`Report::answer`] for a document.
    pub fn of_run(document: &Document) -> Answer {
        report(document).answer()
    }
}

impl TrialSummary {
    /// [`TrialSummary::diagnosed`] with the diagnosis of some stored records.
    pub fn new(name: &str, plan: &Plan, findings: &Findings, records: &[Record]) -> TrialSummary {
        TrialSummary::diagnosed(name, plan, findings, &diagnoses(plan, records))
    }
}

impl Document {
    /// [`Report::add_variant`] for records without details.
    pub fn add_variant(&mut self, name: &str, findings: Findings, records: Vec<Record>) {
        let planned = self.plan.variants.iter().find(|variant| variant.name == name);
        let diagnoses = diagnoses(planned.map_or(&self.plan, |variant| &variant.plan), &records);
        self.add_detailed_variant(name, findings, records.into_iter().map(DetailedRecord::from).collect(), &diagnoses);
    }
}
