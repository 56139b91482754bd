//! The text syntax of distributions, as used in scenarios and on the command line.
//!
//! ```text
//!   0.3ms                                        a constant; only 0 needs no unit
//!   uniform(0.05ms, 0.3ms)                       positional arguments
//!   lognormal(median 38s, p95 75s, floor 24s)    named arguments
//!   lognormal(p50=40ms, p99=150ms)               another percentile, which is converted to the p95
//!   empirical(1ms: 92.6%, 2ms: 100%)             upper bucket bound: cumulative probability
//!   mixture(0.9: uniform(1ms, 2ms), 0.1: 5s)     probability: distribution
//! ```
//!
//! Parsing yields the float nearest to the decimal value. Formatting writes the fewest digits that parse back to the
//! same float.

use std::fmt;
use std::str::FromStr;

use serde::de::{self, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{Distribution, DistributionError, DistributionKind, STANDARD_NORMAL_P95, lognormal_kind};
use crate::duration_text::{parse_typed_duration, time_unit};
use crate::random::standard_normal_quantile;

/// The name, syntax and arguments of a kind of distribution.
struct DistributionSignature {
    name: &'static str,
    syntax: &'static str,
    arguments: &'static [Argument],
}

/// A named argument with its unit and optional default.
struct Argument {
    name: &'static str,
    unit: Unit,
    default: Option<f64>,
}

#[derive(Clone, Copy, PartialEq)]
enum Unit {
    Time,
    None,
    Probability,
}

const fn time_argument(name: &'static str) -> Argument {
    Argument { name, unit: Unit::Time, default: None }
}

const fn unitless_argument(name: &'static str) -> Argument {
    Argument { name, unit: Unit::None, default: None }
}

const SIGNATURES: [DistributionSignature; 10] = [
    DistributionSignature {
        name: "constant",
        syntax: "constant(5s), or just 5s",
        arguments: &[time_argument("value")],
    },
    DistributionSignature {
        name: "uniform",
        syntax: "uniform(low, high)",
        arguments: &[time_argument("low"), time_argument("high")],
    },
    DistributionSignature { name: "exponential", syntax: "exponential(mean)", arguments: &[time_argument("mean")] },
    DistributionSignature {
        name: "normal",
        syntax: "normal(mean, sd)",
        arguments: &[time_argument("mean"), time_argument("sd")],
    },
    DistributionSignature {
        name: "lognormal",
        syntax: "lognormal(median, p95) or lognormal(median, p95, floor), or names as in lognormal(median 40ms, p99 150ms)",
        arguments: &[
            time_argument("median"),
            time_argument("p95"),
            Argument { name: "floor", unit: Unit::Time, default: Some(0.0) },
        ],
    },
    DistributionSignature {
        name: "weibull",
        syntax: "weibull(scale, shape)",
        arguments: &[time_argument("scale"), unitless_argument("shape")],
    },
    DistributionSignature {
        name: "gamma",
        syntax: "gamma(shape, scale)",
        arguments: &[unitless_argument("shape"), time_argument("scale")],
    },
    DistributionSignature {
        name: "triangular",
        syntax: "triangular(low, mode, high)",
        arguments: &[time_argument("low"), time_argument("mode"), time_argument("high")],
    },
    DistributionSignature { name: "empirical", syntax: "empirical(1ms: 92.6%, 2ms: 100%)", arguments: &[] },
    DistributionSignature { name: "mixture", syntax: "mixture(0.9: 1ms, 0.1: 5s)", arguments: &[] },
];

/// The percentiles that can take the place of a log-normal distribution's p95.
const OTHER_PERCENTILES: [(&str, f64); 7] =
    [("p75", 0.75), ("p90", 0.9), ("p98", 0.98), ("p99", 0.99), ("p99.9", 0.999), ("p999", 0.999), ("p99.99", 0.9999)];

/// Returns the names of all distributions, for error messages.
pub(super) fn distribution_names() -> String {
    SIGNATURES.map(|signature| signature.name).join(", ")
}

impl FromStr for Distribution {
    type Err = DistributionError;

    /// Parses a distribution such as `0.3ms` or `lognormal(median 38s, p95 75s)`.
    fn from_str(text: &str) -> Result<Self, DistributionError> {
        parse_distribution(text, true)
    }
}

fn parse_distribution(text: &str, may_be_mixture: bool) -> Result<Distribution, DistributionError> {
    let text = text.trim();
    let Some((name, rest)) = text.split_once('(') else {
        if is_word(text) {
            return Err(error_for_name_without_arguments(text));
        }
        return Distribution::try_new(DistributionKind::Constant(parse_number(text, Unit::Time)?));
    };
    let name = name.trim();
    let signature =
        SIGNATURES.iter().find(|known| known.name == name).ok_or_else(|| unknown_distribution_error(name))?;
    let argument_list = rest.strip_suffix(')').ok_or_else(|| DistributionError::Unclosed { found: excerpt(text) })?;
    let kind = match signature.name {
        "empirical" => DistributionKind::Empirical(parse_histogram_points(signature, argument_list)?),
        "mixture" if may_be_mixture => DistributionKind::Mixture(parse_mixture_components(signature, argument_list)?),
        // Reject a nested mixture before parsing it, so that input cannot cause unbounded recursion.
        "mixture" => return Err(DistributionError::NestedMixture),
        _ => parse_parametric_distribution(signature, argument_list)?,
    };
    Distribution::try_new(kind)
}

fn parse_parametric_distribution(
    signature: &'static DistributionSignature,
    argument_list: &str,
) -> Result<DistributionKind, DistributionError> {
    let [a, b, c] = parse_arguments(signature, argument_list)?;
    Ok(match signature.name {
        "constant" => DistributionKind::Constant(a),
        "uniform" => DistributionKind::Uniform { low: a, high: b },
        "exponential" => DistributionKind::Exponential { mean: a },
        "normal" => DistributionKind::Normal { mean: a, sd: b },
        "lognormal" => lognormal_kind(a, b, c),
        "weibull" => DistributionKind::Weibull { scale: a, shape: b },
        "gamma" => DistributionKind::Gamma { shape: a, scale: b },
        "triangular" => DistributionKind::Triangular { low: a, mode: b, high: c },
        name => unreachable!("{name} has a signature, so it has a form"),
    })
}

/// Parses the arguments and returns them in the order of `signature.arguments`. Unused elements of the array are 0.
fn parse_arguments(
    signature: &'static DistributionSignature,
    argument_list: &str,
) -> Result<[f64; 3], DistributionError> {
    let mut values = [None; 3];
    let mut percentile = None;
    let is_separator = |c: char| c.is_whitespace() || c == '=' || c == ':';
    for item in split_at_top_level_commas(argument_list) {
        let (name, number) = match item.split_once(is_separator) {
            Some((mut name, number)) if name.starts_with(char::is_alphabetic) => {
                if let Some(other) = OTHER_PERCENTILES.iter().find(|(known, _)| *known == name) {
                    (name, percentile) = ("p95", Some(*other));
                }
                (Some(if name == "p50" { "median" } else { name }), number.trim_start_matches(is_separator))
            }
            _ => (None, item),
        };
        let index = signature.arguments.iter().enumerate().position(|(i, argument)| match name {
            Some(name) => argument.name == name,
            None => values[i].is_none(),
        });
        let unexpected = || DistributionError::UnexpectedArgument {
            law: signature.name,
            found: excerpt(item),
            form: signature.syntax,
        };
        let index = index.filter(|&i| values[i].is_none()).ok_or_else(unexpected)?;
        values[index] = Some(parse_number(number, signature.arguments[index].unit)?);
    }
    let mut filled = [0.0; 3];
    for (i, argument) in signature.arguments.iter().enumerate() {
        filled[i] = values[i].or(argument.default).ok_or(DistributionError::MissingArgument {
            law: signature.name,
            argument: argument.name,
            form: signature.syntax,
        })?;
    }
    if let Some(percentile) = percentile {
        filled[1] = lognormal_p95(filled[0], percentile, filled[1])?;
    }
    Ok(filled)
}

/// Returns the p95 of the log-normal distribution that has the value `found` at another percentile.
fn lognormal_p95(median: f64, (argument, p): (&'static str, f64), found: f64) -> Result<f64, DistributionError> {
    if found < median {
        let allowed = format!("at least the median ({median})");
        return Err(DistributionError::OutOfRange { law: "lognormal", argument, found, allowed });
    }
    let p95 = median * libm::pow(found / median, STANDARD_NORMAL_P95 / standard_normal_quantile(p));
    // Reports print this value, so it gets five digits.
    Ok(format!("{p95:.4e}").parse().unwrap_or(p95).max(median))
}

fn parse_histogram_points(
    signature: &'static DistributionSignature,
    argument_list: &str,
) -> Result<Vec<(f64, f64)>, DistributionError> {
    split_into_pairs(signature, argument_list)
        .map(|pair| {
            let (upper, cumulative) = pair?;
            Ok((parse_number(upper, Unit::Time)?, parse_number(cumulative, Unit::Probability)?))
        })
        .collect()
}

fn parse_mixture_components(
    signature: &'static DistributionSignature,
    argument_list: &str,
) -> Result<Vec<(f64, Distribution)>, DistributionError> {
    split_into_pairs(signature, argument_list)
        .map(|pair| {
            let (weight, distribution) = pair?;
            Ok((parse_number(weight, Unit::Probability)?, parse_distribution(distribution, false)?))
        })
        .collect()
}

/// Splits a list into `left: right` pairs.
fn split_into_pairs<'a>(
    signature: &'static DistributionSignature,
    argument_list: &'a str,
) -> impl Iterator<Item = Result<(&'a str, &'a str), DistributionError>> {
    split_at_top_level_commas(argument_list).map(|item| {
        let (left, right) = item.split_once(':').ok_or_else(|| DistributionError::UnexpectedArgument {
            law: signature.name,
            found: excerpt(item),
            form: signature.syntax,
        })?;
        Ok((left.trim(), right.trim()))
    })
}

/// Splits a list at the commas outside parentheses.
fn split_at_top_level_commas(argument_list: &str) -> impl Iterator<Item = &str> {
    let mut depth = 0_i64;
    let split = argument_list.split(move |c| {
        match c {
            '(' => depth += 1,
            ')' => depth -= 1,
            _ => {}
        }
        c == ',' && depth == 0
    });
    // An empty list has no items. An empty item between commas is kept, so that the caller rejects it.
    split.map(str::trim).filter(move |item| !(item.is_empty() && argument_list.trim().is_empty()))
}

fn is_word(text: &str) -> bool {
    text.chars().next().is_some_and(char::is_alphabetic) && text.chars().all(char::is_alphanumeric)
}

fn error_for_name_without_arguments(name: &str) -> DistributionError {
    match SIGNATURES.iter().find(|known| known.name == name) {
        Some(known) => DistributionError::MissingArgument {
            law: known.name,
            argument: known.arguments.first().map_or("list", |argument| argument.name),
            form: known.syntax,
        },
        None => unknown_distribution_error(name),
    }
}

fn unknown_distribution_error(name: &str) -> DistributionError {
    let found = excerpt(name);
    let lower = found.to_lowercase();
    let distances = SIGNATURES.map(|known| (strsim::levenshtein(&lower, known.name), known.name));
    let nearest = distances.into_iter().min().filter(|&(distance, name)| distance <= name.len() / 3);
    DistributionError::UnknownLaw { found, nearest: nearest.map(|(_, name)| name) }
}

/// Truncates input to 40 characters, to keep error messages readable.
fn excerpt(text: &str) -> String {
    let text = text.trim();
    match text.char_indices().nth(40) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}

/// Parses a time in seconds, a unitless number or a probability.
fn parse_number(text: &str, unit: Unit) -> Result<f64, DistributionError> {
    let not_a_number = || DistributionError::NotANumber { found: excerpt(text) };
    let unknown_unit = || DistributionError::UnknownUnit { found: excerpt(text), allowed: allowed_units(unit) };
    let end = text.find(|c: char| !(c.is_ascii_digit() || "+-.eE".contains(c))).unwrap_or(text.len());
    let (digits, suffix) = (&text[..end], text[end..].trim());
    if !digits.contains(|c: char| c.is_ascii_digit()) {
        return Err(not_a_number());
    }
    let (shift, factor) = match (unit, suffix) {
        (_, "") => (0, 1.0),
        (Unit::Probability, "%") => (-2, 1.0),
        (Unit::Time, _) => match time_unit(suffix) {
            // A power of ten is applied to the digits, so that the result is rounded only once.
            Some((nanos @ ..=1_000_000_000, _)) => (i64::from(nanos.ilog10()) - 9, 1.0),
            Some((nanos, _)) => (0, (nanos / 1_000_000_000) as f64),
            None => return parse_typed_duration(text).map(|sum| sum.as_secs_f64()).ok_or_else(unknown_unit),
        },
        _ => return Err(unknown_unit()),
    };
    let value = parse_times_power_of_ten(digits, shift).ok_or_else(not_a_number)?;
    if unit == Unit::Time && suffix.is_empty() && value != 0.0 {
        return Err(DistributionError::LacksUnit { found: excerpt(text) });
    }
    Ok(value * factor)
}

fn allowed_units(unit: Unit) -> &'static str {
    match unit {
        Unit::Time => "ns, us, ms, s, m, h or d",
        Unit::None => "a number without a unit",
        Unit::Probability => "% or no unit",
    }
}

