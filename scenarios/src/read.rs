//! The readers, each of which translates one kind of input to scenario tables and diagnostics.
//!
//! # Where to change what
//!
//! Paths start at the workspace, or next to the path before them. `objects/` is in `sim-core/eks/src/`.
//!
//! - An FIS action or target: `scenarios/src/read/fis/`.
//! - Measured API load. Read: `scenarios/src/read/telemetry/api/`. Fitted:
//!   `scenarios/src/read/telemetry/fit/api_clients.rs`. Resolved: `scenarios/src/resolve/scenario/api_load.rs`. Stored:
//!   `objects/api_load.rs`.
//! - Which files of a directory are input, environments and rendering: `scenarios/src/read/repository.rs`, which lists
//!   its files.
//! - Terraform source. A function or a default of the provider: `scenarios/terraform/`. Which unknown values matter:
//!   `scenarios/src/read/terraform/source/gaps.rs`. Whether it is used: `scenarios/src/load/import/source_roots.rs`.
//! - The healthy states of a kind: `scenarios/src/read/status.rs`.
//! - What a dump overrules in an eksctl file: `scenarios/src/tables/trust.rs`,
//!   `scenarios/src/resolve/scenario/eksctl_tables.rs`.
//! - A defect. Of a workload: `scenarios/src/read/workloads/pod_health.rs`, `workload_health.rs`. A contradiction:
//!   `scenarios/src/read/references/`. Measured: `scenarios/src/read/telemetry/api/harm.rs`. Its severity:
//!   `scenarios/src/resolve/scenario/defects.rs`.
//! - A kind of route: `scenarios/src/read/workloads/traffic/entry_points/`, as a `RouteSummary`. How `check` lists it:
//!   `scenarios/src/read/references/account.rs`.
//! - A storage driver: `scenarios/src/read/workloads/storage/shared.rs`. The stand-in cluster:
//!   `scenarios/src/resolve/scenario/stand_in.rs`.
//! - The network plugin: `scenarios/src/read/cluster/platform.rs`. A gap of the model:
//!   `scenarios/src/load/import/model_gaps.rs`.
//! - What `snapshot` collects: `src/cli/commands/snapshot/`.
//! - What snapshots and patch directories may keep: `scenarios/src/write/redact/`.

pub(crate) mod cluster;
pub(crate) mod definitions;
pub mod drill;
pub mod eksctl;
pub(crate) mod fields;
pub(crate) mod files;
pub mod fis;
pub(crate) mod missing_workloads;
pub(crate) mod mutating_policies;
pub mod price_file;
pub(crate) mod references;
pub(crate) mod releases;
pub mod repository;
pub(crate) mod status;
pub(crate) mod telemetry;
pub(crate) mod terraform;
pub(crate) mod workloads;

/// The placeholder for a redacted value. It is used where the importer only needs to know that a value is set.
pub(crate) const REDACTED: &str = "redacted";
