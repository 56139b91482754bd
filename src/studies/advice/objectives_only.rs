//! The short search for fixes in `ekssim audit`. It handles one incident at a time, and accumulates the changes that
//! are needed to meet the objectives.

use super::advisor::recommendation;
use super::modified_cluster::{ModifiedCluster, set_arguments_of};
use super::remedies::Proposal;
use super::search::{FullRunResults, MarginalEffect, ModelLoader, Search};
use super::{Assessment, Recommendation};
use crate::studies::Runner;
use crate::trial::Task;
use reports::diagnosis::Cause;
use sim_kernel::internal::SortedMap;
use sim_study::StudyError;
use std::sync::Arc;

/// The number of runs that the search may spend on testing changes for one incident.
const RUN_BUDGET: u32 = 120;
/// The number of pod placements used to verify a change that costs money. Any change to the nodes moves the pods, so
/// such a change can help by chance in the few placements that the search uses.
const PLACEMENTS_FOR_COSTLY_CHANGES: u32 = 12;

/// The changes that were found so far. Each kind of remedy occurs once.
#[derive(Default)]
pub(in crate::studies) struct AccumulatedChanges {
    proposals: Vec<Proposal>,
    effects_by_kind: SortedMap<&'static str, MarginalEffect>,
}

impl AccumulatedChanges {
    /// Returns the `--set` arguments of all changes.
    pub fn sets(&self) -> Vec<String> {
        set_arguments_of(&self.proposals)
    }

    pub fn recommendations(&self) -> Vec<Recommendation> {
        self.proposals
            .iter()
            .map(|change| recommendation(change, self.effects_by_kind.get(change.kind.title)))
            .collect()
    }

    /// Runs `placements` replications of the cluster with the changes so far, and searches for more changes if an
    /// objective is missed. `load` loads the model. The search ignores outages within their limits, and each pair of
    /// cause and object for which `is_exempt` returns true.
    pub fn extend(
        &mut self,
        load: ModelLoader<'_>,
        is_exempt: &dyn Fn(Cause, &str) -> bool,
        placements: u32,
        runner: &Runner<'_>,
    ) -> Result<(), StudyError> {
        let Some((original, changed)) = load(&[]).map(Arc::new).zip(load(&self.sets()).map(Arc::new)) else {
            return Ok(());
        };
        let before = Assessment::of_task(&Task::new(&changed, runner.options).with_exact_runs(placements), runner)?;
        let evidence = FullRunResults {
            findings: &before.findings,
            diagnoses: before.diagnoses.iter().chain(&before.other_zone_diagnoses).collect(),
            services_down: before.outcomes.over_limit().map(|service| service.name.clone()).collect(),
        };
        let mut search = Search::new(&original, load, runner, RUN_BUDGET);
        (search.fixes_all_outages, search.is_exempt) = (false, is_exempt);
        search.current_version = ModifiedCluster { changes: self.proposals.clone(), model: changed };
        search.effects_by_kind = self.effects_by_kind.clone();
        if search.find_fixes(&evidence, before.seed)? {
            search.prune_costly_changes(&self.proposals, &self.effects_by_kind, PLACEMENTS_FOR_COSTLY_CHANGES)?;
            (self.proposals, self.effects_by_kind) = (search.current_version.changes, search.effects_by_kind);
        }
        Ok(())
    }
}
