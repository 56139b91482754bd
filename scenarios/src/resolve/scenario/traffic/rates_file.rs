//! Reads request rates over time from a CSV file. The file may be written by hand, or exported from Grafana, CloudWatch
//! or a spreadsheet. The earliest row is the start of the simulation. If the file has several time series, their rates
//! are summed.

mod columns;
mod series;
#[cfg(test)]
mod tests;
mod units;

use crate::tables::fields::Errors;
use crate::text::problem::{InputError, InputErrors, expected_found_message};
use crate::text::source;
use crate::text::source::table::{
    ERRORS_MAX, FileNote, Row, Table, is_null, skipped_totals_warning, summarize_name_list,
};
use crate::text::typed_quantity::Rate;
use columns::Columns;
use series::{Point, Series};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::traffic::Demand;
use sim_eks::quantity::{counted, show_duration};
use sim_kernel::{SimDuration, SortedMap};
use std::path::Path;
use units::Unit;

const MAX_FILE_SIZE_MIB: u64 = 128;
/// The maximum number of rows within the simulated duration. The limit exists because the plan stores all these rows.
const ROWS_MAX: usize = 100_000;
/// The threshold for warning that the run misses the file's peak: a rate after the end of the run must exceed the
/// highest rate during the run by this factor.
const LATER_PEAK_WARNING_FACTOR: f64 = 1.1;

/// Reads the rates up to the end of the run, or all of them if `needs_all` holds for the time that the file covers.
/// Returns `None` after reporting an error.
pub(super) fn read(
    path: &Path,
    duration: SimDuration,
    needs_all: &dyn Fn(SimDuration) -> bool,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) -> Option<Vec<(SimDuration, f64)>> {
    let text = source::read(path, MAX_FILE_SIZE_MIB, "a CSV file with request rates")
        .map_err(|it| errors.add_in_file(path, it.line, "", it.why))
        .ok()?;
    let table = Table::open(path, &text, columns::is_known_column);
    let mut remarks = Vec::new();
    let points = total_rates(&table, duration.as_secs_f64(), needs_all, &mut remarks);
    let points = points.map_err(|found| errors.merge(found)).ok()?;
    for (kind, text) in remarks {
        let note = Diagnostic::new(kind, table.file_name(), "traffic", text);
        // Several traffic sources may read the same file. Add each note only once.
        if !notes.contains(&note) {
            notes.push(note);
        }
    }
    let since_start = |point: &Point| SimDuration::from_secs_f64(point.at_s - points[0].at_s);
    Some(points.iter().map(|point| (since_start(point), point.rate)).collect())
}

/// Returns the sum of all series at each timestamp within the run, and at the first timestamp after the run, or at
/// all of them. The result is never empty.
fn total_rates(
    table: &Table<'_>,
    run_s: f64,
    needs_all: &dyn Fn(SimDuration) -> bool,
    remarks: &mut Vec<FileNote>,
) -> Result<Vec<Point>, InputErrors> {
    let columns = Columns::identify(table, remarks)?;
    let mut samples = SeriesCollector::read(table, &columns, &columns.known_labels, run_s)?;
    // Repeated or unordered times suggest that several series are still mixed together. In that case, read the rows
    // again and group them by every text column, not only by the well-known label columns.
    let is_one_series = |series: &Series| series.has_valid_timestamps(run_s);
    if columns.labels != columns.known_labels && !samples.series.iter().all(is_one_series) {
        samples = SeriesCollector::read(table, &columns, &columns.labels, run_s)?;
    }
    remarks.extend(columns.ignored_column_notes(table, samples.label_columns));
    let mut all = samples.finish(remarks)?;
    let is_alone = all.len() == 1;
    for series in &mut all {
        let checked = series.sort(run_s).and_then(|()| series.check_repeated_times(is_alone, run_s));
        remarks.extend(checked.map_err(|(line, problem)| table.cell_error(line, columns.time, problem))?);
    }
    if columns.time_parser.is_absolute() {
        remarks.extend(all.iter().find_map(|series| series.gap_warning(run_s)));
    }
    apply_units(table, &mut all, remarks)?;
    let Some(mut points) = series::sum(all) else {
        let problem = "too many series have different times; expected one series, so sum them in the query";
        return Err(table.file_error(0, problem).into());
    };
    let covered_s = points[points.len() - 1].at_s - points[0].at_s;
    if !needs_all(SimDuration::from_secs_f64(covered_s)) {
        let within = points.partition_point(|point| point.at_s - points[0].at_s <= run_s);
        remarks.extend(coverage_note(&points, within, run_s));
        points.truncate(within + 1);
        if points.len() > ROWS_MAX {
            let problem = expected_found_message(format!("at most {ROWS_MAX} rows within the run"), points.len());
            return Err(table.file_error(0, problem + "; export with a longer interval").into());
        }
    }
    if let Some(point) = points.iter().find(|point| point.rate > Demand::RATE_MAX) {
        let problem =
            expected_found_message(format!("a total of at most {}/s", Demand::RATE_MAX), format!("{}/s", point.rate));
        return Err(table.file_error(point.line, problem).into());
    }
    Ok(points)
}

