//! Paired comparison of two plans with common random numbers: the difference and its confidence interval.

use crate::findings::{Estimate, Findings, RunRow};
use crate::sample::Sample;
use crate::stratified::{Mean, Point};

/// How the measures of `other` differ from those of `base`: for each measure of `base`, in its order, an estimate of
/// other minus base over the replications in which both gave a value.
///
/// Replication k of both must have run with the same seed and number, so that what is random in both is drawn alike:
/// then the interval of the difference is far narrower than those of the two means (common random numbers).
pub fn paired(base: &Findings, other: &Findings) -> Vec<Estimate> {
    paired_among(base, other, 1)
}

/// The same where `questions` differences are looked at together: their intervals share the 5 %, so that all of them hold in
/// 95 of 100 studies.
pub fn paired_among(base: &Findings, other: &Findings, questions: u32) -> Vec<Estimate> {
    let pairs = Pairs::new(base, other);
    let columns = base.total.iter().enumerate();
    columns.map(|(column, measure)| pairs.difference(column, measure, 0.05 / f64::from(questions.max(1)))).collect()
}

/// The replications that both have, and the cases by which they are stratified.
struct Pairs<'a> {
    rows: Vec<(&'a RunRow, &'a RunRow)>,
    base: &'a Findings,
    other: &'a Findings,
    /// Probabilities of the cases; a single one where the two have drawn different cases in some replication.
    weights: Vec<f64>,
}

impl<'a> Pairs<'a> {
    fn new(base: &'a Findings, other: &'a Findings) -> Pairs<'a> {
        let rows: Vec<_> = base.runs.iter().zip(&other.runs).filter(|(a, b)| a.replication == b.replication).collect();
        let label = |findings: &'a Findings, row: &RunRow| findings.cases.get(row.case).map(|case| &case.case.label);
        let is_one_mixture = rows.iter().all(|(a, b)| label(base, a).is_some() && label(base, a) == label(other, b));
        let weights =
            if is_one_mixture { base.cases.iter().map(|case| case.case.probability).collect() } else { vec![1.0] };
        Pairs { rows, base, other, weights }
    }

    /// Where one of the two runs was not over the difference is a bound, and where neither was there is none.
    fn difference(&self, column: usize, measure: &Estimate, error: f64) -> Estimate {
        let theirs = self.other.total.iter().position(|estimate| estimate.name == measure.name);
        // Both sides take their better estimator, or neither does: only then do their errors cancel.
        let better = theirs.map(|theirs| (self.base.column_for_mean(column), self.other.column_for_mean(theirs)));
        let (column, theirs) = match better {
            Some((own, other)) if own != column && Some(other) != theirs => (own, Some(other)),
            _ => (column, theirs),
        };
        let waits = |row: &RunRow, column: usize| row.unfinished.contains(&(column as u32));
        let (mut points, mut sample) = (Vec::with_capacity(self.rows.len()), Sample::default());
        for (base, other) in &self.rows {
            let value = theirs.and_then(|theirs| {
                let unfinished = [waits(base, column), waits(other, theirs)];
                let value = other.values[theirs]? - base.values[column]?;
                (unfinished != [true; 2]).then_some((value, unfinished != [false; 2]))
            });
            if let Some((value, is_bound)) = value {
                sample.add(value);
                if is_bound {
                    sample.was_unfinished();
                }
            }
            let case = if self.weights.len() == 1 { 0 } else { base.case };
            let x = f64::from(u8::from(value.is_some()));
            points.push(Point { case, y: value.map_or(0.0, |(value, _)| value), x });
        }
        let mut difference =
            Estimate { n: sample.n(), range: sample.range(), unfinished: sample.unfinished(), ..measure.clone() };
        difference.is(Mean::of(&points, &self.weights), error);
        difference
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Better, Unit};

    fn findings(name: &str, values: &[Option<f64>]) -> Findings {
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
    fn what_both_runs_share_drops_out_of_the_difference() {
        let base = findings("latency", &[Some(10.0), Some(90.0), None, Some(50.0)]);
        let other = findings("latency", &[Some(12.0), Some(92.0), Some(1.0), Some(52.0)]);
        let difference = &paired(&base, &other)[0];
        assert_eq!((difference.n, difference.mean, difference.half_width), (3, Some(2.0), Some(0.0)));
    }

    #[test]
    fn a_measure_that_the_other_lacks_has_no_difference() {
        let difference = &paired(&findings("latency", &[Some(1.0)]), &findings("cost", &[Some(2.0)]))[0];
        assert_eq!((difference.n, difference.mean), (0, None));
    }

    #[test]
    fn means_and_differences_come_from_the_better_estimator_where_both_sides_have_one() {
        let with_estimator = |own: [f64; 2], expected: [f64; 2]| {
            let mut both = findings("share", &own.map(Some).repeat(3));
            both.total[0].unit = Unit::Share;
            both.total.push(Estimate { name: "share.expected".to_owned(), ..both.total[0].clone() });
            both.runs.iter_mut().zip(expected.repeat(3)).for_each(|(run, value)| run.values.push(Some(value)));
            both
        };
        let (base, other) = (with_estimator([1.0, 0.0], [0.5, 0.25]), with_estimator([1.0, 1.0], [0.75, 0.5]));
        assert_eq!((base.column_for_mean(0), base.column_for_mean(1)), (1, 1));
        assert_eq!(paired(&base, &other)[0].mean, Some(0.25));
        assert_eq!(paired(&base, &findings("share", &[Some(1.0); 6]))[0].mean, Some(0.5));
        assert_eq!(Findings { replications: 5, ..base }.column_for_mean(0), 0);
    }
}
