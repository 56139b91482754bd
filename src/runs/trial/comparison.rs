//! Compares two sets of runs of the same model. The two sets differ only in the zone that the faults target.

use sim_study::{Estimate, Findings, Objective, RunStatus, Unit};

/// The relative difference below which two zones count as equal on a metric. The difference is relative to the largest
/// of three values: the two zones' means and the objective's threshold. Each of these is first converted to its
/// distance from the best possible value, so an availability of 99 % becomes 0.01.
const NEGLIGIBLE_RELATIVE_DIFFERENCE: f64 = 0.01;
/// The relative sampling error that is assumed for a zone with only one run, because one run gives no confidence
/// interval. The fraction applies to the same base value as [`NEGLIGIBLE_RELATIVE_DIFFERENCE`].
const SINGLE_RUN_NOISE_FRACTION: f64 = 0.25;
/// The smallest number of runs per threshold violation at which violations still count as rare. A value of 4 means that
/// at most a quarter of the runs may violate the threshold.
const MIN_RUNS_PER_VIOLATION: usize = 4;
/// The metrics that are used to rank the zones if the model has no objectives.
const FALLBACK_RANKING_METRICS: [&str; 5] =
    ["workload.downtime", "workload.recovery", "traffic.time_slow", "api.time_slow.kubelet", "api.time_slow.admin"];

/// Returns whether the results in `zone` are worse than those in `other` by more than sampling noise. If any objective
/// is violated on average in either zone, the comparison uses only the violated objectives.
pub(super) fn is_significantly_worse(objectives: &[Objective], zone: &Findings, other: &Findings) -> bool {
    if objectives.is_empty() {
        return FALLBACK_RANKING_METRICS
            .iter()
            .map(|metric| relative_worsening(metric, true, 0.0, zone, other))
            .sum::<f64>()
            > 0.0;
    }
    let is_violated =
        |objective: &&Objective| [zone, other].iter().any(|each| mean_meets_objective(objective, each) == Some(false));
    let mut relevant: Vec<&Objective> = objectives.iter().filter(is_violated).collect();
    if relevant.is_empty() {
        relevant.extend(objectives);
    }
    relevant.into_iter().map(|objective| relative_worsening_for_objective(objective, zone, other)).sum::<f64>() > 0.0
}

/// Returns whether `zone` may copy the verdict on `objective` from the zone `reference`, although its own runs are
/// still inconclusive. Copying saves runs. A zone that passes so far needs more runs only to rule out rare failures,
/// and the runs in `reference` have already done that.
///
/// Three conditions must hold. The 95 % confidence interval in `zone`, without correction for multiple tests, is within
/// the objective's threshold. Violations of the threshold are rare among the runs in `zone`. The mean in `zone` is no
/// worse than in `reference`.
///
/// An objective such as `<= 8m in 90% of runs` never qualifies, because a few runs say little about a percentage of
/// runs.
pub(super) fn can_copy_verdict(objective: &Objective, zone: &Findings, reference: &Findings) -> bool {
    let metric = zone.pooled_or_same(&objective.measure);
    let Some(column) = zone.total.iter().position(|estimate| estimate.name == metric) else { return true };
    let value_column = if objective.share_of_runs.is_none() { zone.column_for_mean(column) } else { column };
    let values: Vec<f64> = zone.runs.iter().filter_map(|run| run.values.get(value_column).copied()?).collect();
    let violations = values.iter().filter(|value| !objective.keeps(**value)).count();
    let is_rare = match objective.share_of_runs {
        None if reports::diagnosis::verdict::limits::bounds_downtime(objective) => violations == 0,
        None => violations * MIN_RUNS_PER_VIOLATION <= values.len(),
        Some(share) => share >= 1.0 && violations == 0,
    };
    let zone_estimate = &zone.total[column];
    let is_comparable = |other_estimate: &Estimate| {
        other_estimate.mean.is_some() && is_no_worse(objective, zone_estimate, other_estimate)
    };
    values.is_empty()
        || is_rare
            && mean_meets_objective(objective, zone) == Some(true)
            && interval_meets_objective(objective, zone_estimate)
            && find_estimate(&objective.measure, reference).is_some_and(is_comparable)
}

