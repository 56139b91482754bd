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
//! [`studies`] compares many configurations, as `ekssim size`, `sweep` and `advise` do. [`Shard`] and [`Store`] split
//! the runs across machines. The same input, seed and version always give the same result, on any number of threads.
//!
#![doc = include_str!("../docs/guides/library.md")]

// The floors, from the top. Each uses only those below it. `cli`, above them all, belongs to `main.rs`.
//
//   simulation   the builder for programs
//   what_if      the models that `compare`, `sweep`, `size` and `benchmark` run
//   studies      the questions that need many models
//   runs         the replications of a model, until there is a verdict
mod compat;
mod runs;
mod simulation;
pub mod studies;
#[doc(hidden)]
pub mod what_if;

pub use compat::study;
pub use reports::diagnosis::Cause;
pub use reports::{Report, RunResults, VerdictStatus};
pub use runs::{Header, PlannedRuns, RunOptions, Shard, StoppingRule, Store, StoreError};
#[doc(hidden)]
pub use runs::{Previews, study_model_observed};
pub use runs::{study_model, study_model_with_preview, study_model_without_replays};
pub use simulation::{Simulation, SimulationError};

// Aliases that keep the type names of earlier releases working.
#[doc(hidden)]
pub use {
    reports::RunResults as Document, runs::PlannedRuns as Work, runs::RunOptions as Study, runs::StoppingRule as Runs,
};

/// The program name, version and source fingerprint, as recorded in results and shards: `ekssim 0.2.0+5f0c2b7e91ad`.
pub const PROGRAM: &str = concat!("ekssim ", env!("CARGO_PKG_VERSION"), "+", env!("EKSSIM_FINGERPRINT"));
