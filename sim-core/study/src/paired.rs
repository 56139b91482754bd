//! Paired comparison of two simulation inputs that were run with the same random numbers. Estimates the difference in
//! each metric, with a confidence interval.

use crate::findings::{Estimate, Findings, RunRow};
use crate::running_stats::RunningStats;
use crate::stratified_mean::{Mean, Point};

/// Estimates `other` minus `base` for each metric of `base`, over the replications in which both have a value.
///
/// `base` and `other` must have been run with the same seed and replication numbers. Their random noise then largely
/// cancels, so the confidence interval of the difference is far narrower than the intervals of the two means.
pub fn paired(base: &Findings, other: &Findings) -> Vec<Estimate> {
    paired_among(base, other, 1)
}

/// Estimates differences like [`paired`], but widens the confidence intervals by a Bonferroni correction. With 95 %
/// confidence, all `comparisons` intervals then contain their true values.
pub fn paired_among(base: &Findings, other: &Findings, comparisons: u32) -> Vec<Estimate> {
    let pairs = RunPairs::new(base, other);
    let columns = base.total.iter().enumerate();
    columns
        .map(|(column, metric)| pairs.estimate_difference(column, metric, 0.05 / f64::from(comparisons.max(1))))
        .collect()
}

/// The runs of `base` and `other`, paired by replication number.
struct RunPairs<'a> {
    pairs: Vec<(&'a RunRow, &'a RunRow)>,
    base: &'a Findings,
    other: &'a Findings,
    /// The probability of each `Case`, by which the pairs of runs are weighted. If the two runs of any pair have
    /// different cases, this is `[1.0]` and all pairs have equal weight.
    case_weights: Vec<f64>,
}

impl<'a> RunPairs<'a> {
    fn new(base: &'a Findings, other: &'a Findings) -> RunPairs<'a> {
        let others = sim_kernel::SortedMap::from_iter(other.runs.iter().map(|run| (run.replication, run)));
        let rows = Vec::from_iter(base.runs.iter().filter_map(|run| Some((run, *others.get(&run.replication)?))));
        let label = |findings: &'a Findings, row: &RunRow| findings.cases.get(row.case).map(|case| &case.case.label);
        let have_same_cases = rows.iter().all(|(a, b)| label(base, a).is_some() && label(base, a) == label(other, b));
        let weights =
            if have_same_cases { base.cases.iter().map(|case| case.case.probability).collect() } else { vec![1.0] };
        RunPairs { pairs: rows, base, other, case_weights: weights }
    }

    /// Estimates the difference in one metric. A duration that was still ongoing at the end of its run is *censored*:
    /// only a lower bound of it is known. If one value of a pair is censored, the pair's difference also counts as
    /// censored. If both values are censored, the pair is skipped.
    fn estimate_difference(&self, column: usize, metric: &Estimate, alpha: f64) -> Estimate {
        let other_column = self.other.total.iter().position(|estimate| estimate.name == metric.name);
        // Uses the low-variance `.expected` version of the metric only if both `base` and `other` have it. Random noise
        // cancels only if both use the same version.
        let mean_columns = other_column
            .map(|other_column| (self.base.column_for_mean(column), self.other.column_for_mean(other_column)));
        let (column, other_column) = match mean_columns {
            Some((base_column, other)) if base_column != column && Some(other) != other_column => {
                (base_column, Some(other))
            }
            _ => (column, other_column),
        };
        let is_censored = |row: &RunRow, column: usize| row.unfinished.contains(&(column as u32));
        let (mut points, mut sample) = (Vec::with_capacity(self.pairs.len()), RunningStats::default());
        for (base, other) in &self.pairs {
            let value = other_column.and_then(|other_column| {
                let censored = [is_censored(base, column), is_censored(other, other_column)];
                let value = other.values[other_column]? - base.values[column]?;
                (censored != [true; 2]).then_some((value, censored != [false; 2]))
            });
            if let Some((value, is_one_censored)) = value {
                sample.add(value);
                if is_one_censored {
                    sample.mark_last_value_censored();
                }
            }
            let case = if self.case_weights.len() == 1 { 0 } else { base.case };
            let x = f64::from(u8::from(value.is_some()));
            points.push(Point { case, y: value.map_or(0.0, |(value, _)| value), x });
        }
        let mut difference =
            Estimate { n: sample.n(), range: sample.range(), unfinished: sample.censored_count(), ..metric.clone() };
        difference.set_mean(Mean::of(&points, &self.case_weights), alpha);
        match other_column.filter(|_| crate::is_pooled(&metric.name)) {
            Some(other) => crate::pooling::difference(metric, &self.other.total[other], difference),
            None => difference,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Better, Unit};

    fn findings_with_values(name: &str, values: &[Option<f64>]) -> Findings {
        let estimate = Estimate {
            name: name.to_owned(),
            unit: Unit::Seconds,
            better: Better::Down,
            definition: String::new(),
            n: 0,
            mean: None,
            half_width: None,
            range: None,
            unfinished: 0,
        };
        let row = |(replication, value): (u32, &Option<f64>)| RunRow {
            replication,
            case: 0,
            values: vec![*value],
            unfinished: vec![],
        };
        Findings {
            replications: values.len() as u32,
            total: vec![estimate],
            cases: Vec::new(),
            bands: Vec::new(),
            runs: (0..).zip(values).map(row).collect(),
            decisions: Vec::new(),
        }
    }

    #[test]
    fn common_noise_cancels_in_difference() {
        let base = findings_with_values("latency", &[Some(10.0), Some(90.0), None, Some(50.0)]);
        let other = findings_with_values("latency", &[Some(12.0), Some(92.0), Some(1.0), Some(52.0)]);
        let difference = &paired(&base, &other)[0];
        assert_eq!((difference.n, difference.mean, difference.half_width), (3, Some(2.0), Some(0.0)));
    }

    #[test]
    fn metric_missing_on_one_side_has_no_difference() {
        let difference =
            &paired(&findings_with_values("latency", &[Some(1.0)]), &findings_with_values("cost", &[Some(2.0)]))[0];
        assert_eq!((difference.n, difference.mean), (0, None));
    }

    #[test]
    fn low_variance_estimator_is_used_only_if_both_sides_have_it() {
        let with_estimator = |observed: [f64; 2], expected: [f64; 2]| {
            let mut both = findings_with_values("share", &observed.map(Some).repeat(3));
            both.total[0].unit = Unit::Share;
            both.total.push(Estimate { name: "share.expected".to_owned(), ..both.total[0].clone() });
            both.runs.iter_mut().zip(expected.repeat(3)).for_each(|(run, value)| run.values.push(Some(value)));
            both
        };
        let (base, other) = (with_estimator([1.0, 0.0], [0.5, 0.25]), with_estimator([1.0, 1.0], [0.75, 0.5]));
        assert_eq!((base.column_for_mean(0), base.column_for_mean(1)), (1, 1));
        assert_eq!(paired(&base, &other)[0].mean, Some(0.25));
        assert_eq!(paired(&base, &findings_with_values("share", &[Some(1.0); 6]))[0].mean, Some(0.5));
        assert_eq!(Findings { replications: 5, ..base }.column_for_mean(0), 0);
    }
}
