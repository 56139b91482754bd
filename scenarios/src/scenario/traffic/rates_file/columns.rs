//! Identifies the time, rate and series label columns of a rates file.

use super::units::{self, Unit};
use crate::problem::{InputError, expected, quoted};
use crate::source::table::{Clock, Numbers, Remark, Row, Table, TimeSurvey, is_date, is_null, is_time_of_day, listed};
use sim_eks::plan::NoteKind;
use std::borrow::Cow;

/// The preferred names of the time column. The leftmost match is used.
const TIMES: [&str; 4] = ["time_s", "time", "timestamp", "seconds"];
/// Fallback names of the time column, in order of preference. CloudWatch puts its times under `Label`.
const OTHER_TIMES: [&str; 15] = [
    "time_ms",
    "timestamp_ms",
    "time_sec",
    "time_seconds",
    "time_min",
    "time_minutes",
    "time_h",
    "time_utc",
    "timestamp_utc",
    "datetime",
    "date_time",
    "date",
    "minutes",
    "hours",
    "label",
];
const RATES: [&str; 4] = ["requests_per_s", "requests_per_second", "rate", "rps"];
/// The columns of Grafana's long formats.
const SERIES: [&str; 2] = ["series", "metric"];
/// Common Prometheus labels, which also distinguish series.
const SERIES_LABELS: [&str; 12] = [
    "pod",
    "service",
    "instance",
    "container",
    "deployment",
    "job",
    "host",
    "zone",
    "route",
    "handler",
    "path",
    "method",
];
const VALUE: &str = "value";
/// Columns whose numbers are not amounts.
const NUMERIC_LABELS: [&str; 8] = ["code", "status", "status_code", "response_code", "id", "index", "port", "shard"];
/// Maximum number of columns. A Grafana panel shows at most a few hundred series.
const COLUMNS_MAX: usize = 2000;

pub(super) fn is_known(key: &str) -> bool {
    [&TIMES[..], &OTHER_TIMES, &RATES, &SERIES, &[VALUE]].iter().any(|keys| keys.contains(&key))
}

pub(super) struct Columns {
    pub time: usize,
    /// The column of the day, if `time` has only the time of day.
    date: Option<usize>,
    /// At least one column of rates, each with the unit of its name.
    pub values: Vec<(usize, Unit)>,
    /// The columns that may name a series.
    pub labels: Vec<usize>,
    /// The columns of `labels` that certainly name a series.
    pub series: Vec<usize>,
    /// Columns that are not read although they may hold rates.
    unread_numbers: Vec<usize>,
    pub numbers: Numbers,
    pub clock: Clock,
}

/// The kinds of value found in a column's cells.
#[derive(Clone, Copy, Default)]
struct Content {
    has_rate: bool,
    has_number: bool,
}

impl Columns {
    pub fn of(table: &Table<'_>, remarks: &mut Vec<Remark>) -> Result<Columns, InputError> {
        if table.names.len() > COLUMNS_MAX {
            let problem = expected(format!("at most {COLUMNS_MAX} columns"), table.names.len());
            return Err(table.file_error(table.line, problem));
        }
        let (time, date) = time_columns(table)?;
        // A first column without a name is a row index. Any later one may be a series without a legend.
        let is_data = |place: usize| !table.is_comment(place) || place > 0 && table.keys[place].is_empty();
        let is_other = |place: &usize| *place != time && Some(*place) != date && is_data(*place);
        let others: Vec<usize> = (0..table.names.len()).filter(is_other).collect();
        let content = content(table, &others);
        let values = match cloudwatch_columns(table, &others, remarks)? {
            Some(values) => values,
            None => value_columns(table, &others, &content),
        };
        if values.is_empty() {
            return Err(missing_columns(table));
        }
        let is_unread = |place: &usize| values.iter().all(|(value, _)| value != place);
        let labels: Vec<usize> = others.into_iter().filter(is_unread).collect();
        let (unread_numbers, labels): (Vec<usize>, Vec<usize>) =
            labels.into_iter().partition(|place| content[*place].has_number && !is_label(table, *place));
        let names_series = |key: &str| SERIES.contains(&key) || SERIES_LABELS.contains(&key);
        let series = labels.iter().copied().filter(|place| names_series(&table.keys[*place])).collect();

        let (mut numbers, mut survey) = (Numbers::new(table), TimeSurvey::default());
        table.each_row(|row| {
            values.iter().for_each(|(place, _)| numbers.observe(row, *place));
            numbers.observe(row, time);
            survey.observe(row.line, date.unwrap_or(time), &time_of(row, time, date), &numbers);
            true
        });
        // Reading a thousands separator as a decimal point would hide nearly all the load. But tab-separated files from
        // scripts do use decimal points.
        let is_risky = |mark| numbers.is_decimal(mark) && (table.separator, mark) != (b'\t', '.');
        if let Some(cell) = numbers.guess().filter(|cell| is_risky(cell.mark)) {
            return Err(cell.error(table));
        }
        let clock = survey.finish(table, &table.keys[time])?;
        remarks.extend(numbers.warning().into_iter().chain(clock.warning.clone()));
        Ok(Columns { time, date, values, labels, series, unread_numbers, numbers, clock })
    }

