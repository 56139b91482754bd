//! Finds the periods in which most requests failed, from the request counts of each time window.
//!
//! The counts are a sample of what users would see. A service that fails two thirds of its requests fails three
//! quarters in some windows by chance, so a period counts only if it has clearly more failures than the threshold.

use sim_kernel::{SimDuration, SimTime};
use sim_traffic::Failure;

/// The number of standard deviations by which a period's failures must exceed the threshold. At the default threshold,
/// this takes at least 12 failed requests.
const SIGNIFICANCE_DEVIATIONS: f64 = 2.0;
/// The highest threshold at which the margin for chance is applied in full. Near 100 %, no period could exceed it.
const THRESHOLD_MAX: f64 = 0.98;
/// A period ends at a window whose error rate is below this fraction of the threshold.
const CONTINUATION_FRACTION: f64 = 2.0 / 3.0;
/// A period ends if more requests than this succeed in a row.
pub(super) const SUCCESSES_IN_A_ROW_MAX: f64 = 5.0;

/// The requests of one time window in which some failed.
#[derive(Clone, Copy, Debug)]
pub(super) struct FailingWindow<F = Failure> {
    pub start: SimTime,
    pub length: SimDuration,
    /// The number of requests since the previous failing window, excluding both windows.
    pub succeeded_before: f64,
    pub sent: f64,
    pub failed: f64,
    /// The send times of the first and the last failed request.
    pub first: SimTime,
    pub last: SimTime,
    /// The most frequent failure, or whatever else the caller needs to find it.
    pub failure: F,
}

impl<F> FailingWindow<F> {
    /// Returns the time in which `count` of the window's requests are sent.
    pub fn time_of(&self, count: f64) -> SimDuration {
        self.length.scaled(count / self.sent)
    }

    /// Returns the number of requests from the first failure to the last.
    pub fn sent_while_failing(&self) -> f64 {
        let estimate = self.sent * (self.last - self.first).as_secs_f64() / self.length.as_secs_f64() + 1.0;
        estimate.min(self.sent).max(self.failed)
    }

    /// Returns the number of successes before the first failure.
    fn successes_before_failures(&self) -> f64 {
        self.successes_in(self.first.saturating_since(self.start))
    }

    /// Returns the number of successes after the last failure.
    pub fn successes_after_failures(&self) -> f64 {
        self.successes_in((self.start + self.length).saturating_since(self.last))
    }

    /// Returns the successes in `time`, which is a part of the window before the first failure or after the last.
    fn successes_in(&self, time: SimDuration) -> f64 {
        let outside = self.first.saturating_since(self.start) + (self.start + self.length).saturating_since(self.last);
        (self.sent - self.sent_while_failing()) * (time.as_secs_f64() / outside.as_secs_f64().max(f64::MIN_POSITIVE))
    }
}

/// The first windows of a series, as a candidate for a failing period.
#[derive(Default)]
struct Prefix {
    length: usize,
    /// The number of failures beyond the threshold.
    excess: f64,
    sent: f64,
}

/// Returns each run of consecutive `windows` in which at least the fraction `threshold` of the requests failed.
pub(super) fn failing_periods<F>(windows: &[FailingWindow<F>], threshold: f64) -> Vec<&[FailingWindow<F>]> {
    let threshold = threshold.min(THRESHOLD_MAX);
    let (mut periods, mut rest) = (Vec::new(), windows);
    while !rest.is_empty() {
        let Prefix { length, excess, sent } = most_excessive_prefix(rest, threshold);
        if length > 0 && excess >= SIGNIFICANCE_DEVIATIONS * (sent * threshold * (1.0 - threshold)).sqrt() {
            periods.push(&rest[..length]);
        }
        rest = &rest[length.max(1)..];
    }
    periods
}

/// Finds the prefix of `windows` that has the most failures beyond the threshold.
fn most_excessive_prefix<F>(windows: &[FailingWindow<F>], threshold: f64) -> Prefix {
    let (mut best, mut failed, mut sent) = (Prefix::default(), 0.0, 0.0);
    for (index, window) in windows.iter().enumerate() {
        let successes_between = index.checked_sub(1).map_or(0.0, |previous| {
            windows[previous].successes_after_failures() + window.succeeded_before + window.successes_before_failures()
        });
        let added = successes_between + window.sent_while_failing();
        failed += window.failed;
        sent += added;
        let excess = failed - threshold * sent;
        let continues =
            successes_between <= SUCCESSES_IN_A_ROW_MAX && window.failed >= CONTINUATION_FRACTION * threshold * added;
        if excess <= 0.0 || !continues {
            break;
        }
        if excess > best.excess {
            best = Prefix { length: index + 1, excess, sent };
        }
    }
    best
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_traffic::{Cause, ServiceId, Symptom};

    /// Returns the failing periods, in whole seconds, of 5 requests a second for ten minutes.
    fn periods(fails: impl Fn(u64) -> bool) -> Vec<(u64, u64)> {
        let (mut windows, mut succeeded_before) = (Vec::new(), 0.0);
        let at = |request: u64| SimTime::ZERO + SimDuration::from_millis(200 * request);
        for start in (0..3000).step_by(50) {
            let failed: Vec<u64> = (start..start + 50).filter(|request| fails(*request)).collect();
            let (Some(first), Some(last)) = (failed.first(), failed.last()) else {
                succeeded_before += 50.0;
                continue;
            };
            windows.push(FailingWindow {
                start: at(start),
                length: SimDuration::from_secs(10),
                succeeded_before: std::mem::take(&mut succeeded_before),
                sent: 50.0,
                failed: failed.len() as f64,
                first: at(*first),
                last: at(*last),
                failure: Failure { symptom: Symptom::Http503, cause: Cause::NoTarget, at: ServiceId(0) },
            });
        }
        let seconds = |time: SimTime| time.as_secs_f64().round() as u64;
        let found = failing_periods(&windows, 0.75).into_iter();
        found.map(|period| (seconds(period[0].first), seconds(period[period.len() - 1].last))).collect()
    }

    #[test]
    fn total_outage_is_measured_within_its_windows() {
        assert_eq!(periods(|request| (115..340).contains(&request)), [(23, 68)]);
        assert_eq!(periods(|request| (110..135).contains(&request)), [(22, 27)]);
    }

    #[test]
    fn two_thirds_of_the_requests_are_no_outage_although_a_window_exceeds_the_threshold() {
        assert_eq!(periods(|request| request % 3 > 0 || (1000..1050).contains(&request) && request % 2 == 0), []);
    }

    #[test]
    fn outage_continues_through_a_window_below_the_threshold() {
        let fails = |request: u64| {
            if (1000..1050).contains(&request) { !request.is_multiple_of(3) } else { !request.is_multiple_of(5) }
        };
        assert_eq!(periods(fails), [(0, 600)]);
    }

    #[test]
    fn short_recovery_separates_two_long_outages() {
        assert_eq!(periods(|request| !(1490..1515).contains(&request)), [(0, 298), (303, 600)]);
    }

    #[test]
    fn few_failures_in_a_row_are_no_outage() {
        assert_eq!(periods(|request| (100..108).contains(&request)), []);
    }
}
