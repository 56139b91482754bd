//! `ekssim compare SCENARIO --try ALTERNATIVE`: compares a scenario with other architectures and settings.

use super::execution::{Execution, observed};
use super::model_loader::ModelLoader;
use super::next_step::Request;
use crate::RunOptions;
use crate::cli::arguments::Compare;
use crate::cli::exit::{Completion, Failure};
use crate::cli::progress_bar::ProgressDisplay;
use crate::cli::signals::Signals;
use crate::runs::PlannedRuns;
use crate::studies::Phase;
use crate::what_if::Comparison;
use sim_eks::Model;
use std::sync::Arc;

/// Runs a scenario and its alternatives with the same random numbers, and prints the comparison.
///
/// # Errors
/// If the input is invalid, the command is interrupted, or stdout cannot be written.
pub(super) fn compare_alternatives(arguments: &Compare) -> Result<Completion, Failure> {
    let first = arguments.first.to_string_lossy();
    let (common, base) = (&arguments.common, arguments.common.with_scenario(&first));
    let loader = ModelLoader::new(&base)?;
    let (display, tried) = (ProgressDisplay::new(common.quiet), &arguments.alternative_settings);
    let options = RunOptions { progress: &|done, total| display.update(done, total), ..common.run_options() };
    let comparison = observed(common, &display, |observer| {
        Comparison::new(loader.source(), &first, tried, &arguments.others, &options, observer)
    })?;
    let (fit, models) = (loader.fit_check_for(&comparison.model)?, model_and_variants(&comparison.model));
    let signals = Signals::install_handlers()?;
    let mut execution = Execution::new(common, &signals, |options| PlannedRuns::of_models(&models, options))?;
    display.show_phase(Phase::Running);
    execution.progress = display;
    let request = Request { scenario: Some(&first), ..Request::default() };
    execution.execute(&fit, request, |options, observer| {
        comparison.run_in_full(loader.source(), arguments.pairs, options, observer)
    })
}

/// Returns a model and the models of its variants.
pub(super) fn model_and_variants(model: &Model) -> Vec<Arc<Model>> {
    std::iter::once(model.clone()).chain(model.variant_models()).map(Arc::new).collect()
}
