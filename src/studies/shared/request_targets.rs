//! The user's targets for the latency and availability of stated traffic, which capacity studies treat as limits.

use crate::runs::trial::{Trial, replications_that_miss};
use sim_eks::Model;
use sim_eks::record::is_about_requests;
use sim_study::Objective;

/// Returns the metric that measures the same over a whole run.
pub(crate) fn of_whole_run(metric: &str) -> &str {
    metric.strip_suffix(".before").or(metric.strip_suffix(".during")).unwrap_or(metric)
}

/// Returns whether a metric is a latency of the stated requests.
pub(crate) fn is_latency(metric: &str) -> bool {
    is_about_requests(metric) && of_whole_run(metric).rsplit('.').nth(1) == Some("latency")
}

/// Returns whether a metric is a latency or an availability of the stated requests.
pub(crate) fn is_request_target(metric: &str) -> bool {
    is_latency(metric) || is_about_requests(metric) && of_whole_run(metric).ends_with(".availability")
}

/// Returns the first target for requests that any run of a trial misses.
pub(crate) fn missed_target(trial: &Trial) -> Option<&Objective> {
    let mut targets = trial.model.objectives.iter().filter(|it| is_request_target(&it.measure));
    targets.find(|objective| !replications_that_miss(objective, &trial.findings).is_empty())
}

/// Removes the faults and changes of a model, and its objectives.
pub(crate) fn remove_incidents(model: &mut Model) {
    model.remove_steps();
    model.plan.objectives.clear();
}
