//! Decides whether a run may aggregate steady traffic. Aggregation simulates only a sample of the requests and
//! extrapolates the rest. The decision depends on which metrics the objectives and stop conditions read.

use crate::measures;
use crate::model::Model;
use crate::objects::{DowntimeLimit, LoadSignal};
use crate::plan::StopMetric;
use crate::plan::traffic::{Demand, Traffic};
use crate::record::{SERVICES_OVER_LIMIT, senders};
use sim_kernel::SimDuration;
use sim_study::{Better, Unit};
use sim_traffic::Aggregation;

/// The name suffixes of the metrics that are distorted if only a sample of the requests is simulated. A sample covers
/// only one of the possible assignments of connections to pods. It also misses most of the rare requests that have to
/// wait, and it has lower peaks than the full traffic.
const SAMPLING_SENSITIVE_METRICS: [&str; 6] =
    [".busiest_pod", ".queued", ".throttled", ".starved", ".node.peak", "dns.utilization.peak"];
/// The name suffixes of the metrics that depend on how failures vary over time.
const FAILURE_TIMING_METRICS: [&str; 2] = [".worst_minute", ".error_burst"];
/// The name suffixes of the metrics of a time in which requests fail.
const HARMED_TIME_METRICS: [&str; 4] = ["time_lost", "time_down", "time_slow", "downtime"];
/// The name prefixes of the metrics of application requests.
const REQUEST_METRIC_PREFIXES: [&str; 3] = ["traffic.", "service.", "call."];

/// The minimum number of requests and calls that a run needs before its traffic is extrapolated from a sample. A run
/// with fewer takes under 0.1 s to simulate in full.
const MIN_REQUESTS_TO_AGGREGATE: f64 = 300_000.0;
/// The share of a run that the shortest of its phases is assumed to take.
const SHORTEST_PHASE: f64 = 0.1;

/// Returns the settings for extrapolating traffic from a sample of requests, or `None` if every request must be
/// simulated.
pub(super) fn aggregation_settings(model: &Model) -> Option<Aggregation> {
    let metrics = || model.objectives.iter().map(|objective| objective.measure.as_str());
    // Extrapolation continues the counters of pods, but not their workers and queues.
    let mut hpa_metrics = model.objects.pod_autoscalers.iter().flat_map(|hpa| hpa.load_metrics());
    if model.objects.exact
        || hpa_metrics.any(|metric| metric.signal != LoadSignal::RequestRate)
        || metrics().any(|metric| SAMPLING_SENSITIVE_METRICS.iter().any(|suffix| metric.ends_with(suffix)))
    {
        return None;
    }
    let has_objective =
        |prefix: &str| metrics().filter_map(|name| name.strip_prefix(prefix)).any(|rest| rest.starts_with('.'));
    let traffic = model.full_traffic();
    if estimate_request_rate(&traffic) * model.duration.as_secs_f64() < MIN_REQUESTS_TO_AGGREGATE {
        return None;
    }
    let services = traffic.sources.iter().map(|source| source.server).chain(traffic.calls().map(|call| call.to));
    let flows = senders(&traffic).zip(services).enumerate();
    let watched = flows.filter(|(_, (sender, service))| {
        has_objective(sender) || has_objective(&format!("service.{}", traffic.servers[*service].name))
    });
    let mut settings = Aggregation::default();
    settings.watched_flows = watched.map(|(flow, _)| flow).collect();
    settings.simulates_failures = metrics()
        .any(|metric| FAILURE_TIMING_METRICS.iter().any(|suffix| metric.ends_with(suffix)))
        || model.stop_conditions.iter().any(|condition| matches!(condition.metric, StopMetric::Requests));
    watch_latency_objectives(model, &mut settings);
    (settings.tolerated_failures, settings.tolerated_time_lost) = failure_tolerance(model);
    Some(settings)
}

fn is_request_metric(metric: &str) -> bool {
    REQUEST_METRIC_PREFIXES.iter().any(|prefix| metric.starts_with(prefix))
}

/// Adds the percentile and threshold of each objective on request latency to `settings`.
fn watch_latency_objectives(model: &Model, settings: &mut Aggregation) {
    for objective in &model.objectives {
        let metric = objective.measure.as_str();
        let Some((_, statistic)) = metric.split_once("latency.") else { continue };
        if is_request_metric(metric) {
            settings.watches_latency = true;
            let percentile = statistic.split('.').find_map(|word| word.strip_prefix('p')?.parse().ok());
            settings.latency_targets.extend(percentile.zip(Some(SimDuration::from_secs_f64(objective.threshold))));
        }
    }
}

/// Returns the fewest failed requests, and the least time lost, that the objectives and limits allow.
fn failure_tolerance(model: &Model) -> (u64, SimDuration) {
    let (mut failures, mut time_lost) = (u64::MAX, model.duration);
    for objective in &model.objectives {
        let (metric, threshold) = (objective.measure.as_str(), objective.threshold);
        if !is_request_metric(metric) || metric == SERVICES_OVER_LIMIT {
            continue;
        }
        let Some(definition) = measures::find(metric) else { continue };
        match (definition.unit, definition.better) {
            (Unit::Share, Better::Up) => {
                let is_of_phase = ["before", "during", "after"].iter().any(|phase| metric.ends_with(phase));
                let judged_share = if is_of_phase { SHORTEST_PHASE } else { 1.0 };
                time_lost = time_lost.min(model.duration.scaled(judged_share * (1.0 - threshold).clamp(0.0, 1.0)))
            }
            (Unit::Seconds, _) if HARMED_TIME_METRICS.iter().any(|suffix| metric.ends_with(suffix)) => {
                time_lost = time_lost.min(SimDuration::from_secs_f64(threshold))
            }
            (Unit::Count, Better::Down) => failures = failures.min(threshold as u64),
            _ => {}
        }
    }
    if let Some(limits) = &model.objects.service_limits {
        // A limit on downtime also judges the time lost, unless that has its own.
        let specific_limits =
            limits.namespaces.values().chain(limits.services.values()).flat_map(|it| [it.limit, it.time_lost]);
        let all = specific_limits
            .chain([limits.public, limits.other, limits.public_time_lost, limits.other_time_lost])
            .flatten();
        time_lost = all.filter_map(DowntimeLimit::duration).fold(time_lost, SimDuration::min);
    }
    (failures, time_lost)
}

/// Estimates the number of requests and calls per second. Assumes that every traffic source sends at its peak rate, and
/// that each request makes every call.
fn estimate_request_rate(traffic: &Traffic) -> f64 {
    let peaks = traffic.sources.iter().map(|source| match &source.demand {
        Demand::Open { rates, .. } => rates.iter().map(|(_, rate)| *rate).fold(0.0, f64::max),
        Demand::Closed { .. } => 0.0,
    });
    peaks.sum::<f64>() * (1.0 + traffic.calls().map(|call| call.fan_out).sum::<f64>())
}
