//! The rules that every study shares: the order of verdicts, the result of a single run, and how many runs may fail.
//! The statistical test of a limit is in `limit`.

use crate::findings::{Estimate, RunRow};
use crate::objective::Objective;
use crate::verdict::VerdictStatus;

/// The verdicts from worst to best.
pub(crate) const VERDICTS_WORST_FIRST: [VerdictStatus; 4] =
    [VerdictStatus::Missed, VerdictStatus::Unknown, VerdictStatus::Open, VerdictStatus::Met];

/// The fraction of runs that may fail. A limit or a cluster size must hold in 9 runs of 10.
pub const FAILING_FRACTION_MAX: f64 = 0.1;

/// Returns the worst of several verdicts, or `None` if there are none.
pub fn worst_verdict(verdicts: impl IntoIterator<Item = VerdictStatus>) -> Option<VerdictStatus> {
    verdicts.into_iter().min_by_key(|verdict| VERDICTS_WORST_FIRST.iter().position(|ranked| ranked == verdict))
}

/// Returns whether a failure that occurs in this fraction of the runs is more frequent than 1 in 10.
pub fn is_frequent(failing_fraction: f64) -> bool {
    // The fraction can be a product of estimates, whose rounding must not turn 1 in 10 into more.
    failing_fraction > FAILING_FRACTION_MAX + f64::EPSILON
}

/// Returns whether the end of a run may hide a miss. A value that the end cut off is a lower bound, so it can show that
/// a minimum is reached, but not that a maximum is kept.
pub fn may_hide_miss(objective: &Objective, is_unfinished: bool) -> bool {
    is_unfinished && objective.is_upper()
}

/// How a value compares with the target of an objective.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunStatus {
    /// The value meets the target.
    Passes,
    /// The value misses the target.
    Fails,
    /// The value was still within an upper bound when the run ended, and could have grown further.
    Unfinished,
}

impl RunStatus {
    /// Judges a value. `is_unfinished` tells whether the end of the run cut it off.
    pub fn of(objective: &Objective, value: f64, is_unfinished: bool) -> RunStatus {
        match objective.keeps(value) {
            false => RunStatus::Fails,
            true if may_hide_miss(objective, is_unfinished) => RunStatus::Unfinished,
            true => RunStatus::Passes,
        }
    }

    /// Judges the metric at index `column` in one run. Returns `None` if the run has no value.
    pub fn of_run(objective: &Objective, run: &RunRow, column: usize) -> Option<RunStatus> {
        let value = run.values.get(column).copied()??;
        Some(RunStatus::of(objective, value, run.unfinished.contains(&(column as u32))))
    }

    /// Judges a mean, which is unfinished if any of its runs is. Returns `None` if there is no mean.
    pub fn of_mean(objective: &Objective, estimate: &Estimate) -> Option<RunStatus> {
        Some(RunStatus::of(objective, estimate.mean?, estimate.unfinished > 0))
    }

    /// Returns whether the value counts as a miss. An unfinished value does, because it cannot be shown to pass.
    pub fn is_miss(self) -> bool {
        self != RunStatus::Passes
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Bound;
    use VerdictStatus::{Met, Missed, Open, Unknown};

    fn status(bound: Bound, value: f64, is_unfinished: bool) -> RunStatus {
        let (measure, text) = (String::new(), String::new());
        let objective = Objective { measure, bound, threshold: 60.0, text, share_of_runs: None, variant: None };
        RunStatus::of(&objective, value, is_unfinished)
    }

    #[test]
    fn worst_verdict_ranks_missed_before_unknown_before_open() {
        assert_eq!(worst_verdict([]), None);
        assert_eq!(worst_verdict([Met, Open]), Some(Open));
        assert_eq!(worst_verdict([Open, Unknown, Met]), Some(Unknown));
        assert_eq!(worst_verdict([Unknown, Missed]), Some(Missed));
    }

    #[test]
    fn unfinished_value_passes_only_a_lower_bound() {
        assert_eq!(status(Bound::AtMost, 30.0, false), RunStatus::Passes);
        assert_eq!(status(Bound::AtMost, 30.0, true), RunStatus::Unfinished);
        assert_eq!(status(Bound::AtMost, 90.0, true), RunStatus::Fails);
        assert_eq!(status(Bound::AtLeast, 90.0, true), RunStatus::Passes);
    }

    #[test]
    fn one_failure_in_ten_is_not_frequent() {
        assert_eq!([1.0 / 10.0, 0.3 * (1.0 / 3.0), 2.0 / 18.0].map(is_frequent), [false, false, true]);
    }
}