/// Returns the decimal number `digits` multiplied by 10^`shift`. The result is rounded only once, so `0.3ms` becomes
/// the float nearest to 0.0003.
fn parse_times_power_of_ten(digits: &str, shift: i64) -> Option<f64> {
    let (mantissa, exponent) = match digits.split_once(['e', 'E']) {
        Some((mantissa, exponent)) => (mantissa, exponent.parse::<i64>().ok()?),
        None => (digits, 0),
    };
    format!("{mantissa}e{}", exponent.checked_add(shift)?).parse().ok()
}

impl fmt::Display for Distribution {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let t = |seconds: &f64| format_time(*seconds);
        match &self.0 {
            DistributionKind::Constant(value) => f.write_str(&t(value)),
            DistributionKind::Uniform { low, high } => write!(f, "uniform({}, {})", t(low), t(high)),
            DistributionKind::Exponential { mean } => write!(f, "exponential({})", t(mean)),
            DistributionKind::Normal { mean, sd } => write!(f, "normal({}, {})", t(mean), t(sd)),
            DistributionKind::LogNormal { median, p95, floor, .. } => {
                write!(f, "lognormal(median {}, p95 {}", t(median), t(p95))?;
                if *floor > 0.0 {
                    write!(f, ", floor {}", t(floor))?;
                }
                f.write_str(")")
            }
            DistributionKind::Weibull { scale, shape } => write!(f, "weibull(scale {}, shape {shape})", t(scale)),
            DistributionKind::Gamma { shape, scale } => write!(f, "gamma(shape {shape}, scale {})", t(scale)),
            DistributionKind::Triangular { low, mode, high } => {
                write!(f, "triangular({}, {}, {})", t(low), t(mode), t(high))
            }
            DistributionKind::Empirical(points) => {
                let entries = points
                    .iter()
                    .map(|(upper, cumulative)| format!("{}: {}%", t(upper), format_times_power_of_ten(*cumulative, 2)));
                write!(f, "empirical({})", entries.collect::<Vec<_>>().join(", "))
            }
            DistributionKind::Mixture(parts) => {
                let entries = parts.iter().map(|(weight, distribution)| format!("{weight}: {distribution}"));
                write!(f, "mixture({})", entries.collect::<Vec<_>>().join(", "))
            }
        }
    }
}

