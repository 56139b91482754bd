//! Typed accessors for manifest values, which distinguish an absent value from an invalid one.
//!
//! For an invalid value, an accessor returns `None` and records the reason in the value's [`ImportState`]. The importer
//! continues, and all invalid values are reported together.

use super::{Node, Value};
use crate::text::problem::{self, did_you_mean};
use crate::text::quantity;
use std::cell::{Cell, OnceCell};

/// Records whether the importer has read or rejected a YAML value. All states compare as equal, so they do not affect
/// the comparison of nodes.
#[derive(Clone, Debug, Default)]
pub(crate) struct ImportState {
    read_status: Cell<ReadStatus>,
    /// The first reason why the value was rejected. The reason is boxed to save memory, because every YAML node has an
    /// `ImportState`.
    problem: OnceCell<Box<RejectionReason>>,
}

/// The reason why a value is invalid.
#[derive(Clone, Debug)]
pub(crate) enum RejectionReason {
    /// The value has the wrong type or is out of range. `found` describes the value, and may end with a hint. Only
    /// `found` is hidden when the message is redacted, so `expected` must not contain the value.
    Mismatch { expected: String, found: String },
    /// Any other reason, as a complete message. The message is never redacted, so it must not quote a possible secret.
    Other(String),
}

/// Whether an error message may quote the invalid value.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Redaction {
    ShowValue,
    /// The message hides the value. This is for input in which any value can be a secret, such as a Terraform plan.
    HideValue,
}

impl RejectionReason {
    /// Formats the error message, without a final period.
    pub fn message(&self, quoting: Redaction) -> String {
        match (self, quoting) {
            (RejectionReason::Mismatch { expected, found }, Redaction::ShowValue) => {
                problem::expected_found_message(expected, found)
            }
            (RejectionReason::Mismatch { expected, .. }, Redaction::HideValue) => {
                problem::expected_found_message(expected, "another value")
            }
            (RejectionReason::Other(message), _) => message.clone(),
        }
    }
}

impl PartialEq for ImportState {
    fn eq(&self, _: &ImportState) -> bool {
        true
    }
}

/// Whether the importer has used a value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ReadStatus {
    #[default]
    Unread,
    /// The importer has accessed the value. Each nested field has its own status.
    Read,
    /// The importer deliberately ignores the value and all its fields.
    Skipped,
}

/// A count or percentage of pods or nodes, such as `2` or `25%`. The corresponding Kubernetes type is `IntOrString`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum IntOrPercent {
    Int(u64),
    Percent(u64),
}

impl std::fmt::Display for IntOrPercent {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            IntOrPercent::Int(count) => write!(f, "{count}"),
            IntOrPercent::Percent(percent) => write!(f, "{percent}%"),
        }
    }
}

impl Node {
    /// Returns whether the importer has read the value, skipped it, or not accessed it yet.
    pub fn read_status(&self) -> ReadStatus {
        self.mark.read_status.get()
    }

    /// Returns the reason why the importer rejected the value, or `None` if the value was not rejected.
    pub fn problem(&self) -> Option<&RejectionReason> {
        self.mark.problem.get().map(Box::as_ref)
    }

    pub(super) fn mark_read(&self) {
        self.mark.read_status.set(self.read_status().max(ReadStatus::Read));
    }

    /// Marks the value as deliberately ignored. The importer then does not warn that the value's fields are unknown or
    /// not modeled.
    pub fn mark_skipped(&self) {
        self.mark.read_status.set(ReadStatus::Skipped);
    }

    /// Marks the value as invalid. The import will fail with the message `expected {expected}, found ...`. If the value
    /// was already rejected, the earlier reason is kept.
    pub fn reject(&self, expected: &str) {
        let text = self.text().unwrap_or_default();
        let hint = match text {
            _ if text.contains("{{") => "; render the template first",
            _ if text.starts_with('$') => "; substitute the variable first, for example with envsubst",
            _ => "",
        };
        self.reject_with_hint(expected, hint);
    }

