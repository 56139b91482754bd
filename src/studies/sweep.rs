//! The parameter sweep behind `ekssim sweep`. It varies one or more settings, and finds the values at which the verdict
//! changes.

mod charts;
mod verdict_changes;

use super::StudyDefinition;
use super::shared::Combination;
use super::shared::observer::Observer;
use crate::RunOptions;
use crate::runs::trial::{MultipleTestCorrection, Task};
use crate::runs::{PlannedRuns, Runner};
use reports::answer::alternatives::sweep_table::CHOSEN_ROW_KEY;
use reports::answer::requests::comparison::{RequestRows, with_sweep_tables};
use reports::diagnosis::judge::Judged;
use reports::{Cell, Column, Row, RunWarning, StudyResult};
use sim_eks::Model;
use sim_eks::spec::Spec;
use sim_kernel::SortedSet;
use sim_study::{Objective, StudyError};
use std::sync::Arc;

/// A study that varies one or more settings and runs a plan for each combination of their values. It reports the values
/// between which the verdict changes.
#[derive(Clone, Debug, PartialEq)]
pub struct Sweep {
    /// The title of the study.
    pub title: String,
    /// The combinations of values to run. The values of each swept setting must appear in sweep order, for example 3,
    /// 4, 5 for `nodes=3..5`.
    pub combinations: Vec<Combination>,
    /// The names of metrics to show in addition to the metrics that the objectives use.
    pub measures: Vec<String>,
}

/// One point of a sweep: the results for one combination of setting values.
struct SweepPoint {
    row: Row,
    /// The verdict apart from the reasons that all points have.
    verdict: Option<sim_study::VerdictStatus>,
    /// The values of the metrics that the summary of `ekssim run` would show for this point.
    summary_metrics: Vec<Cell>,
    warnings: Vec<RunWarning>,
    requests: RequestRows,
}

/// A series of points that differ only in the value of one setting.
struct Series<'p> {
    /// The values of the other swept settings, such as `network.nat=Single`; empty if there are none.
    fixed_settings: String,
    swept_setting: &'p str,
    /// The points of the series, each with its value of `swept_setting`.
    points: Vec<(&'p str, &'p SweepPoint)>,
}

/// The number of metrics to show if the scenario has no objectives and the user has requested no metrics.
const DEFAULT_METRIC_COUNT: usize = 3;

impl StudyDefinition for Sweep {
    fn work(&self, options: &RunOptions<'_>) -> PlannedRuns {
        PlannedRuns::of_independent_tasks(self.tasks(options))
    }

    fn answer(&self, options: &RunOptions<'_>, _: Observer<'_>) -> Result<StudyResult, StudyError> {
        let results = Runner::new(options)?.run_tasks(&self.tasks(options), |task, trial| {
            let point = SweepPoint {
                row: trial.table_row(&task.plan, &self.measures),
                verdict: None,
                summary_metrics: reports::summary_cells(&task.plan, &trial.findings),
                warnings: trial.warnings(),
                requests: RequestRows::of(&task.plan, &trial.findings, &trial.blast_radius),
            };
            (point, trial.judged())
        })?;
        let (mut points, judged): (Vec<SweepPoint>, Vec<Judged>) = results.into_iter().unzip();
        for (at, point) in points.iter_mut().enumerate() {
            point.row = self.combinations[at].label_row(std::mem::take(&mut point.row));
            point.verdict = judged[at].apart_from_shared_reasons(&judged);
        }
        let (mut columns, objectives) = self.columns_and_objectives();
        if columns.len() == 1 {
            columns.extend(add_most_changed_metrics(&mut points));
        }
        let all_series = group_into_series(&points, self.setting_with_most_values().0);
        let labeled_warnings = |point: &SweepPoint| -> Vec<RunWarning> {
            point.warnings.iter().map(|warning| warning.clone().in_configuration(&point.row.name)).collect()
        };
        let warnings: Vec<RunWarning> = points.iter().flat_map(labeled_warnings).collect();
        let (mut answer, study) = verdict_changes::answer(&all_series, &points, &columns, &judged);
        let mut result = StudyResult {
            title: self.title.clone(),
            heading: self.title.clone(),
            named: [("cliffs".to_owned(), verdict_changes::to_json(&all_series))].into(),
            pictures: charts::charts(&all_series, &columns, objectives),
            columns,
            rows: points.iter().map(|point| point.row.clone()).collect(),
            notes: vec![
                "Values are means with 95 % confidence intervals, and all rows use the same random numbers. A row \
                 stops running at its first missed objective."
                    .to_owned(),
            ],
            ..options.empty_result("sweep")
        };
        if self.models().any(|model| model.judges_every_zone()) {
            result.notes.push("Each row shows the results for its worst zone.".to_owned());
        }
        let cheapest = verdict_changes::cheapest_passing(&points);
        result.named.extend(cheapest.map(|(at, _)| (CHOSEN_ROW_KEY.to_owned(), at.into())));
        let requests: Vec<&RequestRows> = points.iter().map(|point| &point.requests).collect();
        answer.add_open_rows(&result.rows, &judged, &study);
        Ok(with_sweep_tables(result, answer, &requests, objectives)
            .with_reasons(&study, &warnings)
            .with_scope_of_rows(&judged)
            .with_input_warnings(&Vec::from_iter(self.models().map(|model| Spec::of(model)))))
    }
}

