//! Sensitivity analysis: tests whether a verdict holds when each assumed value is set to the ends of its plausible
//! range.
//!
//! For each end of a range, some of the original replications are rerun with the same random numbers. Each rerun can
//! therefore be compared directly with its original replication.

mod effect;

pub use effect::{Effect, Pair, Reading};

use crate::diagnosis::Judgement;
use crate::results::numbers::{MISSING_VALUE, show};
use crate::results::{VerdictStatus, summary};
use serde::{Deserialize, Serialize};
use sim_study::{Objective, Unit, may_hide_miss, worst_verdict};

/// The result of a sensitivity analysis, which tests whether a verdict depends on assumed parameter values.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Sensitivity {
    /// Whether every assumption was tested, instead of only the few that relate to the diagnosed cause.
    #[serde(rename = "full")]
    pub is_full: bool,
    /// The original verdict, whose sensitivity to the assumptions is tested.
    pub verdict: VerdictStatus,
    /// The zone that fails in the reruns. It is set only if the original verdict covers the failure of each zone in
    /// turn. The reruns then simulate the failure of this one zone only.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub zone: Option<String>,
    /// The objectives, starting with the one that decides the verdict.
    pub objectives: Vec<Reference>,
    /// The assumptions that the run makes, the most relevant first.
    pub assumptions: Vec<TestedAssumption>,
}

/// An objective with its baseline result, in which every assumption has its original value.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Reference {
    /// The objective that the reruns are judged against.
    pub objective: Objective,
    /// The unit of the objective's value. If the objective must hold in a given fraction of the runs, its value is the
    /// fraction of runs that meet the threshold, and the unit is a fraction too.
    pub unit: Unit,
    /// The objective's value and verdict in the original runs.
    pub result: Effect,
    /// The number of original replications that violated the objective's threshold, and the number of original
    /// replications in which the metric had a value.
    #[serde(default)]
    pub missed_runs: (u32, u32),
}

/// One assumed parameter value, with the results at the low and the high end of its plausible range.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct TestedAssumption {
    /// The key by which `--set` overrides the assumed value.
    pub key: String,
    /// The assumption's name, worded for use in a sentence.
    pub title: String,
    /// The value that the run assumes.
    pub assumed: String,
    /// The source, such as a document, from which the plausible range was taken.
    pub source: String,
    /// Instructions for looking up the real value, worded as a command to the user.
    pub look_up: String,
    /// Whether the diagnosis or the run's events suggest that the assumption affects the verdict.
    #[serde(rename = "relevant")]
    pub is_relevant: bool,
    /// The results at the low and the high end of the plausible range.
    pub ends: Vec<TestedEnd>,
}

/// The low or the high end of an assumption's plausible range, with the results of the reruns at that value.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct TestedEnd {
    /// The assumption's value at this end, or a description of that value.
    pub value: String,
    /// The `--set` arguments that were applied for the reruns.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub sets: Vec<String>,
    /// Whether this value is expected to move the result in the direction that could change the verdict.
    pub could_flip: bool,
    /// The number of replications that were rerun; 0 if this end was not tested.
    pub runs: u32,
    /// The result for each of [`Sensitivity::objectives`]; empty if this end was not tested.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub effects: Vec<Effect>,
}

/// The conclusion from rerunning with other values for one assumption. The variants are ordered from most to least
/// serious.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Conclusion {
    /// The verdict changes at the low or the high end of the assumption's plausible range.
    Decides,
    /// At one end of the plausible range, an objective's value crosses or approaches its threshold. There are too few
    /// reruns to tell whether the verdict changes.
    MayDecide,
    /// The reruns show no clear change, but vary too much to confirm the verdict.
    Inconclusive,
    /// The verdict stays the same at both ends of the plausible range. An end may be skipped if it could not have
    /// changed the verdict.
    Holds,
    /// An end of the plausible range could change the verdict, but was not rerun.
    NotTested,
}

impl Conclusion {
    /// Returns a short description of this conclusion for a table cell, such as `verdict holds`.
    pub(crate) fn words(self) -> &'static str {
        match self {
            Conclusion::Decides => "changes the verdict",
            Conclusion::MayDecide => "may change the verdict",
            Conclusion::Inconclusive => "inconclusive",
            Conclusion::Holds => "verdict holds",
            Conclusion::NotTested => "not tested",
        }
    }
}

impl Sensitivity {
    /// Creates a result with no assumptions yet. The first of `judgements` must be the objective that decides the
    /// verdict.
    pub fn new(verdict: VerdictStatus, judgements: &[Judgement]) -> Sensitivity {
        let objectives = judgements.iter().map(Reference::of).collect();
        Sensitivity { is_full: false, verdict, zone: None, objectives, assumptions: Vec::new() }
    }

    /// Returns the conclusion from the reruns of one assumption.
    pub(crate) fn conclusion(&self, assumption: &TestedAssumption) -> Conclusion {
        let end_conclusions = || assumption.ends.iter().map(|end| self.conclusion_at(end));
        let has_untested_end = assumption.ends.iter().any(|end| end.could_flip && end.runs == 0);
        match end_conclusions().min().unwrap_or(Conclusion::NotTested) {
            Conclusion::Inconclusive | Conclusion::Holds if has_untested_end => Conclusion::NotTested,
            most_serious => most_serious,
        }
    }

