//! Diagnoses failed or slow application requests.
//!
//! In this module, a server is a workload or dependency that serves requests, and an episode is a group of requests
//! that failed in the same way. An episode records the state of the server at which the requests failed. That server
//! may be far down the call chain. The diagnosis blames a setting of that server, or a setting of the load balancer or
//! client in front of it.

mod context;
mod dns;
mod latency;
mod overload;
mod routing;
pub(super) mod services;
mod supporting_events;
mod termination;

use super::dependencies;
use super::metrics::scale_to_total;
use crate::diagnosis::Part;
use context::{FailureEpisode, TrafficContext};
use sim_eks::Model;
use sim_eks::record::{DetailedRecord, FailureCause, RunPhase, Symptom, request_measures};
use sim_kernel::{CompactSort, SimDuration, SimTime};

const MINUTE: SimDuration = SimDuration::from_secs(60);

/// Splits the value of a request metric among its causes. For latencies, queueing and error bursts, each `Part::amount`
/// is in the unit of the metric. For other metrics, it is a number of failed requests.
pub(super) fn diagnose_metric(model: &Model, record: &DetailedRecord, metric: &str, value: f64) -> Vec<Part> {
    let context = TrafficContext::new(model, record);
    if let Some(name) = metric.strip_prefix("service.").and_then(|rest| rest.strip_suffix(".busiest_pod")) {
        let server = context.find_server_index(name);
        return scale_to_total(
            value,
            Vec::from_iter(server.and_then(|server| overload::explain_busiest_pod(&context, server))),
        );
    }
    let split = |suffix| Some((metric.strip_suffix(suffix)?.strip_suffix('.')?, suffix));
    let split_ejections = || metric.strip_suffix(".ejections").map(|prefix| (prefix, "ejections"));
    let Some((prefix, suffix)) = request_measures().find_map(split).or_else(split_ejections) else { return Vec::new() };
    let (flows, phase) = (context.flows_of_metric(prefix), RunPhase::of_metric(suffix));
    let is_selected = |episode: &FailureEpisode<'_>| {
        flows.contains(&episode.flow_index)
            && (phase.is_none() || episode.phase.is_none_or(|episode_phase| Some(episode_phase) == phase))
    };
    let mut episodes: Vec<FailureEpisode<'_>> = context.episodes.iter().copied().filter(is_selected).collect();
    match suffix.split('.').collect::<Vec<_>>()[..] {
        ["latency", quantile, ..] => {
            let quantile = quantile.trim_start_matches('p').parse::<f64>().unwrap_or(99.0) / 100.0;
            latency::diagnose_latency_quantile(
                &context,
                &latency::LatencyQuantile { flows, phase, quantile, seconds: value },
                &episodes,
            )
        }
        ["queued" | "throttled"] => scale_to_total(value, latency::queueing_causes(&context, &flows)),
        ["error_burst"] => scale_to_total(
            value,
            weighted_episode_causes(&context, &episodes, seconds_in_longest_error_burst(model, &episodes)),
        ),
        ["worst_minute"] => weighted_episode_causes(&context, &episodes, failures_in_worst_minute(&episodes)),
        ["failed", kind] if phase.is_none() => {
            episodes.retain(|episode| sim_eks::record::symptom_in_metrics(episode.run_totals.symptom) == kind);
            causes_by_failure_count(&context, &episodes)
        }
        _ => causes_by_failure_count(&context, &episodes),
    }
}

/// Returns the causes of `episodes` (groups of similar failed requests). Each amount is a number of failed requests.
fn causes_by_failure_count(context: &TrafficContext<'_>, episodes: &[FailureEpisode<'_>]) -> Vec<Part> {
    weighted_episode_causes(context, episodes, episodes.iter().map(|episode| episode.count as f64).collect())
}

