//! The metrics, series and failures of application requests, computed from the counts of the traffic simulation.

use super::Metrics;
use super::failure_episodes::{RequestFailureContext, merge_episodes};
use super::requests::RequestMeasurements;
use super::requests::log::{RequestWindow, series_points, sum_of};
use crate::cause::TimelineEventId;
use crate::engine::traffic::state::TrafficState;
use crate::measures::build_metric;
use crate::measures::requests::Requester;
use crate::measures::traffic::ALL_SOURCES;
use crate::metric_collection::Collection;
use crate::model::Model;
use crate::model::request_paths::CallGraph;
use crate::plan::Plan;
use crate::record::{Balance, FailedRequests, RequestDetails, RunPhase, SyntheticFailures, request_measures, senders};
use sim_kernel::{SimDuration, SimTime, SortedSet};
use sim_study::{Metric, Series, Unit};
use sim_traffic::{Counts, FailureSummary, Flow};
use std::ops::Range;

/// The traffic results of a run.
#[derive(Default)]
pub(crate) struct TrafficResults {
    pub metrics: Vec<Metric>,
    /// The names of the unfinished `error_burst` metrics. Such a metric is unfinished if the longest burst of failed
    /// requests lasts until the end of the run.
    pub unfinished_metrics: Vec<String>,
    pub series: Vec<Series>,
    pub failed_requests: Vec<FailedRequests>,
    /// The details of application requests. The fields about Kubernetes API requests are left empty.
    pub details: RequestDetails,
}

impl TrafficResults {
    /// Computes the results of a run that ends at `end`.
    ///
    /// `drained` has the final request counts. The flows of the plan's traffic sources come first, followed by one flow
    /// for each service-to-service call in [`Model::full_traffic`].
    pub fn compute(
        model: &Model,
        state: &mut TrafficState,
        drained: &[Flow],
        metrics: &Metrics,
        end: SimTime,
        measured: &mut RequestMeasurements<'_>,
    ) -> Self {
        let count_in_flight =
            |flow: &Flow| flow.windows.iter().map(|all| all.sent - all.answered() - all.failed()).sum();
        let in_flight = state.simulation.at(end).flows().iter().map(count_in_flight);
        let flows: Vec<(&Flow, u64)> = drained.iter().zip(in_flight).collect();
        let (traffic, last_change_at) = (model.full_traffic(), state.last_change_at);
        let all =
            RequestTotals::from_flows(model, flows[..model.traffic.sources.len()].iter().copied(), last_change_at, end);
        let mut results = TrafficResults { series: all.series(), ..TrafficResults::default() };
        results.add_metrics("traffic", &all);
        all.measure(Requester::Traffic, measured);
        all.judge_percentiles("traffic", measured);
        let phases = RunPhase::ALL.into_iter().filter_map(|phase| Some((phase, all.phase_windows(phase.name())?)));
        let context = RequestFailureContext { phase_windows: phases.collect(), ..failure_context(state, drained, end) };
        for (index, (sender, &(flow, in_flight))) in senders(&traffic).zip(&flows).enumerate() {
            let requests = RequestTotals::from_flows(model, [(flow, in_flight)], last_change_at, end);
            results.add_metrics(&sender, &requests);
            if let Some(source) = model.traffic.sources.get(index) {
                requests.measure(Requester::Source(&source.name), measured);
            }
            requests.judge_percentiles(&sender, measured);
            results.add_details(&context, index, &requests);
            results.failed_requests.extend(requests.total.losses.iter().map(|loss| {
                let bursts = metrics.failure_bursts.get(index);
                let event = bursts.and_then(|bursts| bursts.first_event((loss.failure.cause, loss.failure.at)));
                FailedRequests { fact: event.map(TimelineEventId::index), ..failed_requests(&sender, flow, loss) }
            }));
        }
        for (index, server) in traffic.addressed_servers() {
            let matching = flows.iter().copied().filter(|(flow, _)| flow.service.index() == index);
            let (name, requests) =
                (format!("service.{}", server.name), RequestTotals::from_flows(model, matching, last_change_at, end));
            results.add_metrics(&name, &requests);
            requests.judge_percentiles(&name, measured);
        }
        results
    }

