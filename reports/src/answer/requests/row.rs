//! One row of the opening table. A cell holds one figure, and all cells describe the same runs.

use super::Requests;
use crate::diagnosis::Report;
use crate::diagnosis::blast_radius::{BlastRadius, ServiceFigures, format_outage_duration};
use crate::results::numbers::{MISSING_VALUE, format_chance, is_not_served, show};
use crate::results::{Cell, Column, Detail, Row};
use sim_eks::measures::requests::RequestMetric::{self, *};
use sim_eks::measures::requests::Requester;
use sim_eks::record::{LimitStatus, RunPhase};
use sim_study::{Findings, Unit};

/// The metric, the JSON name and the heading of each column. A run has either the columns of the phases or the two before.
pub(super) const COLUMNS: [(RequestMetric, &str, &str); 9] = [
    (Served, "served", "served"),
    (TimeLost, "time_lost", "lost"),
    (TimeDown, "time_down", "down"),
    (TimeSlow, "time_slow", "slow"),
    (Latency(50, None), "p50", "p50"),
    (Latency(99, None), "p99", "p99"),
    (Latency(99, Some(RunPhase::Before)), "p99_before", "p99 before"),
    (Latency(99, Some(RunPhase::During)), "p99_during", "during"),
    (Latency(99, Some(RunPhase::After)), "p99_after", "after"),
];

/// What an answer's table has in place of a percentile that falls among the failed requests, and its explanation.
pub(crate) const NO_PERCENTILE: &str = "n/a";
pub(crate) const NO_PERCENTILE_NOTE: &str = "A p99 is n/a if over 1 % of requests fail.";

#[derive(Clone, Default)]
pub(super) struct RequestRow {
    pub name: String,
    /// The figure of each of [`COLUMNS`]: as JSON and CSV have it, and as text for the screen.
    pub cells: [Option<(Cell, String)>; 9],
    /// The share of the runs that the texts describe.
    pub share_of_runs: f64,
    pub assumes_latency: bool,
    pub has_guessed_calls: bool,
    /// The latencies whose texts give the share of failed requests instead.
    pub lacking_percentiles: Vec<RequestMetric>,
}

impl RequestRow {
    pub fn of_client(requests: Requests<'_>) -> RequestRow {
        let share = requests.share_of_runs();
        let served = requests.value(Served).map(|it| (1.0 - (1.0 - it) / share).max(0.0));
        let [during, after] =
            [ServedDuring, ServedAfter].map(|it| Some((1.0 - (1.0 - requests.value(it)?) / share).max(0.0)));
        let mut lacking_percentiles = Vec::new();
        let cells = COLUMNS.map(|(metric, ..)| {
            let estimate = requests.estimate(metric)?;
            let text = match (metric, estimate.mean) {
                (Latency(..), _) => {
                    return latency_cell(requests, metric, [served, during, after], "", &mut lacking_percentiles);
                }
                (_, None) => MISSING_VALUE.to_owned(),
                (Served, _) => show(Unit::Share, served?),
                (_, Some(seconds)) => format_time(seconds / share, estimate.unfinished > 0),
            };
            Some((Cell::measured(requests.findings, &estimate.name), text))
        });
        RequestRow { name: requests.name(), cells, share_of_runs: share, lacking_percentiles, ..RequestRow::default() }
    }

    pub fn of_service(service: &ServiceFigures, findings: &Findings) -> RequestRow {
        let requests = Requests { requester: Requester::Service(&service.metric_name), findings };
        let (served, mark) = (
            [service.served, service.served_during, service.served_after],
            if service.assumes_latency { "~" } else { "" },
        );
        let mut lacking_percentiles = Vec::new();
        let cells = COLUMNS.map(|(metric, ..)| {
            let time =
                |seconds, is_unfinished| Cell::figure(Unit::Seconds, seconds, format_time(seconds, is_unfinished));
            let cell = match metric {
                Served => Cell::figure(Unit::Share, service.served?, show(Unit::Share, service.served?)),
                TimeLost => time(service.time_lost_s?, service.is_losing_at_end),
                TimeDown => time(service.time_down_s, service.is_down_at_end),
                TimeSlow => time(service.time_slow_s?, service.is_slow_at_end),
                _ => {
                    return latency_cell(requests, metric, served, mark, &mut lacking_percentiles)
                        .filter(|_| !service.is_dependency);
                }
            };
            Some((cell.clone(), cell.text))
        });
        RequestRow {
            name: if service.is_dependency { format!("dependency {}", service.name) } else { service.name.clone() },
            cells,
            share_of_runs: service.share_of_placements,
            assumes_latency: service.assumes_latency,
            has_guessed_calls: service.has_guessed_harm(),
            lacking_percentiles,
        }
    }

