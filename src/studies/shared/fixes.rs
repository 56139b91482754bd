//! The changes that keep a cluster's services up, and make it meet its objectives.
//!
//! A weakness needs no search. [`derivation`] gives it the remedy of its cause, [`objections`] reads the runs with that
//! fix, and [`patch`] describes it. Only what is known to be safe is recommended, and the rest are questions.
//!
//! A target such as a latency has many causes at once. For those, `hypotheses` extracts the causes from the diagnoses,
//! [`search`] tests their remedies on a few runs, and [`goals`] scores them. [`paired`] then compares the cluster with
//! and without all changes on another seed, and [`acceptance`] says what may be claimed.
//!
//! Every change is a list of `--set` arguments. Users can therefore reproduce a change, and `scenarios::patch` can
//! convert it to patches for their files.

pub(crate) mod acceptance;
mod assessment;
pub(crate) mod derivation;
pub(crate) mod goals;
mod hypotheses;
pub(crate) mod modified_cluster;
pub(crate) mod objections;
pub(crate) mod paired;
pub(crate) mod patch;
pub(crate) mod prices;
pub(crate) mod recommendation;
pub(crate) mod search;

pub(crate) use acceptance::TestedFix;
pub use assessment::Assessment;
pub(crate) use hypotheses::remedies_for_misses;
pub use patch::WeaknessPatch;
pub use recommendation::Recommendation;
pub(crate) use recommendation::format_cost;
