//! The summary section of the HTML report. It shows the question that the scenario asks and the scenario's setup. It
//! also has the full tables of objectives, services, requests and API clients.

use crate::answer::alternatives::month;
use crate::diagnosis::verdict::verdict;
use crate::diagnosis::{Judgement, Report};
use crate::results::numbers::{format_probability, missing_interval_note};
use crate::results::text::harmless;
use crate::results::text_table::TextTable;
use crate::results::{Cell, RunResults, summary};
use serde::Serialize;
use sim_eks::quantity::show_duration;

#[derive(Serialize)]
pub struct SummarySection {
    question: String,
    cluster: String,
    /// A description of the simulated duration, the number of replications and the seed.
    length: String,
    steps: Vec<String>,
    relative_time_heading: &'static str,
    /// Two tables: the services that go down, and all other affected services.
    services: [TextTable; 2],
    monthly_cost: Option<String>,
    objectives: Vec<ObjectiveRow>,
    traffic: TextTable,
    /// The CPU usage tables for nodes and for pods.
    cpu: Vec<TextTable>,
    /// Descriptions of the routes that requests take through proxies.
    paths: Vec<String>,
    interval_note: String,
    clients: TextTable,
}

#[derive(Serialize)]
struct ObjectiveRow {
    outcome: &'static str,
    measure: String,
    heading: String,
    target: String,
    variant: Option<String>,
    value: String,
    remarks: Vec<String>,
}

/// The maximum number of traffic sources, and of called services, that get a row in the table of application requests.
/// The remaining ones appear only in the metrics section. The CPU tables have the same limit.
const TABLE_ROWS_MAX: usize = 6;

/// Builds the summary section of a report.
pub fn summary_section(report: &Report) -> SummarySection {
    let results = &report.document;
    let plan = &results.plan;
    let findings = &results.findings;
    let verdict = verdict(results);
    SummarySection {
        question: harmless(&plan.question),
        cluster: harmless(&report.describe_cluster()),
        length: format!(
            "{} simulated including a warm-up of {}, {}, seed {}",
            show_duration(plan.duration),
            show_duration(plan.warm_up),
            summary::count_with_noun(u64::from(findings.replications), "replication"),
            results.seed,
        ),
        steps: report
            .schedule()
            .iter()
            .map(|step| harmless(&format!("At {} {}.", summary::format_clock_time(step.at), step.description)))
            .collect(),
        relative_time_heading: if report.schedule().is_empty() { "Since the start" } else { "Since the first fault or change" },
        services: [true, false].map(|is_summary| report.blast_radius.text_table(is_summary)),
        monthly_cost: month(findings).map(|usd| Cell::usd(usd).text),
        objectives: verdict.without_absent_harms().objectives.iter().map(|judgement| objective_row(judgement, results)).collect(),
        traffic: crate::answer::traffic::request_table(results, TABLE_ROWS_MAX),
        cpu: crate::diagnosis::cpu::worst_cpu_record(report).filter(|cpu| !cpu.nodes.is_empty()).map_or_else(Vec::new, |cpu| {
            vec![crate::diagnosis::cpu::node_cpu_table(cpu, TABLE_ROWS_MAX), crate::diagnosis::cpu::pod_cpu_table(cpu, TABLE_ROWS_MAX)]
        }),
        paths: crate::answer::traffic::proxies::describe_paths(report, TABLE_ROWS_MAX),
        interval_note: missing_interval_note(findings.replications)
            .unwrap_or_else(|| "values are means over all replications with their 95 % confidence interval (±), or with [the range of the runs] where that interval would include impossible values".to_owned()),
        clients: summary::client_table(plan, &findings.total, "Client class"),
    }
}

fn objective_row(judgement: &Judgement, results: &RunResults) -> ObjectiveRow {
    let mut remarks = judgement.caveats();
    let (missed, runs) = judgement.missed_runs;
    if missed > 0 && runs > 1 {
        remarks.push(format!("missed in {missed} of {runs} replications"));
    }
    let cases = &results.findings.cases;
    if cases.len() > 1 && !judgement.missed_in.is_empty() {
        let probability: f64 = judgement.missed_in.iter().map(|&case| cases[case].case.probability).sum();
        let numbers: Vec<_> = judgement.missed_in.iter().map(|case| (case + 1).to_string()).collect();
        let noun = if numbers.len() == 1 { "case" } else { "cases" };
        remarks.push(format!(
            "missed on average in {noun} {} ({})",
            numbers.join(", "),
            format_probability(probability)
        ));
    }
    let measure = harmless(&judgement.objective.measure);
    ObjectiveRow {
        outcome: judgement.outcome.word(),
        heading: Some(summary::metric_heading(&measure)).filter(|heading| *heading != measure).unwrap_or_default(),
        target: harmless(&judgement.objective.text),
        variant: judgement.objective.variant.as_deref().map(harmless),
        value: judgement.figure(),
        measure,
        remarks,
    }
}
