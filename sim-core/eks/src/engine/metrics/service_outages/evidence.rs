//! Holds a period in which the service graph has a service down against the requests that the service got.
//!
//! The requests decide. Where they were served, the service was not down. Where most of them failed, the graph supplies
//! the reason and the exact times. Only for a time without requests does the graph judge alone.

use super::requests::sum_failures;
use super::stream::Stream;
use crate::engine::metrics::traffic::windows_overlapping;
use sim_kernel::SimTime;
use std::ops::Range;

/// A period may begin before its first failed request, and end after its last, by this many mean intervals between
/// requests.
const REQUEST_INTERVALS_MAX: f64 = 3.0;
/// A window in which less than this share of the requests fail is no part of an outage, whatever the other windows
/// show.
const FAILED_SHARE_MIN: f64 = 0.5;

/// A time in which a service was down.
pub(super) struct Confirmed {
    pub period: Range<SimTime>,
    /// Whether the service's failed requests count it already. Otherwise it had none that count.
    pub is_in_requests: bool,
}

/// What the requests of one window say about the part of a period that lies in it.
enum Finding {
    /// The window has no requests.
    NoRequests,
    /// The requests were served.
    Served,
    /// Most of those that were due in `part` failed.
    Failed { part: Range<SimTime>, failed: f64, due: f64 },
    /// Some failed, but the number that was due in the part is unknown.
    SomeFailed,
}

/// Returns the parts of `period` in which the requests of `stream` were not served, in time order. `error_rate` is the
/// share of failed requests from which a service is down.
pub(super) fn confirm(stream: &Stream<'_>, period: Range<SimTime>, error_rate: f64, end: SimTime) -> Vec<Confirmed> {
    let model = stream.requests.model;
    let mut findings = Vec::new();
    let (mut all_failed, mut all_due, mut is_served_in_whole_window) = (0.0, 0.0, false);
    for index in windows_overlapping(model, period.start, period.end) {
        let start = SimTime::ZERO + model.window() * index as u64;
        let window = start..end.min(start + model.window());
        let part = period.start.max(window.start)..period.end.min(window.end);
        let finding = examine_window(stream, index, &window, &part);
        match finding {
            Finding::Failed { failed, due, .. } => {
                all_failed += failed;
                all_due += due;
            }
            Finding::Served => is_served_in_whole_window |= part == window,
            Finding::NoRequests | Finding::SomeFailed => {}
        }
        findings.push((start, part, finding));
    }
    // The number of requests in a part of a window is an estimate, so one standard deviation is allowed for.
    let is_outage = match all_due > 0.0 {
        true => all_failed + f64::sqrt(all_due) >= error_rate * all_due,
        false => !is_served_in_whole_window,
    };
    let mut confirmed = Vec::new();
    for (start, part, finding) in findings {
        let is_in_requests = stream.failing.binary_search_by_key(&start, |it| it.start).is_ok();
        match finding {
            Finding::NoRequests => confirmed.push(Confirmed { period: part, is_in_requests: false }),
            Finding::Failed { part, .. } if is_outage => confirmed.push(Confirmed { period: part, is_in_requests }),
            Finding::SomeFailed if is_outage => confirmed.push(Confirmed { period: part, is_in_requests }),
            Finding::Served | Finding::Failed { .. } | Finding::SomeFailed => {}
        }
    }
    confirmed
}

/// `index` is the number of `window`, and `part` lies in it.
fn examine_window(stream: &Stream<'_>, index: usize, window: &Range<SimTime>, part: &Range<SimTime>) -> Finding {
    if stream.sent(&stream.flows, index) == 0.0 {
        // A synthetic source pauses without counting only while its requests succeed.
        return if stream.requests.is_synthetic && stream.has_sources() {
            Finding::Served
        } else {
            Finding::NoRequests
        };
    }
    let counts = stream.flows.iter().filter_map(|flow| stream.requests.flows[*flow].windows.get(index));
    let losses = Vec::from_iter(counts.flat_map(|it| &it.losses));
    let due = stream.due(index, window.end - window.start);
    let Some((failing, _)) = sum_failures(&losses, window.clone(), due) else { return Finding::Served };
    // Users who wait for a response send far fewer requests in an outage than around it.
    if part != window && stream.has_closed_loop() {
        return Finding::SomeFailed;
    }
    let mut part = part.clone();
    // The calls that a paused source would make are missing from a window, so their times say little.
    if failing.failed < due && !stream.has_closed_loop() && (stream.has_sources() || !stream.requests.is_synthetic) {
        let margin = failing.time_of(REQUEST_INTERVALS_MAX);
        let first = SimTime::from_nanos(failing.first.as_nanos().saturating_sub(margin.as_nanos()));
        part = part.start.max(first)..part.end.min(failing.last + margin);
    }
    let due_in_part = due * part.end.saturating_since(part.start).as_secs_f64() / failing.length.as_secs_f64();
    match !part.is_empty() && failing.failed >= FAILED_SHARE_MIN * due_in_part {
        true => Finding::Failed { part, failed: failing.failed.min(due_in_part), due: due_in_part },
        false => Finding::Served,
    }
}