    /// Adds one sender's request totals and periods of failed requests (episodes) to `self.details`.
    ///
    /// Call this before adding the sender's failures to `self.failed_requests`. An episode refers to its failure by an
    /// index into that list, and the index is computed from the list's current length.
    fn add_details(&mut self, context: &RequestFailureContext<'_>, sender: usize, requests: &RequestTotals<'_>) {
        let metrics = || requests.model.objectives.iter().map(|objective| objective.measure.as_str());
        // To keep the record small, merge the episodes of a service-to-service call unless an objective needs them.
        // There may be hundreds of calls, and their failures are also counted at the traffic sources.
        let is_split = sender < requests.model.traffic.sources.len()
            || metrics().any(|metric| metric.starts_with("call.") || metric.starts_with("service."));
        for (index, loss) in (self.failed_requests.len()..).zip(&requests.total.losses) {
            let episodes = context.failure_episodes(&context.flows[sender], loss.failure, index);
            self.details.episodes.extend(if is_split { episodes } else { Vec::from_iter(merge_episodes(&episodes)) });
        }
        let has_phase_objective =
            |phase: &RunPhase| metrics().any(|metric| RunPhase::of_metric(metric) == Some(*phase));
        let phases = std::iter::once(None).chain(RunPhase::ALL.into_iter().filter(has_phase_objective).map(Some));
        self.details.flows.extend(phases.map(|phase| context.flow_record(sender, phase)));
    }

    /// Adds the metrics named `prefix.*`. A traffic source gets all metrics. There may be hundreds of services and
    /// calls, so each of those gets only the main metrics and the metrics that an objective refers to.
    fn add_metrics(&mut self, prefix: &str, requests: &RequestTotals<'_>) {
        for (position, suffix) in request_measures().enumerate() {
            let name = format!("{prefix}.{suffix}");
            let has_objective = || requests.model.objectives.iter().any(|objective| objective.measure == name);
            if prefix.starts_with("traffic") || position < ALL_SOURCES[0].len() || has_objective() {
                if suffix == "error_burst" && requests.is_longest_burst_unfinished() {
                    self.unfinished_metrics.push(name.clone());
                }
                self.metrics.push(build_metric(name, requests.metric_value(suffix)));
            }
        }
    }
}

/// Returns the failures of the synthetic requests in `state`, whose final counts are `drained`. Those of guessed calls
/// are left out, because they explain no loss.
pub(crate) fn synthetic_failures(state: &TrafficState, drained: &[Flow], end: SimTime) -> SyntheticFailures {
    let (context, mut failures) = (failure_context(state, drained, end), SyntheticFailures::default());
    let (calls, sources) = (CallGraph::of(&state.model), 0..state.model.traffic.sources.len());
    let certain: SortedSet<usize> = sources.flat_map(|source| calls.reached_by(source, false).flows).collect();
    let traffic = state.model.full_traffic();
    for (index, (sender, flow)) in senders(&traffic).zip(drained).enumerate().filter(|(it, _)| certain.contains(it)) {
        let measured = flow.windows.iter().skip(context.measured_windows.start);
        let losses = measured.filter(|counts| !counts.losses.is_empty()).sum::<Counts>().losses;
        let guessed = if losses.is_empty() { Vec::new() } else { calls.guessed_servers(index) };
        for loss in losses.into_iter().filter(|loss| !guessed.contains(&loss.failure.at.index())) {
            failures.episodes.extend(context.failure_episodes(flow, loss.failure, failures.failed_requests.len()));
            failures.failed_requests.push(failed_requests(&sender, flow, &loss));
        }
    }
    failures
}

fn failure_context<'r>(state: &'r TrafficState, flows: &'r [Flow], end: SimTime) -> RequestFailureContext<'r> {
    let model = &state.model;
    RequestFailureContext {
        pod_history: &state.pod_history,
        flows,
        window: model.window(),
        measured_windows: windows_overlapping(model, SimTime::ZERO + model.warm_up, end),
        phase_windows: Vec::new(),
        pod_sample_interval: state.longest_sync_period(),
        max_gap_within_episode: model.parameters.app_client.quiet_time,
    }
}

fn failed_requests(sender: &str, flow: &Flow, loss: &FailureSummary) -> FailedRequests {
    FailedRequests {
        sender: sender.to_owned(),
        to: flow.service.index(),
        at: loss.failure.at.index(),
        cause: loss.failure.cause,
        symptom: loss.failure.symptom,
        count: loss.count,
        first: loss.first,
        last: loss.last,
        fact: None,
    }
}

/// Returns the conservation check that every request sent has succeeded, has failed or is in flight. `in_flight` is
/// counted independently by the traffic simulation.
pub(crate) fn request_conservation_check(flows: &[Flow], in_flight: u64) -> Balance {
    let all: Counts = flows.iter().flat_map(|flow| &flow.windows).sum();
    let station = "requests of applications".to_owned();
    Balance { station, arrived: all.sent, left: all.answered(), refused: 0, lost: all.failed(), inside: in_flight }
}