    /// Returns the conclusion from the reruns at one end of an assumption's plausible range.
    pub fn conclusion_at(&self, end: &TestedEnd) -> Conclusion {
        match end.verdict() {
            None => Conclusion::NotTested,
            Some(verdict) if verdict == self.verdict => Conclusion::Holds,
            Some(VerdictStatus::Met | VerdictStatus::Missed) => Conclusion::Decides,
            Some(_) if self.point_estimates_meet_objectives(end) != (self.verdict == VerdictStatus::Met) => {
                Conclusion::MayDecide
            }
            Some(_) if self.has_changed_inconclusive_objective(end) => Conclusion::MayDecide,
            Some(_) => Conclusion::Inconclusive,
        }
    }

    /// Returns whether the reruns at `end` meet all objectives, judging by the point estimates and ignoring their
    /// confidence intervals.
    fn point_estimates_meet_objectives(&self, end: &TestedEnd) -> bool {
        self.objectives.iter().zip(&end.effects).all(|(reference, effect)| reference.is_met_by_effect(effect))
    }

    /// Returns whether the reruns at `end` leave some objective inconclusive, with a value that differs significantly
    /// from the original run's value.
    fn has_changed_inconclusive_objective(&self, end: &TestedEnd) -> bool {
        let mut inconclusive =
            self.objectives.iter().zip(&end.effects).filter(|(_, effect)| effect.outcome == VerdictStatus::Open);
        inconclusive
            .any(|(reference, effect)| effect.interval.is_some() && !reference.is_original_within_interval(effect))
    }

    /// Returns the assumptions that have `conclusion`, in order.
    pub(crate) fn with_conclusion(&self, conclusion: Conclusion) -> Vec<&TestedAssumption> {
        self.assumptions.iter().filter(|assumption| self.conclusion(assumption) == conclusion).collect()
    }
}

impl TestedEnd {
    /// Returns the combined verdict on all objectives for the reruns at this value; `None` if there were no reruns.
    pub(crate) fn verdict(&self) -> Option<VerdictStatus> {
        worst_verdict(self.effects.iter().map(|effect| effect.outcome))
    }
}

impl Reference {
    fn of(judgement: &Judgement) -> Reference {
        let metric_unit = judgement.estimate.as_ref().map_or(Unit::Count, |estimate| estimate.unit);
        let unit = if judgement.objective.share_of_runs.is_some() { Unit::Share } else { metric_unit };
        let (objective, missed_runs) = (judgement.objective.clone(), judgement.missed_runs);
        Reference { objective, unit, result: Effect::of_judgement(judgement), missed_runs }
    }

    /// Returns the threshold that the objective's value is compared with. For an objective that must hold in a fraction
    /// of the runs, the threshold is that fraction.
    pub(crate) fn threshold(&self) -> f64 {
        self.objective.share_of_runs.unwrap_or(self.objective.threshold)
    }

    /// Returns whether `value` meets the objective.
    fn is_met_by_value(&self, value: f64) -> bool {
        self.objective.share_of_runs.map_or_else(|| self.objective.keeps(value), |share| value >= share)
    }

    pub(crate) fn is_met_by_effect(&self, effect: &Effect) -> bool {
        effect.value.is_some_and(|value| self.is_met_by_value(value))
            && !may_hide_miss(&self.objective, effect.is_unfinished)
    }

    /// Returns whether the confidence interval of `effect` includes the objective's original value.
    pub(crate) fn is_original_within_interval(&self, effect: &Effect) -> bool {
        effect.interval.zip(self.result.value).is_some_and(|([low, high], original)| (low..=high).contains(&original))
    }

    /// Returns the display name of the objective's values: `failed requests`.
    pub(crate) fn heading(&self) -> String {
        let metric = summary::metric_heading(&self.objective.measure);
        if self.objective.share_of_runs.is_some() { format!("runs that meet the target for {metric}") } else { metric }
    }

    /// Formats an effect's value without its interval: `5m44s`, `> 31m`.
    pub(crate) fn format_effect(&self, effect: &Effect) -> String {
        let at_least = if effect.is_unfinished { "> " } else { "" };
        effect.value.map_or_else(|| MISSING_VALUE.to_owned(), |value| format!("{at_least}{}", show(self.unit, value)))
    }

    /// Returns how far `effect` is from the objective's original value, as a fraction. The difference is divided by the
    /// original value or by the threshold, whichever is larger. For an availability, the original value and the
    /// threshold are both measured as distances from 100 %.
    pub(crate) fn relative_change(&self, effect: &Effect) -> f64 {
        let (Some(original), Some(value)) = (self.result.value, effect.value) else { return 0.0 };
        let is_availability = self.unit == Unit::Share && self.is_met_by_value(1.0);
        let loss = |amount: f64| if is_availability { 1.0 - amount } else { amount.abs() };
        (value - original).abs() / loss(original).max(loss(self.threshold())).max(1e-9)
    }
}
