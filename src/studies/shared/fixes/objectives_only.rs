//! The short search for fixes in `ekssim audit`. It handles one incident at a time, and accumulates the changes that
//! are needed to meet the objectives.

use super::modified_cluster::{ModifiedCluster, set_arguments_of};
use super::recommendation::recommendation;
use super::search::{FullRunResults, MarginalEffect, ModelLoader, Search, to_questions};
use super::{Assessment, Recommendation};
use crate::studies::shared::Runner;
use crate::studies::shared::margins::Margin;
use crate::studies::shared::remedies::{EditedObject, Proposal, proposals_for_margins, propose};
use crate::trial::Task;
use reports::Question;
use reports::diagnosis::Cause;
use reports::internal::causes::RemedyId;
use sim_eks::Model;
use sim_kernel::internal::{SortedMap, SortedSet};
use sim_study::StudyError;
use std::sync::Arc;

/// The number of runs that the search may spend on testing changes for one incident.
const RUN_BUDGET: u32 = 120;
/// The number of pod placements used to verify a change that costs money. Any change to the nodes moves the pods, so
/// such a change can help by chance in the few placements that the search uses.
const PLACEMENTS_FOR_COSTLY_CHANGES: u32 = 12;

/// The changes that were found so far. Each kind of remedy occurs once.
#[derive(Default)]
pub(crate) struct AccumulatedChanges {
    proposals: Vec<Proposal>,
    effects_by_kind: SortedMap<RemedyId, MarginalEffect>,
    /// Whether the changes are questions instead of safe ones.
    are_questions: bool,
}

impl AccumulatedChanges {
    pub fn for_questions() -> AccumulatedChanges {
        AccumulatedChanges { are_questions: true, ..AccumulatedChanges::default() }
    }

    /// Returns each question with the objects that it edits.
    pub fn questions(&self) -> Vec<(Question, Vec<EditedObject>)> {
        let edited = self.proposals.iter().filter(|change| change.is_question()).map(Proposal::edited_objects);
        to_questions(&self.proposals, &self.effects_by_kind).into_iter().zip(edited).collect()
    }

    /// Adds the first remedy of a cause that takes `services` down. `load` loads the model with a zone outage.
    pub fn apply_evident_remedy(
        &mut self,
        cause: Cause,
        services: &SortedSet<String>,
        load: ModelLoader<'_>,
        runner: &Runner<'_>,
    ) -> Result<(), StudyError> {
        self.apply(&|model| Vec::from_iter(propose(cause.info().remedies[0], cause, model, services)), load, runner)
    }

    /// Adds the remedies for thin margins of `model`.
    pub fn widen_margins(
        &mut self,
        model: &Model,
        margins: &[&Margin],
        load: ModelLoader<'_>,
        runner: &Runner<'_>,
    ) -> Result<(), StudyError> {
        self.apply(&|_| proposals_for_margins(model, margins), load, runner)
    }

    /// Adds the changes that `propose` returns for the cluster with the changes so far, without a search.
    fn apply(
        &mut self,
        propose: &dyn Fn(&Model) -> Vec<Proposal>,
        load: ModelLoader<'_>,
        runner: &Runner<'_>,
    ) -> Result<(), StudyError> {
        let Some(mut search) = self.start_search(load, runner) else { return Ok(()) };
        for proposal in propose(&search.current_version.model) {
            search.apply_unconditionally(&proposal)?;
        }
        (self.proposals, self.effects_by_kind) = (search.current_version.changes, search.effects_by_kind);
        Ok(())
    }

    /// Returns a search that continues from the changes so far.
    fn start_search<'a>(&self, load: ModelLoader<'a>, runner: &'a Runner<'a>) -> Option<Search<'a>> {
        let mut search = Search::new(&Arc::new(load(&[])?), load, runner, RUN_BUDGET);
        (search.fixes_all_outages, search.asks_questions) = (false, self.are_questions);
        search.current_version =
            ModifiedCluster { changes: self.proposals.clone(), model: Arc::new(load(&self.sets())?) };
        search.effects_by_kind = self.effects_by_kind.clone();
        Some(search)
    }

    /// Returns the `--set` arguments of all changes.
    pub fn sets(&self) -> Vec<String> {
        set_arguments_of(&self.proposals)
    }

    pub fn recommendations(&self) -> Vec<Recommendation> {
        self.proposals.iter().map(|change| recommendation(change, self.effects_by_kind.get(&change.remedy))).collect()
    }

    /// Runs `placements` replications of the cluster with the changes so far, and searches for more changes if an
    /// objective is missed. `load` loads the model. The search ignores outages within their limits, and each pair of
    /// cause and object for which `is_exempt` returns true.
    pub fn extend(
        &mut self,
        load: ModelLoader<'_>,
        is_exempt: &dyn Fn(Cause, &EditedObject) -> bool,
        placements: u32,
        runner: &Runner<'_>,
    ) -> Result<(), StudyError> {
        let Some(mut search) = self.start_search(load, runner) else { return Ok(()) };
        search.is_exempt = is_exempt;
        let task = Task::new(&search.current_version.model, runner.options).with_exact_runs(placements);
        let before = Assessment::of_task(&task, runner)?;
        let evidence = FullRunResults {
            findings: &before.findings,
            diagnoses: before.diagnoses.iter().chain(&before.other_zone_diagnoses).collect(),
            services_down: before.outcomes.over_limit().map(|service| service.name.clone()).collect(),
        };
        if search.find_fixes(&evidence, before.seed)? {
            search.prune_costly_changes(&self.proposals, &self.effects_by_kind, PLACEMENTS_FOR_COSTLY_CHANGES)?;
            (self.proposals, self.effects_by_kind) = (search.current_version.changes, search.effects_by_kind);
        }
        Ok(())
    }
}
