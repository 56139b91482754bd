//! Renders a result as long-format CSV: one line for each cell of each table, then one for each warning.

use crate::results::study_result::label::Label;
use crate::results::text::harmless;
use crate::results::{Cell, Row, StudyResult};

/// The last CSV columns, which describe one table cell. The columns before them are `table`, `row`, one column for each
/// setting that the study varies, and `column`.
const CELL_COLUMNS: [&str; 13] = [
    "measure",
    "value",
    "low",
    "high",
    "unit",
    "wanted",
    "verdict",
    "difference",
    "difference_low",
    "difference_high",
    "text",
    "why",
    "fix",
];

/// The labels of the sentences that state a caveat on the verdict. The CSV file lists these sentences together with the
/// warnings.
const CAVEAT_LABELS: [Label; 5] =
    [Label::Caveat, Label::UnhealthyBaseline, Label::InputToVerify, Label::ServicesDown, Label::RemainingProblem];

impl StudyResult {
    /// Renders the result as CSV with a header line.
    pub fn to_csv(&self) -> String {
        let paths: Vec<&str> =
            self.rows.iter().take(1).flat_map(|row| &row.settings).map(|(path, _)| &**path).collect();
        let mut file = ::csv::Writer::from_writer(Vec::new());
        let header = [&["table", "row"], &paths[..], &["column"], &CELL_COLUMNS].concat();
        file.write_record(header.into_iter().map(escape_formula)).expect("writing to memory cannot fail");
        for (table, row) in self.tables().flat_map(|table| table.rows.iter().map(move |row| (table, row))) {
            for (column, cell) in table.columns.iter().zip(&row.cells) {
                let values = (0..paths.len()).map(|index| row.settings.get(index).map_or("", |(_, value)| value));
                let key_fields = [table.heading, &row.name].into_iter().chain(values).chain([column.name.as_str()]);
                file.write_record(key_fields.map(escape_formula).chain(cell_fields(row, cell)))
                    .expect("every line has the same fields");
            }
        }
        for (name, column, message) in self.warnings_and_caveats() {
            let key_fields = ["warning", name].into_iter().chain(paths.iter().map(|_| "")).chain([column]);
            let fields = cell_fields(&Row::default(), &Cell::words(message));
            file.write_record(key_fields.map(escape_formula).chain(fields)).expect("every line has the same fields");
        }
        String::from_utf8(file.into_inner().expect("writing to memory cannot fail")).expect("all fields are UTF-8")
    }

    /// Returns the warnings and caveats as (name, source location, text). For a warning, the name is the affected input
    /// field. For a caveat, the name is its label and the location is empty.
    fn warnings_and_caveats(&self) -> Vec<(&str, &str, String)> {
        let mut caveats: Vec<_> =
            self.all_warnings().map(|[location, field, text]| (field, location, text.to_owned())).collect();
        for (label, message) in self.sentences.iter().filter_map(Label::label_and_text_ignoring_case) {
            if CAVEAT_LABELS.contains(&label) && caveats.iter().all(|(_, _, listed)| listed != message) {
                caveats.push((label.name(), "", message.to_owned()));
            }
        }
        caveats
    }
}

fn cell_fields(row: &Row, cell: &Cell) -> [String; CELL_COLUMNS.len()] {
    let number = |value: Option<f64>| value.map_or_else(String::new, |value| value.to_string());
    let words = |words: Option<&String>| words.map_or_else(String::new, |words| escape_formula(words));
    let difference = cell.difference.as_ref();
    [
        words(cell.measure.as_ref()),
        number(cell.value),
        number(cell.interval.map(|[low, _]| low)),
        number(cell.interval.map(|[_, high]| high)),
        cell.unit.map_or_else(String::new, |unit| format!("{unit:?}").to_lowercase()),
        words(cell.wanted.as_ref()),
        cell.outcome.map_or("", |outcome| outcome.word()).to_owned(),
        number(difference.map(|found| found.value)),
        number(difference.and_then(|found| Some(found.interval?[0]))),
        number(difference.and_then(|found| Some(found.interval?[1]))),
        escape_formula(&cell.text),
        words(cell.why.as_ref().or(row.why.as_ref())),
        words(cell.fix.as_ref()),
    ]
}

/// Sanitizes text so that a spreadsheet does not interpret it as a formula.
fn escape_formula(text: &str) -> String {
    let text = harmless(text);
    if text.trim_start().starts_with(['=', '+', '-', '@']) { format!("'{text}") } else { text }
}
