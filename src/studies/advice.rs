//! `ekssim advise`: finds the changes that make a cluster meet its objectives and keep its services up.
//!
//! The modules form a pipeline:
//!
//! 1. `hypotheses` extracts the suspected causes from the diagnoses of the missed objectives.
//! 2. [`remedies`] maps each cause to configuration changes.
//! 3. [`search`] tests the changes on a few runs, and [`goals`] scores how close those runs come to the objectives.
//! 4. [`advisor`] confirms the chosen changes on runs with a different seed, and [`paired`] compares those runs with
//!    the unchanged cluster on that seed.
//! 5. [`acceptance`] decides whether the changes may be recommended, and `output` formats the result.
//!
//! Only changes that are known to be safe are recommended. A second search lists the others as questions.
//!
//! Every change is a list of `--set` arguments. Users can therefore reproduce a change, and `scenarios::patch` can
//! convert it to patches for their files.
//!
//! [`follow_up`] runs a shorter search, whose result is the `fix` line in the summary of `ekssim run`.

mod acceptance;
mod advisor;
mod follow_up;
mod goals;
mod hypotheses;
mod modified_cluster;
mod objectives_only;
mod output;
mod paired;
mod remedies;
mod search;
mod variant_ranking;

pub(super) use acceptance::TestedFix;
pub use advisor::{Advice, Advisor, Assessment, Recommendation};
pub use follow_up::follow_up_report;
pub(super) use hypotheses::remedies_for_misses;
pub(super) use objectives_only::AccumulatedChanges;
pub(super) use output::format_cost;
pub(super) use remedies::{EditedObject, PeakDemand, remedy_for_margin};
pub use remedies::{Remedy, remedies_for};
pub use variant_ranking::{advice_of, runs_of_advice};
