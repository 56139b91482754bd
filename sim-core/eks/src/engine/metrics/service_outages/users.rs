//! What the users of each service feel: its time lost, which is held against its limits, and its latency.
//!
//! Stated and synthetic requests are measured alike. With guessed calls, all is evaluated twice: limits and objectives
//! go by what is certain, and a miss that needs the guesses is only a doubt.

use super::downtime::Downtime;
use super::stream::{Stream, resized};
use crate::engine::metrics::requests::log::{RequestWindow, series_of};
use crate::engine::metrics::requests::{HarmTime, RequestMeasurements};
use crate::measures::requests::{RequestMetric, Requester};
use crate::metric_collection::Collection;
use crate::model::Model;
use crate::objects::{DowntimeLimit, SyntheticTraffic};
use crate::record::{
    DownReason, LimitDoubt, LimitStatus, PUBLIC_DOWNTIME, PUBLIC_TIME_LOST, SERVICE_DOWNTIME, SERVICE_TIME_LOST,
    ServiceDowntime, ServiceRequests, WORKLOADS_TOLD,
};
use crate::spec::{GraphService, ServiceGraph};
use sim_kernel::{SimDuration, SimTime};
use sim_study::LatencyHistogram;
use std::ops::Range;

/// The harm to one service, with or without the guessed calls.
pub(super) struct ServiceHarm<'a> {
    pub downtime: ServiceDowntime,
    /// The periods of its downtime that no request shows.
    down_without_requests: Vec<Range<SimTime>>,
    /// The requests that stand for its users.
    stream: Option<Stream<'a>>,
    is_losing_at_end: bool,
    doubt: Option<LimitDoubt>,
}

/// Returns for each service the stream that stands for its users. Of several, that is the one that loses the most.
pub(super) fn streams_of_users<'a>(
    graph: &ServiceGraph,
    all: Vec<Stream<'a>>,
    measured: &RequestMeasurements<'_>,
) -> Vec<Option<Stream<'a>>> {
    let mut by_service: Vec<Vec<Stream<'a>>> = graph.services().iter().map(|_| Vec::new()).collect();
    for stream in all {
        by_service[stream.key.service].push(stream);
    }
    let whole_run = [SimTime::ZERO..measured.end];
    let worst = |streams| {
        nearest_to_users(streams, measured.end).into_iter().rev().max_by_key(|it| it.time_lost_in(&whole_run))
    };
    by_service.into_iter().map(worst).collect()
}

/// Adds the time lost to the result of [`super::downtime::service_downtimes`].
pub(super) fn harms<'a>(
    graph: &ServiceGraph,
    downtimes: Vec<Downtime>,
    streams: Vec<Option<Stream<'a>>>,
    error_rate: f64,
    measured: &RequestMeasurements<'_>,
) -> Vec<ServiceHarm<'a>> {
    let mut harms = Vec::new();
    for ((service, downtime), stream) in graph.services().iter().zip(downtimes).zip(streams) {
        let Downtime { record: mut downtime, without_requests } = downtime;
        let mut lost = HarmTime::default();
        if let Some(stream) = stream.as_ref().filter(|stream| !stream.failing.is_empty()) {
            lost = measured.time_lost(&stream.failures_outside(&without_requests, measured.end));
        }
        let unseen: SimDuration = without_requests.iter().map(|period| period.end - period.start).sum();
        // The rest of the downtime may show only in the requests of another stream.
        downtime.lost =
            unseen + SimDuration::from_secs_f64(lost.seconds).max((downtime.down - unseen).scaled(error_rate));
        let doubt = judge_time_lost(service, &mut downtime, lost.is_ongoing);
        let is_losing_at_end = lost.is_ongoing || downtime.is_down_at_end;
        harms.push(ServiceHarm { downtime, down_without_requests: without_requests, stream, is_losing_at_end, doubt });
    }
    harms
}

/// Keeps the streams of one service that say most about its users: requests of its own before calls, synthetic requests
/// before too few stated ones, and those from outside before the others.
fn nearest_to_users(mut streams: Vec<Stream<'_>>, end: SimTime) -> Vec<Stream<'_>> {
    let distance = |it: &Stream<'_>| {
        let is_sparse = !it.requests.is_synthetic
            && (it.total_sent() as f64) < SyntheticTraffic::STATED_RATE_MIN * end.as_secs_f64();
        (!it.has_sources(), it.key.is_gateway, is_sparse, it.key.is_in_cluster)
    };
    let least = streams.iter().map(distance).min();
    streams.retain(|stream| Some(distance(stream)) == least);
    streams
}

