//! Parses time columns that hold elapsed time, Unix time, dates or spreadsheet day numbers. All times in a file must
//! have the same format.

use super::date::{DateTime, NANOS_PER_DAY, NANOS_PER_SECOND, parse_time_of_day};
use super::{Decimal, FileNote, NumberFormat, Row, Table};
use crate::text::problem::{InputError, quoted};
use sim_eks::objects::DiagnosticKind;
use sim_eks::quantity::parse_duration;
use std::ops::RangeInclusive;

/// The numbers that are read as Unix times in seconds (the years 2001 to 2065). Smaller numbers are read as elapsed
/// seconds.
const UNIX_SECONDS_RANGE: RangeInclusive<f64> = 1e9..=3e9;
/// The day numbers that spreadsheets use for the dates from 2000 to 2099.
const DAY_NUMBER_RANGE: RangeInclusive<f64> = 36_526.0..=73_050.0;

#[derive(Clone, Copy, PartialEq)]
enum Format {
    /// Elapsed time: plain numbers, durations such as `1m30s`, or times of day. The field is the unit of a plain
    /// number, in nanoseconds.
    Elapsed(u64),
    /// Unix time. The field `n` means that the unit is `10^n` nanoseconds: 9 for seconds, 6 for milliseconds.
    Unix(i32),
    SpreadsheetDayNumber,
    Date {
        is_day_first: bool,
        has_offset: bool,
    },
}

/// Parses the time cells of one file, in the format that was detected for it.
pub(crate) struct TimeParser {
    format: Format,
    /// Whether the values may be times of day, which wrap at midnight.
    pub has_times_of_day: bool,
    /// A warning if the format was guessed.
    pub warning: Option<FileNote>,
}

/// Collects evidence about the time format from the cells of a file.
#[derive(Default)]
pub(crate) struct TimeFormatDetector {
    first_date: Option<DateTime>,
    has_several_days: bool,
    /// Whether dates have the day before the month. This is `None` until a date such as `13/01/2026` reveals the order.
    is_day_first: Option<bool>,
    /// The line, column and text of the first date in which the day and month are ambiguous.
    ambiguous_date: Option<(usize, usize, String)>,
    /// The first, lowest and highest value among the numeric cells.
    first_min_max_numbers: Option<[f64; 3]>,
    /// The absolute difference between the first numeric cell and the next one with a different value.
    first_interval: Option<f64>,
    has_four_or_more_decimals: bool,
    /// The first cell with a time such as `10:30`, which may mean hours and minutes, or minutes and seconds.
    first_time_without_seconds: Option<String>,
    has_times_of_day: bool,
}

impl TimeFormatDetector {
    pub fn observe(&mut self, line: usize, column: usize, cell: &str, numbers: &NumberFormat) {
        if let Some((text, "")) = numbers.split_number_and_unit(cell) {
            let Ok(number) = text.parse::<f64>() else { return };
            let [first, low, high] = *self.first_min_max_numbers.get_or_insert([number; 3]);
            self.first_min_max_numbers = Some([first, low.min(number), high.max(number)]);
            self.first_interval = self.first_interval.or((number != first).then(|| (number - first).abs()));
            self.has_four_or_more_decimals |= text.split_once('.').is_some_and(|(_, fraction)| fraction.len() >= 4);
        } else if let Some(date) = DateTime::parse(cell) {
            let first = *self.first_date.get_or_insert(date);
            let day = |date: DateTime| (date.year, date.month_and_day, date.is_day_month_order_ambiguous);
            self.has_several_days |= day(first) != day(date);
            let [left, right] = date.month_and_day;
            if date.is_day_month_order_ambiguous && left != right {
                self.is_day_first = self.is_day_first.or((left.max(right) > 12).then_some(left > 12));
                self.ambiguous_date.get_or_insert_with(|| (line, column, cell.to_owned()));
            }
        } else if is_time_of_day(cell) {
            self.has_times_of_day = true;
            self.first_time_without_seconds =
                self.first_time_without_seconds.take().or_else(|| (cell.len() <= 5).then(|| cell.to_owned()));
        }
    }