impl Sweep {
    fn models(&self) -> impl Iterator<Item = &Arc<Model>> {
        self.combinations.iter().map(|combination| &combination.model)
    }

    fn tasks(&self, options: &RunOptions<'_>) -> Vec<Task> {
        // Correct for multiple comparisons. The sweep looks for the one value at which the verdict changes, and a
        // binary search over n values would need only about log2(n) verdicts to find it. So the allowed error
        // probability is divided by that number, not by the number of combinations.
        let verdicts = (self.setting_with_most_values().1 + 1).next_power_of_two().ilog2().max(1);
        let multiplicity = MultipleTestCorrection {
            met_error_divisor: verdicts,
            missed_error_divisor: verdicts,
            node_independent_plan_count: verdicts,
        };
        self.models()
            .map(|model| Task { correction: multiplicity, ..Task::new(model, options).with_all_metrics() })
            .collect()
    }

    /// Returns the index of the swept setting that has the most values, and the number of those values. In a tie, the
    /// first setting wins. The sweep looks for verdict changes between adjacent values of this setting.
    fn setting_with_most_values(&self) -> (usize, usize) {
        let paths = self.combinations.first().map_or(0, |first| first.settings.len());
        let values = |path: usize| {
            self.combinations.iter().map(|combination| &combination.settings[path].1).collect::<SortedSet<_>>().len()
        };
        (0..paths).rev().map(|path| (path, values(path))).max_by_key(|(_, values)| *values).unwrap_or((0, 1))
    }

    /// Returns the columns of the result table, and the objectives that all combinations share. If the objectives
    /// differ between combinations, the returned list of objectives is empty and the column headings show no targets.
    fn columns_and_objectives(&self) -> (Vec<Column>, &[Objective]) {
        let objectives = self.combinations.first().map_or(&[][..], |first| &first.model.objectives);
        let mut columns = reports::columns(objectives, &self.measures);
        if self.combinations.iter().all(|item| item.model.objectives == objectives) {
            return (columns, objectives);
        }
        columns.splice(..objectives.len(), objectives.iter().map(|item| Column::of_measure(&item.measure)));
        (columns, &[])
    }
}

/// Finds the metrics that differ most between the first and the last point, and appends their values to each point's
/// row. Returns the added columns.
fn add_most_changed_metrics(points: &mut [SweepPoint]) -> Vec<Column> {
    let [first, .., last] = &*points else { return Vec::new() };
    let changes = verdict_changes::changed_metrics(&first.summary_metrics, &last.summary_metrics);
    let names: Vec<String> =
        changes.iter().filter_map(|(cell, _)| cell.measure.clone()).take(DEFAULT_METRIC_COUNT).collect();
    for SweepPoint { row, summary_metrics: metrics, .. } in points {
        let cell = |name| metrics.iter().find(|cell| cell.measure.as_ref() == Some(name)).cloned().unwrap_or_default();
        row.cells.extend(names.iter().map(cell));
    }
    names.iter().map(|name| Column::of_measure(name)).collect()
}

fn group_into_series(points: &[SweepPoint], axis: usize) -> Vec<Series<'_>> {
    let mut all_series: Vec<Series<'_>> = Vec::new();
    for point in points {
        let Some((path, value)) = point.row.settings.get(axis) else { continue };
        let others = point.row.settings.iter().filter(|(other, _)| other != path);
        let fixed_settings = others.map(|(path, value)| format!("{path}={value}")).collect::<Vec<_>>().join(" ");
        match all_series.iter_mut().find(|series| series.fixed_settings == fixed_settings) {
            Some(series) => series.points.push((value, point)),
            None => all_series.push(Series { fixed_settings, swept_setting: path, points: vec![(value, point)] }),
        }
    }
    all_series
}
