//! Estimates an objective's value and verdict after one assumption has been changed. The estimate is based on a few
//! reruns, each of which is paired with its original replication.
//!
//! There are two estimators, and the one with the narrower 95 % interval is used. The first adds the mean difference
//! within the pairs to the original value. It is precise if the changed assumption shifts all runs equally. The second
//! is the plain mean of the reruns. It is precise if the changed assumption makes the runs more alike.

use super::Reference;
use crate::diagnosis::Judgement;
use crate::results::VerdictStatus;
use serde::{Deserialize, Serialize};
use sim_study::{Mean, Point, RunStatus, Unit, may_hide_miss};

/// The minimum number of reruns that can confirm a verdict, and the minimum number that can overturn a verdict.
const RERUNS_TO_CONFIRM: usize = 2;
const RERUNS_TO_OVERTURN: usize = 3;
const SIGNIFICANCE_LEVEL: f64 = 0.05;

/// The estimated value of one objective and its verdict, in the original run or in the reruns.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Effect {
    /// The estimate; `None` if no run gave the metric a value.
    pub value: Option<f64>,
    /// The 95 % confidence interval; `None` with a single run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub interval: Option<[f64; 2]>,
    /// Whether the measured period, such as an outage, had not ended when some run ended. The value is then a lower
    /// bound.
    #[serde(rename = "unfinished", default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unfinished: bool,
    /// The verdict on the objective.
    #[serde(rename = "verdict")]
    pub outcome: VerdictStatus,
}

/// The value of a metric in one run.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub struct Reading {
    /// The metric's value; a lower bound if `is_unfinished` is set.
    pub value: f64,
    /// Whether the measured period, such as an outage, had not ended when the run ended.
    pub is_unfinished: bool,
}

/// A metric's two values for one replication: the first from the original run, and the second from the rerun.
pub type Pair = [Option<Reading>; 2];

impl Reading {
    /// Creates the value of a metric in one run.
    pub fn new(value: f64, is_unfinished: bool) -> Reading {
        Reading { value, is_unfinished }
    }
}

impl Effect {
    pub(super) fn of_judgement(judgement: &Judgement) -> Effect {
        let is_on_mean = judgement.objective.share_of_runs.is_none();
        Effect {
            value: judgement.decision.value,
            interval: judgement.decision.interval,
            is_unfinished: is_on_mean && judgement.estimate.as_ref().is_some_and(|estimate| estimate.unfinished > 0),
            outcome: judgement.outcome,
        }
    }
}

impl Reference {
    /// Returns whether the objective is missed as soon as a single run violates the threshold. An example is
    /// `traffic.failed <= 0`.
    pub fn allows_no_exception(&self) -> bool {
        match self.unit {
            Unit::Share if self.is_met_by_value(1.0) => self.threshold() >= 1.0,
            Unit::Usd => false,
            _ => self.objective.is_upper() && self.threshold() <= 0.0,
        }
    }

    /// Returns the objective's value and verdict at one end of an assumption's range, estimated from the paired runs.
    pub fn effect(&self, pairs: &[Pair]) -> Effect {
        let pairs: Vec<Pair> =
            pairs.iter().map(|pair| pair.map(|run| run.map(|run| self.to_objective_value(run)))).collect();
        let reruns: Vec<Reading> = pairs.iter().filter_map(|[_, rerun]| *rerun).collect();
        let is_proven_miss = self.allows_no_exception() && reruns.iter().any(|run| !self.is_met_by_value(run.value));
        if pairs.iter().all(|[original, rerun]| original == rerun) {
            let is_settled = is_proven_miss || pairs.len() >= RERUNS_TO_CONFIRM;
            return Effect {
                outcome: if is_settled { self.result.outcome } else { VerdictStatus::Open },
                ..self.result.clone()
            };
        }
        // No difference can be taken from a latency of requests that were not served, so the reruns speak for themselves.
        let values = pairs.iter().flatten().flatten().map(|run| run.value).chain(self.result.value);
        let estimate = match values.into_iter().any(|value| value == sim_study::NOT_SERVED_S) {
            true => {
                let [low, high] = [f64::min, f64::max].map(|choose| reruns.iter().map(|run| run.value).reduce(choose));
                low.zip(high).map(|(low, high)| (high, Some([low, high])))
            }
            false => self.estimate_from_reruns(&pairs),
        };
        let Some((value, interval)) = estimate else {
            return Effect { value: None, interval: None, is_unfinished: false, outcome: VerdictStatus::Unknown };
        };
        let unfinished = reruns.iter().filter(|run| run.is_unfinished).count();
        let by_interval = match interval.map(|ends| ends.map(|end| self.is_met_by_value(end))) {
            _ if may_hide_miss(&self.objective, unfinished == reruns.len()) => VerdictStatus::Missed,
            Some([true, true]) if unfinished == 0 => VerdictStatus::Met,
            Some([false, false]) => VerdictStatus::Missed,
            _ => VerdictStatus::Open,
        };
        let needed =
            if by_interval == self.result.outcome { RERUNS_TO_CONFIRM } else { self.reruns_needed_to_overturn() };
        let outcome = match by_interval {
            _ if is_proven_miss => VerdictStatus::Missed,
            outcome if reruns.len() >= needed => outcome,
            _ => VerdictStatus::Open,
        };
        Effect { value: Some(value), interval, is_unfinished: unfinished > 0, outcome }
    }

