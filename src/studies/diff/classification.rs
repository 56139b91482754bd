//! Classifies how one metric differs before and after the change.

use super::metric::Metric;
use super::statistics::{FalsePositiveRates, PairedLosses};
use sim_study::VerdictStatus;

/// The classification of a metric's difference before and after the change. The variants are ordered most important
/// first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum MetricFinding {
    /// A regression.
    Worse,
    /// A possible regression.
    Inconclusive,
    /// A regression that the user accepts by name.
    Accepted,
    /// A small regression whose cause also brings a much larger gain.
    TradeOff,
    /// The metric is worse while a routine operation, such as a rolling update, applies the change. This is reported,
    /// but is not a regression, because every service stays within its limit.
    DisruptedDuringUpdate,
    /// The metric is worse by a statistically significant amount, but by less than the regression threshold.
    SlightlyWorse,
    Better,
    Same,
}

/// The status of a metric's objective, either before or after the change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ObjectiveStatus {
    /// The objective is met, or there is none.
    Met,
    /// The mean meets the objective, but the confidence interval is too wide for a verdict.
    ProbablyMet,
    ProbablyMissed,
    Missed,
}

impl ObjectiveStatus {
    pub fn of(metric: &Metric, mean_loss: Option<f64>, verdict: Option<VerdictStatus>) -> ObjectiveStatus {
        let is_beyond = mean_loss.zip(metric.allowed_loss()).is_some_and(|(loss, allowed)| loss > allowed);
        match verdict {
            Some(VerdictStatus::Missed) => ObjectiveStatus::Missed,
            Some(VerdictStatus::Open) if is_beyond => ObjectiveStatus::ProbablyMissed,
            Some(VerdictStatus::Open) => ObjectiveStatus::ProbablyMet,
            _ => ObjectiveStatus::Met,
        }
    }
}

impl MetricFinding {
    /// Classifies the difference in a metric. `statuses` has the status of the metric's objective before and after the
    /// change.
    pub fn classify(
        metric: &Metric,
        pairs: &PairedLosses,
        statuses: [ObjectiveStatus; 2],
        threshold: f64,
        errors: FalsePositiveRates,
    ) -> MetricFinding {
        let [before, after] = pairs.means();
        let is_significant = |pairs: &PairedLosses| pairs.increase_significantly_exceeds(0.0, errors.significance_test);
        let margin = |earlier: f64| threshold * metric.reference_loss(earlier);
        let loses_objective =
            statuses[0] <= ObjectiveStatus::ProbablyMet && statuses[1] >= ObjectiveStatus::ProbablyMissed;
        let is_lost = loses_objective && statuses[1] == ObjectiveStatus::Missed;
        if is_significant(pairs)
            && (is_lost || pairs.increase_significantly_exceeds(margin(before), errors.threshold_test))
        {
            return MetricFinding::Worse;
        }
        // A metric with an objective is inconclusive unless its confidence interval rules out a worsening beyond the
        // threshold. That rule is too strict for metrics without an objective: there can be hundreds, so one would
        // always be inconclusive by chance. Such a metric is inconclusive only if its mean worsens by more than the
        // threshold.
        let is_doubtful = match metric.objective {
            Some(_) => loses_objective || pairs.increase_may_exceed(margin(before)),
            None => pairs.mean_increase() > margin(before),
        };
        let reversed = pairs.swapped();
        let gains_objective = statuses == [ObjectiveStatus::Missed, ObjectiveStatus::Met];
        if is_doubtful {
            MetricFinding::Inconclusive
        } else if metric.objective.is_some()
            && pairs.mean_increase() > metric.min_reference_loss / 2.0
            && is_significant(pairs)
        {
            MetricFinding::SlightlyWorse
        } else if is_significant(&reversed)
            && (gains_objective || reversed.increase_significantly_exceeds(margin(after), errors.threshold_test))
        {
            MetricFinding::Better
        } else {
            MetricFinding::Same
        }
    }

