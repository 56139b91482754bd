//! Formats numbers with their units and intervals, and with only as many digits as their precision justifies.

use sim_study::{Estimate, Unit};

/// The placeholder for a missing value.
pub(crate) const MISSING_VALUE: &str = "–";
/// An interval that is narrower than this comes from floating-point error.
const ROUNDING_ERROR_MAX: f64 = 1e-9;

/// Formats a value with its unit: `99.93 %`, `5.1 ms`, `8m12s`, `1,667`.
pub fn show(unit: Unit, value: f64) -> String {
    match unit {
        _ if !value.is_finite() => MISSING_VALUE.to_owned(),
        Unit::Share => format!("{} %", format_percent(value)),
        Unit::Seconds => format_duration(value),
        Unit::Count => format_count(value),
        Unit::PerSecond => format!("{}/s", significant(value, 3)),
        Unit::Usd => format!("{} USD", format_with_decimals(value, 2)),
    }
}

/// Formats an estimate with its 95 % interval, if any: `99.93 % ±0.02`, `8m12s ±31s`.
///
/// If the interval includes impossible values, such as a negative count, the minimum and maximum of the runs are shown
/// instead: `5 % [0–31]`.
///
/// A measured period may not have ended when a run ends. If this happened in some runs, the mean is shown as a lower
/// bound: `> 7m`. If it happened in all runs, an outage is shown as `> 7m, ongoing`. The wait for an event, such as a
/// recovery, is then shown as `never`.
pub(crate) fn show_estimate(estimate: &Estimate) -> String {
    estimate_text(estimate, true)
}

/// Like [`show_estimate`], but omits the `±0` if all runs have the same value.
pub(crate) fn format_estimate(estimate: &Estimate) -> String {
    estimate_text(estimate, false)
}

/// Returns whether a latency in seconds stands for requests that were not served, or was computed from such a one.
pub(crate) fn is_not_served(seconds: f64) -> bool {
    seconds.abs() >= sim_study::NOT_SERVED_S / 1000.0
}

fn estimate_text(estimate: &Estimate, shows_zero_width: bool) -> String {
    if estimate.unfinished > 0 && estimate.unfinished >= estimate.n {
        return format_unfinished_period(estimate, estimate.mean);
    }
    let at_least = if estimate.unfinished > 0 { "> " } else { "" };
    let Some(mean) = estimate.mean else { return MISSING_VALUE.to_owned() };
    let [min, max] = possible_value_range(estimate);
    let shown = match (estimate.half_width.filter(|half| half.is_finite() && mean.is_finite()), estimate.range) {
        (Some(half), Some([_, high])) if estimate.unit == Unit::Seconds && is_not_served(high) && mean < half => {
            show(estimate.unit, mean)
        }
        (Some(half), Some(range)) if range[0] < range[1] && (mean - half < min || mean + half > max) => {
            format_with_range(estimate.unit, mean, range)
        }
        (Some(half), _) if half != 0.0 || shows_zero_width => format_with_half_width(estimate.unit, mean, half),
        _ => show(estimate.unit, mean),
    };
    format!("{at_least}{shown}")
}

/// Returns the lowest and the highest value that a metric can have. The lowest is 0, except for a difference between
/// runs, which can be negative. The highest is 1 for a fraction, except for the ratio of demand to capacity, which can
/// exceed 100 %. Other metrics have no upper bound.
pub(crate) fn possible_value_range(estimate: &Estimate) -> [f64; 2] {
    let [low, high] = estimate.range.unwrap_or([0.0, 1.0]);
    let is_demand = estimate.name.starts_with("limit.") || estimate.name == "dns.utilization.peak";
    let is_fraction = estimate.unit == Unit::Share && high <= 1.0 && !is_demand;
    [if low < 0.0 { f64::NEG_INFINITY } else { 0.0 }, if is_fraction { 1.0 } else { f64::INFINITY }]
}

/// Returns whether a metric is the length of an outage or delay. If such a period is still ongoing when the run ends,
/// it must not be shown as "never", because a reader would conclude that there was no outage.
fn is_outage_metric(estimate: &Estimate) -> bool {
    let kinds = [
        "error_burst",
        "outage",
        "downtime",
        "degraded",
        "election",
        "failover",
        "alarm",
        "time_lost",
        "time_down",
        "time_slow",
    ];
    let families = [
        "api.outage.",
        "api.time_",
        "autoscaler.",
        "deployments.rollout",
        "dns.delay.",
        "exec.hang.",
        "fargate.placed.",
        "fargate.wait.",
    ];
    kinds.iter().any(|kind| estimate.name.ends_with(kind))
        || families.iter().any(|family| estimate.name.starts_with(family))
}