    /// The columns that every row must have.
    pub fn places(&self) -> Vec<usize> {
        self.values.iter().map(|(place, _)| *place).chain([self.time]).chain(self.date).collect()
    }

    pub fn time_of<'r>(&self, row: &'r Row<'_>) -> Cow<'r, str> {
        time_of(row, self.time, self.date)
    }

    /// The notes about unused columns. Unless the header is ekssim's own, a numeric one may be another series.
    pub fn ignored(&self, table: &Table<'_>, labels: &[usize]) -> Vec<Remark> {
        let first = self.values[0].0;
        let possible_series = if table.keys[first] == RATES[0] { &[][..] } else { &self.unread_numbers[..] };
        let mut remarks = Vec::from_iter(table.ignored(&[&self.places()[..], labels, possible_series].concat()));
        if !possible_series.is_empty() {
            let names: Vec<String> = possible_series.iter().map(|place| table.name(*place)).collect();
            let text = format!(
                "rates are read from {}; these numeric columns are ignored: {}",
                table.name(first),
                listed(&names)
            );
            remarks.push((NoteKind::Warning, text));
        }
        remarks
    }
}

fn time_of<'r>(row: &'r Row<'_>, time: usize, date: Option<usize>) -> Cow<'r, str> {
    match date {
        Some(date) => format!("{} {}", row.get(date), row.get(time)).into(),
        None => row.get(time).into(),
    }
}

fn is_label(table: &Table<'_>, place: usize) -> bool {
    let key = table.keys[place].as_str();
    NUMERIC_LABELS.contains(&key) || is_known(key) && !RATES.contains(&key) && key != VALUE
}

/// The column of the time, and that of the date if it is separate.
fn time_columns(table: &Table<'_>) -> Result<(usize, Option<usize>), InputError> {
    let leftmost = table.keys.iter().find_map(|key| TIMES.into_iter().find(|time| time == key));
    let named = table.column(&[leftmost.as_slice(), &OTHER_TIMES[..]].concat())?.map(|(place, _)| place);
    let mut found = named.map(|time| (time, None));
    table.each_row(|row| {
        let dates = || (0..table.names.len()).find(|place| is_date(row.get(*place)));
        found = match named {
            Some(time) if is_time_of_day(row.get(time)) => {
                Some((time, dates().filter(|at| !row.get(*at).contains(':'))))
            }
            Some(time) => Some((time, None)),
            // A date column may have any name, unless the supposed header is itself a data row.
            None => dates().filter(|place| !is_date(&table.names[*place])).map(|time| (time, None)),
        };
        false
    });
    found.ok_or_else(|| missing_columns(table))
}