    /// Chooses the time format from the observed cells. `key` is the name of the time column, which may include a unit,
    /// as in `time_ms`.
    pub fn finish(self, table: &Table<'_>, key: &str) -> Result<TimeParser, InputError> {
        let has_times_of_day = self.has_times_of_day && self.first_date.is_none();
        let parser = |format, warning: Option<String>| {
            Ok(TimeParser { format, has_times_of_day, warning: warning.map(|text| (DiagnosticKind::Assumption, text)) })
        };
        if let Some(first) = self.first_date {
            // If all dates are on the same day, the order of day and month does not affect any interval.
            if let (Some((line, column, cell)), None, true) =
                (&self.ambiguous_date, self.is_day_first, self.has_several_days)
            {
                let problem = format!(
                    "expected an unambiguous date, found {}; the day or the month may come first, so format dates as YYYY-MM-DD",
                    quoted(cell)
                );
                return Err(table.cell_error(*line, *column, problem));
            }
            let is_day_first = self.is_day_first.unwrap_or(false);
            return parser(Format::Date { is_day_first, has_offset: first.utc_offset_s.is_some() }, None);
        }
        let unit = column_unit_nanos(key);
        let elapsed = Format::Elapsed(unit.unwrap_or(NANOS_PER_SECOND));
        let Some([first, low, high]) = self.first_min_max_numbers else {
            return parser(
                elapsed,
                self.first_time_without_seconds
                    .map(|cell| format!("times such as {cell} are read as hours and minutes")),
            );
        };
        if let Some(power) = [9, 6, 3, 0].into_iter().find(|power| is_unix_time(first, *power)) {
            return parser(Format::Unix(power), None);
        }
        let may_be_days = DAY_NUMBER_RANGE.contains(&low) && DAY_NUMBER_RANGE.contains(&high);
        let step = self.first_interval.filter(|_| may_be_days).unwrap_or(f64::INFINITY);
        // A unit in the column name, as in `time_s`, does not rule out day numbers. The user may have pasted
        // spreadsheet dates below an existing header.
        let are_days = match unit {
            Some(_) => step < 1.0 && high - low <= 1.0 && self.has_four_or_more_decimals,
            None => step < 1.0 && high - low <= 366.0,
        };
        let reading = |interpretation| Some(format!("times such as {first} are read as {interpretation}"));
        match are_days {
            true => parser(Format::SpreadsheetDayNumber, reading("spreadsheet day numbers, not as seconds")),
            false if unit.is_none() && step <= 1.0 => {
                parser(elapsed, reading("seconds, not as spreadsheet day numbers"))
            }
            false => parser(elapsed, None),
        }
    }
}

impl TimeParser {
    /// Returns whether the times are dates or Unix times, as opposed to the time elapsed since the start.
    pub fn is_absolute(&self) -> bool {
        !matches!(self.format, Format::Elapsed(_))
    }

    /// Returns whether a time without a unit suffix is a number of seconds.
    pub fn is_in_seconds(&self) -> bool {
        matches!(self.format, Format::Elapsed(NANOS_PER_SECOND) | Format::Unix(9))
    }

    /// Parses a time into nanoseconds. The origin depends on the format: for example, it is 1970 for Unix times and
    /// dates.
    pub fn parse_nanos(&self, cell: &str, numbers: &NumberFormat) -> Option<u64> {
        let number =
            || numbers.split_number_and_unit(cell).filter(|(_, unit)| unit.is_empty()).map(|(number, _)| number);
        match self.format {
            Format::Elapsed(unit) => parse_elapsed_with_unit(cell, unit, numbers),
            Format::Unix(power) => {
                Decimal::read(&number()?)?.scaled_floor(power).filter(|nanos| is_unix_time(*nanos as f64, 0))
            }
            // A day number with five decimals is only precise to 0.9 s, so round to whole seconds.
            Format::SpreadsheetDayNumber => {
                let days = number()?.parse::<f64>().ok().filter(|days| DAY_NUMBER_RANGE.contains(days))?;
                Some((days * (NANOS_PER_DAY / NANOS_PER_SECOND) as f64).round() as u64 * NANOS_PER_SECOND)
            }
            Format::Date { is_day_first, has_offset } => {
                DateTime::parse(cell).filter(|date| date.utc_offset_s.is_some() == has_offset)?.unix_nanos(is_day_first)
            }
        }
    }