    /// Returns the text of a column. It is empty if the row has no such figure.
    pub fn text(&self, metric: RequestMetric) -> &str {
        self.cell(metric).map_or("", |(_, text)| text)
    }

    /// Like [`RequestRow::text`], but a column of latencies never holds a share of failed requests.
    pub fn answer_text(&self, metric: RequestMetric) -> &str {
        if self.lacking_percentiles.contains(&metric) { NO_PERCENTILE } else { self.text(metric) }
    }

    /// Returns the number in a column.
    pub fn value(&self, metric: RequestMetric) -> Option<f64> {
        self.cell(metric)?.0.value
    }

    fn cell(&self, metric: RequestMetric) -> Option<&(Cell, String)> {
        self.cells[COLUMNS.iter().position(|(it, ..)| *it == metric)?].as_ref()
    }

    /// Returns the time that a service loses in an average run, in seconds.
    pub fn expected_loss_s(&self) -> f64 {
        self.cell(TimeLost).and_then(|(cell, _)| cell.value).unwrap_or(0.0) * self.share_of_runs
    }

    /// Returns a figure for use outside its row. The time lost carries the row's marks.
    pub fn standalone_cell(&self, metric: RequestMetric) -> Cell {
        let Some((cell, _)) = self.cell(metric) else { return Cell::words(MISSING_VALUE) };
        let mut text = self.answer_text(metric).to_owned();
        if metric == TimeLost && self.has_guessed_calls {
            text += "*";
        }
        if metric == TimeLost && self.share_of_runs < 1.0 {
            text += &format!(" ({})", format_chance(self.share_of_runs));
        }
        // With a unit, the parentheses would pass for an interval.
        Cell { value: cell.value, ..Cell::words(text) }
    }

    /// Returns the row as a sentence of the detailed account.
    pub fn sentence(&self, whose: &str) -> Option<String> {
        self.cells[0].as_ref()?.0.value?;
        let mut text = format!("{} {whose}succeed", self.text(Served));
        let times = Vec::from_iter(
            COLUMNS.iter().zip(&self.cells).take(4).skip(1).filter_map(|(it, cell)| Some((it.2, cell.as_ref()?))),
        );
        if times.iter().any(|(_, (cell, _))| cell.value > Some(0.0)) {
            text += &format!(
                "; {}",
                Vec::from_iter(times.iter().map(|(name, (_, time))| format!("{name} {time}"))).join(", ")
            );
        }
        text += &match RunPhase::ALL.map(|phase| self.text(Latency(99, Some(phase)))) {
            ["", ..] => format!("; p99 latency {}", self.text(Latency(99, None))),
            [before, during, _] => format!("; p99 latency {before} before, {during} during"),
        };
        if self.share_of_runs < 1.0 {
            text += &format!(" (in {} of runs)", format_chance(self.share_of_runs));
        }
        Some(text + if self.has_guessed_calls { ", with guessed calls" } else { "" })
    }
}

fn format_time(seconds: f64, is_unfinished: bool) -> String {
    format_outage_duration(if seconds > 0.0 { seconds.round().max(1.0) } else { 0.0 }, is_unfinished)
}

/// Formats a time lost, down or slow for a sentence, with the figure that the table has.
pub(crate) fn format_harm_time(seconds: f64, is_unfinished: bool) -> String {
    format!("{}{}", if is_unfinished { "more than " } else { "" }, format_time(seconds, false))
}

