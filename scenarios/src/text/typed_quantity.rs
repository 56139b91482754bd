//! CPU, memory, rates and percentages as people type them in flags, scenario files and CSV files, and the checks of
//! whether a quantity is plausible.
//!
//! CPU and memory are respelled as Kubernetes quantities, which [`super::quantity`] parses. Manifests skip that step,
//! because the API server rejects `1GB`. They get the same check of plausibility.

use super::problem::truncated_input;
use super::quantity::{parse_cpu, parse_memory, parse_milli_units};
use super::source::table::NumberFormat;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::SimDuration;
use sim_kernel::duration_text::{parse_compact_duration, parse_typed_duration, time_unit};

const MIB: u128 = 1 << 20;
const NANOS_PER_SECOND: u64 = 1_000_000_000;

/// The words that may precede the slash in a rate, such as `req` in `req/s`.
const THROUGHPUT_NOUNS: [&str; 10] = ["", "req", "reqs", "request", "requests", "r", "ops", "c", "calls", "queries"];

/// A longer latency target in `m` is taken for a slip. Up to this one, people use minutes to say that any latency will do.
const LATENCY_IN_MINUTES_MAX: SimDuration = SimDuration::from_mins(10);

/// Spells CPU as Kubernetes does: `0.5 vCPU` becomes `0.5`. Text that is not understood is returned as it is.
pub fn kubernetes_cpu(text: &str) -> String {
    respell_cpu(text, &NumberFormat::TYPED).unwrap_or_else(|| text.to_owned())
}

/// Spells memory as Kubernetes does: `1 GiB` becomes `1Gi`, and `1GB` becomes `1G`. Text that is not understood is
/// returned as it is.
pub fn kubernetes_memory(text: &str) -> String {
    respell_memory(text, &NumberFormat::TYPED).unwrap_or_else(|| text.to_owned())
}

/// Parses CPU into millicores. The error describes a valid value.
pub(crate) fn parse_typed_cpu(text: &str) -> Result<u64, String> {
    parse_cpu(&kubernetes_cpu(text))
}

/// Parses memory into MiB, rounded up. The error describes a valid value.
pub(crate) fn parse_typed_memory(text: &str) -> Result<u64, String> {
    parse_memory(&kubernetes_memory(text))
}

/// Like [`kubernetes_cpu`], with the separators of a file's numbers.
pub(crate) fn respell_cpu(text: &str, numbers: &NumberFormat) -> Option<String> {
    let (number, unit) = numbers.split_number_and_unit(text.trim())?;
    let suffix = match unit.to_ascii_lowercase().trim_end_matches('s') {
        "core" | "cpu" | "vcpu" => "",
        "millicore" | "millicpu" | "mcpu" => "m",
        _ => unit,
    };
    Some(format!("{number}{suffix}"))
}

/// Like [`kubernetes_memory`], with the separators of a file's numbers.
pub(crate) fn respell_memory(text: &str, numbers: &NumberFormat) -> Option<String> {
    let (number, unit) = numbers.split_number_and_unit(text.trim())?;
    // To Kubernetes, `m` is a thousandth of a byte. It must not become `M`, or a manifest with this text would differ.
    if unit == "m" {
        return Some(format!("{number}m"));
    }
    let lowercase = unit.to_ascii_lowercase();
    let prefix = lowercase.strip_suffix('b').unwrap_or(&lowercase);
    let suffix = ["k", "M", "G", "T", "Ki", "Mi", "Gi", "Ti"].into_iter().find(|it| it.eq_ignore_ascii_case(prefix));
    Some(format!("{number}{}", suffix.unwrap_or(unit.strip_suffix('B').unwrap_or(unit))))
}

/// Parses a percentage with its sign, and returns the number before the sign.
pub(crate) fn parse_percent(text: &str) -> Option<f64> {
    text.trim().strip_suffix('%')?.trim().parse().ok().filter(|percent: &f64| percent.is_finite())
}

/// A number of requests, and the period in which they arrive.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Rate {
    pub amount: f64,
    /// The seconds and the symbol of the period, if the text has a unit.
    period: Option<(f64, &'static str)>,
}

impl Rate {
    /// Parses `200/s`, `1.2K req/s`, `200 QPS`, `1M requests per day` or a bare number.
    pub fn parse(text: &str, numbers: &NumberFormat) -> Option<Rate> {
        let (number, suffix) = numbers.split_number_and_unit(text.trim())?;
        let prefixes = [("Mil", 1e6), ("M", 1e6), ("K", 1e3), ("k", 1e3), ("", 1.0)];
        let (unit, factor) =
            prefixes.iter().find_map(|(prefix, factor)| Some((suffix.strip_prefix(prefix)?, factor)))?;
        let unit = unit.trim().to_ascii_lowercase();
        let period = match unit.split_once('/').or_else(|| unit.split_once("per ")) {
            _ if unit.is_empty() => None,
            Some((noun, time)) if THROUGHPUT_NOUNS.contains(&noun.trim()) => Some(period_named(time.trim())?),
            _ => Some(period_of_abbreviation(&unit)?),
        };
        Some(Rate { amount: number.parse::<f64>().ok()? * factor, period })
    }

