//! Scores how far a cluster is from meeting each objective. The search uses the scores to compare two configurations of
//! the cluster.
//!
//! The *loss* is the value of an objective's metric, converted so that lower is better. For example, a success rate of
//! 99 % is a loss of 1 %. The *gap* measures how far the actual loss exceeds the loss that the objective allows.

use crate::runs::trial::is_external_client_metric;
use reports::{VerdictStatus, judge_all};
use sim_eks::Plan;
use sim_kernel::CompactSort;
use sim_study::{Findings, Objective, Unit, may_hide_miss};

/// The smallest decrease of [`Goal::gap_to_objective`] that counts as an improvement. It corresponds to a metric that
/// is about 5 % better.
pub(crate) const MIN_IMPROVEMENT: f64 = 0.05;
/// If an objective stays missed, a change is kept only if it reduces the objective's gap (its distance from being met)
/// by at least this much.
pub(crate) const MIN_GAP_REDUCTION: f64 = 0.15;
/// The factor by which the search reduces an objective's allowed loss after each inconclusive verdict. A stricter
/// target makes the search look for changes that meet the objective clearly.
const INCONCLUSIVE_TIGHTENING_FACTOR: f64 = 0.8;
/// The value of [`Goal::gap_to_objective`] for a missed objective whose metric has no value.
const GAP_WITHOUT_VALUE: f64 = 3.0;

/// An objective, and the search's progress toward meeting it. The fields are updated after each evaluation that uses
/// the full number of replications.
#[derive(Clone, Debug)]
pub(crate) struct Goal {
    pub objective: Objective,
    /// Whether the search must improve the objective. If false, the search only checks that the objective does not get
    /// worse.
    pub needs_improvement: bool,
    /// The fraction of the objective's allowed loss that the search aims for. A value below 1 leaves a safety margin.
    allowed_loss_factor: f64,
}

/// The part of the model that a setting affects, from the narrowest to the widest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum SettingScope {
    Applications,
    Nodes,
    Everything,
}

impl Goal {
    pub fn for_objectives(plan: &Plan) -> Vec<Goal> {
        let goal = |objective: &Objective| Goal {
            objective: objective.clone(),
            needs_improvement: false,
            allowed_loss_factor: 1.0,
        };
        plan.objectives.iter().map(goal).collect()
    }

    /// Updates the goals from an evaluation with the full number of replications.
    ///
    /// An inconclusive verdict usually means that the metric is close to its threshold, so the search then aims for a
    /// stricter target. The exception is when another objective was missed. A miss stops the replications early, so the
    /// verdict may be inconclusive only because there were too few runs.
    pub fn update_all(goals: &mut [Goal], plan: &Plan, findings: &Findings) {
        let judgements = judge_all(&plan.objectives, findings);
        let is_any_missed = judgements.iter().any(|it| it.outcome == VerdictStatus::Missed && it.objective.decides());
        for (goal, judgement) in goals.iter_mut().zip(&judgements).filter(|(goal, _)| goal.objective.decides()) {
            let is_inconclusive = judgement.outcome == VerdictStatus::Open;
            if is_inconclusive && !is_any_missed && judgement.decision.interval.is_some() {
                goal.allowed_loss_factor *= INCONCLUSIVE_TIGHTENING_FACTOR;
            }
            let is_mean_beyond_target = is_inconclusive && goal.gap_to_objective(plan, findings, 1.0) > 0.0;
            goal.needs_improvement = judgement.outcome == VerdictStatus::Missed || is_mean_beyond_target;
        }
    }

    /// Returns how far the runs are from meeting the objective, as `ln(loss / allowed loss)`, or 0 if the objective is
    /// met. The loss is the metric's value, converted so that lower is better. The allowed loss is multiplied by
    /// `extra_factor`.
    ///
    /// With the logarithm, halving a loss reduces the gap by the same amount for every metric. The gaps of metrics with
    /// different units can therefore be added.
    pub fn gap_to_objective(&self, plan: &Plan, findings: &Findings, extra_factor: f64) -> f64 {
        let objective = &self.objective;
        let metric = reports::diagnosis::verdict::limits::judged_metric(&objective.measure, findings);
        let Some(column) = findings.total.iter().position(|it| it.name == metric && objective.decides()) else {
            return 0.0;
        };
        let column = if objective.share_of_runs.is_none() { findings.column_for_mean(column) } else { column };
        let unit = findings.total[column].unit;
        let loss = |value: f64| match (objective.is_upper(), unit) {
            (true, _) => value.max(0.0),
            (false, Unit::Share) => (1.0 - value).max(0.0),
            (false, _) => 1.0 / (1.0 + value.max(0.0)),
        };
        let excess = sim_study::excess_metric(objective);
        let excess = findings.total.iter().position(|estimate| estimate.name == excess);
        let (mut losses, mut unfinished, mut all_runs_meet) = (Vec::new(), 0, true);
        for run in &findings.runs {
            let Some(value) = run.values.get(column).copied().flatten() else { continue };
            // If a duration such as a recovery time is cut off by the end of the run, its value is only a lower bound.
            // Count such a duration as at least twice the length of the run.
            let is_unfinished = may_hide_miss(objective, run.unfinished.contains(&(column as u32)));
            losses.push(if is_unfinished {
                2.0 * plan.duration.as_secs_f64().max(objective.threshold)
            } else if value == sim_study::NOT_SERVED_S {
                // Requests that were not served are over any target, and fewer of them are progress.
                let excess = excess.and_then(|column| run.values[column]).unwrap_or(0.0);
                2.0 * plan.duration.as_secs_f64().max(objective.threshold) + excess
            } else {
                loss(value)
            });
            unfinished += u32::from(is_unfinished);
            all_runs_meet &= objective.keeps(value);
        }
        let Some(actual_loss) = aggregate_loss(&mut losses, objective.share_of_runs) else {
            let is_missed = judge_all(std::slice::from_ref(objective), findings)[0].outcome == VerdictStatus::Missed;
            return if is_missed { GAP_WITHOUT_VALUE } else { 0.0 };
        };
        let (allowed, epsilon) =
            (loss(objective.threshold) * self.allowed_loss_factor * extra_factor, loss_epsilon(objective, unit));
        let excess = libm::log((actual_loss + epsilon) / (allowed + epsilon)).max(0.0);
        let unfinished_fraction =
            if objective.share_of_runs.is_none() { f64::from(unfinished) / losses.len() as f64 } else { 0.0 };
        // A value that equals the threshold gives a gap of 0, but it misses an objective with a strict bound (`<` or
        // `>`). Add a small penalty in that case.
        let strict_bound_penalty =
            if !all_runs_meet && actual_loss == loss(objective.threshold) && !objective.keeps(objective.threshold) {
                MIN_IMPROVEMENT
            } else {
                0.0
            };
        excess + unfinished_fraction + strict_bound_penalty
    }