/// The values of a rates file, grouped into time series.
struct SeriesCollector<'a> {
    table: &'a Table<'a>,
    columns: &'a Columns,
    /// The indices of the label columns. Rows with the same labels belong to the same series.
    label_columns: &'a [usize],
    series: Vec<Series>,
    /// Maps a row's labels to the index of their first series in `series`. Each combination of labels has one series
    /// per value column, and these series are consecutive.
    first_series_by_label: SortedMap<String, usize>,
    /// The first absolute timestamp in the file, in nanoseconds. It is subtracted from every timestamp to keep the
    /// numbers small, so an `f64` does not lose fractions of a second.
    origin_nanos: Option<u64>,
    /// The line number of each value cell that is empty.
    empty_cell_lines: Vec<usize>,
    /// The line numbers of summary rows, such as a row labelled `Total`.
    totals_row_lines: Vec<usize>,
    /// The line numbers of invalid rows after the end of the run.
    invalid_lines_after_run: Vec<usize>,
    /// The first line after midnight, if the file has times without dates and they cross midnight.
    first_line_after_midnight: Option<usize>,
}

impl<'a> SeriesCollector<'a> {
    fn read(table: &'a Table<'a>, columns: &'a Columns, labels: &'a [usize], run_s: f64) -> Result<Self, InputErrors> {
        let mut samples = SeriesCollector {
            table,
            columns,
            label_columns: labels,
            series: Vec::new(),
            first_series_by_label: SortedMap::new(),
            origin_nanos: None,
            empty_cell_lines: Vec::new(),
            totals_row_lines: Vec::new(),
            invalid_lines_after_run: Vec::new(),
            first_line_after_midnight: None,
        };
        let (required, mut errors) = (columns.required_indices(), Vec::new());
        let (mut start_s, mut is_past_end) = (None, false);
        table.for_each_row(|row| {
            let at_s = samples.row_time_s(row);
            if let Some(at_s) = at_s {
                is_past_end = at_s - *start_s.get_or_insert(at_s) > run_s;
            } else if row.is_totals_row() {
                samples.totals_row_lines.push(row.line);
                return true;
            }
            let time = || at_s.ok_or_else(|| columns.time_parser.invalid_time_error(table, row, columns.time));
            match table.check_row(row, &required).and_then(|()| samples.add_row(row, time()?)) {
                Ok(()) => {}
                Err(_) if samples.has_one_series_longer_than_run(run_s) && is_past_end => {
                    samples.invalid_lines_after_run.push(row.line)
                }
                Err(error) => errors.push(error),
            }
            errors.len() < ERRORS_MAX
        });
        if columns.time_parser.has_times_of_day {
            samples.first_line_after_midnight =
                samples.series.iter_mut().filter_map(Series::add_days_after_midnight).min();
        }
        if errors.is_empty() { Ok(samples) } else { Err(InputErrors::new(errors)) }
    }

