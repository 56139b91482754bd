//! `ekssim advise`: finds the changes that make a cluster meet its objectives and keep its services up.
//!
//! [`advisor`] runs the shared search for fixes and confirms its changes, and `output` formats the result.
//!
//! [`follow_up`] runs a shorter search, whose result is the `fix` line in the summary of `ekssim run`. Before that,
//! [`experiment`] finds the causes of a miss.

mod advisor;
mod experiment;
mod follow_up;
mod limited_run;
mod output;
mod variant_ranking;

pub use advisor::{Advice, Advisor};
pub use follow_up::follow_up_report;