    /// Returns whether the `--set` arguments `sets` can affect the objective's metric. For example, no change to a
    /// workload affects an administrator's access to the API server.
    pub fn is_affected_by(&self, sets: &[String]) -> bool {
        let metric = self.objective.measure.as_str();
        let is_control_plane_metric = ["api.availability", "api.outage", "etcd.election", "controllers.failover"]
            .iter()
            .any(|prefix| metric.starts_with(prefix));
        let min_scope = match is_control_plane_metric {
            true if is_external_client_metric(metric) => SettingScope::Everything,
            true => SettingScope::Nodes,
            false => SettingScope::Applications,
        };
        sets.iter().any(|set| scope_of(set) >= min_scope)
    }
}

fn scope_of(set: &str) -> SettingScope {
    let mut path = set.split(['.', '=']);
    match (path.next().unwrap_or_default(), path.next()) {
        ("deployments" | "disruption_budgets" | "resource_quotas" | "dependencies" | "node_lifecycle", _)
        | ("traffic" | "calls" | "services" | "load_balancers" | "proxies" | "app_client" | "coredns", _) => {
            SettingScope::Applications
        }
        ("cluster", Some("node_groups")) | ("node_pools" | "autoscaler" | "capacity_buffers", _) => SettingScope::Nodes,
        _ => SettingScope::Everything,
    }
}

/// Combines the losses of all runs into the value that is compared with the objective. This is the `share_of_runs`
/// quantile if that is given, and otherwise the mean.
fn aggregate_loss(losses: &mut [f64], share_of_runs: Option<f64>) -> Option<f64> {
    losses.compact_sort_by(f64::total_cmp);
    let runs = losses.len();
    match share_of_runs {
        _ if runs == 0 => None,
        Some(fraction) => Some(losses[((fraction * runs as f64).ceil() as usize).clamp(1, runs) - 1]),
        None => Some(losses.iter().sum::<f64>() / runs as f64),
    }
}

/// Returns a small epsilon in the metric's unit. Adding it to both losses avoids a division by zero when the objective
/// allows no loss, such as zero downtime.
fn loss_epsilon(objective: &Objective, unit: Unit) -> f64 {
    match unit {
        Unit::Share => 1e-6,
        Unit::Seconds => 1e-3,
        _ if objective.is_upper() => 0.1,
        _ => 1e-6,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_study::Bound;

    fn goal(metric: &str) -> Goal {
        let objective = Objective {
            measure: metric.to_owned(),
            bound: Bound::AtLeast,
            threshold: 0.99,
            text: String::new(),
            share_of_runs: None,
            variant: None,
        };
        Goal { objective, needs_improvement: true, allowed_loss_factor: 1.0 }
    }

    #[test]
    fn api_availability_depends_on_the_network_but_not_on_manifests() {
        let depends = |metric: &str, set: &str| goal(metric).is_affected_by(&[set.to_owned()]);
        assert!(!depends("api.availability.admin", "deployments.web.replicas=2"));
        assert!(!depends("api.availability.admin", "cluster.node_groups.general.desired=9"));
        assert!(depends("api.availability.kubelet", "cluster.node_groups.general.desired=9"));
        assert!(depends("api.availability.admin", "network.access=private"));
        assert!(depends("api.availability.admin", "clients.agent.own_node=true"));
        assert!(depends("workload.availability", "deployments.web.replicas=2"));
    }

    #[test]
    fn aggregate_loss_is_the_mean_or_a_quantile() {
        let losses = [4.0, 1.0, 3.0, 2.0];
        let aggregate = |fraction| aggregate_loss(&mut losses.clone(), fraction);
        assert_eq!([None, Some(0.75), Some(1.0)].map(aggregate), [Some(2.5), Some(3.0), Some(4.0)]);
    }
}