    /// Returns whether exactly one series has been read so far, and that series is longer than the run.
    fn has_one_series_longer_than_run(&self, run_s: f64) -> bool {
        matches!(&self.series[..], [only] if only.duration_s() > run_s)
    }

    fn row_time_s(&mut self, row: &Row<'_>) -> Option<f64> {
        let Columns { time_parser: clock, number_format: numbers, .. } = self.columns;
        let cell = self.columns.timestamp_text(row);
        let nanos = clock.parse_nanos(&cell, numbers)?;
        match numbers.split_number_and_unit(&cell) {
            Some((number, "")) if clock.is_in_seconds() => number.parse().ok(),
            _ if clock.is_absolute() => {
                Some((i128::from(nanos) - i128::from(*self.origin_nanos.get_or_insert(nanos))) as f64 / 1e9)
            }
            _ => Some(SimDuration::from_nanos(nanos).as_secs_f64()),
        }
    }

    fn add_row(&mut self, row: &Row<'_>, at_s: f64) -> Result<(), InputError> {
        let (table, columns) = (self.table, self.columns);
        let label = self.label_columns.iter().map(|column| row.get(*column)).collect::<Vec<_>>().join(" ");
        let first = match self.first_series_by_label.get(&label) {
            Some(first) => *first,
            None => {
                let first = self.series.len();
                self.series.extend(columns.rates.iter().map(|value| Series::new(table, *value, label.trim())));
                self.first_series_by_label.insert(label, first);
                first
            }
        };
        for series in &mut self.series[first..first + columns.rates.len()] {
            let cell = row.get(series.column);
            if is_null(cell) {
                self.empty_cell_lines.push(row.line);
                continue;
            }
            let expected = || format!("a number from 0 to {} or a rate such as 130 req/s", Demand::RATE_MAX);
            let read = Rate::parse(cell, &columns.number_format)
                .and_then(|rate| series.convert_to_rate(rate.amount, rate.period_s()));
            let rate = read.ok_or_else(|| table.invalid_cell_error(row, series.column, &expected()))?;
            series.points.push(Point { at_s, rate, line: row.line });
        }
        Ok(())
    }

    /// Adds warnings about how the file was read, and returns the series to sum. Each series has at least one point.
    fn finish(mut self, remarks: &mut Vec<FileNote>) -> Result<Vec<Series>, InputError> {
        self.series.retain(|series| !series.points.is_empty());
        if self.series.is_empty() {
            return Err(match self.empty_cell_lines.first() {
                Some(line) => self.table.cell_error(
                    *line,
                    self.columns.rates[0].0,
                    "expected a number from 0, found no value in any row",
                ),
                None => self.table.file_error(0, "the file has no rows; expected a time and a rate below the header"),
            });
        }
        let mut warn = |text| remarks.push((DiagnosticKind::Assumption, text));
        if let Some(line) = self.empty_cell_lines.first() {
            warn(format!(
                "the file has {} (first on line {line}); a series is interpolated between its values and adds no traffic before or after them",
                counted(self.empty_cell_lines.len(), "empty value")
            ));
        }
        if let Some(line) = self.first_line_after_midnight {
            warn(format!("the times have no date, and line {line} is read as the first after midnight"));
        }
        if let Some(line) = self.invalid_lines_after_run.first() {
            let rows = counted(self.invalid_lines_after_run.len(), "row");
            warn(format!("{rows} after the end of the run cannot be read (first on line {line})"));
        }
        let names: Vec<String> = self.series.iter().map(|series| series.name.clone()).collect();
        match self.series.iter().position(|series| series.name.eq_ignore_ascii_case("total")) {
            _ if names.len() == 1 => {}
            Some(total) => {
                warn(format!(
                    "only the series {} is read, as the sum of the others: {}",
                    names[total],
                    summarize_name_list(&names)
                ));
                self.series = vec![self.series.swap_remove(total)];
            }
            None => warn(format!("{} series are summed: {}", names.len(), summarize_name_list(&names))),
        }
        remarks.extend(self.totals_row_lines.first().copied().map(skipped_totals_warning));
        Ok(self.series)
    }
}

