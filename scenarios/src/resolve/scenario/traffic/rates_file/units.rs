//! Parses the unit of a request rate from a cell (`1.2K req/s`) or from a series name (`requests_per_min`).

use crate::text::source::table::{NumberFormat, normalize_column_name};

/// The default unit of a series. It applies to the values that have no unit suffix.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Unit {
    /// Requests per the given number of seconds.
    PerSeconds(f64),
    /// The number of requests in the period from one row to the next, as in a CloudWatch `Sum`.
    CountPerPeriod,
    /// A Prometheus counter, or the `increase()` of a counter. Neither is a rate.
    Counter,
    Unknown,
}

/// The words that may precede the slash in a throughput unit, such as `req` in `req/s`.
const THROUGHPUT_NOUNS: [&str; 10] = ["", "req", "reqs", "request", "requests", "r", "ops", "c", "calls", "queries"];

impl Unit {
    /// Infers the unit from the name of a column or series.
    pub fn from_name(name: &str) -> Unit {
        // Ignore the label selectors of a PromQL query, because a label value such as `path="/s"` can look like a unit.
        let outside_labels: String = name.split(['{', '}']).step_by(2).collect();
        let key = normalize_column_name(&outside_labels);
        let words: Vec<&str> = key.split('_').collect();
        let per = words.windows(2).filter(|pair| pair[0] == "per").find_map(|pair| seconds_per_unit(pair[1]));
        let is_rate = key == "rate" || name.contains("rate(") && !outside_labels.contains(['*', '/']);
        match per.or_else(|| words.iter().find_map(|word| seconds_per_abbreviated_unit(word))) {
            Some(seconds) => Unit::PerSeconds(seconds),
            None if is_rate => Unit::PerSeconds(1.0),
            None if name.contains("rate") => Unit::Unknown,
            None if name.contains("_total") => Unit::Counter,
            None if name.contains("RequestCount") && !name.contains("PerTarget") => Unit::CountPerPeriod,
            None => Unit::Unknown,
        }
    }
}

/// Parses a cell into its amount and the period of its unit in seconds, if it has a unit. For example, `5 req/min`
/// gives `(5.0, Some(60.0))`.
pub(super) fn parse_rate_cell(cell: &str, numbers: &NumberFormat) -> Option<(f64, Option<f64>)> {
    let (number, suffix) = numbers.split_number_and_unit(cell)?;
    let prefixes = [("Mil", 1e6), ("M", 1e6), ("K", 1e3), ("k", 1e3), ("", 1.0)];
    let (unit, factor) = prefixes.iter().find_map(|(prefix, factor)| Some((suffix.strip_prefix(prefix)?, factor)))?;
    let unit = unit.trim().to_ascii_lowercase();
    let seconds = match unit.split_once('/') {
        _ if unit.is_empty() => None,
        Some((noun, time)) if THROUGHPUT_NOUNS.contains(&noun.trim()) => Some(seconds_per_unit(time.trim())?),
        _ => Some(seconds_per_abbreviated_unit(&unit)?),
    };
    Some((number.parse::<f64>().ok()? * factor, seconds))
}

fn seconds_per_unit(time: &str) -> Option<f64> {
    match time {
        "s" | "sec" | "second" => Some(1.0),
        "m" | "min" | "minute" => Some(60.0),
        "h" | "hr" | "hour" => Some(3600.0),
        _ => None,
    }
}

fn seconds_per_abbreviated_unit(word: &str) -> Option<f64> {
    match word {
        "rps" | "reqps" | "qps" | "tps" => Some(1.0),
        "rpm" | "reqpm" | "qpm" => Some(60.0),
        _ => None,
    }
}
