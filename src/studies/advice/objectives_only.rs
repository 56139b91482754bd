//! A short search for the changes that meet a model's objectives, for `ekssim audit`. The caller confirms them.

use super::advisor::recommendations;
use super::modified_cluster::services_over_limit;
use super::search::{FullRunResults, ModelLoader, Search};
use super::{Assessment, Recommendation};
use crate::studies::Runner;
use crate::trial::Task;
use sim_study::StudyError;
use std::sync::Arc;

/// The number of runs that the search may spend on testing changes.
const RUN_BUDGET: u32 = 120;

/// Runs the model that `load` returns without settings in `placements` replications, and searches for changes if it
/// misses an objective. Outages within their limits get no advice.
pub(in crate::studies) fn changes_for_objectives(
    load: ModelLoader<'_>,
    placements: u32,
    runner: &Runner<'_>,
) -> Result<Vec<Recommendation>, StudyError> {
    let Some(model) = load(&[]).map(Arc::new) else { return Ok(Vec::new()) };
    let before = Assessment::of_task(&Task::new(&model, runner.options).with_exact_runs(placements), runner)?;
    let evidence = FullRunResults {
        findings: &before.findings,
        diagnoses: before.diagnoses.iter().chain(&before.other_zone_diagnoses).collect(),
        services_down: services_over_limit(&before.blast_radius).map(|service| service.name.clone()).collect(),
    };
    let mut search = Search::new(&model, load, runner, RUN_BUDGET);
    search.fixes_all_outages = false;
    search.find_fixes(&evidence, before.seed)?;
    Ok(recommendations(&search))
}
