//! What the studies share: their input, incidents, limits, margins, growth, remedies and fixes. Nothing here knows
//! a study, and no study knows another.
//!
//! # Where to change what
//!
//! Paths start at the workspace, or next to the path before them.
//!
//! - A drill's milestones: `src/studies/calibrate/drill/`. Its files: `scenarios/src/read/drill/`.
//! - A limit of the cluster: `src/studies/shared/limits/`. What grows: `scenarios/src/resolve/growth.rs`,
//!   `scenarios/src/known/add_ons.rs`.
//! - A quota of AWS: `scenarios/src/known/platform_limits.rs`. A fix of `headroom`: `src/studies/headroom/fix/step.rs`.
//! - The margin of a service: `src/studies/shared/margins/`. Its fix: `src/studies/shared/remedies/margins.rs`. Read
//!   from pods: `scenarios/src/read/workloads/container_history.rs`.
//! - Whether all workloads were read: `src/studies/shared/completeness.rs`.
//! - Which facts are assumed: `src/runs/prepared_cluster.rs`.
//! - Which remedy a weakness gets: `src/studies/shared/remedies/choice.rs`. How an audit retests it:
//!   `src/studies/audit/confirmation.rs`.
//! - An audit's incidents: `src/studies/shared/cluster_incidents.rs`. Those that `diff` runs:
//!   `src/studies/shared/reach.rs`, from `scenarios/src/compare/edited_parts.rs`.
//! - The incidents of a year, with their rates: `src/studies/shared/year.rs`, `year/routine.rs`.
//! - A benchmark's figures: `src/studies/benchmark/measurement.rs`. Its targets: `targets.rs`. When two differ:
//!   `reports/src/results/benchmark.rs`. The published page: `benches/report/`.
//! - What keeps a verdict from being MET: `reports/src/diagnosis/scope.rs`. Releases: `scenarios/src/read/releases.rs`.
//! - A transition of `diff`: `scenarios/src/compare/transitions/`. A broken reference:
//!   `scenarios/src/tables/object_references.rs`.
//! - The order of verdicts, unfinished runs, 9 in 10: `sim-core/study/src/rules.rs`.
//! - Whether more replicas are safe: `scenarios/src/known/replica_safety.rs`. Whether a change is a question:
//!   `src/studies/shared/remedies/proposal.rs`.
//! - A weakness's name, rank and fix: `src/studies/shared/naming.rs`, `src/studies/audit/weaknesses.rs`,
//!   `fix_effect.rs`.
//! - When runs speak against a fix: `src/studies/shared/fixes/objections.rs`, `acceptance.rs`.

pub(crate) mod arithmetic;
pub(crate) mod cluster_incidents;
pub(crate) mod combination;
pub(crate) mod completeness;
pub(crate) mod cron_jobs;
pub(crate) mod dependency_load;
pub(crate) mod environments;
pub(crate) mod experience;
mod fit;
pub(crate) mod fixes;
pub(crate) mod growth;
pub(crate) mod impact;
pub(crate) mod limits;
pub(crate) mod margins;
pub(crate) mod missing_requests;
mod named_incident;
pub(crate) mod naming;
pub(crate) mod observer;
pub(crate) mod pod_limit;
pub(crate) mod reach;
pub(crate) mod remedies;
pub(crate) mod request_targets;
pub(crate) mod root_cause;
mod scarcity;
mod sensitivity;
pub(crate) mod settings;
pub(crate) mod source;
pub(crate) mod steady_run;
pub(crate) mod survivors;
pub(crate) mod tested;
pub(crate) mod without_launches;
pub(crate) mod year;

pub use combination::Combination;
pub use fit::FitCheck;
pub use growth::{Growth, GrowthError};
pub use sensitivity::{AssumptionCheck, Baseline, Depth};
pub use source::Source;

/// The start of every regression's name.
pub(crate) const REGRESSION_PREFIX: &str = "regression:";
