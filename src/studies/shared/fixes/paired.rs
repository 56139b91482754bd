//! Compares the cluster with and without the recommended changes on the same seed, so that chance is neither credited
//! to the changes nor blamed on them.

use super::Assessment;
use super::goals::{Goal, MIN_GAP_REDUCTION};
use reports::diagnosis::verdict::limits::{is_judged_by_placement, judged_metric};
use reports::{VerdictStatus, judge_all};
use sim_eks::record::SERVICES_OVER_LIMIT;
use sim_study::{Estimate, Findings, Objective};
use std::borrow::Cow;

/// The minimum number of paired runs for a confidence interval to establish an effect. With fewer pairs, all must
/// differ in the same direction.
pub(crate) const MIN_PAIRS_FOR_INTERVAL: u32 = 6;

/// A significant effect of the changes on an objective's metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Effect {
    Better,
    Worse,
}

/// Two assessments with the same seed.
pub(crate) struct Comparison<'a> {
    pub unchanged: &'a Assessment,
    pub changed: &'a Assessment,
}

/// Returns the values of an objective's metric in the worst zone of each placement. Returns `None` if the objective is
/// judged for each zone separately.
pub(crate) fn worst_per_placement(objective: &Objective, zones: &[Findings]) -> Option<Findings> {
    let first = zones.first().filter(|_| is_judged_by_placement(objective))?;
    let metrics = [judged_metric(&objective.measure, first), SERVICES_OVER_LIMIT];
    Findings::worst_per_replication(&zones.iter().collect::<Vec<_>>(), &metrics)
}

impl Comparison<'_> {
    /// Returns the paired difference that the changes make to an objective's metric.
    pub fn difference_in(&self, objective: &Objective) -> Option<Estimate> {
        let [unchanged, changed] = self.findings_for(objective);
        let metric = judged_metric(&objective.measure, &unchanged);
        sim_study::paired(&unchanged, &changed).into_iter().find(|it| it.name == metric)
    }

    /// Like [`Comparison::difference_in`], but compares the requests over a latency target if some were not served.
    fn evidence_on(&self, objective: &Objective) -> Option<Estimate> {
        self.difference_in(objective).filter(|it| it.range.is_some()).or_else(|| {
            let excess = sim_study::excess_metric(objective);
            sim_study::paired(&self.unchanged.findings, &self.changed.findings).into_iter().find(|it| it.name == excess)
        })
    }

    /// Returns the effect on an objective's metric, or `None` if the difference may be chance.
    pub fn effect_on(&self, objective: &Objective) -> Option<Effect> {
        let difference = self.evidence_on(objective)?;
        let ([lowest, highest], mean) = (difference.range?, difference.mean?);
        let all_pairs_agree = lowest > 0.0 || highest < 0.0;
        let excludes_zero =
            difference.n >= MIN_PAIRS_FOR_INTERVAL && difference.half_width.is_some_and(|half| mean.abs() > half);
        let effect = if (mean < 0.0) == objective.is_upper() { Effect::Better } else { Effect::Worse };
        (all_pairs_agree || excludes_zero).then_some(effect)
    }

    /// Returns how far the cluster is from meeting `goal`, without the changes and with them.
    pub fn gaps(&self, goal: &Goal) -> [f64; 2] {
        self.findings_for(&goal.objective).map(|findings| goal.gap_to_objective(&self.changed.model, &findings, 1.0))
    }

    /// Returns the services that go down only without the changes.
    pub fn kept_up(&self) -> Vec<String> {
        let still_down = self.changed.outcomes.services_down();
        self.unchanged.outcomes.services_down().into_iter().filter(|name| !still_down.contains(name)).collect()
    }

    /// Returns the services that exceed their limit only without the changes.
    pub fn brought_within_limit(&self) -> Vec<String> {
        let is_over = |name: &String| self.changed.outcomes.over_limit().any(|it| it.name == *name);
        let over_before = self.unchanged.outcomes.over_limit().map(|service| service.name.clone());
        over_before.filter(|name| !is_over(name)).collect()
    }

    /// Returns the services whose limits this comparison does not test. They are `over_limit` in earlier runs, but
    /// neither with nor without the changes in these runs. Services that the changes keep up are excluded.
    pub fn untested_limits(&self, over_limit: Vec<String>) -> Vec<String> {
        let sides = [self.unchanged, self.changed];
        let is_tested = |name: &String| sides.iter().flat_map(|it| it.outcomes.over_limit()).any(|it| it.name == *name);
        let kept_up = self.kept_up();
        over_limit.into_iter().filter(|name| !kept_up.contains(name) && !is_tested(name)).collect()
    }

    /// Returns whether these paired runs confirm every difference between `before` and the changed cluster. If so, more
    /// runs could show no further benefit. `before` is the unchanged cluster with another seed, and `goals` are the
    /// goals that the changes can affect.
    pub fn confirms_all_changes_since(&self, before: &Assessment, goals: &[&Goal]) -> bool {
        let is_met_in = |assessment: &Assessment, goal: &Goal| {
            !goal.objective.decides()
                || judge_all(std::slice::from_ref(&goal.objective), &assessment.findings)[0].outcome
                    == VerdictStatus::Met
        };
        let is_settled = |goal: &&Goal| match is_met_in(before, goal) {
            true => is_met_in(self.changed, goal),
            false => self.improves_in_every_pair(goal),
        };
        let recur = |services_of: fn(&Assessment) -> Vec<String>| {
            let in_these_runs = [self.unchanged, self.changed].map(services_of).concat();
            services_of(before).iter().all(|service| in_these_runs.contains(service))
        };
        goals.iter().all(is_settled)
            && recur(|it| it.outcomes.services_down())
            && recur(|it| it.outcomes.over_limit().map(|service| service.name.clone()).collect())
    }

    fn improves_in_every_pair(&self, goal: &Goal) -> bool {
        let Some([lowest, highest]) = self.evidence_on(&goal.objective).and_then(|it| it.range) else { return false };
        let [gap_before, gap_after] = self.gaps(goal);
        let is_better = if goal.objective.is_upper() { highest < 0.0 } else { lowest > 0.0 };
        is_better && (gap_after == 0.0 || gap_before - gap_after >= MIN_GAP_REDUCTION)
    }

    fn findings_for(&self, objective: &Objective) -> [Cow<'_, Findings>; 2] {
        [self.unchanged, self.changed].map(|assessment| {
            let worst = worst_per_placement(objective, &assessment.findings_by_zone);
            worst.map_or(Cow::Borrowed(&assessment.findings), Cow::Owned)
        })
    }
}
