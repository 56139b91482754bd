//! Finds the time for which a client was down or slow, and the time that it lost, from the requests of each time
//! window.
//!
//! As in "Meaningful Availability" (Hauer et al., NSDI 2020), what a request finds holds until the next request. So a
//! client that sends rarely is down for as long as one that sends often.
//!
//! # Time windows
//!
//! Requests are counted in windows of 10 s, and the ends of a period are interpolated. A period must have clearly more
//! slow requests than its percentile allows, so a healthy client's tail does not count. In runs of over 100 minutes,
//! the windows of traffic grow to a 600th of the run, and so do those of API clients from three hours after the
//! incident's start.

use super::log::{RequestWindow, sum_of};
use crate::engine::metrics::failing_periods::{FailingWindow, SUCCESSES_IN_A_ROW_MAX, failing_periods};
use crate::objects::ServiceLimits;
use crate::objects::measurement_times::FINE_WINDOW;
use sim_kernel::SimTime;
use std::ops::Range;

/// Without a target, a request is slow if it takes this many times the p99 before the incident. The value is assumed.
pub(super) const SLOW_MULTIPLE: f64 = 3.0;
/// Without a target, no request is slow below this latency. The value is assumed: it allows for a new connection.
const SLOW_MIN_S: f64 = 0.25;
/// The limit of a client that has neither a target nor a request before the incident: the Kubernetes SLO for API calls.
const SLOW_WITHOUT_BASELINE_S: f64 = 1.0;
/// The standard deviations by which a window's slow requests must exceed those that its percentile allows. A run has
/// hundreds of windows, and none of a healthy client should be slow by chance.
const SIGNIFICANCE_DEVIATIONS: f64 = 4.0;
/// The fewest slow requests that are more than a healthy client's tail, unless one is far over the limit.
const SLOW_REQUESTS_MIN: f64 = 3.0;
/// A client that sends nothing for this many times its mean spacing has stopped.
const SILENT_SPACINGS_MAX: f64 = 8.0;
/// The windows without harm that show a recovery. The last window lacks the requests in flight, so one is too few.
const RECOVERY_WINDOWS: f64 = 1.5;

/// The share of failed requests up to which those of a client that fails some all the time are no time lost. Otherwise
/// that time would grow with the run. The value is assumed.
const BACKGROUND_FAILURES_MAX: f64 = 0.01;

/// When requests count as slow.
#[derive(Clone, Copy, Debug)]
pub(super) struct SlowLimit {
    pub seconds: f64,
    /// The fraction of the requests that may take longer.
    allowed: f64,
    /// Whether requests failed, or were far over the limit, even before the incident. One more then says nothing.
    has_outliers: bool,
}

