//! Removes CPU throttling delays from the measured times, because the simulation adds such delays again.
//!
//! A small simulation, the replay, sends requests through the call graph at the measured rates. Only the pods' CPU
//! quotas delay these requests. The replay shows which latencies throttled requests have, and such requests are removed
//! from the measured distribution. The amount removed is chosen to make the remaining mean plus the mean throttling
//! delay equal the measured mean. Any part of the tail that throttling does not explain is kept.
//!
//! The throttling delay depends on how much the CPU time varies between requests, which metrics do not show. The
//! assumed variation is raised if the traces show more queueing than the replay does. Queueing appears in traces as
//! time in the client span outside the server span. The variation is lowered if throttling alone would exceed the
//! measured p95.

mod simulation;

use super::distribution::{Distribution, QUANTILE_LEVELS};
use super::graph::{Graph, Node};
use simulation::{ThrottlingSimulation, ThrottlingStats};

/// The maximum number of iterations. Each iteration simulates the throttling and then adjusts the distributions.
const ITERATIONS_MAX: usize = 5;
/// The damping factor for each of the first iterations. For example, 0.6 moves the variance of the CPU time 60% of the
/// way to its new estimate.
const DAMPING_FACTORS: [f64; 4] = [1.0, 0.6, 0.4, 0.3];
/// A distribution is adjusted only if the throttling simulation produced at least this many requests for it.
const SAMPLES_MIN: usize = 200;
/// A distribution is adjusted only if the mean throttling delay is at least this fraction of the distribution's mean.
const THROTTLING_FRACTION_MIN: f64 = 0.02;
/// Measured queueing is attributed to throttling only if it exceeds this fraction of the mean processing time. The
/// value is an assumption.
const QUEUEING_FRACTION_MIN: f64 = 0.25;
/// Measured queueing is attributed to throttling only if the simulated throttling delay exceeds this fraction of the
/// measured queueing time. The value is an assumption.
const THROTTLING_TO_QUEUEING_RATIO_MIN: f64 = 0.1;
/// Throttling alone must not push the simulated time at this quantile above the measured time.
const TAIL_QUANTILE: f64 = 0.95;
/// The quantile of the measured processing time that represents a typical unthrottled request.
const UNTHROTTLED_QUANTILE: f64 = 0.25;
/// The assumed minimum and maximum of the squared coefficient of variation of the CPU time per request.
const RELATIVE_VARIANCE_RANGE: [f64; 2] = [0.09, 16.0];
/// A constant that accounts for bursty arrivals. The throttling delay is modeled as proportional to the sum of this
/// constant and the squared coefficient of variation of the CPU time. The value only affects how fast the iteration
/// converges.
const ARRIVAL_BURSTINESS: f64 = 3.0;

/// The CPU that is available for a service's requests. `millicores` is the CPU limit of one pod minus the pod's
/// baseline usage.
#[derive(Clone, Copy)]
pub(super) struct AvailableCpu {
    pub millicores: u64,
    pub pods: u64,
}

/// Removes throttling delays from the processing times of all services. `limits` is indexed like [`Graph::nodes`].
pub(super) fn remove_throttling(limits: &[Option<AvailableCpu>], graph: &mut Graph) {
    let measured: Vec<Vec<Distribution>> = graph.nodes.iter().map(|node| node.self_times.clone()).collect();
    let mut is_changing = limits.iter().zip(&measured).any(|(limit, times)| limit.is_some() && !times.is_empty());
    for round in 0..ITERATIONS_MAX {
        if !std::mem::take(&mut is_changing) {
            break;
        }
        let replayed = ThrottlingSimulation::new(graph, limits).run();
        for ((node, measured), replayed) in graph.nodes.iter_mut().zip(&measured).zip(&replayed) {
            let delay_factor = DAMPING_FACTORS
                .get(round)
                .and_then(|step| adjust_cpu_time_variation(node, measured, replayed, *step))
                .unwrap_or(1.0);
            for ((fitted, measured), replayed) in node.self_times.iter_mut().zip(measured).zip(replayed) {
                if let Some(shorter) = without_throttled_requests(measured, replayed, delay_factor) {
                    (*fitted, is_changing) = (shorter, true);
                }
            }
        }
    }
}

