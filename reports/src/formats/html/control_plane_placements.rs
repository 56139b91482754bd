//! The cases section of the HTML report. A case is an initial placement of the control plane across zones. The section
//! lists each case with its probability. It also shows every metric for each case and for all cases together.

use crate::results::numbers::{MISSING_VALUE, format_probability, missing_interval_note, show, show_estimate};
use crate::results::text::harmless;
use crate::results::{RunResults, summary};
use serde::Serialize;
use sim_study::{Better, Estimate};

#[derive(Serialize)]
pub struct PlacementsSection {
    headings: Vec<String>,
    rows: Vec<PlacementRow>,
    total: PlacementRow,
    uncovered_probability: Option<String>,
    metrics: Vec<MetricRow>,
}

/// A table row for one control plane placement, or for all placements together.
#[derive(Serialize)]
struct PlacementRow {
    label: String,
    probability: String,
    replications: u32,
    cells: Vec<String>,
    note: Option<String>,
}

/// The values of one metric, for each control plane placement and for all placements together.
#[derive(Serialize)]
struct MetricRow {
    name: String,
    definition: String,
    better: &'static str,
    cells: Vec<String>,
    total: String,
    range: String,
    n: u32,
}

/// Builds the section that lists the results for each initial placement of the control plane.
pub fn placements_section(results: &RunResults) -> PlacementsSection {
    let findings = &results.findings;
    let keys = summary::placement_comparison_metrics(findings);
    let cells = |estimates: &[Estimate]| keys.iter().map(|(name, _)| format_metric_cell(estimates, name)).collect();
    let covered_probability: f64 = findings.cases.iter().map(|case| case.case.probability).sum();
    PlacementsSection {
        headings: keys.iter().map(|(_, heading)| harmless(heading)).collect(),
        rows: findings
            .cases
            .iter()
            .map(|case| PlacementRow {
                label: harmless(&case.case.label),
                probability: format_probability(case.case.probability),
                replications: case.replications,
                cells: cells(&case.measures),
                note: missing_interval_note(case.replications),
            })
            .collect(),
        total: PlacementRow {
            label: "All replications".to_owned(),
            probability: format_probability(covered_probability.min(1.0)),
            replications: findings.replications,
            cells: cells(&findings.total),
            note: missing_interval_note(findings.replications),
        },
        uncovered_probability: (covered_probability < 0.999).then(|| format_probability(1.0 - covered_probability)),
        metrics: findings.total.iter().map(|estimate| metric_row(results, estimate)).collect(),
    }
}

fn format_metric_cell(estimates: &[Estimate], name: &str) -> String {
    summary::find_estimate(estimates, name).map_or_else(|| MISSING_VALUE.to_owned(), show_estimate)
}

fn metric_row(results: &RunResults, total: &Estimate) -> MetricRow {
    let cases = &results.findings.cases;
    let has_several_cases = cases.len() > 1;
    MetricRow {
        name: harmless(&total.name),
        definition: harmless(&total.definition),
        better: match total.better {
            Better::Up => "higher is better",
            Better::Down => "lower is better",
            Better::Neither => "",
        },
        cells: cases
            .iter()
            .filter(|_| has_several_cases)
            .map(|case| format_metric_cell(&case.measures, &total.name))
            .collect(),
        total: show_estimate(total),
        range: match total.range {
            Some([low, high]) if total.n > 1 => format!("{} to {}", show(total.unit, low), show(total.unit, high)),
            _ => String::new(),
        },
        n: total.n,
    }
}
