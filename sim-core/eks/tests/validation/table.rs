//! The rows of the validation table in `docs/model/validation-results.md`. Each compares a reference value with the
//! model's value, within a tolerance.

use crate::sources::Source;
use std::io::Write;

/// The origin of a reference value in the validation table. It consists of the cited source and the kind of evidence: a
/// rule, a calibration or a prediction.
#[derive(Clone, Copy)]
pub struct Evidence {
    /// The validation group's ID in `docs/model/validation-results.md`, such as `C3 (a)`.
    validation_group: &'static str,
    kind: &'static str,
    source: Source,
}

/// Returns the `Evidence` for a reference value that is not measured. Such a value comes from a formula, a documented
/// rule or arithmetic on documented values.
pub const fn rule_evidence(group: &'static str, source: Source) -> Evidence {
    Evidence { validation_group: group, kind: "rule", source }
}

/// Returns the `Evidence` for a measured reference value that was used to fit a default parameter or a test input.
pub const fn calibration_evidence(group: &'static str, source: Source) -> Evidence {
    Evidence { validation_group: group, kind: "calibration", source }
}

/// Returns the `Evidence` for a measured reference value that is independent of the model. The source of the
/// measurement must not also supply any input that affects the model's value.
pub const fn prediction_evidence(group: &'static str, source: Source) -> Evidence {
    Evidence { validation_group: group, kind: "prediction", source }
}

/// The reference value from the source.
pub enum ReferenceValue {
    Number(f64),
    /// A range or a qualitative statement, such as "at most 30". A row with such a reference must use
    /// [`Tolerance::Between`] or [`Tolerance::KnownMismatch`].
    Text(String),
}

impl From<f64> for ReferenceValue {
    fn from(expected: f64) -> Self {
        Self::Number(expected)
    }
}

impl From<&str> for ReferenceValue {
    fn from(words: &str) -> Self {
        Self::Text(words.to_owned())
    }
}

/// The tolerance for the model's value. Every tolerance has both a lower and an upper bound.
#[derive(Clone, Copy)]
pub enum Tolerance {
    /// Equal to the reference value.
    Exact,
    /// Within this fraction of the reference value.
    Relative(f64),
    /// Within this absolute difference from the reference value, in the same unit.
    Absolute(f64),
    /// Between the reference value and this multiple of it.
    UpToMultiple(f64),
    /// Within this range.
    Between(f64, f64),
    /// A known mismatch, which `docs/model/validation.md` explains. The model's value must stay within this range,
    /// which excludes the reference value.
    KnownMismatch(f64, f64),
}

/// One comparison of the model's value with a reference value.
pub struct Row {
    evidence: Evidence,
    label: String,
    reference: ReferenceValue,
    model_value: f64,
    tolerance: Tolerance,
}

impl Evidence {
    /// Returns a row that compares the model's value `actual` with `reference`. `label` names the quantity and its
    /// unit.
    pub fn comparison_row(
        self,
        label: impl Into<String>,
        reference: impl Into<ReferenceValue>,
        actual: f64,
        allowed: Tolerance,
    ) -> Row {
        // Adding zero turns -0 into 0.
        Row {
            evidence: self,
            label: label.into(),
            reference: reference.into(),
            model_value: actual + 0.0,
            tolerance: allowed,
        }
    }
}

impl Row {
    fn is_within_tolerance(&self) -> bool {
        let actual = self.model_value;
        match (self.tolerance, &self.reference) {
            (Tolerance::KnownMismatch(low, high), ReferenceValue::Number(expected))
                if (low..=high).contains(expected) =>
            {
                false
            }
            (Tolerance::Between(low, high) | Tolerance::KnownMismatch(low, high), _) => (low..=high).contains(&actual),
            (_, ReferenceValue::Text(_)) => false,
            (Tolerance::Exact, &ReferenceValue::Number(expected)) => actual == expected,
            (Tolerance::Relative(fraction), &ReferenceValue::Number(expected)) => {
                (actual - expected).abs() <= fraction * expected.abs()
            }
            (Tolerance::Absolute(limit), &ReferenceValue::Number(expected)) => (actual - expected).abs() <= limit,
            (Tolerance::UpToMultiple(times), &ReferenceValue::Number(expected)) => {
                (expected..=times * expected).contains(&actual)
            }
        }
    }

