//! The figures of a benchmark with the value of each replication, and the rule by which two of them differ.
//! `result.json` stores them, so that `compare` can pair the runs of two benchmarks.

use super::numbers::{format_with_half_width, format_with_range, show};
use super::{Cell, Row, StudyResult};
use serde::{Deserialize, Serialize};
use sim_study::{Mean, Point, Unit};

const JSON_KEY: &str = "scorecard";
/// A difference matters from this fraction of the larger value, and from the amounts below. The values are assumed.
const RELATIVE_DIFFERENCE_MIN: f64 = 0.1;
const SECONDS_DIFFERENCE_MIN: f64 = 5.0;
const SHARE_DIFFERENCE_MIN: f64 = 0.001;
/// The part of the error probability that the sign test gets.
const SIGN_TEST_SHARE: f64 = 0.1;
/// A time of this length in some runs, and none in the others, divides them into two groups.
const GROUP_GAP_S: f64 = 60.0;

/// The figures of all scenarios. Less is better in each.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Figures {
    /// The rows, by scenario. Within a scenario, the graver harm comes first.
    pub rows: Vec<FigureRow>,
}

/// One figure of one scenario.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FigureRow {
    /// The scenario's name, such as `suite-1/zone-lost`.
    pub scenario: String,
    /// The scenario's title.
    pub when: String,
    /// What is measured, such as `time down`.
    pub figure: String,
    /// A sample for each column of the result.
    pub samples: Vec<Sample>,
}

/// One figure of one architecture.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Sample {
    /// The mean and its interval.
    pub mean: Cell,
    /// The value of each replication; empty if the scenario does not apply.
    pub values: Vec<f64>,
    /// The replications that ended before the harm did, in rising order.
    pub unfinished: Vec<usize>,
    /// The columns that are shown to be better.
    pub worse_than: Vec<String>,
}

/// How one sample compares with another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// It is lower beyond chance, by enough to matter.
    Better,
    /// Its mean is lower by enough to matter, but that may be chance.
    MaybeBetter,
    /// The means are too close to matter.
    Close,
    /// The opposite of `MaybeBetter`.
    MaybeWorse,
    /// The opposite of `Better`.
    Worse,
    /// One of them has no runs.
    Unknown,
}

fn mean_of(values: impl Iterator<Item = f64>) -> Option<Mean> {
    let points = Vec::from_iter(values.map(|y| Point { case: 0, y, x: 1.0 }));
    if points.is_empty() { None } else { Mean::of(&points, &[1.0]) }
}

impl Sample {
    /// The fewest pairs that can show a difference. With fewer, all of them agree by chance more than 1 time in 20.
    pub const PAIRS_MIN: usize = 6;

    /// Creates a sample from each replication's value, and whether that is only a lower bound.
    pub fn new(unit: Unit, runs: &[(f64, bool)]) -> Sample {
        // Short decimals survive JSON unchanged.
        let values = Vec::from_iter(runs.iter().map(|(value, _)| (value * 1e6).round() / 1e6));
        let Some(mean) = mean_of(values.iter().copied()) else {
            return Sample { mean: Cell::words("n/a"), ..Sample::default() };
        };
        let unfinished = Vec::from_iter((0..runs.len()).filter(|at| runs[*at].1));
        let (half, highest) = (mean.half_width(0.05), if unit == Unit::Share { 1.0 } else { f64::MAX });
        let mut text = match half {
            Some(half) if unit == Unit::Seconds && mean.value < 1.0 && half > 0.0 => match mean.value + half {
                high if high < 1.0 => "< 1 s".to_owned(),
                high => format!("{:.1} s [{:.1}–{high:.1}]", mean.value, (mean.value - half).max(0.0)),
            },
            // No figure is below zero.
            Some(half) if half > mean.value => {
                format_with_range(unit, mean.value, [0.0, (mean.value + half).min(highest)])
            }
            Some(half) if half < 0.5 && mean.value >= 120.0 => show(unit, mean.value),
            Some(half) if half > 0.0 => format_with_half_width(unit, mean.value, half),
            _ => show(unit, mean.value),
        };
        let harmed = values.iter().filter(|value| **value > 0.0).count();
        if harmed < values.len() && harmed > 0 && values.iter().sum::<f64>() >= GROUP_GAP_S * harmed as f64 {
            text += &format!(" (0 s in {} of {})", values.len() - harmed, values.len());
        }
        let mean = Cell {
            interval: half.map(|half| [-half, half].map(|offset| (mean.value + offset).clamp(0.0, highest))),
            is_unfinished: !unfinished.is_empty(),
            ..Cell::figure(
                unit,
                mean.value,
                if unfinished.is_empty() { text } else { format!("> {}", text.replace("< 1 s", "0 s")) },
            )
        };
        Sample { mean, values, unfinished, worse_than: Vec::new() }
    }

