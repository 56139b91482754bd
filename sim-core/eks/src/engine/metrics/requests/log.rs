//! The due requests of a client, by time window.

use super::schedule::Missed;
use super::share_served;
use crate::measures::requests::Requester;
use crate::objects::measurement_times::{FINE_PERIOD, FINE_WINDOW};
use sim_kernel::{SimDuration, SimTime};
use sim_study::{LatencyHistogram, LatencyRecorder, Series, Unit};
use sim_traffic::Counts;
use std::ops::Range;

/// The requests that were due in one time window. There is at least one.
#[derive(Clone, Debug)]
pub(crate) struct RequestWindow {
    pub start: SimTime,
    pub end: SimTime,
    pub requests: LatencyHistogram,
    /// When the first and the last request that was not served were due.
    pub failures: Option<(SimTime, SimTime)>,
}

impl RequestWindow {
    /// Converts the counts of application traffic, whose windows have `length`.
    pub fn of_traffic(counts: &[Counts], length: SimDuration) -> Vec<RequestWindow> {
        let mut recorder = LatencyRecorder::default();
        let mut windows = Vec::with_capacity(counts.len());
        for (index, counts) in (0..).zip(counts).filter(|(_, counts)| counts.answered() + counts.failed() > 0) {
            for (low, _, count) in counts.latencies.buckets() {
                recorder.record(low, count as u64);
            }
            let (start, mut requests) = (SimTime::ZERO + length * index, recorder.take());
            requests.record(None, counts.failed());
            let failures =
                counts.losses.iter().map(|it| it.first).min().zip(counts.losses.iter().map(|it| it.last).max());
            windows.push(RequestWindow { start, end: start + length, requests, failures });
        }
        windows
    }
}

pub(crate) fn sum_of(windows: &[RequestWindow]) -> LatencyHistogram {
    let mut sum = LatencyRecorder::default();
    for window in windows {
        sum.merge(&window.requests);
    }
    sum.take()
}

/// Returns the requests of each point of a time series, whose points are `step` apart.
pub(crate) fn series_points(windows: Vec<RequestWindow>, step: SimDuration, end: SimTime) -> Vec<LatencyHistogram> {
    let mut points = vec![LatencyHistogram::default(); end.as_nanos().div_ceil(step.as_nanos()) as usize];
    for window in windows {
        match points.get_mut((window.start.as_nanos() / step.as_nanos()) as usize) {
            Some(point) if point.count() == 0 => *point = window.requests,
            Some(point) => point.merge(&window.requests),
            None => {}
        }
    }
    points
}

/// Returns the series of availability, median latency and 99th percentile latency. `whose` names the requests.
pub(crate) fn series_of(
    requester: Requester<'_>,
    whose: &str,
    points: &[LatencyHistogram],
    step: SimDuration,
) -> [Series; 3] {
    let window_s = step.as_secs_f64();
    let latency = |percentile: u8, title: &str| {
        let rank = f64::from(percentile) / 100.0;
        let value = |point: &LatencyHistogram| match point.not_served() {
            0 => point.quantile(rank),
            _ => point.clone().served().quantile(rank),
        };
        let (name, values) = (requester.latency_of_served(percentile), points.iter().map(value).collect());
        Series {
            name,
            unit: Unit::Seconds,
            window_s,
            values,
            definition: format!("{title} latency of successful {whose} requests."),
        }
    };
    let availability = Series {
        name: requester.metric(crate::measures::requests::RequestMetric::Served),
        unit: Unit::Share,
        window_s,
        values: points.iter().map(share_served).collect(),
        definition: format!("Percentage of the {whose} requests due in the window that were served."),
    };
    [availability, latency(50, "Median"), latency(99, "99th percentile")]
}