    /// Returns the seconds of the period, if the text has a unit.
    pub fn period_s(self) -> Option<f64> {
        self.period.map(|(seconds, _)| seconds)
    }
}

/// Parses a rate into requests per second. A bare number is per second.
pub(crate) fn parse_typed_rate(text: &str) -> Option<f64> {
    let rate = Rate::parse(text, &NumberFormat::TYPED)?;
    Some(rate.amount / rate.period_s().unwrap_or(1.0)).filter(|rate| rate.is_finite())
}

/// Spells a rate as `NUMBER/UNIT`: `1,000 rps` becomes `1000/s`. Text that is not understood is returned as it is.
pub fn canonical_rate(text: &str) -> String {
    let Some(rate) = Rate::parse(text, &NumberFormat::TYPED).filter(|rate| rate.amount < 1e15) else {
        return text.to_owned();
    };
    // In floating point, 1.1k is not exactly 1100.
    let amount = format!("{:.14e}", rate.amount).parse().unwrap_or(rate.amount);
    format!("{amount}/{}", rate.period.map_or("s", |(_, symbol)| symbol))
}

/// Returns the seconds and the symbol of a rate's period, such as `min` or `day`.
pub(crate) fn period_named(name: &str) -> Option<(f64, &'static str)> {
    let (nanos, symbol) = time_unit(name).filter(|(nanos, _)| *nanos >= NANOS_PER_SECOND)?;
    Some(((nanos / NANOS_PER_SECOND) as f64, symbol))
}

/// Like [`period_named`], for the abbreviation of a whole unit, such as `rps`.
pub(crate) fn period_of_abbreviation(word: &str) -> Option<(f64, &'static str)> {
    match word {
        "rps" | "reqps" | "qps" | "tps" => period_named("s"),
        "rpm" | "reqpm" | "qpm" => period_named("m"),
        _ => None,
    }
}

/// Whether people may type this duration although the program that reads a manifest rejects it, as it does `5 min`.
pub(crate) fn is_informal_duration(text: &str) -> bool {
    parse_typed_duration(text).is_some() && parse_compact_duration(text).is_none()
}

/// What an amount of memory stands for, which decides what follows if it is tiny.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MemoryRole {
    Request,
    /// The limit of a container.
    Limit,
    /// Anything for which a few kilobytes make sense, such as a leak per minute.
    Other,
}

/// Returns what is wrong with a Kubernetes quantity of memory that is less than 1Mi.
pub(crate) fn check_memory(text: &str, role: MemoryRole) -> Option<(DiagnosticKind, String)> {
    let (thousandths, _) = parse_milli_units(text)?;
    if thousandths == 0 || thousandths >= 1_000 * MIB {
        return None;
    }
    let text = text.trim();
    let number = text.trim_end_matches(|c: char| !c.is_ascii_digit());
    let kind = match role {
        // No container starts with such a limit.
        MemoryRole::Limit => DiagnosticKind::InvalidValue,
        _ if matches!(&text[number.len()..], "" | "m") => DiagnosticKind::MissingUnit,
        MemoryRole::Request => DiagnosticKind::TinyRequest,
        MemoryRole::Other => return None,
    };
    Some((kind, format!("{} is less than 1Mi; did you mean {}Mi", truncated_input(text), truncated_input(number))))
}

/// Spells less than 1Mi in a form that nobody types, such as `0.008k`. The importer writes it for memory that it has
/// checked under its original spelling.
pub(crate) fn show_checked_bytes(bytes: u64) -> String {
    format!("{}.{:03}k", bytes / 1_000, bytes % 1_000)
}

/// Whether the text has the form of [`show_checked_bytes`].
pub(crate) fn is_checked_bytes(text: &str) -> bool {
    text.strip_suffix('k').and_then(|number| number.split_once('.')).is_some_and(|(_, decimals)| decimals.len() == 3)
}

