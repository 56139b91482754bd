//! Infers the unit of a request rate from the name of a series, such as `requests_per_min`.

use crate::text::source::table::normalize_column_name;
use crate::text::typed_quantity::{period_named, period_of_abbreviation};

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

impl Unit {
    /// Infers the unit from the name of a column or series.
    pub fn from_name(name: &str) -> Unit {
        // Ignore the label selectors of a PromQL query, because a label value such as `path="/s"` can look like a unit.
        let outside_labels: String = name.split(['{', '}']).step_by(2).collect();
        let key = normalize_column_name(&outside_labels);
        let words: Vec<&str> = key.split('_').collect();
        let per = words.windows(2).filter(|pair| pair[0] == "per").find_map(|pair| period_named(pair[1]));
        let is_rate = key == "rate" || name.contains("rate(") && !outside_labels.contains(['*', '/']);
        match per.or_else(|| words.iter().find_map(|word| period_of_abbreviation(word))) {
            Some((seconds, _)) => Unit::PerSeconds(seconds),
            None if is_rate => Unit::PerSeconds(1.0),
            None if name.contains("rate") => Unit::Unknown,
            None if name.contains("_total") => Unit::Counter,
            None if name.contains("RequestCount") && !name.contains("PerTarget") => Unit::CountPerPeriod,
            None => Unit::Unknown,
        }
    }
}