/// Moves the coefficient of variation of a service's CPU time toward the value that explains the measurements. Returns
/// the factor by which the new value is expected to multiply the throttling delays.
fn adjust_cpu_time_variation(
    node: &mut Node,
    measured: &[Distribution],
    replayed: &[ThrottlingStats],
    step: f64,
) -> Option<f64> {
    let visits =
        Some(replayed.iter().map(|it| it.request_count).sum::<usize>()).filter(|visits| *visits >= SAMPLES_MIN)? as f64;
    let wait = replayed.iter().map(|replayed| replayed.total_delay_seconds).sum::<f64>() / visits;
    let (mut in_tail, mut mean) = (0.0, 0.0);
    for (measured, replayed) in measured.iter().zip(replayed) {
        let longest_wait = measured.quantile(TAIL_QUANTILE) - measured.quantile(UNTHROTTLED_QUANTILE);
        in_tail += replayed.throttled_requests.iter().filter(|(_, wait)| *wait > longest_wait).count() as f64 / visits;
        mean += measured.mean() * replayed.request_count as f64 / visits;
    }
    let queueing = node
        .queueing_seconds
        .filter(|it| *it > QUEUEING_FRACTION_MIN * mean && wait > THROTTLING_TO_QUEUEING_RATIO_MIN * it);
    let cpu = node.cpu.as_mut()?;
    let before = cpu.coefficient_of_variation * cpu.coefficient_of_variation + ARRIVAL_BURSTINESS;
    let for_queueing = queueing.map_or(0.0, |queueing| before * queueing / wait).max(1.0 + ARRIVAL_BURSTINESS);
    let estimate = for_queueing.min(before * (1.0 - TAIL_QUANTILE) / in_tail);
    let variance = (before + step * (estimate - before) - ARRIVAL_BURSTINESS)
        .clamp(RELATIVE_VARIANCE_RANGE[0], RELATIVE_VARIANCE_RANGE[1]);
    cpu.coefficient_of_variation = variance.sqrt();
    Some((variance + ARRIVAL_BURSTINESS) / before)
}

/// Removes the throttled requests from a measured distribution. Returns `None` if the throttling delays are negligible.
fn without_throttled_requests(
    measured: &Distribution,
    replayed: &ThrottlingStats,
    delay_factor: f64,
) -> Option<Distribution> {
    let wait = delay_factor * replayed.total_delay_seconds / replayed.request_count as f64;
    if replayed.request_count < SAMPLES_MIN || wait < THROTTLING_FRACTION_MIN * measured.mean() {
        return None;
    }
    let mut throttled = [0.0; QUANTILE_LEVELS.len() - 1];
    for (self_time, wait) in &replayed.throttled_requests {
        let interval = measured.0.partition_point(|bound| *bound < self_time + wait).clamp(1, throttled.len()) - 1;
        throttled[interval] += 1.0 / replayed.request_count as f64;
    }
    // Try removing between 0 and 4 times as many requests as were throttled in the replay, because the replay only
    // approximates the real throttling. Keep the candidate that best reproduces the measured mean.
    let candidates = (0..=64).map(|step| f64::from(step) / 16.0).filter_map(|strength| {
        let kept = QUANTILE_LEVELS
            .windows(2)
            .zip(throttled)
            .map(|(levels, self_time)| (levels[1] - levels[0] - strength * self_time).max(0.0));
        measured.reweighted(&Vec::from_iter(kept))
    });
    let error = |fitted: &Distribution| (fitted.mean() + wait - measured.mean()).abs();
    candidates.min_by(|one, other| error(one).total_cmp(&error(other)))
}
