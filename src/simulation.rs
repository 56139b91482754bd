//! A builder that runs a scenario or a study on the user's files and returns the report.

mod inputs;
mod what_if;

use crate::studies::{Audit, AuditReport, FitCheck, Headroom, HeadroomReport};
use crate::{Report, RunOptions, StoppingRule, study_model};
use inputs::Inputs;
use scenarios::{Imported, ImportedEnvironment, InputErrors};
use sim_eks::Model;
use sim_study::StudyError;
use std::path::PathBuf;

/// A builder that runs one scenario, as `ekssim run` does, or studies a cluster, as the other commands do.
#[derive(Clone, Debug)]
#[must_use]
pub struct Simulation {
    scenario: String,
    /// Whether the caller chose the scenario.
    has_own_scenario: bool,
    inputs: Inputs,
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
    /// The study cannot be done as it was asked for. For example, an architecture is unknown.
    #[error("{0}")]
    Question(String),
}

impl Simulation {
    /// Creates a simulation from the name of a built-in scenario, or the path of a scenario file.
    pub fn new(scenario: impl Into<String>) -> Simulation {
        let RunOptions { seed, runs, threads, .. } = RunOptions::default();
        Simulation {
            scenario: scenario.into(),
            has_own_scenario: true,
            inputs: Inputs::default(),
            seed,
            stopping_rule: runs,
            threads,
        }
    }

    /// Creates a simulation of the cluster and workloads at `path`, with the scenario `steady-state`. Directories are
    /// read recursively, including those that [`Simulation::file`] adds.
    pub fn from_path(path: impl Into<PathBuf>) -> Simulation {
        Simulation { has_own_scenario: false, ..Simulation::new("steady-state").recursive().file(path) }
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
    pub fn threads(mut self, count: usize) -> Simulation {
        self.inputs.threads = Some(count);
        Simulation { threads: Some(count), ..self }
    }

    /// Reads and checks the input without running it.
    ///
    /// # Errors
    /// Returns all errors in the input.
    pub fn load(&self) -> Result<Model, InputErrors> {
        self.inputs
            .source(self.inputs.import()?.as_ref(), self.inputs.read_prices()?.as_ref())
            .model(&self.scenario, &[])
    }

    /// Reads the input and runs the scenario with its variants.
    ///
    /// # Errors
    /// [`SimulationError`] if the input is invalid or the replications cannot be run.
    pub fn run(&self) -> Result<Report, SimulationError> {
        on_large_stack(|| {
            let options = self.options();
            let (imported, prices) = (self.inputs.import()?, self.inputs.read_prices()?);
            let source = self.inputs.source(imported.as_ref(), prices.as_ref());
            let mut model = source.model(&self.scenario, &[])?;
            crate::what_if::size_variants(source, &self.scenario, &mut model, &options)?;
            let fit = FitCheck::new(source, &self.scenario, &model)?.run(&options)?;
            let mut report = study_model(model, &options)?;
            report.fit = fit;
            Ok(report)
        })
    }

    /// Finds what can take each service down, and the changes that prevent it, as `ekssim audit` does. The audit
    /// derives its own incidents, and does not use the scenario. If several environments may be production, it audits
    /// each and returns the worst.
    ///
    /// # Errors
    /// [`SimulationError`] if the input is missing or invalid, or the replications cannot be run.
    pub fn audit(&self) -> Result<AuditReport, SimulationError> {
        let environments = self.inputs.files().ok_or(SimulationError::NoFiles)?.import_candidates(false)?;
        let names = Vec::from_iter(environments.iter().map(|it| it.name.as_deref().unwrap_or_default()));
        let audit = |index: usize, trusts_pairing| match &environments[index] {
            ImportedEnvironment { name: Some(name), imported, .. } => {
                self.clone().environment(name).audit_imported(imported, trusts_pairing)
            }
            ImportedEnvironment { imported, .. } => self.audit_imported(imported, trusts_pairing),
        };
        Ok(AuditReport::of_environments(&names, &audit)?.1)
    }

    fn audit_imported(&self, imported: &Imported, trusts_pairing: bool) -> Result<AuditReport, SimulationError> {
        let prices = self.inputs.read_prices()?;
        let (source, options) = (self.inputs.source(Some(imported), prices.as_ref()), self.options());
        let format_command = |sets: &[String]| self.run_command(Audit::SCENARIO, sets);
        let audit = Audit::new(source, &format_command)?.trusting_pairing(trusts_pairing);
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
        let imported = self.inputs.import()?.ok_or(SimulationError::NoFiles)?;
        let prices = self.inputs.read_prices()?;
        let format_command = |sets: &[String]| self.run_command(Headroom::SCENARIO, sets);
        let study = Headroom::new(self.inputs.source(Some(&imported), prices.as_ref()), Some(growth), &format_command)?;
        Ok(study.run(&RunOptions { runs: StoppingRule::default(), ..self.options() })?)
    }

    fn options(&self) -> RunOptions<'static> {
        RunOptions { seed: self.seed, runs: self.stopping_rule, threads: self.threads, ..RunOptions::default() }
    }

    /// Returns the command that runs `scenario` on the same input, with further settings.
    fn run_command(&self, scenario: &str, sets: &[String]) -> String {
        format!("ekssim run {scenario} --seed {}{}", self.seed, self.inputs.to_options(sets))
    }
}

/// Runs a study that may size a cluster. Without optimization, that needs more than the 2 MiB of stack that the caller's thread may have.
fn on_large_stack<T: Send>(study: impl Fn() -> T + Sync) -> T {
    std::thread::scope(|scope| match std::thread::Builder::new().stack_size(16 << 20).spawn_scoped(scope, &study) {
        Ok(thread) => thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)),
        Err(_) => study(),
    })
}
