//! Drops the changes that the others have made unnecessary, or that never did anything.

use super::Search;
use crate::studies::advice::goals::NOTICEABLE;
use crate::studies::advice::remedies::Proposal;
use crate::studies::advice::sample::{Sample, Version};
use sim_study::StudyError;

/// A change stays if the cluster would use more than this of an allowed loss without it: a close call is no advice.
const MARGIN: f64 = 0.9;
/// Where an objective stays missed, a change must take this much off its gap to be worth making.
const WORTHWHILE: f64 = 0.15;

/// What one change adds to the others.
#[derive(Clone, Copy, Debug)]
pub(in crate::studies::advice) struct Effect {
    pub usd_a_month: f64,
    /// Whether an objective needs it. If not, it keeps services up.
    pub serves_objectives: bool,
}

impl Search<'_> {
    /// Runs the cluster without each change that is new since `start`, the most demanding first, and drops it if nothing is
    /// lost. The earlier ones were needed on other runs.
    pub(super) fn prune(&mut self, start: &Version) -> Result<(), StudyError> {
        let is_new = |change: &&Proposal| start.changes.iter().all(|old| old.kind.title != change.kind.title);
        let mut new: Vec<Proposal> = self.current.changes.iter().filter(is_new).cloned().collect();
        new.sort_by_key(|change| std::cmp::Reverse(change.kind.effort));
        for change in new {
            let others = self.current.changes.iter().filter(|other| other.kind.title != change.kind.title);
            // A later change may build on this one.
            let Some(without) = self.version(others.cloned().collect()) else { continue };
            let samples = self.samples(&[self.current.clone(), without.clone()])?;
            let [with_it, without_it] = &samples[..] else { continue };
            let serves_objectives = self.needs(&change, with_it, without_it);
            if serves_objectives || without_it.outages > with_it.outages && without_it.down != with_it.down {
                let usd_a_month = with_it.usd_a_month() - without_it.usd_a_month();
                self.effects.insert(change.kind.title, Effect { usd_a_month, serves_objectives });
            } else {
                self.current = without;
            }
        }
        self.compare_with_original()
    }

    fn needs(&self, change: &Proposal, with_it: &Sample, without_it: &Sample) -> bool {
        let sets = change.sets();
        self.goals.iter().filter(|goal| goal.depends_on(&sets)).any(|goal| {
            let rise = without_it.gap(goal, MARGIN) - with_it.gap(goal, MARGIN);
            match with_it.gap(goal, 1.0) == 0.0 {
                true => rise >= NOTICEABLE || (goal.is_failing && without_it.gap(goal, 1.0) > 0.0),
                false => rise >= WORTHWHILE,
            }
        })
    }

    /// Finds the price of all changes and the services that they keep up, on the same runs.
    fn compare_with_original(&mut self) -> Result<(), StudyError> {
        if self.current.changes.is_empty() {
            return Ok(());
        }
        let original = Version { changes: Vec::new(), model: self.original.clone() };
        let samples = self.samples(&[self.current.clone(), original])?;
        if let [after, before] = &samples[..] {
            self.usd_a_month = after.usd_a_month() - before.usd_a_month();
            self.down_before.extend(before.down.iter().cloned());
            self.down_after.clone_from(&after.down);
        }
        Ok(())
    }
}
