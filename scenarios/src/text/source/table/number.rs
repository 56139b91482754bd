//! Numbers with the decimal and thousands separators of any locale: `1,234.5`, `1.234,5`, `1 234,5`.

use super::{FileNote, Row, Table, is_digits};
use crate::text::problem::{InputError, quoted, truncated_input};
use sim_eks::objects::DiagnosticKind;
use std::borrow::Cow;

/// Characters that can be thousands separators, but never decimal separators.
const THOUSANDS_SEPARATORS: [char; 6] = [' ', '\u{a0}', '\u{202f}', '\u{2009}', '\'', '\u{2019}'];

/// The number format of a file. Only ambiguous cells such as `1.200` and `1,200` depend on it.
pub(crate) struct NumberFormat {
    delimiter: u8,
    /// Whether any unambiguous cell uses a decimal point.
    has_decimal_points: bool,
    /// Whether any unambiguous cell uses a decimal comma.
    has_decimal_commas: bool,
    /// Whether all values are known to be below 1,000. A cell such as `4.608` then cannot have a thousands separator.
    has_only_small_values: bool,
    /// The first ambiguous cell with a point, and the first with a comma.
    ambiguous_cells: [Option<AmbiguousCell>; 2],
}

/// A cell such as `1.200`, in which the separator may be a decimal separator or a thousands separator.
pub(crate) struct AmbiguousCell {
    line: usize,
    column: usize,
    text: String,
    pub separator: char,
}

/// The result of inferring the decimal separator from a single number.
#[derive(Clone, Copy)]
enum InferredSeparator {
    Integer,
    /// The decimal separator is known. The number may have no decimals: `1,200,000` implies a decimal point.
    Decimal(char),
    Ambiguous(char),
}

impl NumberFormat {
    /// The format of a single value that a user entered: `1.200` has decimals, and `1,200` has thousands.
    pub const TYPED: NumberFormat = NumberFormat {
        delimiter: b',',
        has_decimal_points: false,
        has_decimal_commas: false,
        has_only_small_values: false,
        ambiguous_cells: [None, None],
    };

    pub fn new(table: &Table<'_>) -> NumberFormat {
        NumberFormat { delimiter: table.separator, ..NumberFormat::TYPED }
    }

    /// Creates a format for values that are too small to have thousands separators. The caller does not need to pass
    /// the cells to [`observe`](Self::observe) first.
    pub fn for_small_values(table: &Table<'_>) -> NumberFormat {
        NumberFormat { has_only_small_values: true, ..NumberFormat::new(table) }
    }

    /// Records which separators a numeric cell uses, as evidence for the file's number format.
    pub fn observe(&mut self, row: &Row<'_>, column: usize) {
        let cell = row.get(column);
        if is_digits(cell) {
            return;
        }
        match classify_separators(split_number(cell).0) {
            Some(InferredSeparator::Decimal('.')) => self.has_decimal_points = true,
            Some(InferredSeparator::Decimal(_)) => self.has_decimal_commas = true,
            Some(InferredSeparator::Ambiguous(mark)) => {
                let first = &mut self.ambiguous_cells[usize::from(mark == ',')];
                first.get_or_insert_with(|| AmbiguousCell {
                    line: row.line,
                    column,
                    text: cell.to_owned(),
                    separator: mark,
                });
            }
            Some(InferredSeparator::Integer) | None => {}
        }
    }

