//! Root cause analysis of a metric: splits the lost time or failed requests into stages and causes, averaged over
//! replications. Start at [`Diagnosis`].

// This is also the second floor of the crate: causes and their table, the judge, and the `Report` that holds them.

pub(crate) mod analysis;
pub mod autoscaler_tags;
pub mod blast_radius;
pub mod cause;
pub(crate) mod cpu;
pub(crate) mod effect_metrics;
pub mod egress;
pub mod experiment;
pub(crate) mod explaining_run;
pub mod fit;
pub mod judge;
pub(crate) mod report;
pub mod run_warnings;
pub mod scope;
pub mod sensitivity;
mod trial_results;
pub(crate) mod variants;
pub mod verdict;

pub use analysis::{
    Cause, Diagnoses, Diagnosis, OutageDiagnosis, Part, RankedCause, Stage, Subject, diagnose_outages, outage_cause,
};
pub(crate) use report::Report;
pub(crate) use run_warnings::RunWarning;
pub(crate) use verdict::{Judgement, Verdict, judge_all};

/// The seconds beyond which etcd lacks a leader because it lacks a quorum. An election takes a few seconds.
pub(crate) const ETCD_ELECTION_MAX_S: f64 = 30.0;
