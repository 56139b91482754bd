//! The rules by which objectives are judged: service limits, pod placements and pooled percentiles.

use sim_eks::measures::requests::{RequestMetric, Requester};
use sim_eks::record::{
    HarmKind, SERVICE_RECOVERY, SERVICES_OVER_LIMIT, is_about_dependencies, is_about_requests, is_about_service_graph,
};
use sim_eks::spec::Spec;
use sim_study::{Better, Decision, Findings, InterimAnalysis, Objective};

/// The metric that [`SERVICE_RECOVERY`] replaces in a scenario with service limits.
pub(crate) const RECOVERY: &str = "workload.recovery";

/// Returns whether a metric counts only the requests before the incident.
pub(crate) fn is_before_incident(metric: &str) -> bool {
    metric.ends_with(".before")
}

/// Returns whether an objective was derived from the service limits.
pub fn is_limit(objective: &Objective) -> bool {
    objective.share_of_runs.is_some_and(|share| share < 1.0) && HarmKind::of_metric(&objective.measure).is_some()
}

/// Returns whether a scenario has no objective, or is the user's and has only those of the service limits.
pub(crate) fn states_no_objective(spec: Spec<'_>) -> bool {
    let objectives = &spec.plan().objectives;
    objectives.is_empty() || spec.is_own_scenario() && objectives.iter().all(is_limit)
}

/// Returns whether an objective is an upper bound on a downtime, which must hold in 9 runs of 10. One incident is one run,
/// and not the mean of many. A bound of zero must hold in every run.
pub fn bounds_downtime(objective: &Objective) -> bool {
    let metric = objective.measure.as_str();
    let is_downtime = ["downtime", "time_down", "time_lost", ".outage"].iter().any(|end| metric.ends_with(end))
        || matches!(Requester::parse(metric), Some((_, RequestMetric::TimeLost | RequestMetric::TimeDown)))
        || metric.starts_with("api.outage.");
    is_downtime && objective.is_upper() && objective.threshold > 0.0 && objective.share_of_runs.is_none()
}

/// Returns whether an objective is judged by the worst zone failure for each placement. These are the objectives on how
/// long something is down or short of replicas, and on how many requests fail. One zone's mean would dilute them with the
/// runs in which that zone does not hold the pod, the volume or the database's primary.
pub fn is_judged_by_placement(objective: &Objective) -> bool {
    let metric = objective.measure.as_str();
    let is_time = matches!(
        Requester::parse(metric),
        Some((_, RequestMetric::TimeLost | RequestMetric::TimeDown | RequestMetric::TimeSlow))
    );
    let is_about_replicas = metric.starts_with("workload.");
    let bounds_harm = sim_eks::measures::find(metric)
        .is_some_and(|it| it.better == if objective.is_upper() { Better::Down } else { Better::Up });
    let depends_on_placement = is_time
        || is_about_replicas
        || is_about_service_graph(metric)
        || is_about_dependencies(metric)
        || is_about_failed_requests(metric);
    is_limit(objective) || bounds_harm && depends_on_placement
}

/// Returns whether a metric follows from the failures of application requests in an incident, and not from their latency.
fn is_about_failed_requests(metric: &str) -> bool {
    const KINDS: [&str; 7] =
        ["availability", "answered", "failed", "worst_minute", "error_burst", "served_during", "served_after"];
    is_about_requests(metric) && !is_before_incident(metric) && metric.split('.').any(|part| KINDS.contains(&part))
}

/// Returns whether the runs were made with service limits.
pub(crate) fn has_limits(findings: &Findings) -> bool {
    findings.total.iter().any(|estimate| estimate.name == SERVICES_OVER_LIMIT && estimate.mean.is_some())
}

/// Returns the metric whose values decide an objective on `metric`. With service limits, replicas that wait for a zonal
/// volume while their service works do not count toward the recovery time. A latency percentile is pooled.
pub fn judged_metric<'m>(metric: &'m str, findings: &'m Findings) -> &'m str {
    if metric == RECOVERY && has_limits(findings) { SERVICE_RECOVERY } else { findings.pooled_or_same(metric) }
}

/// Returns the name under which the judged value of `metric` is reported. The name differs from `metric` only if waits
/// for a volume were left out of the value.
pub fn reported_metric<'m>(metric: &'m str, findings: &'m Findings) -> &'m str {
    let judged = judged_metric(metric, findings);
    let column = |name: &str| findings.total.iter().position(|estimate| estimate.name == name);
    let (Some(whole), Some(part)) = (column(metric), column(judged)) else { return metric };
    if metric == RECOVERY && findings.runs.iter().any(|run| run.values.get(part) < run.values.get(whole)) {
        judged
    } else {
        metric
    }
}

/// Evaluates an objective at one interim analysis. `met` and `missed` divide the allowed error rates of the two
/// verdicts (Bonferroni correction), as in [`Decision::among`].
pub fn decide(
    analysis: InterimAnalysis,
    objective: &Objective,
    findings: &Findings,
    met: u32,
    missed: u32,
) -> Decision {
    if is_limit(objective) {
        return Decision::on_limit(analysis, objective, findings, met, missed);
    }
    if bounds_downtime(objective) {
        return Decision::on_bound_of_most_runs(analysis, objective, findings, met, missed);
    }
    let judged = Objective { measure: judged_metric(&objective.measure, findings).to_owned(), ..objective.clone() };
    Decision { objective: objective.clone(), ..Decision::among(analysis, &judged, findings, met, missed) }
}

/// Returns the number of tests among which an error rate is divided. The rare harms count with the service limits.
pub fn test_count(objectives: &[Objective]) -> usize {
    objectives.iter().filter(|it| !(is_limit(it) && HarmKind::is_rare(&it.measure))).count().max(1)
}