/// Formats seconds in the most readable unit that round-trips to the same float.
fn format_time(seconds: f64) -> String {
    let size = seconds.abs();
    for (unit, factor) in [("h", 3600.0), ("m", 60.0)] {
        let count = seconds / factor;
        let text = count.to_string();
        if size >= 2.0 * factor && text.len() <= 4 && count * factor == seconds {
            return text + unit;
        }
    }
    let (shift, unit) = match size {
        0.0 | 1.0.. => (0, "s"),
        1e-4.. => (3, "ms"),
        1e-7.. => (6, "us"),
        _ => (9, "ns"),
    };
    format_times_power_of_ten(seconds, shift) + unit
}

/// Formats `value` times 10^`shift` by moving the decimal point. Writes the fewest digits that identify the float.
fn format_times_power_of_ten(value: f64, shift: i32) -> String {
    if value == 0.0 {
        return "0".to_owned();
    }
    let text = format!("{value:e}");
    let (mantissa, exponent) = text.split_once('e').expect("the scientific form has an exponent");
    let exponent = exponent.parse::<i32>().expect("an exponent is a number") + shift;
    let (sign, mantissa) = mantissa.strip_prefix('-').map_or(("", mantissa), |positive| ("-", positive));
    if !(-7..=20).contains(&exponent) {
        return format!("{sign}{mantissa}e{exponent}");
    }
    let digits = mantissa.replace('.', "");
    if exponent < 0 {
        let zeros = "0".repeat(exponent.unsigned_abs() as usize - 1);
        return format!("{sign}0.{zeros}{digits}");
    }
    let whole = exponent as usize + 1;
    if digits.len() <= whole {
        return format!("{sign}{digits}{}", "0".repeat(whole - digits.len()));
    }
    format!("{sign}{}.{}", &digits[..whole], &digits[whole..])
}

