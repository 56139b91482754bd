//! The requests that count together for one service, as the windows that [`crate::engine::metrics::requests`] measures.
//!
//! What was not simulated is filled in: the requests that a synthetic source skips in a pause, and those of an outage
//! that no request could show, which `evidence` decides.

use super::requests::SimulatedRequests;
use crate::engine::metrics::failing_periods::FailingWindow;
use crate::engine::metrics::requests::log::RequestWindow;
use crate::engine::metrics::traffic::windows_overlapping;
use crate::objects::SyntheticTraffic;
use crate::plan::traffic::{Demand, Source};
use sim_kernel::{SimDuration, SimTime};
use sim_study::{LatencyHistogram, LatencyRecorder};
use std::collections::BTreeSet;
use std::ops::Range;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct StreamKey {
    pub service: usize,
    pub is_in_cluster: bool,
    pub is_gateway: bool,
}

/// The flows of one simulation that reach one service in the same way.
pub(super) struct Stream<'a> {
    pub key: StreamKey,
    pub requests: &'a SimulatedRequests<'a>,
    /// The sources and calls that send the requests, in ascending order.
    pub flows: Vec<usize>,
    /// The sources whose requests lead to them.
    origins: Vec<usize>,
    pub assumes_latency: bool,
    /// The services that the requests of those sources can reach.
    pub reached_services: BTreeSet<usize>,
    /// The windows after the warm-up with failures that count against the service.
    pub failing: Vec<FailingWindow>,
    /// The other service at which the requests of the worst window failed.
    pub main_origin: Option<usize>,
}

/// The counts of one window, or of several in a row in which nothing happened.
struct Tally {
    index: usize,
    period: Range<SimTime>,
    due: f64,
    failed: f64,
    /// The requests that were due in an outage that no request shows.
    due_while_down: f64,
    failures: Option<(SimTime, SimTime)>,
}

impl<'a> Stream<'a> {
    pub fn new(key: StreamKey, requests: &'a SimulatedRequests<'a>) -> Self {
        let (flows, origins, reached_services, failing) = Default::default();
        Stream { key, requests, flows, origins, assumes_latency: false, reached_services, failing, main_origin: None }
    }

    /// Adds a flow that the requests of the source `origin` pass through.
    pub fn add(&mut self, flow: usize, origin: usize) {
        for (list, index) in [(&mut self.flows, flow), (&mut self.origins, origin)] {
            if let Err(position) = list.binary_search(&index) {
                list.insert(position, index);
            }
        }
    }

