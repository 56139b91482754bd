//! Studies of several plans: which is the cheapest that will do, what becomes of a cluster as one thing changes. Each takes
//! plans and gives an [`Answer`], which every format tells.

mod advice;
mod availability;
mod benchmark;
mod calibrate;
mod combination;
mod diff;
mod fit;
mod growth;
mod runner;
mod sensitivity;
mod size;
mod source;
mod sweep;
mod with_objects;

pub use crate::compat::{advice, follow_up, incidents, remedies};
pub use advice::{
    Advice, Advisor, Assessment, Recommendation, Remedy, advice_of, follow_up_report, remedies_for, runs_of_advice,
};
pub use availability::{Availability, INCIDENTS, Incident, incidents_with_objects};
pub use benchmark::Benchmark;
pub use calibrate::Calibration;
pub use combination::Combination;
pub use diff::{CostLimit, Diff, DiffScenarios, Limits};
pub use fit::FitCheck;
pub use growth::{Growth, GrowthError};
pub use reports::Answer;
pub(crate) use runner::Runner;
pub use sensitivity::{AssumptionCheck, Baseline, Depth};
pub use size::{Candidate, Size, Sizing, SizingError, SizingOptions};
pub use source::Source;
pub use sweep::Sweep;

use crate::{Study, Work};
use sim_study::StudyError;

/// A study of several plans.
pub trait Inquiry {
    /// The runs that shards can carry out ahead. What depends on their results is left to [`Inquiry::answer`].
    fn work(&self, study: &Study<'_>) -> Work;

    /// Runs what [`Study::finished`] does not hold yet, and answers. The answer does not depend on what it holds.
    ///
    /// # Errors
    /// As [`crate::study`].
    fn answer(&self, study: &Study<'_>) -> Result<Answer, StudyError>;
}

/// The T family: `t3.large`, but not `trn1.2xlarge`.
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