fn weighted_episode_causes(
    context: &TrafficContext<'_>,
    episodes: &[FailureEpisode<'_>],
    weights: Vec<f64>,
) -> Vec<Part> {
    let mut parts = Vec::new();
    for (episode, weight) in episodes.iter().zip(weights).filter(|(_, weight)| *weight > 0.0) {
        let evidence = supporting_events::supporting_event_ids(context, episode);
        let mut causes = scale_to_total(weight, explain_episode(context, episode));
        // Whatever set off an overload, the checks that fail under it make it worse, by the share of the pods that are out.
        let ejection = overload::explain_ejection(context, episode.run_totals.at, episode.server_state);
        if let Some(ejection) = ejection.filter(|it| causes.iter().all(|own| own.cause != it.cause)) {
            let state = episode.server_state;
            let in_service = state.targets.unwrap_or(state.answering).min(state.answering);
            let out_of_service = 1.0 - f64::from(in_service) / f64::from(state.desired.max(in_service + 1));
            causes.push(ejection.scaled(out_of_service * weight));
            causes = scale_to_total(weight, causes);
        }
        for mut part in causes {
            if let Some(call) = context.guessed_call_name(episode) {
                part.text += &format!(", through the guessed call {call}");
            }
            part.detail.get_or_insert_with(|| format!("clients see {}", describe_symptom(episode.run_totals.symptom)));
            parts.push(part.with_events(evidence.iter().copied()));
        }
    }
    parts
}

/// Returns the causes of one group of similar failed requests. Amounts are relative weights.
fn explain_episode(context: &TrafficContext<'_>, episode: &FailureEpisode<'_>) -> Vec<Part> {
    use FailureCause::*;
    let (model, record, failed) = (context.model, context.record, episode.run_totals);
    if let Some(dependency) = model.dependency_of_server(failed.at) {
        return dependencies::failed_call_causes(model, record, dependency, failed.cause, episode.send_time_range());
    }
    if let Some(part) = routing::explain_load_balancer_zones(context, episode) {
        return vec![part];
    }
    match failed.cause {
        PortClosed | PodGone | PodKilled => termination::termination_failure_causes(context, episode),
        NodeUnreachable | ZoneDark | Network => routing::explain_unreachable_pods(context, episode),
        NoTarget | NoEndpoint => routing::explain_missing_endpoints(context, episode),
        QueueFull | Queueing | Throttled => overload::queue_failure_causes(context, episode),
        PodFrozen => vec![routing::explain_hung_pods(context, episode)],
        BalancerUnreachable => vec![routing::explain_stale_dns_records(context, episode)],
        BalancerOverloaded => vec![routing::explain_undersized_balancer(context, episode)],
        ConnectionCut => vec![routing::explain_balancer_connection_resets(context, episode)],
        IdleClosed => vec![routing::explain_idle_timeouts(context, episode)],
        Slow => vec![latency::timeout_cause(context, episode)],
        Application => vec![routing::explain_application_errors(context, episode)],
        Dns => dns::failed_lookup_causes(context, episode.send_time_range()),
    }
}

/// Returns the seconds that each episode (a group of similar failed requests) contributes to the longest error burst.
/// Where episodes overlap, the time is divided in proportion to their failure rates.
fn seconds_in_longest_error_burst(model: &Model, episodes: &[FailureEpisode<'_>]) -> Vec<f64> {
    let mut bursts: Vec<(SimTime, SimTime)> = episodes.iter().map(FailureEpisode::send_time_range).collect();
    bursts.compact_sort();
    bursts.dedup_by(|next, burst| {
        let continues = next.0 < burst.1 + model.parameters.app_client.quiet_time;
        if continues {
            burst.1 = burst.1.max(next.1);
        }
        continues
    });
    let mut seconds = vec![0.0; episodes.len()];
    let Some((from, until)) = bursts.into_iter().max_by_key(|(from, until)| *until - *from) else { return seconds };
    let mut edges: Vec<SimTime> =
        episodes.iter().flat_map(|episode| <[_; 2]>::from(episode.send_time_range())).collect();
    edges.retain(|edge| (from..=until).contains(edge));
    edges.compact_sort();
    edges.dedup();
    for slice in edges.windows(2) {
        let counts: Vec<f64> = episodes.iter().map(|episode| episode.count_between(slice[0], slice[1])).collect();
        let per_request = (slice[1] - slice[0]).as_secs_f64() / counts.iter().sum::<f64>().max(f64::MIN_POSITIVE);
        for (sum, count) in seconds.iter_mut().zip(counts).filter(|(_, count)| *count > 0.0) {
            *sum += count * per_request;
        }
    }
    seconds
}

/// Finds the minute with the most failed requests, and returns the number of failures that each of `episodes` had in
/// that minute.
fn failures_in_worst_minute(episodes: &[FailureEpisode<'_>]) -> Vec<f64> {
    let failures_in_minute_from = |start: &FailureEpisode<'_>| -> Vec<f64> {
        episodes
            .iter()
            .map(|episode| episode.count_between(start.first_sent_at, start.first_sent_at + MINUTE))
            .collect()
    };
    let sum = |counts: &Vec<f64>| counts.iter().sum::<f64>();
    episodes
        .iter()
        .map(failures_in_minute_from)
        .max_by(|one, other| sum(one).total_cmp(&sum(other)))
        .unwrap_or_default()
}

fn describe_symptom(symptom: Symptom) -> &'static str {
    match symptom {
        Symptom::Http500 => "HTTP 500",
        Symptom::Http502 => "HTTP 502",
        Symptom::Http503 => "HTTP 503",
        Symptom::Http504 => "HTTP 504",
        Symptom::Refused => "refused connections",
        Symptom::Reset => "connection resets",
        Symptom::ConnectTimeout => "connect timeouts",
        Symptom::Timeout => "timeouts",
        Symptom::NameNotResolved => "failed DNS lookups",
    }
}