    /// Returns the error for a cell that [`parse_nanos`](Self::parse_nanos) rejects.
    pub fn invalid_time_error(&self, table: &Table<'_>, row: &Row<'_>, column: usize) -> InputError {
        let expected = match self.format {
            Format::Elapsed(NANOS_PER_SECOND) => "seconds from 0, a Unix time or a date such as 2026-12-01 10:00:00",
            Format::Elapsed(_) => "a number from 0 or a duration such as 1m30s",
            Format::Unix(_) => "a Unix time in the unit of the first row",
            Format::SpreadsheetDayNumber => "a spreadsheet day number as in the first row",
            Format::Date { has_offset: true, .. } => "a valid date with a UTC offset, such as 2026-12-01T10:00:00Z",
            Format::Date { .. } => "a valid date in the format of the other rows, such as 2026-12-01 10:00:00",
        };
        table.invalid_cell_error(row, column, expected)
    }
}

/// Parses seconds, a duration such as `1m30s`, or `0:01:30` into nanoseconds, without rounding errors.
pub(crate) fn parse_elapsed_nanos(cell: &str, numbers: &NumberFormat) -> Option<u64> {
    // Reject a time with a single colon: `1:30` may be an hour and a half or a minute and a half.
    parse_elapsed_with_unit(cell, NANOS_PER_SECOND, numbers).filter(|_| cell.matches(':').count() != 1)
}

pub(crate) fn is_date(cell: &str) -> bool {
    DateTime::parse(cell).is_some()
}

pub(crate) fn is_time_of_day(cell: &str) -> bool {
    parse_time_of_day(cell).is_some()
}

fn parse_elapsed_with_unit(cell: &str, unit_nanos: u64, numbers: &NumberFormat) -> Option<u64> {
    let duration = |text: &str| parse_duration(text).ok().map(|duration| duration.as_nanos());
    let nanos = match numbers.split_number_and_unit(cell) {
        Some((number, "")) => {
            let billionths = u128::from(Decimal::read(&number)?.scaled_floor(9)?);
            u64::try_from(billionths * u128::from(unit_nanos) / u128::from(NANOS_PER_SECOND)).ok()
        }
        _ if cell.contains(':') => {
            parse_time_of_day(cell).filter(|(_, offset)| offset.is_none()).map(|(nanos, _)| nanos)
        }
        Some((number, unit)) => duration(&format!("{number}{unit}")),
        None => duration(cell),
    };
    nanos.filter(|nanos| (nanos / NANOS_PER_SECOND) as f64 <= *UNIX_SECONDS_RANGE.end())
}

/// Returns whether a number is a plausible Unix time in units of `10^power` nanoseconds.
fn is_unix_time(number: f64, power: i32) -> bool {
    UNIX_SECONDS_RANGE.contains(&(number / 10u64.pow(9 - power as u32) as f64))
}

/// Returns the time unit that a column name such as `time_ms` ends with, as a number of nanoseconds.
fn column_unit_nanos(key: &str) -> Option<u64> {
    match key.rsplit('_').next()? {
        "ms" | "milliseconds" => Some(NANOS_PER_SECOND / 1000),
        "s" | "sec" | "second" | "seconds" => Some(NANOS_PER_SECOND),
        "min" | "minute" | "minutes" => Some(60 * NANOS_PER_SECOND),
        "h" | "hour" | "hours" => Some(3600 * NANOS_PER_SECOND),
        _ => None,
    }
}
