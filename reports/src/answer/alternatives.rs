//! Tables that compare alternative configurations. Each row has one alternative's verdict, its value for each
//! objective, its monthly cost, and the cause of its verdict.

mod choice;
mod comparison;
mod cost_charts;
pub(crate) mod grid;
mod side_by_side;
pub mod sweep_table;

pub(crate) use choice::SAME_HARM_FACTOR;
pub use choice::{Choice, Contender, SAME_PRICE_FACTOR, gain_for_users, is_clearly_worse};
pub(crate) use comparison::OTHER_METRICS_NOTE;
pub use comparison::{UNCHANGED, pairs};
pub use cost_charts::{by_interest, frontiers};

use crate::diagnosis::judge::Judged;
use crate::diagnosis::variants::survivor_bias;
use crate::diagnosis::verdict::limits::is_limit;
use crate::diagnosis::{Diagnosis, Report, Verdict};
use crate::results::numbers::{MISSING_VALUE, format_chance};
use crate::results::{Cell, Column, Difference, Row, RunResults, StudyResult, VariantFindings, summary};
use sim_eks::Plan;
use sim_study::{Estimate, Findings, Objective, VerdictStatus};

const MONTHLY_COST_METRIC: &str = "cost.month.total";
/// The most metrics that a comparison shows besides its usual figures and its objectives.
pub(crate) const COMPARED_METRICS_MAX: usize = 2;

impl Report {
    /// Returns a table of alternatives. The first row is the unmodified scenario, and the other rows are its variants.
    /// `order` lists the indices of the variants to show.
    pub fn choices(&self, order: &[usize]) -> StudyResult {
        let order = Vec::from_iter(order.iter().copied().filter(|index| *index < self.variants.len()));
        self.table_of_choices(&order, &self.judged_rows(&order, false))
    }

    fn table_of_choices(&self, order: &[usize], judged: &[Judged]) -> StudyResult {
        let RunResults { plan, findings, .. } = &self.document;
        let why = self.diagnosis_of_verdict().and_then(|diagnosis| diagnosis.summary());
        let mut rows =
            vec![judged[0].row(Row { name: plan.base.clone(), why, ..verdict_row(&plan.objectives, findings) })];
        for (variant, judged) in order.iter().map(|index| &self.variants[*index]).zip(&judged[1..]) {
            // The columns have only the objectives that all rows share.
            let row = row_with_differences(&plan.objectives, findings, &variant.findings, &variant.differences);
            rows.push(judged.row(Row { name: variant.name.clone(), why: variant.why.clone(), ..row }));
        }
        let counts = order.iter().map(|index| self.variants[*index].findings.replications);
        let (least, most) =
            counts.fold((findings.replications, findings.replications), |(a, b), it| (a.min(it), b.max(it)));
        let range = if least < most { format!("{least} to ") } else { String::new() };
        let runs = range + &summary::count_with_noun(u64::from(most), "replication");
        let note = format!(
            "Each row has {runs}, with the same random numbers. Parentheses show the difference from the first row. \
             The monthly cost is for the cluster before any fault."
        );
        StudyResult {
            program: self.program.clone(),
            title: plan.title.clone(),
            heading: plan.title.clone(),
            command: self.command.clone(),
            seed: self.seed,
            columns: columns(&plan.objectives, &[]),
            pictures: frontiers(&plan.objectives, &rows),
            rows,
            notes: vec![note],
            ..StudyResult::default()
        }
    }
}

/// Returns an unnamed table row for a plan. The row has a cell for each objective, one for the monthly cost, and one
/// for each entry of `metrics`. The row also names the cause of the verdict.
pub fn diagnosed_row(plan: &Plan, findings: &Findings, diagnoses: &[Diagnosis], metrics: &[String]) -> Row {
    let mut row = verdict_row(&plan.objectives, findings);
    row.cells.extend(metrics.iter().map(|metric| Cell::measured(findings, metric)));
    Row { why: Diagnosis::of_verdict(diagnoses, plan, findings).and_then(Diagnosis::summary), ..row }
}

/// Returns a table cell for each metric that appears in the run summary of `plan`.
pub fn summary_cells(plan: &Plan, findings: &Findings) -> Vec<Cell> {
    let shown = findings
        .total
        .iter()
        .filter(|estimate| crate::diagnosis::variants::is_shown_in_comparison(plan, &estimate.name))
        .filter(|estimate| !crate::diagnosis::variants::is_superseded(&estimate.name, findings));
    shown.map(|estimate| Cell::measured(findings, &estimate.name)).collect()
}

/// Returns the columns of a table of alternatives: one for each objective, one for the monthly cost, and one for each
/// metric in `metrics`. They match the cells of [`diagnosed_row`].
pub fn columns(objectives: &[Objective], metrics: &[String]) -> Vec<Column> {
    let objectives = objectives.iter().map(|it| Column::new(&it.measure, name_and_target(it).join(" ")));
    let metrics = metrics.iter().map(|measure| Column::of_measure(measure));
    objectives.chain([Column::new("usd_a_month", "monthly cost")]).chain(metrics).collect()
}

