//! The stratified estimator for means, ratios, conditional means and paired differences, with confidence intervals.
//!
//! Runs are grouped into strata by their `Case`. The probability of each case is known exactly, so only the variance
//! within each stratum contributes to the error (Cochran, Sampling Techniques, chapters 5 and 6; Satterthwaite 1946 for
//! the degrees of freedom).

use crate::student_t::critical_value;
use sim_kernel::CompactSort;

/// One run's contribution to the ratio estimate sum(`y`) / sum(`x`). For a plain mean, `y` is the value and `x` is 1.
/// Both are 0 for a run without a value.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Point {
    /// The index of the [`Case`](crate::Case) (stratum) that occurred in the run.
    pub case: usize,
    /// The run's contribution to the numerator.
    pub y: f64,
    /// The run's contribution to the denominator.
    pub x: f64,
}

/// An estimated mean or ratio, with its standard error.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Mean {
    /// The mean or ratio.
    pub value: f64,
    /// The standard error. It is 0 if, within each stratum, all runs have the same value.
    pub error: f64,
    /// The degrees of freedom of the standard error; 0 with a single run.
    pub freedom: u32,
    /// The skewness of the estimator's distribution. `Mean::interval` uses it to extend the confidence interval
    /// towards the long tail.
    pub skewness: f64,
}

impl Mean {
    /// Computes the estimate from `points`, where `weights` are the exact probabilities of the cases. Returns `None` if
    /// every `x` is 0.
    ///
    /// The variance of a case cannot be estimated from a single run. The rarest cases are therefore merged into one
    /// stratum until every stratum has at least two runs. Merging can only widen the confidence interval.
    pub fn of(points: &[Point], weights: &[f64]) -> Option<Mean> {
        let strata = Strata::new(points, weights);
        let denominator = strata.weighted_mean(points, |point| point.x);
        if denominator == 0.0 {
            return None;
        }
        let rates = points.iter().filter(|point| point.x != 0.0).map(|point| point.y / point.x);
        let (low, high) = rates.fold((f64::MAX, f64::MIN), |(low, high), rate| (low.min(rate), high.max(rate)));
        // Rounding errors could otherwise put the mean below the minimum or above the maximum.
        let value = (strata.weighted_mean(points, |point| point.y) / denominator).clamp(low, high);
        let degrees_of_freedom = if points.len() > 1 { 1 } else { 0 };
        let exact = Mean { value, error: 0.0, freedom: degrees_of_freedom, skewness: 0.0 };
        if points.len() < 2 || low == high || strata.has_zero_variance(points) {
            return Some(exact);
        }
        let uncertainty = strata.estimate_uncertainty(points, |point| (point.y - value * point.x) / denominator);
        Some(Mean { value, ..uncertainty })
    }

    /// Returns the half-width of the confidence interval at significance level `p`, or `None` with a single run.
    pub fn half_width(&self, p: f64) -> Option<f64> {
        match self.freedom {
            0 => None,
            _ if self.error == 0.0 => Some(0.0),
            degrees_of_freedom => Some(critical_value(p, degrees_of_freedom) * self.error),
        }
    }

    /// Returns the confidence interval at significance level `p`, corrected for skewness (Hall 1992), or `None` with a
    /// single run.
    pub(crate) fn interval(&self, p: f64) -> Option<[f64; 2]> {
        if self.error == 0.0 {
            return (self.freedom > 0).then_some([self.value; 2]);
        }
        let t = critical_value(p, self.freedom);
        Some([t, -t].map(|t| self.value - self.correct_for_skew(t) * self.error))
    }

    /// Corrects the t quantile `t` for skewness, by applying the inverse of Hall's transformation.
    fn correct_for_skew(&self, t: f64) -> f64 {
        let g = self.skewness;
        match g.abs() < 1e-6 {
            true => t,
            false => 3.0 / g * (libm::cbrt(1.0 + g * (t - g / 6.0)) - 1.0),
        }
    }
}