/// Formats a percentile. If it falls among the unserved requests, their share takes its place, and it is added to
/// `lacking_percentiles`. The shares served are those of the whole run, during the incident and after it.
fn latency_cell(
    requests: Requests<'_>,
    metric: RequestMetric,
    [whole, during, after]: [Option<f64>; 3],
    mark: &str,
    lacking_percentiles: &mut Vec<RequestMetric>,
) -> Option<(Cell, String)> {
    let Latency(percentile, phase) = metric else { return None };
    let has_phases = RunPhase::ALL.into_iter().any(|phase| requests.value(Latency(99, Some(phase))).is_some());
    let estimate = requests.estimate(metric).filter(|_| has_phases == phase.is_some())?;
    let served = match phase {
        None => whole,
        Some(RunPhase::During) => during,
        Some(RunPhase::After) => after,
        _ => None,
    };
    let text = match (estimate.mean, served) {
        (None, _) => MISSING_VALUE.to_owned(),
        (Some(seconds), Some(served)) if is_not_served(seconds) || 100.0 * served < f64::from(percentile) => {
            lacking_percentiles.push(metric);
            format!("{:.0} % fail", (100.0 * (1.0 - served)).max(1.0))
        }
        (Some(seconds), _) if is_not_served(seconds) => {
            lacking_percentiles.push(metric);
            format!("> {} % fail", 100 - percentile)
        }
        (Some(seconds), _) => format!("{mark}{}", show(Unit::Seconds, seconds)),
    };
    let mut cell = Cell::measured(requests.findings, &estimate.name);
    if estimate.mean.is_some_and(is_not_served) {
        cell.text.clone_from(&text);
    }
    Some((cell, text))
}

/// Returns the figures of the services. An old record has only their downtime.
pub(crate) fn services_of(radius: &BlastRadius) -> Vec<ServiceFigures> {
    if !radius.users.is_empty() {
        return radius.users.clone();
    }
    let old = |name: &String, time_down_s, is_down_at_end, share_of_placements| ServiceFigures {
        name: name.clone(),
        time_down_s,
        is_down_at_end,
        share_of_placements,
        ..ServiceFigures::default()
    };
    let Some(limits) = &radius.limits else {
        let down = radius.down.iter().chain(&radius.dependencies);
        return down.map(|it| old(&it.name, it.downtime_s, it.is_unfinished, it.chance())).collect();
    };
    let figures = limits.services.iter().map(|it| ServiceFigures {
        is_over_limit: it.status == LimitStatus::Over,
        ..old(&it.name, it.downtime_s, it.is_unfinished, it.chance())
    });
    figures.collect()
}

/// Returns a table for JSON and CSV. Each of `rows` has its name and settings, and its figures unless it has none.
pub(super) fn detail(heading: &str, rows: Vec<(Row, Option<&RequestRow>)>) -> Detail {
    let mut shown = Vec::from_iter(
        (0..COLUMNS.len()).filter(|at| rows.iter().any(|it| it.1.is_some_and(|it| it.cells[*at].is_some()))),
    );
    // Scripts may read the other columns by position.
    let lost = Vec::from_iter(shown.extract_if(.., |at| COLUMNS[*at].0 == TimeLost));
    shown.extend(lost);
    let rows = rows.into_iter().map(|(row, figures)| {
        let cell = |at: &usize| {
            figures.and_then(|it| it.cells[*at].clone()).map_or_else(|| Cell::words(MISSING_VALUE), |it| it.0)
        };
        Row { cells: shown.iter().map(cell).collect(), ..row }
    });
    let columns = shown.iter().map(|at| Column::new(COLUMNS[*at].1, COLUMNS[*at].2)).collect();
    Detail { heading: heading.to_owned(), columns, rows: rows.collect() }
}

/// Returns the rows of a run's services for JSON and CSV.
pub(crate) fn service_table(report: &Report) -> Option<Detail> {
    let services = &report.blast_radius.users;
    let all = Vec::from_iter(services.iter().map(|it| RequestRow::of_service(it, &report.findings)));
    let rows = services
        .iter()
        .zip(&all)
        .map(|(service, it)| (Row { name: it.name.clone(), is_minor: !service.is_public, ..Row::default() }, Some(it)));
    let mut table = detail("users of", rows.collect());
    table.columns.push(Column::new("chance", "chance"));
    for (row, it) in table.rows.iter_mut().zip(&all) {
        row.cells.push(Cell::figure(Unit::Share, it.share_of_runs, format_chance(it.share_of_runs)));
    }
    (!all.is_empty()).then_some(table)
}