/// Returns what is wrong with a latency target such as `200m`, which every run would meet.
pub fn check_latency_target(text: &str) -> Option<(DiagnosticKind, String)> {
    let number = text.trim().strip_suffix('m')?.trim_end();
    if number.parse::<f64>().is_err() || parse_typed_duration(text)? <= LATENCY_IN_MINUTES_MAX {
        return None;
    }
    let number = truncated_input(number);
    let problem = format!("{number}m is {number} minutes; did you mean {number}ms. For minutes, write {number}min");
    Some((DiagnosticKind::MissingUnit, problem))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    #[test]
    fn memory_is_respelled_for_kubernetes() {
        for (text, expected) in [
            ("1GB", "1G"),
            ("512mb", "512M"),
            ("1 GiB", "1Gi"),
            ("2gi", "2Gi"),
            ("1,024 MiB", "1024Mi"),
            ("1,5 GB", "1.5G"),
            ("64 KB", "64k"),
            ("1PiB", "1Pi"),
            ("8000 m", "8000m"),
        ] {
            assert_eq!(kubernetes_memory(text), expected);
        }
        for invalid in ["", "GB", "1 gallon", "-1GB", "1.2.3GB", "1 GB each", "1BB"] {
            assert!(parse_typed_memory(invalid).is_err(), "{invalid}");
        }
    }

    #[test]
    fn cpu_takes_cores_and_millicores() {
        for text in ["500m", "500 m", "0.5 vCPU", "0,5 cores", "500 millicores", "500mCPU"] {
            assert_eq!(parse_typed_cpu(text), Ok(500), "{text}");
        }
        for invalid in ["", "core", "500ms", "1 GB", "0.0001 cores"] {
            assert!(parse_typed_cpu(invalid).is_err(), "{invalid}");
        }
    }

    #[test]
    fn rates_have_one_canonical_form() {
        for (text, expected) in [
            ("1,000 rps", "1000/s"),
            ("1 000 req/s", "1000/s"),
            ("200 QPS", "200/s"),
            ("1.1k", "1100/s"),
            ("1.000/s", "1/s"),
            ("600 rpm", "600/m"),
            ("600 per minute", "600/m"),
            ("1000000/day", "1000000/d"),
            ("1M requests per day", "1000000/d"),
        ] {
            assert_eq!(canonical_rate(text), expected);
        }
        for invalid in ["", "/s", "many", "-5/s", "5m", "5/ms", "5/month", "5 MB/s", "1e999/s", "inf"] {
            assert_eq!(parse_typed_rate(invalid), None, "{invalid}");
        }
    }

    #[test]
    fn tiny_memory_is_judged_by_its_unit_and_role() {
        use DiagnosticKind::*;
        use MemoryRole::*;
        for (text, role, expected) in [
            ("8000m", Request, Some(MissingUnit)),
            ("512", Other, Some(MissingUnit)),
            ("512m", Limit, Some(InvalidValue)),
            ("512Ki", Limit, Some(InvalidValue)),
            ("1M", Request, Some(TinyRequest)),
            ("512Ki", Other, None),
            ("0", Limit, None),
            ("1Mi", Request, None),
            // The API server stores 1.2Gi in this form.
            ("1288490188800m", Limit, None),
        ] {
            assert_eq!(check_memory(text, role).map(|(kind, _)| kind), expected, "{text}");
        }
    }

    #[test]
    fn latency_target_of_many_minutes_needs_the_word() {
        for text in ["200m", "200 m", "10.5m"] {
            assert!(check_latency_target(text).is_some(), "{text}");
        }
        for text in ["200ms", "200min", "10m", "1h30m", "m", "infm"] {
            assert_eq!(check_latency_target(text), None, "{text}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 256, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn kubernetes_quantities_keep_their_value(
            text in r"\+?[0-9]{0,7}(\.[0-9]{0,4})?(|m|n|u|k|M|G|T|P|E|Ki|Mi|Gi|Ti|Pi|Ei|[eE][+-]?[0-9])",
        ) {
            prop_assert_eq!(parse_typed_memory(&text), parse_memory(&text));
            prop_assert_eq!(parse_typed_cpu(&text), parse_cpu(&text));
        }

        #[test]
        fn canonical_rate_keeps_the_value(text in r"[1-9][0-9]{0,2}(,000|\.[0-9])?[kM]? ?(|rps|QPS|rpm|req/s|/min|/h|per day)") {
            let [typed, canonical] = [&text, &canonical_rate(&text)].map(|it| parse_typed_rate(it).expect("a rate"));
            prop_assert!((typed / canonical - 1.0).abs() < 1e-12);
        }

        #[test]
        fn checked_bytes_are_recognized_and_exact(bytes in 1u64..1 << 20) {
            let text = show_checked_bytes(bytes);
            prop_assert!(is_checked_bytes(&text));
            prop_assert_eq!(parse_milli_units(&text), Some((u128::from(bytes) * 1_000, true)));
        }

        #[test]
        fn parsing_never_panics(text in "\\PC{0,20}|[0-9+.,eE /%mkMGiB\u{a0}\u{b5}]{0,12}") {
            let _ = (parse_typed_cpu(&text), parse_typed_memory(&text), parse_typed_rate(&text), parse_percent(&text));
            let _ = (canonical_rate(&text), check_memory(&text, MemoryRole::Request), check_latency_target(&text));
        }
    }
}
