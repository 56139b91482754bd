//! The running mean and variance of a set of values. Welford's algorithm keeps the variance accurate even when it is
//! small relative to the mean.

use serde::{Deserialize, Serialize};

/// The count, mean, variance, minimum and maximum of a sample.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Summary {
    count: u64,
    mean: f64,
    /// The sum of squared deviations from the mean.
    squares: f64,
    min: f64,
    max: f64,
}

impl Summary {
    /// Records one value.
    #[inline]
    pub fn record(&mut self, value: f64) {
        self.merge(&Self { count: 1, mean: value, squares: 0.0, min: value, max: value });
    }

    /// Merges another summary into this one, using the formula of Chan, Golub and LeVeque.
    #[inline]
    pub(crate) fn merge(&mut self, other: &Self) {
        if other.count == 0 {
            return;
        }
        if self.count == 0 {
            *self = *other;
            return;
        }
        let count = self.count + other.count;
        let delta = other.mean - self.mean;
        let weight = other.count as f64 / count as f64;
        self.squares += other.squares + delta * delta * self.count as f64 * weight;
        self.mean += delta * weight;
        self.count = count;
        self.min = self.min.min(other.min);
        self.max = self.max.max(other.max);
    }

    /// Returns the number of values.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.count
    }

    /// Returns the mean, or `None` if there are no values.
    #[must_use]
    pub fn mean(&self) -> Option<f64> {
        (self.count > 0).then_some(self.mean)
    }

    /// Returns the unbiased variance, or `None` with fewer than two values.
    #[must_use]
    pub(crate) fn variance(&self) -> Option<f64> {
        (self.count > 1).then(|| self.squares / (self.count - 1) as f64)
    }

    /// Returns the standard error of the mean, assuming independent values, or `None` with fewer than two values.
    #[must_use]
    pub fn standard_error(&self) -> Option<f64> {
        self.variance().map(|variance| (variance / self.count as f64).sqrt())
    }

    /// Returns the minimum.
    #[must_use]
    #[cfg(test)]
    pub(crate) fn min(&self) -> Option<f64> {
        (self.count > 0).then_some(self.min)
    }

    /// Returns the maximum.
    #[must_use]
    #[cfg(test)]
    pub(crate) fn max(&self) -> Option<f64> {
        (self.count > 0).then_some(self.max)
    }
}

impl FromIterator<f64> for Summary {
    fn from_iter<I: IntoIterator<Item = f64>>(values: I) -> Self {
        let mut summary = Self::default();
        for value in values {
            summary.record(value);
        }
        summary
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn moments_match_worked_example() {
        let summary: Summary = [2.0, 4.0, 4.0, 4.0, 5.0, 5.0, 7.0, 9.0].into_iter().collect();
        assert_eq!(summary.mean(), Some(5.0));
        assert!((summary.variance().expect("eight values") - 32.0 / 7.0).abs() < 1e-14);
        assert_eq!((summary.min(), summary.max()), (Some(2.0), Some(9.0)));
    }

    #[test]
    fn small_variance_around_large_mean_is_accurate() {
        let summary: Summary = (0..1_000).map(|i| 1e9 + f64::from(i % 2)).collect();
        assert!((summary.variance().expect("a thousand values") - 250.0 / 999.0).abs() < 1e-6);
    }

    #[test]
    fn merged_summaries_match_summary_of_all_values() {
        let mut left: Summary = (0..10).map(f64::from).collect();
        left.merge(&(10..30).map(f64::from).collect());
        left.merge(&Summary::default());
        let whole: Summary = (0..30).map(f64::from).collect();
        assert_eq!(left.count(), 30);
        assert!((left.mean().expect("values") - whole.mean().expect("values")).abs() < 1e-12);
        assert!((left.variance().expect("values") - whole.variance().expect("values")).abs() < 1e-12);
    }

    #[test]
    fn empty_summary_has_no_moments() {
        let empty = Summary::default();
        assert_eq!((empty.mean(), empty.variance(), empty.min()), (None, None, None));
    }
}
