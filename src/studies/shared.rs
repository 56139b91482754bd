//! What the studies share: their input, incidents, limits, margins, growth, remedies and fixes. Nothing here knows
//! a study, and no study knows another.

pub(crate) mod cluster_incidents;
pub(crate) mod combination;
pub(crate) mod cron_jobs;
mod fit;
pub(crate) mod fixes;
pub(crate) mod growth;
pub(crate) mod impact;
pub(crate) mod limits;
pub(crate) mod margins;
pub(crate) mod missing_requests;
pub(crate) mod naming;
pub(crate) mod plan_study;
pub(crate) mod pod_limit;
pub(crate) mod reach;
pub(crate) mod remedies;
pub(crate) mod root_cause;
pub(crate) mod runner;
mod scarcity;
mod sensitivity;
pub(crate) mod settings;
pub(crate) mod source;

pub use combination::Combination;
pub use fit::FitCheck;
pub use growth::{Growth, GrowthError};
pub(crate) use runner::Runner;
pub use sensitivity::{AssumptionCheck, Baseline, Depth};
pub use source::Source;

/// The start of every regression's name.
pub(crate) const REGRESSION_PREFIX: &str = "regression:";