    /// Returns the text for the `result` column.
    pub fn label(self) -> &'static str {
        match self {
            MetricFinding::Worse => "worse",
            MetricFinding::Inconclusive => "inconclusive",
            MetricFinding::Accepted => "accepted",
            MetricFinding::TradeOff => "trade-off",
            MetricFinding::DisruptedDuringUpdate => "disrupted",
            MetricFinding::SlightlyWorse => "slightly worse",
            MetricFinding::Better => "better",
            MetricFinding::Same => "no regression",
        }
    }

    /// Converts the finding to a verdict: missed for a regression, inconclusive for a possible regression, and met
    /// otherwise.
    pub fn to_verdict(self) -> VerdictStatus {
        match self {
            MetricFinding::Worse => VerdictStatus::Missed,
            MetricFinding::Inconclusive => VerdictStatus::Open,
            MetricFinding::Accepted
            | MetricFinding::TradeOff
            | MetricFinding::DisruptedDuringUpdate
            | MetricFinding::SlightlyWorse
            | MetricFinding::Better
            | MetricFinding::Same => VerdictStatus::Met,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::metric::tests::metric_with_objective;
    use super::super::statistics::FALSE_POSITIVE_RATE;
    use super::*;
    use sim_kernel::RunKey;
    use sim_study::{Bound, Unit};

    /// Classifies a change in recovery time from `before` to `after` seconds, with an objective of at most 600 s. There
    /// are 18 runs, and the values after the change vary by up to `noise` seconds.
    fn classify_recovery_times(before: f64, after: f64, noise: f64) -> MetricFinding {
        let metric = metric_with_objective("workload.recovery", Bound::AtMost, 600.0, Unit::Seconds);
        let pairs = PairedLosses((0..18).map(|run| [before, after + noise * f64::from(run % 3 - 1)]).collect());
        let statuses =
            [before, after].map(|mean| if mean <= 600.0 { ObjectiveStatus::Met } else { ObjectiveStatus::Missed });
        MetricFinding::classify(
            &metric,
            &pairs,
            statuses,
            0.5,
            FalsePositiveRates { significance_test: 1e-3, threshold_test: 0.02 },
        )
    }

    #[test]
    fn already_missed_objective_is_a_regression_only_if_it_becomes_much_worse() {
        assert_eq!(classify_recovery_times(900.0, 900.0, 10.0), MetricFinding::Same);
        assert_eq!(classify_recovery_times(900.0, 1100.0, 10.0), MetricFinding::SlightlyWorse);
        assert_eq!(classify_recovery_times(900.0, 1800.0, 10.0), MetricFinding::Worse);
    }

    #[test]
    fn newly_missed_objective_is_a_regression_if_the_difference_is_significant() {
        assert_eq!(classify_recovery_times(590.0, 610.0, 1.0), MetricFinding::Worse);
        assert_eq!(classify_recovery_times(590.0, 610.0, 100.0), MetricFinding::Inconclusive);
        assert_eq!(classify_recovery_times(610.0, 590.0, 1.0), MetricFinding::Better);
    }

    #[test]
    fn growth_from_zero_is_a_regression_only_above_a_minimum_size() {
        assert_eq!(classify_recovery_times(0.0, 20.0, 1.0), MetricFinding::Same);
        assert_eq!(classify_recovery_times(0.0, 100.0, 1.0), MetricFinding::Worse);
    }

    /// Simulates a harmless change: both before and after it, a run has 5 s of downtime, or 360 s with probability 1/6.
    /// Such a skewed distribution is the worst case for the t-test.
    #[test]
    fn false_positive_rate_holds_across_incidents_and_interim_analyses() {
        const PURPOSE: sim_kernel::StreamId = sim_kernel::StreamId::new("test/harmless-change");
        let metric = metric_with_objective("workload.downtime", Bound::AtMost, 60.0, Unit::Seconds);
        let (incidents, analyses) = (8, [18, 36, 72]);
        let errors = FalsePositiveRates {
            significance_test: FALSE_POSITIVE_RATE / (incidents * analyses.len()) as f64,
            threshold_test: FALSE_POSITIVE_RATE / analyses.len() as f64,
        };
        let is_worse = |seed: u64, incident: usize, runs: u32| {
            let loss =
                |run, side| match RunKey::new(seed, run).draw(PURPOSE, incident as u64, side).uniform() < 1.0 / 6.0 {
                    true => 360.0,
                    false => 5.0,
                };
            let pairs = PairedLosses((0..runs).map(|run| [loss(run, 0), loss(run, 1)]).collect());
            MetricFinding::classify(&metric, &pairs, [ObjectiveStatus::Met, ObjectiveStatus::Missed], 0.0, errors)
                == MetricFinding::Worse
        };
        let fails =
            |seed: &u64| (0..incidents).any(|incident| analyses.iter().any(|runs| is_worse(*seed, incident, *runs)));
        let failures = (0..400).filter(fails).count();
        assert!(failures <= 20, "{failures} of 400");
    }

    #[test]
    fn noise_that_could_hide_a_regression_is_inconclusive() {
        assert_eq!(classify_recovery_times(100.0, 120.0, 400.0), MetricFinding::Inconclusive);
    }
}
