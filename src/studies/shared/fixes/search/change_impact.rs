//! Decides whether a change is an improvement, and picks the best of several.

use super::{CandidateStep, Search};
use crate::studies::shared::fixes::goals::MIN_IMPROVEMENT;
use crate::studies::shared::fixes::hypotheses::Hypothesis;
use crate::studies::shared::fixes::modified_cluster::ClusterRunResults;
use crate::studies::shared::remedies::{Effort, Proposal};
use sim_kernel::CompactSort;

/// A change counts as harmful if it increases an objective's gap (its distance from being met) by more than this. A
/// smaller increase may be sampling noise.
const HARM_THRESHOLD: f64 = 0.15;
/// The factor that discounts the worsening of an objective that is already missed. It is below 1 because the metric of
/// such an objective varies widely between runs.
const ALREADY_MISSED_HARM_WEIGHT: f64 = 0.4;
/// The diagnosis attributes part of a metric's degradation to each cause. A cause counts as removed if a change reduces
/// its part to less than this fraction.
const REMOVED_CAUSE_LOSS_FRACTION: f64 = 0.5;
/// The changes that achieve at least this fraction of the best improvement are treated as equally effective. The
/// cheapest of them is chosen.
const EQUIVALENT_GAIN_FRACTION: f64 = 0.8;
/// The assumed cost of a remedy with [`Effort::Rework`], such as an application change, in US dollars per month. It
/// makes such a remedy comparable with one that adds capacity.
const REWORK_MONTHLY_COST_USD: f64 = 100.0;
/// Prices are compared after rounding to this many US dollars.
const PRICE_ROUNDING_USD: f64 = 10.0;

/// The effect of a change, found by comparing the runs with and without it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ChangeImpact {
    /// The total amount by which the change brings the failing objectives closer to being met, in the unit of
    /// `Goal::gap_to_objective`.
    gap_reduction: f64,
    /// Whether the change makes at least one failing objective pass.
    fixes_an_objective: bool,
    /// Whether the change fixes every failing objective that it can affect.
    fixes_all_objectives: bool,
    /// How much the change worsens the objectives, measured as an increase of `Goal::gap_to_objective`. This is the
    /// larger of two values: the highest increase for an objective that was not failing, and the discounted total
    /// increase for the failing objectives.
    gap_increase: f64,
    /// The decrease in the number of services that go down.
    outages_avoided: f64,
    /// Whether the change removes the cause that it targets. The objectives may not improve yet, if another cause
    /// remains.
    removes_cause: bool,
    /// Whether the change lets a stalled rollout or update complete.
    completes_stalled_update: bool,
    added_monthly_cost_usd: f64,
}

/// A change that helps on its own.
#[derive(Clone, Debug)]
pub(crate) struct Alternative {
    pub name: String,
    pub sets: Vec<String>,
    pub usd_a_month: f64,
    impact: ChangeImpact,
}

impl ChangeImpact {
    pub fn is_harmful(&self) -> bool {
        self.gap_increase > HARM_THRESHOLD
    }

    fn improves_objectives(&self) -> bool {
        self.gap_reduction >= MIN_IMPROVEMENT || (self.fixes_an_objective && self.gap_reduction > 0.0)
    }

    fn is_effective(&self) -> bool {
        self.improves_objectives() || self.outages_avoided > 0.0 || self.removes_cause
    }

    pub fn is_improvement(&self) -> bool {
        self.is_effective() && !self.is_harmful()
    }

    /// Returns whether the change unblocks a stalled update without taking a service down. Harm to other objectives is
    /// ignored: a stalled update disrupts no pods, so those objectives may have been met only because of the stall.
    /// `accepts_downtime` is true for a remedy whose stated drawback is an outage.
    pub fn unblocks_update(&self, accepts_downtime: bool) -> bool {
        self.completes_stalled_update && self.improves_objectives() && (accepts_downtime || self.outages_avoided >= 0.0)
    }

    /// Returns whether the change solves one problem but causes another.
    pub fn has_harmful_side_effect(&self) -> bool {
        self.is_effective() && self.is_harmful()
    }
}

