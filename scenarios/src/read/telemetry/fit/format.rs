//! Formats measured quantities in scenario syntax, without spurious precision.

use crate::text::quantity::{show_cpu, show_memory};
use sim_eks::list_format::{ListStyle, short_list};

/// The maximum number of names in a message.
const LISTED_NAMES_MAX: usize = 3;

/// Rounds to three significant digits.
pub(super) fn round_to_three_digits(value: f64) -> f64 {
    format!("{value:.2e}").parse().unwrap_or(value)
}

pub(super) fn format_as_millis(seconds: f64) -> String {
    format!("{}ms", round_to_three_digits((seconds * 1e9).round() / 1e6))
}

pub(super) fn format_seconds(seconds: f64) -> String {
    format!("{}s", seconds.round())
}

pub(super) fn format_rate(per_second: f64) -> String {
    format!("{}/s", round_to_three_digits(per_second))
}

pub(super) fn format_percent(fraction: f64) -> String {
    format!("{}%", round_to_three_digits((fraction * 1e8).round() / 1e6))
}

pub(super) fn format_cores(cores: f64) -> String {
    show_cpu((cores * 1e3).round() as u64)
}

pub(super) fn bytes_to_mib(bytes: f64) -> u64 {
    (bytes / f64::from(1 << 20)).ceil().max(1.0) as u64
}

pub(super) fn format_memory(bytes: f64) -> String {
    show_memory(bytes_to_mib(bytes))
}

/// Joins the first [`LISTED_NAMES_MAX`] names with commas, and appends the number of remaining names.
pub(super) fn name_list(names: &[impl AsRef<str>]) -> String {
    short_list(names, LISTED_NAMES_MAX, ListStyle::Commas)
}
