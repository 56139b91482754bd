//! The HTML report: one self-contained, printable file that works offline and loads no external resources.
//!
//! Each section is plain data, built by its own module and laid out by `templates/report.html` inside the frame. Text is sanitized
//! (control characters are replaced) when a section is built, and HTML-escaped by the template.

mod api_requests;
mod assumptions;
mod audit;
mod charts;
mod comparison;
mod control_plane_placements;
mod costs;
mod frame;
mod network;
mod picture;
mod replay;
mod sensitivity;
mod study;
mod summary;
mod sweep_selectors;
mod timelines;
mod tornado;
mod variants;
mod vpc_diagram;

pub use replay::replay_to_store;
pub use study::USER_CHARTS;
pub use sweep_selectors::ROW_COMMANDS_KEY;

use crate::diagnosis::Report;
use crate::diagnosis::fit::{Fit, FitTable};
use crate::results::RunResults;
use crate::results::text::harmless;
use minijinja::Environment;
use minijinja::syntax::SyntaxConfig;
use minijinja::value::{Serde, Value};
use serde::Serialize;

/// The evidence on the page of a run.
#[derive(Serialize)]
struct ReportPage {
    summary: summary::SummarySection,
    sensitivity: Option<sensitivity::SensitivitySection>,
    fit: Option<FitTable>,
    variants: Option<variants::VariantsSection>,
    cases: control_plane_placements::PlacementsSection,
    costs: Option<costs::CostSection>,
    charts: charts::ChartsSection,
    network: Option<network::NetworkSection>,
    timelines: Vec<timelines::Timeline>,
    requests: Vec<api_requests::ApiRequestTable>,
    assumptions: assumptions::AssumptionsSection,
}

impl Report {
    /// Renders the HTML report.
    pub fn to_html(&self) -> String {
        let charts = charts::charts_section(self);
        let requests =
            render_template("requests.html", include_str!("../../../templates/requests.html"), &charts.request_charts);
        let evidence = ReportPage {
            summary: summary::summary_section(self),
            sensitivity: self.sensitivity.as_ref().map(sensitivity::sensitivity_section),
            fit: self.fit.as_ref().map(Fit::display_table),
            variants: variants::variants_section(self),
            cases: control_plane_placements::placements_section(self),
            costs: costs::cost_section(self),
            charts,
            network: network::network_section(self),
            timelines: timelines::build_timelines(self),
            requests: api_requests::api_request_tables(self),
            assumptions: assumptions::assumptions_section(self),
        };
        let evidence = render_template("report.html", include_str!("../../../templates/report.html"), &evidence);
        let digests =
            self.records.iter().map(|record| format!("replication {}: {}", record.replication, record.digest));
        let answer = self.short_answer();
        let overlays = self.comparison_of_variants().map(|it| comparison::render(&it)).unwrap_or_default();
        let page = frame::Page {
            title: self.plan.title.clone(),
            subject: self.plan.scenario.clone(),
            program: self.program.clone(),
            cluster: crate::diagnosis::scope::Scope::of_report(self).description,
            not_covered: answer.not_covered.clone(),
            seed: self.seed.to_string(),
            hashes: vec![("Plan hash", self.plan_hash.clone()), ("Digests", digests.collect::<Vec<_>>().join("; "))],
            data_file: "record.json",
            command: self.command.clone(),
            ..frame::Page::default()
        };
        let (replay, evidence) = (replay::render_replay_section(self), [overlays, requests, evidence].concat());
        frame::render(&page, &answer, &replay, &evidence, include_str!("../../../templates/report.js"))
    }
}

/// Renders a template. The extension of `name` selects the escaping rules.
pub(crate) fn render_template(name: &str, template: &str, page: &impl Serialize) -> String {
    let mut environment = Environment::new();
    let syntax = SyntaxConfig::builder().trim_blocks(true).lstrip_blocks(true).build();
    environment.set_syntax(syntax.expect("the usual delimiters are valid"));
    environment.set_undefined_behavior(minijinja::UndefinedBehavior::Strict);
    environment
        .render_named_str(name, template, Value::from(Serde(page)))
        .expect("tests check that the template renders")
}

/// Returns a display name for the record at `index`. The name describes the record's initial control plane placement,
/// or is "this run" if only one placement was simulated.
fn placement_label(results: &RunResults, index: usize) -> String {
    let case = &results.records[index].case;
    match results.findings.cases.len() {
        0 | 1 => "this run".to_owned(),
        _ => format!("case {}: {}", index + 1, harmless(&case.label)),
    }
}
