//! The syntax of durations. Scenario keys, flags, distributions and rates all take their units of time from here.

use crate::SimDuration;

/// Each unit of time: its length in nanoseconds, its symbol, and the other names that people write.
pub const TIME_UNITS: [(u64, &str, &[&str]); 7] = [
    (1, "ns", &["nanosecond", "nanoseconds"]),
    (1_000, "us", &["\u{b5}s", "\u{3bc}s", "microsecond", "microseconds"]),
    (1_000_000, "ms", &["msec", "msecs", "millisecond", "milliseconds"]),
    (1_000_000_000, "s", &["sec", "secs", "second", "seconds"]),
    (60_000_000_000, "m", &["min", "mins", "minute", "minutes"]),
    (3_600_000_000_000, "h", &["hr", "hrs", "hour", "hours"]),
    (86_400_000_000_000, "d", &["day", "days"]),
];

/// Returns the nanoseconds and the symbol of a unit of time, such as `m`, `min` or `Minutes`.
pub fn time_unit(name: &str) -> Option<(u64, &'static str)> {
    let name = name.to_ascii_lowercase();
    for (nanos, symbol, other_names) in TIME_UNITS {
        if name == symbol || other_names.contains(&name.as_str()) {
            return Some((nanos, symbol));
        }
    }
    None
}

/// Parses a duration as people type it: `8m30s`, `200 ms`, `1.5 hours`, or `PT30M` as in ISO 8601.
pub fn parse_typed_duration(text: &str) -> Option<SimDuration> {
    parse_parts(text).map(|parsed| parsed.duration)
}

/// Parses a duration that another program reads too. Go, nginx and AWS take only a symbol directly after its number.
pub fn parse_compact_duration(text: &str) -> Option<SimDuration> {
    parse_parts(text).filter(|parsed| parsed.is_compact).map(|parsed| parsed.duration)
}

struct ParsedDuration {
    duration: SimDuration,
    is_compact: bool,
}

/// Adds up a sequence of numbers with units. Returns `None` on invalid input or overflow.
fn parse_parts(text: &str) -> Option<ParsedDuration> {
    let iso = text.trim().strip_prefix('P').map(|rest| rest.replace(['T', 't'], ""));
    let mut rest = iso.as_deref().unwrap_or(text).trim();
    if rest == "0" {
        return Some(ParsedDuration { duration: SimDuration::ZERO, is_compact: true });
    }
    let (mut nanos, mut is_compact) = (0u64, true);
    loop {
        let (number, after_number) = rest.split_at(rest.find(|c: char| !c.is_ascii_digit() && c != '.')?);
        let tail = after_number.trim_start();
        let (unit, tail) = tail.split_at(tail.find(|c: char| !c.is_alphabetic()).unwrap_or(tail.len()));
        let (scale, symbol) = time_unit(unit)?;
        is_compact &= after_number.starts_with(unit) && unit.eq_ignore_ascii_case(symbol);
        nanos = nanos.checked_add(multiply_decimal(number, scale)?)?;
        rest = tail.trim_start();
        if rest.is_empty() {
            return Some(ParsedDuration { duration: SimDuration::from_nanos(nanos), is_compact });
        }
    }
}

/// Multiplies a decimal number, given as text, by `scale`. The function uses integer arithmetic, because floating point
/// cannot represent a value such as 0.3 exactly.
fn multiply_decimal(number: &str, scale: u64) -> Option<u64> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    if whole.is_empty() && fraction.is_empty() || fraction.contains('.') || fraction.len() > 18 {
        return None;
    }
    let whole: u64 = if whole.is_empty() { 0 } else { whole.parse().ok()? };
    let mut nanos = u128::from(whole) * u128::from(scale);
    if !fraction.is_empty() {
        nanos += u128::from(fraction.parse::<u64>().ok()?) * u128::from(scale) / 10u128.pow(fraction.len() as u32);
    }
    u64::try_from(nanos).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Distribution;
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    #[test]
    fn only_symbols_directly_after_their_numbers_are_compact() {
        for text in ["90s", "1m30s", "1m 30s", "1.5M", "PT1M30S"] {
            assert_eq!(parse_compact_duration(text), Some(SimDuration::from_secs(90)), "{text}");
        }
        for text in ["90 s", "90\u{a0}s", "90sec", "1 min 30 s", "1.5 Minutes"] {
            assert_eq!(parse_typed_duration(text), Some(SimDuration::from_secs(90)), "{text}");
            assert_eq!(parse_compact_duration(text), None, "{text}");
        }
    }

    #[test]
    fn ambiguous_durations_are_rejected() {
        for text in ["", "P", "90", "1 30s", "1m 30", "1,500 s", "1 month", "min"] {
            assert_eq!(parse_typed_duration(text), None, "{text}");
        }
    }

    #[test]
    fn distribution_takes_a_duration_of_several_parts() {
        assert_eq!("uniform(1m30s, 2 min)".parse::<Distribution>(), "uniform(90s, 120s)".parse());
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 64, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn every_name_of_a_unit_gives_the_same_duration_and_distribution(count in 1u64..10_000, space in " ?") {
            for (nanos, symbol, names) in TIME_UNITS {
                let expected = format!("{count}{symbol}").parse::<Distribution>();
                prop_assert!(expected.is_ok());
                for name in names.iter().chain([&symbol]) {
                    let text = format!("{count}{space}{name}");
                    prop_assert_eq!(parse_typed_duration(&text), Some(SimDuration::from_nanos(count * nanos)));
                    prop_assert_eq!(&text.parse::<Distribution>(), &expected);
                }
            }
        }

        #[test]
        fn parsing_never_panics(text in "\\PC{0,20}|[0-9. PTmsind\u{b5}\u{a0}]{0,30}") {
            let _ = parse_typed_duration(&text);
        }
    }
}