/// Returns the indices of the metrics time windows that overlap the period from `from` to `to`.
pub(super) fn windows_overlapping(plan: &Plan, from: SimTime, to: SimTime) -> Range<usize> {
    let window = plan.window().as_nanos();
    (from.min(to).as_nanos() / window) as usize..to.as_nanos().div_ceil(window) as usize
}

/// The request counts of one or more senders, summed for each time window.
struct RequestTotals<'p> {
    model: &'p Model,
    last_backend_change_at: SimTime,
    end: SimTime,
    counts_by_window: Vec<Counts>,
    /// The indices of the windows after the warm-up.
    measured_windows: Range<usize>,
    /// The sum of the request counts after the warm-up.
    total: Counts,
    /// The number of requests in flight at the end of the run. `counts_by_window` also counts these requests, with the
    /// outcomes that they would have had if the run had continued.
    in_flight_at_end: u64,
}

impl<'p> RequestTotals<'p> {
    /// Sums the request counts of `flows`. Each flow comes with the number of its requests that were in flight at the
    /// end of the run.
    fn from_flows<'f>(
        model: &'p Model,
        flows: impl IntoIterator<Item = (&'f Flow, u64)>,
        last_change_at: SimTime,
        end: SimTime,
    ) -> Self {
        let measured_windows = windows_overlapping(model, SimTime::ZERO + model.warm_up, end);
        let mut windows = vec![Counts::default(); measured_windows.end];
        let mut in_flight = 0;
        for (flow, flow_in_flight) in flows {
            in_flight += flow_in_flight;
            for (sum, part) in windows.iter_mut().zip(&flow.windows) {
                sum.merge(part);
            }
        }
        RequestTotals {
            model,
            last_backend_change_at: last_change_at,
            end,
            total: windows[measured_windows.clone()].iter().sum(),
            counts_by_window: windows,
            measured_windows,
            in_flight_at_end: in_flight,
        }
    }

    /// Adds the measurements that traffic shares with API clients. Of very many sources, only their sum is measured.
    fn measure(&self, requester: Requester<'_>, results: &mut RequestMeasurements<'_>) {
        let (collection, is_sum) = (self.model.collection, requester == Requester::Traffic);
        let is_listed = is_sum || self.model.traffic.sources.len() <= crate::record::WORKLOADS_TOLD;
        if is_listed || results.has_objective(requester) {
            let windows = RequestWindow::of_traffic(&self.counts_by_window, self.model.window());
            results.add(requester, Requester::Traffic, &windows);
            if is_sum && collection == Collection::Everything {
                results.add_series(requester, series_points(windows, self.model.window(), self.end));
            }
        }
    }

    /// Adds the pooled counterpart of each percentile `prefix.latency.*` that has an objective.
    fn judge_percentiles(&self, prefix: &str, results: &mut RequestMeasurements<'_>) {
        for metric in self.model.objectives.iter().map(|objective| &objective.measure) {
            let Some(rest) = metric.strip_prefix(prefix).and_then(|it| it.strip_prefix(".latency.p")) else { continue };
            let (percentile, windows) = match rest.split_once('.') {
                Some((percentile, phase)) => (percentile, self.phase_windows(phase).unwrap_or_default()),
                None => (rest, self.measured_windows.clone()),
            };
            if let Ok(percentile @ ..100) = percentile.parse() {
                let counts = self.counts_by_window.get(windows).unwrap_or_default();
                results.judge(metric, percentile, || sum_of(&RequestWindow::of_traffic(counts, self.model.window())));
            }
        }
    }

    /// Returns the value of a metric, given the suffix of its name.
    fn metric_value(&self, suffix: &str) -> Option<f64> {
        match (suffix, suffix.rsplit_once('.')) {
            ("open_at_end", _) => Some(self.in_flight_at_end as f64),
            ("worst_minute", _) => self.worst_minute_availability(),
            ("error_burst", _) => {
                Some(self.longest_failure_burst().map_or(0.0, |(from, to)| (to - from).as_secs_f64()))
            }
            (_, Some((suffix, phase @ ("before" | "during" | "after")))) => {
                let windows = self.phase_windows(phase).filter(|windows| !windows.is_empty())?;
                metric_from_counts(&self.counts_by_window[windows].iter().sum(), suffix)
            }
            _ => metric_from_counts(&self.total, suffix),
        }
    }