fn missing_columns(table: &Table<'_>) -> InputError {
    // The first line of a file that is not a table of rates may hold a password.
    let found = match table.names.len() > 1 && table.keys.iter().any(|key| is_known(key)) {
        true => quoted(&table.names.join(", ")),
        false => "no known columns".to_owned(),
    };
    table.file_error(table.line, expected("the columns time_s and requests_per_s", found))
}

fn content(table: &Table<'_>, places: &[usize]) -> Vec<Content> {
    let (numbers, mut content) = (Numbers::new(table), vec![Content::default(); table.names.len()]);
    let mut open = places.to_vec();
    table.each_row(|row| {
        open.retain(|place| {
            let (cell, seen) = (row.get(*place), &mut content[*place]);
            if !is_null(cell) {
                seen.has_rate = units::read(cell, &numbers).is_some();
                // `130 ms` is a number in another unit, but `5xx` is a name.
                seen.has_number |= seen.has_rate || cell.contains([' ', '%']) && numbers.read(cell).is_some();
            }
            !seen.has_rate
        });
        !open.is_empty()
    });
    content
}

/// Chooses the value columns by the first rule that matches any: a known name, a name with a unit, numeric cells, or
/// any column.
fn value_columns(table: &Table<'_>, others: &[usize], content: &[Content]) -> Vec<(usize, Unit)> {
    let unit = |place: usize| Unit::from_name(&table.names[place]);
    let known = others.iter().map(|place| table.keys[*place].as_str()).find(|key| RATES.contains(key));
    let is_numeric = |place: usize| content[place].has_rate && !is_label(table, place);
    let kinds: [&dyn Fn(usize) -> bool; 5] = [
        &|place| Some(table.keys[place].as_str()) == known,
        &|place| table.keys[place] == VALUE,
        &|place| is_numeric(place) && matches!(unit(place), Unit::Per(_) | Unit::PerPeriod),
        &is_numeric,
        &|place| Some(&place) == others.last() && !is_label(table, place),
    ];
    let matching = |kind: &dyn Fn(usize) -> bool| -> Vec<(usize, Unit)> {
        others.iter().filter(|place| kind(**place)).map(|place| (*place, unit(*place))).collect()
    };
    kinds.into_iter().map(matching).find(|values| !values.is_empty()).unwrap_or_default()
}

/// The request metrics of an export from the CloudWatch console, which describes each column above the header.
fn cloudwatch_columns(
    table: &Table<'_>,
    others: &[usize],
    remarks: &mut Vec<Remark>,
) -> Result<Option<Vec<(usize, Unit)>>, InputError> {
    let (Some(ids), Some(statuses)) = (table.metadata("id"), table.metadata("statuscode")) else { return Ok(None) };
    let full_labels = table.metadata("full_label").unwrap_or_default();
    let cell = |cells: &[String], place: usize| cells.get(place).cloned().unwrap_or_default();
    let (mut rates, mut counts) = (Vec::new(), Vec::new());
    for &place in others {
        let label = format!("{} {}", table.names[place], cell(&full_labels, place));
        let mut words = label.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
        let counts_requests = words.any(|word| ["RequestCount", "Requests", "Count", "Invocations"].contains(&word));
        match Unit::from_name(&table.names[place]) {
            Unit::Per(seconds) => rates.push((place, Unit::Per(seconds))),
            // The console numbers expressions e1, e2, and their results may have any unit.
            _ if counts_requests && !cell(&ids, place).starts_with('e') => counts.push((place, Unit::PerPeriod)),
            _ => {}
        }
    }
    let values = if rates.is_empty() { counts } else { rates };
    if let (true, Some(&place)) = (values.is_empty(), others.first()) {
        let required = "the metric RequestCount, or a label with a unit such as requests_per_s";
        return Err(table.error(table.line, place, expected(required, quoted(&table.names[place]))));
    }
    for (place, _) in values.iter().filter(|(place, _)| cell(&statuses, *place) != "Complete") {
        let (name, status) = (table.name(*place), quoted(&cell(&statuses, *place)));
        remarks.push((NoteKind::Warning, format!("{name} has the StatusCode {status}, so values may be missing")));
    }
    Ok(Some(values))
}