    /// Returns the number of reruns that are needed to overturn the verdict.
    ///
    /// If only a few original runs missed the objective, a few reruns could all meet it by chance. In that case, more
    /// reruns are required: enough that at least one would miss the objective with 95 % probability if the changed
    /// assumption had no effect. That number is capped at the number of original replications.
    fn reruns_needed_to_overturn(&self) -> usize {
        let (missed, all) = self.missed_runs;
        if self.result.outcome != VerdictStatus::Missed || missed == 0 {
            return RERUNS_TO_OVERTURN;
        }
        let pass_probability = 1.0 - f64::from(missed) / f64::from(all);
        let enough =
            (1..all).find(|runs| libm::pow(pass_probability, f64::from(*runs)) <= SIGNIFICANCE_LEVEL).unwrap_or(all);
        RERUNS_TO_OVERTURN.max(enough as usize)
    }

    /// Converts a run's value to the objective's scale. If the objective must hold in a given fraction of the runs, the
    /// result is 1 for a run that meets the threshold and 0 otherwise. For other objectives, the value is unchanged.
    fn to_objective_value(&self, run: Reading) -> Reading {
        if self.objective.share_of_runs.is_none() {
            return run;
        }
        let is_met = !RunStatus::of(&self.objective, run.value, run.is_unfinished).is_miss();
        Reading::new(f64::from(u8::from(is_met)), false)
    }

    /// Estimates the objective's value and its confidence interval from the reruns. The module comment describes the
    /// two estimators.
    fn estimate_from_reruns(&self, pairs: &[Pair]) -> Option<(f64, Option<[f64; 2]>)> {
        // A single rerun always repeats the worst replication, so its value is not typical. Instead of using that
        // value, multiply the original mean by the ratio of the rerun's value to the replication's original value.
        if let ([[Some(original), Some(rerun)]], Some(mean)) = (pairs, self.result.value)
            && original.value > 0.0
            && self.objective.share_of_runs.is_none()
            && self.objective.is_upper()
        {
            return Some((mean * rerun.value / original.value, None));
        }
        let plain = mean(pairs.iter().filter_map(|[_, rerun]| Some((*rerun)?.value)))?;
        let plain =
            (plain.value, plain.half_width(SIGNIFICANCE_LEVEL).map(|half| [plain.value - half, plain.value + half]));
        let width = |interval: Option<[f64; 2]>| interval.map_or(f64::INFINITY, |[low, high]| high - low);
        let (value, interval) = match self.paired_difference_estimate(pairs) {
            Some(paired) if !self.is_representative_sample(pairs) || width(paired.1) < width(plain.1) => paired,
            _ => plain,
        };
        let [min, max] = match self.unit {
            Unit::Share => [0.0, 1.0],
            Unit::Usd => [f64::NEG_INFINITY, f64::INFINITY],
            _ => [0.0, f64::INFINITY],
        };
        Some((value.clamp(min, max), interval.map(|ends| ends.map(|end| end.clamp(min, max)))))
    }

    /// Returns the original value plus the mean difference between each rerun and its original replication. The
    /// confidence interval combines the uncertainty of both terms.
    fn paired_difference_estimate(&self, pairs: &[Pair]) -> Option<(f64, Option<[f64; 2]>)> {
        let differences = pairs.iter().map(|[original, rerun]| Some((*rerun)?.value - (*original)?.value));
        let difference = mean(differences.collect::<Option<Vec<f64>>>()?.into_iter())?;
        let original = self.result.value?;
        let [low, high] = self.result.interval.unwrap_or([original; 2]);
        let value = original + difference.value;
        let around =
            |half: f64| [value - libm::hypot(original - low, half), value + libm::hypot(high - original, half)];
        Some((value, difference.half_width(SIGNIFICANCE_LEVEL).map(around)))
    }

    /// Returns whether the replications that were selected for rerunning are typical. They are typical if their
    /// original values alone give the original verdict. Otherwise, the plain mean of the reruns could give another
    /// verdict merely because of the selection.
    fn is_representative_sample(&self, pairs: &[Pair]) -> bool {
        let originals = || pairs.iter().filter_map(|[original, _]| *original);
        let is_met = mean(originals().map(|run| run.value)).is_some_and(|mean| self.is_met_by_value(mean.value));
        match self.result.outcome {
            VerdictStatus::Met => is_met,
            VerdictStatus::Missed => !is_met || originals().any(|run| run.is_unfinished),
            VerdictStatus::Open | VerdictStatus::Unknown => false,
        }
    }
}

