//! The CSV reader for rates files, pod traces and price files. `docs/reference/csv.md` describes the accepted formats.
//!
//! [`Table`] finds the header and splits the rows. A single cell is often ambiguous (`1.200`, `01/02/2026`), so callers
//! make two passes. The first pass gives all cells to [`NumberFormat`] and [`TimeFormatDetector`], which detect the
//! file's formats. The second pass converts the cells.

mod date;
mod decimal;
mod number;
mod time;

pub use date::{parse_time, show_time};
pub(crate) use decimal::Decimal;
pub(crate) use number::NumberFormat;
pub(crate) use time::{TimeFormatDetector, TimeParser, is_date, is_time_of_day, parse_elapsed_nanos};

use crate::text::problem::{InputError, expected_found_message, quoted, truncated_input};
use csv::{ReaderBuilder, StringRecord};
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::DiagnosticKind;
use std::path::Path;

/// The number of errors after which reading stops.
pub(crate) const ERRORS_MAX: usize = 20;
const SEPARATORS: [u8; 4] = *b",;\t|";
/// The number of leading lines that are searched for the header.
const HEADER_SEARCH_LINES: usize = 20;
/// Spellings of a missing value.
const NULL_SPELLINGS: [&str; 10] = ["", "null", "nan", "n/a", "#n/a", "na", "-", "none", "<none>", "undefined"];
/// The labels that mark a spreadsheet's summary row.
const TOTALS_LABELS: [&str; 5] = ["total", "totals", "grand total", "sum", "average"];
/// Names of free-text columns.
const COMMENT_COLUMNS: [&str; 7] = ["", "comment", "comments", "note", "notes", "description", "remark"];

/// The kind and text of a note about a file. The caller adds the file name.
pub(crate) type FileNote = (DiagnosticKind, String);

/// A CSV file whose header has been found.
pub(crate) struct Table<'t> {
    path: &'t Path,
    /// The column names as spelled in the file.
    pub column_names: Vec<String>,
    /// The column names, normalized by [`normalize_column_name`].
    pub normalized_names: Vec<String>,
    /// The line number of the header row.
    pub header_line: usize,
    pub separator: u8,
    text_above_header: &'t str,
    text_below_header: &'t str,
}

/// A row below the header.
pub(crate) struct Row<'r> {
    /// The line number on which the row starts. A quoted cell may span several lines.
    pub line: usize,
    cells: &'r StringRecord,
    text: &'r str,
}

