//! Items that this crate exposes only for the `ekssim` crate. This module is not part of the public API, and may change
//! in any release.

pub use crate::audit::{AuditData, AuditFinding, AuditedIncident, AuditedService, Harm, OutageWithinLimit, Weakness};
pub use crate::drill_timeline::{Agreement, ComparedMilestone, MedianAndRange};
pub use crate::html::replay_to_store;
pub use crate::study_result::label::Label;
pub use crate::terminal::short_summary::brief_without_footer;
pub use crate::verdict::limits::{decide, is_judged_by_placement, judged_metric, reported_metric};

use crate::{Difference, Judgement};
use sim_study::Estimate;

/// Formats the value on which an objective's verdict is based. Unlike [`Judgement::figure`], it omits the confidence
/// interval.
pub fn format_verdict_value(judgement: &Judgement) -> String {
    judgement.value_and_interval().0
}

/// Converts the estimate of a paired difference to a table cell's difference.
pub fn difference_of(estimate: &Estimate) -> Option<Difference> {
    Difference::of(estimate)
}
