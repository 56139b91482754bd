//! Removes changes that have no effect or that other changes have made redundant.

use super::Search;
use crate::studies::shared::fixes::goals::{MIN_GAP_REDUCTION, MIN_IMPROVEMENT};
use crate::studies::shared::fixes::modified_cluster::{ClusterRunResults, ModifiedCluster};
use crate::studies::shared::remedies::Proposal;
use sim_kernel::CompactSort;
use sim_study::StudyError;

/// A safety margin for dropping a change. The change is kept if the cluster would otherwise use more than this fraction
/// of an objective's error budget.
const SAFE_ERROR_BUDGET_FRACTION: f64 = 0.9;

/// The effect of one change, given that all other changes are applied.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct MarginalEffect {
    pub added_monthly_cost_usd: f64,
    /// Whether an objective requires the change. If not, the change is kept only because it prevents service outages.
    pub is_required_by_objective: bool,
}

impl Search<'_> {
    /// Drops unnecessary changes. Simulates the cluster without each change in turn, starting with the highest effort,
    /// and drops the change if nothing gets worse.
    ///
    /// The changes in `settled` have already proved necessary and are kept. If the search has since extended such a
    /// change with more settings, only those additional settings can be dropped.
    pub(super) fn prune(&mut self, settled: &[Proposal]) -> Result<(), StudyError> {
        let is_new = |change: &&Proposal| settled.iter().all(|old| old.sets() != change.sets());
        let mut new: Vec<Proposal> = self.current_version.changes.iter().filter(is_new).cloned().collect();
        new.compact_sort_by_key(|change| std::cmp::Reverse(change.kind().effort));
        for change in new {
            let remedy = change.remedy;
            let earlier = settled.iter().find(|old| old.remedy == remedy);
            let others = self
                .current_version
                .changes
                .iter()
                .filter_map(|it| if it.remedy == remedy { earlier } else { Some(it) });
            let is_relied_on = self.current_version.changes.iter().any(|other| other.relies_on(&change));
            // Keep the change if another change relies on it, or if the model is invalid without it.
            let Some(without) = self.load_version(others.cloned().collect()).filter(|_| !is_relied_on) else {
                continue;
            };
            let samples = self.run_versions(&[self.current_version.clone(), without.clone()])?;
            let [with_change, without_change] = &samples[..] else { continue };
            let added_cost_usd = with_change.monthly_cost_usd() - without_change.monthly_cost_usd();
            // A change that improves an objective without meeting it must be worth its cost: its relative improvement
            // must exceed this relative increase in cost.
            let relative_cost_increase = (added_cost_usd / without_change.monthly_cost_usd().max(1.0)).max(0.0);
            let is_required_by_objective =
                self.is_needed_for_objectives(&change, with_change, without_change, relative_cost_increase);
            if is_required_by_objective {
                let before = earlier.and_then(|_| self.effects_by_kind.get(&remedy).copied()).unwrap_or_default();
                let added_cost_usd = added_cost_usd + before.added_monthly_cost_usd;
                self.effects_by_kind.insert(
                    remedy,
                    MarginalEffect { added_monthly_cost_usd: added_cost_usd, is_required_by_objective },
                );
            } else {
                self.current_version = without;
            }
        }
        Ok(())
    }

    fn is_needed_for_objectives(
        &self,
        change: &Proposal,
        with_change: &ClusterRunResults,
        without_change: &ClusterRunResults,
        relative_cost_increase: f64,
    ) -> bool {
        let sets = change.sets();
        self.goals.iter().filter(|goal| goal.is_affected_by(&sets)).any(|goal| {
            let rise = without_change.gap_to_goal(goal, SAFE_ERROR_BUDGET_FRACTION)
                - with_change.gap_to_goal(goal, SAFE_ERROR_BUDGET_FRACTION);
            match with_change.gap_to_goal(goal, 1.0) == 0.0 {
                true => {
                    rise >= MIN_IMPROVEMENT || (goal.needs_improvement && without_change.gap_to_goal(goal, 1.0) > 0.0)
                }
                false => {
                    rise >= MIN_GAP_REDUCTION
                        && 1.0 - libm::exp(-rise) >= MIN_GAP_REDUCTION / 2.0 + relative_cost_increase
                }
            }
        })
    }

    /// Runs the cluster with and without all changes, and records the added cost and the services that go down.
    pub(super) fn record_overall_effect(&mut self) -> Result<(), StudyError> {
        let original = ModifiedCluster { changes: Vec::new(), model: self.original_model.clone() };
        let Some(after) = self.run_version(&self.current_version.clone())? else { return Ok(()) };
        let Some(before) = self.run_version(&original)? else { return Ok(()) };
        self.added_monthly_cost_usd = after.monthly_cost_usd() - before.monthly_cost_usd();
        if let [only] = &self.current_version.changes[..] {
            self.effects_by_kind
                .entry(only.remedy)
                .and_modify(|effect| effect.added_monthly_cost_usd = self.added_monthly_cost_usd);
        }
        self.services_down_before.extend(before.services_down.iter().cloned());
        self.services_down_after.clone_from(&after.services_down);
        Ok(())
    }
}
