//! Limits on how much a change may worsen metrics and raise the cost.

use std::fmt;
use std::str::FromStr;

/// The limits beyond which a change is a regression.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub struct Limits {
    /// The allowed worsening of a metric, as a fraction of its old value. 0.5 allows 50 % more failed requests.
    pub threshold: f64,
    /// The allowed increase of the monthly cost; `None` for no limit.
    pub cost: Option<CostLimit>,
    /// Whether a deletion or replacement that is not simulated fails the check. Otherwise it is inconclusive.
    pub fails_on_deletion: bool,
}

impl Default for Limits {
    /// Returns a threshold of 50 % and no cost limit.
    ///
    /// The threshold is an assumption. It must tolerate a harmless change that only unbalances the zones. For example,
    /// adding a seventh node to three zones puts 3/7 instead of 1/3 of the pods into one zone. An outage of that zone
    /// then affects 29 % more pods.
    fn default() -> Limits {
        Limits { threshold: 0.5, cost: None, fails_on_deletion: false }
    }
}

/// The largest allowed increase of the monthly cost.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub enum CostLimit {
    /// An amount in US dollars per month.
    Usd(f64),
    /// A fraction of the old cost.
    Fraction(f64),
}

impl CostLimit {
    /// Returns whether the cost increase exceeds the limit, after rounding to the whole dollars that reports show.
    pub(super) fn is_exceeded(self, before_usd: f64, after_usd: f64) -> bool {
        let allowed = match self {
            CostLimit::Usd(usd) => usd,
            CostLimit::Fraction(fraction) => fraction * before_usd,
        };
        (after_usd - before_usd).round() > allowed
    }
}

impl FromStr for CostLimit {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<CostLimit, Self::Err> {
        let number = |text: &str| text.trim().parse::<f64>().ok().filter(|number| (0.0..=1e12).contains(number));
        let text = text.trim();
        let limit = match text.strip_suffix('%') {
            Some(percent) => number(percent).map(|percent| CostLimit::Fraction(percent / 100.0)),
            None => number(text.trim_start_matches('$').trim_end_matches("USD")).map(CostLimit::Usd),
        };
        limit.ok_or("expected USD a month or a percentage, such as 200 or 10%")
    }
}

impl fmt::Display for CostLimit {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CostLimit::Usd(usd) => write!(out, "{usd} USD"),
            CostLimit::Fraction(fraction) => out.write_str(&format_percent(*fraction)),
        }
    }
}

/// Formats a fraction as a percentage without floating-point noise: 0.125 becomes `12.5 %`.
pub(super) fn format_percent(fraction: f64) -> String {
    format!("{} %", (fraction * 1e8).round() / 1e6)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cost_limit_is_in_dollars_or_percent() {
        let exceeds = |limit: &str, after| limit.parse::<CostLimit>().unwrap().is_exceeded(1000.0, after);
        assert!(exceeds("100", 1101.0) && !exceeds("$100", 1100.0) && !exceeds("0 USD", 1000.3));
        assert!(exceeds("5%", 1051.0) && !exceeds("5 %", 1050.0));
        for wrong in ["", "-1", "much", "NaN", "inf%"] {
            assert!(wrong.parse::<CostLimit>().is_err(), "{wrong}");
        }
    }
}