/// Formats a measured period that had not ended when the run ended. `elapsed_s` is the period's length up to that time, in
/// seconds.
pub(crate) fn format_unfinished_period(estimate: &Estimate, elapsed_s: Option<f64>) -> String {
    match elapsed_s.filter(|_| is_outage_metric(estimate)) {
        Some(elapsed_s) => format!("> {}, ongoing", show(estimate.unit, elapsed_s)),
        None => "never".to_owned(),
    }
}

/// Describes in how many runs a measured period had not ended when the run ended: `never in 3 of 18 runs`. Returns
/// `None` if this happened in no run or in all runs.
pub(crate) fn describe_unfinished_runs(estimate: &Estimate) -> Option<String> {
    let Estimate { unfinished, n, .. } = estimate;
    (*unfinished > 0 && unfinished < n).then(|| {
        let state = if is_outage_metric(estimate) { "ongoing at the end" } else { "never" };
        format!("{state} in {unfinished} of {n} runs")
    })
}

/// Strips the interval or range from a formatted value.
pub(crate) fn without_interval(shown: &str) -> &str {
    shown.split(['±', '(', '[']).next().unwrap_or_default().trim_end()
}

/// Formats a mean with the minimum and maximum of the runs, in the mean's unit: `99.6 % [98–100]`, `41 s [0–245]`.
pub(crate) fn format_with_range(unit: Unit, mean: f64, [low, high]: [f64; 2]) -> String {
    if unit == Unit::Seconds && mean >= 120.0 {
        let end = |value: f64| if value < 60.0 { format!("{value:.0}s") } else { format_long_duration(value) };
        return format!("{} [{}–{}]", format_long_duration(mean), end(low), end(high));
    }
    let (factor, suffix) = display_scale(unit, mean);
    let short = |value: f64| match unit {
        Unit::Share => without_trailing_zeros(format_percent(value)),
        _ => significant(value * factor, 2),
    };
    format!("{}{suffix} [{}–{}]", short(mean), short(low), short(high))
}

/// Formats a value and its confidence interval as two strings, such as `5m25s` and `(4m50s to 6m01s)`. A narrower
/// interval gets more digits. For a duration, the interval is `None` if both of its ends round to the same text.
pub(crate) fn format_with_interval(unit: Unit, value: f64, [low, high]: [f64; 2]) -> (String, Option<String>) {
    let (scale, suffix) = match unit {
        _ if show(unit, low) == show(unit, high) && (unit == Unit::Seconds || high - low < ROUNDING_ERROR_MAX) => {
            return (show(unit, value), None);
        }
        Unit::Seconds if high >= 120.0 => {
            return (format_duration(value), Some(format!("({} to {})", format_duration(low), format_duration(high))));
        }
        _ => display_scale(unit, high),
    };
    let mut decimals = half_width_decimal_places((high - low) / 2.0 * scale).min(6);
    // A success rate below 100 % must not look perfect.
    while unit == Unit::Share
        && value < 1.0
        && decimals < 6
        && format_with_decimals(value * scale, decimals).starts_with("100")
    {
        decimals += 1;
    }
    let [value, low, high] = [value, low, high].map(|number| format_with_decimals(number * scale, decimals));
    (format!("{value}{suffix}"), Some(format!("({low} to {high}{suffix})")))
}

/// Formats a number of runs: `1 run`, `1,300 runs`.
pub(crate) fn format_run_count(runs: u32) -> String {
    format!("{} run{}", format_count(f64::from(runs)), if runs == 1 { "" } else { "s" })
}

/// Returns the note `n=1: no interval` if there are too few runs for an interval.
pub(crate) fn missing_interval_note(n: u32) -> Option<String> {
    (n < 2).then(|| format!("n={n}: no interval"))
}

/// Formats a probability as a percentage: `44.4 %`.
pub(crate) fn format_probability(p: f64) -> String {
    format!("{} %", significant(p * 100.0, 3))
}