fn mean(values: impl Iterator<Item = f64>) -> Option<Mean> {
    let points: Vec<Point> = values.map(|y| Point { case: 0, y, x: 1.0 }).collect();
    if points.is_empty() { None } else { Mean::of(&points, &[1.0]) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_study::{Bound, Objective};

    /// Creates an objective of at most `threshold` seconds. The original result is `mean`, with a confidence interval
    /// of ±20 s.
    fn upper_bound_objective(threshold: f64, mean: f64) -> Reference {
        let (measure, text) = ("workload.recovery".to_owned(), String::new());
        let objective =
            Objective { measure, bound: Bound::AtMost, threshold, text, share_of_runs: None, variant: None };
        let outcome = if mean <= threshold { VerdictStatus::Met } else { VerdictStatus::Missed };
        let interval = Some([(mean - 20.0).max(0.0), mean + if mean > 0.0 { 20.0 } else { 0.0 }]);
        Reference {
            objective,
            unit: Unit::Seconds,
            result: Effect { value: Some(mean), interval, is_unfinished: false, outcome },
            missed_runs: (if outcome == VerdictStatus::Missed { 18 } else { 0 }, 18),
        }
    }

    fn effect(reference: &Reference, pairs: &[[f64; 2]]) -> Effect {
        let pairs: Vec<Pair> = pairs.iter().map(|pair| pair.map(|value| Some(Reading::new(value, false)))).collect();
        reference.effect(&pairs)
    }

    #[test]
    fn constant_paired_difference_is_added_to_the_original_mean() {
        let found = effect(&upper_bound_objective(600.0, 500.0), &[[900.0, 1100.0], [100.0, 300.0], [450.0, 650.0]]);
        assert_eq!(
            (found.value, found.interval, found.outcome),
            (Some(700.0), Some([680.0, 720.0]), VerdictStatus::Missed)
        );
    }

    #[test]
    fn two_reruns_confirm_a_verdict_but_do_not_overturn_it() {
        let met = upper_bound_objective(600.0, 500.0);
        assert_eq!(effect(&met, &[[550.0, 560.0], [450.0, 460.0]]).outcome, VerdictStatus::Met);
        assert_eq!(effect(&met, &[[550.0, 950.0], [450.0, 850.0]]).outcome, VerdictStatus::Open);
        assert_eq!(effect(&met, &[[550.0, 550.0]]).outcome, VerdictStatus::Open);
    }

    #[test]
    fn noisy_differences_make_the_verdict_inconclusive() {
        let found = effect(&upper_bound_objective(600.0, 500.0), &[[550.0, 900.0], [450.0, 400.0], [500.0, 700.0]]);
        assert_eq!(found.outcome, VerdictStatus::Open);
    }

    #[test]
    fn upper_bound_of_zero_is_missed_if_a_single_rerun_exceeds_it() {
        assert_eq!(effect(&upper_bound_objective(0.0, 0.0), &[[0.0, 3.0]]).outcome, VerdictStatus::Missed);
        let removed = effect(&upper_bound_objective(0.0, 350.0), &[[420.0, 0.0], [280.0, 0.0], [340.0, 0.0]]);
        assert_eq!((removed.value, removed.outcome), (Some(0.0), VerdictStatus::Met));
    }

    #[test]
    fn verdict_missed_in_few_runs_is_overturned_only_by_many_passing_reruns() {
        let rare = Reference { missed_runs: (2, 18), ..upper_bound_objective(0.0, 0.3) };
        let clean = |runs: usize| effect(&rare, &[vec![[3.0, 0.0]], vec![[0.0, 0.0]; runs - 1]].concat()).outcome;
        assert_eq!([clean(3), clean(17), clean(18)], [VerdictStatus::Open, VerdictStatus::Open, VerdictStatus::Met]);
    }

    #[test]
    fn reruns_of_passing_replications_do_not_overturn_a_missed_verdict() {
        let found = effect(&upper_bound_objective(100.0, 300.0), &[[10.0, 9.0], [12.0, 9.0], [11.0, 9.0]]);
        assert_eq!(found.outcome, VerdictStatus::Missed);
    }

    #[test]
    fn unfinished_wait_never_meets_an_upper_bound() {
        let pair = |is_unfinished| [Some(Reading::new(100.0, false)), Some(Reading::new(110.0, is_unfinished))];
        assert_eq!(
            upper_bound_objective(600.0, 100.0).effect(&[pair(true), pair(false), pair(false)]).outcome,
            VerdictStatus::Open
        );
        assert_eq!(upper_bound_objective(600.0, 100.0).effect(&[pair(true); 3]).outcome, VerdictStatus::Missed);
    }
}
