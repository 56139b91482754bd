//! A discrete-event model of Amazon EKS: the control plane, the VPC network, nodes, pods and their controllers.
//!
//! ```text
//!   Model (Plan + Kubernetes objects) ──(seed, replication)──> Run ──> Record: metrics, series, timeline
//! ```
//!
//! A [`Model`] is the validated input: a [`Plan`] and the Kubernetes [`objects`]. The `scenarios` crate builds one from
//! scenario files and manifests. A [`Run`] simulates one replication and returns a [`Record`]. The same model, seed
//! and replication always give the same record.
//!
//! | Module | Contents |
//! | --- | --- |
//! | [`plan`], [`objects`] | The input: the cluster, its workloads, faults and objectives |
//! | [`run`] | One replication, which can be advanced step by step and cloned |
//! | [`preflight`] | What the engine's rules say about a model without a run |
//! | [`record`], [`replay`] | The results: metrics, time series, and the timeline of events with their causes |
//! | [`measures`] | The name, unit and definition of every metric |
//! | [`parameters`] | Every parameter, with its default, range and source |
//! | [`omissions`] | What the model leaves out, and how that affects results |
//!
//! The private module `engine` has the simulation itself, with one folder for each component of EKS.
//! Application requests are simulated by `sim-traffic`, and replications are run and aggregated by `sim-study`.
//!
//! # Example
//!
//! ```
//! use sim_eks::{Model, Run};
//! use std::sync::Arc;
//!
//! /// The recovery time in the first replication, in seconds.
//! fn recovery_time(model: &Arc<Model>, seed: u64) -> Option<f64> {
//!     let record = Run::of_model(model, seed, 0).finish_detailed();
//!     record.measures.iter().find(|metric| metric.name == "workload.recovery")?.value
//! }
//! ```

pub mod api_op;
pub mod cause;
pub mod control_plane_placement;
mod engine;
pub mod fault;
pub mod ids;
pub mod list_format;
pub mod measures;
mod metric_collection;
pub mod model;
pub mod objects;
pub mod omissions;
pub mod parameters;
pub mod plan;
pub mod platform;
pub mod preflight;
pub mod prices;
pub mod quantity;
pub mod record;
pub mod recorder;
pub mod replay;
pub mod run;
pub mod spec;
pub mod state_machines;

pub use engine::metrics::bottlenecks::Resource;
pub use engine::metrics::handlers::workload_usage::WorkloadUsage;
pub use metric_collection::Collection;
pub use model::Model;
pub use omissions::{OMISSIONS, Omission};
pub use parameters::{Confidence, DECLARATIONS, Declaration, Parameters, ValueError};
pub use plan::Plan;
pub use record::{Flow, NodeGroupInZone, Path, Record};
pub use recorder::record_replay;
pub use run::object_counts::ObjectCounts;
pub use run::{ModelRun, PerformanceCounters, Run};