/// Converts request counts per period to rates. Warns if a unit had to be assumed, and rejects Prometheus counters.
fn apply_units(table: &Table<'_>, all: &mut [Series], remarks: &mut Vec<FileNote>) -> Result<(), InputError> {
    let with_unit = |all: &[Series], unit| -> Option<usize> {
        all.iter().position(|series| series.has_values_without_unit && series.unit == unit)
    };
    if let Some(series) = with_unit(all, Unit::Counter).map(|index| &all[index]) {
        let problem = format!(
            "expected a rate, found the counter {}; export its rate(), or name the column requests_per_s if it is one",
            series.name
        );
        return Err(table.cell_error(series.points[0].line, series.column, problem));
    }
    if let Some(series) = with_unit(all, Unit::Unknown).map(|index| &all[index]) {
        let text = format!(
            "{} has no unit and is read as requests per second; name the column requests_per_s or requests_per_min to set it",
            series.name
        );
        remarks.push((DiagnosticKind::Assumption, text));
    }
    let Some(first) = with_unit(all, Unit::CountPerPeriod) else { return Ok(()) };
    // CloudWatch omits periods without requests, so take the shortest interval between two rows as the period.
    let Some(period_s) = all.iter().flat_map(Series::intervals_s).reduce(f64::min) else {
        let problem = "expected at least two rows, which give the period of a count, found one";
        return Err(table.cell_error(all[first].points[0].line, all[first].column, problem));
    };
    let text = format!(
        "{} is read as the number of requests in each period of {}, which requires the Sum statistic",
        all[first].name,
        series::show_seconds(period_s)
    );
    remarks.push((DiagnosticKind::Assumption, text));
    for series in all.iter_mut().filter(|series| series.has_values_without_unit && series.unit == Unit::CountPerPeriod)
    {
        series.points.iter_mut().for_each(|point| point.rate /= period_s);
    }
    Ok(())
}

/// Returns a note if the file is shorter than the run, or if the file's peak rate comes after the end of the run. The
/// first `within` points fall within the run.
fn coverage_note(points: &[Point], within: usize, run_s: f64) -> Option<FileNote> {
    let (first, last) = (points.first()?, points.last()?);
    let show_rate = |point: &Point| format!("{}/s", (point.rate * 1000.0).round() / 1000.0);
    let (covered_s, run) = (last.at_s - first.at_s, show_duration(SimDuration::from_secs_f64(run_s)));
    if covered_s < run_s {
        let kind = if covered_s < run_s / 2.0 { DiagnosticKind::RunSetup } else { DiagnosticKind::AppliedDefault };
        let (covered, rate) = (series::show_seconds(covered_s), show_rate(last));
        return Some((
            kind,
            format!("the file covers {covered} of the {run} run; its last rate, {rate}, continues to the end"),
        ));
    }
    let peak = |points: &[Point]| points.iter().copied().reduce(|a, b| if b.rate > a.rate { b } else { a });
    let (inside, later) = (peak(&points[..within])?, peak(&points[within..])?);
    (later.rate > inside.rate * LATER_PEAK_WARNING_FACTOR).then(|| {
        let (rate, at) = (show_rate(&later), series::show_seconds(later.at_s - first.at_s));
        let text = format!("the {run} run ends before the file's peak of {rate} at {at} (line {})", later.line);
        (DiagnosticKind::RunSetup, text + "; remove earlier rows or increase the duration")
    })
}
