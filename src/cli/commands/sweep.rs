//! `ekssim sweep SCENARIO PATH=VALUES...`: runs a scenario over ranges of settings.

use super::execution::execute_scenario_study;
use super::known_metrics::KnownMetrics;
use super::model_loader::ModelLoader;
use crate::cli::arguments::Sweep;
use crate::cli::exit::{Completion, Failure};

/// Runs a scenario with each combination of the given values.
///
/// # Errors
/// If the input is invalid, the command is interrupted, or I/O fails.
pub fn sweep(arguments: &Sweep) -> Result<Completion, Failure> {
    let scenario_args = arguments.common.with_scenario(&arguments.scenario);
    let loader = ModelLoader::new(&scenario_args)?;
    let sweep = crate::what_if::sweep(loader.source(), &arguments.scenario, &arguments.paths, &arguments.measures)?;
    let last = sweep.combinations.last().expect("every axis has a value");
    if !arguments.measures.is_empty() {
        let known = KnownMetrics::discover(&last.model)?;
        arguments.measures.iter().try_for_each(|name| known.find(name).map(drop))?;
    }
    execute_scenario_study(&arguments.common, Some(&arguments.scenario), &loader.load_fit_check(), &sweep)
}
