//! Studies that compare several plans, such as the search for the cheapest cluster size or a parameter sweep. Each
//! returns a study result ([`StudyResult`]), which can be rendered in every output format.
//!
//! A study reads its models from a [`Source`], implements [`StudyDefinition`], and runs all its models on one thread
//! pool. A run collects only the metrics that its objectives need, unless the study asks for all metrics.
//!
//! A study writes only its overall result, and no report for each plan. A thousand reports would take gigabytes, and
//! `ekssim run --set` can reproduce any one of them.
//!
//! Each plan is simulated from the start. The plans cannot share one simulated warm-up, because nearly all of them
//! differ in the cluster's initial state.

mod advice;
mod audit;
mod availability;
mod benchmark;
mod calibrate;
mod diff;
mod headroom;
mod shared;
mod size;
mod sweep;

pub use crate::compat::{advice, follow_up, incidents, remedies};
pub use advice::{Advice, Advisor, advice_of, follow_up_report, runs_of_advice};
pub use audit::{Audit, AuditReport, AuditWeakness};
pub use availability::{Availability, INCIDENTS, Incident, ROUTINE_CHANGES, incidents_with_objects, year_with_objects};
pub use benchmark::Benchmark;
pub use calibrate::Calibration;
#[doc(hidden)]
pub use calibrate::drill::DrillComparison;
#[doc(hidden)]
pub use diff::EnvironmentDiffs;
pub use diff::{CostLimit, Diff, DiffScenarios, Limits};
pub use headroom::{GrowthFix, GrowthLimit, Headroom, HeadroomReport};
pub use reports::StudyResult;
pub(crate) use shared::completeness::Completeness;
pub(crate) use shared::fixes::remedies_for_application;
pub use shared::fixes::{Assessment, Recommendation, WeaknessPatch};
pub(crate) use shared::missing_requests::why_requests_cannot_size;
#[doc(hidden)]
pub use shared::observer::{Observer, Observer as AuditObserver, Phase, Phase as AuditPhase};
pub use shared::remedies::{Remedy, remedies_for};
pub(crate) use shared::remedies::{assumed_requests, careful_settings};
pub(crate) use shared::without_launches::LossWithoutLaunches;
pub use shared::{AssumptionCheck, Baseline, Combination, Depth, FitCheck, Growth, GrowthError, Source};
pub(crate) use size::ChosenSize;
pub use size::{Candidate, Size, Sizing, SizingError, SizingOptions};
pub use sweep::Sweep;
#[doc(hidden)]
pub use {
    benchmark::ControlPlaneBenchmark,
    shared::limits::{quota_warnings, thin_margins},
    size::DecidingWeakness,
};

use crate::{PlannedRuns, RunOptions};
use sim_study::StudyError;

// Aliases that keep the names of earlier releases working.
#[doc(hidden)]
pub use {self::StudyDefinition as Inquiry, reports::StudyResult as Answer};

/// A study of several plans, defined by the runs that it needs and by how it computes its result.
pub trait StudyDefinition {
    /// Returns the runs that are known in advance. Only these runs can be split across shards. A study may need further
    /// runs that depend on earlier results, and [`StudyDefinition::answer`] executes those.
    fn work(&self, study: &RunOptions<'_>) -> PlannedRuns;

    /// Computes the study's result. It executes each required run that is not yet in the cache
    /// [`RunOptions::finished`]. The contents of the cache do not affect the result.
    ///
    /// # Errors
    /// Fails in the same cases as [`crate::study`].
    fn answer(&self, study: &RunOptions<'_>) -> Result<StudyResult, StudyError>;

    /// Like [`StudyDefinition::answer`], for a caller that shows phases and early answers. Not part of the API.
    #[doc(hidden)]
    fn answer_observed(&self, study: &RunOptions<'_>, _observer: Observer<'_>) -> Result<StudyResult, StudyError> {
        self.answer(study)
    }
}

/// Returns whether an instance type is in the burstable T family: `t3.large`, but not `trn1.2xlarge`.
fn is_burstable(instance_type: &str) -> bool {
    matches!(instance_type.as_bytes(), [b't', b'0'..=b'9', ..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_t_family_is_burstable() {
        let types = ["t2.micro", "t3a.large", "t4g.small", "trn1.2xlarge", "m5.large", ""];
        assert_eq!(types.map(is_burstable), [true, true, true, false, false, false]);
    }
}