/// Holds the time lost against the service's limits. A limit that the user set on downtime alone can only raise a
/// doubt.
fn judge_time_lost(service: &GraphService, downtime: &mut ServiceDowntime, is_losing: bool) -> Option<LimitDoubt> {
    let limit = service.lost_limit.map_or(service.limit, DowntimeLimit::duration)?;
    if downtime.status == LimitStatus::Over {
        None
    } else if downtime.lost <= limit {
        (downtime.status == LimitStatus::Within && (is_losing || downtime.is_down_at_end))
            .then_some(LimitDoubt::StillLosing)
    } else if service.lost_limit.is_none() && !service.has_default_limit {
        Some(LimitDoubt::TimeLost(limit))
    } else {
        downtime.status = LimitStatus::Over;
        downtime.exceeded_lost_limit = Some(limit);
        None
    }
}

/// Adds the metrics of all services, and returns their records. `certain` has the harm without the guessed calls.
pub(super) fn measure(
    model: &Model,
    graph: &ServiceGraph,
    [certain, guessed]: [&[ServiceHarm<'_>]; 2],
    measured: &mut RequestMeasurements<'_>,
) -> Vec<ServiceRequests> {
    add_total_time_lost(graph, certain, measured);
    let run_s = measured.end.saturating_since(SimTime::ZERO + model.warm_up).as_secs_f64().max(f64::MIN_POSITIVE);
    let has_series = model.collection == Collection::Everything
        && guessed.iter().filter_map(ServiceHarm::own_requests).count() <= WORKLOADS_TOLD;
    let mut records = Vec::new();
    for ((service, certain), guessed) in graph.services().iter().zip(certain).zip(guessed) {
        let has_users = service.is_public && service.is_judged || guessed.own_requests().is_some();
        let metric = Requester::Service(&service.metric_name).metric(RequestMetric::TimeLost);
        if !service.is_dependency && (has_users || model.objectives.iter().any(|it| it.measure == metric)) {
            measured.add_time(
                metric,
                certain.stream.as_ref().map(|_| certain.downtime.lost.as_secs_f64()),
                certain.is_losing_at_end,
            );
        }
        let lost = guessed.downtime.lost.max(certain.downtime.lost);
        if !has_users && (lost == SimDuration::ZERO || !service.is_judged) {
            continue;
        }
        let mut record = ServiceRequests {
            service: service.name.clone(),
            served: (1.0 - lost.as_secs_f64() / run_s).max(0.0),
            lost,
            lost_by_guess: lost - certain.downtime.lost,
            down: guessed.downtime.down.max(certain.downtime.down),
            is_down_at_end: guessed.downtime.is_down_at_end,
            is_losing_at_end: guessed.is_losing_at_end,
            failed: guessed.stream.iter().flat_map(|it| &it.failing).map(|it| it.failed as u64).sum(),
            timing: None,
            doubt: certain.doubt.clone(),
        };
        if guesses_decide(model, service, certain, guessed) {
            record.doubt = Some(LimitDoubt::GuessedCall(guessed.origin(graph, measured.end).to_owned()));
        }
        if model.collection.collects_api_latency()
            && let Some(stream) = guessed.own_requests()
        {
            let windows = stream.windows(&guessed.down_without_requests, measured.incident_start(), measured.end);
            add_latency(service, stream, &windows, &mut record, measured);
            if has_series {
                add_series(service, &windows, model.window(), measured);
            }
        }
        records.push(record);
    }
    records
}

/// Adds the most time that any service lost, and that any public one did.
fn add_total_time_lost(graph: &ServiceGraph, harms: &[ServiceHarm<'_>], measured: &mut RequestMeasurements<'_>) {
    for (name, is_only_public) in [(SERVICE_TIME_LOST, false), (PUBLIC_TIME_LOST, true)] {
        let mut included =
            graph.services().iter().zip(harms).filter(|(it, _)| it.is_judged && (it.is_public || !is_only_public));
        // Without any request, the downtime would pass for all that is lost.
        let has_requests = included.clone().any(|(_, harm)| harm.stream.is_some());
        let lost_s = included.clone().map(|(_, harm)| harm.downtime.lost.as_secs_f64());
        let most = if has_requests { lost_s.reduce(f64::max) } else { None };
        measured.add_time(name.to_owned(), most, included.any(|(_, harm)| harm.is_losing_at_end));
    }
}

/// Returns whether a service misses a limit or an objective only with its guessed calls.
fn guesses_decide(model: &Model, service: &GraphService, certain: &ServiceHarm<'_>, guessed: &ServiceHarm<'_>) -> bool {
    let [passes, passes_with_guesses] =
        [certain, guessed].map(|it| it.downtime.status == LimitStatus::Within && it.doubt.is_none());
    let [certain, guessed] = [&certain.downtime, &guessed.downtime];
    let times = [
        (RequestMetric::TimeDown, SERVICE_DOWNTIME, PUBLIC_DOWNTIME, [certain.down, guessed.down]),
        (RequestMetric::TimeLost, SERVICE_TIME_LOST, PUBLIC_TIME_LOST, [certain.lost, guessed.lost]),
    ];
    for (metric, of_all, of_public, times) in times.into_iter().filter(|(.., [certain, guessed])| certain != guessed) {
        let own = Requester::Service(&service.metric_name).metric(metric);
        for objective in &model.objectives {
            let applies = objective.measure == own
                || objective.measure == of_all
                || objective.measure == of_public && service.is_public;
            if applies && times.map(|time| objective.keeps(time.as_secs_f64())) == [true, false] {
                return true;
            }
        }
    }
    passes && !passes_with_guesses
}

impl<'a> ServiceHarm<'a> {
    /// Returns the stream if it has requests that are meant for this service, and not only calls.
    fn own_requests(&self) -> Option<&Stream<'a>> {
        self.stream.as_ref().filter(|it| !it.key.is_gateway && it.has_sources())
    }

    /// Returns the service in which most of the harm originates.
    fn origin<'s>(&'s self, graph: &'s ServiceGraph, end: SimTime) -> &'s str {
        let of_requests = self.stream.as_ref().and_then(|stream| stream.main_origin);
        match self.downtime.main_period(end).map(|period| &period.reason) {
            Some(DownReason::Needs { root, .. }) => root,
            _ => of_requests.map_or(&self.downtime.service, |origin| &graph.services()[origin].name),
        }
    }
}

fn add_latency(
    service: &GraphService,
    stream: &Stream<'_>,
    windows: &[RequestWindow],
    record: &mut ServiceRequests,
    measured: &mut RequestMeasurements<'_>,
) {
    let owners = match Vec::from_iter(stream.sources())[..] {
        _ if stream.requests.is_synthetic => Vec::new(),
        [only] => vec![Requester::Source(&only.name), Requester::Traffic],
        _ => vec![Requester::Traffic],
    };
    let harmed = record.lost.max(record.down);
    let (served, mut timing) = measured.add_service(Requester::Service(&service.metric_name), &owners, windows, harmed);
    timing.is_assumed = stream.assumes_latency;
    record.served = served.unwrap_or(record.served);
    record.timing = Some(timing);
}

fn add_series(
    service: &GraphService,
    windows: &[RequestWindow],
    step: SimDuration,
    measured: &mut RequestMeasurements<'_>,
) {
    let index_at = |at: SimTime| at.as_nanos().div_ceil(step.as_nanos()) as usize;
    let mut points = vec![LatencyHistogram::default(); index_at(measured.end)];
    for RequestWindow { start, end, requests, .. } in windows {
        let covered = &mut points[index_at(*start)..index_at(*end)];
        covered.fill(resized(requests, requests.count() / covered.len() as u64));
    }
    let requester = Requester::Service(&service.metric_name);
    measured.series.extend(series_of(requester, &service.name, &points, step));
    measured.add_series(requester, points);
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Judges a loss of 90 s under a limit of 60 s on downtime.
    fn judged(has_default_limit: bool, lost_limit: Option<DowntimeLimit>) -> (LimitStatus, Option<LimitDoubt>) {
        let service = GraphService {
            limit: Some(SimDuration::from_secs(60)),
            has_default_limit,
            lost_limit,
            ..Default::default()
        };
        let mut downtime = ServiceDowntime { lost: SimDuration::from_secs(90), ..Default::default() };
        let doubt = judge_time_lost(&service, &mut downtime, false);
        (downtime.status, doubt)
    }

    #[test]
    fn default_limit_applies_to_time_lost() {
        assert_eq!(judged(true, None), (LimitStatus::Over, None));
    }

    #[test]
    fn stated_limit_on_downtime_only_raises_a_doubt() {
        assert_eq!(judged(false, None), (LimitStatus::Within, Some(LimitDoubt::TimeLost(SimDuration::from_secs(60)))));
    }

    #[test]
    fn stated_limit_on_time_lost_decides() {
        let limit = |seconds| Some(DowntimeLimit::AtMost(SimDuration::from_secs(seconds)));
        assert_eq!(judged(false, limit(90)), (LimitStatus::Within, None));
        assert_eq!(judged(true, Some(DowntimeLimit::Unlimited)), (LimitStatus::Within, None));
        assert_eq!(judged(true, limit(80)), (LimitStatus::Over, None));
    }
}
