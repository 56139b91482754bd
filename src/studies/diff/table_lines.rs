//! One line of the diff's result table: one metric in one incident, before and after the change.

use super::classification::{MetricFinding, ObjectiveStatus};
use super::delta_debugging::ResponsibleChanges;
use super::impairment::Impairment;
use super::metric::{Metric, ValueSource};
use super::runs::{ReplicationLosses, RunsByZone};
use super::statistics::{FalsePositiveRates, MIN_RUNS_FOR_INTERVAL, PairedLosses};
use reports::{Cell, Difference, judge_all, show_value};
use sim_study::VerdictStatus;

/// One line of the result table: the values of one metric in one incident, before and after the change.
#[derive(Clone, Debug)]
pub(super) struct TableLine {
    /// The display name of the metric.
    pub metric_name: String,
    pub cells: [Cell; 2],
    pub finding: MetricFinding,
    /// The descriptions of the changes that cause the difference. Each entry is enough to cause it alone.
    pub responsible_changes: Vec<String>,
    /// The changes behind each entry of `responsible_changes`, if subsets of the changes were tested.
    pub causes: Vec<ResponsibleChanges>,
    /// The name by which the user accepts the regression. `None` if the line is not a regression.
    pub regression_name: Option<String>,
    /// The diagnosed problem in the runs after the change.
    pub diagnosis: Option<String>,
    /// Whether the line is hidden in the terminal, and appears only in the output files and the HTML report.
    pub is_hidden_in_terminal: bool,
}

/// A compared metric: its definition, its paired values from the runs, and its line in the result table.
pub(super) struct ComparedMetric {
    pub metric: Metric,
    pub pairs: PairedLosses,
    pub line: TableLine,
}

impl TableLine {
    pub fn new(heading: impl Into<String>, cells: [Cell; 2], finding: MetricFinding) -> TableLine {
        TableLine {
            metric_name: heading.into(),
            cells,
            finding,
            responsible_changes: Vec::new(),
            causes: Vec::new(),
            regression_name: None,
            diagnosis: None,
            is_hidden_in_terminal: false,
        }
    }

    /// Returns whether the metric's objective is missed both before and after the change.
    pub fn is_missed_before_and_after(&self) -> bool {
        self.cells.iter().all(|cell| cell.outcome == Some(VerdictStatus::Missed))
    }
}

impl ComparedMetric {
    pub fn of(metric: Metric, sides: &[RunsByZone; 2], threshold: f64, errors: FalsePositiveRates) -> ComparedMetric {
        let losses = sides.each_ref().map(|side| side.losses(&metric, usize::MAX));
        let pairs = losses[0].paired_with(&losses[1]);
        let mut cells = losses.each_ref().map(|losses| mean_cell(&metric, losses));
        let statuses = [0, 1].map(|side| ObjectiveStatus::of(&metric, losses[side].mean, cells[side].outcome));
        let has_value_on_one_side = cells[0].value.is_some() != cells[1].value.is_some();
        let finding = match pairs.0.is_empty() {
            false => MetricFinding::classify(&metric, &pairs, statuses, threshold, errors),
            true if has_value_on_one_side && metric.objective.is_some() => MetricFinding::Inconclusive,
            true => MetricFinding::Same,
        };
        if finding != MetricFinding::Same {
            cells.iter_mut().zip(&losses).for_each(|(cell, losses)| show_tested_value(cell, &metric, losses));
        }
        if let [Some(before), Some(after)] = cells.each_ref().map(|cell| cell.value) {
            cells[1].difference = describe_difference(&metric, after - before, &pairs, finding, errors);
        }
        ComparedMetric { line: TableLine::new(metric.display_name(), cells, finding), metric, pairs }
    }

    /// Returns the absolute difference between the means before and after the change, divided by
    /// [`Metric::reference_loss`]. An incident's result lines are sorted by this value.
    pub fn relative_difference(&self) -> f64 {
        let [before, after] = self.pairs.means();
        (after - before).abs() / self.metric.reference_loss(before.min(after))
    }
}

/// Returns the table cell for a metric's mean, either before or after the change, with the verdict on its objective.
pub(super) fn mean_cell(metric: &Metric, losses: &ReplicationLosses<'_>) -> Cell {
    let Some(loss) = losses.mean else { return Cell::words("no value") };
    if matches!(metric.value_source, ValueSource::PerWorkload(Impairment::BlocksDrains, _)) {
        return Cell::words(if loss > 0.0 { "yes" } else { "no" });
    }
    let findings = &losses.worst_zone.findings;
    let judgement = judge_all(metric.objective.as_slice(), findings).pop();
    let judged = judgement.map(|judgement| Cell::judged(findings, &judgement)).unwrap_or_default();
    let (is_raw_value, is_unfinished) = (metric.value_source == ValueSource::MetricValue, losses.has_unfinished_run());
    let value = metric.convert_to_or_from_loss(loss);
    let text = format_value(metric, value, is_unfinished);
    Cell {
        measure: Some(metric.name.clone()).filter(|name| !name.is_empty()),
        interval: judged.interval.filter(|_| is_raw_value),
        error: judged.error.filter(|_| is_raw_value),
        is_unfinished,
        wanted: judged.wanted,
        outcome: judged.outcome,
        ..Cell::figure(metric.unit, value, text)
    }
}

/// Makes `cell` show the value that the regression test uses. That value takes the worst zone of each replication,
/// instead of the zone that is worst on average. The cell keeps its verdict only if the verdict is MISSED or the new
/// value meets the objective.
fn show_tested_value(cell: &mut Cell, metric: &Metric, losses: &ReplicationLosses<'_>) {
    let is_other = |tested: &f64| losses.mean.is_some_and(|shown| (tested - shown).abs() > f64::EPSILON);
    let Some((loss, allowed)) = losses.tested_mean().filter(is_other).zip(metric.allowed_loss()) else { return };
    let value = metric.convert_to_or_from_loss(loss);
    cell.text = format_value(metric, value, cell.is_unfinished);
    (cell.value, cell.interval, cell.error) = (Some(value), None, None);
    cell.outcome = cell.outcome.filter(|outcome| *outcome == VerdictStatus::Missed || loss <= allowed);
}

fn format_value(metric: &Metric, value: f64, is_unfinished: bool) -> String {
    format!("{}{}", if is_unfinished { "> " } else { "" }, show_value(metric.unit, value))
}

/// Describes `value`, which is the metric after the change minus the metric before it. Returns `None` for
/// [`MetricFinding::Same`]. The text includes the confidence interval only for [`MetricFinding::Inconclusive`].
fn describe_difference(
    metric: &Metric,
    value: f64,
    pairs: &PairedLosses,
    finding: MetricFinding,
    errors: FalsePositiveRates,
) -> Option<Difference> {
    if finding == MetricFinding::Same {
        return None;
    }
    let show = |amount| show_value(metric.unit, amount);
    let half = pairs.confidence_half_width(errors.significance_test).filter(|_| pairs.0.len() >= MIN_RUNS_FOR_INTERVAL);
    let is_significant = finding != MetricFinding::Inconclusive;
    let interval_text = half.filter(|_| !is_significant).map_or_else(String::new, |half| format!(" ±{}", show(half)));
    Some(Difference {
        text: format!("{}{}{interval_text}", if value < 0.0 { "−" } else { "+" }, show(value.abs())),
        value,
        interval: half.map(|half| [value - half, value + half]),
        is_significant,
    })
}
