//! Sorts the time series of a rates file, detects gaps in them, and sums them.

use super::units::Unit;
use crate::text::problem::truncated_input;
use crate::text::source::table::{FileNote, Table};
use sim_eks::objects::DiagnosticKind;
use sim_eks::plan::traffic::Demand;
use sim_eks::quantity::show_duration;
use sim_kernel::{CompactSort, SimDuration};

/// An interval between two rows is a gap if it is longer than the median interval times this factor.
const GAP_THRESHOLD_FACTOR: f64 = 2.5;
/// The maximum number of values that [`sum`] may interpolate. Each series is interpolated at the timestamps of all
/// other series.
const INTERPOLATIONS_MAX: usize = 50_000_000;

#[derive(Clone, Copy)]
pub(super) struct Point {
    pub at_s: f64,
    pub rate: f64,
    pub line: usize,
}

pub(super) struct Series {
    pub name: String,
    /// The index of the column that holds the values of this series.
    pub column: usize,
    pub unit: Unit,
    /// Whether any nonzero value lacks a unit suffix such as `req/s`. Such values are read in `unit`.
    pub has_values_without_unit: bool,
    has_values_with_unit: bool,
    pub points: Vec<Point>,
}

/// The line number and the error message for an invalid time.
type TimeError = (usize, String);

impl Series {
    /// Creates an empty series. `label` is the series name if the file's rows have labels. It is empty otherwise.
    pub fn new(table: &Table<'_>, (column, unit): (usize, Unit), label: &str) -> Series {
        let name = if label.is_empty() { table.column_display_name(column) } else { truncated_input(label) };
        let unit = if unit == Unit::Unknown { Unit::from_name(label) } else { unit };
        Series { name, column, unit, has_values_without_unit: false, has_values_with_unit: false, points: Vec::new() }
    }

    /// Converts a cell's `amount` to requests per second. `per_s` is the period of the cell's own unit in seconds, if
    /// it has a unit. Counts ([`Unit::CountPerPeriod`] and [`Unit::Counter`]) are returned unchanged. Returns `None` if
    /// the value is out of range.
    pub fn convert_to_rate(&mut self, amount: f64, per_s: Option<f64>) -> Option<f64> {
        self.has_values_with_unit |= per_s.is_some();
        self.has_values_without_unit |= per_s.is_none() && amount != 0.0;
        let rate = match (per_s, self.unit) {
            (_, Unit::CountPerPeriod) if self.has_values_with_unit && self.has_values_without_unit => return None,
            (Some(seconds), _) | (None, Unit::PerSeconds(seconds)) => amount / seconds,
            (None, Unit::Unknown) => amount,
            (None, Unit::CountPerPeriod | Unit::Counter) => return Some(amount).filter(|amount| amount.is_finite()),
        };
        (rate <= Demand::RATE_MAX).then_some(rate)
    }

    /// Returns the seconds from the first point to the last.
    pub fn duration_s(&self) -> f64 {
        self.points.first().zip(self.points.last()).map_or(0.0, |(first, last)| last.at_s - first.at_s)
    }

    /// Returns the nonzero intervals between consecutive points, in seconds.
    pub fn intervals_s(&self) -> impl Iterator<Item = f64> {
        self.points.windows(2).map(|pair| pair[1].at_s - pair[0].at_s).filter(|interval| *interval > 0.0)
    }

    /// Returns whether the rows look like one time series: they are in time order and repeat no time. A pair of rows
    /// with the same time is allowed if it describes a step change in the rate.
    pub fn has_valid_timestamps(&self, run_s: f64) -> bool {
        let mut copy = Series { name: String::new(), points: self.points.clone(), ..*self };
        copy.sort(run_s).is_ok() && copy.check_repeated_times(true, run_s) == Ok(None)
    }

    /// Makes times without a date continue past midnight, by adding a day wherever the time jumps back by more than 12
    /// hours. Returns the first line after midnight. Changes nothing and returns `None` if the adjusted times would not
    /// be ascending.
    pub fn add_days_after_midnight(&mut self) -> Option<usize> {
        const DAY_S: f64 = 86_400.0;
        let (mut points, mut first) = (self.points.clone(), None);
        let mut days_s = 0.0;
        for (point, pair) in points.iter_mut().skip(1).zip(self.points.windows(2)) {
            if pair[0].at_s - pair[1].at_s > DAY_S / 2.0 {
                days_s += DAY_S;
                first.get_or_insert(point.line);
            }
            point.at_s += days_s;
        }
        first.filter(|_| points.is_sorted_by(|a, b| a.at_s <= b.at_s)).inspect(|_| self.points = points)
    }

    /// Sorts the points oldest first. Returns an error if the times are neither ascending nor descending, because the
    /// file then probably has two series or a typo.
    pub fn sort(&mut self, run_s: f64) -> Result<(), TimeError> {
        let first_change = self.points.windows(2).find(|pair| pair[0].at_s != pair[1].at_s);
        let is_descending = first_change.is_some_and(|pair| pair[1].at_s < pair[0].at_s);
        let is_wrong = |pair: &[Point]| pair[0].at_s != pair[1].at_s && (pair[1].at_s < pair[0].at_s) != is_descending;
        match self.points.windows(2).position(is_wrong) {
            None if is_descending => self.points.reverse(),
            None => {}
            Some(last) => {
                let is_after_run = |point: &Point| point.at_s - self.points[0].at_s > run_s;
                if is_descending || !self.points[last..].iter().all(is_after_run) {
                    let [order, found] = if is_descending { ["descending", "later"] } else { ["ascending", "earlier"] };
                    let problem = format!(
                        "expected times in {order} order, found one {found} than on line {}; sort the rows, use UTC, or name each series in a column called series",
                        self.points[last].line
                    );
                    return Err((self.points[last + 1].line, problem));
                }
                self.points.truncate(last + 1);
            }
        }
        Ok(())
    }