impl Serialize for Distribution {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Distribution {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_str(DistributionVisitor)
    }
}

/// Deserializes a distribution from a string.
struct DistributionVisitor;

impl Visitor<'_> for DistributionVisitor {
    type Value = Distribution;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a distribution such as \"0.3ms\" or \"lognormal(median 38s, p95 75s)\"")
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Distribution, E> {
        text.parse().map_err(E::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_error_message(text: &str) -> String {
        text.parse::<Distribution>().expect_err("the text is invalid").to_string()
    }

    #[test]
    fn canonical_text_round_trips() {
        let texts = [
            "0.3ms",
            "38s",
            "0s",
            "-2ms",
            "2.5h",
            "899s",
            "15ns",
            "uniform(50us, 0.3ms)",
            "exponential(2ms)",
            "normal(899s, 50s)",
            "lognormal(median 38s, p95 75s, floor 24s)",
            "lognormal(median 0.2ms, p95 0.35ms)",
            "weibull(scale 2s, shape 1.5)",
            "gamma(shape 2, scale 1s)",
            "triangular(3.5m, 6m, 10m)",
            "empirical(1ms: 92.6%, 2ms: 94.9%, 1s: 100%)",
            "mixture(0.9: uniform(1ms, 2ms), 0.1: 5s)",
        ];
        for text in texts {
            let distribution: Distribution = text.parse().unwrap_or_else(|error| panic!("{text}: {error}"));
            assert_eq!(distribution.to_string(), text);
        }
    }

    #[test]
    fn alternative_syntax_is_normalized() {
        let pairs = [
            ("0", "0s"),
            (" 1e-3 s", "1ms"),
            ("50\u{b5}s", "50us"),
            ("constant(5s)", "5s"),
            ("1d", "24h"),
            ("uniform(1d, 1.5d)", "uniform(24h, 36h)"),
            ("lognormal(38s, 75s)", "lognormal(median 38s, p95 75s)"),
            ("lognormal(p95 75s, median 38s)", "lognormal(median 38s, p95 75s)"),
            ("uniform( 60s ,high 2m)", "uniform(60s, 2m)"),
            ("empirical(1ms: 0, 2ms: 1)", "empirical(1ms: 0%, 2ms: 100%)"),
        ];
        for (text, expected) in pairs {
            assert_eq!(
                text.parse::<Distribution>().map(|distribution| distribution.to_string()),
                Ok(expected.to_owned()),
                "{text}"
            );
        }
    }

    #[test]
    fn errors_say_what_was_found_and_what_is_allowed() {
        let pairs = [
            ("lognorml(1s, 2s)", "unknown distribution `lognorml`; did you mean lognormal"),
            ("", "expected a number such as 0.3ms, 38s or 5m, found ``"),
            (
                "nan",
                "unknown distribution `nan`; expected one of constant, uniform, exponential, normal, lognormal, weibull, gamma, triangular, empirical, mixture",
            ),
            ("5 parsecs", "invalid unit in `5 parsecs`; expected ns, us, ms, s, m, h or d"),
            ("uniform(1s, 2s", "`uniform(1s, 2s` must end with the `)` that closes its first `(`"),
            ("uniform(1s)", "uniform: missing argument high; expected uniform(low, high)"),
            ("uniform", "uniform: missing argument low; expected uniform(low, high)"),
            ("uniform(1s, 2s, 3s)", "uniform: unexpected argument `3s`; expected uniform(low, high)"),
            ("uniform(1s, low 2s)", "uniform: unexpected argument `low 2s`; expected uniform(low, high)"),
            ("uniform(2s, 1s)", "uniform: high is out of range; expected at least the low (2), found 1"),
            ("exponential(0s)", "exponential: mean is out of range; expected more than 0, found 0"),
            ("5", "missing unit in `5`; expected ns, us, ms, s, m, h or d"),
            ("uniform(1, 2s)", "missing unit in `1`; expected ns, us, ms, s, m, h or d"),
            ("exponential(1e400s)", "exponential: mean is out of range; expected -10^9 to 10^9, found inf"),
            ("gamma(2s, 1s)", "invalid unit in `2s`; expected a number without a unit"),
            ("mixture(0.5: 1s)", "mixture: the weights must add up to 1, found 0.5"),
            (
                "mixture(1: mixture(1: 1s))",
                "mixture: mixtures cannot be nested; multiply the weights and write a single mixture",
            ),
            ("empirical()", "empirical: the last cumulative probability must be 1 (100%), found 0"),
            (
                "empirical(2s: 50%, 1s: 100%)",
                "empirical: bucket bound is out of range; expected more than the previous bound, found 1",
            ),
            ("empirical(2s)", "empirical: unexpected argument `2s`; expected empirical(1ms: 92.6%, 2ms: 100%)"),
        ];
        for (text, expected) in pairs {
            assert_eq!(parse_error_message(text), expected, "{text}");
        }
    }

    #[test]
    fn errors_for_long_input_are_short() {
        assert!(parse_error_message(&"mixture(".repeat(100_000)).len() < 200);
        assert!(parse_error_message(&"\u{1f980}".repeat(100_000)).len() < 400);
    }
}