impl Search<'_> {
    /// Records a change that was derived from a weakness of the original cluster.
    pub(super) fn record_derived_alternative(&mut self, change: &Proposal) {
        let added_monthly_cost_usd =
            self.effects_by_kind.get(&change.remedy).map_or(0.0, |it| it.added_monthly_cost_usd);
        self.record_alternative(
            change,
            ChangeImpact { removes_cause: true, added_monthly_cost_usd, ..ChangeImpact::default() },
        );
    }

    /// Records the latest result of applying `change` alone. The alternatives are ranked by their effect on the
    /// objectives, then by the outages that they avoid, and then by cost.
    pub(super) fn record_alternative(&mut self, change: &Proposal, impact: ChangeImpact) {
        let (name, sets) = (change.description(), change.sets());
        self.alternatives.retain(|known| known.sets != sets);
        if impact.is_improvement() {
            self.alternatives.push(Alternative { name, sets, usd_a_month: impact.added_monthly_cost_usd, impact });
        }
        self.alternatives.compact_sort_by(|a, b| {
            (b.impact.gap_reduction.total_cmp(&a.impact.gap_reduction))
                .then(b.impact.outages_avoided.total_cmp(&a.impact.outages_avoided))
                .then(a.usd_a_month.total_cmp(&b.usd_a_month))
        });
    }

    /// Measures the effect of the `--set` arguments `sets`. `before` has the runs without those arguments, and `after`
    /// the runs with them. If `sets` cannot affect an objective, any difference in that objective is ignored as noise.
    pub(super) fn measure_impact(
        &self,
        before: &ClusterRunResults,
        after: &ClusterRunResults,
        sets: &[String],
        hypothesis: Option<&Hypothesis>,
    ) -> ChangeImpact {
        let (loss_before, loss_after) = hypothesis
            .map_or((0.0, 0.0), |it| (it.attributed_loss(&before.diagnoses), it.attributed_loss(&after.diagnoses)));
        let mut impact = ChangeImpact {
            fixes_all_objectives: true,
            outages_avoided: before.outages_per_run - after.outages_per_run,
            removes_cause: loss_after < REMOVED_CAUSE_LOSS_FRACTION * loss_before,
            completes_stalled_update: before.has_stalled_update() && !after.has_stalled_update(),
            added_monthly_cost_usd: after.monthly_cost_usd() - before.monthly_cost_usd(),
            ..ChangeImpact::default()
        };
        for goal in self.goals.iter().filter(|goal| goal.is_affected_by(sets)) {
            let (gap_before, gap_after) = (before.gap_to_goal(goal, 1.0), after.gap_to_goal(goal, 1.0));
            if goal.needs_improvement && gap_before > 0.0 {
                impact.gap_reduction += gap_before - gap_after;
                impact.fixes_an_objective |= gap_after == 0.0;
                impact.fixes_all_objectives &= gap_after == 0.0;
            } else {
                impact.gap_increase = impact.gap_increase.max(
                    (gap_after - gap_before)
                        * if gap_before > HARM_THRESHOLD { ALREADY_MISSED_HARM_WEIGHT } else { 1.0 },
                );
            }
        }
        impact.gap_increase = impact.gap_increase.max(-impact.gap_reduction * ALREADY_MISSED_HARM_WEIGHT);
        impact
    }
}

/// Returns the index of the step to apply, or `None` if no step is an improvement. Among the steps that are about as
/// effective as the most effective one, the cheapest is chosen.
pub(super) fn best_step_index(steps: &[CandidateStep]) -> Option<usize> {
    let mut chosen: Vec<usize> = (0..steps.len()).filter(|at| steps[*at].impact.is_improvement()).collect();
    let criteria: [fn(&ChangeImpact) -> f64; 3] = [
        |impact| f64::from(impact.fixes_all_objectives),
        |impact| if impact.improves_objectives() { impact.gap_reduction } else { 0.0 },
        |impact| impact.outages_avoided.max(0.0),
    ];
    for criterion in criteria {
        let highest = chosen.iter().map(|at| criterion(&steps[*at].impact)).fold(0.0, f64::max);
        chosen.retain(|at| criterion(&steps[*at].impact) >= EQUIVALENT_GAIN_FRACTION * highest);
    }
    chosen.into_iter().min_by_key(|at| {
        let CandidateStep { version, impact, .. } = &steps[*at];
        let is_rework = version.changes.last().is_some_and(|change| change.kind().effort == Effort::Rework);
        ((impact.added_monthly_cost_usd + if is_rework { REWORK_MONTHLY_COST_USD } else { 0.0 }) / PRICE_ROUNDING_USD)
            .round() as i64
    })
}