/// Formats a mean with the half-width of its confidence interval: `5.1 ms ±0.4`.
pub(crate) fn format_with_half_width(unit: Unit, mean: f64, half: f64) -> String {
    if half == 0.0 {
        return format!("{} ±0", show(unit, mean));
    }
    let (scale, suffix) = match unit {
        Unit::Seconds if mean.abs() >= 120.0 => {
            return format!("{} ±{}", format_duration(mean), format_half_width(half));
        }
        _ => display_scale(unit, mean),
    };
    let (mean, half) = (mean * scale, half * scale);
    // Use enough digits that a nonzero mean does not round to zero. Show at most four significant digits. Percentages
    // are an exception, because a value close to 100 % needs up to four decimals.
    let max_decimals = if unit == Unit::Share { 4 } else { decimal_places_for_precision(mean, 3).min(4) };
    let decimals = half_width_decimal_places(half).max(decimal_places_for_precision(mean, 0).min(1)).min(max_decimals);
    let unit_of_last_place = libm::pow(10.0, -(decimals as f64));
    format!(
        "{}{suffix} ±{}",
        format_with_decimals(mean, decimals),
        format_with_decimals(half.max(unit_of_last_place), decimals)
    )
}

/// Returns the multiplier and the unit suffix for displaying a value of magnitude `size`.
fn display_scale(unit: Unit, size: f64) -> (f64, &'static str) {
    match unit {
        Unit::Share => (100.0, " %"),
        Unit::Seconds => duration_display_scale(size),
        Unit::Count => (1.0, ""),
        Unit::PerSecond => (1.0, "/s"),
        Unit::Usd => (1.0, " USD"),
    }
}

/// Formats a fraction as a percentage without the `%` sign, with enough digits that 0.99999 does not round to 100.
fn format_percent(value: f64) -> String {
    let percent = value * 100.0;
    if percent == 0.0 || percent == 100.0 {
        return format_with_decimals(percent, 0);
    }
    (2..=6)
        .map(|decimals| format_with_decimals(percent, decimals))
        .find(|shown| !matches!(shown.trim_end_matches('0').trim_end_matches('.'), "100" | "" | "-" | "0"))
        .unwrap_or_else(|| format_with_decimals(percent, 6))
}

fn format_duration(value: f64) -> String {
    if is_not_served(value) {
        return "not served".to_owned();
    }
    if value.abs() < 120.0 {
        let (scale, suffix) = duration_display_scale(value);
        return format!("{}{suffix}", significant(value * scale, 3));
    }
    format_long_duration(value)
}

/// Formats a duration of at least a minute, given in seconds: `1m46s`, `8m`, `2h05m`.
fn format_long_duration(value: f64) -> String {
    let sign = if value < 0.0 { "-" } else { "" };
    let whole = value.abs().round() as u64;
    let (hours, minutes, rest) = (whole / 3_600, whole / 60 % 60, whole % 60);
    match hours {
        0 if rest == 0 => format!("{sign}{minutes}m"),
        0 => format!("{sign}{minutes}m{rest:02}s"),
        _ => format!("{sign}{hours}h{minutes:02}m"),
    }
}

fn duration_display_scale(value: f64) -> (f64, &'static str) {
    match value.abs() {
        0.0 => (1.0, " s"),
        v if v < 0.000_999_5 => (1e6, " us"),
        v if v < 0.999_5 => (1e3, " ms"),
        _ => (1.0, " s"),
    }
}

fn format_count(value: f64) -> String {
    if value.fract() == 0.0 || value.abs() >= 1000.0 {
        format_with_decimals(value, 0)
    } else {
        format_with_decimals(value, 1)
    }
}

/// Returns the number of decimal places at which `value` has `extra_digits + 1` significant digits. Returns 0 if the
/// integer part already has that many digits.
fn decimal_places_for_precision(value: f64, extra_digits: i32) -> usize {
    if value == 0.0 {
        return 0;
    }
    let magnitude = libm::floor(libm::log10(value.abs())) as i32;
    (extra_digits - magnitude).clamp(0, 9) as usize
}

/// Formats the half-width of a confidence interval whose mean is shown in minutes or hours: `31s`, `2m10s`.
fn format_half_width(half: f64) -> String {
    if half < 60.0 {
        format!("{}s", format_with_decimals(half, half_width_decimal_places(half)))
    } else {
        format_long_duration(half)
    }
}

/// Returns the number of decimal places for the half-width of a confidence interval. The half-width gets one
/// significant digit, or two if its first digit is 1.
fn half_width_decimal_places(half: f64) -> usize {
    let for_one_digit = decimal_places_for_precision(half, 0);
    let leading = format!("{half:.1e}");
    if leading.starts_with('1') { decimal_places_for_precision(half, 1).max(for_one_digit) } else { for_one_digit }
}

/// Formats a value with `digits` significant digits and no trailing zeros.
pub fn significant(value: f64, digits: i32) -> String {
    without_trailing_zeros(format_with_decimals(value, decimal_places_for_precision(value, digits - 1)))
}

