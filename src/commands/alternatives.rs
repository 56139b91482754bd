//! `ekssim compare SCENARIO --try ALTERNATIVE`: compares a scenario with other architectures and settings.

use super::execution::execute_variant_study;
use super::model_loader::ModelLoader;
use crate::arguments::Compare;
use crate::exit::{Completion, Failure};
use ekssim::what_if::Comparison;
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
    let comparison = Comparison::new(
        loader.source(),
        &first,
        &arguments.alternative_settings,
        &arguments.others,
        &common.run_options(),
    )?;
    let (fit, models) = (loader.fit_check_for(&comparison.model)?, model_and_variants(&comparison.model));
    execute_variant_study(common, &fit, &first, &models, |options| comparison.run(arguments.pairs, options))
}

/// Returns a model and the models of its variants.
pub(super) fn model_and_variants(model: &Model) -> Vec<Arc<Model>> {
    std::iter::once(model.clone()).chain(model.variant_models()).map(Arc::new).collect()
}
