//! Simulates an Amazon EKS cluster during a zone outage, an API endpoint change or a scale-out.
//!
//! This is the library behind the `ekssim` command. Most programs need only two types:
//!
//! - [`Simulation`] loads a scenario and your manifests, and runs it until every objective is met or missed.
//!   It also has [`Simulation::audit`] and [`Simulation::headroom`].
//! - [`Report`] holds the metrics, the verdict and the diagnosis, and renders them as text, Markdown, HTML or JSON.
//!
//! ```
//! let report = ekssim::Simulation::new("steady-state").set("duration=5m").replications(1).run()?;
//! assert_eq!(report.outcome(), Some(ekssim::VerdictStatus::Met));
//! # Ok::<(), ekssim::SimulationError>(())
//! ```
//!
//! For more control, [`study_model`] takes run options ([`RunOptions`]) with a progress callback and cancellation.
//! [`studies`] has the results of an audit and of `headroom`, annual availability and calibration.
//! The same input, seed and version always give the same result, on any number of threads.
//!
#![doc = include_str!("../docs/guides/library.md")]

// The floors, from the top. Each uses only those below it.
//
//   cli          the command line
//   simulation   the builder for programs
//   what_if      the models that `compare`, `sweep`, `size` and `benchmark` run
//   studies      the questions that need many models
//   runs         the replications of a model, until there is a verdict
mod cli;
mod runs;
mod simulation;
pub mod studies;
#[cfg(test)]
#[path = "../tests/studies/mod.rs"]
mod tests;
mod what_if;

pub use cli::run_command;
pub use reports::diagnosis::Cause;
pub use reports::{Report, RunResults, StudyResult, Style, VerdictStatus};
pub use runs::{RunOptions, StoppingRule, Store, study_model};
pub use scenarios::InputErrors;
pub use sim_eks::Model;
pub use sim_study::{Estimate, Findings, StudyError};
pub use simulation::{Simulation, SimulationError};

/// The program name, version and source fingerprint, as recorded in results and shards: `ekssim 0.2.0+5f0c2b7e91ad`.
pub const PROGRAM: &str = concat!("ekssim ", env!("CARGO_PKG_VERSION"), "+", env!("EKSSIM_FINGERPRINT"));
