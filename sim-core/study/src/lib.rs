//! Runs the replications of a simulation and aggregates them into estimates with confidence intervals.
//!
//! ```text
//!   plan ──(seed, 0)──> run ──> Record ─┐
//!        ──(seed, 1)──> run ──> Record ─┼─ aggregated in this order ──> Findings, and one record per case
//!        ──(seed, 2)──> run ──> Record ─┘
//! ```
//!
//! A model implements [`ReplicableModel`]. Its input is called a *plan*, and the result of one run is called a
//! *record*. The record implements [`Outcome`], which gives the run's metrics ([`Metric`]) and time series.
//! Replications run on several threads, and the result does not depend on the number of threads.
//!
//! Objectives are tested sequentially. [`AnalysisSchedule`] gives the run counts at which to evaluate them, and each
//! evaluation gives a [`Decision`]. While a decision is inconclusive, the caller adds replications with
//! [`ReplicationRunner`].

#![forbid(unsafe_code)]

mod aggregator;
mod binomial;
mod early_rejection;
mod findings;
mod latency_histogram;
mod limit;
mod model;
mod objective;
mod paired;
mod pooling;
mod replicate;
mod rules;
mod running_stats;
mod stratified_mean;
mod student_t;
mod verdict;
mod worst_of;
pub mod years;

pub use binomial::share;
pub use early_rejection::misses_by_far;
pub use findings::{Band, CaseFindings, Estimate, Findings, RunRow};
pub use latency_histogram::{LatencyHistogram, LatencyRecorder, NOT_SERVED_S};
pub use limit::{chance_at_most, misses_limit};
pub use model::{Better, Case, Metric, Outcome, ReplicableModel, Series, Unit};
pub use objective::{Bound, Objective};
pub use paired::{paired, paired_among};
pub use pooling::{LatencyDistribution, excess_metric, is_pooled, pooled_metric};
pub use replicate::{
    ReplicationResults, ReplicationRunner, Replications, RunCache, SharedStart, StudyError, recorded, replicate,
};
pub use rules::{FAILING_FRACTION_MAX, RunStatus, is_frequent, may_hide_miss, worst_verdict};
pub use stratified_mean::{Mean, Point};
pub use verdict::{AnalysisSchedule, Decision, InterimAnalysis, VerdictStatus};