    /// Splits a cell into a number in Rust's syntax and the unit that follows. Returns `None` if the cell does not
    /// start with a number.
    pub fn split_number_and_unit<'c>(&self, cell: &'c str) -> Option<(Cow<'c, str>, &'c str)> {
        if is_digits(cell) {
            return Some((cell.into(), ""));
        }
        let cell = cell.strip_prefix('+').unwrap_or(cell);
        let (digits, exponent, unit) = split_number(cell);
        let decimal = match classify_separators(digits)? {
            InferredSeparator::Integer => '.',
            InferredSeparator::Decimal(mark) => mark,
            InferredSeparator::Ambiguous(mark) if self.is_decimal_separator(mark) => mark,
            InferredSeparator::Ambiguous(mark) => other_separator(mark),
        };
        if decimal == '.' && digits.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.') {
            return Some((cell[..digits.len() + exponent.len()].into(), unit));
        }
        let kept = digits.chars().filter(|letter| letter.is_ascii_digit() || *letter == decimal);
        let number: String = kept.map(|letter| if letter == decimal { '.' } else { letter }).collect();
        Some(((number + exponent).into(), unit))
    }

    /// Returns whether `mark` is read as the decimal separator in an ambiguous cell such as `1.200`.
    pub fn is_decimal_separator(&self, mark: char) -> bool {
        match (self.has_only_small_values, self.has_decimal_points != self.has_decimal_commas) {
            (true, _) => true,
            (false, true) => self.has_decimal_points == (mark == '.'),
            (false, false) => self.delimiter != b',' || mark == '.',
        }
    }

    /// Returns an ambiguous cell whose meaning had to be guessed, if there is one. Two conventions do not count as
    /// guesses: a decimal point in a comma-separated file, and a decimal comma in a semicolon-separated file.
    pub fn cell_with_guessed_separator(&self) -> Option<&AmbiguousCell> {
        let is_usual = |mark| matches!((self.delimiter, mark), (b',', '.') | (b';', ','));
        let is_guess = |mark| match self.has_decimal_points == self.has_decimal_commas {
            true => !is_usual(mark),
            false => is_usual(mark) && !self.is_decimal_separator(mark),
        };
        self.ambiguous_cells.iter().rev().flatten().find(|cell| is_guess(cell.separator))
    }

    /// Returns a warning that says how the ambiguous cell found by
    /// [`cell_with_guessed_separator`](Self::cell_with_guessed_separator) was read.
    pub fn ambiguity_warning(&self) -> Option<FileNote> {
        let AmbiguousCell { line, text: cell, separator: mark, .. } = self.cell_with_guessed_separator()?;
        let reading =
            if self.is_decimal_separator(*mark) { "a decimal number" } else { "a number with a thousands separator" };
        let cell = truncated_input(cell);
        Some((
            DiagnosticKind::Assumption,
            format!("line {line}: {cell} is read as {reading}; do not use thousands separators"),
        ))
    }
}

impl AmbiguousCell {
    pub fn error(&self, table: &Table<'_>) -> InputError {
        let [used, other] = if self.separator == '.' { ["point", "comma"] } else { ["comma", "point"] };
        let problem = format!(
            "expected an unambiguous number, found {}; the {used} may be a thousands separator, so remove it or use a decimal {other}",
            quoted(&self.text)
        );
        table.cell_error(self.line, self.column, problem)
    }
}

fn other_separator(mark: char) -> char {
    if mark == '.' { ',' } else { '.' }
}

/// Splits a cell into three parts: the leading digits and separators, the exponent, and the unit.
fn split_number(cell: &str) -> (&str, &str, &str) {
    let is_part =
        |letter: char| letter.is_ascii_digit() || matches!(letter, '.' | ',') || THOUSANDS_SEPARATORS.contains(&letter);
    let digits = cell[..cell.find(|letter| !is_part(letter)).unwrap_or(cell.len())].trim_end();
    let rest = &cell[digits.len()..];
    let power = rest.strip_prefix(['e', 'E']).map(|power| power.strip_prefix(['+', '-']).unwrap_or(power));
    let unit = match power.filter(|power| power.starts_with(|letter: char| letter.is_ascii_digit())) {
        Some(power) => power.trim_start_matches(|letter: char| letter.is_ascii_digit()),
        None => rest,
    };
    (digits, &rest[..rest.len() - unit.len()], unit.trim_start())
}

/// Infers the decimal separator of one number. Returns `None` if the separators fit no locale, as in `1.2.3`.
fn classify_separators(digits: &str) -> Option<InferredSeparator> {
    let Some(last) = digits.rfind(['.', ',']) else {
        return (is_digits(digits) || has_thousands_groups(digits, &THOUSANDS_SEPARATORS))
            .then_some(InferredSeparator::Integer);
    };
    let (whole, mark, fraction) = (&digits[..last], char::from(digits.as_bytes()[last]), &digits[last + 1..]);
    if has_thousands_groups(digits, &[mark]) {
        return Some(if whole.contains(mark) {
            InferredSeparator::Decimal(other_separator(mark))
        } else {
            InferredSeparator::Ambiguous(mark)
        });
    }
    let has_whole = is_digits(whole)
        || has_thousands_groups(whole, &[other_separator(mark)])
        || has_thousands_groups(whole, &THOUSANDS_SEPARATORS);
    let is_number =
        if fraction.is_empty() { has_whole } else { is_digits(fraction) && (has_whole || whole.is_empty()) };
    is_number.then_some(InferredSeparator::Decimal(mark))
}

/// Returns whether `separators` split the text into groups of thousands. This is true for `1.200`, and false for
/// `0.200` and `10.5`.
fn has_thousands_groups(text: &str, separators: &[char]) -> bool {
    text.split_once(separators).is_some_and(|(first, rest)| {
        let is_leading_group = is_digits(first) && first.len() <= 3 && !first.starts_with('0');
        is_leading_group && rest.split(separators).all(|group| group.len() == 3 && is_digits(group))
    })
}