/// Returns whether the whole 95 % confidence interval of the mean satisfies the objective. The interval is not
/// corrected for multiple tests.
fn interval_meets_objective(objective: &Objective, estimate: &Estimate) -> bool {
    let (None, Some(mean), Some(half)) = (objective.share_of_runs, estimate.mean, estimate.half_width) else {
        return true;
    };
    objective.keeps(mean - half) && objective.keeps(mean + half)
}

/// Returns whether the mean in `zone` is better than the mean in `reference`, or worse by no more than sampling noise.
///
/// One very bad run in `zone` would widen that zone's confidence interval so much that any difference would look like
/// noise. To prevent that, the interval of `zone` is narrowed to at most the width that the interval of `reference`
/// would have with the same number of runs.
fn is_no_worse(objective: &Objective, zone: &Estimate, reference: &Estimate) -> bool {
    let scaled_half_width = reference.half_width.map(|half| half * (f64::from(reference.n) / f64::from(zone.n)).sqrt());
    let half_width =
        zone.half_width.map(|zone_half_width| zone_half_width.min(scaled_half_width.unwrap_or(zone_half_width)));
    let zone = Estimate { half_width, ..zone.clone() };
    relative_worsening_of_estimate(&zone, reference, objective.is_upper(), objective.threshold) <= 0.0
}

/// Returns whether the mean of the objective's metric satisfies the objective, or `None` if the metric has no value. A
/// duration, such as the recovery time, may still be ongoing when a run ends. In that case, any upper limit on the
/// duration counts as violated.
fn mean_meets_objective(objective: &Objective, findings: &Findings) -> Option<bool> {
    RunStatus::of_mean(objective, find_estimate(&objective.measure, findings)?).map(|status| !status.is_miss())
}

fn relative_worsening_for_objective(objective: &Objective, zone: &Findings, other: &Findings) -> f64 {
    relative_worsening(&objective.measure, objective.is_upper(), objective.threshold, zone, other)
}

/// Returns how much worse a metric's mean is in `zone` than in `other`, as a relative difference from -1 to 1. Returns
/// 0 if the difference is not significant at the 95 % level.
fn relative_worsening(metric: &str, is_lower_better: bool, threshold: f64, zone: &Findings, other: &Findings) -> f64 {
    let (Some(this_estimate), Some(other_estimate)) = (find_estimate(metric, zone), find_estimate(metric, other))
    else {
        return 0.0;
    };
    relative_worsening_of_estimate(this_estimate, other_estimate, is_lower_better, threshold)
}

fn relative_worsening_of_estimate(
    this_estimate: &Estimate,
    other_estimate: &Estimate,
    is_lower_better: bool,
    threshold: f64,
) -> f64 {
    let (Some(mean), Some(other_mean)) = (this_estimate.mean, other_estimate.mean) else { return 0.0 };
    let best = if !is_lower_better && this_estimate.unit == Unit::Share { 1.0 } else { 0.0 };
    let scale = [mean, other_mean, threshold].map(|value| (value - best).abs()).into_iter().fold(0.0, f64::max);
    let difference = if is_lower_better { mean - other_mean } else { other_mean - mean };
    let [first, second] = [this_estimate, other_estimate]
        .map(|estimate| estimate.half_width.unwrap_or(SINGLE_RUN_NOISE_FRACTION * scale));
    let noise = (first * first + second * second).sqrt().max(NEGLIGIBLE_RELATIVE_DIFFERENCE * scale);
    if difference.abs() > noise { difference / scale } else { 0.0 }
}

fn find_estimate<'f>(metric: &str, findings: &'f Findings) -> Option<&'f Estimate> {
    let metric = findings.pooled_or_same(metric);
    findings.total.iter().find(|estimate| estimate.name == metric)
}