    /// Returns the indices of the time windows "before", "during" or "after" the faults and changes. A fault also
    /// affects requests that were sent just before it began, so "during" includes the window that holds those requests.
    fn phase_windows(&self, phase: &str) -> Option<Range<usize>> {
        let (from, to) = self.model.fault_and_change_period(self.last_backend_change_at)?;
        let during = windows_overlapping(self.model, SimTime::from_nanos(from.as_nanos().saturating_sub(1)), to);
        let [start, end] = [during.start, during.end]
            .map(|window| window.clamp(self.measured_windows.start, self.measured_windows.end));
        Some(match phase {
            "before" => self.measured_windows.start..start,
            "during" => start..end,
            _ => end..self.measured_windows.end,
        })
    }

    fn worst_minute_availability(&self) -> Option<f64> {
        let counted = &self.counts_by_window[self.measured_windows.clone()];
        let length = (60.0 / self.model.window().as_secs_f64()) as usize;
        let answered = |minute: &[Counts]| {
            let [answered, failed] =
                [Counts::answered, Counts::failed].map(|count| minute.iter().map(count).sum::<u64>());
            ratio(answered, answered + failed)
        };
        counted.windows(length.min(counted.len()).max(1)).filter_map(answered).reduce(f64::min)
    }

    /// Finds the longest burst of failed requests, and returns the send times of its first and last request.
    fn longest_failure_burst(&self) -> Option<(SimTime, SimTime)> {
        let losses = self.counts_by_window[self.measured_windows.clone()].iter().flat_map(|window| &window.losses);
        let mut bursts: Vec<(SimTime, SimTime)> = losses.map(|loss| (loss.first, loss.last)).collect();
        bursts.sort_unstable();
        bursts.dedup_by(|next, burst| {
            let continues = next.0 < burst.1 + self.model.parameters.app_client.quiet_time;
            if continues {
                burst.1 = burst.1.max(next.1);
            }
            continues
        });
        bursts.into_iter().max_by_key(|(from, to)| *to - *from)
    }

    /// Returns whether the longest burst of failed requests lasts until the end of the run.
    fn is_longest_burst_unfinished(&self) -> bool {
        self.longest_failure_burst().is_some_and(|(_, to)| to + self.model.parameters.app_client.quiet_time >= self.end)
    }

    fn series(&self) -> Vec<Series> {
        let window_s = self.model.window().as_secs_f64();
        let series = |(name, suffix, unit, definition): (&str, &str, Unit, &str)| {
            let value = |(index, counts): (usize, &Counts)| {
                let length = (self.end.as_secs_f64() - index as f64 * window_s).min(window_s);
                metric_from_counts(counts, suffix)
                    .map(|value| if unit == Unit::PerSecond { value / length } else { value })
            };
            let values = self.counts_by_window.iter().enumerate().map(value).collect();
            Series { name: format!("traffic.{name}"), unit, window_s, values, definition: definition.to_owned() }
        };
        let all = [
            ("availability", "availability", Unit::Share, "Success rate of the requests sent in the window."),
            (
                "rate.answered",
                "answered",
                Unit::PerSecond,
                "Successful requests per second, by the time they were sent.",
            ),
            ("rate.failed", "failed", Unit::PerSecond, "Failed requests per second, by the time they were sent."),
            ("latency.p50", "latency.p50", Unit::Seconds, "Median latency of successful requests."),
            ("latency.p99", "latency.p99", Unit::Seconds, "99th percentile latency of successful requests."),
        ];
        all.map(series).into()
    }
}

fn metric_from_counts(counts: &Counts, suffix: &str) -> Option<f64> {
    let latency = |quantile| counts.latencies.quantile(quantile).map(SimDuration::as_secs_f64);
    match suffix {
        "availability" => ratio(counts.answered(), counts.answered() + counts.failed()),
        "answered" => Some(counts.answered() as f64),
        "failed" => Some(counts.failed() as f64),
        "retries" => Some(counts.retries as f64),
        "queued" => ratio(counts.queued, counts.sent + counts.retries),
        "throttled" => ratio(counts.throttled, counts.sent + counts.retries),
        "latency.p50" => latency(0.5),
        "latency.p95" => latency(0.95),
        "latency.p99" => latency(0.99),
        _ => {
            let kind = suffix.strip_prefix("failed.").expect("every other metric suffix names a kind of failure");
            let matching =
                counts.losses.iter().filter(|loss| crate::record::symptom_in_metrics(loss.failure.symptom) == kind);
            Some(matching.map(|loss| loss.count).sum::<u64>() as f64)
        }
    }
}

fn ratio(part: u64, whole: u64) -> Option<f64> {
    (whole > 0).then(|| part as f64 / whole as f64)
}
