//! Identifies the time, rate and series label columns of a rates file.

use super::units::Unit;
use crate::text::problem::{InputError, expected_found_message, quoted};
use crate::text::source::table::{
    FileNote, NumberFormat, Row, Table, TimeFormatDetector, TimeParser, is_date, is_null, is_time_of_day,
    summarize_name_list,
};
use crate::text::typed_quantity::Rate;
use sim_eks::objects::DiagnosticKind;
use std::borrow::Cow;

/// The preferred names of the time column. If several columns have one of these names, the leftmost column is used.
const TIME_COLUMNS: [&str; 4] = ["time_s", "time", "timestamp", "seconds"];
/// Fallback names of the time column, in order of preference. A CloudWatch export calls its time column `Label`.
const FALLBACK_TIME_COLUMNS: [&str; 15] = [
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
const RATE_COLUMNS: [&str; 4] = ["requests_per_s", "requests_per_second", "rate", "rps"];
/// The names of the column that holds the series name in Grafana's long format. That format has one row per time and
/// series.
const SERIES_NAME_COLUMNS: [&str; 2] = ["series", "metric"];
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
const VALUE_COLUMN: &str = "value";
/// The names of columns that hold numeric labels, such as an HTTP status code, instead of rates.
const NUMERIC_LABELS: [&str; 8] = ["code", "status", "status_code", "response_code", "id", "index", "port", "shard"];
/// Maximum number of columns. A Grafana panel shows at most a few hundred series.
const COLUMNS_MAX: usize = 2000;

pub(super) fn is_known_column(key: &str) -> bool {
    [&TIME_COLUMNS[..], &FALLBACK_TIME_COLUMNS, &RATE_COLUMNS, &SERIES_NAME_COLUMNS, &[VALUE_COLUMN]]
        .iter()
        .any(|keys| keys.contains(&key))
}

pub(super) struct Columns {
    pub time: usize,
    /// The date column, if the `time` column has only the time of day.
    date: Option<usize>,
    /// The rate columns, each with the unit that its name implies. There is at least one.
    pub rates: Vec<(usize, Unit)>,
    /// The columns that may hold series labels, which tell the rows of different series apart.
    pub labels: Vec<usize>,
    /// The subset of `labels` that has a well-known label name, such as `pod`.
    pub known_labels: Vec<usize>,
    /// Columns that are not read although they may hold rates.
    ignored_numeric_columns: Vec<usize>,
    pub number_format: NumberFormat,
    pub time_parser: TimeParser,
}

/// The kinds of value found in a column's cells.
#[derive(Clone, Copy, Default)]
struct ColumnContent {
    has_rate: bool,
    has_number: bool,
}

impl Columns {
    pub fn identify(table: &Table<'_>, remarks: &mut Vec<FileNote>) -> Result<Columns, InputError> {
        if table.column_names.len() > COLUMNS_MAX {
            let problem = expected_found_message(format!("at most {COLUMNS_MAX} columns"), table.column_names.len());
            return Err(table.file_error(table.header_line, problem));
        }
        let (time, date) = time_columns(table)?;
        // An unnamed first column holds row numbers. Any other unnamed column may be a series that has no legend.
        let is_data =
            |column: usize| !table.is_comment_column(column) || column > 0 && table.normalized_names[column].is_empty();
        let is_other = |column: &usize| *column != time && Some(*column) != date && is_data(*column);
        let others: Vec<usize> = (0..table.column_names.len()).filter(is_other).collect();
        let content = classify_columns(table, &others);
        let values = match cloudwatch_columns(table, &others, remarks)? {
            Some(values) => values,
            None => choose_rate_columns(table, &others, &content),
        };
        if values.is_empty() {
            return Err(missing_columns_error(table));
        }
        let is_not_rate_column = |column: &usize| values.iter().all(|(value, _)| value != column);
        let labels: Vec<usize> = others.into_iter().filter(is_not_rate_column).collect();
        let (ignored_numeric_columns, labels): (Vec<usize>, Vec<usize>) =
            labels.into_iter().partition(|column| content[*column].has_number && !is_label_column(table, *column));
        let names_series = |key: &str| SERIES_NAME_COLUMNS.contains(&key) || SERIES_LABELS.contains(&key);
        let series = labels.iter().copied().filter(|column| names_series(&table.normalized_names[*column])).collect();

        let (mut numbers, mut time_detector) = (NumberFormat::new(table), TimeFormatDetector::default());
        table.for_each_row(|row| {
            values.iter().for_each(|(column, _)| numbers.observe(row, *column));
            numbers.observe(row, time);
            time_detector.observe(row.line, date.unwrap_or(time), &join_date_and_time(row, time, date), &numbers);
            true
        });
        // A value such as `1.200` may mean 1.2 or 1200, and wrongly reading 1.2 would hide nearly all the load. So
        // report an error if the separator is only guessed to be a decimal separator. A `.` in a tab-separated file is
        // accepted, because scripts commonly write such files.
        let is_risky = |mark| numbers.is_decimal_separator(mark) && (table.separator, mark) != (b'\t', '.');
        if let Some(cell) = numbers.cell_with_guessed_separator().filter(|cell| is_risky(cell.separator)) {
            return Err(cell.error(table));
        }
        let clock = time_detector.finish(table, &table.normalized_names[time])?;
        remarks.extend(numbers.ambiguity_warning().into_iter().chain(clock.warning.clone()));
        Ok(Columns {
            time,
            date,
            rates: values,
            labels,
            known_labels: series,
            ignored_numeric_columns,
            number_format: numbers,
            time_parser: clock,
        })
    }

    /// Returns the indices of the columns that every row must have.
    pub fn required_indices(&self) -> Vec<usize> {
        self.rates.iter().map(|(column, _)| *column).chain([self.time]).chain(self.date).collect()
    }

    pub fn timestamp_text<'r>(&self, row: &'r Row<'_>) -> Cow<'r, str> {
        join_date_and_time(row, self.time, self.date)
    }

    /// Returns notes about the unused columns. An unused numeric column gets a warning, because it may hold another
    /// series. There is no such warning if the rate column is named `requests_per_s`.
    pub fn ignored_column_notes(&self, table: &Table<'_>, labels: &[usize]) -> Vec<FileNote> {
        let first = self.rates[0].0;
        let possible_series =
            if table.normalized_names[first] == RATE_COLUMNS[0] { &[][..] } else { &self.ignored_numeric_columns[..] };
        let mut remarks = Vec::from_iter(
            table.ignored_columns_note(&[&self.required_indices()[..], labels, possible_series].concat()),
        );
        if !possible_series.is_empty() {
            let names: Vec<String> = possible_series.iter().map(|column| table.column_display_name(*column)).collect();
            let text = format!(
                "rates are read from {}; these numeric columns are ignored: {}",
                table.column_display_name(first),
                summarize_name_list(&names)
            );
            remarks.push((DiagnosticKind::IgnoredInput, text));
        }
        remarks
    }
}

fn join_date_and_time<'r>(row: &'r Row<'_>, time: usize, date: Option<usize>) -> Cow<'r, str> {
    match date {
        Some(date) => format!("{} {}", row.get(date), row.get(time)).into(),
        None => row.get(time).into(),
    }
}

fn is_label_column(table: &Table<'_>, column: usize) -> bool {
    let key = table.normalized_names[column].as_str();
    NUMERIC_LABELS.contains(&key) || is_known_column(key) && !RATE_COLUMNS.contains(&key) && key != VALUE_COLUMN
}

/// Returns the time column, and the date column if it is separate.
fn time_columns(table: &Table<'_>) -> Result<(usize, Option<usize>), InputError> {
    let leftmost = table.normalized_names.iter().find_map(|key| TIME_COLUMNS.into_iter().find(|time| time == key));
    let named =
        table.find_column(&[leftmost.as_slice(), &FALLBACK_TIME_COLUMNS[..]].concat())?.map(|(column, _)| column);
    let mut found = named.map(|time| (time, None));
    table.for_each_row(|row| {
        let dates = || (0..table.column_names.len()).find(|column| is_date(row.get(*column)));
        found = match named {
            Some(time) if is_time_of_day(row.get(time)) => {
                Some((time, dates().filter(|at| !row.get(*at).contains(':'))))
            }
            Some(time) => Some((time, None)),
            // Without a known column name, use the first column that holds a date. If that column's header is a date
            // too, the file has no header row and is rejected.
            None => dates().filter(|column| !is_date(&table.column_names[*column])).map(|time| (time, None)),
        };
        false
    });
    found.ok_or_else(|| missing_columns_error(table))
}

fn missing_columns_error(table: &Table<'_>) -> InputError {
    // Quote the header in the error only if the header has a known column name. Otherwise the user may have passed the
    // wrong file, and its first line may hold a password.
    let found = match table.column_names.len() > 1 && table.normalized_names.iter().any(|key| is_known_column(key)) {
        true => quoted(&table.column_names.join(", ")),
        false => "no known columns".to_owned(),
    };
    table.file_error(table.header_line, expected_found_message("the columns time_s and requests_per_s", found))
}

fn classify_columns(table: &Table<'_>, indices: &[usize]) -> Vec<ColumnContent> {
    let (numbers, mut content) = (NumberFormat::new(table), vec![ColumnContent::default(); table.column_names.len()]);
    let mut undecided = indices.to_vec();
    table.for_each_row(|row| {
        undecided.retain(|column| {
            let (cell, seen) = (row.get(*column), &mut content[*column]);
            if !is_null(cell) {
                seen.has_rate = Rate::parse(cell, &numbers).is_some();
                // A cell such as `130 ms` counts as a number with a non-rate unit, whereas `5xx` counts as a label.
                seen.has_number |=
                    seen.has_rate || cell.contains([' ', '%']) && numbers.split_number_and_unit(cell).is_some();
            }
            !seen.has_rate
        });
        !undecided.is_empty()
    });
    content
}

/// Chooses the columns that hold the rates. Tries these rules in order, and uses the first that matches any column:
///
/// 1. The column has a known rate name, such as `rps`.
/// 2. The column is named `value`.
/// 3. The column has numeric cells, and its name includes a unit.
/// 4. The column has numeric cells.
/// 5. The column is the last one and holds no labels.
fn choose_rate_columns(table: &Table<'_>, others: &[usize], content: &[ColumnContent]) -> Vec<(usize, Unit)> {
    let unit = |column: usize| Unit::from_name(&table.column_names[column]);
    let known =
        others.iter().map(|column| table.normalized_names[*column].as_str()).find(|key| RATE_COLUMNS.contains(key));
    let is_numeric = |column: usize| content[column].has_rate && !is_label_column(table, column);
    let kinds: [&dyn Fn(usize) -> bool; 5] = [
        &|column| Some(table.normalized_names[column].as_str()) == known,
        &|column| table.normalized_names[column] == VALUE_COLUMN,
        &|column| is_numeric(column) && matches!(unit(column), Unit::PerSeconds(_) | Unit::CountPerPeriod),
        &is_numeric,
        &|column| Some(&column) == others.last() && !is_label_column(table, column),
    ];
    let matching = |kind: &dyn Fn(usize) -> bool| -> Vec<(usize, Unit)> {
        others.iter().filter(|column| kind(**column)).map(|column| (*column, unit(*column))).collect()
    };
    kinds.into_iter().map(matching).find(|values| !values.is_empty()).unwrap_or_default()
}

/// Returns the columns with request metrics if the file is a CloudWatch console export. Such an export has metadata
/// rows above the header. Returns `None` for other files.
fn cloudwatch_columns(
    table: &Table<'_>,
    others: &[usize],
    remarks: &mut Vec<FileNote>,
) -> Result<Option<Vec<(usize, Unit)>>, InputError> {
    let (Some(ids), Some(statuses)) = (table.metadata_row("id"), table.metadata_row("statuscode")) else {
        return Ok(None);
    };
    let full_labels = table.metadata_row("full_label").unwrap_or_default();
    let cell = |cells: &[String], column: usize| cells.get(column).cloned().unwrap_or_default();
    let (mut rates, mut counts) = (Vec::new(), Vec::new());
    for &column in others {
        let label = format!("{} {}", table.column_names[column], cell(&full_labels, column));
        let mut words = label.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
        let counts_requests = words.any(|word| ["RequestCount", "Requests", "Count", "Invocations"].contains(&word));
        match Unit::from_name(&table.column_names[column]) {
            Unit::PerSeconds(seconds) => rates.push((column, Unit::PerSeconds(seconds))),
            // The console gives metric math expressions the IDs e1, e2 and so on. Their results may have any unit.
            _ if counts_requests && !cell(&ids, column).starts_with('e') => counts.push((column, Unit::CountPerPeriod)),
            _ => {}
        }
    }
    let values = if rates.is_empty() { counts } else { rates };
    if let (true, Some(&column)) = (values.is_empty(), others.first()) {
        let required = "the metric RequestCount, or a label with a unit such as requests_per_s";
        return Err(table.cell_error(
            table.header_line,
            column,
            expected_found_message(required, quoted(&table.column_names[column])),
        ));
    }
    for (column, _) in values.iter().filter(|(column, _)| cell(&statuses, *column) != "Complete") {
        let (name, status) = (table.column_display_name(*column), quoted(&cell(&statuses, *column)));
        remarks.push((
            DiagnosticKind::MissingInput,
            format!("{name} has the StatusCode {status}, so values may be missing"),
        ));
    }
    Ok(Some(values))
}