fn without_trailing_zeros(shown: String) -> String {
    match shown.contains('.') {
        true => shown.trim_end_matches('0').trim_end_matches('.').to_owned(),
        false => shown,
    }
}

/// Rounds a value to ten significant digits, to remove floating-point noise.
pub(crate) fn round_off_float_noise(value: f64) -> f64 {
    format!("{value:.9e}").parse().unwrap_or(value)
}

/// Formats a value with `decimals` decimal places and comma thousands separators.
pub(crate) fn format_with_decimals(value: f64, decimals: usize) -> String {
    let plain = format!("{:.decimals$}", value.abs());
    let (whole, fraction) = plain.split_once('.').unwrap_or((&plain, ""));
    let mut grouped = String::new();
    for (at, digit) in whole.chars().enumerate() {
        if at > 0 && (whole.len() - at).is_multiple_of(3) {
            grouped.push(',');
        }
        grouped.push(digit);
    }
    let negative = value < 0.0 && plain.bytes().any(|b| (b'1'..=b'9').contains(&b));
    let sign = if negative { "-" } else { "" };
    if fraction.is_empty() { format!("{sign}{grouped}") } else { format!("{sign}{grouped}.{fraction}") }
}

/// Formats a chance as `always`, `never` or a whole percentage, which is never rounded to either of them.
pub fn format_chance(probability: f64) -> String {
    match probability {
        _ if probability >= 1.0 => "always".to_owned(),
        _ if probability <= 0.0 => "never".to_owned(),
        _ => format!("{:.0} %", (100.0 * probability).clamp(1.0, 99.0)),
    }
}

/// Formats the longest time of any run as `up to 6m51s`. `maxima` has the longest time of each service or client. If
/// one of them is unknown, the longest of their mean times, `mean_s`, is given and called a mean.
pub(crate) fn format_longest_time(maxima: impl Iterator<Item = Option<f64>>, mean_s: f64) -> String {
    match maxima.collect::<Option<Vec<f64>>>() {
        Some(maxima) => format!("up to {}", show(Unit::Seconds, maxima.into_iter().fold(mean_s, f64::max))),
        None => format!("at most {} on average", show(Unit::Seconds, mean_s)),
    }
}

