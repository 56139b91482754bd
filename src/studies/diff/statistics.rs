//! Decides from paired runs whether a loss has grown. A loss is a metric oriented so that higher is worse.
//!
//! A regression must pass two tests: the increase must be statistically significant, and it must exceed the regression
//! threshold.
//!
//! The significance tests of a study share a total false positive rate of 5 %. This rate is divided among all
//! incidents, metrics and interim analyses (Bonferroni correction). So a harmless change fails in at most 1 study
//! of 20. The false positive rate of the threshold test is divided only among the interim analyses.
//!
//! # What a row of `diff` shows
//!
//! A row that differs shows the tested values. Other rows show an objective in the zone that is worst on average, as
//! `ekssim run` does.
//!
//! The cost can differ by chance, for example if an autoscaler needs one more node in a few placements. A saving or an
//! increase is stated only if its 99 % confidence interval excludes zero. Otherwise the change "has no clear effect on
//! the cost", and `cost.is_noise` is true in `result.json`. `--max-cost-increase` always applies to the mean.
//!
//! In the end, a metric is not inconclusive if its means differ by under a tenth of the threshold, or if the change
//! does not reach its service.

use sim_study::{Mean, Point};

/// The probability that a study reports a regression that does not exist.
pub(super) const FALSE_POSITIVE_RATE: f64 = 0.05;
/// Below this number of runs, a confidence interval is too wide to be useful. A regression then requires every run
/// after the change to be worse than every run before it.
pub(super) const MIN_RUNS_FOR_INTERVAL: usize = 6;

/// The losses of one metric before and after the change, as one pair per replication. Replications that lack either
/// value are omitted.
#[derive(Clone, Debug, Default)]
pub(super) struct PairedLosses(pub Vec<[f64; 2]>);

/// The allowed false positive rates of the two tests for a regression. One test checks that a metric's worsening is
/// statistically significant. The other checks that it exceeds the regression threshold.
#[derive(Clone, Copy, Debug)]
pub(super) struct FalsePositiveRates {
    pub significance_test: f64,
    pub threshold_test: f64,
}

impl PairedLosses {
    /// Returns the mean loss before the change and the mean loss after it. Both are zero if there are no runs.
    pub fn means(&self) -> [f64; 2] {
        [0, 1].map(|side| self.0.iter().map(|pair| pair[side]).sum::<f64>() / self.0.len().max(1) as f64)
    }

    /// Returns the mean loss after the change minus the mean loss before it.
    pub fn mean_increase(&self) -> f64 {
        let [before, after] = self.means();
        after - before
    }

    /// Returns the pairs with before and after swapped.
    pub fn swapped(&self) -> PairedLosses {
        PairedLosses(self.0.iter().map(|[before, after]| [*after, *before]).collect())
    }

    /// Returns the half-width of the confidence interval of [`Self::mean_increase`], at the confidence level `1 -
    /// error`. Returns `None` if there are fewer than two runs.
    ///
    /// The runs differ in the zones of the control plane's instances, but the estimate is not stratified by that
    /// placement. Few differences depend on it, and an unstratified estimate has more degrees of freedom. The interval
    /// is not corrected for skewness, because a harmless change produces symmetric differences.
    pub fn confidence_half_width(&self, error: f64) -> Option<f64> {
        self.mean_difference_estimate()?.half_width(error)
    }

    /// Returns the standard deviation of the per-replication differences (after minus before).
    pub fn difference_standard_deviation(&self) -> f64 {
        self.mean_difference_estimate().map_or(0.0, |mean| mean.error * (self.0.len() as f64).sqrt())
    }

    /// Returns whether the loss has grown by more than `margin`, with a false positive probability of at most `error`.
    ///
    /// It is enough to pass either a t-test or a sign test, so each is run with half of `error`. The sign test detects
    /// a change that makes nearly every run worse, even if a few outliers widen the t-test's confidence interval.
    pub fn increase_significantly_exceeds(&self, margin: f64, error: f64) -> bool {
        let growth = self.mean_increase();
        if self.0.is_empty() || growth <= margin {
            return false;
        }
        if self.0.len() < MIN_RUNS_FOR_INTERVAL {
            return self.0.iter().all(|[_, after]| self.0.iter().all(|[before, _]| after > before));
        }
        let above = self.differences().filter(|difference| *difference > margin).count();
        let below = self.differences().filter(|difference| *difference < margin).count();
        self.confidence_half_width(error).is_some_and(|half| growth - half > margin)
            || binomial_upper_tail(above, below) <= error / 2.0
    }

    /// Returns whether the mean loss may have grown by more than `margin`, according to a one-sided 95 % confidence
    /// bound.
    pub fn increase_may_exceed(&self, margin: f64) -> bool {
        let half_width = self
            .confidence_half_width(2.0 * FALSE_POSITIVE_RATE)
            .filter(|_| self.0.len() >= MIN_RUNS_FOR_INTERVAL)
            .unwrap_or(0.0);
        self.mean_increase() + half_width > margin
    }

    fn differences(&self) -> impl Iterator<Item = f64> {
        self.0.iter().map(|[before, after]| after - before)
    }

    fn mean_difference_estimate(&self) -> Option<Mean> {
        Mean::of(&self.differences().map(|y| Point { case: 0, y, x: 1.0 }).collect::<Vec<_>>(), &[1.0])
    }
}

/// Returns the probability of at least `heads` heads in `heads + tails` tosses of a fair coin.
fn binomial_upper_tail(heads: usize, tails: usize) -> f64 {
    let tosses = (heads + tails) as f64;
    let ln_term = |count: f64| {
        let ln_ways = libm::lgamma(tosses + 1.0) - libm::lgamma(count + 1.0) - libm::lgamma(tosses - count + 1.0);
        ln_ways - tosses * std::f64::consts::LN_2
    };
    (heads..=heads + tails).map(|count| libm::exp(ln_term(count as f64))).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pairs_with_zero_before(after: impl IntoIterator<Item = f64>) -> PairedLosses {
        PairedLosses(after.into_iter().map(|after| [0.0, after]).collect())
    }

    #[test]
    fn sign_test_p_value_matches_the_binomial_tail() {
        for (heads, tails, expected) in [(0, 0, 1.0), (10, 0, 1.0 / 1024.0), (8, 2, 56.0 / 1024.0), (0, 7, 1.0)] {
            assert!((binomial_upper_tail(heads, tails) - expected).abs() < 1e-12, "{heads} and {tails}");
        }
    }

    #[test]
    fn one_very_bad_run_neither_hides_nor_proves_a_regression() {
        let all_worse = pairs_with_zero_before([20.0; 17].into_iter().chain([50_000.0]));
        assert!(
            all_worse.confidence_half_width(0.05).unwrap() > all_worse.mean_increase()
                && all_worse.increase_significantly_exceeds(10.0, 1e-4)
        );
        let one_worse = pairs_with_zero_before([0.0; 17].into_iter().chain([50_000.0]));
        assert!(!one_worse.increase_significantly_exceeds(0.0, 0.05) && one_worse.increase_may_exceed(10.0));
    }

    #[test]
    fn small_sample_regresses_only_if_every_run_is_worse() {
        assert!(PairedLosses(vec![[1.0, 9.0], [2.0, 30.0]]).increase_significantly_exceeds(1.0, 1e-6));
        assert!(!PairedLosses(vec![[1.0, 9.0], [10.0, 30.0]]).increase_significantly_exceeds(1.0, 0.5));
    }
}
