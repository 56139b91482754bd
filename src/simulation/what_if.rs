//! The studies of a [`Simulation`] that compare several clusters.

use super::{Simulation, SimulationError, on_large_stack};
use crate::RunOptions;
use crate::studies::{FitCheck, Observer, SizingOptions, Source, StudyDefinition, StudyResult};
use crate::what_if::{self, BenchmarkAlternatives, Comparison};
use scenarios::Suite;

impl Simulation {
    /// Compares the scenario with alternatives, as `ekssim compare` does. Each is written as for `--try`.
    ///
    /// ```no_run
    /// let result = ekssim::Simulation::new("zone-outage").file("prod").compare(["fargate", "two-zones,spot"])?;
    /// println!("{}", result.named["recommended"]);
    /// # Ok::<(), ekssim::SimulationError>(())
    /// ```
    ///
    /// # Errors
    /// [`SimulationError`] if the input or an alternative is invalid, none is possible, or a run fails.
    pub fn compare(
        &self,
        alternatives: impl IntoIterator<Item = impl Into<String>>,
    ) -> Result<StudyResult, SimulationError> {
        let alternatives = owned(alternatives);
        self.study(|source, options| {
            Ok(Comparison::new(source, &self.scenario, &alternatives, &[], options, Observer::NONE)?.run(
                false,
                options,
                Observer::NONE,
            )?)
        })
    }

    /// Runs the scenario with each combination of values, as `ekssim sweep` does. An axis is written like `nodes=6..12`.
    ///
    /// # Errors
    /// [`SimulationError`] if there is no axis, the input or an axis is invalid, or a run fails.
    pub fn sweep(&self, axes: impl IntoIterator<Item = impl Into<String>>) -> Result<StudyResult, SimulationError> {
        let axes = owned(axes);
        if axes.is_empty() {
            return Err(SimulationError::Question("expected a setting to vary, such as nodes=6..12".to_owned()));
        }
        self.study(|source, options| {
            let sweep = what_if::sweep(source, &self.scenario, &axes, &[])?;
            Ok(sweep.answer(options, Observer::NONE)?)
        })
    }

    /// Finds the cheapest size that meets the scenario's objectives, as `ekssim size` does. After [`Simulation::from_path`],
    /// it finds the cheapest that holds the pods when a zone is lost.
    ///
    /// # Errors
    /// [`SimulationError`] if the input is invalid, the scenario has no objective, or a run fails.
    pub fn size(&self) -> Result<StudyResult, SimulationError> {
        let scenario = self.has_own_scenario.then_some(self.scenario.as_str());
        self.study(|source, options| {
            Ok(what_if::sizing(source, scenario, &SizingOptions::default())?.1.answer(options, Observer::NONE)?)
        })
    }

    /// Runs suite 1 (recovery) or 2 (requests) on the cluster and on `architectures` of it, as `ekssim benchmark` does. It
    /// does not use the scenario.
    ///
    /// # Errors
    /// [`SimulationError`] if no file has a cluster, the input, the suite or an architecture is invalid, or a run fails.
    pub fn benchmark(
        &self,
        suite: u32,
        architectures: impl IntoIterator<Item = impl Into<String>>,
    ) -> Result<StudyResult, SimulationError> {
        let known = Suite::numbered(suite).filter(|it| it.number != Suite::third().number);
        let suite = known.ok_or_else(|| SimulationError::Question(format!("expected suite 1 or 2, found {suite}")))?;
        let architectures = owned(architectures);
        self.study(|source, options| {
            if source.cluster.is_none() && !source.extras.imported.is_some_and(scenarios::Imported::has_cluster) {
                return Err(SimulationError::NoFiles);
            }
            let alternatives = BenchmarkAlternatives::new(suite.clone(), source, &architectures, options)?;
            Ok(alternatives.beside(vec![("today".to_owned(), source)], &[])?.answer(options, Observer::NONE)?)
        })
    }

    /// Reads the input for a study, and adds how well the model fits the measurements in it.
    fn study(
        &self,
        run: impl Fn(Source<'_>, &RunOptions<'_>) -> Result<StudyResult, SimulationError> + Sync,
    ) -> Result<StudyResult, SimulationError> {
        on_large_stack(|| {
            let (imported, prices) = (self.inputs.import()?, self.inputs.read_prices()?);
            let (source, options) = (self.inputs.source(imported.as_ref(), prices.as_ref()), self.options());
            let fit = source.model(&self.scenario, &[]).and_then(|model| FitCheck::new(source, &self.scenario, &model));
            Ok(fit.unwrap_or_default().add_to(run(source, &options)?, &options)?)
        })
    }
}

fn owned(texts: impl IntoIterator<Item = impl Into<String>>) -> Vec<String> {
    texts.into_iter().map(Into::into).collect()
}
