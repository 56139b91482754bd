//! Studies over a model: replications, and what they tell together.
//!
//! ```text
//!   plan ──(seed, 0)──> run ──> Record ─┐
//!        ──(seed, 1)──> run ──> Record ─┼─ folded in this order ──> Findings, and a record for each case
//!        ──(seed, 2)──> run ──> Record ─┘
//! ```
//!
//! Whether an objective is met, the runs decide: a [`Decision`] at each of some [`Looks`], and more runs in between
//! ([`Replicated`]).
//!
//! A study knows a model as a [`Subject`], and a record as a table of named measures and series ([`Outcome`]). Runs
//! are spread over threads; the result does not depend on how many.

#![forbid(unsafe_code)]

mod binomial;
mod findings;
mod fold;
mod model;
mod objective;
mod paired;
mod replicate;
mod sample;
mod screening;
mod stratified;
mod student;
mod verdict;
pub mod years;

pub use binomial::{quantile_ranks, share};
pub use findings::{Band, CaseFindings, Estimate, Findings, RunRow};
pub use model::{Better, Case, Measure, Outcome, Series, Subject, Unit};
pub use objective::{Bound, Objective};
pub use paired::{paired, paired_among};
pub use replicate::{Finished, Replicated, Replications, Study, StudyError, recorded, replicate};
pub use screening::misses_by_far;
pub use stratified::{Mean, Point};
pub use verdict::{Decision, Judged, Look, Looks};