    /// Checks the rows that have the same time. If `allows_steps` is set, two such rows describe a step change in the
    /// rate. Three rows with one time are an error, and so is a file that repeats every time. Both indicate several
    /// series without labels.
    pub fn check_repeated_times(&self, allows_steps: bool, run_s: f64) -> Result<Option<FileNote>, TimeError> {
        let within = self.points.partition_point(|point| point.at_s - self.points[0].at_s <= run_s);
        let points = if allows_steps { &self.points[..within] } else { &self.points[..] };
        let times: Vec<&[Point]> = points.chunk_by(|a, b| a.at_s == b.at_s).collect();
        let max_repeats = if allows_steps && times.iter().any(|rows| rows.len() == 1) { 2 } else { 1 };
        if let Some(rows) = times.iter().find(|rows| rows.len() > max_repeats) {
            let problem = format!(
                "expected one row per time and series, found the time of line {} again; to sum several series, name them in a column called series",
                rows[0].line
            );
            return Err((rows[1].line, problem));
        }
        // A real step function has a constant rate between two steps. If the rate also changes between two steps, the
        // rows may be two interleaved series.
        let zigzag = times.windows(2).find(|pair| matches!(pair, [[_, from], [to, _]] if from.rate != to.rate));
        let suspicious = times.first().filter(|rows| rows.len() == 2).or(zigzag.map(|pair| &pair[0]));
        Ok(suspicious.map(|rows| {
            let (first, second) = (rows[0].line, rows[1].line);
            let text =
                format!("lines {first} and {second} have the same time and are read as a step, not as two series");
            (DiagnosticKind::Assumption, text)
        }))
    }

    /// Returns a warning about the first gap within the run.
    pub fn gap_warning(&self, run_s: f64) -> Option<FileNote> {
        let median_s = self.median_interval_s()?;
        let mut pairs = self.points.windows(2).take_while(|pair| pair[0].at_s - self.points[0].at_s < run_s);
        let pair = pairs.find(|pair| pair[1].at_s - pair[0].at_s > GAP_THRESHOLD_FACTOR * median_s)?;
        let (length, from, to) = (show_seconds(pair[1].at_s - pair[0].at_s), pair[0].line, pair[1].line);
        Some((
            DiagnosticKind::Approximation,
            format!("rates are interpolated over a gap of {length} between lines {from} and {to}"),
        ))
    }

    /// Returns the median time between consecutive points, in seconds.
    fn median_interval_s(&self) -> Option<f64> {
        let mut intervals: Vec<f64> = self.intervals_s().collect();
        let middle = intervals.len().checked_sub(1)? / 2;
        Some(*intervals.select_nth_unstable_by(middle, f64::total_cmp).1)
    }
}

/// Sums sorted series at every timestamp of any of them. Returns `None` if that needs too many interpolations.
///
/// A series contributes only between its own first and last point, because pods start and stop. However, if a series
/// starts within one sampling interval of the file's start, it is extended back to that start. The same applies at the
/// file's end. Otherwise the total would dip at both ends whenever the series are sampled at different times.
pub(super) fn sum(mut all: Vec<Series>) -> Option<Vec<Point>> {
    if all.len() == 1 {
        return all.pop().map(|only| only.points);
    }
    let mut total: Vec<Point> =
        all.iter().flat_map(|series| &series.points).map(|point| Point { rate: 0.0, ..*point }).collect();
    total.compact_sort_by(|a, b| a.at_s.total_cmp(&b.at_s));
    total.dedup_by(|a, b| a.at_s == b.at_s);
    let (start_s, end_s) = (total.first()?.at_s, total.last()?.at_s);
    let mut budget = INTERPOLATIONS_MAX;
    for series in &all {
        let (points, reach_s) = (&series.points, 0.99 * series.median_interval_s().unwrap_or(0.0));
        let (first_s, last_s) = (points.first()?.at_s, points.last()?.at_s);
        let from = if first_s - start_s < reach_s { 0 } else { total.partition_point(|sum| sum.at_s < first_s) };
        let to = if end_s - last_s < reach_s { total.len() } else { total.partition_point(|sum| sum.at_s <= last_s) };
        budget = budget.checked_sub(to - from)?;
        let mut next = 0;
        for sum in &mut total[from..to] {
            while next < points.len() && points[next].at_s <= sum.at_s {
                next += 1;
            }
            let before = points[next.saturating_sub(1)];
            sum.rate += match points.get(next).filter(|_| next > 0) {
                Some(after) => {
                    before.rate + (after.rate - before.rate) * (sum.at_s - before.at_s) / (after.at_s - before.at_s)
                }
                None => before.rate,
            };
        }
    }
    Some(total)
}

/// Formats seconds as a duration, rounded to milliseconds.
pub(super) fn show_seconds(seconds: f64) -> String {
    show_duration(SimDuration::from_millis((seconds * 1000.0).round() as u64))
}