    /// Returns the mean, or 0 without runs.
    pub fn value(&self) -> f64 {
        self.mean.value.unwrap_or(0.0)
    }

    fn least_difference(&self) -> f64 {
        if self.mean.unit == Some(Unit::Share) { SHARE_DIFFERENCE_MIN } else { SECONDS_DIFFERENCE_MIN }
    }

    /// Compares the runs in pairs, as one of `comparisons` tests that share an error probability of 5 %.
    pub(crate) fn compare(&self, other: &Sample, comparisons: usize) -> Order {
        let pairs = self.values.len().min(other.values.len());
        let differences = (0..pairs).map(|at| {
            let difference = self.values[at] - other.values[at];
            // A lower bound cannot be shown to be below a final value. Two bounds compare the time within equal runs.
            let pair = if difference < 0.0 { [self, other] } else { [other, self] };
            if pair.map(|it| it.unfinished.binary_search(&at).is_ok()) == [true, false] { 0.0 } else { difference }
        });
        let Some(difference) = mean_of(differences.clone()) else { return Order::Unknown };
        let [own, others] = [self, other].map(|it| it.values[..pairs].iter().sum::<f64>() / pairs as f64);
        let gap = own - others;
        if gap.abs() < self.least_difference().max(RELATIVE_DIFFERENCE_MIN * own.max(others)) {
            return Order::Close;
        }
        let alpha = 0.05 / comparisons.max(1) as f64;
        let passes_t_test = difference
            .half_width((1.0 - SIGN_TEST_SHARE) * alpha)
            .is_some_and(|it| difference.value * gap.signum() > it);
        // A few very bad runs hide from a t-test that every pair agrees.
        let passes_sign_test =
            differences.clone().all(|it| it * gap > 0.0) && libm::exp2(1.0 - pairs as f64) <= SIGN_TEST_SHARE * alpha;
        let is_shown = pairs >= Self::PAIRS_MIN && (passes_t_test || passes_sign_test);
        match (gap < 0.0, is_shown) {
            (true, true) => Order::Better,
            (true, false) => Order::MaybeBetter,
            (false, false) => Order::MaybeWorse,
            (false, true) => Order::Worse,
        }
    }
}

impl FigureRow {
    /// Compares the samples of two columns. All pairs of a row share the error probability.
    pub fn compare(&self, one: usize, other: usize) -> Order {
        self.samples[one].compare(&self.samples[other], self.samples.len() * (self.samples.len() - 1) / 2)
    }

    pub(crate) fn name(&self) -> String {
        format!("{}: {}", self.when, self.figure)
    }
}

impl Figures {
    /// Reads the figures of a result. Suites 3 and 4, and the results of earlier releases, have none.
    pub(crate) fn of(result: &StudyResult) -> Option<Figures> {
        let figures = Figures::deserialize(result.named.get(JSON_KEY)?).ok()?;
        figures.rows.iter().all(|row| row.samples.len() == result.columns.len()).then_some(figures)
    }

    /// Stores the figures in a result.
    pub fn store_in(&self, result: &mut StudyResult) {
        result.named.insert(JSON_KEY.to_owned(), serde_json::json!(self));
    }

    /// Returns the rows of each scenario.
    pub fn by_scenario(&self) -> impl Iterator<Item = &[FigureRow]> {
        self.rows.chunk_by(|a, b| a.scenario == b.scenario)
    }

