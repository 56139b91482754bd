//! Explains the time lost, down and slow, and pooled percentiles by the causes of the failed or slow requests behind them.

use super::metrics::{self, metric_value, scale_to_total};
use crate::diagnosis::Part;
use crate::diagnosis::variants::survivor_bias::success_rate_metric_of;
use sim_eks::Model;
use sim_eks::measures::requests::{RequestMetric, Requester};
use sim_eks::record::{DetailedRecord, RunPhase};
use sim_study::{NOT_SERVED_S, pooled_metric};

/// The weight of a run whose percentile is not served, beside the latencies of other runs: the API's request timeout.
pub(super) const NOT_SERVED_LOSS_S: f64 = 60.0;

/// Returns the causes of a latency percentile that falls among the unserved requests, or misses its target only
/// with them. Returns `None` for any other metric.
pub(super) fn diagnose_unserved(model: &Model, record: &DetailedRecord, metric: &str) -> Option<Vec<Part>> {
    let availability = success_rate_metric_of(metric.rsplit_once(".pooled").map_or(metric, |(plain, _)| plain))?;
    let (of_served, of_all) = (metric_value(record, metric), metric_value(record, &pooled_metric(metric))?);
    let mut targets = model.objectives.iter().filter(|it| it.measure == metric);
    // Unserved requests rank last, so fewer of them than the percentile allows still push it up.
    let is_pushed_over = targets.any(|it| of_served.is_some_and(|seconds| it.keeps(seconds)) && !it.keeps(of_all))
        && metric_value(record, &availability).is_some_and(|share| share < 1.0);
    if of_all != NOT_SERVED_S && !is_pushed_over {
        return None;
    }
    Some(scale_to_total(NOT_SERVED_LOSS_S, metrics::diagnose_metric(model, record, &availability)))
}

/// Splits `value` by cause. Returns `None` for a metric that has a diagnosis of its own.
pub(super) fn diagnose_metric(model: &Model, record: &DetailedRecord, metric: &str, value: f64) -> Option<Vec<Part>> {
    let (requester, kind) = Requester::parse(metric).filter(|it| !matches!(it.0, Requester::Service(_)))?;
    let value_of = |kind| metric_value(record, &requester.metric(kind));
    let (failures, latency) = (requester.metric(RequestMetric::Served), requester.latency_of_served(99));
    let (source, loss) = match kind {
        // Slow responses alone kept the client from sending.
        RequestMetric::Served if value_of(RequestMetric::AttemptSuccess) == Some(1.0) => (latency, 1.0 - value),
        RequestMetric::Served => return None,
        RequestMetric::ServedDuring | RequestMetric::ServedAfter | RequestMetric::AttemptSuccess => {
            (failures, 1.0 - value)
        }
        RequestMetric::TimeDown | RequestMetric::TimeLost => (failures, value),
        RequestMetric::Latency(percentile, _) => (requester.latency_of_served(percentile), value),
        _ => {
            let p99 = value_of(RequestMetric::Latency(99, Some(RunPhase::During)));
            let fails = p99.or(value_of(RequestMetric::Latency(99, None))) == Some(NOT_SERVED_S);
            (if fails { failures } else { latency }, value)
        }
    };
    Some(scale_to_total(loss, metrics::diagnose_metric(model, record, &source))).filter(|parts| !parts.is_empty())
}