/// The grouping of runs into strata. Each `Case` is one stratum, except that the rarest cases are merged until every
/// stratum has at least two runs.
struct Strata {
    /// The stratum index of each case.
    stratum_of_case: Vec<usize>,
    /// The weight and number of runs of each stratum.
    weights_and_run_counts: Vec<(f64, f64)>,
}

impl Strata {
    fn new(points: &[Point], weights: &[f64]) -> Strata {
        let mut counts = vec![0_u32; weights.len()];
        points.iter().for_each(|point| counts[point.case] += 1);
        let mut rarest_first: Vec<usize> = (0..weights.len()).filter(|case| counts[*case] > 0).collect();
        rarest_first.compact_sort_by(|a, b| weights[*a].total_cmp(&weights[*b]).then(b.cmp(a)));
        let needs_more_merging = |pooled: usize| {
            let (pool, rest) = rarest_first.split_at(pooled);
            pool.iter().map(|case| counts[*case]).sum::<u32>() == 1 || rest.iter().any(|case| counts[*case] < 2)
        };
        let pooled = (0..rarest_first.len()).find(|pooled| !needs_more_merging(*pooled)).unwrap_or(rarest_first.len());
        let mut strata = Strata { stratum_of_case: vec![0; weights.len()], weights_and_run_counts: Vec::new() };
        for (rank, &case) in rarest_first.iter().enumerate() {
            if rank == 0 || rank >= pooled {
                strata.weights_and_run_counts.push((0.0, 0.0));
            }
            strata.stratum_of_case[case] = strata.weights_and_run_counts.len() - 1;
            let stratum = strata.weights_and_run_counts.last_mut().expect("the first case adds a stratum");
            *stratum = (stratum.0 + weights[case], stratum.1 + f64::from(counts[case]));
        }
        strata
    }

    /// Returns the mean of `statistic` in each stratum.
    fn stratum_means(&self, points: &[Point], statistic: impl Fn(&Point) -> f64) -> Vec<f64> {
        let mut sums = vec![0.0; self.weights_and_run_counts.len()];
        points.iter().for_each(|point| sums[self.stratum_of_case[point.case]] += statistic(point));
        sums.iter().zip(&self.weights_and_run_counts).map(|(sum, (_, runs))| sum / runs).collect()
    }

    /// Returns the weighted mean of `statistic` over all strata.
    fn weighted_mean(&self, points: &[Point], statistic: impl Fn(&Point) -> f64) -> f64 {
        self.stratum_means(points, statistic)
            .iter()
            .zip(&self.weights_and_run_counts)
            .map(|(mean, (weight, _))| weight * mean)
            .sum()
    }

    /// Returns whether the runs within each stratum are all equal. Compares the values directly, because a computed
    /// variance could be nonzero from rounding.
    fn has_zero_variance(&self, points: &[Point]) -> bool {
        let mut first: Vec<Option<(f64, f64)>> = vec![None; self.weights_and_run_counts.len()];
        points.iter().all(|point| {
            *first[self.stratum_of_case[point.case]].get_or_insert((point.y, point.x)) == (point.y, point.x)
        })
    }