    fn to_markdown(&self) -> String {
        let allowed = match self.tolerance {
            Tolerance::Exact => "exact".to_owned(),
            Tolerance::Relative(fraction) => format!("±{} %", fraction * 100.0),
            Tolerance::Absolute(limit) => format!("±{}", format_value(limit)),
            Tolerance::UpToMultiple(times) => format!("1 to {times} times"),
            Tolerance::Between(low, high) => format!("{low} to {high}"),
            Tolerance::KnownMismatch(low, high) if low == high => format!("**miss**, stays at {low}"),
            Tolerance::KnownMismatch(low, high) => format!("**miss**, stays at {low} to {high}"),
        };
        let (reference, error) = match &self.reference {
            ReferenceValue::Text(words) => (words.clone(), "–".to_owned()),
            &ReferenceValue::Number(expected) if expected == 0.0 => {
                (format_value(expected), format!("{:+.3}", self.model_value))
            }
            &ReferenceValue::Number(expected) => {
                (format_value(expected), format!("{:+.1} %", 100.0 * (self.model_value / expected - 1.0)))
            }
        };
        let Evidence { validation_group: group, kind, source } = self.evidence;
        let (label, actual, source) = (&self.label, format_value(self.model_value), source.citation());
        format!("| {group} | {kind} | {label} | {reference} | {actual} | {error} | {allowed} | {source} |")
    }
}

/// Formats a value with four significant digits, or exactly if it is an integer.
fn format_value(value: f64) -> String {
    if value == value.trunc() && value.abs() < 1e9 {
        return format!("{value}");
    }
    if value.abs() >= 1000.0 {
        return format!("{value:.0}");
    }
    if value.abs() < 1e-3 {
        return format!("{value:.3e}");
    }
    let digits = 3 - value.abs().log10().floor() as i32;
    format!("{value:.*}", digits.clamp(0, 6) as usize)
}

/// Prints the rows and asserts that each is within its tolerance. If `EKSSIM_VALIDATION` names a file, also appends the
/// rows and their source links to that file.
pub fn check_rows(rows: &[Row]) {
    let mut text: String = rows.iter().map(|row| row.to_markdown() + "\n").collect();
    eprint!("{text}");
    if let Some(path) = std::env::var_os("EKSSIM_VALIDATION") {
        text.extend(rows.iter().filter_map(|row| row.evidence.source.link_definition()));
        let mut file = std::fs::OpenOptions::new().create(true).append(true).open(path).expect("the table's file");
        file.write_all(text.as_bytes()).expect("the table is written");
    }
    let broken: Vec<String> = rows.iter().filter(|row| !row.is_within_tolerance()).map(Row::to_markdown).collect();
    assert!(broken.is_empty(), "outside the tolerance:\n{}", broken.join("\n"));
}

#[test]
fn known_mismatch_fails_if_the_value_leaves_its_range_or_the_range_covers_the_reference() {
    let holds = |actual, allowed| {
        rule_evidence("S1", crate::sources::FORMULA)
            .comparison_row("wait, s", 60.0, actual, allowed)
            .is_within_tolerance()
    };
    assert!(holds(165.0, Tolerance::KnownMismatch(150.0, 180.0)));
    assert!(!holds(61.0, Tolerance::KnownMismatch(150.0, 180.0)));
    assert!(!holds(500.0, Tolerance::KnownMismatch(150.0, 180.0)));
    assert!(!holds(165.0, Tolerance::KnownMismatch(50.0, 180.0)));
}