impl<'t> Table<'t> {
    /// Opens a CSV text and finds its header. The header is the first line with at least two known column names. If
    /// there is none, it is the last line with several columns and one known name. The last such line is used because
    /// exports put metadata lines above the header. If no line qualifies, the first non-empty line is the header.
    pub fn open(path: &'t Path, text: &'t str, is_known: impl Fn(&str) -> bool) -> Table<'t> {
        let known = |names: &[String]| names.iter().filter(|name| is_known(&normalize_column_name(name))).count();
        let mut separators = SEPARATORS.to_vec();
        let (mut fallback, mut end) = (None, 0);
        for (index, line) in text.split_inclusive('\n').take(HEADER_SEARCH_LINES).enumerate() {
            let above = &text[..end];
            end += line.len();
            if let Some(declared) = declared_separator(line) {
                separators.insert(0, declared);
                continue;
            }
            let splits = separators.iter().map(|separator| (*separator, split_into_cells(line, *separator)));
            let best = splits.rev().max_by_key(|(_, names)| (known(names), names.len()));
            let Some((separator, names)) = best.filter(|_| !line.trim().is_empty()) else { continue };
            let (count, keys) = (known(&names), names.iter().map(|name| normalize_column_name(name)).collect());
            let table = Table {
                path,
                column_names: names,
                normalized_names: keys,
                header_line: index + 1,
                separator,
                text_above_header: above,
                text_below_header: &text[end..],
            };
            if count >= 2 {
                return table;
            }
            if fallback.is_none() || count == 1 && table.column_names.len() > 1 {
                fallback = Some(table);
            }
        }
        let (names, keys) = (Vec::new(), Vec::new());
        fallback.unwrap_or(Table {
            path,
            column_names: names,
            normalized_names: keys,
            header_line: 1,
            separator: b',',
            text_above_header: "",
            text_below_header: "",
        })
    }

    /// Returns the indices of the columns whose normalized name is `key`.
    pub fn column_indices(&self, key: &str) -> Vec<usize> {
        (0..self.normalized_names.len()).filter(|column| self.normalized_names[*column] == key).collect()
    }

    /// Looks for a column named by each of `keys` in turn, and returns the index and key of the first match. Returns an
    /// error if the header has that column twice.
    pub fn find_column(&self, keys: &[&'static str]) -> Result<Option<(usize, &'static str)>, InputError> {
        for key in keys {
            match self.column_indices(key)[..] {
                [] => {}
                [column] => return Ok(Some((column, key))),
                _ => {
                    return Err(InputError::new(self.path, self.header_line, *key, "the header has this column twice"));
                }
            }
        }
        Ok(None)
    }

    /// Returns whether a column's name, such as `comment`, indicates free text.
    pub fn is_comment_column(&self, column: usize) -> bool {
        self.normalized_names.get(column).is_some_and(|key| COMMENT_COLUMNS.contains(&key.as_str()))
    }

    /// Returns the cells of the metadata line whose first cell is `label`. Metadata lines are the lines above the
    /// header.
    pub fn metadata_row(&self, label: &str) -> Option<Vec<String>> {
        let mut lines = self.text_above_header.lines().map(|line| split_into_cells(line, self.separator));
        lines.find(|cells| cells.first().is_some_and(|first| normalize_column_name(first) == label))
    }

    /// Calls `visit` for each row, and stops when `visit` returns `false`. Skips empty rows, comments, Markdown code
    /// fences and repeated headers.
    pub fn for_each_row(&self, mut visit: impl FnMut(&Row<'_>) -> bool) {
        let mut reader = reader_builder(self.separator).from_reader(self.text_below_header.as_bytes());
        let mut cells = StringRecord::new();
        // Reading cannot fail: the input is text in memory, and rows may have any length.
        while reader.read_record(&mut cells).unwrap_or(false) {
            let Some(start) = cells.position() else { continue };
            let text = self
                .text_below_header
                .get(start.byte() as usize..reader.position().byte() as usize)
                .unwrap_or_default();
            // The `csv` crate reports a record as starting at the empty lines before it, so add those lines to the line
            // number.
            let empty_lines = text.bytes().take_while(|byte| b"\r\n".contains(byte)).filter(|byte| *byte == b'\n');
            let row = Row { line: self.header_line + start.line() as usize + empty_lines.count(), cells: &cells, text };
            let first = row.get(0);
            let is_blank =
                (first.is_empty() || first.starts_with(['#', '`'])) && row.cells().skip(1).all(str::is_empty);
            if !is_blank && !row.cells().eq(self.column_names.iter().map(String::as_str)) && !visit(&row) {
                break;
            }
        }
    }

    /// Checks that a row's cells line up with the header. `used_columns` has the indices of the columns that the caller
    /// reads.
    pub fn check_row(&self, row: &Row<'_>, used_columns: &[usize]) -> Result<(), InputError> {
        const HINT: &str = "; put quotes around a value that contains the delimiter";
        let (columns, fields) = (self.column_names.len(), row.cells.len());
        if row.text.trim().contains('\n') && !row.text.matches('"').count().is_multiple_of(2) {
            let column = row.cells.iter().position(|cell| cell.contains('\n')).unwrap_or(0);
            return Err(self.cell_error(row.line, column, "expected a closing quote, found none"));
        }
        let count = || expected_found_message(format!("{columns} fields as in the header"), fields);
        if row.cells().skip(columns).any(|cell| !cell.is_empty()) {
            return Err(self.cell_error(row.line, columns.saturating_sub(1), count() + HINT));
        }
        if let Some(missing) = used_columns.iter().filter(|column| **column >= fields).min() {
            return Err(self.cell_error(row.line, *missing, count()));
        }
        // A number with an unquoted comma, such as `0,162`, is split into two cells. If the next column is a comment
        // column, the cell count does not reveal the split, so check for it here.
        let is_split =
            |column: &&usize| self.is_comment_column(**column + 1) && self.may_be_split_number(row, **column);
        match used_columns.iter().find(is_split) {
            Some(&column) => {
                let found = quoted(&format!("{},{}", row.get(column), row.get(column + 1)));
                Err(self.cell_error(row.line, column, expected_found_message("one number", found) + HINT))
            }
            None => Ok(()),
        }
    }

    /// Returns whether a cell and the next one could be the two halves of a number with an unquoted comma.
    pub fn may_be_split_number(&self, row: &Row<'_>, column: usize) -> bool {
        self.separator == b',' && is_digits(row.get(column).trim_start_matches('$')) && is_digits(row.get(column + 1))
    }

    /// Creates an error for a cell.
    pub fn cell_error(&self, line: usize, column: usize, problem: impl Into<String>) -> InputError {
        InputError::new(self.path, line, self.column_display_name(column), problem)
    }

    /// Creates the error for an invalid cell.
    pub fn invalid_cell_error(&self, row: &Row<'_>, column: usize, requirement: &str) -> InputError {
        self.cell_error(row.line, column, expected_found_message(requirement, quoted(row.get(column))))
    }

    /// Creates an error that is not about a particular column. A `line` of 0 refers to the whole file.
    pub fn file_error(&self, line: usize, problem: impl Into<String>) -> InputError {
        InputError::new(self.path, line, "", problem)
    }

    /// Returns a column's name for messages.
    pub fn column_display_name(&self, column: usize) -> String {
        match self.column_names.get(column).filter(|name| !name.is_empty()) {
            Some(name) => truncated_input(name),
            None => format!("column {}", column + 1),
        }
    }

    /// Returns a note that lists the unused columns, if any.
    pub fn ignored_columns_note(&self, used_columns: &[usize]) -> Option<FileNote> {
        let others = (0..self.column_names.len())
            .filter(|column| !used_columns.contains(column) && !self.column_names[*column].is_empty());
        let others: Vec<String> = others.map(|column| self.column_display_name(column)).collect();
        (!others.is_empty()).then(|| {
            (DiagnosticKind::NotModeled, format!("these columns are ignored: {}", summarize_name_list(&others)))
        })
    }

    /// Returns the file name without its directory, for notes.
    pub fn file_name(&self) -> String {
        self.path.file_name().unwrap_or(self.path.as_os_str()).to_string_lossy().into_owned()
    }
}

impl Row<'_> {
    /// Returns a trimmed cell, or an empty string if the row is too short.
    pub fn get(&self, column: usize) -> &str {
        self.cells.get(column).map_or("", trim_cell)
    }

    /// Returns whether this is a summary row, which starts with a label such as `Total`.
    pub fn is_totals_row(&self) -> bool {
        self.cells().find(|cell| !cell.is_empty()).is_some_and(is_totals_label)
    }

    fn cells(&self) -> impl Iterator<Item = &str> {
        self.cells.iter().map(trim_cell)
    }
}