/// Formats a difference with its interval: `+3.2 s ±0.4`, `-0.11 % ±0.02`.
pub(crate) fn format_difference(difference: &Estimate) -> String {
    let Some(mean) = difference.mean else { return String::new() };
    let sign = if mean < 0.0 { "−" } else { "+" };
    // If the measured event, such as an outage, was still ongoing at the end of a run, the difference is a lower bound.
    let at_least = if difference.unfinished > 0 { "at least " } else { "" };
    match difference.half_width.filter(|half_width| half_width.is_finite() && mean.is_finite()) {
        Some(half_width) => {
            format!("{at_least}{sign}{}", format_with_half_width(difference.unit, mean.abs(), half_width))
        }
        None => format!("{at_least}{sign}{}", show(difference.unit, mean.abs())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_study::Better;

    fn estimate(unit: Unit, mean: f64, half_width: Option<f64>) -> Estimate {
        Estimate {
            name: "m".into(),
            unit,
            better: Better::Up,
            definition: String::new(),
            n: 8,
            mean: Some(mean),
            half_width,
            range: None,
            unfinished: 0,
        }
    }

    #[test]
    fn values_are_formatted_compactly_with_their_units() {
        for (unit, value, shown) in [
            (Unit::Share, 0.9993, "99.93 %"),
            (Unit::Share, 1.0, "100 %"),
            (Unit::Share, 0.0, "0 %"),
            (Unit::Share, 0.0312, "3.12 %"),
            (Unit::Seconds, 0.0051, "5.1 ms"),
            (Unit::Seconds, 0.000_25, "250 us"),
            (Unit::Seconds, 0.0, "0 s"),
            (Unit::Seconds, 45.0, "45 s"),
            (Unit::Seconds, 492.4, "8m12s"),
            (Unit::Seconds, 7_500.0, "2h05m"),
            (Unit::Count, 1_667.0, "1,667"),
            (Unit::Count, 2.25, "2.2"),
            (Unit::PerSecond, 1234.5, "1,234/s"),
            (Unit::Usd, 12.5, "12.50 USD"),
            (Unit::Seconds, f64::NAN, MISSING_VALUE),
        ] {
            assert_eq!(show(unit, value), shown, "{unit:?} {value}");
        }
    }

    #[test]
    fn interval_with_impossible_values_is_replaced_by_the_range() {
        for (unit, mean, half, range, shown) in [
            (Unit::Seconds, 0.899, 6.557, [0.012, 5.3], "899 ms [12–5,300]"),
            (Unit::Seconds, 41.0, 109.0, [0.0, 245.0], "41 s [0–245]"),
            (Unit::Share, 0.996, 0.008, [0.98, 1.0], "99.6 % [98–100]"),
            (Unit::Count, 0.04, 0.06, [0.0, 1.0], "0.04 [0–1]"),
            (Unit::Share, 0.83, 0.122, [0.5, 1.0], "83 % ±12"),
        ] {
            assert_eq!(show_estimate(&Estimate { range: Some(range), ..estimate(unit, mean, Some(half)) }), shown);
        }
    }

    #[test]
    fn unfinished_outage_is_shown_as_ongoing() {
        for name in ["traffic.error_burst", "etcd.election", "api.outage.admin", "deployments.rollout"] {
            let outage =
                |unfinished| Estimate { name: name.into(), unfinished, ..estimate(Unit::Seconds, 270.0, None) };
            assert_eq!(show_estimate(&outage(8)), "> 4m30s, ongoing");
            assert_eq!(describe_unfinished_runs(&outage(3)).as_deref(), Some("ongoing at the end in 3 of 8 runs"));
        }
    }

    #[test]
    fn percentages_never_round_to_0_or_100() {
        assert_eq!(show(Unit::Share, 0.999_99), "99.999 %");
        assert_eq!(show(Unit::Share, 0.000_001), "0.0001 %");
    }

    #[test]
    fn interval_width_sets_the_precision_of_the_mean() {
        for (unit, mean, half, shown) in [
            (Unit::Share, 0.999_312, Some(0.000_21), "99.93 % ±0.02"),
            (Unit::Share, 0.83, Some(0.122), "83 % ±12"),
            (Unit::Seconds, 0.0051, Some(0.000_43), "5.1 ms ±0.4"),
            (Unit::Seconds, 492.4, Some(31.0), "8m12s ±31s"),
            (Unit::Seconds, 502.0, Some(106.0), "8m22s ±1m46s"),
            (Unit::Count, 2.25, Some(1.5), "2.2 ±1.5"),
            (Unit::Share, 1.0, Some(0.0), "100 % ±0"),
            (Unit::Count, 0.5, Some(6.4), "0.5 ±6.4"),
            (Unit::Seconds, 50.0096, Some(0.0016), "50.01 s ±0.01"),
            (Unit::Share, 0.999_98, Some(0.000_04), "99.998 % ±0.004"),
            (Unit::Share, 0.5, None, "50.00 %"),
        ] {
            assert_eq!(show_estimate(&estimate(unit, mean, half)), shown);
        }
        let waits = |unfinished| Estimate { unfinished, ..estimate(Unit::Seconds, 492.4, Some(31.0)) };
        assert_eq!((show_estimate(&waits(8)), describe_unfinished_runs(&waits(8))), ("never".to_owned(), None));
        assert_eq!(show_estimate(&waits(3)), "> 8m12s ±31s");
        assert_eq!(describe_unfinished_runs(&waits(3)).as_deref(), Some("never in 3 of 8 runs"));
        assert_eq!((show_estimate(&waits(0)), describe_unfinished_runs(&waits(0))), ("8m12s ±31s".to_owned(), None));
        for (unit, value, ends, shown) in [
            (Unit::Share, 0.999_831, [0.999_729, 0.999_892], "99.983 % (99.973 to 99.989 %)"),
            (Unit::Share, 0.999_7, [0.995_9, 1.0], "99.97 % (99.59 to 100.00 %)"),
            (Unit::Seconds, 324.5, [290.27, 360.94], "5m25s (4m50s to 6m01s)"),
            (Unit::Seconds, 0.81, [0.25, 1.71], "0.8 s (0.2 to 1.7 s)"),
            (Unit::Count, 3.0, [0.0, 12.4], "3 (0 to 12)"),
        ] {
            let (value, interval) = format_with_interval(unit, value, ends);
            assert_eq!(format!("{value} {}", interval.expect("the interval bounds differ")), shown);
        }
        assert_eq!(
            format_with_interval(Unit::Share, 0.934_1, [0.934_1, 0.934_1 + 1e-15]),
            ("93.41 %".to_owned(), None)
        );
        assert_eq!(missing_interval_note(1).as_deref(), Some("n=1: no interval"));
        assert_eq!(missing_interval_note(2), None);
    }
}