/// Collects the due requests of an API client, or of a class of them.
#[derive(Clone, Debug)]
pub(crate) struct RequestLog {
    /// Whether the windows are kept. The counts always are.
    pub keeps_windows: bool,
    /// The requests that were due after the warm-up and were not served.
    pub not_served: u64,
    /// Those that were served.
    pub served: u64,
    counted_from: SimTime,
    series_step: SimDuration,
    fine_period: Range<SimTime>,
    windows: Vec<RequestWindow>,
    /// The latest window with a served request, and its requests that are not yet in `windows`.
    latest: Range<SimTime>,
    recorder: LatencyRecorder,
}

impl RequestLog {
    pub fn new(series_step: SimDuration, counted_from: SimTime) -> RequestLog {
        let empty = SimTime::ZERO..SimTime::ZERO;
        let (windows, recorder) = Default::default();
        RequestLog {
            keeps_windows: true,
            not_served: 0,
            served: 0,
            counted_from,
            series_step,
            fine_period: empty.clone(),
            windows,
            latest: empty,
            recorder,
        }
    }

    /// Makes the windows fine around an incident that starts at `start`.
    pub fn expect_incident_at(&mut self, start: SimTime) {
        let earlier = SimTime::from_nanos(start.as_nanos().saturating_sub(self.series_step.as_nanos()));
        self.fine_period = aligned(earlier, self.series_step).start..aligned(start + FINE_PERIOD, self.series_step).end;
    }

    #[inline]
    pub fn record_served(&mut self, due_at: SimTime, latency: SimDuration, count: u64) {
        self.served += if due_at >= self.counted_from { count } else { 0 };
        if self.latest.contains(&due_at) {
            self.recorder.record(latency, count);
        } else if self.keeps_windows {
            self.record_in_other_window(due_at, latency, count);
        }
    }

    fn record_in_other_window(&mut self, due_at: SimTime, latency: SimDuration, count: u64) {
        if due_at < self.latest.start {
            return self.window_at(due_at).requests.record(Some(latency), count);
        }
        self.flush();
        self.latest = self.bounds_at(due_at);
        self.recorder.record(latency, count);
    }

    /// Records `weight` requests at each of the times.
    pub fn record_not_served(&mut self, mut missed: Missed, weight: u64) {
        self.not_served += missed.split_at(self.counted_from).1.count() * weight;
        while self.keeps_windows
            && let Some((first, _)) = missed.span()
        {
            let window = self.window_at(first);
            let (within, later) = missed.split_at(window.end);
            window.requests.record(None, within.count() * weight);
            let spans = [window.failures, within.span()].into_iter().flatten();
            window.failures = spans.reduce(|all, span| (all.0.min(span.0), all.1.max(span.1)));
            missed = later;
        }
    }

    fn bounds_at(&self, at: SimTime) -> Range<SimTime> {
        aligned(at, if self.fine_period.contains(&at) { FINE_WINDOW.min(self.series_step) } else { self.series_step })
    }

    fn window_at(&mut self, at: SimTime) -> &mut RequestWindow {
        let index = self.windows.iter().rposition(|window| window.end <= at).map_or(0, |earlier| earlier + 1);
        if self.windows.get(index).is_none_or(|window| at < window.start) {
            let Range { start, end } = self.bounds_at(at);
            self.windows
                .insert(index, RequestWindow { start, end, requests: LatencyHistogram::default(), failures: None });
        }
        &mut self.windows[index]
    }

    fn flush(&mut self) {
        if !self.latest.is_empty() {
            let mut requests = self.recorder.take();
            let window = self.window_at(self.latest.start);
            requests.merge(&window.requests);
            window.requests = requests;
            self.latest.start = self.latest.end;
        }
    }

    /// Removes and returns the windows that start before `end`, in time order.
    pub fn take_windows(&mut self, end: SimTime) -> Vec<RequestWindow> {
        self.flush();
        self.windows.retain(|window| window.start < end);
        std::mem::take(&mut self.windows)
    }
}

fn aligned(at: SimTime, length: SimDuration) -> Range<SimTime> {
    let start = SimTime::ZERO + length * (at.as_nanos() / length.as_nanos());
    start..start + length
}
