//! The results of an audit and of `headroom`, and the studies of annual availability and calibration.
//! [`Simulation`](crate::Simulation) runs the other studies.
//!
//! A study reads its models from a [`Source`], runs them on one thread pool, and returns a [`StudyResult`], which can be
//! rendered in every output format.

// Each study implements `StudyDefinition`. A run collects only the metrics that its objectives need, unless the study
// asks for all metrics.
//
// A study writes only its overall result, and no report for each plan. A thousand reports would take gigabytes, and
// `ekssim run --set` can reproduce any one of them.
//
// Each plan is simulated from the start. The plans cannot share one simulated warm-up, because nearly all of them
// differ in the cluster's initial state.

mod advice;
mod audit;
mod availability;
mod benchmark;
mod calibrate;
mod diff;
mod headroom;
pub(crate) mod shared;
mod size;
mod sweep;

pub(crate) use advice::{Advice, Advisor, follow_up_report};
pub(crate) use audit::Audit;
pub use audit::{AuditReport, AuditWeakness};
pub use availability::{Availability, INCIDENTS, Incident, ROUTINE_CHANGES, incidents_of_year};
pub(crate) use benchmark::{Benchmark, ControlPlaneBenchmark};
pub use calibrate::Calibration;
pub(crate) use calibrate::drill::DrillComparison;
pub(crate) use diff::{CostLimit, Diff, DiffScenarios, EnvironmentDiffs, Limits};
pub(crate) use headroom::Headroom;
pub use headroom::{GrowthFix, GrowthLimit, HeadroomReport};
pub use reports::StudyResult;
pub use scenarios::Extras;
pub use shared::Source;
pub(crate) use shared::completeness::Completeness;
pub(crate) use shared::fixes::{Recommendation, WeaknessPatch, remedies_for_application};
pub(crate) use shared::limits::{quota_warnings, thin_margins};
pub(crate) use shared::missing_requests::why_requests_cannot_size;
pub(crate) use shared::observer::{Observer, Phase};
pub(crate) use shared::remedies::{Remedy, assumed_requests, careful_settings};
pub(crate) use shared::without_launches::LossWithoutLaunches;
pub(crate) use shared::{AssumptionCheck, Baseline, Combination, Depth, FitCheck, Growth};
#[cfg(test)]
pub(crate) use shared::{fixes::Assessment, remedies::remedies_for};
pub use sim_study::years::Rate;
pub(crate) use size::{ChosenSize, DecidingWeakness, Sizing, SizingError, SizingOptions};
pub(crate) use sweep::Sweep;

use crate::RunOptions;
use crate::runs::PlannedRuns;
use sim_study::StudyError;

/// A study of several plans, defined by the runs that it needs and by how it computes its result.
pub(crate) trait StudyDefinition {
    /// Returns the runs that are known in advance. Only these runs can be split across shards. A study may need further
    /// runs that depend on earlier results, and [`StudyDefinition::answer`] executes those.
    fn work(&self, study: &RunOptions<'_>) -> PlannedRuns;

    /// Computes the study's result. It executes each required run that is not yet in the cache
    /// [`RunOptions::finished`]. The contents of the cache do not affect the result. `observer` is told of phases and
    /// early answers.
    ///
    /// # Errors
    /// Fails in the same cases as [`crate::study_model`].
    fn answer(&self, study: &RunOptions<'_>, observer: Observer<'_>) -> Result<StudyResult, StudyError>;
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