/// Returns whether a cell denotes a missing value.
pub(crate) fn is_null(cell: &str) -> bool {
    NULL_SPELLINGS.iter().any(|null| cell.eq_ignore_ascii_case(null))
}

/// Returns whether a cell holds the label of a summary row, such as `Total`.
pub(crate) fn is_totals_label(cell: &str) -> bool {
    TOTALS_LABELS.iter().any(|total| cell.trim_end_matches(':').eq_ignore_ascii_case(total))
}

/// Returns the warning that a totals row is skipped.
pub(crate) fn skipped_totals_warning(line: usize) -> FileNote {
    (DiagnosticKind::Assumption, format!("line {line} is skipped because its name suggests a totals row"))
}

/// Normalizes a column name: `Time (s)` becomes `time_s`, and `USD/hour` becomes `usd_per_hour`.
pub(crate) fn normalize_column_name(name: &str) -> String {
    let name = name.to_lowercase().replace('/', " per ");
    let words = name.split(|letter: char| !letter.is_alphanumeric() && letter != '%');
    words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join("_")
}

/// Joins the first 12 names with commas, and appends the number of remaining names.
pub(crate) fn summarize_name_list(names: &[String]) -> String {
    short_list(names, 12, ListStyle::Commas)
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Trims spaces and quotes from a cell. The CSV parser does not remove quotes that follow a space, as in `1, "2"`.
fn trim_cell(cell: &str) -> &str {
    let cell = cell.trim();
    cell.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).map_or(cell, str::trim)
}

/// Parses the separator from a line such as `sep=,`. Some tools write this line to tell Excel the separator.
fn declared_separator(line: &str) -> Option<u8> {
    match line.trim_matches(['\u{feff}', '"', '\r', '\n']).strip_prefix("sep=")?.as_bytes() {
        [separator] => Some(*separator),
        _ => None,
    }
}

fn reader_builder(separator: u8) -> ReaderBuilder {
    let mut builder = ReaderBuilder::new();
    builder.has_headers(false).flexible(true).delimiter(separator);
    builder
}

/// Splits one line into cells.
fn split_into_cells(line: &str, separator: u8) -> Vec<String> {
    let mut row = StringRecord::new();
    let is_read = reader_builder(separator).from_reader(line.as_bytes()).read_record(&mut row);
    if is_read.unwrap_or(false) { row.iter().map(|cell| trim_cell(cell).to_owned()).collect() } else { Vec::new() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_keep_their_line_numbers() {
        let text = "Pods of May\r\n\r\na;b\r\n1;2\r\n;\r\n\r\n\"3\r\n\";4\r\n5;6\r\n";
        let table = Table::open(Path::new("a.csv"), text, |name| ["a", "b"].contains(&name));
        assert_eq!(
            (table.header_line, table.separator, &table.column_names[..]),
            (3, b';', &["a".to_owned(), "b".to_owned()][..])
        );
        let mut rows = Vec::new();
        table.for_each_row(|row| {
            rows.push((row.line, row.cells().collect::<Vec<_>>().join("|")));
            true
        });
        let expected = [(4, "1|2"), (7, "3|4"), (9, "5|6")];
        assert_eq!(rows, expected.map(|(line, row)| (line, row.to_owned())));
    }
}