    /// Returns the standard error, degrees of freedom and skewness of the weighted mean of `statistic`.
    fn estimate_uncertainty(&self, points: &[Point], statistic: impl Fn(&Point) -> f64) -> Mean {
        let means = self.stratum_means(points, &statistic);
        let mut moments = vec![(0.0, 0.0); self.weights_and_run_counts.len()];
        for point in points {
            let stratum = self.stratum_of_case[point.case];
            let deviation = statistic(point) - means[stratum];
            let square = deviation * deviation;
            moments[stratum] = (moments[stratum].0 + square, moments[stratum].1 + square * deviation);
        }
        let (mut variance, mut satterthwaite_sum, mut third_moment) = (0.0, 0.0, 0.0);
        for ((weight, runs), (squares, cubes)) in self.weights_and_run_counts.iter().zip(moments) {
            let part = weight * weight * squares / ((runs - 1.0) * runs);
            variance += part;
            satterthwaite_sum += part * part / (runs - 1.0);
            if *runs > 2.0 {
                third_moment += weight * weight * weight * cubes / ((runs - 1.0) * (runs - 2.0) * runs);
            }
        }
        let error = variance.sqrt();
        let freedom = (variance * variance / satterthwaite_sum).max(1.0) as u32;
        Mean { value: 0.0, error, freedom, skewness: third_moment / (error * error * error) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn points_from_case_values(cases: &[&[f64]]) -> Vec<Point> {
        let case_points =
            |(case, values): (usize, &&[f64])| values.iter().map(move |y| Point { case, y: *y, x: 1.0 }).collect();
        cases.iter().enumerate().flat_map(|each| -> Vec<Point> { case_points(each) }).collect()
    }

    fn is_near(found: f64, expected: f64) -> bool {
        (found - expected).abs() < 1e-6
    }

    #[test]
    fn standard_error_uses_only_within_case_variance() {
        let mean = Mean::of(&points_from_case_values(&[&[1.0, 2.0, 3.0, 4.0], &[10.0, 12.0]]), &[2.0 / 3.0, 1.0 / 3.0])
            .expect("values");
        assert!(is_near(mean.value, 5.333_333_333) && is_near(mean.error, 0.544_331) && mean.freedom == 3, "{mean:?}");
        assert!(is_near(mean.half_width(0.05).expect("six runs"), 1.732_304), "{mean:?}");
    }

    #[test]
    fn ratio_weights_runs_by_denominator() {
        let pairs = [(9.0, 10.0), (18.0, 20.0), (30.0, 30.0), (40.0, 50.0)];
        let ratio = Mean::of(&pairs.map(|(y, x)| Point { case: 0, y, x }), &[1.0]).expect("some x");
        assert!(is_near(ratio.value, 0.881_818) && is_near(ratio.error, 0.056_987) && ratio.freedom == 3, "{ratio:?}");
    }

    #[test]
    fn interval_is_wider_towards_long_tail() {
        let mean = Mean::of(&points_from_case_values(&[&[1.0, 2.0, 3.0, 4.0, 10.0]]), &[1.0]).expect("values");
        assert!(is_near(mean.error, 1.581_139) && mean.freedom == 4 && is_near(mean.skewness, 0.758_947), "{mean:?}");
        let [low, high] = mean.interval(0.05).expect("five runs");
        assert!(is_near(low, 1.224_763) && is_near(high, 16.897_466), "{low} {high}");
    }

    #[test]
    fn equal_runs_have_zero_error_and_single_run_has_no_interval() {
        let constant = Mean::of(&points_from_case_values(&[&[0.1; 7], &[0.7; 3]]), &[0.7, 0.3]).expect("values");
        assert_eq!((constant.error, constant.interval(0.05)), (0.0, Some([constant.value; 2])));
        let single = Mean::of(&points_from_case_values(&[&[0.1]]), &[0.5]).expect("a value");
        assert_eq!((single.value, single.half_width(0.05), single.interval(0.05)), (0.1, None, None));
        assert_eq!(Mean::of(&[Point { case: 0, y: 0.0, x: 0.0 }], &[1.0]), None);
    }

    #[test]
    fn rarest_cases_are_merged_until_each_stratum_has_two_runs() {
        let strata =
            Strata::new(&points_from_case_values(&[&[1.0, 2.0], &[3.0], &[4.0, 5.0], &[6.0]]), &[0.4, 0.3, 0.2, 0.1]);
        assert_eq!((strata.stratum_of_case, strata.weights_and_run_counts.len()), (vec![1, 0, 0, 0], 2));
        let strata = Strata::new(&points_from_case_values(&[&[1.0], &[3.0]]), &[0.6, 0.4]);
        assert_eq!(strata.stratum_of_case, [0, 0]);
        let strata = Strata::new(&points_from_case_values(&[&[1.0, 1.0], &[3.0, 2.0]]), &[0.6, 0.4]);
        assert_eq!(strata.stratum_of_case, [1, 0]);
    }
}
