//! Parsers for the values that traffic tables share: rates, fractions, distributions, bounded durations and client
//! policies.

use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use crate::text::typed_quantity::parse_typed_rate;
use sim_eks::parameters::Value;
use sim_eks::plan::traffic::{ClientPolicy, Demand, Reuse};
use sim_eks::quantity::show_duration;
use sim_kernel::{Distribution, SimDuration};
use std::ops::RangeInclusive;

pub(super) const ZERO: SimDuration = SimDuration::ZERO;
pub(super) const MILLISECOND: SimDuration = SimDuration::from_millis(1);
pub(crate) const SECOND: SimDuration = SimDuration::from_secs(1);
pub(crate) const HOUR: SimDuration = SimDuration::from_mins(60);
pub(crate) const MONTH: SimDuration = SimDuration::from_secs(31 * 86_400);

pub(crate) fn reject(fields: &Fields, key: &str, problem: impl Into<String>, errors: &mut Errors) {
    errors.add(fields.line_of(key), fields.key_path(key), problem);
}

/// Reports an error for each of `keys` that is set.
pub(super) fn reject_keys_if_set(fields: &Fields, keys: &[&str], problem: &str, errors: &mut Errors) {
    keys.iter().filter(|key| fields.has(key)).for_each(|key| reject(fields, key, problem, errors));
}

/// Parses the string under `key`, if the key is set. `expected` describes a valid value and is used in the error
/// message.
pub(crate) fn read_with_parser<T>(
    fields: &Fields,
    key: &str,
    expected: &str,
    parse: impl Fn(&str) -> Option<T>,
    errors: &mut Errors,
) -> Option<T> {
    let text = fields.text(key)?;
    let read = parse(text);
    if read.is_none() {
        reject(fields, key, format!("expected {expected}, found {}", quoted(text)), errors);
    }
    read
}

pub(crate) fn read_duration_in_range(
    fields: &Fields,
    key: &str,
    allowed: RangeInclusive<SimDuration>,
    errors: &mut Errors,
) -> Option<SimDuration> {
    let found = *fields.duration(key)?;
    if !allowed.contains(&found) {
        let [found, low, high] = [found, *allowed.start(), *allowed.end()].map(show_duration);
        reject(fields, key, format!("expected {low} to {high}, found {found}"), errors);
        return None;
    }
    Some(found)
}

/// Reads an integer as a `u32`. The range that the scenario format declares for the key must fit in 32 bits.
pub(super) fn read_u32(fields: &Fields, key: &str) -> Option<u32> {
    fields.count(key).map(|count| *count as u32)
}

/// Parses a rate that the simulator can send, as requests per second.
pub(super) fn parse_rate(text: &str) -> Option<f64> {
    parse_typed_rate(text).filter(is_valid_rate)
}

/// Parses a rate, or a multiple of `base` such as `3x`.
pub(super) fn parse_peak_rate(text: &str, base: f64) -> Option<f64> {
    match text.strip_suffix('x') {
        Some(factor) => Some(factor.trim().parse::<f64>().ok()? * base).filter(is_valid_rate),
        None => parse_rate(text),
    }
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "it is a filter")]
pub(super) fn is_valid_rate(rate: &f64) -> bool {
    (0.0..=Demand::RATE_MAX).contains(rate)
}

pub(crate) fn read_request_rate(fields: &Fields, key: &str, min: f64, errors: &mut Errors) -> Option<f64> {
    let expected = format!("a rate from {min}/s to {}/s such as 200/s or 600/m", Demand::RATE_MAX);
    read_with_parser(fields, key, &expected, |text| parse_rate(text).filter(|rate| *rate >= min), errors)
}

pub(crate) fn read_percent_fraction(fields: &Fields, key: &str, errors: &mut Errors) -> Option<f64> {
    let parse = |text: &str| <f64 as Value>::parse(text).ok().filter(|share| (0.0..=1.0).contains(share));
    read_with_parser(fields, key, "a percentage from 0% to 100%", parse, errors)
}

pub(crate) fn read_time_distribution(fields: &Fields, key: &str, errors: &mut Errors) -> Option<Distribution> {
    let text = fields.text(key)?;
    let problem = match Distribution::parse(text) {
        Ok(distribution) if (0.0..=HOUR.as_secs_f64()).contains(&distribution.mean()) => return Some(distribution),
        Ok(_) => format!("expected a mean of 0s to 1h, found {}", quoted(text)),
        Err(error) => error.to_string(),
    };
    reject(fields, key, problem, errors);
    None
}

pub(super) fn optional_str<'f>(fields: &'f Fields, key: &str) -> Option<&'f str> {
    fields.text(key).map(String::as_str)
}

pub(super) fn read_client_policy(fields: &Fields, errors: &mut Errors) -> ClientPolicy {
    ClientPolicy {
        timeout: read_duration_in_range(fields, "timeout", MILLISECOND..=HOUR, errors),
        retries: read_u32(fields, "retries"),
        backoff: read_duration_in_range(fields, "backoff", ZERO..=HOUR, errors),
        retry_budget: read_percent_fraction(fields, "retry_budget", errors),
        connections: match optional_str(fields, "connections") {
            Some("per-request") => Reuse::PerRequest,
            Some("multiplexed") => Reuse::Multiplexed,
            _ => Reuse::Pooled,
        },
    }
}
