//! Reads a CSV file with the time and status of each request that a probe sent during a drill.
//!
//! An empty status is a failure.

use super::Observations;
use crate::text::problem::InputError;
use crate::text::source::table::{NumberFormat, Row, Table, TimeFormatDetector, TimeParser};
use sim_eks::quantity::counted;
use sim_eks::recorder::Transition::RequestFailed;
use sim_kernel::CompactSort;
use std::path::Path;

const TIME_COLUMNS: [&str; 19] = [
    "timestamp",
    "timestamp_utc",
    "timestamp_s",
    "timestamp_ms",
    "datetime",
    "date_time",
    "ts",
    "epoch",
    "epoch_s",
    "epoch_ms",
    "epoch_seconds",
    "unix_time",
    "unix_ts",
    "time",
    "time_utc",
    "time_s",
    "time_ms",
    "date",
    "t",
];
const STATUS_COLUMNS: [&str; 12] = [
    "status",
    "status_code",
    "statuscode",
    "response_code",
    "http",
    "http_code",
    "http_status",
    "code",
    "responsecode",
    "result",
    "success",
    "ok",
];
const SUCCESS_WORDS: [&str; 6] = ["ok", "success", "true", "up", "pass", "yes"];
const FAILURE_WORDS: [&str; 12] =
    ["error", "err", "timed", "fail", "failed", "failure", "false", "down", "timeout", "refused", "reset", "no"];
/// A failure is ignored as noise if no other failure occurs within this many seconds or ten probe intervals, whichever
/// is longer.
const ISOLATED_FAILURE_GAP_S: f64 = 60.0;

/// Returns the table, if the text has a header with a time and a status.
pub(super) fn open<'t>(path: &'t Path, text: &'t str) -> Option<Table<'t>> {
    if text.trim_start().starts_with(['{', '[']) {
        return None;
    }
    let table = Table::open(path, text, |name| TIME_COLUMNS.contains(&name) || STATUS_COLUMNS.contains(&name));
    let has = |names: &[&str]| table.normalized_names.iter().any(|name| names.contains(&name.as_str()));
    (has(&TIME_COLUMNS) && has(&STATUS_COLUMNS)).then_some(table)
}

pub(super) fn read(table: &Table<'_>, observations: &mut Observations) -> Result<(), InputError> {
    let mut results = read_results(table, &mut observations.warnings)?;
    results.compact_sort_by(|a, b| a.0.total_cmp(&b.0));
    let mut intervals: Vec<f64> = results.windows(2).map(|pair| pair[1].0 - pair[0].0).collect();
    intervals.compact_sort_by(f64::total_cmp);
    let interval_s = intervals.get(intervals.len() / 2).copied().unwrap_or_default();
    let failures: Vec<f64> = results.iter().filter(|(_, succeeded)| !succeeded).map(|(at_s, _)| *at_s).collect();
    let is_close = |pair: &[f64]| pair[1] - pair[0] <= ISOLATED_FAILURE_GAP_S.max(10.0 * interval_s);
    let mut isolated = 0_usize;
    for burst in failures.chunk_by(|a, b| is_close(&[*a, *b])) {
        match burst {
            [_] => isolated += 1,
            _ => burst.iter().for_each(|at_s| observations.add(RequestFailed, Some(*at_s), "")),
        }
    }
    if isolated > 0 {
        let count = counted(isolated, "isolated failure");
        observations.warnings.push(format!("{}: ignored {count} as noise", table.file_name()));
    }
    observations.covered.insert(RequestFailed);
    observations.extend_end_time(results.last().map(|(at_s, _)| *at_s));
    observations.probe_interval_s = observations.probe_interval_s.max(interval_s);
    Ok(())
}

/// Returns the time of each request, and whether it succeeded.
fn read_results(table: &Table<'_>, warnings: &mut Vec<String>) -> Result<Vec<(f64, bool)>, InputError> {
    let missing = || table.file_error(table.header_line, "expected the columns time and status");
    let (time, time_key) = table.find_column(&TIME_COLUMNS)?.ok_or_else(missing)?;
    let (status, _) = table.find_column(&STATUS_COLUMNS)?.ok_or_else(missing)?;
    let (mut numbers, mut detector) = (NumberFormat::new(table), TimeFormatDetector::default());
    table.for_each_row(|row| {
        numbers.observe(row, time);
        detector.observe(row.line, time, row.get(time), &numbers);
        true
    });
    let times = detector.finish(table, time_key)?;
    warnings.extend(times.warning.iter().map(|(_, text)| format!("{}: {text}", table.file_name())));
    let mut results = Vec::new();
    table.for_each_row(|row| {
        if !row.is_totals_row() {
            results.push(read_row(table, row, [time, status], &times, &numbers));
        }
        results.last().is_none_or(Result::is_ok)
    });
    if results.is_empty() {
        return Err(table.file_error(table.header_line, "expected probe results below the header, found none"));
    }
    results.into_iter().collect()
}

fn read_row(
    table: &Table<'_>,
    row: &Row<'_>,
    [time, status]: [usize; 2],
    times: &TimeParser,
    numbers: &NumberFormat,
) -> Result<(f64, bool), InputError> {
    table.check_row(row, &[time, status])?;
    let nanos = times.parse_nanos(row.get(time), numbers).ok_or_else(|| times.invalid_time_error(table, row, time))?;
    let at_s = nanos as f64 / 1e9;
    if !times.is_absolute() || !(1e9..3e9).contains(&at_s) {
        return Err(table.invalid_cell_error(row, time, "a Unix time or a date and time such as 2026-03-01T12:00:00Z"));
    }
    let succeeded = is_success(row.get(status));
    let expected = "an HTTP status, 0 for no response, or a word such as ok, error or timeout";
    Ok((at_s, succeeded.ok_or_else(|| table.invalid_cell_error(row, status, expected))?))
}

/// Returns whether a status means success, or `None` if it is not recognized. Without a response, curl prints `000`,
/// and scripts print -1 or nothing. The value 1 is read as a boolean success flag.
fn is_success(status: &str) -> Option<bool> {
    let status = status.to_lowercase();
    match status.split([' ', '.', ',']).next()?.parse::<i16>() {
        Ok(1 | 200..=399) => Some(true),
        Ok(-1 | 0 | 400..=599) => Some(false),
        _ if status.is_empty() => Some(false),
        _ if SUCCESS_WORDS.contains(&status.as_str()) => Some(true),
        _ => status.split([' ', '_', '-', ':']).any(|word| FAILURE_WORDS.contains(&word)).then_some(false),
    }
}
