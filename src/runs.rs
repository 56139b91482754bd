//! The lowest floor: runs the replications of a model until there is a verdict. Nothing here knows a study.
//!
//! | file | contents |
//! | --- | --- |
//! | `options`, `stopping_rule` | the seed, threads, progress and cancellation, and the number of replications |
//! | `run_loop` | runs a model and its variants, and builds their report |
//! | `runner` | the thread pool on which a study runs many models |
//! | `trial` | the runs of one model in each zone, and their results |
//! | `placement`, `exposure` | placements that are drawn without simulating them, and those that expose a service |
//! | `prepared_cluster` | the facts of a cluster that are only assumed |
//! | `run_source` | single runs, simulated or taken from the store, with their diagnosis |
//! | `store`, `shard` | finished runs, and the split of a study across processes |
//! | `replays` | the runs that the HTML report can replay |
//!
//! Entry points: [`study_model`] for a report; [`Runner`] and [`trial::Task`] for a study.

pub(crate) mod exposure;
mod options;
pub(crate) mod placement;
pub(crate) mod prepared_cluster;
pub(crate) mod replays;
mod run_loop;
pub(crate) mod run_source;
mod runner;
mod shard;
pub(crate) mod stopping_rule;
mod store;
pub(crate) mod trial;

pub use options::RunOptions;
pub(crate) use run_loop::study_alternatives;
pub use run_loop::{Previews, study_model, study_model_observed};
pub(crate) use runner::Runner;
pub use shard::{PlannedRuns, Shard};
pub use stopping_rule::StoppingRule;
pub use store::{Header, Store};
