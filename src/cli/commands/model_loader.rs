//! Loads a scenario repeatedly with different settings, reading the user's files only once.

use crate::cli::arguments::{Inputs, ScenarioArgs, env_lookup};
use crate::cli::exit::Failure;
use crate::studies::{FitCheck, Source};
use scenarios::price_file::{self, CustomPrices};
use scenarios::{Extras, Imported, TraceRequest};
use sim_eks::Model;

/// The name of the built-in scenario that has no fault or change.
pub(super) const NO_INCIDENT_SCENARIO: &str = "incidents/none";

/// Loads models for the scenario on the command line. It keeps the parsed input files, so that each file is read only
/// once.
pub(super) struct ModelLoader<'q> {
    scenario_args: &'q ScenarioArgs,
    imported: Option<Imported>,
    prices: CustomPrices,
    overrides: Vec<String>,
}

impl<'q> ModelLoader<'q> {
    /// Reads the files that the arguments name.
    pub fn new(scenario_args: &'q ScenarioArgs) -> Result<Self, Failure> {
        ModelLoader::with_imported(
            scenario_args,
            scenario_args.inputs.input_files.import(env_lookup(scenario_args.inputs.env))?,
        )
    }

    /// Creates a loader that uses `imported` instead of reading the `-f` files.
    pub fn with_imported(scenario_args: &'q ScenarioArgs, imported: Option<Imported>) -> Result<Self, Failure> {
        let inputs = &scenario_args.inputs;
        let prices = inputs.prices.as_deref().map(price_file::read).transpose()?.unwrap_or_default();
        Ok(ModelLoader { scenario_args, imported, prices, overrides: inputs.all_overrides() })
    }

    /// Returns a [`Source`], which can load any scenario with the user's input files and settings.
    pub fn source(&self) -> Source<'_> {
        let Inputs { cluster, env, pods, pods_from, pods_for, no_jitter, .. } = &self.scenario_args.inputs;
        let pods = TraceRequest { file: pods.as_deref(), from: *pods_from, length: *pods_for };
        let extras = Extras { pods, variables: env_lookup(*env), imported: self.imported.as_ref() };
        Source {
            cluster: cluster.as_deref(),
            extras,
            sets: &self.overrides,
            prices: Some(&self.prices),
            still: *no_jitter,
        }
    }

    /// Loads the model with additional settings in `--set` syntax.
    pub fn load(&self, sets: &[String]) -> Result<Model, Failure> {
        Ok(self.source().model(&self.scenario_args.scenario, sets)?)
    }

    /// Returns a [`FitCheck`], which compares `model` with the user's measurements. `model` must come from `load(&[])`,
    /// without additional settings.
    pub fn fit_check_for(&self, model: &Model) -> Result<FitCheck, Failure> {
        Ok(FitCheck::new(self.source(), &self.scenario_args.scenario, model)?)
    }

    /// Loads a model and returns a [`FitCheck`], which compares that model with the user's measurements. Use this
    /// method when a study loads its own models, so that the command has none to pass to [`Self::fit_check_for`]. Load
    /// errors are ignored, because the study reports them.
    ///
    /// If the command's scenario cannot be loaded, [`NO_INCIDENT_SCENARIO`] is used instead. This happens if the
    /// command takes no scenario, or if the scenario needs settings that only the study adds.
    pub fn load_fit_check(&self) -> FitCheck {
        let check = |source: Source<'_>, scenario: &str| FitCheck::new(source, scenario, &source.model(scenario, &[])?);
        // The last attempt drops the user's `--set` arguments. They are meant for other scenarios, and a setting such
        // as a short duration can be invalid for `NO_INCIDENT_SCENARIO`.
        let without_sets = Source { sets: &[], ..self.source() };
        check(self.source(), &self.scenario_args.scenario)
            .or_else(|_| check(self.source(), NO_INCIDENT_SCENARIO))
            .or_else(|_| check(without_sets, NO_INCIDENT_SCENARIO))
            .unwrap_or_default()
    }

    /// Loads the model with additional settings, as one of the alternatives that a study compares. See
    /// [`Source::model_variation`].
    pub fn load_variation(&self, sets: &[String]) -> Result<Model, Failure> {
        Ok(self.source().model_variation(&self.scenario_args.scenario, sets)?)
    }
}