    pub fn sources(&self) -> impl Iterator<Item = &'a Source> {
        self.flows.iter().filter_map(|flow| self.requests.model.traffic.sources.get(*flow))
    }

    /// Returns whether it has requests that are meant for its service, and not only calls.
    pub fn has_sources(&self) -> bool {
        self.sources().next().is_some()
    }

    /// Returns whether some of its requests come from users who wait for each response.
    pub fn has_closed_loop(&self) -> bool {
        let sources = &self.requests.model.traffic.sources;
        self.origins.iter().any(|origin| matches!(sources[*origin].demand, Demand::Closed { .. }))
    }

    pub fn reaches(&self, service: usize) -> bool {
        self.reached_services.contains(&service)
    }

    /// Returns the time lost in the windows that overlap `periods`, each for no longer than it does.
    pub fn time_lost_in(&self, periods: &[Range<SimTime>]) -> SimDuration {
        let mut lost = SimDuration::ZERO;
        for window in &self.failing {
            let (start, end) = (window.start, window.start + window.length);
            let overlap: SimDuration =
                periods.iter().map(|it| it.end.min(end).saturating_since(it.start.max(start))).sum();
            lost += window.time_of(window.failed).min(overlap);
        }
        lost
    }

    pub fn total_sent(&self) -> u64 {
        self.flows.iter().flat_map(|flow| &self.requests.flows[*flow].windows).map(|counts| counts.sent).sum()
    }

    pub fn sent(&self, flows: &[usize], index: usize) -> f64 {
        flows.iter().filter_map(|it| self.requests.flows[*it].windows.get(index)).map(|it| it.sent).sum::<u64>() as f64
    }

    /// Returns the number of requests in a window, including those that paused sources skipped.
    pub fn due(&self, index: usize, length: SimDuration) -> f64 {
        let sent = self.sent(&self.flows, index);
        if !self.requests.is_synthetic {
            return sent;
        }
        let without_pause = self.origins.len() as f64 * length.as_secs_f64() * SyntheticTraffic::requests_per_second();
        match self.sent(&self.origins, index) {
            0.0 => sent.max(without_pause),
            of_origins => sent.max(sent * without_pause / of_origins),
        }
    }

    /// Returns the windows that have requests. Unless `keeps` holds for its index, a window without failures is merged
    /// with such a window before it. `down` has the outages that no request shows.
    fn tallies(&self, down: &[Range<SimTime>], end: SimTime, keeps: impl Fn(usize) -> bool) -> Vec<Tally> {
        let (model, mut failing) = (self.requests.model, self.failing.iter().peekable());
        let (mut tallies, mut can_join): (Vec<Tally>, _) = (Vec::new(), false);
        let (step, measured) = (model.window(), windows_overlapping(model, SimTime::ZERO + model.warm_up, end));
        for index in 0..measured.end {
            let period = SimTime::ZERO + step * index as u64..end.min(SimTime::ZERO + step * (index + 1) as u64);
            let due = self.due(index, period.end - period.start);
            let tally = Tally::new(index, period.clone(), due, failing.next_if(|it| it.start == period.start), down);
            let is_quiet = due > 0.0 && tally.failures.is_none() && !keeps(index);
            match tallies.last_mut() {
                Some(last) if is_quiet && can_join && index != measured.start => {
                    last.period.end = period.end;
                    last.due += due;
                }
                _ if due > 0.0 => tallies.push(tally),
                _ => {}
            }
            can_join = is_quiet;
        }
        tallies
    }

    /// Returns windows without latencies, and without the failures in the periods `down`.
    pub fn failures_outside(&self, down: &[Range<SimTime>], end: SimTime) -> Vec<RequestWindow> {
        let mut windows = Vec::new();
        for tally in self.tallies(down, end, |_| false) {
            let (failed, mut served) = (tally.failed.round() as u64, LatencyHistogram::default());
            served.record(Some(SimDuration::ZERO), tally.due.round() as u64 - failed);
            windows.push(tally.to_window(served, failed));
        }
        windows
    }

    /// Returns the windows with latencies, including the requests that were not simulated.
    pub fn windows(
        &self,
        down: &[Range<SimTime>],
        incident_start: Option<SimTime>,
        end: SimTime,
    ) -> Vec<RequestWindow> {
        let tallies = self.tallies(down, end, |index| self.sent(&self.flows, index) > 0.0);
        let (mut recorder, mut usual, mut samples) = (LatencyRecorder::default(), LatencyHistogram::default(), vec![]);
        for tally in &tallies {
            for counts in self.flows.iter().filter_map(|flow| self.requests.flows[*flow].windows.get(tally.index)) {
                for (low, _, count) in counts.latencies.buckets() {
                    recorder.record(low, count as u64);
                }
            }
            let sample = recorder.take();
            // The requests of the window just before the incident can be in flight when it begins.
            if self.requests.is_synthetic && incident_start.is_none_or(|start| tally.period.end < start) {
                usual.merge(&sample);
            }
            samples.push(sample);
        }
        if usual.count() == 0 {
            usual = samples.iter().rfind(|sample| sample.count() > 0).cloned().unwrap_or_default();
        }
        let mut windows = Vec::new();
        for (tally, mut served) in tallies.iter().zip(samples) {
            let failed = (tally.failed + tally.due_while_down).min(tally.due).round() as u64;
            let count = tally.due.round() as u64 - failed;
            match count.checked_sub(served.count()) {
                Some(0) => {}
                Some(skipped) => served.merge(&resized(&usual, skipped)),
                None => served = resized(&served, count),
            }
            if served.count() + failed > 0 {
                windows.push(tally.to_window(served, failed));
            }
        }
        windows
    }
}

impl Tally {
    fn new(
        index: usize,
        period: Range<SimTime>,
        due: f64,
        failing: Option<&FailingWindow>,
        down: &[Range<SimTime>],
    ) -> Tally {
        let rate = due / (period.end - period.start).as_secs_f64();
        let (mut failed, mut failures) = (failing.map_or(0.0, |it| it.failed), failing.map(|it| (it.first, it.last)));
        let mut while_down = 0.0;
        let later = &down[down.partition_point(|it| it.end <= period.start)..];
        for down in later.iter().take_while(|it| it.start < period.end) {
            let (from, until) = (down.start.max(period.start), down.end.min(period.end));
            while_down += rate * (until - from).as_secs_f64();
            if let Some(failing) = failing.filter(|it| it.first < until && it.last >= from) {
                failed -= rate * (until.min(failing.last) - from.max(failing.first)).as_secs_f64() + 1.0;
            }
            failures = Some(failures.map_or((from, until), |(first, last)| (first.min(from), last.max(until))));
        }
        Tally {
            index,
            period,
            due,
            failed: failed.min(due - while_down).max(0.0),
            due_while_down: while_down,
            failures,
        }
    }

    fn to_window(&self, mut requests: LatencyHistogram, failed: u64) -> RequestWindow {
        requests.record(None, failed);
        RequestWindow {
            start: self.period.start,
            end: self.period.end,
            requests,
            failures: self.failures.filter(|_| failed > 0),
        }
    }
}

/// Returns `count` requests with the latencies of `sample`.
pub(super) fn resized(sample: &LatencyHistogram, count: u64) -> LatencyHistogram {
    let factor = count as f64 / sample.count().max(1) as f64;
    sample.thinned(0.0, factor, factor)
}
