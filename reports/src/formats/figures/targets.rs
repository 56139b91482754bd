//! Finds the objective that a chart of availability or latency shows as its target.

use crate::answer::requests::{charted_group, request_series};
use crate::formats::chart::Line;
use sim_eks::Plan;
use sim_eks::measures::requests::Requester;
use sim_study::Objective;

/// Returns the objective on a time series of requests, in the whole run or else during the incident. A group with one
/// member also has that member's objective.
pub fn chart_target<'p>(plan: &'p Plan, series: &str) -> Option<&'p Objective> {
    let mut members = Vec::from_iter(plan.traffic.sources.iter().map(|it| Requester::Source(&it.name)));
    members.extend(plan.clients.iter().map(|it| Requester::Client(&it.name)));
    members.extend(plan.workloads.iter().map(|it| Requester::Client(&it.name)));
    let mut metrics = vec![series.to_owned()];
    for member in members {
        if let Some(at) = request_series(charted_group(plan, member)?).iter().position(|name| name == series) {
            metrics.push(request_series(member)[at].clone());
        }
    }
    if metrics.len() > 2 {
        metrics.truncate(1);
    }
    objective_on(plan, &metrics)
}

pub(super) fn objective_on<'p>(plan: &'p Plan, metrics: &[String]) -> Option<&'p Objective> {
    for suffix in ["", ".pooled", ".during", ".pooled_during"] {
        for objective in plan.objectives.iter().filter(|it| it.variant.is_none()) {
            if metrics.iter().any(|metric| objective.measure.strip_prefix(metric.as_str()) == Some(suffix)) {
                return Some(objective);
            }
        }
    }
    None
}

/// Returns a level line at the target of the line that is labeled `label`.
pub(super) fn target_line(plan: &Plan, objective: &Objective, label: &str) -> Line {
    Line {
        label: format!("{label} target").trim_start().to_owned(),
        window_s: plan.duration.as_secs_f64(),
        values: vec![Some(objective.threshold)],
        band: None,
    }
}
