//! Multiplies a parameter's value, given as text, by a factor.

use reports::significant;
use sim_eks::quantity::parse_duration;

/// Multiplies a parameter value by `factor`. If the value contains several durations, as a distribution does, each is
/// multiplied. Counts are rounded to integers, and other values to three significant digits. Returns `None` if the
/// value cannot be scaled or does not change.
pub(super) fn scale_value(text: &str, kind: &str, factor: f64) -> Option<String> {
    let number = || text.parse::<f64>().ok().filter(|number| *number != 0.0);
    let scaled = match kind {
        "count" => format!("{:.0}", (number()? * factor).max(1.0)),
        "number" => round_to_three_digits(number()? * factor).to_string(),
        _ if kind.contains("duration") => {
            text.split_inclusive(is_separator).map(|word| scale_duration(word, factor)).collect()
        }
        _ => return None,
    };
    (scaled != text).then_some(scaled)
}

/// Multiplies `word` by `factor` if it is a duration, and keeps its trailing separator. The result is in seconds.
fn scale_duration(word: &str, factor: f64) -> String {
    let (value, separator) = word.split_at(word.find(is_separator).unwrap_or(word.len()));
    match parse_duration(value) {
        Ok(time) if value.ends_with(char::is_alphabetic) => {
            format!("{}s{separator}", round_to_three_digits(time.as_secs_f64() * factor))
        }
        _ => word.to_owned(),
    }
}

fn is_separator(c: char) -> bool {
    !c.is_alphanumeric() && c != '.'
}

fn round_to_three_digits(value: f64) -> f64 {
    significant(value, 3).replace(',', "").parse().unwrap_or(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scaling_multiplies_numbers_and_every_duration_in_a_value() {
        for (text, kind, expected) in [
            ("1m30s", "duration", Some("180s")),
            (
                "lognormal(median 5ms, p95 8ms)",
                "distribution of durations",
                Some("lognormal(median 0.01s, p95 0.016s)"),
            ),
            (
                "mixture(0.9: 2s, 0.1: uniform(1m, 3m))",
                "distribution of durations",
                Some("mixture(0.9: 4s, 0.1: uniform(120s, 360s))"),
            ),
            ("12", "count", Some("24")),
            ("0.25", "number", Some("0.5")),
            ("0", "count", None),
            ("auto", "duration", None),
            ("true", "flag", None),
        ] {
            assert_eq!(scale_value(text, kind, 2.0).as_deref(), expected, "{text}");
        }
    }
}
