//! Builds the result of `ekssim run`: a table of the objectives, and a table of the metrics for the base plan and each
//! variant.

use crate::answer::Answer;
use crate::answer::alternatives::{metric_comparison_cells, month};
use crate::diagnosis::judge::Judged;
use crate::diagnosis::verdict::verdict;
use crate::diagnosis::{Judgement, Report, variants};
use crate::results::study_result::label::Label;
use crate::results::{Cell, Column, Detail, Row, RunResults, StudyResult, summary};
use serde_json::json;

impl Report {
    /// Converts the report to a [`StudyResult`], which is stored as `result.json`. The result includes every metric
    /// that has a value.
    pub fn answer(&self) -> StudyResult {
        let results = &self.document;
        let RunResults { plan, findings, .. } = results;
        let (verdict, judged) = (verdict(results), self.judged());
        let named = [
            ("scenario", json!(plan.scenario)),
            ("plan_hash", json!(results.plan_hash)),
            ("replications", json!(findings.replications)),
            ("usd_a_month", json!(month(findings))),
            ("diagnosis", self.diagnoses_json()),
        ];
        let runs = summary::count_with_noun(u64::from(findings.replications), "replication");
        let mut result = StudyResult {
            program: results.program.clone(),
            study: "run".to_owned(),
            title: plan.title.clone(),
            command: results.command.clone(),
            seed: results.seed,
            verdict: judged.verdict(),
            sentences: Vec::new(),
            named: named.map(|(name, value)| (name.to_owned(), value)).into(),
            heading: "objective".to_owned(),
            columns: vec![Column::new("result", "result")],
            rows: verdict.objectives.iter().map(|judgement| objective_row(self, judgement, &judged)).collect(),
            details: std::iter::once(metrics_table(results)).chain(self.service_tables()).collect(),
            notes: vec![format!("{}. Means of {runs}, with 95 % intervals.", self.describe_cluster())],
            pictures: Vec::new(),
        };
        if !self.blast_radius.is_empty() || !self.blast_radius.users.is_empty() || self.blast_radius.limits.is_some() {
            result.named.insert("blast_radius".to_owned(), json!(self.blast_radius));
        }
        result.named.extend(self.worst_zone().map(|zone| ("zone".to_owned(), json!(zone))));
        if let Some(fit) = self.fit.as_ref().filter(|fit| !fit.workloads.is_empty()) {
            result.details.push(fit.result_table());
            result.notes.push(format!("{} {}", fit.summary_sentence(), fit.describe_comparison_method()));
            result.named.insert("fit".to_owned(), json!(fit));
        }
        result.notes.extend(
            summary::recording_warnings(results).into_iter().map(|text| Label::Warning.sentence(text).told() + "."),
        );
        result.add_json_warnings_from_report(self);
        crate::diagnosis::scope::Scope::of_report(self).store_in(&mut result);
        self.sensitivity.iter().for_each(|sensitivity| result.add_sensitivity_details(sensitivity));
        result.details.extend(super::requests::service_table(self));
        if let Some(comparison) = self.comparison_of_variants() {
            comparison.attach_to(&mut result);
        }
        result.with_answer(Answer { screen: self.short_answer(), account: self.headline() })
    }

    /// Returns the table of services that lose pods, and the table that compares downtimes with service limits. If
    /// there are limits, all rows of the first table get `is_minor`, so that summaries omit them.
    fn service_tables(&self) -> Vec<Detail> {
        let mut pods = self.blast_radius.to_table();
        let Some(limits) = &self.blast_radius.limits else { return Vec::from_iter(pods) };
        pods.iter_mut().flat_map(|table| &mut table.rows).for_each(|row| row.is_minor = true);
        pods.into_iter().chain(limits.to_table(self.blast_radius.zones)).collect()
    }
}

impl StudyResult {
    /// Removes the rows with `is_minor` from the additional tables.
    pub(crate) fn without_minor_detail_rows(mut self) -> StudyResult {
        self.details.iter_mut().for_each(|detail| detail.rows.retain(|row| !row.is_minor));
        self
    }
}

fn objective_row(report: &Report, judgement: &Judgement, judged: &Judged) -> Row {
    let results = &report.document;
    let objective = &judgement.objective;
    let variant = results.variants.iter().find(|variant| Some(&variant.name) == objective.variant.as_ref());
    let findings = variant.map_or(&results.findings, |variant| &variant.findings);
    let prefix = variant.map_or_else(String::new, |variant| format!("{}: ", variant.name));
    let outcome = Some(judged.on_objective(judgement.outcome));
    Row {
        name: format!("{prefix}{} {}", objective.measure, objective.text),
        outcome,
        cells: vec![Cell { text: judgement.figure(), outcome, ..Cell::judged(findings, judgement) }],
        why: report.why(objective),
        ..Row::default()
    }
}

fn metrics_table(results: &RunResults) -> Detail {
    let row = |metric: variants::Row| {
        let cells = metric_comparison_cells(results, results.variants.iter(), &metric.name);
        let is_all_zero = cells.iter().all(|cell| cell.value == Some(0.0));
        let is_in_summary = summary::is_summary_metric(&results.plan, &metric.name) && !is_all_zero;
        let is_major = is_in_summary || ["api.availability", "cost.month.total"].contains(&metric.name.as_str());
        Row { name: Column::of_measure(&metric.name).heading, cells, is_minor: !is_major, ..Row::default() }
    };
    let names = if results.variants.is_empty() { vec!["result".to_owned()] } else { variants::names(results) };
    Detail {
        heading: "measure".to_owned(),
        columns: names.iter().map(|name| Column::new(name, name)).collect(),
        rows: variants::all_rows(results).into_iter().map(row).collect(),
    }
}