impl SlowLimit {
    /// `target` is the client's own percentile and latency in seconds, if it has one.
    pub fn of(windows: &[RequestWindow], incident_start: Option<SimTime>, target: Option<(u8, f64)>) -> SlowLimit {
        let before =
            sum_of(&windows[..windows.partition_point(|it| incident_start.is_none_or(|start| it.end < start))]);
        let usual = before.clone().served().quantile(0.99);
        let assumed = usual.map_or(SLOW_WITHOUT_BASELINE_S, |p99| (SLOW_MULTIPLE * p99).max(SLOW_MIN_S));
        let (percentile, seconds) = target.unwrap_or((99, assumed));
        let has_outliers = before.count_over(SLOW_MULTIPLE * seconds) > 0;
        SlowLimit { seconds, allowed: f64::from(100 - percentile) / 100.0, has_outliers }
    }
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct HarmTime {
    pub seconds: f64,
    /// How long the client has been served well since then.
    quiet_s: f64,
    /// Whether the client was not seen to recover.
    pub is_ongoing: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Harm {
    pub down: HarmTime,
    /// It includes the time down.
    pub slow: HarmTime,
    /// The part of each window in which the client was slow, in time order.
    pub periods: Vec<Range<SimTime>>,
}

/// The counts of a window, and the time that they stand for.
struct Tally {
    seconds: f64,
    due: f64,
    failed: f64,
    /// It includes the failed requests.
    slow: f64,
    is_outlier: bool,
    /// The time from the first failure to the last, if failures are unusual.
    failing_s: f64,
}

impl HarmTime {
    /// Adds the next window, of which `seconds` were harmed.
    fn add_window(&mut self, window: &RequestWindow, tally: &Tally, seconds: f64) {
        let length = window.end - window.start;
        self.seconds += seconds;
        self.quiet_s = tally.seconds - seconds + if seconds > 0.0 { 0.0 } else { self.quiet_s };
        if seconds > 0.0 && length > FINE_WINDOW {
            // The harm may be at the end of a long window. Only failures have a known time.
            let since_s = match window.failures {
                Some((_, last)) if tally.slow == tally.failed => window.end.saturating_since(last).as_secs_f64(),
                _ => 0.0,
            };
            self.quiet_s = self.quiet_s.min(since_s);
        }
        let margin_s = RECOVERY_WINDOWS * length.min(FINE_WINDOW).as_secs_f64();
        self.is_ongoing = self.seconds > 0.0 && self.quiet_s < margin_s;
    }
}

impl Harm {
    /// `error_rate` is the fraction of unserved requests from which the client is down.
    pub fn of(windows: &[RequestWindow], limit: SlowLimit, error_rate: f64, end: SimTime) -> Harm {
        if windows.iter().all(|window| window.requests.count_over(limit.seconds) == 0) {
            return Harm::default();
        }
        let tallies = tallies(windows, limit, end);
        let (down_s, slow_s) = (seconds_down(windows, &tallies, error_rate), seconds_slow(&tallies, limit));
        let mut harm = Harm::default();
        for (index, (window, tally)) in windows.iter().zip(&tallies).enumerate() {
            let slow = slow_s[index].max(down_s[index]);
            harm.down.add_window(window, tally, down_s[index]);
            harm.slow.add_window(window, tally, slow);
            if slow > 0.0 {
                let continues = index > 0 && slow_s[index - 1] > 0.0;
                let is_located = continues || tally.slow == tally.failed;
                let share = if is_located { slow / tally.seconds } else { 1.0 };
                let until = window.start + (window.end - window.start).scaled(share);
                harm.periods.push(window.start..window.failures.map_or(until, |(_, last)| last.max(until)));
            }
        }
        harm
    }
}

/// Returns the failed share of the requests, summed over time.
pub(super) fn time_lost(windows: &[RequestWindow], incident_start: Option<SimTime>, end: SimTime) -> HarmTime {
    let mut lost = HarmTime::default();
    let Some(first) = windows.iter().find(|window| window.requests.not_served() > 0) else { return lost };
    let has_background = incident_start.is_none_or(|start| first.end < start);
    let limit =
        SlowLimit { seconds: sim_study::NOT_SERVED_S / 2.0, allowed: BACKGROUND_FAILURES_MAX, has_outliers: true };
    let tallies = tallies(windows, limit, end);
    // The latest series of failures.
    let (mut series, mut failures_in_series) = (SimTime::ZERO..SimTime::ZERO, 0.0);
    for ((window, tally), significant_s) in windows.iter().zip(&tallies).zip(seconds_slow(&tallies, limit)) {
        let is_counted = significant_s > 0.0 || !has_background;
        if is_counted && let Some((first, last)) = window.failures {
            lost.seconds += tally.seconds * tally.failed / tally.due;
            if failures_in_series == 0.0 || first > series.end + ServiceLimits::ONGOING_LOSS_PERIOD * 2 {
                series.start = first;
                failures_in_series = 0.0;
            }
            series.end = last;
            failures_in_series += tally.failed;
        }
    }
    if failures_in_series >= SLOW_REQUESTS_MIN && series.start + ServiceLimits::ONGOING_LOSS_PERIOD <= end {
        let longest_gap = (series.end - series.start).scaled(SLOW_REQUESTS_MIN / failures_in_series).max(FINE_WINDOW);
        lost.is_ongoing = series.end + longest_gap > end;
    }
    lost
}

fn tallies(windows: &[RequestWindow], limit: SlowLimit, end: SimTime) -> Vec<Tally> {
    let (mut tallies, mut due_so_far) = (Vec::with_capacity(windows.len()), 0.0);
    for (index, RequestWindow { start, end: window_end, requests, failures }) in windows.iter().enumerate() {
        let (due, next) = (requests.count() as f64, windows.get(index + 1).map_or(end, |next| next.start));
        due_so_far += due;
        let spacing_s = (next - windows[0].start).as_secs_f64() / due_so_far;
        let has_stopped = next.saturating_since(*window_end).as_secs_f64() > SILENT_SPACINGS_MAX * spacing_s;
        tallies.push(Tally {
            seconds: if has_stopped { *window_end } else { next }.saturating_since(*start).as_secs_f64(),
            due,
            failed: requests.not_served() as f64,
            slow: requests.count_over(limit.seconds) as f64,
            failing_s: match *failures {
                Some((first, last)) if !limit.has_outliers => (last - first).as_secs_f64(),
                _ => 0.0,
            },
            is_outlier: !limit.has_outliers && requests.count_over(SLOW_MULTIPLE * limit.seconds) > 0,
        });
    }
    tallies
}

/// Returns each window's time down: by the rule for services, or because none of its few requests was served.
fn seconds_down(windows: &[RequestWindow], tallies: &[Tally], error_rate: f64) -> Vec<f64> {
    let (mut seconds, mut failing, mut succeeded_before) = (vec![0.0; windows.len()], Vec::new(), 0.0);
    for (index, (window, tally)) in windows.iter().zip(tallies).enumerate() {
        let Some((first, last)) = window.failures else {
            succeeded_before += tally.due;
            continue;
        };
        if with_neighbors(tallies, index).iter().any(|it| it.failed == it.due) {
            seconds[index] = tally.seconds * tally.failed / tally.due;
        }
        failing.push(FailingWindow {
            start: window.start,
            length: window.end - window.start,
            succeeded_before: std::mem::take(&mut succeeded_before),
            sent: tally.due,
            failed: tally.failed,
            first,
            last,
            failure: index,
        });
    }
    for window in failing_periods(&failing, error_rate).into_iter().flatten() {
        seconds[window.failure] = tallies[window.failure].seconds * window.sent_while_failing() / window.sent;
    }
    seconds
}

fn with_neighbors(tallies: &[Tally], index: usize) -> &[Tally] {
    &tallies[index.saturating_sub(1)..tallies.len().min(index + 2)]
}

/// Returns each window's time slow. A period is a series of windows whose percentile is over the limit.
fn seconds_slow(tallies: &[Tally], limit: SlowLimit) -> Vec<f64> {
    let (mut seconds, mut first) = (vec![0.0; tallies.len()], 0);
    let is_over = |tally: &Tally| tally.slow > limit.allowed * tally.due;
    while let Some(skipped) = tallies[first..].iter().position(is_over) {
        first += skipped;
        let (mut last, mut quick) = (first, 0.0);
        for (index, tally) in tallies.iter().enumerate().skip(first) {
            if is_over(tally) {
                last = index;
                quick = 0.0;
            } else {
                quick += tally.due;
            }
            if quick > SUCCESSES_IN_A_ROW_MAX {
                break;
            }
        }
        let period = &tallies[first..=last];
        if is_significant(period, limit) {
            for (slow_s, tally) in seconds[first..=last].iter_mut().zip(period) {
                *slow_s = tally.seconds;
            }
            // The period starts and ends within a window. Its density of slow requests there is that of the next window
            // inside, and a period without one is a single burst.
            for (edge, inner) in [(first, first + 1), (last, last.saturating_sub(1))] {
                let density = if period.len() > 2 { tallies[inner].slow / tallies[inner].due } else { 1.0 };
                let Tally { seconds: length, slow, due, failing_s, .. } = tallies[edge];
                seconds[edge] = (length * (slow / due / density).min(1.0)).max(failing_s);
            }
        }
        first = last + 1;
    }
    seconds
}

fn is_significant(period: &[Tally], limit: SlowLimit) -> bool {
    let slow: f64 = period.iter().map(|tally| tally.slow).sum();
    let allowed = limit.allowed * period.iter().map(|tally| tally.due).sum::<f64>();
    period.iter().any(|tally| tally.is_outlier)
        || slow >= SLOW_REQUESTS_MIN && slow > allowed + SIGNIFICANCE_DEVIATIONS * allowed.sqrt()
}