    /// Marks the value as invalid, with a `hint` that follows the quoted value in the message.
    pub fn reject_with_hint(&self, expected: &str, hint: &str) {
        self.set_problem(RejectionReason::Mismatch {
            expected: expected.to_owned(),
            found: format!("{}{hint}", self.describe_value()),
        });
    }

    /// Marks the value as invalid, with a complete message. The message is never redacted.
    pub fn reject_with_message(&self, message: String) {
        self.set_problem(RejectionReason::Other(message));
    }

    fn set_problem(&self, problem: RejectionReason) {
        self.mark.problem.get_or_init(|| Box::new(problem));
    }

    /// Marks the value as having the wrong type. The error message does not quote the value. `{}`, `[]` and `""` are
    /// never rejected, because Helm charts use these empty values interchangeably.
    pub(super) fn reject_type(&self, expected: &str) {
        let found = match &self.value {
            _ if self.is_null() || self.is_empty() => return,
            Value::Scalar { .. } => "a single value",
            Value::List(_) => "a list",
            Value::Map(_) => "a mapping",
        };
        self.set_problem(RejectionReason::Mismatch { expected: expected.to_owned(), found: found.to_owned() });
    }

    /// Whether the value is `{}`, `[]` or `""`.
    pub fn is_empty(&self) -> bool {
        match &self.value {
            Value::Scalar { text, .. } => text.is_empty(),
            Value::List(items) => items.is_empty(),
            Value::Map(entries) => entries.is_empty(),
        }
    }

    fn reject_if_none<T>(&self, value: Option<T>, expected: &str) -> Option<T> {
        if value.is_none() {
            self.reject(expected);
        }
        value
    }

    /// Returns the text of a quoted or unquoted scalar.
    pub fn checked_text(&self) -> Option<&str> {
        if !matches!(self.value, Value::Scalar { .. }) {
            self.reject_type("a string");
        }
        self.text()
    }

    fn quoted_or_plain_integer(&self) -> Option<i64> {
        self.integer().or_else(|| self.text()?.parse().ok())
    }

    /// Parses a quoted or unquoted integer.
    pub fn checked_integer(&self) -> Option<i64> {
        self.reject_if_none(self.quoted_or_plain_integer(), "an integer")
    }

    /// Parses a non-negative integer.
    pub fn checked_count(&self) -> Option<u64> {
        self.reject_if_none(u64::try_from(self.checked_integer()?).ok(), "an integer of 0 or more")
    }

    /// Parses a quoted or unquoted boolean.
    pub fn checked_bool(&self) -> Option<bool> {
        let flag = self.boolean().or_else(|| self.text()?.to_ascii_lowercase().parse().ok());
        self.reject_if_none(flag, "true or false")
    }

    /// Parses a Kubernetes quantity, and returns it in milli-units, rounded up. For example, `500m` gives 500, and
    /// `1Ki` gives 1,024,000.
    pub fn checked_quantity(&self) -> Option<u128> {
        let amount = self.text().and_then(quantity::parse_milli_units).map(|(thousandths, _)| thousandths);
        self.reject_if_none(amount, "a quantity such as 500m, 2, 512Mi or 6G")
    }

    /// Parses one of the `allowed` values. An empty string counts as absent, as it does for the API server.
    pub fn checked_one_of(&self, allowed: &[&'static str]) -> Option<&'static str> {
        let text = self.checked_text().filter(|text| !text.is_empty())?;
        let found = allowed.iter().copied().find(|word| *word == text);
        if found.is_none() {
            let hint = did_you_mean(text, allowed.iter().copied());
            self.reject_with_hint(&format!("one of {}", allowed.join(", ")), &hint);
        }
        found
    }

    /// Parses a count or a percentage.
    pub fn checked_int_or_percent(&self) -> Option<IntOrPercent> {
        let value = match self.text().and_then(|text| text.strip_suffix('%')) {
            Some(percent) => percent.parse().ok().map(IntOrPercent::Percent),
            None => self.quoted_or_plain_integer().and_then(|count| count.try_into().ok()).map(IntOrPercent::Int),
        };
        self.reject_if_none(value, "an integer or a percentage such as 25%")
    }
}
