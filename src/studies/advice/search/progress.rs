//! Whether a change is a step forward, and which of several is the best.

use super::{Search, Step};
use crate::studies::advice::goals::NOTICEABLE;
use crate::studies::advice::leads::Lead;
use crate::studies::advice::remedies::Effort;
use crate::studies::advice::sample::Sample;

/// The rise in a gap that counts as harm and not as the noise of a few runs.
const HARM: f64 = 0.15;
/// Harm to an objective that is missed anyway counts this much, since a few runs of it scatter widely.
const MISSED_WEIGHT: f64 = 0.4;
/// A change that leaves less than this of what its cause had cost has removed the cause.
const REMOVED: f64 = 0.5;
/// Changes that achieve this much of the best one's gain are as good, and the cheapest of them is taken.
const AS_GOOD: f64 = 0.8;
/// The monthly price in US dollars at which rework is weighed against more capacity. Assumed.
const REWORK_USD: f64 = 100.0;
/// Prices that differ by less than this many US dollars are equal.
const PRICE_STEP_USD: f64 = 10.0;

/// What a change does to a sample.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Progress {
    /// The fall in the gaps of the failing objectives.
    gain: f64,
    /// Whether it closes one of those gaps, and whether it closes all.
    closes_one: bool,
    closes_all: bool,
    /// The largest rise in the gap of any objective that was not failing, or in those of the failing ones together.
    harm: f64,
    /// The fall in the number of services that go down.
    outages_saved: f64,
    /// Whether the cause that it addresses has gone, even if another one hides the gain.
    removes_cause: bool,
    /// Whether a rollout or an update that stalled without it completes.
    completes_update: bool,
    usd_a_month: f64,
}

impl Progress {
    pub fn is_harmful(&self) -> bool {
        self.harm > HARM
    }

    fn improves_objectives(&self) -> bool {
        self.gain >= NOTICEABLE || (self.closes_one && self.gain > 0.0)
    }

    fn does_its_job(&self) -> bool {
        self.improves_objectives() || self.outages_saved > 0.0 || self.removes_cause
    }

    pub fn is_step_forward(&self) -> bool {
        self.does_its_job() && !self.is_harmful()
    }

    /// Whether it gets a stalled update done and takes no service down. An update that stalls disturbs nothing, so the
    /// other objectives may have been met only for that reason.
    pub fn unblocks_update(&self) -> bool {
        self.completes_update && self.improves_objectives() && self.outages_saved >= 0.0
    }

    /// Whether it solves one problem and makes another.
    pub fn trades_problems(&self) -> bool {
        self.does_its_job() && self.is_harmful()
    }
}

impl Search<'_> {
    /// Compares two samples that differ by `sets`. What an objective does that these cannot affect is noise.
    pub(super) fn progress(&self, before: &Sample, after: &Sample, sets: &[String], lead: Option<&Lead>) -> Progress {
        let (had, has) =
            lead.map_or((0.0, 0.0), |it| (it.amount_in(&before.diagnoses), it.amount_in(&after.diagnoses)));
        let mut progress = Progress {
            closes_all: true,
            outages_saved: before.outages - after.outages,
            removes_cause: has < REMOVED * had,
            completes_update: before.has_stalled_update() && !after.has_stalled_update(),
            usd_a_month: after.usd_a_month() - before.usd_a_month(),
            ..Progress::default()
        };
        for goal in self.goals.iter().filter(|goal| goal.depends_on(sets)) {
            let (was, is) = (before.gap(goal, 1.0), after.gap(goal, 1.0));
            if goal.is_failing && was > 0.0 {
                progress.gain += was - is;
                progress.closes_one |= is == 0.0;
                progress.closes_all &= is == 0.0;
            } else {
                progress.harm = progress.harm.max((is - was) * if was > HARM { MISSED_WEIGHT } else { 1.0 });
            }
        }
        progress.harm = progress.harm.max(-progress.gain * MISSED_WEIGHT);
        progress
    }
}

/// The index of the best step forward: the cheapest of those that do about as much as any.
pub(super) fn best(steps: &[Step]) -> Option<usize> {
    let mut chosen: Vec<usize> = (0..steps.len()).filter(|at| steps[*at].progress.is_step_forward()).collect();
    let criteria: [fn(&Progress) -> f64; 3] = [
        |progress| f64::from(progress.closes_all),
        |progress| if progress.improves_objectives() { progress.gain } else { 0.0 },
        |progress| progress.outages_saved.max(0.0),
    ];
    for criterion in criteria {
        let most = chosen.iter().map(|at| criterion(&steps[*at].progress)).fold(0.0, f64::max);
        chosen.retain(|at| criterion(&steps[*at].progress) >= AS_GOOD * most);
    }
    chosen.into_iter().min_by_key(|at| {
        let Step { version, progress, .. } = &steps[*at];
        let is_rework = version.changes.last().is_some_and(|change| change.kind.effort == Effort::Rework);
        ((progress.usd_a_month + if is_rework { REWORK_USD } else { 0.0 }) / PRICE_STEP_USD).round() as i64
    })
}
