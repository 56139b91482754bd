//! A builder that runs a scenario or a study on the user's files and returns the report.

use crate::studies::{Audit, AuditReport, FitCheck, Headroom, HeadroomReport, Source};
use crate::{Report, RunOptions, StoppingRule, study_model};
use reports::internal::shell_quote;
use scenarios::{Extras, Filenames, Imported, InputErrors};
use sim_eks::Model;
use sim_study::StudyError;
use std::path::PathBuf;

/// A builder that runs one scenario, as `ekssim run` does, or studies a cluster, as `audit` and `headroom` do.
#[derive(Clone, Debug)]
#[must_use]
pub struct Simulation {
    scenario: String,
    files: Vec<PathBuf>,
    is_recursive: bool,
    overrides: Vec<String>,
    seed: u64,
    stopping_rule: StoppingRule,
    threads: Option<usize>,
}

/// The reason why a [`Simulation`] has no result.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SimulationError {
    /// The input is invalid. Each error has its file, line and field.
    #[error(transparent)]
    Input(#[from] InputErrors),
    /// The replications could not be run.
    #[error(transparent)]
    Study(#[from] StudyError),
    /// The study needs a cluster, but no file was added.
    #[error("the study needs your cluster and workloads, but no file was added")]
    NoFiles,
    /// The settings remove every downtime limit, so an audit could find no outage.
    #[error("an audit judges services by their downtime limits, but the settings remove them all")]
    NoLimits,
    /// The growth is not a factor from 1 to 1000.
    #[error("expected a growth factor from 1 to 1000, found {0}")]
    InvalidGrowth(f64),
}

impl Simulation {
    /// Creates a simulation from the name of a built-in scenario, or the path of a scenario file.
    pub fn new(scenario: impl Into<String>) -> Simulation {
        let RunOptions { seed, runs, threads, .. } = RunOptions::default();
        Simulation {
            scenario: scenario.into(),
            files: Vec::new(),
            is_recursive: false,
            overrides: Vec::new(),
            seed,
            stopping_rule: runs,
            threads,
        }
    }

    /// Creates a simulation of the cluster and workloads at `path`, with the scenario `steady-state`. Directories are
    /// read recursively, including those that [`Simulation::file`] adds.
    pub fn from_path(path: impl Into<PathBuf>) -> Simulation {
        Simulation { is_recursive: true, ..Simulation::new("steady-state") }.file(path)
    }

    /// Adds a file or directory with manifests, `kubectl get` output or an eksctl file, as `-f` does.
    pub fn file(mut self, path: impl Into<PathBuf>) -> Simulation {
        self.files.push(path.into());
        self
    }

    /// Overrides a scenario key or a parameter, as `--set` does. An example of `setting` is `nodes=9`.
    pub fn set(mut self, setting: impl Into<String>) -> Simulation {
        self.overrides.push(setting.into());
        self
    }

    /// Sets the seed of all random draws. The default is 1.
    pub fn seed(self, seed: u64) -> Simulation {
        Simulation { seed, ..self }
    }

    /// Runs exactly `count` replications, at least one. By default, replications are added until every objective is met
    /// or missed.
    pub fn replications(self, count: u32) -> Simulation {
        Simulation { stopping_rule: StoppingRule::Exactly(count.max(1)), ..self }
    }

    /// Limits the number of threads. The default is one thread per core. The results do not depend on the number of
    /// threads.
    pub fn threads(self, count: usize) -> Simulation {
        Simulation { threads: Some(count), ..self }
    }

    /// Reads and checks the input without running it.
    ///
    /// # Errors
    /// Returns all errors in the input.
    pub fn load(&self) -> Result<Model, InputErrors> {
        self.source(self.import()?.as_ref()).model(&self.scenario, &[])
    }

    /// Reads the input and runs the scenario with its variants.
    ///
    /// # Errors
    /// [`SimulationError`] if the input is invalid or the replications cannot be run.
    pub fn run(&self) -> Result<Report, SimulationError> {
        let options = self.options();
        let imported = self.import()?;
        let source = self.source(imported.as_ref());
        let model = source.model(&self.scenario, &[])?;
        let fit = FitCheck::new(source, &self.scenario, &model)?.run(&options)?;
        let mut report = study_model(model, &options)?;
        report.fit = fit;
        Ok(report)
    }

    /// Finds what can take each service down, and the changes that prevent it, as `ekssim audit` does. The audit
    /// derives its own incidents, and does not use the scenario.
    ///
    /// # Errors
    /// [`SimulationError`] if the input is missing or invalid, or the replications cannot be run.
    pub fn audit(&self) -> Result<AuditReport, SimulationError> {
        let imported = self.import()?.ok_or(SimulationError::NoFiles)?;
        let (source, options) = (self.source(Some(&imported)), self.options());
        let format_command = |sets: &[String]| self.run_command(Audit::SCENARIO, sets);
        let audit = Audit::new(source, &format_command)?;
        if !audit.can_judge() {
            return Err(SimulationError::NoLimits);
        }
        // Without workloads there is nothing to fit, and the scenario's example pods may not load.
        let fit = source.model(Audit::SCENARIO, &[]).and_then(|model| FitCheck::new(source, Audit::SCENARIO, &model));
        let mut report = audit.run(&options)?;
        report.result = fit.unwrap_or_default().add_to(report.result, &options)?;
        Ok(report)
    }

    /// Finds what breaks first as the cluster grows, as `ekssim headroom` does. The verdict is on the factor `growth`,
    /// where 1 is today's peak. The study uses neither the scenario nor the number of replications.
    ///
    /// # Errors
    /// [`SimulationError`] if the input is missing or invalid, `growth` is not from 1 to 1000, or a run fails.
    pub fn headroom(&self, growth: f64) -> Result<HeadroomReport, SimulationError> {
        if !(1.0..=1000.0).contains(&growth) {
            return Err(SimulationError::InvalidGrowth(growth));
        }
        let imported = self.import()?.ok_or(SimulationError::NoFiles)?;
        let format_command = |sets: &[String]| self.run_command(Headroom::SCENARIO, sets);
        let study = Headroom::new(self.source(Some(&imported)), Some(growth), &format_command)?;
        Ok(study.run(&RunOptions { runs: StoppingRule::default(), ..self.options() })?)
    }

    fn options(&self) -> RunOptions<'static> {
        RunOptions { seed: self.seed, runs: self.stopping_rule, threads: self.threads, ..RunOptions::default() }
    }

    /// Returns the command that runs `scenario` on the same input, with further settings.
    fn run_command(&self, scenario: &str, sets: &[String]) -> String {
        let mut command = format!("ekssim run {scenario} --seed {}", self.seed);
        command.extend(self.files.iter().map(|path| format!(" -f {}", shell_quote(&path.to_string_lossy()))));
        command.extend(self.is_recursive.then_some(" -R"));
        command.extend(self.overrides.iter().chain(sets).map(|set| format!(" --set {}", shell_quote(set))));
        command
    }

    fn import(&self) -> Result<Option<Imported>, InputErrors> {
        let files = Filenames { paths: &self.files, recursive: self.is_recursive, variables: None };
        (!self.files.is_empty()).then(|| scenarios::import(&files)).transpose()
    }

    fn source<'a>(&'a self, imported: Option<&'a Imported>) -> Source<'a> {
        Source { extras: Extras { imported, ..Extras::default() }, sets: &self.overrides, ..Source::default() }
    }
}