/// Returns the name and the target of an objective. The value of one that stands for a limit is the share of runs
/// that miss it.
pub fn name_and_target(objective: &Objective) -> [String; 2] {
    let heading = Column::of_measure(&objective.measure).heading;
    match objective.share_of_runs.filter(|_| is_limit(objective) && objective.threshold == 0.0) {
        Some(share) => [format!("runs with {heading}"), format!("<= {}", format_chance(1.0 - share))],
        None => [heading, objective.text.clone()],
    }
}

/// The name of the row that has today's architecture at the size that it needs.
pub const RESIZED: &str = "resized";
/// What an answer calls that row.
pub const RESIZED_LABEL: &str = "today, resized";

/// Returns the heading of an objective's column in an answer, without its target.
pub fn short_heading(objective: &Objective) -> String {
    match objective.measure.as_str() {
        sim_eks::record::SERVICES_OVER_LIMIT if is_limit(objective) => "chance of a long outage".to_owned(),
        _ => name_and_target(objective).into_iter().next().unwrap_or_default(),
    }
}

/// Names the first target that a row misses: `the target for recovery time`.
pub fn name_missed_target(row: &Row) -> String {
    let missed = row.cells.iter().filter(|cell| cell.outcome == Some(VerdictStatus::Missed));
    // A row's cause is that of the limits, if it misses them.
    match missed.filter_map(|cell| cell.measure.as_deref()).min_by_key(|it| *it != sim_eks::record::SERVICES_OVER_LIMIT)
    {
        Some(sim_eks::record::SERVICES_OVER_LIMIT) => "a service's limit on downtime".to_owned(),
        Some(metric) => format!("the target for \"{}\"", Column::of_measure(metric).heading),
        None => "a target".to_owned(),
    }
}

/// Returns the monthly cost of the cluster before any fault, in US dollars.
pub fn month(findings: &Findings) -> Option<f64> {
    summary::find_estimate(&findings.total, MONTHLY_COST_METRIC)?.mean
}

/// Returns a table cell with the monthly cost of the cluster before any fault.
pub fn price(findings: &Findings) -> Cell {
    let cell = |usd| Cell { text: Cell::usd(usd).text, ..Cell::measured(findings, MONTHLY_COST_METRIC) };
    month(findings).map_or_else(|| Cell::words(MISSING_VALUE), cell)
}

/// Returns one table cell per configuration for `metric`. The unmodified scenario comes first. The cell of each variant
/// also shows the difference from the first cell.
pub(crate) fn metric_comparison_cells<'v>(
    results: &RunResults,
    variants: impl Iterator<Item = &'v VariantFindings>,
    metric: &str,
) -> Vec<Cell> {
    let others = variants.map(|variant| Cell {
        difference: metric_difference(metric, &results.findings, &variant.findings, &variant.differences),
        ..Cell::measured(&variant.findings, metric)
    });
    std::iter::once(Cell::measured(&results.findings, metric)).chain(others).collect()
}

/// Returns the difference in a metric between `other` and `base`. The result is flagged if survivor bias may explain
/// the difference. For example, a latency covers only successful requests, so the latency can fall when slow requests
/// fail.
fn metric_difference(metric: &str, base: &Findings, other: &Findings, differences: &[Estimate]) -> Option<Difference> {
    let mut difference = Difference::of(summary::find_estimate(differences, metric)?)?;
    if difference.is_significant && survivor_bias::is_biased(metric, base, other) {
        difference.add_survivor_bias_remark();
    }
    Some(difference)
}

/// Returns an unnamed row with the overall verdict, a cell for each objective, and the monthly cost.
fn verdict_row(objectives: &[Objective], findings: &Findings) -> Row {
    let verdict = Verdict::evaluate(objectives, findings);
    let cells = verdict.objectives.iter().map(|judgement| Cell::judged(findings, judgement));
    Row { outcome: verdict.outcome(), cells: cells.chain([price(findings)]).collect(), ..Row::default() }
}

/// Returns the row for `other`, with each value's difference from `base`.
fn row_with_differences(objectives: &[Objective], base: &Findings, other: &Findings, differences: &[Estimate]) -> Row {
    let mut row = verdict_row(objectives, other);
    let objective_differences = objectives
        .iter()
        .map(|objective| metric_difference(base.pooled_or_same(&objective.measure), base, other, differences));
    let price_difference = month(other).zip(month(base)).map(|(other, base)| Difference::usd(other - base));
    for (cell, difference) in row.cells.iter_mut().zip(objective_differences.chain([price_difference])) {
        cell.difference = difference;
    }
    for (cell, first) in row.cells.iter_mut().zip(verdict_row(objectives, base).cells) {
        let verdicts = [cell.outcome, first.outcome];
        if verdicts.contains(&Some(VerdictStatus::Met))
            && verdicts.contains(&Some(VerdictStatus::Missed))
            && let Some(difference) = cell.difference.as_mut().filter(|it| !it.is_significant)
        {
            "by an uncertain amount".clone_into(&mut difference.text);
        }
    }
    row
}
