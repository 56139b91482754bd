//! `ekssim show [SCENARIO]`: prints a scenario with its inputs and defaults applied.

use super::model_loader::ModelLoader;
use crate::cli::arguments::{Inputs, ScenarioArgs, ScenarioOrPaths, Show};
use crate::cli::exit::{Completion, Failure};
use crate::cli::terminal;
use sim_eks::Model;

/// Prints the scenario after the input files, overrides and defaults have been applied.
///
/// # Errors
/// If the input is invalid, or stdout cannot be written.
pub fn show(arguments: &Show) -> Result<Completion, Failure> {
    let model = load_model(&arguments.subject, &arguments.inputs)?;
    terminal::print(&terminal::strip_control_characters(&scenarios::show_model(&model)))?;
    Ok(Completion::Success)
}

/// Loads the model that the arguments describe. Without a scenario, the cluster is in steady state.
pub(super) fn load_model(subject: &ScenarioOrPaths, inputs: &Inputs) -> Result<Model, Failure> {
    let scenario = subject.scenario.as_deref().unwrap_or("steady-state").to_owned();
    ModelLoader::new(&ScenarioArgs { scenario, inputs: inputs.clone() })?.load(&[])
}
