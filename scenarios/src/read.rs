//! The readers, each of which translates one kind of input to scenario tables and diagnostics.

pub(crate) mod cluster;
pub(crate) mod definitions;
#[doc(hidden)]
pub mod drill;
pub mod eksctl;
pub(crate) mod fields;
pub(crate) mod files;
pub(crate) mod fis;
pub(crate) mod missing_workloads;
pub(crate) mod mutating_policies;
pub mod price_file;
pub(crate) mod references;
pub(crate) mod releases;
pub(crate) mod repository;
pub(crate) mod status;
pub(crate) mod telemetry;
pub(crate) mod terraform;
pub(crate) mod workloads;

/// The placeholder for a redacted value. It is used where the importer only needs to know that a value is set.
pub(crate) const REDACTED: &str = "redacted";