    /// Returns each scenario's last row, and the others in which some figure is large enough to matter.
    pub(crate) fn shown_rows(&self) -> Vec<&FigureRow> {
        let mut shown = Vec::new();
        for (last, others) in self.by_scenario().filter_map(<[_]>::split_last) {
            shown.extend(others.iter().filter(|row| row.samples.iter().any(|it| it.value() >= it.least_difference())));
            shown.push(last);
        }
        shown
    }

    /// Returns the scorecard as a table, with `!` before each figure that another column is shown to beat.
    pub(crate) fn table_rows(&self) -> Vec<Row> {
        let cell = |sample: &Sample| match sample.worse_than.is_empty() {
            true => sample.mean.clone(),
            false => Cell { text: format!("! {}", sample.mean.text), ..sample.mean.clone() },
        };
        let row =
            |row: &FigureRow| Row { name: row.name(), cells: row.samples.iter().map(cell).collect(), ..Row::default() };
        self.shown_rows().into_iter().map(row).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SPREAD_OUT: [f64; 6] = [10.0, 300.0, 40.0, 500.0, 90.0, 20.0];

    fn seconds(values: &[f64]) -> Sample {
        Sample::new(Unit::Seconds, &Vec::from_iter(values.iter().map(|value| (*value, false))))
    }

    #[test]
    fn pairs_show_a_difference_that_the_intervals_hide() {
        let (one, other) = (seconds(&SPREAD_OUT), seconds(&SPREAD_OUT.map(|it| it * 1.01 + 40.0)));
        assert!(one.mean.interval.is_some_and(|[_, high]| high > other.value()));
        assert_eq!([one.compare(&other, 21), other.compare(&one, 21)], [Order::Better, Order::Worse]);
    }

    #[test]
    fn certain_difference_that_is_small_does_not_count() {
        assert_eq!(seconds(&SPREAD_OUT).compare(&seconds(&SPREAD_OUT.map(|it| it + 10.0)), 1), Order::Close);
        assert_eq!(seconds(&[0.0; 6]).compare(&seconds(&[4.0; 6]), 1), Order::Close);
    }

    #[test]
    fn one_bad_run_or_few_runs_show_no_difference() {
        assert_eq!(seconds(&[0.0; 6]).compare(&seconds(&[0.0, 0.0, 600.0, 0.0, 0.0, 0.0]), 1), Order::MaybeBetter);
        assert_eq!(seconds(&[0.0; 5]).compare(&seconds(&[600.0; 5]), 1), Order::MaybeBetter);
        assert_eq!(seconds(&[]).compare(&seconds(&[600.0; 6]), 1), Order::Unknown);
    }

    #[test]
    fn many_pairs_that_agree_show_a_difference_despite_an_outlier() {
        let worse = seconds(&[&[20.0; 17][..], &[6000.0]].concat());
        assert_eq!(seconds(&[10.0; 18]).compare(&worse, 36), Order::Better);
    }

    #[test]
    fn mean_of_two_groups_of_runs_says_so() {
        let mean = seconds(&[0.0, 0.0, 1200.0, 0.0]).mean;
        assert_eq!((mean.brief(), mean.text.ends_with("(0 s in 3 of 4)")), ("5m", true));
    }

    #[test]
    fn interval_does_not_go_below_zero() {
        assert_eq!(seconds(&[0.0, 0.0, 18.0, 0.0, 0.0, 0.0]).mean.text, "3 s [0–11]");
    }

    #[test]
    fn lower_bound_can_be_worse_but_not_better() {
        let ongoing = Sample::new(Unit::Seconds, &[(100.0, true); 6]);
        assert_eq!(ongoing.compare(&seconds(&[200.0; 6]), 1), Order::MaybeBetter);
        assert_eq!(ongoing.compare(&seconds(&[50.0; 6]), 1), Order::Worse);
        assert_eq!(ongoing.compare(&Sample::new(Unit::Seconds, &[(200.0, true); 6]), 1), Order::Better);
    }
}
